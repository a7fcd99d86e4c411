//! Nodes and clusters whose resources are generated from the model.
//!
//! This is the usual way to run a model. To wire every resource yourself, use [`Node`].
//!
//! A model that imports standard mapping macros or has `@durable` annotations generates a function `deployment()`. Its
//! result dereferences to a [`Deployment`], and has a typed method for each binding that the program may supply:
//!
//! ```ignore
//! fn main() -> std::process::ExitCode {
//!     model::deployment()
//!         .bind_holding(|process| Ok(Work::new(process.id())))
//!         .call_scanner(|payload| async move { Ok(scan(payload).await?) })
//!         .serve_client(|client| async move { serve_http(client.requests()?).await })
//!         .main()
//! }
//! ```
//!
//! | To | Use |
//! | --- | --- |
//! | run a program with a command line and a cluster file | `Deployment::main`, with the Cargo feature `deploy` |
//! | describe a cluster in Rust | [`Deployment::loopback`], [`Cluster`] |
//! | start one node, or all of them | [`Deployment::start`], [`Deployment::start_all`], [`Deployment::launch`] |
//! | add a member of an open set to a running cluster | [`Deployment::discover`] |
//! | back up a running cluster, and restore it | [`Deployment::backup`], [`Deployment::restore`] |
//! | run a node in the simulator | [`Deployment::run_node`] |
//! | reach a process's clients and variables | [`NodeHandle::process`], [`RunningCluster::process`] |
//! | run many instances of the model on the same nodes | [`Settings::shards`], [`NodeHandle::shard`] |
//! | run two models on the same nodes | the generated method `embed`, [`Process::embedded`], [`seam`] |

mod aliasing;
mod backup;
mod cluster;
mod embedded;
mod error;
mod identity;
#[cfg(feature = "deploy")]
mod json;
mod library;
mod links;
mod membership;
mod node;
mod orphans;
mod plan;
#[cfg(feature = "deploy")]
mod program;
mod replication;
mod running;
mod selection;
mod shards;
#[cfg(feature = "signatures")]
mod signatures;
mod status;
mod stored;
#[doc(hidden)]
pub mod wiring;

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{try_join_all, BoxFuture, TryFutureExt};
use tokio::task::JoinSet;
use tracing::Instrument;

pub use self::backup::Backup;
#[cfg(feature = "deploy")]
#[doc(hidden)]
pub use self::cluster::file::outline::ClusterOutline;
pub use self::cluster::{Cluster, LostData, NodeSpec, ResourceSettings, Settings};
pub use self::embedded::seam;
use self::embedded::EmbeddedModel;
pub use self::error::{BoxError, Error, Result};
pub use self::library::{LibraryResource, ResourceContext};
pub use self::membership::Member;
use self::membership::Membership;
pub use self::node::{BindContext, NodeHandle, Process, ProcessHandle};
use self::node::{NodeCore, NodeResources};
use self::plan::Plan;
use self::running::Tasks;
pub use self::running::{RunningCluster, RunningNode};
#[cfg(feature = "signatures")]
pub use self::signatures::Keyring;
pub use self::status::ProcessStatus;
pub use self::wiring::Variable;
use self::wiring::{
    Argument, Binder, Bindings, Console, ConstantSource, Erased, Launches, Mode, NodeWiring,
    OwnIndex, ServiceFactory, Start, Wiring,
};
use crate::base::identity::Identity;
use crate::exec::node::Node;
pub use crate::exec::probe::Activity;
use crate::host::{self, Boxed, Channels, Listener};
pub use crate::txn::explanation::{BlockedPath, Obstacle};
use crate::txn::mapping::MappingMacro;
use crate::value::Data;

/// The future of a program's service or call. It is implemented for every suitable `async` block.
pub trait Task<T>: Future<Output = Result<T, BoxError>> + Send + 'static {}

impl<T, F: Future<Output = Result<T, BoxError>> + Send + 'static> Task<T> for F {}

