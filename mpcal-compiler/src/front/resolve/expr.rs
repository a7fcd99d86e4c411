//! The expressions of a model. The resolver returns a core term, which the model *adopts*: the term gets ids, and its
//! locals, entities and free names become the model's bound names, operators, constants and variables.

use std::collections::HashMap;
use std::slice;

use super::{ModelBuilder, ScopeEntry};
use crate::base::fresh_name::fresh_name;
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::front::modules::Site;
use crate::front::modules::program::{BLOCK_NAME, EntityId, InstanceId};
use crate::ir::resolved::{
    Binding, BoundId, Expr, ExprKind, LetDefinition, PathStep, VariableId, VariableKind,
};
use crate::syntax::ast::{self, Name};

impl ModelBuilder<'_, '_> {
    pub(super) fn node(&mut self, kind: ExprKind, span: Span) -> Expr {
        self.model.expr(kind, span)
    }

    pub(super) fn exprs(&mut self, list: &[ast::Expr]) -> Vec<Expr> {
        list.iter().map(|e| self.expr(e)).collect()
    }

    /// Resolves `e` in the current scope.
    pub(super) fn expr(&mut self, e: &ast::Expr) -> Expr {
        let site = Site {
            module: self.module,
            block_names: self.scope.iter().map(|(name, _)| *name).collect(),
            is_definition: self.in_definition,
            hides_module: self.macros.in_standard.is_some(),
        };
        let mut term = self.modules.expression(e, site, self.out);
        self.modules.expand_instances(&mut term);
        self.adopt(&mut term);
        term
    }

    /// Resolves an index list. Several indices, as in `f[a, b]`, become the tuple `<<a, b>>`.
    pub(super) fn index(&mut self, list: &[ast::Expr], span: Span) -> Expr {
        match list {
            [one] => self.expr(one),
            many => {
                let items = self.exprs(many);
                self.node(ExprKind::Tuple(items), span)
            }
        }
    }

    pub(super) fn path(&mut self, path: &[ast::PathSegment]) -> Vec<PathStep> {
        path.iter()
            .map(|s| match s {
                ast::PathSegment::Index(list) => {
                    let span = list
                        .iter()
                        .map(|e| e.span)
                        .reduce(Span::to)
                        .unwrap_or_default();
                    PathStep::Index(self.index(list, span))
                }
                ast::PathSegment::Field(name) => PathStep::Field(name.text),
            })
            .collect()
    }

    /// Returns a placeholder for the expression at `span`, which the compiler cannot evaluate. The placeholder holds
    /// the expression's source text and the explanation `why`.
    pub(super) fn opaque(&self, span: Span, why: &'static str) -> ExprKind {
        ExprKind::Opaque(Symbol::from(self.source.file(span).aligned(span)), why)
    }

    pub(super) fn scoped<T>(&mut self, f: impl FnOnce(&mut Self) -> T) -> T {
        let length = self.scope.len();
        let value = f(self);
        self.scope.truncate(length);
        value
    }

    /// Brings a name into scope that a statement, a mapping macro or a clause of a property binds.
    pub(super) fn bind(&mut self, name: &Name) -> BoundId {
        let id = self.new_bound(name.text, name.span, 0);
        self.scope.push((name.text, ScopeEntry::Bound(id)));
        id
    }

    /// Adds a bound name, with a suffix if a parameter of an enclosing instance has the same spelling. Such a parameter
    /// is in scope in the generated Rust, although it is not in TLA+.
    pub(super) fn new_bound(&mut self, mut name: Symbol, span: Span, arity: usize) -> BoundId {
        let parameters = &self.instance_parameters;
        while parameters
            .iter()
            .any(|id| self.model.bound(*id).name == name)
        {
            name = Symbol::from(format!("{name}Inside"));
        }
        self.model.new_bound(name, span, arity)
    }

