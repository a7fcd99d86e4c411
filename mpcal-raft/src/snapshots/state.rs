//! The facts about a group's snapshots that its tasks share, and the requests to the task that writes them.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

use mpcal_runtime::host::{self, DiskFile};
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use tokio::time::Instant;

use super::Header;
use crate::error::Result;
use crate::model::Snapshot;

/// The time after its last request for a chunk within which a follower is expected to catch up.
const CATCH_UP_TIME: Duration = Duration::from_secs(600);

/// A snapshot, and an open file from which any node can load it.
pub(crate) type Export = (Snapshot, Box<dyn DiskFile>);

#[derive(Default)]
pub(crate) struct SnapshotState {
    pub header: OnceLock<Header>,
    /// The index of a loaded or written snapshot that the write-ahead log names on disk. No restart needs an older one.
    pub durable_index: AtomicI64,
    pub file_bytes: AtomicU64,
    /// The size of the entries and records that have been applied since the snapshot.
    pub unsaved_bytes: AtomicI64,
    /// The size of the last file that was exported or sent.
    pub sent_bytes: AtomicU64,
    pub fetched_at: Mutex<Option<Instant>>,
    /// The reason why the last attempt to write or load a snapshot has failed.
    pub error: Mutex<Option<String>>,
    requests: Mutex<SnapshotRequests>,
    wakeup: Notify,
}

#[derive(Default)]
pub(crate) struct SnapshotRequests {
    pub saves: Vec<oneshot::Sender<Result<()>>>,
    pub exports: Vec<oneshot::Sender<Result<Export>>>,
}

impl SnapshotState {
    pub(crate) fn header(&self) -> Header {
        *self
            .header
            .get()
            .expect("the applier opens before the group runs")
    }

    pub(crate) fn add_unsaved(&self, bytes: i64) {
        self.unsaved_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    pub(crate) fn was_fetched_recently(&self) -> bool {
        self.fetched_at
            .lock()
            .is_some_and(|at| host::now() - at < CATCH_UP_TIME)
    }

    pub(crate) fn request_save(&self) -> oneshot::Receiver<Result<()>> {
        let (reply, result) = oneshot::channel();
        self.requests.lock().saves.push(reply);
        self.wake();
        result
    }

    pub(crate) fn request_export(&self) -> oneshot::Receiver<Result<Export>> {
        let (reply, result) = oneshot::channel();
        self.requests.lock().exports.push(reply);
        self.wake();
        result
    }

    pub(crate) fn take_requests(&self) -> SnapshotRequests {
        std::mem::take(&mut self.requests.lock())
    }

    pub(crate) fn wake(&self) {
        self.wakeup.notify_one();
    }

    pub(crate) async fn woken(&self) {
        self.wakeup.notified().await;
    }
}
