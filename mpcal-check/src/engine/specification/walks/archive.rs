//! [`Archive`], the states from which guided walks go on, as in Go-Explore (Ecoffet et al., 2021).
//!
//! Each *dimension* sorts states into *cells* by one hash, such as the signature of an invariant. A cell keeps the state
//! that was reached in the fewest steps, which has usually spent the least of the model's budgets. Walks start from rarely
//! visited cells. Dimensions are chosen first, so one with endless variety cannot crowd out the others.

use std::rc::Rc;
use std::sync::Arc;

use fastrand::Rng;
use foldhash::HashMap;
use mpcal_eval::sampling::{combine, Bias, ChoicePath};
use mpcal_eval::Abstraction;

use super::script;
use super::session::Lane;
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

/// The number of random cells of which the least visited is chosen.
const TOURNAMENT_SIZE: usize = 16;

/// The number of latest steps that [`Origin::recent_peers`] searches.
const RECENT_STEPS: usize = 64;

const CACHED_SIGNATURES: usize = 1 << 16;

/// The steps from an initial state, as a list that shares its beginning with others.
pub(super) struct Trail {
    pub(super) path: ChoicePath,
    pub(super) earlier: Option<Rc<Trail>>,
}

/// The way in which a state was reached.
#[derive(Clone)]
pub(super) struct Origin<'s> {
    /// The initial state, with shared ids.
    pub(super) initial: &'s [u32],
    pub(super) trail: Option<Rc<Trail>>,
    pub(super) depth: u64,
    pub(super) bias: Arc<Bias>,
}

struct Cell<'s> {
    key: u32,
    visit_count: u32,
    state: Vec<u32>,
    origin: Origin<'s>,
}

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

struct Dimension<'s> {
    feature: Feature,
    variables: Vec<usize>,
    /// The variables as a [`variable_bit`] set.
    mask: u128,
    weight: u32,
    cells: Vec<Cell<'s>>,
    positions: HashMap<u32, usize>,
    /// The number of times that the dimension has been full, and has halved the share of the keys that it keeps.
    thinning: u32,
    /// The key of the current walk's latest state.
    current: Option<u32>,
}

/// One thread's cells.
pub(super) struct Archive<'s> {
    dimensions: Vec<Dimension<'s>>,
    capacity: usize,
    /// A direct-mapped cache of signatures, by the key of the projection.
    signatures: Vec<(u32, Option<u32>)>,
}

impl Drop for Trail {
    /// Frees the list in a loop, because recursion could overflow the stack.
    fn drop(&mut self) {
        while let Some(mut earlier) = self.earlier.take().and_then(Rc::into_inner) {
            self.earlier = earlier.earlier.take();
        }
    }
}

impl Origin<'_> {
    /// Returns the paths, latest first.
    fn paths(&self) -> impl Iterator<Item = &ChoicePath> {
        let trail = std::iter::successors(self.trail.as_deref(), |own| own.earlier.as_deref());
        trail.map(|step| &step.path)
    }

    /// Returns the actors of the latest `step_count` steps that have used a link, as a bit set.
    pub(super) fn recent_peers(&self, step_count: usize) -> u16 {
        self.paths()
            .take(RECENT_STEPS)
            .map(script::actors)
            .filter(|actors| actors.count_ones() == 2)
            .take(step_count)
            .fold(0, |peers, actors| peers | actors)
    }

    /// Returns the paths from the initial state on.
    pub(super) fn script(&self) -> Vec<ChoicePath> {
        let mut script: Vec<_> = self.paths().cloned().collect();
        script.reverse();
        script
    }
}

fn variable_bit(variable: usize) -> u128 {
    1 << (variable % 128)
}

impl<'s> Dimension<'s> {
    fn new(feature: Feature, variables: &[usize], weight: u32) -> Self {
        Self {
            feature,
            variables: variables.to_vec(),
            mask: variables
                .iter()
                .fold(0, |mask, own| mask | variable_bit(*own)),
            weight,
            cells: Vec::new(),
            positions: HashMap::default(),
            thinning: 0,
            current: None,
        }
    }

    /// Counts a visit of the cell `key`, and returns `true` if the cell is not known.
    fn visit(&mut self, key: u32, state: &[u32], origin: &Origin<'s>, capacity: usize) -> bool {
        if let Some(at) = self.positions.get(&key) {
            let cell = &mut self.cells[*at];
            cell.visit_count = cell.visit_count.saturating_add(1);
            if origin.depth <= cell.origin.depth {
                cell.state.copy_from_slice(state);
                cell.origin = origin.clone();
            }
            return false;
        }

        if key.trailing_zeros() >= self.thinning {
            self.positions.insert(key, self.cells.len());
            self.cells.push(Cell {
                key,
                visit_count: 1,
                state: state.to_vec(),
                origin: origin.clone(),
            });
        }
        if self.cells.len() > capacity {
            self.thinning += 1;
            self.cells
                .retain(|cell| cell.key.trailing_zeros() >= self.thinning);
            self.positions = self.cells.iter().map(|cell| cell.key).zip(0..).collect();
        }
        true
    }

    /// Returns the dimension's share of the walks. A few cells are soon exhausted, and very many say little.
    fn share(&self) -> u64 {
        (u64::from(self.weight) * self.cells.len().min(64) as u64) >> self.thinning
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
        for (at, own) in invariants.iter().enumerate() {
            dimensions.push(Dimension::new(
                Feature::Projection,
                own,
                part(PROJECTION_WEIGHT, invariants.len()),
            ));
            dimensions.push(Dimension::new(
                Feature::Signature(at),
                own,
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
            let own = parts.map(|part| &dimensions[part].variables[..]).concat();
            dimensions.push(Dimension::new(
                Feature::Pair(parts),
                &own,
                part(PAIR_WEIGHT, PAIR_COUNT),
            ));
        }

        Self {
            capacity: MAX_CELLS.min(MAX_TOTAL_CELLS / dimensions.len()),
            dimensions,
            signatures: vec![(0, None); CACHED_SIGNATURES],
        }
    }

    /// Returns the states of all cells, for a compaction.
    pub(super) fn states_mut(&mut self) -> impl Iterator<Item = &mut [u32]> + use<'_, 's> {
        self.dimensions
            .iter_mut()
            .flat_map(|own| &mut own.cells)
            .map(|cell| &mut cell.state[..])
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
            let is_new = is_entered && dimension.visit(key, state, origin, self.capacity);
            if is_new && matches!(dimension.feature, Feature::Step | Feature::Signature(_)) {
                lane.session.cover(point);
            }
        }
    }

    /// Returns the state of a rarely visited cell, or `None` if there is no cell.
    pub(super) fn choose(&mut self, rng: &mut Rng) -> Option<(Vec<u32>, Origin<'s>)> {
        let total: u64 = self.dimensions.iter().map(Dimension::share).sum();
        let ticket = rng.u64(..=total.checked_sub(1)?);
        let mut sum = 0;
        let dimension = self.dimensions.iter_mut().find(|own| {
            sum += own.share();
            ticket < sum
        })?;

        let cells = &mut dimension.cells;
        let candidates = (0..TOURNAMENT_SIZE).map(|_| rng.usize(..cells.len()));
        let rarest = candidates.min_by_key(|at| cells[*at].visit_count)?;

        let cell = &mut cells[rarest];
        cell.visit_count = cell.visit_count.saturating_add(1);
        Some((cell.state.clone(), cell.origin.clone()))
    }
}
