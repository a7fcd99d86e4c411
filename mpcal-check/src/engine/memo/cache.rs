//! The transition cache of one process: memoization with dynamic dependency tracking.
//!
//! An entry maps a local state of the process, and the values of the variables that its critical section accessed, to
//! the section's successors. A section is a deterministic function of those inputs. So an entry is valid in every state
//! that agrees on them, whatever the other variables hold.
//!
//! Lookups in this cache dominate the running time of a search, so it has two tiers:
//!
//! 1. Many processes have few local states, and many sections access at most one variable. In that case the id of the
//!    variable's value is an index into a [`DirectIndex`], and no hashing is needed.
//! 2. All other entries are in a hash table. It stores only an 88-bit hash of the inputs, as the visited set does for
//!    states, and is probed for many states at once with prefetching.
//!
//! The variables that a section accesses can depend on the values that it reads, so a lookup does not know them in
//! advance. The cache records each distinct [`AccessSet`], and probes the hash table once for each set that has been
//! seen with the local state.

use super::local_buffer::{CacheEntry, LocalBuffer};
use super::local_state;
use super::outcomes::SuccessorsId;
use crate::collections::table::{OCCUPIED, PAYLOAD_BITS, Table, prefetch_index};
use crate::model::fingerprint::{bit, factor};
use crate::model::system::StateVector;

/// The memoized successors of one process.
pub(super) struct TransitionCache {
    /// The index in a state vector at which this process's local state is stored.
    component: usize,
    /// The fast tier of the cache, which needs no hashing. It has one lookup table for each local state of the process,
    /// indexed by the id of that state.
    ///
    /// The vector ends with an empty table. An id that is out of range is clamped to that last index, so the lookup
    /// misses without needing a branch.
    direct: Vec<DirectIndex>,
    /// For each local state of the process, a summary of which variables its cached results depend on. Indexed by the
    /// id of the local state.
    by_process: Vec<AccessSummary>,
    /// Every combination of variables on which some entry of the hash table `hashed` depends. A lookup tries these
    /// combinations to build its candidate keys.
    sets: Vec<AccessSet>,
    /// The general tier of the cache, for results that do not fit into `direct`. Each entry of this hash table is a
    /// `u128`. Its high 88 bits are a hash of the critical section's inputs, from [`AccessSet::key`]. The cached
    /// [`SuccessorsId`] is stored just above the lowest bit, [`OCCUPIED`].
    hashed: Table,
}

/// The number of local states per process that get a [`DirectIndex`], a table for lookups without hashing. The local
/// states that are discovered first get these tables, and all later ones use the hash table. This bounds the memory for
/// a process with many local states.
const DIRECT_STATES: usize = 64;

/// A table for looking up the successors of a process without hashing. Each table serves one local state of the
/// process. It is used if the critical section accesses at most one variable: the id of that variable's value is then
/// the index into the table.
#[derive(Clone)]
struct DirectIndex {
    /// The state-vector index of the only variable that the critical section accesses. A lookup reads this variable's
    /// value id from the state, and uses the id as an index into `successors`.
    ///
    /// This field is irrelevant if the section accesses no variable.
    variable: u16,
    /// The cached successors, indexed by the id of the variable's value.
    ///
    /// A lookup with an out-of-range id returns the last element, which is normally [`SuccessorsId::MISSING`]. If the
    /// critical section accesses no variable, the vector has just one element, and every lookup returns it.
    successors: Vec<SuccessorsId>,
    /// The number of times that the cache has tried to store a result for a value of `variable` in this table. Rejected
    /// attempts count too.
    ///
    /// The table's length is limited in proportion to this count, so that a few large value ids cannot make it huge and
    /// mostly empty.
    offers: usize,
}

impl DirectIndex {
    /// Creates a lookup table whose result depends on no variable: every lookup returns `successors`.
    fn always(successors: SuccessorsId) -> Self {
        Self {
            variable: 0,
            successors: vec![successors],
            offers: 0,
        }
    }

    #[inline(always)]
    fn get(&self, value: u32) -> SuccessorsId {
        self.successors[(value as usize).min(self.successors.len() - 1)]
    }

