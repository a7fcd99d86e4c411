//! Permits for tasks to block a tokio worker thread briefly, such as for an fsync.
//!
//! While one worker blocks, the other workers run the remaining tasks. But in tokio, only one worker at a time polls
//! sockets and timers. If that worker blocks, no socket or timer is served. A watchdog thread therefore checks every
//! few milliseconds for a task that is still blocking, and wakes another worker to take over the polling.

use std::sync::OnceLock;
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::runtime::{Handle, RuntimeFlavor};

/// The time for which a task may block its tokio worker thread before the watchdog thread wakes another worker to serve
/// sockets and timers. The watchdog also checks at this interval.
const WATCHDOG_INTERVAL: Duration = Duration::from_millis(5);

/// The process-wide list of the tasks that currently have permission to block their tokio worker thread. The watchdog
/// thread checks it for tasks that block too long.
static BLOCKING: Mutex<BlockingTasks> = Mutex::new(BlockingTasks {
    tasks: Vec::new(),
    issued_count: 0,
    is_watched: false,
});

struct BlockingTasks {
    tasks: Vec<BlockingTask>,
    /// The number of times that a task has been given a permit to block its worker thread. Each new permit takes the
    /// incremented count as its id.
    issued_count: u64,
    /// `true` if the watchdog thread is actively checking for tasks that block too long. `false` if that thread is
    /// parked or has not been started.
    is_watched: bool,
}

struct BlockingTask {
    number: u64,
    since: Instant,
    runtime: Handle,
}

/// A permit for the current task to block its worker thread. Dropping the permit ends the blocking period.
pub(super) struct Permit {
    number: u64,
}

impl Permit {
    /// Requests permission for the current task to block its tokio worker thread. Returns `None` if blocking is not
    /// allowed, for example because no worker thread would be left to run other tasks.
    pub(super) fn get() -> Option<Self> {
        let runtime = Handle::try_current().ok()?;
        if runtime.runtime_flavor() != RuntimeFlavor::MultiThread {
            return None;
        }
        let mut blocking = BLOCKING.lock();
        if blocking.tasks.len() + 1 >= runtime.metrics().num_workers() {
            return None;
        }
        if !blocking.is_watched {
            watchdog()?.unpark();
            blocking.is_watched = true;
        }
        blocking.issued_count += 1;
        let number = blocking.issued_count;
        blocking.tasks.push(BlockingTask {
            number,
            since: Instant::now(),
            runtime,
        });
        Some(Self { number })
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        BLOCKING
            .lock()
            .tasks
            .retain(|task| task.number != self.number);
    }
}

/// Returns the watchdog thread, which detects tasks that block a tokio worker for too long. The first call starts the
/// thread. Returns `None` if the thread cannot be started.
fn watchdog() -> Option<&'static Thread> {
    static WATCHER: OnceLock<Option<Thread>> = OnceLock::new();
    let start = || {
        Some(
            thread::Builder::new()
                .name("blocking".to_owned())
                .spawn(watch)
                .ok()?
                .thread()
                .clone(),
        )
    };
    WATCHER.get_or_init(start).as_ref()
}

/// Runs the watchdog thread, which wakes another tokio worker whenever a task has blocked its own worker for too long.
///
/// The thread parks after a whole `WATCHDOG_INTERVAL` in which no task was blocking.
fn watch() {
    let mut last_count = 0;
    loop {
        thread::sleep(WATCHDOG_INTERVAL);
        let mut blocking = BLOCKING.lock();
        for task in blocking
            .tasks
            .iter()
            .filter(|task| task.since.elapsed() >= WATCHDOG_INTERVAL)
        {
            // Spawning an empty task wakes an idle worker, which then takes over polling sockets and timers.
            drop(task.runtime.spawn(std::future::ready(())));
        }
        let is_idle = blocking.tasks.is_empty() && blocking.issued_count == last_count;
        last_count = blocking.issued_count;
        if is_idle {
            blocking.is_watched = false;
            drop(blocking);
            thread::park();
        }
    }
}
