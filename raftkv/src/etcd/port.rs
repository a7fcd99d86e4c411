//! The client port: gRPC, the JSON gateway and the monitoring pages, over HTTP/1.1 or HTTP/2, with or without TLS.
//!
//! gRPC and JSON differ only in their encoding. Both reach the services through [`call`], which applies the rules that
//! hold for every method.

mod authority;
mod call;
mod grpc;
mod health;
mod json;
mod methods;
mod metrics;
mod watch_access;

use std::convert::Infallible;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use bytes::Bytes;
use futures_util::FutureExt;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::header::{ALLOW, CONTENT_TYPE, HeaderValue};
use hyper::server::conn::{http1, http2};
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use mpcal_runtime::host::{self, Listener, Stream};
use tokio::io::AsyncReadExt;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tonic::Status;
use tonic::body::Body;

use self::authority::RepairedStream;
use self::metrics::CallCounts;
use super::EtcdService;
use super::auth::Certificate;
use crate::connections::{self, ConnectionLimit, HostExecutor};
use crate::secret_tls::{self, SecretAcceptor};
use crate::settings::ClientListener;

/// The first bytes of the HTTP/2 connection preface. No HTTP/1.1 request starts with them.
const HTTP2_START: &[u8; 4] = b"PRI ";
/// The time that a new client has for the TLS handshake, and again for its first bytes.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// The time after which an HTTP/1.1 connection without a request is closed.
const IDLE_TIMEOUT: Duration = Duration::from_secs(600);
/// The HTTP/2 flow control window of a stream, in bytes.
const STREAM_WINDOW: u32 = 1 << 20;
/// The HTTP/2 flow control window of a connection, in bytes.
///
/// `h2` closes a connection whose unread frames, at 256 bytes each, exceed half of this window. The window is large
/// enough that a stream of tiny messages, such as lease renewals, is slowed down by its own window first.
const CONNECTION_WINDOW: u32 = 64 << 20;
/// The number of streams that a client may reset before the server has seen them. `h2` closes the connection after 20
/// by default, which a client that cancels its pending calls exceeds.
const MAX_EARLY_RESETS: usize = 16_384;
/// The maximum size of a request's headers, in bytes.
const MAX_HEADER_BYTES: u32 = 64 << 10;

/// The state that all listeners of a server share.
pub(super) struct Port {
    service: EtcdService,
    connections: ConnectionLimit,
    calls: CallCounts,
    secret_tls: SecretAcceptor,
}

/// The state that all requests of one connection share.
struct Connection {
    port: Arc<Port>,
    address: IpAddr,
    certificate: Certificate,
    monitoring_only: bool,
    /// The error for every request, if the connection exceeds the limit.
    refusal: Option<String>,
    streams: Arc<Semaphore>,
}

impl Port {
    pub(super) fn new(service: EtcdService) -> Arc<Self> {
        let connections = ConnectionLimit::new(service.settings.api.max_connections);
        let secret_tls = SecretAcceptor::new(service.settings.consensus.client_secrets());
        Arc::new(Self {
            service,
            connections,
            calls: CallCounts::default(),
            secret_tls,
        })
    }

    /// Serves the clients of `listener` forever.
    pub(super) async fn serve(self: Arc<Self>, listener: Listener, settings: ClientListener) {
        // Health checks must work while clients occupy all connections.
        let limit = match settings.monitoring_only {
            true => ConnectionLimit::new(self.service.settings.api.max_connections.min(64)),
            false => self.connections.clone(),
        };
        let serve = move |stream, address, refusal| {
            self.clone()
                .serve_connection(stream, address, settings.clone(), refusal)
        };
        connections::serve(listener, limit, serve).await;
    }

