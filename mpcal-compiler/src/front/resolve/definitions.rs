//! The uses of a module's definitions, constants and native operators in a model.
//!
//! A definition becomes one operator of the model for each context in which it is used. Substitutions are inlined.

use std::rc::Rc;

use super::overrides::EntryId;
use super::{ModelBuilder, OptionalText, SavedScope, ScopeEntry};
use crate::base::operators::{Op, Operator, row_at};
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::front::configuration::literal;
use crate::front::modules::contexts::{ContextId, Substitution, Use};
use crate::front::modules::program::{EntityId, EntityKind, ModuleId, apply};
use crate::front::modules::wrong_arity;
use crate::ir::resolved::{BoundId, Definition, Expr, ExprKind, OperatorId};
use crate::syntax::ast::{self, ExprKind as A};

/// An entity that is no import, with the context in which it is used.
pub(super) type Occurrence = (ContextId, EntityId);

impl ModelBuilder<'_, '_> {
    /// Returns the meaning of `named`, applied to `arguments`. An operator without its own arguments is being passed on.
    pub(super) fn application(
        &mut self,
        named: EntityId,
        arguments: Vec<Expr>,
        span: Span,
    ) -> ExprKind {
        let count = self.contexts.list[self.context].parameters.len();
        let inherited = self.instance_parameters[..count].to_vec();
        let mut call = Use {
            context: self.context,
            leading: self.operands(inherited, span),
            arguments,
        };

        let program = &self.modules.program;
        let entity = self.contexts.follow(program, named, &mut call);
        let found = program.entity(entity);
        match &found.kind {
            EntityKind::Constant | EntityKind::Variable | EntityKind::Free
                if let Some(substitution) =
                    self.contexts.substitution(program, entity, &mut call) =>
            {
                self.inline(&substitution, call.arguments, span)
            }
            EntityKind::Constant => self.constant(entity, call.arguments, span),
            EntityKind::Variable => self.module_variable(found.name, span),
            EntityKind::Free if call.arguments.is_empty() => self.name(found.name, span),
            EntityKind::Free => self.unknown_operator(found.name, found.span),
            EntityKind::Defined(_) if self.is_hidden_statement(entity, span) => {
                self.name(found.name, span)
            }
            EntityKind::Defined(_) => {
                let id = self.use_definition(self.module, named, (call.context, entity));
                self.call_definition(id, entity, call, span)
            }
            EntityKind::Native(at) => self.builtin(named, row_at(*at), call.arguments, span),
            EntityKind::Value(value) => literal(value, span, &mut self.model).kind,
            // The error is reported elsewhere.
            EntityKind::Pending
            | EntityKind::Subscripted(_)
            | EntityKind::Instance(_)
            | EntityKind::Import(..) => ExprKind::DefaultInit,
        }
    }

    fn builtin(
        &mut self,
        entity: EntityId,
        operator: &'static Operator,
        arguments: Vec<Expr>,
        span: Span,
    ) -> ExprKind {
        let is_exception = self.use_builtin(entity, operator, span);
        if arguments.len() >= operator.arity() {
            return ExprKind::Builtin(operator, arguments);
        }
        if !is_exception && operator.id != Op::CheckerOnly {
            return ExprKind::BuiltinRef(operator);
        }

        // An exception is found by the span of the call, and a reference by an id that is unique, so this operator
        // must be called here.
        self.lambda(operator.arity(), span, |operands| {
            ExprKind::Builtin(operator, operands)
        })
    }

    /// Returns `LAMBDA item1, … : call(item1, …)`.
    fn lambda(
        &mut self,
        arity: usize,
        span: Span,
        call: impl FnOnce(Vec<Expr>) -> ExprKind,
    ) -> ExprKind {
        let names: Vec<_> = (1..=arity)
            .map(|n| self.new_bound(format!("item{n}").into(), span, 0))
            .collect();
        let call = call(self.operands(names.clone(), span));
        ExprKind::Lambda(names, Box::new(self.node(call, span)))
    }

    fn constant(&mut self, entity: EntityId, arguments: Vec<Expr>, span: Span) -> ExprKind {
        let name = self.program().entity(entity).name;
        let Some(id) = self.constants.get(&entity).copied() else {
            return self.unknown_operator(name, span);
        };

        let replacement = self.overrides.stateful.get(&id).copied();
        let call = |arguments: Vec<Expr>| match replacement {
            Some(by) => ExprKind::Call(by, arguments),
            None if arguments.is_empty() => ExprKind::Constant(id),
            None => ExprKind::CallConstant(id, arguments),
        };

        let arity = self.model.constants[id.index()].arity;
        if arity > 0 && arguments.is_empty() && self.modules.is_operator_argument(span) {
            return self.lambda(arity, span, call);
        }
        if arity != arguments.len() {
            self.out
                .push(wrong_arity(name, arity, arguments.len(), span));
        }
        call(arguments)
    }

