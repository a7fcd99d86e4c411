//! The search for the leader of a replicated node.
//!
//! A peer connects to all replicas at once, with a header that asks for the leader. A replica answers with one byte once it
//! leads and has opened the channel, and holds the connection until then. After a failover, the peer therefore reaches the
//! successor without polling, and a frozen replica delays nothing.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt};
use tokio::io::AsyncReadExt;

use super::{Address, Stream, channels};
use crate::host::sleep;

/// The delay before a replica that has refused the connection is tried again.
const RETRY_DELAY: Duration = Duration::from_millis(250);

/// Connects to `channel` of the one among `replicas` that leads. Fails once the last attempt at each of them has failed.
pub(super) async fn connect(
    replicas: &[Address],
    channel: &str,
) -> io::Result<(Stream, SocketAddr)> {
    let header = channels::header(channels::LEADER_MAGIC, channel)?;
    let header = &header;
    let attempt = |position: usize, is_retry: bool| async move {
        if is_retry {
            sleep(RETRY_DELAY).await;
        }
        (position, ask(&replicas[position], header).await)
    };

    let mut attempts: FuturesUnordered<_> = (0..replicas.len())
        .map(|position| attempt(position, false))
        .collect();
    let mut has_failed = vec![false; replicas.len()];
    loop {
        let (position, outcome) = attempts.next().await.expect("each replica has an attempt");
        has_failed[position] = true;
        if outcome.is_ok() || has_failed.iter().all(|has_failed| *has_failed) {
            return outcome;
        }
        attempts.push(attempt(position, true));
    }
}

async fn ask(replica: &Address, header: &[u8]) -> io::Result<(Stream, SocketAddr)> {
    let (mut stream, socket) = replica.dial(replica.resolve().await?, 0).await?;
    channels::select(&mut stream, header).await?;

    match stream.read_u8().await {
        Ok(_) => Ok((stream.with_replica(Some(replica.clone())), socket)),
        Err(_) => Err(io::Error::new(
            io::ErrorKind::NotConnected,
            "no replica leads the node",
        )),
    }
}
