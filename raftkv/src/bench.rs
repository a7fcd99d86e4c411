//! `raftkv bench`: a closed-loop load generator that reports throughput and latency.
//!
//! Each client sends its next command as soon as the previous one has completed.

mod arguments;
mod plot;
mod report;
mod servers;
mod workload;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
pub(crate) use arguments::{Arguments, EXAMPLES};
use hdrhistogram::Histogram;
use parking_lot::Mutex;
use report::Report;
use servers::Servers;
use tokio::task::JoinSet;
use tokio::time::sleep;
use workload::{BenchOperation, Mix, Workload};

/// The interval between progress lines.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);
/// The largest latency that the histogram can represent, in nanoseconds. Longer latencies are clamped to it.
const MAX_LATENCY_NANOS: u64 = 60_000_000_000;
/// The number of concurrent clients that preload the keys before the measurement.
const PRELOAD_CLIENTS: u32 = 64;

/// Runs the benchmark and prints its report.
pub(crate) async fn run(arguments: &Arguments) -> Result<()> {
    let mut servers = Vec::new();
    for _ in 0..arguments.connections.min(arguments.clients) {
        servers.push(Servers::connect(arguments).await?);
    }
    let value: Arc<str> = "v".repeat(arguments.value_size as usize).into();
    // This put absorbs the wait for a leader election, which must not be measured.
    servers[0].clone().put(&key(0), &value).await?;
    if arguments.mix != Mix::Put {
        write_keys(&servers[0], arguments.keys, &value).await?;
    }

    let mut watches = Vec::new();
    for number in 0..arguments.watchers {
        let servers =
            servers[number as usize % servers.len()].for_client(number as usize / servers.len());
        watches.push(servers.watch(key(number % arguments.keys)).await?);
    }

    let counters = Arc::new(BenchCounters::new(arguments.commands));
    let mut watchers = JoinSet::new();
    for mut watch in watches {
        let counters = counters.clone();
        watchers.spawn(async move {
            while let Ok(Some(response)) = watch.message().await {
                counters
                    .events
                    .fetch_add(response.events.len() as u64, Ordering::Relaxed);
            }
        });
    }
    let deadline = counters.started + arguments.duration;
    let workload = Workload::new(arguments.mix, arguments.keys);
    let mut clients = JoinSet::new();
    for number in 0..arguments.clients as usize {
        let client = BenchClient {
            servers: servers[number % servers.len()].for_client(number / servers.len()),
            counters: counters.clone(),
            value: value.clone(),
            workload: workload.clone(),
            random: fastrand::Rng::with_seed(number as u64),
        };
        clients.spawn(client.run_until(deadline));
    }
    tokio::select! {
        biased;
        all = join_clients(&mut clients) => all?,
        () = print_progress(&counters, arguments.connection.json) => {}
    }
    let latencies = counters.latencies.lock();
    let report = Report::new(
        arguments.clients,
        &counters,
        counters.started.elapsed(),
        &latencies,
    );
    if arguments.connection.json {
        println!("{}", serde_json::to_string(&report)?);
    } else {
        report.print();
    }
    if let Some(file) = &arguments.plot {
        let title = format!(
            "{} clients, {:.0} commands a second",
            arguments.clients, report.commands_per_second
        );
        std::fs::write(file, plot::svg(&title, &latencies))
            .with_context(|| format!("cannot write {}", file.display()))?;
    }
    ensure!(
        report.commands > 0,
        "the benchmark completed no command; check the cluster with `raftkv status`"
    );
    Ok(())
}

/// The half-open range that contains every [`key`].
const ALL_KEYS: (&str, &str) = ("key ", "key!");

fn key(number: u32) -> String {
    format!("key {number}")
}

/// Preloads the store by writing each key once.
async fn write_keys(servers: &Servers, keys: u32, value: &Arc<str>) -> Result<()> {
    let mut writers = JoinSet::new();
    for writer in 0..PRELOAD_CLIENTS {
        let mut servers = servers.for_client(writer as usize);
        let value = value.clone();
        writers.spawn(async move {
            for number in (writer..keys).step_by(PRELOAD_CLIENTS as usize) {
                servers.put(&key(number), &value).await?;
            }
            anyhow::Ok(())
        });
    }
    while let Some(written) = writers.join_next().await {
        written?.context("cannot preload the benchmark's keys")?;
    }
    Ok(())
}

