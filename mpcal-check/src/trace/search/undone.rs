//! The check of the steps that a crash has undone. They are not part of the behaviour, but the process has taken them,
//! so the model must allow them.

use std::rc::Rc;

use foldhash::{HashMap, HashSet};
use mpcal_compiler::eval::{AccessKind, Process};
use mpcal_compiler::trees::Standard;

use super::{Cut, PathSummary, TraceSearch};
use crate::engine::interpreted::trace_state::TraceState;
use crate::trace::contradiction::isolated_step;
use crate::trace::schedule::Event;
use crate::trace::Step;

/// The first step of each run of undone steps on a path.
pub(super) type Rollbacks = imbl::Vector<Event>;

/// The results of earlier checks, by the first undone step.
#[derive(Default)]
pub(super) struct UndoneChecks {
    /// The local state from which the steps have passed.
    passed: HashMap<Event, Rc<Process>>,
    /// The checks that have ended early, for lack of a value.
    undecided: HashSet<Event>,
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
        if self.undone_checks.passed.get(&first) == Some(local) {
            return true;
        }

        let count = self.logs.in_doubt_count(process, first.index());
        if self.reads_unsent(first, count) {
            return false;
        }

        // The steps may have read what other undone steps wrote, which is not in `state`.
        let mut states =
            vec![self
                .model
                .program()
                .isolate(&state.globals, local, &self.problem.open)];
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

    /// Returns `true` if `step` ends its log, and no other process or custom resource can have kept it from committing.
    fn is_independent(&self, step: Event) -> bool {
        self.logs.next_restart(step.lane(), step.index()).is_none()
            && self.logs.step(step).accesses().iter().all(|access| {
                match self.model.access_kind(step.lane(), access) {
                    AccessKind::Plain { is_shared, .. } => !is_shared,
                    AccessKind::Standard(_) => access.value.is_some(),
                    AccessKind::Custom => false,
                }
            })
    }

    /// Returns `true` if one of the `count` steps from `first` reads a message that is in no log, although all senders
    /// have complete logs.
    fn reads_unsent(&self, first: Event, count: usize) -> bool {
        let program = self.model.program();
        let steps = first..Event::new(first.lane(), first.index() + count);
        self.problem
            .causality
            .messages
            .unsent()
            .any(|(step, _, (link, _))| {
                steps.contains(&step)
                    && program.is_network(*link)
                    && (0..self.logs.steps.len()).all(|sender| {
                        self.logs.is_complete(sender)
                            || !program.can_write(self.model.process(sender), *link)
                    })
            })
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
                if self.model.access_kind(process, &access)
                    == AccessKind::Standard(Standard::Replies)
                {
                    unchecked.add(
                        archetype,
                        &access,
                        "the step was rolled back, which assumes that no client got the reply",
                    );
                } else if is_undecided || !access.is_write {
                    unchecked.add(archetype, &access, "the step was rolled back");
                }
            }
        }
        unchecked.descriptions()
    }
}
