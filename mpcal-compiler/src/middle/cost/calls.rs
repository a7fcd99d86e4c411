//! The cost of operator calls.
//!
//! An operator is analyzed for the sizes of its arguments. The depth of a recursion is estimated from the conditions
//! that test a changing parameter: `i > Len(log)` gives `|log|`.

use std::collections::HashMap;

use super::{Analysis, Cost, Size};
use crate::base::operators::Op;
use crate::ir::resolved::{BoundId, Expr, ExprKind, OperatorId};
use crate::middle::plan::terms::{as_loop, builtin, children, is_name, mentions};

/// The number of operator bodies that are analyzed for one label.
const MAX_CALLS: usize = 2_000;

/// The state of the calls of one label.
#[derive(Default)]
pub(super) struct Calls {
    results: HashMap<(OperatorId, Vec<Size>), (Cost, Size)>,
    active: Vec<ActiveCall>,
    count: usize,
}

impl Calls {
    /// Returns `true` in the code of a label itself.
    pub(super) fn is_outermost(&self) -> bool {
        self.active.is_empty()
    }
}

struct ActiveCall {
    id: OperatorId,
    /// A bound for the arguments of the recursive calls so far, if there were any.
    arguments: Option<Vec<Size>>,
    /// The assumed result of a recursive call.
    result: Size,
}

/// Returns the largest number of calls of `id` that one evaluation of `e` makes. A loop counts as two rounds.
fn fan_out(e: &Expr, id: OperatorId) -> usize {
    let counts: Vec<_> = children(e)
        .into_iter()
        .map(|child| fan_out(child, id))
        .collect();
    let sum: usize = counts.iter().sum();
    match e.kind {
        ExprKind::Call(callee, _) if callee == id => sum + 1,
        ExprKind::If(..) => counts[0] + counts[1].max(counts[2]),
        ExprKind::Case(..) => counts.into_iter().max().unwrap_or(0),
        _ if as_loop(e).is_some() => sum + counts.last().map_or(0, |count| usize::from(*count > 0)),
        _ => sum,
    }
}

/// Returns `true` if `argument` is one step from the parameter `name`, like `i + 1` or `Tail(q)`. The size of any other
/// argument, such as the next frontier of a search, does not bound the depth.
fn is_derived(argument: &Expr, name: BoundId) -> bool {
    is_name(argument, name)
        || (matches!(
            argument.kind,
            ExprKind::Builtin(..) | ExprKind::Call(..) | ExprKind::Filter(..)
        ) && !matches!(
            builtin(argument),
            Some((Op::Union | Op::Concat | Op::Append, _))
        ) && children(argument)
            .first()
            .is_some_and(|first| is_name(first, name)))
}

impl<'p> Analysis<'p> {
    /// Applies `operator`, which is a call, a reference to an operator or a `LAMBDA`, to `arguments`.
    pub(super) fn apply(
        &mut self,
        operator: &'p Expr,
        arguments: Vec<Size>,
        cost: &mut Cost,
    ) -> Size {
        match &operator.kind {
            ExprKind::Call(id, _) | ExprKind::OperatorRef(id) => self.call(*id, arguments, cost),
            ExprKind::Lambda(names, body) => self.body(names, body, &arguments, cost),
            ExprKind::CallBound(name, _) => match self.local_operators.get(name).copied() {
                Some(local) => self.body(&local.parameters, &local.body, &arguments, cost),
                None => Size::default(),
            },
            _ => Size::default(),
        }
    }

    fn body(
        &mut self,
        parameters: &[BoundId],
        body: &'p Expr,
        arguments: &[Size],
        cost: &mut Cost,
    ) -> Size {
        self.calls.count += 1;
        if self.calls.count > MAX_CALLS {
            cost.add(&Cost::unknown());
            return Size::of(Cost::unknown());
        }
        self.names
            .extend(parameters.iter().copied().zip(arguments.iter().cloned()));
        self.expr(body, cost)
    }

