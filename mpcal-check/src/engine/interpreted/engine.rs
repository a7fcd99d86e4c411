//! The [`FastPath`] of an MPCal model: its successors, from the evaluator or from generated code.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use foldhash::HashMap;
use mpcal_compiler::diagnostic::Diagnostic;
use mpcal_eval::processes::Processes;
use mpcal_eval::{ErrorKind, Evaluator, Probes};
use mpcal_exec::{Fairness, State, StateLayout};
use mpcal_values::{EvalError, Value};
use parking_lot::Mutex;

use super::batches::{EvaluatorRunner, StepCache};
use super::generated::{GeneratedCode, GeneratedRunner};
use super::{diagnosis, warnings};
use crate::engine::context::display::BranchCounts;
use crate::engine::context::{ModelContext, describe_fault};
use crate::engine::memo::{MemoClient, MemoTable};
use crate::engine::specification::SpecificationContext;
use crate::engine::specification::fast_path::{FastPath, FastWorker};
use crate::engine::vacuity::Vacuity;
use crate::model::expansion::{Expansion, ExpansionView};
use crate::model::report::Report;
use crate::model::system::{Action, Component, ComponentValue, Failure, StateStatus, StateVector};

/// The part of the engine that all threads share.
pub(super) struct Archetypes {
    pub(super) model: Arc<ModelContext>,
    pub(super) layout: Arc<StateLayout>,
    /// The critical sections, for the analysis of reductions.
    pub(super) processes: Processes,
    /// The code that computes the successors, unless the evaluator does. State vectors then hold that code's ids.
    pub(super) generated: Option<Arc<GeneratedCode>>,
    /// The concatenated vectors of the initial states.
    pub(super) initial: Vec<u32>,
    pub(super) memo: Arc<MemoTable>,
    /// `true` to find the branches that are never taken.
    pub(super) finds_vacuity: AtomicBool,
    /// `true` if the search has resumed from a checkpoint that does not record branches.
    pub(super) has_lost_flags: AtomicBool,
    /// The file that preserves the warnings for a resumed search. It is written along with each checkpoint.
    pub(super) warnings_file: Mutex<Option<PathBuf>>,
}

/// One thread's part of the engine.
struct Engine {
    shared: Arc<Archetypes>,
    generated: Option<(MemoClient, GeneratedRunner)>,
    /// The cache for the steps that the evaluator computes.
    cache: Option<StepCache>,
    /// The number of steps that the evaluator has computed, by process and section.
    taken: Vec<Vec<u64>>,
}

impl Archetypes {
    fn decode(&self, evaluator: &mut Evaluator) -> State {
        let mut read = |variable, key: Option<&Value>, tuple_depth| {
            evaluator
                .displayed_entry(variable, key, tuple_depth)
                .expect("a state has every entry of its layout")
        };
        self.layout.decode(&self.model.program, &mut read)
    }

    /// Returns the status of the current state, in which some process has not ended and none has a step.
    fn blocked_status(
        &self,
        context: &SpecificationContext,
        evaluator: &mut Evaluator,
        generated: Option<&GeneratedRunner>,
        state: &StateVector,
    ) -> Result<StateStatus, Failure> {
        if self.status(context, evaluator, StateStatus::Goes)? == StateStatus::Idles {
            return Ok(StateStatus::Idles);
        }

        Ok(context.idle_status(&self.model, || {
            let state = match generated {
                Some(runner) => runner.states.decode(state).clone(),
                None => self.decode(evaluator),
            };
            self.model
                .shortened_components(&state)
                .is_empty()
                .then_some(state)
        }))
    }

    /// Adjusts the status that the processes give the current state to the rest of the specification.
    #[inline]
    fn status(
        &self,
        context: &SpecificationContext,
        evaluator: &mut Evaluator,
        status: StateStatus,
    ) -> Result<StateStatus, Failure> {
        match evaluator.may_idle() {
            Ok(true) => Ok(StateStatus::Idles),
            Ok(false) if status == StateStatus::MayEnd && self.model.program.end_is_deadlock() => {
                Ok(StateStatus::Goes)
            }
            Ok(false) => Ok(status),
            Err(error) => Err(context.failure("the specification", &error)),
        }
    }
}

