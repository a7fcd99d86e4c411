//! The description of a cluster: its constants, its nodes and the settings of its resources.

#[cfg(feature = "deploy")]
pub(super) mod file;
mod replicas;

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

pub use self::replicas::ReplicaSpec;
pub(super) use self::replicas::Seat;
use super::choices::GivenValues;
use super::error::{Error, Result, list};
use super::model::{AnyConstants, typed};
use crate::host::{self, Address};
use crate::resource::{FailureDetectorConfig, MailboxConfig, is_loopback};
use crate::step_log::StepLog;
use crate::value::{Data, Value};
use crate::wal::WalConfig;

/// The longest time for which a starting node waits for the addresses of its own host name.
const RESOLVE_TIME: Duration = Duration::from_secs(2);

/// The description of a cluster that runs a model whose constants have the type `C`. All nodes use the same one.
///
/// [`Deployment::loopback`](super::Deployment::loopback) lays out a cluster on this machine, and `Deployment::load`
/// reads one from a cluster file.
pub struct Cluster<C: ?Sized> {
    /// The values of the model's constants.
    pub constants: Arc<C>,
    /// The nodes.
    pub nodes: Vec<NodeSpec>,
    /// The settings that all nodes share.
    pub settings: Settings,
    pub(super) step_logs: Option<Arc<StepLogs>>,
}

type StepLogs = dyn Fn(&str) -> io::Result<StepLog> + Send + Sync;

/// A cluster whose type of constants is erased, so that most of a deployment is compiled once for all models.
pub(super) type AnyCluster = Cluster<dyn Any + Send + Sync>;

/// The description of one node, which is one operating-system process with one port, or one for each of its replicas.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct NodeSpec {
    /// The node's name, which consists of ASCII letters, digits, `-`, `_` and `.`. The node's log is `NAME.wal`.
    pub name: String,
    /// The address at which peers reach the node. A host name is resolved for each connection.
    ///
    /// A node is replicated if this is [the address of several replicas](Address::of_replicas).
    pub address: Address,
    /// The address on which the node listens. By default, this is `address` if that has an IP address or a name that
    /// resolves only to loopback, and otherwise the port of `address` on all IPv4 interfaces.
    pub listen: Option<SocketAddr>,
    /// The ids of the processes that the node runs. A string also selects the model value of that name, the id that
    /// prints as the string, or else all instances of the process declaration of that name.
    pub processes: Vec<Value>,
    /// The node's data directory, if it differs from the [cluster's](Settings::data).
    pub data: Option<PathBuf>,
    /// The address on which `main` and `spawn` serve metrics, probes and the status over HTTP.
    pub metrics: Option<SocketAddr>,
    /// The program's own settings, which it reads with [`NodeHandle::setting`](super::NodeHandle::setting).
    pub settings: BTreeMap<String, String>,
    /// The keys in which the replicas differ from the node, in the order of their addresses. The list may end early.
    pub replicas: Vec<ReplicaSpec>,
}

