//! The file-backed storage of a log. It appends records to the active segment, and starts a new segment and a
//! compaction when enough records have accumulated.

use std::future::ready;
use std::io::{self, SeekFrom};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures_util::FutureExt;

use super::compact::compact;
use super::compactor::{Compactor, Observer};
use super::cut::LogEnd;
use super::files::{ActiveSegment, LogFiles, OpenedLog, is_shortage, with_path};
use super::presence::Presence;
use super::record::{FILE_HEADER_LEN, FileHeader};
use super::watermark::WatermarkFile;
use super::{BoxedFuture, CompactingStorage, Storage, WalConfig, WalInner};
use crate::host;

/// The number of zero bytes that are preallocated after the records. Overwriting them leaves the file's length
/// unchanged, so the fsync need not update that metadata.
const PREALLOCATED_BYTES: u64 = 1 << 20;

/// The storage of a log on disk. It holds the lock that keeps other processes from opening the log.
pub(super) struct LogFile {
    files: LogFiles,
    active: ActiveSegment,
    /// The length in bytes of the active file, including the zeros that are written after the last record to
    /// preallocate space for further records.
    allocated_length: u64,
    /// The counter [`WalInner::length`].
    total_length: Arc<AtomicU64>,
    compact_at: u64,
    compactor: Compactor,
    /// The sequence number of the last record that the log held when it was opened.
    opened_at: u64,
    pub(super) watermark: Option<WatermarkFile>,
    presence: Presence,
    _lock: Box<dyn Send>,
}

impl LogFile {
    pub(super) fn new(
        files: LogFiles,
        opened: OpenedLog,
        inner: &WalInner,
        config: &WalConfig,
        observer: Observer,
        lock: Box<dyn Send>,
    ) -> Self {
        let OpenedLog {
            active,
            active_path,
            snapshot_length,
            bytes_since_snapshot,
            ..
        } = opened;
        let compact_at = config.compact_at;
        let allocated_length = active.length;
        let mut compactor = Compactor::new(files.clone(), compact_at, observer);
        compactor.reset(snapshot_length, bytes_since_snapshot);
        Self {
            presence: Presence::new(&files, active_path == files.first()),
            files,
            active,
            allocated_length,
            total_length: inner.length.clone(),
            compact_at,
            compactor,
            opened_at: inner.flushed(),
            watermark: None,
            _lock: lock,
        }
    }

    /// Returns the header of the file to which records are appended.
    pub(super) fn header(&self) -> &FileHeader {
        &self.active.header
    }

    /// Makes the checks of the log's presence cover the recovered records. A simulated disk has no such checks.
    pub(super) fn watch_recovered(&mut self) -> io::Result<()> {
        if !host::is_os() {
            return Ok(());
        }
        self.presence.read_end(&self.active)
    }

    /// Rewrites the whole log as one snapshot with the schema number `schema`.
    pub(super) fn rewrite(&mut self, inner: &WalInner, schema: u32) -> io::Result<()> {
        let last = inner.flushed();
        let header = FileHeader {
            older_format: None,
            schema,
            after: last,
            until: last,
            ..self.active.header
        };
        // Every record is already flushed, so the compaction completes without waiting.
        let result = compact(inner, &self.files, header, &mut || true, ready(())).now_or_never();
        let snapshot_length = result.ok_or(io::ErrorKind::WouldBlock)??;
        let header = FileHeader {
            snapshot_length,
            ..header
        };
        self.active = ActiveSegment::at(
            &*self.files.disk,
            self.files.first(),
            header,
            FILE_HEADER_LEN as u64 + snapshot_length,
        )?;
        self.presence.start_file(true);
        self.total_length.store(snapshot_length, Ordering::Relaxed);
        self.allocated_length = self.active.length;
        self.compactor.reset(snapshot_length, 0);
        Ok(())
    }

    /// Writes `bytes` after the records of the active file.
    fn write_records(&mut self, bytes: &[u8]) -> io::Result<()> {
        if let Err(error) = self.active.file.write_all(bytes) {
            // A second attempt must overwrite the part that was written.
            let rewound = self.active.file.seek(SeekFrom::Start(self.active.length));
            return Err(if rewound.is_ok() {
                error
            } else {
                io::Error::other(error)
            });
        }

        let length = bytes.len() as u64;
        self.active.length += length;
        self.total_length.fetch_add(length, Ordering::Relaxed);
        self.presence.record_append(bytes, self.active.length);

        let ahead = PREALLOCATED_BYTES.min(self.compact_at);
        if self.active.length > self.allocated_length {
            self.allocated_length = self.active.length;
            // Preallocation does not pay after a large write, whose fsync is slow anyway.
            if length < ahead / 8 {
                self.preallocate(ahead)?;
            }
        }
        Ok(())
    }

