//! [`Imitations`], a memo table for the steps of [scripts](super::super::script).
//!
//! The variations of a script mostly pass through the same states, so few of their steps need an evaluation.

use std::hash::BuildHasher;

use foldhash::HashMap;
use foldhash::quality::FixedState;
use mpcal_eval::sampling::{ChoicePath, Guide};

use super::{Fault, Step, Walk, Walker};
use crate::model::system::each_difference;

/// The number of entries at which the table is emptied.
const MAX_ENTRIES: usize = 50_000;

/// The number of results that are kept for a path without an exact counterpart. Several steps may be equally similar.
const VARIANT_COUNT: u64 = 3;

/// The results of earlier imitations that passed all checks, or `None` where the path had no similar step.
pub(super) type Imitations = HashMap<Key, Option<Transition>>;

/// The hashes of a state and of a path, with the requests to which a result applies.
#[derive(PartialEq, Eq, Hash)]
pub(super) struct Key {
    hashes: [u64; 2],
    kind: Match,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Match {
    Exact,
    Similar { tolerance: u32, variant: u8 },
    Disabled { tolerance: u32 },
}

/// A [`Step`] with only the components that it changes.
pub(super) struct Transition {
    path: ChoicePath,
    label: u32,
    changes: Vec<[u32; 2]>,
}

impl Transition {
    fn of_last_step(walk: &Walk) -> Self {
        let previous = walk.steps.len() - 1;
        let step = &walk.steps[previous];

        let mut changes = Vec::new();
        each_difference(walk.state(previous), &step.state, |component| {
            changes.push([component as u32, step.state[component]]);
        });
        Self {
            path: step.path.clone(),
            label: step.label,
            changes,
        }
    }

    fn step_from(&self, state: &[u32]) -> Step {
        let mut state = state.to_vec();
        for [component, id] in &self.changes {
            state[*component as usize] = *id;
        }
        Step {
            path: self.path.clone(),
            label: self.label,
            state,
        }
    }
}

impl Walker<'_> {
    /// Extends `walk` by a step that the constraints allow, if `guide` leads to one. Returns `false` otherwise.
    pub(in super::super) fn advance(
        &mut self,
        walk: &mut Walk,
        guide: &Guide,
        seed: u64,
    ) -> Result<bool, Fault> {
        let &Guide::Imitating(ref choices, tolerance) = guide else {
            return self.sample_step(walk, guide, seed);
        };
        if choices.is_empty() || self.has_drawn || !self.system.guides_walks() {
            return self.sample_step(walk, guide, seed);
        }

        let hasher = FixedState::default();
        let hashes = [hasher.hash_one(walk.last()), hasher.hash_one(choices)];
        let variant = (seed % VARIANT_COUNT) as u8;
        let similar = Match::Similar { tolerance, variant };
        let disabled = Match::Disabled { tolerance };

        let known = [Match::Exact, disabled, similar]
            .into_iter()
            .find_map(|kind| self.imitations.get(&Key { hashes, kind }));
        match known {
            Some(Some(transition)) => {
                let step = transition.step_from(walk.last());
                self.push_known_step(walk, step);
                return Ok(true);
            }
            Some(None) => return Ok(false),
            None => {}
        }

        let has_moved = self.sample_step(walk, guide, seed)?;
        if self.has_drawn {
            return Ok(has_moved);
        }

        let kind = if !has_moved {
            disabled
        } else if self.evaluator().sampled().is_exact_imitation {
            Match::Exact
        } else {
            similar
        };

        if self.imitations.len() >= MAX_ENTRIES {
            self.imitations.clear();
        }
        let transition = has_moved.then(|| Transition::of_last_step(walk));
        self.imitations.insert(Key { hashes, kind }, transition);
        Ok(has_moved)
    }

    /// Appends a step that has passed the checks before.
    fn push_known_step(&mut self, walk: &mut Walk, step: Step) {
        if !self.evaluator().is_muted() {
            self.load(walk.last());
            self.count_step(step.label, step.path.process());
            self.generated += 1;
            if let Some(counters) = self.system.context.coverage.get(step.label as usize) {
                counters.count_sampled(1, true);
            }
        }
        walk.steps.push(step);
    }
}
