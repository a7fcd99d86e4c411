//! A streaming reader for the files of a log.
//!
//! The input is each file with its header. The output is the content of every resource, and the offset at which the
//! valid records end. The reader distinguishes a torn tail, which it skips, from corruption, which is an error.

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::sync::Arc;

use super::WalConfig;
use super::batch;
use super::byte_migration::{flatten_all, migrate_content};
use super::content::ResourceContent;
use super::entry::take_framed;
use super::extent::{FileOffset, Source, SourceFile, Span};
use super::record::{
    FILE_HEADER_LEN, FileHeader, Positions, RECORD_HEADER_LEN, RecordHeader, is_torn, is_zero,
    take_entry, total_length,
};
use crate::base::shard_name;

/// The data that was read from a log's files.
#[derive(Debug, Default)]
pub(super) struct LogContents {
    /// The content of each resource, by name.
    pub(super) resources: BTreeMap<String, ResourceContent>,
    /// The sequence number of the last valid record in the log.
    pub(super) last: u64,
    /// The number of bytes at the end of the log that are discarded, because a crash left them partly written.
    pub(super) torn: u64,
    /// The length in bytes that the records after the snapshot would have without packing.
    pub(super) plain_length: u64,
    /// The length in bytes of the snapshot and the valid records, as they are stored.
    pub(super) length: u64,
}

/// The minimum number of bytes per read from a file.
const READ_BUFFER_BYTES: usize = 1 << 20;

/// Returns an `InvalidData` error for a corrupt log.
pub(super) fn damaged(message: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, message.into())
}

fn unreadable(position: u64) -> io::Error {
    damaged(format!("cannot decode the record at position {position}"))
}

/// Checks that this program can read a log that was written with the schema number `stored`. The number must equal
/// `config.schema`, unless the user has set the hook `config.migrate` to convert the stored bytes.
pub(super) fn check_schema_number(stored: u32, config: &WalConfig) -> io::Result<()> {
    if stored != config.schema && config.migrate.is_none() {
        return Err(damaged(format!(
            "the log has schema number {stored}, not {}, and there is no migration: set `WalConfig::migrate`",
            config.schema
        )));
    }
    Ok(())
}

/// A buffered, sequential reader for one file of a log.
pub(super) struct LogReader<R> {
    source: R,
    /// The read buffer. The bytes from `start` on have not been consumed yet.
    bytes: Vec<u8>,
    start: usize,
    /// The file offset of the first unconsumed byte.
    pub(super) at: u64,
    length: u64,
}

impl<R: Read> LogReader<R> {
    /// Creates a reader for a file of `length` bytes.
    pub(super) fn new(source: R, length: u64) -> Self {
        Self {
            source,
            bytes: Vec::new(),
            start: 0,
            at: 0,
            length,
        }
    }

    /// Returns the next bytes without consuming them: at least `min_length` bytes, unless the file ends earlier.
    fn peek(&mut self, min_length: usize) -> io::Result<&[u8]> {
        if self.bytes.len() - self.start < min_length {
            self.bytes.drain(..self.start);
            self.start = 0;
            let missing = min_length - self.bytes.len();
            self.source
                .by_ref()
                .take(missing.max(READ_BUFFER_BYTES) as u64)
                .read_to_end(&mut self.bytes)?;
        }
        Ok(&self.bytes[self.start..])
    }

    fn skip(&mut self, count: usize) {
        self.start += count;
        self.at += count as u64;
    }

    /// Reads and validates the file header.
    pub(super) fn header(&mut self) -> io::Result<FileHeader> {
        let header = FileHeader::read(self.peek(FILE_HEADER_LEN)?).map_err(damaged)?;
        self.skip(FILE_HEADER_LEN);
        if header.snapshot_length > self.length - self.at {
            return Err(damaged(format!(
                "the file is truncated: it has {} bytes, but its snapshot alone needs {}",
                self.length, header.snapshot_length
            )));
        }
        Ok(header)
    }

