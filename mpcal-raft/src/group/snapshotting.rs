//! A group's access to its snapshots.

use std::io;
use std::sync::atomic::Ordering;

use tokio::sync::oneshot;

use super::Group;
use crate::error::{Error, Result};
use crate::ledger::Ledger;
use crate::model::Configuration;
use crate::snapshots::{Draft, Export, Header, Sink, SnapshotFiles};

impl Group {
    pub(crate) fn files(&self) -> SnapshotFiles {
        SnapshotFiles::new(&self.settings.directory, &self.name)
    }

    /// Writes a snapshot under a temporary name. This blocks, but gives up if the group stops.
    pub(crate) fn draft(
        &self,
        header: Header,
        ledger: &Ledger,
        write_body: impl FnOnce(&mut Sink<'_>) -> io::Result<()>,
    ) -> Result<Draft> {
        self.files()
            .draft(header, ledger, &|| self.check_running(), write_body)
    }

    /// Returns the configuration at the index of the stored snapshot, while that is being loaded.
    pub(crate) fn snapshot_configuration(&self) -> Result<Configuration> {
        // The record has the configuration at the start of the log, which may precede its index.
        let snapshot = self.storage.snapshot.load();
        let log = self.storage.log.load();
        let covered = log.iter().take((snapshot.index - snapshot.from) as usize);
        let changes = covered
            .filter(|entry| !entry.change.is_empty())
            .cloned()
            .collect();

        self.constants
            .newest(&snapshot.configuration, &changes)
            .map_err(Error::bug)
    }

    pub(crate) fn is_snapshot_due(&self) -> bool {
        let unsaved_bytes = self.snapshots.unsaved_bytes.load(Ordering::Relaxed);
        let file_bytes = self.snapshots.file_bytes.load(Ordering::Relaxed);
        unsaved_bytes > self.settings.snapshot_bytes.max(file_bytes.cast_signed())
    }

    /// Waits until the group's snapshot has every entry that was applied before this call.
    pub(crate) async fn take_snapshot(&self) -> Result<()> {
        self.snapshot_reply(self.snapshots.request_save()).await
    }

    /// Returns the current snapshot, which must exist, with a file from which any node can load it.
    pub(crate) async fn export(&self) -> Result<Export> {
        self.snapshot_reply(self.snapshots.request_export()).await
    }

    async fn snapshot_reply<T>(&self, reply: oneshot::Receiver<Result<T>>) -> Result<T> {
        tokio::select! {
            biased;
            reason = self.stopped() => Err(reason),
            Ok(result) = reply => result,
        }
    }

    /// Shows the `result` of an attempt to write or load a snapshot in the status, and logs each new failure.
    pub(crate) fn report_snapshot(&self, result: &Result<()>) {
        let failure = result.as_ref().err().map(ToString::to_string);
        let previous = std::mem::replace(&mut *self.snapshots.error.lock(), failure.clone());

        if let Some(failure) = failure.filter(|failure| Some(failure) != previous.as_ref()) {
            tracing::warn!(
                group = self.name,
                "a snapshot has failed, and will be tried again: {failure}"
            );
        }
    }
}
