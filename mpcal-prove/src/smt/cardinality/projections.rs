//! Facts that compare a set of records with a set of values of one field, such as votes with their senders.

use super::CountedSet;
use crate::smt::Formula;

/// The largest number of facts, each of which adds witnesses for the solver to instantiate with.
const MAX_FACTS: usize = 24;

/// Returns the facts for the sets of `families` that `witnesses` index.
pub(in crate::smt) fn facts(families: &[CountedSet], witnesses: &[Formula]) -> Vec<Formula> {
    let sets = families
        .iter()
        .flat_map(|family| family.instances(witnesses));
    let (scalars, records): (Vec<_>, Vec<_>) = sets.partition(|set| set.element.len() == 1);

    let mut facts = Vec::new();
    for source in &records {
        for target in &scalars {
            let fields = (0..source.element.len())
                .filter(|field| source.element[*field].sort() == target.element[0].sort());
            let room = MAX_FACTS - facts.len();
            facts.extend(
                fields
                    .take(room)
                    .map(|field| injection(source, field, target)),
            );
        }
    }
    facts
}

/// Returns the fact that `source` is no larger than `target` if `field` maps it there one-to-one.
fn injection(source: &CountedSet, field: usize, target: &CountedSet) -> Formula {
    let is_injection = source.each(|one| {
        let is_unique = source.each(|other| {
            one[field]
                .equals(other[field])
                .implies(Formula::all_equal(one, other))
        });
        target.contains(&[one[field]]) & is_unique
    });
    is_injection.implies(source.size.at_most(target.size))
}
