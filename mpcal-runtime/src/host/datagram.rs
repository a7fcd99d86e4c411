//! Datagrams between nodes: UDP, or what a host has in its place. They may be lost, duplicated and reordered.

use std::io;
use std::net::SocketAddr;

use tokio::net::UdpSocket;

use super::{with, Boxed};

/// What carries datagrams on a host that is not the operating system.
pub trait Datagrams: Send + Sync {
    /// Sends a datagram, or loses it.
    fn send(&self, bytes: &[u8], to: SocketAddr);

    /// The next datagram, and where it comes from. Dropping the future must not lose one.
    ///
    /// # Errors
    /// If there can be none now.
    fn receive(&self) -> Boxed<io::Result<(Vec<u8>, SocketAddr)>>;
}

/// Sends and receives datagrams.
pub struct DatagramSocket(Socket);

enum Socket {
    Udp(UdpSocket),
    Other(Box<dyn Datagrams>),
}

impl DatagramSocket {
    /// Binds to an address of this host.
    ///
    /// # Errors
    /// If the address is taken, or not one of this host.
    pub async fn bind(at: SocketAddr) -> io::Result<Self> {
        with(|host| host.bind(at)).await
    }

    /// One of another host.
    pub fn new(datagrams: impl Datagrams + 'static) -> Self {
        Self(Socket::Other(Box::new(datagrams)))
    }

    /// Sends a datagram.
    ///
    /// # Errors
    /// If it is known not to have left.
    pub async fn send_to(&self, bytes: &[u8], to: SocketAddr) -> io::Result<()> {
        match &self.0 {
            Socket::Udp(socket) => _ = socket.send_to(bytes, to).await?,
            Socket::Other(socket) => socket.send(bytes, to),
        }
        Ok(())
    }

    /// Waits for a datagram, and gives its length and where it comes from. What does not fit into the buffer is cut off.
    ///
    /// # Errors
    /// If there can be none now.
    ///
    /// # Cancel safety
    /// Safe to drop: no datagram is lost.
    pub async fn receive_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        match &self.0 {
            Socket::Udp(socket) => socket.recv_from(buffer).await,
            Socket::Other(socket) => {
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
        Self(Socket::Udp(socket))
    }
}
