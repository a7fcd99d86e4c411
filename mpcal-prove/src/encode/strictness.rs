//! Strictness analysis for `--assume-no-failures`: which checks has a step passed if it does not fail?
//!
//! The evaluator stops a quantifier at the element that decides it, and builds some collections only on demand. Assuming
//! a check that it skips would remove real steps. Ignoring a check that it makes is sound, but a proof may need it.
//!
//! `tests/prove/soundness.rs` runs the evaluator on the forms whose checks are assumed, and fails if it skips one.

use mpcal_eval::spec::{Builtin, Term, TermKind};

use super::{Check, Encoder};
use crate::smt::Formula;
use crate::symbolic::{Part, Set, Symbolic};

/// The size of the largest collection that the evaluator builds.
const MAX_BUILT_ELEMENTS: i128 = mpcal_eval::MAX_ELEMENTS as i128;

/// The native operators that build their operands in full, by module and name.
const FORCING_NATIVES: &[(&str, &str)] = &[
    ("FiniteSetsExt", "Max"),
    ("FiniteSetsExt", "Min"),
    ("Sequences", "Append"),
    ("Sequences", "SelectSeq"),
    ("Sequences", "\\o"),
    ("TLC", ":>"),
    ("TLC", "@@"),
];

/// The certainty that the evaluator makes a check.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Strictness {
    Strict,
    /// The check is for an element of a collection, and is made if the collection is needed in full.
    Elementwise,
    Skippable,
}

/// The strict checks of a function constructor's body at `key`, for any values of `variables`.
pub(super) struct EntryChecks {
    variables: Vec<Formula>,
    key: Symbolic,
    checks: Vec<Check>,
}

