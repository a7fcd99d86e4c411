//! A passing shortage of file descriptors on the port for peers.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use mpcal_raft::Replica;
use mpcal_runtime::host::{Accept, Boxed, Listener, Stream};

use crate::cluster::{Cluster, Journal, append, length, stop};

/// `EMFILE` on Unix.
const TOO_MANY_OPEN_FILES: i32 = 24;

/// A listener whose first ten calls of `accept` fail.
struct Exhausted {
    listener: Arc<Listener>,
    call_count: AtomicUsize,
}

impl Accept for Exhausted {
    fn accept(&self) -> Boxed<io::Result<(Stream, SocketAddr)>> {
        if self.call_count.fetch_add(1, Ordering::Relaxed) < 10 {
            return Box::pin(async { Err(io::Error::from_raw_os_error(TOO_MANY_OPEN_FILES)) });
        }
        let listener = self.listener.clone();
        Box::pin(async move { listener.accept().await })
    }

    fn address(&self) -> SocketAddr {
        self.listener.local_addr().unwrap()
    }
}

#[tokio::test]
async fn nodes_connect_once_they_can_accept_again() {
    let cluster = Cluster::new(2);
    let mut replicas = Vec::new();
    for id in 1..=2 {
        let port = cluster.ports[id as usize].try_clone().unwrap();
        port.set_nonblocking(true).unwrap();
        let listener = Listener::new(Exhausted {
            listener: Arc::new(tokio::net::TcpListener::from_std(port).unwrap().into()),
            call_count: AtomicUsize::new(0),
        });
        let config = cluster.config(id).listener(listener);
        replicas.push(Replica::<Journal>::start(config).await.unwrap());
    }

    append(&replicas[0], 1).await;
    assert_eq!(length(&replicas[1]).await, 1);
    stop(replicas).await;
}
