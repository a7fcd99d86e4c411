//! The check that an open log is still on disk.
//!
//! Writes and fsyncs keep succeeding on a file that was deleted or replaced, so the log would acknowledge records that no
//! restart can read. The writer therefore looks its files up by name twice a second, and when it closes.
//!
//! A file that is overwritten in place keeps its inode, and the next append restores its length and its end. The lost
//! range ends where an earlier append ended, so the check also reads back the end that the previous check saw, and a
//! sample of the later ones. Only a copy from milliseconds before can escape the sample. A [scrub](super::scrub) repairs
//! that loss, as it does other damage.

use std::io::{self, Read, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::WalInner;
use super::files::{ActiveSegment, LogFiles};
use super::record::{FILE_HEADER_LEN, FileHeader, is_zero};
use crate::host::{self, Access, DiskFile};

/// The number of bytes at the end of an append that are read back. They cover the header of a flush marker.
const TAIL_LEN: usize = 32;

/// The largest number of tails that one check reads back.
const MAX_TAILS: usize = 64;

/// The last bytes of an append.
#[derive(Clone, Copy)]
struct Tail {
    /// The byte offset at which the append ended.
    end: u64,
    bytes: [u8; TAIL_LEN],
}

impl Tail {
    fn read(file: &mut dyn DiskFile, end: u64) -> io::Result<Self> {
        let mut bytes = [0; TAIL_LEN];
        file.seek(SeekFrom::Start(end - TAIL_LEN as u64))?;
        file.read_exact(&mut bytes)?;
        Ok(Self { end, bytes })
    }
}

/// The state of the file to which records are appended.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Condition {
    Intact,
    /// Some of the file's bytes have changed.
    Damaged,
    /// The path names another file, or the file has been truncated or overwritten by a copy.
    Replaced,
}

/// The expected location and end of a log's files.
pub(super) struct Presence {
    files: LogFiles,
    /// `true` while records are appended to the first file instead of a segment.
    is_first_active: bool,
    /// The end of the active file's records, if it is known.
    last: Option<Tail>,
    /// The end at the previous check, and evenly spaced later ends.
    earlier: Vec<Tail>,
    /// The number of appends since the previous check.
    append_count: u64,
    /// The number of appends from one entry of `earlier` to the next.
    stride: u64,
}

impl Presence {
    pub(super) fn new(files: &LogFiles, is_first_active: bool) -> Self {
        // The program may change its working directory later.
        let absolute = std::path::absolute(files.first()).ok();
        let path = absolute.filter(|_| host::is_os());
        Self {
            files: LogFiles::new(path.as_deref().unwrap_or(files.first())),
            is_first_active,
            last: None,
            earlier: Vec::new(),
            append_count: 0,
            stride: 1,
        }
    }

    /// Notes that records go to a new file from now on.
    pub(super) fn start_file(&mut self, is_first: bool) {
        self.is_first_active = is_first;
        self.last = None;
        self.start_interval();
    }

    /// Reads the end of the recovered records in `active`, which could be overwritten before the first append.
    pub(super) fn read_end(&mut self, active: &ActiveSegment) -> io::Result<()> {
        let mut file = self.files.disk.open(&self.path_of(active), Access::Read)?;
        self.last = Some(Tail::read(&mut *file, active.length)?);
        Ok(())
    }

    /// Notes that `bytes`, which are whole records, were appended to the active file and end at the offset `end`.
    pub(super) fn record_append(&mut self, bytes: &[u8], end: u64) {
        let Some(&bytes) = bytes.last_chunk() else {
            return;
        };
        let previous = self.last.replace(Tail { end, bytes });

        if self.append_count.is_multiple_of(self.stride) {
            self.earlier.extend(previous);
        }
        self.append_count += 1;

        if self.earlier.len() == MAX_TAILS {
            self.earlier = self.earlier.iter().copied().step_by(2).collect();
            self.stride *= 2;
        }
    }

    fn start_interval(&mut self) {
        self.earlier.clear();
        self.append_count = 0;
        self.stride = 1;
    }

    pub(super) fn path_of(&self, active: &ActiveSegment) -> PathBuf {
        if self.is_first_active {
            self.files.first().to_owned()
        } else {
            self.files.segment_path(active.header.number)
        }
    }

