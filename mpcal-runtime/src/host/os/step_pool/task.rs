//! Futures that the step pool polls or wakes.
//!
//! Each has an *owner*: the ordinary tokio task that awaits it. The owner gets its result or its panic, and cancels it by
//! being dropped.

use std::cell::Cell;
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use futures_util::task::{ArcWake, AtomicWaker, waker_ref};
use parking_lot::Mutex;
use tokio::runtime::{self, Handle, RuntimeFlavor};
use tokio::sync::oneshot;
use tracing::Dispatch;
use tracing::instrument::WithSubscriber;
use tracing::subscriber::NoSubscriber;

use super::{Pool, PoolGuard, os_runtime, with_worker};
use crate::host::Boxed;

/// The time for which a cancellation waits for a running poll, so that the future's resources are usually released when
/// its owner has ended. After a longer step, the pool drops the future.
const CANCELLATION_WAIT: Duration = Duration::from_millis(100);

thread_local! {
    /// The last time at which a cancellation on this thread has waited in vain.
    static WAITED_AT: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// The bit of a task's state that is set from a wake-up until the next poll starts.
const WOKEN: u8 = 1;
/// The bit that is set during a poll.
const RUNNING: u8 = 2;
/// The bit that is set while a woken process waits for its owner to submit it.
const UNSUBMITTED: u8 = 4;
/// The bit that is set once the owner has been dropped.
const CANCELLED: u8 = 8;

/// Returns a future that runs `future` on the step pool, where its polls may block.
/// Returns `future` itself if there is no pool.
pub(crate) fn process<T: Send + 'static>(future: Boxed<T>) -> Boxed<T> {
    let Some(guard) = PoolGuard::current() else {
        return future;
    };

    let (future, result) = with_result(future);
    let owner = Owner::new(future, Kind::Process(guard.0.clone()), guard.0.runtime.id());

    // The fields drop in this order, so the task cannot be submitted to a pool that has closed.
    let owned = (owner, guard);
    Box::pin(async move {
        let (owner, guard) = &owned;
        tokio::select! {
            biased;
            output = result => output,
            () = owner.submit_turns(&guard.0) => unreachable!("a process is submitted until it ends"),
        }
    })
}

/// Returns a future that runs the connection `future`. A thread of the pool that wakes it also polls it, after
/// its job. Other wake-ups, such as that for a heartbeat, go to tokio. Its polls must not block.
pub(crate) fn io_task(future: Boxed<()>) -> Boxed<()> {
    on_tokio(future, Kind::Io)
}

/// Returns a future that runs `future` on tokio. If a turn wakes it, it runs once that turn has ended, and so finds all
/// the turn's output.
pub(crate) fn after_turns(future: Boxed<()>) -> Boxed<()> {
    on_tokio(future, Kind::AfterTurns)
}

fn on_tokio(future: Boxed<()>, kind: Kind) -> Boxed<()> {
    let Some(runtime) = os_runtime() else {
        return future;
    };

    let (future, mut result) = with_result(future);
    let owner = Owner::new(future, kind, runtime.id());
    Box::pin(poll_fn(move |cx| {
        // Register before looking at the state, so that no wake-up is lost.
        owner.0.owner.register(cx.waker());
        if owner.0.poll() {
            cx.waker().wake_by_ref();
        }
        result.as_mut().poll(cx)
    }))
}

/// Splits `future` into a part that runs it, and a part that returns its result or continues its panic.
fn with_result<T: Send + 'static>(future: Boxed<T>) -> (Boxed<()>, Boxed<T>) {
    let (sender, receiver) = oneshot::channel::<std::thread::Result<T>>();
    let caught = AssertUnwindSafe(with_thread_subscriber(future)).catch_unwind();
    let result = receiver.map(|end| {
        let end = end.expect("the future is dropped only after its end, or with its owner");
        end.unwrap_or_else(|panic| resume_unwind(panic))
    });

    // The future's resources must be released before the owner learns of its end.
    let running = async move {
        let end = caught.await;
        drop(sender.send(end));
    };
    (Box::pin(running), Box::pin(result))
}

/// Gives `future` this thread's `tracing` subscriber, if the runtime runs all its tasks on this thread. A test that captures
/// its log with `set_default` would otherwise miss the events on the pool's threads.
fn with_thread_subscriber<T: 'static>(future: Boxed<T>) -> Boxed<T> {
    let subscriber = Dispatch::default();
    let is_single = Handle::current().runtime_flavor() == RuntimeFlavor::CurrentThread;
    if !is_single || subscriber.is::<NoSubscriber>() {
        return future;
    }
    Box::pin(future.with_subscriber(subscriber))
}

enum Kind {
    Process(Arc<Pool>),
    Io,
    AfterTurns,
}

