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

#[cfg(all(test, feature = "replicas"))]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::MappingMacro;
    use crate::conformance::commit;
    use crate::host::{Boxed, Channels, Fence, Listener, timeout};
    use crate::resource::{MailboxConfig, Mailboxes, Peers};

    /// The time after which a test takes it that something does not happen.
    const PATIENCE: Duration = Duration::from_millis(300);

    struct FixedFence(bool);

    impl Fence for FixedFence {
        fn confirm(&self) -> Boxed<bool> {
            Box::pin(std::future::ready(self.0))
        }
    }

    /// Returns the address and the port of a replica, and the delegate of its run.
    async fn replica(is_leader: bool) -> (Address, Channels, Channels) {
        let listener = Listener::bind(([127, 0, 0, 1], 0).into()).await.unwrap();
        let address = listener.local_addr().unwrap().into();
        let port = Channels::of_replica(listener);
        let delegate = port.delegate(Arc::new(FixedFence(is_leader)));
        (address, port, delegate)
    }

    #[tokio::test]
    async fn a_deposed_leader_takes_no_connection() {
        let (deposed, _port, run) = replica(false).await;
        let _listener = run.listener("net");
        let (leader, _port, run) = replica(true).await;

        let address = Address::of_replicas([deposed, leader.clone()]).channel("net");
        assert!(timeout(PATIENCE, address.connect()).await.is_err());
        let _listener = run.listener("net");
        assert_eq!(address.connect().await.unwrap().replica(), Some(leader));
    }

    #[tokio::test]
    async fn a_deposed_leader_sends_nothing_on_a_new_connection() {
        for (is_leader, limit) in [(true, 100 * PATIENCE), (false, PATIENCE)] {
            let (_, _port, run) = replica(is_leader).await;
            let (receiver_address, receiver_port, _) = replica(true).await;
            let peers = Peers::new();
            peers.insert(2_i64, receiver_address.channel("net"));

            let builder = || Mailboxes::<i64, i64>::builder(&MailboxConfig::default());
            let receiver = builder()
                .channel(&receiver_port, "net")
                .local([2])
                .open()
                .unwrap();
            let mut sender = builder()
                .channel(&run, "net")
                .local([1])
                .peers(&peers)
                .open()
                .unwrap();
            commit(|section| sender.write(section, &2, 7))
                .await
                .unwrap();
            assert_eq!(
                timeout(limit, receiver.receive(&2)).await.is_ok(),
                is_leader
            );
        }
    }
}
