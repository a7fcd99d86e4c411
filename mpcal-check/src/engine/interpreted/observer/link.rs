//! The messages in transit to one receiver of a standard link, as its sends and receives determine them.
//!
//! An *inbox* is a function from each sender to the non-empty sequence of its messages. Two facts are not observed:
//!
//! * **Losses.** A message stays in transit until the receiver reads a later message of the same sender.
//! * **Senders.** If several senders have an equal message in transit, a read may have taken any of them. Each choice is
//!   an [`Explanation`], and later reads rule out the wrong ones.
//!
//! Each explanation is therefore a state that the model reaches with the same reads and writes, if its budgets allow
//! enough losses.

use mpcal_compiler::trees::Standard;
use mpcal_values::{Seq, Value};

use super::function;
use super::ghost::edit;

/// The maximum number of explanations that are kept for one receiver. Those with the fewest losses are kept.
const MAX_EXPLANATIONS: usize = 64;

/// The messages of one sender that a link can deliver next.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Delivery {
    /// Only the oldest message.
    Exact,
    /// Any message, which implies that the earlier ones were lost.
    Lossy,
    /// Any message, even repeatedly.
    Unordered,
}

impl Delivery {
    /// Returns the delivery of a standard macro, or `None` if the macro is not a link.
    pub(super) fn of(standard: Standard) -> Option<Self> {
        match standard {
            Standard::ReliableLink | Standard::BoundedLink | Standard::DurableLink => {
                Some(Self::Exact)
            }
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
    /// The number of messages that the explanation assumes to be lost.
    loss_count: usize,
}

impl Explanation {
    pub(super) fn new(inbox: Value) -> Self {
        Self {
            inbox,
            loss_count: 0,
        }
    }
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
    for Explanation { inbox, loss_count } in before {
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
            edit(&mut inbox, |queues| match rest.is_empty() {
                true => queues.remove(&sender),
                false => queues.insert(sender, Value::Seq(rest)),
            });
            after.push(Explanation {
                inbox,
                loss_count: loss_count + position,
            });
        }
    }
    after.sort_by(|one, other| (one.loss_count, &one.inbox).cmp(&(other.loss_count, &other.inbox)));
    after.dedup_by(|one, other| one.inbox == other.inbox);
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
