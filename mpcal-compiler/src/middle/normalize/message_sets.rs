//! The normal form of the accesses to a `MessageSet`.
//!
//! * `msgs := msgs \cup e` becomes a write of `e`, which reads nothing.
//! * No path through a critical section reads a set twice. A later read uses the first one's value, with the messages
//!   that the step has sent since. The macro therefore chooses one view for each step.
//! * The macro's first view of each process is the set's initial value.

use std::collections::{BTreeSet, HashMap};

use crate::base::operators::Op;
use crate::base::source::Span;
use crate::ir::alpha_rename::AlphaRenamer;
use crate::ir::message_sets::is_send;
use crate::ir::normal::{Block, End, Jump, Normal, Step};
use crate::ir::patterns::builtin;
use crate::ir::production;
use crate::ir::resolved::{BoundId, Expr, ExprKind, Model, VariableId};

/// Removes the old value of `set` from `value`, if that [is a send](is_send).
pub(super) fn keep_sent(set: VariableId, value: &mut Expr) {
    if !is_send(set, value) {
        return;
    }

    if let ExprKind::If(_, then, otherwise) = &mut value.kind {
        keep_sent(set, then);
        keep_sent(set, otherwise);
    } else if let ExprKind::Let(_, body) = &mut value.kind {
        keep_sent(set, body);
    } else if let ExprKind::Builtin(_, operands) = &mut value.kind {
        operands
            .iter_mut()
            .for_each(|operand| keep_sent(set, operand));
        if let Some(empty) = operands.iter().position(is_empty_set) {
            *value = operands.swap_remove(1 - empty);
        }
    } else {
        value.kind = ExprKind::Set(Vec::new());
    }
}

fn is_empty_set(e: &Expr) -> bool {
    matches!(&e.kind, ExprKind::Set(elements) if elements.is_empty())
}

/// Gives each step one view of each of the `sets`, and each process its first view.
pub(super) fn share_views(model: &mut Model, normal: &mut Normal, sets: &BTreeSet<VariableId>) {
    for &set in sets {
        let bodies = normal.archetypes.iter_mut().chain(&mut normal.procedures);
        for section in bodies.flat_map(|body| &mut body.sections) {
            let mut sharer = ViewSharer {
                model,
                set,
                replaced: HashMap::new(),
            };
            sharer.block(&mut section.block, None);
            section
                .block
                .each_expr_mut(&mut |e| replace_names(e, &sharer.replaced));
        }
    }

    let initial_values: Vec<_> = model
        .set_uses()
        .iter()
        .filter_map(|used| {
            let initial = production::expression(&model.variable(used.global()?).initial)?;
            (!is_empty_set(initial)).then(|| (used.mapping, initial.clone()))
        })
        .collect();
    for (mapping, initial) in initial_values {
        let blocks = &mut normal.mapping_macros[mapping.index()];
        for step in blocks.read.iter_mut().chain(&mut blocks.write) {
            step.each_expr_mut(&mut |e| set_first_view(model, e, &initial));
        }
    }
}

/// Puts `initial` in place of the `{}` of each `IF self \in DOMAIN seen THEN seen[self] ELSE {}` in `e`.
fn set_first_view(model: &mut Model, e: &mut Expr, initial: &Expr) {
    if let ExprKind::If(condition, _, otherwise) = &mut e.kind
        && matches!(builtin(condition), Some((Op::In, _)))
    {
        **otherwise = AlphaRenamer::new(model).copy(initial);
        return;
    }
    e.each_child_mut(&mut |child| set_first_view(model, child, initial));
}

fn replace_names(e: &mut Expr, replaced: &HashMap<BoundId, BoundId>) {
    if let ExprKind::Bound(name) = &mut e.kind {
        *name = replaced.get(name).copied().unwrap_or(*name);
    }
    e.each_child_mut(&mut |child| replace_names(child, replaced));
}

/// The removal of the repeated reads of one set from one critical section.
struct ViewSharer<'m> {
    model: &'m mut Model,
    set: VariableId,
    /// The name that takes the place of each removed read.
    replaced: HashMap<BoundId, BoundId>,
}

