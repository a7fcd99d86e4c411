//! A client's record of where the servers are, which follows servers that move.
//!
//! Every handshake lists the current addresses of all servers. A client that has discovered the servers from its
//! endpoints repeats the discovery after a connection has failed.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use futures_util::future::select_ok;
use mpcal_runtime::host::{self, Address};
use mpcal_runtime::resource::Secret;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::HANDSHAKE_TIMEOUT;
use crate::network::UNRESOLVED;
use crate::wire::{self, Reader, Writer};

/// The shortest interval between two discoveries.
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(1);
/// The interval at which a pending connection attempt checks whether its server has moved.
const MOVE_CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// The servers' addresses, and the secret for connecting to them.
pub(super) struct Directory {
    servers: Mutex<BTreeMap<i64, Address>>,
    /// The addresses from which the servers were discovered. Empty if the caller has listed the servers.
    endpoints: Vec<Address>,
    secret: Option<Secret>,
    stale: Notify,
}

impl Directory {
    pub(super) fn new(
        servers: BTreeMap<i64, Address>,
        endpoints: Vec<Address>,
        secret: Option<Secret>,
    ) -> Self {
        Self {
            servers: Mutex::new(servers),
            endpoints,
            secret,
            stale: Notify::new(),
        }
    }

    pub(super) fn discovers(&self) -> bool {
        !self.endpoints.is_empty()
    }

    /// Connects to `server` and performs the handshake. The call has no time limit of its own.
    pub(super) async fn connect(&self, server: i64) -> io::Result<(Reader, Writer)> {
        let current = || self.servers.lock().get(&server).cloned();
        let address = current().ok_or(io::ErrorKind::NotFound)?;
        let moved = async {
            while current().as_ref() == Some(&address) {
                host::sleep(MOVE_CHECK_INTERVAL).await;
                self.stale.notify_one();
            }
        };
        let connected = tokio::select! {
            biased;
            connected = wire::connect_to(&address, self.secret.as_ref()) => connected,
            () = moved, if self.discovers() => Err(io::Error::other("the server has moved")),
        };
        let connected = connected.and_then(|(welcome, reader, writer)| {
            if self.discovers() && welcome.server != server {
                return Err(io::Error::other(format!(
                    "{address} now belongs to server {}",
                    welcome.server
                )));
            }
            Ok((reader, writer))
        });
        connected.inspect_err(|_| self.stale.notify_one())
    }

    /// Asks the endpoints and the servers for the current addresses whenever a connection has failed. Never returns.
    pub(super) async fn keep_fresh(&self) {
        loop {
            self.stale.notified().await;
            let mut sources: Vec<Address> = self
                .servers
                .lock()
                .values()
                .chain(&self.endpoints)
                .cloned()
                .collect();
            sources.sort();
            sources.dedup();
            let attempts: Vec<_> = sources
                .iter()
                .map(|to| Box::pin(wire::connect_to(to, self.secret.as_ref())))
                .collect();
            if let Ok(Ok(((welcome, ..), _))) =
                host::timeout(HANDSHAKE_TIMEOUT, select_ok(attempts)).await
            {
                for (id, address) in self.servers.lock().iter_mut() {
                    if let Some(socket) = welcome
                        .servers
                        .get(id)
                        .filter(|socket| **socket != UNRESOLVED)
                    {
                        *address = (*socket).into();
                    }
                }
            }
            host::sleep(DISCOVERY_INTERVAL).await;
        }
    }
}
