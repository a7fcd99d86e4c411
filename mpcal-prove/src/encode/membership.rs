//! Membership in the sets of a type invariant, which is tested without representing the set.

use std::rc::Rc;

use mpcal_eval::spec::{Builtin, Term, TermKind};

use super::Encoder;
use super::scope::Scope;
use crate::smt::Formula;
use crate::symbolic::{Set, Symbolic};

/// A test for membership in a set whose operands have been evaluated.
type Test = Box<dyn Fn(&Symbolic) -> Formula>;

impl<'p> Encoder<'p> {
    /// Returns the test for membership in the set `term`.
    pub(super) fn membership(&mut self, term: &'p Term, scope: &Scope<'p>) -> Test {
        let (resolved, inner) = self.resolve(term, scope);
        self.work += 1;
        if let Some(test) = (!self.is_exhausted())
            .then(|| self.structural_test(resolved, &inner))
            .flatten()
        {
            return test;
        }

        let cx = Rc::clone(&self.cx);
        let set = self.set(term, scope);
        Box::new(move |value| cx.contains(&set, value))
    }

    fn structural_test(&mut self, term: &'p Term, scope: &Scope<'p>) -> Option<Test> {
        if let TermKind::RecordSet(fields) = &term.kind {
            return Some(
                self.entry_test(
                    fields
                        .iter()
                        .map(|(name, set)| (Symbolic::string(name), set)),
                    scope,
                ),
            );
        }
        let TermKind::Builtin(operator, operands) = &term.kind else {
            return None;
        };

        let cx = Rc::clone(&self.cx);
        let operator = *operator;
        let test: Test = if operator == Builtin::Product {
            self.entry_test(
                (1..).map(|index| Formula::int(index).into()).zip(operands),
                scope,
            )
        } else if operator == Builtin::PowerSet {
            let test = self.membership(&operands[0], scope);
            Box::new(move |value| {
                let (is_set, set) = cx.as_set(value);
                is_set & set.all(&test)
            })
        } else if operator == Builtin::Sequences {
            let test = self.membership(&operands[0], scope);
            Box::new(move |value| {
                let (is_sequence, sequence) = cx.as_sequence(value);
                let (_, function) = cx.as_function(value);
                let indices = cx.interval(Formula::int(1), sequence.length);
                is_sequence & indices.all(|index| test(&cx.apply(&function, index)))
            })
        } else if operator == Builtin::FunctionSet {
            let domain = self.set(&operands[0], scope);
            let test = self.membership(&operands[1], scope);
            let has_domain = self.domain_test(domain.clone());
            Box::new(move |value| {
                let (_, function) = cx.as_function(value);
                has_domain(value) & domain.all(|key| test(&cx.apply(&function, key)))
            })
        } else if matches!(
            operator,
            Builtin::Union | Builtin::Intersection | Builtin::Difference
        ) {
            let first = self.membership(&operands[0], scope);
            let second = self.lazily(|this| this.membership(&operands[1], scope));
            Box::new(move |value| {
                if operator == Builtin::Union {
                    return first(value) | second(value);
                }
                first(value) & second(value).equals((operator == Builtin::Intersection).into())
            })
        } else {
            return None;
        };
        Some(test)
    }

    fn domain_test(&self, domain: Set) -> Test {
        let cx = Rc::clone(&self.cx);
        Box::new(move |value| {
            let (is_function, function) = cx.as_function(value);
            is_function & cx.equal_sets(&cx.domain(&function), &domain)
        })
    }

    /// Returns the test for the functions that map exactly the given keys, each into its set.
    fn entry_test(
        &mut self,
        entries: impl Iterator<Item = (Symbolic, &'p Term)>,
        scope: &Scope<'p>,
    ) -> Test {
        let cx = Rc::clone(&self.cx);
        let entries: Vec<_> = entries
            .map(|(key, set)| (key, self.membership(set, scope)))
            .collect();
        let has_domain =
            self.domain_test(cx.enumeration(entries.iter().map(|(key, _)| key.clone())));

        Box::new(move |value| {
            let (_, function) = cx.as_function(value);
            has_domain(value)
                & Formula::all(
                    entries
                        .iter()
                        .map(|(key, test)| test(&cx.apply(&function, key))),
                )
        })
    }
}
