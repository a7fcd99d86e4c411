//! The image of a counterexample's last step under a refinement mapping, which its states do not show.

use std::collections::HashSet;

use mpcal_check::{ComponentValue, Failure, State};
use mpcal_eval::spec::{Builtin, DefinitionId, Spec, Term, TermKind};
use mpcal_values::Value;

use super::predicate_of;
use crate::evaluation::initial_state;
use crate::report::Counterexample;
use crate::terms::{apply, behaviour, call, literal, reachable, term};

/// Returns a sentence for each mapped variable in the subscripts of the action property that `found` violates.
pub(crate) fn mapped_step(found: &Counterexample) -> Vec<String> {
    let (Failure::Property(name, _), [.., before, after]) = (&found.failure, &found.states[..])
    else {
        return Vec::new();
    };
    let spec = &found.spec;

    let describe = |id: DefinitionId| {
        let variable = &spec.definitions[id.0 as usize].name;
        let old = evaluate(spec, id, before)?;
        let new = evaluate(spec, id, after)?;
        Some(if old == new {
            format!("the last step leaves {variable} at {old}")
        } else {
            format!("the last step changes {variable} from {old} to {new}")
        })
    };
    spec.properties
        .iter()
        .filter(|property| property.name == *name)
        .flat_map(|property| mapped_variables(spec, &property.term))
        .filter_map(describe)
        .collect()
}

/// Returns the definitions in the subscripts of `property` that are neither variables nor tuples.
fn mapped_variables(spec: &Spec, property: &Term) -> Vec<DefinitionId> {
    let mut pending = Vec::new();
    for part in reachable(&spec.definitions, property) {
        if let TermKind::Builtin(Builtin::ActionOrStutter, operands) = &part.kind {
            pending.push(&operands[1]);
        }
    }

    let mut visited = HashSet::new();
    let mut found = Vec::new();
    while let Some(next) = pending.pop() {
        match &next.kind {
            TermKind::Builtin(Builtin::Tuple, items) => pending.extend(items.iter().rev()),
            TermKind::Call(id, arguments) if arguments.is_empty() && visited.insert(*id) => {
                let body = &spec.definitions[id.0 as usize].body;
                match body.kind {
                    TermKind::Variable(_) | TermKind::Builtin(Builtin::Tuple, _) => {
                        pending.push(body)
                    }
                    _ => found.push(*id),
                }
            }
            _ => {}
        }
    }
    found
}

/// Returns the value of a definition in `state`, or `None` if it reads a variable that `state` does not list.
fn evaluate(spec: &Spec, id: DefinitionId, state: &State) -> Option<Value> {
    let mapping = call(id);
    let mut values = vec![Value::Bool(false); spec.variables.len()];
    for part in reachable(&spec.definitions, &mapping) {
        if let TermKind::Variable(index) = part.kind {
            let mut components = state.components.iter();
            let component =
                components.find(|component| *component.name == *spec.variables[index])?;
            let ComponentValue::Value(value) = &component.value else {
                return None;
            };
            values[index] = value.clone();
        }
    }

    let result = apply(
        Builtin::Equal,
        vec![term(TermKind::Variable(values.len())), mapping],
    );
    let init = apply(Builtin::And, vec![predicate_of(&values), result]);
    let mut extended = Spec {
        behaviour: behaviour(init, literal(Value::Bool(false))),
        ..spec.clone()
    };
    extended.variables.push("#result".into());
    initial_state(&extended)?.pop()
}