    /// Returns `true` if a crash interrupted the file's creation: the file is shorter than a header, or all zeros.
    pub(super) fn is_half_created(&mut self) -> io::Result<bool> {
        let bytes = self.peek(FILE_HEADER_LEN)?;
        let cut = bytes.len() < FILE_HEADER_LEN;
        Ok(cut || (is_zero(&bytes[..FILE_HEADER_LEN]) && self.is_zero()?))
    }

    fn is_zero(&mut self) -> io::Result<bool> {
        loop {
            let bytes = self.peek(READ_BUFFER_BYTES)?;
            if bytes.is_empty() || !is_zero(bytes) {
                return Ok(bytes.is_empty());
            }
            let count = bytes.len();
            self.skip(count);
        }
    }

    /// Returns the header and total length of the next record without consuming it, or the reason why it is invalid.
    fn record(&mut self, nonce: u64) -> io::Result<Result<(RecordHeader, usize), RecordFault>> {
        let at = self.at;
        let left = self.length - self.at;
        let bytes = self.peek(RECORD_HEADER_LEN)?;
        if bytes.len() < RECORD_HEADER_LEN {
            return Ok(Err(RecordFault::Torn));
        }
        let Some(head) = RecordHeader::read(nonce, bytes) else {
            return Ok(Err(RecordFault::within(at, &bytes[..RECORD_HEADER_LEN])));
        };
        let total_length = head
            .total_length()
            .filter(|n| *n <= left)
            .and_then(|n| usize::try_from(n).ok());
        let Some(total_length) = total_length else {
            return Ok(Err(RecordFault::Torn));
        };
        let Some(record) = self.peek(total_length)?.get(..total_length) else {
            return Ok(Err(RecordFault::Torn));
        };
        if head.body(nonce, record).is_none() {
            return Ok(Err(RecordFault::within(at, record)));
        }
        Ok(Ok((head, total_length)))
    }

    /// Reads the file from its start, and fails unless its snapshot and its records up to the position `last` and
    /// the byte offset `end` are valid.
    pub(super) fn check_until(&mut self, last: u64, end: u64) -> io::Result<()> {
        let header = self.header()?;
        let snapshot_end = FILE_HEADER_LEN as u64 + header.snapshot_length;
        let mut position = header.after;
        while self.at < snapshot_end.max(end) || position < last {
            let at = self.at;
            let is_snapshot = at < snapshot_end;
            match self.record(header.nonce)? {
                Ok((head, length)) if is_snapshot || head.positions.first == position + 1 => {
                    position += if is_snapshot { 0 } else { head.positions.count };
                    self.skip(length);
                }
                Ok(_) | Err(_) => return Err(damaged(format!("byte {at} starts no valid record"))),
            }
        }
        Ok(())
    }

    /// Scans the bytes after the last valid record.
    ///
    /// `last` is the sequence number of that record. Returns the offset at which the non-zero bytes end, and a flag.
    /// The flag is `true` if the scan finds a record header that proves that the log was flushed beyond `last`. The
    /// invalid bytes are then corruption, and not a torn write.
    fn scan_tail(&mut self, nonce: u64, last: u64) -> io::Result<(u64, bool)> {
        let mut end = self.at;
        let mut was_flushed = false;
        loop {
            let at = self.at;
            let bytes = self.peek(READ_BUFFER_BYTES)?;
            if let Some(last) = bytes.iter().rposition(|b| *b != 0) {
                end = at + last as u64 + 1;
            }
            was_flushed |= bytes
                .windows(RECORD_HEADER_LEN)
                .step_by(8)
                .any(|bytes| RecordHeader::reports_flush(nonce, bytes, last));
            // Overlap the reads, because a record header may span two of them.
            let count = bytes.len().saturating_sub(RECORD_HEADER_LEN - 8) / 8 * 8;
            if count == 0 {
                return Ok((end, was_flushed));
            }
            self.skip(count);
        }
    }
}

