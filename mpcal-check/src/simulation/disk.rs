//! A disk on which a loss of power leaves what was flushed, and of the rest whatever it likes; which may be full, and whose
//! flushes may fail.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use fastrand::Rng;
use mpcal_runtime::host::{Access, Disk, DiskFile};
use parking_lot::Mutex;

use crate::key::checksum;

/// This much is written at once or not at all.
const SECTOR: usize = 512;

/// The largest file.
const MOST: u64 = 1 << 32;

/// What its errors say.
const FULL: &str = "the simulated disk is full";
const FAILED: &str = "the simulated disk has failed";

/// Whether a process has failed because of its disk.
pub(super) fn is_quoted_in(error: &str) -> bool {
    error.contains(FULL) || error.contains(FAILED)
}

/// The disk of a node.
#[derive(Debug, Default)]
pub(super) struct Files {
    state: Mutex<State>,
    faults: Arc<Faults>,
    counts: Arc<Counts>,
}

/// What was done to a disk.
#[derive(Debug, Default)]
struct Counts {
    flushes: AtomicU64,
    /// A hash of all that was written, in its order.
    written: AtomicU64,
}

/// What is wrong with a disk.
#[derive(Debug, Default)]
struct Faults {
    is_full: AtomicBool,
    next_flush_fails: AtomicBool,
}

impl Faults {
    /// Whether a file may be longer than it is.
    fn space(&self) -> io::Result<()> {
        if self.is_full.load(Ordering::Relaxed) {
            return Err(io::Error::new(io::ErrorKind::StorageFull, FULL));
        }
        Ok(())
    }
}

#[derive(Debug, Default)]
struct State {
    files: BTreeMap<PathBuf, Arc<Mutex<Content>>>,
    /// The names that survive a crash, and what they stand for then.
    flushed: BTreeMap<PathBuf, Arc<Mutex<Content>>>,
    locks: BTreeMap<PathBuf, Weak<()>>,
}

#[derive(Debug, Default)]
struct Content {
    bytes: Vec<u8>,
    flushed: Vec<u8>,
    /// Where the two may differ, apart from their lengths.
    dirty: Vec<Range<usize>>,
}

impl Content {
    fn resize(&mut self, length: usize) {
        if length > self.bytes.len() {
            self.dirty.push(self.bytes.len()..length);
        }
        self.bytes.resize(length, 0);
    }

    fn flush(&mut self) {
        let length = self.bytes.len();
        self.flushed.resize(length, 0);
        for Range { start, end } in self.dirty.drain(..) {
            let range = start.min(length)..end.min(length);
            self.flushed[range.clone()].copy_from_slice(&self.bytes[range]);
        }
    }
}

impl Files {
    /// How often a file has been flushed.
    pub(super) fn flush_count(&self) -> u64 {
        self.counts.flushes.load(Ordering::Relaxed)
    }

    /// A hash of all that was ever written to it.
    pub(super) fn hash(&self) -> u64 {
        self.counts.written.load(Ordering::Relaxed)
    }

    /// Whether nothing can be added from now on.
    pub(super) fn set_full(&self, is_full: bool) {
        self.faults.is_full.store(is_full, Ordering::Relaxed);
    }

    /// Whether the next flush fails.
    pub(super) fn fail_next_flush(&self, fails: bool) {
        self.faults.next_flush_fails.store(fails, Ordering::Relaxed);
    }

    /// The process is gone; what it has written is there.
    pub(super) fn unlock(&self) {
        self.state.lock().locks.clear();
        self.fail_next_flush(false);
    }

    /// The power is gone.
    pub(super) fn lose_power(&self, rng: &mut Rng) {
        self.unlock();
        let mut state = self.state.lock();
        state.files = state.flushed.clone();
        for file in state.files.values() {
            let Content { bytes, flushed, .. } = &mut *file.lock();
            let mut left = flushed.clone();
            // Each sector is as it was, or as it was to be.
            for (n, sector) in bytes.chunks(SECTOR).enumerate() {
                if rng.bool() {
                    left.resize(left.len().max(n * SECTOR + sector.len()), 0);
                    left[n * SECTOR..][..sector.len()].copy_from_slice(sector);
                }
            }
            bytes.clone_from(&left);
            *flushed = left;
        }
    }
}

#[derive(Debug)]
struct Open {
    content: Arc<Mutex<Content>>,
    at: usize,
    counts: Arc<Counts>,
    faults: Arc<Faults>,
}

impl Read for Open {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let content = self.content.lock();
        let rest = content.bytes.get(self.at..).unwrap_or_default();
        let count = rest.len().min(buffer.len());
        buffer[..count].copy_from_slice(&rest[..count]);
        self.at += count;
        Ok(count)
    }
}

