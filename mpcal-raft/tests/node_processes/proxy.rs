//! A TCP proxy in front of one replica's port, which can hold back the bytes of one direction.
//!
//! Raft's messages travel on connections that their sender opens. A replica whose inbound bytes stall therefore hears none
//! of them, while its own still arrive.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use parking_lot::Mutex;

const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// A direction on the connections that the replica has accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    Inbound,
    Outbound,
}

/// A proxy that listens until it is dropped.
pub(crate) struct Proxy {
    address: SocketAddr,
    shared: Arc<Shared>,
}

#[derive(Default)]
struct Shared {
    stalled: Mutex<Option<Direction>>,
    is_closed: AtomicBool,
}

impl Proxy {
    pub(crate) fn start(address: SocketAddr, target: SocketAddr) -> Self {
        let listener = TcpListener::bind(address).unwrap();
        let proxy = Self {
            address,
            shared: Arc::default(),
        };

        let shared = proxy.shared.clone();
        thread::spawn(move || {
            for peer in listener.incoming().flatten() {
                if shared.is_closed.load(Ordering::SeqCst) {
                    return;
                }
                // If the replica is down, the peer sees its connection close.
                let _ = join(peer, target, &shared);
            }
        });
        proxy
    }

    /// Stalls `direction`, or lets all bytes pass again if that is `None`.
    pub(crate) fn stall(&self, direction: Option<Direction>) {
        *self.shared.stalled.lock() = direction;
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.stall(None);
        self.shared.is_closed.store(true, Ordering::SeqCst);

        // This wakes the thread that accepts.
        let _ = TcpStream::connect(self.address);
    }
}

/// Connects to `target`, and starts a thread for each direction.
fn join(peer: TcpStream, target: SocketAddr, shared: &Arc<Shared>) -> io::Result<()> {
    let replica = TcpStream::connect_timeout(&target, Duration::from_secs(1))?;
    peer.set_nodelay(true)?;
    replica.set_nodelay(true)?;

    let inbound = (peer.try_clone()?, replica.try_clone()?, Direction::Inbound);
    let outbound = (replica, peer, Direction::Outbound);
    for (from, to, direction) in [inbound, outbound] {
        let shared = shared.clone();
        thread::spawn(move || forward(from, to, direction, &shared));
    }
    Ok(())
}

fn forward(mut from: TcpStream, mut to: TcpStream, direction: Direction, shared: &Shared) {
    let mut buffer = [0; 16 << 10];
    loop {
        let length = from.read(&mut buffer).unwrap_or(0);

        // A partition also hides the end of a connection.
        while *shared.stalled.lock() == Some(direction) {
            thread::sleep(POLL_INTERVAL);
        }
        if length == 0 || to.write_all(&buffer[..length]).is_err() {
            break;
        }
    }
    let _ = to.shutdown(Shutdown::Write);
}
