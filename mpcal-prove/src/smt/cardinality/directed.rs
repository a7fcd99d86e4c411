//! The few facts about sizes that the form of an obligation calls for. Comparing all sets swamps a solver.

use foldhash::HashSet;

use super::{CountedSet, MAX_SETS, MAX_TRIPLED};
use crate::smt::{Formula, Sort};

/// The counted sets of an obligation, by the place where they occur.
pub(crate) struct Occurrences {
    pub(crate) goal: Vec<CountedSet>,
    pub(crate) guard: Vec<CountedSet>,
    pub(crate) hypotheses: Vec<CountedSet>,
    pub(crate) universes: Vec<CountedSet>,
    /// The choices of the step, such as `self`.
    pub(crate) step_variables: Vec<Formula>,
}

fn instances<'s>(
    families: impl IntoIterator<Item = &'s CountedSet>,
    witnesses: &[Formula],
) -> Vec<CountedSet> {
    let mut sets: Vec<CountedSet> = Vec::new();
    for set in families
        .into_iter()
        .flat_map(|family| family.instances(witnesses))
    {
        if sets.len() < MAX_SETS && sets.iter().all(|known| known.size != set.size) {
            sets.push(set);
        }
    }
    sets
}

/// Returns the facts that each of `parts` is no larger than those of `wholes` that include it.
fn monotonicity(parts: &[CountedSet], wholes: &[CountedSet]) -> Vec<Formula> {
    let mut facts = Vec::new();
    for part in parts {
        for whole in wholes.iter().filter(|whole| whole.sorts() == part.sorts()) {
            facts.push(part.monotonicity(whole));
        }
    }
    facts
}

impl Occurrences {
    /// Returns the arguments of `calls` at which families of sets are worth instantiating.
    fn keys(&self, calls: impl Iterator<Item = Formula>) -> Vec<Formula> {
        let mut seen: HashSet<_> = self.step_variables.iter().copied().collect();
        calls
            .flat_map(|call| call.node().operands.clone())
            .filter(|key| {
                !key.is_constant() && key.bound_variables().is_empty() && seen.insert(*key)
            })
            .collect()
    }

    /// Returns the facts by which the subsets that the goal quantifies over overlap, and equal sets have equal sizes.
    pub(crate) fn subsets(self) -> Vec<Formula> {
        let is_quantified = |index: &Formula| {
            matches!(index.sort(), Sort::Handle(_)) && !self.step_variables.contains(index)
        };
        let (parts, wholes): (Vec<_>, Vec<_>) = instances(&self.goal, &[])
            .into_iter()
            .partition(|set| set.size.node().variables.iter().any(is_quantified));

        let others = instances(&self.hypotheses, &[]);
        let mut facts = monotonicity(&others, &others);
        facts.extend(monotonicity(&wholes, &wholes));

        for whole in &wholes {
            let parts = || parts.iter().filter(|set| set.sorts() == whole.sorts());
            for (index, one) in parts().enumerate() {
                facts.extend(
                    parts()
                        .take(index)
                        .map(|other| whole.bounds_disjoint(one, other)),
                );
            }
        }
        facts
    }

    /// Returns the facts by which large sets share an element, and one outside each small constant set.
    pub(crate) fn overlaps(self, goal: Formula) -> Vec<Formula> {
        let mut calls = Vec::new();
        goal.walk(&mut HashSet::default(), &mut |term| {
            calls.extend(term.symbol().map(|_| term))
        });
        let keys = self.keys(calls.into_iter());

        let families = self.guard.iter().chain(&self.hypotheses);
        let (constants, mut sets): (Vec<_>, Vec<_>) = instances(families, &keys)
            .into_iter()
            .partition(|set| set.size.is_constant());
        sets.truncate(MAX_TRIPLED);

        let mut facts = monotonicity(&sets, &constants);
        for whole in &self.universes {
            let is_comparable =
                |set: &&CountedSet| set.sorts() == whole.sorts() && set.size != whole.size;
            for (index, one) in sets.iter().filter(is_comparable).enumerate() {
                for other in sets.iter().filter(is_comparable).take(index) {
                    let are_inside = one.is_subset(whole) & other.is_subset(whole);
                    let excess = one.size + other.size - whole.size;

                    facts.push(whole.bounds_disjoint(one, other));

                    for overlap in constants.iter().filter(is_comparable) {
                        let is_confined = one
                            .each(|tuple| other.contains(tuple).implies(overlap.contains(tuple)));
                        facts
                            .push((are_inside & is_confined).implies(excess.at_most(overlap.size)));
                    }
                }
            }
        }
        facts
    }
}
