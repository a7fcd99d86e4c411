//! The lock around the user's state. A task that waits to read does not occupy a thread.

use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::host;
use parking_lot::{MappedRwLockReadGuard, RwLock, RwLockReadGuard};
use tokio::sync::Notify;

use crate::error::{Error, Result};
use crate::parts::signal;
use crate::pool::in_place;

/// The longest time for which the writer lets readers go first. A reader's future may never be polled again.
const MAX_READER_TURN: Duration = Duration::from_millis(10);
/// The longest time for which a synchronous reader holds up its worker's other tasks.
const MAX_WORKER_WAIT: Duration = Duration::from_millis(1);

pub(crate) struct StateLock<S> {
    /// The state, or `None` while it is closed.
    state: RwLock<Option<S>>,
    released: Notify,
    pub readers: Arc<WaitingReaders>,
}

impl<S> StateLock<S> {
    pub(crate) fn closed() -> Arc<Self> {
        Arc::new(Self {
            state: RwLock::new(None),
            released: Notify::new(),
            readers: Arc::default(),
        })
    }

    /// Calls `query` once the state is open and has no writer.
    pub(crate) async fn read<R>(&self, query: impl FnOnce(&S) -> R) -> R {
        let mut registration = None;
        loop {
            let released = self.released.notified();
            if let Some(Some(state)) = self.state.try_read().as_deref() {
                return in_place::run(|| query(state));
            }

            registration.get_or_insert_with(|| self.readers.register());
            released.await;
        }
    }

    /// Blocks until the state has no writer. Fails if it is closed.
    pub(crate) fn read_blocking(&self) -> Result<MappedRwLockReadGuard<'_, S>> {
        let state = self.state.try_read_for(MAX_WORKER_WAIT);
        let state = state.unwrap_or_else(|| in_place::run(|| self.state.read()));
        RwLockReadGuard::try_map(state, Option::as_ref).map_err(|_| closed())
    }

    /// Blocks until the state has no readers, and calls `change`. Fails if the state is closed.
    pub(crate) fn write<R>(&self, change: impl FnOnce(&mut S) -> Result<R>) -> Result<R> {
        let result = self.state.write().as_mut().map(change);
        self.released.notify_waiters();
        result.ok_or_else(closed)?
    }

    /// Replaces the state. The former one is dropped outside the lock, because that can take long.
    pub(crate) fn replace(&self, state: Option<S>) {
        let former = std::mem::replace(&mut *self.state.write(), state);
        self.released.notify_waiters();
        drop(former);
    }
}

fn closed() -> Error {
    Error::failed("the store is closed while it is restored from a checkpoint: try again later")
}

/// The number of tasks that wait to read.
#[derive(Default)]
pub(crate) struct WaitingReaders(signal::Sender<usize>);

impl WaitingReaders {
    /// Gives the waiting readers a turn, which a writer with a backlog would otherwise starve.
    pub(crate) async fn let_pass(&self) {
        if *self.0.borrow() > 0 {
            let mut count = self.0.subscribe();
            let _ = host::timeout(MAX_READER_TURN, count.wait_for(|count| *count == 0)).await;
        }
    }

    fn register(&self) -> Registration<'_> {
        self.0.send_if_modified(|count| {
            *count += 1;
            false
        });
        Registration(self)
    }
}

struct Registration<'r>(&'r WaitingReaders);

impl Drop for Registration<'_> {
    fn drop(&mut self) {
        let WaitingReaders(count) = self.0;
        count.send_if_modified(|count| {
            *count -= 1;
            *count == 0
        });
    }
}
