//! Evaluation of the initial states of a specification, under limits of time and memory.

use std::cell::Cell;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use mpcal_eval::spec::Spec;
use mpcal_eval::{Error, Evaluator, Program, SetupError};
use mpcal_values::Value;

/// The range of the time limit for all evaluations of one program.
const MIN_TIME: Duration = Duration::from_secs(1);
const MAX_TIME: Duration = Duration::from_secs(5);

/// The memory limit for the values of one program.
pub(crate) const MEMORY_BYTES: u64 = 1 << 30;

/// A function that inspects the state that an evaluator has loaded.
pub(crate) type Visitor<'f, T> = dyn FnMut(&Program, &mut Evaluator, &[u32]) -> Option<T> + 'f;

// Each proof has a thread of its own, and evaluates terms in nearly every pass.
thread_local! {
    static TIME: Cell<Duration> = const { Cell::new(MAX_TIME) };
    static INTERRUPT: Cell<Option<&'static AtomicBool>> = const { Cell::new(None) };
}

/// Makes all later evaluations on this thread end after `timeout` or an interrupt.
pub(crate) fn set_limits(timeout: Duration, interrupt: Option<&'static AtomicBool>) {
    TIME.set(timeout.clamp(MIN_TIME, MAX_TIME));
    INTERRUPT.set(interrupt);
}

pub(crate) fn is_interrupted() -> bool {
    INTERRUPT
        .get()
        .is_some_and(|flag| flag.load(Ordering::Relaxed))
}

/// Compiles `spec`, and evaluates its assumptions.
pub(crate) fn compile(spec: &Spec) -> Result<Program, SetupError> {
    compile_until(spec, Instant::now() + TIME.get())
}

/// Does the same as [`compile`] for a program that may run until `deadline`.
pub(crate) fn compile_until(spec: &Spec, deadline: Instant) -> Result<Program, SetupError> {
    let mut options = mpcal_eval::Options::default();
    options.deadline = Some(deadline);
    options.interrupt = INTERRUPT.get();
    options.memory = Some(MEMORY_BYTES);
    Program::new(spec, options)
}

/// Loads each initial state of `spec` until `visit` returns a result. A specification with a false assumption has none.
pub(crate) fn find_initial<T>(spec: &Spec, visit: &mut Visitor<'_, T>) -> Result<Option<T>, Error> {
    let Ok(program) = compile(spec).map(Arc::new) else {
        return Ok(None);
    };

    let mut result = None;
    let mut evaluator = Evaluator::new(program.clone());
    let mut load = |state: &[u32]| {
        evaluator.load(state);
        result = visit(&program, &mut evaluator, state);
        match result {
            Some(_) => ControlFlow::Break(()),
            None => ControlFlow::Continue(()),
        }
    };
    Evaluator::new(program.clone()).each_initial(&mut load)?;
    Ok(result)
}

/// Returns the value of each variable in the evaluator's current state.
pub(crate) fn values(evaluator: &mut Evaluator) -> Vec<Value> {
    let variables = evaluator.variables().into_iter();
    variables.map(|(_, value)| value).collect()
}

/// Returns the first initial state of `spec`, if it has one that can be evaluated.
pub(crate) fn initial_state(spec: &Spec) -> Option<Vec<Value>> {
    find_initial(spec, &mut |_, evaluator, _| Some(values(evaluator))).ok()?
}
