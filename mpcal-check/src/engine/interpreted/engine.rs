//! The successors of an MPCal model, from the evaluator or from generated code.
//!
//! A [`Specification`](crate::Specification) calls this engine in place of a next-state relation.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::Arc;

use mpcal_compiler::eval::{Fairness, State, StateLayout};
use mpcal_eval::processes::Processes;
use mpcal_eval::{ErrorKind, Evaluator};
use mpcal_values::{EvalError, Value};
use parking_lot::Mutex;

use super::batches::{EvaluatorRunner, StepCache};
use super::generated::{GeneratedCode, GeneratedRunner};
use super::{describe_fault, ModelContext};
use crate::engine::memo::{MemoClient, MemoTable};
use crate::engine::specification::SpecificationContext;
use crate::model::expansion::{Expansion, ExpansionView};
use crate::model::report::is_shortened;
use crate::model::system::{self, fairness_of, Action, Failure, StateStatus, StateVector};

/// The part of the engine that all threads share.
pub(crate) struct Archetypes {
    pub(crate) model: Arc<ModelContext>,
    pub(super) layout: Arc<StateLayout>,
    /// The critical sections, for the analysis of reductions.
    pub(crate) processes: Processes,
    /// The code that computes the successors, unless the evaluator does. State vectors then hold that code's ids.
    pub(super) generated: Option<Arc<GeneratedCode>>,
    /// The concatenated vectors of the initial states.
    pub(crate) initial: Vec<u32>,
    pub(super) memo: Arc<MemoTable>,
    /// `true` to find the branches that are never taken.
    pub(super) finds_vacuity: AtomicBool,
    /// `true` if the search has resumed from a checkpoint that does not record branches.
    pub(super) has_lost_flags: AtomicBool,
    /// The file that preserves the warnings for a resumed search. It is written along with each checkpoint.
    pub(super) warnings_file: Mutex<Option<PathBuf>>,
}

/// One thread's part of the engine.
pub(crate) struct Engine {
    pub(super) shared: Arc<Archetypes>,
    pub(super) generated: Option<(MemoClient, GeneratedRunner)>,
    /// The cache for the steps that the evaluator computes.
    pub(super) cache: Option<StepCache>,
    /// The action of each of the latest successors.
    pub(crate) actions: Vec<Action>,
    /// The number of steps that the evaluator has computed, by process and section.
    pub(super) taken: Vec<Vec<u64>>,
}

impl Archetypes {
    pub(crate) fn runs_generated_code(&self) -> bool {
        self.generated.is_some()
    }

    pub(crate) fn fairness(&self) -> Vec<system::Fairness> {
        let names = self
            .model
            .first
            .iter()
            .map(|process| self.model.name(process));
        fairness_of(names, self.model.program.is_fair())
    }

    fn decode(&self, evaluator: &mut Evaluator) -> State {
        let mut read = |variable, key: Option<&Value>, tuple_depth| {
            evaluator
                .displayed_entry(variable, key, tuple_depth)
                .expect("a state has every entry of its layout")
        };
        self.layout.decode(&self.model.program, &mut read)
    }

