//! The options of one node of a cluster, and its start from them. `main` and `spawn` share both.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::arguments::parse_node;
use super::http::HttpServer;
use crate::deploy::Member;
use crate::deploy::cluster::{AnyCluster, NodeSpec, file};
use crate::deploy::definition::Definition;
use crate::deploy::error::{Error, Result, list};
use crate::deploy::node::NodeCore;
use crate::deploy::running::Tasks;
use crate::deploy::wiring::Console;
use crate::host::Address;
use crate::value::{Data, Value};

/// The options of the node that [`Deployment::spawn`](crate::deploy::Deployment::spawn) starts. Each method stands for
/// a flag of [`main`](crate::deploy::Deployment::main).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[must_use]
#[non_exhaustive]
pub struct NodeOptions {
    pub(super) cluster: Option<PathBuf>,
    pub(super) node: Option<String>,
    pub(super) join: Option<Join>,
    pub(super) data: Option<PathBuf>,
    pub(super) metrics: Option<SocketAddr>,
    pub(super) remedies: Remedies,
}

/// The identity of a new member of an open set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Join {
    pub(super) contact: Address,
    pub(super) id: Value,
    pub(super) process: Option<String>,
    pub(super) address: Option<Address>,
}

/// The flags with which an operator lets a failed or waiting node continue.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Remedies {
    pub(super) set_aside: Vec<String>,
    pub(super) accept_loss: Vec<String>,
    pub(super) accept_change: Vec<String>,
    pub(super) is_new: bool,
}

impl Remedies {
    pub(super) fn apply(&self, cluster: &mut AnyCluster) {
        cluster.settings.set_aside.clone_from(&self.set_aside);
        cluster.settings.accept_loss.clone_from(&self.accept_loss);
        cluster
            .settings
            .accept_change
            .clone_from(&self.accept_change);
        cluster.settings.is_new = self.is_new;
    }
}

impl NodeOptions {
    /// Selects a node of the cluster file at `path`: the one that [`node`](Self::node) or `MPCAL_NODE` names, or else
    /// the one that is named like this machine.
    pub fn cluster(path: impl Into<PathBuf>) -> Self {
        Self::default().cluster_file(path)
    }

    /// Describes the new member `id` of an open set, which joins through the node at `contact`.
    pub fn join(contact: impl Into<Address>, id: impl Data) -> Self {
        let join = Join {
            contact: contact.into(),
            id: id.to_value(),
            process: None,
            address: None,
        };
        Self {
            join: Some(join),
            ..Self::default()
        }
    }

    /// Parses the flags with which `main` runs one node, without the program's name. The remedies that a node's errors
    /// give, such as `--accept-loss`, then work for your program too.
    ///
    /// # Errors
    /// Fails if a flag is wrong, or if the flags select another command, such as `--status`, which only `main` has.
    pub fn parse(arguments: impl IntoIterator<Item = impl Into<OsString>>) -> Result<Self> {
        Self::parse_all(arguments.into_iter().map(Into::into).collect())
    }

    fn parse_all(arguments: Vec<OsString>) -> Result<Self> {
        parse_node(arguments.into_iter())
    }

    /// Sets the cluster file. A member that joins takes only its secret, its TLS and its own settings from it.
    pub fn cluster_file(mut self, path: impl Into<PathBuf>) -> Self {
        self.cluster = Some(path.into());
        self
    }

    /// Sets the name of the node in the cluster file, or that of one of its replicas, such as `store.2`.
    pub fn node(mut self, name: impl Into<String>) -> Self {
        self.node = Some(name.into());
        self
    }

    /// Sets the directory of the node's log.
    pub fn data(mut self, directory: impl Into<PathBuf>) -> Self {
        self.data = Some(directory.into());
        self
    }

    /// Sets the address of the node's HTTP port for metrics, probes and status.
    pub fn metrics(mut self, address: SocketAddr) -> Self {
        self.metrics = Some(address);
        self
    }

    /// Sets the address at which peers reach a member that joins. The default is a free port.
    pub fn address(mut self, address: impl Into<Address>) -> Self {
        if let Some(join) = &mut self.join {
            join.address = Some(address.into());
        }
        self
    }

    /// Sets the process declaration of a member that joins, which is needed if the model has several open sets.
    pub fn process(mut self, name: impl Into<String>) -> Self {
        if let Some(join) = &mut self.join {
            join.process = Some(name.into());
        }
        self
    }

    /// [Accepts the loss](crate::deploy::Settings::accept_loss) of data to which a node's error has given `id`.
    pub fn accept_loss(mut self, id: &str) -> Self {
        self.remedies.accept_loss.push(id.to_ascii_lowercase());
        self
    }

    /// [Accepts the change](crate::deploy::Settings::accept_change) of constants or processes to which a node's error has
    /// given `id`.
    pub fn accept_change(mut self, id: &str) -> Self {
        self.remedies.accept_change.push(id.to_ascii_lowercase());
        self
    }

    /// Declares that the node [has never run](crate::deploy::Settings::is_new), as `--new` does.
    pub fn new_node(mut self) -> Self {
        self.remedies.is_new = true;
        self
    }

