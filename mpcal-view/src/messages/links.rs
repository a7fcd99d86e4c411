//! The messages on standard links, which need no inference.
//!
//! A link has an inbox at each index, and an inbox has one queue for each sender. [`Links`] mirrors these queues. A write
//! says which messages it sends, and its effect shows which of them the link has lost or duplicated. The effect of a read
//! shows whose message it has taken. Only a step without accesses, such as a crash or a step of a translation, is
//! followed by comparing each queue with its mirror.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use mpcal_values::{Seq, Value};

use super::caption;
use crate::document::{Access, LaneId, Message, Protocol, SpanId, Step, VariableId};
use crate::value::{Json, entries, entry, place};

/// The indices of an inbox, and the id of a sender.
type QueueKey = (Vec<Value>, Value);

/// The standard links of a run.
#[derive(Default)]
pub(crate) struct Links(Vec<Link>);

struct Link {
    variable: VariableId,
    name: String,
    index_count: usize,
    /// The set of `<<_, <<sender, indices…>>, messages>>` in which messages outlive the disk of their sender.
    late: Option<VariableId>,
    /// The processes that read the inboxes whose indices start with a key.
    readers: HashMap<Vec<Value>, BTreeSet<LaneId>>,
    queues: BTreeMap<QueueKey, Queue>,
}

/// The messages of one sender to one inbox. The lists have indices into `messages`, oldest first.
#[derive(Default)]
struct Queue {
    messages: Vec<Message>,
    unread: Vec<usize>,
    /// The received messages, which a crash of the receiver may repeat.
    read: Vec<usize>,
    /// The messages that a crash has removed from the queue, and that are not lost yet.
    late: Vec<usize>,
}

/// The step that is followed, with its run's processes.
#[derive(Clone, Copy)]
struct Context<'c> {
    index: usize,
    step: &'c Step,
    /// The lane of each process id.
    lanes: &'c HashMap<Value, LaneId>,
    /// The source text of the access that is followed, if any.
    span: Option<SpanId>,
    /// `true` if the messages that the process removes are lost instead of received.
    discards: bool,
    /// `true` if the step changes the link's set of late messages.
    moves_late_messages: bool,
}

impl Links {
    pub(crate) fn add(
        &mut self,
        variable: VariableId,
        name: &str,
        index_count: usize,
        late: Option<VariableId>,
    ) {
        self.0.push(Link {
            variable,
            name: name.to_owned(),
            index_count,
            late,
            readers: HashMap::new(),
            queues: BTreeMap::new(),
        });
    }

    pub(crate) fn add_reader(&mut self, variable: VariableId, indices: Vec<Value>, lane: LaneId) {
        if let Some(link) = self.0.iter_mut().find(|link| link.variable == variable) {
            link.readers.entry(indices).or_default().insert(lane);
        }
    }

    /// Follows the step with the number `index`. `before` has the value of each variable before it.
    pub(super) fn follow(
        &mut self,
        index: usize,
        step: &Step,
        before: &[Option<Value>],
        lanes: &HashMap<Value, LaneId>,
        sender: Option<&Value>,
    ) {
        let after = |variable: VariableId| {
            let written = step.values.iter().find(|(id, _)| *id == variable);
            written.map_or(before[variable.0].as_ref(), |(_, value)| Some(value))
        };

        for link in &mut self.0 {
            let late = link.late.and_then(after);
            let context = Context {
                index,
                step,
                lanes,
                span: None,
                discards: step.is_crash,
                moves_late_messages: link.late.is_some_and(|id| before[id.0].as_ref() != late),
            };

            let mut mirrored = before[link.variable.0].as_ref();
            for access in &step.accesses {
                if let Some((variable, effect)) = &access.effect
                    && *variable == link.variable
                {
                    link.access(context, access, effect, sender);
                    mirrored = Some(effect);
                }
            }

            let value = after(link.variable);
            let changed = value.filter(|_| value != mirrored);
            if let Some(value) = changed {
                link.compare(context, value, &[]);
            }
            if changed.is_some() || context.moves_late_messages {
                for (key, queue) in &mut link.queues {
                    queue.lose_all_but(late_messages(late, key), index);
                }
            }
        }
    }

