//! Admission control: the queue of a replica's commands, which sizes the batches and sheds load.
//!
//! A batch takes only as many commands as `apply` handles in a small part of the request timeout. The backlog therefore
//! stays in this queue, where a command can still be refused without effect.
//!
//! The queue has no fixed capacity, so it serves any burst that can finish in time. It is overloaded once a call would
//! time out even at the best recent rate. From then until it has drained, it refuses each call that is likely to be
//! late. The caller supplies the time, and nothing here waits.

use std::collections::VecDeque;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::codec::EncodedOutput;
use crate::error::{Error, Result};
use crate::ledger::KeyedCommand;

/// The size at which a batch takes no further command.
const MAX_BATCH_BYTES: usize = 256 << 10;
/// The least to which a slow link reduces that size. The floor protects a link that merely has a high latency.
const MIN_BATCH_BYTES: usize = 32 << 10;
/// The number of full batches that `apply` handles in one request timeout. A batch may wait for one of each member.
const BATCHES_PER_TIMEOUT: u32 = 32;
/// The least to which a high latency reduces that number, so that `apply` is not idle for most of the time.
const MIN_BATCHES_PER_TIMEOUT: u32 = 8;
/// Slow start: the commands of a burst may cost more than earlier ones, so its batches start at this length and grow.
const INITIAL_BATCH_LENGTH: usize = 128;
const BATCH_GROWTH: usize = 16;
/// The number of samples behind an estimate. With three, one election or pause distorts neither the best nor the median.
const SAMPLE_COUNT: usize = 3;

/// The number of commands that the state machine has applied since the last batch, and the time that they took.
#[derive(Default)]
pub(crate) struct ApplyCost(Mutex<(usize, Duration)>);

impl ApplyCost {
    pub(crate) fn record(&self, command_count: usize, elapsed: Duration) {
        let (total_count, total_time) = &mut *self.0.lock();
        *total_count = total_count.saturating_add(command_count);
        *total_time += elapsed;
    }
}

/// A command whose caller waits for its output.
pub(crate) struct Call {
    pub command: KeyedCommand,
    pub reply: oneshot::Sender<Result<EncodedOutput>>,
    pub started: Instant,
}

/// An amount of work.
#[derive(Clone, Copy, Default)]
struct Load {
    count: usize,
    bytes: usize,
}

impl Load {
    fn with(self, call: &Call) -> Self {
        Self {
            count: self.count + 1,
            bytes: self.bytes + call.command.1.len(),
        }
    }
}

/// The work of consecutive full batches, and the time that they took.
#[derive(Clone, Copy, Default)]
struct Sample {
    load: Load,
    elapsed: Duration,
}

impl Sample {
    /// Returns the time that `load` would take. Either its count or its size may matter, so this is the smaller estimate.
    fn time_for(&self, load: Load) -> Duration {
        let by_count = load.count as f64 / self.load.count as f64;
        let by_size = load.bytes as f64 / self.load.bytes as f64;
        self.elapsed.mul_f64(by_count.min(by_size))
    }
}

/// A batch in flight that was as large as the group's capacity allows.
struct FullBatch {
    load: Load,
    oldest_call: Instant,
}

pub(crate) struct CommandQueue {
    timeout: Duration,
    calls: VecDeque<Call>,
    load: Load,
    /// The length at which the queue next drops the calls that were abandoned.
    sweep_length: usize,
    slow_start_limit: usize,
    in_flight: Option<FullBatch>,
    /// The latest samples since the queue last drained, and the one that is still too short to count.
    samples: VecDeque<Sample>,
    next_sample: Sample,
    is_overloaded: bool,
    is_closed: bool,
    last_refusal: Option<Instant>,
    /// The time at which the last batch was taken.
    taken: Option<Instant>,
    /// The recent time of `apply` per command.
    apply_time: Duration,
    /// The time that each of the last two batches took besides `apply`.
    latencies: [Duration; 2],
}

