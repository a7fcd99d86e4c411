//! The start of a node: its port, the recovery of its log, its resources, and then its archetypes and services.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{BoxFuture, try_join_all};
use tracing::Instrument;

use super::cluster::{AnyCluster, NodeSpec, Seat};
use super::definition::Definition;
use super::error::{Error, Result};
use super::health::Health;
use super::membership::Membership;
use super::node::{NodeCore, NodeResources};
use super::plan::Plan;
use super::running::Tasks;
use super::wiring::{Console, Launches};
use super::{backup, identity};
use crate::base::identity::Identity;
use crate::exec::node::Node;
use crate::host::{self, Boxed, Channels, Listener};
use crate::resource::MailboxConfig;
use crate::step_log::StepLog;
use crate::wal::Wal;

/// The inputs that the nodes of one start have in common.
pub(super) struct Startup<'a> {
    pub(super) definition: &'a Definition,
    pub(super) plan: Arc<Plan>,
    pub(super) identity: Identity,
    pub(super) console: Option<&'a Console>,
    /// The longest wait for the outcome of a step that is in doubt, or for the confirmation that the node is new.
    pub(super) recovery_limit: Option<Duration>,
    /// `true` if all nodes start together without a log, so that none can remember another.
    pub(super) is_new_cluster: bool,
    pub(super) on_open: Observer,
}

/// A function that receives a node before it recovers its log.
type Observer = Box<dyn Fn(&Arc<NodeCore>) + Send + Sync>;

impl Definition {
    /// Starts the node `name`.
    pub(super) fn start<'a>(
        &'a self,
        cluster: AnyCluster,
        name: &'a str,
        console: Option<&'a Console>,
        recovery_limit: Option<Duration>,
    ) -> BoxFuture<'a, Result<Tasks>> {
        self.start_observed(cluster, name, console, recovery_limit, Box::new(|_| ()))
    }

    /// Starts the node `name`, and passes it to `on_open` before its recovery, which may take long.
    pub(super) fn start_observed<'a>(
        &'a self,
        mut cluster: AnyCluster,
        name: &'a str,
        console: Option<&'a Console>,
        recovery_limit: Option<Duration>,
        on_open: Observer,
    ) -> BoxFuture<'a, Result<Tasks>> {
        Box::pin(async move {
            let seat = cluster.seat(name)?;
            let (plan, identity) = self.check(&cluster)?;

            // A member node announces its address, so it can have any port.
            let placement = plan.place(&cluster.nodes, &cluster.settings)?;
            let fixed = plan.fixed_nodes(&cluster.nodes, &placement);
            if let Some(node) = fixed
                .iter()
                .flat_map(NodeSpec::endpoints)
                .find(|node| node.address.port() == 0)
            {
                return Err(Error::new(format!(
                    "the node `{}` has port 0, which only `start_all` can replace",
                    node.name
                )));
            }

            let listener = take_seat(&mut cluster, seat).await?;
            let startup = Startup {
                definition: self,
                plan,
                identity,
                console,
                recovery_limit,
                is_new_cluster: false,
                on_open,
            };
            startup.start(&cluster, seat, listener).await
        })
    }

    /// Starts all nodes. Returns them with the cluster, in which each port 0 is replaced.
    pub(super) fn start_all<'a>(
        &'a self,
        mut cluster: AnyCluster,
        console: Option<&'a Console>,
    ) -> BoxFuture<'a, Result<(AnyCluster, Vec<Tasks>)>> {
        Box::pin(async move {
            let (plan, identity) = self.check(&cluster)?;
            let mut listeners = Vec::new();
            for seat in Vec::from_iter(cluster.seats()) {
                listeners.push((seat, take_seat(&mut cluster, seat).await?));
            }

            // Member nodes start last, because they wait for the fixed nodes to admit them.
            let members = plan.member_nodes(&plan.place(&cluster.nodes, &cluster.settings)?);
            let (last, first): (Vec<_>, Vec<_>) = listeners
                .into_iter()
                .partition(|(seat, _)| members.contains(&seat.node));

            let startup = Startup {
                definition: self,
                plan,
                identity,
                console,
                recovery_limit: None,
                is_new_cluster: !cluster.seats().any(|seat| has_data(&cluster, seat)),
                on_open: Box::new(|_| ()),
            };
            let (startup, description) = (&startup, &cluster);
            let start = |(seat, listener): (Seat, Listener)| async move {
                let started = startup.start(description, seat, listener).await;
                started.map_err(|error| {
                    error.about(format!(
                        "node `{}`",
                        description.nodes[seat.node].endpoint(seat.replica).name
                    ))
                })
            };

            // Fixed nodes start together, because one whose last step is in doubt waits for a majority.
            let mut nodes = try_join_all(first.into_iter().map(start)).await?;
            for member in last {
                let node = start(member).await?;
                let position = nodes.partition_point(|other| other.core.index < node.core.index);
                nodes.insert(position, node);
            }
            Ok((cluster, nodes))
        })
    }

    /// Starts the node `name`, and runs it until it fails or is stopped.
    pub(super) fn run_node(
        self: Arc<Self>,
        cluster: AnyCluster,
        name: String,
    ) -> Boxed<Result<()>> {
        Box::pin(async move {
            let mut node = self.start(cluster, &name, None, None).await?;
            node.join().await?;
            node.wait_for_stop().await?;
            node.shut_down().await.map(drop)
        })
    }
}

