//! The resources and tasks around the model's `Server` archetype.
//!
//! Nothing here decides an election or a commit. These modules give the model its links, timers and disk, and give the
//! rest of the server access to what the model has decided.

mod admission;
pub(crate) mod compaction;
pub(crate) mod data_directory;
pub(crate) mod fate;
pub(crate) mod founding;
pub(crate) mod heartbeat;
pub(crate) mod identity;
pub(crate) mod join;
pub(crate) mod keepalive;
pub(crate) mod members;
mod migration;
mod new_cluster;
pub(crate) mod orders;
pub(crate) mod pacemaker;
pub(crate) mod peers;
pub(crate) mod probes;
pub(crate) mod progress;
pub(crate) mod raft_log;
pub(crate) mod readmission;
pub(crate) mod recovery;
pub(crate) mod requests;
pub(crate) mod roll_call;
pub(crate) mod sessions;
pub(crate) mod timer;
pub(crate) mod unexpected_id;

use mpcal_raft::parts::forbidden;
