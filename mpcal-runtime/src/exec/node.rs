//! The node: a group of archetypes that run together, with supervision and graceful shutdown.

#[cfg(feature = "config")]
pub(crate) mod config;
pub(crate) mod process;

#[cfg(feature = "config")]
pub use self::config::{ConfigError, NodeConfig};

use std::collections::VecDeque;
use std::future::Future;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tracing::Instrument;

use crate::base::error::Error;
use crate::exec::archetype::{Archetype, Spawn};
use crate::exec::driver::{Counters, Driver};
use crate::exec::probe::Activity;
use crate::exec::stepper::Stepper;
use crate::host::{self, step_pool};
use crate::measure;
use crate::resource::{Mailboxes, Message};
use crate::step_log::StepLog;
use crate::value::{Data, EvalError, Value};
use crate::wal::Wal;

/// A handle that stops a [`Node`]. It can be cloned, and used from any task any number of times.
#[derive(Clone, Debug, Default)]
pub struct StopHandle(Arc<StopState>);

/// The state that the clones of a stop handle share.
///
/// Waiters are woken in FIFO order, which keeps a simulated node deterministic.
#[derive(Debug, Default)]
struct StopState {
    is_stopped: AtomicBool,
    notify: Notify,
}

impl StopHandle {
    /// Stops every archetype of the node before its next step.
    pub fn stop(&self) {
        self.0.is_stopped.store(true, Ordering::SeqCst);
        self.0.notify.notify_waiters();
    }

    /// Returns `true` if the node was stopped, either by [`stop`](Self::stop), by a signal or by a failure.
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        self.0.is_stopped.load(Ordering::SeqCst)
    }

    /// Waits until the node is stopped.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn stopped(&self) {
        let mut notified = pin!(self.0.notify.notified());
        // Register before checking the flag, so that a concurrent `stop` is not missed.
        notified.as_mut().enable();
        if !self.is_stopped() {
            notified.await;
        }
    }
}

