//! *Novelty search*: short additional walks from the states in which an actor has a new
//! [profile](mpcal_eval::Abstraction::profiles). Like width-based planning, it keeps a state for each fact about one
//! actor, and not for each combination of such facts.
//!
//! The archive mostly follows the invariants, and an end-to-end invariant sees nothing until the last steps of a bug.
//! Profiles single out the states before those, such as one with two leaders whose voters differ.

use std::sync::Arc;

use fastrand::Rng;
use mpcal_eval::Abstraction;
use mpcal_eval::sampling::{ACTOR_COUNT, Guide};

use super::{GuidedSearch, Run};
use crate::engine::specification::walks::cells::{Cells, Tournament};
use crate::engine::specification::walks::policy;
use crate::engine::specification::walks::snapshots::Snapshots;
use crate::engine::specification::walks::walker::{Fault, Finding};
use crate::model::system::each_difference;

/// The number of steps before the first of these walks. Shallow bugs do not need them.
const WARM_UP_STEPS: u64 = 50_000;

/// The steps of these walks, in percent of the later steps of the main search, and the number that are taken in a row.
const STEP_PERCENT: u64 = 33;
const BATCH_STEPS: u64 = 1_000;

/// The number of steps after which the kept states are first dropped. Later epochs grow by a quarter.
const FIRST_EPOCH: u64 = 200_000;

const MAX_PROFILES: usize = 1 << 14;

/// The largest number of functions of actors in a profile. With more, nearly every profile would be new.
const MAX_FUNCTIONS: usize = 6;

/// The number of consecutive steps without a new profile after which a walk ends, and the limit on all its steps.
const PATIENCE: u64 = 3;
const MAX_STEPS: u64 = 200;

/// The share of walks with eight times the patience. In a model with fine steps, most change no profile.
const PATIENT_PERCENT: u8 = 3;

/// The share of walks that begin in an initial state.
const FRESH_PERCENT: u8 = 2;

const TOURNAMENT: Tournament = Tournament {
    size: 64,
    stimulus_weight: 0,
};

/// One thread's novelty search.
pub(super) struct NoveltySearch<'s> {
    /// For each variable that this epoch observes, its part of the profiles in the current walk's latest state.
    parts: Vec<Option<[u32; ACTOR_COUNT]>>,
    /// The cheapest state with each profile.
    cells: Cells,
    pub(super) snapshots: Snapshots<'s>,
    pub(super) step_count: u64,
    epoch_end: u64,
    rng: Rng,
}

impl NoveltySearch<'_> {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            parts: Vec::new(),
            cells: Cells::default(),
            snapshots: Snapshots::default(),
            step_count: 0,
            epoch_end: 0,
            rng: Rng::with_seed(seed),
        }
    }

    /// Drops the kept states, and draws the variables of the next epoch.
    pub(super) fn restart(&mut self, abstraction: &Abstraction) {
        self.cells = Cells::default();
        self.snapshots = Snapshots::default();
        self.epoch_end = self.step_count + self.step_count / 4 + FIRST_EPOCH;

        self.parts = vec![Some([0; ACTOR_COUNT]); abstraction.variable_count()];
        let mut functions: Vec<_> = functions_of_actors(abstraction).collect();
        self.rng.shuffle(&mut functions);
        for variable in functions.into_iter().skip(MAX_FUNCTIONS) {
            self.parts[variable] = None;
        }
    }
}

fn functions_of_actors(abstraction: &Abstraction) -> impl Iterator<Item = usize> + '_ {
    (0..abstraction.variable_count()).filter(|variable| abstraction.has_peers(*variable))
}

