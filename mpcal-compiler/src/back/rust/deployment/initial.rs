//! Code generation for the initial values that a node evaluates.
//!
//! These are the values of plain variables, the values whose domains give the indices of standard resources, and the
//! values that these or a process's arguments mention. All others may depend on checker-only constants, which have no
//! meaningful value in production, so a node evaluates them only if it runs the mapping macros in memory.

use std::collections::HashSet;

use proc_macro2::{Group, Ident, TokenStream, TokenTree};
use quote::quote;

use super::{uses, Instance, Slot};
use crate::back::rust::environment::VariableField;
use crate::back::rust::names::ident;
use crate::back::rust::{production, Emitter};
use crate::ir::normal::Normal;
use crate::ir::resolved::{Argument, Expr, ExprKind, Initial, Model, Standard};

/// Returns `true` if the resource of `standard` needs the domain of its variable. `has_fixed_keys` is `true` if the
/// indices at which the process has inboxes or timers are known when it starts.
fn needs_domain(standard: Standard, has_fixed_keys: bool) -> bool {
    match standard {
        Standard::FailureDetector => true,
        Standard::ReliableLink | Standard::BoundedLink | Standard::DurableLink => !has_fixed_keys,
        Standard::LossyLink | Standard::ReorderingLink => !has_fixed_keys,
        Standard::Timer | Standard::Timeout | Standard::Lease | Standard::LeaseGrant => !has_fixed_keys,
        Standard::Broadcast | Standard::LossyBroadcast | Standard::Crash => false,
        Standard::Requests | Standard::Replies | Standard::Call => false,
    }
}

/// Returns the initial values whose domains a node needs. Their constants are not checker-only.
pub(in crate::back::rust) fn domains<'m>(model: &'m Model, normal: &'m Normal) -> Vec<&'m Expr> {
    let mut found = Vec::new();
    for process in &model.processes {
        let parameters = &model.archetypes[process.archetype.index()].parameters;
        for ((parameter, argument), mapping) in parameters.iter().zip(&process.arguments).zip(&process.mappings) {
            let Some(standard) = mapping.and_then(|id| model.mapping_macros[id.index()].standard) else { continue };
            let fixed = uses::fixed_variables(model, normal, process.archetype);
            let accesses = uses::accesses(model, normal, process.archetype, *parameter);
            let keyed = accesses.iter().filter(|access| !access.is_write || super::delivery(standard).is_none());
            let has_fixed_keys = keyed.flat_map(|access| &access.indices).all(|index| uses::is_fixed(index, &fixed));
            if needs_domain(standard, has_fixed_keys) {
                found.extend(initial_value(model, argument));
            }
        }
    }
    found
}

fn initial_value<'m>(model: &'m Model, argument: &'m Argument) -> Option<&'m Expr> {
    match argument {
        Argument::Value(e) => Some(e),
        Argument::Ref(global, ..) => match &model.variable(*global).initial {
            Initial::Value(e) | Initial::Element(e) => Some(e),
            Initial::None => None,
        },
    }
}

impl Slot<'_> {
    /// Returns `true` if the default resource needs the domain of the variable's initial value.
    pub(super) fn needs_domain(&self) -> bool {
        !self.types.indices.is_empty() && self.standard.is_some_and(|kind| needs_domain(kind, self.keys.is_some()))
    }
}

impl Emitter<'_> {
    /// Generates the body of `Wiring::wire` around `wires`, and the struct `name` if they use any initial values. In
    /// `wires`, `self` has these values, and `variables` is an `Option<Variables>`.
    pub(super) fn with_initial_values(
        &self,
        name: &Ident,
        instances: &[Instance<'_>],
        wires: &TokenStream,
    ) -> (TokenStream, TokenStream) {
        let needed = self.needed_fields(instances);
        let variables = quote!(let variables = node.variables::<Self>(constants)?;);
        if needed.is_empty() {
            return (quote!(), quote!(#variables #wires Ok(())));
        }
        let (names, types): (Vec<_>, Vec<_>) = needed.iter().map(|field| (&field.name, &field.field_type)).unzip();
        let values = needed.iter().map(|field| &field.initial);
        let initializers = needed.iter().map(VariableField::initializer);
        let item = quote! {
            /// The variables whose initial values a node needs.
            struct #name {
                #(#names: #types,)*
            }
            impl #name {
                fn new(variables: Option<&Variables>, constants: &Constants) -> rt::Eval<Self> {
                    if let Some(all) = variables {
                        return Ok(Self { #(#names: all.#names.clone()),* });
                    }
                    #(let #names = #values;)*
                    Ok(Self { #(#initializers),* })
                }

                fn wire(
                    &self,
                    variables: Option<Variables>,
                    constants: &::std::sync::Arc<Constants>,
                    node: &mut rt::wiring::NodeWiring<'_>,
                ) -> rt::deploy::Result<()> {
                    #wires
                    Ok(())
                }
            }
        };
        (item, quote!(#variables #name::new(variables.as_ref(), constants)?.wire(variables, constants, node)))
    }

    /// Returns the fields of `Variables` whose initial values a node needs, in declaration order.
    fn needed_fields(&self, instances: &[Instance<'_>]) -> Vec<VariableField> {
        let (mut globals, mut exprs, mut own) = (HashSet::new(), Vec::new(), Vec::new());
        for Instance { position, process, slots, .. } in instances {
            let parameters = &self.model.archetypes[process.archetype.index()].parameters;
            let values = parameters.iter().zip(&process.arguments).filter(|(parameter, _)| self.is_value(**parameter));
            exprs.extend(values.filter_map(|(_, argument)| initial_value(self.model, argument)));
            for slot in slots.iter().filter(|slot| slot.mapping.is_none() || slot.needs_domain()) {
                globals.extend(slot.global);
                exprs.extend(initial_value(self.model, slot.argument));
                if let Argument::Value(e) = slot.argument {
                    own.extend(self.own_variable(*position, process, slot.parameter, slot.mapping, e));
                }
            }
        }
        production::walk(self.model, exprs, &mut |e, pending| {
            if let ExprKind::Variable(id) = e.kind {
                globals.insert(id);
            }
            e.each_child(&mut |child| pending.push(child));
        });
        let all = self.model.globals.iter().zip(self.globals());
        all.filter(|(id, _)| globals.contains(*id)).map(|(_, field)| field).chain(own).collect()
    }

    /// Generates the optional resource that runs the mapping macro of `slot` in memory.
    pub(super) fn in_memory(&self, instance: &Instance<'_>, slot: &Slot<'_>) -> TokenStream {
        let Instance { position, process, scope, .. } = instance;
        let resource = self.process_argument((*position, process), slot.parameter, slot.argument, slot.mapping, scope);
        let resource = replace_self(quote!(#resource), &ident("all"));
        quote!(if let Some(all) = &variables { Some(#resource) } else { None })
    }
}

fn replace_self(tokens: TokenStream, name: &Ident) -> TokenStream {
    let replace = |token| match token {
        TokenTree::Ident(word) if word == "self" => TokenTree::Ident(name.clone()),
        TokenTree::Group(group) => Group::new(group.delimiter(), replace_self(group.stream(), name)).into(),
        other => other,
    };
    tokens.into_iter().map(replace).collect()
}
