//! Execution of critical sections: computes the successors of one process in one state.
//!
//! A *path* is one resolution of a section's nondeterministic choices (`either` and `with`). Paths are enumerated
//! depth-first by re-execution: the section runs again from its start, and replays a prefix of the previous choices.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use mpcal_compiler::base::source::Span;
use mpcal_compiler::base::symbol::Symbol;
use mpcal_compiler::ir::normal::{Block, End, Jump, Step};
use mpcal_compiler::ir::resolved::{
    Argument, Expr, Initial, PathStep, ProcedureId, VariableId, VariableKind,
};
use mpcal_eval::embedded::{Handle, Session};
use mpcal_values::Value;

use super::branches::Branch;
use super::context::{EvalContext, MappingContext, part};
use super::fault::{Eval, Fault};
use super::paths::Site;
use super::program::{CallFrame, Pc, Process, Program, Referent, State, VariableLocation};
use crate::constants::SymbolExt;
use crate::interpreter::validation::mismatch::Guard;
use crate::interpreter::validation::step_matching::StepMatcher;

/// The number of alternatives up to which the first choice of a guessed step gives each its own limit on paths.
const MAX_ARMS: usize = 16;

/// All transitions that one process can take from one state.
#[derive(Debug)]
pub struct Successors {
    /// The indices of the global variables that any path read or wrote, in ascending order.
    pub touched: Vec<u16>,
    /// The transitions, one for each path that reaches the end of the critical section.
    pub ways: Vec<Transition>,
    /// The error on the first execution path that failed, if any. If there is an error, `ways` contains only the
    /// transitions found before it.
    pub fault: Option<Fault>,
}

/// The result of one atomic step of a process.
#[derive(Debug)]
pub struct Transition {
    /// The index and new value of each global variable that the step assigned.
    pub globals: Vec<(u16, Value)>,
    /// The local state of the process after the step.
    pub process: Process,
}

/// The reason why an execution path through a critical section produces no successor state.
pub(crate) enum PathStop {
    /// The path cannot be taken, which is not an error. For example, an `await` condition is false or a `with` set is
    /// empty. During trace validation, a path that disagrees with the log is blocked too.
    Blocked,
    /// An evaluation or an assertion failed.
    Failed(Fault),
}

impl<F: Into<Fault>> From<F> for PathStop {
    fn from(fault: F) -> Self {
        Self::Failed(fault.into())
    }
}

impl Program {
    /// Executes every path through the current critical section of a process, and returns the resulting transitions.
    #[must_use]
    pub fn run(&self, globals: &[Value], process: &Process) -> Successors {
        self.run_with(globals, process, None).0
    }

    /// Returns the transitions of a process like [`run`](Self::run), but skips paths that fail and tries at most
    /// `max_paths` paths in each outermost arm. Trace validation uses it to guess steps, so faults take nothing from
    /// their budgets.
    ///
    /// The returned flag is `true` if the limit was not reached, so that the list is complete.
    #[must_use]
    pub fn successful_transitions(
        &self,
        globals: &[Value],
        process: &Process,
        max_paths: usize,
    ) -> (Vec<Transition>, bool) {
        self.hinted_transitions(globals, process, &[], max_paths)
    }

    /// Returns those [successful transitions](Self::successful_transitions) in which the first `with (x \in S)`
    /// statements choose the `hints`, in this order.
    #[must_use]
    pub fn hinted_transitions(
        &self,
        globals: &[Value],
        process: &Process,
        hints: &[Value],
        max_paths: usize,
    ) -> (Vec<Transition>, bool) {
        let Some(section) = self.section(process).filter(|_| !process.has_ended()) else {
            return (Vec::new(), true);
        };
        let mut run = EvalContext::for_replay(self, globals, process);
        let mut transitions = Vec::new();
        let mut remaining = max_paths;
        let mut is_all = max_paths > 0;
        run.replay_mut().hints = hints.to_vec();
        run.each_path(globals, process, |run| {
            let Some(left) = remaining.checked_sub(1) else {
                return ControlFlow::Break(());
            };
            remaining = left;
            transitions.extend(run.block(&section.block).is_ok().then(|| run.transition()));
            is_all &= left > 0;
            // An arm with many paths, such as a receive from a large set, must not hide a later arm, such as a crash.
            if left == 0
                && run
                    .trace
                    .first()
                    .is_some_and(|(_, count)| *count <= MAX_ARMS)
            {
                run.trace.truncate(1);
                remaining = max_paths;
            }
            ControlFlow::Continue(())
        });
        (transitions, is_all)
    }

