//! The model's `snapshot`, with a gate that postpones compaction while a follower catches up.

use std::sync::Arc;

use mpcal_runtime::value::Value;
use mpcal_runtime::{Abort, Durability, MappingMacro, PlainVariable, Section, StepResult};

use super::followers::Followers;
use super::raft_log::{RaftLog, Variable};
use crate::raft::{Constants, Snapshot};

/// The position, from 0, of "Take a snapshot and compact the log" in the `either` at the model's label `serve`.
const COMPACTION_BRANCH: usize = 9;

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
}

impl PlainVariable for GatedSnapshot {}

impl MappingMacro for GatedSnapshot {
    type Index = ();
    type Read = Snapshot;
    type Write = Snapshot;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<Snapshot> {
        let compacts = matches!(section.choices(), [(COMPACTION_BRANCH, _)]);
        if compacts && self.followers.need_log(&self.constants, || self.log.load()) {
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

#[cfg(test)]
mod tests {
    #[test]
    fn the_gated_branch_is_the_models_compaction() {
        let (_, serve) = include_str!("../../raftkv.tla")
            .split_once("\n    serve:")
            .unwrap();
        let branch = serve
            .split("\n        } or {")
            .position(|branch| branch.contains("compact the log"));
        assert_eq!(branch, Some(super::COMPACTION_BRANCH));
    }
}
