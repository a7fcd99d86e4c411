//! Cells: the versioned state that critical sections share.
//!
//! A section buffers (*stages*) its changes to a [`Cell`] in a [`Cell::Staged`] value. Resources that are views of the
//! same cell share that buffer, so their changes stay in program order. This is why `Cell` is separate from
//! `MappingMacro`: the views need not know about each other.
//!
//! Commits use optimistic concurrency control. The driver takes the commit locks of all accessed cells in ascending
//! order of id, which rules out deadlock. It then validates the section's reads, and applies the staged changes only if
//! every cell is still valid.

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::task::{Context, Poll, Waker};

use parking_lot::{Mutex, MutexGuard};

use crate::base::error::StepResult;
use crate::txn::retention::RetainedVersions;
use crate::txn::snapshot::CacheList;
use crate::txn::wait_list::{Availability, Awaits, WaitList, WatchSet};
use crate::wal::{self, CellBarrier, FlushBarrier, Wal};

/// A process-wide count of changes to cells, both by commits and by code outside critical sections. While the count is
/// unchanged, a section need not recheck its earlier reads.
///
/// The count is the sum of these shards, which avoid contention between threads.
static COMMIT_COUNTS: [PaddedCounter; 8] = [const { PaddedCounter(AtomicU64::new(0)) }; 8];

/// A counter that is padded to a cache line of its own, to avoid false sharing.
#[repr(align(128))]
struct PaddedCounter(AtomicU64);

thread_local! {
    /// The index of the counter in `COMMIT_COUNTS` that this thread increments on each commit. Threads are spread over
    /// several counters to avoid contention.
    static SHARD: usize = {
        static NEXT: AtomicUsize = AtomicUsize::new(0);
        NEXT.fetch_add(1, Ordering::Relaxed) % COMMIT_COUNTS.len()
    };
}

/// Increments the process-wide count of commits, which tells running critical sections that their reads may be stale.
/// Call it after setting the `applying` flag of the cells to be changed, and before changing any of them.
pub(crate) fn count_commit() {
    COMMIT_COUNTS[SHARD.with(|shard| *shard)]
        .0
        .fetch_add(1, Ordering::AcqRel);
}

/// Returns the number of changes to cells that this process has counted so far. If two calls return the same number, no
/// change was counted between them, so a critical section need not recheck its earlier reads.
pub(crate) fn commit_count() -> u64 {
    COMMIT_COUNTS
        .iter()
        .map(|count| count.0.load(Ordering::Acquire))
        .sum()
}

/// The maximum number of times that a reader spins while a concurrent commit is being applied. After that, the reader
/// reports a conflict. Applying a commit normally takes less time.
const MAX_SPINS: u32 = 200;

/// The concurrency-control state that every [`Cell`] embeds: a unique id, a version, a commit lock and a wait list.
#[derive(Debug)]
pub struct CellHeader {
    /// An id that is unique in this process. Commit locks are taken in ascending order of id.
    pub(crate) id: u64,
    version: AtomicU64,
    /// `true` while the cell may be half updated, either by a commit or by code outside any critical section. Readers
    /// that take no lock wait for this flag to clear.
    pub(crate) applying: AtomicBool,
    /// The lock that serializes changes to the cell. A committing critical section holds it while it checks that its
    /// reads are still valid and applies its writes.
    pub(crate) commit_lock: Arc<Mutex<()>>,
    /// The [section lock](Self::section_lock) of a cell [for I/O](Self::for_io).
    section_lock: Option<Arc<Mutex<()>>>,
    pub(crate) wait_list: WaitList,
    /// The write-ahead log positions that must be flushed before the cell's content may be sent out of the node. A
    /// crash could otherwise undo data that another node has seen.
    pub(crate) barrier: CellBarrier,
    /// The earlier versions that commits must save, once a reader has asked for them.
    pub(super) retention: OnceLock<Weak<RetainedVersions>>,
    pub(super) caches: CacheList,
    /// The id of the critical section that has reserved the cell, or 0. No other section may commit to a reserved cell.
    /// A section reserves its cells, under their commit locks, while it waits for other nodes to decide on its commit.
    reserved_by: AtomicU64,
    /// The number of times that a critical section has reserved the cell. The count serves to tell one reservation from
    /// the next.
    reservation_count: AtomicU64,
    /// The wakers of the critical sections that wait for the current reservation to end.
    reservation_waiters: Mutex<Vec<Waker>>,
}

