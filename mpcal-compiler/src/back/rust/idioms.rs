//! Idioms of TLA+ that the back end translates directly: a function with one entry, and constant collections.

use std::collections::HashSet;

use proc_macro2::{Ident, TokenStream};
use quote::quote;

use super::Emitter;
use super::analysis::uses::is_pure;
use super::code::{Code, Scope, ValueCategory};
use super::expression::{Rust, rust};
use super::methods::Members;
use super::names::ident;
use super::output::EmittedOperator;
use crate::base::fresh_name::fresh_snake_name;
use crate::base::operators::Op;
use crate::ir::resolved::{Binding, Expr, ExprKind, OperatorId};
use crate::ir::types::Type;
use crate::middle::plan::terms::node_count;

/// The maximum number of expression nodes in a named range whose bounds are repeated at each membership test.
const MAX_RANGE_NODES: usize = 16;

impl Emitter<'_> {
    /// Generates `[x \in {key} |-> value]` like `key :> value` if `value` does not use `x`. Returns `None` for any other
    /// function.
    ///
    /// Operators keep the general form, because it determines that their public methods return `Eval`.
    pub(super) fn single_entry(
        &self,
        bindings: &[Binding],
        value: &Expr,
        ty: &Type,
        s: &Scope,
    ) -> Option<Code> {
        let ([binding], Type::Function(k, v)) = (bindings, ty) else {
            return None;
        };
        let ([x], ExprKind::Set(keys)) = (&binding.names[..], &binding.set.kind) else {
            return None;
        };
        let [key] = &keys[..] else { return None };
        let uses_key = value.any(&mut |e| matches!(e.kind, ExprKind::Bound(b) if b == *x));
        if self.flags.unoptimized || s.members.is_none() || binding.tuple || uses_key {
            return None;
        }
        let key = self.by_ref(key, k, s);
        let value = self.by_ref(value, v, s);
        Some(Code::owned(rust!(rt::single(#key, #value)), ty.clone()))
    }

    /// Returns the bounds of the operator `id` if it is a short range without parameters, like `Servers == 1..N`.
    pub(super) fn range_of(&self, id: OperatorId) -> Option<&[Expr]> {
        let definition = &self.model.operators[id.index()];
        let ExprKind::Builtin(op, bounds) = &definition.body.kind else {
            return None;
        };
        let is_short =
            definition.parameters.is_empty() && node_count(&definition.body) <= MAX_RANGE_NODES;
        (op.id == Op::Range && is_short && !definition.recursive && !self.flags.unoptimized)
            .then_some(bounds)
    }

    /// Generates `x \in set` as two comparisons if `set` names a range.
    pub(super) fn named_range_membership(&self, x: &Expr, set: &Expr, s: &Scope) -> Option<Rust> {
        let ExprKind::Call(id, _) = set.kind else {
            return None;
        };
        let bounds = self.range_of(id).filter(|_| self.type_of(x) == Type::Int)?;
        // The operator remains a public method of `Constants`.
        self.operator(id);
        let inner = s.for_inlining();
        let [low, high] = [0, 1].map(|n| self.owned(&bounds[n], &Type::Int, &inner));
        let x = self.by_ref(x, &Type::Int, s);
        Some(rust!((#low..=#high).contains(#x)))
    }

    /// Generates a use of the operator `id` as a read of a field of the archetype, if the operator is a constant collection.
    /// The field builds the set on first use.
    pub(super) fn constant_set(&self, id: OperatorId, s: &Scope) -> Option<Code> {
        let members = s.members.as_ref()?;
        let definition = &self.model.operators[id.index()];
        let ty = self.type_of(&definition.body);
        let is_table =
            matches!(ty, Type::Seq(_) | Type::Function(..)) && node_count(&definition.body) > 1;
        let is_set = (matches!(ty, Type::Set(_)) || is_table)
            && definition.parameters.is_empty()
            && !definition.recursive;
        let is_name = matches!(definition.body.kind, ExprKind::Constant(_));
        if self.flags.unoptimized
            || !is_set
            || is_name
            || !is_pure(self.model, &definition.body, &mut HashSet::new())
        {
            return None;
        }
        let EmittedOperator::Method(_, fails) = self.operator(id) else {
            return None;
        };
        if !members.borrow().sets.contains(&id) {
            members.borrow_mut().sets.push(id);
        }
        let field = self.set_field(id);
        let set = if fails {
            rust!(self.#field.try_get()).tried()
        } else {
            rust!(self.#field.get())
        };
        Some(Code::new(set, ValueCategory::Ref, ty))
    }

    /// Generates the declaration and the initializer of the field for each constant set that an archetype uses.
    pub(super) fn set_fields(&self, members: &Members) -> (Vec<TokenStream>, Vec<TokenStream>) {
        let field = |id: &OperatorId| {
            let definition = &self.model.operators[id.index()];
            let field = self.set_field(*id);
            let method = self.operator_name(&definition.name);
            let set = self.rust_type(&self.type_of(&definition.body));
            let fails = matches!(self.operator(*id), EmittedOperator::Method(_, true));
            let value = if fails { quote!(rt::Eval<#set>) } else { set };
            (
                quote!(#field: rt::Memo<Constants, #value>),
                quote!(#field: rt::Memo::new(constants, Constants::#method)),
            )
        };
        members.sets.iter().map(field).unzip()
    }

    /// Returns the name of the field for a constant set, which differs from the archetype's other fields.
    fn set_field(&self, id: OperatorId) -> Ident {
        let name = self.names.operator(&self.model.operators[id.index()].name);
        let is_field = |name: &str| {
            ["constants", "id", "state"].contains(&name)
                || self.names.parameters.values().any(|p| p.field == name)
        };
        if !is_field(&name) {
            return ident(&name);
        }
        let is_operator = |name: &str| {
            self.model
                .operators
                .iter()
                .any(|o| self.names.operator(&o.name) == name)
        };
        ident(&fresh_snake_name(&format!("{name}_set"), |name| {
            !is_field(name) && !is_operator(name)
        }))
    }
}
