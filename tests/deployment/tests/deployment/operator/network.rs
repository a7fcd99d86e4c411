//! Network faults for the simulated operator.
//!
//! The operator starts its nodes as tasks of the workload, which the simulator's faults do not reach. A relay at each
//! node's address therefore forwards the connections, and can break them.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::Result;
use mpcal_runtime::host::{self, Listener, Stream};
use tokio::sync::Notify;
use tokio::task::JoinSet;

/// The state that the relays of one cluster share.
#[derive(Default)]
pub(crate) struct Network {
    is_partitioned: AtomicBool,
    reset: Notify,
}

impl Network {
    /// Resets all connections, and keeps every node from reaching any other until [`heal`](Self::heal).
    pub(crate) fn partition(&self) {
        self.is_partitioned.store(true, Ordering::Relaxed);
        self.reset.notify_waiters();
    }

    pub(crate) fn heal(&self) {
        self.is_partitioned.store(false, Ordering::Relaxed);
    }

    /// Forwards the connections to `address` to [`behind`] it, until the result is dropped.
    pub(crate) async fn relay(self: Arc<Self>, address: SocketAddr) -> Result<JoinSet<()>> {
        let listener = Listener::bind(address).await?;
        let mut relay = JoinSet::new();
        relay.spawn(host::task(async move {
            let mut connections = JoinSet::new();
            while let Ok((inbound, _)) = listener.accept().await {
                connections.spawn(host::task(self.clone().forward(inbound, behind(address))));
            }
        }));
        Ok(relay)
    }

    async fn forward(self: Arc<Self>, mut inbound: Stream, to: SocketAddr) {
        let reset = self.reset.notified();
        if self.is_partitioned.load(Ordering::Relaxed) {
            return;
        }

        let copy = async {
            let mut outbound = Stream::connect(to).await?;
            tokio::io::copy_bidirectional(&mut inbound, &mut outbound).await
        };
        tokio::select! {
            biased;
            () = reset => {}
            _ = copy => {}
        }
    }
}

/// Returns the address on which a node listens if its own `address` is that of a relay.
pub(crate) fn behind(address: SocketAddr) -> SocketAddr {
    ([127, 0, 0, 2], address.port()).into()
}
