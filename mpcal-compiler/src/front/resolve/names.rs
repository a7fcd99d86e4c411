//! Name resolution for identifiers and operator applications in expressions, including arity checks.

use super::modules::{EnvId, ModuleItem};
use super::{definition_key, Resolver, SavedScope, ScopeEntry};
use crate::base::diagnostic::{count_of, Diagnostic};
use crate::base::operators::{self, Fixity, Op, Operator};
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::ir::resolved::{BoundId, Definition, Expr, ExprKind, LetDefinition, OperatorId};
use crate::syntax::ast::{self, ExprKind as A, Name};
use crate::syntax::region::{has_markers, TLA};

impl Resolver<'_, '_> {
    pub(super) fn name(&mut self, name: &Symbol, span: Span) -> ExprKind {
        match &**name {
            "TRUE" => return ExprKind::Bool(true),
            "FALSE" => return ExprKind::Bool(false),
            "defaultInitValue" => return ExprKind::DefaultInit,
            "$variable" | "$value" => return self.special(name, span),
            _ => {}
        }
        match self.lookup(name) {
            Some(ScopeEntry::SelfId) => return ExprKind::SelfId,
            Some(ScopeEntry::Bound(id)) => {
                return if self.model.bound(id).arity == 0 {
                    ExprKind::Bound(id)
                } else {
                    ExprKind::CallBound(id, Vec::new())
                };
            }
            Some(ScopeEntry::Variable(id)) => return self.variable(id, span),
            Some(ScopeEntry::Shared(Some(id))) => return ExprKind::Read(id, Vec::new()),
            Some(ScopeEntry::Shared(None)) => return ExprKind::DefaultInit,
            Some(ScopeEntry::LetInstance(_) | ScopeEntry::Old(_)) | None => {}
        }
        let found = self.find(self.env, name);
        // An instance shares the variables of the translation, but has its own `vars` and `ProcSet`.
        let observed = self
            .observed
            .get(name)
            .filter(|_| self.is_variable(name) || !self.is_instantiated(self.env));
        if let (Some(id), None | Some((_, ModuleItem::Foreign))) = (observed, &found) {
            return ExprKind::Variable(*id);
        }
        if let Some((env, item)) = found {
            return self.item(env, &item, name, None, span);
        }
        if let Some(id) = self
            .has_ended
            .filter(|_| &**name == "Termination" && !self.is_instantiated(self.env))
        {
            return ExprKind::Builtin(
                Op::Eventually.row(),
                vec![self.node(ExprKind::Variable(id), span)],
            );
        }
        if let Some(op) = operators::call(name).filter(|o| self.extends(o.module)) {
            return if op.fixity == Fixity::Call(0) {
                ExprKind::Builtin(op, Vec::new())
            } else {
                ExprKind::BuiltinRef(op)
            };
        }
        if let Some(op) = operators::infix(name) {
            return ExprKind::BuiltinRef(op);
        }
        if &**name == "ProcSet" && self.in_definition {
            self.out.push(
                Diagnostic::error("unknown-name", span, "`ProcSet` is not known here")
                    .because("the translation defines it after the operators that the block uses")
                    .help("pass the set to the operator as an argument"),
            );
            return ExprKind::DefaultInit;
        }
        if matches!(&**name, "pc" | "stack" | "ProcSet") {
            return ExprKind::Opaque(*name, "it is a name of the PlusCal translation");
        }
        self.process_variable(*name, span)
            .unwrap_or_else(|| self.unknown(name, span))
    }

    pub(super) fn operator(
        &mut self,
        symbol: &'static str,
        args: &[&ast::Expr],
        span: Span,
    ) -> ExprKind {
        let args: Vec<_> = args.iter().map(|e| self.expr(e)).collect();
        let key = definition_key(symbol, args.len());
        if let Some(ScopeEntry::Bound(id)) = self.lookup(&key) {
            self.check_arity(symbol, self.model.bound(id).arity, args.len(), span);
            return ExprKind::CallBound(id, args);
        }
        if let Some((env, item)) = self.find(self.env, &key) {
            return self.apply_item(env, &item, &key, None, args, span);
        }
        let row = if args.len() == 1 {
            operators::prefix(symbol).or(operators::postfix(symbol))
        } else {
            operators::infix(symbol)
        };
        match row {
            Some(op) if self.extends(op.module) => match op.id {
                Op::And => ExprKind::And(args),
                Op::Or => ExprKind::Or(args),
                _ => ExprKind::Builtin(op, args),
            },
            Some(op) => self.missing_module(op, span),
            None => self.unknown(symbol, span),
        }
    }

