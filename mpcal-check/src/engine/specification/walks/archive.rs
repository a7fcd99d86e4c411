//! [`Archive`], the states from which guided walks go on, as in Go-Explore (Ecoffet et al., 2021).
//!
//! Each *dimension* sorts states into *cells* by one hash, such as the signature of an invariant. A cell keeps the state
//! that was reached at the least [cost](Origin::cost). Walks start from rarely visited cells. Dimensions are chosen first,
//! so one with endless variety cannot crowd out the others.

use fastrand::Rng;
use mpcal_eval::Abstraction;
use mpcal_eval::sampling::combine;

use super::cells::{Cells, Tournament};
use super::origin::Origin;
use super::session::Lane;
use super::snapshots::Snapshots;
use super::walker::Walker;
use crate::model::system::each_difference;

/// The largest number of cells in one dimension, and in all together.
const MAX_CELLS: usize = 1 << 12;
const MAX_TOTAL_CELLS: usize = 1 << 17;

/// The weight of each kind of dimension, which the dimensions of that kind share.
const STEP_WEIGHT: u32 = 1;
const VARIABLE_WEIGHT: u32 = 4;
const PROJECTION_WEIGHT: u32 = 2;
const SIGNATURE_WEIGHT: u32 = 4;
const PAIR_WEIGHT: u32 = 8;

/// The number of dimensions that combine two others.
const PAIR_COUNT: usize = 24;

/// The two ways to choose a cell. Most bugs need few faults, but a search that always assumes so stays shallow.
const TOURNAMENTS: [Tournament; 2] = [
    Tournament {
        size: 16,
        stimulus_weight: 0,
    },
    Tournament {
        size: 64,
        stimulus_weight: 12,
    },
];

/// The number of variables up to which a [summary](Archive::summary) has an invariant's projection instead of its
/// signature. Wider projections would make nearly every summary unique.
const MAX_SUMMARIZED_VARIABLES: usize = 2;

const CACHED_SIGNATURES: usize = 1 << 16;

/// The hash by which a dimension sorts states.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Feature {
    /// The branches of the latest step, and the variables that it has changed.
    Step,
    /// The projection on the dimension's variables.
    Projection,
    /// The signature of the invariant with this index.
    Signature(usize),
    /// The keys of the two earlier dimensions with these indices.
    Pair([usize; 2]),
}

struct Dimension {
    feature: Feature,
    variables: Vec<usize>,
    /// The variables as a [`variable_bit`] set.
    mask: u128,
    weight: u32,
    cells: Cells,
    /// The key of the current walk's latest state.
    current: Option<u32>,
}

/// One thread's cells.
pub(super) struct Archive<'s> {
    dimensions: Vec<Dimension>,
    snapshots: Snapshots<'s>,
    capacity: usize,
    /// A direct-mapped cache of signatures, by the key of the projection.
    signatures: Vec<(u32, Option<u32>)>,
}

fn variable_bit(variable: usize) -> u128 {
    1 << (variable % 128)
}

impl Dimension {
    fn new(feature: Feature, variables: &[usize], weight: u32) -> Self {
        Self {
            feature,
            variables: variables.to_vec(),
            mask: variables
                .iter()
                .fold(0, |mask, variable| mask | variable_bit(*variable)),
            weight,
            cells: Cells::default(),
            current: None,
        }
    }

    /// Returns the dimension's share of the walks. A few cells are soon exhausted, and very many say little.
    fn share(&self) -> u64 {
        (u64::from(self.weight) * self.cells.len().min(64) as u64) >> self.cells.thinning
    }
}

impl<'s> Archive<'s> {
    pub(super) fn new(walker: &Walker<'_>, rng: &mut Rng) -> Self {
        let variables: Vec<_> = (0..walker.abstraction.variable_count()).collect();
        let invariants: Vec<_> = Abstraction::invariants(&walker.worker.evaluator).collect();
        let part = |total: u32, count: usize| (total << 10).div_ceil(count as u32);

        let mut dimensions = vec![Dimension::new(
            Feature::Step,
            &variables,
            part(STEP_WEIGHT, 1),
        )];
        for variable in &variables {
            dimensions.push(Dimension::new(
                Feature::Projection,
                &[*variable],
                part(VARIABLE_WEIGHT, variables.len()),
            ));
        }
        for (at, mentioned) in invariants.iter().enumerate() {
            dimensions.push(Dimension::new(
                Feature::Projection,
                mentioned,
                part(PROJECTION_WEIGHT, invariants.len()),
            ));
            dimensions.push(Dimension::new(
                Feature::Signature(at),
                mentioned,
                part(SIGNATURE_WEIGHT, invariants.len()),
            ));
        }

        // Some bugs need two rare conditions at once. Each archive tries its own pairs, mostly those of invariants.
        let single_count = dimensions.len();
        let first_invariant = if invariants.is_empty() {
            0
        } else {
            1 + variables.len()
        };
        for _ in 0..PAIR_COUNT {
            let lowest = if rng.bool() { 0 } else { first_invariant };
            let parts = [
                rng.usize(first_invariant..single_count),
                rng.usize(lowest..single_count),
            ];
            let combined = parts.map(|part| &dimensions[part].variables[..]).concat();
            dimensions.push(Dimension::new(
                Feature::Pair(parts),
                &combined,
                part(PAIR_WEIGHT, PAIR_COUNT),
            ));
        }

        Self {
            capacity: MAX_CELLS.min(MAX_TOTAL_CELLS / dimensions.len()),
            dimensions,
            snapshots: Snapshots::default(),
            signatures: vec![(0, None); CACHED_SIGNATURES],
        }
    }

