//! A common interface to the two ways of computing successors: the interpreter and generated code.
//!
//! The engine also decodes state vectors, whose ids depend on which of the two is used. A state of generated code is
//! converted to dynamic values only when a predicate has to be evaluated on it or it is displayed.

use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use mpcal_compiler::eval::{Evaluation, Part, Process, State, StateView, Successors};
use mpcal_values::{EvalError, Value};

use super::diagnosis::BranchSampler;
use super::warnings::{RepeatReason, Sampler};
use super::ModelContext;
use crate::engine::code::Machine;
use crate::engine::memo::Outcomes;
use crate::model::system::StateVector;

/// One thread's engine for computing successors. It runs generated code if there is any, and the interpreter otherwise.
pub(super) struct Engine {
    shared: Arc<ModelContext>,
    generated: Option<CompiledEngine>,
    sampler: RefCell<Sampler>,
}

/// One thread's instance of the Rust code that was generated from the model. It also holds the data for converting that
/// code's states to the interpreter's values, on which predicates are evaluated.
struct CompiledEngine {
    machine: Box<dyn Machine>,
    /// The owner of each *cell*, as the index of a process and the part of that process that the cell stores.
    ///
    /// Generated code keeps some parts of a process, such as certain variables, outside the process's local state. Each
    /// such part gets its own element of the state vector, called a cell. The cells follow the global variables.
    cells: Vec<(usize, Part)>,
    /// The two states that were most recently converted to the interpreter's values, kept so that the next conversion
    /// can reuse them. The second is needed for action properties, which read both a state and its successor.
    mirrors: RefCell<[Mirror; 2]>,
    branch_sampler: BranchSampler,
}

/// A copy of a state of the generated code, in the interpreter's value representation. The copy is updated in place for
/// each new state. Consecutive states differ little, so only the variables and processes that changed are converted
/// again.
#[derive(Clone)]
struct Mirror {
    numbers: Vec<Option<u32>>,
    state: State,
}

impl Engine {
    pub(super) fn new(shared: &Arc<ModelContext>) -> Result<Self, EvalError> {
        let sampler = RefCell::default();
        let Some(code) = &shared.code else {
            return Ok(Self {
                shared: shared.clone(),
                generated: None,
                sampler,
            });
        };
        let cells = shared.program.cells(&shared.first);
        let width = shared.component(shared.first.len());
        if shared.globals.len() + cells.len() != code.cell_count
            || code.initial.iter().any(|row| row.len() != width)
        {
            return Err(EvalError(
                "the variables or processes of the compiled code differ from the model's"
                    .to_owned(),
            ));
        }
        let state = State {
            globals: vec![Value::DEFAULT_INIT; shared.globals.len()],
            processes: shared.first.clone(),
        };
        let mirror = Mirror {
            numbers: vec![None; width],
            state,
        };
        let mirrors = RefCell::new([mirror.clone(), mirror]);
        Ok(Self {
            shared: shared.clone(),
            generated: Some(CompiledEngine {
                machine: (code.machine)()?,
                cells,
                mirrors,
                branch_sampler: BranchSampler::default(),
            }),
            sampler,
        })
    }

    /// Returns `Err` if the Rust code that was generated from the model has different initial states than the
    /// interpreter computes for the model.
    pub(super) fn check_start(&self) -> Result<(), EvalError> {
        let expected: BTreeSet<_> = self
            .shared
            .program
            .initial()?
            .iter()
            .map(|state| self.shared.row(&state.view()))
            .collect();
        let rows = self.shared.code.iter().flat_map(|code| &code.initial);
        match expected == rows.map(|row| self.interpreted(row).into_owned()).collect() {
            true => Ok(()),
            false => Err(EvalError(
                "the initial states of the compiled code differ from the model's".to_owned(),
            )),
        }
    }

    /// Runs the next critical section of process `n` from `state`, with every combination of nondeterministic choices.
    /// Returns the variables that it accessed and its outcomes.
    pub(super) fn run(&mut self, n: usize, state: &StateVector) -> (Vec<u16>, Outcomes) {
        let Some(generated) = &mut self.generated else {
            return self.shared.run(n, state);
        };
        let (mut touched, outcomes) = generated.machine.run(n, state);
        if !self.repeat_for_warnings(n, state, &mut touched) && !outcomes.transitions.is_empty() {
            self.repeat_for_branches(n, state);
        }
        (touched, outcomes)
    }