impl CommandQueue {
    pub(crate) fn new(timeout: Duration) -> Self {
        Self {
            timeout,
            calls: VecDeque::new(),
            load: Load::default(),
            sweep_length: INITIAL_BATCH_LENGTH,
            slow_start_limit: INITIAL_BATCH_LENGTH,
            in_flight: None,
            samples: VecDeque::new(),
            next_sample: Sample::default(),
            is_overloaded: false,
            is_closed: false,
            last_refusal: None,
            taken: None,
            apply_time: Duration::ZERO,
            latencies: [Duration::ZERO; 2],
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.calls.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }

    /// Drops the queued calls and all later ones, without a reply.
    pub(crate) fn close(&mut self) {
        self.is_closed = true;
        self.calls.clear();
        self.load = Load::default();
    }

    /// Queues `call`, or fails with [`Error::Overloaded`].
    pub(crate) fn push(&mut self, call: Call) -> Result<()> {
        if self.is_closed {
            return Ok(());
        }

        // No batch leaves while the group lacks a majority. Its expired calls must neither pile up nor pass for load.
        while self
            .calls
            .front()
            .is_some_and(|call| call.reply.is_closed())
        {
            self.pop();
        }
        if self.calls.len() >= self.sweep_length {
            self.retain(|_, _, _| true);
        }
        self.forget_past_load(call.started);

        // The other half of the timeout is a reserve, so that an admitted call is rarely refused after a long wait.
        if self.is_overloaded
            && self
                .estimates(self.load)
                .is_some_and(|[_, median, _]| median > self.timeout / 2)
        {
            self.last_refusal = Some(call.started);
            return Err(Error::Overloaded);
        }

        self.load = self.load.with(&call);
        self.calls.push_back(call);
        Ok(())
    }

    /// Takes the calls of the next proposal.
    pub(crate) fn take_batch(&mut self, now: Instant, cost: &ApplyCost) -> Vec<Call> {
        self.absorb(cost);
        let limit = self.batch_limit();
        let is_full = |load: Load| load.count >= limit.count || load.bytes >= limit.bytes;

        let mut batch = Vec::new();
        let mut load = Load::default();
        while !is_full(load) && load.count < self.slow_start_limit {
            let Some(call) = self.pop() else { break };
            if !call.reply.is_closed() {
                load = load.with(&call);
                batch.push(call);
            }
        }

        self.slow_start_limit = (load.count * BATCH_GROWTH)
            .max(self.slow_start_limit / 2)
            .max(INITIAL_BATCH_LENGTH);
        self.in_flight = batch
            .first()
            .filter(|_| is_full(load))
            .map(|oldest| FullBatch {
                load,
                oldest_call: oldest.started,
            });

        self.taken = Some(now);
        self.forget_past_load(now);
        batch
    }

    /// Records that the last batch has ended, and refuses the calls that can no longer finish in time.
    pub(crate) fn finish_batch(&mut self, now: Instant, cost: &ApplyCost) {
        let elapsed = now - self.taken.take().unwrap_or(now);
        let latency = elapsed.saturating_sub(self.absorb(cost));
        self.latencies = [self.latencies[1], latency];

        // The time of a smaller batch shows the group's latency, but not its capacity.
        let Some(batch) = self.in_flight.take() else {
            return;
        };
        self.next_sample.load.count += batch.load.count;
        self.next_sample.load.bytes += batch.load.bytes;
        self.next_sample.elapsed += elapsed;
        if self.next_sample.elapsed < self.timeout / BATCHES_PER_TIMEOUT {
            return;
        }

        let sample = std::mem::take(&mut self.next_sample);
        if self.samples.len() == SAMPLE_COUNT {
            self.samples.pop_front();
        }
        self.samples.push_back(sample);
        let Some([_, sample_time, _]) = self.estimates(sample.load) else {
            return;
        };

        self.is_overloaded |= now - batch.oldest_call > self.timeout || self.has_hopeless_call(now);
        if self.is_overloaded {
            // A call ends only with its whole batch, and the rate varies.
            let limit = self.timeout - (2 * sample_time).min(self.timeout / 2);
            let count_before = self.calls.len();
            self.retain(|queue, call, load| {
                queue
                    .estimates(load)
                    .is_none_or(|[_, median, _]| now - call.started + median <= limit)
            });
            if self.calls.len() < count_before {
                self.last_refusal = Some(now);
            }
        }
    }

    /// Updates the time per command from `cost`, and resets that. Returns the total time that it held.
    fn absorb(&mut self, cost: &ApplyCost) -> Duration {
        let (count, time) = std::mem::take(&mut *cost.0.lock());
        if count > 0 {
            self.apply_time = time.div_f64(count as f64);
        }
        time
    }

    /// Returns the count and the size at either of which a batch is full.
    fn batch_limit(&self) -> Load {
        let latency = self.latencies[0].min(self.latencies[1]);
        let apply_budget = (4 * latency).clamp(
            self.timeout / BATCHES_PER_TIMEOUT,
            self.timeout / MIN_BATCHES_PER_TIMEOUT,
        );
        let count = apply_budget.div_duration_f64(self.apply_time) as usize;

        // A call waits for the batch in flight and for its own, so each must leave most of the timeout.
        let sizes = self.samples.iter().map(|sample| {
            let scale = (self.timeout / 5).div_duration_f64(sample.elapsed);
            (sample.load.bytes as f64 * scale) as usize
        });
        let bytes = sizes.max().unwrap_or(MAX_BATCH_BYTES);

        Load {
            count: count.max(1),
            bytes: bytes.clamp(MIN_BATCH_BYTES, MAX_BATCH_BYTES),
        }
    }

    /// Discards the samples if the queue has drained, unless it has done so only by refusing calls.
    fn forget_past_load(&mut self, now: Instant) {
        if self.is_empty()
            && self
                .last_refusal
                .is_none_or(|at| now - at > self.timeout / 2)
        {
            self.samples.clear();
            self.next_sample = Sample::default();
            self.is_overloaded = false;
        }
    }

    /// Returns `true` if a call would time out even at the best recent rate.
    fn has_hopeless_call(&self, now: Instant) -> bool {
        let mut load = Load::default();
        let mut waiting = self.calls.iter().filter(|call| !call.reply.is_closed());
        waiting.any(|call| {
            load = load.with(call);
            self.estimates(load)
                .is_some_and(|[best, ..]| now - call.started + best > self.timeout)
        })
    }

    /// Returns the time that `load` takes by each sample, in ascending order, or `None` if there are too few samples.
    fn estimates(&self, load: Load) -> Option<[Duration; SAMPLE_COUNT]> {
        let mut times = [Duration::ZERO; SAMPLE_COUNT];
        for (position, time) in times.iter_mut().enumerate() {
            *time = self.samples.get(position)?.time_for(load);
        }
        times.sort_unstable();
        Some(times)
    }

    /// Drops the abandoned calls, and refuses those that fail `admits`, which also gets the load up to that call.
    fn retain(&mut self, admits: impl Fn(&Self, &Call, Load) -> bool) {
        self.load = Load::default();
        for call in std::mem::take(&mut self.calls) {
            let load = self.load.with(&call);
            if !call.reply.is_closed() && admits(self, &call, load) {
                self.load = load;
                self.calls.push_back(call);
            } else {
                let _ = call.reply.send(Err(Error::Overloaded));
            }
        }
        self.sweep_length = 2 * self.calls.len() + INITIAL_BATCH_LENGTH;
    }

    fn pop(&mut self) -> Option<Call> {
        let call = self.calls.pop_front()?;
        self.load.count -= 1;
        self.load.bytes -= call.command.1.len();
        Some(call)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(10);
    const APPLY_TIME: Duration = Duration::from_millis(2);

    fn call(started: Instant, size: usize) -> (Call, oneshot::Receiver<Result<EncodedOutput>>) {
        let (reply, output) = oneshot::channel();
        let command = (None, vec![0; size].into());
        (
            Call {
                command,
                reply,
                started,
            },
            output,
        )
    }

    /// Serves calls that arrive at the given milliseconds. `latency` gives the milliseconds that each batch takes besides
    /// `apply`. Returns the numbers of the calls that were applied in time, and too late.
    fn serve(arrivals: impl IntoIterator<Item = u64>, latency: fn(usize) -> u64) -> [usize; 2] {
        serve_sized(arrivals, 8, |round, _| latency(round))
    }

    /// Serves commands of `size` bytes. `latency` also gets the length of the batch.
    fn serve_sized(
        arrivals: impl IntoIterator<Item = u64>,
        size: usize,
        latency: impl Fn(usize, u64) -> u64,
    ) -> [usize; 2] {
        let cost = ApplyCost::default();
        let start = Instant::now();
        let mut arrivals = arrivals
            .into_iter()
            .map(|at| start + Duration::from_millis(at))
            .peekable();
        let mut queue = CommandQueue::new(TIMEOUT);
        let mut callers = Vec::new();
        let mut counts = [0; 2];
        let mut now = start;

        for round in 0.. {
            let batch = queue.take_batch(now, &cost);
            let apply_time = APPLY_TIME * batch.len() as u32;
            cost.record(batch.len(), apply_time);
            now += apply_time
                + Duration::from_millis(if batch.is_empty() {
                    1
                } else {
                    latency(round, batch.len() as u64)
                });

            while let Some(at) = arrivals.next_if(|at| *at <= now) {
                let (call, output) = call(at, size);
                callers.extend(queue.push(call).map(|()| output));
            }
            if batch.is_empty() && queue.is_empty() && arrivals.peek().is_none() {
                break;
            }

            queue.finish_batch(now, &cost);
            for call in batch {
                counts[usize::from(now - call.started > TIMEOUT)] += 1;
            }
        }
        counts
    }

    #[test]
    fn a_burst_that_barely_fits_is_served_whole() {
        assert_eq!(serve(vec![0; 4900], |_| 2), [4900, 0]);
    }

    #[test]
    fn a_high_latency_makes_batches_longer() {
        assert_eq!(serve(vec![0; 2800], |_| 500), [2800, 0]);
    }

    #[test]
    fn overload_is_shed_on_a_link_that_needs_seconds_for_a_batch() {
        // Only the batches that measure the rate may be late.
        let max_late = SAMPLE_COUNT * MAX_BATCH_BYTES.div_ceil(10_000);

        for rate in [3, 5, 8] {
            let arrivals = (0..1200 * rate).map(|call| call * 100 / rate);
            let [in_time, late] = serve_sized(arrivals, 10_000, |_, count| count * 1000 / rate);
            assert!(
                in_time as u64 > 100 * rate && late <= max_late,
                "{rate}: {in_time}, {late}"
            );
        }
    }

    #[test]
    fn a_pause_is_not_taken_for_overload() {
        let latency = |round| if round == 3 { 3000 } else { 2 };
        assert_eq!(serve(vec![0; 3300], latency), [3300, 0]);
    }

    #[test]
    fn only_the_excess_of_a_burst_is_refused() {
        let [in_time, late] = serve(vec![0; 15_000], |_| 2);
        assert!(in_time > 4500 && late == 0, "{in_time}, {late}");
    }

    #[test]
    fn ten_times_the_sustainable_load_is_served_at_the_peak_rate() {
        let [in_time, late] = serve((0..150_000).map(|call| call / 5), |_| 2);
        assert!(in_time >= 15_000 && late == 0, "{in_time}, {late}");
    }

    #[test]
    fn abandoned_calls_do_not_pile_up_behind_a_waiting_one() {
        let now = Instant::now();
        let mut queue = CommandQueue::new(Duration::MAX);
        let (waiting, _output) = call(now, 8);
        queue.push(waiting).unwrap();

        for _ in 0..10_000 {
            queue.push(call(now, 8).0).unwrap();
        }
        assert!(queue.calls.len() < 2 * INITIAL_BATCH_LENGTH);
        assert_eq!(queue.take_batch(now, &ApplyCost::default()).len(), 1);
    }
}
