//! A set of mailboxes without its types: the reads and writes of critical sections.
//!
//! [`Mailboxes`](super::Mailboxes) finds the inbox at an index, tests for bulk messages, and puts a message into a
//! [slot](super::types).

use std::any::Any;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use futures_util::future::join_all;
use mpcal_values::steps::Cause;
use tokio::time::Instant;

use super::dead_letters::DeadLetters;
use super::endpoint::Endpoint;
use super::index::{AnyIndex, Index};
use super::meter::LinkMeter;
use super::outbox::{DrainGoal, Outbox};
use super::routes::{RouteOptions, Routes, Tasks};
use super::senders::Senders;
use super::status::InboxStalls;
use super::types::{MailboxTypes, Outgoing};
use super::{Delivery, MailboxConfig};
use crate::base::error::{Abort, Error, StepResult};
use crate::health::DropCause;
use crate::host::SyncFuture;
use crate::resource::local::queue::AnyQueue;
use crate::resource::net::peers::Peers;
use crate::step_log::message_id;
use crate::txn::section::Section;
use crate::value::check_nesting;
use crate::wal::FlushBarrier;

/// A set of mailboxes whose index type and message type are erased.
pub(crate) struct AnyMailboxes {
    pub(super) types: MailboxTypes,
    /// The local inboxes, sorted by index.
    pub(super) inboxes: Vec<(AnyIndex, Arc<AnyQueue>)>,
    pub(super) routes: Arc<Routes>,
    pub(super) address: Option<SocketAddr>,
    /// The id under which the inboxes of other nodes keep this node's messages.
    pub(super) sender: u64,
    pub(super) delivery: Delivery,
    pub(super) senders: Senders,
    pub(super) dead_letters: OnceLock<Arc<DeadLetters>>,
    pub(super) inbox_stalls: InboxStalls,
    /// The network endpoint, or `None` if all mailboxes are local.
    pub(super) endpoint: Option<Arc<Endpoint>>,
    /// The listener and connection tasks, which are aborted when this field is dropped.
    pub(super) tasks: Arc<Tasks>,
}

/// A critical section's write to a mailbox.
pub(super) struct Write<'a> {
    pub(super) index: &'a dyn Index,
    /// The mailbox's inbox, if it is on this node.
    pub(super) inbox: Option<&'a Arc<AnyQueue>>,
    pub(super) message: &'a mut dyn Outgoing,
    /// `true` if later messages may overtake this one.
    pub(super) is_bulk: bool,
    /// `true` for a message of a batch, which does not count towards the capacity until its section has committed.
    pub(super) is_batched: bool,
}

impl AnyMailboxes {
    /// Creates volatile mailboxes that are all on this node.
    pub(super) fn local(
        types: MailboxTypes,
        indices: Vec<AnyIndex>,
        config: &MailboxConfig,
    ) -> Arc<Self> {
        let mut sorted = BTreeSet::new();
        sorted.extend(indices);
        let inboxes = sorted
            .into_iter()
            .map(|index| {
                (
                    index,
                    AnyQueue::volatile(types.new_buffer, config.inbox_capacity),
                )
            })
            .collect();
        let delivery = if config.delivery.is_reliable() {
            Delivery::Reliable
        } else {
            Delivery::Relaxed
        };

        let peers = Arc::new(Peers::<AnyIndex>::new());
        let meter = LinkMeter::new(String::new(), None);
        let routes = Routes::new(
            types,
            peers,
            BTreeSet::new(),
            None,
            RouteOptions::default(),
            meter,
        );
        Arc::new(Self {
            types,
            inboxes,
            routes: Arc::new(routes),
            address: None,
            sender: 0,
            delivery,
            senders: Senders::default(),
            dead_letters: OnceLock::new(),
            inbox_stalls: InboxStalls::default(),
            endpoint: None,
            tasks: Arc::default(),
        })
    }

