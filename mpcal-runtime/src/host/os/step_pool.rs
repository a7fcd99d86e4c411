//! The step pool: the threads on which processes take their steps.
//!
//! A step or an fsync may take any time, so neither runs on a tokio worker, where sockets, timers and the user's tasks
//! would wait for it. Each tokio runtime has a pool instead, which runs as many processes at once as the runtime has
//! workers.
//!
//! A *turn* is one poll of a process: it takes steps until it blocks or yields. Waking another thread costs more than a
//! step, so one thread does all the work for a batch of messages. It waits on the links' sockets, decodes what arrives, runs
//! the processes, writes their output and flushes the log. **Such work waits for a turn or a flush, but for at most two
//! ticks.**
//!
//! A clock thread ticks while the pool has jobs. A process yields once its turn has lasted about a tick. If it is still in
//! its step at the second tick, its thread is *stalled*: the waiting work goes to other threads, and a new thread takes its
//! place.

mod reactor;
mod task;

use std::cell::{Cell, OnceCell};
use std::collections::VecDeque;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::thread;
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex, MutexGuard};
use tokio::net::TcpStream;
use tokio::runtime::{self, Handle};

use self::reactor::Reactor;
pub(crate) use self::reactor::Socket;
use self::task::Task;
pub(crate) use self::task::{after_turns, io_task, process};
use crate::host;

/// The period of the clock thread.
const TICK: Duration = Duration::from_millis(2);

/// The number of stalled threads from which no further turn starts. More would only take the CPU from tokio.
const MAX_STALLED: usize = 32;

/// The stack size of a pool's threads. Steps recurse, and this is what a main thread usually has.
const STACK_SIZE: usize = 8 << 20;

/// The pools that have processes or sockets.
static POOLS: Mutex<Vec<(runtime::Id, Weak<PoolGuard>)>> = Mutex::new(Vec::new());

thread_local! {
    static WORKER: OnceCell<Arc<Worker>> = const { OnceCell::new() };

    static TURN_STARTED: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// A log with records that wait for the end of a turn.
pub(crate) trait Flush: Send + Sync {
    /// Writes and flushes the records on the calling thread.
    fn flush_here(&self);

    /// Leaves the records to the log's own thread.
    fn flush_elsewhere(&self);
}

/// Returns `true` on a thread of a pool.
#[inline]
pub(crate) fn is_current() -> bool {
    with_worker(|_| ()).is_some()
}

/// Returns `true` if the current turn has lasted so long that the process must yield.
///
/// A tick alone does not end a turn that has just begun. That would split its batch, and each part would need an fsync.
#[inline]
pub(crate) fn is_turn_over() -> bool {
    with_worker(|worker| worker.has_ticked.load(Ordering::Relaxed)) == Some(true)
        && TURN_STARTED
            .get()
            .is_some_and(|at| at.elapsed() >= TICK / 2)
}

/// Has `log` flushed after the current turn, or by its own thread if there is no turn.
pub(crate) fn flush_after_turn(log: Arc<dyn Flush>) {
    let mut log = Some(log);
    with_worker(|worker| worker.output.lock().logs.extend(log.take()));
    log.inspect(|log| log.flush_elsewhere());
}

/// Hands a link's socket over to the pool. Returns it as `Err` if processes do not run on a pool.
pub(crate) fn adopt(stream: TcpStream) -> Result<io::Result<Socket>, TcpStream> {
    match PoolGuard::current() {
        Some(pool) => Ok(Socket::new(stream, pool)),
        None => Err(stream),
    }
}

/// Returns `true` if tokio's clock stands still while the system's advances.
#[allow(clippy::disallowed_methods, reason = "this compares the two clocks")]
fn is_clock_paused() -> bool {
    let before = tokio::time::Instant::now();
    let start = std::time::Instant::now();
    while std::time::Instant::now() == start {
        std::hint::spin_loop();
    }
    tokio::time::Instant::now() == before
}

fn os_runtime() -> Option<Handle> {
    Handle::try_current().ok().filter(|_| host::is_os())
}

#[inline]
fn with_worker<T>(f: impl FnOnce(&Worker) -> T) -> Option<T> {
    WORKER
        .try_with(|worker| worker.get().map(|worker| f(worker)))
        .ok()?
}

/// A reference that keeps the threads of a pool alive.
struct PoolGuard(Arc<Pool>);

impl PoolGuard {
    /// Returns the pool of the current runtime, and starts it if necessary.
    ///
    /// There is none under a simulator or a paused clock. Time would jump ahead during each step, because tokio would find
    /// none of its own tasks ready.
    fn current() -> Option<Arc<Self>> {
        let runtime = os_runtime().filter(|_| !is_clock_paused())?;
        let mut pools = POOLS.lock();
        pools.retain(|(_, guard)| guard.strong_count() > 0);
        let mut known = pools.iter().filter(|(id, _)| *id == runtime.id());
        if let Some(guard) = known.find_map(|(_, guard)| guard.upgrade()) {
            return Some(guard);
        }

        let id = runtime.id();
        let guard = Arc::new(Self(Pool::start(runtime)));
        pools.push((id, Arc::downgrade(&guard)));
        Some(guard)
    }
}

impl Drop for PoolGuard {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        state.is_closed = true;
        for slot in &state.slots {
            slot.worker.wake_up.notify_one();
        }
        state.reactor.iter().for_each(|reactor| reactor.interrupt());
        self.0.clock.notify_one();
    }
}

