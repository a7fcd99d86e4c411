//! Simulated TCP connections between nodes.
//!
//! A connection is a pair of ordered byte streams with random latency. During a partition, its bytes are delayed but
//! not lost, as with TCP retransmission. A connection breaks when a fault resets it or when one of its nodes crashes.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::host::Stream;
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, ReadHalf, WriteHalf};
use tokio::sync::Notify;
use tokio::sync::mpsc::{
    Receiver, Sender, UnboundedReceiver, UnboundedSender, channel, unbounded_channel,
};
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep_until, timeout};

use super::bandwidth::Bandwidth;
use super::host::SimulatedHost;
use super::names::Names;
use super::trace::checksum;
use super::world::{NodeId, World};

/// The size of the send and receive buffers at each end of a connection, in bytes.
const BUFFER_SIZE: usize = 1 << 16;

/// The maximum size of a packet, in bytes.
const MAX_PACKET_SIZE: usize = 1 << 12;

/// The capacity of the queue of in-flight packets in each direction. A full queue applies backpressure to the sender.
const MAX_PACKETS_IN_FLIGHT: usize = 64;

/// The time after which a connection attempt across a partition fails.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);

/// An incoming connection for a listener, with the peer's address.
pub(super) type Incoming = (Stream, SocketAddr);

/// A packet in flight: its arrival time and its bytes.
type Packet = (Instant, Vec<u8>);

/// The state of the simulated network: its host names, listeners, open connections and blocked links.
#[derive(Default)]
pub(super) struct Network {
    pub(super) names: Mutex<Names>,
    /// `true` if nodes must assume that strangers can reach their ports.
    pub(super) has_strangers: Mutex<bool>,
    pub(super) bandwidth: Mutex<Bandwidth>,
    listeners: Mutex<BTreeMap<SocketAddr, ListenerEntry>>,
    /// For each directed link, as a pair of sender and receiver, the number of active faults that block it.
    blocked: Mutex<BTreeMap<(NodeId, NodeId), usize>>,
    /// Wakes the tasks that wait for a partition to end, so that each can check if its link is open again.
    ///
    /// This is a `Notify` because it wakes waiters in FIFO order, which keeps runs deterministic. The other tokio
    /// primitives for several waiters do not have that order.
    opened: Notify,
    connections: Mutex<Vec<ConnectionEntry>>,
}

/// A simulated TCP listener, as the network sees it: the process that is listening, and the queue that hands new
/// connections to that process.
struct ListenerEntry {
    incarnation: Arc<SimulatedHost>,
    sender: UnboundedSender<Incoming>,
}

/// An open connection: its two nodes, and the task that forwards its bytes.
struct ConnectionEntry {
    nodes: [NodeId; 2],
    task: AbortHandle,
}

impl Network {
    /// Blocks or unblocks traffic from the nodes in `from` to the nodes in `to`.
    ///
    /// Faults can overlap, so each link counts the faults that block it. `change` increments or decrements that count.
    pub(super) fn block(&self, from: &[NodeId], to: &[NodeId], change: impl Fn(&mut usize)) {
        let blocked = &mut *self.blocked.lock();
        let pairs = from
            .iter()
            .flat_map(|from| to.iter().map(move |to| (*from, *to)));
        pairs.for_each(|pair| change(blocked.entry(pair).or_default()));
        self.opened.notify_waiters();
    }

    pub(super) fn is_open(&self, from: NodeId, to: NodeId) -> bool {
        self.blocked
            .lock()
            .get(&(from, to))
            .is_none_or(|count| *count == 0)
    }

    /// Resets all connections of `node`.
    pub(super) fn reset_connections(&self, node: NodeId) {
        self.connections.lock().retain(|connection| {
            let involves_node = connection.nodes.contains(&node);
            if involves_node {
                connection.task.abort();
            }
            !involves_node && !connection.task.is_finished()
        });
    }

    /// Removes all listeners.
    pub(super) fn close(&self) {
        self.listeners.lock().clear();
    }

