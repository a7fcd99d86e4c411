//! The storage of a durable inbox or outbox in the write-ahead log: a map from (sender, sequence number) to message.
//!
//! The map is logged as a series of changes:
//!
//! - An insertion stores a message that this node sent and that has not been consumed yet. Its sender is the
//!   node, or in the inbox of a standard link one of the node's processes.
//! - A removal records that a message and all earlier messages of the same sender were consumed. One removal can
//!   therefore drop any number of messages. Its sequence number is called the sender's *watermark*.
//!
//! For a remote sender, only the watermark is stored. The sender keeps its messages in its own log until this node
//! acknowledges them.
//!
//! An outbox does not log an acknowledgement when it arrives, but updates the watermark when it logs its next message.
//! After a crash, the stored watermark may therefore be too low. This is safe because sequence numbers only grow, and
//! each connection starts with the receiver reporting the last message that it has.

use std::any::Any;
use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;

use super::types::MailboxTypes;
use crate::value::opaque::renaming;
use crate::wal::{
    ChangeEmitter, Converter, Entry, LoggedResource, Outline, ResourceContent, ResourceTypes, Wal,
    name_in_use,
};

/// The sender id that marks a message in a durable mailbox as sent by this node itself, rather than by a remote node.
pub(in crate::resource) const LOCAL_SENDER: u64 = 0;

/// A mailbox's record of how far it has consumed each sender's messages. It maps a sender's id to the sequence number
/// of the last message consumed from that sender.
pub(in crate::resource) type Watermarks = BTreeMap<u64, u64>;

/// The serialized, unconsumed messages of each local sender, oldest first.
pub(in crate::resource) type StoredMessages = BTreeMap<u64, VecDeque<Bytes>>;

/// The storage location of a set of durable mailboxes. They are all stored in the write-ahead log `wal`, each under a
/// name that starts with `name`.
pub(super) struct MailboxWal {
    pub(super) wal: Wal,
    pub(super) name: String,
    /// The id of the process whose own outboxes these are, or `None` for the mailboxes of the node.
    pub(super) process: Option<String>,
    /// The function that traces the type of the messages, if that may be hand-written.
    pub(super) outline: Option<fn() -> Outline>,
}

impl MailboxWal {
    /// Returns the start of these mailboxes' names in the log.
    pub(super) fn prefix(&self) -> String {
        self.process.as_ref().map_or_else(
            || self.name.clone(),
            |id| format!("{} from {id}:", self.name),
        )
    }

    /// Returns the ids of the processes for which the log has outboxes that are not open.
    pub(super) fn stored_processes(&self) -> Vec<String> {
        let start = format!("{} from ", self.name);
        let process = |name: String| Some(name.strip_prefix(&start)?.strip_suffix(':')?.to_owned());
        self.wal
            .unclaimed()
            .into_iter()
            .filter_map(process)
            .collect()
    }

    /// Opens a durable inbox or outbox, and returns it. `make` builds the mailbox from its storage in the write-ahead
    /// log and from the state that was recovered there.
    ///
    /// The mailbox's name in the log is the [prefix](Self::prefix) followed by `suffix`. Fails if that name is in use.
    pub(super) fn claim<R: LoggedResource>(
        &self,
        mailbox_types: &MailboxTypes,
        suffix: &str,
        make: impl FnOnce(MailboxStore, RecoveredMailbox) -> io::Result<R>,
    ) -> io::Result<Arc<R>> {
        let name: Arc<str> = format!("{} {suffix}", self.prefix()).into();
        let mut types = self.wal.types(&self.name, vec![(mailbox_types.schema)()]);
        if let Some(outline) = self.outline {
            types = types.with_outline(outline);
        }

        let (resource, is_new) = self.wal.claim_typed(&name, &types, |content, converter| {
            let recovered = match content.as_deref() {
                Some(content) => {
                    RecoveredMailbox::load(&name, content, &types, converter, mailbox_types)?
                }
                None => RecoveredMailbox::default(),
            };

            let is_stored = AtomicBool::new(content.is_some());
            let store = MailboxStore {
                wal: self.wal.clone(),
                name: name.clone(),
                is_stored,
            };
            make(store, recovered).map(Arc::new)
        })?;
        if is_new {
            Ok(resource)
        } else {
            Err(name_in_use(&name))
        }
    }
}

/// Returns `true` if `message` can be decoded. Also applies the renaming of opaque values, if any.
fn validate(message: &mut Bytes, types: &MailboxTypes) -> bool {
    let apply_renaming = |slot: &dyn Any| renaming::is_active().then(|| (types.encode)(slot));

    let mut renamed = None;
    let decoded = (types.decode)(message, &mut |slot| renamed = apply_renaming(slot));
    if let Some(renamed) = renamed {
        *message = renamed.into();
    }
    decoded.is_some()
}

/// The state of an inbox or outbox that was recovered from the write-ahead log.
#[derive(Default)]
pub(in crate::resource) struct RecoveredMailbox {
    pub(in crate::resource) taken: Watermarks,
    /// The serialized messages that this node had sent to the mailbox and that were still unconsumed, oldest first.
    /// Messages from remote senders are not stored here, because those senders retransmit them.
    pub(in crate::resource) messages: StoredMessages,
}

