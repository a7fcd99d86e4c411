//! The terms that start or continue a recursion: calls of operators, and lookups in recursive functions.

use std::ptr;
use std::rc::Rc;

use mpcal_eval::spec::{Binder, Builtin, Definition, Term, TermKind};

use super::contract::Clauses;
use crate::encode::Encoder;
use crate::encode::scope::{Binding, Scope};
use crate::smt::Formula;
use crate::symbolic::{Symbolic, Unsupported};
use crate::terms::reachable;

/// The properties of a definition that are the same in all calls.
#[derive(Clone, Copy, Default)]
pub(super) struct Traits<'p> {
    is_recursive: bool,
    /// `true` if a formula to be proved uses the definition.
    pub(super) is_observed: bool,
    pub(super) clauses: Clauses<'p>,
}

/// A definition, with everything but the value arguments on which its result depends.
#[derive(Clone)]
pub(super) struct Callee<'p> {
    pub(super) definition: &'p Definition,
    pub(super) traits: Traits<'p>,
    /// The names around the definition.
    pub(super) home: Scope<'p>,
    operators: Vec<(&'p Term, Scope<'p>)>,
    is_primed: bool,
}

impl<'p> Callee<'p> {
    fn is_same(&self, other: &Self) -> bool {
        let mut operators = self.operators.iter().zip(&other.operators);
        ptr::eq(self.definition, other.definition)
            && self.home.has_same_names(&other.home)
            && self.is_primed == other.is_primed
            && operators
                .all(|(one, other)| ptr::eq(one.0, other.0) && one.1.has_same_names(&other.1))
    }

    /// Returns the scope for the body of `definition`, which is the callee's or a clause of its contract. Returns `None`
    /// if its parameters do not fit the arguments.
    pub(super) fn scope(&self, definition: &Definition, values: &[Symbolic]) -> Option<Scope<'p>> {
        let mut operators = self.operators.iter();
        let mut values = values.iter();
        let mut bindings = Vec::new();

        for parameter in &definition.parameters {
            let binding = if parameter.arity == 0 {
                Binding::Value(values.next()?.clone())
            } else {
                let (operator, scope) = operators.next()?.clone();
                if !matches!(&operator.kind, TermKind::Lambda(names, _) if names.len() == parameter.arity)
                {
                    return None;
                }
                Binding::Argument(operator, scope)
            };
            bindings.push((parameter.id, binding));
        }
        (operators.next().is_none() && values.next().is_none()).then(|| self.home.with(bindings))
    }
}

/// Returns the binders and the body of a definition `f[x \in S] == e`.
pub(super) fn as_function(definition: &Definition) -> Option<(&[Binder], &Term)> {
    let TermKind::Function(binders, body) = &definition.body.kind else {
        return None;
    };
    definition
        .parameters
        .is_empty()
        .then_some((&binders[..], &**body))
}

impl<'p> Encoder<'p> {
    fn traits(&self, definition: &'p Definition, home: &Scope<'p>) -> Traits<'p> {
        let spec = &self.problem.spec;
        let is_body = |part: &Term| ptr::eq(part, &definition.body);
        let siblings = home.definitions();
        let is_local_call = |part: &Term| {
            let mut names = siblings
                .iter()
                .filter(|(_, sibling)| ptr::eq(*sibling, definition));
            names.any(|(id, _)| matches!(part.kind, TermKind::Local(used, _) if used == *id))
        };

