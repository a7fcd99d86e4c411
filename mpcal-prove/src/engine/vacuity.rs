//! The tests for a proof that says less than it seems to.

use std::time::Instant;

use mpcal_eval::spec::{Builtin, Location, NamedTerm, TermKind};
use mpcal_values::Value;

use super::obligations::Obligation;
use super::query::Form;
use super::schedule::{Attempt, Method};
use super::witnesses::{BOUNDS, Finding};
use super::{Engine, Witness};
use crate::encode::System;
use crate::problem::Problem;
use crate::smt::{Formula, Sort};
use crate::solver::Tactic;
use crate::terms::{apply, behaviour, conjuncts, init_and_next, literal, named, term};

/// The signs of vacuity. All but `instance` are certain, and a solver can miss them.
#[derive(Debug, Default)]
pub(crate) struct Vacuity {
    /// The reason, if no constants satisfy the assumptions and have an initial state.
    pub(crate) contradiction: Option<Contradiction>,
    /// Constants that seem to do so.
    pub(crate) instance: Option<Witness>,
    /// The steps that are never enabled.
    pub(crate) dead_steps: Vec<(String, Location)>,
    /// The constants that are sets with at most one element, or integers up to 1.
    pub(crate) tiny_constants: Vec<usize>,
}

/// An unsatisfiable core of the assumptions and the initial predicate.
#[derive(Debug)]
pub(crate) struct Contradiction {
    /// The conjuncts of the assumptions, each with its assumption's name.
    pub(crate) assumptions: Vec<NamedTerm>,
    /// The initial predicate, if it is involved.
    pub(crate) init: Option<Location>,
}

fn has_initial_state(system: &System<'_>) -> Formula {
    Formula::any(system.initial.paths.iter().map(|(path, _)| path.guard()))
}

impl Engine<'_> {
    /// Tests a completed proof for vacuity.
    pub(crate) fn vacuity(&self) -> Vacuity {
        const QUICK: &[Attempt] = &[(Method::Query(Form::PLAIN, Tactic::Matching), 1)];

        if self.is_contradictory() {
            return Vacuity {
                contradiction: Some(self.contradiction()),
                ..Vacuity::default()
            };
        }

        let system = &self.exact.system;
        let mut vacuity = Vacuity {
            instance: self.instance(),
            ..Vacuity::default()
        };
        for (step, location) in &system.next.steps {
            let mut paths = system
                .next
                .paths
                .iter()
                .filter(|(path, _)| path.step == *step);
            if paths.all(|(path, _)| self.is_impossible(path.guard(), false, QUICK)) {
                vacuity.dead_steps.push((step.to_string(), *location));
            }
        }

        for (index, value) in system.constants().iter().enumerate() {
            let (is_integer, integer) = system.cx.scalar(value, Sort::Int);
            let (is_set, set) = system.cx.as_set(value);
            let is_tiny = (is_integer & integer.at_most(Formula::int(1)))
                | (is_set & set.all(|one| set.all(|other| system.cx.equal(one, other))));
            if !is_tiny.is_false() && self.is_impossible(!is_tiny, true, super::schedule::COROLLARY)
            {
                vacuity.tiny_constants.push(index);
            }
        }
        vacuity
    }

    fn is_impossible(&self, formula: Formula, is_initial: bool, attempts: &[Attempt]) -> bool {
        let claim = Obligation::denial(formula, is_initial);
        formula.is_false() || self.discharge(vec![claim], attempts).is_empty()
    }

    fn is_contradictory(&self) -> bool {
        let exists = has_initial_state(&self.exact.system);
        self.is_impossible(exists, true, super::schedule::COROLLARY)
    }

    /// Removes each part without which the contradiction remains, until the time for one obligation is over.
    fn contradiction(&self) -> Contradiction {
        let start = Instant::now();
        let remains = |problem: &Problem| {
            start.elapsed() < self.settings.timeout
                && !self.is_stopped()
                && Engine::new(problem, self.settings, self.portfolio.solvers)
                    .is_ok_and(|engine| engine.is_contradictory())
        };

        let spec = &self.problem.spec;
        let mut reduced = self.problem.clone();
        reduced.spec.invariants.clear();
        reduced.spec.properties.clear();
        reduced.spec.assumptions.clear();
        for assumption in &spec.assumptions {
            // The body of a constant is only its sample.
            let is_constant = |id| self.problem.constants.iter().any(|it| it.definition == id);
            let parts = conjuncts(
                &spec.definitions,
                &assumption.term,
                &|part| !matches!(part.kind, TermKind::Call(id, _) if is_constant(id)),
            );
            let parts = parts
                .into_iter()
                .map(|part| named(&assumption.name, part.clone()));
            reduced.spec.assumptions.extend(parts);
        }

        // The assumptions alone are at fault if they even exclude a trivial initial state.
        let never = || literal(Value::Bool(false));
        let assign = |index| {
            apply(
                Builtin::Equal,
                vec![term(TermKind::Variable(index)), never()],
            )
        };
        let trivial = apply(
            Builtin::And,
            (0..spec.variables.len()).map(assign).collect(),
        );
        reduced.spec.behaviour = behaviour(trivial, never());

        let mut init = None;
        if !remains(&reduced) {
            let written = init_and_next(spec).map(|(written, _)| written);
            init = Some(written.as_ref().map(|it| it.location).unwrap_or_default());
            reduced.spec.behaviour = written.and_then(|written| behaviour(written, never()));
        }

        for index in (0..reduced.spec.assumptions.len()).rev() {
            let removed = reduced.spec.assumptions.remove(index);
            if !remains(&reduced) {
                reduced.spec.assumptions.insert(index, removed);
            }
        }
        Contradiction {
            assumptions: reduced.spec.assumptions,
            init,
        }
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
