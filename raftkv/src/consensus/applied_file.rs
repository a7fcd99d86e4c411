//! The file `applied`, from which a restarted server learns how much of its log is committed.
//!
//! The file is not flushed, so it may be outdated after a power loss. It is only a lower bound, and
//! [`recovery`](super::recovery) decides whether that bound is enough to serve clients.

use std::io::{self, Read, Seek, Write};
use std::path::{Path, PathBuf};

use mpcal_runtime::host::{self, Access, DiskFile};

/// The term and the index of a log entry. A committed entry is ordered after all entries that it follows or replaces.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct EntryId {
    pub term: i64,
    pub index: i64,
}

/// The open file.
pub(crate) struct AppliedFile {
    file: Box<dyn DiskFile>,
    disk: i64,
    /// The last entry that is known to have been applied, or `None` if the file was missing, empty or damaged.
    pub stored: Option<EntryId>,
}

impl AppliedFile {
    pub(crate) fn path(directory: &Path) -> PathBuf {
        directory.join("applied")
    }

    /// Returns the bytes of the file in `directory`, which are empty if it is missing.
    pub(super) fn read(directory: &Path) -> io::Result<Vec<u8>> {
        let path = Self::path(directory);
        let mut bytes = Vec::new();
        if host::disk().exists(&path)? {
            host::disk()
                .open(&path, Access::Read)?
                .read_to_end(&mut bytes)?;
        }
        Ok(bytes)
    }

    /// Opens the file in `directory`, whose identity is `disk`. An invalid file is emptied.
    pub(crate) fn open(directory: &Path, disk: i64) -> io::Result<Self> {
        let stored = decode(&Self::read(directory)?, disk);

        let access = if stored.is_some() {
            Access::Write
        } else {
            Access::Create
        };
        let file = host::disk().open(&Self::path(directory), access)?;
        Ok(Self { file, disk, stored })
    }

    /// Records that `entry` has been applied, unless the file has a later entry.
    pub(super) fn advance(&mut self, entry: EntryId) {
        if entry <= self.stored.unwrap_or_default() {
            return;
        }
        self.stored = Some(entry);

        // An older entry is still a lower bound. A disk that is failing stops the server through the log.
        if let Err(error) = self
            .file
            .rewind()
            .and_then(|()| self.file.write_all(&encode(entry, self.disk)))
        {
            tracing::debug!(%error, "cannot record the applied index");
        }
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
