//! The delivery of a message from a connection to a local inbox.
//!
//! This is the only part of receiving that depends on the message type. The rest sees an inbox as a trait object, and is
//! therefore compiled once instead of once for each model.

use std::any::Any;
use std::io;

use super::session::{Arrival, ReceiverSession};
use super::unread::Charge;
use super::wire::{self, violation};
use super::{MailboxConfig, Message};
use crate::resource::local::queue::Queue;
use crate::value::opaque::interning::with_interning;

/// The error message with which a connection is closed after the same remote process has opened a newer connection.
pub(super) const SUPERSEDED: &str = "connection superseded by a newer one from the same peer";

/// A local inbox whose message type is erased.
pub(super) trait Inbox: Send + Sync {
    /// Returns the sequence number of the last message from `sender` that a durable inbox has consumed.
    fn watermark(&self, sender: u64) -> u64;

    /// Decodes a message for a later call of [`accept`](Self::accept).
    fn decode(&self, payload: &[u8]) -> io::Result<Decoded>;

    /// Appends a message, unless it is a duplicate.
    fn accept(&self, content: Content<'_>, envelope: &Envelope<'_>) -> io::Result<()>;
}

/// A message of an inbox's type.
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
}

impl<M: Message> Inbox for Queue<M> {
    fn watermark(&self, sender: u64) -> u64 {
        self.last_of(sender)
    }

    fn decode(&self, payload: &[u8]) -> io::Result<Decoded> {
        Ok(Box::new(with_interning(|| decode::<M>(payload))?))
    }

    fn accept(&self, content: Content<'_>, envelope: &Envelope<'_>) -> io::Result<()> {
        let Envelope {
            config,
            session,
            connection,
            sender,
            position,
            sequence,
            charge,
        } = *envelope;
        let message: M = match content {
            Content::Encoded(payload) => decode(payload)?,
            Content::Decoded(message) => {
                *message.downcast().expect("an inbox decodes its own type")
            }
        };
        let source = &session.sources[position];
        let Some(sequence) = sequence.filter(|_| config.delivery.is_reliable()) else {
            // With relaxed delivery, a full inbox drops the message.
            session.if_current(connection, |_| {
                sequence.is_none_or(|sequence| source.arrive_relaxed(sequence))
                    && self
                        .try_push_from(
                            message,
                            sender,
                            sequence.unwrap_or(0),
                            charge.origin(),
                            config.max_messages,
                        )
                        .is_ok()
            });
            return Ok(());
        };
        let arrival = session.if_current(connection, |_| {
            let arrival = source.arrive(sequence, config.inbox_capacity.max(1) as u64);
            if arrival == Arrival::Next {
                self.push(message, sender, source.clone(), sequence);
            }
            arrival
        });
        check(arrival, sequence)
    }
}

fn decode<M: Message>(payload: &[u8]) -> io::Result<M> {
    wire::decode(payload).ok_or_else(|| undecodable(std::any::type_name::<M>()))
}

fn undecodable(expected: &str) -> io::Error {
    violation(format!(
        "cannot decode a message as `{expected}`: build both nodes with the same message type"
    ))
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