    /// Returns a copy of the expression or operator that `substitution` supplies, applied to `arguments`.
    fn inline(
        &mut self,
        substitution: &Substitution,
        mut arguments: Vec<Expr>,
        span: Span,
    ) -> ExprKind {
        let mut value = substitution.value.body.clone();
        self.modules.expand_instances(&mut value);

        let instance = &self.program().instances[substitution.instance];
        if value.span == instance.span {
            // An implicit substitution has no text of its own, so its errors belong to the use.
            value.span = span;
        }

        let saved = self.enter_module(substitution.outer, instance.owner);
        self.out.append(&substitution.value.problems);
        let kind = match value.kind {
            ExprKind::Call(entity, mut all) if !arguments.is_empty() => {
                all.iter_mut().for_each(|argument| self.adopt(argument));
                all.append(&mut arguments);
                self.application(entity, all, span)
            }
            _ => {
                self.adopt(&mut value);
                let at = value.span;
                let fresh = |arity| {
                    (
                        self.new_bound("lambda".into(), at, arity),
                        self.model.next_expr(),
                    )
                };
                apply(value, arguments, fresh, span)
            }
        };
        self.leave_module(saved);
        kind
    }

    fn call_definition(
        &mut self,
        id: OperatorId,
        entity: EntityId,
        mut call: Use<Expr>,
        span: Span,
    ) -> ExprKind {
        let entity = self.program().entity(entity);
        let parameters = entity.syntax.map_or(&[][..], |text| &text.parameters);

        if parameters.is_empty() || !call.arguments.is_empty() {
            // The resolver does not check the arity of an operator that `WITH` substitutes.
            if parameters.len() != call.arguments.len() {
                let error = wrong_arity(entity.name, parameters.len(), call.arguments.len(), span);
                self.out.push(error);
            }
            call.leading.append(&mut call.arguments);
            return ExprKind::Call(id, call.leading);
        }
        if call.leading.is_empty() {
            return ExprKind::OperatorRef(id);
        }

        // The operator takes the instance's arguments first, so it is wrapped: `LAMBDA x : I(a)!Op(x)`.
        let names: Vec<_> = parameters
            .iter()
            .map(|(name, arity)| self.new_bound(name.text, span, *arity))
            .collect();
        call.leading.extend(self.operands(names.clone(), span));
        let body = self.node(ExprKind::Call(id, call.leading), span);
        ExprKind::Lambda(names, Box::new(body))
    }

    /// Returns one expression for each bound name in `names`, in order to pass these names as the arguments of a call.
    pub(super) fn operands(
        &mut self,
        names: impl IntoIterator<Item = BoundId>,
        span: Span,
    ) -> Vec<Expr> {
        let kind = |cx: &Self, id| match cx.model.bound(id).arity {
            0 => ExprKind::Bound(id),
            // An operator parameter is forwarded without being applied.
            _ => ExprKind::CallBound(id, Vec::new()),
        };
        names
            .into_iter()
            .map(|id| self.node(kind(self, id), span))
            .collect()
    }

    /// Follows the imports of `entity`, which is used in `context`. Its instances must have no parameters.
    pub(super) fn locate(&mut self, context: ContextId, entity: EntityId) -> Occurrence {
        let mut call = Use::<Expr>::bare(context);
        let entity = self
            .contexts
            .follow(&self.modules.program, entity, &mut call);
        (call.context, entity)
    }

    /// Switches to the module that defines the entity of `occurrence`.
    pub(super) fn enter_definition(&mut self, (context, entity): Occurrence) -> SavedScope {
        self.enter_module(context, self.program().entity(entity).module)
    }

    /// Switches to the definitions of `module`, and returns the previous scope for the caller to restore.
    ///
    /// Local names go out of scope. In the model's own module, the global variables of the block hide all other names.
    fn enter_module(&mut self, context: ContextId, module: ModuleId) -> SavedScope {
        let is_own = module == self.program().root;
        let globals = self.globals.iter().filter(|_| is_own);
        let scope = globals.map(|(name, id)| (*name, ScopeEntry::Variable(*id)));
        SavedScope {
            module: std::mem::replace(&mut self.module, module),
            context: std::mem::replace(&mut self.context, context),
            scope: std::mem::replace(&mut self.scope, scope.collect()),
            in_mapping: self.in_mapping.take(),
            in_definition: std::mem::replace(&mut self.in_definition, true),
        }
    }

