//! The model's `mark` and `snapshot`, which keep the model in step with the user's state machine.
//!
//! The model compacts its log at its applied index, which is safe only if a file holds the user's state at that index.
//! When a snapshot is due, `mark` therefore asks for the file and blocks further applying. `snapshot` blocks compaction
//! until the file is on disk. Elections and replication continue, and the model lets any step be late.

use std::sync::atomic::Ordering;
use std::sync::Arc;

use mpcal_runtime::resource::{Output, Shared};
use mpcal_runtime::value::Seq;
use mpcal_runtime::{Durability, MappingMacro, Section, StepResult};

use crate::applier::Update;
use crate::group::Group;
use crate::model::{self, Machine, Mark, Snapshot};
use crate::parts::compaction::Gate;
use crate::parts::followers::LogExtent;

/// The gate that postpones compaction until the snapshot's file is on disk.
#[derive(Clone)]
pub(crate) struct FileGate {
    group: Arc<Group>,
    /// `true` from the request for a file until the next snapshot.
    is_saving: Shared<bool>,
    updates: Output<Update>,
}

impl FileGate {
    pub(crate) fn new(group: &Arc<Group>, updates: Output<Update>) -> Self {
        Self {
            group: group.clone(),
            is_saving: Shared::new(false),
            updates,
        }
    }

    /// Returns `true` if a snapshot of `machine` should be taken. That implies the guard of the model's compaction.
    fn is_due(&self, machine: &Machine) -> bool {
        let group = &self.group;
        let snapshot = group.storage.snapshot.load();
        let keep_bytes = group.constants.keep_bytes;
        let state_bytes = group.snapshot_bytes.load(Ordering::Relaxed).cast_signed();
        let retained_bytes = machine.end - snapshot.machine.end;

        let measure = |matched| {
            let end = group
                .constants
                .end_at(&snapshot, &group.storage.log.load(), matched);
            LogExtent {
                snapshot_index: snapshot.index,
                last_index: machine.index,
                retained_bytes,
                state_bytes,
                is_follower_close: matched + machine.batch.len() as i64 >= machine.index
                    || end.is_ok_and(|end| machine.end - end <= keep_bytes / 2),
            }
        };
        retained_bytes > keep_bytes.max(state_bytes) && !group.followers.need_log(measure)
    }
}

impl Gate<Snapshot> for FileGate {
    fn admit(&mut self, section: &mut Section) -> StepResult<()> {
        // The step reads the variable again after it has written it.
        if self.is_saving.change(section).is_none() {
            let is_saving = *self.is_saving.get(section);
            section.wait_for(is_saving)?;

            let saved = *self.group.saved_index.get(section);
            let applied = self.group.machine.get(section).index;
            section.wait_for(saved == applied)?;
        }
        Ok(())
    }

    fn prepare(&mut self, section: &mut Section, mut snapshot: Snapshot) -> StepResult<Snapshot> {
        // The file reflects the batch, which the model never reads.
        snapshot.machine.batch = Seq::new();

        *self.is_saving.get_mut(section) = false;
        if snapshot.index > 0 {
            self.updates
                .write(section, &(), (snapshot.machine.clone(), false))?;
        }
        Ok(snapshot)
    }
}

/// The model's `mark`. A write hands the applied batch to the user's state machine. No mark survives a restart.
pub(crate) struct Marker(pub FileGate);

impl model::Marked for Marker {}

impl MappingMacro for Marker {
    type Index = ();
    type Read = Mark;
    type Write = Mark;

    fn read(&mut self, _: &mut Section, (): &()) -> StepResult<Mark> {
        Ok(Mark {
            index: 0,
            term: 0,
            commit: 0,
        })
    }

    fn write(&mut self, section: &mut Section, (): &(), _: Mark) -> StepResult<()> {
        let gate = &mut self.0;
        let machine = gate.group.machine.get(section).clone();
        if machine.batch.is_empty() {
            return Ok(());
        }

        let is_saving = *gate.is_saving.get(section);
        section.wait_for(!is_saving)?;

        let saves = gate.is_due(&machine);
        if saves {
            *gate.is_saving.get_mut(section) = true;
        }
        gate.updates.write(section, &(), (machine, saves))
    }

    fn class(&self) -> Durability {
        Durability::External
    }
}
