//! Replays a counterexample on generated code or on a model, so that it can serve as a regression test.
//!
//! The input is the text of a counterexample as `mpcal-build verify` prints it. The result says whether the code can
//! take the same steps to the same states, and what it can do after the last one.

use std::collections::BTreeSet;

#[cfg(feature = "interpret")]
use mpcal_compiler::{Compilation, with_stack};
#[cfg(feature = "runtime")]
use mpcal_runtime::Model;

#[cfg(feature = "runtime")]
use crate::engine::compiled::Compiled;
#[cfg(feature = "interpret")]
use crate::engine::context::display::is_departure;
#[cfg(feature = "interpret")]
use crate::engine::interpreted::scenario::translation_of;
use crate::model::report::State;
use crate::model::system::{StateStatus, System, Worker};

/// The result of replaying a behaviour on generated code, or on the model that it comes from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Replayed {
    /// The generated code cannot take one of the counterexample's steps. The message names that step and lists the
    /// states that the code can reach instead.
    Missed(String),
    /// The generated code takes all steps of the counterexample. In the last state it does not deadlock, and no further
    /// step fails.
    Goes,
    /// The generated code takes all steps of the counterexample, and the last state is a deadlock. That is, no process
    /// can take a step, although some process has not terminated.
    Stuck,
    /// The generated code takes all steps of the counterexample, and a further step from the last state fails with this
    /// message.
    Fails(String),
}

/// Replays the text of a behaviour on the generated model `M`.
///
/// Each state in `behaviour` starts with a line such as `2: Client(1) takes ask`. The first starts with
/// `1: initial state`.
///
/// # Examples
///
/// This example needs the generated module `lock`. `mpcal-build verify --test` writes a complete test of this form.
///
/// ```ignore
/// let replayed = mpcal_check::replay::<lock::Variables>(lock::Constants::checked(), BEHAVIOUR);
/// assert!(matches!(replayed, Ok(Replayed::Missed(_))), "two clients hold the lock again: {replayed:?}");
/// ```
///
/// # Errors
///
/// Returns a message if the text is not a behaviour of this model, because it starts in a different state or names an
/// unknown label.
#[cfg(feature = "runtime")]
pub fn replay<M: Model>(constants: M::Constants, behaviour: &str) -> Result<Replayed, String> {
    let system =
        Compiled::<M>::new(constants, Vec::new(), Vec::new()).map_err(|error| error.to_string())?;
    let labels = system.worker().map_err(|error| error.to_string())?.taken();

    replay_on(&system, behaviour, &|step| {
        labels
            .iter()
            .any(|(archetype, label, _)| is_step_at(step, archetype, label))
    })
}

/// Replays the text of a behaviour on a model, with the crashes and the environment steps that generated code lacks.
///
/// A crash loses what the model now says that it loses, so adding `@durable` can make the behaviour impossible.
/// `mpcal-build verify --test` writes a test that calls this function.
///
/// # Errors
///
/// Returns a message if the model is invalid, or if the text starts in a different state or names an unknown label.
#[cfg(feature = "interpret")]
pub fn replay_model(compilation: &Compilation, behaviour: &str) -> Result<Replayed, String> {
    with_stack(|| {
        let system = translation_of(compilation)?;
        let (program, _) = system
            .processes()
            .ok_or("the specification has no processes")?;
        let processes = program.initial_processes().unwrap_or_default();

        replay_on(&system, behaviour, &|step| {
            let is_label = processes.iter().any(|process| {
                let archetype = program.archetype(process);
                program
                    .labels(process)
                    .any(|label| is_step_at(step, archetype, label))
            });
            is_label || is_departure(step) || system.action_span(step).is_some()
        })
    })
}

fn is_step_at(step: &str, archetype: &str, label: &str) -> bool {
    step.starts_with(archetype) && step.ends_with(&format!(" takes {label}"))
}

