//! The on-disk format of a log file.
//!
//! A file header is followed by records, each aligned to 8 bytes, and optionally by preallocated zeros. A record has a
//! 32-byte header: the body's length, the record's position, the last position that was flushed when the record was
//! written, the body's checksum, and a checksum of these fields. The body is a list of entries, each a length-prefixed
//! name and a length-prefixed change. Record checksums are seeded with the log's nonce, so stored data cannot be
//! mistaken for a record.
//!
//! A [packed](super::batch) record holds several records, and has the position of the first. The upper 16 bits of its
//! length field are their number minus one.
//!
//! A crash can leave *torn* records at the end: either the file ends early, or 512-byte sectors that were never written
//! read as zeros. Torn records were never flushed, and are discarded. Any other invalid data is reported as corruption:
//!
//! * a record that a later record reports as flushed;
//! * any part of the snapshot;
//! * a record that has its full length and no sector of zeros.
//!
//! Corruption that zeroes a whole sector of the last records cannot be distinguished from a crash. The scheme assumes
//! that unwritten sectors read as zeros and not as stale data, which journaling file systems guarantee unless write
//! ordering is disabled.

use super::entry::{frame, take_framed};

pub(super) const MAGIC: &[u8; 8] = b"mpcalwal";

/// The version of the log's file format that this release writes. Each version extends the previous one: 5 added
/// the descriptions of types, 6 added nested deltas, and 7 added packed records.
const VERSION: u32 = 7;

/// The number of bits that a body's length has in the first field of a record header.
const LENGTH_BITS: u32 = 48;

/// The length of a file header: the magic bytes, the format version, the fields of a [`FileHeader`] and a checksum.
pub(super) const FILE_HEADER_LEN: usize = 64;

/// The length in bytes of a log record's header. The header holds the body's length, the record's sequence number, the
/// last sequence number known to be on disk, and checksums of the body and of the header.
pub(super) const RECORD_HEADER_LEN: usize = 32;

/// The size in bytes of a disk sector, which a disk writes atomically.
const SECTOR: usize = 512;

/// The header at the start of each file of a log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct FileHeader {
    /// The version of the file's format, unless it is the current one. An older file can be read without conversion,
    /// but new records are never appended to it.
    pub(super) older_format: Option<u32>,
    /// The value of `WalConfig::schema` with which the file was written.
    pub(super) schema: u32,
    /// The index of this file among the log's numbered files (segments). The log's first file holds a snapshot and is
    /// not a segment. There, this field is the index of the last segment that the snapshot replaces.
    pub(super) number: u64,
    /// The random value that seeds every record checksum of the log.
    pub(super) nonce: u64,
    /// The length in bytes of the snapshot that follows the header.
    ///
    /// Each record of the snapshot belongs to one resource, and carries a log sequence number. The snapshot includes
    /// that resource's changes up to that number.
    pub(super) snapshot_length: u64,
    /// The sequence number of the last log record that precedes this file's own records. Any snapshot at the start of
    /// the file does not count among those records.
    pub(super) after: u64,
    /// A log sequence number up to which all records were on disk when this file was created. If the log ends before
    /// this number, records have been lost.
    pub(super) until: u64,
}

impl FileHeader {
    pub(super) fn bytes(&self) -> Vec<u8> {
        let version = self.older_format.unwrap_or(VERSION);
        let mut bytes = [
            &MAGIC[..],
            &version.to_le_bytes(),
            &self.schema.to_le_bytes(),
        ]
        .concat();
        let numbers = [
            self.number,
            self.nonce,
            self.snapshot_length,
            self.after,
            self.until,
        ];
        bytes.extend(numbers.iter().flat_map(|n| n.to_le_bytes()));
        bytes.extend(crc32(&bytes).to_le_bytes());
        bytes.resize(FILE_HEADER_LEN, 0);
        bytes
    }

