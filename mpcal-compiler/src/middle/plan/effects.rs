//! The analyses that decide whether an expression may be skipped, repeated or moved.

use std::rc::Rc;

use super::terms::{
    as_filter, as_loop, as_simple_loop, builtin, children, conjuncts, is_name, is_same, mentions,
};
use super::{Callee, Intrinsic, Planner};
use crate::base::operators::Op;
use crate::ir::production::reaches;
use crate::ir::resolved::{BoundId, Expr, ExprKind, LetDefinition, Model, OperatorId};
use crate::ir::types::Type;
use crate::middle::strictness::Strictness;

/// A top-level or `LET` operator.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum CalleeId {
    Global(OperatorId),
    Local(BoundId),
}

/// The results of the analyses for an operator's body. The default assumes the worst.
#[derive(Clone, Copy, Default)]
pub(super) struct Summary {
    is_pure: bool,
    is_total: bool,
    is_cheap: bool,
    /// `true` if each call builds a constant collection.
    pub(super) builds_constant: bool,
}

/// Returns `true` if the operator is declared recursive and can reach itself.
pub(super) fn is_recursive(model: &Model, id: OperatorId) -> bool {
    let definition = &model.operators[id.index()];
    let is_call = |e: &Expr| matches!(e.kind, ExprKind::Call(callee, _) | ExprKind::OperatorRef(callee) if callee == id);
    definition.recursive && reaches(model, &definition.body, &is_call)
}

/// Returns `true` if the node prints, asserts or calls the program's code.
pub(super) fn has_effect(e: &Expr) -> bool {
    matches!(e.kind, ExprKind::CallConstant(..)) || prints_or_asserts(e)
}

fn prints_or_asserts(e: &Expr) -> bool {
    matches!(builtin(e), Some((Op::Print | Op::PrintT | Op::Assert, _)))
}

/// Returns `true` if every element of `set` is in the domain of `function`.
fn is_within_domain(set: &Expr, function: &Expr) -> bool {
    match builtin(set) {
        Some((Op::Domain, [whole])) => is_same(whole, function),
        Some((Op::Range, [low, high])) => {
            matches!(low.kind, ExprKind::Int(1..))
                && matches!(builtin(high), Some((Op::Len, [whole])) if is_same(whole, function))
        }
        Some((Op::Difference | Op::Intersection, [left, _])) => is_within_domain(left, function),
        _ => match Intrinsic::of(set) {
            Some((Intrinsic::Reversed, [set])) => is_within_domain(set, function),
            _ => as_filter(set).is_some_and(|(_, set, _)| is_within_domain(set, function)),
        },
    }
}

