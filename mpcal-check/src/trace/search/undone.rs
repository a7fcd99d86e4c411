//! The check of the steps that a crash has undone. They are not part of the behaviour, but the process has taken them,
//! so the model must allow them.

use std::rc::Rc;

use foldhash::{HashMap, HashSet};
use mpcal_compiler::ir::resolved::Standard;
use mpcal_exec::{AccessKind, Process};
use mpcal_values::Value;

use super::{Cut, PathSummary, TraceSearch};
use crate::engine::interpreted::trace_state::TraceState;
use crate::trace::Step;
use crate::trace::contradiction::isolated_step;
use crate::trace::messages::value_in;
use crate::trace::schedule::Event;

/// The first step of each run of undone steps on a path.
pub(super) type Rollbacks = imbl::Vector<Event>;

/// The results of earlier checks, by the first undone step.
#[derive(Default)]
pub(super) struct UndoneChecks {
    /// The local state from which the steps have passed.
    passed: HashMap<Event, Rc<Process>>,
    /// The checks that have ended early, for lack of a value.
    undecided: HashSet<Event>,
    /// The values of the private variables from which their macros were last replayed, with the result.
    replays: HashMap<Event, (Vec<Value>, Option<bool>)>,
    /// For each process and global variable, `true` unless the variable is private to the process.
    skipped: HashMap<usize, Vec<bool>>,
}

/// Returns `true` if `message` is in one of the queues of a standard link's `mailbox`.
fn holds(mailbox: &Value, message: &Value) -> bool {
    let is_queued = |queue: &Value| matches!(queue, Value::Seq(items) if items.iter().any(|item| item == message));
    match mailbox {
        Value::Seq(queues) => queues.iter().any(is_queued),
        Value::Function(queues) => queues.iter().any(|(_, queue)| is_queued(queue)),
        _ => false,
    }
}

