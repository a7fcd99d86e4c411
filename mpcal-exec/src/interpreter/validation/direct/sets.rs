//! The shortcut's sets: membership tests and ranges that build no set, and products that are small enough to build.

use std::cmp::Ordering;

use mpcal_compiler::base::operators::Op;
use mpcal_compiler::base::symbol::Symbol;
use mpcal_compiler::ir::resolved::{Binding, Expr, ExprKind};
use mpcal_values::operators as rt;
use mpcal_values::{Function, Set, Value};

use super::builtins::length;
use super::reads::is_place;
use super::{Declined, Direct, Outcome};
use crate::constants::SymbolExt;

/// The largest range, product or power set that the shortcut builds. `mpcal-eval` keeps larger ones symbolic.
const MAX_BUILT: usize = 1 << 12;

/// The elements of a finite set, in ascending order.
#[derive(Clone, PartialEq)]
pub(crate) enum Elements {
    /// The first of some consecutive integers, and their number.
    Range(i64, usize),
    Set(Set<Value>),
}

impl Elements {
    pub(super) fn len(&self) -> usize {
        match self {
            Self::Range(_, len) => *len,
            Self::Set(set) => set.len(),
        }
    }

    pub(super) fn contains(&self, element: &Value) -> bool {
        match (self, element) {
            (Self::Range(first, len), Value::Int(number)) => {
                number >= first && number.abs_diff(*first) < *len as u64
            }
            (Self::Range(..), _) => false,
            (Self::Set(set), _) => set.contains(element),
        }
    }

    /// Calls `visit` for each element, until it returns `true`.
    pub(super) fn any(&self, mut visit: impl FnMut(Value) -> Outcome<bool>) -> Outcome<bool> {
        let mut decide =
            |element| Some(visit(element)).filter(|outcome| !matches!(outcome, Ok(false)));
        let decision = match self {
            Self::Range(first, len) => {
                (0..*len).find_map(|at| decide(Value::Int(first + at as i64)))
            }
            Self::Set(set) => set.iter().cloned().find_map(decide),
        };
        decision.unwrap_or(Ok(false))
    }
}

/// Returns `true` for an operator on sets whose membership test consults its operands one by one.
fn is_composite(op: Op) -> bool {
    matches!(
        op,
        Op::Union | Op::Intersection | Op::Difference | Op::PowerSet | Op::Seq
    )
}

/// Returns the number of integers in `first..last`, provided that generated code could enumerate them.
fn range_len(first: i64, last: i64) -> Outcome<usize> {
    let len = (i128::from(last) - i128::from(first) + 1).max(0);
    (len <= 1 << 24).then_some(len as usize).ok_or(Declined)
}

pub(super) fn range(first: i64, last: i64) -> Outcome<Value> {
    (range_len(first, last)? <= MAX_BUILT)
        .then(|| Value::Set((first..=last).map(Value::Int).collect()))
        .ok_or(Declined)
}

pub(super) fn power_set(set: &Set<Value>) -> Outcome<Value> {
    if set.len() > MAX_BUILT.ilog2() as usize {
        return Err(Declined);
    }
    Ok(Value::Set(
        rt::power_set(set)?
            .iter()
            .cloned()
            .map(Value::Set)
            .collect(),
    ))
}

/// Returns the union of two sets. It shares the storage of the larger one, and copies only the chunks that change.
pub(super) fn union(a: Set<Value>, b: Set<Value>) -> Set<Value> {
    let (small, large) = if a.len() < b.len() { (a, b) } else { (b, a) };
    if small.len() <= large.len() / 16 {
        return large.union(&small);
    }
    // Two versions of one set hold the same elements at the same addresses, which saves most comparisons.
    let order = |a: &Value, b: &Value| {
        let is_same = std::ptr::eq(a, b)
            || a.address()
                .is_some_and(|address| Some(address) == b.address());
        if is_same { Ordering::Equal } else { a.cmp(b) }
    };
    let mut both = large.clone();
    let mut others = large.iter().peekable();
    for element in small.iter() {
        loop {
            let found = others
                .peek()
                .map_or(Ordering::Greater, |other| order(other, element));
            if found == Ordering::Greater {
                both.insert(element.clone());
            } else {
                others.next();
            }
            if found != Ordering::Less {
                break;
            }
        }
    }
    both
}

