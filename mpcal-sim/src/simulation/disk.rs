//! A simulated disk that guarantees no more than Linux does. It can fill up, lose power, and fail an `fsync`.
//!
//! [`content`] models the bytes of one file, and [`namespace`] models the directories. In these modules, *flush* means
//! `fsync`.

mod content;
mod namespace;
#[cfg(test)]
mod recovery_tests;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use fastrand::Rng;
use mpcal_runtime::host::{Access, Disk, DiskFile};
use parking_lot::Mutex;

use self::content::FileContent;
use self::namespace::Namespace;
use super::trace::checksum;

/// The maximum length that `set_length` accepts, in bytes.
const MAX_FILE_LENGTH: u64 = 1 << 32;

/// The error message for a write to a full disk. [`is_disk_error`] looks for this message and the next one, to tell
/// injected disk errors from real failures of a node.
const FULL_MESSAGE: &str = "the simulated disk is full";
const FAILED_MESSAGE: &str = "the simulated disk has failed";

/// Returns `true` if the error message of a node includes an injected disk error.
pub(super) fn is_disk_error(error: &str) -> bool {
    error.contains(FULL_MESSAGE) || error.contains(FAILED_MESSAGE)
}

/// The simulated disk of one node. The same disk is used across the node's crashes and restarts.
#[derive(Debug, Default)]
pub(super) struct SimulatedDisk {
    namespace: Mutex<Namespace>,
    locks: Mutex<BTreeMap<PathBuf, Weak<()>>>,
    faults: Arc<DiskFaults>,
    counts: Arc<DiskCounters>,
}

/// Counters of the activity on a disk.
#[derive(Debug, Default)]
struct DiskCounters {
    flushes: AtomicU64,
    /// A hash of all bytes written to the disk so far, which depends on the order of the writes. It also seeds the
    /// random outcome of a failed `fsync`.
    write_hash: AtomicU64,
}

/// The faults that currently affect a disk.
#[derive(Debug, Default)]
struct DiskFaults {
    is_full: AtomicBool,
    next_flush_fails: AtomicBool,
    crash: Mutex<Option<Crash>>,
}

/// A process crash that is set to happen after an exact number of disk operations. Tests use it to crash between two
/// particular operations, because the simulator's scheduler cannot time a crash that precisely.
#[derive(Clone, Copy, Debug)]
struct Crash {
    /// The number of modifying operations that succeed before the crash. All later operations fail.
    after: u64,
    /// Selects what happens if the operation that the crash interrupts is an `fsync`. If `true`, the `fsync` starts and
    /// fails partway. If `false`, it never starts.
    fails_flush: bool,
}

impl DiskFaults {
    /// Counts down to a crash that a test has scheduled after a given number of disk modifications. Called before each
    /// modification.
    ///
    /// Fails once the countdown has run out, so that the crashed process cannot change the disk any more.
    fn count_change(&self) -> io::Result<()> {
        let Some(crash) = &mut *self.crash.lock() else {
            return Ok(());
        };
        crash.fails_flush &= crash.after > 0;
        crash.after = crash
            .after
            .checked_sub(1)
            .ok_or_else(|| io::Error::other(FAILED_MESSAGE))?;
        Ok(())
    }

    /// Returns `true` if the `fsync` that is about to start should fail. The cause is either an injected fault or a
    /// crash that a test has scheduled for this point. An injected fault fails only one `fsync`, so this call clears
    /// it.
    fn fails_flush(&self) -> bool {
        let crash = *self.crash.lock();
        self.next_flush_fails.swap(false, Ordering::Relaxed)
            || crash.is_some_and(|c| c.after == 0 && c.fails_flush)
    }

    /// Fails if the disk is full, in which case no file may be created or grow.
    fn check_space(&self) -> io::Result<()> {
        if self.is_full.load(Ordering::Relaxed) {
            return Err(io::Error::new(io::ErrorKind::StorageFull, FULL_MESSAGE));
        }
        Ok(())
    }
}

impl SimulatedDisk {
    /// Returns the number of successful `fsync` calls on files.
    pub(super) fn flush_count(&self) -> u64 {
        self.counts.flushes.load(Ordering::Relaxed)
    }

    /// Returns a hash of all bytes ever written to the disk, in order. The run's trace includes it, so that the
    /// determinism check notices runs that write different data.
    pub(super) fn hash(&self) -> u64 {
        self.counts.write_hash.load(Ordering::Relaxed)
    }

    /// Marks the disk as full or not full. On a full disk, files cannot be created or grow.
    pub(super) fn set_full(&self, is_full: bool) {
        self.faults.is_full.store(is_full, Ordering::Relaxed);
    }

    /// Makes the next `fsync` of a file fail if `fails` is `true`, and cancels that fault otherwise.
    pub(super) fn fail_next_flush(&self, fails: bool) {
        self.faults.next_flush_fails.store(fails, Ordering::Relaxed);
    }

