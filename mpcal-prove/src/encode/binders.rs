//! The terms that bind names to the elements of sets.

use std::rc::Rc;

use mpcal_eval::spec::{Binder, Builtin, Term, TermKind};

use super::Encoder;
use super::scope::{Binding, Scope};
use crate::smt::Formula;
use crate::symbolic::{Generator, Set, Symbolic};

pub(super) const HAS_CANDIDATE: &str = "an element satisfies the `CHOOSE`";

/// Returns `e` if the binder has the form `x \in {e}`, as the translation of `with (x = e)` has.
pub(super) fn only_element(binder: &Binder) -> Option<&Term> {
    let TermKind::Builtin(Builtin::Set, elements) = &binder.set.kind else {
        return None;
    };
    elements.first().filter(|_| elements.len() == 1)
}

impl<'p> Encoder<'p> {
    /// Returns `scope` with the names of `binder` bound to `element` or to its components.
    pub(super) fn bind(
        &mut self,
        binder: &Binder,
        element: &Symbolic,
        scope: &Scope<'p>,
    ) -> Scope<'p> {
        if !binder.is_tuple {
            return scope.with_value(binder.names[0], element);
        }

        let (is_sequence, tuple) = self.cx.as_sequence(element);
        let fits = is_sequence & tuple.length.equals(Formula::count(binder.names.len()));
        self.check(fits, "the element is a tuple of the right length");