    /// Runs the next critical section of process `n` from `state` in the interpreter.
    fn interpret(&self, n: usize, state: &StateVector) -> Successors {
        self.with_state(state, |seen| {
            let globals: Vec<_> = seen.globals.iter().copied().cloned().collect();
            self.shared.program.run(&globals, seen.processes[n])
        })
    }

    /// Runs a step that generated code has just taken once more, in the interpreter, if it may take a new branch.
    fn repeat_for_branches(&mut self, n: usize, state: &StateVector) {
        let ModelContext { program, first, .. } = &*self.shared;
        let Some(generated) = self
            .generated
            .as_mut()
            .filter(|_| program.records_branches())
        else {
            return;
        };
        let label = generated.machine.label(n, state[self.shared.component(n)]);
        if generated
            .branch_sampler
            .must_repeat(program, n, &first[n], label)
        {
            self.interpret(n, state);
        }
    }

    /// Runs a step that generated code has just taken once more, in the interpreter. Only the interpreter can warn
    /// about results that may differ from TLC's.
    ///
    /// Critical sections that are suspected of such differences are always repeated, and others are sampled. For a
    /// suspected section, `touched` is extended with the variables that the interpreter's run may depend on.
    /// Returns `true` if the step was repeated.
    fn repeat_for_warnings(&self, n: usize, state: &StateVector, touched: &mut Vec<u16>) -> bool {
        let (Some(suspects), Some(generated)) = (&self.shared.suspects, &self.generated) else {
            return false;
        };
        let program = &self.shared.program;
        let number = state[self.shared.component(n)];
        let is_suspect = || suspects.contains(program, &self.control(n, number));
        let Some(reason) = self
            .sampler
            .borrow_mut()
            .count(n, self.label(n, number), is_suspect)
        else {
            return false;
        };
        let ran = self.interpret(n, state);
        if reason == RepeatReason::Suspect {
            // The interpreter evaluates alternatives that generated code skips, so the cached result depends on more
            // variables.
            let cells = (self.shared.globals.len() as u16..).zip(&generated.cells);
            touched.extend(
                cells
                    .filter(|(_, (owner, _))| *owner == n)
                    .map(|(cell, _)| cell)
                    .chain(ran.touched),
            );
            touched.sort_unstable();
            touched.dedup();
        }
        true
    }

    /// Converts the state vector `state` from ids to TLA+ values, and calls the closure `look` with the result.
    pub(super) fn with_state<T>(
        &self,
        state: &StateVector,
        look: impl FnOnce(&StateView<'_>) -> T,
    ) -> T {
        let Some(generated) = &self.generated else {
            return look(&self.shared.seen(state));
        };
        look(&generated.mirror(
            &self.shared,
            state,
            |_| true,
            &mut generated.mirrors.borrow_mut()[0],
        ))
    }

    /// Evaluates a predicate in `state`. The closure `judge` does the evaluation, on the state converted to TLA+
    /// values.
    ///
    /// Converting a state of generated code is costly. `likely` therefore lists the variables and processes that the
    /// predicate is expected to read, and at first only those are converted. If the predicate reads anything else, the
    /// whole state is converted and the predicate is evaluated again.
    pub(super) fn evaluate(
        &self,
        state: &StateVector,
        likely: &BTreeSet<u16>,
        judge: impl Fn(&StateView<'_>) -> Evaluation,
    ) -> Evaluation {
        let first = self
            .generated
            .as_ref()
            .filter(|_| !likely.is_empty())
            .map(|generated| {
                let is_needed = |place| likely.contains(&(place as u16));
                judge(&generated.mirror(
                    &self.shared,
                    state,
                    is_needed,
                    &mut generated.mirrors.borrow_mut()[0],
                ))
            });
        first
            .filter(|first| first.touched.iter().all(|place| likely.contains(place)))
            .unwrap_or_else(|| self.with_state(state, judge))
    }

    /// Converts two state vectors, a state and its successor, from ids to TLA+ values. Calls the closure `look` with
    /// both results.
    pub(super) fn with_step<T>(
        &self,
        [now, next]: [&StateVector; 2],
        look: impl FnOnce(&StateView<'_>, &StateView<'_>) -> T,
    ) -> T {
        let Some(generated) = &self.generated else {
            return look(&self.shared.seen(now), &self.shared.seen(next));
        };
        let [first, second] = &mut *generated.mirrors.borrow_mut();
        look(
            &generated.mirror(&self.shared, now, |_| true, first),
            &generated.mirror(&self.shared, next, |_| true, second),
        )
    }

    /// Returns `state` as the interpreter would encode it. The interpreter and generated code give different ids to the
    /// same values, so a state vector of generated code has to be converted.
    pub(super) fn interpreted<'s>(&self, state: &'s StateVector) -> Cow<'s, StateVector> {
        match self.generated {
            Some(_) => Cow::Owned(self.with_state(state, |seen| self.shared.row(seen))),
            None => Cow::Borrowed(state),
        }
    }