struct Pool {
    runtime: Handle,
    /// The greatest number of [running](Status::Running) threads.
    parallelism: usize,
    state: Mutex<State>,
    /// The signal that restarts the clock thread.
    clock: Condvar,
}

#[derive(Default)]
struct State {
    jobs: VecDeque<Job>,
    slots: Vec<Slot>,
    /// The reactor, from the first socket on.
    reactor: Option<Arc<Reactor>>,
    /// `true` while a thread polls the reactor. A second one could miss the interruption that is meant for it.
    is_polled: bool,
    /// `true` during a flush, even after its thread has stalled.
    is_flushing: bool,
    /// `true` if there has been a job since the last tick.
    was_used: bool,
    is_closed: bool,
}

enum Job {
    Turn(Arc<Task>),
    Flush(Arc<dyn Flush>),
}

struct Slot {
    worker: Arc<Worker>,
    status: Status,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Status {
    Idle,
    /// The thread is idle, and waits in the reactor.
    Polling,
    Running,
    /// The thread has been in one job for two ticks.
    Stalled,
    Flushing,
}

/// A thread of a pool.
struct Worker {
    pool: Weak<Pool>,
    runtime: runtime::Id,
    /// `true` if the clock has ticked since the thread took its job.
    has_ticked: AtomicBool,
    output: Mutex<Output>,
    wake_up: Condvar,
}

/// The work that waits for the end of a thread's job.
#[derive(Default)]
struct Output {
    tasks: VecDeque<Arc<Task>>,
    logs: Vec<Arc<dyn Flush>>,
}

impl Status {
    fn is_busy(self) -> bool {
        match self {
            Self::Idle | Self::Polling => false,
            Self::Running | Self::Stalled | Self::Flushing => true,
        }
    }
}

impl State {
    fn count(&self, status: Status) -> usize {
        let slots = self.slots.iter();
        slots.filter(|slot| slot.status == status).count()
    }

    /// Returns `true` if the only waiting job, if any, is left to a flushing thread. The messages that arrive during one
    /// fsync then share the next.
    fn waits_for_flush(&self) -> bool {
        self.jobs.len() <= 1 && self.count(Status::Flushing) > 0
    }

    /// Returns the reactor if no thread polls it.
    fn free_reactor(&self) -> Option<&Arc<Reactor>> {
        self.reactor.as_ref().filter(|_| !self.is_polled)
    }
}

impl Pool {
    fn start(runtime: Handle) -> Arc<Self> {
        let pool = Arc::new(Self {
            parallelism: runtime.metrics().num_workers(),
            runtime,
            state: Mutex::default(),
            clock: Condvar::new(),
        });

        let clocked = pool.clone();
        let builder = thread::Builder::new().name("mpcal-clock".to_owned());
        let started = builder.spawn(move || clocked.run_clock());
        started.expect("the operating system can start a thread");
        pool
    }

    /// Queues a turn of `task`. A thread of this pool takes it after its own job, and any other wakes one.
    fn submit(self: &Arc<Self>, task: Arc<Task>) {
        let is_own = with_worker(|worker| std::ptr::eq(worker.pool.as_ptr(), &**self));
        let mut state = self.state.lock();
        state.jobs.push_back(Job::Turn(task));
        if is_own != Some(true) {
            self.add_thread(state);
        }
    }

