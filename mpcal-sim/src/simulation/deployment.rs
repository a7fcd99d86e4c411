//! Generated deployments as simulated nodes, and the workload's access to their processes.
//!
//! Each node runs one more service, which publishes the node's handle for as long as that incarnation lives.

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt;
use std::future::{Future, pending};
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use mpcal_runtime::deploy::{
    self, BoxError, Cluster, Deployable, Deployment, Member, NodeHandle, NodeSpec, ProcessHandle,
    Settings,
};
use mpcal_runtime::host::{self, Boxed};
use tokio::sync::watch;

use super::Simulation;

/// The port of the first node in the default layout of a cluster.
const BASE_PORT: u16 = 7000;

/// A time that no run reaches, and that does not overflow a clock.
const FOREVER: Duration = Duration::from_secs(1 << 28);

/// A node's [`NodeHandle`], whose type depends on the version of the model that the node runs.
type AnyNode = Arc<dyn Any + Send + Sync>;

/// The workload's access to the nodes of a [deployed](Simulation::deploy) model. Clones refer to the same nodes.
///
/// A handle to a node or process belongs to one incarnation of the node, and stops working when the node crashes or is
/// upgraded. The methods of this type always find the current incarnation.
///
/// Handles do not use the simulated network. The workload acts like a client on the node's own machine, which a
/// partition does not cut off.
#[derive(Clone)]
pub struct SimulatedCluster {
    names: Arc<[String]>,
    /// The layout and the settings with which the nodes were deployed.
    layout: Arc<(Vec<NodeSpec>, Settings)>,
    /// The constants with which the nodes were deployed.
    constants: Arc<dyn Any + Send + Sync>,
    /// The nodes that are up, by name.
    running: Arc<watch::Sender<BTreeMap<String, AnyNode>>>,
    /// `true` if a node that has crashed stays down.
    is_fail_stop: Arc<AtomicBool>,
}

/// The entry of one incarnation in [`SimulatedCluster::running`]. Dropping it removes the entry.
struct Registration {
    cluster: SimulatedCluster,
    name: String,
    node: AnyNode,
}

impl Drop for Registration {
    fn drop(&mut self) {
        // The next incarnation may have started before the tasks of this one are dropped.
        self.cluster.running.send_modify(|all| {
            all.retain(|name, node| *name != self.name || !Arc::ptr_eq(node, &self.node))
        });
    }
}

impl Simulation {
    /// Adds all nodes of a generated deployment, as laid out by [`Deployment::loopback`]: one node for each process,
    /// with names such as `server-1`.
    ///
    /// # Panics
    /// If a constant has no value, or if an `ASSUME` of the model does not hold.
    pub fn deploy<M: Deployable>(&mut self, deployment: &Deployment<M>) -> SimulatedCluster {
        self.deploy_cluster(deployment, &default_layout(deployment))
    }

    /// Adds the nodes of `cluster`, which run a generated deployment. Use this method instead of
    /// [`deploy`](Self::deploy) to change the cluster's settings, or to put several processes on one node.
    ///
    /// Each replica of a [replicated](Cluster::replicate) node is a simulated node, with a name such as `store.1`. Observers
    /// see one node, which crashes at each failover.
    ///
    /// A node that cannot start, for example because a binding is missing, fails the run.
    pub fn deploy_cluster<M: Deployable>(
        &mut self,
        deployment: &Deployment<M>,
        cluster: &Cluster<M::Constants>,
    ) -> SimulatedCluster {
        self.deploy_except(deployment, cluster, &[])
    }

    /// Adds the nodes of `cluster` like [`deploy_cluster`](Self::deploy_cluster), except those named in `spared`. The
    /// workload can [start](Deployment::start) these itself, so that they never crash.
    ///
    /// # Panics
    /// If `cluster` has no node with one of the names in `spared`.
    pub fn deploy_except<M: Deployable>(
        &mut self,
        deployment: &Deployment<M>,
        cluster: &Cluster<M::Constants>,
        spared: &[&str],
    ) -> SimulatedCluster {
        let all = Vec::from_iter(cluster.nodes.iter().flat_map(NodeSpec::replica_names));
        assert!(
            spared
                .iter()
                .all(|name| all.iter().any(|known| known == name)),
            "cannot spare {spared:?}: the nodes are {all:?}"
        );
        self.checks.has_shards |= cluster.settings.shards > 1;
        for node in cluster
            .nodes
            .iter()
            .filter(|node| !node.address.replicas().is_empty())
        {
            let replicas = node.replica_names().into_iter();
            self.checks
                .replicas
                .nodes
                .extend(replicas.map(|name| (name, node.name.clone())));
        }

        let names = all
            .into_iter()
            .filter(|name| !spared.contains(&name.as_str()))
            .collect();
        let running = Arc::new(watch::Sender::new(BTreeMap::new()));
        let layout = Arc::new((cluster.nodes.clone(), cluster.settings.clone()));
        let constants = cluster.constants.clone();
        let simulated = SimulatedCluster {
            names,
            layout,
            constants,
            running,
            is_fail_stop: Arc::default(),
        };
        for name in simulated.names() {
            self.node(name, simulated.program(deployment, cluster, name));
        }
        simulated
    }

