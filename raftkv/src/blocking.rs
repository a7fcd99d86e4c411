//! Long computations, which must not run on the threads that serve Raft.

use mpcal_runtime::host;

/// Runs `work` on tokio's blocking pool. A simulation, whose steps take no time, runs it in place.
pub(crate) async fn run<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    if !host::is_os() {
        return work();
    }

    match tokio::task::spawn_blocking(work).await {
        Ok(result) => result,
        Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        // The runtime is shutting down, and is about to drop the caller.
        Err(_) => std::future::pending().await,
    }
}
