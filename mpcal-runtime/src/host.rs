//! The node's interface to its environment: time, tasks, random numbers, network and disk.
//!
//! The default [`Host`] is the operating system. For deterministic simulation, a simulator supplies its own host and
//! runs unmodified nodes on one thread. Each task has a host: a future that runs [`within`] a host passes that host on
//! to every task that it starts. The rest of this crate reaches the environment only through this module, and the lints
//! in `clippy.toml` enforce that.
//!
//! Tasks always belong to a tokio runtime, whose clock a simulator can pause and advance. A host can also delay a task,
//! and give its node a clock that drifts from the runtime's.
//!
//! # Examples
//!
//! Code that uses this module instead of `tokio::time` runs both in production and in the simulator:
//!
//! ```
//! use std::time::Duration;
//! use mpcal_runtime::host;
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() {
//! let (start, limit) = (host::now(), Duration::from_millis(5));
//! assert!(host::timeout(limit, std::future::pending::<()>()).await.is_err());
//! assert!(host::now() - start >= limit);
//! # }
//! ```

mod clock;
mod datagram;
mod disk;
pub(crate) mod inspection;
mod network;
mod os;

use std::cell::RefCell;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::ops::Range;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::{Duration, SystemTime};

use tokio::task::AbortHandle;
use tokio::time::Instant;

pub use self::clock::{Sleep, TimedOut, now, sleep, timeout};
pub(crate) use self::clock::{after, later, sleep_until, time_of_day, timeout_at};
pub use self::datagram::{DatagramSocket, Datagrams};
pub(crate) use self::disk::read_to_string;
pub use self::disk::{Access, Disk, DiskFile, disk};
use self::inspection::{Inspection, LogPosition, StepEffects};
pub use self::network::{Accept, Address, AddressError, Channels, Duplex, Listener, Stream};
pub(crate) use self::network::{
    Admission, Dial, Fence, Gate, HandshakeStage, Members, PeerPosition, PendingHandshakes,
    RESOLVE_INTERVAL, Warnings,
};
use self::os::Os;
#[doc(hidden)]
pub use self::os::raise_open_file_limit;
pub(crate) use self::os::{create_private_file, file_size_limit, on_each_tick, step_pool};
pub(crate) use crate::base::warning::log_warning;

/// A boxed future that can be sent to another thread.
pub type Boxed<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// A boxed future for a public `async fn` to await, whose own future has always been `Sync`.
pub(crate) type SyncFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + Sync + 'a>>;

/// The environment that a node runs in: its clock, scheduler, randomness, network and disk.
///
/// The operating system is the default. Implement this trait to run nodes in a simulator, and install the host with
/// [`within`].
pub trait Host: Send + Sync + 'static {
    /// Returns the time that the node's clock shows when the tokio runtime's clock shows `at`. The two clocks may
    /// differ, for example in a simulator. The node's clock must never go backwards.
    fn clock(&self, at: Instant) -> Instant;

    /// Converts the time `at` from the node's clock to the tokio runtime's clock, so that a tokio timer can wait for
    /// it. The two clocks differ if a simulator makes the node's clock drift.
    ///
    /// The result may be slightly later than the exact time.
    fn runtime_clock(&self, at: Instant) -> Instant;

    /// Returns the wall-clock time, which `Now` and `Alarm` follow. It may jump in either direction.
    fn time_of_day(&self) -> SystemTime;

    /// Decides if a task of the node may run. The runtime calls this method before each poll of a task.
    ///
    /// Returning `Pending` delays the task, and the host must then wake it later.
    fn poll_task(&self, cx: &mut Context<'_>) -> Poll<()>;

    /// Notifies the host that an archetype has started on the node.
    ///
    /// The host may call `inspect` to get a snapshot of the archetype's state. Each such call copies the archetype's
    /// variables.
    fn started(&self, inspect: &dyn Fn() -> Inspection) {
        let _ = inspect;
    }

    /// Notifies the host that an archetype has committed a step. The host may call `inspect` to examine the archetype's
    /// state, as in [`started`](Self::started).
    fn stepped(&self, inspect: &dyn Fn() -> Inspection) {
        let _ = inspect;
    }

    /// Returns `true` if the host wants to be told the [effects](Self::committed) of each step. The runtime asks once
    /// for each archetype, because recording the effects copies every message.
    fn observes_effects(&self) -> bool {
        false
    }

    /// Passes the effects of a step to a host that [observes](Self::observes_effects) them. The call of
    /// [`stepped`](Self::stepped) for the same step follows immediately.
    fn committed(&self, effects: &StepEffects) {
        let _ = effects;
    }

    /// Notifies the host that a write-ahead log of the node is on disk up to the record at `last`.
    fn flushed(&self, last: LogPosition) {
        let _ = last;
    }

    /// Notifies the host that the node has opened a write-ahead log, whose final record is at `last`. A crash has lost
    /// any later records.
    fn recovered(&self, last: LogPosition) {
        let _ = last;
    }

    /// Notifies the host that its replica has claimed `epoch`, and is about to recover its node's log. A replica with an earlier
    /// epoch may still take steps, none of whose output leaves it.
    fn leads(&self, epoch: u64) {
        let _ = epoch;
    }

    /// Runs blocking or long-running `work` in the background, on a new thread called `name`.
    ///
    /// A host whose operations never block, such as a simulator, may run `work` as a task instead.
    ///
    /// # Errors
    /// Fails if the thread cannot be started.
    fn run_apart(&self, name: &str, work: Boxed<()>) -> io::Result<()>;

    /// Returns the node's file system.
    fn disk(&self) -> Arc<dyn Disk>;

    /// Fills `bytes` with unpredictable bytes.
    ///
    /// # Errors
    /// Fails if there is no source of randomness.
    fn random(&self, bytes: &mut [u8]) -> io::Result<()>;

    /// Listens for connections on the address `at`. Port 0 selects any free port.
    ///
    /// # Errors
    /// Fails if the address is in use or does not belong to this node.
    fn listen(&self, at: SocketAddr) -> Boxed<io::Result<Listener>>;

    /// Connects to the listener at the address `to`.
    ///
    /// # Errors
    /// Fails if the connection is refused or the address is unreachable.
    fn connect(&self, to: SocketAddr) -> Boxed<io::Result<Stream>>;

    /// Returns the socket addresses of the host called `name`, each with `port`, in the order in which to try them.
    ///
    /// The default implementation asks the operating system.
    ///
    /// # Errors
    /// Fails if the name does not exist or the name service does not answer.
    fn resolve(&self, name: &str, port: u16) -> Boxed<io::Result<Vec<SocketAddr>>> {
        os::resolve(name, port)
    }

    /// Binds a datagram socket to the address `at`.
    ///
    /// # Errors
    /// Fails if the address is in use or does not belong to this node.
    fn bind(&self, at: SocketAddr) -> Boxed<io::Result<DatagramSocket>>;

    /// Returns `true` if no stranger can reach this host's ports, as in a simulation. Nodes then need no credentials.
    fn is_isolated(&self) -> bool {
        false
    }
}

thread_local! {
    /// The `Host`, such as a simulator, of the task that this thread is polling. `None` means that the task uses the
    /// real operating system.
    static CURRENT: RefCell<Option<Arc<dyn Host>>> = const { RefCell::new(None) };
}

/// Returns the custom `Host`, such as a simulator, that provides the current task's clock, network and disk. Returns
/// `None` if the task uses the real operating system.
pub(crate) fn current() -> Option<Arc<dyn Host>> {
    CURRENT.with_borrow(Clone::clone)
}

/// Returns `true` if the current task runs on the operating system, and `false` within a custom [`Host`].
#[must_use]
pub fn is_os() -> bool {
    current().is_none()
}

/// Returns `true` if no stranger can reach the current host's ports.
pub(crate) fn is_isolated() -> bool {
    with(|host| host.is_isolated())
}

/// Calls `f` with the `Host` that provides the current task's clock, network and disk. This is the operating system,
/// unless the task runs within a custom host such as a simulator.
fn with<T>(f: impl FnOnce(&dyn Host) -> T) -> T {
    match current() {
        Some(host) => f(&*host),
        None => f(&Os),
    }
}

/// Wraps the future `task` so that it gets its clock, network and disk from `host` instead of the operating system. Any
/// task that the future starts through this crate uses the same host.
pub fn within<F: Future>(host: Arc<dyn Host>, task: F) -> Within<F> {
    Within {
        host: Some(host),
        task: Box::pin(task),
    }
}

/// A future that runs on a particular [`Host`]. Created by [`within`] and [`task`].
#[derive(Debug)]
pub struct Within<F> {
    /// The provider of the clock, network and disk that `task` uses. `None` means that `task` uses the real operating
    /// system.
    host: Option<Arc<dyn Host>>,
    task: Pin<Box<F>>,
}

impl std::fmt::Debug for dyn Host {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Host")
    }
}