    /// Waits until every outbox has reached `goal`.
    pub(crate) fn reach(&self, goal: DrainGoal) -> SyncFuture<'_, ()> {
        let waits = join_all(self.endpoints().map(|endpoint| endpoint.routes.reach(goal)));
        Box::pin(async { drop(waits.await) })
    }

    /// Returns `true` if a step commits only once its message is in the receiver's inbox.
    pub(crate) fn is_synchronous(&self) -> bool {
        self.routes.is_synchronous()
    }

    pub(super) fn is_sending_bulk(&self, index: &dyn Index) -> bool {
        let outboxes = self.routes.outboxes();
        outboxes
            .iter()
            .any(|(other, outbox)| **other == *index && outbox.is_sending_bulk())
    }

    pub(super) fn last_partial_read(&self, index: &dyn Index) -> Option<Instant> {
        let endpoint = self.endpoint.as_ref()?;
        endpoint.inflows.last_partial_read(&index.encode())
    }

    pub(super) fn post(
        &self,
        index: &dyn Index,
        encode: &dyn Fn() -> Vec<u8>,
        marks: &FlushBarrier,
    ) -> bool {
        self.routes.post(index, encode, marks)
    }

    /// Reads the first message of `inbox`, which is at `index`, into `slot`.
    pub(super) fn read(
        &self,
        section: &mut Section,
        inbox: &Arc<AnyQueue>,
        index: &dyn Index,
        slot: &mut dyn Any,
    ) -> StepResult<()> {
        inbox.receive(section, slot)?;
        self.admit(section, inbox, index)
    }

    /// Reads the oldest message of any one sender into `slot`.
    pub(super) fn read_any(
        &self,
        section: &mut Section,
        inbox: &Arc<AnyQueue>,
        index: &dyn Index,
        slot: &mut dyn Any,
    ) -> StepResult<()> {
        inbox.receive_from_any(section, slot)?;
        self.admit(section, inbox, index)
    }

    /// Completes a read from the inbox at `index`. Blocks the section if its message is being set aside.
    fn admit(
        &self,
        section: &mut Section,
        inbox: &Arc<AnyQueue>,
        index: &dyn Index,
    ) -> StepResult<()> {
        let letters = self.dead_letters.get();
        if letters.is_some_and(|letters| letters.find(section, inbox, index).is_some()) {
            return Err(Abort::Retry);
        }
        record_receive(section, inbox, index);
        Ok(())
    }

    /// Stages a message for a mailbox whose senders share its capacity.
    pub(super) fn write(&self, section: &mut Section, write: Write<'_>) -> StepResult<()> {
        let Some(inbox) = write.inbox else {
            if self.is_synchronous() {
                section.queue_order.record_remote_send();
            }
            return self.send(section, write, usize::MAX);
        };
        if self.is_synchronous() {
            section.queue_order.record_local();
        }

        let is_durable = self.delivery == Delivery::Durable;
        let encoded = check_nesting(|| is_durable.then(|| (self.types.encode)(write.message)))?;
        let process = section.process_hash();
        let staged = section.stage(inbox);
        if !is_durable {
            staged.sender = process;
        }

        match inbox.deliver_staged(staged, write.message, encoded) {
            Err(Abort::Retry) if !self.delivery.is_reliable() => {
                self.drop_message(section, DropCause::FullInbox)
            }
            other => other.inspect(|()| record_local_send(section, inbox, write.index)),
        }
    }

    /// Stages a message for a remote mailbox, whose outbox counts as full at `bound` messages.
    pub(super) fn send(
        &self,
        section: &mut Section,
        write: Write<'_>,
        bound: usize,
    ) -> StepResult<()> {
        let Some(outbox) = self.routes.outbox(section, write.index, self.delivery)? else {
            return self.drop_message(section, DropCause::UnknownRecipient);
        };
        let staged = section.stage(&outbox);
        let position = Outbox::staged_count(staged);
        let index = write.index;
        outbox.send(staged, write, bound)?;
        if Outbox::staged_count(staged) == position {
            return self.drop_message(section, DropCause::FullOutbox);
        }

        if let Some(recorder) = section.recorder() {
            // The number is off if another section sends first. Trace validation then identifies the message by value.
            let number = outbox.next_sequence() + position as u64;
            let id = message_id(self.sender, index, number);
            recorder.cause(true, |access| Cause::Sent(access, id));
        }
        Ok(())
    }

    /// Completes a write whose message is lost, as relaxed delivery allows.
    #[cold]
    pub(super) fn drop_message(&self, section: &mut Section, cause: DropCause) -> StepResult<()> {
        self.routes.meter.stage_drop(section, cause);
        Ok(())
    }
}

/// Returns the error for a read of a mailbox that is not on this node.
pub(super) fn not_local(index: &dyn Index) -> Abort {
    let name = index.as_value();
    let message =
        format!("cannot read mailbox {name}: it is not on this node; list it as a local mailbox");
    Error::Resource(message).into()
}

/// Records in the step log, if there is one, which message the section has just taken from the inbox at `index`.
fn record_receive(section: &mut Section, inbox: &Arc<AnyQueue>, index: &dyn Index) {
    if section.recorder().is_none() {
        return;
    }
    if let (Some((sender, number)), Some(recorder)) = (
        section.stage(inbox).last_received.take(),
        section.recorder(),
    ) {
        recorder.cause(false, |access| {
            Cause::Received(access, message_id(sender, index, number))
        });
    }
}

/// Records in the step log, if there is one, which message the section has just put into the inbox at `index`.
pub(super) fn record_local_send(section: &mut Section, inbox: &Arc<AnyQueue>, index: &dyn Index) {
    let Some(unused) = section
        .recorder()
        .map(|recorder| recorder.next_local_message())
    else {
        return;
    };
    // A durable inbox may have one sender id for all local processes, so each of them starts at another number.
    let unused = unused + ((section.process_hash() & 0xffff) << 24);
    let staged = section.stage(inbox);
    let id = message_id(staged.sender, index, staged.number_last_sent(unused));
    if let Some(recorder) = section.recorder() {
        recorder.cause(true, |access| Cause::Sent(access, id));
    }
}
