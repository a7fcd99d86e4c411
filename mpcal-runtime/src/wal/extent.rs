//! References to changes that stay in the log's files until they are decoded.
//!
//! Recovery would otherwise hold the whole history of a large value in memory, which can be several times its size.

use std::io::{self, BufReader, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;

use super::files::with_path;
use super::read::damaged;
use super::record::crc32;
use crate::host::{Access, Disk, DiskFile};

type Reader = BufReader<Box<dyn DiskFile>>;

/// An open file of a log. It stays readable after recovery or a compaction has replaced it.
#[derive(Debug)]
pub(super) struct SourceFile {
    path: PathBuf,
    /// The reader and its offset, which is unknown after an error.
    reader: Mutex<(Reader, Option<u64>)>,
}

impl SourceFile {
    pub(super) fn open(disk: &dyn Disk, path: &Path) -> io::Result<Arc<Self>> {
        let file = disk.open(path, Access::Read).map_err(with_path(path))?;
        Ok(Arc::new(Self {
            path: path.to_owned(),
            reader: Mutex::new((BufReader::new(file), Some(0))),
        }))
    }

    fn read_at(&self, start: u64, bytes: &mut [u8]) -> io::Result<()> {
        let (reader, offset) = &mut *self.reader.lock();

        // A relative seek keeps the buffer, which usually holds the next change.
        match offset.take() {
            Some(offset) => reader.seek_relative(start.wrapping_sub(offset).cast_signed())?,
            None => _ = reader.seek(SeekFrom::Start(start))?,
        }
        reader.read_exact(bytes)?;

        *offset = Some(start + bytes.len() as u64);
        Ok(())
    }
}

/// A byte offset in a file of a log.
#[derive(Clone, Copy)]
pub(super) struct FileOffset<'f> {
    pub(super) file: &'f Arc<SourceFile>,
    pub(super) offset: u64,
}

impl FileOffset<'_> {
    /// Returns the offset at which `bytes` start if they end at this one.
    pub(super) fn before(self, bytes: &[u8]) -> Self {
        Self {
            offset: self.offset - bytes.len() as u64,
            ..self
        }
    }
}

/// The location and the checksum of one change.
#[derive(Clone, Debug)]
pub(super) struct Extent {
    file: Arc<SourceFile>,
    start: u64,
    length: usize,
    checksum: u32,
}

impl Extent {
    /// Returns the extent of `change`, which ends at `end`.
    pub(super) fn new(change: &[u8], end: FileOffset<'_>) -> Self {
        Self {
            file: end.file.clone(),
            start: end.before(change).offset,
            length: change.len(),
            checksum: crc32(change),
        }
    }

    /// Replaces the contents of `change` with the change.
    pub(super) fn read(&self, change: &mut Vec<u8>) -> io::Result<()> {
        let with_path = with_path(&self.file.path);
        change.resize(self.length, 0);
        self.file.read_at(self.start, change).map_err(&with_path)?;

        if crc32(change) != self.checksum {
            return Err(with_path(damaged(format!(
                "the data at byte {} changed after it was verified",
                self.start
            ))));
        }
        Ok(())
    }
}