    /// Returns the states of all cells, for a compaction.
    pub(super) fn states_mut(&mut self) -> impl Iterator<Item = &mut [u32]> + use<'_, 's> {
        self.snapshots.states_mut()
    }

    /// Prepares for a walk from `state`.
    pub(super) fn begin(&mut self, walker: &mut Walker<'_>, state: &[u32]) {
        walker.load(state);
        for variable in 0..walker.abstraction.variable_count() {
            walker
                .abstraction
                .update(&mut walker.worker.evaluator, variable);
        }
        for dimension in &mut self.dimensions {
            dimension.current = None;
        }
    }

    /// Sorts `state`, which the current walk has reached from `previous` by these `branches`, into its cells.
    pub(super) fn observe(
        &mut self,
        lane: &mut Lane<'_>,
        [previous, state]: [&[u32]; 2],
        branches: u32,
        origin: &Origin<'s>,
    ) {
        lane.walker.load(state);
        let abstraction = &mut lane.walker.abstraction;
        let evaluator = &mut lane.walker.worker.evaluator;

        // The components of a variable are consecutive.
        let mut changed = 0;
        let mut latest = None;
        each_difference(
            &previous[..abstraction.owners().len()],
            state,
            |component| {
                let variable = abstraction.owners()[component];
                if latest.replace(variable) != Some(variable) {
                    abstraction.update(evaluator, variable);
                    changed |= variable_bit(variable);
                }
            },
        );

        let snapshot = self.snapshots.add(state, origin);
        for at in 0..self.dimensions.len() {
            let dimension = &self.dimensions[at];
            if dimension.mask & changed == 0 && dimension.current.is_some() {
                continue;
            }

            let hash = match dimension.feature {
                Feature::Step => {
                    Some(branches ^ combine(changed as u64, (changed >> 64) as u64) as u32)
                }
                Feature::Projection => Some(abstraction.projection(&dimension.variables)),
                Feature::Pair(parts) => {
                    let [one, other] = parts.map(|part| self.dimensions[part].current.unwrap_or(0));
                    Some(one ^ other.rotate_left(1))
                }
                Feature::Signature(invariant) => {
                    // The preceding dimension is the invariant's projection, which nearly determines its signature.
                    let projection = self.dimensions[at - 1].current.unwrap_or(0);
                    let cached = &mut self.signatures[projection as usize % CACHED_SIGNATURES];
                    if cached.0 != projection {
                        *cached = (projection, abstraction.signature(evaluator, invariant));
                    }
                    cached.1
                }
            };
            let Some(point) = hash.map(|hash| combine(hash.into(), at as u64)) else {
                continue;
            };

            let dimension = &mut self.dimensions[at];
            let key = point as u32;
            let is_entered = dimension.current.replace(key) != Some(key);
            let is_new = is_entered
                && dimension
                    .cells
                    .visit(key, snapshot, &mut self.snapshots, self.capacity);
            if is_new && matches!(dimension.feature, Feature::Step | Feature::Signature(_)) {
                lane.session.cover(point);
            }
        }
        self.snapshots.release(snapshot);
    }

    /// Returns the state of a rarely visited cell, or `None` if there is no cell.
    pub(super) fn choose(&mut self, rng: &mut Rng) -> Option<(Vec<u32>, Origin<'s>)> {
        let total: u64 = self.dimensions.iter().map(Dimension::share).sum();
        let ticket = rng.u64(..=total.checked_sub(1)?);
        let mut sum = 0;
        let dimension = self.dimensions.iter_mut().find(|dimension| {
            sum += dimension.share();
            ticket < sum
        })?;

        let tournament = TOURNAMENTS[usize::from(rng.bool())];
        let winner = dimension.cells.choose(tournament, rng)?;
        Some(self.snapshots.get(winner).clone())
    }

    /// Returns one hash of what all invariants see in the latest observed state.
    pub(super) fn summary(&self) -> u32 {
        let mut hash = 0;
        for (projection, signature) in self.dimensions.iter().zip(&self.dimensions[1..]) {
            if matches!(signature.feature, Feature::Signature(_)) {
                let is_narrow = projection.variables.len() <= MAX_SUMMARIZED_VARIABLES;
                let key = if is_narrow {
                    projection.current
                } else {
                    signature.current
                };
                hash = combine(hash, key.unwrap_or(0).into());
            }
        }
        hash as u32
    }
}