/// Returns the set of `build(choice)` for each choice of one element from each factor.
fn combinations(factors: &[Set<Value>], build: &dyn Fn(Vec<Value>) -> Value) -> Outcome<Value> {
    let mut choices: Vec<Vec<Value>> = vec![Vec::new()];
    for factor in factors {
        if choices.len().saturating_mul(factor.len()) > MAX_BUILT {
            return Err(Declined);
        }
        let extended = |choice: &Vec<Value>, element: &Value| {
            [&choice[..], std::slice::from_ref(element)].concat()
        };
        choices = choices
            .iter()
            .flat_map(|choice| factor.iter().map(move |element| extended(choice, element)))
            .collect();
    }
    Ok(Value::Set(choices.into_iter().map(build).collect()))
}

impl<'e> Direct<'e> {
    pub(crate) fn elements(&mut self, set: &'e Expr) -> Outcome<Elements> {
        match &set.kind {
            ExprKind::Builtin(op, bounds) if op.id == Op::Range => {
                let first = self.integer(&bounds[0])?;
                let last = self.integer(&bounds[1])?;
                Ok(Elements::Range(first, range_len(first, last)?))
            }
            ExprKind::Builtin(op, operands) if op.id == Op::Domain => {
                self.inspect(&operands[0], |function| match function {
                    Value::Seq(items) => Ok(Elements::Range(1, items.len())),
                    _ => Ok(Elements::Set(rt::value_domain(function)?)),
                })
            }
            _ => self.set(set).map(Elements::Set),
        }
    }

    /// Returns an element of `set`, without building a set of records. Declines if the set is empty.
    fn some_element(&mut self, set: &'e Expr) -> Outcome<Value> {
        match &set.kind {
            ExprKind::RecordSet(fields) => {
                let fields = fields
                    .iter()
                    .map(|(name, factor)| Ok((name.value(), self.some_element(factor)?)));
                Ok(Value::function(fields.collect::<Outcome<_>>()?))
            }
            ExprKind::Call(id, arguments) if self.constant_set(set).is_none() => {
                let operator = &self.model().operators[id.index()];
                self.with_arguments(&operator.parameters, arguments, |this| {
                    this.some_element(&operator.body)
                })
            }
            _ => match self.elements(set)? {
                Elements::Range(first, len) => {
                    (len > 0).then_some(Value::Int(first)).ok_or(Declined)
                }
                Elements::Set(set) => set.iter().next().cloned().ok_or(Declined),
            },
        }
    }

    /// Returns the elements of `set` if it names an operator whose value is cached.
    fn constant_set(&mut self, set: &'e Expr) -> Option<Set<Value>> {
        let ExprKind::Call(id, _) = &set.kind else {
            return None;
        };
        self.program.code().constant_operators.0[id.index()].as_ref()?;
        self.set(set).ok()
    }

    /// Returns an element of `[from -> to]` that agrees with the function `wanted` wherever that is possible.
    pub(crate) fn closest_function(
        &mut self,
        from: &'e Expr,
        to: &'e Expr,
        wanted: &Value,
    ) -> Outcome<Value> {
        let mut function = Function::new();
        for key in self.set(from)?.iter() {
            let value = match rt::value_at(wanted, key) {
                Ok(value) if self.has_element(to, value)? => value.clone(),
                _ => self.some_element(to)?,
            };
            function.insert(key.clone(), value);
        }
        Ok(Value::function(function))
    }

    /// Returns the number of elements of `set`. A domain or the result of a filter is counted without building it.
    pub(super) fn cardinality(&mut self, set: &'e Expr) -> Outcome<i64> {
        let len = match &set.kind {
            ExprKind::Filter(binding, test) => {
                // This filter is only ever counted, so its entry in the memo table can hold the count.
                let count = self.memoized(set, |this| this.count(binding, test).map(Value::Int))?;
                let Value::Int(count) = count else {
                    return Err(Declined);
                };
                return Ok(count);
            }
            ExprKind::Builtin(op, operands) if op.id == Op::Domain => {
                let function = self.value(&operands[0])?;
                matches!(function, Value::Seq(_) | Value::Function(_))
                    .then(|| length(&function))
                    .ok_or(Declined)?
            }
            _ => self.elements(set)?.len(),
        };
        i64::try_from(len).map_err(|_| Declined)
    }

    fn count(&mut self, binding: &'e Binding, test: &'e Expr) -> Outcome<i64> {
        let mut count = 0;
        self.any_passing(std::slice::from_ref(binding), test, &mut |this, _| {
            count += i64::from(this.truth(test)?);
            Ok(false)
        })?;
        Ok(count)
    }

