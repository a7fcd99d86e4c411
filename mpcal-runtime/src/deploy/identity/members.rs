//! The detection of a member of an open set that returns with an old copy of its log.
//!
//! A member's log has a [lineage](super::lineage) like that of a fixed node, and each fixed node stores a sighting of it:
//!
//! 1. The member sends its ids, and the fixed node answers with its sightings of them.
//! 2. The member compares its log with those, and stops if it is an old copy.
//! 3. Once it has started, the member sends a new sighting whenever its log has advanced.
//!
//! This has a channel of its own, which a fixed node of release 0.1.5 closes without affecting the registration.

use std::io;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use super::lineage::{Finding, Lineage, Sighting};
use super::table::Table;
use super::{MAX_RETRY, STORE_INTERVAL, spawn};
use crate::deploy::error::Result;
use crate::deploy::membership::MemberTable;
use crate::deploy::node::NodeCore;
use crate::host::{self, Address, HandshakeStage};
use crate::resource::{Control, MailboxConfig};
use crate::value::Value;
use crate::wal::Wal;

/// The channel of a fixed node's port. No variable has this name.
const CHANNEL: &str = "mpcal.member-logs";

/// A member node's side of the protocol.
pub(in crate::deploy) struct MemberLog {
    table: Arc<Table>,
    ids: Vec<Value>,
    config: MailboxConfig,
}

impl MemberLog {
    /// Records the start of this run in `wal`, which is the log of the members `ids`.
    pub(in crate::deploy) async fn start(
        wal: &Wal,
        ids: Vec<Value>,
        config: MailboxConfig,
    ) -> Result<Self> {
        let (log, run) = (host::unique()?, host::unique()?);
        let table = Table::open(Some(wal))?;
        table.update(|records| {
            let own = records.own.get_or_insert_with(|| Lineage::new(log));
            own.start_run(run, wal.recovered());
        });

        // A fixed node that saw a run which a crash then erased would take the log for an old copy.
        table.flushed().await?;
        Ok(Self { table, ids, config })
    }

    /// Returns `true` if the fixed node at `address` answers, and has seen records that the log lacks.
    pub(in crate::deploy) async fn is_old_copy(&self, address: &Address) -> bool {
        matches!(self.compare(address).await, Ok(None))
    }

    /// Reports the log's position to the fixed node at `address`. Returns only if that node reveals an old copy.
    pub(in crate::deploy) async fn keep_reporting(&self, address: &Address) {
        loop {
            match self.compare(address).await {
                Ok(None) => return,
                Ok(Some(control)) => drop(self.report(control).await),
                Err(_) => {}
            }
            host::sleep(MAX_RETRY).await;
        }
    }

    /// Compares the log with the sightings of the node at `address`. Returns the connection, or `None` for an old copy.
    async fn compare(&self, address: &Address) -> io::Result<Option<Control>> {
        let mut control = Control::connect(&address.channel(CHANNEL), &self.config).await?;
        control.send(&self.ids).await?;
        let sightings: Vec<Sighting> = control.receive().await?;

        // The registration refuses another log.
        let own = self.table.own().unwrap_or_default();
        let is_later = |sighting| own.compare(sighting) == Finding::OldCopy;
        Ok((!sightings.iter().any(is_later)).then_some(control))
    }

    /// Sends each new position, until the connection breaks.
    async fn report(&self, mut control: Control) -> io::Result<()> {
        let own = self.table.own().unwrap_or_default();
        let mut reported = None;
        loop {
            let position = self.table.position();
            if reported.replace(position) != Some(position) {
                control.send(&own.sighting(position)).await?;
            }

            // The fixed node sends nothing more, but only a receiving connection exchanges heartbeats.
            if let Ok(received) = host::timeout(STORE_INTERVAL, control.receive::<bool>()).await {
                return received.map(drop);
            }
        }
    }
}

/// A fixed node's side of the protocol.
struct Witness {
    core: Weak<NodeCore>,
    /// The sighting of each member, or `None` until a member with a log calls.
    sightings: Mutex<Option<Arc<MemberTable<Sighting>>>>,
}

/// Makes the fixed node `core` remember the logs of the members.
pub(in crate::deploy) fn witness_members(core: &Arc<NodeCore>) -> Result<()> {
    let witness = Arc::new(Witness {
        core: Arc::downgrade(core),
        sightings: Mutex::default(),
    });
    let server = Control::serve(
        core.listener(CHANNEL)?,
        core.known_nodes(),
        core.cluster.settings.mailboxes.clone(),
        move |control, _, stage| Box::pin(witness.clone().answer(control, stage)),
    );
    spawn(core, Box::pin(server));
    Ok(())
}

impl Witness {
    async fn answer(
        self: Arc<Self>,
        mut control: Control,
        stage: HandshakeStage,
    ) -> io::Result<()> {
        let ids: Vec<Value> = control.receive().await?;
        stage.mark_complete();

        let table = self.table()?;
        let known: Vec<_> = ids.iter().filter_map(|id| table.get(id)).collect();
        control.send(&known).await?;

        loop {
            let sighting: Sighting = control.receive().await?;
            for id in &ids {
                table.replace(id, sighting.clone());
            }
        }
    }

    /// Returns the table of sightings. Opens the node's log if necessary.
    fn table(&self) -> io::Result<Arc<MemberTable<Sighting>>> {
        let mut sightings = self.sightings.lock();
        if let Some(table) = &*sightings {
            return Ok(table.clone());
        }

        let core = self.core.upgrade().ok_or(io::ErrorKind::NotConnected)?;
        let wal = core
            .wal()
            .map_err(|error| io::Error::other(error.to_string()))?;
        let table = MemberTable::open_named(&wal, Wal::MEMBER_LOGS)?;
        Ok(sightings.insert(table).clone())
    }
}
