//! The replicas of a node in the description of a cluster. Replica 2 of the node `store` is called `store.2`.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;

use super::{Cluster, NodeSpec};
use crate::deploy::error::{Error, Result, list};
use crate::host::Address;

/// The keys of a [`NodeSpec`] that one of its replicas overrides.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ReplicaSpec {
    /// The [address on which the replica listens](NodeSpec::listen).
    pub listen: Option<SocketAddr>,
    /// The [data directory](NodeSpec::data), in which the replica creates a directory of its own.
    pub data: Option<PathBuf>,
    /// The [address of its metrics](NodeSpec::metrics).
    pub metrics: Option<SocketAddr>,
    /// The [program's own settings](NodeSpec::settings) that differ from the node's.
    pub settings: BTreeMap<String, String>,
}

/// The place of one operating-system process in a cluster.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::deploy) struct Seat {
    /// The position of the node in the cluster.
    pub(in crate::deploy) node: usize,
    /// The position of the replica in the node's address, or `None` unless the node is replicated.
    pub(in crate::deploy) replica: Option<usize>,
}

impl NodeSpec {
    /// Returns the names by which the node is started: those of its replicas, such as `store.1`, or else its own.
    #[must_use]
    pub fn replica_names(&self) -> Vec<String> {
        self.replica_positions()
            .map(|replica| self.name_of(replica))
            .collect()
    }

    fn replica_positions(&self) -> impl Iterator<Item = Option<usize>> + use<> {
        let count = self.address.replicas().len();
        (0..count).map(Some).chain((count == 0).then_some(None))
    }

    fn name_of(&self, replica: Option<usize>) -> String {
        replica.map_or_else(
            || self.name.clone(),
            |position| format!("{}.{}", self.name, position + 1),
        )
    }

    /// Returns the node with the keys that `replica` overrides.
    pub(in crate::deploy) fn as_seen_by(&self, replica: Option<usize>) -> Self {
        let mut node = self.clone();
        let own = replica.and_then(|position| self.replicas.get(position));
        let own = own.cloned().unwrap_or_default();

        node.replicas.clear();
        node.listen = own.listen.or(node.listen);
        node.data = own.data.or(node.data);
        node.metrics = own.metrics.or(node.metrics);
        node.settings.extend(own.settings);
        node
    }

    /// Describes `replica` as if it were a node, with its own name and address.
    pub(in crate::deploy) fn endpoint(&self, replica: Option<usize>) -> Self {
        let address = replica.map_or(&self.address, |position| &self.address.replicas()[position]);
        Self {
            name: self.name_of(replica),
            address: address.clone(),
            ..self.as_seen_by(replica)
        }
    }

    /// Changes the address of `replica`, or of the node if that is `None`.
    pub(in crate::deploy) fn set_address(&mut self, replica: Option<usize>, address: Address) {
        let Some(position) = replica else {
            return self.address = address;
        };
        let mut replicas = self.address.replicas().to_vec();
        replicas[position] = address;
        self.address = Address::of_replicas(replicas);
    }

    /// Describes each replica as if it were a node, or returns the node itself.
    pub(in crate::deploy) fn endpoints(&self) -> impl Iterator<Item = Self> {
        self.replica_positions()
            .map(|replica| self.endpoint(replica))
    }
}

impl<C: ?Sized> Cluster<C> {
    /// Gives the node `name` `count` replicas on its host, for a test or a simulation. The first keeps the node's port, and the
    /// others follow the cluster's highest one. A port of 0 stays 0.
    ///
    /// # Panics
    /// Panics if there is no such node, or if it is already replicated.
    #[must_use]
    pub fn replicate(mut self, name: &str, count: u16) -> Self {
        let position = self
            .position(name)
            .unwrap_or_else(|error| panic!("{error}"));
        let endpoints = self.nodes.iter().flat_map(NodeSpec::endpoints);
        let highest = endpoints.map(|node| node.address.port()).max().unwrap_or(0);

        let first = self.nodes[position].address.clone();
        let port = |offset: u16| match (offset, first.port()) {
            (0, port) | (_, port @ 0) => port,
            _ => highest + offset,
        };
        self.nodes[position].address =
            Address::of_replicas((0..count).map(|offset| first.with_port(port(offset))));
        self
    }

    pub(in crate::deploy) fn seats(&self) -> impl Iterator<Item = Seat> {
        let nodes = self.nodes.iter().enumerate();
        nodes.flat_map(|(node, spec)| {
            spec.replica_positions()
                .map(move |replica| Seat { node, replica })
        })
    }

    /// Returns the place of the node or replica `name`.
    pub(in crate::deploy) fn seat(&self, name: &str) -> Result<Seat> {
        if let Some(seat) = self
            .seats()
            .find(|seat| self.nodes[seat.node].name_of(seat.replica) == name)
        {
            return Ok(seat);
        }

        let stem = name.rsplit_once('.').map_or(name, |(stem, _)| stem);
        let is_meant =
            |node: &&NodeSpec| node.address.is_replicated() && [name, stem].contains(&&*node.name);
        Err(Error::new(match self.nodes.iter().find(is_meant) {
            Some(node) => format!(
                "the node `{}` is replicated: name one of {}",
                node.name,
                list(node.replica_names())
            ),
            None => format!(
                "there is no node `{name}`; the nodes are {}",
                list(self.nodes.iter().flat_map(NodeSpec::replica_names))
            ),
        }))
    }
}
