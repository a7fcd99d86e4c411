//! Evaluation of `x \in S` over dynamic values.
//!
//! Sets such as `Nat`, `Seq(S)` and `[S -> T]` are infinite or too large to enumerate. As in TLC, membership in them is
//! decided from the structure of the set's expression.

use mpcal_values::operators as rt;
use mpcal_values::{EvalError, Value};

use super::environment::BoundValue;
use super::expression::{from_runtime, index, Eval, EvalContext};
use crate::base::operators::Op;
use crate::ir::resolved::{Binding, Expr, ExprKind};

impl<'r> EvalContext<'r> {
    /// Evaluates `x \in set`, if possible without computing the set, which may be huge or infinite. For example,
    /// `x \in SUBSET S` is decided by testing each element of `x` against `S`.
    pub(super) fn membership(&self, x: &Value, set: &'r Expr) -> Eval<bool> {
        let test = |set: &'r Expr| move |x: &Value| self.membership(x, set).map_err(EvalError::from);
        if matches!(x, Value::Model(_)) {
            self.watch_model_value(x, set);
        }
        if let Some(parts) = self.operands(set) {
            // TLC evaluates all operands of the set, even those that the test does not need, so their errors count.
            parts.into_iter().try_for_each(|part| self.check_operands(part))?;
        }
        from_runtime(match &set.kind {
            ExprKind::Builtin(op, args) => match op.id {
                Op::Seq => rt::in_seq(x, &test(&args[0])),
                Op::PowerSet => rt::in_power_set(x, &test(&args[0])),
                Op::Union => rt::in_either(|| test(&args[0])(x), || test(&args[1])(x)),
                Op::Difference if self.is_symbolic(set) => {
                    test(&args[0])(x).and_then(|is_in| Ok(is_in && !test(&args[1])(x)?))
                }
                Op::Intersection if self.is_symbolic(set) => {
                    test(&args[0])(x).and_then(|is_in| Ok(is_in && test(&args[1])(x)?))
                }
                Op::Product => {
                    let tests: Vec<_> = args.iter().map(test).collect();
                    let tests: Vec<&dyn Fn(&Value) -> _> = tests.iter().map(|t| t as _).collect();
                    rt::in_product(x, &tests)
                }
                Op::Domain => {
                    let function = self.eval(&args[0])?;
                    let is_in = rt::in_domain(x, &function);
                    if let (Ok(false), Value::Function(function)) = (&is_in, &function) {
                        self.watch_absence(set.span, x, function.keys());
                    }
                    is_in
                }
                Op::Range if matches!(x, Value::Int(_)) => match (self.eval(&args[0])?, x, self.eval(&args[1])?) {
                    (Value::Int(low), Value::Int(x), Value::Int(high)) => Ok((low..=high).contains(x)),
                    _ => return self.in_enumerated(x, set),
                },
                Op::Nat => rt::is_nat(x),
                Op::Int => rt::is_int(x),
                Op::String => rt::is_string(x),
                Op::Boolean => rt::is_bool(x),
                _ => return self.in_enumerated(x, set),
            },
            ExprKind::Filter(binding, predicate) if self.is_large(set) => return self.in_filter(x, binding, predicate),
            ExprKind::Let(definitions, body) if self.is_large(set) => {
                return self.with_definitions(definitions, || self.membership(x, body))
            }
            ExprKind::Call(id, args) if self.is_large(set) => {
                let definition = &self.program.model.operators[id.index()];
                return self.with_arguments(&definition.parameters, args, || self.membership(x, &definition.body));
            }
            ExprKind::FunctionSet(domain, range) => rt::in_function_set(x, &self.set(domain)?, &test(range)),
            ExprKind::RecordSet(fields) => {
                let own = if let Value::Function(record) = x { record.len() } else { fields.len() };
                for (name, set) in fields.iter().filter(|_| own == fields.len()) {
                    let Some(value) = self.field_of(x, name)? else { return Ok(false) };
                    if !self.membership(&value, set)? {
                        return Ok(false);
                    }
                }
                Ok(own == fields.len())
            }
            _ => return self.in_enumerated(x, set),
        })
    }

