//! Code generation for an archetype's parameter struct, which has one public field per parameter so that users bind
//! resources by name.
//!
//! In: the parameters of an archetype and their types. Out: the struct, and the fragments of the archetype's definition
//! and constructor that consume it.
//!
//! The archetype stores its resources as trait objects, so it has no type parameters. The trait bounds on each resource
//! appear only once, in `new`, and the critical sections are compiled only once, whichever resources are bound.

use proc_macro2::TokenStream;
use quote::quote;

use super::Emitter;
use super::names::ident;
use crate::ir::resolved::{ArchetypeId, VariableId, VariableKind};
use crate::ir::types::Type;

/// The code fragments generated for an archetype's parameters.
pub(super) struct Parameters {
    /// The code that defines the struct in which a caller passes the archetype's parameters. The code is empty if the
    /// archetype has no parameters.
    pub(super) definition: TokenStream,
    /// The code `, parameters: …`, which declares the last parameter of the archetype's generated constructor `new`.
    pub(super) argument: TokenStream,
    /// The statements in the archetype's `new` that unpack each value parameter, such as
    /// `let limit = parameters.limit;`. The initial values of the archetype's variables can then refer to the
    /// parameters.
    pub(super) values: TokenStream,
    /// The declarations of the archetype's fields that hold resources.
    pub(super) fields: Vec<TokenStream>,
    /// The initializers of the archetype's fields that hold resources.
    pub(super) bound: Vec<TokenStream>,
}

