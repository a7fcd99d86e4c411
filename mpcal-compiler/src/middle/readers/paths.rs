//! The variables that a critical section accesses, and its restriction to the paths that have a given access.

use crate::ir::normal::{Block, End, Jump, Step};
use crate::ir::resolved::{Argument, Expr, VariableId};

/// The direction of an access.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Access {
    Read,
    Write,
}

/// A predicate on accesses.
pub(super) type Test<'t> = &'t dyn Fn(VariableId, Access) -> bool;

type Accesses = Vec<(VariableId, Access)>;

fn add_reads(e: &Expr, found: &mut Accesses) {
    found.extend(e.variables().into_iter().map(|id| (id, Access::Read)));
}

/// Returns the accesses of `step`, without those of its branches.
fn of_step(step: &Step) -> Accesses {
    let mut found = Vec::new();
    step.each_expr(&mut |e| add_reads(e, &mut found));
    if let Step::Read { parameter, .. } = step {
        found.push((*parameter, Access::Read));
    }
    if let Step::Write { parameter: id, .. } | Step::Assign { variable: id, .. } = step {
        found.push((*id, Access::Write));
    }
    found
}

/// Returns the accesses of `end`, without those of its branches. A procedure may read and write each `ref` argument.
fn of_end(end: &End) -> Accesses {
    let mut found = Vec::new();
    end.each_expr(&mut |e| add_reads(e, &mut found));
    if let End::Call(_, arguments, _) = end {
        for argument in arguments {
            if let Argument::Ref(id, ..) = argument {
                found.extend([(*id, Access::Read), (*id, Access::Write)]);
            }
        }
    }
    found
}

/// Returns the accesses on all paths through `block`.
pub(super) fn accesses(block: &Block) -> Accesses {
    let mut found = Vec::new();
    block.each_step(&mut |step| found.extend(of_step(step)));
    block.each(&mut |block| found.extend(of_end(&block.end)));
    found
}

fn passes(accesses: Accesses, test: Test<'_>) -> bool {
    accesses.into_iter().any(|(id, access)| test(id, access))
}

fn step_has(step: &Step, test: Test<'_>) -> bool {
    step.any(&|step| passes(of_step(step), test))
}

/// Returns `true` if some path through `block` has an access that passes `test`.
pub(super) fn has(block: &Block, test: Test<'_>) -> bool {
    passes(accesses(block), test)
}

/// Returns `block` without the branches that share no path with an access that passes `test`, or `None` if it has no
/// such access.
pub(super) fn restrict(block: &Block, test: Test<'_>) -> Option<Block> {
    let is_in_steps = block.steps.iter().any(|step| step_has(step, test));
    let is_in_end = passes(of_end(&block.end), test);
    let is_in_branch = block.end.blocks().iter().any(|branch| has(branch, test));

    if is_in_end || (is_in_steps && is_in_branch) {
        return Some(block.clone());
    }
    if is_in_steps {
        return Some(Block {
            steps: restrict_steps(&block.steps, test),
            end: block.end.clone(),
        });
    }

    let mut steps = block.steps.clone();
    let end = match &block.end {
        End::If(condition, then, otherwise) if is_in_branch => {
            let [then, otherwise] = [then, otherwise].map(|branch| {
                Box::new(restrict(branch, test).unwrap_or(Block {
                    steps: Vec::new(),
                    end: End::Goto(Jump::Error),
                }))
            });
            End::If(condition.clone(), then, otherwise)
        }
        End::Either(branches) if is_in_branch => {
            let kept = branches.iter().filter_map(|branch| restrict(branch, test));
            match <[Block; 1]>::try_from(kept.collect::<Vec<_>>()) {
                Ok([only]) => {
                    steps.extend(only.steps);
                    only.end
                }
                Err(several) => End::Either(several),
            }
        }
        End::If(..) | End::Either(_) | End::Goto(_) | End::Return | End::Call(..) => return None,
    };
    Some(Block { steps, end })
}

/// Restricts a list of steps like [`restrict`]. The result is empty if no access passes `test`.
fn restrict_steps(steps: &[Step], test: Test<'_>) -> Vec<Step> {
    let mut positions = (0..steps.len()).filter(|at| step_has(&steps[*at], test));
    let Some(at) = positions.next() else {
        return Vec::new();
    };

    // A path through one of two such steps can take any branch of the other.
    let step = &steps[at];
    if positions.next().is_some() || passes(of_step(step), test) {
        return steps.to_vec();
    }

    let branches = step.inner().into_iter();
    let mut branches: Vec<_> = branches.map(|list| restrict_steps(list, test)).collect();
    let restricted = if let (Step::If(condition, ..), [then, otherwise]) = (step, &branches[..]) {
        vec![Step::If(condition.clone(), then.clone(), otherwise.clone())]
    } else {
        branches.retain(|branch| !branch.is_empty());
        match <[Vec<Step>; 1]>::try_from(branches) {
            Ok([only]) => only,
            Err(several) => vec![Step::Either(several)],
        }
    };
    [&steps[..at], &restricted[..], &steps[at + 1..]].concat()
}