impl FastPath for Archetypes {
    fn model(&self) -> &ModelContext {
        &self.model
    }

    fn processes(&self) -> &Processes {
        &self.processes
    }

    fn initial(&self) -> &[u32] {
        &self.initial
    }

    fn runs_generated_code(&self) -> bool {
        self.generated.is_some()
    }

    fn worker(
        self: Arc<Self>,
        evaluator: &mut Evaluator,
    ) -> Result<Box<dyn FastWorker>, EvalError> {
        let counters = |process| vec![0; self.layout.positions(process).len()];
        let records_branches = self.finds_vacuity.load(Ordering::Relaxed);
        let generated = match &self.generated {
            Some(code) => Some((
                code.memo_client(&self.memo),
                GeneratedRunner::new(code, records_branches)?,
            )),
            None => None,
        };
        let cache = match generated {
            Some(_) => None,
            None => StepCache::new(&self.memo, evaluator, self.model.first.len()),
        };

        Ok(Box::new(Engine {
            cache,
            generated,
            taken: self.model.first.iter().map(counters).collect(),
            shared: self,
        }))
    }

    #[cold]
    fn step_failure(
        &self,
        context: &SpecificationContext,
        evaluator: &mut Evaluator,
        process: usize,
        error: &mpcal_eval::Error,
    ) -> Failure {
        let model = &self.model;
        let state = &self.decode(evaluator);
        let process = &state.processes[process];

        // The interpreter repeats the step, because it also knows which access has invoked a mapping macro.
        let is_repeatable =
            error.kind != ErrorKind::Stopped && model.shortened_components(state).is_empty();
        let fault = is_repeatable
            .then(|| model.program.run(&state.globals, process).fault)
            .flatten();
        let message = fault.map_or_else(
            || context.message(error),
            |fault| describe_fault(&model.sources, &fault),
        );
        model.step_failure(process, &message)
    }

    fn warnings(&self, searched: &mpcal_eval::Program) -> Vec<Diagnostic> {
        warnings::collect(&self.model, searched);
        self.model.program.warnings()
    }

    fn unreached(&self, report: &Report, probes: &Probes) -> Option<Vacuity> {
        diagnosis::unreached(self, report, probes)
    }
}

impl Engine {
    fn run_processes(
        &mut self,
        context: &SpecificationContext,
        evaluator: &mut Evaluator,
        state: &StateVector,
        actions: &mut Vec<Action>,
    ) -> Result<StateStatus, Failure> {
        let mut status = StateStatus::MayEnd;
        for process in 0..self.taken.len() {
            let section =
                context.look_ahead(evaluator, state, |evaluator| evaluator.run_process(process));
            let count = evaluator.successors().len() - actions.len();
            for way in 0..count as u32 {
                actions.push(Action {
                    process: process as u32,
                    way,
                });
            }

            let section = section.map_err(|error| {
                self.shared
                    .step_failure(context, evaluator, process, &error)
            })?;
            if let Some(section) = section.continue_ok()? {
                self.taken[process][section] += count as u64;
                status = StateStatus::Goes;
            }
        }
        Ok(status)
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
}

impl FastWorker for Engine {
    fn compute_successors(
        &mut self,
        context: &SpecificationContext,
        evaluator: &mut Evaluator,
        state: &StateVector,
        actions: &mut Vec<Action>,
    ) -> Result<StateStatus, Failure> {
        evaluator.clear_successors();
        actions.clear();

        let status = match &mut self.generated {
            Some((memo, runner)) => memo.steps(state, None, runner, |_, action, next| {
                actions.push(action);
                evaluator.push_successor(next);
                Ok(())
            })?,
            None => self.run_processes(context, evaluator, state, actions)?,
        };

        // A state without steps is a deadlock unless it only waits for further requests.
        if status == StateStatus::Goes && actions.is_empty() {
            let runner = self.generated.as_ref().map(|(_, runner)| runner);
            return self
                .shared
                .blocked_status(context, evaluator, runner, state);
        }
        self.shared.status(context, evaluator, status)
    }

