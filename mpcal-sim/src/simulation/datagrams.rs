//! Simulated datagram (UDP) sockets.
//!
//! Each datagram has its own random latency, so datagrams can be reordered. A datagram is dropped if, when it is due,
//! the link is blocked or no socket is bound to its destination.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use mpcal_runtime::host::{Boxed, DatagramSocket, Datagrams};
use parking_lot::Mutex;
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::time::sleep_until;

use super::host::SimulatedHost;
use super::network::free_address;
use super::world::World;

/// The capacity of a socket's receive queue, in datagrams. Further datagrams are dropped.
const RECEIVE_CAPACITY: usize = 256;

/// A datagram's payload and its source address.
type Datagram = (Vec<u8>, SocketAddr);

/// The table of bound datagram sockets, by address.
#[derive(Default)]
pub(super) struct Sockets(Mutex<BTreeMap<SocketAddr, SocketEntry>>);

/// An entry in the socket table: the socket's owner, and the sending end of its receive queue.
#[derive(Clone)]
struct SocketEntry {
    incarnation: Arc<SimulatedHost>,
    inbox: Sender<Datagram>,
}

impl Sockets {
    /// Returns the socket that is bound to `at`, unless it was closed or its node has crashed.
    fn find(&self, at: SocketAddr) -> Option<SocketEntry> {
        self.0
            .lock()
            .get(&at)
            .filter(|bound| !bound.incarnation.has_ended() && !bound.inbox.is_closed())
            .cloned()
    }

    /// Unbinds all sockets.
    pub(super) fn close(&self) {
        self.0.lock().clear();
    }
}

impl World {
    /// Binds a datagram socket to the address `at`. Port 0 selects a free port.
    pub(super) fn bind(
        &self,
        incarnation: Arc<SimulatedHost>,
        at: SocketAddr,
    ) -> io::Result<DatagramSocket> {
        let address = free_address(at, |at| self.sockets().find(at).is_some())?;
        let (inbox, arrived) = channel(RECEIVE_CAPACITY);
        self.sockets().0.lock().insert(
            address,
            SocketEntry {
                incarnation: incarnation.clone(),
                inbox,
            },
        );
        Ok(DatagramSocket::new(SimulatedDatagramSocket {
            incarnation,
            address,
            arrived: Arc::new(arrived.into()),
        }))
    }
}

/// A node's handle to a bound datagram socket.
struct SimulatedDatagramSocket {
    incarnation: Arc<SimulatedHost>,
    address: SocketAddr,
    arrived: Arc<tokio::sync::Mutex<Receiver<Datagram>>>,
}

impl Datagrams for SimulatedDatagramSocket {
    fn send(&self, bytes: &[u8], to: SocketAddr) {
        let SimulatedHost { world, node, .. } = &*self.incarnation;
        for _ in 0..world.datagram_copies(*node) {
            let (world, from, due) = (world.clone(), *node, world.arrival_time(*node));
            let datagram = (bytes.to_vec(), self.address);
            tokio::spawn(async move {
                sleep_until(due).await;
                let is_reachable =
                    |bound: &SocketEntry| world.network().is_open(from, bound.incarnation.node);
                if let Some(SocketEntry { incarnation, inbox }) =
                    world.sockets().find(to).filter(is_reachable)
                {
                    world.log_delivery(&datagram.0, from, incarnation.node);
                    // The datagram is dropped if the receive queue is full.
                    let _ = inbox.try_send(datagram);
                    world.on_delivery(from);
                }
            });
        }
    }

    fn address(&self) -> SocketAddr {
        self.address
    }

    fn receive(&self) -> Boxed<io::Result<Datagram>> {
        let arrived = self.arrived.clone();
        Box::pin(async move {
            arrived
                .lock()
                .await
                .recv()
                .await
                .ok_or_else(|| io::ErrorKind::NotConnected.into())
        })
    }
}
