//! `name <- by` of a configuration: one operator takes the place of another, or of a constant.

use super::modules::{EnvId, Item};
use super::{definition_key, Resolver};
use crate::ast;
use crate::diagnostic::Diagnostic;
use crate::operators::{self, Fixity};
use crate::resolved::ExprKind;
use crate::source::Span;
use crate::symbol::Symbol;

/// `name <- by`
#[derive(Clone, Copy, Debug)]
pub struct Override {
    /// What is replaced.
    pub name: Symbol,
    /// The operator that takes its place.
    pub by: Symbol,
    /// Where the configuration says so.
    pub span: Span,
}

impl<'a> Resolver<'a, '_> {
    /// Applies the overrides of all that is in use so far, and leaves the others in the list. An operator that takes the place
    /// of one definition may bring another into use.
    pub(super) fn replace_used(&mut self, pending: &mut Vec<Override>) {
        let is_used = |cx: &Self, name: &str| !matches!(cx.find(cx.env, name), Some((_, Item::Definition(_, None))));
        while let Some(at) = pending.iter().position(|one| is_used(self, &one.name)) {
            let Override { name, by, span } = pending.remove(at);
            if let Err(why) = self.replace(name, by) {
                self.out.push(
                    Diagnostic::error("configuration", span, format!("cannot replace `{name}` by `{by}`")).because(why),
                );
            }
        }
    }

    fn replace(&mut self, name: Symbol, by: Symbol) -> Result<(), &'static str> {
        let Some((env, Item::Definition(d, _))) = self.find(self.env, &by) else {
            return Err("the replacement is not defined");
        };
        let (arity, before) = (d.parameters.len(), self.out.len());
        let new = self.use_definition(env, &definition_key(&by, arity));
        if self.out.len() > before {
            return Err("the replacement has errors");
        }
        match self.find(self.env, &name).map(|(_, item)| item) {
            Some(Item::Definition(_, Some(old))) if old == new => {}
            Some(Item::Definition(d, Some(old))) if d.parameters.len() == arity => {
                let parameters = self.model.operators[old.index()].parameters.clone();
                let span = self.model.operators[old.index()].span;
                let args = parameters.iter().map(|p| self.node(ExprKind::Bound(*p), span)).collect();
                self.model.operators[old.index()].body = self.node(ExprKind::Call(new, args), span);
            }
            Some(Item::Constant(id)) if self.model.constants[id.index()].arity == arity => {
                self.model.constants[id.index()].replaced = Some(new);
            }
            Some(_) => return Err("this is not a constant or operator with as many parameters"),
            None => {
                let op = operators::call(&name).filter(|op| op.fixity == Fixity::Call(arity));
                self.model
                    .replaced
                    .insert(op.ok_or("the module defines no such operator outside its translation")?.name, new);
            }
        }
        Ok(())
    }

    /// The name of the definition that stands for a temporal formula, which is taken apart instead of being called.
    pub(super) fn overridden(&self, name: Symbol) -> Symbol {
        self.configuration.replaced.iter().find(|one| one.name == name).map_or(name, |one| one.by)
    }

    /// Where the model's own module has a definition, if the configuration overrides it. That also reaches the copies in instances.
    pub(super) fn home_of_overridden(&self, d: &ast::Definition) -> Option<EnvId> {
        let name = d.name.text;
        let (home, Item::Definition(own, _)) = self.find(EnvId::OWN, &name)? else { return None };
        (std::ptr::eq(own, d) && (self.overridden(name) != name || self.configuration.gives(name))).then_some(home)
    }

    /// The definition that a name of a module stands for after overrides; none if the configuration gives it a value.
    pub(super) fn find_overridden(&self, env: EnvId, name: Symbol) -> Option<(EnvId, Item<'a>)> {
        match self.find(env, &name)? {
            (_, Item::Definition(d, _)) if self.home_of_overridden(d).is_some() => {
                let by = self.overridden(name);
                self.find(EnvId::OWN, &by).filter(|_| !self.configuration.gives(by))
            }
            found => Some(found),
        }
    }
}
