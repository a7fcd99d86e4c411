//! Handles to a started node and to its processes, and the resources that the processes of a node share.

use std::any::{Any, type_name};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock, Weak};

use parking_lot::Mutex;
use tokio::task::JoinSet;

use super::cluster::{AnyCluster, NodeSpec, ResourceSettings};
use super::error::{BoxError, Error, Result, list};
use super::exits;
use super::health::Health;
use super::identity::{self, Gatekeeper, NodeRecord};
use super::links::DurableLink;
use super::membership::Directory;
use super::model::typed;
use super::plan::{Placement, Plan};
use super::query::{ExposedVariables, QuerySource};
use super::replication::SetMember;
use crate::base::identity::Identity;
use crate::base::shard_name;
use crate::exec::node::{FinalState, StopHandle};
use crate::host::{self, Address, Boxed, Channels, Listener, Members};
use crate::resource::{
    self, Delivery, FailureDetector, Input, MailboxConfig, Mailboxes, Message, Output, Peers,
};
use crate::resource::{AnyMailboxes, DrainGoal, Monitor, SizeLimit, Tunnels};
use crate::value::{Data, Value};
use crate::wal::Wal;

/// The channel of a node's port on which it serves heartbeats. No variable has this name.
pub(super) const HEARTBEATS: &str = "mpcal.heartbeats";

/// The size in bytes of the largest request, unless a setting gives another.
const MAX_REQUEST: usize = 64 << 20;

/// The name under which a process's final state is among the handles of its parameters.
pub(super) const FINAL_STATE: &str = "final state";

/// The default number of queued requests or replies.
pub(super) const CAPACITY: usize = 1024;

/// The part of a node that does not depend on the model's types.
pub(super) struct NodeCore {
    pub(super) cluster: AnyCluster,
    /// The position of this node in the cluster.
    pub(super) index: usize,
    pub(super) plan: Arc<Plan>,
    pub(super) placement: Placement,
    /// The name of the model, by which its versions recognize each other.
    pub(super) model: &'static str,
    pub(super) identity: Identity,
    pub(super) stop: StopHandle,
    /// The core of the model that embeds this one, or else that of shard 0.
    pub(super) outer: Option<Arc<NodeCore>>,
    pub(super) shard: usize,
    /// The health of the whole node, which all its cores share.
    pub(super) health: Arc<Health>,
    /// The replica whose *front* this is. A front has the services and their handles, and each run has a core of its own.
    #[cfg(feature = "replicas")]
    pub(super) replica: Option<Arc<super::replica::Replica>>,
    pub(super) resources: Mutex<NodeResources>,
}

/// The open resources of a node. They are released when the node ends, even if the program still has handles.
#[derive(Default)]
pub(super) struct NodeResources {
    pub(super) channels: Option<Channels>,
    pub(super) wal: Option<Wal>,
    /// The log of a run of a replicated node, from before it becomes `wal`.
    pub(super) replicated_log: Option<Wal>,
    /// The node's record of its constants and processes. Only the outermost model of shard 0 uses it.
    record: Arc<NodeRecord>,
    /// `true` while the log, open or not, is [paused](Wal::set_paused).
    is_log_paused: bool,
    /// The tasks of library resources, until the node starts them as services.
    pub(super) tasks: Vec<Boxed<Result<(), BoxError>>>,
    /// The runtime's own tasks, for which a stopping node does not wait.
    pub(super) background: JoinSet<()>,
    /// The values that [`NodeCore::shared`] has created, by name.
    shared: BTreeMap<String, Box<dyn Any + Send>>,
    /// The processes of the node, by their position in the plan, each with the handles of its parameters.
    pub(super) processes: BTreeMap<usize, BTreeMap<&'static str, Box<dyn Any + Send>>>,
    pub(super) exposed: ExposedVariables,
    /// The functions that wait until the messages of a link are delivered, or the calls of a service have ended.
    pub(super) drains: Vec<Box<dyn Fn() -> Boxed<()> + Send>>,
    /// The functions that wait until a link's queued messages are [handed over](DrainGoal::HandedOver).
    pub(super) connection_waits: Vec<Box<dyn Fn() -> Boxed<()> + Send>>,
    /// `true` once all processes of the node have finished. Only the outermost model sets this.
    pub(super) has_finished: Arc<AtomicBool>,
    /// The mailboxes of this model's links in this shard, each with its variable.
    pub(super) links: Vec<(String, Weak<AnyMailboxes>)>,
    /// The durable links of all models, each with its name. Only the outermost model has these.
    pub(super) durable_links: Vec<(String, DurableLink)>,
    /// For each reliable link of all models, the function that names the inboxes at which messages may not have arrived.
    /// Only the outermost model has these.
    pub(super) unconfirmed: Vec<Box<dyn Fn() -> Vec<String> + Send>>,
    /// The functions that describe the unfinished work of library resources. Only the outermost model has these.
    pub(super) unfinished: Vec<Arc<dyn Fn() -> Option<String> + Send + Sync>>,
    /// The lines that name the durable messages which failed steps have read.
    pub(super) failure_notes: String,
    /// The functions that update an address book, given the address of each process.
    pub(super) address_books: Vec<AddressUpdate>,
    /// The gate of the port, if this is one of several fixed nodes. Only the outermost model of shard 0 has it.
    pub(super) gatekeeper: Option<Arc<Gatekeeper>>,
    /// The members of open sets, or `None` if the model has no such set.
    pub(super) directory: Option<Arc<Directory>>,
    /// The cores of the embedded models, in the order of the plan.
    pub(super) embedded: Vec<Arc<NodeCore>>,
    /// The cores of the shards after the first, and the connections that they share. Only shard 0 has these.
    pub(super) shards: Vec<Arc<NodeCore>>,
    pub(super) tunnels: Option<Arc<Tunnels>>,
    /// The members of replicated sets, by their channels.
    pub(super) replicated: BTreeMap<String, SetMember>,
    /// The names in the log, each with a description of the state that it stores.
    pub(super) stored: BTreeMap<String, String>,
}

