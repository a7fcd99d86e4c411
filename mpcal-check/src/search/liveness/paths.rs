//! Shortest paths in the behaviour graph, and their conversion to the states and actions of a counterexample.

use std::sync::Arc;

use super::Lasso;
use super::behaviours::reader::{GraphReader, Step};
use super::evaluator::{Halt, TruthTable};
use super::product::Behaviour;
use crate::model::system::Worker;
use crate::search::graph::{Path, find_action};
use crate::store::spill_vec::SpillVec;

/// The parent of an entry at which a search starts.
pub(super) const NO_PARENT: u32 = u32::MAX;

/// The role of a step in the search for a path.
pub(super) enum Role {
    Forbidden,
    Allowed,
    Goal,
}

/// Returns a shortest path from one of `sources` whose last step is a goal. That step may be stuttering. Such a path
/// must exist.
pub(super) fn shortest_path(
    graph: &GraphReader<'_>,
    sources: impl Iterator<Item = u32>,
    mut role: impl FnMut(Step) -> Result<Role, Halt>,
) -> Result<Vec<Step>, Halt> {
    let mut queue = SpillVec::new(graph.scratch());
    let mut visited = TruthTable::default();
    for state in sources {
        visited.set(state, true);
        queue.push([state, NO_PARENT, 0])?;
    }
    let mut parent = 0;
    loop {
        let [at, ..] = queue.get(parent as usize)?.expect("a goal is reachable");
        for step in [Step::stutter(at)].into_iter().chain(graph.steps(at)?) {
            match role(step)? {
                Role::Goal => {
                    return Ok([steps_to(graph, &mut queue, parent)?, vec![step]].concat());
                }
                Role::Allowed if visited.get(step.to).is_none() => {
                    visited.set(step.to, true);
                    queue.push([step.to, parent, step.edge])?;
                }
                Role::Allowed | Role::Forbidden => {}
            }
        }
        parent += 1;
    }
}

/// Returns the steps by which a search has reached the entry `last`. Each entry starts with a state, the index of the
/// entry's parent, and the [edge](Step::edge) from there.
pub(super) fn steps_to<const N: usize>(
    graph: &GraphReader<'_>,
    entries: &mut SpillVec<N>,
    last: u32,
) -> Result<Vec<Step>, Halt> {
    let mut entry = entries.get(last as usize)?.expect("the entry exists");
    let mut steps = Vec::new();
    while entry[1] != NO_PARENT {
        let parent = entries
            .get(entry[1] as usize)?
            .expect("a parent precedes its child");
        steps.push(graph.step(parent[0], entry[2])?);
        entry = parent;
    }
    steps.reverse();
    Ok(steps)
}

/// Returns a shortest behaviour that ends in `state`.
pub(super) fn path_to(
    graph: &GraphReader<'_>,
    worker: &mut impl Worker,
    state: u32,
) -> Result<Path, Halt> {
    if graph.initial().contains(state) {
        return decode(graph, worker, state, &[]);
    }
    let steps = shortest_path(graph, graph.initial().iter(), |step| match step.to {
        to if to == state => Ok(Role::Goal),
        to if graph.is_expanded(to) => Ok(Role::Allowed),
        _ => Ok(Role::Forbidden),
    })?;
    decode(graph, worker, steps[0].from, &steps)
}

/// Converts `behaviour` to states and actions, without its stuttering steps.
pub(super) fn lasso(
    property: Arc<str>,
    Behaviour {
        mut prefix,
        mut cycle,
    }: Behaviour,
    graph: &GraphReader<'_>,
    worker: &mut impl Worker,
) -> Result<Lasso, Halt> {
    let first = prefix.first().unwrap_or(&cycle[0]).from;
    [&mut prefix, &mut cycle]
        .into_iter()
        .for_each(|steps| steps.retain(|step| !step.is_stutter()));
    // If the prefix ends like the cycle, the same behaviour can enter the cycle earlier.
    while !prefix.is_empty() && prefix.last() == cycle.last() {
        prefix.pop();
        cycle.rotate_right(1);
    }
    let back_to = (!cycle.is_empty()).then_some(prefix.len());
    let (first, steps) = decode(graph, worker, first, &[prefix, cycle].concat())?;
    Ok(Lasso {
        property,
        first,
        steps,
        back_to,
    })
}

/// Returns the state `first`, and the action and the target of each of the `steps` from it.
fn decode(
    graph: &GraphReader<'_>,
    worker: &mut impl Worker,
    first: u32,
    steps: &[Step],
) -> Result<Path, Halt> {
    let row = |state| {
        let mut row = Vec::new();
        graph.row(state, &mut row).map(|()| row)
    };
    let mut decoded = Vec::new();
    let mut successor = Vec::new();
    for step in steps {
        graph.successor(*step, &mut successor)?;
        let action = find_action(worker, &row(step.from)?, &successor, graph.fair(*step));
        decoded.push((
            action.map_err(|failure| Halt::failed(failure, None))?,
            row(step.to)?,
        ));
    }
    Ok((row(first)?, decoded))
}
