//! The successors of a block of states, in compact form.
//!
//! Most transitions lead to a state that was already visited. A transition is therefore stored as only two numbers: the
//! index of its source state and the id of its [delta](DeltaTable). The delta gives the successor's fingerprint, and
//! the successor itself is built only if that fingerprint is new.

use crate::model::deltas::DeltaTable;
use crate::model::fingerprint::Fingerprint;
use crate::model::system::{Action, Failure, StateStatus, StateVector, Worker, each_difference};

/// A reusable buffer for the output of [`Worker::expand`], which computes the outgoing transitions of a batch of
/// states.
#[derive(Default)]
pub struct Expansion {
    /// The fingerprint of each state in the batch whose successors are computed.
    pub(crate) keys: Vec<Fingerprint>,
    /// For each expanded state: its status or the failure that was found in it, and the number of its outgoing
    /// transitions.
    pub(crate) statuses: Vec<(Result<StateStatus, Failure>, usize)>,
    pub(crate) steps: TransitionList,
    /// `true` if the search needs `actions`. A worker whose system has no fairness conditions may ignore this.
    pub(crate) wants_actions: bool,
    /// `true` if the search ends at the first deadlock, so that a worker may skip the later states of the batch.
    pub(crate) ends_at_deadlock: bool,
    /// `true` if the status [`Failure::Invariant`] of a state with transitions means that the last successor violates
    /// the invariant, and that the worker has omitted the later ones.
    pub(crate) looks_ahead: bool,
    /// The action of each transition in `steps`.
    pub(crate) actions: Vec<Action>,
    /// The number of successors that count as generated but are not in `steps`, because a constraint dropped them.
    pub(crate) uncounted: u64,
    /// Storage for the changes that each transition makes to its source state. It is unused if the transitions
    /// refer to a table that the worker owns.
    deltas: DeltaTable,
}

/// The transitions from a batch of states, ready to be read. An [`Expansion`] identifies the effect of each transition
/// only by an id, so this view pairs it with the table that resolves those ids.
#[derive(Clone, Copy)]
pub struct ExpansionView<'e> {
    pub(crate) expansion: &'e Expansion,
    pub(crate) deltas: &'e DeltaTable,
}

/// The successors of one state, as whole state vectors.
#[derive(Default)]
pub(crate) struct SuccessorList {
    actions: Vec<Action>,
    rows: Vec<u32>,
}

impl SuccessorList {
    #[inline]
    pub(crate) fn push(&mut self, action: Action, next: &StateVector) {
        self.actions.push(action);
        self.rows.extend_from_slice(next);
    }
}

impl Expansion {
    pub(crate) fn clear(&mut self) {
        self.keys.clear();
        self.statuses.clear();
        self.steps.len = 0;
        self.actions.clear();
        self.uncounted = 0;
        self.looks_ahead = false;
    }

    /// Records the outgoing transitions of the next state in the batch that is being expanded.
    ///
    /// The callback `add_steps` receives the state's index in the batch and the list of transitions. It must append the
    /// state's transitions to that list, and return the state's status.
    #[inline(always)]
    pub(crate) fn push(
        &mut self,
        add_steps: impl FnOnce(u32, &mut TransitionList) -> Result<StateStatus, Failure>,
    ) {
        let before = self.steps.len;
        let status = add_steps(self.statuses.len() as u32, &mut self.steps);
        self.statuses.push((status, self.steps.len - before));
    }

