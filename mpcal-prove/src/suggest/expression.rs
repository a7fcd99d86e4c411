//! [`Expression`], the part of TLA+ in which lemmas are written.
//!
//! Unlike the evaluator's terms, expressions can be compared, and can be evaluated in a state of any instance without
//! compiling a program. Their evaluation only guides the search, so no proof depends on it.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use mpcal_eval::spec::{Binder, Builtin, DefinitionId, LocalId, Term, TermKind};
use mpcal_values::Value;

use crate::terms::term;

/// The largest interval that is enumerated.
const MAX_INTERVAL: i64 = 1_000;

/// The values of the definitions that do not depend on the state.
pub(super) type Constants = Rc<BTreeMap<DefinitionId, Value>>;

/// A state, with the constants of its instance.
#[derive(Clone)]
pub(super) struct State {
    pub(super) constants: Constants,
    pub(super) variables: Vec<Value>,
}

/// A quantified variable.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) struct Local {
    /// The index of its sort in the vocabulary.
    pub(super) sort: usize,
    pub(super) number: u32,
}

/// A formula or a value.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum Expression {
    Literal(Value),
    Constant(DefinitionId),
    Variable(usize),
    Local(Local),
    Operation(Operator, Vec<Expression>),
}

/// The operator of a compound expression. The operands of a quantifier are its set and its body.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum Operator {
    Builtin(Builtin),
    Record(Vec<Arc<str>>),
    Exists(Local),
    ForAll(Local),
}

impl Expression {
    pub(super) fn builtin(builtin: Builtin, operands: impl Into<Vec<Self>>) -> Self {
        Self::Operation(Operator::Builtin(builtin), operands.into())
    }

    pub(super) fn binary(&self, builtin: Builtin, right: &Self) -> Self {
        Self::builtin(builtin, [self.clone(), right.clone()])
    }

    pub(super) fn domain(&self) -> Self {
        Self::builtin(Builtin::Domain, [self.clone()])
    }

    /// Applies an associative operator, unless there is only one operand.
    pub(super) fn join(builtin: Builtin, operands: Vec<Self>) -> Self {
        match <[Self; 1]>::try_from(operands) {
            Ok([only]) => only,
            Err(operands) => Self::builtin(builtin, operands),
        }
    }

    /// Returns the operands if the expression applies `builtin`.
    pub(super) fn operands_of(&self, builtin: Builtin) -> Option<&[Self]> {
        let Self::Operation(operator, operands) = self else {
            return None;
        };
        (*operator == Operator::Builtin(builtin)).then_some(operands)
    }

    /// Returns the negation, in the form in which people write it.
    pub(super) fn negated(&self) -> Self {
        use Builtin as B;

        let plain = || Self::builtin(B::Not, [self.clone()]);
        let Self::Operation(operator, operands) = self else {
            return plain();
        };
        let dual =
            |operator| Self::Operation(operator, vec![operands[0].clone(), operands[1].negated()]);
        let builtin = match operator {
            Operator::Exists(local) => return dual(Operator::ForAll(*local)),
            Operator::ForAll(local) => return dual(Operator::Exists(*local)),
            Operator::Record(_) => return plain(),
            Operator::Builtin(builtin) => *builtin,
        };

        match (builtin, &operands[..]) {
            (B::Not, [inner]) => inner.clone(),
            (B::Implies, _) => dual(Operator::Builtin(B::And)),
            (B::And, [premises @ .., last]) => {
                Self::join(B::And, premises.to_vec()).binary(B::Implies, &last.negated())
            }
            (B::Equal, [left, right]) => left.binary(B::NotEqual, right),
            (B::NotEqual, [left, right]) => left.binary(B::Equal, right),
            (B::In, [left, right]) => left.binary(B::NotIn, right),
            (B::NotIn, [left, right]) => left.binary(B::In, right),
            (B::Less, [left, right]) => left.binary(B::GreaterOrEqual, right),
            (B::GreaterOrEqual, [left, right]) => left.binary(B::Less, right),
            _ => plain(),
        }
    }

    /// Returns the expression and all of its parts, in the order of the text.
    fn parts(&self) -> impl Iterator<Item = &Self> {
        let mut pending = vec![self];
        std::iter::from_fn(move || {
            let next = pending.pop()?;
            if let Self::Operation(_, operands) = next {
                pending.extend(operands.iter().rev());
            }
            Some(next)
        })
    }

    pub(super) fn size(&self) -> usize {
        self.parts().count()
    }

