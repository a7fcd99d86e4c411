//! The gradual deletion of large files on Linux.
//!
//! Freeing a large file at once can hold up every fsync on its file system for seconds, and with them every commit. Such
//! a file is therefore truncated in steps after it has lost its name. A file that is still open must keep its contents,
//! so each handle holds a shared `flock`, and truncation needs the exclusive one. A thread waits for that lock if necessary,
//! because the last reader, such as a backup, would otherwise free the whole file by closing it.

use std::fs::{self, File, TryLockError};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::thread;

const STEP_BYTES: u64 = 8 << 20;

/// Keeps a newly opened `file` from being truncated. Returns `false` if truncation may already have begun.
pub(super) fn protect(file: &File) -> io::Result<bool> {
    // If the file system has no locks, then no file is truncated either.
    if let Err(TryLockError::Error(_)) = file.try_lock_shared() {
        return Ok(true);
    }
    Ok(file.metadata()?.nlink() > 0)
}

/// Calls `unlink`, which removes or replaces the file at `path`, and then frees that file once it has no readers.
pub(super) fn free_after(path: &Path, unlink: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    let is_large = fs::symlink_metadata(path).is_ok_and(|file| file.len() > 2 * STEP_BYTES);
    let file = is_large.then(|| File::options().write(true).open(path));
    unlink()?;

    // A hard link may be a backup.
    let is_nameless = |file: &File| file.metadata().is_ok_and(|metadata| metadata.nlink() == 0);
    let Some(file) = file.and_then(Result::ok).filter(is_nameless) else {
        return Ok(());
    };
    let Ok(directory) = File::open(path.with_file_name(".")) else {
        return Ok(());
    };

    // Otherwise a power failure could bring the name back without the contents.
    directory.sync_all()?;

    // After a failure, closing the file frees the rest.
    match file.try_lock() {
        Ok(()) => drop(truncate(&file)),
        Err(TryLockError::WouldBlock) => {
            let free = move || file.lock().and_then(|()| truncate(&file));
            let _ = thread::Builder::new()
                .name("deletion".to_owned())
                .spawn(free);
        }
        Err(TryLockError::Error(_)) => {}
    }
    Ok(())
}

fn truncate(file: &File) -> io::Result<()> {
    for step in (0..file.metadata()?.len() / STEP_BYTES).rev() {
        file.set_len(step * STEP_BYTES)?;
        file.sync_data()?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::disk::{Access, Disk};
    use crate::host::os::files::FileSystem;

    const LENGTH: u64 = 3 * STEP_BYTES + 1;

    #[test]
    fn only_a_file_without_readers_and_links_is_truncated() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("large");
        let create = || {
            let file = File::create(&path).unwrap();
            file.set_len(LENGTH).unwrap();
            file
        };

        let unprotected = create();
        free_after(&path, || fs::remove_file(&path)).unwrap();
        assert_eq!(unprotected.metadata().unwrap().len(), 0);
        assert!(!protect(&unprotected).unwrap());

        let unprotected = create();
        let reader = FileSystem.open(&path, Access::Read).unwrap();
        free_after(&path, || fs::remove_file(&path)).unwrap();
        assert_eq!(reader.length().unwrap(), LENGTH);

        drop(reader);
        let is_freed = |_| {
            thread::sleep(std::time::Duration::from_millis(10));
            unprotected.metadata().unwrap().len() == 0
        };
        assert!((0..3000).any(is_freed));

        let linked = create();
        fs::hard_link(&path, directory.path().join("backup")).unwrap();
        free_after(&path, || fs::remove_file(&path)).unwrap();
        assert_eq!(linked.metadata().unwrap().len(), LENGTH);
    }
}
