//! Code generation for the initial values that a node evaluates.
//!
//! These are the values of plain variables, the values whose domains give the indices of standard resources, and the
//! values that these or a process's arguments mention. All others may depend on checker-only constants, which have no
//! meaningful value in production, so a node evaluates one only if a mapping macro that runs in memory uses it.

use std::collections::HashSet;

use proc_macro2::{Group, Ident, TokenStream, TokenTree};
use quote::quote;

use super::{Instance, Slot, uses};
use crate::back::rust::code::{GlobalAccess, Scope};
use crate::back::rust::environment::VariableField;
use crate::back::rust::expression::{TemplatePart, rust};
use crate::back::rust::macro_globals::globals_of;
use crate::back::rust::name_allocator::NameSet;
use crate::back::rust::names::ident;
use crate::back::rust::{Emitter, production};
use crate::ir::normal::Normal;
use crate::ir::resolved::{Argument, Expr, ExprKind, Model, VariableId};
use crate::ir::standard::Kind;

/// Returns the initial values whose domains a node needs. Their constants are not checker-only.
pub(in crate::back::rust) fn domains<'m>(model: &'m Model, normal: &'m Normal) -> Vec<&'m Expr> {
    let mut found = Vec::new();
    for process in &model.processes {
        let parameters = &model.archetypes[process.archetype.index()].parameters;
        for ((parameter, argument), mapping) in parameters
            .iter()
            .zip(&process.arguments)
            .zip(&process.mappings)
        {
            let Some(standard) = mapping.and_then(|id| model.mapping_macros[id.index()].standard)
            else {
                continue;
            };
            let fixed = uses::fixed_variables(model, normal, process.archetype);
            let accesses = uses::accesses(model, normal, process.archetype, *parameter);
            let keyed = accesses
                .iter()
                .filter(|access| !access.is_write || standard.delivery().is_none());
            let has_fixed_keys = keyed
                .flat_map(|access| &access.indices)
                .all(|index| uses::is_fixed(index, &fixed));
            if standard.needs_domain(has_fixed_keys) {
                found.extend(initial_value(model, argument));
            }
        }
    }
    found
}

fn initial_value<'m>(model: &'m Model, argument: &'m Argument) -> Option<&'m Expr> {
    match argument {
        Argument::Value(e) => Some(e),
        Argument::Ref(global, ..) => production::expression(&model.variable(*global).initial),
    }
}

/// Returns `true` if the mapping macro of some parameter may run in memory.
pub(super) fn may_run_macros(instances: &[Instance<'_>]) -> bool {
    let mut slots = instances.iter().flat_map(|instance| &instance.slots);
    slots.any(Slot::may_run_in_memory)
}

impl Slot<'_> {
    /// Returns `true` if the parameter has no default resource, so that its mapping macro may run in memory.
    fn may_run_in_memory(&self) -> bool {
        self.mapping.is_some()
            && self.resource.is_none()
            && matches!(self.kind(), None | Some(Kind::Call))
    }

    /// Returns `true` if the default resource needs the domain of the variable's initial value.
    pub(super) fn needs_domain(&self) -> bool {
        (!self.types.indices.is_empty() || self.kind() == Some(Kind::MessageSet))
            && self
                .standard
                .is_some_and(|standard| standard.needs_domain(self.keys.is_some()))
    }
}