pub(super) struct Task {
    /// The future, until it ends or is cancelled.
    future: Mutex<Option<Boxed<()>>>,
    /// The thread that leaves [`WOKEN`] set without [`RUNNING`] must schedule another poll.
    state: AtomicU8,
    owner: AtomicWaker,
    kind: Kind,
    /// The owner's runtime. The future would register its timers with the runtime of any other pool that polled it.
    runtime: runtime::Id,
}

impl Task {
    /// Polls the future if it has been woken and no other thread is polling it. Returns `true` if it was woken again
    /// meanwhile, in which case the caller must schedule it.
    pub(super) fn poll(self: &Arc<Self>) -> bool {
        let state = &self.state;
        let claim = state.compare_exchange(WOKEN, RUNNING, Ordering::AcqRel, Ordering::Acquire);
        if claim.is_err() {
            return false;
        }

        let waker = waker_ref(self);
        let mut cx = Context::from_waker(&waker);
        self.future
            .lock()
            .take_if(|future| future.as_mut().poll(&mut cx).is_ready());

        let before = state.fetch_and(!RUNNING, Ordering::AcqRel);
        if before & CANCELLED != 0 {
            // A panic has no task left to fail, and must not end the pool's thread.
            let future = self.future.lock().take();
            drop(catch_unwind(AssertUnwindSafe(|| drop(future))));
            return false;
        }
        before & WOKEN != 0
    }

    /// Acts on a wake-up that has waited for the end of a turn.
    pub(super) fn run_after_turn(self: &Arc<Self>) {
        // A connection may wake itself in order to yield, so its next poll is left to tokio.
        if !matches!(self.kind, Kind::Io) || self.poll() {
            self.wake_owner();
        }
    }

    pub(super) fn wake_owner(&self) {
        self.owner.wake();
    }

    fn wake_process(self: &Arc<Self>, pool: &Arc<Pool>) {
        if tokio::task::try_id().is_none() {
            return pool.submit(self.clone());
        }
        self.state.fetch_or(UNSUBMITTED, Ordering::AcqRel);
        self.owner.wake();
    }
}

impl ArcWake for Task {
    fn wake_by_ref(task: &Arc<Self>) {
        let before = task.state.fetch_or(WOKEN, Ordering::AcqRel);
        if let Kind::Process(pool) = &task.kind {
            if before == 0 {
                task.wake_process(pool);
            }
            return;
        }

        let is_deferred = with_worker(|worker| {
            let is_own = worker.runtime == task.runtime;
            if is_own && before == 0 {
                worker.output.lock().tasks.push_back(task.clone());
            }
            is_own
        });

        // Timers do not wait for a turn, even if that turn has woken the task too.
        if is_deferred != Some(true) && before & RUNNING == 0 {
            task.owner.wake();
        }
    }
}

/// The reference that a task's owner holds. Dropping it cancels the task.
struct Owner(Arc<Task>);

impl Owner {
    fn new(future: Boxed<()>, kind: Kind, runtime: runtime::Id) -> Self {
        let state = match kind {
            Kind::Process(_) => WOKEN | UNSUBMITTED,
            Kind::Io | Kind::AfterTurns => WOKEN,
        };
        Self(Arc::new(Task {
            future: Mutex::new(Some(future)),
            state: AtomicU8::new(state),
            owner: AtomicWaker::new(),
            kind,
            runtime,
        }))
    }

    /// Submits the process whenever a tokio task has woken it. Never completes.
    ///
    /// The tasks that are ready go first. They often add to the same inbox, and a turn that began now would take their
    /// messages one at a time, with a write and an fsync for each.
    async fn submit_turns(&self, pool: &Arc<Pool>) {
        let task = &self.0;
        loop {
            poll_fn(|cx| {
                task.owner.register(cx.waker());
                match task.state.load(Ordering::Acquire) & UNSUBMITTED {
                    0 => Poll::Pending,
                    _ => Poll::Ready(()),
                }
            })
            .await;

            tokio::task::yield_now().await;
            task.state.fetch_and(!UNSUBMITTED, Ordering::AcqRel);
            pool.submit(task.clone());
        }
    }
}

impl Drop for Owner {
    fn drop(&mut self) {
        self.0.state.fetch_or(CANCELLED, Ordering::AcqRel);

        // Dropping a node cancels many tasks at once, and must not wait for each of their long steps.
        let has_waited = WAITED_AT
            .get()
            .is_some_and(|at| at.elapsed() < 10 * CANCELLATION_WAIT);
        let limit = if has_waited {
            Duration::ZERO
        } else {
            CANCELLATION_WAIT
        };
        let slot = self.0.future.try_lock_for(limit);
        if slot.is_none() && !has_waited {
            WAITED_AT.set(Some(Instant::now()));
        }

        let future = slot.and_then(|mut slot| slot.take());
        drop(future);
    }
}