    async fn serve_connection(
        self: Arc<Self>,
        stream: Stream,
        address: IpAddr,
        listener: ClientListener,
        refusal: Option<String>,
    ) -> Result<()> {
        let (mut stream, user) = match &listener.tls {
            Some(tls) => host::timeout(HANDSHAKE_TIMEOUT, tls.accept(stream, address)).await??,
            None => (stream, None),
        };
        let mut start = [0; HTTP2_START.len()];
        host::timeout(HANDSHAKE_TIMEOUT, stream.read_exact(&mut start)).await??;

        // A client that has the secret starts TLS on any port, also inside the port's own TLS.
        if start[0] == secret_tls::HANDSHAKE_START {
            let handshake = RepairedStream::new(stream, &start, false);
            stream = host::timeout(HANDSHAKE_TIMEOUT, self.secret_tls.accept(handshake)).await??;
            host::timeout(HANDSHAKE_TIMEOUT, stream.read_exact(&mut start)).await??;
        }

        let is_http2 = start == *HTTP2_START;
        let stream = TokioIo::new(RepairedStream::new(stream, &start, is_http2));
        let api = &self.service.settings.api;
        let connection = Arc::new(Connection {
            port: self.clone(),
            address,
            certificate: Certificate {
                is_verified: listener.verifies_clients(),
                is_required: self.service.settings.requires_login(&listener),
                user: user.map(Into::into),
            },
            monitoring_only: listener.monitoring_only,
            refusal,
            streams: Arc::new(Semaphore::new(
                api.max_concurrent_streams.min(Semaphore::MAX_PERMITS),
            )),
        });
        let service = service_fn(move |request| {
            connection
                .clone()
                .respond(request)
                .map(Ok::<_, Infallible>)
                .boxed()
        });
        if !is_http2 {
            let mut http = http1::Builder::new();
            http.timer(TokioTimer::new())
                .header_read_timeout(IDLE_TIMEOUT)
                .max_buf_size(MAX_HEADER_BYTES as usize);
            return Ok(http.serve_connection(stream, service).await?);
        }
        let served = http2::Builder::new(HostExecutor)
            .timer(TokioTimer::new())
            .keep_alive_interval(api.keep_alive_interval)
            .keep_alive_timeout(api.keep_alive_timeout)
            .initial_stream_window_size(STREAM_WINDOW)
            .initial_connection_window_size(CONNECTION_WINDOW)
            // A client queues its calls silently at a limit that HTTP/2 announces, so `admit` enforces the limit.
            .max_concurrent_streams(None)
            .max_pending_accept_reset_streams(MAX_EARLY_RESETS)
            .max_header_list_size(MAX_HEADER_BYTES)
            .auto_date_header(false)
            .serve_connection(stream, service);
        Ok(served.await?)
    }
}

impl Connection {
    async fn respond(self: Arc<Self>, request: Request<Incoming>) -> Response<Body> {
        let is_grpc = request
            .headers()
            .get(CONTENT_TYPE)
            .is_some_and(|kind| kind.as_bytes().starts_with(grpc::TYPE));
        match self.admit() {
            Ok(permit) if is_grpc && !self.monitoring_only => {
                grpc::respond(&self, request, permit).await
            }
            // The future is large and seldom needed, so it must not be part of every gRPC call's future.
            Ok(permit) => Box::pin(self.respond_to_http(request, permit)).await,
            Err(status) if is_grpc => status.into_http(),
            Err(status) => json::error(&status),
        }
    }

    /// Returns the permit that a request holds until its response has ended.
    fn admit(&self) -> Result<OwnedSemaphorePermit, Status> {
        if let Some(refusal) = &self.refusal {
            return Err(Status::resource_exhausted(refusal));
        }
        self.streams.clone().try_acquire_owned().map_err(|_| {
            let limit = self.port.service.settings.api.max_concurrent_streams;
            Status::resource_exhausted(format!(
                "the connection has reached its limit of {limit} streams, see --max-concurrent-streams"
            ))
        })
    }

    async fn respond_to_http(
        &self,
        request: Request<Incoming>,
        permit: OwnedSemaphorePermit,
    ) -> Response<Body> {
        let service = &self.port.service;
        let path = request.uri().path();
        let query = request.uri().query().unwrap_or_default();
        let route = path
            .strip_prefix("/v3/")
            .or_else(|| path.strip_prefix("/v3beta/"));
        let has_gateway = service.settings.api.json_gateway && !self.monitoring_only;
        if let Some(method) = route.filter(|_| has_gateway).and_then(methods::by_route) {
            return match *request.method() {
                Method::POST => json::respond(self, method, request, permit).await,
                _ => method_not_allowed("POST"),
            };
        }
        if ![Method::GET, Method::HEAD].contains(request.method()) && route.is_none() {
            return method_not_allowed("GET, HEAD");
        }
        let found = match path {
            "/health" => Some(health::legacy(service, query).await),
            "/version" => Some(health::version()),
            "/metrics" => Some(page(
                StatusCode::OK,
                metrics::TYPE,
                metrics::render(&self.port),
            )),
            _ => health::probe(service, path, query).await,
        };
        found.unwrap_or_else(|| page(StatusCode::NOT_FOUND, TEXT, "404 page not found\n"))
    }
}

const TEXT: &str = "text/plain; charset=utf-8";
const JSON: &str = "application/json";

fn page(
    status: StatusCode,
    content_type: &'static str,
    content: impl Into<Bytes>,
) -> Response<Body> {
    let mut response = Response::new(Body::new(Full::new(content.into())));
    *response.status_mut() = status;
    response
        .headers_mut()
        .insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    response
}

fn method_not_allowed(allowed: &'static str) -> Response<Body> {
    let mut response = page(StatusCode::METHOD_NOT_ALLOWED, TEXT, "Method Not Allowed\n");
    response
        .headers_mut()
        .insert(ALLOW, HeaderValue::from_static(allowed));
    response
}