    /// Returns the reactor, and creates it if necessary.
    fn reactor(self: &Arc<Self>) -> io::Result<Arc<Reactor>> {
        let mut state = self.state.lock();
        if let Some(reactor) = &state.reactor {
            return Ok(reactor.clone());
        }

        let reactor = state.reactor.insert(Arc::new(Reactor::new()?)).clone();
        self.add_thread(state);
        Ok(reactor)
    }

    fn keep_clock_running(&self, state: &mut State) {
        if !std::mem::replace(&mut state.was_used, true) {
            self.clock.notify_one();
        }
    }

    /// Wakes or starts another thread, unless enough are running.
    fn add_thread(self: &Arc<Self>, mut state: MutexGuard<'_, State>) {
        let has_enough =
            state.count(Status::Running) >= self.parallelism || state.waits_for_flush();
        if state.is_closed || has_enough {
            return;
        }

        // The polling thread has run last, so its caches are the warmest.
        let find = |status| state.slots.iter().position(|slot| slot.status == status);
        let Some(index) = find(Status::Polling).or_else(|| find(Status::Idle)) else {
            return self.spawn_thread(&mut state);
        };
        let slot = &mut state.slots[index];
        let was_polling = std::mem::replace(&mut slot.status, Status::Running) == Status::Polling;
        let worker = slot.worker.clone();
        let reactor = state.reactor.clone().filter(|_| was_polling);

        // The woken thread may preempt this one, and must not find the lock taken.
        drop(state);
        match reactor {
            Some(reactor) => reactor.interrupt(),
            None => _ = worker.wake_up.notify_one(),
        }
    }

    fn spawn_thread(self: &Arc<Self>, state: &mut State) {
        // Beside the threads that may be in a turn, one flushes and one polls.
        if state.slots.len() >= self.parallelism + MAX_STALLED + 2 {
            return;
        }

        let worker = Arc::new(Worker {
            pool: Arc::downgrade(self),
            runtime: self.runtime.id(),
            has_ticked: AtomicBool::new(false),
            output: Mutex::default(),
            wake_up: Condvar::new(),
        });

        let (pool, own, index) = (self.clone(), worker.clone(), state.slots.len());
        let builder = thread::Builder::new().name("mpcal-step".to_owned());
        let started = builder.stack_size(STACK_SIZE).spawn(move || {
            let _entered = pool.runtime.enter();
            WORKER.with(|worker| _ = worker.set(own.clone()));
            pool.run_jobs(&own, index);
        });

        // After a failure, the clock thread tries again.
        self.keep_clock_running(state);
        if started.is_ok() {
            let status = Status::Running;
            state.slots.push(Slot { worker, status });
        }
    }

    /// Runs the thread in the slot `index` until the pool is closed.
    fn run_jobs(self: &Arc<Self>, worker: &Worker, index: usize) {
        let mut state = self.state.lock();
        loop {
            // A thread that was stalled or flushing may have been replaced.
            state.slots[index].status = Status::Running;
            let is_needed = state.count(Status::Running) <= self.parallelism
                && state.count(Status::Stalled) < MAX_STALLED
                && !state.waits_for_flush();
            let Some(job) = state.jobs.pop_front_if(|_| is_needed) else {
                if state.is_closed {
                    state.slots[index].status = Status::Idle;
                    return;
                }
                state = self.wait_for_work(state, worker, index);
                continue;
            };

            self.keep_clock_running(&mut state);
            worker.has_ticked.store(false, Ordering::Relaxed);
            let yielded = match job {
                Job::Turn(task) => {
                    drop(state);
                    TURN_STARTED.set(Some(Instant::now()));
                    task.poll().then_some(task)
                }
                // One flush at a time leaves threads for the processes if a disk hangs.
                Job::Flush(log) if state.jobs.is_empty() && !state.is_flushing => {
                    state.is_flushing = true;
                    state.slots[index].status = Status::Flushing;
                    drop(state);
                    log.flush_here();
                    state = self.state.lock();
                    state.is_flushing = false;
                    state.slots[index].status = Status::Running;
                    drop(state);
                    None
                }
                Job::Flush(log) => {
                    drop(state);
                    log.flush_elsewhere();
                    None
                }
            };
            state = self.finish_output(worker);
            let has_ticked = worker.has_ticked.load(Ordering::Relaxed);
            if (yielded.is_some() || has_ticked) && state.free_reactor().is_some() {
                state = self.poll_sockets(state, worker, index, Some(Duration::ZERO));
            }
            if let Some(task) = yielded {
                state.jobs.push_back(Job::Turn(task));
                state = self.share_turns(state);
            }
        }
    }

