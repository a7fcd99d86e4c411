//! The visited set of a breadth-first search, stored with hash compaction.
//!
//! For each state the set keeps 88 bits of its fingerprint and 38 bits of its parent's fingerprint, from which a
//! counterexample is reconstructed. The entries are sharded over several [tables](Table). A state takes 21 to 27 bytes
//! once there are millions.
//!
//! Two states that agree in those 88 bits count as one, so the second is never explored, and a violation behind it can
//! be missed. With a uniform hash, the probability of any collision among `n` states is at most `n² / 2⁸⁹`.
//!
//! When the tables exceed their memory budget, all entries are spilled to a sorted file and the tables start empty
//! again. From then on the set uses delayed duplicate detection. A state that is missing from the tables provisionally
//! counts as new. [`VisitedSet::resolve_pending`] later looks up all such states of a level in one sequential pass over
//! the files, which avoids a random read per state. A state that turns out to be a duplicate is
//! [skipped](VisitedSet::is_duplicate) when the search takes it from the frontier.

pub(crate) mod runs;

use std::collections::HashSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use parking_lot::Mutex;

use crate::collections::table::{OCCUPIED, PAYLOAD_BITS, Table};
use crate::model::fingerprint::Fingerprint;
use crate::store::visited::runs::SortedRun;

/// The number of separately locked shards of the visited set. Up to this many threads can add states at the same time.
/// A checkpoint stores the states shard by shard, so this number is part of the checkpoint format.
const SHARDS: usize = 16;

/// The minimum memory budget of the visited set, in bytes. Smaller budgets are raised to this value, because they would
/// make the set spill to disk often and create many short files.
const MIN_BYTES: u64 = 1 << 20;

/// The maximum number of candidate paths that are collected when a counterexample is reconstructed. There can be
/// several, because an entry stores only part of its parent's fingerprint.
const MAX_PATHS: usize = 1000;

/// An entry of the visited set. From the most significant bit down, it holds 88 bits of the state's fingerprint, 38
/// bits of its parent's fingerprint, the [`IS_DUPLICATE`] flag and the [`OCCUPIED`] flag.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct VisitedEntry(pub(crate) u128);

/// The number of flag bits at the low end of an entry.
const FLAG_BITS: u32 = 2;
/// The flag bit that marks an in-memory entry as a duplicate: its state seemed new when it was added, but was later
/// found among the entries spilled to disk.
const IS_DUPLICATE: u128 = 2;

impl VisitedEntry {
    /// Creates the entry for the state with fingerprint `key`. `from` is the parent's fingerprint, or `None` for an
    /// initial state.
    #[inline]
    pub(crate) fn new(key: Fingerprint, from: Option<Fingerprint>) -> Self {
        // A parent field of 0 marks an initial state, so a real parent is stored as at least 1.
        let from = from.map_or(0, |key| {
            (key.bits() >> (u128::BITS - PAYLOAD_BITS + FLAG_BITS)).max(1)
        });
        Self(key.bits() >> PAYLOAD_BITS << PAYLOAD_BITS | from << FLAG_BITS | OCCUPIED)
    }

    /// Creates an entry from bits that were read from a checkpoint. The flags are reset, because the file may contain
    /// anything.
    pub(crate) fn from_checkpoint(number: u128) -> Self {
        Self(number >> FLAG_BITS << FLAG_BITS | OCCUPIED)
    }

    fn is_duplicate(self) -> bool {
        self.0 & IS_DUPLICATE != 0
    }

    /// Returns `true` if both entries denote the same state, whatever their parents and flags.
    pub(crate) fn is_same_state(self, other: Self) -> bool {
        (self.0 ^ other.0) >> PAYLOAD_BITS == 0
    }

    /// Returns the high 64 bits of the state's fingerprint. Entries are sorted and looked up by these bits.
    pub(crate) fn high_bits(&self) -> u64 {
        (self.0 >> 64) as u64
    }

    /// Returns the inclusive range in which the parent's [`high_bits`](Self::high_bits) lie, or `None` for an initial
    /// state. It is a range because the entry stores only part of the parent's fingerprint.
    pub(crate) fn parent_range(self) -> Option<(u64, u64)> {
        let from = (self.0 as u64) << (u64::BITS - PAYLOAD_BITS);
        let known = u64::MAX << (u64::BITS - PAYLOAD_BITS + FLAG_BITS);
        (from & known != 0).then_some((from & known, from | !known))
    }
}

