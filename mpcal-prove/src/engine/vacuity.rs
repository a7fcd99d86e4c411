//! The tests for a proof that says less than it seems to.

use mpcal_eval::spec::Location;

use super::obligations::Obligation;
use super::query::Form;
use super::schedule::Attempt;
use super::witnesses::{Finding, BOUNDS};
use super::{Engine, Witness};
use crate::encode::System;
use crate::smt::{Formula, Sort};
use crate::solver::Tactic;

/// The signs of vacuity. All but `instance` are certain, and a solver can miss them.
#[derive(Debug, Default)]
pub(crate) struct Vacuity {
    /// `true` if no constants satisfy the assumptions and have an initial state.
    pub(crate) is_contradictory: bool,
    /// Constants that seem to do so.
    pub(crate) instance: Option<Witness>,
    /// The steps that are never enabled.
    pub(crate) dead_steps: Vec<(String, Location)>,
    /// The constants that are sets with at most one element, or integers up to 1.
    pub(crate) tiny_constants: Vec<usize>,
}

fn has_initial_state(system: &System<'_>) -> Formula {
    Formula::any(system.initial.paths.iter().map(|(path, _)| path.guard()))
}

impl Engine<'_> {
    /// Tests a completed proof for vacuity.
    pub(crate) fn vacuity(&self) -> Vacuity {
        const QUICK: &[Attempt] = &[(Form::PLAIN, Tactic::Matching, 1)];

        let instance = self.instance();
        let system = &self.exact.system;
        let is_impossible = |formula: Formula, is_initial: bool, attempts: &[Attempt]| {
            let claim = Obligation::denial(formula, is_initial);
            formula.is_false() || self.discharge(vec![claim], attempts).is_empty()
        };
        if is_impossible(has_initial_state(system), true, super::schedule::COROLLARY) {
            return Vacuity {
                is_contradictory: true,
                ..Vacuity::default()
            };
        }

        let mut vacuity = Vacuity {
            instance,
            ..Vacuity::default()
        };
        for (step, location) in &system.next.steps {
            let mut paths = system
                .next
                .paths
                .iter()
                .filter(|(path, _)| path.step == *step);
            if paths.all(|(path, _)| is_impossible(path.guard(), false, QUICK)) {
                vacuity.dead_steps.push((step.to_string(), *location));
            }
        }

        for (index, value) in system.constants().iter().enumerate() {
            let (is_integer, integer) = system.cx.scalar(value, Sort::Int);
            let (is_set, set) = system.cx.as_set(value);
            let is_tiny = (is_integer & integer.at_most(Formula::int(1)))
                | (is_set & set.all(|one| set.all(|other| system.cx.equal(one, other))));
            if !is_tiny.is_false() && is_impossible(!is_tiny, true, super::schedule::COROLLARY) {
                vacuity.tiny_constants.push(index);
            }
        }
        vacuity
    }

    fn instance(&self) -> Option<Witness> {
        for bound in BOUNDS {
            let encoding = super::Encoding::initial(self.problem, bound).ok()?;
            let claim = [Obligation::denial(
                has_initial_state(&encoding.system),
                true,
            )];
            for is_tight in [true, false] {
                match self.find(&encoding, &claim, is_tight) {
                    Finding::Candidate(_, witness) => return Some(witness),
                    Finding::Nothing => {}
                    Finding::TooLarge => return None,
                }
            }
        }
        None
    }
}