/// The settings that all nodes of a cluster share.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Settings {
    /// The directory of the nodes' write-ahead logs, which is created when a node needs it. Default: `data`.
    pub data: PathBuf,
    /// The time that a stopping node waits for its peers to take the messages that it has sent. Default: 5 s.
    pub drain: Duration,
    /// The time that a node whose processes have terminated waits for receivers that it has never reached, before it
    /// starts to drain. It fails if its durable messages, its reliable messages or the work of its library resources
    /// make no progress for this long. Default: 60 s.
    pub peer_wait: Duration,
    /// The ids of durable messages that no process is to receive. The error of a failed step gives these ids.
    ///
    /// A node moves each such message to the directory `NAME.set-aside` beside its log.
    pub set_aside: Vec<String>,
    /// The names of stored values that a starting node deletes if it does not use them. A name covers its parts in all
    /// shards: `sold` covers `sold[1]`. Any other unused value keeps the node from starting.
    pub discard: Vec<String>,
    /// The reaction of a node that returns without its log. `None`, the default, means [`LostData::Stop`].
    pub lost_data: Option<LostData>,
    /// The ids of the losses of data that the operator accepts, as given in a node's error. That node then runs
    /// with the state that it has. An id covers no later loss.
    pub accept_loss: Vec<String>,
    /// The ids of the changes to a node's constants or processes that the operator accepts, as given in the node's error.
    /// An id covers no other change.
    pub accept_change: Vec<String>,
    /// `true` if the operator knows that the starting node has never run. It then does not wait for its peers to confirm
    /// that. A node whose log shows that it has run refuses to start with this setting. Default: `false`.
    pub is_new: bool,
    /// `true` if a node accepts peers that run another version of the model, for a rolling upgrade. Default: `false`.
    pub accept_other_versions: bool,
    /// `true` if a node serves the values of its variables in its status, on request. Default: `false`.
    pub expose_variables: bool,
    /// The number of independent instances of the model that run on the nodes, up to 16,384. They share each node's
    /// threads, connections and log. Default: 1.
    pub shards: usize,
    /// The maximum number of members of open sets that are connected at one time. Default: 256.
    pub max_members: usize,
    /// The time without a leader after which the replicas of a node elect another. Default: 300 ms.
    pub election_timeout: Duration,
    /// The settings of all links, including the secret and TLS. The model determines `delivery` and `model`.
    pub mailboxes: MailboxConfig,
    /// The settings of the write-ahead logs.
    pub log: WalConfig,
    /// The settings of heartbeats.
    pub failure_detector: FailureDetectorConfig,
    /// The settings of single resources. A key is the name of a parameter or variable, or the `NAME` of a
    /// `bind_NAME` method. Links and leases are configured by variable only, because all their ends must agree.
    pub resources: BTreeMap<String, ResourceSettings>,
    pub(super) initial: GivenValues,
}

/// The reaction of a node that returns without its log. A node with an old copy of its log always stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum LostData {
    /// The node fails, and its peers refuse it, until the operator restores its log or
    /// [accepts the loss](Settings::accept_loss). A node with an empty directory therefore takes no step until each peer
    /// that may keep a log has confirmed that it is [new](Settings::is_new).
    Stop,
    /// The node warns once, and continues from its initial values. Check the model with `verify --lost-disks` first.
    Continue,
}

/// The settings of one resource. A field that is `None` has its default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ResourceSettings {
    /// The duration of a timer or lease. Default: 1 s for a timer, and 2 s for a lease.
    pub duration: Option<Duration>,
    /// The upper limit of a random time that is added to a timer's duration whenever it starts. Default: 0.
    pub jitter: Option<Duration>,
    /// The percentage by which one node's clock may run faster than another's during a lease. Default: 10.
    pub drift_percent: Option<u32>,
    /// The time after which a call is given up. Default: 10 s.
    pub timeout: Option<Duration>,
    /// The maximum number of calls that a node has in progress. Default: 64.
    pub concurrency: Option<u32>,
    /// The number of messages that a link holds for each sender, or of queued requests or replies. Default: 1,024.
    pub capacity: Option<usize>,
    /// The maximum size of a link's frames in bytes. Default: that of [`Settings::mailboxes`].
    pub max_frame: Option<usize>,
    /// The maximum size of a request in bytes. `Requests` default to the largest value of any link, and a link to 64 MiB.
    ///
    /// A link carries the messages that a model builds from requests up to 1 GiB, or up to this size if it is larger.
    pub max_message: Option<usize>,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            data: "data".into(),
            drain: Duration::from_secs(5),
            peer_wait: Duration::from_secs(60),
            set_aside: Vec::new(),
            discard: Vec::new(),
            lost_data: None,
            accept_loss: Vec::new(),
            accept_change: Vec::new(),
            is_new: false,
            accept_other_versions: false,
            expose_variables: false,
            shards: 1,
            max_members: 256,
            election_timeout: Duration::from_millis(300),
            mailboxes: MailboxConfig::default(),
            log: WalConfig::default(),
            failure_detector: FailureDetectorConfig::default(),
            resources: BTreeMap::new(),
            initial: GivenValues::default(),
        }
    }
}

impl Settings {
    /// Returns `true` if a node that has lost its log runs on from its initial values.
    pub(super) fn tolerates_loss(&self) -> bool {
        self.lost_data == Some(LostData::Continue)
    }

