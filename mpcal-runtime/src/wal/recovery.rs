//! Crash recovery: making the content of a log durable after it has been read and accepted.
//!
//! A process reads the page cache, not the disk. When `fsync` fails, Linux marks the pages clean without writing them,
//! so the next process can read records that no later `fsync` will make durable. Each record holds the last position
//! that was flushed when it was written. The records after the highest such position are the *tail*, and recovery writes
//! them again.
//!
//! The tail may be durable and acknowledged, so it is never overwritten in place, where a crash could tear it. It goes
//! into a temporary file, which is synced and then renamed. A crash at any step leaves the old tail or the complete
//! copy.

use std::io::{self, Read, SeekFrom};

use super::WalConfig;
use super::files::{ActiveSegment, LogFiles, OpenedLog, with_path};
use super::read::damaged;
use super::record::{FILE_HEADER_LEN, FileHeader, RECORD_HEADER_LEN, RecordHeader};
use crate::host::{Access, DiskFile};

/// The size limit in bytes for copying a log file during recovery. A small `WalConfig::compact_at` lowers the limit.
///
/// Recovery must rewrite the tail: the last records, which may not have been flushed. If the bytes before the tail are
/// within the limit, recovery copies the whole file. Otherwise it writes only the tail, to a new segment.
const MAX_COPIED: u64 = 4 << 20;

/// The initial size in bytes of the window in which recovery searches for records that may not have been flushed. The
/// window covers the end of the log's newest file, and grows if it is too small.
const FIRST_WINDOW: u64 = 4096;

impl LogFiles {
    /// Prepares a log for appending after [`open`](Self::open) has read it. Removes obsolete files that a crash left
    /// behind. Then rewrites the log's last records, which may not have been flushed, so that they are durable.
    ///
    /// The rewrite is skipped if opening the log migrated its data. The caller must then write the whole log to a new
    /// file anyway.
    pub(super) fn recover(&self, opened: &mut OpenedLog, config: &WalConfig) -> io::Result<()> {
        // The rename that made old segments obsolete must be durable before their removal can be.
        self.sync()?;
        opened
            .obsolete
            .iter()
            .try_for_each(|path| self.remove(path))?;
        if opened.is_migrated {
            return Ok(());
        }
        let path = opened.active_path.clone();
        self.rewrite_tail(opened, config).map_err(with_path(&path))
    }

    fn rewrite_tail(&self, opened: &mut OpenedLog, config: &WalConfig) -> io::Result<()> {
        let OpenedLog {
            active,
            active_path,
            contents,
            ..
        } = opened;
        let mut source = self.disk.open(active_path, Access::Read)?;
        let tail = Tail::read(&mut *source, active, contents.last)?;
        // The first file gets its name only after it was synced. A segment's header is in doubt until a record follows
        // it.
        let is_expendable = if tail.bytes.is_empty() {
            active_path == self.first()
        } else {
            tail.bytes.len() == RECORD_HEADER_LEN
        };
        if is_expendable {
            // At most an empty record is in doubt, as after a clean shutdown, so a crash here loses no data.
            active.file.set_length(tail.start)?;
            active.file.seek(SeekFrom::Start(tail.start))?;
            active.file.write_all(&tail.bytes)?;
            return active.file.sync();
        }
        // Removing the torn end first frees space for the copy.
        active.file.set_length(active.length)?;
        active.file.sync()?;
        let mut copy = self.disk.open(&self.temporary_path(), Access::Create)?;
        let mut header = active.header;
        // Replacing short files bounds the number of segments that crashes can add between two compactions.
        let start = if tail.start
            <= MAX_COPIED
                .min(config.compact_at / 16)
                .max(FILE_HEADER_LEN as u64)
        {
            source.rewind()?;
            io::copy(&mut source.by_ref().take(tail.start), &mut copy)?
        } else {
            // The reader stops reading a file at the position where the next segment starts, so the old tail can stay.
            header = FileHeader {
                number: header.number + 1,
                snapshot_length: 0,
                after: tail.after,
                until: tail.after,
                ..header
            };
            *active_path = self.segment_path(header.number);
            copy.write_all(&header.bytes())?;
            FILE_HEADER_LEN as u64
        };
        drop(source);
        copy.write_all(&tail.bytes)?;
        copy.sync()?;
        *active = ActiveSegment {
            file: copy,
            header,
            length: start + tail.bytes.len() as u64,
        };
        self.disk.rename(&self.temporary_path(), active_path)?;
        self.sync()
    }
}

/// A copy of the last records of a log, which may not have been flushed before the process stopped. Recovery writes
/// them again to make sure that they are on disk.
struct Tail {
    /// The sequence number of the record that immediately precedes the copied records.
    after: u64,
    /// The byte offset at which the tail starts in its file.
    start: u64,
    bytes: Vec<u8>,
}

impl Tail {
    /// Reads the last records of the log, which may not have been flushed, so that recovery can write them again.
    /// `live` describes the log's newest file, and `last` is the sequence number of its last record. The time taken is
    /// proportional to the size of those records, not of the file.
    fn read(file: &mut dyn DiskFile, live: &ActiveSegment, last: u64) -> io::Result<Self> {
        let records_length = live.length - FILE_HEADER_LEN as u64 - live.header.snapshot_length;
        let mut window_length = FIRST_WINDOW;
        loop {
            window_length = window_length.min(records_length);
            let mut window = vec![0; usize::try_from(window_length).map_err(io::Error::other)?];
            file.seek(SeekFrom::Start(live.length - window_length))?;
            file.read_exact(&mut window)?;
            if let Some((offset, after)) = find_tail(&window, &live.header, last) {
                let bytes = window.split_off(offset);
                return Ok(Self {
                    after,
                    start: live.length - bytes.len() as u64,
                    bytes,
                });
            }
            if window_length == records_length {
                // The kernel has evicted a page that never reached the disk.
                return Err(damaged(
                    "the last records changed while the log was being opened: open the log again",
                ));
            }
            window_length = window_length.saturating_mul(8);
        }
    }
}

/// Walks backwards through the records at the end of `window`, verifying their checksums.
///
/// The *tail* consists of the last records, which are not known to be flushed. Returns the tail's byte offset in
/// `window` and the sequence number of the last record before the tail. Returns `None` if the window does not hold the
/// whole tail.
fn find_tail(window: &[u8], header: &FileHeader, last: u64) -> Option<(usize, u64)> {
    let mut start = window.len();
    let mut position = last;
    let mut last_record = None;
    let is_flushed = |position: u64, last_record: Option<&[u8]>| {
        position == header.after
            || last_record
                .is_some_and(|head| RecordHeader::reports_flush(header.nonce, head, position - 1))
    };
    while !is_flushed(position, last_record) {
        let end = start;
        let record_at = |offset: usize| {
            let record = &window[offset..end];
            let head = RecordHeader::read(header.nonce, record)?;
            let is_next = (head.positions.last(), head.total_length())
                == (position, Some(record.len() as u64));
            (is_next && head.body(header.nonce, record).is_some()).then_some((offset, head))
        };
        let head;
        (start, head) = (0..=end.checked_sub(RECORD_HEADER_LEN)?)
            .rev()
            .step_by(8)
            .find_map(record_at)?;
        last_record.get_or_insert(&window[start..]);
        position -= head.positions.count;
    }
    Some((start, position))
}
