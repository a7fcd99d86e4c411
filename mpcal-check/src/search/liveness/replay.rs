//! The replay of a behaviour of a quotient graph on real states.
//!
//! An edge of the quotient ends in the representative of its successor, so its paths are not behaviours. Bisimilar states
//! have matching steps, though, and the replay takes those. One round of the cycle leads to an equivalent state, so the
//! replay repeats the cycle until it is back in the very same one.

use std::collections::BTreeSet;

use foldhash::HashMap;
use mpcal_values::EvalError;

use super::behaviours::reader::{GraphReader, Step};
use super::evaluator::Halt;
use super::paths::{Move, moves, row};
use super::{Formula, Property};
use crate::model::fingerprint::Fingerprint;
use crate::model::system::{Failure, System, Worker};

/// The number of tours after which no state is expected to repeat, because ignored history grows in each.
const MAX_TOURS: usize = 256;

/// A fair action that a step takes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Mark {
    /// The action of the [`Fairness`](crate::Fairness) condition with this index.
    Condition(u16),
    /// The step predicate with this index, which belongs to a temporal assumption.
    Predicate(usize),
}

/// The description of an edge that a real step must match.
struct Pattern {
    /// The fingerprint of the target.
    key: Fingerprint,
    /// The values of the step predicates of the properties.
    values: Vec<Option<bool>>,
    marks: BTreeSet<Mark>,
}

/// The step predicates that a replay must respect.
pub(super) struct Replayer {
    of_properties: BTreeSet<usize>,
    of_assumptions: BTreeSet<usize>,
}

/// A replay in progress.
struct Run<'r, W> {
    replayer: &'r Replayer,
    worker: &'r mut W,
    /// `true` to follow [pinned keys](Worker::pinned_key), so that each step is taken by the same process as its edge.
    is_pinned: bool,
    first: &'r [u32],
    moves: Vec<Move>,
}

fn step_predicates<'f>(
    system: &impl System,
    formulas: impl Iterator<Item = &'f Formula>,
) -> BTreeSet<usize> {
    let mut found = BTreeSet::new();
    let mut pending = Vec::from_iter(formulas);
    while let Some(formula) = pending.pop() {
        match formula {
            Formula::Holds(predicate) => {
                found.extend(system.is_step_predicate(*predicate).then_some(*predicate));
            }
            Formula::Not(inner) | Formula::Always(inner) => pending.push(inner),
            Formula::All(parts) => pending.extend(parts),
        }
    }
    found
}

/// Returns the failure for a counterexample that the real states do not have.
pub(super) fn mismatch() -> Halt {
    let message =
        "internal error: it cannot be replayed without the reduction; search without `--reduce`";
    let failure = Failure::Evaluation("a counterexample".into(), EvalError(message.to_owned()));
    Halt::failed(failure, None)
}

impl Replayer {
    pub(super) fn new(system: &impl System, properties: &[Property]) -> Self {
        let formulas = properties.iter().map(|property| &property.formula);
        Self {
            of_properties: step_predicates(system, formulas),
            of_assumptions: step_predicates(system, system.temporal_assumptions().iter()),
        }
    }

    /// Follows `prefix` and then `cycle` from the state `first`. Returns the real steps, and the index of the state to
    /// which the last one returns unless `cycle` is empty. If no state repeats, that state is only equivalent.
    ///
    /// Neither list may have a stuttering step. If there is a cycle, no edge may exchange fairness conditions.
    pub(super) fn lasso(
        &self,
        graph: &GraphReader<'_>,
        worker: &mut impl Worker,
        first: &[u32],
        prefix: &[Step],
        cycle: &[Step],
    ) -> Result<(Vec<Move>, Option<usize>), Halt> {
        let mut run = Run {
            replayer: self,
            worker,
            is_pinned: !cycle.is_empty(),
            first,
            moves: Vec::new(),
        };
        for step in prefix {
            let pattern = run.pattern(graph, *step)?;
            run.follow(&pattern, &mut BTreeSet::new())?;
        }
        if cycle.is_empty() {
            return Ok((run.moves, None));
        }

        let patterns = cycle.iter().map(|step| run.pattern(graph, *step));
        let patterns = patterns.collect::<Result<Vec<_>, _>>()?;
        let back_to = run.close(&patterns)?;
        Ok((run.moves, Some(back_to)))
    }
}

