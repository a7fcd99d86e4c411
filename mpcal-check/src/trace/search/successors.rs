//! Successor generation for trace validation: lists the candidate steps of a search node, and executes a candidate in
//! the interpreter.

use std::borrow::Cow;

use mpcal_values::Value;
use mpcal_values::steps::Access;

use super::cut::Mark;
use super::{Candidate, Cut, NodeAction, NodeContents, TraceSearch, Transition};
use crate::engine::interpreted::trace_state::TraceState;
use crate::trace::Step;
use crate::trace::causality::Order;
use crate::trace::schedule::Event;

/// The results of executing a candidate.
pub(super) struct Successors {
    pub(super) states: Vec<TraceState>,
    /// The cut of all those states.
    pub(super) cut: Cut,
    pub(super) transition: Transition,
    /// `true` if the same recorded step has other effects left to try. A step can have several effects because of its
    /// mapping macros, which may, for example, deliver or lose a message.
    pub(super) has_other_effects: bool,
}

impl<'m> TraceSearch<'m> {
    /// Returns the steps that the search should try from the model state `state`, with the most likely first. `cut`
    /// holds the number of recorded steps that each process has taken so far.
    ///
    /// Of the processes that may take an unrecorded step, only the first is listed. Trying one adds the next.
    pub(super) fn candidates(&self, state: &TraceState, cut: &Cut) -> Vec<Candidate> {
        let process_count = self.logs.steps.len();
        let mut crashed = None;
        // A restarting process was down in the meantime, so it must reach its restart label before any other process
        // continues.
        for n in cut
            .marked(Mark::Restarting, 0)
            .filter(|_| !self.logs.has_node_crashes)
        {
            // The rules for restarts leave out some behaviours, such as a crash step that comes later.
            self.has_skipped.set(true);
            match self
                .next_step(n, cut)
                .map(|step| *step.label == *state.label(n))
            {
                Some(false) => return vec![Candidate::Restart(n)],
                Some(true) if !self.crashes.can_restart(n, state, cut[n] as usize) => {
                    return Vec::new();
                }
                Some(true) if self.has_crash_step(n, state, cut) => {
                    crashed = Some(Candidate::Restart(n))
                }
                _ => {}
            }
        }
        let window = self.heuristics.window;
        let has_calls = self.logs.has_calls;
        let mut recorded =
            cut.lanes_within(&self.ranking, if has_calls { usize::MAX } else { window });
        if self.heuristics.sends_late {
            let only_writes = |step: &Step| step.accesses().iter().all(|access| access.is_write);
            recorded.sort_by_cached_key(|n| self.next_step(*n, cut).is_some_and(only_writes));
        }
        let called = |n: usize| self.next_step(n, cut).and_then(|step| step.called);
        if has_calls {
            recorded.retain(|n| {
                called(*n).is_some() || self.ranking.next(*n, cut) <= Some(cut.first_rank + window)
            });
        }
        if recorded.len() < cut.active_count {
            self.has_skipped.set(true);
        }
        if has_calls {
            // Real-time order: an operation must come after every operation that returned before it was invoked.
            let returned = (0..process_count)
                .filter_map(|n| Some(self.next_step(n, cut)?.time))
                .min();
            recorded.retain(|n| called(*n).is_none_or(|called| Some(called) <= returned));
        }
        let observed = recorded
            .first()
            .and_then(|n| self.observed_action(*n, state, cut));
        let near = recorded.iter().filter_map(|&n| {
            if n >= process_count {
                Some(Candidate::Merge(n))
            } else if self.awaits_restart(n, state, cut) {
                self.crash_candidate(n, NodeAction::Restart, state, cut)
            } else {
                Some(Candidate::Recorded(n))
            }
        });
        let free = self.free_process(cut, 0).map(Candidate::Unrecorded);
        let is_undone = |n: &usize| {
            let at = cut[*n] as usize;
            let left = self.logs.in_doubt_count(*n, at);
            let replicas = &self.problem.causality.replicas;
            (self.heuristics.order == Order::Time
                || !replicas.has_survivor(Event::new(*n, at), left))
                && self.crashes.can_restart(*n, state, at + left)
                && !self.awaits_restart(*n, state, cut)
        };
        let undone = cut.marked(Mark::InDoubt, 0).filter(is_undone);
        let (lost, undone): (Vec<_>, Vec<_>) =
            undone.partition(|n| self.is_next_step_undone(*n, cut));
        let lost = lost.into_iter().map(Candidate::Undone);
        let undone = undone.into_iter().map(Candidate::Undone);
        crashed
            .into_iter()
            .chain(lost)
            .chain(observed)
            .chain(near)
            .chain(undone)
            .chain(free)
            .collect()
    }