impl CellHeader {
    /// Creates a header with a new id and version 0.
    #[must_use]
    pub fn new() -> Arc<Self> {
        Self::with_section_lock(None)
    }

    /// Creates the header of a queue, whose [outside changes](Self::outside_change) never wait for a step.
    ///
    /// Connections make those changes, and would otherwise freeze during a long step that has locked the queue. They
    /// invalidate only a step that has read the queue's length. If that step takes longer than the gaps between arrivals, it
    /// is repeated until the queue is full.
    pub(crate) fn for_io() -> Arc<Self> {
        Self::with_section_lock(Some(Arc::default()))
    }

    #[inline]
    pub(crate) fn is_io(&self) -> bool {
        self.section_lock.is_some()
    }

    /// Returns the lock that keeps other sections from committing to the cell. A section may hold it for a whole step.
    #[inline]
    pub(crate) fn section_lock(&self) -> &Arc<Mutex<()>> {
        self.section_lock.as_ref().unwrap_or(&self.commit_lock)
    }

    fn with_section_lock(section_lock: Option<Arc<Mutex<()>>>) -> Arc<Self> {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        Arc::new(Self {
            id: NEXT.fetch_add(1, Ordering::Relaxed),
            version: AtomicU64::new(0),
            applying: AtomicBool::new(false),
            commit_lock: Arc::default(),
            section_lock,
            wait_list: WaitList::default(),
            barrier: CellBarrier::default(),
            retention: OnceLock::new(),
            caches: CacheList::default(),
            reserved_by: AtomicU64::new(0),
            reservation_count: AtomicU64::new(0),
            reservation_waiters: Mutex::default(),
        })
    }

