//! The reachability of `Done` in a process that runs on a node.

use super::{Backing, ProcessStorage};
use crate::ir::normal::{Block, Body, End, Jump, Normal, Section, Step};
use crate::ir::resolved::ExprKind;
use crate::ir::standard::Kind;

/// Returns a section that is reachable from the start of a process, and that can jump to `Done`.
pub(crate) fn last_section<'n>(
    normal: &'n Normal,
    storage: &ProcessStorage<'_>,
) -> Option<&'n Section> {
    let archetype = &normal.archetypes[storage.process.archetype.index()];
    let mut visited = Vec::new();
    let mut pending = vec![(archetype, archetype.sections.first()?)];
    while let Some((body, section)) = pending.pop() {
        if visited.iter().any(|known| std::ptr::eq(*known, section)) {
            continue;
        }
        visited.push(section);

        for end in possible_ends(&section.block, storage) {
            if let End::Call(procedure, ..) = end {
                let callee = &normal.procedures[procedure.index()];
                pending.extend(callee.sections.first().map(|first| (callee, first)));
            }

            let (End::Goto(jump) | End::Call(_, _, Some(jump))) = end else {
                continue;
            };
            if *jump == Jump::Done {
                return Some(section);
            }
            let next = body
                .sections
                .iter()
                .find(|next| *jump == Jump::Label(next.label));
            pending.extend(next.map(|next| (body, next)));
        }
    }
    None
}

/// Returns the sections that a process may run again and again without a way to `Done`, with those of the procedures
/// that they call.
pub(crate) fn endless_sections<'n>(
    normal: &'n Normal,
    storage: &ProcessStorage<'_>,
) -> Vec<&'n Section> {
    let archetype = &normal.archetypes[storage.process.archetype.index()];
    let mut endless: Vec<&Section> = archetype
        .sections
        .iter()
        .filter(|section| {
            let jumps = later_jumps(archetype, section, storage);
            jumps.contains(&&Jump::Label(section.label)) && !jumps.contains(&&Jump::Done)
        })
        .collect();

    let mut called = Vec::new();
    let mut next = 0;
    while let Some(&section) = endless.get(next) {
        next += 1;
        for end in possible_ends(&section.block, storage) {
            if let End::Call(procedure, ..) = end
                && !called.contains(procedure)
            {
                called.push(*procedure);
                endless.extend(&normal.procedures[procedure.index()].sections);
            }
        }
    }
    endless
}

/// Returns the jumps of `body` that a node can take in the section `first` or after it.
fn later_jumps<'n>(
    body: &'n Body,
    first: &'n Section,
    storage: &ProcessStorage<'_>,
) -> Vec<&'n Jump> {
    let mut jumps = Vec::new();
    let mut pending = vec![first];
    while let Some(section) = pending.pop() {
        for end in possible_ends(&section.block, storage) {
            let (End::Goto(jump) | End::Call(_, _, Some(jump))) = end else {
                continue;
            };
            if !jumps.contains(&jump) {
                jumps.push(jump);
                let is_target = |next: &&Section| *jump == Jump::Label(next.label);
                pending.extend(body.sections.iter().find(is_target));
            }
        }
    }
    jumps
}

/// Returns the jumps, calls and returns of `block` that a node can reach.
fn possible_ends<'b>(block: &'b Block, storage: &ProcessStorage<'_>) -> Vec<&'b End> {
    if always_blocks(&block.steps, storage) {
        return Vec::new();
    }

    match &block.end {
        End::If(condition, then, _) if matches!(condition.kind, ExprKind::Bool(true)) => {
            possible_ends(then, storage)
        }
        End::If(..) | End::Either(_) => {
            let arms = block.end.blocks().into_iter();
            arms.flat_map(|arm| possible_ends(arm, storage)).collect()
        }
        End::Goto(_) | End::Return | End::Call(..) => vec![&block.end],
    }
}

/// Returns `true` if `steps` await `FALSE`, or a `Crash`, which never fires on a node.
fn always_blocks(steps: &[Step], storage: &ProcessStorage<'_>) -> bool {
    let mut crashes = Vec::new();
    steps.iter().any(|step| {
        if let Step::Read {
            bound, parameter, ..
        } = step
        {
            let backing = storage.parameter(*parameter).map(|stored| stored.backing);
            crashes
                .extend((backing.and_then(Backing::kind) == Some(Kind::Crash)).then_some(*bound));
        }

        let Step::Await(guard) = step else {
            return false;
        };
        matches!(guard.kind, ExprKind::Bool(false))
            || matches!(guard.kind, ExprKind::Bound(answer) if crashes.contains(&answer))
    })
}
