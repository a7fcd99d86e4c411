//! The detection of errors that TLC may never meet, because it leaves more values unbuilt than this machine does.
//!
//! Such an error is still reported, together with [`Difference::UnbuiltValue`].

use super::{Error, ErrorKind, Eval, Failed, Machine};
use crate::difference::Difference;
use crate::value::ValueId;

/// The condition under which TLC skips the evaluation that has raised an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Laziness {
    /// TLC evaluates the failing term too.
    Never,
    /// The error is in a function that TLC builds in full, except within the first operand of an application.
    IfApplied,
    /// The error is in a value that TLC builds only when it needs the contents.
    IfUnused,
}

impl Machine {
    /// Forces a lazy value that becomes a part of a collection.
    pub(super) fn force_part(&mut self, value: ValueId) -> Eval {
        self.force(value).map_err(|failed| {
            let is_eager = self.eager_base(value).is_some();
            self.mark_lazy(
                failed,
                if is_eager {
                    Laziness::IfApplied
                } else {
                    Laziness::IfUnused
                },
            )
        })
    }

    /// Records that TLC may skip the evaluation that has just failed.
    #[cold]
    pub(crate) fn mark_lazy(&mut self, failed: Failed, laziness: Laziness) -> Failed {
        if let Some(error) = &mut self.error {
            error.laziness = error.laziness.max(laziness);
        }
        failed
    }

    /// Records why TLC may continue after the evaluation that has just failed.
    #[cold]
    pub(super) fn mark_differing(&mut self, failed: Failed, difference: Difference) -> Failed {
        if let Some(error) = &mut self.error {
            error.difference.get_or_insert(difference);
        }
        failed
    }

    /// Raises a caught error again, and marks it like [`mark_lazy`](Self::mark_lazy).
    #[cold]
    pub(crate) fn raise_lazy(&mut self, error: Error, laziness: Laziness) -> Failed {
        let failed = self.raise(error);
        self.mark_lazy(failed, laziness)
    }

    /// Records that the evaluation that has just failed is the first operand of an application.
    #[cold]
    pub(crate) fn mark_applied(&mut self, failed: Failed) -> Failed {
        if self
            .error
            .as_ref()
            .is_some_and(|error| error.laziness == Laziness::IfApplied)
        {
            return self.mark_lazy(failed, Laziness::IfUnused);
        }
        failed
    }

    /// Returns the error that ends an outermost evaluation, and records a difference if TLC may not meet it.
    #[cold]
    pub(super) fn final_error(&mut self, failed: Failed) -> Error {
        let error = self.take_error(failed);
        let unbuilt = (error.laziness == Laziness::IfUnused).then_some(Difference::UnbuiltValue);
        let difference = error
            .difference
            .or(unbuilt)
            .filter(|_| error.kind != ErrorKind::Stopped);
        if let Some((difference, location)) = difference.zip(error.location) {
            self.attribute(difference, location);
        }
        error
    }
}
