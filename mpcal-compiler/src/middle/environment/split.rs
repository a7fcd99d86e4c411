//! Splits code at a step, into the path that leads to the step and the code that follows it.

use crate::base::operators::Op;
use crate::ir::normal::{Block, End, Step};
use crate::ir::resolved::{Expr, ExprKind};

/// A step with the code around it. The copies keep the ids of the original.
pub(super) struct Split<'s> {
    /// The steps that run earlier. The condition of each enclosing `if` has become an `await`.
    pub(super) before: Vec<Step>,
    pub(super) step: &'s Step,
    /// The steps that run later, up to the terminator of the innermost block.
    pub(super) after: Vec<Step>,
}

/// Splits `steps` at each step that `is_wanted` accepts, in source order.
pub(super) fn split_steps<'s>(
    steps: &'s [Step],
    is_wanted: &dyn Fn(&Step) -> bool,
) -> Vec<Split<'s>> {
    let mut splits = Vec::new();
    for (position, step) in steps.iter().enumerate() {
        let earlier = &steps[..position];
        let later = &steps[position + 1..];
        if is_wanted(step) {
            splits.push(Split {
                before: earlier.to_vec(),
                step,
                after: later.to_vec(),
            });
        }

        let condition = if let Step::If(condition, ..) = step {
            Some(condition)
        } else {
            None
        };
        for (arm, inner) in step.inner().into_iter().enumerate() {
            for mut split in split_steps(inner, is_wanted) {
                split.enter(earlier, condition, arm);
                split.after.extend_from_slice(later);
                splits.push(split);
            }
        }
    }
    splits
}

/// Splits `block` like [`split_steps`]. Each split comes with the terminator that follows it.
pub(super) fn split_block<'s>(
    block: &'s Block,
    is_wanted: &dyn Fn(&Step) -> bool,
) -> Vec<(Split<'s>, &'s End)> {
    let in_steps = split_steps(&block.steps, is_wanted);
    let mut splits: Vec<_> = in_steps
        .into_iter()
        .map(|split| (split, &block.end))
        .collect();

    let condition = if let End::If(condition, ..) = &block.end {
        Some(condition)
    } else {
        None
    };
    for (arm, inner) in block.end.blocks().into_iter().enumerate() {
        for (mut split, end) in split_block(inner, is_wanted) {
            split.enter(&block.steps, condition, arm);
            splits.push((split, end));
        }
    }
    splits
}

impl Split<'_> {
    /// Prepends the steps that lead into an arm of an `either`, or of an `if` with `condition`.
    fn enter(&mut self, earlier: &[Step], condition: Option<&Expr>, arm: usize) {
        let guard = condition.map(|condition| match arm {
            0 => condition.clone(),
            _ => Expr {
                kind: ExprKind::Builtin(Op::Not.row(), vec![condition.clone()]),
                ..*condition
            },
        });
        self.before
            .splice(..0, earlier.iter().cloned().chain(guard.map(Step::Await)));
    }
}
