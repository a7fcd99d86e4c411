//! Code generation for the indices at which a process reads through the user's own mapping macro. A node needs them to
//! open its inboxes, if the program binds mailboxes to the parameter.

use std::collections::HashSet;

use proc_macro2::{Literal, TokenStream};
use quote::quote;

use super::Slot;
use crate::back::rust::code::Scope;
use crate::back::rust::Emitter;
use crate::ir::resolved::{Expr, ExprKind, VariableId};
use crate::ir::storage::uses;

impl Emitter<'_> {
    /// Generates a call for each distinct read of `slot`, or none if the parameter cannot be a queue.
    pub(super) fn receives(
        &self,
        slot: &Slot<'_>,
        fixed: &[VariableId],
        scope: &Scope,
    ) -> Vec<TokenStream> {
        let is_custom = slot.mapping.is_some() && slot.standard.is_none();
        let may_be_queue = is_custom && slot.global.is_some() && slot.is_written();
        let ([index_type], true) = (&slot.types.indices[..], may_be_queue) else {
            return Vec::new();
        };

        let mut calls = Vec::new();
        let reads = slot.accesses.iter().filter(|access| !access.is_write);
        for index in reads.filter_map(|access| access.indices.first()) {
            if uses::is_fixed(index, fixed) {
                let index = self.owned(index, index_type, scope);
                calls.push(quote!(receives_at(|| Ok(#index)).));
            } else if slot.consumes() {
                let parts = self.fixed_components(index, fixed, scope);
                calls.push(quote!(receives_where(|| Ok([#(#parts),*])).));
            }
        }

        let mut seen = HashSet::new();
        calls.retain(|call| seen.insert(call.to_string()));
        calls
    }

    /// Generates a pair of a position and a value for each fixed component of the tuple `index`.
    fn fixed_components(
        &self,
        index: &Expr,
        fixed: &[VariableId],
        scope: &Scope,
    ) -> Vec<TokenStream> {
        let ExprKind::Tuple(parts) = &index.kind else {
            return Vec::new();
        };

        let pair = |(position, part): (usize, &Expr)| {
            let position = Literal::usize_unsuffixed(position);
            let t = self.type_of(part);
            let rust_type = self.rust_type(&t);
            let value = self.by_ref(part, &t, scope);
            quote!((#position, <#rust_type as rt::Data>::to_value(#value)))
        };
        let parts = parts.iter().enumerate();
        parts
            .filter(|(_, part)| uses::is_fixed(part, fixed))
            .map(pair)
            .collect()
    }
}