    /// Returns the first process from the index `first` that may take an unrecorded step. The record of merges is
    /// complete, so that excludes the processes that replay them.
    pub(super) fn free_process(&self, cut: &Cut, first: usize) -> Option<usize> {
        cut.marked(Mark::Free, first)
            .find(|n| !self.merges.is_merger(*n))
    }

    /// Returns `true` if the search should insert a crash of process `n` before its next recorded step.
    ///
    /// The recording must show that the process restarted at this point and lost its local variables. The model must
    /// also offer the process a step from `state` that resets those variables.
    fn has_crash_step(&self, n: usize, state: &TraceState, cut: &Cut) -> bool {
        let can_start = |state: &TraceState| {
            self.model.is_reset(n, state) && self.crashes.can_restart(n, state, cut[n] as usize)
        };
        self.loses_variables(n, cut)
            && !self.model.is_reset(n, state)
            && self
                .model
                .program()
                .may_jump_to(&state.processes[n], self.model.process(n))
            && self.unrecorded_states(n, state).iter().any(can_start)
    }

    /// Returns `true` if the recording says that process `n` lost the values of its local variables just before its
    /// next step. `cut` identifies that step: it holds the number of recorded steps that each process has taken.
    fn loses_variables(&self, n: usize, cut: &Cut) -> bool {
        self.next_step(n, cut).is_some_and(|step| step.forgets)
    }

    /// Returns `true` if a crash undid the next recorded step of process `n`, as shown by the values that the process
    /// read after it restarted.
    pub(super) fn is_next_step_undone(&self, n: usize, cut: &Cut) -> bool {
        self.crashes.is_first_undone(n, cut[n] as usize)
    }

    /// Executes the step `candidate` from a search node.
    pub(super) fn successors(
        &mut self,
        candidate: Candidate,
        NodeContents { state, cut, .. }: &NodeContents,
    ) -> Successors {
        let replicas = &self.problem.causality.replicas;
        let mut has_other_effects = false;
        let after = match candidate {
            Candidate::Unrecorded(_) | Candidate::Restart(_) | Candidate::Node(..) => cut.clone(),
            Candidate::Undone(n) => cut.after(
                self.logs,
                &self.ranking,
                n,
                self.logs.in_doubt_count(n, cut[n] as usize),
            ),
            Candidate::Merge(n) | Candidate::Recorded(n) | Candidate::Alternatives(n) => {
                cut.after(self.logs, &self.ranking, n, 1)
            }
        };
        let (transition, states) = match candidate {
            Candidate::Unrecorded(n) => {
                (Transition::Unrecorded(n), self.unrecorded_states(n, state))
            }
            Candidate::Restart(n) => (
                Transition::Unrecorded(n),
                self.restarted_states(n, state, cut),
            ),
            Candidate::Node(n, action) => (
                Transition::Node(n, action),
                self.node_successors(n, action, state, cut),
            ),
            Candidate::Undone(n) => {
                let next = self.allows_undone(n, state, cut).then(|| state.clone());
                (Transition::Skipped, Vec::from_iter(next))
            }
            Candidate::Merge(n) => {
                self.has_skipped.set(true);
                let merge = (n - self.logs.steps.len(), cut[n] as usize);
                match self
                    .merges
                    .merge((self.model, self.logs, replicas), merge, state)
                {
                    Some((process, states)) => (Transition::Unrecorded(process), states),
                    None => (Transition::Skipped, vec![state.clone()]),
                }
            }
            Candidate::Recorded(n) | Candidate::Alternatives(n) => {
                let is_greedy = matches!(candidate, Candidate::Recorded(_));
                let step = Event::new(n, cut[n] as usize);
                let states = self.recorded_states(n, state, cut, is_greedy);
                has_other_effects = states.1;
                if let Some(next) = states.0.last() {
                    self.merges.on_step(replicas, step, [state, next]);
                }
                (Transition::Recorded(step), states.0)
            }
        };
        Successors {
            states,
            cut: after,
            transition,
            has_other_effects,
        }
    }

