//! A memo table of successor states, shared by all worker threads.
//!
//! A critical section's successors depend only on the process's local state and the variables it accesses, so each
//! combination is executed once. Memory use does not grow with the number of threads.
//!
//! Each process has its own [`TransitionCache`] behind a read-write lock. A thread takes that lock twice per block of
//! states: once to look up all the states, and once to publish the results that it had to compute. When the table
//! exceeds [`MAX_BYTES`], it is discarded and a new generation starts empty.

mod cache;
mod local_buffer;
mod outcomes;
#[cfg(test)]
mod tests;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::{Mutex, RwLock};

use self::cache::{LookupScratch, TransitionCache};
use self::local_buffer::LocalBuffer;
pub(crate) use self::outcomes::{Outcomes, StateDelta};
use self::outcomes::{OverflowList, SuccessorsId};
use crate::model::deltas::{DeltaPages, DeltaTable};
use crate::model::expansion::{Expansion, TransitionList};
use crate::model::fingerprint::fingerprints_of;
use crate::model::system::{Action, Failure, StateStatus, StateVector};

/// An executor of critical sections, which the memo table calls on a cache miss.
pub(crate) trait SectionRunner {
    /// Runs the next critical section of process `n` from `state`, with every combination of nondeterministic choices.
    /// Returns the variables that it accessed and its outcomes.
    ///
    /// These variables are the cache key, so they must include those of blocked paths, which another value could
    /// enable. They must also include those that are only written: a [`StateDelta`] omits a write that changes nothing,
    /// and its effect on the fingerprint depends on the old value.
    fn run(&mut self, n: usize, state: &StateVector) -> (Vec<u16>, Outcomes);
}

/// Returns the number by which the table knows a local state with this id. Generated code numbers local states from 0.
/// The evaluator's local state is a label, whose id is a small number below a three-bit tag.
#[inline(always)]
pub(crate) fn local_state(id: u32) -> u32 {
    id & (u32::MAX >> 3)
}

/// The size limit of the memo table, in bytes. A table that exceeds it is discarded as a whole, because by then most of
/// its entries have not been used for a long time.
const MAX_BYTES: usize = 1 << 28;

/// The number of new cache entries that a thread collects privately before it adds them to the shared memo table.
/// Batching them saves locking.
///
/// The threshold applies only when the search expands states one at a time. A search that expands a block of states
/// adds the entries before each block.
const PUBLISH_THRESHOLD: usize = 32;

/// The cache of successor states that all threads of a search share. The cached data is in a [`MemoGeneration`], which
/// is replaced by an empty one when it grows too large. This type points to the current generation.
#[derive(Default)]
pub(crate) struct MemoTable(Mutex<Weak<MemoGeneration>>);

impl MemoTable {
    /// Returns the cache contents that threads should use, called the current generation. Starts an empty generation if
    /// there is none yet or the current one is too large.
    ///
    /// `processes` is the list of state-vector indices that hold the processes' local states.
    fn current(&self, processes: &[usize]) -> Arc<MemoGeneration> {
        let mut current = self.0.lock();
        current
            .upgrade()
            .filter(|generation| !generation.is_full())
            .unwrap_or_else(|| {
                let caches = processes
                    .iter()
                    .copied()
                    .map(|component| LockedCache(RwLock::new(TransitionCache::new(component))))
                    .collect();
                let generation = Arc::new(MemoGeneration {
                    caches,
                    ..MemoGeneration::default()
                });
                *current = Arc::downgrade(&generation);
                generation
            })
    }
}

/// The contents of the successor cache between two resets. Entries are never removed from a generation. When it is
/// full, the threads switch to a new, empty generation, and the last thread to switch frees the old one.
///
/// A [`SuccessorsId`] is valid only within the generation that created it.
#[derive(Default)]
struct MemoGeneration {
    caches: Vec<LockedCache>,
    /// The total size of `caches`, in bytes.
    bytes: AtomicUsize,
    deltas: Arc<DeltaPages>,
    overflow: OverflowList,
}

