//! A node's own [`Lineage`] and its [`Sighting`] of each peer, which its log stores if it has one.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;

use super::KnownLogs;
use super::lineage::{Lineage, NO_LOG, Sighting};
use crate::base::encoding::{decode, encode};
use crate::deploy::error::Result;
use crate::txn::cell::CellHeader;
use crate::wal::{ChangeEmitter, Entry, LoggedResource, ResourceContent, Wal};

/// The name of the table in the log. No variable has this name.
const NAME: &str = Wal::NODES;

/// The table of identities. In the log, the key `None` has the lineage, and the name of a peer has its sighting.
pub(super) struct Table {
    header: Arc<CellHeader>,
    wal: OnceLock<Wal>,
    records: Mutex<Records>,
}

#[derive(Default)]
pub(super) struct Records {
    /// The lineage, or `None` if the node has no log or its log has no identity yet.
    pub(super) own: Option<Lineage>,
    pub(super) peers: BTreeMap<String, Sighting>,
}

impl Table {
    /// Opens the table in `wal`, or an empty one in memory.
    pub(super) fn open(wal: Option<&Wal>) -> io::Result<Arc<Self>> {
        let new = |records| {
            Arc::new(Self {
                header: CellHeader::new(),
                wal: wal.cloned().map_or_else(OnceLock::new, OnceLock::from),
                records: Mutex::new(records),
            })
        };
        let Some(wal) = wal else {
            return Ok(new(Records::default()));
        };

        let (table, _) = wal.claim(NAME, |content| Records::read(content.as_deref()).map(new))?;
        Ok(table)
    }

    /// Moves a table in memory to `wal`. A stored sighting prevails, because it may be evidence against the peer.
    pub(super) fn attach(self: &Arc<Self>, wal: &Wal) -> io::Result<()> {
        wal.claim(NAME, |content| {
            let stored = Records::read(content.as_deref())?;
            let mut records = self.records.lock();
            records.own = stored.own;
            records.peers.extend(stored.peers);
            Ok(self.clone())
        })?;

        // Within `update`, so that the whole table is logged before any change to it.
        self.update(|_| {
            self.wal.get_or_init(|| wal.clone());
        });
        Ok(())
    }

    pub(super) fn wal(&self) -> Option<&Wal> {
        self.wal.get()
    }

    pub(super) fn own(&self) -> Option<Lineage> {
        self.records.lock().own.clone()
    }

    pub(super) fn renewal(&self) -> u64 {
        let records = self.records.lock();
        records.own.as_ref().map_or(0, |own| own.renewal)
    }

    pub(super) fn peer(&self, name: &str) -> Option<Sighting> {
        self.records.lock().peers.get(name).cloned()
    }

    /// Returns the known logs. `own_name` is the name of this node.
    pub(super) fn logs(&self, own_name: &str) -> KnownLogs {
        let records = self.records.lock();
        let own = records.own.as_ref().map(|own| own.sighting(0));
        let peers = records
            .peers
            .iter()
            .map(|(name, peer)| (name.as_str(), peer));

        let all = peers.chain(own.iter().map(|own| (own_name, own)));
        all.filter(|(_, sighting)| sighting.log != NO_LOG)
            .map(|(name, sighting)| (name.to_owned(), (sighting.log, sighting.run)))
            .collect()
    }

    /// Returns the position up to which the log is on disk, or 0 if there is no log.
    pub(super) fn position(&self) -> u64 {
        self.wal().map_or(0, Wal::flushed)
    }

    /// Changes the records, and logs all of them. The log needs this before any [`update_peer`](Self::update_peer).
    pub(super) fn update<T>(&self, change: impl FnOnce(&mut Records) -> T) -> T {
        let _guard = self.header.outside_change();
        let mut records = self.records.lock();
        let result = change(&mut records);

        self.append(records.entry());
        result
    }

    /// Replaces the sighting of the peer `name` with the result of `change`, unless that is `None`.
    pub(super) fn update_peer(
        &self,
        name: &str,
        change: impl FnOnce(Option<&Sighting>) -> Option<Sighting>,
    ) {
        let _guard = self.header.outside_change();
        let mut records = self.records.lock();
        let known = records.peers.get(name);
        let Some(sighting) = change(known).filter(|sighting| Some(sighting) != known) else {
            return;
        };

        let mut entry = Entry::entries(&NAME.into(), false);
        entry.add(&Some(name), Some(&encode(&sighting)));
        records.peers.insert(name.to_owned(), sighting);
        self.append(entry);
    }

    fn append(&self, entry: Entry) {
        if let Some(wal) = self.wal() {
            let position = wal.append(&[entry]);
            self.header.add_dependency(wal, position);
        }
    }

    /// Waits until the table is on disk. Fails if the log does.
    pub(super) async fn flushed(&self) -> Result<()> {
        let Some(wal) = self.wal() else {
            return Ok(());
        };

        let barrier = self.header.barrier();
        tokio::select! {
            biased;
            () = barrier.flushed() => Ok(()),
            error = wal.failure() => Err(error.into()),
        }
    }
}

impl Records {
    fn read(content: Option<&ResourceContent>) -> io::Result<Self> {
        let mut records = Self::default();
        let Some(content) = content else {
            return Ok(records);
        };

        let replayed = content.entries(|key: Option<String>, value| {
            match key {
                None => records.own = Some(decode(value?)?),
                Some(name) => drop(records.peers.insert(name, decode(value?)?)),
            }
            Some(())
        });
        let malformed = || format!("the log entry `{NAME}` does not hold the identities of nodes");
        replayed.ok_or_else(|| io::Error::other(malformed()))?;
        Ok(records)
    }

    fn entry(&self) -> Entry {
        let mut entry = Entry::entries(&NAME.into(), true);
        if let Some(own) = &self.own {
            entry.add(&None::<&str>, Some(&encode(own)));
        }
        for (name, sighting) in &self.peers {
            entry.add(&Some(name), Some(&encode(sighting)));
        }
        entry
    }
}

impl LoggedResource for Table {
    fn commit_lock(&self) -> &Mutex<()> {
        &self.header.commit_lock
    }

    fn capture(&self) -> Option<ChangeEmitter> {
        Some(self.records.lock().entry().into_emitter())
    }
}

impl Drop for Table {
    fn drop(&mut self) {
        if let Some(wal) = self.wal() {
            let content = || Some(ResourceContent::whole(&self.records.lock().entry()));
            wal.release(NAME, content);
        }
    }
}
