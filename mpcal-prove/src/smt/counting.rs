//! The size of an updated set in terms of the sets before the step, and the constants with which sizes are compared.

use std::rc::Rc;

use foldhash::{HashMap, HashSet};

use super::cardinality::CountedSet;
use super::theory::{Meaning, Theory};
use super::{Formula, Op, Sort, Symbol};

/// The largest number of elements and conditions that are split off one set.
const MAX_SPLITS: usize = 4;

/// Returns `formula` with the truth value `value` in place of `test`.
fn decide(formula: Formula, test: Formula, value: bool) -> Formula {
    let mut results = HashMap::default();
    formula.walk(&mut HashSet::default(), &mut |term| {
        let result = if term == test {
            value.into()
        } else {
            term.map_operands(|operand| results[&operand])
        };
        results.insert(term, result);
    });
    results[&formula]
}

impl Theory {
    /// Returns the axiom that relates the size of `set` to those of simpler sets.
    ///
    /// A simpler set may be infinite where the axiom does not use its size, so it must get no facts of its own.
    pub(super) fn decomposition(&self, set: &CountedSet) -> Option<Formula> {
        let [element] = set.element[..] else {
            return None;
        };
        Some(
            set.size
                .equals(self.size_of(element, set.member, MAX_SPLITS))
                .for_all(&set.indices),
        )
    }

    fn size_of(&self, element: Formula, member: Formula, split_count: usize) -> Formula {
        if member.is_false() {
            return Formula::int(0);
        }

        let is_outer = |term: Formula| {
            split_count > 0 && !term.mentions(element) && term.bound_variables().is_empty()
        };
        let mut point = None;
        let mut condition = None;
        member.walk(&mut HashSet::default(), &mut |term| {
            let node = term.node();
            if node.op == Op::Equal && node.operands.contains(&element) {
                point = point.or(node
                    .operands
                    .iter()
                    .find(|operand| is_outer(**operand))
                    .map(|operand| (term, *operand)));
            } else if matches!(node.op, Op::If | Op::And) && term.mentions(element) {
                let test = node
                    .operands
                    .iter()
                    .find(|operand| operand.sort() == Sort::Bool && is_outer(**operand));
                condition = test.copied().or(condition);
            }
        });

        let size = |rest| self.size_of(element, rest, split_count - 1);
        if let Some((test, value)) = point {
            let rest = decide(member, test, false);
            let [with, without] = [member, rest]
                .map(|predicate| Formula::count_true([predicate.replace(&[element], &[value])]));
            size(rest) + with - without
        } else if let Some(test) = condition {
            test.select(
                size(decide(member, test, true)),
                size(decide(member, test, false)),
            )
        } else {
            self.describe(Meaning::Count, &[element], member).size()
        }
    }
}

/// Returns the functions whose results are the numbers in an integer term or a comparison.
pub(super) fn quantities(term: Formula) -> Vec<Rc<Symbol>> {
    let mut symbols = Vec::new();
    let mut seen = HashSet::default();
    let mut pending = vec![term];
    while let Some(next) = pending.pop() {
        match next.symbol() {
            Some(symbol) => symbols.push(symbol),
            None => pending.extend(
                next.node()
                    .operands
                    .iter()
                    .filter(|operand| operand.sort() == Sort::Int && seen.insert(**operand)),
            ),
        }
    }
    symbols
}

/// Returns the sizes of `sets`, and the functions that a chain of comparisons in `terms` links to them.
pub(super) fn linked_quantities(
    sets: &[CountedSet],
    terms: &HashSet<Formula>,
) -> HashSet<Rc<Symbol>> {
    let mut linked: HashSet<_> = sets.iter().filter_map(|set| set.size.symbol()).collect();
    let comparisons = terms
        .iter()
        .filter(|term| matches!(term.node().op, Op::AtMost | Op::Equal));

    // A bound on a variable, as in `id <= N * M`, compares no two quantities.
    let is_range = |term: &Formula| {
        term.node().is_rigid
            && !term.is_constant()
            && quantities(*term)
                .iter()
                .all(|symbol| symbol.definition.is_none())
    };
    let mut groups: Vec<_> = comparisons
        .filter(|term| !is_range(term))
        .map(|term| quantities(*term))
        .collect();
    while let Some(index) = groups
        .iter()
        .position(|group| group.iter().any(|symbol| linked.contains(symbol)))
    {
        linked.extend(groups.swap_remove(index));
    }
    linked
}
