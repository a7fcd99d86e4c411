//! The operators of the standard and community modules that the evaluator implements in Rust.

use std::rc::Rc;

use mpcal_eval::spec::{Builtin, Term};

use super::Encoder;
use super::scope::{Binding, Scope};
use crate::smt::{Formula, Sort};
use crate::symbolic::{Sequence, Symbolic};

const HELP: &str =
    "restate the property with sets, quantifiers or `Cardinality`, or check it with `verify`";

impl<'p> Encoder<'p> {
    pub(super) fn native(
        &mut self,
        operator: Builtin,
        operands: &'p [Term],
        scope: &Scope<'p>,
    ) -> Symbolic {
        let cx = Rc::clone(&self.cx);
        let one = Formula::int(1);
        match self.natives[&operator] {
            ("Sequences", "Head") => self.non_empty(&operands[0], scope).at(one),
            ("Sequences", "Tail") => {
                let sequence = self.non_empty(&operands[0], scope);
                sequence.slice(Formula::int(2), sequence.length)
            }
            ("Sequences", "Append") => {
                let sequence = self.sequence(&operands[0], scope);
                let last = Symbolic::tuple(self.values(&operands[1..], scope));
                cx.concatenate(&sequence, &cx.as_sequence(&last).1)
            }
            ("Sequences", "\\o") => cx.concatenate(
                &self.sequence(&operands[0], scope),
                &self.sequence(&operands[1], scope),
            ),
            ("Sequences", "SubSeq") => {
                let sequence = self.sequence(&operands[0], scope);
                let [first, last] = self.integers(&operands[1..], scope);
                let is_inside = one.at_most(first) & last.at_most(sequence.length);
                self.check(
                    first.at_most(last).implies(is_inside),
                    "the bounds of `SubSeq` are inside the sequence",
                );
                sequence.slice(first, last)
            }
            ("Sequences", "SelectSeq") => {
                let sequence = self.sequence(&operands[0], scope);
                let index = Formula::fresh(Sort::Int);
                let is_index = index.between(one, sequence.length);
                let test = self.given(&[index], is_index, |this| {
                    this.test(&operands[1], &sequence.at(index), scope)
                });
                cx.select_items(&sequence, index, test)
            }
            ("SequencesExt", "Contains") => {
                let sequence = self.sequence(&operands[0], scope);
                let (_, items) = cx.as_function(&sequence.slice(one, sequence.length));
                cx.contains(&cx.range(&items), &self.value(&operands[1], scope))
                    .into()
            }
            ("SequencesExt", "IsPrefix") => {
                let [prefix, whole] = [0, 1].map(|index| self.sequence(&operands[index], scope));
                let is_same = cx.equal(
                    &prefix.slice(one, prefix.length),
                    &whole.slice(one, prefix.length),
                );
                (prefix.length.at_most(whole.length) & is_same).into()
            }

            ("TLC", ":>") => cx.singleton_function(
                self.value(&operands[0], scope),
                self.value(&operands[1], scope),
            ),
            ("TLC", "@@") => cx
                .combine(
                    &self.function(&operands[0], scope),
                    &self.function(&operands[1], scope),
                )
                .into(),
            ("TLC", "Print" | "TLCEval") => self.values(operands, scope).pop().unwrap_or_default(),
            ("TLC", "PrintT") => {
                self.value(&operands[0], scope);
                Formula::from(true).into()
            }

            ("Functions", "Range") | ("SequencesExt", "ToSet") => {
                cx.range(&self.function(&operands[0], scope)).into()
            }
            ("Functions", "IsInjective") => {
                let function = self.function(&operands[0], scope);
                let domain = cx.domain(&function);
                let collide = |first: &Symbolic, second: &Symbolic| {
                    cx.equal(&cx.apply(&function, first), &cx.apply(&function, second))
                };
                domain
                    .all(|first| {
                        domain.all(|second| collide(first, second).implies(cx.equal(first, second)))
                    })
                    .into()
            }

            ("FiniteSets", "IsFiniteSet") => {
                cx.require_finite(&self.set(&operands[0], scope));
                Formula::from(true).into()
            }
            ("FiniteSetsExt", name @ ("Min" | "Max")) => {
                let set = self.set(&operands[0], scope);
                let are_integers = set.all(|element| cx.scalar(element, Sort::Int).0);
                self.check(
                    set.is_inhabited() & are_integers,
                    "the operand is a non-empty set of integers",
                );
                cx.extreme(&set, name == "Max").into()
            }
            ("FiniteSetsExt", "Quantify") => {
                let set = self.set(&operands[0], scope);
                let subset = cx.filter(&set, |generator| {
                    self.for_element(generator, |this| {
                        this.test(&operands[1], &generator.element, scope)
                    })
                });
                cx.cardinality(&subset).into()
            }

            (module, name) => {
                let first_check = self.checks.len();
                let value = self
                    .bag_operator(name, operands, scope)
                    .or_else(|| self.fold(name, operands, scope));
                self.never_assume(first_check);
                value.unwrap_or_else(|| {
                    cx.reject(
                        format!("cannot reason about `{name}` of the module `{module}`"),
                        HELP,
                    )
                })
            }
        }
    }

    fn non_empty(&mut self, term: &'p Term, scope: &Scope<'p>) -> Sequence {
        let sequence = self.sequence(term, scope);
        self.check(
            !sequence.length.equals(Formula::int(0)),
            "the sequence is not empty",
        );
        sequence
    }

    /// Applies the operator argument `predicate` to `value`.
    fn test(&mut self, predicate: &'p Term, value: &Symbolic, scope: &Scope<'p>) -> Formula {
        let result = self.call_operator(predicate, &[value], scope);
        self.expect_truth(&result)
    }

    /// Applies an operator argument to `values`.
    pub(super) fn call_operator(
        &mut self,
        operator: &'p Term,
        values: &[&Symbolic],
        scope: &Scope<'p>,
    ) -> Symbolic {
        let arguments = values.iter().map(|value| Binding::Value((*value).clone()));
        match self.apply_operator(operator, scope, arguments.collect()) {
            Some((body, inner)) => self.value(body, &inner),
            None => self.value(operator, scope),
        }
    }
}