    /// Executes every path through the current critical section of `process`, and returns the resulting transitions.
    ///
    /// If `matcher` is given, a path produces a transition only if
    /// it agrees with the step that the matcher took from a log. The matcher is handed back as the second result.
    pub(crate) fn run_with<'r>(
        &'r self,
        globals: &[Value],
        process: &Process,
        matcher: Option<StepMatcher<'r>>,
    ) -> (Successors, Option<StepMatcher<'r>>) {
        // One process's log does not determine a history variable, and none of its accesses depends on one.
        let skips_history = matcher.as_ref().is_some_and(StepMatcher::is_isolated);
        self.run_paths(globals, process, matcher, skips_history)
    }

    /// Executes the current critical section like [`run`](Self::run), but leaves out the history variables.
    #[doc(hidden)]
    #[must_use]
    pub fn run_as_node(&self, globals: &[Value], process: &Process) -> Successors {
        self.run_paths(globals, process, None, true).0
    }

    fn run_paths<'r>(
        &'r self,
        globals: &[Value],
        process: &Process,
        matcher: Option<StepMatcher<'r>>,
        skips_history: bool,
    ) -> (Successors, Option<StepMatcher<'r>>) {
        let mut successors = Successors {
            touched: Vec::new(),
            ways: Vec::new(),
            fault: None,
        };
        if process.has_ended() {
            return (successors, matcher);
        }
        let Some(section) = self.section(process) else {
            successors.fault =
                Some(format!("the process is at the unknown label {}", process.label()).into());
            return (successors, matcher);
        };
        let mut run = EvalContext::new(self, globals.to_vec(), process.clone());
        run.skips_history = skips_history && !self.model.history.is_empty();
        (run.replay, run.matcher) = (matcher.as_ref().map(|_| Default::default()), matcher);
        run.each_path(globals, process, |run| {
            let result = run.block(&section.block);
            match result.and_then(|()| run.check_logged_step(globals, process)) {
                Ok(()) => {
                    run.commit_arms();
                    successors.ways.push(run.transition());
                }
                Err(PathStop::Blocked) => {}
                Err(PathStop::Failed(fault)) => match &mut run.matcher {
                    // The logged step succeeded, so a path that fails cannot be the logged one.
                    Some(matcher) => matcher.fail(fault, run.used_unknown.get()),
                    None => {
                        successors.fault = Some(fault.or_at(section.span));
                        return ControlFlow::Break(());
                    }
                },
            }
            ControlFlow::Continue(())
        });
        successors.touched = run.touched();
        (successors, run.matcher)
    }

    /// Returns the source locations at which a process is waiting in the given state. Each is a false `await`
    /// condition, an empty `with` set, or a read or write whose mapping macro blocks.
    #[must_use]
    pub fn blocking_spans(&self, globals: &[Value], process: &Process) -> Vec<Span> {
        let Some(section) = self.section(process).filter(|_| !process.has_ended()) else {
            return Vec::new();
        };
        let mut run = EvalContext::new(self, globals.to_vec(), process.clone());
        run.blocked_at = Some(Vec::new());
        run.each_path(globals, process, |run| {
            drop(run.block(&section.block));
            ControlFlow::Continue(())
        });
        run.blocked_at.unwrap_or_default()
    }

    /// Returns the variable and the mapping macro that `process` reaches through `parameter`.
    pub(crate) fn referent(&self, process: &Process, parameter: VariableId) -> Referent {
        if let Some(target) = process.stack.last().and_then(|f| f.refs.get(&parameter)) {
            return target.clone();
        }
        let instance = &self.model.processes[process.declaration];
        let archetype = &self.model.archetypes[instance.archetype.index()];
        match archetype.parameters.iter().position(|p| *p == parameter) {
            Some(at) => {
                let variable = if let Argument::Ref(g, ..) = &instance.arguments[at] {
                    *g
                } else {
                    parameter
                };
                Referent {
                    variable,
                    mapping: instance.mappings[at],
                }
            }
            None => Referent {
                variable: parameter,
                mapping: None,
            },
        }
    }

    /// Returns all states that one step of any process leads to.
    pub(crate) fn successors(&self, state: &State) -> Result<Vec<State>, Fault> {
        let mut states = Vec::new();
        for (at, process) in state.processes.iter().enumerate() {
            let result = self.run(&state.globals, process);
            for transition in result.ways {
                let mut next = state.clone();
                transition
                    .globals
                    .into_iter()
                    .for_each(|(global, value)| next.globals[global as usize] = value);
                next.processes[at] = transition.process;
                states.push(next);
            }
            if let Some(fault) = result.fault {
                let label = self
                    .section(process)
                    .map_or_else(Symbol::default, |section| section.label);
                return Err(Fault {
                    message: format!("{label}: {}", fault.message),
                    ..fault
                });
            }
        }
        Ok(states)
    }
}

