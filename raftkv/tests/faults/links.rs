//! TCP proxies between the servers, which let a test block each direction of each link.
//!
//! A member has one peer URL for all its peers, so its proxy must find out which server has opened a connection. The
//! proxy looks up the owner of the socket in `/proc`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::Ipv4Addr;
use std::sync::Arc;

use anyhow::Result;
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

/// A direction of a link: the sending server and the receiving server.
pub type Direction = (usize, usize);

/// The proxies of a cluster. A proxy holds back the data of a blocked direction, and delivers it once that is open.
#[derive(Clone, Default)]
pub struct Links {
    blocked: watch::Sender<BTreeSet<Direction>>,
    /// The process id of each running server.
    processes: Arc<Mutex<BTreeMap<usize, u32>>>,
}

impl Links {
    /// Starts a proxy for `server`, which listens for its peers on the port `target`. Returns the proxy's port.
    pub async fn proxy(&self, server: usize, target: u16) -> Result<u16> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let port = listener.local_addr()?.port();
        let links = self.clone();
        tokio::spawn(async move {
            while let Ok((near, source)) = listener.accept().await {
                tokio::spawn(
                    links
                        .clone()
                        .connect(near, [source.port(), port, target], server),
                );
            }
        });
        Ok(port)
    }

    /// Records the process of `server`, or that it has none.
    pub fn register(&self, server: usize, process: Option<u32>) {
        match process {
            Some(process) => self.processes.lock().insert(server, process),
            None => self.processes.lock().remove(&server),
        };
    }

    /// Blocks the given directions, and opens all others.
    pub fn block(&self, directions: impl IntoIterator<Item = Direction>) {
        self.blocked.send_replace(directions.into_iter().collect());
    }

    /// Carries a connection to the server `to`. Closes it if that server is down, or if its sender is not a server.
    async fn connect(
        self,
        near: TcpStream,
        [source, proxy, target]: [u16; 3],
        to: usize,
    ) -> Option<()> {
        let far = TcpStream::connect((Ipv4Addr::LOCALHOST, target))
            .await
            .ok()?;
        let processes = self.processes.lock().clone();
        // The kernel's table can omit a socket while other sockets are opened or closed.
        let find = move || (0..3).find_map(|_| owner(source, proxy, &processes));
        let from = tokio::task::spawn_blocking(find).await.ok()??;
        near.set_nodelay(true).and(far.set_nodelay(true)).ok()?;
        let near = near.into_split();
        let far = far.into_split();
        tokio::select! {
            ended = self.forward(near.0, far.1, (from, to)) => ended,
            ended = self.forward(far.0, near.1, (to, from)) => ended,
        }
    }

    /// Copies one direction of a connection until it closes. A blocked direction does not pass on the closing either.
    async fn forward(
        &self,
        mut from: OwnedReadHalf,
        mut to: OwnedWriteHalf,
        direction: Direction,
    ) -> Option<()> {
        let mut buffer = vec![0; 1 << 16];
        let mut blocked = self.blocked.subscribe();
        loop {
            let count = from.read(&mut buffer).await.unwrap_or(0);
            blocked
                .wait_for(|blocked| !blocked.contains(&direction))
                .await
                .ok()?;
            if count == 0 {
                return Some(());
            }
            to.write_all(&buffer[..count]).await.ok()?;
        }
    }
}

/// Returns the server that owns the TCP socket from the local port `source` to the local port `target`.
fn owner(source: u16, target: u16, processes: &BTreeMap<usize, u32>) -> Option<usize> {
    let table = fs::read_to_string("/proc/net/tcp").ok()?;
    let ports = [source, target].map(|port| format!(":{port:04X}"));
    let mut rows = table
        .lines()
        .filter(|row| row.contains(&ports[0]))
        .map(|row| Vec::from_iter(row.split_whitespace()));
    let row = rows
        .find(|row| row[1].ends_with(&ports[0]) && row[2].ends_with(&ports[1]) && row[9] != "0")?;
    let socket = format!("socket:[{}]", row[9]);
    let owns_socket = |process: u32| {
        let mut files = fs::read_dir(format!("/proc/{process}/fd"))
            .into_iter()
            .flatten()
            .flatten();
        files.any(|file| {
            fs::read_link(file.path()).is_ok_and(|name| name.as_os_str() == socket.as_str())
        })
    };
    processes
        .iter()
        .find(|(_, process)| owns_socket(**process))
        .map(|(server, _)| *server)
}
