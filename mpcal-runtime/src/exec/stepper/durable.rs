//! Durable archetypes, whose label, local variables and procedure stack are part of each step's log record.

use std::io;
use std::sync::Arc;

use parking_lot::Mutex;

use super::Stepper;
use crate::base::encoding::{decode, encode};
use crate::base::error::StepResult;
use crate::exec::archetype::Archetype;
use crate::txn::cell::{Cell, CellHeader};
use crate::txn::section::Section;
use crate::wal::{name_in_use, ChangeEmitter, Entry, LoggedResource, ResourceContent, Wal};

/// The durable store of an archetype's local state.
pub(super) struct StateStore<S> {
    cell: Arc<StateCell>,
    encode: fn(&Arc<str>, &S) -> Entry,
}

/// The participant in a critical section's commit that saves the archetype's local state. It adds that state to the
/// commit's record in the write-ahead log.
struct StateCell {
    core: Arc<CellHeader>,
    wal: Wal,
    name: Arc<str>,
    /// The archetype's serialized local state after its last committed step, or `None` if no step has been committed.
    last: Mutex<Option<Entry>>,
}

impl Drop for StateCell {
    fn drop(&mut self) {
        self.wal.release(&self.name, || {
            self.last.lock().as_ref().map(ResourceContent::whole)
        });
    }
}

impl LoggedResource for StateCell {
    fn commit_lock(&self) -> &Mutex<()> {
        &self.core.commit_lock
    }

    fn capture(&self) -> Option<ChangeEmitter> {
        self.last.lock().clone().map(Entry::into_emitter)
    }
}

impl<S> StateStore<S> {
    /// Adds the archetype's local state `state` to the pending writes of the critical section `section`. When the
    /// section commits, the state is written to the write-ahead log atomically with the section's other changes.
    pub(super) fn stage(&self, state: &S, section: &mut Section) -> StepResult<()> {
        self.cell.wal.check()?;
        *section.stage(&self.cell) = Some((self.encode)(&self.cell.name, state));
        Ok(())
    }
}

impl Cell for StateCell {
    type Staged = Option<Entry>;

    fn core(&self) -> &Arc<CellHeader> {
        &self.core
    }

    fn log(&self, staged: &Self::Staged) -> Option<&Wal> {
        staged.is_some().then_some(&self.wal)
    }

    fn journal(&self, staged: &mut Self::Staged) -> Option<(Wal, Entry)> {
        Some((self.wal.clone(), staged.clone()?))
    }

    fn commit(&self, staged: &mut Self::Staged) {
        *self.last.lock() = staged.take();
    }
}

impl<A: Archetype> Stepper<A> {
    /// Creates a stepper that logs the archetype's local state to `wal` under `name` with every step.
    ///
    /// If the log already holds a state under `name`, the archetype resumes from it. Labels and variables are matched
    /// by name, and a variable that the stored state lacks keeps its initial value.
    ///
    /// # Errors
    /// Fails if the stored state does not fit this archetype, or if `name` is already in use.
    pub fn durable(mut archetype: A, wal: &Wal, name: &str) -> io::Result<Self> {
        let types = wal.types(name, vec![A::state_schema()]);
        let (cell, is_new) = wal.claim_typed(name, &types, |content, converter| {
            let (wal, name): (_, Arc<str>) = (wal.clone(), name.into());
            let mut last = None;
            if let Some(content) = content {
                let stored = content.bytes().ok_or_else(|| types.undecodable())?;
                let state = match converter {
                    Some(converter) => {
                        decode(&converter.payload(stored, Some(&encode(archetype.state())))?)
                    }
                    None => decode(stored),
                };
                *archetype.state_mut() = state.ok_or_else(|| types.undecodable())?;
                last = Some(Entry::whole(&name, archetype.state()));
            }
            Ok(Arc::new(StateCell {
                core: CellHeader::new(),
                wal,
                name,
                last: Mutex::new(last),
            }))
        })?;
        if !is_new {
            return Err(name_in_use(name));
        }
        archetype.on_recovery().map_err(io::Error::other)?;

        let store = Some(StateStore {
            cell,
            encode: |name, state| Entry::whole(name, state),
        });
        Ok(Self {
            store,
            ..Self::new(archetype)
        })
    }
}
