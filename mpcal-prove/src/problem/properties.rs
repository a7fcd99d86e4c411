//! The division of each `PROPERTY` into invariants, liveness, and safety that the prover cannot show.

use mpcal_eval::spec::{Builtin, Definition, LocalId, Parameter, Term, TermKind};
use mpcal_values::Value;

use super::Problem;
use crate::terms::{apply, conjuncts, is_temporal, named, reachable, MAX_EXPANSIONS};

/// Turns each conjunct that means `[]P` into an invariant, and records the others as skipped.
pub(super) fn classify(problem: &mut Problem) {
    for property in std::mem::take(&mut problem.spec.properties) {
        let definitions = &problem.spec.definitions;
        let is_temporal = |part: &Term| is_temporal(definitions, part);

        let mut predicates = Vec::new();
        let mut others = Vec::new();
        for part in conjuncts(definitions, &property.term, &is_temporal) {
            match invariant(definitions, part, 0) {
                Some(predicate) => predicates.push(predicate),
                None => others.push(part),
            }
        }

        let mut name = property.name.to_string();
        if let Some(&safety) = others
            .iter()
            .find(|part| !is_liveness(definitions, part, &[], true, 0))
        {
            problem.skipped_safety.push(named(&name, safety.clone()));
        }
        if !others.is_empty() {
            problem.skipped_properties.push(name.clone());
            name = format!("{name} (its invariant part)");
        }
        if !predicates.is_empty() {
            let invariant = named(&name, apply(Builtin::And, predicates));
            problem.spec.invariants.push(invariant);
        }
    }
}

/// Returns the state predicate `P` for which `formula` means `[]P`, if its form shows one.
fn invariant(definitions: &[Definition], formula: &Term, depth: usize) -> Option<Term> {
    let predicate = |part: &Term| (!is_temporal(definitions, part)).then(|| part.clone());
    let is_constant = |set: &Term| {
        !reachable(definitions, set).any(|part| matches!(part.kind, TermKind::Variable(_)))
    };

    let kind = match &formula.kind {
        TermKind::Builtin(Builtin::Always, operands) => return predicate(&operands[0]),
        TermKind::Call(id, arguments) if arguments.is_empty() && depth < MAX_EXPANSIONS => {
            return invariant(definitions, &definitions[id.0 as usize].body, depth + 1);
        }
        TermKind::Builtin(Builtin::Not, operands) => {
            let TermKind::Builtin(Builtin::Eventually, goal) = &operands[0].kind else {
                return None;
            };
            TermKind::Builtin(Builtin::Not, vec![predicate(&goal[0])?])
        }
        TermKind::Builtin(Builtin::And, operands) => {
            let parts = operands
                .iter()
                .map(|part| invariant(definitions, part, depth));
            TermKind::Builtin(Builtin::And, parts.collect::<Option<_>>()?)
        }
        // Outside `[]`, a set that reads a variable has its value of the initial state.
        TermKind::ForAll(binders, body)
            if binders.iter().all(|binder| is_constant(&binder.set)) =>
        {
            TermKind::ForAll(
                binders.clone(),
                Box::new(invariant(definitions, body, depth)?),
            )
        }
        _ => return None,
    };
    Some(Term {
        kind,
        location: formula.location,
    })
}

/// An argument or a `LET` definition in a scope.
#[derive(Clone, Copy)]
struct Binding<'s> {
    name: LocalId,
    parameters: &'s [Parameter],
    body: &'s Term,
    /// The number of the scope's first bindings that `body` can see.
    visible_count: usize,
}

/// Returns the term for which a call, a local name or a `LET` stands, with its scope.
fn unfold<'s>(
    definitions: &'s [Definition],
    formula: &'s Term,
    scope: &[Binding<'s>],
) -> Option<(&'s Term, Vec<Binding<'s>>)> {
    let mut inner = scope.to_vec();
    let (parameters, arguments, body) = match &formula.kind {
        TermKind::Let(locals, body) => {
            inner.extend(locals.iter().map(|(name, local)| Binding {
                name: *name,
                parameters: &local.parameters,
                body: &local.body,
                visible_count: scope.len() + locals.len(),
            }));
            return Some((&**body, inner));
        }
        TermKind::Call(id, arguments) => {
            let callee = &definitions[id.0 as usize];
            (&callee.parameters[..], arguments, &callee.body)
        }
        TermKind::Local(name, arguments) => {
            let binding = *scope.iter().rfind(|binding| binding.name == *name)?;
            if arguments.is_empty() {
                inner.truncate(binding.visible_count);
            }
            (binding.parameters, arguments, binding.body)
        }
        _ => return None,
    };

    inner.extend(
        parameters
            .iter()
            .zip(arguments)
            .map(|(parameter, body)| Binding {
                name: parameter.id,
                parameters: &[],
                body,
                visible_count: scope.len(),
            }),
    );
    Some((body, inner))
}

/// Returns `true` if `formula`, or its negation unless `is_positive`, only demands that something happens eventually.
/// An unfamiliar form counts as safety, so that it cannot be skipped unnoticed.
fn is_liveness(
    definitions: &[Definition],
    formula: &Term,
    scope: &[Binding<'_>],
    is_positive: bool,
    depth: usize,
) -> bool {
    if let Some((body, inner)) = unfold(definitions, formula, scope) {
        return depth < MAX_EXPANSIONS
            && is_liveness(definitions, body, &inner, is_positive, depth + 1);
    }

    let same = |part: &Term| is_liveness(definitions, part, scope, is_positive, depth);
    let negated = |part: &Term| is_liveness(definitions, part, scope, !is_positive, depth);
    let is_false = |goal: &Term| matches!(goal.kind, TermKind::Literal(Value::Bool(false)));
    match &formula.kind {
        TermKind::ForAll(_, body) | TermKind::Exists(_, body) => same(body),
        TermKind::Literal(value) => *value == Value::Bool(is_positive),
        TermKind::Builtin(operator, operands) => match (operator, is_positive) {
            (Builtin::LeadsTo | Builtin::Eventually, true)
                if operands.last().is_some_and(is_false) =>
            {
                false
            }
            (Builtin::LeadsTo | Builtin::WeakFairness | Builtin::StrongFairness, _)
            | (Builtin::Eventually, true)
            | (Builtin::Always, false) => true,
            (Builtin::Always | Builtin::And, true) | (Builtin::Eventually | Builtin::Or, false) => {
                operands.iter().all(same)
            }
            (Builtin::Or, true) | (Builtin::And, false) => operands.iter().any(same),
            (Builtin::Not, _) => negated(&operands[0]),
            (Builtin::Implies, true) => same(&operands[1]),
            (Builtin::If, _) => operands[1..].iter().all(same),
            _ => false,
        },
        _ => false,
    }
}