impl ViewSharer<'_> {
    /// Rewrites `block`. `view` names the set's value if the step has read it.
    fn block(&mut self, block: &mut Block, view: Option<BoundId>) {
        self.split_at_join(block, view.is_some());

        let is_read_after = self.end_reads(&block.end);
        let view = self.steps(&mut block.steps, view, is_read_after);
        for inner in block.end.blocks_mut() {
            self.block(inner, view);
        }
    }

    /// Rewrites `steps`, and returns the name of the view after them.
    fn steps(
        &mut self,
        steps: &mut Vec<Step>,
        mut view: Option<BoundId>,
        is_read_after: bool,
    ) -> Option<BoundId> {
        let last_read = steps.iter().rposition(|step| self.reads(step));
        for (at, mut step) in std::mem::take(steps).into_iter().enumerate() {
            let is_read_later = is_read_after || last_read.is_some_and(|last| at < last);
            let mut extension = None;

            if let (Step::Read { bound, .. }, true) = (&step, self.reads(&step)) {
                if let Some(view) = view {
                    self.replaced.insert(*bound, view);
                    continue;
                }
                view = Some(*bound);
            } else if let Step::Write {
                parameter, value, ..
            } = &mut step
            {
                if let Some(earlier) = view.filter(|_| *parameter == self.set && is_read_later) {
                    let (name, binding) = self.extend_view(earlier, value, steps);
                    view = Some(name);
                    extension = Some(binding);
                }
            } else {
                // A read inside a branch would be out of scope after it.
                if view.is_none() && is_read_later {
                    view = self
                        .first_read(&step)
                        .map(|span| self.insert_read(span, steps));
                }
                for arm in step.inner_mut() {
                    self.steps(arm, view, false);
                }
            }

            steps.push(step);
            steps.extend(extension);
        }
        view
    }

    fn insert_read(&mut self, span: Span, steps: &mut Vec<Step>) -> BoundId {
        let bound = self.new_view(span);
        steps.push(Step::Read {
            bound,
            parameter: self.set,
            indices: Vec::new(),
            span,
        });
        bound
    }

    /// Names the messages `sent` in a step that is appended to `steps`. Returns the name of their union with `view`,
    /// and the step that binds it.
    fn extend_view(
        &mut self,
        view: BoundId,
        sent: &mut Expr,
        steps: &mut Vec<Step>,
    ) -> (BoundId, Step) {
        let span = sent.span;
        let messages = self.model.new_bound("sent", span, 0);
        let name = self.model.expr(ExprKind::Bound(messages), span);
        self.model.regions.inherit(name.id, sent.id);
        steps.push(Step::Let {
            bound: messages,
            value: std::mem::replace(sent, name),
            author: false,
        });

        let operands = [view, messages].map(|name| self.model.expr(ExprKind::Bound(name), span));
        let union = ExprKind::Builtin(Op::Union.row(), operands.into());
        let bound = self.new_view(span);
        let binding = Step::Let {
            bound,
            value: self.model.expr(union, span),
            author: false,
        };
        (bound, binding)
    }

    fn new_view(&mut self, span: Span) -> BoundId {
        let name = format!("{}Read", self.model.variable(self.set).name);
        self.model.new_bound(name, span, 0)
    }

    /// Copies the rest of `block` into the arms of the first statement after which the view depends on the arm that
    /// was taken (tail duplication).
    fn split_at_join(&mut self, block: &mut Block, has_view: bool) {
        let is_read_after = self.end_reads(&block.end);
        let joins = |&at: &usize| {
            let (before, from) = block.steps.split_at(at + 1);
            let step = &before[at];
            let is_read_before = has_view || before.iter().any(|step| self.reads(step));
            is_read_before && self.is_join(step, from, is_read_after)
        };
        let Some(at) = (0..block.steps.len()).find(joins) else {
            return;
        };

        let rest = Block {
            steps: block.steps.split_off(at + 1),
            end: std::mem::replace(&mut block.end, End::Goto(Jump::Error)),
        };
        let mut continued = |mut steps: Vec<Step>| {
            let copy = copy_block(self.model, &rest);
            steps.extend(copy.steps);
            Block {
                steps,
                end: copy.end,
            }
        };
        block.end = match block.steps.pop() {
            Some(Step::If(condition, then, otherwise)) => End::If(
                condition,
                Box::new(continued(then)),
                Box::new(continued(otherwise)),
            ),
            Some(Step::Either(arms)) => End::Either(arms.into_iter().map(continued).collect()),
            Some(_) | None => unreachable!("only a statement with arms is a join"),
        };
    }

    /// Returns `true` if an arm of `step` sends, and a read follows that arm or one of its own branches. `later` holds
    /// the next steps of the same list.
    fn is_join(&self, step: &Step, later: &[Step], is_read_after: bool) -> bool {
        let is_write =
            |step: &Step| matches!(step, Step::Write { parameter, .. } if *parameter == self.set);
        let arms = step.inner();
        if arms.is_empty() || !step.any(&is_write) {
            return false;
        }

        let has_join =
            |arm: &&[Step]| (0..arm.len()).any(|at| self.is_join(&arm[at], &arm[at + 1..], false));
        is_read_after || later.iter().any(|step| self.reads(step)) || arms.iter().any(has_join)
    }

    /// Returns the location of the first read of the set in `step`, at any depth.
    fn first_read(&self, step: &Step) -> Option<Span> {
        let mut first = None;
        step.each(&mut |step| {
            if let Step::Read {
                parameter, span, ..
            } = step
            {
                first = first.or((*parameter == self.set).then_some(*span));
            }
        });
        first
    }

    fn reads(&self, step: &Step) -> bool {
        self.first_read(step).is_some()
    }

    fn end_reads(&self, end: &End) -> bool {
        let reads = |block: &&Block| block.any_step(&|step| self.reads(step));
        end.blocks().iter().any(reads)
    }
}

/// Returns a copy of `block` whose expressions and bound names have new ids.
fn copy_block(model: &mut Model, block: &Block) -> Block {
    let mut copy = block.clone();
    let mut renamer = AlphaRenamer::new(model);
    copy.each_mut(&mut |block| {
        for step in &mut block.steps {
            step.each_mut(&mut |step| {
                step.each_expr_mut(&mut |e| *e = renamer.copy(e));
                if let Step::Let { bound, .. }
                | Step::Pick { bound, .. }
                | Step::Read { bound, .. } = step
                {
                    *bound = renamer.rename(*bound);
                }
            });
        }
        block.end.each_expr_mut(&mut |e| *e = renamer.copy(e));
    });
    copy
}
