//! Application of a configuration's overrides, which replace a constant or definition by an operator, a value or a
//! table.
//!
//! An entry `name <- Op` looks up `name` in the module being checked, and an entry `name <- [M]Op` looks it up in the
//! module `M`. As in TLC, both forms replace the definition everywhere, including in instances of its module.

use std::collections::HashMap;

use super::modules::{EnvId, ModuleItem};
use super::{definition_key, Resolver};
use crate::base::diagnostic::Diagnostic;
use crate::base::operators::{self, extended_by, Fixity, Op, Operator, STANDARD_MODULES};
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::front::configuration::{literal, ConfiguredValue, Override};
use crate::front::load::MAX_CHAIN;
use crate::ir::resolved::{BoundId, ConstantId, Definition, Expr, ExprKind, Literal, OperatorId};
use crate::syntax::ast::{self, Module, Unit};

/// The error text that explains why an override in the TLC configuration, such as `name <- Op`, cannot be applied.
type Refusal = &'static str;

const OTHER_ARITY: Refusal = "this is not a constant or operator with as many parameters";

/// The name resolver's bookkeeping for the overrides in a TLC configuration. An override, such as `name <- Op`,
/// replaces a constant or a definition of the model.
#[derive(Default)]
pub(super) struct Overrides<'a> {
    /// The overrides from the TLC configuration, such as `name <- Op`, that have not been applied yet. Overrides with a
    /// module qualifier are kept in `scoped` instead.
    pending: Vec<&'a Override>,
    /// The configuration entries with a module qualifier, such as `name <- [M]Op`. Each is paired with the definition
    /// that it replaces.
    scoped: Vec<(&'a ast::Definition, &'a Override)>,
    /// The operators that are waiting for an override of the form `name <- [M]Op` to replace their bodies. Each entry
    /// holds the operator, its arity and the override.
    copies: Vec<(OperatorId, usize, &'a Override)>,
    /// `true` if the model is being resolved for the model checker. The checker must apply every override in the TLC
    /// configuration, whereas generated code ignores some.
    is_checked: bool,
    /// The warnings about overrides that generated code ignores. An override gets a warning only if the model uses the
    /// definition that it replaces.
    pub(super) ignored: Vec<Diagnostic>,
    /// The configuration's overrides `C <- Op` in which the operator `Op` reads variables, as a map from `C` to `Op`.
    pub(super) stateful: HashMap<ConstantId, OperatorId>,
}

