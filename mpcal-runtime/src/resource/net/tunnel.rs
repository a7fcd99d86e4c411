//! Tunnels, which carry any number of streams from one node to the channels of another over one TCP connection.
//!
//! A stream behaves like a connection of its own, so the resources that use it are unchanged and still authenticate
//! their peers. The multiplexer is written here because it must take its time and tasks from the [`host`].

mod session;
mod stream;

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::task::{AbortHandle, JoinSet};

use self::session::Role;
use super::mailbox::{Control, MailboxConfig};
use crate::host::{self, Address, Boxed, Channels, Dial, Members, Stream, Warnings};

/// The channel of a node's port on which it accepts tunnels. No variable has this name.
const CHANNEL: &str = "mpcal.tunnels";

/// A request for a stream.
struct OpenRequest {
    channel: String,
    reply: oneshot::Sender<io::Result<Stream>>,
}

/// The request queue of an outbound tunnel, which closes when the tunnel breaks, and the tunnel's task.
type Outbound = (mpsc::UnboundedSender<OpenRequest>, AbortHandle);

/// The tunnels of one node. Dropping the value closes them.
pub(crate) struct Tunnels {
    config: MailboxConfig,
    outbound: Mutex<BTreeMap<Address, Outbound>>,
    tasks: Mutex<JoinSet<()>>,
    warnings: Arc<Warnings>,
}

impl Tunnels {
    /// Starts to accept tunnels to the channels of `port`, on a node with `shard_count` shards.
    pub(crate) fn new(
        port: &Channels,
        shard_count: usize,
        known: Arc<Members>,
        config: &MailboxConfig,
    ) -> Arc<Self> {
        let listener = port.listener(CHANNEL);
        let port = port.clone();
        let permits = Arc::new(Semaphore::new(
            config.max_connections.min(Semaphore::MAX_PERMITS),
        ));
        let accept = Control::serve(
            listener,
            known,
            config.clone(),
            move |control, from, stage| {
                let role = Role::Accepts {
                    port: port.clone(),
                    from,
                    shard_count,
                };
                let permit = permits.clone().try_acquire_owned();
                Box::pin(async move {
                    let _permit = permit.map_err(|_| {
                        io::Error::other("too many tunnels: raise `max_connections`")
                    })?;
                    stage.mark_complete();
                    session::run(control, role).await
                })
            },
        );

        let mut tasks = JoinSet::new();
        tasks.spawn(host::boxed_task(accept));
        Arc::new(Self {
            config: config.clone(),
            outbound: Mutex::default(),
            tasks: Mutex::new(tasks),
            warnings: Arc::default(),
        })
    }

    /// Breaks the tunnel to `node`, which may lead to a replica that no longer leads it.
    pub(crate) fn reset(&self, node: &Address) {
        if let Some((_, task)) = self.outbound.lock().remove(node) {
            task.abort();
        }
    }

    fn start(&self, node: &Address) -> Outbound {
        let (sender, requests) = mpsc::unbounded_channel();
        let task = connect(
            node.clone(),
            self.config.clone(),
            requests,
            self.warnings.clone(),
        );

        let mut tasks = self.tasks.lock();
        while tasks.try_join_next().is_some() {}
        (sender, tasks.spawn(host::boxed_task(task)))
    }
}

impl Dial for Tunnels {
    fn dial(&self, node: Address, channel: String) -> Boxed<io::Result<Stream>> {
        let mut outbound = self.outbound.lock();
        outbound.retain(|_, (requests, _)| !requests.is_closed());
        let (requests, _) = outbound
            .entry(node)
            .or_insert_with_key(|node| self.start(node));

        let (reply, stream) = oneshot::channel();
        let _ = requests.send(OpenRequest { channel, reply });
        Box::pin(async { stream.await.map_err(|_| io::ErrorKind::ConnectionAborted)? })
    }
}