    /// Returns the local state that has the id `number` in process `n`.
    ///
    /// Generated code stores some of a process's variables in separate state components, called [cells](Self::cell).
    /// The id says nothing about those variables, so they have their initial values in the result.
    pub(super) fn process(&self, n: usize, number: u32) -> Cow<'_, Process> {
        let Some(generated) = &self.generated else {
            return Cow::Borrowed(self.shared.processes[n].value(number));
        };
        let mut process = self.shared.first[n].clone();
        generated.restore(&self.shared, n, number, &mut process);
        Cow::Owned(process)
    }

    /// Returns the local state with the id `number` of process `n`, for callers that only need to know where in its
    /// code the process is.
    ///
    /// This is cheaper than [`process`](Self::process), because only the control state ([`Part::Control`]) is
    /// guaranteed to be filled in. The local variables in the result may be wrong.
    pub(super) fn control(&self, n: usize, number: u32) -> Cow<'_, Process> {
        if self.generated.is_none() || !self.shared.program.has_no_procedures() {
            return self.process(n, number);
        }
        let mut process = self.shared.first[n].clone();
        self.shared
            .program
            .restore(&mut process, self.label(n, number), &[]);
        Cow::Owned(process)
    }

    /// Returns the label of process `n` when it is in the local state that has the id `number`.
    pub(super) fn label(&self, n: usize, number: u32) -> &str {
        match &self.generated {
            Some(generated) => generated.machine.label(n, number),
            None => self.shared.processes[n].value(number).label(),
        }
    }

    /// Returns the index in a state vector at which generated code stores `part` of process `n`, such as one of its
    /// variables. Returns `None` if that part is stored inside the process's local state, as it always is for the
    /// interpreter.
    pub(super) fn cell(&self, n: usize, part: Part) -> Option<usize> {
        Some(
            self.shared.globals.len()
                + self
                    .generated
                    .as_ref()?
                    .cells
                    .iter()
                    .position(|cell| *cell == (n, part))?,
        )
    }
}

impl CompiledEngine {
    /// Converts `row`, a state vector of generated code, to the interpreter's values.
    ///
    /// The conversion is incremental. The [`Mirror`] holds the previous result, and elements that have not changed
    /// since then are reused. A changed element is converted only if `is_needed` returns `true` for it. Otherwise the
    /// result marks the element as stale, and an evaluation that reads it fails.
    fn mirror<'m>(
        &self,
        shared: &ModelContext,
        row: &StateVector,
        is_needed: impl Fn(usize) -> bool,
        Mirror { numbers, state }: &'m mut Mirror,
    ) -> StateView<'m> {
        let mut stale = Vec::new();
        for (at, (mirrored, number)) in numbers.iter_mut().zip(row.iter().copied()).enumerate() {
            if *mirrored == Some(number) {
                continue;
            }
            if !is_needed(self.interpreter_index(shared, at)) {
                stale.push(self.interpreter_index(shared, at));
                continue;
            }
            *mirrored = Some(number);
            if let Some(n) = at.checked_sub(shared.component(0)) {
                self.restore(shared, n, number, &mut state.processes[n]);
            } else if let Some(cell) = at.checked_sub(state.globals.len()) {
                let (n, part) = self.cells[cell];
                state.processes[n].set(part, self.machine.cell(at, number));
            } else {
                state.globals[at] = self.machine.cell(at, number);
            }
        }
        StateView {
            stale,
            ..state.view()
        }
    }

    /// Converts the index of a state component from the generated code's numbering to the interpreter's.
    ///
    /// The interpreter numbers the global variables first, then the processes. Generated code also has components that
    /// each hold one part of a process. Such a component maps to the index of its process.
    fn interpreter_index(&self, shared: &ModelContext, component: usize) -> usize {
        let Some(cell) = component.checked_sub(shared.globals.len()) else {
            return component;
        };
        self.cells.get(cell).map_or_else(
            || component - self.cells.len(),
            |(n, _)| shared.globals.len() + n,
        )
    }

    fn restore(&self, shared: &ModelContext, n: usize, number: u32, process: &mut Process) {
        shared.program.restore(
            process,
            self.machine.label(n, number),
            &self.machine.variables(n, number),
        );
    }
}
