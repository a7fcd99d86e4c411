//! The constraints for the expressions in which unifying two collections would widen one needlessly.

use super::generate::{Generator, VariantHint};
use super::solve::{Constraint, Term, TypeId};
use crate::base::operators::Op;
use crate::ir::resolved::{Expr, ExprKind, Model};
use crate::ir::types::MAX_DEPTH;

impl Generator<'_> {
    /// Returns the type of one use of `e`, whose definition has the type `defined`.
    ///
    /// A constant set keeps its type whatever it is combined with: `Nodes \cup {Nil}` does not make `Nodes` optional.
    pub(super) fn use_of(&mut self, e: &Expr, defined: TypeId) -> TypeId {
        if let ExprKind::Constant(id) | ExprKind::CallConstant(id, _) = e.kind {
            let is_supplied = self.input.model.constant_tag(id).is_none();
            self.boundary
                .constants
                .extend(is_supplied.then_some(self.constants[id.index()]));
        }

        let is_constant = matches!(e.kind, ExprKind::Constant(_))
            || matches!(&e.kind, ExprKind::Call(_, arguments) if arguments.is_empty());
        if !is_constant || matches!(self.solver.get(defined), Term::Tags(_)) {
            return defined;
        }
        let place = self.solver.fresh();
        self.solver.require(Constraint::Copied {
            place,
            from: defined,
        });
        place
    }

    pub(super) fn element_of(&mut self, set: TypeId) -> TypeId {
        let element = self.solver.fresh();
        let expected = self.solver.term(Term::Set(element));
        self.solver.operand(expected, set);
        element
    }

    /// Returns the type of a built-in operator's result, or `None` if the operator's signature applies.
    pub(super) fn collection_operator(&mut self, op: Op, operands: &[Expr]) -> Option<TypeId> {
        let [left, right] = operands else {
            return None;
        };
        let is_literal = matches!(right.kind, ExprKind::Set(_));

        if matches!(op, Op::In | Op::NotIn) {
            let value = self.expr(left);
            let set = self.tested_set(right);
            let element = self.element_of(set);
            self.solver.require(Constraint::Compared(value, element));
            Some(self.solver.term(Term::Bool))
        } else if op == Op::Merge {
            let [left, right] = [left, right].map(|operand| self.expr(operand));
            let out = self.solver.fresh();
            self.solver.require(Constraint::Merged { left, right, out });
            Some(out)
        } else if matches!(op, Op::Difference | Op::Intersection) && is_literal {
            // `s \ {leader}` adds nothing to `s`, even if `leader` may be `Nil`.
            let sets = [left, right].map(|operand| self.expr(operand));
            let [element, listed] = sets.map(|set| self.element_of(set));
            self.solver.flow(listed, element);
            Some(self.solver.term(Term::Set(element)))
        } else {
            None
        }
    }

    /// Returns the type of the set in a membership test. A union is never built there, so its operands stay apart.
    fn tested_set(&mut self, set: &Expr) -> TypeId {
        if let ExprKind::Builtin(op, operands) = &set.kind
            && op.id == Op::Union
        {
            let place = self.solver.fresh();
            for operand in operands {
                let from = self.tested_set(operand);
                self.solver.require(Constraint::Copied { place, from });
            }
            self.exprs.insert(set.id, place);
            return place;
        }

        let t = self.expr(set);
        if let ExprKind::Set(items) = &set.kind {
            items
                .iter()
                .for_each(|item| self.note_comparison(item, self.exprs[&item.id]));
        }
        t
    }

    /// Lists the elements of `set`, or returns `None` unless all are literals or named constants.
    pub(super) fn possible_elements(&self, set: &Expr) -> Option<Vec<VariantHint>> {
        let values: Vec<_> = listed_elements(self.input.model, set, MAX_DEPTH)?
            .into_iter()
            .map(|item| self.possible_values(item))
            .collect::<Option<_>>()?;
        (!values.is_empty()).then(|| values.concat())
    }
}

/// Returns the elements of a set literal, or of a union of literals that is at most `depth` levels deep.
pub(super) fn listed_elements<'e>(
    model: &'e Model,
    set: &'e Expr,
    depth: usize,
) -> Option<Vec<&'e Expr>> {
    let kind = &unfold(model, set).kind;
    if let ExprKind::Set(items) = kind {
        return Some(items.iter().collect());
    }

    let ExprKind::Builtin(op, operands) = kind else {
        return None;
    };
    let depth = depth.checked_sub(1).filter(|_| op.id == Op::Union)?;
    let parts = operands
        .iter()
        .map(|operand| listed_elements(model, operand, depth));
    Some(parts.collect::<Option<Vec<_>>>()?.concat())
}

/// Returns the expression that `e` names through definitions without parameters.
pub(super) fn unfold<'e>(model: &'e Model, mut e: &'e Expr) -> &'e Expr {
    // The bound ends a cycle of definitions.
    for _ in &model.operators {
        let ExprKind::Call(id, arguments) = &e.kind else {
            break;
        };
        if !arguments.is_empty() {
            break;
        }
        e = &model.operators[id.index()].body;
    }
    e
}

/// Returns `true` if `e` is a set or function that its text shows to be empty, such as `[x \in {} |-> 0]`.
pub(crate) fn is_empty(model: &Model, e: &Expr) -> bool {
    let is_literal = |e: &Expr| match &unfold(model, e).kind {
        ExprKind::Set(items) | ExprKind::Tuple(items) => items.is_empty(),
        ExprKind::Builtin(op, bounds) if op.id == Op::Range => {
            matches!((&bounds[0].kind, &bounds[1].kind), (ExprKind::Int(low), ExprKind::Int(high)) if low > high)
        }
        _ => false,
    };

    if let ExprKind::Function(bindings, _) | ExprKind::Map(_, bindings) = &unfold(model, e).kind {
        return bindings.iter().all(|binding| is_literal(&binding.set));
    }
    is_literal(e)
}
