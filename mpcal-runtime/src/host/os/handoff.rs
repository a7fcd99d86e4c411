//! Direct hand-off from archetypes to their *I/O tasks*: connections and the dispatchers of replies.
//!
//! When a task wakes two others, tokio wakes another worker. That costs more than a step, and moves the queues between
//! the cores' caches. An I/O task that an archetype wakes therefore goes to the thread's *run list*, and the archetype's
//! task polls it at the end of its own poll. Each I/O task also has a tokio task, which owns it and takes every other
//! wake-up.
//!
//! Only I/O tasks are handed off, because the work of their polls is bounded. A step may block, so the watchdog returns a
//! run list to tokio if the poll does not end within a few milliseconds.

use std::cell::Cell;
use std::collections::VecDeque;
use std::future::{Future, poll_fn};
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::pin::Pin;
use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::{Arc, Weak};
use std::task::{Context, Poll, Waker};

use futures_util::FutureExt;
use futures_util::task::{ArcWake, AtomicWaker, waker_ref};
use parking_lot::Mutex;
use tokio::runtime::{self, Handle, RuntimeFlavor};
use tokio::sync::oneshot;

use super::watchdog;
use crate::host::{self, Boxed};

/// The greatest number of I/O tasks that follow one poll of an archetype. More are worth waking another worker.
const MAX_HANDOFFS: usize = 8;

/// The number of polls for which an archetype hands nothing off after a stall. It then behaves like a plain tokio
/// task, so a step that waits for an I/O task in `block_in_place` need not wait for the watchdog too.
const POLLS_AFTER_STALL: u32 = 256;

/// The bit of an I/O task's state that is set from a wake-up until the next poll starts.
const WOKEN: u8 = 1;
/// The bit of an I/O task's state that is set during a poll.
const RUNNING: u8 = 2;

/// The run lists of all threads, for the watchdog.
static RUN_LISTS: Mutex<Vec<Weak<Mutex<RunList>>>> = Mutex::new(Vec::new());

thread_local! {
    static RUN_LIST: Arc<Mutex<RunList>> = RunList::register();

    /// The state of the archetype's poll that this thread is running, if any.
    static SCOPE: Cell<Option<Scope>> = const { Cell::new(None) };
}

#[derive(Clone, Copy)]
struct Scope {
    /// The runtime whose I/O tasks are handed off, if any. A task of another runtime would register its timers here.
    runtime: Option<runtime::Id>,
    /// `true` if the archetype wants another poll directly after the I/O tasks.
    is_repeated: bool,
    /// The address that identifies the waker of the archetype's task.
    waker_address: usize,
}

/// Returns the current runtime, unless it is a current-thread runtime or runs a simulation.
fn parallel_runtime() -> Option<runtime::Id> {
    let runtime = Handle::try_current().ok()?;
    let is_parallel = host::is_os() && runtime.runtime_flavor() == RuntimeFlavor::MultiThread;
    (is_parallel && watchdog::is_available()).then(|| runtime.id())
}

/// Wraps the future of an archetype that is about to be spawned, so that its task polls the I/O tasks that it wakes.
pub(crate) fn archetype<T: 'static>(mut future: Boxed<T>) -> Boxed<T> {
    let Some(runtime) = parallel_runtime() else {
        return future;
    };

    let mut plain_poll_count = 0_u32;
    Box::pin(poll_fn(move |cx| {
        let scope = Scope {
            runtime: (plain_poll_count == 0).then_some(runtime),
            is_repeated: false,
            waker_address: cx.waker().data().addr(),
        };
        plain_poll_count = plain_poll_count.saturating_sub(1);
        let guard = ScopeGuard(SCOPE.replace(Some(scope)));

        let mut polled = future.as_mut().poll(cx);
        run_io_tasks();
        if polled.is_pending() && SCOPE.get().is_some_and(|scope| scope.is_repeated) {
            polled = future.as_mut().poll(cx);
            run_io_tasks();
        }

        if RUN_LIST.with(|list| list.lock().has_stalled) {
            plain_poll_count = POLLS_AFTER_STALL;
        }
        drop(guard);
        polled
    }))
}

/// Wraps the future of an I/O task that is about to be spawned, so that it can be handed off. The future must not block.
pub(crate) fn io_task(future: Boxed<()>) -> Boxed<()> {
    let Some(runtime) = parallel_runtime() else {
        return future;
    };

    // A panic must reach the I/O task's own task, and not the archetype that polls it.
    let (sender, mut receiver) = oneshot::channel();
    let caught = AssertUnwindSafe(future).catch_unwind();
    let owner = Owner(Arc::new(IoTask {
        future: Mutex::new(Some(Box::pin(caught.map(|end| drop(sender.send(end)))))),
        state: AtomicU8::new(WOKEN),
        task: AtomicWaker::new(),
        runtime,
    }));

    Box::pin(poll_fn(move |cx| {
        owner.poll(cx);
        Pin::new(&mut receiver).poll(cx).map(|end| {
            let end = end.expect("the future is dropped only after its end, or with its owner");
            end.unwrap_or_else(|panic| resume_unwind(panic));
        })
    }))
}

/// Returns `true` during the poll of an [`archetype`] that hands off its I/O tasks.
pub(crate) fn is_active() -> bool {
    SCOPE.get().is_some_and(|scope| scope.runtime.is_some())
}

