//! Code generation for variables that are declared as `x \in S`, whose initial value a deployment can choose.
//!
//! The code that evaluates initial values takes an `rt::InitialChoice`, so later initial values follow the choice.

use proc_macro2::TokenStream;
use quote::quote;

use super::Emitter;
use super::code::Scope;
use super::expression::{Rust, rust};
use crate::ir::resolved::{Initial, VariableId};
use crate::ir::types::Type;

impl Emitter<'_> {
    /// Returns `true` if the variable is declared as `x \in S`.
    pub(super) fn is_chosen(&self, id: VariableId) -> bool {
        matches!(self.model.variable(id).initial, Initial::Element(_))
    }

    /// Returns `true` if archetype `n` has such a local variable, and therefore the function `initialize`.
    pub(super) fn has_choices(&self, n: usize) -> bool {
        let mut locals = self.model.archetypes[n].locals.iter();
        locals.any(|local| self.is_chosen(*local))
    }

    /// Generates the last parameter of a function that uses [`chosen_value`](Self::chosen_value).
    pub(super) fn choice_parameter(&self) -> TokenStream {
        let choice = &self.temporaries.choice;
        quote!(, #choice: &mut impl rt::InitialChoice)
    }

    /// Generates the initial content of a variable. For `x \in S`, the function's choice parameter selects the element.
    pub(super) fn chosen_value(&self, id: VariableId, scope: &Scope) -> Rust {
        let variable = self.model.variable(id);
        let Initial::Element(set) = &variable.initial else {
            return self.first_value(id, scope);
        };

        let choice = &self.temporaries.choice;
        let name = &*variable.name;
        let element = self.types.variables[id.index()].clone();
        let set = self.by_ref(set, &Type::Set(Box::new(element)), scope);
        self.as_stored(id, rust!(#choice.choose(#name, #set)).tried())
    }

    /// Wraps `value` in an `rt::Slot` if the variable is stored in one.
    pub(super) fn as_stored(&self, id: VariableId, value: Rust) -> Rust {
        if self.is_slot(id) {
            rust!(rt::Slot::Value(#value))
        } else {
            value
        }
    }
}
