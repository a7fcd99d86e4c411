//! The write-ahead log of a replicated node. This module is not public API.
//!
//! Every replica has a [`LogStore`]: the log's files, as the state machine of a Raft group. The leader *claims* the next
//! *epoch*, recovers from its store, and then sends each batch of records through the group instead of writing it. The store
//! refuses the commands of any other epoch, so a deposed leader's log fails as if its disk had.
//!
//! Followers store the bytes of any version of the program. They cannot compact them, because only a typed resource can apply
//! a delta, so the leader also sends them its snapshots.
//!
//! | module | job |
//! | --- | --- |
//! | `command` | the commands of the group |
//! | `manifest` | the state of a store apart from the contents of its files, and the rules that accept a command |
//! | `store` | the files of one replica |
//! | `checkpoint` | the copy of a store for another replica |
//! | `standby`, `replay`, `decoder` | a follower's cache of the decoded values |
//! | `tenure` | the leader's access to the group during one epoch |
//! | `storage` | the log of one run |

mod checkpoint;
mod command;
mod decoder;
mod manifest;
mod replay;
mod standby;
mod storage;
mod store;
mod tenure;

use std::io;

pub use self::checkpoint::Checkpoint;
pub(crate) use self::decoder::{Decoder, Decoders};
pub(crate) use self::replay::{DecodedValues, ProgramTypes};
pub(crate) use self::standby::Standby;
pub use self::store::LogStore;
pub(crate) use self::store::write_atomically;
pub(crate) use self::tenure::Tenure;
use super::entry::apply_change;
use super::{Entry, Wal};
use crate::host::Boxed;
use crate::value::Data;

/// One replica's access to the group whose state machine is the [`LogStore`].
pub trait LogGroup: Send + Sync {
    /// Commits `command`, and returns the result of the local store's [`apply`](LogStore::apply). The command takes effect at
    /// most once. After an error, its outcome is unknown.
    fn propose(&self, command: Vec<u8>) -> Boxed<io::Result<bool>>;

    /// Waits until the local store has applied every command that was committed before this call.
    fn read_barrier(&self) -> Boxed<io::Result<()>>;
}

/// Encodes the change from `earlier` to `value`, as a record of the log would.
pub(crate) fn encode_delta<T: Data>(value: &T, earlier: &T) -> Vec<u8> {
    Entry::nested_change(&"".into(), value, earlier).change
}

/// Applies the result of [`encode_delta`] to `value`. Returns `None` if it is malformed.
pub(crate) fn apply_delta<T: Data>(value: &mut T, delta: &[u8]) -> Option<()> {
    apply_change(value, delta)
}

impl Wal {
    /// Returns the paths of the files that hold the records of the log at `path`.
    pub(crate) fn files(path: &std::path::Path) -> io::Result<Vec<std::path::PathBuf>> {
        let files = super::files::LogFiles::new(path);
        let segments = files
            .segment_numbers()?
            .into_iter()
            .map(|number| files.segment_path(number));
        Ok(std::iter::once(path.to_owned()).chain(segments).collect())
    }

    /// Deletes the closed log at `path`, and leaves a file with `notice` in its place, which no release opens as a log.
    pub(crate) fn replace_with_notice(path: &std::path::Path, notice: &str) -> io::Result<()> {
        let files = super::files::LogFiles::new(path);
        let _lock = files.lock()?;
        write_atomically(&*files.disk, path, notice.as_bytes())?;

        files.remove_until(u64::MAX, &mut || true)?;
        files.remove(&files.with_suffix("flushed"))?;
        files.sync()
    }
}

#[cfg(test)]
mod tests;