    fn missing_module(&mut self, op: &Operator, span: Span) -> ExprKind {
        if let Some(standard) = self.macros.in_standard {
            self.report_module_of_standard(standard, op.module);
            return ExprKind::DefaultInit;
        }
        let diagnostic = Diagnostic::error(
            "unknown-operator",
            span,
            format!("`{}` is not defined here", op.name),
        )
        .because(format!("it is an operator of the module {}", op.module));
        self.out.push(self.should_extend(diagnostic, op.module));
        ExprKind::DefaultInit
    }

    pub(super) fn apply(&mut self, name: &Name, args: &[ast::Expr], span: Span) -> ExprKind {
        let args = self.exprs(args);
        if let Some(ScopeEntry::Bound(id)) = self.lookup(&name.text) {
            let arity = self.model.bound(id).arity;
            self.check_arity(&name.text, arity, args.len(), name.span);
            return ExprKind::CallBound(id, args);
        }
        if let Some((env, item)) = self.find(self.env, &name.text) {
            return self.apply_item(env, &item, &name.text, None, args, span);
        }
        match operators::call(&name.text) {
            Some(op) if !self.extends(op.module) => self.missing_module(op, name.span),
            Some(op) => self.builtin(op, args, name.span),
            None => self.unknown(&name.text, name.span),
        }
    }

    fn builtin(&mut self, op: &'static Operator, args: Vec<Expr>, span: Span) -> ExprKind {
        if let Fixity::Call(arity) = op.fixity {
            self.check_arity(op.name, arity, args.len(), span);
        }
        ExprKind::Builtin(op, args)
    }

    /// Resolves an operator that is qualified by module instances: `I(x)!J!Op(a)`.
    pub(super) fn qualified(&mut self, parts: &[(Name, Vec<ast::Expr>)], span: Span) -> ExprKind {
        let Some(((last, args_of_last), path)) = parts.split_last() else {
            return ExprKind::DefaultInit;
        };
        let mut env = self.env;
        let mut instance_args = Vec::new();
        for (n, (name, args)) in path.iter().enumerate() {
            let args = self.exprs(args);
            let item = match self.lookup(&name.text) {
                Some(ScopeEntry::LetInstance(local)) if n == 0 => {
                    let local = self.let_instances[local].clone();
                    instance_args = self.let_instance_arguments(&local, &args, name, span);
                    Some(local.module)
                }
                _ => {
                    let found = self.find(env, &name.text);
                    if let (0, Some((around, _))) = (n, &found) {
                        instance_args = self.own_instance_parameters(*around, span);
                    }
                    instance_args.extend(args);
                    found.map(|(_, item)| item)
                }
            };
            match item {
                Some(ModuleItem::Instance(made)) => env = made,
                Some(ModuleItem::Standard(module)) if n + 1 == path.len() => {
                    let args = self.exprs(args_of_last);
                    let provides = |o: &&Operator| {
                        *module == *o.module || operators::extended_by(&module).contains(&o.module)
                    };
                    let row = operators::call(&last.text).filter(provides);
                    return match row {
                        Some(op) => self.builtin(op, args, last.span),
                        None => self.opaque(span, "it is not a supported operator of this module"),
                    };
                }
                Some(_) => return self.opaque(span, "it names a part of a formula, as proofs do"),
                None => return self.unknown(&name.text, name.span),
            }
        }
        let takes = self.envs[env.0].parameters.len();
        self.check_arity(
            path.last().map_or("", |(n, _)| &n.text),
            takes,
            instance_args.len(),
            span,
        );
        let args = self.exprs(args_of_last);
        let key = definition_key(&last.text, args.len());
        match self.find(env, &key) {
            Some((found, item)) if args.is_empty() => {
                self.item(found, &item, &key, Some(instance_args), span)
            }
            Some((found, item)) => {
                self.apply_item(found, &item, &key, Some(instance_args), args, span)
            }
            None => self.unknown(&last.text, last.span),
        }
    }

    /// Returns the instance name to print for `I` in the call `I!Op(a)`. This is normally `I` itself. An instance that
    /// is defined in a `LET` may have been renamed to make it unique, and its new name is returned.
    pub(super) fn qualifier(&self, parts: &[(Name, Vec<ast::Expr>)]) -> Option<Symbol> {
        let [(instance, _), _] = parts else {
            return None;
        };
        match self.lookup(&instance.text) {
            Some(ScopeEntry::LetInstance(local)) => Some(self.let_instances[local].name),
            _ => Some(instance.text),
        }
    }

