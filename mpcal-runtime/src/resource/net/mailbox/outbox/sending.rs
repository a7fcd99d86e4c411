//! The conversion of an outbox's messages to frames: whole if they fit in a frame, and otherwise in chunks.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::{Bytes, BytesMut};

use super::{OVERSIZE_REMEDY, Outbox, SendQueue};
use crate::health::DropCause;
use crate::host::{log_warning, run_apart};
use crate::resource::net::mailbox::Delivery;
use crate::resource::net::mailbox::meter::Direction;
use crate::resource::net::mailbox::payload::{BulkStage, Encoder, Payload, Transfer};
use crate::resource::net::mailbox::schema::Translator;
use crate::resource::net::mailbox::wire::{self, Frame};
use crate::wal::FlushBarrier;

/// The result of asking an outbox to write its messages to a connection's output buffer. It tells the connection why
/// the outbox stopped writing.
pub(in super::super) enum SendStatus {
    /// The outbox cannot send more for now. Either no message is ready, or flow control requires it to wait for the
    /// receiver's acknowledgements.
    Idle,
    /// The output buffer is full, and more messages are ready.
    More,
    /// The next message depends on write-ahead log records that are not on disk yet. The barrier identifies those
    /// records.
    AwaitingFlush(FlushBarrier),
}

/// The receiving inbox, as one connection reaches it.
pub(in super::super) struct Target<'c> {
    /// The index of the inbox in the receiver's list of inboxes.
    pub(in super::super) to: u32,
    /// The number of messages that may be sent but unacknowledged.
    pub(in super::super) window: u64,
    /// The conversion of messages, if the receiver has another message type.
    pub(in super::super) translator: Option<&'c Translator>,
}

impl Outbox {
    /// Appends frames for the next messages to `out`, until `out` holds at least `limit` bytes.
    pub(in super::super) fn write_frames(
        self: &Arc<Self>,
        target: &Target<'_>,
        limit: usize,
        out: &mut BytesMut,
    ) -> SendStatus {
        let mut queue = self.queue.lock();
        let has_room = out.len() < limit;
        let status = self.write_in_order(&mut queue, target, limit, out);
        if let Some(receipts) = &self.receipts {
            receipts.request(target.to, queue.next - 1, out);
        }

        // The bulk message gets a chunk in every batch, so that a stream of other messages cannot starve it.
        if has_room {
            self.write_bulk(&mut queue, target, out);
        }
        match queue.bulk {
            Some(BulkStage::Encoded(_) | BulkStage::Sending(_)) => SendStatus::More,
            Some(BulkStage::Encoding(_)) | None => status,
        }
    }

    fn write_in_order(
        self: &Arc<Self>,
        queue: &mut SendQueue,
        target: &Target<'_>,
        limit: usize,
        out: &mut BytesMut,
    ) -> SendStatus {
        let Target { to, window, .. } = *target;
        loop {
            let at = (queue.next - queue.first) as usize;
            let sequence = queue.next;
            let full =
                self.delivery.is_reliable() && (at as u64 >= window || queue.has_untranslatable);
            let Some((payload, marks)) = queue.messages.get_mut(at).filter(|_| !full) else {
                return SendStatus::Idle;
            };
            marks.prune();
            if !marks.is_empty() {
                return SendStatus::AwaitingFlush(marks.clone());
            }
            if out.len() >= limit {
                return SendStatus::More;
            }
            if let Some(transfer) = &mut queue.transfer {
                if transfer.write_chunk(to, Some(sequence), queue.max_payload, out) {
                    queue.transfer = None;
                    self.advance(queue);
                }
                continue;
            }
            match std::mem::replace(payload, Payload::Encoding) {
                Payload::Bulk(encode) if queue.accepts_chunks => {
                    if queue.bulk.is_none() && self.encode_apart(sequence, encode) {
                        queue.bulk = Some(BulkStage::Encoding(sequence));
                    } else {
                        self.meter.count_drops(DropCause::FullOutbox, 1);
                    }
                    self.advance(queue);
                    continue;
                }
                Payload::Large(encode, _) | Payload::Bulk(encode) => {
                    if self.encode_apart(sequence, encode) {
                        return SendStatus::Idle;
                    }
                    *payload = Payload::Unsendable;
                }
                Payload::Encoding => return SendStatus::Idle,
                encoded @ (Payload::Ready(_) | Payload::Unsendable) => *payload = encoded,
            }

            // Most messages are sent as they are. The first clone of their bytes would allocate a reference count.
            let is_direct =
                |bytes: &&Bytes| bytes.len() <= queue.max_payload && target.translator.is_none();
            if let Some(bytes) = payload.ready().filter(is_direct) {
                self.meter.count_message(Direction::Sent, bytes);
                put_message(out, to, sequence, bytes);
                self.advance(queue);
                continue;
            }

            // Only a relaxed outbox is done with the message once it is sent.
            let bytes = match payload {
                Payload::Ready(bytes) if self.delivery == Delivery::Relaxed => {
                    Some(std::mem::take(bytes))
                }
                _ => payload.ready().cloned(),
            };
            match self.prepare(queue, bytes, target) {
                Some(payload) if payload.len() <= queue.max_payload => {
                    put_message(out, to, sequence, &payload);
                }
                Some(payload) => {
                    queue.transfer = Some(Transfer::new(payload));
                    continue;
                }
                None if self.delivery.is_reliable() => return SendStatus::Idle,
                None => {}
            }
            self.advance(queue);
        }
    }

