//! A fixed node's registry, which admits member nodes and sends each of them the roster.

use std::collections::BTreeSet;
use std::io;
use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc};

use super::disks::Disks;
use super::history::History;
use super::protocol::{Continuity, Description, Entry, Request, Response, Roster, Terms};
use super::{CHANNEL, Directory};
use crate::deploy::backup::take_restored_marker;
use crate::deploy::error::{Error, Result, list};
use crate::deploy::node::NodeCore;
use crate::host::{self, Address, Boxed, HandshakeStage};
use crate::resource::{Control, MailboxConfig};
use crate::value::Value;

/// The most connections of one member node. All but one of them are dead, and have yet to time out.
const MAX_CONNECTIONS_PER_NODE: usize = 8;

struct Registry {
    core: Weak<NodeCore>,
    description: Description,
    terms: Terms,
    config: MailboxConfig,
    max_members: usize,
    directory: Arc<Directory>,
    roster: Mutex<Roster>,
    /// The signal of a new roster. A `watch` channel would wake the connections in an order that no seed determines.
    changed: Notify,
    next_serial: AtomicU64,
    /// The address from which each id was last admitted.
    holders: Mutex<History<Address>>,
    /// `true` in the first run after a restore, in which `holders` has every member that the node has ever admitted.
    is_newly_restored: bool,
    /// The members' disk identities, or `None` until this node or a member has a log.
    disks: Mutex<Option<Arc<Disks>>>,
    /// The sender of an error of the log, which stops the node.
    failure: mpsc::Sender<Error>,
}

/// A guard that keeps an entry in the roster.
struct Admission<'r> {
    registry: &'r Registry,
    serial: u64,
}

/// Returns the task that serves the control connections of the node `core`.
pub(super) fn serve(
    core: &Arc<NodeCore>,
    description: Description,
    directory: Arc<Directory>,
    disks: Option<Arc<Disks>>,
) -> Result<Boxed<Result<()>>> {
    let (failure, mut failures) = mpsc::channel(1);
    let settings = &core.cluster.settings;
    let registry = Arc::new(Registry {
        core: Arc::downgrade(core),
        description,
        terms: Terms::new(core.model, core.identity, &core.plan, settings),
        config: settings.mailboxes.clone(),
        max_members: settings.max_members,
        directory,
        roster: Mutex::default(),
        changed: Notify::new(),
        next_serial: AtomicU64::new(0),
        holders: Mutex::new(History::new()),
        is_newly_restored: take_restored_marker(core)?,
        disks: Mutex::new(disks),
        failure,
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
    Ok(Box::pin(async move {
        tokio::select! {
            biased;
            Some(error) = failures.recv() => Err(error),
            () = served => Ok(()),
        }
    }))
}

impl Registry {
    async fn answer(
        self: Arc<Self>,
        mut control: Control,
        caller: IpAddr,
        stage: HandshakeStage,
    ) -> io::Result<()> {
        let request = host::timeout(self.config.handshake_timeout, control.receive()).await??;
        let (entry, continuity) = match request {
            Request::Describe => return control.send(&self.describe(caller)).await,
            Request::Register(entry) => (entry, Continuity::default()),
            Request::Resume(entry, continuity) => (entry, continuity),
        };

        // A node that has needed no log so far can go on without this member.
        let disks = match self.disks_for(&continuity) {
            Ok(disks) => disks,
            Err(error) => {
                let reason = format!("it cannot record the member's disk: {error}");
                tracing::error!(address = %entry.address, "refused a member, because {reason}");
                return control.send(&Response::Refused(reason)).await;
            }
        };
        let _admission = match self.admit(entry, &continuity, disks.as_deref()) {
            Ok(admission) => admission,
            Err(refusal) => return control.send(&refusal).await,
        };
        stage.mark_complete();

        if let Some(disks) = disks {
            disks.flushed().await.map_err(|error| self.fail(error))?;
        }
        self.publish(control).await
    }

    /// Returns the table of disk identities if the member has any. Opens the node's log if necessary.
    fn disks_for(&self, member: &Continuity) -> Result<Option<Arc<Disks>>> {
        if member.disks.is_empty() {
            return Ok(None);
        }

        let mut disks = self.disks.lock();
        if let (None, Some(core)) = (&*disks, self.core.upgrade()) {
            *disks = Some(Disks::open(&core.wal()?)?);
        }
        Ok(disks.clone())
    }

    /// Stops the node with `error`, and returns the error that ends the connection.
    fn fail(&self, error: Error) -> io::Error {
        let _ = self.failure.try_send(error);
        io::ErrorKind::ConnectionAborted.into()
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

    /// Adds `entry` to the roster. `Err` holds the refusal.
    fn admit(
        &self,
        entry: Arc<Entry>,
        continuity: &Continuity,
        disks: Option<&Disks>,
    ) -> Result<Admission<'_>, Response> {
        let mut roster = self.roster.lock();
        self.terms.check(&entry.terms).map_err(Response::Refused)?;
        if let Err(reason) = self.check_continuity(&entry, continuity, disks) {
            tracing::error!(address = %entry.address, "expelled a member, because {reason}");
            return Err(Response::Expelled(reason));
        }
        self.check(&entry, &roster).map_err(Response::Refused)?;

        for id in &entry.ids {
            self.holders
                .lock()
                .insert(id.clone(), entry.address.clone());
        }
        if let Some(disks) = disks {
            for (id, disk) in &continuity.disks {
                disks.record(id, *disk);
            }
        }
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

    /// Fails if the member lacks the effects of steps that were taken under one of its ids.
    fn check_continuity(
        &self,
        entry: &Entry,
        continuity: &Continuity,
        disks: Option<&Disks>,
    ) -> Result<(), String> {
        for (id, disk) in &continuity.disks {
            let known = disks.and_then(|disks| disks.get(id));
            if known.is_some_and(|known| known != *disk) {
                return Err(format!(
                    "the process {id} has run with another log: restore its data directory, or choose a new id"
                ));
            }
        }

        // A restarted process may have moved, but one that reconnects has run alongside the other holder.
        let holders = self.holders.lock();
        for id in entry.ids.iter().filter(|_| continuity.is_reconnecting) {
            if self.is_newly_restored && holders.get(id).is_none() {
                return Err(format!(
                    "the cluster was restored from a backup while the process {id} ran: start it from that backup, or \
                     with a new id"
                ));
            }
            if let Some(other) = holders.get(id).filter(|last| **last != entry.address) {
                return Err(format!(
                    "a second process {id} joined from {other} while this one was disconnected: give each its own id"
                ));
            }
        }
        Ok(())
    }

    fn check(&self, entry: &Entry, roster: &Roster) -> Result<(), String> {
        // Only one node can listen at an address, so other entries with that address are its earlier connections.
        let (earlier, others): (Vec<_>, Vec<_>) = roster
            .values()
            .partition(|member| member.address == entry.address);
        if earlier.len() >= MAX_CONNECTIONS_PER_NODE {
            let address = &entry.address;
            return Err(format!(
                "too many members have the address {address}: give each its own"
            ));
        }

        let fixed = self.directory.fixed_nodes.borrow();
        let fixed = fixed.iter().map(|node| (&node.address, &node.processes));
        let joined = others.iter().map(|member| (&member.address, &member.ids));
        for (address, ids) in fixed.chain(joined) {
            if let Some(id) = ids.iter().find(|id| entry.ids.contains(id)) {
                return Err(format!(
                    "the process {id} already runs at {address}: choose another id"
                ));
            }
        }

        let all = others
            .iter()
            .flat_map(|member| &member.ids)
            .chain(&entry.ids);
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
