//! The candidates for greedy shrinking: values that are simpler by one edit.
//!
//! An initial state guides the edits, so that a tuple or a function over all processes keeps its domain. A state that
//! lacked an entry would suggest a lemma that the proof does not need.

use mpcal_values::Value;

/// Returns the simpler variants of `value`, largest edits first. `initial` is the same part of an initial state.
pub(super) fn variants(value: &Value, initial: Option<&Value>) -> Vec<Value> {
    if initial == Some(value) {
        return Vec::new();
    }

    let mut found: Vec<_> = initial.into_iter().cloned().collect();
    match value {
        Value::Int(number) => {
            let smaller = [1, number / 2, number - number.signum()].into_iter();
            found.extend(
                smaller
                    .filter(|candidate| {
                        *candidate != 0 && candidate.unsigned_abs() < number.unsigned_abs()
                    })
                    .map(Value::Int),
            );
        }
        Value::Set(items) => {
            for item in items.iter() {
                let mut rest = items.clone();
                rest.remove(item);
                found.push(Value::Set(rest));
            }
        }
        Value::Seq(_) | Value::Function(_) => found.extend(function_variants(value, initial)),
        Value::Bool(_) | Value::Str(_) | Value::Model(_) => {}
    }
    found.dedup();
    found
}

fn function_variants(function: &Value, initial: Option<&Value>) -> Vec<Value> {
    let pairs = entries(function);
    let initial_pairs = initial.map(entries).unwrap_or_default();
    let is_sequence = matches!(function, Value::Seq(_));
    let can_shorten = match initial {
        Some(initial) => matches!(initial, Value::Seq(items) if items.is_empty()),
        None => {
            is_sequence
                && pairs
                    .iter()
                    .all(|(_, item)| matches!(item, Value::Function(_)))
        }
    };

    let mut found = Vec::new();
    for position in (0..pairs.len())
        .rev()
        .filter(|_| can_shorten && pairs.len() > 1)
    {
        let mut rest = pairs.clone();
        rest.remove(position);
        found.push(if is_sequence {
            Value::Seq(rest.into_iter().map(|(_, item)| item).collect())
        } else {
            Value::function(rest.into_iter().collect())
        });
    }

    for (position, (key, entry)) in pairs.iter().enumerate() {
        let counterpart = initial_pairs.iter().find(|(other, _)| other == key);
        for variant in variants(entry, counterpart.map(|(_, initial)| initial)) {
            let mut edited = pairs.clone();
            edited[position].1 = variant;
            found.push(Value::function(edited.into_iter().collect()));
        }
    }
    found
}

fn entries(value: &Value) -> Vec<(Value, Value)> {
    match value {
        Value::Seq(items) => (1..).map(Value::Int).zip(items.iter().cloned()).collect(),
        Value::Function(pairs) => pairs
            .iter()
            .map(|(key, entry)| (key, entry.clone()))
            .collect(),
        Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_) | Value::Set(_) => {
            Vec::new()
        }
    }
}
