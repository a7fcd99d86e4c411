//! The footprint of a critical section: its read and write set, with the changes staged for each cell.
//!
//! **Opacity.** A section always sees a consistent snapshot, even if it never commits, so no expression is evaluated on
//! half of another commit. After each read, the section revalidates its earlier reads and aborts if one is stale. A
//! section that reads many cells revalidates the earlier ones only if the global commit count has changed.
//!
//! **Commit.** The section takes the commit locks in order of cell id, validates, appends its log record and applies
//! its changes. A large read-only section commits without locks. No task waits while it holds a commit lock.
//!
//! **Contention.** After a conflict, the section takes the locks before it runs again (pessimistic locking). Long
//! sections therefore do not starve among short ones, and attempts on heavily contended cells are not wasted.
//!
//! **Consensus.** If other replicas decide on the commit, the section reserves its cells and logs its intention before
//! it sends the proposal. The reservation keeps its reads valid until the decision arrives.
//!
//! **Errors.** A section's error is reported only if its reads are still valid. Otherwise the section runs again,
//! because the step might succeed in the current state.

mod commit;

use std::any::Any;
use std::collections::HashMap;
use std::hash::{BuildHasherDefault, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};

use parking_lot::{ArcMutexGuard, Mutex, RawMutex};

use self::commit::{
    ApplyGuard, CommitLocks, apply, for_each_catching, intend, is_reserved, take_commit_locks,
    validate_all,
};
use crate::base::error::{Abort, StepResult, catch_panic};
use crate::txn::cell::{Cell, CellHeader, Decision, commit_count};
use crate::txn::wait_list::{Awaits, WatchSet};
use crate::value::check_nesting;
use crate::wal::{self, FlushBarrier, Wal};

