//! States, actions and counterexamples as the TLA+ records that TLC gives to a specification.

use std::sync::Arc;

use mpcal_compiler::Sources;
use mpcal_eval::spec::{Location, Spec};
use mpcal_eval::{Evaluator, Program};
use mpcal_values::Value;

use super::{Specification, span, terms};
use crate::model::report::{State, Verdict};
use crate::model::system::ComponentValue;

pub(super) fn record(fields: impl IntoIterator<Item = (impl AsRef<str>, Value)>) -> Value {
    Value::function(
        fields
            .into_iter()
            .map(|(name, value)| (Value::Str(name.as_ref().into()), value))
            .collect(),
    )
}

fn tuple(items: impl IntoIterator<Item = Value>) -> Value {
    Value::Seq(items.into_iter().collect())
}

fn state_record(state: &State) -> Value {
    record(
        state
            .components
            .iter()
            .filter_map(|variable| match &variable.value {
                ComponentValue::Value(value) => Some((&variable.name, value.clone())),
                ComponentValue::Process(..) => None,
            }),
    )
}

fn location_record(sources: &Sources, location: Location) -> Value {
    let (file, origin) = sources.origin(span(location));
    let (line, column) = file.line_column(origin.start);
    let (end_line, after) = file.line_column(origin.end);

    record([
        ("beginLine", Value::Int(line as i64)),
        ("beginColumn", Value::Int(column as i64)),
        ("endLine", Value::Int(end_line as i64)),
        ("endColumn", Value::Int((after as i64 - 1).max(1))),
        (
            "module",
            Value::Str(file.file_name().trim_end_matches(".tla").into()),
        ),
    ])
}

/// The parts of an action's record that are the same for all of its steps.
struct ActionSignature {
    fields: [(&'static str, Value); 2],
    parameters: Vec<Option<Arc<str>>>,
}

/// A builder of the records that describe actions.
pub(super) struct ActionRecords {
    /// The record of the initial predicate.
    pub(super) initial: Option<Value>,
    /// One entry for each label of the program.
    signatures: Vec<ActionSignature>,
}

impl ActionRecords {
    pub(super) fn new(spec: &Spec, program: &Program, sources: &Sources) -> Self {
        let fields = |name: &str, location| {
            [
                ("name", Value::Str(name.into())),
                ("location", location_record(sources, location)),
            ]
        };
        let signature = |(name, location)| {
            let definition = terms::action_definition(spec, name, location);
            let parameters = definition
                .iter()
                .flat_map(|definition| &definition.parameters);
            ActionSignature {
                fields: fields(
                    name,
                    definition.map_or(location, |definition| definition.body.location),
                ),
                parameters: parameters
                    .map(|parameter| spec.local_names.get(&parameter.id).cloned())
                    .collect(),
            }
        };

        let initial = terms::initial_predicate(spec)
            .map(|initial| record(fields(&initial.name, initial.body.location)));
        Self {
            initial,
            signatures: program.labels().map(signature).collect(),
        }
    }

    /// Returns the record for a step of the action with the index `label`. An unknown argument is left out.
    pub(super) fn of_step(&self, label: usize, arguments: Vec<Option<Value>>) -> Value {
        let ActionSignature { fields, parameters } = &self.signatures[label];
        let context: Vec<_> = parameters
            .iter()
            .zip(arguments)
            .filter_map(|(name, argument)| name.as_deref().zip(argument))
            .collect();

        let mut fields = fields.to_vec();
        if !context.is_empty() {
            fields.push((
                "parameters",
                tuple(context.iter().map(|(name, _)| Value::Str((*name).into()))),
            ));
            fields.push(("context", record(context)));
        }
        record(fields)
    }
}

#[doc(hidden)]
impl Specification {
    /// Returns the value of `CounterExample` for a verdict of the latest search, or `None` if it has no states.
    /// The result is an error if a value is too large to export.
    #[must_use]
    pub fn counterexample(&self, verdict: &Verdict) -> Option<Result<Value, String>> {
        let states = verdict.states();
        let last = states.len().checked_sub(1)?;
        if let Err(cause) = State::check_exportable(states) {
            return Some(Err(cause));
        }

        let mut nodes: Vec<_> = (1..)
            .zip(states)
            .map(|(n, state)| tuple([Value::Int(n), state_record(state)]))
            .collect();
        let mut actions = self.actions(states)?;

        match verdict {
            // The last state of a cycle is an earlier one, and has that state's number.
            Verdict::Unmet(_, _, Some(back_to)) => nodes[last] = nodes[*back_to].clone(),
            Verdict::Unmet(_, _, None) => {
                nodes.push(nodes[last].clone());
                actions.push(actions[last].clone());
            }
            Verdict::Holds | Verdict::Violated(..) => {}
        }

        let edge = |(ends, action): (&[Value], &Value)| {
            tuple([ends[0].clone(), action.clone(), ends[1].clone()])
        };
        let edges = nodes.windows(2).zip(&actions[1..]).map(edge).collect();
        Some(Ok(record([
            ("action", Value::Set(edges)),
            ("state", Value::Set(nodes.into_iter().collect())),
        ])))
    }

    /// Returns `value` in TLC's binary format, compressed.
    ///
    /// # Errors
    ///
    /// Fails if a number is too large for the format.
    pub fn serialize(&self, value: &Value) -> Result<Vec<u8>, String> {
        self.context.program.serialize(value)
    }

    /// Returns the record of the action that leads to each of `states`, or `None` if there is no behaviour.
    fn actions(&self, states: &[State]) -> Option<Vec<Value>> {
        let program = Some(&self.context.program).filter(|program| program.has_behaviour())?;
        let records = ActionRecords::new(&self.spec, program, &self.context.sources);
        let vectors = &self.details.lock().states;
        let mut evaluator = Evaluator::new(program.clone());
        evaluator.mute(true);

        let mut actions = vec![
            records
                .initial
                .clone()
                .unwrap_or_else(|| records.of_step(0, Vec::new())),
        ];
        for (from, state) in states[1..].iter().enumerate() {
            let text = state.step.as_ref().map_or("", |(_, text)| text);
            let name = text.split_once('(').map_or(text, |(name, _)| name);
            let label = program
                .labels()
                .position(|(known, _)| known == name)
                .unwrap_or(0);

            let step = vectors.get(from..from + 2).filter(|_| name != text);
            let arguments =
                step.and_then(|step| self.arguments(&mut evaluator, &step[0], text, &step[1]));
            actions.push(records.of_step(label, arguments.unwrap_or_default()));
        }
        Some(actions)
    }

    /// Repeats the step from `state` to `next` that is shown as `text`, and returns the arguments of its action.
    fn arguments(
        &self,
        evaluator: &mut Evaluator,
        state: &[u32],
        text: &str,
        next: &[u32],
    ) -> Option<Vec<Option<Value>>> {
        let mut arguments = Vec::new();
        self.context.load(evaluator, state);

        // An error after the step does not concern its arguments.
        let _ = evaluator.compute_successors_with_arguments(&mut arguments);
        let at = (0..evaluator.successors().len()).find(|at| {
            let fits = evaluator
                .changes(*at)
                .iter()
                .all(|[component, id]| next[*component as usize] == *id);
            fits && evaluator.describe(*at) == text
        })?;
        Some(arguments.swap_remove(at))
    }
}
