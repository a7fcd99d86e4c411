//! The model's `mark` and `snapshot`, which keep the user's state machine in step with the model, and log compaction.
//!
//! The model compacts its log at its applied index, but that index has moved on by the time a snapshot's file is on
//! disk. The model's step is therefore disabled, and [`compact`] makes the same change, with the model's operators, at
//! the index of the file. It omits the update of `next`, which only saves an offer to a member that is down. The
//! process `compactor` in `tests/models/refinement.tla` models this step, but the proofs do not cover it. It is the
//! only step of the server that is written by hand.

use std::sync::atomic::Ordering;
use std::time::Duration;

use mpcal_runtime::resource::{Output, Shared, output};
use mpcal_runtime::value::Seq;
use mpcal_runtime::{Abort, Durability, MappingMacro, Section, StepResult, atomically, host};

use crate::error::{Error, Result};
use crate::group::Group;
use crate::model::{self, Entry, Machine, Mark, Snapshot};
use crate::parts::applied_file::EntryId;
use crate::parts::compaction::Gate;
use crate::parts::followers::LogExtent;

/// The interval at which a step that is not yet enabled is tried again.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The gate that disables the model's compaction, and announces each installed snapshot to the applier.
pub(crate) struct FileGate(pub Output<Machine>);

impl Gate<Snapshot> for FileGate {
    fn admit(&mut self, section: &mut Section) -> StepResult<()> {
        section.wait_for(false)
    }

    fn prepare(&mut self, section: &mut Section, mut snapshot: Snapshot) -> StepResult<Snapshot> {
        // The file reflects the batch, which the model never reads.
        snapshot.machine.batch = Seq::new();

        if snapshot.index > 0 {
            self.0.write(section, &(), snapshot.machine.clone())?;
        }
        Ok(snapshot)
    }
}

/// The model's `mark`. A write hands the applied batch to the user's state machine, which records it for a read
/// after the next restart.
pub(crate) struct Marker {
    pub recovered: EntryId,
    pub machine: Shared<Machine>,
    pub updates: Output<Machine>,
}

impl model::Marked for Marker {}

impl MappingMacro for Marker {
    type Index = ();
    type Read = Mark;
    type Write = Mark;

    fn read(&mut self, _: &mut Section, (): &()) -> StepResult<Mark> {
        let EntryId { term, index } = self.recovered;
        Ok(Mark {
            index,
            term,
            commit: 0,
        })
    }

    fn write(&mut self, section: &mut Section, (): &(), _: Mark) -> StepResult<()> {
        let machine = self.machine.get(section).clone();
        if machine.batch.is_empty() {
            return Ok(());
        }
        self.updates.write(section, &(), machine)
    }

    fn class(&self) -> Durability {
        Durability::External
    }
}

/// Returns `true` if a follower that has fetched the current snapshot still needs the entries after it.
pub(crate) fn is_log_needed(group: &Group) -> bool {
    // A member that is down is also offered the snapshot, but does not fetch it.
    if !group.snapshots.was_fetched_recently() {
        return false;
    }

    let snapshot = group.storage.snapshot.load();
    let log = group.storage.log.load();
    let machine = group.machine.load();
    let state_bytes = group
        .snapshots
        .sent_bytes
        .load(Ordering::Relaxed)
        .cast_signed();

    group.followers.need_log(|matched| {
        let end = group.constants.end_at(&snapshot, &log, matched);
        LogExtent {
            snapshot_index: snapshot.index,
            last_index: machine.index,
            retained_bytes: machine.end - snapshot.machine.end,
            state_bytes,
            is_follower_close: matched + machine.batch.len() as i64 >= machine.index
                || end.is_ok_and(|end| machine.end - end <= group.constants.keep_bytes / 2),
        }
    })
}

/// Returns the entries from the snapshot up to the applied entry `index`, or `None` if the snapshot includes that entry.
pub(crate) async fn entries_up_to(group: &Group, index: i64) -> Result<Option<Seq<Entry>>> {
    once_logged(group, index, |_, snapshot, log| {
        Ok(group
            .constants
            .entries(&snapshot, log, snapshot.index + 1, index)?)
    })
    .await
}

/// Makes the file for `machine` the group's snapshot, compacts the log, and waits until that change is durable.
/// Returns `false` if a later snapshot has been installed.
pub(crate) async fn compact(group: &Group, machine: &Machine) -> Result<bool> {
    let constants = &group.constants;
    let mut storage = group.storage.clone();
    let (mut commit, committed) = output(1);

    let step = once_logged(group, machine.index, |section, old, log| {
        let retained_start = machine.end - constants.keep_bytes;
        let from = constants.within(&old, log, old.from, machine.index, retained_start)?;
        let retained = constants.entries(&old, log, from + 1, constants.last(&old, log)?)?;
        let snapshot = Snapshot {
            index: machine.index,
            machine: machine.clone(),
            ..constants.behind(old, log, from)?
        };

        storage.snapshot.write(section, &(), snapshot)?;
        storage.log.write(section, &(), retained)?;
        commit.write(section, &(), true)
    });

    // An output is released only once its step is on disk. Until then, a restart needs the previous file.
    Ok(step.await?.is_some() && committed.receive().await)
}

/// Runs `step` atomically once the log has the applied entry `index`. Returns `None` if the snapshot includes it.
async fn once_logged<T>(
    group: &Group,
    index: i64,
    mut step: impl FnMut(&mut Section, Snapshot, &Seq<Entry>) -> StepResult<T>,
) -> Result<Option<T>> {
    let mut storage = group.storage.clone();
    loop {
        let attempt = atomically(|section| {
            let snapshot = storage.snapshot.read(section, &())?;
            let log = storage.log.read(section, &())?;
            if index <= snapshot.index {
                return Ok(None);
            }

            // A leader can apply an entry that so far only its followers have stored.
            section.wait_for(index <= group.constants.last(&snapshot, &log)?)?;
            step(section, snapshot, &log).map(Some)
        });

        match attempt.await {
            Ok(result) => return Ok(result),
            Err(Abort::Retry) => host::sleep(POLL_INTERVAL).await,
            Err(error) => return Err(Error::Failed(format!("cannot compact the log: {error:?}"))),
        }
    }
}
