//! Datagram sockets: UDP, or a custom host's replacement for it. Datagrams may be lost, duplicated and reordered.

use std::io;
use std::net::SocketAddr;

use tokio::net::UdpSocket;

use super::{Boxed, with};

/// A custom host's implementation of a datagram socket. Wrap it with [`DatagramSocket::new`].
pub trait Datagrams: Send + Sync {
    /// Sends a datagram to the address `to`. The datagram may be lost silently.
    fn send(&self, bytes: &[u8], to: SocketAddr);

    /// Waits for the next datagram, and returns it with its sender's address.
    ///
    /// The future must be cancel safe: dropping it must not lose a datagram.
    ///
    /// # Errors
    /// Fails if the socket cannot receive at the moment.
    fn receive(&self) -> Boxed<io::Result<(Vec<u8>, SocketAddr)>>;

    /// Returns the local address that the socket is bound to.
    fn address(&self) -> SocketAddr;
}

/// A datagram socket: a UDP socket, or a custom host's equivalent.
pub struct DatagramSocket(OsDatagramSocket);

enum OsDatagramSocket {
    Udp(UdpSocket),
    Other(Box<dyn Datagrams>),
}

impl DatagramSocket {
    /// Binds a socket to the address `at` on the current host.
    ///
    /// # Errors
    /// Fails if the address is in use or does not belong to this host.
    pub async fn bind(at: SocketAddr) -> io::Result<Self> {
        with(|host| host.bind(at)).await
    }

    /// Wraps a custom host's socket implementation.
    pub fn new(datagrams: impl Datagrams + 'static) -> Self {
        Self(OsDatagramSocket::Other(Box::new(datagrams)))
    }

    /// Returns the local address that the socket is bound to.
    ///
    /// # Errors
    /// Fails if the operating system cannot report the address.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            OsDatagramSocket::Udp(socket) => socket.local_addr(),
            OsDatagramSocket::Other(socket) => Ok(socket.address()),
        }
    }

    /// Sends a datagram to the address `to`.
    ///
    /// # Errors
    /// Fails if the datagram was certainly not sent. Success does not mean that it arrives.
    pub async fn send_to(&self, bytes: &[u8], to: SocketAddr) -> io::Result<()> {
        match &self.0 {
            OsDatagramSocket::Udp(socket) => _ = socket.send_to(bytes, to).await?,
            OsDatagramSocket::Other(socket) => socket.send(bytes, to),
        }
        Ok(())
    }

    /// Receives a datagram into `buffer`, and returns its length and its sender's address.
    ///
    /// A datagram that is longer than `buffer` is truncated.
    ///
    /// # Errors
    /// Fails if the socket cannot receive at the moment.
    ///
    /// # Cancel safety
    /// This method is cancel safe: dropping the future loses no datagram.
    pub async fn receive_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        match &self.0 {
            OsDatagramSocket::Udp(socket) => socket.recv_from(buffer).await,
            OsDatagramSocket::Other(socket) => {
                let (bytes, from) = socket.receive().await?;
                let length = bytes.len().min(buffer.len());
                buffer[..length].copy_from_slice(&bytes[..length]);
                Ok((length, from))
            }
        }
    }
}

impl From<UdpSocket> for DatagramSocket {
    fn from(socket: UdpSocket) -> Self {
        Self(OsDatagramSocket::Udp(socket))
    }
}