/// The reading of a file whose records are all complete, as in a replica's store.
#[cfg(feature = "replicas")]
impl<'f> LogReader<io::Take<&'f mut dyn crate::host::DiskFile>> {
    /// Creates a reader for the bytes of `file` from `offset` to `end`.
    pub(super) fn resume(
        file: &'f mut dyn crate::host::DiskFile,
        offset: u64,
        end: u64,
    ) -> io::Result<Self> {
        file.seek(io::SeekFrom::Start(offset))?;
        Ok(Self {
            at: offset,
            ..Self::new(file.take(end - offset), end)
        })
    }

    /// Passes the position, the resource's name and the change of each entry to `visit`, and returns the last position. The
    /// records follow the position `after`, or belong to a snapshot if that is `None`.
    pub(super) fn for_each_change(
        &mut self,
        nonce: u64,
        after: Option<u64>,
        visit: &mut dyn FnMut(u64, &str, &[u8]),
    ) -> io::Result<u64> {
        let mut last = after.unwrap_or(0);
        let mut unpacked = Vec::new();
        while self.at < self.length {
            let is_next = |head: &RecordHeader| after.is_none() || head.positions.first == last + 1;
            let Some((head, length)) = self.record(nonce)?.ok().filter(|it| is_next(&it.0)) else {
                return Err(damaged(format!(
                    "the record at byte {} is corrupt",
                    self.at
                )));
            };

            let body = &self.peek(length)?[RECORD_HEADER_LEN..][..head.length as usize];
            let visited =
                batch::for_each_body(body, head.positions, &mut unpacked, |at, mut rest| {
                    while !rest.is_empty() {
                        let (name, change) = take_entry(&mut rest)?;
                        visit(at, name, change);
                    }
                    Some(())
                });
            visited.ok_or_else(|| unreadable(head.positions.first))?;

            last = head.positions.last();
            self.skip(length);
        }
        Ok(last)
    }
}

/// The reason why the bytes at some offset are not a valid record.
enum RecordFault {
    /// The record is incomplete in a way that a crash during a write can explain.
    Torn,
    /// The record is invalid in a way that no crash can explain, so the file is corrupt.
    Damaged,
}

impl RecordFault {
    fn within(from: u64, bytes: &[u8]) -> Self {
        if is_torn(from, bytes) {
            Self::Torn
        } else {
            Self::Damaged
        }
    }
}

impl LogContents {
    /// Adds the records of a file whose header has been read, and returns the offset after the last record.
    ///
    /// `next` is the sequence number of the last record that this file must hold, because the following segment
    /// continues from there. It is `None` if no segment follows.
    pub(super) fn read<R: Read>(
        &mut self,
        reader: &mut LogReader<R>,
        file: &Arc<SourceFile>,
        header: &FileHeader,
        next: Option<u64>,
    ) -> io::Result<u64> {
        let snapshot_end = FILE_HEADER_LEN as u64 + header.snapshot_length;
        self.last = header.after;
        let mut unpacked = Vec::new();
        let end = loop {
            let at = reader.at;

            // The following segment holds every record after `next`. Here, only preallocated zeros can remain, or a
            // tail that recovery has copied to that segment and that must not be applied twice.
            if at == reader.length || (at >= snapshot_end && next == Some(self.last)) {
                break at;
            }

            match reader.record(header.nonce)? {
                Ok((head, total_length))
                    if at < snapshot_end || head.positions.first == self.last + 1 =>
                {
                    let record = reader.peek(total_length)?;
                    let body = &record[RECORD_HEADER_LEN..][..head.length as usize];
                    let start = at + RECORD_HEADER_LEN as u64;
                    let is_snapshot = at < snapshot_end;

                    let plain_length = if head.positions.count == 1 {
                        let end = FileOffset {
                            source: Source::File(file),
                            offset: start + head.length,
                        };
                        self.record(body, end, head.positions.first, is_snapshot)?;
                        total_length as u64
                    } else {
                        batch::unpack(body, &mut unpacked)
                            .filter(|()| !is_snapshot)
                            .ok_or_else(|| unreadable(head.positions.first))?;
                        let span = Arc::new(Span::new(file, start, body));
                        self.packed_records(&unpacked, &span, head.positions)?
                    };

                    if !is_snapshot {
                        self.last = head.positions.last();
                        self.plain_length += plain_length;
                    }
                    self.length += total_length as u64;
                    reader.skip(total_length);
                }
                Err(RecordFault::Torn) if at >= snapshot_end => {
                    // Damage can look like a torn write. If a later record reports this one as flushed, it may have
                    // been acknowledged, and must not be discarded.
                    let (end, was_flushed) = reader.scan_tail(header.nonce, self.last)?;
                    if was_flushed {
                        return Err(damaged(format!("the record at byte {at} is corrupt")));
                    }
                    self.torn += end - at;
                    break at;
                }
                Ok(_) | Err(_) => {
                    return Err(damaged(format!("the record at byte {at} is corrupt")));
                }
            }
        };

        // A segment starts only after the records before it are flushed, so no crash explains a gap.
        if next.is_some_and(|next| next != self.last) {
            return Err(damaged(format!("the record at byte {end} is corrupt")));
        }
        Ok(end)
    }