impl Startup<'_> {
    /// Starts the node or the replica at `seat` of `cluster`.
    async fn start(&self, cluster: &AnyCluster, seat: Seat, listener: Listener) -> Result<Tasks> {
        let node = cluster.nodes[seat.node].endpoint(seat.replica);
        let span = tracing::info_span!("node", name = %node.name);
        let model = self.definition.model.name;
        let hash = format!("{:#018x}", self.identity.model);
        span.in_scope(|| tracing::info!(address = %node.address, model, %hash, "starting"));

        if seat.replica.is_some() {
            #[cfg(feature = "replicas")]
            if let Some(replication) = &self.definition.replication {
                return span.in_scope(|| self.start_replica(cluster, seat, listener, replication));
            }
            return Err(Error::new(format!(
                "`{}` is a replica, which this program cannot run: add the crate `mpcal-raft` with its feature `replicas`, and \
                 call `.replicate(mpcal_raft::replication())` on `deployment()`",
                node.name
            )));
        }

        identity::check_unreplicated(
            node.data.as_ref().unwrap_or(&cluster.settings.data),
            &node.name,
        )?;
        let listening = listener.local_addr()?;
        let resources = NodeResources::new(Channels::new(listener));
        let (tasks, membership) =
            span.in_scope(|| self.open(cluster, seat.node, None, listening, resources))?;
        self.launch(tasks, membership).instrument(span).await
    }

    /// Creates the core of the node at `index` of `cluster`, whose archetypes are to run in `node`.
    pub(super) fn core(
        &self,
        cluster: &AnyCluster,
        index: usize,
        node: &Node,
        resources: NodeResources,
    ) -> Result<NodeCore> {
        Ok(NodeCore {
            cluster: cluster.clone(),
            index,
            plan: self.plan.clone(),
            placement: self.plan.place(&cluster.nodes, &cluster.settings)?,
            model: self.definition.model.name,
            identity: self.identity,
            stop: node.stop_handle(),
            outer: None,
            shard: 0,
            health: Health::new(&cluster.nodes),
            #[cfg(feature = "replicas")]
            replica: None,
            resources: resources.into(),
        })
    }

    /// Creates a node whose only `resources` are its port and any replicated log. Only a model with an open set has a
    /// membership, and only a run of a replicated node has an `epoch`.
    pub(super) fn open(
        &self,
        cluster: &AnyCluster,
        index: usize,
        epoch: Option<u64>,
        listening: SocketAddr,
        resources: NodeResources,
    ) -> Result<(Tasks, Option<Membership>)> {
        let plan = &self.plan;
        let mut constants = (!plan.open_sets.is_empty()).then(|| plan.constants.clone());
        if let Some(constants) = &mut constants {
            plan.choices.share(constants);
        }

        let mut node = Node::new();
        let channels = resources
            .channels
            .clone()
            .expect("a starting node has its port");
        if let Some(log) = open_step_log(cluster, &cluster.nodes[index].name, epoch)? {
            node.record(&log);
        }
        let core = Arc::new(self.core(cluster, index, &node, resources)?);

        let mut tasks = Tasks::new(core.clone(), node);
        tasks.monitor = Some(core.monitor(&channels));
        let membership = constants
            .map(|constants| Membership::attach(&core, constants, listening))
            .transpose()?;

        identity::guard(&core, &channels)?;
        core.create_embedded();
        core.create_shards()?;

        core.watch_health(listening);
        #[cfg(feature = "deploy")]
        super::inquiry::serve(&core)?;
        (self.on_open)(&core);
        Ok((tasks, membership))
    }

    /// Opens the resources of a node, and then starts its archetypes and services.
    pub(super) async fn launch(
        &self,
        mut tasks: Tasks,
        membership: Option<Membership>,
    ) -> Result<Tasks> {
        let core = tasks.core.clone();
        let wire = |core: &_, launches: &mut _| self.definition.wire(core, launches, self.console);

        if core.fence().is_none() {
            Wal::wait_for_release(&core.log_path()).await;
        }

        // A hook may restore or remove the log, which recovery opens.
        self.definition.run_hooks(&core)?;
        backup::check_restore_finished(&core)?;
        core.open_existing_log()?;
        identity::check_declared_new(&core)?;
        identity::check_changes(&core)?;
        core.recover_replicated(self.recovery_limit).await?;

        // Any resource may refuse its stored value, and the earlier program must then find the log as it left it.
        core.set_log_paused(true);
        let mut launches = Launches::default();
        wire(&core, &mut launches)?;
        core.open_shards(&mut |shard| wire(shard, &mut launches))?;
        core.store_replicated()?;
        let choices = core.check_choices()?;
        let obsolete = core.check_orphans()?;
        identity::record_changes(&core);
        core.set_log_paused(false);
        if let Some(record) = choices {
            record.store().await?;
        }

        // Asking every peer would make the start of a large cluster quadratic.
        if self.is_new_cluster {
            core.record().confirm();
        }
        identity::establish(&core, self.recovery_limit).await?;

        if let Some(wal) = core.opened_wal() {
            wal.discard(&obsolete).await?;
        }

        if let Some(membership) = membership {
            let task = membership.enter(&core).await?;
            tasks.spawn_service(Box::pin(task));
        }

        let record = core.record();
        record.confirm();
        record.flushed().await?;

        backup::serve(&core)?;
        tasks.has_started = true;
        launches
            .spawns
            .into_iter()
            .for_each(|spawn| spawn(&mut tasks.node));

        // `Node` closes its logs before the services end, and a service may use a late log until then.
        if let Some(wal) = core.opened_wal().filter(|_| !identity::has_late_log(&core)) {
            tasks.node.watch(&wal);
        }

        tasks.spawn_services(launches.services);
        core.health.mark_started();
        Ok(tasks)
    }
}

