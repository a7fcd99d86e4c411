//! Generated code for programs written against release 0.1.0: the deprecated `builder` of an archetype.

use proc_macro2::TokenStream;
use quote::quote;

use super::Emitter;
use super::names::ident;
use crate::ir::resolved::ArchetypeId;

impl Emitter<'_> {
    /// Generates the `rt::builder!` call that defines an archetype's deprecated builder.
    pub(super) fn builder(&self, archetype: ArchetypeId) -> TokenStream {
        let all = self.parameters_of(archetype);
        let fields: Vec<_> = all.iter().map(|p| self.resource_name(*p)).collect();
        // The setter for a parameter named `build` would clash with the method that finishes the builder.
        if fields.iter().any(|field| field == "build") {
            return quote!();
        }
        let names = &self.names.archetypes[archetype.index()];
        let name = ident(&names.name);
        let parameters = ident(&names.parameters);
        let self_type = &self.types.selves[archetype.index()];
        let (id_type, into) = self.id_parameter(self_type);
        let stored = (!into.is_empty())
            .then(|| self.rust_type(self_type))
            .into_iter();
        let id = quote!(#id_type #(as #stored)*);
        if all.is_empty() {
            return quote!(rt::builder!(#name(#id)););
        }
        let types = all.iter().map(|p| self.field_type_of(archetype, *p));
        let bounded = all
            .iter()
            .filter_map(|p| Some((self.generic(*p), self.bounds_of(archetype, *p)?)));
        let (generics, bounds): (Vec<_>, Vec<_>) = bounded.unzip();
        quote! {
            rt::builder!(#name(#id), #parameters<#(#generics),*> { #(#fields: #types),* } where #(#generics: #bounds),*);
        }
    }
}
