//! Name resolution for modules and their units: declarations, definitions, statements and instances.
//!
//! The rules are SANY's. In particular, a name that two extended or instantiated modules define keeps its first meaning,
//! with a warning.

use std::collections::HashSet;

use mpcal_eval::spec::{Definition, LocalId, NamedTerm, Parameter, Term, TermKind};

use super::expr::LabelScope;
use super::level::{self, Level};
use super::load::Files;
use super::program::{
    term, EntityId, EntityKind, Instance, InstanceId, Member, Module, ModuleId, Program,
};
use super::reference::{canonical, declared, is_reserved, Target};
use crate::base::diagnostic::{count_of, Diagnostic, Diagnostics};
use crate::base::source::{Sources, Span};
use crate::base::symbol::Symbol;
use crate::front::community::is_replaceable;
use crate::front::load::MAX_CHAIN;
use crate::syntax::ast::{self, Name, Unit};

/// The number of diagnostics after which further errors are dropped.
const MAX_DIAGNOSTICS: usize = 100;

/// Resolves the root module and the modules that it needs. Returns the program and its root module.
pub(super) fn resolve(
    files: &Files,
    sources: &Sources,
    out: &mut Diagnostics,
) -> Option<(Program, ModuleId)> {
    let mut resolver = Resolver {
        files,
        sources,
        out,
        program: Program::default(),
        states: vec![FileState::Unresolved; files.list.len()],
        depth: 0,
        lacks_module: false,
        module: 0,
        scope: Vec::new(),
        lets: Vec::new(),
        old_value: None,
        labels: LabelScope::default(),
        defining: Symbol::default(),
    };
    let root = resolver.file(0, files.list[0].module.name.as_ref()?)?;
    Some((resolver.program, root))
}

#[derive(Clone, Copy)]
enum FileState {
    Unresolved,
    /// The file is being resolved, so another request for it is a dependency cycle.
    Open,
    Resolved(ModuleId),
}

/// The state of name resolution.
pub(super) struct Resolver<'a> {
    files: &'a Files,
    sources: &'a Sources,
    out: &'a mut Diagnostics,
    pub program: Program,
    states: Vec<FileState>,
    /// The number of open files.
    depth: usize,
    /// `true` once a module is missing, which makes errors about unknown names meaningless.
    pub lacks_module: bool,
    /// The module that is being resolved.
    pub module: ModuleId,
    /// The local names in scope, innermost last, each with the span of its declaration.
    pub scope: Vec<(Symbol, Span, Target)>,
    /// The definitions of the enclosing `LET`s that have been resolved so far.
    pub lets: Vec<(LocalId, Definition)>,
    /// The meaning of `@`.
    pub old_value: Option<LocalId>,
    pub labels: LabelScope,
    /// The name of the module-level definition that is being resolved.
    pub defining: Symbol,
}

