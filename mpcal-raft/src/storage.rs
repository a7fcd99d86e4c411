//! A node's write-ahead log, and the persistent variables that each group keeps in it.

use std::io;
use std::path::{Path, PathBuf};

use mpcal_runtime::resource::Durable;
use mpcal_runtime::value::{Data, Function, Seq};
use mpcal_runtime::wal::{Wal, WalConfig};
use mpcal_runtime::{MappingMacro, atomically, host};

use crate::config::Settings;
use crate::error::{Error, Result};
use crate::model::{Configuration, Constants, Entry, Identity, Member, NOBODY, Snapshot};
use crate::parts::term_ids::StoredIds;

/// Opens the log in the node's data directory, after creating both if necessary.
pub(crate) fn open_log(settings: &Settings) -> Result<Wal> {
    let directory = &settings.directory;
    host::disk()
        .create_directory(directory)
        .map_err(|error| Error::file("create", directory, &error))?;

    let path = log_path(settings);
    Wal::open(&path, &WalConfig::default()).map_err(|error| Error::file("open", &path, &error))
}

pub(crate) fn log_path(settings: &Settings) -> PathBuf {
    settings.directory.join("log")
}

/// The persistent variables of the model's server, and the tombstone of a deleted replica.
#[derive(Clone)]
pub(crate) struct Storage {
    pub identity: Durable<Identity>,
    pub term: Durable<i64>,
    pub vote: Durable<i64>,
    pub log: Durable<Seq<Entry>>,
    pub snapshot: Durable<Snapshot>,
    pub held: Durable<Function<i64, i64>>,
    pub term_ids: StoredIds,
    /// `true` if the node has ever given up its data of the group on purpose.
    pub was_erased: Durable<bool>,
    /// `false` if the group may live on elsewhere, so that an empty replica must wait to be added.
    pub may_found: Durable<bool>,
}

impl Storage {
    pub(crate) fn open(wal: &Wal, group: &str, constants: &Constants) -> Result<Self> {
        let snapshot = constants.no_snapshot();
        Ok(Self {
            identity: variable(wal, group, "identity", constants.no_identity())?,
            term: variable(wal, group, "term", 0)?,
            vote: variable(wal, group, "vote", NOBODY)?,
            log: variable(wal, group, "log", Seq::new())?,
            snapshot: variable(wal, group, "snapshot", snapshot)?,
            held: variable(wal, group, "held", Function::new())?,
            term_ids: variable(wal, group, "term_ids", Function::new())?,
            was_erased: variable(wal, group, "was_erased", false)?,
            may_found: variable(wal, group, "may_found", true)?,
        })
    }

    /// Replaces the server's state with a tombstone, atomically and durably. The server must not be running.
    ///
    /// The identity goes together with the vote and the log, so no peer takes the next replica for this one.
    pub(crate) async fn erase(
        &self,
        wal: &Wal,
        constants: &Constants,
        may_found: bool,
    ) -> Result<()> {
        let snapshot = constants.no_snapshot();
        let mut storage = self.clone();
        let erased = atomically(|section| {
            storage
                .identity
                .write(section, &(), constants.no_identity())?;
            storage.term.write(section, &(), 0)?;
            storage.vote.write(section, &(), NOBODY)?;
            storage.log.write(section, &(), Seq::new())?;
            storage.snapshot.write(section, &(), snapshot.clone())?;
            storage.held.write(section, &(), Function::new())?;
            storage.term_ids.write(section, &(), Function::new())?;
            storage.was_erased.write(section, &(), true)?;
            storage.may_found.write(section, &(), may_found)
        });

        erased
            .await
            .map_err(|error| Error::Failed(format!("cannot erase the group: {error:?}")))?;
        wal.sync().await.map_err(Error::failed)
    }

    /// Returns the identity with which the server starts: the stored one, or else a new one.
    pub(crate) fn next_identity(&self, settings: &Settings) -> Result<Identity> {
        let stored = self.identity.load();
        if stored.server == NOBODY {
            new_identity(settings)
        } else {
            Ok(stored)
        }
    }

    /// Returns `true` if the server has never stored an entry.
    pub(crate) fn is_empty(&self) -> bool {
        self.snapshot.load().from == 0 && self.log.load().is_empty()
    }

    /// Returns the last configuration in the log. The server must not be running.
    pub(crate) fn configuration(&self, constants: &Constants) -> Result<Configuration> {
        constants
            .newest(&self.snapshot.load().configuration, &self.log.load())
            .map_err(Error::bug)
    }
}

fn variable<T: Data>(wal: &Wal, group: &str, name: &str, initial: T) -> Result<Durable<T>> {
    Durable::new(wal, &format!("{group}/{name}"), initial).map_err(Error::failed)
}

fn snapshot_directory(settings: &Settings, group: &str) -> PathBuf {
    settings.directory.join("snapshots").join(group)
}

/// Returns the path of the group's [applied file](crate::parts::applied_file).
pub(crate) fn applied_path(settings: &Settings, group: &str) -> PathBuf {
    settings.directory.join(format!("applied-{group}"))
}

pub(crate) fn has_files(settings: &Settings, group: &str) -> bool {
    let names = host::disk().names(&snapshot_directory(settings, group));
    names.is_ok_and(|names| !names.is_empty())
}

/// Removes the files of `group` durably. This blocks.
pub(crate) fn remove_files(settings: &Settings, group: &str) -> Result<()> {
    // The file names its disk, so one that remains has no effect on a later replica.
    let _ = host::disk().remove(&applied_path(settings, group));

    let directory = snapshot_directory(settings, group);
    match remove_directory(&directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.map_err(|error| Error::file("remove", &directory, &error)),
    }
}

fn remove_directory(directory: &Path) -> io::Result<()> {
    let disk = host::disk();
    if host::is_os() {
        std::fs::remove_dir_all(directory)?;
        return disk.sync_directory(directory.parent().expect("the data directory contains it"));
    }

    // A simulated disk can remove only files.
    for name in disk.names(directory)? {
        disk.remove(&directory.join(name))?;
    }
    disk.sync_directory(directory)
}

/// Returns a positive random number.
pub(crate) fn random_id() -> Result<i64> {
    let random = host::unique().map_err(Error::failed)?;
    Ok((random >> 2).cast_signed() + 1)
}

/// Returns a new identity for the node's disk, and for a cluster that the node may found.
pub(crate) fn new_identity(settings: &Settings) -> Result<Identity> {
    Ok(Identity {
        server: settings.id,
        disk: random_id()?,
        cluster: random_id()?,
    })
}

/// Returns the record of the founder `id`, which is not yet bound to a disk.
pub(crate) fn founder(settings: &Settings, id: i64) -> Member {
    let address = settings.addresses.get(&id).map(ToString::to_string);
    Member {
        details: address.unwrap_or_default().into(),
        disk: 0,
        promotes: false,
    }
}