    /// Fills this buffer with `fill`, which stores the deltas of the transitions in the table that it receives.
    #[cfg(feature = "interpret")]
    pub(crate) fn with_own_deltas(
        &mut self,
        fill: impl FnOnce(&mut Self, &mut DeltaTable),
    ) -> ExpansionView<'_> {
        self.clear();
        let mut deltas = std::mem::take(&mut self.deltas);
        deltas.clear();
        fill(self, &mut deltas);
        self.deltas = deltas;
        ExpansionView {
            expansion: self,
            deltas: &self.deltas,
        }
    }

    /// Fills this buffer with the transitions from `states`, for a worker that produces whole successor states. Each
    /// successor is compared with its source state, and only the difference is stored.
    ///
    /// The callback `add_successors` receives the index of a state, and appends that state's successors to a list.
    ///
    /// Pass `true` for `is_plain` if [`Worker::key`] equals [`Fingerprint::of`]. Fingerprints are then updated
    /// incrementally, which is faster.
    pub(crate) fn step_by_step<W: Worker + ?Sized>(
        &mut self,
        worker: &mut W,
        states: &[&StateVector],
        is_plain: bool,
        add_successors: impl Fn(&mut W, u32, &mut SuccessorList) -> Result<StateStatus, Failure>,
    ) -> ExpansionView<'_> {
        self.clear();
        let mut deltas = DeltaTable::default();
        let mut successors = SuccessorList::default();
        let mut changes = Vec::new();
        for (from, state) in (0..).zip(states) {
            let key = worker.key(state);
            self.keys.push(key);
            successors.rows.clear();
            let status = add_successors(worker, from, &mut successors);
            self.actions.append(&mut successors.actions);
            self.push(|from, steps| {
                for next in successors.rows.chunks_exact(state.len()) {
                    changes.clear();
                    each_difference(state, next, |at| changes.push([at as u32, next[at]]));
                    let fingerprint_delta = if is_plain {
                        Fingerprint::of_changes(state, &changes)
                    } else {
                        key.distance_to(worker.key(next))
                    };
                    steps.extend(from, [(deltas.push(&changes, fingerprint_delta), 1)]);
                }
                status
            });
        }
        self.deltas = deltas;
        ExpansionView {
            expansion: self,
            deltas: &self.deltas,
        }
    }
}

/// A transition between two states, stored in eight bytes. `from` is the index of the source state in the batch that is
/// being expanded. `delta` is the id under which the transition's changes to that state are stored.
#[derive(Clone, Copy, Default)]
pub(crate) struct CompactTransition {
    pub(crate) from: u32,
    pub(crate) delta: u32,
}

/// A list of transitions that is optimized for appending a few at a time.
///
/// Only the first `len` elements of `buffer` belong to the list. The rest is initialized spare room. This lets `extend`
/// write a fixed number of elements, which is faster than a loop, and then advance `len` by the number that it needs.
#[derive(Default)]
pub(crate) struct TransitionList {
    buffer: Vec<CompactTransition>,
    len: usize,
}

/// The number of transitions that [`TransitionList::extend`] writes at once on its fast path.
///
/// A process rarely has more transitions than this from one state. Always writing this many is faster than a loop of
/// unpredictable length. If the process has fewer, the surplus elements are ignored.
const SHORT_RUN: usize = 3;

impl TransitionList {
    /// Appends transitions that start in the state with index `from`. Each transition is given by the id of its delta,
    /// which is the change that it makes to the state. A pair `(first, count)` in `runs` stands for the ids
    /// `first..first + count`.
    #[inline(always)]
    pub(crate) fn extend(&mut self, from: u32, runs: impl IntoIterator<Item = (u32, u32)>) {
        let mut spare = &mut self.buffer[self.len..];
        for (first, count) in runs {
            match spare
                .first_chunk_mut::<SHORT_RUN>()
                .filter(|_| count as usize <= SHORT_RUN)
            {
                Some(few) => {
                    *few = std::array::from_fn(|n| CompactTransition {
                        from,
                        delta: first + n as u32,
                    })
                }
                None => {
                    let left = spare.len();
                    spare = self.write(self.buffer.len() - left, from, first, count);
                }
            }
            spare = &mut spare[count as usize..];
        }
        let left = spare.len();
        self.len = self.buffer.len() - left;
    }

    /// Writes `count` transitions into the buffer, starting at index `at`, and returns the buffer from `at` onwards.
    /// Grows the buffer if needed.
    ///
    /// All the transitions have the source state `from`. Their delta ids are `first`, `first + 1`, and so on.
    #[cold]
    fn write(&mut self, at: usize, from: u32, first: u32, count: u32) -> &mut [CompactTransition] {
        let end = at + count as usize;
        self.buffer.resize(
            self.buffer.len().max(2 * end + SHORT_RUN),
            CompactTransition::default(),
        );
        self.buffer[at..end]
            .iter_mut()
            .zip(first..)
            .for_each(|(step, delta)| *step = CompactTransition { from, delta });
        &mut self.buffer[at..]
    }

    pub(crate) fn as_slice(&self) -> &[CompactTransition] {
        &self.buffer[..self.len]
    }
}
