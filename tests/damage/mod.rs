//! The ways in which the tests of generated nodes and of raftkv damage a file.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use mpcal_runtime::host::{self, Access};

/// The contents of a directory's files, by name.
pub type Files = BTreeMap<String, Vec<u8>>;

/// Reads the files in a directory of the current host.
pub fn read(directory: &Path) -> io::Result<Files> {
    let mut files = Files::new();
    for name in host::disk().names(directory)? {
        let bytes = files
            .entry(name.to_string_lossy().into_owned())
            .or_default();
        host::disk()
            .open(&directory.join(name), Access::Read)?
            .read_to_end(bytes)?;
    }
    Ok(files)
}

/// Replaces all files in a directory of the current host.
pub fn write(directory: &Path, files: &Files) -> io::Result<()> {
    for name in host::disk().names(directory)? {
        host::disk().remove(&directory.join(name))?;
    }
    for (name, bytes) in files {
        host::disk()
            .open(&directory.join(name), Access::Create)?
            .write_all(bytes)?;
    }
    Ok(())
}

/// A kind of damage to one file.
#[derive(Clone, Copy, Debug)]
pub enum Damage {
    Deleted,
    Emptied,
    Halved,
    EndCutOff,
    EndZeroed,
    FirstBitFlipped,
    MiddleBitFlipped,
    Outdated,
}

impl Damage {
    pub const ALL: [Self; 8] = [
        Self::Deleted,
        Self::Emptied,
        Self::Halved,
        Self::EndCutOff,
        Self::EndZeroed,
        Self::FirstBitFlipped,
        Self::MiddleBitFlipped,
        Self::Outdated,
    ];

    /// Returns `files` with the file `name` damaged. `older` is an earlier copy of the directory.
    pub fn apply(self, files: &Files, name: &str, older: &Files) -> Files {
        let mut files = files.clone();
        let bytes = files.get_mut(name).expect("the file exists");

        // Preallocated zeros and the flush marker at the end of a log hold no data.
        let used = bytes.iter().rposition(|byte| *byte != 0).unwrap_or(0);
        let in_last_record = used.checked_sub(48).unwrap_or(used);
        let flip = |byte: Option<&mut u8>| byte.into_iter().for_each(|byte| *byte ^= 1);

        match self {
            Self::Deleted => drop(files.remove(name)),
            Self::Emptied => bytes.clear(),
            Self::Halved => bytes.truncate(used / 2),
            Self::EndCutOff => bytes.truncate(in_last_record),
            Self::EndZeroed => bytes[in_last_record / 512 * 512..].fill(0),
            Self::FirstBitFlipped => flip(bytes.first_mut()),
            Self::MiddleBitFlipped => flip(bytes.get_mut(used / 2)),
            Self::Outdated => *bytes = older.get(name).cloned().unwrap_or_default(),
        }
        files
    }
}