impl<'r> EvalContext<'r> {
    /// Calls `run_path` once for each combination of the nondeterministic choices that it makes, in depth-first order.
    /// Stops early if `run_path` breaks.
    ///
    /// After each call, the state is reset, and the last choice that has an untried alternative moves on to that
    /// alternative.
    pub(crate) fn each_path(
        &mut self,
        globals: &[Value],
        process: &Process,
        mut run_path: impl FnMut(&mut Self) -> ControlFlow<()>,
    ) {
        while run_path(self).is_continue() {
            let Some(last) = self
                .trace
                .iter()
                .rposition(|(chosen, count)| chosen + 1 < *count)
            else {
                break;
            };
            self.plan = self.trace[..=last]
                .iter()
                .map(|(chosen, _)| *chosen)
                .collect();
            self.plan[last] += 1;
            self.reset(globals, process);
        }
    }

    /// Makes a nondeterministic choice among `count` alternatives, and returns the index of the chosen one.
    ///
    /// The field `plan` lists the choices that the current execution path must take. Past the end of that list, the
    /// first alternative is chosen. If `count` is 0, the path is blocked.
    pub(crate) fn choose(&mut self, count: usize) -> Result<usize, PathStop> {
        if count == 0 {
            return Err(PathStop::Blocked);
        }
        let chosen = self.plan.get(self.trace.len()).copied().unwrap_or(0);
        self.trace.push((chosen, count));
        Ok(chosen)
    }

    /// Nondeterministically chooses an element of `set`, for `with (x \in set)`. `keep` may reject elements in advance.
    ///
    /// A critical section runs again for each combination of choices. If the previous run reached this choice in the
    /// same way, its elements are normally reused instead of evaluating `set` again.
    pub(crate) fn pick(
        &mut self,
        set: &Expr,
        mut keep: impl FnMut(&mut Self, Handle) -> bool,
    ) -> Result<Handle, PathStop> {
        let at = self.trace.len();
        if at >= self.plan.len() {
            let mut elements = self.evaluate(set, Session::elements)?;
            elements.retain(|element| keep(self, *element));
            self.options.resize_with(at + 1, Vec::new);
            self.options[at] = elements;
        }
        let chosen = self.choose(self.options[at].len())?;
        Ok(self.options[at][chosen])
    }