    /// Turns the core term `e` into an expression of the model.
    pub(super) fn adopt(&mut self, e: &mut Expr) {
        let outer = self.locals.len();
        let mut qualifier = None;
        let uncompilable = self.program().uncompilable(e);
        let read = self.read_of(e);

        match &mut e.kind {
            _ if let Some(why) = uncompilable => e.kind = self.opaque(e.span, why),
            _ if let Some((parameter, count)) = read => e.kind = self.read(parameter, count, e),
            ExprKind::Opaque(name, _) => e.kind = self.name(*name, e.span),
            ExprKind::Call(entity, arguments) => {
                arguments.iter_mut().for_each(|one| self.adopt(one));
                self.share_instance_arguments(*entity, arguments);
                qualifier = self.qualifier(*entity);
                e.kind = self.application(*entity, std::mem::take(arguments), e.span);
            }
            ExprKind::Bound(id) => *id = self.adopted(*id),
            ExprKind::CallBound(id, arguments) => {
                *id = self.adopted(*id);
                arguments.iter_mut().for_each(|one| self.adopt(one));
            }
            ExprKind::Filter(one, body) | ExprKind::Choose(one, body) => {
                self.adopt_binder(slice::from_mut(one), body)
            }
            ExprKind::Quantified(_, all, body)
            | ExprKind::Map(body, all)
            | ExprKind::Function(all, body) => self.adopt_binder(all, body),
            ExprKind::Lambda(names, body) => {
                self.adopt_locals(names);
                self.adopt(body);
            }
            ExprKind::Let(definitions, body) => {
                self.adopt_let(definitions);
                self.adopt(body);
            }
            ExprKind::Except(base, updates) => {
                self.adopt(base);
                for update in updates {
                    for step in &mut update.path {
                        if let PathStep::Index(index) = step {
                            self.adopt(index);
                        }
                    }
                    update.at = self.adopt_local(update.at);
                    self.adopt(&mut update.value);
                }
            }
            _ => e.each_child_mut(&mut |child| self.adopt(child)),
        }

        self.locals.truncate(outer);
        e.id = self.model.next_expr();

        let qualified = if let ExprKind::Lambda(_, call) = &e.kind {
            call.id
        } else {
            e.id
        };
        self.model
            .qualifiers
            .extend(qualifier.map(|name| (qualified, name)));
    }

    fn adopt_binder(&mut self, bindings: &mut [Binding], body: &mut Expr) {
        bindings.iter_mut().for_each(|one| self.adopt(&mut one.set));
        for one in bindings {
            self.adopt_locals(&mut one.names);
        }
        self.adopt(body);
    }

    pub(super) fn adopt_locals(&mut self, names: &mut [BoundId]) {
        names.iter_mut().for_each(|id| *id = self.adopt_local(*id));
    }

    /// Returns a new bound name for a local of a core term, and brings it into scope.
    pub(super) fn adopt_local(&mut self, id: BoundId) -> BoundId {
        let local = &self.program().locals[id.index()];
        let span = local.span;
        let mut name = local.name;
        if let Some(instance) = local.instance {
            name = Symbol::from(format!("{}{name}", self.let_name(instance)));
        }

        let bound = self.new_bound(name, span, self.program().arity(id));
        self.locals.push((id, bound));
        bound
    }

    fn adopted(&self, id: BoundId) -> BoundId {
        let found = self.locals.iter().rfind(|(local, _)| *local == id);
        found.expect("a local is used inside its binder").1
    }

    fn adopt_let(&mut self, definitions: &mut [LetDefinition]) {
        let is_recursive = |cx: &Self, id: BoundId| cx.program().locals[id.index()].is_recursive;
        for definition in &*definitions {
            if is_recursive(self, definition.bound) {
                self.adopt_local(definition.bound);
            }
        }

        for definition in definitions {
            if let ExprKind::Opaque(module, LetDefinition::INSTANCE) = definition.body.kind {
                self.adopt_instance(module, definition);
            } else {
                self.adopt_locals(&mut definition.parameters);
                self.adopt(&mut definition.body);
            }

            definition.bound = match is_recursive(self, definition.bound) {
                true => self.adopted(definition.bound),
                false => self.adopt_local(definition.bound),
            };
        }
    }

