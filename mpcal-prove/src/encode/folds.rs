//! The folds of the community modules. One that only adds to its accumulator is a sum, and any other is a recursion.

use std::rc::Rc;

use mpcal_eval::spec::Term;

use super::Encoder;
use super::scope::Scope;
use crate::smt::{Formula, Op, Sort};
use crate::symbolic::{Set, Symbolic};

/// The length of the longest interval with literal bounds whose fold is written out.
const MAX_UNROLLED: i128 = 8;

/// The evaluation of the next accumulator, from an element and the accumulator so far.
type Step<'s, 'p> = &'s dyn Fn(&mut Encoder<'p>, &Symbolic, &Symbolic) -> Symbolic;

/// Returns `result - accumulator`, with the subtraction inside the branches, where it may cancel.
fn increment(result: Formula, accumulator: Formula) -> Formula {
    let node = result.node();
    let (Op::If, &[condition, then, otherwise]) = (&node.op, &node.operands[..]) else {
        return result - accumulator;
    };
    condition.select(
        increment(then, accumulator),
        increment(otherwise, accumulator),
    )
}

impl<'p> Encoder<'p> {
    /// Evaluates the native operator `name`, or returns `None` if it is not a supported fold.
    pub(super) fn fold(
        &mut self,
        name: &'static str,
        operands: &'p [Term],
        scope: &Scope<'p>,
    ) -> Option<Symbolic> {
        let cx = Rc::clone(&self.cx);
        let combine = |this: &mut Self, left: &Symbolic, right: &Symbolic| {
            this.call_operator(&operands[0], &[left, right], scope)
        };

        self.check_fold_captures(name, operands, scope);
        Some(match name {
            "SumSet" => {
                let set = self.set(&operands[0], scope);
                let are_integers = set.all(|element| cx.scalar(element, Sort::Int).0);
                self.check(are_integers, "the operand is a set of integers");
                cx.sum(&set, |generator| cx.scalar(&generator.element, Sort::Int).1)
                    .into()
            }
            "FoldSet" => {
                let base = self.value(&operands[1], scope);
                let set = self.set(&operands[2], scope);
                self.fold_set(name, &set, &base, &combine)
            }
            "FoldFunction" | "FoldSeq" | "FoldFunctionOnSet" => {
                let base = self.value(&operands[1], scope);
                let function = self.function(&operands[2], scope);
                let keys = match operands.get(3) {
                    Some(keys) => self.set(keys, scope),
                    None => cx.domain(&function),
                };
                self.check(
                    cx.is_subset(&keys, &cx.domain(&function)),
                    "the key or field is in the domain",
                );
                self.fold_set(name, &keys, &base, &|this, key, sum| {
                    combine(this, &cx.apply(&function, key), sum)
                })
            }
            "FoldLeft" | "FoldLeftDomain" | "FoldRight" | "FoldRightDomain" => {
                self.fold_sequence(name, operands, scope)
            }
            "MapThenFoldSet" => self.map_then_fold(operands, scope),
            "FoldBag" => {
                let base = self.value(&operands[1], scope);
                let bag = self.proper_bag(&operands[2], scope);
                let copies = |element: &Symbolic| cx.copies(&bag, element);
                self.fold_as_sum(&cx.domain(&bag), &base, &copies, &|this, element, sum| {
                    combine(this, sum, element)
                })?
            }
            _ => return None,
        })
    }

    fn fold_sequence(
        &mut self,
        name: &'static str,
        operands: &'p [Term],
        scope: &Scope<'p>,
    ) -> Symbolic {
        let cx = Rc::clone(&self.cx);
        let is_left = name.starts_with("FoldLeft");
        let (base, sequence) = if is_left {
            (&operands[1], &operands[2])
        } else {
            (&operands[2], &operands[1])
        };
        let base = self.value(base, scope);
        let sequence = self.sequence(sequence, scope);
        let indices = cx.interval(Formula::int(1), sequence.length);

        let step = |this: &mut Self, index: &Symbolic, sum: &Symbolic| {
            let item = if name.ends_with("Domain") {
                index.clone()
            } else {
                sequence.at(cx.scalar(index, Sort::Int).1)
            };
            let arguments = if is_left { [sum, &item] } else { [&item, sum] };
            this.call_operator(&operands[0], &arguments, scope)
        };
        if is_left {
            return self.fold_set(name, &indices, &base, &step);
        }

        self.fold_as_sum(&indices, &base, &|_| Formula::int(1), &step)
            .unwrap_or_else(|| {
                self.fold_in_order(name, &indices, &base, &|this, rank, sum| {
                    let index = sequence.length.plus(1) - cx.scalar(rank, Sort::Int).1;
                    step(this, &index.into(), sum)
                })
            })
    }

