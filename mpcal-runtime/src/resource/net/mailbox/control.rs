//! Control connections, over which two nodes exchange messages that belong to no mailbox.
//!
//! They use the mailboxes' TLS, handshake and frame authentication. They do not compare models, because a joining node
//! learns the cluster's constants only after it has connected.

use std::future::Future;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use bytes::{BufMut, BytesMut};
use futures_util::StreamExt;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::task::JoinSet;
use tokio_util::codec::{FramedRead, LengthDelimitedCodec};
use tracing::Instrument;

use super::connection::MISSED_HEARTBEATS;
use super::handshake::{ConnectionRole, Handshake};
use super::transport::{self, Reader, Transport, Writer};
use super::types::MailboxTypes;
use super::versions::{UpgradeOptions, Versions};
use super::wire::{self, PeerInfo, violation};
use super::{Delivery, MailboxConfig};
use crate::base::identity::Identity;
use crate::host::{
    self, Address, Boxed, HandshakeStage, Listener, Members, PendingHandshakes, Sleep, Stream,
    Warnings, timeout,
};

/// The size in bytes of the largest message to the connecting node.
const MAX_RESPONSE: usize = 16 << 20;

/// The size in bytes of the largest message to the accepting node.
const MAX_REQUEST: usize = 64 << 10;

/// An authenticated connection. An empty frame is a heartbeat.
pub(crate) struct Control {
    reader: FramedRead<Reader, LengthDelimitedCodec>,
    out: Output,
    heartbeat: Duration,
    heartbeat_timer: Sleep,
    /// The number of heartbeats that this node has sent since it last received a frame.
    unanswered_count: u32,
    /// The replica that has answered, if this node has connected to a replicated one.
    pub(crate) replica: Option<Address>,
}

impl Control {
    /// Returns the longest time for which a node with `config` keeps the connection of a dead peer.
    pub(crate) fn silence_limit(config: &MailboxConfig) -> Duration {
        config.heartbeat.saturating_mul(MISSED_HEARTBEATS + 1)
    }

    /// Returns `true` if `error` says that the peer has accepted a connection, and then closed it.
    pub(crate) fn is_closed_by_peer(error: &io::Error) -> bool {
        use io::ErrorKind::{BrokenPipe, ConnectionReset, UnexpectedEof};
        matches!(error.kind(), BrokenPipe | ConnectionReset | UnexpectedEof)
    }

    pub(crate) async fn connect(to: &Address, config: &MailboxConfig) -> io::Result<Self> {
        Self::connect_from(to, 0, config).await
    }

    /// Connects to `to`, and tries the socket address at the position `first` before its others.
    pub(crate) async fn connect_from(
        to: &Address,
        first: usize,
        config: &MailboxConfig,
    ) -> io::Result<Self> {
        Self::establish(to, async { Ok(to.connect_from(first).await?.0) }, config).await
    }

    /// Connects to `to`, and gives up early if its host has not accepted the connection within `limit`.
    pub(crate) async fn connect_within(
        to: &Address,
        limit: Duration,
        config: &MailboxConfig,
    ) -> io::Result<Self> {
        let stream = async { Ok(timeout(limit, to.connect_from(0)).await??.0) };
        Self::establish(to, stream, config).await
    }

    async fn establish(
        to: &Address,
        stream: impl Future<Output = io::Result<Stream>>,
        config: &MailboxConfig,
    ) -> io::Result<Self> {
        let connected = timeout(config.handshake_timeout, async {
            let stream = stream.await?;
            let replica = stream.replica();
            let halves = transport::connect(stream, to, config).await?;
            let control = Self::authenticate(halves, to.channel_name(), config, None).await?;
            Ok(Self { replica, ..control })
        });
        connected.await?
    }

