//! The operators of TLA+ itself and of the module `Integers`.

use std::ops::{Add, Mul, Sub};
use std::rc::Rc;

use mpcal_eval::spec::{Builtin, Term};

use super::Encoder;
use super::scope::Scope;
use crate::smt::{Formula, Sort};
use crate::symbolic::{Set, Symbolic};

/// The largest exponent of a power.
const MAX_EXPONENT: i128 = 64;

impl<'p> Encoder<'p> {
    pub(super) fn builtin(
        &mut self,
        operator: Builtin,
        operands: &'p [Term],
        scope: &Scope<'p>,
    ) -> Symbolic {
        let cx = Rc::clone(&self.cx);
        match operator {
            Builtin::And => self.junction(operands, |_| true, scope).into(),
            Builtin::Or => (!self.junction(operands, |_| false, scope)).into(),
            Builtin::Implies => (!self.junction(operands, |index| index == 0, scope)).into(),
            Builtin::Not => (!self.truth(&operands[0], scope)).into(),
            Builtin::Equivalent => self
                .truth(&operands[0], scope)
                .equals(self.truth(&operands[1], scope))
                .into(),
            Builtin::If => {
                self.conditional([(&operands[0], &operands[1])], Some(&operands[2]), scope)
            }
            Builtin::Equal => self.equality(operands, scope).into(),
            Builtin::NotEqual => (!self.equality(operands, scope)).into(),

            Builtin::In | Builtin::NotIn => {
                let value = self.value(&operands[0], scope);
                let is_member = self.membership(&operands[1], scope)(&value);
                is_member.equals((operator == Builtin::In).into()).into()
            }
            Builtin::SubsetOrEqual => self
                .set(&operands[0], scope)
                .all(self.membership(&operands[1], scope))
                .into(),
            Builtin::Set => cx.enumeration(self.values(operands, scope)).into(),
            Builtin::Union => cx
                .union(self.set(&operands[0], scope), self.set(&operands[1], scope))
                .into(),
            Builtin::Intersection => self.intersection(operands, scope).into(),
            Builtin::Difference => {
                let set = self.set(&operands[0], scope);
                let is_removed = self.membership(&operands[1], scope);
                cx.filter(&set, |generator| !is_removed(&generator.element))
                    .into()
            }
            Builtin::BigUnion => {
                let sets = self.set(&operands[0], scope);
                cx.flat_map(&sets, |generator| {
                    self.for_element(generator, |this| this.expect_set(&generator.element))
                })
                .into()
            }
            Builtin::PowerSet => cx.power_set(&self.set(&operands[0], scope)).into(),
            Builtin::Product => {
                let factors = operands
                    .iter()
                    .map(|operand| self.set(operand, scope))
                    .collect();
                cx.product(factors, Symbolic::tuple).into()
            }
            Builtin::FunctionSet => cx
                .function_set(
                    &self.set(&operands[0], scope),
                    &self.set(&operands[1], scope),
                )
                .into(),
            Builtin::Sequences => cx.sequence_set(&self.set(&operands[0], scope)).into(),
            Builtin::Booleans => cx
                .enumeration([false, true].map(|truth| Formula::from(truth).into()))
                .into(),
            Builtin::Strings => cx.scalars(Sort::Str, |_| true.into()).into(),
            Builtin::Naturals => cx
                .scalars(Sort::Int, |number| Formula::int(0).at_most(number))
                .into(),
            Builtin::Integers => cx.scalars(Sort::Int, |_| true.into()).into(),
            Builtin::Interval => {
                let [low, high] = self.integers(operands, scope);
                let interval = cx.interval(low, high).into();
                if high.as_int().is_none() {
                    cx.note_universe(&interval);
                }
                interval
            }
            // `cardinality` rejects a set that is not finite by construction, so finiteness needs no check.
            Builtin::Cardinality => cx.cardinality(&self.set(&operands[0], scope)).into(),

            Builtin::Tuple => Symbolic::tuple(self.values(operands, scope)),
            Builtin::Apply => {
                if let Some(value) = self.recursive_lookup(operands, scope) {
                    return value;
                }

                let function = self.function(&operands[0], scope);
                // Evaluating the key would overwrite these.
                let entries = self.entry_checks.take().unwrap_or_default();
                let key = self.value(&operands[1], scope);
                self.check(
                    cx.has_key(&function, &key),
                    "the key or field is in the domain",
                );
                self.check_entry(&entries, &key);
                cx.apply(&function, &key)
            }
            Builtin::Domain => cx.domain(&self.function(&operands[0], scope)).into(),
            Builtin::Length => self.sequence(&operands[0], scope).length.into(),

            Builtin::Add => self.arithmetic(operands, scope, Add::add),
            Builtin::Subtract => self.arithmetic(operands, scope, Sub::sub),
            Builtin::Multiply => self.arithmetic(operands, scope, Mul::mul),
            Builtin::Negate => (Formula::int(0) - self.integer(&operands[0], scope)).into(),
            Builtin::Divide => self.quotient(operands, scope).into(),
            Builtin::Modulo => self.remainder(operands, scope).into(),
            Builtin::Power => self.power(operands, scope),
            Builtin::Less => self.comparison(operands, scope, Formula::less_than),
            Builtin::LessOrEqual => self.comparison(operands, scope, Formula::at_most),
            Builtin::Greater => {
                self.comparison(operands, scope, |left, right| right.less_than(left))
            }
            Builtin::GreaterOrEqual => {
                self.comparison(operands, scope, |left, right| right.at_most(left))
            }

            Builtin::Prime => self.primed(&operands[0], scope),
            Builtin::Unchanged if self.is_in_action => {
                self.is_unchanged(&operands[0], scope).into()
            }
            Builtin::Unchanged => self.stutters(&operands[0], scope).into(),
            Builtin::ActionOrStutter if !self.is_in_action => {
                self.subscripted(operands, true, scope).into()
            }
            Builtin::ActionAndChange if !self.is_in_action => {
                self.subscripted(operands, false, scope).into()
            }
            Builtin::Assert => {
                let condition = self.truth(&operands[0], scope);

                // The evaluator computes the message even if the condition holds, so its checks are needed although its
                // value is not. It forces the message only on a failure.
                self.lazily(|this| this.value(&operands[1], scope));
                self.check(condition, "the assertion holds");
                condition.into()
            }
            Builtin::WithCounter(_) | Builtin::WithDifference(_) | Builtin::LibraryCall => {
                self.value(&operands[0], scope)
            }
            Builtin::Native(_) => self.native(operator, operands, scope),

            Builtin::Enabled => self.enabled(operands, scope),
            Builtin::Compose
            | Builtin::ActionOrStutter
            | Builtin::ActionAndChange
            | Builtin::WeakFairness
            | Builtin::StrongFairness
            | Builtin::Always
            | Builtin::Eventually
            | Builtin::LeadsTo => cx.reject(
                "cannot reason about this action or temporal operator",
                "write the action with conjunctions and disjunctions",
            ),
        }
    }

