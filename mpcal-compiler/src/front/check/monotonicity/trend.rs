//! Monotonicity analysis: the direction in which an expression's value moves as a set of messages grows.
//!
//! Sets are ordered by inclusion, numbers by size, and `FALSE` is below `TRUE`. The analysis follows operators and `LET`
//! definitions. It assumes that a factor or divisor is not negative unless its text shows that.

use std::collections::HashMap;

use crate::base::operators::Op;
use crate::base::source::Span;
use crate::ir::patterns::{builtin, children};
use crate::ir::resolved::{Binding, BoundId, Expr, ExprKind, Model, VariableId};
use crate::syntax::ast::Quantifier;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Direction {
    Grows,
    Shrinks,
    Unknown,
}

/// The dependence of a value on a set of messages. A value that depends on none has `None` instead.
#[derive(Clone, Copy)]
pub(super) struct Trend {
    pub(super) direction: Direction,
    /// The parameter of the set.
    pub(super) set: VariableId,
    /// The innermost expression that does not grow with the set.
    pub(super) cause: Option<Span>,
}

/// Returns the trend of a value that grows with both `one` and `other`.
fn join(one: Option<Trend>, other: Option<Trend>) -> Option<Trend> {
    let (Some(one), Some(other)) = (one, other) else {
        return one.or(other);
    };
    let culprit = if one.cause.is_some() { one } else { other };
    if one.direction == other.direction {
        return Some(culprit);
    }
    unknown(Some(culprit))
}

/// Returns the trend of a value that shrinks as one with `trend` grows.
fn reverse(trend: Option<Trend>) -> Option<Trend> {
    let trend = trend?;
    let (direction, cause) = match trend.direction {
        Direction::Grows => (Direction::Shrinks, None),
        Direction::Shrinks => (Direction::Grows, None),
        Direction::Unknown => (Direction::Unknown, trend.cause),
    };
    Some(Trend {
        direction,
        cause,
        ..trend
    })
}

/// Returns the trend of a value that depends in any way on one with `trend`.
fn unknown(trend: Option<Trend>) -> Option<Trend> {
    trend.map(|trend| Trend {
        direction: Direction::Unknown,
        ..trend
    })
}

/// The trends of the names in scope.
pub(super) struct Trends<'m> {
    model: &'m Model,
    names: HashMap<BoundId, Option<Trend>>,
    /// The parameters and the body of each `LET` operator.
    local_operators: HashMap<BoundId, (&'m [BoundId], &'m Expr)>,
    /// The bodies of the calls in progress.
    active: Vec<&'m Expr>,
}

impl<'m> Trends<'m> {
    pub(super) fn new(model: &'m Model) -> Self {
        Self {
            model,
            names: HashMap::new(),
            local_operators: HashMap::new(),
            active: Vec::new(),
        }
    }

    /// Records that `name` holds a process's view of `set`.
    pub(super) fn bind_view(&mut self, name: BoundId, set: VariableId) {
        let trend = Trend {
            direction: Direction::Grows,
            set,
            cause: None,
        };
        self.bind(name, Some(trend));
    }

    pub(super) fn bind(&mut self, name: BoundId, trend: Option<Trend>) {
        self.names.insert(name, trend);
    }

    pub(super) fn of(&mut self, e: &'m Expr) -> Option<Trend> {
        let mut trend = self.of_kind(e)?;
        if trend.direction != Direction::Grows {
            trend.cause.get_or_insert(e.span);
        }
        Some(trend)
    }

    fn of_kind(&mut self, e: &'m Expr) -> Option<Trend> {
        match &e.kind {
            ExprKind::Bound(name) => self.names.get(name).copied().flatten(),
            ExprKind::And(operands) | ExprKind::Or(operands) => self.of_all(operands),
            ExprKind::Builtin(operator, operands) => self.of_builtin(operator.id, operands),
            ExprKind::Filter(binding, condition) => join(self.of(&binding.set), self.of(condition)),
            ExprKind::Map(element, bindings) => {
                join(self.of_domains(bindings), unknown(self.of(element)))
            }
            ExprKind::Quantified(quantifier, bindings, body) => {
                let domains = self.of_domains(bindings);
                let is_existential = *quantifier == Quantifier::Exists;
                let domains = if is_existential {
                    domains
                } else {
                    reverse(domains)
                };
                join(domains, self.of(body))
            }
            ExprKind::If(condition, then, otherwise) => {
                let arms = join(self.of(then), self.of(otherwise));
                join(unknown(self.of(condition)), arms)
            }
            ExprKind::Case(arms, other) => {
                let mut trend = other.as_deref().and_then(|other| self.of(other));
                for (guard, value) in arms {
                    trend = join(trend, join(unknown(self.of(guard)), self.of(value)));
                }
                trend
            }
            ExprKind::Let(definitions, body) => {
                for definition in definitions {
                    if definition.parameters.is_empty() {
                        let trend = self.of(&definition.body);
                        self.bind(definition.bound, trend);
                    } else {
                        let operator = (&definition.parameters[..], &definition.body);
                        self.local_operators.insert(definition.bound, operator);
                    }
                }
                self.of(body)
            }
            ExprKind::Call(operator, arguments) => {
                // A top-level operator reaches a view only through its arguments.
                self.of_all(arguments)?;
                let definition = &self.model.operators[operator.index()];
                self.of_call(&definition.parameters, &definition.body, arguments)
            }
            ExprKind::CallBound(name, arguments) => {
                if let Some(&(parameters, body)) = self.local_operators.get(name) {
                    return self.of_call(parameters, body, arguments);
                }
                let operator = self.names.get(name).copied().flatten();
                unknown(join(operator, self.of_all(arguments)))
            }
            // No other form preserves an order.
            _ => unknown(self.of_all(children(e))),
        }
    }

