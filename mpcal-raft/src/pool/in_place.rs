//! Calls that may block but cannot move to another thread, such as a query that borrows from its caller.

use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Wake, Waker};

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::task;

/// Runs `call` on this thread. On a multi-thread runtime, another thread takes over this worker's tasks meanwhile.
pub(crate) fn run<T>(call: impl FnOnce() -> T) -> T {
    if is_on_worker() {
        task::block_in_place(call)
    } else {
        call()
    }
}

/// Returns `true` in a task on a worker of a multi-thread runtime, where `block_in_place` does not panic.
fn is_on_worker() -> bool {
    let flavor = Handle::try_current().map(|runtime| runtime.runtime_flavor());
    if !matches!(flavor, Ok(RuntimeFlavor::MultiThread)) || task::try_id().is_none() {
        return false;
    }

    // A task of a `LocalSet` also gets here, and tokio has no query for that. But only a worker can defer the wake-up
    // after a yield, so any other thread wakes the task at once.
    let is_woken = Arc::new(WakeFlag::default());
    let waker = Waker::from(is_woken.clone());
    let _ = pin!(task::yield_now()).poll(&mut Context::from_waker(&waker));
    !is_woken.0.load(Ordering::Relaxed)
}

#[derive(Default)]
struct WakeFlag(AtomicBool);

impl Wake for WakeFlag {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}
