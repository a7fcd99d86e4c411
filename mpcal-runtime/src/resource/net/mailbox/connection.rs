//! An established mailbox connection: one task that carries messages and acknowledgements in both directions.
//!
//! Reading and writing never wait for each other, so two nodes with full socket buffers cannot deadlock. Each mailbox
//! has its own flow control window, which the sender respects. An arriving message therefore never waits for space, and
//! a full inbox causes no head-of-line blocking for other mailboxes.

use std::collections::BTreeMap;
use std::future::{Future, poll_fn};
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use bytes::{Buf, BytesMut};
use futures_util::Stream;
use tokio::io::AsyncWrite;
use tokio::sync::OwnedMutexGuard;
use tokio_util::codec::{FramedRead, LengthDelimitedCodec};

use super::arrivals::{Arrivals, Destination, unserved};
use super::endpoint::Endpoint;
use super::handshake::{ConnectionRole, Handshake};
use super::inbox::SUPERSEDED;
use super::inflow::Inflow;
use super::outbox::{Outbox, SendStatus, Target};
use super::peer::Peer;
use super::read_budget::ReadBudget;
use super::schema::Translator;
use super::session::ReceiverSession;
use super::transport::{Reader, Writer};
use super::wire::{self, Frame, PeerInfo, ResumePoint, violation};
use crate::host::{PeerPosition, Sleep, now, sleep};
use crate::wal::FlushBarrier;

/// The number of consumed, unacknowledged messages that triggers a write of an acknowledgement alone. It is low, because
/// the sender's outbox may have a limit in bytes, which the handshake does not announce.
const ACK_THRESHOLD: u64 = 32;

/// The replacement for [`ACK_THRESHOLD`] on a link whose limit in bytes is known to be large.
///
/// A write of an acknowledgement costs both nodes a system call, and the peer a wake-up. Waiting lets the acknowledgement
/// of a batch of replies ride on the next requests.
const LAZY_ACK_THRESHOLD: u64 = 256;

/// The number of consumed, unacknowledged messages that triggers an acknowledgement if the connection is about to write
/// other frames anyway.
///
/// It is lower than `ACK_THRESHOLD`, because an acknowledgement that shares a write with other frames is cheap.
const PIGGYBACK_THRESHOLD: u64 = ACK_THRESHOLD / 4;

/// The longest time that an acknowledgement is delayed so that it can cover more messages.
pub(super) const ACK_DELAY: Duration = Duration::from_millis(5);

/// The number of bytes of outgoing frames to batch into one write.
const WRITE_BATCH: usize = 1 << 16;

/// The maximum number of batches to write before reading again and yielding to other tasks.
const BATCHES_PER_POLL: usize = 16;

/// The size of the read buffer in bytes while traffic is heavy.
const LARGE_READ: usize = 1 << 16;
/// The size of the read buffer in bytes while traffic is light.
const SMALL_READ: usize = 1 << 13;

/// The number of heartbeats that a peer may miss before it is considered dead.
pub(super) const MISSED_HEARTBEATS: u32 = 3;

/// The longest heartbeat interval that this node allows a peer. Each peer announces its interval in the handshake, and
/// a longer interval is reduced to this value.
const MAX_PEER_HEARTBEAT: Duration = Duration::from_secs(300);

