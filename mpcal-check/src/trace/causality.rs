//! [`Causality`]: all that a recording says about the order of its events, in the form that guides the search.

use mpcal_values::steps::Cause;

use super::logs::Logs;
use super::message_sets::SetAccesses;
use super::messages::Messages;
use super::recording::Recording;
use super::replicas::Replicas;
use super::schedule::{Dependency, Event, ranks};
use super::unchecked::UncheckedAccesses;
use crate::engine::interpreted::Interpreted;

/// The evidence by which a search orders the recorded events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Order {
    /// Timestamps alone. The recorded merges are ignored.
    Time,
    /// Timestamps, except that a cause precedes its effect.
    Causal,
    /// The causal order, in which the messages to one mailbox are also sent in the order in which they are read.
    Arrival,
}

/// The messages and replicas of a recording, and the order of its events.
pub(super) struct Causality<'m> {
    pub(super) messages: Messages<'m>,
    pub(super) replicas: Replicas,
    /// The accesses that no search can check. Collecting them here spares decoding each step once more.
    pub(super) unchecked: UncheckedAccesses<'m>,
    /// The timestamps of each [lane](super::schedule).
    times: Vec<Vec<i64>>,
    dependencies: Vec<Dependency>,
}

impl<'m> Causality<'m> {
    /// Analyzes the `logs` of `recording`. `open` has a flag for each global variable that is not to be analyzed.
    pub(super) fn new(
        model: &'m Interpreted,
        recording: &Recording,
        logs: &Logs<'_>,
        open: &[bool],
    ) -> Self {
        let mut messages = Messages::new(model);
        let mut sets = SetAccesses::default();
        let is_set: Vec<_> = (0..open.len())
            .map(|at| model.program().is_message_set(at))
            .collect();
        let mut replicas = Replicas::default();
        let mut unchecked = UncheckedAccesses::default();
        let mut times = Vec::new();
        for n in 0..logs.steps.len() {
            for (at, step) in logs.of(n).iter().enumerate() {
                let event = Event::new(n, at);
                let causes = step.causes();
                let accesses = step.accesses();
                let process = model.process(n);
                for (position, reason) in
                    model.program().unchecked_accesses(process, &accesses, open)
                {
                    unchecked.add(
                        model.program().archetype(process),
                        &accesses[position],
                        reason,
                    );
                }

                for (position, access) in (0..).zip(accesses) {
                    let Some(location) = model
                        .mapped(n, &access)
                        .filter(|(at, _)| !open[usize::from(*at)])
                    else {
                        continue;
                    };
                    if is_set[usize::from(location.0)] {
                        sets.add((event, step.time), location.0, &access);
                        continue;
                    }
                    match causes
                        .iter()
                        .find(|cause| matches!(cause, Cause::Replica(at, _) if *at == position))
                    {
                        Some(Cause::Replica(_, state)) => {
                            replicas.add(event, location, *state, access.is_write)
                        }
                        _ => messages.add((event, step.time), position, &access, location, &causes),
                    }
                }
            }
            times.push(logs.of(n).iter().map(|step| step.time).collect());
        }
        let mut dependencies = messages.pair();
        dependencies.extend(sets.dependencies());
        dependencies.extend(replicas.finish(recording.replica_events(), &mut times));
        Self {
            messages,
            replicas,
            unchecked,
            times,
            dependencies,
        }
    }

    /// Returns the position of each lane's events in this `order`.
    pub(super) fn ranks(&self, logs: &Logs<'_>, order: Order) -> Vec<Vec<usize>> {
        if order == Order::Time {
            return ranks(&self.times[..logs.steps.len()], Vec::new());
        }
        let dependencies = self
            .dependencies
            .iter()
            .filter(|dependency| order == Order::Arrival || !dependency.is_preference);
        ranks(&self.times, dependencies.copied().collect())
    }
}
