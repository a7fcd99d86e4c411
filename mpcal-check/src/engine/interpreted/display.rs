//! The description of states, steps and coverage by process and label.

use foldhash::HashMap;
use mpcal_compiler::eval::{Arm, Branch, Fairness, State, StateView};
use mpcal_compiler::{Sources, Span};
use mpcal_values::Value;

use super::engine::Engine;
use super::{describe_fault, file_and_line, ModelContext};
use crate::model::system::{Action, Component, ComponentValue};

/// The end of the title of the step in which a member leaves its open set. The member's name precedes it.
const LEAVES: &str = " leaves";

/// The title of the step after which the members of an open set stay.
const DEPARTURES_END: &str = "no more members leave";

impl Engine {
    /// Returns the process and the label of the step `action` from `state`.
    pub(crate) fn describe(&self, state: &State, action: Action) -> (String, String) {
        let process = &state.processes[action.process as usize];
        (self.shared.model.name(process), process.label().to_owned())
    }

    /// Returns the global variables and the processes of `state`.
    pub(crate) fn components(&self, state: &State) -> Vec<Component> {
        self.shared.model.components(&state.view())
    }

    /// Returns the variables that the translation has in `state`.
    pub(crate) fn variables(&self, state: &State) -> Vec<Component> {
        let program = &self.shared.model.program;
        let with_procedures = self.generated.is_none() || program.hidden_procedure().is_none();
        let component = |(name, value): (&str, Value)| Component {
            name: name.to_owned(),
            value: ComponentValue::Value(value),
        };
        program
            .translated(&state.view(), with_procedures)
            .into_iter()
            .map(component)
            .collect()
    }

    /// Explains why the invariant or property `name` is false in `state`, in terms of the translation's variables.
    pub(crate) fn explain(&self, name: &str, state: &State) -> Option<mpcal_eval::Explanation> {
        let model = &self.shared.model;
        let view = StateView {
            stale: model.shortened_components(state),
            ..state.view()
        };
        model.program.explain(name, &view)
    }

    /// Returns the number of steps that a process has taken at each label.
    fn label_counts(&self, process: usize) -> HashMap<&str, u64> {
        let mut counts = HashMap::default();
        let positions = self
            .shared
            .layout
            .positions(&self.shared.model.first[process]);
        for (section, position) in positions.iter().enumerate() {
            let cached = self
                .cache
                .as_ref()
                .map_or(0, |cache| cache.taken(process, section));
            *counts.entry(position.label()).or_default() += self.taken[process][section] + cached;
        }
        if let Some((memo, runner)) = &self.generated {
            for (id, count) in memo.taken(process) {
                *counts
                    .entry(runner.states.machine.label(process, id))
                    .or_default() += count;
            }
        }
        counts
    }

    /// Returns the archetype, the name and the count of each label, and of each branch if `branches` are given.
    pub(crate) fn coverage(&self, branches: Option<&BranchCounts>) -> Vec<(String, String, u64)> {
        let model = &*self.shared.model;
        let mut coverage = Vec::new();
        for (index, process) in model.first.iter().enumerate() {
            let archetype = model.program.archetype(process);
            let mut counts = self.label_counts(index);
            for label in model.program.labels(process) {
                let count = counts.remove(label).unwrap_or(0);
                coverage.push((archetype.to_owned(), label.to_owned(), count));
            }

            if let Some(branches) = branches {
                coverage.extend(branches.of_process(model, index));
            }
        }
        coverage
    }
}

impl ModelContext {
    /// Returns the reason why each process may stay where it is in `state`.
    pub(crate) fn standstill(&self, state: &State, knows_fairness: bool) -> Vec<String> {
        let Self {
            program, sources, ..
        } = self;
        let mut reasons = Vec::new();
        for process in &state.processes {
            let name = self.name(process);
            if program.run(&state.globals, process).ways.is_empty() {
                let spans = program.blocking_spans(&state.globals, process);
                reasons.extend(
                    spans
                        .into_iter()
                        .map(|at| format!("{name} waits at {}", line(sources, at))),
                );
            } else if knows_fairness
                && !program.is_fair()
                && program.fairness(process) == Fairness::Unfair
            {
                reasons.push(format!(
                    "{name} could take {}, but does not have to: it is not `fair`",
                    process.label()
                ));
            }
        }
        reasons.dedup();
        reasons.extend(self.missing_witnesses(state));
        reasons
    }