async fn join_clients(clients: &mut JoinSet<()>) -> Result<()> {
    while let Some(client) = clients.join_next().await {
        client?;
    }
    Ok(())
}

/// Prints the throughput once a second, unless `quiet`. Runs until it is cancelled.
async fn print_progress(counters: &BenchCounters, quiet: bool) {
    let mut before = 0;
    for second in 1..=u64::MAX {
        sleep(PROGRESS_INTERVAL).await;
        let now = counters.commands.load(Ordering::Relaxed);
        if !quiet {
            eprintln!("{second:>4} s  {:>8} commands a second", now - before);
        }
        before = now;
    }
}

/// The counters and the latency histogram that all benchmark clients share.
struct BenchCounters {
    started: Instant,
    /// The number of completed commands after which the clients stop.
    command_limit: u64,
    commands: AtomicU64,
    failures: AtomicU64,
    /// The number of events that the watchers have received.
    events: AtomicU64,
    /// The time at which the latest command completed, in nanoseconds since the start of the measurement.
    last_completion: AtomicU64,
    /// The longest gap between two completed commands, in nanoseconds.
    longest_pause: AtomicU64,
    latencies: Mutex<Histogram<u64>>,
}

impl BenchCounters {
    fn new(command_limit: u64) -> Self {
        Self {
            started: Instant::now(),
            command_limit,
            commands: AtomicU64::default(),
            failures: AtomicU64::default(),
            events: AtomicU64::default(),
            last_completion: AtomicU64::default(),
            longest_pause: AtomicU64::default(),
            latencies: Mutex::new(
                Histogram::new_with_max(MAX_LATENCY_NANOS, 3).expect("the bounds are valid"),
            ),
        }
    }

    fn record_completion(&self, latency: Duration) {
        self.latencies
            .lock()
            .saturating_record(latency.as_nanos() as u64);
        self.commands.fetch_add(1, Ordering::Relaxed);
        let now = self.started.elapsed().as_nanos() as u64;
        let before = self.last_completion.fetch_max(now, Ordering::Relaxed);
        self.longest_pause
            .fetch_max(now.saturating_sub(before), Ordering::Relaxed);
    }

    /// Returns the number of completed commands, the number of failures, and the longest time without a completion.
    fn totals(&self) -> (u64, u64, Duration) {
        let read = |count: &AtomicU64| count.load(Ordering::Relaxed);
        let since_last = self
            .started
            .elapsed()
            .saturating_sub(Duration::from_nanos(read(&self.last_completion)));
        (
            read(&self.commands),
            read(&self.failures),
            since_last.max(Duration::from_nanos(read(&self.longest_pause))),
        )
    }
}

/// A benchmark client, which has one command in flight at a time.
struct BenchClient {
    servers: Servers,
    counters: Arc<BenchCounters>,
    value: Arc<str>,
    workload: Workload,
    random: fastrand::Rng,
}

impl BenchClient {
    async fn run_until(mut self, deadline: Instant) {
        let mut started = Instant::now();
        while started < deadline
            && self.counters.commands.load(Ordering::Relaxed) < self.counters.command_limit
        {
            let result = self.run_next_action().await;
            let ended = Instant::now();
            if result.is_ok() {
                self.counters.record_completion(ended - started);
            } else {
                self.counters.failures.fetch_add(1, Ordering::Relaxed);
            }
            started = ended;
        }
    }

    async fn run_next_action(&mut self) -> Result<()> {
        match self.workload.next(&mut self.random) {
            BenchOperation::Read(number) => self.servers.get(&key(number)).await,
            BenchOperation::Write(number) => self.servers.put(&key(number), &self.value).await,
            BenchOperation::ReadAll => self.servers.range(ALL_KEYS.0, ALL_KEYS.1).await,
            BenchOperation::ReadAndWrite(number) => {
                self.servers.get(&key(number)).await?;
                self.servers.put(&key(number), &self.value).await
            }
        }
    }
}
