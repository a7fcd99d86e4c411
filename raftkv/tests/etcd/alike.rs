//! Differential testing against etcd: the same random requests must get the same responses, including errors.

use std::fs;
use std::process::{Command, Stdio};
use std::time::Duration;

use mpcal_test_support::{CommandExt, Process};
use raftkv::etcd::api::compare::{CompareResult, CompareTarget, TargetUnion};
use raftkv::etcd::api::range_request::{SortOrder, SortTarget};
use raftkv::etcd::api::request_op::Request;
use raftkv::etcd::api::watch_create_request::FilterType;
use raftkv::etcd::api::{
    CompactionRequest, Compare, DeleteRangeRequest, Event, LeaseGrantRequest, LeaseLeasesRequest,
    LeaseRevokeRequest, LeaseTimeToLiveRequest, PutRequest, RangeRequest, RequestOp,
    ResponseHeader, TxnRequest, WatchCreateRequest,
};
use tokio::time::{sleep, timeout};

use crate::cluster::{Cluster, free_port};
use crate::watches::Watches;
use crate::{Connection, require};

/// The keys that requests use. There are few, so that requests collide, and some are not valid UTF-8.
const KEYS: [&[u8]; 8] = [
    b"a",
    b"a\0",
    b"a\x7f",
    b"a\x80",
    b"b",
    b"b\xff",
    "ü".as_bytes(),
    b"\xff\xff",
];
const LEASES: u64 = 4;
/// The timeout for etcd's startup, generous enough for a loaded machine.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(60);

/// A single-node etcd process, which is killed on drop.
struct Etcd {
    _process: Process,
    port: u16,
    _data: tempfile::TempDir,
}

impl Etcd {
    fn start() -> Self {
        let data = tempfile::tempdir().expect("a directory can be made");
        let port = free_port();
        let peers = free_port();
        let clients = format!("http://127.0.0.1:{port}");
        let peers = format!("http://127.0.0.1:{peers}");
        let log = fs::File::create(data.path().join("log")).expect("a file can be written");
        let process = Command::new("etcd")
            .args([
                "--data-dir",
                &data.path().join("data").display().to_string(),
            ])
            .args([
                "--listen-client-urls",
                &clients,
                "--advertise-client-urls",
                &clients,
            ])
            .args([
                "--listen-peer-urls",
                &peers,
                "--initial-advertise-peer-urls",
                &peers,
            ])
            .args(["--initial-cluster", &format!("default={peers}")])
            .stdout(Stdio::null())
            .stderr(log)
            .start();
        Self {
            _process: process,
            port,
            _data: data,
        }
    }
}

/// A generator of random requests.
struct RequestGenerator(fastrand::Rng);

impl RequestGenerator {
    fn below(&mut self, n: u64) -> i64 {
        self.0.u64(..n) as i64
    }

    fn chance(&mut self, percent: u8) -> bool {
        self.0.u8(..100) < percent
    }

    fn key(&mut self) -> Vec<u8> {
        KEYS[self.0.usize(..KEYS.len())].to_vec()
    }

    /// Returns a random `range_end`: a key, or one of the special values for a single key and an unbounded range.
    fn end(&mut self) -> Vec<u8> {
        match self.below(4) {
            0 | 1 => Vec::new(),
            2 => vec![0],
            _ => self.key(),
        }
    }

    fn range(&mut self, revision: i64) -> RangeRequest {
        let mut request = RangeRequest {
            key: self.key().into(),
            range_end: self.end().into(),
            ..Default::default()
        };
        request.limit = if self.chance(30) { self.below(4) } else { 0 };
        request.set_sort_order(
            [SortOrder::None, SortOrder::Ascend, SortOrder::Descend][self.0.usize(..3)],
        );
        let targets = [
            SortTarget::Key,
            SortTarget::Version,
            SortTarget::Create,
            SortTarget::Mod,
            SortTarget::Value,
        ];
        request.set_sort_target(targets[self.0.usize(..5)]);
        // etcd applies the limit before it sorts, if there is a target but no order.
        if request.sort_order() == SortOrder::None && request.sort_target() != SortTarget::Key {
            request.limit = 0;
        }
        (request.keys_only, request.count_only) = (self.chance(20), self.chance(10));
        if self.chance(20) {
            (request.min_mod_revision, request.max_create_revision) =
                (self.below(revision as u64 + 2), revision / 2);
        }
        request
    }

    /// Returns a range request that may be for a past, compacted or future revision.
    fn range_at_any_revision(&mut self, revision: i64) -> RangeRequest {
        let past = if self.chance(70) {
            revision + 2 - self.below(12)
        } else {
            self.below(revision as u64 + 3)
        };
        RangeRequest {
            revision: if self.chance(40) { past.max(0) } else { 0 },
            ..self.range(revision)
        }
    }

