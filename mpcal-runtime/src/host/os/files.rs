//! The implementation of [`Disk`] on the operating system's file system.
//!
//! On Unix, new files and directories are accessible only to their owner. Existing ones keep their permissions.

use std::ffi::OsString;
use std::fs::{self, DirBuilder, File, OpenOptions, TryLockError};
use std::io::{self, Write};
use std::path::Path;

#[cfg(target_os = "linux")]
use super::deletion::{free_after, protect};
use crate::host::disk::{Access, Disk, DiskFile};

/// The operating system's file system.
#[derive(Debug)]
pub(super) struct FileSystem;

impl DiskFile for File {
    fn sync(&mut self) -> io::Result<()> {
        self.sync_data()
    }

    fn set_length(&mut self, length: u64) -> io::Result<()> {
        self.set_len(length)
    }

    fn length(&self) -> io::Result<u64> {
        Ok(self.metadata()?.len())
    }

    #[cfg(unix)]
    fn id(&self) -> io::Result<Option<(u64, u64)>> {
        use std::os::unix::fs::MetadataExt;

        let metadata = self.metadata()?;
        Ok(Some((metadata.dev(), metadata.ino())))
    }
}

impl Disk for FileSystem {
    fn open(&self, path: &Path, access: Access) -> io::Result<Box<dyn DiskFile>> {
        let mut options = private_options();
        match access {
            Access::Read => options.read(true),
            Access::Write => options.write(true),
            Access::Create => options.write(true).create(true).truncate(true),
        };

        let file = options.open(path)?;
        if protect(&file)? {
            return Ok(Box::new(file));
        }

        // The file has just been removed or replaced.
        let file = options.open(path)?;
        protect(&file)?;
        Ok(Box::new(file))
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        path.try_exists()
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    #[cfg(target_os = "linux")]
    fn free_after(&self, path: &Path, unlink: &dyn Fn() -> io::Result<()>) -> io::Result<()> {
        free_after(path, unlink)
    }

    fn names(&self, directory: &Path) -> io::Result<Vec<OsString>> {
        fs::read_dir(directory)?
            .map(|entry| Ok(entry?.file_name()))
            .collect()
    }

    fn create_directory(&self, path: &Path) -> io::Result<()> {
        let mut builder = DirBuilder::new();
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
        builder.recursive(true).create(path)
    }

    fn sync_directory(&self, path: &Path) -> io::Result<()> {
        open_directory(path)?.sync_all()
    }

    /// Syncs every directory above `directory`. The path is canonicalized first, because the working directory or a
    /// symlink's target may also be newly created and need syncing.
    fn sync_ancestors(&self, directory: &Path) -> io::Result<()> {
        use io::ErrorKind::{InvalidInput, PermissionDenied, ReadOnlyFilesystem, Unsupported};
        for ancestor in directory.canonicalize()?.ancestors().skip(1) {
            match self.sync_directory(ancestor) {
                // The path may lead through other users' directories and through read-only file systems.
                Err(error)
                    if matches!(
                        error.kind(),
                        PermissionDenied | ReadOnlyFilesystem | InvalidInput | Unsupported
                    ) =>
                {
                    tracing::debug!(path = %ancestor.display(), %error, "cannot sync a directory above the data directory");
                }
                synced => synced?,
            }
        }
        Ok(())
    }

    /// Locks the file and writes this process's id into it, so that an error can name the holder of the lock.
    fn lock(&self, path: &Path) -> io::Result<Box<dyn Send>> {
        let mut file = private_options()
            .create(true)
            .truncate(false)
            .read(true)
            .write(true)
            .open(path)?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Err(in_use(path)),
            Err(TryLockError::Error(error)) => return Err(error),
        }
        file.set_len(0)?;
        file.write_all(std::process::id().to_string().as_bytes())?;
        Ok(Box::new(LockedFile(file)))
    }
}

#[cfg(not(target_os = "linux"))]
fn protect(_: &File) -> io::Result<bool> {
    Ok(true)
}

/// A file whose lock is released on drop. Closing the file is not enough: a child process that another thread is
/// starting has a copy of the descriptor until it calls `exec`.
struct LockedFile(File);

impl Drop for LockedFile {
    fn drop(&mut self) {
        let _ = self.0.unlock();
    }
}

/// Returns options under which a new file is accessible only to its owner.
fn private_options() -> OpenOptions {
    #[cfg_attr(not(unix), allow(unused_mut, reason = "only Unix has a mode to set"))]
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
}

/// Opens a file of the operating system like [`File::create`]. A new file is accessible only to its owner.
pub(crate) fn create_private_file(path: impl AsRef<Path>) -> io::Result<File> {
    private_options()
        .write(true)
        .create(true)
        .truncate(true)
        .open(path)
}

/// Opens a directory so that it can be synced.
#[cfg(not(windows))]
fn open_directory(path: &Path) -> io::Result<File> {
    File::open(path)
}

/// Opens a directory so that it can be synced.
///
/// `CreateFile` opens a directory only with `FILE_FLAG_BACKUP_SEMANTICS` (Win32 documentation, "Directory Handles"),
/// and `FlushFileBuffers` needs a handle with `GENERIC_WRITE`.
#[cfg(windows)]
fn open_directory(path: &Path) -> io::Result<File> {
    use std::os::windows::fs::OpenOptionsExt;
    const FILE_FLAG_BACKUP_SEMANTICS: u32 = 0x0200_0000;
    File::options()
        .write(true)
        .custom_flags(FILE_FLAG_BACKUP_SEMANTICS)
        .open(path)
}

/// Returns the error for a lock file that is already locked.
fn in_use(path: &Path) -> io::Error {
    // The holder is unknown if the platform's locks also prevent reading, or if its id is still being written.
    let owner: Option<u32> = fs::read_to_string(path).ok().and_then(|id| id.parse().ok());
    let by = owner.map_or_else(|| "elsewhere".to_owned(), |id| format!("by process {id}"));
    io::Error::new(io::ErrorKind::WouldBlock, format!("it is in use {by}"))
}
