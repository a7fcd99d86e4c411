//! The checks of the addresses in a cluster file.

use anyhow::{Result, ensure};
use mpcal_runtime::host::Address;

use crate::network::{Network, Port, ServerPorts};
use crate::settings::is_loopback;

/// Checks that every advertised address can be connected to, and has one purpose.
pub(super) fn check(network: &Network) -> Result<()> {
    let all: Vec<_> = network
        .iter()
        .flat_map(|(id, ports)| keys(ports).map(move |(key, port)| (id, key, port)))
        .collect();
    for (at, (id, key, port)) in all.iter().enumerate() {
        let address = &port.advertised;
        ensure!(
            address.port() != 0,
            "`{key}` of server {id} has port 0: choose a port that others can connect to"
        );
        for (other_id, other_key, other) in &all[..at] {
            // Servers on different machines may each offer clients the same local address.
            let is_apart =
                network[id].peers.advertised.host() != network[other_id].peers.advertised.host();
            let may_repeat =
                is_apart && is_local(address) && ![*key, *other_key].contains(&"peers");
            ensure!(
                *address != other.advertised || may_repeat,
                "`{other_key}` of server {other_id} and `{key}` of server {id} are both {address}: change one of them"
            );
            ensure!(
                id != other_id || port.listen != other.listen,
                "server {id} would listen on {} for both `{other_key}` and `{key}`: change one of them",
                port.listen
            );
        }
    }
    Ok(())
}

/// Returns a server's ports with their keys in the file.
fn keys(ports: &ServerPorts) -> impl Iterator<Item = (&'static str, &Port)> {
    [("peers", &ports.peers), ("clients", &ports.clients)]
        .into_iter()
        .chain(ports.etcd.iter().map(|port| ("etcd", port)))
}

fn is_local(address: &Address) -> bool {
    is_loopback(address)
        || address
            .socket_addr()
            .is_some_and(|socket| socket.ip().is_unspecified())
}