    /// Returns the formula that each operand has its `expected` value. Evaluation stops at the first that does not.
    fn junction(
        &mut self,
        operands: &'p [Term],
        expected: impl Fn(usize) -> bool,
        scope: &Scope<'p>,
    ) -> Formula {
        let mut all = Formula::from(true);
        for (index, operand) in operands.iter().enumerate() {
            if all.is_false() || self.cx.rejection.borrow().is_some() {
                break;
            }
            let truth = self.given(&[], all, |this| this.truth(operand, scope));
            all = all & truth.equals(expected(index).into());
        }
        all
    }

    fn equality(&mut self, operands: &'p [Term], scope: &Scope<'p>) -> Formula {
        let start = self.checks.len();
        let left = self.value(&operands[0], scope);
        let right = self.value(&operands[1], scope);
        self.classify_compared(start, [&left, &right]);
        self.check(
            self.cx.are_comparable(&left, &right),
            "the operands can be compared",
        );

        match left.as_scalar().zip(right.as_scalar()) {
            Some((left, right)) if left.sort() == right.sort() => self
                .cx
                .clamp_size(left, right)
                .equals(self.cx.clamp_size(right, left)),
            Some(_) | None => self.cx.equal(&left, &right),
        }
    }

    pub(super) fn is_unchanged(&mut self, term: &'p Term, scope: &Scope<'p>) -> Formula {
        let before = self.value(term, scope);
        let after = self.primed(term, scope);
        self.cx.equal(&before, &after)
    }

