//! Code generation for the in-memory resources of the model's environment, each of which runs a mapping macro over a
//! variable.

use proc_macro2::{Ident, TokenStream};
use quote::quote;

use super::Emitter;
use super::analysis::uses::{any_expr, any_step};
use super::code::{Code, MappingScope, Scope, ValueCategory};
use super::expression::{Rust, rust};
use super::macro_globals::globals_of;
use super::names::ident;
use super::steps::{StepContext, YieldMode, yielded_name};
use super::temporaries::TemporaryNames;
use crate::ir::normal::Step;
use crate::ir::resolved::ExprKind;
use crate::ir::types::Type;
use crate::middle::infer::MappingUse;

impl Emitter<'_> {
    /// Returns the name of the generated resource struct through which processes access the variable `m.variable`.
    pub(super) fn mapping_name(&self, m: &MappingUse) -> Ident {
        let at = self
            .types
            .mappings
            .iter()
            .position(|x| std::ptr::eq(x, m))
            .expect("every mapping use is in `Types::mappings`");
        ident(&self.names.mappings[at])
    }

    /// Generates a resource struct through which processes access the variable `m.variable`. Its `read` and `write` run
    /// the variable's mapping macro. If there is no mapping macro, they only convert between the variable's type and
    /// the parameter's type.
    pub(super) fn mapping(&self, m: &MappingUse) -> TokenStream {
        let name = self.mapping_name(m);
        let of = &self.model.variable(m.variable).name;
        let value = &self.temporaries.value;
        let whole = self.whole_type(m);
        let whole_rust = self.rust_type(&whole);
        let whole_rust = if self.is_slot(m.variable) {
            quote!(rt::Slot<#whole_rust>)
        } else {
            whole_rust
        };
        // With indices, the slot wraps the whole variable, not the entry that `$variable` stands for.
        let is_slot = self.is_slot(m.variable) && m.types.indices.is_empty();
        let index = self.index_type(&m.types.indices);
        let read_type = self.rust_type(&m.types.read);
        let write_type = self.rust_type(&m.types.write);
        let index_name = if m.types.indices.is_empty() {
            quote!((): )
        } else {
            quote!(index:)
        };
        let marker = match m.mapping.map(|id| self.marker_name(id)) {
            Some(marker) => quote!(#marker),
            None => quote!(rt::PlainVariable),
        };
        let doc = match m.mapping {
            Some(id) => format!(
                " An in-memory resource that runs the mapping macro `{}` over the variable `{of}`.",
                self.model.mapping_macros[id.index()].name
            ),
            None => format!(" An in-memory resource for the unmapped variable `{of}`."),
        };
        let (read, write) = match m.mapping {
            None => self.plain_access(m, &whole, is_slot),
            Some(_) => self.mapped_access(m, &whole, is_slot),
        };
        let globals = globals_of(m)
            .into_iter()
            .map(|global| (self.global_field(global), self.stored_type(global)));
        let globals = globals.map(|(field, t)| quote!(#field: rt::Shared<#t>));
        let constructor = self.resource_constructor(m, &name, &marker, &whole_rust);
        quote! {
            #[doc = #doc]
            pub struct #name {
                variable: rt::Shared<#whole_rust>,
                constants: ::std::sync::Arc<Constants>,
                #(#globals,)*
            }
            impl rt::MappingMacro for #name {
                type Index = #index;
                type Read = #read_type;
                type Write = #write_type;

                fn read(&mut self, section: &mut rt::Section, #index_name &#index) -> rt::Step<#read_type> { #read }

                fn write(&mut self, section: &mut rt::Section, #index_name &#index, #value: #write_type) -> rt::Step<()> { #write }
            }
            #constructor
        }
    }

    /// Generates the bodies of a resource's `read` and `write` methods for a variable without a mapping macro. The
    /// methods convert between the type that the variable stores and the types that the archetype reads and writes.
    fn plain_access(
        &self,
        m: &MappingUse,
        whole: &Type,
        is_slot: bool,
    ) -> (TokenStream, TokenStream) {
        let value = &self.temporaries.value;
        let (get, get_mut) = self.entry(m, whole);
        let written = Code::owned(rust!(#value), m.types.write.clone());
        let stored = self.coerce(written, &m.stored).into_owned();
        let found = match is_slot {
            true => Code::in_slot(get, m.stored.clone()),
            false => Code::new(get, ValueCategory::Ref, m.stored.clone()),
        };
        let found = self.coerce(found, &m.types.read).into_owned();
        let new = if is_slot {
            quote!(rt::Slot::Value(#value))
        } else {
            quote!(#value)
        };
        (
            quote!(Ok(#found)),
            quote!(let #value = #stored; *#get_mut = #new; Ok(())),
        )
    }

    /// Generates the bodies of a resource's `read` and `write` methods for a variable with a mapping macro. Each method
    /// runs the macro's block of the same name.
    fn mapped_access(
        &self,
        m: &MappingUse,
        whole: &Type,
        is_slot: bool,
    ) -> (TokenStream, TokenStream) {
        let TemporaryNames {
            variable,
            value,
            process,
            ..
        } = &self.temporaries;
        let (get, get_mut) = self.entry(m, whole);
        let mapped = MappingScope {
            variable: variable.clone(),
            stored: m.stored.clone(),
            is_slot,
            value: value.clone(),
            written: m.types.write.clone(),
        };
        let mut scope = Scope {
            self_id: Some((rust!(#process), m.self_type.clone())),
            state: rust!(self),
            mapped: Some(mapped),
            ..Scope::of_constants(rust!(self.constants))
        };
        let self_rust = self.rust_type(&m.self_type);
        let mentions_self =
            |steps: &[Step]| any_expr(steps, None, |e| matches!(e.kind, ExprKind::SelfId));
        let process = (mentions_self(&m.read) || mentions_self(&m.write)).then(
            || quote!(let #process = <#self_rust as rt::Data>::from_value(section.process())?;),
        );
        let changes = any_step(&m.read, |step| matches!(step, Step::AssignMapped { .. }));
        let (mutable, store) = if changes {
            (quote!(mut), quote!(*#get_mut = #variable;))
        } else {
            Default::default()
        };
        let is_yield = |step: &Step| matches!(step, Step::Yield(_));
        let is_straight = matches!(m.read.split_last(), Some((Step::Yield(_), before)) if !any_step(before, is_yield));
        let yields = if is_straight {
            YieldMode::Last
        } else {
            YieldMode::Result
        };
        let context = StepContext {
            yields,
            yielded: &m.types.read,
            end: None,
        };
        let mut inner = scope.clone();
        let globals = self.load_globals(&m.read, &mut inner);
        let steps = self.steps(&m.read, &context, &mut inner);
        let (start, result) = match (is_straight, m.read.last().and_then(yielded_name)) {
            (true, Some(name)) => {
                let name = self.owned(name, &m.types.read, &inner);
                (quote!(), quote!(Ok(#name)))
            }
            (true, None) => (quote!(), quote!(Ok(result))),
            (false, _) => (
                quote!(let mut result = None;),
                quote!(result.ok_or(rt::Abort::Retry)),
            ),
        };
        let read = quote!(#process #globals let #mutable #variable = #get.clone(); #start #steps #store #result);
        let context = StepContext {
            yields: YieldMode::Store,
            yielded: &m.stored,
            end: None,
        };
        let globals = self.load_globals(&m.write, &mut scope);
        let steps = self.steps(&m.write, &context, &mut scope);
        (
            read,
            quote!(#process #globals let mut #variable = #get.clone(); #steps *#get_mut = #variable; Ok(())),
        )
    }

    /// Returns the type of the entire variable `m.variable`. For an access such as `network[i]`, this is the type of
    /// `network`, not of one entry.
    pub(super) fn whole_type(&self, m: &MappingUse) -> Type {
        if !m.global && m.types.indices.is_empty() && m.mapping.is_some() {
            m.stored.clone()
        } else {
            self.types.variables[m.variable.index()].clone()
        }
    }

    /// Generates the expressions with which a resource's `read` and `write` methods reach their data: a shared and a
    /// mutable reference. The data is the variable's entry at the methods' `index` argument, or the whole variable if
    /// there are no indices.
    fn entry(&self, m: &MappingUse, whole: &Type) -> (Rust, Rust) {
        let mut get = rust!(self.variable.view(section)).tried();
        let mut get_mut = rust!(self.variable.get_mut(section));
        let mut t = whole.clone();
        let count = m.types.indices.len();
        if count > 0 && self.is_slot(m.variable) {
            (get, get_mut) = (rust!(#get.get()).tried(), rust!(#get_mut.get_mut()).tried());
        }
        for (n, index_type) in m.types.indices.iter().enumerate() {
            let at = proc_macro2::Literal::usize_unsuffixed(n);
            let index = if count == 1 {
                rust!(index)
            } else {
                rust!(index.#at).borrowed()
            };
            let from = self.rust_type(index_type);
            let (key, entry) = match t {
                Type::Function(k, v) if *k == *index_type => (index, *v),
                Type::Function(k, v) => {
                    let to = self.rust_type(&k);
                    (rust!(&rt::convert::<#from, #to>(#index)?), *v)
                }
                Type::Seq(v) if *index_type == Type::Int => (index.dereferenced(), *v),
                Type::Seq(v) => (rust!(rt::convert::<#from, i64>(#index)).tried(), *v),
                _ => {
                    let key = rust!(&rt::Data::to_value(#index));
                    get = rust!(rt::value_at(#get, #key)).tried();
                    get_mut = rust!(rt::value_index_mut(#get_mut, #key)).tried();
                    t = Type::Value;
                    continue;
                }
            };
            get = rust!(#get.at(#key)).tried();
            get_mut = rust!(#get_mut.at_mut(#key)).tried();
            t = entry;
        }
        (get, get_mut)
    }
}
