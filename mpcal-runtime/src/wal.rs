//! The write-ahead log of a node, with one record for each critical section that changes durable state.
//!
//! **Group commit.** A section commits in memory first, and appends its record to a buffer while it holds its commit
//! locks, so records are in commit order. A writer thread writes and fsyncs the buffer. Sections that commit meanwhile
//! share the next fsync. The *position* of a record is its log sequence number.
//!
//! **Output commit.** A message or reply may leave the node only after every record that it depends on is on disk. A
//! [`FlushBarrier`] holds the positions of those records. Barriers propagate with the data, from cells to the
//! archetypes that read them, and on to the cells and messages that those archetypes write.
//!
//! **Replication.** The log of a replicated node goes to a Raft group instead, and its barriers also hold tickets.
//!
//! **Failure.** If an fsync fails, output that waits for it is never released, and the next use of a durable resource
//! stops the node. The same happens within a second if a file of the log is deleted, replaced or overwritten. A
//! compaction that lacks space or file descriptors is only postponed.
//!
//! **Damage.** The log verifies its files in the background and when it is closed, and rewrites damaged ones from memory.
//!
//! **Schemas.** The log stores the schema of each resource. If a type has changed, a stored value is converted by field
//! and variant name, [migrated](Wal::migrate) or refused.

mod barrier;
mod batch;
mod byte_migration;
mod catalog;
mod claims;
mod compact;
mod compactor;
mod content;
mod cut;
mod deferred;
mod entry;
mod extent;
mod fence;
mod files;
mod format2;
mod health;
mod import;
mod log_file;
mod opaque_sets;
mod pause;
mod presence;
mod read;
mod reclaim;
mod record;
mod recovery;
#[cfg(feature = "replicas")]
#[doc(hidden)]
pub mod replicated;
mod schema;
mod scrub;
mod watch;
mod watermark;
mod writer;

use std::fs::File;
use std::future::Future;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc, oneshot};

pub(crate) use self::barrier::CellBarrier;
pub use self::barrier::FlushBarrier;
pub use self::byte_migration::Part;
use self::catalog::Catalog;
pub(crate) use self::catalog::{ChangeEmitter, INTENTION, LoggedResource, name_in_use};
use self::compact::Upload;
use self::compactor::Observer;
pub(crate) use self::content::ResourceContent;
pub(crate) use self::cut::{CutFile, LogEnd, WeakWal, check_records};
use self::deferred::DeferredQueue;
pub use self::entry::Entry;
pub(crate) use self::entry::{EncodedParts, encode_in_chunks};
use self::fence::Rounds;
use self::files::LogFiles;
use self::log_file::LogFile;
use self::read::LogContents;
use self::reclaim::Reclamation;
use self::schema::Migrations;
pub(crate) use self::schema::{
    Converter, Layout, Outline, PAYLOAD, Records, ResourceTypes, resolve,
};
use self::scrub::Scrubbing;
pub(crate) use self::watch::FlushWatch;
use self::watermark::WatermarkFile;
use self::writer::WalWriter;
use crate::base::error::{Error, StepResult};
use crate::host;
use crate::host::inspection::LogPosition;

/// The longest wait for the previous owner of a log.
const RELEASE_LIMIT: Duration = Duration::from_secs(2);

/// `true` once this process has opened a write-ahead log. Until then, commits need not track which records to flush.
static IN_USE: AtomicBool = AtomicBool::new(false);

pub(crate) fn in_use() -> bool {
    IN_USE.load(Ordering::Relaxed)
}

/// A byte-level migration hook. [`Wal::migrate`], which works on typed values, is easier to use.
///
/// The hook receives a resource's name, the log's schema number, and a value or a part of a value in its old encoding.
/// It returns the new encoding. The hook must convert every value in the log, because the stored schemas are discarded
/// and nothing is resolved by name.
///
/// Collections are passed part by part. The log holds a collection's history, so the hook also sees keys that were
/// later removed. It must map distinct keys to distinct keys, including the removed ones.
pub type Migration = fn(&str, u32, Part, &[u8]) -> Result<Vec<u8>, String>;

