//! A group's snapshot files, which are written and read as streams.
//!
//! The file `snapshots/GROUP/INDEX` holds a header, the ledger, a body and a CRC-32. It is on disk before the
//! write-ahead log names its index, and is deleted only after that log names a later one.
//!
//! Peers and backups get a snapshot's *export*. For a state in memory, that is the same file. For a store, it is
//! `INDEX.export`, which also holds a checkpoint and is written on demand.

mod header;
mod state;

use std::io::{self, BufReader, BufWriter, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use mpcal_runtime::host::{self, Access, DiskFile};
use serde::Serialize;
use serde::de::DeserializeOwned;

pub(crate) use self::header::{Header, Kind};
pub(crate) use self::state::{Export, SnapshotState};
use crate::codec;
use crate::error::{Error, Result};
use crate::ledger::Ledger;

/// The size of a buffer, and of the chunks in which a snapshot travels.
pub(crate) const CHUNK_BYTES: usize = 512 << 10;
/// The most that is written between two syncs. One large sync would hold up those of the write-ahead log.
pub(crate) const SYNC_BYTES: usize = 4 * CHUNK_BYTES;
const CHECKSUM_BYTES: u64 = 4;
/// The temporary names of the replica's own snapshot, and of one that it downloads.
const SAVING: &str = "saving";
const RECEIVING: &str = "receiving";
const EXPORT_SUFFIX: &str = ".export";

/// The destination of a snapshot's body.
pub(crate) type Sink<'s> = BufWriter<Checksummed<PacedFile<'s>>>;

/// The directory of a group's snapshots. Every method blocks.
pub(crate) struct SnapshotFiles {
    directory: PathBuf,
}

impl SnapshotFiles {
    pub(crate) fn new(data: &Path, group: &str) -> Self {
        Self {
            directory: data.join("snapshots").join(group),
        }
    }

    /// Writes a snapshot durably under a temporary name, for as long as `check_running` succeeds.
    pub(crate) fn draft(
        self,
        header: Header,
        ledger: &Ledger,
        check_running: &dyn Fn() -> Result<()>,
        write_body: impl FnOnce(&mut Sink<'_>) -> io::Result<()>,
    ) -> Result<Draft> {
        let mut draft = Draft {
            path: self.directory.join(SAVING),
            files: self,
            length: 0,
            is_published: false,
        };
        let write = || {
            let file = PacedFile {
                file: draft.files.create(SAVING)?,
                unsynced_bytes: 0,
                check_running,
            };
            let mut writer = BufWriter::with_capacity(CHUNK_BYTES, Checksummed::new(file));
            header.write(&mut writer)?;
            codec::write(&mut writer, ledger)?;
            write_body(&mut writer)?;

            let Checksummed { mut sink, checksum } = writer.into_inner()?;
            sink.write_all(&checksum.finalize().to_le_bytes())?;
            sink.file.sync()?;
            sink.file.length()
        };

        draft.length = write().map_err(|error| Error::file("write", &draft.path, &error))?;
        Ok(draft)
    }

    /// Opens the snapshot at `index` for a program that writes `header`.
    pub(crate) fn read(&self, index: i64, header: Header) -> Result<(Ledger, Body)> {
        Body::open(self.path(index), header)
    }

    /// Returns `true` if a store's export at `index` has been written.
    pub(crate) fn has_export(&self, index: i64) -> Result<bool> {
        let path = self.export_path(Kind::Disk, index);
        host::disk()
            .exists(&path)
            .map_err(|error| Error::file("find", &path, &error))
    }

    pub(crate) fn open_export(&self, kind: Kind, index: i64) -> Result<Box<dyn DiskFile>> {
        let path = self.export_path(kind, index);
        host::disk()
            .open(&path, Access::Read)
            .map_err(|error| Error::file("open", &path, &error))
    }

    /// Fails if the export at `index` is damaged, unless a later one has replaced it or it can be written again.
    pub(crate) fn verify_export(&self, kind: Kind, index: i64) -> Result<()> {
        let path = self.export_path(kind, index);
        match open_verified(&path).map_err(|error| Error::file("read", &path, &error)) {
            Err(Error::DataLoss(_)) if kind == Kind::Disk => remove(&path),
            Err(error) if self.indices().contains(&index) => Err(error),
            _ => Ok(()),
        }
    }

    /// Returns an export's chunk at `offset`, and its whole size. Only the last chunk is shorter than [`CHUNK_BYTES`].
    pub(crate) fn read_chunk(
        &self,
        kind: Kind,
        index: i64,
        offset: u64,
    ) -> io::Result<(Vec<u8>, u64)> {
        let mut file = host::disk().open(&self.export_path(kind, index), Access::Read)?;
        let length = file.length()?;
        file.seek(SeekFrom::Start(offset))?;

        let mut chunk = Vec::new();
        file.take(CHUNK_BYTES as u64).read_to_end(&mut chunk)?;
        Ok((chunk, length))
    }

    /// Stores the next chunk of a download. Returns `true` if the snapshot is now complete, verified and durable.
    pub(crate) fn write_chunk(&self, index: i64, offset: u64, chunk: &[u8]) -> io::Result<bool> {
        let path = self.directory.join(RECEIVING);
        let mut file = if offset == 0 {
            self.create(RECEIVING)?
        } else {
            host::disk().open(&path, Access::Write)?
        };
        file.seek(SeekFrom::Start(offset))?;
        file.write_all(chunk)?;

        let is_last = chunk.len() < CHUNK_BYTES;
        if is_last || (offset + CHUNK_BYTES as u64).is_multiple_of(SYNC_BYTES as u64) {
            file.sync()?;
        }
        drop(file);

        if is_last {
            open_verified(&path)?;
            self.rename(&path, &self.path(index))?;
        }
        Ok(is_last)
    }

    /// Deletes any incomplete files that a crash has left. A file that remains only wastes space.
    pub(crate) fn remove_temporary(&self) {
        for name in [SAVING, RECEIVING] {
            let _ = remove(&self.directory.join(name));
        }
    }

    /// Deletes an incomplete download.
    pub(crate) fn discard_download(&self) -> Result<()> {
        remove(&self.directory.join(RECEIVING))
    }

    /// Returns the indices of the complete snapshots.
    pub(crate) fn indices(&self) -> Vec<i64> {
        let names = host::disk().names(&self.directory).unwrap_or_default();
        names
            .iter()
            .filter_map(|name| name.to_str()?.parse().ok())
            .collect()
    }

    /// Deletes the snapshots and exports before `index`.
    pub(crate) fn remove_before(&self, index: i64) -> Result<()> {
        let names = host::disk()
            .names(&self.directory)
            .map_err(|error| Error::file("list", &self.directory, &error))?;

        for name in names.iter().filter_map(|name| name.to_str()) {
            let file_index = name.trim_end_matches(EXPORT_SUFFIX).parse::<i64>();
            if file_index.is_ok_and(|file_index| file_index < index) {
                remove(&self.directory.join(name))?;
            }
        }
        Ok(())
    }

    fn export_path(&self, kind: Kind, index: i64) -> PathBuf {
        match kind {
            Kind::Memory => self.path(index),
            Kind::Disk => self.directory.join(format!("{index}{EXPORT_SUFFIX}")),
        }
    }

    fn path(&self, index: i64) -> PathBuf {
        self.directory.join(index.to_string())
    }

    fn create(&self, name: &str) -> io::Result<Box<dyn DiskFile>> {
        let disk = host::disk();
        disk.create_directory(&self.directory)?;
        for parent in self.directory.ancestors().skip(1).take(2) {
            disk.sync_directory(parent)?;
        }
        disk.open(&self.directory.join(name), Access::Create)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        host::disk().free_after(to, &|| host::disk().rename(from, to))?;
        host::disk().sync_directory(&self.directory)
    }
}

/// A file with a temporary name. Unless it is published, dropping it frees its space for the write-ahead log.
pub(crate) struct Draft {
    files: SnapshotFiles,
    path: PathBuf,
    length: u64,
    is_published: bool,
}

impl Draft {
    pub(crate) fn read_back(&self, header: Header) -> Result<Body> {
        Body::open(self.path.clone(), header).map(|(_, body)| body)
    }

    /// Makes the file the snapshot at `index`, and returns its size.
    pub(crate) fn publish(mut self, index: i64) -> Result<u64> {
        self.rename(&self.files.path(index))?;
        Ok(self.length)
    }

    /// Makes the file a store's export at `index`.
    pub(crate) fn publish_export(mut self, index: i64) -> Result<()> {
        self.rename(&self.files.export_path(Kind::Disk, index))
    }

    fn rename(&mut self, path: &Path) -> Result<()> {
        self.files
            .rename(&self.path, path)
            .map_err(|error| Error::file("write", path, &error))?;
        self.is_published = true;
        Ok(())
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        if !self.is_published {
            let _ = remove(&self.path);
        }
    }
}

/// The part of a verified snapshot that follows the ledger.
pub(crate) struct Body {
    pub reader: BufReader<WatchedFile>,
    pub header: Header,
    pub file_bytes: u64,
    path: PathBuf,
}

impl Body {
    fn open(path: PathBuf, header: Header) -> Result<(Ledger, Self)> {
        let (file, file_bytes) =
            open_verified(&path).map_err(|error| Error::file("read", &path, &error))?;
        let mut body = Self {
            reader: BufReader::with_capacity(
                CHUNK_BYTES,
                WatchedFile {
                    file,
                    has_failed: false,
                },
            ),
            header,
            file_bytes,
            path,
        };

        body.header.version = header
            .check(&mut body.reader)
            .map_err(|reason| body.decoding_error(&reason))?;
        let mut ledger: Ledger = body.decode()?;
        ledger.assume_version(body.header.version);
        Ok((ledger, body))
    }

    /// Reads the next value.
    pub(crate) fn decode<T: Serialize + DeserializeOwned>(&mut self) -> Result<T> {
        codec::read(&mut self.reader).map_err(|reason| self.decoding_error(&reason))
    }

    /// Returns the remaining bytes before the checksum.
    pub(crate) fn into_rest(mut self) -> Result<impl Read> {
        let position = self
            .reader
            .stream_position()
            .map_err(|error| Error::file("read", &self.path, &error))?;
        Ok(self
            .reader
            .take(self.file_bytes.saturating_sub(position + CHECKSUM_BYTES)))
    }

    fn decoding_error(&self, reason: &str) -> Error {
        let message = format!("{} {reason}", self.path.display());
        if self.reader.get_ref().has_failed {
            Error::Failed(message)
        } else {
            Error::Incompatible(message)
        }
    }
}

/// A file that remembers a failed read, which may pass, unlike a value that does not fit its type.
pub(crate) struct WatchedFile {
    file: Box<dyn DiskFile>,
    has_failed: bool,
}

impl Read for WatchedFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.file
            .read(buffer)
            .inspect_err(|_| self.has_failed = true)
    }
}

