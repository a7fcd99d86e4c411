//! The messages in a run. `links` follows those on the standard links of a behaviour, and all others are inferred.
//!
//! Every value that a step might have sent becomes a *candidate*. `states` finds candidates in the changes to global
//! variables, and `accesses` finds them in reads and writes. At the end, the [`Ledger`] keeps only the candidates of
//! *mailboxes*: the variables or parameters through which a value has reached another process, or is addressed to one.

mod accesses;
mod caption;
mod collections;
mod links;
mod states;

use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};

use mpcal_values::{Str, Value};

use self::links::Links;
use crate::document::{LaneId, Message, SpanId, VariableId};
use crate::value::{Json, entry, place};

/// The names of the record fields that hold the id of a message's receiver.
const ADDRESS_FIELDS: [&str; 8] = [
    "to",
    "dest",
    "mdest",
    "dst",
    "destination",
    "receiver",
    "recipient",
    "target",
];

/// The variable or parameter that carries a candidate.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Channel {
    name: String,
    /// `true` if the candidate is one entry of a written function, as in a broadcast.
    is_entry: bool,
}

/// A send or a receive.
#[derive(Clone, Copy)]
struct Event {
    lane: LaneId,
    step: usize,
    /// The access that sends or receives, if it is known.
    span: Option<SpanId>,
}

/// A value that may be a message.
struct Candidate {
    value: Value,
    /// An index into [`Ledger::channels`].
    channel: usize,
    /// The keys that lead from the channel to the queue, set or bag that holds the value.
    path: Vec<Value>,
    /// The send, or `None` if the value was there from the start.
    sent: Option<Event>,
    received: Vec<Event>,
    /// The step at which the value was dropped.
    lost: Option<usize>,
    /// `true` if an addressee is enough to make the channel a mailbox, because the value was queued or written as such.
    is_posted: bool,
}

/// A channel and a path in it.
type Mailbox = (usize, Vec<Value>);

/// The candidates of a run, and the tables that match each receive with its send.
#[derive(Default)]
pub(crate) struct Ledger {
    pub(crate) links: Links,
    /// The variables whose changes are no candidates.
    pub(crate) ignored: HashSet<VariableId>,
    /// The `self` of each process.
    ids: Vec<Option<Value>>,
    /// The first process with each id.
    processes: HashMap<Value, LaneId>,
    channels: Vec<Channel>,
    candidates: Vec<Candidate>,
    /// The candidates in transit, oldest first, by value and then by channel and path.
    in_transit: HashMap<Value, BTreeMap<Mailbox, VecDeque<usize>>>,
    /// The channels in which a process has read at the index of another one. Their indices are not addresses.
    shared: HashSet<usize>,
    /// The latest received candidate of each link, which is a sender, a channel and a path. Only `accesses` uses it.
    latest: HashMap<(LaneId, usize, Vec<Value>), usize>,
}

impl Ledger {
    pub(crate) fn add_process(&mut self, lane: LaneId, id: Option<Value>) {
        if let Some(id) = &id {
            self.processes.entry(id.clone()).or_insert(lane);
        }
        self.ids.push(id);
    }

    fn channel(&mut self, name: &str, is_entry: bool) -> usize {
        self.channels
            .iter()
            .position(|known| known.name == name && known.is_entry == is_entry)
            .unwrap_or_else(|| {
                self.channels.push(Channel {
                    name: name.to_owned(),
                    is_entry,
                });
                self.channels.len() - 1
            })
    }

    /// Adds a candidate that is not in transit, and returns its index.
    fn add(
        &mut self,
        channel: usize,
        path: Vec<Value>,
        value: Value,
        sent: Option<Event>,
    ) -> usize {
        self.candidates.push(Candidate {
            value,
            channel,
            path,
            sent,
            received: Vec::new(),
            lost: None,
            is_posted: false,
        });
        self.candidates.len() - 1
    }