    /// Authenticates each connection to `listener`, and passes it to `handle` in a task of its own.
    ///
    /// The limit on pending handshakes covers a connection until `handle` marks its stage as complete.
    pub(crate) async fn serve(
        listener: Listener,
        known: Arc<Members>,
        config: MailboxConfig,
        handle: impl Fn(Self, SocketAddr, HandshakeStage) -> Boxed<io::Result<()>>
        + Send
        + Sync
        + 'static,
    ) {
        let channel = listener.channel_name();
        let shared = Arc::new((channel, config, handle, Warnings::default()));
        let (_, config, _, warnings) = &*shared;
        let mut pending = PendingHandshakes::default();
        let mut connections = JoinSet::new();

        loop {
            let (stream, from) = match listener.accept().await {
                Ok(accepted) => accepted,
                // A channel fails only once its port is closed.
                Err(_) if listener.port().is_some() => return,
                Err(error) => {
                    warnings.cannot_accept(&listener, &error);
                    host::sleep(config.reconnect_after).await;
                    continue;
                }
            };
            let is_known = known.recognizes(from.ip());
            let known = known.clone();
            let shared = shared.clone();
            let stage = HandshakeStage::default();
            let reached = stage.clone();
            let served =
                async move {
                    let (channel, config, handle, warnings) = &*shared;
                    let channel = channel.as_deref();
                    let control =
                        match Self::accept(stream, from.ip(), &known, channel, config, &reached)
                            .await
                        {
                            Ok(control) => control,
                            Err(error) => {
                                return warnings.warn_unless_down(
                                    "connection",
                                    &from.ip(),
                                    is_known,
                                    &error,
                                );
                            }
                        };
                    if let Err(error) = handle(control, from, reached).await {
                        tracing::debug!(%from, %error, channel, "connection lost");
                    }
                };

            while connections.try_join_next().is_some() {}
            let task = connections.spawn(host::boxed_task(served.in_current_span()));
            pending.add(from.ip(), is_known, stage, task);
        }
    }

    async fn accept(
        stream: Stream,
        from: IpAddr,
        known: &Members,
        channel: Option<&str>,
        config: &MailboxConfig,
        stage: &HandshakeStage,
    ) -> io::Result<Self> {
        let accepted = timeout(config.handshake_timeout, async {
            let halves = transport::accept(stream, from, known, config).await?;
            Self::authenticate(halves, channel, config, Some(stage)).await
        });
        accepted.await?
    }

    /// Performs the handshake. Only the accepting node has a `stage`.
    async fn authenticate(
        transport: Transport,
        channel: Option<&str>,
        config: &MailboxConfig,
        stage: Option<&HandshakeStage>,
    ) -> io::Result<Self> {
        let config = MailboxConfig {
            model: Identity::default(),
            delivery: Delivery::Relaxed,
            ..config.clone()
        };
        let versions = Versions::new(
            MailboxTypes::of::<i64, i64>(),
            &config,
            UpgradeOptions::default(),
        );
        let own_info = peer_info(&config);

        let role = stage.map_or(ConnectionRole::Connects, |_| ConnectionRole::Accepts);
        let mut handshake = Handshake::begin(transport, role, channel, &config, &versions).await?;
        match stage {
            Some(stage) => stage.mark_hello_received(),
            None => handshake.send_info(&own_info).await?,
        }
        let remote = handshake.authenticate().await?;
        if stage.is_some() {
            handshake.send_info(&own_info).await?;
        }

        // The accepting node sets the pace, because a joining node has yet to learn the cluster's settings.
        let (max_frame, milliseconds) = match role {
            ConnectionRole::Accepts => (MAX_REQUEST, own_info.heartbeat),
            ConnectionRole::Connects => (MAX_RESPONSE, remote.heartbeat),
        };
        let heartbeat = Duration::from_millis(milliseconds.max(1).into());
        let mut reader = handshake.reader;
        reader.decoder_mut().set_max_frame_length(max_frame);

        Ok(Self {
            reader,
            out: Output {
                writer: handshake.writer,
                buffer: BytesMut::new(),
                is_flushed: true,
            },
            heartbeat,
            heartbeat_timer: host::sleep(heartbeat),
            unanswered_count: 0,
            replica: None,
        })
    }

