//! [`Instance`], a problem with values for its constants, which the evaluator and the model checker can run.

use mpcal_eval::spec::{Builtin, NamedTerm, Spec, Term, TermKind};
use mpcal_values::Value;

use super::finite::{Slack, Truncation, relevant_numbers};
use crate::engine::Witness;
use crate::problem::Problem;
use crate::terms::{apply, behaviour, init_and_next, literal, reachable, term};

/// A specification without symbolic constants and without choices from infinite sets.
#[derive(Clone)]
pub(crate) struct Instance {
    pub(crate) spec: Spec,
    pub(crate) constants: Vec<(String, Value)>,
    pub(super) next: Term,
    /// The properties that `spec` lacks, because their finite forms may have violations that they have not.
    approximate_properties: Vec<NamedTerm>,
    /// `true` if each violation in a behaviour of this instance is one of the problem.
    pub(crate) is_sound: bool,
    /// `true` if, in addition, the invariants, properties and assumptions have their exact meaning.
    pub(crate) is_exact: bool,
    /// `true` if the instance is unsound only because an assumption is tested on a part of an infinite set.
    rests_on_assumptions: bool,
}

impl Instance {
    /// Returns the instance with the configured values, or `None` if one is missing.
    pub(crate) fn of_samples(problem: &Problem) -> Option<Self> {
        let mut constants = Vec::new();
        for constant in &problem.constants {
            let body = &problem.spec.definitions[constant.definition.0 as usize].body;
            if constant.parameters.is_empty() {
                constants.push((
                    problem.name_of(constant).to_owned(),
                    constant.sample.clone()?,
                ));
            } else if matches!(body.kind, TermKind::Unsupported(_)) {
                return None;
            }
        }
        Self::new(problem.spec.clone(), constants, Vec::new())
    }

    /// Returns the configured instance as a sound one, if all that stands against that is a partly tested assumption.
    /// The user claims that these constants satisfy it.
    pub(crate) fn trusting_assumptions(problem: &Problem) -> Option<Self> {
        // An assumption is most likely to be false near the constants.
        let constants = Self::of_samples(problem)?.constants;
        let values = constants.iter().map(|(_, value)| value.clone()).collect();
        let instance = Self::new(problem.spec.clone(), constants, values)?;

        instance.rests_on_assumptions.then_some(Self {
            is_sound: true,
            ..instance
        })
    }

    /// Returns the instance with the constants of `witness`.
    pub(crate) fn of_witness(problem: &Problem, witness: &Witness) -> Option<Self> {
        let mut spec = problem.spec.clone();
        let mut constants = Vec::new();
        for (constant, value) in problem.constants.iter().zip(&witness.constants) {
            let definition = &mut spec.definitions[constant.definition.0 as usize];
            constants.push((definition.name.to_string(), value.clone()));

            let parameters = definition.parameters.iter();
            let arguments: Vec<_> = parameters
                .map(|parameter| term(TermKind::Local(parameter.id, Vec::new())))
                .collect();
            definition.body.kind = if arguments.is_empty() {
                TermKind::Literal(value.clone())
            } else {
                look_up(value, apply(Builtin::Tuple, arguments))
            };
        }

        // A choice matters where it meets a number of the state, or one that an invariant or a property names.
        let mut values = witness.constants.clone();
        values.extend(witness.state.iter().flatten().cloned());
        for part in spec
            .invariants
            .iter()
            .chain(&spec.properties)
            .flat_map(|claim| reachable(&spec.definitions, &claim.term))
        {
            if let TermKind::Literal(value) = &part.kind {
                values.push(value.clone());
            }
        }
        Self::new(spec, constants, values)
    }

