//! Permanent faults, which never end, and the core: the nodes that no such fault affects.

use std::fmt;
use std::time::Duration;

use tokio::time::sleep;

use super::faults::FaultEdge;
use super::plan::Fault;
use super::world::{NodeId, RESTART_DELAY, World};

/// A fault that lasts until the end of the run. Each `String` is the name of a node.
///
/// [Liveness mode](super::Simulation::liveness) draws such faults from the seed, and a workload can
/// [inject](World::inject) them. The partitions do not affect the workload's connections.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum PermanentFault {
    /// A process crash without a restart. The node's connections break.
    Kill(String),
    /// A power loss without a restart. The node's peers notice nothing until they time out.
    PowerLoss(String),
    /// A suspension of the node's process, as with `SIGSTOP`.
    Pause(String),
    /// The loss of all files of the node. The node is killed, and restarts with an empty disk after one second.
    DiskLoss(String),
    /// A partition between the first node and the second, in both directions.
    Partition(String, String),
    /// A one-way partition: the first node receives nothing from the second.
    InboundPartition(String, String),
    /// A one-way partition: nothing that the first node sends reaches the second.
    OutboundPartition(String, String),
}

impl PermanentFault {
    /// Returns the name of the faulty node, which is not part of the [core](World::core).
    #[must_use]
    pub fn node(&self) -> &str {
        match self {
            Self::Kill(node)
            | Self::PowerLoss(node)
            | Self::Pause(node)
            | Self::DiskLoss(node)
            | Self::Partition(node, _)
            | Self::InboundPartition(node, _)
            | Self::OutboundPartition(node, _) => node,
        }
    }
}

impl fmt::Display for PermanentFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Kill(node) => write!(f, "{node} is killed and never restarts"),
            Self::PowerLoss(node) => write!(f, "{node} loses power forever"),
            Self::Pause(node) => write!(f, "{node} is paused forever"),
            Self::DiskLoss(node) => {
                write!(f, "{node} loses its disk and restarts with an empty one")
            }
            Self::Partition(node, peer) => write!(f, "{node} is partitioned from {peer} forever"),
            Self::InboundPartition(node, peer) => {
                write!(f, "traffic from {peer} to {node} is blocked forever")
            }
            Self::OutboundPartition(node, peer) => {
                write!(f, "traffic from {node} to {peer} is blocked forever")
            }
        }
    }
}

/// The core of a run, and the permanent faults that have begun so far.
#[derive(Clone, Default)]
pub(super) struct PermanentFaults {
    pub(super) core: Vec<String>,
    pub(super) injected: Vec<(Duration, PermanentFault)>,
}

impl World {
    /// Returns the names of the nodes in the *core*, in the order in which they were added.
    ///
    /// Once the run has [healed](Self::healed), these nodes are running and can reach each other. The core consists of
    /// all nodes, except those that [liveness mode](super::Simulation::liveness) has left out and those into which the
    /// workload has [injected](Self::inject) a fault.
    #[must_use]
    pub fn core(&self) -> Vec<String> {
        self.permanent_faults().core.clone()
    }

    /// Injects a permanent fault now, and removes the [faulty node](PermanentFault::node) from the [core](Self::core).
    /// A workload can thus aim a fault at a node that has a certain role, such as the leader.
    ///
    /// # Panics
    /// If the fault names an unknown node.
    pub fn inject(&self, fault: PermanentFault) {
        let node = self.node_named(fault.node());
        let block = |from, to| self.network().block(&[from], &[to], |count| *count += 1);
        self.log(&fault);
        if let PermanentFault::Partition(name, _)
        | PermanentFault::InboundPartition(name, _)
        | PermanentFault::OutboundPartition(name, _) = &fault
        {
            let kind = mpcal_view::FaultKind::Partition;
            let nodes = std::slice::from_ref(name);
            self.record(|recorder, _| recorder.begin_fault(kind, nodes, String::new(), false));
        }
        match &fault {
            PermanentFault::Kill(name) => {
                self.stop_forever(node, &Fault::Kill(name.clone(), Duration::MAX))
            }
            PermanentFault::PowerLoss(name) => {
                self.stop_forever(node, &Fault::PowerLoss(name.clone(), Duration::MAX))
            }
            PermanentFault::Pause(_) => self.update_faults(node, |active| active.pauses += 1),
            PermanentFault::DiskLoss(_) => self.replace_disk(node),
            PermanentFault::Partition(_, peer) => {
                block(node, self.node_named(peer));
                block(self.node_named(peer), node);
            }
            PermanentFault::InboundPartition(_, peer) => block(self.node_named(peer), node),
            PermanentFault::OutboundPartition(_, peer) => block(node, self.node_named(peer)),
        }
        let mut permanent = self.permanent_faults();
        permanent.core.retain(|name| name != fault.node());
        permanent.injected.push((self.elapsed(), fault));
    }

    fn node_named(&self, name: &str) -> NodeId {
        self.nodes()
            .find(|node| self.name(*node) == name)
            .unwrap_or_else(|| {
                let names: Vec<_> = self.nodes().map(|node| self.name(node)).collect();
                panic!("a fault names `{name}`, but the nodes are {names:?}")
            })
    }

    /// Begins `crash`, a fault that keeps `node` down, and records that the fault will not end.
    fn stop_forever(&self, node: NodeId, crash: &Fault) {
        self.apply(crash, FaultEdge::Begins);
        self.update_faults(node, |active| active.permanent_crashes += 1);
    }

    /// Kills `node`, erases its disk and schedules its restart.
    fn replace_disk(&self, node: NodeId) {
        self.update_faults(node, |active| active.crashes += 1);
        self.disk(node).erase();
        if !self.is_replica(node) {
            self.notify_observers(|observer| observer.lose_disk(self.name(node)));
        }

        let world = self.clone();
        tokio::spawn(async move {
            sleep(RESTART_DELAY).await;
            world.update_faults(node, |active| active.crashes -= 1);
        });
    }
}
