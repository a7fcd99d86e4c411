//! Archetypes with some durable local variables.
//!
//! Each such variable is a [`Durable`], which a step writes if it has changed the variable. The log therefore holds
//! deltas, and nothing of the label or the other locals.
//!
//! Reading one needs no transaction. The archetype is its only writer, so its own copy is current, and its output already
//! waits for the records of its earlier steps.

use super::{ProcessWiring, Variable};
use crate::base::error::StepResult;
use crate::deploy::error::Result;
use crate::exec::archetype::{Archetype, Fairness};
use crate::resource::Durable;
use crate::txn::mapping::MappingMacro;
use crate::txn::section::Section;
use crate::value::delta::{DeltaSink, DeltaSource};
use crate::value::{Data, Schema, Value};

/// An archetype together with the storage of its durable local variables.
pub struct DurableLocals<A: Archetype> {
    archetype: A,
    locals: Vec<Box<dyn Local<A::State>>>,
    /// `true` once a step has committed, from which time the state has the stored values.
    is_loaded: bool,
}

/// A durable local variable in a state of the type `S`.
trait Local<S>: Send {
    fn load(&mut self, state: &mut S);

    fn store(&mut self, state: &mut S, section: &mut Section) -> StepResult<()>;

    fn after_commit(&mut self, state: &mut S);
}

struct Field<S, T: Data> {
    stored: Durable<T>,
    of: fn(&mut S) -> &mut T,
    /// `true` if the last attempt has changed the variable.
    is_changed: bool,
}

impl<S, T: Data> Local<S> for Field<S, T> {
    fn load(&mut self, state: &mut S) {
        *(self.of)(state) = self.stored.load();
    }

    fn store(&mut self, state: &mut S, section: &mut Section) -> StepResult<()> {
        let value = (self.of)(state);
        let stored = self.stored.load();
        self.is_changed = *value != stored;
        if self.is_changed {
            return self.stored.write(section, &(), value.clone());
        }

        // Sharing memory with the stored copy makes the next comparison cheap.
        *value = stored;
        Ok(())
    }

    fn after_commit(&mut self, state: &mut S) {
        if self.is_changed {
            self.stored.apply_deferred_edits((self.of)(state));
        }
    }
}

impl<A: Archetype> DurableLocals<A> {
    /// Wraps an archetype that is in its initial state.
    pub fn new(archetype: A) -> Self {
        Self {
            archetype,
            locals: Vec::new(),
            is_loaded: false,
        }
    }

    /// Makes the local variable `name` durable, and recovers its value. `of` finds the variable in the state.
    pub fn local<T: Data>(
        mut self,
        process: &mut ProcessWiring<'_, '_>,
        name: &'static str,
        of: fn(&mut A::State) -> &mut T,
    ) -> Result<Self> {
        let pattern = format!("{}(_).{name}", self.archetype.name());
        let value = of(self.archetype.state_mut());
        #[cfg(feature = "replicas")]
        {
            process.node.note_schema::<T>();
            process
                .node
                .note_stored(&pattern, &|| super::Decoder::of(value.clone()));
        }

        if let Some((core, stored_name)) = process.storage(pattern)? {
            let stored = Durable::new(&core.wal_for(&stored_name)?, &stored_name, value.clone())?;
            *value = stored.load();
            self.archetype.on_recovery()?;
            core.expose(
                process.position,
                name,
                Variable::of_durable(&core, &stored)?,
            );
            self.locals.push(Box::new(Field {
                stored,
                of,
                is_changed: false,
            }));
        }
        Ok(self)
    }
}

impl<A: Archetype> Archetype for DurableLocals<A> {
    type State = A::State;

    const IS_SHUFFLED: bool = A::IS_SHUFFLED;

    fn name(&self) -> &'static str {
        self.archetype.name()
    }

    fn process(&self) -> Value {
        self.archetype.process()
    }

    fn label_of(state: &A::State) -> &'static str {
        A::label_of(state)
    }

    fn labels() -> &'static [&'static str] {
        A::labels()
    }

    fn label_index_of(state: &A::State) -> usize {
        A::label_index_of(state)
    }

    fn fairness_of(state: &A::State, process: Fairness) -> Fairness {
        A::fairness_of(state, process)
    }

    fn variables_of(state: &A::State) -> Vec<(&'static str, Value)> {
        A::variables_of(state)
    }

    fn state_schema() -> Option<Schema> {
        A::state_schema()
    }

    fn apply_deferred_edits(state: &mut A::State) {
        A::apply_deferred_edits(state);
    }

    fn after_commit(&mut self) {
        self.is_loaded = true;
        self.archetype.after_commit();
        for local in &mut self.locals {
            local.after_commit(self.archetype.state_mut());
        }
    }

    fn write_state_delta(state: &A::State, earlier: &A::State, sink: &mut impl DeltaSink) {
        A::write_state_delta(state, earlier, sink);
    }

    fn apply_state_delta(
        state: &mut A::State,
        index: usize,
        deltas: impl DeltaSource,
    ) -> Option<()> {
        A::apply_state_delta(state, index, deltas)
    }

    fn parameters(&self) -> Vec<(&'static str, Option<Value>)> {
        self.archetype.parameters()
    }

    fn is_done(&self) -> bool {
        self.archetype.is_done()
    }

    fn state(&self) -> &A::State {
        self.archetype.state()
    }

    fn state_mut(&mut self) -> &mut A::State {
        self.archetype.state_mut()
    }

    fn is_local(&self) -> bool {
        // Any step may change a durable variable, and so needs a transaction.
        false
    }

    fn step(&mut self, section: &mut Section) -> StepResult<()> {
        if !self.is_loaded {
            for local in &mut self.locals {
                local.load(self.archetype.state_mut());
            }
        }

        self.archetype.step(section)?;
        self.locals
            .iter_mut()
            .try_for_each(|local| local.store(self.archetype.state_mut(), section))
    }
}
