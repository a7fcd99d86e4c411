//! The resource for the mapping macro `Call`: calls to an `async` closure.
//!
//! A write stages a call. Its commit spawns a task, which waits until the step is durable, runs the closure and stores
//! the result for a later read.

use std::fmt::Display;
use std::future::Future;
use std::io;
use std::marker::PhantomData;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{BoxFuture, FutureExt};
use tokio::sync::Semaphore;

use crate::base::error::{panic_text, Abort, Error, StepResult};
use crate::host;
use crate::resource::{Durable, Shared};
use crate::txn::cell::{Cell, CellHeader};
use crate::txn::mapping::{Durability, MappingMacro};
use crate::txn::section::Section;
use crate::value::{Data, Function, Set, Str, Value};
use crate::wal::{FlushBarrier, Wal};

/// Settings for a [`Service`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct CallConfig {
    /// The time after which a call's future is dropped and the model reads the status `"timeout"`. It counts from the
    /// moment at which the closure is called. Default: 10 s.
    pub timeout: Duration,
    /// The maximum number of calls that run at once. A step that would start another call waits. Default: 64.
    pub concurrency: u32,
}

impl Default for CallConfig {
    fn default() -> Self {
        Self { timeout: Duration::from_secs(10), concurrency: 64 }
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
    /// The number of calls that are committed and have not ended. It holds back writes, and exceeds the concurrency
    /// limit only if one step starts several calls.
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
        let convert = |result: Result<R, E>| result.map(|value| value.to_value()).map_err(|error| format!("{error:#}"));
        let config = CallConfig { concurrency: config.concurrency.max(1), ..*config };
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
        let cell = CallCell { header: CellHeader::new(), service: self.0.clone(), calls: Shared::new(Function::new()) };
        Caller { cell: Arc::new(cell), last_number: 0, awaited: None, outcome: PhantomData }
    }

    /// Returns the resource for a process whose state survives a crash, and which may therefore wait for a call that
    /// the crash has ended. The resource records its calls in `wal` under `name`, and reports such a call as failed.
    ///
    /// # Errors
    /// Fails if the log holds other data under `name`.
    pub fn durable_caller<I: Data, O: Data>(&self, wal: &Wal, name: &str) -> io::Result<Caller<I, A, O>> {
        Ok(Caller { awaited: Some(Durable::new(wal, name, Set::new())?), ..self.caller() })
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
    /// Calls the closure, and returns the record that the model reads.
    async fn call(&self, argument: A) -> Value {
        let _permit = self.permits.acquire().await.expect("the semaphore is never closed");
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
    cell: Arc<CallCell<I, A>>,
    /// The number of the last staged call. It tells a call from an earlier one at the same index.
    last_number: i64,
    /// The indices whose results have not been read, if they must survive a crash.
    awaited: Option<Durable<Set<I>>>,
    outcome: PhantomData<fn() -> O>,
}

/// The cell whose commit starts the staged calls.
struct CallCell<I: Data, A> {
    header: Arc<CellHeader>,
    service: Arc<ServiceState<A>>,
    /// For each index with an unread call, the call's number and its result or [`RUNNING`].
    calls: Shared<Function<I, (i64, Value)>>,
}

struct CallStaging<I, A> {
    /// The index, number and argument of each call.
    calls: Vec<(I, i64, A)>,
    barrier: FlushBarrier,
}

impl<I, A> Default for CallStaging<I, A> {
    fn default() -> Self {
        Self { calls: Vec::new(), barrier: FlushBarrier::default() }
    }
}

impl<I: Data, A: Data> Cell for CallCell<I, A> {
    type Staged = CallStaging<I, A>;

    fn core(&self) -> &Arc<CellHeader> {
        &self.header
    }

    fn depends(&self, staged: &mut Self::Staged, barrier: &FlushBarrier) {
        staged.barrier.clone_from(barrier);
    }

    fn commit(&self, _: &mut Self::Staged) {}

    fn committed(&self, staged: &mut Self::Staged) {
        for (index, number, argument) in staged.calls.drain(..) {
            let (service, calls, barrier) = (self.service.clone(), self.calls.clone(), staged.barrier.clone());
            host::spawn(async move {
                barrier.flushed().await;
                let result = service.call(argument).await;
                calls.update(move |calls| {
                    calls.get(&index).filter(|(latest, _)| *latest == number)?;
                    let mut calls = calls.clone();
                    calls.insert(index.clone(), (number, result.clone()));
                    Some(calls)
                });
                service.unfinished.update(|count| Some(count - 1));
            });
        }
    }
}

impl<I: Data, A: Data, O: Data> Caller<I, A, O> {
    /// Records durably whether a result is awaited at `index`. Returns `true` if one was awaited before.
    fn set_awaited(&mut self, section: &mut Section, index: &I, is_awaited: bool) -> StepResult<bool> {
        let Some(awaited) = &mut self.awaited else { return Ok(false) };
        let mut indices = awaited.read(section, &())?;
        let was_awaited = indices.contains(index);
        match (was_awaited, is_awaited) {
            (false, true) => indices.insert(index.clone()),
            (true, false) => indices.remove(index),
            (false, false) | (true, true) => return Ok(was_awaited),
        }
        awaited.write(section, &(), indices).map(|()| was_awaited)
    }
}

impl<I: Data, A: Data, O: Data> MappingMacro for Caller<I, A, O> {
    type Index = I;
    type Read = O;
    type Write = A;

    fn read(&mut self, section: &mut Section, index: &I) -> StepResult<O> {
        if section.staged(&self.cell).is_some_and(|staged| staged.calls.iter().any(|(at, ..)| at == index)) {
            let message = "cannot read the result of a call in the step that starts it: put a label before the read";
            return Err(Error::Resource(message.to_owned()).into());
        }
        let result = match self.cell.calls.get(section).get(index).map(|(_, result)| result.clone()) {
            Some(result) if result == RUNNING => return Err(Abort::Retry),
            Some(result) => {
                self.cell.calls.get_mut(section).remove(index);
                self.set_awaited(section, index, false)?;
                result
            }
            // The log has a call that this run did not start, so a crash has ended it.
            None if self.set_awaited(section, index, false)? => Value::record([status("failed")]),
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

    fn write(&mut self, section: &mut Section, index: &I, argument: A) -> StepResult<()> {
        let ServiceState { unfinished, config, .. } = &*self.cell.service;
        // Only a step's first call waits for room. A step with more calls than the limit could otherwise never commit.
        if unfinished.change(section).is_none() && *unfinished.get(section) >= i64::from(config.concurrency) {
            return Err(Abort::Retry);
        }
        *unfinished.get_mut(section) += 1;
        self.last_number += 1;
        self.cell.calls.get_mut(section).insert(index.clone(), (self.last_number, RUNNING));
        section.stage(&self.cell).calls.push((index.clone(), self.last_number, argument));
        self.set_awaited(section, index, true).map(drop)
    }

    fn class(&self) -> Durability {
        Durability::External
    }
}
