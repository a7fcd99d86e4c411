//! Code generation for values that are moved instead of cloned, at their [last use](super::analysis::last_use).

use std::rc::Rc;

use super::Emitter;
use super::analysis::last_use::{LastUseAnalysis, LastUses, field_in_struct, updated_fields};
use super::code::{Code, Scope, ValueCategory};
use super::expression::{Rust, TemplatePart as _, rust};
use crate::ir::resolved::{BoundId, Expr, ExprKind, LetDefinition, Update};
use crate::ir::types::Type;

impl Emitter<'_> {
    /// Runs a query of the analysis. An unoptimized module moves nothing.
    fn query_moves<T: Default>(&self, query: impl FnOnce(LastUseAnalysis<'_>) -> T) -> T {
        if self.flags.unoptimized {
            return T::default();
        }
        query(LastUseAnalysis {
            model: self.model,
            types: self.types,
            strictness: &self.strictness,
            by_value: &mut self.output.borrow_mut().by_value,
        })
    }

    /// Returns `true` if the method of the operator with this `body` takes `parameter` by value.
    pub(super) fn takes_by_value(&self, parameter: BoundId, body: &Expr) -> bool {
        self.query_moves(|mut analysis| analysis.takes_by_value(parameter, body))
    }

    /// Lets the last use of `name` in `LET later IN body` move its value, which its local in `scope` must own.
    pub(super) fn allow_moves(
        &self,
        name: BoundId,
        later: &[LetDefinition],
        body: &Expr,
        scope: &mut Scope,
    ) {
        let ty = &scope.bounds[&name].ty;
        let last_uses = self.query_moves(|mut analysis| analysis.last_uses(name, ty, later, body));
        scope.movable.insert(name, Rc::new(last_uses));
    }

    /// Allows `code`, the Rust translation of `e`, to be moved instead of cloned, if that is safe. It is safe if `e` is
    /// the last use of an owned local or of one of that local's fields.
    pub(super) fn mark_last_use(&self, e: &Expr, code: Code, s: &Scope) -> Code {
        let is_last_use = code.form == ValueCategory::Place
            && self
                .movable(e, s)
                .is_some_and(|(_, last)| last.expressions.contains(&e.id));
        Code {
            is_last_use,
            ..code
        }
    }

    /// Returns the type of `e` and the last uses of its local, if generated code could move a value out of `e`. A move
    /// is possible out of a bound name that owns its value, and out of the struct fields of such a name.
    fn movable<'s>(&'s self, e: &Expr, s: &'s Scope) -> Option<(&'s Type, &'s Rc<LastUses>)> {
        match &e.kind {
            ExprKind::Bound(name) => Some((&s.bounds.get(name)?.ty, s.movable.get(name)?)),
            ExprKind::Field(record, field) => {
                let (ty, last_uses) = self.movable(record, s)?;
                Some((field_in_struct(self.types, ty, field)?, last_uses))
            }
            _ => None,
        }
    }

    /// Generates `e` as the argument of a runtime function that can update that argument in place. A temporary or a
    /// last use is passed by value, which avoids a copy. Anything else is passed by reference.
    pub(super) fn move_or_borrow(&self, e: &Expr, t: &Type, s: &Scope) -> Rust {
        let code = self.coerce(self.code(e, Some(t), s), t);
        if code.is_temporary() || code.is_last_use {
            code.into_owned()
        } else {
            code.into_ref()
        }
    }

    /// Generates `[base EXCEPT !.a = …, !.b = …]` as `Base { a: …, b: …, ..base }`, or returns `None` if struct update
    /// syntax does not apply.
    pub(super) fn struct_update(
        &self,
        e: &Expr,
        base: &Expr,
        updates: &[Update],
        s: &Scope,
    ) -> Option<Rust> {
        let ty = self.types.of(e.id);
        let new = updated_fields(self.types, ty, e, updates)?;
        let (Type::Record(id), false) = (ty, self.flags.unoptimized) else {
            return None;
        };
        let record = &self.types.records[*id];
        let is_whole = new.len() == record.fields.len();
        let mentions_old = |u: &Update| {
            u.value
                .any(&mut |e| matches!(e.kind, ExprKind::Bound(b) if b == u.at))
        };
        let old = if is_place(base) {
            let old = self.code(base, None, s);
            // Each `@` repeats the base expression, so the base must be an infallible place or reference.
            let is_repeatable = matches!(old.form, ValueCategory::Place | ValueCategory::Ref)
                && old.slot.is_none()
                && !old.rust.fails();
            if old.ty != *ty || (!is_repeatable && (is_whole || updates.iter().any(mentions_old))) {
                return None;
            }
            old
        } else if is_whole || updates.iter().any(mentions_old) {
            return None;
        } else {
            Code::owned(self.owned(base, ty, s), ty.clone())
        };
        let fields: Vec<_> = updates
            .iter()
            .zip(&new)
            .map(|(update, field)| {
                let mut inner = s.clone();
                let field_type = &record.fields[*field];
                inner
                    .bounds
                    .insert(update.at, self.field_of(old.clone(), *id, field));
                if let Some((_, last_uses)) = self.movable(base, s) {
                    inner.movable.insert(update.at, last_uses.clone());
                }
                let name = self.field_name(record, field);
                let value = self.owned(&update.value, field_type, &inner);
                if value.is_name(&name.to_string()) {
                    value
                } else {
                    rust!(#name: #value)
                }
            })
            .collect();
        let name = self.record_name(*id);
        let rest = old.into_owned();
        Some(if is_whole {
            rust!(#name { #(#fields),* })
        } else {
            rust!(#name { #(#fields,)* ..#rest })
        })
    }
}

/// Returns `true` if `e` is a name or a chain of fields of a name, and so is cheap to evaluate repeatedly.
fn is_place(e: &Expr) -> bool {
    match &e.kind {
        ExprKind::Field(record, _) => is_place(record),
        ExprKind::Bound(_) | ExprKind::Variable(_) | ExprKind::Read(..) | ExprKind::Constant(_) => {
            true
        }
        ExprKind::MappedVariable | ExprKind::MappedValue => true,
        _ => false,
    }
}