/// An established connection between two nodes.
pub(super) struct Connection<'n> {
    endpoint: &'n Endpoint,
    reader: FramedRead<Reader, LengthDelimitedCodec>,
    writer: Writer,
    /// Encoded frames that have not been written to the socket yet.
    out: BytesMut,
    /// The path to the local inboxes, or `None` if the peer sends no messages over this connection.
    arrivals: Option<Arrivals<'n>>,
    /// The receiving half, or `None` if the peer sends no messages over this connection.
    incoming: Option<ReceiveHalf>,
    /// The sending half, or `None` if this node sends no messages over this connection.
    outgoing: Option<SendHalf>,
    /// The position of the peer's log, or `None` if the peer has presented no credentials.
    peer_position: Option<Arc<PeerPosition>>,
    /// `true` if this node believes the peer's evidence that it has lost data.
    is_credible: bool,
    /// The last position of this node's log that this connection has reported.
    reported_position: u64,
    inflow: Arc<Inflow>,
    heartbeat_timer: Sleep,
    /// The waker that the connection's timers wake when they expire. It is kept so that the timers are registered again
    /// only if the task's waker changes.
    waker: Option<Waker>,
    /// The number of bytes that the most recent poll read from the socket. A large count grows the read buffer, and a
    /// small count shrinks it.
    bytes_read: usize,
    read_budget: ReadBudget,
    /// The number of bytes that were in the read buffer when the heartbeat timer last fired.
    ///
    /// A change in this number shows that the peer is alive, even while a large frame is still arriving.
    partial_bytes: usize,
    /// `true` if any bytes were written since the last heartbeat tick.
    wrote: bool,
    /// `true` if a frame was received since the last heartbeat tick.
    received: bool,
    /// The time for which this connection has received nothing from the peer. It is compared with `silence_limit` to
    /// detect a dead peer.
    silence: Duration,
    /// The peer is considered dead once nothing has been received from it for longer than this duration.
    silence_limit: Duration,
}

/// The receiving half of a connection, which acknowledges the peer's messages.
///
/// A message is acknowledged on the connection that delivered it. This holds even if two nodes connect to each other at
/// the same moment and so have two connections.
struct ReceiveHalf {
    session: Arc<ReceiverSession>,
    /// The serial number of this connection. Each new connection from the same remote process gets a higher number.
    ///
    /// The number acts as a fencing token: only the latest connection may deliver and acknowledge messages.
    number: u64,
    /// For each local inbox, the sequence number of the last message that was acknowledged to the peer. The entries are
    /// in the order of the node's list of inboxes.
    acked: Vec<u64>,
    /// The limit on the batching of acknowledgements. Once this many messages have been consumed from one inbox, the
    /// connection acknowledges them without further delay.
    ///
    /// The limit is `min(local inbox capacity, peer's outbox capacity) / 4`, but at least 1.
    ack_batch: u64,
    /// [`ACK_THRESHOLD`] or [`LAZY_ACK_THRESHOLD`].
    ack_threshold: u64,
    /// The inboxes with consumed messages that have not been acknowledged yet, as indices into the list of local
    /// inboxes.
    positions: Vec<u32>,
    /// The timer that sends pending acknowledgements after a short delay. The delay lets one acknowledgement cover
    /// several messages.
    timer: Sleep,
    timer_runs: bool,
    /// For each inbox whose synchronous sender waits for a receipt, the sequence number of its message.
    receipt_requests: BTreeMap<u32, u64>,
    flush: Option<Flush>,
}

/// The sending half of a connection.
struct SendHalf {
    peer: Arc<Peer>,
    _send_guard: OwnedMutexGuard<()>,
    /// A table that translates each outbox to the number by which frames address its destination mailbox.
    ///
    /// The table has one entry for each outbox in `peer.outboxes`. The entry is an index into the mailbox list of the
    /// peer's [`PeerInfo`], or `None` if the peer does not host the mailbox.
    remote_positions: Vec<Option<u32>>,
    /// The flow control window: the maximum number of messages from this node that each of the peer's inboxes will
    /// hold.
    window: u64,
    /// The conversion to the peer's message type, or `None` if it is the same as this node's.
    translator: Option<Translator>,
    /// The outboxes that may have messages to send, as indices into `peer.outboxes`.
    positions: Vec<u32>,
    flush: Option<Flush>,
}

