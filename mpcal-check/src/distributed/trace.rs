//! The counterexample of a distributed search.
//!
//! The visited set stores a part of the fingerprint of each state's parent, and any process may own that parent. The
//! processes therefore follow these links together, one level in each round. Process 0 then executes the steps again.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use super::Error;
use super::node::Node;
use super::status::Violation;
use super::system::Distributable;
use crate::model::fingerprint::Fingerprint;
use crate::model::system::{Action, Failure, Worker};
use crate::search;
use crate::search::breadth_first::Counterexample;
use crate::store::visited::VisitedEntry;

/// The entries that may be on the trace at one distance from its end. There can be several, because a link to a parent
/// can match unrelated states.
pub(super) type Layer = BTreeSet<VisitedEntry>;

/// A state that the replay has reached.
struct ReplayNode {
    key: Fingerprint,
    state: Vec<u32>,
    /// The index of the previous state and the step from it, or `None` for an initial state.
    from: Option<(usize, Action)>,
}

impl<S: Distributable> Node<'_, '_, S>
where
    S::Worker: Send,
{
    /// Returns the layers from the violation back to the initial states. All processes must call this.
    pub(super) fn ancestors(&mut self, violation: &Violation) -> Result<Vec<Layer>, Error> {
        let last = VisitedEntry(violation.entry);
        let mut layers = Vec::new();
        let mut ranges = BTreeSet::from([(last.high_bits(), last.high_bits())]);
        for _ in 0..self.position.level.max(1) {
            let mut local_entries = Vec::new();
            for range in ranges {
                let found = self
                    .visited
                    .within(range)
                    .map_err(|error| self.spill_error(error))?;
                let found = found
                    .into_iter()
                    .filter(|entry| !layers.is_empty() || entry.is_same_state(last));
                local_entries.extend(found.map(|VisitedEntry(bits)| bits));
            }
            let all = self.exchange.gather(&local_entries)?;
            let layer: Layer = all
                .into_iter()
                .flatten()
                .map(VisitedEntry::from_checkpoint)
                .collect();
            ranges = layer
                .iter()
                .filter_map(|entry| entry.parent_range())
                .collect();
            layers.push(layer);
        }
        Ok(layers)
    }

    /// Reconstructs the trace through the [`ancestors`](Self::ancestors) of `violation`. The counterexample has no
    /// states if the system abandons an evaluation.
    pub(super) fn counterexample(
        &mut self,
        violation: &Violation,
        layers: Vec<Layer>,
    ) -> Result<Counterexample, Error> {
        let reported = violation
            .message
            .as_deref()
            .map(|message| Failure::Step(message.into()));
        let (first, mut steps) = match self.replay(layers) {
            Ok(Some(trace)) => trace,
            _ if self.deadline.is_abandoned(self.system) => {
                return Ok(Counterexample {
                    failure: reported,
                    first: Vec::new(),
                    steps: Vec::new(),
                });
            }
            other => return Err(other.err().unwrap_or(search::Error::Lost).into()),
        };
        // A failure can refer to a step, so this process finds it again with its own ids.
        let last = steps.last().map_or(&first, |(_, state)| state);
        let worker = &mut self.lanes[0].worker;
        let checked = if self.position.level == 0 {
            worker.check_state(last)
        } else {
            Ok(())
        };
        let mut successors = Vec::new();
        let found = checked.and_then(|()| {
            worker.steps(last, &mut |action, next| {
                successors.push((action, next.to_vec()))
            })
        });
        // A checker that checks states on discovery stops at an invalid successor before it gets to the failure.
        let mut successors = successors
            .into_iter()
            .filter(|_| self.system.checks_states_on_discovery());
        let invalid = successors.find_map(|step| Some((worker.check_state(&step.1).err()?, step)));
        if self.deadline.is_abandoned(self.system) {
            return Ok(Counterexample {
                failure: reported,
                first,
                steps,
            });
        }
        if let Some((failure, step)) = invalid {
            steps.push(step);
            return Ok(Counterexample {
                failure: Some(failure),
                first,
                steps,
            });
        }
        let failure = found.err().filter(|_| reported.is_some()).or(reported);
        let violating = failure
            .as_ref()
            .and_then(|failure| failure.step(worker, last));
        steps.extend(violating);
        Ok(Counterexample {
            failure,
            first,
            steps,
        })
    }

    /// Returns an initial state and steps that pass through all `layers`, or `None` if there are none.
    #[allow(
        clippy::type_complexity,
        reason = "these are the two fields of a counterexample"
    )]
    fn replay(
        &mut self,
        mut layers: Vec<Layer>,
    ) -> Result<Option<(Vec<u32>, Vec<(Action, Vec<u32>)>)>, search::Error> {
        let system = self.system;
        let lane = &mut self.lanes[0];
        let mut reached = Vec::new();
        let mut initial = layers.pop().unwrap_or_default();
        initial.retain(|entry| entry.parent_range().is_none());
        system.each_initial(&mut |state| {
            let key = lane.worker.key(state);
            if initial.remove(&VisitedEntry::new(key, None)) {
                reached.push(ReplayNode {
                    key,
                    state: state.to_vec(),
                    from: None,
                });
            }
            match initial.is_empty() {
                true => ControlFlow::Break(()),
                false => ControlFlow::Continue(()),
            }
        })?;
        let mut start = 0;
        for mut layer in layers.into_iter().rev() {
            for from in std::mem::replace(&mut start, reached.len())..reached.len() {
                let mut successors = Vec::new();
                // A failure in a state does not invalidate the successors that were visited before it.
                let _ = lane
                    .worker
                    .steps(&reached[from].state, &mut |action, next| {
                        successors.push((action, next.to_vec()))
                    });
                for (action, state) in successors {
                    let key = lane.worker.key(&state);
                    if layer.remove(&VisitedEntry::new(key, Some(reached[from].key))) {
                        reached.push(ReplayNode {
                            key,
                            state,
                            from: Some((from, action)),
                        });
                    }
                }
            }
        }
        let Some(mut at) = reached.get(start) else {
            return Ok(None);
        };
        let mut steps = Vec::new();
        while let Some((from, action)) = at.from {
            steps.push((action, at.state.clone()));
            at = &reached[from];
        }
        steps.reverse();
        Ok(Some((at.state.clone(), steps)))
    }
}