impl NodeResources {
    pub(super) fn new(channels: Channels) -> Self {
        Self {
            channels: Some(channels),
            ..Self::default()
        }
    }
}

type AddressUpdate = Box<dyn FnMut(&[Option<Address>]) + Send>;

/// Returns the address of each process's node.
pub(super) fn addresses(nodes: &[NodeSpec], placement: &Placement) -> Vec<Option<Address>> {
    placement
        .iter()
        .map(|node| node.map(|node| nodes[node].address.clone()))
        .collect()
}

impl NodeCore {
    pub(super) fn spec(&self) -> &NodeSpec {
        &self.cluster.nodes[self.index]
    }

    /// Returns `true` if this is the front of a replica.
    pub(super) fn is_front(&self) -> bool {
        cfg_select! {
            feature = "replicas" => self.replica.is_some(),
            _ => false,
        }
    }

    /// Returns the name by which this node or replica was started.
    pub(super) fn title(&self) -> &str {
        #[cfg(feature = "replicas")]
        if let Some(replica) = &self.replica {
            return &replica.name;
        }
        &self.spec().name
    }

    /// Returns the core in which the processes run: this one, or that of a replica's current run.
    pub(super) fn running_core(self: &Arc<Self>) -> Option<Arc<Self>> {
        #[cfg(feature = "replicas")]
        if let Some(replica) = &self.replica {
            return replica.counterpart(self);
        }
        Some(self.clone())
    }

    /// Returns the log whose tickets the node's output needs, or `None` unless this is a run of a replicated node.
    pub(super) fn fence(&self) -> Option<Wal> {
        self.root().resources.lock().replicated_log.clone()
    }

    pub(super) fn is_local(&self, process: usize) -> bool {
        self.placement[process] == Some(self.index)
    }

    pub(super) fn data(&self) -> &Path {
        self.spec()
            .data
            .as_deref()
            .unwrap_or(&self.cluster.settings.data)
    }

    pub(super) fn ended(&self) -> Error {
        Error::new(format!("the node `{}` has ended", self.title()))
    }

    pub(super) fn log_path(&self) -> PathBuf {
        self.root().data().join(format!("{}.wal", self.spec().name))
    }

    pub(super) fn wal(&self) -> Result<Wal> {
        if let Some(outer) = &self.outer {
            return outer.wal();
        }
        let mut resources = self.resources.lock();
        if let Some(wal) = &resources.wal {
            return Ok(wal.clone());
        }
        resources.channels.as_ref().ok_or_else(|| self.ended())?;
        let wal = match resources.replicated_log.clone() {
            Some(wal) => wal,
            None => self.open_log_file()?,
        };
        wal.declare_opaque_sets(self.plan.opaque_sets.clone());
        wal.set_paused(resources.is_log_paused);
        resources.record.attach(&wal, !self.health.has_started())?;
        Ok(resources.wal.insert(wal).clone())
    }