/// The constant or operator that an override in the TLC configuration replaces: `name` in `name <- Op`.
#[derive(Clone, Copy)]
enum OverrideTarget<'a> {
    Constant(ConstantId),
    Definition(&'a ast::Definition, Option<OperatorId>),
    Standard(&'static Operator),
}

impl<'a> Resolver<'a, '_> {
    /// Finds the target definition of each configuration entry with a module qualifier, such as `name <- [M]Op`, and
    /// queues the other entries for later. Must be called before any definition is used.
    pub(super) fn find_overrides(&mut self, is_checked: bool) {
        self.overrides.is_checked = is_checked;
        for one in self
            .configuration
            .overrides
            .iter()
            .filter(|one| !one.is_qualified())
        {
            match self.target(one) {
                Ok(OverrideTarget::Definition(d, _)) if one.module.is_some() => {
                    self.overrides.scoped.push((d, one))
                }
                Ok(
                    OverrideTarget::Definition(..)
                    | OverrideTarget::Constant(_)
                    | OverrideTarget::Standard(_),
                )
                | Err(_) => {
                    self.overrides.pending.push(one);
                }
            }
        }
    }

    /// Queues the operator `id` to have its body replaced, if the TLC configuration overrides it with an entry of the
    /// form `name <- [M]Op`. `d` is the source definition of the operator.
    ///
    /// A plain entry `name <- Op` for the same definition takes precedence. In that case nothing is queued.
    pub(super) fn record_copy(&mut self, d: &ast::Definition, id: OperatorId) {
        if let Some(one) = self
            .scoped_override(d)
            .filter(|_| self.home_of_overridden(d).is_none())
        {
            self.overrides.copies.push((id, d.parameters.len(), one));
        }
    }

    /// Applies the TLC configuration's overrides, such as `name <- Op`, to the constants and definitions that the model
    /// has used so far. A replacement may itself use an overridden definition, so this repeats until no override
    /// applies.
    pub(super) fn replace_used(&mut self) {
        loop {
            let is_used = |one: &&Override| {
                !matches!(self.target(one), Ok(OverrideTarget::Definition(_, None)))
            };
            let (one, result) = if let Some(at) = self.overrides.pending.iter().position(is_used) {
                let one = self.overrides.pending.remove(at);
                (one, self.replace(one))
            } else if let Some((id, arity, one)) = self.overrides.copies.pop() {
                (one, self.replace_body(id, arity, one))
            } else {
                return;
            };
            result.unwrap_or_else(|why| self.refuse_override(one, why));
        }
    }

    /// Applies the TLC configuration's overrides to the definitions used so far. Does nothing unless the model is being
    /// resolved for the model checker.
    ///
    /// A process or procedure gets an implicit parameter for each global variable that it uses. An override can make it
    /// use more global variables, so this method must run before those parameters are chosen.
    pub(super) fn replace_early(&mut self) {
        if !self.overrides.is_checked
            || self.overrides.pending.is_empty() && self.overrides.copies.is_empty()
        {
            return;
        }
        self.replace_used();
        let globals = self.model.globals_of_operators();
        for (id, constant) in (0..).map(ConstantId).zip(&self.model.constants) {
            let stateful = constant
                .replaced
                .filter(|by| !globals[by.index()].is_empty());
            self.overrides.stateful.extend(stateful.map(|by| (id, by)));
        }
    }

    /// Checks the overrides of definitions that the model never uses.
    ///
    /// TLC rejects such an override too if its replacement is undefined or has the wrong number of parameters, so both
    /// cases are reported.
    pub(super) fn check_unused_overrides(&mut self) {
        let scoped = self.overrides.scoped.iter().map(|(_, one)| *one);
        for one in scoped
            .chain(self.overrides.pending.iter().copied())
            .collect::<Vec<_>>()
        {
            let (Ok(OverrideTarget::Definition(d, _)), ConfiguredValue::Operator(by)) =
                (self.target(one), &one.by)
            else {
                continue;
            };
            match self.find(EnvId::OWN, by) {
                Some((_, ModuleItem::Definition(by, _)))
                    if by.parameters.len() != d.parameters.len() =>
                {
                    self.refuse_override(one, OTHER_ARITY);
                }
                None if !self.may_be_defined(by) => {
                    self.refuse_override(one, "the replacement is not defined")
                }
                Some(_) | None => {}
            }
        }
    }

    /// Returns `true` if `name` may be valid in a TLC configuration although no loaded module defines it. This holds
    /// for `TRUE`, `FALSE` and built-in operators. If an extended module could not be found, it holds for every name.
    fn may_be_defined(&self, name: &str) -> bool {
        boolean(name).is_some()
            || operators::call(name).is_some()
            || self.missing_module_here().is_some()
    }

    fn refuse_override(&mut self, one: &Override, why: Refusal) {
        let message = match &one.by {
            ConfiguredValue::Operator(by) => format!("cannot replace `{}` by `{by}`", one.name),
            ConfiguredValue::Value(_) | ConfiguredValue::Table(_) => {
                format!("cannot give `{}` a value", one.name)
            }
        };
        if !self.overrides.is_checked
            && matches!(
                self.target(one),
                Ok(OverrideTarget::Definition(..) | OverrideTarget::Standard(_))
            )
        {
            let help = format!(
                "generated code uses the module's own `{}`; correct or remove this entry",
                one.name
            );
            self.overrides.ignored.push(
                Diagnostic::warning("configuration", one.span, &message)
                    .because(why)
                    .help(help),
            );
        }
        self.out
            .push(Diagnostic::error("configuration", one.span, message).because(why));
    }

    fn replace(&mut self, one: &Override) -> Result<(), Refusal> {
        let is_plain_value = one.module.is_none() && matches!(one.by, ConfiguredValue::Value(_));
        let is_scoped_value =
            one.module.is_some() && !matches!(one.by, ConfiguredValue::Operator(_));
        let target = match self.target(one) {
            Ok(OverrideTarget::Standard(_)) if is_scoped_value => {
                Err("TLC applies `= [Module]` to no standard operator")
            }
            target => target,
        };
        let target = match target {
            Ok(target) => target,
            // An entry like `a = a` only declares a model value.
            Err(_) if is_plain_value => return Ok(()),
            Err(why) if matches!(one.by, ConfiguredValue::Operator(_)) => return Err(why),
            // TLC ignores a value or table whose target is invalid, so this is only a warning.
            Err(why) => {
                let message = format!("this entry for `{}` has no effect", one.name);
                self.out
                    .push(Diagnostic::warning("configuration", one.span, message).because(why));
                return Ok(());
            }
        };
        match target {
            // `configure` applies plain values later, after the passes that must not depend on them.
            OverrideTarget::Constant(id)
                if is_plain_value && self.model.constants[id.index()].arity == 0 => {}
            OverrideTarget::Definition(d, _) if is_plain_value && d.parameters.is_empty() => {}
            OverrideTarget::Definition(_, None) => {}
            OverrideTarget::Definition(d, Some(id)) => {
                self.replace_body(id, d.parameters.len(), one)?
            }
            OverrideTarget::Constant(id) => {
                let new = self.operator_for(one, self.model.constants[id.index()].arity)?;
                self.model.constants[id.index()].replaced = Some(new);
            }
            OverrideTarget::Standard(_)
                if one.module.is_some() && self.configuration.replacement(one.name).is_some() => {}
            OverrideTarget::Standard(op) => {
                let Fixity::Call(arity) = op.fixity else {
                    return Err(OTHER_ARITY);
                };
                let new = self.operator_for(one, arity)?;
                self.model.replaced.insert(op.name, new);
            }
        }
        Ok(())
    }

    /// Applies the configuration override `one` to the operator `id`, by changing the operator's body into a call of
    /// the replacement.
    ///
    /// The call passes on the last `arity` parameters of the operator. Any earlier parameters are implicit ones that
    /// come from enclosing module instances.
    fn replace_body(
        &mut self,
        id: OperatorId,
        arity: usize,
        one: &Override,
    ) -> Result<(), Refusal> {
        let new = self.operator_for(one, arity)?;
        if new != id {
            let Definition {
                parameters, span, ..
            } = &self.model.operators[id.index()];
            let own = parameters[parameters.len() - arity..].to_vec();
            let span = *span;
            let arguments = self.operands(own, span);
            self.model.operators[id.index()].body = self.node(ExprKind::Call(new, arguments), span);
        }
        Ok(())
    }

    /// Returns the operator that a configuration override supplies as the replacement. The argument `one` is the
    /// override, and the operator must take `arity` parameters.
    ///
    /// For `name <- Op`, the result is `Op`. For `name = value` or a lookup table, it is a new operator that returns
    /// the configured value.
    fn operator_for(&mut self, one: &Override, arity: usize) -> Result<OperatorId, Refusal> {
        let span = one.span;
        let by = match &one.by {
            ConfiguredValue::Operator(by) => *by,
            ConfiguredValue::Value(value) => {
                return Ok(self.define(one, arity, |cx, _| literal(value, span, &mut cx.model)));
            }
            ConfiguredValue::Table(rows)
                if arity == 0 || rows.iter().any(|(keys, _)| keys.len() != arity) =>
            {
                return Err(OTHER_ARITY);
            }
            ConfiguredValue::Table(rows) => {
                return Ok(self.define(one, arity, |cx, parameters| {
                    cx.table(rows, parameters, span)
                }));
            }
        };
        match self.find(EnvId::OWN, &by) {
            Some((_, ModuleItem::Definition(d, _))) if d.parameters.len() != arity => {
                Err(OTHER_ARITY)
            }
            Some((_, ModuleItem::Definition(d, _))) if self.scoped_override(d).is_some() => {
                Err("the replacement is itself replaced")
            }
            Some((env, ModuleItem::Definition(..))) => {
                let before = self.out.len();
                let new = self.use_definition(env, &definition_key(&by, arity));
                (self.out.len() == before)
                    .then_some(new)
                    .ok_or("the replacement has errors")
            }
            Some(_) | None => {
                let value = boolean(&by).or_else(|| self.configuration.value(by).cloned());
                let value = value.ok_or("the replacement is not defined")?;
                Ok(self.define(one, arity, |cx, _| literal(&value, span, &mut cx.model)))
            }
        }
    }

    /// Adds an operator to the model that implements a TLC configuration entry such as `Op = 3` or `Op(1) = 3`, and
    /// returns its id. The callback `body` builds the operator's body from its parameters.
    fn define(
        &mut self,
        one: &Override,
        arity: usize,
        body: impl FnOnce(&mut Self, &[BoundId]) -> Expr,
    ) -> OperatorId {
        let name = Symbol::from(format!("{}_configured", one.name));
        let span = one.span;
        let parameters: Vec<_> = (1..=arity)
            .map(|n| self.model.new_bound(format!("a{n}"), span, 0))
            .collect();
        let body = body(self, &parameters);
        self.model.operators.push(Definition {
            name,
            parts: vec![arity],
            parameters,
            body,
            recursive: false,
            span,
        });
        OperatorId(self.model.operators.len() as u32 - 1)
    }

    /// Builds the body of an operator that the TLC configuration defines by a table of entries such as `Op(1, 2) = 3`.
    ///
    /// The body is a `CASE` with one arm per row, which compares `parameters` with the row's arguments. There is no
    /// `OTHER` arm, so a call that matches no row fails, as it does in TLC.
    fn table(
        &mut self,
        rows: &[(Vec<Literal>, Literal)],
        parameters: &[BoundId],
        span: Span,
    ) -> Expr {
        let mut arms = Vec::new();
        for (keys, value) in rows {
            let mut tests = Vec::new();
            for (parameter, key) in parameters.iter().zip(keys) {
                let sides = vec![
                    self.node(ExprKind::Bound(*parameter), span),
                    literal(key, span, &mut self.model),
                ];
                tests.push(self.node(ExprKind::Builtin(Op::Equal.row(), sides), span));
            }
            arms.push((
                self.node(ExprKind::And(tests), span),
                literal(value, span, &mut self.model),
            ));
        }
        self.node(ExprKind::Case(arms, None), span)
    }

    fn target(&self, one: &Override) -> Result<OverrideTarget<'a>, Refusal> {
        const UNDEFINED: Refusal = "the module defines no such operator outside its translation";
        let in_checked_module = || match self.find(EnvId::OWN, &one.name) {
            Some((_, ModuleItem::Definition(d, id))) => Ok(OverrideTarget::Definition(d, id)),
            Some((_, ModuleItem::Constant(id))) if one.module.is_none() => {
                Ok(OverrideTarget::Constant(id))
            }
            Some((_, ModuleItem::Constant(_))) => {
                Err("`[Module]` applies to definitions, and this is a constant")
            }
            Some(_) => Err(OTHER_ARITY),
            // A value for a name that no module defines only declares a model value.
            None => operators::call(&one.name)
                .filter(|op| {
                    matches!(one.by, ConfiguredValue::Operator(_)) || self.is_extended(op.module)
                })
                .map(OverrideTarget::Standard)
                .ok_or(UNDEFINED),
        };
        let Some(module) = one.module else {
            return in_checked_module();
        };
        let is_merged = || {
            self.source
                .files()
                .any(|file| file.file_name() == format!("{module}.tla"))
        };
        if self.own.name.as_ref().is_some_and(|own| own.text == module) {
            in_checked_module()
        } else if STANDARD_MODULES.contains(&&*module) || self.module(EnvId::OWN, &module).is_some()
        {
            self.defined_in(module, one.name, true, 0).ok_or(UNDEFINED)
        } else if is_merged() {
            in_checked_module()
        } else {
            Err("the specification has no module of that name")
        }
    }

    /// Returns `true` if the module that contains the MPCal block imports the standard module named `module`, such as
    /// `Sequences`.
    fn is_extended(&self, module: &str) -> bool {
        self.envs[EnvId::OWN.0]
            .standard
            .iter()
            .any(|known| **known == *module)
    }

    /// Finds the definition `name` that `module` contains or imports. `LOCAL` definitions count only if `sees_local` is
    /// `true`.
    fn defined_in(
        &self,
        module: Symbol,
        name: Symbol,
        sees_local: bool,
        depth: usize,
    ) -> Option<OverrideTarget<'a>> {
        let Some((found, _)) = self
            .module(EnvId::OWN, &module)
            .filter(|_| depth < MAX_CHAIN)
        else {
            let provides =
                |op: &&Operator| *module == *op.module || extended_by(&module).contains(&op.module);
            // Several standard modules have a `LOCAL INSTANCE Naturals`.
            let is_local = |op: &&Operator| sees_local && op.module == "Naturals";
            return operators::call(&name)
                .filter(|op| provides(op) || is_local(op))
                .map(OverrideTarget::Standard);
        };
        let own = found.units.iter().find_map(|unit| match unit {
            Unit::Definition(d) if d.name.text == name && (sees_local || !d.local) => {
                Some(OverrideTarget::Definition(d, None))
            }
            Unit::Instance(instance)
                if instance.name.is_none() && (sees_local || !instance.local) =>
            {
                // An instance of a module with constants or variables has its own copies of the definitions, and TLC
                // would replace only those copies.
                let is_shared = |target: &OverrideTarget<'_>| {
                    matches!(target, OverrideTarget::Standard(_))
                        || !self.has_parameters(instance.module.text, depth)
                };
                self.defined_in(instance.module.text, name, false, depth + 1)
                    .filter(is_shared)
            }
            Unit::Definition(_) | Unit::Instance(_) | Unit::Constants(_) | Unit::Variables(_) => {
                None
            }
            Unit::Recursive(_)
            | Unit::Assume(_)
            | Unit::Module(_)
            | Unit::Statement(_)
            | Unit::Opaque => None,
        });
        own.or_else(|| {
            found
                .extends
                .iter()
                .find_map(|other| self.defined_in(other.text, name, false, depth + 1))
        })
    }

    /// Returns `true` if a module declares or inherits a constant or a variable.
    fn has_parameters(&self, module: Symbol, depth: usize) -> bool {
        let declares = |Module { units, extends, .. }: &Module| {
            units
                .iter()
                .any(|unit| matches!(unit, Unit::Constants(_) | Unit::Variables(_)))
                || extends
                    .iter()
                    .any(|other| self.has_parameters(other.text, depth + 1))
        };
        depth < MAX_CHAIN
            && self
                .module(EnvId::OWN, &module)
                .is_some_and(|(found, _)| declares(found))
    }

    /// Returns the configuration entry of the form `name <- [M]Op` or `name = [M]value` that overrides `d`, if any.
    pub(super) fn scoped_override(&self, d: &ast::Definition) -> Option<&'a Override> {
        self.overrides
            .scoped
            .iter()
            .find(|(target, _)| self.is_same(target, d))
            .map(|(_, one)| *one)
    }

    /// Returns `true` if `a` and `b` are the same definition in the source. They can be different syntax trees, because
    /// the model's file is parsed a second time if another module instantiates it.
    fn is_same(&self, a: &ast::Definition, b: &ast::Definition) -> bool {
        let files = || (self.source.file(a.span), self.source.file(b.span));
        std::ptr::eq(a, b)
            || a.name.text == b.name.text
                && matches!(files(), (a, b) if !std::ptr::eq(a, b) && a.path == b.path)
    }

    /// Returns the name of the operator that the configuration substitutes for `name`, or `name` itself if there is
    /// none.
    ///
    /// Temporal formulas need this lookup. Their definitions are inlined and split into conjuncts instead of being
    /// called, so an override that replaces the operator's body does not reach them.
    pub(super) fn overridden(&self, name: Symbol) -> Symbol {
        match self.configuration.replacement(name) {
            Some(ConfiguredValue::Operator(by)) => *by,
            Some(ConfiguredValue::Value(_) | ConfiguredValue::Table(_)) | None => name,
        }
    }

    /// Returns the environment of the module that defines `d`, if the TLC configuration overrides `d` with a plain
    /// entry such as `name <- Op`. Returns `None` otherwise.
    ///
    /// A plain entry has no `[M]` qualifier. It overrides `d` only if `name` refers to `d` in the module being checked.
    pub(super) fn home_of_overridden(&self, d: &ast::Definition) -> Option<EnvId> {
        self.configuration.replacement(d.name.text)?;
        let (home, ModuleItem::Definition(own, _)) = self.find(EnvId::OWN, &d.name.text)? else {
            return None;
        };
        self.is_same(own, d).then_some(home)
    }

    /// Looks up `name` in the symbol table `env`, taking the TLC configuration into account. If the configuration says
    /// `name <- Op`, the result is the entry of `Op`. Returns `None` if the name is undefined, or if the configuration
    /// replaces its definition with a literal value.
    pub(super) fn find_overridden(
        &self,
        env: EnvId,
        name: Symbol,
    ) -> Option<(EnvId, ModuleItem<'a>)> {
        let found = self.find(env, &name)?;
        let ModuleItem::Definition(d, _) = found.1 else {
            return Some(found);
        };
        let plain = self
            .home_of_overridden(d)
            .and_then(|_| self.configuration.replacement(name));
        match plain.or(self.scoped_override(d).map(|one| &one.by)) {
            Some(ConfiguredValue::Operator(by)) => self
                .find(EnvId::OWN, by)
                .filter(|_| self.configuration.value(*by).is_none()),
            Some(ConfiguredValue::Value(_) | ConfiguredValue::Table(_)) => None,
            None => Some(found),
        }
    }
}

fn boolean(name: &str) -> Option<Literal> {
    matches!(name, "TRUE" | "FALSE").then(|| Literal::Bool(name == "TRUE"))
}
