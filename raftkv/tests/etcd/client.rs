//! Tests of `raftkv::client` and of the method that makes its retries safe.

use std::convert::Infallible;
use std::future::poll_fn;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use mpcal_runtime::value::Seq;
use parking_lot::Mutex;
use raftkv::client::{Client, Credentials, Error};
use raftkv::etcd::api::extension::SubmitRequest;
use raftkv::etcd::api::extension::raftkv_client::RaftkvClient;
use raftkv::etcd::api::kv_client::KvClient;
use raftkv::etcd::api::request_op::Request;
use raftkv::etcd::api::{CompactionRequest, PutRequest, RequestOp, TxnRequest};
use raftkv::model::{Action, Command};
use raftkv::text;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tonic::body::Body;
use tonic::codegen::Service;
use tonic::{Code, Status};

use crate::cluster::{TIMEOUT, free_port};
use crate::node::{Gateway, Node, channel, connect, listen};

fn command(actions: &[&Action]) -> Command {
    Command {
        reads: false,
        conditions: Seq::new(),
        then: actions.iter().copied().cloned().collect(),
        otherwise: Seq::new(),
    }
}

fn transaction(request: Request) -> TxnRequest {
    TxnRequest {
        success: vec![RequestOp {
            request: Some(request),
        }],
        ..TxnRequest::default()
    }
}

#[tokio::test]
async fn a_duplicate_gets_the_first_outcome_and_has_no_effect() {
    let node = Node::start(&[]).await;
    let put = transaction(Request::RequestPut(PutRequest {
        key: "key".into(),
        ..PutRequest::default()
    }));
    let submit = async |txn: &TxnRequest, session, number| {
        let request = SubmitRequest {
            txn: Some(txn.clone()),
            session,
            number,
            seen: 0,
        };
        let response = RaftkvClient::new(channel(node.port)).submit(request).await;
        let header = response.map_err(|status| status.code())?.into_inner().txn;
        Ok(header.unwrap().header.unwrap().revision)
    };

    for (number, revision) in [(1, 2), (1, 2), (2, 3), (2, 3)] {
        assert_eq!(submit(&put, 77, number).await, Ok(revision));
    }

    let nested = transaction(Request::RequestTxn(put.clone()));
    for (txn, session, number) in [(&nested, 77, 2), (&put, -77, 1), (&put, 78, 0)] {
        let refused = submit(txn, session, number).await;
        assert_eq!(refused, Err(Code::InvalidArgument));
    }
}

/// Forwards connections to `port`. While `drops_response` is set, the next response that contains "first" closes its
/// connection instead.
async fn proxy(port: u16, drops_response: Arc<AtomicBool>) -> SocketAddr {
    let (listener, address) = listen().await;
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            let (mut requests, mut to_client) = client.into_split();
            let (mut responses, mut to_server) = connect(port).await.into_split();
            let drops_response = drops_response.clone();
            tokio::spawn(async move { tokio::io::copy(&mut requests, &mut to_server).await });
            tokio::spawn(async move {
                let mut bytes = [0; 4096];
                while let Ok(length @ 1..) = responses.read(&mut bytes).await {
                    let bytes = &bytes[..length];
                    let is_lost = bytes.windows(5).any(|part| part == b"first")
                        && drops_response.swap(false, Ordering::SeqCst);
                    if is_lost || to_client.write_all(bytes).await.is_err() {
                        return;
                    }
                }
            });
        }
    });
    address
}

#[tokio::test]
async fn a_write_whose_response_is_lost_is_applied_once() {
    let node = Node::start(&[]).await;
    let drops_response = Arc::new(AtomicBool::new(true));
    let address = proxy(node.port, drops_response.clone()).await;
    let client = Client::new([(1, address)].into(), None, TIMEOUT);

    assert_eq!(client.put("key", "first").await.unwrap(), 1);
    assert_eq!(client.put("key", "second").await.unwrap(), 2);
    assert!(!drops_response.load(Ordering::SeqCst));
    assert_eq!(client.get("key").await.unwrap().unwrap().version, 2);
}

#[tokio::test]
async fn a_client_never_fails_over_to_another_cluster() {
    let other = Node::start(&[]).await;
    let url = format!("http://127.0.0.1:{}", other.port);
    let node = Node::start(&[("advertise-client-urls", &url)]).await;
    let endpoints = [node.port, other.port].map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
    let client = Client::connect(&endpoints, None, TIMEOUT / 15)
        .await
        .unwrap();

    drop(node);
    let written = client.put("key", "value").await;
    assert!(matches!(written, Err(Error::TimedOut)), "{written:?}");
    let stranger = other.client(None).await.unwrap();
    assert_eq!(stranger.get("key").await.unwrap(), None);
}

/// Forwards gRPC calls to `port`, except those for whose path `intercept` returns a status.
async fn grpc_proxy(
    port: u16,
    intercept: impl Fn(&str) -> Option<Status> + Clone + Send + 'static,
) -> SocketAddr {
    let service = service_fn(move |request: hyper::Request<Incoming>| {
        let status = intercept(request.uri().path());
        async move {
            if let Some(status) = status {
                return Ok::<_, Infallible>(status.into_http());
            }
            let mut server = channel(port);
            poll_fn(|cx| server.poll_ready(cx)).await.unwrap();
            Ok(server.call(request.map(Body::new)).await.unwrap())
        }
    });

    let (listener, address) = listen().await;
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let http = http2::Builder::new(TokioExecutor::new());
            tokio::spawn(http.serve_connection(TokioIo::new(stream), service.clone()));
        }
    });
    address
}

