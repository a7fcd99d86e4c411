//! The configuration of a node, and its validation.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use mpcal_runtime::host::{Address, Channels, Listener};
use mpcal_runtime::resource::{AcceptedCredentials, MailboxConfig, Secret};

use crate::error::{Error, Result};

const MIN_SECRET_BYTES: usize = 16;

/// The configuration of a node: its id, its data directory and its peers.
///
/// An id is a positive number that names one data directory forever. An address has the form `host:port`. Invalid
/// settings are reported when the node starts.
#[must_use]
pub struct Config {
    id: u64,
    directory: PathBuf,
    addresses: Vec<(u64, String)>,
    founders: Vec<u64>,
    assumes_new: bool,
    is_first_start: bool,
    election_timeout: Duration,
    request_timeout: Duration,
    snapshot_bytes: u32,
    pub(crate) is_embedded: bool,
    pub(crate) port: Port,
    pub(crate) mailboxes: MailboxConfig,
}

/// The source of a node's inbound connections.
pub(crate) enum Port {
    OwnAddress,
    Listener(Listener),
    Channel(Channels, String),
}

/// The validated settings, which all groups of a node share.
pub(crate) struct Settings {
    pub id: i64,
    pub directory: PathBuf,
    pub addresses: BTreeMap<i64, Address>,
    pub founders: Vec<u64>,
    /// `true` if a group without data is new.
    pub assumes_new: bool,
    /// `true` if no group may have data from an earlier start.
    pub is_first_start: bool,
    /// `true` if the node stores the log of a generated node, which reports the problems and whose steps are the model's.
    pub is_embedded: bool,
    pub election_timeout: Duration,
    pub request_timeout: Duration,
    pub snapshot_bytes: i64,
}

impl Config {
    /// Configures a cluster of one node, which has the id 1 and opens no port.
    ///
    /// To add members later, restart the node with `Config::member(1, directory, [(1, address)])`.
    pub fn single(directory: impl Into<PathBuf>) -> Self {
        Self {
            id: 1,
            directory: directory.into(),
            addresses: Vec::new(),
            founders: vec![1],
            assumes_new: false,
            is_first_start: false,
            election_timeout: Duration::from_millis(500),
            request_timeout: Duration::from_secs(10),
            snapshot_bytes: 8 << 20,
            is_embedded: false,
            port: Port::OwnAddress,
            mailboxes: MailboxConfig::default(),
        }
    }

    /// Configures the node `id`, one of the `founders` of a cluster. Give every founder the same ids and addresses.
    ///
    /// A founder without data of a group may have been wiped, so it waits until every other founder runs that group and
    /// has confirmed that it is new. See [`assume_new`](Self::assume_new) to found a group without one of them.
    ///
    /// Once the directory has data, the stored membership applies, and `founders` only supplies addresses.
    pub fn member(
        id: u64,
        directory: impl Into<PathBuf>,
        founders: impl IntoIterator<Item = (u64, impl ToString)>,
    ) -> Self {
        let addresses: Vec<_> = founders
            .into_iter()
            .map(|(id, address)| (id, address.to_string()))
            .collect();
        Self {
            id,
            founders: addresses.iter().map(|(id, _)| *id).collect(),
            addresses,
            ..Self::single(directory)
        }
    }

    /// Configures a node that waits at `address` until a member [adds](crate::Replica::add_voter) it. The node can
    /// restart with the same configuration.
    pub fn joining(id: u64, directory: impl Into<PathBuf>, address: impl ToString) -> Self {
        Self {
            founders: Vec::new(),
            ..Self::member(id, directory, [(id, address)])
        }
    }

    /// States that this node has never run, so that it founds its groups without waiting
    /// for founders that are down. Each founder of the majority that runs needs this. The others can join later.
    ///
    /// Set it for one start only, such as from a flag: a replica that has data from an earlier start refuses it. **If a
    /// majority is wiped and starts with this setting, it founds a second, empty group** while the members with data are
    /// down. To add a group to running nodes while one is down, use [`Node::replica_among`](crate::Node::replica_among).
    pub fn assume_new(mut self) -> Self {
        self.is_first_start = true;
        self.assume_intact()
    }

    /// States that this node has lost no data, which the caller knows from elsewhere. Unlike
    /// [`assume_new`](Self::assume_new), this holds for any number of starts.
    pub(crate) fn assume_intact(mut self) -> Self {
        self.assumes_new = true;
        self
    }

    /// Accepts peers on `listener`, such as a tokio `TcpListener` on `0.0.0.0`. By default, the node binds its address.
    pub fn listener(mut self, listener: impl Into<Listener>) -> Self {
        self.port = Port::Listener(listener.into());
        self
    }

