//! A one-shot timer that an archetype can start, stop and read.
//!
//! A timer's state is lost in a crash. In a model, a timer stands for a mapping macro whose read may return `TRUE` at
//! any time, so the model must be correct whenever the timer fires.
//!
//! Guarantees: the timer fires once after each start, unless it is restarted or stopped first. It never fires early,
//! and firing wakes the critical sections that wait for it. A start or stop takes effect when its section commits, even
//! if no section reads the timer. The timer may fire arbitrarily late on a busy machine. It uses tokio's clock, which
//! tests can pause.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::task::AbortHandle;
use tokio::time::Instant;

use super::shared::Shared;
use crate::base::error::StepResult;
use crate::host;
use crate::txn::cell::{Cell, CellHeader};
use crate::txn::mapping::MappingMacro;
use crate::txn::section::Section;

/// A one-shot timer. A read returns `TRUE` once the timer has fired, and `FALSE` while it is running or stopped.
///
/// Writing `TRUE` restarts the timer and writing `FALSE` stops it, in both cases when the critical section commits. A
/// section that waits for the timer is woken when the timer fires. Clones refer to the same timer.
///
/// # Examples
/// ```
/// use std::time::Duration;
///
/// use mpcal_runtime::conformance::commit;
/// use mpcal_runtime::resource::Timer;
/// use mpcal_runtime::MappingMacro;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() {
/// let mut timer = Timer::new(Duration::from_millis(10));
/// assert!(!commit(|section| timer.read(section, &())).await.unwrap());
///
/// // Start the timer, and poll until it has fired.
/// commit(|section| timer.write(section, &(), true)).await.unwrap();
/// while !commit(|section| timer.read(section, &())).await.unwrap() {
///     tokio::time::sleep(Duration::from_millis(5)).await;
/// }
/// # }
/// ```
#[derive(Clone)]
pub struct Timer {
    cell: Arc<TimerCell>,
}

struct TimerCell {
    core: Arc<CellHeader>,
    after: Range<Duration>,
    fired: Shared<bool>,
    running: Arc<Mutex<TimerSchedule>>,
}

/// The mutable state of a timer: its deadline, and the background task that fires the timer at that deadline.
#[derive(Default)]
struct TimerSchedule {
    /// The time from a start of the timer until it fires. The value is picked at random from the timer's range, and
    /// restarts reuse it. Firing resets it to `None`, so that the next start picks a new value.
    lasts: Option<Duration>,
    /// The time at which the timer fires, or `None` if it is stopped or has fired.
    due: Option<Instant>,
    /// The background task that fires the timer: the time at which the task next wakes up, and a handle to abort it.
    /// The wake-up time is never later than `due`.
    task: Option<(Instant, AbortHandle)>,
}

impl Timer {
    /// Creates a stopped timer whose duration is `after`.
    #[must_use]
    pub fn new(after: Duration) -> Self {
        Self::random(after..after)
    }

    /// Creates a stopped timer with a random duration in `after`. A new duration is drawn each time that the timer
    /// fires.
    #[must_use]
    pub fn random(after: Range<Duration>) -> Self {
        let fired = Shared::new(false);
        let running = Arc::default();
        Self {
            cell: Arc::new(TimerCell {
                core: CellHeader::new(),
                after,
                fired,
                running,
            }),
        }
    }

    /// Creates a timer that is already running.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    #[must_use]
    pub fn started(after: Duration) -> Self {
        Self::new(after).running()
    }

    /// Starts the timer and returns it.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    #[must_use]
    pub fn running(self) -> Self {
        self.cell.set_running(true);
        self
    }
}

impl TimerCell {
    /// Restarts the timer if `start` is `true`, and stops it otherwise.
    ///
    /// Frequent restarts are cheap, because they reuse the background task that fires the timer. That task is replaced
    /// only if it would sleep past the new deadline.
    fn set_running(&self, start: bool) {
        let mut running = self.running.lock();
        let lasts = *running
            .lasts
            .get_or_insert_with(|| host::between(&self.after));
        running.due = start.then(|| host::after(lasts));
        let Some(due) = running.due else { return };
        if let Some((until, task)) = &running.task {
            if *until <= due {
                return;
            }
            task.abort();
        }
        let fired = self.fired.clone();
        let shared = self.running.clone();
        running.task = Some((
            due,
            host::spawn_beside_steps(fire_when_due(fired, shared, due)),
        ));
    }
}

/// Runs the background task of a timer, which sets `fired` when the deadline passes.
///
/// The task first sleeps until the time `until`. If a restart has postponed the deadline by then, the task sleeps
/// again.
async fn fire_when_due(
    fired: Shared<bool>,
    running: Arc<Mutex<TimerSchedule>>,
    mut until: Instant,
) {
    loop {
        host::sleep_until(until).await;
        let shared = running.clone();
        let mut is_first = true;
        // A section that restarts the timer holds the lock that `update` takes, so the deadline is checked either
        // before or after the restart.
        fired.update(move |_| {
            // A second call is a replay after a section's commit, and that section has decided the timer's state.
            if !std::mem::take(&mut is_first) {
                return None;
            }
            let mut running = shared.lock();
            let is_due = running.due.is_some_and(|due| due <= host::now());
            is_due
                .then(|| (running.due, running.lasts) = (None, None))
                .map(|()| true)
        });
        let mut running = running.lock();
        let Some(due) = running.due else {
            running.task = None;
            return;
        };
        until = due;
        if let Some((sleeps_until, _)) = &mut running.task {
            *sleeps_until = due;
        }
    }
}

impl Drop for TimerCell {
    fn drop(&mut self) {
        if let Some((_, task)) = self.running.lock().task.take() {
            task.abort();
        }
    }
}

impl Cell for TimerCell {
    type Staged = Option<bool>;

    fn core(&self) -> &Arc<CellHeader> {
        &self.core
    }

    fn commit(&self, staged: &mut Option<bool>) {
        if let Some(start) = staged {
            self.set_running(*start);
            self.core.changed();
        }
    }
}

impl MappingMacro for Timer {
    type Index = ();
    type Read = bool;
    type Write = bool;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<bool> {
        Ok(*self.cell.fired.get(section))
    }

    fn write(&mut self, section: &mut Section, (): &(), start: bool) -> StepResult<()> {
        *self.cell.fired.get_mut(section) = false;
        *section.stage(&self.cell) = Some(start);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks a race in which a timer expires just as a critical section commits a restart. The restarted timer must
    /// not read as fired.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn expiry_during_a_restart_is_ignored() {
        let after = Duration::from_millis(50);
        let timer = Timer::started(after);
        let cell = timer.cell.clone();
        let (sender, receiver) = std::sync::mpsc::channel();
        timer.cell.fired.update(move |_| {
            // Hold the commit lock, as a commit does, while the first deadline passes and the timer's task waits.
            std::thread::sleep(2 * after);
            sender.send(std::time::Instant::now()).unwrap();
            cell.set_running(true);
            None
        });
        let restart = receiver.recv().unwrap();
        while restart.elapsed() < after / 2 {
            assert!(
                !timer.cell.fired.load() || restart.elapsed() >= after,
                "the timer fired early"
            );
            tokio::task::yield_now().await;
        }
        while !timer.cell.fired.load() {
            tokio::task::yield_now().await;
        }
    }
}
