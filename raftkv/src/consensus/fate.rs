//! The explanation that a server gives when the model halts it.

use std::path::PathBuf;

use mpcal_runtime::value::Str;
use mpcal_runtime::{Error, MappingMacro, Section, StepResult};

use super::forbidden;
use crate::raft::{self, DISMISSED, OLD_COPY, OTHER_DISK};
use crate::signal;
use crate::topology;

/// The receiver of the reason for halting. A removed server then ends normally. Any other reason is a fatal error.
pub(crate) struct Fate {
    pub id: i64,
    pub data: PathBuf,
    pub is_removed: signal::Sender<bool>,
}

impl raft::Reported for Fate {}

impl MappingMacro for Fate {
    type Index = ();
    type Read = Str;
    type Write = Str;

    fn read(&mut self, _: &mut Section, (): &()) -> StepResult<Str> {
        forbidden("read its fate")
    }

    fn write(&mut self, _: &mut Section, (): &(), reason: Str) -> StepResult<()> {
        let id = self.id;
        let data = self.data.display();
        if reason == DISMISSED {
            if !self.is_removed.send_replace(true) {
                tracing::warn!("this member has been removed from the cluster, and shuts down; {data} can be deleted");
            }
            return Ok(());
        }
        let commands = if topology::is_position(id) {
            format!("`raftkv members --remove {id}` and `raftkv members --add {id}`")
        } else {
            format!("`etcdctl member remove {id:x}` and `etcdctl member add`")
        };
        let problem = if reason == OTHER_DISK {
            format!("this member has run before with other data than {data}, which was wiped or replaced")
        } else if reason == OLD_COPY {
            format!("{data} is an old copy, which lacks entries that this member has acknowledged")
        } else {
            format!("{data} belongs to another cluster than most of this member's peers")
        };
        Err(Error::Resource(format!(
            "{problem}; taking part could lose acknowledged writes. To rejoin, run {commands}, and start with an empty \
             directory. To return to a backup, restore it on every member"
        ))
        .into())
    }
}
