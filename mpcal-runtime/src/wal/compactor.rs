//! The schedule of a log's compactions, and the thread that runs one.

use std::io;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures_util::FutureExt;
use tokio::sync::oneshot::{self, error::TryRecvError};

use super::WalInner;
use super::compact::compact;
use super::files::{LogFiles, is_shortage};
use super::record::FileHeader;
use crate::base::error::panic_text;
use crate::host;

/// The number of attempts to start a postponed compaction while the log grows by `WalConfig::compact_at`.
const ATTEMPTS_PER_THRESHOLD: u64 = 16;

/// A test hook that is called before each step of a compaction.
pub(super) type Observer = Arc<dyn Fn() + Send + Sync>;

/// The state of one log's compactions.
pub(super) struct Compactor {
    files: LogFiles,
    compact_at: u64,
    /// The number of bytes of records written since the last compaction started, without packing.
    pub(super) bytes_since_snapshot: u64,
    /// The value of `bytes_since_snapshot` that triggers the next compaction.
    threshold: u64,
    /// The receiver for the result of the running compaction, or `None` if no compaction is running. A successful
    /// result is the length of the new snapshot.
    running: Option<oneshot::Receiver<io::Result<u64>>>,
    /// The sender that makes the running compaction give up.
    cancel: Option<oneshot::Sender<()>>,
    observer: Observer,
}

impl Compactor {
    pub(super) fn new(files: LogFiles, compact_at: u64, observer: Observer) -> Self {
        Self {
            files,
            compact_at,
            bytes_since_snapshot: 0,
            threshold: compact_at,
            running: None,
            cancel: None,
            observer,
        }
    }

    /// Schedules the next compaction of a log that has a snapshot of `snapshot_length` bytes, and `plain_length` bytes of
    /// records after it.
    pub(super) fn reset(&mut self, snapshot_length: u64, plain_length: u64) {
        self.threshold = self.compact_at.max(snapshot_length);
        self.bytes_since_snapshot = plain_length;
    }

    /// Returns `true` if a compaction is running or should be started.
    pub(super) fn is_due(&self) -> bool {
        self.running.is_some() || self.bytes_since_snapshot >= self.threshold
    }

    /// Returns `true` if no compaction runs, and one was requested or enough records have accumulated.
    pub(super) fn should_start(&mut self, inner: &WalInner) -> bool {
        if let Some(running) = &mut self.running {
            let result = match running.try_recv() {
                Err(TryRecvError::Empty) => return false,
                Err(TryRecvError::Closed) => Err(io::Error::other(
                    "the compaction task ended without a result",
                )),
                Ok(result) => result,
            };
            self.running = None;
            self.finish(result);
        }
        self.bytes_since_snapshot >= self.threshold || !inner.compaction_requests.lock().is_empty()
    }

    /// Gives up a compaction for which no new segment could be created, because of the shortage `error`.
    pub(super) fn decline(&mut self, inner: &WalInner, error: &io::Error) {
        let requests = std::mem::take(&mut *inner.compaction_requests.lock());
        self.postpone(error);
        answer(requests, Err(error));
    }

    /// Starts to write the snapshot with the given `header`. Later records must go to a new segment.
    pub(super) fn start(&mut self, inner: &Arc<WalInner>, header: FileHeader) {
        let requests = std::mem::take(&mut *inner.compaction_requests.lock());
        self.bytes_since_snapshot = 0;
        let replaced_length = inner.length.load(Ordering::Relaxed);
        inner.reclamation.begin_compaction(header.after);

        let log = inner.clone();
        let files = self.files.clone();
        let observer = self.observer.clone();
        let (done, running) = oneshot::channel();
        self.running = Some(running);
        let (cancel, cancelled) = oneshot::channel();
        self.cancel = Some(cancel);

        let spawned = host::run_apart("wal-compact", async move {
            let mut keep_going = || {
                observer();
                !log.has_stopped()
            };
            let compacted = compact(&log, &files, header, &mut keep_going, host::pause());
            let result = tokio::select! {
                biased;
                result = AssertUnwindSafe(compacted).catch_unwind() => {
                    result.unwrap_or_else(|panic| Err(io::Error::other(panic_text(&*panic))))
                }
                Ok(()) = cancelled => {
                    let removed = files.remove(&files.temporary_path());
                    removed.and(Err(io::ErrorKind::StorageFull.into()))
                }
            };

            if let Ok(snapshot_length) = result {
                log.length.fetch_add(snapshot_length, Ordering::Relaxed);
                log.length.fetch_sub(replaced_length, Ordering::Relaxed);
            }
            log.reclamation.end_compaction();
            answer(requests, result.as_ref().map(|_| ()));
            // The receiver may have been dropped if the log is closed.
            let _ = done.send(result);
            log.wake_for_requests();
        });
        if let Err(error) = spawned {
            inner.reclamation.end_compaction();
            self.running = None;
            self.postpone(&error);
        }
    }

    /// Tells a running compaction to give up and free its space. Returns `false` if none has run since the last write.
    pub(super) fn cancel(&mut self) -> bool {
        if let Some(cancel) = self.cancel.take() {
            let _ = cancel.send(());
        }
        self.running.is_some()
    }

    /// Waits until a running compaction finishes, or is abandoned because the log has stopped.
    pub(super) async fn join(&mut self) {
        if let Some(running) = self.running.take()
            && let Ok(result) = running.await
        {
            self.finish(result);
        }
    }

    fn finish(&mut self, result: io::Result<u64>) {
        match result {
            Ok(snapshot_length) => self.threshold = self.compact_at.max(snapshot_length),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) if is_shortage(&error) => self.postpone(&error),
            Err(error) => self.failed(&error.to_string()),
        }
    }

    /// Reports a compaction that has lacked a resource, and schedules the next attempt.
    fn postpone(&mut self, error: &io::Error) {
        let path = self.files.first().display();
        tracing::warn!(%path, %error, "the compaction of the write-ahead log is postponed");
        self.threshold = self.bytes_since_snapshot + self.compact_at / ATTEMPTS_PER_THRESHOLD;
    }

    /// Handles a failed compaction: reports `error`, and doubles the log size that triggers the next attempt. The
    /// failure loses no data, because the uncompacted files remain.
    fn failed(&mut self, error: &str) {
        let path = self.files.first().display();
        tracing::error!(%path, error, "cannot compact the write-ahead log; its old segments are kept");
        self.threshold = self.threshold.saturating_mul(2);
    }
}

/// Passes the outcome of a compaction to the callers that have requested it.
fn answer(requests: Vec<oneshot::Sender<io::Result<()>>>, outcome: Result<(), &io::Error>) {
    for request in requests {
        let _ =
            request.send(outcome.map_err(|error| io::Error::new(error.kind(), error.to_string())));
    }
}