    /// Returns `true` if peers must authenticate, with a secret or a certificate.
    pub(super) fn is_protected(&self) -> bool {
        self.mailboxes.is_protected()
    }
}

impl NodeSpec {
    /// Describes the node `name`, which peers reach at `address` and which runs the processes with the given ids.
    pub fn new(
        name: impl Into<String>,
        address: impl Into<Address>,
        processes: impl IntoIterator<Item = impl Data>,
    ) -> Self {
        Self {
            name: name.into(),
            address: address.into(),
            listen: None,
            processes: processes.into_iter().map(|id| id.to_value()).collect(),
            data: None,
            metrics: None,
            settings: BTreeMap::new(),
            replicas: Vec::new(),
        }
    }

    /// Returns the address that the node binds, or `None` if that depends on a host name.
    pub(super) fn listen_address(&self) -> Option<SocketAddr> {
        self.listen.or_else(|| self.address.socket_addr())
    }

    /// Returns the address that the node binds. For a host name, that is loopback if the name has no other addresses,
    /// and otherwise all IPv4 interfaces, because the name may move or resolve only later.
    pub(super) async fn resolve_listen_address(&self) -> SocketAddr {
        if let Some(address) = self.listen_address() {
            return address;
        }
        let (host, port) = (self.address.host(), self.address.port());
        if host.eq_ignore_ascii_case("localhost") {
            return (Ipv4Addr::LOCALHOST, port).into();
        }

        let resolved = host::timeout(RESOLVE_TIME, self.address.resolve()).await;
        let sockets = resolved.ok().and_then(io::Result::ok).unwrap_or_default();
        let is_local = sockets.iter().copied().all(is_loopback);
        let Some(socket) = sockets.into_iter().min().filter(|_| is_local) else {
            return (Ipv4Addr::UNSPECIFIED, port).into();
        };

        // Many systems map the machine's own name to loopback, while other machines resolve it differently.
        host::log_warning(&format!(
            "`{host}` resolves only to loopback, so the node `{}` listens on {socket}: set `listen` if it has peers on \
             other machines",
            self.name
        ));
        socket
    }
}

/// Returns the node name that consists of `prefix` and the letters and digits of `id`, such as `server-1`.
pub(super) fn name_with_id(prefix: &str, id: &Value) -> String {
    let id = id.to_string();
    let words = id
        .split(|c: char| !c.is_ascii_alphanumeric())
        .filter(|word| !word.is_empty());
    words.fold(prefix.to_owned(), |name, word| format!("{name}-{word}"))
}

impl<C> Cluster<C> {
    /// Describes a cluster of `nodes` with the default settings.
    pub fn new(constants: impl Into<Arc<C>>, nodes: impl IntoIterator<Item = NodeSpec>) -> Self {
        let nodes = nodes.into_iter().collect();
        Self {
            constants: constants.into(),
            nodes,
            settings: Settings::default(),
            step_logs: None,
        }
    }
}

impl<C: ?Sized> Cluster<C> {
    /// Sets the [data directory](Settings::data).
    #[must_use]
    pub fn data(mut self, directory: impl Into<PathBuf>) -> Self {
        self.settings.data = directory.into();
        self
    }

    /// Changes the [settings of the resource](Settings::resources) `name`.
    #[must_use]
    pub fn resource(mut self, name: &str, change: impl FnOnce(&mut ResourceSettings)) -> Self {
        change(self.settings.resources.entry(name.to_owned()).or_default());
        self
    }

    /// Sets the duration of the timer or lease `name`.
    #[must_use]
    pub fn timer(self, name: &str, duration: Duration) -> Self {
        self.resource(name, |settings| settings.duration = Some(duration))
    }

    /// Merges all nodes that list one of the `processes` into the first of them, and calls that node `name`.
    #[must_use]
    pub fn colocate(mut self, name: &str, processes: impl IntoIterator<Item = impl Data>) -> Self {
        let ids: Vec<_> = processes.into_iter().map(|id| id.to_value()).collect();
        let is_affected = |node: &NodeSpec| node.processes.iter().any(|id| ids.contains(id));
        if let Some(first) = self.nodes.iter().position(is_affected) {
            let others = self.nodes.extract_if(first + 1.., |node| is_affected(node));
            let moved: Vec<_> = others.flat_map(|node| node.processes).collect();
            self.nodes[first].processes.extend(moved);
            name.clone_into(&mut self.nodes[first].name);
        }
        self
    }

