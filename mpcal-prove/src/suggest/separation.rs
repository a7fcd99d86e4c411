//! The search for the cheapest cubes that hold in a given state, but in no sampled one.
//!
//! This is an implicit hitting set problem. Each sample falsifies some literals of the state, and a cube must contain
//! one of them. Only the samples that refute a proposed cube are turned into such sets.

use std::collections::BTreeSet;

use super::cube::{Assignment, Cube, MAX_LOCALS, look_up};
use super::expression::{Local, State};
use super::table::{Bits, Literal, Table};
use super::vocabulary::SIMPLE;

const MAX_LITERALS: usize = 5;
const MAX_COST: usize = 13;
/// The extra cost of a literal about a variable on which the failed obligation does not depend.
const IRRELEVANCE_COST: usize = 2;
/// The extra cost of each local after the second of its sort. Such cubes mostly say that an instance is small.
const CROWD_COST: usize = 3;

/// The numbers of search nodes and of cubes after which a search ends.
const MAX_NODES: usize = 300_000;
const MAX_FOUND: usize = 60;
/// The number of cubes that are returned, in addition to those with one literal.
const RESULT_COUNT: usize = 3;
/// The number of samples among which the one closest to the state is chosen.
const WITNESS_COUNT: usize = 8;

/// Returns the best cubes that separate `state` from `samples`, apart from those in `known`. It prefers cubes about the
/// variables in `relevant`.
pub(super) fn separate(
    samples: &Table<'_>,
    state: &State,
    relevant: &BTreeSet<usize>,
    known: &BTreeSet<Cube>,
) -> Vec<Cube> {
    let mut table = Table::new(samples.vocabulary);
    table.add(state);

    let cost = |literal: &Literal| {
        let atom = &samples.vocabulary.atoms[literal.atom];
        let mut reads = atom
            .guards
            .iter()
            .chain([&atom.formula])
            .flat_map(|expression| expression.reads());
        let is_irrelevant = reads.any(|variable| !relevant.contains(&variable));
        atom.costs[usize::from(literal.truth)] + usize::from(is_irrelevant) * IRRELEVANCE_COST
    };
    let mut literals = table.diagram();
    literals.retain(|literal| samples.is_informative(literal));
    let costs: Vec<_> = literals.iter().map(cost).collect();
    let within = |budget| {
        (0..costs.len())
            .filter(|index| costs[*index] <= budget)
            .collect()
    };

    let mut search = Search {
        samples,
        known,
        affordable: (0..=MAX_COST).map(within).collect(),
        literals,
        costs,
        sizes: table.sizes,
        conflicts: Vec::new(),
        chosen: Vec::new(),
        tried: BTreeSet::new(),
        found: BTreeSet::new(),
        node_count: 0,
    };
    for budget in SIMPLE[0]..=MAX_COST {
        let mut open: Vec<_> = (0..search.conflicts.len()).collect();
        open.sort_by_cached_key(|index| search.conflicts[*index].count());
        search.extend(budget, search.affordable[budget].clone(), open);
        if !search.found.is_empty() {
            break;
        }
    }
    best(samples, search.found)
}

/// Prefers the cubes whose literals are each common, because their absence is the least likely to be chance.
fn best(samples: &Table<'_>, cubes: BTreeSet<Cube>) -> Vec<Cube> {
    let expectation = |cube: &Cube| {
        cube.literals
            .iter()
            .map(|literal| samples.frequency(literal))
            .product::<f64>()
    };
    let (units, others): (Vec<_>, Vec<_>) =
        cubes.into_iter().partition(|cube| cube.literals.len() == 1);

    let mut ranked: Vec<_> = others
        .into_iter()
        .map(|cube| (expectation(&cube), cube.lemma(samples.vocabulary), cube))
        .collect();
    ranked.sort_by_cached_key(|(_, lemma, _)| lemma.size());
    ranked.sort_by(|left, right| right.0.total_cmp(&left.0));

    // Cubes about the same variables mostly say the same.
    let mut subjects = BTreeSet::new();
    ranked.retain(|(_, lemma, _)| subjects.insert(BTreeSet::from_iter(lemma.reads())));
    let leading = ranked.into_iter().take(RESULT_COUNT).map(|(.., cube)| cube);
    units.into_iter().chain(leading).collect()
}

struct Search<'s> {
    samples: &'s Table<'s>,
    known: &'s BTreeSet<Cube>,
    /// The literals that hold in the state.
    literals: Vec<Literal>,
    costs: Vec<usize>,
    /// The literals within each budget.
    affordable: Vec<Bits>,
    /// The number of elements of each sort in the state.
    sizes: Vec<usize>,
    /// The literals that are false in a sample, for each sample so far.
    conflicts: Vec<Bits>,
    chosen: Vec<usize>,
    /// The separating cubes, before and after generalization.
    tried: BTreeSet<Cube>,
    found: BTreeSet<Cube>,
    node_count: usize,
}