        let components = (1..).map(|index| Binding::Value(tuple.at(Formula::int(index))));
        scope.with(binder.names.iter().copied().zip(components))
    }

    fn domains(&mut self, binders: &'p [Binder], scope: &Scope<'p>) -> Vec<(&'p Binder, Set)> {
        let mut domains = Vec::new();
        for binder in binders {
            let set = self.set(&binder.set, scope);
            domains.push((binder, self.cx.compact(set)));
        }
        domains
    }

    /// Returns the formula that `body` has the value `expected` for all values of the binders.
    pub(super) fn quantify(
        &mut self,
        binders: &'p [Binder],
        body: &'p Term,
        expected: bool,
        scope: &Scope<'p>,
    ) -> Formula {
        let domains = self.domains(binders, scope);

        let start = self.checks.len();
        let holds = self.quantify_over(&domains, body, expected, scope);
        self.classify_quantified(start, holds);
        holds
    }

    fn quantify_over(
        &mut self,
        domains: &[(&Binder, Set)],
        body: &'p Term,
        expected: bool,
        scope: &Scope<'p>,
    ) -> Formula {
        let Some(((binder, set), rest)) = domains.split_first().filter(|_| !self.is_exhausted())
        else {
            return self.truth(body, scope).equals(expected.into());
        };

        // The evaluator may take the elements in another order, so each needs its checks.
        let mut results = Vec::new();
        for generator in set.open() {
            results.push(generator.all(self.for_element(&generator, |this| {
                let inner = this.bind(binder, &generator.element, scope);
                this.quantify_over(rest, body, expected, &inner)
            })));
        }
        Formula::all(results)
    }

    /// Adds checks that together say that `term` evaluates to `TRUE`. All conjuncts must hold, so the checks of one
    /// need not depend on those before it.
    pub(super) fn demand(&mut self, term: &'p Term, scope: &Scope<'p>) {
        self.work += 1;
        let (resolved, inner) = self.resolve(term, scope);

        match (!self.is_exhausted()).then_some(&resolved.kind) {
            Some(TermKind::Builtin(Builtin::And, operands)) => {
                operands
                    .iter()
                    .for_each(|operand| self.demand(operand, &inner));
            }
            Some(TermKind::Builtin(Builtin::Implies, operands)) => {
                let premise = self.truth(&operands[0], &inner);
                if !premise.is_false() {
                    self.given(&[], premise, |this| this.demand(&operands[1], &inner));
                }
            }
            Some(TermKind::ForAll(binders, body)) => {
                let domains = self.domains(binders, &inner);
                self.demand_over(&domains, body, &inner);
            }
            Some(_) | None => {
                let truth = self.truth(term, scope);
                let outer = self.cx.location.replace(term.location);
                self.check(truth, "the formula holds");
                self.cx.location.set(outer);
            }
        }
    }

    fn demand_over(&mut self, domains: &[(&Binder, Set)], body: &'p Term, scope: &Scope<'p>) {
        let Some(((binder, set), rest)) = domains.split_first().filter(|_| !self.is_exhausted())
        else {
            return self.demand(body, scope);
        };

        for generator in set.open() {
            self.for_element(&generator, |this| {
                let inner = this.bind(binder, &generator.element, scope);
                this.demand_over(rest, body, &inner);
            });
        }
    }

    /// Returns the binder's set, its elements that satisfy `body`, and the value of `body` for each open generator.
    pub(super) fn filter(
        &mut self,
        binder: &'p Binder,
        body: &'p Term,
        scope: &Scope<'p>,
    ) -> (Set, Set, Vec<(Generator, Formula)>) {
        let cx = Rc::clone(&self.cx);
        let set = cx.compact(self.set(&binder.set, scope));
        let mut tests = Vec::new();
        let subset = cx.filter(&set, |generator| {
            let test = self.for_element(generator, |this| {
                let inner = this.bind(binder, &generator.element, scope);
                this.truth(body, &inner)
            });
            tests.push((generator.clone(), test));
            test
        });
        (set, subset, tests)
    }

    pub(super) fn choose(
        &mut self,
        binder: &'p Binder,
        body: &'p Term,
        scope: &Scope<'p>,
    ) -> Symbolic {
        let (set, candidates, tests) = self.filter(binder, body, scope);
        let has_candidate = self.cx.has_candidate(&set, &candidates);
        let has_extreme = set
            .is_finite
            .then(|| self.cx.has_extreme(&tests, has_candidate))
            .flatten();
        self.check(has_extreme.unwrap_or(has_candidate), HAS_CANDIDATE);
        self.cx.choose(&candidates, has_extreme)
    }

    pub(super) fn image(
        &mut self,
        binders: &'p [Binder],
        body: &'p Term,
        scope: &Scope<'p>,
    ) -> Set {
        let domains = self.domains(binders, scope);
        self.image_over(&domains, body, scope)
    }

    fn image_over(&mut self, domains: &[(&Binder, Set)], body: &'p Term, scope: &Scope<'p>) -> Set {
        let cx = Rc::clone(&self.cx);
        let Some(((binder, set), rest)) = domains.split_first().filter(|_| !self.is_exhausted())
        else {
            return cx.enumeration([self.value(body, scope)]);
        };

        cx.flat_map(set, |generator| {
            self.for_element(generator, |this| {
                let inner = this.bind(binder, &generator.element, scope);
                this.image_over(rest, body, &inner)
            })
        })
    }

    /// Evaluates `[x \in S |-> body]`.
    pub(super) fn tabulate(
        &mut self,
        binders: &'p [Binder],
        body: &'p Term,
        scope: &Scope<'p>,
    ) -> Symbolic {
        let cx = Rc::clone(&self.cx);
        let mut sets: Vec<_> = self
            .domains(binders, scope)
            .into_iter()
            .map(|(_, set)| set)
            .collect();
        let domain = if sets.len() == 1 {
            sets.remove(0)
        } else {
            cx.product(sets, Symbolic::tuple)
        };

        let result = |this: &mut Self, key: &Symbolic| {
            let mut inner = scope.clone();
            for (binder, index) in binders.iter().zip(1..) {
                let element = match binders {
                    [_] => key.clone(),
                    _ => cx.as_sequence(key).1.at(Formula::int(index)),
                };
                inner = this.bind(binder, &element, &inner);
            }
            this.value(body, &inner)
        };

        let mut entries = Vec::new();
        let function = cx.function(domain.clone(), |variables, key| {
            self.given(variables, cx.contains(&domain, key), |this| {
                this.lazily(|this| {
                    let start = this.checks.len();
                    let value = result(this, key);
                    entries.extend(this.checks_of_entry(start, variables, key));
                    this.defined_entry(value)
                })
            })
        });

        self.entry_checks = Some(entries.into());
        function.into()
    }
}