    /// Adds the node `name` for a new member of an open set, which joins `simulated` through one of its nodes.
    ///
    /// The member leaves for good, without notice, at the end of its `lifetime`. The times count from the start of the
    /// run, on the member's clock. [Invariants](Self::invariants_of) need a configuration whose open set has the id.
    pub fn join<M: Deployable>(
        &mut self,
        simulated: &SimulatedCluster,
        deployment: &Deployment<M>,
        name: &str,
        mut member: Member,
        lifetime: Range<Duration>,
    ) -> &mut Self {
        // A fault may keep the contact down for any length of time.
        member.settings.peer_wait = Duration::MAX;
        let deployment = simulated.with_registration(deployment);
        let first_start = Arc::new(OnceLock::new());
        let own_name = name.to_owned();

        self.node(name, move || {
            let running = run_member(deployment.clone(), member.clone(), own_name.clone());
            let first_start = first_start.clone();
            let lifetime = lifetime.clone();
            async move {
                let start = *first_start.get_or_init(host::now);
                let until = |time: Duration| time.saturating_sub(host::now() - start);

                host::sleep(until(lifetime.start)).await;
                let remaining = until(lifetime.end).min(FOREVER);
                if !remaining.is_zero() {
                    host::timeout(remaining, running).await.unwrap_or(Ok(()))?;
                }
                Ok::<_, deploy::Error>(())
            }
        })
    }

    /// Replaces the program of each node of `simulated` with `deployment`, in a [rolling upgrade](Self::upgrade). The
    /// new deployment may be that of another version of the model: its nodes have the setting `accept_other_versions`.
    ///
    /// The nodes keep their layout and settings. They also keep their constants if the model is the same.
    ///
    /// # Panics
    /// In the cases of [`deploy`](Self::deploy).
    pub fn upgrade_deployment<M: Deployable>(
        &mut self,
        simulated: &SimulatedCluster,
        deployment: &Deployment<M>,
    ) -> &mut Self {
        let mut cluster = default_layout(deployment);
        (cluster.nodes, cluster.settings) = (*simulated.layout).clone();
        cluster.constants = simulated
            .constants
            .clone()
            .downcast()
            .unwrap_or(cluster.constants);
        self.upgrade_cluster(simulated, deployment, &cluster)
    }

    /// Upgrades the nodes of `simulated` like [`upgrade_deployment`](Self::upgrade_deployment), to the layout and
    /// settings of `cluster`.
    ///
    /// # Panics
    /// If `cluster` does not have the nodes of `simulated`.
    pub fn upgrade_cluster<M: Deployable>(
        &mut self,
        simulated: &SimulatedCluster,
        deployment: &Deployment<M>,
        cluster: &Cluster<M::Constants>,
    ) -> &mut Self {
        let old: Vec<_> = simulated.layout.0.iter().map(|node| &node.name).collect();
        let new: Vec<_> = cluster.names().collect();
        assert!(
            old.len() == new.len() && old.iter().all(|name| new.contains(&name.as_str())),
            "the upgrade has the nodes {new:?}, but the cluster has {old:?}: pass a `Cluster` with the same names"
        );
        let mut cluster = cluster.clone();
        cluster.settings.accept_other_versions = true;
        for name in simulated.names() {
            self.upgrade(name, simulated.program(deployment, &cluster, name));
        }
        self
    }
}

async fn run_member<M: Deployable>(
    deployment: Deployment<M>,
    member: Member,
    name: String,
) -> deploy::Result<()> {
    let mut cluster = deployment.discover(&member).await?;
    cluster.nodes[0].name.clone_from(&name);
    deployment.run_node(&cluster, &name).await
}

fn default_layout<M: Deployable>(deployment: &Deployment<M>) -> Cluster<M::Constants> {
    deployment
        .loopback(BASE_PORT)
        .unwrap_or_else(|error| panic!("cannot deploy {}: {error}", M::NAME))
}

impl SimulatedCluster {
    /// Returns the names of the nodes, by which faults refer to them.
    #[must_use]
    pub fn names(&self) -> &[String] {
        &self.names
    }

    /// Makes each node stay down after its first crash, for a model whose processes do not recover.
    pub fn never_restart(&self) {
        self.is_fail_stop.store(true, Ordering::Relaxed);
    }

    /// Returns the node `name`, or `None` if it is down or runs a model whose constants do not have the type `C`.
    #[must_use]
    pub fn node<C: Any + Send + Sync>(&self, name: &str) -> Option<NodeHandle<C>> {
        self.running.borrow().get(name)?.downcast_ref().cloned()
    }