    /// Tries to make room for `entry` in this table, and returns the element in which the caller should store the
    /// entry's successors.
    ///
    /// Returns `None` if the caller must use the hash table instead. That happens if the entry depends on a variable
    /// other than the one that indexes this table. It also happens if the entry's value id is so large that this table
    /// would be mostly empty.
    fn slot_for(&mut self, entry: CacheEntry<'_>) -> Option<&mut SuccessorsId> {
        match (entry.touched, entry.values) {
            ([], _) if self.offers == 0 => self.successors.last_mut(),
            ([variable], [value]) if self.offers == 0 || *variable == self.variable => {
                let at = *value as usize;
                (self.variable, self.offers) = (*variable, self.offers + 1);
                // Bounds the space that sparse ids can waste: the table may have 256 slots (1 KiB), plus 12 slots (48
                // bytes) for each entry that was offered.
                (at < 256 + 12 * self.offers).then(|| {
                    // `at + 2` leaves a `MISSING` sentinel after the new slot.
                    self.successors
                        .resize(self.successors.len().max(at + 2), SuccessorsId::MISSING);
                    &mut self.successors[at]
                })
            }
            _ => None,
        }
    }
}

/// A set of variables that some run of a critical section accessed.
///
/// The cache key for such a run is a hash of these variables' values and of the process's local state. This struct also
/// holds the multipliers for that hash.
struct AccessSet {
    variables: Box<[u16]>,
    /// For each of `variables`, the pseudo-random number by which the id of its value is multiplied when a cache key is
    /// hashed.
    factors: Box<[u128]>,
    /// The multiplier for the id of the process's local state when a cache key is hashed. It is generated like the
    /// variables' multipliers, from the index `u16::MAX`, which no variable has.
    local_factor: u128,
}

impl AccessSet {
    fn new(variables: &[u16]) -> Self {
        Self {
            variables: variables.into(),
            factors: variables.iter().copied().map(factor).collect(),
            local_factor: factor(u16::MAX),
        }
    }

    /// Hashes the inputs of a critical section into a key for the cache's hash table. `process` is the id of the
    /// process's local state, and `values` yields the value id of each variable in this set.
    ///
    /// This is multiply-shift hashing: the high bits of a random linear combination are a universal hash
    /// (Dietzfelbinger, 1996).
    #[inline(always)]
    fn key(&self, process: u32, values: impl Iterator<Item = u32>) -> u128 {
        // Adding 1 makes a variable with value id 0 contribute too, so different sets get different keys.
        let term = |factor: u128, value: u32| factor.wrapping_mul(u128::from(value) + 1);
        let terms = values
            .zip(&self.factors)
            .map(|(value, factor)| term(*factor, value));
        let key = terms.fold(term(self.local_factor, process), u128::wrapping_add) >> PAYLOAD_BITS
            << PAYLOAD_BITS;
        // The hash is linear, so consecutive ids would land in the table at regular distances. Mixing the low bits of
        // the key into the high bits, which select the bucket, breaks that pattern.
        key ^ key << 64
    }
}

/// A summary of which variables the cached results for one local state of a process depend on. Lookups use it to avoid
/// needless probes of the hash table.
///
/// Both fields are 32-bit Bloom filters. A false positive costs only an extra probe.
#[derive(Clone, Copy, Default)]
struct AccessSummary {
    /// The combinations of variables that a hash-table lookup must try for this local state, as a bit mask. The
    /// combination at index `n` of `TransitionCache::sets` is represented by bit `n % 32`.
    sets: u32,
    /// A mask with the [`bit`] of every variable that the process has accessed from this local state, in any cached run
    /// of its critical section.
    bits: u32,
}

/// Scratch buffers for [`TransitionCache::find_all`], which looks up a batch of states. The buffers refer to each state
/// by its index in the batch.
#[derive(Default)]
pub(super) struct LookupScratch {
    /// The indices of the states in the batch that are still unresolved after the first lookup pass, which tries the
    /// [`DirectIndex`].
    open: Vec<u32>,
    /// The indices of the states in the batch that need a hash-table lookup. Such a state missed in the direct-address
    /// table. It also cannot reuse the result of the preceding state, because the process's inputs may differ between
    /// the two.
    differing: Vec<u32>,
    /// The indices of the states in the batch that can copy the lookup result of the preceding state. Such a state
    /// missed in the direct-address table, but all of the process's inputs are the same as in the preceding state.
    alike: Vec<u32>,
    /// The hash-table lookups to make for the batch. Each pair holds the index of a state in the batch and a cache key
    /// computed from that state.
    keys: Vec<(u32, u128)>,
}

