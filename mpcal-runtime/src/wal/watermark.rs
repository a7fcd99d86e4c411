//! The watermark of a log: the position of its last flush, which is stored in a file of its own.
//!
//! The file is overwritten after each flush, within one sector and without an fsync. After a power loss it may be
//! behind the log, but never ahead of it. A log that ends before its watermark has therefore lost flushed records.

use std::io::{self, Read};
use std::path::PathBuf;

use super::files::{LogFiles, OpenedLog, with_path};
use super::read::damaged;
use super::record::{FileHeader, crc32, number};
use crate::host::{Access, DiskFile};

/// The first bytes of the file, which end in the version of its format.
const MAGIC: &[u8; 8] = b"mpcalwm1";
/// The length of the file: the magic bytes, the fields of a [`Watermark`] and a checksum.
const LENGTH: usize = 36;

/// A position up to which a log has been flushed.
pub(super) struct Watermark {
    /// The nonce of the log.
    nonce: u64,
    /// The number of the segment that was flushed.
    segment: u64,
    position: u64,
}

impl Watermark {
    fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(LENGTH);
        bytes.extend(MAGIC);
        for field in [self.nonce, self.segment, self.position] {
            bytes.extend(field.to_le_bytes());
        }

        bytes.extend(crc32(&bytes).to_le_bytes());
        bytes
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let field = |offset| number(bytes, offset).map(u64::from_le_bytes);
        let watermark = Self {
            nonce: field(8)?,
            segment: field(16)?,
            position: field(24)?,
        };
        (watermark.encode() == bytes).then_some(watermark)
    }
}

/// The content of the watermark's file when the log is opened.
pub(super) enum StoredWatermark {
    Absent,
    Corrupt,
    Valid(Watermark),
}

fn path(files: &LogFiles) -> PathBuf {
    files.with_suffix("flushed")
}

/// Reads the watermark. Fails if there is one but no log, so that no empty log is created in its place.
pub(super) fn read(files: &LogFiles) -> io::Result<StoredWatermark> {
    let path = path(files);
    if !files.disk.exists(&path)? {
        return Ok(StoredWatermark::Absent);
    }
    if !files.disk.exists(files.first())? {
        let log = files.first().display();
        return Err(damaged(format!(
            "the log file {log} is missing, but its watermark {} exists",
            path.display()
        )));
    }

    let mut bytes = Vec::new();
    let file = files
        .disk
        .open(&path, Access::Read)
        .map_err(with_path(&path))?;
    file.take(LENGTH as u64)
        .read_to_end(&mut bytes)
        .map_err(with_path(&path))?;
    Ok(Watermark::decode(&bytes).map_or(StoredWatermark::Corrupt, StoredWatermark::Valid))
}

impl StoredWatermark {
    /// Fails if `log` lacks records that were flushed.
    pub(super) fn check(&self, files: &LogFiles, log: &OpenedLog) -> io::Result<()> {
        let path = path(files);
        let path = path.display();
        let header = &log.active.header;

        let problem = match self {
            Self::Absent => return Ok(()),
            Self::Corrupt if log.contents.torn > 0 => {
                format!(
                    "{} ends within a record, and its watermark {path} is corrupt",
                    log.active_path.display()
                )
            }
            Self::Corrupt => {
                tracing::warn!("replacing the corrupt watermark {path}");
                return Ok(());
            }
            Self::Valid(watermark) if watermark.nonce != header.nonce => {
                format!(
                    "{} and the watermark {path} belong to different logs",
                    files.first().display()
                )
            }
            Self::Valid(watermark) if watermark.position <= log.contents.last => return Ok(()),
            Self::Valid(watermark) if watermark.segment > header.number => format!(
                "{} is missing or empty, but {path} shows that records were flushed to it",
                files.segment_path(watermark.segment).display()
            ),
            Self::Valid(watermark) => format!(
                "{} is truncated, damaged or an old copy: it ends at record {}, but {path} shows that record {} was \
                 flushed",
                log.active_path.display(),
                log.contents.last,
                watermark.position
            ),
        };
        Err(damaged(problem))
    }
}

/// The open file of a log's watermark.
pub(super) struct WatermarkFile {
    file: Box<dyn DiskFile>,
    path: PathBuf,
}

impl WatermarkFile {
    /// Opens or creates the file for a recovered log, whose last record has the position `last` and follows `header`.
    pub(super) fn open(
        files: &LogFiles,
        stored: &StoredWatermark,
        header: &FileHeader,
        last: u64,
    ) -> io::Result<Self> {
        let path = path(files);
        // The last record may be a flush marker, which a crash during the next recovery is allowed to lose.
        let position = last.saturating_sub(1);

        if let StoredWatermark::Valid(watermark) = stored {
            let file = files.disk.open(&path, Access::Write);
            let file = file.map_err(with_path(&path))?;
            let mut opened = Self { file, path };
            opened.advance(header, position.max(watermark.position))?;
            return Ok(opened);
        }

        // The rename ensures that a crash leaves a valid watermark or none.
        let temporary = files.temporary_path();
        let file = files.disk.open(&temporary, Access::Create);
        let file = file.map_err(with_path(&temporary))?;
        let mut created = Self { file, path };
        created.advance(header, position)?;
        created.file.sync().map_err(with_path(&temporary))?;

        let renamed = files.disk.rename(&temporary, &created.path);
        renamed.map_err(with_path(&temporary))?;
        files.sync()?;
        Ok(created)
    }

    /// Records that the segment with the given header has been flushed up to `position`.
    pub(super) fn advance(&mut self, header: &FileHeader, position: u64) -> io::Result<()> {
        let watermark = Watermark {
            nonce: header.nonce,
            segment: header.number,
            position,
        };
        self.file.rewind().map_err(with_path(&self.path))?;
        let written = self.file.write_all(&watermark.encode());
        written.map_err(with_path(&self.path))
    }
}
