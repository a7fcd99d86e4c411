//! Application of a configuration's overrides to a model.
//!
//! An overridden definition keeps its operator, whose body becomes a call of the replacement. As in TLC, both
//! `name <- Op` and `name <- [M]Op` replace the definition everywhere, including in instances of its module.

use std::collections::HashMap;

use super::definitions::Occurrence;
use super::ModelBuilder;
use crate::base::diagnostic::{Diagnostic, Severity};
use crate::base::operators::{Fixity, OPERATORS};
use crate::base::symbol::Symbol;
use crate::front::configuration::ConfiguredValue;
use crate::front::modules::contexts::{ContextId, ROOT};
use crate::front::modules::overrides::{self, Match};
use crate::front::modules::program::{EntityId, EntityKind};
use crate::ir::resolved::{ConstantId, ExprKind, OperatorId};
use crate::syntax::ast;

/// The overrides of a configuration, and the progress of their application.
#[derive(Default)]
pub(super) struct Overrides<'a> {
    /// The entries that have not been applied yet. One for a definition waits until the model uses the occurrence.
    pending: Vec<(Match<'a>, Option<Occurrence>)>,
    /// The entries for definitions with a module qualifier, such as `name <- [M]Op`, which are not in `pending`.
    scoped: Vec<(Match<'a>, &'a ast::Definition)>,
    /// The entries for definitions without a module qualifier, each with the occurrence in the model's module.
    plain: Vec<(Match<'a>, &'a ast::Definition, Occurrence)>,
    /// The operators whose bodies an entry of `scoped` has yet to replace.
    copies: Vec<(Match<'a>, OperatorId)>,
    /// `true` if the model is being resolved for the model checker. The checker must apply every override in the TLC
    /// configuration, whereas generated code ignores some.
    is_checked: bool,
    /// The warnings about overrides that generated code ignores. An override gets a warning only if the model uses the
    /// definition that it replaces.
    pub(super) ignored: Vec<Diagnostic>,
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

        for mut one in matches.into_iter().filter(|one| !one.entry.is_qualified()) {
            let definition = one.replaced.and_then(|id| Some((id, self.syntax(id)?)));
            match definition {
                None => self.overrides.pending.push((one, None)),
                Some((entity, text)) if one.entry.module.is_none() => {
                    let home = self.locate(ROOT, entity);
                    self.overrides.plain.push((one.clone(), text, home));
                    self.overrides.pending.push((one, Some(home)));
                }
                Some((entity, text)) => {
                    // TLC would replace only the copy that belongs to the instance.
                    let source = self.program().entity(self.program().source(entity));
                    if source.syntax.is_none() && source.module != self.module {
                        let why = "the module has this from an instance with substitutions";
                        one.replacement = Err(Box::new(one.entry.refusal().because(why)));
                    }
                    self.overrides.scoped.push((one, text));
                }
            }
        }
    }

    /// Queues the operator `id`, a copy of `text`, if an entry `name <- [M]Op` replaces it. An entry without a module
    /// qualifier takes precedence.
    pub(super) fn record_copy(&mut self, text: &ast::Definition, id: OperatorId) {
        if let (Some(one), None) = (self.scoped_override(text), self.plain_override(text)) {
            self.overrides.copies.push((one.clone(), id));
        }
    }

    /// Applies the overrides to the constants and definitions that the model has used so far. A replacement may itself
    /// use an overridden definition, so this repeats until no override applies.
    pub(super) fn replace_used(&mut self) {
        loop {
            let is_due = |(_, home): &(_, Option<Occurrence>)| {
                home.is_none_or(|home| self.operators.contains_key(&home))
            };
            let (one, operator) = if let Some(at) = self.overrides.pending.iter().position(is_due) {
                let (one, home) = self.overrides.pending.remove(at);
                (one, home.map(|home| self.operators[&home]))
            } else if let Some((one, id)) = self.overrides.copies.pop() {
                (one, Some(id))
            } else {
                return;
            };

            if let Err(problem) = self.replace(&one, operator) {
                self.refuse_override(&one, *problem);
            }
        }
    }

    /// Reports the invalid overrides of definitions that the model never uses, because TLC rejects those too.
    pub(super) fn check_unused_overrides(&mut self) {
        // A missing module may define the replacement.
        if self.missing_module_here().is_some() {
            return;
        }

        let scoped = self.overrides.scoped.iter().map(|(one, _)| one);
        for one in scoped.chain(self.overrides.pending.iter().map(|(one, _)| one)) {
            if let Err(problem) = &one.replacement {
                self.out.push((**problem).clone());
            }
        }
    }

    fn refuse_override(&mut self, one: &Match<'_>, problem: Diagnostic) {
        let has_own = one
            .replaced
            .is_some_and(|id| !self.program().is_declaration(id));
        if has_own && problem.severity == Severity::Error {
            let name = one.entry.name;
            let help = format!(
                "generated code uses the module's own `{name}`; correct or remove this entry"
            );
            let mut warning = problem.clone().help(help);
            warning.severity = Severity::Warning;
            self.overrides.ignored.push(warning);
        }
        self.out.push(problem);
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
        let is_scoped = entry.module.is_some();

        if let Some(EntityKind::Native(at)) = replaced.map(|entity| &entity.kind) {
            let op = &OPERATORS[*at];
            if is_scoped && !matches!(entry.by, ConfiguredValue::Operator(_)) {
                let message = format!("this entry for `{}` has no effect", entry.name);
                let warning = Diagnostic::warning("configuration", entry.span, message);
                let why = "TLC applies `= [Module]` to no standard operator";
                return Err(Box::new(warning.because(why)));
            }
            if !matches!(op.fixity, Fixity::Call(_)) {
                let why = "a model cannot replace a standard operator symbol";
                return Err(Box::new(entry.refusal().because(why)));
            }
            if !is_scoped || self.configuration.replacement(entry.name).is_none() {
                let new = self.replacement(one)?;
                self.model.replaced.insert(op.name, new);
            }
            return Ok(());
        }

        // `configure` applies plain values later, after the passes that must not depend on them.
        if !is_scoped && arity == 0 && matches!(entry.by, ConfiguredValue::Value(_)) {
            return Ok(());
        }

        let new = self.replacement(one)?;
        if let Some(id) = one.replaced.and_then(|entity| self.constants.get(&entity)) {
            self.model.constants[id.index()].replaced = Some(new);
        } else if let Some(id) = operator.filter(|id| *id != new) {
            // The replacement does not take the parameters of the enclosing instances, which come first.
            let old = &self.model.operators[id.index()];
            let span = old.span;
            let own = old.parameters[old.parameters.len() - arity..].to_vec();
            let arguments = self.operands(own, span);
            self.model.operators[id.index()].body = self.node(ExprKind::Call(new, arguments), span);
        }
        Ok(())
    }

    /// Returns the operator for the right-hand side of an entry.
    fn replacement(&mut self, one: &Match<'_>) -> Result<OperatorId, Box<Diagnostic>> {
        let refuse = |why| Err(Box::new(one.entry.refusal().because(why)));
        let occurrence = self.locate(ROOT, one.replacement.clone()?);
        let entity = self.program().entity(occurrence.1);
        if !matches!(entity.kind, EntityKind::Defined(_)) {
            return refuse("the replacement is not a definition");
        }
        if entity
            .syntax
            .is_some_and(|text| self.scoped_override(text).is_some())
        {
            return refuse("the replacement is itself replaced");
        }

        let before = self.out.len();
        let new = self.use_definition(occurrence);
        if self.out.len() > before {
            return refuse("the replacement has errors");
        }
        Ok(new)
    }

    /// Returns the entry with a module qualifier that overrides `text`, if any.
    pub(super) fn scoped_override(&self, text: &ast::Definition) -> Option<&Match<'a>> {
        let mut entries = self.overrides.scoped.iter();
        let (one, _) = entries.find(|(_, target)| self.is_same(target, text))?;
        Some(one)
    }

    /// Returns the entry without a module qualifier that overrides `text`, and the occurrence that the entry names.
    fn plain_override(&self, text: &ast::Definition) -> Option<(&Match<'a>, Occurrence)> {
        let mut entries = self.overrides.plain.iter();
        let (one, _, home) = entries.find(|(_, target, _)| self.is_same(target, text))?;
        Some((one, *home))
    }

    /// Returns the overridden occurrence of `text` outside all instances, if there is one other than `copy`.
    pub(super) fn shared_home(
        &self,
        text: &ast::Definition,
        copy: Occurrence,
    ) -> Option<Occurrence> {
        let (_, home) = self.plain_override(text)?;
        (home != copy && home.0 == ROOT).then_some(home)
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
        let plain = self.plain_override(text).map(|(one, _)| one);
        let Some(one) = plain.or(self.scoped_override(text)) else {
            return Some((self.context, entity, text));
        };

        let new = *one.replacement.as_ref().ok()?;
        let text = self.syntax(new)?;
        let has_value = self.configuration.value(text.name.text).is_some();
        (!has_value).then_some((ROOT, new, text))
    }
}
