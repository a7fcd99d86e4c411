//! The decision whether a search builds a missing index.
//!
//! An index pays only if it outlives its first search. It does not if each step replaces the collection, or edits it and
//! is then rolled back. Each index that is built therefore doubles the number of scans before the next one with its id,
//! until one has served several searches.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The number of searches that repay the building of an index.
pub(super) const USEFUL_SEARCH_COUNT: u32 = 8;

/// The greatest number of scans between two builds. A build takes as long as about 16 scans.
const MAX_SCAN_COUNT: u32 = 63;

#[derive(Default)]
struct Backoff {
    /// The number of scans that follow the next build.
    penalty: u32,
    remaining: u32,
}

fn table() -> MutexGuard<'static, BTreeMap<u64, Backoff>> {
    static TABLE: Mutex<BTreeMap<u64, Backoff>> = Mutex::new(BTreeMap::new());
    TABLE.lock().unwrap_or_else(PoisonError::into_inner)
}

static IS_EAGER: AtomicBool = AtomicBool::new(false);

/// Makes every search build its index, so that a test's searches of short-lived collections use one.
pub fn build_indexes_eagerly() {
    IS_EAGER.store(true, Ordering::Relaxed);
}

/// Returns `true` if a search that finds no index `id` should build it.
pub(super) fn admits(id: u64) -> bool {
    if IS_EAGER.load(Ordering::Relaxed) {
        return true;
    }

    let mut table = table();
    let backoff = table.entry(id).or_default();
    if backoff.remaining > 0 {
        backoff.remaining -= 1;
        return false;
    }

    backoff.remaining = backoff.penalty;
    backoff.penalty = MAX_SCAN_COUNT.min(2 * backoff.penalty + 1);
    true
}

/// Records that an index `id` has repaid its building.
pub(super) fn record_success(id: u64) {
    table().remove(&id);
}