    /// Returns the handle of the process `id`, or `None` if its node is down or runs another version of the model. `H` is
    /// the generated handle type of the process's declaration.
    #[must_use]
    pub fn try_process<H: ProcessHandle>(&self, id: impl Into<H::Id>) -> Option<H> {
        find::<H>(&self.running.borrow(), &id.into()).map(|(process, _)| process)
    }

    /// Waits until the process `id` runs in the version of the model that `H` belongs to, and returns its handle.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn process<H: ProcessHandle>(&self, id: impl Into<H::Id>) -> H {
        self.wait_for::<H>(&id.into()).await.0
    }

    /// Waits for the [process](Self::process) `id`, and runs `work` with its handle. Returns `None`, and cancels the
    /// work, if the node goes down first. A request that `work` has sent may then have taken effect or not.
    pub async fn with_process<H: ProcessHandle, F: Future>(
        &self,
        id: impl Into<H::Id>,
        work: impl FnOnce(H) -> F,
    ) -> Option<F::Output> {
        let (process, node) = self.wait_for::<H>(&id.into()).await;
        let mut changes = self.running.subscribe();
        tokio::select! {
            biased;
            output = work(process) => Some(output),
            _ = changes.wait_for(|all| all.values().all(|other| !Arc::ptr_eq(other, &node))) => None,
        }
    }

    async fn wait_for<H: ProcessHandle>(&self, id: &H::Id) -> (H, AnyNode) {
        let mut changes = self.running.subscribe();
        loop {
            if let Some(found) = find::<H>(&changes.borrow_and_update(), id) {
                return found;
            }
            changes.changed().await.expect("`self` holds the sender");
        }
    }

    /// Returns `deployment` with the service that publishes each node's handle.
    fn with_registration<M: Deployable>(&self, deployment: &Deployment<M>) -> Deployment<M> {
        let simulated = self.clone();
        deployment.clone().serve(move |node| {
            let (name, node): (_, AnyNode) = (node.name().to_owned(), Arc::new(node));
            simulated
                .running
                .send_modify(|all| drop(all.insert(name.clone(), node.clone())));
            let registration = Registration {
                cluster: simulated.clone(),
                name,
                node,
            };
            async move {
                let _registration = registration;
                pending::<Result<(), BoxError>>().await
            }
        })
    }

    /// Returns the program of the node `name`.
    fn program<M: Deployable>(
        &self,
        deployment: &Deployment<M>,
        cluster: &Cluster<M::Constants>,
        name: &str,
    ) -> impl FnMut() -> Boxed<deploy::Result<()>> + Send + use<M> {
        let deployment = self.with_registration(deployment);
        let cluster = cluster.clone();
        let name = name.to_owned();
        let is_fail_stop = self.is_fail_stop.clone();
        let mut has_started = false;
        move || -> Boxed<_> {
            let is_restart = std::mem::replace(&mut has_started, true);
            if is_restart && is_fail_stop.load(Ordering::Relaxed) {
                return Box::pin(pending());
            }

            let (deployment, mut cluster, name) =
                (deployment.clone(), cluster.clone(), name.clone());
            Box::pin(async move {
                // A new node must not wait for a peer that has crashed for good, or that the workload starts later.
                cluster.settings.is_new = !is_restart && !has_log(&cluster, &name);
                deployment.run_node(&cluster, &name).await
            })
        }
    }
}

/// Returns `true` if the disk of the current simulated node has the log of the node or replica `name`.
fn has_log<C>(cluster: &Cluster<C>, name: &str) -> bool {
    cluster.nodes.iter().any(|node| {
        let Some(position) = node.replica_names().iter().position(|it| it == name) else {
            return false;
        };
        let own = node
            .replicas
            .get(position)
            .and_then(|replica| replica.data.as_ref());
        let directory = own.or(node.data.as_ref()).unwrap_or(&cluster.settings.data);

        let files = host::disk().names(directory).unwrap_or_default();
        let mut suffixes = files
            .iter()
            .filter_map(|file| file.to_str()?.strip_prefix(&node.name));
        suffixes.any(|suffix| suffix == ".wal" || suffix.starts_with('@'))
    })
}

/// Finds the process `id` among the `running` nodes, and returns it with its node.
fn find<H: ProcessHandle>(running: &BTreeMap<String, AnyNode>, id: &H::Id) -> Option<(H, AnyNode)> {
    running.values().find_map(|node| {
        let process = node
            .downcast_ref::<NodeHandle<H::Constants>>()?
            .process::<H>(id.clone())
            .ok()?;
        Some((process, node.clone()))
    })
}

impl fmt::Debug for SimulatedCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SimulatedCluster")
            .field("names", &self.names)
            .finish_non_exhaustive()
    }
}
