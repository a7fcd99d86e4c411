//! The files of TLC's `-dump dot` and `-dumpTrace json`.

use std::collections::hash_map::{Entry, HashMap};
use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;

use mpcal_check::{ComponentValue, Report, Specification, State, StateStatus, System, Verdict, Worker};
use mpcal_values::Value;
use serde_json::{json, Map, Value as Json};

use super::flags::DotStyle;
use super::messages::extent;
use super::verdict::Outcome;

/// The number of colours in the Graphviz scheme `paired12`.
const COLOUR_COUNT: usize = 12;

/// Writes the state graph to `path` in the DOT language. The states are explored again, up to as many as `report`
/// counts.
pub(super) fn graph(system: &Specification, report: &Report, path: &Path, style: DotStyle) -> Result<(), String> {
    let (worker, initial) = (system.worker().map_err(|e| e.0)?, system.initial().map_err(|e| e.0)?);
    let initial = initial.chunks(system.width().max(1)).map(<[u32]>::to_vec).collect();
    let write = || {
        let mut out = BufWriter::new(File::create(path)?);
        writeln!(out, "strict digraph DiskGraph {{\nnode [shape=box,style=rounded]")?;
        if style.is_colorized {
            writeln!(out, "edge [colorscheme=\"paired12\"]")?;
        }
        writeln!(out, "nodesep=0.35;\nsubgraph cluster_graph {{\ncolor=\"white\";")?;
        write_nodes_and_edges(worker, initial, report.distinct, style, &mut out)?;
        writeln!(out, "}}\n}}")?;
        out.flush()
    };
    write().map_err(|error| error.to_string())
}

/// Explores up to `limit` states breadth-first, and writes them with the edges between them. States that a constraint
/// excludes are left out.
fn write_nodes_and_edges(
    mut worker: impl Worker,
    initial: Vec<Vec<u32>>,
    limit: u64,
    style: DotStyle,
    out: &mut impl Write,
) -> io::Result<()> {
    let (mut numbers, mut queue) = (HashMap::new(), VecDeque::new());
    let mut number = |key, state, queue: &mut VecDeque<Vec<u32>>| {
        let next = numbers.len();
        match numbers.entry(key) {
            Entry::Occupied(known) => *known.get(),
            Entry::Vacant(new) => {
                queue.push_back(state);
                *new.insert(next)
            }
        }
    };
    initial.into_iter().for_each(|state| _ = number(worker.key(&state), state, &mut queue));
    let (initial_count, mut is_written, mut written_count, mut edges) = (queue.len(), Vec::new(), 0, Vec::new());
    while let Some(state) = queue.pop_front().filter(|_| written_count < limit) {
        let (from, mut steps) = (is_written.len(), Vec::new());
        let status = worker.steps(&state, &mut |action, next| steps.push((action, next.to_vec())));
        is_written.push(status != Ok(StateStatus::Excluded));
        if !is_written[from] {
            continue;
        }
        written_count += 1;
        let lines: Vec<_> = worker.variables(&state).iter().map(|variable| format!("/\\ {variable}")).collect();
        let filled = if from < initial_count { ",style = filled" } else { "" };
        writeln!(out, "{from} [label=\"{}\"{filled}];", escaped(&lines.join("\n")))?;
        for (action, next) in steps {
            let label = worker.describe(&state, action).1;
            edges.push((from, number(worker.key(&next), next, &mut queue), label));
        }
    }
    let mut colours = HashMap::new();
    for (from, to, label) in edges.iter().filter(|(_, to, _)| is_written.get(*to) == Some(&true)) {
        let unused = colours.len() % COLOUR_COUNT + 1;
        let colour = colours.entry(action_name(label)).or_insert(unused).to_string();
        let colour = if style.is_colorized { &colour } else { "black" };
        let label = if style.has_action_labels { escaped(label) } else { String::new() };
        writeln!(out, "{from} -> {to} [label=\"{label}\",color=\"{colour}\",fontcolor=\"{colour}\"];")?;
    }
    Ok(())
}

fn escaped(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}

/// Returns the name in a label such as `Send(1, 2)`.
fn action_name(label: &str) -> &str {
    label.split_once('(').map_or(label, |(name, _)| name)
}

/// Returns the counterexample as TLC's `CounterExample` record in JSON, or `None` if there is no counterexample.
pub(super) fn trace(outcome: &Outcome<'_>) -> Option<Json> {
    let (states, back_to) = match &outcome.report.verdict {
        Verdict::Holds => return None,
        Verdict::Violated(_, states) => (states, None),
        Verdict::Unmet(_, states, back_to) => (states, *back_to),
    };
    let names: Vec<_> = states.first()?.components.iter().map(|variable| &variable.name).collect();
    let mut nodes: Vec<_> = (1..).zip(states).map(|(n, state)| json!([n, state_to_json(state)])).collect();
    // The last state of a cycle is an earlier one, and has that state's number.
    if let Some(back_to) = back_to {
        nodes[states.len() - 1] = nodes[back_to].clone();
    }
    let action = |state: &State| {
        let label = state.step.as_ref().map_or("", |(_, label)| label);
        let location = outcome.traces().action_span(label).map(|span| {
            let (module, [line, column, end_line, end_column]) = extent(outcome.compilation.sources(), span);
            json!({
                "beginLine": line, "beginColumn": column, "endLine": end_line, "endColumn": end_column, "module": module,
            })
        });
        json!({ "name": action_name(label), "location": location })
    };
    let actions: Vec<_> =
        nodes.windows(2).zip(&states[1..]).map(|(pair, to)| json!([pair[0], action(to), pair[1]])).collect();
    nodes.truncate(states.len() - usize::from(back_to.is_some()));
    Some(json!({ "counterexample": { "action": actions, "state": nodes }, "vars": names }))
}

fn state_to_json(state: &State) -> Json {
    let variables = state.components.iter().filter_map(|variable| match &variable.value {
        ComponentValue::Value(value) => Some((variable.name.clone(), to_json(value))),
        ComponentValue::Process(..) => None,
    });
    Json::Object(variables.collect())
}

/// Encodes a value as TLC's module `Json` does: sets become arrays, and functions become objects.
fn to_json(value: &Value) -> Json {
    match value {
        Value::Bool(b) => json!(b),
        Value::Int(n) => json!(n),
        Value::Str(text) | Value::Model(text) => json!(text.as_str()),
        Value::Set(set) => set.iter().map(to_json).collect(),
        Value::Seq(items) => items.iter().map(to_json).collect(),
        Value::Function(function) => {
            let field = |(key, value): (Value, &Value)| match key {
                Value::Str(name) => (name.as_str().to_owned(), to_json(value)),
                other => (other.to_string(), to_json(value)),
            };
            Json::Object(function.iter().map(field).collect::<Map<_, _>>())
        }
    }
}