    /// Returns the messages of all links. `lanes` has the lane of each process id.
    pub(super) fn messages(self, lanes: &HashMap<Value, LaneId>) -> Vec<Message> {
        let mut messages = Vec::new();
        for mut link in self.0 {
            let queues = std::mem::take(&mut link.queues);
            for ((inbox, _), queue) in &queues {
                let readers = link.readers.entry(inbox.clone()).or_default();
                readers.extend(queue.messages.iter().filter_map(|message| message.to));
            }

            for ((inbox, sender), queue) in queues {
                let owner = link.owner(&inbox, &sender, lanes);
                let channel = place(&link.name, &inbox);
                messages.extend(queue.messages.into_iter().map(|message| Message {
                    channel: channel.clone(),
                    to: message.to.or(owner),
                    ..message
                }));
            }
        }
        messages
    }
}

impl Link {
    /// Follows an `access` by the process `sender`, after which the link has the value `effect`.
    fn access(
        &mut self,
        context: Context<'_>,
        access: &Access,
        effect: &Value,
        sender: Option<&Value>,
    ) {
        // A process without the link's macro may receive by assignment, as a translation does, unless it crashes.
        let context = Context {
            span: access.span,
            discards: context.discards && access.protocol != Protocol::Link,
            ..context
        };
        let Some((posted, sender)) = access.posted().zip(sender) else {
            let depth = access.indices.len().min(self.index_count);
            return self.compare(context, effect, &access.indices[..depth]);
        };

        for (inbox, values) in posted {
            let key = (inbox, sender.clone());
            let stored = queue_at(effect, &key);
            let queue = self.queues.entry(key).or_default();
            let arrived = stored.part(queue.unread.len().min(stored.len()), stored.len());

            let mut arrived = arrived.iter().peekable();
            for value in values {
                let sent = queue.send(context, context.step.lane, value);
                match arrived.next_if_eq(&value) {
                    Some(_) => queue.unread.push(sent),
                    None => queue.messages[sent].lost = Some(context.index),
                }
            }
            for duplicate in arrived {
                let sent = queue.send(context, context.step.lane, duplicate);
                queue.unread.push(sent);
            }
        }
    }

    /// Updates the queues of the inboxes whose indices start with `prefix`, so that they mirror the link's `value`.
    fn compare(&mut self, context: Context<'_>, value: &Value, prefix: &[Value]) {
        let part = prefix.iter().try_fold(value, entry);
        let mut paths = Vec::from_iter(part.map(|part| (prefix.to_vec(), part)));
        for _ in prefix.len()..self.index_count {
            let deeper = paths.iter().flat_map(|(path, part)| {
                let extended = move |(key, inner)| ([&path[..], &[key]].concat(), inner);
                entries(part).into_iter().map(extended)
            });
            paths = deeper.collect();
        }
        for (path, inbox) in paths {
            for (sender, _) in entries(inbox) {
                self.queues.entry((path.clone(), sender)).or_default();
            }
        }

        for (key, queue) in &mut self.queues {
            if key.0.starts_with(prefix) {
                let sender = context.lanes.get(&key.1).copied();
                queue.compare(context, sender, &queue_at(value, key));
            }
        }
    }

    /// Returns the process that reads `inbox`. If the readers are unknown, that is the process whose id is an index.
    fn owner(
        &self,
        inbox: &[Value],
        sender: &Value,
        lanes: &HashMap<Value, LaneId>,
    ) -> Option<LaneId> {
        let known = (0..=inbox.len()).filter_map(|length| self.readers.get(&inbox[..length]));
        let readers: BTreeSet<_> = known.flatten().copied().collect();
        if readers.len() == 1 {
            return readers.first().copied();
        }

        // An index may be a tuple of a process and a port, or of a sender and a receiver.
        let parts = inbox.iter().flat_map(entries).map(|(_, part)| part);
        let ids = inbox.iter().chain(parts.filter(|part| *part != sender));
        ids.filter_map(|id| lanes.get(id).copied())
            .find(|lane| readers.is_empty() || readers.contains(lane))
    }
}