impl Resolver<'_> {
    /// Returns `true` if so many diagnostics have been reported that further ones are dropped.
    pub(super) fn is_saturated(&self) -> bool {
        self.out.len() >= MAX_DIAGNOSTICS && self.out.has_errors()
    }

    pub(super) fn report(&mut self, diagnostic: Diagnostic) {
        if !self.is_saturated() {
            self.out.push(diagnostic);
        }
    }

    /// Reports an error, and returns a term that stands in for the invalid expression.
    pub(super) fn invalid(&mut self, diagnostic: Diagnostic) -> Term {
        let placeholder = term(
            TermKind::Unsupported(diagnostic.message.as_str().into()),
            diagnostic.primary.span,
        );
        self.report(diagnostic);
        placeholder
    }

    /// Returns the module of the file with the index `at`, which `name` refers to. The first call resolves the file.
    fn file(&mut self, at: usize, name: &Name) -> Option<ModuleId> {
        match self.states[at] {
            FileState::Resolved(module) => return Some(module),
            FileState::Open => {
                self.report(
                    Diagnostic::error(
                        "module-cycle",
                        name.span,
                        format!("module `{}` depends on itself", name.text),
                    )
                    .because("it is already part of this chain of `EXTENDS` and `INSTANCE`"),
                );
                return None;
            }
            FileState::Unresolved if self.depth > MAX_CHAIN => {
                let message = format!("a chain of more than {MAX_CHAIN} modules");
                self.report(Diagnostic::error("nesting-too-deep", name.span, message));
                return None;
            }
            FileState::Unresolved => {}
        }
        self.states[at] = FileState::Open;
        self.depth += 1;
        let files = self.files;
        let file = &self.files.list[at];
        // Dependencies come first, so that no file is resolved in the middle of an expression.
        let mut is_complete = true;
        for needed in file.extends.iter().chain(&file.instantiates) {
            if let Some(at) = files.index.get(&needed.text) {
                is_complete = is_complete && self.file(*at, needed).is_some();
            }
        }
        self.depth -= 1;
        let module = is_complete.then(|| self.module(&file.module, None, file.is_built_in))?;
        self.states[at] = FileState::Resolved(module);
        Some(module)
    }

    /// Returns the module that `name` refers to in the current module.
    fn find_module(&mut self, name: &Name) -> Option<ModuleId> {
        let modules = &self.program.modules;
        let mut enclosing =
            std::iter::successors(Some(self.module), |module| modules[*module].parent);
        if let Some(nested) =
            enclosing.find_map(|module| modules[module].submodules.get(&name.text))
        {
            return Some(*nested);
        }
        if let Some(FileState::Resolved(module)) =
            self.files.index.get(&name.text).map(|at| self.states[*at])
        {
            return Some(module);
        }
        self.report(super::load::not_found(name));
        self.lacks_module = true;
        None
    }

    fn module(
        &mut self,
        text: &ast::Module,
        parent: Option<ModuleId>,
        is_built_in: bool,
    ) -> ModuleId {
        let (name, span) = text
            .name
            .as_ref()
            .map(|name| (name.text, name.span))
            .unwrap_or_default();
        let id = self.program.modules.len();
        let first_entity = self.program.entities.len();
        let is_replaceable = is_built_in && is_replaceable(&name);
        self.program.modules.push(Module {
            name,
            parent,
            is_replaceable,
            ..Module::default()
        });
        let outer = std::mem::replace(&mut self.module, id);
        text.extends
            .iter()
            .for_each(|extended| self.extend(extended));
        let natives: Vec<_> = mpcal_eval::library::operators()
            .filter(|o| parent.is_none() && name == o.module && (is_built_in || o.is_override))
            .collect();
        for native in natives.iter().filter(|_| is_built_in) {
            let defines = |unit: &Unit| matches!(unit, Unit::Definition(d) if declared(&d.name, d.parameters.len()) == native.name);
            if !text.units.iter().any(defines) {
                let name = Symbol::from(native.name);
                let kind = EntityKind::Native(native.builtin);
                let entity = self
                    .program
                    .add(name, span, id, native.parameters.to_vec(), kind);
                self.program.modules[id].names.insert(
                    name,
                    Member {
                        entity,
                        is_local: false,
                    },
                );
            }
        }
        text.units
            .iter()
            .for_each(|unit| self.unit(unit, &text.units));
        for native in natives {
            let Some(member) = self.program.modules[id].names.get(native.name).copied() else {
                continue;
            };
            let entity = self.program.entity_mut(member.entity);
            if entity.module == id
                && entity.parameters == native.parameters
                && matches!(entity.kind, EntityKind::Defined(_))
            {
                entity.kind = EntityKind::Native(native.builtin);
            }
            if entity.module == id && is_built_in {
                entity
                    .signature
                    .follow_published_definition(native.module, native.name);
            }
        }
        let pending = self.program.entities[first_entity..]
            .iter()
            .filter(|e| matches!(e.kind, EntityKind::Pending));
        for error in pending
            .map(|entity| never_defined(entity.name, entity.span))
            .collect::<Vec<_>>()
        {
            self.report(error);
        }
        self.module = outer;
        id
    }

    fn extend(&mut self, name: &Name) {
        let Some(extended) = self.find_module(name) else {
            return;
        };
        for (text, entity) in self.program.modules[extended].exports() {
            let known = self.program.modules[self.module]
                .names
                .get(&text)
                .map(|member| member.entity);
            match known {
                None => self.insert(text, entity, false),
                Some(known) if self.gives_way(known) && !self.gives_way(entity) => {
                    self.insert(text, entity, false)
                }
                Some(known) if self.gives_way(entity) && !self.gives_way(known) => {}
                Some(known) => {
                    let is_error =
                        self.program.is_declaration(known) != self.program.is_declaration(entity);
                    self.ambiguous(known, entity, name.span, is_error);
                }
            }
        }
        let from = &self.program.modules[extended];
        let declarations = from.declarations.clone();
        let assumptions = from.assumptions.clone();
        let submodules = from.submodules.clone();
        let own = &mut self.program.modules[self.module];
        let known: HashSet<_> = own.declarations.iter().copied().collect();
        own.declarations.extend(
            declarations
                .into_iter()
                .filter(|declaration| !known.contains(declaration)),
        );
        let known: HashSet<_> = own
            .assumptions
            .iter()
            .map(|assumption| assumption.term.location)
            .collect();
        own.assumptions.extend(
            assumptions
                .into_iter()
                .filter(|assumption| !known.contains(&assumption.term.location)),
        );
        own.submodules.extend(submodules);
    }

    /// Reports that the module named at `span` gives a second meaning, `new`, to the name of `known`.
    fn ambiguous(&mut self, known: EntityId, new: EntityId, span: Span, is_error: bool) {
        let first = self.program.path(known).1;
        let second = self.program.path(new).1;
        let has_parameters = !self.program.modules[self.program.entity(first).module]
            .declarations
            .is_empty();
        if known == new || (first == second && !has_parameters) {
            return;
        }
        let known = self.program.entity(known);
        let new = self.program.entity(new);
        let message = format!("`{}` is defined twice", known.name);
        let diagnostic = match is_error {
            true => Diagnostic::error("duplicate-name", span, message)
                .and(known.span, "first defined here"),
            false => Diagnostic::warning("duplicate-name", span, message)
                .and(known.span, "this definition is used"),
        };
        let diagnostic = diagnostic
            .because("this module defines it again")
            .and(new.span, "defined again here");
        if is_error || self.out.len() < MAX_DIAGNOSTICS {
            self.report(diagnostic);
        }
    }

    fn insert(&mut self, name: Symbol, entity: EntityId, is_local: bool) {
        self.program.modules[self.module]
            .names
            .insert(name, Member { entity, is_local });
    }

    /// Returns the module-level entity that `name` refers to.
    pub(super) fn global(&self, name: Symbol) -> Option<EntityId> {
        let modules = &self.program.modules;
        let mut enclosing =
            std::iter::successors(Some(self.module), |module| modules[*module].parent);
        enclosing
            .find_map(|module| modules[module].names.get(&name))
            .map(|member| member.entity)
    }

    /// Returns `true` if `entity` comes from a built-in module whose names a user may define again.
    fn gives_way(&self, entity: EntityId) -> bool {
        self.program.modules[self.program.entity(self.program.source(entity)).module].is_replaceable
    }

    /// Returns `true` if `name` has no meaning yet. Otherwise reports an error, because TLA+ has no shadowing.
    pub(super) fn check_unused(&mut self, name: Symbol, span: Span) -> bool {
        let local = self
            .scope
            .iter()
            .find(|(known, ..)| *known == name)
            .map(|(_, span, _)| *span);
        let error = |message| Diagnostic::error("duplicate-name", span, message);
        let global = self.global(name).filter(|entity| !self.gives_way(*entity));
        if let Some(first) = local.or_else(|| global.map(|entity| self.program.entity(entity).span))
        {
            let error = error(format!("`{name}` is already defined"));
            self.report(
                error
                    .and(first, "first defined here")
                    .help("rename one of the two"),
            );
        } else if is_reserved(name) {
            self.report(error(format!(
                "`{name}` is built into TLA+ and cannot be defined"
            )));
        } else {
            return true;
        }
        false
    }

    /// Adds an entity to the current module's symbol table, unless its name is taken.
    fn declare(
        &mut self,
        name: Symbol,
        span: Span,
        parameters: Vec<usize>,
        kind: EntityKind,
        is_local: bool,
    ) -> EntityId {
        let entity = self.program.add(name, span, self.module, parameters, kind);
        if self.check_unused(name, span) {
            self.insert(name, entity, is_local);
        }
        entity
    }

    /// Resolves `unit`, which is one of the module's `units`.
    fn unit(&mut self, unit: &Unit, units: &[Unit]) {
        match unit {
            Unit::Constants(names) => names
                .iter()
                .for_each(|(name, arity)| self.declaration(name, *arity, EntityKind::Constant)),
            Unit::Variables(names) => names
                .iter()
                .for_each(|name| self.declaration(name, 0, EntityKind::Variable)),
            Unit::Recursive(names) => {
                for (name, arity) in names {
                    let parameters = recursive_parameters(name, *arity, units);
                    self.declare(
                        declared(name, *arity),
                        name.span,
                        parameters,
                        EntityKind::Pending,
                        false,
                    );
                }
            }
            Unit::Definition(definition) => self.define(definition),
            Unit::Statement(statement) => self.statement(statement),
            Unit::Instance(text) => {
                let Some(instance) = self.instance(text) else {
                    return;
                };
                match &text.name {
                    Some(name) => {
                        let arities = text.parameters.iter().map(|(_, arity)| *arity).collect();
                        self.declare(
                            name.text,
                            name.span,
                            arities,
                            EntityKind::Instance(instance),
                            text.local,
                        );
                    }
                    None => self.import_all(instance, text.local),
                }
            }
            Unit::Module(text) => {
                let nested = self.module(text, Some(self.module), false);
                let name = self.program.modules[nested].name;
                let known = self.program.modules[self.module]
                    .submodules
                    .insert(name, nested);
                if let (Some(_), Some(name)) = (known, &text.name) {
                    let message = format!("module `{}` is defined twice", name.text);
                    self.report(Diagnostic::error("duplicate-name", name.span, message));
                }
            }
            Unit::Assume(_) | Unit::Opaque => {}
        }
    }

    fn declaration(&mut self, name: &Name, arity: usize, kind: EntityKind) {
        let text = declared(name, arity);
        let is_repeated = |known: &&super::program::Entity| {
            std::mem::discriminant(&known.kind) == std::mem::discriminant(&kind)
                && known.parameters.len() == arity
        };
        if let Some(first) = self
            .global(text)
            .map(|known| self.program.entity(known))
            .filter(is_repeated)
        {
            let warning = Diagnostic::warning(
                "duplicate-name",
                name.span,
                format!("`{text}` is declared twice"),
            );
            return self.report(
                warning
                    .and(first.span, "first declared here")
                    .help("remove one of the two"),
            );
        }
        let entity = self.declare(text, name.span, vec![0; arity], kind, false);
        self.program.modules[self.module].declarations.push(entity);
    }

    fn define(&mut self, text: &ast::Definition) {
        let name = declared(&text.name, text.parameters.len());
        let span = text.name.span;
        self.defining = name;
        let arities: Vec<_> = text.parameters.iter().map(|(_, arity)| *arity).collect();
        let own = self.program.modules[self.module]
            .names
            .get(&name)
            .map(|member| member.entity);
        let mut entity =
            own.filter(|own| matches!(self.program.entity(*own).kind, EntityKind::Pending));
        if let Some(entity) = entity {
            let declaration = self.program.entity(entity);
            if declaration.parameters != arities {
                self.report(differs_from_declaration(
                    &text.name,
                    declaration.span,
                    declaration.parameters.len(),
                ));
            }
            self.insert(name, entity, text.local);
        } else if text.domain.is_some() {
            entity = Some(self.declare(name, span, Vec::new(), EntityKind::Pending, text.local));
        }
        let is_recursive = entity.is_some();
        let definition = self.definition(name, text);
        let entity = entity
            .unwrap_or_else(|| self.declare(name, span, arities, EntityKind::Pending, text.local));
        self.complete(entity, definition);
        if is_recursive && self.program.entity(entity).signature.primes_parameter() {
            self.report(Diagnostic::error(
                "level",
                span,
                format!("the recursive operator `{name}` primes a parameter"),
            ));
        }
    }

    /// Checks the levels in `definition`, and makes it the definition of `entity`.
    pub(super) fn complete(&mut self, entity: EntityId, definition: Definition) {
        let (signature, errors) =
            level::check(&self.program, &definition.parameters, &definition.body);
        errors.into_iter().for_each(|error| self.report(error));
        let entity = self.program.entity_mut(entity);
        (entity.kind, entity.signature) = (EntityKind::Defined(definition), signature);
    }

    /// Returns the level of `term`, and reports the level errors in it.
    fn level(&mut self, term: &Term) -> Level {
        let (signature, errors) = level::check(&self.program, &[], term);
        errors.into_iter().for_each(|error| self.report(error));
        signature.level
    }

    fn statement(&mut self, statement: &ast::Statement) {
        (self.defining, self.labels) = Default::default();
        let body = match (&statement.body, &statement.name) {
            (Some(body), _) => self.expr(body),
            (None, Some(name)) => term(
                TermKind::Unsupported("cannot evaluate `ASSUME … PROVE …`".into()),
                name.span,
            ),
            (None, None) => return,
        };
        let level = self.level(&body);
        if statement.is_assumption {
            if level > Level::Constant {
                self.report(
                    Diagnostic::error("level", super::program::span(body.location), "an assumption must be constant")
                        .because(format!("this is {level}"))
                        .help("to check a formula about variables, list it under `INVARIANT` or `PROPERTY`"),
                );
            }
            let name = statement.name.as_ref().map_or("", |name| &name.text).into();
            self.program.modules[self.module]
                .assumptions
                .push(NamedTerm {
                    name,
                    term: body.clone(),
                });
        }
        if let Some(name) = &statement.name {
            let entity = self.declare(name.text, name.span, Vec::new(), EntityKind::Pending, false);
            self.complete(
                entity,
                Definition {
                    name: (*name.text).into(),
                    parameters: Vec::new(),
                    body,
                },
            );
        }
    }

    /// Resolves the substitutions of an `INSTANCE` statement, in a module or in a `LET`.
    pub(super) fn instance(&mut self, text: &ast::ModuleInstance) -> Option<InstanceId> {
        let module = self.find_module(&text.module)?;
        let outer = self.scope.len();
        let first_own = self.program.locals.len();
        let parameters = self.parameters(&text.parameters);
        let declarations = self.program.modules[module].declarations.clone();
        let explicit = self.explicit_substitutions(text, &declarations);
        let has_variables = declarations
            .iter()
            .any(|declaration| self.program.is_variable(*declaration));
        let mut substitutions = Vec::new();
        for declaration in declarations {
            let entity = self.program.entity(declaration);
            let name = entity.name;
            let arity = entity.parameters.len();
            let declared_at = entity.span;
            let replacement = match explicit.iter().find(|(target, _)| *target == name) {
                Some((_, value)) => self.argument(value, arity),
                None => match self.lookup(name) {
                    Some(Target::Entity(same)) if same == declaration => continue,
                    Some(_) => {
                        self.argument(&ast::Expr { kind: ast::ExprKind::Name(name), span: text.module.span }, arity)
                    }
                    None => self.invalid(
                        Diagnostic::error(
                            "unknown-name",
                            text.module.span,
                            format!("there is no substitution for `{name}`"),
                        )
                        .and(declared_at, "it is declared here")
                        .help(format!("add `WITH {name} <- …`, or declare or define `{name}` before the instance")),
                    ),
                },
            };
            let level = self.level(&replacement);
            let is_variable = self.program.is_variable(declaration);
            if has_variables
                && level
                    > if is_variable {
                        Level::State
                    } else {
                        Level::Constant
                    }
            {
                let message = format!(
                    "the {} `{name}` cannot be replaced by {level}",
                    if is_variable { "variable" } else { "constant" }
                );
                let span = super::program::span(replacement.location);
                self.report(
                    Diagnostic::error("level", span, message)
                        .and(declared_at, "it is declared here"),
                );
            }
            if !matches!(replacement.kind, TermKind::Call(same, _) if same == declaration) {
                substitutions.push((declaration, replacement));
            }
        }
        self.scope.truncate(outer);
        let mut captured = Vec::new();
        substitutions
            .iter()
            .for_each(|(_, replacement)| self.capture(replacement, first_own, &mut captured));
        let name = text.name.as_ref().map(|name| name.text);
        let span = text.module.span;
        let owner = self.module;
        self.program.instances.push(Instance {
            name,
            span,
            owner,
            module,
            captured,
            parameters,
            substitutions,
        });
        Some(self.program.instances.len() - 1)
    }

    /// Returns the valid substitutions after `WITH`, each with the canonical name of its constant or variable.
    fn explicit_substitutions<'t>(
        &mut self,
        text: &'t ast::ModuleInstance,
        declarations: &[EntityId],
    ) -> Vec<(Symbol, &'t ast::Expr)> {
        let names: Vec<_> = declarations
            .iter()
            .map(|declaration| self.program.entity(*declaration).name)
            .collect();
        let mut explicit: Vec<(Symbol, &ast::Expr)> = Vec::new();
        for (target, value) in &text.with {
            // The syntax tree has the same name for `-` and `-.`.
            let name = canonical(Symbol::from(self.sources.slice(target.span)));
            if !names.contains(&name) {
                let message = format!(
                    "module `{}` has no constant or variable `{name}`",
                    text.module.text
                );
                let error = Diagnostic::error("unknown-name", target.span, message);
                self.report(error.suggest(&name, names.iter().map(|name| &**name)));
            } else if explicit.iter().any(|(earlier, _)| *earlier == name) {
                self.report(Diagnostic::error(
                    "duplicate-name",
                    target.span,
                    format!("`{name}` is substituted twice"),
                ));
            } else {
                explicit.push((name, value));
            }
        }
        explicit
    }

    /// Adds the local names that `term` uses to `captured`, if their ids are below `first_own`.
    fn capture(&self, term: &Term, first_own: usize, captured: &mut Vec<Parameter>) {
        if let TermKind::Local(id, arguments) = &term.kind {
            if (id.0 as usize) < first_own && captured.iter().all(|known| known.id != *id) {
                captured.push(Parameter {
                    id: *id,
                    arity: arguments.len(),
                });
            }
        }
        term.each_child(|child| self.capture(child, first_own, captured));
    }

    /// Adds the definitions of an instance without a name to the current module.
    fn import_all(&mut self, instance: InstanceId, is_local: bool) {
        let Instance { module, span, .. } = self.program.instances[instance];
        for (name, inner) in self.program.modules[module].exports() {
            if self.program.is_declaration(inner) {
                continue;
            }
            // The identity of an entity determines the reach of an override, so entities are shared exactly if SANY
            // shares them.
            let origin =
                &self.program.modules[self.program.entity(self.program.source(inner)).module];
            let is_closed = origin.declarations.is_empty()
                || self.program.modules[module].declarations.is_empty();
            let Some(known) = self
                .global(name)
                .filter(|known| !self.gives_way(*known) || self.gives_way(inner))
            else {
                let entity = if is_closed && !is_local {
                    inner
                } else {
                    self.program.import(instance, inner)
                };
                self.insert(name, entity, is_local);
                continue;
            };
            if self.gives_way(inner) && !self.gives_way(known) {
                continue;
            }
            let is_error = self.program.is_declaration(known)
                || self.program.entity(known).parameters.len()
                    != self.program.entity(inner).parameters.len();
            self.ambiguous(known, inner, span, is_error);
        }
    }
}

