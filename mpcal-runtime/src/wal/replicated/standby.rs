//! A follower's decoded copy of the stored values, which keeps a failover short however large they are.
//!
//! A thread [replays](super::replay) the store's new records from time to time. At a takeover, recovery still reads and
//! verifies the files, but takes each value from the standby instead of decoding it.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use tokio::sync::oneshot;

use super::LogStore;
use super::replay::{DecodedValues, ProgramTypes, Replay};
use crate::base::error::panic_text;
use crate::host;

/// The owner of a follower's decoded values, and of the thread that keeps them current.
pub(crate) struct Standby {
    store: Arc<LogStore>,
    types: Arc<ProgramTypes>,
    /// The progress, unless a thread has it.
    progress: Progress,
    running: Option<oneshot::Receiver<Progress>>,
}

#[derive(Default)]
struct Progress {
    replay: Replay,
    /// The number of the snapshot of a log that could not be replayed. Another attempt would fail as well.
    failed_snapshot: Option<u64>,
    /// The store's position at the last attempt.
    attempted: u64,
}

impl Progress {
    /// Replays the store's new records. This blocks.
    fn advance(&mut self, store: &LogStore, types: &ProgramTypes) {
        // The files are missing while Raft replaces them.
        let Ok(checkpoint) = store.checkpoint() else {
            return;
        };
        self.attempted = checkpoint.manifest.position;
        let snapshot = checkpoint.manifest.snapshot.map(|file| file.number);
        if snapshot == self.failed_snapshot {
            return;
        }

        // The program's own types decode the values, and may panic.
        let advance = AssertUnwindSafe(|| self.replay.advance(checkpoint, types));
        let advanced =
            catch_unwind(advance).unwrap_or_else(|it| Err(io::Error::other(panic_text(&*it))));
        self.failed_snapshot = snapshot.filter(|_| advanced.is_err());
        if let Err(error) = advanced {
            tracing::warn!(%error, "this follower cannot decode its log, so it may be slow or unable to take over");
            self.replay = Replay::default();
        }
    }
}

impl Standby {
    pub(crate) fn new(store: Arc<LogStore>, types: Arc<ProgramTypes>) -> Self {
        Self {
            store,
            types,
            progress: Progress::default(),
            running: None,
        }
    }

    /// Decodes the records that the store has now.
    ///
    /// # Cancel safety
    /// This method is cancel safe. The work goes on if the future is dropped.
    pub(crate) async fn catch_up(&mut self) {
        if self.running.is_none() && self.progress.attempted != self.store.position() {
            self.running = Some(self.advance_apart(std::mem::take));
        }
        if let Some(running) = &mut self.running {
            self.progress = running.await.unwrap_or_default();
            self.running = None;
        }
    }

    /// Returns `true` if the last [`catch_up`](Self::catch_up) could not decode the log.
    pub(crate) fn has_failed(&self) -> bool {
        self.progress.failed_snapshot.is_some()
    }

    /// Starts to decode the remaining records, and returns the future values. The standby is empty afterwards.
    pub(crate) fn take(&mut self) -> impl Future<Output = DecodedValues> + use<> {
        let values = self.advance_apart(|progress| progress.replay.take_values());
        async { values.await.unwrap_or_default() }
    }

    /// Moves the progress to a thread, which advances it and sends the result of `finish`.
    fn advance_apart<T: Send + 'static>(
        &mut self,
        finish: fn(&mut Progress) -> T,
    ) -> oneshot::Receiver<T> {
        let (store, types) = (self.store.clone(), self.types.clone());
        let mut progress = std::mem::take(&mut self.progress);
        let running = self.running.take();
        let (done, result) = oneshot::channel();

        // Without a thread, the receiver fails, and recovery decodes the values.
        let _ = host::run_apart("wal-standby", async move {
            if let Some(running) = running {
                progress = running.await.unwrap_or_default();
            }
            progress.advance(&store, &types);
            let _ = done.send(finish(&mut progress));
        });
        result
    }
}