/// The configuration of a write-ahead log.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct WalConfig {
    /// An application-defined version number for the log's contents. Opening a log that was written with another number
    /// runs the `migrate` hook. Default: 0.
    ///
    /// Raise the number only to run that hook. The log stores each resource's type, so it detects type changes without
    /// this number.
    pub schema: u32,
    /// The hook that converts a log with a different schema number. If it is `None`, opening such a log fails.
    pub migrate: Option<Migration>,
    /// The number of bytes of new records, before compression, that triggers a compaction. Default: 64 MiB.
    ///
    /// If the last snapshot is larger, its size is the threshold instead. Compaction writes a snapshot of the current
    /// values in the background, while the log continues in a new file.
    ///
    /// A log of at least a sixteenth of this size is also compacted once half of it is obsolete, as after a large
    /// deletion. That needs a timer, so it does not happen on a custom [`Host`](crate::host::Host).
    pub compact_at: u64,
    /// The number of unwritten bytes at which critical sections wait before they commit (backpressure). Default: 64
    /// MiB.
    ///
    /// The limit is soft: one large record, or the records of sections that commit concurrently, can exceed it.
    pub max_waiting: usize,
}

impl WalConfig {
    mpcal_values::setters! {
        with_schema => schema: u32,
        with_migrate => migrate: Option<Migration>,
        with_compact_at => compact_at: u64,
        with_max_waiting => max_waiting: usize,
    }
}

impl Default for WalConfig {
    fn default() -> Self {
        Self {
            schema: 0,
            migrate: None,
            compact_at: 64 << 20,
            max_waiting: 64 << 20,
        }
    }
}

/// An append-only destination for the bytes of a log. [`File`] implements it, and tests can supply their own.
pub trait Storage: Send + 'static {
    /// Appends all of `bytes`.
    ///
    /// # Errors
    /// Fails if the bytes could not all be written. The log then fails permanently.
    fn append(&mut self, bytes: &[u8]) -> io::Result<()>;

    /// Blocks until everything appended so far would survive a power loss, as fsync does.
    ///
    /// # Errors
    /// Fails if durability cannot be guaranteed. The log then fails permanently.
    fn flush(&mut self) -> io::Result<()>;
}

type BoxedFuture<'s, T = ()> = Pin<Box<dyn Future<Output = T> + Send + 's>>;

/// A [`Storage`] that can discard obsolete records by compaction.
trait CompactingStorage: Storage {
    /// Notes that records were appended whose length without packing is `plain_length`.
    fn record_growth(&mut self, _plain_length: u64) {}

    /// Runs the round of a replicated log that commits the appended records, which end at the position `last`.
    fn replicate(&mut self, _last: u64) -> BoxedFuture<'_, io::Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Notes that the records up to `position` are on disk, before any output that depends on them is released.
    fn record_flush(&mut self, _position: u64) -> io::Result<()> {
        Ok(())
    }

    /// Fails if the appended records are no longer where recovery would look for them. Returns `false` if the
    /// check has met damage.
    fn check_presence(&mut self) -> io::Result<bool> {
        Ok(true)
    }

    /// Starts a compaction if one was requested or enough records have accumulated. Everything appended so far must
    /// have been flushed.
    fn compact(&mut self, log: &Arc<WalInner>) -> io::Result<()> {
        for request in log.compaction_requests.lock().drain(..) {
            let _ = request.send(Ok(()));
        }
        Ok(())
    }

    /// Returns `true` if a compaction is running or should be started.
    fn is_due(&self) -> bool {
        false
    }

    /// Returns the end of the log's files, whose last flushed record is at `position`, or `None` if there are none.
    fn end(&self, _position: u64) -> Option<LogEnd> {
        None
    }

