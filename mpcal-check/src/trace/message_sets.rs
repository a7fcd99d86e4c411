//! The order that sets of messages give to recorded steps: a message is sent before any process sees it.

use foldhash::HashMap;
use mpcal_values::Value;
use mpcal_values::steps::Access;

use super::schedule::{Dependency, Event};

/// A message, with the index of its set among the global variables.
type Message = (u16, Value);

/// The accesses of a recording to its sets of messages.
#[derive(Default)]
pub(super) struct SetAccesses {
    /// The time and the step of each message's earliest send.
    sends: HashMap<Message, (i64, Event)>,
    /// The step in which each process first sees each message.
    arrivals: Vec<(Message, Event)>,
}

impl SetAccesses {
    /// Adds an `access` of `step` to the global variable `set`.
    pub(super) fn add(&mut self, (step, time): (Event, i64), set: u16, access: &Access) {
        let Some(Value::Set(messages)) = &access.value else {
            return;
        };
        for message in messages.iter().map(|message| (set, message.clone())) {
            if access.is_write {
                let earliest = self.sends.entry(message).or_insert((time, step));
                *earliest = (time, step).min(*earliest);
            } else {
                self.arrivals.push((message, step));
            }
        }
    }

    /// Returns the dependency of each arrival on the earliest send of its message.
    pub(super) fn dependencies(&self) -> impl Iterator<Item = Dependency> + '_ {
        self.arrivals.iter().filter_map(|(message, event)| {
            let &(_, after) = self.sends.get(message)?;
            (after.lane() != event.lane()).then_some(Dependency {
                event: *event,
                after,
                is_preference: false,
            })
        })
    }
}
