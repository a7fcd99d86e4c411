//! The limit on the writes that one server has submitted to the leader, which keeps an overloaded cluster useful.
//!
//! A submitted write cannot be taken back, so a long queue at the leader makes every write time out and still costs the
//! work. The excess therefore waits here, where refusing it is safe. Like TCP's congestion window, the limit grows while
//! writes are quick, and shrinks when they are slow. The queue absorbs a burst. If it does not drain in time, later
//! writes wait only briefly.

use std::time::Duration;

use mpcal_runtime::host;
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore};
use tokio::time::Instant;

use super::error::{EtcdError, TOO_MANY_REQUESTS};
use crate::handle::Handle;

/// The smallest window, in units.
const MIN_SIZE: u32 = 8;
const INITIAL_SIZE: u32 = 64;
const MAX_SIZE: u32 = 1024;
/// A write takes one unit, and another for each multiple of this size.
const UNIT_BYTES: i64 = 64 << 10;
/// The time from which a write counts as slow, unless the disks or links are always slow.
const TARGET_LATENCY: Duration = Duration::from_secs(1);
/// The longest wait for the window.
const BURST_WAIT: Duration = Duration::from_secs(2);
/// The longest wait while the server is overloaded.
const OVERLOAD_WAIT: Duration = Duration::from_millis(100);
/// The time after a wait in vain for which the server counts as overloaded.
const OVERLOAD_TIME: Duration = Duration::from_secs(1);

/// One server's window.
pub(super) struct WriteWindow {
    free_units: Semaphore,
    state: Mutex<State>,
    has_abandoned: Notify,
}

struct State {
    size: u32,
    /// The shortest time that a write has taken.
    base_latency: Duration,
    /// The end of the last wait in vain.
    shed_at: Option<Instant>,
    /// The units of the writes that ended without an outcome, and may still be in the leader's queue.
    abandoned_units: u32,
}

/// A write's place in the queue, and then in the window. Dropping it abandons the write.
pub(super) struct Place<'w> {
    window: &'w WriteWindow,
    units: u32,
    has_waited: bool,
    stage: Stage,
    /// The start of the stage.
    since: Instant,
}

enum Stage {
    Queued,
    Submitted,
    Completed,
}

impl WriteWindow {
    pub(super) fn new() -> Self {
        Self {
            free_units: Semaphore::new(INITIAL_SIZE as usize),
            state: Mutex::new(State {
                size: INITIAL_SIZE,
                base_latency: TARGET_LATENCY,
                shed_at: None,
                abandoned_units: 0,
            }),
            has_abandoned: Notify::new(),
        }
    }

    /// Waits until a write of `size` bytes may be submitted.
    pub(super) async fn enter(&self, size: i64) -> Result<Place<'_>, EtcdError> {
        let units = (1 + size / UNIT_BYTES).clamp(1, MIN_SIZE.into()) as u32;
        let mut permit = self.free_units.try_acquire_many(units).ok();
        let mut place = Place {
            window: self,
            units,
            has_waited: permit.is_none(),
            stage: Stage::Queued,
            since: host::now(),
        };

        if place.has_waited {
            let shed_at = self.state.lock().shed_at;
            let is_overloaded = shed_at.is_some_and(|at| place.since < at + OVERLOAD_TIME);
            let limit = if is_overloaded {
                OVERLOAD_WAIT
            } else {
                BURST_WAIT
            };
            let wait = Box::pin(host::timeout(limit, self.free_units.acquire_many(units)));
            permit = wait.await.ok().and_then(Result::ok);
        }

        permit.ok_or(TOO_MANY_REQUESTS)?.forget();
        place.stage = Stage::Submitted;
        place.since = host::now();
        Ok(place)
    }

    /// Frees the units of abandoned writes once a later request has passed through the leader's queue. Freeing them at
    /// once would let impatient clients fill that queue. Never returns.
    pub(super) async fn reclaim(&self, server: &Handle) {
        loop {
            self.has_abandoned.notified().await;
            let units = std::mem::take(&mut self.state.lock().abandoned_units);
            let _ = server.read_barrier().await;
            self.free_units.add_permits(units as usize);
        }
    }
}

impl Place<'_> {
    /// Records that the write has an outcome.
    pub(super) fn complete(mut self) {
        self.stage = Stage::Completed;
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        let now = host::now();
        let elapsed = now.saturating_duration_since(self.since);
        let mut state = self.window.state.lock();
        if matches!(self.stage, Stage::Completed) {
            state.base_latency = state.base_latency.min(elapsed);
        }
        let target = TARGET_LATENCY.max(4 * state.base_latency);

        // A window that is mostly empty is not the cause of a delay.
        let is_busy = self.window.free_units.available_permits() <= state.size as usize / 2;
        let shrinkage = if is_busy {
            self.units.min(state.size - MIN_SIZE)
        } else {
            0
        };

        match self.stage {
            // A caller whose own deadline ends the wait also shows that the queue is too long.
            Stage::Queued if elapsed >= OVERLOAD_WAIT => state.shed_at = Some(now),
            Stage::Queued => {}
            Stage::Submitted => {
                state.size -= shrinkage;
                state.abandoned_units += self.units - shrinkage;
                self.window.has_abandoned.notify_one();
            }
            Stage::Completed if elapsed >= target => {
                state.size -= shrinkage;
                self.window
                    .free_units
                    .add_permits((self.units - shrinkage) as usize);
            }
            Stage::Completed => {
                // The window can double before the effect shows, so it stops growing at half of the target.
                let grows = self.has_waited && elapsed < target / 2 && state.size < MAX_SIZE;
                let growth = u32::from(grows);
                state.size += growth;
                self.window
                    .free_units
                    .add_permits((self.units + growth) as usize);
            }
        }
    }
}
