//! Log compaction: writing a snapshot that replaces the old files, while critical sections keep committing to a new
//! segment.
//!
//! The snapshot is fuzzy: each resource is captured separately, under its commit lock, together with the log's last
//! position. No record for the resource can be appended meanwhile, so the captured value contains exactly the
//! resource's changes up to that position.
//!
//! The snapshot replaces the first file only after all those positions are on disk. Otherwise a crash could keep a
//! section's write to one resource and lose its write to another. A crash before the rename leaves the old files
//! intact, and a crash after it leaves obsolete segments that recovery removes.

use std::io;

use tokio::sync::oneshot;

use super::catalog::CatalogEntry;
use super::entry::Entry;
use super::files::{LogFiles, with_path};
use super::record::{self, FILE_HEADER_LEN, FileHeader};
use super::{Wal, WalInner};
use crate::host::{Access, DiskFile};

/// The number of snapshot bytes that are buffered before each write.
const WRITE_BATCH_BYTES: usize = 1 << 20;

/// The number of snapshot bytes between two fsyncs. Syncing in small steps keeps the log's own fsyncs from stalling.
const SYNC_INTERVAL_BYTES: u64 = 4 << 20;

/// The name in the records that only wake the writer thread. It never has a value.
const REQUEST_NAME: &str = "compaction/request";

/// The header of a finished snapshot that the replicas are to install, and the channel for the outcome.
pub(super) type Upload = (FileHeader, oneshot::Sender<io::Result<()>>);

impl Wal {
    /// Compacts the log now, and waits until the obsolete files are removed. Critical sections keep committing.
    ///
    /// A log compacts itself as it grows, and some time after a large deletion. Call this to free disk space at once.
    ///
    /// # Errors
    /// Fails if the snapshot cannot be written, which loses no data, or if the log has failed or is closed.
    ///
    /// # Cancel safety
    /// This method is cancel safe. The compaction continues if the future is dropped.
    pub async fn compact(&self) -> io::Result<()> {
        self.set_paused(false);
        if self.check().is_err() {
            return Err(io::Error::other(self.error().to_string()));
        }
        self.0.request_compaction().await
    }

    /// Deletes the [unclaimed](Self::unclaimed) values `names`. No record can delete a value, so this writes a snapshot
    /// without them. The name of an open resource is ignored.
    ///
    /// # Errors
    /// Fails like [`compact`](Self::compact).
    pub async fn discard(&self, names: &[String]) -> io::Result<()> {
        if names.is_empty() {
            return Ok(());
        }

        tracing::info!(?names, "discarding unused values");
        self.0.catalog.remove_unclaimed(names);
        self.compact().await
    }
}

impl WalInner {
    /// Makes the writer thread start a compaction, and waits for its outcome. This needs no timer.
    pub(super) async fn request_compaction(&self) -> io::Result<()> {
        let (request, outcome) = oneshot::channel();
        self.compaction_requests.lock().push(request);
        self.wake_for_requests();

        // No record has this position, so the wait ends when the log stops.
        let stopped = self.wait_flushed(u64::MAX);
        tokio::select! {
            biased;
            outcome = outcome => {
                outcome.unwrap_or_else(|_| Err(io::Error::other("the compaction could not start")))
            }
            _ = stopped => {
                let reason = self.pending.lock().reason.clone();
                Err(io::Error::other(reason.unwrap_or_else(|| "the log was closed".to_owned())))
            }
        }
    }

    /// Appends the deferred entries, and waits until all records are flushed. Returns `false` if the log stops first.
    async fn commit_deferred(&self) -> bool {
        let append = |due: &[Entry]| {
            let mut pending = self.pending.lock();
            let is_open = !pending.closed;
            if is_open && !due.is_empty() {
                pending.push(due.iter().map(|entry| (&*entry.name, &*entry.change)));
                self.notify_writer(pending);
            }
            is_open
        };
        self.deferred.drain(|_| true, append) && self.wait_flushed(self.committed()).await
    }

    /// Appends a record if a requested compaction has yet to start, because the writer starts one only after a flush.
    pub(super) fn wake_for_requests(&self) {
        if self.compaction_requests.lock().is_empty() {
            return;
        }

        let entry = Entry::descriptor(REQUEST_NAME, &[]);
        let mut pending = self.pending.lock();
        if !pending.closed {
            pending.push(std::iter::once((&*entry.name, &*entry.change)));
            self.notify_writer(pending);
        }
    }
}

