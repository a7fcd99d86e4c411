//! The types that the TLC configuration and the `@rust` annotations give to constants.

use super::generate::Generator;
use super::solve::{Term, TypeId};
use crate::ir::resolved::{ConstantId, Literal, Model};

impl Generator<'_> {
    /// Returns the type of the constant `id`, or `None` if only its uses can tell.
    pub(super) fn configured_type(&mut self, model: &Model, id: ConstantId) -> Option<TypeId> {
        let Some(opaque) = model.opaque_type(id) else {
            return Some(self.literal(model, model.constants[id.index()].given.as_ref()?));
        };
        let element = self.solver.term(Term::Opaque(opaque.name));
        Some(self.solver.term(Term::Set(element)))
    }

    /// Returns the type of a literal that the TLC configuration assigns to a constant.
    ///
    /// A string gets the type of all strings, not an enum of the strings seen, and likewise for a model value. The
    /// reason is that the Rust program may supply other values for the constant than the configuration does.
    fn literal(&mut self, model: &Model, value: &Literal) -> TypeId {
        match value {
            Literal::Bool(_) => self.solver.term(Term::Bool),
            Literal::Int(_) => self.solver.term(Term::Int),
            Literal::Str(_) => self.solver.string(),
            Literal::Model(name) => match model.opaque_type_of_sample(*name) {
                Some(opaque) => self.solver.term(Term::Opaque(opaque.name)),
                None => self.solver.atom(),
            },
            Literal::Set(items) => {
                let items: Vec<_> = items.iter().map(|i| self.literal(model, i)).collect();
                let element = self.solver.common_supertype(&items);
                self.solver.term(Term::Set(element))
            }
        }
    }
}