    /// [Sets aside](crate::deploy::Settings::set_aside) the durable message to which a node's error has given `id`.
    pub fn set_aside(mut self, id: &str) -> Self {
        self.remedies.set_aside.push(id.to_ascii_lowercase());
        self
    }

    /// Returns the cluster file that lists this node, or `None` for a member that joins.
    pub(super) fn own_file(&self) -> Option<&Path> {
        self.cluster.as_deref().filter(|_| self.join.is_none())
    }
}

/// A started node with its HTTP server.
pub(super) struct StartedNode {
    pub(super) tasks: Tasks,
    http: Option<HttpServer>,
}

impl StartedNode {
    /// Releases the node's resources and its HTTP port.
    pub(super) async fn close(self) {
        drop(self.tasks);
        if let Some(http) = self.http {
            http.close().await;
        }
    }
}

impl Definition {
    pub(super) async fn start_node(
        &self,
        options: &NodeOptions,
        console: Option<&Console>,
    ) -> Result<StartedNode> {
        let (mut cluster, name) = self.locate(options).await?;
        options.remedies.apply(&mut cluster);

        let seat = cluster.seat(&name)?;
        let endpoint = cluster.nodes[seat.node].endpoint(seat.replica);
        #[cfg(feature = "tls")]
        cluster
            .settings
            .mailboxes
            .check_certificate(&endpoint.address);

        let http = match options.metrics.or(endpoint.metrics) {
            Some(address) => Some(HttpServer::start(address).await?),
            None => None,
        };

        let slot = http.as_ref().map(|http| http.node.clone());
        let publish = move |core: &Arc<NodeCore>| {
            if let Some(slot) = &slot {
                slot.get_or_init(|| Arc::downgrade(core));
            }
        };
        let tasks = self.start_observed(cluster, &name, console, None, Box::new(publish));
        Ok(StartedNode {
            tasks: tasks.await?,
            http,
        })
    }

    /// Returns the cluster, and the name of this node in it.
    async fn locate(&self, options: &NodeOptions) -> Result<(AnyCluster, String)> {
        let Some(join) = &options.join else {
            let missing = || Error::new("the node needs a cluster file, or a contact to join");
            let mut cluster = self.load(options.own_file().ok_or_else(missing)?)?;
            let name = options
                .node
                .clone()
                .map_or_else(|| own_name(&cluster), Ok)?;

            let seat = cluster.seat(&name)?;
            let spec = &mut cluster.nodes[seat.node];
            *spec = spec.as_seen_by(seat.replica);
            spec.data = options.data.clone().or(spec.data.take());
            return Ok((cluster, name));
        };

        let mut member = Member::new(join.contact.clone(), join.id.clone());
        member.process.clone_from(&join.process);
        member.address.clone_from(&join.address);
        if let Some(path) = &options.cluster {
            member.settings = file::load_settings(path)?;
        }
        if let Some(data) = &options.data {
            member.settings.data.clone_from(data);
        }

        let cluster = self.discover(&member).await?;
        let name = cluster.nodes[0].name.clone();
        Ok((cluster, name))
    }
}

/// Returns the node's name from `MPCAL_NODE`, or else the node or replica that is named like this machine.
fn own_name(cluster: &AnyCluster) -> Result<String> {
    if let Some(name) = std::env::var_os("MPCAL_NODE").filter(|name| !name.is_empty()) {
        return Ok(name.to_string_lossy().into_owned());
    }
    let from_kernel = || std::fs::read_to_string("/proc/sys/kernel/hostname").ok();
    let host = std::env::var("HOSTNAME")
        .ok()
        .or_else(from_kernel)
        .or_else(|| std::env::var("COMPUTERNAME").ok());
    let host = host.as_deref().unwrap_or_default().trim();
    let named = |wanted: &str| {
        cluster
            .names()
            .find(|name| name.eq_ignore_ascii_case(wanted))
    };
    let short_name = |host: &str| {
        host.split('.')
            .next()
            .unwrap_or_default()
            .to_ascii_lowercase()
    };
    let replicas = cluster
        .nodes
        .iter()
        .filter(|node| node.address.is_replicated());
    let mut replicas = Vec::from_iter(replicas.flat_map(NodeSpec::endpoints));
    replicas.retain(|replica| short_name(&replica.address.host()) == short_name(host));
    let node = named(host).or_else(|| named(host.split('.').next()?));
    if let [only] = &replicas[..] {
        return match node.filter(|name| cluster.seat(name).is_ok()) {
            None => Ok(only.name.clone()),
            Some(name) => Err(Error::new(format!(
                "both `{name}` and `{}` belong on this host: pass `--node` or set `MPCAL_NODE`",
                only.name
            ))),
        };
    }

    node.map(str::to_owned).ok_or_else(|| {
        let nodes = list(cluster.nodes.iter().flat_map(NodeSpec::replica_names));
        Error::new(format!(
            "no node is named like this host, `{host}`: pass `--node` or set `MPCAL_NODE` to one of {nodes}"
        ))
    })
}
