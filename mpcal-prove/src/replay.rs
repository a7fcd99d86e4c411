//! The replay of a solver's witness in the evaluator.
//!
//! A witness may be spurious. It counts only if the assumptions and all invariants hold in its state, and the evaluator
//! finds a step from there that violates an invariant or a property, or fails.

mod finite;
mod instance;
mod mapping;
mod search;
mod shrink;

use std::time::{Duration, Instant};

use mpcal_check::{Action, Component, ComponentValue, Explanation, Failure, State};
use mpcal_compiler::Sources;
use mpcal_eval::spec::{Builtin, Location, Term, TermKind};
use mpcal_eval::{Check, ErrorKind, Evaluator, Program};
use mpcal_values::Value;

pub(crate) use self::instance::Instance;
pub(crate) use self::mapping::mapped_step;
pub(crate) use self::search::{SearchResult, search};
use crate::engine::{Goal, Open, Witness};
use crate::evaluation::{find_initial, initial_state, values};
use crate::options::Options;
use crate::problem::Problem;
use crate::report::Counterexample;
use crate::terms::{apply, behaviour, is_temporal, literal, rewrite_steps, term};

/// The time after which shrinking stops.
const SHRINKING_TIME: Duration = Duration::from_secs(3);

/// The parts of the messages with which the evaluator refuses a term that does have a value.
const LIMITATIONS: [&str; 10] = [
    "enumerat",
    "infinite",
    "cannot evaluate a",
    "cannot check",
    "overflow",
    "too large",
    "too many",
    "too deep",
    "recursion",
    "this check",
];

pub(crate) fn is_limitation(message: &str) -> bool {
    !message.contains("assertion failed") && LIMITATIONS.iter().any(|part| message.contains(part))
}

/// A confirmed violation in an initial state, or in a step from a state that satisfies the invariants.
pub(crate) struct Refutation {
    pub(crate) instance: Instance,
    pub(crate) step_location: Location,
    /// The state before the step, or `None` for the initial predicate.
    pub(crate) before: Option<Vec<Value>>,
    pub(crate) violation: Violation,
    stepper: Stepper,
}

/// The end of a [`Refutation`].
pub(crate) struct Violation {
    /// The action with its arguments.
    pub(crate) step: String,
    /// The state after the step, or `None` if the step fails.
    after: Option<Vec<Value>>,
    pub(crate) failure: Failure,
    /// The term whose evaluation fails.
    pub(crate) location: Option<Location>,
}

/// The evaluation of the step of one obligation.
struct Stepper {
    /// The instance without its other steps, in which a failure would end the evaluation early.
    instance: Instance,
    step: String,
    /// The invariant or property to check first.
    lemma: Option<String>,
    counts_failures: bool,
}

impl Refutation {
    /// Returns `None` if the evaluator does not confirm `witness`.
    pub(crate) fn confirm(
        problem: &Problem,
        options: &Options,
        open: &Open,
        witness: &Witness,
    ) -> Option<Self> {
        let mut instance = Instance::of_witness(problem, witness)?;
        if let Goal::Property(name) = &open.goal {
            instance.approximate(name);
        }

        let mut stepper = Stepper::new(instance.clone(), open, options);
        let violation = match &witness.state {
            Some(state) => stepper.violation_after(state),
            None => stepper.initial_violation(),
        }?;
        Some(Self {
            instance,
            step_location: open.step_location,
            before: witness.state.clone(),
            violation,
            stepper,
        })
    }

    /// Simplifies the first state for as long as the same violation follows.
    pub(crate) fn shrink(&mut self) {
        let deadline = Instant::now() + SHRINKING_TIME;
        let Some(initial) = initial_state(&self.instance.spec) else {
            return;
        };

        let mut has_shrunk = true;
        while std::mem::take(&mut has_shrunk) {
            for (variable, start) in initial.iter().enumerate() {
                while self.shrink_variable(variable, start, deadline).is_some() {
                    has_shrunk = true;
                }
            }
        }
    }

