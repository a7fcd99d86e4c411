//! The calls that open a [`DiskStateMachine`], which take its context.

use super::{DEFAULT_GROUP, Node, Replica};
use crate::applier::DiskBackend;
use crate::config::Config;
use crate::disk_state_machine::{DiskStateMachine, OnDisk};
use crate::error::Result;

impl<D: DiskStateMachine> Replica<OnDisk<D>> {
    /// Starts a node with one group like [`start`](Replica::start), and opens its store with `context`.
    ///
    /// # Errors
    /// Fails like `start` and [`Node::replica_on_disk`].
    pub async fn start_on_disk(config: Config, context: D::Context) -> Result<Self> {
        let start_replica =
            |node: Node| async move { node.replica_on_disk(DEFAULT_GROUP, context).await };
        Node::start_with_default(config, start_replica).await
    }
}

impl Node {
    /// Starts a replica like [`replica`](Self::replica), and opens its store with `context`.
    ///
    /// The store is the program's: when you delete the group or replace the node's directory, delete the store too.
    ///
    /// # Errors
    /// Fails like `replica`, or if the store cannot be opened, has been rolled back or belongs to another log.
    pub async fn replica_on_disk<D: DiskStateMachine>(
        &self,
        name: &str,
        context: D::Context,
    ) -> Result<Replica<OnDisk<D>>> {
        self.replica_on_disk_among(name, &self.settings.founders, context)
            .await
    }

    /// Starts a replica like [`replica_among`](Self::replica_among), and opens its store with `context`.
    ///
    /// # Errors
    /// Fails like `replica_among` and [`replica_on_disk`](Self::replica_on_disk).
    pub async fn replica_on_disk_among<D: DiskStateMachine>(
        &self,
        name: &str,
        founders: &[u64],
        context: D::Context,
    ) -> Result<Replica<OnDisk<D>>> {
        let backend = DiskBackend::<D>::new(context);
        self.start_replica(name, founders, backend.state.clone(), backend)
            .await
    }

    /// Recovers a group like [`recover`](Self::recover), and opens its store with `context`.
    ///
    /// # Errors
    /// Fails like `recover` and [`replica_on_disk`](Self::replica_on_disk).
    pub async fn recover_on_disk<D: DiskStateMachine>(
        config: Config,
        name: &str,
        context: D::Context,
    ) -> Result<()> {
        Self::recover_with(config, name, DiskBackend::<D>::new(context)).await
    }
}
