//! The values that a node evaluates before a recursion, even if the recursion never uses them.
//!
//! The checker fails on such a value in a step of an MPCal model, so a proof needs its checks. A proof also has them for a
//! recursion that is a loop, which is sound, because they are never assumed.

use mpcal_eval::library::is_recursive_fold;
use mpcal_eval::spec::{DefinitionId, LocalId, Term, TermKind};

use super::Encoder;
use super::scope::Scope;
use crate::terms::reachable;

impl<'p> Encoder<'p> {
    fn checks_eagerly(&self) -> bool {
        // A node may skip some of these checks, so they must never be assumed.
        self.problem.is_mpcal && self.is_in_action && !self.problem.assumes_no_failures
    }

    /// Returns `true` if `term` calls a recursive operator whose unused operands must not fail.
    pub(super) fn is_eager_call(&self, term: &'p Term, scope: &Scope<'p>) -> bool {
        if !self.checks_eagerly() {
            return false;
        }

        if let TermKind::Local(id, _) = &term.kind {
            return scope.operator(*id).is_some_and(|(body, inner)| {
                outer_names(body, inner).iter().any(|name| name.id == *id)
            });
        }
        matches!(&term.kind, TermKind::Call(id, arguments) if !arguments.is_empty() && self.calls_itself(*id))
    }

    /// Adds the checks of the arguments of an [eager call](Self::is_eager_call), and of the values that it captures.
    pub(super) fn check_operands(&mut self, call: &'p Term, scope: &Scope<'p>) {
        let mut operators = Vec::new();
        if let TermKind::Local(id, _) = &call.kind {
            operators.extend(scope.operator(*id));
        }
        call.each_child(|argument| {
            if matches!(argument.kind, TermKind::Lambda(..)) {
                operators.push((argument, scope.clone()));
            } else {
                self.value(argument, scope);
            }
        });

        for (body, inner) in operators {
            self.check_captures(body, inner);
        }
    }

    /// Adds the checks of the values that the operator arguments of the native operator `name` capture, if a node runs
    /// it as a recursion.
    pub(super) fn check_fold_captures(
        &mut self,
        name: &str,
        operands: &'p [Term],
        scope: &Scope<'p>,
    ) {
        if !self.checks_eagerly() || !is_recursive_fold(name) {
            return;
        }
        for operand in operands {
            if matches!(operand.kind, TermKind::Lambda(..)) {
                self.check_captures(operand, scope.clone());
            }
        }
    }

    fn check_captures(&mut self, body: &'p Term, scope: Scope<'p>) {
        for name in outer_names(body, scope) {
            if name.scope.operator(name.id).is_none() {
                self.value(name.term, &name.scope);
            }
        }
    }

    fn calls_itself(&self, id: DefinitionId) -> bool {
        let definitions = &self.problem.spec.definitions;
        *self.recursive.borrow_mut().entry(id).or_insert_with(|| {
            reachable(definitions, &definitions[id.0 as usize].body)
                .any(|part| matches!(part.kind, TermKind::Call(callee, _) if callee == id))
        })
    }
}

/// A use of a local name.
struct Name<'p> {
    id: LocalId,
    term: &'p Term,
    scope: Scope<'p>,
}

/// Returns one use of each name that `body` takes from `scope`, directly or through a local operator.
fn outer_names<'p>(body: &'p Term, scope: Scope<'p>) -> Vec<Name<'p>> {
    let mut names: Vec<Name<'p>> = Vec::new();
    let mut pending = vec![(body, scope)];

    while let Some((term, scope)) = pending.pop() {
        term.each_child(|child| pending.push((child, scope.clone())));
        let TermKind::Local(id, _) = term.kind else {
            continue;
        };
        if scope.binds(id) && names.iter().all(|known| known.id != id) {
            pending.extend(scope.operator(id));
            names.push(Name { id, term, scope });
        }
    }
    names
}
