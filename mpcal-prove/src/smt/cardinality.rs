//! Facts about the sizes of finite sets. They are incomplete, but cover the usual arguments about quorums.

pub(crate) mod directed;
pub(super) mod projections;

use super::{Formula, Sort};

/// The largest number of sets that are compared pairwise.
const MAX_SETS: usize = 20;
/// The largest number of sets for which all triples are compared.
const MAX_TRIPLED: usize = 8;
const MAX_UNIVERSES: usize = 5;

/// A selection of facts. More facts prove more, but slow the solver down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Strength {
    /// No comparisons of sets.
    Minimal,
    /// Subsets, proper subsets and single elements, for the sets that the goal's variables index.
    Pairwise,
    /// Subsets and overlaps, for the sets that the goal's variables index.
    Basic,
    /// Also unions and the sizes of overlaps.
    Rich,
}

/// A family of finite sets of tuples.
#[derive(Clone)]
pub(crate) struct CountedSet {
    /// The variables that select a set of the family.
    pub(crate) indices: Vec<Formula>,
    /// The variables that stand for an element in `member`.
    pub(crate) element: Vec<Formula>,
    pub(crate) member: Formula,
    pub(crate) size: Formula,
    /// The elements, if they are known and distinct scalars.
    pub(crate) elements: Option<Vec<Formula>>,
}

impl CountedSet {
    pub(super) fn sorts(&self) -> Vec<Sort> {
        self.element
            .iter()
            .map(|variable| variable.sort())
            .collect()
    }

    fn contains(&self, tuple: &[Formula]) -> Formula {
        self.member.replace(&self.element, tuple)
    }

    fn at(&self, values: &[Formula]) -> Self {
        Self {
            member: self.member.replace(&self.indices, values),
            size: self.size.replace(&self.indices, values),
            indices: Vec::new(),
            ..self.clone()
        }
    }

    /// Returns the sets whose indices are among `witnesses`.
    fn instances(&self, witnesses: &[Formula]) -> Vec<Self> {
        let mut tuples = vec![Vec::new()];
        for index in &self.indices {
            let candidates = witnesses
                .iter()
                .filter(|witness| witness.sort() == index.sort());
            tuples = candidates
                .flat_map(|witness| {
                    tuples
                        .iter()
                        .map(move |tuple| [&tuple[..], &[*witness]].concat())
                })
                .take(MAX_SETS)
                .collect();
        }
        tuples.iter().map(|tuple| self.at(tuple)).collect()
    }

    /// Returns the formula that every element satisfies `test`.
    fn each(&self, test: impl Fn(&[Formula]) -> Formula) -> Formula {
        let tuple = Formula::fresh_like(&self.element);
        self.contains(&tuple).implies(test(&tuple)).for_all(&tuple)
    }

    fn is_subset(&self, other: &Self) -> Formula {
        self.each(|tuple| other.contains(tuple))
    }

    /// Returns the fact that the size is at least `count` exactly if the set has that many elements.
    pub(super) fn threshold(&self, count: i128) -> Formula {
        Formula::int(count)
            .at_most(self.size)
            .equals(self.has_at_least(count))
    }

    /// Returns the fact that this set is no larger than `whole` if it is a subset.
    pub(super) fn monotonicity(&self, whole: &Self) -> Formula {
        self.is_subset(whole).implies(self.size.at_most(whole.size))
    }

    /// Returns the fact that this set has two elements outside `other` if it is larger by more than one.
    pub(super) fn surplus(&self, other: &Self) -> Formula {
        let outside = Self {
            member: self.member & !other.contains(&self.element),
            ..self.clone()
        };
        self.size.at_most(other.size.plus(1)) | outside.has_at_least(2)
    }

    /// Returns the fact that two disjoint subsets together are no larger than this set.
    pub(super) fn bounds_disjoint(&self, one: &Self, other: &Self) -> Formula {
        let are_inside = one.is_subset(self) & other.is_subset(self);
        let are_disjoint = one.each(|tuple| !other.contains(tuple));
        (are_inside & are_disjoint).implies((one.size + other.size).at_most(self.size))
    }