/// The set of states that a breadth-first search has reached.
pub(crate) struct VisitedSet {
    shards: [Mutex<Shard>; SHARDS],
    /// The common target size of the shards, in bytes. A shard that is smaller grows to this size on its next
    /// insertion.
    shard_bytes: AtomicUsize,
    /// The memory that all shards currently use.
    used_bytes: AtomicU64,
    /// The memory budget of the visited set, in bytes. When it is used up, the entries are moved to a file in
    /// `directory`.
    max_bytes: u64,
    directory: PathBuf,
    /// The sorted files that hold the spilled entries.
    runs: Vec<SortedRun>,
    len: AtomicU64,
    /// `true` if the search must skip some of the states queued for the current level. Those states seemed new when
    /// they were queued, but were then found among the visited states on disk.
    has_duplicates: bool,
    /// The states that were queued for exploration but then found among the entries spilled to disk. The search must
    /// skip them. Index 0 is for the current level of the search, and index 1 for the next level.
    duplicates: [Mutex<DuplicateCounts>; 2],
}

/// The queued states that the search must skip, because they turned out to have been visited before. Maps the 88 stored
/// bits of a fingerprint to the number of queued copies to skip.
type DuplicateCounts = HashMap<u128, u32, FixedState>;

/// One thread's reusable buffers for [`VisitedSet::add`].
#[derive(Debug, Default)]
pub(crate) struct InsertScratch {
    of_shard: [Vec<u32>; SHARDS],
    is_new: Vec<bool>,
}

/// The number of states whose hash table slots are prefetched into the CPU cache together, before the states are
/// inserted into a shard of the visited set.
const PREFETCH_BATCH: usize = 128;

impl VisitedSet {
    /// Creates an empty set that may use `max_bytes` of memory and spills to files in `directory`.
    pub(crate) fn new(max_bytes: u64, directory: &Path) -> Self {
        let used_bytes = AtomicU64::new(0);
        let max_bytes = max_bytes.max(MIN_BYTES);
        let directory = directory.to_owned();
        Self {
            shards: Default::default(),
            shard_bytes: AtomicUsize::new(0),
            used_bytes,
            max_bytes,
            directory,
            runs: Vec::new(),
            len: AtomicU64::new(0),
            has_duplicates: false,
            duplicates: Default::default(),
        }
    }

    /// Inserts all `entries` and returns the indices of the new ones, in increasing order.
    pub(crate) fn add_all(&self, entries: &[VisitedEntry]) -> Vec<u32> {
        let mut new = (0..).take(entries.len()).collect();
        self.add(entries, &mut new, &mut InsertScratch::default());
        new
    }

    /// Adds a batch of states to the visited set. On entry, `chosen` holds the indices of the `entries` to insert. On
    /// return, it holds only the indices of those that were new.
    pub(crate) fn add(
        &self,
        entries: &[VisitedEntry],
        chosen: &mut Vec<u32>,
        scratch: &mut InsertScratch,
    ) {
        let InsertScratch { of_shard, is_new } = scratch;
        chosen
            .iter()
            .for_each(|at| of_shard[shard(entries[*at as usize].high_bits())].push(*at));
        is_new.resize(entries.len(), false);
        for (shard, indices) in self.shards.iter().zip(&*of_shard) {
            let Some(shard) = shard.try_lock() else {
                continue;
            };
            indices
                .iter()
                .take(PREFETCH_BATCH)
                .for_each(|at| shard.states.prefetch(entries[*at as usize].0));
        }
        let mut grown = 0;
        // The first pass skips shards that another thread has locked. The second pass waits for them.
        for waits in [false, true] {
            for (shard, indices) in self
                .shards
                .iter()
                .zip(&mut *of_shard)
                .filter(|(_, indices)| !indices.is_empty())
            {
                let Some(mut shard) = (if waits {
                    Some(shard.lock())
                } else {
                    shard.try_lock()
                }) else {
                    continue;
                };
                grown += self.reserve(&mut shard, indices.len());
                shard.add(entries, indices, is_new);
                if !self.runs.is_empty() {
                    indices.retain(|at| is_new[*at as usize]);
                    shard
                        .pending
                        .extend(indices.iter().map(|at| entries[*at as usize]));
                    grown += indices.len() * size_of::<VisitedEntry>();
                }
                indices.clear();
            }
        }
        let mut len = 0;
        for at in 0..chosen.len() {
            let index = chosen[at];
            chosen[len] = index;
            len += usize::from(is_new[index as usize]);
        }
        chosen.truncate(len);
        self.len.fetch_add(len as u64, Ordering::Relaxed);
        self.used_bytes.fetch_add(grown as u64, Ordering::Relaxed);
    }

