//! The sending side of a standard link, which has one queue for each pair of a sending process and an inbox.
//!
//! A connection orders and acknowledges all its messages to an inbox together. If several processes of a node use a
//! link, each therefore sends through an endpoint of its own, which has outboxes but no inbox. To a receiver, that
//! endpoint looks like another node.

use std::sync::{Arc, OnceLock};

use super::outbox::Outbox;
use super::{record_local_send, wire, Delivery, Mailboxes, Message};
use crate::base::error::{Abort, StepResult};
use crate::resource::local::queue::Queue;
use crate::txn::section::Section;
use crate::value::{check_nesting, Data};

/// The processes of this node that use a link. Mailboxes that are wired by hand know none.
///
/// The tables never change, and are sorted vectors: a B-tree for each message type is slow to compile.
pub(super) struct Senders<K: Data, M: Message> {
    /// The endpoint of each process that has its own, by the hash of the process's id.
    pub(super) endpoints: Vec<(u64, Mailboxes<K, M>)>,
    /// `true` if exactly one process of the node uses the link.
    pub(super) is_alone: bool,
    /// The inboxes that no process of the cluster reads. Their messages stay on the sender's node.
    pub(super) unread: Vec<(K, OnceLock<Arc<Queue<M>>>)>,
    pub(super) capacity: usize,
}

impl<K: Data, M: Message> Default for Senders<K, M> {
    fn default() -> Self {
        Self {
            endpoints: Vec::new(),
            is_alone: false,
            unread: Vec::new(),
            capacity: 0,
        }
    }
}

fn look_up<'t, K: Ord, V>(table: &'t [(K, V)], key: &K) -> Option<&'t V> {
    let position = table
        .binary_search_by(|(candidate, _)| candidate.cmp(key))
        .ok()?;
    Some(&table[position].1)
}

impl<K: Data, M: Message> Senders<K, M> {
    pub(super) fn add_endpoint(&mut self, process: u64, endpoint: Mailboxes<K, M>) {
        let position = self
            .endpoints
            .partition_point(|(sender, _)| *sender < process);
        self.endpoints.insert(position, (process, endpoint));
    }

    fn unread_inbox(&self, index: &K) -> Option<&Arc<Queue<M>>> {
        let create = || {
            tracing::warn!(
                "no archetype reads the inbox {}, so its messages are never delivered",
                index.to_value()
            );
            let inbox = Queue::new(self.capacity);
            inbox.separate_senders();
            Arc::new(inbox)
        };
        Some(look_up(&self.unread, index)?.get_or_init(create))
    }
}

impl<K: Data, M: Message> Mailboxes<K, M> {
    /// Gives each sender its own capacity in the local inboxes.
    pub(crate) fn separate_senders(&self) {
        self.inner
            .inboxes
            .iter()
            .for_each(|(_, inbox)| inbox.separate_senders());
    }

    /// Returns the node's own endpoint, followed by those of its processes.
    pub(super) fn endpoints(&self) -> impl Iterator<Item = &Self> {
        let endpoints = self.inner.senders.endpoints.iter();
        std::iter::once(self).chain(endpoints.map(|(_, endpoint)| endpoint))
    }

    /// Appends `message` to the queue from the running process to the inbox `index`. Blocks the section while that
    /// queue has `bound` messages.
    pub(crate) fn write_own(
        &self,
        section: &mut Section,
        index: &K,
        message: M,
        bound: usize,
    ) -> StepResult<()> {
        let senders = &self.inner.senders;
        let process = section.process_hash();

        let Some(inbox) = self
            .local_inbox(index)
            .or_else(|| senders.unread_inbox(index))
        else {
            return match look_up(&senders.endpoints, &process) {
                Some(endpoint) if !self.would_overtake(endpoint, section, index)? => {
                    endpoint.send(section, index, &message, bound)
                }
                // The bound must not count the messages of other processes.
                _ => self.send(
                    section,
                    index,
                    &message,
                    if senders.is_alone { bound } else { usize::MAX },
                ),
            };
        };

        let staged = section.stage(inbox);
        if !staged.has_sent() {
            staged.sender = inbox.sender_id(process, senders.is_alone);
        }
        let is_durable = self.inner.delivery == Delivery::Durable;
        let encoded = check_nesting(|| is_durable.then(|| wire::encode(&message)))?;
        match inbox.deliver_own(staged, message, encoded, bound) {
            Err(Abort::Retry) if !self.inner.delivery.is_reliable() => Ok(()),
            other => other.inspect(|()| record_local_send(section, inbox, index)),
        }
    }

    /// Returns `true` if the node's outbox may hold messages that the process sent before it had `endpoint`,
    /// under an earlier release or in another layout.
    fn would_overtake(
        &self,
        endpoint: &Self,
        section: &mut Section,
        index: &K,
    ) -> StepResult<bool> {
        if self.inner.delivery != Delivery::Durable {
            return Ok(false);
        }
        let has_staged = |section: &mut Section, outbox: &Arc<Outbox>| {
            section
                .staged(outbox)
                .is_some_and(|staged| Outbox::staged_count(staged) > 0)
        };

        // A process never goes back to the node's outbox, in which acknowledged messages can reappear after a crash.
        let process_outbox = endpoint
            .inner
            .routes
            .outbox(section, index, Delivery::Durable)?;
        if process_outbox
            .is_some_and(|outbox| outbox.next_sequence() > 1 || has_staged(section, &outbox))
        {
            return Ok(false);
        }

        let shared = self
            .inner
            .routes
            .outbox(section, index, Delivery::Durable)?;
        Ok(shared.is_some_and(|shared| !shared.is_empty() || has_staged(section, &shared)))
    }
}
