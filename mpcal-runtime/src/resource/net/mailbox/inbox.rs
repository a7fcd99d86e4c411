//! The delivery of a message from a connection to a local inbox.

use std::any::Any;
use std::io;
use std::sync::Arc;

use super::MailboxConfig;
use super::meter::LinkMeter;
use super::session::{Arrival, ReceiverSession};
use super::types::MailboxTypes;
use super::unread::Charge;
use super::wire::violation;
use crate::health::DropCause;
use crate::resource::local::queue::AnyQueue;
use crate::value::opaque::interning::with_interning;
use crate::value::opaque::renaming::SetDescription;
use crate::value::opaque::revision::{take_refusal, with_sets};

/// The error message with which a connection is closed after the same remote process has opened a newer connection.
pub(super) const SUPERSEDED: &str = "connection superseded by a newer one from the same peer";

/// The connections' end of a local inbox.
pub(super) struct Inbox {
    pub(super) queue: Arc<AnyQueue>,
    pub(super) types: MailboxTypes,
    pub(super) opaque_sets: Arc<[SetDescription]>,
}

/// The slot of a message of an inbox's type.
pub(super) type Decoded = Box<dyn Any + Send>;

/// An arriving message.
pub(super) enum Content<'f> {
    Encoded(&'f [u8]),
    Decoded(Decoded),
}

/// The origin and the sequence number of an arriving message.
pub(super) struct Envelope<'c> {
    pub(super) config: &'c MailboxConfig,
    pub(super) session: &'c ReceiverSession,
    /// The serial number of the connection.
    pub(super) connection: u64,
    /// The id under which the inbox keeps the peer's messages in order.
    pub(super) sender: u64,
    /// The index of the inbox in the node's list of inboxes.
    pub(super) position: usize,
    /// The sequence number, or `None` for a bulk message, which is never retransmitted.
    pub(super) sequence: Option<u64>,
    pub(super) charge: &'c Charge,
    pub(super) meter: &'c LinkMeter,
}

impl Inbox {
    /// Returns the sequence number of the last message from `sender` that a durable inbox has consumed.
    pub(super) fn watermark(&self, sender: u64) -> u64 {
        self.queue.last_of(sender)
    }

    /// Decodes a message for a later call of [`accept`](Self::accept).
    pub(super) fn decode(&self, payload: &[u8]) -> io::Result<Decoded> {
        let decode = || with_interning(|| (self.types.decode_boxed)(payload));
        with_sets(&self.opaque_sets, decode).ok_or_else(|| self.undecodable())
    }

    /// Appends a message, unless it is a duplicate.
    pub(super) fn accept(&self, content: Content<'_>, envelope: &Envelope<'_>) -> io::Result<()> {
        let payload = match content {
            Content::Encoded(payload) => payload,
            Content::Decoded(mut slot) => return self.append(&mut *slot, envelope),
        };

        let mut outcome = Ok(());
        let decoded = with_sets(&self.opaque_sets, || {
            (self.types.decode)(payload, &mut |slot| outcome = self.append(slot, envelope))
        });
        decoded.ok_or_else(|| self.undecodable()).and(outcome)
    }

    fn append(&self, slot: &mut dyn Any, envelope: &Envelope<'_>) -> io::Result<()> {
        let Envelope {
            config,
            session,
            connection,
            sender,
            position,
            sequence,
            charge,
            meter,
        } = *envelope;
        let source = &session.sources[position];
        let Some(sequence) = sequence.filter(|_| config.delivery.is_reliable()) else {
            let delivered = session.if_current(connection, |_| {
                let is_fresh = sequence.is_none_or(|sequence| source.arrive_relaxed(sequence));
                let number = sequence.unwrap_or(0);
                let origin = charge.origin();
                is_fresh.then(|| {
                    self.queue
                        .try_push_from(slot, sender, number, origin, config.max_messages)
                })
            });

            // With relaxed delivery, a full inbox drops the message, and so does a newer connection.
            match delivered.flatten() {
                Some(true) => {}
                Some(false) => meter.count_drops(DropCause::FullInbox, 1),
                None => meter.count_drops(DropCause::Disconnected, 1),
            }
            return Ok(());
        };
        let arrival = session.if_current(connection, |_| {
            let arrival = source.arrive(sequence, config.inbox_capacity.max(1) as u64);
            if arrival == Arrival::Next {
                self.queue.push(slot, sender, source.clone(), sequence);
            }
            arrival
        });
        check(arrival, sequence)
    }

    fn undecodable(&self) -> io::Error {
        let expected = self.types.message_name;
        if let Some(reason) = take_refusal() {
            return violation(format!("cannot decode a message as `{expected}`: {reason}"));
        }
        violation(format!(
            "cannot decode a message as `{expected}`: build both nodes with the same message type"
        ))
    }
}

/// Fails if the arrival of the message `sequence` violates the protocol. `None` stands for a superseded connection.
fn check(arrival: Option<Arrival>, sequence: u64) -> io::Result<()> {
    match arrival {
        Some(Arrival::Next | Arrival::Duplicate) => Ok(()),
        Some(Arrival::OutOfOrder { expected }) => Err(violation(format!(
            "out-of-order message: expected sequence number {expected}, got {sequence}"
        ))),
        Some(Arrival::WindowExceeded { window }) => Err(violation(format!(
            "peer exceeded its send window of {window} messages"
        ))),
        None => Err(violation(SUPERSEDED)),
    }
}
