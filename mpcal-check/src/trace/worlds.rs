//! The limits of a verdict on a model with `Effect`, whose worlds no log shows.

use super::{ProcessLog, Recording, Validation, Verdict};
use crate::engine::context::{ModelContext, PredicateKind};
use crate::engine::interpreted::Interpreted;

/// Adds to `validation` what it leaves unchecked, and withdraws a refutation that may rest on the value of a world.
pub(super) fn qualify(model: &Interpreted, recording: &Recording, validation: &mut Validation) {
    let model = &*model.shared;
    match &mut validation.verdict {
        Verdict::Explained { .. } | Verdict::Wrong { .. } => {
            validation.unchecked.extend(unchecked(model))
        }
        Verdict::Unexplained(divergence) if may_guess_results(model, recording) => {
            validation.verdict = Verdict::Open(std::mem::take(divergence));
        }
        Verdict::Unexplained(_) | Verdict::Open(_) => {}
    }
}

fn unchecked(model: &ModelContext) -> Vec<String> {
    let program = &model.program;
    let worlds = program.world_globals().into_iter();
    let mut lines: Vec<_> = worlds
        .filter_map(|at| program.globals().nth(at))
        .map(|name| format!("the value of {name}, and the results of the calls on it: no log shows when a call lands"))
        .collect();

    for invariant in model.invariants.iter().map(|at| &model.predicates[*at]) {
        if matches!(&invariant.kind, PredicateKind::State(predicate) if program.may_read_world(predicate))
        {
            lines.push(format!(
                "the invariant {}: it reads the world of an `Effect`",
                invariant.name
            ));
        }
    }
    lines.dedup();
    lines
}

/// Returns `true` if a process with an effect may have read a result in a step that was not recorded. The search guesses
/// such a result from a world that lacks the recorded calls.
fn may_guess_results(model: &ModelContext, recording: &Recording) -> bool {
    let program = &model.program;
    let mut callers = model
        .first
        .iter()
        .filter(|process| program.has_effect(process));
    callers.any(|process| {
        let is_own = |log: &&ProcessLog| {
            log.archetype == program.archetype(process)
                && process.id().is_none_or(|id| *id == log.id)
        };
        recording
            .processes
            .iter()
            .find(is_own)
            .is_none_or(|log| log.was_killed)
    })
}
