//! Code generation for tag enums.
//!
//! A tag is a string literal or model value that the model names. A tag enum has a variant for each tag. An *optional*
//! type, such as "an integer or `Nil`", is a tag enum with an additional `Some` variant for the payload.

use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;

use super::Emitter;
use super::analysis::options::holds_model_values;
use super::code::{Code, Scope};
use super::docs::code_span;
use super::expression::{Precedence, Rust, rust};
use super::names::ident;
use super::records::probe_attribute;
use crate::ir::resolved::{Expr, ExprKind, OperatorId};
use crate::ir::types::{Tag, Type};

impl Emitter<'_> {
    pub(super) fn enum_name(&self, id: usize) -> Ident {
        ident(&self.names.enums[id])
    }

    /// Generates the string or model value `tag`, as an enum variant if possible and otherwise as a literal. The
    /// variant is looked for first in `want`, the type that the caller prefers, and then in `inferred`, the
    /// expression's inferred type.
    pub(super) fn tag(&self, tag: &Tag, inferred: &Type, want: Option<&Type>) -> Code {
        for ty in want.into_iter().chain([inferred]) {
            match ty {
                Type::Optional(id, payload) if self.options.contains(id) && *tag == Tag::nil() => {
                    // The context may not determine the payload's type.
                    let payload = self.rust_type(payload);
                    return Code::owned(rust!(None::<#payload>), ty.clone());
                }
                Type::Enum(id) | Type::Optional(id, _) => {
                    let e = &self.types.enums[*id];
                    if let Some(at) = e.tags.iter().position(|(t, _)| t == tag) {
                        let name = self.enum_name(*id);
                        let variant = ident(&self.names.enum_variants[*id].names[at]);
                        return Code::owned(rust!(#name::#variant), ty.clone());
                    }
                }
                _ => {}
            }
        }
        let text = &**tag.text();
        match (tag, inferred) {
            (Tag::Str(_), Type::Value) => {
                Code::owned(rust!(rt::Value::Str(rt::Str::literal(#text))), Type::Value)
            }
            (Tag::Str(_), _) => Code::owned(rust!(rt::Str::literal(#text)), Type::Str),
            (Tag::Model(_), Type::Atom) => Code::owned(rust!(rt::Atom::literal(#text)), Type::Atom),
            (Tag::Model(_), _) => Code::owned(
                rust!(rt::Value::Model(rt::Str::literal(#text))),
                Type::Value,
            ),
        }
    }

    /// Generates a use of an operator that merely names a string or model value, as `Get == "get"` does. The use is
    /// replaced by that value, usually an enum variant.
    ///
    /// Returns `None` for any other operator. Also returns `None` if the value would be a plain string, which generated
    /// code refers to by the operator's name.
    pub(super) fn named_tag(&self, id: OperatorId, e: &Expr, want: Option<&Type>) -> Option<Code> {
        let tag = self.model.tag_of(id)?;
        let inferred = self.type_of(e);
        let code = self.tag(&tag, &inferred, want);
        (code.ty != Type::Str).then_some(code)
    }

    /// Returns the string or TLC model value that `e` evaluates to, if this is known at compile time. Such constant
    /// values are called tags, and become variants of generated enums.
    pub(super) fn tag_of(&self, e: &Expr) -> Option<Tag> {
        match &e.kind {
            ExprKind::Str(text) => Some(Tag::Str(*text)),
            ExprKind::ModelValue(name) => Some(Tag::Model(*name)),
            ExprKind::Call(id, _) => self.model.tag_of(*id),
            ExprKind::Constant(id) => self.model.constant_tag(*id),
            _ => None,
        }
    }

    /// Generates `x \in set` where `x` has an optional type, such as "an integer or `Nil`", and `set` holds only the
    /// integers. The test is false if `x` is `Nil`.
    pub(super) fn optional_membership(&self, x: &Expr, set: &Rust, s: &Scope) -> Rust {
        let x = self.code(x, None, s).into_receiver();
        let present = &self.temporaries.present;
        rust!(match #x.get() { Ok(#present) => #set.contains(#present), Err(_) => false })
            .at(Precedence::Block)
    }

    /// Generates the Rust enum for a type whose values include a fixed set of strings or model values, and the macro
    /// call that implements the enum's traits. `id` is an index into `Types::enums`.
    pub(super) fn tag_enum(&self, id: usize) -> TokenStream {
        let e = &self.types.enums[id];
        let name = self.enum_name(id);
        let names = &self.names.enum_variants[id];
        let variants: Vec<_> = names.names.iter().map(|n| ident(n)).collect();
        let declarations = e.tags.iter().enumerate().map(|(at, (tag, _))| {
            let doc = match tag {
                Tag::Str(text) => format!(" {}", code_span(&format!("{text:?}"))),
                Tag::Model(text) => format!(" The model value `{text}`."),
            };
            let deprecation = names.tag_deprecation(at, tag);
            let variant = &variants[at];
            quote!(#[doc = #doc] #deprecation #variant,)
        });
        let tags: Vec<_> = declarations.collect();
        let are_strings =
            e.payload.is_none() && e.tags.iter().all(|(tag, _)| matches!(tag, Tag::Str(_)));
        let values = e.tags.iter().enumerate().map(|(at, (tag, _))| {
            let variant = &variants[at];
            let alias = names.alias(at, tag);
            let text = &**tag.text();
            match tag {
                Tag::Str(_) if are_strings => quote!(#variant #alias = #text),
                Tag::Str(_) => quote!(#variant #alias = Str(#text)),
                Tag::Model(_) => quote!(#variant #alias = Model(#text)),
            }
        });
        let (doc, copy, declared, macro_call) = match &e.payload {
            None => (
                " One of a fixed set of strings or model values.",
                true,
                quote!(#(#tags)*),
                quote!(rt::tags!(#name { #(#values),* });),
            ),
            Some(t) => {
                let rust = self.rust_type(t);
                // The derived `Ord` must match TLC's order of values: model values, numbers, strings, then the rest.
                let models = e
                    .tags
                    .iter()
                    .filter(|(tag, _)| matches!(tag, Tag::Model(_)))
                    .count();
                let at = if matches!(t, Type::Bool | Type::Int) {
                    models
                } else {
                    tags.len()
                };
                let (before, after) = tags.split_at(at);
                let position = Literal::usize_unsuffixed(at);
                let attribute = probe_attribute(&name);
                let some = quote!(
                    /// An ordinary value.
                    Some(#attribute #rust),
                );
                (
                    " An ordinary value, or a named placeholder that the model uses instead.",
                    t.is_copy(),
                    quote!(#(#before)* #some #(#after)*),
                    quote!(rt::optional!(#name { Some(#rust) = #position, #(#values),* });),
                )
            }
        };

        // Among other model values, a placeholder sorts by its name, which a derived order cannot express.
        let key = e
            .payload
            .as_ref()
            .filter(|t| holds_model_values(t))
            .map(|t| {
                if matches!(t, Type::Opaque(_)) {
                    quote!(rt::Opaque::sort_key)
                } else {
                    quote!(rt::Data::to_value)
                }
            });
        let derived_order = key.is_none().then(|| quote!(PartialOrd, Ord,));
        let order = key.map(|key| quote!(rt::optional_order!(#name, #key);));
        let copy = if copy { quote!(Copy,) } else { quote!() };
        // For an enum without a payload, `rt::tags!` implements serialization.
        let serde_derives = e.payload.is_some().then(|| {
            quote! {
                #[derive(rt::Serialize, rt::Deserialize)]
                #[serde(crate = "rt::serde")]
            }
        });
        let conversions = self.option_conversions(id);
        quote! {
            #[doc = #doc]
            #[derive(Clone, #copy Debug, PartialEq, Eq, #derived_order Hash)]
            #serde_derives
            pub enum #name {
                #declared
            }
            #macro_call
            #order
            #conversions
        }
    }

    /// Generates the conversions between `Option` and an enum with one placeholder, such as `IntOrNull`.
    fn option_conversions(&self, id: usize) -> Option<TokenStream> {
        let [placeholder] = &self.names.enum_variants[id].names[..] else {
            return None;
        };
        let placeholder = ident(placeholder);
        let payload = self.rust_type(self.types.enums[id].payload.as_ref()?);
        let name = self.enum_name(id);

        Some(quote! {
            impl From<Option<#payload>> for #name {
                fn from(value: Option<#payload>) -> Self {
                    value.map_or(Self::#placeholder, Self::Some)
                }
            }
            impl From<#name> for Option<#payload> {
                fn from(value: #name) -> Self {
                    match value {
                        #name::Some(value) => Some(value),
                        #name::#placeholder => None,
                    }
                }
            }
        })
    }
}