/// A future that completes once certain records of the write-ahead log are on disk. A connection waits for it before
/// sending a message or an acknowledgement that depends on those records.
type Flush = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Arranges for the connection's task to be woken when the write-ahead log has been flushed far enough to send more.
///
/// `blocked` identifies the log records to wait for, or is `None` if nothing waits for the disk. `flush` stores the
/// waiting future between polls.
fn poll_flush(flush: &mut Option<Flush>, blocked: Option<FlushBarrier>, cx: &mut Context<'_>) {
    let Some(marks) = blocked else {
        // Drop the stale future, which would cause a spurious wake-up the next time that output is blocked.
        *flush = None;
        return;
    };
    let waiting = flush.get_or_insert_with(|| Box::pin(async move { marks.flushed().await }));
    if waiting.as_mut().poll(cx).is_ready() {
        *flush = None;
        cx.waker().wake_by_ref();
    }
}

/// Pairs each outbox for `remote` with the last message that has arrived there, according to its `points`.
fn last_arrivals<'p>(
    peer: &'p Peer,
    remote: &'p PeerInfo,
    points: &'p [ResumePoint],
) -> impl Iterator<Item = (&'p Outbox, u64)> {
    peer.outboxes.iter().filter_map(|(index, outbox)| {
        let position = remote
            .mailboxes
            .iter()
            .position(|mailbox| mailbox == index)?;
        Some((&**outbox, points.get(position)?.arrived))
    })
}

/// Describes a message that `remote` has received according to its `points`, although this node's log has not sent it.
fn find_unsent(peer: &Peer, remote: &PeerInfo, points: &[ResumePoint]) -> Option<String> {
    last_arrivals(peer, remote, points).find_map(|(outbox, arrived)| {
        (!outbox.may_have_sent(arrived)).then(|| {
            format!(
                "{} has received message {arrived} for mailbox {}, which this log has not sent",
                peer.address, outbox.name
            )
        })
    })
}

impl<'n> Connection<'n> {
    /// Performs the last phase of the handshake, and returns the established connection.
    ///
    /// This node first decides whether to accept the authenticated peer. The two nodes then tell each other which
    /// messages they have already received.
    ///
    /// `send_guard` holds the peer's outboxes and the lock that allows sending from them. It is `None` for a
    /// receive-only connection.
    pub(super) async fn establish(
        endpoint: &'n Endpoint,
        mut handshake: Handshake<'_>,
        remote: &PeerInfo,
        send_guard: Option<(Arc<Peer>, OwnedMutexGuard<()>)>,
    ) -> io::Result<Self> {
        let translator = handshake.resolve_schemas().await?;

        // The gate comes first, so that a copy of the peer leaves no epoch or session behind.
        let peer_position = handshake.pass_gate().await?;
        let remote = &PeerInfo {
            incarnation: remote.incarnation.map(|theirs| endpoint.renew(theirs)),
            ..remote.clone()
        };
        let (session, number) = match endpoint.admit(remote) {
            Ok(admitted) => admitted,
            Err(reason) => return Err(handshake.refuse(&reason).await),
        };
        endpoint.wait_until_durable().await;
        let points: Vec<ResumePoint> = session
            .sources
            .iter()
            .map(|source| source.resume_point())
            .collect();
        let window = endpoint
            .config
            .inbox_capacity
            .min(remote.outbox_capacity as usize) as u64;
        let arrivals = number.map(|connection| {
            Arrivals::new(Destination {
                endpoint,
                session: session.clone(),
                connection,
                sender: remote.sender(),
            })
        });
        let ack_threshold = match endpoint.has_large_outboxes {
            true => LAZY_ACK_THRESHOLD,
            false => ACK_THRESHOLD,
        };
        let incoming =
            number.map(|number| ReceiveHalf::new(session, number, window, ack_threshold, &points));
        let theirs = handshake.resume(points).await?;

        // The peer has admitted this connection by now. If this replica still leads, any successor is admitted later, which
        // closes this connection. No message of this run can then follow one of a later run.
        if let Some(fence) = &endpoint.versions.fence
            && !fence.confirm().await
        {
            return Err(io::ErrorKind::ConnectionAborted.into());
        }

        // A caller without the peer's address may be a copy of the peer, which must not stop this node.
        let is_credible = handshake.role == ConnectionRole::Connects
            || peer_position
                .as_ref()
                .is_some_and(|known| known.is_addressed());
        if let Some((peer, _)) = &send_guard {
            if let Some(evidence) = find_unsent(peer, remote, &theirs) {
                if is_credible {
                    endpoint.report_old_copy(evidence.clone()).await;
                }
                return Err(io::Error::new(io::ErrorKind::ConnectionRefused, evidence));
            }

            for (outbox, arrived) in last_arrivals(peer, remote, &theirs) {
                let Some(acknowledged) = outbox.acknowledged_beyond(arrived) else {
                    continue;
                };

                // The missing messages are gone, so only the peer's operator can make the link work again.
                if peer_position.is_some() {
                    handshake.report_gap(arrived, acknowledged).await;
                }
                let reason = format!(
                    "peer acknowledged message {acknowledged} for mailbox {} but only has messages up to {arrived}: \
                     restart the peer with its latest log, not an old copy",
                    outbox.name
                );
                return Err(io::Error::new(io::ErrorKind::ConnectionRefused, reason));
            }
        }

        let outgoing = match send_guard {
            Some((peer, send_guard)) => Some(SendHalf::resume(
                peer,
                send_guard,
                remote,
                handshake.max_message(),
                &theirs,
                translator,
            )?),
            None => None,
        };
        let mut reader = handshake.reader;
        reader
            .decoder_mut()
            .set_max_frame_length(endpoint.config.max_frame);
        Ok(Self {
            endpoint,
            reader,
            writer: handshake.writer,
            out: BytesMut::new(),
            arrivals,
            incoming,
            outgoing,
            peer_position,
            is_credible,
            reported_position: 0,
            inflow: endpoint.inflows.register(remote.mailboxes.clone()),
            heartbeat_timer: sleep(endpoint.config.heartbeat),
            waker: None,
            bytes_read: 0,
            read_budget: ReadBudget::default(),
            partial_bytes: 0,
            wrote: false,
            received: true,
            silence: Duration::ZERO,
            silence_limit: endpoint
                .config
                .heartbeat
                .max(Duration::from_millis(remote.heartbeat.into()).min(MAX_PEER_HEARTBEAT))
                .saturating_mul(MISSED_HEARTBEATS),
        })
    }

