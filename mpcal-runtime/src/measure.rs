//! Runtime metrics, reported through the [`metrics`] facade. Each version of that crate has its own global recorder.
//!
//! Install a recorder before the first archetype starts, and it receives these metrics:
//!
//! | name | kind | labels |
//! | --- | --- | --- |
//! | `mpcal_commits_total` | counter | `archetype`, `label` |
//! | `mpcal_retries_total` | counter: paths that were blocked | `archetype`, `label` |
//! | `mpcal_conflicts_total` | counter: attempts repeated after a conflicting commit | `archetype`, `label` |
//! | `mpcal_restarts_total` | counter | `archetype` |
//! | `mpcal_inbox_messages` | gauge | `link`, `mailbox` |
//! | `mpcal_outbox_messages` | gauge | `link`, `mailbox` |
//! | `mpcal_messages_total` | counter: messages between nodes, including retransmissions | `link`, `direction`, `kind` |
//! | `mpcal_dropped_messages_total` | counter | `link`, `cause` |
//! | `mpcal_dropped_log_lines_total` | counter | |
//! | `mpcal_flush_seconds` | histogram | |
//! | `mpcal_certificate_expiry_timestamp_seconds` | gauge: the end of a TLS certificate, in Unix time | `certificate` |
//! | `mpcal_problem` | gauge: 1 while a [problem](crate::health) lasts | `kind`, `subject` |
//!
//! To keep steps cheap, each archetype batches its counts. It publishes them every few steps and whenever it goes to
//! sleep.

use std::time::Duration;

pub use metrics;
use metrics::Histogram;
pub(crate) use metrics::{Counter, Gauge};

/// Gives the installed recorder the help text of each metric.
#[doc(hidden)]
pub fn describe() {
    for (name, help) in [
        ("mpcal_commits_total", "Committed steps"),
        ("mpcal_retries_total", "Blocked paths through steps"),
        (
            "mpcal_conflicts_total",
            "Attempts repeated after a conflict",
        ),
        ("mpcal_restarts_total", "Restarts of failed archetypes"),
        ("mpcal_messages_total", "Messages between nodes"),
        (
            "mpcal_dropped_messages_total",
            "Messages that this node has dropped",
        ),
        (
            "mpcal_dropped_log_lines_total",
            "Log lines dropped because their reader was too slow",
        ),
    ] {
        metrics::describe_counter!(name, help);
    }
    for (name, help) in [
        ("mpcal_inbox_messages", "Unread messages"),
        (
            "mpcal_outbox_messages",
            "Unsent and unacknowledged messages",
        ),
        ("mpcal_problem", "1 while the problem lasts"),
        (
            "mpcal_replica_leads",
            "1 while this replica runs its node's processes",
        ),
        (
            "mpcal_replica_epoch",
            "The number of times that a replica has taken over",
        ),
        (
            "mpcal_certificate_expiry_timestamp_seconds",
            "The end of a certificate's validity",
        ),
    ] {
        metrics::describe_gauge!(name, help);
    }
    metrics::describe_histogram!(
        "mpcal_flush_seconds",
        "Durations of the log's writes with their fsync"
    );
}

/// The metrics of one archetype. They count the commits, retries and conflicts of each critical section, which is
/// identified by its label.
pub(crate) struct Meter {
    archetype: &'static str,
    labels: Vec<LabelCounters>,
}

/// The commit, retry and conflict metrics for one label of an archetype.
///
/// Events are first tallied in `counts`, and later published to the metrics in `counters`. Both arrays are indexed by
/// [`CounterKind`].
struct LabelCounters {
    name: &'static str,
    counts: [u64; 3],
    counters: [Counter; 3],
}

/// The kind of event that a metric counts for a critical section: a commit, a retry after blocking, or a conflict.
#[derive(Clone, Copy, Debug)]
pub(crate) enum CounterKind {
    Commits,
    Retries,
    Conflicts,
}

impl Meter {
    pub(crate) fn new(archetype: &'static str) -> Self {
        Self {
            archetype,
            labels: Vec::new(),
        }
    }