    /// Returns the instances in which one number or set is larger by `amount`. They may violate an assumption.
    pub(crate) fn enlarged<'a>(
        &'a self,
        problem: &'a Problem,
        amount: i64,
    ) -> impl Iterator<Item = Self> + 'a {
        let is_complete = self.constants.len() == problem.constants.len();
        let positions = (0..self.constants.len()).filter(move |_| is_complete);

        positions.filter_map(move |position| {
            let mut constants: Vec<_> = self
                .constants
                .iter()
                .map(|(_, value)| value.clone())
                .collect();
            let (name, value) = &self.constants[position];
            constants[position] = enlarge(name, value, amount)?;
            Self::of_witness(
                problem,
                &Witness {
                    constants,
                    state: None,
                },
            )
        })
    }

    /// Adds the parts of the property `name` that can only be approximated, if it has any.
    pub(super) fn approximate(&mut self, name: &str) {
        for property in &self.approximate_properties {
            if *property.name == *name {
                self.spec.properties.push(property.clone());
                self.is_sound = false;
            }
        }
    }

    fn new(mut spec: Spec, constants: Vec<(String, Value)>, values: Vec<Value>) -> Option<Self> {
        let (mut init, mut next) = init_and_next(&spec)?;
        let numbers = relevant_numbers(values);

        let mut truncation = Truncation::new(&mut spec.definitions, &numbers);
        truncation.visit(&mut init, Slack::Initial);
        truncation.visit(&mut next, Slack::Stronger);

        let mut is_weakened = false;
        for invariant in &mut spec.invariants {
            is_weakened |= truncation.visit(&mut invariant.term, Slack::Weaker);
        }

        let has_sound_behaviours = truncation.is_sound;
        for assumption in &mut spec.assumptions {
            truncation.visit(&mut assumption.term, Slack::Stronger);
        }
        let is_sound = truncation.is_sound;

        let mut approximate_properties = Vec::new();
        for mut property in std::mem::take(&mut spec.properties) {
            // A pass judges each definition only once, so each property needs its own.
            let mut truncation = Truncation::new(&mut spec.definitions, &numbers);
            is_weakened |= truncation.visit(&mut property.term, Slack::Weaker);
            if truncation.is_sound {
                spec.properties.push(property);
            } else {
                is_weakened = true;
                approximate_properties.push(property);
            }
        }

        spec.behaviour = behaviour(init, next.clone());
        Some(Self {
            spec,
            constants,
            next,
            approximate_properties,
            is_sound,
            is_exact: is_sound && !is_weakened,
            rests_on_assumptions: has_sound_behaviours && !is_sound,
        })
    }
}

/// Adds `amount` to a number, or that many elements to a set of numbers or model values.
fn enlarge(name: &str, value: &Value, amount: i64) -> Option<Value> {
    if let Value::Int(number) = value {
        return number.checked_add(amount).map(Value::Int);
    }
    let Value::Set(items) = value else {
        return None;
    };

    let last = items.iter().last()?;
    let mut larger = items.clone();
    for offset in 1..=amount {
        let fresh = format!("{}{}", name.to_lowercase(), larger.len() + 1);
        larger.insert(match last {
            Value::Model(_) => Value::Model(fresh.into()),
            Value::Int(number) => Value::Int(number.checked_add(offset)?),
            Value::Bool(_) | Value::Str(_) | Value::Set(_) | Value::Seq(_) | Value::Function(_) => {
                return None;
            }
        });
    }
    Some(Value::Set(larger))
}

/// Returns the body of an operator whose results are in `table`. Any result will do for other arguments.
fn look_up(table: &Value, key: Term) -> TermKind {
    let default = match table {
        Value::Function(pairs) => pairs.values().next().cloned().map(TermKind::Literal),
        _ => None,
    };
    let default = default.unwrap_or(TermKind::Unsupported(
        "cannot evaluate a symbolic operator".into(),
    ));

    let keys = apply(Builtin::Domain, vec![literal(table.clone())]);
    let is_listed = apply(Builtin::In, vec![key.clone(), keys]);
    let entry = apply(Builtin::Apply, vec![literal(table.clone()), key]);
    TermKind::Builtin(Builtin::If, vec![is_listed, entry, term(default)])
}
