//! The value of `TLCGet("queue")`: the number of states that have been discovered but not expanded.
//!
//! The search detects duplicates only after a whole batch of states, so a specification that reads this number needs a
//! set of fingerprints of its own. Trace specifications read it in a liveness property, to detect that the search has run
//! out of states. TLC evaluates such a predicate when it has expanded a state, so its value at that time is stored.

use foldhash::{HashMap, HashSet};

use crate::model::fingerprint::Fingerprint;
use crate::model::formula::Formula;

/// The states that a breadth-first search has discovered and expanded.
#[derive(Default)]
pub(super) struct QueueTracker {
    discovered: HashSet<Fingerprint>,
    /// The state predicates of the liveness properties.
    predicates: Vec<usize>,
    /// For each expanded state, the value of each of `predicates`, or `None` if it had none.
    expanded: HashMap<Fingerprint, Box<[Option<bool>]>>,
    /// The number of initial states that have been expanded.
    initial_count: u64,
}

fn each_predicate(formula: &Formula, found: &mut Vec<usize>) {
    match formula {
        Formula::Holds(predicate) => found.push(*predicate),
        Formula::Not(inner) | Formula::Always(inner) => each_predicate(inner, found),
        Formula::All(parts) => parts.iter().for_each(|part| each_predicate(part, found)),
    }
}

impl QueueTracker {
    /// Creates a tracker for the predicates of `formulas` for which `is_step` is `false`.
    pub(super) fn new<'f>(
        formulas: impl Iterator<Item = &'f Formula>,
        is_step: impl Fn(usize) -> bool,
    ) -> Self {
        let mut predicates = Vec::new();
        formulas.for_each(|formula| each_predicate(formula, &mut predicates));
        predicates.retain(|predicate| !is_step(*predicate));
        predicates.sort_unstable();
        Self {
            predicates,
            ..Self::default()
        }
    }

    /// Returns the length of the queue once `state` has left it and `successors` have joined it. `initial_count` is the
    /// number of all initial states.
    pub(super) fn advance(
        &mut self,
        state: Fingerprint,
        successors: impl Iterator<Item = Fingerprint>,
        initial_count: u64,
    ) -> u64 {
        self.initial_count += u64::from(self.discovered.insert(state));
        self.discovered.extend(successors);
        let waiting = (self.discovered.len() as u64).saturating_sub(self.expanded.len() as u64 + 1);
        waiting + initial_count.saturating_sub(self.initial_count)
    }

    /// Records that `state` is expanded, with the values that `holds` gives its predicates.
    pub(super) fn record(&mut self, state: Fingerprint, holds: impl FnMut(usize) -> Option<bool>) {
        self.expanded
            .insert(state, self.predicates.iter().copied().map(holds).collect());
    }

    /// Returns the value that `predicate` had when `state` was expanded.
    pub(super) fn recorded(&self, state: Fingerprint, predicate: usize) -> Option<bool> {
        self.expanded.get(&state)?[self.predicates.binary_search(&predicate).ok()?]
    }
}