impl<F: Future> Future for Within<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        let Some(host) = self.host.clone() else {
            return self.task.as_mut().poll(cx);
        };
        ready!(host.poll_task(cx));
        let _entered = HostGuard::enter(host);
        self.task.as_mut().poll(cx)
    }
}

/// A guard that sets the `Host` for the code that runs on this thread. When dropped, it restores the previous host.
struct HostGuard(Option<Arc<dyn Host>>);

impl HostGuard {
    fn enter(host: Arc<dyn Host>) -> Self {
        Self(CURRENT.replace(Some(host)))
    }
}

impl Drop for HostGuard {
    fn drop(&mut self) {
        CURRENT.set(self.0.take());
    }
}

/// Wraps the future `task` so that it uses the same `Host` (clock, network and disk) as the calling task.
///
/// Use it for a node's own background tasks, so that they also run under a simulator:
/// `tokio::spawn(host::task(future))`.
pub fn task<F: Future>(task: F) -> Within<F> {
    Within {
        host: current(),
        task: Box::pin(task),
    }
}

/// Like [`task`], but erases the future's type, so that tokio's task machinery is compiled only once.
pub(crate) fn boxed_task(future: impl Future<Output = ()> + Send + 'static) -> Within<Boxed<()>> {
    task(Box::pin(future))
}

