//! Nodes and clusters whose resources are generated from the model.
//!
//! This is the usual way to run a model. To wire every resource yourself, use [`Node`](crate::Node).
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
//! | run a node inside a program that has its own `main` | `Deployment::spawn`, with the same feature |
//! | see why a node is stuck | [`NodeHandle::problems`], [`NodeHandle::report`] |
//! | describe a cluster in Rust | [`Deployment::loopback`], [`Cluster`] |
//! | start one node, or all of them | [`Deployment::start`], [`Deployment::start_all`], [`Deployment::launch`] |
//! | add a member of an open set to a running cluster | [`Deployment::discover`] |
//! | back up a running cluster, and restore it | [`Deployment::backup`], [`Deployment::restore`] |
//! | run a node in the simulator | [`Deployment::run_node`] |
//! | reach a process's clients and variables | [`NodeHandle::process`], [`RunningCluster::process`] |
//! | run many instances of the model on the same nodes | [`Settings::shards`], [`NodeHandle::shard`] |
//! | survive the loss of a machine | the generated method `replicate`, [`Address::of_replicas`](crate::host::Address::of_replicas) |
//! | run two models on the same nodes | the generated method `embed`, [`Process::embedded`], [`seam`] |

mod aliasing;
mod backup;
mod choices;
mod cluster;
mod custom_inboxes;
mod definition;
mod embedded;
mod error;
mod events;
mod exits;
mod health;
mod identity;
#[cfg(feature = "deploy")]
mod inquiry;
#[cfg(feature = "deploy")]
pub mod json;
mod library;
mod links;
mod membership;
mod model;
mod node;
mod orphans;
mod plan;
#[cfg(feature = "deploy")]
mod program;
mod query;
#[cfg(feature = "replicas")]
#[doc(hidden)]
pub mod replica;
mod replication;
mod report;
mod running;
mod selection;
mod shards;
#[cfg(feature = "signatures")]
mod signatures;
mod startup;
mod status;
mod stored;
#[doc(hidden)]
pub mod wiring;

use std::future::Future;
use std::marker::PhantomData;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

pub use self::backup::Backup;
#[cfg(feature = "deploy")]
#[doc(hidden)]
pub use self::cluster::file::outline::ClusterOutline;
pub use self::cluster::{Cluster, LostData, NodeSpec, ReplicaSpec, ResourceSettings, Settings};
use self::definition::{Definition, Service};
pub use self::embedded::seam;
pub use self::error::{BoxError, Error, Result};
pub use self::events::{EventSource, Subscription, SubscriptionEnd};
pub use self::library::{LibraryResource, ResourceContext};
pub use self::membership::Member;
use self::model::{AnyModel, typed};
pub use self::node::{BindContext, NodeHandle, Process, ProcessHandle};
#[cfg(feature = "deploy")]
pub use self::program::{NodeOptions, SpawnedNode};
pub use self::report::NodeReport;
pub use self::running::{RunningCluster, RunningNode};
#[cfg(feature = "signatures")]
pub use self::signatures::Keyring;
pub use self::status::ProcessStatus;
pub use self::wiring::Variable;
use self::wiring::{Argument, Binder, Erased, OwnIndex, ServiceFactory, Wiring};
pub use crate::exec::probe::Activity;
use crate::host::Boxed;
pub use crate::txn::explanation::{BlockedPath, Obstacle};
use crate::txn::mapping::MappingMacro;
use crate::value::{Data, Value};

/// The future of a program's service or call. It is implemented for every suitable `async` block.
pub trait Task<T>: Future<Output = Result<T, BoxError>> + Send + 'static {}

impl<T, F: Future<Output = Result<T, BoxError>> + Send + 'static> Task<T> for F {}

/// A model that has a generated deployment, for code that is generic over models. `M::Constants` is the type of its
/// constants, as in `fn start<M: Deployable>(deployment: &Deployment<M>, cluster: &Cluster<M::Constants>)`.
pub trait Deployable: Wiring {}

impl<M: Wiring> Deployable for M {}

/// The consensus protocol of replicated nodes, for the generated method `replicate`. `mpcal_raft::replication` returns it.
#[derive(Clone)]
pub struct Replication {
    #[cfg(feature = "replicas")]
    start: replica::StartGroup,
    #[cfg(not(feature = "replicas"))]
    _unavailable: std::convert::Infallible,
}

