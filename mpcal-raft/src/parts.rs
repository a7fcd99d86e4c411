//! The resources for `Raft.tla` that do not depend on its generated types, and which raftkv therefore shares.
//!
//! This module is not a stable interface.

pub mod followers;
pub mod heartbeat;
pub mod signal;
pub mod timer;

use mpcal_runtime::Section;

/// The position, from 0, of "Take a snapshot and compact the log" in the `either` at the model's label `serve`.
const COMPACTION_BRANCH: usize = 9;

/// Returns `true` if the server's `section` is attempting the step that compacts the log.
#[inline]
pub fn is_compacting(section: &Section) -> bool {
    matches!(section.choices(), [(COMPACTION_BRANCH, _)])
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_gated_branch_is_the_models_compaction() {
        let (_, serve) = include_str!("../Raft.tla")
            .split_once("\n    serve:")
            .unwrap();
        let branch = serve
            .split("\n        } or {")
            .position(|branch| branch.contains("compact the log"));
        assert_eq!(branch, Some(super::COMPACTION_BRANCH));
    }
}