impl Queue {
    /// Adds a message that is in no list yet, and returns its index.
    fn send(&mut self, context: Context<'_>, from: Option<LaneId>, value: &Value) -> usize {
        self.messages.push(Message {
            label: caption::of(value),
            value: Json(value.clone()),
            channel: String::new(),
            from,
            sent: (context.index > 0).then_some(context.index),
            send_span: context.span,
            to: None,
            received: None,
            receive_span: None,
            lost: None,
        });
        self.messages.len() - 1
    }

    /// Makes the unread messages equal to `stored`.
    fn compare(&mut self, context: Context<'_>, sender: Option<LaneId>, stored: &Seq<Value>) {
        // Of several equal messages, a receiver takes or loses the oldest, and a sender loses the newest. A crash adds
        // messages only if the receiver gets them again.
        let node = &context.step.node;
        let is_at_receiver = match node.is_empty() {
            true => stored.len() < self.unread.len(),
            false if stored.len() > self.unread.len() => true,
            false => sender.is_none_or(|sender| !node.contains(&sender)),
        };

        // Both lists are walked from the end that the step leaves alone.
        let mut old = std::mem::take(&mut self.unread);
        let mut new: Vec<_> = stored.iter().collect();
        if is_at_receiver {
            old.reverse();
            new.reverse();
        }
        let mut new = new.into_iter().peekable();
        let (mut kept, mut removed): (Vec<_>, Vec<_>) = old
            .into_iter()
            .partition(|at| new.next_if_eq(&&self.messages[*at].value.0).is_some());

        let mut repeatable_count = match is_at_receiver && !node.is_empty() {
            true => self.read.len(),
            false => 0,
        };
        for value in new {
            let is_equal = |at: &usize| self.messages[*at].value.0 == *value;
            let late = self.late.iter().position(is_equal);
            let repeated = self.read[..repeatable_count].iter().rposition(is_equal);

            kept.push(if let Some(position) = repeated {
                repeatable_count = position;
                self.repeat(self.read[position])
            } else if let Some(position) = late.filter(|_| context.moves_late_messages) {
                self.late.remove(position)
            } else {
                self.send(context, sender, value)
            });
        }
        if is_at_receiver {
            kept.reverse();
            removed.reverse();
        }
        self.unread = kept;

        if !node.is_empty() {
            return self.late.extend(removed);
        }
        if context.discards {
            for at in removed {
                self.messages[at].lost = Some(context.index);
            }
            return;
        }
        for &at in &removed {
            let message = &mut self.messages[at];
            message.to = context.step.lane;
            message.received = Some(context.index);
            message.receive_span = context.span;
        }
        self.read.extend(removed);
    }

    /// Adds an unread copy of the received message `original`, and returns its index.
    fn repeat(&mut self, original: usize) -> usize {
        self.messages.push(Message {
            to: None,
            received: None,
            receive_span: None,
            ..self.messages[original].clone()
        });
        self.messages.len() - 1
    }

    /// Marks the late messages as lost in `step`, except for those with the `remaining` values.
    fn lose_all_but(&mut self, mut remaining: Vec<&Value>, step: usize) {
        self.late.retain(|at| {
            let message = &mut self.messages[*at];
            let position = remaining.iter().position(|it| **it == message.value.0);
            match position {
                Some(position) => _ = remaining.swap_remove(position),
                None => message.lost = Some(step),
            }
            position.is_some()
        });
    }
}

/// Returns the messages of a queue in the value of a `link`, which has no entry for an empty queue.
fn queue_at(link: &Value, (inbox, sender): &QueueKey) -> Seq<Value> {
    match inbox.iter().chain([sender]).try_fold(link, entry) {
        Some(Value::Seq(messages)) => messages.clone(),
        _ => Seq::new(),
    }
}

/// Returns the messages of a queue in a link's set of `late` messages.
fn late_messages<'v>(late: Option<&'v Value>, (inbox, sender): &QueueKey) -> Vec<&'v Value> {
    let Some(Value::Set(late)) = late else {
        return Vec::new();
    };
    let key = Value::Seq([sender].into_iter().chain(inbox).cloned().collect());
    late.iter()
        .filter(|group| entry(group, &Value::Int(2)) == Some(&key))
        .filter_map(|group| entry(group, &Value::Int(3)))
        .flat_map(entries)
        .map(|(_, message)| message)
        .collect()
}
