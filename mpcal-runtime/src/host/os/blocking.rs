//! Permits for tasks to block a tokio worker thread briefly, such as for an fsync.
//!
//! While one worker blocks, the other workers run the remaining tasks. But in tokio, only one worker at a time polls
//! sockets and timers. If that worker blocks, no socket or timer is served. The watchdog therefore checks every
//! few milliseconds for a task that is still blocking, and wakes another worker to take over the polling.

use std::time::Instant;

use parking_lot::Mutex;
use tokio::runtime::{Handle, RuntimeFlavor};

use super::watchdog;

/// The process-wide list of the tasks that currently have permission to block their tokio worker thread. The watchdog
/// thread checks it for tasks that block too long.
static BLOCKING: Mutex<BlockingTasks> = Mutex::new(BlockingTasks {
    tasks: Vec::new(),
    issued_count: 0,
});

struct BlockingTasks {
    tasks: Vec<BlockingTask>,
    /// The number of times that a task has been given a permit to block its worker thread. Each new permit takes the
    /// incremented count as its id.
    issued_count: u64,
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
        if runtime.runtime_flavor() != RuntimeFlavor::MultiThread || !watchdog::is_available() {
            return None;
        }
        let mut blocking = BLOCKING.lock();
        if blocking.tasks.len() + 1 >= runtime.metrics().num_workers() {
            return None;
        }
        blocking.issued_count += 1;
        let number = blocking.issued_count;
        blocking.tasks.push(BlockingTask {
            number,
            since: Instant::now(),
            runtime,
        });
        watchdog::arm();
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

/// Wakes another tokio worker for each task that has blocked its own for too long. Returns `true` if any task is blocking.
pub(super) fn check() -> bool {
    let blocking = BLOCKING.lock();
    for task in &blocking.tasks {
        if task.since.elapsed() >= watchdog::INTERVAL {
            // Spawning an empty task wakes an idle worker, which then takes over polling sockets and timers.
            drop(task.runtime.spawn(std::future::ready(())));
        }
    }
    !blocking.tasks.is_empty()
}