    fn open_log_file(&self) -> Result<Wal> {
        if self.is_front() {
            return Err(Error::new(format!(
                "the services of the replicated node `{}` have no log, because they also run on followers: keep the state in \
                 the model",
                self.spec().name
            )));
        }

        let path = self.log_path();
        let opened = host::disk().create_directory(self.data());
        self.check_foreign_logs()?;
        if !host::disk().exists(&path).unwrap_or(true) {
            identity::check_owner(self.data(), &self.spec().name)?;
        }
        let opened = opened.and_then(|()| Wal::open(&path, &self.cluster.settings.log));
        let wal = opened.map_err(|error| Error::of_log(error, &path))?;
        tracing::info!(path = %path.display(), "opened the write-ahead log");
        Ok(wal)
    }

    pub(super) fn opened_wal(&self) -> Option<Wal> {
        self.root().resources.lock().wal.clone()
    }

    pub(super) fn record(&self) -> Arc<NodeRecord> {
        self.root().resources.lock().record.clone()
    }

    /// Opens the log if it exists, even if no resource will.
    pub(super) fn open_existing_log(&self) -> Result<()> {
        // A node without durable state may have no access to the data directory.
        if self.fence().is_some() || host::disk().exists(&self.log_path()).unwrap_or(false) {
            self.wal()?;
        }
        Ok(())
    }

    /// [Pauses](Wal::set_paused) or resumes the node's log, which need not be open yet.
    pub(super) fn set_log_paused(&self, is_paused: bool) {
        let mut resources = self.resources.lock();
        resources.is_log_paused = is_paused;
        if let Some(wal) = &resources.wal {
            wal.set_paused(is_paused);
        }
    }

