//! The network endpoint of a set of mailboxes: the state that all connections share, and the connect and accept loops.

use std::fmt::Display;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::OwnedMutexGuard;
use tokio::task::JoinSet;

use super::MailboxConfig;
use super::connection::Connection;
use super::handshake::{ConnectionRole, Handshake};
use super::inbox::Inbox;
use super::incarnations::{Incarnation, Incarnations};
use super::inflow::Inflows;
use super::link::{Link, Traffic};
use super::meter::LinkMeter;
use super::session::{MAX_SESSIONS, ReceiverSession, Sessions};
use super::transport;
use super::unread::UnreadBytes;
use super::versions::Versions;
use super::wire::{self, PeerInfo};
use crate::base::error::panic_text;
use crate::host::{
    self, HandshakeStage, Listener, Members, PendingHandshakes, Stream, Warnings, sleep, timeout,
};

/// The reason for refusing a node that a peer's name leads to, but that is not that peer.
const WRONG_NODE: &str = "a peer's name resolves to a node that hosts none of its mailboxes: if this persists, check the address book";

/// This node's network endpoint for one set of mailboxes. It holds the state that all connections share, such as the
/// local inboxes and the list of peers.
pub(super) struct Endpoint {
    pub(super) config: MailboxConfig,
    pub(super) versions: Versions,
    /// A random id for this run of the node's process. It is sent in each handshake, so that peers can tell a
    /// reconnection from a restart.
    pub(super) session: u64,
    /// The hash of the id of the process that this endpoint belongs to, or `None` if it belongs to the node.
    pub(super) process: Option<u64>,
    /// The smallest number of unacknowledged messages at which a sender blocks. Peers acknowledge well before that.
    pub(super) send_limit: usize,
    /// `true` if the limit in bytes on an outbox is at least that of a generated node, which all its peers have too.
    pub(super) has_large_outboxes: bool,
    /// `true` if no two running peers have the same [sender id](PeerInfo::sender). Nodes that are wired by hand may host
    /// equal mailboxes.
    pub(super) has_distinct_senders: bool,
    /// The inboxes of the mailboxes that this node hosts. Each is paired with its serialized mailbox index, such as the
    /// `i` in a model's `network[i]`.
    pub(super) inboxes: Vec<(Vec<u8>, Arc<Inbox>)>,
    /// The remote nodes in the address book.
    pub(super) links: Mutex<Vec<Arc<Link>>>,
    /// The IP addresses of those nodes.
    pub(super) members: Arc<Members>,
    pub(super) sessions: Mutex<Sessions>,
    /// The restart counters (epochs) of this node and its peers, or `None` if the mailboxes are not durable. The
    /// counters let this node refuse a peer that runs with an outdated write-ahead log.
    pub(super) incarnations: Option<Arc<Incarnations>>,
    /// The total number of messages from other nodes that are waiting in this node's inboxes.
    pub(super) message_count: Arc<AtomicUsize>,
    pub(super) unread: UnreadBytes,
    pub(super) meter: Arc<LinkMeter>,
    pub(super) inflows: Inflows,
    /// The number of open inbound connections that have passed authentication. It is limited to
    /// `config.max_connections`.
    pub(super) accepted: AtomicUsize,
    pub(super) warnings: Warnings,
}

/// A guard that makes one connection the only sender of messages to a peer. It holds the peer's `send_lock`.
type SendGuard = OwnedMutexGuard<()>;

