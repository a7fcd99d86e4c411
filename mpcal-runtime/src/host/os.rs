//! The default host, which uses the operating system's clock, threads, sockets and files.

#[cfg(target_os = "linux")]
mod deletion;
mod files;
mod open_files;
mod resolver;
pub(crate) mod step_pool;
mod ticker;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::thread;
use std::time::SystemTime;

use futures_executor::block_on;
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::time::Instant;

use self::files::FileSystem;
pub(crate) use self::files::create_private_file;
pub(crate) use self::open_files::file_size_limit;
pub use self::open_files::raise_open_file_limit;
pub(super) use self::resolver::resolve;
pub(crate) use self::ticker::on_each_tick;
use super::network::configure_tcp;
use super::{Boxed, DatagramSocket, Disk, Host, Listener, Stream};

/// The operating system as a [`Host`]. Tasks use it unless they run within another host.
pub(super) struct Os;

#[allow(
    clippy::disallowed_methods,
    reason = "this is the host that wraps these calls"
)]
impl Host for Os {
    fn clock(&self, at: Instant) -> Instant {
        at
    }

    fn runtime_clock(&self, at: Instant) -> Instant {
        at
    }

    fn time_of_day(&self) -> SystemTime {
        SystemTime::now()
    }

    fn poll_task(&self, _: &mut Context<'_>) -> Poll<()> {
        Poll::Ready(())
    }

    fn run_apart(&self, name: &str, work: Boxed<()>) -> io::Result<()> {
        thread::Builder::new()
            .name(name.to_owned())
            .spawn(|| block_on(work))?;
        Ok(())
    }

    fn disk(&self) -> Arc<dyn Disk> {
        Arc::new(FileSystem)
    }

    fn random(&self, bytes: &mut [u8]) -> io::Result<()> {
        getrandom::fill(bytes).map_err(io::Error::other)
    }

    fn listen(&self, at: SocketAddr) -> Boxed<io::Result<Listener>> {
        Box::pin(async move { Ok(TcpListener::bind(at).await?.into()) })
    }

    fn connect(&self, to: SocketAddr) -> Boxed<io::Result<Stream>> {
        Box::pin(async move { configure_tcp(TcpStream::connect(to).await?) })
    }

    fn bind(&self, at: SocketAddr) -> Boxed<io::Result<DatagramSocket>> {
        Box::pin(async move { Ok(UdpSocket::bind(at).await?.into()) })
    }
}
