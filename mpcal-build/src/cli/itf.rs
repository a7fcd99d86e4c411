//! Export of behaviours in the Informal Trace Format (ITF), the JSON format that TLA+ trace viewers read.
//!
//! The format is specified at <https://apalache-mc.org/docs/adr/015adr-trace.html>. Each global variable becomes an ITF
//! variable. Each process becomes a record of its local variables and its current label, `pc`.

use std::fs::File;
use std::io::{self, BufWriter, Write};

use mpcal_check::{ComponentValue, Report, State, Verdict};
use serde_json::{Map, Value as Json, json};

use super::{report, values};

/// An ITF trace. It repeats every value in every state, so a state is converted only when it is written.
pub(super) struct Trace<'s> {
    /// The trace with an empty list of states.
    frame: Json,
    states: &'s [State],
}

impl Trace<'_> {
    /// Writes the trace to `file`, on several indented lines if `is_pretty` is `true`.
    pub(super) fn write(&self, file: File, is_pretty: bool) -> io::Result<()> {
        let text = |json: &Json| match is_pretty {
            true => format!("{json:#}"),
            false => json.to_string(),
        };
        let (empty_list, indentation, end) = match is_pretty {
            true => (r#""states": []"#, "\n    ", "\n  "),
            false => (r#""states":[]"#, "", ""),
        };

        // The quotes in a string are escaped, so only the field can match.
        let frame = text(&self.frame);
        let start = frame.find(empty_list).expect("the frame has no states");
        let (before, after) = frame.split_at(start + empty_list.len() - 1);

        let mut out = BufWriter::new(file);
        out.write_all(before.as_bytes())?;
        for (n, state) in self.states.iter().enumerate() {
            let separator = if n == 0 { "" } else { "," };
            let state = text(&state_to_json(n, state)).replace('\n', indentation);
            write!(out, "{separator}{indentation}{state}")?;
        }
        writeln!(out, "{end}{after}")?;
        out.flush()
    }
}

/// Returns the counterexample of `report` as an ITF trace, or `None` if there is no counterexample. `file` is the
/// model's path, and `states` are the counterexample's states with the variables to export.
pub(super) fn trace<'s>(file: &str, report: &Report, states: &'s [State]) -> Option<Trace<'s>> {
    let (description, states, back_to) = match &report.verdict {
        Verdict::Holds => return None,
        Verdict::Violated(None, _) => ("deadlock".to_owned(), states, None),
        Verdict::Violated(Some(failure), _) => (failure.to_string(), states, None),
        Verdict::Unmet(name, _, back_to) => {
            let description = format!("property {name} is violated");
            match back_to {
                // The last state repeats the state at `back_to`, which ITF expresses with the `loop` field instead.
                Some(back_to) => (description, states.split_last()?.1, Some(*back_to)),
                None => (description, states, states.len().checked_sub(1)),
            }
        }
    };
    let mut trace = behaviour(file, "violation", &description, states);
    if let Some(back_to) = back_to {
        trace.frame["loop"] = json!(back_to);
    }
    Some(trace)
}

/// Returns a sequence of states as an ITF trace. `file`, `status` and `description` go into its metadata.
pub(super) fn behaviour<'s>(
    file: &str,
    status: &str,
    description: &str,
    states: &'s [State],
) -> Trace<'s> {
    let names = states
        .first()
        .into_iter()
        .flat_map(|state| &state.components)
        .map(|component| &component.name);
    let frame = json!({
        "#meta": {
            "format": "ITF",
            "format-description": "https://apalache-mc.org/docs/adr/015adr-trace.html",
            "source": file,
            "status": status,
            "description": description,
        },
        "vars": names.collect::<Vec<_>>(),
        "states": [],
    });
    Trace { frame, states }
}

fn state_to_json(n: usize, state: &State) -> Json {
    let step = state.step.as_ref().map(report::step);
    let mut fields = Map::from_iter([("#meta".to_owned(), json!({ "index": n, "step": step }))]);
    for component in &state.components {
        let value_json = match &component.value {
            ComponentValue::Value(value) => values::to_json(value, false),
            ComponentValue::Process(label, variables) => {
                let locals = variables
                    .iter()
                    .map(|(name, value)| (name.clone(), values::to_json(value, false)));
                Json::Object(
                    [("pc".to_owned(), json!(label))]
                        .into_iter()
                        .chain(locals)
                        .collect(),
                )
            }
        };
        fields.insert(component.name.clone(), value_json);
    }
    Json::Object(fields)
}
