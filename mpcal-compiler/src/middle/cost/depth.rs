//! The number of calls in a recursion.
//!
//! A *measure* is a parameter that each call either keeps or moves in one direction, and that a condition compares with
//! a limit: `i > Len(log)` gives `|log|`. The number is known if every call moves a measure.

use super::size::ITEM;
use super::{Analysis, Cost, Excess, Size};
use crate::base::operators::Op;
use crate::ir::resolved::{BoundId, Expr, ExprKind, Model, OperatorId};
use crate::ir::types::Type;
use crate::middle::plan::Intrinsic;
use crate::middle::plan::recursion::{
    branches_indirectly, fan_out, halves, is_call_of, is_memoized, leads_to, self_calls,
};
use crate::middle::plan::terms::{as_filter, builtin, children, is_name, is_same, mentions};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Direction {
    Up,
    Down,
}

/// Returns the direction in which `argument` moves the parameter `name`, as `i + 1` and `Tail(q)` do.
fn direction(model: &Model, argument: &Expr, name: BoundId) -> Option<Direction> {
    let first = *children(argument).first()?;
    let step = match (&argument.kind, builtin(argument)) {
        (_, Some((Op::Plus | Op::Times, _))) => Direction::Up,
        (
            _,
            Some((Op::Minus | Op::Div | Op::Tail | Op::SubSeq | Op::SelectSeq | Op::Difference, _)),
        ) => Direction::Down,
        (ExprKind::Call(id, _), _) => {
            let callee = Some(&model.operators[id.index()]).filter(|callee| !callee.recursive)?;
            direction(model, &callee.body, *callee.parameters.first()?)?
        }
        _ if as_filter(argument).is_some()
            || matches!(Intrinsic::of(argument), Some((Intrinsic::Without, _))) =>
        {
            Direction::Down
        }
        _ => return None,
    };
    (is_name(first, name) || direction(model, first, name) == Some(step)).then_some(step)
}

/// Returns the comparisons in `e` that decide whether `id` is called again.
fn exit_tests(e: &Expr, id: OperatorId) -> Vec<&Expr> {
    let recurs = |e: &Expr| e.any(&mut |e| is_call_of(e, id));
    if !recurs(e) {
        return Vec::new();
    }

    let mut pending: Vec<&Expr> = match &e.kind {
        ExprKind::If(condition, then, otherwise) if !recurs(then) || !recurs(otherwise) => {
            vec![condition]
        }
        ExprKind::Case(arms, _) => {
            let exits = arms.iter().filter(|(_, value)| !recurs(value));
            exits.map(|(guard, _)| guard).collect()
        }
        _ => Vec::new(),
    };
    let mut tests: Vec<_> = children(e)
        .into_iter()
        .flat_map(|child| exit_tests(child, id))
        .collect();
    while let Some(test) = pending.pop() {
        if matches!(test.kind, ExprKind::And(_) | ExprKind::Or(_))
            || matches!(builtin(test), Some((Op::Not, _)))
        {
            pending.extend(children(test));
        } else if builtin(test).is_some() && !recurs(test) {
            tests.push(test);
        }
    }
    tests
}

