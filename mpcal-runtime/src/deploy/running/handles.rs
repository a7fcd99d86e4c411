//! The typed handles of a started node and of a started cluster.

use std::any::Any;
use std::collections::BTreeSet;
use std::future::{Future, ready};
use std::ops::Deref;

use super::Tasks;
use super::group::{Group, join_nodes};
use crate::deploy::cluster::Cluster;
use crate::deploy::error::{Error, Result};
use crate::deploy::node::{NodeHandle, ProcessHandle};
use crate::exec::driver::Counters;
use crate::exec::node::Node;
use crate::value::Data;

/// A started node. It dereferences to its [`NodeHandle`].
///
/// Dropping the node cancels its tasks and closes its port, which looks like a crash to its peers.
pub struct RunningNode<C> {
    handle: NodeHandle<C>,
    tasks: Tasks,
}

impl<C> Deref for RunningNode<C> {
    type Target = NodeHandle<C>;

    fn deref(&self) -> &NodeHandle<C> {
        &self.handle
    }
}

impl<C: Any + Send + Sync> RunningNode<C> {
    pub(in crate::deploy) fn new(tasks: Tasks) -> Self {
        Self {
            handle: NodeHandle::new(&tasks.core),
            tasks,
        }
    }

    /// Returns a handle that can be moved to another task.
    #[must_use]
    pub fn handle(&self) -> NodeHandle<C> {
        self.handle.clone()
    }

    /// Returns the group of the node's archetypes, in which the program can spawn further ones.
    pub fn archetypes(&mut self) -> &mut Node {
        &mut self.tasks.node
    }

    /// Waits until every archetype has ended, and returns the sum of their statistics. The node's resources stay open.
    ///
    /// # Errors
    /// Returns the first failure of an archetype, a service or the log.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn join(&mut self) -> Result<Counters> {
        self.tasks.join().await
    }

    /// Runs the node until its archetypes end or `signal` completes. Then waits until its peers have taken its
    /// messages, closes its log and ends its services.
    ///
    /// # Errors
    /// Returns the first failure of an archetype, a service or the log. Also fails if the archetypes have terminated
    /// and durable or reliable messages remain [undelivered](crate::deploy::Settings::peer_wait), or the
    /// [work of library resources](crate::deploy::ResourceContext::delay_exit) is unfinished.
    pub async fn run_until(&mut self, signal: impl Future<Output = ()>) -> Result<Counters> {
        self.tasks.run_until(signal).await
    }

    /// Reports readiness in the log and to systemd, and [runs](Self::run_until) the node until Ctrl-C or `SIGTERM`.
    ///
    /// # Errors
    /// Returns the first failure of an archetype, a service or the log.
    pub async fn run(&mut self) -> Result<Counters> {
        self.tasks.run().await
    }

    /// Returns `true` if a signal ended [`run`](Self::run) or [`run_until`](Self::run_until) before the archetypes did.
    #[must_use]
    pub fn is_interrupted(&self) -> bool {
        self.tasks.is_interrupted
    }

    /// Stops the archetypes, and shuts the node down [gracefully](Self::run_until).
    ///
    /// # Errors
    /// Returns the first failure of an archetype, a service or the log.
    pub async fn shut_down(mut self) -> Result<Counters> {
        self.tasks.shut_down().await
    }
}

impl<C: Any + Send + Sync> NodeHandle<C> {
    /// Makes the node use the peers of `cluster`, in which other nodes may have been added, removed or moved.
    ///
    /// The node keeps its constants, settings and port.
    ///
    /// # Errors
    /// Fails, and changes nothing, if `cluster` is invalid or gives this node other processes.
    pub fn update_peers(&self, cluster: &Cluster<C>) -> Result<()> {
        self.core.update_peers(&cluster.nodes, &cluster.settings)
    }
}

/// The nodes of a cluster that run in this operating-system process.
pub struct RunningCluster<C> {
    cluster: Cluster<C>,
    nodes: Vec<RunningNode<C>>,
    group: Group,
}

