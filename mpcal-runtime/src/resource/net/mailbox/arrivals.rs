//! The path of a message from a connection to its inbox: the reassembly of chunks, and decoding.
//!
//! A very large message is decoded on another thread, so that the connection keeps serving the other inboxes. Later
//! messages to the same inbox wait behind it, unless it is a bulk message.

use std::collections::{BTreeMap, VecDeque};
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};

use tokio::sync::oneshot;

use super::endpoint::Endpoint;
use super::inbox::{Content, Decoded, Envelope, Inbox};
use super::meter::Direction;
use super::session::ReceiverSession;
use super::unread::Charge;
use super::wire::violation;
use crate::health::DropCause;
use crate::host::run_apart;

/// The size in bytes of the largest reassembled message that the connection's own task decodes.
const MAX_INLINE_DECODE: usize = 4 << 20;

/// The index of a local inbox, and `true` for its bulk messages or `false` for the others.
type Lane = (u32, bool);

/// The messages of one connection that have not reached their inboxes yet. They are lost with the connection, and the
/// sender's next connection starts them again if delivery is reliable.
pub(super) struct Arrivals<'n> {
    destination: Destination<'n>,
    partial: BTreeMap<Lane, PartialMessage>,
    /// The complete messages that are being decoded or wait for one that is. No queue is empty.
    backlogs: BTreeMap<Lane, VecDeque<(Option<u64>, Charge, Stage)>>,
}

/// The inboxes of this node, as one connection delivers to them.
pub(super) struct Destination<'n> {
    pub(super) endpoint: &'n Endpoint,
    pub(super) session: Arc<ReceiverSession>,
    /// The serial number of the connection.
    pub(super) connection: u64,
    /// The id under which the inboxes keep the peer's messages in order.
    pub(super) sender: u64,
}

struct PartialMessage {
    sequence: Option<u64>,
    total: usize,
    bytes: Vec<u8>,
}

enum Stage {
    Encoded(Vec<u8>),
    Decoding(oneshot::Receiver<io::Result<Decoded>>),
}

impl<'n> Arrivals<'n> {
    pub(super) fn new(destination: Destination<'n>) -> Self {
        Self {
            destination,
            partial: BTreeMap::new(),
            backlogs: BTreeMap::new(),
        }
    }

    /// Handles a message that fits in one frame.
    pub(super) fn on_message(&mut self, to: u32, sequence: u64, payload: &[u8]) -> io::Result<()> {
        let Some(charge) = self.destination.admit(payload) else {
            return self.destination.drop_message();
        };
        if self.backlogs.contains_key(&(to, false)) {
            return self.enqueue(to, Some(sequence), charge, payload.to_vec());
        }
        self.destination
            .deliver(to, Some(sequence), &charge, Content::Encoded(payload))
    }

    /// Handles one chunk, which starts at `offset` in a message of `total` bytes.
    pub(super) fn on_chunk(
        &mut self,
        to: u32,
        sequence: Option<u64>,
        offset: u64,
        total: u64,
        bytes: &[u8],
    ) -> io::Result<()> {
        let lane = (to, sequence.is_none());
        if offset == 0 {
            self.partial.remove(&lane);
            self.partial
                .insert(lane, self.destination.begin(to, sequence, total)?);
        }
        let continues = |partial: &&mut PartialMessage| {
            (
                partial.sequence,
                partial.total as u64,
                partial.bytes.len() as u64,
            ) == (sequence, total, offset)
                && bytes.len() <= partial.total - partial.bytes.len()
        };
        let Some(partial) = self.partial.get_mut(&lane).filter(continues) else {
            return Err(violation(format!(
                "the chunk at byte {offset} of {total} does not continue its message"
            )));
        };
        partial.bytes.extend_from_slice(bytes);
        if partial.bytes.len() < partial.total {
            return Ok(());
        }
        let bytes = std::mem::take(&mut partial.bytes);
        self.partial.remove(&lane);
        let Some(charge) = self.destination.admit(&bytes) else {
            return self.destination.drop_message();
        };
        if bytes.len() > MAX_INLINE_DECODE || self.backlogs.contains_key(&(to, false)) {
            return self.enqueue(to, sequence, charge, bytes);
        }
        if self.backlogs.contains_key(&lane) {
            // An earlier bulk message is still being decoded.
            return self.destination.drop_message();
        }
        self.destination
            .deliver(to, sequence, &charge, Content::Encoded(&bytes))
    }

