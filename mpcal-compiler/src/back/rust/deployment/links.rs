//! Code generation for the default resource of a standard link: its inboxes and its capacity.
//!
//! A node evaluates either only if it has the necessary constants anyway, so that no checker-only constant becomes an
//! argument of `Constants::for_production`.

use std::collections::HashSet;

use proc_macro2::{Ident, TokenStream};
use quote::quote;

use super::{Instance, Slot};
use crate::back::rust::expression::rust;
use crate::back::rust::{Emitter, production};
use crate::ir::resolved::{Expr, ExprKind, Initial};
use crate::ir::storage::inboxes::InboxPattern;
use crate::ir::types::Type;

impl Emitter<'_> {
    /// Generates the method calls that bind a link. `method` opens one without a known capacity.
    pub(super) fn link(
        &self,
        method: &Ident,
        instance: &Instance<'_>,
        slot: &Slot<'_>,
        all: &[Instance<'_>],
    ) -> TokenStream {
        let inboxes = self.inboxes(instance, slot);
        let computed = self.computed_inboxes(instance, slot, all);

        let types = self.link_of(slot, all).0;
        let delivery = slot.delivery();
        match self
            .capacity(slot)
            .map(|capacity| self.owned(capacity, &Type::Int, &instance.scope))
        {
            Some(capacity) => quote!(#inboxes #computed bounded_link::<#types>(|| Ok(#capacity))),
            None => quote!(#inboxes #computed #method::<#types>(#delivery)),
        }
    }

    /// Generates the calls that declare the inboxes of a process that computes an index while it runs.
    fn computed_inboxes(
        &self,
        instance: &Instance<'_>,
        slot: &Slot<'_>,
        all: &[Instance<'_>],
    ) -> Option<TokenStream> {
        let storage = &instance.storage;
        let link = storage.parameter(slot.parameter)?;
        link.computed_inbox(&storage.fixed)?;

        // The only reader of a link has all its inboxes.
        let others = all.iter().map(|other| &other.storage);
        let rival = link
            .global
            .and_then(|global| storage.other_reader(others, global));
        let patterns = rival.and(link.inbox_patterns());
        let calls = patterns.and_then(|patterns| {
            let calls = patterns.iter().map(|it| self.matching(instance, it));
            calls.collect::<Option<Vec<_>>>()
        });
        let Some(mut calls) = calls else {
            let claim = rival.map(|_| quote!(all_inboxes().));
            return Some(quote!(anywhere().#claim));
        };

        let mut seen = HashSet::new();
        calls.retain(|call| seen.insert(call.to_string()));

        // If no other process computes an index, this one also hosts the inboxes that have no reader, as in 0.1.4.
        Some(quote!(anywhere().#(#calls.)*))
    }

    /// Generates the call that declares the inboxes of `pattern`. Returns `None` if it mentions a variable that may be
    /// unassigned.
    fn matching(&self, instance: &Instance<'_>, pattern: &InboxPattern<'_>) -> Option<TokenStream> {
        let value = self.pattern_value(instance, pattern)?;
        Some(match pattern {
            InboxPattern::Index(_) => quote!(try_at(#value)),
            InboxPattern::Tuple(_) => quote!(matching(#value)),
        })
    }

    /// Generates a closure that evaluates the index or the components of `pattern`, if all its variables are known.
    pub(super) fn pattern_value(
        &self,
        instance: &Instance<'_>,
        pattern: &InboxPattern<'_>,
    ) -> Option<TokenStream> {
        let scope = &instance.scope;
        let dynamic = |e: &Expr| {
            let is_known = e.variables().iter().all(|id| scope.names.contains_key(id));
            is_known.then(|| {
                let t = self.type_of(e);
                let rust_type = self.rust_type(&t);
                let value = self.by_ref(e, &t, scope);
                rust!(<#rust_type as rt::Data>::to_value(#value))
            })
        };

        match pattern {
            InboxPattern::Index(e) => {
                let index = dynamic(e)?;
                Some(quote!(|| Ok(#index)))
            }
            InboxPattern::Tuple(parts) => {
                let component = |part: &Option<&Expr>| match part {
                    Some(e) => dynamic(e).map(|value| quote!(Some(#value))),
                    None => Some(quote!(None)),
                };
                let components: Vec<_> = parts.iter().map(component).collect::<Option<_>>()?;
                Some(quote!(|| Ok(::std::vec![#(#components),*])))
            }
        }
    }

    /// Generates the call that declares the indices of all inboxes: the domain of the link's initial value.
    pub(super) fn inboxes(&self, instance: &Instance<'_>, slot: &Slot<'_>) -> Option<TokenStream> {
        let global = slot.global?;
        let Initial::Value(initial) = &self.model.variable(global).initial else {
            return None;
        };
        if !self.is_known_at_start(initial) {
            return None;
        }

        // The domain alone makes for shorter code, and needs no collection of the link's messages.
        let (e, t) = match &initial.kind {
            ExprKind::Record(fields) => {
                let names = fields.iter().map(|(name, _)| &**name);
                return Some(quote!(named_inboxes(&[#(#names),*]).));
            }
            ExprKind::Function(bindings, _)
                if bindings.len() == 1 && bindings[0].names.len() == 1 =>
            {
                (&*bindings[0].set, self.type_of(&bindings[0].set))
            }
            _ => (initial, self.types.variables[global.index()].clone()),
        };
        let rust_type = self.rust_type(&t);
        let value = self.owned(e, &t, &instance.scope);
        Some(quote!(inboxes::<#rust_type>(|| Ok(#value)).))
    }

    /// Returns the argument of a `BoundedLink`, if a node can evaluate it.
    fn capacity<'m>(&self, slot: &Slot<'m>) -> Option<&'m Expr> {
        let value = slot.standard?.capacity(&slot.usage.write)?;
        self.is_known_at_start(value).then_some(value)
    }

    /// Returns `true` if `e` mentions neither a variable nor a checker-only constant.
    fn is_known_at_start(&self, e: &Expr) -> bool {
        let available = self.production_fields();
        production::is_known_at_start(self.model, e, &|id| {
            available.iter().any(|field| field.id == id)
        })
    }
}