    /// Serves the connection until it fails, and returns the error.
    pub(super) async fn run(&mut self) -> io::Error {
        let replica = self.peer_position.clone().filter(|peer| peer.is_replicated);
        let served = poll_fn(|cx| match self.poll_io(cx) {
            Ok(()) => Poll::Pending,
            Err(error) => Poll::Ready(error),
        });

        let Some(replica) = replica else {
            return served.await;
        };
        tokio::select! {
            biased;
            () = replica.superseded() => io::ErrorKind::ConnectionAborted.into(),
            error = served => error,
        }
    }

    /// Performs all reads, writes, acknowledgements and heartbeats that are possible without blocking.
    fn poll_io(&mut self, cx: &mut Context<'_>) -> io::Result<()> {
        self.start_timers(cx);
        if let Some(incoming) = &self.incoming
            && !incoming.session.register(incoming.number, cx)
        {
            return Err(violation(SUPERSEDED));
        }
        if let Some(outgoing) = &self.outgoing {
            outgoing.peer.notify.register(cx);
            if outgoing.peer.notify.take_reconnect_request() {
                return Err(io::ErrorKind::ConnectionAborted.into());
            }
        }

        let buffered_before = self.reader.read_buffer().len();
        self.read(cx)?;
        let buffered = self.reader.read_buffer().len();
        if buffered > 0 && (buffered != buffered_before || self.bytes_read > 0) {
            self.inflow.record_partial_read();
        }

        if let Some(arrivals) = &mut self.arrivals {
            arrivals.poll(cx)?;
        }
        for _ in 0..BATCHES_PER_POLL {
            let mut more = false;
            if let Some(outgoing) = &mut self.outgoing {
                more = outgoing.write_frames(&mut self.out, cx);
            }
            if let Some(incoming) = &mut self.incoming {
                incoming.write_receipts(&mut self.out);
                incoming.acknowledge(&mut self.out, cx);
            }
            self.report_position();
            if !self.write(cx)? || !more {
                return self.poll_heartbeat(cx);
            }
        }
        cx.waker().wake_by_ref();
        self.poll_heartbeat(cx)
    }

