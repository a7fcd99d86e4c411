//! Outlining: the macros of a model, and the branches of a long function, become private methods of the archetype.
//!
//! Each use of a macro is generated on its own, and uses that yield the same signature and body share one method. A
//! method takes the macro's [arguments](super::macro_arguments), then the other Rust locals that its code mentions.
//! These include the fields that an enclosing `match` has bound, so a message handler needs no fallible accessor.
//!
//! A method borrows the whole archetype, so no reference into the state may be alive across its call. A function that
//! calls methods therefore clones the variables that it binds to locals, and finds its stack frame again after a call.

use std::collections::HashSet;
use std::rc::Rc;

use proc_macro2::{Ident, TokenStream};
use quote::{ToTokens, quote};

use super::Emitter;
use super::analysis::uses::is_used_once;
use super::code::{Code, Scope, ValueCategory};
use super::expression::{Rust, mentions, mentions_local, rust};
use super::macro_arguments::MacroArgument;
use super::name_allocator::NameSet;
use super::names::{ident, plain_text, snake};
use super::outline::{Fragment, Function};
use super::variants::{Scrutinee, VariantBindings};
use crate::base::fresh_name::fresh_snake_name;
use crate::base::source::Span;
use crate::ir::alpha_rename::free::FreeName;
use crate::ir::regions::RegionId;
use crate::ir::resolved::{ExprKind, OperatorId};

/// The maximum length, in bytes of token text, of an argument that is written inside the call.
const MAX_INLINE_ARGUMENT: usize = 70;

/// The private members of one archetype, which are collected while its critical sections are generated.
#[derive(Default)]
pub(super) struct Members {
    /// The names that no method may have, including those of the critical sections.
    pub(super) reserved: NameSet,
    pub(super) methods: Vec<Method>,
    /// The names of `methods`, without a `r#`.
    pub(super) method_names: HashSet<String>,
    /// See [`Scope::call_count`].
    pub(super) call_count: usize,
    /// The macro calls that pass only names, because passing other arguments has made their code worse.
    pub(super) names_only: HashSet<RegionId>,
    /// The constant sets that the archetype keeps in fields.
    pub(super) sets: Vec<OperatorId>,
    /// The number of `with` statements so far that skip their blocked elements.
    pub(super) ready_set_count: usize,
}

/// A generated method.
pub(super) struct Method {
    name: Ident,
    /// The location of the method's source, and the text of its signature and body.
    key: (Span, String),
    is_macro: bool,
    tokens: TokenStream,
}

/// The name, documentation and source of a method that is about to be generated.
pub(super) struct Heading {
    pub(super) name: String,
    pub(super) doc: TokenStream,
    pub(super) span: Span,
    pub(super) is_macro: bool,
    /// The region that the doc comment describes, so that the body need not repeat its comment.
    pub(super) region: Option<RegionId>,
}

/// A parameter of a method, with the argument of one call.
struct Parameter {
    name: Ident,
    rust_type: TokenStream,
    /// The argument, which is still to be borrowed if `is_borrowed` is `true`.
    value: Rust,
    is_borrowed: bool,
}

/// The parameters and the scope of a method that is being generated.
struct Callee {
    parameters: Vec<Parameter>,
    scope: Scope,
}

impl Members {
    /// Returns the definitions of the methods: the branches, then the macros, each in source order.
    pub(super) fn definitions(&mut self) -> Vec<TokenStream> {
        self.method_names.clear();
        let mut methods = std::mem::take(&mut self.methods);
        methods.sort_by_key(|method| (method.is_macro, method.key.0.start));
        methods.into_iter().map(|method| method.tokens).collect()
    }

