//! The trace exploration module of `-generateSpecTE`: a specification whose only behaviour is the counterexample.
//!
//! The file includes its configuration. Users add expressions to its alias, and check it to see their values.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use mpcal_check::{ComponentValue, State, Verdict};
use mpcal_values::Value;

use super::flags::Flags;
use super::verdict::{Outcome, TracePrinter};

/// The prefix of the constants that stand for model values, whose own names the specification may use otherwise.
const MODEL_VALUE: &str = "_model_";

fn module_name(path: &Path) -> String {
    path.file_stem()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned()
}

/// Returns the file for the module. `-teSpecOutDir` can name a directory or the file itself.
pub(super) fn path(flags: &Flags) -> PathBuf {
    let seconds = SystemTime::UNIX_EPOCH
        .elapsed()
        .map_or(0, |time| time.as_secs());
    let name = format!("{}_TTrace_{seconds}.tla", module_name(&flags.module));
    match &flags.exploration_path {
        Some(file) if file.extension().is_some_and(|extension| extension == "tla") => file.clone(),
        Some(directory) => directory.join(name),
        None => flags.module.with_file_name(name),
    }
}

/// Returns the text of the file at `path`, or `None` if there is no counterexample.
pub(super) fn module(outcome: &Outcome<'_>, path: &Path) -> Option<Result<String, String>> {
    let TracePrinter {
        system,
        compilation,
        flags,
        ..
    } = *outcome.traces;
    let report = outcome.report;
    let without_alias = system.without_alias(report);
    let states = without_alias.as_deref().unwrap_or(report.verdict.states());
    if let Err(cause) = State::check_exportable(states) {
        return Some(Err(cause));
    }

    let variables: Vec<_> = states
        .first()?
        .components
        .iter()
        .map(|variable| &*variable.name)
        .collect();
    let (len, back_to) = match report.verdict {
        Verdict::Unmet(_, _, Some(back_to)) => (states.len() - 1, back_to + 1),
        Verdict::Unmet(_, _, None) | Verdict::Violated(..) | Verdict::Holds => {
            (states.len(), states.len())
        }
    };

    let mut model_values = BTreeSet::new();
    let records: Vec<_> = states[..len]
        .iter()
        .map(|state| record(state, &mut model_values))
        .collect();
    let records = records.join(",\n    ");
    let declarations = lines(&model_values, |name| {
        format!("CONSTANT {MODEL_VALUE}{name}")
    });
    let assignments = lines(&model_values, |name| {
        format!("CONSTANT {MODEL_VALUE}{name} = {name}")
    });

    let fields = variables
        .iter()
        .map(|name| format!("{name} |-> {name}"))
        .collect::<Vec<_>>()
        .join(",\n    ");
    let initial = lines(&variables, |name| {
        format!("    /\\ {name} = _trace[1].{name}")
    });
    let next = lines(&variables, |name| {
        format!("    /\\ {name}' = _trace[_position'].{name}")
    });
    let (formula, check) = match report.verdict {
        Verdict::Unmet(..) => (
            format!("_prop == <>[](_position # {len})"),
            "PROPERTY _prop",
        ),
        Verdict::Violated(..) | Verdict::Holds => {
            (format!("_inv == _position # {len}"), "INVARIANT _inv")
        }
    };

    let name = module_name(path);
    let original = module_name(&flags.module);
    let constants = compilation.configuration()?.constants();
    let variables = variables.join(", ");
    Some(Ok(format!(
        r"---- MODULE {name} ----
\* A counterexample of {original}. To replay it, check this file with `-config {name}.tla`.
EXTENDS {original}, Integers, TLC
{declarations}VARIABLE _position

\* Add a field to see the value of an expression in each state.
_expression == [
    {fields}
]

_trace == <<
    {records}
>>

_init ==
    /\ _position = 1
{initial}
_next ==
    /\ _position' = IF _position = {len} THEN {back_to} ELSE _position + 1
{next}
_spec == _init /\ [][_next]_<<_position, {variables}>> /\ WF_<<_position>>(_next)

{formula}
====

---- CONFIG {name} ----
{constants}{assignments}SPECIFICATION _spec
{check}
ALIAS _expression
====
"
    )))
}

fn lines<T>(items: impl IntoIterator<Item = T>, line: impl Fn(T) -> String) -> String {
    items.into_iter().map(|item| line(item) + "\n").collect()
}

fn record(state: &State, model_values: &mut BTreeSet<String>) -> String {
    let fields = state
        .components
        .iter()
        .filter_map(|variable| match &variable.value {
            ComponentValue::Value(value) => Some(format!(
                "{} |-> {}",
                variable.name,
                renamed(value, model_values)
            )),
            ComponentValue::Process(..) => None,
        });
    format!("[{}]", fields.collect::<Vec<_>>().join(", "))
}

/// Returns `value` with a constant in the place of each model value, and adds their names to `found`.
fn renamed(value: &Value, found: &mut BTreeSet<String>) -> Value {
    match value {
        Value::Bool(_) | Value::Int(_) | Value::Str(_) => value.clone(),
        Value::Model(name) => {
            found.insert(name.as_str().to_owned());
            Value::Model(format!("{MODEL_VALUE}{}", name.as_str()).into())
        }
        Value::Set(set) => Value::Set(set.iter().map(|element| renamed(element, found)).collect()),
        Value::Seq(items) => Value::Seq(items.iter().map(|item| renamed(item, found)).collect()),
        Value::Function(function) => Value::function(
            function
                .iter()
                .map(|(key, value)| (renamed(&key, found), renamed(value, found)))
                .collect(),
        ),
    }
}
