//! The attempts on an obligation. No single method proves everything, and a proof is usually found quickly or not at
//! all, so many short attempts come before long ones.

use std::time::Duration;

use self::Method::{Deep, Guided, Query};
use super::query::Form;
use crate::solver::Tactic;

#[derive(Clone, Copy)]
pub(super) enum Method {
    /// Model-guided instantiation, which proves nearly everything.
    Guided,
    /// The same for proofs that use a few hypotheses many times. It does not repeat an earlier `Guided` attempt.
    Deep,
    /// One query with quantifiers. It has the facts about sizes, sums and products that the other method lacks.
    Query(Form, Tactic),
}

/// A method and its time limit in seconds.
pub(super) type Attempt = (Method, u64);

const SECOND: &[Attempt] = &[
    (Query(Form::FOCUSED, Tactic::Matching), 1),
    (Query(Form::OVERLAP, Tactic::Default), 1),
    (Query(Form::SHIFTED, Tactic::ModelBased), 1),
    (Query(Form::STRATIFIED, Tactic::Default), 1),
    (Query(Form::SUBSETS, Tactic::Shallow), 10),
    (Query(Form::PAIRWISE, Tactic::Default), 1),
    (Deep, 4),
];

const ROUND: &[Attempt] = &[
    (Query(Form::RICH, Tactic::Default), 1),
    (Query(Form::OVERLAP, Tactic::Matching), 1),
    (Query(Form::SUBSETS, Tactic::Shallow), 1),
    (Deep, 10),
    (Guided, 3),
    // The only attempt for which cvc5 replaces z3.
    (Query(Form::RICH, Tactic::Enumerative), 1),
];

/// The attempts of [`SECOND`] that also end soon on a false claim.
pub(super) const PROBE: &[Attempt] = &[
    (Query(Form::FOCUSED, Tactic::Matching), 1),
    (Query(Form::PAIRWISE, Tactic::Default), 1),
];

/// The attempts on a claim about one state.
pub(super) const COROLLARY: &[Attempt] = &[
    (Guided, 1),
    (Query(Form::OVERLAP, Tactic::Default), 1),
    (Query(Form::RICH, Tactic::Default), 1),
];

/// The attempts to prove an action property from the state before its step.
pub(super) const PROPERTY: &[Attempt] = &[(Guided, 1)];
/// The attempts on an action property or a corollary in a large system, where it stands for many obligations.
pub(super) const LARGE_CLAIM: &[Attempt] = &[(Guided, 6), (Deep, 12)];

/// The attempts in the three phases of a proof. An obligation gets them until it has used up its time.
pub(super) struct Schedule {
    /// The attempts on a whole obligation.
    pub(super) first: &'static [Attempt],
    /// The attempts on each conjunct, before the search for a counterexample.
    pub(super) second: &'static [Attempt],
    pub(super) last: Vec<Attempt>,
}

impl Schedule {
    pub(super) fn new(timeout: Duration, is_large: bool) -> Self {
        let factors = (0..12).map(|exponent| 3_u64.pow(exponent));
        let rounds = factors
            .take_while(|factor| *factor <= timeout.as_secs())
            .flat_map(|factor| {
                ROUND
                    .iter()
                    .map(move |(method, seconds)| (*method, seconds * factor))
            });

        if is_large {
            // A query with all hypotheses of a large system rarely ends in time.
            let last = [(Deep, 12)]
                .iter()
                .chain(SECOND)
                .copied()
                .chain(rounds)
                .collect();
            Self {
                first: &[(Guided, 2)],
                second: &[(Guided, 4)],
                last,
            }
        } else {
            Self {
                first: &[(Guided, 1)],
                second: SECOND,
                last: rounds.collect(),
            }
        }
    }
}
