//! A fixed node's registry, which admits member nodes and sends each of them the roster.

use std::collections::BTreeSet;
use std::io;
use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::Arc;

use futures_util::FutureExt;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::protocol::{Description, Entry, Request, Response, Roster, Terms};
use super::{Directory, CHANNEL};
use crate::deploy::error::{list, Result};
use crate::deploy::node::NodeCore;
use crate::host::{self, Boxed, HandshakeStage};
use crate::resource::{Control, MailboxConfig};
use crate::value::Value;

/// The most connections of one member node. All but one of them are dead, and have yet to time out.
const MAX_CONNECTIONS_PER_NODE: usize = 8;

struct Registry {
    description: Description,
    terms: Terms,
    config: MailboxConfig,
    max_members: usize,
    directory: Arc<Directory>,
    roster: Mutex<Roster>,
    /// The signal of a new roster. A `watch` channel would wake the connections in an order that no seed determines.
    changed: Notify,
    next_serial: AtomicU64,
}

/// A guard that keeps an entry in the roster.
struct Admission<'r> {
    registry: &'r Registry,
    serial: u64,
}

/// Returns the task that serves the control connections of the node `core`.
pub(super) fn serve(
    core: &NodeCore,
    description: Description,
    directory: Arc<Directory>,
) -> Result<Boxed<Result<()>>> {
    let settings = &core.cluster.settings;
    let registry = Arc::new(Registry {
        description,
        terms: Terms::new(core.model, core.identity, &core.plan, settings),
        config: settings.mailboxes.clone(),
        max_members: settings.max_members,
        directory,
        roster: Mutex::default(),
        changed: Notify::new(),
        next_serial: AtomicU64::new(0),
    });

    let listener = core.listener(CHANNEL)?;
    let served = Control::serve(
        listener,
        core.known_nodes(),
        settings.mailboxes.clone(),
        move |control, from, stage| {
            Box::pin(
                registry
                    .clone()
                    .answer(control, from.ip().to_canonical(), stage),
            )
        },
    );
    Ok(Box::pin(served.map(Ok)))
}

impl Registry {
    async fn answer(
        self: Arc<Self>,
        mut control: Control,
        caller: IpAddr,
        stage: HandshakeStage,
    ) -> io::Result<()> {
        let request = host::timeout(self.config.handshake_timeout, control.receive()).await??;
        let entry = match request {
            Request::Describe => return control.send(&self.describe(caller)).await,
            Request::Register(entry) => entry,
        };

        let _admission = match self.admit(entry) {
            Ok(admission) => admission,
            Err(reason) => return control.send(&Response::Refused(reason)).await,
        };

        stage.mark_complete();
        self.publish(control).await
    }

    fn describe(&self, caller: IpAddr) -> Response {
        let fixed = self.directory.fixed_nodes.borrow().clone().into_iter();
        let nodes = fixed.map(|node| (node.name, node.address, node.processes));

        Response::Cluster {
            description: Box::new(self.description.clone()),
            nodes: nodes.collect(),
            caller,
        }
    }

    /// Adds `entry` to the roster. `Err` holds the reason for a refusal.
    fn admit(&self, entry: Arc<Entry>) -> Result<Admission<'_>, String> {
        let mut roster = self.roster.lock();
        self.check(&entry, &roster)?;
        tracing::info!(address = %entry.address, "the member {} joined", list(&entry.ids));

        let serial = self.next_serial.fetch_add(1, Ordering::Relaxed);
        roster.insert(serial, entry);
        self.announce(&roster);
        Ok(Admission {
            registry: self,
            serial,
        })
    }

    fn announce(&self, roster: &Roster) {
        self.directory.replace(roster.values());
        self.changed.notify_waiters();
    }

    fn check(&self, entry: &Entry, roster: &Roster) -> Result<(), String> {
        self.terms.check(&entry.terms)?;

        // Only one node can listen at an address, so other entries with that address are its earlier connections.
        let (earlier, others): (Vec<_>, Vec<_>) = roster
            .values()
            .partition(|own| own.address == entry.address);
        if earlier.len() >= MAX_CONNECTIONS_PER_NODE {
            let address = &entry.address;
            return Err(format!(
                "too many members have the address {address}: give each its own"
            ));
        }

        let fixed = self.directory.fixed_nodes.borrow();
        let fixed = fixed.iter().map(|node| (&node.address, &node.processes));
        let joined = others.iter().map(|own| (&own.address, &own.ids));
        for (address, ids) in fixed.chain(joined) {
            if let Some(id) = ids.iter().find(|id| entry.ids.contains(id)) {
                return Err(format!(
                    "the process {id} already runs at {address}: choose another id"
                ));
            }
        }

        let all = others.iter().flat_map(|own| &own.ids).chain(&entry.ids);
        let all: BTreeSet<&Value> = all.collect();
        if entry.ids.is_empty() || all.len() > self.max_members {
            let limit = self.max_members;
            return Err(format!(
                "it is at its limit of {limit} members: raise `max_members`"
            ));
        }
        Ok(())
    }

    /// Sends the roster and its changes, until the connection breaks.
    async fn publish(&self, mut control: Control) -> io::Result<()> {
        let mut sent = BTreeSet::new();
        loop {
            let changed = self.changed.notified();
            let mut joined = self.roster.lock().clone();
            let current: BTreeSet<_> = joined.keys().copied().collect();
            let departed = sent.difference(&current).copied().collect();
            joined.retain(|serial, _| !sent.contains(serial));

            control
                .send(&Response::Changes { joined, departed })
                .await?;
            sent = current;

            tokio::select! {
                biased;
                request = control.receive::<Request>() => return request.map(drop),
                () = changed => {}
            }
        }
    }
}

impl Drop for Admission<'_> {
    fn drop(&mut self) {
        let mut roster = self.registry.roster.lock();
        if let Some(entry) = roster.remove(&self.serial) {
            tracing::info!(address = %entry.address, "the member {} disconnected", list(&entry.ids));
        }
        self.registry.announce(&roster);
    }
}
