//! Code generation for the facts about a `Requests` parameter that its default resource needs.

use proc_macro2::TokenStream;
use quote::quote;

use super::{Instance, Slot};
use crate::back::rust::Emitter;
use crate::back::rust::code::{Code, ValueCategory};
use crate::back::rust::expression::rust;
use crate::ir::requests::{RequestSets, indices, overlap};
use crate::ir::resolved::ExprKind;
use crate::ir::standard::Kind;
use crate::ir::storage::{Delivery, ParameterStorage};

impl Slot<'_> {
    fn request_sets(&self) -> Option<RequestSets<'_>> {
        RequestSets::in_block(&self.usage.read).filter(|_| self.kind() == Some(Kind::Requests))
    }

    /// Returns the types of the parameter's handle when it is paired with replies, and when it is not.
    pub(super) fn request_handles(&self) -> (TokenStream, TokenStream) {
        match self.request_sets().and_then(|sets| sets.test) {
            Some(_) => (
                quote!(rt::wiring::CheckedClient),
                quote!(rt::wiring::CheckedSender),
            ),
            None => (
                quote!(rt::wiring::ClientHandle),
                quote!(rt::wiring::InputSender),
            ),
        }
    }
}

impl Emitter<'_> {
    /// Generates the calls that describe `slot` further, or `None` if it is not a `Requests` or needs none.
    pub(super) fn request_facts(
        &self,
        instance: &Instance<'_>,
        slot: &Slot<'_>,
        all: &[Instance<'_>],
    ) -> Option<TokenStream> {
        let mut facts = self
            .request_filter(instance, slot, &slot.request_sets()?)
            .unwrap_or_default();

        // A process must not take a request that was checked only for another one.
        let is_specific = |other: &Slot<'_>| {
            let sets = other
                .request_sets()
                .into_iter()
                .flat_map(|sets| [Some(sets.choices), sets.test]);
            let uses_self = sets
                .flatten()
                .any(|set| set.any(&mut |e| matches!(e.kind, ExprKind::SelfId)));
            uses_self || other.mapping != slot.mapping
        };
        let mut slots = all.iter().flat_map(|instance| &instance.slots);
        if slots.any(|other| {
            other.global == slot.global && other.standard == slot.standard && is_specific(other)
        }) {
            facts.extend(quote!(.private()));
        }

        if self.overlaps_across_crashes(instance, &slot.request_sets()?) {
            facts.extend(quote!(.overlapping_across_crashes()));
        }

        (!facts.is_empty()).then(|| quote!(.for_requests() #facts))
    }

    /// Returns `true` if the node must store the number of the process's open calls.
    ///
    /// That number never returns to 0 if a crash loses a call, and replies without an id are then dropped. That is better
    /// than giving a stored request's reply to a caller from after the restart.
    fn overlaps_across_crashes(&self, instance: &Instance<'_>, sets: &RequestSets<'_>) -> bool {
        let (model, normal, storage) = (self.written.0, self.written.1, &instance.storage);
        let links: Vec<_> = storage
            .parameters
            .iter()
            .filter_map(ParameterStorage::delivery)
            .collect();
        let has_only_durable_links =
            !links.is_empty() && links.iter().all(|link| *link == Delivery::Durable);

        if let Some(reply) = overlap::find(model, normal, storage) {
            return storage.is_durable
                || has_only_durable_links
                || (reply.is_certain && storage.recovers());
        }
        if !storage.recovers() || overlap::mentions_id(model, sets.choices) {
            return false;
        }

        // On a volatile link the answer may be lost instead, and the process would then drop every later reply.
        if overlap::has_volatile_state(model, normal, storage) {
            let link = overlap::stale_answer(model, normal, storage);
            return link == Some(overlap::AnswerLink::Durable);
        }

        // A crash loses no call of a process that keeps all its state.
        overlap::replies_from_stored_request(model, normal, storage)
            && overlap::is_possible(model, normal, storage, false)
    }

    /// Generates the test for the accepted requests, which are either declared or the only ones that cannot fail.
    fn request_filter(
        &self,
        instance: &Instance<'_>,
        slot: &Slot<'_>,
        sets: &RequestSets<'_>,
    ) -> Option<TokenStream> {
        let (model, normal) = self.written;
        let written = RequestSets::of(model, normal, slot.mapping?)?;
        let inferred = || {
            indices::needs_choices(self.source, model, normal, slot.mapping?, &written)
                .then_some(written.choices)
        };
        let accepted = written.accepted().or_else(inferred)?;
        let ExprKind::Bound(bound) = sets.request.kind else {
            return None;
        };

        let mut scope = instance.scope.clone();
        let submitted = Code::new(
            rust!(__request),
            ValueCategory::Ref,
            slot.types.read.clone(),
        );
        scope.bounds.insert(
            bound,
            self.coerce(submitted, &self.types.bounds[bound.index()]),
        );
        let test = match sets.test {
            Some(test) => self.condition(test, &scope),
            None => self.membership(sets.request, sets.choices, &scope),
        };
        let test = test.into_result();

        let id = &self.temporaries.id;
        let own_id = (!instance.id_type.is_copy()).then(|| quote!(let #id = #id.clone();));
        let request_type = self.rust_type(&slot.types.read);
        let text = self.source.slice(accepted.span);
        let is_declared = sets.test.is_some();
        Some(quote! {
            .accepting(#text, #is_declared, {
                let constants = constants.clone();
                #own_id
                move |__request: &#request_type| {
                    let constants = &constants;
                    #test
                }
            })
        })
    }
}
