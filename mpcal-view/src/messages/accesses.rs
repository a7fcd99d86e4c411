//! Candidates from reads and writes alone, for step logs and simulations.
//!
//! A write sends its value, and a later read of an equal value at the same index receives it. The two may use different
//! parameters, so parameter names are not compared. Unless an access has a known protocol, a value's shape suggests
//! whether it is one message or several.

use mpcal_values::Value;

use super::{Event, Ledger, Mailbox};
use crate::document::{Access, Protocol, Step};
use crate::value::{entries, is_record};

impl Ledger {
    pub(crate) fn follow_accesses(&mut self, index: usize, step: &Step) {
        let Some(lane) = step.lane else { return };
        for access in step.accesses.iter().filter(|access| access.is_mapped) {
            let by = Event {
                lane,
                step: index,
                span: access.span,
            };
            match access.protocol {
                Protocol::Link | Protocol::Broadcast | Protocol::Batch => {
                    self.follow_link(access, by, &step.senders);
                }
                // Timers and failure detectors read and write booleans.
                Protocol::Unknown if !matches!(access.value, Value::Bool(_)) => {
                    self.follow_unknown(access, by, &step.senders);
                }
                Protocol::Unknown | Protocol::External => {}
            }
        }
    }

    fn follow_link(&mut self, access: &Access, by: Event, senders: &[usize]) {
        let Some(posted) = access.posted() else {
            self.receive(&access.value, &access.indices, by, senders);
            return;
        };
        let channel = self.channel(&access.parameter, false);
        for (inbox, values) in posted {
            for value in values {
                let sent = self.send(channel, inbox.clone(), value.clone(), by);
                self.candidates[sent].is_posted = true;
            }
        }
    }

    fn follow_unknown(&mut self, access: &Access, by: Event, senders: &[usize]) {
        let Access { indices, value, .. } = access;
        if !access.is_write {
            // A read may also yield a batch of messages.
            if !self.receive(value, indices, by, senders)
                && let Value::Seq(items) = value
            {
                for item in items.iter().filter(|item| is_record(item)) {
                    self.receive(item, indices, by, senders);
                }
            }
            return;
        }
        if matches!(value, Value::Seq(none) if none.is_empty()) && indices.is_empty() {
            return;
        }

        let channel = self.channel(&access.parameter, false);
        let whole = self.send(channel, indices.clone(), value.clone(), by);
        self.candidates[whole].is_posted = !indices.is_empty() && is_record(value);

        // The value may be a batch of messages for the receiver at the index.
        if let (Value::Seq(items), false) = (value, indices.is_empty()) {
            for item in items.iter() {
                let channel = self.channel(&access.parameter, true);
                self.send(channel, indices.clone(), item.clone(), by);
            }
        }

        // The value may be a function from receivers to messages.
        let parts = if indices.is_empty() {
            entries(value)
        } else {
            Vec::new()
        };
        if !is_record(value)
            || parts
                .iter()
                .all(|(key, _)| self.processes.contains_key(key))
        {
            for (key, part) in parts {
                let channel = self.channel(&access.parameter, true);
                self.send(channel, vec![key], part.clone(), by);
            }
        }
    }

    /// Matches a read of `value` at `indices` with a write. Returns `false` if there is none.
    fn receive(&mut self, value: &Value, indices: &[Value], by: Event, senders: &[usize]) -> bool {
        let Some(queues) = self.in_transit.get(value) else {
            return false;
        };
        let process_id = self.ids[by.lane.0].as_slice();
        let address = if indices.is_empty() {
            process_id
        } else {
            indices
        };
        let at = |path: &[Value]| {
            let mut keys = (0..self.channels.len()).map(|channel| (channel, path.to_vec()));
            keys.find(|key| queues.contains_key(key))
        };
        // A number without an address equals too many others by chance, unless the read has no index either.
        let key =
            at(address).or_else(|| at(&[]).filter(|_| indices.is_empty() || is_record(value)));
        // The position of a message in a batch is not an address.
        let in_batch = || {
            let batches = (0..self.channels.len())
                .filter(|channel| self.channels[*channel].is_entry && is_record(value));
            batches
                .flat_map(|channel| {
                    queues.range::<Mailbox, _>((channel, Vec::new())..(channel + 1, Vec::new()))
                })
                .map(|(key, _)| key)
                .find(|(_, path)| !self.processes.contains_key(&path[0]))
                .cloned()
        };
        let Some(key) = key.or_else(in_batch) else {
            return false;
        };
        let mut taken = self.take_sent_by(value, &key, senders);
        let is_known = taken.is_some();
        // Among equal messages, skip those that a later message of their sender has overtaken: they were lost.
        while let Some(oldest) = if is_known {
            None
        } else {
            self.take(value, &key)
        } {
            taken = Some(oldest);
            if !self.is_overtaken(oldest) {
                break;
            }
        }
        let Some(taken) = taken else { return false };
        self.candidates[taken].received.push(by);
        if let Some(send) = self.candidates[taken].sent {
            let latest = self.latest.entry((send.lane, key.0, key.1)).or_default();
            *latest = taken.max(*latest);
        }
        true
    }

    /// Removes the candidate in transit that one of the steps `senders` has sent, and returns its index.
    fn take_sent_by(&mut self, value: &Value, key: &Mailbox, senders: &[usize]) -> Option<usize> {
        let queues = self.in_transit.get_mut(value)?;
        let queue = queues.get_mut(key)?;
        let sent = |index: &usize| self.candidates[*index].sent.map(|send| send.step);
        let position = senders
            .iter()
            .find_map(|step| queue.binary_search_by_key(&Some(*step), sent).ok())?;
        let taken = queue.remove(position);
        if queue.is_empty() {
            queues.remove(key);
        }
        taken
    }

    fn is_overtaken(&self, index: usize) -> bool {
        let candidate = &self.candidates[index];
        let link = candidate
            .sent
            .map(|send| (send.lane, candidate.channel, candidate.path.clone()));
        link.and_then(|link| self.latest.get(&link))
            .is_some_and(|latest| *latest > index)
    }

    /// Marks each candidate as lost that never arrived, although a later one on the same link did.
    pub(super) fn mark_overtaken(&mut self) {
        for index in 0..self.candidates.len() {
            if self.candidates[index].received.is_empty() && self.is_overtaken(index) {
                self.candidates[index].lost = self.candidates[index].sent.map(|send| send.step);
            }
        }
    }
}
