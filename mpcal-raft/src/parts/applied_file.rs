//! The file from which a restarted server learns how much of its log is committed.
//!
//! Without it, a leader that has lost the server's latest commits could replace them unnoticed. The file is not flushed,
//! so it may be outdated after a power loss, and is only a lower bound.

use std::io::{self, Read, Seek, Write};
use std::path::Path;
use std::sync::Arc;

use mpcal_runtime::host::{self, Access, DiskFile};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The term and the index of a log entry. A committed entry is ordered after all entries that it follows or replaces.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct EntryId {
    pub term: i64,
    pub index: i64,
}

/// The open file.
pub struct AppliedFile {
    file: Box<dyn DiskFile>,
    disk: i64,
    /// The last entry that is known to have been applied, or `None` if the file was missing, empty or damaged.
    pub stored: Option<EntryId>,
}

impl AppliedFile {
    /// Returns the bytes of the file at `path`, which are empty if it is missing.
    ///
    /// # Errors
    /// Fails if the file exists, but cannot be read.
    pub fn read(path: &Path) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        if host::disk().exists(path)? {
            host::disk()
                .open(path, Access::Read)?
                .read_to_end(&mut bytes)?;
        }
        Ok(bytes)
    }

    /// Opens the file at `path`, in a directory whose identity is `disk`. An invalid file is emptied.
    ///
    /// # Errors
    /// Fails if the file cannot be read or opened for writing.
    pub fn open(path: &Path, disk: i64) -> io::Result<Self> {
        let stored = load(path, disk)?;

        let access = if stored.is_some() {
            Access::Write
        } else {
            Access::Create
        };
        let file = host::disk().open(path, access)?;
        Ok(Self { file, disk, stored })
    }

    /// Records that `entry` has been applied, unless the file has a later entry.
    pub fn advance(&mut self, entry: EntryId) {
        if entry <= self.stored.unwrap_or_default() {
            return;
        }
        self.stored = Some(entry);

        let contents = encode(entry, self.disk);
        let rewound = self.file.rewind();
        ignore_failure(rewound.and_then(|()| self.file.write_all(&contents)));
    }
}

/// Returns the entry in the file at `path`, or `None` if the file is missing, damaged or not that of `disk`.
pub(crate) fn load(path: &Path, disk: i64) -> io::Result<Option<EntryId>> {
    Ok(decode(&AppliedFile::read(path)?, disk))
}

/// The writer of one group's file, on a node that may have more groups than file descriptors.
///
/// Opening the file for each entry takes four more system calls, and slows down the log's fsync. The file therefore stays
/// open if the node can spare a descriptor.
#[derive(Default)]
pub(crate) struct AppliedWriter(Option<(Box<dyn DiskFile>, OwnedSemaphorePermit)>);

impl AppliedWriter {
    /// Overwrites the file at `path`. `descriptors` has a permit for each file that may stay open.
    pub(crate) fn store(
        &mut self,
        path: &Path,
        disk: i64,
        entry: EntryId,
        descriptors: &Arc<Semaphore>,
    ) {
        ignore_failure(self.write(path, &encode(entry, disk), descriptors));
    }

    fn write(
        &mut self,
        path: &Path,
        contents: &[u8],
        descriptors: &Arc<Semaphore>,
    ) -> io::Result<()> {
        // After a failure, the file is closed, so that the next entry opens it again.
        let (mut file, permit) = match self.0.take() {
            Some((mut file, permit)) => {
                file.rewind()?;
                (file, Some(permit))
            }
            None => (
                open_for_writing(path)?,
                descriptors.clone().try_acquire_owned().ok(),
            ),
        };

        file.write_all(contents)?;
        self.0 = permit.map(|permit| (file, permit));
        Ok(())
    }
}

fn open_for_writing(path: &Path) -> io::Result<Box<dyn DiskFile>> {
    // Truncation would make some file systems flush the file when it is closed.
    match host::disk().open(path, Access::Write) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            host::disk().open(path, Access::Create)
        }
        opened => opened,
    }
}

/// An older entry is still a lower bound. A disk that is failing stops the server through the log.
fn ignore_failure(written: io::Result<()>) {
    if let Err(error) = written {
        tracing::debug!(%error, "cannot record the applied index");
    }
}

/// Returns the contents of the file. The last word exposes damage, and a file that belongs to another log.
fn encode(EntryId { term, index }: EntryId, disk: i64) -> Vec<u8> {
    let check = (index.wrapping_mul(0x100_0000_01b3) ^ term).wrapping_mul(0x100_0000_01b3) ^ disk;
    [index, term, check].map(i64::to_le_bytes).concat()
}

fn decode(bytes: &[u8], disk: i64) -> Option<EntryId> {
    let word = |at: usize| Some(i64::from_le_bytes(*bytes.get(8 * at..)?.first_chunk()?));
    let entry = EntryId {
        index: word(0)?,
        term: word(1)?,
    };
    (encode(entry, disk) == bytes).then_some(entry)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_files_with_a_permit_stay_open() {
        let directory = tempfile::tempdir().unwrap();
        let descriptors = Arc::new(Semaphore::new(1));
        let mut writers =
            ["a", "b"].map(|name| (directory.path().join(name), AppliedWriter::default()));

        for index in 1..=3 {
            for (path, writer) in &mut writers {
                writer.store(path, 7, EntryId { term: 1, index }, &descriptors);
                assert_eq!(load(path, 7).unwrap().map(|entry| entry.index), Some(index));
            }
        }
        assert_eq!(
            writers.each_ref().map(|(_, writer)| writer.0.is_some()),
            [true, false]
        );

        drop(writers);
        assert_eq!(descriptors.available_permits(), 1);
    }
}