fn tasks<C>(nodes: &mut [RunningNode<C>]) -> Vec<&mut Tasks> {
    nodes.iter_mut().map(|node| &mut node.tasks).collect()
}

impl<C: Any + Send + Sync> RunningCluster<C> {
    pub(in crate::deploy) fn new(cluster: Cluster<C>, nodes: Vec<RunningNode<C>>) -> Self {
        let group = Group {
            has_remote_peers: nodes.len() < cluster.seats().count(),
            ..Group::default()
        };
        Self {
            cluster,
            nodes,
            group,
        }
    }

    /// Returns the description of the cluster, in which each port 0 is replaced by the port that was chosen.
    #[must_use]
    pub fn cluster(&self) -> &Cluster<C> {
        &self.cluster
    }

    /// Returns the running nodes.
    #[must_use]
    pub fn nodes(&self) -> &[RunningNode<C>] {
        &self.nodes
    }

    fn position(&self, name: &str) -> Result<usize> {
        self.cluster.seat(name)?;
        let position = self.nodes.iter().position(|node| node.name() == name);
        position.ok_or_else(|| {
            Error::new(format!(
                "the node `{name}` was taken out, or runs in another program"
            ))
        })
    }

    /// Returns the node `name`.
    ///
    /// # Errors
    /// Fails if there is no such node.
    pub fn node(&mut self, name: &str) -> Result<&mut RunningNode<C>> {
        self.position(name)
            .map(|position| &mut self.nodes[position])
    }

    /// Takes the node `name` out, so that the caller can shut it down or drop it.
    ///
    /// # Errors
    /// Fails if there is no such node.
    pub fn take(&mut self, name: &str) -> Result<RunningNode<C>> {
        self.position(name)
            .map(|position| self.nodes.remove(position))
    }

    /// Drops the node of the process `id`, which looks like a crash to its peers. Of a replicated node, drops the leader.
    /// [`Deployment::restart`](crate::deploy::Deployment::restart) starts it again.
    ///
    /// # Errors
    /// Fails if that node does not run here.
    pub fn kill(&mut self, id: impl Data) -> Result<()> {
        let name = self.cluster.node_of(id)?;
        let is_leader = |node: &RunningNode<C>| node.core.spec().name == name && node.is_leader();
        let leader = self.nodes.iter().position(is_leader);
        let position = leader.map_or_else(|| self.position(name), Ok)?;
        drop(self.nodes.remove(position));
        Ok(())
    }

    /// Adds a node, such as one that was [taken](Self::take) out and started again.
    pub fn insert(&mut self, node: RunningNode<C>) {
        self.nodes.push(node);
    }

    /// Returns the handle of the process `id`. `H` is the generated handle type of its declaration.
    ///
    /// # Errors
    /// Fails if no node runs the process.
    pub fn process<H: ProcessHandle<Constants = C>>(&self, id: impl Into<H::Id>) -> Result<H> {
        let id = id.into().to_value();
        let found = self.nodes.iter().find_map(|node| node.find(&id));
        found.ok_or_else(|| Error::new(format!("no node runs the process `{}({id})`", H::NAME)))
    }

    /// Returns the handles of all instances of one process declaration. `H` is its generated handle type.
    #[must_use]
    pub fn processes<H: ProcessHandle<Constants = C>>(&self) -> Vec<H> {
        // All replicas of a node have handles for the same processes.
        let mut seen = BTreeSet::new();
        let nodes = self
            .nodes
            .iter()
            .filter(|node| seen.insert(node.core.index));
        nodes.flat_map(|node| node.processes()).collect()
    }

    /// Waits until all archetypes have ended, and returns the sum of their statistics.
    ///
    /// # Errors
    /// Returns the first failure of any node.
    pub async fn join(&mut self) -> Result<Counters> {
        join_nodes(tasks(&mut self.nodes), None).await
    }

    /// Waits until the archetypes have ended on each node that runs an instance of one process declaration, and returns
    /// the sum of their statistics. `H` is the declaration's generated handle type.
    ///
    /// # Errors
    /// Returns the first failure of any node.
    pub async fn join_processes<H: ProcessHandle<Constants = C>>(&mut self) -> Result<Counters> {
        join_nodes(tasks(&mut self.nodes), Some(H::NAME)).await
    }

