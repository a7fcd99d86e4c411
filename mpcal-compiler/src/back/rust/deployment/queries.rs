//! Code generation for reading a process from outside the model: its snapshot type, and the handle's methods for queries
//! and for subscriptions to `Events`.

use proc_macro2::{Ident, TokenStream};
use quote::quote;

use super::{Instance, Slot};
use crate::back::rust::Emitter;
use crate::back::rust::name_allocator::NameSet;
use crate::back::rust::names::{ident, pascal};
use crate::base::symbol::Symbol;
use crate::ir::standard::Kind;

/// A variable that has a method in the process's handle, and a field of the same name in its snapshots.
pub(super) struct ExposedVariable {
    pub(super) name: Symbol,
    pub(super) method: Ident,
    pub(super) rust_type: TokenStream,
    /// A noun phrase for the documentation, without its article.
    pub(super) description: String,
    /// `true` if the variable has a `bind_` method.
    pub(super) is_replaceable: bool,
}

/// The generated items for the queries and subscriptions of one process declaration.
#[derive(Default)]
pub(super) struct QueryItems {
    pub(super) methods: Vec<TokenStream>,
    pub(super) snapshot: TokenStream,
}

impl Emitter<'_> {
    /// Generates the items that read `variables`, or nothing if the process has neither variables nor events.
    pub(super) fn queries(
        &self,
        instance: &Instance<'_>,
        variables: &[ExposedVariable],
        type_names: &mut NameSet,
        method_names: &mut NameSet,
    ) -> QueryItems {
        let slots = instance.slots.iter();
        let events: Vec<_> = slots
            .filter(|slot| slot.kind() == Some(Kind::Events))
            .collect();
        if variables.is_empty() && events.is_empty() {
            return QueryItems::default();
        }

        let process = &*instance.process.name;
        let name = ident(&type_names.take(&format!("{}Snapshot", pascal(process)), ""));
        let sources = events.iter().map(|slot| self.event_source(slot, &name));
        let query = (!variables.is_empty()).then(|| query_method(&name, method_names));
        QueryItems {
            methods: sources.chain(query).collect(),
            snapshot: snapshot_type(&name, process, variables),
        }
    }

    fn event_source(&self, slot: &Slot<'_>, snapshot: &Ident) -> TokenStream {
        let name = &*self.model.variable(slot.parameter).name;
        let method = self.resource_name(slot.parameter);
        let key = self.index_type(&slot.types.indices);
        let event = self.rust_type(&slot.types.write);
        let doc = format!(
            " Returns the source of the events `{name}`. Fails if the program has replaced it, or a variable."
        );
        quote! {
            #[doc = #doc]
            pub fn #method(&self) -> rt::deploy::Result<rt::deploy::EventSource<#snapshot, #key, #event>> {
                self.0.event_source(#name)
            }
        }
    }
}

fn query_method(snapshot: &Ident, method_names: &mut NameSet) -> TokenStream {
    let method = ident(&method_names.take("query", "_state"));
    quote! {
        /// Runs `read` on a consistent snapshot of the variables, once that is durable. Steps do not wait for it.
        /// Fails if the node has ended, its log has failed, or the program has replaced a variable.
        pub async fn #method<T>(&self, read: impl FnOnce(&#snapshot) -> T) -> rt::deploy::Result<T> {
            self.0.run_query(read).await
        }
    }
}

fn snapshot_type(name: &Ident, process: &str, variables: &[ExposedVariable]) -> TokenStream {
    let doc = format!(" The variables of a process `{process}` between two steps.");
    let fields = variables.iter().map(|variable| {
        let doc = format!(" The {}.", variable.description);
        let field = &variable.method;
        let t = &variable.rust_type;
        quote!(#[doc = #doc] pub #field: #t)
    });
    let methods = variables.iter().map(|variable| &variable.method);
    let names = variables.iter().map(|variable| &*variable.name);
    quote! {
        #[doc = #doc]
        #[derive(Clone, Debug)]
        pub struct #name { #(#fields),* }
        rt::wiring::snapshot!(#name #(, #methods = #names)*);
    }
}