    /// Names each node `PREFIX-ID`, after the id of its first process. The name of a node is also that of its log.
    #[must_use]
    pub fn name_nodes(mut self, prefix: &str) -> Self {
        for node in &mut self.nodes {
            if let Some(id) = node.processes.first() {
                node.name = name_with_id(prefix, id);
            }
        }
        self
    }

    /// Makes each node record its steps for trace validation. `open` receives the node's name whenever the node starts.
    /// For a replicated node, it is called whenever a replica takes over, with a name such as `store-epoch-3`.
    ///
    /// By default, steps are recorded only if the environment variable `MPCAL_STEP_LOG` names a directory.
    #[must_use]
    pub fn record_steps(
        mut self,
        open: impl Fn(&str) -> io::Result<StepLog> + Send + Sync + 'static,
    ) -> Self {
        self.step_logs = Some(Arc::new(open));
        self
    }

    /// Returns the names of the nodes.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.nodes.iter().map(|node| node.name.as_str())
    }

    /// Returns the name of the node that lists the process `id`.
    ///
    /// # Errors
    /// Fails if no node lists the id.
    pub fn node_of(&self, id: impl Data) -> Result<&str> {
        let id = id.to_value();
        let node = self.nodes.iter().find(|node| node.processes.contains(&id));
        node.map(|node| node.name.as_str())
            .ok_or_else(|| Error::new(format!("no node runs the process {id}")))
    }

    /// Returns the position of the node `name` in `nodes`.
    pub(super) fn position(&self, name: &str) -> Result<usize> {
        position(&self.nodes, name)
    }
}

/// Returns the position of the node `name` in `nodes`.
pub(super) fn position(nodes: &[NodeSpec], name: &str) -> Result<usize> {
    let found = nodes.iter().position(|node| node.name == name);
    found.ok_or_else(|| {
        let names = list(nodes.iter().map(|node| &node.name));
        Error::new(format!("there is no node `{name}`; the nodes are {names}"))
    })
}

impl AnyCluster {
    /// Describes a cluster of `nodes` with the default settings.
    pub(super) fn of(constants: AnyConstants, nodes: Vec<NodeSpec>) -> Self {
        Self {
            constants,
            nodes,
            settings: Settings::default(),
            step_logs: None,
        }
    }
}

impl<C: Any + Send + Sync> Cluster<C> {
    pub(super) fn erased(&self) -> AnyCluster {
        self.with_constants(self.constants.clone() as AnyConstants)
    }

    pub(super) fn typed(erased: AnyCluster) -> Self {
        Self {
            constants: typed(&erased.constants),
            nodes: erased.nodes,
            settings: erased.settings,
            step_logs: erased.step_logs,
        }
    }
}

impl<C: ?Sized> Cluster<C> {
    fn with_constants<D: ?Sized>(&self, constants: Arc<D>) -> Cluster<D> {
        let (nodes, settings) = copy(&self.nodes, &self.settings);
        Cluster {
            constants,
            nodes,
            settings,
            step_logs: self.step_logs.clone(),
        }
    }
}

/// Clones the parts of a cluster. Their derived `clone` methods would be compiled in each crate that calls them.
fn copy(nodes: &[NodeSpec], settings: &Settings) -> (Vec<NodeSpec>, Settings) {
    (nodes.to_vec(), settings.clone())
}

impl<C: ?Sized> Clone for Cluster<C> {
    fn clone(&self) -> Self {
        self.with_constants(self.constants.clone())
    }
}

impl<C: fmt::Debug + ?Sized> fmt::Debug for Cluster<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            constants,
            nodes,
            settings,
            ..
        } = self;
        f.debug_struct("Cluster")
            .field("constants", constants)
            .field("nodes", nodes)
            .field("settings", settings)
            .finish()
    }
}
