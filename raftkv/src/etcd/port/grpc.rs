//! gRPC over HTTP/2: length-prefixed messages in the body, and the status in the trailers.

use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf, BufMut, Bytes, BytesMut};
use futures_util::{StreamExt, stream};
use http_body_util::BodyExt;
use hyper::body::{Frame, Incoming};
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::{HeaderMap, Request, Response};
use prost::Message;
use tokio::sync::OwnedSemaphorePermit;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::BoxStream;

use super::call::{Call, Input, Output};
use super::{Connection, methods};
use crate::etcd::error::unsupported;

/// The start of gRPC's content types.
pub(super) const TYPE: &[u8] = b"application/grpc";
/// The length of a message's prefix: a compression flag and a 32-bit length.
pub(super) const PREFIX_LENGTH: usize = 5;
/// The amount by which a message may exceed `max_request_bytes` and still be decoded, as in etcd. Such a write gets
/// etcd's own error.
const OVERHEAD_BYTES: usize = 512 << 10;
/// The size up to which the messages that a stream has ready are sent as one chunk.
const CHUNK_BYTES: usize = 16 << 10;

/// Answers a gRPC request.
pub(super) async fn respond(
    connection: &Connection,
    request: Request<Incoming>,
    permit: OwnedSemaphorePermit,
) -> Response<Body> {
    let (head, body) = request.into_parts();
    let Some(method) = methods::by_path(head.uri.path()) else {
        return unsupported(head.uri.path()).into_http();
    };
    let limit = connection
        .port
        .service
        .settings
        .api
        .max_request_bytes
        .saturating_add(OVERHEAD_BYTES);
    let mut messages = Messages {
        body,
        chunk: Bytes::new(),
        limit,
    };
    let input = match method.streams_requests() {
        true => Input::Stream(Box::pin(stream::try_unfold(
            messages,
            |mut messages| async { Ok(messages.next().await?.map(|message| (message, messages))) },
        ))),
        false => match messages.only().await {
            Ok(message) => Input::One(message),
            Err(status) => return status.into_http(),
        },
    };
    let (next, rest) = match Call::new(connection, method, &head.headers)
        .run(input)
        .await
    {
        Ok(Output::One(message)) => (Some(message), None),
        Ok(Output::Stream(messages)) => (None, Some(messages)),
        Err(status) => return status.into_http(),
    };
    let body = ResponseBody {
        next,
        rest,
        failure: None,
        has_ended: false,
        _permit: permit,
    };
    let mut response = Response::new(Body::new(body));
    response
        .headers_mut()
        .insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    response
}

/// Encodes a message with its prefix.
pub(super) fn frame(message: &impl Message) -> Result<Bytes, Status> {
    let length = message.encoded_len();
    let prefix = i32::try_from(length).map_err(|_| {
        Status::resource_exhausted(format!(
            "the response has {length} bytes: read it in smaller parts"
        ))
    })?;
    let mut bytes = Vec::with_capacity(PREFIX_LENGTH + length);
    bytes.put_u8(0);
    bytes.put_i32(prefix);
    message.encode_raw(&mut bytes);
    Ok(bytes.into())
}

/// Decodes a message without its prefix.
pub(super) fn decode<T: Message + Default>(message: Bytes) -> Result<T, Status> {
    T::decode(message)
        .map_err(|error| Status::internal(format!("grpc: error unmarshalling request: {error}")))
}

/// A reader of the messages in a request's body.
struct Messages {
    body: Incoming,
    /// The unread part of the last chunk of the body.
    chunk: Bytes,
    limit: usize,
}

impl Messages {
    /// Returns the message of a request that must have exactly one.
    async fn only(&mut self) -> Result<Bytes, Status> {
        match (self.next().await?, self.fill().await?) {
            (Some(message), false) => Ok(message),
            (None, _) | (_, true) => Err(Status::internal(
                "grpc: this method takes exactly one request message",
            )),
        }
    }

