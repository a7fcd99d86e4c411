//! Code generation for the `set_` methods with which a program chooses the initial value of a variable `x \in S`.

use proc_macro2::TokenStream;
use quote::quote;

use super::Instance;
use crate::back::rust::Emitter;
use crate::back::rust::name_allocator::NameSet;
use crate::back::rust::names::{ident, snake};
use crate::ir::resolved::VariableId;

impl Emitter<'_> {
    /// Generates a method for each such variable that a node evaluates. `methods` has the names of all other methods.
    pub(super) fn choice_methods(
        &self,
        instances: &[Instance<'_>],
        methods: &mut NameSet,
    ) -> TokenStream {
        let mut items = TokenStream::new();
        for global in self.chosen_globals(instances) {
            items.extend(self.global_choice(global, methods));
        }
        for instance in instances {
            let locals = &self.model.archetypes[instance.process.archetype.index()].locals;
            for local in locals.iter().filter(|local| self.is_chosen(**local)) {
                items.extend(self.local_choice(instance, *local, methods));
            }
        }
        items
    }

    fn global_choice(&self, global: VariableId, methods: &mut NameSet) -> TokenStream {
        let variable = &*self.model.variable(global).name;
        let method = ident(&methods.take(&format!("set_{}", snake(variable)), "_initial"));
        let t = self.rust_type(&self.types.variables[global.index()]);
        let doc = format!(
            " Chooses the initial value of `{variable}` from its set. A cluster file overrides it."
        );
        quote! {
            #[doc = #doc]
            #[must_use]
            pub fn #method(self, value: #t) -> Self {
                Self(self.0.initial_global(#variable, value))
            }
        }
    }

    fn local_choice(
        &self,
        instance: &Instance<'_>,
        local: VariableId,
        methods: &mut NameSet,
    ) -> TokenStream {
        let process = &*instance.process.name;
        let variable = &*self.model.variable(local).name;
        let name = format!("set_{}_{}", snake(process), snake(variable));
        let method = ident(&methods.take(&name, "_initial"));

        let id = self.rust_type(instance.id_type);
        let t = self.rust_type(&self.types.variables[local.index()]);
        let doc = format!(
            " Chooses the initial value of `{variable}` for each process `{process}`, given its id. A cluster file \
             overrides it."
        );
        quote! {
            #[doc = #doc]
            #[must_use]
            pub fn #method(self, value: impl Fn(&#id) -> #t + Send + Sync + 'static) -> Self {
                Self(self.0.initial_local(#process, #variable, value))
            }
        }
    }
}
