//! Tests of etcd's guarantees for watches: order, compaction, progress, fragments and slow clients.

use futures_util::{StreamExt, stream};
use raftkv::etcd::api::watch_create_request::FilterType;
use raftkv::etcd::api::watch_request::RequestUnion;
use raftkv::etcd::api::{
    CompactionRequest, DeleteRangeRequest, PutRequest, RequestOp, TxnRequest, WatchCancelRequest,
    WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse, request_op,
};
use tokio::sync::mpsc;
use tonic::Streaming;

use crate::Connection;
use crate::cluster::Cluster;
use crate::node::Node;

/// The client side of a gRPC watch stream.
pub struct Watches {
    requests: mpsc::UnboundedSender<RequestUnion>,
    responses: Streaming<WatchResponse>,
}

impl Watches {
    pub async fn open(to: &mut Connection) -> Self {
        let (requests, mut outgoing) = mpsc::unbounded_channel();
        // etcd sends the response's headers only with its first message, so ask for one.
        let refused = WatchCreateRequest {
            range_end: "a".into(),
            ..watch("b", 0)
        };
        requests
            .send(RequestUnion::CreateRequest(refused))
            .expect("the stream is open");
        let outgoing = stream::poll_fn(move |cx| outgoing.poll_recv(cx));
        let outgoing = outgoing.map(|request| WatchRequest {
            request_union: Some(request),
        });
        let responses = to
            .watch
            .watch(outgoing)
            .await
            .expect("the request succeeds")
            .into_inner();
        let mut watches = Self {
            requests,
            responses,
        };
        assert!(watches.next().await.canceled);
        watches
    }

    fn send(&self, request: RequestUnion) {
        self.requests.send(request).expect("the stream is open");
    }

    pub async fn next(&mut self) -> WatchResponse {
        self.responses
            .message()
            .await
            .expect("the stream is open")
            .expect("the stream has another message")
    }

    pub async fn create(&mut self, request: WatchCreateRequest) -> WatchResponse {
        self.send(RequestUnion::CreateRequest(request));
        let response = self.next().await;
        assert!(response.created, "{response:?}");
        response
    }

    /// Asks for the stream's progress. Returns the responses before the answer, and the answer's revision.
    async fn until_progress(&mut self) -> (Vec<WatchResponse>, i64) {
        self.send(RequestUnion::ProgressRequest(WatchProgressRequest {}));
        let mut responses = Vec::new();
        loop {
            match self.next().await {
                WatchResponse {
                    watch_id: -1,
                    header: Some(header),
                    ..
                } => return (responses, header.revision),
                response => responses.push(response),
            }
        }
    }
}

pub fn watch(key: &str, start_revision: i64) -> WatchCreateRequest {
    WatchCreateRequest {
        key: key.to_owned().into(),
        start_revision,
        ..Default::default()
    }
}

fn watch_all(start_revision: i64) -> WatchCreateRequest {
    WatchCreateRequest {
        range_end: vec![0].into(),
        ..watch("", start_revision)
    }
}

pub fn put_request(key: &str, size: usize) -> PutRequest {
    PutRequest {
        key: key.to_owned().into(),
        value: vec![0xff; size].into(),
        ..Default::default()
    }
}

pub async fn put(to: &mut Connection, key: &str, size: usize) -> i64 {
    let response = to
        .kv
        .put(put_request(key, size))
        .await
        .expect("the request succeeds")
        .into_inner();
    response.header.expect("the field is set").revision
}

pub async fn compact(to: &mut Connection, revision: i64) {
    to.kv
        .compact(CompactionRequest {
            revision,
            physical: false,
        })
        .await
        .expect("the request succeeds");
}