/// A cell and its staged changes, with the cell's type erased. Most methods forward to [`Cell`].
trait ErasedCell: Send {
    fn core(&self) -> &Arc<CellHeader>;
    fn seen(&self) -> Option<u64>;
    fn only_read(&self) -> Option<u64>;
    fn poll_pre_commit(&mut self, cx: &mut Context<'_>) -> Poll<StepResult<()>>;
    fn validate(&self) -> bool;
    fn awaits(&self) -> Awaits;
    fn log(&self) -> Option<&Wal>;
    fn encode(&mut self);
    fn journal(&mut self) -> Option<(Wal, wal::Entry)>;
    fn decision(&self) -> Decision;
    fn intend(&mut self, records: &[(Wal, wal::Entry)]) -> StepResult<()>;
    fn poll_decision(&mut self, only_read: bool, cx: &mut Context<'_>) -> Poll<StepResult<()>>;
    fn withdraw(&mut self) -> bool;
    fn depends(&mut self, marks: &FlushBarrier);
    fn commit(&mut self);
    fn committed(&mut self);
    fn abort(&mut self);
    fn staged(&mut self) -> &mut dyn Any;
}

/// A cell together with the changes that the current critical section has staged for it.
struct StagedCell<C: Cell> {
    cell: Arc<C>,
    staged: C::Staged,
    /// The cell's version at the critical section's first access, or `None` if the current section has not accessed the
    /// cell.
    seen: Option<u64>,
}

impl<C: Cell> ErasedCell for StagedCell<C> {
    fn core(&self) -> &Arc<CellHeader> {
        self.cell.core()
    }
    fn seen(&self) -> Option<u64> {
        self.seen
    }
    /// Returns the cell version to check when the critical section commits without locks. This is the version that the
    /// section read. Returns `None` if the section did more than read the cell, and so needs the locks.
    fn only_read(&self) -> Option<u64> {
        self.seen.filter(|_| self.cell.is_only_read(&self.staged))
    }
    fn poll_pre_commit(&mut self, cx: &mut Context<'_>) -> Poll<StepResult<()>> {
        self.cell.poll_pre_commit(&mut self.staged, cx)
    }
    fn validate(&self) -> bool {
        self.seen
            .is_none_or(|seen| self.cell.validate(&self.staged, seen))
    }
    fn awaits(&self) -> Awaits {
        self.cell.awaits(&self.staged)
    }
    fn log(&self) -> Option<&Wal> {
        self.cell.log(&self.staged)
    }
    fn encode(&mut self) {
        self.cell.encode(&mut self.staged);
    }
    fn journal(&mut self) -> Option<(Wal, wal::Entry)> {
        self.cell.journal(&mut self.staged)
    }
    fn decision(&self) -> Decision {
        self.cell.decision(&self.staged)
    }
    fn intend(&mut self, records: &[(Wal, wal::Entry)]) -> StepResult<()> {
        self.cell.intend(&mut self.staged, records)
    }
    fn poll_decision(&mut self, only_read: bool, cx: &mut Context<'_>) -> Poll<StepResult<()>> {
        self.cell.poll_decision(&mut self.staged, only_read, cx)
    }
    fn withdraw(&mut self) -> bool {
        self.cell.withdraw(&mut self.staged)
    }
    fn depends(&mut self, marks: &FlushBarrier) {
        self.cell.depends(&mut self.staged, marks);
    }
    fn commit(&mut self) {
        self.cell.commit(&mut self.staged);
    }
    fn committed(&mut self) {
        self.cell.committed(&mut self.staged);
        self.cell.clear(&mut self.staged);
        self.seen = None;
    }
    fn abort(&mut self) {
        self.cell.abort(&mut self.staged);
        self.cell.clear(&mut self.staged);
        self.seen = None;
    }
    fn staged(&mut self) -> &mut dyn Any {
        if self.seen.is_none() {
            self.seen = Some(self.cell.core().version());
        }
        &mut self.staged
    }
}

/// The read and write set of a critical section: the cells that it has accessed, and its uncommitted changes to each.
///
/// An archetype accesses the same few cells repeatedly, so the per-cell buffers are cached from one section to the
/// next. The field `order` says which of the cached cells the current section has accessed.
#[derive(Default)]
pub(crate) struct Footprint {
    /// The headers of the cells that this or an earlier critical section has accessed.
    headers: Vec<Arc<CellHeader>>,
    /// A lookup table that finds a cached cell without a linear scan. It maps a cell's id to its index in `headers`,
    /// and is consulted only when more than [`LINEAR_SCAN_LIMIT`] cells are cached.
    index_by_id: HashMap<u64, usize, BuildHasherDefault<IdHasher>>,
    /// The cached cells with their staged changes, in the same order as `headers`.
    entries: Vec<Box<dyn ErasedCell>>,
    /// The cells that the current critical section has accessed, as indices into `headers` and `entries`. The list is
    /// sorted by cell id before the cells are locked, so that all sections lock in the same order.
    order: Vec<usize>,
    /// The cells that the previous critical section accessed, as indices into `headers`. After a conflict, the next
    /// attempt can lock these cells in advance.
    previous: Vec<usize>,
    /// `true` if the critical section's log entries have been serialized.
    is_encoded: bool,
    /// The number of cells that the critical section had accessed when its reads were last checked for consistency. The
    /// cells in `order` from this index on have not been checked yet.
    checked_count: usize,
    /// `true` if the critical section has accessed one of its cells again since its reads were last checked for
    /// consistency. The repeated access may have seen a newer value, so the check must be repeated.
    has_reaccessed: bool,
    /// The process-wide number of commits when the critical section's reads were last checked for consistency. If the
    /// number has not changed, a section with many reads can skip rechecking the earlier ones.
    commit_count: u64,
    /// The commit locks that were taken before the critical section ran, to protect it from conflicts (pessimistic
    /// locking). Each lock is paired with its cell's id, and the list is sorted by that id.
    held_locks: Vec<(u64, ArcMutexGuard<RawMutex, ()>)>,
    /// The id that marks a cell as reserved by this critical section, or 0 until the first reservation. A reservation
    /// keeps other sections from changing the cell while replicas decide whether this section commits.
    id: u64,
    /// The cells that no other critical section may commit to while the replicas decide whether this section commits.
    reserved: Vec<Arc<CellHeader>>,
    /// The log entries to write if the replicas decide to commit the critical section.
    intended: Vec<(Wal, wal::Entry)>,
    /// `true` if the replicas have decided to commit the critical section.
    is_decided: bool,
}

/// The number of cells whose buffers may always stay cached for reuse by the next critical section. If the last section
/// accessed more than half this many cells, the limit is instead twice the number that it accessed.
const CACHED_ENTRIES: usize = 64;

/// The largest number of cells that a critical section handles with simple linear algorithms. Up to this number, a cell
/// is found by linear search, and every accessed cell is revalidated after each read.
const LINEAR_SCAN_LIMIT: usize = 16;

/// A multiplicative (Fibonacci) hasher. Cell ids are consecutive integers, so they need no stronger hash.
#[derive(Default)]
struct IdHasher(u64);

impl Hasher for IdHasher {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        bytes.iter().for_each(|b| self.write_u64(u64::from(*b)));
    }

    fn write_u64(&mut self, id: u64) {
        self.0 = (self.0 ^ id)
            .wrapping_mul(0x9E37_79B9_7F4A_7C15)
            .rotate_left(26);
    }
}

impl Footprint {
    /// Adds `cell` to the footprint, and returns the changes that the critical section has staged for it.
    pub(crate) fn stage<C: Cell>(&mut self, cell: &Arc<C>) -> &mut C::Staged {
        let id = cell.core().id;
        let at = match self.index_of(id) {
            Some(at) => at,
            None => {
                self.index_by_id.insert(id, self.headers.len());
                self.headers.push(cell.core().clone());
                self.entries.push(Box::new(StagedCell {
                    cell: cell.clone(),
                    staged: C::Staged::default(),
                    seen: None,
                }));
                self.entries.len() - 1
            }
        };
        if self.entries[at].seen().is_none() {
            self.order.push(at);
        } else {
            self.has_reaccessed = true;
        }
        self.entries[at]
            .staged()
            .downcast_mut()
            .expect("cells of different types never share a header")
    }

