//! A resource for the text files in one directory, each of which is replaced atomically.
//!
//! The input is the writes of committed critical sections. A background task performs them in commit order: it writes a
//! temporary file, fsyncs it, renames it and fsyncs the directory. The documentation of [`Files`] lists the guarantees.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use crate::base::error::{Abort, Error, StepResult};
use crate::host::{self, Access, Disk};
use crate::txn::cell::{Cell, CellHeader};
use crate::txn::mapping::{Durability, MappingMacro, PlainVariable};
use crate::txn::section::Section;
use crate::value::Str;
use crate::wal::FlushBarrier;

/// The maximum number of committed critical sections whose writes may be queued for the disk. Further writes block
/// (backpressure).
const MAX_QUEUED_SECTIONS: usize = 1024;

/// The suffix of temporary files. A model may not use a file name that ends with it.
const TEMPORARY_SUFFIX: &str = ".mpcal-new";

/// A resource for the text files in one directory, indexed by file name. Clones refer to the same files.
///
/// The resource implements a function from names to strings, in which a read returns the last value written. Its
/// durability class is `External`.
///
/// * A committed write replaces the file atomically, even across a power loss.
/// * Writes happen in commit order, shortly after the commit and once the state that the critical section depends on is
///   on disk. [`flushed`](Self::flushed) waits for them.
/// * If a write fails, no later write happens, and the next section that uses the resource fails.
/// * A name must not contain a path separator, be `.` or `..`, or end in `.mpcal-new`.
/// * Reading a file that does not exist is an error.
/// * The first read of each file blocks the thread on disk I/O. The content is then cached, so changes by other
///   programs are not seen.
#[derive(Clone)]
pub struct Files(Arc<FilesCell>);

struct FilesCell {
    core: Arc<CellHeader>,
    disk: Arc<dyn Disk>,
    directory: PathBuf,
    /// The cached content of each file that has been read or written.
    texts: Mutex<BTreeMap<Str, Str>>,
    writes: UnboundedSender<Writes>,
    progress: Arc<WriteProgress>,
}

/// A job for the task that writes files to disk. It holds the file writes of one committed critical section, as a map
/// from file name to new text. The task first waits on the barrier, until the section's write-ahead log records are on
/// disk.
type Writes = (BTreeMap<Str, Str>, FlushBarrier);

#[derive(Default)]
struct WriteProgress {
    state: Mutex<WriteStatus>,
    changed: Notify,
}

#[derive(Default)]
struct WriteStatus {
    /// The backlog of the task that writes files to disk, as a number of committed critical sections.
    waiting: usize,
    failure: Option<String>,
}

/// The file writes that a critical section has made but not committed. `writes` maps each file name to its new text.
/// `barrier` identifies the write-ahead log records that must be on disk before the files may be written.
#[derive(Default)]
struct FilesStaging {
    writes: BTreeMap<Str, Str>,
    barrier: FlushBarrier,
}

impl Files {
    /// Opens the files in `directory`, creating the directory if it does not exist.
    ///
    /// # Errors
    /// Fails if the directory cannot be created or synced.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn open(directory: impl AsRef<Path>) -> io::Result<Self> {
        let directory = directory.as_ref().to_owned();
        let disk = host::disk();
        disk.create_directory(&directory)?;
        // An earlier process may have crashed after creating the directory or renaming a file in it, and before
        // syncing.
        disk.sync_ancestors(&directory)?;
        disk.sync_directory(&directory)?;
        let (writes, receiver) = unbounded_channel();
        let core = CellHeader::new();
        let progress = Arc::new(WriteProgress::default());
        host::run_apart(
            "files",
            write(
                disk.clone(),
                directory.clone(),
                receiver,
                progress.clone(),
                core.clone(),
            ),
        )?;
        Ok(Self(Arc::new(FilesCell {
            core,
            disk,
            directory,
            texts: Mutex::default(),
            writes,
            progress,
        })))
    }

    /// Waits until every write committed so far has reached its file.
    ///
    /// # Errors
    /// Fails if a file could not be written.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn flushed(&self) -> io::Result<()> {
        loop {
            let changed = self.0.progress.changed.notified();
            {
                let state = self.0.progress.state.lock();
                if let Some(failure) = &state.failure {
                    return Err(io::Error::other(failure.clone()));
                }
                if state.waiting == 0 {
                    return Ok(());
                }
            }
            changed.await;
        }
    }

    /// Checks that a critical section may access the file `name`. Returns `Err` if `name` is not a valid file name, or
    /// if an earlier write to any file of this resource has failed.
    fn check(&self, name: &str) -> StepResult<()> {
        if let Some(failure) = &self.0.progress.state.lock().failure {
            return Err(Error::Resource(failure.clone()).into());
        }
        let plain = !name.is_empty()
            && name != "."
            && name != ".."
            && !name.contains(['/', '\\', '\0', ':']);
        if name.ends_with(TEMPORARY_SUFFIX) {
            Err(Error::Resource(format!(
                "the file name {name:?} ends in {TEMPORARY_SUFFIX:?}, which is reserved: choose another"
            ))
            .into())
        } else if plain {
            Ok(())
        } else {
            Err(Error::Resource(format!(
                "invalid file name {name:?}: use a plain name without a directory"
            ))
            .into())
        }
    }
}

