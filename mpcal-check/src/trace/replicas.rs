//! The CRDT replicas of a recording, and the replay of their merges.
//!
//! A replica merges the states of its peers outside critical sections. The model does that in a process without a log,
//! which the user writes. For each recorded merge, the search runs such a process with hints for its `with` statements:
//! the peer, and the position of the merged state in the peer's history if the variable is a sequence of states.

use foldhash::HashMap;
use mpcal_values::steps::{Merge, ReplicaVersion};
use mpcal_values::Value;

use super::logs::{Logs, MAX_UNDONE_STEPS};
use super::messages::{value_in, Location};
use super::schedule::{Dependency, Event};
use crate::engine::interpreted::trace_state::TraceState;
use crate::engine::interpreted::Interpreted;

/// One incarnation of a replica. Its merges form a [lane](super::schedule).
struct Replica {
    location: Location,
    /// The merges, each with its time since the Unix epoch.
    merges: Vec<Merge>,
    /// The steps that accessed the replica, sorted by the version that they found.
    accesses: Vec<ReplicaAccess>,
    /// The time at which the next incarnation first appears in the logs, and its index.
    restart: Option<(i64, usize)>,
}

#[derive(Clone, Copy)]
struct ReplicaAccess {
    step: Event,
    replica: usize,
    version: u64,
    is_write: bool,
}

/// The replicas of a recording.
#[derive(Default)]
pub(super) struct Replicas {
    all: Vec<Replica>,
    by_incarnation: HashMap<u32, usize>,
    /// The accesses to all replicas, sorted by their steps.
    accesses: Vec<ReplicaAccess>,
}

impl Replicas {
    /// Adds an access of `step` that found the replica at `location` in this `state`. Steps must be added in order.
    pub(super) fn add(&mut self, step: Event, location: Location, state: ReplicaVersion, is_write: bool) {
        let replica = *self.by_incarnation.entry(state.incarnation).or_insert_with(|| {
            self.all.push(Replica { location, merges: Vec::new(), accesses: Vec::new(), restart: None });
            self.all.len() - 1
        });
        let access = ReplicaAccess { step, replica, version: state.version, is_write };
        self.accesses.push(access);
        self.all[replica].accesses.push(access);
    }

    /// Adds the `merges`, once all accesses have been added. Appends their lanes to `times`, which has the timestamps of
    /// the steps, and returns the order of merges and steps.
    pub(super) fn finish(&mut self, merges: Vec<Merge>, times: &mut Vec<Vec<i64>>) -> Vec<Dependency> {
        let (first_lane, mut sent) = (times.len(), vec![0; self.all.len()]);
        let start = |own: &Replica| own.accesses.iter().map(|own| times[own.step.lane()][own.step.index()]).min();
        let mut starts: Vec<_> = self.all.iter().map(|own| (own.location.clone(), start(own))).collect();
        for merge in merges {
            self.index(merge.to).into_iter().for_each(|at| self.all[at].merges.push(merge));
            self.index(merge.from).into_iter().for_each(|at| sent[at] = merge.from.version.max(sent[at]));
            // A replica exchanges states before its first step.
            for at in [merge.from, merge.to].into_iter().filter_map(|state| self.index(state)) {
                starts[at].1 = starts[at].1.min(Some(merge.after));
            }
        }
        for (at, own) in self.all.iter_mut().enumerate() {
            own.merges.sort_by_key(|merge| merge.to.version);
            own.accesses.sort_by_key(|access| access.version);
            let later =
                starts.iter().zip(0..).filter(|((place, start), _)| *place == own.location && *start > starts[at].1);
            own.restart = later.filter_map(|((_, start), next)| Some(((*start)?, next))).min();
            times.push(own.merges.iter().map(|merge| merge.after).collect());
            // A crash may have undone the changes that no peer received. Only the restart shows that, so they are
            // postponed until then, which keeps the search from backtracking over the steps of other processes.
            let Some((restart, _)) = own.restart else { continue };
            let steps = own.accesses.iter().filter(|access| access.version >= sent[at]).map(|access| access.step);
            let merges = (0..own.merges.len()).filter(|index| own.merges[*index].to.version > sent[at]);
            for event in steps.chain(merges.map(|index| Event::new(first_lane + at, index))) {
                times[event.lane()][event.index()] = restart.saturating_sub(1);
            }
        }
        self.dependencies(first_lane)
    }

    fn index(&self, state: ReplicaVersion) -> Option<usize> {
        self.by_incarnation.get(&state.incarnation).copied()
    }

