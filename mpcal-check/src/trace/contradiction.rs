//! The search for a recorded step that contradicts the model in every interleaving.
//!
//! Each process's log is replayed in isolation, with the logged result for each read. That takes linear time, and finds
//! the mismatches that lie in the process itself, such as a wrong write or a variable that a restart has reset. The
//! search for a behaviour could show the same only by trying all interleavings.
//!
//! The read of a message that was never sent is a contradiction too, provided that the logs of all senders are complete.

use std::collections::VecDeque;

use mpcal_compiler::eval::{Isolated, IsolatedStep};
use mpcal_values::{Seq, Value};

use super::incarnations::CrashAnalysis;
use super::logs::{Logs, MAX_UNDONE_STEPS};
use super::messages::{value_in, Messages};
use super::schedule::Event;
use crate::engine::interpreted::trace_state::TraceState;
use crate::engine::interpreted::Interpreted;

/// The number of possible local states at which the replay of a process gives up.
const MAX_STATES: usize = 256;

/// A recorded step that no behaviour of the model contains.
pub(super) struct Contradiction {
    pub(super) step: Event,
    pub(super) why: String,
    /// `true` if `why` starts with the statement to blame.
    pub(super) has_location: bool,
}

/// Returns the earliest contradiction in `logs` that their `messages`, or isolated replays from the `initial` states,
/// reveal.
pub(super) fn find(
    model: &Interpreted,
    (logs, messages): (&Logs<'_>, &Messages<'_>),
    initial: &[TraceState],
    open: &[bool],
) -> Option<Contradiction> {
    let crashes = CrashAnalysis::new(model, logs);
    let of_process = |n: usize| {
        let isolate = |state: &TraceState| {
            model
                .program()
                .isolate(&state.globals, &state.processes[n], open)
        };
        replay(
            model,
            logs,
            &crashes,
            n,
            distinct(initial.iter().map(isolate))?,
        )
    };
    let all = unsent_message(model, logs, messages, initial)
        .into_iter()
        .chain((0..logs.steps.len()).filter_map(of_process));
    all.min_by_key(|contradiction| logs.step(contradiction.step).time)
}

/// Returns the earliest read from a standard link that no process can have supplied with its message.
fn unsent_message(
    model: &Interpreted,
    logs: &Logs<'_>,
    messages: &Messages<'_>,
    initial: &[TraceState],
) -> Option<Contradiction> {
    let program = model.program();
    let empty = Value::Seq(Seq::new());
    let has_all_sends = |at: u16| {
        program.is_network(at)
            && (0..logs.steps.len())
                .all(|n| logs.is_complete(n) || !program.can_write(model.process(n), at))
    };
    let has_all_sends: Vec<_> = (0..program.globals().count())
        .map(|at| has_all_sends(at as u16))
        .collect();
    let certain = messages.unsent().filter(|(step, _, mailbox)| {
        has_all_sends[usize::from(mailbox.0)]
            && logs.in_doubt_count(step.lane(), step.index()) == 0
            && initial
                .iter()
                .all(|state| value_in(&state.globals, mailbox) == Some(&empty))
    });
    let (step, access, _) = certain.min_by_key(|(step, ..)| logs.step(*step).time)?;
    // The send of a Boolean counts as a message only if the log gives it an id.
    let access = logs
        .step(step)
        .accesses()
        .into_iter()
        .nth(access)
        .filter(|access| !matches!(access.value, Some(Value::Bool(_))))?;
    let why = format!("{access} was recorded, but no recorded step sends that message");
    Some(Contradiction {
        step,
        why,
        has_location: false,
    })
}

/// Returns the distinct `states`, or `None` if there are too many.
fn distinct(states: impl IntoIterator<Item = Isolated>) -> Option<Vec<Isolated>> {
    let mut all = Vec::new();
    for state in states {
        if !all.contains(&state) {
            all.push(state);
        }
        if all.len() > MAX_STATES {
            return None;
        }
    }
    Some(all)
}

fn replay(
    model: &Interpreted,
    logs: &Logs<'_>,
    crashes: &CrashAnalysis<'_>,
    n: usize,
    mut states: Vec<Isolated>,
) -> Option<Contradiction> {
    let program = model.program();
    let first = states.first()?.clone();
    // The states before each of the steps that a crash may undo, and the latest restart that lost local variables.
    let mut crash_points = VecDeque::<(usize, Vec<Isolated>)>::new();
    let mut restart = None;
    for (at, step) in logs.of(n).iter().enumerate() {
        if step.starts_again {
            let fitting = crashes.crash_points(n, at);
            let last = crash_points.back().map(|(point, _)| *point);
            crash_points.push_back((at, std::mem::take(&mut states)));
            let is_likely = |point: &usize| {
                fitting.is_empty() || fitting.contains(point) || Some(*point) >= last
            };
            let crashed = crash_points
                .drain(..)
                .filter(|(point, _)| is_likely(point))
                .flat_map(|(_, states)| states);
            let restarted: Option<Vec<_>> = crashed
                .map(|state| program.restart_isolated(&state, &step.label))
                .collect();
            states = distinct(restarted?)?;
            let lost = program
                .variables_not_reset(states.first()?, &first)
                .join("`, `");
            restart = (step.forgets && !lost.is_empty()).then_some((at, lost));
        }
        let accesses = step.accesses();
        let mut next = Vec::new();
        for state in states.iter().filter(|state| state.label() == &*step.label) {
            let IsolatedStep::Decided(after) = program.run_isolated(state, &accesses) else {
                return None;
            };
            next.extend(after);
        }
        let is_in_doubt = logs.in_doubt_count(n, at) > 0;
        if let (Some(state), true, false) = (states.last(), next.is_empty(), is_in_doubt) {
            let mut why = match states.iter().rfind(|state| state.label() == &*step.label) {
                Some(state) => program.explain_isolated(model.sources(), state, &accesses)?,
                None => format!(
                    "in the model, the process is at the label {}",
                    state.label()
                ),
            };
            if let Some((at, lost)) = restart {
                why += &format!(
                    "; the process restarted before step {}, but the model has no step that resets `{lost}`",
                    at + 1
                );
            }
            return Some(Contradiction {
                step: Event::new(n, at),
                why,
                has_location: true,
            });
        }
        let before = std::mem::replace(&mut states, distinct(next)?);
        if is_in_doubt && !before.is_empty() {
            crash_points.drain(..usize::from(crash_points.len() == MAX_UNDONE_STEPS));
            crash_points.push_back((at, before));
        }
    }
    None
}