    /// Waits until no fault blocks the link from `from` to `to`.
    async fn wait_until_open(&self, from: NodeId, to: NodeId) {
        loop {
            let mut opened = pin!(self.opened.notified());
            // Register before checking the link, so that no notification is missed.
            opened.as_mut().enable();
            if self.is_open(from, to) {
                return;
            }
            opened.await;
        }
    }

    /// Looks up the TCP listener at the address `at`, in order to connect to it. Returns the listening process and its
    /// accept queue.
    ///
    /// Returns `None` if there is no listener, if it was closed, or if its node has crashed.
    fn find(&self, at: SocketAddr) -> Option<(Arc<SimulatedHost>, UnboundedSender<Incoming>)> {
        let listeners = self.listeners.lock();
        let listener = listeners
            .get(&at)
            .filter(|listener| !listener.incarnation.has_ended() && !listener.sender.is_closed())?;
        Some((listener.incarnation.clone(), listener.sender.clone()))
    }
}

/// Chooses the address for a socket that asks to bind to `at`. The result is `at` itself, except that port 0 is
/// replaced by the first free ephemeral port. Fails with `AddrInUse` if the address is taken.
pub(super) fn free_address(
    at: SocketAddr,
    is_taken: impl Fn(SocketAddr) -> bool,
) -> io::Result<SocketAddr> {
    let ports = if at.port() == 0 {
        49_152..=u16::MAX
    } else {
        at.port()..=at.port()
    };
    let free = ports
        .map(|port| SocketAddr::new(at.ip(), port))
        .find(|at| !is_taken(*at));
    free.ok_or_else(|| io::ErrorKind::AddrInUse.into())
}

impl World {
    /// Listens on the address `at`, where port 0 selects a free port. Returns the bound address and the accept queue.
    pub(super) fn listen(
        &self,
        incarnation: Arc<SimulatedHost>,
        at: SocketAddr,
    ) -> io::Result<(SocketAddr, UnboundedReceiver<Incoming>)> {
        let network = self.network();
        let at = free_address(at, |at| network.find(at).is_some())?;
        let (sender, receiver) = unbounded_channel();
        network.listeners.lock().insert(
            at,
            ListenerEntry {
                incarnation,
                sender,
            },
        );
        Ok((at, receiver))
    }

    /// Opens a connection from a node to the listener at the address `to`.
    pub(super) async fn connect(
        self,
        from: Arc<SimulatedHost>,
        to: SocketAddr,
    ) -> io::Result<Stream> {
        sleep_until(self.arrival_time(from.node)).await;
        let network = self.network();
        // If no node ever listened on the address, a real attempt would time out. The simulator refuses it at once.
        let node = network
            .listeners
            .lock()
            .get(&to)
            .map(|listener| listener.incarnation.node);
        let node = node.ok_or(io::ErrorKind::ConnectionRefused)?;
        let round_trip = async {
            network.wait_until_open(from.node, node).await;
            network.wait_until_open(node, from.node).await;
        };
        timeout(CONNECT_TIMEOUT, round_trip)
            .await
            .map_err(|_| io::ErrorKind::TimedOut)?;
        let (life, listener) = network.find(to).ok_or(io::ErrorKind::ConnectionRefused)?;
        let (here, near) = tokio::io::duplex(BUFFER_SIZE);
        let (far, there) = tokio::io::duplex(BUFFER_SIZE);
        let address = SocketAddr::from(([10, 255, 0, from.node.0 as u8], self.port()));
        self.log_detail(format_args!(
            "{} connects to {}",
            self.name(from.node),
            self.name(node)
        ));
        listener
            .send((Stream::new(there), address))
            .map_err(|_| io::ErrorKind::ConnectionRefused)?;
        let world = self.clone();
        let nodes = [from.node, node];
        let task = tokio::spawn(async move { world.run_connection([from, life], near, far).await })
            .abort_handle();
        let mut connections = network.connections.lock();
        connections.retain(|connection| !connection.task.is_finished());
        connections.push(ConnectionEntry { nodes, task });
        Ok(Stream::new(here))
    }

