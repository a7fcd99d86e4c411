//! The counters of one set of mailboxes: messages by kind, and dropped messages by cause.
//!
//! Each counter is registered at its first use, so a node serves no series for events that it has not seen.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::kinds::MessageKinds;
use crate::health::DropCause;
use crate::host;
use crate::measure::{self, Counter};
use crate::txn::section::Section;
use crate::value::Schema;

#[derive(Clone, Copy)]
pub(super) enum Direction {
    Sent,
    Received,
}

/// The counters of one link.
pub(super) struct LinkMeter {
    pub(super) name: String,
    kinds: MessageKinds,
    /// The counters of each kind, by [`Direction`].
    messages: Vec<[OnceLock<Counter>; 2]>,
    drops: Mutex<Vec<Drops>>,
}

struct Drops {
    cause: DropCause,
    count: u64,
    last_at: Instant,
    counter: Counter,
}

impl LinkMeter {
    pub(super) fn new(name: String, schema: Option<&Schema>) -> Arc<Self> {
        let kinds = MessageKinds::new(schema);
        Arc::new(Self {
            name,
            messages: kinds.names.iter().map(|_| Default::default()).collect(),
            kinds,
            drops: Mutex::default(),
        })
    }

    /// Counts a message that crosses the network. `encoded` has this node's message type.
    pub(super) fn count_message(&self, direction: Direction, encoded: &[u8]) {
        let Some(kind) = self.kinds.position(encoded) else {
            return;
        };

        let register = || {
            let direction = match direction {
                Direction::Sent => "sent",
                Direction::Received => "received",
            };
            measure::messages(&self.name, direction, &self.kinds.names[kind])
        };
        self.messages[kind][direction as usize]
            .get_or_init(register)
            .increment(1);
    }

    pub(super) fn count_drops(&self, cause: DropCause, count: u64) {
        if count == 0 {
            return;
        }

        let now = host::now();
        let mut all = self.drops.lock();
        let known = all.iter().position(|drops| drops.cause == cause);
        let position = known.unwrap_or_else(|| {
            all.push(Drops {
                cause,
                count: 0,
                last_at: now,
                counter: measure::dropped_messages(&self.name, cause.to_string()),
            });
            all.len() - 1
        });

        let drops = &mut all[position];
        drops.count += count;
        drops.last_at = now;
        drops.counter.increment(count);
    }

    /// Counts a drop if `section` commits. A blocked or repeated attempt has sent nothing.
    pub(super) fn stage_drop(self: &Arc<Self>, section: &mut Section, cause: DropCause) {
        let meter = self.clone();
        section.on_commit(Box::new(move || meter.count_drops(cause, 1)));
    }

    /// Returns each cause with its number of drops, and the time since the last one.
    pub(super) fn drops(&self) -> Vec<(DropCause, u64, Duration)> {
        let all = self.drops.lock();
        let describe = |drops: &Drops| (drops.cause, drops.count, host::now() - drops.last_at);
        all.iter().map(describe).collect()
    }
}