    pub(super) fn leave_module(&mut self, saved: SavedScope) {
        self.module = saved.module;
        self.context = saved.context;
        self.scope = saved.scope;
        self.in_mapping = saved.in_mapping;
        self.in_definition = saved.in_definition;
    }

    /// Returns the operator for a definition in a context, as `entry` overrides it. The first call copies the
    /// definition into the model.
    pub(super) fn copy_definition(
        &mut self,
        occurrence: Occurrence,
        entry: Option<EntryId>,
    ) -> OperatorId {
        let existing = self.operators.get(&(occurrence, entry)).copied();
        if let Some(id) = existing
            && !self.stale.remove(&id)
        {
            return id;
        }

        let context = self.contexts.list[occurrence.0].clone();
        let entity = self.modules.program.entity(occurrence.1);
        let EntityKind::Defined(definition) = &entity.kind else {
            unreachable!("`copy_definition` is called only for definitions")
        };
        let definition = Rc::clone(definition);
        let syntax = entity.syntax;
        let span = entity.span;
        let recursive = self.program().modules[entity.module]
            .recursive
            .contains(&entity.name);

        // The id is registered before the body is copied, because the body may use it. A stale operator keeps its id,
        // on which its name in generated code depends.
        let id = existing.unwrap_or(OperatorId(self.model.operators.len() as u32));
        self.copy_log.push(id);
        let name = match syntax {
            Some(text) => {
                self.operators.insert((occurrence, entry), id);
                format!("{}{}", context.prefix, text.name.text)
            }
            None => format!("{}_configured", entity.name),
        };
        let home = entry.and_then(|entry| self.record_copy(entry, occurrence, id));

        // Released models apply an override that uses a stale operator, so its named statements must be visible.
        let outer_text = self.optional_text;
        self.optional_text
            .take_if(|text| existing.is_some() && *text == OptionalText::Replacement);

        let saved = self.enter_definition(occurrence);
        let outer_locals = std::mem::take(&mut self.locals);
        let outer_parameters = std::mem::take(&mut self.instance_parameters);
        for local in context.parameters {
            let parameter = self.adopt_local(local);
            self.instance_parameters.push(parameter);
        }
        let mut declared = definition.parameters.clone();
        self.adopt_locals(&mut declared);

        let placeholder = self.node(ExprKind::DefaultInit, span);
        let header = Definition {
            name: Symbol::from(name),
            parts: [context.parts, vec![declared.len()]].concat(),
            parameters: [&self.instance_parameters[..], &declared].concat(),
            body: placeholder,
            recursive,
            span,
        };
        match existing {
            Some(_) => self.model.operators[id.index()] = header,
            None => self.model.operators.push(header),
        }

        let body = match syntax {
            // An override reaches the instances of a module through the model's own copy of the definition.
            Some(_) if let Some(home) = home => {
                let call = ExprKind::Call(
                    self.copy_definition(home, entry),
                    self.operands(declared, span),
                );
                self.node(call, span)
            }
            Some(text) if declared.is_empty() && is_fresh_value_idiom(&text.body) => {
                self.node(ExprKind::ModelValue(text.name.text), text.body.span)
            }
            Some(_) | None => {
                self.out.append(&definition.problems);
                let mut body = definition.body.clone();
                self.modules.expand_instances(&mut body);
                self.adopt(&mut body);
                body
            }
        };
        let operator = &mut self.model.operators[id.index()];
        operator.recursive |= body.any(&mut |e| matches!(e.kind, ExprKind::Call(c, _) if c == id));
        operator.body = body;

        self.locals = outer_locals;
        self.instance_parameters = outer_parameters;
        self.optional_text = outer_text;
        self.leave_module(saved);
        id
    }

    /// Discards the diagnostics after the first `reported`, and marks the copies after the first `copied` as stale.
    ///
    /// An unknown name becomes `defaultInitValue`, which a later use of the operator would otherwise take for its value.
    pub(super) fn discard_errors(&mut self, reported: usize, copied: usize) {
        self.out.truncate(reported);
        self.stale.extend(self.copy_log.drain(copied..));
    }
}

/// Returns `true` if `e` has the form `CHOOSE n : n \notin S`, the TLA+ idiom for a value outside `S`. TLC cannot
/// evaluate it, so configurations usually replace it by a model value. The compiler also treats it as a model value.
pub(super) fn is_fresh_value_idiom(e: &ast::Expr) -> bool {
    let A::Choose(b, body) = &e.kind else {
        return false;
    };
    let [name] = &b.names[..] else { return false };
    let is_name = |e: &ast::Expr| matches!(&e.kind, A::Name(n) if *n == name.text);
    b.set.is_none() && !b.tuple && matches!(&body.kind, A::Infix("\\notin", x, _) if is_name(x))
}
