//! The identity of a *late* log: one that no resource has opened at the node's start, such as that of a service's future.
//!
//! The node starts without a log, and cannot know whether its program will open one. The log gets its identity when it is
//! opened, and the node then calls its peers again. A later start opens the log before the first step, either because it
//! exists, or because a peer remembers it.

use std::future::pending;
use std::io;
use std::sync::Arc;

use futures_util::future::{join, join_all};

use super::gatekeeper::Gatekeeper;
use super::lineage::{NO_LOG, Sighting};
use super::{FIRST_RETRY, MAX_RETRY, enforce_failure, spawn, start_run, volumes, witnesses};
use crate::deploy::error::{Error, Result};
use crate::deploy::node::NodeCore;
use crate::host;
use crate::txn::cell::SectionScope;
use crate::wal::Wal;

/// Opens the node's log for the program. Fails if the log is late, and has evidence of a loss that stops the node.
pub(in crate::deploy) fn open_log(core: &NodeCore) -> Result<Wal> {
    let wal = core.wal()?;
    let root = core.root();
    let gatekeeper = root.resources.lock().gatekeeper.clone();
    let Some(gatekeeper) = gatekeeper else {
        return Ok(wal);
    };

    if !SectionScope::is_entered() {
        gatekeeper.attach_log(root, &wal)?;
    } else if gatekeeper.table().is_ok_and(|table| table.wal().is_none()) {
        // The table cannot change within a critical section. A failure stops the node, so the task can drop it.
        let attach = async move {
            let core = gatekeeper.core.upgrade();
            drop(core.map(|core| open_log(&core)));
        };
        spawn(root, Box::pin(attach));
    }
    Ok(wal)
}

/// Returns `true` if the node's log is late.
pub(in crate::deploy) fn has_late_log(core: &NodeCore) -> bool {
    let gatekeeper = core.resources.lock().gatekeeper.clone();
    gatekeeper.is_some_and(|gatekeeper| gatekeeper.state.lock().is_log_late)
}

/// Waits until a late log fails, or cannot be opened although a peer remembers it. Returns the error.
pub(in crate::deploy) async fn late_log_failure(core: &NodeCore) -> Error {
    let gatekeeper = core.resources.lock().gatekeeper.clone();
    let Some(gatekeeper) = gatekeeper else {
        return pending().await;
    };

    gatekeeper.wait_until(|state| state.is_log_late).await;
    match core.opened_wal() {
        Some(wal) => wal.failure().await.into(),
        None => Error::new(gatekeeper.state.lock().failure.clone().unwrap_or_default()),
    }
}

/// Waits until the log of a node that has started without one is opened, and then shows it to the peers.
pub(super) async fn announce(gatekeeper: Arc<Gatekeeper>) {
    gatekeeper.wait_until(|state| state.is_log_late).await;

    let node = gatekeeper.core.upgrade().zip(gatekeeper.table().ok());
    let peers = node.map_or_else(Vec::new, |(core, table)| {
        witnesses(&core, &gatekeeper, &table)
    });
    let calls = join_all(peers.iter().map(|peer| call_again(&gatekeeper, &peer.name)));
    join(calls, enforce_failure(gatekeeper.clone())).await;
}

/// Calls the peer `name` until an exchange succeeds or the peer is removed, even if it has been admitted.
async fn call_again(gatekeeper: &Arc<Gatekeeper>, name: &str) {
    let mut delay = FIRST_RETRY;
    while let Some(peer) = gatekeeper.peer(name) {
        let called = gatekeeper.call(&peer, gatekeeper.config.handshake_timeout);
        if called.await.is_ok() {
            return;
        }

        host::sleep(delay).await;
        delay = MAX_RETRY.min(2 * delay);
    }
}

impl Gatekeeper {
    /// Records the start of this run in `wal`, unless the table is already stored there or [`establish`](super::establish)
    /// has yet to run. A failure stops the node.
    fn attach_log(&self, core: &NodeCore, wal: &Wal) -> Result<()> {
        let _serialized = self.attachment.lock();
        let Some(table) = self.table().ok().filter(|table| table.wal().is_none()) else {
            return Ok(());
        };

        let attach = || {
            table.attach(wal)?;
            start_run(core, self, &table, wal)
        };
        let attached = attach().inspect_err(|error| {
            self.fail_late(error);
            wal.halt(error.to_string());
        });
        self.change_state(|state| state.is_log_late = true);
        attached
    }

    fn fail_late(&self, error: &Error) {
        self.change_state(|state| {
            state.failure = Some(error.to_string());
            state.is_log_late = true;
        });
    }

    /// Readies the log for the comparison with a peer's `sighting` of it.
    pub(super) async fn prepare_log(&self, sighting: Option<&Sighting>) -> io::Result<()> {
        if self.state.lock().has_log {
            // A deposed leader would take a sighting of its successor for evidence that its own log is an old copy.
            let wal = self.table()?.wal().cloned();
            return match wal {
                Some(wal) if !wal.confirm().await => Err(io::ErrorKind::ConnectionAborted.into()),
                Some(_) | None => Ok(()),
            };
        }
        let failed = |error: Error| io::Error::other(error.to_string());

        // The node's state may no longer be durable. Only `"stop"` therefore creates a log, to hold the evidence.
        let is_remembered = sighting.is_some_and(|sighting| sighting.log != NO_LOG);
        let is_due = |core: &Arc<NodeCore>| {
            let exists = || volumes::has_log(core.data(), &self.own.name);
            is_remembered && (!self.tolerates_loss || exists())
        };
        if let Some(core) = self.core.upgrade().filter(is_due) {
            let opened = open_log(&core).inspect_err(|error| self.fail_late(error));
            opened.map_err(failed)?;
        }

        // A peer that saw a run which a crash then erased would take the log for an old copy.
        if self.state.lock().is_log_late {
            let table = self.table()?;
            table.flushed().await.map_err(failed)?;
            self.change_state(|state| state.has_log = table.wal().is_some());
        }
        Ok(())
    }
}
