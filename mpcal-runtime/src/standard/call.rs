//! The resource for the mapping macro `Call`: calls to an `async` closure.
//!
//! A write stages a call. Its commit spawns a task, which waits until the step is durable, runs the closure and stores
//! the result for a later read.

use std::fmt::Display;
use std::future::{Future, pending};
use std::io;
use std::marker::PhantomData;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use futures_util::future::{BoxFuture, FutureExt};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use crate::base::error::{Abort, Error, StepResult, panic_text};
use crate::host;
use crate::resource::{Durable, Shared};
use crate::txn::cell::{Cell, CellHeader};
use crate::txn::mapping::{Durability, MappingMacro};
use crate::txn::section::Section;
use crate::txn::subscription::{Subscriber, Subscriptions};
use crate::value::{Data, Function, Set, Str, Value};
use crate::wal::{FlushBarrier, Wal};

/// Settings for a [`Service`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct CallConfig {
    /// The time after which a call's future is dropped and the model reads the status `"timeout"`. It counts from the
    /// moment at which the closure is called. Default: 10 s.
    pub timeout: Duration,
    /// The maximum number of calls that run at once. A generated node queues further calls. With a hand-bound
    /// [`Caller`], a step that would start another call waits. Default: 64.
    pub concurrency: u32,
}

impl Default for CallConfig {
    fn default() -> Self {
        Self {
            timeout: Duration::from_secs(10),
            concurrency: 64,
        }
    }
}

/// An `async` closure that archetypes call with arguments of type `A`. Clones share the closure and its concurrency
/// limit.
///
/// The closure is called **at most once** for each write, and only after the writing step is durable. A call is never
/// repeated, not even after a crash. To get at-least-once delivery, let the model call again after a failure, and make
/// the closure idempotent.
///
/// | The closure | The model reads |
/// | --- | --- |
/// | returns `Ok(v)` | `[status \|-> "ok", value \|-> v]` |
/// | returns `Err` or panics, which is logged | `[status \|-> "failed"]` |
/// | exceeds the time-out | `[status \|-> "timeout"]` |
///
/// The closure runs on the node's [`Host`](host::Host). It is deterministic in the simulator if it takes time,
/// randomness and sockets from [`host`].
///
/// # Examples
/// ```
/// use mpcal_runtime::conformance::commit;
/// use mpcal_runtime::standard::{CallConfig, Service};
/// use mpcal_runtime::value::Value;
/// use mpcal_runtime::MappingMacro;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() {
/// let service = Service::new(&CallConfig::default(), |number: i64| async move { std::io::Result::Ok(2 * number) });
/// let mut doubler = service.caller::<(), Value>();
/// commit(|section| doubler.write(section, &(), 21)).await.unwrap();
/// let result = loop {
///     match commit(|section| doubler.read(section, &())).await {
///         Ok(result) => break result,
///         Err(_) => tokio::task::yield_now().await,
///     }
/// };
/// assert_eq!(result.field("value"), Ok(&Value::Int(42)));
/// # }
/// ```
#[derive(Clone)]
pub struct Service<A>(Arc<ServiceState<A>>);

struct ServiceState<A> {
    run: Box<dyn Fn(A) -> BoxFuture<'static, Result<Value, String>> + Send + Sync>,
    config: CallConfig,
    /// The number of calls that are committed and have not ended. It includes those that wait for a permit.
    unfinished: Shared<i64>,
    permits: Semaphore,
}

impl<A: Data> Service<A> {
    /// Creates a service from the closure `run`. A concurrency of 0 is treated as 1.
    pub fn new<R, E, F>(config: &CallConfig, run: impl Fn(A) -> F + Send + Sync + 'static) -> Self
    where
        R: Data,
        E: Display,
        F: Future<Output = Result<R, E>> + Send + 'static,
    {
        let convert = |result: Result<R, E>| {
            result
                .map(|value| value.to_value())
                .map_err(|error| format!("{error:#}"))
        };
        let config = CallConfig {
            concurrency: config.concurrency.max(1),
            ..*config
        };
        Self(Arc::new(ServiceState {
            run: Box::new(move |argument| run(argument).map(convert).boxed()),
            config,
            unfinished: Shared::new(0),
            permits: Semaphore::new((config.concurrency as usize).min(Semaphore::MAX_PERMITS)),
        }))
    }

    /// Returns the resource for one process. `I` is the parameter's index type, and `O` is the type that it reads.
    #[must_use]
    pub fn caller<I: Data, O: Data>(&self) -> Caller<I, A, O> {
        Caller {
            service: self.0.clone(),
            table: CallTable::new(),
            is_queueing: false,
            outcome: PhantomData,
        }
    }

    /// Returns a resource that keeps its calls in `table`, and queues those beyond the concurrency limit.
    pub(crate) fn queueing_caller<I: Data, O: Data>(
        &self,
        table: Arc<CallTable<I>>,
    ) -> Caller<I, A, O> {
        Caller {
            service: self.0.clone(),
            table,
            is_queueing: true,
            outcome: PhantomData,
        }
    }

    /// Returns the resource for a process whose state survives a crash, and which may therefore wait for a call that
    /// the crash has ended. The resource records its calls in `wal` under `name`, and reports such a call as failed.
    ///
    /// # Errors
    /// Fails if the log holds other data under `name`.
    pub fn durable_caller<I: Data, O: Data>(
        &self,
        wal: &Wal,
        name: &str,
    ) -> io::Result<Caller<I, A, O>> {
        let caller = self.caller();
        caller.table.log_in(wal, name)?;
        Ok(caller)
    }

    /// Waits until every call that was committed so far has ended, and no other call runs.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn idle(&self) {
        let mut version = 0;
        while self.0.unfinished.load() > 0 {
            version = self.0.unfinished.changed(version).await;
        }
    }
}

