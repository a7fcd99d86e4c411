//! The queue of the messages from a group's other members, which is bounded by their number and by their size.
//!
//! Each message carries the total size of the entries queued up to it. The server publishes that offset when it reads
//! the message, so a read that is rolled back and repeated counts only once.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use mpcal_runtime::resource::{Input, InputSender, input};
use mpcal_runtime::{MappingMacro, Section, StepResult};
use parking_lot::Mutex;

use super::entry_bytes;
use crate::model::{Envelope, Message};
use crate::parts::forbidden;

const MAX_MESSAGES: usize = 1024;
/// The size of the unread entries, from which on further messages with entries are dropped.
const MAX_UNREAD_BYTES: i64 = 32 << 20;

/// The model's `inbox`.
pub(crate) struct Inbox {
    queue: Input<(i64, Envelope)>,
    read_offset: Arc<AtomicI64>,
}

pub(crate) struct InboxSender {
    queue: InputSender<(i64, Envelope)>,
    read_offset: Arc<AtomicI64>,
    write_offset: Mutex<i64>,
}

pub(crate) fn channel() -> (InboxSender, Inbox) {
    let (sender, queue) = input(MAX_MESSAGES);
    let read_offset = Arc::<AtomicI64>::default();
    let sender = InboxSender {
        queue: sender,
        read_offset: read_offset.clone(),
        write_offset: Mutex::new(0),
    };
    (sender, Inbox { queue, read_offset })
}

impl InboxSender {
    /// Queues a message. Returns `false` if the queue is full, and the message is dropped.
    pub(crate) fn offer(&self, envelope: Envelope) -> bool {
        let size = message_bytes(&envelope.message);
        let mut offset = self.write_offset.lock();
        let unread = *offset - self.read_offset.load(Ordering::Relaxed);

        let has_room = size == 0 || unread < MAX_UNREAD_BYTES;
        let is_queued = has_room && self.queue.try_send((*offset + size, envelope)).is_ok();
        if is_queued {
            *offset += size;
        }
        is_queued
    }

    /// Waits for room, and queues a message that has no entries.
    pub(crate) async fn send(&self, envelope: Envelope) {
        self.queue.send((0, envelope)).await;
    }
}

fn message_bytes(message: &Message) -> i64 {
    if let Message::AppendEntries { entries, .. } = message {
        entries
            .iter()
            .map(|entry| entry_bytes(&entry.request))
            .sum()
    } else if let Message::Forward { batch, .. } = message {
        batch
            .iter()
            .map(|submission| entry_bytes(&submission.request))
            .sum()
    } else {
        0
    }
}

impl MappingMacro for Inbox {
    type Index = i64;
    type Read = Envelope;
    type Write = Envelope;

    fn read(&mut self, section: &mut Section, _: &i64) -> StepResult<Envelope> {
        let (offset, envelope) = self.queue.read(section, &())?;
        self.read_offset.fetch_max(offset, Ordering::Relaxed);
        Ok(envelope)
    }

    fn write(&mut self, _: &mut Section, _: &i64, _: Envelope) -> StepResult<()> {
        forbidden("write to its inbox")
    }
}

#[cfg(test)]
mod tests {
    use mpcal_runtime::atomically;

    use super::*;
    use crate::model::{self, Payload, Submission};

    fn envelope(message: Message) -> Envelope {
        Envelope {
            message,
            disk: 0,
            cluster: 0,
            your_disk: 0,
            your_index: 0,
        }
    }

    #[tokio::test]
    async fn a_full_inbox_drops_only_messages_with_entries() {
        let mut request = model::constants(0).no_request();
        request
            .command
            .payloads
            .push(Payload::new(vec![0; 1 << 20].into()));
        let batch = [Submission {
            request,
            forwards: true,
            end: 0,
        }]
        .into();
        let large = envelope(Message::Forward {
            from: 2,
            term: 1,
            batch,
        });
        let (sender, mut inbox) = channel();

        // The second round shows that reading frees the room.
        for _ in 0..2 {
            let queued = (0..100).filter(|_| sender.offer(large.clone()));
            assert_eq!(queued.count(), 32);
            sender.offer(envelope(Message::Hello { from: 3, term: 0 }));

            let mut senders = Vec::new();
            while let Ok(read) = atomically(|section| inbox.read(section, &1)).await {
                senders.push(*read.message.from());
            }
            assert_eq!(senders.pop(), Some(3));
            assert_eq!(senders, [2; 32]);
        }
    }
}