impl Planner<'_> {
    /// Returns the operator that `call` calls or names.
    pub(super) fn callee(&self, call: &Expr) -> Option<Rc<Callee>> {
        match call.kind {
            ExprKind::Call(id, _) | ExprKind::OperatorRef(id) => self.operator(id),
            ExprKind::CallBound(id, _) => self.local_operators.borrow().get(&id).cloned(),
            _ => None,
        }
    }

    /// Brings a `LET` definition into scope for the analyses.
    pub(super) fn enter_definition(&self, definition: &LetDefinition) {
        if definition.parameters.is_empty() {
            return self.note_definition(definition.bound, &definition.body);
        }

        if self.uses_argument(&definition.body) {
            self.arguments.borrow_mut().insert(definition.bound);
        }
        self.arguments.borrow_mut().extend(&definition.parameters);

        let callee = Callee {
            parameters: definition.parameters.clone(),
            body: definition.body.clone(),
            is_recursive: false,
        };
        self.local_operators
            .borrow_mut()
            .insert(definition.bound, Rc::new(callee));
    }

    /// Records whether a use of `name`, which stands for `value`, can fail.
    pub(super) fn note_definition(&self, name: BoundId, value: &Expr) {
        if self.eager.borrow().contains(&name) {
            return;
        }

        if self.uses_argument(value) {
            self.arguments.borrow_mut().insert(name);
        }
        if !self.is_total(value) {
            self.fallible.borrow_mut().insert(name);
        }
        self.mark_if_divergent(name, value);
    }

    /// Returns the summary of the operator that `call` calls, or `None` if it is not a call.
    pub(super) fn summary(&self, call: &Expr) -> Option<Summary> {
        let id = match call.kind {
            ExprKind::Call(id, _) | ExprKind::OperatorRef(id) => CalleeId::Global(id),
            ExprKind::CallBound(id, _) => CalleeId::Local(id),
            _ => return None,
        };
        if let Some(summary) = self.summaries.borrow().get(&id) {
            return Some(*summary);
        }
        let Some(callee) = self.callee(call) else {
            return Some(Summary::default());
        };

        self.summaries.borrow_mut().insert(id, Summary::default());
        let body = &callee.body;
        let summary = if callee.is_recursive {
            Summary {
                is_pure: !reaches(&self.written.model, body, &has_effect),
                ..Summary::default()
            }
        } else {
            Summary {
                is_pure: self.is_pure(body),
                is_total: self.is_total(body),
                is_cheap: self.is_cheap(body),
                builds_constant: body.any(&mut |e| self.builds_constant(e)),
            }
        };
        self.summaries.borrow_mut().insert(id, summary);
        Some(summary)
    }

    fn builds_constant(&self, e: &Expr) -> bool {
        let Some(summary) = self.summary(e) else {
            return false;
        };
        summary.builds_constant || (self.is_constant_collection(e) && !summary.is_cheap)
    }

    /// Returns `true` if `e` names a collection that a process builds only once.
    pub(super) fn is_constant_collection(&self, e: &Expr) -> bool {
        matches!(&e.kind, ExprKind::Call(_, arguments) if arguments.is_empty())
            && matches!(self.ty(e), Type::Set(_) | Type::Seq(_) | Type::Function(..))
    }

    /// Returns `true` if `e` has no side effect.
    pub(super) fn is_pure(&self, e: &Expr) -> bool {
        !e.any(&mut |e| {
            if let ExprKind::Let(definitions, _) = &e.kind {
                let operators = definitions
                    .iter()
                    .filter(|local| !local.parameters.is_empty());
                operators.for_each(|local| self.enter_definition(local));
            }
            has_effect(e) || self.summary(e).is_some_and(|summary| !summary.is_pure)
        })
    }

    /// Returns `true` if the only side effects of `e` are calls of operator constants. Those are functions of their
    /// arguments, so a repeated call costs only time.
    pub(super) fn is_repeatable(&self, e: &Expr) -> bool {
        let is_obstacle = |e: &Expr| {
            let is_local_call = matches!(e.kind, ExprKind::CallBound(..));
            prints_or_asserts(e) || (is_local_call && !self.is_pure(e))
        };
        self.is_pure(e) || !reaches(&self.written.model, e, &is_obstacle)
    }

    /// Returns `true` if `e` is pure and has no loop or recursion.
    pub(super) fn is_cheap(&self, e: &Expr) -> bool {
        self.is_pure(e) && !e.any(&mut |e| self.is_scan(e))
    }

    /// Returns `true` if the node `e` itself visits the elements of a collection.
    pub(super) fn is_scan(&self, e: &Expr) -> bool {
        let is_literal = |set: &Expr| matches!(set.kind, ExprKind::Set(_));
        if let Some(summary) = self.summary(e) {
            let is_cached = self.is_in_process.get() && self.is_constant_collection(e);
            return !summary.is_cheap && !is_cached;
        }
        if let Some((bindings, _)) = as_loop(e) {
            return !bindings.iter().all(|binding| is_literal(&binding.set));
        }
        if let Some((intrinsic, _)) = Intrinsic::of(e) {
            use Intrinsic as I;
            return matches!(
                intrinsic,
                I::Fold
                    | I::MergeSort
                    | I::SetToSeq
                    | I::FlattenSeq
                    | I::ToBag
                    | I::LongestCommonPrefix
                    | I::KSubset
                    | I::FromPairs
            );
        }
        match builtin(e) {
            Some((Op::Union | Op::Intersection | Op::Difference | Op::SubsetEq, sets)) => {
                !sets.iter().any(is_literal)
            }
            Some((Op::Merge | Op::BagPlus | Op::BagMinus, functions)) => {
                !functions.iter().any(|function| {
                    matches!(function.kind, ExprKind::Function(..) | ExprKind::Record(_))
                        || matches!(builtin(function), Some((Op::Single | Op::SetToBag, _)))
                })
            }
            Some((Op::SetToBag | Op::ToString, [value])) => {
                !is_literal(value) && !self.ty(value).is_copy()
            }
            Some((op, _)) => matches!(
                op,
                Op::IsABag
                    | Op::BagSubsetEq
                    | Op::SubBag
                    | Op::Permutations
                    | Op::BigUnion
                    | Op::SelectSeq
                    | Op::SortSeq
                    | Op::BagCardinality
                    | Op::BagOfAll
                    | Op::BagUnion
            ),
            None => false,
        }
    }

    /// Returns `true` if `e` is pure and cannot fail, apart from comparisons of different kinds of values and from the
    /// arguments of the enclosing operator.
    pub(super) fn is_total(&self, e: &Expr) -> bool {
        self.is_total_in(e, &[])
    }

    /// Returns `true` if `e` uses a parameter of an operator, whose lazy argument can fail.
    pub(super) fn uses_argument(&self, e: &Expr) -> bool {
        let arguments = self.arguments.borrow();
        e.any(&mut |e| matches!(e.kind, ExprKind::Bound(name) | ExprKind::CallBound(name, _) if arguments.contains(&name)))
    }

    /// Returns `true` if `e` always evaluates the lazy arguments that it uses.
    pub(super) fn evaluates_arguments(&self, e: &Expr) -> bool {
        let strictness = Strictness::default();
        !e.any(&mut |part| match part.kind {
            ExprKind::Bound(name) | ExprKind::CallBound(name, _) => {
                self.arguments.borrow().contains(&name) && !strictness.always_uses(e, name)
            }
            _ => false,
        })
    }

    /// Returns `true` if `e` is total for every caller, so that a rewrite may skip it or evaluate it early.
    pub(super) fn is_infallible(&self, e: &Expr) -> bool {
        self.is_total(e) && !self.uses_argument(e)
    }

    /// Decides [`is_total`](Self::is_total) inside `loops`, each of which is a name with its set.
    pub(super) fn is_total_in(&self, e: &Expr, loops: &[(BoundId, &Expr)]) -> bool {
        if !self.is_total_node(e, loops) {
            return false;
        }
        match as_simple_loop(e) {
            Some((name, set, body)) => {
                self.is_total_in(set, loops)
                    && self.is_total_in(body, &[loops, &[(name, set)]].concat())
            }
            None => children(e)
                .into_iter()
                .all(|child| self.is_total_in(child, loops)),
        }
    }

    /// Returns `true` if the node `e` cannot fail unless an operand does.
    fn is_total_node(&self, e: &Expr, loops: &[(BoundId, &Expr)]) -> bool {
        use ExprKind as K;

        let all_are =
            |test: fn(&Type) -> bool| children(e).into_iter().all(|child| test(&self.ty(child)));
        let is_set = |ty: &Type| matches!(ty, Type::Set(_));
        match &e.kind {
            K::Bool(_) | K::Int(_) | K::Str(_) | K::ModelValue(_) | K::SelfId | K::Constant(_) => {
                true
            }
            K::MappedVariable
            | K::MappedValue
            | K::Tuple(_)
            | K::Set(_)
            | K::Record(_)
            | K::Let(..) => true,
            K::Variable(_) => !(self.may_be_unassigned)(e),
            K::Bound(name) => {
                !(self.may_be_unassigned)(e) && !self.fallible.borrow().contains(name)
            }
            K::Call(..) | K::CallBound(..) => {
                self.summary(e).is_some_and(|summary| summary.is_total)
            }
            K::And(_) | K::Or(_) => all_are(|ty| *ty == Type::Bool),
            K::If(condition, ..) => self.ty(condition) == Type::Bool,
            K::RecordSet(_) | K::FunctionSet(..) => all_are(is_set),
            K::Field(record, field) => {
                matches!(self.ty(record), Type::Record(id) if self.written.types.records[id].always_has_field(field))
            }
            K::Index(whole, key) => match (self.ty(whole), &key.kind) {
                (Type::Tuple(items), K::Int(position)) => {
                    (1..=items.len() as i64).contains(position)
                }
                _ => loops
                    .iter()
                    .any(|(name, set)| is_name(key, *name) && is_within_domain(set, whole)),
            },
            K::Filter(..) | K::Quantified(..) | K::Map(..) | K::Function(..) => {
                as_simple_loop(e).is_some_and(|(_, set, _)| is_set(&self.ty(set)))
            }
            K::Builtin(op, operands) => match op.id {
                Op::Equal
                | Op::NotEqual
                | Op::Single
                | Op::Nat
                | Op::Int
                | Op::String
                | Op::Boolean => true,
                Op::Not | Op::Implies | Op::Equivalent => all_are(|ty| *ty == Type::Bool),
                Op::Less | Op::LessEqual | Op::Greater | Op::GreaterEqual | Op::Range => {
                    all_are(|ty| *ty == Type::Int)
                }
                Op::Div | Op::Mod => {
                    all_are(|ty| *ty == Type::Int) && matches!(operands[1].kind, K::Int(1..))
                }
                Op::Negate => matches!(operands[0].kind, K::Int(_)),
                Op::In | Op::NotIn => is_set(&self.ty(&operands[1])),
                Op::Union | Op::Intersection | Op::Difference | Op::SubsetEq | Op::Cardinality => {
                    all_are(is_set)
                }
                Op::Product | Op::PowerSet | Op::Seq => all_are(is_set),
                Op::Domain => all_are(|ty| matches!(ty, Type::Seq(_) | Type::Function(..))),
                Op::Len => all_are(|ty| matches!(ty, Type::Seq(_))),
                _ => match Intrinsic::of(e) {
                    Some((Intrinsic::Cast, [value])) => self.holds(&self.ty(e), &self.ty(value)),
                    other => matches!(
                        other,
                        Some((
                            Intrinsic::Has
                                | Intrinsic::HasFields
                                | Intrinsic::Either
                                | Intrinsic::Try,
                            _
                        ))
                    ),
                },
            },
            _ => false,
        }
    }

    /// Returns `true` if `predicate` cannot fail for any `name` in `set` once it has held for one. A search can then stop
    /// at its first match without hiding a failure.
    pub(super) fn is_total_after_match(&self, predicate: &Expr, name: BoundId, set: &Expr) -> bool {
        conjuncts(predicate).into_iter().all(|conjunct| {
            self.fails_uniformly(conjunct, name, set) && self.evaluates_arguments(conjunct)
        })
    }

    /// Returns `true` if `e` fails either for every `name` in `set` or for none.
    pub(super) fn fails_uniformly(&self, e: &Expr, name: BoundId, set: &Expr) -> bool {
        let loops = [(name, set)];
        if !mentions(e, name) {
            return self.is_pure(e);
        }

        let is_strict = builtin(e).is_some_and(|(op, _)| op != Op::Implies);
        self.is_total_in(e, &loops)
            || is_strict
                && self.is_total_node(e, &loops)
                && children(e)
                    .into_iter()
                    .all(|operand| self.fails_uniformly(operand, name, set))
    }
}