impl TraceSearch<'_> {
    /// Returns `true` if the model allows the steps in doubt that `process` has next.
    pub(super) fn allows_undone(&mut self, process: usize, state: &TraceState, cut: &Cut) -> bool {
        let first = Event::new(process, cut[process] as usize);
        let local = &state.processes[process];

        // A client's operation that never returned may not have run at all.
        if self.logs.step(first).time == Step::NEVER {
            return true;
        }
        if self.is_independent(first) {
            return !self
                .recorded_states(process, state, cut, false)
                .0
                .is_empty();
        }

        let count = self.logs.in_doubt_count(process, first.index());
        if self.reads_unsent(first, count, state) || !self.private_macros_allow(first, count, state)
        {
            return false;
        }
        if self.undone_checks.passed.get(&first) == Some(local) {
            return true;
        }

        // The steps may have read what other undone steps wrote, which is not in `state`.
        let mut states =
            vec![
                self.model
                    .program()
                    .isolate(&state.globals, local, &self.problem.open),
            ];
        for step in &self.logs.of(process)[first.index()..][..count] {
            match isolated_step(self.model, &states, step) {
                Some(next) if next.is_empty() => return false,
                Some(next) => states = next,
                None => {
                    self.undone_checks.undecided.insert(first);
                    break;
                }
            }
        }
        self.undone_checks.passed.insert(first, local.clone());
        true
    }

    /// Returns `true` if `step` ends its log and must match in full, like a step that has committed.
    fn is_independent(&self, step: Event) -> bool {
        if self.logs.next_restart(step.lane(), step.index()).is_some() {
            return false;
        }

        let mut is_contended = false;
        let mut has_output = false;
        for access in self.logs.step(step).accesses() {
            match self.model.access_kind(step.lane(), &access) {
                AccessKind::Plain { is_shared, .. } => is_contended |= is_shared,
                AccessKind::Standard(_) | AccessKind::Custom if access.value.is_none() => {
                    return false;
                }
                AccessKind::Standard(standard) => has_output |= standard.is_output(),
                AccessKind::Custom => {
                    is_contended = true;
                    has_output |= access.is_write;
                }
            }
        }

        // A step that lost a conflict has still seen a consistent state, which is worth a search if the step has output.
        // With crash branches, that state may stem from the undone steps of another process on the node.
        let is_state_reachable =
            || self.logs.has_node_crashes || self.logs.restarts.iter().all(Vec::is_empty);
        !is_contended || has_output && is_state_reachable()
    }

    /// Returns `true` if one of the `count` steps from `first` reads a message that is neither in `state` nor in a log,
    /// although all senders have one.
    fn reads_unsent(&self, first: Event, count: usize, state: &TraceState) -> bool {
        let program = self.model.program();
        let is_recorded = |link| {
            (0..self.logs.steps.len()).all(|sender| {
                self.logs.steps[sender].is_some()
                    || !program.can_write(self.model.process(sender), link)
            })
        };

        let end = Event::new(first.lane(), first.index() + count);
        let reads = self.problem.causality.messages.unsent_from(first);
        reads
            .take_while(|(step, ..)| *step < end)
            .filter(|(_, _, (link, _))| program.is_network(*link) && is_recorded(*link))
            .any(|(step, position, location)| {
                let message = &self.logs.step(step).accesses()[position].value;
                let mailbox = value_in(&state.globals, location);
                !mailbox
                    .zip(message.as_ref())
                    .is_some_and(|(mailbox, message)| holds(mailbox, message))
            })
    }

    /// Returns `false` if a macro that no other process influences forbids one of the `count` steps from `first`.
    fn private_macros_allow(&mut self, first: Event, count: usize, state: &TraceState) -> bool {
        let program = self.model.program();
        let local = &state.processes[first.lane()];
        let UndoneChecks {
            replays, skipped, ..
        } = &mut self.undone_checks;
        let skipped = &*skipped.entry(first.lane()).or_insert_with(|| {
            let open = self.problem.open.iter().enumerate();
            open.map(|(at, is_open)| *is_open || !program.is_private(local, at))
                .collect()
        });

        let values = state.globals.iter().zip(skipped);
        let private: Vec<_> = values
            .filter(|(_, is_skipped)| !**is_skipped)
            .map(|(value, _)| value.clone())
            .collect();
        if private.is_empty() {
            return true;
        }

        if replays
            .get(&first)
            .is_none_or(|(start, _)| *start != private)
        {
            let steps = &self.logs.of(first.lane())[first.index()..][..count];
            let result = program.macros_allow(
                &state.globals,
                local,
                steps.iter().map(Step::accesses),
                skipped,
            );
            replays.insert(first, (private, result));
        }
        replays[&first].1 != Some(false)
    }

    /// Describes the accesses that the behaviour of `path` leaves unchecked.
    pub(super) fn unchecked(&self, path: &PathSummary) -> Vec<String> {
        let mut unchecked = self.problem.causality.unchecked.clone();
        for first in &path.rollbacks {
            let process = first.lane();
            let archetype = self.model.program().archetype(self.model.process(process));
            let count = self.logs.in_doubt_count(process, first.index());
            let is_undecided = self.undone_checks.undecided.contains(first);

            for access in self.logs.of(process)[first.index()..][..count]
                .iter()
                .flat_map(Step::accesses)
            {
                let kind = self.model.access_kind(process, &access);
                let reason = if kind == AccessKind::Standard(Standard::Replies) {
                    "the step was rolled back, which assumes that no client got the reply"
                } else if kind == AccessKind::Standard(Standard::Events) {
                    "the step was rolled back, which assumes that no subscriber got the event"
                } else if kind == AccessKind::Custom && access.is_write {
                    "the step was rolled back, which assumes that the write did not leave the node"
                } else if is_undecided || !access.is_write {
                    "the step was rolled back"
                } else {
                    continue;
                };
                unchecked.add(archetype, &access, reason);
            }
        }
        unchecked.descriptions()
    }
}
