//! The CRDT replicas of a recording, and the replay of their merges.
//!
//! A replica merges the states of its peers outside critical sections. The model does that in a process without a log,
//! which the user writes. For each recorded merge, the search runs such a process with hints for its `with` statements:
//! the peer, and the position of the merged state in the peer's history if the variable is a sequence of states.
//!
//! A durable replica may lose its last changes in a crash. The hash of the state that it recovers shows which, so the
//! events that remain form a single sequence of versions.

use foldhash::HashMap;
use mpcal_values::Value;
use mpcal_values::steps::{Digest, Merge, ReplicaVersion};

use super::logs::Logs;
use super::messages::{Location, value_in};
use super::schedule::{Dependency, Event};
use crate::engine::interpreted::Interpreted;
use crate::engine::interpreted::trace_state::TraceState;

/// A replica, across its restarts. Its merges form a [lane](super::schedule).
struct Replica {
    location: Location,
    /// The merges that no crash has undone, sorted by their versions.
    merges: Vec<ReplicaMerge>,
    /// The accesses that no crash has undone, sorted by their versions.
    accesses: Vec<ReplicaAccess>,
}

#[derive(Clone, Copy)]
struct ReplicaMerge {
    time: i64,
    /// The index and the version of the peer, unless no recorded step accesses it.
    from: Option<(usize, u64)>,
    /// The version after the merge.
    version: u64,
}

#[derive(Clone, Copy)]
struct ReplicaAccess {
    step: Event,
    replica: usize,
    /// The version that the access found.
    version: u64,
    is_write: bool,
}

/// The events of a replica from one start to the next, with the versions that the log has.
#[derive(Default)]
struct Incarnation {
    replica: usize,
    accesses: Vec<ReplicaAccess>,
    merges: Vec<Merge>,
    digests: Vec<Digest>,
    /// The latest version that a peer has merged. A replica sends only what is on its disk.
    sent: u64,
    /// The number that turns its versions into those of the [`Replica`].
    offset: u64,
}

impl Incarnation {
    /// Returns the version that the `next` incarnation has recovered, if the digests show that.
    fn surviving_version(&self, next: &Self) -> Option<u64> {
        let recovered = next
            .digests
            .first()
            .filter(|digest| digest.state.version == 1)?;
        let version = self
            .digests
            .iter()
            .rfind(|digest| digest.hash == recovered.hash)?
            .state
            .version;
        (version >= self.sent.max(1)).then_some(version)
    }

    /// Returns a version that is later than all of this incarnation.
    fn unused_version(&self) -> u64 {
        let versions = self
            .accesses
            .iter()
            .map(|access| access.version)
            .chain(self.merges.iter().map(|merge| merge.to.version));
        versions.max().unwrap_or(0).saturating_add(2)
    }

    /// Removes the events after the `surviving` version, and returns the steps among them.
    fn roll_back(&mut self, surviving: u64) -> Vec<Event> {
        let next = surviving.saturating_add(1);
        let is_written = self
            .digests
            .iter()
            .any(|digest| digest.state.version == next)
            && self.merges.iter().all(|merge| merge.to.version != next);
        // Any earlier writes to that version have changed nothing.
        let write = self
            .accesses
            .iter()
            .rfind(|access| is_written && access.is_write && access.version == surviving);
        let write = write.map(|access| access.step);
        let is_lost =
            |access: &ReplicaAccess| access.version > surviving || Some(access.step) == write;
        let lost = self
            .accesses
            .iter()
            .filter(|access| is_lost(access))
            .map(|access| access.step)
            .collect();
        self.accesses.retain(|access| !is_lost(access));
        self.merges.retain(|merge| merge.to.version <= surviving);
        lost
    }
}

/// The replicas of a recording.
#[derive(Default)]
pub(super) struct Replicas {
    all: Vec<Replica>,
    /// The incarnations by their ids, until [`finish`](Self::finish) joins them.
    incarnations: HashMap<u32, Incarnation>,
    /// The accesses to all replicas, sorted by their steps.
    accesses: Vec<ReplicaAccess>,
    /// For each crash and process, the first step that wrote or read a state that the crash lost.
    pub(super) first_undone: Vec<Event>,
    /// The steps whose writes are known to have survived a crash, in ascending order.
    durable: Vec<Event>,
}