    /// Replaces the files of a log whose writer has stopped with a snapshot of the values in memory.
    fn rewrite_stopped(&mut self, _log: &WalInner) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Tells a running compaction to give up and free its space. Returns `false` if none has run since the last write.
    fn cancel_compaction(&mut self) -> bool {
        false
    }

    /// Waits until a running compaction finishes, or is abandoned because the log has stopped.
    fn join_compaction(&mut self) -> BoxedFuture<'_> {
        Box::pin(std::future::ready(()))
    }
}

/// A wrapper that lets a plain [`Storage`] serve as a `CompactingStorage`, by never compacting.
struct AppendOnly<S>(S);

impl<S: Storage> Storage for AppendOnly<S> {
    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.0.append(bytes)
    }
    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

impl<S: Storage> CompactingStorage for AppendOnly<S> {}

impl Storage for File {
    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.write_all(bytes)
    }
    fn flush(&mut self) -> io::Result<()> {
        self.sync_data()
    }
}

/// A write-ahead log, which stores the state of a node's durable resources. Clones refer to the same log.
///
/// A [generated node](crate::deploy) opens its log itself. Elsewhere, use [`open`](Self::open).
///
/// # Examples
///
/// ```
/// use mpcal_runtime::resource::Durable;
/// use mpcal_runtime::wal::{Wal, WalConfig};
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> std::io::Result<()> {
/// # let directory = tempfile::tempdir()?;
/// let wal = Wal::open(directory.path().join("node.wal"), &WalConfig::default())?;
/// let term = Durable::new(&wal, "term", 0_i64)?;
/// assert_eq!(term.load(), 0);
/// assert!(wal.unclaimed().is_empty());
/// wal.close().await
/// # }
/// ```
#[derive(Clone)]
pub struct Wal(Arc<WalOwner>);

/// The owner that all clones of a [`Wal`] share. The writer thread holds only the [`WalInner`], so dropping the last
/// clone closes the log.
struct WalOwner(Arc<WalInner>);

impl std::ops::Deref for WalOwner {
    type Target = WalInner;
    fn deref(&self) -> &WalInner {
        &self.0
    }
}

/// The state that a log's handles share with its writer and compaction threads.
struct WalInner {
    pending: Mutex<WriteBuffer>,
    /// The object that writes records to storage. It is `None` while a thread has taken it out to write, and after
    /// shutdown. A thread that needs both mutexes must lock `pending` first, and then `writer`.
    writer: Mutex<Option<WalWriter>>,
    /// Wakes the writer thread when there are bytes to write or the log is closed.
    work: Notify,
    /// The sequence number of the last record that is on disk.
    flushed: AtomicU64,
    /// The queue of the snapshots that the replicas are to install, or `None` unless the log is replicated.
    uploads: Option<mpsc::UnboundedSender<Upload>>,
    rounds: Rounds,
    /// The start of the write that is under way.
    write_began_at: Mutex<Option<tokio::time::Instant>>,
    /// The path of the log, if it is a file.
    path: OnceLock<PathBuf>,
    failed: AtomicBool,
    /// `true` if the log is neither closed nor failed.
    usable: AtomicBool,
    /// `true` once the writer thread has exited and released the storage.
    ended: AtomicBool,
    /// Notified whenever `flushed`, `failed` or `ended` changes.
    progress: Notify,
    /// Wakes the tasks that wait for the log to fail or to stop. It is separate from `progress`, so that those tasks are not woken
    /// by every flush.
    failure: Notify,
    /// The callers of [`Wal::compact`] whose compaction has not started yet.
    compaction_requests: Mutex<Vec<oneshot::Sender<io::Result<()>>>>,
    catalog: Catalog,
    migrations: Migrations,
    opaque_sets: OnceLock<Arc<opaque_sets::SetHistory>>,
    deferred: DeferredQueue,
    /// `true` if some resource could not be opened. Closing the log then writes no new schemas or converted values of
    /// the other resources, so that the previous version of the program can still open it.
    has_refused: AtomicBool,
    /// `true` while the log is [paused](Wal::set_paused). It changes only under the lock of `pending`.
    is_paused: AtomicBool,
    /// `true` if the writer thread is to check that the log's files are still in place.
    is_check_due: AtomicBool,
    /// The number of [holds](cut::FlushHold) that keep the log from starting a write.
    hold_count: AtomicU64,
    scrubbing: Scrubbing,
    reclamation: Reclamation,
    /// The length in bytes of the snapshot and the records in all of the log's files. The storage updates it.
    length: Arc<AtomicU64>,
    /// The length in bytes of the torn tail that was discarded when the log was opened.
    torn: u64,
    /// The position of the last record that the log had when it was opened.
    recovered: u64,
    /// The random value that seeds every record checksum of this log.
    nonce: u64,
    max_waiting: usize,
}

/// The records that have been appended to the log but not yet written to storage, and the bookkeeping that the same
/// mutex protects.
#[derive(Default)]
struct WriteBuffer {
    /// The length-prefixed bodies of the records up to `last`.
    bytes: Vec<u8>,
    /// `true` if the writer thread has been notified of the buffered bytes.
    is_notified: bool,
    /// `true` if the buffered bytes will be flushed after a turn of the step pool.
    is_scheduled: bool,
    /// The wakers of the critical sections that wait for space in the buffer.
    waiting: Vec<Waker>,
    /// The sequence number of the last record of any kind that was appended to the log. Unlike `committed`, it also
    /// counts flush markers, which are empty records that report a completed flush.
    last: u64,
    /// The sequence number of the last record with data that was appended to the log. Unlike `last`, it ignores flush
    /// markers, which are empty records that report a completed flush.
    committed: u64,
    /// The sequence number of the last record that a writer has taken from the buffer.
    taken: u64,
    closed: bool,
    /// `true` once the writer thread has stopped writing.
    stopped: bool,
    /// The message of the error that made the log fail.
    reason: Option<String>,
}

impl WriteBuffer {
    /// Adds a record with the given resources' names and changes, and returns its position.
    fn push<'e>(&mut self, changes: impl Iterator<Item = (&'e str, &'e [u8])> + Clone) -> u64 {
        self.last += 1;
        self.committed = self.last;
        batch::push(&mut self.bytes, changes);
        self.last
    }
}

