//! Peephole optimizations for TLA+ idioms that insert, remove or look up entries of a function.
//!
//! Translated literally, these idioms would build an intermediate function or set, or look up the same key twice. The
//! generating methods return `None` if an expression does not match their idiom.

use super::Emitter;
use super::analysis::uses::{is_same_place, match_key_removal};
use super::code::{Code, Scope, ValueCategory};
use super::expression::{Precedence, Rust, rust};
use crate::base::operators::Op;
use crate::ir::resolved::{Binding, Expr, ExprKind};
use crate::ir::types::Type;

impl Emitter<'_> {
    /// Generates `key :> value @@ f` as an insertion into `f`, or returns `None` if `entry` is not `key :> value` or
    /// `ty` is not a function type.
    pub(super) fn with_entry(&self, entry: &Expr, f: &Expr, ty: &Type, s: &Scope) -> Option<Code> {
        let (ExprKind::Builtin(op, entry), Type::Function(k, v)) = (&entry.kind, ty) else {
            return None;
        };
        if op.id != Op::Single {
            return None;
        }
        let key = self.owned(&entry[0], k, s);
        let value = self.owned(&entry[1], v, s);
        let f = self.owned(f, ty, s);
        Some(Code::owned(
            rust!(rt::with_entry(#key, #value, #f)),
            ty.clone(),
        ))
    }

    /// Generates `[key \in DOMAIN f \ keys |-> f[key]]` as a removal of `keys` that does not visit the other entries.
    /// Returns `None` for any other function constructor.
    pub(super) fn without_entries(
        &self,
        bindings: &[Binding],
        body: &Expr,
        ty: &Type,
        s: &Scope,
    ) -> Option<Code> {
        let ((f, keys), Type::Function(k, _)) = (match_key_removal(bindings, body)?, ty) else {
            return None;
        };
        if self.type_of(f) != *ty {
            return None;
        }
        let f = self.owned(f, ty, s);
        Some(Code::owned(self.without_keys(&f, keys, k, s), ty.clone()))
    }

    /// Generates the removal of the set `keys` from the owned `function`.
    pub(super) fn without_keys(
        &self,
        function: &Rust,
        keys: &Expr,
        key_type: &Type,
        s: &Scope,
    ) -> Rust {
        if let Some(key) = self.only_element(keys, key_type, s) {
            return rust!(rt::without_key(#function, #key));
        }
        let keys = self.by_ref(keys, &Type::Set(key_type.clone().into()), s);
        rust!(rt::without(#function, #keys))
    }

    /// Generates `set \ {element}`, whose type is `ty`. Returns `None` for any other operation.
    pub(super) fn without_element(
        &self,
        op: Op,
        operands: &[Expr],
        ty: &Type,
        s: &Scope,
    ) -> Option<Code> {
        let (Op::Difference, [set, removed], Type::Set(element)) = (op, operands, ty) else {
            return None;
        };
        let element = self.only_element(removed, element, s)?;
        let set = self.by_ref(set, ty, s);
        Some(Code::owned(
            rust!(rt::without_element(#set, #element)),
            ty.clone(),
        ))
    }

    /// Generates a reference to `x` as a `ty`, if `set` is `{x}`.
    fn only_element(&self, set: &Expr, ty: &Type, s: &Scope) -> Option<Rust> {
        let ExprKind::Set(items) = &set.kind else {
            return None;
        };
        (items.len() == 1 && !self.is_for_signatures).then(|| self.by_ref(&items[0], ty, s))
    }

    /// Generates `IF key \in DOMAIN f THEN f[key] ELSE
    /// other`, or the equivalent `CASE` arm, as a single lookup. Returns `None` for any other conditional.
    pub(super) fn entry_or(
        &self,
        condition: &Expr,
        found: &Expr,
        other: impl FnOnce() -> Rust,
        ty: &Type,
        s: &Scope,
    ) -> Option<Rust> {
        let (ExprKind::Builtin(is_in, sides), ExprKind::Index(f, key)) =
            (&condition.kind, &found.kind)
        else {
            return None;
        };
        let ExprKind::Builtin(domain, of) = &sides.get(1)?.kind else {
            return None;
        };
        let is_lookup = is_in.id == Op::In
            && domain.id == Op::Domain
            && is_same_place(&sides[0], key)
            && is_same_place(&of[0], f);
        let function = if is_lookup {
            self.code(f, None, s)
        } else {
            return None;
        };
        let Type::Function(k, v) = function.ty.clone() else {
            return None;
        };
        let has_value = self.code(key, None, s).slot.is_none() && function.slot.is_none();
        if !has_value || *k != self.type_of(key) || matches!(*k, Type::Value | Type::Kinds(..)) {
            return None;
        }
        let function = function.into_receiver();
        let key = self.by_ref(key, &k, s);
        let tested = &self.temporaries.tested;
        let found = self
            .coerce(Code::new(rust!(#tested), ValueCategory::Ref, *v), ty)
            .into_owned();
        let other = other();
        let lookup = rust!(match #function.get(#key) { Some(#tested) => #found, None => #other });
        Some(lookup.at(Precedence::Block))
    }
}