impl Replicas {
    /// Adds an access of `step` that found the replica at `location` in this `state`. Steps must be added in order.
    pub(super) fn add(
        &mut self,
        step: Event,
        location: Location,
        state: ReplicaVersion,
        is_write: bool,
    ) {
        let incarnation = self
            .incarnations
            .entry(state.incarnation)
            .or_insert_with(|| {
                let replica = self
                    .all
                    .iter()
                    .position(|replica| replica.location == location)
                    .unwrap_or_else(|| {
                        self.all.push(Replica {
                            location,
                            merges: Vec::new(),
                            accesses: Vec::new(),
                        });
                        self.all.len() - 1
                    });
                Incarnation {
                    replica,
                    ..Incarnation::default()
                }
            });
        incarnation.accesses.push(ReplicaAccess {
            step,
            replica: incarnation.replica,
            version: state.version,
            is_write,
        });
    }

    /// Adds the merges and digests, once all accesses have been added. Appends the lanes of the merges to `times`, which
    /// has the timestamps of the steps, and returns the order of merges and steps.
    pub(super) fn finish(
        &mut self,
        events: (Vec<Merge>, Vec<Digest>),
        times: &mut Vec<Vec<i64>>,
    ) -> Vec<Dependency> {
        let mut incarnations = self.sorted_incarnations(events, times);
        for at in 1..incarnations.len() {
            let [(_, previous), (_, next)] = &mut incarnations[at - 1..=at] else {
                continue;
            };
            if previous.replica == next.replica {
                let surviving = previous.surviving_version(next);
                next.offset = previous
                    .offset
                    .saturating_add(surviving.unwrap_or_else(|| previous.unused_version()) - 1);
                surviving
                    .into_iter()
                    .for_each(|surviving| self.crash(previous, surviving));
            }
        }
        let starts: HashMap<_, _> = incarnations
            .iter()
            .map(|(id, incarnation)| (*id, (incarnation.replica, incarnation.offset)))
            .collect();
        let version = |state: ReplicaVersion| {
            starts
                .get(&state.incarnation)
                .map(|(replica, offset)| (*replica, offset.saturating_add(state.version)))
        };
        for (
            _,
            Incarnation {
                replica,
                accesses,
                merges,
                offset,
                ..
            },
        ) in incarnations
        {
            let accesses = accesses.iter().map(|access| ReplicaAccess {
                version: offset.saturating_add(access.version),
                ..*access
            });
            self.all[replica].accesses.extend(accesses);
            self.all[replica]
                .merges
                .extend(merges.iter().map(|Merge { after, from, to }| ReplicaMerge {
                    time: *after,
                    from: version(*from),
                    version: offset.saturating_add(to.version),
                }));
        }
        let first_lane = times.len();
        for replica in &mut self.all {
            replica.merges.sort_by_key(|merge| merge.version);
            replica.accesses.sort_by_key(|access| access.version);
            times.push(replica.merges.iter().map(|merge| merge.time).collect());
            self.accesses.extend(&replica.accesses);
        }
        self.accesses.sort_by_key(|access| access.step);
        self.durable.sort_unstable();
        self.dependencies(first_lane)
    }

    /// Gives each incarnation its events, and returns them with their ids, sorted by replica and time.
    fn sorted_incarnations(
        &mut self,
        (merges, digests): (Vec<Merge>, Vec<Digest>),
        times: &[Vec<i64>],
    ) -> Vec<(u32, Incarnation)> {
        let mut all = std::mem::take(&mut self.incarnations);
        for merge in merges {
            all.entry(merge.to.incarnation)
                .and_modify(|incarnation| incarnation.merges.push(merge));
            all.entry(merge.from.incarnation).and_modify(|incarnation| {
                incarnation.sent = incarnation.sent.max(merge.from.version)
            });
        }
        for digest in digests {
            all.entry(digest.state.incarnation)
                .and_modify(|incarnation| incarnation.digests.push(digest));
        }
        let mut all: Vec<_> = all.into_iter().collect();
        all.sort_by_cached_key(|(id, incarnation)| {
            (
                incarnation.replica,
                incarnation
                    .accesses
                    .iter()
                    .map(|access| times[access.step.lane()][access.step.index()])
                    .min(),
                *id,
            )
        });
        all
    }

    /// Notes that a crash has rolled `incarnation` back to the `surviving` version.
    fn crash(&mut self, incarnation: &mut Incarnation, surviving: u64) {
        let mut lost = incarnation.roll_back(surviving);
        lost.dedup_by_key(|step| step.lane());
        self.first_undone.extend(lost);
        let writes = incarnation
            .accesses
            .iter()
            .filter(|access| access.is_write && access.version < surviving);
        self.durable.extend(writes.map(|access| access.step));
    }

    /// Returns `true` if a crash is known to have spared one of the `count` steps that start with `first`.
    pub(super) fn has_survivor(&self, first: Event, count: usize) -> bool {
        let next = self
            .durable
            .get(self.durable.partition_point(|step| *step < first));
        next.is_some_and(|step| *step < Event::new(first.lane(), first.index() + count))
    }

