//! The gate that postpones compaction while a follower catches up.

use std::sync::Arc;

use mpcal_raft::parts::compaction::{Gate, GatedSnapshot};
use mpcal_raft::parts::followers::{Followers, LogExtent};
use mpcal_runtime::{Section, StepResult};

use super::raft_log::{Contents, RaftLog, Variable};
use crate::raft::{Constants, Snapshot};
use crate::state;

/// The gate of the compaction step, which the server tries at least once in each heartbeat interval.
pub(crate) struct CatchUpGate {
    log: RaftLog,
    followers: Followers,
    constants: Arc<Constants>,
}

impl CatchUpGate {
    /// Returns the variable `snapshot` of `log`, behind this gate.
    pub(crate) fn around(
        log: &RaftLog,
        followers: Followers,
        constants: &Arc<Constants>,
    ) -> GatedSnapshot<Variable<Snapshot>, Self> {
        let gate = Self {
            log: log.clone(),
            followers,
            constants: constants.clone(),
        };
        GatedSnapshot {
            variable: log.snapshot(),
            gate,
        }
    }

    /// Measures the log for a follower that has `matched` an index.
    fn extent(&self, matched: i64) -> LogExtent {
        let constants = &self.constants;
        let contents = self.log.load();
        let Contents { snapshot, log } = &*contents;
        let last = contents.last();
        let end = |index: i64| {
            constants
                .end_at(snapshot, log, index.min(last))
                .unwrap_or(snapshot.end)
        };

        LogExtent {
            snapshot_index: snapshot.index,
            last_index: last,
            retained_bytes: end(last) - end(snapshot.index),
            state_bytes: state::size(&snapshot.machine.store),
            is_follower_close: last - matched <= (constants.keep / 2).max(constants.window)
                && end(last) - end(matched.max(snapshot.from)) <= constants.keep_bytes / 2,
        }
    }
}

impl Gate<Snapshot> for CatchUpGate {
    fn admit(&mut self, section: &mut Section) -> StepResult<()> {
        section.wait_for(!self.followers.need_log(|matched| self.extent(matched)))
    }
}
