//! The messages in transit to one receiver of a standard link, as its sends and receives determine them.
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

use mpcal_compiler::trees::Standard;
use mpcal_values::operators::value_at;
use mpcal_values::{Seq, Value};

use super::function;
use super::ghost::edit;
use super::history::History;

/// The maximum number of explanations that are kept for one receiver. Those with the fewest losses are kept.
const MAX_EXPLANATIONS: usize = 64;

/// The messages of one sender that a link can deliver next.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Delivery {
    /// Only the oldest message.
    Exact,
    /// Only the oldest message, until a node loses its disk.
    Durable,
    /// Any message, which implies that the earlier ones were lost.
    Lossy,
    /// Any message, even repeatedly.
    Unordered,
}

impl Delivery {
    /// Returns the delivery of a standard macro, or `None` if the macro is not a link.
    pub(super) fn of(standard: Standard) -> Option<Self> {
        match standard {
            Standard::ReliableLink | Standard::BoundedLink => Some(Self::Exact),
            Standard::DurableLink => Some(Self::Durable),
            Standard::LossyLink => Some(Self::Lossy),
            Standard::ReorderingLink => Some(Self::Unordered),
            _ => None,
        }
    }
}

/// An inbox that agrees with all sends and receives so far.
#[derive(Clone)]
pub(super) struct Explanation {
    pub(super) inbox: Value,
    /// The number of messages that the explanation assumes to be lost, repeated or overtaken.
    loss_count: usize,
    /// The history of each sender, if the link is durable.
    histories: BTreeMap<Value, History>,
}

impl Explanation {
    pub(super) fn new(inbox: Value) -> Self {
        Self {
            inbox,
            loss_count: 0,
            histories: BTreeMap::new(),
        }
    }

    /// Applies the loss of the disk of `node`, which is a list of process ids. `is_receiver` is `true` if that node holds
    /// the inbox.
    pub(super) fn lose_disk(&mut self, node: &[Value], is_receiver: bool, delivery: Delivery) {
        if is_receiver {
            edit(&mut self.inbox, |queues| {
                node.iter().for_each(|sender| queues.remove(sender))
            });
            self.histories.retain(|sender, _| !node.contains(sender));
            self.histories.values_mut().for_each(History::lose_receiver);
        } else if delivery == Delivery::Durable {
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
        let mut inbox = self.inbox.clone();
        for (sender, history) in &self.histories {
            let queue = self.queue(sender);
            set_queue(
                &mut inbox,
                sender,
                queue.part(history.late_count(), queue.len()),
            );
        }
        (inbox != self.inbox).then_some(inbox)
    }

    fn queue(&self, sender: &Value) -> Seq<Value> {
        match value_at(&self.inbox, sender) {
            Ok(Value::Seq(queue)) => queue.clone(),
            _ => Seq::new(),
        }
    }

    /// Returns the explanations after a durable link has delivered a message that `is_same` accepts.
    fn receive_durable(&self, is_same: &dyn Fn(&Value) -> bool) -> Vec<Self> {
        let mut senders: BTreeSet<_> = function(&self.inbox).unwrap_or_default().keys().collect();
        senders.extend(self.histories.keys().cloned());

        let mut after = Vec::new();
        for sender in senders {
            let history = self.histories.get(&sender).cloned().unwrap_or_default();
            for read in history.reads(&self.queue(&sender), is_same) {
                let mut next = self.clone();
                set_queue(&mut next.inbox, &sender, read.queue);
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

pub(super) fn send(inbox: &mut Value, sender: &Value, message: &Value) {
    edit(inbox, |queues| match queues.get_mut(sender) {
        Some(Value::Seq(queue)) => queue.push(message.clone()),
        _ => queues.insert(
            sender.clone(),
            Value::Seq([message.clone()].into_iter().collect()),
        ),
    });
}

/// Returns the explanations after the receiver has read `message`, with the most plausible one first. The result is
/// empty if the link cannot deliver the message.
///
/// If `has_upgrades` is `true`, the message may have other fields than the one that was sent.
pub(super) fn receive(
    before: &[Explanation],
    message: &Value,
    delivery: Delivery,
    has_upgrades: bool,
) -> Vec<Explanation> {
    let is_same = |sent: &Value| sent == message || has_upgrades && is_converted(sent, message);
    let mut after = Vec::new();
    for explanation in before {
        if delivery == Delivery::Durable {
            after.extend(explanation.receive_durable(&is_same));
            continue;
        }

        let Explanation {
            inbox, loss_count, ..
        } = explanation;
        for (sender, queue) in function(inbox).unwrap_or_default().iter() {
            let Value::Seq(queue) = queue else { continue };
            let reach = if delivery == Delivery::Exact {
                1
            } else {
                queue.len()
            };
            // Taking the oldest of equal messages leaves every later read possible.
            let Some(position) = queue.iter().take(reach).position(is_same) else {
                continue;
            };
            let mut rest = if delivery == Delivery::Unordered {
                queue.part(0, position)
            } else {
                Seq::new()
            };
            rest.append(&queue.part(position + 1, queue.len()));
            let mut inbox = inbox.clone();
            set_queue(&mut inbox, &sender, rest);
            after.push(Explanation {
                loss_count: loss_count + position,
                ..Explanation::new(inbox)
            });
        }
    }
    after.sort_by(|one, other| (one.loss_count, &one.inbox).cmp(&(other.loss_count, &other.inbox)));
    after.dedup_by(|one, other| one.inbox == other.inbox && one.histories == other.histories);
    if delivery != Delivery::Unordered {
        after.truncate(MAX_EXPLANATIONS);
        return after;
    }
    // No choice can make a later read impossible. A message that is not in transit is a duplicate.
    after
        .into_iter()
        .chain(before.iter().cloned())
        .take(1)
        .collect()
}

/// Returns `true` if two values are equal, apart from record fields that only one of them has.
fn is_converted(sent: &Value, received: &Value) -> bool {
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

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends each `(sender, message)`, receives `received`, and returns the possible inboxes.
    fn inboxes(delivery: Delivery, sent: &[(i64, i64)], received: &[i64]) -> Vec<String> {
        let mut inbox = Value::Seq(Seq::new());
        sent.iter().for_each(|(sender, message)| {
            send(&mut inbox, &Value::Int(*sender), &Value::Int(*message))
        });
        let read = |before: Vec<_>, message: &i64| {
            receive(&before, &Value::Int(*message), delivery, false)
        };
        received
            .iter()
            .fold(vec![Explanation::new(inbox)], read)
            .iter()
            .map(|after| after.inbox.to_string())
            .collect()
    }

    #[test]
    fn a_later_read_tells_which_sender_an_equal_message_came_from() {
        let sent = [(1, 7), (1, 8), (2, 7), (2, 9)];
        assert_eq!(inboxes(Delivery::Exact, &sent, &[7]).len(), 2);
        assert_eq!(inboxes(Delivery::Exact, &sent, &[7, 9]), ["<<<<7, 8>>>>"]);
        assert!(inboxes(Delivery::Exact, &sent, &[9]).is_empty());
    }

    #[test]
    fn a_read_reveals_the_losses_before_it_unless_the_link_reorders() {
        let sent = [(1, 7), (1, 8), (1, 9)];
        assert_eq!(inboxes(Delivery::Lossy, &sent, &[8]), ["<<<<9>>>>"]);
        assert!(inboxes(Delivery::Lossy, &sent, &[8, 7]).is_empty());
        assert_eq!(
            inboxes(Delivery::Unordered, &sent, &[8, 8]),
            ["<<<<7, 9>>>>"]
        );
    }
}
