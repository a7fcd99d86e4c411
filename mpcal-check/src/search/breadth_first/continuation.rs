//! The reporting of violations that do not stop the search.
//!
//! Workers queue such violations. The search reconstructs their traces whenever its threads pause, so its inner loop is
//! the same with and without them.

use std::collections::HashSet;
use std::io;

use super::counterexample::FailedState;
use super::{BreadthFirstSearch, Counterexample};
use crate::model::report::State;
use crate::model::system::{Failure, System, Worker};
use crate::model::violation::{Violation, ViolationQueue};
use crate::search::{Error, states};

/// The source and the receiver of the violations that do not stop a search.
#[derive(Clone, Copy)]
pub(crate) struct Continuation<'c> {
    pub(crate) queue: &'c ViolationQueue,
    pub(crate) on_violation: &'c (dyn Fn(&Failure, &[State]) + Sync),
}

impl<S: System> BreadthFirstSearch<'_, '_, S>
where
    S::Worker: Send,
{
    /// Reports each queued violation with its trace. Once a limit is reached, the violations have no traces.
    pub(super) fn report_violations(
        &self,
        to_error: &dyn Fn(io::Error) -> Error,
    ) -> Result<(), Error> {
        let Some(Continuation {
            queue,
            on_violation,
        }) = self.continuation
        else {
            return Ok(());
        };
        let is_initial = queue.is_at_initial_states();
        let violations = queue.take();
        if violations.is_empty() {
            return Ok(());
        }
        // A worker of the search would count the steps of the traces as coverage.
        let mut worker = self.system.worker()?;
        let mut seen = HashSet::new();
        for Violation {
            failure,
            state,
            step,
        } in violations
        {
            let key = worker.key(&state);
            // After a failure, the states that were discovered but may not have been expanded are checked again.
            if step.is_none() && !is_initial && !seen.insert(key.bits()) {
                continue;
            }
            let failed = FailedState {
                position: 0,
                key,
                state,
                failure: None,
                is_ahead: false,
            };
            let is_late = !is_initial && self.deadline.stops(self.system);
            let trace = if is_late {
                None
            } else {
                self.trace_to(&failed, &mut worker, to_error)?
            };
            let Some(Counterexample {
                first, mut steps, ..
            }) = trace
            else {
                on_violation(&failure, &[]);
                continue;
            };
            // An initial state is checked a second time when it is expanded.
            if steps.is_empty() && step.is_none() && !is_initial {
                continue;
            }
            // Under symmetry or a view, the trace can end in an equivalent state, from which `step` is not possible.
            if let Some((_, last)) = steps.last_mut().filter(|_| step.is_some()) {
                *last = failed.state;
            }
            steps.extend(step);
            on_violation(&failure, &states(&worker, &first, &steps));
        }
        Ok(())
    }
}