    /// Returns the states that an unrecorded step of process `n` leads to, on the way to its restart.
    fn restarted_states(&self, n: usize, state: &TraceState, cut: &Cut) -> Vec<TraceState> {
        let label = self.next_step(n, cut).map_or("", |step| &step.label);
        let all = self.unrecorded_states(n, state).into_iter();
        let (mut starts, others) = all.partition::<Vec<_>, _>(|state| state.label(n) == label);
        starts.retain(|state| self.crashes.can_restart(n, state, cut[n] as usize));
        if self.loses_variables(n, cut) && starts.iter().any(|state| self.model.is_reset(n, state))
        {
            starts.retain(|state| self.model.is_reset(n, state));
        }
        // If no step reaches the restart label, the process may have crashed before it logged its last step.
        if starts.is_empty() { others } else { starts }
    }

    /// Returns the states that the next recorded step of process `n` leads to, with the likeliest last, and `true` if
    /// other effects of its mapping macros remain to be tried.
    ///
    /// If `is_greedy` is `true`, each access has only the effect that the recorded causality suggests.
    pub(super) fn recorded_states(
        &self,
        n: usize,
        state: &TraceState,
        cut: &Cut,
        is_greedy: bool,
    ) -> (Vec<TraceState>, bool) {
        let Some(step) = self
            .next_step(n, cut)
            .filter(|step| *step.label == *state.label(n))
        else {
            return (Vec::new(), false);
        };
        let accesses = step.accesses();
        let event = Event::new(n, cut[n] as usize);
        if self
            .problem
            .repeated_id
            .as_ref()
            .is_some_and(|repeated| repeated.step == event)
        {
            return (Vec::new(), false);
        }

        let state = self.with_open_reads(n, state, &accesses);
        let cost = |access, before: &[Value], after: &[Value]| {
            self.problem
                .causality
                .messages
                .cost(event, access, &self.read_counts, [before, after])
        };
        let arrivals = |access| {
            let messages = &self.problem.causality.messages;
            messages.arrivals(event, access, &self.read_counts)
        };
        let macro_accesses = match &self.problem.outages {
            Some(outages) => {
                outages
                    .actions
                    .macro_accesses(&state.recovery.added, &state.globals, n, &accesses)
            }
            None => Cow::Borrowed(&accesses[..]),
        };
        let (effects, is_all) = self.model.program().effects_after_crash(
            &state.globals,
            &state.processes[n],
            &macro_accesses,
            &self.problem.open,
            (&cost, is_greedy),
            (&self.ended_calls(n, &state, &accesses), &arrivals),
        );
        if !is_greedy && !is_all {
            self.has_skipped.set(true);
        }
        let successors = |effects| {
            let mut states = self
                .model
                .recorded_successors(n, &state, &accesses, effects);
            for next in &mut states {
                next.recovery = self.recovery_after(event, &state, &accesses, effects);
            }
            states
        };
        let states: Vec<_> = effects.iter().rev().flat_map(successors).collect();
        // Other effects cannot help a step that fails, unless it also accesses their variables without a mapping macro.
        let is_futile = states.is_empty()
            && effects.first().is_some_and(|effects| {
                let plain = self.model.program().plain_globals(self.model.process(n));
                effects
                    .last()
                    .all(|(variable, _)| !plain.contains(&variable))
            });
        (states, is_greedy && !is_all && !is_futile)
    }

    /// Returns `state` with the unmapped open variables set to the values that process `n` read in these `accesses`.
    pub(super) fn with_open_reads<'s>(
        &self,
        n: usize,
        state: &'s TraceState,
        accesses: &[Access],
    ) -> Cow<'s, TraceState> {
        let mut state = Cow::Borrowed(state);
        if self.problem.reads_open[n] {
            let TraceState {
                globals, processes, ..
            } = state.to_mut();
            self.model.program().assume_open_reads(
                globals,
                &processes[n],
                accesses,
                &self.problem.open,
            );
        }
        state
    }

    /// Returns the model states that process `n` can reach from `state` in one step. The search uses them when it
    /// assumes that the process took a step that no log contains.
    fn unrecorded_states(&self, n: usize, state: &TraceState) -> Vec<TraceState> {
        let (states, is_all) = self.model.unrecorded_successors(n, state, &[]);
        if !is_all {
            self.has_skipped.set(true);
        }
        states
    }

    /// Returns the first recorded step of lane `n` that the search has not yet taken, if there is one.
    pub(super) fn next_step(&self, n: usize, cut: &Cut) -> Option<&'m Step> {
        self.logs.steps.get(n).copied()??.get(cut[n] as usize)
    }
}
