//! Instantiation: copies the definitions that a term reaches, with substitutions and overrides applied.
//!
//! A *context* is a chain of instances, starting at the root module. A definition is copied once for each context in
//! which it is used. Instances that substitute nothing in the definition's module are first removed from the end of
//! the chain, so that such definitions are shared.

use std::collections::{HashMap, HashSet};

use mpcal_eval::spec::{
    Binder, Builtin, Definition, DefinitionId, LocalId, Location, Parameter, Term, TermKind, Update,
};

use super::overrides::Overrides;
use super::program::{forward, EntityId, EntityKind, InstanceId, ModuleId, Program};
use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::symbol::Symbol;

/// The maximum number of contexts, which can grow exponentially with the number of modules.
const MAX_CONTEXTS: usize = 20_000;
/// The maximum length of a chain of instances. An override that refers to an instance can make a chain endless.
const MAX_DEPTH: usize = 200;

/// An index into [`Instantiator::contexts`].
type ContextId = usize;
/// The context of the root module.
const ROOT: ContextId = 0;

#[derive(Default)]
struct Context {
    /// The chain without its last instance, and that instance. It is `None` for [`ROOT`].
    last: Option<(ContextId, InstanceId)>,
    /// The parameters of all instances of the chain.
    parameters: Vec<Parameter>,
    /// The names of the instances, as in `I!J!`.
    prefix: String,
    depth: usize,
}

/// A definition whose id has been handed out, and whose body is still to be copied.
struct Pending<'p> {
    name: String,
    parameters: Vec<Parameter>,
    body: &'p Term,
    /// The context in which `body` is written.
    context: ContextId,
}

/// The state of instantiation.
pub(super) struct Instantiator<'p> {
    program: &'p Program,
    overrides: &'p Overrides,
    root: ModuleId,
    variables: HashMap<Symbol, usize>,
    contexts: Vec<Context>,
    /// The context for each parent and instance. The third part is the operator, if it has a context of its own.
    children: HashMap<(ContextId, InstanceId, Option<EntityId>), ContextId>,
    trimmed: HashMap<(ContextId, ModuleId), ContextId>,
    /// The copy of each definition, and the definition for each substitution of a constant or variable.
    ids: HashMap<(ContextId, EntityId), DefinitionId>,
    queue: std::collections::VecDeque<Pending<'p>>,
    local_count: u32,
    /// The instance at which a limit on contexts was first exceeded.
    overflow: Option<InstanceId>,
}

impl<'p> Instantiator<'p> {
    pub(super) fn new(
        program: &'p Program,
        root: ModuleId,
        overrides: &'p Overrides,
        variables: &[Symbol],
    ) -> Self {
        Self {
            program,
            overrides,
            root,
            variables: variables.iter().copied().zip(0..).collect(),
            contexts: vec![Context::default()],
            children: HashMap::new(),
            trimmed: HashMap::new(),
            ids: HashMap::new(),
            queue: std::collections::VecDeque::new(),
            local_count: program.locals.len() as u32,
            overflow: None,
        }
    }

    /// Copies a term of the root module.
    pub(super) fn root_term(&mut self, term: &Term) -> Term {
        self.term(term, ROOT)
    }

    /// Returns the definitions that the copied terms reach.
    pub(super) fn finish(mut self, out: &mut Diagnostics) -> Vec<Definition> {
        let mut definitions = Vec::new();
        while let Some(Pending {
            name,
            parameters,
            body,
            context,
        }) = self.queue.pop_front()
        {
            definitions.push(Definition {
                name: name.into(),
                parameters,
                body: self.term(body, context),
            });
            if let Some(instance) = self.overflow {
                let message =
                    format!("more than {MAX_CONTEXTS} instances, or instances nested more than {MAX_DEPTH} deep");
                out.push(Diagnostic::error(
                    "nesting-too-deep",
                    self.program.instances[instance].span,
                    message,
                ));
                break;
            }
        }
        definitions
    }

    fn terms(&mut self, terms: &[Term], context: ContextId) -> Vec<Term> {
        let mut copies = Vec::with_capacity(terms.len());
        for term in terms {
            copies.push(self.term(term, context));
        }
        copies
    }

    fn boxed(&mut self, term: &Term, context: ContextId) -> Box<Term> {
        Box::new(self.term(term, context))
    }

