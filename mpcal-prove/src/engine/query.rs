//! The query for an obligation, in forms that differ in their hypotheses, instances and axioms.
//!
//! A form may only drop or weaken assertions, and add true axioms. `unsat` in any form then proves the obligation,
//! whereas `sat` may be spurious.

use super::obligations::{Encoding, Hypothesis, Obligation};
use crate::smt::cardinality::Strength;
use crate::smt::cardinality::directed::Occurrences;
use crate::smt::grounding::Grounder;
use crate::smt::print::Script;
use crate::smt::{Formula, Sort, clauses};

/// The form of a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Form {
    /// `true` to keep only the hypotheses whose parts of the state all occur in the step or the goal.
    is_focused: bool,
    has_shifts: bool,
    strength: Strength,
    is_grounded: bool,
    argument: Option<Argument>,
}

/// An argument about quorums, for which a query gets just the necessary facts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Argument {
    Overlap,
    Subsets,
}

impl Form {
    pub(super) const PLAIN: Self = Self {
        is_focused: false,
        has_shifts: false,
        strength: Strength::Basic,
        is_grounded: false,
        argument: None,
    };

    pub(super) const OVERLAP: Self = Self {
        strength: Strength::Minimal,
        argument: Some(Argument::Overlap),
        ..Self::PLAIN
    };

    pub(super) const SHIFTED: Self = Self {
        has_shifts: true,
        ..Self::PLAIN
    };

    pub(super) const FOCUSED: Self = Self {
        is_focused: true,
        ..Self::MINIMAL
    };

    const MINIMAL: Self = Self {
        strength: Strength::Minimal,
        ..Self::SHIFTED
    };

    pub(super) const STRATIFIED: Self = Self {
        is_grounded: true,
        ..Self::MINIMAL
    };

    pub(super) const SUBSETS: Self = Self {
        argument: Some(Argument::Subsets),
        ..Self::STRATIFIED
    };

    pub(super) const PAIRWISE: Self = Self {
        strength: Strength::Pairwise,
        ..Self::SHIFTED
    };

    pub(super) const RICH: Self = Self {
        strength: Strength::Rich,
        ..Self::SHIFTED
    };

    /// Returns `true` if a model of a query in this form is a good sign of a counterexample.
    pub(super) fn is_complete(self) -> bool {
        !self.is_focused && self.strength != Strength::Minimal
    }

    /// Returns `false` if an attempt in this form would be wasted on `obligation`.
    pub(super) fn suits(self, encoding: &Encoding<'_>, obligation: &Obligation) -> bool {
        let theory = &encoding.system.cx.theory;
        let mut hypotheses = encoding.hypotheses(obligation);
        let counts_subsets = || {
            let sets = theory.counted_sets(&[obligation.conclusion()]);
            sets.iter()
                .flat_map(|set| &set.indices)
                .any(|index| matches!(index.sort(), Sort::Handle(_)))
        };

        match self.argument {
            // Without sizes, this form equals `RICH`.
            None if self.strength == Strength::Pairwise => {
                theory.has_count(obligation.key())
                    || hypotheses.any(|hypothesis| theory.has_count(hypothesis.clause))
            }
            None => true,
            Some(Argument::Subsets) => counts_subsets(),
            Some(Argument::Overlap) => {
                hypotheses.any(|hypothesis| theory.has_count(hypothesis.clause))
                    && !counts_subsets()
            }
        }
    }
}

/// Returns the text of the query that denies `obligation`, and its hypotheses.
pub(super) fn query(
    encoding: &Encoding<'_>,
    obligation: &Obligation,
    form: Form,
) -> (String, Vec<Formula>) {
    let theory = &encoding.system.cx.theory;
    let goal = clauses::skolemize(!obligation.open_conclusion());
    let guard = clauses::skolemize(obligation.guard);
    let denial = goal & guard;
    let support = theory.support(denial);

    let is_relevant =
        |hypothesis: &&Hypothesis| !form.is_focused || hypothesis.support.is_subset(&support);
    let hypotheses: Vec<_> = encoding
        .hypotheses(obligation)
        .filter(is_relevant)
        .map(|hypothesis| hypothesis.clause)
        .collect();
    let passed = obligation
        .passed
        .iter()
        .chain(&obligation.properties)
        .filter(|check| !form.is_focused || theory.support(**check).is_subset(&support));

    let prepare = |formula: &Formula| {
        if form.has_shifts {
            clauses::with_shifts(*formula)
        } else {
            *formula
        }
    };

    let mut grounder = Grounder::new(denial);
    let mut ground = |formula: &Formula| {
        if form.is_grounded {
            prepare(&grounder.apply(*formula))
        } else {
            prepare(formula)
        }
    };

    let tracked: Vec<_> = hypotheses.iter().map(&mut ground).collect();
    let mut assertions: Vec<_> = [&denial].into_iter().chain(passed).map(ground).collect();
    assertions.extend(
        theory
            .axioms(&[&assertions[..], &tracked].concat(), form.strength)
            .iter()
            .map(prepare),
    );

    if let Some(argument) = form.argument {
        let sources = match argument {
            Argument::Subsets => &tracked,
            Argument::Overlap => &hypotheses,
        };

        let sets = Occurrences {
            goal: theory.counted_sets(&[goal]),
            guard: theory.counted_sets(&[guard]),
            hypotheses: theory.counted_sets(sources),
            universes: theory.linked_universes(&[&sources[..], &[denial]].concat()),
            step_variables: obligation.guard.node().variables.clone(),
        };
        assertions.extend(match argument {
            Argument::Subsets => sets.subsets(),
            Argument::Overlap => sets.overlaps(goal),
        });
    }

    (
        Script {
            assertions: &assertions,
            tracked: &tracked,
            observed: &[],
        }
        .text(),
        hypotheses,
    )
}
