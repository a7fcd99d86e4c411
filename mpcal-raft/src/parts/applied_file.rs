//! The file from which a restarted server learns how much of its log is committed.
//!
//! Without it, a leader that has lost the server's latest commits could replace them unnoticed. The file is not flushed,
//! so it may be outdated after a power loss, and is only a lower bound.

use std::io::{self, Read, Seek, Write};
use std::path::Path;

use mpcal_runtime::host::{self, Access, DiskFile};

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

/// Overwrites the file at `path` without keeping it open, for a node with more groups than file descriptors.
pub(crate) fn store(path: &Path, disk: i64, entry: EntryId) {
    // Truncation would make some file systems flush the file when it is closed.
    let opened = match host::disk().open(path, Access::Write) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            host::disk().open(path, Access::Create)
        }
        opened => opened,
    };
    ignore_failure(opened.and_then(|mut file| file.write_all(&encode(entry, disk))));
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