impl Wal {
    /// The name under which a generated node stores the identities of members' logs, which are no state of the program.
    pub(crate) const IDENTITIES: &'static str = "mpcal.disks";

    /// The same for the logs of fixed nodes.
    pub(crate) const NODES: &'static str = "mpcal.nodes";

    /// The same for the positions of members' logs.
    pub(crate) const MEMBER_LOGS: &'static str = "mpcal.members";

    /// The same for the constants and processes with which a generated node has written the log.
    pub(crate) const NODE_RECORD: &'static str = "mpcal.record";

    /// Opens the log at `path`, or creates an empty one. The log's other files are placed in the same directory.
    ///
    /// Each recovered value is kept until a resource is opened with its name.
    ///
    /// A crash can leave incomplete records at the end of the log. This *torn tail* is discarded, which is safe because
    /// no output depends on it. [`torn`](Self::torn) returns its length.
    ///
    /// Damage to a flushed record is an error instead. Each record notes how far the log had been flushed, so a later
    /// record reveals such damage. If no record follows a flush, the log appends an empty one for this purpose.
    ///
    /// A log that was deleted, truncated or replaced by an older copy looks like a valid, shorter log. To tell them
    /// apart, the log records the position of each flush, its *watermark*, in the file `PATH.flushed`. That costs one
    /// small write for each flush, and no further fsync. A log that has no watermark yet gets one, so delete that file
    /// only to accept a loss. A loss goes unnoticed if the watermark is lost or replaced together with the records.
    ///
    /// # Errors
    /// Fails if a file cannot be read or written, if another process has the log open, or if it has a different schema
    /// number and `config` has no migration hook. Fails with [`io::ErrorKind::InvalidData`] if the log is corrupt or
    /// ends before its watermark.
    pub fn open(path: impl AsRef<Path>, config: &WalConfig) -> io::Result<Self> {
        Self::open_observed(path.as_ref(), config, true, Arc::new(|| ()))
    }