    pub(super) fn product(&mut self, factors: &'e [Expr]) -> Outcome<Value> {
        let factors = factors
            .iter()
            .map(|factor| self.set(factor))
            .collect::<Outcome<Vec<_>>>()?;
        combinations(&factors, &|items| Value::Seq(items.into_iter().collect()))
    }

    pub(super) fn record_set(&mut self, fields: &'e [(Symbol, Expr)]) -> Outcome<Value> {
        let factors = fields
            .iter()
            .map(|(_, factor)| self.set(factor))
            .collect::<Outcome<Vec<_>>>()?;
        combinations(&factors, &|items| {
            Value::function(
                fields
                    .iter()
                    .map(|field| field.0.value())
                    .zip(items)
                    .collect(),
            )
        })
    }

    pub(super) fn function_set(&mut self, from: &'e Expr, to: &'e Expr) -> Outcome<Value> {
        let keys = self.set(from)?;
        let values = self.set(to)?;
        combinations(&vec![values; keys.len()], &|items| {
            Value::function(keys.iter().cloned().zip(items).collect())
        })
    }

    /// Evaluates `element \in set`.
    pub(crate) fn contains(&mut self, set: &'e Expr, element: &Value) -> Outcome<bool> {
        // `has_element` may skip an operand, and would thus accept a step that has no value in the model.
        self.check_operands(set)?;
        self.has_element(set, element)
    }

    /// Declines if an operand of `set` has no value, because a membership test may be decided without that operand.
    pub(super) fn check_operands(&mut self, set: &'e Expr) -> Outcome<()> {
        match &set.kind {
            ExprKind::Builtin(op, operands) if is_composite(op.id) => {
                let builds_filters = !matches!(op.id, Op::PowerSet | Op::Seq);
                operands.iter().try_for_each(|operand| match operand.kind {
                    ExprKind::Filter(..) if builds_filters => self.set(operand).map(drop),
                    _ => self.check_set(operand),
                })
            }
            ExprKind::Builtin(op, bounds) if op.id == Op::Range => bounds
                .iter()
                .try_for_each(|bound| self.integer(bound).map(drop)),
            ExprKind::RecordSet(fields) => fields
                .iter()
                .try_for_each(|(_, factor)| self.check_set(factor)),
            ExprKind::FunctionSet(from, to) => {
                self.check_set(from).and_then(|()| self.check_set(to))
            }
            ExprKind::Filter(binding, _) => self.check_set(&binding.set),
            ExprKind::Call(id, arguments) if self.constant_set(set).is_none() => {
                let operator = &self.model().operators[id.index()];
                self.with_arguments(&operator.parameters, arguments, |this| {
                    this.check_operands(&operator.body)
                })
            }
            _ => Ok(()),
        }
    }

    /// Declines unless `set` evaluates to a set. Builds no more of it than a membership test would.
    fn check_set(&mut self, set: &'e Expr) -> Outcome<()> {
        match &set.kind {
            ExprKind::Builtin(op, _) if matches!(op.id, Op::Nat | Op::Int | Op::String) => Ok(()),
            ExprKind::Builtin(op, _) if is_composite(op.id) || op.id == Op::Range => {
                self.check_operands(set)
            }
            ExprKind::Builtin(op, operands) if op.id == Op::Domain => {
                self.inspect(&operands[0], |function| {
                    matches!(function, Value::Seq(_) | Value::Function(_))
                        .then_some(())
                        .ok_or(Declined)
                })
            }
            ExprKind::RecordSet(_) | ExprKind::FunctionSet(..) | ExprKind::Filter(..) => {
                self.check_operands(set)
            }
            ExprKind::Call(id, arguments) if self.constant_set(set).is_none() => {
                let operator = &self.model().operators[id.index()];
                self.with_arguments(&operator.parameters, arguments, |this| {
                    this.check_set(&operator.body)
                })
            }
            _ => self.set(set).map(drop),
        }
    }