    /// Grows a shard so that it can hold `more` additional entries, and returns the number of bytes that it grew by.
    ///
    /// If the memory budget allows, all other shards will grow to the same size on their next insertion. The
    /// shards then grow in parallel: other threads grow them instead of just waiting for this shard's lock.
    fn reserve(&self, Shard { states, .. }: &mut Shard, more: usize) -> usize {
        let before = states.bytes();
        let needed = states.bytes_for(more);
        if needed > before && (needed * SHARDS) as u64 <= self.spill_threshold() {
            self.shard_bytes.fetch_max(needed, Ordering::Relaxed);
        }
        states.grow_to(needed.max(self.shard_bytes.load(Ordering::Relaxed)));
        states.bytes() - before
    }

    /// Returns the number of states. Until [`resolve_pending`](Self::resolve_pending) has run, the count may include
    /// duplicates of spilled states.
    pub(crate) fn len(&self) -> u64 {
        self.len.load(Ordering::Relaxed)
    }

    /// Returns the memory that the set uses, in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        self.used_bytes.load(Ordering::Relaxed)
    }

    /// Changes the memory budget.
    pub(crate) fn set_max_bytes(&mut self, max_bytes: u64) {
        self.max_bytes = max_bytes.max(MIN_BYTES);
    }

    /// Returns `true` if more than 7/8 of the memory budget is in use. The set would soon be full, so it is time to
    /// [spill](Self::spill) it to disk. Call `resolve_pending` first, because that frees some memory.
    pub(crate) fn is_nearly_full(&self) -> bool {
        self.used_bytes.load(Ordering::Relaxed) > self.spill_threshold()
    }

    fn spill_threshold(&self) -> u64 {
        self.max_bytes / 8 * 7
    }

    /// Returns `true` if the memory budget is exceeded, so that no more states should be added before a spill.
    pub(crate) fn is_full(&self) -> bool {
        self.used_bytes.load(Ordering::Relaxed) > self.max_bytes
    }

    /// Moves all in-memory entries to a new sorted file.
    pub(crate) fn spill(&mut self) -> io::Result<()> {
        // Emptying the shards discards their pending entries. A duplicate among those would be counted and explored
        // again.
        self.resolve_pending()?;
        let mut run = SortedRun::new(&self.directory)?;
        for shard in &mut self.shards {
            let mut all: Vec<_> = std::mem::take(shard.get_mut()).unspilled().collect();
            all.sort_unstable();
            run.extend(&all)?;
        }
        self.runs.push(run);
        (*self.used_bytes.get_mut(), *self.shard_bytes.get_mut()) = (0, 0);
        Ok(())
    }

    /// Completes the duplicate check for the states that were added since the last call.
    ///
    /// Adding a state compares it only with the states in memory. This method looks each new state up in the spill
    /// files on disk, and marks the state as a duplicate if it is already there.
    pub(crate) fn resolve_pending(&mut self) -> io::Result<()> {
        let mut readers: Vec<_> = self.runs.iter().map(SortedRun::reader).collect();
        if readers.is_empty() {
            return Ok(());
        }
        let duplicates = self.duplicates[1].get_mut();
        for shard in self.shards.iter_mut().map(Mutex::get_mut) {
            let mut open = std::mem::take(&mut shard.pending);
            *self.used_bytes.get_mut() -= (open.len() * size_of::<VisitedEntry>()) as u64;
            open.sort_unstable();
            for state in open {
                let mut is_duplicate = false;
                for reader in &mut readers {
                    is_duplicate = is_duplicate || reader.contains(state)?;
                }
                if is_duplicate {
                    shard.states.update(state.0 | IS_DUPLICATE);
                    *self.len.get_mut() -= 1;

                    // A count, and not a flag: after a spill within a level, the frontier can hold both the first copy
                    // of a state and a duplicate. Skipping both would leave the state unexplored.
                    let left = duplicates.entry(state.0 >> PAYLOAD_BITS).or_default();
                    *left = left.saturating_add(1);
                }
            }
        }
        Ok(())
    }

    /// Prepares the visited set for the next level of the breadth-first search, by switching to that level's list of
    /// duplicates to skip. `resolve_pending` must have been called since the last insertion.
    pub(crate) fn advance(&mut self) {
        let [this, next] = &mut self.duplicates;
        *this.get_mut() = std::mem::take(next.get_mut());
        self.has_duplicates = !this.get_mut().is_empty();
    }

    /// Returns `true` if some state queued for the current level must be skipped as a duplicate. If not, the search
    /// need not call [`is_duplicate`](Self::is_duplicate) for each state.
    pub(crate) fn has_duplicates(&self) -> bool {
        self.has_duplicates
    }

    /// Returns `true` if the search must skip the frontier state with fingerprint `key`, because the state turned out
    /// to be in a spill file already.
    ///
    /// The visited set counts how many such duplicates of each state are in the frontier. Each call that returns `true`
    /// decrements that count.
    pub(crate) fn is_duplicate(&self, key: Fingerprint) -> bool {
        match self.duplicates[0]
            .lock()
            .get_mut(&(key.bits() >> PAYLOAD_BITS))
        {
            Some(left) if *left > 0 => {
                *left -= 1;
                true
            }
            _ => false,
        }
    }

    /// Returns the queued states that must be skipped as duplicates, for saving in a checkpoint. There is one list for
    /// the current level and one for the next. Each number packs a state's fingerprint (high 88 bits) and the number of
    /// copies to skip (low bits).
    pub(crate) fn duplicates(&self) -> [Vec<u128>; 2] {
        [0, 1].map(|at| {
            self.duplicates[at]
                .lock()
                .iter()
                .map(|(key, left)| key << PAYLOAD_BITS | u128::from(*left))
                .collect()
        })
    }

    /// Restores the lists of queued states that the search must skip because they were visited earlier. The argument is
    /// a result of [`duplicates`](Self::duplicates) that was saved in a checkpoint.
    pub(crate) fn restore_duplicates(&mut self, duplicates: [Vec<u128>; 2]) {
        let known = |all: Vec<u128>| {
            all.into_iter()
                .map(|state| (state >> PAYLOAD_BITS, state as u32))
                .collect()
        };
        self.duplicates = duplicates.map(|all| Mutex::new(known(all)));
        self.has_duplicates = !self.duplicates[0].get_mut().is_empty();
    }

    /// Calls `visit` with all entries, in batches, for writing a checkpoint.
    ///
    /// Each batch covers the whole fingerprint range of one shard, so that loading the checkpoint is fast. Loading
    /// inserts batch after batch into hash tables that start small and keep entries in fingerprint order. A batch from
    /// a narrow range would pile up in one region of a table.
    pub(crate) fn for_each_batch(
        &self,
        mut visit: impl FnMut(Vec<VisitedEntry>) -> io::Result<()>,
    ) -> io::Result<()> {
        self.shards
            .iter()
            .try_for_each(|shard| visit(shard.lock().unspilled().collect()))?;
        let mut part: Vec<VisitedEntry> = Vec::new();
        for page in self.runs.iter().flat_map(SortedRun::pages) {
            for state in page? {
                if part
                    .last()
                    .is_some_and(|last| shard(last.high_bits()) != shard(state.high_bits()))
                {
                    visit(std::mem::take(&mut part))?;
                }
                part.push(state);
            }
        }
        if !part.is_empty() {
            visit(part)?;
        }
        Ok(())
    }

    /// Reconstructs how the search reached `state`, by following parent links back to an initial state. Each returned
    /// path starts at an initial state and ends at `state`.
    ///
    /// An entry stores only 38 bits of its parent's fingerprint, so on rare occasions several states match a link. All
    /// resulting paths are then returned, and one of them is the path that the search took.
    pub(crate) fn paths_to(&self, state: Fingerprint) -> io::Result<Vec<Vec<VisitedEntry>>> {
        let last = self
            .within([state.high_bits(); 2].into())?
            .into_iter()
            .filter(|entry| entry.is_same_state(VisitedEntry::new(state, None)));
        // A depth-first search, in which each open entry has the length of the path that it continues.
        let mut open: Vec<_> = last.map(|entry| (0, entry)).collect();
        let mut path = Vec::<VisitedEntry>::new();
        let mut on_path = HashSet::new();
        let mut paths = Vec::new();
        while let Some((length, entry)) = open.pop().filter(|_| paths.len() < MAX_PATHS) {
            path.drain(length..)
                .for_each(|left| _ = on_path.remove(&(left.0 >> PAYLOAD_BITS)));
            // The parent links of a corrupt or forged checkpoint may form a cycle.
            if !on_path.insert(entry.0 >> PAYLOAD_BITS) {
                continue;
            }
            path.push(entry);
            match entry.parent_range() {
                Some(parents) => open.extend(
                    self.within(parents)?
                        .into_iter()
                        .map(|parent| (length + 1, parent)),
                ),
                None => paths.push(path.iter().rev().copied().collect()),
            }
        }
        Ok(paths)
    }

    /// Looks up visited states by a partial fingerprint, both in memory and in the spill files. Returns each entry
    /// whose fingerprint has its high 64 bits in the inclusive `range`.
    pub(crate) fn within(&self, range: (u64, u64)) -> io::Result<Vec<VisitedEntry>> {
        let mut entries: Vec<VisitedEntry> =
            self.shards[shard(range.0)].lock().within(range).collect();
        self.runs
            .iter()
            .try_for_each(|run| run.reader().within(range, &mut entries))?;
        Ok(entries)
    }
}

