//! The head of an HTTP/1 request, as RFC 9112 defines it.

use std::io;

use tokio::io::{AsyncRead, AsyncReadExt};

/// The size in bytes of the largest head.
const MAX_HEAD: u64 = 16 << 10;

const MAX_HEADERS: usize = 128;

/// The parts of a request that select its response.
#[derive(Debug, PartialEq)]
pub(super) struct Request {
    pub(super) method: String,
    pub(super) path: String,
    pub(super) query: String,
}

/// The reason why bytes are no request.
#[derive(Debug, PartialEq)]
pub(super) enum Defect {
    Malformed,
    /// The request has several `Host` headers, or uses HTTP/1.1 and has none.
    Host,
    TooLarge,
}

/// Reads the head of one request. Fails if the client closes the connection first.
pub(super) async fn read(stream: impl AsyncRead + Unpin) -> io::Result<Result<Request, Defect>> {
    let mut stream = stream.take(MAX_HEAD);
    let mut bytes = Vec::with_capacity(1024);
    while stream.read_buf(&mut bytes).await? > 0 {
        if let Some(outcome) = parse(&bytes).transpose() {
            return Ok(outcome);
        }
    }

    match stream.limit() {
        0 => Ok(Err(Defect::TooLarge)),
        _ => Err(io::ErrorKind::UnexpectedEof.into()),
    }
}

/// Returns `None` if the head is incomplete.
fn parse(bytes: &[u8]) -> Result<Option<Request>, Defect> {
    let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
    let mut head = httparse::Request::new(&mut headers);
    match head.parse(bytes) {
        Ok(httparse::Status::Complete(_)) => {}
        Ok(httparse::Status::Partial) => return Ok(None),
        Err(httparse::Error::TooManyHeaders) => return Err(Defect::TooLarge),
        Err(_) => return Err(Defect::Malformed),
    }

    let is_host = |header: &&httparse::Header<'_>| header.name.eq_ignore_ascii_case("host");
    let host_count = head.headers.iter().filter(is_host).count();
    if host_count > 1 || (host_count == 0 && head.version == Some(1)) {
        return Err(Defect::Host);
    }

    let (method, target) = head.method.zip(head.path).ok_or(Defect::Malformed)?;
    let (location, query) = target.split_once('?').unwrap_or((target, ""));
    Ok(Some(Request {
        method: method.to_owned(),
        path: path_of(location).to_owned(),
        query: query.to_owned(),
    }))
}

/// Removes the scheme and the authority from a target in absolute form, which proxies send.
fn path_of(location: &str) -> &str {
    match location.split_once("://") {
        Some((_, rest)) if !location.starts_with('/') => {
            rest.find('/').map_or("/", |at| &rest[at..])
        }
        Some(_) | None => location,
    }
}