    /// Opens the log like [`open`](Self::open), but neither reads nor writes a watermark.
    ///
    /// This method takes a deleted, truncated or outdated log for a valid one, so it is right only for disposable data,
    /// such as that of a cache.
    ///
    /// # Errors
    /// Fails like `open`, except that lost records at the end of the log are no error.
    pub fn open_without_watermark(path: impl AsRef<Path>, config: &WalConfig) -> io::Result<Self> {
        Self::open_observed(path.as_ref(), config, false, Arc::new(|| ()))
    }

    /// Opens the log, which calls `observer` before each step of a compaction.
    fn open_observed(
        path: &Path,
        config: &WalConfig,
        has_watermark: bool,
        observer: Observer,
    ) -> io::Result<Self> {
        let files = LogFiles::new(path);
        let lock = files.lock()?;
        let stored_watermark = has_watermark.then(|| watermark::read(&files)).transpose()?;

        let nonce = crate::host::unique()?;
        let torn = format2::upgrade(&files, nonce, config)?;
        let mut opened = files.open(nonce, config)?;

        // Recovery truncates the torn tail and removes files. If flushed records are missing, those bytes may be what
        // is left of them, so refuse the log before anything is removed.
        if let Some(watermark) = &stored_watermark {
            watermark.check(&files, &opened)?;
        }
        files.recover(&mut opened, config)?;

        let mut found = std::mem::take(&mut opened.contents);
        let is_migrated = opened.is_migrated;
        found.torn += torn;
        if found.torn > 0 {
            tracing::warn!(path = %path.display(), bytes = found.torn, "discarded the torn tail of the log");
        }

        let inner = Arc::new(WalInner::new(
            found,
            opened.active.header.nonce,
            config.max_waiting,
        ));
        inner.path.get_or_init(|| path.to_owned());
        let mut log = LogFile::new(files.clone(), opened, &inner, config, observer, lock);
        if is_migrated {
            log.rewrite(&inner, config.schema)?;
        }

        // Opening the watermark advances it, and it must never be ahead of the disk. `recover` skips the tail of a
        // migrated log, so its last records are known to be durable only after `rewrite`.
        if let Some(stored) = stored_watermark {
            log.watermark = Some(WatermarkFile::open(
                &files,
                &stored,
                log.header(),
                inner.flushed(),
            )?);
        }

        host::current().inspect(|host| {
            host.recovered(LogPosition {
                log: inner.nonce,
                record: inner.flushed(),
            })
        });
        log.watch_recovered()?;
        let frozen_until = log.header().older_format.map_or(0, |_| inner.recovered);
        inner.reclamation.enable(config.compact_at, frozen_until);
        inner.watch_files()?;
        Ok(Self::start(inner, log))
    }

    /// Waits briefly if the log at `path` is open, because one that was just dropped finishes its last write in the background.
    #[doc(hidden)]
    pub async fn wait_for_release(path: &Path) {
        let is_locked = || {
            let files = LogFiles::new(path);
            let is_refused = |error: io::Error| error.kind() == io::ErrorKind::WouldBlock;
            files.disk.exists(path).unwrap_or(false) && files.lock().is_err_and(is_refused)
        };

        let deadline = host::now() + RELEASE_LIMIT;
        while host::is_os() && is_locked() && host::now() < deadline {
            host::sleep(Duration::from_millis(10)).await;
        }
    }

    /// Creates an empty log that writes to `storage`. Such a log is never compacted.
    #[must_use]
    pub fn on(storage: impl Storage) -> Self {
        let inner = WalInner::new(LogContents::default(), 0, WalConfig::default().max_waiting);
        Self::start(Arc::new(inner), AppendOnly(storage))
    }