    /// Shares `port` with other services, on channels whose names begin with `name`. All nodes must use the same name.
    pub(crate) fn channel(mut self, port: &Channels, name: &str) -> Self {
        self.port = Port::Channel(port.clone(), name.to_owned());
        self
    }

    /// Accepts only peers that have `secret`, and authenticates every message.
    ///
    /// The secret must have at least 16 bytes. Use 32 random ones.
    pub fn secret(mut self, secret: Secret) -> Self {
        self.mailboxes.secret = Some(secret);
        self
    }

    /// Lets the node listen beyond the loopback interface without a secret or TLS, although anyone who can reach its port
    /// can then act as a member. By default, such a node does not start.
    pub fn no_secret(mut self) -> Self {
        self.mailboxes.no_secret = true;
        self
    }

    /// Encrypts all connections, and accepts only peers with a valid certificate.
    #[cfg(feature = "tls")]
    pub fn tls(mut self, tls: mpcal_runtime::resource::Tls) -> Self {
        self.mailboxes.tls = Some(tls);
        self
    }

    /// Also accepts peers that have `credentials`. The node still connects with its own.
    ///
    /// A running cluster changes its credentials in three rolling restarts: each node first accepts the new ones too,
    /// then uses the new ones and accepts the old ones too, and finally has only the new ones.
    pub fn also_accept(mut self, credentials: AcceptedCredentials) -> Self {
        self.mailboxes = self.mailboxes.also_accept(credentials);
        self
    }

    /// Sets the election timeout, from 10 ms to one minute. Default: 500 ms.
    ///
    /// A follower campaigns after one to two timeouts without a leader. Each leader sends ten heartbeats per timeout.
    /// After two elections in a row have failed, a group prolongs its timeout for a while, to at most 10 s.
    pub fn election_timeout(mut self, timeout: Duration) -> Self {
        self.election_timeout = timeout;
        self
    }

    /// Sets the time after which a call fails with [`Error::TimedOut`]. Default: 10 s.
    pub fn request_timeout(mut self, timeout: Duration) -> Self {
        self.request_timeout = timeout;
        self
    }

    /// Takes a snapshot once a group's new log entries exceed both `bytes` and its last snapshot. Default: 8 MiB.
    ///
    /// Each group also retains `bytes` of older entries in memory, for followers that lag.
    pub fn snapshot_after(mut self, bytes: u32) -> Self {
        self.snapshot_bytes = bytes;
        self
    }

    pub(crate) fn settings(&self) -> Result<Settings> {
        let id = server_id(self.id)?;
        let mut addresses = BTreeMap::new();
        for (peer, address) in &self.addresses {
            let address = parse_address(address)?;
            if addresses.values().any(|other| *other == address) {
                return Err(Error::Invalid(format!(
                    "two founders have the address {address}"
                )));
            }
            if addresses.insert(server_id(*peer)?, address).is_some() {
                return Err(Error::Invalid(format!("two founders have the id {peer}")));
            }
        }

        if !addresses.contains_key(&id) && !self.founders.contains(&self.id) {
            return Err(Error::Invalid(format!(
                "node {id} is not among the founders: list it, or use `Config::joining`"
            )));
        }
        let election_timeout = self.election_timeout;
        if !(10..=60_000).contains(&election_timeout.as_millis()) {
            return Err(Error::Invalid(format!(
                "the election timeout is {election_timeout:?}, but must be from 10 ms to 60 s"
            )));
        }

        if let Some(length @ ..MIN_SECRET_BYTES) = self.mailboxes.shortest_secret() {
            return Err(Error::Invalid(format!(
                "a secret must have at least {MIN_SECRET_BYTES} bytes, found {length}: use 32 random bytes"
            )));
        }

        Ok(Settings {
            id,
            directory: self.directory.clone(),
            addresses,
            founders: self.founders.clone(),
            assumes_new: self.assumes_new,
            is_first_start: self.is_first_start,
            is_embedded: self.is_embedded,
            election_timeout,
            request_timeout: self.request_timeout,
            snapshot_bytes: self.snapshot_bytes.into(),
        })
    }
}

/// Converts a node's id to that of the model's server.
pub(crate) fn server_id(id: u64) -> Result<i64> {
    let server = i64::try_from(id).ok().filter(|id| *id > 0);
    server.ok_or_else(|| Error::Invalid(format!("the id {id} is not from 1 to {}", i64::MAX)))
}

pub(crate) fn parse_address(text: &str) -> Result<Address> {
    let address = text
        .parse::<Address>()
        .map_err(|error| Error::Invalid(error.to_string()))?;

    let is_wildcard = address
        .socket_addr()
        .is_some_and(|socket| socket.ip().is_unspecified());
    if is_wildcard || address.port() == 0 {
        return Err(Error::Invalid(format!(
            "peers cannot connect to {address}: give a reachable address, and use `Config::listener` to bind another"
        )));
    }
    Ok(address)
}
