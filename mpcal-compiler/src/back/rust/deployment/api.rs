//! Code generation for the part of a deployment that the user's program calls: `deployment()`, its typed methods, and
//! the handle type of each process declaration.

use std::collections::HashSet;

use proc_macro2::{Ident, TokenStream};
use quote::{format_ident, quote};

use super::queries::ExposedVariable;
use super::{Instance, Slot, ValueParameter};
use crate::back::rust::Emitter;
use crate::back::rust::name_allocator::NameSet;
use crate::back::rust::names::{ident, snake};
use crate::ir::standard::Kind;
use crate::ir::types::Type;

impl Emitter<'_> {
    /// Generates `deployment()` and its result, the type `name`. `choices` has the methods that set initial values.
    pub(super) fn deployment_type(
        &self,
        name: &Ident,
        instances: &[Instance<'_>],
        choices: &TokenStream,
    ) -> TokenStream {
        let mut seen = HashSet::new();
        let slots = instances
            .iter()
            .flat_map(|instance| instance.slots.iter().map(move |slot| (instance, slot)));
        let slots: Vec<_> = slots
            .filter(|(_, slot)| seen.insert(&slot.binding))
            .collect();
        let binds = slots
            .iter()
            .map(|(instance, slot)| self.bind_method(instance, slot));
        let calls = slots
            .iter()
            .filter(|(_, slot)| slot.kind() == Some(Kind::Call));
        let calls = calls.map(|(_, slot)| self.call_method(slot));
        let mut seen = HashSet::new();
        let paired = instances
            .iter()
            .filter_map(Instance::client)
            .filter(|(requests, _)| seen.insert(&requests.binding));
        let unpairs: Vec<_> = paired
            .map(|(requests, replies)| self.unpair_method(requests, replies))
            .collect();
        let values = instances
            .iter()
            .flat_map(|instance| instance.values.iter().map(move |value| (instance, value)));
        let sets = values.map(|(instance, value)| self.set_method(instance, value));
        let serves = instances.iter().map(|instance| serve_method(instance));
        let doc = format!(
            " The nodes of `{}`, with the bindings and services that the program adds.",
            self.model.name
        );
        quote! {
            /// Returns the definition of the model's nodes. Add the bindings that it leaves open, and call `main`.
            pub fn deployment() -> #name {
                #name(rt::deploy::Deployment::default())
            }

            #[doc = #doc]
            #[derive(Clone)]
            pub struct #name(rt::deploy::Deployment<Variables>);
            rt::wiring::deployment!(#name);
            impl #name {
                #(#binds)*
                #(#calls)*
                #(#unpairs)*
                #(#sets)*
                #choices
                #(#serves)*
            }
        }
    }

    /// Generates the trait bounds on the resource that the program may supply for `slot`.
    pub(super) fn resource_bounds(&self, instance: &Instance<'_>, slot: &Slot<'_>) -> TokenStream {
        let index = self.index_type(&slot.types.indices);
        let read = self.rust_type(&slot.types.read);
        let write = self.rust_type(&slot.types.write);
        let marker = slot.mapping.map_or(quote!(rt::PlainVariable), |id| {
            let name = self.marker_name(id);
            quote!(#name)
        });
        match slot.accepts_unindexed(instance) {
            true => {
                quote!(#marker<Index: rt::wiring::OwnIndex<#index>, Read = #read, Write = #write>)
            }
            false => quote!(#marker<Index = #index, Read = #read, Write = #write>),
        }
    }

    fn bind_method(&self, instance: &Instance<'_>, slot: &Slot<'_>) -> TokenStream {
        let method = format_ident!("bind_{}", slot.binding);
        let binding = &slot.binding;
        let id = self.rust_type(instance.id_type);
        let bounds = self.resource_bounds(instance, slot);
        let parameter = self.model.variable(slot.parameter).name;
        let mut doc = match (
            slot.mapping
                .map(|id| self.model.mapping_macros[id.index()].name),
            slot.standard,
        ) {
            (None, _) => format!(" Replaces the storage of the plain variable `{parameter}`."),
            (Some(mapping), standard) if standard.is_some() || slot.resource.is_some() => {
                format!(" Replaces the resource of `{parameter}` that comes with `{mapping}`.")
            }
            (Some(mapping), _) => {
                format!(" Supplies the resource of `{parameter}`, which is mapped via `{mapping}`.")
            }
        };
        let mut bind = quote!(bind);
        if slot.accepts_unindexed(instance) {
            doc.push_str(" It needs no index, as only `self` is used.");
            bind = quote!(bind_own);
        }
        quote! {
            #[doc = #doc]
            #[must_use]
            pub fn #method<T: #bounds>(
                self,
                make: impl Fn(&rt::deploy::BindContext<Constants, #id>) -> Result<T, rt::deploy::BoxError>
                    + Send + Sync + 'static,
            ) -> Self {
                Self(self.0.#bind(#binding, make))
            }
        }
    }

    fn call_method(&self, slot: &Slot<'_>) -> TokenStream {
        let method = format_ident!("call_{}", slot.binding);
        let binding = &slot.binding;
        let result = match &slot.types.read {
            Type::Record(id) => self.types.records[*id]
                .fields
                .iter()
                .find(|(name, _)| &***name == "value"),
            _ => None,
        };
        let result = self.rust_type(result.map_or(&Type::Value, |(_, result)| result));
        let argument = self.rust_type(&slot.types.write);
        let doc = format!(
            " Supplies the service that a write to `{}` calls.",
            self.model.variable(slot.parameter).name
        );
        quote! {
            #[doc = #doc]
            #[must_use]
            pub fn #method<T: rt::deploy::Task<#result>>(
                self,
                call: impl Fn(#argument) -> T + Send + Sync + 'static,
            ) -> Self {
                Self(self.0.call(#binding, call))
            }
        }
    }

    fn unpair_method(&self, requests: &Slot<'_>, replies: &Slot<'_>) -> TokenStream {
        let method = format_ident!("unpair_{}", requests.binding);
        let binding = &requests.binding;
        let [requests, replies] =
            [requests, replies].map(|slot| self.model.variable(slot.parameter).name);
        let doc = format!(
            " Binds `{requests}` and `{replies}` to separate queues, instead of pairing them in a client."
        );
        quote! {
            #[doc = #doc]
            #[must_use]
            pub fn #method(self) -> Self {
                Self(self.0.unpair(#binding))
            }
        }
    }

    fn set_method(&self, instance: &Instance<'_>, value: &ValueParameter) -> TokenStream {
        let name = &value.method;
        let method = ident(&value.method);
        let id = self.rust_type(instance.id_type);
        let t = self.stored_type(value.parameter);
        let parameter = self.model.variable(value.parameter).name;
        let process = instance.process.name;
        let doc = format!(
            " Replaces the argument `{parameter}` of each process `{process}`, given the process's id."
        );
        quote! {
            #[doc = #doc]
            #[must_use]
            pub fn #method(self, value: impl Fn(&#id) -> #t + Send + Sync + 'static) -> Self {
                Self(self.0.argument(#name, value))
            }
        }
    }

    /// Generates the handle type of a process declaration, and its snapshot type.
    pub(super) fn handle_type(&self, instance: &Instance<'_>, types: &mut NameSet) -> TokenStream {
        let name = &instance.handle;
        let process = &*instance.process.name;
        let id = self.rust_type(instance.id_type);
        let doc = self.origin(
            &format!("A handle to a running process `{process}`"),
            instance.process.span,
        );

        let taken: Vec<_> = instance
            .slots
            .iter()
            .map(|slot| self.resource_name(slot.parameter).to_string())
            .collect();
        let mut names = NameSet::of(&[&taken.iter().map(String::as_str).collect::<Vec<_>>()]);
        let variables = self.exposed_variables(instance, &mut names);
        let slots = instance.slots.iter();
        let mut methods: Vec<_> = variables
            .iter()
            .map(variable_accessor)
            .chain(slots.filter_map(|slot| self.queue_accessor(instance, slot)))
            .chain(self.sender_accessor(instance, &mut names))
            .collect();

        // These names come last, so that they never displace a name from the model.
        let queries = self.queries(instance, &variables, types, &mut names);
        methods.extend(queries.methods);
        let snapshot = queries.snapshot;

        let methods = (!methods.is_empty()).then(|| quote!(impl #name { #(#methods)* }));
        quote! {
            #[doc = #doc]
            #[derive(Clone)]
            pub struct #name(rt::deploy::Process<Constants, #id>);
            rt::wiring::handle!(#name, #process, #id);
            #methods
            #snapshot
        }
    }

    /// Returns the plain parameters and the durable local variables that the handle exposes.
    fn exposed_variables(
        &self,
        instance: &Instance<'_>,
        names: &mut NameSet,
    ) -> Vec<ExposedVariable> {
        let plain = instance.slots.iter().filter(|slot| slot.mapping.is_none());
        let mut variables: Vec<_> = plain
            .filter_map(|slot| self.exposed_parameter(slot))
            .collect();

        let archetype = &self.model.archetypes[instance.process.archetype.index()];
        for local in archetype
            .locals
            .iter()
            .filter(|id| self.model.variable(**id).is_durable && !archetype.is_durable)
        {
            let name = self.model.variable(*local).name;
            variables.push(ExposedVariable {
                name,
                method: ident(&names.take(&snake(&name), "_local")),
                rust_type: self.stored_type(*local),
                description: format!("durable local variable `{name}`"),
                is_replaceable: false,
            });
        }
        variables
    }

    /// Describes a plain parameter, or returns `None` if the process uses several fixed entries of it.
    fn exposed_parameter(&self, slot: &Slot<'_>) -> Option<ExposedVariable> {
        let name = self.model.variable(slot.parameter).name;
        let keys = slot.keys.as_deref();
        let (part, rust_type) = match keys.filter(|_| slot.types.indices.len() == 1) {
            Some([_]) => (
                "process's entry of the ",
                self.rust_type(&slot.usage.stored),
            ),
            Some(_) => return None,
            None if self.is_slot(slot.usage.variable) => {
                let whole = self.rust_type(&self.whole_type(slot.usage));
                ("", quote!(rt::Slot<#whole>))
            }
            None => ("", self.rust_type(&self.whole_type(slot.usage))),
        };
        Some(ExposedVariable {
            name,
            method: self.resource_name(slot.parameter),
            rust_type,
            description: format!("{part}variable `{name}`"),
            is_replaceable: true,
        })
    }

    /// Generates the method that returns the sender of unpaired requests.
    fn sender_accessor(&self, instance: &Instance<'_>, names: &mut NameSet) -> Option<TokenStream> {
        let (requests, _) = instance.client()?;
        let name = &*self.model.variable(requests.parameter).name;
        let t = self.rust_type(&requests.types.read);
        let method = ident(&names.take(&format!("{}_sender", snake(name)), ""));
        let doc = format!(
            " Returns the sender of `{name}`. Fails unless `unpair_{}` was called.",
            requests.binding
        );
        let (_, sender) = requests.request_handles();
        Some(accessor_method(&doc, &method, &quote!(#sender<#t>), name))
    }

    /// Generates the method that returns the handle of a `Requests` or a `Replies`.
    fn queue_accessor(&self, instance: &Instance<'_>, slot: &Slot<'_>) -> Option<TokenStream> {
        let name = &*self.model.variable(slot.parameter).name;
        let read = self.rust_type(&slot.types.read);
        let write = self.rust_type(&slot.types.write);
        let (client, sender) = slot.request_handles();
        let (doc, handle) = match (slot.kind(), instance.client()) {
            (Some(Kind::Requests), Some((_, replies))) => {
                let reply = self.rust_type(&replies.types.write);
                let partner = self.model.variable(replies.parameter).name;
                let doc =
                    format!(" Returns the client that sends `{name}` and waits for `{partner}`.");
                (doc, quote!(#client<#read, #reply>))
            }
            (Some(Kind::Requests), None) => (
                format!(" Returns the sender of `{name}`."),
                quote!(#sender<#read>),
            ),
            (Some(Kind::Replies), None) => (
                format!(" Returns the receiver of `{name}`."),
                quote!(rt::wiring::OutputReceiver<#write>),
            ),
            (Some(Kind::Replies), Some((requests, _))) => (
                format!(
                    " Returns the receiver of `{name}` after `unpair_{}`.",
                    requests.binding
                ),
                quote!(rt::wiring::OutputReceiver<#write>),
            ),
            _ => return None,
        };
        let doc = format!("{doc} Fails if the program has replaced the resource.");
        Some(accessor_method(
            &doc,
            &self.resource_name(slot.parameter),
            &handle,
            name,
        ))
    }
}

fn variable_accessor(variable: &ExposedVariable) -> TokenStream {
    let mut doc = format!(" Returns the {}.", variable.description);
    if variable.is_replaceable {
        doc.push_str(" Fails if the program has replaced the resource.");
    }
    let t = &variable.rust_type;
    let handle = quote!(rt::deploy::Variable<#t>);
    accessor_method(&doc, &variable.method, &handle, &variable.name)
}

fn accessor_method(doc: &str, method: &Ident, handle: &TokenStream, name: &str) -> TokenStream {
    quote! {
        #[doc = #doc]
        pub fn #method(&self) -> rt::deploy::Result<#handle> {
            self.0.handle(#name)
        }
    }
}

fn serve_method(instance: &Instance<'_>) -> TokenStream {
    let method = ident(&instance.serve);
    let handle = &instance.handle;
    let doc = format!(
        " Runs `service` as a task beside each process `{}`. An error stops the node.",
        instance.process.name
    );
    quote! {
        #[doc = #doc]
        #[must_use]
        pub fn #method<T: rt::deploy::Task<()>>(self, service: impl Fn(#handle) -> T + Send + Sync + 'static) -> Self {
            Self(self.0.serve_process(service))
        }
    }
}