impl Write for Open {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let content = &mut *self.content.lock();
        let end = self.at + bytes.len();
        if end > content.bytes.len() {
            self.faults.space()?;
        }
        content.resize(content.bytes.len().max(end));
        content.dirty.push(self.at..end);
        content.bytes[self.at..end].copy_from_slice(bytes);
        self.at = end;
        let written = &self.counts.written;
        written.store(written.load(Ordering::Relaxed).rotate_left(1).wrapping_add(checksum(bytes)), Ordering::Relaxed);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Seek for Open {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let to = match to {
            SeekFrom::Start(at) => Some(at),
            SeekFrom::Current(by) => (self.at as u64).checked_add_signed(by),
            SeekFrom::End(by) => (self.content.lock().bytes.len() as u64).checked_add_signed(by),
        };
        self.at = to.ok_or(io::ErrorKind::InvalidInput)? as usize;
        Ok(self.at as u64)
    }
}

impl DiskFile for Open {
    fn sync(&mut self) -> io::Result<()> {
        if self.faults.next_flush_fails.swap(false, Ordering::Relaxed) {
            return Err(io::Error::other(FAILED));
        }
        self.content.lock().flush();
        self.counts.flushes.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    fn set_length(&mut self, length: u64) -> io::Result<()> {
        let content = &mut *self.content.lock();
        if length > content.bytes.len() as u64 {
            self.faults.space()?;
        }
        if length > MOST {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        content.resize(length as usize);
        Ok(())
    }

    fn length(&self) -> io::Result<u64> {
        Ok(self.content.lock().bytes.len() as u64)
    }
}

impl Disk for Files {
    fn open(&self, path: &Path, access: Access) -> io::Result<Box<dyn DiskFile>> {
        let files = &mut self.state.lock().files;
        let content = match access {
            Access::Read | Access::Write => files.get(path).cloned().ok_or(io::ErrorKind::NotFound)?,
            Access::Create => {
                self.faults.space()?;
                files.entry(path.to_owned()).or_default().clone()
            }
        };
        if access == Access::Create {
            content.lock().bytes.clear();
        }
        Ok(Box::new(Open { content, at: 0, counts: self.counts.clone(), faults: self.faults.clone() }))
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        Ok(self.state.lock().files.contains_key(path))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let files = &mut self.state.lock().files;
        let content = files.remove(from).ok_or(io::ErrorKind::NotFound)?;
        files.insert(to.to_owned(), content);
        Ok(())
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.state.lock().files.remove(path).map(drop).ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    fn names(&self, directory: &Path) -> io::Result<Vec<OsString>> {
        let state = self.state.lock();
        let inside = |path: &&PathBuf| path.parent().is_some_and(|p| p == directory || p.as_os_str().is_empty());
        Ok(state.files.keys().filter(inside).filter_map(|path| Some(path.file_name()?.to_owned())).collect())
    }

    fn create_directory(&self, _: &Path) -> io::Result<()> {
        Ok(())
    }

    fn sync_directory(&self, _: &Path) -> io::Result<()> {
        let state = &mut *self.state.lock();
        state.flushed.clone_from(&state.files);
        Ok(())
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Send>> {
        let locks = &mut self.state.lock().locks;
        if locks.get(path).is_some_and(|lock| lock.strong_count() > 0) {
            return Err(io::Error::new(io::ErrorKind::WouldBlock, "it is in use here"));
        }
        let lock = Arc::new(());
        locks.insert(path.to_owned(), Arc::downgrade(&lock));
        Ok(Box::new(lock))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loss_of_power_spares_only_what_was_flushed() {
        let mut losses = 0;
        for seed in 0..20 {
            let (files, path) = (Files::default(), Path::new("log"));
            let mut file = files.open(path, Access::Create).unwrap();
            file.write_all(b"flushed").unwrap();
            file.sync().unwrap();
            files.sync_directory(Path::new("")).unwrap();
            file.write_all(b", and not").unwrap();
            files.lose_power(&mut Rng::with_seed(seed));
            let mut left = String::new();
            files.open(path, Access::Read).unwrap().read_to_string(&mut left).unwrap();
            assert!(["flushed", "flushed, and not"].contains(&&*left), "{left}");
            losses += usize::from(left == "flushed");
        }
        assert!((1..20).contains(&losses), "{losses}");
    }

    #[test]
    fn a_loss_of_power_tears_a_write_between_its_sectors() {
        let left = |seed| {
            let (files, path, mut left) = (Files::default(), Path::new("log"), Vec::new());
            files.open(path, Access::Create).unwrap().write_all(&[1; 2 * SECTOR]).unwrap();
            files.sync_directory(Path::new("")).unwrap();
            files.lose_power(&mut Rng::with_seed(seed));
            files.open(path, Access::Read).unwrap().read_to_end(&mut left).unwrap();
            left.into_iter().step_by(SECTOR).collect::<Vec<_>>()
        };
        let all: std::collections::BTreeSet<_> = (0..40).map(left).collect();
        assert_eq!(all, [vec![], vec![0, 1], vec![1], vec![1, 1]].into());
    }
}