    #[inline]
    pub(crate) fn count(&mut self, label: &'static str, kind: CounterKind) {
        // Labels are string constants, so comparing pointers nearly always finds the existing entry.
        let at = self
            .labels
            .iter()
            .position(|entry| std::ptr::eq(entry.name, label));
        let at = at.unwrap_or_else(|| self.add(label));
        self.labels[at].counts[kind as usize] += 1;
    }

    #[cold]
    fn add(&mut self, name: &'static str) -> usize {
        let archetype = self.archetype;
        let counters = [
            metrics::counter!("mpcal_commits_total", "archetype" => archetype, "label" => name),
            metrics::counter!("mpcal_retries_total", "archetype" => archetype, "label" => name),
            metrics::counter!("mpcal_conflicts_total", "archetype" => archetype, "label" => name),
        ];
        self.labels.push(LabelCounters {
            name,
            counts: [0; 3],
            counters,
        });
        self.labels.len() - 1
    }

    /// Adds the locally tallied counts to the counters of the `metrics` crate, and resets the local tallies to zero.
    pub(crate) fn publish(&mut self) {
        for label in &mut self.labels {
            for (count, counter) in label.counts.iter_mut().zip(&label.counters) {
                if *count > 0 {
                    counter.increment(std::mem::take(count));
                }
            }
        }
    }
}

impl Drop for Meter {
    fn drop(&mut self) {
        self.publish();
    }
}

/// Counts a restart of `archetype`.
pub(crate) fn restarted(archetype: &'static str) {
    metrics::counter!("mpcal_restarts_total", "archetype" => archetype).increment(1);
}

/// Returns the gauge for the number of messages in the inbox of `mailbox`.
pub(crate) fn inbox(link: &str, mailbox: String) -> Gauge {
    metrics::gauge!("mpcal_inbox_messages", "link" => link.to_owned(), "mailbox" => mailbox)
}

/// Returns the gauge for the number of outgoing messages that are in transit to `mailbox`.
pub(crate) fn outbox(link: &str, mailbox: String) -> Gauge {
    metrics::gauge!("mpcal_outbox_messages", "link" => link.to_owned(), "mailbox" => mailbox)
}

/// Returns the counter of the messages of one `kind` that `link` carries in one `direction`.
pub(crate) fn messages(link: &str, direction: &'static str, kind: &str) -> Counter {
    let (link, kind) = (link.to_owned(), kind.to_owned());
    metrics::counter!("mpcal_messages_total", "link" => link, "direction" => direction, "kind" => kind)
}

/// Returns the counter of the messages that `link` drops for one `cause`.
pub(crate) fn dropped_messages(link: &str, cause: String) -> Counter {
    metrics::counter!("mpcal_dropped_messages_total", "link" => link.to_owned(), "cause" => cause)
}

/// Counts a dropped log line.
pub(crate) fn dropped_log_line() {
    metrics::counter!("mpcal_dropped_log_lines_total").increment(1);
}

/// Returns the gauge that shows whether `subject` has a problem of the given `kind`.
pub(crate) fn problem(kind: &'static str, subject: String) -> Gauge {
    metrics::gauge!("mpcal_problem", "kind" => kind, "subject" => subject)
}

/// Returns the gauges that show whether the replica `name` leads, and the epoch that it knows.
#[cfg(feature = "replicas")]
pub(crate) fn replica(name: &str) -> [Gauge; 2] {
    ["mpcal_replica_leads", "mpcal_replica_epoch"]
        .map(|gauge| metrics::gauge!(gauge, "replica" => name.to_owned()))
}

/// Returns the gauge for the time at which the TLS certificate in the file `certificate` ends.
#[cfg(feature = "tls")]
pub(crate) fn certificate_expiry(certificate: String) -> Gauge {
    metrics::gauge!("mpcal_certificate_expiry_timestamp_seconds", "certificate" => certificate)
}

/// Calls `open`, and disables the metrics that it registers.
pub(crate) fn without_metrics<T>(open: impl FnOnce() -> T) -> T {
    metrics::with_local_recorder(&metrics::NoopRecorder, open)
}

/// The histogram of the write-ahead log's flush durations.
pub(crate) struct FlushHistogram(Histogram);

impl FlushHistogram {
    pub(crate) fn new() -> Self {
        Self(metrics::histogram!("mpcal_flush_seconds"))
    }

    pub(crate) fn record(&self, time: Duration) {
        self.0.record(time.as_secs_f64());
    }
}