    /// Returns the formula that the set has `count` distinct elements.
    pub(crate) fn has_at_least(&self, count: i128) -> Formula {
        let tuples: Vec<_> = (0..count)
            .map(|_| Formula::fresh_like(&self.element))
            .collect();
        let mut conditions = Vec::new();
        for (index, tuple) in tuples.iter().enumerate() {
            conditions.push(self.contains(tuple));
            conditions.extend(
                tuples[..index]
                    .iter()
                    .map(|other| !Formula::all_equal(other, tuple)),
            );
        }
        Formula::all(conditions).exists(&tuples.concat())
    }
}

/// Returns facts about `families`, which are compared with each other and with `universes`.
pub(super) fn facts(
    families: &[CountedSet],
    universes: &[CountedSet],
    witnesses: &[Formula],
    strength: Strength,
) -> Vec<Formula> {
    let mut signatures: Vec<_> = families.iter().map(CountedSet::sorts).collect();
    signatures.sort();
    signatures.dedup();

    let mut facts = Vec::new();
    for signature in signatures {
        let universes = universes.iter().filter(|set| set.sorts() == signature);
        let mut sets: Vec<_> = universes.take(MAX_UNIVERSES).cloned().collect();

        let mut matching: Vec<_> = families
            .iter()
            .filter(|set| set.sorts() == signature)
            .collect();
        matching.sort_by_key(|family| family.indices.len());
        for family in matching {
            for instance in family.instances(witnesses) {
                if sets.len() < MAX_SETS && !sets.iter().any(|known| known.size == instance.size) {
                    sets.push(instance);
                }
            }
        }

        compare_pairs(&sets, strength, &mut facts);
        if strength != Strength::Pairwise {
            compare_triples(&sets, strength, &mut facts);
        }
    }
    facts
}

/// Adds the facts about `sets`, which have no indices.
fn compare_pairs(sets: &[CountedSet], strength: Strength, facts: &mut Vec<Formula>) {
    let is_exact = strength == Strength::Pairwise;
    for one in sets {
        for count in 1..=if is_exact { 3 } else { 1 } {
            facts.push(one.threshold(count));
        }

        for other in sets.iter().filter(|other| other.size != one.size) {
            let is_subset = one.is_subset(other);
            facts.push(is_subset.implies(one.size.at_most(other.size)));

            if let Some(elements) = &other.elements {
                let exact =
                    Formula::count_true(elements.iter().map(|element| one.contains(&[*element])));
                facts.push(is_subset.implies(one.size.equals(exact)));
            }
            if is_exact {
                facts
                    .push((is_subset & other.size.at_most(one.size)).implies(other.is_subset(one)));
                facts.push(one.surplus(other));
            }
        }
    }
}

fn compare_triples(sets: &[CountedSet], strength: Strength, facts: &mut Vec<Formula>) {
    let constants: Vec<_> = sets
        .iter()
        .filter(|set| set.size.is_constant())
        .take(MAX_UNIVERSES)
        .collect();
    let takes_all = strength != Strength::Basic && sets.len() <= MAX_TRIPLED;
    let wholes = if takes_all {
        sets.iter().collect()
    } else {
        constants.clone()
    };

    for whole in wholes {
        let parts: Vec<_> = sets.iter().filter(|set| set.size != whole.size).collect();
        for (index, one) in parts.iter().enumerate() {
            for other in &parts[index..] {
                let total = one.size + other.size;
                let are_inside = one.is_subset(whole) & other.is_subset(whole);
                facts.push(whole.bounds_disjoint(one, other));
                if strength != Strength::Rich {
                    continue;
                }

                let is_covered = whole.each(|tuple| one.contains(tuple) | other.contains(tuple));
                facts.push(is_covered.implies(whole.size.at_most(total)));

                // Two Byzantine quorums overlap in more than the faulty nodes.
                for overlap in constants.iter().filter(|set| set.size != whole.size) {
                    let is_confined =
                        one.each(|tuple| other.contains(tuple).implies(overlap.contains(tuple)));
                    facts.push(
                        (are_inside & is_confined)
                            .implies(total.at_most(whole.size + overlap.size)),
                    );
                }
            }
        }
    }
}
