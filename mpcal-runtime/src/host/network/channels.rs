//! Several services on one port.
//!
//! A connection begins with a header: the magic bytes, the length of a channel's name in one byte, and the name. The
//! rest of the connection belongs to that channel's listener, which does its own authentication and encryption.
//!
//! The port of a replica outlives the runs of its node. Each run has a *delegate*: channels of its own, which get the
//! connections that ask for the [leader](super::leader).

use std::any::Any;
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::Notify;
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::task::{AbortHandle, JoinSet};

use super::pending::{HandshakeStage, PendingHandshakes};
use super::{Fence, Gate, Listener, ListenerKind, Members, Stream, Warnings};
use crate::host::{self, sleep, timeout};

pub(super) const MAGIC: [u8; 4] = *b"MPCH";

/// The magic bytes of a connection that asks for the leader of a replicated node.
pub(super) const LEADER_MAGIC: [u8; 4] = *b"MPCL";

/// The time that a new connection has to name its channel and to find room in the channel's backlog.
const HEADER_TIMEOUT: Duration = Duration::from_secs(5);

/// The number of connections that may wait for one channel's listener to accept them.
const BACKLOG: usize = 128;

/// The delay before the port is tried again after `accept` has failed.
const ACCEPT_RETRY: Duration = Duration::from_millis(20);

type Incoming = (Stream, SocketAddr);

/// A demultiplexer that divides one port into named channels. Peers connect with
/// [`Address::channel`](super::Address::channel).
///
/// A connection is closed if it does not name an open channel within five seconds. The connections that have yet to
/// name one have the same limits as mailbox handshakes, and the peers of mailboxes on any channel have reserved slots.
/// The port closes when all clones of this value and all of its listeners have been dropped.
///
/// # Examples
/// ```
/// use mpcal_runtime::host::{Address, Channels, Listener};
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> std::io::Result<()> {
/// let port = Listener::bind(([127, 0, 0, 1], 0).into()).await?;
/// let address = Address::from(port.local_addr()?);
/// let heartbeats = Channels::new(port).listener("heartbeats");
/// let _client = address.channel("heartbeats").connect().await?;
/// let _server = heartbeats.accept().await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct Channels(Arc<Port>);

struct Port {
    table: Arc<ChannelTable>,
    address: Option<SocketAddr>,
    /// The task that accepts connections, or `None` for a delegate.
    task: Option<AbortHandle>,
}

impl Drop for Port {
    fn drop(&mut self) {
        self.task.iter().for_each(AbortHandle::abort);
    }
}

#[derive(Default)]
struct ChannelTable {
    backlogs: Mutex<BTreeMap<Vec<u8>, Backlog>>,
    members: Mutex<Vec<Weak<Members>>>,
    /// The services that a node inspects for its status. This module cannot name their types.
    attached: Mutex<Vec<Weak<dyn Any + Send + Sync>>>,
    warnings: Warnings,
    gate: Mutex<Option<Arc<dyn Gate>>>,
    /// The latest delegate, which may have ended, or `None` unless this is the port of a replica.
    delegate: Mutex<Option<Weak<Self>>>,
    /// The fence of a delegate.
    fence: Option<Arc<dyn Fence>>,
    /// Notified when the port or its delegate opens a channel.
    opened: Arc<Notify>,
}

/// The queue of one channel's connections. It closes when the channel's last listener is dropped.
struct Backlog {
    sender: Sender<Incoming>,
    receiver: Weak<tokio::sync::Mutex<Receiver<Incoming>>>,
}

impl Channels {
    /// Starts a task that accepts connections from `listener` and hands each to its channel.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    #[must_use]
    pub fn new(listener: impl Into<Listener>) -> Self {
        Self::serve(listener.into(), ChannelTable::default())
    }

    /// Creates the port of a replica, which holds the connections for the leader until it has a delegate.
    #[cfg(feature = "replicas")]
    pub(crate) fn of_replica(listener: Listener) -> Self {
        let table = ChannelTable {
            delegate: Mutex::new(Some(Weak::new())),
            ..ChannelTable::default()
        };
        Self::serve(listener, table)
    }

    /// Returns new channels that get the connections for the leader, for as long as `fence` confirms that.
    #[cfg(feature = "replicas")]
    pub(crate) fn delegate(&self, fence: Arc<dyn Fence>) -> Self {
        let table = Arc::new(ChannelTable {
            fence: Some(fence),
            opened: self.0.table.opened.clone(),
            ..ChannelTable::default()
        });
        *self.0.table.delegate.lock() = Some(Arc::downgrade(&table));

        Self(Arc::new(Port {
            table,
            address: self.0.address,
            task: None,
        }))
    }

    pub(super) fn fence(&self) -> Option<Arc<dyn Fence>> {
        self.0.table.fence.clone()
    }

    fn serve(listener: Listener, table: ChannelTable) -> Self {
        let table = Arc::new(table);
        let address = listener.local_addr().ok();
        let task = Some(host::spawn(table.clone().serve(listener)));
        Self(Arc::new(Port {
            table,
            address,
            task,
        }))
    }

    /// Makes the mailboxes that are opened on this port from now on consult `gate`.
    pub(crate) fn set_gate(&self, gate: Arc<dyn Gate>) {
        *self.0.table.gate.lock() = Some(gate);
    }

    /// Adds a service to those that [`attached`](Self::attached) returns.
    pub(crate) fn attach(&self, service: Weak<dyn Any + Send + Sync>) {
        let mut attached = self.0.table.attached.lock();

        // Removing the ended services only before the vector grows takes constant time for each call.
        if attached.len() == attached.capacity() {
            attached.retain(|service| service.strong_count() > 0);
        }
        attached.push(service);
    }

    /// Returns the attached services of the type `T` that are still open.
    pub(crate) fn attached<T: Any + Send + Sync>(&self) -> Vec<Arc<T>> {
        let attached = self.0.table.attached.lock().clone();
        let open = attached.iter().filter_map(Weak::upgrade);
        open.filter_map(|service| service.downcast().ok()).collect()
    }

    /// Opens the channel `name` and returns its listener. Listeners for the same name share the channel's connections.
    #[must_use]
    pub fn listener(&self, name: &str) -> Listener {
        let mut backlogs = self.0.table.backlogs.lock();
        let open = backlogs
            .get(name.as_bytes())
            .and_then(|backlog| backlog.receiver.upgrade());
        let receiver = open.unwrap_or_else(|| {
            let (sender, receiver) = channel(BACKLOG);
            let receiver = Arc::new(tokio::sync::Mutex::new(receiver));
            backlogs.insert(
                name.into(),
                Backlog {
                    sender,
                    receiver: Arc::downgrade(&receiver),
                },
            );
            receiver
        });
        self.0.table.opened.notify_waiters();
        Listener(ListenerKind::Channel(ChannelListener {
            port: self.0.clone(),
            name: name.into(),
            receiver,
        }))
    }

    /// Passes `stream` to the listener of the channel `name`. Returns `false` if it is not open or its backlog is full.
    pub(crate) fn deliver(&self, name: &[u8], stream: Stream, from: SocketAddr) -> bool {
        let backlogs = self.0.table.backlogs.lock();
        backlogs
            .get(name)
            .is_some_and(|backlog| backlog.sender.try_send((stream, from)).is_ok())
    }
}

impl std::fmt::Debug for Channels {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Channels")
            .field("address", &self.0.address)
            .finish_non_exhaustive()
    }
}

