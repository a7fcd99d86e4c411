//! The servers' addresses as the configuration gives them: names that are resolved whenever they are needed.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::time::Duration;

use futures_util::future::join_all;
use mpcal_runtime::host::{self, Address};
use mpcal_runtime::resource::Peers;
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::topology::{Cluster, is_position};

/// The socket address that stands for a name that has not been resolved. No connection to it succeeds.
pub(crate) const UNRESOLVED: SocketAddr =
    SocketAddr::V4(SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0));

/// The time for which a server tells clients the same socket addresses without resolving the names again.
const CACHE_TIME: Duration = Duration::from_secs(1);
/// The time for which a client's handshake waits for names to be resolved.
const RESOLVE_LIMIT: Duration = Duration::from_millis(500);

/// The addresses of all servers, by server id.
pub type Network = BTreeMap<i64, ServerPorts>;

/// The ports of one server.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ServerPorts {
    /// The port for the other servers.
    pub peers: Port,
    /// The port for clients.
    pub clients: Port,
    /// The port for etcd's API, if the server offers it.
    pub etcd: Option<Port>,
}

/// The two addresses of one port.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Port {
    /// The address to which others connect.
    pub advertised: Address,
    /// The address on which the server listens.
    pub listen: Address,
}

impl Port {
    pub(crate) fn new(advertised: Address, listen: Option<Address>) -> Self {
        Self {
            listen: listen.unwrap_or_else(|| advertised.clone()),
            advertised,
        }
    }
}

impl Cluster {
    /// Returns the network in which each server listens and is reached on the socket addresses of this configuration.
    #[must_use]
    pub fn network(&self) -> Network {
        let port = |socket: &SocketAddr| Port::new((*socket).into(), None);
        let ports = |id, (peers, clients): &(_, _)| ServerPorts {
            peers: port(peers),
            clients: port(clients),
            etcd: self.etcd.get(id).map(port),
        };
        self.servers
            .iter()
            .map(|(id, sockets)| (*id, ports(id, sockets)))
            .collect()
    }
}

/// The members' client addresses, with a cache of the socket addresses that the handshake tells clients.
///
/// A client expects the ids 1 to n. A server whose id is not a position in a cluster file therefore presents itself as
/// the only server.
pub(crate) struct ClientAddresses {
    /// The id under which clients know this server.
    pub own: i64,
    pub names: Peers<i64>,
    /// `true` if this server listens on an IPv4 address. The servers are then not expected at their names' IPv6
    /// addresses.
    is_ipv4: bool,
    cache: Mutex<(Option<Instant>, BTreeMap<i64, SocketAddr>)>,
}

impl ClientAddresses {
    /// Creates the cache of server `id`, which listens on `listen`.
    pub(crate) fn new(id: i64, names: &Peers<i64>, listen: &Address) -> Self {
        let (own, names) = match names.get(&id) {
            Some(_) if is_position(id) => (id, names.clone()),
            advertised => (
                1,
                Peers::from_iter([(1, advertised.unwrap_or_else(|| listen.clone()))]),
            ),
        };
        let is_ipv4 = listen.socket_addr().is_some_and(|socket| socket.is_ipv4());
        Self {
            own,
            names,
            is_ipv4,
            cache: Mutex::default(),
        }
    }

    /// Returns the current socket address of each server. A name that does not resolve keeps its last address.
    pub(crate) async fn sockets(&self) -> BTreeMap<i64, SocketAddr> {
        let mut cache = self.cache.lock().await;
        let (resolved_at, sockets) = &mut *cache;
        let mut names = self.names.to_map();
        names.retain(|id, _| is_position(*id));
        let is_complete = names.keys().all(|id| sockets.contains_key(id));
        if !is_complete || resolved_at.is_none_or(|at| host::now() - at >= CACHE_TIME) {
            for id in 1..=names.keys().last().copied().unwrap_or_default() {
                sockets.entry(id).or_insert(UNRESOLVED);
            }
            let queries: Vec<_> = names
                .values()
                .map(|name| host::timeout(RESOLVE_LIMIT, name.resolve()))
                .collect();
            for (id, found) in names.keys().zip(join_all(queries).await) {
                let found = found.ok().and_then(Result::ok).unwrap_or_default();
                let reachable = found
                    .iter()
                    .find(|address| address.is_ipv4() || !self.is_ipv4);
                sockets.extend(reachable.or(found.first()).map(|socket| (*id, *socket)));
            }
            *resolved_at = Some(host::now());
        }
        sockets.clone()
    }
}

/// Returns `addresses` as socket addresses, with [`UNRESOLVED`] in place of each name.
pub(crate) fn unresolved(addresses: &BTreeMap<i64, Address>) -> BTreeMap<i64, SocketAddr> {
    addresses
        .iter()
        .map(|(id, address)| (*id, address.socket_addr().unwrap_or(UNRESOLVED)))
        .collect()
}