    fn in_enumerated(&self, x: &Value, set: &'r Expr) -> Eval<bool> {
        let elements = self.set(set)?;
        let is_in = from_runtime(rt::member(x, &elements))?;
        if !is_in {
            self.watch_absence(set.span, x, elements.iter());
        }
        Ok(is_in)
    }

    /// Returns the field `name` of the value `x`, for testing if `x` is in a set of records. Returns `None` if `x`
    /// lacks the field. As in TLC, it is an error if `x` is neither a record nor a model value.
    fn field_of(&self, x: &Value, name: &str) -> Eval<Option<Value>> {
        match x {
            Value::Function(record) => Ok(record.get(&Value::Str(name.into())).cloned()),
            Value::Model(_) => Ok(None),
            Value::Seq(s) if s.is_empty() => Ok(None),
            other => {
                Err(format!("{other} is not a record, so TLC cannot test whether it is in a set of records").into())
            }
        }
    }

    /// Evaluates the operands of the set expression `set`, only to report their errors. TLC evaluates every operand,
    /// even if a membership test does not need it. Operands that may be infinite or very large are skipped.
    fn check_operands(&self, set: &'r Expr) -> Eval<()> {
        match self.operands(set) {
            Some(parts) => parts.into_iter().try_for_each(|part| self.check_operands(part)),
            None if self.is_large(set) => Ok(()),
            None => self.eval(set).map(drop),
        }
    }

    /// Returns the sets from which the expression `set` is built, such as `S` and `T` for `[S -> T]`. Returns `None`
    /// unless `set` is a kind of expression for which membership is decided from those sets, without enumerating `set`
    /// itself.
    fn operands(&self, set: &'r Expr) -> Option<Vec<&'r Expr>> {
        match &set.kind {
            ExprKind::Builtin(op, args) => match op.id {
                Op::Seq | Op::PowerSet | Op::Union | Op::Product => true,
                Op::Difference => self.is_symbolic(&args[0]),
                Op::Intersection => args.iter().any(|arg| self.is_symbolic(arg)),
                _ => false,
            }
            .then(|| args.iter().collect()),
            ExprKind::FunctionSet(domain, range) => Some(vec![domain, range]),
            ExprKind::RecordSet(fields) => Some(fields.iter().map(|(_, set)| set).collect()),
            _ => None,
        }
    }

    /// Returns `true` if membership in `set` is decided without enumerating it.
    pub(super) fn is_symbolic(&self, set: &'r Expr) -> bool {
        self.is_large(set) || self.operands(set).is_some()
    }

    fn is_large(&self, set: &Expr) -> bool {
        is_large(set, &self.program.large)
    }

    /// Evaluates `x \in {y \in S : P}` as `x \in S /\ P(x)`.
    fn in_filter(&self, x: &Value, binding: &'r Binding, predicate: &'r Expr) -> Eval<bool> {
        let part = |n| if binding.tuple { index(x, &Value::Int(n)) } else { Ok(x.clone()) };
        let names = (1..).zip(&binding.names).map(|(n, name)| (*name, BoundValue::Value(part(n))));
        Ok(self.membership(x, &binding.set)? && self.with_all(names.collect(), || self.truth(predicate))?)
    }
}

/// Returns `true` if the set expression `set` may be too large to enumerate. It may be infinite, like `Nat`, or much
/// larger than its operands, like `SUBSET S`.
///
/// `set` may call user-defined operators. `operators[i]` gives the precomputed answer for the body of operator `i`.
pub(super) fn is_large(set: &Expr, operators: &[bool]) -> bool {
    match &set.kind {
        ExprKind::Builtin(op, args) => match op.id {
            Op::Nat | Op::Int | Op::String | Op::Seq | Op::PowerSet | Op::Product => true,
            Op::Union | Op::Intersection => args.iter().any(|arg| is_large(arg, operators)),
            Op::Difference => is_large(&args[0], operators),
            _ => false,
        },
        ExprKind::FunctionSet(..) | ExprKind::RecordSet(_) => true,
        ExprKind::Filter(binding, _) => is_large(&binding.set, operators),
        ExprKind::Let(_, body) => is_large(body, operators),
        ExprKind::Call(id, _) => operators[id.index()],
        _ => false,
    }
}