    /// Evaluates `element \in set`, and stops at the first operand that decides the result.
    fn has_element(&mut self, set: &'e Expr, element: &Value) -> Outcome<bool> {
        match (&set.kind, element) {
            (ExprKind::Builtin(op, operands), _) => match (op.id, &operands[..], element) {
                (Op::Nat, _, Value::Int(number)) => Ok(*number >= 0),
                (Op::Int, _, Value::Int(_)) | (Op::String, _, Value::Str(_)) => Ok(true),
                (Op::Range, [first, last], Value::Int(number)) => {
                    Ok((self.integer(first)?..=self.integer(last)?).contains(number))
                }
                (Op::Domain, [function], _) if self.reads.is_some() && is_place(function) => Ok(
                    rt::in_domain(element, self.tracked_keys(function, element)?)?,
                ),
                (Op::Domain, [function], _) => {
                    self.inspect(function, |value| Ok(rt::in_domain(element, value)?))
                }
                (Op::Union, [a, b], _) => {
                    Ok(self.has_element(a, element)? || self.has_element(b, element)?)
                }
                (Op::Intersection, [a, b], _) => {
                    Ok(self.has_element(a, element)? && self.has_element(b, element)?)
                }
                (Op::Difference, [a, b], _) => {
                    Ok(self.has_element(a, element)? && !self.has_element(b, element)?)
                }
                (Op::PowerSet, [base], Value::Set(subset)) => {
                    self.contains_all(base, &mut subset.iter())
                }
                (Op::Seq, [base], Value::Seq(items)) => self.contains_all(base, &mut items.iter()),
                _ => Ok(rt::member(element, &self.set(set)?)?),
            },
            (ExprKind::RecordSet(fields), Value::Function(record))
                if record.len() == fields.len() =>
            {
                for (name, factor) in fields {
                    if !self.has_element(factor, record.get(&name.value()).ok_or(Declined)?)? {
                        return Ok(false);
                    }
                }
                Ok(true)
            }
            (ExprKind::FunctionSet(from, to), Value::Seq(items)) => match self.elements(from)? {
                Elements::Range(1, len) => {
                    Ok(len == items.len() && self.contains_all(to, &mut items.iter())?)
                }
                _ => Ok(self.set(from)? == rt::value_domain(element)?
                    && self.contains_all(to, &mut items.iter())?),
            },
            (ExprKind::FunctionSet(from, to), Value::Function(function)) => Ok(self.set(from)?
                == rt::domain(function)
                && self.contains_all(to, &mut function.values())?),
            (
                ExprKind::Filter(
                    Binding {
                        names,
                        tuple: false,
                        ..
                    },
                    _,
                ),
                _,
            ) if names.len() == 1 => self.contains_all(set, &mut std::iter::once(element)),
            (ExprKind::Call(id, arguments), _) => {
                let operator = &self.model().operators[id.index()];
                match self.constant_set(set) {
                    Some(elements) => Ok(rt::member(element, &elements)?),
                    None => self.with_arguments(&operator.parameters, arguments, |this| {
                        this.has_element(&operator.body, element)
                    }),
                }
            }
            _ if self.reads.is_some() && is_place(set) => match self.tracked_keys(set, element)? {
                Value::Set(elements) => Ok(rt::member(element, elements)?),
                _ => Err(Declined),
            },
            _ => Ok(rt::member(element, &self.set(set)?)?),
        }
    }

    /// Returns `true` if `set` contains each of the `elements`.
    pub(super) fn contains_all(
        &mut self,
        set: &'e Expr,
        elements: &mut dyn Iterator<Item = &Value>,
    ) -> Outcome<bool> {
        if let ExprKind::Filter(
            Binding {
                names,
                tuple: false,
                set: base,
            },
            test,
        ) = &set.kind
            && let [name] = names[..]
        {
            let elements: Vec<_> = elements.collect();
            let mut has_all = self.contains_all(base, &mut elements.iter().copied())?;
            for element in elements {
                has_all = has_all && self.with_name(name, element, |this| this.truth(test))?;
            }
            return Ok(has_all);
        }
        let is_symbolic = match &set.kind {
            ExprKind::Builtin(op, _) => matches!(op.id, Op::Range | Op::PowerSet),
            kind => matches!(kind, ExprKind::RecordSet(_) | ExprKind::FunctionSet(..)),
        };
        let function = match &set.kind {
            ExprKind::Builtin(op, operands) if op.id == Op::Domain => {
                Some(self.value(&operands[0])?)
            }
            _ => None,
        };
        let built = if is_symbolic || function.is_some() {
            None
        } else {
            self.set(set).ok()
        };
        if built.is_none() && !is_symbolic {
            // There may be no element whose test would notice that the set has no value.
            self.check_set(set)?;
        }

        for element in elements {
            let is_member = match (&built, &function) {
                (Some(built), _) => rt::member(element, built)?,
                (None, Some(function)) => rt::in_domain(element, function)?,
                (None, None) => self.has_element(set, element)?,
            };
            if !is_member {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
