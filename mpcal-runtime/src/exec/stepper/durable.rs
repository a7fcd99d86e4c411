//! Durable archetypes, whose steps log the changes of their label, local variables and procedure stack.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;

use parking_lot::Mutex;
use serde::Serialize;

use super::Stepper;
use crate::base::encoding::encode;
use crate::base::encoding::stored::decode;
use crate::base::error::StepResult;
use crate::exec::archetype::Archetype;
use crate::txn::cell::{Cell, CellHeader};
use crate::txn::section::Section;
use crate::value::changes::{Change, Parts};
use crate::value::check_nesting;
use crate::value::delta::Delta;
use crate::wal::{
    ChangeEmitter, EncodedParts, Entry, LoggedResource, ResourceContent, Wal, name_in_use,
};

/// The durable store of an archetype's local state. It is a trait object, so that only durable archetypes compile it.
pub(super) trait StateStore<A: Archetype>: Send + Sync {
    /// Adds the archetype's local state `state` to the pending writes of the critical section `section`. When the
    /// section commits, the state is written to the write-ahead log atomically with the section's other changes.
    fn stage(&self, state: &A::State, section: &mut Section) -> StepResult<()>;

    /// Applies the deferred edits of the archetype's `state` after a commit.
    fn apply_deferred_edits(&self, state: &mut A::State);
}

impl<A: Archetype> StateStore<A> for Arc<StateCell<A::State>> {
    fn stage(&self, state: &A::State, section: &mut Section) -> StepResult<()> {
        self.wal.check()?;
        let entry =
            check_nesting(
                || match self.last.lock().as_ref().filter(|_| self.has_schema) {
                    Some(last) => Entry::written_by(&self.name, |sink| {
                        A::write_state_delta(state, last, sink)
                    }),
                    None => Entry::whole(&self.name, state),
                },
            )?;
        *section.stage(self) = Some((state.clone(), entry));
        Ok(())
    }

    fn apply_deferred_edits(&self, state: &mut A::State) {
        // A state without a schema is usually hand-written, and may be costly to clone.
        if !self.has_schema {
            return;
        }

        // The states differ only if one was restored while its step was in doubt. The comparison skips what they share.
        let mut last = self.last.lock();
        if last.as_ref() != Some(state) {
            return;
        }

        // The cell's copy shares the collections, so it is dropped meanwhile. The lock is held throughout, because a
        // compaction that found no state would leave the archetype out of the log.
        *last = None;
        if let Err(panic) = catch_unwind(AssertUnwindSafe(|| A::apply_deferred_edits(state))) {
            // For the same reason, the log must stop if the state is lost. Its records are intact.
            self.wal
                .halt(format!("an edit of `{}` has panicked", self.name));
            resume_unwind(panic);
        }
        *last = Some(state.clone());
    }
}

/// The participant in a critical section's commit that saves the archetype's local state. It adds the state's change
/// to the commit's record in the write-ahead log.
struct StateCell<S: Serialize> {
    core: Arc<CellHeader>,
    wal: Wal,
    name: Arc<str>,
    has_schema: bool,
    /// The state that the log holds, if any. Only the archetype's steps replace it, one at a time, so a staged delta
    /// cannot become stale.
    last: Mutex<Option<S>>,
}

impl<S: Serialize> Drop for StateCell<S> {
    fn drop(&mut self) {
        self.wal.release(&self.name, || {
            let entry = Entry::whole(&self.name, self.last.lock().as_ref()?);
            Some(ResourceContent::whole(&entry))
        });
    }
}

impl<S: Serialize + Clone + Send + Sync + 'static> LoggedResource for StateCell<S> {
    fn commit_lock(&self) -> &Mutex<()> {
        &self.core.commit_lock
    }

    fn capture(&self) -> Option<ChangeEmitter> {
        // The caller holds the commit lock, so the encoding is left to the emitter.
        let state = self.last.lock().clone()?;
        let name = self.name.clone();
        Some(Box::new(move |emit| {
            Entry::whole(&name, &state).into_emitter()(emit)
        }))
    }
}

