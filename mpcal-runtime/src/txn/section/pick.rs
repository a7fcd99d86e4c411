//! The methods of [`Section`] that implement `with (x \in S)`.

use std::ops::RangeInclusive;

use super::Section;
use crate::base::error::{Abort, StepResult};
use crate::txn::choices::Choices;
use crate::txn::explanation::Obstacle;
use crate::txn::ready_set::BlockedTest;
use crate::value::{Data, Set};

/// The sizes of the sets that get a ready set. A smaller set is cheap to try in full. A larger one may be a range,
/// whose elements would exhaust the memory.
const TRACKED_SIZES: RangeInclusive<usize> = 9..=1 << 24;

impl Section {
    /// Implements `with (x \in set)`. Returns the chosen element.
    ///
    /// # Errors
    /// Returns [`Abort::Retry`] if the set is empty.
    pub fn pick<T: Data>(&mut self, set: &Set<T>) -> StepResult<T> {
        self.pick_from(set)
    }

    /// Like [`pick`](Self::pick), for a set that need not be built.
    #[doc(hidden)]
    pub fn pick_from<C: Choices>(&mut self, choices: &C) -> StepResult<C::Element> {
        let rank = match choices.count() {
            0 => {
                self.blame(|| Obstacle::EmptySet);
                return Err(Abort::Retry);
            }
            1 => 0,
            count => self.chooser.choose(count),
        };
        choices.at_rank(rank).ok_or(Abort::Retry)
    }

    /// Like [`pick_from`](Self::pick_from), but skips the elements that are known to block. The others keep their
    /// turns, so the choice is just as fair.
    ///
    /// `statement` is a number that identifies the `with` in its archetype. A `true` from `is_blocked` is remembered
    /// until the subscriber is woken, or the element's entry in a domain changes.
    #[doc(hidden)]
    pub fn pick_ready<C: Choices>(
        &mut self,
        statement: usize,
        choices: &C,
        is_blocked: &BlockedTest<'_, C::Element>,
    ) -> StepResult<C::Element> {
        let count = choices.count();
        if !TRACKED_SIZES.contains(&count) {
            self.ready_sets.release(statement);
            return self.pick_from(choices);
        }
        if self.needs_blocked_paths() {
            return self.pick_from(choices);
        }

        let ready = self
            .ready_sets
            .visit(statement, choices, &mut self.footprint);
        self.chooser
            .choose_next(count, |start| ready.next_rank(start, is_blocked))
            .and_then(|rank| choices.at_rank(rank))
            .ok_or(Abort::Retry)
    }

    /// Returns `true` if a model checker, a status report or the step log must see the paths that block.
    fn needs_blocked_paths(&self) -> bool {
        let is_logged = self
            .recorder
            .as_ref()
            .is_some_and(|recorder| recorder.logs_blocked());
        self.chooser.is_forced() || self.explanation.is_some() || is_logged
    }
}
