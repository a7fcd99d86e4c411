//! The comparison of a history with the checked model, by depth-first search in the model's state graph.
//!
//! The model must take the history's steps and crashes in the same order. Unless all processes have terminated, steps
//! that change no label must then lead to a deadlock. A call may land in its world between any two of these.
//! The judge knows nothing else about any mapping macro.

use std::collections::{BTreeSet, HashSet};

use anyhow::Result;
use mpcal_check::Worker;
use mpcal_runtime::Inspection;
use mpcal_runtime::value::{Data, Function, Value};

use crate::graph::{Graph, StateId, Variables};
use crate::history::Event;
use crate::model::{STAMP, STAMP_UNIT, WORLD};

/// The most pairs of a state and a position in the history that one search visits.
const MAX_VISITS: usize = 20_000;

const CRASHES_LEFT: &str = "crashesLeft";

pub(crate) enum Verdict {
    /// The run is a behaviour of the model, in which all processes terminate.
    Terminated,
    /// The run is a behaviour of the model that ends in a deadlock.
    Deadlocked,
    /// The search has reached its limit.
    Inconclusive,
    Different(Difference),
}

pub(crate) struct Difference {
    pub(crate) kind: &'static str,
    pub(crate) detail: String,
}

pub(crate) fn judge(graph: &mut Graph<impl Worker>, events: &[Event]) -> Result<Verdict> {
    let crash_count = Value::Int(
        events
            .iter()
            .filter(|event| matches!(event, Event::Crash(_)))
            .count() as i64,
    );
    let has_crashes = |state: &StateId| {
        graph
            .variables(*state)
            .get(CRASHES_LEFT)
            .is_none_or(|left| *left == crash_count)
    };
    let mut pending: Vec<_> = graph
        .initial
        .iter()
        .copied()
        .filter(has_crashes)
        .map(|state| (0, state))
        .collect();

    let mut visited = HashSet::new();
    let mut furthest = 0;
    let mut fewest_enabled: Option<BTreeSet<String>> = None;
    while let Some((position, state)) = pending.pop() {
        if !visited.insert((position, state)) {
            continue;
        }
        if visited.len() > MAX_VISITS {
            return Ok(Verdict::Inconclusive);
        }
        furthest = furthest.max(position);

        // The macros list their faults last, and most steps have none.
        if let Some(event) = events.get(position) {
            pending.extend(landings(graph, state)?.map(|next| (position, next)));
            pending.extend(
                follow(graph, state, event)?
                    .into_iter()
                    .rev()
                    .map(|next| (position + 1, next)),
            );
            continue;
        }

        let before = labels(graph.variables(state));
        if before.iter().all(|(_, label)| is_label(label, "Done")) {
            return Ok(Verdict::Terminated);
        }
        let edges = graph.edges(state)?;
        if edges.is_empty() {
            return Ok(Verdict::Deadlocked);
        }

        let mut enabled = BTreeSet::new();
        for (_, next) in edges.iter() {
            let after = labels(graph.variables(*next));
            match before
                .iter()
                .find(|(id, label)| after.get(id) != Some(label))
            {
                Some((_, label)) => _ = enabled.insert(label.to_string()),
                None => pending.push((position, *next)),
            }
        }
        fewest_enabled = fewest_enabled
            .into_iter()
            .chain([enabled])
            .min_by_key(BTreeSet::len);
    }

    Ok(Verdict::Different(match events.get(furthest) {
        Some(event) => Difference {
            kind: "forbidden event",
            detail: format!("number {}: {event}", furthest + 1),
        },
        None => {
            let enabled = Vec::from_iter(fewest_enabled.unwrap_or_default()).join(", ");
            Difference {
                kind: "hang",
                detail: format!("the model goes on at {enabled}"),
            }
        }
    }))
}

/// Returns the states in which the model can be after one call has landed, which no history shows.
fn landings(
    graph: &mut Graph<impl Worker>,
    state: StateId,
) -> Result<impl Iterator<Item = StateId>> {
    let edges = graph.edges(state)?;
    let world = |state| graph.variables(state).get(WORLD);
    let successors = edges.iter().map(|(_, next)| *next);
    let landed: Vec<_> = successors
        .filter(|next| world(*next) != world(state))
        .collect();
    Ok(landed.into_iter())
}

/// Returns the states in which the model can be after `event`.
fn follow(graph: &mut Graph<impl Worker>, state: StateId, event: &Event) -> Result<Vec<StateId>> {
    let edges = graph.edges(state)?;
    let before = graph.variables(state);
    let (crashes, steps): (Vec<_>, Vec<_>) = edges.iter().copied().partition(|(_, next)| {
        graph.variables(*next).get(CRASHES_LEFT) != before.get(CRASHES_LEFT)
    });

    Ok(match event {
        Event::Start(process) => Vec::from_iter(agrees(before, process).then_some(state)),
        Event::Step(process) => steps
            .into_iter()
            .map(|(_, next)| next)
            .filter(|next| agrees(graph.variables(*next), process))
            .collect(),
        Event::Crash(node) => {
            let name = format!("NodeCrash({node})");
            let matching = crashes
                .into_iter()
                .filter(|(action, _)| graph.describe(state, *action) == name);
            matching.map(|(_, next)| next).collect()
        }
    })
}

/// Returns `true` if a running process has the label and the local variables that it has in the model.
fn agrees(variables: &Variables, process: &Inspection) -> bool {
    // A local variable is an integer or, in a set of processes, a function from their ids to integers.
    let local = |name: &str| match variables.get(name)? {
        Value::Function(entries) => entries.get(&process.process),
        value => Some(value),
    };

    // The model's clock stands at 0, so only the shift of an instant is comparable.
    let is_same = |name: &str, value: &Value| match (local(name), value) {
        (Some(Value::Int(checked)), Value::Int(real)) if name.starts_with(STAMP) => {
            checked / STAMP_UNIT == real / STAMP_UNIT
        }
        (checked, real) => checked == Some(real),
    };

    process
        .variables
        .iter()
        .all(|(name, value)| is_same(name, value))
        && labels(variables)
            .get(&process.process)
            .is_some_and(|label| is_label(label, process.label))
}

fn labels(variables: &Variables) -> Function<Value, Value> {
    Function::from_value(&variables["pc"]).expect("a generated model has several processes")
}

fn is_label(value: &Value, label: &str) -> bool {
    matches!(value, Value::Str(text) if **text == *label)
}