    /// Resolves a use of the module-level declaration `item` that has no argument list. If `item` is an operator with
    /// parameters, the result refers to the operator itself, like `Test` in `SelectSeq(s, Test)`. Otherwise the result
    /// is the value of `item`.
    fn item(
        &mut self,
        env: EnvId,
        item: &ModuleItem<'_>,
        key: &str,
        instance_args: Option<Vec<Expr>>,
        span: Span,
    ) -> ExprKind {
        if let ModuleItem::Definition(d, _) = item {
            if !d.parameters.is_empty() {
                let inherited = self.envs[env.0].parameters.len();
                let id = self.use_definition(env, key);
                if inherited == 0 {
                    return ExprKind::OperatorRef(id);
                }
                // The operator takes the instance's arguments first, so it is wrapped: `LAMBDA x : I(a)!Op(x)`.
                let mut all = match instance_args {
                    Some(instance_args) => instance_args,
                    None => self.own_instance_parameters(env, span),
                };
                let parameters = d.parameters.iter();
                let names: Vec<_> = parameters
                    .map(|(n, arity)| self.model.new_bound(n.text, span, *arity))
                    .collect();
                all.extend(self.operands(names.iter().copied(), span));
                let call = self.node(ExprKind::Call(id, all), span);
                return ExprKind::Lambda(names, Box::new(call));
            }
        }
        self.apply_item(env, item, key, instance_args, Vec::new(), span)
    }

    /// Resolves a module-level name that is applied to `args`.
    ///
    /// For a qualified name such as `I(x)!Op`, `instance_args` holds the arguments of the instances (here `x`). It is
    /// `None` if the name is used from inside its own module; the parameters of the enclosing instances are then passed
    /// on.
    fn apply_item(
        &mut self,
        env: EnvId,
        item: &ModuleItem<'_>,
        key: &str,
        instance_args: Option<Vec<Expr>>,
        args: Vec<Expr>,
        span: Span,
    ) -> ExprKind {
        match item {
            ModuleItem::Constant(id) => {
                let arity = self.model.constants[id.index()].arity;
                self.check_arity(key, arity, args.len(), span);
                if let Some(by) = self.overrides.stateful.get(id) {
                    ExprKind::Call(*by, args)
                } else if args.is_empty() {
                    ExprKind::Constant(*id)
                } else {
                    ExprKind::CallConstant(*id, args)
                }
            }
            ModuleItem::Definition(d, _) => {
                self.check_arity(&d.name.text, d.parameters.len(), args.len(), span);
                let id = self.use_definition(env, key);
                let mut all = match instance_args {
                    Some(instance_args) => instance_args,
                    None => self.own_instance_parameters(env, span),
                };
                all.extend(args);
                ExprKind::Call(id, all)
            }
            ModuleItem::Substituted(e) => self.substituted(env, e, args, span),
            ModuleItem::Parameter(at) => match self.instance_parameters.get(*at).copied() {
                Some(id) if self.model.bound(id).arity == 0 => {
                    self.check_arity(key, 0, args.len(), span);
                    ExprKind::Bound(id)
                }
                Some(id) => ExprKind::CallBound(id, args),
                None => self.unknown(key, span),
            },
            ModuleItem::Foreign => {
                self.opaque(span, "it is a variable of the module, not of the block")
            }
            ModuleItem::Instance(_) | ModuleItem::Standard(_) => {
                self.out.push(
                    Diagnostic::error(
                        "unknown-name",
                        span,
                        format!("`{key}` is an instance of a module"),
                    )
                    .help(format!("write `{key}!Operator`")),
                );
                ExprKind::DefaultInit
            }
            ModuleItem::Imported(_) | ModuleItem::Implicit => self.unknown(key, span),
        }
    }

    /// Returns the implicit arguments for a call between two definitions inside the same module instance.
    ///
    /// Given `I(a) == INSTANCE M`, each definition of `M` takes `a` before its own parameters, so the caller must
    /// forward its `a`. `env` is the callee's module environment, which determines how many parameters are forwarded.
    fn own_instance_parameters(&mut self, env: EnvId, span: Span) -> Vec<Expr> {
        self.instance_arguments(self.envs[env.0].parameters.len(), span)
    }

