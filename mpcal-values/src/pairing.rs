//! The choice of the call that a reply without a `requestId` answers, as a pure state machine.
//!
//! Such a reply reaches a call only if the process has read no other request while that call, or an earlier one, was
//! open. A guess could give one caller the reply of another, which is worse than a time-out.
//!
//! A node runs the machine in each critical section. `verify` refuses a model in which it finds such an overlap.

use crate::Value;

/// The correlation key of a request or a reply for which no call waits.
pub const NO_KEY: Value = Value::Bool(false);

/// The correlation key of a reply that could answer several requests.
pub const AMBIGUOUS: Value = Value::Bool(true);

/// The pairing state of one process.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Pairing {
    /// The key of the call that the next reply answers, or [`NO_KEY`] if no call is open or requests overlap.
    pub key: Value,
    /// The number of requests that the process has read and not answered.
    pub open_count: i64,
}

impl Default for Pairing {
    fn default() -> Self {
        Self {
            key: NO_KEY,
            open_count: 0,
        }
    }
}

impl Pairing {
    /// Records that the process has read the request with `key`.
    ///
    /// A request with [`NO_KEY`] may need no reply, so it counts only if its reply could be taken for that of an open call.
    pub fn on_request(&mut self, key: Value) {
        if self.open_count > 0 {
            self.key = NO_KEY;
            self.open_count += 1;
        } else if key != NO_KEY {
            self.key = key;
            self.open_count = 1;
        }
    }

    /// Records a reply without an id. Returns the key of the call that it answers, [`NO_KEY`] or [`AMBIGUOUS`].
    pub fn on_reply(&mut self) -> Value {
        if self.open_count == 0 {
            return NO_KEY;
        }

        self.open_count -= 1;
        let key = std::mem::replace(&mut self.key, NO_KEY);
        if key == NO_KEY { AMBIGUOUS } else { key }
    }

    /// Records a reply with the `requestId` `id`. The key of a call is its id, if it has one.
    pub fn on_reply_with_id(&mut self, id: &Value) {
        if self.key == NO_KEY || self.key == *id {
            self.on_reply();
        }
    }
}
