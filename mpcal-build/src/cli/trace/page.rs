//! The pages of `trace check --html` and `trace show --html`.
//!
//! After validation, the page has the model's behaviour as far as it matches the logs. It then shows the step of each
//! process that the model rejects, and a few of the steps that follow.

use std::collections::HashMap;
use std::path::Path;

use mpcal_check::trace::{Divergence, ProcessLog, Recording, Step, StepId, Validation, Verdict};
use mpcal_check::{Failure, State};
use mpcal_compiler::Compilation;
use mpcal_exec::Program;
use mpcal_view::{
    Access, Document, Fault, FaultKind, LaneId, Origin, Outcome, OutcomeKind, Run, StepKind,
};

use crate::cli::page::{Model, Page};

/// The maximum number of steps on a page. A longer run is shown at its end, or around a violation.
const MAX_STEPS: usize = 100_000;

/// The number of steps of each process that are shown after its rejected step.
const STEPS_AFTER: usize = 3;

fn name(log: &ProcessLog) -> String {
    format!("{}({})", log.archetype, log.id)
}

/// Returns the time of `step` in seconds since the first step of `recording`.
fn clock(recording: &Recording) -> impl Fn(&Step) -> Option<f64> + use<> {
    let first = recording
        .processes
        .iter()
        .filter_map(|log| log.steps.first())
        .map(|step| step.time)
        .min()
        .unwrap_or(0);
    move |step| (step.time != Step::NEVER).then(|| step.time.saturating_sub(first) as f64 / 1e9)
}

fn mark_restart(run: &mut Run, lane: Option<LaneId>, process: &str, index: usize) {
    let mut fault = Fault::new(FaultKind::Crash, format!("{process} has restarted"), index);
    (fault.lanes, fault.end) = (lane.into_iter().collect(), Some(index));
    run.fault(fault);
}

fn note_omitted(run: &mut Run, first: usize, last: usize) {
    for (end, count) in [("first", first), ("last", last)]
        .into_iter()
        .filter(|(_, count)| *count > 0)
    {
        run.fact("steps", format!("the {end} {count} are not shown"));
    }
}

/// Returns the page of the recorded steps alone, in order of time.
pub(super) fn of_recording(recording: &Recording) -> Document {
    let mut run = Run::new("step logs", Origin::Trace);
    let clock = clock(recording);
    let mut steps = Vec::new();
    for log in &recording.processes {
        let lane = run.lane(name(log), Some(log.id.clone()), None);
        steps.extend(log.steps.iter().map(|step| (lane, log, step)));
    }
    steps.sort_by_key(|(.., step)| step.time);
    let omitted = steps.len().saturating_sub(MAX_STEPS);
    note_omitted(&mut run, omitted, 0);
    run.push(mpcal_view::Step::default());
    for (lane, log, logged) in &steps[omitted..] {
        let mut step = mpcal_view::Step::default();
        (step.lane, step.label, step.time) = (
            Some(*lane),
            Some(run.label(&logged.label, None)),
            clock(logged),
        );
        step.accesses = logged
            .accesses()
            .iter()
            .filter_map(Access::logged)
            .collect();
        let index = run.push(step);
        if logged.starts_again {
            mark_restart(&mut run, Some(*lane), &name(log), index);
        }
    }
    run.finish(Outcome::new(
        OutcomeKind::Incomplete,
        "the recorded steps, not checked against a model",
    ))
}

