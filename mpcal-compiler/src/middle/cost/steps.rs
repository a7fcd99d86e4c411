//! The cost of a critical section. Each element of a `with` that a guard rejects costs another attempt, which runs the
//! section from its start.

use super::size::ITEM;
use super::{Analysis, Cost, Size};
use crate::base::operators::Op;
use crate::base::source::Span;
use crate::ir::normal::{Block, End, Step};
use crate::ir::resolved::{BoundId, Expr, ExprKind, VariableId};
use crate::ir::types::Type;
use crate::middle::blockers::BlockerSearch;
use crate::middle::plan::terms::{builtin, is_same};

/// The steps and the end that follow a step in its list.
type Continuation<'p> = (&'p [Step], Option<&'p End>);

/// The cost of reaching a point of a section.
#[derive(Clone, Default)]
struct Progress {
    /// The cost of one attempt.
    work: Cost,
    /// The number of attempts that can get here.
    attempts: Cost,
    /// The cost of all attempts.
    total: Cost,
    /// The set of the latest `with` that causes attempts.
    choice: Span,
}

impl Progress {
    fn join(&mut self, other: &Self) {
        self.work.add(&other.work);
        self.attempts.add(&other.attempts);
        self.total.add(&other.total);
        self.choice = self.choice.max(other.choice);
    }
}

/// Returns `true` if a step in `rest` or `end` passes `is_blocking`.
fn may_block((rest, end): Continuation<'_>, is_blocking: &dyn Fn(&Step) -> bool) -> bool {
    let mut blocks = end.into_iter().flat_map(End::blocks);
    rest.iter().any(|step| step.any(is_blocking)) || blocks.any(|block| block.any_step(is_blocking))
}

impl<'p> Analysis<'p> {
    pub(super) fn section(&mut self, block: &'p Block) -> Cost {
        self.steps((&block.steps, Some(&block.end)), &[], Progress::default())
            .total
    }

    /// Runs `steps` and `end`. `outer` has the code that follows each enclosing conditional.
    fn steps(
        &mut self,
        (steps, end): Continuation<'p>,
        outer: &[Continuation<'p>],
        mut progress: Progress,
    ) -> Progress {
        for (position, step) in steps.iter().enumerate() {
            let rest = (&steps[position + 1..], end);
            let mut work = Cost::default();
            if let Step::Pick { bound, set } = step {
                let choices = if let Some((Op::PowerSet, [base])) = builtin(set) {
                    let subset = self.expr(base, &mut work);
                    Size::collection(subset.count.exponential(), subset)
                } else {
                    self.source(set, &mut work)
                };
                self.names.insert(*bound, choices.part(ITEM));

                if !choices.count.is_constant() && self.may_reject(*bound, set, rest, outer) {
                    self.enter(set);
                    progress.choice = self.location;
                    progress.attempts = self.repeated(&progress.attempts, &choices.count);
                    work.add(&progress.work);
                }
            } else {
                self.step(step, &mut work);
            }
            self.charge(&work, &mut progress);

            let before = progress.clone();
            for branch in step.inner() {
                progress.join(&self.steps(
                    (branch, None),
                    &[outer, &[rest]].concat(),
                    before.clone(),
                ));
            }
        }

        let Some(end) = end else { return progress };
        let mut work = Cost::default();
        if let End::Call(procedure, arguments, _) = end {
            self.call_procedure(procedure.index(), arguments, &mut work);
        } else {
            end.each_expr(&mut |e| drop(self.expr(e, &mut work)));
        }
        self.charge(&work, &mut progress);

        let before = progress.clone();
        for block in end.blocks() {
            progress.join(&self.steps((&block.steps, Some(&block.end)), &[], before.clone()));
        }
        progress
    }

    fn step(&mut self, step: &'p Step, cost: &mut Cost) {
        let types = &self.plan.types;
        self.is_stored = match step {
            Step::Assign { value, .. }
            | Step::Write { value, .. }
            | Step::Let {
                value,
                author: false,
                ..
            } => !types.of(value.id).is_copy(),
            _ => false,
        };
        let mut last = Size::default();
        step.each_expr(&mut |e| {
            self.enter(e);
            last = self.expr(e, cost);

            // Every other expression of an assignment is a key, which a search compares.
            if matches!(step, Step::Assign { value, .. } if value.id != e.id) {
                cost.add(&last.total(types.of(e.id), &types.records));
            }
        });
        self.is_stored = false;

        if let Step::Print(value) = step {
            cost.add(&last.total(types.of(value.id), &types.records));
        }
        self.bind(step, last);
    }

    /// Adds `work` to each attempt.
    fn charge(&mut self, work: &Cost, progress: &mut Progress) {
        if progress.choice != Span::default() {
            self.location = progress.choice;
        }
        progress.work.add(work);
        progress.total.add(&self.repeated(&progress.attempts, work));
    }

    /// Returns `true` if the code after `with (element \in set)` may block an element that the runtime cannot skip.
    fn may_reject(
        &self,
        element: BoundId,
        set: &Expr,
        (rest, end): Continuation<'_>,
        outer: &[Continuation<'_>],
    ) -> bool {
        let function = match builtin(set) {
            Some((Op::Domain, [function])) => Some(function),
            _ => None,
        };
        let function = function
            .filter(|function| matches!(self.plan.types.of(function.id), Type::Function(..)));
        let resource_of = Some::<VariableId>;
        let search = BlockerSearch::new(&self.plan.model, element, function, &resource_of);
        if !search.is_complete(rest, end, &self.unmapped) {
            return true;
        }

        // The runtime skips no subset.
        let is_power_set = matches!(builtin(set), Some((Op::PowerSet, _)));
        if is_power_set && search.find(rest, end).is_some() {
            return true;
        }

        let may_be_empty = |step: &Step| matches!(step, Step::Pick { set: inner, .. } if !matches!(inner.kind, ExprKind::Set(_)) && !is_same(inner, set));

        // The runtime skips no element for a guard outside the branch of the `with`.
        let is_guard = |step: &Step| matches!(step, Step::Await(_)) || may_be_empty(step);
        may_block((rest, end), &may_be_empty)
            || outer.iter().any(|later| {
                may_block(*later, &is_guard)
                    || !search.is_complete(later.0, later.1, &self.unmapped)
            })
    }
}
