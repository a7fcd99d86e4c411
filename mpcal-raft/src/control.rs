//! The state of the exchanges that a replica has with its peers beside those of its Raft server.
//!
//! They use two of the model's messages, which every release understands. A `Hello` changes nothing, and is answered
//! with a `Standing`. A `Propose` is an operator's request, which the model allows at any time.
//!
//! The model has no demotion, so that is a removal and the addition of a learner. A [`Notice`] in the log comes first.
//! Because of it, no peer tells the node of its removal, and any member completes the demotion if its caller is gone.

use std::collections::BTreeSet;
use std::sync::Once;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::mpsc;

use crate::ledger::Notice;
use crate::model::Message;
use crate::parts::followers::Followers;
use crate::parts::signal;

/// The operation that asks the leader for the first half of a demotion. The order's `base` is negated, so that a server
/// which does not know the operation takes it for outdated.
pub(crate) const DEMOTE: &str = "demote";

const MAX_QUEUED: usize = 256;

pub(crate) struct Control {
    /// The time of each member's last `Standing`, which has no term.
    pub answers: Followers,
    notices: signal::Sender<BTreeSet<Notice>>,
    /// The warning that a leader still counts on a replica that this node has deleted or recovered.
    pub former_replica_warning: Once,
    sender: mpsc::Sender<(i64, Message)>,
    dropped_count: AtomicUsize,
    /// The messages to be sent, with their recipients.
    pub outgoing: tokio::sync::Mutex<mpsc::Receiver<(i64, Message)>>,
}

impl Control {
    pub(crate) fn new() -> Self {
        let (sender, outgoing) = mpsc::channel(MAX_QUEUED);
        Self {
            answers: Followers::default(),
            notices: signal::Sender::default(),
            former_replica_warning: Once::new(),
            sender,
            dropped_count: AtomicUsize::new(0),
            outgoing: outgoing.into(),
        }
    }

    /// Queues `notice` for this replica's next proposal. It may be lost.
    pub(crate) fn post(&self, notice: Notice) {
        self.notices
            .send_if_modified(|notices| notices.insert(notice));
    }

    /// Waits until a notice is queued.
    pub(crate) async fn has_notices(&self) {
        let mut notices = self.notices.subscribe();
        let _ = notices.wait_for(|notices| !notices.is_empty()).await;
    }

    pub(crate) fn take_notices(&self) -> BTreeSet<Notice> {
        let mut taken = BTreeSet::new();
        self.notices.send_if_modified(|notices| {
            taken.append(notices);
            false
        });
        taken
    }

    /// Queues a message for the node `to`. It may be lost.
    pub(crate) fn send(&self, to: i64, message: Message) {
        if self.sender.try_send((to, message)).is_err() {
            self.dropped_count.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Returns the number of messages that have found the queue full since the last call.
    pub(crate) fn take_dropped_count(&self) -> usize {
        self.dropped_count.swap(0, Ordering::Relaxed)
    }
}
