//! The problems that a running node reports to its operator.
//!
//! A node inspects its links, its log and its credentials once a second, so detection costs a step nothing. Each
//! [`Problem`] is logged when it begins, once a minute while it lasts, and when it ends. Meanwhile the gauge
//! `mpcal_problem` is 1 for its kind and subject.

mod link;
mod log;

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub(crate) use self::link::GRACE_TIME;
#[doc(hidden)]
pub use self::link::{DropCause, LinkStatus, OutboxStatus};
#[doc(hidden)]
pub use self::log::{INSPECTION_INTERVAL, ProblemLog};

/// A fault that a node has found, and that lasts until its cause is removed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Problem {
    /// The kind of fault.
    pub kind: ProblemKind,
    /// The peer, file or group that is affected. It stays the same while the problem lasts.
    pub subject: String,
    /// The description for the operator, with the next step to take.
    pub message: String,
    /// The time for which the fault is known to have lasted. Most faults are reported only after seconds.
    #[serde(skip)]
    pub(crate) age: Duration,
}

impl Problem {
    #[doc(hidden)]
    pub fn new(kind: ProblemKind, subject: impl Into<String>, message: impl Into<String>) -> Self {
        Self {
            kind,
            subject: subject.into(),
            message: message.into(),
            age: Duration::ZERO,
        }
    }

    /// Records that the fault began `age` ago.
    #[doc(hidden)]
    #[must_use]
    pub fn with_age(self, age: Duration) -> Self {
        Self { age, ..self }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.kind, self.message)
    }
}

/// The kind of a [`Problem`]. `Display` prints its name in logs, metrics and JSON, such as `unreachable-peer`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum ProblemKind {
    /// The last attempt to write the log has failed, or the log is damaged and has not been rewritten yet.
    FailedDisk,
    /// A flush of the log has not returned for seconds.
    HungFsync,
    /// A peer refuses the connection, cannot be reached, or has stopped answering.
    UnreachablePeer,
    /// A replica cannot reach a majority of its group.
    LostQuorum,
    /// A Raft replica has stopped with an error, or a replica of a log does not read on. Its node keeps running.
    FailedReplica,
    /// The messages that wait for a peer have filled their queue.
    FullOutbox,
    /// A link has recently dropped messages.
    DroppedMessages,
    /// The node's certificate has expired, or expires soon.
    ExpiringCertificate,
    /// The node accepts peers from other machines without a secret or TLS.
    NoSecret,
    /// A replica of a log is seconds behind with committing its appends, or with reading.
    LaggingReplica,
}

impl ProblemKind {
    fn name(self) -> &'static str {
        match self {
            Self::FailedDisk => "failed-disk",
            Self::HungFsync => "hung-fsync",
            Self::UnreachablePeer => "unreachable-peer",
            Self::LostQuorum => "lost-quorum",
            Self::FailedReplica => "failed-replica",
            Self::FullOutbox => "full-outbox",
            Self::DroppedMessages => "dropped-messages",
            Self::ExpiringCertificate => "expiring-certificate",
            Self::NoSecret => "no-secret",
            Self::LaggingReplica => "lagging-replica",
        }
    }
}

impl fmt::Display for ProblemKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
