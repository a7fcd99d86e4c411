//! Tarjan's algorithm for the strongly connected components (SCCs) of a part of the behaviour graph.
//!
//! The algorithm is semi-external: it keeps 4 bytes per state in memory, and its stacks can spill like the graph.

use std::io;

use super::evaluator::{Evaluator, Halt};
use super::formulas::{FormulaId, Formulas};
use super::state_set::{StateSet, StateSetBuilder};
use crate::model::system::Worker;
use crate::store::spill_vec::SpillVec;

/// The discovery time of a state that is outside the current subgraph, or whose component is complete.
const CLOSED: u32 = u32::MAX;

/// The strongly connected components of a subgraph.
pub(super) struct Partition {
    /// The states that are on no cycle of edges.
    pub(super) acyclic: StateSet,
    /// The words of each other component, followed by one without bits.
    cyclic: SpillVec<2>,
    /// The number of words in `cyclic` that have been read.
    position: usize,
}

impl Partition {
    /// Returns the next component that has a cycle.
    pub(super) fn next_cyclic(&mut self) -> io::Result<Option<StateSet>> {
        let mut states = StateSet::default();
        while let Some(word) = self.cyclic.get(self.position)? {
            self.position += 1;
            if word[1] == 0 {
                return Ok(Some(states));
            }
            states.words.push(word);
        }
        Ok(None)
    }
}

/// A state on the path of the depth-first search.
struct Frame {
    state: u32,
    /// The first outgoing edge that may remain to be followed.
    edge: u32,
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
    pub(super) fn new(evaluator: &mut Evaluator<'_, impl Worker>) -> Result<Self, Halt> {
        const ENTRIES_PER_TICK: usize = 256;

        // The table is filled gradually, so that the check stops before the operating system kills the process.
        let state_count = evaluator.graph.len() as usize;
        let mut times = Vec::with_capacity(state_count);
        while times.len() < state_count {
            evaluator.tick(1)?;
            times.resize(state_count.min(times.len() + ENTRIES_PER_TICK), CLOSED);
        }
        Ok(Self { times })
    }

    /// Partitions the subgraph that has `states`, and those edges between them on which all `filters` hold.
    pub(super) fn partition(
        &mut self,
        evaluator: &mut Evaluator<'_, impl Worker>,
        formulas: &Formulas,
        states: &StateSet,
        filters: &[FormulaId],
    ) -> Result<Partition, Halt> {
        let graph = evaluator.graph;
        let mut time = 0;
        states
            .iter()
            .for_each(|state| self.times[state as usize] = 0);
        let mut acyclic = StateSetBuilder::new(graph.len());
        let mut cyclic = SpillVec::new(graph.scratch());
        // `open` has the states that the search has left, and whose component is not complete.
        let mut open = SpillVec::new(graph.scratch());
        let mut path = SpillVec::new(graph.scratch());
        let mut enter = |times: &mut [u32], state: u32| {
            time += 1;
            times[state as usize] = time;
            Frame {
                state,
                edge: 0,
                lowlink: time,
                has_loop: false,
            }
        };
        // Most edges lead to later states. Starting from the last state keeps the path short and the accesses local.
        for root in states.iter().rev() {
            if self.times[root as usize] != 0 {
                continue;
            }
            let mut frame = enter(&mut self.times, root);
            loop {
                if let Some(child) = self.next_child(&mut frame, evaluator, formulas, filters)? {
                    path.push([
                        frame.state,
                        frame.edge,
                        frame.lowlink,
                        frame.has_loop.into(),
                    ])?;
                    frame = enter(&mut self.times, child);
                    continue;
                }
                if frame.lowlink < self.times[frame.state as usize] {
                    open.push([frame.state])?;
                } else if let Some(states) = self.close(&frame, &mut open)? {
                    states
                        .words
                        .into_iter()
                        .chain([[0; 2]])
                        .try_for_each(|word| cyclic.push(word))?;
                } else {
                    acyclic.insert(frame.state);
                }
                let Some([state, edge, lowlink, has_loop]) = path.pop()? else {
                    break;
                };
                // The lowlink of a component's root is its own time, which is later than that of its parent.
                frame = Frame {
                    state,
                    edge,
                    lowlink: frame.lowlink.min(lowlink),
                    has_loop: has_loop != 0,
                };
            }
        }
        Ok(Partition {
            acyclic: acyclic.finish(),
            cyclic,
            position: 0,
        })
    }

    /// Follows the remaining edges of `frame` up to one that leads to an unvisited state, and returns that state.
    #[inline(always)]
    fn next_child(
        &self,
        frame: &mut Frame,
        evaluator: &mut Evaluator<'_, impl Worker>,
        formulas: &Formulas,
        filters: &[FormulaId],
    ) -> Result<Option<u32>, Halt> {
        evaluator.tick(4)?;
        for step in evaluator.graph.steps(frame.state)?.starting_at(frame.edge) {
            let known = self.times.get(step.to as usize).copied().unwrap_or(CLOSED);
            // The filters are expensive, and most edges cannot change the result.
            if (known < frame.lowlink || step.to == frame.state)
                && evaluator.all_hold(formulas, filters, step)?
            {
                if known == 0 {
                    frame.edge = step.edge + 1;
                    return Ok(Some(step.to));
                }
                frame.has_loop |= step.to == frame.state;
                frame.lowlink = frame.lowlink.min(known);
            }
        }
        Ok(None)
    }

    /// Completes the component of `root`. Returns its states, or `None` if it has no cycle.
    #[inline]
    fn close(&mut self, root: &Frame, open: &mut SpillVec<1>) -> io::Result<Option<StateSet>> {
        let mut states = StateSetBuilder::new(self.times.len() as u32);
        let mut is_cyclic = root.has_loop;
        while let Some([state]) = open.pop()? {
            if self.times[state as usize] < root.lowlink {
                open.push([state])?;
                break;
            }
            (self.times[state as usize], is_cyclic) = (CLOSED, true);
            states.insert(state);
        }
        self.times[root.state as usize] = CLOSED;
        Ok(is_cyclic.then(|| {
            states.insert(root.state);
            states.finish()
        }))
    }
}