impl RecoveredMailbox {
    /// Reads the stored mailbox `name`, and converts its messages to the current type.
    fn load(
        name: &str,
        content: &ResourceContent,
        types: &ResourceTypes,
        converter: Option<&Converter<'_>>,
        mailbox_types: &MailboxTypes,
    ) -> io::Result<Self> {
        let Some(mut recovered) = Self::read(content) else {
            let message =
                format!("log entry `{name}` does not hold a durable mailbox: use another name");
            return Err(io::Error::new(io::ErrorKind::InvalidData, message));
        };

        for message in recovered.messages.values_mut().flatten() {
            if let Some(converter) = converter {
                *message = converter.payload(message, None)?.into();
            }
            if !validate(message, mailbox_types) {
                return Err(types.undecodable());
            }
        }
        Ok(recovered)
    }

    /// Replays a mailbox's log entries. Returns `None` if they are malformed or their sequence numbers are out of
    /// order.
    fn read(content: &ResourceContent) -> Option<Self> {
        let Self {
            mut taken,
            mut messages,
        } = Self::default();
        content.entries(|(sender, number): (u64, u64), message| {
            let last = taken.entry(sender).or_default();
            if let Some(message) = message {
                let messages = messages.entry(sender).or_default();
                let is_next = number == *last + messages.len() as u64 + 1;
                return is_next.then(|| messages.push_back(Bytes::copy_from_slice(message)));
            }

            // A step that has waited for replicas can log an older watermark than a snapshot from that time has.
            let count = usize::try_from(number.saturating_sub(*last)).ok()?;
            *last = number.max(*last);
            if let Some(messages) = messages.get_mut(&sender) {
                messages.drain(..count.min(messages.len()));
            }
            Some(())
        })?;
        Some(Self { taken, messages })
    }
}

/// A handle through which one durable inbox or outbox stores its state in the write-ahead log. Code that writes through
/// the handle must hold the mailbox's commit lock.
pub(in crate::resource) struct MailboxStore {
    wal: Wal,
    name: Arc<str>,
    /// `true` if the write-ahead log already holds an entry for this mailbox. Later entries then describe only changes.
    is_stored: AtomicBool,
}

/// The changes that one critical section makes to a durable mailbox, as a log entry.
pub(in crate::resource) struct MailboxDelta(Entry);

impl MailboxStore {
    pub(in crate::resource) fn wal(&self) -> &Wal {
        &self.wal
    }

    /// Returns an empty write-ahead log entry, in which a committing critical section records its changes to this
    /// mailbox.
    pub(in crate::resource) fn delta(&self) -> MailboxDelta {
        MailboxDelta(Entry::entries(
            &self.name,
            !self.is_stored.load(Ordering::Relaxed),
        ))
    }

    /// Records that the write-ahead log holds an entry for this mailbox. Later entries then describe only changes, and
    /// snapshots of the log include the mailbox.
    pub(in crate::resource) fn mark_stored(&self) {
        self.is_stored.store(true, Ordering::Relaxed);
    }

    /// Captures the mailbox's state for a snapshot of the write-ahead log, as a closure that writes out the state
    /// later. Returns `None` if the mailbox has never been written to the log.
    ///
    /// `taken` has the last consumed sequence number of each sender. `messages` are the unconsumed messages that this
    /// node sent.
    pub(in crate::resource) fn snapshot(
        &self,
        taken: Watermarks,
        messages: StoredMessages,
    ) -> Option<ChangeEmitter> {
        let name = self
            .is_stored
            .load(Ordering::Relaxed)
            .then(|| self.name.clone())?;
        Some(Box::new(move |to| {
            let mut whole = MailboxDelta(Entry::entries(&name, true));
            for (&sender, &number) in &taken {
                whole.taken(sender, number);
                whole.0.emit_if_full(to);
            }
            for (sender, messages) in messages {
                let first = taken.get(&sender).map_or(1, |last| last + 1);
                for (number, message) in (first..).zip(messages) {
                    whole.sent(sender, number, &message);
                    whole.0.emit_if_full(to);
                }
            }
            whole.0.into_emitter()(to);
        }))
    }

    /// Closes the mailbox's storage. The write-ahead log takes over the mailbox's final state, so that the mailbox can
    /// later be reopened under the same name.
    pub(in crate::resource) fn release(&self, taken: Watermarks, messages: StoredMessages) {
        self.wal.release(&self.name, || {
            self.snapshot(taken, messages)
                .map(ResourceContent::from_emitter)
        });
    }
}

impl MailboxDelta {
    /// Records that the local `sender` has sent the message with sequence number `number`.
    pub(in crate::resource) fn sent(&mut self, sender: u64, number: u64, message: &[u8]) {
        self.0.add(&(sender, number), Some(message));
    }

    /// Records in this log entry that the mailbox's messages from `sender` have been consumed, up to and including
    /// sequence number `number`.
    pub(in crate::resource) fn taken(&mut self, sender: u64, number: u64) {
        self.0.add(&(sender, number), None);
    }

    pub(in crate::resource) fn into_entry(self) -> Entry {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outdated_watermark_is_ignored() {
        let mut delta = MailboxDelta(Entry::entries(&"net to 1".into(), true));
        delta.taken(LOCAL_SENDER, 5);
        delta.taken(LOCAL_SENDER, 3);
        delta.sent(LOCAL_SENDER, 6, b"six");

        let content = ResourceContent::whole(&delta.into_entry());
        let recovered = RecoveredMailbox::read(&content).unwrap();
        assert_eq!(recovered.taken[&LOCAL_SENDER], 5);
        assert_eq!(recovered.messages[&LOCAL_SENDER], [&b"six"[..]]);
    }
}
