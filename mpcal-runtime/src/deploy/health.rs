//! A generated node's inspection of its links, its log and its credentials, and its readiness.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tracing::Instrument;

use super::cluster::NodeSpec;
use super::node::{NodeCore, NodeHandle};
use super::replication::SET_PREFIX;
use crate::health::{INSPECTION_INTERVAL, ProblemLog};
use crate::health::{LinkStatus, OutboxStatus, Problem, ProblemKind};
use crate::host;
use crate::resource::{AnyMailboxes, Listing};
use crate::wal::Wal;

/// The reason why a node that shuts down is not ready.
pub(super) const STOPPING: &str = "stopping";

/// The part of a node's state that can be read at any time. A starting node holds its resources during recovery.
pub(super) struct Health {
    has_started: AtomicBool,
    /// The description of what a starting node waits for.
    wait: Mutex<Option<String>>,
    /// The result of the last inspection.
    problems: Mutex<Vec<Problem>>,
    /// The nodes of the cluster, as of the last reload.
    pub(super) nodes: Mutex<Vec<NodeSpec>>,
    pub(super) inspectors: Mutex<Vec<Inspector>>,
}

/// A guard that shows a wait of a starting node in its status, until it is dropped.
pub(super) struct WaitStatus<'h>(&'h Health);

impl WaitStatus<'_> {
    pub(super) fn set(&self, description: &str) {
        *self.0.wait.lock() = Some(description.to_owned());
    }
}

impl Drop for WaitStatus<'_> {
    fn drop(&mut self) {
        *self.0.wait.lock() = None;
    }
}

/// A function that returns the problems of a library resource.
type Inspector = Box<dyn Fn() -> Vec<Problem> + Send>;

impl Health {
    pub(super) fn new(nodes: &[NodeSpec]) -> Arc<Self> {
        Arc::new(Self {
            has_started: AtomicBool::new(false),
            wait: Mutex::default(),
            problems: Mutex::default(),
            nodes: Mutex::new(nodes.to_vec()),
            inspectors: Mutex::default(),
        })
    }

    pub(super) fn begin_wait(&self) -> WaitStatus<'_> {
        WaitStatus(self)
    }

    pub(super) fn mark_started(&self) {
        self.has_started.store(true, Ordering::Release);
    }

    pub(super) fn has_started(&self) -> bool {
        self.has_started.load(Ordering::Acquire)
    }

    pub(super) fn problems(&self) -> Vec<Problem> {
        self.problems.lock().clone()
    }

    /// Returns the name of the node at `address`, or `None` for a member that has joined.
    pub(super) fn node_at(&self, address: &str) -> Option<String> {
        let nodes = self.nodes.lock();
        let node = nodes
            .iter()
            .find(|node| node.address.to_string() == address);
        node.map(|node| node.name.clone())
    }

    fn describe_peer(&self, outbox: &OutboxStatus) -> String {
        let OutboxStatus {
            mailbox, address, ..
        } = outbox;
        match self.node_at(address) {
            Some(name) => format!("the node `{name}` at {address}"),
            None if address.is_empty() => format!("the process {mailbox}"),
            None => format!("the member at {address}"),
        }
    }
}

impl<C> NodeHandle<C> {
    /// Returns the node's current [problems](crate::health). They are at most a second old. A simulated node has none.
    #[must_use]
    pub fn problems(&self) -> Vec<Problem> {
        self.core.problems()
    }

    /// Returns `true` if the node can take requests: it runs, its disk works, and its replicas have their quorums.
    ///
    /// An unreachable peer does not count, because one failed node would then take all others out of service.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.core.readiness().is_ok()
    }
}

impl NodeCore {
    /// Returns the problems of the node, or those of a replica and of its current run.
    pub(super) fn problems(&self) -> Vec<Problem> {
        #[cfg(feature = "replicas")]
        if let Some(run) = self
            .replica
            .as_ref()
            .and_then(|replica| replica.current_core())
        {
            return [self.health.problems(), run.health.problems()].concat();
        }
        self.health.problems()
    }

