//! The symbol tables of TLA+ modules, with the semantics of `EXTENDS` and `INSTANCE`.
//!
//! An [`Env`] (environment) is the symbol table of one module, as reached through one chain of `EXTENDS` and
//! `INSTANCE`. A module that is instantiated twice has two environments. The expression that `WITH` substitutes for a
//! constant is resolved in the module that contains the `WITH`.

use std::collections::{HashMap, HashSet};

use super::Resolver;
use crate::base::diagnostic::Diagnostic;
use crate::base::operators::{extended_by, STANDARD_MODULES};
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::ir::resolved::{Constant, ConstantId, OperatorId};
use crate::syntax::ast::{self, Module, ModuleInstance, Name, Unit};
use crate::syntax::region::{has_markers, TLA};

/// The id of a module environment: an index into [`Resolver::envs`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct EnvId(pub(super) usize);

impl EnvId {
    /// The environment of the module that contains the MPCal block.
    pub(super) const OWN: Self = Self(0);
}

/// An entry in a module's symbol table. It says what a name at the top level of the module refers to.
#[derive(Clone, Debug)]
pub(super) enum ModuleItem<'a> {
    Constant(ConstantId),
    /// A TLA+ `VARIABLE` that is declared outside the MPCal block. The name is defined, but is not part of the model's
    /// state.
    Foreign,
    /// An operator definition. Definitions are resolved lazily, so the id is `None` until the operator is first used.
    Definition(&'a ast::Definition, Option<OperatorId>),
    /// A named instance of a module: `I(a) == INSTANCE M`.
    Instance(EnvId),
    /// A named instance of a standard module: `I == INSTANCE Sequences`.
    Standard(Symbol),
    /// A name that this module imports from another module. The id selects the other module's symbol table.
    Imported(EnvId),
    /// A constant or variable `c` of an instantiated module, for which the `INSTANCE` statement says `WITH c <- e`. The
    /// field is `e`, whose names belong to the module that contains the statement.
    Substituted(&'a ast::Expr),
    /// A constant or variable of an instantiated module that the `INSTANCE` statement does not list under `WITH`. Such
    /// a name `x` is treated as if the statement said `WITH x <- x`.
    Implicit,
    /// A constant or variable that a parameter of the instance replaces, as an index into [`Env::parameters`].
    Parameter(usize),
}

/// The symbol table of one module, as reached through one chain of `EXTENDS` and `INSTANCE`.
#[derive(Default)]
pub(super) struct Env<'a> {
    items: HashMap<Symbol, ModuleItem<'a>>,
    /// The `LOCAL` names, which are hidden from modules that extend this module.
    local: HashSet<Symbol>,
    /// The operators that are declared `RECURSIVE`.
    recursive: HashSet<Symbol>,
    /// The names of the imported modules that have no source file. They are either standard modules, whose operators
    /// are visible here, or modules that could not be found.
    pub(super) standard: Vec<Symbol>,
    /// The symbol table of the module that contains the `INSTANCE` statement for this module, if any. Names in the
    /// statement's `WITH` expressions are looked up there.
    outer: Option<EnvId>,
    /// The `WITH c <- e` substitutions of the `INSTANCE` statement that instantiates this module.
    with: With<'a>,
    /// The symbol table of the enclosing module, if this module is written inside another module.
    enclosing: Option<EnvId>,
    /// The parameters that this module inherits from being instantiated, each with its arity. An example is `a` in
    /// `I(a) == INSTANCE M`. Every definition of the module takes them before its own parameters.
    pub(super) parameters: Vec<(&'a Name, usize)>,
    /// The instance names that are put in front of the names of this module's definitions. With the prefix `I!J!`, the
    /// definition `Op` is named `I!J!Op`.
    pub(super) prefix: String,
    /// The number of parameters of each module instance that `prefix` names. It is `[1, 0]` for a module that is
    /// reached as `I(a)!J`.
    pub(super) parts: Vec<usize>,
    /// The chain of modules whose instantiation inside a `LET` led to this module, for cycle detection. This module
    /// must not instantiate any of them again.
    inside: Vec<&'a Module>,
    /// The modules that are nested in this module.
    modules: HashMap<Symbol, &'a Module>,
}

/// The `WITH` substitutions for the constants and variables of an instantiated module.
type With<'a> = &'a [(Name, ast::Expr)];

/// The maximum number of module symbol tables (`Env`) that the resolver builds. Each instance of a module needs its own
/// table, so nested `INSTANCE` statements can make the number grow exponentially.
const MAX_ENVS: usize = 10_000;

impl<'a> Resolver<'a, '_> {
    /// Builds the symbol table of `own`, the module that contains the MPCal block. The operators that the block itself
    /// defines, `definitions`, are added to the same table.
    pub(super) fn enter(&mut self, own: &'a Module, definitions: &'a [Unit]) -> EnvId {
        let id = self.build(own, Env::default(), None);
        for unit in definitions {
            self.declare(id, unit, None);
        }
        id
    }

    fn build(&mut self, module: &'a Module, env: Env<'a>, with: Option<With<'a>>) -> EnvId {
        let id = EnvId(self.envs.len());
        self.envs.push(Env {
            with: with.unwrap_or_default(),
            ..env
        });
        self.open.push(module);
        for extended in &module.extends {
            self.extend(id, extended, with);
        }
        for unit in module
            .units
            .iter()
            .chain(module.translation.iter().filter(|_| with.is_some()))
        {
            self.declare(id, unit, with);
        }
        self.open.pop();
        id
    }

    /// Checks that the resolver may build another symbol table for `module`. Reports an error and returns `false` if
    /// the module depends on itself, or if the limit `MAX_ENVS` has been reached.
    pub(super) fn check_new_env(&mut self, module: &Module, span: Span) -> bool {
        if self
            .open
            .iter()
            .chain(&self.envs[self.env.0].inside)
            .any(|m| std::ptr::eq(*m, module))
        {
            let name = module.name.as_ref().map_or("", |n| &n.text);
            let message = format!("module `{name}` depends on itself");
            self.out
                .push(Diagnostic::error("module-cycle", span, message));
            return false;
        }
        let fine = self.envs.len() < MAX_ENVS;
        if !fine {
            let message = format!("more than {MAX_ENVS} instances of modules");
            self.out
                .push(Diagnostic::error("nesting-too-deep", span, message));
        }
        fine
    }

    fn extend(&mut self, id: EnvId, name: &'a Name, with: Option<With<'a>>) {
        let Some((module, _)) = self.module(id, &name.text) else {
            self.add_standard(id, &name.text);
            return;
        };
        let cached = self
            .extended
            .iter()
            .find(|(m, _)| std::ptr::eq(*m, module))
            .map(|(_, e)| *e);
        let from = match cached.filter(|_| with.is_none()) {
            Some(env) => env,
            None if !self.check_new_env(module, name.span) => return,
            None => {
                let own = &self.envs[id.0];
                let env = Env {
                    outer: own.outer,
                    parameters: own.parameters.clone(),
                    prefix: own.prefix.clone(),
                    parts: own.parts.clone(),
                    inside: own.inside.clone(),
                    ..Env::default()
                };
                let env = self.build(module, env, with);
                if with.is_none() {
                    self.extended.push((module, env));
                }
                env
            }
        };
        self.import(id, from, name.span, |_| true);
        for standard in self.envs[from.0].standard.clone() {
            self.add_standard(id, &standard);
        }
    }

    fn add_standard(&mut self, id: EnvId, name: &str) {
        for standard in std::iter::once(name).chain(extended_by(name).iter().copied()) {
            let known = &mut self.envs[id.0].standard;
            if known.iter().all(|k| **k != *standard) {
                known.push(Symbol::from(standard));
            }
        }
    }

    /// Makes the names of one module visible in another, as `EXTENDS` does. `from` identifies the exporting module's
    /// symbol table, and `id` the importing module's. Skips `LOCAL` names, and items that the filter `accepts` rejects.
    fn import(
        &mut self,
        id: EnvId,
        from: EnvId,
        span: Span,
        accepts: impl Fn(&ModuleItem<'a>) -> bool,
    ) {
        let other = &self.envs[from.0];
        let mut names: Vec<Symbol> = other
            .items
            .iter()
            .filter(|(n, item)| !other.local.contains(*n) && accepts(item))
            .map(|(n, _)| *n)
            .collect();
        names.sort();
        for name in names {
            // The same definition may be imported along several paths, which is not a conflict.
            let before = self.envs[id.0]
                .items
                .get(&name)
                .and_then(|_| self.definition_of(id, &name));
            let now = self.definition_of(from, &name);
            if let (Some(before), Some(now)) = (before, now) {
                if !std::ptr::eq(before, now) {
                    self.duplicate(&Name { text: name, span }, before.name.span);
                }
            }
            self.envs[id.0]
                .items
                .insert(name, ModuleItem::Imported(from));
        }
    }

    fn definition_of(&self, env: EnvId, name: &str) -> Option<&'a ast::Definition> {
        match self.find(env, name) {
            Some((_, ModuleItem::Definition(d, _))) => Some(d),
            _ => None,
        }
    }

    /// Returns the location at which `name` is already defined in the symbol table `env`, for use in a duplicate-name
    /// error. A `CONSTANT` declaration counts as a definition only if `constants` is `true`.
    fn first_of(&self, env: EnvId, name: &str, constants: bool) -> Option<Span> {
        match self.find(env, name)?.1 {
            ModuleItem::Definition(d, _) => Some(d.name.span),
            ModuleItem::Constant(id) if constants => Some(self.model.constants[id.index()].span),
            _ => None,
        }
    }

    /// Looks up the module `name` as seen from the symbol table `id`. Returns `None` for a standard or unknown module.
    ///
    /// TLA+ modules can be nested. The search tries the submodules of `id`, then those of each enclosing module, and
    /// finally the loaded files. For a submodule, the result includes the symbol table of its parent module.
    pub(super) fn module(&self, id: EnvId, name: &str) -> Option<(&'a Module, Option<EnvId>)> {
        let mut env = Some(id);
        while let Some(EnvId(n)) = env {
            if let Some(module) = self.envs[n].modules.get(name) {
                return Some((module, Some(EnvId(n))));
            }
            env = self.envs[n].enclosing;
        }
        if STANDARD_MODULES.contains(&name) {
            return None;
        }
        self.modules
            .iter()
            .find(|m| m.name.as_ref().is_some_and(|n| *n.text == *name))
            .map(|m| (m, None))
    }

    fn declare(&mut self, id: EnvId, unit: &'a Unit, with: Option<With<'a>>) {
        match unit {
            Unit::Constants(list) => {
                for (name, arity) in list {
                    self.declare_open(id, name, with, |cx| {
                        ModuleItem::Constant(cx.new_constant(name, *arity))
                    });
                }
            }
            Unit::Variables(list) => list
                .iter()
                .for_each(|name| self.declare_open(id, name, with, |_| ModuleItem::Foreign)),
            Unit::Recursive(list) => self.envs[id.0]
                .recursive
                .extend(list.iter().map(|(n, _)| n.text)),
            Unit::Definition(d) => {
                let key = super::definition_key(&d.name.text, d.parameters.len());
                if let Some(first) = self.first_of(id, &key, true) {
                    self.duplicate(&d.name, first);
                }
                let env = &mut self.envs[id.0];
                if d.local {
                    env.local.insert(key);
                }
                env.items.insert(key, ModuleItem::Definition(d, None));
            }
            Unit::Instance(instance) => self.instantiate(id, instance),
            Unit::Module(module) => {
                if let Some(name) = &module.name {
                    self.envs[id.0].modules.insert(name.text, module);
                }
            }
            Unit::Assume(e) if with.is_none() => self.assumes.push((id, e)),
            Unit::Assume(_) | Unit::Statement(_) | Unit::Opaque => {}
        }
    }

    /// Declares the constant or variable `name` in the environment `id`.
    ///
    /// If the module is instantiated, `with` holds the `WITH` clause of the instance, and `name` refers to whatever the
    /// instance substitutes for it. Otherwise `with` is `None`, and the callback `own` creates a new item for `name`.
    fn declare_open(
        &mut self,
        id: EnvId,
        name: &'a Name,
        with: Option<With<'a>>,
        own: impl FnOnce(&mut Self) -> ModuleItem<'a>,
    ) {
        // Two modules may declare the same constant, so only a clash with a definition is an error.
        if let (None, Some(first)) = (with, self.first_of(id, &name.text, false)) {
            self.duplicate(name, first);
        }
        let given = with.and_then(|with| with.iter().find(|(n, _)| n.text == name.text));
        let item = match given {
            Some((_, e)) => ModuleItem::Substituted(e),
            None if with.is_none() => own(self),
            None => self
                .own_parameters(id)
                .find(|at| self.envs[id.0].parameters[*at].0.text == name.text)
                .map_or(ModuleItem::Implicit, ModuleItem::Parameter),
        };
        self.envs[id.0].items.insert(name.text, item);
    }

    /// Returns the indices of the parameters that the `INSTANCE` statement of `env` itself declares.
    pub(super) fn own_parameters(&self, env: EnvId) -> std::ops::Range<usize> {
        self.envs[self.outer(env).0].parameters.len()..self.envs[env.0].parameters.len()
    }

    fn new_constant(&mut self, name: &Name, arity: usize) -> ConstantId {
        let id = ConstantId(self.model.constants.len() as u32);
        self.model.constants.push(Constant {
            name: name.text,
            arity,
            span: name.span,
            given: None,
            replaced: None,
        });
        id
    }

    fn instantiate(&mut self, id: EnvId, instance: &'a ModuleInstance) {
        let key = instance.name.as_ref().map(|n| n.text);
        let Some((module, enclosing)) = self.module(id, &instance.module.text) else {
            match key {
                Some(key) => {
                    self.envs[id.0]
                        .items
                        .insert(key, ModuleItem::Standard(instance.module.text));
                }
                None => self.add_standard(id, &instance.module.text),
            }
            return;
        };
        if !self.check_new_env(module, instance.module.span) {
            return;
        }
        let own = &self.envs[id.0];
        let mut env = Env {
            outer: Some(id),
            enclosing,
            parameters: own.parameters.clone(),
            prefix: own.prefix.clone(),
            parts: own.parts.clone(),
            inside: own.inside.clone(),
            ..Env::default()
        };
        env.parameters
            .extend(instance.parameters.iter().map(|(n, arity)| (n, *arity)));
        if let Some(name) = &key {
            env.prefix = format!("{}{name}!", env.prefix);
            env.parts.push(instance.parameters.len());
        }
        let made = self.build(module, env, Some(&instance.with));
        self.check_with(made, instance);
        match key {
            Some(key) => {
                if instance.local {
                    self.envs[id.0].local.insert(key);
                }
                self.envs[id.0]
                    .items
                    .insert(key, ModuleItem::Instance(made));
            }
            None => {
                let defines = |item: &ModuleItem<'_>| {
                    !matches!(item, ModuleItem::Substituted(_) | ModuleItem::Implicit)
                };
                self.import(id, made, instance.module.span, defines);
                if instance.local {
                    let names: Vec<_> = self.envs[made.0].items.keys().copied().collect();
                    self.envs[id.0].local.extend(names);
                }
            }
        }
    }

    /// Reports each `WITH` substitution for a name that the module does not declare.
    ///
    /// The check is skipped if a module or a translation is missing, because it might declare the name.
    fn check_with(&mut self, made: EnvId, instance: &ModuleInstance) {
        let Env {
            items, standard, ..
        } = &self.envs[made.0];
        if self
            .modules
            .iter()
            .any(|module| self.is_untranslated(module))
            || standard
                .iter()
                .any(|module| !STANDARD_MODULES.contains(&&**module))
        {
            return;
        }
        let unknown: Vec<_> = instance
            .with
            .iter()
            .filter(|(name, _)| !items.contains_key(&name.text))
            .collect();
        unknown
            .into_iter()
            .for_each(|(name, _)| self.undeclared(instance, name));
    }

    pub(super) fn undeclared(&mut self, instance: &ModuleInstance, name: &Name) {
        let message = format!(
            "module `{}` declares no `{}`",
            instance.module.text, name.text
        );
        self.out
            .push(Diagnostic::error("unknown-name", name.span, message));
    }

    /// Returns `true` if the file of `module` has the comments that mark the place of a generated TLA+ translation, but
    /// no usable translation between them.
    fn is_untranslated(&self, module: &Module) -> bool {
        module.translation.is_empty()
            && module
                .name
                .as_ref()
                .is_some_and(|name| has_markers(self.source.file(name.span), TLA))
    }

    /// Builds the symbol table for the module in `LET name == INSTANCE module`.
    ///
    /// `constants` lists the module's constants whose values the `LET` supplies. They become implicit parameters of
    /// every definition of the module. Each remaining constant refers to the same name in the module that contains the
    /// `LET`.
    pub(super) fn build_let_env(
        &mut self,
        module: &'a Module,
        enclosing: Option<EnvId>,
        name: &str,
        constants: Vec<(&'a Name, usize)>,
    ) -> EnvId {
        let own = &self.envs[self.env.0];
        let mut env = Env {
            outer: Some(self.env),
            enclosing,
            parameters: own.parameters.clone(),
            prefix: format!("{}{name}!", own.prefix),
            parts: own.parts.clone(),
            inside: own.inside.clone(),
            ..Env::default()
        };
        env.inside.push(module);
        env.parts.push(constants.len());
        env.parameters.extend(constants);
        self.build(module, env, Some(&[]))
    }

    /// Looks up `name` in the module environment `env`. Returns the declaration, and the environment that contains it.
    ///
    /// The search follows imports. It also follows a constant or variable that `INSTANCE … WITH` does not mention,
    /// which refers to the same name in the instantiating module.
    pub(super) fn find(&self, mut env: EnvId, name: &str) -> Option<(EnvId, ModuleItem<'a>)> {
        if self.macros.in_standard.is_some() {
            return None;
        }
        // An acyclic chain visits each environment at most once.
        for _ in 0..=self.envs.len() {
            match self.envs[env.0].items.get(name) {
                Some(ModuleItem::Imported(from)) => env = *from,
                Some(ModuleItem::Implicit) => env = self.envs[env.0].outer?,
                Some(item) => return Some((env, item.clone())),
                // The module's translation may declare this name once it is generated.
                None if let Some((_, e)) = self.envs[env.0]
                    .with
                    .iter()
                    .find(|(known, _)| *known.text == *name) =>
                {
                    return Some((env, ModuleItem::Substituted(e)));
                }
                None => {
                    env = self.envs[env.0]
                        .enclosing
                        .or(self.envs[env.0].outer.filter(|_| self.is_variable(name)))?
                }
            }
        }
        None
    }

    /// Returns the symbol table in which to resolve the `WITH` expressions of the module instance `env`. This is the
    /// table of the module that contains the `INSTANCE` statement, or `env` itself if there is no such statement.
    pub(super) fn outer(&self, env: EnvId) -> EnvId {
        self.envs[env.0].outer.unwrap_or(env)
    }

    /// Returns `true` if the TLA+ that is generated from the MPCal block has a variable called `name`.
    pub(super) fn is_variable(&self, name: &str) -> bool {
        self.globals.contains_key(name)
            || self.observed.contains_key(name) && !matches!(name, "vars" | "ProcSet")
    }

    /// Returns `true` if the module of `env` is reached through at least one `INSTANCE`, rather than by `EXTENDS`
    /// alone.
    pub(super) fn is_instantiated(&self, env: EnvId) -> bool {
        self.envs[env.0].outer.is_some()
    }

    /// Stores `id` as the operator id of the definition named `key` in the symbol table `env`. Later uses of the name
    /// reuse the id, so the definition is resolved only once.
    pub(super) fn set_id(&mut self, env: EnvId, key: &str, id: OperatorId) {
        if let Some(ModuleItem::Definition(_, slot)) = self.envs[env.0].items.get_mut(key) {
            *slot = Some(id);
        }
    }

    pub(super) fn is_recursive(&self, env: EnvId, key: &str) -> bool {
        self.envs[env.0].recursive.contains(key)
    }

    /// Returns `true` if the current module extends the standard module `module`, directly or indirectly.
    ///
    /// A block without a module, or in a module without `EXTENDS`, sees all standard modules.
    pub(super) fn extends(&self, module: &str) -> bool {
        module.is_empty()
            || self.bare
            || std::iter::successors(Some(self.env), |e| self.envs[e.0].enclosing)
                .any(|e| self.envs[e.0].standard.iter().any(|s| **s == *module))
    }

    /// Returns the module-level names of the current module, as candidates for a spelling suggestion.
    pub(super) fn item_names(&self) -> impl Iterator<Item = Symbol> + '_ {
        self.envs[self.env.0].items.keys().copied()
    }
}
