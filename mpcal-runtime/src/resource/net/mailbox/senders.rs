//! The sending side of a standard link, which has one queue for each pair of a sending process and an inbox.
//!
//! A connection orders and acknowledges all its messages to an inbox together. If several processes of a node use a
//! link, each therefore sends through an endpoint of its own, which has outboxes but no inbox. To a receiver, that
//! endpoint looks like another node.

use std::sync::{Arc, OnceLock};

use super::Delivery;
use super::erased::{AnyMailboxes, Write, record_local_send};
use super::index::{AnyIndex, Index};
use super::outbox::Outbox;
use crate::base::error::{Abort, StepResult};
use crate::health::DropCause;
use crate::resource::local::queue::AnyQueue;
use crate::txn::section::Section;
use crate::value::check_nesting;

/// The processes of this node that use a link. Mailboxes that are wired by hand know none.
///
/// The tables are sorted, and never change.
#[derive(Default)]
pub(super) struct Senders {
    /// The endpoint of each process that has its own, by the hash of the process's id.
    pub(super) endpoints: Vec<(u64, Arc<AnyMailboxes>)>,
    /// `true` if exactly one process of the node uses the link.
    pub(super) is_alone: bool,
    /// The inboxes that no process of the cluster reads. Their messages stay on the sender's node.
    pub(super) unread: Vec<(AnyIndex, OnceLock<Arc<AnyQueue>>)>,
    pub(super) capacity: usize,
}

impl Senders {
    pub(super) fn add_endpoint(&mut self, process: u64, endpoint: Arc<AnyMailboxes>) {
        let position = self
            .endpoints
            .partition_point(|(sender, _)| *sender < process);
        self.endpoints.insert(position, (process, endpoint));
    }

    fn endpoint(&self, process: u64) -> Option<&AnyMailboxes> {
        let position = self
            .endpoints
            .binary_search_by_key(&process, |(sender, _)| *sender);
        Some(&self.endpoints[position.ok()?].1)
    }
}

impl AnyMailboxes {
    fn unread_inbox(&self, index: &dyn Index) -> Option<&Arc<AnyQueue>> {
        let create = || {
            tracing::warn!(
                "no archetype reads the inbox {}, so its messages are never delivered",
                index.as_value()
            );
            let inbox = AnyQueue::volatile(self.types.new_buffer, self.senders.capacity);
            inbox.separate_senders();
            inbox
        };

        let unread = &self.senders.unread;
        let position = unread.binary_search_by(|(candidate, _)| candidate.compare(index));
        Some(unread[position.ok()?].1.get_or_init(create))
    }

    /// Gives each sender its own capacity in the local inboxes.
    pub(crate) fn separate_senders(&self) {
        self.inboxes
            .iter()
            .for_each(|(_, inbox)| inbox.separate_senders());
    }

    /// Returns the node's own endpoint, followed by those of its processes.
    pub(super) fn endpoints(&self) -> impl Iterator<Item = &Self> {
        let endpoints = self.senders.endpoints.iter();
        std::iter::once(self).chain(endpoints.map(|(_, endpoint)| &**endpoint))
    }

    /// Appends a message to the queue from the running process to its inbox. Blocks the section while that queue has
    /// `bound` messages.
    pub(super) fn write_own(
        &self,
        section: &mut Section,
        write: Write<'_>,
        bound: usize,
    ) -> StepResult<()> {
        let index = write.index;
        let senders = &self.senders;
        let process = section.process_hash();

        let Some(inbox) = write.inbox.or_else(|| self.unread_inbox(index)) else {
            return match senders.endpoint(process) {
                Some(endpoint) if !self.would_overtake(endpoint, section, index)? => {
                    endpoint.send(section, write, bound)
                }
                // The bound must not count the messages of other processes.
                _ if senders.is_alone => self.send(section, write, bound),
                _ => self.send(section, write, usize::MAX),
            };
        };

        let staged = section.stage(inbox);
        if !staged.has_sent() {
            staged.sender = inbox.sender_id(process, senders.is_alone);
        }
        let is_durable = self.delivery == Delivery::Durable;
        let encoded = check_nesting(|| is_durable.then(|| (self.types.encode)(write.message)))?;
        match inbox.deliver_own(staged, write.message, encoded, bound, write.is_batched) {
            Err(Abort::Retry) if !self.delivery.is_reliable() => {
                self.drop_message(section, DropCause::FullInbox)
            }
            other => other.inspect(|()| record_local_send(section, inbox, index)),
        }
    }

    /// Returns `true` if the node's outbox may hold messages that the process sent before it had `endpoint`,
    /// under an earlier release or in another layout.
    fn would_overtake(
        &self,
        endpoint: &Self,
        section: &mut Section,
        index: &dyn Index,
    ) -> StepResult<bool> {
        if self.delivery != Delivery::Durable {
            return Ok(false);
        }
        let has_staged = |section: &mut Section, outbox: &Arc<Outbox>| {
            section
                .staged(outbox)
                .is_some_and(|staged| Outbox::staged_count(staged) > 0)
        };

        // A process never goes back to the node's outbox, in which acknowledged messages can reappear after a crash.
        let process_outbox = endpoint.routes.outbox(section, index, Delivery::Durable)?;
        if process_outbox
            .is_some_and(|outbox| outbox.next_sequence() > 1 || has_staged(section, &outbox))
        {
            return Ok(false);
        }

        let shared = self.routes.outbox(section, index, Delivery::Durable)?;
        Ok(shared.is_some_and(|shared| !shared.is_empty() || has_staged(section, &shared)))
    }
}