    /// Returns the failure for an error in the step of `process` from the evaluator's current state.
    #[cold]
    pub(crate) fn step_failure(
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

/// Each method that takes an evaluator and a state needs that state to be the evaluator's current one.
impl Engine {
    pub(crate) fn new(
        shared: &Arc<Archetypes>,
        evaluator: &mut Evaluator,
    ) -> Result<Self, EvalError> {
        let counters = |process| vec![0; shared.layout.positions(process).len()];
        let records_branches = shared.finds_vacuity.load(Ordering::Relaxed);
        let generated = match &shared.generated {
            Some(code) => Some((
                code.memo_client(&shared.memo),
                GeneratedRunner::new(code, records_branches)?,
            )),
            None => None,
        };
        let cache = match generated {
            Some(_) => None,
            None => StepCache::new(&shared.memo, evaluator, shared.model.first.len()),
        };

        Ok(Self {
            cache,
            shared: shared.clone(),
            generated,
            actions: Vec::new(),
            taken: shared.model.first.iter().map(counters).collect(),
        })
    }

    /// Fills the evaluator's list of successors, and `actions`. After a failure, they have the steps before it.
    pub(crate) fn compute_successors(
        &mut self,
        context: &SpecificationContext,
        evaluator: &mut Evaluator,
        state: &StateVector,
    ) -> Result<StateStatus, Failure> {
        evaluator.clear_successors();
        self.actions.clear();

        let status = match &mut self.generated {
            Some((memo, runner)) => memo.steps(state, None, runner, |_, action, next| {
                self.actions.push(action);
                evaluator.push_successor(next);
                Ok(())
            })?,
            None => self.run_processes(context, evaluator)?,
        };
        if status == StateStatus::Goes && self.actions.is_empty() {
            let runner = self.generated.as_ref().map(|(_, runner)| runner);
            return self
                .shared
                .blocked_status(context, evaluator, runner, state);
        }
        self.shared.status(context, evaluator, status)
    }

    /// Counts a sampled step of `process` from the evaluator's current state.
    pub(crate) fn count_step(&mut self, evaluator: &mut Evaluator, process: usize) {
        if let Some(section) = evaluator.section(process) {
            self.taken[process][section] += 1;
        }
    }

    fn run_processes(
        &mut self,
        context: &SpecificationContext,
        evaluator: &mut Evaluator,
    ) -> Result<StateStatus, Failure> {
        let mut status = StateStatus::MayEnd;
        for process in 0..self.taken.len() {
            let section = evaluator.run_process(process);
            let count = evaluator.successors().len() - self.actions.len();
            for way in 0..count as u32 {
                self.actions.push(Action {
                    process: process as u32,
                    way,
                });
            }

            let section = section.map_err(|error| {
                self.shared
                    .step_failure(context, evaluator, process, &error)
            })?;
            if let Some(section) = section {
                self.taken[process][section] += count as u64;
                status = StateStatus::Goes;
            }
        }
        Ok(status)
    }

    /// Returns `true` if the next `state_count` states should go to [`expand_batch`](Self::expand_batch).
    pub(crate) fn accepts_batch(&mut self, state_count: usize) -> bool {
        self.generated.is_some()
            || self
                .cache
                .as_mut()
                .is_some_and(|cache| cache.accepts(state_count))
    }

    /// Expands a batch of states with the memo table of whole steps. No check may need a successor.
    pub(crate) fn expand_batch<'e>(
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

    /// Converts `state` for the interpreter, with any value that is too large to display [shortened](is_shortened).
    pub(crate) fn decode(&self, evaluator: &mut Evaluator, state: &StateVector) -> State {
        if let Some((_, runner)) = &self.generated {
            return runner.states.decode(state).clone();
        }
        self.shared.decode(evaluator)
    }

    /// Appends the indices of the [fairness conditions](fairness_of) that cover the step `action` from `state`.
    pub(crate) fn fair(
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

        match fairness {
            Fairness::Unfair => {}
            Fairness::Weak => conditions.push(2 * process as u16),
            Fairness::Strong => conditions.push(2 * process as u16 + 1),
        }
        if program.is_fair() {
            conditions.push(2 * first.len() as u16);
        }
    }
}

impl ModelContext {
    /// Returns the global variables and processes of a decoded state that have a shortened value.
    pub(super) fn shortened_components(&self, state: &State) -> Vec<usize> {
        let has_shortened = |process| {
            self.program
                .variables(process)
                .any(|(_, value)| is_shortened(value))
        };
        let flags = state
            .globals
            .iter()
            .map(is_shortened)
            .chain(state.processes.iter().map(has_shortened));
        flags
            .enumerate()
            .filter_map(|(at, is_shortened)| is_shortened.then_some(at))
            .collect()
    }
}