    /// Returns the next message in an allocation of its own, so that a stored value does not keep the connection's
    /// buffer alive.
    async fn next(&mut self) -> Result<Option<Bytes>, Status> {
        if !self.fill().await? {
            return Ok(None);
        }
        let mut prefix = [0; PREFIX_LENGTH];
        self.read(PREFIX_LENGTH, &mut &mut prefix[..]).await?;
        let [is_compressed, length @ ..] = prefix;
        let length = u32::from_be_bytes(length) as usize;
        let limit = self.limit;
        if is_compressed != 0 {
            return Err(unsupported("compressed messages"));
        }
        if length > limit {
            let why = format!("grpc: received message larger than max ({length} vs. {limit})");
            return Err(Status::resource_exhausted(why));
        }
        // A client that only announces a large message must not cost its memory.
        let mut message = Vec::with_capacity(length.min(CHUNK_BYTES));
        self.read(length, &mut message).await?;
        Ok(Some(message.into_boxed_slice().into()))
    }

    async fn read(
        &mut self,
        mut length: usize,
        out: &mut (impl BufMut + Send),
    ) -> Result<(), Status> {
        while length > 0 {
            if !self.fill().await? {
                return Err(Status::internal(
                    "grpc: the request ends in the middle of a message",
                ));
            }
            let count = length.min(self.chunk.len());
            out.put_slice(&self.chunk[..count]);
            self.chunk.advance(count);
            length -= count;
        }
        Ok(())
    }

    /// Waits until `chunk` is not empty. Returns `false` at the end of the body.
    async fn fill(&mut self) -> Result<bool, Status> {
        while self.chunk.is_empty() {
            let Some(frame) = self.body.frame().await else {
                return Ok(false);
            };
            self.chunk = frame
                .map_err(|error| Status::cancelled(error.to_string()))?
                .into_data()
                .unwrap_or_default();
        }
        Ok(true)
    }
}

/// The body of a response: `next`, the messages of `rest`, and the status.
struct ResponseBody {
    next: Option<Bytes>,
    rest: Option<BoxStream<Bytes>>,
    failure: Option<Status>,
    has_ended: bool,
    _permit: OwnedSemaphorePermit,
}

impl ResponseBody {
    /// Returns the messages that are ready as one chunk, or `None` after the last.
    fn poll_chunk(&mut self, cx: &mut Context<'_>) -> Poll<Option<Bytes>> {
        if let Some(next) = self.next.take() {
            return Poll::Ready(Some(next));
        }
        let mut chunk = BytesMut::new();
        while let Some(rest) = self.rest.as_mut().filter(|_| chunk.len() < CHUNK_BYTES) {
            match rest.poll_next_unpin(cx) {
                Poll::Ready(Some(Ok(message))) if chunk.is_empty() => chunk = message.into(),
                Poll::Ready(Some(Ok(message))) => chunk.extend_from_slice(&message),
                Poll::Ready(end) => (self.rest, self.failure) = (None, end.and_then(Result::err)),
                Poll::Pending if chunk.is_empty() => return Poll::Pending,
                Poll::Pending => break,
            }
        }
        Poll::Ready((!chunk.is_empty()).then(|| chunk.freeze()))
    }
}

impl hyper::body::Body for ResponseBody {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        if self.has_ended {
            return Poll::Ready(None);
        }
        if let Some(chunk) = ready!(self.poll_chunk(cx)) {
            return Poll::Ready(Some(Ok(Frame::data(chunk))));
        }
        self.has_ended = true;
        let mut trailers = HeaderMap::with_capacity(1);
        match self.failure.take() {
            Some(status) => drop(status.add_header(&mut trailers)),
            None => drop(trailers.insert(Status::GRPC_STATUS, HeaderValue::from_static("0"))),
        }
        Poll::Ready(Some(Ok(Frame::trailers(trailers))))
    }
}