    fn term(&mut self, term: &Term, context: ContextId) -> Term {
        let location = term.location;
        let kind = match &term.kind {
            TermKind::Call(entity, arguments) => {
                let arguments = self.terms(arguments, context);
                let leading = self.contexts[context].parameters.clone();
                let leading = leading
                    .into_iter()
                    .map(|parameter| self.forward(parameter, location))
                    .collect();
                self.reference(
                    *entity,
                    Use {
                        context,
                        leading,
                        arguments,
                    },
                )
            }
            TermKind::Builtin(builtin @ (Builtin::And | Builtin::Or), operands) => {
                junction(*builtin, self.terms(operands, context))
            }
            TermKind::Builtin(
                builtin @ (Builtin::Enabled | Builtin::WeakFairness | Builtin::StrongFairness),
                operands,
            ) => {
                let mut operands = self.terms(operands, context);
                operands.extend(
                    self.substituted_variables(context)
                        .into_iter()
                        .map(|kind| Term { kind, location }),
                );
                TermKind::Builtin(*builtin, operands)
            }
            TermKind::Builtin(builtin, operands) => {
                TermKind::Builtin(*builtin, self.terms(operands, context))
            }
            TermKind::Local(id, arguments) => TermKind::Local(*id, self.terms(arguments, context)),
            TermKind::Let(definitions, body) if definitions.is_empty() => {
                return self.term(body, context)
            }
            _ => self.form(term, context),
        };
        Term { kind, location }
    }

    /// Returns a call without arguments of each definition that stands for a variable in `context`.
    fn substituted_variables(&mut self, mut context: ContextId) -> Vec<TermKind> {
        let program = self.program;
        let mut calls = Vec::new();
        while let Some((parent, instance)) = self.contexts[context].last {
            let all = program.instances[instance]
                .substitutions
                .iter()
                .map(|(entity, _)| *entity);
            for entity in
                all.filter(|entity| matches!(program.entity(*entity).kind, EntityKind::Variable))
            {
                let call = self.declaration(
                    entity,
                    Use {
                        context,
                        leading: Vec::new(),
                        arguments: Vec::new(),
                    },
                );
                calls.extend(if let TermKind::Call(id, _) = call {
                    Some(TermKind::Call(id, Vec::new()))
                } else {
                    None
                });
            }
            context = parent;
        }
        calls
    }

    /// Copies a term that is not an operator application.
    fn form(&mut self, term: &Term, context: ContextId) -> TermKind {
        let mut sets = super::selection::binders(term)
            .into_iter()
            .flat_map(|(binders, _)| binders)
            .map(|b| &b.set);
        if let Some(unbounded) = sets.find(|set| matches!(set.kind, TermKind::Unsupported(_))) {
            return unbounded.kind.clone();
        }
        let mut fields = |all: &[(_, Term)]| {
            all.iter()
                .map(|(name, value)| (std::sync::Arc::clone(name), self.term(value, context)))
                .collect()
        };
        match &term.kind {
            TermKind::Record(all) => TermKind::Record(fields(all)),
            TermKind::RecordSet(all) => TermKind::RecordSet(fields(all)),
            TermKind::Lambda(names, body) => {
                TermKind::Lambda(names.clone(), self.boxed(body, context))
            }
            TermKind::Let(definitions, body) => {
                let copy = |(
                    id,
                    Definition {
                        name,
                        parameters,
                        body,
                    },
                ): &(LocalId, Definition)| {
                    (
                        *id,
                        Definition {
                            name: name.clone(),
                            parameters: parameters.clone(),
                            body: self.term(body, context),
                        },
                    )
                };
                TermKind::Let(
                    definitions.iter().map(copy).collect(),
                    self.boxed(body, context),
                )
            }
            TermKind::Case(arms, other) => {
                let arms = arms
                    .iter()
                    .map(|(guard, value)| (self.term(guard, context), self.term(value, context)))
                    .collect();
                TermKind::Case(arms, other.as_ref().map(|other| self.boxed(other, context)))
            }
            TermKind::Except(base, updates) => {
                let base = self.boxed(base, context);
                let copy = |Update { path, old, value }: &Update| Update {
                    path: self.terms(path, context),
                    old: *old,
                    value: self.term(value, context),
                };
                TermKind::Except(base, updates.iter().map(copy).collect())
            }
            TermKind::ForAll(binders, body) => {
                TermKind::ForAll(self.binders(binders, context), self.boxed(body, context))
            }
            TermKind::Exists(binders, body) => {
                TermKind::Exists(self.binders(binders, context), self.boxed(body, context))
            }
            TermKind::Map(binders, body) => {
                TermKind::Map(self.binders(binders, context), self.boxed(body, context))
            }
            TermKind::Function(binders, body) => {
                TermKind::Function(self.binders(binders, context), self.boxed(body, context))
            }
            TermKind::Choose(binder, body, order) => TermKind::Choose(
                Box::new(self.binder(binder, context)),
                self.boxed(body, context),
                *order,
            ),
            TermKind::Filter(binder, body) => TermKind::Filter(
                Box::new(self.binder(binder, context)),
                self.boxed(body, context),
            ),
            TermKind::Literal(_) | TermKind::Variable(_) | TermKind::Unsupported(_) => {
                term.kind.clone()
            }
            TermKind::Call(..) | TermKind::Builtin(..) | TermKind::Local(..) => {
                self.term(term, context).kind
            }
        }
    }