    fn start(inner: Arc<WalInner>, storage: impl CompactingStorage) -> Self {
        IN_USE.store(true, Ordering::Relaxed);
        *inner.writer.lock() = Some(WalWriter::new(storage));
        let started = host::run_apart("wal", inner.clone().run());
        if let Err(error) = started {
            inner.fail(&error);
            inner.ended.store(true, Ordering::Release);
        }
        Self(Arc::new(WalOwner(inner)))
    }

    /// Returns the length in bytes of the incomplete records that were discarded when the log was opened.
    #[must_use]
    pub fn torn(&self) -> u64 {
        self.0.torn
    }

    /// Returns the position (log sequence number) of the last record that is on disk.
    #[must_use]
    pub fn flushed(&self) -> u64 {
        self.0.flushed()
    }

    /// Waits until all critical sections that have committed so far are on disk.
    ///
    /// # Errors
    /// Fails if the log fails first.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    #[doc(hidden)]
    pub async fn sync(&self) -> io::Result<()> {
        // A binding that blocks on this call must not wait for the end of the node's start, or of its archetype's turn.
        self.set_paused(false);
        self.0.notify_writer_if_needed();
        if self.0.wait_flushed(self.0.committed()).await {
            Ok(())
        } else {
            Err(io::Error::other(self.error().to_string()))
        }
    }

    /// Returns the names of the stored values that no resource has open. Such a name may be misspelt in the program, or
    /// belong to a resource that was removed.
    #[must_use]
    pub fn unclaimed(&self) -> Vec<String> {
        let mut names = self.0.catalog.unclaimed();
        let own = [
            Self::IDENTITIES,
            Self::NODES,
            Self::MEMBER_LOGS,
            Self::NODE_RECORD,
        ];
        names.retain(|name| !own.contains(&name.as_str()));
        names
    }

    /// Returns the names of the stored values that no resource has had open. An outbox is left out, because its link opens
    /// it only once the receiver has an address.
    pub(crate) fn never_claimed(&self) -> Vec<String> {
        let mut names = self.unclaimed();
        names.retain(|name| !self.0.catalog.was_released(name) && !self.is_waiting_outbox(name));
        names
    }

    /// Returns `true` if `name` is an outbox of a link that is open.
    pub(crate) fn is_waiting_outbox(&self, name: &str) -> bool {
        name.match_indices(" to ")
            .any(|(end, _)| self.is_claimed(&name[..end]))
    }