impl Emitter<'_> {
    /// Returns the parameters of `archetype` for which code is generated. All value parameters are included. A `ref`
    /// parameter is included only if type inference found a type for it.
    pub(super) fn parameters_of(&self, archetype: ArchetypeId) -> Vec<VariableId> {
        let all = self.model.archetypes[archetype.index()]
            .parameters
            .iter()
            .copied();
        all.filter(|p| self.is_value(*p) || self.is_ref(*p))
            .collect()
    }

    pub(super) fn is_value(&self, parameter: VariableId) -> bool {
        self.model.variable(parameter).kind == VariableKind::Value
    }

    pub(super) fn is_ref(&self, parameter: VariableId) -> bool {
        self.types.refs.contains_key(&parameter)
    }

    pub(super) fn parameters(&self, archetype: ArchetypeId) -> Parameters {
        let all = self.parameters_of(archetype);
        let refs = || all.iter().copied().filter(|p| self.is_ref(*p));
        Parameters {
            definition: self.parameters_struct(archetype, &all),
            argument: self.parameters_argument(archetype, &all),
            values: all
                .iter()
                .filter(|p| !self.is_ref(**p))
                .map(|p| self.bind_value_parameter(*p))
                .collect(),
            fields: refs().map(|p| self.resource_field(p)).collect(),
            bound: refs().map(|p| self.bind_resource(archetype, p)).collect(),
        }
    }

    fn bind_resource(&self, archetype: ArchetypeId, parameter: VariableId) -> TokenStream {
        let field = self.resource_name(parameter);
        let name = &*self.model.variable(parameter).name;
        let position = self.model.archetypes[archetype.index()]
            .parameters
            .iter()
            .position(|p| *p == parameter);
        let mut instances = self
            .model
            .processes
            .iter()
            .filter(|instance| instance.archetype == archetype);
        let is_mapped =
            position.is_some_and(|at| instances.any(|instance| instance.mappings[at].is_some()));
        let wrap = if is_mapped {
            quote!(mapped)
        } else {
            quote!(of)
        };
        let argument_name = &self.temporaries.parameters;
        quote!(#field: rt::Resource::#wrap(#name, #argument_name.#field))
    }

    fn parameters_struct(&self, archetype: ArchetypeId, all: &[VariableId]) -> TokenStream {
        if all.is_empty() {
            return quote!();
        }
        let names = &self.names.archetypes[archetype.index()];
        let name = ident(&names.parameters);
        let generics = all
            .iter()
            .filter(|p| self.bounds_of(archetype, **p).is_some())
            .map(|p| self.generic(*p));
        let fields = all.iter().map(|p| self.resource_name(*p));
        let types = all.iter().map(|p| self.field_type_of(archetype, *p));
        let doc = format!(
            " The resources and values that `{}::new` takes.",
            names.name
        );
        quote! {
            #[doc = #doc]
            pub struct #name<#(#generics),*> {
                #(pub #fields: #types,)*
            }
        }
    }

    fn parameters_argument(&self, archetype: ArchetypeId, all: &[VariableId]) -> TokenStream {
        if all.is_empty() {
            return quote!();
        }
        let name = ident(&self.names.archetypes[archetype.index()].parameters);
        let argument_name = &self.temporaries.parameters;
        let bounds: Vec<_> = all
            .iter()
            .filter_map(|p| self.bounds_of(archetype, *p))
            .collect();
        let bounds = if bounds.is_empty() {
            quote!()
        } else {
            quote!(<#(impl #bounds),*>)
        };
        quote!(, #argument_name: #name #bounds)
    }

    /// Returns the Rust type of the field for `parameter` in the generated struct of an archetype's parameters.
    pub(super) fn field_type_of(
        &self,
        archetype: ArchetypeId,
        parameter: VariableId,
    ) -> TokenStream {
        let generic = self.generic(parameter);
        self.bounds_of(archetype, parameter)
            .map_or_else(|| self.stored_type(parameter), |_| quote!(#generic))
    }

    /// Returns the trait bounds on the generic type of an archetype parameter, or `None` if the parameter has a
    /// concrete type.
    pub(super) fn bounds_of(
        &self,
        archetype: ArchetypeId,
        parameter: VariableId,
    ) -> Option<TokenStream> {
        if self.is_ref(parameter) {
            return Some(self.bounds(archetype, parameter));
        }
        let t = self.stored_type(parameter);
        self.parameter_accepts_into(parameter)
            .then(|| quote!(Into<#t>))
    }

    /// Returns `true` if the generated API accepts any `impl Into<T>` for the archetype's value parameter `value`,
    /// whose type is `T`. Otherwise callers must pass exactly a `T`.
    fn parameter_accepts_into(&self, value: VariableId) -> bool {
        self.is_slot(value) || accepts_into(&self.types.variables[value.index()])
    }

    fn bind_value_parameter(&self, value: VariableId) -> TokenStream {
        let name = self.name(&self.model.variable(value).name);
        let field = self.resource_name(value);
        let argument_name = &self.temporaries.parameters;
        let into = if self.parameter_accepts_into(value) {
            quote!(.into())
        } else {
            quote!()
        };
        quote!(let #name = #argument_name.#field #into;)
    }

    fn resource_field(&self, parameter: VariableId) -> TokenStream {
        let field = self.resource_name(parameter);
        let types = &self.types.refs[&parameter];
        let index = self.index_type(&types.indices);
        let read = self.rust_type(&types.read);
        let write = (types.write != types.read)
            .then(|| self.rust_type(&types.write))
            .into_iter();
        quote!(#field: rt::Resource<#index, #read #(, #write)*>)
    }

    /// Generates the two fragments with which a function takes a process identifier of type `t`: the parameter's type,
    /// and the suffix that converts the argument. They are `impl Into<T>` and `.into()` for a string or an optional
    /// type, and otherwise `T` and nothing.
    pub(super) fn id_parameter(&self, t: &Type) -> (TokenStream, TokenStream) {
        let rust = self.rust_type(t);
        match accepts_into(t) {
            true => (quote!(impl Into<#rust>), quote!(.into())),
            false => (rust, quote!()),
        }
    }
}

/// Returns `true` if a generated parameter of type `t` should accept `impl Into<T>` for convenience. Users can then
/// pass a `&str` for a string, or a plain integer for "an integer or `Nil`".
fn accepts_into(t: &Type) -> bool {
    matches!(t, Type::Str | Type::Optional(..))
}
