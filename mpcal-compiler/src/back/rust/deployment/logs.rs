//! The description of a process as a reader of a replicated log, by which replicas compare their code and their state.

use proc_macro2::TokenStream;
use quote::quote;

use super::{Instance, Slot};
use crate::back::rust::{Emitter, hex_literal};
use crate::middle::readers::{self, Readers};

impl Emitter<'_> {
    /// Generates the runtime's `LogReader`, or returns `None` unless the parameter is a replicated log.
    pub(super) fn log_reader(
        &self,
        instance: &Instance<'_>,
        slot: &Slot<'_>,
    ) -> Option<TokenStream> {
        let (model, normal) = self.written;
        if !readers::is_log(self.source, &model.mapping_macros[slot.mapping?.index()]) {
            return None;
        }

        let log = readers::location(model, &model.processes[instance.position], slot.parameter);
        let readers = Readers::of(model, normal, log);
        let hash = hex_literal(readers.hash);
        let is_reading = readers.processes.contains(&instance.position);

        let mut fields = self.production_fields();
        fields.retain(|field| field.constant.arity == 0 && !model.open_sets.contains(&field.id));
        let constants = readers.constants.iter().filter_map(|id| {
            let name = &fields.iter().find(|field| field.id == *id)?.name;
            Some(quote!(.constant(&constants.#name)))
        });

        let derived = readers::derived_variables(model, normal, instance.position, slot.parameter);
        let variables = derived.into_iter().map(|id| {
            let name = &*model.variable(id).name;
            let stored = match instance.slots.iter().find(|slot| slot.parameter == id) {
                Some(slot) => self.rust_type(&slot.usage.stored),
                None => self.stored_type(id),
            };
            quote!(.derives::<#stored>(#name))
        });

        Some(quote!(rt::wiring::LogReader::new(#hash, #is_reading) #(#constants)* #(#variables)*))
    }
}
