//! The inference of the faults that a link's queues have suffered, from the messages that its receiver reads.
//!
//! A macro loses a message when it is written, and a crash loses those in transit. Following each such choice
//! would take exponential time, so this module makes the choice only when a read needs it.
//!
//! An *inbox* is a function from each sender to the non-empty sequence of its messages. Two facts are not observed:
//!
//! * **Losses.** A message stays in transit until the receiver reads a later message of the same sender.
//! * **Senders.** If several senders have an equal message in transit, a read may have taken any of them. Each choice is
//!   an [`Explanation`], and later reads rule out the wrong ones.
//!
//! The same holds for the messages that a durable link loses or repeats with a disk, which a [`History`] follows.
//!
//! Each explanation is therefore a state that the model reaches with the same reads and writes, if its budgets allow
//! enough losses.

use std::collections::{BTreeMap, BTreeSet};

use mpcal_values::operators::value_at;
use mpcal_values::{Seq, Value};

use super::function;
use super::ghost::edit;
use super::history::History;

/// The maximum number of explanations that are kept for one receiver. Those with the fewest losses are kept.
const MAX_EXPLANATIONS: usize = 64;

/// The messages of one sender that a link with unobserved faults can deliver next.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Delivery {
    /// Only the oldest message, until a node loses its disk.
    Durable,
    /// Any message, which implies that the earlier ones were lost.
    Lossy,
    /// Any message, while the earlier ones stay in transit.
    Unordered,
}

/// A value of an inbox, or of another macro's `$variable`, that agrees with all reads and writes so far.
#[derive(Clone)]
pub(super) struct Explanation {
    pub(super) value: Value,
    /// The number of messages that the explanation assumes to be lost, repeated or overtaken.
    loss_count: usize,
    /// The history of each sender, if the link is durable.
    histories: BTreeMap<Value, History>,
}

impl Explanation {
    pub(super) fn new(value: Value) -> Self {
        Self {
            value,
            loss_count: 0,
            histories: BTreeMap::new(),
        }
    }

    /// Notes that a durable link has lost the disk of `node`, which is a list of process ids. `is_receiver` is `true`
    /// if that node holds the inbox.
    pub(super) fn lose_disk(&mut self, node: &[Value], is_receiver: bool) {
        if is_receiver {
            self.histories.retain(|sender, _| !node.contains(sender));
            self.histories.values_mut().for_each(History::lose_receiver);
        } else {
            for sender in node {
                let length = self.queue(sender).len();
                self.histories
                    .entry(sender.clone())
                    .or_default()
                    .lose_sender(length);
            }
        }
    }

    /// Returns the inbox without the messages whose senders have lost their disks, or `None` if it has none.
    pub(super) fn without_late(&self) -> Option<Value> {
        let mut inbox = self.value.clone();
        for (sender, history) in &self.histories {
            let queue = self.queue(sender);
            set_queue(
                &mut inbox,
                sender,
                queue.part(history.late_count(), queue.len()),
            );
        }
        (inbox != self.value).then_some(inbox)
    }

    fn queue(&self, sender: &Value) -> Seq<Value> {
        match value_at(&self.value, sender) {
            Ok(Value::Seq(queue)) => queue.clone(),
            _ => Seq::new(),
        }
    }

    /// Returns the explanations after a durable link has delivered a message that `is_same` accepts.
    fn receive_durable(&self, is_same: &dyn Fn(&Value) -> bool) -> Vec<Self> {
        let mut senders: BTreeSet<_> = function(&self.value).unwrap_or_default().keys().collect();
        senders.extend(self.histories.keys().cloned());

        let mut after = Vec::new();
        for sender in senders {
            let history = self.histories.get(&sender).cloned().unwrap_or_default();
            for read in history.reads(&self.queue(&sender), is_same) {
                let mut next = self.clone();
                set_queue(&mut next.value, &sender, read.queue);
                next.histories.insert(sender.clone(), read.history);
                next.loss_count += read.fault_count;
                after.push(next);
            }
        }
        after
    }
}

/// Replaces the messages of `sender` in `inbox`, which stores no empty queue.
fn set_queue(inbox: &mut Value, sender: &Value, queue: Seq<Value>) {
    edit(inbox, |queues| match queue.is_empty() {
        true => queues.remove(sender),
        false => queues.insert(sender.clone(), Value::Seq(queue)),
    });
}

/// Returns the explanations after the receiver has read a message that `is_same` accepts, with the most plausible one
/// first. The result is empty if no such message is in transit.
pub(super) fn receive(
    before: &[Explanation],
    is_same: &dyn Fn(&Value) -> bool,
    delivery: Delivery,
) -> Vec<Explanation> {
    let mut after = Vec::new();
    for explanation in before {
        if delivery == Delivery::Durable {
            after.extend(explanation.receive_durable(is_same));
            continue;
        }

        for (sender, queue) in function(&explanation.value).unwrap_or_default().iter() {
            let Value::Seq(queue) = queue else { continue };
            // Taking the oldest of equal messages leaves every later read possible.
            let Some(position) = queue.iter().position(is_same) else {
                continue;
            };
            let mut rest = if delivery == Delivery::Unordered {
                queue.part(0, position)
            } else {
                Seq::new()
            };
            rest.append(&queue.part(position + 1, queue.len()));

            let mut next = explanation.clone();
            set_queue(&mut next.value, &sender, rest);
            next.loss_count += position;
            after.push(next);
        }
    }

    let mut after = most_plausible(after);
    if delivery == Delivery::Unordered {
        // No choice can make a later read impossible.
        after.truncate(1);
    }
    after
}

/// Returns the distinct `explanations` with the fewest losses. Dropping the right one can leave a later read
/// unexplained, which fails the run as unchecked.
pub(super) fn most_plausible(mut explanations: Vec<Explanation>) -> Vec<Explanation> {
    explanations
        .sort_by(|one, other| (one.loss_count, &one.value).cmp(&(other.loss_count, &other.value)));
    explanations
        .dedup_by(|one, other| one.value == other.value && one.histories == other.histories);
    explanations.truncate(MAX_EXPLANATIONS);
    explanations
}

/// Returns `true` if two values are equal, apart from record fields that only one of them has.
pub(super) fn is_converted(sent: &Value, received: &Value) -> bool {
    let is_record = |value: &Value| matches!(value, Value::Function(f) if f.keys().all(|key| matches!(key, Value::Str(_))));
    match (sent, received) {
        (Value::Function(one), Value::Function(other)) => {
            let (fewer, more) = if one.len() <= other.len() {
                (one, other)
            } else {
                (other, one)
            };
            (one.len() == other.len() || is_record(sent) && is_record(received))
                && fewer.iter().all(|(key, value)| {
                    more.get(&key).is_some_and(|same| is_converted(value, same))
                })
        }
        (Value::Seq(one), Value::Seq(other)) => {
            one.len() == other.len()
                && one
                    .iter()
                    .zip(other.iter())
                    .all(|(one, other)| is_converted(one, other))
        }
        (Value::Set(one), Value::Set(other)) => {
            one.len() == other.len()
                && one
                    .iter()
                    .all(|one| other.iter().any(|other| is_converted(one, other)))
        }
        _ => sent == received,
    }
}
