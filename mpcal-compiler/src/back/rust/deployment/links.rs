//! Code generation for the default resource of a standard link: its inboxes and its capacity.
//!
//! A node evaluates either only if it has the necessary constants anyway, so that no checker-only constant becomes an
//! argument of `Constants::for_production`.

use proc_macro2::{Ident, TokenStream};
use quote::quote;

use super::{Instance, Slot};
use crate::back::rust::{production, Emitter};
use crate::ir::resolved::{Expr, ExprKind, Initial};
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
        let storage = &instance.storage;
        let computed = storage
            .parameter(slot.parameter)
            .and_then(|link| link.computed_inbox(&storage.fixed));
        let anywhere = computed.map(|_| quote!(anywhere().));

        let types = self.link_of(slot, all).0;
        let delivery = slot.delivery();
        match self
            .capacity(slot)
            .map(|capacity| self.owned(capacity, &Type::Int, &instance.scope))
        {
            Some(capacity) => quote!(#inboxes #anywhere bounded_link::<#types>(|| Ok(#capacity))),
            None => quote!(#inboxes #anywhere #method::<#types>(#delivery)),
        }
    }

    /// Generates the call that declares the indices of all inboxes: the domain of the link's initial value.
    fn inboxes(&self, instance: &Instance<'_>, slot: &Slot<'_>) -> Option<TokenStream> {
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
