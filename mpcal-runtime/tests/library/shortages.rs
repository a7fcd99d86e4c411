//! Tests of a write-ahead log whose disk runs short of space or file descriptors, or limits the size of files.

use std::ffi::OsString;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::task::{Context, Poll};
use std::time::SystemTime;

use mpcal_runtime::host::{
    self, Access, Boxed, DatagramSocket, Disk, DiskFile, Host, Listener, Stream,
};
use mpcal_runtime::resource::DurableLog;
use mpcal_runtime::wal::{Wal, WalConfig};
use mpcal_runtime::{MappingMacro, atomically};
use tokio::time::Instant;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Shortage {
    NoDescriptor,
    /// A file can be opened, but its directory cannot.
    OneDescriptor,
    NoSpaceForNewFiles,
    /// The compaction's temporary file takes the last space.
    NoSpaceBesideSnapshot,
}

/// A host whose real disk has one kind of shortage.
#[derive(Clone, Debug)]
struct Machine {
    disk: Arc<dyn Disk>,
    shortage: Shortage,
    is_short: Arc<AtomicBool>,
    failure_count: Arc<AtomicUsize>,
}

impl Machine {
    fn fail_in(&self, shortage: Shortage) -> io::Result<()> {
        if self.shortage != shortage || !self.is_short.load(Relaxed) {
            return Ok(());
        }

        self.failure_count.fetch_add(1, Relaxed);
        Err(match shortage {
            Shortage::NoDescriptor | Shortage::OneDescriptor => {
                io::Error::from_raw_os_error(if cfg!(windows) { 4 } else { 24 })
            }
            Shortage::NoSpaceForNewFiles | Shortage::NoSpaceBesideSnapshot => {
                io::ErrorKind::StorageFull.into()
            }
        })
    }
}

fn no_network<T>() -> Boxed<io::Result<T>> {
    Box::pin(async { Err(io::ErrorKind::Unsupported.into()) })
}

impl Host for Machine {
    fn clock(&self, at: Instant) -> Instant {
        at
    }
    fn runtime_clock(&self, at: Instant) -> Instant {
        at
    }
    fn time_of_day(&self) -> SystemTime {
        SystemTime::UNIX_EPOCH
    }
    fn poll_task(&self, _: &mut Context<'_>) -> Poll<()> {
        Poll::Ready(())
    }
    fn run_apart(&self, _: &str, work: Boxed<()>) -> io::Result<()> {
        tokio::spawn(work);
        Ok(())
    }
    fn disk(&self) -> Arc<dyn Disk> {
        Arc::new(self.clone())
    }
    fn random(&self, bytes: &mut [u8]) -> io::Result<()> {
        bytes.fill(7);
        Ok(())
    }
    fn listen(&self, _: SocketAddr) -> Boxed<io::Result<Listener>> {
        no_network()
    }
    fn connect(&self, _: SocketAddr) -> Boxed<io::Result<Stream>> {
        no_network()
    }
    fn bind(&self, _: SocketAddr) -> Boxed<io::Result<DatagramSocket>> {
        no_network()
    }
}

impl Disk for Machine {
    fn open(&self, path: &Path, access: Access) -> io::Result<Box<dyn DiskFile>> {
        self.fail_in(Shortage::NoDescriptor)?;
        Ok(Box::new(File {
            inner: self.disk.open(path, access)?,
            path: path.to_owned(),
            machine: self.clone(),
        }))
    }
    fn sync_directory(&self, _: &Path) -> io::Result<()> {
        self.fail_in(Shortage::OneDescriptor)
    }
    fn exists(&self, path: &Path) -> io::Result<bool> {
        self.disk.exists(path)
    }
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.disk.rename(from, to)
    }
    fn remove(&self, path: &Path) -> io::Result<()> {
        self.disk.remove(path)
    }
    fn names(&self, directory: &Path) -> io::Result<Vec<OsString>> {
        self.disk.names(directory)
    }
    fn create_directory(&self, path: &Path) -> io::Result<()> {
        self.disk.create_directory(path)
    }
    fn lock(&self, _: &Path) -> io::Result<Box<dyn Send>> {
        Ok(Box::new(()))
    }
}

#[derive(Debug)]
struct File {
    inner: Box<dyn DiskFile>,
    path: PathBuf,
    machine: Machine,
}

impl Write for File {
    /// Writes half of the bytes before it fails.
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let is_new = self.inner.length()? == 0;
        let count = self.inner.write(&bytes[..bytes.len().div_ceil(2)])?;