/// A model that has a generated deployment, for code that is generic over models. `M::Constants` is the type of its
/// constants, as in `fn start<M: Deployable>(deployment: &Deployment<M>, cluster: &Cluster<M::Constants>)`.
pub trait Deployable: Wiring {}

impl<M: Wiring> Deployable for M {}

/// A function that surveys an embedded model, given the constants and the plan of the outer one.
type Embedding<C> = dyn Fn(&C, &Plan) -> Result<EmbeddedModel> + Send + Sync;

/// A function that opens the resources of a model in one shard of a node.
type Wire<'a> = dyn Fn(&Arc<NodeCore>, &mut Launches) -> Result<()> + Sync + 'a;

/// The parts of a node's start that depend on the model's types or on the caller.
struct Startup<'a> {
    /// The function that runs the `prepare` hooks of all models.
    prepare: &'a (dyn Fn(&Arc<NodeCore>) -> Result<()> + Sync),
    wire: &'a Wire<'a>,
    /// The longest wait for the outcome of a step that is in doubt.
    recovery_limit: Option<Duration>,
}

/// The time for which [`Deployment::restart`] waits for the outcome of a step that is in doubt.
const RESTART_LIMIT: Duration = Duration::from_secs(30);

type Hook<C> = dyn Fn(&NodeHandle<C>) -> Result<(), BoxError> + Send + Sync;

/// A function that returns the tasks of one service on a node.
type Service<C> = dyn Fn(&NodeHandle<C>) -> Vec<Boxed<Result<(), BoxError>>> + Send + Sync;

