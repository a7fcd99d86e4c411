//! The contents of a verdict of trace validation: the behaviour that leads to a search node, and the reasons why the
//! search got stuck.

use mpcal_values::Value;

use super::{Cut, NodeContents, TraceSearch, Transition};
use crate::engine::interpreted::trace_state::TraceState;
use crate::model::report;
use crate::trace::contradiction::Contradiction;
use crate::trace::schedule::Event;
use crate::trace::{Divergence, StepId, UnmatchedStep};

/// The part that a stuck step has in a divergence. The likeliest cause comes first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    Mismatched,
    /// The step reads a message from a step that has not been matched.
    Waiting,
    /// The step matches.
    Enabled,
}

impl TraceSearch<'_> {
    /// Returns the behaviour from an initial state to the node `at`, and the recorded step that led to each state. Both
    /// are empty unless the search keeps all states.
    pub(super) fn behaviour(&self, at: usize) -> (Vec<report::State>, Vec<Option<StepId>>) {
        let mut states = Vec::new();
        let mut next = self.contents(at).filter(|_| self.keeps_all);
        while let Some(NodeContents { state, parent, .. }) = next {
            next = parent.and_then(|(before, _)| self.contents(before));
            let (process, origin) = match parent {
                None => (None, None),
                Some((_, Transition::Recorded(step))) => {
                    (Some(step.lane()), Some(self.logs.id(*step)))
                }
                Some((_, Transition::Unrecorded(n) | Transition::Node(n, _))) => (Some(*n), None),
                Some((_, Transition::Skipped)) => continue,
            };
            let step = process.zip(next).map(|(n, before)| {
                let label = if let Some((_, Transition::Node(_, action))) = parent {
                    action.name()
                } else {
                    before.state.label(n)
                };
                (self.model.process_name(n), label.to_owned())
            });
            states.push((
                report::State {
                    step,
                    components: self.model.components(state),
                },
                origin,
            ));
        }
        states.into_iter().rev().unzip()
    }

    /// Builds the report for a search that could not match the whole recording. The report shows the state in which the
    /// most recorded steps had been matched, and explains why each process's next recorded step fails there.
    pub(super) fn divergence(&self) -> (Divergence, Vec<Option<StepId>>) {
        let mut next = Vec::<(Event, String)>::new();
        let mut components = Vec::new();
        if let Some(NodeContents { state, cut, .. }) = self.contents(self.furthest) {
            let stuck = |n| {
                self.explain(n, state, cut)
                    .map(|(role, why)| ((role, self.ranking.next(n, cut)), n, why))
            };
            let mut stuck: Vec<_> = (0..self.logs.steps.len()).filter_map(stuck).collect();
            stuck.sort();
            next.extend(
                stuck
                    .into_iter()
                    .map(|(_, n, why)| (Event::new(n, cut[n] as usize), why)),
            );
            components.extend(self.model.components(state).iter().map(ToString::to_string));
        }
        if let Some(Contradiction {
            step,
            why,
            has_location,
        }) = self.problem.contradiction()
        {
            let why = match next
                .iter()
                .position(|(candidate, _)| candidate == step)
                .map(|at| next.remove(at))
            {
                Some((_, reached)) if !has_location => reached,
                Some(_) => why.clone(),
                None => format!("{why} (this step comes later, but it matches in no interleaving)"),
            };
            next.insert(0, (*step, why));
        }
        let unmatched = |(step, why): (Event, String)| UnmatchedStep {
            process: self.model.process_name(step.lane()),
            label: self.logs.step(step).label.to_string(),
            number: step.index() + 1,
            why,
        };
        let (behaviour, origins) = self.behaviour(self.furthest);
        let explained = self.nodes.get(self.furthest).map_or(0, |node| node.taken);
        let next = next.into_iter().map(unmatched);
        (
            Divergence {
                explained,
                all: self.logs.len,
                next: next.collect(),
                state: components,
                behaviour,
            },
            origins,
        )
    }

    /// Explains why the next recorded step of process `n` does not match. Returns `None` if the process has no steps
    /// left.
    fn explain(&self, n: usize, state: &TraceState, cut: &Cut) -> Option<(Role, String)> {
        let step = self.next_step(n, cut)?;
        if self.awaits_restart(n, state, cut) {
            return Some((
                Role::Waiting,
                "the step follows a restart of its node".to_owned(),
            ));
        }
        if *state.label(n) != *step.label {
            return Some((
                Role::Mismatched,
                format!(
                    "in the model, the process is at the label {}",
                    state.label(n)
                ),
            ));
        }
        let accesses = step.accesses();
        if let Some(position) = self.ended_calls(n, state, &accesses).first() {
            let failure = Value::record([("status", Value::Str("failed".into()))]);
            let access = &accesses[*position];
            if access.value != Some(failure) {
                let why = format!("{access} was recorded, but a crash makes a pending call fail");
                return Some((Role::Mismatched, why));
            }
        }

        let open = &self.problem.open;
        let TraceState {
            globals, processes, ..
        } = &*self.with_open_reads(n, state, &accesses);
        let why = self.model.program().explain_mismatch(
            self.model.sources(),
            globals,
            &processes[n],
            &accesses,
            open,
        );
        let messages = &self.problem.causality.messages;
        let event = Event::new(n, cut[n] as usize);
        let mut senders = messages.sources(event).map(|(_, step)| step);
        Some(
            match (
                why,
                senders.find(|step| step.lane() != n && cut[step.lane()] as usize <= step.index()),
            ) {
                (None, _) => (
                    Role::Enabled,
                    "the step can be taken, but then the steps of other processes do not match"
                        .to_owned(),
                ),
                (Some(why), _) if messages.unsent().any(|(step, ..)| step == event) => (
                    Role::Mismatched,
                    format!("{why}; the step reads a message that no recorded step sends"),
                ),
                (Some(why), None) => (Role::Mismatched, why),
                (Some(_), Some(send)) => {
                    let number = send.index() + 1;
                    let sender = self.model.process_name(send.lane());
                    (
                        Role::Waiting,
                        format!("the step waits for a message from step {number} of {sender}"),
                    )
                }
            },
        )
    }
}