/// Returns the page of a validation. `summary` is the verdict as text.
pub(super) fn of_validation(
    file: &Path,
    compilation: &Compilation,
    recording: &Recording,
    Validation {
        verdict,
        origins,
        messages,
        ..
    }: &Validation,
    summary: &str,
) -> Result<Document, String> {
    let mut program = Program::of(compilation)?;
    if program.has_opaque_sets() {
        program = program.with_opaque_values(&recording.opaque_values());
    }
    let mut page = Page::new(
        file,
        Origin::Trace,
        compilation.sources(),
        Model::Archetypes(&program),
    );
    let (kind, behaviour) = match verdict {
        Verdict::Explained { behaviour, .. } => (OutcomeKind::Ok, behaviour),
        Verdict::Wrong { behaviour, .. } => (OutcomeKind::Invariant, behaviour),
        Verdict::Unexplained(divergence) => (OutcomeKind::Rejected, &divergence.behaviour),
        Verdict::Open(divergence) => (OutcomeKind::Incomplete, &divergence.behaviour),
    };
    let mut outcome = Outcome::new(kind, summary.lines().next().unwrap_or_default());
    // The index of the first state that may violate the invariant. Unrecorded steps may follow before one does.
    let violation = match verdict {
        Verdict::Wrong { steps, failure, .. } => {
            let mut recorded = origins
                .iter()
                .enumerate()
                .filter(|(_, origin)| origin.is_some());
            Some((
                steps
                    .checked_sub(1)
                    .and_then(|last| recorded.nth(last))
                    .map_or(0, |(at, _)| at),
                failure,
            ))
        }
        Verdict::Explained { .. } | Verdict::Unexplained(_) | Verdict::Open(_) => None,
    };
    let omitted = behaviour.len().saturating_sub(MAX_STEPS + 1);
    let omitted = violation.map_or(omitted, |(at, _)| {
        omitted.min(at.saturating_sub(MAX_STEPS / 2))
    });
    note_omitted(
        &mut page.run,
        omitted,
        behaviour.len().saturating_sub(omitted + MAX_STEPS + 1),
    );
    outcome.step = violation.map(|(at, _)| at - omitted);
    let mut senders = HashMap::<StepId, Vec<StepId>>::new();
    let mut positions = HashMap::new();
    messages
        .iter()
        .for_each(|(send, receive)| senders.entry(*receive).or_default().push(*send));
    let clock = clock(recording);
    for (at, (state, origin)) in behaviour
        .iter()
        .zip(origins)
        .enumerate()
        .skip(omitted)
        .take(MAX_STEPS + 1)
    {
        if at == omitted {
            page.extend(&[State {
                step: None,
                components: state.components.clone(),
            }]);
        } else {
            let logged = origin.map(|id| (&recording.processes[id.process], id.step));
            let logged = logged.map(|(log, step)| (log, &log.steps[step]));
            let mut step = page.describe(state, logged.map(|(_, step)| step.accesses()).as_deref());
            step.time = logged.and_then(|(_, step)| clock(step));
            step.text = logged
                .is_none()
                .then(|| "not in the logs: the model needs this step".to_owned());
            let sends = origin.and_then(|id| senders.get(&id)).into_iter().flatten();
            step.senders = sends
                .filter_map(|send| positions.get(send).copied())
                .collect();
            let lane = step.lane;
            let index = page.take(step, state);
            positions.extend(origin.map(|id| (id, index)));
            if let Some((log, _)) = logged.filter(|(_, step)| step.starts_again) {
                mark_restart(&mut page.run, lane, &name(log), index);
            }
        }
        if let Some((first, Failure::Invariant(invariant))) = violation {
            let is_due =
                (at == first || (at > first && origin.is_none())) && outcome.explanation.is_empty();
            if is_due && page.explain_last_state(invariant, &mut outcome) {
                outcome.step = page.run.last();
            }
        }
    }
    if let Verdict::Unexplained(divergence) | Verdict::Open(divergence) = verdict {
        reject(&mut page, recording, divergence, &mut outcome);
    }
    Ok(page.run.finish(outcome))
}

/// Appends the steps at and after `divergence`, and selects the likeliest cause in `outcome`.
fn reject(
    page: &mut Page<'_>,
    recording: &Recording,
    divergence: &Divergence,
    outcome: &mut Outcome,
) {
    // A search that has given up has not shown that the model rejects anything.
    let kind = if outcome.kind == OutcomeKind::Rejected {
        StepKind::Rejected
    } else {
        StepKind::Unchecked
    };
    let clock = clock(recording);
    page.run.fact(
        "matched steps",
        format!("{} of {}", divergence.explained, divergence.all),
    );
    if page.run.last().is_none() {
        page.run.push(mpcal_view::Step::default());
    }
    for offset in 0..=STEPS_AFTER {
        for unmatched in &divergence.next {
            let log = recording
                .processes
                .iter()
                .find(|log| name(log) == unmatched.process);
            let Some(logged) = log.and_then(|log| log.steps.get(unmatched.number - 1 + offset))
            else {
                continue;
            };
            let mut step = page.untaken_step(&unmatched.process, &logged.label);
            (step.kind, step.time) = (Some(StepKind::Unchecked), clock(logged));
            step.accesses = page.logged_accesses(&unmatched.process, &logged.accesses());
            // These steps are not in causal order, so only a rejected step receives, and none of them sends.
            step.accesses
                .iter_mut()
                .for_each(|access| access.is_mapped = offset == 0 && !access.is_write);
            if offset > 0 {
                page.run.push(step);
                continue;
            }
            let process = &unmatched.process;
            let why = &unmatched.why;
            (step.kind, step.text, step.span) = (Some(kind), Some(why.clone()), page.line_in(why));
            if outcome.step.is_none() {
                outcome.details.push(format!(
                    "step {} of {process}, {}: {why}",
                    unmatched.number, unmatched.label
                ));
                outcome.span = step.span;
            }
            outcome.step = outcome.step.or(Some(page.run.push(step)));
        }
    }
}