/// A service, with the name of the process declaration that it serves, or `None` if it serves the node.
type PlacedService<C> = (Option<&'static str>, Arc<Service<C>>);

/// The definition of a model's nodes: the generated wiring of the model `M`, and the program's bindings and services.
///
/// The same definition runs all nodes in one program, one node of a cluster, or nodes in the simulator.
pub struct Deployment<M: Wiring> {
    /// The constants that replace those of the model's configuration.
    constants: Option<Arc<M::Constants>>,
    bindings: Bindings,
    hooks: Vec<Arc<Hook<M::Constants>>>,
    services: Vec<PlacedService<M::Constants>>,
    embeddings: Vec<Arc<Embedding<M::Constants>>>,
}

impl<M: Wiring> Clone for Deployment<M> {
    fn clone(&self) -> Self {
        Self {
            constants: self.constants.clone(),
            bindings: self.bindings.clone(),
            hooks: self.hooks.clone(),
            services: self.services.clone(),
            embeddings: self.embeddings.clone(),
        }
    }
}

impl<M: Wiring> Default for Deployment<M> {
    fn default() -> Self {
        Self {
            constants: None,
            bindings: Bindings::default(),
            hooks: Vec::new(),
            services: Vec::new(),
            embeddings: Vec::new(),
        }
    }
}

// The generated type has a documented and typed method for each of these.
#[doc(hidden)]
impl<M: Wiring> Deployment<M> {
    #[must_use]
    pub fn constants(self, constants: M::Constants) -> Self {
        Self {
            constants: Some(Arc::new(constants)),
            ..self
        }
    }

    #[must_use]
    pub fn in_memory(mut self) -> Self {
        self.bindings.is_in_memory = true;
        self
    }

    #[must_use]
    pub fn stored_as(mut self, name: &str, stored: &str) -> Self {
        self.bindings
            .stored_names
            .insert(name.to_owned(), stored.to_owned());
        self
    }

    #[must_use]
    pub fn unpair(mut self, requests: &'static str) -> Self {
        self.bindings.unpaired.insert(requests);
        self
    }

    #[must_use]
    pub fn argument<I: Data, T: Data>(
        mut self,
        name: &'static str,
        value: impl Fn(&I) -> T + Send + Sync + 'static,
    ) -> Self {
        let argument: Argument<I, T> = Box::new(value);
        self.bindings.arguments.insert(name, Arc::new(argument));
        self
    }

    #[must_use]
    pub fn embed<N: Wiring, D: Deref<Target = Deployment<N>>>(
        mut self,
        inner: impl Fn(&M::Constants) -> D + Send + Sync + 'static,
    ) -> Self {
        self.embeddings.push(Arc::new(move |constants, outer| {
            let surveyed = Deployment::clone(&inner(constants)).survey_embedded(outer);
            surveyed.map_err(|error| error.about(format!("the model `{}`", N::NAME)))
        }));
        self
    }

    #[must_use]
    pub fn prepare(
        mut self,
        prepare: impl Fn(&NodeHandle<M::Constants>) -> Result<(), BoxError> + Send + Sync + 'static,
    ) -> Self {
        self.hooks.push(Arc::new(prepare));
        self
    }

    #[must_use]
    pub fn serve<T: Task<()>>(
        mut self,
        service: impl Fn(NodeHandle<M::Constants>) -> T + Send + Sync + 'static,
    ) -> Self {
        self.services.push((
            None,
            Arc::new(move |node| vec![Box::pin(service(node.clone()))]),
        ));
        self
    }

    #[must_use]
    pub fn serve_process<H: ProcessHandle<Constants = M::Constants>, T: Task<()>>(
        mut self,
        service: impl Fn(H) -> T + Send + Sync + 'static,
    ) -> Self {
        let tasks = move |node: &NodeHandle<M::Constants>| {
            node.processes()
                .into_iter()
                .map(|process| Box::pin(service(process)) as Boxed<_>)
                .collect()
        };
        self.services.push((Some(H::NAME), Arc::new(tasks)));
        self
    }

    #[must_use]
    pub fn bind<I: Data, R: MappingMacro>(
        self,
        binding: &'static str,
        make: impl Fn(&BindContext<M::Constants, I>) -> Result<R, BoxError> + Send + Sync + 'static,
    ) -> Self {
        self.bind_erased(binding, move |context| make(context).map(Erased::new))
    }

    #[must_use]
    pub fn bind_own<I: Data, R: MappingMacro<Index: OwnIndex<I>>>(
        self,
        binding: &'static str,
        make: impl Fn(&BindContext<M::Constants, I>) -> Result<R, BoxError> + Send + Sync + 'static,
    ) -> Self {
        self.bind_erased(binding, move |context| {
            Ok(OwnIndex::erase(context.id(), make(context)?))
        })
    }

    fn bind_erased<Id: Data, I: Data, R: Data, W: Data>(
        mut self,
        binding: &'static str,
        make: impl Fn(&BindContext<M::Constants, Id>) -> Result<Erased<I, R, W>, BoxError>
            + Send
            + Sync
            + 'static,
    ) -> Self {
        let binder: Binder<I, R, W> = Box::new(move |core, target| {
            let context = BindContext {
                process: Process::new(core, target.process),
                target: target.clone(),
            };
            make(&context).map_err(|error| Error::of_user(&error))
        });
        self.bindings.binders.insert(binding, Arc::new(binder));
        self
    }

    #[must_use]
    pub fn call<A: Data, V: Data, T: Task<V>>(
        mut self,
        binding: &'static str,
        call: impl Fn(A) -> T + Send + Sync + 'static,
    ) -> Self {
        let factory: ServiceFactory<A> = wiring::service_factory(call);
        self.bindings.services.insert(binding, Arc::new(factory));
        self
    }
}

/// A source that gives no constant a value of its own.
struct NoConstants;

impl ConstantSource for NoConstants {
    fn value<T: Data>(&mut self, name: &'static str, base: Option<&T>) -> Result<T> {
        base.cloned().ok_or_else(|| {
            let help = "give every constant one in the model's `.cfg` file, in a cluster file or with `.constants(…)`";
            Error::new(format!("the constant `{name}` has no value: {help}"))
        })
    }
}

impl<M: Wiring> Deployment<M> {
    /// Describes a cluster on 127.0.0.1 with one node for each process. Processes that share a variable share a node.
    ///
    /// The nodes have consecutive ports from `base_port`, in the order of the model's processes. With a `base_port` of
    /// 0, [`start_all`](Self::start_all) chooses free ports. A node is named after its first process, as in `server-1`,
    /// or after the declaration alone if it runs all of its instances.
    ///
    /// # Errors
    /// Fails if a constant has no value, or if an `ASSUME` of the model does not hold.
    pub fn loopback(&self, base_port: u16) -> Result<Cluster<M::Constants>> {
        let constants = self.own_constants()?;
        let (plan, _) = self.survey(&constants)?;
        Ok(Cluster::new(constants, plan.loopback(base_port)?))
    }

    /// Starts the node `name` of `cluster`. It recovers from its log, and reconnects to its peers as they come up.
    ///
    /// If a crash has left a write to a [replicated](BindContext::replicated) variable in doubt, this waits for a majority
    /// of its nodes, so start those concurrently.
    ///
    /// # Errors
    /// Fails if a binding is missing, if `cluster` does not fit the model, or if a resource cannot be opened.
    pub async fn start(
        &self,
        cluster: &Cluster<M::Constants>,
        name: &str,
    ) -> Result<RunningNode<M::Constants>> {
        self.start_with(cluster, name, None, None).await
    }

    /// Starts all nodes of `cluster` in this program. They communicate over TCP, as they would across machines.
    ///
    /// # Errors
    /// Fails if any node fails to [start](Self::start).
    pub async fn start_all(
        &self,
        cluster: &Cluster<M::Constants>,
    ) -> Result<RunningCluster<M::Constants>> {
        self.start_all_with(cluster, None).await
    }

    /// Starts the node that runs `process`, or all nodes if it is `None`. This suits a program with a command line of
    /// its own, which runs either one role or the whole cluster.
    ///
    /// # Errors
    /// Fails if no node lists the process, or if a node fails to [start](Self::start).
    pub async fn launch(
        &self,
        cluster: &Cluster<M::Constants>,
        process: Option<impl Data>,
    ) -> Result<RunningCluster<M::Constants>> {
        let Some(id) = process else {
            return self.start_all(cluster).await;
        };
        let node = self.start(cluster, cluster.node_of(id)?).await?;
        Ok(RunningCluster::new(cluster.clone(), vec![node]))
    }

    /// Starts the node of the process `id` again after it was [killed](RunningCluster::kill), and adds it to `running`.
    ///
    /// # Errors
    /// Fails if no node lists the process, or if the node fails to [start](Self::start). Also fails if the node has a
    /// step in doubt that no majority settles within 30 seconds; use [`start_all`](Self::start_all) then.
    pub async fn restart(
        &self,
        running: &mut RunningCluster<M::Constants>,
        id: impl Data,
    ) -> Result<()> {
        let cluster = running.cluster().clone();
        let name = cluster.node_of(id)?;

        // The caller cannot restart another node while this call borrows `running`.
        let starting = self.start_with(&cluster, name, None, Some(RESTART_LIMIT));
        running.insert(starting.await?);
        Ok(())
    }

    /// Returns a future that starts the node `name` and runs it until it fails or is [stopped](NodeHandle::stop).
    ///
    /// The node stays up after its archetypes have ended, so that its last messages are delivered. It reaches its
    /// environment only through [`host`], and installs no signal handler, so the future can run in the simulator.
    pub fn run_node(
        &self,
        cluster: &Cluster<M::Constants>,
        name: &str,
    ) -> impl Future<Output = Result<()>> + Send + use<M> {
        let deployment = self.clone();
        let cluster = cluster.clone();
        let name = name.to_owned();
        async move {
            let mut node = deployment.start(&cluster, &name).await?;
            node.join().await?;
            node.wait_for_stop().await?;
            node.shut_down().await.map(drop)
        }
    }

    fn read_constants(&self, source: &mut impl ConstantSource) -> Result<M::Constants> {
        match &self.constants {
            Some(constants) => M::constants(source, Some(constants)),
            None => M::constants(source, M::checked().as_ref()),
        }
    }

    /// Returns the constants that the program has set, or else those of the model's configuration.
    fn own_constants(&self) -> Result<Arc<M::Constants>> {
        self.constants
            .clone()
            .map_or_else(|| self.read_constants(&mut NoConstants).map(Arc::new), Ok)
    }

    /// Checks the model's assumptions, and finds out what each process needs.
    fn survey(&self, constants: &Arc<M::Constants>) -> Result<(Plan, Identity)> {
        let identity = M::identify(constants)
            .map_err(|error| Error::from(error).about("invalid constants"))?;
        let mut plan = Plan {
            is_strict: M::EDITION >= 2,
            ..Plan::default()
        };
        M::wire(
            constants,
            &mut NodeWiring::new(Mode::Survey(&mut plan), &self.bindings),
        )?;
        if plan.processes.is_empty() {
            return Err(Error::new(format!(
                "`{}` has no instance of an archetype to run",
                M::NAME
            )));
        }
        plan.stored_names.clone_from(&self.bindings.stored_names);
        plan.check_stored_names()?;
        for embedding in &self.embeddings {
            plan.embed(embedding(constants, &plan)?)?;
        }

        let embedded_sets = plan
            .embedded
            .iter()
            .flat_map(|model| &model.plan.opaque_sets);
        plan.opaque_sets = M::OPAQUE_SETS
            .iter()
            .chain(embedded_sets)
            .copied()
            .collect();
        Ok((plan, identity))
    }

    /// Checks everything that can be checked before a node starts.
    fn check(&self, cluster: &Cluster<M::Constants>) -> Result<(Arc<Plan>, Identity)> {
        let (plan, identity) = self.survey(&cluster.constants)?;
        check_plan(&plan, &cluster.nodes, &cluster.settings)?;
        Ok((Arc::new(plan), identity))
    }

    async fn start_with(
        &self,
        cluster: &Cluster<M::Constants>,
        name: &str,
        console: Option<&Console>,
        recovery_limit: Option<Duration>,
    ) -> Result<RunningNode<M::Constants>> {
        let index = cluster.position(name)?;
        let checked = self.check(cluster)?;
        let (plan, _) = &checked;

        // A member node announces its address, so it can have any port.
        let placement = plan.place(&cluster.nodes, &cluster.settings)?;
        let fixed = plan.fixed_nodes(&cluster.nodes, &placement);
        if let Some(node) = fixed.iter().find(|node| node.address.port() == 0) {
            return Err(Error::new(format!(
                "the node `{}` has port 0, which only `start_all` can replace",
                node.name
            )));
        }

        let mut cluster = cluster.clone();
        let listener = listen(&mut cluster.nodes[index], &cluster.settings).await?;
        self.open(&cluster, index, &checked, listener, console, recovery_limit)
            .await
    }

    async fn start_all_with(
        &self,
        cluster: &Cluster<M::Constants>,
        console: Option<&Console>,
    ) -> Result<RunningCluster<M::Constants>> {
        let checked = self.check(cluster)?;
        let mut cluster = cluster.clone();
        let mut listeners = Vec::new();
        for (index, node) in cluster.nodes.iter_mut().enumerate() {
            listeners.push((index, listen(node, &cluster.settings).await?));
        }

        // Member nodes start last, because they wait for the fixed nodes to admit them.
        let (plan, _) = &checked;
        let members = plan.member_nodes(&plan.place(&cluster.nodes, &cluster.settings)?);
        let (last, first): (Vec<_>, Vec<_>) = listeners
            .into_iter()
            .partition(|(index, _)| members.contains(index));

        let open = |(index, listener): (usize, Listener)| {
            let subject = format!("node `{}`", cluster.nodes[index].name);
            self.open(&cluster, index, &checked, listener, console, None)
                .map_err(|error| error.about(subject))
        };

        // Fixed nodes start together, because one whose last step is in doubt waits for a majority.
        let opening = try_join_all(first.into_iter().map(open));
        let mut nodes = opening.await?;
        for member in last {
            nodes.push(open(member).await?);
        }

        nodes.sort_by_key(|running| running.core.index);
        Ok(RunningCluster::new(cluster, nodes))
    }

    /// Opens the resources of the node at `index`, and starts its archetypes and services.
    async fn open(
        &self,
        cluster: &Cluster<M::Constants>,
        index: usize,
        checked: &(Arc<Plan>, Identity),
        listener: Listener,
        console: Option<&Console>,
        recovery_limit: Option<Duration>,
    ) -> Result<RunningNode<M::Constants>> {
        let (plan, _) = checked;
        let constants = (!plan.open_sets.is_empty())
            .then(|| membership::constant_values::<M>(&cluster.constants))
            .transpose()?;

        let wire = |core: &_, launches: &mut _| self.wire(core, launches, console);
        let prepare = |core: &_| self.run_hooks(core);
        let startup = Startup {
            prepare: &prepare,
            wire: &wire,
            recovery_limit,
        };
        let launched = open_node(
            M::NAME,
            &cluster.erased(),
            index,
            checked,
            listener,
            constants,
            startup,
        )?;
        Ok(RunningNode::new(launched.await?))
    }

    /// Runs the `prepare` hooks of the model, and then those of the models that it embeds.
    fn run_hooks(&self, core: &Arc<NodeCore>) -> Result<()> {
        let handle = NodeHandle::new(core);
        for hook in &self.hooks {
            hook(&handle).map_err(|error| Error::of_user(&error))?;
        }
        core.prepare_embedded()
    }

    /// Opens the model's resources on a node, and adds its archetypes and services to `launches`.
    fn wire(
        &self,
        core: &Arc<NodeCore>,
        launches: &mut Launches,
        console: Option<&Console>,
    ) -> Result<()> {
        let handle = NodeHandle::new(core);
        let is_first_shard = core.shard == 0;
        core.open_embedded(launches)?;
        // A service of the whole node may serve any process, so it leaves nothing to the console.
        let served: Option<Vec<_>> = self.services.iter().map(|(process, _)| *process).collect();
        let start = Start {
            core,
            spawns: &mut launches.spawns,
            console: console.filter(|_| is_first_shard).zip(served.as_deref()),
        };
        M::wire(
            handle.constants(),
            &mut NodeWiring::new(Mode::Start(start), &self.bindings),
        )?;
        launches.services.append(&mut core.resources.lock().tasks);
        launches.services.extend(
            self.services
                .iter()
                .filter(|(process, _)| is_first_shard || process.is_some())
                .flat_map(|(_, service)| service(&handle)),
        );
        Ok(())
    }
}

/// Binds the port of `node`, and replaces a port of 0 in its address.
fn listen<'a>(node: &'a mut NodeSpec, settings: &'a Settings) -> BoxFuture<'a, Result<Listener>> {
    Box::pin(async move {
        // The port is the first descriptor that a node opens.
        if host::is_os() {
            host::raise_open_file_limit();
        }

        let name = &node.name;
        let address = node.listen_address();
        let listener = bind(address).await.map_err(|error| {
            let help = match error.kind() {
                io::ErrorKind::AddrNotAvailable => "set `listen` to an address of this machine",
                _ => "choose another port",
            };
            Error::of_port(format!(
                "the node `{name}` cannot listen on {address}: {error}; {help}"
            ))
        })?;
        if !settings.is_protected() && !address.ip().is_loopback() {
            tracing::warn!(
                "`{name}` listens on {address} without a secret or TLS, so anyone can send it messages"
            );
        }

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
    })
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

/// Opens the node at `index` of `cluster`, and returns the future that starts it.
///
/// Only a model with an open set has `constants`. `startup` is the only part that depends on the model's types.
fn open_node<'a>(
    model: &'static str,
    cluster: &cluster::AnyCluster,
    index: usize,
    (plan, identity): &(Arc<Plan>, Identity),
    listener: Listener,
    constants: Option<membership::ConstantValues>,
    startup: Startup<'a>,
) -> Result<BoxFuture<'a, Result<Tasks>>> {
    let name = &cluster.nodes[index].name;
    let span = tracing::info_span!("node", name = %name);
    let _entered = span.enter();
    let address = &cluster.nodes[index].address;
    let hash = identity.model;
    tracing::info!(%address, model, hash = %format_args!("{hash:#018x}"), "starting");

    let mut node = Node::new();
    let channels = Channels::new(listener);
    if let Some(open) = &cluster.step_logs {
        node.record(&open(name)?);
    }

    let core = Arc::new(NodeCore {
        cluster: cluster.clone(),
        index,
        plan: plan.clone(),
        placement: plan.place(&cluster.nodes, &cluster.settings)?,
        model,
        identity: *identity,
        stop: node.stop_handle(),
        outer: None,
        shard: 0,
        resources: NodeResources::new(channels.clone()).into(),
    });
    let tasks = Tasks {
        core: core.clone(),
        node,
        services: JoinSet::new(),
        monitor: core.monitor(&channels),
        has_started: false,
        is_interrupted: false,
    };

    let membership = constants
        .map(|constants| Membership::attach(&core, constants))
        .transpose()?;

    identity::guard(&core, &channels)?;
    core.create_embedded();
    core.create_shards()?;

    Ok(Box::pin(
        launch(tasks, startup, membership).in_current_span(),
    ))
}

