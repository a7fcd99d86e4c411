//! Scrubbing: the search for damage in the files of an open log, and its repair from memory.
//!
//! Only recovery needs the records, and by then the values in memory, which may be the only intact copy, are gone. The log
//! therefore verifies its checksums periodically, when a backup has read it, and when it is closed. If a record is
//! damaged, a compaction replaces all files with a snapshot of the values in memory.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::cut::{CutFile, FlushHold, LogEnd};
use super::files::{is_shortage, with_path};
use super::read::LogReader;
use super::{CompactingStorage, WalInner};
use crate::host;

/// The shortest time between two periodic scrubs.
const MIN_INTERVAL: Duration = Duration::from_secs(30);

/// The ratio between the pause after a scrub and the scrub's duration, which bounds the cost of a large log.
const PAUSE_FACTOR: u32 = 500;

/// The state of a log's scrubbing.
#[derive(Default)]
pub(super) struct Scrubbing {
    /// The time of the next periodic scrub, or `None` while one runs.
    due_at: Mutex<Option<Instant>>,
    /// The description of the damage that has been found and not yet repaired.
    pub(super) damage: Mutex<Option<String>>,
}

impl Scrubbing {
    /// Schedules the next periodic scrub, given the duration of the last one.
    pub(super) fn schedule(&self, duration: Duration) {
        *self.due_at.lock() = Some(host::after(MIN_INTERVAL.max(duration * PAUSE_FACTOR)));
    }

    /// Makes the next periodic scrub due now, unless one is running.
    pub(super) fn bring_forward(&self) {
        if let Some(due_at) = &mut *self.due_at.lock() {
            *due_at = host::now();
        }
    }
}

impl WalInner {
    /// Starts a periodic scrub on a thread of its own, if one is due.
    pub(super) fn scrub_if_due(self: &Arc<Self>) {
        let start = host::now();
        let due = self.scrubbing.due_at.lock().take_if(|at| *at <= start);
        if due.is_none() {
            return;
        }

        let log = self.clone();
        let started = host::run_apart("wal-scrub", async move {
            log.scrub().await;
            log.scrubbing.schedule(host::now() - start);
        });
        if started.is_err() {
            self.scrubbing.schedule(Duration::ZERO);
        }
    }

    /// Verifies the log's files, and rewrites them if they are damaged. This blocks, but critical sections keep committing.
    pub(super) async fn scrub(self: &Arc<Self>) {
        // The hold lasts only until the files are open.
        let hold = FlushHold::new(self.clone());
        let Ok(end) = hold.end().await else {
            return;
        };
        let files = end.open();
        drop(hold);

        match files.and_then(verify) {
            Ok(()) => *self.scrubbing.damage.lock() = None,
            Err(damage) if is_damage(&damage) => {
                self.report_damage(&damage);
                let rewritten = self.request_compaction().await;
                drop(self.report_rewrite(&damage, rewritten));
            }
            Err(_) => {}
        }
    }

    /// Verifies the files of a log whose writer has stopped, and rewrites them if they are damaged.
    ///
    /// # Errors
    /// Fails if the files stay damaged.
    pub(super) fn scrub_stopped(&self, storage: &mut dyn CompactingStorage) -> io::Result<()> {
        let end = storage.end(self.flushed());
        let Some(files) = end.as_ref().map(LogEnd::open) else {
            return Ok(());
        };

        match files.and_then(verify) {
            Err(damage) if is_damage(&damage) => {
                self.report_damage(&damage);
                self.report_rewrite(&damage, storage.rewrite_stopped(self))
            }
            Ok(()) | Err(_) => Ok(()),
        }
    }

    fn report_damage(&self, damage: &io::Error) {
        let message = format!(
            "the log is damaged ({damage}), so it is being rewritten from memory: keep the node running, and check the disk"
        );
        host::log_warning(&message);
        *self.scrubbing.damage.lock() = Some(message);
    }

    /// Records the `outcome` of the attempt to repair `damage`, and returns it with an explanation.
    fn report_rewrite(&self, damage: &io::Error, outcome: io::Result<()>) -> io::Result<()> {
        let Err(error) = outcome else {
            tracing::info!(%damage, "rewrote the damaged write-ahead log");
            *self.scrubbing.damage.lock() = None;
            return Ok(());
        };

        let message = format!(
            "the log is damaged ({damage}), and could not be rewritten from memory: {error}. The next start will refuse \
             it, so keep a running node up and remove the cause, or else restore a backup"
        );
        *self.scrubbing.damage.lock() = Some(message.clone());
        Err(io::Error::new(io::ErrorKind::InvalidData, message))
    }
}