    /// Waits for `work` and returns its result, unless a node fails first. The nodes keep running afterwards.
    ///
    /// # Errors
    /// Returns the error of `work`, or the first failure of any node.
    pub async fn watch<T, E: From<Error>>(
        &mut self,
        work: impl Future<Output = Result<T, E>>,
    ) -> Result<T, E> {
        tokio::select! {
            biased;
            Err(error) = self.join() => Err(error.into()),
            outcome = work => outcome,
        }
    }

    /// Runs the nodes until all archetypes end, one node fails or `signal` completes. Then closes the nodes' logs.
    ///
    /// The nodes wait for undelivered messages only if other programs run a part of the cluster.
    ///
    /// # Errors
    /// Returns the first failure of any node.
    pub async fn run_until(&mut self, signal: impl Future<Output = ()>) -> Result<Counters> {
        self.group
            .run_until(tasks(&mut self.nodes), None, signal)
            .await
    }

    /// Registers a `callback` that is called with each node once readiness is reported, as by [`run`](Self::run). From
    /// then on, a termination signal causes a graceful shutdown.
    pub fn when_ready(&mut self, callback: impl FnOnce(&NodeHandle<C>) + Clone + Send + 'static) {
        for node in &mut self.nodes {
            let callback = callback.clone();
            let handle = node.handle();
            node.tasks.node.when_ready(move || callback(&handle));
        }
    }

    /// Reports readiness, and [runs](Self::run_until) the nodes until Ctrl-C or `SIGTERM`.
    ///
    /// # Errors
    /// Returns the first failure of any node.
    pub async fn run(&mut self) -> Result<Counters> {
        self.group.run(tasks(&mut self.nodes), None).await
    }

    /// Runs the nodes like [`run`](Self::run), but only until the archetypes have ended on each node that runs an
    /// instance of one process declaration. Returns the statistics of those nodes. `H` is the declaration's generated
    /// handle type. If no instance runs in this program, the method waits for all nodes.
    ///
    /// # Errors
    /// Returns the first failure of any node.
    pub async fn run_processes<H: ProcessHandle<Constants = C>>(&mut self) -> Result<Counters> {
        self.group.run(tasks(&mut self.nodes), Some(H::NAME)).await
    }

    /// Reports readiness, and waits for `work` like [`watch`](Self::watch). Ctrl-C or `SIGTERM` cancels the work and
    /// shuts the nodes down, and the result is then `None`.
    ///
    /// # Errors
    /// Returns the error of `work` or the first failure of any node, after the nodes have shut down.
    pub async fn run_during<T, E: From<Error>>(
        &mut self,
        work: impl Future<Output = Result<T, E>>,
    ) -> Result<Option<T>, E> {
        let mut signal = self.group.take_signal(&mut tasks(&mut self.nodes));
        let outcome = tokio::select! {
            biased;
            () = &mut signal => Ok(None),
            outcome = self.watch(work) => outcome.map(Some),
        };
        match &outcome {
            Ok(Some(_)) => self.group.signal = Some(signal),
            Ok(None) => {
                self.group.is_interrupted = true;
                self.group
                    .close(tasks(&mut self.nodes), true, Vec::new())
                    .await?;
            }
            Err(_) => drop(
                self.group
                    .close(tasks(&mut self.nodes), false, Vec::new())
                    .await,
            ),
        }
        outcome
    }

    /// Returns `true` if a signal ended [`run`](Self::run) or one of its variants.
    #[must_use]
    pub fn is_interrupted(&self) -> bool {
        self.group.is_interrupted
    }

    /// Stops the archetypes of all nodes, and closes their logs.
    ///
    /// # Errors
    /// Returns the first failure of any node.
    pub async fn shut_down(mut self) -> Result<Counters> {
        self.nodes.iter().for_each(|node| node.stop());
        self.run_until(ready(())).await
    }
}
