//! The report of a benchmark run, as text or JSON.

use std::sync::atomic::Ordering;
use std::time::Duration;

use hdrhistogram::Histogram;
use serde::Serialize;

use super::BenchCounters;

/// The throughput and latency of one benchmark run. Latencies are in microseconds.
#[derive(Serialize)]
pub(super) struct Report {
    clients: u32,
    pub commands: u64,
    pub failures: u64,
    /// The number of events that the watchers received.
    events: u64,
    seconds: f64,
    pub commands_per_second: f64,
    mean: f64,
    p50: f64,
    p99: f64,
    p99_9: f64,
    max: f64,
    /// The longest time during which no command completed, in milliseconds.
    longest_pause: f64,
}

impl Report {
    pub(super) fn new(
        clients: u32,
        counters: &BenchCounters,
        elapsed: Duration,
        latencies: &Histogram<u64>,
    ) -> Self {
        let (commands, failures, pause) = counters.totals();
        let seconds = elapsed.as_secs_f64();
        let micros = |nanos: u64| nanos as f64 / 1e3;
        Self {
            clients,
            commands,
            failures,
            events: counters.events.load(Ordering::Relaxed),
            seconds,
            commands_per_second: commands as f64 / seconds,
            mean: latencies.mean() / 1e3,
            p50: micros(latencies.value_at_quantile(0.5)),
            p99: micros(latencies.value_at_quantile(0.99)),
            p99_9: micros(latencies.value_at_quantile(0.999)),
            max: micros(latencies.max()),
            longest_pause: pause.as_secs_f64() * 1e3,
        }
    }

    pub(super) fn print(&self) {
        let Self {
            clients,
            commands,
            failures,
            seconds,
            commands_per_second,
            longest_pause,
            ..
        } = self;
        let Self {
            mean,
            p50,
            p99,
            p99_9,
            max,
            ..
        } = self;
        println!(
            "{clients} clients, {commands} commands in {seconds:.2} s, {failures} without an answer"
        );
        println!("{commands_per_second:.0} commands a second, longest pause {longest_pause:.1} ms");
        if self.events > 0 {
            println!("the watchers received {} events", self.events);
        }
        println!(
            "latency in ms: mean {:.2}, p50 {:.2}",
            mean / 1e3,
            p50 / 1e3
        );
        println!(
            "               p99 {:.2}, p99.9 {:.2}, max {:.2}",
            p99 / 1e3,
            p99_9 / 1e3,
            max / 1e3
        );
    }
}