fn verify(files: Vec<CutFile>) -> io::Result<()> {
    let count = files.len();
    for (index, cut) in files.into_iter().enumerate() {
        // The last file may end in a flush marker, which lies beyond the flushed position. The others end in zeros.
        let end = if index + 1 == count { cut.length } else { 0 };
        let last = cut.last_record.unwrap_or_default();

        let checked = LogReader::new(cut.file, cut.length).check_until(last, end);
        checked.map_err(with_path(&cut.path))?;
    }
    Ok(())
}

/// Returns `true` if `error` shows that recovery could not read a file. A missing file stops the log instead.
fn is_damage(error: &io::Error) -> bool {
    use io::ErrorKind::{NotFound, PermissionDenied};
    !is_shortage(error) && !matches!(error.kind(), NotFound | PermissionDenied)
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::io::{Seek, SeekFrom, Write};
    use std::path::Path;

    use super::*;
    use crate::health::ProblemKind;
    use crate::resource::Durable;
    use crate::wal::{Wal, WalConfig};
    use crate::{MappingMacro, atomically};

    /// Offsets in the file header, at the start of the first record, in its body, and in the last flush marker.
    const OFFSETS: [i64; 4] = [30, 64, 96, -1];

    /// Opens a log in which `x` has the value 3, and flips a bit at the byte `offset`, which counts from the end of the
    /// records if it is negative.
    async fn damaged_log(path: &Path, offset: i64) -> (Wal, Durable<i64>) {
        let wal = Wal::open(path, &WalConfig::default()).unwrap();
        let mut variable = Durable::new(&wal, "x", 0).unwrap();
        for value in 1..=3 {
            let written = atomically(|section| variable.write(section, &(), value));
            written.await.unwrap();
            wal.sync().await.unwrap();
        }

        // The hold waits for the last flush marker.
        let hold = wal.downgrade().hold().unwrap();
        let length = hold.end().await.unwrap().open().unwrap()[0].length;
        let offset = offset.rem_euclid(length as i64) as usize;
        let flipped = fs::read(path).unwrap()[offset] ^ 1;
        let mut file = File::options().write(true).open(path).unwrap();
        file.seek(SeekFrom::Start(offset as u64)).unwrap();
        file.write_all(&[flipped]).unwrap();
        (wal, variable)
    }

    fn stored_value(path: &Path) -> io::Result<i64> {
        Ok(Durable::new(&Wal::open(path, &WalConfig::default())?, "x", 0)?.load())
    }

    /// Returns the value that a node would recover if it crashed now.
    fn value_after_crash(path: &Path) -> io::Result<i64> {
        let copy = tempfile::tempdir()?;
        for file in fs::read_dir(path.with_file_name(""))? {
            let file = file?;
            fs::copy(file.path(), copy.path().join(file.file_name()))?;
        }
        stored_value(&copy.path().join("n.wal"))
    }

    #[tokio::test]
    async fn a_running_log_finds_and_repairs_damage() {
        let repair = async |offset| {
            let directory = tempfile::tempdir().unwrap();
            let path = directory.path().join("n.wal");
            let (wal, _variable) = damaged_log(&path, offset).await;

            // The check of the log's presence meets the damage at the other offsets.
            if offset == OFFSETS[1] {
                wal.0.scrubbing.bring_forward();
            }
            let repaired = async {
                while value_after_crash(&path).ok() != Some(3) || !wal.problems().is_empty() {
                    host::sleep(Duration::from_millis(50)).await;
                }
            };
            host::timeout(MIN_INTERVAL / 2, repaired).await.unwrap();
        };
        futures_util::future::join_all(OFFSETS.map(repair)).await;
    }

    #[tokio::test]
    async fn closing_a_damaged_log_repairs_it() {
        for offset in OFFSETS {
            for is_variable_open in [true, false] {
                let directory = tempfile::tempdir().unwrap();
                let path = directory.path().join("n.wal");
                let (wal, variable) = damaged_log(&path, offset).await;
                value_after_crash(&path).unwrap_err();

                let _variable = is_variable_open.then_some(variable);
                wal.close().await.unwrap();
                assert_eq!(stored_value(&path).unwrap(), 3);
            }
        }
    }

    #[tokio::test]
    async fn damage_is_a_problem_until_a_rewrite_succeeds() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("n.wal");
        let (wal, _variable) = damaged_log(&path, OFFSETS[1]).await;

        // The snapshot cannot be created.
        let obstacle = path.with_extension("wal.new");
        fs::create_dir(&obstacle).unwrap();
        wal.0.0.scrub().await;
        let [problem] = wal.problems().try_into().unwrap();
        assert_eq!(problem.kind, ProblemKind::FailedDisk);
        assert!(problem.message.contains("could not be rewritten"));

        fs::remove_dir(&obstacle).unwrap();
        wal.0.0.scrub().await;
        assert_eq!(wal.problems(), []);
        assert_eq!(value_after_crash(&path).unwrap(), 3);
    }
}