impl<A> ServiceState<A> {
    /// Calls the closure, and returns the record that the model reads. `fence` is the log of a replicated node.
    async fn call(&self, argument: A, fence: Option<Wal>) -> Value {
        let free_permit = self.permits.try_acquire();
        let is_queued = free_permit.is_err();
        let _permit = match free_permit {
            Ok(permit) => permit,
            Err(_) => self
                .permits
                .acquire()
                .await
                .expect("the semaphore is never closed"),
        };

        // The step's ticket may be as old as the queue is long, and a successor may have repeated the call since.
        if let Some(wal) = fence.filter(|_| is_queued)
            && !wal.confirm().await
        {
            return pending().await;
        }

        let running = AssertUnwindSafe(async move { (self.run)(argument).await }).catch_unwind();
        let error = match host::timeout(self.config.timeout, running).await {
            Ok(Ok(Ok(value))) => return Value::record([status("ok"), ("value", value)]),
            Ok(Ok(Err(error))) => error,
            Ok(Err(panic)) => format!("panic: {}", panic_text(&*panic)),
            Err(_) => {
                tracing::warn!(timeout = ?self.config.timeout, "a call timed out");
                return Value::record([status("timeout")]);
            }
        };
        tracing::warn!(%error, "a call failed");
        Value::record([status("failed")])
    }
}

fn status(name: &'static str) -> (&'static str, Value) {
    ("status", Value::Str(Str::literal(name)))
}

/// The entry of a call that has no result yet. A result is always a record.
const RUNNING: Value = Value::Bool(false);

/// The resource through which one process calls a [`Service`]. A write starts a call, and a read waits for its result.
///
/// The process has at most one call at each index. A write discards the result of the previous call at that index,
/// but does not cancel that call.
pub struct Caller<I: Data, A, O> {
    service: Arc<ServiceState<A>>,
    table: Arc<CallTable<I>>,
    /// `true` if a write waits for the concurrency limit only when it replaces an unfinished call.
    is_queueing: bool,
    outcome: PhantomData<fn() -> O>,
}

/// The calls that one process has on one variable. Its commit starts the staged calls.
pub(crate) struct CallTable<I: Data> {
    header: Arc<CellHeader>,
    /// For each index with an unread call, the call's number and its result or [`RUNNING`].
    calls: Shared<Function<I, (i64, Value)>>,
    /// The number of the next call. It tells a call from an earlier one at the same index.
    next_number: AtomicI64,
    /// The indices whose results have not been read, if they must survive a crash. The log has a set for each
    /// parameter, and the table uses their union.
    awaited: Mutex<Vec<Durable<Set<I>>>>,
    subscriptions: Subscriptions<I>,
    /// The lock under which a call stores its result. That may wait for a step, and should occupy only one thread.
    finishing: Arc<tokio::sync::Mutex<()>>,
}

struct StagedCall<I> {
    index: I,
    number: i64,
    result: BoxFuture<'static, Value>,
    /// The service's count of unfinished calls.
    unfinished: Shared<i64>,
    /// The log of a replicated node, whose end cancels the call.
    fence: Option<Wal>,
}

pub(crate) struct CallStaging<I> {
    calls: Vec<StagedCall<I>>,
    barrier: FlushBarrier,
}

impl<I> Default for CallStaging<I> {
    fn default() -> Self {
        Self {
            calls: Vec::new(),
            barrier: FlushBarrier::default(),
        }
    }
}

impl<I: Data> Cell for CallTable<I> {
    type Staged = CallStaging<I>;

    fn core(&self) -> &Arc<CellHeader> {
        &self.header
    }

    fn depends(&self, staged: &mut Self::Staged, barrier: &FlushBarrier) {
        staged.barrier.clone_from(barrier);
    }

    fn commit(&self, _: &mut Self::Staged) {}

    fn committed(&self, staged: &mut Self::Staged) {
        for StagedCall {
            index,
            number,
            result,
            unfinished,
            fence,
        } in staged.calls.drain(..)
        {
            let calls = self.calls.clone();
            let subscriptions = self.subscriptions.clone();
            let barrier = staged.barrier.clone();
            let finishing = self.finishing.clone();
            host::spawn(async move {
                let call = async {
                    barrier.flushed().await;
                    result.await
                };
                let result = match fence {
                    None => call.await,
                    Some(wal) => tokio::select! {
                        biased;
                        () = wal.stopped() => return,
                        result = call => result,
                    },
                };

                let finish = async move {
                    let _turn = finishing.lock().await;
                    let finished = index.clone();
                    calls.update(move |calls| {
                        calls.get(&index).filter(|(latest, _)| *latest == number)?;
                        let mut calls = calls.clone();
                        calls.insert(index.clone(), (number, result.clone()));
                        Some(calls)
                    });
                    subscriptions.wake(&finished);
                    unfinished.update(|count| Some(count - 1));
                };
                host::beside_steps(finish).await;
            });
        }
    }
}