    /// Converts each resource's stored bytes by calling the user's hook `config.migrate`. `stored` is the schema number
    /// with which the bytes were written. Does nothing if that number equals `config.schema`, or if there is no hook.
    pub(super) fn migrate(&mut self, stored: u32, config: &WalConfig) -> io::Result<()> {
        let Some(hook) = config.migrate.filter(|_| stored != config.schema) else {
            return Ok(());
        };

        self.resources
            .values_mut()
            .try_for_each(ResourceContent::load)?;
        flatten_all(&mut self.resources).map_err(damaged)?;

        for (name, content) in &mut self.resources {
            // The hook knows a resource by its name in shard 0.
            let name = shard_name::unqualify(name).unwrap_or(name);
            *content = migrate_content(name, stored, content, hook).map_err(damaged)?;
        }
        Ok(())
    }

    /// Replays the records whose `bodies` were unpacked from `span`. Returns their length without packing.
    fn packed_records(
        &mut self,
        bodies: &[u8],
        span: &Arc<Span>,
        positions: Positions,
    ) -> io::Result<u64> {
        let mut rest = bodies;
        let mut length = 0;
        for position in positions.first..=positions.last() {
            let body = take_framed(&mut rest).ok_or_else(|| unreadable(position))?;
            let end = FileOffset {
                source: Source::Packed(span),
                offset: (bodies.len() - rest.len()) as u64,
            };
            self.record(body, end, position, false)?;
            length += total_length(body);
        }

        if !rest.is_empty() {
            return Err(unreadable(positions.last()));
        }
        Ok(length)
    }

    /// Replays one log record: appends each change in the record to the data read so far for the changed resource.
    /// `rest` is the record's body, which ends at `end`, and `position` is its sequence number.
    ///
    /// A change is skipped if the resource's snapshot was taken at or after `position`, because the snapshot then
    /// includes the change.
    fn record(
        &mut self,
        mut rest: &[u8],
        end: FileOffset<'_>,
        position: u64,
        is_snapshot: bool,
    ) -> io::Result<()> {
        while !rest.is_empty() {
            let unreadable = || unreadable(position);
            let (name, change) = take_entry(&mut rest).ok_or_else(unreadable)?;
            if !self.resources.contains_key(name) {
                self.resources
                    .insert(name.to_owned(), ResourceContent::default());
            }
            let content = self.resources.get_mut(name).ok_or_else(unreadable)?;
            if is_snapshot {
                content.snapshot_position = position;
            } else if position <= content.snapshot_position {
                continue;
            }
            content
                .add_from(change, Some(end.before(rest)))
                .ok_or_else(|| {
                    damaged(format!(
                        "the log has a delta for `{name}` but no base value"
                    ))
                })?;
        }
        Ok(())
    }
}
