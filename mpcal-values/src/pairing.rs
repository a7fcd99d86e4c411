//! The choice of the call that a reply without a `requestId` answers, as a pure state machine.
//!
//! A node runs it in each critical section, and the compiler's search for dropped replies runs it on the model.

use crate::Value;

/// The correlation key of a request or a reply for which no call waits.
pub const NO_KEY: Value = Value::Bool(false);

/// The correlation key of a reply that could answer several calls.
pub const AMBIGUOUS: Value = Value::Bool(true);

/// The rule by which a process's replies find their calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    /// A reply answers the request that was read last. Only [`Pairing::key`] is used.
    Sequential,
    /// A reply answers the request of its own step, or else the only open call.
    Overlapping,
}

/// The pairing state of one process.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Pairing {
    /// The key of the request that the next reply answers.
    pub key: Value,
    /// The number of calls that the process has read and not answered.
    pub open_count: i64,
    /// For each request since the step's last reply, its key and the value that `key` had before. Each step starts with
    /// an empty list.
    pub reads: Vec<(Value, Value)>,
}

impl Default for Pairing {
    fn default() -> Self {
        Self {
            key: NO_KEY,
            open_count: 0,
            reads: Vec::new(),
        }
    }
}

impl Pairing {
    /// Records that the process has read the request with `key`.
    pub fn on_request(&mut self, rule: Rule, key: Value) {
        if rule == Rule::Sequential {
            self.key = key;
            return;
        }

        self.reads.push((key.clone(), self.key.clone()));
        if key != NO_KEY {
            // A guess could give one caller the reply of another, which is worse than a time-out.
            self.key = if self.open_count == 0 { key } else { NO_KEY };
            self.open_count += 1;
        }
    }

    /// Records a reply, and returns the key of the request that it answers, [`NO_KEY`] or [`AMBIGUOUS`].
    pub fn on_reply(&mut self, rule: Rule) -> Value {
        if rule == Rule::Sequential {
            return self.key.clone();
        }

        if let Ok([(key, previous)]) = <[_; 1]>::try_from(std::mem::take(&mut self.reads)) {
            self.open_count -= i64::from(key != NO_KEY);
            self.key = previous;
            return key;
        }

        let key = std::mem::replace(&mut self.key, NO_KEY);
        if self.open_count == 0 {
            return key;
        }
        self.open_count -= 1;
        if key == NO_KEY { AMBIGUOUS } else { key }
    }
}
