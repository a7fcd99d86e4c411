//! The [memo table of whole steps](crate::engine::memo) in front of the evaluator.
//!
//! A hit in that table is cheaper than one in the evaluator's, because it is looked up for a batch of states and already
//! has the changes to their fingerprints. A miss is dearer, so a thread bypasses the table while it misses too often.

use std::sync::Arc;

use mpcal_eval::Evaluator;

use super::engine::Archetypes;
use crate::engine::memo::{
    MemoClient, MemoTable, Outcomes, SectionRunner, StateDelta, local_state,
};
use crate::engine::specification::SpecificationContext;
use crate::engine::specification::fast_path::FastPath;
use crate::model::system::StateVector;

/// The number of states after which a thread reviews its hit rate.
const PERIOD: usize = 2048;

/// The number of lookups for each miss below which the table does not pay.
const MIN_LOOKUPS_PER_MISS: usize = 8;

/// The number of keys for each lookup above which the table does not pay. A section has a key for each set of components
/// that it has accessed.
const MAX_PROBES_PER_LOOKUP: usize = 4;

/// The largest number of times that a pause doubles.
const MAX_STRIKES: u32 = 10;

/// One thread's use of the table.
pub(super) struct StepCache {
    pub(super) memo: MemoClient,
    /// For each process, the id that its label has in each section.
    labels: Vec<Vec<u32>>,
    /// The number of states that bypass the table before it is tried again.
    pause: usize,
    /// The number of periods in which the table did not pay, less those in which it did.
    strikes: u32,
    /// The states and the misses of the current period.
    state_count: usize,
    pub(super) miss_count: usize,
}

/// The executor of the sections that miss, in the evaluator's current state.
pub(super) struct EvaluatorRunner<'r> {
    pub(super) archetypes: &'r Archetypes,
    pub(super) context: &'r SpecificationContext,
    pub(super) evaluator: &'r mut Evaluator,
    pub(super) miss_count: &'r mut usize,
}

impl StepCache {
    /// Returns `None` unless the label of each process has a component of its own.
    pub(super) fn new(
        table: &Arc<MemoTable>,
        evaluator: &mut Evaluator,
        process_count: usize,
    ) -> Option<Self> {
        let counters = (0..process_count).map(|process| evaluator.counter(process));
        let (components, labels): (Vec<usize>, Vec<Vec<u32>>) = counters.collect::<Option<_>>()?;
        Some(Self {
            memo: MemoClient::new(components, table),
            labels,
            // The first states of a search have little in common.
            pause: 2 * PERIOD,
            strikes: 0,
            state_count: 0,
            miss_count: 0,
        })
    }

    /// Counts the next batch of states, and returns `true` if it should use the table.
    pub(super) fn accepts(&mut self, state_count: usize) -> bool {
        if self.state_count >= PERIOD {
            let lookup_count = self.state_count * self.labels.len();
            let misses_often = self.miss_count * MIN_LOOKUPS_PER_MISS > lookup_count;
            let probes_often = self.memo.probe_count() > MAX_PROBES_PER_LOOKUP * self.labels.len();
            if misses_often || probes_often {
                self.strikes = MAX_STRIKES.min(self.strikes + 2);
                self.pause = PERIOD << self.strikes;
            } else {
                self.strikes = self.strikes.saturating_sub(1);
            }
            self.state_count = 0;
            self.miss_count = 0;
        }

        if self.pause > 0 {
            self.pause = self.pause.saturating_sub(state_count);
            return false;
        }
        self.state_count += state_count;
        true
    }

    /// Returns the number of steps that `process` has taken in `section` through the table.
    pub(super) fn taken(&self, process: usize, section: usize) -> u64 {
        let label = local_state(self.labels[process][section]);
        let found = self.memo.taken(process).find(|(id, _)| *id == label);
        found.map_or(0, |(_, count)| count)
    }
}

impl SectionRunner for EvaluatorRunner<'_> {
    fn run(&mut self, process: usize, state: &StateVector) -> (Vec<u16>, Outcomes) {
        *self.miss_count += 1;
        self.evaluator.clear_successors();
        let section = self.evaluator.run_process(process);
        let touched = self.evaluator.accessed_components();

        let delta = |at| StateDelta::new(state, self.evaluator.changes(at).to_vec());
        let transitions = (0..self.evaluator.successors().len()).map(delta).collect();
        let is_done = matches!(section, Ok(None));
        let failure = section.err().map(|error| {
            self.archetypes
                .step_failure(self.context, self.evaluator, process, &error)
        });
        (
            touched,
            Outcomes {
                transitions,
                failure,
                is_done,
            },
        )
    }
}
