//! Candidates from the changes to global variables, for behaviours of a model.
//!
//! A step sends the elements that it adds to a collection, and receives those that it removes. A write through a mapping
//! macro that adds nothing has lost its message.

use std::collections::HashMap;

use mpcal_values::Value;

use super::collections::{self, Container, Element};
use super::{Event, Ledger};
use crate::document::{Access, Protocol, Step, Variable, VariableId};
use crate::value::{entries, entry, is_record, is_scalar};

/// One change to a global variable, by a single access or by the rest of a step.
struct Update<'u> {
    channel: usize,
    old: &'u Value,
    new: &'u Value,
    /// The access through a mapping macro that made the change.
    access: Option<&'u Access>,
    by: Event,
    is_crash: bool,
}

impl Ledger {
    /// `before` has the value of each variable before the step.
    pub(crate) fn follow_states(
        &mut self,
        index: usize,
        step: &Step,
        variables: &[Variable],
        before: &[Option<Value>],
    ) {
        let id = step.lane.and_then(|lane| self.ids[lane.0].as_ref());
        self.links.follow(index, step, before, &self.processes, id);

        let Some(lane) = step.lane else { return };
        let event = |span| Event {
            lane,
            step: index,
            span,
        };
        let first_new = self.candidates.len();
        let effects = step
            .accesses
            .iter()
            .filter_map(|access| Some((access.effect.as_ref()?, Some(access))));
        let mut current: HashMap<VariableId, &Value> = HashMap::new();
        let mut received = Vec::new();
        for ((variable, new), access) in
            effects.chain(step.values.iter().map(|value| (value, None)))
        {
            if self.ignored.contains(variable) {
                continue;
            }
            let Variable {
                name, lane: None, ..
            } = &variables[variable.0]
            else {
                continue;
            };
            let Some(old) = current
                .insert(*variable, new)
                .or(before[variable.0].as_ref())
            else {
                continue;
            };
            let by = event(access.and_then(|access| access.span));
            let access = access.filter(|access| access.is_mapped);
            if access.is_some() || old != new {
                let channel = self.channel(name, false);
                let update = Update {
                    channel,
                    old,
                    new,
                    access,
                    by,
                    is_crash: step.is_crash,
                };
                self.update(&update, &mut received);
            }
        }
        // A message can be received without being removed, as from a set of all messages ever sent.
        let reads = step
            .accesses
            .iter()
            .filter(|access| access.is_mapped && !access.is_write)
            .filter(|read| read.protocol == Protocol::Unknown)
            .map(|read| (&read.value, read.span));
        for (value, span) in reads.chain(step.chosen.iter().map(|value| (value, None))) {
            if is_scalar(value)
                || received
                    .iter()
                    .any(|taken| self.candidates[*taken].value == *value)
            {
                continue;
            }
            let process_id = self.ids[lane.0].as_ref();
            let queues = self.in_transit.get(value).into_iter().flatten();
            let best =
                queues.max_by_key(|((_, path), _)| process_id.is_some_and(|id| path.contains(id)));
            let oldest = best
                .and_then(|(_, queue)| queue.front().copied())
                .filter(|oldest| *oldest < first_new);
            if let Some(candidate) = oldest.map(|oldest| &mut self.candidates[oldest])
                && candidate
                    .received
                    .iter()
                    .all(|receive| receive.lane != lane)
            {
                candidate.received.push(event(span));
            }
        }
    }

