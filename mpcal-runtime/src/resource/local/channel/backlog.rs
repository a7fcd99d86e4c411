//! An output channel that a missing reader cannot block.
//!
//! A full channel holds its writer back while the reader makes progress. If the reader stalls, the channel logs a
//! warning and grows instead, and beyond a second limit it drops its oldest values.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Notify;
use tokio::task::AbortHandle;

use super::{output, Output, OutputReceiver};
use crate::base::error::{Abort, StepResult};
use crate::host;
use crate::resource::local::queue::{Queue, QueueStaging};
use crate::resource::Shared;
use crate::txn::cell::Cell;
use crate::txn::mapping::{Durability, MappingMacro};
use crate::txn::section::Section;
use crate::value::Data;

/// The time for which a full channel waits for its reader.
const STALL: Duration = Duration::from_secs(1);

/// The number of values that a stalled channel keeps beyond its capacity.
const OVERFLOW: usize = 1 << 16;

/// The writing end of the channel. Clones share the channel.
#[derive(Clone)]
pub(crate) struct Backlog<T: Data> {
    output: Output<T>,
    state: Arc<BacklogState<T>>,
    _watchdog: Arc<Watchdog>,
}

struct BacklogState<T> {
    queue: Arc<Queue<T>>,
    capacity: usize,
    is_stalled: Shared<bool>,
    /// Wakes the watchdog when a write finds the channel full.
    full: Notify,
}

struct Watchdog(AbortHandle);

impl Drop for Watchdog {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl<T: Data> Backlog<T> {
    /// Creates a channel, which warnings call `name`.
    pub(crate) fn open(name: String, capacity: usize) -> (Self, OutputReceiver<T>) {
        let (output, receiver) = output(isize::MAX.unsigned_abs());
        let state = Arc::new(BacklogState {
            queue: output.0.clone(),
            capacity: capacity.max(1),
            is_stalled: Shared::new(false),
            full: Notify::new(),
        });

        let watchdog = Watchdog(host::spawn(state.clone().watch(name)));
        (Self { output, state, _watchdog: Arc::new(watchdog) }, receiver)
    }
}

impl<T: Data> BacklogState<T> {
    /// Returns the number of committed values, without making a critical section depend on it.
    fn length(&self) -> usize {
        usize::try_from(self.queue.length(&mut QueueStaging::default())).unwrap_or(0)
    }

    /// Detects a stalled reader, and bounds the channel while the stall lasts.
    async fn watch(self: Arc<Self>, name: String) {
        let limit = self.capacity.saturating_add(OVERFLOW);
        loop {
            self.full.notified().await;
            if self.is_stalled.load() {
                while self.length() > limit && self.queue.try_take().is_some() {}
                continue;
            }

            let version = self.queue.core().version();
            host::sleep(STALL).await;
            if self.queue.core().version() == version && self.length() >= self.capacity {
                tracing::warn!("nothing reads {name}, so only the last {limit} are kept: receive them from the handle");
                self.is_stalled.store(true);
            }
        }
    }
}

impl<T: Data> MappingMacro for Backlog<T> {
    type Index = ();
    type Read = T;
    type Write = T;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<T> {
        self.output.read(section, &())
    }

    fn write(&mut self, section: &mut Section, (): &(), value: T) -> StepResult<()> {
        let state = &self.state;
        // Stage the queue before looking at it, so that a receive in between wakes the section.
        section.stage(&state.queue);

        if state.length() >= state.capacity {
            state.full.notify_one();
            if !*state.is_stalled.get(section) {
                return Err(Abort::Retry);
            }
        } else if state.is_stalled.load() {
            *state.is_stalled.get_mut(section) = false;
        }
        self.output.write(section, &(), value)
    }

    fn class(&self) -> Durability {
        Durability::External
    }
}
