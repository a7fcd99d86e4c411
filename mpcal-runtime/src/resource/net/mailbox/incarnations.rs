//! Epoch-based fencing for durable mailboxes.
//!
//! An *incarnation* is one lifetime of a process that owns a write-ahead log. The incarnations of a log are numbered,
//! and that number is the *epoch*. Each node stores its own incarnation and the latest epoch of every peer, and uses
//! them to decide whether a peer may connect.
//!
//! Once an incarnation of a peer has connected, all earlier incarnations of that peer must be refused. An earlier
//! incarnation is a process that has since crashed, or one that was started from an old copy of the log. It uses the
//! same sequence numbers as the later incarnation, so their messages would be mistaken for each other.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::persistence::MailboxWal;
use crate::txn::cell::CellHeader;
use crate::wal::{
    ChangeEmitter, Entry, FlushBarrier, LoggedResource, ResourceContent, Wal, name_in_use,
};

/// The maximum number of peers for which a node stores a restart counter (epoch). The limit keeps these counters from
/// filling the disk.
const MAX_SENDERS: usize = 4096;

/// The identifier of one run of a node with durable mailboxes, from its start until it exits or crashes.
///
/// A restart keeps the same `identity` and increments `epoch`, so peers can tell the current run from earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Incarnation {
    /// A random number that identifies the node's write-ahead log, and so stays the same across restarts. It is chosen
    /// when the mailboxes are first opened.
    pub(super) identity: u64,
    /// The restart counter. It is 1 when the mailboxes are first opened with a write-ahead log, and grows by 1 each
    /// time that they are reopened with that log.
    pub(super) epoch: u64,
}

/// The restart counters (epochs) of this node and its peers, in the form that the write-ahead log stores.
#[derive(Clone, Serialize, Deserialize)]
struct EpochTable {
    own: Incarnation,
    /// The highest restart counter (epoch) that each peer has announced. The key is the id of the peer's write-ahead
    /// log.
    others: BTreeMap<u64, u64>,
}

/// A node's record of its own restart counter (epoch) and those of its peers.
///
/// Durable mailboxes use the record to refuse a stale peer, such as one that was started from an old copy of its
/// write-ahead log.
pub(super) struct Incarnations {
    core: Arc<CellHeader>,
    wal: Wal,
    name: Arc<str>,
    table: Mutex<EpochTable>,
    /// The process that last connected with each peer's write-ahead log, as a map from log id to session id.
    ///
    /// Two processes that were started from copies of one log can have the same restart counter (epoch). This map tells
    /// them apart, so that the second process is refused. The map is not stored on disk.
    processes: Mutex<BTreeMap<u64, u64>>,
    /// The evidence that the log is an old copy. The log stores it after the table, and then no longer opens.
    evidence: OnceLock<String>,
}

fn old_copy(evidence: &str) -> String {
    format!(
        "the log is an old copy, because {evidence}: restart the node with its latest log, or move this one away to \
         start without its state"
    )
}

impl Incarnations {
    /// Loads the restart counters (epochs) from `log`, and increments this node's counter to mark the start of a new
    /// run.
    ///
    /// The new value must be on disk before it is announced to peers. To ensure that, wait for the result of
    /// [`flush_barrier`](Self::flush_barrier).
    pub(super) fn next(log: &MailboxWal) -> io::Result<Arc<Self>> {
        let other = || {
            let message = format!(
                "log entry `{}` does not hold durable mailboxes: use another name",
                log.name
            );
            io::Error::new(io::ErrorKind::InvalidData, message)
        };
        let (this, is_new) = log.wal.claim(&log.prefix(), |content| {
            if let Some((_, evidence)) = content
                .as_ref()
                .and_then(|content| content.value::<(EpochTable, String)>())
            {
                return Err(io::Error::other(old_copy(&evidence)));
            }

            let mut table = match content {
                Some(content) => content.value().ok_or_else(other)?,
                None => {
                    let own = Incarnation {
                        identity: crate::host::unique()?.max(1),
                        epoch: 0,
                    };
                    EpochTable {
                        own,
                        others: BTreeMap::new(),
                    }
                }
            };
            table.own.epoch += 1;
            let core = CellHeader::new();
            let wal = log.wal.clone();
            let name = log.prefix().into();
            Ok(Arc::new(Self {
                core,
                wal,
                name,
                table: Mutex::new(table),
                processes: Mutex::default(),
                evidence: OnceLock::new(),
            }))
        })?;
        if !is_new {
            return Err(name_in_use(&log.name));
        }
        {
            let _guard = this.core.outside_change();
            this.write(&this.table.lock());
        }
        Ok(this)
    }