    /// Returns the node's value `name`, which the first call creates with `make`.
    pub(super) fn shared<T: Clone + Send + 'static, E: From<Error>>(
        &self,
        name: &str,
        make: impl FnOnce() -> Result<T, E>,
    ) -> Result<T, E> {
        let mut copy = None;
        let mut try_copy = |known: &dyn Any| {
            copy = known.downcast_ref::<T>().cloned();
            copy.is_some()
        };
        self.find_shared(name, type_name::<T>(), &mut try_copy)?;
        if let Some(known) = copy {
            return Ok(known);
        }

        let made = make()?;
        self.insert_shared(name, Box::new(made.clone()));
        Ok(made)
    }

    /// Passes the value `name`, if there is one, to `try_copy`. Fails if that returns `false`, which means that the
    /// value has another type.
    fn find_shared(
        &self,
        name: &str,
        type_name: &str,
        try_copy: &mut dyn FnMut(&dyn Any) -> bool,
    ) -> Result<()> {
        match self.resources.lock().shared.get(name) {
            Some(known) if !try_copy(&**known) => Err(Error::new(format!(
                "`{name}` is already open, and is not a `{type_name}`"
            ))),
            Some(_) | None => Ok(()),
        }
    }

    fn insert_shared(&self, name: &str, value: Box<dyn Any + Send>) {
        self.resources.lock().shared.insert(name.to_owned(), value);
    }

    /// Returns the name that `channel` has on the node's port, which embedded models share with the outer one.
    pub(super) fn qualified(&self, channel: &str) -> String {
        shard_name::qualify(self.shard, &self.unsharded(channel))
    }

    /// Returns the [qualified](Self::qualified) name that `channel` has in shard 0.
    pub(super) fn unsharded(&self, channel: &str) -> String {
        let outer = self
            .outer
            .as_ref()
            .filter(|outer| outer.shard == self.shard);
        match outer.filter(|_| channel != HEARTBEATS) {
            Some(outer) => outer.unsharded(&format!("{}.{channel}", self.model)),
            None => channel.to_owned(),
        }
    }

    pub(super) fn listener(&self, channel: &str) -> Result<Listener> {
        Ok(self
            .resources
            .lock()
            .channels
            .as_ref()
            .ok_or_else(|| self.ended())?
            .listener(&self.qualified(channel)))
    }

    /// Returns an address book for `channel` that follows the cluster's description. `receivers` has the process that
    /// each index stands for.
    pub(super) fn peers<K: Ord + Clone + Send + 'static>(
        &self,
        channel: &str,
        receivers: Vec<(K, usize)>,
    ) -> Peers<K> {
        let peers: Peers<K> = Peers::new();
        let book = peers.clone();
        let route = self.route(channel);
        let mut known = vec![None; receivers.len()];
        let mut update = move |addresses: &[Option<Address>]| {
            for ((index, process), known) in receivers.iter().zip(&mut known) {
                if addresses[*process] == *known {
                    continue;
                }
                known.clone_from(&addresses[*process]);
                match known {
                    Some(address) => drop(book.insert(index.clone(), route(address))),
                    None => drop(book.remove(index)),
                }
            }
        };
        update(&addresses(&self.cluster.nodes, &self.placement));
        self.resources.lock().address_books.push(Box::new(update));
        peers
    }

    /// Returns the addresses of the cluster's nodes, for a listener that recognizes their connections and certificates.
    pub(super) fn known_nodes(&self) -> Arc<Members> {
        let known = Arc::<Members>::default();
        let list = known.clone();
        let update = move |addresses: &[Option<Address>]| {
            list.set(BTreeSet::from_iter(addresses.iter().flatten().cloned()));
        };

        update(&addresses(&self.cluster.nodes, &self.placement));
        self.resources.lock().address_books.push(Box::new(update));
        known
    }

    /// Returns the position in the plan of each process that has one of the `ids`.
    fn positions<K: Data>(&self, ids: impl IntoIterator<Item = K>) -> Vec<(K, usize)> {
        let known: BTreeMap<_, _> = self
            .plan
            .processes
            .iter()
            .map(|process| &process.id)
            .zip(0..)
            .collect();
        ids.into_iter()
            .filter_map(|id| known.get(&id.to_value()).map(|position| (id, *position)))
            .collect()
    }

    pub(super) fn mailbox_config(&self, settings: &ResourceSettings) -> MailboxConfig {
        let config = self.cluster.settings.mailboxes.clone();
        MailboxConfig {
            model: self.identity,
            inbox_capacity: settings.capacity.unwrap_or(config.inbox_capacity),
            outbox_capacity: settings.capacity.unwrap_or(config.outbox_capacity),
            max_frame: settings.max_frame.unwrap_or(config.max_frame),
            ..config
        }
    }

    pub(super) fn drain(&self, mailboxes: &Arc<AnyMailboxes>) {
        let wait = |goal| {
            let mailboxes = mailboxes.clone();
            Box::new(move || {
                let mailboxes = mailboxes.clone();
                Box::pin(async move {
                    mailboxes.reach(goal).await;
                    mailboxes.acknowledged().await;
                }) as Boxed<()>
            })
        };
        let mut resources = self.resources.lock();
        resources.drains.push(wait(DrainGoal::Empty));
        resources.connection_waits.push(wait(DrainGoal::HandedOver));
    }

    /// Starts to send heartbeats to the detectors that connect to `port`.
    pub(super) fn monitor(&self, port: &Channels) -> Monitor {
        let settings = &self.cluster.settings;
        Monitor::on_port(
            port,
            HEARTBEATS,
            || self.known_nodes(),
            settings.failure_detector,
            &settings.mailboxes,
        )
    }

    /// Returns the node's failure detector `name`, which watches the nodes of the processes `ids`.
    pub(super) fn detector<K: Data>(
        &self,
        name: &str,
        ids: impl IntoIterator<Item = K>,
    ) -> Result<FailureDetector<K>> {
        // Nodes fail with all their shards, so the detector of shard 0 serves the others.
        let name = format!("the failure detector {}", self.unsharded(name));
        self.root().shared(&name, || {
            let peers = self.peers(HEARTBEATS, self.positions(ids));
            let settings = &self.cluster.settings;
            Ok(FailureDetector::watch_ports(
                &peers,
                settings.failure_detector,
                &settings.mailboxes,
            ))
        })
    }

    /// Makes `handle` available to the program as the handle of a process's `parameter`.
    pub(super) fn provide(&self, process: usize, parameter: &'static str, handle: impl Any + Send) {
        self.provide_boxed(process, parameter, Box::new(handle));
    }

    fn provide_boxed(&self, process: usize, parameter: &'static str, handle: Box<dyn Any + Send>) {
        self.resources
            .lock()
            .processes
            .entry(process)
            .or_default()
            .insert(parameter, handle);
    }

    /// Returns the handle of a process's `parameter`, or `None` if it has none of the type `T`.
    pub(super) fn provided<T: Clone + 'static>(
        &self,
        process: usize,
        parameter: &str,
    ) -> Option<T> {
        let mut copy = None;
        self.visit_handle(process, parameter, &mut |handle| {
            copy = handle.downcast_ref().cloned()
        });
        copy
    }

    fn visit_handle(&self, process: usize, parameter: &str, visit: &mut dyn FnMut(&dyn Any)) {
        let resources = self.resources.lock();
        let handles = resources.processes.get(&process);
        if let Some(handle) = handles.and_then(|handles| handles.get(parameter)) {
            visit(&**handle);
        }
    }

    /// Returns the error for a `parameter` that has no handle of the type `type_name`.
    fn missing_handle(&self, process: usize, parameter: &str, type_name: &str) -> Error {
        if self.resources.lock().channels.is_none() {
            return self.ended();
        }
        if self.is_front() && type_name.contains("Variable<") {
            return Error::new(format!(
                "`{parameter}` of `{}` has no `Variable` on a replicated node, because only the leader has its value: use \
                 `query`",
                self.plan.describe(process),
            ));
        }
        Error::new(format!(
            "`{parameter}` of `{}` has no handle of the type `{type_name}`: a `bind_` method must `provide` one, and the \
             queues of a client exist only after its `unpair_` method",
            self.plan.describe(process),
        ))
    }

    /// Returns the positions in the plan of this node's instances of the process declaration `name`.
    pub(super) fn instances(&self, name: &str) -> Vec<usize> {
        let is_instance = |position: &usize| {
            self.plan.processes[*position].name == name && self.is_local(*position)
        };
        (0..self.plan.processes.len()).filter(is_instance).collect()
    }

    /// Returns the position of the instance `id` of the process declaration `name`, if this node runs it.
    fn instance(&self, name: &str, id: &Value) -> Option<usize> {
        let mut processes = self.plan.processes.iter();
        let position = processes.position(|known| known.name == name && known.id == *id);
        position.filter(|position| self.is_local(*position))
    }

    /// Returns the error for the process `name(id)`, which this node does not run.
    fn not_local(&self, name: &str, id: &Value) -> Error {
        let local = (0..self.placement.len()).filter(|process| self.is_local(*process));
        let local = list(local.map(|process| self.plan.describe(process)));
        let node = &self.spec().name;
        Error::new(format!(
            "`{name}({id})` is not on the node `{node}`, which runs {local}"
        ))
    }
}