/// Returns the index of the shard that stores a state. `start` is the high 64 bits of the state's fingerprint. The
/// index is the topmost bits of `start`, so the shards are in fingerprint order.
fn shard(start: u64) -> usize {
    (start >> (u64::BITS - SHARDS.ilog2())) as usize
}

/// The in-memory entries whose fingerprints have the same topmost bits. The alignment prevents false sharing between
/// shards.
#[derive(Default)]
#[repr(align(64))]
struct Shard {
    states: Table<{ SHARDS.ilog2() }>,
    /// The newly added entries that may still turn out to be duplicates, because they have not yet been compared with
    /// the entries spilled to disk.
    pending: Vec<VisitedEntry>,
}

impl Shard {
    /// Inserts `entries[i]` for each `i` in `indices`, and sets `is_new[i]` to `true` if the shard did not contain that
    /// state. The caller must already have prefetched the table's memory for the first `PREFETCH_BATCH` indices.
    #[inline(never)]
    fn add(&mut self, entries: &[VisitedEntry], indices: &[u32], is_new: &mut [bool]) {
        let state = |at: &u32| entries[*at as usize].0;
        let mut later = indices.chunks(PREFETCH_BATCH).skip(1);
        for indices in indices.chunks(PREFETCH_BATCH) {
            indices
                .iter()
                .for_each(|at| self.states.prefetch_overflow(state(at)));
            later
                .next()
                .into_iter()
                .flatten()
                .for_each(|at| self.states.prefetch(state(at)));
            indices
                .iter()
                .for_each(|at| is_new[*at as usize] = self.states.insert(state(at)));
        }
    }

    /// Returns the shard's entries whose fingerprints have their high 64 bits in `first..=last`. Entries that are known
    /// to be in a spill file too are left out.
    fn within(&self, (first, last): (u64, u64)) -> impl Iterator<Item = VisitedEntry> + '_ {
        let range = u128::from(first) << 64..=u128::from(last) << 64 | u128::from(u64::MAX);
        self.states
            .within(range)
            .map(VisitedEntry)
            .filter(|state| !state.is_duplicate())
    }

    /// Returns the shard's entries that exist only in memory. Entries marked as duplicates of states on disk are left
    /// out.
    fn unspilled(&self) -> impl Iterator<Item = VisitedEntry> + '_ {
        self.states
            .entries()
            .map(VisitedEntry)
            .filter(|state| !state.is_duplicate())
    }
}
