//! The metrics of one replica, which are reported through the `metrics` facade.
//! `docs/raft-monitoring.md` lists them.

use metrics::{Counter, Gauge, counter, describe_counter, describe_gauge, gauge};

/// The handles of the metrics that have the labels `group` and `node`.
pub(crate) struct GroupMetrics {
    pub running: Gauge,
    pub leader: Gauge,
    pub term: Gauge,
    pub applied_index: Gauge,
    pub diverged: Gauge,
    pub commands: Counter,
    pub snapshots: Counter,
}

impl GroupMetrics {
    pub(crate) fn register(group: &str, node: i64) -> Self {
        let labels = [("group", group.to_owned()), ("node", node.to_string())];
        let gauge = |name: &'static str, help: &'static str| {
            describe_gauge!(name, help);
            gauge!(name, &labels)
        };
        let counter = |name: &'static str, help: &'static str| {
            describe_counter!(name, help);
            counter!(name, &labels)
        };

        Self {
            running: gauge("mpcal_raft_running", "1 while the replica runs."),
            leader: gauge(
                "mpcal_raft_leader",
                "The id of the leader, or 0 if the replica knows none or has stopped.",
            ),
            term: gauge("mpcal_raft_term", "The Raft term."),
            applied_index: gauge(
                "mpcal_raft_applied_index",
                "The index of the last applied log entry.",
            ),
            diverged: gauge(
                "mpcal_raft_diverged",
                "1 if replicas have computed different results since this one started.",
            ),
            commands: counter(
                "mpcal_raft_commands_total",
                "The number of applied commands.",
            ),
            snapshots: counter(
                "mpcal_raft_snapshots_total",
                "The number of snapshots that the replica has taken.",
            ),
        }
    }

    /// Resets the gauges that describe the replica's data, which has been deleted.
    pub(crate) fn clear(&self) {
        for gauge in [&self.term, &self.applied_index, &self.diverged] {
            gauge.set(0);
        }
    }
}