impl ChannelTable {
    fn serve(self: Arc<Self>, listener: Listener) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let mut pending = PendingHandshakes::default();
            let mut tasks = JoinSet::new();
            loop {
                let (stream, from) = match listener.accept().await {
                    Ok(accepted) => accepted,
                    Err(error) => {
                        self.warnings.cannot_accept(&listener, &error);
                        sleep(ACCEPT_RETRY).await;
                        continue;
                    }
                };
                while tasks.try_join_next().is_some() {}
                let is_member =
                    self.recognizes(from) || self.delegate().is_some_and(|it| it.recognizes(from));
                let this = self.clone();
                let stage = HandshakeStage::default();
                let reached = stage.clone();
                let task = tasks.spawn(host::boxed_task(async move {
                    let routed = timeout(HEADER_TIMEOUT, this.route(stream, from, &reached)).await;
                    match routed.unwrap_or_else(|elapsed| Err(elapsed.into())) {
                        Ok(()) => {}
                        Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                            this.warnings
                                .warn("connection", &from.ip(), is_member, &error);
                        }
                        Err(error) => {
                            tracing::debug!(%from, %error, "inbound connection reached no channel")
                        }
                    }
                }));
                pending.add(from.ip(), is_member, stage, task);
            }
        })
    }

    fn recognizes(&self, from: SocketAddr) -> bool {
        let all = self.members.lock();
        all.iter()
            .filter_map(Weak::upgrade)
            .any(|members| members.recognizes(from.ip()))
    }

    fn delegate(&self) -> Option<Arc<Self>> {
        self.delegate.lock().as_ref()?.upgrade()
    }

    /// Returns the backlog of the channel `name`, if that is open.
    fn backlog(&self, name: &[u8]) -> Option<Sender<Incoming>> {
        let backlogs = self.backlogs.lock();
        let sender = &backlogs.get(name)?.sender;
        (!sender.is_closed()).then(|| sender.clone())
    }

    /// Waits until this replica leads and has opened the channel `name`, and returns its backlog. A node without replicas
    /// always leads, so that its peers can get their new cluster file before it does.
    async fn backlog_of_leader(&self, name: &[u8]) -> Sender<Incoming> {
        loop {
            let opened = self.opened.notified();
            let is_replica = self.delegate.lock().is_some();
            let open = match self.delegate() {
                Some(delegate) => delegate
                    .backlog(name)
                    .map(|backlog| (backlog, delegate.fence.clone())),
                None if is_replica => None,
                None => self.backlog(name).map(|backlog| (backlog, None)),
            };

            match open {
                Some((backlog, None)) => return backlog,
                Some((backlog, Some(fence))) if fence.confirm().await => return backlog,
                Some(_) | None => {}
            }
            opened.await;
        }
    }

    /// Reads a connection's header, and appends the connection to its channel's backlog.
    async fn route(
        &self,
        mut stream: Stream,
        from: SocketAddr,
        stage: &HandshakeStage,
    ) -> io::Result<()> {
        let mut start = [0; MAGIC.len() + 1];
        stream.read_exact(&mut start).await?;
        let [magic @ .., length] = start;
        if magic != MAGIC && magic != LEADER_MAGIC {
            let message = "the peer does not speak this port's protocol: check its address";
            return Err(io::Error::new(io::ErrorKind::InvalidData, message));
        }
        let mut name = vec![0; length.into()];
        stream.read_exact(&mut name).await?;
        // This is normal while the node starts or stops, so it is not a warning.
        let closed = || {
            let message = format!("channel `{}` is not open", name.escape_ascii());
            io::Error::new(io::ErrorKind::ConnectionRefused, message)
        };
        let sender = match self.backlog(&name) {
            _ if magic == LEADER_MAGIC => {
                stage.mark_hello_received();
                // The peer sends nothing meanwhile, and closes the connection once another replica has answered.
                let sender = tokio::select! {
                    biased;
                    _ = stream.read_u8() => return Err(closed()),
                    sender = self.backlog_of_leader(&name) => sender,
                };
                select(&mut stream, &[1]).await?;
                sender
            }
            Some(sender) => sender,
            None if self
                .delegate()
                .is_some_and(|it| it.backlog(&name).is_some()) =>
            {
                let message =
                    "the peer has the address of only this replica: give it those of all replicas";
                return Err(io::Error::new(io::ErrorKind::InvalidData, message));
            }
            None => return Err(closed()),
        };
        stage.mark_hello_received();
        sender.send((stream, from)).await.map_err(|_| closed())
    }
}