    fn shrink_variable(
        &mut self,
        variable: usize,
        initial: &Value,
        deadline: Instant,
    ) -> Option<()> {
        let mut state = self.before.clone()?;
        let variants = shrink::variants(&state[variable], Some(initial));

        let mut timely = variants
            .into_iter()
            .take_while(|_| Instant::now() < deadline);
        self.violation = timely.find_map(|variant| {
            state[variable] = variant;
            self.stepper
                .violation_after(&state)
                .filter(|violation| violation.resembles(&self.violation))
        })?;
        self.before = Some(state);
        Some(())
    }

    pub(crate) fn counterexample(&self, sources: &Sources) -> Counterexample {
        let spec = &self.instance.spec;
        let Violation {
            step,
            after,
            failure,
            ..
        } = &self.violation;

        let mut states = Vec::new();
        for state in self.before.iter().chain(after) {
            let components = spec
                .variables
                .iter()
                .zip(state)
                .map(|(name, value)| Component {
                    name: name.to_string(),
                    value: ComponentValue::Value(value.clone()),
                });
            let step = (!states.is_empty()).then(|| (String::new(), step.clone()));
            states.push(State {
                step,
                components: components.collect(),
            });
        }

        let violated: Vec<_> = spec
            .invariants
            .iter()
            .chain(&spec.properties)
            .filter(|claim| *failure == Failure::Invariant(claim.name.clone()))
            .map(|claim| &claim.term)
            .collect();
        let last: Vec<_> = after.iter().flatten().cloned().map(Some).collect();
        let explanation = violated
            .into_iter()
            .filter(|claim| !is_temporal(&spec.definitions, claim))
            .find_map(|predicate| mpcal_eval::explain(spec, &[predicate], &[], &last));

        Counterexample {
            constants: self.instance.constants.clone(),
            states,
            failure: failure.clone(),
            explanation: explanation.map(|reason| Explanation::new(reason, sources)),
            spec: spec.clone(),
            starts_initially: self.before.is_none(),
        }
    }
}

impl Violation {
    /// Returns `true` for the same invariant, or for the same error apart from the values in its message.
    fn resembles(&self, other: &Self) -> bool {
        let words = |violation: &Self| {
            let text = violation.failure.to_string();
            let words = text
                .split(' ')
                .filter(|word| word.chars().all(char::is_alphabetic));
            words.collect::<String>()
        };
        match self.location {
            Some(_) => self.location == other.location && words(self) == words(other),
            None => self.failure == other.failure,
        }
    }
}

impl Stepper {
    fn new(mut instance: Instance, open: &Open, options: &Options) -> Self {
        let name = open.step.split(['(', ' ']).next().unwrap_or_default();
        let mut only = instance.next.clone();
        let mut is_found = false;
        rewrite_steps(
            &mut instance.spec.definitions,
            &mut only,
            &mut Vec::new(),
            &mut |step, path| {
                if path.iter().any(|action| **action == *name) {
                    is_found = true;
                } else {
                    *step = literal(Value::Bool(false));
                }
            },
        );
        if is_found {
            instance.next = only;
        }

        let lemma = match &open.goal {
            Goal::Lemma(name) | Goal::Property(name) => Some(name.to_string()),
            Goal::NoFailure(_) => None,
        };
        Self {
            instance,
            step: open.step.clone(),
            lemma,
            // Under that assumption, only a ghost update has such a goal.
            counts_failures: !options.assumes_no_failures
                || matches!(open.goal, Goal::NoFailure(_)),
        }
    }

    fn initial_violation(&self) -> Option<Violation> {
        let found = find_initial(&self.instance.spec, &mut |program, evaluator, _| {
            let mut claims = self.claims(program, true).into_iter();
            let violation = claims.find_map(|(claim, is_action)| {
                self.judge(claim, is_action, evaluator.holds(claim.predicate))
            })?;
            Some(Violation {
                after: Some(values(evaluator)),
                ..violation
            })
        });
        found.unwrap_or_else(|error| self.failure(error))
    }

