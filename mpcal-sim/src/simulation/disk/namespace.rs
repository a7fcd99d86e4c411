//! The directory tree of a simulated disk.
//!
//! A directory operation is durable once its directory has been synced. A power loss keeps an arbitrary subset of the
//! unsynced operations, so a later operation may survive although an earlier one is lost. A file survives only if all
//! of its ancestor directories do.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use fastrand::Rng;
use parking_lot::Mutex;

use super::content::FileContent;

#[derive(Clone, Debug)]
enum Inode {
    Directory,
    File(Arc<Mutex<FileContent>>),
}

type Entries = BTreeMap<PathBuf, Inode>;

/// An atomic change to the entries of a simulated directory. Creating a file sets `link`, removing a file sets
/// `unlink`, and renaming a file sets both.
#[derive(Debug)]
struct DirectoryOperation {
    directory: PathBuf,
    unlink: Option<PathBuf>,
    link: Option<(PathBuf, Inode)>,
}

impl DirectoryOperation {
    fn apply(&self, entries: &mut Entries) {
        if let Some(path) = &self.unlink {
            entries.remove(path);
        }
        entries.extend(self.link.clone());
    }
}

/// The paths of all files and directories on a disk. The root and the working directory always exist.
#[derive(Debug, Default)]
pub(super) struct Namespace {
    /// The directory entries that a running process sees.
    cached: Entries,
    /// The directory entries that survive a power loss.
    stored: Entries,
    /// The operations that are not yet durable because their directory has not been synced, oldest first.
    unsynced: Vec<DirectoryOperation>,
}

/// Removes all `.` components from `path`, so that the working directory is the empty path.
fn normalize(path: &Path) -> PathBuf {
    path.components()
        .filter(|component| *component != Component::CurDir)
        .collect()
}

fn parent(path: &Path) -> PathBuf {
    path.parent().unwrap_or(path).to_owned()
}

impl Namespace {
    pub(super) fn file(&self, path: &Path) -> io::Result<Arc<Mutex<FileContent>>> {
        match self.cached.get(&normalize(path)) {
            Some(Inode::File(content)) => Ok(content.clone()),
            Some(Inode::Directory) | None => Err(io::ErrorKind::NotFound.into()),
        }
    }

    pub(super) fn names(&self, directory: &Path) -> Vec<OsString> {
        let directory = normalize(directory);
        let inside = self
            .cached
            .keys()
            .filter(|path| path.parent() == Some(&directory));
        inside
            .filter_map(|path| Some(path.file_name()?.to_owned()))
            .collect()
    }

    /// Returns the file at `path`, and creates it if it does not exist.
    ///
    /// Also creates any missing parent directories. Programs create their data directories with `std::fs`, which
    /// bypasses the simulator, so those directories may not exist on the simulated disk yet. A directory created here
    /// can be lost in a power loss until it is synced.
    pub(super) fn create_file(&mut self, path: &Path) -> Arc<Mutex<FileContent>> {
        self.file(path).unwrap_or_else(|_| {
            let path = normalize(path);
            let content = Arc::<Mutex<FileContent>>::default();
            self.create_directory(&parent(&path));
            self.link(None, path, Inode::File(content.clone()));
            content
        })
    }

    pub(super) fn create_directory(&mut self, path: &Path) {
        let path = normalize(path);
        if path.parent().is_some() && !self.cached.contains_key(&path) {
            self.create_directory(&parent(&path));
            self.link(None, path, Inode::Directory);
        }
    }

    pub(super) fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        let content = self.file(from)?;
        self.link(Some(normalize(from)), normalize(to), Inode::File(content));
        Ok(())
    }

    pub(super) fn remove(&mut self, path: &Path) -> io::Result<()> {
        self.file(path)?;
        let path = normalize(path);
        self.perform(DirectoryOperation {
            directory: parent(&path),
            unlink: Some(path),
            link: None,
        });
        Ok(())
    }

    /// Makes all pending operations on `directory` durable, like an `fsync` of the directory.
    pub(super) fn sync(&mut self, directory: &Path) {
        let directory = normalize(directory);
        for operation in self
            .unsynced
            .extract_if(.., |operation| operation.directory == directory)
        {
            operation.apply(&mut self.stored);
        }
    }

    /// Simulates the effect of a power loss on the directory tree. Each unsynced creation, rename or removal survives
    /// with probability 1/2. If a directory is lost, so is everything inside it.
    pub(super) fn lose_power(&mut self, rng: &mut Rng) {
        for operation in self.unsynced.drain(..).filter(|_| rng.bool()) {
            operation.apply(&mut self.stored);
        }
        self.cached.clear();
        // A directory sorts before its entries, so its survival is already decided when they are visited.
        for (path, inode) in &self.stored {
            let directory = parent(path);
            if directory.parent().is_none() || self.cached.contains_key(&directory) {
                self.cached.insert(path.clone(), inode.clone());
            }
            if let Inode::File(content) = inode {
                content.lock().lose_power(rng);
            }
        }
        self.stored.clone_from(&self.cached);
    }

    fn link(&mut self, unlink: Option<PathBuf>, path: PathBuf, inode: Inode) {
        self.perform(DirectoryOperation {
            directory: parent(&path),
            unlink,
            link: Some((path, inode)),
        });
    }

    fn perform(&mut self, operation: DirectoryOperation) {
        operation.apply(&mut self.cached);
        self.unsynced.push(operation);
    }
}
