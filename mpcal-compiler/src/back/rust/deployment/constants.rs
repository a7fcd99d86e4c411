//! Code generation for the constants of a node, and for their defaults from the model's configuration.
//!
//! A constant that the configuration replaces with `C <- Op` is *derived*: the node evaluates `Op` after it has read the
//! constants that `Op` mentions, so the default follows a cluster file that changes those.

use std::collections::BTreeMap;

use proc_macro2::TokenStream;
use quote::quote;

use crate::back::rust::code::{Code, Scope};
use crate::back::rust::constants::ConstantField;
use crate::back::rust::expression::{Rust, rust};
use crate::back::rust::{Emitter, production};
use crate::ir::resolved::{ConstantId, OperatorId};
use crate::ir::types::{Tag, Type};

/// The default of a derived constant.
struct Derivation {
    id: ConstantId,
    /// The value, given the local `constants`.
    value: Rust,
    /// The checker-only derived constants that `value` needs, each after those that it needs itself.
    needs: Vec<ConstantId>,
}

/// A depth-first search for the derived constants that a node can evaluate.
struct Derivations<'e, 'm> {
    emitter: &'e Emitter<'m>,
    fields: Vec<ConstantField<'m>>,
    production: Vec<ConstantId>,
    /// The constants that the search has reached, each with `true` once it has left them.
    visited: BTreeMap<ConstantId, bool>,
    /// The results, each after those that it depends on.
    found: Vec<Derivation>,
}