impl<W: Worker> Run<'_, W> {
    /// Returns the state after `count` steps.
    fn state(&self, count: usize) -> &[u32] {
        count
            .checked_sub(1)
            .map_or(self.first, |at| &self.moves[at].1)
    }

    fn key(&mut self, state: &[u32]) -> Fingerprint {
        match self.is_pinned {
            true => self.worker.pinned_key(state),
            false => self.worker.key(state),
        }
    }

    fn pattern(&mut self, graph: &GraphReader<'_>, step: Step) -> Result<Pattern, Halt> {
        let mut next = Vec::new();
        graph.successor(step, &mut next)?;
        Ok(self.describe(&row(graph, step.from)?, &next, graph.fair(step)))
    }

    /// Returns the pattern of the step from `state` to `next`, which the conditions `fair` cover.
    fn describe(&mut self, state: &[u32], next: &[u32], fair: &[u16]) -> Pattern {
        let key = self.key(next);

        // The check evaluates a predicate only where it matters, so here it need not have a value.
        let mut value = |predicate: &usize| self.worker.holds_on_step(state, next, *predicate).ok();
        let values = self.replayer.of_properties.iter().map(&mut value).collect();

        let taken = self.replayer.of_assumptions.iter();
        let taken = taken.filter(|predicate| value(predicate) == Some(true));
        let marks = taken
            .map(|predicate| Mark::Predicate(*predicate))
            .chain(fair.iter().copied().map(Mark::Condition))
            .collect();
        Pattern { key, values, marks }
    }

    /// Takes a step that matches `pattern`, and removes its marks from `missing`.
    ///
    /// No step may have all marks of the pattern, if the edge satisfies several fair actions only because of an ignored
    /// variable. Each mark then has a step of its own.
    fn follow(&mut self, pattern: &Pattern, missing: &mut BTreeSet<Mark>) -> Result<(), Halt> {
        let state = self.state(self.moves.len()).to_vec();
        let mut candidates = Vec::new();
        for (action, next) in moves(self.worker, &state)? {
            if !self.key(&next).is_same_state(pattern.key) {
                continue;
            }

            let mut fair = Vec::new();
            self.worker.fair(&state, action, &mut fair);
            let found = self.describe(&state, &next, &fair);
            if found.values == pattern.values {
                candidates.push(((action, next), found.marks));
            }
        }

        let best = candidates
            .into_iter()
            .min_by_key(|(_, marks)| (*marks != pattern.marks, missing.difference(marks).count()));
        let (chosen, marks) = best.ok_or_else(mismatch)?;
        missing.retain(|mark| !marks.contains(mark));
        self.moves.push(chosen);
        Ok(())
    }

    /// Repeats `cycle` until the steps have had all of its marks.
    fn tour(&mut self, cycle: &[Pattern]) -> Result<(), Halt> {
        let marks = cycle.iter().flat_map(|pattern| &pattern.marks);
        let mut missing: BTreeSet<_> = marks.copied().collect();
        loop {
            let count = missing.len();
            for pattern in cycle {
                self.follow(pattern, &mut missing)?;
            }

            if missing.is_empty() {
                return Ok(());
            } else if missing.len() == count {
                return Err(mismatch());
            }
        }
    }

    /// Tours `cycle` until a state repeats, and returns the index of that state.
    fn close(&mut self, cycle: &[Pattern]) -> Result<usize, Halt> {
        let mut starts = Vec::new();
        let mut known = HashMap::default();
        for _ in 0..MAX_TOURS {
            let count = self.moves.len();
            if let Some(earlier) = known.insert(self.state(count).to_vec(), count) {
                return Ok(self.enter_early(earlier));
            }
            starts.push(count);
            self.tour(cycle)?;
        }

        self.moves.truncate(starts[1]);
        Ok(starts[0])
    }

    /// Shortens a lasso whose prefix ends like its cycle, and returns the new index of the cycle's first state.
    fn enter_early(&mut self, mut back_to: usize) -> usize {
        while let Some(before) = back_to.checked_sub(1) {
            let last = self.moves.len() - 1;
            if self.state(before) != self.state(last) || self.moves[before] != self.moves[last] {
                break;
            }
            self.moves.pop();
            back_to = before;
        }
        back_to
    }
}
