//! Coercions that convert an element instead of its collection.
//!
//! The back end converts the operands of a built-in operator to a common type, which is `Value` if they differ. The
//! planner therefore casts the smaller operand to the type of the stored one.

use super::build::{function_of, record_type, set_of};
use super::terms::{as_loop_mut, as_simple_loop, builtin, children};
use super::{Intrinsic, Planner};
use crate::base::operators::Op;
use crate::ir::resolved::{BoundId, Expr, ExprKind, PathStep};
use crate::ir::types::{Tag, Type};

impl Planner<'_> {
    /// Returns `true` if every value of type `narrow` converts to `wide`.
    pub(super) fn holds(&self, wide: &Type, narrow: &Type) -> bool {
        let holds_tags = |id: &usize| {
            self.written.types.enums[*id]
                .tags
                .iter()
                .all(|(tag, _)| self.holds_tag(wide, tag))
        };
        match (wide, narrow) {
            _ if wide == narrow => true,
            (Type::Value, _) => true,
            (_, Type::Enum(id)) => holds_tags(id),
            (_, Type::Optional(id, payload)) => holds_tags(id) && self.holds(wide, payload),
            (_, Type::Kinds(_, kinds)) => kinds.iter().all(|kind| self.holds(wide, kind)),
            (Type::Optional(_, payload), _) => self.holds(payload, narrow),
            (Type::Kinds(_, kinds), _) => Type::find_same_kind(kinds, narrow)
                .is_some_and(|(_, kind)| self.holds(kind, narrow)),
            (Type::Set(wide), Type::Set(narrow)) | (Type::Seq(wide), Type::Seq(narrow)) => {
                self.holds(wide, narrow)
            }
            (Type::Seq(wide), Type::Tuple(items)) => {
                items.iter().all(|item| self.holds(wide, item))
            }
            (Type::Tuple(wide), Type::Tuple(narrow)) => {
                wide.len() == narrow.len()
                    && wide
                        .iter()
                        .zip(narrow)
                        .all(|(wide, narrow)| self.holds(wide, narrow))
            }
            (Type::Function(key, value), Type::Function(narrow_key, narrow_value)) => {
                self.holds(key, narrow_key) && self.holds(value, narrow_value)
            }
            (Type::Function(key, value), Type::Seq(item)) => {
                self.holds(key, &Type::Int) && self.holds(value, item)
            }
            _ => false,
        }
    }

    fn holds_tag(&self, ty: &Type, tag: &Tag) -> bool {
        let lists = |id: &usize| {
            self.written.types.enums[*id]
                .tags
                .iter()
                .any(|(listed, _)| listed == tag)
        };
        match (ty, tag) {
            (Type::Value, _) | (Type::Str, Tag::Str(_)) | (Type::Atom, Tag::Model(_)) => true,
            (Type::Enum(id), _) => lists(id),
            (Type::Optional(id, payload), _) => lists(id) || self.holds_tag(payload, tag),
            (Type::Kinds(_, kinds), _) => kinds.iter().any(|kind| self.holds_tag(kind, tag)),
            _ => false,
        }
    }

    /// Returns `true` if the value of `e` converts to `ty`. A literal may fit where its type does not.
    pub(super) fn fits(&self, e: &Expr, ty: &Type) -> bool {
        let model = &self.written.model;
        let tag = match (&e.kind, ty) {
            (ExprKind::Set(items), Type::Set(element))
            | (ExprKind::Tuple(items), Type::Seq(element)) => {
                return items.iter().all(|item| self.fits(item, element));
            }
            (ExprKind::Builtin(op, entry), Type::Function(key, value)) if op.id == Op::Single => {
                return self.fits(&entry[0], key) && self.fits(&entry[1], value);
            }
            (ExprKind::Str(text), _) => Some(Tag::Str(*text)),
            (ExprKind::ModelValue(name), _) => Some(Tag::Model(*name)),
            (ExprKind::Call(id, _), _) => model.tag_of(*id),
            (ExprKind::Constant(id), _) => model.constant_tag(*id),
            _ => None,
        };
        tag.map_or_else(
            || self.holds(ty, &self.ty(e)),
            |tag| self.holds_tag(ty, &tag),
        )
    }

    /// Returns `e` in the type `ty`. A constructor is built in that type, and anything else is converted.
    pub(super) fn cast(&self, e: Expr, ty: &Type) -> Expr {
        if self.ty(&e) == *ty {
            return e;
        }
        match (&e.kind, builtin(&e), ty) {
            (ExprKind::If(..) | ExprKind::Case(..) | ExprKind::Let(..), ..)
            | (ExprKind::Set(_) | ExprKind::Map(..), _, Type::Set(_))
            | (ExprKind::Tuple(_), _, Type::Seq(_)) => self.retyped(e, ty.clone()),
            (_, Some((Op::Single, [key, value])), Type::Function(key_type, value_type)) => {
                let entry = vec![
                    self.cast(key.clone(), key_type),
                    self.cast(value.clone(), value_type),
                ];
                self.apply(Op::Single, entry, ty.clone())
            }
            (_, Some((Op::SetToBag, [set])), Type::Function(key, count))
                if **count == Type::Int =>
            {
                self.apply(
                    Op::SetToBag,
                    vec![self.cast(set.clone(), &Type::Set(key.clone()))],
                    ty.clone(),
                )
            }
            (ExprKind::Function(..), _, Type::Function(key, _))
                if self
                    .entry_types(&e)
                    .is_some_and(|(known, _)| known == **key) =>
            {
                self.retyped(e, ty.clone())
            }
            _ => self.intrinsic(Intrinsic::Cast, vec![e], ty.clone()),
        }
    }

    /// Returns the type of an operand that can hold all `operands`. It prefers an operand that is not a literal.
    fn common_type(&self, operands: &[&Expr]) -> Option<Type> {
        let is_literal = |e: &Expr| {
            matches!(e.kind, ExprKind::Set(_) | ExprKind::Tuple(_))
                || matches!(builtin(e), Some((Op::Single, _)))
        };
        let mut preferred = operands.to_vec();
        preferred.sort_by_key(|operand| is_literal(operand));
        let mut types = preferred.into_iter().map(|operand| self.ty(operand));
        types.find(|ty| operands.iter().all(|operand| self.fits(operand, ty)))
    }

    /// Casts the operands of a built-in operator to one collection type, or returns `None` if they agree.
    pub(super) fn coerced(&self, e: &Expr) -> Option<Expr> {
        let (op, [left, right]) = builtin(e)? else {
            return None;
        };
        let apply = |left_type: &Type, right_type: &Type, result: Type| {
            let operands = vec![
                self.cast(left.clone(), left_type),
                self.cast(right.clone(), right_type),
            ];
            Some(self.apply(op, operands, result))
        };

        match op {
            Op::Union | Op::Concat | Op::Merge | Op::BagPlus | Op::BagMinus
                if self.payload_type(left) != self.payload_type(right) =>
            {
                let is_operand = |ty: &Type| match op {
                    Op::Union => matches!(ty, Type::Set(_)),
                    Op::Concat => matches!(ty, Type::Seq(_)),
                    _ => matches!(ty, Type::Function(..)),
                };

                // The result of a difference need not hold its second operand.
                let inferred = (op != Op::BagMinus).then(|| self.ty(e));
                let ty = self
                    .common_type(&[left, right])
                    .into_iter()
                    .chain(inferred)
                    .find(is_operand)?;
                apply(&ty, &ty, ty.clone())
            }
            Op::Append => {
                let ty = self.payload_type(left);
                let Type::Seq(item) = &ty else { return None };
                let is_held = self.fits(right, item) || self.ty(e) == ty;
                (is_held && self.ty(right) != **item).then(|| apply(&ty, item, ty.clone()))?
            }
            Op::CopiesIn | Op::BagIn => {
                let (key, _) = self
                    .entry_types(right)
                    .filter(|(key, _)| *key != self.ty(left))?;
                let lookup = apply(&key, &self.ty(right), self.ty(e))?;
                if self.fits(left, &key) {
                    return Some(lookup);
                }
                let is_present = self.intrinsic(
                    Intrinsic::Has,
                    vec![left.clone(), self.domain(right)?],
                    Type::Bool,
                );
                let absent = if op == Op::BagIn {
                    self.boolean(false)
                } else {
                    self.integer(0)
                };
                self.is_cheap(e)
                    .then(|| self.branch(is_present, lookup, absent))
            }
            _ => None,
        }
    }

    /// Rewrites `(IF c THEN f ELSE g)[key]` as `IF c THEN f[key] ELSE g[key]` if a branch would be converted.
    pub(super) fn index_branches(&self, function: &Expr, key: &Expr, ty: &Type) -> Option<Expr> {
        let ExprKind::If(condition, then, otherwise) = &function.kind else {
            return None;
        };
        if self.payload_type(then) == self.payload_type(otherwise) || !self.is_cheap(key) {
            return None;
        }

        let lookup = |branch: &Expr| {
            let (_, value) = self.entry_types(branch)?;
            let nested = self.index_branches(branch, key, ty);
            Some(nested.unwrap_or_else(|| self.cast(self.index(branch, self.copy(key), value), ty)))
        };
        Some(self.branch((**condition).clone(), lookup(then)?, lookup(otherwise)?))
    }

    /// Narrows the types in the fresh copy of an operator's body to those of its arguments.
    ///
    /// An operator that is typed once for several collections has their common type, to which each call would convert.
    pub(super) fn narrow_types(&self, e: &mut Expr) {
        let narrow_name = |name: BoundId, ty: Option<Type>| {
            if let Some(ty) = ty.filter(|ty| self.holds(&self.bound_type(name), ty)) {
                self.types.borrow_mut().bounds[name.index()] = ty;
            }
        };
        if let Some((bindings, body)) = as_loop_mut(e) {
            for binding in bindings {
                self.narrow_types(&mut binding.set);
                for name in binding.names.iter().filter(|_| !binding.tuple) {
                    narrow_name(*name, self.element_type(&binding.set));
                }
            }
            self.narrow_types(body);
        } else if let ExprKind::Let(definitions, body) = &mut e.kind {
            for definition in definitions
                .iter_mut()
                .filter(|local| local.parameters.is_empty())
            {
                self.narrow_types(&mut definition.body);
                narrow_name(definition.bound, Some(self.ty(&definition.body)));
            }
            self.narrow_types(body);
        } else {
            e.each_child_mut(&mut |child| self.narrow_types(child));
        }

        if let Some(ty) = self
            .derived_type(e)
            .filter(|ty| self.holds(&self.ty(e), ty))
        {
            record_type(&mut self.types.borrow_mut().exprs, e.id.index(), ty);
        }
    }

    /// Returns the type of `e` that follows from the types of its operands.
    fn derived_type(&self, e: &Expr) -> Option<Type> {
        if let Some((name, _, body)) = as_simple_loop(e) {
            let element = self.bound_type(name);
            return match (&e.kind, self.ty(e)) {
                (ExprKind::Filter(..), _) => Some(set_of(element)),
                (ExprKind::Choose(..), _) => Some(element),
                (ExprKind::Map(..), _) => Some(set_of(self.ty(body))),
                (ExprKind::Function(..), Type::Seq(_)) => Some(Type::Seq(self.ty(body).into())),
                (ExprKind::Function(..), _) => Some(function_of(element, self.ty(body))),
                _ => None,
            };
        }

        let sequence = |e: &Expr| Some(self.ty(e)).filter(|ty| matches!(ty, Type::Seq(_)));
        match (&e.kind, builtin(e)) {
            _ if matches!(Intrinsic::of(e), Some((Intrinsic::ToBag, _))) => {
                Some(function_of(self.entry_types(children(e)[0])?.1, Type::Int))
            }
            (ExprKind::Bound(name), _) => Some(self.bound_type(*name)),
            (ExprKind::Let(_, body), _) => Some(self.ty(body)),
            (ExprKind::If(_, then, otherwise), _) => self.common_type(&[otherwise, then]),
            (ExprKind::Set(_), _) => self.common_type(&children(e)).map(set_of),
            (ExprKind::Index(whole, _), _) => Some(self.entry_types(whole)?.1),
            (ExprKind::Field(record, field), _) => Some(self.ty(&self.field(record, *field)?)),
            (ExprKind::Except(base, updates), _) => {
                let (_, value) = self.entry_types(base)?;
                let mut updates = updates.iter();
                let is_held = updates.all(|update| {
                    matches!(update.path[..], [PathStep::Index(_)])
                        && self.fits(&update.value, &value)
                });
                is_held.then(|| self.ty(base))
            }
            (_, Some((Op::Domain, [function]))) => Some(set_of(self.entry_types(function)?.0)),
            (_, Some((Op::Head, [whole]))) => Some(self.entry_types(whole)?.1),
            (_, Some((Op::Single, [key, value]))) => {
                Some(function_of(self.ty(key), self.ty(value)))
            }
            (_, Some((Op::Tail | Op::SubSeq | Op::SelectSeq, [whole, ..]))) => sequence(whole),
            (_, Some((Op::Difference | Op::Intersection, [left, _]))) => {
                self.element_type(left).map(set_of)
            }
            (_, Some((Op::Append, [whole, item]))) => {
                let (_, item_type) = self.entry_types(whole)?;
                sequence(whole).filter(|_| self.fits(item, &item_type))
            }
            (_, Some((op @ (Op::Union | Op::Concat | Op::Merge), [left, right]))) => {
                let ty = self.common_type(&[left, right])?;
                matches!(
                    (op, &ty),
                    (Op::Union, Type::Set(_))
                        | (Op::Concat, Type::Seq(_))
                        | (Op::Merge, Type::Function(..))
                )
                .then_some(ty)
            }
            _ => None,
        }
    }
}
