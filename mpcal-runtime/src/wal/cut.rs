//! Cuts of a running log: the files that a crash at one instant would leave, for a backup.
//!
//! A [`FlushHold`] keeps the log from starting another write. Critical sections still commit in memory, but their output
//! waits. Once the write in progress has ended, the log's files are opened. Records are only appended, and an open file
//! keeps its contents when a compaction replaces it, so the files can be read after the hold has ended.

use std::io::{self, Read};
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use super::files::{ActiveSegment, LogFiles, with_path};
use super::read::{LogReader, damaged};
use super::record::{FILE_HEADER_LEN, FileHeader};
use super::{Wal, WalInner};
use crate::host::{self, Access, DiskFile};

/// A reference to a log that does not keep it open.
#[derive(Clone)]
pub(crate) struct WeakWal(Weak<WalInner>);

impl Wal {
    pub(crate) fn downgrade(&self) -> WeakWal {
        WeakWal(Arc::downgrade(&self.0.0))
    }
}

impl WeakWal {
    /// Keeps the log from starting a write until the result is dropped.
    pub(crate) fn hold(&self) -> io::Result<FlushHold> {
        self.0.upgrade().map(FlushHold::new).ok_or_else(unusable)
    }

    /// Starts to verify the log's files, and to rewrite them from memory if they are damaged.
    pub(crate) fn start_scrub(&self) -> io::Result<()> {
        let log = self.0.upgrade().ok_or_else(unusable)?;
        if log.is_replicated() {
            return Ok(());
        }
        host::run_apart("wal-scrub", async move { log.scrub().await })
    }
}

fn unusable() -> io::Error {
    io::Error::other("a write-ahead log is closed or has failed")
}

impl WalInner {
    /// Returns `true` if no write may start. The caller must hold the lock of `writer` until it has taken the writer.
    pub(super) fn is_held(&self) -> bool {
        self.hold_count.load(Ordering::Acquire) > 0
    }
}

/// A guard that keeps a log from starting a write.
pub(crate) struct FlushHold(Arc<WalInner>);

impl FlushHold {
    pub(super) fn new(log: Arc<WalInner>) -> Self {
        log.hold_count.fetch_add(1, Ordering::AcqRel);
        Self(log)
    }

    /// Waits for the write in progress, and returns the end of the log, which stays there for as long as the hold lasts.
    pub(crate) async fn end(&self) -> io::Result<LogEnd> {
        let log = &self.0;
        loop {
            let progress = log.progress.notified();
            {
                // A failed write marks the log before it returns the writer, so the lock must come first.
                let writer = log.writer.lock();
                if !log.usable.load(Ordering::Acquire) || log.ended.load(Ordering::Acquire) {
                    return Err(unusable());
                }
                if let Some(writer) = &*writer {
                    let end = writer.end(log.flushed());
                    return end.ok_or_else(|| io::Error::other("a write-ahead log has no files"));
                }
            }
            progress.await;
        }
    }
}

impl Drop for FlushHold {
    fn drop(&mut self) {
        self.0.hold_count.fetch_sub(1, Ordering::AcqRel);
        self.0.work.notify_one();
    }
}

/// The point up to which a log has been written, as a function that opens its files.
pub(crate) struct LogEnd(pub(super) Box<dyn Fn() -> io::Result<Vec<CutFile>> + Send + Sync>);

/// The end of a log that has files of its own.
struct FileEnd {
    files: LogFiles,
    /// The header and the length of the file to which records are appended.
    header: FileHeader,
    length: u64,
    /// The position of the last flushed record.
    position: u64,
}

/// An open file of a cut.
pub(crate) struct CutFile {
    pub(crate) path: PathBuf,
    pub(crate) file: Box<dyn DiskFile>,
    /// The number of bytes that belong to the cut.
    pub(crate) length: u64,
    /// The position up to which the file must have records, or `None` if it is no part of a log.
    pub(crate) last_record: Option<u64>,
}

impl LogEnd {
    pub(super) fn of_files(files: &LogFiles, active: &ActiveSegment, position: u64) -> Self {
        let end = FileEnd {
            files: files.clone(),
            header: active.header,
            length: active.length,
            position,
        };
        Self(Box::new(move || end.open()))
    }

    /// Opens the log's files. This blocks, and the result is valid only if the hold outlasts the call.
    pub(crate) fn open(&self) -> io::Result<Vec<CutFile>> {
        (self.0)()
    }
}