    fn put(&mut self) -> PutRequest {
        let lease = if self.chance(20) {
            1 + self.below(LEASES)
        } else {
            0
        };
        let mut request = PutRequest {
            key: self.key().into(),
            value: self.key().into(),
            lease,
            prev_kv: self.chance(50),
            ..Default::default()
        };
        if self.chance(15) {
            (request.ignore_value, request.ignore_lease) = (self.chance(50), self.chance(50));
            if self.chance(90) {
                request.value.clear();
                request.lease = 0;
            }
        }
        request
    }

    fn delete(&mut self) -> DeleteRangeRequest {
        DeleteRangeRequest {
            key: self.key().into(),
            range_end: self.end().into(),
            prev_kv: self.chance(50),
        }
    }

    fn compare(&mut self, revision: i64) -> Compare {
        let mut compare = Compare {
            key: self.key().into(),
            range_end: self.end().into(),
            ..Default::default()
        };
        let results = [
            CompareResult::Equal,
            CompareResult::Greater,
            CompareResult::Less,
            CompareResult::NotEqual,
        ];
        compare.set_result(results[self.0.usize(..4)]);
        let past = self.below(revision as u64 + 1);
        let (target, with) = match self.below(5) {
            0 => (CompareTarget::Version, TargetUnion::Version(self.below(4))),
            1 => (CompareTarget::Create, TargetUnion::CreateRevision(past)),
            2 => (CompareTarget::Mod, TargetUnion::ModRevision(past)),
            3 => (CompareTarget::Value, TargetUnion::Value(self.key().into())),
            _ => (
                CompareTarget::Lease,
                TargetUnion::Lease(self.below(LEASES + 1)),
            ),
        };
        compare.set_target(target);
        compare.target_union = Some(with);
        compare
    }

    /// Returns a transaction in which others are nested up to `depth` levels deep.
    fn transaction(&mut self, revision: i64, depth: u8) -> TxnRequest {
        let compare = (0..self.below(3)).map(|_| self.compare(revision)).collect();
        let mut operations = || {
            (0..self.below(4))
                .map(|_| self.operation(revision, depth))
                .collect()
        };
        TxnRequest {
            compare,
            success: operations(),
            failure: operations(),
        }
    }

    fn operation(&mut self, revision: i64, depth: u8) -> RequestOp {
        let request = match self.below(8) {
            0..=2 => Request::RequestPut(self.put()),
            3 => Request::RequestDeleteRange(self.delete()),
            4 | 5 if depth > 0 => Request::RequestTxn(self.transaction(revision, depth - 1)),
            _ => Request::RequestRange(self.range_at_any_revision(revision)),
        };
        RequestOp {
            request: Some(request),
        }
    }

    /// Returns a transaction that etcd can run. It crashes on a put that keeps the value or the lease of a key that the
    /// same transaction has deleted.
    fn safe_transaction(&mut self, revision: i64) -> TxnRequest {
        loop {
            let request = self.transaction(revision, 2);
            let text = format!("{request:?}");
            let keeps = text.contains("ignore_value: true") || text.contains("ignore_lease: true");
            if !keeps || !text.contains("DeleteRange") {
                return request;
            }
        }
    }

    fn watch(&mut self, start_revision: i64) -> WatchCreateRequest {
        let filter = [FilterType::Noput, FilterType::Nodelete][self.0.usize(..2)];
        let filters = Vec::from_iter(self.chance(30).then_some(filter.into()));
        let key = self.key().into();
        let range_end = self.end().into();
        let prev_kv = self.chance(50);
        WatchCreateRequest {
            key,
            range_end,
            start_revision,
            filters,
            prev_kv,
            ..Default::default()
        }
    }
}

/// Clears everything in a header except the revision, because the cluster and member ids differ between the systems.
fn normalize_header(header: &mut Option<ResponseHeader>) {
    if let Some(header) = header {
        *header = ResponseHeader {
            revision: header.revision,
            ..Default::default()
        };
    }
}

