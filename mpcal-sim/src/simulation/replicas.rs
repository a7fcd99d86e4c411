//! The observers' view of a replicated node: one node, which crashes at each failover.
//!
//! Each replica is a simulated node. Only the one with the latest epoch stands for the replicated node. A deposed leader may
//! still take steps, but none of their records or output survives, so the observers do not see them.

use std::collections::BTreeMap;

use super::world::{NodeId, World};

#[derive(Default)]
pub(super) struct Replicas {
    /// The name of each replica's node, by the name of the replica.
    pub(super) nodes: BTreeMap<String, String>,
    /// The latest epoch of each node, and its replica unless that has crashed since.
    leaders: BTreeMap<String, (u64, Option<NodeId>)>,
}

impl World {
    /// Returns the name of the node that `node` runs, which differs from its own for a replica.
    pub(super) fn logical_name(&self, node: NodeId) -> String {
        let name = self.name(node);
        self.replicas()
            .nodes
            .get(name)
            .map_or(name, String::as_str)
            .to_owned()
    }

    pub(super) fn is_replica(&self, node: NodeId) -> bool {
        self.replicas().nodes.contains_key(self.name(node))
    }

    /// Returns the name under which the observers see `node` now, or `None` if it is a replica that does not lead.
    pub(super) fn observed_name(&self, node: NodeId) -> Option<String> {
        let name = self.logical_name(node);
        let leader = self
            .replicas()
            .leaders
            .get(&name)
            .and_then(|(_, leader)| *leader);
        (leader == Some(node) || !self.is_replica(node)).then_some(name)
    }

    /// Makes the replica `node` stand for its node, unless `epoch` is already over.
    pub(super) fn take_over(&self, node: NodeId, epoch: u64) {
        let name = self.logical_name(node);
        let (latest, leader) = self
            .replicas()
            .leaders
            .get(&name)
            .copied()
            .unwrap_or_default();
        if epoch <= latest {
            return;
        }

        self.log(format_args!("{} leads in epoch {epoch}", self.name(node)));
        if let Some(deposed) = leader {
            self.notify_of_crash(deposed);
        }
        self.replicas().leaders.insert(name, (epoch, Some(node)));
    }

    pub(super) fn notify_of_crash(&self, node: NodeId) {
        let Some(name) = self.observed_name(node) else {
            return;
        };
        self.notify_observers(|observer| observer.crash(&name));
        self.replicas()
            .leaders
            .entry(name)
            .and_modify(|(_, leader)| *leader = None);
    }
}
