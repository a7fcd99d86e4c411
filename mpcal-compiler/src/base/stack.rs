//! Execution of recursive passes on a thread with a large stack.

use std::sync::Mutex;

/// Runs `work` on a new thread with a 128 MiB stack, and returns its result.
///
/// Compiler passes recurse as deeply as the model nests, so they must not depend on the caller's stack size. If no
/// thread can be spawned, `work` runs on the calling thread. A panic in `work` propagates to the caller.
pub fn with_stack<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    let work = Mutex::new(Some(work));
    let run = || {
        let work = work.lock().ok().and_then(|mut slot| slot.take());
        work.expect("the closure runs only once")()
    };
    std::thread::scope(|scope| {
        match std::thread::Builder::new()
            .stack_size(128 << 20)
            .spawn_scoped(scope, run)
        {
            Ok(thread) => thread
                .join()
                .unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
            Err(_) => run(),
        }
    })
}