/// Returns the events as text, such as `a@2` for a put and `-a@3` for a deletion.
fn events(responses: &[WatchResponse]) -> Vec<String> {
    let events = responses.iter().flat_map(|response| &response.events);
    let kvs = events.map(|event| {
        (
            ["", "-"][event.r#type as usize],
            event.kv.as_ref().expect("the field is set"),
        )
    });
    kvs.map(|(sign, kv)| format!("{sign}{}@{}", kv.key.escape_ascii(), kv.mod_revision))
        .collect()
}

#[tokio::test]
async fn events_follow_the_operations_and_start_at_the_compacted_revision() {
    let cluster = Cluster::start();
    let mut server = Connection::to(cluster.etcd[0]).await;
    put(&mut server, "m", 1).await;
    let operations = [
        request_op::Request::RequestPut(put_request("z", 1)),
        request_op::Request::RequestDeleteRange(DeleteRangeRequest {
            key: "m".into(),
            ..Default::default()
        }),
        request_op::Request::RequestPut(put_request("a", 1)),
    ];
    let success = operations
        .map(|request| RequestOp {
            request: Some(request),
        })
        .into();
    server
        .kv
        .txn(TxnRequest {
            success,
            ..Default::default()
        })
        .await
        .expect("the request succeeds");
    compact(&mut server, 3).await;

    let mut watches = Watches::open(&mut server).await;
    watches.create(watch_all(3)).await;
    let (responses, revision) = watches.until_progress().await;
    assert_eq!(
        (events(&responses), revision),
        (["z@3", "-m@3", "a@3"].map(String::from).into(), 3)
    );
    watches
        .create(WatchCreateRequest {
            filters: vec![FilterType::Noput.into()],
            ..watch_all(3)
        })
        .await;
    assert_eq!(events(&watches.until_progress().await.0), ["-m@3"]);
    let id = watches.create(watch_all(2)).await.watch_id;
    let cancelled = watches.next().await;
    assert_eq!(
        (
            cancelled.watch_id,
            cancelled.canceled,
            cancelled.compact_revision
        ),
        (id, true, 3)
    );
}

#[tokio::test]
async fn compaction_cancels_no_watch_that_keeps_up() {
    let cluster = Cluster::start();
    let leader = cluster.leader();
    let mut writer = Connection::to(cluster.etcd[leader]).await;
    let mut watches =
        Watches::open(&mut Connection::to(cluster.etcd[(leader + 1) % 3]).await).await;
    watches.create(watch("quiet", 0)).await;
    watches.create(watch("busy", 0)).await;
    for _ in 0..40 {
        put(&mut writer, "busy", 1).await;
        let revision = put(&mut writer, "other", 1).await;
        compact(&mut writer, revision).await;
    }
    put(&mut writer, "quiet", 1).await;
    let mut seen = Vec::new();
    while seen.len() < 41 {
        let response = watches.next().await;
        assert!(!response.canceled, "{response:?}");
        seen.extend(events(&[response]));
    }
    assert!(seen.contains(&"quiet@82".to_owned()), "{seen:?}");
}

#[tokio::test]
async fn progress_never_overtakes_an_event_or_precedes_a_watch() {
    let cluster = Cluster::start();
    let mut server = Connection::to(cluster.etcd[0]).await;
    // The history needs several responses.
    for _ in 0..6 {
        put(&mut server, "a", 600_000).await;
    }
    let mut watches = Watches::open(&mut server).await;
    watches.create(watch("a", 1)).await;
    let (responses, revision) = watches.until_progress().await;
    assert_eq!(
        (responses.len(), events(&responses).len(), revision),
        (3, 6, 7)
    );

    let future = watches.create(watch("a", 10)).await.watch_id;
    watches.send(RequestUnion::ProgressRequest(WatchProgressRequest {}));
    for revision in 8..=9 {
        put(&mut server, "a", 1).await;
        assert_eq!(events(&[watches.next().await]), [format!("a@{revision}")]);
    }
    put(&mut server, "a", 1).await;
    let (responses, _) = watches.until_progress().await;
    assert_eq!(events(&responses), ["a@10", "a@10"]);
    assert!(responses.iter().any(|response| response.watch_id == future));
}

#[tokio::test]
async fn a_large_revision_is_split_only_on_request() {
    let node = Node::start(&[("max-request-bytes", "15000")]).await;
    let mut server = Connection::to(node.port).await;
    for key in ["a", "b", "c"] {
        put(&mut server, key, 6000).await;
    }
    let all = DeleteRangeRequest {
        key: "a".into(),
        range_end: "z".into(),
        prev_kv: false,
    };
    server
        .kv
        .delete_range(all)
        .await
        .expect("the request succeeds");
    let mut watches = Watches::open(&mut server).await;
    for (fragment, expected) in [(false, &[(3, false)][..]), (true, &[(2, true), (1, false)])] {
        watches
            .create(WatchCreateRequest {
                fragment,
                prev_kv: true,
                ..watch_all(5)
            })
            .await;
        let (responses, _) = watches.until_progress().await;
        assert_eq!(
            Vec::from_iter(
                responses
                    .iter()
                    .map(|response| (response.events.len(), response.fragment))
            ),
            expected
        );
    }
}

#[tokio::test]
async fn a_stream_has_any_number_of_watches_with_distinct_ids() {
    let cluster = Cluster::start();
    let mut server = Connection::to(cluster.etcd[0]).await;
    let mut watches = Watches::open(&mut server).await;
    let chosen = WatchCreateRequest {
        watch_id: 1,
        ..watch("chosen", 0)
    };
    assert_eq!(watches.create(chosen.clone()).await.watch_id, 1);
    for refused in [
        chosen,
        watch("a", -1),
        WatchCreateRequest {
            range_end: "a".into(),
            ..watch("a", 0)
        },
    ] {
        let response = watches.create(refused).await;
        assert!(
            response.canceled && response.watch_id == -1 && !response.cancel_reason.is_empty(),
            "{response:?}"
        );
    }
    let ids = (0..4200).filter(|id| *id != 1);
    ids.clone()
        .for_each(|id| watches.send(RequestUnion::CreateRequest(watch(&format!("key {id}"), 0))));
    for id in ids {
        assert_eq!(watches.next().await.watch_id, id);
    }
    watches.send(RequestUnion::CancelRequest(WatchCancelRequest {
        watch_id: 7,
    }));
    assert!(watches.next().await.canceled);
    put(&mut server, "key 7", 1).await;
    put(&mut server, "key 4199", 1).await;
    let response = watches.next().await;
    assert_eq!(
        (response.watch_id, events(&[response])),
        (4199, vec!["key 4199@3".to_owned()])
    );
}
