//! The description of states, steps and coverage by process and label.

use foldhash::HashMap;
use mpcal_compiler::eval::{Arm, Branch, Fairness, State, StateView};
use mpcal_compiler::{Sources, Span};
use mpcal_values::Value;

use super::engine::Engine;
use super::{file_and_line, ModelContext};
use crate::model::system::{Action, Component, ComponentValue};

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

    /// Returns the reason why each process may stay where it is in `state`.
    pub(crate) fn standstill(&self, state: &State) -> Vec<String> {
        let model @ ModelContext {
            program, sources, ..
        } = &*self.shared.model;
        let mut reasons = Vec::new();
        for process in &state.processes {
            let name = model.name(process);
            if program.run(&state.globals, process).ways.is_empty() {
                let spans = program.blocking_spans(&state.globals, process);
                reasons.extend(
                    spans
                        .into_iter()
                        .map(|at| format!("{name} waits at {}", line(sources, at))),
                );
            } else if !program.is_fair() && program.fairness(process) == Fairness::Unfair {
                reasons.push(format!(
                    "{name} could take {}, but does not have to: it is not `fair`",
                    process.label()
                ));
            }
        }
        reasons.dedup();
        reasons
    }

    pub(super) fn count_branches(&mut self, state: &State) {
        for (index, process) in state.processes.iter().enumerate() {
            for branch in self
                .shared
                .model
                .program
                .branches_taken(&state.globals, process)
            {
                *self
                    .branches
                    .entry((index, process.label().to_owned(), branch))
                    .or_default() += 1;
            }
        }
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

    /// Returns the archetype, the name and the count of each label, and of each branch if branches are counted.
    pub(crate) fn coverage(&self) -> Vec<(String, String, u64)> {
        let ModelContext {
            program,
            sources,
            first,
            ..
        } = &*self.shared.model;
        let mut coverage = Vec::new();
        for (index, process) in first.iter().enumerate() {
            let mut add = |name: String, count| {
                coverage.push((program.archetype(process).to_owned(), name, count))
            };
            let mut counts = self.label_counts(index);
            for label in program.labels(process) {
                add(label.to_owned(), counts.remove(label).unwrap_or(0));
            }

            if self.counts_branches() {
                for (label, at) in &program.branches(process) {
                    add(branch(sources, label, *at), 0);
                }
                for ((_, label, at), count) in self
                    .branches
                    .iter()
                    .filter(|((owner, ..), _)| *owner == index)
                {
                    add(branch(sources, label, *at), *count);
                }
            }
        }
        coverage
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