    fn violation_after(&mut self, state: &[Value]) -> Option<Violation> {
        self.instance.spec.behaviour = behaviour(predicate_of(state), self.instance.next.clone());
        find_initial(&self.instance.spec, &mut |program, evaluator, ids| {
            self.take_step(program, evaluator, ids)
        })
        .ok()?
    }

    fn take_step(
        &self,
        program: &Program,
        evaluator: &mut Evaluator,
        state: &[u32],
    ) -> Option<Violation> {
        let invariants = &program.checks().invariants;
        if invariants
            .iter()
            .any(|invariant| evaluator.holds(invariant.predicate) != Ok(true))
        {
            return None;
        }

        let failure = evaluator
            .compute_successors()
            .err()
            .and_then(|error| self.failure(error));
        if failure.is_some() && self.lemma.is_none() {
            return failure;
        }

        for (claim, is_action) in self.claims(program, false) {
            for successor in 0..evaluator.successors().len() {
                evaluator.select(successor);
                let holds = if is_action {
                    evaluator.holds(claim.predicate)
                } else {
                    evaluator.holds_next(claim.predicate)
                };
                let Some(violation) = self.judge(claim, is_action, holds) else {
                    continue;
                };

                let mut next = state.to_vec();
                for [slot, id] in evaluator.changes(successor) {
                    next[*slot as usize] = *id;
                }
                let step = evaluator.describe(successor);
                evaluator.load(&next);
                return Some(Violation {
                    step,
                    after: Some(values(evaluator)),
                    ..violation
                });
            }
        }
        failure
    }

    /// Returns the claims about an initial state or else about a step, each with `true` if it is an action.
    fn claims<'p>(&self, program: &'p Program, is_initial: bool) -> Vec<(&'p Check, bool)> {
        let checks = program.checks();
        let properties = if is_initial {
            &checks.initial
        } else {
            &checks.steps
        };

        let mut claims: Vec<_> = checks
            .invariants
            .iter()
            .map(|claim| (claim, false))
            .collect();
        claims.extend(properties.iter().map(|claim| (claim, !is_initial)));
        claims.sort_by_key(|(claim, _)| self.lemma.as_deref() != Some(&*claim.name));
        claims
    }

    fn judge(
        &self,
        claim: &Check,
        is_action: bool,
        holds: Result<bool, mpcal_eval::Error>,
    ) -> Option<Violation> {
        match holds {
            Ok(true) => None,
            Ok(false) if is_action => {
                // The violation names the step. An index would make the failures of shrunk states differ.
                let action = Action { process: 0, way: 0 };
                Some(self.violation(Failure::Property(claim.name.clone(), action), None))
            }
            Ok(false) => Some(self.violation(Failure::Invariant(claim.name.clone()), None)),
            Err(mut error) => {
                error.message = format!("{} has no value: {}", claim.name, error.message);
                self.failure(error)
            }
        }
    }

    fn failure(&self, error: mpcal_eval::Error) -> Option<Violation> {
        let is_real = error.kind == ErrorKind::Assertion
            || (error.kind == ErrorKind::Evaluation && !is_limitation(&error.message));
        (is_real && self.counts_failures)
            .then(|| self.violation(Failure::Step(error.message.into()), error.location))
    }

    fn violation(&self, failure: Failure, location: Option<Location>) -> Violation {
        Violation {
            step: self.step.clone(),
            after: None,
            failure,
            location,
        }
    }
}

/// Returns the predicate that holds only in `state`.
fn predicate_of(state: &[Value]) -> Term {
    let equations = state.iter().enumerate().map(|(index, value)| {
        apply(
            Builtin::Equal,
            vec![term(TermKind::Variable(index)), literal(value.clone())],
        )
    });
    apply(Builtin::And, equations.collect())
}