    fn count_step(&mut self, evaluator: &mut Evaluator, process: usize) {
        if let Some(section) = evaluator.section(process) {
            self.taken[process][section] += 1;
        }
    }

    fn accepts_batch(&mut self, state_count: usize) -> bool {
        self.generated.is_some()
            || self
                .cache
                .as_mut()
                .is_some_and(|cache| cache.accepts(state_count))
    }

    fn expand_batch<'e>(
        &'e mut self,
        context: &SpecificationContext,
        evaluator: &mut Evaluator,
        states: &[&StateVector],
        scratch: &'e mut Expansion,
    ) -> ExpansionView<'e> {
        let (memo, mut generated, miss_count) = match (&mut self.generated, &mut self.cache) {
            (Some((memo, runner)), _) => (memo, Some(runner), &mut 0),
            (None, Some(cache)) => (&mut cache.memo, None, &mut cache.miss_count),
            (None, None) => unreachable!("an engine without a memo table accepts no batch"),
        };

        memo.prepare(states, scratch);
        let mut is_ended = false;
        for state in states {
            is_ended = is_ended || context.ends_batch(scratch);
            scratch.push(|from, steps| {
                if is_ended {
                    return Ok(StateStatus::MayEnd);
                }
                if !context.enter(evaluator, state)? {
                    return Ok(StateStatus::Excluded);
                }
                let earlier_count = steps.as_slice().len();
                let status = match generated.as_deref_mut() {
                    Some(runner) => memo.list(from, state, runner, steps)?,
                    None => {
                        let mut runner = EvaluatorRunner {
                            archetypes: &self.shared,
                            context,
                            evaluator,
                            miss_count,
                        };
                        memo.list(from, state, &mut runner, steps)?
                    }
                };
                if status == StateStatus::Goes && steps.as_slice().len() == earlier_count {
                    return self.shared.blocked_status(
                        context,
                        evaluator,
                        generated.as_deref(),
                        state,
                    );
                }
                self.shared.status(context, evaluator, status)
            });
            memo.list_actions(state, scratch);
        }
        ExpansionView {
            expansion: scratch,
            deltas: memo.deltas(),
        }
    }

    fn decode(&self, evaluator: &mut Evaluator, state: &StateVector) -> State {
        if let Some((_, runner)) = &self.generated {
            return runner.states.decode(state).clone();
        }
        self.shared.decode(evaluator)
    }

    fn fair(
        &self,
        evaluator: &mut Evaluator,
        state: &StateVector,
        action: Action,
        conditions: &mut Vec<u16>,
    ) {
        let ModelContext { program, first, .. } = &*self.shared.model;
        let process = action.process as usize;
        let fairness = match &self.generated {
            Some((_, runner)) => program.fairness(&runner.states.control(process, state)),
            None => {
                let section = evaluator
                    .section(process)
                    .expect("a process that takes a step has not ended");
                program.fairness(&self.shared.layout.positions(&first[process])[section])
            }
        };

        // The indices follow the order of `fairness_of`: two for each process, then one for the whole algorithm.
        match fairness {
            Fairness::Unfair => {}
            Fairness::Weak => conditions.push(2 * process as u16),
            Fairness::Strong => conditions.push(2 * process as u16 + 1),
        }
        if program.is_fair() {
            conditions.push(2 * first.len() as u16);
        }
    }

    fn variables(&self, state: &State) -> Vec<Component> {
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

    fn coverage(&self, branches: Option<&BranchCounts>) -> Vec<(String, String, u64)> {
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
