//! The arguments of subroutines, which must behave as if they were passed by name.
//!
//! An argument is evaluated before the call, but its error is raised only if the parameter is used. An argument that the
//! callee may not need is evaluated *optimistically* (Ennals and Peyton Jones, 2003): if it takes too long, it is
//! abandoned and passed as a [thunk](Symbolic::Thunk).

use super::{Code, Error, ErrorKind, Eval, Failed, LazyCell, Machine, ReadSet};
use crate::difference::Difference;
use crate::value::{Symbolic, ValueId};

/// The [work](Machine::work) after which an optimistic evaluation is abandoned.
const SPECULATION_BUDGET: u64 = 1_000_000;

/// The number of distinct serial numbers for thunks. Each must be a small integer.
const SERIAL_NUMBERS: usize = 1 << 27;

impl Machine {
    /// Evaluates the argument for the parameter `local`. If that fails, the result is [`ValueId::NONE`], and the error
    /// is raised only when the parameter is used.
    #[inline]
    pub(crate) fn argument(&mut self, code: &Code, local: u32) -> Eval {
        Ok(self.catch(|m| code.run(m))?.unwrap_or_else(|error| {
            self.deferred.insert(local, error);
            ValueId::NONE
        }))
    }

    /// Evaluates an argument of a recursion on a node, which raises its error at once.
    #[inline]
    pub(crate) fn eager_argument(&mut self, code: &Code) -> Eval {
        code.run(self)
            .map_err(|failed| self.mark_differing(failed, Difference::RecursiveArgument))
    }

    /// Assigns a local. An error is raised only when the local is used.
    #[inline]
    pub(crate) fn bind_or_defer(&mut self, local: u32, value: Result<ValueId, Error>) {
        self.locals[local as usize] = value.unwrap_or_else(|error| {
            self.deferred.insert(local, error);
            ValueId::NONE
        });
    }

    /// Evaluates `code`, or returns `None` if it exceeds the budget or the stack.
    ///
    /// Only the outermost bounded evaluation is abandoned, so that nested ones do not multiply the wasted work.
    #[inline]
    pub(crate) fn speculate(&mut self, code: &Code) -> Eval<Option<ValueId>> {
        if self.work_limit != u64::MAX {
            return code.run(self).map(Some);
        }
        let depth = self.stack.len();
        let limit = self.work + SPECULATION_BUDGET;
        self.work_limit = limit;
        let result = code.run(self);
        self.work_limit = u64::MAX;
        result
            .map(Some)
            .or_else(|failed| match self.take_error(failed) {
                error
                    if error.kind == ErrorKind::Recursion
                        || error.kind == ErrorKind::Stopped && self.work >= limit =>
                {
                    self.stack.truncate(depth);
                    Ok(None)
                }
                error => Err(self.raise(error)),
            })
    }

    /// Returns a new thunk for the closure with this index.
    pub(crate) fn thunk(&mut self, closure: usize, reads_state: bool) -> ValueId {
        self.thunk_count = (self.thunk_count + 1) % SERIAL_NUMBERS;
        let items = self.capture(ValueId::index(self.thunk_count), closure);
        self.store.closure(Symbolic::Thunk, &items, reads_state)
    }

    /// Returns the value of a local that holds a lazy value, a thunk or the marker of a failed argument.
    #[inline]
    pub(super) fn lazy_local(&mut self, local: u32, value: ValueId) -> Eval {
        match value {
            ValueId::NONE => Err(self.raise_deferred(local)),
            _ if self.store.form(value) == Some(Symbolic::Thunk) => self.force_thunk(value),
            _ => Ok(value),
        }
    }

    #[cold]
    fn force_thunk(&mut self, thunk: ValueId) -> Eval {
        if let Some(known) = self.forced_thunks.get(&thunk) {
            self.state.reads = self.state.reads.union(known.reads);
            return Ok(known.value);
        }
        let outer = std::mem::replace(&mut self.state.reads, ReadSet::EMPTY);
        let value = self.call_closure(thunk, self.store.empty_sequence);
        let reads = self.state.reads;
        self.state.reads = reads.union(outer);
        let value = value?;
        self.forced_thunks.insert(thunk, LazyCell { value, reads });
        Ok(value)
    }

    #[cold]
    fn raise_deferred(&mut self, local: u32) -> Failed {
        let error = self.deferred.get(&local).cloned();
        self.raise(error.unwrap_or_else(|| Error::new("an argument has no value", None)))
    }
}
