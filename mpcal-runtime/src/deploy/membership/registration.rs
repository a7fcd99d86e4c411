//! A member node's registration with every fixed node.
//!
//! A refusal may be due to a dead connection that the fixed node has yet to notice, such as the one that this member
//! had before it lost power. The node therefore fails only if a refusal outlasts any such connection. An
//! expulsion stops it at once.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join_all;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::disks::Disks;
use super::protocol::{Continuity, Entry, Request, Response, Roster};
use super::{CHANNEL, Directory};
use crate::deploy::cluster::NodeSpec;
use crate::deploy::error::{Error, Result};
use crate::deploy::identity::{MemberLog, needs_confirmation, report_wait};
use crate::deploy::node::NodeCore;
use crate::host::{self, Boxed, Warnings};
use crate::resource::{Control, MailboxConfig};

/// The number of times that the delay before reconnecting doubles.
const MAX_DOUBLINGS: u32 = 6;

/// Returns the time within which a running member notices that a fixed node has restarted, and connects again.
pub(in crate::deploy) fn reconnection_limit(config: &MailboxConfig) -> Duration {
    let longest_delay = config.reconnect_after.saturating_mul(1 << MAX_DOUBLINGS);
    config
        .heartbeat
        .saturating_add(longest_delay.saturating_mul(2))
}

/// A fixed node's reason not to admit this member.
struct Refusal {
    reason: String,
    is_final: bool,
}

impl Refusal {
    fn of_old_copy() -> Self {
        Self {
            reason: "it has seen later records of the member's log, so that is an old copy: restore the latest data \
                     directory, or choose a new id"
                .to_owned(),
            is_final: true,
        }
    }
}

struct Registration {
    entry: Arc<Entry>,
    disks: Option<Arc<Disks>>,
    log: Option<MemberLog>,
    /// The fixed nodes that have admitted this node since it started.
    admitted_by: Mutex<BTreeSet<String>>,
    config: MailboxConfig,
    directory: Arc<Directory>,
    /// The roster of each connected fixed node, by its name.
    rosters: Mutex<BTreeMap<String, Roster>>,
    /// `true` if the node's log is new, and must not replace a lost one. A fixed node that is unreachable may remember another.
    needs_all_nodes: bool,
    /// The fixed nodes that the start of this node still waits for.
    undecided: watch::Sender<BTreeSet<String>>,
    warnings: Warnings,
}

/// Waits until each fixed node has admitted `entry`, or is unreachable while the log of `core` is not new. Returns the
/// task that keeps the entry registered.
pub(super) async fn register(
    core: &NodeCore,
    entry: Entry,
    disks: Option<Arc<Disks>>,
    log: Option<MemberLog>,
    directory: Arc<Directory>,
) -> Result<Boxed<Result<()>>> {
    let fixed = directory.fixed_nodes.borrow().clone();
    if fixed.is_empty() {
        return Err(Error::new(
            "the members of an open set need a fixed node to register with: add one to the cluster",
        ));
    }

    let names: BTreeSet<_> = fixed.into_iter().map(|node| node.name).collect();
    let (undecided, mut decisions) = watch::channel(names);
    let needs_all_nodes = needs_confirmation(core) && !core.cluster.settings.tolerates_loss();
    let registration = Registration {
        entry: Arc::new(entry),
        disks,
        log,
        admitted_by: Mutex::default(),
        config: core.cluster.settings.mailboxes.clone(),
        directory,
        rosters: Mutex::default(),
        needs_all_nodes,
        undecided,
        warnings: Warnings::default(),
    };

    let awaited = decisions.clone();
    let describe = || (Vec::from_iter(awaited.borrow().iter().cloned()), None);
    let mut task: Boxed<_> = Box::pin(registration.run());
    tokio::select! {
        biased;
        Err(refusal) = &mut task => return Err(refusal),
        _ = decisions.wait_for(BTreeSet::is_empty) => {}
        error = report_wait(core, None, describe), if needs_all_nodes => return Err(error),
    }
    Ok(task)
}

impl Registration {
    /// Maintains the connections, and starts over when the list of fixed nodes changes.
    async fn run(self) -> Result<()> {
        let mut changes = self.directory.fixed_nodes.subscribe();
        loop {
            let nodes = changes.borrow_and_update().clone();
            let connections = try_join_all(nodes.iter().map(|node| self.keep_connecting(node)));

            tokio::select! {
                biased;
                Err(refusal) = connections => return Err(refusal),
                _ = changes.changed() => self.rosters.lock().clear(),
            }
        }
    }

