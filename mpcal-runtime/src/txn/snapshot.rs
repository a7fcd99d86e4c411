//! Consistent reads of several cells from outside any critical section.
//!
//! The reader works like that of a seqlock: it copies the values, and then checks that no commit has overlapped with
//! it. It takes commit locks only after repeated failures, so that a stream of commits cannot starve it.
//!
//! Readers that come between the same two commits share one copy through a [`SnapshotCache`]. A commit clears the cache
//! before it changes anything. So a cached copy is always current, and steps go on editing their collections in place.

use std::any::Any;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use crate::txn::cell::CellHeader;
use crate::wal::FlushWatch;

/// The number of attempts that take no commit lock.
const OPTIMISTIC_ATTEMPTS: u32 = 8;

/// The longest wait for a commit lock, which a step may hold for as long as it runs.
const LOCK_TIMEOUT: Duration = Duration::from_micros(200);

/// A copy of the values of a [`CellGroup`].
pub(crate) type SharedSnapshot = Arc<dyn Any + Send + Sync>;

/// The current, durable values of a [`CellGroup`], if a reader has stored them since its last change.
#[derive(Default)]
pub(crate) struct SnapshotCache {
    snapshot: Mutex<Option<SharedSnapshot>>,
    /// The sum of the cells' versions at the last miss.
    missed_at: AtomicU64,
}

impl SnapshotCache {
    #[inline]
    pub(crate) fn get(&self) -> Option<SharedSnapshot> {
        self.snapshot.lock().clone()
    }

    pub(crate) fn clear(&self) {
        let snapshot = self.snapshot.lock().take();
        drop(snapshot);
    }
}

/// The caches that may hold the value of one cell. Only the holder of its commit lock uses this list.
#[derive(Debug, Default)]
pub(super) struct CacheList {
    is_used: AtomicBool,
    caches: Mutex<Vec<Weak<SnapshotCache>>>,
}

impl CacheList {
    fn add(&self, cache: &Arc<SnapshotCache>) {
        let cache = Arc::downgrade(cache);
        let mut caches = self.caches.lock();
        if !caches.iter().any(|known| known.ptr_eq(&cache)) {
            caches.push(cache);
        }
        self.is_used.store(true, Ordering::Relaxed);
    }

    #[inline]
    pub(super) fn is_used(&self) -> bool {
        self.is_used.load(Ordering::Relaxed)
    }

    /// Clears the caches, because the cell is about to change.
    #[cold]
    pub(super) fn clear(&self) {
        self.is_used.store(false, Ordering::Relaxed);
        let mut caches = self.caches.lock();
        for cache in caches.drain(..).filter_map(|cache| cache.upgrade()) {
            cache.clear();
        }
    }
}

/// The cells that a reader copies together, in ascending order of id.
pub(crate) struct CellGroup(Box<[Arc<CellHeader>]>);

impl CellGroup {
    pub(crate) fn new(mut headers: Vec<Arc<CellHeader>>) -> Self {
        headers.sort_by_key(|header| header.id);
        headers.dedup_by_key(|header| header.id);
        Self(headers.into())
    }

    /// Calls `read`, and returns its result if no commit has changed the cells meanwhile. Adds the records that their
    /// values depend on to `watch`. `attempt` is the number of calls that have returned `None` to this reader.
    #[inline]
    pub(crate) fn try_read<T>(
        &self,
        attempt: u32,
        watch: &mut FlushWatch,
        read: impl FnOnce() -> T,
    ) -> Option<T> {
        let _locks = (attempt >= OPTIMISTIC_ATTEMPTS).then(|| self.try_lock());
        let version_sum = self.version_sum();
        let values = read();
        self.validate(version_sum, watch).then_some(values)
    }

    fn version_sum(&self) -> u64 {
        self.0.iter().map(|header| header.version()).sum()
    }

    /// Records a miss of `cache`. If the last one had the same versions, stores and returns the result of `read`, provided
    /// that the cells are idle and durable. A copy that only one reader uses would just add to the cost of the next commit.
    pub(crate) fn fill(
        &self,
        cache: &Arc<SnapshotCache>,
        read: &dyn Fn() -> Option<SharedSnapshot>,
    ) -> Option<SharedSnapshot> {
        let version_sum = self.version_sum();
        if cache.missed_at.swap(version_sum, Ordering::Relaxed) != version_sum {
            return None;
        }

        let locks = self.0.iter().map(|header| header.commit_lock.try_lock());
        let _locks: Vec<_> = locks.collect::<Option<_>>()?;
        let mut watch = FlushWatch::default();
        if !self.validate(version_sum, &mut watch) || !watch.is_flushed() {
            return None;
        }

        let snapshot = read()?;
        self.0.iter().for_each(|header| header.caches.add(cache));
        *cache.snapshot.lock() = Some(snapshot.clone());
        Some(snapshot)
    }

    fn validate(&self, version_sum: u64, watch: &mut FlushWatch) -> bool {
        let mut current_sum = 0;
        for header in &self.0 {
            // A commit that is being applied may have changed one cell but not yet the version of another. It also
            // sets a cell's barrier after its version.
            if !header.spin_until_applied() {
                return false;
            }
            header.barrier.add_unflushed_to(watch);
            current_sum += header.version();
        }

        // Versions only grow, so the sums are equal only if all versions are.
        current_sum == version_sum
    }

    /// Takes those commit locks that become free in time.
    #[cold]
    fn try_lock(&self) -> Vec<MutexGuard<'_, ()>> {
        let locks = self.0.iter().map(|header| &header.commit_lock);
        locks
            .filter_map(|lock| lock.try_lock_for(LOCK_TIMEOUT))
            .collect()
    }
}
