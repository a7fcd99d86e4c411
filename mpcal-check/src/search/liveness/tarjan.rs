//! Tarjan's algorithm for the strongly connected components (SCCs) of a part of the state graph, without recursion.

use std::ops::Range;

use super::evaluator::{Evaluator, Halt, Step};
use super::formulas::{FormulaId, Formulas};
use crate::model::system::Worker;

/// The discovery time of a state that is outside the current subgraph, or whose component is complete.
const CLOSED: u32 = u32::MAX;

/// The strongly connected components of a subgraph. All lists of states are sorted.
#[derive(Default)]
pub(super) struct Partition {
    /// The states that are on no cycle of edges.
    pub(super) acyclic: Vec<u32>,
    /// The other components.
    pub(super) cyclic: Vec<Vec<u32>>,
}

/// A state on the path of the depth-first search.
struct Frame {
    state: u32,
    /// The outgoing edges that remain to be followed.
    edges: Range<u32>,
    /// The earliest discovery time of an open state that `state` is known to reach.
    lowlink: u32,
    has_loop: bool,
}

/// The working memory of Tarjan's algorithm.
pub(super) struct Tarjan {
    /// The discovery time of each state: 0 if it is unvisited, and [`CLOSED`] for all states between two runs.
    times: Vec<u32>,
}

impl Tarjan {
    pub(super) fn new(state_count: u32) -> Self {
        Self { times: vec![CLOSED; state_count as usize] }
    }

    /// Partitions the subgraph that has `states`, and those edges between them on which all `filters` hold.
    pub(super) fn partition(
        &mut self,
        evaluator: &mut Evaluator<'_, impl Worker>,
        formulas: &Formulas,
        states: &[u32],
        filters: &[FormulaId],
    ) -> Result<Partition, Halt> {
        let (graph, times) = (evaluator.graph, &mut self.times);
        states.iter().for_each(|state| times[*state as usize] = 0);
        let (mut partition, mut open, mut path, mut time) = (Partition::default(), Vec::new(), Vec::<Frame>::new(), 0);
        // Most edges lead to later states. Starting from the last state keeps the path short and the accesses local.
        for root in states.iter().rev() {
            let mut entered = Some(*root).filter(|root| times[*root as usize] == 0);
            loop {
                if let Some(state) = entered.take() {
                    time += 1;
                    times[state as usize] = time;
                    open.push(state);
                    path.push(Frame { state, edges: graph.edge_range(state), lowlink: time, has_loop: false });
                }
                let Some(frame) = path.last_mut() else { break };
                evaluator.tick(1)?;
                if let Some(edge) = frame.edges.next() {
                    let to = graph.edge(edge).to;
                    let known = times[to as usize];
                    // The filters are expensive, and most edges cannot change the result.
                    let matters = known < frame.lowlink || to == frame.state;
                    if matters && evaluator.all_hold(formulas, filters, Step::along(frame.state, edge))? {
                        frame.has_loop |= to == frame.state;
                        match known {
                            0 => entered = Some(to),
                            _ => frame.lowlink = frame.lowlink.min(known),
                        }
                    }
                    continue;
                }
                let Frame { state, lowlink, has_loop, .. } = *frame;
                path.pop();
                if lowlink < times[state as usize] {
                    let parent = path.last_mut().expect("a root reaches no earlier open state");
                    parent.lowlink = parent.lowlink.min(lowlink);
                    continue;
                }
                let start = open.iter().rposition(|other| *other == state).expect("a state on the path is open");
                open[start..].iter().for_each(|state| times[*state as usize] = CLOSED);
                if start + 1 == open.len() && !has_loop {
                    partition.acyclic.extend(open.pop());
                } else {
                    open[start..].sort_unstable();
                    partition.cyclic.push(open.drain(start..).collect());
                }
            }
        }
        partition.acyclic.sort_unstable();
        Ok(partition)
    }
}