    /// Appends the next chunk of the bulk message to `out`, if there is one.
    fn write_bulk(&self, queue: &mut SendQueue, target: &Target<'_>, out: &mut BytesMut) {
        let mut transfer = match queue.bulk.take() {
            Some(BulkStage::Encoded(payload)) => {
                match self.prepare(queue, payload.ready().cloned(), target) {
                    Some(bytes) => Transfer::new(bytes),
                    None => return self.record_length(queue.messages.len()),
                }
            }
            Some(BulkStage::Sending(transfer)) => transfer,
            waiting @ (Some(BulkStage::Encoding(_)) | None) => {
                queue.bulk = waiting;
                return;
            }
        };
        if transfer.write_chunk(target.to, None, queue.max_payload, out) {
            self.record_length(queue.messages.len());
        } else {
            queue.bulk = Some(BulkStage::Sending(transfer));
        }
    }

    /// Returns a message's bytes in the receiver's type. Returns `None`, and records or logs the reason, if the
    /// receiver cannot take the message.
    fn prepare(
        &self,
        queue: &mut SendQueue,
        bytes: Option<Bytes>,
        target: &Target<'_>,
    ) -> Option<Bytes> {
        let most = self.max_message.load(Ordering::Relaxed);
        let bytes = match bytes {
            Some(bytes) if bytes.len() <= most => bytes,
            Some(bytes) if self.delivery.is_reliable() => {
                let is_new = queue.oversized.replace(bytes.len()).is_none();
                if is_new && self.holds_oversized() {
                    self.warn_oversized(bytes.len(), most);
                }
                return None;
            }
            bytes => {
                if !self.has_warned.swap(true, Ordering::Relaxed) {
                    let mailbox = &self.name;
                    let size = bytes.map(|bytes| bytes.len());
                    tracing::error!(
                        mailbox,
                        size,
                        most,
                        "dropped a message that is too large or cannot be encoded: raise `max_frame` on both nodes, \
                         or `max_message`"
                    );
                }
                self.meter.count_drops(DropCause::TooLarge, 1);
                return None;
            }
        };

        let translation = target.translator.map(|to| to.translate(&bytes, most));
        let translated = match translation.transpose() {
            Ok(translated) => translated,
            Err(reason) => {
                if !std::mem::replace(&mut queue.has_untranslatable, true) {
                    self.warn_untranslatable(&reason);
                }
                if !self.delivery.is_reliable() {
                    self.meter.count_drops(DropCause::Incompatible, 1);
                }
                return None;
            }
        };

        self.meter.count_message(Direction::Sent, &bytes);
        Some(translated.map_or(bytes, Bytes::from))
    }

    /// Moves on to the next message. A relaxed outbox forgets the current one.
    fn advance(&self, queue: &mut SendQueue) {
        queue.next += 1;
        if self.delivery == Delivery::Relaxed {
            queue.messages.remove_oldest(1);
            queue.first += 1;
            queue.completed += 1;
            self.record_length(queue.messages.len());
        }
    }

    fn warn_oversized(&self, size: usize, most: usize) {
        let name = &self.name;
        log_warning(&format!(
            "messages to mailbox {name} wait, because the next has {size} bytes and the connection carries at most \
             {most}: {OVERSIZE_REMEDY}"
        ));
    }

    fn warn_untranslatable(&self, reason: &str) {
        let name = &self.name;
        let fate = if self.delivery.is_reliable() {
            "wait"
        } else {
            "that its type cannot hold are dropped"
        };
        log_warning(&format!(
            "messages to mailbox {name} {fate} until its node runs this version of the model: {reason}"
        ));
    }

    /// Starts to serialize the message `sequence` in the background, and wakes the connection's task when that ends.
    /// Returns `false` if no thread can be started.
    fn encode_apart(self: &Arc<Self>, sequence: u64, encode: Encoder) -> bool {
        let outbox = self.clone();
        let spawned = run_apart("mpcal-message", async move {
            let encoded =
                encode().map_or(Payload::Unsendable, |bytes| Payload::Ready(bytes.into()));
            let mut queue = outbox.queue.lock();
            let at = sequence
                .checked_sub(queue.first)
                .and_then(|at| usize::try_from(at).ok());
            if matches!(queue.bulk, Some(BulkStage::Encoding(awaited)) if awaited == sequence) {
                queue.bulk = Some(BulkStage::Encoded(encoded));
            } else if let Some((payload, _)) = at.and_then(|at| queue.messages.get_mut(at)) {
                *payload = encoded;
            }
            drop(queue);
            outbox.mark_ready();
        });
        spawned.is_ok()
    }
}

/// Appends the frame of a whole message to `out`.
fn put_message(out: &mut BytesMut, to: u32, sequence: u64, payload: &[u8]) {
    let frame = Frame::Message {
        to,
        sequence,
        extension: &[],
        payload,
    };
    wire::put(out, &frame);
}