#[tokio::test]
async fn a_discovered_address_gets_a_login_only_if_it_names_the_cluster() {
    // The server advertises a proxy, which leads to itself, to another cluster, or to a server like etcd.
    for (is_own, can_identify) in [(true, true), (false, true), (true, false)] {
        let other = Node::start(&[]).await;
        let own_port = free_port();
        let has_login = Arc::new(AtomicBool::new(false));
        let seen = has_login.clone();
        let intercept = move |path: &str| {
            seen.fetch_or(path.ends_with("/Authenticate"), Ordering::SeqCst);
            (path.ends_with("/Identify") && !can_identify).then(|| Status::unimplemented(""))
        };
        let proxy = grpc_proxy(if is_own { own_port } else { other.port }, intercept).await;

        let mut node = Node::start(&[
            (
                "listen-client-urls",
                &format!("http://127.0.0.1:{own_port}"),
            ),
            ("advertise-client-urls", &format!("http://{proxy}")),
        ])
        .await;
        node.port = own_port;
        Gateway::new(node.port).enable_auth().await;
        let credentials = Credentials::default().user("root", "root");
        let client = node.client(credentials).await.unwrap();
        while client.members().await.unwrap()[0].address.is_none() {}

        let status = client.status().await.unwrap().pop_first().unwrap().1;
        assert_eq!(status.is_ok(), is_own && can_identify, "{status:?}");
        assert_eq!(has_login.load(Ordering::SeqCst), status.is_ok());
    }
}

#[tokio::test]
async fn a_server_like_etcd_gets_a_write_again_only_if_it_had_no_effect() {
    let node = Node::start(&[]).await;
    let next_failure = Arc::new(Mutex::new(None));
    let failure = next_failure.clone();
    let intercept = move |path: &str| match path {
        "/raftkvpb.Raftkv/Submit" => Some(Status::unimplemented("")),
        "/etcdserverpb.KV/Txn" => failure.lock().take(),
        _ => None,
    };
    let address = grpc_proxy(node.port, intercept).await;
    let client = Client::new([(1, address)].into(), None, TIMEOUT);
    let put_after = async |failure: Status| {
        *next_failure.lock() = Some(failure);
        client.put("key", "value").await
    };

    let busy = put_after(Status::resource_exhausted("etcdserver: too many requests")).await;
    assert_eq!(busy.unwrap(), 1);
    let in_doubt = put_after(Status::unavailable("etcdserver: request timed out")).await;
    assert!(matches!(in_doubt, Err(Error::Forgotten)), "{in_doubt:?}");
    let denied = put_after(Status::permission_denied("etcdserver: permission denied")).await;
    assert!(matches!(denied, Err(Error::Refused(_))), "{denied:?}");
    assert_eq!(client.get("key").await.unwrap().unwrap().version, 1);
}

#[tokio::test]
async fn ranges_keep_their_bounds_and_their_limit() {
    let node = Node::start(&[("max-txn-range-keys", "3")]).await;
    let client = node.client(None).await.unwrap();
    for key in ["a", "b"] {
        client.put(key, "old").await.unwrap();
    }
    let get = |from: &str, to: &str| Action::Get {
        from: from.into(),
        to: to.into(),
    };

    let all = get("", text::END.as_str());
    for (range, count) in [
        (&all, 2),
        (&get("a", "a"), 1),
        (&get("a", "b"), 1),
        (&get("b", "a"), 0),
        (&get("a", ""), 0),
        (&get("", "\0"), 0),
    ] {
        let outcome = client.run(command(&[range])).await.unwrap();
        assert_eq!(outcome.results.at(1).unwrap().len(), count, "{range:?}");
    }

    let put = Action::Put {
        key: "a".into(),
        value: "new".into(),
        lease: 0,
    };
    let refused = client.run(command(&[&put, &all, &all])).await;
    assert!(matches!(refused, Err(Error::Refused(_))), "{refused:?}");
    assert_eq!(client.get("a").await.unwrap().unwrap().value, "old");
}

#[tokio::test]
async fn a_watch_reports_no_change_whose_previous_value_is_compacted() {
    let node = Node::start(&[]).await;
    let client = node.client(None).await.unwrap();
    for value in ["2", "3", "4"] {
        client.put("key", value).await.unwrap();
    }
    let compaction = CompactionRequest {
        revision: 3,
        ..CompactionRequest::default()
    };
    let mut kv = KvClient::new(channel(node.port));
    kv.compact(compaction).await.unwrap();

    let first_event = async |revision| {
        let mut watcher = client.watch("key", revision);
        loop {
            if let Some(event) = watcher.next().await?.pop() {
                return Ok(event);
            }
        }
    };
    for revision in [2, 3] {
        let lost = first_event(revision).await;
        assert!(matches!(lost, Err(Error::Compacted(3))), "{lost:?}");
    }
    assert_eq!(first_event(4).await.unwrap().before.unwrap().value, "3");
}
