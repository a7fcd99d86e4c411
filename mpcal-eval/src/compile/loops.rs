//! The recursions that the generated Rust runs as loops, because they remove one chosen element at each level.
//!
//! Such a loop evaluates an unchanging argument or a captured value only if it uses it, so `Sum({}, Head(<<>>))` can
//! succeed on a node. The forms are those of the compiler's `middle/plan/folds.rs`.

use mpcal_values::Value;

use super::scope::Callee;
use crate::spec::{Builtin, LocalId, Term, TermKind};

/// Returns the parameters that a recursive operator or function passes on unchanged, or `None` if it is not a loop.
pub(super) fn unchanging_parameters(callee: &Callee<'_>) -> Option<Vec<LocalId>> {
    let (parameters, body) = match form(callee.body.term) {
        TermKind::Function(binders, body) => (&binders.first()?.names[..], &**body),
        // The guard is the domain of a function that has become an operator.
        TermKind::Case(arms, None) if arms.len() == 1 => (&callee.parameters[..], &arms[0].1),
        _ => (&callee.parameters[..], callee.body.term),
    };
    let TermKind::Builtin(Builtin::If, operands) = form(body) else {
        return None;
    };

    operands[1..].iter().find_map(|branch| {
        let TermKind::Let(locals, step) = form(branch) else {
            return None;
        };
        let TermKind::Choose(binder, predicate, _) = form(&locals.first()?.1.body) else {
            return None;
        };
        let set = *parameters.iter().find(|id| is_name(&binder.set, **id))?;
        let takes_first = matches!(form(predicate), TermKind::Literal(Value::Bool(true)));

        let arguments = certain_call(branch, set).filter(|_| takes_first)?;
        let pairs = parameters.iter().zip(arguments);
        let unchanging: Vec<_> = pairs
            .filter_map(|(id, argument)| is_name(argument, *id).then_some(*id))
            .collect();

        // Besides the set, only the accumulator of a tail call may change.
        let changing_limit = 1 + usize::from(shrinking_call(step, set).is_some());
        (parameters.len() - unchanging.len() <= changing_limit).then_some(unchanging)
    })
}

/// Returns the form of `term` without any counter for coverage, which must not change a verdict.
pub(super) fn form(term: &Term) -> &TermKind {
    match &term.kind {
        TermKind::Builtin(Builtin::WithCounter(_), operands) => form(&operands[0]),
        kind => kind,
    }
}

fn is_name(term: &Term, id: LocalId) -> bool {
    matches!(form(term), TermKind::Local(name, _) if *name == id)
}

fn call_arguments(term: &Term) -> Option<Vec<&Term>> {
    match form(term) {
        TermKind::Call(_, arguments) | TermKind::Local(_, arguments) => {
            Some(arguments.iter().collect())
        }
        TermKind::Builtin(Builtin::Apply, operands) => Some(operands[1..].iter().collect()),

        // A watched call of a community operator gives each argument a name.
        TermKind::Let(named, body) => {
            let TermKind::Builtin(Builtin::LibraryCall, operands) = form(body) else {
                return None;
            };
            let mut arguments = call_arguments(&operands[0])?;
            for argument in &mut arguments {
                if let Some((_, value)) = named.iter().find(|(id, _)| is_name(argument, *id)) {
                    *argument = &value.body;
                }
            }
            Some(arguments)
        }
        _ => None,
    }
}

/// Returns the arguments of `term` if it is a call or an application, and one of them removes elements from `set`.
fn shrinking_call(term: &Term, set: LocalId) -> Option<Vec<&Term>> {
    let arguments = call_arguments(term)?;
    let is_removal = |argument: &&Term| match form(argument) {
        TermKind::Builtin(Builtin::Difference, sets) => is_name(&sets[0], set),
        _ => false,
    };
    arguments.iter().any(is_removal).then_some(arguments)
}

/// Returns the arguments of a [`shrinking_call`] that no condition in `term` can skip.
fn certain_call(term: &Term, set: LocalId) -> Option<Vec<&Term>> {
    match &term.kind {
        TermKind::Builtin(Builtin::If, operands) => certain_call(&operands[0], set)
            .or_else(|| certain_call(&operands[1], set).and(certain_call(&operands[2], set))),
        TermKind::Builtin(Builtin::And | Builtin::Or | Builtin::Implies, _)
        | TermKind::Case(..) => None,
        _ => {
            let mut found = shrinking_call(term, set);
            term.each_child(|child| found = found.take().or_else(|| certain_call(child, set)));
            found
        }
    }
}