    fn call(&mut self, id: OperatorId, arguments: Vec<Size>, cost: &mut Cost) -> Size {
        if let Some(active) = self.calls.active.iter_mut().find(|active| active.id == id) {
            let known = active.arguments.take().unwrap_or_else(|| arguments.clone());
            active.arguments = Some(
                known
                    .into_iter()
                    .zip(arguments)
                    .map(|(a, b)| a.join(b))
                    .collect(),
            );
            return active.result.clone();
        }

        let key = (id, arguments);
        let (work, result) = match self.calls.results.get(&key) {
            Some(known) => known.clone(),
            None => self.first_call(id, &key.1),
        };
        cost.add(&work);

        // Inside a recursion, the result may rest on an assumed one.
        if self
            .calls
            .active
            .iter()
            .all(|active| active.arguments.is_none())
        {
            self.calls.results.insert(key, (work, result.clone()));
        }
        result
    }

    /// Analyzes one level of `id`, and returns its cost, its result and the arguments of its recursive calls.
    fn level(
        &mut self,
        id: OperatorId,
        arguments: &[Size],
        result: Size,
    ) -> (Cost, Size, Option<Vec<Size>>) {
        let definition = &self.plan.model.operators[id.index()];
        let mut work = Cost::default();
        self.calls.active.push(ActiveCall {
            id,
            arguments: None,
            result,
        });
        let result = self.body(
            &definition.parameters,
            &definition.body,
            arguments,
            &mut work,
        );
        (
            work,
            result,
            self.calls.active.pop().and_then(|active| active.arguments),
        )
    }

    fn first_call(&mut self, id: OperatorId, arguments: &[Size]) -> (Cost, Size) {
        let (work, result, next) = self.level(id, arguments, Size::default());
        let Some(next) = next else {
            return (work, result);
        };

        // The deepest level has the largest accumulators, and the outermost has the largest result.
        let rounds = self.recursive_calls(id);
        let grown =
            |(first, next): (&Size, Size)| first.clone().join(next).accumulated(first, &rounds);
        let largest: Vec<_> = arguments.iter().zip(next).map(grown).collect();
        let (work, result, _) =
            self.level(id, &largest, result.accumulated(&Size::default(), &rounds));
        (self.repeated(&rounds, &work), result)
    }

    /// Estimates the number of calls in a recursion of `id`, whose first level has just been analyzed.
    fn recursive_calls(&mut self, id: OperatorId) -> Cost {
        let definition = &self.plan.model.operators[id.index()];
        let mut nodes = vec![&definition.body];
        let mut changed = Vec::new();
        let mut replaced = Vec::new();
        let mut conditions = Vec::new();
        while let Some(e) = nodes.pop() {
            nodes.extend(children(e));
            match &e.kind {
                ExprKind::Call(callee, arguments) if *callee == id => {
                    for (name, argument) in definition.parameters.iter().zip(arguments) {
                        if !is_name(argument, *name) {
                            changed.push(*name);
                            replaced.extend((!is_derived(argument, *name)).then_some(*name));
                        }
                    }
                }
                ExprKind::If(condition, ..) => conditions.push(&**condition),
                ExprKind::Case(arms, _) => conditions.extend(arms.iter().map(|(guard, _)| guard)),
                _ => {}
            }
        }

        let is_measure = |e: &Expr| {
            let whole = match builtin(e) {
                Some((Op::Len | Op::Cardinality | Op::Domain, [whole])) => whole,
                _ => e,
            };
            changed
                .iter()
                .any(|name| is_name(whole, *name) && !replaced.contains(name))
        };
        let mut depth = None;
        while let Some(condition) = conditions.pop() {
            let operands = children(condition);
            if matches!(condition.kind, ExprKind::And(_) | ExprKind::Or(_)) {
                conditions.extend(operands);
                continue;
            }

            // `i > Len(log)` bounds the recursion, but `next[i] = i` does not.
            let is_limit =
                |e: &&Expr| is_measure(e) || !changed.iter().any(|name| mentions(e, *name));
            let is_counted = |e: &&Expr| is_measure(e) && self.is_countable(e);
            if builtin(condition).is_some()
                && operands.iter().all(is_limit)
                && operands.iter().any(is_counted)
                && fan_out(condition, id) == 0
            {
                for operand in operands {
                    let size = self.source(operand, &mut Cost::default());
                    depth.get_or_insert_with(Cost::default).add(&size.count);
                }
            }
        }

        let unknown = || Cost::count(format!("calls({})", definition.name));
        depth
            .filter(|_| fan_out(&definition.body, id) <= 1)
            .unwrap_or_else(unknown)
    }
}