/// The time for which [`Deployment::restart`] waits for the node's peers.
const RESTART_LIMIT: Duration = Duration::from_secs(30);

/// The definition of a model's nodes: the generated wiring of the model `M`, and the program's bindings and services.
///
/// The same definition runs all nodes in one program, one node of a cluster, or nodes in the simulator.
pub struct Deployment<M: Wiring> {
    /// The `Arc` keeps the code that clones and drops a definition out of the user's crate.
    definition: Arc<Definition>,
    model: PhantomData<fn() -> M>,
}

impl<M: Wiring> Clone for Deployment<M> {
    fn clone(&self) -> Self {
        Self {
            definition: self.definition.clone(),
            model: PhantomData,
        }
    }
}

impl<M: Wiring> Default for Deployment<M> {
    fn default() -> Self {
        Self {
            definition: Definition::new(AnyModel::of::<M>()),
            model: PhantomData,
        }
    }
}

// The generated type has a documented and typed method for each of these.
#[doc(hidden)]
impl<M: Wiring> Deployment<M> {
    #[must_use]
    pub fn constants(mut self, constants: M::Constants) -> Self {
        self.edit().constants = Some(Arc::new(constants));
        self
    }

    #[must_use]
    pub fn in_memory(mut self) -> Self {
        self.edit().bindings.is_in_memory = true;
        self
    }

    #[must_use]
    pub fn replicate(mut self, replication: Replication) -> Self {
        self.edit().replication = Some(replication);
        self
    }

    #[must_use]
    pub fn stored_as(mut self, name: &str, stored: &str) -> Self {
        self.edit().bindings.store_as(name, stored);
        self
    }

    #[must_use]
    pub fn unpair(mut self, requests: &'static str) -> Self {
        self.edit().bindings.unpair(requests);
        self
    }

    #[must_use]
    pub fn argument<I: Data, T: Data>(
        mut self,
        name: &'static str,
        value: impl Fn(&I) -> T + Send + Sync + 'static,
    ) -> Self {
        let argument: Argument<I, T> = Box::new(value);
        self.edit().bindings.set_argument(name, Arc::new(argument));
        self
    }

    #[must_use]
    pub fn initial_global(mut self, variable: &'static str, value: impl Data) -> Self {
        let value = value.to_value();
        let setters = &mut self.edit().bindings.setters;
        setters.insert(None, variable, Arc::new(move |_| value.clone()));
        self
    }

    #[must_use]
    pub fn initial_local<I: Data, T: Data>(
        mut self,
        process: &'static str,
        variable: &'static str,
        value: impl Fn(&I) -> T + Send + Sync + 'static,
    ) -> Self {
        let setter = move |id: Option<&Value>| {
            let id = id.and_then(|id| I::from_value(id).ok());
            value(&id.expect("a `set_` method has the type of its process's id")).to_value()
        };
        let setters = &mut self.edit().bindings.setters;
        setters.insert(Some(process), variable, Arc::new(setter));
        self
    }

    #[must_use]
    pub fn embed<N: Wiring, D: Deref<Target = Deployment<N>>>(
        mut self,
        inner: impl Fn(&M::Constants) -> D + Send + Sync + 'static,
    ) -> Self {
        self.edit().embeddings.push(Arc::new(move |constants| {
            inner(&typed(constants)).definition.clone()
        }));
        self
    }

    #[must_use]
    pub fn prepare(
        mut self,
        prepare: impl Fn(&NodeHandle<M::Constants>) -> Result<(), BoxError> + Send + Sync + 'static,
    ) -> Self {
        self.edit()
            .hooks
            .push(Arc::new(move |core| prepare(&NodeHandle::new(core))));
        self
    }

    #[must_use]
    pub fn serve<T: Task<()>>(
        mut self,
        service: impl Fn(NodeHandle<M::Constants>) -> T + Send + Sync + 'static,
    ) -> Self {
        self.edit().services.push(Service {
            process: None,
            tasks: Arc::new(move |core| vec![Box::pin(service(NodeHandle::new(core)))]),
        });
        self
    }

