//! [`Table`], the truth of every atom in a list of states, as bit sets.
//!
//! The elements of a sort are numbered in each state, so that states of different instances fit in one table.

use std::collections::BTreeSet;

use mpcal_values::Value;

use super::expression::{Local, Scope, State, elements};
use super::vocabulary::{MAX_ELEMENTS, PROHIBITIVE, Sort, Vocabulary};

/// A set of small numbers.
#[derive(Clone, Default)]
pub(super) struct Bits(Vec<u64>);

impl Bits {
    pub(super) fn insert(&mut self, index: usize) {
        if self.0.len() <= index / 64 {
            self.0.resize(index / 64 + 1, 0);
        }
        self.0[index / 64] |= 1 << (index % 64);
    }

    pub(super) fn remove(&mut self, index: usize) {
        self.0[index / 64] &= !(1 << (index % 64));
    }

    pub(super) fn contains(&self, index: usize) -> bool {
        self.0
            .get(index / 64)
            .is_some_and(|word| word >> (index % 64) & 1 == 1)
    }

    pub(super) fn count(&self) -> u32 {
        self.0.iter().map(|word| word.count_ones()).sum()
    }

    pub(super) fn first(&self) -> Option<usize> {
        let index = self.0.iter().position(|word| *word != 0)?;
        Some(index * 64 + self.0[index].trailing_zeros() as usize)
    }

    pub(super) fn intersect(&mut self, other: &Self) {
        self.0.truncate(other.0.len());
        for (kept, word) in self.0.iter_mut().zip(&other.0) {
            *kept &= word;
        }
    }
}

impl FromIterator<usize> for Bits {
    fn from_iter<I: IntoIterator<Item = usize>>(indices: I) -> Self {
        let mut bits = Self::default();
        indices.into_iter().for_each(|index| bits.insert(index));
        bits
    }
}

/// The claim that an atom's guards hold and that its formula has the value `truth`, with a local for each hole.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Literal {
    pub(super) atom: usize,
    pub(super) truth: bool,
    pub(super) arguments: Vec<Local>,
}

/// The states in which each atom is false and true, for all elements in its holes.
pub(super) struct Table<'v> {
    pub(super) vocabulary: &'v Vocabulary,
    /// The states by atom, by the elements as digits to the base `MAX_ELEMENTS`, and by truth value.
    cells: Vec<Vec<[Bits; 2]>>,
    /// The atoms that have no value in some state, although their guards hold.
    partial_atoms: Bits,
    /// The largest number of elements of each sort.
    pub(super) sizes: Vec<usize>,
    pub(super) state_count: usize,
}

/// Calls `visit` for all elements in `holes`, with the index of their cell.
fn each_assignment<'s>(
    scope: &mut Scope<'s>,
    holes: &[Local],
    universe: &[Vec<Value>],
    cell: usize,
    visit: &mut dyn FnMut(&mut Scope<'s>, usize),
) {
    let [first, others @ ..] = holes else {
        return visit(scope, cell);
    };
    for (index, element) in universe[first.sort].iter().enumerate() {
        scope.locals.push((*first, element.clone()));
        each_assignment(scope, others, universe, cell * MAX_ELEMENTS + index, visit);
        scope.locals.pop();
    }
}

impl<'v> Table<'v> {
    pub(super) fn new(vocabulary: &'v Vocabulary) -> Self {
        Self {
            vocabulary,
            cells: vec![Vec::new(); vocabulary.atoms.len()],
            partial_atoms: Bits::default(),
            sizes: vec![0; vocabulary.sorts.len()],
            state_count: 0,
        }
    }

    pub(super) fn add(&mut self, state: &State) {
        let mut scope = Scope::new(state);
        let mut universe = Vec::new();
        for (sort, size) in self.vocabulary.sorts.iter().zip(&mut self.sizes) {
            let (Sort::Constant(set, _) | Sort::Dependent(set)) = sort;
            let mut members = BTreeSet::new();
            each_assignment(
                &mut scope,
                &set.free_locals(),
                &universe,
                0,
                &mut |scope, _| {
                    members.extend(
                        scope
                            .value(set)
                            .as_deref()
                            .and_then(elements)
                            .into_iter()
                            .flatten(),
                    );
                },
            );
            *size = members.len().clamp(*size, MAX_ELEMENTS);
            universe.push(members.into_iter().take(MAX_ELEMENTS).collect());
        }

        for (index, atom) in self.vocabulary.atoms.iter().enumerate() {
            each_assignment(&mut scope, &atom.holes, &universe, 0, &mut |scope, cell| {
                if !atom
                    .guards
                    .iter()
                    .all(|guard| scope.truth(guard) == Some(true))
                {
                    return;
                }
                let Some(truth) = scope.truth(&atom.formula) else {
                    return self.partial_atoms.insert(index);
                };

                let cells = &mut self.cells[index];
                if cells.len() <= cell {
                    cells.resize_with(cell + 1, Default::default);
                }
                cells[cell][usize::from(truth)].insert(self.state_count);
            });
        }
        self.state_count += 1;
    }

    /// Returns the states that satisfy `literal`, if `element` gives the index of each argument's value.
    pub(super) fn states(
        &self,
        literal: &Literal,
        element: impl Fn(Local) -> usize,
    ) -> Option<&Bits> {
        let cell = literal
            .arguments
            .iter()
            .fold(0, |cell, argument| cell * MAX_ELEMENTS + element(*argument));
        Some(&self.cells[literal.atom].get(cell)?[usize::from(literal.truth)])
    }

    /// Returns `false` if `literal` may lack a value, or says no more than its guards.
    pub(super) fn is_informative(&self, literal: &Literal) -> bool {
        let opposite = usize::from(!literal.truth);
        let is_binder = self.vocabulary.atoms[literal.atom].costs[opposite] >= PROHIBITIVE;
        let can_fail = self.cells[literal.atom]
            .iter()
            .any(|cell| cell[opposite].first().is_some());
        (is_binder || can_fail) && !self.partial_atoms.contains(literal.atom)
    }

    /// Returns the share of the states that satisfy `literal`, for the elements with the largest share.
    pub(super) fn frequency(&self, literal: &Literal) -> f64 {
        let counts = self.cells[literal.atom]
            .iter()
            .map(|cell| cell[usize::from(literal.truth)].count());
        f64::from(counts.max().unwrap_or(0) + 1) / self.state_count as f64
    }

    /// Returns the literals that hold in the first state. The number of each argument is the index of its value.
    pub(super) fn diagram(&self) -> Vec<Literal> {
        let mut literals = Vec::new();
        for (atom, cells) in self.cells.iter().enumerate() {
            for (mut cell, states) in cells.iter().enumerate() {
                let Some(truth) = states.iter().position(|set| set.contains(0)) else {
                    continue;
                };

                let mut arguments = self.vocabulary.atoms[atom].holes.clone();
                for argument in arguments.iter_mut().rev() {
                    argument.number = (cell % MAX_ELEMENTS) as u32;
                    cell /= MAX_ELEMENTS;
                }
                literals.push(Literal {
                    atom,
                    truth: truth == 1,
                    arguments,
                });
            }
        }
        literals
    }
}