impl Search<'_> {
    /// Adds `allowed` literals to the chosen ones, until they hit the conflicts in `open` and all that are yet unknown.
    fn extend(&mut self, budget: usize, mut allowed: Bits, mut open: Vec<usize>) {
        self.node_count += 1;
        if open.is_empty() {
            let Some(conflict) = self.propose() else {
                return;
            };
            open.push(self.conflicts.len());
            self.conflicts.push(conflict);
        }
        if self.chosen.len() == MAX_LITERALS {
            return;
        }

        // The last literal must hit all open conflicts.
        let is_last = self.chosen.len() + 1 == MAX_LITERALS || budget < 2 * SIMPLE[0];
        allowed.intersect(&self.affordable[budget]);
        let mut branches = allowed.clone();
        for conflict in &open[..if is_last { open.len() } else { 1 }] {
            branches.intersect(&self.conflicts[*conflict]);
            if branches.first().is_none() {
                return;
            }
        }

        let crowd_cost = self.crowd_cost(None);
        while let Some(next) = branches.first() {
            if self.node_count > MAX_NODES || self.found.len() >= MAX_FOUND {
                return;
            }
            branches.remove(next);
            allowed.remove(next);

            let rest = budget - self.costs[next];
            let mut missed = open
                .iter()
                .copied()
                .filter(|conflict| !self.conflicts[*conflict].contains(next))
                .peekable();
            if rest < SIMPLE[0] && missed.peek().is_some() {
                continue;
            }

            let Some(rest) = (rest + crowd_cost).checked_sub(self.crowd_cost(Some(next))) else {
                continue;
            };

            let missed = missed.collect();
            let conflict_count = self.conflicts.len();
            self.chosen.push(next);
            self.extend(rest, allowed.clone(), missed);
            self.chosen.pop();
            open.extend(conflict_count..self.conflicts.len());
        }
    }

    /// Returns the cost of the locals in the chosen literals and in `next`.
    fn crowd_cost(&self, next: Option<usize>) -> usize {
        let indices = self.chosen.iter().chain(&next);
        let mut locals: Vec<_> = indices
            .flat_map(|index| &self.literals[*index].arguments)
            .collect();
        locals.sort_unstable();
        locals.dedup();
        CROWD_COST
            * locals
                .windows(3)
                .filter(|run| run[0].sort == run[2].sort)
                .count()
    }

    /// Records the chosen cube if it separates, or else returns a conflict that it misses.
    fn propose(&mut self) -> Option<Bits> {
        let cube = Cube::new(
            self.chosen
                .iter()
                .map(|index| self.literals[*index].clone())
                .collect(),
        );

        // The samples say nothing about more nodes than they have.
        let locals = cube.locals();
        let is_oversized = |alike: &[Local]| alike.len() > self.samples.sizes[alike[0].sort].max(2);
        if locals.len() > MAX_LOCALS
            || locals
                .chunk_by(|left, right| left.sort == right.sort)
                .any(is_oversized)
        {
            return None;
        }
        if let Some((states, assignment)) = cube.witness(self.samples) {
            return self.conflict(states, &assignment);
        }

        // A cube with a needless literal only disguises a candidate that has been dropped.
        let cube = cube.canonical();
        let is_needed = |index: usize| {
            let others = [&cube.literals[..index], &cube.literals[index + 1..]].concat();
            Cube::new(others).witness(self.samples).is_some()
        };
        if self.tried.insert(cube.clone()) && (0..cube.literals.len()).all(is_needed) {
            let general = cube.generalized(self.samples);
            if !self.known.contains(&general) {
                self.found.insert(general);
            }
        }
        None
    }

    /// Returns the literals that one of `states` falsifies, under an injective extension of `assignment`.
    fn conflict(&self, mut states: Bits, assignment: &Assignment) -> Option<Bits> {
        let mut images = Vec::new();
        for (sort, size) in self.sizes.iter().enumerate() {
            let mut unused = (0..).filter(|element| {
                !assignment
                    .iter()
                    .any(|(local, assigned)| local.sort == sort && assigned == element)
            });
            let image =
                |number| look_up(assignment, Local { sort, number }).or_else(|| unused.next());
            images.push((0..*size as u32).map(image).collect::<Option<Vec<_>>>()?);
        }

        let image = |local: Local| images[local.sort][local.number as usize];
        let columns: Vec<_> = self
            .literals
            .iter()
            .map(|literal| self.samples.states(literal, image))
            .collect();
        let conflicts = std::iter::from_fn(|| {
            let state = states.first()?;
            states.remove(state);
            let is_false =
                |index: &usize| !columns[*index].is_some_and(|column| column.contains(state));
            Some((0..columns.len()).filter(is_false).collect())
        });
        conflicts.take(WITNESS_COUNT).min_by_key(Bits::count)
    }
}
