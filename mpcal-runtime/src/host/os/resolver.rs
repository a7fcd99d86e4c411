//! Name resolution by the operating system.

use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::thread;

use tokio::sync::oneshot;

use crate::host::Boxed;

/// Starts to resolve `name`, and returns a future for the result.
///
/// `getaddrinfo` blocks and cannot be cancelled. It runs on a thread of its own, because tokio waits for its blocking
/// pool at shutdown, and a name server that does not answer would then keep the process from exiting.
pub(in crate::host) fn resolve(name: &str, port: u16) -> Boxed<io::Result<Vec<SocketAddr>>> {
    let name = name.to_owned();
    let (sender, receiver) = oneshot::channel();
    let look_up = move || {
        _ = sender.send(
            (name.as_str(), port)
                .to_socket_addrs()
                .map(Iterator::collect),
        )
    };
    let started = thread::Builder::new()
        .name("mpcal-resolve".to_owned())
        .spawn(look_up)
        .map(drop);
    Box::pin(async move {
        started?;
        receiver.await.map_err(io::Error::other)?
    })
}
