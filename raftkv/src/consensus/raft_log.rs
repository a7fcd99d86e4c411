//! The model's persistent variables `snapshot` and `log`, as one resource of the write-ahead log.
//!
//! As separate durable variables, each new snapshot would log the changes of the state machine, which repeat every value
//! of the Raft log up to three times. Here a snapshot logs only its position. Recovery derives it again from the entries,
//! with the model's own operators, so the model sees the values that it wrote. A later release must therefore apply
//! stored entries with the same effect.

mod stored;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use anyhow::Result;
use mpcal_runtime::value::{Data, Seq, Value};
use mpcal_runtime::wal::Wal;
use mpcal_runtime::{
    Cell, CellHeader, Durability, DurableCell, DurableHandle, MappingMacro, PlainVariable, Section,
    StepResult,
};
use parking_lot::Mutex;

pub(crate) use self::stored::Contents;
use self::stored::StoredLog;
use crate::raft::{Constants, Entry, Snapshot};

/// A server's snapshot and log. Clones refer to the same resource.
#[derive(Clone)]
pub(crate) struct RaftLog(DurableHandle<RaftLogCell>);

struct RaftLogCell {
    header: Arc<CellHeader>,
    constants: Arc<Constants>,
    committed: Mutex<Arc<Contents>>,
}

#[derive(Default)]
struct Staging {
    /// The contents that the critical section last read or wrote.
    contents: Option<Arc<Contents>>,
    is_written: bool,
}

impl RaftLog {
    /// Opens the resource with the contents stored in `wal`, or with `initial` if none are stored.
    pub(crate) fn open(wal: &Wal, constants: &Arc<Constants>, initial: Contents) -> Result<Self> {
        let stored = StoredLog::new(initial.clone()).replaying_with(constants);
        let handle = DurableHandle::open(wal, "raft", stored, |_| RaftLogCell {
            header: CellHeader::new(),
            constants: constants.clone(),
            committed: Mutex::new(Arc::new(initial)),
        })?;
        *handle.cell().committed.lock() = Arc::new(handle.state().contents(constants)?);
        Ok(Self(handle))
    }

    /// Returns the last committed contents, which may not be on disk yet.
    pub(crate) fn load(&self) -> Arc<Contents> {
        self.0.cell().committed.lock().clone()
    }

    /// Returns the critical section's copy of the contents, for writing.
    pub(crate) fn edit<'s>(&self, section: &'s mut Section) -> StepResult<&'s mut Contents> {
        let staged = self.0.stage(section)?;
        staged.is_written = true;
        Ok(Arc::make_mut(
            staged.contents.get_or_insert_with(|| self.load()),
        ))
    }

    /// Returns the model's variable `snapshot`.
    pub(crate) fn snapshot(&self) -> Variable<Snapshot> {
        Variable {
            whole: self.clone(),
            get: |contents| &contents.snapshot,
            get_mut: |contents| &mut contents.snapshot,
        }
    }

    /// Returns the model's variable `log`.
    pub(crate) fn log(&self) -> Variable<Seq<Entry>> {
        Variable {
            whole: self.clone(),
            get: |contents| &contents.log,
            get_mut: |contents| &mut contents.log,
        }
    }
}

impl Cell for RaftLogCell {
    type Staged = Staging;

    fn core(&self) -> &Arc<CellHeader> {
        &self.header
    }

    fn is_only_read(&self, staged: &Staging) -> bool {
        !staged.is_written
    }

    fn commit(&self, staged: &mut Staging) {
        if let Some(mut contents) = staged.contents.take().filter(|_| staged.is_written) {
            // The next edit is then found without comparing entries.
            Arc::make_mut(&mut contents).log.mark();
            let _earlier = std::mem::replace(&mut *self.committed.lock(), contents);
            self.header.changed();
        }
    }
}

impl DurableCell for RaftLogCell {
    type State = StoredLog;

    fn next_state(&self, staged: &Staging, stored: &StoredLog) -> Option<StoredLog> {
        let later = staged.contents.as_ref().filter(|_| staged.is_written)?;
        let earlier = self.committed.lock().clone();
        Some(stored.followed_by(&earlier, later, &self.constants))
    }
}

/// One of the two variables of a [`RaftLog`].
pub(crate) struct Variable<T> {
    whole: RaftLog,
    get: fn(&Contents) -> &T,
    get_mut: fn(&mut Contents) -> &mut T,
}

impl<T: Data> PlainVariable for Variable<T> {}

impl<T: Data> MappingMacro for Variable<T> {
    type Index = ();
    type Read = T;
    type Write = T;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<T> {
        let contents = self
            .whole
            .0
            .stage(section)?
            .contents
            .get_or_insert_with(|| self.whole.load());
        Ok((self.get)(contents).clone())
    }

    fn write(&mut self, section: &mut Section, (): &(), value: T) -> StepResult<()> {
        *(self.get_mut)(self.whole.edit(section)?) = value;
        Ok(())
    }

    fn class(&self) -> Durability {
        Durability::Durable
    }

    fn is_variable(&self) -> bool {
        true
    }

    fn value(&self) -> Option<Value> {
        Some((self.get)(&self.whole.load()).to_value())
    }
}
