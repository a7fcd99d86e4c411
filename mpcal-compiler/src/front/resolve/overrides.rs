//! Application of a configuration's overrides to a model.
//!
//! The [`OverrideTable`] finds the entry for each use. An overridden definition keeps an operator of its name, whose body
//! becomes a call of the replacement. The uses that the entry does not reach get another copy.

use std::collections::HashMap;

use super::definitions::Occurrence;
use super::{ModelBuilder, OptionalText};
use crate::base::diagnostic::{Diagnostic, Severity};
use crate::base::operators::{Fixity, Operator, row_at};
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::front::configuration::{ConfiguredValue, Override, QUALIFIED_HELP};
use crate::front::modules::contexts::{ContextId, ROOT};
use crate::front::modules::overrides::{self, Match};
use crate::front::modules::program::{EntityId, EntityKind, ModuleId};
use crate::front::modules::reach::OverrideTable;
use crate::ir::overrides::{OverrideTarget, UnappliedOverride};
use crate::ir::resolved::{ConstantId, ExprKind, OperatorId};
use crate::syntax::ast;

/// An index into [`Overrides::matches`].
pub(super) type EntryId = usize;

/// The overrides of a configuration, and the progress of their application.
#[derive(Default)]
pub(super) struct Overrides<'a> {
    matches: Vec<Match<'a>>,
    table: OverrideTable<EntryId>,
    /// For an entry without a module qualifier, the occurrence of its definition in the model's module.
    homes: HashMap<EntryId, Occurrence>,
    /// The entry that replaces a standard operator in the model's module.
    builtins: HashMap<&'static str, EntryId>,
    /// The entries that have not been applied yet. One with a home waits until the model uses that occurrence.
    pending: Vec<EntryId>,
    /// The operators other than homes whose bodies an entry has yet to replace.
    copies: Vec<(EntryId, OperatorId)>,
    /// `true` if the model is being resolved for the model checker. The checker must apply every override in the TLC
    /// configuration, whereas generated code needs only those that reach a node.
    is_checked: bool,
    /// The configuration's overrides `C <- Op` in which the operator `Op` reads variables, as a map from `C` to `Op`.
    pub(super) stateful: HashMap<ConstantId, OperatorId>,
}

