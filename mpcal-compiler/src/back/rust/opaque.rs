//! Code generation for opaque types, whose set is finite for the checker but has every value of a Rust type in
//! production.
//!
//! Production code may therefore only test membership in such a set, which the type of the tested value decides. The
//! environment may also enumerate the set, and then gets the configuration's samples.

use proc_macro2::{Ident, TokenStream};
use quote::quote;

use super::analysis::opaque_sets::{TestableSet, testable};
use super::code::{Code, Scope};
use super::expression::{Precedence, Rust, rust};
use super::names::{escape_gen, ident};
use super::{Emitter, docs};
use crate::base::operators::{Op, Operator};
use crate::base::symbol::Symbol;
use crate::ir::resolved::Expr;
use crate::ir::types::Type;

impl Emitter<'_> {
    /// Returns the name of the generated alias for the elements of the opaque set `name`.
    pub(super) fn opaque_name(&self, name: Symbol) -> Ident {
        ident(&self.names.opaque[&name].alias)
    }

    /// Generates an alias and a marker type for each opaque set.
    ///
    /// They are in a module of their own, so that no name from the model can capture a path in an annotation.
    pub(super) fn opaque_types(&self) -> TokenStream {
        let Some(module) = self.names.opaque_module.as_deref().map(ident) else {
            return quote!();
        };
        let items = self.model.annotations.opaque.iter().map(|opaque| {
            let alias = self.opaque_name(opaque.name);
            let marker = ident(&self.names.opaque[&opaque.name].marker);
            // Closed code is built without the user's crate, and only handles samples.
            let (rust, codec) = match opaque.rust.filter(|_| !self.model.is_closed) {
                Some(text) => {
                    let rust = text.parse().expect("the annotation was checked");
                    (escape_gen(rust), quote!(rt::MessagePack))
                }
                None => (quote!(rt::Bytes), quote!(rt::Raw)),
            };
            let name = &*opaque.name;
            let span = self.model.constants[opaque.constant.index()].span;
            let doc = self.origin(
                &format!(
                    "An element of `{name}`, which holds {}",
                    docs::code_span(opaque.rust_text())
                ),
                span,
            );
            let marker_doc = format!(" The marker type of the set `{name}`.");
            quote! {
                #[doc = #doc]
                pub type #alias = rt::Opaque<#rust, #marker>;
                #[doc = #marker_doc]
                #[derive(Clone, Copy, Debug)]
                pub enum #marker {}
                impl rt::OpaqueSet<#rust> for #marker {
                    const NAME: &'static str = #name;
                    type Codec = #codec;
                }
            }
        });
        quote! {
            pub use self::#module::*;
            mod #module {
                use ::mpcal_runtime::generated as rt;
                #(#items)*
            }
        }
    }

    /// Generates the constant of `Wiring` that lists the opaque sets, if the model has any.
    pub(super) fn opaque_set_list(&self) -> Option<TokenStream> {
        let sets = &self.model.annotations.opaque;
        let aliases = sets.iter().map(|set| self.opaque_name(set.name));
        (!sets.is_empty())
            .then(|| quote!(const OPAQUE_SETS: &'static [rt::wiring::SetDescription] = &[#(#aliases::SET),*];))
    }

    /// Generates `x \in set` if `set` is built from an opaque set. Returns `None` if the general code applies.
    pub(super) fn opaque_membership(&self, x: &Expr, set: &Expr, s: &Scope) -> Option<Rust> {
        match testable(self.model, set)? {
            TestableSet::Opaque(opaque) => {
                let code = self.code(x, None, s);
                let element = Type::Opaque(opaque.name);
                if code.ty == element {
                    return Some(rust!(true));
                }
                if self.tag_of(x).is_some() {
                    return Some(rust!(false));
                }
                if matches!(&code.ty, Type::Optional(_, payload) if **payload == element) {
                    let x = code.into_receiver();
                    return Some(rust!(#x.get().is_ok()));
                }
            }
            TestableSet::Defined(body) => return Some(self.membership(x, body, s)),
            TestableSet::Difference(a, b) => {
                let tests = vec![self.membership(x, a, s), self.membership(x, b, s).negated()];
                return Some(Rust::joined(tests, Precedence::And));
            }
            TestableSet::Union(..) => return None,
            TestableSet::Composite { .. } => {}
        }
        let x = self.by_ref(x, &Type::Value, s);
        let tested = &self.temporaries.tested;
        let test = self.value_in(rust!(#tested), set, s);
        Some(rust!({ let #tested = #x; #test }).at(Precedence::Block))
    }

    /// Generates a test that `x`, a reference to a dynamic `Value`, is in `set`, if `set` is built from an opaque set.
    /// Returns `None` if the general code applies.
    pub(super) fn opaque_value_in(&self, x: &Rust, set: &Expr, s: &Scope) -> Option<Rust> {
        match testable(self.model, set)? {
            TestableSet::Opaque(opaque) => {
                let name = &*opaque.name;
                let samples = self.by_ref(set, &Type::Set(Box::new(Type::Value)), s);
                Some(rust!(rt::in_opaque_set(#x, #name, #samples)))
            }
            TestableSet::Defined(body) => Some(self.value_in(x.clone(), body, s)),
            TestableSet::Difference(a, b) => {
                let tests = vec![
                    self.value_in(x.clone(), a, s),
                    self.value_in(x.clone(), b, s).negated(),
                ];
                Some(Rust::joined(tests, Precedence::And))
            }
            TestableSet::Union(..) | TestableSet::Composite { .. } => None,
        }
    }

    /// Generates `a \subseteq b` if `op` is that operator and `b` is built from an opaque set.
    pub(super) fn opaque_subset(&self, op: &Operator, args: &[Expr], s: &Scope) -> Option<Code> {
        let ([a, b], Op::SubsetEq) = (args, op.id) else {
            return None;
        };
        let test = match testable(self.model, b)? {
            TestableSet::Opaque(opaque)
                if self.type_of(a) == Type::Set(Box::new(Type::Opaque(opaque.name))) =>
            {
                rust!(true)
            }
            _ => {
                let a = self.by_ref(a, &Type::Value, s);
                let tested = &self.temporaries.tested;
                let test = self.value_in(rust!(#tested), b, s).into_result();
                rust!(rt::in_power_set(#a, &|#tested: &rt::Value| -> rt::Eval<bool> { #test }))
                    .tried()
            }
        };
        Some(Code::owned(test, Type::Bool))
    }
}
