//! The dispatch on the form of a term, with variables, conditionals and `EXCEPT`.

use mpcal_eval::spec::{Dialect, Term, TermKind, Update};

use super::Encoder;
use super::scope::Scope;
use crate::smt::{Formula, Sort};
use crate::symbolic::{Part, Symbolic};

impl<'p> Encoder<'p> {
    pub(super) fn evaluate(&mut self, term: &'p Term, scope: &Scope<'p>) -> Symbolic {
        match &term.kind {
            TermKind::Literal(value) => self.literal(value),
            TermKind::Variable(index) => self.variable(*index),
            TermKind::Local(..) | TermKind::Call(..) | TermKind::Let(..) => {
                self.reference(term, scope)
            }
            TermKind::Builtin(operator, operands) => self.builtin(*operator, operands, scope),
            TermKind::Case(arms, other) => self.conditional(
                arms.iter().map(|(guard, value)| (guard, value)),
                other.as_deref(),
                scope,
            ),
            TermKind::Record(fields) => Symbolic::record(
                fields
                    .iter()
                    .map(|(name, field)| (&**name, self.value(field, scope))),
            ),
            TermKind::RecordSet(fields) => {
                let factors = fields
                    .iter()
                    .map(|(_, field)| self.set(field, scope))
                    .collect();
                let names = || fields.iter().map(|(name, _)| &**name);
                self.cx
                    .product(factors, |values| Symbolic::record(names().zip(values)))
                    .into()
            }
            TermKind::Except(base, updates) => {
                let base = self.value(base, scope);
                updates.iter().fold(base, |old, update| {
                    let path = self.values(&update.path, scope);
                    self.except(&old, &path, update, scope)
                })
            }
            TermKind::ForAll(binders, body) => self.quantify(binders, body, true, scope).into(),
            TermKind::Exists(binders, body) => (!self.quantify(binders, body, false, scope)).into(),
            TermKind::Choose(binder, body, _) => self.choose(binder, body, scope),
            TermKind::Filter(binder, body) => self.filter(binder, body, scope).1.into(),
            TermKind::Map(binders, body) => self.image(binders, body, scope).into(),
            TermKind::Function(binders, body) => self.tabulate(binders, body, scope),
            TermKind::Lambda(..) => self
                .cx
                .reject("cannot pass this operator", "pass a function instead"),
            TermKind::Unsupported(message) => self
                .cx
                .reject(&**message, "give the quantifier or `CHOOSE` a set"),
        }
    }

    pub(super) fn values(&mut self, terms: &'p [Term], scope: &Scope<'p>) -> Vec<Symbolic> {
        terms.iter().map(|term| self.value(term, scope)).collect()
    }

    fn variable(&mut self, index: usize) -> Symbolic {
        if let Some(current) = self.current.as_ref().filter(|_| !self.is_primed) {
            self.reads.insert(index);
            return current[index].clone();
        }

        self.next_reads.push(index);
        self.next[index].clone().unwrap_or_else(|| {
            let name = &self.problem.spec.variables[index];
            self.cx.reject(
                format!("`{name}` is read before it is assigned"),
                "assign it first, with `=` or `\\in`",
            )
        })
    }

    pub(super) fn primed(&mut self, term: &'p Term, scope: &Scope<'p>) -> Symbolic {
        let was_primed = std::mem::replace(&mut self.is_primed, true);
        let value = self.value(term, scope);
        self.is_primed = was_primed;
        value
    }

    /// Evaluates an `IF` or a `CASE`, which takes its first arm that applies.
    pub(super) fn conditional(
        &mut self,
        arms: impl IntoIterator<Item = (&'p Term, &'p Term)>,
        other: Option<&'p Term>,
        scope: &Scope<'p>,
    ) -> Symbolic {
        let mut is_open = Formula::from(true);
        let mut results = Vec::new();
        for (guard, value) in arms {
            if is_open.is_false() {
                break;
            }

            let condition = self.given(&[], is_open, |this| this.arm_guard(guard, value, scope));
            if self.cx.rejection.borrow().is_some() {
                return Symbolic::default();
            }
            if !condition.is_false() {
                results.push((
                    condition,
                    self.given(&[], is_open & condition, |this| this.value(value, scope)),
                ));
            }
            is_open = is_open & !condition;
        }

        match other.filter(|_| !is_open.is_false()) {
            Some(value) => results.push((
                true.into(),
                self.given(&[], is_open, |this| this.value(value, scope)),
            )),
            None => self.check(!is_open, "an arm of the `CASE` applies"),
        }
        self.cx
            .first_match(results.iter().map(|(condition, value)| (*condition, value)))
    }

    /// Evaluates the guard of an arm. If it cannot be encoded and the arm builds a record, the result is an unknown
    /// condition, so that the record's fields do not all become opaque.
    fn arm_guard(&mut self, guard: &'p Term, arm: &'p Term, scope: &Scope<'p>) -> Formula {
        let value = self.value(guard, scope);
        let can_guess = self.is_in_action
            && value.as_opaque().is_some()
            && self.summaries.is_empty()
            && matches!(self.resolve(arm, scope).0.kind, TermKind::Record(_));
        if !can_guess {
            return self.expect_truth(&value);
        }

        self.guess_count += 1;
        let arguments: Vec<_> = self
            .enclosing
            .iter()
            .map(|variable| Symbolic::from(*variable))
            .collect();
        self.expect_truth(&self.unrelated(&Sort::Bool.into(), &arguments))
    }

    /// Returns `old` with the part at `path` replaced by the value of `update`.
    fn except(
        &mut self,
        old: &Symbolic,
        path: &[Symbolic],
        update: &'p Update,
        scope: &Scope<'p>,
    ) -> Symbolic {
        let Some((key, rest)) = path.split_first() else {
            return self.value(&update.value, &scope.with_value(update.old, old));
        };

        let function = self.expect_function(old);

        let has_key = self.cx.has_key(&function, key);

        // TLC leaves the function unchanged, but a node stops with an error.
        if self.problem.spec.dialect == Dialect::Rust {
            self.check(has_key, "the updated key is in the function's domain");
        }

        let inner = self.cx.apply(&function, key);
        let value = self.given(&[], has_key, |this| {
            this.except(&inner, rest, update, scope)
        });

        // Two opaque values look alike. That is harmless only where the old entry is opaque too.
        let is_one_entry = matches!(function, Part::Sequence(_) | Part::Function(_))
            || key.as_scalar().is_some_and(Formula::is_literal);
        if is_one_entry && value == inner && old.only().is_some() {
            return old.clone();
        }
        self.cx.update(&function, key, &value).into()
    }
}
