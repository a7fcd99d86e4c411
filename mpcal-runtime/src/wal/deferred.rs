//! Log entries that are produced when a resource is opened, and held back until the node runs.
//!
//! A node opens its resources one by one, and any of them may fail the schema check. If the converted values of earlier
//! resources were already in the log, the previous version of the program could no longer open it. Descriptors and
//! converted values therefore wait here. They are appended before the resource's first change, when a critical section
//! first uses the log, before replicas install a snapshot, or when the log is closed and no resource has failed to open.

use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

use super::entry::Entry;

/// A queue that holds back the log entries produced by opening resources: type descriptors and converted values. They
/// are written only once the node runs. If a later resource fails to open, the previous version of the program can
/// therefore still read the log.
#[derive(Default)]
pub(super) struct DeferredQueue {
    /// The log entries that are being held back. Each entry belongs to one resource, and is paired with `true` if the
    /// log already stores a value for that resource.
    entries: Mutex<Vec<(Entry, bool)>>,
    /// `true` if `entries` is not empty. This flag and `affects_stored` summarize `entries`, so that callers can check
    /// the queue without locking it.
    has_entries: AtomicBool,
    affects_stored: AtomicBool,
}

impl DeferredQueue {
    /// Holds back the log entries that were produced by opening one resource. `is_stored` is `true` if the log already
    /// has a value for that resource.
    pub(super) fn push(&self, entries: Vec<Entry>, is_stored: bool) {
        let mut queue = self.entries.lock();
        queue.extend(entries.into_iter().map(|entry| (entry, is_stored)));
        self.mirror(&queue);
    }

    /// Returns `true` if any queued entry belongs to a resource that already has a value in the log. Appending such an
    /// entry changes that value or its recorded type.
    pub(super) fn affects_stored(&self) -> bool {
        self.affects_stored.load(Ordering::Acquire)
    }

    /// Removes some of the held-back entries from the queue, and passes them to `append`, which writes them to the log.
    ///
    /// An entry is removed if `is_due` returns `true` for it. The entries of a resource that has no value in the log
    /// yet are always removed.
    ///
    /// The queue stays locked while `append` runs. Otherwise another thread could log a change to a resource before the
    /// description of that resource's types.
    pub(super) fn drain<T>(
        &self,
        is_due: impl Fn(&Entry) -> bool,
        append: impl FnOnce(&[Entry]) -> T,
    ) -> T {
        if !self.has_entries.load(Ordering::Acquire) {
            return append(&[]);
        }
        let mut queue = self.entries.lock();
        let due = queue.extract_if(.., |(entry, is_stored)| !*is_stored || is_due(entry));
        let result = append(&due.map(|(entry, _)| entry).collect::<Vec<_>>());
        self.mirror(&queue);
        result
    }

    fn mirror(&self, queue: &[(Entry, bool)]) {
        self.has_entries.store(!queue.is_empty(), Ordering::Release);
        self.affects_stored.store(
            queue.iter().any(|(_, is_stored)| *is_stored),
            Ordering::Release,
        );
    }
}