/// Spawns a task that inherits the current task's host.
pub(crate) fn spawn(future: impl Future<Output = ()> + Send + 'static) -> AbortHandle {
    spawn_boxed(Box::pin(future))
}

#[allow(
    clippy::disallowed_methods,
    reason = "the wrapper lets the host schedule the task"
)]
pub(crate) fn spawn_boxed(future: Boxed<()>) -> AbortHandle {
    tokio::spawn(task(future)).abort_handle()
}

/// Spawns a task [beside steps](beside_steps). Use it for a task that changes a variable, because it may have to wait for a
/// step that has locked that variable.
pub(crate) fn spawn_beside_steps(future: impl Future<Output = ()> + Send + 'static) -> AbortHandle {
    spawn_boxed(beside_steps(future))
}

/// Wraps `future` so that it runs on the threads that take a [`Node`](crate::Node)'s steps, where it may block.
///
/// Use it for [`Driver::run`](crate::Driver::run), and for a task that exchanges values with a process at each request. Such
/// a task runs right after the steps that wake it, without a switch of threads. It has no cooperative budget, so a loop that
/// is always ready should yield.
///
/// In a simulation, or if tokio's clock is paused, `future` runs in the task that awaits the result.
pub fn beside_steps<T: Send + 'static>(
    future: impl Future<Output = T> + Send + 'static,
) -> Boxed<T> {
    step_pool::process(Box::pin(future))
}

/// Returns `true` in a future that runs [beside steps](beside_steps), and so may block.
#[must_use]
pub fn is_beside_steps() -> bool {
    step_pool::is_current()
}

/// Runs blocking or long-running `work` in the background on the current host. See [`Host::run_apart`].
///
/// # Errors
/// Fails if the thread cannot be started.
pub fn run_apart(name: &str, work: impl Future<Output = ()> + Send + 'static) -> io::Result<()> {
    let work = Box::pin(task(work));
    with(|host| host.run_apart(name, work))
}

/// Waits until the host allows the current task to continue. Awaiting this function in the middle of an operation gives
/// a simulator the chance to suspend or crash the node at that point.
pub(crate) async fn pause() {
    std::future::poll_fn(|cx| with(|host| host.poll_task(cx))).await;
}

/// Returns `N` unpredictable bytes, for example for a nonce. They come from the operating system, or from the current
/// task's `Host` if it has one.
///
/// The choices of a model's `either` and `with` statements do not come from this function.
///
/// # Errors
/// Fails if the host has no source of randomness.
pub fn random_bytes<const N: usize>() -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    with(|host| host.random(&mut bytes))?;
    Ok(bytes)
}

/// Returns a uniformly random duration in `range`, or `range.start` if the range is empty.
///
/// This function is for timeouts. The choices of a model's `either` and `with` statements do not come from it.
#[must_use]
pub fn between(range: &Range<Duration>) -> Duration {
    let width = range.end.saturating_sub(range.start);
    let share = unique().map_or(0.5, |random| random as f64 / (u64::MAX as f64 + 1.0));
    range.start + width.mul_f64(share)
}

/// Returns a random 64-bit number for use as a unique id.
///
/// The choices of a model's `either` and `with` statements do not come from this function.
///
/// # Errors
/// Fails if the host has no source of randomness.
pub fn unique() -> io::Result<u64> {
    Ok(u64::from_le_bytes(random_bytes()?))
}