    /// Parses a file header. The error describes why the header is invalid.
    pub(super) fn read(bytes: &[u8]) -> Result<Self, String> {
        let version = number(bytes, 8).map_or(0, u32::from_le_bytes);
        // Other formats keep their checksum elsewhere, so trust a small version number without verifying it.
        if bytes.starts_with(MAGIC) && !(4..=VERSION).contains(&version) && version < 16 {
            return Err(format!(
                "the log has format {version}, but this program reads only formats 2 and 4 to {VERSION}"
            ));
        }
        let whole = || {
            Some((
                number(bytes, 12)?,
                [16, 24, 32, 40, 48].map(|at| number(bytes, at)),
            ))
        };
        let (schema, numbers) = whole().ok_or("the file is too short to be a write-ahead log")?;
        let [
            Some(number),
            Some(nonce),
            Some(snapshot_length),
            Some(after),
            Some(until),
        ] = numbers.map(|n| n.map(u64::from_le_bytes))
        else {
            return Err("the file is too short to be a write-ahead log".to_owned());
        };
        let header = Self {
            older_format: (4..VERSION).contains(&version).then_some(version),
            schema: u32::from_le_bytes(schema),
            number,
            nonce,
            snapshot_length,
            after,
            until,
        };
        match bytes.get(..FILE_HEADER_LEN) {
            Some(bytes) if header.bytes() == bytes => Ok(header),
            _ => Err("the file is not a write-ahead log, or its header is corrupt".to_owned()),
        }
    }
}

/// Returns the plain CRC-32 of `bytes`. It is the checksum of file headers, and of logs in the old format 2. Record
/// checksums in the current format differ in that they also cover the log's random nonce.
pub(super) fn crc32(bytes: &[u8]) -> u32 {
    crc32fast::hash(bytes)
}

/// Returns the CRC-32 of some bytes whose CRC-32 is `earlier`, followed by `bytes`.
#[cfg(feature = "replicas")]
pub(super) fn extend_crc32(earlier: u32, bytes: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new_with_initial(earlier);
    hasher.update(bytes);
    hasher.finalize()
}

/// Returns the CRC-32 of the nonce followed by `bytes`.
fn checksum(nonce: u64, bytes: &[u8]) -> [u8; 4] {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&nonce.to_le_bytes());
    hasher.update(bytes);
    hasher.finalize().to_le_bytes()
}

/// The consecutive positions that a record covers. Only a packed record has more than one.
#[derive(Clone, Copy, Debug)]
pub(super) struct Positions {
    pub(super) first: u64,
    pub(super) count: u64,
}

impl Positions {
    pub(super) fn last(self) -> u64 {
        self.first.saturating_add(self.count - 1)
    }
}

/// Appends the body of a record to `out`. Each item of `changes` is a resource's name and an encoded change to it.
pub(super) fn encode_body<'e>(
    changes: impl IntoIterator<Item = (&'e str, &'e [u8])>,
    out: &mut Vec<u8>,
) {
    for (name, change) in changes {
        frame(out, name.as_bytes());
        frame(out, change);
    }
}

/// Returns the length in bytes of the record that has `body`.
pub(super) fn total_length(body: &[u8]) -> u64 {
    (RECORD_HEADER_LEN + body.len().next_multiple_of(8)) as u64
}

/// Appends `body` to `out` as a complete record, with its header and padding. `durable` is the position of the last
/// record that is known to be on disk.
pub(super) fn write(
    body: &[u8],
    nonce: u64,
    positions: Positions,
    durable: u64,
    out: &mut Vec<u8>,
) {
    let start = out.len();
    let size = body.len() as u64 | (positions.count - 1) << LENGTH_BITS;
    for number in [size, positions.first, durable] {
        out.extend(number.to_le_bytes());
    }
    out.extend(checksum(nonce, body));
    let head = checksum(nonce, &out[start..]);
    out.extend(head);

    out.extend(body);
    out.resize(start + total_length(body) as usize, 0);
}

