//! Execution of recursive passes on a thread with a large stack.

/// Runs `work` on a new thread with a 128 MiB stack, and returns its result.
///
/// Compiler passes recurse as deeply as the model nests, so they must not depend on the caller's stack size. If no
/// thread can be spawned, `work` runs on the calling thread. A panic in `work` propagates to the caller.
pub fn with_stack<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    let mut work = Some(work);
    let mut result = None;
    run_with_stack(&mut || result = work.take().map(|work| work()));
    result.expect("the closure has run")
}

/// Runs `work` once. The closure is erased, so that the code that spawns a thread is not compiled for each caller.
fn run_with_stack(work: &mut (dyn FnMut() + Send)) {
    let joined = std::thread::scope(|scope| {
        let builder = std::thread::Builder::new().stack_size(128 << 20);
        builder
            .spawn_scoped(scope, &mut *work)
            .map(|thread| thread.join())
    });
    match joined {
        Ok(Ok(())) => {}
        Ok(Err(panic)) => std::panic::resume_unwind(panic),
        Err(_) => work(),
    }
}