/// The number of bytes that the cache's size estimate charges for each `AccessSet`, a distinct set of accessed
/// variables.
///
/// This is deliberately more than the real size. The sets are searched linearly, so the cache should reach its size
/// limit and be reset before it has many of them.
const SET_BYTES: usize = 1 << 13;

impl TransitionCache {
    pub(super) fn new(component: usize) -> Self {
        let direct = vec![DirectIndex::always(SuccessorsId::MISSING)];
        Self {
            component,
            direct,
            by_process: Vec::new(),
            sets: Vec::new(),
            hashed: Table::default(),
        }
    }

    /// Returns an estimate of the cache's size in bytes, which decides when the cache is reset. The estimate
    /// deliberately overcharges for each distinct set of accessed variables; see `SET_BYTES`.
    pub(super) fn bytes(&self) -> usize {
        let direct: usize = self
            .direct
            .iter()
            .map(|direct| size_of_val(&direct.successors[..]))
            .sum();
        direct + self.hashed.bytes() + self.sets.len() * SET_BYTES
    }

    /// Returns an estimate of the largest number of keys that one lookup tries.
    #[cfg(feature = "interpret")]
    pub(super) fn probe_count(&self) -> usize {
        let counts = self
            .by_process
            .iter()
            .map(|summary| summary.sets.count_ones() as usize);
        counts.max().unwrap_or(0) * self.sets.len().div_ceil(u32::BITS as usize)
    }

    /// Returns one more than the largest local-state id for which this cache has an entry, or 0 if the cache is empty.
    pub(super) fn states(&self) -> usize {
        self.by_process.len()
    }

    #[inline(always)]
    fn summary(&self, state: &StateVector) -> AccessSummary {
        self.by_process
            .get(local_state(state[self.component]) as usize)
            .copied()
            .unwrap_or_default()
    }

    #[inline(always)]
    fn find_direct(&self, state: &StateVector) -> SuccessorsId {
        let direct =
            &self.direct[(local_state(state[self.component]) as usize).min(self.direct.len() - 1)];
        direct.get(state[usize::from(direct.variable)])
    }

    /// Returns the successors that the hash table caches under `key`, or [`SuccessorsId::MISSING`] if there are none. A
    /// miss needs no special case, because the table returns 0 for it, and 0 encodes `MISSING`.
    #[inline(always)]
    fn find_hashed(&self, key: u128) -> SuccessorsId {
        SuccessorsId((self.hashed.get(key) >> 1) as u32)
    }

    /// Calls `visit` with each key under which the hash table may have an entry for `state`.
    ///
    /// A key depends on which variables the critical section accesses, and that is not known in advance. So there is
    /// one key for each set of variables that the section may have accessed from this local state before.
    #[inline(always)]
    fn keys(&self, state: &StateVector, mut visit: impl FnMut(u128)) {
        let mut left = self.summary(state).sets;
        while left != 0 {
            // A bit stands for every 32nd set, so all of those sets are tried.
            let mut set = left.trailing_zeros() as usize;
            while let Some(touched) = self.sets.get(set) {
                visit(touched.key(
                    local_state(state[self.component]),
                    touched.variables.iter().map(|at| state[usize::from(*at)]),
                ));
                set += u32::BITS as usize;
            }
            left &= left - 1;
        }
    }

    /// Looks up the transitions that this cache's process can take from `state`. Returns [`SuccessorsId::MISSING`] if
    /// they are not cached.
    #[inline]
    pub(super) fn find(&self, state: &StateVector) -> SuccessorsId {
        let mut best = self.find_direct(state);
        if best == SuccessorsId::MISSING {
            // Every hit is valid and `MISSING` is the smallest id, so `max` selects a hit without a branch.
            self.keys(state, |key| best = best.max(self.find_hashed(key)));
        }
        best
    }

