//! A node's write-ahead log, and the persistent variables that each group keeps in it.

use mpcal_runtime::host;
use mpcal_runtime::resource::Durable;
use mpcal_runtime::value::{Data, Function, Seq};
use mpcal_runtime::wal::{Wal, WalConfig};

use crate::config::Settings;
use crate::error::{Error, Result};
use crate::model::{Configuration, Constants, Entry, Identity, Member, Snapshot, NOBODY};

/// Opens the log in the node's data directory, after creating both if necessary.
pub(crate) fn open_log(settings: &Settings) -> Result<Wal> {
    let directory = &settings.directory;
    host::disk()
        .create_directory(directory)
        .map_err(|error| Error::file("create", directory, &error))?;

    let path = directory.join("log");
    Wal::open_with_watermark(&path, &WalConfig::default())
        .map_err(|error| Error::file("open", &path, &error))
}

/// The persistent variables of the model's server.
#[derive(Clone)]
pub(crate) struct Storage {
    pub identity: Durable<Identity>,
    pub term: Durable<i64>,
    pub vote: Durable<i64>,
    pub log: Durable<Seq<Entry>>,
    pub snapshot: Durable<Snapshot>,
    pub held: Durable<Function<i64, i64>>,
}

impl Storage {
    pub(crate) fn open(wal: &Wal, group: &str, constants: &Constants) -> Result<Self> {
        let snapshot = constants.no_snapshot().map_err(Error::bug)?;
        Ok(Self {
            identity: variable(wal, group, "identity", constants.no_identity())?,
            term: variable(wal, group, "term", 0)?,
            vote: variable(wal, group, "vote", NOBODY)?,
            log: variable(wal, group, "log", Seq::new())?,
            snapshot: variable(wal, group, "snapshot", snapshot)?,
            held: variable(wal, group, "held", Function::new())?,
        })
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