    fn dependencies(&self, first_lane: usize) -> Vec<Dependency> {
        let mut all = Vec::new();
        let mut depend = |event, after: Option<Event>| {
            all.extend(after.map(|after| Dependency { event, after, is_preference: false }));
        };
        let merged = |at: usize, version| self.all[at].merges.partition_point(|merge| merge.to.version <= version);
        let last_merge = |at, version| Some(Event::new(first_lane + at, merged(at, version).checked_sub(1)?));
        let writes: Vec<Vec<_>> =
            self.all.iter().map(|own| own.accesses.iter().filter(|access| access.is_write).collect()).collect();
        for (at, own) in self.all.iter().enumerate() {
            for &ReplicaAccess { step, version, .. } in &own.accesses {
                depend(step, last_merge(at, version));
                let next = Some(merged(at, version)).filter(|next| *next < own.merges.len());
                next.into_iter().for_each(|next| depend(Event::new(first_lane + at, next), Some(step)));
            }
            for (index, Merge { from, .. }) in own.merges.iter().enumerate() {
                let (Some(peer), merge) = (self.index(*from), Event::new(first_lane + at, index)) else { continue };
                depend(merge, last_merge(peer, from.version));
                let written = writes[peer].partition_point(|write| write.version < from.version);
                depend(merge, written.checked_sub(1).map(|last| writes[peer][last].step));
            }
        }
        all
    }

    /// Returns how many merges of `replica` a crash may have undone, starting with the one that has the index `at`.
    pub(super) fn in_doubt_count(&self, replica: usize, at: usize) -> usize {
        let own = &self.all[replica];
        Some(own.merges.len() - at).filter(|left| own.restart.is_some() && *left < MAX_UNDONE_STEPS).unwrap_or(0)
    }
}

/// The orders in which a process of the model may choose the two replicas of a merge, where `true` is the peer.
const PATTERNS: [&[bool]; 3] = [&[true], &[false, true], &[true, false]];

/// The knowledge that one search has gained about the replicas in the model.
#[derive(Default)]
pub(super) struct MergeReplay {
    /// The length of a replica's history at each version that it has had.
    lengths: HashMap<(usize, u64), usize>,
    /// For each replica, the process that merges into it, and its index in [`PATTERNS`].
    mergers: HashMap<usize, (usize, usize)>,
}

impl MergeReplay {
    /// Returns `true` if process `n` has replayed a merge.
    pub(super) fn is_merger(&self, n: usize) -> bool {
        self.mergers.values().any(|(own, _)| *own == n)
    }

    /// Notes that `step` matches in `state`.
    pub(super) fn on_step(&mut self, replicas: &Replicas, step: Event, state: &TraceState) {
        let start = replicas.accesses.partition_point(|own| own.step < step);
        for own in replicas.accesses[start..].iter().take_while(|own| own.step == step) {
            self.note_length(replicas, own.replica, own.version, state);
        }
    }

    fn note_length(&mut self, replicas: &Replicas, replica: usize, version: u64, state: &TraceState) {
        if let Some(Value::Seq(history)) = value_in(&state.globals, &replicas.all[replica].location) {
            self.lengths.insert((replica, version), history.len());
        }
    }

    /// Replays the merge of `replica` that has the index `at`. Returns the process that does so and the resulting
    /// states, or `None` if no step of the model changes the replica in that way.
    pub(super) fn merge(
        &mut self,
        (model, logs, replicas): (&Interpreted, &Logs<'_>, &Replicas),
        (replica, at): (usize, usize),
        state: &TraceState,
    ) -> Option<(usize, Vec<TraceState>)> {
        let (Merge { from, to, .. }, location) = (replicas.all[replica].merges[at], &replicas.all[replica].location);
        self.note_length(replicas, replica, to.version.saturating_sub(1), state);
        let peer = replicas.index(from)?;
        let peer_location = &replicas.all[peer].location;
        // The last state of an incarnation is the first state of the next one.
        let recovered = || self.lengths.get(&(replicas.all[peer].restart?.1, 1));
        let length = self.lengths.get(&(peer, from.version)).or_else(recovered).copied();
        let position = match value_in(&state.globals, peer_location)? {
            Value::Seq(history) => Some(length.unwrap_or(history.len())),
            _ => None,
        };
        let attempt = |(n, pattern): (usize, usize)| {
            let indices =
                PATTERNS[pattern].iter().flat_map(|is_peer| if *is_peer { &peer_location.1 } else { &location.1 });
            let hints: Vec<_> = indices.cloned().chain(position.map(|at| Value::Int(at as i64))).collect();
            let (mut states, _) = model.unrecorded_successors(n, state, &hints);
            states.retain(|after| value_in(&after.globals, location) != value_in(&state.globals, location));
            (!states.is_empty()).then_some(((n, pattern), states))
        };
        let (merger, states) = match self.mergers.get(&replica) {
            Some(merger) => attempt(*merger),
            None => {
                let unrecorded = || (0..logs.steps.len()).filter(|n| logs.steps[*n].is_none());
                (0..PATTERNS.len()).flat_map(|pattern| unrecorded().map(move |n| (n, pattern))).find_map(attempt)
            }
        }?;
        self.mergers.insert(replica, merger);
        Some((merger.0, states))
    }
}