/// The cached successors of one process of the model, behind a lock. The alignment prevents false sharing between the
/// locks of different processes.
#[repr(align(128))]
struct LockedCache(RwLock<TransitionCache>);

impl MemoGeneration {
    fn is_full(&self) -> bool {
        self.bytes.load(Ordering::Relaxed) + self.deltas.bytes() > MAX_BYTES
    }
}

/// One thread's handle to the shared cache of successor states, the [`MemoTable`].
///
/// The handle collects newly computed entries until it adds them to the shared cache. It also counts the steps of each
/// process for the coverage report. The alignment prevents false sharing between threads.
#[repr(align(128))]
pub(crate) struct MemoClient {
    memo: Arc<MemoTable>,
    /// The list of state-vector indices that hold the processes' local states.
    processes: Vec<usize>,
    generation: Arc<MemoGeneration>,
    deltas: DeltaTable,
    /// For each process, the cache entries that this thread has computed but not yet published to the shared memo
    /// table.
    buffers: Vec<LocalBuffer>,
    /// The number of cache entries that this thread has not yet added to the shared memo table, summed over all
    /// `buffers`.
    unpublished_count: usize,
    /// The counters behind label coverage. `taken[n][id]` is the number of steps that process `n` has taken from its
    /// local state with that id.
    taken: Vec<Vec<u64>>,
    /// The results of the cache lookups that `prepare` made for its latest batch of states. There is one result for
    /// each pair of a process and a state. All results for process 0 come first, then those for process 1, and so on.
    successors: Vec<SuccessorsId>,
    /// For each state in the batch that was passed to `prepare`, a bit mask of the state-vector elements that differ
    /// from the preceding state in the batch. A cache lookup can be skipped if none of its inputs differ.
    changed: Vec<u32>,
    /// A scratch buffer into which `prepare` copies its batch of state vectors, end to end, to compute their
    /// fingerprints.
    rows: Vec<u32>,
    lookups: LookupScratch,
    next: Vec<u32>,
}

impl MemoClient {
    /// Creates one thread's handle to the shared successor cache `memo`. `processes` is the list of state-vector
    /// indices that hold the processes' local states.
    pub(crate) fn new(processes: impl IntoIterator<Item = usize>, memo: &Arc<MemoTable>) -> Self {
        let processes: Vec<_> = processes.into_iter().collect();
        let generation = memo.current(&processes);
        Self {
            memo: memo.clone(),
            deltas: DeltaTable::new(&generation.deltas),
            generation,
            buffers: processes.iter().map(|_| LocalBuffer::default()).collect(),
            unpublished_count: 0,
            taken: vec![Vec::new(); processes.len()],
            processes,
            successors: Vec::new(),
            changed: Vec::new(),
            rows: Vec::new(),
            lookups: LookupScratch::default(),
            next: Vec::new(),
        }
    }

    /// Returns an estimate of the largest number of keys that the lookups for one state try.
    #[cfg(feature = "interpret")]
    pub(crate) fn probe_count(&self) -> usize {
        let caches = self.generation.caches.iter();
        caches
            .map(|LockedCache(cache)| cache.read().probe_count())
            .sum()
    }

