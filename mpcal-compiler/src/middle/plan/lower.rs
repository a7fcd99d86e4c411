//! The last phase: selects an index for each loop, and a representation for each operation on stored collections.

use super::build::set_of;
use super::membership::Mismatch;
use super::sets::is_composite;
use super::terms::{as_filter, as_image, as_loop_mut, as_simple_loop, builtin, is_path};
use super::{Intrinsic, Planner};
use crate::base::operators::Op;
use crate::ir::evaluation::is_streamed;
use crate::ir::resolved::{Expr, ExprKind};
use crate::ir::types::Type;
use crate::syntax::ast::Quantifier;

impl Planner<'_> {
    pub(super) fn lower(&self, e: &mut Expr) {
        let outer_span = self.span.replace(e.span);
        while let Some(search) = self.search(e).or_else(|| self.replacement(e)) {
            *e = search;
        }

        match &mut e.kind {
            ExprKind::Builtin(op, operands) if matches!(op.id, Op::In | Op::NotIn) => {
                self.lower(&mut operands[0]);
                self.lower_tested(&mut operands[1]);
            }
            ExprKind::Let(definitions, body) => {
                for definition in definitions {
                    self.enter_definition(definition);
                    self.rewrite_definition(definition, Self::lower);
                    if definition.parameters.is_empty() {
                        self.types.borrow_mut().bounds[definition.bound.index()] =
                            self.ty(&definition.body);
                    }
                }
                self.lower(body);
            }
            _ => e.each_child_mut(&mut |child| self.lower(child)),
        }

        let lowered = self
            .removal(e)
            .or_else(|| self.narrowed(e))
            .or_else(|| self.set_operation(e))
            .or_else(|| self.coerced(e));
        if let Some(lowered) = lowered {
            *e = lowered;
        }
        self.span.set(outer_span);
    }

    /// Lowers the set of a membership test, whose form the back end follows.
    fn lower_tested(&self, set: &mut Expr) {
        if is_composite(set) || matches!(set.kind, ExprKind::Filter(..)) {
            set.each_child_mut(&mut |operand| self.lower_tested(operand));
        } else {
            self.lower(set);
        }
    }

    /// Rewrites `e` as a search. Inside a loop, a set that is built once is better, so these rules follow `hoist`.
    fn search(&self, e: &Expr) -> Option<Expr> {
        if let Some(guarded) = self.with_evaluated_key(e) {
            return Some(guarded);
        }
        if let Some(indexable) = self.built_minima(e).or_else(|| self.with_outer_fallback(e)) {
            return Some(indexable);
        }
        if let ExprKind::Choose(..) = e.kind {
            let (name, set, predicate) = as_simple_loop(e)?;
            return self.ordered_extremum(name, set, predicate);
        }
        if let Some((Op::Cardinality, [filter])) = builtin(e) {
            return self.count_by_complement(filter);
        }

        let (op @ (Op::In | Op::NotIn), [element, set]) = builtin(e)? else {
            return None;
        };
        let ty = self.element_type(set)?;
        let is_family = matches!(builtin(set), Some((Op::BigUnion, _)));
        if !(is_family || as_image(set).is_some())
            || !self.is_comparable(&ty)
            || !self.fits(element, &ty)
        {
            return None;
        }
        if (self.may_be_unassigned)(element) || !self.is_pure(e) {
            return None;
        }

        let mut definitions = Vec::new();
        let mut element = self.cast(element.clone(), &ty);
        self.pin_value(&mut element, "element", &mut definitions);
        let found = match builtin(set) {
            Some((_, [family])) => {
                let part = self.declare("part", self.element_type(family)?);
                let test = self.lookup(element, self.name(part), Mismatch::IsAbsent);
                self.plan_quantifier(Quantifier::Exists, part, family.clone(), &test)
            }
            _ => {
                let image = self.declare("image", ty);
                let test = self.test(self.name(image), Op::Equal, element);
                self.plan_quantifier(Quantifier::Exists, image, set.clone(), &test)
            }
        };
        Some(self.let_in(definitions, self.not_if(op == Op::NotIn, found)))
    }

    /// Counts the elements of a filter that rejects only a range, by counting that range.
    fn count_by_complement(&self, filter: &Expr) -> Option<Expr> {
        let (name, set, predicate) = as_filter(filter)?;
        let rejection = self.not(predicate);
        if !self.is_view(set)
            || !self.is_cheap(set)
            || self.candidates(name, set, predicate).is_some()
        {
            return None;
        }
        self.candidates(name, set, &rejection)?;

        let rejected = self.cardinality(self.filter(name, set.clone(), rejection));
        Some(self.infix(self.cardinality(set.clone()), Op::Minus, rejected))
    }

    /// Rewrites a filter of a stored set that rejects only a range as the removal of that range.
    fn removal(&self, e: &Expr) -> Option<Expr> {
        let (name, set, predicate) = as_filter(e).filter(|(_, set, _)| is_path(set))?;
        let rejection = self.not(predicate);
        let dropped = self.candidates(name, set, &rejection)?;
        let rejected = self.narrowed(&self.filter(name, set.clone(), rejection))?;
        let removal = self.infix(set.clone(), Op::Difference, rejected);

        let Some(kept) = self.candidates(name, set, predicate) else {
            return Some(removal);
        };
        let copy = self.narrowed(e)?;
        Some(self.smaller_side((kept, copy), (dropped, removal)))
    }

    /// Limits a loop to the elements that can affect its result.
    fn narrowed(&self, e: &Expr) -> Option<Expr> {
        let (name, set, predicate) = as_simple_loop(e)?;
        let deciding = match e.kind {
            ExprKind::Map(..) | ExprKind::Function(..) => return None,
            ExprKind::Quantified(Quantifier::ForAll, ..) => self.not(predicate),
            _ => predicate.clone(),
        };
        if is_streamed(set) && matches!(e.kind, ExprKind::Quantified(..) | ExprKind::Choose(..)) {
            return self.narrowed_stream(e, &deciding);
        }

        let source = match Intrinsic::of(set) {
            Some((Intrinsic::Reversed, [ascending])) => {
                let range = self.candidates(name, ascending, &deciding)?;
                self.intrinsic(Intrinsic::Reversed, vec![range], self.ty(set))
            }
            _ => self.candidates(name, set, &deciding)?,
        };

        // A filter that only lists its elements needs no further test.
        if let (ExprKind::Filter(..), Some((Intrinsic::Try, [listed, _]))) =
            (&e.kind, Intrinsic::of(&source))
        {
            let is_exact = matches!(Intrinsic::of(listed), Some((Intrinsic::Common, _)));
            if builtin(predicate).is_some_and(|(op, _)| matches!(op, Op::Equal | Op::In))
                && is_exact
            {
                return Some(self.or_else(listed.clone(), e.clone()));
            }
        }

        let mut narrowed = e.clone();
        *as_loop_mut(&mut narrowed)?.0[0].set = source;
        self.unless_vacuous(e, &deciding, narrowed)
    }

    /// Returns `narrowed`, which stands for the loop `e`, behind the [preconditions](Self::preconditions) of `deciding`.
    pub(super) fn unless_vacuous(&self, e: &Expr, deciding: &Expr, narrowed: Expr) -> Option<Expr> {
        let (name, set, _) = as_simple_loop(e)?;
        let conditions = self.preconditions(name, set, deciding);
        let vacuous = match e.kind {
            _ if conditions.is_empty() => return Some(narrowed),
            ExprKind::Quantified(quantifier, ..) => self.boolean(quantifier == Quantifier::ForAll),
            ExprKind::Filter(..) => {
                self.node(ExprKind::Set(Vec::new()), set_of(self.bound_type(name)))
            }
            _ => return Some(narrowed),
        };

        // The set is evaluated even if no element can match. A condition that fails is left to the loop.
        let mut definitions = Vec::new();
        if self.is_total(set) {
            self.check_arguments(set, &mut definitions);
        } else {
            self.pin_built(&mut self.copy(set), &mut definitions);
        }
        let may_match = self.or_else(self.and(conditions), self.boolean(true));
        Some(self.branch(may_match, narrowed, self.let_in(definitions, vacuous)))
    }

    /// Limits the search `e` to the elements for which `deciding` can hold, without building its set, which may be huge.
    fn narrowed_stream(&self, e: &Expr, deciding: &Expr) -> Option<Expr> {
        let (name, set, _) = as_simple_loop(e).filter(|_| self.is_pure(e))?;
        let mut narrowed = e.clone();
        *as_loop_mut(&mut narrowed)?.0[0].set = self.stream_candidates(name, set, deciding)?;

        // The candidates may fail at an operand that the written search never reaches.
        Some(self.or_else(narrowed, e.clone()))
    }

    /// Lowers an intersection or difference whose operands are views or differ in type.
    fn set_operation(&self, e: &Expr) -> Option<Expr> {
        let (op @ (Op::Intersection | Op::Difference), [left, right]) = builtin(e)? else {
            return None;
        };
        let element = self.element_type(left)?;
        let is_stored = !self.is_view(right) && (op == Op::Difference || !self.is_view(left));
        if self.element_type(right)? == element && is_stored {
            return None;
        }

        let ty = Type::Set(element.into());
        let common =
            |left| self.intrinsic(Intrinsic::Common, vec![left, right.clone()], ty.clone());
        if op == Op::Intersection {
            return Some(common(left.clone()));
        }
        if matches!(right.kind, ExprKind::Set(_)) && self.fits(right, &ty) {
            return Some(self.infix(left.clone(), op, self.cast(right.clone(), &ty)));
        }

        let mut definitions = Vec::new();
        let left = if is_path(left) {
            left.clone()
        } else {
            self.define("operand", left.clone(), &mut definitions)
        };
        Some(self.let_in(definitions, self.infix(left.clone(), op, common(left))))
    }
}
