//! The file system interface of a host. A simulator implements it to inject crashes and disk faults.

use std::ffi::OsString;
use std::fmt::Debug;
use std::io::{self, Read, Seek, Write};
use std::path::Path;
use std::sync::Arc;

use super::with;

/// The mode in which [`Disk::open`] opens a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Opens an existing file for reading.
    Read,
    /// Opens an existing file for writing, and keeps its contents.
    Write,
    /// Opens a file for writing. An existing file is truncated, and a missing file is created.
    Create,
}

/// An open file on a [`Disk`].
pub trait DiskFile: Read + Write + Seek + Debug + Send {
    /// Flushes the file's contents and length to stable storage (`fdatasync`), so that they survive a power failure.
    ///
    /// # Errors
    /// Fails if durability cannot be guaranteed.
    fn sync(&mut self) -> io::Result<()>;

    /// Truncates the file to `length` bytes, or extends it with zeros.
    ///
    /// # Errors
    /// Fails on an I/O error.
    fn set_length(&mut self, length: u64) -> io::Result<()>;

    /// Returns the file's length in bytes.
    ///
    /// # Errors
    /// Fails if the length cannot be determined.
    fn length(&self) -> io::Result<u64>;

    /// Returns the file's device and inode numbers, or `None` if the disk has none.
    ///
    /// # Errors
    /// Fails if the file's metadata cannot be read.
    #[doc(hidden)]
    fn id(&self) -> io::Result<Option<(u64, u64)>> {
        Ok(None)
    }
}

/// A node's file system. Every method may block.
pub trait Disk: Debug + Send + Sync {
    /// Opens the file at `path` in the mode `access`.
    ///
    /// # Errors
    /// Fails if the file does not exist or permission is denied.
    fn open(&self, path: &Path, access: Access) -> io::Result<Box<dyn DiskFile>>;

    /// Returns `true` if a file exists at `path`.
    ///
    /// # Errors
    /// Fails if the file's existence cannot be determined.
    fn exists(&self, path: &Path) -> io::Result<bool>;

    /// Renames the file `from` to `to`, replacing any existing file at `to`.
    ///
    /// # Errors
    /// Fails on an I/O error, in which case neither file has changed.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Removes the file at `path`.
    ///
    /// # Errors
    /// Fails if the file does not exist or cannot be removed.
    fn remove(&self, path: &Path) -> io::Result<()>;

    /// Calls `unlink`, which removes or replaces the file at `path`, and may then free that file gradually. Another
    /// program that is reading it would see it shrink, so use this only for a node's private files.
    ///
    /// # Errors
    /// Fails if `unlink` fails.
    #[doc(hidden)]
    fn free_after(&self, _path: &Path, unlink: &dyn Fn() -> io::Result<()>) -> io::Result<()> {
        unlink()
    }

    /// Returns the names of the entries in `directory`.
    ///
    /// # Errors
    /// Fails if the directory does not exist.
    fn names(&self, directory: &Path) -> io::Result<Vec<OsString>>;

    /// Creates a directory and its missing parents.
    ///
    /// # Errors
    /// Fails if a directory cannot be created.
    fn create_directory(&self, path: &Path) -> io::Result<()>;

    /// Syncs a directory (`fsync`), so that the creations, renames and removals in it survive a power failure.
    ///
    /// # Errors
    /// Fails if durability cannot be guaranteed.
    fn sync_directory(&self, path: &Path) -> io::Result<()>;

    /// Syncs every directory above `directory`, so that a path which was just created survives a loss of power.
    ///
    /// The default implementation syncs each ancestor that appears in the path. For `a/b/c` it syncs `a/b`, `a` and,
    /// because the path is relative, the working directory.
    ///
    /// # Errors
    /// Fails if an ancestor cannot be synced.
    fn sync_ancestors(&self, directory: &Path) -> io::Result<()> {
        for ancestor in directory.ancestors().skip(1) {
            self.sync_directory(if ancestor.as_os_str().is_empty() {
                Path::new(".")
            } else {
                ancestor
            })?;
        }
        Ok(())
    }

    /// Takes an exclusive lock on the file at `path`, which lasts until the returned guard is dropped.
    ///
    /// # Errors
    /// Fails with [`WouldBlock`](io::ErrorKind::WouldBlock) if the file is already locked. The message names the holder
    /// of the lock.
    fn lock(&self, path: &Path) -> io::Result<Box<dyn Send>>;
}

/// Returns the current host's file system.
#[must_use]
pub fn disk() -> Arc<dyn Disk> {
    with(|host| host.disk())
}

/// Reads the whole file at `path` as UTF-8 text.
pub(crate) fn read_to_string(disk: &dyn Disk, path: &Path) -> io::Result<String> {
    let mut text = String::new();
    disk.open(path, Access::Read)?.read_to_string(&mut text)?;
    Ok(text)
}
