//! Duplicate detection: filters the transitions of a block down to those that lead to new states.
//!
//! The transitions are processed in several short loops whose iterations are independent, so that the processor can
//! overlap their cache misses.

use std::io;

use crate::model::expansion::{CompactTransition, ExpansionView};
use crate::model::system::{StateVector, select};
use crate::store::frontier::Frontier;
use crate::store::visited::{InsertScratch, VisitedEntry, VisitedSet};

/// The maximum number of entries in the table of recently generated states. It is small enough for the table to fit
/// into the CPU cache.
const RECENT: usize = 1 << 13;

/// A filter that discards the successor states that the search has already visited. Each thread has its own filter, and
/// reuses its buffers from one batch of transitions to the next.
#[derive(Default)]
pub(crate) struct Deduplicator {
    /// A direct-mapped cache of recently generated states. Many states are generated again soon, and a hit here saves a
    /// lookup in the visited set.
    recent: Vec<VisitedEntry>,
    /// The target state of each transition in the current batch, in the form in which the visited set stores it.
    successors: Vec<VisitedEntry>,
    /// One flag for each transition in the current batch. It is `false` if a quick check has shown that the target
    /// state was generated before.
    may_be_new: Vec<bool>,
    /// The indices of the transitions in the current batch whose target states still have to be looked up in the
    /// visited set.
    candidates: Vec<u32>,
    scratch: InsertScratch,
}

impl Deduplicator {
    /// Adds the successors of `states` to `visited`, and pushes those that are new to the frontier `next`. `expanded`
    /// holds the expansion of `states`, and possibly of further states, which are ignored.
    pub(crate) fn enqueue_new(
        &mut self,
        states: &[&StateVector],
        expanded: ExpansionView<'_>,
        visited: &VisitedSet,
        next: &mut Frontier,
    ) -> io::Result<()> {
        let steps = expanded.expansion.steps.as_slice();
        let deltas = expanded.deltas;
        let steps = &steps[..steps.partition_point(|step| (step.from as usize) < states.len())];
        self.prefilter(steps, expanded);
        visited.add(&self.successors, &mut self.candidates, &mut self.scratch);
        let new = self.candidates.iter().map(|at| {
            let step = steps[*at as usize];
            let changes = deltas.changes(step.delta);
            changes.prefetch();
            (states[step.from as usize], changes)
        });
        new.collect::<Vec<_>>()
            .into_iter()
            .try_for_each(|(state, changes)| next.push(state, changes))
    }

    /// Returns the indices of the transitions whose targets [`enqueue_new`](Self::enqueue_new) has pushed last.
    pub(crate) fn discoveries(&self) -> &[u32] {
        &self.candidates
    }

    /// Discards obvious duplicates cheaply, before the visited set is consulted. A transition is discarded if it leads
    /// back to its own state, or to a state in the `recent` cache. The indices of the other transitions are stored in
    /// `candidates`.
    #[inline(never)]
    fn prefilter(
        &mut self,
        steps: &[CompactTransition],
        ExpansionView { expansion, deltas }: ExpansionView<'_>,
    ) {
        // Each level starts with a new filter, so the table grows with its use: a deep search has many tiny levels.
        let mask = (self.recent.len() + 8 * steps.len())
            .next_power_of_two()
            .min(RECENT)
            - 1;
        self.recent.resize(mask + 1, VisitedEntry::default());
        let keys = &expansion.keys[..];
        let recent = &mut self.recent[..=mask];
        steps.iter().for_each(|step| deltas.prefetch(step.delta));
        self.successors.resize(steps.len(), VisitedEntry::default());
        self.may_be_new.resize(steps.len(), false);
        for ((step, found), may_be_new) in steps
            .iter()
            .zip(&mut self.successors)
            .zip(&mut self.may_be_new)
        {
            let from = keys[step.from as usize];
            let to = from.changed(deltas.fingerprint_delta(step.delta));
            (*found, *may_be_new) = (VisitedEntry::new(to, Some(from)), to != from);
        }

        // A hit is safe to drop, because the transition that put the state into `recent` either stayed a candidate or
        // led to a state that was already known. An eviction only costs a lookup.
        for (found, may_be_new) in self.successors.iter().zip(&mut self.may_be_new) {
            *may_be_new &=
                !std::mem::replace(&mut recent[found.high_bits() as usize & mask], *found)
                    .is_same_state(*found);
        }
        select(self.may_be_new.iter().copied(), &mut self.candidates);
    }
}