/// Opens the step log of the node `name`, or returns `None` if the default of [`Node::new`] applies.
///
/// Trace validation takes a new file for a restart of the node, so each run of a replicated node gets its own.
fn open_step_log(
    cluster: &AnyCluster,
    name: &str,
    epoch: Option<u64>,
) -> io::Result<Option<StepLog>> {
    let open = cluster.step_logs.as_ref();
    let Some(epoch) = epoch else {
        return open.map(|open| open(name)).transpose();
    };

    let log = match open {
        Some(open) => Some(open(&format!("{name}-epoch-{epoch}"))?),
        None => StepLog::for_run_from_env(),
    };
    Ok(log.map(|log| log.in_epoch(name, epoch)))
}

/// Returns `true` if the data directory of `seat` has a log or a replica of its node.
fn has_data(cluster: &AnyCluster, seat: Seat) -> bool {
    let node = cluster.nodes[seat.node].as_seen_by(seat.replica);
    let directory = node.data.as_ref().unwrap_or(&cluster.settings.data);
    identity::has_log(directory, &node.name)
        || !identity::replica_directories(directory, &node.name).is_empty()
}

/// Binds the port of `seat`, and replaces a port of 0 in `cluster`.
async fn take_seat(cluster: &mut AnyCluster, seat: Seat) -> Result<Listener> {
    let node = &mut cluster.nodes[seat.node];
    let mut endpoint = node.endpoint(seat.replica);
    let listener = listen(&mut endpoint, &cluster.settings.mailboxes).await?;
    node.set_address(seat.replica, endpoint.address);
    Ok(listener)
}

/// Binds the port of `node`, and replaces a port of 0 in its address.
async fn listen(node: &mut NodeSpec, config: &MailboxConfig) -> Result<Listener> {
    // The port is the first descriptor that a node opens.
    if host::is_os() {
        host::raise_open_file_limit();
    }

    let name = &node.name;
    let address = node.resolve_listen_address().await;
    let checked = config.check_port(address, MailboxConfig::REMEDY_IN_FILE);
    checked.map_err(|error| Error::from(error).about(format!("the node `{name}` cannot start")))?;

    let listener = bind(address).await.map_err(|error| {
        let help = match error.kind() {
            io::ErrorKind::AddrNotAvailable => "set `listen` to an address of this machine",
            _ => "choose another port",
        };
        Error::of_port(format!(
            "the node `{name}` cannot listen on {address}: {error}; {help}"
        ))
    })?;

    if node.address.port() == 0 {
        // Other machines cannot reach the node at a wildcard address.
        let bound = listener.local_addr()?;
        node.address = if bound.ip().is_unspecified() {
            node.address.with_port(bound.port())
        } else {
            bound.into()
        };
    }
    Ok(listener)
}

/// Binds `address`. Waits briefly if it is in use, because a node that was just dropped releases it in the background.
async fn bind(address: SocketAddr) -> io::Result<Listener> {
    for _ in 0..20 {
        match Listener::bind(address).await {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => {
                host::sleep(Duration::from_millis(10)).await
            }
            bound => return bound,
        }
    }
    Listener::bind(address).await
}