    fn intersection(&mut self, operands: &'p [Term], scope: &Scope<'p>) -> Set {
        let mut sets = [0, 1].map(|index| self.set(&operands[index], scope));

        // A filter inherits the finiteness of its set, so filter the finite operand if there is one.
        sets.sort_by_key(|set| (!set.is_finite, !set.is_explicit()));
        self.cx.filter(&sets[0], |generator| {
            self.cx.contains(&sets[1], &generator.element)
        })
    }

    pub(super) fn integers(&mut self, operands: &'p [Term], scope: &Scope<'p>) -> [Formula; 2] {
        [0, 1].map(|index| self.integer(&operands[index], scope))
    }

    fn arithmetic(
        &mut self,
        operands: &'p [Term],
        scope: &Scope<'p>,
        combine: fn(Formula, Formula) -> Formula,
    ) -> Symbolic {
        let [left, right] = self.integers(operands, scope);
        combine(left, right).into()
    }

    fn comparison(
        &mut self,
        operands: &'p [Term],
        scope: &Scope<'p>,
        compare: fn(Formula, Formula) -> Formula,
    ) -> Symbolic {
        let [left, right] = self.integers(operands, scope);
        compare(
            self.cx.clamp_size(left, right),
            self.cx.clamp_size(right, left),
        )
        .into()
    }

    /// Evaluates `\div`, which rounds down.
    fn quotient(&mut self, operands: &'p [Term], scope: &Scope<'p>) -> Formula {
        let [dividend, divisor] = self.integers(operands, scope);
        let zero = Formula::int(0);
        self.check(!divisor.equals(zero), "the divisor is not 0");

        // SMT-LIB's division rounds down only for a positive divisor.
        let negated = (zero - dividend).quotient(zero - divisor);
        let general = zero
            .less_than(divisor)
            .select(dividend.quotient(divisor), negated);
        if divisor.as_int().is_some() {
            return general;
        }
        dividend
            .between(zero, divisor.plus(-1))
            .select(zero, general)
    }

    fn remainder(&mut self, operands: &'p [Term], scope: &Scope<'p>) -> Formula {
        let [dividend, divisor] = self.integers(operands, scope);
        let zero = Formula::int(0);
        self.check(zero.less_than(divisor), "the divisor is positive");

        // A symbolic divisor makes the term nonlinear, but the neighbours in a ring have linear cases.
        let mut result = dividend.remainder(divisor);
        if divisor.as_int().is_none() {
            for candidate in [dividend + divisor, dividend - divisor, dividend] {
                result = candidate
                    .between(zero, divisor.plus(-1))
                    .select(candidate, result);
            }
        }
        result
    }

    fn power(&mut self, operands: &'p [Term], scope: &Scope<'p>) -> Symbolic {
        let [base, exponent] = self.integers(operands, scope);
        let Some(exponent @ 0..=MAX_EXPONENT) = exponent.as_int() else {
            return self.cx.reject(
                "the exponent is not a small number",
                "pin the constants that it depends on",
            );
        };

        if exponent == 0 {
            self.check(!base.equals(Formula::int(0)), "the power is not `0^0`");
        }
        (0..exponent)
            .fold(Formula::int(1), |product, _| product * base)
            .into()
    }
}
