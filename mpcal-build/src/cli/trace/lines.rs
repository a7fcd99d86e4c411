//! The JSON Lines format for steps. `trace show --message-format json` writes it, and `trace check` reads it as the
//! history of a black-box system.
//!
//! ```json
//! {"archetype": "Client", "id": 1, "label": "put", "called": 12, "time": 15, "accesses": [{"write": "store", "index": "k", "value": 3}]}
//! ```

use mpcal_check::trace::{ProcessLog, Step};
use mpcal_values::steps::Access;
use mpcal_values::{Seq, Value};
use serde_json::{Map, Value as Json, json};

use crate::cli::values::{from_json, to_json};

/// Formats a recorded step as one line of JSON. `archetype` and `id` identify the process that took the step. `extra`
/// is a JSON object whose fields are copied into the line.
pub(super) fn format_step(archetype: &str, id: &Value, step: &Step, extra: &Json) -> String {
    let accesses = step.accesses().into_iter().map(
        |Access {
             parameter,
             is_write,
             index,
             value,
         }| {
            let mut access = json!({ if is_write { "write" } else { "read" }: &*parameter });
            if !is_empty_index(&index) {
                access["index"] = to_json(&index, true);
            }
            if let Some(value) = value {
                access["value"] = to_json(&value, true);
            }
            access
        },
    );
    let mut line = json!({
        "archetype": archetype, "id": to_json(id, true), "label": &*step.label, "accesses": accesses.collect::<Vec<_>>(),
    });
    if !has_not_returned(step) {
        line["time"] = json!(step.time);
    }
    if let Some(called) = step.called {
        line["called"] = json!(called);
    }
    if step.starts_again {
        line["restart"] = json!(if step.forgets { "volatile" } else { "durable" });
    }
    for (name, value) in extra.as_object().into_iter().flatten() {
        line[name.as_str()] = value.clone();
    }
    format!("{line}\n")
}

/// Returns `true` if `index` is the empty tuple. A step log uses that index for an access to a whole variable, such as
/// `x`, as opposed to an element, such as `x[i]`.
fn is_empty_index(index: &Value) -> bool {
    matches!(index, Value::Seq(items) if items.is_empty())
}

/// Parses JSON Lines files, given as pairs of name and contents, into the steps of each process. Blocked attempts are
/// skipped.
///
/// # Errors
/// Fails if a line is not a valid step, or if the operations of one process overlap.
pub(super) fn read(files: &[(String, Vec<u8>)]) -> Result<Vec<ProcessLog>, String> {
    let mut processes: Vec<ProcessLog> = Vec::new();
    let lines = files.iter().flat_map(|(name, bytes)| {
        (1..)
            .zip(bytes.split(|byte| *byte == b'\n'))
            .map(move |line| (name, line))
    });
    for (name, (number, line)) in lines.filter(|(_, (_, line))| !line.trim_ascii().is_empty()) {
        let at_line = |message: String| format!("{name}:{number}: {message}");
        let fields: Map<String, Json> =
            serde_json::from_slice(line).map_err(|e| at_line(e.to_string()))?;
        if fields.contains_key("refused") {
            continue;
        }
        let (archetype, id, step) = parse_step(&fields).map_err(at_line)?;
        let existing = processes
            .iter()
            .position(|existing| existing.archetype == archetype && existing.id == id);
        let at = existing.unwrap_or_else(|| {
            processes.push(ProcessLog {
                archetype,
                id,
                steps: Vec::new(),
                was_killed: false,
            });
            processes.len() - 1
        });
        processes[at].steps.push(step);

        if let Some(killed) = fields.get("killed") {
            processes[at].was_killed |= killed
                .as_bool()
                .ok_or_else(|| at_line("`killed` is not a Boolean".to_owned()))?;
        }
    }
    for ProcessLog {
        archetype,
        id,
        steps,
        was_killed,
    } in &mut processes
    {
        steps.sort_by_key(|step| (step.time, step.called));
        // An operation that never returned may or may not have taken effect, like the last step of a killed process.
        *was_killed |= steps.last().is_some_and(has_not_returned);
        if steps.iter().rev().skip(1).any(has_not_returned) {
            return Err(format!(
                "{archetype}({id}) has several operations that never returned: record the operations after the first under a new process id"
            ));
        }
        if steps
            .windows(2)
            .any(|pair| pair[1].called.is_some_and(|called| called < pair[0].time))
        {
            return Err(format!(
                "{archetype}({id}) has overlapping operations: record them as two processes"
            ));
        }
    }
    Ok(processes)
}

