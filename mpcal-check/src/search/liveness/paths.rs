//! Shortest paths in the behaviour graph, and their conversion to the states and actions of a counterexample.

use std::io;

use super::behaviours::reader::{GraphReader, Step};
use super::evaluator::{Halt, TruthTable};
use super::product::Behaviour;
use crate::model::system::{Action, Worker};
use crate::search::graph::find_action;
use crate::store::spill_vec::SpillVec;

/// The parent of an entry at which a search starts.
pub(super) const NO_PARENT: u32 = u32::MAX;

/// An action, and the state to which it leads.
pub(super) type Move = (Action, Vec<u32>);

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

/// Returns a shortest path from an initial state to `state`.
pub(super) fn steps_from_start(graph: &GraphReader<'_>, state: u32) -> Result<Vec<Step>, Halt> {
    if graph.initial().contains(state) {
        return Ok(Vec::new());
    }
    shortest_path(graph, graph.initial().iter(), |step| match step.to {
        to if to == state => Ok(Role::Goal),
        to if graph.is_expanded(to) => Ok(Role::Allowed),
        _ => Ok(Role::Forbidden),
    })
}

/// Returns the behaviour without its stuttering steps, and with the shortest prefix.
pub(super) fn shortened(
    Behaviour {
        mut prefix,
        mut cycle,
    }: Behaviour,
) -> Behaviour {
    [&mut prefix, &mut cycle]
        .into_iter()
        .for_each(|steps| steps.retain(|step| !step.is_stutter()));
    // If the prefix ends like the cycle, the same behaviour can enter the cycle earlier.
    while !prefix.is_empty() && prefix.last() == cycle.last() {
        prefix.pop();
        cycle.rotate_right(1);
    }
    Behaviour { prefix, cycle }
}

/// Returns the state vector of `state`.
pub(super) fn row(graph: &GraphReader<'_>, state: u32) -> io::Result<Vec<u32>> {
    let mut row = Vec::new();
    graph.row(state, &mut row).map(|()| row)
}

/// Returns the action and the target of each of the `steps`.
pub(super) fn decode(
    graph: &GraphReader<'_>,
    worker: &mut impl Worker,
    steps: &[Step],
) -> Result<Vec<Move>, Halt> {
    let mut decoded = Vec::new();
    let mut successor = Vec::new();
    for step in steps {
        graph.successor(*step, &mut successor)?;
        let action = find_action(
            worker,
            &row(graph, step.from)?,
            &successor,
            graph.fair(*step),
        );
        decoded.push((
            action.map_err(|failure| Halt::failed(failure, None))?,
            row(graph, step.to)?,
        ));
    }
    Ok(decoded)
}

/// Returns the successors of `state` that differ from it.
pub(super) fn moves(worker: &mut impl Worker, state: &[u32]) -> Result<Vec<Move>, Halt> {
    let mut moves = Vec::new();
    let status = worker.steps(state, &mut |action, next| {
        moves.extend((next != state).then(|| (action, next.to_vec())));
    });
    status.map_err(|failure| Halt::failed(failure, None))?;
    Ok(moves)
}