    /// Returns the identifier of this node's current run: the id of its write-ahead log, and its restart counter.
    pub(super) fn own(&self) -> Incarnation {
        self.table.lock().own
    }

    /// Returns a barrier for waiting until the restart counters (epochs) are on disk. A node must wait for it before
    /// announcing its own counter or accepting a peer's connection.
    pub(super) fn flush_barrier(&self) -> FlushBarrier {
        self.core.barrier()
    }

    /// Checks that a connecting peer is not stale, and records the peer's restart counter (epoch). `Err` holds the
    /// reason for refusing the peer.
    ///
    /// `them` is the log id and epoch that the peer has announced. `process` is the random session id of the peer's
    /// process.
    pub(super) fn admit(&self, them: Incarnation, process: u64) -> Result<(), String> {
        let _guard = self.core.outside_change();
        let (mut table, mut processes) = (self.table.lock(), self.processes.lock());
        let known = table.others.get(&them.identity).copied();
        if them.identity == table.own.identity {
            return Err(format!(
                "both nodes use copies of log {:016x}: give each node its own log",
                them.identity
            ));
        }
        let is_other = || {
            processes
                .get(&them.identity)
                .is_some_and(|known| *known != process)
        };
        if known.is_some_and(|known| known > them.epoch || (known == them.epoch && is_other())) {
            return Err(format!(
                "stale node: log {:016x} is at epoch {}, but another process has connected with it at epoch {}: \
                 restart the node with its latest log, not an old copy",
                them.identity,
                them.epoch,
                known.unwrap_or_default()
            ));
        }
        if known.is_none() && table.others.len() >= MAX_SENDERS {
            return Err(format!(
                "too many senders: durable mailboxes can track at most {MAX_SENDERS} peer logs"
            ));
        }
        processes.insert(them.identity, process);
        if known != Some(them.epoch) {
            table.others.insert(them.identity, them.epoch);
            self.write(&table);
        }
        Ok(())
    }

    /// Stores the `evidence` that the log is an old copy, and then fails the log.
    pub(super) async fn condemn(&self, evidence: String) {
        let reason = old_copy(&evidence);
        {
            let _guard = self.core.outside_change();
            self.evidence.get_or_init(|| evidence);
            self.write(&self.table.lock());
        }

        // The guard also fails the log if the handshake's time limit cancels the wait.
        struct Halt<'w>(&'w Wal, String);
        impl Drop for Halt<'_> {
            fn drop(&mut self) {
                self.0.halt(std::mem::take(&mut self.1));
            }
        }
        let _halt = Halt(&self.wal, reason);
        self.flush_barrier().flushed().await;
    }

    /// Appends the table of restart counters (epochs) to the write-ahead log. The caller must hold the commit lock of
    /// `self.core`.
    fn write(&self, table: &EpochTable) {
        let position = self.wal.append(&[self.entry_of(table)]);
        self.core.add_dependency(&self.wal, position);
    }

    fn entry(&self) -> Entry {
        self.entry_of(&self.table.lock())
    }

    fn entry_of(&self, table: &EpochTable) -> Entry {
        match self.evidence.get() {
            Some(evidence) => Entry::whole(&self.name, &(table, evidence)),
            None => Entry::whole(&self.name, table),
        }
    }
}

impl LoggedResource for Incarnations {
    fn commit_lock(&self) -> &Mutex<()> {
        &self.core.commit_lock
    }

    fn capture(&self) -> Option<ChangeEmitter> {
        Some(self.entry().into_emitter())
    }
}

impl Drop for Incarnations {
    fn drop(&mut self) {
        self.wal
            .release(&self.name, || Some(ResourceContent::whole(&self.entry())));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wal::WalConfig;

    #[test]
    fn stale_incarnation_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        let wal = Wal::open(directory.path().join("wal"), &WalConfig::default()).unwrap();
        let ours = Incarnations::next(&MailboxWal {
            wal,
            name: "net".to_owned(),
            process: None,
            outline: None,
        })
        .unwrap();
        let admit = |epoch, process| {
            ours.admit(Incarnation { identity: 1, epoch }, process)
                .is_ok()
        };
        assert!(
            admit(2, 10) && admit(2, 10),
            "the same process may reconnect"
        );
        assert!(
            !admit(2, 11),
            "a second process with the same epoch is refused"
        );
        assert!(!admit(1, 12), "an older epoch is refused");
        assert!(admit(3, 13) && !admit(2, 10));
    }
}