/// A group of archetypes that run concurrently.
///
/// Steps run on threads of their own, so a long step delays no task of the tokio runtime. As many archetypes run at once as
/// that runtime has workers. If the runtime's clock is paused, each archetype is an ordinary task instead.
///
/// Most programs should run a [generated node](crate::deploy) instead, which opens the model's links, timers and log
/// for them. Use `Node` if the model generates no `deployment()`, or to wire every resource yourself, as raftkv does.
///
/// The node runs until all archetypes terminate. If one fails, the node stops the others. Dropping the node cancels its
/// archetypes, so keep it alive for as long as they should run.
///
/// # Examples
///
/// Two processes increment a shared variable. Each increment is one atomic step, so no update is lost:
///
/// ```
/// use mpcal_runtime::resource::Shared;
/// use mpcal_runtime::{Abort, Archetype, Node, Resource, Section};
/// # use mpcal_runtime::value::Value;
///
/// // The compiler normally generates this type from an MPCal archetype.
/// struct Adder { id: i64, remaining: u32, total: Resource<(), i64> }
///
/// impl Archetype for Adder {
///     type State = u32;
///
///     fn step(&mut self, section: &mut Section) -> Result<(), Abort> {
///         let total = self.total.read(section, &())?;
///         self.total.write(section, &(), total + 1)?;
///         self.remaining -= 1;
///         Ok(())
///     }
///
///     fn is_done(&self) -> bool { self.remaining == 0 }
///     // ...
/// #     fn name(&self) -> &'static str { "Adder" }
/// #     fn process(&self) -> Value { Value::Int(self.id) }
/// #     fn label_of(_: &u32) -> &'static str { "add" }
/// #     fn state(&self) -> &u32 { &self.remaining }
/// #     fn state_mut(&mut self) -> &mut u32 { &mut self.remaining }
/// #     fn is_local(&self) -> bool { false }
/// }
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), mpcal_runtime::Error> {
/// let total = Shared::new(0_i64);
/// let mut node = Node::new();
/// for id in [1, 2] {
///     node.spawn(Adder { id, remaining: 3, total: Resource::new(total.clone()) });
/// }
/// let counters = node.join().await?;
/// assert_eq!((total.load(), counters.commits), (6, 6));
/// # Ok(())
/// # }
/// ```
pub struct Node {
    stop: StopHandle,
    /// The write-ahead logs that this node monitors. The node stops if any log fails, and closes all of the logs at
    /// shutdown.
    logs: Vec<Wal>,
    /// The logs in which a value that no resource has opened is an error. A generated node checks its log itself.
    unchecked_logs: Vec<Wal>,
    /// The callbacks that were registered with `when_ready`. `run` calls them once the archetypes have been spawned and
    /// the signal handlers are installed.
    ready: Vec<Box<dyn FnOnce() + Send>>,
    /// The shutdown work to await after all archetypes have ended.
    shutdown_tasks: Vec<Pin<Box<dyn Future<Output = ()> + Send>>>,
    tasks: JoinSet<Result<Counters, Error>>,
    /// The result so far: the summed statistics of the archetypes that have ended, or the first failure.
    ///
    /// The result stays here until a method such as `join` returns it. It is therefore not lost if the future of that
    /// method is dropped.
    outcome: Result<Counters, Error>,
    /// The log in which archetypes record their committed steps, or `None` if steps are not recorded. It applies only
    /// to archetypes that are spawned after it is set.
    steps: Option<StepLog>,
}

impl Default for Node {
    fn default() -> Self {
        Self::new()
    }
}

impl Node {
    /// Creates a node without archetypes.
    #[must_use]
    pub fn new() -> Self {
        Self {
            stop: StopHandle::default(),
            logs: Vec::new(),
            unchecked_logs: Vec::new(),
            ready: Vec::new(),
            shutdown_tasks: Vec::new(),
            tasks: JoinSet::new(),
            outcome: Ok(Counters::default()),
            steps: StepLog::from_env(),
        }
    }

    /// Records in `log` the steps of all archetypes that are spawned after this call.
    ///
    /// By default, steps are recorded only if the environment variable `MPCAL_STEP_LOG` names a directory for the log.
    pub fn record(&mut self, log: &StepLog) {
        self.steps = Some(log.clone());
    }

    /// Returns a handle that stops this node.
    #[must_use]
    pub fn stop_handle(&self) -> StopHandle {
        self.stop.clone()
    }

    /// Makes the node watch the write-ahead log `wal`, and stop as soon as the log fails. Without this call, the node
    /// notices the failure only when an archetype next uses the log.
    ///
    /// While the log holds a value that no resource has opened, as after renaming a variable, an archetype that is spawned
    /// after this call takes no step, and [`run`](Self::run) and [`join`](Self::join) fail.
    pub fn stop_with(&mut self, wal: &Wal) {
        self.watch(wal);
        self.unchecked_logs.push(wal.clone());
    }

    /// Like [`stop_with`](Self::stop_with), for a log whose unused values the caller has checked.
    pub(crate) fn watch(&mut self, wal: &Wal) {
        self.logs.push(wal.clone());
    }

    /// Registers a `callback` that [`run`](Self::run) calls once the node is ready.
    ///
    /// At that point the archetypes have been spawned, and a termination signal causes a graceful shutdown.
    pub fn when_ready(&mut self, callback: impl FnOnce() + Send + 'static) {
        self.ready.push(Box::new(callback));
    }

    /// Makes [`run`](Self::run) drain `mailboxes` at shutdown.
    ///
    /// After the archetypes have ended, `run` waits up to `limit` for the receivers to take every message that was
    /// sent.
    pub fn drain<K: Data, M: Message>(&mut self, mailboxes: &Mailboxes<K, M>, limit: Duration) {
        let mailboxes = mailboxes.clone();
        self.shutdown_tasks.push(Box::pin(async move {
            if host::timeout(limit, mailboxes.flushed()).await.is_err() {
                tracing::warn!(
                    ?limit,
                    "shutting down with undelivered messages: the drain limit has passed"
                );
            }
        }));
    }

    /// Starts `archetype`, and returns a handle to its final state. The handle may be dropped.
    ///
    /// If the node has already stopped, the archetype never runs and [`join`](Self::join) returns an error.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn spawn<A: Archetype>(&mut self, archetype: A) -> FinalState<A::State> {
        self.drive(Driver::new(archetype))
    }

    /// Starts an archetype whose local state survives a crash.
    ///
    /// Each step writes the label, local variables and procedure stack to `wal` under `name`. If the log already holds
    /// a state under that name, the archetype resumes from it.
    ///
    /// # Errors
    /// Fails if the stored value is not a state of this archetype, or if `name` is already in use.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn spawn_durable<A: Archetype>(
        &mut self,
        archetype: A,
        wal: &Wal,
        name: &str,
    ) -> io::Result<FinalState<A::State>> {
        Ok(self.drive(Driver::of(Stepper::durable(archetype, wal, name)?)))
    }

    pub(crate) fn drive<A: Archetype>(&mut self, mut driver: Driver<A>) -> FinalState<A::State> {
        let stop = self.stop.clone();
        let ended = FinalState(Arc::default());
        if stop.is_stopped() {
            self.fail(driver.stopped_error());
            return ended;
        }
        if let Some(log) = &self.steps {
            driver.record(log);
        }
        let state = ended.0.clone();
        self.start(Box::pin(async move {
            let result = run(&mut driver, &stop).await;
            driver.probe.end(if driver.archetype().is_done() {
                Activity::Done
            } else {
                Activity::Stopped
            });
            result?;

            let counters = driver.counters();
            *state.lock() = Some(driver.into_state());
            Ok(counters)
        }));
        ended
    }

    /// Makes [`join`](Self::join) report `error` like the failure of an archetype.
    fn fail(&mut self, error: Error) {
        self.start(Box::pin(async { Err(error) }));
    }

    /// Spawns `task`, which runs an archetype, on this node. The future is boxed so that tokio's generic spawning code
    /// is compiled once, instead of once for each archetype type.
    fn start(&mut self, task: Pin<Box<dyn Future<Output = Result<Counters, Error>> + Send>>) {
        let (logs, stop) = (self.unchecked_logs.clone(), self.stop.clone());
        let task = async move {
            until_opened(&logs, &stop).await;
            task.await
        };
        let task = step_pool::process(Box::pin(task.in_current_span()));
        self.tasks.spawn(host::task(task));
    }

    /// Starts the archetype that `make` creates, and replaces it with a new one whenever it fails.
    ///
    /// A restart loses the archetype's local state, but not the contents of its resources. The section that failed has
    /// no effect. The node fails only if the archetype fails more often than `restarts` allows.
    ///
    /// # Errors
    /// Fails if the first call of `make` fails.
    ///
    /// # Panics
    /// Panics if called outside a tokio runtime.
    pub fn supervise<A: Archetype>(
        &mut self,
        restarts: Restarts,
        mut make: impl FnMut() -> Result<A, EvalError> + Send + 'static,
    ) -> Result<(), EvalError> {
        let stop = self.stop.clone();
        let mut driver = Driver::new(make()?);
        if stop.is_stopped() {
            self.fail(driver.stopped_error());
            return Ok(());
        }
        let steps = self.steps.clone();
        self.start(Box::pin(async move {
            let mut total = Counters::default();
            let mut failures: VecDeque<Instant> = VecDeque::new();
            loop {
                if let Some(log) = &steps {
                    driver.record(log);
                }
                let result = run(&mut driver, &stop).await;
                total += driver.counters();
                let Err(error) = result else { return Ok(total) };
                failures.retain(|at| host::now() - *at < restarts.within);
                if failures.len() >= restarts.most as usize {
                    return Err(error);
                }
                failures.push_back(host::now());
                tracing::warn!(%error, "restarting archetype {} after a failure", driver.archetype().name());
                measure::restarted(driver.archetype().name());
                tokio::select! {
                    biased;
                    () = stop.stopped() => return Ok(total),
                    () = host::sleep(restarts.pause) => {}
                }
                driver = Driver::new(make()?);
            }
        }));
        Ok(())
    }

    /// Waits until every archetype has ended, and returns the sum of their statistics.
    ///
    /// If an archetype fails, the node stops the others.
    ///
    /// # Errors
    /// Returns the first failure of an archetype or of a write-ahead log.
    ///
    /// # Cancel safety
    /// The future can be dropped. Call this method again to continue waiting: no failure or statistics are lost.
    pub async fn join(&mut self) -> Result<Counters, Error> {
        self.wait().await;
        self.take_outcome()
    }

    /// Waits until every archetype has ended, and accumulates the results in `outcome`.
    pub(crate) fn wait(&mut self) -> BoxFuture<'_, ()> {
        self.refuse_unused_state();
        Box::pin(async move {
            loop {
                let result = tokio::select! {
                    biased;
                    joined = self.tasks.join_next() => {
                        let Some(joined) = joined else { return };
                        joined.unwrap_or_else(|e| Err(Error::Panic(e.to_string())))
                    }
                    error = failure(&self.logs), if self.outcome.is_ok() && !self.tasks.is_empty() => Err(error),
                };
                match (&mut self.outcome, result) {
                    (Ok(total), Ok(counters)) => *total += counters,
                    (Ok(_), Err(error)) => {
                        self.stop.stop();
                        self.outcome = Err(error);
                    }
                    (Err(_), _) => {}
                }
            }
        })
    }

    fn take_outcome(&mut self) -> Result<Counters, Error> {
        std::mem::replace(&mut self.outcome, Ok(Counters::default()))
    }

    /// Waits like [`join`](Self::join), but also stops the node when `signal` completes.
    ///
    /// # Errors
    /// Returns the first failure of an archetype or of a write-ahead log.
    pub async fn join_until(
        &mut self,
        signal: impl Future<Output = ()>,
    ) -> Result<Counters, Error> {
        self.wait_until(signal).await;
        self.take_outcome()
    }

    /// Waits like [`wait`](Self::wait), but also stops the node when `signal` completes.
    async fn wait_until(&mut self, signal: impl Future<Output = ()>) {
        let stop = self.stop.clone();
        let mut signal = pin!(signal);
        let mut joined = self.wait();
        tokio::select! {
            biased;
            () = &mut joined => return,
            () = &mut signal => stop.stop(),
        }
        joined.await;
    }

    /// Runs the node as a service: reports readiness, waits for the archetypes, and shuts down gracefully.
    ///
    /// Ctrl-C or `SIGTERM` stops the archetypes. The node then [drains](Self::drain) its mailboxes and closes the logs
    /// given to [`stop_with`](Self::stop_with), so that every committed step is on disk.
    ///
    /// Under systemd (`Type=notify`), readiness is reported through `NOTIFY_SOCKET`. To report it in another way, use
    /// [`when_ready`](Self::when_ready).
    ///
    /// # Errors
    /// Returns the first failure of an archetype or of a write-ahead log. Also fails, before it reports readiness, if one
    /// of those logs holds a value that no resource has opened, as after renaming a variable.
    pub async fn run(&mut self) -> Result<Counters, Error> {
        if self.refuse_unused_state() {
            return self.run_until(std::future::ready(())).await;
        }

        let signal = process::shutdown_signal();
        process::notify_ready();
        self.call_ready_callbacks();
        self.run_until(signal).await
    }

    /// Fails the node and returns `true` if its logs hold values that no resource has opened.
    fn refuse_unused_state(&mut self) -> bool {
        let Some(problem) = unused_state(&std::mem::take(&mut self.unchecked_logs)) else {
            return false;
        };
        self.stop.stop();
        self.outcome = Err(Error::Resource(problem));
        true
    }

    pub(crate) fn call_ready_callbacks(&mut self) {
        self.ready.drain(..).for_each(|callback| callback());
    }

    /// Waits for the archetypes and shuts down like [`run`](Self::run), but stops the node when `signal` completes.
    ///
    /// This method installs no signal handlers and does not report readiness.
    ///
    /// # Errors
    /// Returns the first failure of an archetype or of a write-ahead log.
    pub async fn run_until(&mut self, signal: impl Future<Output = ()>) -> Result<Counters, Error> {
        self.wait_until(signal).await;
        self.shut_down().await
    }

    /// Drains the mailboxes and closes the logs, after the archetypes have ended.
    fn shut_down(&mut self) -> BoxFuture<'_, Result<Counters, Error>> {
        Box::pin(async move {
            futures_util::future::join_all(self.shutdown_tasks.drain(..)).await;
            for log in &self.logs {
                if let (Err(error), true) = (log.close().await, self.outcome.is_ok()) {
                    self.outcome = Err(Error::Resource(format!(
                        "the write-ahead log has failed: {error}"
                    )));
                    break;
                }
            }
            self.take_outcome()
        })
    }
}