    /// Returns the state variables that occur.
    pub(super) fn reads(&self) -> impl Iterator<Item = usize> + '_ {
        self.parts().filter_map(|part| {
            let Self::Variable(index) = part else {
                return None;
            };
            Some(*index)
        })
    }

    /// Returns the free locals, in the order of their first occurrence. No local may be both free and bound.
    pub(super) fn free_locals(&self) -> Vec<Local> {
        let mut bound = Vec::new();
        let mut free = Vec::new();
        for part in self.parts() {
            if let Self::Operation(Operator::Exists(local) | Operator::ForAll(local), _) = part {
                bound.push(*local);
            } else if let Self::Local(local) = part
                && !bound.contains(local)
                && !free.contains(local)
            {
                free.push(*local);
            }
        }
        free
    }

    /// Replaces every local, whether it is free or bound.
    pub(super) fn renamed(&self, rename: &mut dyn FnMut(Local) -> Local) -> Self {
        match self {
            Self::Literal(_) | Self::Constant(_) | Self::Variable(_) => self.clone(),
            Self::Local(local) => Self::Local(rename(*local)),
            Self::Operation(operator, operands) => {
                let mut operator = operator.clone();
                if let Operator::Exists(local) | Operator::ForAll(local) = &mut operator {
                    *local = rename(*local);
                }
                Self::Operation(
                    operator,
                    operands
                        .iter()
                        .map(|operand| operand.renamed(rename))
                        .collect(),
                )
            }
        }
    }

    /// Replaces each occurrence of `old` by `new`.
    pub(super) fn replaced(&self, old: &Self, new: &Self) -> Self {
        if self == old {
            return new.clone();
        }
        let Self::Operation(operator, operands) = self else {
            return self.clone();
        };
        let operands = operands.iter().map(|operand| operand.replaced(old, new));
        Self::Operation(operator.clone(), operands.collect())
    }

    pub(super) fn term(&self) -> Term {
        let (operator, operands) = match self {
            Self::Literal(value) => return term(TermKind::Literal(value.clone())),
            Self::Constant(id) => return term(TermKind::Call(*id, Vec::new())),
            Self::Variable(index) => return term(TermKind::Variable(*index)),
            Self::Local(local) => return term(TermKind::Local(LocalId(local.number), Vec::new())),
            Self::Operation(operator, operands) => (operator, operands),
        };

        let terms = operands.iter().map(Self::term);
        let binders = |local: &Local| {
            vec![Binder {
                names: vec![LocalId(local.number)],
                is_tuple: false,
                set: operands[0].term(),
            }]
        };
        term(match operator {
            Operator::Builtin(builtin) => TermKind::Builtin(*builtin, terms.collect()),
            Operator::Record(names) => TermKind::Record(names.iter().cloned().zip(terms).collect()),
            Operator::Exists(local) => TermKind::Exists(binders(local), operands[1].term().into()),
            Operator::ForAll(local) => TermKind::ForAll(binders(local), operands[1].term().into()),
        })
    }
}

/// Returns a renaming that numbers locals from `start`, in the order in which it meets them.
pub(super) fn numbering(start: u32) -> impl FnMut(Local) -> Local {
    let mut numbers = BTreeMap::new();
    move |local| {
        let next = start + numbers.len() as u32;
        Local {
            number: *numbers.entry(local).or_insert(next),
            ..local
        }
    }
}

/// Returns the elements of a set.
pub(super) fn elements(set: &Value) -> Option<impl Iterator<Item = Value> + '_> {
    let Value::Set(items) = set else { return None };
    Some(items.iter().cloned())
}

/// Returns the domain of a function or a sequence.
pub(super) fn keys(function: &Value) -> Option<Vec<Value>> {
    match function {
        Value::Seq(items) => Some((1..=items.len() as i64).map(Value::Int).collect()),
        Value::Function(entries) => Some(entries.keys().collect()),
        Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_) | Value::Set(_) => None,
    }
}

pub(super) fn entry<'v>(function: &'v Value, key: &Value) -> Option<&'v Value> {
    match (function, key) {
        (Value::Seq(items), Value::Int(index)) if (1..=items.len() as i64).contains(index) => {
            items.at(*index).ok()
        }
        (Value::Function(entries), _) => entries.get(key),
        _ => None,
    }
}

/// A state and the values of locals. Its methods return `None` for an expression without a value.
pub(super) struct Scope<'s> {
    state: &'s State,
    pub(super) locals: Vec<(Local, Value)>,
}

impl<'s> Scope<'s> {
    pub(super) fn new(state: &'s State) -> Self {
        Self {
            state,
            locals: Vec::new(),
        }
    }

    pub(super) fn truth(&mut self, formula: &'s Expression) -> Option<bool> {
        let Value::Bool(truth) = *self.value(formula)? else {
            return None;
        };
        Some(truth)
    }