    async fn keep_connecting(&self, node: &NodeSpec) -> Result<()> {
        let name = &node.name;
        let mut refused_since = None;
        let mut doublings = 0;
        loop {
            let outcome = self.connect(node).await;
            let was_admitted = self.forget(name);

            match outcome {
                Ok(Refusal { reason, is_final }) => {
                    let message =
                        format!("the node `{name}` refuses this member, because {reason}");
                    let since = *refused_since.get_or_insert_with(host::now);
                    if is_final || host::now() - since > Control::silence_limit(&self.config) {
                        return Err(Error::new(message));
                    }
                    self.warnings.local(&message);
                }
                Err(error) => {
                    refused_since = None;
                    if !self.needs_all_nodes {
                        self.undecided.send_if_modified(|all| all.remove(name));
                    }
                    self.warnings
                        .warn_unless_down("registration", &node.address, true, &error);
                }
            }

            doublings = if was_admitted {
                0
            } else {
                MAX_DOUBLINGS.min(doublings + 1)
            };
            host::sleep(self.config.reconnect_after * (1 << doublings)).await;
        }
    }

    /// Registers with `node`, and follows its roster until the connection breaks or `node` refuses.
    async fn connect(&self, node: &NodeSpec) -> io::Result<Refusal> {
        let mut control = Control::connect(&node.address.channel(CHANNEL), &self.config).await?;
        let Some(log) = &self.log else {
            return self.follow(node, &mut control).await;
        };
        if log.is_old_copy(&node.address).await {
            return Ok(Refusal::of_old_copy());
        }

        // A fixed node that stored a run which it or another then refused would accuse the member's latest log.
        let reports = async {
            let mut decisions = self.undecided.subscribe();
            drop(decisions.wait_for(BTreeSet::is_empty).await);
            while !self.is_admitted_by(&node.name) {
                host::sleep(self.config.reconnect_after).await;
            }
            log.keep_reporting(&node.address).await;
        };
        tokio::select! {
            biased;
            ended = self.follow(node, &mut control) => ended,
            () = reports => Ok(Refusal::of_old_copy()),
        }
    }

    async fn follow(&self, node: &NodeSpec, control: &mut Control) -> io::Result<Refusal> {
        control.send(&self.request(&node.name)).await?;

        let (reason, is_final) = loop {
            match control.receive().await? {
                Response::Changes { joined, departed } => self.apply(&node.name, joined, &departed),
                Response::Refused(reason) => break (reason, false),
                Response::Expelled(reason) => break (reason, true),
                Response::Cluster { .. } => return Err(io::ErrorKind::InvalidData.into()),
            }
        };
        Ok(Refusal { reason, is_final })
    }

    fn is_admitted_by(&self, node: &str) -> bool {
        self.admitted_by.lock().contains(node)
    }

    fn request(&self, node: &str) -> Request {
        let ids = self.entry.ids.iter();
        let disks = ids.filter_map(|id| Some((id.clone(), self.disks.as_ref()?.get(id)?)));
        let continuity = Continuity {
            disks: disks.collect(),
            is_reconnecting: self.is_admitted_by(node),
        };

        if continuity == Continuity::default() {
            Request::Register(self.entry.clone())
        } else {
            Request::Resume(self.entry.clone(), continuity)
        }
    }

    fn apply(&self, node: &str, joined: Roster, departed: &[u64]) {
        self.admitted_by.lock().insert(node.to_owned());

        let mut rosters = self.rosters.lock();
        let roster = rosters.entry(node.to_owned()).or_default();
        roster.extend(joined);
        for serial in departed {
            roster.remove(serial);
        }

        self.directory
            .replace(rosters.values().flat_map(Roster::values));
        self.undecided.send_if_modified(|all| all.remove(node));
    }

    /// Drops the roster of `node`. Returns `true` if there was one.
    fn forget(&self, node: &str) -> bool {
        let mut rosters = self.rosters.lock();
        let was_connected = rosters.remove(node).is_some();

        // While no fixed node is reachable, the members reach each other at their last known addresses.
        if was_connected && !rosters.is_empty() {
            self.directory
                .replace(rosters.values().flat_map(Roster::values));
        }
        was_connected
    }
}
