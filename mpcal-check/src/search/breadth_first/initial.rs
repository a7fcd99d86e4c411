//! The first level of a breadth-first search. Initial states are added in batches while the system enumerates them, so
//! the limits and the memory budget apply to them too.

use std::io;
use std::ops::ControlFlow;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use mpcal_values::EvalError;

use super::BreadthFirstSearch;
use super::counterexample::FailedState;
use crate::model::deltas::ComponentChanges;
use crate::model::system::{StateVector, System, Worker};
use crate::store::frontier::Frontier;
use crate::store::visited::VisitedEntry;

/// The maximum number of initial states in a batch.
const BATCH: usize = 4096;
/// The time after which a batch ends even if it is not full.
const BATCH_TIME: Duration = Duration::from_millis(100);

impl<S: System> BreadthFirstSearch<'_, '_, S>
where
    S::Worker: Send,
{
    /// Adds the initial states to the visited set and to the frontier `next`, until the search stops.
    pub(super) fn start(
        &mut self,
        worker: &mut S::Worker,
        next: &mut Frontier,
    ) -> io::Result<Result<(), EvalError>> {
        let system = self.system;
        let mut rows = Vec::new();
        let mut since = Instant::now();
        let mut stored = Ok(());
        let listed = system.each_initial(&mut |state| {
            rows.extend_from_slice(state);
            if rows.len() < BATCH * state.len() && since.elapsed() < BATCH_TIME {
                return ControlFlow::Continue(());
            }
            stored = self
                .add_initial(&rows, true, worker, next)
                .and_then(|()| self.enforce_limits());
            rows.clear();
            since = Instant::now();
            if stored.is_err() || *self.stop.get_mut() {
                return ControlFlow::Break(());
            }
            ControlFlow::Continue(())
        });
        stored?;
        self.add_initial(&rows, listed.is_err(), worker, next)?;
        self.visited.resolve_pending()?;
        Ok(if *self.stop.get_mut() { Ok(()) } else { listed })
    }

    /// Adds the batch of initial states `rows`. `may_be_far` is `true` if it may take long until they are expanded, or
    /// if they never will be. A system that checks states on discovery then has them checked now. So has a
    /// search that continues after violations.
    fn add_initial(
        &self,
        rows: &StateVector,
        may_be_far: bool,
        worker: &mut S::Worker,
        next: &mut Frontier,
    ) -> io::Result<()> {
        let states: Vec<&StateVector> = rows.chunks(self.system.width().max(1)).collect();
        let keys: Vec<_> = states.iter().map(|state| worker.key(state)).collect();
        // The key of an abandoned evaluation is meaningless.
        if self.deadline.is_abandoned(self.system) {
            self.stop_at_limit();
            return Ok(());
        }
        let entries: Vec<_> = keys
            .iter()
            .map(|key| VisitedEntry::new(*key, None))
            .collect();
        self.generated
            .fetch_add(entries.len() as u64, Ordering::Relaxed);
        let is_wanted = may_be_far || self.continuation.is_some();
        let mut is_checking = is_wanted && self.system.checks_states_on_discovery();
        for at in self
            .visited
            .add_all(&entries)
            .into_iter()
            .map(|at| at as usize)
        {
            next.push(states[at], ComponentChanges::default())?;
            if let Some(failure) = is_checking
                .then(|| worker.check_state(states[at]).err())
                .flatten()
            {
                is_checking = false;
                if self.deadline.is_abandoned(self.system) {
                    self.stop_at_limit();
                } else {
                    self.fail(FailedState {
                        position: 0,
                        key: keys[at],
                        state: states[at].to_vec(),
                        failure: Some(failure),
                        is_ahead: false,
                    });
                }
            }
        }
        Ok(())
    }

    /// Spills the visited set if it is full, stops the search if it has reached a limit, and reports progress.
    fn enforce_limits(&mut self) -> io::Result<()> {
        if self.visited.is_full() || self.exceeds_state_limit() {
            self.visited.resolve_pending()?;
            self.keep_to_budget(0)?;
        }
        if self.failure.get_mut().is_none() && (self.exceeds_state_limit() || self.is_over()) {
            self.stop_at_limit();
        }
        self.progress(0);
        Ok(())
    }
}
