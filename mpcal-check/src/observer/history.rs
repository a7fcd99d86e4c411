//! The messages of one sender that a durable link may repeat or lose if one of its ends loses its disk.
//!
//! The observer sees neither acknowledgements nor the network, so a loss changes no queue at first. It only allows further
//! reads, and the read that really occurs then tells what the loss has done. Until then, the queue has a value that the
//! checker's `NodeLosesDisk` can lead to as well.

use mpcal_values::{Seq, Value};

/// The most messages that are remembered. If more are repeated, the link's value becomes unknown.
const MAX_REPEATED: usize = 64;

/// The past of one queue of a durable link.
#[derive(Clone, Default, PartialEq)]
pub(super) struct History {
    /// The latest messages that the receiver has read, oldest first.
    read: Seq<Value>,
    /// `true` if the receiver has lost its disk since it last read from this queue.
    may_repeat: bool,
    /// The positions in the queue at which the messages of a new log of the sender begin, in ascending order. Each such
    /// message can overtake all earlier ones, which may never arrive.
    new_logs: Vec<usize>,
}

/// One way in which a queue can deliver a message.
pub(super) struct Read {
    pub(super) queue: Seq<Value>,
    pub(super) history: History,
    /// The number of messages that this way repeats or overtakes.
    pub(super) fault_count: usize,
}

impl History {
    pub(super) fn lose_receiver(&mut self) {
        self.may_repeat = true;
    }

    /// Notes that the sender has lost its disk while the queue had `length` messages.
    pub(super) fn lose_sender(&mut self, length: usize) {
        if length > self.late_count() {
            self.new_logs.push(length);
        }
    }

    /// Returns the number of the queue's oldest messages that come from lost logs.
    pub(super) fn late_count(&self) -> usize {
        self.new_logs.last().copied().unwrap_or(0)
    }

    /// Returns each way in which `queue` can deliver a message that `is_same` accepts.
    pub(super) fn reads(&self, queue: &Seq<Value>, is_same: &dyn Fn(&Value) -> bool) -> Vec<Read> {
        let heads = std::iter::once(0).chain(self.new_logs.iter().copied());
        let mut reads: Vec<_> = heads
            .filter(|position| queue.iter().nth(*position).is_some_and(is_same))
            .map(|position| self.take(queue, position))
            .collect();

        if self.may_repeat {
            let repeated = self
                .read
                .iter()
                .enumerate()
                .filter(|(_, message)| is_same(message));
            reads.extend(repeated.map(|(position, _)| self.repeat(queue, position)));
        }
        reads
    }

    /// Returns the read of the message at `position` of `queue`.
    fn take(&self, queue: &Seq<Value>, position: usize) -> Read {
        let mut rest = queue.part(0, position);
        rest.append(&queue.part(position + 1, queue.len()));

        let mut read = self.read.clone();
        read.append(&queue.part(position, position + 1));
        if read.len() > MAX_REPEATED {
            read.pop_front();
        }

        let shifted = self
            .new_logs
            .iter()
            .map(|start| start - usize::from(*start > position));
        let mut new_logs: Vec<_> = shifted.filter(|start| *start > 0).collect();
        new_logs.dedup();

        Read {
            queue: rest,
            history: Self {
                read,
                may_repeat: false,
                new_logs,
            },
            fault_count: position,
        }
    }

    /// Returns the read of the message at `position` among those read before, which all later ones follow again.
    fn repeat(&self, queue: &Seq<Value>, position: usize) -> Read {
        let mut rest = self.read.part(position + 1, self.read.len());
        let following_count = rest.len();
        rest.append(queue);

        // The repeated messages need not be from the same log as the oldest unread one.
        let starts = self
            .new_logs
            .first()
            .map(|_| 0)
            .into_iter()
            .chain(self.new_logs.iter().copied());
        let shifted = starts.map(|start| start + following_count);
        Read {
            queue: rest,
            history: Self {
                read: self.read.part(0, position + 1),
                may_repeat: false,
                new_logs: shifted.filter(|start| *start > 0).collect(),
            },
            fault_count: following_count + 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the history and the queue after `received`, or `None` if the link cannot deliver those messages.
    fn receive(mut history: History, queue: &[i64], received: &[i64]) -> Option<(History, String)> {
        let mut queue: Seq<_> = queue.iter().copied().map(Value::Int).collect();
        for message in received {
            let read = history
                .reads(&queue, &|sent| *sent == Value::Int(*message))
                .pop()?;
            (history, queue) = (read.history, read.queue);
        }
        Some((history, Value::Seq(queue).to_string()))
    }

    #[test]
    fn a_receiver_without_its_disk_can_read_its_latest_messages_again() {
        let (mut history, _) = receive(History::default(), &[1, 2, 3], &[1, 2, 3]).unwrap();
        assert!(receive(history.clone(), &[4], &[3]).is_none());

        history.lose_receiver();
        assert_eq!(receive(history.clone(), &[4], &[2]).unwrap().1, "<<3, 4>>");
        assert_eq!(receive(history.clone(), &[4], &[4]).unwrap().1, "<<>>");
        assert!(receive(history.clone(), &[4], &[2, 4]).is_none());
        assert!(receive(history, &[4], &[4, 3]).is_none());
    }

    #[test]
    fn a_sender_without_its_disk_can_overtake_its_earlier_messages() {
        let mut history = History::default();
        assert!(receive(history.clone(), &[1, 2, 3, 4], &[3]).is_none());

        history.lose_sender(2);
        let after = |received| receive(history.clone(), &[1, 2, 3, 4], received);
        assert_eq!(after(&[3, 1, 4]).unwrap().1, "<<2>>");
        assert!(after(&[2]).is_none());
        assert!(after(&[1, 4]).is_none());
    }
}
