//! Quantifiers and `CHOOSE` expressions without a set, whose bodies start by naming one.
//!
//! `\A x : x \in S => P` becomes `\A x \in S : x \in S => P`, and likewise `\E` and `CHOOSE` with a conjunction. These
//! are equivalences of TLA+.

use mpcal_eval::spec::{Binder, Builtin, LocalId, Spec, Term, TermKind};

use crate::terms::children_mut;

/// Returns `true` if `binder` was written without a set. The compiler puts the evaluator's error in its place.
pub(super) fn is_unbounded(binder: &Binder) -> bool {
    matches!(&binder.set.kind, TermKind::Unsupported(message) if message.contains("without a set"))
}

/// Returns `true` if `term` is the only name that `binder` binds.
pub(super) fn is_name_of(term: &Term, binder: &Binder) -> bool {
    !binder.is_tuple && matches!(term.kind, TermKind::Local(id, _) if binder.names == [id])
}

/// Gives each unbounded name of `spec` the set of its guard, if it has one.
pub(super) fn add_sets(spec: &mut Spec) {
    for definition in &mut spec.definitions {
        visit(&mut definition.body);
    }
    for assumption in &mut spec.assumptions {
        visit(&mut assumption.term);
    }
}

fn visit(term: &mut Term) {
    children_mut(term).into_iter().for_each(visit);

    if let TermKind::Exists(binders, body) = &mut term.kind {
        restrict(binders, body);
    } else if let TermKind::Choose(binder, body, _) = &mut term.kind {
        restrict(std::slice::from_mut(&mut **binder), body);
    } else if let TermKind::ForAll(binders, body) = &mut term.kind
        && let TermKind::Builtin(Builtin::Implies, sides) = &body.kind
    {
        restrict(binders, &sides[0]);
    }
}

/// Takes the sets of `binders` from the leading conjuncts of `guard`. A later set may have a value only because of the
/// conjuncts before it.
fn restrict(binders: &mut [Binder], guard: &Term) {
    let names: Vec<_> = binders
        .iter()
        .flat_map(|binder| binder.names.clone())
        .collect();
    let parts = match &guard.kind {
        TermKind::Builtin(Builtin::And, parts) => &parts[..],
        _ => std::slice::from_ref(guard),
    };

    for part in parts {
        let TermKind::Builtin(Builtin::In, sides) = &part.kind else {
            return;
        };
        let guarded = binders
            .iter_mut()
            .find(|binder| is_unbounded(binder) && is_name_of(&sides[0], binder));
        let Some(binder) = guarded.filter(|_| !mentions(&sides[1], &names)) else {
            return;
        };
        binder.set = sides[1].clone();
    }
}

fn mentions(term: &Term, names: &[LocalId]) -> bool {
    let mut is_found = matches!(&term.kind, TermKind::Local(id, _) if names.contains(id));
    term.each_child(|child| is_found = is_found || mentions(child, names));
    is_found
}
