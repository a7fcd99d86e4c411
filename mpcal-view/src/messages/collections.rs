//! The elements that enter and leave the sequences, sets and bags inside a variable.
//!
//! TLA+ does not distinguish a queue from a function on `1..n`, or a bag from a function to integers. The value that a
//! mapping macro was given or has yielded resolves these ambiguities. Without it, the shape of the elements does.

use mpcal_values::{Seq, Value};

use crate::delta::{common_suffix, differs_in};
use crate::document::Access;
use crate::value::{entries, entry, is_record, is_scalar};

/// The largest change to a count in a bag that is taken for copies of a message.
const MAX_COPIES: i64 = 4;

/// The largest number of items that are recognized as inserted before an item of a queue. It keeps comparisons linear.
const MAX_INSERTED: usize = 64;

/// The kind of collection that holds an element.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Container {
    Queue,
    Set,
    Bag,
    /// A place for one record, which otherwise holds a scalar such as `Nil`.
    Slot,
}

pub(super) struct Element {
    /// The keys that lead from the variable to the collection.
    pub(super) path: Vec<Value>,
    pub(super) value: Value,
    pub(super) container: Container,
}

#[derive(Default)]
pub(super) struct Difference {
    pub(super) added: Vec<Element>,
    pub(super) removed: Vec<Element>,
}

/// Compares two versions of a variable. `access` is the access through a mapping macro that made the change.
pub(super) fn compare(old: &Value, new: &Value, access: Option<&Access>) -> Difference {
    let mut comparison = Comparison {
        access,
        path: Vec::new(),
        difference: Difference::default(),
    };
    comparison.values(old, new);
    comparison.difference
}

struct Comparison<'a> {
    access: Option<&'a Access>,
    path: Vec<Value>,
    difference: Difference,
}

impl Comparison<'_> {
    /// Returns `true` if the access reads or writes `value`, or broadcasts it.
    fn is_accessed(&self, value: &Value) -> bool {
        self.access.is_some_and(|access| access.value == *value) || self.is_broadcast(value)
    }

    fn is_broadcast(&self, value: &Value) -> bool {
        let broadcast = self
            .access
            .filter(|access| access.is_write && access.indices.is_empty());
        broadcast
            .zip(self.path.first())
            .is_some_and(|(write, to)| entry(&write.value, to) == Some(value))
    }

    fn push(&mut self, is_added: bool, value: &Value, container: Container) {
        let Difference { added, removed } = &mut self.difference;
        let list = if is_added { added } else { removed };
        list.push(Element {
            path: self.path.clone(),
            value: value.clone(),
            container,
        });
    }

    fn values(&mut self, old: &Value, new: &Value) {
        if old == new {
            return;
        }
        // A write that replaces a value is an assignment.
        let depth = self.path.len();
        if self.access.is_some_and(|access| {
            access.is_write && access.indices.len() == depth && access.value == *new
        }) {
            return;
        }
        match (old, new) {
            (Value::Set(old), Value::Set(new)) => {
                old.difference(new)
                    .iter()
                    .for_each(|element| self.push(false, element, Container::Set));
                new.difference(old)
                    .iter()
                    .for_each(|element| self.push(true, element, Container::Set));
            }
            (Value::Seq(_) | Value::Function(_), Value::Seq(_) | Value::Function(_))
                if self.bags(old, new) => {}
            (Value::Seq(old), Value::Seq(new))
                if old.len() != new.len() || is_rotation(old, new) =>
            {
                self.queues(old, new);
            }
            (Value::Seq(_) | Value::Function(_), Value::Seq(_) | Value::Function(_)) => {
                self.functions(old, new)
            }
            _ if is_scalar(old) && is_record(new) => self.push(true, new, Container::Slot),
            _ if is_record(old) && is_scalar(new) => self.push(false, old, Container::Slot),
            _ => {}
        }
    }

    /// Compares two functions as bags. Returns `false` if they are not bags.
    fn bags(&mut self, old: &Value, new: &Value) -> bool {
        // Without an access, only a bag of records or tuples is recognized, and that is never a sequence.
        if self.access.is_none() && matches!((old, new), (Value::Seq(_), Value::Seq(_))) {
            return false;
        }
        let count = |bag: &Value, key: &Value| match entry(bag, key) {
            None => Some(0),
            Some(Value::Int(count)) if *count >= 0 => Some(*count),
            Some(_) => None,
        };
        let only_old = entries(old)
            .into_iter()
            .filter(|(key, _)| entry(new, key).is_none());
        let mut changes = Vec::new();
        for (key, _) in entries(new).into_iter().chain(only_old) {
            let Some(change) = count(new, &key)
                .zip(count(old, &key))
                .map(|(new, old)| new - old)
            else {
                return false;
            };
            if change != 0 {
                let is_message = !is_scalar(&key) || (change.abs() == 1 && self.is_accessed(&key));
                if !is_message || change.abs() > MAX_COPIES {
                    return false;
                }
                changes.push((key, change));
            }
        }
        for (key, change) in &changes {
            (0..change.abs()).for_each(|_| self.push(*change > 0, key, Container::Bag));
        }
        !changes.is_empty()
    }

    fn queues(&mut self, old: &Seq<Value>, new: &Seq<Value>) {
        let prefix = old.common_prefix(new);
        let old = old.part(prefix, old.len());
        let new = new.part(prefix, new.len());
        let suffix = common_suffix(&old, &new);
        // The items that remain are in the same order in both versions.
        let mut rest: Vec<_> = new.iter().take(new.len() - suffix).collect();
        let mut next = 0;
        let mut added = Vec::new();
        for item in old.iter().take(old.len() - suffix) {
            match rest[next..]
                .iter()
                .take(MAX_INSERTED)
                .position(|kept| *kept == item)
            {
                Some(skipped) => {
                    added.extend_from_slice(&rest[next..next + skipped]);
                    next += skipped + 1;
                }
                None => self.push(false, item, Container::Queue),
            }
        }
        added.extend(rest.drain(next..));
        for item in added {
            self.push(true, item, Container::Queue);
        }
    }

    fn functions(&mut self, old: &Value, new: &Value) {
        for (key, before) in entries(old) {
            match entry(new, &key) {
                Some(after) => {
                    self.path.push(key);
                    self.values(before, after);
                    self.path.pop();
                }
                None => self.entry(false, key, before),
            }
        }
        for (key, after) in entries(new)
            .into_iter()
            .filter(|(key, _)| entry(old, key).is_none())
        {
            self.entry(true, key, after);
        }
    }

    /// Records the contents of a function's entry that appears or disappears.
    fn entry(&mut self, is_added: bool, key: Value, value: &Value) {
        self.path.push(key);
        match value {
            Value::Seq(queue) => queue
                .iter()
                .for_each(|item| self.push(is_added, item, Container::Queue)),
            Value::Set(set) => set
                .iter()
                .for_each(|element| self.push(is_added, element, Container::Set)),
            Value::Bool(_)
            | Value::Int(_)
            | Value::Str(_)
            | Value::Model(_)
            | Value::Function(_) => {}
        }
        self.path.pop();
    }
}

/// Returns `true` if `new` is the queue of records `old` without its first item, and with another at its end.
fn is_rotation(old: &Seq<Value>, new: &Seq<Value>) -> bool {
    let is_flat =
        |item: &Value| is_record(item) && entries(item).iter().all(|(_, field)| is_scalar(field));
    differs_in(old, new, 2)
        && old.iter().take(1).all(is_flat)
        && old.part(1, old.len()).common_prefix(new) + 1 == old.len()
}
