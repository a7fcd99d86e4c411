//! The list of a model's records, by which a node detects outdated ones inside a stored dynamic `Value`.

use std::collections::BTreeSet;

use proc_macro2::TokenStream;
use quote::quote;

use crate::back::rust::Emitter;
use crate::ir::resolved::ExprKind;

impl Emitter<'_> {
    /// Generates the statement that declares the field names of the model's records, unless all variables have static
    /// types.
    pub(super) fn record_list(&self) -> Option<TokenStream> {
        let (model, normal) = self.written;
        let mut types = self.types.variables.iter();
        if !types.any(|t| t.has_value(&self.types.records)) {
            return None;
        }

        let mut records = BTreeSet::new();
        normal.each_subexpression(model, &mut |e| {
            if let ExprKind::Record(fields) | ExprKind::RecordSet(fields) = &e.kind {
                let names = fields.iter().map(|(name, _)| name.to_string());
                records.insert(names.collect::<BTreeSet<_>>());
            }
        });
        let records = records.iter().map(|names| quote!(&[#(#names),*]));
        Some(quote!(node.records(&[#(#records),*]);))
    }
}
