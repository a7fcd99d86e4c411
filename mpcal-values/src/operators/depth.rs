//! A limit on the stack usage of recursive operators, which turns runaway recursion into an error instead of a stack
//! overflow.

use std::cell::Cell;
use std::marker::PhantomData;
use std::rc::Rc;

use crate::{Eval, EvalError};

/// The number of stack bytes that nested calls of recursive operators may use: half the stack of a tokio worker thread.
const MAX_BYTES: usize = 1 << 20;

thread_local! {
    /// The stack address at which the current recursion of TLA+ operators began, or `None` outside a recursion. The
    /// distance from this address measures how much stack the recursion uses.
    static OUTERMOST: Cell<Option<usize>> = const { Cell::new(None) };
}

/// A guard that marks a call of a recursive TLA+ operator as in progress, so that the recursion's stack usage can be
/// limited. [`descend`] returns it, and dropping it ends the call.
#[derive(Debug)]
pub struct Descent {
    is_outermost: bool,
    /// A marker that makes the guard `!Send`, because it refers to thread-local state.
    thread: PhantomData<Rc<()>>,
}

impl Drop for Descent {
    fn drop(&mut self) {
        if self.is_outermost {
            OUTERMOST.set(None);
        }
    }
}

/// Enters a call of a recursive operator. Keep the returned guard until the call returns.
///
/// # Errors
/// Fails, naming `operator`, if the recursion already uses more than 1 MiB of stack. A stack overflow would abort the
/// process.
pub fn descend(operator: &str) -> Eval<Descent> {
    let byte = 0u8;
    let here = std::ptr::from_ref(&byte).addr();
    let outermost = OUTERMOST.get();
    if outermost.is_some_and(|start| start.abs_diff(here) > MAX_BYTES) {
        return Err(EvalError(format!(
            "recursion in `{operator}` is too deep: the stack limit is {MAX_BYTES} bytes"
        )));
    }
    OUTERMOST.set(outermost.or(Some(here)));
    Ok(Descent {
        is_outermost: outermost.is_none(),
        thread: PhantomData,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn down(n: u64) -> Eval<u64> {
        let _descent = descend("Down")?;
        if n == 0 {
            return Ok(0);
        }
        Ok(down(n - 1)? + 1)
    }

    #[test]
    fn runaway_recursion_fails_and_resets_the_limit() {
        let error = down(u64::MAX).expect_err("the recursion exceeds the stack limit");
        assert_eq!(
            error.0,
            "recursion in `Down` is too deep: the stack limit is 1048576 bytes"
        );
        assert_eq!(down(1_000), Ok(1_000));
        assert!(OUTERMOST.get().is_none());
    }
}
