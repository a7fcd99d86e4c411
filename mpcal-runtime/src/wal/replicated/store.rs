//! The files of a replicated log on one replica.
//!
//! A command only appends to files, without an fsync, because Raft has it on disk. The file `manifest` describes the store as
//! of its last sync. Opening cuts the files back to that point, and Raft then applies the later commands again. A file is
//! deleted only once the manifest on disk has stopped listing it.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::io::{self, Read, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::command::Command;
use super::manifest::{FileChange, FileKind, Manifest, StoredFile};
use crate::host::{self, Access, Disk, DiskFile};
use crate::wal::files::{LogFiles, with_path};
use crate::wal::read::damaged;

const MANIFEST: &str = "manifest";

/// The state machine of a replicated log. Every method may block.
pub struct LogStore {
    directory: PathBuf,
    /// The names of the log's files.
    pub(super) files: LogFiles,
    pub(super) state: Mutex<StoreState>,
    /// A copy of a part of the manifest, which tasks read without waiting for an fsync.
    summary: Mutex<Summary>,
    changed: Notify,
    /// A copy of the manifest's position. It changes with each batch, so it wakes no task.
    position: AtomicU64,
}

#[derive(Default)]
pub(super) struct StoreState {
    pub(super) manifest: Manifest,
    /// The files that were written since the last sync.
    unsynced: BTreeMap<(FileKind, u64), Box<dyn DiskFile>>,
    has_obsolete_files: bool,
    /// The first error. A second fsync could succeed without the pages that the first has lost.
    failure: Option<String>,
}

/// The facts on which a replica decides whether to lead.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Summary {
    pub(crate) epoch: u64,
    /// The version of the last program that has written to the log, or `None` until the log is created.
    pub(crate) version: Option<u64>,
    pub(crate) is_finished: bool,
}

impl LogStore {
    pub(crate) fn new(directory: PathBuf) -> Arc<Self> {
        Arc::new(Self {
            files: LogFiles::new(&directory.join("wal")),
            directory,
            state: Mutex::default(),
            summary: Mutex::default(),
            changed: Notify::new(),
            position: AtomicU64::new(0),
        })
    }

    pub(super) fn disk(&self) -> &dyn Disk {
        &*self.files.disk
    }

    pub(super) fn path(&self, file: &StoredFile) -> PathBuf {
        match file.kind {
            FileKind::Snapshot => self.files.with_suffix(&format!("snapshot{}", file.number)),
            FileKind::Segment => self.files.segment_path(file.number),
        }
    }

    /// Returns the files of a log whose temporary file is the draft of the leader of `epoch`.
    pub(super) fn drafts(&self, epoch: u64) -> LogFiles {
        LogFiles::new(&self.directory.join(format!("draft{epoch}")))
    }

    pub(crate) fn summary(&self) -> Summary {
        *self.summary.lock()
    }

    /// Returns the position of the last applied record.
    pub(super) fn position(&self) -> u64 {
        self.position.load(Ordering::Relaxed)
    }

    /// Waits until the summary satisfies `condition`.
    pub(crate) async fn wait_until(&self, condition: impl Fn(Summary) -> bool) {
        loop {
            let changed = self.changed.notified();
            if condition(self.summary()) {
                return;
            }
            changed.await;
        }
    }

    fn publish(&self, manifest: &Manifest) {
        self.position.store(manifest.position, Ordering::Relaxed);
        let summary = Summary {
            epoch: manifest.epoch,
            version: manifest.version,
            is_finished: manifest.is_finished,
        };
        if std::mem::replace(&mut *self.summary.lock(), summary) != summary {
            self.changed.notify_waiters();
        }
    }

