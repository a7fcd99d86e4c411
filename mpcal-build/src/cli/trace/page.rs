//! The pages of `trace check --html` and `trace show --html`.
//!
//! After validation, the page has the model's behaviour as far as it matches the logs. It then shows the step of each
//! process that the model rejects, and a few of the steps that follow.

use std::collections::HashMap;
use std::path::Path;

use mpcal_check::trace::{Divergence, ProcessLog, Recording, Step, Verdict};
use mpcal_check::State;
use mpcal_compiler::eval::Program;
use mpcal_compiler::Compilation;
use mpcal_view::{Access, Document, Fault, FaultKind, LaneId, Origin, Outcome, OutcomeKind, Run, StepKind};

use crate::cli::page::{Model, Page};

/// The maximum number of steps on a page. The earliest steps of a longer run are left out.
const MAX_STEPS: usize = 100_000;

/// The number of steps of each process that are shown after its rejected step.
const STEPS_AFTER: usize = 3;

fn name(log: &ProcessLog) -> String {
    format!("{}({})", log.archetype, log.id)
}

/// Returns the time of `step` in seconds since the first step of `recording`.
fn clock(recording: &Recording) -> impl Fn(&Step) -> Option<f64> {
    let first = recording.processes.iter().filter_map(|log| log.steps.first()).map(|step| step.time).min().unwrap_or(0);
    move |step| (step.time != Step::NEVER).then(|| step.time.saturating_sub(first) as f64 / 1e9)
}

fn mark_restart(run: &mut Run, lane: Option<LaneId>, process: &str, index: usize) {
    let mut fault = Fault::new(FaultKind::Crash, format!("{process} has restarted"), index);
    (fault.lanes, fault.end) = (lane.into_iter().collect(), Some(index));
    run.fault(fault);
}

fn note_omitted(run: &mut Run, omitted: usize) {
    if omitted > 0 {
        run.fact("steps", format!("the first {omitted} are not shown"));
    }
}

/// Returns the page of the recorded steps alone, in order of time.
pub(super) fn of_recording(recording: &Recording) -> Document {
    let (mut run, clock) = (Run::new("step logs", Origin::Trace), clock(recording));
    let mut steps = Vec::new();
    for log in &recording.processes {
        let lane = run.lane(name(log), Some(log.id.clone()), None);
        steps.extend(log.steps.iter().map(|step| (lane, log, step)));
    }
    steps.sort_by_key(|(.., step)| step.time);
    let omitted = steps.len().saturating_sub(MAX_STEPS);
    note_omitted(&mut run, omitted);
    run.push(mpcal_view::Step::default());
    for (lane, log, logged) in &steps[omitted..] {
        let mut step = mpcal_view::Step::default();
        (step.lane, step.label, step.time) = (Some(*lane), Some(run.label(&logged.label, None)), clock(logged));
        step.accesses = logged.accesses().iter().filter_map(Access::logged).collect();
        let index = run.push(step);
        if logged.starts_again {
            mark_restart(&mut run, Some(*lane), &name(log), index);
        }
    }
    run.finish(Outcome::new(OutcomeKind::Incomplete, "the recorded steps, not checked against a model"))
}

