//! The recorder of the process's counters and histograms.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use metrics::{
    Counter, Gauge, Histogram, HistogramFn, Key, KeyName, Metadata, Recorder, SharedString, Unit,
};
use metrics_exporter_prometheus::{Matcher, PrometheusBuilder, PrometheusRecorder};
use raftkv::config;
use raftkv::settings::Settings;

/// The interval at which the samples of histograms are summarized, so that they do not pile up between scrapes.
const UPKEEP_INTERVAL: Duration = Duration::from_secs(5);
/// The names of the duration of a flush. The write-ahead log is also the backend, so it has both of etcd's names.
const FLUSH_NAMES: [&str; 3] = [
    "mpcal_flush_seconds",
    "etcd_disk_wal_fsync_duration_seconds",
    "etcd_disk_backend_commit_duration_seconds",
];
/// Prometheus's default buckets, in seconds.
const CALL_BUCKETS: [f64; 11] = [
    0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0,
];

/// Records the metrics, adds them to `/metrics`, and also serves them on `address`.
pub(super) fn install(settings: &mut Settings, address: Option<&str>) -> Result<()> {
    let doubling =
        |first: f64, count| Vec::from_iter((0..count).map(|power| first * 2_f64.powi(power)));

    // The exporter would serve a histogram without buckets as a summary, which cannot be aggregated.
    let builder = PrometheusBuilder::new()
        .set_buckets(&doubling(0.0001, 18))?
        .set_buckets_for_metric(Matcher::Prefix("etcd_disk_".into()), &doubling(0.001, 14))?
        .set_buckets_for_metric(
            Matcher::Prefix("etcd_network_".into()),
            &doubling(0.0001, 16),
        )?
        .set_buckets_for_metric(Matcher::Prefix("grpc_".into()), &CALL_BUCKETS)?;

    let recorder = match address {
        Some(address) => {
            let built = builder
                .with_http_listener(config::address(address)?)
                .build();
            let (recorder, exporter) =
                built.with_context(|| format!("cannot serve metrics on {address}"))?;
            tokio::spawn(exporter);
            recorder
        }
        None => builder.build_recorder(),
    };

    let page = recorder.handle();
    let upkeep = recorder.handle();
    metrics::set_global_recorder(FlushAliases(recorder)).context("cannot record metrics")?;
    describe();
    settings.api.metrics = Some(Arc::new(move || page.render() + &super::process::render()));
    tokio::spawn(async move {
        loop {
            tokio::time::sleep(UPKEEP_INTERVAL).await;
            upkeep.run_upkeep();
        }
    });
    Ok(())
}

/// Gives each recorded metric its `HELP` line.
fn describe() {
    mpcal_runtime::measure::describe();

    for (name, help) in [
        (
            "etcd_network_peer_sent_failures_total",
            "The number of probes that a peer has not answered.",
        ),
        (
            "etcd_server_leader_changes_seen_total",
            "The number of new leaders and terms that this member has seen.",
        ),
        (
            "etcd_server_proposals_failed_total",
            "The number of commands that have failed.",
        ),
    ] {
        metrics::describe_counter!(name, help);
    }

    for (name, help) in [
        (FLUSH_NAMES[1], "The duration of a flush of the log."),
        (FLUSH_NAMES[2], "The duration of a flush of the log."),
        (
            "etcd_network_peer_round_trip_time_seconds",
            "The round-trip time of a probe.",
        ),
        ("grpc_server_handling_seconds", "The duration of a call."),
    ] {
        metrics::describe_histogram!(name, help);
    }
}

/// A recorder that records the runtime's flushes under all of [`FLUSH_NAMES`].
struct FlushAliases(PrometheusRecorder);

impl Recorder for FlushAliases {
    fn describe_counter(&self, name: KeyName, unit: Option<Unit>, text: SharedString) {
        self.0.describe_counter(name, unit, text);
    }

    fn describe_gauge(&self, name: KeyName, unit: Option<Unit>, text: SharedString) {
        self.0.describe_gauge(name, unit, text);
    }

    fn describe_histogram(&self, name: KeyName, unit: Option<Unit>, text: SharedString) {
        self.0.describe_histogram(name, unit, text);
    }

    fn register_counter(&self, key: &Key, metadata: &Metadata<'_>) -> Counter {
        self.0.register_counter(key, metadata)
    }

    fn register_gauge(&self, key: &Key, metadata: &Metadata<'_>) -> Gauge {
        self.0.register_gauge(key, metadata)
    }

    fn register_histogram(&self, key: &Key, metadata: &Metadata<'_>) -> Histogram {
        if !FLUSH_NAMES.contains(&key.name()) {
            return self.0.register_histogram(key, metadata);
        }
        let histograms =
            FLUSH_NAMES.map(|name| self.0.register_histogram(&Key::from_name(name), metadata));
        Histogram::from_arc(Arc::new(Fanout(histograms)))
    }
}

struct Fanout([Histogram; FLUSH_NAMES.len()]);

impl HistogramFn for Fanout {
    fn record(&self, value: f64) {
        self.0.iter().for_each(|histogram| histogram.record(value));
    }
}