/// A handle to a node that runs a model whose constants have the type `C`. Clones refer to the same node.
pub struct NodeHandle<C> {
    pub(super) core: Arc<NodeCore>,
    constants: Arc<C>,
}

impl<C> Clone for NodeHandle<C> {
    fn clone(&self) -> Self {
        Self {
            core: self.core.clone(),
            constants: self.constants.clone(),
        }
    }
}

impl<C: Any + Send + Sync> NodeHandle<C> {
    pub(super) fn new(core: &Arc<NodeCore>) -> Self {
        Self {
            core: core.clone(),
            constants: typed(&core.cluster.constants),
        }
    }

    /// Returns the node's name, or that of this replica, such as `store.2`.
    #[must_use]
    pub fn name(&self) -> &str {
        self.core.title()
    }

    /// Returns `true` if the node's processes run here, as they always do unless it is replicated.
    ///
    /// A deposed leader learns of its successor late, so do not use this for mutual exclusion.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.core.running_core().is_some()
    }

    /// Returns the address at which peers reach the node.
    #[must_use]
    pub fn address(&self) -> &Address {
        &self.core.spec().address
    }

    /// Returns the values of the model's constants.
    #[must_use]
    pub fn constants(&self) -> &Arc<C> {
        &self.constants
    }

    /// Returns the ids of the members of open sets that this node can send to, in ascending order. Members that share a
    /// node with a fixed process are left out.
    #[must_use]
    pub fn members(&self) -> Vec<Value> {
        let core = self.core.running_core();
        let directory = core.and_then(|core| core.resources.lock().directory.clone());
        directory.map_or_else(Vec::new, |directory| directory.ids())
    }

    /// Returns the node's data directory, which may not exist yet.
    #[must_use]
    pub fn data(&self) -> &Path {
        self.core.data()
    }

    /// Parses one of the [program's own settings](NodeSpec::settings) for this node.
    ///
    /// # Errors
    /// Fails if the node has no setting `key`, or if its value is not a `T`.
    pub fn setting<T: FromStr<Err: Display>>(&self, key: &str) -> Result<T> {
        let name = self.name();
        let text = self.core.spec().settings.get(key).ok_or_else(|| {
            Error::new(format!("the node `{name}` has no setting `{key}`: add `settings.{key} = …` to its `[[node]]`"))
        })?;
        text.parse().map_err(|error| {
            Error::new(format!(
                "the setting `{key}` of `{name}` is {text:?}: {error}"
            ))
        })
    }

    /// Returns the handles of the node's instances of one process declaration. `H` is its generated handle type.
    #[must_use]
    pub fn processes<H: ProcessHandle<Constants = C>>(&self) -> Vec<H> {
        let positions = self.core.instances(H::NAME).into_iter();
        positions
            .map(|position| H::new(Process::new(&self.core, position)))
            .collect()
    }

    /// Returns the handle of the process `id`. `H` is the generated handle type of its declaration.
    ///
    /// # Errors
    /// Fails if the process is not on this node.
    pub fn process<H: ProcessHandle<Constants = C>>(&self, id: impl Into<H::Id>) -> Result<H> {
        let id = id.into().to_value();
        self.find(&id)
            .ok_or_else(|| self.core.not_local(H::NAME, &id))
    }

    pub(super) fn find<H: ProcessHandle<Constants = C>>(&self, id: &Value) -> Option<H> {
        let position = self.core.instance(H::NAME, id)?;
        Some(H::new(Process::new(&self.core, position)))
    }

    /// Returns the node's write-ahead log, which the first call opens. The node stops if the log fails, provided that
    /// the log was opened while the node started, or that the cluster has several fixed nodes.
    ///
    /// Open your own stored values in a binding or in a service's closure, not in its future. A starting node takes
    /// a value that is not open for [unused](super::Settings::discard).
    ///
    /// # Errors
    /// Fails if the log cannot be opened, if it has evidence of [lost data](super::Settings::lost_data), or if this is not
    /// shard 0.
    pub fn wal(&self) -> Result<Wal> {
        if self.core.shard > 0 {
            return Err(Error::new(
                "all shards share one log: take it from `shard(0)`, and put `shard_index()` in the names that you store",
            ));
        }
        identity::open_log(&self.core)
    }

    /// Returns the value that the processes of this node and shard share under `name`. The first call creates it with `make`.
    ///
    /// # Errors
    /// Fails if `make` fails, or if the value has another type.
    pub fn shared<T: Clone + Send + 'static>(
        &self,
        name: &str,
        make: impl FnOnce() -> Result<T, BoxError>,
    ) -> Result<T, BoxError> {
        self.core
            .shard_root()
            .shared(&format!("the shared value {name}"), make)
    }

    /// Makes the node wait at shutdown until the peers have taken the messages sent through `mailboxes`. The node does
    /// so by itself for the mailboxes that it opens.
    pub fn drain<K: Data, M: Message>(&self, mailboxes: &Mailboxes<K, M>) {
        self.core.drain(mailboxes.erased());
    }

    /// Stops every archetype of the node before its next step.
    pub fn stop(&self) {
        self.core.stop.stop();
    }

    /// Waits until the node stops.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn stopped(&self) {
        self.core.stop.stopped().await;
    }
}

