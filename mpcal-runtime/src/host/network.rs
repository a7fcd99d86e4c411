//! Listeners and byte streams between nodes: TCP, or a custom host's replacement for it.

mod address;
mod channels;
mod dialer;
mod gate;
mod leader;
mod members;
mod pending;
mod warnings;

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf};
use tokio::net::{TcpListener, TcpStream};

pub(crate) use self::address::RESOLVE_INTERVAL;
pub use self::address::{Address, AddressError};
use self::channels::ChannelListener;
pub use self::channels::Channels;
pub(crate) use self::dialer::Dial;
pub(crate) use self::gate::{Admission, Fence, Gate, PeerPosition};
pub(crate) use self::members::Members;
pub(crate) use self::pending::{HandshakeStage, PendingHandshakes};
pub(crate) use self::warnings::Warnings;
use super::{Boxed, step_pool, with};

/// A bidirectional asynchronous byte stream.
pub trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

/// A custom host's implementation of a listening socket. Wrap it with [`Listener::new`].
pub trait Accept: Send + Sync {
    /// Waits for the next connection, and returns it with the peer's address.
    ///
    /// # Errors
    /// Fails if no connection can be accepted at the moment.
    fn accept(&self) -> Boxed<io::Result<(Stream, SocketAddr)>>;

    /// Returns the local address that the socket listens on.
    fn address(&self) -> SocketAddr;
}

/// The idle time after which TCP starts to send keepalive probes.
const KEEPALIVE_IDLE: Duration = Duration::from_secs(30);

/// A listening socket: a TCP listener, or a custom host's equivalent.
pub struct Listener(ListenerKind);

enum ListenerKind {
    Tcp(TcpListener),
    Channel(ChannelListener),
    Other(Box<dyn Accept>),
}

impl Listener {
    /// Listens on the address `at` of the current host. Port 0 selects any free port.
    ///
    /// # Errors
    /// Fails if the address is in use or does not belong to this host.
    pub async fn bind(at: SocketAddr) -> io::Result<Self> {
        with(|host| host.listen(at)).await
    }

    /// Wraps a custom host's listener implementation.
    pub fn new(listener: impl Accept + 'static) -> Self {
        Self(ListenerKind::Other(Box::new(listener)))
    }

    /// Waits for the next connection, and returns it with the peer's address.
    ///
    /// # Errors
    /// Fails if no connection can be accepted at the moment.
    ///
    /// # Cancel safety
    /// This method is cancel safe: dropping the future loses no connection.
    pub async fn accept(&self) -> io::Result<(Stream, SocketAddr)> {
        match &self.0 {
            ListenerKind::Tcp(listener) => {
                let (stream, from) = listener.accept().await?;
                Ok((configure_tcp(stream)?, from))
            }
            ListenerKind::Channel(listener) => listener.accept().await,
            ListenerKind::Other(listener) => listener.accept().await,
        }
    }

    /// Returns the local address that the socket listens on.
    ///
    /// # Errors
    /// Fails if the operating system cannot report the address.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            ListenerKind::Tcp(listener) => listener.local_addr(),
            ListenerKind::Channel(listener) => listener.local_addr(),
            ListenerKind::Other(listener) => Ok(listener.address()),
        }
    }

    /// Returns the name of the channel, if this is the listener of one.
    pub(crate) fn channel_name(&self) -> Option<Arc<str>> {
        match &self.0 {
            ListenerKind::Channel(listener) => Some(listener.name.clone()),
            ListenerKind::Tcp(_) | ListenerKind::Other(_) => None,
        }
    }

    /// Returns the port, if this is the listener of a channel.
    pub(crate) fn port(&self) -> Option<Channels> {
        match &self.0 {
            ListenerKind::Channel(listener) => Some(listener.port()),
            ListenerKind::Tcp(_) | ListenerKind::Other(_) => None,
        }
    }

    /// Returns the gate of the port, if this is the listener of a channel and the port has one.
    pub(crate) fn gate(&self) -> Option<Arc<dyn Gate>> {
        match &self.0 {
            ListenerKind::Channel(listener) => listener.gate(),
            ListenerKind::Tcp(_) | ListenerKind::Other(_) => None,
        }
    }

    /// Returns the fence of the port, if this is the listener of a channel of a replicated node.
    pub(crate) fn fence(&self) -> Option<Arc<dyn Fence>> {
        self.port()?.fence()
    }

    /// Reserves slots for `members` in the demultiplexer, if this is the listener of a channel.
    pub(crate) fn reserve_for(&self, members: &Arc<Members>) {
        if let ListenerKind::Channel(listener) = &self.0 {
            listener.reserve_for(members);
        }
    }
}