    fn of_all(&mut self, operands: impl IntoIterator<Item = &'m Expr>) -> Option<Trend> {
        let trends = operands.into_iter().map(|operand| self.of(operand));
        trends.fold(None, join)
    }

    fn of_domains(&mut self, bindings: &'m [Binding]) -> Option<Trend> {
        self.of_all(bindings.iter().map(|binding| &*binding.set))
    }

    fn of_call(
        &mut self,
        parameters: &[BoundId],
        body: &'m Expr,
        arguments: &'m [Expr],
    ) -> Option<Trend> {
        if self.active.iter().any(|known| std::ptr::eq(*known, body)) {
            return unknown(self.of_all(arguments));
        }

        let trends: Vec<_> = arguments.iter().map(|e| self.of(e)).collect();
        self.names.extend(parameters.iter().copied().zip(trends));

        self.active.push(body);
        let trend = self.of(body);
        self.active.pop();
        trend
    }

    fn of_builtin(&mut self, operator: Op, operands: &'m [Expr]) -> Option<Trend> {
        match (operator, operands) {
            (
                Op::And
                | Op::Or
                | Op::Union
                | Op::Intersection
                | Op::BigUnion
                | Op::PowerSet
                | Op::Product
                | Op::Cardinality
                | Op::Plus,
                _,
            ) => self.of_all(operands),
            (Op::Not | Op::Negate, _) => reverse(self.of_all(operands)),
            (Op::Implies | Op::SubsetEq | Op::Less | Op::LessEqual | Op::Range, [low, high])
            | (Op::Difference | Op::Minus | Op::Greater | Op::GreaterEqual, [high, low]) => {
                join(reverse(self.of(low)), self.of(high))
            }
            (Op::In, [element, set]) => join(unknown(self.of(element)), self.of(set)),
            (Op::NotIn, [element, set]) => join(unknown(self.of(element)), reverse(self.of(set))),
            (Op::Equal, [one, other]) => reverse(self.of_inequality(one, other)),
            (Op::NotEqual, [one, other]) => self.of_inequality(one, other),
            (Op::Times, [one, other]) if self.is_negative(one) || self.is_negative(other) => {
                reverse(self.of_all(operands))
            }
            (Op::Times, _) => self.of_all(operands),
            (Op::Div, [dividend, divisor]) => join(self.of(dividend), unknown(self.of(divisor))),
            // No other operator preserves an order.
            _ => unknown(self.of_all(operands)),
        }
    }

    /// Returns the trend of `one # other`, which is known if one side is the least value that the other can have.
    fn of_inequality(&mut self, one: &'m Expr, other: &'m Expr) -> Option<Trend> {
        let trend = self.of_all([one, other]);
        let is_least = |least: &'m Expr, value: &'m Expr| {
            let least = &self.definition_of(least).kind;
            let is_count = matches!(
                builtin(self.definition_of(value)),
                Some((Op::Cardinality, _))
            );
            matches!(least, ExprKind::Set(elements) if elements.is_empty())
                || matches!(least, ExprKind::Int(0)) && is_count
        };
        if is_least(one, other) || is_least(other, one) {
            trend
        } else {
            unknown(trend)
        }
    }

    fn is_negative(&self, e: &'m Expr) -> bool {
        let e = self.definition_of(e);
        matches!(e.kind, ExprKind::Int(..0)) || matches!(builtin(e), Some((Op::Negate, _)))
    }

    /// Returns the body of the operator that `e` calls, or else `e`.
    fn definition_of(&self, mut e: &'m Expr) -> &'m Expr {
        while let ExprKind::Call(operator, _) = &e.kind {
            let definition = &self.model.operators[operator.index()];
            if definition.recursive {
                break;
            }
            e = &definition.body;
        }
        e
    }
}