impl<'a> ModelBuilder<'a, '_> {
    /// Matches the configuration's entries with the modules. Must be called before any definition is used.
    pub(super) fn find_overrides(&mut self, is_checked: bool) {
        self.overrides.is_checked = is_checked;
        let is_merged = |module| {
            self.source
                .files()
                .any(|file| file.file_name() == format!("{module}.tla"))
        };
        let matches = overrides::find(&mut self.modules.program, self.configuration, &is_merged);

        for mut one in matches {
            if one.entry.is_qualified() && !self.can_apply_in_instance(&one) {
                let why = "generated code can replace only a definition of an instance without parameters";
                self.record_unapplied(&one, one.entry.refusal().because(why).help(QUALIFIED_HELP));
                continue;
            }

            let id = self.overrides.matches.len();
            if !self.names_unknown_module(one.entry) {
                self.add_to_table(&one, id);
            } else {
                let problem = overrides::unmatched(self.program(), None, one.entry);
                one.replacement = Err(Box::new(problem));
                one.replaced = None;
            }

            if is_checked && self.is_local_to_merged_module(one.entry) {
                let why = "it is `LOCAL` to the model or to a module that extends the model";
                self.out.push(one.entry.refusal().because(why));
            }

            self.schedule(&mut one, id);
            self.overrides.matches.push(one);
        }
    }

    /// Returns `true` if the entry `I!Op` replaces a definition that receives no arguments of an instance.
    fn can_apply_in_instance(&self, one: &Match<'_>) -> bool {
        let program = self.program();
        let is_simple = |entity: EntityId| {
            let original = program.original(entity);
            original.syntax.is_some()
                && original.parameters.len() == program.entity(entity).parameters.len()
        };
        one.entry.module.is_none() && one.replaced.is_some_and(is_simple)
    }

    /// Returns `true` if the `[M]` of `entry` is no module for TLC, such as an imported library or a nested module.
    fn names_unknown_module(&self, entry: &Override) -> bool {
        entry.module.is_some_and(|name| {
            self.program().top_level(&name).is_none()
                && !self.configuration.merged_modules.contains(&name)
        })
    }

    /// Returns `true` if the reach of `entry` depends on a `LOCAL` whose scope was lost when wrappers were merged into
    /// the model. Only the translation can check such an entry.
    fn is_local_to_merged_module(&self, entry: &Override) -> bool {
        if self.configuration.merged_modules.len() < 2 {
            return false;
        }

        let program = self.program();
        let member = |module: ModuleId| program.modules[module].names.get(&entry.name);
        let is_imported_locally = program.instances.iter().any(|instance| {
            let is_exported = member(instance.module)
                .is_some_and(|member| !member.is_local && !program.is_declaration(member.entity));
            instance.owner == program.root
                && instance.is_local
                && instance.name.is_none()
                && is_exported
        });
        is_imported_locally || member(program.root).is_some_and(|member| member.is_local)
    }

    fn add_to_table(&mut self, one: &Match<'_>, id: EntryId) {
        self.overrides
            .table
            .insert(&mut self.modules.program, one, id);

        // If a dependency instantiates the model, each definition of the model has a second entity.
        let replaced = one.replaced.filter(|_| !one.entry.is_qualified());
        let Some(text) = replaced.and_then(|entity| self.syntax(entity)) else {
            return;
        };
        let is_twin =
            |other: &ast::Definition| !std::ptr::eq(other, text) && self.is_same(other, text);
        let mut entities = self.program().entities.iter();
        if let Some(at) = entities.position(|entity| entity.syntax.is_some_and(is_twin)) {
            let twin = Match {
                replaced: Some(OperatorId(at as u32)),
                ..one.clone()
            };
            self.overrides
                .table
                .insert(&mut self.modules.program, &twin, id);
        }
    }

    /// Decides when the entry `id` is applied: at once, or on the first use of a definition.
    fn schedule(&mut self, one: &mut Match<'_>, id: EntryId) {
        let is_scoped = one.entry.module.is_some();
        match one.replaced {
            Some(entity) if self.syntax(entity).is_some() && is_scoped => {
                // TLC would replace only the copy that belongs to the instance.
                let source = self.program().entity(self.program().source(entity));
                if source.syntax.is_none() && source.module != self.module {
                    let why = "the module has this from an instance with substitutions";
                    one.replacement = Err(Box::new(one.entry.refusal().because(why)));
                }
                return;
            }
            Some(entity) if self.syntax(entity).is_some() => {
                let home = self.locate(ROOT, entity);
                self.overrides.homes.insert(id, home);
            }
            Some(entity) if let EntityKind::Native(at) = self.program().original(entity).kind => {
                if self.has_precedence(one.entry) {
                    self.overrides.builtins.insert(row_at(at).key(), id);
                }
            }
            Some(_) | None => {}
        }
        self.overrides.pending.push(id);
    }

    /// Returns `false` if `entry` has a module qualifier, and another entry for its name has none.
    fn has_precedence(&self, entry: &Override) -> bool {
        entry.module.is_none() || self.configuration.replacement(entry.name).is_none()
    }

    /// Returns the operator for a use of the definition `entity` in `module`, which leads to `occurrence`.
    pub(super) fn use_definition(
        &mut self,
        module: ModuleId,
        entity: EntityId,
        occurrence: Occurrence,
    ) -> OperatorId {
        let entry = self.overrides.table.get(self.program(), module, entity);
        self.copy_definition(occurrence, entry)
    }

    /// Records the replacement for the use at `span` of `entity`, which is the standard `operator`. Returns `true` if
    /// that use has another meaning than one in the model's module.
    pub(super) fn use_builtin(
        &mut self,
        entity: EntityId,
        operator: &Operator,
        span: Span,
    ) -> bool {
        let usual = self.overrides.builtins.get(operator.key()).copied();
        let entry = self
            .overrides
            .table
            .get(self.program(), self.module, entity);
        if entry == usual || !matches!(operator.fixity, Fixity::Call(_)) {
            return false;
        }

        let mut replacement = None;
        if let Some(one) = entry.map(|id| self.overrides.matches[id].clone()) {
            match self.replacement(&one) {
                Ok(new) => replacement = Some(new),
                Err(problem) => self.refuse_override(&one, *problem),
            }
        }
        self.model
            .overrides
            .exceptions
            .insert((operator.id, span), replacement);
        true
    }

    /// Arranges that `entry` replaces the operator `id`, the copy for `occurrence`. Returns the entry's home if the
    /// copy must call that instead.
    pub(super) fn record_copy(
        &mut self,
        entry: EntryId,
        occurrence: Occurrence,
        id: OperatorId,
    ) -> Option<Occurrence> {
        match self.overrides.homes.get(&entry).copied() {
            Some(home) if home == occurrence => {}
            Some(home @ (ROOT, _)) => return Some(home),
            Some(_) | None => self.overrides.copies.push((entry, id)),
        }
        None
    }

    /// Applies the overrides to the constants and definitions that the model has used so far. A replacement may itself
    /// use an overridden definition, so this repeats until no override applies.
    pub(super) fn replace_used(&mut self) {
        loop {
            let homes = &self.overrides.homes;
            let copy_of = |entry: EntryId| {
                self.operators
                    .get(&(*homes.get(&entry)?, Some(entry)))
                    .copied()
            };
            let is_due = |entry: &EntryId| !homes.contains_key(entry) || copy_of(*entry).is_some();
            let (entry, operator) = if let Some(at) = self.overrides.pending.iter().position(is_due)
            {
                let entry = self.overrides.pending.remove(at);
                (entry, copy_of(entry))
            } else if let Some((entry, id)) = self.overrides.copies.pop() {
                (entry, Some(id))
            } else {
                return;
            };

            let one = self.overrides.matches[entry].clone();
            let (reported, copied) = (self.out.len(), self.copy_log.len());
            if let Err(problem) = self.replace(&one, operator) {
                self.refuse_override(&one, *problem);

                // Only the model checker has to support the whole configuration.
                if !self.overrides.is_checked {
                    self.discard_errors(reported, copied);
                }
            } else if let Some(id) = operator {
                // Copying the body again would undo the override.
                self.stale.remove(&id);
            }
        }
    }

    /// Reports the invalid overrides of definitions that the model never uses, because TLC rejects those too.
    pub(super) fn check_unused_overrides(&mut self) {
        // A missing module may define the replacement.
        if self.tolerates_unknown_names() {
            return;
        }

        for (id, one) in self.overrides.matches.iter().enumerate() {
            let may_be_unused = one.entry.module.is_some() || self.overrides.pending.contains(&id);
            if let (Err(problem), true) = (&one.replacement, may_be_unused) {
                self.out.push((**problem).clone());
            }
        }
    }

    fn refuse_override(&mut self, one: &Match<'_>, problem: Diagnostic) {
        if problem.severity == Severity::Error {
            self.record_unapplied(one, problem.clone());
        }
        self.out.push(problem);
    }

    /// Notes that the model keeps the operator that `one` replaces. A constant has no such meaning of its own.
    fn record_unapplied(&mut self, one: &Match<'_>, problem: Diagnostic) {
        let Some(entity) = one.replaced.map(|id| self.program().original(id)) else {
            return;
        };
        let target = if let EntityKind::Native(at) = entity.kind {
            OverrideTarget::Builtin(row_at(at).name)
        } else {
            OverrideTarget::Definition(entity.span)
        };
        let unapplied = &mut self.model.overrides.unapplied;
        unapplied.push(UnappliedOverride { target, problem });
    }

    /// Applies one entry. If it replaces a definition, `operator` is the copy whose body changes.
    fn replace(
        &mut self,
        one: &Match<'_>,
        operator: Option<OperatorId>,
    ) -> Result<(), Box<Diagnostic>> {
        let entry = one.entry;
        let replaced = one.replaced.map(|id| self.program().original(id));
        let arity = replaced.map_or(0, |entity| entity.parameters.len());

        if let Some(EntityKind::Native(at)) = replaced.map(|entity| &entity.kind) {
            let op = row_at(*at);
            if !matches!(op.fixity, Fixity::Call(_)) {
                let why = "a model cannot replace a standard operator symbol";
                return Err(Box::new(entry.refusal().because(why)));
            }
            if self.has_precedence(entry) {
                let new = self.replacement(one)?;
                self.model.replaced.insert(op.name, new);
            }
            return Ok(());
        }

        // `configure` applies plain values later, after the passes that must not depend on them.
        if let Some(value) = entry.value().filter(|_| arity == 0) {
            self.model
                .overrides
                .values
                .extend(operator.map(|id| (id, value.clone())));
            return Ok(());
        }

        let new = self.replacement(one)?;
        if let Some(id) = one.replaced.and_then(|entity| self.constants.get(&entity)) {
            self.model.constants[id.index()].replaced = Some(new);
        } else if let Some(id) = operator.filter(|id| *id != new) {
            // The replacement does not take the parameters of the enclosing instances, which come first.
            let old = &self.model.operators[id.index()];
            let span = old.span;
            let parameters = old.parameters[old.parameters.len() - arity..].to_vec();
            let arguments = self.operands(parameters, span);
            self.model.operators[id.index()].body = self.node(ExprKind::Call(new, arguments), span);
        }
        Ok(())
    }

    /// Returns the operator for the right-hand side of an entry.
    fn replacement(&mut self, one: &Match<'_>) -> Result<OperatorId, Box<Diagnostic>> {
        let refuse = |why| Err(Box::new(one.entry.refusal().because(why)));
        let named = one.replacement.clone()?;
        let occurrence = self.locate(ROOT, named);
        let entity = self.program().entity(occurrence.1);
        if !matches!(entity.kind, EntityKind::Defined(_)) || self.program().is_statement(named) {
            return refuse("the replacement is not a definition");
        }
        if entity
            .syntax
            .is_some_and(|text| self.scoped_override(text).is_some())
        {
            return refuse("the replacement is itself replaced");
        }

        // Generated code ignores a replacement that has errors.
        let before = self.out.len();
        let outer = self.optional_text;
        if !self.overrides.is_checked {
            self.optional_text.get_or_insert(OptionalText::Replacement);
        }
        let new = self.use_definition(self.program().root, named, occurrence);
        self.optional_text = outer;

        if self.out.len() > before {
            return refuse("the replacement has errors");
        }
        Ok(new)
    }

    /// Returns the entry with a module qualifier that overrides `text`, if any.
    pub(super) fn scoped_override(&self, text: &ast::Definition) -> Option<&Match<'a>> {
        let mut matches = self.overrides.matches.iter();
        matches.find(|one| one.entry.module.is_some() && self.names_text(one, text))
    }

    /// Returns `true` if the left-hand side of `one` is a copy of the definition `text`.
    fn names_text(&self, one: &Match<'_>, text: &ast::Definition) -> bool {
        let target = one.replaced.and_then(|entity| self.syntax(entity));
        target.is_some_and(|target| self.is_same(target, text))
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

    /// Returns the definition that a use of `entity` in the current context means under the configuration, with the
    /// context in which to locate it. Returns `None` if `entity` is no definition, or if a value replaces it.
    pub(super) fn effective(
        &self,
        entity: EntityId,
    ) -> Option<(ContextId, EntityId, &'a ast::Definition)> {
        let text = self.syntax(entity)?;
        let entry = self
            .overrides
            .table
            .get(self.program(), self.module, entity);
        let Some(one) = entry.map(|id| &self.overrides.matches[id]) else {
            return Some((self.context, entity, text));
        };

        let new = *one.replacement.as_ref().ok()?;
        let text = self.syntax(new)?;
        let has_value = self.configuration.value(text.name.text).is_some();
        (!has_value).then_some((ROOT, new, text))
    }
}
