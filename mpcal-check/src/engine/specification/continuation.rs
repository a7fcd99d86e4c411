//! The checks of a search that goes on after a violation. They queue the violation instead of failing.

use std::sync::atomic::Ordering;

use mpcal_eval::Evaluator;

use super::SpecificationContext;
use crate::model::system::{Action, Failure, StateVector};
use crate::model::violation::Violation;

impl SpecificationContext {
    #[inline]
    pub(super) fn is_continuing(&self) -> bool {
        self.is_continuing.load(Ordering::Relaxed)
    }

    /// Queues the first invariant that is false in the current state, `state`. As in TLC, an initial state has all of
    /// its false invariants queued.
    pub(super) fn queue_false_invariants(
        &self,
        evaluator: &mut Evaluator,
        state: &StateVector,
    ) -> Result<(), Failure> {
        for check in &self.program.checks().invariants {
            if !evaluator
                .holds(check.predicate)
                .map_err(|error| self.failure(&check.name, &error))?
            {
                let failure = Failure::Invariant(check.name.clone());
                self.violations.pending.lock().push(Violation {
                    failure,
                    state: state.to_vec(),
                    step: None,
                });
                if !self.violations.is_at_initial_states() {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Queues the `failure` of the step from `state` to the successor with the index `at`, unless the step is only
    /// being repeated for a trace.
    pub(super) fn queue_step(
        &self,
        evaluator: &mut Evaluator,
        state: &StateVector,
        at: usize,
        failure: Failure,
    ) {
        if evaluator.is_muted() {
            return;
        }
        let level = state
            .get(self.program.width())
            .and_then(|level| self.level_change(*level));
        let mut next = state.to_vec();
        evaluator
            .changes(at)
            .iter()
            .chain(&level)
            .for_each(|[component, id]| next[*component as usize] = *id);
        let step = Some((
            Action {
                process: 0,
                way: at as u32,
            },
            next,
        ));
        self.violations.pending.lock().push(Violation {
            failure,
            state: state.to_vec(),
            step,
        });
    }
}