    fn binder(&mut self, binder: &Binder, context: ContextId) -> Binder {
        Binder {
            names: binder.names.clone(),
            is_tuple: binder.is_tuple,
            set: self.term(&binder.set, context),
        }
    }

    fn binders(&mut self, binders: &[Binder], context: ContextId) -> Vec<Binder> {
        binders
            .iter()
            .map(|binder| self.binder(binder, context))
            .collect()
    }

    fn forward(&mut self, parameter: Parameter, location: Location) -> Term {
        forward(parameter, location, || {
            self.local_count += 1;
            LocalId(self.local_count - 1)
        })
    }

    /// Returns the meaning of a use of `entity`, which the configuration may override.
    fn reference(&mut self, entity: EntityId, mut call: Use) -> TermKind {
        let program = self.program;
        // An instance may substitute a constant, so its override applies only in the root context.
        let replacement = self
            .overrides
            .replacement(program, entity)
            .filter(|_| !program.is_declaration(entity));
        let Some(replacement) = replacement else {
            return self.follow(entity, call);
        };
        // A replacement does not take the parameters of the instances through which the use leads.
        call.arguments.drain(
            ..call
                .arguments
                .len()
                .saturating_sub(program.entity(replacement).parameters.len()),
        );
        self.follow(replacement, call)
    }

    /// Returns the meaning of a use of `entity` itself. As in TLC, a replacement is not overridden again.
    fn follow(&mut self, mut entity: EntityId, mut call: Use) -> TermKind {
        let program = self.program;
        loop {
            let found = program.entity(entity);
            self.trim(&mut call, found.module);
            match &found.kind {
                EntityKind::Import(instance, inner) => {
                    let through = &program.instances[*instance];
                    call.leading.extend(
                        call.arguments
                            .drain(..through.captured.len() + through.parameters.len()),
                    );
                    // An `ENABLED` in the operator must not quantify over the instance's variables in its arguments.
                    let is_separate =
                        !call.arguments.is_empty() && merges_variables(program, *instance);
                    let Some(child) =
                        self.child(call.context, *instance, is_separate.then_some(*inner))
                    else {
                        return invalid();
                    };
                    (call.context, entity) = (child, *inner);
                }
                EntityKind::Constant | EntityKind::Variable => {
                    return self.declaration(entity, call)
                }
                EntityKind::Native(builtin) => return TermKind::Builtin(*builtin, call.arguments),
                EntityKind::Defined(definition) => {
                    let context = call.context;
                    return self.call(
                        entity,
                        call,
                        definition.parameters.iter().copied(),
                        &definition.body,
                        context,
                    );
                }
                EntityKind::Pending | EntityKind::Instance(_) => return invalid(),
            }
        }
    }

    /// Returns the meaning of a use of a constant or variable.
    fn declaration(&mut self, entity: EntityId, mut call: Use) -> TermKind {
        let program = self.program;
        while let Some((parent, instance)) = self.contexts[call.context].last {
            let Some((_, replacement)) = program.instances[instance]
                .substitutions
                .iter()
                .find(|(of, _)| *of == entity)
            else {
                self.leave(&mut call, parent);
                continue;
            };
            // `ENABLED` must recognize an expression that replaces a variable, so that expression keeps its definition.
            let is_variable = |entity| matches!(program.entity(entity).kind, EntityKind::Variable);
            let (names, body): (&[LocalId], _) = match &replacement.kind {
                TermKind::Literal(_) if !is_variable(entity) => return replacement.kind.clone(),
                TermKind::Call(outer, arguments)
                    if arguments.is_empty()
                        && (!is_variable(entity)
                            || is_variable(*outer) && !merges_variables(program, instance)) =>
                {
                    self.leave(&mut call, parent);
                    return self.reference(*outer, call);
                }
                TermKind::Lambda(names, body) => (names, &**body),
                _ => (&[], replacement),
            };
            return self.call(
                entity,
                call,
                names.iter().map(|id| Parameter { id: *id, arity: 0 }),
                body,
                parent,
            );
        }
        // Two extended modules may declare the same name, so the root module's entity is found by name.
        let name = program.entity(entity).name;
        if let Some(index) = self.variables.get(&name) {
            return TermKind::Variable(*index);
        }
        let constant = program.modules[self.root].names.get(&name);
        match constant.and_then(|member| self.overrides.replacement(program, member.entity)) {
            Some(replacement) => self.follow(replacement, call),
            None => TermKind::Unsupported(format!("the constant `{name}` has no value").into()),
        }
    }