    /// Forwards the bytes of a connection in both directions, until both ends are closed or one node has crashed.
    ///
    /// A peer cannot notice a crash across a partition. After a crash, the connection therefore stays open until no
    /// fault blocks the link from the crashed node to its peer.
    async fn run_connection(
        &self,
        [one, other]: [Arc<SimulatedHost>; 2],
        near: DuplexStream,
        far: DuplexStream,
    ) {
        let [a, b] = [one.node, other.node];
        let (from_a, to_a) = tokio::io::split(near);
        let (from_b, to_b) = tokio::io::split(far);
        let gone = async {
            tokio::select! {
                biased;
                () = async { one.ended().await; self.network().wait_until_open(a, b).await } => {}
                () = async { other.ended().await; self.network().wait_until_open(b, a).await } => {}
            }
        };
        tokio::select! {
            biased;
            () = gone => {}
            _ = async { tokio::try_join!(biased; self.forward(a, b, from_a, to_b), self.forward(b, a, from_b, to_a)) } => {}
        }
        self.log_detail(format_args!(
            "a connection between {} and {} closes",
            self.name(a),
            self.name(b)
        ));
    }

    /// Carries one direction of a simulated TCP connection, from the node `from` to the node `to`.
    ///
    /// Returns when the sender closes the connection. Fails if the receiver has closed it.
    async fn forward(
        &self,
        from: NodeId,
        to: NodeId,
        reader: ReadHalf<DuplexStream>,
        writer: WriteHalf<DuplexStream>,
    ) -> io::Result<()> {
        let (sender, receiver) = channel(MAX_PACKETS_IN_FLIGHT);
        tokio::try_join!(biased; self.send_packets(from, reader, sender), self.deliver_packets(from, to, receiver, writer))?;
        Ok(())
    }

    /// Reads the bytes that the node `from` writes to a connection, and queues them in `in_flight` as packets.
    ///
    /// Each packet gets a random arrival time. That time is never earlier than the previous packet's, so the bytes stay
    /// in order.
    async fn send_packets(
        &self,
        from: NodeId,
        mut reader: ReadHalf<DuplexStream>,
        in_flight: Sender<Packet>,
    ) -> io::Result<()> {
        let mut buffer = vec![0; MAX_PACKET_SIZE];
        let mut due = self.start();
        loop {
            let count = reader.read(&mut buffer).await?;
            due = due.max(self.arrival_time(from));
            if count == 0
                || in_flight
                    .send((due, buffer[..count].to_vec()))
                    .await
                    .is_err()
            {
                return Ok(());
            }
        }
    }

    /// Carries one direction of a simulated connection, by moving packets from `in_flight` to `writer`. Each packet
    /// waits until its arrival time, then until no fault blocks that direction, and then for its share of the bandwidth.
    async fn deliver_packets(
        &self,
        from: NodeId,
        to: NodeId,
        mut in_flight: Receiver<Packet>,
        mut writer: WriteHalf<DuplexStream>,
    ) -> io::Result<()> {
        while let Some((due, bytes)) = in_flight.recv().await {
            sleep_until(due).await;
            self.network().wait_until_open(from, to).await;
            self.transmit(from, to, bytes.len()).await;
            self.log_delivery(&bytes, from, to);
            writer.write_all(&bytes).await?;
            self.on_delivery(from);
        }
        self.network().wait_until_open(from, to).await;
        writer.shutdown().await
    }

    /// Draws the arrival time of a packet that the node `from` sends now.
    pub(super) fn arrival_time(&self, from: NodeId) -> Instant {
        Instant::now() + self.active_faults(from).network_delay + self.latency()
    }

    /// Adds the delivery of `bytes` to the trace, with their length and hash.
    pub(super) fn log_delivery(&self, bytes: &[u8], from: NodeId, to: NodeId) {
        let count = bytes.len();
        let from = self.name(from);
        let to = self.name(to);
        self.log_detail(format_args!(
            "{count} bytes from {from} to {to}, hash {:08x}",
            checksum(bytes) as u32
        ));
    }
}