    /// Returns the reasons why `state` is not idle, as far as the places at which its processes wait do not show them.
    fn missing_witnesses(&self, state: &State) -> Vec<String> {
        let idleness = self.idleness.as_ref();
        let Some(deadlock) = idleness.and_then(|test| test.find_deadlock(&self.program, state))
        else {
            return Vec::new();
        };

        let mut reasons = Vec::new();
        let waiting = state
            .processes
            .iter()
            .filter(|process| !process.has_ended());
        if deadlock.processes.len() < waiting.count() {
            let stuck = deadlock.processes.iter();
            let names: Vec<_> = stuck.map(|at| self.name(&state.processes[*at])).collect();
            reasons.push(format!(
                "no further requests were found that wake {}; that search tries only short runs",
                names.join(", ")
            ));
        }

        reasons.extend(deadlock.fault.map(|fault| {
            let failure = describe_fault(&self.sources, &fault);
            format!("a step with further requests, which have new ids, fails at {failure}")
        }));
        reasons
    }

    /// Returns the title of the step from `before` to `after`, if a member leaves in it or the departures end.
    pub(crate) fn departure(&self, before: &State, after: &State) -> Option<String> {
        let mut variables = self.program.departure_variables().into_iter();
        variables.find(|at| before.globals[*at] != after.globals[*at])?;

        let mut processes = before.processes.iter().zip(&after.processes);
        let member = processes.find(|(old, new)| !old.has_ended() && new.has_ended());
        Some(match member {
            Some((member, _)) => self.name(member) + LEAVES,
            None => DEPARTURES_END.to_owned(),
        })
    }
}

/// Returns `true` if `title` is that of a [departure](ModelContext::departure).
pub(crate) fn is_departure(title: &str) -> bool {
    title.ends_with(LEAVES) || title == DEPARTURES_END
}

/// The number of times that one thread has seen each branch taken, by process, label and branch.
#[derive(Default)]
pub(crate) struct BranchCounts(HashMap<(usize, String, Branch), u64>);

impl BranchCounts {
    /// Counts the branches of all steps from `state`.
    pub(crate) fn add(&mut self, model: &ModelContext, state: &State) {
        for (index, process) in state.processes.iter().enumerate() {
            for branch in model.program.branches_taken(&state.globals, process) {
                let key = (index, process.label().to_owned(), branch);
                *self.0.entry(key).or_default() += 1;
            }
        }
    }

    /// Returns the archetype, the name and a count of each branch. A branch can have several counts, which add up.
    pub(crate) fn coverage(&self, model: &ModelContext) -> Vec<(String, String, u64)> {
        (0..model.first.len())
            .flat_map(|index| self.of_process(model, index))
            .collect()
    }

    fn of_process(&self, model: &ModelContext, index: usize) -> Vec<(String, String, u64)> {
        let process = &model.first[index];
        let archetype = model.program.archetype(process);
        let entry = |label: &str, at, count| {
            (
                archetype.to_owned(),
                branch(&model.sources, label, at),
                count,
            )
        };

        let declared = model.program.branches(process).into_iter();
        let taken = self.0.iter().filter(|((owner, ..), _)| *owner == index);
        declared
            .map(|(label, at)| entry(label, at, 0))
            .chain(taken.map(|((_, label, at), count)| entry(label, *at, *count)))
            .collect()
    }
}

/// Formats a branch for the coverage report, such as `serve (lock.tla:31:9 is FALSE)`.
fn branch(sources: &Sources, label: &str, Branch { at, arm }: Branch) -> String {
    let place = format!(
        "{}:{}",
        file_and_line(sources, at),
        sources.file(at).line_column(at.start).1
    );
    match arm {
        Arm::If(holds) => format!("{label} ({place} is {})", Value::Bool(holds)),
        Arm::Either(arm) => format!("{label} (arm {} at {place})", arm + 1),
    }
}

/// Formats the source line at `span`, preceded by its file name and line number.
fn line(sources: &Sources, span: Span) -> String {
    let file = sources.file(span);
    let text = file
        .text
        .lines()
        .nth(file.line(span.start) - 1)
        .unwrap_or_default();
    format!("{}: {}", file_and_line(sources, span), text.trim())
}