fn has_not_returned(step: &Step) -> bool {
    step.time == Step::NEVER
}

/// Fails if `fields` has a key that is not in `allowed`, which catches misspellings.
fn expect_only(fields: &Map<String, Json>, allowed: &[&str]) -> Result<(), String> {
    match fields.keys().find(|name| !allowed.contains(&name.as_str())) {
        Some(unknown) => Err(format!(
            "unknown field `{unknown}`, expected one of {}",
            allowed.join(", ")
        )),
        None => Ok(()),
    }
}

/// Parses one JSON object into the archetype, the process id and the step.
fn parse_step(fields: &Map<String, Json>) -> Result<(String, Value, Step), String> {
    expect_only(
        fields,
        &[
            "archetype",
            "id",
            "label",
            "called",
            "time",
            "accesses",
            "clock",
            "restart",
            "killed",
        ],
    )?;
    let field = |name: &str| fields.get(name).filter(|value| !value.is_null());
    let required = |name: &str| field(name).ok_or_else(|| format!("`{name}` is missing"));
    let text = |name: &str| {
        required(name)?
            .as_str()
            .ok_or_else(|| format!("`{name}` is not a string"))
    };
    let time = |name: &str| match field(name).map(Json::as_i64) {
        Some(None) => Err(format!("`{name}` is not an integer number of nanoseconds")),
        Some(time) => Ok(time),
        None => Ok(None),
    };
    let called = time("called")?;
    let time = match (time("time")?, called) {
        (None, None) => return Err("`time` is missing".to_owned()),
        (time, _) => time.unwrap_or(Step::NEVER),
    };
    if called.is_some_and(|called| called > time) {
        return Err("the operation's return `time` is earlier than its `called` time".to_owned());
    }
    let accesses = required("accesses")?
        .as_array()
        .ok_or("`accesses` is not an array")?;
    let accesses = accesses
        .iter()
        .map(parse_access)
        .collect::<Result<Vec<_>, _>>()?;
    if let Some(access) = accesses.iter().find(|access| access.value.is_none())
        && called.is_some()
        && (access.is_write || time != Step::NEVER)
    {
        return Err(format!("{access} has no `value`"));
    }

    // Either field would let a crash undo an operation that has returned.
    if called.is_some() && field("restart").or(field("killed")).is_some() {
        return Err("an operation with `called` cannot have `restart` or `killed`".to_owned());
    }

    let id = from_json(required("id")?)?;
    let archetype = text("archetype")?.to_owned();
    let mut step = Step::new(text("label")?, called, time, &accesses);
    if let Some(restart) = field("restart") {
        step.starts_again = true;
        step.forgets = match restart.as_str() {
            Some("volatile") => true,
            Some("durable") => false,
            _ => {
                return Err(format!(
                    "`restart` is {restart}, not \"volatile\" or \"durable\""
                ));
            }
        };
    }
    Ok((archetype, id, step))
}

fn parse_access(json: &Json) -> Result<Access, String> {
    let fields = json
        .as_object()
        .ok_or_else(|| format!("`{json}` is not an object"))?;
    expect_only(fields, &["read", "write", "index", "value"])?;
    let (parameter, is_write) = match (&json["read"], &json["write"]) {
        (Json::String(read), Json::Null) => (read, false),
        (Json::Null, Json::String(write)) => (write, true),
        _ => {
            return Err(format!(
                "`{json}` must have either `read` or `write`, with the name of a parameter"
            ));
        }
    };
    let value = |name: &str| fields.get(name).map(from_json).transpose();
    let index = value("index")?.unwrap_or_else(|| Value::Seq(Seq::new()));
    Ok(Access {
        parameter: parameter.as_str().into(),
        is_write,
        index,
        value: value("value")?,
    })
}
