//! The files of TLC's `-dump dot` and `-dumpTrace`.

use std::collections::VecDeque;
use std::collections::hash_map::{Entry, HashMap};
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;

use mpcal_check::{Component, Specification, StateStatus, System, Verdict, Worker};
use mpcal_values::Value;
use serde_json::{Map, Value as Json, json};

use super::flags::{DotStyle, TraceFormat};

/// The number of colours in the Graphviz scheme `paired12`.
const COLOUR_COUNT: usize = 12;

/// The text with which every graph starts.
pub(super) const GRAPH_HEADER: &str = "strict digraph DiskGraph";

/// The part of the state graph that a search has reached.
#[derive(Clone, Copy)]
pub(super) struct Extent {
    pub(super) state_count: u64,
    /// The number of states whose successors are known.
    pub(super) expanded_count: u64,
}

/// Explores the states within `extent` again, and writes their graph to `path` in the DOT language.
pub(super) fn graph(
    system: &Specification,
    extent: Extent,
    path: &Path,
    style: DotStyle,
) -> Result<(), String> {
    let worker = system.worker().map_err(|e| e.0)?;
    let initial = system
        .without_effects(|| system.initial())
        .map_err(|e| e.0)?;
    let initial = initial
        .chunks(system.width().max(1))
        .map(<[u32]>::to_vec)
        .collect();
    let write = || {
        crate::destinations::check(path)?;
        let mut out = BufWriter::new(File::create(path)?);
        writeln!(out, "{GRAPH_HEADER} {{\nnode [shape=box,style=rounded]")?;
        if style.is_colorized {
            writeln!(out, "edge [colorscheme=\"paired12\"]")?;
        }
        writeln!(
            out,
            "nodesep=0.35;\nsubgraph cluster_graph {{\ncolor=\"white\";"
        )?;
        write_nodes_and_edges(worker, initial, extent, style, &mut out)?;
        writeln!(out, "}}\n}}")?;
        out.flush()
    };
    system
        .without_effects(write)
        .map_err(|error| error.to_string())
}

/// Explores the states within `extent` breadth-first, and writes them with the edges between them. States that a
/// constraint excludes are left out.
fn write_nodes_and_edges(
    mut worker: impl Worker,
    initial: Vec<Vec<u32>>,
    extent: Extent,
    style: DotStyle,
    out: &mut impl Write,
) -> io::Result<()> {
    let mut numbers = HashMap::new();
    let mut queue = VecDeque::new();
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
    initial
        .into_iter()
        .for_each(|state| _ = number(worker.key(&state), state, &mut queue));
    let initial_count = queue.len();
    let mut is_written = Vec::new();
    let mut written_count = 0;
    let mut edges = Vec::new();
    while let Some(state) = queue
        .pop_front()
        .filter(|_| written_count < extent.state_count)
    {
        let from = is_written.len();
        let mut steps = Vec::new();
        let is_expanded = written_count < extent.expanded_count;
        let status = is_expanded.then(|| {
            worker.steps(&state, &mut |action, next| {
                steps.push((action, next.to_vec()))
            })
        });
        is_written.push(status != Some(Ok(StateStatus::Excluded)));
        if !is_written[from] {
            continue;
        }
        written_count += 1;

        let variables = worker.variables(&state);
        Component::check_exportable(&variables).map_err(io::Error::other)?;
        let lines: Vec<_> = variables
            .iter()
            .map(|variable| format!("/\\ {variable}"))
            .collect();
        let filled = if from < initial_count {
            ",style = filled"
        } else {
            ""
        };
        writeln!(
            out,
            "{from} [label=\"{}\"{filled}];",
            escaped(&lines.join("\n"))
        )?;
        for (action, next) in steps {
            let label = worker.describe(&state, action).1;
            edges.push((from, number(worker.key(&next), next, &mut queue), label));
        }
    }
    let mut colours = HashMap::new();
    for (from, to, label) in edges
        .iter()
        .filter(|(_, to, _)| is_written.get(*to) == Some(&true))
    {
        let unused = colours.len() % COLOUR_COUNT + 1;
        let colour = colours
            .entry(action_name(label))
            .or_insert(unused)
            .to_string();
        let colour = if style.is_colorized { &colour } else { "black" };
        let label = if style.has_action_labels {
            escaped(label)
        } else {
            String::new()
        };
        writeln!(
            out,
            "{from} -> {to} [label=\"{label}\",color=\"{colour}\",fontcolor=\"{colour}\"];"
        )?;
    }
    Ok(())
}

fn escaped(text: &str) -> String {
    text.replace('\\', "\\\\")
        .replace('"', "\\\"")
        .replace('\n', "\\n")
}

/// Returns the name in a label such as `Send(1, 2)`.
fn action_name(label: &str) -> &str {
    label.split_once('(').map_or(label, |(name, _)| name)
}

/// Returns the content of a file with the counterexample of `verdict`, or `None` if there is no counterexample.
pub(super) fn trace(
    system: &Specification,
    verdict: &Verdict,
    format: TraceFormat,
) -> Option<Result<Vec<u8>, String>> {
    let counterexample = system.counterexample(verdict)?;
    let names = verdict
        .states()
        .first()?
        .components
        .iter()
        .map(|variable| &*variable.name);

    Some(counterexample.and_then(|counterexample| match format {
        TraceFormat::Json => {
            let names: Vec<_> = names.collect();
            Ok(
                json!({ "counterexample": to_json(&counterexample), "vars": names })
                    .to_string()
                    .into_bytes(),
            )
        }
        TraceFormat::Binary => {
            let names = Value::Set(names.map(|name| Value::Str(name.into())).collect());
            system.serialize(&Value::record([
                ("counterexample", counterexample),
                ("vars", names),
            ]))
        }
    }))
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