    /// Returns the coverage counts of process `n`. Each item is the id of one of the process's local states, and the
    /// number of steps taken from that local state. Counts of 0 are omitted.
    pub(crate) fn taken(&self, n: usize) -> impl Iterator<Item = (u32, u64)> + '_ {
        (0..)
            .zip(self.taken[n].iter().copied())
            .filter(|(_, count)| *count > 0)
    }

    /// Calls `visit` for each successor of `state`, and returns a status that says if all processes have terminated.
    ///
    /// If `state` was in the batch of states last passed to [`prepare`](Self::prepare), pass its index in that batch as
    /// `prepared`. This saves the cache lookups. Otherwise pass `None`.
    pub(crate) fn steps<R: SectionRunner>(
        &mut self,
        state: &StateVector,
        prepared: Option<u32>,
        runner: &mut R,
        mut visit: impl FnMut(&mut R, Action, &mut StateVector) -> Result<(), Failure>,
    ) -> Result<StateStatus, Failure> {
        // Publishing in the middle of a batch could start a new generation, in which the prepared ids mean nothing.
        if prepared.is_none() && self.unpublished_count >= PUBLISH_THRESHOLD {
            self.publish();
        }

        let mut may_end = true;
        for n in 0..self.processes.len() {
            let successors = match prepared {
                Some(from) => self.successors[n * self.changed.len() + from as usize],
                None => self.generation.caches[n].0.read().find(state),
            };

            // This must follow the lookup: a hit may refer to a page of deltas that another thread has just added.
            self.deltas.catch_up();
            let successors = self.resolve(n, state, successors, runner);
            let (deltas, end) = self.generation.overflow.get(successors);
            for (way, delta) in (0..).zip(deltas) {
                state.clone_into(&mut self.next);
                self.deltas.changes(delta).apply(&mut self.next);
                visit(
                    runner,
                    Action {
                        process: n as u32,
                        way,
                    },
                    &mut self.next,
                )?;
            }
            may_end &= end?;
        }
        Ok(status(may_end))
    }

    /// Looks up the successors of a batch of states in the cache, which is faster than looking them up one by one.
    /// Later calls of [`list`](Self::list) or [`steps`](Self::steps) use the results.
    ///
    /// Also clears `out` and stores the fingerprints of `states` in it.
    pub(crate) fn prepare(&mut self, states: &[&StateVector], out: &mut Expansion) {
        // Publishing may start a new generation, so it must precede the lookups whose results the batch keeps.
        self.publish();
        out.clear();
        let Some(first) = states.first() else { return };

        self.rows.clear();
        states
            .iter()
            .for_each(|state| self.rows.extend_from_slice(state));
        fingerprints_of(&self.rows, first.len(), &mut out.keys, &mut self.changed);
        self.successors
            .resize(states.len() * self.processes.len(), SuccessorsId::MISSING);
        let per_process = self
            .successors
            .chunks_exact_mut(states.len())
            .zip(&mut self.taken);
        for (LockedCache(cache), (successors, taken)) in
            self.generation.caches.iter().zip(per_process)
        {
            let cache = cache.read();
            cache.find_all(states, &self.changed, &mut self.lookups, successors);
            taken.resize(taken.len().max(cache.states()), 0);
        }
        self.deltas.catch_up();
    }

    /// Appends the outgoing transitions of `state` to `steps`, and returns a status that says if all processes have
    /// terminated.
    ///
    /// `state` must be in the batch of states last passed to `prepare`, and `from` is its index in that batch.
    #[inline(always)]
    pub(crate) fn list(
        &mut self,
        from: u32,
        state: &StateVector,
        runner: &mut impl SectionRunner,
        steps: &mut TransitionList,
    ) -> Result<StateStatus, Failure> {
        let mut n = 0;
        let mut may_end = true;
        let prepared = self.changed.len();
        loop {
            // The fast path handles consecutive processes whose successors are cached inline. The first process that
            // needs more takes the slow path below, and then the loop continues.
            let all = &self.successors[..];
            let left = self.taken[n..].iter_mut().zip(&self.processes[n..]);
            let usual = left.map_while(|(taken, component)| {
                let known = all[n * prepared + from as usize];
                let (first, count) = known.inline_range()?;
                taken[local_state(state[*component]) as usize] += u64::from(count);
                (n, may_end) = (n + 1, may_end & (known == SuccessorsId::ENDED));
                Some((first, count))
            });
            steps.extend(from, usual);
            if n == self.processes.len() {
                return Ok(status(may_end));
            }
            let known = self.resolve(n, state, all[n * prepared + from as usize], runner);
            let (deltas, end) = self.generation.overflow.get(known);
            steps.extend(from, deltas.map(|delta| (delta, 1)));
            (n, may_end) = (n + 1, may_end & end?);
        }
    }

    /// Appends the actions of the transitions that [`list`](Self::list) has just added to `out` for `state`, if the
    /// search wants them.
    #[inline]
    pub(crate) fn list_actions(&self, state: &StateVector, out: &mut Expansion) {
        if !out.wants_actions {
            return;
        }
        let from = out.statuses.len() - 1;
        let end = out.steps.as_slice().len();
        for n in 0..self.processes.len() {
            let known = match self.successors[n * self.changed.len() + from] {
                // The remaining processes have no transitions, or have not run because of a failure.
                _ if out.actions.len() == end => return,
                SuccessorsId::MISSING => {
                    self.buffers[n].find(local_state(state[self.processes[n]]), state)
                }
                known => Some(known),
            };
            let count = self
                .generation
                .overflow
                .get(known.expect("`list` has cached the successors"))
                .0
                .count();
            out.actions.extend((0..count as u32).map(|way| Action {
                process: n as u32,
                way,
            }));
        }
    }

    /// Returns the table that stores the changes that each transition makes to a state. The transitions from
    /// [`list`](Self::list) identify their changes by an id in this table.
    pub(crate) fn deltas(&self) -> &DeltaTable {
        &self.deltas
    }

    /// Completes a cache lookup for the successors of process `n` in `state`, and returns those successors. Also adds
    /// their number to the coverage counts.
    ///
    /// The argument `successors` is the result that the caller got from the shared memo table. After a miss there, this
    /// method searches the entries that this thread has not yet published. If it finds none, `runner` executes the
    /// critical section.
    #[inline(never)]
    fn resolve(
        &mut self,
        n: usize,
        state: &StateVector,
        successors: SuccessorsId,
        runner: &mut impl SectionRunner,
    ) -> SuccessorsId {
        let process = local_state(state[self.processes[n]]);
        let successors = if successors == SuccessorsId::MISSING {
            self.buffers[n].find(process, state)
        } else {
            Some(successors)
        };
        let successors = successors.unwrap_or_else(|| {
            let (touched, outcomes) = runner.run(n, state);
            let successors = self.generation.overflow.push(outcomes, &mut self.deltas);
            self.buffers[n].push(process, state, &touched, successors);
            self.unpublished_count += 1;
            successors
        });
        let taken = &mut self.taken[n];
        taken.resize(taken.len().max(process as usize + 1), 0);
        taken[process as usize] += self.generation.overflow.get(successors).0.count() as u64;
        successors
    }

    /// Moves the cache entries that this thread has computed into the shared memo table, so that other threads can use
    /// them.
    ///
    /// If the table is then full, this thread switches to a fresh one. Callers must therefore not keep a
    /// [`SuccessorsId`] across this call.
    fn publish(&mut self) {
        // The first pass skips caches that another thread has locked. The second pass waits for them.
        for waits in [false, true] {
            let all = self.generation.caches.iter().zip(&mut self.buffers);
            for (LockedCache(cache), buffer) in all.filter(|(_, buffer)| !buffer.is_empty()) {
                let Some(mut cache) = (if waits {
                    Some(cache.write())
                } else {
                    cache.try_write()
                }) else {
                    continue;
                };
                let before = cache.bytes();
                cache.publish(buffer);
                self.generation
                    .bytes
                    .fetch_add(cache.bytes() - before, Ordering::Relaxed);
                buffer.clear();
            }
        }
        self.unpublished_count = 0;

        // The buffers are empty now, so they carry no id of the old generation into the new one.
        if self.generation.is_full() {
            self.generation = self.memo.current(&self.processes);
            self.deltas = DeltaTable::new(&self.generation.deltas);
        }
    }
}

fn status(may_end: bool) -> StateStatus {
    match may_end {
        true => StateStatus::MayEnd,
        false => StateStatus::Goes,
    }
}
