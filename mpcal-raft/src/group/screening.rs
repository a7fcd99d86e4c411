//! The inspection of a peer's message before the Raft server gets it.
//!
//! A node that returns to a group has the same id, but a new disk identity. The model counts a vote or an
//! acknowledgement only from the disk that the configuration names, so the new replica never stands in for the old one.
//! But the model also halts a server that a peer knows by another disk, which is wrong if that peer merely lags.

use std::io::{self, Write};
use std::sync::Arc;

use mpcal_runtime::host;

use super::Group;
use crate::control::demotion::{Demotion, DEMOTE};
use crate::model::{Configuration, Envelope, Message, Order, NOBODY, REMOVE};
use crate::parts::link::RaftEnvelope;

impl Group {
    /// Returns the envelope for the server, or `None` if it is dropped or has been handled.
    pub(crate) fn screen(&self, mut envelope: Envelope) -> Option<Envelope> {
        let disk = self.storage.identity.load().disk;
        let is_foreign = envelope.is_foreign_to(self.settled.inspect(|now| now.cluster));
        let is_unbound = envelope.your_disk == 0;

        if !is_unbound && envelope.your_disk != disk && self.is_former_disk(envelope.your_disk) {
            // A member that lags must be heard, or this replica could neither win its vote nor bring it up to date.
            let is_bound = self.disk_of(self.settings.id) == Some(disk);
            if is_foreign || !is_bound || !self.is_from_member(&envelope) {
                self.warn_if_still_member(&envelope.message);
                return None;
            }
            envelope.your_disk = 0;
            envelope.your_index = 0;
        }
        if is_foreign {
            return Some(envelope);
        }

        if let Message::Standing {
            from,
            configuration,
            ..
        } = &envelope.message
        {
            if self.is_from_member(&envelope) {
                self.control.answers.send_if_modified(|answers| {
                    answers.insert(*from, host::now());
                    true
                });
            }
            if let Some(order) = self.readmission(configuration) {
                // Only a running call adds the node again, or an abandoned one could undo a later removal.
                if Arc::strong_count(&self.control.self_demotions) > 1 {
                    self.send_order(*from, order);
                }
                return None;
            }
        } else if let Message::Propose { order, .. } = &envelope.message {
            if order.operation.as_str() == DEMOTE {
                self.start_demotion(order.base.saturating_neg());
                return None;
            }
        } else if is_unbound && matches!(envelope.message, Message::AppendEntries { .. }) {
            if let Some(demotion) = &mut *self.control.demotion.lock() {
                demotion.is_readmitted = true;
            }
        }
        Some(envelope)
    }

    /// Returns the disk of the member `id`, which is 0 until a leader has reached it.
    pub(crate) fn disk_of(&self, id: i64) -> Option<i64> {
        self.configuration
            .inspect(|now| now.members.get(&id).map(|member| member.disk))
    }

    pub(crate) fn send_order(&self, to: i64, order: Order) {
        let from = self.settings.id;
        self.control.send(
            to,
            Message::Propose {
                from,
                term: 0,
                order,
            },
        );
    }

    /// Returns `true` if this node may have given up `disk` on purpose: by a deletion, a removal or a recovery.
    fn is_former_disk(&self, disk: i64) -> bool {
        self.storage.was_erased.load()
            || self
                .configuration
                .inspect(|now| now.retired.contains(&disk))
    }

    /// Warns once if `message`, which is meant for a former disk, shows that this empty replica would wait forever.
    fn warn_if_still_member(&self, message: &Message) {
        if matches!(message, Message::AppendEntries { .. }) && self.storage.is_empty() {
            self.control.deletion_warning.call_once(|| {
                let id = self.settings.id;
                let warning = format!(
                    "the leader still counts on the deleted replica of node {id}: remove the node, and add it again"
                );
                tracing::warn!(group = self.name, "{warning}");
                if !tracing::dispatcher::has_been_set() {
                    let _ = writeln!(io::stderr(), "group `{}`: {warning}", self.name);
                }
            });
        }
    }

    fn is_from_member(&self, envelope: &Envelope) -> bool {
        let known = self.disk_of(*envelope.message.from());
        known.is_some_and(|disk| [0, envelope.disk].contains(&disk))
    }

    /// Asks the leader to remove this replica from the configuration `base`.
    fn start_demotion(&self, base: i64) {
        let id = self.settings.id;
        let leader = self.leader.load();
        let configuration = self.configuration.load();
        let Some(member) = configuration.members.get(&id) else {
            return;
        };

        // A leader that applies its own removal halts, and a member without a disk is not told of its removal.
        if configuration.index != base || [NOBODY, id].contains(&leader) || member.disk == 0 {
            return;
        }

        let mut slot = self.control.demotion.lock();
        slot.take_if(|demotion| demotion.base != base);
        let demotion = slot.get_or_insert_with(|| Demotion::new(base, member.details.clone()));
        demotion.requested_at = host::now();

        let removal = Order {
            operation: REMOVE,
            server: id,
            details: "".into(),
            base,
        };
        self.send_order(leader, removal);
    }

    /// Returns the order that completes this replica's demotion, if a peer's configuration shows its first half.
    fn readmission(&self, theirs: &Configuration) -> Option<Order> {
        let id = self.settings.id;
        if theirs.members.get(&id).is_some() {
            return None;
        }

        // Without these limits, an abandoned demotion would hide a later removal.
        let ours = self.configuration.load();
        let mut slot = self.control.demotion.lock();
        slot.take_if(|demotion| {
            let is_superseded = ours.index > demotion.base && ours.members.get(&id).is_some();
            is_superseded || host::now() - demotion.requested_at > self.settings.request_timeout
        });

        let demotion = slot
            .as_mut()
            .filter(|demotion| theirs.index > demotion.base)?;
        demotion.readmission(id, theirs.index)
    }
}