    fn enqueue(
        &mut self,
        to: u32,
        sequence: Option<u64>,
        charge: Charge,
        bytes: Vec<u8>,
    ) -> io::Result<()> {
        // A bulk message may be overtaken, but must not overtake.
        if sequence.is_none() && self.backlogs.contains_key(&(to, true)) {
            return self.destination.drop_message();
        }
        let is_bulk = sequence.is_none() && !self.backlogs.contains_key(&(to, false));
        let config = &self.destination.endpoint.config;
        let backlog = self.backlogs.entry((to, is_bulk)).or_default();
        let window = config.inbox_capacity.max(1);
        if backlog.len() < window {
            backlog.push_back((sequence, charge, Stage::Encoded(bytes)));
            Ok(())
        } else if config.delivery.is_reliable() {
            Err(violation(format!(
                "peer exceeded its send window of {window} messages"
            )))
        } else {
            self.destination.drop_message()
        }
    }

    /// Starts to decode the waiting messages, and delivers those that are ready.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> io::Result<()> {
        if self.backlogs.is_empty() {
            return Ok(());
        }
        for (&(to, _), backlog) in &mut self.backlogs {
            while let Some((sequence, charge, stage)) = backlog.front_mut() {
                match stage {
                    Stage::Encoded(bytes) if bytes.len() > MAX_INLINE_DECODE => {
                        let inbox = self.destination.inbox(to)?.clone();
                        let bytes = std::mem::take(bytes);
                        let (done, decoding) = oneshot::channel();
                        run_apart("mpcal-message", async move {
                            drop(done.send(inbox.decode(&bytes)))
                        })?;
                        *stage = Stage::Decoding(decoding);
                        continue;
                    }
                    Stage::Encoded(bytes) => {
                        self.destination
                            .deliver(to, *sequence, charge, Content::Encoded(bytes))?
                    }
                    Stage::Decoding(decoding) => {
                        let Poll::Ready(decoded) = Pin::new(decoding).poll(cx) else {
                            break;
                        };
                        let decoded = decoded.map_err(io::Error::other)??;
                        self.destination.deliver(
                            to,
                            *sequence,
                            charge,
                            Content::Decoded(decoded),
                        )?;
                    }
                }
                backlog.pop_front();
            }
        }
        self.backlogs.retain(|_, backlog| !backlog.is_empty());
        Ok(())
    }
}

impl Destination<'_> {
    /// Counts a complete message. Returns `None` if the unread messages leave no room for it.
    fn admit(&self, encoded: &[u8]) -> Option<Charge> {
        let endpoint = self.endpoint;
        endpoint.meter.count_message(Direction::Received, encoded);
        endpoint.unread.charge(encoded.len())
    }

    /// Completes the arrival of a relaxed message for which there is no room.
    fn drop_message(&self) -> io::Result<()> {
        self.endpoint.meter.count_drops(DropCause::FullInbox, 1);
        Ok(())
    }

    fn inbox(&self, to: u32) -> io::Result<&Arc<Inbox>> {
        let inbox = self
            .endpoint
            .inboxes
            .get(to as usize)
            .map(|(_, inbox)| inbox);
        inbox.ok_or_else(|| unserved(to))
    }

    /// Checks the announcement of a message in chunks, and allocates the message's buffer.
    fn begin(&self, to: u32, sequence: Option<u64>, total: u64) -> io::Result<PartialMessage> {
        self.inbox(to)?;
        if sequence.is_none() && self.endpoint.config.delivery.is_reliable() {
            return Err(violation(
                "peer sent a bulk message, although delivery is not relaxed",
            ));
        }
        let most = self.endpoint.versions.own.max_message;
        let size = usize::try_from(total)
            .ok()
            .filter(|_| total <= most && most > 0)
            .ok_or_else(|| {
                violation(format!(
                    "peer sent a message of {total} bytes in chunks, but `max_message` is {most}"
                ))
            })?;
        let mut bytes = Vec::new();
        bytes.try_reserve_exact(size).map_err(|_| {
            violation(format!(
                "there is no memory for a message of {total} bytes: lower `max_message`"
            ))
        })?;
        Ok(PartialMessage {
            sequence,
            total: size,
            bytes,
        })
    }

    /// Appends a message to the inbox at index `to`. A bulk message has no sequence number.
    fn deliver(
        &self,
        to: u32,
        sequence: Option<u64>,
        charge: &Charge,
        content: Content<'_>,
    ) -> io::Result<()> {
        let inbox = self.inbox(to)?;
        let config = &self.endpoint.config;
        if config.delivery.is_reliable()
            && self.endpoint.message_count.load(Ordering::Relaxed) >= config.max_messages
        {
            return Err(violation(format!(
                "the inboxes are full with {} messages: consume messages faster or raise `max_messages`",
                config.max_messages
            )));
        }
        let session = &*self.session;
        let connection = self.connection;
        let sender = self.sender;
        inbox.accept(
            content,
            &Envelope {
                config,
                session,
                connection,
                sender,
                position: to as usize,
                sequence,
                charge,
                meter: &self.endpoint.meter,
            },
        )
    }
}

/// Returns the error for a message to an inbox that does not exist, or on a connection that should carry none.
pub(super) fn unserved(to: u32) -> io::Error {
    violation(format!(
        "peer sent a message to inbox #{to}, which this connection does not serve"
    ))
}