    /// Sleeps until another thread wakes this one, or a socket is ready.
    fn wait_for_work<'p>(
        self: &'p Arc<Self>,
        mut state: MutexGuard<'p, State>,
        worker: &Worker,
        index: usize,
    ) -> MutexGuard<'p, State> {
        worker.has_ticked.store(false, Ordering::Relaxed);
        if state.free_reactor().is_some() {
            state.slots[index].status = Status::Polling;
            state = self.poll_sockets(state, worker, index, None);
            return self.share_turns(state);
        }

        state.slots[index].status = Status::Idle;
        while state.slots[index].status == Status::Idle && !state.is_closed {
            worker.wake_up.wait(&mut state);
        }
        state
    }

    /// Polls the free reactor, and serves the connections that are ready.
    fn poll_sockets<'p>(
        &'p self,
        mut state: MutexGuard<'p, State>,
        worker: &Worker,
        index: usize,
        timeout: Option<Duration>,
    ) -> MutexGuard<'p, State> {
        let reactor = state.reactor.clone().expect("the reactor is free");
        state.is_polled = true;
        drop(state);

        reactor.poll(timeout);

        // A connection may be slow too, for example in a user's `Deserialize`, so the clock must see this thread as busy.
        let mut state = self.state.lock();
        state.is_polled = false;
        state.slots[index].status = Status::Running;
        self.keep_clock_running(&mut state);
        drop(state);
        self.finish_output(worker)
    }

    /// Polls or wakes the tasks that this thread has woken, and queues the flushes of the logs that it has written.
    fn finish_output(&self, worker: &Worker) -> MutexGuard<'_, State> {
        // A poll of a task may add to the list, so the lock is released for it.
        let next_task = || worker.output.lock().tasks.pop_front();
        std::iter::from_fn(next_task).for_each(|task| task.run_after_turn());

        let mut state = self.state.lock();
        let mut output = worker.output.lock();
        state.jobs.extend(output.logs.drain(..).map(Job::Flush));
        state
    }

    /// Adds a thread for each queued turn but one, within the pool's parallelism.
    fn share_turns<'p>(
        self: &'p Arc<Self>,
        mut state: MutexGuard<'p, State>,
    ) -> MutexGuard<'p, State> {
        let turns = state.jobs.iter().filter(|job| matches!(job, Job::Turn(_)));
        for _ in 1..turns.take(self.parallelism).count() {
            self.add_thread(state);
            state = self.state.lock();
        }
        state
    }

    /// Runs the clock thread until the pool is closed.
    fn run_clock(self: &Arc<Self>) {
        let mut state = self.state.lock();
        loop {
            let is_busy = state.slots.iter().any(|slot| slot.status.is_busy());
            if state.is_closed && !is_busy {
                // These are turns of cancelled processes, which refer to the pool.
                return state.jobs.clear();
            }
            let has_work = is_busy || !state.jobs.is_empty() || state.free_reactor().is_some();
            if !std::mem::take(&mut state.was_used) && !has_work {
                self.clock.wait(&mut state);
                continue;
            }

            drop(state);
            thread::sleep(TICK);
            self.tick();
            state = self.state.lock();
        }
    }

    /// Ends the current turns, and passes on the work that waits for a stalled thread.
    fn tick(self: &Arc<Self>) {
        let mut waiting = Output::default();
        let mut state = self.state.lock();
        for Slot { worker, status } in &mut state.slots {
            if !status.is_busy() || !worker.has_ticked.swap(true, Ordering::Relaxed) {
                continue;
            }
            *status = Status::Stalled;
            let mut output = worker.output.lock();
            waiting.tasks.append(&mut output.tasks);
            waiting.logs.append(&mut output.logs);
        }

        // Turns may wait for a thread, but the replies of earlier ones must not.
        if state.count(Status::Stalled) >= MAX_STALLED {
            state.jobs.retain(|job| match job {
                Job::Turn(_) => true,
                Job::Flush(log) => {
                    waiting.logs.push(log.clone());
                    false
                }
            });
        }

        if state.jobs.is_empty() && state.free_reactor().is_none() {
            drop(state);
        } else {
            self.add_thread(state);
        }
        waiting.tasks.iter().for_each(|task| task.wake_owner());
        waiting.logs.iter().for_each(|log| log.flush_elsewhere());
    }
}

#[cfg(test)]
mod tests;