impl Spawn for Node {
    fn spawn<A: Archetype>(&mut self, archetype: A) {
        Node::spawn(self, archetype);
    }
}

/// A handle to the local state that an archetype has when it ends. Returned by [`Node::spawn`].
#[derive(Debug)]
pub struct FinalState<S>(Arc<Mutex<Option<S>>>);

impl<S> FinalState<S> {
    /// Takes the archetype's state after its last step, even if it was stopped before it terminated.
    ///
    /// Returns `None` if the archetype is still running or has failed, or if the state was already taken.
    #[must_use]
    pub fn take(&self) -> Option<S> {
        self.0.lock().take()
    }
}

/// The restart policy of an archetype that runs under [`Node::supervise`].
#[derive(Clone, Copy, Debug)]
pub struct Restarts {
    /// The maximum number of times that the archetype is restarted in any period of length `within`. If it fails once
    /// more in that period, the whole node fails. Default: 5.
    pub most: u32,
    /// The length of the sliding window in which failures are counted. Default: one minute.
    pub within: Duration,
    /// The pause between a failure and the restart. Default: 100 ms.
    pub pause: Duration,
}

impl Default for Restarts {
    fn default() -> Self {
        Self {
            most: 5,
            within: Duration::from_secs(60),
            pause: Duration::from_millis(100),
        }
    }
}

