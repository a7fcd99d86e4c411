//! A group's snapshot files, which are written and read as streams, and the threads that do so.
//!
//! The file `snapshots/GROUP/INDEX` holds a header, the ledger, the state and a CRC-32. It is on disk before the
//! write-ahead log names its index, and is deleted only after that log names a later one.

use std::io::{self, BufReader, BufWriter, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use mpcal_runtime::host::{self, Access, DiskFile};
use tokio::sync::Semaphore;

use crate::codec;
use crate::error::{Error, Result};
use crate::ledger::Ledger;
use crate::state_machine::StateMachine;

/// The size of a buffer, and of the chunks in which a snapshot travels.
pub(crate) const CHUNK_BYTES: usize = 512 << 10;
/// The name and version of the file format. In the header, the version of the state machine follows it.
const FORMAT: &str = "mpcal-raft snapshot 1";
/// The number of blocking jobs that a node runs at once.
const MAX_JOBS: u32 = 4;
/// The temporary names of the replica's own snapshot, and of one that it downloads.
const SAVING: &str = "saving";
const RECEIVING: &str = "receiving";

/// A node's share of tokio's blocking threads.
#[derive(Clone)]
pub(crate) struct BlockingPool(Arc<Semaphore>);

impl BlockingPool {
    pub(crate) fn new() -> Self {
        Self(Arc::new(Semaphore::new(MAX_JOBS as usize)))
    }

    /// Waits for the running jobs, and refuses further ones.
    pub(crate) async fn close(&self) {
        let _all = self.0.acquire_many(MAX_JOBS).await;
        self.0.close();
    }

    pub(crate) async fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        // A simulated disk never blocks, and a simulation has only one thread.
        if !host::is_os() {
            return job();
        }

        let permit = self
            .0
            .clone()
            .acquire_owned()
            .await
            .map_err(|_| Error::ShutDown)?;
        let job = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            job()
        });
        job.await.map_err(Error::failed)?
    }
}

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

    /// Writes the snapshot at `index` durably, and returns its size.
    pub(crate) fn save<S: StateMachine>(
        &self,
        index: i64,
        ledger: &Ledger,
        state: &S,
    ) -> Result<u64> {
        // The log must not be compacted if the state would be read back differently.
        let (_, encoding) = codec::encode_checked(state).map_err(Error::failed)?;

        let save = || {
            let mut writer =
                BufWriter::with_capacity(CHUNK_BYTES, Checksummed::new(self.create(SAVING)?));
            codec::write(&mut writer, &(FORMAT, S::VERSION))?;
            codec::write(&mut writer, ledger)?;
            codec::write_as(&mut writer, state, encoding)?;

            let Checksummed { mut sink, checksum } = writer.into_inner()?;
            sink.write_all(&checksum.finalize().to_le_bytes())?;
            let length = sink.length()?;
            self.publish(sink, SAVING, index)?;
            Ok(length)
        };
        save().map_err(|error| Error::file("write", &self.path(index), &error))
    }

    /// Returns the contents and the size of the snapshot at `index`.
    pub(crate) fn load<S: StateMachine>(&self, index: i64) -> Result<(Ledger, S, u64)> {
        let path = self.path(index);
        let (file, length) =
            open_verified(&path).map_err(|error| Error::file("read", &path, &error))?;

        let incompatible = |reason| Error::Incompatible(format!("{} {reason}", path.display()));
        let mut reader = BufReader::new(file);
        let (format, version): (String, u32) = codec::read(&mut reader).map_err(incompatible)?;
        if format != FORMAT || version > S::VERSION {
            return Err(incompatible(format!(
                "was written by a newer program, as `{format}` with `VERSION` {version}"
            )));
        }

        let mut ledger: Ledger = codec::read(&mut reader).map_err(incompatible)?;
        ledger.assume_version(version);
        let state = codec::read(&mut reader).map_err(incompatible)?;
        Ok((ledger, state, length))
    }

    /// Fails if the snapshot at `index` is damaged, unless a later one has replaced it.
    pub(crate) fn verify(&self, index: i64) -> Result<()> {
        let path = self.path(index);
        match open_verified(&path) {
            Err(error) if self.indices().contains(&index) => {
                Err(Error::file("read", &path, &error))
            }
            _ => Ok(()),
        }
    }

    /// Returns the chunk at `offset`. Only the last chunk is shorter than [`CHUNK_BYTES`].
    pub(crate) fn read_chunk(&self, index: i64, offset: u64) -> io::Result<Vec<u8>> {
        let mut file = host::disk().open(&self.path(index), Access::Read)?;
        file.seek(SeekFrom::Start(offset))?;

        let mut chunk = Vec::new();
        file.take(CHUNK_BYTES as u64).read_to_end(&mut chunk)?;
        Ok(chunk)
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
        if is_last {
            open_verified(&path)?;
            self.publish(file, RECEIVING, index)?;
        }
        Ok(is_last)
    }

    /// Returns the indices of the complete snapshots.
    pub(crate) fn indices(&self) -> Vec<i64> {
        let names = host::disk().names(&self.directory).unwrap_or_default();
        names
            .iter()
            .filter_map(|name| name.to_str()?.parse().ok())
            .collect()
    }

    pub(crate) fn remove_before(&self, index: i64) -> Result<()> {
        for older in self.indices().into_iter().filter(|other| *other < index) {
            let path = self.path(older);
            host::disk()
                .remove(&path)
                .map_err(|error| Error::file("remove", &path, &error))?;
        }
        Ok(())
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

    fn publish(&self, mut file: Box<dyn DiskFile>, name: &str, index: i64) -> io::Result<()> {
        file.sync()?;
        drop(file);

        host::disk().rename(&self.directory.join(name), &self.path(index))?;
        host::disk().sync_directory(&self.directory)
    }
}

/// Opens a snapshot and returns it with its size, if its checksum matches.
fn open_verified(path: &Path) -> io::Result<(Box<dyn DiskFile>, u64)> {
    let damage = |reason| io::Error::new(io::ErrorKind::InvalidData, reason);
    if !host::disk().exists(path)? {
        return Err(damage("the snapshot is missing"));
    }
    let mut file = host::disk().open(path, Access::Read)?;
    let length = file.length()?;

    let mut contents = Checksummed::new(io::sink());
    io::copy(
        &mut (&mut file).take(length.saturating_sub(4)),
        &mut contents,
    )?;
    let mut stored = Vec::new();
    file.read_to_end(&mut stored)?;
    if stored != contents.checksum.finalize().to_le_bytes() {
        return Err(damage("the snapshot's checksum does not match"));
    }

    file.rewind()?;
    Ok((file, length))
}

/// A writer that computes the checksum of its output.
struct Checksummed<W> {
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