    /// Returns a call of the definition for `entity` in the context of `call`. The first use schedules its copy, which
    /// takes the context's parameters and then `own`. `written` is the context in which `body` is written.
    fn call(
        &mut self,
        entity: EntityId,
        mut call: Use,
        own: impl Iterator<Item = Parameter>,
        body: &'p Term,
        written: ContextId,
    ) -> TermKind {
        let next = DefinitionId(self.ids.len() as u32);
        let id = *self.ids.entry((call.context, entity)).or_insert(next);
        if id == next {
            let context = &self.contexts[call.context];
            let name = format!("{}{}", context.prefix, self.program.entity(entity).name);
            let parameters = context.parameters.iter().copied().chain(own).collect();
            self.queue.push_back(Pending {
                name,
                parameters,
                body,
                context: written,
            });
        }
        call.leading.append(&mut call.arguments);
        TermKind::Call(id, call.leading)
    }

    /// Moves `call` to `outer`, which is a prefix of its context.
    fn leave(&self, call: &mut Use, outer: ContextId) {
        call.context = outer;
        call.leading.truncate(self.contexts[outer].parameters.len());
    }

    /// Removes the instances that substitute nothing in `module` from the end of the context of `call`.
    fn trim(&mut self, call: &mut Use, module: ModuleId) {
        if call.context == ROOT {
            return;
        }
        let program = self.program;
        let contexts = &self.contexts;
        let trimmed = *self
            .trimmed
            .entry((call.context, module))
            .or_insert_with(|| {
                let enclosing = || {
                    std::iter::successors(Some(module), |module| program.modules[*module].parent)
                };
                let is_visible = |(of, _): &(EntityId, Term)| {
                    enclosing().any(|module| program.modules[module].declarations.contains(of))
                };
                let mut context = call.context;
                while let Some((parent, instance)) = contexts[context].last {
                    if program.instances[instance]
                        .substitutions
                        .iter()
                        .any(is_visible)
                    {
                        break;
                    }
                    context = parent;
                }
                context
            });
        self.leave(call, trimmed);
    }

    /// Returns the context `parent` followed by `instance`, or `None` if that exceeds a limit.
    fn child(
        &mut self,
        parent: ContextId,
        instance: InstanceId,
        operator: Option<EntityId>,
    ) -> Option<ContextId> {
        if let Some(child) = self.children.get(&(parent, instance, operator)) {
            return Some(*child);
        }
        let outer = &self.contexts[parent];
        let added = &self.program.instances[instance];
        if self.contexts.len() > MAX_CONTEXTS || outer.depth >= MAX_DEPTH {
            self.overflow.get_or_insert(instance);
            return None;
        }
        let parameters = [&outer.parameters[..], &added.captured, &added.parameters].concat();
        let prefix = added.name.map_or_else(
            || outer.prefix.clone(),
            |name| format!("{}{name}!", outer.prefix),
        );
        self.contexts.push(Context {
            last: Some((parent, instance)),
            parameters,
            prefix,
            depth: outer.depth + 1,
        });
        self.children
            .insert((parent, instance, operator), self.contexts.len() - 1);
        Some(self.contexts.len() - 1)
    }
}

/// A use of an entity, with its arguments already copied.
struct Use {
    context: ContextId,
    /// The arguments for the parameters of `context`.
    leading: Vec<Term>,
    arguments: Vec<Term>,
}

/// Returns `true` if `instance` replaces two variables by the same one. `ENABLED` must then tell them apart.
fn merges_variables(program: &Program, instance: InstanceId) -> bool {
    let is_variable = |entity| matches!(program.entity(entity).kind, EntityKind::Variable);
    let mut seen = HashSet::new();
    program.instances[instance]
        .substitutions
        .iter()
        .any(|(entity, replacement)| match replacement.kind {
            TermKind::Call(outer, _) => {
                is_variable(*entity) && is_variable(outer) && !seen.insert(outer)
            }
            _ => false,
        })
}

/// Returns the term that stands in for a use whose error is reported elsewhere.
fn invalid() -> TermKind {
    TermKind::Unsupported("this expression is invalid".into())
}

/// Returns the conjunction or disjunction of `operands`, with nested ones of the same kind flattened.
fn junction(builtin: Builtin, operands: Vec<Term>) -> TermKind {
    let mut flat = Vec::new();
    for operand in operands {
        match operand.kind {
            TermKind::Builtin(inner, items) if inner == builtin && flat.is_empty() => flat = items,
            TermKind::Builtin(inner, items) if inner == builtin => flat.extend(items),
            kind => flat.push(Term {
                kind,
                location: operand.location,
            }),
        }
    }
    match <[Term; 1]>::try_from(flat) {
        Ok([only]) => only.kind,
        Err(flat) => TermKind::Builtin(builtin, flat),
    }
}