    /// Appends the position of this node's log to the frames that are about to be written. The peer then recognizes any
    /// copy of the log that lacks a record on which those frames depend.
    fn report_position(&mut self) {
        if self.out.is_empty() || self.peer_position.is_none() {
            return;
        }

        let gate = self.endpoint.versions.gate.as_ref();
        let position = gate.map_or(0, |gate| gate.position());
        if position > self.reported_position {
            self.reported_position = position;
            wire::put(&mut self.out, &Frame::Flushed { position });
        }
    }

    /// Makes the connection's timers wake the current task when they expire. The waker is registered again only if it
    /// has changed, so most polls of the connection merely check whether a timer has expired.
    fn start_timers(&mut self, cx: &mut Context<'_>) {
        if self
            .waker
            .as_ref()
            .is_some_and(|waker| waker.will_wake(cx.waker()))
        {
            return;
        }
        self.waker = Some(cx.waker().clone());
        self.heartbeat_timer.wake(cx);
        if let Some(incoming) = self.incoming.as_mut().filter(|half| half.timer_runs) {
            incoming.timer.wake(cx);
        }
    }

    /// Reads and handles the frames that have arrived on the socket. Stops at the [`ReadBudget`].
    fn read(&mut self, cx: &mut Context<'_>) -> io::Result<()> {
        let before = std::mem::take(&mut self.bytes_read);
        if before < LARGE_READ / 4 {
            self.shrink_read_buffer();
        }

        let (max_frames, max_bytes) = self.read_budget.renew();
        for _ in 0..max_frames {
            if self.bytes_read >= max_bytes {
                break;
            }
            if self.bytes_read.max(before) >= LARGE_READ / 4 {
                self.grow_read_buffer();
            }
            match Pin::new(&mut self.reader).poll_next(cx) {
                Poll::Pending => return Ok(()),
                Poll::Ready(None) => return Err(io::ErrorKind::UnexpectedEof.into()),
                Poll::Ready(Some(frame)) => {
                    let frame = frame?;
                    self.bytes_read += frame.len();
                    self.handle(&frame)?;
                }
            }
        }

        self.read_budget.exhaust();
        cx.waker().wake_by_ref();
        Ok(())
    }

    /// Grows the read buffer so that it can take large reads. Growing may copy the buffered bytes, so it is done only
    /// while the buffer is nearly empty.
    fn grow_read_buffer(&mut self) {
        let buffer = self.reader.read_buffer_mut();
        if buffer.len() < LARGE_READ / 8 && buffer.capacity() - buffer.len() < LARGE_READ / 2 {
            buffer.reserve(LARGE_READ);
        }
    }

    fn shrink_read_buffer(&mut self) {
        let buffer = self.reader.read_buffer_mut();
        if buffer.is_empty() && buffer.capacity() >= LARGE_READ {
            *buffer = BytesMut::with_capacity(SMALL_READ);
        }
    }

    fn handle(&mut self, frame: &[u8]) -> io::Result<()> {
        self.received = true;
        match wire::read(frame) {
            Some(Frame::Message {
                to,
                sequence,
                payload,
                ..
            }) => self.arrivals(to)?.on_message(to, sequence, payload),
            Some(Frame::Chunk {
                to,
                sequence,
                offset,
                total,
                content,
            }) => self
                .arrivals(to)?
                .on_chunk(to, sequence, offset, total, content),
            Some(Frame::Ack { mailbox, sequence }) => match &mut self.outgoing {
                Some(outgoing) => outgoing.on_ack(mailbox, sequence),
                None => Err(violation(format!(
                    "peer acknowledged message {sequence} on a connection over which this node sends nothing"
                ))),
            },
            Some(Frame::ReceiptRequest { to, sequence }) => {
                let incoming = self
                    .incoming
                    .as_mut()
                    .filter(|half| (to as usize) < half.acked.len());
                incoming
                    .ok_or_else(|| unserved(to))?
                    .receipt_requests
                    .insert(to, sequence);
                Ok(())
            }
            Some(Frame::Receipt { mailbox, sequence }) => match &self.outgoing {
                Some(outgoing) => outgoing.on_receipt(mailbox, sequence),
                None => Err(violation(format!(
                    "peer confirmed message {sequence} on a connection over which this node sends nothing"
                ))),
            },
            Some(Frame::Flushed { position }) => {
                if let Some(known) = &self.peer_position {
                    known.advance(position);
                }
                Ok(())
            }
            Some(Frame::Gap {
                arrived,
                acknowledged,
            }) => Err(self.on_gap(arrived, acknowledged)),
            Some(Frame::Heartbeat) => Ok(()),
            _ => Err(violation(
                "malformed or unexpected frame: expected a Message, Ack or Heartbeat frame",
            )),
        }
    }