/// The generated handle type of a process declaration, such as `ServerHandle` for `process (server \in Servers)`.
///
/// A handle dereferences to a [`Process`], and has a method for each parameter that the program can access.
pub trait ProcessHandle: Sized + Send + 'static {
    /// The type of the model's constants.
    type Constants: Any + Send + Sync;
    /// The type of the process's id.
    type Id: Data;
    /// The name of the process declaration.
    const NAME: &'static str;

    #[doc(hidden)]
    fn new(process: Process<Self::Constants, Self::Id>) -> Self;
}

/// A process on a node. `C` is the type of the model's constants, and `I` that of the process's id.
pub struct Process<C, I> {
    node: NodeHandle<C>,
    /// The position of the process in the plan.
    pub(super) position: usize,
    id: I,
    /// The variables that a query reads, which the first query of any clone looks up.
    pub(super) variables: Arc<OnceLock<QuerySource>>,
}

impl<C, I: Clone> Clone for Process<C, I> {
    fn clone(&self) -> Self {
        Self {
            node: self.node.clone(),
            position: self.position,
            id: self.id.clone(),
            variables: self.variables.clone(),
        }
    }
}

impl<C: Any + Send + Sync, I: Data> Process<C, I> {
    pub(super) fn new(core: &Arc<NodeCore>, position: usize) -> Self {
        let id = I::from_value(&core.plan.processes[position].id)
            .expect("the plan has the id that the model computed");
        Self {
            node: NodeHandle::new(core),
            position,
            id,
            variables: Arc::default(),
        }
    }