    /// Looks up the process's cached successors in each of `states`, and writes the results to `found`.
    ///
    /// `changed` lets a state reuse the result of the state before it. For each state, it holds a mask with the [`bit`]
    /// of every state-vector element that differs from the preceding state. The first state's mask must have all bits
    /// set.
    pub(super) fn find_all(
        &self,
        states: &[&StateVector],
        changed: &[u32],
        scratch: &mut LookupScratch,
        found: &mut [SuccessorsId],
    ) {
        let LookupScratch {
            open,
            differing,
            alike,
            keys,
        } = scratch;
        let [open, differing, alike] = [open, differing, alike].map(|places| {
            places.resize(states.len(), 0);
            &mut places[..]
        });
        // Pass 1: tries the direct index. Passes 1 and 2 have no data-dependent branches: they always write the index,
        // and advance the count only if it belongs in the list.
        let mut opens = 0;
        let mut differings = 0;
        let mut alikes = 0;
        for (at, (state, found)) in states.iter().zip(&mut *found).enumerate() {
            *found = self.find_direct(state);
            open[opens] = at as u32;
            opens += usize::from(*found == SuccessorsId::MISSING);
        }
        // Pass 2: separates the misses that have the same inputs as the previous state.
        for at in open[..opens].iter().copied() {
            // `bits` covers the inputs of every entry for this local state. If neither they nor the local state have
            // changed, exactly the same entries match as in the previous state.
            let differs = (self.summary(states[at as usize]).bits | bit(self.component))
                & changed[at as usize]
                != 0;
            (differing[differings], alike[alikes]) = (at, at);
            differings += usize::from(differs);
            alikes += usize::from(!differs);
        }
        // Pass 3: computes and prefetches all keys before probing any, so that their cache misses overlap.
        keys.clear();
        for at in differing[..differings].iter().copied() {
            self.keys(states[at as usize], |key| {
                self.hashed.prefetch(key);
                keys.push((at, key));
            });
        }
        keys.iter()
            .for_each(|(_, key)| self.hashed.prefetch_overflow(*key));
        for (at, key) in keys.iter().copied() {
            found[at as usize] = found[at as usize].max(self.find_hashed(key));
        }
        // Pass 4: copies results in increasing order, so each previous state already has its final result.
        alike[..alikes]
            .iter()
            .for_each(|at| found[*at as usize] = found[*at as usize - 1]);
    }

    /// Copies the cache entries that one thread has collected in `buffer` into this shared cache. Some may already be
    /// present, because two threads can compute the same entry.
    pub(super) fn publish(&mut self, buffer: &LocalBuffer) {
        for entry in buffer.entries() {
            prefetch_index(&self.by_process, entry.process as usize);
        }
        let entries: Vec<_> = buffer
            .entries()
            .filter_map(|entry| self.insert_direct_or_encode(entry))
            .collect();
        self.hashed.grow_to(self.hashed.bytes_for(entries.len()));
        entries
            .iter()
            .for_each(|entry| self.hashed.prefetch(*entry));
        entries
            .into_iter()
            .for_each(|entry| _ = self.hashed.insert(entry));
    }

    /// Begins to insert `entry` into the cache. If the entry fits into a direct-address table, it is stored there and
    /// the result is `None`. Otherwise the result is the entry encoded as a `u128`, which the caller must insert into
    /// the hash table.
    ///
    /// In both cases, the variables that the entry depends on are noted for later lookups from the same local state.
    fn insert_direct_or_encode(&mut self, entry: CacheEntry<'_>) -> Option<u128> {
        let process = entry.process as usize;
        self.by_process.resize(
            self.by_process.len().max(process + 1),
            AccessSummary::default(),
        );

        // Direct entries count too, because `find_all` may copy a result that the previous state found in either tier.
        self.by_process[process].bits |= entry
            .touched
            .iter()
            .fold(0, |bits, at| bits | bit(usize::from(*at)));

        if process < DIRECT_STATES {
            // `process + 2` keeps an empty table at the end. Without it, an unknown local state would be clamped to
            // this one and get its successors.
            self.direct
                .resize_with(self.direct.len().max(process + 2), || {
                    DirectIndex::always(SuccessorsId::MISSING)
                });
            if let Some(successors) = self.direct[process].slot_for(entry) {
                *successors = entry.successors;
                return None;
            }
        }

        let set = self.intern_set(entry.touched);
        self.by_process[process].sets |= bit(set);
        let key = self.sets[set].key(entry.process, entry.values.iter().copied());
        Some(key | u128::from(entry.successors.0) << 1 | OCCUPIED)
    }

    /// Returns the index in `sets` of the set that consists of exactly the variables in `touched`. Adds that set if it
    /// is new.
    fn intern_set(&mut self, touched: &[u16]) -> usize {
        let is_match = |set: &AccessSet| *set.variables == *touched;
        self.sets.iter().position(is_match).unwrap_or_else(|| {
            self.sets.push(AccessSet::new(touched));
            self.sets.len() - 1
        })
    }
}
