//! TCP proxies between the nodes, for injecting network partitions.
//!
//! A partition delays traffic in both directions instead of dropping it: the data arrives when the partition heals.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use anyhow::{Context, Result};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

use crate::node::address;

/// A network with one TCP proxy for each ordered pair of nodes.
pub struct FaultyNetwork {
    /// The nodes on one side of the current partition. The set is empty if there is no partition.
    side: watch::Sender<BTreeSet<i64>>,
}

/// The proxy for connections from node `from` to node `to`.
#[derive(Clone)]
struct ProxyLink {
    from: i64,
    to: i64,
    side: watch::Receiver<BTreeSet<i64>>,
}

/// Returns the first of the proxy ports through which node `id` reaches its peers.
pub fn through(base_port: u16, nodes: i64, id: i64) -> u16 {
    base_port + (nodes * id) as u16
}

impl FaultyNetwork {
    /// Starts a proxy on its own port for each ordered pair of nodes.
    pub async fn start(base_port: u16, nodes: i64) -> Result<Self> {
        let side = watch::Sender::new(BTreeSet::new());
        for from in 1..=nodes {
            for to in (1..=nodes).filter(|to| *to != from) {
                let near = address(through(base_port, nodes, from), to);
                let far = address(base_port, to);
                let listening = TcpListener::bind(near).await;
                let listener = listening
                    .with_context(|| format!("cannot listen on {near}, see --base-port"))?;
                let link = ProxyLink {
                    from,
                    to,
                    side: side.subscribe(),
                };
                tokio::spawn(async move {
                    while let Ok((stream, _)) = listener.accept().await {
                        tokio::spawn(link.clone().connect(stream, far));
                    }
                });
            }
        }
        Ok(Self { side })
    }

    /// Partitions `nodes` from all other nodes, replacing any previous partition. An empty list heals the network.
    pub fn partition(&self, nodes: impl IntoIterator<Item = i64>) {
        self.side.send_replace(nodes.into_iter().collect());
    }
}

impl ProxyLink {
    /// Forwards the connection `near` to the address `far`, in both directions, until either end closes.
    async fn connect(mut self, near: TcpStream, far: SocketAddr) {
        self.wait_until_connected().await;
        let Ok(far) = TcpStream::connect(far).await else {
            return;
        };
        let (near_in, near_out) = near.into_split();
        let (far_in, far_out) = far.into_split();
        tokio::select! {
            () = self.clone().forward(near_in, far_out) => {}
            () = self.forward(far_in, near_out) => {}
        }
    }

    async fn forward(mut self, mut from: OwnedReadHalf, mut to: OwnedWriteHalf) {
        let mut buffer = vec![0; 4096];
        while let Ok(count @ 1..) = from.read(&mut buffer).await {
            self.wait_until_connected().await;
            if to.write_all(&buffer[..count]).await.is_err() {
                return;
            }
        }
    }

    /// Waits until both nodes are on the same side of the partition.
    async fn wait_until_connected(&mut self) {
        let from = self.from;
        let to = self.to;
        let _ = self
            .side
            .wait_for(|side| side.contains(&from) == side.contains(&to))
            .await;
    }
}
