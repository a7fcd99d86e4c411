//! The HTTP port on which a node serves its metrics, its liveness, its readiness and its status.

mod request;

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use tokio::io::AsyncWriteExt;
use tokio::task::{AbortHandle, JoinSet};

use self::request::{Defect, Request};
use super::prometheus::Registry;
use crate::deploy::error::{Error, Result};
use crate::deploy::inquiry::VARIABLES_REFUSED;
use crate::deploy::node::NodeCore;
use crate::host::{self, Listener, Stream};

/// The time that a client has to send its request and take the response.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The number of open connections. A further one closes the oldest, so that silent clients cannot delay a probe.
const MAX_CONNECTIONS: usize = 64;

/// The methods that get an answer. HAProxy checks a server's health with `OPTIONS`.
const METHODS: [&str; 3] = ["GET", "HEAD", "OPTIONS"];

const TEXT: &str = "text/plain; charset=utf-8";

/// A running server, which stops when it is dropped.
pub(super) struct HttpServer {
    /// The node, once it exists. The server starts earlier, so that the recorder sees all of the node's metrics.
    pub(super) node: Arc<OnceLock<Weak<NodeCore>>>,
    task: JoinSet<()>,
}

impl HttpServer {
    /// Installs the metrics recorder unless the program has one, and serves `address`.
    pub(super) async fn start(address: SocketAddr) -> Result<Self> {
        let listener = Listener::bind(address).await.map_err(|error| {
            Error::of_port(format!("cannot serve metrics on {address}: {error}"))
        })?;
        Registry::global();

        let node = Arc::<OnceLock<_>>::default();
        let mut task = JoinSet::new();
        task.spawn(host::boxed_task(accept(listener, node.clone())));
        Ok(Self { node, task })
    }

    /// Stops the server, and waits until its port is free.
    pub(super) async fn close(mut self) {
        self.task.shutdown().await;
    }
}

async fn accept(listener: Listener, node: Arc<OnceLock<Weak<NodeCore>>>) {
    let mut connections = JoinSet::new();
    let mut by_age = VecDeque::<AbortHandle>::new();
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            host::sleep(Duration::from_millis(100)).await;
            continue;
        };

        while connections.try_join_next().is_some() {}
        by_age.retain(|connection| !connection.is_finished());
        if by_age.len() >= MAX_CONNECTIONS
            && let Some(oldest) = by_age.pop_front()
        {
            oldest.abort();
        }

        let node = node.get().cloned().unwrap_or_default();
        by_age.push_back(connections.spawn(host::boxed_task(async move {
            _ = host::timeout(TIMEOUT, exchange(stream, node)).await;
        })));

        // A request that has arrived is read before a burst of connections can make it the oldest.
        tokio::task::yield_now().await;
    }
}

async fn exchange(mut stream: Stream, node: Weak<NodeCore>) -> io::Result<()> {
    let request = request::read(&mut stream).await?;
    let response = match &request {
        Ok(request) => respond(request, node.upgrade()).await,
        Err(defect) => reject(defect),
    };

    let Response {
        status,
        content_type,
        body,
    } = &response;
    let length = body.len();
    let is_head = request.is_ok_and(|request| request.method == "HEAD");
    let body = if is_head { "" } else { body };
    let methods = METHODS.join(", ");
    let text = format!(
        "HTTP/1.1 {status}\r\nContent-Type: {content_type}\r\nX-Content-Type-Options: nosniff\r\n\
         Allow: {methods}\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{body}"
    );
    stream.write_all(text.as_bytes()).await?;
    stream.shutdown().await?;

    // Closing with unread input would reset the connection, which can discard the response (RFC 9112, section 9.6).
    tokio::io::copy(&mut stream, &mut tokio::io::sink()).await?;
    Ok(())
}

struct Response {
    status: &'static str,
    content_type: &'static str,
    body: String,
}

impl Response {
    fn ok(content_type: &'static str, body: String) -> Self {
        let status = "200 OK";
        Self {
            status,
            content_type,
            body,
        }
    }

    fn line(status: &'static str, text: &str) -> Self {
        Self {
            status,
            ..Self::ok(TEXT, format!("{text}\n"))
        }
    }
}

fn reject(defect: &Defect) -> Response {
    const BAD_REQUEST: &str = "400 Bad Request";
    match defect {
        Defect::Malformed => Response::line(BAD_REQUEST, "the request is not valid HTTP/1"),
        Defect::Host => Response::line(BAD_REQUEST, "the request needs exactly one `Host` header"),
        Defect::TooLarge => Response::line(
            "431 Request Header Fields Too Large",
            "the request is too large",
        ),
    }
}

