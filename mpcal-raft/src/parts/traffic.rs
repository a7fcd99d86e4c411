//! The counters of a node's Raft messages, by direction and kind.
//!
//! A step that is rolled back and repeated counts its messages again, because the counters are not transactional.

use std::sync::Arc;

use metrics::Counter;

const METRIC: &str = "mpcal_raft_messages_total";

/// The label `kind` of each [`Kind`], in the same order.
const LABELS: [&str; 11] = [
    "append-entries",
    "appended",
    "committed",
    "forward",
    "hello",
    "install-snapshot",
    "propose",
    "request-vote",
    "standing",
    "timeout-now",
    "vote",
];

/// The kind of a message in `Raft.tla`, independent of an importer's generated types.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    AppendEntries,
    Appended,
    Committed,
    Forward,
    Hello,
    InstallSnapshot,
    Propose,
    RequestVote,
    Standing,
    TimeoutNow,
    Vote,
}

/// The counters that all groups of a node share. Clones refer to the same counters.
#[derive(Clone)]
pub struct Traffic(Arc<Counters>);

struct Counters {
    sent: [Counter; LABELS.len()],
    received: [Counter; LABELS.len()],
}

impl Traffic {
    /// Registers the counters with the current recorder.
    #[must_use]
    pub fn register() -> Self {
        metrics::describe_counter!(METRIC, "The number of Raft messages.");
        let counters = |direction: &'static str| {
            LABELS.map(|kind| metrics::counter!(METRIC, "direction" => direction, "kind" => kind))
        };
        Self(Arc::new(Counters {
            sent: counters("sent"),
            received: counters("received"),
        }))
    }

    /// Counts a message that the server hands to its link.
    pub fn count_sent(&self, kind: Kind) {
        self.0.sent[kind as usize].increment(1);
    }

    /// Counts a message that the link has delivered, whether or not a server will read it.
    pub fn count_received(&self, kind: Kind) {
        self.0.received[kind as usize].increment(1);
    }
}