/// Sends the random request with seed `number`, updates `revision`, and returns the normalized response as text.
async fn send_random_request(
    to: &mut Connection,
    number: u64,
    revision: &mut i64,
    may_compact: bool,
) -> String {
    let mut random = RequestGenerator(fastrand::Rng::with_seed(number));
    let now = *revision;
    macro_rules! call {
        ($client:ident . $method:ident ( $request:expr ), $response:ident => $change:block) => {
            match to.$client.$method($request).await {
                Ok(response) => {
                    let mut $response = response.into_inner();
                    normalize_header(&mut $response.header);
                    *revision = $response.header.map_or(now, |header| header.revision);
                    $change
                    format!("{:?}", $response)
                }
                Err(status) => format!("{:?}: {}", status.code(), status.message()),
            }
        };
    }
    match random.below(20) {
        0..=5 => call!(kv.put(random.put()), response => {}),
        6..=8 => call!(kv.range(random.range_at_any_revision(now)), response => {}),
        9 => call!(kv.delete_range(random.delete()), response => {}),
        10..=15 => call!(kv.txn(random.safe_transaction(now)), response => {}),
        16 => {
            let ttl = 1000 + random.below(5);
            let id = 1 + random.below(LEASES);
            call!(lease.lease_grant(LeaseGrantRequest { ttl, id }), response => {})
        }
        17 => {
            let id = 1 + random.below(LEASES);
            call!(lease.lease_revoke(LeaseRevokeRequest { id }), response => {})
        }
        18 if may_compact && random.chance(30) => {
            let revision = (now + 2 - random.below(20)).max(2);
            call!(kv.compact(CompactionRequest { revision, physical: true }), response => {})
        }
        18 => call!(lease.lease_leases(LeaseLeasesRequest {}), response => {
            response.leases.sort_by_key(|lease| lease.id);
        }),
        _ => {
            let id = 1 + random.below(LEASES);
            call!(lease.lease_time_to_live(LeaseTimeToLiveRequest { id, keys: true }), response => {
                response.ttl = response.ttl.signum();
                response.keys.sort();
            })
        }
    }
}

/// Returns the reason for which `request` is refused, or its events up to the put and the deletion of its key that
/// follow the random requests at revision `until`.
async fn events(
    to: &mut Connection,
    request: WatchCreateRequest,
    until: i64,
) -> Result<Vec<Event>, String> {
    let mut watches = Watches::open(to).await;
    let created = watches.create(request).await;
    if created.canceled {
        return Err(created.cancel_reason);
    }
    let mut events: Vec<Event> = Vec::new();
    let revision = |event: &Event| event.kv.as_ref().map_or(0, |kv| kv.mod_revision);
    while events.last().is_none_or(|event| revision(event) <= until) {
        let response = watches.next().await;
        if response.canceled {
            return Err(format!("compacted at {}", response.compact_revision));
        }
        events.extend(response.events);
    }
    events.retain(|event| revision(event) <= until);
    Ok(events)
}

#[tokio::test]
#[ignore = "needs etcd: cargo xtask corpus"]
async fn responses_match_etcd() {
    require("etcd");
    let number = |name: &str, or| {
        std::env::var(name)
            .ok()
            .and_then(|text| text.parse().ok())
            .unwrap_or(or)
    };
    let (seed, count): (u64, u64) = (number("SEED", 1), number("REQUESTS", 500));
    let etcd = Etcd::start();
    let cluster = Cluster::start();
    let mut theirs = Connection::to(etcd.port).await;
    let mut ours = Connection::to(cluster.etcd[0]).await;
    let started = async {
        while theirs
            .kv
            .range(RangeRequest {
                key: "a".into(),
                ..Default::default()
            })
            .await
            .is_err()
        {
            sleep(Duration::from_millis(50)).await;
        }
    };
    timeout(STARTUP_TIMEOUT, started)
        .await
        .expect("etcd starts");
    let mut revision = 1;
    let mut our_revision = 1;
    let mut last_compaction = 1;
    // The last fifth compacts nothing, so that watches can replay it.
    for number in 0..count {
        let may_compact = number < count * 4 / 5;
        let expected =
            send_random_request(&mut theirs, seed << 32 | number, &mut revision, may_compact).await;
        let actual = send_random_request(
            &mut ours,
            seed << 32 | number,
            &mut our_revision,
            may_compact,
        )
        .await;
        // If several operations of a transaction cannot run, etcd 3.4 blames a put, and later releases the first.
        let blames_a_read = actual.starts_with("OutOfRange") && expected.ends_with("not found");
        assert!(
            actual == expected || blames_a_read,
            "request {number} at {revision}: {actual} instead of {expected}"
        );
        last_compaction = if may_compact {
            revision
        } else {
            last_compaction
        };
    }
    // Every watch gets an event after the random ones.
    for to in [&mut theirs, &mut ours] {
        for key in KEYS {
            to.kv
                .put(PutRequest {
                    key: key.into(),
                    ..Default::default()
                })
                .await
                .expect("the request succeeds");
            let delete = DeleteRangeRequest {
                key: key.into(),
                ..Default::default()
            };
            to.kv
                .delete_range(delete)
                .await
                .expect("the request succeeds");
        }
    }
    let mut random = RequestGenerator(fastrand::Rng::with_seed(seed));
    for number in 0..20 {
        let request = random.watch(if number == 0 { 1 } else { last_compaction + 1 });
        let expected = events(&mut theirs, request.clone(), revision).await;
        assert_eq!(
            events(&mut ours, request.clone(), revision).await,
            expected,
            "{request:?}"
        );
    }
}
