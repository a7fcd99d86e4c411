//! Pausing a log, which makes the opening of a node's resources atomic.
//!
//! Deferring conversions is not enough for that. Durable mailboxes log their incarnation as they open, a CRDT logs a
//! peer's update in its new type, and either record can start a compaction, which stores every converted value.

use std::sync::atomic::Ordering;

use super::{Wal, WalInner};

impl Wal {
    /// Pauses or resumes the writing of records and snapshots.
    ///
    /// A log that is dropped while paused loses its buffered records, as in a crash. That is safe, because all output
    /// waits for the records that it depends on.
    pub(crate) fn set_paused(&self, is_paused: bool) {
        let pending = self.0.pending.lock();
        let was_paused = self.0.is_paused.swap(is_paused, Ordering::AcqRel);
        let has_work = !pending.bytes.is_empty() || self.0.rounds.is_due();
        drop(pending);

        if was_paused {
            self.0.progress.notify_waiters();
            if has_work {
                self.0.work.notify_one();
            }
        }
    }
}

impl WalInner {
    pub(super) fn is_paused(&self) -> bool {
        self.is_paused.load(Ordering::Acquire)
    }

    /// Waits until the log is not paused. Returns `false` if it stops first.
    pub(super) async fn wait_resumed(&self) -> bool {
        loop {
            let progress = self.progress.notified();
            if !self.is_paused() {
                return true;
            }
            if self.has_stopped() {
                return false;
            }
            progress.await;
        }
    }
}
