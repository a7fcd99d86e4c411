//! The names that a model sees only if it has no other meaning for them.
//!
//! These are the operators that only the checker implements, the definitions of modules such as `Graphs`, the names that
//! a community module passes on from another, and the names of assumptions and theorems.
//!
//! Released models define such names themselves, and `MODEL_HASH` depends on the path by which a definition is imported.
//! This pass therefore runs last, and only fills gaps.

use std::collections::HashSet;

use super::program::{EntityId, EntityKind, Member, ModuleId};
use super::{PostponedUnit, Resolver};
use crate::base::operators::{CHECKER_ONLY, OPERATORS};
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::front::community;
use crate::syntax::ast::{Block, Name, ProcessKind};

impl Resolver<'_> {
    /// Completes the symbol tables under the lenient rules.
    pub(super) fn add_supplements(&mut self) {
        let built_in = self.built_in_modules();
        for module in &built_in {
            self.declare_checker_only(*module);
        }
        for module in &built_in {
            self.extend_as_published(*module);
        }

        // Until the translation exists, its variables are free names in the user's modules.
        let variables = self.input.block.map(variable_names).unwrap_or_default();
        for module in 0..self.program.modules.len() {
            self.declare_statements(module, &variables);
        }

        // A module is resolved before its importers, so one pass suffices.
        for id in 0..self.program.instances.len() {
            let instance = &self.program.instances[id];
            if instance.name.is_some() {
                continue;
            }

            let owner = instance.owner;
            let is_local = instance.is_local;
            for (name, mut entity) in self.program.modules[instance.module].exports() {
                let is_taken = self.program.lookup(owner, &name).is_some()
                    || (variables.contains(&name) && !built_in.contains(&owner));
                if is_taken || self.program.is_declaration(entity) {
                    continue;
                }

                if !self.program.is_native(entity) {
                    entity = self.program.import(id, entity);
                }
                self.program.modules[owner]
                    .names
                    .insert(name, Member { entity, is_local });
            }
        }
    }

    /// Returns the built-in modules for which the user has no file.
    fn built_in_modules(&self) -> Vec<ModuleId> {
        let files = self.input.sources.files();
        let common: Vec<_> = files.filter_map(community::built_in_name).collect();

        let is_built_in = |id: &ModuleId| {
            let module = &self.program.modules[*id];
            module.is_replaceable || module.is_supplement || common.contains(&&*module.name)
        };
        (0..self.program.modules.len())
            .filter(is_built_in)
            .collect()
    }

    fn declare_checker_only(&mut self, module: ModuleId) {
        for (index, operator) in (OPERATORS.len()..).zip(CHECKER_ONLY) {
            if self.program.modules[module].name == operator.module {
                let name = Symbol::from(operator.name);
                let parameters = operator.parameters();
                let kind = EntityKind::Native(index);
                let entity = self
                    .program
                    .add(name, Span::default(), module, parameters, kind);
                self.export(module, name, entity);
            }
        }
    }

    /// Declares the named statements of `module` as definitions, unless they are named like one of the block's `variables`.
    fn declare_statements(&mut self, module: ModuleId, variables: &HashSet<Symbol>) {
        for text in self.program.modules[module].named_statements {
            let Name { text: name, span } = text.name;
            if self.program.lookup(module, &name).is_some() || variables.contains(&name) {
                continue;
            }

            let entity = self
                .program
                .add(name, span, module, Vec::new(), EntityKind::Pending);
            self.program.entity_mut(entity).syntax = Some(text);
            self.program.statement_names.insert(span);
            self.export(module, name, entity);
            self.postponed
                .push((module, PostponedUnit::Definition(entity, text)));
        }
    }

    fn extend_as_published(&mut self, module: ModuleId) {
        let module_name = self.program.modules[module].name;
        for extended in community::published_extends(&module_name) {
            let Some(extended) = self.program.top_level(extended) else {
                continue;
            };
            for (name, entity) in self.program.modules[extended].exports() {
                self.export(module, name, entity);
            }
        }
    }

    /// Makes `module` export `entity` as `name`, unless the name has another meaning there.
    fn export(&mut self, module: ModuleId, name: Symbol, entity: EntityId) {
        let known = self.program.lookup(module, &name).unwrap_or(entity);
        if self.program.path(known).1 == self.program.path(entity).1 {
            let member = Member {
                entity: known,
                is_local: false,
            };
            self.program.modules[module].names.insert(name, member);
        }
    }
}

/// Returns the names of all variables and parameters in `block`.
fn variable_names(block: &Block) -> HashSet<Symbol> {
    let mut variables: Vec<_> = block.variables.iter().collect();
    let mut parameters = Vec::new();
    for archetype in &block.archetypes {
        variables.extend(&archetype.variables);
        parameters.extend(&archetype.parameters);
    }
    for procedure in &block.procedures {
        variables.extend(&procedure.variables);
        parameters.extend(&procedure.parameters);
    }
    for process in &block.processes {
        if let ProcessKind::Plain(locals, _) = &process.kind {
            variables.extend(locals);
        }
    }

    let names = variables.iter().map(|variable| variable.name.text);
    names
        .chain(parameters.iter().map(|parameter| parameter.name.text))
        .collect()
}
