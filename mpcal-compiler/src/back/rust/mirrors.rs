//! Code generation for the processes that keep [mirrors](crate::ir::observed) for mapping macros that run in memory.

use proc_macro2::TokenStream;
use quote::quote;

use super::Emitter;
use crate::ir::observed::Mirror;

impl Emitter<'_> {
    /// Wraps `archetype`, a process of the declaration at `position`, so that it updates the mirrors in `Variables`.
    pub(super) fn mirrored(&self, position: usize, archetype: TokenStream) -> TokenStream {
        let mirrors = self
            .model
            .observed
            .mirrors
            .iter()
            .filter(|mirror| mirror.covers(position));
        mirrors.fold(archetype, |archetype, mirror| {
            let field = self.name(&self.model.variable(mirror.global).name);
            let part = self.mirrored_part(position, mirror);
            quote!(rt::Mirrored::new(#archetype, &self.#field, #part)?)
        })
    }

    /// Generates the description of the part of a process's state that `mirror` copies.
    pub(super) fn mirrored_part(&self, position: usize, mirror: &Mirror) -> TokenStream {
        if let Some((_, variable)) = mirror.local {
            let name = &*self.model.variable(variable).name;
            return quote!(rt::StatePart::Variable(#name));
        }

        let renamed = self
            .model
            .observed
            .renamed_labels
            .get(position)
            .into_iter()
            .flatten();
        let (labels, names): (Vec<&str>, Vec<&str>) =
            renamed.map(|(label, name)| (&**label, &**name)).unzip();
        quote!(rt::StatePart::Label(&[#((#labels, #names)),*]))
    }
}
