//! Tests of the etcd API's watches, leases and errors, using the generated gRPC client against three servers.

use std::time::{Duration, Instant};

use futures_util::{StreamExt, stream};
use raftkv::etcd::api::event::EventType;
use raftkv::etcd::api::watch_request::RequestUnion;
use raftkv::etcd::api::{
    CompactionRequest, DeleteRangeRequest, LeaseGrantRequest, LeaseKeepAliveRequest,
    LeaseTimeToLiveRequest, PutRequest, RangeRequest, WatchCancelRequest, WatchCreateRequest,
    WatchProgressRequest, WatchRequest, WatchResponse,
};
use tokio::sync::mpsc;
use tokio::time::sleep;
use tonic::{Code, Streaming};

use crate::Connection;
use crate::cluster::Cluster;

/// The interval at which a test polls for a condition.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

async fn put(to: &mut Connection, key: &str, value: &str, lease: i64) -> i64 {
    let request = PutRequest {
        key: key.to_owned().into(),
        value: value.to_owned().into(),
        lease,
        ..Default::default()
    };
    to.kv
        .put(request)
        .await
        .expect("the request succeeds")
        .into_inner()
        .header
        .expect("the field is set")
        .revision
}

fn all() -> RangeRequest {
    RangeRequest {
        key: vec![0].into(),
        range_end: vec![0].into(),
        ..Default::default()
    }
}

/// The client side of a gRPC watch stream.
struct WatchClientStream {
    requests: mpsc::UnboundedSender<RequestUnion>,
    responses: Streaming<WatchResponse>,
}

impl WatchClientStream {
    async fn open(to: &mut Connection) -> Self {
        let (requests, mut outgoing) = mpsc::unbounded_channel();
        let outgoing = stream::poll_fn(move |cx| outgoing.poll_recv(cx));
        let outgoing = outgoing.map(|request| WatchRequest {
            request_union: Some(request),
        });
        Self {
            requests,
            responses: to
                .watch
                .watch(outgoing)
                .await
                .expect("the request succeeds")
                .into_inner(),
        }
    }

    async fn request(&mut self, request: RequestUnion) -> WatchResponse {
        self.requests.send(request).expect("the stream is open");
        self.next().await
    }

    async fn next(&mut self) -> WatchResponse {
        self.responses
            .message()
            .await
            .expect("the stream is open")
            .expect("the stream has another message")
    }
}