    /// Returns `true` if a log that was just opened holds no value.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.catalog.unclaimed().is_empty()
    }

    /// Returns `true` if the log has a value called `name`, whether it is open or not.
    pub(crate) fn holds(&self, name: &str) -> bool {
        self.is_claimed(name) || self.0.catalog.unclaimed().iter().any(|held| held == name)
    }

    /// Returns the position of the last record that the log had when it was opened.
    pub(crate) fn recovered(&self) -> u64 {
        self.0.recovered
    }

    /// Fails the log for `reason`, as a failed fsync does.
    pub(crate) fn halt(&self, reason: String) {
        self.0.fail(&io::Error::other(reason));
        self.0.work.notify_one();
    }

    /// Returns `true` if an open resource owns `name`.
    pub(crate) fn is_claimed(&self, name: &str) -> bool {
        self.0.catalog.is_claimed(name)
    }

    /// Returns the encoded id of a proposal to the replicas whose outcome is not in the log, or `None` if there is
    /// none.
    ///
    /// Before the replicas decide whether a critical section commits, the section logs its planned writes as an
    /// *intention*. `name` is the name under which that intention is stored.
    pub(crate) fn pending_intention(&self, name: &str) -> Option<Vec<u8>> {
        self.0.catalog.pending_intention(name)
    }

    /// Settles the intention stored under `name`: the tentative writes of a critical section that awaited the replicas'
    /// decision. Applies the writes if `is_committed`, and otherwise discards them. Returns the position of the record
    /// that logs the outcome.
    ///
    /// # Errors
    /// Fails if the intention holds a delta for a value that the log does not have.
    pub(crate) fn resolve_intention(&self, name: &str, is_committed: bool) -> io::Result<u64> {
        self.0
            .catalog
            .resolve_intention(name, is_committed, |entries| self.append(entries))
    }

    /// Returns `Err` if the log has failed or is closed. A critical section calls it before using a durable resource.
    pub(crate) fn check(&self) -> StepResult<()> {
        if self.0.usable.load(Ordering::Acquire) {
            self.append_deferred();
            Ok(())
        } else {
            Err(self.error().into())
        }
    }

    fn error(&self) -> Error {
        let reason = self.0.pending.lock().reason.clone();
        let reason = reason
            .unwrap_or_else(|| "the log was closed while a resource was still using it".to_owned());
        Error::Resource(format!("the write-ahead log has failed: {reason}"))
    }

    /// Waits until the log fails, and returns the error.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    #[doc(hidden)]
    pub async fn failure(&self) -> Error {
        loop {
            let failure = self.0.failure.notified();
            if self.0.failed.load(Ordering::Acquire) {
                return self.error();
            }
            failure.await;
        }
    }

    /// Flushes all committed records and closes the log, so that it can be opened again.
    ///
    /// This reads the log's files, and rewrites them from memory if they are damaged. Critical sections that use the log
    /// afterwards fail. Dropping the last clone also closes the log, but neither waits for the flush nor reads the files.
    ///
    /// # Errors
    /// Fails if the log has failed or stays damaged. Records that were not flushed may then be lost.
    ///
    /// # Cancel safety
    /// This method is cancel safe. Once the future has been polled, the log closes even if the future is dropped.
    pub async fn close(&self) -> io::Result<()> {
        self.set_paused(false);
        if !self.0.has_refused.load(Ordering::Acquire) {
            self.append_deferred();
        }
        // Some output may have a ticket for which nobody waits yet.
        if self.is_replicated() {
            self.0.request_round(self.0.ticket().ticket);
        }
        self.0.usable.store(false, Ordering::Release);
        self.0.pending.lock().closed = true;
        self.0.work.notify_one();
        loop {
            let progress = self.0.progress.notified();
            if self.0.ended.load(Ordering::Acquire) {
                break;
            }
            progress.await;
        }
        if self.0.failed.load(Ordering::Acquire) {
            return Err(io::Error::other(
                self.0.pending.lock().reason.clone().unwrap_or_default(),
            ));
        }
        Ok(())
    }

    /// Appends one record with the given entries, arranges for its flush, and returns the record's position.
    pub(crate) fn append(&self, entries: &[Entry]) -> u64 {
        let is_changed = |deferred: &Entry| entries.iter().any(|entry| entry.name == deferred.name);
        self.0
            .deferred
            .drain(is_changed, |due| self.add_record(due, entries))
    }

    /// Appends the log entries that were held back when the resources were opened. These entries record the resources'
    /// new types, and the stored values converted to those types.
    fn append_deferred(&self) {
        if self.0.deferred.affects_stored() && self.0.usable.load(Ordering::Acquire) {
            self.0.deferred.drain(
                |_| true,
                |due| (!due.is_empty()).then(|| self.add_record(due, &[])),
            );
        }
    }

    fn add_record(&self, deferred: &[Entry], entries: &[Entry]) -> u64 {
        let all = deferred.iter().chain(entries);
        let changes = all.map(|entry| (&*entry.name, &*entry.change));

        // One lock covers the position and the bytes, because recovery takes records that are out of order for damage.
        let mut pending = self.0.pending.lock();
        let position = pending.push(changes);
        if pending.is_notified {
            return position;
        }

        if !host::step_pool::is_current() {
            self.0.notify_writer(pending);
        } else if !std::mem::replace(&mut pending.is_scheduled, true) {
            drop(pending);
            host::step_pool::flush_after_turn(self.0.0.clone());
        }
        position
    }

    /// Returns `Ready` once the buffer has space for another record, or the log has failed or been closed.
    pub(crate) fn poll_space(&self, cx: &Context<'_>) -> Poll<()> {
        self.append_deferred();
        let mut pending = self.0.pending.lock();
        if pending.bytes.len() < self.0.max_waiting || !self.0.usable.load(Ordering::Acquire) {
            return Poll::Ready(());
        }
        if !pending
            .waiting
            .iter()
            .any(|waker| waker.will_wake(cx.waker()))
        {
            pending.waiting.push(cx.waker().clone());
        }
        Poll::Pending
    }

    /// Returns the number of buffered bytes that have not been written yet.
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.0.pending.lock().bytes.len()
    }

    pub(crate) fn ptr_eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    /// Waits until the record at `position` is on disk. Never completes if the log fails first.
    #[cfg(test)]
    async fn wait_flushed(&self, position: u64) {
        if !self.0.wait_flushed(position).await {
            std::future::pending().await
        }
    }
}

