//! Typed copies and substitution.
//!
//! Rewrites identify names by id, and may repeat nodes. The back end needs distinct ids, and identifies names by their
//! spelling, so [`Planner::unshadowed`] copies each finished expression.

use std::collections::HashSet;

use super::Planner;
use super::terms::{as_loop_mut, is_name, is_path};
use crate::base::fresh_name::fresh_name;
use crate::base::symbol::Symbol;
use crate::ir::alpha_rename::free::{FreeName, free_names};
use crate::ir::resolved::{BoundId, Expr, ExprKind};

/// The names in scope during a copy.
#[derive(Default)]
struct Renaming {
    /// Each bound name with its copy, outermost first.
    names: Vec<(BoundId, BoundId)>,
    /// The spellings that a binder must avoid, or `None` to keep all spellings.
    spellings: Option<Vec<Symbol>>,
}

impl Renaming {
    fn apply(&self, name: &mut BoundId) {
        if let Some((_, copy)) = self.names.iter().rfind(|(original, _)| original == name) {
            *name = *copy;
        }
    }
}

impl Planner<'_> {
    /// Returns a copy of `e` with new ids for its nodes and bound names.
    pub(super) fn copy(&self, e: &Expr) -> Expr {
        let mut copy = e.clone();
        self.rename(&mut copy, &mut Renaming::default());
        copy
    }

    /// Returns a copy of `e` in which no binder is spelled like another name in its scope.
    pub(super) fn unshadowed(&self, e: &Expr) -> Expr {
        let spelling = |name| match name {
            FreeName::Bound(id) => Some(self.model.borrow().bound(id).name),
            FreeName::Variable(id) => Some(self.written.model.variable(id).name),
            FreeName::SelfId | FreeName::MappedVariable | FreeName::MappedValue => None,
        };
        let free = free_names(e, &HashSet::new());
        let mut renaming = Renaming {
            names: Vec::new(),
            spellings: Some(free.into_iter().filter_map(spelling).collect()),
        };

        let mut copy = e.clone();
        self.rename(&mut copy, &mut renaming);
        copy
    }

    /// Declares a name with the spelling, type and strictness of `name`.
    pub(super) fn copy_name(&self, name: BoundId) -> BoundId {
        let declaration = self.model.borrow().bound(name).clone();
        let copy = self.declare(declaration.name, self.bound_type(name));
        self.model.borrow_mut().bounds[copy.index()] = declaration;

        for names in [
            &self.eager,
            &self.fallible,
            &self.divergent,
            &self.strict,
            &self.arguments,
        ] {
            let mut names = names.borrow_mut();
            if names.contains(&name) {
                names.insert(copy);
            }
        }
        copy
    }

    fn rename(&self, e: &mut Expr, renaming: &mut Renaming) {
        let ty = self.ty(e);
        self.model.borrow_mut().renumber(e);
        super::build::record_type(&mut self.types.borrow_mut().exprs, e.id.index(), ty);

        let outer_count = renaming.names.len();
        match &mut e.kind {
            ExprKind::Bound(name) | ExprKind::CallBound(name, _) => renaming.apply(name),
            ExprKind::Lambda(names, _) => {
                names.iter_mut().for_each(|name| self.enter(name, renaming))
            }
            ExprKind::Except(_, updates) => {
                updates
                    .iter_mut()
                    .for_each(|update| self.enter(&mut update.at, renaming));
            }
            ExprKind::Let(definitions, body) => {
                for definition in definitions {
                    let count = renaming.names.len();
                    for parameter in &mut definition.parameters {
                        self.enter(parameter, renaming);
                    }
                    self.rename(&mut definition.body, renaming);
                    leave(renaming, count);
                    self.enter(&mut definition.bound, renaming);
                }
                self.rename(body, renaming);
                return leave(renaming, outer_count);
            }
            _ => {}
        }

        match as_loop_mut(e) {
            Some((bindings, body)) => {
                for binding in bindings {
                    self.rename(&mut binding.set, renaming);
                    binding
                        .names
                        .iter_mut()
                        .for_each(|name| self.enter(name, renaming));
                }
                self.rename(body, renaming);
            }
            None => e.each_child_mut(&mut |child| self.rename(child, renaming)),
        }
        leave(renaming, outer_count);
    }

    /// Replaces the binder `name` by a copy, and brings that into scope.
    fn enter(&self, name: &mut BoundId, renaming: &mut Renaming) {
        let copy = self.copy_name(*name);
        if let Some(spellings) = &mut renaming.spellings {
            let spelling = &mut self.model.borrow_mut().bounds[copy.index()].name;
            if &**spelling != "@" {
                let is_free = |text: &str| spellings.iter().all(|taken| &**taken != text);
                *spelling = fresh_name(spelling, is_free).into();
            }
            spellings.push(*spelling);
        }
        renaming.names.push((*name, copy));
        *name = copy;
    }

    /// Replaces each use of `name` in `e` by a copy of `value`.
    pub(super) fn substitute(&self, e: &mut Expr, name: BoundId, value: &Expr) {
        if !is_name(e, name) {
            return e.each_child_mut(&mut |child| self.substitute(child, name, value));
        }

        // A guard such as `x # Nil` may have narrowed the type of this use.
        let narrowed = self.ty(e);
        let is_narrowed = narrowed != self.ty(value) && self.holds(&self.ty(value), &narrowed);
        let mut copy = self.copy(value);
        if is_narrowed && is_path(value) && narrowed != self.bound_type(name) {
            copy = self.retyped(copy, narrowed);
        }
        self.model.borrow_mut().regions.inherit(copy.id, e.id);
        *e = copy;
    }

    /// Returns a copy of `body` with `value` in place of `name`.
    pub(super) fn substituted(&self, body: &Expr, name: BoundId, value: &Expr) -> Expr {
        let mut copy = self.copy(body);
        self.substitute(&mut copy, name, value);
        copy
    }

    /// Returns a copy of `body` in which `name` stands for `value`, which is evaluated at most once.
    pub(super) fn instantiate(&self, body: &Expr, name: BoundId, value: Expr) -> Expr {
        if is_name(body, name) {
            return value;
        }
        if is_path(&value) {
            return self.substituted(body, name, &value);
        }
        let local = self.copy_name(name);
        self.note_definition(local, &value);
        let body = self.substituted(body, name, &self.name(local));
        self.let_in(vec![self.definition(local, value)], body)
    }
}

/// Removes all but the first `count` names from the scope.
fn leave(renaming: &mut Renaming, count: usize) {
    let left_count = renaming.names.len() - count;
    renaming.names.truncate(count);
    if let Some(spellings) = &mut renaming.spellings {
        spellings.truncate(spellings.len() - left_count);
    }
}
