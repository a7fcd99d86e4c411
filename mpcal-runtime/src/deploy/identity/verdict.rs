//! The consequences of a loss of data, which both nodes of an exchange derive from the same two statements.

use std::path::Path;

use super::lineage::{Finding, Loss};
use super::protocol::Statement;

/// The consequence for one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Intact,
    /// The node continues without its log, as `lost_data = "continue"` says.
    Continue,
    Stop,
}

impl Verdict {
    /// Returns the verdicts on the authors of `first` and `second`, or `None` if they belong to different clusters.
    pub(super) fn of(first: &Statement, second: &Statement) -> Option<[Self; 2]> {
        // A wiped node remembers nothing, and an old copy nothing newer than itself. Two nodes that accuse each other have
        // therefore not lost data: they have run in different clusters, and neither may stop the other.
        let is_mutual = match (first.finding, second.finding) {
            (Finding::OtherLog, Finding::OtherLog) => true,
            // An old copy can remember records whose loss the operator has accepted since.
            (Finding::OldCopy, Finding::OldCopy) => !first.is_accepted && !second.is_accepted,
            _ => false,
        };

        // A node without a log cannot be accused in turn, if it has kept running since before a restore.
        let predates = |restored: &Statement, witness: &Statement| {
            restored.is_restored && restored.finding == Finding::OtherLog && witness.log.is_none()
        };
        if is_mutual || predates(first, second) || predates(second, first) {
            return None;
        }

        // The stricter file decides, so that both nodes agree while the operator changes the key.
        let verdict = |statement: &Statement| match statement.finding {
            Finding::Intact => Self::Intact,
            Finding::OldCopy | Finding::OtherLog if statement.is_accepted => Self::Intact,
            Finding::OldCopy => Self::Stop,
            Finding::OtherLog if first.stops || second.stops => Self::Stop,
            Finding::OtherLog => Self::Continue,
        };
        Some([verdict(first), verdict(second)])
    }
}

/// Describes the `loss` of the node `name`, which has its log in `directory`, and the remedies.
pub(super) fn describe_loss(name: &str, directory: &Path, loss: &Loss) -> String {
    let Loss { id, evidence, .. } = loss;
    let problem = if loss.is_rollback {
        "has an old copy of its durable state"
    } else {
        "has lost its durable state"
    };

    // An earlier release may have run on the new log, whose state is then no longer empty.
    let remainder = if loss.is_fatal && !loss.is_rollback {
        "with an empty state"
    } else {
        "without the lost state"
    };

    format!(
        "the node `{name}` {problem} in {}, because {evidence}: give it its latest data directory, or restore all nodes \
         from one backup; to continue {remainder}, start it with `--accept-loss {id:016x}`",
        directory.display()
    )
}
