//! The lint `early-exit`: a process can terminate, although the contract of its macro says that others need its node.

use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::ir::contract::ExitRule;
use crate::ir::normal::{Block, End, Jump, Normal, Section, Step};
use crate::ir::resolved::{Argument, ExprKind, Initial, Model, Process, Standard, VariableId};
use crate::ir::storage::{Backing, ProcessStorage};

pub(crate) fn warn_early_exits(model: &Model, normal: &Normal, out: &mut Diagnostics) {
    for process in &model.processes {
        for (argument, mapping) in process.arguments.iter().zip(&process.mappings) {
            let (Argument::Ref(global, _, span), Some(mapping)) = (argument, mapping) else {
                continue;
            };
            let must_stay = model.contract_of(*mapping).exit.contains(&ExitRule::Stay);
            if !must_stay || !has_peers(model, process, *global) {
                continue;
            }
            let Some(last) = last_section(normal, &ProcessStorage::new(model, normal, process))
            else {
                continue;
            };

            let name = model.mapping_macros[mapping.index()].name;
            let message = format!(
                "`{}` can terminate while other processes need its node",
                process.name
            );
            out.push(
                Diagnostic::warning("early-exit", *span, message)
                    .because(format!("`{name}` runs on the nodes of all its processes, and a finished node exits"))
                    .and(last.span, "this step can reach `Done`")
                    .help("end the process with a `while (TRUE)` loop that keeps reading"),
            );
        }
    }
}

/// Returns `true` if more than one process may map `global`, as `process` does.
fn has_peers(model: &Model, process: &Process, global: VariableId) -> bool {
    let maps_global = |other: &&Process| {
        other.arguments.iter().zip(&other.mappings).any(
            |clause| matches!(clause, (Argument::Ref(passed, ..), Some(_)) if *passed == global),
        )
    };
    matches!(process.selves, Initial::Element(_))
        || model.processes.iter().filter(maps_global).count() > 1
}

/// Returns a section that is reachable from the start of a process, and that can jump to `Done`.
fn last_section<'n>(normal: &'n Normal, storage: &ProcessStorage<'_>) -> Option<&'n Section> {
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
            crashes.extend((backing == Some(Backing::Standard(Standard::Crash))).then_some(*bound));
        }

        let Step::Await(guard) = step else {
            return false;
        };
        matches!(guard.kind, ExprKind::Bool(false))
            || matches!(guard.kind, ExprKind::Bound(answer) if crashes.contains(&answer))
    })
}