    /// Gives an instance in a `LET` the text that translations print: `I(c_) == INSTANCE M WITH c <- c_`.
    fn adopt_instance(&mut self, module: Symbol, definition: &mut LetDefinition) {
        let mut text = format!("INSTANCE {module}");
        for (at, id) in definition.parameters.iter_mut().enumerate() {
            let local = &self.modules.program.locals[id.index()];
            let parameter = format!("{}_", local.name);
            let separator = if at == 0 { " WITH" } else { "," };
            text += &format!("{separator} {} <- {parameter}", local.name);
            *id = self
                .model
                .new_bound(parameter, local.span, local.parameters.len());
        }

        let kind = ExprKind::Opaque(text.into(), LetDefinition::INSTANCE);
        definition.body = self.node(kind, definition.body.span);
    }

    /// Gives all copies of an argument of an instance in a `LET` the same bound names, because `MODEL_HASH` numbers
    /// those names. Each lifted substitution among the `arguments` of `entity` may have a copy.
    fn share_instance_arguments(&self, entity: EntityId, arguments: &mut [Expr]) {
        let program = self.program();
        let Some((instance, _)) = program.imported(entity) else {
            return;
        };
        let instance = &program.instances[instance];

        let mut first = HashMap::new();
        for (lifted, argument) in instance.lifted.iter().flatten().zip(arguments) {
            let (parameters, copies) = match (&lifted.kind, &mut argument.kind) {
                (_, ExprKind::CallBound(_, copies)) if program.calls_generated(lifted) => {
                    (&instance.parameters[..], &mut copies[..])
                }
                (ExprKind::CallBound(id, _), _) => (slice::from_ref(id), slice::from_mut(argument)),
                _ => continue,
            };
            for (parameter, copy) in parameters.iter().zip(copies) {
                *copy = first
                    .entry(parameter)
                    .or_insert_with(|| copy.clone())
                    .clone();
            }
        }
    }

    /// Returns the name of an instance in a `LET`. It is made unique, because it is part of the names of operators.
    fn let_name(&mut self, instance: InstanceId) -> Symbol {
        let key = (self.context, instance);
        let renamed = &self.contexts.renamed;
        if let Some(name) = renamed.get(&key) {
            return *name;
        }

        let written = self.program().instances[instance].name.unwrap_or_default();
        let is_free =
            |name: &str| renamed.values().all(|n| *n != name) && self.find(name).is_none();
        let name = Symbol::from(fresh_name(&written, is_free));
        self.contexts.renamed.insert(key, name);
        name
    }

    /// Returns the instance name to print for `I` if `entity` is a standard operator `I!Op`.
    fn qualifier(&self, entity: EntityId) -> Option<Symbol> {
        let (path, _) = self.program().path(entity);
        let mut names = path.into_iter().filter_map(|instance| {
            let renamed = self.contexts.renamed.get(&(self.context, instance));
            renamed.copied().or(self.program().instances[instance].name)
        });

        let first = names.next()?;
        (self.program().is_native(entity) && names.next().is_none()).then_some(first)
    }

    /// Returns the `ref` parameter `p` and its number of `[_]`, if `e` is `p[i]…` with at most that many indices. Further
    /// indices apply to the value that is read.
    fn read_of(&self, e: &Expr) -> Option<(VariableId, usize)> {
        let (base, indices) = split_indices(e);
        let ExprKind::Opaque(name, BLOCK_NAME) = base.kind else {
            return None;
        };
        let ScopeEntry::Variable(id) = self.lookup(&name)? else {
            return None;
        };
        let VariableKind::Ref(count) = self.model.variable(id).kind else {
            return None;
        };
        (indices.len() <= count).then_some((id, count))
    }

    fn read(&mut self, parameter: VariableId, count: usize, e: &Expr) -> ExprKind {
        let mut indices: Vec<_> = split_indices(e).1.into_iter().cloned().collect();
        if indices.len() < count {
            self.too_few_indices(parameter, count, indices.len(), e.span);
            return ExprKind::DefaultInit;
        }

        indices.iter_mut().for_each(|index| self.adopt(index));
        ExprKind::Read(parameter, indices)
    }
}

/// Splits `f[i][j]` into `f` and its indices.
fn split_indices(e: &Expr) -> (&Expr, Vec<&Expr>) {
    let ExprKind::Index(inner, index) = &e.kind else {
        return (e, Vec::new());
    };
    let (base, mut indices) = split_indices(inner);
    indices.push(index);
    (base, indices)
}
