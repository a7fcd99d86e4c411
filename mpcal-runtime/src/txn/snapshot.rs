//! Consistent reads of several cells from outside any critical section.
//!
//! The reader works like that of a seqlock: it copies the values, and then checks that no commit has overlapped with
//! it. It takes commit locks only after repeated failures, so that a stream of commits cannot starve it.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::MutexGuard;

use crate::txn::cell::CellHeader;
use crate::wal::FlushWatch;

/// The number of attempts that take no commit lock.
const OPTIMISTIC_ATTEMPTS: u32 = 8;

/// The longest wait for a commit lock, which a step may hold for as long as it runs.
const LOCK_TIMEOUT: Duration = Duration::from_micros(200);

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
        let version_sum = self.0.iter().map(|header| header.version()).sum();
        let values = read();
        self.validate(version_sum, watch).then_some(values)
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