impl Endpoint {
    /// Runs the task that connects to a peer and sends it the messages in its outboxes, until the link is closed.
    pub(super) fn connect(self: Arc<Self>, link: Arc<Link>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            tokio::select! {
                biased;
                () = link.closed() => {}
                () = self.keep_connecting(&link) => {}
            }
        })
    }

    /// Connects whenever there are messages to send and no other connection is sending them, with exponential backoff.
    async fn keep_connecting(&self, link: &Link) {
        self.wait_until_durable().await;
        let peer = &link.peer;
        let mut failures = 0u32;
        let mut first_address = 0usize;
        loop {
            peer.notify.wait_until(|| peer.needs_connection()).await;
            let send_guard = peer.send_lock.clone().lock_owned().await;
            if !peer.needs_connection() {
                continue;
            }
            let before = peer.progress();
            let start = host::now();
            peer.record_attempt();
            if let Err(error) = self.connect_once(link, first_address, send_guard).await {
                // The refusal was a synchronous send's receipt, so the next send must not wait for a backoff.
                if peer.record_failed_attempt() {
                    failures = 0;
                    tokio::task::yield_now().await;
                    continue;
                }

                let explained = transport::explain(&error, &self.config);
                peer.record_failure(start, explained.as_ref().unwrap_or(&error).to_string());
                peer.connection_lost();
                tracing::debug!(address = %peer.address, %error, "cannot connect to a mailbox peer");
                self.warn(&error, &peer.address, true);
                first_address = first_address.wrapping_add(1);
            }
            // Reset the backoff only if messages got through, so that a connection that keeps breaking also backs off.
            failures = if peer.progress() > before {
                0
            } else {
                (failures + 1).min(6)
            };
            sleep(self.config.reconnect_after * (1 << failures)).await;
        }
    }

    /// Connects to a peer and serves the connection until it breaks or the peer moves. Returns `Err` if connecting or
    /// [`serve`](Self::serve) fails.
    async fn connect_once(
        &self,
        link: &Link,
        first_address: usize,
        send_guard: SendGuard,
    ) -> io::Result<()> {
        let peer = &link.peer;
        let limit = self.config.handshake_timeout;
        let start = host::now();
        let too_slow = |_| {
            io::Error::new(
                io::ErrorKind::NotFound,
                "resolving its name timed out: check the DNS server",
            )
        };
        let sockets = timeout(limit, peer.address.candidates())
            .await
            .map_err(too_slow)??;
        let connecting = peer.address.connect_resolved(sockets, first_address);
        let connected = timeout(limit.saturating_sub(host::now() - start), connecting).await?;

        // Only a closed port can mean that the peer has exited. A rejected handshake has the same error kind.
        let (stream, to) = connected.inspect_err(|error| {
            if error.kind() == io::ErrorKind::ConnectionRefused {
                for (_, outbox) in &peer.outboxes {
                    outbox.record_refusal();
                }
            }
        })?;

        let limit = stream.handshake_limit(limit);
        let traffic = Arc::new(Traffic::default());
        let served = async {
            let connection = timeout(limit.saturating_sub(host::now() - start), async {
                let halves = transport::connect(stream, &peer.address, &self.config).await?;
                let halves = traffic.observe(halves);
                let role = ConnectionRole::Connects;
                let channel = peer.address.channel_name();
                let mut handshake =
                    Handshake::begin(halves, role, channel, &self.config, &self.versions).await?;
                handshake.send_info(&self.info(true)).await?;
                let remote = handshake.authenticate().await?;
                // A stale name may lead to another node, whose traffic would hide from `moved_from` that it is wrong.
                let hosts_none = !peer
                    .outboxes
                    .iter()
                    .any(|(index, _)| remote.mailboxes.contains(index));
                if hosts_none && peer.address.socket_addr().is_none() {
                    return Err(handshake.refuse(WRONG_NODE).await);
                }
                self.warn_of_other_spelling(link, &remote);
                Connection::establish(self, handshake, &remote, Some((peer.clone(), send_guard)))
                    .await
            })
            .await??;
            self.serve(connection, to).await
        };
        tokio::select! {
            biased;
            result = served => result,
            () = link.moved_from(to.ip(), &traffic, &self.members) => Ok(()),
        }
    }

    /// Warns if another link than `link` also leads to the node `remote`, which accepts only the newer connection.
    fn warn_of_other_spelling(&self, link: &Link, remote: &PeerInfo) {
        let address = &link.peer.address;
        let leads_to_remote = |link: &Link| {
            let mut outboxes = link.peer.outboxes.iter();
            link.peer.address.port() == address.port()
                && link.peer.address.channel_name() == address.channel_name()
                && outboxes.all(|(index, _)| remote.mailboxes.contains(index))
        };

        let links = self.links.lock();
        let other = links
            .iter()
            .find(|other| other.peer.address != *address && leads_to_remote(other));
        if let Some(other) = other.filter(|_| leads_to_remote(link)) {
            self.warnings.local(&format!(
                "{address} and {} are the same node, so their connections close each other: spell its address the \
                 same way for all its mailboxes",
                other.peer.address
            ));
        }
    }

    /// Exchanges messages over an established connection until it breaks.
    ///
    /// A broken connection is normal, and returns `Ok`. `Err` means that the connection's code panicked, for example in
    /// the `Deserialize` implementation of the user's message type.
    async fn serve(&self, mut connection: Connection<'_>, from: SocketAddr) -> io::Result<()> {
        tracing::debug!(%from, "mailbox connection established");
        let served = AssertUnwindSafe(connection.run()).catch_unwind().await;
        let error = served.map_err(|panic| {
            let message = format!("panic while handling a message: {}", panic_text(&*panic));
            io::Error::new(io::ErrorKind::InvalidData, message)
        })?;
        tracing::debug!(%from, %error, "mailbox connection lost");
        // An unreadable message is retransmitted forever, so the operator needs to know.
        if error.kind() == io::ErrorKind::InvalidData {
            self.warn(&error, &from.ip(), true);
        }
        Ok(())
    }

    /// Returns this node's handshake metadata. `sends` is `true` if this node will send messages over the connection.
    pub(super) fn info(&self, sends: bool) -> PeerInfo {
        PeerInfo {
            version: wire::VERSION,
            model: self.config.model,
            max_frame: u32::try_from(self.config.max_frame).unwrap_or(u32::MAX),
            session: self.session,
            process: self.process,
            delivery: self.config.delivery,
            incarnation: self
                .incarnations
                .as_ref()
                .map(|incarnations| self.renew(incarnations.own())),
            sends,
            heartbeat: u32::try_from(self.config.heartbeat.as_millis()).unwrap_or(u32::MAX),
            window: u32::try_from(self.config.inbox_capacity).unwrap_or(u32::MAX),
            outbox_capacity: u32::try_from(self.send_limit).unwrap_or(u32::MAX),
            mailboxes: self
                .inboxes
                .iter()
                .map(|(index, _)| index.clone())
                .collect(),
        }
    }

    /// Returns `incarnation` with the identity under which its messages are counted.
    ///
    /// After the operator has accepted an old copy of this node's log, its sequence numbers and its watermarks no longer
    /// match the peers'. New identities make both directions start again, as with a new log.
    pub(super) fn renew(&self, incarnation: Incarnation) -> Incarnation {
        let gate = self.versions.gate.as_ref();
        Incarnation {
            identity: incarnation.identity ^ gate.map_or(0, |gate| gate.renewal()),
            ..incarnation
        }
    }

    /// Stops this node, because of `evidence` that its log is an old copy. A node that kept sending would reach the lost
    /// sequence numbers again, and its receiver would drop the new messages as duplicates.
    pub(super) async fn report_old_copy(&self, evidence: String) {
        match (&self.versions.gate, &self.incarnations) {
            (Some(gate), _) => gate.report_old_copy(evidence),
            (None, Some(incarnations)) => incarnations.condemn(evidence).await,
            (None, None) => {}
        }
    }

    /// Checks that this node does not host too many mailboxes. The handshake lists all of them, and each handshake
    /// frame has a size limit.
    pub(super) fn check_size(&self) -> io::Result<()> {
        let info_size = self.versions.write_info(&self.info(true)).len() + wire::OVERHEAD;
        let resume_size = self.inboxes.len() * wire::RESUME_POINT_SIZE;
        if info_size.max(resume_size) > self.config.max_frame.min(wire::MAX_HANDSHAKE_FRAME) {
            let count = self.inboxes.len();
            let size = info_size.max(resume_size);
            let message = format!(
                "{count} mailboxes are too many for one node: the handshake needs {size} bytes, which exceeds \
                 `max_frame` ({}) or the protocol's limit ({}); spread the mailboxes over more nodes",
                self.config.max_frame,
                wire::MAX_HANDSHAKE_FRAME
            );
            return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
        }
        Ok(())
    }

    /// Warns about a connection error that the operator has to fix, such as a rejected handshake.
    fn warn(&self, error: &io::Error, peer: &dyn Display, is_member: bool) {
        use io::ErrorKind::{
            ConnectionRefused, InvalidData, InvalidInput, NotFound, PermissionDenied, UnexpectedEof,
        };
        let kinds = [
            ConnectionRefused,
            InvalidData,
            InvalidInput,
            NotFound,
            PermissionDenied,
            UnexpectedEof,
        ];
        if kinds.contains(&error.kind()) && error.get_ref().is_some() {
            let explained = transport::explain(error, &self.config);
            self.warnings.warn(
                "mailbox connection",
                peer,
                is_member,
                explained.as_ref().unwrap_or(error),
            );
        }
    }

    /// Accepts inbound connections forever, and serves each in its own task.
    pub(super) fn listen(self: Arc<Self>, listener: Listener) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            self.wait_until_durable().await;
            let mut pending = PendingHandshakes::default();
            let mut connections = JoinSet::new();
            loop {
                let (stream, from) = match listener.accept().await {
                    Ok(accepted) => accepted,
                    Err(error) => {
                        // The most likely cause is a lack of file descriptors, so wait for some to be closed.
                        self.warnings.cannot_accept(&listener, &error);
                        sleep(self.config.reconnect_after).await;
                        continue;
                    }
                };
                while connections.try_join_next().is_some() {}
                let this = self.clone();
                let stage = HandshakeStage::default();
                let channel = listener.channel_name();
                let reached = stage.clone();
                let is_member = self.members.recognizes(from.ip());
                let connection = host::step_pool::io_task(Box::pin(async move {
                    if let Err(error) = this
                        .serve_accepted(stream, from, channel.as_deref(), &reached)
                        .await
                    {
                        tracing::debug!(%from, %error, "inbound mailbox connection failed");
                        this.warn(&error, &from.ip(), is_member);
                    }
                }));
                let task = connections.spawn(host::task(connection));
                pending.add(from.ip(), is_member, stage, task);
            }
        })
    }

    /// Performs the handshake on an accepted connection, and then serves the connection until it breaks.
    async fn serve_accepted(
        &self,
        stream: Stream,
        from: SocketAddr,
        channel: Option<&str>,
        stage: &HandshakeStage,
    ) -> io::Result<()> {
        let limit = stream.handshake_limit(self.config.handshake_timeout);
        let start = host::now();
        let traffic = Arc::new(Traffic::default());
        let authenticated = timeout(limit, async {
            let halves = transport::accept(stream, from.ip(), &self.members, &self.config).await?;
            let mut handshake = Handshake::begin(
                traffic.observe(halves),
                ConnectionRole::Accepts,
                channel,
                &self.config,
                &self.versions,
            )
            .await?;
            stage.mark_hello_received();
            let remote = handshake.authenticate().await?;
            let Some(permit) =
                ConnectionPermit::acquire(&self.accepted, self.config.max_connections)
            else {
                let limit = self.config.max_connections;
                let reason = format!(
                    "the accepting node is at its limit of {limit} connections: raise `max_connections`"
                );
                return Err(handshake.refuse(&reason).await);
            };
            Ok((handshake, remote, permit))
        });
        let (mut handshake, remote, _permit) = authenticated.await??;
        if !remote.sends {
            return timeout(limit, self.answer_trial(handshake)).await?;
        }

        let (link, send_guard) = self.claim_return_path(&remote, from.ip()).unzip();
        let send_guard = link.as_ref().map(|link| link.peer.clone()).zip(send_guard);
        let served = async {
            let established = timeout(limit.saturating_sub(host::now() - start), async {
                handshake
                    .send_info(&self.info(send_guard.is_some()))
                    .await?;
                Connection::establish(self, handshake, &remote, send_guard).await
            });
            let connection = established.await??;
            stage.mark_complete();
            self.serve(connection, from).await
        };
        let Some(link) = link else {
            return served.await;
        };
        tokio::select! {
            biased;
            () = link.closed() => Ok(()),
            result = served => result,
            () = link.moved_from(from.ip(), &traffic, &self.members) => Ok(()),
        }
    }

    /// Decides whether to accept a connection from an authenticated peer. `Err` holds the reason for a refusal.
    ///
    /// On success, returns the peer's session, which is this node's record of the messages received from the peer. If
    /// the peer will send messages, also returns a serial number for the new connection. From then on, the peer's older
    /// connections may not deliver messages.
    pub(super) fn admit(
        &self,
        remote: &PeerInfo,
    ) -> Result<(Arc<ReceiverSession>, Option<u64>), String> {
        let mut sessions = self.sessions.lock();
        let sender = match (&self.incarnations, remote.incarnation) {
            (None, _) => remote.session,
            (Some(incarnations), Some(incarnation)) => {
                incarnations.admit(incarnation, remote.session)?;
                incarnation.identity
            }
            (Some(_), None) => {
                return Err(
                    "handshake failed: a node with durable mailboxes sent no incarnation"
                        .to_owned(),
                );
            }
        };
        let is_durable = self.incarnations.is_some();
        let taken = self.inboxes.iter().map(|(_, inbox)| {
            if is_durable {
                inbox.watermark(sender)
            } else {
                0
            }
        });
        let session = sessions
            .get(sender, taken, &self.message_count)
            .ok_or_else(|| {
                format!("too many senders: a node can track at most {MAX_SESSIONS} active sessions")
            })?;
        if self.has_distinct_senders {
            sessions.supersede_other_runs(&session, remote.sender());
        }
        let number = remote.sends.then(|| session.connect());
        Ok((session, number))
    }

    /// Waits until the restart counters (epochs) of this node and its peers are on disk, so that a crash cannot undo
    /// what a handshake has announced or accepted. Also waits until the node's gate is open.
    pub(super) async fn wait_until_durable(&self) {
        if let Some(gate) = &self.versions.gate {
            gate.clone().opened().await;
        }
        if let Some(incarnations) = &self.incarnations {
            incarnations.flush_barrier().flushed().await;
        }
    }

    /// Tries to reuse an inbound connection for this node's own messages to the connecting node, which saves opening a
    /// second connection.
    ///
    /// `remote` is the connecting node's description of itself, and `from` is its IP address. Returns the matching peer
    /// from the address book, with the lock that allows sending to that peer. Returns `None` unless a peer meets all of
    /// these conditions:
    ///
    /// - The peer's address is `from`, or last resolved to it.
    /// - The connecting node hosts every mailbox that the address book lists for the peer.
    /// - No other connection is sending to the peer.
    fn claim_return_path(&self, remote: &PeerInfo, from: IpAddr) -> Option<(Arc<Link>, SendGuard)> {
        let is_theirs = |link: &&Arc<Link>| {
            self.members.is_at(&link.peer.address, from)
                && link
                    .peer
                    .outboxes
                    .iter()
                    .all(|(index, _)| remote.mailboxes.contains(index))
        };
        let links = self.links.lock();
        let link = links.iter().find(is_theirs)?;
        let send_guard = link.peer.send_lock.clone().try_lock_owned().ok()?;
        Some((link.clone(), send_guard))
    }
}

/// A guard that counts one inbound connection towards the node's connection limit. Dropping the guard decrements the
/// count.
struct ConnectionPermit<'n>(&'n AtomicUsize);

impl<'n> ConnectionPermit<'n> {
    fn acquire(count: &'n AtomicUsize, limit: usize) -> Option<Self> {
        let permit = ConnectionPermit(count);
        (count.fetch_add(1, Ordering::Relaxed) < limit).then_some(permit)
    }
}

impl Drop for ConnectionPermit<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}