    /// Returns expressions that forward instance parameters to a callee, such as `a` inside `I(a) == INSTANCE M`. Only
    /// the first `count` instance parameters in scope are forwarded.
    pub(super) fn instance_arguments(&mut self, count: usize, span: Span) -> Vec<Expr> {
        let own: Vec<_> = self
            .instance_parameters
            .iter()
            .copied()
            .take(count)
            .collect();
        self.operands(own, span)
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

    /// Resolves a use of a constant `c` of the module instance `env`, where the `INSTANCE` statement says
    /// `WITH c <- e`. The names in `e` are looked up in the module that contains the statement.
    fn substituted(&mut self, env: EnvId, e: &ast::Expr, args: Vec<Expr>, span: Span) -> ExprKind {
        let saved = self.enter_module(self.outer(env));
        for at in self.own_parameters(env) {
            let (name, arity) = self.envs[env.0].parameters[at];
            let key = definition_key(&name.text, arity);
            let bound = self.instance_parameters.get(at);
            self.scope
                .extend(bound.map(|id| (key, ScopeEntry::Bound(*id))));
        }
        let kind = match &e.kind {
            A::Name(name) if !args.is_empty() => {
                let key = definition_key(name, args.len());
                match self.find(self.env, &key) {
                    _ if let Some(ScopeEntry::Bound(id)) = self.lookup(&key) => {
                        ExprKind::CallBound(id, args)
                    }
                    Some((env, item)) => self.apply_item(env, &item, &key, None, args, span),
                    None => match operators::infix(name).or_else(|| operators::call(name)) {
                        Some(op) => ExprKind::Builtin(op, args),
                        None => self.unknown(name, e.span),
                    },
                }
            }
            A::Lambda(names, body) if !args.is_empty() => self.scoped(|cx| {
                let text = Name {
                    text: Symbol::from("lambda"),
                    span: e.span,
                };
                let parameters = names.iter().map(|n| cx.bind(n, 0)).collect();
                let body = cx.expr(body);
                let bound = cx.bind(&text, names.len());
                let call = cx.node(ExprKind::CallBound(bound, args), span);
                ExprKind::Let(
                    vec![LetDefinition {
                        bound,
                        parameters,
                        body,
                    }],
                    Box::new(call),
                )
            }),
            _ => self.expr(e).kind,
        };
        self.leave_module(saved);
        kind
    }

    pub(super) fn check_arity(&mut self, name: &str, takes: usize, gets: usize, span: Span) {
        if takes != gets {
            let message = format!(
                "operator `{name}` expects {}, found {gets}",
                count_of(takes, "argument")
            );
            self.out.push(Diagnostic::error("arity", span, message));
        }
    }

    fn unknown(&mut self, name: &str, span: Span) -> ExprKind {
        let mut diagnostic =
            Diagnostic::error("unknown-name", span, format!("there is no `{name}`"));
        if self.globals.contains_key(name) {
            diagnostic = self.explain_hidden_global(diagnostic, name);
        } else if let Some(op) = operators::call(name) {
            diagnostic = self.should_extend(diagnostic, op.module);
        } else if self.is_instantiated(self.env) && has_markers(self.source.file(span), TLA) {
            diagnostic =
                diagnostic.because("the translation of this module may be missing or out of date");
        } else if let Some(module) = self.missing_module_here() {
            diagnostic = diagnostic.because(format!(
                "it may be defined in module `{module}`, which was not found"
            ));
        } else {
            let known = self.known_names();
            diagnostic = diagnostic.suggest_first(name, known.iter().map(|n| &**n));
        }
        self.out.push(diagnostic);
        ExprKind::DefaultInit
    }

    /// Adds the help text "add `module` to the `EXTENDS` of the module" to `diagnostic`. If possible, also attaches an
    /// automatic fix that makes this edit.
    pub(super) fn should_extend(&self, diagnostic: Diagnostic, module: &str) -> Diagnostic {
        let is_here = diagnostic.primary.span.end <= self.source.model().end().end;
        let with_help = diagnostic.help(format!("add `{module}` to the `EXTENDS` of the module"));
        match self.last_extended.filter(|_| is_here) {
            Some(last) => with_help.fix(
                Span {
                    start: last.end,
                    end: last.end,
                },
                format!(", {module}"),
            ),
            None => with_help,
        }
    }

    /// Returns the name of a module that the current module imports but whose file was not found, or `None` if no
    /// module is missing.
    pub(super) fn missing_module_here(&self) -> Option<Symbol> {
        let mut known = self.envs[self.env.0].standard.iter();
        known
            .find(|m| !operators::STANDARD_MODULES.contains(&&***m))
            .copied()
    }

    /// Switches name lookup to the module whose symbol table is `env`, in order to resolve a definition of that module.
    /// Returns the previous scope, for the caller to restore.
    ///
    /// Local names go out of scope, but the global variables of the MPCal block stay visible. As an exception, an
    /// instantiated module's own declaration hides a global variable of the same name.
    pub(super) fn enter_module(&mut self, env: EnvId) -> SavedScope {
        // A later check decides whether the caller may use a definition that reads a global variable.
        let is_hidden = |name: &str| {
            self.is_instantiated(env)
                && !matches!(self.find(env, name), None | Some((_, ModuleItem::Foreign)))
        };
        let globals = self
            .globals
            .iter()
            .filter(|(name, _)| !is_hidden(name))
            .map(|(name, g)| (*name, ScopeEntry::Variable(*g)))
            .collect();
        let scope = std::mem::replace(&mut self.scope, globals);
        let in_definition = std::mem::replace(&mut self.in_definition, true);
        SavedScope {
            env: std::mem::replace(&mut self.env, env),
            scope,
            in_mapping: self.in_mapping.take(),
            in_definition,
        }
    }

    pub(super) fn leave_module(&mut self, saved: SavedScope) {
        (self.env, self.scope) = (saved.env, saved.scope);
        (self.in_mapping, self.in_definition) = (saved.in_mapping, saved.in_definition);
    }

    /// Returns the operator id of the definition named `key` in the symbol table `env`. On the first call for a
    /// definition, resolves its body and adds the operator to the model.
    pub(super) fn use_definition(&mut self, env: EnvId, key: &str) -> OperatorId {
        let d = match self.find(env, key) {
            Some((_, ModuleItem::Definition(_, Some(id)))) => return id,
            Some((_, ModuleItem::Definition(d, None))) => d,
            _ => unreachable!("`use_definition` is called only for definitions"),
        };
        let id = OperatorId(self.model.operators.len() as u32);
        self.set_id(env, key, id);
        self.record_copy(d, id);
        let saved = self.enter_module(env);
        let inherited: Vec<_> = self.envs[env.0].parameters.clone();

        // The module's text cannot name the parameters of its instances, so they do not enter the scope.
        let outside = std::mem::take(&mut self.instance_parameters);
        for (name, arity) in &inherited {
            let text = self.distinct_from_instance_parameters(name.text);
            let bound = self.model.new_bound(text, name.span, *arity);
            self.instance_parameters.push(bound);
        }

        let mut parameters = self.instance_parameters.clone();
        parameters.extend(
            d.parameters
                .iter()
                .map(|(n, arity)| self.bind(n, *arity))
                .collect::<Vec<_>>(),
        );
        let name: Symbol = Symbol::from(format!("{}{}", self.envs[env.0].prefix, d.name.text));
        let mut parts = self.envs[env.0].parts.clone();
        parts.push(d.parameters.len());
        let recursive = self.is_recursive(env, key);
        let placeholder = self.node(ExprKind::DefaultInit, d.span);
        let span = d.name.span;
        self.model.operators.push(Definition {
            name,
            parts,
            parameters,
            body: placeholder,
            recursive,
            span,
        });
        let body = match self
            .home_of_overridden(d)
            .filter(|home| *home != env && !self.is_instantiated(*home))
        {
            Some(home) => {
                let own = self.model.operators[id.index()].parameters[inherited.len()..].to_vec();
                let call = ExprKind::Call(self.use_definition(home, key), self.operands(own, span));
                self.node(call, span)
            }
            None if d.parameters.is_empty() && is_fresh_value_idiom(&d.body) => {
                self.node(ExprKind::ModelValue(d.name.text), d.body.span)
            }
            None => self.definition_body(d),
        };
        self.model.operators[id.index()].recursive |=
            body.any(&mut |e| matches!(e.kind, ExprKind::Call(c, _) if c == id));
        self.model.operators[id.index()].body = body;
        self.instance_parameters = outside;
        self.leave_module(saved);
        id
    }
}

/// Returns `true` if `e` has the form `CHOOSE n : n \notin S`, the TLA+ idiom for a value outside `S`. TLC cannot
/// evaluate it, so configurations usually replace it by a model value. The compiler also treats it as a model value.
fn is_fresh_value_idiom(e: &ast::Expr) -> bool {
    let A::Choose(b, body) = &e.kind else {
        return false;
    };
    let [name] = &b.names[..] else { return false };
    let is_name = |e: &ast::Expr| matches!(&e.kind, A::Name(n) if *n == name.text);
    b.set.is_none() && !b.tuple && matches!(&body.kind, A::Infix("\\notin", x, _) if is_name(x))
}