/// The listener of one channel.
pub(super) struct ChannelListener {
    port: Arc<Port>,
    pub(super) name: Arc<str>,
    receiver: Arc<tokio::sync::Mutex<Receiver<Incoming>>>,
}

impl ChannelListener {
    pub(super) async fn accept(&self) -> io::Result<Incoming> {
        self.receiver
            .lock()
            .await
            .recv()
            .await
            .ok_or_else(|| io::ErrorKind::NotConnected.into())
    }

    pub(super) fn local_addr(&self) -> io::Result<SocketAddr> {
        self.port
            .address
            .ok_or_else(|| io::ErrorKind::AddrNotAvailable.into())
    }

    pub(super) fn port(&self) -> Channels {
        Channels(self.port.clone())
    }

    pub(super) fn gate(&self) -> Option<Arc<dyn Gate>> {
        self.port.table.gate.lock().clone()
    }

    pub(super) fn reserve_for(&self, members: &Arc<Members>) {
        let mut all = self.port.table.members.lock();

        // Removing the ended entries only before the vector grows takes constant time for each call.
        if all.len() == all.capacity() {
            all.retain(|members| members.strong_count() > 0);
        }
        all.push(Arc::downgrade(members));
    }
}

/// Returns the header that selects the channel `name`.
pub(super) fn header(magic: [u8; 4], name: &str) -> io::Result<Vec<u8>> {
    let length = u8::try_from(name.len()).map_err(|_| {
        let message =
            format!("the channel name `{name}` is longer than 255 bytes: choose a shorter one");
        io::Error::new(io::ErrorKind::InvalidInput, message)
    })?;
    Ok([&magic[..], &[length], name.as_bytes()].concat())
}

/// Sends a channel's header on a new connection.
pub(super) async fn select(stream: &mut Stream, header: &[u8]) -> io::Result<()> {
    stream.write_all(header).await?;
    stream.flush().await
}
