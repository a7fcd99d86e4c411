//! The host names behind the socket addresses of a [`NodeConfig`](super::NodeConfig).
//!
//! All fields of `NodeConfig` are public, so a new field would break programs that construct or destructure it, and its
//! `addresses` cannot hold names. The names are therefore kept in a table of the process, by mailbox and socket
//! address. An entry that the program has since overwritten is not in the table, and so is used as it is.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use parking_lot::Mutex;
use tokio::task::coop::unconstrained;

use crate::base::encoding::encode;
use crate::host::{self, Address};
use crate::value::Data;

/// The time for which reading a file waits for all of its names together.
const RESOLVE_LIMIT: Duration = Duration::from_secs(2);

/// The IPv6 prefix `100::/64`, whose packets are discarded (RFC 6666).
const DISCARD_PREFIX: u128 = 0x100 << 112;

/// The address that the file gave, by the mailbox's serialized index and its entry in `NodeConfig::addresses`.
static WRITTEN: Mutex<BTreeMap<(Vec<u8>, SocketAddr), Address>> = Mutex::new(BTreeMap::new());

/// Records that `socket` stands for `address` as the address of the mailbox `index`.
pub(super) fn remember<K: Data>(index: &K, socket: SocketAddr, address: &Address) {
    WRITTEN
        .lock()
        .insert((encode(index), socket), address.clone());
}

/// Returns the address for which `socket` stands as the address of the mailbox `index`.
pub(super) fn recall<K: Data>(index: &K, socket: SocketAddr) -> Address {
    WRITTEN
        .lock()
        .get(&(encode(index), socket))
        .cloned()
        .unwrap_or_else(|| socket.into())
}

/// Resolves all `addresses` concurrently, and returns the first socket address of each, or else a placeholder.
pub(super) fn resolve_now(addresses: BTreeSet<&Address>) -> BTreeMap<Address, SocketAddr> {
    let queries: Vec<_> = addresses
        .into_iter()
        .map(|address| (address, unconstrained(address.resolve())))
        .collect();
    let start = Instant::now();
    let mut sockets = BTreeMap::new();
    for (address, mut query) in queries {
        // The caller is synchronous, and may or may not be inside a tokio runtime.
        let found = loop {
            match (&mut query).now_or_never() {
                Some(found) => break found.map_err(|error| error.to_string()),
                None if start.elapsed() >= RESOLVE_LIMIT => {
                    break Err(format!("resolving {address} takes long"));
                }
                None => std::thread::sleep(Duration::from_millis(1)),
            }
        };
        let found = found.inspect_err(|reason| {
            host::log_warning(&format!("{reason}; will try again when it is needed"))
        });
        let first = found.ok().and_then(|found| found.first().copied());
        sockets.insert(
            address.clone(),
            first.unwrap_or_else(|| placeholder(address)),
        );
    }
    sockets
}

/// Returns one spelling for all addresses in `sockets` that lead to the same place as `address`, preferably a name.
///
/// Mailboxes open a connection for each spelling, and two connections to one node would supersede each other.
pub(super) fn canonical<'a>(
    address: &'a Address,
    sockets: &'a BTreeMap<Address, SocketAddr>,
) -> &'a Address {
    let place = (sockets.get(address), address.channel_name());
    // Names sort after IP addresses.
    sockets
        .keys()
        .rfind(|other| (sockets.get(*other), other.channel_name()) == place)
        .unwrap_or(address)
}

fn placeholder(address: &Address) -> SocketAddr {
    let mut hasher = DefaultHasher::new();
    address.hash(&mut hasher);
    SocketAddr::from((
        Ipv6Addr::from_bits(DISCARD_PREFIX | u128::from(hasher.finish())),
        address.port(),
    ))
}

/// Returns `true` if `socket` stands for a name that did not resolve.
pub(super) fn is_placeholder(socket: SocketAddr) -> bool {
    matches!(socket.ip(), IpAddr::V6(ip) if ip.to_bits() >> 64 == DISCARD_PREFIX >> 64)
}
