//! Copies of a store: a checkpoint for a replica that Raft's log cannot bring up to date, and the cut for a backup.
//!
//! A checkpoint is the length of the manifest, the manifest, and the contents of its files. Both ends verify the files'
//! checksums, so that damage on one replica does not spread to another.

use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use super::LogStore;
use super::manifest::{Manifest, StoredFile};
use crate::host::{Access, DiskFile};
use crate::wal::CutFile;
use crate::wal::files::{LogFiles, with_path};
use crate::wal::read::{LogReader, damaged};
use crate::wal::record::extend_crc32;

const CHUNK_BYTES: usize = 256 << 10;

/// The number of bytes between two fsyncs of a restored file. One large fsync would hold up those of Raft's log.
const SYNC_INTERVAL_BYTES: u64 = 4 << 20;

/// A view of a store that later commands do not change.
pub struct Checkpoint {
    pub(super) manifest: Manifest,
    /// The files of the manifest, in its order. An open file keeps its contents when it is removed.
    pub(super) files: Vec<(PathBuf, Box<dyn DiskFile>)>,
}

impl Checkpoint {
    /// Writes the checkpoint to `sink`.
    ///
    /// # Errors
    /// Fails if a file is damaged, or if a claim has discarded a part of it meanwhile.
    pub fn write(self, sink: &mut dyn Write) -> io::Result<()> {
        let manifest = self.manifest.encode();
        sink.write_all(&(manifest.len() as u64).to_le_bytes())?;
        sink.write_all(&manifest)?;

        for (file, (path, mut source)) in self.manifest.files().zip(self.files) {
            copy(file, &mut source, &mut |bytes| sink.write_all(bytes))
                .map_err(with_path(&path))?;
        }
        Ok(())
    }
}

/// Passes the contents of `file` from `source` to `write`, and verifies them.
fn copy(
    file: &StoredFile,
    source: &mut dyn Read,
    write: &mut dyn FnMut(&[u8]) -> io::Result<()>,
) -> io::Result<()> {
    let mut buffer = vec![0; CHUNK_BYTES];
    let mut checksum = 0;
    for offset in (0..file.length).step_by(CHUNK_BYTES) {
        let chunk = &mut buffer[..(file.length - offset).min(CHUNK_BYTES as u64) as usize];
        source.read_exact(chunk)?;
        checksum = extend_crc32(checksum, chunk);
        write(chunk)?;
    }

    if checksum != file.checksum {
        return Err(damaged("the file's checksum does not match"));
    }
    Ok(())
}

impl LogStore {
    /// Takes a checkpoint.
    ///
    /// # Errors
    /// Fails if a file cannot be opened.
    pub fn checkpoint(&self) -> io::Result<Checkpoint> {
        let state = self.state.lock();
        let open = |file: &StoredFile| {
            let path = self.path(file);
            let open = self
                .disk()
                .open(&path, Access::Read)
                .map_err(with_path(&path))?;
            Ok((path, open))
        };

        Ok(Checkpoint {
            files: state
                .manifest
                .files()
                .map(open)
                .collect::<io::Result<_>>()?,
            manifest: state.manifest.clone(),
        })
    }

    /// Replaces the store with the checkpoint in `source`. It must be [opened](Self::open) afterwards.
    ///
    /// # Errors
    /// Fails if the checkpoint is damaged, or if a file cannot be written.
    pub fn restore(&self, source: &mut dyn Read) -> io::Result<()> {
        let _no_reader = self.state.lock();
        let mut length = [0; 8];
        source.read_exact(&mut length)?;
        let mut bytes = Vec::new();
        source
            .take(u64::from_le_bytes(length))
            .read_to_end(&mut bytes)?;
        let manifest = Manifest::decode(&bytes)?;

        self.create_directory()?;
        self.remove_unlisted(&Manifest::default(), "wal.")?;
        for file in manifest.files() {
            let path = self.path(file);
            self.restore_file(file, &path, source)
                .map_err(with_path(&path))?;
        }
        self.write_manifest(&manifest)
    }

    fn restore_file(
        &self,
        file: &StoredFile,
        path: &Path,
        source: &mut dyn Read,
    ) -> io::Result<()> {
        let mut target = self.disk().open(path, Access::Create)?;
        let mut unsynced = 0;
        copy(file, source, &mut |bytes| {
            target.write_all(bytes)?;
            unsynced += bytes.len() as u64;
            if unsynced >= SYNC_INTERVAL_BYTES {
                unsynced = 0;
                target.sync()?;
            }
            Ok(())
        })?;
        target.sync()
    }

    /// Opens the log's files under the names that they would have in an ordinary log at `path`. Fails unless the log ends
    /// at `position`.
    pub(super) fn cut(&self, path: &Path, position: u64) -> io::Result<Vec<CutFile>> {
        let Checkpoint { manifest, files } = self.checkpoint()?;
        if manifest.position != position || manifest.before_batch.is_some() {
            return Err(io::Error::other("another replica has taken over"));
        }

        let names = LogFiles::new(path);
        let mut cut: Vec<CutFile> = Vec::new();
        let stored = manifest.snapshot.iter().chain(&manifest.segments);
        for (file, (_, mut open)) in stored.zip(files) {
            let header = LogReader::new(&mut open, file.length).header()?;
            open.rewind()?;

            let mut path = path.to_owned();
            if let Some(previous) = cut.last_mut() {
                previous.last_record = Some(header.after);
                path = names.segment_path(file.number);
            }
            cut.push(CutFile {
                path,
                file: open,
                length: file.length,
                last_record: Some(position),
            });
        }
        Ok(cut)
    }
}