impl FileEnd {
    fn open(&self) -> io::Result<Vec<CutFile>> {
        // A running compaction may replace the first file and remove its segments. No other one starts during a hold.
        match self.try_open() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => self.try_open(),
            opened => opened,
        }
    }

    fn try_open(&self) -> io::Result<Vec<CutFile>> {
        let (mut current, first) = self.open_file(self.files.first().to_owned())?;
        let mut all = Vec::new();
        for number in first.number + 1..=self.header.number {
            let (next, header) = self.open_file(self.files.segment_path(number))?;
            current.last_record = Some(header.after);
            all.push(std::mem::replace(&mut current, next));
        }

        current.length = self.length;
        all.push(current);
        Ok(all)
    }

    fn open_file(&self, path: PathBuf) -> io::Result<(CutFile, FileHeader)> {
        let open = || {
            let mut file = self.files.disk.open(&path, Access::Read)?;
            let mut bytes = [0; FILE_HEADER_LEN];
            file.read_exact(&mut bytes)?;
            file.rewind()?;

            let header = FileHeader::read(&bytes).map_err(damaged)?;
            if header.nonce != self.header.nonce {
                return Err(damaged("the file was replaced by that of another log"));
            }
            Ok((file.length()?, file, header))
        };
        let (length, file, header) = open().map_err(with_path(&path))?;

        let opened = CutFile {
            path,
            file,
            length,
            last_record: Some(self.position),
        };
        Ok((opened, header))
    }
}

/// Fails unless `file` is a file of a log whose snapshot, and whose records up to the position `last`, are intact.
pub(crate) fn check_records(file: Box<dyn DiskFile>, last: u64) -> io::Result<()> {
    let length = file.length()?;
    LogReader::new(file, length).check_until(last, 0)
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::path::Path;
    use std::time::Duration;

    use super::*;
    use crate::resource::Durable;
    use crate::wal::WalConfig;
    use crate::{MappingMacro, atomically};

    async fn write(variable: &mut Durable<i64>, value: i64) {
        let written = atomically(|section| variable.write(section, &(), value));
        written.await.unwrap();
    }

    fn copy(files: Vec<CutFile>, directory: &Path) {
        for cut in files {
            let path = directory.join(cut.path.file_name().unwrap());
            let mut copy = File::create(&path).unwrap();
            io::copy(&mut cut.file.take(cut.length), &mut copy).unwrap();

            let copy = Box::new(File::open(&path).unwrap());
            check_records(copy, cut.last_record.unwrap()).unwrap();
        }
    }

    #[tokio::test]
    async fn a_cut_has_only_the_flushed_records_despite_later_compactions() {
        let [data, backup] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let config = WalConfig::default();
        let wal = Wal::open(data.path().join("log"), &config).unwrap();
        let mut variable = Durable::new(&wal, "x", 0).unwrap();
        write(&mut variable, 1).await;
        wal.compact().await.unwrap();
        write(&mut variable, 2).await;
        wal.sync().await.unwrap();

        let hold = wal.downgrade().hold().unwrap();
        let files = hold.end().await.unwrap().open().unwrap();
        write(&mut variable, 3).await;
        let flush = host::timeout(Duration::from_millis(50), wal.sync());
        assert!(flush.await.is_err());

        drop(hold);
        wal.sync().await.unwrap();
        wal.compact().await.unwrap();
        copy(files, backup.path());

        let copied = Wal::open(backup.path().join("log"), &config).unwrap();
        assert_eq!(Durable::new(&copied, "x", 0).unwrap().load(), 2);
    }

    #[tokio::test]
    async fn a_damaged_or_missing_record_is_found() {
        let data = tempfile::tempdir().unwrap();
        let path = data.path().join("log");
        let wal = Wal::open(&path, &WalConfig::default()).unwrap();
        write(&mut Durable::new(&wal, "x", 0).unwrap(), 1).await;
        wal.close().await.unwrap();

        let check = |last| check_records(Box::new(File::open(&path).unwrap()), last);
        check(wal.flushed()).unwrap();
        check(wal.flushed() + 2).unwrap_err();

        let mut bytes = fs::read(&path).unwrap();
        bytes[FILE_HEADER_LEN + 33] ^= 1;
        fs::write(&path, bytes).unwrap();
        check(wal.flushed()).unwrap_err();
    }
}
