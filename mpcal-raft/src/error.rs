//! The crate's error type.

use std::fmt::{self, Display};
use std::path::Path;

use mpcal_runtime::value::EvalError;

pub(crate) const DIVERGENCE_CAUSES: &str = "`apply` is not deterministic, a snapshot omits part of the state, or the program has changed without a new \
     `StateMachine::VERSION`";

/// The words that follow the file's name and fate in the error of a log whose files were deleted or replaced.
const LOST_LOG: &str = " while the log was open";

/// The result of an operation on a node or a replica.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// The reason why a call has failed or a replica has stopped.
///
/// After [`Invalid`](Self::Invalid), [`Overloaded`](Self::Overloaded), [`UpgradePending`](Self::UpgradePending) or
/// [`KeyReused`](Self::KeyReused), a command has had no effect. After [`OutputDiscarded`](Self::OutputDiscarded), it has
/// taken effect once. After any other error, its outcome is unknown.
///
/// `Debug` prints the same text as `Display`, so that a `main` that returns this error shows the remedy.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// A setting, a command or a change of the membership was refused.
    #[error("{0}")]
    Invalid(String),
    /// The call did not complete within the [request timeout](crate::Config::request_timeout).
    #[error(
        "the request timed out, and a change may still take effect: check that a majority of the voters is running, \
         or every founder of a new group, and that this node, and any that the call names, is a reachable member with the right id and secret"
    )]
    TimedOut,
    /// The replica has more commands than it can complete within the request timeout. This one was not proposed, so it is
    /// safe to retry.
    #[error("the group is overloaded, and the command has had no effect: retry after a pause")]
    Overloaded,
    /// Some member could not read the command. It is safe to retry, and succeeds once all members are upgraded.
    #[error("{0}")]
    UpgradePending(String),
    /// A call of [`propose_once`](crate::Replica::propose_once) has repeated a command whose output is no longer stored.
    #[error(
        "the command with this idempotency key has already taken effect, and its output is no longer stored: do not \
         repeat it, and read the state instead"
    )]
    OutputDiscarded,
    /// A call of [`propose_once`](crate::Replica::propose_once) has used the key of another command.
    #[error(
        "a command that serializes differently has already taken effect under this idempotency key, and this call has \
         had no effect: give each operation its own key. If this is a retry after an upgrade has changed the command's \
         type, the operation is done, so do not repeat it under a new key"
    )]
    KeyReused,
    /// The node has been shut down.
    #[error("the node has been shut down")]
    ShutDown,
    /// The replica has been stopped with [`Node::stop_group`](crate::Node::stop_group).
    #[error("this replica has been stopped")]
    Stopped,
    /// The replica has been removed from its group.
    #[error("this replica has been removed from its group")]
    Removed,
    /// The data directory was wiped, damaged or replaced, so using it could lose acknowledged commands.
    #[error(
        "{0}. Move the directory aside, call `Replica::remove` for this member, and add one with a new id; if no \
         majority is left, call `Node::recover` on the member with the newest data"
    )]
    DataLoss(String),
    /// A stored command, output or snapshot does not fit this program's types.
    #[error("{0}. Run a version of the program that can read it")]
    Incompatible(String),
    /// [`StateMachine::apply`](crate::StateMachine::apply) has panicked.
    #[error(
        "`apply` panicked at log entry {index}: {message}. The command is committed, so fix `apply` and restart"
    )]
    Panicked {
        /// The index of the log entry that holds the command.
        index: u64,
        /// The panic's message.
        message: String,
    },
    /// The replica's results differ from those of at least half of the voters, or from its own before a restart.
    #[error(
        "{0}: {DIVERGENCE_CAUSES}. In the last case, raise the version on every member. Otherwise fix the cause and \
         replace this member; if no majority is left, call `Node::recover` on the member whose state you trust"
    )]
    Diverged(String),
    /// The disk, the port or a task of the node has failed.
    #[error("{0}")]
    Failed(String),
}

impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Display::fmt(self, f)
    }
}

impl Error {
    /// Returns the error for a failure of the disk, the port or a task.
    pub(crate) fn failed(cause: impl Display) -> Self {
        let message = cause.to_string();

        // The log's failure reaches every task that uses it, and only as text. Its remedy is replaced by this crate's.
        let Some((loss, _)) = message.split_once(LOST_LOG) else {
            return Self::Failed(message);
        };
        let (_, loss) = loss.rsplit_once("has failed: ").unwrap_or(("", loss));
        Self::DataLoss(format!("{loss} while this node ran"))
    }

    /// Returns the error for a failure to perform `action` on a file.
    pub(crate) fn file(action: &str, path: &Path, cause: &std::io::Error) -> Self {
        let message = format!("cannot {action} {}: {cause}", path.display());
        if cause.kind() == std::io::ErrorKind::InvalidData {
            Self::DataLoss(message)
        } else {
            Self::Failed(message)
        }
    }

    /// Returns the error for an operator of the model that could not be evaluated.
    pub(crate) fn bug(cause: EvalError) -> Self {
        Self::Failed(format!("{cause}; this is a bug in mpcal-raft"))
    }
}