async fn respond(request: &Request, node: Option<Arc<NodeCore>>) -> Response {
    const NOT_FOUND: &str = "404 Not Found";
    const UNAVAILABLE: &str = "503 Service Unavailable";

    let Request {
        method,
        path,
        query,
    } = request;
    if !METHODS.contains(&method.as_str()) {
        return Response::line(
            "405 Method Not Allowed",
            "this port changes nothing: use GET",
        );
    }

    match (path.as_str(), node) {
        // Earlier releases answered every path, so the customary ones stay.
        ("/metrics" | "/", _) => match Registry::global() {
            Some(registry) => Response::ok("text/plain; version=0.0.4", registry.render()),
            None => Response::line(NOT_FOUND, "the program has its own metrics recorder"),
        },
        ("/livez" | "/health" | "/healthz", _) => Response::line("200 OK", "ok"),
        ("/readyz" | "/status" | "/status.json", None) => Response::line(UNAVAILABLE, "starting"),
        ("/readyz", Some(node)) => match node.readiness() {
            Ok(()) => Response::line("200 OK", "ok"),
            Err(reason) => Response::line(UNAVAILABLE, &reason),
        },
        ("/status" | "/status.json", Some(node)) => {
            let wants_variables = query
                .split('&')
                .any(|it| ["variables", "variables=true"].contains(&it));
            let Some(disclosure) = node.allowed_disclosure(wants_variables) else {
                return Response::line("403 Forbidden", VARIABLES_REFUSED);
            };

            let report = node.report(disclosure).await;
            if path == "/status" {
                return Response::ok(TEXT, report.to_string());
            }
            let json = serde_json::to_string(&report).expect("a report has only strings as keys");
            Response::ok("application/json", json)
        }
        _ => Response::line(
            NOT_FOUND,
            "the paths are /metrics, /livez, /readyz, /status and /status.json",
        ),
    }
}

#[cfg(test)]
#[allow(
    clippy::disallowed_methods,
    reason = "the clients are outside the node"
)]
mod tests {
    use tokio::io::AsyncReadExt;
    use tokio::net::TcpStream;

    use super::*;

    async fn start() -> SocketAddr {
        let listener = Listener::bind(SocketAddr::from(([127, 0, 0, 1], 0)));
        let listener = listener.await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(accept(listener, Arc::default()));
        address
    }

    async fn status_of(address: SocketAddr, request: &[u8]) -> u16 {
        let mut client = TcpStream::connect(address).await.unwrap();
        client.write_all(request).await.unwrap();

        let mut response = String::new();
        let answered = host::timeout(TIMEOUT, client.read_to_string(&mut response));
        answered.await.unwrap().unwrap();
        response.split(' ').nth(1).unwrap().parse().unwrap()
    }

    #[tokio::test]
    async fn requests_are_parsed_as_the_standard_requires() {
        let large = format!("GET /livez HTTP/1.0\r\nX: {}\r\n\r\n", "x".repeat(20_000));
        let cases: [(&[u8], u16); 11] = [
            (
                b"GET http://node:1/livez?a=/b HTTP/1.1\r\nHost: node\r\n\r\n",
                200,
            ),
            (b"GET /other/http://node/livez HTTP/1.0\r\n\r\n", 404),
            (b"\r\nGET /livez HTTP/1.1\r\nhost: node\r\n\r\n", 200),
            (b"GET /livez HTTP/1.0\r\nUser-Agent: caf\xe9\r\n\r\n", 200),
            (b"OPTIONS /readyz HTTP/1.0\n\n", 503),
            (b"GET /livez HTTP/1.1\r\n\r\n", 400),
            (b"GET /livez HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n", 400),
            (b"GET /livez HTTP/1.1\r\nHost : a\r\n\r\n", 400),
            (b"\x16\x03\x01", 400),
            (b"DELETE /livez HTTP/1.1\r\nHost: node\r\n\r\n", 405),
            (large.as_bytes(), 431),
        ];

        let address = start().await;
        for (request, expected) in cases {
            let status = status_of(address, request).await;
            assert_eq!(status, expected, "{}", request.escape_ascii());
        }
    }

    #[tokio::test]
    async fn silent_connections_delay_no_probe() {
        let address = start().await;
        let mut silent = Vec::new();
        for _ in 0..3 * MAX_CONNECTIONS {
            silent.push(TcpStream::connect(address).await.unwrap());
        }

        let probe = b"GET /livez HTTP/1.0\r\n\r\n";
        assert_eq!(status_of(address, probe).await, 200);
    }
}
