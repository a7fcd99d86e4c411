//! TLC's exit codes for evaluation errors, which depend on the formula, the failing operator and the kind of search.

use mpcal_check::{Failure, Specification};
use mpcal_eval::library::operators;
use mpcal_eval::spec::{Builtin, TermKind};

use super::flags::Flags;
use super::messages::Status;

/// The sets that TLC implements in its standard modules, as an error message names them.
const MODULE_SETS: [&str; 4] = [
    " is in Nat:",
    " is in Int:",
    " is in STRING:",
    " is in Seq(",
];

/// The operators of modules whose errors TLC reports like those of the language's own operators.
const PLAIN_OPERATORS: [&str; 2] = ["IsFiniteSet", "TLCGet"];

/// Returns the exit code for an error while the initial states are computed or checked.
pub(super) fn of_initial_state(flags: &Flags) -> Status {
    match flags.walks {
        Some(_) => Status::Error,
        None => Status::SpecEvaluation,
    }
}

/// Returns the exit code for an error in an invariant, in a state that is not initial.
pub(super) fn of_invariant(system: &Specification, flags: &Flags, failure: &Failure) -> Status {
    if is_stack_overflow(failure) {
        return Status::Error;
    }

    // TLC expands the predecessor again to get a call stack. An error on the way replaces the exit code.
    let repeated = is_breadth_first(flags)
        .then(|| system.error_in_sibling_steps())
        .flatten();
    match repeated.filter(|failure| !is_incomplete_state(failure)) {
        Some(failure) => of_cause(system, &failure),
        None => Status::InvariantEvaluation,
    }
}

/// Returns the exit code for an error in a step, a constraint, a view or a liveness property.
pub(super) fn of_step(system: &Specification, flags: &Flags, failure: &Failure) -> Status {
    if is_breadth_first(flags) || is_incomplete_state(failure) {
        of_cause(system, failure)
    } else {
        Status::Error
    }
}

/// Returns the exit code that breadth-first search has for the cause of an error.
pub(super) fn of_cause(system: &Specification, failure: &Failure) -> Status {
    let is_temporal =
        matches!(failure, Failure::Evaluation(name, _) if &**name == "a temporal formula");

    if Specification::is_failed_assertion(failure) {
        Status::Assertion
    } else if is_temporal || is_stack_overflow(failure) || is_raised_by_module(system, failure) {
        Status::Error
    } else {
        Status::SpecEvaluation
    }
}

fn is_breadth_first(flags: &Flags) -> bool {
    flags.walks.is_none() && flags.depth_first.is_none()
}

fn is_stack_overflow(failure: &Failure) -> bool {
    failure.to_string().contains("the recursion is too deep")
}

fn is_incomplete_state(failure: &Failure) -> bool {
    matches!(failure, Failure::Step(message) if message.contains(" gives no value to "))
}

/// Returns `true` if the error comes from an operator or a set that TLC implements in Java.
fn is_raised_by_module(system: &Specification, failure: &Failure) -> bool {
    use Builtin::{Add, Divide, Interval, Modulo, Multiply, Negate, Power, Subtract};

    let message = failure.to_string();
    if MODULE_SETS.iter().any(|set| message.contains(set)) {
        return true;
    }

    match system.failed_term(failure).map(|term| &term.kind) {
        // An argument of another type never reaches these operators.
        Some(TermKind::Builtin(
            Add | Subtract | Multiply | Divide | Modulo | Power | Negate | Interval,
            _,
        )) => !message.contains("expected an integer"),
        Some(TermKind::Builtin(builtin, _)) => operators().any(|operator| {
            operator.builtin == *builtin
                && operator.is_override
                && !PLAIN_OPERATORS.contains(&operator.name)
        }),
        _ => false,
    }
}