impl<S: Serialize + Send + Sync + 'static> Cell for StateCell<S> {
    type Staged = Option<(S, Entry)>;

    fn core(&self) -> &Arc<CellHeader> {
        &self.core
    }

    fn log(&self, staged: &Self::Staged) -> Option<&Wal> {
        staged.is_some().then_some(&self.wal)
    }

    fn journal(&self, staged: &mut Self::Staged) -> Option<(Wal, Entry)> {
        let (_, entry) = staged.as_ref()?;
        Some((self.wal.clone(), entry.clone()))
    }

    fn commit(&self, staged: &mut Self::Staged) {
        if let Some((state, _)) = staged.take() {
            *self.last.lock() = Some(state);
        }
    }
}

/// Replays a state that was stored with the current type.
fn recover<A: Archetype>(content: &mut ResourceContent) -> Option<A::State> {
    if let Some(state) = content.take_decoded() {
        return state;
    }

    let mut state = None;
    content.for_each_delta(|delta| apply_delta::<A>(&mut state, delta))?;
    state
}

fn apply_delta<A: Archetype>(
    state: &mut Option<A::State>,
    delta: Delta<EncodedParts<'_>>,
) -> Option<()> {
    if let Delta::Part(index, deltas) = delta {
        return A::apply_state_delta(state.as_mut()?, index, deltas);
    }
    let Delta::Flat(Change::Whole(mut whole)) = delta else {
        return None;
    };
    *state = Some(whole.value()?);
    Some(())
}

impl<A: Archetype> Stepper<A> {
    /// Returns the decoder of the state that a [durable](Self::durable) stepper stores.
    #[cfg(feature = "replicas")]
    pub(crate) fn decoder() -> crate::wal::replicated::Decoder {
        crate::wal::replicated::Decoder::of_deltas(apply_delta::<A>)
    }

    /// Creates a stepper that logs the changes of the archetype's local state to `wal` under `name` with every step.
    ///
    /// If the log already holds a state under `name`, the archetype resumes from it. Labels and variables are matched
    /// by name, and a variable that the stored state lacks keeps its initial value.
    ///
    /// # Errors
    /// Fails if the stored state does not fit this archetype, or if `name` is already in use.
    pub fn durable(mut archetype: A, wal: &Wal, name: &str) -> io::Result<Self> {
        let schema = A::state_schema();
        let has_schema = schema.is_some();
        let mut types = wal.types(name, vec![schema]);
        if !A::IS_GENERATED {
            types = types.with_outline(crate::wal::Outline::of::<A::State>);
        }

        let (cell, is_new) = wal.claim_typed(name, &types, |content, converter| {
            let (wal, name): (_, Arc<str>) = (wal.clone(), name.into());
            let mut last = None;
            if let Some(content) = content {
                let state = types.revised(|| {
                    let state = match converter {
                        Some(converter) => {
                            decode(&converter.state(content, &encode(archetype.state()))?)
                        }
                        // A user's wrapper around a generated archetype has its schema, but cannot apply its deltas.
                        None => {
                            recover::<A>(content).or_else(|| decode(&content.encode_by_schema()?))
                        }
                    };
                    state.ok_or_else(|| types.undecodable())
                })?;
                *archetype.state_mut() = state;
                last = Some(archetype.state().clone());
            }
            Ok(Arc::new(StateCell {
                core: CellHeader::new(),
                wal,
                name,
                has_schema,
                last: Mutex::new(last),
            }))
        })?;
        if !is_new {
            return Err(name_in_use(name));
        }
        archetype.on_recovery().map_err(io::Error::other)?;

        Ok(Self {
            store: Some(Box::new(cell)),
            ..Self::new(archetype)
        })
    }
}