/// Returns the arity of each parameter of an operator that `RECURSIVE` declares with `count` parameters.
///
/// The declaration cannot show an operator parameter, so the arities come from the definition among `units`. SANY
/// requires only that the last parameter is an ordinary one.
pub(super) fn recursive_parameters(name: &Name, count: usize, units: &[Unit]) -> Vec<usize> {
    let of_definition = |unit: &Unit| {
        let Unit::Definition(text) = unit else {
            return None;
        };
        let is_match =
            text.parameters.len() == count && declared(&text.name, count) == declared(name, count);
        is_match.then(|| {
            text.parameters
                .iter()
                .map(|(_, arity)| *arity)
                .collect::<Vec<_>>()
        })
    };

    let arities = units
        .iter()
        .find_map(of_definition)
        .filter(|arities| arities.last() == Some(&0));
    arities.unwrap_or_else(|| vec![0; count])
}

pub(super) fn never_defined(name: Symbol, span: Span) -> Diagnostic {
    Diagnostic::error(
        "unknown-name",
        span,
        format!("`{name}` is declared `RECURSIVE` but never defined"),
    )
}

pub(super) fn differs_from_declaration(name: &Name, declaration: Span, arity: usize) -> Diagnostic {
    Diagnostic::error(
        "arity",
        name.span,
        format!(
            "the parameters of `{}` differ from its declaration",
            name.text
        ),
    )
    .and(
        declaration,
        format!("it is declared with {}", count_of(arity, "parameter")),
    )
    .help("give both the same number of parameters, of which the last must not be an operator")
}