    /// Returns the authenticated byte stream of a connection that has sent no message. Its writes need a flush.
    pub(crate) fn into_stream(mut self) -> Stream {
        let buffered = io::Cursor::new(self.reader.read_buffer_mut().split());
        let reader = AsyncReadExt::chain(buffered, self.reader.into_inner());
        Stream::new(tokio::io::join(reader, self.out.writer))
    }

    /// Sends `message`, whose encoding must not be empty.
    pub(crate) async fn send(&mut self, message: &impl Serialize) -> io::Result<()> {
        self.queue(&[&wire::encode(message)])?;
        timeout(self.heartbeat * MISSED_HEARTBEATS, self.out.flush()).await?
    }

    /// Waits for the next message. This method is cancel safe.
    pub(crate) async fn receive<T: DeserializeOwned>(&mut self) -> io::Result<T> {
        loop {
            if let Some(frame) = self.exchange().await? {
                let problem =
                    "malformed control message: build both nodes with the same mpcal-runtime";
                return wire::decode(&frame).ok_or_else(|| violation(problem));
            }
        }
    }

    /// Queues one frame that consists of `parts`, for [`exchange`](Self::exchange) to write.
    pub(crate) fn queue(&mut self, parts: &[&[u8]]) -> io::Result<()> {
        let length: usize = parts.iter().map(|part| part.len()).sum();
        let buffer = &mut self.out.buffer;
        buffer.put_u32(u32::try_from(length).map_err(io::Error::other)?);
        parts.iter().for_each(|part| buffer.extend_from_slice(part));

        self.out.is_flushed = false;
        Ok(())
    }

    /// Returns the number of queued bytes.
    pub(crate) fn unwritten(&self) -> usize {
        self.out.buffer.len()
    }

    /// Writes and reads at the same time, so that full socket buffers cannot deadlock two nodes. Returns a received
    /// frame, or `None` after other progress. This method is cancel safe.
    pub(crate) async fn exchange(&mut self) -> io::Result<Option<BytesMut>> {
        tokio::select! {
            biased;
            () = &mut self.heartbeat_timer => self.queue_heartbeat().map(|()| None),
            flushed = self.out.flush(), if !self.out.is_flushed => flushed.map(|()| None),
            frame = self.reader.next() => {
                let frame = frame.ok_or(io::ErrorKind::UnexpectedEof)??;
                self.unanswered_count = 0;
                Ok(Some(frame).filter(|frame| !frame.is_empty()))
            }
        }
    }

    fn queue_heartbeat(&mut self) -> io::Result<()> {
        if self.unanswered_count == MISSED_HEARTBEATS {
            return Err(io::ErrorKind::TimedOut.into());
        }

        self.unanswered_count += 1;
        self.heartbeat_timer = host::sleep(self.heartbeat);
        self.queue(&[])
    }
}

/// The writing half of a connection.
struct Output {
    writer: Writer,
    buffer: BytesMut,
    is_flushed: bool,
}

impl Output {
    async fn flush(&mut self) -> io::Result<()> {
        self.writer.write_all_buf(&mut self.buffer).await?;
        self.writer.flush().await?;
        self.is_flushed = true;
        Ok(())
    }
}

/// Describes a node without mailboxes.
fn peer_info(config: &MailboxConfig) -> PeerInfo {
    PeerInfo {
        version: wire::VERSION,
        model: config.model,
        max_frame: 0,
        session: 0,
        process: None,
        delivery: config.delivery,
        incarnation: None,
        sends: false,
        heartbeat: u32::try_from(config.heartbeat.as_millis()).unwrap_or(u32::MAX),
        window: 0,
        outbox_capacity: 0,
        mailboxes: Vec::new(),
    }
}
