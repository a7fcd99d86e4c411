//! The states that lemmas must not exclude, from random walks, and the constants that lemmas may name.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Instant;

use fastrand::Rng;
use foldhash::HashSet;
use mpcal_eval::spec::{Builtin, DefinitionId, Spec, Term, TermKind};
use mpcal_eval::{Evaluator, Program};
use mpcal_values::Value;

use super::expression::{Constants, State};
use super::text::is_identifier;
use crate::evaluation::{compile_until, initial_state, is_interrupted, values};
use crate::terms::{apply, behaviour, call, init_and_next, is_infinite, literal, reachable, term};

const MAX_INITIAL_STATES: usize = 5_000;
const MAX_WALK_LENGTH: usize = 80;

/// The number of steps for each requested state, after which the walks end.
const STEPS_PER_STATE: usize = 12;
/// The number of states whose steps even a tiny instance gets.
const MIN_STATES: usize = 50;

/// Returns the initial predicate, the next-state relation, the invariants and the properties.
pub(super) fn formulas(spec: &Spec) -> Vec<Term> {
    let relations = init_and_next(spec).into_iter().flat_map(<[Term; 2]>::from);
    relations
        .chain(
            spec.invariants
                .iter()
                .chain(&spec.properties)
                .map(|claim| claim.term.clone()),
        )
        .collect()
}

/// Returns the definitions in `scope` that `spec` uses, that do not depend on the state, and that are cheap to evaluate.
pub(super) fn constant_definitions(
    spec: &Spec,
    scope: &BTreeSet<String>,
) -> BTreeSet<DefinitionId> {
    let whole = apply(Builtin::And, formulas(spec));
    let calls = reachable(&spec.definitions, &whole).filter_map(|part| {
        let TermKind::Call(id, arguments) = &part.kind else {
            return None;
        };
        arguments.is_empty().then_some(*id)
    });

    let is_excluded = |part: &Term| {
        matches!(
            part.kind,
            TermKind::Variable(_)
                | TermKind::RecordSet(_)
                | TermKind::Builtin(Builtin::FunctionSet, _)
        )
    };
    let mut ids: BTreeSet<_> = calls.collect();
    ids.retain(|id| {
        let definition = &spec.definitions[id.0 as usize];
        is_identifier(&definition.name)
            && scope.contains(&*definition.name)
            && !is_infinite(&spec.definitions, &definition.body)
            && !reachable(&spec.definitions, &definition.body).any(is_excluded)
    });
    ids
}

/// Evaluates the definitions `ids` of an instance, and omits those without a value.
pub(super) fn constants(instance: &Spec, ids: &BTreeSet<DefinitionId>) -> Constants {
    let mut spec = Spec {
        assumptions: Vec::new(),
        invariants: Vec::new(),
        properties: Vec::new(),
        ..instance.clone()
    };
    let mut evaluate = |ids: &[DefinitionId]| {
        let tuple = apply(Builtin::Tuple, ids.iter().copied().map(call).collect());
        let padding = std::iter::repeat(literal(Value::Int(0)));
        let terms = [tuple]
            .into_iter()
            .chain(padding)
            .take(spec.variables.len());
        spec.behaviour = behaviour(assignment(terms), literal(Value::Bool(false)));

        let Value::Seq(results) = initial_state(&spec)?.into_iter().next()? else {
            return None;
        };
        Some(
            ids.iter()
                .copied()
                .zip(results.iter().cloned())
                .collect::<BTreeMap<_, _>>(),
        )
    };

    let together = evaluate(&Vec::from_iter(ids.iter().copied()));
    together
        .unwrap_or_else(|| {
            ids.iter()
                .filter_map(|id| evaluate(&[*id]))
                .flatten()
                .collect()
        })
        .into()
}

fn assignment(terms: impl Iterator<Item = Term>) -> Term {
    let equation =
        |(index, value)| apply(Builtin::Equal, vec![term(TermKind::Variable(index)), value]);
    apply(Builtin::And, terms.enumerate().map(equation).collect())
}

/// Makes `state` the only initial state of `spec`.
pub(super) fn start_at(spec: &mut Spec, state: &[Value]) {
    let init = assignment(state.iter().cloned().map(literal));
    spec.behaviour = init_and_next(spec).and_then(|(_, next)| behaviour(init, next));
}

/// Returns up to `count` reachable states of an instance, or `None` if a walk violates an invariant or a property.
pub(super) fn walk(
    spec: &Spec,
    constants: &Constants,
    count: usize,
    seed: u64,
    deadline: Instant,
) -> Option<Vec<State>> {
    let mut samples = Vec::new();
    let Ok(program) = compile_until(spec, deadline).map(Arc::new) else {
        return Some(samples);
    };

    let mut evaluator = Evaluator::new(Arc::clone(&program));
    evaluator.mute(true);
    let starts = initial_states(&program);

    let mut random = Rng::with_seed(seed);
    let mut seen = HashSet::default();
    let mut step_count = 0;
    while seen.len() < count
        && step_count < count.min(MIN_STATES + 4 * seen.len()) * STEPS_PER_STATE
        && Instant::now() < deadline
        && !is_interrupted()
    {
        let Some(mut state) = random.choice(&starts).cloned() else {
            break;
        };

        // Each walk favours other actions, as in swarm testing, so that some walks get far with few messages.
        let weights: Vec<_> = program
            .labels()
            .map(|_| 4_f64.powi(random.i32(0..4)))
            .collect();
        for _ in 0..random.usize(1..=MAX_WALK_LENGTH) {
            step_count += 1;
            evaluator.load(&state);
            let mut invariants = program.checks().invariants.iter();
            if invariants.any(|invariant| evaluator.holds(invariant.predicate) == Ok(false)) {
                return None;
            }

            // Consecutive states are alike, so most are skipped.
            if random.u8(..4) == 0 && seen.insert(state.clone()) {
                samples.push(State {
                    constants: constants.clone(),
                    variables: values(&mut evaluator),
                });
            }

            let Some(successor) = choose_successor(&mut evaluator, &weights, &mut random) else {
                break;
            };
            evaluator.select(successor);
            let mut actions = program.checks().steps.iter();
            if actions.any(|action| evaluator.holds(action.predicate) == Ok(false)) {
                return None;
            }

            for [slot, id] in evaluator.changes(successor) {
                state[*slot as usize] = *id;
            }
        }
    }
    Some(samples)
}

fn initial_states(program: &Arc<Program>) -> Vec<Vec<u32>> {
    let mut states = Vec::new();
    let result = Evaluator::new(Arc::clone(program)).each_initial(&mut |state: &[u32]| {
        states.push(state.to_vec());
        if states.len() < MAX_INITIAL_STATES {
            ControlFlow::Continue(())
        } else {
            ControlFlow::Break(())
        }
    });
    result.map_or(Vec::new(), |_| states)
}

/// Draws a successor that changes the state, with a probability in proportion to the weight of its action.
fn choose_successor(evaluator: &mut Evaluator, weights: &[f64], random: &mut Rng) -> Option<usize> {
    evaluator.compute_successors().ok()?;

    // An action with many choices must not crowd out the others.
    let mut counts = vec![0.0; weights.len()];
    for successor in evaluator.successors() {
        counts[successor.label as usize] += 1.0;
    }

    let mut total = 0.0;
    let mut chosen = None;
    for (index, successor) in evaluator.successors().iter().enumerate() {
        if evaluator.changes(index).is_empty() {
            continue;
        }

        let weight = weights[successor.label as usize] / counts[successor.label as usize];
        total += weight;
        if random.f64() * total < weight {
            chosen = Some(index);
        }
    }
    chosen
}
