//! The interface between the applier and either kind of state machine.

use std::sync::Arc;

use mpcal_runtime::value::Seq;

use super::interpreter::Interpreter;
use crate::digest::Digest;
use crate::error::Result;
use crate::group::Group;
use crate::ledger::Ledger;
use crate::model::Entry;
use crate::snapshots::Header;
use crate::state_lock::WaitingReaders;

/// A user's state machine. The methods that take a `Group` may block.
pub(crate) trait Backend: Send + 'static {
    fn header(&self) -> Header;

    fn readers(&self) -> Arc<WaitingReaders>;

    /// Opens the state at the snapshot `index`, which is 0 for none. Returns the snapshot's ledger and size.
    fn load(&mut self, group: &Group, index: i64) -> Result<(Ledger, u64)>;

    /// Applies the next entries. A failure stops the group before a reader can see a half-applied command.
    fn apply(
        &mut self,
        group: &Group,
        interpreter: &mut Interpreter,
        entries: &Seq<Entry>,
    ) -> Result<()>;

    /// Advances `interpreter` over the entries that the state already reflects, when the log does not have them.
    fn skip_applied(&mut self, _: &mut Interpreter) {}

    /// Does the part of a snapshot for which commands must wait, and returns the rest. Unless `may_rebuild` is `true`,
    /// that job does not depend on the previous snapshot.
    fn capture(
        &mut self,
        group: &Group,
        interpreter: &Interpreter,
        may_rebuild: bool,
    ) -> Result<SaveJob>;

    /// Writes a snapshot of the current state, whether or not other members could read it.
    fn save_now(&mut self, group: &Group, interpreter: &Interpreter) -> Result<()> {
        let job = self.capture(group, interpreter, false)?;
        (job.write)(group, &Seq::new()).map(drop)
    }

    /// Returns the job that writes the export of the snapshot at an index, or `None` if snapshots are self-contained.
    fn exporter(&self) -> Option<ExportJob> {
        None
    }
}

pub(crate) type ExportJob = Box<dyn FnOnce(&Group, i64) -> Result<()> + Send>;
/// A function that writes a snapshot, given the entries since the previous one.
type SnapshotWriter = Box<dyn FnOnce(&Group, &Seq<Entry>) -> Result<SaveOutcome> + Send>;

/// The part of a snapshot that runs while further commands are applied.
pub(crate) struct SaveJob {
    /// `true` if the job passes over a large state.
    pub is_long: bool,
    pub write: SnapshotWriter,
}

pub(crate) struct SaveOutcome {
    pub file_bytes: u64,
    /// A digest of the state that was postponed until this snapshot, with its index.
    pub digest: Option<(i64, Digest)>,
}
