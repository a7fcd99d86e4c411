//! Code generation for the global variables of a mapping macro: the one that it maps, and those in its arguments.
//!
//! The macro's in-memory resource has a field for each of these variables.

use std::collections::BTreeSet;

use proc_macro2::{Ident, TokenStream};
use quote::{format_ident, quote};

use super::Emitter;
use super::analysis::uses::variables;
use super::code::Scope;
use super::expression::{Rust, rust};
use super::place::Lvalue;
use crate::ir::normal::Step;
use crate::ir::resolved::{BoundId, Expr, PathStep, VariableId};
use crate::middle::infer::MappingUse;

/// Returns the global variables that the macro of `m` reads or assigns, in declaration order.
pub(super) fn globals_of(m: &MappingUse) -> BTreeSet<VariableId> {
    let mut found = BTreeSet::new();
    for steps in [&m.read, &m.write] {
        found.extend(read_by_operators(steps));
        steps.iter().for_each(|step| {
            step.each(&mut |step| {
                if let Step::Read {
                    parameter: global, ..
                }
                | Step::Assign {
                    variable: global, ..
                } = step
                {
                    found.insert(*global);
                }
            });
        });
    }
    found
}

/// Returns the global variables that `steps` pass to operators. All other uses are steps of their own.
fn read_by_operators(steps: &[Step]) -> BTreeSet<VariableId> {
    variables(steps, None).into_iter().collect()
}

impl Emitter<'_> {
    /// Returns the name of the resource's field for a global variable.
    pub(super) fn global_field(&self, global: VariableId) -> Ident {
        format_ident!("global_{}", self.name(&self.model.variable(global).name))
    }

    /// Generates the statements that load the global variables for the operators in `steps`, and adds them to `scope`.
    ///
    /// An operator sees the values from before the step, which are the committed ones. The `view` records the read.
    pub(super) fn load_globals(&self, steps: &[Step], scope: &mut Scope) -> TokenStream {
        let mut out = TokenStream::new();
        for global in read_by_operators(steps) {
            let field = self.global_field(global);
            let name = self.fresh_name(&field, scope);
            scope
                .names
                .insert(global, self.local_binding(global, &name));
            out.extend(quote!(self.#field.view(section)?; let #name = self.#field.load();));
        }
        out
    }

    /// Generates a mapping macro's read of a global variable, whose result is `bound`.
    pub(super) fn read_global(
        &self,
        bound: BoundId,
        global: VariableId,
        scope: &mut Scope,
    ) -> TokenStream {
        let name = self.fresh_name(&self.name(&self.model.bound(bound).name), scope);
        scope
            .bounds
            .insert(bound, self.local_binding(global, &name));
        let field = self.global_field(global);
        quote!(let #name = self.#field.view(section)?.clone();)
    }

    /// Generates an assignment to `$variable` inside a mapping macro. A non-empty `path` selects the element or field
    /// to assign, as in `$variable[i].f := e`.
    pub(super) fn assign_mapped(
        &self,
        path: &[PathStep],
        value: &Expr,
        scope: &Scope,
    ) -> TokenStream {
        let Some(mapped) = &scope.mapped else {
            return quote!();
        };
        let variable = &mapped.variable;
        let ty = &mapped.stored;
        let new = &self.temporaries.new;
        if path.is_empty() {
            return mapped.store(&self.owned(value, ty, scope));
        }
        let start = match mapped.is_slot {
            true => Lvalue::behind(rust!(#variable.get_mut()).tried(), ty),
            false => Lvalue::named(rust!(#variable), ty),
        };
        let target = self.place_of(start, path, scope);
        let value = self.owned(value, &target.ty, scope);
        let place = target.write;
        quote!(let #new = #value; #place = #new;)
    }

    /// Generates a mapping macro's assignment to a global variable, or to the part of it at `path`.
    pub(super) fn assign_global(
        &self,
        global: VariableId,
        path: &[PathStep],
        e: &Expr,
        scope: &Scope,
    ) -> TokenStream {
        let field = self.global_field(global);
        let new = &self.temporaries.new;
        let whole = rust!(self.#field.get_mut(section));
        if path.is_empty() {
            let value = self.stored(global, e, scope);
            return quote!(let #new = #value; *#whole = #new;);
        }
        let whole = if self.is_slot(global) {
            rust!(#whole.get_mut()).tried()
        } else {
            whole
        };
        let target = self.place_of(
            Lvalue::behind(whole, &self.types.variables[global.index()]),
            path,
            scope,
        );
        let value = self.owned(e, &target.ty, scope);
        let place = target.write;
        quote!(let #new = #value; #place = #new;)
    }

    /// Generates the constructor and the marker trait's `impl` for `name`, the resource of `m`. `whole` is the type of
    /// the mapped variable.
    pub(super) fn resource_constructor(
        &self,
        m: &MappingUse,
        name: &Ident,
        marker: &TokenStream,
        whole: &TokenStream,
    ) -> TokenStream {
        let globals = globals_of(m);
        if globals.is_empty() {
            return quote!(rt::over_variable!(#name: #marker, #whole););
        }
        let fields: Vec<_> = globals
            .iter()
            .map(|global| self.global_field(*global))
            .collect();
        let types = globals.iter().map(|global| self.stored_type(*global));
        quote! {
            impl #name {
                /// Creates a resource that runs the mapping macro on the in-memory `variable`. The last parameters are
                /// the global variables that the macro's arguments use, in the order of their declarations.
                pub fn new(
                    variable: &rt::Shared<#whole>,
                    constants: &::std::sync::Arc<Constants>,
                    #(#fields: &rt::Shared<#types>),*
                ) -> Self {
                    Self { variable: variable.clone(), constants: constants.clone(), #(#fields: #fields.clone()),* }
                }
            }
            impl #marker for #name {}
        }
    }

    /// Generates the arguments that follow `constants` in a call of the constructor, inside a method of `Variables`.
    pub(super) fn global_arguments(&self, m: &MappingUse) -> Rust {
        let names = globals_of(m)
            .into_iter()
            .map(|global| self.name(&self.model.variable(global).name));
        names.fold(rust!(), |list, name| rust!(#list, &self.#name))
    }
}
