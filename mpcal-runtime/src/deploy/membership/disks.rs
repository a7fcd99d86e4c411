//! Disk identities, which reveal a member that returns under its id without its durable state.
//!
//! A member node with a log stores a random number for each of its ids there. A fixed node stores the number with which
//! an id first registered in its own log, and accepts no other.
//! In a log of release 0.1.4, the table also has the [identities of fixed nodes](crate::deploy::identity).

use std::io;
use std::sync::Arc;

use parking_lot::Mutex;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::history::History;
use crate::base::encoding::{decode, encode};
use crate::deploy::error::Result;
use crate::txn::cell::CellHeader;
use crate::value::Value;
use crate::wal::{ChangeEmitter, Entry, LoggedResource, ResourceContent, Wal};

/// A durable table of the disk identity of each member.
pub(in crate::deploy) type Disks = MemberTable<u64>;

/// A durable table with a value for each of the latest members.
pub(in crate::deploy) struct MemberTable<T: Serialize> {
    /// The name of the table in the log.
    name: &'static str,
    header: Arc<CellHeader>,
    wal: Wal,
    table: Mutex<History<T>>,
}

impl Disks {
    pub(in crate::deploy) fn open(wal: &Wal) -> io::Result<Arc<Self>> {
        Self::open_named(wal, Wal::IDENTITIES)
    }
}

impl<T: Clone + PartialEq + Serialize + DeserializeOwned + Send + 'static> MemberTable<T> {
    pub(in crate::deploy) fn open_named(wal: &Wal, name: &'static str) -> io::Result<Arc<Self>> {
        let (members, _) = wal.claim(name, |content| {
            let mut table = History::new();
            if let Some(content) = content {
                let replayed = content.entries(|id, value| {
                    table.insert(id, decode(value?)?);
                    Some(())
                });
                replayed.ok_or_else(|| {
                    io::Error::other(format!(
                        "the log entry `{name}` does not hold a table of members"
                    ))
                })?;
            }

            Ok(Arc::new(Self {
                name,
                header: CellHeader::new(),
                wal: wal.clone(),
                table: Mutex::new(table),
            }))
        })?;
        Ok(members)
    }

    pub(in crate::deploy) fn get(&self, id: &Value) -> Option<T> {
        self.table.lock().get(id).cloned()
    }

    /// Stores `value` for `id`, unless that already has one.
    pub(in crate::deploy) fn record(&self, id: &Value, value: T) {
        self.store_if(id, value, |known, _| known.is_none());
    }

    /// Stores `value` for `id`.
    pub(in crate::deploy) fn replace(&self, id: &Value, value: T) {
        self.store_if(id, value, |known, value| known != Some(value));
    }

    /// Stores `value` if `is_due` holds for the previous value and that one.
    fn store_if(&self, id: &Value, value: T, is_due: impl FnOnce(Option<&T>, &T) -> bool) {
        let _guard = self.header.outside_change();
        let mut table = self.table.lock();
        if !is_due(table.get(id), &value) {
            return;
        }

        // The log needs a whole value before any delta.
        let is_first = table.iter().next().is_none();
        let mut entry = Entry::entries(&self.name.into(), is_first);
        entry.add(id, Some(&encode(&value)));
        table.insert(id.clone(), value);

        let position = self.wal.append(&[entry]);
        self.header.add_dependency(&self.wal, position);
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
}

impl<T: Serialize> MemberTable<T> {
    fn snapshot(&self) -> Entry {
        let mut entry = Entry::entries(&self.name.into(), true);
        for (id, value) in self.table.lock().iter() {
            entry.add(id, Some(&encode(value)));
        }
        entry
    }
}

impl<T: Serialize + Send + 'static> LoggedResource for MemberTable<T> {
    fn commit_lock(&self) -> &Mutex<()> {
        &self.header.commit_lock
    }

    fn capture(&self) -> Option<ChangeEmitter> {
        Some(self.snapshot().into_emitter())
    }
}

impl<T: Serialize> Drop for MemberTable<T> {
    fn drop(&mut self) {
        self.wal
            .release(self.name, || Some(ResourceContent::whole(&self.snapshot())));
    }
}
