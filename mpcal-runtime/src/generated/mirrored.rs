//! Archetypes whose label or local variable is read by a mapping macro that runs in memory.
//!
//! The macro reads a *mirror*: a shared function from process ids to values, which each step updates as it commits.

use crate::resource::Shared;
use crate::value::delta::{DeltaSink, DeltaSource};
use crate::value::{Data, Eval, EvalError, Function, Schema, Value};
use crate::{Archetype, Fairness, Section, StepResult};

/// The part of a process's state that a mirror copies.
#[derive(Clone, Copy, Debug)]
pub enum StatePart {
    /// The label. The list has the labels that the translation renames, each with its name in `pc`.
    Label(&'static [(&'static str, &'static str)]),
    /// The local variable with this name.
    Variable(&'static str),
}

/// An archetype that keeps its entry in a mirror of the type `T` up to date.
pub struct Mirrored<A, T: Data> {
    archetype: A,
    mirror: Option<Shared<T>>,
    part: StatePart,
}

impl<A: Archetype, T: Data> Mirrored<A, T> {
    /// Wraps `archetype`, and adds its entry to `mirror`.
    ///
    /// # Errors
    /// Fails if the part has no value of the mirror's type.
    pub fn new(archetype: A, mirror: &Shared<T>, part: StatePart) -> Eval<Self> {
        Self::on_node(archetype, Some(mirror), part)
    }

    /// Wraps a process of a generated node, which has a mirror only if it runs mapping macros in memory.
    ///
    /// # Errors
    /// Fails like [`new`](Self::new).
    pub fn on_node(archetype: A, mirror: Option<&Shared<T>>, part: StatePart) -> Eval<Self> {
        let mirrored = Self {
            archetype,
            mirror: mirror.cloned(),
            part,
        };
        mirrored.publish()?;
        Ok(mirrored)
    }

    /// Updates the mirror outside a step.
    fn publish(&self) -> Eval<()> {
        let Some(mirror) = &self.mirror else {
            return Ok(());
        };
        let id = self.archetype.process();
        let value = self.value()?;

        // The update cannot return an error, so try the conversion first.
        with_entry(&mirror.load(), &id, &value)?;
        mirror.update(move |entries| with_entry(entries, &id, &value).ok());
        Ok(())
    }

    fn value(&self) -> Eval<Value> {
        match self.part {
            StatePart::Label(renamed) => {
                let label = self.archetype.label();
                Ok(super::text(
                    renamed
                        .iter()
                        .find(|(original, _)| *original == label)
                        .map_or(label, |(_, name)| name),
                ))
            }
            StatePart::Variable(name) => {
                let variable = A::variables_of(self.archetype.state())
                    .into_iter()
                    .find(|(variable, _)| *variable == name);
                variable
                    .map(|(_, value)| value)
                    .ok_or_else(|| EvalError(format!("there is no variable `{name}`")))
            }
        }
    }
}

fn with_entry<T: Data>(mirror: &T, id: &Value, value: &Value) -> Eval<T> {
    let mut entries = Function::<Value, Value>::from_value(&mirror.to_value())?;
    entries.insert(id.clone(), value.clone());
    T::from_value(&Value::function(entries))
}

impl<A: Archetype, T: Data> Archetype for Mirrored<A, T> {
    type State = A::State;

    const IS_GENERATED: bool = A::IS_GENERATED;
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
        self.archetype.after_commit();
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

    fn on_recovery(&self) -> Eval<()> {
        self.archetype.on_recovery()?;
        self.publish()
    }

    fn is_local(&self) -> bool {
        self.mirror.is_none() && self.archetype.is_local()
    }

    fn step(&mut self, section: &mut Section) -> StepResult<()> {
        let Some(mirror) = &self.mirror else {
            return self.archetype.step(section);
        };

        let before = self.value()?;
        self.archetype.step(section)?;
        let after = self.value()?;

        if after != before {
            let entries = mirror.get_mut(section);
            *entries = with_entry(entries, &self.archetype.process(), &after)?;
        }
        Ok(())
    }
}
