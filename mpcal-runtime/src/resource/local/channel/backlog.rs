//! An output channel that a missing reader cannot block.
//!
//! A full channel holds its writer back while the reader makes progress. If the reader stalls, the channel logs a
//! warning and grows instead. At a second limit, it drops its oldest values if nothing has ever read it, and otherwise
//! holds the writer back again.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::task::AbortHandle;

use super::{Output, OutputReceiver, output};
use crate::base::error::{Abort, StepResult};
use crate::host;
use crate::resource::Shared;
use crate::resource::local::queue::{AnyQueue, QueueStaging};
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
    state: Arc<BacklogState>,
    _watchdog: Arc<Watchdog>,
}

struct BacklogState {
    queue: Arc<AnyQueue>,
    capacity: usize,
    is_stalled: Shared<bool>,
    dropped_count: AtomicU64,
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
        let (state, watchdog) = BacklogState::start(output.0.erased.clone(), name, capacity);
        let backlog = Self {
            output,
            state,
            _watchdog: watchdog,
        };
        (backlog, receiver)
    }
}

impl BacklogState {
    fn start(queue: Arc<AnyQueue>, name: String, capacity: usize) -> (Arc<Self>, Arc<Watchdog>) {
        let state = Arc::new(Self {
            queue,
            capacity: capacity.max(1),
            is_stalled: Shared::new(false),
            dropped_count: AtomicU64::new(0),
            full: Notify::new(),
        });
        let watchdog = Watchdog(host::spawn(state.clone().watch(name)));
        (state, Arc::new(watchdog))
    }

    /// Blocks `section` unless it may write a value.
    fn admit(&self, section: &mut Section) -> StepResult<()> {
        // Stage the queue before looking at it, so that a receive in between wakes the section.
        section.stage(&self.queue);

        let length = self.length();
        if length >= self.capacity {
            self.full.notify_one();
            if !*self.is_stalled.get(section) || (length >= self.limit() && self.has_reader()) {
                return Err(Abort::Retry);
            }
        } else if self.is_stalled.load() {
            *self.is_stalled.get_mut(section) = false;
        }
        Ok(())
    }

    /// Returns the number of committed values, without making a critical section depend on it.
    fn length(&self) -> usize {
        usize::try_from(self.queue.length(&mut QueueStaging::default())).unwrap_or(0)
    }

    /// Returns the number of values that a stalled channel keeps.
    fn limit(&self) -> usize {
        self.capacity.saturating_add(OVERFLOW)
    }

    /// Returns `true` if the application has received a value.
    fn has_reader(&self) -> bool {
        self.queue.taken_count() > self.dropped_count.load(Ordering::SeqCst)
    }

    /// Drops the values beyond the limit, unless the channel has a reader.
    fn trim(&self) {
        while self.length() > self.limit() && !self.has_reader() {
            // Count first, so that a writer never mistakes this receive for a reader.
            self.dropped_count.fetch_add(1, Ordering::SeqCst);
            if !self.queue.try_take(&mut *self.queue.empty_slot()) {
                self.dropped_count.fetch_sub(1, Ordering::SeqCst);
                return;
            }
        }
    }

    /// Detects a stalled reader, and bounds the channel while the stall lasts.
    async fn watch(self: Arc<Self>, name: String) {
        let limit = self.limit();
        loop {
            self.full.notified().await;
            if self.is_stalled.load() {
                self.trim();
                continue;
            }

            let version = self.queue.core().version();
            host::sleep(STALL).await;
            if self.queue.core().version() == version && self.length() >= self.capacity {
                let effect = if self.has_reader() {
                    "the process waits"
                } else {
                    "the oldest are dropped"
                };
                host::log_warning(&format!(
                    "nothing reads {name}, so {effect} once there are {limit}: receive them from the handle"
                ));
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
        self.state.admit(section)?;
        self.output.write(section, &(), value)
    }

    fn class(&self) -> Durability {
        Durability::External
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::value::Value;

    #[tokio::test]
    async fn a_slow_reader_loses_nothing() {
        let (mut backlog, receiver) = Backlog::<i64>::open("replies".to_owned(), 1);
        let state = backlog.state.clone();
        let queue = backlog.output.0.clone();
        let mut can_write = || {
            backlog
                .write(&mut Section::new(Value::Int(1)), &(), 0)
                .is_ok()
        };
        let push = |count: usize| {
            (0..)
                .take(count)
                .try_for_each(|value| queue.try_push(value))
                .unwrap()
        };
        state.is_stalled.store(true);

        push(state.limit() + 1);
        state.trim();
        assert!(
            can_write(),
            "a channel without a reader drops values instead"
        );
        assert_eq!(receiver.receive().await, 1);

        push(2);
        state.trim();
        assert!(!can_write());
        assert_eq!(receiver.receive().await, 2);
    }
}