    fn dependencies(&self, first_lane: usize) -> Vec<Dependency> {
        let mut all = Vec::new();
        let mut depend = |event, after: Option<Event>| {
            all.extend(after.map(|after| Dependency {
                event,
                after,
                is_preference: false,
            }));
        };
        let merged = |at: usize, version| {
            self.all[at]
                .merges
                .partition_point(|merge| merge.version <= version)
        };
        let last_merge = |at, version| {
            Some(Event::new(
                first_lane + at,
                merged(at, version).checked_sub(1)?,
            ))
        };
        let writes: Vec<Vec<_>> = self
            .all
            .iter()
            .map(|replica| {
                replica
                    .accesses
                    .iter()
                    .filter(|access| access.is_write)
                    .collect()
            })
            .collect();
        for (at, replica) in self.all.iter().enumerate() {
            for &ReplicaAccess { step, version, .. } in &replica.accesses {
                depend(step, last_merge(at, version));
                let next = Some(merged(at, version)).filter(|next| *next < replica.merges.len());
                next.into_iter()
                    .for_each(|next| depend(Event::new(first_lane + at, next), Some(step)));
            }
            for (index, ReplicaMerge { from, .. }) in replica.merges.iter().enumerate() {
                let (Some((peer, version)), merge) = (*from, Event::new(first_lane + at, index))
                else {
                    continue;
                };
                depend(merge, last_merge(peer, version));
                let written = writes[peer].partition_point(|write| write.version < version);
                depend(
                    merge,
                    written.checked_sub(1).map(|last| writes[peer][last].step),
                );
            }
        }
        all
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
        self.mergers.values().any(|(merger, _)| *merger == n)
    }

    /// Notes that `step` leads from the state `before` to `after`.
    pub(super) fn on_step(
        &mut self,
        replicas: &Replicas,
        step: Event,
        [before, after]: [&TraceState; 2],
    ) {
        let start = replicas
            .accesses
            .partition_point(|access| access.step < step);
        for access in replicas.accesses[start..]
            .iter()
            .take_while(|access| access.step == step)
        {
            self.note_length(replicas, access.replica, access.version, before);
            // This replaces what an abandoned branch of the search may have noted.
            if access.is_write {
                self.note_length(
                    replicas,
                    access.replica,
                    access.version.saturating_add(1),
                    after,
                );
            }
        }
    }

    fn note_length(
        &mut self,
        replicas: &Replicas,
        replica: usize,
        version: u64,
        state: &TraceState,
    ) {
        if let Some(Value::Seq(history)) = value_in(&state.globals, &replicas.all[replica].location)
        {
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
        let Replica {
            location, merges, ..
        } = &replicas.all[replica];
        let ReplicaMerge { from, version, .. } = merges[at];
        // The second entry stands if the merge changes nothing in the model.
        for version in [version.saturating_sub(1), version] {
            self.note_length(replicas, replica, version, state);
        }
        let peer_location = &replicas.all[from?.0].location;
        let length = self.lengths.get(&from?).copied();
        let position = match value_in(&state.globals, peer_location)? {
            Value::Seq(history) => Some(length.unwrap_or(history.len())),
            _ => None,
        };
        let attempt = |(n, pattern): (usize, usize)| {
            let indices = PATTERNS[pattern].iter().flat_map(|is_peer| {
                if *is_peer {
                    &peer_location.1
                } else {
                    &location.1
                }
            });
            let hints: Vec<_> = indices
                .cloned()
                .chain(position.map(|at| Value::Int(at as i64)))
                .collect();
            let (mut states, _) = model.unrecorded_successors(n, state, &hints);
            states.retain(|after| {
                value_in(&after.globals, location) != value_in(&state.globals, location)
            });
            (!states.is_empty()).then_some(((n, pattern), states))
        };
        let (merger, states) = match self.mergers.get(&replica) {
            // A pattern can succeed by coincidence, such as a position that equals the index of the receiver.
            Some(&(n, known)) => (0..PATTERNS.len())
                .find_map(|offset| attempt((n, (known + offset) % PATTERNS.len()))),
            None => {
                let unrecorded = || (0..logs.steps.len()).filter(|n| logs.steps[*n].is_none());
                (0..PATTERNS.len())
                    .flat_map(|pattern| unrecorded().map(move |n| (n, pattern)))
                    .find_map(attempt)
            }
        }?;
        self.mergers.insert(replica, merger);
        self.note_length(replicas, replica, version, states.last()?);
        Some((merger.0, states))
    }
}
