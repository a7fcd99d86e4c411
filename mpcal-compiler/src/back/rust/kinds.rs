//! Code generation for union types (`Type::Kinds`), such as "an integer or a sequence".
//!
//! A union type becomes an enum with one variant for each kind of value.

use proc_macro2::{Ident, TokenStream};
use quote::quote;

use super::Emitter;
use super::code::{Code, Scope, ValueCategory};
use super::expression::rust;
use super::names::{ident, snake};
use super::records::probe_attribute;
use crate::ir::resolved::Expr;
use crate::ir::types::Type;

/// The names of the shared and mutable accessors for one variant of a union type.
pub(super) struct Getters {
    pub(super) read: Ident,
    pub(super) change: Ident,
}

impl Emitter<'_> {
    pub(super) fn kinds_name(&self, id: usize) -> Ident {
        ident(&self.names.kinds[id])
    }

    pub(super) fn kind_variant(&self, id: usize, at: usize) -> Ident {
        ident(&self.names.kind_variants[id].names[at])
    }

    /// Returns the names of the accessors for variant `at` of union type `id`. They fail at run time for any other
    /// variant.
    pub(super) fn getters(&self, id: usize, at: usize) -> Getters {
        let name = snake(&self.names.kind_variants[id].names[at]);
        Getters {
            read: ident(&format!("as_{name}")),
            change: ident(&format!("as_{name}_mut")),
        }
    }

    /// Chooses the variant of a union type to use when a value of that type is accessed as `x.f` or `x[i]`. Returns an
    /// index into `kinds`, the types of the variants.
    ///
    /// `is_field` is `true` if the access names a field literally, in which case a record variant is preferred.
    /// Otherwise a function, sequence or tuple variant is preferred.
    pub(super) fn indexable_kind(kinds: &[Type], is_field: bool) -> Option<usize> {
        let record = kinds.iter().position(|t| matches!(t, Type::Record(_)));
        let function = kinds
            .iter()
            .position(|t| matches!(t, Type::Seq(_) | Type::Tuple(_) | Type::Function(..)));
        if is_field {
            record.or(function)
        } else {
            function.or(record)
        }
    }

    /// Generates code that extracts the content of one variant from `code`, a value of a union type. `at` is the index
    /// of that variant. The generated code fails at run time if the value is another variant.
    pub(super) fn downcast(&self, code: Code, at: usize) -> Code {
        let Type::Kinds(id, kinds) = code.ty.clone() else {
            return code;
        };
        let temporary = code.is_temporary();
        let base = code.into_receiver();
        let read = self.getters(id, at).read;
        Code::new(
            rust!(#base.#read()).tried(),
            ValueCategory::Ref,
            kinds[at].clone(),
        )
        .detach_if(temporary)
    }

    /// Generates `e` as the operand of a field access, which is extracted from an optional or union type if necessary.
    pub(super) fn field_holder(&self, e: &Expr, scope: &Scope) -> Code {
        let code = self.unwrap_optional(self.code(e, None, scope));
        let Type::Kinds(_, kinds) = &code.ty else {
            return code;
        };
        match Self::indexable_kind(kinds, true) {
            Some(at) => self.downcast(code, at),
            None => code,
        }
    }

    /// Converts the expression `code` to the enum generated for union type `id`, by wrapping it in the variant for its
    /// type. `kinds` lists the union's alternatives. Returns `code` unchanged if no alternative fits.
    pub(super) fn upcast(&self, code: Code, id: usize, kinds: &[Type]) -> Code {
        let Some((at, t)) = Type::find_same_kind(kinds, &code.ty) else {
            return code;
        };
        let name = self.kinds_name(id);
        let variant = self.kind_variant(id, at);
        let value = self.coerce(code, t).into_owned();
        Code::owned(
            rust!(#name::#variant(#value)),
            Type::Kinds(id, kinds.to_vec()),
        )
    }

    /// Generates the enum for union type `id` and the macro call that implements its traits.
    pub(super) fn kind_enum(&self, id: usize) -> TokenStream {
        let e = &self.types.kinds[id];
        let name = self.kinds_name(id);
        let variants: Vec<_> = (0..e.kinds.len())
            .map(|at| self.kind_variant(id, at))
            .collect();
        let types: Vec<_> = e.kinds.iter().map(|(t, _)| self.rust_type(t)).collect();
        let docs = e.kinds.iter().map(|(t, _)| format!(" {}.", description(t)));
        let getters: Vec<_> = (0..e.kinds.len()).map(|at| self.getters(id, at)).collect();
        let read = getters.iter().map(|g| &g.read);
        let change = getters.iter().map(|g| &g.change);
        let copy = if e.kinds.iter().all(|(t, _)| t.is_copy()) {
            quote!(Copy,)
        } else {
            quote!()
        };
        let attributes = (0..types.len()).map(|index| (index == 0).then(|| probe_attribute(&name)));
        quote! {
            /// A value of one of several types.
            #[derive(Clone, #copy Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
            #[serde(crate = "rt::serde")]
            pub enum #name {
                #(#[doc = #docs] #variants(#attributes #types),)*
            }
            rt::kinds!(#name { #(#variants(#types) = #read, #change),* });
        }
    }
}

/// Describes type `t` in a few words, such as "A number". The text documents a variant of the enum that is generated
/// for a union type.
fn description(t: &Type) -> &'static str {
    match t {
        Type::Bool => "A boolean",
        Type::Int => "A number",
        Type::Str => "A string",
        Type::Atom => "A model value",
        Type::Opaque(_) => "An opaque value",
        Type::Enum(_) => "A string or model value",
        Type::Set(_) => "A set",
        Type::Seq(_) => "A sequence",
        Type::Tuple(_) => "A tuple",
        Type::Function(..) => "A function",
        Type::Record(_) => "A record",
        Type::Optional(..) | Type::Kinds(..) | Type::Value => "A value",
    }
}