    #[must_use]
    pub fn serve_process<H: ProcessHandle<Constants = M::Constants>, T: Task<()>>(
        mut self,
        service: impl Fn(H) -> T + Send + Sync + 'static,
    ) -> Self {
        self.edit().services.push(Service {
            process: Some(H::NAME),
            tasks: Arc::new(move |core| {
                let mut tasks: Vec<Boxed<_>> = Vec::new();
                for position in core.instances(H::NAME) {
                    tasks.push(Box::pin(service(H::new(Process::new(core, position)))));
                }
                tasks
            }),
        });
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

    fn edit(&mut self) -> &mut Definition {
        Definition::edit(&mut self.definition)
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
        self.edit().bindings.set_binder(binding, Arc::new(binder));
        self
    }

    #[must_use]
    pub fn call<A: Data, V: Data, T: Task<V>>(
        mut self,
        binding: &'static str,
        call: impl Fn(A) -> T + Send + Sync + 'static,
    ) -> Self {
        let factory: ServiceFactory<A> = wiring::service_factory(call);
        self.edit().bindings.set_service(binding, Arc::new(factory));
        self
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
    /// Fails if a constant has no value, if an `ASSUME` of the model does not hold, or if a chosen initial value is not in
    /// its set.
    pub fn loopback(&self, base_port: u16) -> Result<Cluster<M::Constants>> {
        self.definition.loopback(base_port).map(Cluster::typed)
    }

    /// Starts the node `name` of `cluster`. It recovers from its log, and reconnects to its peers as they come up.
    ///
    /// For a replicated node, `name` is [that of a replica](NodeSpec::replica_names). A replica starts at once, and its calls
    /// wait for a leader.
    ///
    /// Start the nodes concurrently, because this can wait for them. A node with an empty directory waits until each peer
    /// that may keep a log has confirmed that it is [new](Settings::is_new). If a crash has left a write to a
    /// [replicated](BindContext::replicated) variable in doubt, the node waits for a majority of that variable's nodes.
    ///
    /// # Errors
    /// Fails if a binding is missing, if `cluster` does not fit the model, or if a resource cannot be opened.
    pub async fn start(
        &self,
        cluster: &Cluster<M::Constants>,
        name: &str,
    ) -> Result<RunningNode<M::Constants>> {
        let starting = self.definition.start(cluster.erased(), name, None, None);
        starting.await.map(RunningNode::new)
    }

    /// Starts all nodes of `cluster` in this program. They communicate over TCP, as they would across machines.
    ///
    /// # Errors
    /// Fails if any node fails to [start](Self::start).
    pub async fn start_all(
        &self,
        cluster: &Cluster<M::Constants>,
    ) -> Result<RunningCluster<M::Constants>> {
        let (cluster, nodes) = self.definition.start_all(cluster.erased(), None).await?;
        let nodes = nodes.into_iter().map(RunningNode::new).collect();
        Ok(RunningCluster::new(Cluster::typed(cluster), nodes))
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

    /// Starts the node of the process `id` again after it was [killed](RunningCluster::kill), and adds it to `running`. For a
    /// replicated node, starts the first replica that is down.
    ///
    /// # Errors
    /// Fails if no node lists the process, or if the node fails to [start](Self::start). Also fails if the node waits for
    /// its peers for 30 seconds; use [`start_all`](Self::start_all) then.
    pub async fn restart(
        &self,
        running: &mut RunningCluster<M::Constants>,
        id: impl Data,
    ) -> Result<()> {
        let cluster = running.cluster();
        let names = cluster.nodes[cluster.position(cluster.node_of(id)?)?].replica_names();
        let is_down = |name: &&String| running.nodes().iter().all(|node| node.name() != *name);
        let name = names.iter().find(is_down).unwrap_or(&names[0]);
        let mut cluster = cluster.erased();
        cluster.settings.is_new = false;

        // The caller cannot restart another node while this call borrows `running`.
        let starting = self
            .definition
            .start(cluster, name, None, Some(RESTART_LIMIT));
        running.insert(RunningNode::new(starting.await?));
        Ok(())
    }

    /// Returns a future that starts the node `name` and runs it until it fails or is [stopped](NodeHandle::stop).
    ///
    /// The node stays up after its archetypes have ended, so that its last messages are delivered. It reaches its
    /// environment only through [`host`](crate::host), and installs no signal handler, so the future can run in the
    /// simulator.
    pub fn run_node(
        &self,
        cluster: &Cluster<M::Constants>,
        name: &str,
    ) -> impl Future<Output = Result<()>> + Send + use<M> {
        self.definition
            .clone()
            .run_node(cluster.erased(), name.to_owned())
    }
}
