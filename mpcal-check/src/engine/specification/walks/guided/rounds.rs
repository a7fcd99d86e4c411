//! Walks in *rounds*: one stimulus, such as a timeout or a request, and then all reactions to it under one partition.
//!
//! A stale read in Raft takes dozens of steps, but only four rounds: two elections, a write and a read. Few states are
//! *quiescent*, with no reaction left, so the search can keep them and extend each by further rounds.

use std::sync::Arc;

use fastrand::Rng;
use mpcal_eval::Abstraction;
use mpcal_eval::sampling::Guide;

use super::{GuidedSearch, Run};
use crate::engine::specification::walks::cells::{Cells, Tournament};
use crate::engine::specification::walks::origin::Origin;
use crate::engine::specification::walks::policy;
use crate::engine::specification::walks::snapshots::Snapshots;
use crate::engine::specification::walks::walker::Fault;

/// The number of steps before the first round. They show which actions are stimuli, and find the shallow bugs.
const WARM_UP_STEPS: u64 = 100_000;

/// The share of the later steps that belong to rounds. It must be below half, or rounds that cannot move would never end.
const STEP_PERCENT: u64 = 48;

/// The number of steps in rounds after which the quiescent states are first dropped. Each later epoch is twice as long.
const FIRST_EPOCH: u64 = 250_000;

const MAX_QUIESCENT_STATES: usize = 1 << 14;

/// The share of walks that begin in an initial state.
const FRESH_PERCENT: u8 = 2;

/// The number of stimuli in a walk from an initial state, and in one from a quiescent state.
const FRESH_STIMULI: u32 = 20;
const FURTHER_STIMULI: u32 = 3;

/// The limit on the length of a walk, for systems that never become quiescent.
const MAX_STEPS: u64 = 200;

const TOURNAMENT: Tournament = Tournament {
    size: 64,
    stimulus_weight: 5,
};

/// The chance that a round begins a partition, and the chance that it changes or heals one.
const CUT_PERCENT: u8 = 50;
const CHANGE_PERCENT: u8 = 15;

/// One thread's search in rounds.
#[derive(Default)]
pub(super) struct Rounds<'s> {
    /// The states in which a stimulus was taken, by their [summaries](super::Archive::summary).
    quiescent: Cells,
    pub(super) snapshots: Snapshots<'s>,
    step_count: u64,
    /// The value of `step_count` when `quiescent` was last emptied.
    epoch_start: u64,
}

impl Rounds<'_> {
    pub(super) fn is_stale(&self) -> bool {
        self.step_count > 2 * self.epoch_start + FIRST_EPOCH
    }

    pub(super) fn restart(&mut self) {
        self.quiescent = Cells::default();
        self.snapshots = Snapshots::default();
        self.epoch_start = self.step_count;
    }
}

impl<'s> GuidedSearch<'_, 's> {
    /// Returns `true` if the next walk should be taken in rounds.
    pub(super) fn are_rounds_due(&self) -> bool {
        let lane = &*self.lane;
        let has_summaries = Abstraction::invariants(&lane.walker.worker.evaluator)
            .next()
            .is_some();
        let is_possible =
            has_summaries && lane.walks_left > 0 && lane.session.system.guides_walks();

        let share = self.scheduled_steps().saturating_sub(WARM_UP_STEPS) / 100 * STEP_PERCENT;
        is_possible && self.rounds.step_count < share
    }

    /// Returns a walk that usually begins in a quiescent state.
    pub(super) fn quiescent_run(&mut self) -> Run<'s> {
        let rng = &mut self.lane.rng;
        if rng.u8(..100) < FRESH_PERCENT {
            return self.initial_run(MAX_STEPS);
        }

        match self.rounds.quiescent.choose(TOURNAMENT, rng) {
            Some(winner) => {
                let (state, origin) = self.rounds.snapshots.get(winner).clone();
                self.new_run(state, origin, MAX_STEPS)
            }
            None => self.initial_run(MAX_STEPS),
        }
    }

    pub(super) fn take_rounds(&mut self, run: &mut Run<'s>) -> Result<(), Fault> {
        // These walks can be as short as three steps, so counting them would leave few for the other strategies.
        self.lane.refund_walk();

        let stimulus_count = if run.origin.depth == 0 {
            FRESH_STIMULI
        } else {
            FURTHER_STIMULI
        };

        for _ in 0..stimulus_count {
            let rng = &mut self.lane.rng;
            run.origin.isolated = next_partition(&run.origin, rng);

            let records = self.lane.walker.evaluator().arm_records();
            let bias = policy::round(records, run.origin.isolated, rng);
            if !self.run_to_stimulus(run, &Guide::Biased(Arc::new(bias)))? {
                break;
            }
        }
        Ok(())
    }

    /// Extends the walk up to and including a stimulus, and keeps the state before that. Returns `false` if it ends first.
    fn run_to_stimulus(&mut self, run: &mut Run<'s>, guide: &Guide) -> Result<bool, Fault> {
        loop {
            let origin = run.origin.clone();
            self.rounds.step_count += 1;
            if !self.take_step(run, guide)? {
                return Ok(false);
            }
            if run.origin.stimulus_count == origin.stimulus_count {
                continue;
            }

            // The first state is known already. Signatures are expensive, so the archive sees no other state of a round.
            let previous = run.walk.steps.len() - 1;
            if previous > 0 {
                let state = run.walk.state(previous);
                self.archive.begin(&mut self.lane.walker, state);
                self.archive.observe(self.lane, [state, state], 0, &origin);

                let key = self.archive.summary();
                let Rounds {
                    quiescent,
                    snapshots,
                    ..
                } = &mut self.rounds;
                let snapshot = snapshots.add(state, &origin);
                quiescent.visit(key, snapshot, snapshots, MAX_QUIESCENT_STATES);
                snapshots.release(snapshot);
            }
            return Ok(true);
        }
    }
}

/// Returns the actors that the next round cuts off, as a bit set.
fn next_partition(origin: &Origin<'_>, rng: &mut Rng) -> u16 {
    let is_partitioned = origin.isolated != 0;
    let percent = if is_partitioned {
        CHANGE_PERCENT
    } else {
        CUT_PERCENT
    };
    if rng.u8(..100) >= percent {
        return origin.isolated;
    }
    if is_partitioned && rng.bool() {
        return 0;
    }

    // A leader or a coordinator is at one end of most messages.
    let peers = origin.recent_peers(1);
    let first_peer = peers.isolate_lowest_one();
    match rng.u8(..4) {
        0 => rng.u16(..),
        1 => peers,
        2 => first_peer,
        _ => peers ^ first_peer,
    }
}
