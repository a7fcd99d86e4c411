//! References to changes that stay in the log's files until they are decoded.
//!
//! Recovery would otherwise hold the whole history of a large value in memory, which can be several times its size.

use std::io::{self, BufReader, Read, Seek, SeekFrom};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;

use super::batch;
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
    /// The offset and the bodies of the packed record that was read last, which usually holds the next change too.
    unpacked: Mutex<Option<(u64, Vec<u8>)>>,
}

impl SourceFile {
    pub(super) fn open(disk: &dyn Disk, path: &Path) -> io::Result<Arc<Self>> {
        let file = disk.open(path, Access::Read).map_err(with_path(path))?;
        Ok(Arc::new(Self {
            path: path.to_owned(),
            reader: Mutex::new((BufReader::new(file), Some(0))),
            unpacked: Mutex::new(None),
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

/// A byte offset in a file of a log, or in the bodies of one of its packed records.
#[derive(Clone, Copy)]
pub(super) struct FileOffset<'f> {
    pub(super) source: Source<'f>,
    pub(super) offset: u64,
}

/// The bytes that an offset refers to.
#[derive(Clone, Copy)]
pub(super) enum Source<'f> {
    File(&'f Arc<SourceFile>),
    /// The unpacked form of the record whose body is at this span.
    Packed(&'f Arc<Span>),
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

/// The location of one change.
#[derive(Clone, Debug)]
pub(super) enum Extent {
    Plain(Span),
    /// A packed record's body, and the range of the change in its unpacked form.
    Packed(Arc<Span>, Range<usize>),
}

impl Extent {
    /// Returns the extent of `change`, which ends at `end`.
    pub(super) fn new(change: &[u8], end: FileOffset<'_>) -> Self {
        let start = end.before(change).offset;
        match end.source {
            Source::File(file) => Self::Plain(Span::new(file, start, change)),
            Source::Packed(body) => Self::Packed(body.clone(), start as usize..end.offset as usize),
        }
    }

    /// Returns the length of the change in bytes.
    pub(super) fn length(&self) -> usize {
        match self {
            Self::Plain(span) => span.length,
            Self::Packed(_, range) => range.len(),
        }
    }

    /// Replaces the contents of `change` with the change.
    pub(super) fn read(&self, change: &mut Vec<u8>) -> io::Result<()> {
        let (body, range) = match self {
            Self::Plain(span) => return span.read(change),
            Self::Packed(body, range) => (body, range.clone()),
        };

        let mut cache = body.file.unpacked.lock();
        let (start, mut unpacked) = cache.take().unwrap_or_default();
        if unpacked.is_empty() || start != body.start {
            body.read(change)?;
            batch::unpack(change, &mut unpacked).ok_or_else(|| body.changed_error())?;
        }

        change.clear();
        change.extend_from_slice(unpacked.get(range).ok_or_else(|| body.changed_error())?);
        *cache = Some((body.start, unpacked));
        Ok(())
    }
}

/// The location and the checksum of some bytes of a file.
#[derive(Clone, Debug)]
pub(super) struct Span {
    file: Arc<SourceFile>,
    start: u64,
    length: usize,
    checksum: u32,
}

impl Span {
    /// Returns the span of `bytes`, which were read from the offset `start` of `file`.
    pub(super) fn new(file: &Arc<SourceFile>, start: u64, bytes: &[u8]) -> Self {
        Self {
            file: file.clone(),
            start,
            length: bytes.len(),
            checksum: crc32(bytes),
        }
    }

    /// Replaces the contents of `bytes` with those of the span.
    fn read(&self, bytes: &mut Vec<u8>) -> io::Result<()> {
        bytes.resize(self.length, 0);
        let read = self.file.read_at(self.start, bytes);
        read.map_err(with_path(&self.file.path))?;

        if crc32(bytes) != self.checksum {
            return Err(self.changed_error());
        }
        Ok(())
    }

    fn changed_error(&self) -> io::Error {
        with_path(&self.file.path)(damaged(format!(
            "the data at byte {} changed after it was verified",
            self.start
        )))
    }
}
