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

use crate::codec::Encoded;
use crate::error::{Error, Result};
use crate::ledger::KeyedCommand;

/// The size at which a batch takes no further command.
const MAX_BATCH_BYTES: usize = 256 << 10;
/// The number of full batches that `apply` handles in one request timeout. A batch may wait for one of each member.
const BATCHES_PER_TIMEOUT: u32 = 32;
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

    /// Returns the mean time per command since the last call, or zero if there was no command.
    pub(crate) fn take(&self) -> Duration {
        let (count, time) = std::mem::take(&mut *self.0.lock());
        time.div_f64(count.max(1) as f64)
    }
}

/// A command whose caller waits for its output.
pub(crate) struct Call {
    pub command: KeyedCommand,
    pub reply: oneshot::Sender<Result<Encoded>>,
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
    taken: Instant,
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
    /// The latest samples since the queue was last empty, and the one that is still too short to count.
    samples: VecDeque<Sample>,
    next_sample: Sample,
    is_overloaded: bool,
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
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }

    /// Queues `call`, or fails with [`Error::Overloaded`].
    pub(crate) fn push(&mut self, call: Call) -> Result<()> {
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

        // The other half of the timeout is a reserve, so that an admitted call is rarely refused after a long wait.
        if self.is_overloaded
            && self
                .estimates(self.load)
                .is_some_and(|[_, median, _]| median > self.timeout / 2)
        {
            return Err(Error::Overloaded);
        }

        self.load = self.load.with(&call);
        self.calls.push_back(call);
        Ok(())
    }

    /// Takes the calls of the next proposal, given the recent time of `apply` per command.
    pub(crate) fn take_batch(&mut self, now: Instant, apply_time: Duration) -> Vec<Call> {
        let affordable = (self.timeout / BATCHES_PER_TIMEOUT).div_duration_f64(apply_time);
        let max_count = (affordable as usize).max(1);
        let is_full = |load: Load| load.count >= max_count || load.bytes >= MAX_BATCH_BYTES;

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
                taken: now,
                oldest_call: oldest.started,
            });

        if self.is_empty() {
            self.samples.clear();
            self.next_sample = Sample::default();
            self.is_overloaded = false;
        }
        batch
    }

    /// Records that the last batch has ended, and refuses the calls that can no longer finish in time.
    pub(crate) fn finish_batch(&mut self, now: Instant) {
        // The time of a smaller batch shows the group's latency, but not its capacity.
        let Some(batch) = self.in_flight.take() else {
            return;
        };
        self.next_sample.load.count += batch.load.count;
        self.next_sample.load.bytes += batch.load.bytes;
        self.next_sample.elapsed += now - batch.taken;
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
            self.retain(|queue, call, load| {
                queue
                    .estimates(load)
                    .is_none_or(|[_, median, _]| now - call.started + median <= limit)
            });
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

    fn call(started: Instant) -> (Call, oneshot::Receiver<Result<Encoded>>) {
        let (reply, output) = oneshot::channel();
        let command = (None, vec![0; 8].into());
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
            while let Some((call, output)) = arrivals.next_if(|at| *at <= now).map(call) {
                callers.extend(queue.push(call).map(|()| output));
            }
            if queue.is_empty() && arrivals.peek().is_none() {
                break;
            }

            let batch = queue.take_batch(now, APPLY_TIME);
            now += APPLY_TIME * batch.len() as u32 + Duration::from_millis(latency(round));
            queue.finish_batch(now);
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
        let (waiting, _output) = call(now);
        queue.push(waiting).unwrap();

        for _ in 0..10_000 {
            queue.push(call(now).0).unwrap();
        }
        assert!(queue.calls.len() < 2 * INITIAL_BATCH_LENGTH);
        assert_eq!(queue.take_batch(now, Duration::ZERO).len(), 1);
    }
}
