//! Admission control, which keeps a client's useful throughput near its peak under overload.
//!
//! A request that a process has read cannot be recalled from the model's links. If those queues hold more work than fits
//! into a timeout, every response is *late*: it arrives after its caller has given up. The client then limits its requests
//! in flight to a *window*, and holds further calls back. It admits the call with the latest deadline first, because the
//! others would probably expire on the way.
//!
//! A limit could harm a healthy service, so it needs one of two signs. Either the latency grows with the requests in flight,
//! as in a queue, and extrapolates to more than a timeout. Or a whole series of responses has been late. The first
//! sign comes before the links fill, and the second covers a service whose latency jumps.
//!
//! A model may also wait for a held request before it answers any other, as a lock waits for its release. The limit therefore
//! ends when the responses stop.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::host;

/// The number of consecutive late responses that shows an overload, unless the window is smaller.
const LATE_SERIES: usize = 16;

/// The number of requests in flight from which their latencies are compared.
const MIN_DEPTH: u64 = 4;

/// The least factor by which a queue's latency grows when its depth doubles.
const QUEUE_GROWTH: f64 = 1.5;

/// An admitted call.
#[derive(Clone, Copy, Debug)]
pub(super) struct Admitted {
    /// The call's position in the order of admission.
    position: u64,
    /// The number of calls in flight at its admission, including itself.
    depth: u64,
}

/// The deadline and the id of a held call.
pub(super) type Rank = (Instant, u64);

/// The admission state of one client.
#[derive(Default)]
pub(super) struct Admission {
    last_admitted: u64,
    /// The latest call that was answered or withdrawn. Earlier ones do not count as in flight, because a request that
    /// another has overtaken is lost, or waits for something other than its turn.
    last_ended: u64,
    late_count: usize,
    /// The times of the recent responses among the late ones.
    late_times: VecDeque<Instant>,
    /// The depth and the latency of the response with which later ones are compared.
    sample: Option<(u64, Duration)>,
    window: Option<Window>,
    held: BTreeMap<Rank, oneshot::Sender<Admitted>>,
}

struct Window {
    size: f64,
    /// The latency that the window aims at: half the time after which callers give up.
    target: Duration,
    answered_at: Instant,
    /// The last time at which a call was held back.
    needed_at: Instant,
    /// `true` if the window rests on one comparison of latencies, which the next may refute.
    is_tentative: bool,
}

impl Window {
    fn new(size: f64, target: Duration, now: Instant) -> Self {
        Self {
            size,
            target,
            answered_at: now,
            needed_at: now,
            is_tentative: false,
        }
    }
}

/// A call that waits for its admission.
pub(super) struct Held {
    pub(super) admission: oneshot::Receiver<Admitted>,
    /// The interval at which the call must [check for silence](Admission::check_silence).
    pub(super) interval: Duration,
}

impl Admission {
    /// Admits a call that begins at `now`, or holds it back.
    pub(super) fn admit(&mut self, rank: Rank, now: Instant) -> Result<Admitted, Held> {
        if self.window.is_some() {
            self.check_silence(now);
            let is_unneeded = |window: &mut Window| now > window.needed_at + 2 * window.target;
            self.window
                .take_if(|window| self.held.is_empty() && is_unneeded(window));
        }

        let has_room = self.has_room();
        let Some(window) = self.window.as_mut().filter(|_| !has_room) else {
            let admitted = self.next_admitted();
            self.last_admitted += 1;
            return Ok(admitted);
        };

        window.needed_at = now;
        let (sender, admission) = oneshot::channel();
        self.held.insert(rank, sender);
        Err(Held {
            admission,
            interval: window.target,
        })
    }

    /// Records a response that has reached its caller, whose call may last from `started` to `deadline`.
    pub(super) fn on_response(&mut self, call: Admitted, started: Instant, deadline: Instant) {
        self.late_count = 0;
        self.late_times.clear();

        // The window grows by half in each round trip while that is safe. It then still grows slowly, because a parallel
        // service may take longer than the target without any queue.
        if let Some(window) = &mut self.window {
            window.answered_at = host::now();
            let is_quick = window.answered_at - started <= window.target;
            window.size += if is_quick { 0.5 } else { 1.0 / 32.0 };
        }
        if self.window.as_ref().is_none_or(|it| it.is_tentative) {
            self.detect_queue(call, started, (deadline - started) / 2);
        }
        self.on_end(call);
    }

    /// Starts a window if the latency has grown with the depth, and a call that began now would take over twice `target`.
    fn detect_queue(&mut self, call: Admitted, started: Instant, target: Duration) {
        let is_comparable = |(depth, _)| (depth..2 * depth).contains(&call.depth);
        if call.depth < MIN_DEPTH || self.sample.is_some_and(is_comparable) {
            return;
        }

        let now = host::now();
        let latency = now - started;
        let earlier = self.sample.replace((call.depth, latency));
        let shallower = earlier.filter(|(depth, _)| *depth < call.depth);
        let has_grown = shallower.map(|(_, earlier)| latency > earlier.mul_f64(QUEUE_GROWTH));
        if let Some(window) = &mut self.window {
            window.is_tentative = false;
            self.window.take_if(|_| has_grown == Some(false));
            return;
        }

        // By Little's law, this many requests are answered within the target.
        let size = call.depth as f64 * target.div_duration_f64(latency);
        if has_grown == Some(true) && 2.0 * size < self.in_flight() as f64 {
            self.window = Some(Window {
                is_tentative: true,
                ..Window::new(size, target, now)
            });
        }
    }

    /// Records a response whose caller has given up after waiting for `patience`.
    pub(super) fn on_late_response(&mut self, call: Admitted, patience: Duration) {
        let now = host::now();
        let target = patience / 2;
        self.late_count += 1;
        self.late_times.push_back(now);
        while self
            .late_times
            .pop_front_if(|at| now - *at > target)
            .is_some()
        {}

        let size = self.window.as_ref().map(|window| window.size as usize);
        if self.late_count >= size.unwrap_or(LATE_SERIES).min(LATE_SERIES) {
            // By Little's law, this many requests are answered within the target.
            self.window = Some(Window::new(self.late_times.len() as f64, target, now));
        } else if let Some(window) = &mut self.window {
            window.answered_at = now;
        }
        self.on_end(call);
    }

    /// Records that an admitted call is no longer in flight.
    pub(super) fn on_end(&mut self, call: Admitted) {
        self.last_ended = self.last_ended.max(call.position);
        self.admit_held();
    }

    /// Forgets a held call.
    pub(super) fn cancel(&mut self, rank: Rank) {
        self.held.remove(&rank);
    }

    /// Ends the limit if there has been no response for some time.
    pub(super) fn check_silence(&mut self, now: Instant) {
        self.window
            .take_if(|window| now >= window.answered_at + window.target);
        self.admit_held();
    }

    fn in_flight(&self) -> u64 {
        self.last_admitted - self.last_ended
    }

    fn has_room(&self) -> bool {
        let window = self.window.as_ref();
        window.is_none_or(|window| self.in_flight() < window.size as u64)
    }

    fn next_admitted(&self) -> Admitted {
        Admitted {
            position: self.last_admitted + 1,
            depth: self.in_flight() + 1,
        }
    }

    fn admit_held(&mut self) {
        while self.has_room()
            && let Some((_, call)) = self.held.pop_last()
        {
            if call.send(self.next_admitted()).is_ok() {
                self.last_admitted += 1;
            }
        }
    }
}