    /// Returns the steps at the start of `steps` that lead up to an `await`, and that neither change nor choose anything.
    ///
    /// A `with` runs them for each element before it chooses one, so that the section does not run again from its start
    /// for an element that blocks.
    pub(crate) fn filter_of(&self, steps: &'r [Step]) -> &'r [Step] {
        // A mapped read may choose or assign, and the filter has no way to undo that for the next element.
        let is_pure = |step: &&Step| match step {
            Step::Read { parameter, .. } => self.target(*parameter).mapping.is_none(),
            step => matches!(step, Step::Let { .. } | Step::Await(_)),
        };
        let pure = &steps[..steps.iter().take_while(is_pure).count()];
        let last = pure.iter().rposition(|step| matches!(step, Step::Await(_)));
        // The reports of waiting processes and of type coverage need each step to run where it stands, and only once.
        // A matcher would remember the false guard of one element, and then reject the path of another.
        let is_allowed =
            self.blocked_at.is_none() && self.matcher.is_none() && !self.program.is_counting;
        last.filter(|_| is_allowed)
            .map_or(&[], |last| &pure[..=last])
    }

    pub(crate) fn block(&mut self, block: &'r Block) -> Result<(), PathStop> {
        self.steps(&block.steps)?;
        match &block.end {
            End::Goto(jump) => {
                let pc = pc(jump)?;
                self.process_mut().pc = pc;
                Ok(())
            }
            End::If(c, a, b) => {
                let holds = self.truth(c)?;
                self.record_branch(|| Branch::of_if(c, holds));
                self.enter_arm(if holds { &**a } else { &**b });
                self.log_condition(Site::End(&block.end), c, holds);
                self.block(if holds { a } else { b })
            }
            End::Either(arms) if self.program.model.environment.is_added(arms) => {
                self.own_or_environment_step(arms)
            }
            End::Either(arms) => {
                let chosen = self.choose_arm(arms)?;
                self.record_branch(|| Branch::of_blocks(arms, chosen));
                self.enter_arm(&arms[chosen]);
                self.log_either(Site::End(&block.end), chosen, arms.len());
                self.block(&arms[chosen])
            }
            End::Return => {
                let frame = self
                    .process_mut()
                    .stack
                    .pop()
                    .ok_or("`return` is executed outside a procedure call")?;
                self.process_mut().pc = frame.return_to;
                Ok(())
            }
            End::Call(procedure, arguments, to) => self.call(*procedure, arguments, to.as_ref()),
        }
    }

    /// Executes a procedure call. The argument `to` is the jump to take when the procedure returns. If `to` is `None`,
    /// the call is a tail call, and replaces the top stack frame.
    fn call(
        &mut self,
        procedure: ProcedureId,
        arguments: &'r [Argument],
        to: Option<&Jump>,
    ) -> Result<(), PathStop> {
        let definition = &self.program.model.procedures[procedure.index()];
        let mut locals = BTreeMap::new();
        let mut refs = BTreeMap::new();
        for (parameter, argument) in definition.parameters.iter().zip(arguments) {
            match argument {
                Argument::Value(e) => {
                    locals.insert(*parameter, self.eval(e)?);
                    if let VariableKind::Ref(_) = self.program.model.variable(*parameter).kind {
                        refs.insert(
                            *parameter,
                            Referent {
                                variable: *parameter,
                                mapping: None,
                            },
                        );
                    }
                }
                Argument::Ref(passed, ..) => {
                    refs.insert(*parameter, self.target(*passed));
                }
            }
        }
        // The arguments may use the caller's frame, so a tail call pops it only now.
        let return_to = match to {
            Some(jump) => pc(jump)?,
            None => {
                let frame = self
                    .process_mut()
                    .stack
                    .pop()
                    .ok_or("`return` is executed outside a procedure call")?;
                if frame.procedure != procedure.0 {
                    self.save_leftovers(&frame)?;
                }
                frame.return_to
            }
        };
        self.process_mut().stack.push(CallFrame {
            procedure: procedure.0,
            locals,
            refs,
            return_to,
        });
        for local in &definition.locals {
            let value = match &self.program.model.variable(*local).initial {
                Initial::None => Value::DEFAULT_INIT,
                Initial::Value(e) => self.eval(e)?,
                Initial::Element(e) => {
                    let element = self.pick(e, |_, _| true)?;
                    self.session()
                        .export(element)
                        .map_err(Fault::of_evaluator)?
                }
            };
            self.frame_mut().insert(*local, value);
        }
        let first = self.program.normal.procedures[procedure.index()]
            .sections
            .first();
        self.process_mut().pc = first.map_or(Pc::Done, |s| Pc::At(s.label));
        Ok(())
    }

    /// Keeps the parameter values of a procedure that ends by tail-calling another procedure. `frame` is the stack
    /// frame that is being discarded.
    ///
    /// The PlusCal translation does not reset value parameters in this case, so TLC still sees them as part of the
    /// state.
    fn save_leftovers(&mut self, frame: &CallFrame) -> Result<(), PathStop> {
        let model = &self.program.model;
        let parameters = &model.procedures[frame.procedure as usize].parameters;
        for parameter in parameters
            .iter()
            .filter(|p| model.variable(**p).kind == VariableKind::Value)
        {
            let start = match &model.variable(*parameter).initial {
                Initial::Value(e) => self.eval(e)?,
                Initial::None | Initial::Element(_) => Value::DEFAULT_INIT,
            };
            let value = frame
                .locals
                .get(parameter)
                .filter(|v| **v != start)
                .cloned();
            let left = &mut self.process_mut().leftovers;
            match value {
                Some(value) => left.insert(*parameter, value),
                None => left.remove(parameter),
            };
        }
        Ok(())
    }

    /// Returns the variables of the innermost frame, or those of the process if its call stack is empty.
    fn frame_mut(&mut self) -> &mut BTreeMap<VariableId, Value> {
        let process = self.process_mut();
        match process.stack.last_mut() {
            Some(frame) => &mut frame.locals,
            None => &mut process.locals,
        }
    }

    pub(crate) fn steps(&mut self, list: &'r [Step]) -> Result<(), PathStop> {
        (1..).zip(list).try_for_each(|(next, s)| {
            self.step(s, &list[next..])
                .map_err(|stop| self.record_stop(s, stop))
        })
    }

    /// Records the source location at which an execution path blocked or failed, and returns `stop` for the caller to
    /// propagate. `step` is the statement that stopped the path. If the path stopped inside a mapping macro, the
    /// location is the read or write that invoked the macro.
    fn record_stop(&mut self, step: &'r Step, stop: PathStop) -> PathStop {
        match (stop, step) {
            (PathStop::Blocked, step) => {
                let at = match step {
                    Step::Read { span, .. } | Step::Write { span, .. } => Some(*span),
                    Step::Await(e) | Step::Pick { set: e, .. } => Some(e.span),
                    _ => None,
                };
                if let (Some(waits), Some(at), None) = (&mut self.blocked_at, at, &self.mapped)
                    && !waits.contains(&at)
                {
                    waits.push(at);
                }
                match (step, &self.mapped, &mut self.matcher) {
                    (Step::Await(e), Some(_), _) => self.macro_guard = Some(Guard::Await(e.span)),
                    (Step::Pick { set, .. }, Some(_), _) => {
                        self.macro_guard = Some(Guard::With(set.span))
                    }
                    (Step::Pick { set, .. }, None, Some(matcher)) => {
                        matcher.block(Guard::With(set.span))
                    }
                    (Step::Write { parameter, .. }, ..) => self.record_blocked_write(*parameter),
                    _ => {}
                }
                PathStop::Blocked
            }
            (
                PathStop::Failed(fault),
                Step::Read {
                    parameter, span, ..
                }
                | Step::Write {
                    parameter, span, ..
                },
            ) => PathStop::Failed(self.used_at(*parameter, *span, fault)),
            (stop, _) => stop,
        }
    }

    /// Adds the call site to an error that occurred inside a mapping macro. `span` is the read or write of `parameter`
    /// that invoked the macro, and is stored in the error's `used_at` field.
    ///
    /// Leaves `fault` unchanged if `parameter` has no mapping macro, or if `used_at` is already set.
    fn used_at(&self, parameter: VariableId, span: Span, fault: Fault) -> Fault {
        let is_mapped = self.target(parameter).mapping.is_some();
        Fault {
            used_at: fault.used_at.or(is_mapped.then_some(span)),
            ..fault
        }
    }

    /// Executes `step`, which the steps in `rest` follow.
    fn step(&mut self, step: &'r Step, rest: &'r [Step]) -> Result<(), PathStop> {
        if self.skips_history && self.program.history_slice().contains(step) {
            return Ok(());
        }

        match step {
            Step::Let { bound, .. } if let Some(set) = self.recorded_set(*bound) => {
                self.bind_value(*bound, Ok(set))
            }
            Step::Let { bound, value, .. } if let Some(value) = self.shortcut(value) => {
                self.bind_value(*bound, Ok(value))
            }
            Step::Let { bound, value, .. } => {
                // As in TLC, an error in the value is reported only when the name is used.
                let value = self.evaluate(value, |_, value| Ok(value));
                self.bind(*bound, value);
            }
            Step::Pick { bound, set } if self.replay.is_some() => {
                self.replay_pick(*bound, set, rest)?
            }
            Step::Pick { bound, set } => {
                let filter = self.filter_of(rest);
                let element = self.pick(set, |run, element| {
                    run.bind(*bound, Ok(element));
                    // An element that fails is kept, so that its own path reports the error.
                    !matches!(run.steps(filter), Err(PathStop::Blocked))
                })?;
                self.log_pick(*bound, set, |run| run.session().export(element).ok());
                self.bind(*bound, Ok(element));
            }
            Step::Read {
                bound,
                parameter,
                indices,
                span,
            } => {
                let further = self.read_further_request(*span, *parameter, indices)?;
                let value = if let Some(request) = further {
                    Ok(request)
                } else if let Some(substitute) = self.substitute(*bound, *parameter) {
                    self.read_substitute(*span, substitute, *parameter, indices)?
                } else {
                    self.read(*span, *parameter, indices)?
                };
                self.bind_value(
                    *bound,
                    value.map_err(|fault| self.used_at(*parameter, *span, fault)),
                );
            }
            Step::Write {
                parameter,
                indices,
                value,
                span,
                ..
            } => {
                self.check_write(*span, *parameter)?;
                let value = self.eval(value)?;
                self.write(*span, *parameter, indices, value)?;
            }
            // A real run has any number of faults, so a replay must not use up a budget.
            Step::Assign { variable, .. }
                if self.replay.is_some() && self.program.model.is_budget(*variable) => {}
            Step::Assign {
                variable,
                path,
                value,
                span,
                ..
            } => {
                let value = self.eval(value)?;
                let path = self.path(path)?;
                self.assign(*span, *variable, &path, value)?;
            }
            Step::AssignMapped { path, value } => {
                let span = value.span;
                let value = self.eval(value)?;
                let inner = self.path(path)?;
                let mapped = self
                    .mapped
                    .clone()
                    .ok_or("`$variable` is used outside a mapping macro")?;
                let full: Vec<Value> = mapped.indices.into_iter().chain(inner).collect();
                self.assign(span, mapped.variable, &full, value)?;
            }
            Step::Yield(e) => {
                self.yielded = Some(self.eval(e));
            }
            Step::Await(e) => {
                if !self.truth(e)?
                    && !self
                        .matcher
                        .as_mut()
                        .is_some_and(|matcher| matcher.passes_over(e.span))
                {
                    return Err(PathStop::Blocked);
                }
                self.log_guard(e);
            }
            Step::Assert(e) => {
                if !self.truth(e)? {
                    return Err(Fault::at("assertion failed", e.span).into());
                }
            }
            // Nothing is printed, but a node fails if the argument has no value.
            Step::Print(e) => drop(self.eval(e)?),
            Step::If(c, a, b) => {
                let holds = self.truth(c)?;
                self.record_branch(|| Branch::of_if(c, holds));
                self.enter_arm(if holds { a } else { b });
                self.log_condition(Site::Step(step), c, holds);
                self.steps(if holds { a } else { b })?;
            }
            Step::Either(arms) => {
                let chosen = self.choose_arm(arms)?;
                self.record_branch(|| Branch::of_steps(arms, chosen));
                self.enter_arm(&arms[chosen]);
                self.log_either(Site::Step(step), chosen, arms.len());
                self.steps(&arms[chosen])?;
            }
        }
        Ok(())
    }

    fn path(&self, path: &'r [PathStep]) -> Eval<Vec<Value>> {
        path.iter()
            .map(|s| match s {
                PathStep::Index(e) => self.eval(e),
                PathStep::Field(name) => Ok(name.value()),
            })
            .collect()
    }

    /// Returns the variable that an access to `parameter` actually reaches, and the mapping macro on the way, if any.
    /// `parameter` is either a `ref` parameter or an ordinary variable that is being passed by `ref`.
    pub(crate) fn target(&self, parameter: VariableId) -> Referent {
        self.program.referent(self.process(), parameter)
    }

    pub(crate) fn indices(&self, list: &'r [Expr]) -> Eval<Vec<Value>> {
        list.iter().map(|e| self.eval(e)).collect()
    }

    /// Reads through a `ref` parameter.
    ///
    /// An outer `Err` stops the execution path at once. An inner `Err`, such as an index outside the domain, is
    /// deferred: as with a `with` binding, it is reported only if the value is used.
    fn read(
        &mut self,
        span: Span,
        parameter: VariableId,
        indices: &'r [Expr],
    ) -> Result<Eval<Value>, PathStop> {
        let target = self.target(parameter);
        let Some(mapping) = target.mapping else {
            return match self.indices(indices) {
                Ok(indices) if self.matcher.is_some() => {
                    self.match_plain_read(span, target.variable, indices)
                }
                indices => Ok(indices
                    .and_then(|indices| part(self.variable(target.variable)?, &indices).cloned())),
            };
        };
        let indices = self.indices(indices)?;
        let recorded = self.match_mapped_access(span, &target, &indices, None)?;
        let set = self.program.set_variables(target.variable, mapping);
        if let (Some(set), true) = (set, self.replay.is_some()) {
            return self.replayed_view(set, recorded.as_ref());
        }
        // `effects` has checked the macro only for a global variable. A local one runs here, or any logged value
        // would be accepted.
        if let Some(value) = &recorded
            && (self.skips_macro(&target) || self.program.is_clock_reading(mapping, value))
        {
            return Ok(Ok(value.clone()));
        }
        let body = &self.program.normal.mapping_macros[mapping.index()].read;
        if self.path.is_some() {
            return self.logged_read(span, parameter, indices, body);
        }
        let yielded = self.mapping(target.variable, indices, None, body)?;
        let yielded = yielded.ok_or_else(|| {
            PathStop::from("the `read` body of the mapping macro yields no value")
        })?;
        match recorded {
            Some(value) if yielded.as_ref() != Ok(&value) => Err(self.reject_path(span, || {
                format!(
                    "a read of {value} was recorded, but the mapping macro yields a different value"
                )
            })),
            _ => Ok(yielded),
        }
    }

    fn write(
        &mut self,
        span: Span,
        parameter: VariableId,
        indices: &'r [Expr],
        value: Value,
    ) -> Result<(), PathStop> {
        let indices = self.indices(indices)?;
        if self.path.is_some() {
            return self.logged_write(span, parameter, indices, value);
        }
        let target = self.target(parameter);
        let Some(mapping) = target.mapping else {
            if let Some(matcher) = &mut self.matcher {
                matcher.note_write(&self.program.model, span, target.variable, &indices)?;
            }
            self.assign(span, target.variable, &indices, value)?;
            self.observe(target.variable, true);
            return Ok(());
        };
        if self
            .match_mapped_access(span, &target, &indices, Some(&value))?
            .is_some()
            && self.skips_macro(&target)
        {
            return Ok(());
        }
        let set = self.program.set_variables(target.variable, mapping);
        if let (Some(set), true) = (set, self.replay.is_some()) {
            return Ok(self.replay_send(set, &value)?);
        }
        let body = &self.program.normal.mapping_macros[mapping.index()].write;
        match self.mapping(target.variable, indices.clone(), Some(value), body)? {
            Some(stored) => Ok(self.assign(span, target.variable, &indices, stored?)?),
            None => Ok(()),
        }
    }

    /// Runs the `read` or `write` body of a mapping macro, and returns the value that it yields, if any.
    pub(crate) fn mapping(
        &mut self,
        variable: VariableId,
        indices: Vec<Value>,
        value: Option<Value>,
        body: &'r [Step],
    ) -> Result<Option<Eval<Value>>, PathStop> {
        let outer = self.mapped.replace(MappingContext {
            variable,
            indices,
            value,
            key: Default::default(),
        });
        let outer_yield = self.yielded.take();
        let result = self.steps(body);
        self.mapped = outer;
        let yielded = std::mem::replace(&mut self.yielded, outer_yield);
        result.map(|()| yielded)
    }

    /// Assigns `value` to the element of a variable at `path`, or to the whole variable if `path` is empty.
    pub(crate) fn assign(
        &mut self,
        span: Span,
        id: VariableId,
        path: &[Value],
        value: Value,
    ) -> Eval<()> {
        // An isolated replay may not know the old value.
        let new = if path.is_empty() {
            value
        } else {
            self.update(span, self.variable(id)?, path, value)?
        };
        if let VariableLocation::Global(at) = self.program.location(id) {
            self.set_global(at, new);
            return Ok(());
        }
        let process = self.process_mut();
        let in_frame = process
            .stack
            .last()
            .is_some_and(|f| f.locals.contains_key(&id));
        match process.stack.last_mut() {
            Some(frame) if in_frame => frame.locals.insert(id, new),
            _ => process.locals.insert(id, new),
        };
        Ok(())
    }
}

fn pc(jump: &Jump) -> Eval<Pc> {
    match jump {
        Jump::Label(label) => Ok(Pc::At(*label)),
        Jump::Done => Ok(Pc::Done),
        Jump::Error => Err("control reached the label Error".into()),
    }
}