/// Lets the I/O tasks on this thread's run list go first. This happens at most once in a poll of the archetype's task.
pub(crate) async fn yield_to_io_tasks() {
    let mut has_yielded = false;
    poll_fn(|cx| {
        // A driver that a step runs with `block_on` has another waker, and `archetype` would never poll it again.
        let is_own = |scope: &Scope| scope.waker_address == cx.waker().data().addr();
        let scope = SCOPE.get().filter(is_own);
        let Some(mut scope) = scope.filter(|scope| !scope.is_repeated && !has_yielded) else {
            return Poll::Ready(());
        };

        (scope.is_repeated, has_yielded) = (true, true);
        SCOPE.set(Some(scope));
        Poll::Pending
    })
    .await;
}

/// Leaves the I/O tasks on this thread's run list to tokio, so that they can run beside an archetype that stays busy.
pub(crate) fn return_to_tokio() {
    if SCOPE.get().is_some() {
        while let Some(io_task) = next_io_task() {
            io_task.task.wake();
        }
    }
}

/// Registers a waker that is woken when the archetype's current poll ends, or by the watchdog if that poll stalls.
/// Replaces an earlier waker.
pub(crate) fn after_poll(waker: impl FnOnce() -> Waker) {
    if is_active() {
        let replaced = RUN_LIST.with(|list| list.lock().after_poll.replace(waker()));
        drop(replaced);
        watchdog::arm();
    }
}

/// Empties each run list whose thread has been in one poll since the last call. Returns `true` if any list is in use.
pub(super) fn check() -> bool {
    let mut is_any_used = false;
    let (mut io_tasks, mut wakers) = (Vec::new(), Vec::new());
    RUN_LISTS.lock().retain(|list| {
        let Some(list) = list.upgrade() else {
            return false;
        };

        let list = &mut *list.lock();
        if !list.io_tasks.is_empty() || list.after_poll.is_some() {
            is_any_used = true;
            if std::mem::replace(&mut list.is_seen, true) {
                list.has_stalled = true;
                io_tasks.extend(list.io_tasks.drain(..));
                wakers.extend(list.after_poll.clone());
            }
        }
        true
    });

    io_tasks.iter().for_each(|io_task| io_task.task.wake());
    wakers.into_iter().for_each(Waker::wake);
    is_any_used
}

fn next_io_task() -> Option<Arc<IoTask>> {
    RUN_LIST.with(|list| list.lock().io_tasks.pop_front())
}

fn run_io_tasks() {
    for io_task in std::iter::from_fn(next_io_task).take(MAX_HANDOFFS) {
        io_task.poll();
    }
}

/// The work that waits for the end of a thread's current poll.
#[derive(Default)]
struct RunList {
    io_tasks: VecDeque<Arc<IoTask>>,
    after_poll: Option<Waker>,
    /// `true` if the watchdog has seen work here during the current poll.
    is_seen: bool,
    /// `true` if the watchdog has found a stall during the current poll.
    has_stalled: bool,
}

impl RunList {
    fn register() -> Arc<Mutex<Self>> {
        let list = Arc::default();
        RUN_LISTS.lock().push(Arc::downgrade(&list));
        list
    }
}

/// A guard that ends an archetype's poll, even after a panic. It returns the remaining I/O tasks to tokio.
struct ScopeGuard(Option<Scope>);

impl Drop for ScopeGuard {
    fn drop(&mut self) {
        return_to_tokio();
        SCOPE.set(self.0);

        let waker = RUN_LIST.with(|list| {
            let mut list = list.lock();
            (list.is_seen, list.has_stalled) = (false, false);
            list.after_poll.take()
        });
        waker.into_iter().for_each(Waker::wake);
    }
}

struct IoTask {
    /// The future, until it ends or its owner is dropped.
    future: Mutex<Option<Boxed<()>>>,
    /// The bits [`WOKEN`] and [`RUNNING`]. The thread that leaves only `WOKEN` set must schedule another poll.
    state: AtomicU8,
    /// The waker of the I/O task's own tokio task.
    task: AtomicWaker,
    runtime: runtime::Id,
}

impl IoTask {
    /// Polls the future if it has been woken and no other thread is polling it.
    fn poll(self: &Arc<Self>) {
        let state = &self.state;
        let claim = state.compare_exchange(WOKEN, RUNNING, Ordering::AcqRel, Ordering::Acquire);
        if claim.is_err() {
            return;
        }

        let waker = waker_ref(self);
        let mut cx = Context::from_waker(&waker);
        self.future
            .lock()
            .take_if(|future| future.as_mut().poll(&mut cx).is_ready());

        // An I/O task may wake itself in order to yield, so it does not return to the run list.
        if state.fetch_and(!RUNNING, Ordering::AcqRel) & WOKEN != 0 {
            self.task.wake();
        }
    }
}

impl ArcWake for IoTask {
    fn wake_by_ref(io_task: &Arc<Self>) {
        if io_task.state.fetch_or(WOKEN, Ordering::AcqRel) != 0 {
            return;
        }

        if SCOPE.get().and_then(|scope| scope.runtime) == Some(io_task.runtime) {
            RUN_LIST.with(|list| list.lock().io_tasks.push_back(io_task.clone()));
            watchdog::arm();
        } else {
            io_task.task.wake();
        }
    }
}

/// The reference that an I/O task's own task holds. Dropping it cancels the I/O task.
struct Owner(Arc<IoTask>);

impl Owner {
    fn poll(&self, cx: &Context<'_>) {
        // Register before looking at the state, so that no wake-up is lost.
        self.0.task.register(cx.waker());
        self.0.poll();
    }
}

impl Drop for Owner {
    fn drop(&mut self) {
        // The caller that joins a cancelled task expects its resources to be released, so this waits for a running poll.
        let future = self.0.future.lock().take();
        drop(future);
    }
}

#[cfg(test)]
mod tests;
