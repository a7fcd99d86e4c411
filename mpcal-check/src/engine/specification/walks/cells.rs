//! [`Cells`], a bounded map from hashes of states to the cheapest known state with each hash.

use fastrand::Rng;
use foldhash::HashMap;

use super::origin::Origin;

struct Cell<'s> {
    key: u32,
    visit_count: u32,
    state: Vec<u32>,
    origin: Origin<'s>,
}

/// A choice among random cells, which prefers few visits and, as delay bounding does, few stimuli.
#[derive(Clone, Copy)]
pub(super) struct Tournament {
    pub(super) size: usize,
    /// The weight of one stimulus. A doubling of the visits weighs 12.
    pub(super) stimulus_weight: u64,
}

impl Tournament {
    fn handicap(self, cell: &Cell<'_>) -> u64 {
        // An integer logarithm makes a seed give the same run on every platform.
        let quarter_doublings = u128::from(cell.visit_count).pow(4).ilog2();
        3 * u64::from(quarter_doublings) + self.stimulus_weight * cell.origin.stimulus_count
    }
}

/// The cells for one hash function.
#[derive(Default)]
pub(super) struct Cells<'s> {
    cells: Vec<Cell<'s>>,
    positions: HashMap<u32, usize>,
    /// The number of times that the map has been full, and has halved the share of the keys that it keeps.
    pub(super) thinning: u32,
}

impl<'s> Cells<'s> {
    pub(super) fn len(&self) -> usize {
        self.cells.len()
    }

    /// Returns the states of all cells, for a compaction.
    pub(super) fn states_mut(&mut self) -> impl Iterator<Item = &mut [u32]> + use<'_, 's> {
        self.cells.iter_mut().map(|cell| &mut cell.state[..])
    }

    /// Counts a visit of the cell `key`, and returns `true` if the cell is not known.
    pub(super) fn visit(
        &mut self,
        key: u32,
        state: &[u32],
        origin: &Origin<'s>,
        capacity: usize,
    ) -> bool {
        if let Some(at) = self.positions.get(&key) {
            let cell = &mut self.cells[*at];
            cell.visit_count = cell.visit_count.saturating_add(1);
            if origin.cost() <= cell.origin.cost() {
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

    /// Visits the winner of a tournament among random cells, and returns its state.
    pub(super) fn choose(
        &mut self,
        tournament: Tournament,
        rng: &mut Rng,
    ) -> Option<(Vec<u32>, Origin<'s>)> {
        let cells = &mut self.cells;
        let candidates = (0..tournament.size).filter_map(|_| rng.choice(0..cells.len()));
        let best = candidates.min_by_key(|at| tournament.handicap(&cells[*at]))?;

        let cell = &mut cells[best];
        cell.visit_count = cell.visit_count.saturating_add(1);
        Some((cell.state.clone(), cell.origin.clone()))
    }
}
