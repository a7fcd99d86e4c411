//! The storage of a durable replicated set in the write-ahead log: the acceptor state and the intent record.
//!
//! The intent record holds the durable writes of a critical section whose proposal is undecided. After a crash, the
//! writes are applied only if the proposal turns out to have been chosen.

use std::io;
use std::sync::Arc;

use futures_util::FutureExt;
use parking_lot::Mutex;

use super::protocol::{AcceptorState, Attempt};
use super::values::Values;
use crate::base::encoding::encode;
use crate::txn::cell::CellHeader;
use crate::value::Data;
use crate::wal::{
    ChangeEmitter, Entry, INTENTION, Layout, LoggedResource, ResourceContent, ResourceTypes, Wal,
};

/// Identifies a critical section's Paxos proposal, so that a node can find out after a crash whether the section
/// committed. The first element is the version of the replicated state that the section read. The second is the
/// proposal's id.
pub(super) type IntentId = (u64, Attempt);

/// A description of how an [`AcceptorState`] is encoded. If the type of the replica ids changes, the write-ahead log
/// uses this description to find the stored ids and convert them. Each id is marked as `Key`.
pub(super) const ACCEPTOR_LAYOUT: Layout = {
    use Layout::{Bytes, Fields, Key, Map, Number, Optional};
    const BALLOT: Layout = Fields(&[Number, Key, Number]);
    const VERSION: Layout = Fields(&[
        Number,
        Map(&Bytes, &Bytes),
        Map(&Key, &Number),
        Map(&Key, &Fields(&[Number; 2])),
        Number,
        Number,
    ]);
    Fields(&[
        Number,
        Optional(&VERSION),
        Optional(&BALLOT),
        Optional(&Fields(&[BALLOT, VERSION])),
    ])
};

/// The interface through which a durable `ReplicatedSet` uses the write-ahead log. It stores the replica's Paxos
/// acceptor state, and the tentative writes of a critical section whose commit is undecided.
pub(super) struct AcceptorLog {
    wal: Wal,
    name: Arc<str>,
    intent: Arc<IntentRecord>,
}

/// The tentative writes that a critical section has logged while the replicas decide whether it commits. After a crash,
/// the writes are applied only if the replicas chose to commit the section.
pub(super) struct IntentRecord {
    core: Arc<CellHeader>,
    wal: Wal,
    name: Arc<str>,
    entry: Mutex<Option<Entry>>,
}

/// Returns the name under which the replicated set `name` stores a critical section's tentative writes in the
/// write-ahead log.
pub(super) fn intent_name(name: &str) -> String {
    format!("{name}{INTENTION}")
}

impl AcceptorLog {
    /// Creates the handle through which the `ReplicatedSet` called `name` stores its state in `wal`.
    pub(super) fn new(wal: &Wal, name: &str, core: &Arc<CellHeader>) -> Self {
        let wal = wal.clone();
        let core = core.clone();
        let intent = IntentRecord {
            core,
            wal: wal.clone(),
            name: intent_name(name).into(),
            entry: Mutex::default(),
        };
        Self {
            wal,
            name: name.into(),
            intent: Arc::new(intent),
        }
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    pub(super) fn wal(&self) -> &Wal {
        &self.wal
    }

    /// Closes the whole write-ahead log in the background.
    pub(super) fn close(&self) {
        // The first poll starts the closing.
        let _ = self.wal.close().now_or_never();
    }

    /// Returns the type information of the replicated variable named `variable`: its schema and its registered
    /// migrations.
    pub(super) fn types_of<T: Data>(&self, variable: &str) -> ResourceTypes {
        self.wal
            .types(&format!("{}.{variable}", self.name), vec![T::schema()])
    }

    /// Returns an encoded description of the declared type of a replicated variable whose value was stored without
    /// type information. Such values were written before version 5 of the log format.
    pub(super) fn declared_descriptor(
        &self,
        variable: &str,
        types: &ResourceTypes,
    ) -> io::Result<Arc<[u8]>> {
        self.wal
            .declared_descriptor(&format!("{}.{variable}/assumed", self.name), types)
    }

    /// Returns the record that holds a critical section's tentative writes while the replicas decide whether the
    /// section commits.
    ///
    /// After a crash, the log may still hold such writes from the previous process. Apply or discard them before
    /// registering this record with `Wal::claim`.
    pub(super) fn intent(&self) -> &Arc<IntentRecord> {
        &self.intent
    }

    /// Returns the log entry that stores `acceptor`.
    pub(super) fn entry<K: Data>(&self, acceptor: &AcceptorState<K, Values>) -> Entry {
        Entry::whole(&self.name, acceptor)
    }

    /// Closes this replicated set's entry in the write-ahead log, so that a set with the same name can be opened later.
    /// The log keeps `acceptor`, this replica's Paxos state, for that later set to start from.
    pub(super) fn release<K: Data>(&self, acceptor: &AcceptorState<K, Values>) {
        self.wal.release(&self.name, || {
            Some(ResourceContent::whole(&self.entry(acceptor)))
        });
    }
}

impl IntentRecord {
    /// Logs `records` as a critical section's tentative writes, which take effect only if the replicas choose the
    /// proposal `attempt`. Returns the sequence number of the new log record.
    ///
    /// The caller must hold the commit lock of the replicated set.
    pub(super) fn write(&self, (attempt, base): (Attempt, u64), records: &[(Wal, Entry)]) -> u64 {
        let records: Vec<Entry> = records.iter().map(|(_, entry)| entry.clone()).collect();
        let entry = Entry::intended(&self.name, &encode::<IntentId>(&(base, attempt)), &records);
        let position = self.wal.append(std::slice::from_ref(&entry));
        *self.entry.lock() = Some(entry);
        position
    }

    /// Forgets the tentative writes once their critical section has committed or aborted. Returns the entry that erases
    /// them from the write-ahead log, which the caller must append.
    ///
    /// The caller must hold the commit lock of the replicated set.
    pub(super) fn clear(&self) -> Entry {
        *self.entry.lock() = None;
        Entry::whole(&self.name, &())
    }

    /// Records in the write-ahead log that the critical section did not commit, so that recovery does not apply the
    /// section's tentative writes.
    pub(super) fn abort(&self) {
        let _guard = self.core.commit_lock.lock();
        self.wal.append(&[self.clear()]);
    }
}

impl LoggedResource for IntentRecord {
    fn commit_lock(&self) -> &Mutex<()> {
        &self.core.commit_lock
    }

    fn capture(&self) -> Option<ChangeEmitter> {
        self.entry.lock().clone().map(Entry::into_emitter)
    }
}

impl Drop for IntentRecord {
    fn drop(&mut self) {
        self.wal.release(&self.name, || {
            self.entry.lock().as_ref().map(ResourceContent::whole)
        });
    }
}
