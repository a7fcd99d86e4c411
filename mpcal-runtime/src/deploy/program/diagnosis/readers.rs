//! The search for processes that hold up a cluster by not reading their messages.
//!
//! Unread messages alone are no fault, because many models leave late replies in an inbox. They are one if senders have
//! run out of room, or if they are requests that their reader cannot get to.

use std::collections::BTreeSet;

use super::Diagnosis;
use crate::deploy::report::{NodeReport, ProcessReport, QueueReport, UnreadReport};
use crate::exec::probe::Activity;
use crate::health::DropCause;

/// The number of readers that are named. A fault of the model may affect every shard.
const MAX_READERS: usize = 8;

/// A process with one of its stalled inboxes.
#[derive(Clone, Copy)]
struct Reader<'r> {
    node: &'r NodeReport,
    process: &'r ProcessReport,
    inbox: &'r UnreadReport,
}

impl Diagnosis {
    /// Returns a line for each process that holds up messages, except for those that only wait for such a process.
    pub(super) fn stalled_readers(&self) -> Vec<String> {
        let overflowing = self.overflowing_inboxes();
        let mut readers = Vec::new();
        for node in self.reports() {
            for process in &node.processes {
                let reader = |inbox| Reader {
                    node,
                    process,
                    inbox,
                };
                let is_fault =
                    |it: &Reader<'_>| overflowing.contains(&it.name()) || self.ignores_requests(it);
                readers.extend(process.unread.iter().map(reader).find(is_fault));
            }
        }

        // Backpressure stops each sender in turn. Only in a cycle are all of them to blame.
        let is_origin = |reader: &Reader<'_>| reader.process.blocked_sends.is_empty();
        if readers.iter().any(is_origin) {
            readers.retain(is_origin);
        }

        let named = readers.iter().take(MAX_READERS);
        let mut lines: Vec<_> = named.map(|reader| reader.describe()).collect();
        if readers.len() > MAX_READERS {
            let count = readers.len() - MAX_READERS;
            lines.push(format!("{count} more processes do not read their messages"));
        }
        lines
    }

    /// Returns the names of the inboxes for which senders have no room.
    fn overflowing_inboxes(&self) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        for report in self.reports() {
            for queue in &report.queues {
                // A lossy link drops messages instead of blocking their sender.
                let drops = DropCause::FullInbox.subject(&queue.link);
                let is_dropping = || report.problems.iter().any(|it| it.subject == drops);
                if (queue.full && queue.stalled) || (queue.to.is_none() && is_dropping()) {
                    names.insert(format!("{}[{}]", queue.link, queue.receiver()));
                }
            }
        }

        let blocked = self.processes().flat_map(|it| &it.blocked_sends);
        names.extend(blocked.cloned());
        names
    }

    /// Returns `true` if `reader` is caught in a step, or waits for other processes while requests lie in its inbox.
    fn ignores_requests(&self, reader: &Reader<'_>) -> bool {
        let Reader { process, inbox, .. } = reader;
        let has_requests =
            inbox.is_upstream || (inbox.is_rejected && self.has_front_waiting(inbox));
        process.activity == Activity::Committing || (process.waits_for_processes && has_requests)
    }

    /// Returns `true` if a front has sent one of the messages in `inbox`, which may hold both requests and replies.
    fn has_front_waiting(&self, inbox: &UnreadReport) -> bool {
        let is_its_outbox = |queue: &&QueueReport| {
            queue.stalled && queue.link == inbox.link && queue.receiver() == inbox.mailbox
        };
        let is_from_front = |report: &NodeReport, queue: &QueueReport| {
            let id = queue.sender().map(|id| format!("({id})"));
            let may_be_sender =
                |it: &&ProcessReport| id.as_ref().is_none_or(|id| it.process.ends_with(id));
            let mut senders = report.processes.iter().filter(may_be_sender).peekable();
            senders.peek().is_some() && senders.all(|sender| sender.is_front)
        };

        self.reports().any(|report| {
            let mut outboxes = report.queues.iter().filter(is_its_outbox);
            outboxes.any(|queue| is_from_front(report, queue))
        })
    }
}

impl Reader<'_> {
    /// Returns the name of the inbox, such as `net[2]`.
    fn name(&self) -> String {
        format!("{}[{}]", self.inbox.link, self.inbox.mailbox)
    }

    fn describe(&self) -> String {
        let ProcessReport {
            process,
            shard,
            activity,
            label,
            waits,
            ..
        } = self.process;
        let UnreadReport {
            messages, seconds, ..
        } = self.inbox;

        let mut place = format!("on `{}`", self.node.node);
        if *shard > 0 {
            place += &format!(" in shard {shard}");
        }
        let mut state = crate::deploy::status::describe(*activity).to_owned();
        if let Some(label) = label {
            state += &format!(" at {label}");
        }
        if !waits.is_empty() {
            state += &format!(": {}", waits.join(", or "));
        }

        format!(
            "{process} {place} has read nothing from `{}` for {seconds} s, with {messages} unread. It {state}",
            self.name()
        )
    }
}