/// Compacts the log: writes a snapshot of all resources to a new file, which replaces the log's first file. Then
/// deletes the older log files that the snapshot makes obsolete. Returns the snapshot's length.
///
/// `header` is the header for the new file. This function fills in the header fields that describe the snapshot. It
/// calls `keep_going` between its operations, and cancels the compaction if the result is `false`. It awaits
/// `pause` at the point at which a simulator may crash the node.
pub(super) async fn compact(
    inner: &WalInner,
    files: &LogFiles,
    header: FileHeader,
    keep_going: &mut (dyn FnMut() -> bool + Send),
    pause: impl Future<Output = ()>,
) -> io::Result<u64> {
    let mut result = write_snapshot(inner, files, header, keep_going).await;

    // The snapshot may hold values that a starting node has converted since it paused the log.
    if result.is_ok() && !inner.wait_resumed().await {
        result = Err(io::ErrorKind::Interrupted.into());
    }
    // A follower's standby skips the snapshot, so it would miss a conversion that no record has.
    if result.is_ok() && inner.is_replicated() && !inner.commit_deferred().await {
        result = Err(io::ErrorKind::Interrupted.into());
    }
    let snapshot_length = result
        .inspect_err(|_| drop(files.disk.remove(&files.temporary_path())))
        .map_err(with_path(&files.temporary_path()))?;

    if let Some(uploads) = &inner.uploads {
        let (done, outcome) = oneshot::channel();
        let _ = uploads.send((header, done));
        let uploaded = outcome
            .await
            .unwrap_or_else(|_| Err(io::ErrorKind::Interrupted.into()));
        files.remove(&files.temporary_path())?;
        return uploaded.map(|()| snapshot_length);
    }

    let replace = || files.disk.rename(&files.temporary_path(), files.first());
    files.disk.free_after(files.first(), &replace)?;
    check_cancelled(keep_going)?;
    pause.await;

    // Until the rename is durable, a crash can bring back the old first file, which needs its segments.
    files.sync()?;
    files.remove_until(header.number, keep_going)?;
    Ok(snapshot_length)
}

fn check_cancelled(keep_going: &mut (dyn FnMut() -> bool + Send)) -> io::Result<()> {
    if keep_going() {
        Ok(())
    } else {
        Err(io::Error::new(
            io::ErrorKind::Interrupted,
            "compaction was interrupted because the log is closed",
        ))
    }
}

/// Writes the snapshot to a temporary file, and returns the snapshot's length.
///
/// Before returning, waits until the snapshot and all the log records that it includes are on disk. The caller can then
/// safely rename the temporary file over the log's first file.
pub(super) async fn write_snapshot(
    inner: &WalInner,
    files: &LogFiles,
    header: FileHeader,
    keep_going: &mut (dyn FnMut() -> bool + Send),
) -> io::Result<u64> {
    check_cancelled(keep_going)?;
    let file = files.disk.open(&files.temporary_path(), Access::Create)?;
    let mut snapshot = SnapshotWriter {
        file,
        bytes: vec![0; FILE_HEADER_LEN],
        length: 0,
        unflushed: 0,
        nonce: header.nonce,
        failed: None,
        keep_going,
    };

    let mut until = header.after;
    for name in inner.catalog.all_names() {
        inner.catalog.load(&name)?;
        let (position, descriptor, emit) =
            inner.catalog.with_entry(&name, |entry| match entry {
                CatalogEntry::Live(holder, descriptor) => {
                    let _gate = holder.commit_lock().lock();
                    Ok((inner.committed(), descriptor, holder.capture()))
                }
                CatalogEntry::Unclaimed(content) if content.is_intact() => Ok((
                    inner.committed(),
                    content.descriptor.clone(),
                    Some(content.into_emitter()),
                )),
                CatalogEntry::Unclaimed(_) => Err(io::Error::other(format!(
                "the value of `{name}` is not in memory, because it could not be decoded or encoded"
            ))),
                CatalogEntry::Absent => Ok((0, None, None)),
            })?;
        if descriptor.is_some() || emit.is_some() {
            until = until.max(position);
        }
        // A resource without a value needs its descriptor too, because its first change does not repeat the descriptor.
        if let Some(descriptor) = descriptor {
            snapshot.add(
                &name,
                position,
                &Entry::descriptor(&name, &descriptor).change,
            );
        }
        if let Some(emit) = emit {
            emit(&mut |change| snapshot.add(&name, position, change));
        }
        snapshot.failed.take().map_or(Ok(()), Err)?;
    }

    snapshot.write()?;
    let SnapshotWriter {
        mut file,
        length,
        keep_going,
        ..
    } = snapshot;
    let snapshot_length = length - FILE_HEADER_LEN as u64;
    file.rewind()?;
    file.write_all(
        &FileHeader {
            snapshot_length,
            until,
            older_format: None,
            ..header
        }
        .bytes(),
    )?;
    check_cancelled(keep_going)?;
    file.sync()?;
    check_cancelled(keep_going)?;

    // The captured values may include commits whose other writes are still only in the buffer.
    let is_flushed = inner.wait_flushed(until).await;
    check_cancelled(&mut || is_flushed && keep_going())?;
    Ok(snapshot_length)
}

/// A buffered writer for the records of a snapshot.
struct SnapshotWriter<'k> {
    file: Box<dyn DiskFile>,
    /// The bytes that have not been written yet.
    bytes: Vec<u8>,
    /// The number of bytes written to the file so far.
    length: u64,
    unflushed: u64,
    nonce: u64,
    failed: Option<io::Error>,
    keep_going: &'k mut (dyn FnMut() -> bool + Send),
}

impl SnapshotWriter<'_> {
    fn add(&mut self, name: &str, position: u64, change: &[u8]) {
        if self.failed.is_some() {
            return;
        }
        record::write_snapshot([(name, change)], self.nonce, position, &mut self.bytes);
        if self.bytes.len() >= WRITE_BATCH_BYTES {
            self.failed = self.write().err();
        }
    }

    fn write(&mut self) -> io::Result<()> {
        check_cancelled(self.keep_going)?;
        self.file.write_all(&self.bytes)?;
        self.length += self.bytes.len() as u64;
        self.unflushed += self.bytes.len() as u64;
        self.bytes.clear();
        if self.unflushed >= SYNC_INTERVAL_BYTES {
            self.unflushed = 0;
            self.file.sync()?;
        }
        Ok(())
    }
}