    /// Records the sends, receives and losses of an update. Appends the removed candidates to `taken`.
    fn update(&mut self, update: &Update<'_>, taken: &mut Vec<usize>) {
        let Update {
            channel,
            old,
            new,
            access,
            by,
            is_crash,
        } = *update;
        // A message is no evidence of a mailbox if others can read at its index, as in a log of slots.
        if let Some([.., index]) = access
            .filter(|access| !access.is_write)
            .map(|read| &read.indices[..])
        {
            let reads_collection = access.is_some_and(|read| !is_scalar(&read.value)) && old == new;
            if reads_collection
                && self.processes.contains_key(index)
                && self.ids[by.lane.0].as_ref() != Some(index)
            {
                self.shared.insert(channel);
            }
        }
        let mut difference = collections::compare(old, new, access);
        // A set of process ids, such as a set of votes, holds no messages.
        let is_message = |element: &Element| {
            let is_id = matches!(element.value, Value::Bool(_))
                || self.processes.contains_key(&element.value);
            element.container != Container::Set
                || !is_id
                || access.is_some_and(|access| access.value == element.value)
        };
        difference.added.retain(is_message);
        difference.removed.retain(is_message);
        let read = access
            .filter(|access| !access.is_write)
            .map(|access| &access.value);
        // A read that yields some of the removed messages has skipped the others.
        let skips = read.filter(|read| {
            difference
                .removed
                .iter()
                .any(|element| contains(read, &element.value))
        });
        for Element { path, value, .. } in difference.removed {
            let is_lost = is_crash
                || access.is_some_and(|access| access.is_write)
                || skips.is_some_and(|read| !contains(read, &value));
            let key = (channel, path);
            let index = self
                .take(&value, &key)
                .unwrap_or_else(|| self.add(channel, key.1, value, None));
            match is_lost {
                true => self.candidates[index].lost = Some(by.step),
                false => self.candidates[index].received.push(by),
            }
            taken.push(index);
        }
        let write = access.filter(|access| access.is_write);
        for (path, value) in write
            .map(|write| self.dropped(write, update, &difference.added))
            .unwrap_or_default()
        {
            let index = self.add(channel, path, value, Some(by));
            (
                self.candidates[index].lost,
                self.candidates[index].is_posted,
            ) = (Some(by.step), true);
        }
        for Element {
            path,
            value,
            container,
        } in difference.added
        {
            // A set or bag may instead be replicated data, which a macro derives from the written value.
            let is_written = |write: &Access| match write.indices.is_empty() {
                true => path.first().and_then(|to| entry(&write.value, to)) == Some(&value),
                false => write.value == value,
            };
            // A sequence that is never empty may instead be a history.
            let was_empty = || {
                path.iter()
                    .try_fold(old, entry)
                    .is_none_or(|queue| matches!(queue, Value::Seq(none) if none.is_empty()))
            };
            let is_posted =
                write.is_some_and(is_written) || (container == Container::Queue && was_empty());
            let index = self.send(channel, path, value, by);
            self.candidates[index].is_posted = is_posted;
        }
    }

    /// Returns the path and value of each message of `write` that is not among the `added` elements.
    fn dropped(
        &self,
        write: &Access,
        update: &Update<'_>,
        added: &[Element],
    ) -> Vec<(Vec<Value>, Value)> {
        let Access { indices, value, .. } = write;
        let is_added = |value: &Value| added.iter().any(|element| contains(&element.value, value));
        let is_unchanged = update.old == update.new;
        let Some(target) = indices.iter().try_fold(update.new, entry) else {
            return Vec::new();
        };
        let is_stored = target == value || matches!(target, Value::Set(set) if set.contains(value));
        // A merge into replicated data may change nothing.
        let is_merge = matches!((target, value), (Value::Set(_), Value::Set(_)));
        if is_stored
            || is_merge
            || is_scalar(target)
            || matches!(value, Value::Bool(_))
            || is_added(value)
        {
            return Vec::new();
        }
        let parts = entries(value);
        let is_address =
            |key: &Value| self.processes.contains_key(key) && entry(target, key).is_some();
        let is_broadcast = parts.iter().all(|(key, _)| is_address(key));
        let is_batch =
            matches!(value, Value::Seq(_)) && parts.iter().all(|(_, part)| is_record(part));
        let has_parts =
            matches!(value, Value::Seq(_) | Value::Function(_)) && (is_broadcast || is_batch);
        if !indices.is_empty() || !has_parts {
            return is_unchanged
                .then(|| (indices.clone(), value.clone()))
                .into_iter()
                .collect();
        }
        // If the variable has changed but holds no part, the macro transforms the messages beyond recognition.
        if !is_unchanged && !parts.iter().any(|(_, part)| is_added(part)) {
            return Vec::new();
        }
        let has_arrived = |key: &Value, part: &Value| {
            let is_there = |element: &&Element| !is_broadcast || element.path.first() == Some(key);
            added
                .iter()
                .filter(is_there)
                .any(|element| contains(&element.value, part))
                || entry(target, key)
                    .is_some_and(|value| matches!(value, Value::Set(set) if set.contains(part)))
        };
        let lost = parts
            .into_iter()
            .filter(|(key, part)| !has_arrived(key, part));
        lost.map(|(key, part)| {
            (
                is_broadcast.then_some(key).into_iter().collect(),
                part.clone(),
            )
        })
        .collect()
    }
}

/// Returns `true` if `part` is `whole` or occurs in it.
fn contains(whole: &Value, part: &Value) -> bool {
    whole == part
        || match whole {
            Value::Set(set) => set.iter().any(|element| contains(element, part)),
            _ => entries(whole)
                .iter()
                .any(|(_, inner)| contains(inner, part)),
        }
}
