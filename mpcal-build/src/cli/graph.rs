//! `verify --graph`: writes the state graph of a small model in the DOT language, or renders it with Graphviz.

use std::collections::HashMap;
use std::fmt::Write;
use std::fs;
use std::path::Path;
use std::process::Command;

use mpcal_check::{Component, Fingerprint, StateStatus, System, Worker};

/// The maximum number of states in a graph. A larger graph is unreadable.
const MAX_STATES: usize = 2_000;

/// Explores the state graph breadth-first, and returns it in the DOT language.
///
/// A node shows its state's variables, and an edge shows its action, or its process and label. Initial states have a thick
/// border, and states with a violation are red. Self-loops are omitted. Fails if there are too many states.
pub(super) fn dot(system: &impl System, checks_deadlock: bool) -> Result<String, String> {
    let mut worker = system.worker().map_err(|e| e.0)?;
    let initial = system.initial().map_err(|e| e.0)?;
    let mut states = StateIndex::default();
    initial
        .chunks(system.width().max(1))
        .for_each(|row| _ = states.number(worker.key(row), row));
    let initial_count = states.rows.len();
    let mut at = 0;
    let mut text =
        "digraph states {\n  node [shape=box, fontname=monospace]\n  edge [fontname=monospace]\n"
            .to_owned();
    while let Some(row) = states.rows.get(at).cloned() {
        if states.rows.len() > MAX_STATES {
            return Err(format!(
                "the model has more than {MAX_STATES} states, which is too many for `--graph`; use smaller constants"
            ));
        }
        let mut steps = Vec::new();
        let failure = match worker.steps(&row, &mut |action, next| {
            steps.push((next.to_vec(), action))
        }) {
            Ok(StateStatus::Goes) if steps.is_empty() && checks_deadlock => {
                Some("deadlock".to_owned())
            }
            standing => standing.err().map(|failure| failure.to_string()),
        };

        let components = worker.components(&row);
        Component::check_exportable(&components)?;
        let lines = components.iter().map(ToString::to_string);
        let label: String = lines
            .chain(failure.clone())
            .map(|line| line + "\n")
            .collect();
        let width = if at < initial_count {
            ", penwidth=3"
        } else {
            ""
        };
        let colour = if failure.is_some() {
            ", color=red, fontcolor=red"
        } else {
            ""
        };
        let _ = writeln!(
            text,
            "  s{at} [label=\"{}\"{width}{colour}]",
            quoted(&label)
        );
        let mut edges: Vec<_> = steps
            .into_iter()
            .map(|(next, action)| {
                (
                    states.number(worker.key(&next), &next),
                    worker.describe_step(&row, action, &next),
                )
            })
            .collect();
        edges.sort();
        edges.dedup();
        for (to, (process, label)) in edges.into_iter().filter(|(to, _)| *to != at) {
            let step = if process.is_empty() {
                label
            } else {
                format!("{process}: {label}")
            };
            let _ = writeln!(text, "  s{at} -> s{to} [label=\"{}\"]", quoted(&step));
        }
        at += 1;
    }
    Ok(text + "}\n")
}

/// The states discovered so far, numbered in order of discovery. The list doubles as the breadth-first queue.
#[derive(Default)]
struct StateIndex {
    rows: Vec<Vec<u32>>,
    numbers: HashMap<Fingerprint, usize>,
}

impl StateIndex {
    /// Returns the number that identifies the state `row` in the graph. A new state gets the next unused number.
    fn number(&mut self, key: Fingerprint, row: &[u32]) -> usize {
        *self.numbers.entry(key).or_insert_with(|| {
            self.rows.push(row.to_vec());
            self.rows.len() - 1
        })
    }
}

/// Escapes text for a quoted DOT label with left-aligned lines. `&` is escaped too, because Graphviz expands HTML
/// entities in labels.
fn quoted(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('\\', "\\\\")
        .replace('"', "\\\"")
        .replace('\n', "\\l")
}

/// Writes a DOT graph to a file. If the extension is `.svg`, `.png` or `.pdf`, renders the graph with Graphviz first.
pub(super) fn write(file: &Path, dot: &str) -> Result<(), String> {
    let Some(format) = ["svg", "png", "pdf"]
        .into_iter()
        .find(|format| file.extension().is_some_and(|e| e == *format))
    else {
        return crate::destinations::write(file, dot).map_err(|error| error.to_string());
    };
    let source =
        tempfile::NamedTempFile::new().and_then(|source| fs::write(&source, dot).map(|()| source));
    let source = source.map_err(|error| error.to_string())?;
    let drawn = Command::new("dot").arg(format!("-T{format}")).arg(source.path()).output().map_err(|error| {
        format!("a picture needs Graphviz, but `dot` cannot be run: {error}; install it, or write a `.dot` file")
    })?;
    if !drawn.status.success() {
        return Err(format!(
            "Graphviz `dot` failed: {}",
            String::from_utf8_lossy(&drawn.stderr).trim_end()
        ));
    }
    crate::destinations::write(file, drawn.stdout).map_err(|error| error.to_string())
}