impl Drop for WalOwner {
    fn drop(&mut self) {
        self.pending.lock().closed = true;
        self.work.notify_one();
    }
}

impl WalInner {
    fn new(found: LogContents, nonce: u64, max_waiting: usize) -> Self {
        Self {
            pending: Mutex::new(WriteBuffer {
                last: found.last,
                committed: found.last,
                ..WriteBuffer::default()
            }),
            writer: Mutex::new(None),
            work: Notify::new(),
            flushed: AtomicU64::new(found.last),
            uploads: None,
            rounds: Rounds::default(),
            write_began_at: Mutex::new(None),
            path: OnceLock::new(),
            failed: AtomicBool::new(false),
            usable: AtomicBool::new(true),
            ended: AtomicBool::new(false),
            progress: Notify::new(),
            failure: Notify::new(),
            compaction_requests: Mutex::default(),
            catalog: Catalog::new(found.resources),
            migrations: Migrations::default(),
            opaque_sets: OnceLock::new(),
            deferred: DeferredQueue::default(),
            has_refused: AtomicBool::new(false),
            is_paused: AtomicBool::new(false),
            is_check_due: AtomicBool::new(false),
            hold_count: AtomicU64::new(0),
            scrubbing: Scrubbing::default(),
            reclamation: Reclamation::default(),
            length: Arc::new(AtomicU64::new(found.length)),
            torn: found.torn,
            recovered: found.last,
            nonce,
            max_waiting: max_waiting.max(1),
        }
    }

    fn flushed(&self) -> u64 {
        self.flushed.load(Ordering::Acquire)
    }

    /// Returns the sequence number of the last record with data that was appended to the log. Flush markers, which are
    /// empty records that report a completed flush, do not count.
    fn committed(&self) -> u64 {
        self.pending.lock().committed
    }

    /// Returns `true` if the writer thread has stopped writing.
    fn has_stopped(&self) -> bool {
        self.pending.lock().stopped
    }

    /// Waits until the record at `position` is on disk. Returns `false` if the log stops before that.
    async fn wait_flushed(&self, position: u64) -> bool {
        self.reach(barrier::Mark::at(position)).await
    }

    fn fail(&self, error: &io::Error) {
        // Every run of a replicated node ends like this, and its replica logs the cause.
        if !self.is_replicated() {
            tracing::error!(%error, "the write-ahead log has failed");
        }
        self.pending.lock().reason = Some(error.to_string());
        self.usable.store(false, Ordering::Release);
        self.failed.store(true, Ordering::Release);
        self.pending.lock().waiting.drain(..).for_each(Waker::wake);
        self.progress.notify_waiters();
        self.failure.notify_waiters();
    }
}

impl std::fmt::Debug for Wal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Wal")
            .field("flushed", &self.flushed())
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod nested_tests;
#[cfg(test)]
mod output_commit;
#[cfg(test)]
mod packed_tests;
#[cfg(test)]
mod tests;