/// Runs the background task that writes files to disk. It receives the file writes of each committed critical section
/// from `writes`, and performs them in commit order.
async fn write(
    disk: Arc<dyn Disk>,
    directory: PathBuf,
    mut writes: UnboundedReceiver<Writes>,
    progress: Arc<WriteProgress>,
    core: Arc<CellHeader>,
) {
    while let Some((texts, barrier)) = writes.recv().await {
        barrier.flushed().await;
        // Writing on after a failure would leave later sections on disk without an earlier one.
        let has_failed = progress.state.lock().failure.is_some();
        let done = texts
            .iter()
            .filter(|_| !has_failed)
            .try_for_each(|(name, text)| {
                let with_name =
                    |e: io::Error| io::Error::new(e.kind(), format!("{}: {e}", name.as_str()));
                replace(&*disk, &directory, name, text).map_err(with_name)
            });
        let affects_sections = {
            let mut state = progress.state.lock();
            let was_full = state.waiting >= MAX_QUEUED_SECTIONS;
            state.waiting -= 1;
            if let Err(error) = done {
                let directory = directory.display();
                tracing::error!(%error, %directory, "cannot write a file; later writes are discarded");
                state.failure = Some(format!("cannot write a file in {directory}: {error}"));
            }
            was_full || state.failure.is_some()
        };
        progress.changed.notify_waiters();
        // Blocked sections need waking only if the queue was full or a write has failed.
        if affects_sections {
            let _guard = core.outside_change();
            core.changed();
        }
    }
}

/// Replaces a file atomically. The new content is fsynced before it is renamed over the old file.
fn replace(disk: &dyn Disk, directory: &Path, name: &str, text: &str) -> io::Result<()> {
    let temporary = directory.join(format!(".{name}{TEMPORARY_SUFFIX}"));
    let mut file = disk.open(&temporary, Access::Create)?;
    file.write_all(text.as_bytes())?;
    file.sync()?;
    disk.rename(&temporary, &directory.join(name))?;
    disk.sync_directory(directory)
}

impl Cell for FilesCell {
    type Staged = FilesStaging;

    fn core(&self) -> &Arc<CellHeader> {
        &self.core
    }

    fn depends(&self, staged: &mut FilesStaging, barrier: &FlushBarrier) {
        staged.barrier.clone_from(barrier);
    }

    fn commit(&self, staged: &mut FilesStaging) {
        if staged.writes.is_empty() {
            return;
        }
        let FilesStaging { writes, barrier } = std::mem::take(staged);
        self.texts.lock().extend(
            writes
                .iter()
                .map(|(name, text)| (name.clone(), text.clone())),
        );
        self.progress.state.lock().waiting += 1;
        // Sending cannot fail, because the writer task lives as long as this sender.
        let _ = self.writes.send((writes, barrier));
        self.core.changed();
    }
}

impl MappingMacro for Files {
    type Index = Str;
    type Read = Str;
    type Write = Str;

    fn read(&mut self, section: &mut Section, name: &Str) -> StepResult<Str> {
        self.check(name)?;
        if let Some(text) = section.stage(&self.0).writes.get(name) {
            return Ok(text.clone());
        }
        let mut texts = self.0.texts.lock();
        if let Some(text) = texts.get(name) {
            return Ok(text.clone());
        }
        let text = host::read_to_string(&*self.0.disk, &self.0.directory.join(name.as_str()));
        let text = Str::from(text.map_err(|e| Error::Resource(format!("{}: {e}", name.as_str())))?);
        texts.insert(name.clone(), text.clone());
        Ok(text)
    }

    fn write(&mut self, section: &mut Section, name: &Str, text: Str) -> StepResult<()> {
        self.check(name)?;
        let staged = section.stage(&self.0);
        if self.0.progress.state.lock().waiting >= MAX_QUEUED_SECTIONS {
            return Err(Abort::Retry);
        }
        staged.writes.insert(name.clone(), text);
        Ok(())
    }

    fn class(&self) -> Durability {
        Durability::External
    }
}

impl PlainVariable for Files {}