/// Returns the page of a validation. `origins` has the recorded step that leads to each state of the verdict's behaviour,
/// as indices of a process and of its step. `summary` is the verdict as text.
pub(super) fn of_validation(
    file: &Path,
    compilation: &Compilation,
    recording: &Recording,
    (verdict, origins): (&Verdict, &[Option<(usize, usize)>]),
    summary: &str,
) -> Result<Document, String> {
    let mut program = Program::of(compilation)?;
    if program.has_opaque_sets() {
        program = program.with_opaque_values(&recording.opaque_values());
    }
    let mut page = Page::new(file, Origin::Trace, compilation.sources(), Model::Archetypes(&program));
    let behaviour = match verdict {
        Verdict::Explained { behaviour, .. } | Verdict::Wrong { behaviour, .. } => behaviour,
        Verdict::Unexplained(divergence) | Verdict::Open(divergence) => &divergence.behaviour,
    };
    let (omitted, clock) = (behaviour.len().saturating_sub(MAX_STEPS + 1), clock(recording));
    note_omitted(&mut page.run, omitted);
    if let Some(first) = behaviour.get(omitted) {
        page.extend(&[State { step: None, components: first.components.clone() }]);
    }
    // The index on the page of each state, by the number of recorded steps before it.
    let (mut positions, mut matched) = (HashMap::new(), origins.iter().take(omitted + 1).flatten().count());
    for (state, origin) in behaviour.iter().zip(origins).skip(omitted + 1) {
        let logged = origin.map(|(process, step)| (&recording.processes[process], step));
        let logged = logged.map(|(log, step)| (log, &log.steps[step]));
        let mut step = page.describe(state, logged.map(|(_, step)| step.accesses()).as_deref());
        step.time = logged.and_then(|(_, step)| clock(step));
        step.text = logged.is_none().then(|| "not in the logs: the model needs this step".to_owned());
        let lane = step.lane;
        let index = page.take(step, state);
        if let Some((log, logged)) = logged {
            matched += 1;
            positions.insert(matched, index);
            if logged.starts_again {
                mark_restart(&mut page.run, lane, &name(log), index);
            }
        }
    }
    let summary = summary.lines().next().unwrap_or_default();
    let outcome = match verdict {
        Verdict::Explained { .. } => Outcome::new(OutcomeKind::Ok, summary),
        Verdict::Wrong { steps, .. } => {
            let mut outcome = Outcome::new(OutcomeKind::Invariant, summary);
            outcome.step = Some(positions.get(steps).copied().unwrap_or(0));
            outcome
        }
        Verdict::Unexplained(divergence) => reject(&mut page, recording, divergence, OutcomeKind::Rejected, summary),
        Verdict::Open(divergence) => reject(&mut page, recording, divergence, OutcomeKind::Incomplete, summary),
    };
    Ok(page.run.finish(outcome))
}

/// Appends the steps at and after `divergence`, and returns the outcome, which selects the likeliest cause.
fn reject(
    page: &mut Page<'_>,
    recording: &Recording,
    divergence: &Divergence,
    kind: OutcomeKind,
    summary: &str,
) -> Outcome {
    let (mut outcome, clock) = (Outcome::new(kind, summary), clock(recording));
    page.run.fact("matched steps", format!("{} of {}", divergence.explained, divergence.all));
    if page.run.last().is_none() {
        page.run.push(mpcal_view::Step::default());
    }
    for offset in 0..=STEPS_AFTER {
        for unmatched in &divergence.next {
            let log = recording.processes.iter().find(|log| name(log) == unmatched.process);
            let Some(logged) = log.and_then(|log| log.steps.get(unmatched.number - 1 + offset)) else { continue };
            let mut step = page.untaken_step(&unmatched.process, &logged.label);
            (step.kind, step.time) = (Some(StepKind::Unchecked), clock(logged));
            step.accesses = logged.accesses().iter().filter_map(Access::logged).collect();
            // These steps are not in causal order, so only a rejected step receives, and none of them sends.
            step.accesses.iter_mut().for_each(|access| access.is_mapped = offset == 0 && !access.is_write);
            if offset > 0 {
                page.run.push(step);
                continue;
            }
            let (process, why) = (&unmatched.process, &unmatched.why);
            (step.kind, step.text, step.span) = (Some(StepKind::Rejected), Some(why.clone()), page.line_in(why));
            if outcome.step.is_none() {
                outcome.details.push(format!("step {} of {process}, {}: {why}", unmatched.number, unmatched.label));
                outcome.span = step.span;
            }
            outcome.step = outcome.step.or(Some(page.run.push(step)));
        }
    }
    outcome
}
