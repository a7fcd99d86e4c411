//! Stack space for recursive operators, and the limits that turn runaway recursion into an error.
//!
//! A recursion starts on its caller's stack. If it outgrows its share, it continues on a scoped thread with a large
//! stack, while the caller waits. That needs neither `unsafe` nor a C compiler.

use std::cell::Cell;

use crate::{Eval, EvalError};

/// The number of calls after which a tail recursion counts as endless.
pub const MAX_TAIL_CALLS: u32 = 1 << 26;

/// The bytes that a recursion may use on its caller's stack: half the stack of a tokio worker thread.
const CALLER_BYTES: usize = 1 << 20;

/// The bytes that a recursion may use on each further stack. That is the model checker's whole limit.
const SEGMENT_BYTES: usize = 64 << 20;

/// The bytes that a further stack keeps for the code that runs between two checks.
const RESERVE_BYTES: usize = 8 << 20;

const MAX_SEGMENTS: usize = 16;

/// The part of a recursion that runs on one thread.
#[derive(Clone, Copy)]
struct Segment {
    /// The stack address of its first call.
    start: usize,
    /// The number of segments before it.
    index: usize,
}

thread_local! {
    static SEGMENT: Cell<Option<Segment>> = const { Cell::new(None) };
}

/// A guard that ends the thread's segment, even if the program's code panics.
struct SegmentGuard;

impl SegmentGuard {
    fn begin(index: usize) -> Self {
        SEGMENT.set(Some(Segment {
            start: stack_address(),
            index,
        }));
        Self
    }
}

impl Drop for SegmentGuard {
    fn drop(&mut self) {
        SEGMENT.set(None);
    }
}

fn stack_address() -> usize {
    let byte = 0_u8;
    std::ptr::from_ref(&byte).addr()
}

/// Evaluates `body`, which is one call of the recursive `operator`.
///
/// # Errors
/// Fails if `body` does, or if the recursion needs more than 1 GiB of stack.
pub fn recurse<T: Send>(operator: &str, body: impl FnOnce() -> Eval<T> + Send) -> Eval<T> {
    let Some(segment) = SEGMENT.get() else {
        let _guard = SegmentGuard::begin(0);
        return body();
    };
    let limit = if segment.index == 0 {
        CALLER_BYTES
    } else {
        SEGMENT_BYTES
    };
    if segment.start.abs_diff(stack_address()) < limit {
        return body();
    }

    let mut result = None;
    on_new_stack(
        operator,
        segment.index + 1,
        Box::new(|| result = Some(body())),
    )?;
    result.expect("the new thread has run the body")
}

#[cold]
fn on_new_stack(operator: &str, index: usize, work: Box<dyn FnOnce() + Send + '_>) -> Eval<()> {
    let too_deep =
        |reason: String| EvalError(format!("recursion in `{operator}` is too deep: {reason}"));
    if index > MAX_SEGMENTS {
        return Err(too_deep(format!(
            "the stack limit is {} bytes",
            MAX_SEGMENTS * SEGMENT_BYTES
        )));
    }

    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new()
            .stack_size(SEGMENT_BYTES + RESERVE_BYTES)
            .spawn_scoped(scope, || {
                let _guard = SegmentGuard::begin(index);
                work();
            })
            .map_err(|error| too_deep(format!("cannot allocate more stack: {error}")))?;
        thread
            .join()
            .map_err(|panic| std::panic::resume_unwind(panic))
    })
}

/// Returns the error for a tail recursion that has made [`MAX_TAIL_CALLS`] calls.
#[must_use]
pub fn endless_recursion(operator: &str) -> EvalError {
    EvalError(format!(
        "recursion in `{operator}` is too deep: the limit is {MAX_TAIL_CALLS} calls"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn down(depth: u64) -> Eval<u64> {
        recurse("Down", || {
            if depth == 0 {
                Ok(0)
            } else {
                Ok(down(depth - 1)? + 1)
            }
        })
    }

    #[test]
    fn recursion_outgrows_the_callers_stack_up_to_a_limit() {
        let error = down(u64::MAX).expect_err("the recursion exceeds the limit");
        assert_eq!(
            error.0,
            "recursion in `Down` is too deep: the stack limit is 1073741824 bytes"
        );
        assert_eq!(down(1_000_000), Ok(1_000_000));
    }
}
