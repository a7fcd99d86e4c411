//! The numbers of states that each action generates and discovers, as in TLC's `-coverage`.

use std::sync::atomic::{AtomicU64, Ordering};

use mpcal_compiler::Span;
use mpcal_eval::Successor;

use super::{Specification, span, terms};

/// The counters of one action, which all threads share.
#[derive(Default)]
pub(super) struct ActionCounters {
    generated: AtomicU64,
    distinct: AtomicU64,
}

impl ActionCounters {
    /// Counts a step of a random walk. As in TLC, it counts as distinct if the constraints allow it.
    pub(super) fn count_sampled(&self, weight: u32, is_allowed: bool) {
        self.generated.fetch_add(weight.into(), Ordering::Relaxed);
        if is_allowed {
            self.distinct.fetch_add(weight.into(), Ordering::Relaxed);
        }
    }
}

/// One worker's record of the batch that it has expanded last.
pub(super) struct BatchRecord {
    /// For each transition, the index of its successor and its label.
    pub(super) steps: Vec<(u32, u32)>,
    /// For each label, the numbers of generated and of distinct states that have yet to be published.
    counts: Vec<(u64, u64)>,
}

impl BatchRecord {
    pub(super) fn new(label_count: usize) -> Self {
        Self {
            steps: Vec::new(),
            counts: vec![(0, 0); label_count],
        }
    }

    pub(super) fn count_generated(&mut self, successors: &[Successor]) {
        for successor in successors {
            self.counts[successor.label as usize].0 += u64::from(successor.weight);
        }
    }

    /// Adds the batch to `totals`. `new` has the indices of the transitions that have discovered a state.
    pub(super) fn publish(&mut self, new: &[u32], totals: &[ActionCounters]) {
        for at in new {
            let (_, label) = self.steps[*at as usize];
            self.counts[label as usize].1 += 1;
        }

        for (counts, total) in self
            .counts
            .iter_mut()
            .zip(totals)
            .filter(|(counts, _)| **counts != (0, 0))
        {
            let (generated, distinct) = std::mem::take(counts);
            total.generated.fetch_add(generated, Ordering::Relaxed);
            total.distinct.fetch_add(distinct, Ordering::Relaxed);
        }
    }
}

#[doc(hidden)]
impl Specification {
    /// Returns the name and the body of the initial predicate.
    #[must_use]
    pub fn initial_predicate(&self) -> Option<(&str, Span)> {
        terms::initial_predicate(&self.spec)
            .map(|definition| (&*definition.name, span(definition.body.location)))
    }

    /// Returns the name and the body of each action, with the numbers of states that it has discovered and generated so
    /// far. They are counted only with [`counts_actions`](super::SpecificationOptions::counts_actions).
    pub fn action_coverage(&self) -> impl Iterator<Item = (&str, Span, [u64; 2])> {
        let program = &self.context.program;
        program
            .labels()
            .zip(&self.context.coverage)
            .enumerate()
            .filter_map(|(label, ((name, location), counters))| {
                let definition = terms::action_definition(&self.spec, name, location);
                let body = definition.map_or(location, |definition| definition.body.location);

                let counts = [&counters.distinct, &counters.generated]
                    .map(|count| count.load(Ordering::Relaxed));
                (counts != [0, 0] || program.is_innermost_label(label)).then_some((
                    name,
                    span(body),
                    counts,
                ))
            })
    }
}