impl Analysis<'_> {
    /// Returns a bound on the calls in a recursion of `id`, whose first level has just been analyzed.
    pub(super) fn call_count(&mut self, id: OperatorId) -> Option<Cost> {
        let model = &self.plan.model;
        let definition = &model.operators[id.index()];
        if definition
            .body
            .any(&mut |e| !is_call_of(e, id) && leads_to(model, e, id))
        {
            return None;
        }

        let calls = self_calls(model, id);
        let changes = |call: &Expr, position: usize| {
            !is_name(children(call)[position], definition.parameters[position])
        };
        let changed: Vec<_> = (0..definition.parameters.len())
            .filter(|position| calls.iter().any(|call| changes(call, *position)))
            .collect();
        let measures: Vec<_> = changed
            .iter()
            .filter_map(|position| Some((*position, self.measure(id, *position, &changed)?)))
            .collect();
        if !calls.iter().all(|call| {
            measures
                .iter()
                .any(|(position, _)| changes(call, *position))
        }) {
            return None;
        }

        let mut depth = Cost::default();
        measures.iter().for_each(|(_, length)| depth.add(length));
        if fan_out(&definition.body, &|e| is_call_of(e, id)) <= 1 {
            return Some(depth);
        }

        // A memoized recursion runs once for each combination of its arguments. An integer has few values, and so has
        // a collection that every call shortens in the same way.
        let is_linear = |position: &usize| {
            let mut steps = calls
                .iter()
                .filter(|call| changes(call, *position))
                .map(|call| children(call)[*position]);
            let is_chain = steps.next().is_some_and(|first| {
                let is_determined = changed.len() == 1 || children(first).len() == 1;
                is_determined
                    && fan_out(&definition.body, &|e| e.id == first.id) == 1
                    && steps.all(|other| is_same(first, other))
            });
            self.plan.types.bounds[definition.parameters[*position].index()] == Type::Int
                || is_chain
        };
        if is_memoized(model, id)
            && measures.len() == changed.len()
            && changed.iter().all(is_linear)
        {
            return Some(
                measures
                    .iter()
                    .fold(Cost::default(), |count, (_, length)| count.times(length)),
            );
        }

        // Calls that take or skip each item differ in another argument, so a table need not help.
        if measures.len() < changed.len()
            && measures.iter().all(|(position, _)| is_linear(position))
        {
            return Some(depth.exponential());
        }

        // A loop that removes each element in turn visits every subset.
        let is_repeated_removal = |call: &&Expr| {
            let removes = |(position, _): &(usize, Cost)| {
                matches!(
                    builtin(children(call)[*position]),
                    Some((Op::Difference, _))
                )
            };
            measures.iter().any(removes) && fan_out(&definition.body, &|e| e.id == call.id) > 1
        };
        calls
            .iter()
            .any(is_repeated_removal)
            .then(|| depth.exponential())
    }

    /// Returns the number of values that the parameter at `position` passes through, if it is a measure.
    fn measure(&mut self, id: OperatorId, position: usize, changed: &[usize]) -> Option<Cost> {
        let model = &self.plan.model;
        let definition = &model.operators[id.index()];
        let name = definition.parameters[position];

        let arguments = self_calls(model, id)
            .into_iter()
            .map(|call| children(call)[position]);
        let mut steps = arguments
            .filter(|argument| !is_name(argument, name))
            // The size of a parameter that is halved would overstate the depth by far.
            .map(|argument| direction(model, argument, name).filter(|_| !halves(model, argument)));
        let step = steps.next()??;
        if steps.any(|other| other != Some(step)) {
            return None;
        }

        let is_measure = |e: &Expr| match builtin(e) {
            Some((Op::Len | Op::Cardinality | Op::Domain, [whole])) => is_name(whole, name),
            _ => is_name(e, name),
        };

        // `i > Len(log)` is a limit. `next[i] = i` is none, and neither is `i = 0` for a counter that rises.
        let is_limit = |e: &Expr| {
            let is_behind = step == Direction::Up && matches!(e.kind, ExprKind::Int(..=1));
            !is_behind
                && !changed
                    .iter()
                    .any(|other| mentions(e, definition.parameters[*other]))
        };

        let mut length = None;
        for test in exit_tests(&definition.body, id) {
            let operands = children(test);
            if operands.iter().any(|e| is_measure(e))
                && operands.iter().all(|e| is_measure(e) || is_limit(e))
            {
                for operand in operands {
                    let size = self.source(operand, &mut Cost::default());
                    let length = length.get_or_insert_with(Cost::default);
                    length.add(&size.count.unmarked(definition.body.id.index()));

                    // A counter may have to rise to an element of the set.
                    if step == Direction::Up
                        && matches!(builtin(test), Some((Op::In, [_, set])) if set.id == operand.id)
                    {
                        length.add(&size.part(ITEM).count);
                    }
                }
            }
        }
        length
    }

    /// Warns about a recursion that repeats calls without memoizing them.
    pub(super) fn report_overlap(&mut self, id: OperatorId, total: &Cost) {
        let model = &self.plan.model;
        let definition = &model.operators[id.index()];
        let is_short_step = |argument: &Expr| match builtin(argument) {
            Some((Op::Plus | Op::Minus, [_, step])) => matches!(step.kind, ExprKind::Int(_)),
            other => matches!(other, Some((Op::Tail, _))),
        };

        // Two calls that do not divide their input, as those of a tree's traversal do, overlap.
        let overlaps = |e: &Expr| {
            let is_passed = |argument: &Expr| {
                definition
                    .parameters
                    .iter()
                    .any(|name| is_name(argument, *name))
            };
            let operands = children(e);
            operands.iter().any(|e| is_short_step(e))
                && operands.iter().all(|e| is_short_step(e) || is_passed(e))
                && leads_to(model, e, id)
        };
        if !is_memoized(model, id) && fan_out(&definition.body, &overlaps) > 1 {
            self.warn(Excess::Branching, total.clone());
        }
    }

    /// Warns about an uncounted recursion over growing state that branches, unless its calls are known to be few.
    pub(super) fn report_branching(&mut self, id: OperatorId, arguments: &[Size], total: &Cost) {
        let model = &self.plan.model;
        let definition = &model.operators[id.index()];
        if arguments
            .iter()
            .all(|size| self.growing_part(size).is_none())
            || halves(model, &definition.body)
        {
            return;
        }
        if branches_indirectly(model, id) {
            return self.warn(Excess::Indirect, total.clone());
        }

        // A table bounds the calls by the combinations of the arguments that change. Only a single key has few.
        let calls = self_calls(model, id);
        let changed: Vec<_> = (0..)
            .zip(&definition.parameters)
            .filter(|(position, name)| {
                calls
                    .iter()
                    .any(|call| !is_name(children(call)[*position], **name))
            })
            .map(|(_, name)| &self.plan.types.bounds[name.index()])
            .collect();
        let is_combination = matches!(
            changed[..],
            [_, _, ..] | [Type::Set(_) | Type::Seq(_) | Type::Function(..) | Type::Tuple(_)]
        );
        if is_combination && is_memoized(model, id) {
            self.warn(Excess::Combinations, total.clone());
        }
    }

    /// Names the number of calls of a recursion without a measure. It counts as a scan of a growing collection among its
    /// arguments, because it may walk along that collection's links, or consume it.
    pub(super) fn uncounted_calls(&self, id: OperatorId, arguments: &[Size]) -> Cost {
        let model = &self.plan.model;
        let definition = &model.operators[id.index()];

        let is_collection = |position: &usize| {
            !self.plan.types.bounds[definition.parameters[*position].index()].is_copy()
        };
        let scanned = (0..arguments.len())
            .filter(is_collection)
            .find_map(|position| self.growing_part(&arguments[position]));

        // A binary search or a heap halves or doubles its index.
        let is_two = |e: &Expr| matches!(e.kind, ExprKind::Int(2));
        let mut doubles = |e: &Expr| matches!(builtin(e), Some((Op::Times, factors)) if factors.iter().any(is_two));
        let is_logarithmic = halves(model, &definition.body) || definition.body.any(&mut doubles);
        match scanned {
            Some(path) if !is_logarithmic => Cost::traversal(&definition.name, path),
            _ => Cost::count(format!("calls({})", definition.name)),
        }
    }
}