impl<'s> GuidedSearch<'_, 's> {
    /// Takes a batch of walks if one is due. They do not count towards the limit on walks.
    pub(super) fn search_for_novelty(&mut self) -> Option<Finding> {
        let lane = &*self.lane;
        let abstraction = &lane.walker.abstraction;
        let share = self.scheduled_steps().saturating_sub(WARM_UP_STEPS) / 100 * STEP_PERCENT;
        let is_due = self.novelty.step_count < share
            && lane.session.system.guides_walks()
            && functions_of_actors(abstraction).next().is_some();
        if !is_due {
            return None;
        }

        if self.novelty.step_count >= self.novelty.epoch_end || self.novelty.cells.thinning > 0 {
            self.novelty.restart(abstraction);
        }

        // A separate generator leaves the other walks their random choices.
        std::mem::swap(&mut self.lane.rng, &mut self.novelty.rng);
        let first_step = self.lane.step_count;
        let finding = self.without_learning(Self::take_novelty_batch);
        self.novelty.step_count += self.lane.step_count - first_step;
        std::mem::swap(&mut self.lane.rng, &mut self.novelty.rng);
        finding
    }

    fn take_novelty_batch(&mut self) -> Option<Finding> {
        let end = self.lane.step_count + BATCH_STEPS;
        while self.lane.step_count < end && !self.lane.is_stopped {
            let mut run = match self.novelty.cells.choose(TOURNAMENT, &mut self.lane.rng) {
                Some(winner) if self.lane.rng.u8(..100) >= FRESH_PERCENT => {
                    let (state, origin) = self.novelty.snapshots.get(winner).clone();
                    self.new_run(state, origin, MAX_STEPS)
                }
                _ => self.initial_run(MAX_STEPS),
            };

            let start = run.origin.clone();
            if let Err(fault) = self.walk_while_novel(&mut run) {
                let walk = self.complete(&start, run.walk);
                return Some(Finding { walk, fault });
            }
        }
        None
    }

    fn walk_while_novel(&mut self, run: &mut Run<'s>) -> Result<(), Fault> {
        let rng = &mut self.lane.rng;
        let is_patient = rng.u8(..100) < PATIENT_PERCENT;
        let patience = PATIENCE * if is_patient { 8 } else { 1 };
        let mut bias = Arc::new(policy::swarm(
            self.lane.walker.evaluator().arm_records(),
            rng,
        ));

        let mut stale_count = 0;
        while stale_count < patience {
            if let Some(latest) = &run.origin.trail {
                policy::follow(Arc::make_mut(&mut bias), &latest.path);
            }
            if !self.take_step(run, &Guide::Biased(bias.clone()))? || !run.is_repeatable {
                break;
            }
            stale_count = if self.observe_profiles(run) {
                0
            } else {
                stale_count + 1
            };
        }
        Ok(())
    }

    /// Offers the last state of `run` to the cell of each actor's profile. Returns `true` if one of them is new.
    fn observe_profiles(&mut self, run: &Run<'s>) -> bool {
        let NoveltySearch {
            parts,
            cells,
            snapshots,
            ..
        } = &mut self.novelty;
        let walker = &mut self.lane.walker;
        let state = run.walk.last();
        walker.load(state);

        // After a walk's first step, the parts are still those of another walk.
        let previous = run.walk.steps.len() - 1;
        let mut is_outdated = vec![previous == 0; parts.len()];
        let owners = walker.abstraction.owners();
        each_difference(
            &run.walk.state(previous)[..owners.len()],
            state,
            |component| {
                is_outdated[owners[component]] = true;
            },
        );

        let mut profiles = [0; ACTOR_COUNT];
        for (variable, part) in parts.iter_mut().enumerate() {
            let Some(part) = part else { continue };
            if is_outdated[variable] {
                *part = walker
                    .abstraction
                    .profiles(&mut walker.worker.evaluator, variable);
            }
            for (profile, hash) in profiles.iter_mut().zip(part) {
                *profile ^= *hash;
            }
        }

        // The entries beyond the last actor are zero.
        let snapshot = snapshots.add(state, &run.origin);
        let mut is_new = false;
        for profile in profiles.into_iter().filter(|profile| *profile != 0) {
            is_new |= cells.offer(profile, snapshot, snapshots, MAX_PROFILES);
        }
        snapshots.release(snapshot);
        is_new
    }
}

#[cfg(test)]
mod tests {
    use crate::engine::specification::walks::session::with_lane;

    /// Returns the profiles of the three actors whose values are `values`.
    fn profiles(values: &str) -> [u32; 3] {
        let module = format!(
            r"---- MODULE M ----
            VARIABLE f
            Spec == f = <<{values}>> /\ [][UNCHANGED f]_f
            ===="
        );
        with_lane(&module, |lane| {
            let initial = lane.initial_state();
            let walker = &mut lane.walker;
            let state = walker.import(initial);
            walker.load(&state);

            let all = walker.abstraction.profiles(&mut walker.worker.evaluator, 0);
            [all[0], all[1], all[2]]
        })
    }

    #[test]
    fn a_profile_has_the_order_of_numbers_but_not_their_sizes() {
        let [low, middle, high] = profiles("4, 5, 6");
        assert_eq!(profiles("90, 7, 20"), [high, low, middle]);
        assert!(low != middle && middle != high && high != low);
    }

    #[test]
    fn a_profile_tells_lag_from_conflict() {
        for [lag, conflict] in [
            ["{7}, {7}, {7, 8}", "{7}, {7}, {8, 9}"],
            ["<<7>>, <<7>>, <<7, 9>>", "<<7>>, <<7>>, <<8, 9>>"],
            [
                "<<[s |-> {7}]>>, <<>>, <<[s |-> {7, 8}]>>",
                "<<[s |-> {7}]>>, <<>>, <<[s |-> {8, 9}]>>",
            ],
        ] {
            assert_ne!(profiles(lag)[0], profiles(conflict)[0], "{lag}");
        }
    }
}