/// Opens a tunnel to `node`, and serves `requests` until it breaks.
async fn connect(
    node: Address,
    config: MailboxConfig,
    mut requests: mpsc::UnboundedReceiver<OpenRequest>,
    warnings: Arc<Warnings>,
) {
    let error = match Control::connect(&node.channel(CHANNEL), &config).await {
        Ok(control) => return drop(session::run(control, Role::Connects(requests)).await),
        Err(error) => error,
    };
    warnings.warn_unless_down("the shards' connection", &node, true, &error);

    // A finished sender takes a refusal for its receiver's exit, so a rejected handshake needs another kind. Unlike a
    // closed port, it comes with a reason.
    let kind = match error.kind() {
        io::ErrorKind::ConnectionRefused if error.get_ref().is_some() => {
            io::ErrorKind::PermissionDenied
        }
        kind => kind,
    };

    // The failure stands for a while, so that each stream's retry does not cause an attempt.
    let refusals = async {
        while let Some(request) = requests.recv().await {
            let _ = request
                .reply
                .send(Err(Warnings::copy_of_logged(kind, &error)));
        }
    };
    let _ = host::timeout(config.reconnect_after, refusals).await;
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::super::secret::Secret;
    use super::*;

    async fn start_node(epoch: u64) -> (Address, Arc<Tunnels>) {
        let any_port: Address = "127.0.0.1:0".parse().unwrap();
        let listener = any_port.listen().await.unwrap();
        let address = Address::from(listener.local_addr().unwrap());
        let config = MailboxConfig {
            secret: Some(Secret::new("sesame").with_epoch(epoch)),
            ..MailboxConfig::default()
        };
        let tunnels = Tunnels::new(&Channels::new(listener), 1, Arc::default(), &config);
        (address, tunnels)
    }

    #[tokio::test]
    async fn only_a_closed_port_refuses_a_stream() {
        let (_, sender) = start_node(1).await;
        let (rotated, _receiver) = start_node(2).await;
        let rejection = sender.dial(rotated, "inbox".into()).await.err().unwrap();
        assert_eq!(rejection.kind(), io::ErrorKind::PermissionDenied);
        assert!(
            rejection.to_string().contains("different epochs"),
            "{rejection}"
        );

        // The socket reserves a port without listening on it.
        let socket = tokio::net::TcpSocket::new_v4().unwrap();
        socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let closed = Address::from(socket.local_addr().unwrap());
        let refusal = sender.dial(closed, "inbox".into()).await.err().unwrap();
        assert_eq!(refusal.kind(), io::ErrorKind::ConnectionRefused);
    }

    #[tokio::test]
    async fn a_stream_that_is_not_read_delays_no_other() {
        let listener = "127.0.0.1:0"
            .parse::<Address>()
            .unwrap()
            .listen()
            .await
            .unwrap();
        let address = Address::from(listener.local_addr().unwrap());
        let port = Channels::new(listener);
        let tunnels = Tunnels::new(&port, 1, Arc::default(), &MailboxConfig::default());
        let [_stalled, echo] = ["stalled", "echo"].map(|name| port.listener(name));

        let sent: Vec<_> = (0..2_000_000_u32).map(|n| (n % 251) as u8).collect();
        let mut blocked = tunnels
            .dial(address.clone(), "stalled".into())
            .await
            .unwrap();
        let (mut reader, mut writer) = tunnels
            .dial(address, "echo".into())
            .await
            .unwrap()
            .into_split();

        let serve = async {
            let (mut reader, mut writer) = echo.accept().await?.0.into_split();
            tokio::io::copy(&mut reader, &mut writer).await
        };
        let send = async {
            writer.write_all(&sent).await?;
            writer.shutdown().await
        };
        let mut received = Vec::new();
        tokio::select! {
            biased;
            _ = blocked.write_all(&sent) => panic!("the window is not enforced"),
            echoed = async { tokio::try_join!(serve, send, reader.read_to_end(&mut received)) } => assert!(echoed.is_ok()),
        }
        assert!(received == sent);
    }
}