    /// Returns the name of the method with this signature and body, and defines the method if it is new.
    fn define(
        &mut self,
        Heading {
            name,
            doc,
            span,
            is_macro,
            ..
        }: &Heading,
        rest: &TokenStream,
    ) -> Ident {
        self.call_count += 1;
        let (methods, reserved) = (&mut self.methods, &self.reserved);
        let key = (*span, rest.to_string());
        if let Some(known) = methods.iter().find(|method| method.key == key) {
            return known.name.clone();
        }
        let suffix = if *is_macro { "macro" } else { "branch" };
        let stem = if reserved.contains(name) {
            format!("{name}_{suffix}")
        } else {
            name.clone()
        };
        let taken = &mut self.method_names;
        let is_free = |name: &str| {
            !reserved.contains(name)
                && !taken.contains(name)
                && !taken.contains(&ident(name).to_string())
        };
        let name = ident(&fresh_snake_name(&stem, is_free));
        taken.insert(plain_text(&name));
        methods.push(Method {
            name: name.clone(),
            key,
            is_macro: *is_macro,
            tokens: quote!(#doc fn #name #rest),
        });
        name
    }

    /// Removes all but the first `count` methods.
    pub(super) fn truncate(&mut self, count: usize) {
        for method in self.methods.drain(count..) {
            self.method_names.remove(&plain_text(&method.name));
        }
    }
}

impl Emitter<'_> {
    /// Generates a method for `body`, and returns the code that calls it from `scope`. That code is an expression for
    /// the next label if `body` has a terminator, and otherwise a statement.
    pub(super) fn method_call(
        &self,
        heading: &Heading,
        body: &Fragment,
        arguments: &[MacroArgument],
        scope: &Scope,
    ) -> TokenStream {
        let members = scope
            .members
            .as_ref()
            .expect("only the code of an archetype is outlined");
        let Callee {
            mut parameters,
            scope: mut inner,
        } = self.callee(heading, body, arguments, scope);
        let (result, code) = match body.end() {
            Some(_) => (quote!(Label), self.block(&body.block, &inner)),
            None => {
                let steps = self.plain_steps(&body.block.steps, &mut inner);
                (quote!(()), quote!(#steps Ok(())))
            }
        };
        parameters.retain(|parameter| mentions_local(&code, &parameter.name));
        let names = parameters.iter().map(|p| &p.name);
        let types = parameters.iter().map(|p| &p.rust_type);
        let frame = mentions(&code, "frame").then_some(&scope.open_frame);
        let rest = quote!((&mut self, section: &mut rt::Section #(, #names: #types)*) -> rt::Step<#result> {
            #frame
            #code
        });
        let name = members.borrow_mut().define(heading, &rest);
        let (lets, values) = self.call_arguments(parameters, scope);
        let propagate = body.end().is_none().then(|| quote!(?;));
        let call = quote!(#lets self.#name(section #(, #values)*) #propagate);
        // The block drops the copies of variables, which would otherwise prevent updates in place.
        if scope.in_procedure && !lets.is_empty() {
            quote!({ #call })
        } else {
            call
        }
    }

    /// Generates the arguments of a call, and the `let` statements for those that are long or borrow the stack frame.
    fn call_arguments(
        &self,
        parameters: Vec<Parameter>,
        scope: &Scope,
    ) -> (TokenStream, Vec<Rust>) {
        let mut lets = TokenStream::new();
        let mut taken = scope.clone();
        let argument = |Parameter {
                            name,
                            mut value,
                            is_borrowed,
                            ..
                        }| {
            let tokens = value.to_token_stream();
            if mentions(&tokens, "frame") || tokens.to_string().len() > MAX_INLINE_ARGUMENT {
                let name = self.fresh_local(&name, &taken);
                taken.locals.push(name.clone());
                lets.extend(quote!(let #name = #value;));
                value = rust!(#name);
            }
            if is_borrowed { value.borrowed() } else { value }
        };
        let values = parameters.into_iter().map(argument).collect();
        (lets, values)
    }

    /// Returns the scope of the method for `body`, with a parameter for everything of the caller's that it may use.
    fn callee(
        &self,
        heading: &Heading,
        body: &Fragment,
        arguments: &[MacroArgument],
        caller: &Scope,
    ) -> Callee {
        let mut scope = Scope {
            region: heading.region,
            ..caller.clone()
        };
        scope.bounds.clear();
        scope.names.clear();
        scope.variants.clear();
        scope.locals.clear();
        scope.function = Rc::new(Function {
            has_comments: true,
            ..self.function_facts(&heading.name, &body.block, &scope)
        });
        let mut callee = Callee {
            parameters: Vec::new(),
            scope,
        };
        for MacroArgument {
            name,
            bound,
            code,
            subject,
            ..
        } in arguments
        {
            let is_moved = is_used_once(*bound, &body.block.steps, body.end());
            let name = snake(name);
            let inner = self.add_parameter(&name, code, is_moved, &mut callee);
            callee.scope.bounds.insert(*bound, inner);
            let fields = subject.and_then(|subject| caller.variants.get(&subject));
            self.add_fields(&name, Scrutinee::Bound(*bound), fields, &mut callee);
        }
        for subject in subjects_of(body) {
            let (outer, text) = match subject {
                Scrutinee::Bound(id) if !caller.bounds.contains_key(&id) => continue,
                Scrutinee::Bound(id) => (caller.bounds.get(&id), self.local_name(id, caller)),
                Scrutinee::Variable(id) => (
                    caller.names.get(&id),
                    self.names.value(&self.model.variable(id).name),
                ),
            };
            if let Some(outer) = outer {
                let inner = self.add_parameter(&text, outer, outer.is_temporary(), &mut callee);
                match subject {
                    Scrutinee::Bound(id) => callee.scope.bounds.insert(id, inner),
                    Scrutinee::Variable(id) => callee.scope.names.insert(id, inner),
                };
            }
            self.add_fields(&text, subject, caller.variants.get(&subject), &mut callee);
        }
        callee
    }

    /// Adds a parameter for each field of `subject` that a `match` in the caller has bound.
    fn add_fields(
        &self,
        holder: &str,
        subject: Scrutinee,
        fields: Option<&VariantBindings>,
        callee: &mut Callee,
    ) {
        let Some(fields) = fields else { return };
        let mut inner = VariantBindings::new();
        for (field, code) in fields {
            inner.insert(
                *field,
                self.add_parameter(&format!("{holder}_{}", snake(field)), code, false, callee),
            );
        }
        callee.scope.variants.insert(subject, inner);
    }

    /// Adds a parameter that receives the caller's `code`, and returns the code that reads it inside the method. The
    /// parameter owns its value if `is_moved` is `true` or the type is `Copy`.
    fn add_parameter(&self, name: &str, code: &Code, is_moved: bool, callee: &mut Callee) -> Code {
        let name = self.fresh_local(&ident(name), &callee.scope);
        callee.scope.locals.push(name.clone());
        let ty = code.ty.clone();
        let t = self.rust_type(&code.ty);
        let local = |form| Code {
            is_computed: code.is_computed,
            ..Code::new(rust!(#name), form, ty.clone())
        };
        let borrows_process = ["self", "frame"]
            .iter()
            .any(|owner| mentions(&code.rust.to_token_stream(), owner));
        let (rust_type, value, is_borrowed, inner) = match (&code.slot, code.form) {
            (Some(slot), _) => (
                quote!(rt::Slot<#t>),
                slot.clone().cloned(),
                false,
                Code::in_slot(rust!(#name), ty),
            ),
            (None, ValueCategory::Deferred) => (
                quote!(rt::Eval<#t>),
                code.rust.clone().cloned(),
                false,
                local(ValueCategory::Deferred),
            ),
            (None, _) if ty.is_copy() => (
                t,
                code.clone().into_owned(),
                false,
                local(ValueCategory::Place),
            ),
            (None, _) if is_moved => (
                t,
                code.clone().into_owned(),
                false,
                local(ValueCategory::Owned),
            ),
            (None, _) if borrows_process => (
                quote!(&#t),
                code.clone().into_owned(),
                true,
                local(ValueCategory::Ref),
            ),
            (None, ValueCategory::Ref) => (
                quote!(&#t),
                code.rust.clone(),
                false,
                local(ValueCategory::Ref),
            ),
            (None, ValueCategory::Owned) => (
                quote!(&#t),
                code.rust.clone(),
                true,
                local(ValueCategory::Ref),
            ),
            (None, ValueCategory::Place) => (
                quote!(&#t),
                code.clone().into_ref(),
                false,
                local(ValueCategory::Ref),
            ),
        };
        callee.parameters.push(Parameter {
            name,
            rust_type,
            value,
            is_borrowed,
        });
        inner
    }
}

/// Returns the bound names and variables that `body` mentions, in order of first occurrence.
fn subjects_of(body: &Fragment) -> Vec<Scrutinee> {
    let mut found = Vec::new();
    let mut seen = HashSet::new();
    body.block.each_expr(&mut |e| {
        e.each(&mut |e| {
            if !matches!(e.kind, ExprKind::CallBound(..)) && seen.insert(FreeName::of(e)) {
                found.extend(Scrutinee::of(e));
            }
        });
    });
    found
}