    /// Returns the ids of the cells that the critical section has accessed.
    pub(crate) fn touched(&self) -> impl Iterator<Item = u64> + '_ {
        self.order.iter().map(|at| self.headers[*at].id)
    }

    /// Returns the changes staged for `cell`, or `None` if the critical section has not accessed the cell.
    pub(crate) fn staged<C: Cell>(&mut self, cell: &Arc<C>) -> Option<&mut C::Staged> {
        let at = self.index_of(cell.core().id)?;
        self.entries[at].seen()?;
        self.entries[at].staged().downcast_mut()
    }

    fn index_of(&self, id: u64) -> Option<usize> {
        if self.headers.len() <= LINEAR_SCAN_LIMIT {
            return self.headers.iter().position(|core| core.id == id);
        }
        // Sections often access the same cells in the same order, so try the previous section's cell at this position.
        let likely = self.previous.get(self.order.len()).copied();
        if likely.is_some_and(|at| self.headers.get(at).is_some_and(|core| core.id == id)) {
            return likely;
        }
        self.index_by_id.get(&id).copied()
    }

    /// Returns `true` if the critical section's reads so far form a consistent snapshot.
    ///
    /// Call this after reading a cell, not between accessing the cell and reading it. A cell that passes the check
    /// counts as checked until the section accesses it again.
    #[inline]
    pub(crate) fn is_consistent(&mut self) -> bool {
        !self.has_reaccessed && self.checked_count == self.order.len() || self.revalidate()
    }

