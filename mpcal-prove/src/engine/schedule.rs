//! The attempts on an obligation. No single solver, tactic or form of query proves everything, and a proof is usually
//! found quickly or not at all, so many short attempts come before long ones.

use std::time::Duration;

use super::query::Form;
use crate::solver::Tactic;

/// A form of query, a tactic, and a time limit in seconds.
pub(super) type Attempt = (Form, Tactic, u64);

/// The attempts on a whole obligation.
pub(super) const FIRST: &[Attempt] = &[
    (Form::FOCUSED, Tactic::Matching, 1),
    (Form::GROWTH, Tactic::Default, 1),
    (Form::OVERLAP, Tactic::Default, 1),
    (Form::STRATIFIED, Tactic::Default, 1),
];

/// The attempts on each conjunct, before the search for a counterexample.
pub(super) const SECOND: &[Attempt] = &[
    (Form::FOCUSED, Tactic::Matching, 1),
    (Form::GROWTH, Tactic::Default, 1),
    (Form::SHIFTED, Tactic::ModelBased, 1),
    (Form::OVERLAP, Tactic::Default, 1),
    (Form::STRATIFIED, Tactic::Default, 1),
    (Form::SUBSETS, Tactic::Shallow, 10),
    (Form::MINIMAL, Tactic::Eager, 1),
    (Form::SHIFTED, Tactic::Default, 1),
    (Form::GROUND, Tactic::Default, 1),
    (Form::PAIRWISE, Tactic::Default, 1),
    (Form::MINIMAL, Tactic::ModelBased, 1),
];

pub(super) const DEAD_PATH: &[Attempt] = &[(Form::LEANEST, Tactic::Eager, 1)];

pub(super) const EARLY_COROLLARY: &[Attempt] = &[(Form::LEAN, Tactic::Eager, 5)];

/// The attempts that replace [`FIRST`] in a large system, whose full queries are slow.
pub(super) const LARGE: &[Attempt] = &[
    (Form::LEANEST, Tactic::Eager, 10),
    (Form::LEAN, Tactic::Eager, 10),
    (Form::UNCOUNTED, Tactic::Eager, 2),
    (Form::COUNTING, Tactic::Eager, 2),
    (Form::ORDERED, Tactic::Default, 2),
];

pub(super) const COROLLARY: &[Attempt] = &[
    (Form::OVERLAP, Tactic::Default, 1),
    (Form::GROUND, Tactic::Matching, 1),
    (Form::SHIFTED, Tactic::Default, 1),
    (Form::RICH, Tactic::Default, 1),
];

/// Returns attempts with growing limits that add up to at most `timeout`.
pub(super) fn last(timeout: Duration) -> Vec<Attempt> {
    let round = [
        (Form::GROWTH, Tactic::Matching),
        (Form::OVERLAP, Tactic::Matching),
        (Form::SUBSETS, Tactic::Shallow),
        (Form::RICH, Tactic::Default),
        (Form::STRATIFIED, Tactic::ModelBased),
        (Form::SEEDED, Tactic::Default),
        (Form::GROUND, Tactic::Enumerative),
        (Form::PAIRWISE, Tactic::Matching),
        (Form::FOCUSED, Tactic::Default),
        (Form::QUANTIFIED, Tactic::Default),
        (Form::PLAIN, Tactic::ModelBased),
        (Form::RICH, Tactic::Matching),
        (Form::RICH, Tactic::Enumerative),
        (Form::QUANTIFIED, Tactic::Matching),
    ];

    let mut attempts = Vec::new();
    let mut remaining = timeout.as_secs();
    for seconds in (0..12).map(|exponent| 3_u64.pow(exponent)) {
        for (form, tactic) in round {
            let Some(rest) = remaining.checked_sub(seconds) else {
                return attempts;
            };
            attempts.push((form, tactic, seconds));
            remaining = rest;
        }
    }
    attempts
}