/// Describes the values in `logs` that no resource has opened, if there are any.
fn unused_state(logs: &[Wal]) -> Option<String> {
    let names: Vec<String> = logs.iter().flat_map(Wal::never_claimed).collect();
    (!names.is_empty()).then(|| {
        format!(
            "the log holds values that no resource has opened: `{}`; renamed state would start from its initial value, so \
             open them under these names before you run or join the node, or delete them with `Wal::discard`",
            names.join("`, `")
        )
    })
}

/// Waits until each value in `logs` has been opened, or the node is stopped. A program may open one archetype's resources
/// after it has spawned another.
async fn until_opened(logs: &[Wal], stop: &StopHandle) {
    const INTERVAL: Duration = Duration::from_millis(10);
    const POLLS_BEFORE_WARNING: u64 = 100;

    let mut poll_count = 0;
    while let Some(problem) = unused_state(logs).filter(|_| !stop.is_stopped()) {
        if poll_count == POLLS_BEFORE_WARNING {
            host::log_warning(&problem);
        }
        poll_count += 1;
        host::sleep(INTERVAL).await;
    }
}

/// Runs an archetype until it ends, fails, or is stopped.
fn run<'a, A: Archetype>(driver: &'a mut Driver<A>, stop: &'a StopHandle) -> DriverFuture<'a> {
    let name = driver.archetype().name();
    let process = driver.archetype().process();
    until_stopped(name, &process, Box::pin(driver.run()), stop)
}

