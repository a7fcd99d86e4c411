//! Depth-bounded depth-first search, which finds deep violations in large models with little memory.

use std::collections::HashMap;
use std::ops::ControlFlow;
use std::time::Duration;

use mpcal_values::EvalError;

use crate::model::fingerprint::Fingerprint;
use crate::model::system::{Action, Failure, StateStatus, StateVector, System, Worker};
use crate::search::breadth_first::{Counterexample, SearchResult, merge_coverage};
use crate::search::limits::{Deadline, Limits, Phase, Progress, ProgressReporter};

/// The state of a depth-first search.
struct DepthFirstSearch<W> {
    worker: W,
    limits: Limits,
    /// The visited states, each with the length of the shortest path to it found so far.
    ///
    /// A state is explored again if a shorter path to it is found, because more states beyond it may then be within the
    /// depth bound.
    seen: HashMap<Fingerprint, u64>,
    generated: u64,
    excluded: u64,
    path: Vec<(Action, Vec<u32>)>,
    /// For each state on the current path, the successors that remain to be explored.
    stack: Vec<Vec<(Action, Vec<u32>)>>,
}

/// Explores, in depth-first order, the states that are at most `bound` steps from an initial state.
///
/// A counterexample need not be a shortest one. The result is marked incomplete if a step leads to a new state beyond
/// the bound.
///
/// # Errors
///
/// Returns `Err` if an initial value cannot be evaluated.
pub fn depth_first<S: System>(
    system: &S,
    bound: u64,
    limits: Limits,
    on_progress: &dyn Fn(Progress),
) -> Result<SearchResult, EvalError> {
    depth_first_until(system, bound, limits, &limits.deadline(), on_progress)
}

/// Implements [`depth_first`] with a clock that is already running.
pub(crate) fn depth_first_until<S: System>(
    system: &S,
    bound: u64,
    limits: Limits,
    deadline: &Deadline,
    on_progress: &dyn Fn(Progress),
) -> Result<SearchResult, EvalError> {
    let worker = system.worker()?;
    let seen = HashMap::new();
    let mut search = DepthFirstSearch {
        worker,
        limits,
        seen,
        generated: 0,
        excluded: 0,
        path: Vec::new(),
        stack: Vec::new(),
    };
    let reporter = ProgressReporter::new(on_progress, deadline);
    let mut depth = 0;
    let mut incomplete = false;
    let mut failure = None;
    let listed = system.each_initial(&mut |first| {
        if search.generated > 0 && search.is_over(system, deadline) {
            incomplete = true;
            return ControlFlow::Break(());
        }
        search.generated += 1;
        let mut violation = search.enter(first, 0).err();
        while violation.is_none() && !(incomplete && search.is_over(system, deadline)) {
            depth = depth.max(search.stack.len() as u64);
            reporter.tick(|elapsed| search.progress(elapsed));
            let Some(steps) = search.stack.last_mut() else {
                break;
            };
            let Some((action, row)) = steps.pop() else {
                search.stack.pop();
                search.path.pop();
                continue;
            };
            let after = search.stack.len() as u64;
            match search.seen.get(&search.worker.key(&row)) {
                Some(known) if *known <= after => {}
                known if after > bound => incomplete |= known.is_none(),
                _ => {
                    search.path.push((action, row.clone()));
                    violation = search.enter(&row, after).err();
                }
            }
            incomplete |= search.is_over(system, deadline);
        }
        if deadline.is_abandoned(system) {
            incomplete = true;
            return ControlFlow::Break(());
        }
        if let Some(violation) = violation {
            let mut steps = std::mem::take(&mut search.path);
            let last = steps.last().map_or(first, |(_, row)| row).to_vec();
            steps.extend(
                violation
                    .as_ref()
                    .and_then(|failure| failure.step(&mut search.worker, &last)),
            );
            failure = Some(Counterexample {
                failure: violation,
                first: first.to_vec(),
                steps,
            });
            return ControlFlow::Break(());
        }
        search.stack.clear();
        search.path.clear();
        ControlFlow::Continue(())
    });
    match listed {
        Err(_) if deadline.is_abandoned(system) => incomplete = true,
        listed => listed?,
    }
    let generated = search.generated;
    let distinct = search.distinct();
    let taken = merge_coverage(std::iter::once(search.worker.taken()));
    Ok(SearchResult {
        generated,
        distinct,
        depth,
        failure,
        incomplete,
        taken,
        unkept: None,
    })
}

