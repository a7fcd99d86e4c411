//! The reach of the overrides of a configuration in a specification.
//!
//! The reach of an entry is as in TLC. An entry `Op <- Other` replaces the root module's `Op`. If the root module has
//! `Op` from an instance with substitutions, the uses of `Op` inside the instantiated module stay as they are. An entry
//! `Op <- [M]Other` replaces the body of `M`'s definition, and so reaches every instance of `M`.

use std::collections::HashMap;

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
}

impl Overrides {
    /// Binds `configuration`, which must give every constant of the root module a value.
    pub(super) fn new(
        program: &mut Program<'_>,
        configuration: &Configuration,
        out: &mut Diagnostics,
    ) -> Self {
        let matches = overrides::find(program, configuration, &|_| false);
        let mut overrides = Self::default();
        for found in &matches {
            match (found.replaced, &found.replacement) {
                (_, Err(problem)) => out.push((**problem).clone()),
                (Some(old), Ok(new)) if found.entry.module.is_some() => {
                    overrides.bodies.insert(program.source(old), *new);
                }
                (old, Ok(new)) => overrides.direct.extend(old.map(|old| (old, *new))),
            }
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