    /// Stops this node, whose log lacks a message that it has `acknowledged`. Returns the error that ends the connection.
    fn on_gap(&self, arrived: u64, acknowledged: u64) -> io::Error {
        let is_durable = self.endpoint.incarnations.is_some();
        if !is_durable || self.incoming.is_none() || arrived >= acknowledged {
            return violation(format!(
                "peer reported a gap from message {arrived} to {acknowledged}, which this link cannot have"
            ));
        }

        let evidence = format!(
            "a peer has seen it acknowledge message {acknowledged} of a durable link, but its log ends at message \
             {arrived}"
        );

        let gate = self.endpoint.versions.gate.as_ref();
        if let Some(gate) = gate.filter(|_| self.is_credible) {
            gate.report_old_copy(evidence.clone());
        }
        io::Error::new(io::ErrorKind::ConnectionRefused, evidence)
    }

    /// Returns the path to the local inboxes, for a message to the one at index `to`.
    fn arrivals(&mut self, to: u32) -> io::Result<&mut Arrivals<'n>> {
        self.arrivals.as_mut().ok_or_else(|| unserved(to))
    }

    /// Writes the buffered frames. Returns `true` if all of them were written and flushed without blocking.
    fn write(&mut self, cx: &mut Context<'_>) -> io::Result<bool> {
        while !self.out.is_empty() {
            match Pin::new(&mut self.writer).poll_write(cx, &self.out) {
                Poll::Ready(Ok(0)) => return Err(io::ErrorKind::WriteZero.into()),
                Poll::Ready(Ok(count)) => {
                    self.wrote = true;
                    self.out.advance(count);
                }
                Poll::Ready(Err(error)) => return Err(error),
                Poll::Pending => return Ok(false),
            }
        }
        match Pin::new(&mut self.writer).poll_flush(cx) {
            Poll::Ready(flushed) => flushed.map(|()| true),
            Poll::Pending => Ok(false),
        }
    }

    /// Sends a heartbeat if the connection has been idle, and fails if the peer has been silent for too long.
    fn poll_heartbeat(&mut self, cx: &mut Context<'_>) -> io::Result<()> {
        while self.heartbeat_timer.is_elapsed() {
            self.heartbeat_timer
                .reset(now() + self.endpoint.config.heartbeat);
            self.heartbeat_timer.wake(cx);
            // A large frame can take long to arrive, so progress within a frame counts as a sign of life.
            let partial_bytes = self.reader.read_buffer().len();
            let received =
                std::mem::take(&mut self.received) || partial_bytes != self.partial_bytes;
            self.partial_bytes = partial_bytes;
            self.silence = if received {
                Duration::ZERO
            } else {
                self.silence + self.endpoint.config.heartbeat
            };
            if self.silence > self.silence_limit {
                let message = format!(
                    "peer has sent no message or heartbeat for {:?}",
                    self.silence
                );
                if let Some(outgoing) = &self.outgoing {
                    let began_at = now().checked_sub(self.silence).unwrap_or_else(now);
                    outgoing.peer.record_failure(began_at, message.clone());
                }
                return Err(io::Error::new(io::ErrorKind::TimedOut, message));
            }
            if !std::mem::take(&mut self.wrote) && self.out.is_empty() {
                wire::put(&mut self.out, &Frame::Heartbeat);
                self.write(cx)?;
            }
        }
        Ok(())
    }
}