    /// Returns the store to the state of its last sync, or creates an empty one.
    ///
    /// # Errors
    /// Fails if a file cannot be accessed, or lacks bytes that were synced.
    pub fn open(&self) -> io::Result<()> {
        let mut state = self.state.lock();
        self.create_directory()?;
        let manifest = self.read_manifest()?;

        for file in manifest.files() {
            let path = self.path(file);
            self.roll_back(&path, file.length, manifest.settled_length(file))
                .map_err(with_path(&path))?;
        }
        self.remove_unlisted(&manifest, "")?;

        self.publish(&manifest);
        *state = StoreState {
            manifest,
            ..StoreState::default()
        };
        Ok(())
    }

    pub(super) fn create_directory(&self) -> io::Result<()> {
        let disk = self.disk();
        let created = disk.create_directory(&self.directory);
        created
            .and_then(|()| disk.sync_ancestors(&self.directory))
            .map_err(with_path(&self.directory))
    }

    fn read_manifest(&self) -> io::Result<Manifest> {
        let path = self.directory.join(MANIFEST);
        if !self.disk().exists(&path)? {
            return Ok(Manifest::default());
        }

        let read = || {
            let mut bytes = Vec::new();
            self.disk()
                .open(&path, Access::Read)?
                .read_to_end(&mut bytes)?;
            Manifest::decode(&bytes)
        };
        read().map_err(with_path(&path))
    }

    /// Gives the file at `path` its synced `length`. A claim since then may have discarded the bytes beyond
    /// `settled_length`. Their contents do not matter, because Raft applies that claim again.
    fn roll_back(&self, path: &Path, length: u64, settled_length: u64) -> io::Result<()> {
        let access = match self.disk().exists(path)? {
            true => Access::Write,
            false if settled_length == 0 => Access::Create,
            false => return Err(damaged("the file is missing")),
        };

        let mut file = self.disk().open(path, access)?;
        match file.length()? {
            found if found < settled_length => Err(damaged(format!(
                "the file is truncated: it has {found} of {settled_length} bytes"
            ))),
            found if found == length => Ok(()),
            _ => file.set_length(length),
        }
    }

    /// Returns the files whose names begin with `prefix`, unless `manifest` needs them.
    fn unlisted(&self, manifest: &Manifest, prefix: &str) -> io::Result<Vec<PathBuf>> {
        let mut names = self.disk().names(&self.directory)?;
        names.retain(|name| {
            name != MANIFEST && name.as_encoded_bytes().starts_with(prefix.as_bytes())
        });

        let paths = names.iter().map(|name| self.directory.join(name));
        Ok(paths
            .filter(|path| manifest.files().all(|file| self.path(file) != *path))
            .collect())
    }

    pub(super) fn remove_unlisted(&self, manifest: &Manifest, prefix: &str) -> io::Result<()> {
        self.unlisted(manifest, prefix)?
            .iter()
            .try_for_each(|path| self.files.remove(path))
    }

    /// Returns Raft's records of the applied entries.
    #[must_use]
    pub fn records(&self) -> Vec<Vec<u8>> {
        let state = self.state.lock();
        let records = state.manifest.records.iter();
        records.map(|(_, record)| record.clone()).collect()
    }

    /// Executes a committed `command`, and returns `false` if it is refused.
    ///
    /// # Errors
    /// Fails if a file cannot be written. The store must then be opened again.
    pub fn apply(&self, command: &[u8]) -> io::Result<bool> {
        let unknown =
            || io::Error::other("a command of the replicated log is from a newer release");
        let (command, bytes) = Command::decode(command).ok_or_else(unknown)?;

        self.change(|state| {
            let Some(change) = state.manifest.apply(command, bytes) else {
                return Ok(false);
            };
            match change {
                FileChange::None => {}
                FileChange::Append(file) => {
                    let written = self
                        .open_at_end(state, &file)
                        .and_then(|open| open.write_all(bytes));
                    written.map_err(|error| with_path(&self.path(&file))(error))?;
                }
                FileChange::Truncate(file) => self.truncate(state, &file)?,
                FileChange::Replace => state.has_obsolete_files = true,
            }
            Ok(true)
        })
    }