impl Emitter<'_> {
    /// Generates the items of `Wiring` that create `Constants`. `runs_macros` is `true` if a mapping macro may run in
    /// memory, where it needs the checker-only constants.
    pub(super) fn constant_sources(&self, runs_macros: bool) -> TokenStream {
        let fields = self.production_fields();
        let constructor = self.production_methods().constructor;
        let mut derivations = Derivations {
            emitter: self,
            fields: self.constant_fields(),
            production: fields.iter().map(|field| field.id).collect(),
            visited: BTreeMap::new(),
            found: Vec::new(),
        };
        fields.iter().for_each(|field| derivations.visit(field.id));

        let given = |field: &ConstantField<'_>| {
            let t = &self.types.constants[field.id.index()];
            Some(self.literal(field.constant.given.as_ref()?, t))
        };
        let all_given: Option<Vec<_>> = fields.iter().map(given).collect();
        let checked = match &all_given {
            Some(values) => quote!(Some(Constants::#constructor(#(#values),*))),
            None => quote!(None),
        };

        let values = fields.iter().map(|field| {
            let name = &*field.constant.name;
            let base = base_of(field);
            if derivations.get(field.id).is_some() {
                quote!(rt::placeholder())
            } else if field.constant.arity > 0 {
                quote!(source.operator(#name, #base)?)
            } else if let Some(default) = given(field).filter(|_| all_given.is_none()) {
                // Without a result of `checked`, each constant brings its own default.
                quote!(source.value(#name, #base.or(Some(&#default)))?)
            } else {
                quote!(source.value(#name, #base)?)
            }
        });
        let direct = quote!(Constants::#constructor(#(#values),*));
        let derived = derivations.of_production();
        let body = if derived.is_empty() {
            quote!(Ok(#direct))
        } else {
            quote!(let mut constants = #direct; #derived Ok(constants))
        };

        let placeholders = self.placeholders(&fields);
        let checker_only = runs_macros.then(|| derivations.of_checker());
        quote! {
            #placeholders

            fn checked() -> Option<Constants> {
                #checked
            }

            fn constants(
                source: &mut impl rt::wiring::ConstantSource,
                base: Option<&Constants>,
            ) -> rt::deploy::Result<Constants> {
                #body
            }

            #checker_only
        }
    }

    /// Generates the list of the constants that are not among `production`, and have no literal value.
    fn placeholders(&self, production: &[ConstantField<'_>]) -> Option<TokenStream> {
        let names: Vec<&str> = self
            .constant_fields()
            .into_iter()
            .filter(|field| field.constant.arity == 0 && field.constant.given.is_none())
            .filter(|field| production.iter().all(|used| used.id != field.id))
            .map(|field| &*field.constant.name)
            .collect();
        (!names.is_empty())
            .then(|| quote!(const PLACEHOLDERS: &'static [&'static str] = &[#(#names),*];))
    }

    /// Generates `operator` as a value of the constant `id`, given the other `constants`. Returns `None` if it cannot be
    /// compiled, as `Nat` cannot.
    pub(in crate::back::rust) fn replacement(
        &self,
        id: ConstantId,
        operator: OperatorId,
        constants: Rust,
    ) -> Option<Rust> {
        let generate = || {
            let code = if let Some(Tag::Model(name)) = self.model.tag_of(operator) {
                let name = &*name;
                Code::owned(rust!(rt::Atom::literal(#name)), Type::Atom)
            } else {
                self.call(operator, &[], &Scope::of_constants(constants))
            };
            self.coerce(code, &self.types.constants[id.index()])
                .into_owned()
        };

        // No step runs this code, so it gets no diagnostics.
        let dynamic_exprs = self.output.borrow().dynamic_exprs.clone();
        let (value, report) = self.attempt(generate);
        self.output.borrow_mut().dynamic_exprs = dynamic_exprs;

        (report.problems.is_empty() && report.reused_failure.is_none()).then_some(value)
    }
}

/// Generates the optional value that the program has given to a constant.
fn base_of(field: &ConstantField<'_>) -> TokenStream {
    let name = &field.name;
    quote!(base.map(|base| &base.#name))
}

impl<'m> Derivations<'_, 'm> {
    fn get(&self, id: ConstantId) -> Option<&Derivation> {
        self.found.iter().find(|derivation| derivation.id == id)
    }

    /// Returns the field of a constant, or `None` if it is a model value.
    fn field(&self, id: ConstantId) -> Option<&ConstantField<'m>> {
        self.fields.iter().find(|field| field.id == id)
    }

    fn visit(&mut self, id: ConstantId) {
        if self.visited.contains_key(&id) {
            return;
        }

        self.visited.insert(id, false);
        let derivation = self.derive(id);
        self.found.extend(derivation);
        self.visited.insert(id, true);
    }

    /// Returns `None` if the constant is not derived, or if its operator needs a value that a node lacks.
    fn derive(&mut self, id: ConstantId) -> Option<Derivation> {
        let (model, _) = self.emitter.written;
        let constant = self.field(id)?.constant;
        let operator = constant.replaced.filter(|_| constant.given.is_none())?;
        let definition = &model.operators[operator.index()];
        if constant.arity > 0 || !definition.parameters.is_empty() {
            return None;
        }

        let mut needs = Vec::new();
        for other in production::constants_of(model, vec![&definition.body]) {
            self.visit(other);
            let is_cycle = !self.visited[&other];
            if is_cycle || model.opaque_type(other).is_some() {
                return None;
            }

            let has_value = self.production.contains(&other)
                || self
                    .field(other)
                    .is_none_or(|it| it.constant.given.is_some());
            if !has_value {
                for needed in self.get(other)?.needs.iter().chain([&other]) {
                    if !needs.contains(needed) {
                        needs.push(*needed);
                    }
                }
            }
        }

        let value = self.emitter.replacement(id, operator, rust!(constants))?;
        Some(Derivation { id, value, needs })
    }

    /// Generates the statement that stores the default of a derived constant in `constants`.
    fn assignment(&self, id: ConstantId) -> Option<Rust> {
        let name = &self.field(id)?.name;
        let value = &self.get(id)?.value;
        Some(rust!(constants.#name = #value;))
    }

    /// Generates the statements that read the derived constants that production uses.
    fn of_production(&self) -> TokenStream {
        let read = |derivation: &Derivation| {
            let field = self.field(derivation.id)?;
            let name = &*field.constant.name;
            let field_name = &field.name;
            let base = base_of(field);

            let mut value = derivation.value.clone();
            if !derivation.needs.is_empty() {
                let mut statements = vec![rust!(let mut constants = constants.clone();)];
                statements.extend(
                    derivation
                        .needs
                        .iter()
                        .filter_map(|id| self.assignment(*id)),
                );
                value = Rust::block(&statements, value);
            }

            let default = value.closure(&rust!(), &field.rust_type);
            Some(quote!(constants.#field_name = source.derived(#name, #base, #default)?;))
        };
        self.found
            .iter()
            .filter(|derivation| self.production.contains(&derivation.id))
            .filter_map(read)
            .collect()
    }

    /// Generates `Wiring::derive_checker_only`, or nothing if no checker-only constant is derived.
    fn of_checker(&mut self) -> TokenStream {
        let all: Vec<_> = self.fields.iter().map(|field| field.id).collect();
        all.into_iter().for_each(|id| self.visit(id));

        let assignments: Vec<_> = self
            .found
            .iter()
            .filter(|derivation| !self.production.contains(&derivation.id))
            .filter_map(|derivation| self.assignment(derivation.id))
            .collect();
        if assignments.is_empty() {
            return quote!();
        }
        quote! {
            fn derive_checker_only(constants: &mut Constants) -> rt::Eval<()> {
                #(#assignments)*
                Ok(())
            }
        }
    }
}