impl ReceiveHalf {
    fn new(
        session: Arc<ReceiverSession>,
        number: u64,
        window: u64,
        ack_threshold: u64,
        points: &[ResumePoint],
    ) -> Self {
        Self {
            acked: points.iter().map(|point| point.taken).collect(),
            ack_batch: (window / 4).max(1),
            ack_threshold,
            positions: (0..points.len() as u32).collect(),
            session,
            number,
            timer: sleep(ACK_DELAY),
            timer_runs: false,
            receipt_requests: BTreeMap::new(),
            flush: None,
        }
    }

    /// Writes the requested receipts into `out`, except for messages that are still being decoded.
    fn write_receipts(&mut self, out: &mut BytesMut) {
        self.receipt_requests.retain(|&mailbox, &mut sequence| {
            let has_arrived = self.session.sources[mailbox as usize].arrived() >= sequence;
            if has_arrived {
                wire::put(out, &Frame::Receipt { mailbox, sequence });
            }
            !has_arrived
        });
    }

    /// Writes acknowledgement frames into `out`, one for each inbox whose acknowledgement is due.
    ///
    /// An acknowledgement is due when enough messages were consumed or when its delay has expired. Fewer messages are
    /// enough if `out` already holds other frames, because the acknowledgement can be piggybacked on them.
    fn acknowledge(&mut self, out: &mut BytesMut, cx: &mut Context<'_>) {
        self.session.take_ready(self.number, &mut self.positions);
        if self.positions.is_empty() {
            return;
        }
        let is_overdue = self.timer_runs && self.timer.is_elapsed();
        let due = self.ack_batch.min(if out.is_empty() {
            self.ack_threshold
        } else {
            PIGGYBACK_THRESHOLD
        });
        let mut is_delayed = false;
        let mut blocked = None;
        let Self { session, acked, .. } = self;
        self.positions.retain(|position| {
            let acked = &mut acked[*position as usize];
            let (taken, barrier) = session.sources[*position as usize].ack_point();
            let unacked = taken.saturating_sub(*acked);
            if unacked >= due || (is_overdue && unacked > 0) {
                wire::put(
                    out,
                    &Frame::Ack {
                        mailbox: *position,
                        sequence: taken,
                    },
                );
                *acked = taken;
            }
            session.sources[*position as usize].record_acknowledged(*acked);
            let waits = *acked < taken;
            is_delayed |= waits;
            let flushes = barrier.is_some();
            blocked = barrier.or(blocked.take());
            waits || flushes
        });
        if is_delayed && !self.timer_runs {
            self.timer.reset(now() + ACK_DELAY);
            self.timer.wake(cx);
        }
        self.timer_runs = is_delayed;
        poll_flush(&mut self.flush, blocked, cx);
    }
}

