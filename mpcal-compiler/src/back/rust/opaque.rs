//! Code generation for opaque types, whose set is finite for the checker but has every value of a Rust type in
//! production.
//!
//! Production code may therefore only test membership in such a set, which the type of the tested value decides. The
//! environment may also enumerate the set, and then gets the configuration's samples.

use proc_macro2::{Ident, TokenStream};
use quote::quote;

use super::code::{Code, Scope};
use super::expression::{rust, Precedence, Rust};
use super::names::ident;
use super::{docs, production, Emitter};
use crate::base::diagnostic::Diagnostic;
use crate::base::operators::{Op, Operator};
use crate::base::symbol::Symbol;
use crate::ir::opaque::OpaqueType;
use crate::ir::resolved::{Expr, ExprKind};
use crate::ir::types::Type;

/// The form of a set that is built from an opaque set, and in which membership can be tested without enumeration.
enum TestableSet<'e> {
    /// The opaque set itself.
    Opaque(&'e OpaqueType),
    /// An operator without parameters, with its definition.
    Defined(&'e Expr),
    /// `a \cup b`.
    Union(&'e Expr, &'e Expr),
    /// `a \ b`.
    Difference(&'e Expr, &'e Expr),
    /// A set of records, functions, sequences, sets or tuples.
    Composite {
        /// The sets in which the components are tested.
        tested: Vec<&'e Expr>,
        /// The domain of a set of functions.
        enumerated: Option<&'e Expr>,
    },
}

impl<'m> Emitter<'m> {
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
                    let rust: syn::Type =
                        syn::parse_str(&text).expect("the annotation was checked");
                    (quote!(#rust), quote!(rt::MessagePack))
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

    /// Reports each place where production would need the elements of an opaque set.
    pub(super) fn reject_enumerated_opaque_sets(&self) {
        if self.model.annotations.opaque.is_empty() {
            return;
        }
        production::walk(
            self.model,
            production::roots(self.model, self.normal),
            &mut |e, pending| match &e.kind {
                ExprKind::Builtin(op, args)
                    if matches!(op.id, Op::In | Op::NotIn | Op::SubsetEq) =>
                {
                    pending.push(&args[0]);
                    self.push_enumerated(&args[1], pending);
                }
                ExprKind::Constant(id) => {
                    self.problems.borrow_mut().extend(
                        self.model
                            .opaque_type(*id)
                            .map(|opaque| enumerated(e, opaque)),
                    );
                }
                _ => e.each_child(&mut |child| pending.push(child)),
            },
        );
    }

    /// Adds the parts of `set` that a membership test evaluates to `pending`.
    fn push_enumerated(&self, set: &'m Expr, pending: &mut Vec<&'m Expr>) {
        let tested = match self.testable(set) {
            None => return pending.push(set),
            Some(TestableSet::Opaque(_)) => Vec::new(),
            Some(TestableSet::Defined(body)) => vec![body],
            Some(TestableSet::Union(a, b) | TestableSet::Difference(a, b)) => vec![a, b],
            Some(TestableSet::Composite { tested, enumerated }) => {
                pending.extend(enumerated);
                tested
            }
        };
        tested
            .into_iter()
            .for_each(|part| self.push_enumerated(part, pending));
    }

    /// Returns the form of `set`, or `None` if it mentions no opaque set or must be enumerated.
    fn testable<'e>(&self, set: &'e Expr) -> Option<TestableSet<'e>>
    where
        'm: 'e,
    {
        let model = self.model;
        let is_opaque = |id| model.opaque_type(id).is_some();
        if model.annotations.opaque.is_empty()
            || !production::constants_of(model, vec![set])
                .into_iter()
                .any(is_opaque)
        {
            return None;
        }
        let composite = |tested, enumerated| Some(TestableSet::Composite { tested, enumerated });
        match &set.kind {
            ExprKind::Constant(id) => model.opaque_type(*id).map(TestableSet::Opaque),
            ExprKind::Call(id, args)
                if args.is_empty() && !model.operators[id.index()].recursive =>
            {
                Some(TestableSet::Defined(&model.operators[id.index()].body))
            }
            ExprKind::RecordSet(fields) => {
                composite(fields.iter().map(|(_, set)| set).collect(), None)
            }
            ExprKind::FunctionSet(domain, range) => composite(vec![&**range], Some(&**domain)),
            ExprKind::Builtin(op, args) => match op.id {
                Op::Union => Some(TestableSet::Union(&args[0], &args[1])),
                Op::Difference => Some(TestableSet::Difference(&args[0], &args[1])),
                Op::Seq | Op::PowerSet | Op::Product => composite(args.iter().collect(), None),
                _ => None,
            },
            _ => None,
        }
    }

    /// Generates `x \in set` if `set` is built from an opaque set. Returns `None` if the general code applies.
    pub(super) fn opaque_membership(&self, x: &Expr, set: &Expr, s: &Scope) -> Option<Rust> {
        match self.testable(set)? {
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
        match self.testable(set)? {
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
        let test = match self.testable(b)? {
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

/// Returns the error for `e`, a use of an opaque set in production that is not a membership test.
fn enumerated(e: &Expr, opaque: &OpaqueType) -> Diagnostic {
    let name = opaque.name;
    let rust = opaque.rust_text();
    Diagnostic::error("opaque-enumerated", e.span, format!("production cannot enumerate `{name}`"))
        .because(format!("this set has every value of the Rust type `{rust}`, so only `\\in {name}` can be evaluated"))
        .help(
            "choose values in a mapping macro and read them through a `ref` parameter; start a function over the set \
             as `<<>>`, and add entries with `(key :> value) @@ f`",
        )
}