    /// Revalidates the critical section's reads: the slow path of [`is_consistent`](Self::is_consistent).
    fn revalidate(&mut self) -> bool {
        let new = std::mem::replace(&mut self.checked_count, self.order.len());
        let again = std::mem::take(&mut self.has_reaccessed);

        // One access to one cell has no other read to disagree with. If it is stale, the commit finds out.
        if self.order.len() == 1 && !again {
            // The cell stays unchecked, so the next call must not skip it because of an earlier section's count.
            self.commit_count = 0;
            return true;
        }

        // Read the count before checking the cells. A commit that starts during the checks then changes the count for
        // the next call, even if its cell has already passed this one.
        let many = self.order.len() > LINEAR_SCAN_LIMIT;
        let commits = if many { commit_count() } else { 0 };
        let from = if many && commits == self.commit_count {
            new
        } else {
            0
        };
        self.commit_count = commits;

        // A commit that is being applied may have changed one cell but not yet the version of another, so wait for it
        // before comparing.
        self.order[from..]
            .iter()
            .all(|at| self.headers[*at].spin_until_applied() && self.is_unchanged(*at))
    }

    /// Returns `true` if the critical section's reads of the cell at index `at` are still valid, checked without the
    /// commit lock.
    fn is_unchanged(&self, at: usize) -> bool {
        self.entries[at].seen() == Some(self.headers[at].version()) || self.entries[at].validate()
    }

