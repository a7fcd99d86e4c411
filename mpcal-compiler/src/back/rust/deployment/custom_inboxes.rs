//! Code generation for the indices at which a process reads through the user's own mapping macro. A node needs them to
//! open its inboxes, if the program binds mailboxes to the parameter.

use std::collections::HashSet;

use proc_macro2::TokenStream;
use quote::quote;

use super::{Instance, Slot};
use crate::back::rust::Emitter;
use crate::ir::storage::inboxes::{self, InboxPattern};

impl Emitter<'_> {
    /// Generates the calls that declare the reads of `slot` and the indices of its variable. Generates none if the
    /// parameter cannot be a queue.
    pub(super) fn custom_inboxes(&self, instance: &Instance<'_>, slot: &Slot<'_>) -> TokenStream {
        if slot.global.is_none() || slot.types.indices.len() != 1 || !slot.is_written() {
            return TokenStream::new();
        }

        let (model, normal) = (self.written.0, self.written.1);
        let fixed = &instance.storage.fixed;
        let reads = inboxes::reads(model, normal, instance.process, slot.parameter, fixed);

        // A computed index needs the variable's domain, which may be large unless the variable holds queues.
        let consumes = slot.consumes();
        let mut calls = Vec::new();
        for read in &reads {
            let pattern = read.as_ref();
            let value = pattern.and_then(|it| self.pattern_value(instance, it));
            calls.extend(match pattern.zip(value) {
                Some((InboxPattern::Index(_), index)) => Some(quote!(receives_at(#index).)),
                Some((InboxPattern::Tuple(_), parts)) => {
                    consumes.then(|| quote!(receives_matching(#parts).))
                }
                None => consumes.then(|| quote!(receives_anywhere().)),
            });
        }
        let mut seen = HashSet::new();
        calls.retain(|call| seen.insert(call.to_string()));

        let is_queue = consumes && !calls.is_empty();
        let indices = is_queue.then(|| self.inboxes(instance, slot)).flatten();
        quote!(#(#calls)* #indices)
    }
}
