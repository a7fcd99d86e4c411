//! The reach of the overrides of a configuration in a specification.
//!
//! The reach of an entry is as in TLC. An entry `Op <- Other` replaces the root module's `Op`. If the root module has
//! `Op` from an instance with substitutions, the uses of `Op` inside the instantiated module stay as they are. An entry
//! `Op <- [M]Other` replaces the body of `M`'s definition, and so reaches every instance of `M`.

use std::collections::HashMap;

use super::symbolic::{self, Bindings};
use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::front::configuration::Configuration;
use crate::front::modules::overrides;
use crate::front::modules::program::{EntityId, EntityKind, Program};

/// The replacement of each entity that the configuration overrides.
#[derive(Default)]
pub(super) struct Overrides {
    /// The replacements for uses that name the entity itself.
    direct: HashMap<EntityId, EntityId>,
    /// The replacements that also apply to each import of the entity.
    bodies: HashMap<EntityId, EntityId>,
    /// The definitions that stand for the constants in a proof.
    pub(super) symbolic: Vec<EntityId>,
}

impl Overrides {
    /// Binds `configuration`, which must give every constant of the root module a value unless it is for a `proof`.
    pub(super) fn new(
        program: &mut Program<'_>,
        configuration: &Configuration,
        mut proof: Option<&mut Bindings>,
        out: &mut Diagnostics,
    ) -> Self {
        let matches = overrides::find(program, configuration, &|_| false);
        let mut overrides = Self::default();
        for found in &matches {
            if proof
                .as_mut()
                .is_some_and(|proof| !proof.admit(program, found))
            {
                continue;
            }
            match (found.replaced, &found.replacement) {
                (_, Err(problem)) => out.push((**problem).clone()),
                (Some(old), Ok(new)) if found.entry.module.is_some() => {
                    overrides.bodies.insert(program.source(old), *new);
                }
                (old, Ok(new)) => overrides.direct.extend(old.map(|old| (old, *new))),
            }
        }

        if proof.is_some() {
            overrides.define_constants(program);
            return overrides;
        }

        for declaration in &program.modules[program.root].declarations {
            let entity = program.entity(*declaration);
            let name = entity.name;
            let visible = program.lookup(program.root, &name);
            if !matches!(entity.kind, EntityKind::Constant)
                || matches.iter().any(|found| found.replaced == visible)
            {
                continue;
            }

            let message = format!("the configuration gives the constant `{name}` no value");
            let entry = match entity.parameters.len() {
                0 => format!("`CONSTANT {name} = …` or `CONSTANT {name} <- Definition`"),
                _ => format!("`CONSTANT {name} <- Operator`"),
            };
            let error = Diagnostic::error("configuration", entity.span, message);
            out.push(error.help(format!("add {entry} to the configuration")));
        }
        overrides
    }

    /// Replaces each constant of the root module by a definition of its own.
    fn define_constants(&mut self, program: &mut Program<'_>) {
        for constant in program.modules[program.root].declarations.clone() {
            let visible = program.lookup(program.root, &program.entity(constant).name);
            if program.is_variable(constant) || visible != Some(constant) {
                continue;
            }

            let sample = self.replacement(program, constant);
            let definition = symbolic::define(program, constant, sample);
            self.direct.insert(constant, definition);
            self.symbolic.push(definition);
        }
    }

    /// Returns the entity that a use of `entity` means instead, or `None` if it is not overridden.
    pub(super) fn replacement(&self, program: &Program<'_>, entity: EntityId) -> Option<EntityId> {
        let mut path = std::iter::successors(Some(entity), |outer| {
            program.imported(*outer).map(|(_, inner)| inner)
        });
        self.direct
            .get(&entity)
            .or_else(|| path.find_map(|step| self.bodies.get(&step)))
            .copied()
    }
}