impl Seek for WatchedFile {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.file.seek(position)
    }
}

fn remove(path: &Path) -> Result<()> {
    host::disk()
        .free_after(path, &|| host::disk().remove(path))
        .map_err(|error| Error::file("remove", path, &error))
}

/// Opens a snapshot and returns it with its size, if its checksum matches.
fn open_verified(path: &Path) -> io::Result<(Box<dyn DiskFile>, u64)> {
    open_verified_from(path, 0)
}

/// Opens a snapshot that begins at the offset `start` of its file.
pub(crate) fn open_verified_from(path: &Path, start: u64) -> io::Result<(Box<dyn DiskFile>, u64)> {
    let damage = |reason| io::Error::new(io::ErrorKind::InvalidData, reason);
    if !host::disk().exists(path)? {
        return Err(damage("the snapshot is missing"));
    }
    let mut file = host::disk().open(path, Access::Read)?;
    let length = file.length()?.saturating_sub(start);
    file.seek(SeekFrom::Start(start))?;

    let mut contents = Checksummed::new(io::sink());
    io::copy(
        &mut (&mut file).take(length.saturating_sub(CHECKSUM_BYTES)),
        &mut contents,
    )?;
    let mut stored = Vec::new();
    file.read_to_end(&mut stored)?;
    if stored != contents.checksum.finalize().to_le_bytes() {
        return Err(damage("the snapshot's checksum does not match"));
    }

    file.seek(SeekFrom::Start(start))?;
    Ok((file, length))
}

/// A writer that computes the checksum of its output.
pub(crate) struct Checksummed<W> {
    sink: W,
    checksum: crc32fast::Hasher,
}

impl<W> Checksummed<W> {
    fn new(sink: W) -> Self {
        Self {
            sink,
            checksum: crc32fast::Hasher::new(),
        }
    }
}

impl<W: Write> Write for Checksummed<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let length = self.sink.write(bytes)?;
        self.checksum.update(&bytes[..length]);
        Ok(length)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.sink.flush()
    }
}

/// A file that is synced after every [`SYNC_BYTES`].
pub(crate) struct PacedFile<'c> {
    file: Box<dyn DiskFile>,
    unsynced_bytes: usize,
    check_running: &'c dyn Fn() -> Result<()>,
}

impl Write for PacedFile<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.unsynced_bytes >= SYNC_BYTES {
            (self.check_running)().map_err(io::Error::other)?;
            self.file.sync()?;
            self.unsynced_bytes = 0;
        }

        let length = self.file.write(&bytes[..bytes.len().min(SYNC_BYTES)])?;
        self.unsynced_bytes += length;
        Ok(length)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}
