//! The cost of operator calls.
//!
//! An operator is analyzed for the sizes of its arguments. A recursion is analyzed twice: the first level shows how its
//! accumulators grow, and the deepest level bounds the cost of each.

use std::collections::HashMap;

use super::{Analysis, Cost, Excess, Size};
use crate::ir::resolved::{BoundId, Expr, ExprKind, OperatorId};
use crate::middle::plan::recursion::leads_to;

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
                None => {
                    cost.add(&Cost::unknown());
                    Size::of(Cost::unknown())
                }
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
        let types = &self.plan.types;
        let definition = &self.plan.model.operators[id.index()];
        let site = definition.body.id.index();
        let marked = |size: &Size, position, ty| match definition.recursive {
            true => size.clone().marked((site, position), ty, &types.records),
            false => size.clone(),
        };
        let parameters = || definition.parameters.iter().zip(arguments).enumerate();

        let first: Vec<_> = parameters()
            .map(|(position, (name, size))| marked(size, position, &types.bounds[name.index()]))
            .collect();
        let assumed = marked(
            &Size::default(),
            arguments.len(),
            types.of(definition.body.id),
        );
        let (work, result, next) = self.level(id, &first, assumed);
        let marker = (site, arguments.len());
        let accumulators = next.iter().flatten().chain([&result]);
        let is_nesting = accumulators.enumerate().any(|(position, size)| {
            size.has_part(&|part| part.accumulators.contains(&(site, position)))
        });
        let is_multiplied = result.count.multiplies(marker);
        let is_extended = result.is_extended && !is_multiplied;
        let result = Size {
            is_extended,
            ..result
        }
        .settled(marker, &definition.name);
        let Some(next) = next else {
            return (work.unmarked(site), result);
        };

        // The deepest level has the largest accumulators, and the outermost has the largest result.
        let counted = self.call_count(id).map(|count| count.unmarked(site));
        let rounds = counted
            .clone()
            .unwrap_or_else(|| self.uncounted_calls(id, arguments));
        if is_multiplied && self.grows(&rounds) {
            // The size of the result has only the operator's name, but a scan of it is one of growing state.
            self.growing.insert(definition.name.to_string());
        }

        let largest: Vec<_> = parameters()
            .zip(next)
            .map(|((position, (name, first)), next)| {
                let name = &self.plan.model.bound(*name).name;
                let next = self.settle(next, (site, position), name, &rounds);
                first.clone().join(next).accumulated(first, &rounds)
            })
            .collect();
        let (work, result, _) =
            self.level(id, &largest, result.accumulated(&Size::default(), &rounds));

        let total = self.repeated(&rounds, &work);
        if let Some((excess, term)) = rounds.excess(&self.growing) {
            let excess = if matches!(excess, Excess::Exponential) {
                Excess::Search
            } else {
                excess
            };
            self.warn(excess, term);
        }
        if counted.is_none() {
            let model = &self.plan.model;
            let is_in_cycle =
                |outer: &ActiveCall| definition.body.any(&mut |e| leads_to(model, e, outer.id));
            if !self.calls.active.iter().any(is_in_cycle) {
                self.report_branching(id, arguments, &total);
            }
            self.report_overlap(id, &total);
        } else if is_nesting && self.may_be_large(&rounds) {
            self.warn(Excess::Deep, rounds);
        }
        (total, result)
    }
}
