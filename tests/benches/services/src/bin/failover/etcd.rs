//! etcd's command line and client.
//!
//! The client speaks gRPC, because etcd's JSON gateway would add a proxy's work to each put. It encodes the one message
//! itself, so that the benchmark needs no protobuf compiler.

use std::net::SocketAddr;

use axum::body::Body;
use axum::http::header::{CONTENT_TYPE, TE};
use axum::http::{Method, Request, Uri};
use hyper::client::conn::http2::{self, SendRequest};
use hyper_util::rt::TokioExecutor;

use crate::Result;
use crate::client::{HttpClient, open_stream, read_body};
use crate::load::{self, Caller};
use crate::server::Role;

/// The protobuf tags of the fields `key` and `value` of a `PutRequest`.
const KEY_TAG: u8 = 0x0a;
const VALUE_TAG: u8 = 0x12;

/// Returns the arguments of the server at `position` of `peers`. It keeps all defaults, so it fsyncs before it responds.
pub fn arguments(position: usize, peers: &[SocketAddr], client: SocketAddr) -> String {
    let member = |(at, peer)| format!("server-{at}=http://{peer}");
    let members = Vec::from_iter(peers.iter().enumerate().map(member)).join(",");
    let peer = peers[position];
    format!(
        "--name server-{position} --data-dir data/{position} --initial-cluster {members} \
         --listen-peer-urls http://{peer} --initial-advertise-peer-urls http://{peer} \
         --listen-client-urls http://{client} --advertise-client-urls http://{client}"
    )
}

/// Returns the role of the server to which `client` is connected.
pub async fn role(client: &mut HttpClient) -> Result<Role> {
    let (_, metrics) = client.send(Method::GET, "/metrics", Vec::new()).await?;
    let metrics = str::from_utf8(&metrics)?;
    Ok(if metrics.contains("\netcd_server_is_leader 1\n") {
        Role::Leader
    } else if metrics.contains("\netcd_server_has_leader 1\n") {
        Role::Follower
    } else {
        Role::NotReady
    })
}

/// One HTTP/2 connection. Clones share it, as the callers of etcd's own client do.
#[derive(Clone)]
pub struct EtcdClient {
    sender: SendRequest<Body>,
    put: Uri,
}

impl EtcdClient {
    pub async fn connect(address: SocketAddr) -> Result<Self> {
        let stream = open_stream(address).await?;
        let (sender, connection) = http2::handshake(TokioExecutor::new(), stream).await?;
        tokio::spawn(connection);

        let put = format!("http://{address}/etcdserverpb.KV/Put").parse()?;
        Ok(Self { sender, put })
    }
}

impl Caller for EtcdClient {
    async fn try_put(&mut self, number: u64) -> Result<bool> {
        let (key, order) = load::entry(number);
        let frame = put_frame(key.as_bytes(), &serde_json::to_vec(&order)?);
        let request = Request::post(self.put.clone())
            .header(CONTENT_TYPE, "application/grpc")
            .header(TE, "trailers")
            .body(Body::from(frame))?;

        self.sender.ready().await?;
        let response = self.sender.send_request(request).await?;
        let is_success = response.status().is_success();

        // The response to a failed call has a gRPC status, but no message.
        Ok(is_success && !read_body(response).await?.is_empty())
    }
}

/// Returns a `PutRequest` in an uncompressed gRPC frame.
fn put_frame(key: &[u8], value: &[u8]) -> Vec<u8> {
    let length = (key.len() + value.len() + 4) as u32;
    let mut frame = vec![0];
    frame.extend(length.to_be_bytes());

    for (tag, field) in [(KEY_TAG, key), (VALUE_TAG, value)] {
        assert!(field.len() < 0x80, "the length is a varint of one byte");
        frame.extend([tag, field.len() as u8]);
        frame.extend(field);
    }
    frame
}
