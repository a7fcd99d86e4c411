//! The state of the exchanges that a replica has with its peers beside those of its Raft server.
//!
//! They use two of the model's messages, which every release understands. A `Hello` changes nothing, and is answered
//! with a `Standing`. A `Propose` is an operator's request, which the model allows at any time.

pub(crate) mod demotion;

use std::collections::BTreeMap;
use std::sync::{Arc, Once};

use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::time::Instant;

use self::demotion::Demotion;
use crate::model::Message;
use crate::parts::signal;

const MAX_QUEUED: usize = 256;

/// The time of each member's last `Standing`.
pub(crate) type AnswerTimes = BTreeMap<i64, Instant>;

pub(crate) struct Control {
    pub answers: signal::Sender<AnswerTimes>,
    pub demotion: Mutex<Option<Demotion>>,
    /// A token, of which each running call that demotes this very replica holds a clone.
    pub self_demotions: Arc<()>,
    /// The warning that a leader still counts on this node's deleted replica.
    pub deletion_warning: Once,
    sender: mpsc::Sender<(i64, Message)>,
    /// The messages to be sent, with their recipients.
    pub outgoing: tokio::sync::Mutex<mpsc::Receiver<(i64, Message)>>,
}

impl Control {
    pub(crate) fn new() -> Self {
        let (sender, outgoing) = mpsc::channel(MAX_QUEUED);
        Self {
            answers: signal::Sender::default(),
            demotion: Mutex::default(),
            self_demotions: Arc::default(),
            deletion_warning: Once::new(),
            sender,
            outgoing: outgoing.into(),
        }
    }

    /// Queues a message for the node `to`. It may be lost.
    pub(crate) fn send(&self, to: i64, message: Message) {
        let _ = self.sender.try_send((to, message));
    }
}
