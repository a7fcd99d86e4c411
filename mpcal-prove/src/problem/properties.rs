//! The division of each `PROPERTY` into invariants, liveness, and safety that the prover cannot show.

use mpcal_eval::spec::{Builtin, Definition, Term, TermKind};
use mpcal_values::Value;

use super::Problem;
use crate::terms::{apply, conjuncts, is_temporal, named, MAX_EXPANSIONS};

/// Turns each conjunct of the form `[]P` into an invariant, and records the others as skipped.
pub(super) fn classify(problem: &mut Problem) {
    for property in std::mem::take(&mut problem.spec.properties) {
        let definitions = &problem.spec.definitions;
        let is_temporal = |part: &Term| is_temporal(definitions, part);

        let mut predicates = Vec::new();
        let mut others = Vec::new();
        for part in conjuncts(definitions, &property.term, &is_temporal) {
            match &part.kind {
                TermKind::Builtin(Builtin::Always, operands) if !is_temporal(&operands[0]) => {
                    predicates.push(operands[0].clone());
                }
                _ => others.push(part),
            }
        }

        let mut name = property.name.to_string();
        if let Some(&safety) = others
            .iter()
            .find(|part| !is_liveness(definitions, part, true, 0))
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

/// Returns `true` if `formula`, or its negation unless `is_positive`, only demands that something happens eventually.
/// An unfamiliar form counts as safety, so that it cannot be skipped unnoticed.
fn is_liveness(
    definitions: &[Definition],
    formula: &Term,
    is_positive: bool,
    depth: usize,
) -> bool {
    let same = |part: &Term| is_liveness(definitions, part, is_positive, depth);
    let negated = |part: &Term| is_liveness(definitions, part, !is_positive, depth);

    match &formula.kind {
        TermKind::Call(id, _) if depth < MAX_EXPANSIONS => is_liveness(
            definitions,
            &definitions[id.0 as usize].body,
            is_positive,
            depth + 1,
        ),
        TermKind::ForAll(_, body) | TermKind::Exists(_, body) | TermKind::Let(_, body) => {
            same(body)
        }
        TermKind::Literal(value) => *value == Value::Bool(is_positive),
        TermKind::Builtin(operator, operands) => match (operator, is_positive) {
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
