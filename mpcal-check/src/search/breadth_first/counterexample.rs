//! The counterexample of a breadth-first search.
//!
//! The visited set stores only fingerprints. A trace is reconstructed by following the parent fingerprints back to an
//! initial state and then executing those steps again.

use std::io;
use std::ops::ControlFlow;
use std::sync::atomic::Ordering;

use mpcal_values::EvalError;

use super::{BreadthFirstSearch, Counterexample, FrontierPair};
use crate::model::fingerprint::Fingerprint;
use crate::model::system::{Failure, System, Worker};
use crate::search::Error;
use crate::search::graph::Path;
use crate::store::visited::VisitedEntry;

/// A state in which the search has found a violation or an error.
pub(super) struct FailedState {
    /// The number of states that were dequeued before this one in its level.
    pub(super) position: usize,
    pub(super) key: Fingerprint,
    pub(super) state: Vec<u32>,
    /// The failure, or `None` for a deadlock.
    pub(super) failure: Option<Failure>,
    /// `true` if not this state but its last successor violates the invariant. That successor is in the frontier.
    pub(super) is_ahead: bool,
}

impl<S: System> BreadthFirstSearch<'_, '_, S>
where
    S::Worker: Send,
{
    /// Returns the counterexample to report, if a state has failed. It has no states if the system abandons the
    /// reconstruction of the trace.
    pub(super) fn counterexample(
        &self,
        frontiers: &mut FrontierPair,
        worker: &mut S::Worker,
        to_error: &dyn Fn(io::Error) -> Error,
    ) -> Result<Option<Counterexample>, Error> {
        let Some(failed) = self.failure.lock().take() else {
            return Ok(None);
        };
        let mut found = match failed.is_ahead {
            true => None,
            false => self.trace_to(&failed, worker, to_error)?,
        };
        if (failed.is_ahead || self.system.checks_states_on_discovery())
            && let Some(earlier) = self
                .first_invalid_state(frontiers, worker)
                .map_err(to_error)?
            && earlier.state != failed.state
        {
            found = self.trace_to(&earlier, worker, to_error)?.or(found);
        }
        self.incomplete.fetch_or(found.is_none(), Ordering::Relaxed);
        Ok(found.or(Some(Counterexample {
            failure: failed.failure,
            first: Vec::new(),
            steps: Vec::new(),
        })))
    }

    /// Returns the first state that fails [`Worker::check_state`] among those that were discovered before the failure.
    /// A checker that checks states on discovery would have stopped there.
    fn first_invalid_state(
        &self,
        FrontierPair { level, next }: &mut FrontierPair,
        worker: &mut S::Worker,
    ) -> io::Result<Option<FailedState>> {
        let (mut blocks, width) = (
            std::mem::take(&mut *self.unchecked.lock()),
            self.system.width(),
        );
        blocks.sort_unstable();
        if blocks.is_empty() {
            return Ok(None);
        }
        let mut rows: Vec<u32> = blocks.into_iter().flat_map(|(_, rows)| rows).collect();
        loop {
            for state in rows.chunks_exact(width) {
                let checked = worker.check_state(state);
                if self.deadline.stops(self.system) {
                    return Ok(None);
                }
                if let Err(failure) = checked {
                    let key = worker.key(state);
                    let state = state.to_vec();
                    return Ok(Some(FailedState {
                        position: 0,
                        key,
                        state,
                        failure: Some(failure),
                        is_ahead: false,
                    }));
                }
            }
            let frontier = if level.len() > 0 {
                &mut *level
            } else {
                &mut *next
            };
            let Some((_, block)) = frontier.take(0)? else {
                return Ok(None);
            };
            block.unpack(width, &mut rows)?;
        }
    }

    /// Reconstructs the trace to a failure. Several sequences of fingerprints may lead to the failing state. They are
    /// replayed in turn, until one can be followed to its end.
    ///
    /// Returns `Ok(None)` if the system abandons an evaluation before that.
    pub(super) fn trace_to(
        &self,
        FailedState {
            key,
            state,
            failure,
            ..
        }: &FailedState,
        worker: &mut S::Worker,
        to_error: &dyn Fn(io::Error) -> Error,
    ) -> Result<Option<Counterexample>, Error> {
        let mut taken = None;
        for path in self.visited.paths_to(*key).map_err(to_error)? {
            let replayed = if path.len() == 1 {
                Ok(Some((state.clone(), Vec::new())))
            } else {
                self.replay_path(&path, worker)
            };
            let is_whole =
                matches!(&replayed, Ok(Some((_, steps))) if steps.len() + 1 == path.len());
            if !is_whole && self.deadline.is_abandoned(self.system) {
                return Ok(None);
            }
            taken = replayed?.or(taken);
            if is_whole {
                break;
            }
        }
        let (first, mut steps) = taken.ok_or(Error::Lost)?;
        let last = steps.last().map_or(&first, |(_, state)| state);
        let violating = failure
            .as_ref()
            .and_then(|failure| failure.step(worker, last));
        steps.extend(violating);
        Ok(Some(Counterexample {
            failure: failure.clone(),
            first,
            steps,
        }))
    }

    /// Converts a path of fingerprints into real states and steps. At each state, takes the step whose successor has
    /// the next fingerprint, and stops early if there is no such step.
    ///
    /// Returns `Ok(None)` if no initial state has the first fingerprint.
    fn replay_path(
        &self,
        path: &[VisitedEntry],
        worker: &mut S::Worker,
    ) -> Result<Option<Path>, EvalError> {
        let is = |entry: &VisitedEntry, key| entry.is_same_state(VisitedEntry::new(key, None));
        let mut first = None;
        self.system.each_initial(&mut |state| {
            if !is(&path[0], worker.key(state)) {
                return ControlFlow::Continue(());
            }
            first = Some(state.to_vec());
            ControlFlow::Break(())
        })?;
        let Some(first) = first else { return Ok(None) };
        let mut at = first.clone();
        let mut steps = Vec::new();
        for next in path.iter().skip(1) {
            let mut all = Vec::new();
            // A failure in a state does not invalidate the successors that were visited before it.
            let _ = worker.steps(&at, &mut |action, state| all.push((action, state.to_vec())));
            let Some(step) = all
                .into_iter()
                .find(|(_, state)| is(next, worker.key(state)))
            else {
                break;
            };
            at.clone_from(&step.1);
            steps.push(step);
        }
        Ok(Some((first, steps)))
    }
}