/// Replays `behaviour`. A step that `is_known` rejects is an error, so that renaming a label does not pass a test.
fn replay_on(
    system: &impl System,
    behaviour: &str,
    is_known: &dyn Fn(&str) -> bool,
) -> Result<Replayed, String> {
    let mut worker = system.worker().map_err(|error| error.to_string())?;
    let initial = system.initial().map_err(|error| error.to_string())?;
    let mut states = states(behaviour).into_iter();
    let Some((_, first)) = states.next() else {
        return Err("the behaviour has no state: expected the line `1: initial state`".to_owned());
    };
    // Several states can have the same text, so all states that match the behaviour so far are tracked.
    let mut candidates: Vec<_> = initial
        .chunks(system.width())
        .map(|row| (row.to_vec(), State::of(&worker, None, row)))
        .collect();
    let alternatives: BTreeSet<_> = candidates
        .iter()
        .map(|(_, state)| state.since(None).to_string())
        .collect();
    candidates.retain(|(_, state)| matches_text(state, None, &first));
    if candidates.is_empty() {
        return Err(missed(1, "initial state", &first, &alternatives));
    }
    for (number, (step, expected)) in (2..).zip(states) {
        if !is_known(&step) {
            return Err(format!(
                "state {number}: `{step}` does not name a label of the model"
            ));
        }
        let mut next = Vec::new();
        let mut alternatives = BTreeSet::new();
        for (row, earlier) in &candidates {
            let mut found = Vec::new();
            let failed = worker
                .steps(row, &mut |action, row| found.push((action, row.to_vec())))
                .err();
            alternatives.extend(failed.map(|failure| failure.to_string()));
            for (action, to) in found {
                let state = State::of(&worker, Some((row, action)), &to);
                let taken = state.step.as_ref().map(title);

                // Tests from earlier releases name a departure after the label at which the member leaves.
                let is_named =
                    taken.as_ref() == Some(&step) || title(&worker.describe(row, action)) == step;
                if is_named && matches_text(&state, Some(earlier), &expected) {
                    next.push((to, state));
                } else {
                    alternatives.insert(format!(
                        "{}\n{}",
                        taken.unwrap_or_default(),
                        state.since(Some(earlier))
                    ));
                }
            }
        }
        if next.is_empty() {
            return Ok(Replayed::Missed(missed(
                number,
                &step,
                &expected,
                &alternatives,
            )));
        }

        // Several paths of a step can lead to one state.
        next.sort_by(|(one, _), (other, _)| one.cmp(other));
        next.dedup_by(|(one, _), (other, _)| one == other);
        candidates = next;
    }
    let mut last = Replayed::Goes;
    for (row, _) in &candidates {
        let mut successor_count = 0;
        match worker.steps(row, &mut |_, _| successor_count += 1) {
            Err(failure) => return Ok(Replayed::Fails(failure.to_string())),
            Ok(StateStatus::Goes) if successor_count == 0 => last = Replayed::Stuck,
            Ok(_) => {}
        }
    }
    Ok(last)
}

fn title((process, label): &(String, String)) -> String {
    match &**process {
        "" => label.clone(),
        _ => format!("{process} takes {label}"),
    }
}

fn missed(number: usize, step: &str, expected: &str, alternatives: &BTreeSet<String>) -> String {
    let alternatives: String = alternatives
        .iter()
        .map(|other| format!("{other}\n"))
        .collect();
    format!(
        "state {number} is not reached: {step}\n{expected}\nThe code can reach these states instead:\n{alternatives}"
    )
}

/// Parses a printed counterexample into one pair for each state. The pair holds the step that led to the state, such as
/// `Client(1) takes ask`, and the lines that show the state's variables.
fn states(behaviour: &str) -> Vec<(String, String)> {
    let mut states: Vec<(String, String)> = Vec::new();
    for line in behaviour.lines().map(str::trim_end) {
        let step = line
            .split_once(": ")
            .filter(|(number, _)| number.parse() == Ok(states.len() + 1));
        match (step, states.last_mut()) {
            (Some((_, step)), _) => states.push((step.to_owned(), String::new())),
            (None, Some((_, text))) => *text += &format!("{}\n", line.trim_start()),
            (None, None) => {}
        }
    }
    states
}

/// Returns `true` if `state` matches `expected`, the text of one state in a printed counterexample. The order of the
/// lines is ignored.
///
/// A counterexample shows only what each step changed. If the preceding state is given as `earlier`, only the
/// differences from it are compared with `expected`.
fn matches_text(state: &State, earlier: Option<&State>, expected: &str) -> bool {
    let text = state.since(earlier).to_string();
    let sorted = |lines: &str| {
        lines
            .lines()
            .map(|line| line.trim().to_owned())
            .filter(|line| !line.is_empty())
            .collect::<BTreeSet<_>>()
    };
    sorted(&text) == sorted(expected)
}
