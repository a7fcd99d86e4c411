//! [`Cube`], the situation that a lemma rules out.

use mpcal_eval::spec::Builtin;

use super::expression::{Expression, Local, numbering};
use super::table::{Bits, Literal, Table};
use super::vocabulary::{MAX_ELEMENTS, Vocabulary};

/// The largest number of variables in a lemma.
pub(super) const MAX_LOCALS: usize = 5;

/// The index of each local's value among the elements of its sort.
pub(super) type Assignment = Vec<(Local, usize)>;

pub(super) fn look_up(assignment: &Assignment, local: Local) -> Option<usize> {
    assignment
        .iter()
        .find(|(assigned, _)| *assigned == local)
        .map(|(_, element)| *element)
}

/// An existentially quantified conjunction of literals.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Cube {
    pub(super) literals: Vec<Literal>,
    /// The pairs of locals whose values differ.
    pub(super) distinct: Vec<[Local; 2]>,
}

impl Cube {
    /// Returns the cube in which all locals have different values.
    pub(super) fn new(mut literals: Vec<Literal>) -> Self {
        literals.sort();
        let mut cube = Self {
            literals,
            distinct: Vec::new(),
        };

        let locals = cube.locals();
        for (index, first) in locals.iter().enumerate() {
            let alike = locals[index + 1..]
                .iter()
                .filter(|other| other.sort == first.sort);
            cube.distinct.extend(alike.map(|second| [*first, *second]));
        }
        cube
    }

    pub(super) fn locals(&self) -> Vec<Local> {
        let mut locals: Vec<_> = self
            .literals
            .iter()
            .flat_map(|literal| &literal.arguments)
            .copied()
            .collect();
        locals.sort();
        locals.dedup();
        locals
    }

    /// Returns states of `table` that satisfy the cube, and the values of its locals in them.
    pub(super) fn witness(&self, table: &Table<'_>) -> Option<(Bits, Assignment)> {
        let mut assignment = Vec::new();
        let states = self.satisfy(table, &self.literals, None, &mut assignment)?;
        Some((states, assignment))
    }

    /// Extends `assignment` so that `literals` hold in some of `states`, where `None` stands for all.
    fn satisfy(
        &self,
        table: &Table<'_>,
        literals: &[Literal],
        states: Option<&Bits>,
        assignment: &mut Assignment,
    ) -> Option<Bits> {
        let [first, others @ ..] = literals else {
            return Some(
                states
                    .cloned()
                    .unwrap_or_else(|| (0..table.state_count).collect()),
            );
        };

        let Some(&open) = first
            .arguments
            .iter()
            .find(|local| look_up(assignment, **local).is_none())
        else {
            let mut remaining = table
                .states(first, |local| look_up(assignment, local).unwrap_or(0))?
                .clone();
            if let Some(states) = states {
                remaining.intersect(states);
            }
            remaining.first()?;
            return self.satisfy(table, others, Some(&remaining), assignment);
        };

        for element in 0..table.sizes[open.sort] {
            assignment.push((open, element));
            let has_clash = self.distinct.iter().any(|pair| {
                pair.iter()
                    .all(|local| look_up(assignment, *local) == Some(element))
            });
            if !has_clash && let Some(found) = self.satisfy(table, literals, states, assignment) {
                return Some(found);
            }
            assignment.pop();
        }
        None
    }

    /// Drops the inequalities and equalities between locals without which `table` still has no witness.
    pub(super) fn generalized(mut self, table: &Table<'_>) -> Self {
        for index in (0..self.distinct.len()).rev() {
            let pair = self.distinct.remove(index);
            if self.witness(table).is_some() {
                self.distinct.push(pair);
            }
        }

        // An inequality between indices is meaningful only within one sequence.
        let has_indices = self
            .distinct
            .iter()
            .any(|[first, _]| table.vocabulary.is_dependent(first.sort));
        for local in self.locals().into_iter().filter(|_| !has_indices) {
            let wider = self
                .splits(local)
                .find(|cube| cube.witness(table).is_none());
            self = wider.unwrap_or(self);
        }
        self.canonical()
    }

    /// Returns the cubes in which a new local replaces some occurrences of `local`.
    fn splits(&self, local: Local) -> impl Iterator<Item = Self> + '_ {
        let arguments = self.literals.iter().flat_map(|literal| &literal.arguments);
        let count = arguments.filter(|argument| **argument == local).count();
        let masks = (1..(1_usize << count) - 1).filter(|_| self.locals().len() < MAX_LOCALS);

        masks.map(move |mask| {
            let mut wider = self.clone();
            let arguments = wider
                .literals
                .iter_mut()
                .flat_map(|literal| &mut literal.arguments);
            for (index, occurrence) in arguments.filter(|argument| **argument == local).enumerate()
            {
                if mask >> index & 1 == 1 {
                    occurrence.number += MAX_ELEMENTS as u32;
                }
            }
            wider
        })
    }

    /// Numbers the locals in the order of their occurrence.
    pub(super) fn canonical(mut self) -> Self {
        let mut rename = numbering(0);
        let arguments = self
            .literals
            .iter_mut()
            .flat_map(|literal| &mut literal.arguments);
        for local in arguments.chain(self.distinct.iter_mut().flatten()) {
            *local = rename(*local);
        }

        self.distinct.iter_mut().for_each(|pair| pair.sort());
        self.distinct.sort();
        self
    }

    /// Returns the negation of a canonical cube, as an implication.
    pub(super) fn lemma(&self, vocabulary: &Vocabulary) -> Expression {
        // The last conjunct becomes the conclusion, which reads best without a negation.
        let mut literals: Vec<_> = self.literals.iter().collect();
        literals.sort_by_key(|literal| !literal.truth);

        let mut conjuncts = Vec::new();
        for literal in literals {
            let atom = &vocabulary.atoms[literal.atom];
            let formula = if literal.truth {
                atom.formula.clone()
            } else {
                atom.formula.negated()
            };
            let mut fill = |local| {
                let position = atom.holes.iter().position(|hole| *hole == local);
                position.map_or(local, |index| literal.arguments[index])
            };

            for part in atom.guards.iter().chain([&formula]) {
                let conjunct = part.renamed(&mut fill);
                if !conjuncts.contains(&conjunct) {
                    conjuncts.push(conjunct);
                }
            }
        }

        let inequalities = self
            .distinct
            .iter()
            .map(|pair| Expression::builtin(Builtin::NotEqual, pair.map(Expression::Local)));
        conjuncts.extend(inequalities);
        vocabulary.exists(&self.locals(), &conjuncts).negated()
    }
}