impl SendHalf {
    /// Creates the sending half of a new connection, which continues where the previous connection stopped.
    ///
    /// `points` is the peer's report of the last message that each of its inboxes has received. Each outbox is rewound,
    /// so that it sends the following message next.
    fn resume(
        peer: Arc<Peer>,
        send_guard: OwnedMutexGuard<()>,
        remote: &PeerInfo,
        max_message: usize,
        points: &[ResumePoint],
        translator: Option<Translator>,
    ) -> io::Result<Self> {
        if points.len() != remote.mailboxes.len() {
            return Err(violation(format!(
                "handshake failed: peer announced {} mailboxes but sent {} resume points",
                remote.mailboxes.len(),
                points.len()
            )));
        }

        // This handshake answers any request that was made while there was no connection.
        peer.notify.take_reconnect_request();

        let mut missing = None;
        let mut remote_positions = Vec::with_capacity(peer.outboxes.len());
        for (index, outbox) in &peer.outboxes {
            let remote_position = remote.mailboxes.iter().position(|mailbox| mailbox == index);
            match remote_position {
                Some(remote_position) => {
                    outbox.record_session(remote.session);
                    outbox.resume(
                        points[remote_position],
                        remote.max_frame as usize,
                        max_message,
                    );
                }
                None => {
                    tracing::warn!(
                        address = %peer.address,
                        "peer does not host mailbox {}: check the address book, or wait if the peer is a replica that is rejoining",
                        outbox.name
                    );
                    missing = Some(&outbox.name);
                }
            }
            remote_positions.push(
                remote_position.and_then(|remote_position| u32::try_from(remote_position).ok()),
            );
        }

        peer.record_connection();
        if let Some(mailbox) = missing {
            let error = format!("the node at that address does not host mailbox {mailbox}");
            peer.record_failure(now(), error);
        }

        let positions = (0..peer.outboxes.len() as u32).collect();
        let window = u64::from(remote.window).max(1);
        Ok(Self {
            peer,
            _send_guard: send_guard,
            remote_positions,
            window,
            translator,
            positions,
            flush: None,
        })
    }

    /// Appends frames for queued messages to `out`. Returns `true` if more messages are ready than fit in one batch.
    fn write_frames(&mut self, out: &mut BytesMut, cx: &mut Context<'_>) -> bool {
        self.peer.notify.take_ready(&mut self.positions);
        let mut more = false;
        let mut blocked = None;
        let had_room = out.len() < WRITE_BATCH;
        let Self {
            peer,
            remote_positions,
            window,
            translator,
            ..
        } = self;
        self.positions.retain(|position| {
            let Some(remote_position) = remote_positions[*position as usize] else {
                return false;
            };
            let target = Target {
                to: remote_position,
                window: *window,
                translator: translator.as_ref(),
            };
            match peer.outboxes[*position as usize]
                .1
                .write_frames(&target, WRITE_BATCH, out)
            {
                SendStatus::Idle => return false,
                SendStatus::More => more = true,
                SendStatus::AwaitingFlush(marks) => blocked = Some(marks),
            }
            true
        });
        if more && had_room {
            // The outboxes take turns at going first, so that a busy one cannot fill every batch.
            self.positions.rotate_left(1);
        }
        poll_flush(&mut self.flush, blocked, cx);
        more
    }

    /// Returns the position of the outbox that has sent the message `sequence` to the peer's inbox `mailbox`.
    fn sender_of(&self, mailbox: u32, sequence: u64) -> io::Result<usize> {
        let position = self
            .remote_positions
            .iter()
            .position(|remote_position| *remote_position == Some(mailbox));
        let unsent = || {
            violation(format!(
                "peer acknowledged message {sequence} to inbox #{mailbox}, which was not sent"
            ))
        };
        let position = position.ok_or_else(unsent)?;
        let outbox: &Outbox = &self.peer.outboxes[position].1;
        if !outbox.has_sent(sequence) {
            return Err(unsent());
        }
        Ok(position)
    }

    fn on_receipt(&self, mailbox: u32, sequence: u64) -> io::Result<()> {
        let position = self.sender_of(mailbox, sequence)?;
        self.peer.outboxes[position].1.record_receipt(sequence);
        Ok(())
    }

    /// Handles the peer's acknowledgement of all messages up to `sequence` in one inbox. `mailbox` is an index into the
    /// peer's list of inboxes.
    fn on_ack(&mut self, mailbox: u32, sequence: u64) -> io::Result<()> {
        let position = self.sender_of(mailbox, sequence)?;
        let outbox = &self.peer.outboxes[position].1;
        outbox.acknowledge(sequence);

        // The receipt may be lost with the connection, and an empty outbox opens no other that could replace it.
        outbox.record_receipt(sequence);

        // The acknowledgement may have opened the window.
        let position = position as u32;
        if !self.positions.contains(&position) {
            self.positions.push(position);
        }
        Ok(())
    }
}

impl Drop for SendHalf {
    fn drop(&mut self) {
        self.peer.connection_lost();
    }
}