impl<I: Data> CallTable<I> {
    pub(crate) fn new() -> Arc<Self> {
        Arc::new(Self {
            header: CellHeader::new(),
            calls: Shared::new(Function::new()),
            next_number: AtomicI64::new(0),
            awaited: Mutex::default(),
            subscriptions: Subscriptions::new(),
            finishing: Arc::default(),
        })
    }

    /// Records the awaited calls in `wal` under `name`, and recovers those that are stored there.
    pub(crate) fn log_in(&self, wal: &Wal, name: &str) -> io::Result<()> {
        self.awaited
            .lock()
            .push(Durable::new(wal, name, Set::new())?);
        Ok(())
    }

    /// Records durably whether a result is awaited at `index`. Returns `true` if one was awaited before.
    fn set_awaited(&self, section: &mut Section, index: &I, is_awaited: bool) -> StepResult<bool> {
        let mut was_awaited = false;
        for awaited in self.awaited.lock().iter_mut() {
            let mut indices = awaited.read(section, &())?;
            let is_stored = indices.contains(index);
            was_awaited |= is_stored;

            match (is_stored, is_awaited) {
                (false, true) => indices.insert(index.clone()),
                (true, false) => indices.remove(index),
                (false, false) | (true, true) => continue,
            }
            awaited.write(section, &(), indices)?;
        }
        Ok(was_awaited)
    }
}

impl<I: Data, A: Data, O: Data> MappingMacro for Caller<I, A, O> {
    type Index = I;
    type Read = O;
    type Write = A;

    fn read(&mut self, section: &mut Section, index: &I) -> StepResult<O> {
        if section
            .staged(&self.table)
            .is_some_and(|staged| staged.calls.iter().any(|call| call.index == *index))
        {
            let message = "cannot read the result of a call in the step that starts it: put a label before the read";
            return Err(Error::Resource(message.to_owned()).into());
        }
        let result = match self
            .table
            .calls
            .get(section)
            .get(index)
            .map(|(_, result)| result.clone())
        {
            Some(result) if result == RUNNING => return Err(Abort::Retry),
            Some(result) => {
                self.table.calls.get_mut(section).remove(index);
                self.table.set_awaited(section, index, false)?;
                result
            }
            // The log has a call that this run did not start, so a crash has ended it.
            None if self.table.set_awaited(section, index, false)? => {
                Value::record([status("failed")])
            }
            None => return Err(Abort::Retry),
        };
        O::from_value(&result).map_err(|error| {
            let message = format!(
                "a call returned {result}, which the model's type cannot hold ({error}): \
                 return a value like those in the `Results` of the mapping macro `Call`"
            );
            Error::Resource(message).into()
        })
    }

    fn is_pending(&self, subscriber: &mut Subscriber, index: &I) -> bool {
        self.table.subscriptions.add(index, subscriber);
        let is_running = self
            .table
            .calls
            .inspect(|calls| calls.get(index).map(|(_, result)| *result == RUNNING));

        // A call that only the log knows has been ended by a crash, and so has a result.
        is_running.unwrap_or_else(|| {
            let awaited = self.table.awaited.lock();
            !awaited.iter().any(|indices| indices.load().contains(index))
        })
    }

    fn write(&mut self, section: &mut Section, index: &I, argument: A) -> StepResult<()> {
        let ServiceState {
            unfinished, config, ..
        } = &*self.service;

        // The model's state bounds the calls that a process awaits, but nothing bounds those that it abandons.
        let abandons = self
            .table
            .calls
            .get(section)
            .get(index)
            .is_some_and(|(_, result)| *result == RUNNING);
        let is_limited = abandons || !self.is_queueing;
        // Only a step's first call waits for room. A step with more calls than the limit could otherwise never commit.
        let is_first = unfinished.change(section).is_none();
        if is_limited && is_first && *unfinished.get(section) >= i64::from(config.concurrency) {
            return Err(Abort::Retry);
        }
        *unfinished.get_mut(section) += 1;

        let number = self.table.next_number.fetch_add(1, Ordering::Relaxed);
        let service = self.service.clone();
        let fence = section.fence.clone();
        let result = async move { service.call(argument, fence).await }.boxed();
        let call = StagedCall {
            index: index.clone(),
            number,
            result,
            unfinished: unfinished.clone(),
            fence: section.fence.clone(),
        };

        self.table
            .calls
            .get_mut(section)
            .insert(index.clone(), (number, RUNNING));
        section.stage(&self.table).calls.push(call);
        self.table.set_awaited(section, index, true).map(drop)
    }

    fn class(&self) -> Durability {
        Durability::External
    }
}