        let mut known = self.recursions.traits.borrow_mut();
        *known.entry(ptr::from_ref(definition)).or_insert_with(|| {
            let mut parts = reachable(&spec.definitions, &definition.body).skip(1);
            let is_recursive =
                parts.any(|part| is_local_call(part) || (siblings.is_empty() && is_body(part)));
            if !is_recursive {
                return Traits::default();
            }

            let mut goals = spec.invariants.iter().chain(&spec.properties);
            let visible = siblings
                .iter()
                .map(|(_, sibling)| *sibling)
                .chain(&spec.definitions);
            Traits {
                is_recursive,
                is_observed: goals
                    .any(|goal| reachable(&spec.definitions, &goal.term).any(is_body)),
                clauses: Clauses::find(definition, &visible.collect::<Vec<_>>()),
            }
        })
    }

    /// Returns `true` if a call of `definition` is not unrolled, because it has a contract or its body is open.
    pub(in crate::encode) fn is_inductive(
        &self,
        definition: &'p Definition,
        home: &Scope<'p>,
    ) -> bool {
        let mut callees = self
            .recursions
            .open
            .iter()
            .filter_map(|pass| pass.recursion.callee.as_ref());
        callees.any(|callee| ptr::eq(callee.definition, definition))
            || (self.cx.bound.is_none()
                && !self.problem.ignores_contracts
                && self.traits(definition, home).clauses.is_stated())
    }

    fn is_contract_ignored(&self, callee: &Callee<'p>) -> bool {
        self.problem.ignores_contracts && callee.traits.clauses.is_stated()
    }

    /// Returns the definition that `term` names, and the names around that definition.
    fn named_definition(
        &self,
        term: &Term,
        scope: &Scope<'p>,
    ) -> Option<(&'p Definition, Scope<'p>)> {
        if let TermKind::Local(id, _) = term.kind {
            return scope.definition(id);
        }
        let TermKind::Call(id, _) = term.kind else {
            return None;
        };

        let definition = &self.problem.spec.definitions[id.0 as usize];
        self.constant(id)
            .is_none()
            .then(|| (definition, Scope::default()))
    }

    fn callee(&self, definition: &'p Definition, home: Scope<'p>) -> Callee<'p> {
        Callee {
            definition,
            traits: self.traits(definition, &home),
            home,
            operators: Vec::new(),
            is_primed: self.is_primed,
        }
    }

    /// Evaluates a call that is not unrolled. Returns `None` if only a summary can or need stand for it.
    pub(in crate::encode) fn recursive_call(
        &mut self,
        term: &'p Term,
        scope: &Scope<'p>,
    ) -> Option<Symbolic> {
        let (definition, home) = self.named_definition(term, scope)?;
        let mut callee = self.callee(definition, home);

        let is_irrelevant = self.may_assume_checks()
            && matches!(term.kind, TermKind::Call(..))
            && !callee.traits.is_observed
            && !callee.traits.clauses.is_stated();
        if is_irrelevant
            || self.is_contract_ignored(&callee)
            || definition.parameters.is_empty()
            || self.cx.bound.is_some()
            || !self.summaries.is_empty()
        {
            return None;
        }

        let result = self.attempt(term.location, |this| {
            let first_check = this.checks.len();
            let mut values = Vec::new();
            term.each_child(|argument| {
                if matches!(argument.kind, TermKind::Lambda(..)) {
                    callee.operators.push(scope.original_operator(argument));
                } else {
                    values.push(this.value(argument, scope));
                }
            });

            let may_capture =
                matches!(term.kind, TermKind::Local(..)) || !callee.operators.is_empty();
            if may_capture && this.is_eager_call(term, scope) {
                this.check_operands(term, scope);
            }

            this.call_inductively(&callee, &values, first_check, &|this, values| match callee
                .scope(definition, values)
            {
                Some(inner) => this.value(&definition.body, &inner),
                None => this.reject_recursion("this operator argument"),
            })
        });
        result.ok()
    }

    /// Adds a gap if the guard `term`, whose reads of the next state start at `first_read`, is a recursive action. The
    /// evaluator takes all disjuncts of an action, but the checks of a recursion stop at the first true one.
    pub(in crate::encode) fn note_recursive_action(
        &mut self,
        term: &'p Term,
        scope: &Scope<'p>,
        first_read: usize,
    ) {
        let Some((definition, _)) = self.named_definition(term, scope) else {
            return;
        };

        let may_assign = |part: &Term| match self.current {
            Some(_) => matches!(
                part.kind,
                TermKind::Builtin(Builtin::Prime | Builtin::Unchanged, _)
            ),
            None => matches!(part.kind, TermKind::Variable(_)),
        };
        let is_action = self.next_reads.len() > first_read
            || [term, &definition.body]
                .into_iter()
                .flat_map(|root| reachable(&self.problem.spec.definitions, root))
                .any(may_assign);
        if is_action && !self.is_exhausted() {
            self.add_gap(&Rc::new(Unsupported {
                location: term.location,
                message: format!(
                    "cannot reason about the recursive action `{}`",
                    definition.name
                ),
                help: "if the call assigns nothing, write `… = TRUE` to make it an expression",
            }));
        }
    }

    /// Returns the arguments of the open recursive operators that were evaluated without a prime. TLA+ passes them by
    /// name, so their values do not apply under a prime or an `ENABLED`.
    pub(in crate::encode) fn evaluated_arguments(&self) -> Vec<&Symbolic> {
        let mut arguments = Vec::new();
        for pass in &self.recursions.open {
            let callee = pass.recursion.callee.as_ref();
            if callee
                .is_some_and(|callee| !callee.is_primed && !callee.definition.parameters.is_empty())
            {
                arguments.extend(&pass.recursion.parameters.values);
            }
        }
        arguments
    }

    /// Evaluates `f[key]` without the other entries. Returns `None` unless `f` names a recursive function.
    pub(in crate::encode) fn recursive_lookup(
        &mut self,
        operands: &'p [Term],
        scope: &Scope<'p>,
    ) -> Option<Symbolic> {
        let (definition, home) = self.named_definition(&operands[0], scope)?;
        let (binders, body) = as_function(definition)?;
        let callee = self.callee(definition, home);
        if !callee.traits.is_recursive
            || self.is_contract_ignored(&callee)
            || !self.summaries.is_empty()
        {
            return None;
        }

        if self.is_eager_call(&operands[0], scope) {
            self.check_operands(&operands[0], scope);
        }

        let mut keys = vec![self.value(&operands[1], scope)];
        if binders.len() > 1 {
            let (is_sequence, tuple) = self.cx.as_sequence(&keys[0]);
            let fits = is_sequence & tuple.length.equals(Formula::count(binders.len()));
            self.check(fits, "the key or field is in the domain");
            keys = (1..=binders.len())
                .map(|index| tuple.at(Formula::count(index)))
                .collect();
        }

        let entry = |this: &mut Self, keys: &[Symbolic], home: &Scope<'p>| {
            let is_key = this.are_keys(binders, keys, home);
            this.check(is_key, "the key or field is in the domain");

            let mut inner = home.clone();
            for (binder, key) in binders.iter().zip(keys) {
                inner = this.bind(binder, key, &inner);
            }
            this.value(body, &inner)
        };

        if !self.is_inductive(definition, &callee.home)
            && let Some((_, inner)) = self.unfold(&operands[0], scope)
        {
            return Some(entry(self, &keys, &inner));
        }
        if self.cx.bound.is_some() {
            return Some(Symbolic::default());
        }

        let first_check = self.checks.len();
        Some(
            self.call_inductively(&callee, &keys, first_check, &|this, keys| {
                entry(this, keys, &callee.home)
            }),
        )
    }

    /// Returns the formula that each key is in the set of its binder.
    pub(super) fn are_keys(
        &mut self,
        binders: &'p [Binder],
        keys: &[Symbolic],
        scope: &Scope<'p>,
    ) -> Formula {
        let pairs = binders.iter().zip(keys);
        Formula::all(pairs.map(|(binder, key)| self.membership(&binder.set, scope)(key)))
    }

    fn call_inductively(
        &mut self,
        callee: &Callee<'p>,
        arguments: &[Symbolic],
        first_check: usize,
        body: super::Body<'_, 'p>,
    ) -> Symbolic {
        let definition = callee.definition;
        if self
            .recursions
            .in_contract
            .iter()
            .any(|subject| ptr::eq(*subject, definition))
        {
            return self.cx.reject(
                format!(
                    "the specification of `{0}` uses `{0}` itself",
                    definition.name
                ),
                "state it in terms of the arguments and the result",
            );
        }

        let level = self.recursions.open.iter().position(|pass| {
            pass.recursion
                .callee
                .as_ref()
                .is_some_and(|open| open.is_same(callee))
        });
        match level {
            Some(level) => self.recur(level, arguments),
            None => self.apply_recursion(
                &definition.name,
                Some(callee.clone()),
                arguments,
                first_check,
                body,
            ),
        }
    }
}