    /// Writes up to `length` zeros after the records. They only save time, so a lack of room for them is no error.
    fn preallocate(&mut self, length: u64) -> io::Result<()> {
        // A write beyond the process's limit raises `SIGXFSZ`, which kills the process by default.
        let limit = host::file_size_limit().filter(|_| host::is_os());
        let room = limit.map_or(length, |limit| limit.saturating_sub(self.active.length));

        match write_zeros(&mut *self.active.file, length.min(room) as usize) {
            Err(error) if is_shortage(&error) || error.kind() == io::ErrorKind::FileTooLarge => {}
            written => written?,
        }

        // The records are written, so an error must not lead to a second attempt.
        let rewound = self.active.file.seek(SeekFrom::Start(self.active.length));
        rewound.map_err(io::Error::other)?;
        self.allocated_length += length;
        Ok(())
    }

    /// Prefixes `error` with the path of the active file.
    fn of_active_file(&self, error: io::Error) -> io::Error {
        with_path(&self.presence.path_of(&self.active))(error)
    }

    /// Starts a new log file (segment) for the records after the sequence number `last`, so that the older files can be
    /// compacted. Returns the file header that the compaction's snapshot must use.
    fn start_segment(&mut self, last: u64) -> io::Result<FileHeader> {
        let header = FileHeader {
            older_format: None,
            snapshot_length: 0,
            after: last,
            until: last,
            ..self.active.header
        };
        let number = header.number + 1;
        self.active = self.files.create(
            &self.files.segment_path(number),
            FileHeader { number, ..header },
        )?;
        self.presence.start_file(false);
        self.allocated_length = self.active.length;
        Ok(header)
    }
}

impl Storage for LogFile {
    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        // A log of an older format stays readable by its release until its first record is appended.
        if self.active.header.older_format.is_some() && !bytes.is_empty() {
            self.start_segment(self.opened_at)?;
        }
        let written = self.write_records(bytes);
        written.map_err(|error| self.of_active_file(error))
    }

    fn flush(&mut self) -> io::Result<()> {
        let synced = self.active.file.sync();
        synced.map_err(|error| self.of_active_file(error))
    }
}

fn write_zeros(file: &mut dyn host::DiskFile, length: usize) -> io::Result<()> {
    // Linux caches one large write in one large folio, all of whose blocks each later append and fsync would visit.
    let chunk_length = if host::is_os() { 32 << 10 } else { length };
    vec![0; length]
        .chunks(chunk_length)
        .try_for_each(|chunk| file.write_all(chunk))
}

impl CompactingStorage for LogFile {
    fn record_growth(&mut self, plain_length: u64) {
        self.compactor.bytes_since_snapshot += plain_length;
    }

    fn record_flush(&mut self, position: u64) -> io::Result<()> {
        self.watermark
            .as_mut()
            .map_or(Ok(()), |file| file.advance(&self.active.header, position))
    }

    fn check_presence(&mut self) -> io::Result<bool> {
        self.presence.check(&self.active)
    }

    fn compact(&mut self, inner: &Arc<WalInner>) -> io::Result<()> {
        if !self.compactor.should_start(inner) {
            return Ok(());
        }
        match self.start_segment(inner.flushed()) {
            Ok(header) => self.compactor.start(inner, header),
            Err(error) if is_shortage(&error) => self.compactor.decline(inner, &error),
            Err(error) => return Err(error),
        }
        Ok(())
    }

    fn is_due(&self) -> bool {
        self.compactor.is_due()
    }

    fn end(&self, position: u64) -> Option<LogEnd> {
        Some(LogEnd::of_files(&self.files, &self.active, position))
    }

    fn rewrite_stopped(&mut self, log: &WalInner) -> io::Result<()> {
        self.rewrite(log, self.active.header.schema)
    }

    fn cancel_compaction(&mut self) -> bool {
        self.compactor.cancel()
    }

    fn join_compaction(&mut self) -> BoxedFuture<'_> {
        Box::pin(self.compactor.join())
    }
}

impl Drop for LogFile {
    fn drop(&mut self) {
        // Trimming the preallocated zeros is cosmetic, because recovery ignores them.
        let _ = self.active.file.set_length(self.active.length);
    }
}
