//! The watchdog thread, which keeps a task that blocks its tokio worker from delaying other tasks for long.
//!
//! It checks the [permits to block](super::blocking) and the [run lists](super::handoff) every few milliseconds, and
//! parks while neither is in use.

use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, Thread};
use std::time::Duration;

use super::{blocking, handoff};

/// The time between two checks.
pub(super) const INTERVAL: Duration = Duration::from_millis(5);

/// `true` if [`arm`] was called since the last check began.
static IS_ARMED: AtomicBool = AtomicBool::new(false);

static THREAD: LazyLock<Option<Thread>> = LazyLock::new(|| {
    let builder = thread::Builder::new().name("watchdog".to_owned());
    Some(builder.spawn(watch).ok()?.thread().clone())
});

/// Starts the thread at the first call. Returns `false` if it cannot be started.
pub(super) fn is_available() -> bool {
    THREAD.is_some()
}

/// Makes sure that another check follows. Call it after adding the work to check.
pub(super) fn arm() {
    if !IS_ARMED.load(Ordering::SeqCst) && !IS_ARMED.swap(true, Ordering::SeqCst) {
        THREAD.iter().for_each(Thread::unpark);
    }
}

fn watch() {
    loop {
        thread::sleep(INTERVAL);

        let was_armed = IS_ARMED.swap(false, Ordering::SeqCst);
        let has_blocking_tasks = blocking::check();
        let has_listed_tasks = handoff::check();
        if !was_armed && !has_blocking_tasks && !has_listed_tasks {
            thread::park();
        }
    }
}
