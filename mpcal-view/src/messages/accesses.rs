//! Candidates from reads and writes alone, for step logs and simulations.
//!
//! A write sends its value, and a later read of an equal value at the same index receives it. The two may use different
//! parameters, so parameter names are not compared.

use mpcal_values::Value;

use super::Ledger;
use crate::document::{LaneId, Step};
use crate::value::{entries, is_record};

impl Ledger {
    pub(crate) fn follow_accesses(&mut self, index: usize, step: &Step) {
        let Some(lane) = step.lane else { return };
        // Timers and failure detectors read and write booleans.
        for access in step
            .accesses
            .iter()
            .filter(|access| access.is_mapped && !matches!(access.value, Value::Bool(_)))
        {
            let value = &access.value;
            if !access.is_write {
                // A read may also yield a batch of messages.
                if !self.receive(value, &access.indices, (lane, index), &step.senders)
                    && matches!(value, Value::Seq(_))
                {
                    for (_, item) in entries(value)
                        .into_iter()
                        .filter(|(_, item)| is_record(item))
                    {
                        self.receive(item, &access.indices, (lane, index), &step.senders);
                    }
                }
                continue;
            }
            if matches!(value, Value::Seq(none) if none.is_empty()) && access.indices.is_empty() {
                continue;
            }
            let channel = self.channel(&access.parameter, false);
            let whole = self.send(
                channel,
                access.indices.clone(),
                value.clone(),
                (lane, index),
            );
            self.candidates[whole].is_posted = !access.indices.is_empty() && is_record(value);
            // The value may be a batch of messages for the receiver at the index.
            if let (Value::Seq(items), false) = (value, access.indices.is_empty()) {
                for item in items.iter() {
                    let channel = self.channel(&access.parameter, true);
                    self.send(channel, access.indices.clone(), item.clone(), (lane, index));
                }
            }
            // The value may be a function from receivers to messages.
            let parts = if access.indices.is_empty() {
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
                    self.send(channel, vec![key], part.clone(), (lane, index));
                }
            }
        }
    }

    /// Matches a read of `value` at `indices` with a write. Returns `false` if there is none.
    fn receive(
        &mut self,
        value: &Value,
        indices: &[Value],
        by: (LaneId, usize),
        senders: &[usize],
    ) -> bool {
        let Some(queues) = self.in_transit.get(value) else {
            return false;
        };
        let process_id = self.ids[by.0.0].as_slice();
        let address = if indices.is_empty() {
            process_id
        } else {
            indices
        };
        // A number without an address equals too many others by chance, unless the read has no index either.
        let fits = |path: &[Value]| path.is_empty() && (indices.is_empty() || is_record(value));
        let keys = || queues.keys();
        let key = keys()
            .find(|(_, path)| path == address)
            .or_else(|| keys().find(|(_, path)| fits(path)));
        // The position of a message in a batch is not an address.
        let in_batch = || {
            let is_batch = |channel: usize| self.channels[channel].is_entry && is_record(value);
            keys().find(|(channel, path)| {
                is_batch(*channel) && !self.processes.contains_key(&path[0])
            })
        };
        let Some(key) = key.or_else(in_batch).cloned() else {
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
        if let Some((sender, _)) = self.candidates[taken].sent {
            let latest = self.latest.entry((sender, key.0, key.1)).or_default();
            *latest = taken.max(*latest);
        }
        true
    }

    /// Removes the candidate in transit that one of the steps `senders` has sent, and returns its index.
    fn take_sent_by(
        &mut self,
        value: &Value,
        key: &(usize, Vec<Value>),
        senders: &[usize],
    ) -> Option<usize> {
        let queues = self.in_transit.get_mut(value)?;
        let queue = queues.get_mut(key)?;
        let sent = |index: &usize| self.candidates[*index].sent.map(|(_, step)| step);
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
            .map(|(sender, _)| (sender, candidate.channel, candidate.path.clone()));
        link.and_then(|link| self.latest.get(&link))
            .is_some_and(|latest| *latest > index)
    }

    /// Marks each candidate as lost that never arrived, although a later one on the same link did.
    pub(super) fn mark_overtaken(&mut self) {
        for index in 0..self.candidates.len() {
            if self.candidates[index].received.is_empty() && self.is_overtaken(index) {
                self.candidates[index].lost = self.candidates[index].sent.map(|(_, step)| step);
            }
        }
    }
}