    /// Ends the batch of commands up to Raft's entry `index`, with its `record`. Drops the records before `oldest_needed`.
    ///
    /// # Errors
    /// Fails like [`apply`](Self::apply).
    pub fn end_batch(&self, index: u64, record: Vec<u8>, oldest_needed: u64) -> io::Result<()> {
        self.change(|state| {
            let records = &mut state.manifest.records;
            records.push_back((index, record));
            while records
                .pop_front_if(|(index, _)| *index < oldest_needed)
                .is_some()
            {}

            if state.has_obsolete_files {
                self.persist(state)?;
            }
            self.publish(&state.manifest);
            Ok(())
        })
    }

    /// Makes the applied commands durable.
    ///
    /// # Errors
    /// Fails like [`apply`](Self::apply).
    pub fn sync(&self) -> io::Result<()> {
        self.change(|state| self.persist(state))
    }

    /// Calls `change`, unless an earlier change has failed.
    fn change<T>(&self, change: impl FnOnce(&mut StoreState) -> io::Result<T>) -> io::Result<T> {
        let mut state = self.state.lock();
        if let Some(failure) = &state.failure {
            return Err(io::Error::other(failure.clone()));
        }
        change(&mut state).inspect_err(|error| state.failure = Some(error.to_string()))
    }

    fn open_at_end<'s>(
        &self,
        state: &'s mut StoreState,
        file: &StoredFile,
    ) -> io::Result<&'s mut Box<dyn DiskFile>> {
        let key = (file.kind, file.number);
        if file.length == 0 {
            state.unsynced.remove(&key);
        }

        match state.unsynced.entry(key) {
            Entry::Occupied(open) => Ok(open.into_mut()),
            Entry::Vacant(vacant) => {
                let access = if file.length == 0 {
                    Access::Create
                } else {
                    Access::Write
                };
                let mut open = self.disk().open(&self.path(file), access)?;
                open.seek(SeekFrom::Start(file.length))?;
                Ok(vacant.insert(open))
            }
        }
    }

    fn truncate(&self, state: &mut StoreState, file: &StoredFile) -> io::Result<()> {
        let path = self.path(file);
        state.unsynced.remove(&(file.kind, file.number));
        if file.length == 0 {
            return self.files.remove(&path);
        }

        let truncated = self
            .open_at_end(state, file)
            .and_then(|open| open.set_length(file.length));
        truncated.map_err(with_path(&path))
    }

    fn persist(&self, state: &mut StoreState) -> io::Result<()> {
        for mut file in std::mem::take(&mut state.unsynced).into_values() {
            file.sync().map_err(with_path(&self.directory))?;
        }
        self.write_manifest(&state.manifest)?;

        state.has_obsolete_files = false;

        // Freeing a large file takes many fsyncs, for which no command should wait. A later file may need the name.
        for path in self.unlisted(&state.manifest, "wal.")? {
            let obsolete = self
                .directory
                .join(format!("obsolete{:016x}", host::unique()?));
            self.disk()
                .rename(&path, &obsolete)
                .map_err(with_path(&path))?;

            // The next start removes what remains.
            let files = self.files.clone();
            let _ = host::run_apart("wal-delete", async move { _ = files.remove(&obsolete) });
        }
        Ok(())
    }

    /// Stores `manifest`, whose files must be synced.
    pub(super) fn write_manifest(&self, manifest: &Manifest) -> io::Result<()> {
        self.files.sync()?;
        write_atomically(
            self.disk(),
            &self.directory.join(MANIFEST),
            &manifest.encode(),
        )
    }
}

/// Replaces the file at `path` with one that holds `bytes`. A crash leaves the old file or the new one.
pub(crate) fn write_atomically(disk: &dyn Disk, path: &Path, bytes: &[u8]) -> io::Result<()> {
    let temporary = path.with_added_extension("new");
    let write = || {
        let mut file = disk.open(&temporary, Access::Create)?;
        file.write_all(bytes)?;
        file.sync()?;
        disk.rename(&temporary, path)
    };
    write().map_err(with_path(path))?;
    LogFiles::new(path).sync()
}
