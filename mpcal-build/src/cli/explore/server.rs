//! The HTTP server of `explore`, which accepts only the requests of its own page.
//!
//! Any web page can make the browser send requests to loopback. The random token keeps such a page out, and also other
//! users of the machine. The check of `Host` defeats DNS rebinding, and that of `Origin` requests from other sites.

use std::convert::Infallible;
use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::header::{self, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

/// The maximum size of a request's body, and also of its head.
const MAX_REQUEST_BYTES: usize = 64 << 10;
/// The time within which a client must send the head of a request, and then its body.
const READ_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause after a failure to accept a connection, such as a lack of file descriptors.
const ACCEPT_DELAY: Duration = Duration::from_millis(100);

/// An authorized request.
pub(super) enum Request {
    Page,
    /// A call of the API, with its JSON text.
    Call(Vec<u8>),
}

pub(super) enum Reply {
    Page(String),
    Json(String),
    /// A refusal, with its HTTP status and a message for the user.
    Refused(u16, String),
}

type Exchange = (Request, oneshot::Sender<Reply>);

pub(super) struct Server {
    gate: Arc<Gate>,
    requests: mpsc::Receiver<Exchange>,
}

/// The checks that a request must pass.
struct Gate {
    port: u16,
    token: String,
}

impl Server {
    /// Listens on `port` of the loopback interface, where 0 selects a free port.
    pub(super) fn start(port: u16) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))?;
        listener.set_nonblocking(true)?;
        let mut secret = [0; 16];
        getrandom::fill(&mut secret).map_err(|error| io::Error::other(error.to_string()))?;
        let token = format!("{:032x}", u128::from_le_bytes(secret));
        let gate = Arc::new(Gate {
            port: listener.local_addr()?.port(),
            token,
        });
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_io()
            .enable_time()
            .build()?;
        let listener = runtime.block_on(async { tokio::net::TcpListener::from_std(listener) })?;
        let (sender, requests) = mpsc::channel();
        let accepting = accept(listener, gate.clone(), sender);
        std::thread::Builder::new()
            .name("http".to_owned())
            .spawn(move || runtime.block_on(accepting))?;
        Ok(Self { gate, requests })
    }

    /// Returns the address of the page, with the token.
    pub(super) fn url(&self) -> String {
        format!(
            "http://127.0.0.1:{}/?token={}",
            self.gate.port, self.gate.token
        )
    }

    /// Calls `answer` for each authorized request, on this thread.
    pub(super) fn answer(self, mut answer: impl FnMut(Request) -> Reply) {
        for (request, reply) in self.requests {
            // The browser may have closed the connection.
            let _ = reply.send(answer(request));
        }
    }
}

async fn accept(
    listener: tokio::net::TcpListener,
    gate: Arc<Gate>,
    session: mpsc::Sender<Exchange>,
) {
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            sleep(ACCEPT_DELAY).await;
            continue;
        };
        let gate = gate.clone();
        let session = session.clone();
        let service = service_fn(move |request| {
            let gate = gate.clone();
            let session = session.clone();
            async move {
                Ok::<_, Infallible>(response(
                    serve(&gate, &session, request)
                        .await
                        .unwrap_or_else(|refusal| refusal),
                ))
            }
        });
        let mut builder = http1::Builder::new();
        builder
            .timer(TokioTimer::new())
            .header_read_timeout(READ_TIMEOUT)
            .max_buf_size(MAX_REQUEST_BYTES);
        tokio::spawn(builder.serve_connection(TokioIo::new(stream), service));
    }
}

fn refuse(status: u16, message: &str) -> Reply {
    Reply::Refused(status, message.to_owned())
}

async fn serve(
    gate: &Gate,
    session: &mpsc::Sender<Exchange>,
    request: hyper::Request<Incoming>,
) -> Result<Reply, Reply> {
    gate.check(&request)?;
    let request = match (request.method(), request.uri().path()) {
        (&Method::GET, "/") => Request::Page,
        (&Method::POST, "/api") => {
            let body = timeout(
                READ_TIMEOUT,
                Limited::new(request.into_body(), MAX_REQUEST_BYTES).collect(),
            )
            .await;
            match body.map_err(|_| refuse(408, "the request took too long to arrive"))? {
                Ok(body) => Request::Call(body.to_bytes().to_vec()),
                Err(error) if error.is::<LengthLimitError>() => {
                    return Err(refuse(413, "the request exceeds 64 KiB"));
                }
                Err(_) => return Err(refuse(400, "the request is incomplete")),
            }
        }
        _ => return Err(refuse(404, "there is no such page")),
    };
    let (sender, receiver) = oneshot::channel();
    let stopped = || refuse(503, "the session has ended");
    session.send((request, sender)).map_err(|_| stopped())?;
    receiver.await.map_err(|_| stopped())
}

impl Gate {
    fn check(&self, request: &hyper::Request<Incoming>) -> Result<(), Reply> {
        let text = |name: &str| {
            request
                .headers()
                .get(name)
                .map(|value| value.to_str().unwrap_or_default())
        };
        // A browser leaves out the default port.
        let is_own = |host: &str| {
            let (name, port) = host.split_once(':').unwrap_or((host, "80"));
            matches!(name, "127.0.0.1" | "localhost") && port.parse() == Ok(self.port)
        };
        let host = text("host")
            .filter(|host| is_own(host))
            .ok_or_else(|| refuse(403, "the host is not this server"))?;
        if text("origin").is_some_and(|origin| origin.strip_prefix("http://") != Some(host)) {
            return Err(refuse(403, "the request comes from another site"));
        }
        let token = match *request.method() {
            Method::GET => request.uri().query().and_then(|all| {
                all.split('&')
                    .find_map(|parameter| parameter.strip_prefix("token="))
            }),
            _ => text("x-mpcal-token"),
        };
        // The comparison takes the same time wherever the tokens differ.
        let difference = |token: &str| {
            token
                .bytes()
                .zip(self.token.bytes())
                .fold(0, |all, (a, b)| all | (a ^ b))
        };
        match token.is_some_and(|token| token.len() == self.token.len() && difference(token) == 0) {
            true => Ok(()),
            false => Err(refuse(
                403,
                "the token is missing or wrong: open the address that `explore` has printed",
            )),
        }
    }
}

fn response(reply: Reply) -> Response<Full<Bytes>> {
    let (status, kind, body) = match reply {
        Reply::Page(html) => (200, "text/html; charset=utf-8", html),
        Reply::Json(json) => (200, "application/json", json),
        Reply::Refused(status, error) => (
            status,
            "application/json",
            serde_json::json!({ "error": error }).to_string(),
        ),
    };
    let mut response = Response::new(Full::new(Bytes::from(body)));
    *response.status_mut() =
        StatusCode::from_u16(status).expect("each status is a constant of this command");
    let headers = response.headers_mut();
    for (name, value) in [
        (header::CONTENT_TYPE, kind),
        (header::CACHE_CONTROL, "no-store"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "same-origin"),
        // The page's own policy cannot forbid framing.
        (header::CONTENT_SECURITY_POLICY, "frame-ancestors 'none'"),
    ] {
        headers.insert(name, HeaderValue::from_static(value));
    }
    response
}