    /// Returns the reason why the node cannot take requests, if there is one.
    pub(super) fn readiness(&self) -> Result<(), String> {
        if self.stop.is_stopped() {
            return Err(STOPPING.to_owned());
        }

        #[cfg(feature = "replicas")]
        if let Some(replica) = &self.replica {
            return replica.readiness();
        }

        let problems = self.health.problems.lock();
        match problems.iter().find(|problem| stops_service(problem.kind)) {
            Some(problem) => Err(problem.to_string()),
            None if self.health.has_started() => Ok(()),
            None => {
                let wait = self.health.wait.lock().clone();
                Err(wait.unwrap_or_else(|| "starting".to_owned()))
            }
        }
    }

    /// Starts to inspect the node, whose port is bound to `listening`. A simulation gets no extra task, so that its
    /// seeds keep their meaning.
    pub(super) fn watch_health(self: &Arc<Self>, listening: SocketAddr) {
        if host::is_os() {
            let task = inspect_forever(Arc::downgrade(self), listening).in_current_span();
            let background = &mut self.resources.lock().background;
            background.spawn(host::boxed_task(task));
        }
    }

    /// Returns the state of all mailboxes on the node's port, and its log. Returns `None` while it recovers that log.
    pub(super) fn links_and_log(&self, listing: Listing) -> Option<(Vec<LinkStatus>, Option<Wal>)> {
        // The links of a replica's front are Raft's, whose state the replica describes in its own terms.
        if self.is_front() {
            return None;
        }

        let resources = if self.health.has_started() {
            self.resources.lock()
        } else {
            self.resources.try_lock()?
        };
        let links = resources.channels.as_ref()?.attached::<AnyMailboxes>();
        let wal = resources.wal.clone();
        drop(resources);

        Some((links.iter().map(|link| link.status(listing)).collect(), wal))
    }

    fn inspect(&self, listening: SocketAddr) -> Vec<Problem> {
        let (links, wal) = self.links_and_log(Listing::Busy).unwrap_or_default();
        let mut problems = Vec::new();
        // The front of a replica reports the problems of its credentials.
        if !wal.as_ref().is_some_and(Wal::is_replicated) {
            problems = self.cluster.settings.mailboxes.problems(listening);
        }
        problems.extend(wal.iter().flat_map(Wal::problems));
        for inspect in self.health.inspectors.lock().iter() {
            problems.extend(inspect());
        }
        for link in &links {
            problems.extend(link.problems(&|outbox| self.health.describe_peer(outbox)));
            problems.extend(lost_quorum(link));
        }

        // Each link and each shard reports the same unreachable peer. The first to notice knows when the outage began.
        problems.sort_by_key(|problem| Reverse(problem.age));
        let mut seen = BTreeSet::new();
        problems.retain(|problem| seen.insert(format!("{} {}", problem.kind, problem.subject)));
        problems
    }
}

async fn inspect_forever(core: Weak<NodeCore>, listening: SocketAddr) {
    let mut log = ProblemLog::default();
    while let Some(core) = core.upgrade() {
        let problems = core.inspect(listening);
        core.health.problems.lock().clone_from(&problems);
        drop(core);

        log.update(problems);
        host::sleep(INSPECTION_INTERVAL).await;
    }
}

fn stops_service(kind: ProblemKind) -> bool {
    use ProblemKind::{FailedDisk, HungFsync, LostQuorum};
    [FailedDisk, HungFsync, LostQuorum].contains(&kind)
}

/// Returns the problem of a replicated variable's `link` if too few replicas answer. Its address book has all others.
fn lost_quorum(link: &LinkStatus) -> Option<Problem> {
    let failed = link
        .outboxes
        .iter()
        .filter(|it| it.lasting_failure().is_some());
    let ids: Vec<_> = failed.map(|outbox| outbox.mailbox.as_str()).collect();
    let replica_count = link.outbox_count + 1;
    if !link.name.contains(SET_PREFIX) || 2 * ids.len() < replica_count {
        return None;
    }

    let message = format!(
        "writes to `{}` wait, because {} of its {replica_count} replicas do not answer: start the nodes of {}",
        link.name,
        ids.len(),
        ids.join(", ")
    );

    // The quorum was lost with the failure that made half of the replicas unreachable.
    let failures = link.outboxes.iter().filter_map(|it| it.lasting_failure());
    let mut ages: Vec<_> = failures.map(|(age, _)| *age).collect();
    ages.sort_by_key(|age| Reverse(*age));
    let age = ages[replica_count.div_ceil(2) - 1];
    Some(Problem::new(ProblemKind::LostQuorum, &link.name, message).with_age(age))
}
