//! Disk identities, which reveal a member that returns under its id without its durable state.
//!
//! A member node with a log stores a random number for each of its ids there. A fixed node stores the number with which
//! an id first registered in its own log, and accepts no other.
//! In a log of release 0.1.4, the table also has the [identities of fixed nodes](crate::deploy::identity).

use std::io;
use std::sync::Arc;

use parking_lot::Mutex;

use super::history::History;
use crate::base::encoding::{decode, encode};
use crate::deploy::error::Result;
use crate::txn::cell::CellHeader;
use crate::value::Value;
use crate::wal::{ChangeEmitter, Entry, LoggedResource, ResourceContent, Wal};

/// The name of the table in the log. No variable has this name.
const NAME: &str = Wal::IDENTITIES;

/// A durable table of the disk identity of each member.
pub(in crate::deploy) struct Disks {
    header: Arc<CellHeader>,
    wal: Wal,
    table: Mutex<History<u64>>,
}

impl Disks {
    pub(in crate::deploy) fn open(wal: &Wal) -> io::Result<Arc<Self>> {
        let (disks, _) = wal.claim(NAME, |content| {
            let mut table = History::new();
            if let Some(content) = content {
                let replayed = content.entries(|id, disk| {
                    table.insert(id, decode(disk?)?);
                    Some(())
                });
                replayed.ok_or_else(|| {
                    io::Error::other(format!(
                        "the log entry `{NAME}` does not hold disk identities"
                    ))
                })?;
            }

            Ok(Arc::new(Self {
                header: CellHeader::new(),
                wal: wal.clone(),
                table: Mutex::new(table),
            }))
        })?;
        Ok(disks)
    }

    pub(in crate::deploy) fn get(&self, id: &Value) -> Option<u64> {
        self.table.lock().get(id).copied()
    }

    /// Stores `disk` as the identity for `id`, unless that already has one.
    pub(in crate::deploy) fn record(&self, id: &Value, disk: u64) {
        self.store_if(id, disk, |known| known.is_none());
    }

    /// Stores `disk` as the identity for `id`, and returns the previous one.
    pub(in crate::deploy) fn replace(&self, id: &Value, disk: u64) -> Option<u64> {
        self.store_if(id, disk, |known| known != Some(disk))
    }

    /// Stores `disk` if `is_due` holds for the previous identity, and returns that.
    fn store_if(
        &self,
        id: &Value,
        disk: u64,
        is_due: impl FnOnce(Option<u64>) -> bool,
    ) -> Option<u64> {
        let _guard = self.header.outside_change();
        let mut table = self.table.lock();
        let known = table.get(id).copied();
        if !is_due(known) {
            return known;
        }

        // The log needs a whole value before any delta.
        let is_first = table.iter().next().is_none();
        table.insert(id.clone(), disk);

        let mut entry = Entry::entries(&NAME.into(), is_first);
        entry.add(id, Some(&encode(&disk)));
        let position = self.wal.append(&[entry]);
        self.header.add_dependency(&self.wal, position);
        known
    }

    /// Waits until the table is on disk. Fails if the log does.
    pub(in crate::deploy) async fn flushed(&self) -> Result<()> {
        let barrier = self.header.barrier();
        tokio::select! {
            biased;
            () = barrier.flushed() => Ok(()),
            error = self.wal.failure() => Err(error.into()),
        }
    }

    fn snapshot(&self) -> Entry {
        let mut entry = Entry::entries(&NAME.into(), true);
        for (id, disk) in self.table.lock().iter() {
            entry.add(id, Some(&encode(disk)));
        }
        entry
    }
}

impl LoggedResource for Disks {
    fn commit_lock(&self) -> &Mutex<()> {
        &self.header.commit_lock
    }

    fn capture(&self) -> Option<ChangeEmitter> {
        Some(self.snapshot().into_emitter())
    }
}

impl Drop for Disks {
    fn drop(&mut self) {
        self.wal
            .release(NAME, || Some(ResourceContent::whole(&self.snapshot())));
    }
}