    /// Updates the disk for the exit of the node's process, and releases the process's file locks. If a crash or an
    /// `fsync` failure was set up but has not happened yet, it is cancelled. All written data is kept.
    pub(super) fn unlock(&self) {
        self.locks.lock().clear();
        *self.faults.crash.lock() = None;
        self.fail_next_flush(false);
    }

    /// Simulates a power loss, which discards a random part of the data and directory changes that were not synced.
    pub(super) fn lose_power(&self, rng: &mut Rng) {
        self.unlock();
        self.namespace.lock().lose_power(rng);
    }

    /// Removes all files and directories.
    pub(super) fn erase(&self) {
        *self.namespace.lock() = Namespace::default();
    }
}

/// A handle to an open file on the simulated disk.
#[derive(Debug)]
struct OpenFile {
    content: Arc<Mutex<FileContent>>,
    position: usize,
    counts: Arc<DiskCounters>,
    faults: Arc<DiskFaults>,
}

impl Read for OpenFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let content = self.content.lock();
        let rest = content.bytes().get(self.position..).unwrap_or_default();
        let count = rest.len().min(buffer.len());
        buffer[..count].copy_from_slice(&rest[..count]);
        self.position += count;
        Ok(count)
    }
}

impl Write for OpenFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.faults.count_change()?;
        let content = &mut *self.content.lock();
        let end = self.position + bytes.len();
        if end > content.bytes().len() {
            self.faults.check_space()?;
        }
        content.write(self.position, bytes);
        self.position = end;
        let written = &self.counts.write_hash;
        written.store(
            written
                .load(Ordering::Relaxed)
                .rotate_left(1)
                .wrapping_add(checksum(bytes)),
            Ordering::Relaxed,
        );
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Seek for OpenFile {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let to = match to {
            SeekFrom::Start(at) => Some(at),
            SeekFrom::Current(by) => (self.position as u64).checked_add_signed(by),
            SeekFrom::End(by) => (self.content.lock().bytes().len() as u64).checked_add_signed(by),
        };
        self.position = to.ok_or(io::ErrorKind::InvalidInput)? as usize;
        Ok(self.position as u64)
    }
}

impl DiskFile for OpenFile {
    fn sync(&mut self) -> io::Result<()> {
        let fails = self.faults.fails_flush();
        let started = self.faults.count_change();
        if fails {
            // Seeding with the hash of all writes keeps the outcome deterministic.
            self.content.lock().fail_flush(&mut Rng::with_seed(
                self.counts.write_hash.load(Ordering::Relaxed),
            ));
            return Err(io::Error::other(FAILED_MESSAGE));
        }
        started?;
        self.content.lock().flush();
        self.counts.flushes.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    fn set_length(&mut self, length: u64) -> io::Result<()> {
        self.faults.count_change()?;
        let content = &mut *self.content.lock();
        if length > content.bytes().len() as u64 {
            self.faults.check_space()?;
        }
        if length > MAX_FILE_LENGTH {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        content.resize(length as usize);
        Ok(())
    }

    fn length(&self) -> io::Result<u64> {
        Ok(self.content.lock().bytes().len() as u64)
    }
}

impl Disk for SimulatedDisk {
    fn open(&self, path: &Path, access: Access) -> io::Result<Box<dyn DiskFile>> {
        let content = match access {
            Access::Read | Access::Write => self.namespace.lock().file(path)?,
            Access::Create => {
                self.faults.count_change()?;
                self.faults.check_space()?;
                let content = self.namespace.lock().create_file(path);
                content.lock().resize(0);
                content
            }
        };
        Ok(Box::new(OpenFile {
            content,
            position: 0,
            counts: self.counts.clone(),
            faults: self.faults.clone(),
        }))
    }

    fn exists(&self, path: &Path) -> io::Result<bool> {
        Ok(self.namespace.lock().file(path).is_ok())
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.faults.count_change()?;
        self.namespace.lock().rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.faults.count_change()?;
        self.namespace.lock().remove(path)
    }

    fn names(&self, directory: &Path) -> io::Result<Vec<OsString>> {
        Ok(self.namespace.lock().names(directory))
    }

    fn create_directory(&self, path: &Path) -> io::Result<()> {
        self.faults.count_change()?;
        self.namespace.lock().create_directory(path);
        Ok(())
    }

    fn sync_directory(&self, path: &Path) -> io::Result<()> {
        self.faults.count_change()?;
        self.namespace.lock().sync(path);
        Ok(())
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Send>> {
        // A real lock is a file, so taking the lock creates its directory.
        self.namespace
            .lock()
            .create_directory(path.parent().unwrap_or(path));
        let locks = &mut *self.locks.lock();
        if locks.get(path).is_some_and(|lock| lock.strong_count() > 0) {
            return Err(io::Error::new(
                io::ErrorKind::WouldBlock,
                "the lock is already held on this node",
            ));
        }
        let lock = Arc::new(());
        locks.insert(path.to_owned(), Arc::downgrade(&lock));
        Ok(Box::new(lock))
    }
}