    /// Fails if the file `active`, or one before it, is gone. Returns `false` if it is in place, but damaged.
    pub(super) fn check(&mut self, active: &ActiveSegment) -> io::Result<bool> {
        let mut is_intact = true;
        require(&self.path_of(active), |path| {
            let condition = self.inspect(path, active)?;

            // After an error, the next check covers this interval too.
            self.start_interval();
            is_intact = condition == Condition::Intact;
            Ok(condition != Condition::Replaced)
        })?;

        if !self.is_first_active {
            require(self.files.first(), |_| self.leads_to(&active.header))?;
        }
        Ok(is_intact)
    }

    /// Compares the file at `path` with what was written to the open file `active`.
    fn inspect(&self, path: &Path, active: &ActiveSegment) -> io::Result<Condition> {
        let mut file = self.files.disk.open(path, Access::Read)?;
        if file.id()? != active.file.id()? || file.length()? < active.length {
            return Ok(Condition::Replaced);
        }

        let mut header = [0; FILE_HEADER_LEN];
        file.read_exact(&mut header)?;
        let mut condition = match FileHeader::read(&header) {
            Ok(header) if header == active.header => Condition::Intact,
            Err(_) if !is_zero(&header) => Condition::Damaged,
            Ok(_) | Err(_) => return Ok(Condition::Replaced),
        };

        for tail in self.earlier.iter().chain(&self.last) {
            match Tail::read(&mut *file, tail.end)?.bytes {
                bytes if bytes == tail.bytes => {}
                // An older copy has nothing here, and a later append leaves a hole.
                bytes if is_zero(&bytes) => return Ok(Condition::Replaced),
                _ => condition = Condition::Damaged,
            }
        }
        Ok(condition)
    }

    /// Returns `true` if the first file belongs to this log, and all segments between it and `active` exist.
    fn leads_to(&self, active: &FileHeader) -> io::Result<bool> {
        let Some(first) = self.first_header()? else {
            return Ok(false);
        };
        if first.nonce != active.nonce {
            return Ok(false);
        }

        for number in first.number + 1..active.number {
            if !self.files.disk.exists(&self.files.segment_path(number))? {
                // A compaction replaces the first file before it removes a segment.
                let current = self.first_header()?;
                return Ok(current.is_some_and(|current| current.number > first.number));
            }
        }
        Ok(true)
    }

    /// Returns the header of the first file, or `None` if that file is truncated or no log.
    fn first_header(&self) -> io::Result<Option<FileHeader>> {
        let mut file = self.files.disk.open(self.files.first(), Access::Read)?;
        let mut bytes = Vec::new();
        let mut start = file.by_ref().take(FILE_HEADER_LEN as u64);
        start.read_to_end(&mut bytes)?;

        let length = file.length()?;
        let header = FileHeader::read(&bytes).ok();
        Ok(header.filter(|header| header.snapshot_length < length))
    }
}

/// Fails if the file at `path` is missing, or if `is_intact` returns `false` for it.
fn require(path: &Path, is_intact: impl FnOnce(&Path) -> io::Result<bool>) -> io::Result<()> {
    let problem = match is_intact(path) {
        Ok(true) => return Ok(()),
        Ok(false) => "replaced or damaged",
        Err(error) if error.kind() == io::ErrorKind::NotFound => "deleted or moved",
        // A lack of file descriptors, for example, is no evidence of a loss.
        Err(_) => return Ok(()),
    };

    let message = format!(
        "{} was {problem} while the log was open, so acknowledged records may be lost: put the log's latest files \
         back, or restore a backup",
        path.display()
    );
    Err(io::Error::new(io::ErrorKind::NotFound, message))
}