impl<W: Worker> DepthFirstSearch<W> {
    fn distinct(&self) -> u64 {
        self.seen.len() as u64 - self.excluded
    }

    fn progress(&self, elapsed: Duration) -> Progress {
        let depth = self.stack.len() as u64;
        let left = self.stack.iter().map(|steps| steps.len() as u64).sum();
        Progress {
            phase: Phase::States,
            generated: self.generated,
            distinct: self.distinct(),
            depth,
            left,
            elapsed,
        }
    }

    /// Returns `true` if the search has reached a limit or was interrupted.
    fn is_over(&self, system: &impl System, deadline: &Deadline) -> bool {
        self.distinct() >= self.limits.states || deadline.stops(system)
    }

    /// Visits the state `row`, and pushes its successors on the stack. `after` is the number of steps from the initial
    /// state to `row`. Returns `Err(None)` for a deadlock, and `Err(Some(_))` for any other failure.
    fn enter(&mut self, row: &StateVector, after: u64) -> Result<(), Option<Failure>> {
        let is_new = self.seen.insert(self.worker.key(row), after).is_none();
        let mut steps = Vec::new();
        let status = self
            .worker
            .steps(row, &mut |action, next| steps.push((action, next.to_vec())))?;
        self.generated += steps.len() as u64;
        self.excluded += u64::from(is_new && status == StateStatus::Excluded);
        if steps.is_empty() && status == StateStatus::Goes && self.limits.deadlock {
            return Err(None);
        }
        // Successors are popped from the back, so reversing them preserves their order.
        steps.reverse();
        self.stack.push(steps);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::system::Component;

    /// A system that is given as a list of edges between numbered states, with the initial state 0.
    #[derive(Clone, Copy)]
    struct EdgeList(&'static [(u32, u32)]);

    impl System for EdgeList {
        type Worker = Self;

        fn width(&self) -> usize {
            1
        }
        fn worker(&self) -> Result<Self, EvalError> {
            Ok(*self)
        }
        fn initial(&self) -> Result<Vec<u32>, EvalError> {
            Ok(vec![0])
        }
    }

    impl Worker for EdgeList {
        fn steps(
            &mut self,
            state: &StateVector,
            visit: &mut impl FnMut(Action, &StateVector),
        ) -> Result<StateStatus, Failure> {
            let ways = (0..).zip(self.0).filter(|(_, (from, _))| *from == state[0]);
            ways.for_each(|(way, (_, to))| visit(Action { process: 0, way }, &[*to]));
            Ok(StateStatus::MayEnd)
        }
        fn holds(&mut self, _: &StateVector, _: usize) -> Result<bool, Failure> {
            Ok(true)
        }
        fn describe(&self, _: &StateVector, _: Action) -> (String, String) {
            Default::default()
        }
        fn components(&self, _: &StateVector) -> Vec<Component> {
            Vec::new()
        }
        fn taken(&self) -> Vec<(String, String, u64)> {
            Vec::new()
        }
    }

    /// With a depth bound of 2, the search first reaches state 2 by the path 0, 1, 2 and must stop there. It finds
    /// state 3 only if it explores state 2 again after the shorter path 0, 2.
    #[test]
    fn a_state_reached_at_a_smaller_depth_is_explored_again() {
        let steps = EdgeList(&[(0, 1), (0, 2), (1, 2), (2, 3)]);
        let found = depth_first(&steps, 2, Limits::default(), &|_| {}).unwrap();
        assert_eq!(found.distinct, 4);
    }
}
