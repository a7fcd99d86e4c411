//! The state of one set of mailboxes, and the problems that follow from it.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Problem, ProblemKind};

/// The time for which a peer must be unreachable, or an outbox full, before that is a problem. Restarts and bursts are
/// shorter.
pub(crate) const GRACE_TIME: Duration = Duration::from_secs(3);

/// The time after its last drop for which a link counts as dropping messages.
const DROP_MEMORY: Duration = Duration::from_secs(10);

/// The state of one set of mailboxes on this node.
#[derive(Clone, Debug, Default)]
pub struct LinkStatus {
    /// The label `link` of the metrics.
    pub name: String,
    /// The index of each local mailbox in TLA+ syntax, with the number of its unread messages.
    pub inboxes: Vec<(String, usize)>,
    /// The outbox of each remote mailbox that has one.
    pub outboxes: Vec<OutboxStatus>,
    /// The number of remote mailboxes in the address book, including any that `outboxes` leaves out.
    pub outbox_count: usize,
    /// Each cause for which messages were dropped, with their number and the time since the last one.
    pub drops: Vec<(DropCause, u64, Duration)>,
}

/// The state of the queue and the connection to one remote mailbox.
#[derive(Clone, Debug, Default)]
pub struct OutboxStatus {
    /// The mailbox's index in TLA+ syntax.
    pub mailbox: String,
    /// The peer's address without a channel, which is empty if the address book has none.
    pub address: String,
    /// `true` if a connection is sending the messages.
    pub is_connected: bool,
    /// The number of messages that are unsent or unacknowledged.
    pub queued: usize,
    /// The time for which the peer has been needed and has not answered, and the last error.
    pub failure: Option<(Duration, String)>,
    /// The time since `failure` was last confirmed. A link without messages makes no attempts.
    pub failure_age: Duration,
    /// The time for which the oldest message has been seen waiting.
    pub stalled_for: Duration,
    /// The time for which the queue has not moved, if it is full.
    pub full_for: Option<Duration>,
}

/// The reason why a message was dropped. `Display` prints the label `cause` of the metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DropCause {
    /// The address book has no entry for the recipient.
    UnknownRecipient,
    /// The peer was unreachable, or the connection broke.
    Disconnected,
    /// The queue to the peer had no room.
    FullOutbox,
    /// The recipient's queue had no room.
    FullInbox,
    /// The message exceeded a limit on its size, or could not be encoded.
    TooLarge,
    /// The peer's version of the message type cannot hold the message.
    Incompatible,
    /// The message's Raft group does not run on this node.
    UnknownGroup,
    /// A Raft server has refused the sender, or has withheld a message that would disturb a change of the members.
    Screened,
    /// A Raft snapshot repeats one that is under way, or could not be used.
    UnusedSnapshot,
}

impl DropCause {
    /// Returns the subject of the problem that such drops on `link` are.
    pub(crate) fn subject(self, link: &str) -> String {
        format!("{link} ({self})")
    }

    /// Returns the explanation for the operator, or `None` if such drops are no problem by themselves.
    fn advice(self) -> Option<&'static str> {
        Some(match self {
            Self::UnknownRecipient => "their recipient has no address: start or add that member",
            Self::FullOutbox => {
                "the outbox was full: the peer or the network is too slow, so lower the load or raise `capacity`"
            }
            Self::FullInbox => {
                "the inbox was full: see what the receiving process waits for, lower the load or raise `capacity`"
            }
            Self::TooLarge => "they were too large: raise `max_message`",
            Self::Incompatible => "the peer's version cannot read them: upgrade the peer",
            // These happen whenever a peer restarts, moves or catches up. A lasting fault has a report of its own.
            Self::Disconnected | Self::UnknownGroup | Self::Screened | Self::UnusedSnapshot => {
                return None;
            }
        })
    }
}

impl fmt::Display for DropCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::UnknownRecipient => "unknown-recipient",
            Self::Disconnected => "disconnected",
            Self::FullOutbox => "full-outbox",
            Self::FullInbox => "full-inbox",
            Self::TooLarge => "too-large",
            Self::Incompatible => "incompatible",
            Self::UnknownGroup => "unknown-group",
            Self::Screened => "screened",
            Self::UnusedSnapshot => "unused-snapshot",
        })
    }
}

impl OutboxStatus {
    /// Returns the error of a failure that the last seconds have confirmed.
    pub(crate) fn current_error(&self) -> Option<&String> {
        let failure = self
            .failure
            .as_ref()
            .filter(|_| self.failure_age < GRACE_TIME);
        failure.map(|(_, error)| error)
    }

    /// Returns `true` if the oldest message has waited for longer than a burst explains.
    pub(crate) fn is_stalled(&self) -> bool {
        self.stalled_for >= GRACE_TIME
    }

    /// Returns the failure, if it has lasted longer than a restart of the peer.
    pub fn lasting_failure(&self) -> Option<&(Duration, String)> {
        let failure = self.failure.as_ref();
        failure.filter(|(time, _)| *time >= GRACE_TIME)
    }
}

impl LinkStatus {
    /// Returns the link's problems. `describe` names the peer of an outbox, such as "node 2 at 10.0.0.2:7000".
    pub fn problems(&self, describe: &dyn Fn(&OutboxStatus) -> String) -> Vec<Problem> {
        let link = &self.name;
        let mut problems = Vec::new();

        for outbox in &self.outboxes {
            if let Some((time, error)) = outbox.lasting_failure() {
                let peer = describe(outbox);
                let message = format!(
                    "cannot reach {peer} for {} s: {error}; check that it runs, and its address and credentials",
                    time.as_secs()
                );
                let problem = Problem::new(ProblemKind::UnreachablePeer, peer, message);
                problems.push(problem.with_age(*time));
            }

            if let Some(time) = outbox.full_for.filter(|time| *time >= GRACE_TIME) {
                let peer = describe(outbox);
                let message = format!(
                    "{} messages on `{link}` have filled the outbox for {peer} for {} s; check why that peer does not \
                     read them",
                    outbox.queued,
                    time.as_secs()
                );
                let subject = format!("{link}[{}]", outbox.mailbox);
                let problem = Problem::new(ProblemKind::FullOutbox, subject, message);
                problems.push(problem.with_age(time));
            }
        }

        for (cause, count, age) in &self.drops {
            let Some(advice) = cause.advice().filter(|_| *age < DROP_MEMORY) else {
                continue;
            };
            let message = format!("`{link}` has dropped {count} messages because {advice}");
            let subject = cause.subject(link);
            problems.push(Problem::new(ProblemKind::DroppedMessages, subject, message));
        }
        problems
    }
}
