//! The resolved modules of a specification, before instances are copied and the configuration is applied.
//!
//! Expressions are already the evaluator's [`Term`]s, with three differences:
//!
//! * A [`TermKind::Call`] refers to an [`Entity`], which may also be a constant or a variable.
//! * A labelled expression is a `LET` without definitions, whose location is a key of [`Program::labels`].
//! * An unbounded quantifier has a binder whose set is [`TermKind::Unsupported`].

use std::collections::HashMap;

use mpcal_eval::spec::{
    Builtin, Definition, DefinitionId, LocalId, Location, NamedTerm, Parameter, Term, TermKind,
};

use super::level::Signature;
use crate::base::source::Span;
use crate::base::symbol::Symbol;

/// An index into [`Program::entities`].
pub(super) type EntityId = DefinitionId;
/// An index into [`Program::instances`].
pub(super) type InstanceId = usize;
/// An index into [`Program::modules`].
pub(super) type ModuleId = usize;

/// The modules of a specification, with everything that they declare and define.
#[derive(Default)]
pub(super) struct Program {
    pub entities: Vec<Entity>,
    pub instances: Vec<Instance>,
    pub modules: Vec<Module>,
    /// The name and the parameters of each expression label.
    pub labels: HashMap<Location, (Symbol, Vec<LocalId>)>,
    /// For each [`LocalId`], the arity of each of its parameters.
    pub locals: Vec<Vec<usize>>,
    /// The names of the locals that the source text declares.
    pub local_names: Vec<(LocalId, Symbol)>,
    imports: HashMap<(InstanceId, EntityId), EntityId>,
}

/// The meaning of a module-level name.
pub(super) struct Entity {
    pub name: Symbol,
    pub span: Span,
    /// The module whose text introduces the entity.
    pub module: ModuleId,
    /// The arity of each parameter, starting with those of the instances through which the entity is imported.
    pub parameters: Vec<usize>,
    pub kind: EntityKind,
    pub signature: Signature,
}

/// The kind of an [`Entity`].
pub(super) enum EntityKind {
    Constant,
    Variable,
    /// An operator that `RECURSIVE` has declared, and whose definition is still to come.
    Pending,
    /// An operator, a function or a named statement.
    Defined(Definition),
    /// An operator that the evaluator implements.
    Native(Builtin),
    /// The name `I` of `I == INSTANCE M`.
    Instance(InstanceId),
    /// An entity of an instantiated module, as it is seen through the instance.
    Import(InstanceId, EntityId),
}

/// An `INSTANCE` statement.
pub(super) struct Instance {
    pub name: Option<Symbol>,
    pub span: Span,
    /// The module that contains the statement.
    pub owner: ModuleId,
    /// The instantiated module.
    pub module: ModuleId,
    /// The local names that the substitutions of an instance in a `LET` use. Callers pass them as first arguments.
    pub captured: Vec<Parameter>,
    pub parameters: Vec<Parameter>,
    /// The replacement of each constant and variable that is not replaced by itself. That of an operator is a lambda.
    pub substitutions: Vec<(EntityId, Term)>,
}

/// A resolved module.
#[derive(Default)]
pub(super) struct Module {
    pub name: Symbol,
    /// The module in whose text this module is nested.
    pub parent: Option<ModuleId>,
    /// The module's own names and those that it extends or imports.
    pub names: HashMap<Symbol, Member>,
    /// The nested modules, including those of extended modules.
    pub submodules: HashMap<Symbol, ModuleId>,
    /// The constants and variables in declaration order, including those of extended modules.
    pub declarations: Vec<EntityId>,
    /// The assumptions in the order in which TLC checks them, including those of extended modules.
    pub assumptions: Vec<NamedTerm>,
    /// `true` for a built-in module whose names give way to a user's definitions.
    pub is_replaceable: bool,
}

/// An entry of a module's symbol table.
#[derive(Clone, Copy)]
pub(super) struct Member {
    pub entity: EntityId,
    pub is_local: bool,
}

impl Module {
    /// Returns the names that are not `LOCAL`, in a deterministic order.
    pub(super) fn exports(&self) -> Vec<(Symbol, EntityId)> {
        let exported = self.names.iter().filter(|(_, member)| !member.is_local);
        let mut exports: Vec<_> = exported
            .map(|(name, member)| (*name, member.entity))
            .collect();
        exports.sort_unstable_by_key(|(_, entity)| *entity);
        exports
    }
}

impl Program {
    pub(super) fn entity(&self, id: EntityId) -> &Entity {
        &self.entities[id.0 as usize]
    }

    pub(super) fn entity_mut(&mut self, id: EntityId) -> &mut Entity {
        &mut self.entities[id.0 as usize]
    }

    /// Adds an entity. Its level is that of its arguments, or that of a state function for a variable.
    pub(super) fn add(
        &mut self,
        name: Symbol,
        span: Span,
        module: ModuleId,
        parameters: Vec<usize>,
        kind: EntityKind,
    ) -> EntityId {
        let signature = Signature::of(&kind, parameters.len());
        self.entities.push(Entity {
            name,
            span,
            module,
            parameters,
            kind,
            signature,
        });
        DefinitionId(self.entities.len() as u32 - 1)
    }

