//! The IP addresses of a cluster's members, by which a listener recognizes their connections.
//!
//! Members' names are resolved when the list changes, and again when a connection arrives from an unknown IP address.
//! The list is therefore not polled, and a flood causes at most one query per name and second.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures_util::future::join_all;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::address::{Address, RESOLVE_INTERVAL};
use super::pending::network;
use crate::host::{sleep, timeout};

/// The time after which a query for one name is abandoned, so that the other names are refreshed again.
const RESOLVE_TIMEOUT: Duration = Duration::from_secs(5);

/// The members' addresses, each with the IP addresses that it last resolved to.
#[derive(Default)]
pub(crate) struct Members {
    resolved: Mutex<BTreeMap<Address, Vec<SocketAddr>>>,
    stale: Notify,
}

impl Members {
    /// Replaces the list of members.
    pub(crate) fn set(&self, addresses: impl IntoIterator<Item = Address>) {
        let mut resolved = self.resolved.lock();
        let mut before = std::mem::take(&mut *resolved);
        for address in addresses {
            let sockets = before
                .remove(&address)
                .unwrap_or_else(|| address.literal_sockets());
            resolved.insert(address, sockets);
        }
        self.request_refresh(&resolved);
    }

    /// Returns `true` if `ip` is in a member's network. Otherwise asks for the names to be resolved again.
    pub(crate) fn recognizes(&self, ip: IpAddr) -> bool {
        let resolved = self.resolved.lock();
        let is_member = resolved
            .values()
            .flatten()
            .any(|socket| network(socket.ip()) == network(ip));
        if !is_member {
            self.request_refresh(&resolved);
        }
        is_member
    }

    /// Returns `true` if the member at `address` last resolved to `ip`.
    pub(crate) fn is_at(&self, address: &Address, ip: IpAddr) -> bool {
        let resolved = self.resolved.lock();
        resolved
            .get(address)
            .into_iter()
            .flatten()
            .any(|socket| socket.ip().to_canonical() == ip.to_canonical())
    }

    /// Returns the addresses that have a host name.
    pub(crate) fn names(&self) -> Vec<Address> {
        self.resolved
            .lock()
            .keys()
            .filter(|address| is_name(address))
            .cloned()
            .collect()
    }

    /// Resolves one member's name. Returns `false` if that fails, in which case the member keeps its IP addresses.
    pub(crate) async fn refresh(&self, address: &Address) -> bool {
        let Ok(Ok(sockets)) = timeout(RESOLVE_TIMEOUT, address.resolve()).await else {
            return false;
        };
        if let Some(entry) = self.resolved.lock().get_mut(address) {
            *entry = sockets;
        }
        true
    }

    /// Resolves all names whenever they may be out of date. Never returns.
    pub(crate) async fn keep_fresh(&self) {
        loop {
            self.stale.notified().await;
            let names = self.names();
            join_all(names.iter().map(|name| self.refresh(name))).await;
            sleep(RESOLVE_INTERVAL).await;
        }
    }

    fn request_refresh(&self, resolved: &BTreeMap<Address, Vec<SocketAddr>>) {
        if resolved.keys().any(is_name) {
            self.stale.notify_one();
        }
    }
}

fn is_name(address: &Address) -> bool {
    address.socket_addr().is_none()
}