    fn fold_set(
        &mut self,
        name: &'static str,
        set: &Set,
        base: &Symbolic,
        step: Step<'_, 'p>,
    ) -> Symbolic {
        self.fold_as_sum(set, base, &|_| Formula::int(1), step)
            .unwrap_or_else(|| self.fold_in_order(name, set, base, step))
    }

    /// Returns the fold over some `copies` of each element, or `None` unless each step just adds an integer.
    fn fold_as_sum(
        &mut self,
        set: &Set,
        base: &Symbolic,
        copies: &dyn Fn(&Symbolic) -> Formula,
        step: Step<'_, 'p>,
    ) -> Option<Symbolic> {
        let cx = Rc::clone(&self.cx);
        let as_integer =
            |value: &Symbolic| value.as_scalar().filter(|term| term.sort() == Sort::Int);
        let base = as_integer(base)?;

        let first_check = self.checks.len();
        let accumulator = Formula::fresh(Sort::Int);
        let mut is_additive = true;
        let total = cx.sum(set, |generator| {
            let result = self.for_element(generator, |this| {
                step(this, &generator.element, &accumulator.into())
            });
            let summand =
                as_integer(&result).map_or(accumulator, |result| increment(result, accumulator));
            is_additive &= !summand.mentions(accumulator);
            copies(&generator.element) * summand
        });

        let checks = &self.checks[first_check..];
        if is_additive
            && !checks
                .iter()
                .any(|check| check.condition.mentions(accumulator))
        {
            return Some((base + total).into());
        }
        self.checks.truncate(first_check);
        None
    }

    /// Folds `set` in ascending order.
    fn fold_in_order(
        &mut self,
        name: &'static str,
        set: &Set,
        base: &Symbolic,
        step: Step<'_, 'p>,
    ) -> Symbolic {
        let cx = Rc::clone(&self.cx);
        cx.require_finite(set);

        // A bounded encoding may get the order wrong, because the evaluator confirms its counterexamples.
        if set.is_explicit() && (cx.bound.is_some() || set.generators.len() < 2) {
            return cx
                .distinct(set)
                .iter()
                .fold(base.clone(), |sum, generator| {
                    self.step_if(generator.condition, &sum, |this| {
                        step(this, &generator.element, &sum)
                    })
                });
        }

        let Some((low, high)) = set.bounds else {
            return self.fixed_point(name, set.clone().into(), |this, level, rest| {
                let (_, rest) = cx.as_set(rest);
                this.step_if(rest.is_inhabited(), base, |this| {
                    let last = cx.last(&rest);
                    let sum = this.recur(level, &[cx.without(&rest, &last).into()]);
                    step(this, &last, &sum)
                })
            });
        };

        if let Some(span) = (high - low).as_int().filter(|span| *span < MAX_UNROLLED) {
            return (0..=span).fold(base.clone(), |sum, offset| {
                step(self, &low.plus(offset).into(), &sum)
            });
        }
        self.fixed_point(name, high.into(), |this, level, last| {
            let (_, index) = cx.scalar(last, Sort::Int);
            this.step_if(low.at_most(index), base, |this| {
                let sum = this.recur(level, &[index.plus(-1).into()]);
                step(this, last, &sum)
            })
        })
    }

    fn map_then_fold(&mut self, operands: &'p [Term], scope: &Scope<'p>) -> Symbolic {
        const NAME: &str = "MapThenFoldSet";

        let cx = Rc::clone(&self.cx);
        let base = self.value(&operands[1], scope);
        let set = self.set(&operands[4], scope);
        let step = |this: &mut Self, element: &Symbolic, sum: &Symbolic| {
            let image = this.call_operator(&operands[2], &[element], scope);
            this.call_operator(&operands[0], &[&image, sum], scope)
        };
        if cx.bound.is_some() {
            return self.fold_in_order(NAME, &set, &base, &step);
        }

        cx.require_finite(&set);
        let result = self.fixed_point(NAME, set.clone().into(), |this, level, remaining| {
            let (_, rest) = cx.as_set(remaining);
            this.step_if(rest.is_inhabited(), &base, |this| {
                let next = this.call_operator(&operands[3], &[remaining], scope);
                this.check(
                    cx.contains(&rest, &next),
                    "the fold picks an element of the remaining set",
                );
                let sum = this.recur(level, &[cx.without(&rest, &next).into()]);
                step(this, &next, &sum)
            })
        });

        // A sum has more useful axioms, but still needs the recursion's checks of the picks.
        self.fold_as_sum(&set, &base, &|_| Formula::int(1), &step)
            .unwrap_or(result)
    }

    /// Evaluates `IF condition THEN step ELSE otherwise`.
    fn step_if(
        &mut self,
        condition: Formula,
        otherwise: &Symbolic,
        step: impl FnOnce(&mut Self) -> Symbolic,
    ) -> Symbolic {
        if condition.is_false() {
            return otherwise.clone();
        }
        let value = self.given(&[], condition, step);
        self.cx.merge(condition, &value, otherwise)
    }
}
