//! The page `/metrics`, in Prometheus's text format. A metric that etcd also has keeps etcd's name.

use std::fmt::Write;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

use metrics::Histogram;
use mpcal_runtime::host;
use tokio::time::Instant;
use tonic::Code;

use super::Port;
use super::methods::{METHODS, Method};
use crate::etcd::VERSION;
use crate::state;

/// The content type of the page.
pub(super) const TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";
/// The number of gRPC status codes.
const CODE_COUNT: usize = 17;

/// The number of calls of each method, by status code. A stream is counted when it starts.
pub(super) struct CallCounts(Vec<MethodCounts>);

#[derive(Default)]
struct MethodCounts {
    by_code: [AtomicU64; CODE_COUNT],
    durations: OnceLock<Histogram>,
}

/// A call in progress, which is recorded when it is dropped. Without a status code, it counts as cancelled.
pub(super) struct CallRecord<'p> {
    method: &'static Method,
    counts: &'p MethodCounts,
    started_at: Instant,
    code: Code,
}

impl CallRecord<'_> {
    pub(super) fn set_code(&mut self, code: Code) {
        self.code = code;
    }
}

impl Drop for CallRecord<'_> {
    fn drop(&mut self) {
        self.counts.by_code[self.code as usize].fetch_add(1, Ordering::Relaxed);
        if !self.method.is_unary {
            return;
        }

        let durations = self.counts.durations.get_or_init(|| {
            let (service, name) = self.method.name.split_once('/').unwrap_or_default();
            let labels = [
                ("grpc_method", name),
                ("grpc_service", service),
                ("grpc_type", "unary"),
            ];
            metrics::histogram!("grpc_server_handling_seconds", &labels)
        });
        durations.record(host::now() - self.started_at);
    }
}

impl Default for CallCounts {
    fn default() -> Self {
        Self(METHODS.iter().map(|_| Default::default()).collect())
    }
}

impl CallCounts {
    pub(super) fn start(&self, method: &'static Method) -> CallRecord<'_> {
        let index = METHODS
            .iter()
            .position(|other| std::ptr::eq(other, method))
            .expect("`METHODS` has every method");
        CallRecord {
            method,
            counts: &self.0[index],
            started_at: host::now(),
            code: Code::Cancelled,
        }
    }

    fn render(&self, page: &mut String) {
        describe(
            page,
            "grpc_server_handled_total",
            "The number of answered calls and opened streams.",
        );
        for (method, counts) in METHODS.iter().zip(&self.0) {
            let (service, name) = method.name.split_once('/').unwrap_or_default();
            let counts = (0..)
                .zip(&counts.by_code)
                .map(|(code, count)| (Code::from_i32(code), count.load(Ordering::Relaxed)));
            for (code, count) in counts.filter(|(_, count)| *count > 0) {
                let code = match code {
                    Code::Ok => "OK".to_owned(),
                    Code::Cancelled => "Canceled".to_owned(),
                    other => format!("{other:?}"),
                };
                let labels =
                    format!(r#"grpc_code="{code}",grpc_method="{name}",grpc_service="{service}""#);
                let _ = writeln!(page, "grpc_server_handled_total{{{labels}}} {count}");
            }
        }
    }
}

/// Returns the page.
pub(super) fn render(port: &Port) -> String {
    let service = &port.service;
    let handle = &service.handle;
    let store = service.state.now();
    let settings = &service.settings;
    let leader = handle.live_leader();
    let size = i128::from(service.store_size());
    let version = format!(r#"etcd_server_version{{server_version="{VERSION}"}}"#);
    let id = format!(
        r#"etcd_server_id{{server_id="{:x}"}}"#,
        service.header(0).member_id
    );
    let pending = settings
        .api
        .max_pending_requests
        .saturating_sub(service.command_permits.available_permits());
    let metrics: &[(&str, &str, i128)] = &[
        (&version, "The version of etcd's API.", 1),
        (&id, "The id of this member.", 1),
        (
            "etcd_server_has_leader",
            "1 if this member knows a leader.",
            leader.is_some().into(),
        ),
        (
            "etcd_server_is_leader",
            "1 if this member is the leader.",
            (leader == Some(handle.id)).into(),
        ),
        (
            "etcd_server_is_learner",
            "1 if this member is a learner.",
            handle.is_learner().into(),
        ),
        (
            "etcd_server_proposals_committed_total",
            "The commit index.",
            handle.commit_index().into(),
        ),
        (
            "etcd_server_proposals_applied_total",
            "The applied index.",
            handle.applied_index().into(),
        ),
        (
            "etcd_server_proposals_pending",
            "The number of commands that wait for consensus.",
            pending as i128,
        ),
        (
            "etcd_server_quota_backend_bytes",
            "The quota of the store.",
            settings.storage.quota_bytes.into(),
        ),
        (
            "etcd_mvcc_db_total_size_in_bytes",
            "The size of the store.",
            size,
        ),
        (
            "etcd_mvcc_db_total_size_in_use_in_bytes",
            "The size of the store.",
            size,
        ),
        (
            "etcd_debugging_mvcc_keys_total",
            "The number of keys.",
            store.keys.len() as i128,
        ),
        (
            "etcd_debugging_mvcc_current_revision",
            "The revision of the store.",
            state::revision(&store).into(),
        ),
        (
            "etcd_debugging_mvcc_compact_revision",
            "The revision of the last compaction.",
            store.compacted.into(),
        ),
        (
            "raftkv_leases",
            "The number of leases.",
            store.leases.len() as i128,
        ),
        ("raftkv_term", "The Raft term.", handle.term().into()),
        (
            "raftkv_client_connections",
            "The number of open etcd connections.",
            port.connections.open_count() as i128,
        ),
    ];
    let mut page = String::new();
    for (series, help, value) in metrics {
        describe(&mut page, series.split('{').next().unwrap_or(series), help);
        let _ = writeln!(page, "{series} {value}");
    }
    port.calls.render(&mut page);
    page.extend(settings.api.metrics.as_ref().map(|render| render()));
    page
}

fn describe(page: &mut String, name: &str, help: &str) {
    // etcd has gauges whose names end in `_total`.
    let kind = if name.starts_with("grpc_") {
        "counter"
    } else {
        "gauge"
    };
    let _ = writeln!(page, "# HELP {name} {help}\n# TYPE {name} {kind}");
}
