//! The early inspection of the successors of a state that has very many.
//!
//! A search checks successors only after it has computed them all, so a violation could wait for billions of them. An
//! enumeration cannot be suspended. It is therefore abandoned after some work, its results so far are inspected, and it
//! starts again with a larger budget. The evaluator keeps that budget, so only the first such state is enumerated twice.

use std::ops::ControlFlow;

use super::Evaluator;
use crate::machine::{Error, ErrorKind, PAUSED};

/// The first budget, which takes some milliseconds.
pub(super) const MIN_WORK: u64 = 1 << 18;

/// The ratio of each budget to the previous one.
const GROWTH_FACTOR: u64 = 4;

impl Evaluator {
    /// Runs `compute`, which adds to the successors. If that takes long, selects each new step so far and calls
    /// `inspect`. Returns `Break` with the first result that is `Some`, and ends the successors at that step.
    ///
    /// `compute` must have no side effects, because it may run several times.
    ///
    /// # Errors
    /// Fails if `compute` does.
    #[inline]
    pub fn compute_until<B, C>(
        &mut self,
        compute: impl Fn(&mut Self) -> Result<C, Error>,
        inspect: impl Fn(&mut Self) -> Option<B>,
    ) -> Result<ControlFlow<B, C>, Error> {
        let earlier_count = self.found.list.len();
        let mut inspected_count = earlier_count;
        loop {
            self.machine.pause_at = self.machine.work.saturating_add(self.lookahead_work);
            let computed = compute(self);
            self.machine.pause_at = u64::MAX;
            self.machine.streams_solutions = false;
            match computed {
                Err(error) if error.kind == ErrorKind::Stopped && error.message == PAUSED => {}
                computed => return computed.map(ControlFlow::Continue),
            }

            for at in inspected_count..self.found.list.len() {
                self.select(at);
                if let Some(result) = inspect(self) {
                    self.found.list.truncate(at + 1);
                    return Ok(ControlFlow::Break(result));
                }
            }

            inspected_count = self.found.list.len();
            self.found.list.truncate(earlier_count);
            self.lookahead_work = self.lookahead_work.saturating_mul(GROWTH_FACTOR);
            self.machine.streams_solutions = true;
        }
    }
}