/// Awaits `running`, the future that runs the archetype `name`, but returns `Ok` early if the node
/// is stopped.
///
/// The futures are boxed so that this function is compiled once, and not for each archetype type.
fn until_stopped<'a>(
    name: &str,
    process: &Value,
    running: DriverFuture<'a>,
    stop: &'a StopHandle,
) -> DriverFuture<'a> {
    let span = tracing::info_span!("archetype", name, %process);
    let task = async move {
        tracing::debug!("started");
        let result = tokio::select! {
            biased;
            () = stop.stopped() => Ok(()),
            result = running => result,
        };
        tracing::debug!(ok = result.is_ok(), "ended");
        result
    };
    Box::pin(task.instrument(span))
}

type DriverFuture<'a> = BoxFuture<'a, Result<(), Error>>;

/// Waits until any of `logs` fails, and returns its error. Never completes if `logs` is empty.
async fn failure(logs: &[Wal]) -> Error {
    if logs.is_empty() {
        return std::future::pending().await;
    }
    futures_util::future::select_all(logs.iter().map(|wal| Box::pin(wal.failure())))
        .await
        .0
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    /// Returns a node whose first task ends at once with `result`, and whose second task succeeds after two seconds.
    fn node_with(result: Result<Counters, Error>) -> Node {
        let mut node = Node::new();
        node.start(Box::pin(async { result }));
        node.start(Box::pin(async {
            host::sleep(Duration::from_secs(2)).await;
            Ok(Counters::default())
        }));
        node
    }

    #[tokio::test(start_paused = true)]
    async fn a_cancelled_join_loses_no_result() {
        for result in [
            Err(Error::Resource("broken".into())),
            Ok(Counters {
                commits: 3,
                ..Counters::default()
            }),
        ] {
            let mut node = node_with(result.clone());
            assert!(
                host::timeout(Duration::from_secs(1), node.join())
                    .await
                    .is_err()
            );
            assert_eq!(node.join().await, result);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_cancelled_shutdown_loses_no_failure() {
        let result = Err(Error::Resource("broken".into()));
        let mut node = node_with(result.clone());
        node.shutdown_tasks.push(Box::pin(pending()));
        assert!(
            host::timeout(Duration::from_secs(3), node.run_until(pending()))
                .await
                .is_err()
        );
        assert_eq!(node.join().await, result);
    }
}