#[tokio::test]
async fn watches_report_past_and_future_changes() {
    let cluster = Cluster::start();
    let mut writer = Connection::to(cluster.etcd[0]).await;
    let mut reader = Connection::to(cluster.etcd[1]).await;
    for value in ["1", "2", "3"] {
        put(&mut writer, "a", value, 0).await;
        put(&mut writer, "b", value, 0).await;
    }
    // A watch that starts in the past replays the history and then continues with new changes.
    let mut watches = WatchClientStream::open(&mut reader).await;
    let past = WatchCreateRequest {
        key: "a".into(),
        start_revision: 4,
        prev_kv: true,
        ..Default::default()
    };
    let created = watches.request(RequestUnion::CreateRequest(past)).await;
    assert!(created.created && !created.canceled, "{created:?}");
    let last = put(&mut writer, "a", "4", 0).await;
    let mut seen = Vec::new();
    while seen.last() != Some(&last) {
        for event in watches.next().await.events {
            let kv = event.kv.expect("the field is set");
            let before = event.prev_kv.expect("the key existed before");
            assert_eq!((&*kv.key, event.r#type), (&b"a"[..], EventType::Put.into()));
            assert_eq!(kv.version, before.version + 1);
            seen.push(kv.mod_revision);
        }
    }
    assert_eq!(seen, [4, 6, 8]);
    // A progress response carries the revision up to which all watches have been served.
    let progress = watches
        .request(RequestUnion::ProgressRequest(WatchProgressRequest {}))
        .await;
    assert_eq!(
        (
            progress.watch_id,
            progress.header.map(|header| header.revision)
        ),
        (-1, Some(last))
    );
    // A cancelled watch reports no further events.
    let cancelled = watches
        .request(RequestUnion::CancelRequest(WatchCancelRequest {
            watch_id: created.watch_id,
        }))
        .await;
    assert!(
        cancelled.canceled && cancelled.watch_id == created.watch_id,
        "{cancelled:?}"
    );
    // A watch that starts at a compacted revision is cancelled instead of silently skipping events.
    writer
        .kv
        .compact(CompactionRequest {
            revision: last,
            physical: false,
        })
        .await
        .expect("the request succeeds");
    put(&mut writer, "a", "5", 0).await;
    reader
        .kv
        .range(all())
        .await
        .expect("the reader catches up with the compaction");
    let compacted = WatchCreateRequest {
        key: "a".into(),
        start_revision: 3,
        ..Default::default()
    };
    assert!(
        watches
            .request(RequestUnion::CreateRequest(compacted))
            .await
            .created
    );
    let refused = watches.next().await;
    assert!(
        refused.canceled && refused.compact_revision == last,
        "{refused:?}"
    );
}

#[tokio::test]
async fn leases_expire_unless_renewed() {
    let cluster = Cluster::start();
    let mut connection = Connection::to(cluster.etcd[2]).await;
    let started = Instant::now();
    for (id, ttl) in [(7, 100), (8, 5)] {
        let granted = connection
            .lease
            .lease_grant(LeaseGrantRequest { id, ttl })
            .await
            .expect("the lease is granted");
        assert_eq!(granted.into_inner().ttl, ttl);
        put(&mut connection, &format!("key {id}"), "", id).await;
    }
    let mut keys = connection
        .kv
        .range(all())
        .await
        .expect("the request succeeds")
        .into_inner()
        .kvs;
    while keys.len() > 1 {
        sleep(POLL_INTERVAL).await;
        keys = connection
            .kv
            .range(all())
            .await
            .expect("the request succeeds")
            .into_inner()
            .kvs;
    }
    assert_eq!(&*keys[0].key, b"key 7");
    assert!(
        started.elapsed() >= Duration::from_secs(5),
        "the lease expired after {:?}",
        started.elapsed()
    );
    assert_eq!(remaining_ttl(&mut connection, 8).await, -1);
    // Renewing a lease restores its full TTL.
    while remaining_ttl(&mut connection, 7).await >= 99 {
        sleep(POLL_INTERVAL).await;
    }
    while remaining_ttl(&mut connection, 7).await < 99 {
        let renew = stream::iter([LeaseKeepAliveRequest { id: 7 }]);
        let mut renewed = connection
            .lease
            .lease_keep_alive(renew)
            .await
            .expect("the request succeeds")
            .into_inner();
        assert_eq!(
            renewed
                .message()
                .await
                .expect("the request succeeds")
                .expect("the request succeeds")
                .ttl,
            100
        );
        sleep(POLL_INTERVAL).await;
    }
}

/// Returns the remaining TTL of a lease in seconds, or -1 if the lease does not exist.
async fn remaining_ttl(connection: &mut Connection, id: i64) -> i64 {
    let request = LeaseTimeToLiveRequest { id, keys: false };
    connection
        .lease
        .lease_time_to_live(request)
        .await
        .expect("the request succeeds")
        .into_inner()
        .ttl
}

#[tokio::test]
async fn every_server_returns_large_previous_values() {
    let cluster = Cluster::start();
    for port in &cluster.etcd {
        let mut connection = Connection::to(*port).await;
        for key in ["a", "b", "c", "d", "e", "f"] {
            put(&mut connection, key, &"large ".repeat(50_000), 0).await;
        }
        let range = DeleteRangeRequest {
            key: "a".into(),
            range_end: vec![0].into(),
            prev_kv: true,
        };
        let deleted = connection
            .kv
            .delete_range(range)
            .await
            .expect("the request succeeds")
            .into_inner();
        assert_eq!((deleted.deleted, deleted.prev_kvs.len()), (6, 6));
        assert!(deleted.prev_kvs.iter().all(|kv| kv.value.len() == 300_000));
    }
}

#[tokio::test]
async fn errors_have_etcds_codes_and_messages() {
    let cluster = Cluster::start();
    let mut connection = Connection::to(cluster.etcd[0]).await;
    let unknown_lease = PutRequest {
        key: "a".into(),
        lease: 5,
        ..Default::default()
    };
    let error = connection
        .kv
        .put(unknown_lease)
        .await
        .expect_err("there is no such lease");
    assert_eq!(
        (error.code(), error.message()),
        (Code::NotFound, "etcdserver: requested lease not found")
    );
    let error = connection
        .kv
        .range(RangeRequest {
            revision: 100,
            ..all()
        })
        .await
        .expect_err("the revision is in the future");
    let future = "etcdserver: mvcc: required revision is a future revision";
    assert_eq!((error.code(), error.message()), (Code::OutOfRange, future));
}
