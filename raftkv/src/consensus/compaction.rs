//! The model's `snapshot`, with a gate that postpones compaction while a follower catches up.

use std::sync::Arc;

use mpcal_raft::parts::followers::{Followers, LogExtent};
use mpcal_raft::parts::is_compacting;
use mpcal_runtime::value::Value;
use mpcal_runtime::{Abort, Durability, MappingMacro, PlainVariable, Section, StepResult};

use super::raft_log::{Contents, RaftLog, Variable};
use crate::raft::{Constants, Snapshot};
use crate::state;

/// The variable `snapshot`. The compaction step blocks on its first read, before it has done any work. The server tries
/// the step again at least once in each heartbeat interval.
pub(crate) struct GatedSnapshot {
    variable: Variable<Snapshot>,
    log: RaftLog,
    followers: Followers,
    constants: Arc<Constants>,
}

impl GatedSnapshot {
    pub(crate) fn new(log: &RaftLog, followers: Followers, constants: &Arc<Constants>) -> Self {
        Self {
            variable: log.snapshot(),
            log: log.clone(),
            followers,
            constants: constants.clone(),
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

impl PlainVariable for GatedSnapshot {}

impl MappingMacro for GatedSnapshot {
    type Index = ();
    type Read = Snapshot;
    type Write = Snapshot;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<Snapshot> {
        if is_compacting(section) && self.followers.need_log(|matched| self.extent(matched)) {
            return Err(Abort::Retry);
        }
        self.variable.read(section, &())
    }

    fn write(&mut self, section: &mut Section, (): &(), snapshot: Snapshot) -> StepResult<()> {
        self.variable.write(section, &(), snapshot)
    }

    fn class(&self) -> Durability {
        self.variable.class()
    }

    fn is_variable(&self) -> bool {
        self.variable.is_variable()
    }

    fn value(&self) -> Option<Value> {
        self.variable.value()
    }
}