    /// Returns `true` if the critical section has accessed no cell.
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.order.is_empty()
    }

    /// Returns `true` if the critical section has staged no change, and only a new version can invalidate its reads.
    pub(crate) fn is_read_only(&self) -> bool {
        let mut entries = self.order.iter().map(|at| &self.entries[*at]);
        entries.all(|entry| entry.only_read().is_some())
    }

    /// Returns the write-ahead log positions that must be flushed before any data that the critical section has read
    /// may be sent out of the node. A crash could otherwise undo data that another node has seen.
    ///
    /// The result includes `inherited`, the positions required by the archetype's earlier sections.
    pub(crate) fn barrier(&self, inherited: &FlushBarrier) -> FlushBarrier {
        let mut all = inherited.clone();
        self.order
            .iter()
            .for_each(|at| self.headers[*at].barrier.merge_into(&mut all));
        all.prune();
        all
    }

    /// Polls until the critical section is ready to commit, which requires all of the following:
    ///
    /// * The write-ahead log has buffer space.
    /// * Each accessed cell's own preconditions hold.
    /// * No other section has reserved an accessed cell.
    /// * The replicas have agreed, if the section uses a replicated variable.
    ///
    /// `barrier` holds the log positions that the archetype's earlier sections depend on.
    pub(crate) fn poll_pre_commit(
        &mut self,
        barrier: &FlushBarrier,
        cx: &mut Context<'_>,
    ) -> Poll<StepResult<()>> {
        self.pass_barrier(barrier);

        // The preconditions held when the section reserved its cells, and no other section can commit to those since.
        // The proposal may also have been sent, so a local condition must no longer abort the section.
        if !self.reserved.is_empty() {
            return self.poll_decision(cx);
        }

        let mut pending = false;
        if wal::in_use() {
            self.encode()?;
            let mut logs = self.order.iter().filter_map(|at| self.entries[*at].log());
            pending = logs.any(|log| log.poll_space(cx).is_pending());
        }
        for at in &self.order {
            match self.entries[*at].poll_pre_commit(cx) {
                Poll::Ready(Ok(())) => {}
                Poll::Ready(Err(abort)) => return Poll::Ready(Err(abort)),
                Poll::Pending => pending = true,
            }
        }
        for at in &self.order {
            pending |= self.headers[*at].poll_unreserved(self.id, cx).is_pending();
        }
        if pending {
            return Poll::Pending;
        }

        if self.decision() == Decision::Here {
            return Poll::Ready(Ok(()));
        }
        self.reserve()?;

        // A commit stores a cell's log position after its value, so only the commit locks have made that position final.
        self.pass_barrier(barrier);
        self.poll_decision(cx)
    }

    /// Tells each accessed cell the [log positions](Self::barrier) that its output must wait for.
    #[inline]
    fn pass_barrier(&mut self, inherited: &FlushBarrier) {
        if wal::in_use() {
            let barrier = self.barrier(inherited);
            if !barrier.is_empty() {
                self.order
                    .iter()
                    .for_each(|at| self.entries[*at].depends(&barrier));
            }
        }
    }

    fn decision(&self) -> Decision {
        self.order
            .iter()
            .map(|at| self.entries[*at].decision())
            .max()
            .unwrap_or_default()
    }

    /// Prepares a critical section whose commit needs the agreement of other replicas. Validates the section's reads,
    /// and reserves its cells so that no other local section can change them until the replicas have answered.
    ///
    /// A replicated cell that the section only reads is not reserved. If that cell changes, the section runs again.
    fn reserve(&mut self) -> StepResult<()> {
        static NEXT: AtomicU64 = AtomicU64::new(1);
        if self.id == 0 {
            self.id = NEXT.fetch_add(1, Ordering::Relaxed);
        }

        self.sort();
        let mut locks = CommitLocks::new();
        if !take_commit_locks(&mut locks, &self.headers, &self.order, &self.held_locks) {
            return Err(Abort::Conflict);
        }
        if is_reserved(&self.headers, &self.order, self.id)
            || !validate_all(&self.entries, &self.order)
        {
            return Err(Abort::Conflict);
        }

        self.intended = intend(&mut self.entries, &self.order)?;
        let local = self
            .order
            .iter()
            .filter(|at| self.entries[**at].decision() != Decision::Confirmed);
        self.reserved
            .extend(local.map(|at| self.headers[*at].clone()));
        self.reserved.iter().for_each(|core| core.reserve(self.id));
        Ok(())
    }

    /// Polls for the replicas' decision on the commit.
    fn poll_decision(&mut self, cx: &mut Context<'_>) -> Poll<StepResult<()>> {
        let decided = self.poll_replicas(false, cx);
        if matches!(decided, Poll::Ready(Ok(()))) {
            self.is_decided = self.decision() == Decision::Elsewhere;
        }
        decided
    }

    /// Polls until the other replicas confirm that the critical section read the latest values of its replicated
    /// variables. The section's writes play no part in this check.
    pub(crate) fn poll_confirmation(&mut self, cx: &mut Context<'_>) -> Poll<StepResult<()>> {
        self.poll_replicas(true, cx)
    }

    fn poll_replicas(&mut self, only_read: bool, cx: &mut Context<'_>) -> Poll<StepResult<()>> {
        let mut pending = false;
        for at in &self.order {
            if self.entries[*at].decision() == Decision::Here {
                continue;
            }
            match self.entries[*at].poll_decision(only_read, cx) {
                Poll::Ready(Ok(())) => {}
                Poll::Ready(Err(abort)) => return Poll::Ready(Err(abort)),
                Poll::Pending => pending = true,
            }
        }
        if pending {
            Poll::Pending
        } else {
            Poll::Ready(Ok(()))
        }
    }

    /// Tries to cancel a commit that was proposed to the replicas of a replicated variable. Returns `false` if it is
    /// too late: the replicas have decided to commit the critical section, or may still do so.
    pub(crate) fn withdraw(&mut self) -> bool {
        !self.is_decided && self.order.iter().all(|at| self.entries[*at].withdraw())
    }

    /// Releases the critical section's reservations, so that other sections can commit to those cells.
    #[inline]
    fn release_reservations(&mut self) {
        self.is_decided = false;
        if !self.reserved.is_empty() {
            self.intended.clear();
            self.reserved
                .drain(..)
                .for_each(|core| core.release_reservation());
        }
    }

    /// Serializes the entries that the critical section's commit will append to the write-ahead log. Further calls in
    /// the same attempt do nothing.
    ///
    /// Serialization runs user code, which may panic. It therefore happens before the commit takes its locks or changes
    /// any cell.
    fn encode(&mut self) -> StepResult<()> {
        if std::mem::replace(&mut self.is_encoded, true) {
            return Ok(());
        }
        let encode_all = || self.order.iter().for_each(|at| self.entries[*at].encode());
        Ok(catch_panic(|| check_nesting(encode_all))??)
    }

    /// Returns `true` if all the critical section's reads are still valid, checked under the commit locks.
    pub(crate) fn validate(&mut self) -> bool {
        self.sort();
        let mut locks = CommitLocks::new();
        // If validation itself panics, treat the reads as valid, so that the section's failure is reported.
        take_commit_locks(&mut locks, &self.headers, &self.order, &self.held_locks)
            && catch_panic(|| validate_all(&self.entries, &self.order)).unwrap_or(true)
    }

    /// Commits the critical section atomically.
    ///
    /// `marks` holds the log positions that must be on disk before the archetype's output may leave the node. The
    /// commit adds the positions that this section depends on, including its own log records.
    ///
    /// # Errors
    /// Returns `Conflict` if a concurrent commit has invalidated the section, and `Fatal` if a cell panics. After a
    /// panic during validation, nothing is committed. After a later panic, all other cells are committed.
    pub(crate) fn commit(&mut self, marks: &mut FlushBarrier) -> StepResult<()> {
        // For a small section, taking the locks is cheaper than checking whether it is read-only.
        if self.order.len() > LINEAR_SCAN_LIMIT
            && let Some(still_holds) = self.validate_read_only()
        {
            return if still_holds {
                self.commit_reads(marks)
            } else {
                Err(Abort::Conflict)
            };
        }

        self.sort();
        // A decided section must commit. With locks held in advance, `take_commit_locks` could report a conflict
        // instead of waiting.
        if self.is_decided {
            self.release();
        }
        let mut gates = CommitLocks::new();
        if !take_commit_locks(&mut gates, &self.headers, &self.order, &self.held_locks) {
            return Err(Abort::Conflict);
        }

        // `reserve` has validated a decided section, and this node cannot undo what the replicas have committed.
        let may_commit = || {
            !is_reserved(&self.headers, &self.order, self.id)
                && validate_all(&self.entries, &self.order)
        };
        if !self.is_decided && !catch_panic(may_commit)? {
            return Err(Abort::Conflict);
        }

        let applied = {
            let _applying = ApplyGuard::start(&self.headers, &self.order);
            apply(&mut self.entries, &self.order, &mut self.intended, marks)
        };
        drop(gates);
        self.release();
        self.release_reservations();
        let handed_on = for_each_catching(&self.order, |at| self.entries[at].committed());
        self.clear();
        Ok(applied.and(handed_on)?)
    }

    /// Validates a read-only critical section without locks. Returns `None` if the section did more than read.
    ///
    /// This method checks each cell in turn: no commit may be in progress on the cell, and its version must be
    /// unchanged. If every cell passes, all the values were current at the same time, just before the checks began.
    /// Locks are therefore unnecessary.
    #[cold]
    fn validate_read_only(&self) -> Option<bool> {
        if !self.reserved.is_empty() {
            return None;
        }
        for at in self.order.iter().rev() {
            let seen = self.entries[*at].only_read()?;
            let core = &self.headers[*at];
            // The order of these checks matters: a reserving section changes the cell before it releases the
            // reservation.
            if !core.spin_until_applied() || core.is_reserved(self.id) || core.version() != seen {
                return Some(false);
            }
        }
        Some(true)
    }

    /// Commits a read-only critical section that has been validated.
    #[cold]
    fn commit_reads(&mut self, barrier: &mut FlushBarrier) -> StepResult<()> {
        self.release();

        // The values may come from commits that are not on disk yet, and the archetype's later output may reveal them.
        if wal::in_use() {
            self.order
                .iter()
                .for_each(|at| self.headers[*at].barrier.merge_into(barrier));
            barrier.prune();
        }

        let notified = for_each_catching(&self.order, |at| self.entries[at].committed());
        self.clear();
        Ok(notified?)
    }

    /// Aborts the current attempt at the critical section, and protects the next attempt from conflicts.
    ///
    /// This discards the staged changes and takes the commit locks of the accessed cells. No other critical section can
    /// change those cells until the next attempt commits or aborts.
    pub(crate) fn abort_and_lock(&mut self) {
        self.abort();
        self.lock_previous();
    }

    /// Locks in advance the cells that the previous critical section accessed. The next attempt probably accesses the
    /// same cells, and the locks protect it from conflicts on them.
    pub(crate) fn lock_previous(&mut self) {
        self.release();
        let cores = &self.headers;
        self.previous
            .sort_unstable_by_key(|at| cores.get(*at).map(|core| core.id));
        let cores = self.previous.iter().filter_map(|at| self.headers.get(*at));
        self.held_locks
            .extend(cores.map(|core| (core.id, Mutex::lock_arc(core.section_lock()))));
    }

    /// Releases any commit locks that were taken in advance, before the critical section ran, to protect it from
    /// conflicts.
    #[inline]
    pub(crate) fn release(&mut self) {
        if !self.held_locks.is_empty() {
            self.held_locks.clear();
        }
    }

    /// Discards the staged changes, and releases the critical section's locks and reservations.
    pub(crate) fn abort(&mut self) {
        self.release();
        for at in &self.order {
            self.entries[*at].abort();
        }
        self.release_reservations();
        self.clear();
    }

    /// Sorts the accessed cells by id, which is the lock order.
    fn sort(&mut self) {
        let id = |at: &usize| self.headers[*at].id;
        if !self.order.is_sorted_by_key(id) {
            self.order.sort_unstable_by_key(id);
        }
    }

    /// Resets the footprint for the next critical section. Evicts cells from the cache if it has grown too large.
    fn clear(&mut self) {
        std::mem::swap(&mut self.order, &mut self.previous);
        self.order.clear();
        (self.checked_count, self.has_reaccessed, self.is_encoded) = (0, false, false);
        let kept = CACHED_ENTRIES.max(2 * self.previous.len());
        if self.headers.len() > kept {
            self.headers.truncate(kept);
            self.entries.truncate(kept);
            self.index_by_id.retain(|_, at| *at < kept);
        }
    }

    /// Adds the cells that a blocked critical section has accessed to `watch_set`, so that a change to them can wake
    /// the archetype. Each cell is added with the version that the section read.
    pub(crate) fn watch(&mut self, watch_set: &mut WatchSet) {
        for at in &self.order {
            if let Some(seen) = self.entries[*at].seen() {
                watch_set.add(&self.headers[*at], seen, self.entries[*at].awaits());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct EmptyCell(Arc<CellHeader>);

    impl Cell for EmptyCell {
        type Staged = ();

        fn core(&self) -> &Arc<CellHeader> {
            &self.0
        }

        fn commit(&self, (): &mut ()) {}
    }

    /// A cell that records whether its commit lock was held at each commit.
    struct LockProbe(Arc<CellHeader>, Mutex<Vec<bool>>);

    impl Cell for LockProbe {
        type Staged = ();

        fn core(&self) -> &Arc<CellHeader> {
            &self.0
        }

        fn commit(&self, (): &mut ()) {
            self.1.lock().push(self.0.commit_lock.is_locked());
        }
    }

    #[test]
    fn changes_are_applied_under_the_commit_locks() {
        let cell = Arc::new(LockProbe(CellHeader::new(), Mutex::default()));
        let mut footprint = Footprint::default();

        // The second section takes its lock in advance.
        for _ in 0..2 {
            footprint.lock_previous();
            footprint.stage(&cell);
            assert!(footprint.commit(&mut FlushBarrier::default()).is_ok());
        }
        assert_eq!(*cell.1.lock(), [true, true]);
    }

    #[test]
    fn a_first_read_is_rechecked_when_a_section_becomes_large() {
        let new_cell = || Arc::new(EmptyCell(CellHeader::new()));
        let first = new_cell();
        let others: Vec<_> = (0..=LINEAR_SCAN_LIMIT).map(|_| new_cell()).collect();
        let read_others = |footprint: &mut Footprint| {
            for cell in &others {
                footprint.stage(cell);
            }
            footprint.is_consistent()
        };

        // An earlier section records a commit count that already includes the unfinished change.
        let change = first.core().outside_change();
        let mut footprint = Footprint::default();
        assert!(read_others(&mut footprint));
        footprint.abort();

        footprint.stage(&first);
        assert!(footprint.is_consistent());
        first.core().changed();
        drop(change);

        assert!(!read_others(&mut footprint));
    }
}