    /// Adds a candidate that is in transit, and returns its index.
    fn send(&mut self, channel: usize, path: Vec<Value>, value: Value, sent: Event) -> usize {
        let queue = self
            .in_transit
            .entry(value.clone())
            .or_default()
            .entry((channel, path.clone()))
            .or_default();
        queue.push_back(self.candidates.len());
        self.add(channel, path, value, Some(sent))
    }

    /// Removes the oldest candidate in transit with this value, channel and path, and returns its index.
    fn take(&mut self, value: &Value, key: &(usize, Vec<Value>)) -> Option<usize> {
        let queues = self.in_transit.get_mut(value)?;
        let queue = queues.get_mut(key)?;
        let oldest = queue.pop_front();
        if queue.is_empty() {
            queues.remove(key);
        }
        oldest
    }

    /// Returns the process that a candidate is addressed to, by a field of its value or by a key of its path.
    fn addressee(&self, candidate: &Candidate) -> Option<LaneId> {
        let field = |name: &'static str| entry(&candidate.value, &Value::Str(Str::literal(name)));
        let named = ADDRESS_FIELDS
            .into_iter()
            .filter_map(field)
            .find_map(|id| self.processes.get(id).copied());
        let sender_id = candidate
            .sent
            .and_then(|sent| self.ids[sent.lane.0].as_ref());
        // A key may be a tuple of a process and a port, or of a sender and a receiver.
        let keys = candidate.path.iter().flat_map(|key| match key {
            Value::Seq(parts) if !self.processes.contains_key(key) => parts.iter().collect(),
            key => vec![key],
        });
        let mut keys =
            keys.filter(|key| Some(*key) != sender_id && !self.shared.contains(&candidate.channel));
        named.or_else(|| keys.find_map(|key| self.processes.get(key).copied()))
    }

    /// Returns the messages, in the order in which they were sent.
    pub(crate) fn messages(mut self) -> Vec<Message> {
        self.mark_overtaken();
        let mut mailboxes = HashSet::new();
        // The process that receives from each queue, or `None` if several do.
        let mut readers: HashMap<(usize, &[Value]), Option<LaneId>> = HashMap::new();
        for candidate in &self.candidates {
            let Some(Event { lane: sender, .. }) = candidate.sent else {
                continue;
            };
            let is_addressed =
                || candidate.is_posted && self.addressee(candidate).is_some_and(|to| to != sender);
            if !mailboxes.contains(&candidate.channel)
                && (candidate
                    .received
                    .iter()
                    .any(|receive| receive.lane != sender)
                    || is_addressed())
            {
                mailboxes.insert(candidate.channel);
            }
            for Event { lane: receiver, .. } in candidate
                .received
                .iter()
                .filter(|_| !candidate.path.is_empty())
            {
                let reader = readers
                    .entry((candidate.channel, &candidate.path[..]))
                    .or_insert(Some(*receiver));
                *reader = reader.filter(|known| known == receiver);
            }
        }
        let mut messages = Vec::new();
        for candidate in self
            .candidates
            .iter()
            .filter(|candidate| mailboxes.contains(&candidate.channel))
        {
            let message = |to, receive: Option<&Event>, lost| Message {
                label: caption::of(&candidate.value),
                value: Json(candidate.value.clone()),
                channel: place(&self.channels[candidate.channel].name, &candidate.path),
                from: candidate.sent.map(|send| send.lane),
                sent: candidate.sent.map(|send| send.step),
                send_span: candidate.sent.and_then(|send| send.span),
                to,
                received: receive.map(|receive| receive.step),
                receive_span: receive.and_then(|receive| receive.span),
                lost,
            };
            messages.extend(
                candidate
                    .received
                    .iter()
                    .map(|receive| message(Some(receive.lane), Some(receive), None)),
            );
            if candidate.received.is_empty() {
                let reader = readers
                    .get(&(candidate.channel, &candidate.path[..]))
                    .copied()
                    .flatten();
                messages.push(message(
                    reader.or_else(|| self.addressee(candidate)),
                    None,
                    candidate.lost,
                ));
            }
        }
        messages.extend(self.links.messages(&self.processes));
        messages.sort_by_key(|message| message.sent);
        messages
    }
}