    /// Returns a new local name, whose parameters have the given arities.
    pub(super) fn local(&mut self, parameters: Vec<usize>) -> LocalId {
        self.locals.push(parameters);
        LocalId(self.locals.len() as u32 - 1)
    }

    /// Returns a new parameter that takes `arity` arguments.
    pub(super) fn parameter(&mut self, arity: usize) -> Parameter {
        Parameter {
            id: self.local(vec![0; arity]),
            arity,
        }
    }

    /// Returns the entity `inner` as it is seen through `instance`. Equal arguments give equal results.
    pub(super) fn import(&mut self, instance: InstanceId, inner: EntityId) -> EntityId {
        if let Some(known) = self.imports.get(&(instance, inner)) {
            return *known;
        }
        let through = &self.instances[instance];
        let entity = self.entity(inner);
        let own = through.parameters.iter().map(|parameter| parameter.arity);
        let parameters = own.chain(entity.parameters.iter().copied()).collect();
        let signature = entity
            .signature
            .after(through.captured.len() + through.parameters.len());
        let id = self.add(
            entity.name,
            entity.span,
            through.owner,
            parameters,
            EntityKind::Import(instance, inner),
        );
        self.entity_mut(id).signature = signature;
        self.imports.insert((instance, inner), id);
        id
    }

    /// Returns the instance through which `id` is imported and the entity behind it, or `None` if `id` is no import.
    pub(super) fn imported(&self, id: EntityId) -> Option<(InstanceId, EntityId)> {
        let EntityKind::Import(instance, inner) = self.entity(id).kind else {
            return None;
        };
        Some((instance, inner))
    }

    /// Returns the instances through which `id` is imported, outermost first, and the entity behind all of them.
    pub(super) fn path(&self, mut id: EntityId) -> (Vec<InstanceId>, EntityId) {
        let mut path = Vec::new();
        while let Some((instance, inner)) = self.imported(id) {
            path.push(instance);
            id = inner;
        }
        (path, id)
    }

    /// Returns the entity that has the same body as `id`, by skipping the instances that have nothing to substitute.
    pub(super) fn source(&self, mut id: EntityId) -> EntityId {
        while let Some((instance, inner)) = self.imported(id) {
            if !self.modules[self.instances[instance].module]
                .declarations
                .is_empty()
            {
                break;
            }
            id = inner;
        }
        id
    }

    /// Returns the instantiated module if `id` is the name of an instance.
    pub(super) fn instantiated(&self, id: EntityId) -> Option<ModuleId> {
        let EntityKind::Instance(instance) = self.entity(self.path(id).1).kind else {
            return None;
        };
        Some(self.instances[instance].module)
    }

    /// Returns the meaning of `I!name`, where `id` is the instance `I`.
    pub(super) fn member(&mut self, id: EntityId, name: Symbol) -> Option<EntityId> {
        let (mut path, base) = self.path(id);
        let EntityKind::Instance(instance) = self.entity(base).kind else {
            return None;
        };
        path.push(instance);
        let member = *self.modules[self.instances[instance].module]
            .names
            .get(&name)?;
        if member.is_local || self.is_declaration(member.entity) {
            return None;
        }
        Some(
            path.into_iter()
                .rev()
                .fold(member.entity, |inner, instance| {
                    self.import(instance, inner)
                }),
        )
    }

    /// Returns `true` if `id` is a constant or a variable.
    pub(super) fn is_declaration(&self, id: EntityId) -> bool {
        matches!(
            self.entity(id).kind,
            EntityKind::Constant | EntityKind::Variable
        )
    }

    /// Returns `true` if `id` is a variable.
    pub(super) fn is_variable(&self, id: EntityId) -> bool {
        matches!(self.entity(id).kind, EntityKind::Variable)
    }
}

pub(super) fn location(span: Span) -> Location {
    Location {
        start: span.start,
        end: span.end,
    }
}

pub(super) fn span(location: Location) -> Span {
    Span {
        start: location.start,
        end: location.end,
    }
}

pub(super) fn term(kind: TermKind, span: Span) -> Term {
    Term {
        kind,
        location: location(span),
    }
}

/// Returns the argument that passes `parameter` on to another operator. `fresh` must return an unused id.
pub(super) fn forward(
    parameter: Parameter,
    location: Location,
    mut fresh: impl FnMut() -> LocalId,
) -> Term {
    let names: Vec<_> = (0..parameter.arity).map(|_| fresh()).collect();
    let arguments = names
        .iter()
        .map(|id| Term {
            kind: TermKind::Local(*id, Vec::new()),
            location,
        })
        .collect();
    let call = Term {
        kind: TermKind::Local(parameter.id, arguments),
        location,
    };
    if names.is_empty() {
        return call;
    }
    Term {
        kind: TermKind::Lambda(names, Box::new(call)),
        location,
    }
}