    /// Returns the id of the process, which the model calls `self`.
    #[must_use]
    pub fn id(&self) -> I {
        self.id.clone()
    }

    /// Returns the values of the model's constants.
    #[must_use]
    pub fn constants(&self) -> &Arc<C> {
        self.node.constants()
    }

    /// Returns the node that runs the process.
    #[must_use]
    pub fn node(&self) -> &NodeHandle<C> {
        &self.node
    }

    /// Takes the local state that the process had when it ended. `S` is the generated `State` of its archetype.
    ///
    /// Returns `None` if the process is still running or has failed, or if the state was already taken.
    #[must_use]
    pub fn final_state<S: 'static>(&self) -> Option<S> {
        self.node
            .core
            .provided::<Arc<FinalState<S>>>(self.position, FINAL_STATE)?
            .take()
    }

    /// Returns the handle of the archetype's `parameter`, such as one that a binding has
    /// [provided](BindContext::provide).
    ///
    /// # Errors
    /// Fails if the parameter has no handle of the type `T`, or if the node has ended. The first call for a
    /// [`Variable`](super::Variable) also fails if the log cannot flush its last write.
    pub fn handle<T: Clone + 'static>(&self, parameter: &str) -> Result<T> {
        let core = &self.node.core;
        let handle = core
            .provided(self.position, parameter)
            .ok_or_else(|| core.missing_handle(self.position, parameter, type_name::<T>()))?;
        core.retain_versions(self.position, parameter)?;
        Ok(handle)
    }
}

/// The names and settings of the parameter that is being bound.
#[derive(Clone)]
pub(super) struct Target {
    pub(super) process: usize,
    /// The parameter's name in the model.
    pub(super) parameter: &'static str,
    /// The `NAME` of the parameter's `bind_NAME` method.
    pub(super) binding: &'static str,
    /// The global variable that the process passes, or `None` if it passes an expression.
    pub(super) variable: Option<&'static str>,
    /// `true` if all parameters over the variable must have the same settings.
    pub(super) is_joint: bool,
    /// `true` if the parameter is a plain variable that survives a crash in the model.
    pub(super) is_durable: bool,
}

impl Target {
    /// Returns the name of the channel on which the resource communicates.
    pub(super) fn channel(&self) -> &'static str {
        self.variable.unwrap_or(self.binding)
    }

    /// Returns the names under which the cluster may configure the resource, the most specific first.
    pub(super) fn setting_names(&self) -> impl Iterator<Item = &'static str> + use<> {
        [self.binding, self.parameter, self.channel()]
            .into_iter()
            .skip(if self.is_joint { 2 } else { 0 })
    }

    pub(super) fn settings(&self, core: &NodeCore) -> ResourceSettings {
        let all = &core.cluster.settings.resources;
        self.setting_names()
            .find_map(|name| all.get(name))
            .cloned()
            .unwrap_or_default()
    }

    /// Returns the size in bytes of the largest request. Unless the parameter has a limit, a request may be as large as
    /// the messages for which any link is configured, because it could travel on any of them.
    pub(super) fn request_limit(&self, core: &NodeCore) -> SizeLimit {
        let settings = &core.cluster.settings;
        let link_limit = |variable: &&str| {
            let link = settings
                .resources
                .get(*variable)
                .cloned()
                .unwrap_or_default();
            let max_frame = link.max_frame.unwrap_or(settings.mailboxes.max_frame);
            link.max_message.unwrap_or(MAX_REQUEST).max(max_frame)
        };

        let of_links = core.plan.links.keys().map(link_limit).max();
        let of_parameter = self.settings(core).max_message;
        SizeLimit {
            bytes: Some(of_parameter.or(of_links).unwrap_or(MAX_REQUEST)),
            is_explicit: of_parameter.is_some(),
        }
    }
}

/// The argument of a `bind_` method's closure: the [`Process`] whose parameter is being bound, and the means to build a
/// resource from the node's port and log.
pub struct BindContext<C, I> {
    pub(super) process: Process<C, I>,
    pub(super) target: Target,
}

impl<C, I> Deref for BindContext<C, I> {
    type Target = Process<C, I>;

    fn deref(&self) -> &Process<C, I> {
        &self.process
    }
}

impl<C: Any + Send + Sync, I: Data> BindContext<C, I> {
    fn core(&self) -> &NodeCore {
        &self.process.node.core
    }