        let snapshot = self.path.with_extension("new");
        if is_new {
            self.machine.fail_in(Shortage::NoSpaceForNewFiles)?;
        } else if self.path != snapshot && snapshot.exists() {
            self.machine.fail_in(Shortage::NoSpaceBesideSnapshot)?;
        }
        Ok(count)
    }
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Read for File {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        self.inner.read(bytes)
    }
}

impl Seek for File {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.inner.seek(to)
    }
}

impl DiskFile for File {
    fn sync(&mut self) -> io::Result<()> {
        Ok(())
    }
    fn set_length(&mut self, length: u64) -> io::Result<()> {
        self.inner.set_length(length)
    }
    fn length(&self) -> io::Result<u64> {
        self.inner.length()
    }
}

/// Appends numbers during a shortage in two runs. The first closes its log before any compaction has succeeded.
async fn append_and_reopen(machine: Machine, path: PathBuf) -> io::Result<()> {
    let config = WalConfig::default().with_compact_at(1024);
    for (start, compacts) in [(0, false), (100, true)] {
        let wal = Wal::open(&path, &config)?;
        let mut log = DurableLog::<i64>::new(&wal, "numbers")?;
        assert_eq!(log.load(), (0..start).collect());

        machine.is_short.store(true, Relaxed);
        for number in start..start + 100 {
            let appended = atomically(|section| {
                let mut numbers = log.read(section, &())?;
                numbers.push(number);
                log.write(section, &(), numbers)
            });
            appended.await.unwrap();
            wal.sync().await?;
        }
        machine.is_short.store(false, Relaxed);

        if compacts {
            wal.compact().await?;
        }
        wal.close().await?;
    }

    let wal = Wal::open(path, &config)?;
    assert_eq!(
        DurableLog::<i64>::new(&wal, "numbers")?.load(),
        (0..200).collect()
    );
    wal.close().await
}

#[tokio::test(start_paused = true)]
async fn a_shortage_only_postpones_the_compaction() {
    for shortage in [
        Shortage::NoDescriptor,
        Shortage::OneDescriptor,
        Shortage::NoSpaceForNewFiles,
        Shortage::NoSpaceBesideSnapshot,
    ] {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("log");
        let machine = Machine {
            disk: host::disk(),
            shortage,
            is_short: Arc::default(),
            failure_count: Arc::default(),
        };

        let run = host::within(
            Arc::new(machine.clone()),
            append_and_reopen(machine.clone(), path),
        );

        // As a task, the test commits between the start of a compaction and its snapshot, which must then wait.
        let outcome = tokio::spawn(run).await.unwrap();
        outcome.unwrap_or_else(|error| panic!("{shortage:?}: {error}"));
        assert_ne!(machine.failure_count.load(Relaxed), 0, "{shortage:?}");
    }
}

/// Runs the calling `test` again under a file size limit of less than a megabyte, after the shell command `setup`.
/// Returns `true` in that process, and `false` once it has passed.
#[cfg(unix)]
fn is_under_size_limit(test: &str, setup: &str) -> bool {
    if std::env::var_os("HAS_SIZE_LIMIT").is_some() {
        return true;
    }

    let script = format!(r#"{setup} && ulimit -f 600 && exec "$0" "$@""#);
    let output = std::process::Command::new("sh")
        .args(["-c", &script])
        .arg(std::env::current_exe().unwrap())
        .arg(test)
        .env("HAS_SIZE_LIMIT", "1")
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("ok. 1 passed"), "{}: {text}", output.status);
    false
}

/// Logs a string of `length` bytes.
#[cfg(unix)]
async fn log_string(length: usize) -> io::Result<()> {
    use mpcal_runtime::resource::Durable;
    use mpcal_runtime::value::Str;

    let directory = tempfile::tempdir()?;
    let wal = Wal::open(directory.path().join("n.wal"), &WalConfig::default())?;
    let mut text = Durable::new(&wal, "text", Str::from(""))?;
    let value = Str::from("x".repeat(length));
    let written = atomically(|section| text.write(section, &(), value.clone()));
    written.await.unwrap();
    wal.close().await
}

#[cfg(unix)]
#[tokio::test]
async fn a_small_log_works_under_a_file_size_limit() {
    if is_under_size_limit("a_small_log_works_under", "ulimit -c 0") {
        log_string(6000).await.unwrap();
    }
}

#[cfg(unix)]
#[tokio::test]
async fn a_failed_write_names_its_file() {
    if is_under_size_limit("a_failed_write_names_its_file", "trap '' XFSZ") {
        let error = log_string(1 << 20).await.unwrap_err().to_string();
        assert!(error.contains("n.wal: File too large"), "{error}");
    }
}