/// Appends a record of a snapshot to `out`. Its `changes` include those of the records up to `position`.
pub(super) fn write_snapshot<'e>(
    changes: impl IntoIterator<Item = (&'e str, &'e [u8])>,
    nonce: u64,
    position: u64,
    out: &mut Vec<u8>,
) {
    let mut body = Vec::new();
    encode_body(changes, &mut body);

    let positions = Positions {
        first: position,
        count: 1,
    };
    write(&body, nonce, positions, position, out);
}

/// Removes the next entry from the front of a record body, and returns its name and change.
pub(super) fn take_entry<'b>(body: &mut &'b [u8]) -> Option<(&'b str, &'b [u8])> {
    Some((
        std::str::from_utf8(take_framed(body)?).ok()?,
        take_framed(body)?,
    ))
}

/// The header of one record.
pub(super) struct RecordHeader {
    /// The length of the record's body in bytes.
    pub(super) length: u64,
    pub(super) positions: Positions,
    checksum: [u8; 4],
}

impl RecordHeader {
    /// Parses a record header. Returns `None` if it is truncated or its checksum is wrong.
    pub(super) fn read(nonce: u64, bytes: &[u8]) -> Option<Self> {
        let bytes = bytes.get(..RECORD_HEADER_LEN)?;
        let size = u64::from_le_bytes(number(bytes, 0)?);
        (checksum(nonce, &bytes[..RECORD_HEADER_LEN - 4]) == bytes[RECORD_HEADER_LEN - 4..])
            .then_some(Self {
                length: size & ((1 << LENGTH_BITS) - 1),
                positions: Positions {
                    first: u64::from_le_bytes(number(bytes, 8)?),
                    count: (size >> LENGTH_BITS) + 1,
                },
                checksum: number(bytes, 24)?,
            })
    }

    /// Returns `true` if `bytes` start with a valid record header that proves that the log was flushed beyond the
    /// sequence number `last`. Every record header stores how far the log had been flushed when the record was written.
    pub(super) fn reports_flush(nonce: u64, bytes: &[u8], last: u64) -> bool {
        let number = |at| number(bytes, at).map_or(0, u64::from_le_bytes);
        let position = number(8);
        let durable = number(16);
        position > durable && durable > last && Self::read(nonce, bytes).is_some()
    }

    /// Returns the record's total length, including its header and padding, or `None` on overflow.
    pub(super) fn total_length(&self) -> Option<u64> {
        self.length
            .checked_next_multiple_of(8)?
            .checked_add(RECORD_HEADER_LEN as u64)
    }

    /// Returns the body of `record`, or `None` if its checksum or padding is wrong.
    pub(super) fn body<'b>(&self, nonce: u64, record: &'b [u8]) -> Option<&'b [u8]> {
        let (body, padding) = record
            .get(RECORD_HEADER_LEN..)?
            .split_at_checked(usize::try_from(self.length).ok()?)?;
        (checksum(nonce, body) == self.checksum && is_zero(padding)).then_some(body)
    }
}

pub(super) fn number<const N: usize>(bytes: &[u8], at: usize) -> Option<[u8; N]> {
    bytes.get(at..at.checked_add(N)?)?.try_into().ok()
}

pub(super) fn is_zero(bytes: &[u8]) -> bool {
    bytes.iter().all(|b| *b == 0)
}

/// Returns `true` if `bytes` look like a write that a crash interrupted, which leaves unwritten disk sectors as zeros.
///
/// `bytes` start at the file offset `from`. They are split at sector boundaries, and the result is `true` if any piece
/// is all zeros.
pub(super) fn is_torn(from: u64, bytes: &[u8]) -> bool {
    let first = (SECTOR - (from % SECTOR as u64) as usize).min(bytes.len());
    let (first, others) = bytes.split_at(first);
    is_zero(first) || others.chunks(SECTOR).any(is_zero)
}