    /// Returns the cluster's settings for this resource.
    #[must_use]
    pub fn settings(&self) -> ResourceSettings {
        self.target.settings(self.core())
    }

    /// Makes `handle` available as [`Process::handle`], under the name of the parameter.
    pub fn provide<T: Clone + Send + 'static>(&self, handle: T) {
        self.core()
            .provide(self.target.process, self.target.parameter, handle);
    }

    /// Returns a queue that the process reads. Its `InputSender` becomes the [handle](Process::handle) of the
    /// parameter.
    ///
    /// # Errors
    /// Never fails. The result has the type that a `bind_` method expects, as in `.bind_wish(BindContext::input)`.
    pub fn input<T: Data>(&self) -> Result<Input<T>, BoxError> {
        let (sender, queue) = resource::input(self.settings().capacity.unwrap_or(CAPACITY));
        self.provide(sender.with_limit(self.target.request_limit(self.core())));
        Ok(queue)
    }

    /// Returns a queue that the process writes. Its `OutputReceiver` becomes the [handle](Process::handle) of the
    /// parameter.
    ///
    /// # Errors
    /// Never fails. The result has the type that a `bind_` method expects, as in `.bind_told(BindContext::output)`.
    pub fn output<T: Data>(&self) -> Result<Output<T>, BoxError> {
        let (queue, receiver) = resource::output(self.settings().capacity.unwrap_or(CAPACITY));
        self.provide(receiver);
        Ok(queue)
    }

    /// Returns the node's mailboxes for the parameter's variable, with the inboxes that its processes read.
    ///
    /// # Errors
    /// Fails if the mailboxes cannot be opened, if they are open with other types or another delivery, or if the
    /// process reads an inbox that is on another node.
    pub fn mailboxes<K: Data, M: Data>(&self, delivery: Delivery) -> Result<Mailboxes<K, M>> {
        self.open_mailboxes(delivery, false)
    }

    /// Returns reliable [mailboxes](Self::mailboxes) whose inboxes have the order of a single queue, because
    /// [sends are synchronous](crate::resource::MailboxesBuilder::synchronous).
    ///
    /// The messages for a process that has terminated are discarded, also after its node has exited.
    ///
    /// # Errors
    /// Fails in the same cases as [`mailboxes`](Self::mailboxes).
    pub fn synchronous_mailboxes<K: Data, M: Data>(&self) -> Result<Mailboxes<K, M>> {
        self.open_mailboxes(Delivery::Reliable, true)
    }

    fn open_mailboxes<K: Data, M: Data>(
        &self,
        delivery: Delivery,
        is_synchronous: bool,
    ) -> Result<Mailboxes<K, M>> {
        let core = self.core();
        if let Err(problem) = core.check_inboxes(&self.target, |index| K::from_value(index).is_ok())
        {
            if is_synchronous {
                return Err(problem);
            }
            // The process may never reach that read, and a released program then runs without the inbox.
            host::log_warning(&format!(
                "`{}`: {problem}",
                core.plan.describe(self.target.process)
            ));
        }

        let variable = self.target.channel();
        let mailboxes = core.mailboxes(variable, delivery, is_synchronous, &self.settings())?;
        if is_synchronous {
            exits::watch(&self.process.node.core, variable, mailboxes.erased())?;
        }
        Ok(mailboxes)
    }

    /// Returns a failure detector for the processes `ids`.
    ///
    /// # Errors
    /// Fails if the parameter's variable already has a detector with another index type.
    pub fn detector<K: Data>(
        &self,
        ids: impl IntoIterator<Item = K>,
    ) -> Result<FailureDetector<K>> {
        self.core().detector(self.target.channel(), ids)
    }

    /// Returns a listener for the connections that reach the node's port through [`peers`](Self::peers). A node has one
    /// such listener for each variable, so share the resource with [`NodeHandle::shared`] among several processes.
    ///
    /// # Errors
    /// Fails if the node has ended.
    pub fn listener(&self) -> Result<Listener> {
        self.core().listener(self.target.channel())
    }

    /// Returns the addresses of the [listeners](Self::listener) on the nodes of the processes `ids`.
    pub fn peers<K: Data>(&self, ids: impl IntoIterator<Item = K>) -> Peers<K> {
        self.core()
            .peers(self.target.channel(), self.core().positions(ids))
    }

    /// Returns the cluster's network settings for this resource, with the identity of the model and its constants.
    #[must_use]
    pub fn mailbox_config(&self) -> MailboxConfig {
        self.core().mailbox_config(&self.settings())
    }
}