    pub(super) fn value(&mut self, expression: &'s Expression) -> Option<Cow<'s, Value>> {
        let (operator, operands) = match expression {
            Expression::Literal(value) => return Some(Cow::Borrowed(value)),
            Expression::Constant(id) => return self.state.constants.get(id).map(Cow::Borrowed),
            Expression::Variable(index) => {
                return self.state.variables.get(*index).map(Cow::Borrowed);
            }
            Expression::Local(local) => {
                let (_, value) = self.locals.iter().rfind(|(bound, _)| bound == local)?;
                return Some(Cow::Owned(value.clone()));
            }
            Expression::Operation(operator, operands) => (operator, operands),
        };

        Some(Cow::Owned(match operator {
            Operator::Builtin(Builtin::Apply) => {
                let key = self.value(&operands[1])?;
                match self.value(&operands[0])? {
                    Cow::Borrowed(function) => return entry(function, &key).map(Cow::Borrowed),
                    Cow::Owned(function) => entry(&function, &key)?.clone(),
                }
            }
            Operator::Builtin(builtin) => self.operation(*builtin, operands)?,
            Operator::Exists(local) => Value::Bool(self.finds(*local, operands, true)?),
            Operator::ForAll(local) => Value::Bool(!self.finds(*local, operands, false)?),
            Operator::Record(names) => {
                let keys = names.iter().map(|name| Value::Str((**name).into()));
                Value::function(keys.zip(self.values::<Vec<_>>(operands)?).collect())
            }
        }))
    }

    fn values<C: FromIterator<Value>>(&mut self, operands: &'s [Expression]) -> Option<C> {
        operands
            .iter()
            .map(|operand| self.value(operand).map(Cow::into_owned))
            .collect()
    }

    /// Returns `true` if the body of a quantifier has the value `wanted` for some element.
    fn finds(&mut self, local: Local, operands: &'s [Expression], wanted: bool) -> Option<bool> {
        let set = self.value(&operands[0])?;
        for element in elements(&set)? {
            self.locals.push((local, element));
            let truth = self.truth(&operands[1]);
            self.locals.pop();
            if truth? == wanted {
                return Some(true);
            }
        }
        Some(false)
    }

    fn contains(&mut self, set: &'s Expression, element: &Value) -> Option<bool> {
        if let Some([function]) = set.operands_of(Builtin::Domain) {
            return Some(entry(&*self.value(function)?, element).is_some());
        }

        let Value::Set(items) = &*self.value(set)? else {
            return None;
        };
        Some(items.contains(element))
    }

    fn operation(&mut self, builtin: Builtin, operands: &'s [Expression]) -> Option<Value> {
        use Builtin as B;

        Some(match (builtin, operands) {
            (B::And | B::Or, _) => {
                let neutral = Some(builtin == B::And);
                let mut truths = operands.iter().map(|operand| self.truth(operand));
                Value::Bool(truths.find(|truth| *truth != neutral).unwrap_or(neutral)?)
            }
            (B::Not, [inner]) => Value::Bool(!self.truth(inner)?),
            (B::Implies, [left, right]) => Value::Bool(!self.truth(left)? || self.truth(right)?),
            (B::In | B::NotIn, [element, set]) => {
                let element = self.value(element)?;
                Value::Bool(self.contains(set, &element)? == (builtin == B::In))
            }
            (B::Set, _) => Value::Set(self.values(operands)?),
            (B::Tuple, _) => Value::Seq(self.values(operands)?),
            (B::Domain, [inner]) => Value::Set(keys(&*self.value(inner)?)?.into_iter().collect()),
            (B::Length, [inner]) => Value::Int(keys(&*self.value(inner)?)?.len() as i64),
            (B::Cardinality, [inner]) => Value::Int(elements(&*self.value(inner)?)?.count() as i64),
            (_, [left, right]) => binary(builtin, &*self.value(left)?, &*self.value(right)?)?,
            _ => return None,
        })
    }
}

fn binary(builtin: Builtin, left: &Value, right: &Value) -> Option<Value> {
    use Builtin as B;
    use Value::{Bool, Int, Set};

    Some(match (builtin, left, right) {
        (B::Equal, ..) => Bool(left == right),
        (B::NotEqual, ..) => Bool(left != right),
        (B::SubsetOrEqual, Set(left), Set(right)) => {
            Bool(left.iter().all(|element| right.contains(element)))
        }
        (B::Union, Set(left), Set(right)) => Set(left.union(right)),
        (B::Intersection, Set(left), Set(right)) => Set(left.intersection(right)),
        (B::Difference, Set(left), Set(right)) => Set(left.difference(right)),
        (B::Less, Int(left), Int(right)) => Bool(left < right),
        (B::LessOrEqual, Int(left), Int(right)) => Bool(left <= right),
        (B::Greater, Int(left), Int(right)) => Bool(left > right),
        (B::GreaterOrEqual, Int(left), Int(right)) => Bool(left >= right),
        (B::Add, Int(left), Int(right)) => Int(left.checked_add(*right)?),
        (B::Subtract, Int(left), Int(right)) => Int(left.checked_sub(*right)?),
        (B::Multiply, Int(left), Int(right)) => Int(left.checked_mul(*right)?),
        (B::Divide, Int(left), Int(right)) => Int(left.checked_div_euclid(*right)?),
        (B::Modulo, Int(left), Int(right)) => Int(left.checked_rem_euclid(*right)?),
        (B::Interval, Int(low), Int(high)) if high.checked_sub(*low)? < MAX_INTERVAL => {
            Set((*low..=*high).map(Int).collect())
        }
        _ => return None,
    })
}