impl Emitter<'_> {
    /// Generates the structs for the initial values that `wires` use, and the body of `Wiring::wire`. In `wires`, `self`
    /// has the values that every node needs, and the optional `variables` has those of the macros that run in memory.
    pub(super) fn with_initial_values(
        &self,
        type_names: &mut NameSet,
        instances: &[Instance<'_>],
        wires: &TokenStream,
    ) -> (TokenStream, TokenStream) {
        let name = ident(&type_names.take("InitialValues", ""));
        let needed = self.needed_fields(instances, false);
        let names = needed.iter().map(|(_, field)| &field.name);

        let mut items = TokenStream::new();
        let mut setup = TokenStream::new();
        let node = self.needs_choice(&needed).then(|| quote!(, node));
        let mut values = quote!(let values = #name::new(constants #node)?;);
        let mut parameter = None;
        if may_run_macros(instances) {
            let all = ident(&type_names.take("MacroVariables", ""));
            let fields = self.needed_fields(instances, true);
            items = self.values_struct(&all, &fields);
            let evaluate = if self.needs_choice(&fields) {
                quote!(chosen_macro_variables::<Self, _>(|node| #all::new(constants, node)))
            } else {
                quote!(macro_variables::<Self, _>(|| #all::new(constants)))
            };
            setup = quote!(let variables = node.#evaluate?;);
            parameter = Some(quote!(variables: Option<#all>,));
            values = quote! {
                let values = match &variables {
                    Some(all) => #name { #(#names: all.#names.clone()),* },
                    None => #name::new(constants #node)?,
                };
            };
        }
        if needed.is_empty() {
            return (items, quote!(#setup #wires Ok(())));
        }

        items.extend(self.values_struct(&name, &needed));
        items.extend(quote! {
            impl #name {
                fn wire(
                    &self,
                    #parameter
                    constants: &::std::sync::Arc<Constants>,
                    node: &mut rt::wiring::NodeWiring<'_>,
                ) -> rt::deploy::Result<()> {
                    #wires
                    Ok(())
                }
            }
        });
        let argument = parameter.map(|_| quote!(variables,));
        (
            items,
            quote!(#setup #values values.wire(#argument constants, node)),
        )
    }

    /// Returns the global variables `x \in S` whose initial values a node may need.
    pub(super) fn chosen_globals(&self, instances: &[Instance<'_>]) -> Vec<VariableId> {
        let needed = self.needed_fields(instances, true).into_iter();
        needed
            .map(|(id, _)| id)
            .filter(|id| self.is_chosen(*id))
            .collect()
    }

    fn needs_choice(&self, fields: &[(VariableId, VariableField)]) -> bool {
        fields.iter().any(|(id, _)| self.is_chosen(*id))
    }

    /// Generates the struct `name`, whose constructor evaluates the initial values of `fields`.
    fn values_struct(&self, name: &Ident, fields: &[(VariableId, VariableField)]) -> TokenStream {
        let (names, types): (Vec<_>, Vec<_>) = fields
            .iter()
            .map(|(_, field)| (&field.name, &field.field_type))
            .unzip();
        let initializers = fields.iter().map(|(_, field)| field.initializer());
        let choice = self.needs_choice(fields).then(|| self.choice_parameter());
        let scope = Scope {
            globals: GlobalAccess::Names,
            ..Scope::of_constants(rust!(constants))
        };
        let values = fields.iter().map(|(id, field)| {
            let initial = if self.is_chosen(*id) {
                self.chosen_value(*id, &scope)
            } else {
                field.initial.clone()
            };
            if !initial.fails() {
                return quote!(#initial);
            }

            let model = &*self.model.name;
            let variable = &*self.model.variable(*id).name;
            let result = initial.into_result();
            quote!(rt::wiring::initial_value(#model, #variable, || #result)?)
        });

        quote! {
            /// Variables whose initial values a node needs.
            struct #name {
                #(#names: #types,)*
            }
            impl #name {
                fn new(constants: &Constants #choice) -> rt::Eval<Self> {
                    #(let #names = #values;)*
                    Ok(Self { #(#initializers),* })
                }
            }
        }
    }

    /// Generates the statements that declare the mirrors of a process, and `archetype` with the upkeep of these.
    pub(super) fn with_mirrors(
        &self,
        instance: &Instance<'_>,
        all: &[Instance<'_>],
        mut archetype: TokenStream,
    ) -> (TokenStream, TokenStream) {
        let mut declarations = TokenStream::new();
        for mirror in &self.model.observed.mirrors {
            let is_reader = |slot: &Slot<'_>| {
                slot.may_run_in_memory() && globals_of(slot.usage).contains(&mirror.global)
            };
            let is_written = mirror.covers(instance.position)
                && all.iter().flat_map(|other| &other.slots).any(is_reader);
            let name = &self.model.variable(mirror.global).name;

            if is_written || instance.slots.iter().any(is_reader) {
                let text = &**name;
                declarations.extend(quote!(process.use_mirror(#text, #is_written);));
            }
            if is_written {
                let field = self.name(name);
                let part = self.mirrored_part(instance.position, mirror);
                archetype = quote!(rt::Mirrored::on_node(#archetype, variables.as_ref().map(|all| &all.#field), #part)?);
            }
        }
        (declarations, archetype)
    }

    /// Returns the variables whose initial values a node needs, in declaration order.
    fn needed_fields(
        &self,
        instances: &[Instance<'_>],
        is_in_memory: bool,
    ) -> Vec<(VariableId, VariableField)> {
        let runs_macro = |slot: &Slot<'_>| is_in_memory && slot.may_run_in_memory();
        let mut globals = HashSet::new();
        let mut exprs = Vec::new();
        let mut process_fields = Vec::new();
        for Instance {
            position,
            process,
            slots,
            ..
        } in instances
        {
            let parameters = &self.model.archetypes[process.archetype.index()].parameters;
            let values = parameters
                .iter()
                .zip(&process.arguments)
                .filter(|(parameter, _)| self.is_value(**parameter));
            exprs.extend(values.filter_map(|(_, argument)| initial_value(self.model, argument)));
            for slot in slots
                .iter()
                .filter(|slot| slot.mapping.is_none() || slot.needs_domain() || runs_macro(slot))
            {
                globals.extend(slot.global);
                exprs.extend(initial_value(self.model, slot.argument));
                if let Argument::Value(e) = slot.argument {
                    let field =
                        self.own_variable(*position, process, slot.parameter, slot.mapping, e);
                    process_fields.extend(field.map(|field| (slot.parameter, field)));
                }
            }

            for global in slots
                .iter()
                .filter(|slot| runs_macro(slot))
                .flat_map(|slot| globals_of(slot.usage))
            {
                globals.insert(global);
                exprs.extend(production::expression(&self.model.variable(global).initial));
            }
        }
        production::walk(self.model, exprs, &mut |e, pending| {
            if let ExprKind::Variable(id) = e.kind {
                globals.insert(id);
            }
            e.each_child(&mut |child| pending.push(child));
        });
        let all = self.model.globals.iter().zip(self.globals());
        all.filter(|(id, _)| globals.contains(*id))
            .map(|(id, field)| (*id, field))
            .chain(process_fields)
            .collect()
    }

    /// Generates the optional resource that runs the mapping macro of `slot` in memory.
    pub(super) fn in_memory(&self, instance: &Instance<'_>, slot: &Slot<'_>) -> TokenStream {
        let Instance {
            position,
            process,
            scope,
            ..
        } = instance;
        let resource = self.process_argument(
            (*position, process),
            slot.parameter,
            slot.argument,
            slot.mapping,
            scope,
        );
        let resource = replace_self(quote!(#resource), &ident("all"));
        quote!(if let Some(all) = &variables { Some(#resource) } else { None })
    }
}

fn replace_self(tokens: TokenStream, name: &Ident) -> TokenStream {
    let replace = |token| match token {
        TokenTree::Ident(word) if word == "self" => TokenTree::Ident(name.clone()),
        TokenTree::Group(group) => {
            Group::new(group.delimiter(), replace_self(group.stream(), name)).into()
        }
        other => other,
    };
    tokens.into_iter().map(replace).collect()
}
