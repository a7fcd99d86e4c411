//! The resources and policies for `Raft.tla` that raftkv shares. Each importer of the model has its own generated types.
//!
//! This module is not a stable interface.

pub mod applied_file;
mod backoff;
pub mod compaction;
pub mod evidence;
pub mod followers;
pub mod founding;
pub mod handover;
pub mod heartbeat;
pub mod inquiry;
pub mod inspection;
pub mod keepalive;
pub mod link;
pub mod recovery;
pub mod retry;
pub mod roll_call;
pub mod screen;
pub mod signal;
pub mod term_ids;
pub mod timer;
pub mod traffic;

use mpcal_runtime::{Error, StepResult};

/// Refuses an access that the parameter's mapping macro forbids.
///
/// # Errors
/// Always fails.
pub fn forbidden<T>(access: &str) -> StepResult<T> {
    Err(Error::Resource(format!(
        "the model must not {access}; this is a bug in mpcal-raft"
    ))
    .into())
}