impl WalInner {
    /// Makes the writer thread check the log's files periodically, and schedules their scrubs and their
    /// reclamation. A simulated disk has no such timer.
    pub(super) fn watch_files(self: &Arc<Self>) -> io::Result<()> {
        if !host::is_os() {
            return Ok(());
        }

        self.scrubbing.schedule(Duration::ZERO);
        let log = Arc::downgrade(self);
        host::on_each_tick(move || {
            let log = log.upgrade();
            let Some(log) = log.filter(|log| log.usable.load(Ordering::Acquire)) else {
                return false;
            };
            // The files of a replicated log belong to its replica, which outlives the log.
            if !log.is_replicated() {
                log.is_check_due.store(true, Ordering::Release);
                log.work.notify_one();
                log.scrub_if_due();
            }
            log.reclaim_if_due();
            true
        })
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::wal::{Entry, Wal, WalConfig};

    async fn write(wal: &Wal, value: i64) {
        wal.append(&[Entry::whole(&"x".into(), &value)]);
        wal.sync().await.unwrap();
    }

    /// Applies `mistake` to a log's directory and an older copy of it, and returns the error of the idle log.
    async fn failure_after(is_compacted: bool, mistake: fn(&Path, &Path)) -> String {
        let root = tempfile::tempdir().unwrap();
        let [live, old] = ["live", "old"].map(|name| root.path().join(name));
        fs::create_dir(&live).unwrap();
        let wal = Wal::open(live.join("n.wal"), &WalConfig::default()).unwrap();
        write(&wal, 1).await;
        copy(&live, &old);
        if is_compacted {
            wal.compact().await.unwrap();
            wal.compact().await.unwrap();
        }
        write(&wal, 2).await;

        mistake(&live, &old);
        let failure = host::timeout(Duration::from_secs(30), wal.failure());
        failure.await.expect("the log fails").to_string()
    }

    fn copy(from: &Path, to: &Path) {
        fs::create_dir_all(to).unwrap();
        for file in fs::read_dir(from).unwrap() {
            let name = file.unwrap().file_name();
            fs::copy(from.join(&name), to.join(&name)).unwrap();
        }
    }

    #[tokio::test]
    async fn an_idle_log_notices_that_its_files_are_gone() {
        let delete = |live: &Path, _: &Path| fs::remove_file(live.join("n.wal")).unwrap();
        let delete_segment =
            |live: &Path, _: &Path| fs::remove_file(live.join("n.wal.segment2")).unwrap();
        let overwrite = |live: &Path, old: &Path| copy(old, live);
        let replace_by_equal_copy = |live: &Path, old: &Path| {
            copy(live, old);
            fs::rename(old.join("n.wal"), live.join("n.wal")).unwrap();
        };

        let errors = tokio::join!(
            failure_after(false, delete),
            failure_after(true, delete),
            failure_after(true, delete_segment),
            failure_after(false, overwrite),
            failure_after(true, overwrite),
            failure_after(false, replace_by_equal_copy),
        );
        for error in [errors.0, errors.1, errors.2] {
            assert!(error.contains("was deleted or moved"), "{error}");
        }
        for error in [errors.3, errors.4, errors.5] {
            assert!(error.contains("was replaced or damaged"), "{error}");
        }
    }

    #[tokio::test]
    async fn later_appends_do_not_hide_that_a_log_was_overwritten() {
        for (is_truncated, is_restarted) in [(false, false), (true, false), (false, true)] {
            let directory = tempfile::tempdir().unwrap();
            let path = directory.path().join("n.wal");
            let open = || Wal::open(&path, &WalConfig::default()).unwrap();
            let mut wal = open();
            write(&wal, 1).await;
            let old = fs::read(&path).unwrap();
            write(&wal, 2).await;

            // The copy is older than the last check, so the result does not depend on the sample of later appends.
            wal.0.is_check_due.store(true, Ordering::Release);
            write(&wal, 3).await;
            if is_restarted {
                wal.close().await.unwrap();
                wal = open();
            }

            fs::write(&path, if is_truncated { &[] } else { &old[..] }).unwrap();
            let stay_busy = async {
                while wal.check().is_ok() {
                    wal.append(&[Entry::whole(&"x".into(), &4_i64)]);
                    let _ = wal.sync().await;
                }
            };
            let stopped = host::timeout(Duration::from_secs(20), stay_busy);
            stopped.await.expect("the log fails");

            let error = wal.failure().await.to_string();
            assert!(error.contains("was replaced or damaged"), "{error}");
        }
    }

    #[tokio::test]
    async fn closing_a_deleted_log_fails() {
        let directory = tempfile::tempdir().unwrap();
        let wal = Wal::open(directory.path().join("n.wal"), &WalConfig::default()).unwrap();
        write(&wal, 1).await;

        fs::remove_file(directory.path().join("n.wal")).unwrap();
        let error = wal.close().await.unwrap_err().to_string();
        assert!(error.contains("n.wal was deleted"), "{error}");
    }
}