    /// Returns the cell's version, which is the number of calls to [`changed`](Self::changed) so far.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.version.load(Ordering::SeqCst)
    }

    /// Waits until the cell's version differs from `seen`, and returns the new version.
    pub(crate) async fn next_version(self: &Arc<Self>, seen: u64) -> u64 {
        let mut watched = WatchSet::default();
        watched.add(self, seen, Awaits::Change);
        drop(watched.sleep(&Arc::default()).await);
        self.version()
    }

    pub(crate) fn version_counter(&self) -> &AtomicU64 {
        &self.version
    }

    /// Increments the cell's version and wakes the archetypes that are blocked on the cell.
    ///
    /// Call it after each change, either in [`Cell::commit`] or while holding the guard from
    /// [`outside_change`](Self::outside_change).
    pub fn changed(&self) {
        self.version.fetch_add(1, Ordering::SeqCst);
        self.wait_list.wake(&self.version);
    }

    /// Announces a change to a queue cell like [`changed`](Self::changed), but wakes no more archetypes than the queue
    /// can serve.
    ///
    /// `available` gives the queue's number of messages and its free capacity. One blocked receiver is woken per
    /// message, and one blocked sender per unit of free capacity.
    pub(crate) fn changed_with(&self, available: Availability) {
        self.wait_list.set_available(available);
        self.changed();
    }

    /// Locks the cell so that code outside any critical section, such as a network task, can change it.
    ///
    /// Until the guard is dropped, sections that accessed the cell can neither commit nor pass a consistency check.
    ///
    /// # Panics
    /// Panics inside a critical section, which may already hold the cell's commit lock. A section must stage its
    /// changes instead.
    pub fn outside_change(&self) -> OutsideChange<'_> {
        assert!(
            !SectionScope::is_entered(),
            "`outside_change` was called inside a critical section: stage the change with `Section::stage` instead"
        );
        let lock = self.commit_lock.lock();
        if self.caches.is_used() {
            self.caches.clear();
        }
        self.applying.store(true, Ordering::Release);
        count_commit();
        OutsideChange {
            header: self,
            _lock: lock,
        }
    }

    /// Returns the sequence number of the current reservation, or `None` if the cell is not reserved.
    ///
    /// A critical section reserves the cell while other nodes decide whether the section commits. If code outside any
    /// section changes the cell meanwhile, that change must be ordered after the section's commit.
    ///
    /// The caller must hold the commit lock.
    pub(crate) fn reservation(&self) -> Option<u64> {
        self.is_reserved(0)
            .then(|| self.reservation_count.load(Ordering::Relaxed))
    }

    /// Records that the cell's content must not leave the node until `wal` is flushed up to `position`. This method is
    /// for changes made outside critical sections, and the caller must hold the guard from
    /// [`outside_change`](Self::outside_change).
    pub(crate) fn add_dependency(&self, wal: &Wal, position: u64) {
        self.barrier.update(|barrier| barrier.add(wal, position));
    }

    /// Returns the log positions that must be on disk before the cell's content may leave the node.
    pub(crate) fn barrier(&self) -> FlushBarrier {
        self.barrier.get()
    }

    /// Spins until no change is being applied to the cell. Returns `false` if that takes more than [`MAX_SPINS`] spins.
    pub(crate) fn spin_until_applied(&self) -> bool {
        for _ in 0..MAX_SPINS {
            if !self.applying.load(Ordering::Acquire) {
                return true;
            }
            std::hint::spin_loop();
        }
        false
    }

    /// Returns `true` if another critical section has reserved the cell, so that the calling section cannot commit to
    /// it yet. `by_other_than` is the id of the calling section, whose own reservation does not count.
    pub(crate) fn is_reserved(&self, by_other_than: u64) -> bool {
        let holder = self.reserved_by.load(Ordering::SeqCst);
        holder != 0 && holder != by_other_than
    }

    /// Returns `Ready` once the cell is not reserved by any critical section other than `section_id`.
    pub(crate) fn poll_unreserved(&self, section_id: u64, cx: &Context<'_>) -> Poll<()> {
        if !self.is_reserved(section_id) {
            return Poll::Ready(());
        }
        let mut waiting = self.reservation_waiters.lock();
        // Check again under the lock: the reservation may have ended, and its waiters been woken, since the first
        // check.
        if !self.is_reserved(section_id) {
            return Poll::Ready(());
        }
        if !waiting.iter().any(|waker| waker.will_wake(cx.waker())) {
            waiting.push(cx.waker().clone());
        }
        Poll::Pending
    }

    /// Reserves the cell, so that only the critical section `section_id` can commit to it. The caller must hold the
    /// commit lock.
    pub(crate) fn reserve(&self, section_id: u64) {
        self.reservation_count.fetch_add(1, Ordering::Relaxed);
        self.reserved_by.store(section_id, Ordering::SeqCst);
    }

    /// Ends the reservation and wakes the critical sections that wait for the cell.
    pub(crate) fn release_reservation(&self) {
        self.reserved_by.store(0, Ordering::SeqCst);
        self.reservation_waiters
            .lock()
            .drain(..)
            .for_each(Waker::wake);
    }
}

/// A guard that lets code outside any critical section change a cell. Dropping the guard unlocks the cell.
///
/// [`CellHeader::outside_change`] returns it.
#[must_use = "the cell is unlocked as soon as this guard is dropped"]
pub struct OutsideChange<'c> {
    header: &'c CellHeader,
    _lock: MutexGuard<'c, ()>,
}

impl Drop for OutsideChange<'_> {
    fn drop(&mut self) {
        self.header.applying.store(false, Ordering::Release);
    }
}