/// Opens the resources of a node, and then starts its archetypes and services.
async fn launch(
    mut tasks: Tasks,
    startup: Startup<'_>,
    membership: Option<Membership>,
) -> Result<Tasks> {
    let core = tasks.core.clone();
    let Startup {
        prepare,
        wire,
        recovery_limit,
    } = startup;

    // A hook may restore or remove the log, which recovery opens.
    prepare(&core)?;
    backup::check_restore_finished(&core)?;
    core.open_existing_log()?;
    core.recover_replicated(recovery_limit).await?;

    // Any resource may refuse its stored value, and the earlier program must then find the log as it left it.
    core.set_log_paused(true);
    let mut launches = Launches::default();
    wire(&core, &mut launches)?;
    core.open_shards(&mut |shard| wire(shard, &mut launches))?;
    core.store_replicated()?;
    let obsolete = core.check_orphans()?;
    core.set_log_paused(false);
    identity::establish(&core).await?;

    if let Some(wal) = core.opened_wal() {
        wal.discard(&obsolete).await?;
    }

    if let Some(membership) = membership {
        let task = membership.enter(&core).await?;
        tasks.services.spawn(host::task(task.in_current_span()));
    }

    backup::serve(&core)?;
    tasks.has_started = true;
    launches
        .spawns
        .into_iter()
        .for_each(|spawn| spawn(&mut tasks.node));

    // `Node` closes its logs before the services end, and a service may use a late log until then.
    if let Some(wal) = core.opened_wal().filter(|_| !identity::has_late_log(&core)) {
        tasks.node.stop_with(&wal);
    }

    for task in launches.services {
        let task = async move { task.await.map_err(|error| Error::of_user(&error)) };
        tasks.services.spawn(host::task(task.in_current_span()));
    }
    Ok(tasks)
}

/// Checks that `nodes` can run `plan`, and warns about the processes that they leave out.
fn check_plan(plan: &Plan, nodes: &[NodeSpec], settings: &Settings) -> Result<()> {
    plan.check_bindings()?;
    aliasing::check(&plan.aliases)?;

    let placement = plan.place(nodes, settings)?;
    let absent: Vec<_> = (0..placement.len())
        .filter(|process| placement[*process].is_none() && !plan.is_member(*process))
        .collect();
    if !absent.is_empty() {
        let absent = error::list(absent.into_iter().map(|process| plan.describe(process)));
        tracing::warn!("no node of the cluster runs {absent}");
    }
    Ok(())
}