impl From<TcpListener> for Listener {
    fn from(listener: TcpListener) -> Self {
        Self(ListenerKind::Tcp(listener))
    }
}

/// A connection to another node: a TCP stream, or a custom host's equivalent.
pub struct Stream {
    kind: StreamKind,
    /// The replica that has answered, if the connection is to a replicated node.
    replica: Option<Box<Address>>,
}

enum StreamKind {
    Tcp(TcpStream),
    Tunneled(DuplexStream),
    Other(Box<dyn Duplex>),
}

impl Stream {
    fn of(kind: StreamKind) -> Self {
        Self {
            kind,
            replica: None,
        }
    }

    /// Returns the address of the replica that has answered, if the connection is to a replicated node.
    pub(crate) fn replica(&self) -> Option<Address> {
        self.replica.as_deref().cloned()
    }

    pub(crate) fn with_replica(mut self, replica: Option<Address>) -> Self {
        self.replica = replica.map(Box::new);
        self
    }

    /// Connects to the listener at the address `to`, through the current host.
    ///
    /// # Errors
    /// Fails if the connection is refused or the address is unreachable.
    pub async fn connect(to: SocketAddr) -> io::Result<Self> {
        with(|host| host.connect(to)).await
    }

    /// Wraps a custom host's stream implementation.
    pub fn new(stream: impl Duplex + 'static) -> Self {
        Self::of(StreamKind::Other(Box::new(stream)))
    }

    /// Wraps the user's end of a stream in a tunnel.
    pub(crate) fn tunneled(stream: DuplexStream) -> Self {
        Self::of(StreamKind::Tunneled(stream))
    }

    /// Hands a TCP stream over to the step pool, whose threads then take the steps for its messages directly.
    pub(crate) fn into_link(self) -> io::Result<Self> {
        let StreamKind::Tcp(stream) = self.kind else {
            return Ok(self);
        };
        match step_pool::adopt(stream) {
            Ok(socket) => socket.map(Self::new),
            Err(stream) => Ok(Self::of(StreamKind::Tcp(stream))),
        }
    }

    /// Returns the time limit of a handshake on this stream, given the limit for a connection of its own.
    ///
    /// A tunnel has authenticated its peer, and closes its streams if the peer dies. A limit would only make a busy
    /// node abandon the handshakes of all its shards, and start them again under the same load.
    pub(crate) fn handshake_limit(&self, configured: Duration) -> Duration {
        match self.kind {
            StreamKind::Tunneled(_) => Duration::MAX,
            StreamKind::Tcp(_) | StreamKind::Other(_) => configured,
        }
    }

    /// Splits the stream into a read half and a write half that can be used independently.
    pub fn into_split(
        self,
    ) -> (
        Box<dyn AsyncRead + Send + Unpin>,
        Box<dyn AsyncWrite + Send + Unpin>,
    ) {
        match self.kind {
            StreamKind::Tcp(stream) => {
                let (reader, writer) = stream.into_split();
                (Box::new(reader), Box::new(writer))
            }
            StreamKind::Tunneled(stream) => Self::new(stream).into_split(),
            StreamKind::Other(stream) => {
                let (reader, writer) = tokio::io::split(stream);
                (Box::new(reader), Box::new(writer))
            }
        }
    }

    fn inner(&mut self) -> Pin<&mut dyn Duplex> {
        match &mut self.kind {
            StreamKind::Tcp(stream) => Pin::new(stream),
            StreamKind::Tunneled(stream) => Pin::new(stream),
            StreamKind::Other(stream) => Pin::new(stream),
        }
    }
}

/// Configures a new TCP connection: disables Nagle's algorithm, and enables keepalive to detect a dead peer.
pub(super) fn configure_tcp(stream: TcpStream) -> io::Result<Stream> {
    stream.set_nodelay(true)?;
    let keepalive = TcpKeepalive::new()
        .with_time(KEEPALIVE_IDLE)
        .with_interval(KEEPALIVE_IDLE / 3);
    SockRef::from(&stream).set_tcp_keepalive(&keepalive)?;
    Ok(stream.into())
}

impl From<TcpStream> for Stream {
    fn from(stream: TcpStream) -> Self {
        Self::of(StreamKind::Tcp(stream))
    }
}

impl AsyncRead for Stream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.inner().poll_read(cx, buffer)
    }
}

impl AsyncWrite for Stream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.inner().poll_write(cx, bytes)
    }

    // TLS gives up a failed handshake after one write, which must include the alert that tells the peer the cause.
    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffers: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.inner().poll_write_vectored(cx, buffers)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.inner().poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.inner().poll_shutdown(cx)
    }
}