thread_local! {
    /// `true` while this thread is running a critical section.
    static IN_SECTION: std::cell::Cell<bool> = const { std::cell::Cell::new(false) };
}

/// A guard that marks the current thread as running a critical section.
pub(crate) struct SectionScope(());

impl SectionScope {
    #[inline]
    pub(crate) fn enter() -> Self {
        IN_SECTION.set(true);
        Self(())
    }

    pub(crate) fn is_entered() -> bool {
        IN_SECTION.get()
    }
}

impl Drop for SectionScope {
    #[inline]
    fn drop(&mut self) {
        IN_SECTION.set(false);
    }
}

/// The party that decides whether a critical section commits: this node alone, or the replicas of a replicated
/// variable.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Decision {
    /// This node decides whether the critical section commits, without consulting any other node.
    #[default]
    Here,
    /// This node decides whether the critical section commits. It first waits for the other replicas to confirm that
    /// the section has read the latest replicated values.
    Confirmed,
    /// The replicas decide by consensus whether the critical section commits. Until this node learns the outcome, the
    /// cells that the section accessed are reserved, so no other section can commit to them.
    Elsewhere,
}

/// Versioned state that critical sections read and change transactionally.
///
/// A resource keeps its state in cells, and accesses them through [`Section::stage`](crate::Section::stage). The
/// documentation of [`MappingMacro`](crate::MappingMacro) has an example. A cell whose state must survive a crash
/// also implements [`DurableCell`](crate::DurableCell).
///
/// # Requirements
///
/// * Staged changes must be invisible to other sections until [`commit`](Cell::commit), and must leave no trace after
///   [`abort`](Cell::abort).
/// * Every change to the cell must be followed by a call to [`CellHeader::changed`].
/// * [`validate`](Cell::validate) must return `false` if anything that the section may have read is out of date.
/// * `commit` and `abort` must not fail, block or panic.
pub trait Cell: Send + Sync + 'static {
    /// The buffer for one critical section's uncommitted changes to the cell, in program order.
    type Staged: Default + Send + 'static;

    /// Returns the cell's header, which holds its id, version and commit lock.
    fn core(&self) -> &Arc<CellHeader>;

    /// Polls for a precondition of the commit, such as buffer space or remote votes.
    ///
    /// The runtime calls it after the critical section has run, and holds no lock while the result is `Pending`.
    ///
    /// # Errors
    /// An error prevents the commit. After [`Retry`](crate::Abort::Retry), the section tries another path through its
    /// choices.
    fn poll_pre_commit(
        &self,
        _staged: &mut Self::Staged,
        _cx: &mut Context<'_>,
    ) -> Poll<StepResult<()>> {
        Poll::Ready(Ok(()))
    }

    /// Returns `true` if the critical section's reads of the cell are still current.
    ///
    /// `seen` is the cell's version at the section's first access.
    ///
    /// The runtime calls this method under the commit lock just before the section commits. It also calls the method
    /// without the lock while the section runs, to check that the reads so far are consistent.
    fn validate(&self, _staged: &Self::Staged, seen: u64) -> bool {
        self.core().version() == seen
    }

    /// Returns `true` if a commit can validate this cell by its version number alone, without locking the cell. A large
    /// critical section commits without locks if all its cells return `true`.
    ///
    /// Return `true` only if the section has only read the cell, and those reads cannot become invalid without a change
    /// of version.
    #[doc(hidden)]
    fn is_only_read(&self, _staged: &Self::Staged) -> bool {
        false
    }

    /// Returns the event that a blocked critical section needs from this cell: any change, or, for a queue, a message
    /// or free space. The runtime uses the result to avoid waking sections that would block again.
    #[doc(hidden)]
    fn awaits(&self, _staged: &Self::Staged) -> Awaits {
        Awaits::Change
    }

    /// Applies the staged changes to the cell. The runtime holds the commit lock during the call.
    fn commit(&self, staged: &mut Self::Staged);

    /// Runs after all the critical section's cells have committed and their commit locks are released.
    ///
    /// Use it to pass committed data on to other tasks. It must not fail, block or panic.
    fn committed(&self, _staged: &mut Self::Staged) {}

    /// Releases anything that staging acquired, when the critical section aborts. Most cells can keep the default,
    /// which does nothing.
    fn abort(&self, _staged: &mut Self::Staged) {}

    /// Serializes the log entry that the commit will write, if the cell is durable. This method, `journal` and `log`
    /// are the commit's interface to the log. [`DurableHandle`](crate::DurableHandle) implements them for any
    /// `DurableCell`.
    ///
    /// The runtime calls `encode` once, after the critical section has run and before the commit locks are taken.
    /// Another section may have changed the cell since this section read it. In that case, validation fails later. User
    /// code such as `Serialize` may run here, but not later in the commit.
    #[doc(hidden)]
    fn encode(&self, _staged: &mut Self::Staged) {}

    /// Returns the log entry that records the staged changes, and the write-ahead log to append it to. Returns `None`
    /// if there is nothing to log. The runtime calls this method under the commit lock, before
    /// [`commit`](Cell::commit).
    #[doc(hidden)]
    fn journal(&self, _staged: &mut Self::Staged) -> Option<(Wal, wal::Entry)> {
        None
    }

    /// Returns the write-ahead log in which a commit would record this cell's staged changes, or `None` if there is
    /// nothing to record. Before committing, the runtime waits until that log's buffer has space.
    #[doc(hidden)]
    fn log(&self, _staged: &Self::Staged) -> Option<&Wal> {
        None
    }

    /// Tells the runtime whether this node can commit `staged` on its own, or must first consult other replicas.
    #[doc(hidden)]
    fn decision(&self, _staged: &Self::Staged) -> Decision {
        Decision::Here
    }

    /// Lets a replicated cell log the critical section's writes to other durable cells as tentative. If the node
    /// crashes and the replicas still commit the section, recovery can then apply those writes.
    ///
    /// The runtime calls this method under the commit locks, before it proposes the commit to the replicas.
    #[doc(hidden)]
    fn intend(&self, _staged: &mut Self::Staged, _records: &[(Wal, wal::Entry)]) -> StepResult<()> {
        Ok(())
    }

    /// Polls for the outcome of a commit that needs the agreement of the other replicas of a replicated variable.
    /// Conflicting commits on this node are held back meanwhile.
    ///
    /// If the parameter `only_read` is `true`, the replicas only have to confirm that the critical section has read the
    /// latest values. Otherwise they decide whether the section commits.
    #[doc(hidden)]
    fn poll_decision(
        &self,
        _staged: &mut Self::Staged,
        _only_read: bool,
        _cx: &mut Context<'_>,
    ) -> Poll<StepResult<()>> {
        Poll::Ready(Ok(()))
    }

    /// Tries to cancel the proposal that asks the replicas of a replicated variable to commit the staged changes.
    /// Returns `false` if it is too late: the replicas may have received the proposal, and may still decide to commit
    /// it.
    #[doc(hidden)]
    fn withdraw(&self, _staged: &mut Self::Staged) -> bool {
        true
    }

    /// Receives the log positions that must be on disk before the staged data may leave the node.
    ///
    /// A cell that sends data out of the node must keep the barrier with the data, and await [`FlushBarrier::flushed`]
    /// before sending (the output-commit rule).
    ///
    /// The runtime passes a provisional barrier before [`poll_pre_commit`](Cell::poll_pre_commit). It passes the final
    /// barrier, which includes the critical section's own log record, under the commit lock just before
    /// [`commit`](Cell::commit). It skips either call if the barrier is empty.
    fn depends(&self, _staged: &mut Self::Staged, _barrier: &FlushBarrier) {}

    /// Resets `staged` to its default for the next critical section. An implementation may keep allocated memory for
    /// reuse.
    fn clear(&self, staged: &mut Self::Staged) {
        *staged = Self::Staged::default();
    }
}
