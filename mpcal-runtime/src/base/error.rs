//! The reasons why a critical section does not commit: blocking, conflicts and fatal errors.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::value::EvalError;

/// The result of an operation inside a critical section.
pub type StepResult<T> = Result<T, Abort>;

/// The reason why an attempt at a critical section ends without committing.
#[derive(Debug)]
pub enum Abort {
    /// The attempt is blocked, for example by a false `await`, and has no effect. The runtime tries another path
    /// through the critical section's choices, or waits for a change. This is control flow, not an error.
    Retry,
    /// A concurrent commit has invalidated the attempt's reads, so the runtime runs the critical section again. This is
    /// control flow, not an error.
    Conflict,
    /// An error that stops the archetype. It is boxed so that the result of a step fits in two registers.
    Fatal(Box<Error>),
}

/// A fatal error in a running archetype or resource.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// An `assert` of the model is false.
    #[error("assertion failed: {expression} ({place})")]
    Assertion {
        /// The asserted expression, as written in the model.
        expression: String,
        /// The file, line and column of the assertion in the model.
        place: String,
    },
    /// An expression could not be evaluated, such as `Head(<<>>)` or an addition that overflows.
    #[error(transparent)]
    Evaluation(#[from] EvalError),
    /// A resource has failed or was used incorrectly. The string describes the problem.
    #[error("resource: {0}")]
    Resource(String),
    /// A step, a resource or a log storage panicked. The string is the panic message.
    #[error("panic: {0}")]
    Panic(String),
    /// The archetype was started after its node had been stopped.
    #[error("the archetype was started after the node was stopped, so it will not run")]
    Stopped,
    /// Another error, together with the archetype, process and label at which it occurred.
    #[error("{archetype}({process}) at {label}: {cause}")]
    In {
        /// The name of the archetype.
        archetype: &'static str,
        /// The identifier of the process, in TLA+ notation.
        process: String,
        /// The label of the critical section that failed.
        label: &'static str,
        /// The underlying error.
        cause: Box<Error>,
    },
}

impl From<EvalError> for Abort {
    fn from(error: EvalError) -> Self {
        Error::Evaluation(error).into()
    }
}

impl From<Error> for Abort {
    fn from(error: Error) -> Self {
        Abort::Fatal(Box::new(error))
    }
}

impl From<Box<Error>> for Abort {
    fn from(error: Box<Error>) -> Self {
        Abort::Fatal(error)
    }
}

/// Calls `run`, which may execute user code, and converts a panic into [`Error::Panic`].
pub(crate) fn catch_panic<T>(run: impl FnOnce() -> T) -> Result<T, Box<Error>> {
    catch_unwind(AssertUnwindSafe(run)).map_err(|panic| Box::new(Error::Panic(panic_text(&*panic))))
}

/// Returns the message in a panic's payload.
pub(crate) fn panic_text(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(|s| (*s).to_owned());
    text.or_else(|| panic.downcast_ref::<String>().cloned())
        .unwrap_or_else(|| "unknown cause".to_owned())
}