impl Encoder<'_> {
    /// Runs `work` for a part of a value that the evaluator may compute only on demand.
    pub(super) fn lazily<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> T {
        let start = self.checks.len();
        let result = work(self);
        self.reclassify(start, Strictness::Strict, Strictness::Elementwise);
        result
    }

    /// Classifies the elementwise checks from the position `start` on, which `term` has added on its way to `value`.
    pub(super) fn classify_elements(&mut self, start: usize, term: &Term, value: &Symbolic) {
        if self.forces_operands(term) {
            self.reclassify(start, Strictness::Elementwise, Strictness::Strict);
        } else if may_skip_elements(term) || value.as_scalar().is_some() || stays_symbolic(value) {
            self.reclassify(start, Strictness::Elementwise, Strictness::Skippable);
        }
    }

    /// Classifies the elementwise checks of a comparison's operands, from the position `start` on.
    pub(super) fn classify_compared(&mut self, start: usize, operands: [&Symbolic; 2]) {
        let is_function = |operand: &Symbolic| {
            matches!(
                operand.only(),
                Some(Part::Tuple(_) | Part::Record(_) | Part::Sequence(_) | Part::Function(_))
            )
        };

        // Two sets can differ in their sizes, and the evaluator then builds neither.
        if operands.into_iter().any(is_function) {
            self.reclassify(start, Strictness::Elementwise, Strictness::Strict);
        }
    }

    /// Records that a quantifier has made the checks from the position `start` on if it `visits_all` of its elements.
    pub(super) fn classify_quantified(&mut self, start: usize, visits_all: Formula) {
        let conditional: Vec<_> = self.checks[start..]
            .iter()
            .filter(|check| check.strictness == Strictness::Elementwise)
            .map(|check| Check {
                condition: visits_all.implies(check.condition),
                strictness: Strictness::Strict,
                ..*check
            })
            .collect();

        // The unconditional checks stay, because a ghost update must prove them.
        self.checks.extend(conditional);
    }

    /// Returns the checks that a constructor's body has made at `key`, from the position `start` on, if any may be assumed.
    pub(super) fn checks_of_entry(
        &mut self,
        start: usize,
        variables: &[Formula],
        key: &Symbolic,
    ) -> Option<EntryChecks> {
        if !self.may_assume_checks() {
            return None;
        }

        let mut checks = self.take_checks(start);
        self.checks.extend(&checks);
        checks.retain(|check| check.strictness == Strictness::Strict);
        (!checks.is_empty()).then(|| EntryChecks {
            variables: variables.to_vec(),
            key: key.clone(),
            checks,
        })
    }

    /// Adds the checks of a lookup of `key`, which evaluates that entry even if it skips all others.
    pub(super) fn check_entry(&mut self, entries: &[EntryChecks], key: &Symbolic) {
        for entry in entries {
            let location = self.cx.location.get();
            let Ok(is_key) = self.attempt(location, |this| this.cx.equal(&entry.key, key)) else {
                continue;
            };

            self.checks.extend(entry.checks.iter().map(|check| Check {
                condition: is_key.implies(check.condition).for_all(&entry.variables),
                ..*check
            }));
        }
    }

    /// Returns the entry of a function constructor whose body has `value`.
    ///
    /// An undefined entry makes the function empty, which is right only if the body's checks hold for every key. The
    /// evaluator may use the domain without evaluating any entry, so an arbitrary value stands in if checks are assumed.
    pub(super) fn defined_entry(&mut self, value: Symbolic) -> Symbolic {
        if !self.may_assume_checks() || !value.is_undefined() {
            return value;
        }

        // Wider shapes usually define the body, whereas a stand-in would stay in a variable's shape for good.
        if self.has_provisional_shapes {
            self.has_dropped_domain = true;
            return value;
        }
        Part::Unset.into()
    }

    /// Records that a step may succeed without the checks from the position `start` on.
    pub(super) fn never_assume(&mut self, start: usize) {
        self.reclassify(start, Strictness::Strict, Strictness::Skippable);
        self.reclassify(start, Strictness::Elementwise, Strictness::Skippable);
    }

    pub(super) fn may_assume_checks(&self) -> bool {
        self.problem.assumes_no_failures && self.is_in_action
    }

    fn forces_operands(&self, term: &Term) -> bool {
        let TermKind::Builtin(operator, _) = &term.kind else {
            return matches!(term.kind, TermKind::Record(_));
        };
        let native = self.natives.get(operator);
        matches!(operator, Builtin::Tuple | Builtin::Cardinality)
            || native.is_some_and(|name| FORCING_NATIVES.contains(name))
    }

    /// Changes the strictness of the checks from the position `start` on, if they may be assumed.
    fn reclassify(&mut self, start: usize, from: Strictness, to: Strictness) {
        if self.may_assume_checks() {
            let checks = self.checks.iter_mut().skip(start);
            checks
                .filter(|check| check.strictness == from)
                .for_each(|check| check.strictness = to);
        }
    }
}

/// Returns `true` if the whole value of `term` may need only a part of an operand. A product with an empty factor, for
/// example, needs no other factor.
fn may_skip_elements(term: &Term) -> bool {
    matches!(
        term.kind,
        TermKind::Choose(..)
            | TermKind::RecordSet(_)
            | TermKind::Builtin(
                Builtin::Apply
                    | Builtin::Domain
                    | Builtin::Intersection
                    | Builtin::Difference
                    | Builtin::Product
                    | Builtin::FunctionSet,
                _
            )
    )
}

/// Returns `true` for a collection that may be infinite, or is known to be huge. The evaluator never builds one, even
/// inside another value. For other huge collections, the report lists an assumption.
fn stays_symbolic(value: &Symbolic) -> bool {
    let is_too_large = |set: &Set| {
        let span = set.bounds.and_then(|(low, high)| (high - low).as_int());
        !set.is_finite || span.is_some_and(|span| span >= MAX_BUILT_ELEMENTS)
    };
    matches!(value.only(), Some(Part::Set(set)) if is_too_large(set))
        || matches!(value.only(), Some(Part::Function(function)) if is_too_large(&function.domain))
        || matches!(value.only(), Some(Part::Sequence(sequence)) if sequence.length.as_int() > Some(MAX_BUILT_ELEMENTS))
}
