//! The JSON gateway: etcd's API as `POST` requests, with protobuf's JSON mapping and the original field names.
//!
//! A stream is a sequence of JSON values. Each response of a stream is one line, `{"result": …}` or `{"error": …}`.

use std::convert::Infallible;
use std::sync::LazyLock;

use bytes::{Buf, Bytes};
use futures_util::{StreamExt, stream};
use http_body_util::{BodyExt, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::header::{AUTHORIZATION, HeaderName};
use hyper::{HeaderMap, Request, Response, StatusCode};
use prost::Message;
use prost_reflect::{
    DescriptorPool, DeserializeOptions, DynamicMessage, MessageDescriptor, MethodDescriptor,
    SerializeOptions,
};
use serde_json::json;
use tokio::sync::OwnedSemaphorePermit;
use tonic::body::Body;
use tonic::{Code, Status};

use super::call::{Call, Input, Output};
use super::methods::Method;
use super::{Connection, JSON, grpc, page};
use crate::etcd::error::TOO_LARGE;

/// The size that a request may have beyond twice `max_request_bytes`, which leaves room for base64.
const OVERHEAD_BYTES: usize = 1 << 20;

static DESCRIPTORS: LazyLock<DescriptorPool> = LazyLock::new(|| {
    let encoded: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/descriptors.bin"));
    DescriptorPool::decode(encoded).expect("the build script writes valid descriptors")
});

/// Answers a request to the JSON gateway.
pub(super) async fn respond(
    connection: &Connection,
    method: &'static Method,
    request: Request<Incoming>,
    permit: OwnedSemaphorePermit,
) -> Response<Body> {
    let descriptor = descriptor(method);
    let (head, body) = request.into_parts();
    let limit = connection
        .port
        .service
        .settings
        .api
        .max_request_bytes
        .saturating_mul(2)
        .saturating_add(OVERHEAD_BYTES);
    let mut messages = Messages {
        body,
        chunk: Bytes::new(),
        limit,
        descriptor: descriptor.input(),
    };
    let input = match method.streams_requests() {
        true => Input::Stream(Box::pin(stream::try_unfold(
            messages,
            |mut messages| async { Ok(messages.next().await?.map(|message| (message, messages))) },
        ))),
        // An empty body is the empty message.
        false => match messages.next().await {
            Ok(message) => Input::One(message.unwrap_or_default()),
            Err(status) => return error(&status),
        },
    };
    let mut responses = match Call::new(connection, method, &metadata(&head.headers))
        .run(input)
        .await
    {
        Ok(Output::One(message)) => {
            return match to_json(descriptor.output(), message) {
                Ok(text) => page(StatusCode::OK, JSON, text),
                Err(status) => error(&status),
            };
        }
        Ok(Output::Stream(responses)) => responses,
        Err(status) if descriptor.is_server_streaming() => Box::pin(stream::iter([Err(status)])),
        Err(status) => return error(&status),
    };
    // The first response decides the HTTP status.
    let Some(first) = responses.next().await else {
        return page(StatusCode::OK, JSON, "");
    };
    let code = first.as_ref().err().map_or(Code::Ok, Status::code);
    let responses = stream::unfold((Some(first), responses), |(first, mut rest)| async {
        let next = if first.is_some() {
            first
        } else {
            rest.next().await
        }?;
        // An error ends the stream.
        let rest = if next.is_ok() {
            rest
        } else {
            Box::pin(stream::empty())
        };
        Some((next, (None, rest)))
    });
    let lines = responses.map(move |response| {
        let _permit = &permit;
        let line = match response.and_then(|message| to_json(descriptor.output(), message)) {
            Ok(text) => [b"{\"result\":", &*text, b"}\n"].concat(),
            Err(status) => stream_error(&status).into_bytes(),
        };
        Ok::<_, Infallible>(Frame::data(Bytes::from(line)))
    });
    page(http_status(code), JSON, "").map(|_| Body::new(StreamBody::new(lines)))
}

/// Returns the response for a failed call.
pub(super) fn error(status: &Status) -> Response<Body> {
    let body = json!({ "error": status.message(), "code": status.code() as i32, "message": status.message() });
    page(http_status(status.code()), JSON, body.to_string())
}

/// Returns the line that ends a failed stream. It has the fields of both etcd 3.5 and 3.6.
fn stream_error(status: &Status) -> String {
    let code = status.code() as i32;
    let http = http_status(status.code());
    let error = json!({
        "code": code,
        "grpc_code": code,
        "http_code": http.as_u16(),
        "message": status.message(),
        "http_status": http.canonical_reason(),
    });
    format!("{}\n", json!({ "error": error }))
}

fn http_status(code: Code) -> StatusCode {
    match code {
        Code::Ok => StatusCode::OK,
        Code::Cancelled => StatusCode::REQUEST_TIMEOUT,
        Code::InvalidArgument | Code::FailedPrecondition | Code::OutOfRange => {
            StatusCode::BAD_REQUEST
        }
        Code::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::AlreadyExists | Code::Aborted => StatusCode::CONFLICT,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
        Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        Code::Unknown | Code::Internal | Code::DataLoss => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

fn descriptor(method: &Method) -> MethodDescriptor {
    let found = method.name.split_once('/').and_then(|(service, name)| {
        DESCRIPTORS
            .get_service_by_name(service)?
            .methods()
            .find(|method| method.name() == name)
    });
    found.expect("the protobuf definitions have every method of the table")
}

/// Returns the gRPC metadata that the headers stand for: `Authorization`, and each `Grpc-Metadata-NAME`.
fn metadata(headers: &HeaderMap) -> HeaderMap {
    let renamed = headers.iter().filter_map(|(name, value)| {
        match name.as_str().strip_prefix("grpc-metadata-") {
            Some(name) => Some((HeaderName::try_from(name).ok()?, value.clone())),
            None => (name == AUTHORIZATION).then(|| (AUTHORIZATION, value.clone())),
        }
    });
    renamed.collect()
}

fn to_json(descriptor: MessageDescriptor, mut message: Bytes) -> Result<Vec<u8>, Status> {
    message.advance(grpc::PREFIX_LENGTH);
    let message = DynamicMessage::decode(descriptor, message)
        .map_err(|error| Status::internal(error.to_string()))?;
    let mut writer = serde_json::Serializer::new(Vec::new());
    let options = SerializeOptions::new();
    let written = message.serialize_with_options(&mut writer, &options.use_proto_field_name(true));
    written.map_err(|error| Status::internal(error.to_string()))?;
    Ok(writer.into_inner())
}

/// A reader of the JSON objects in a request's body.
struct Messages {
    body: Incoming,
    /// The unread part of the last chunk of the body.
    chunk: Bytes,
    limit: usize,
    descriptor: MessageDescriptor,
}

impl Messages {
    /// Returns the next object, encoded as a protobuf message.
    async fn next(&mut self) -> Result<Option<Bytes>, Status> {
        let text = self.next_text().await?;
        if text.trim_ascii().is_empty() {
            return Ok(None);
        }
        let options = DeserializeOptions::new().deny_unknown_fields(false);
        let mut reader = serde_json::Deserializer::from_slice(&text);
        let message = DynamicMessage::deserialize_with_options(
            self.descriptor.clone(),
            &mut reader,
            &options,
        );
        Ok(Some(
            message
                .map_err(|error| Status::invalid_argument(error.to_string()))?
                .encode_to_vec()
                .into(),
        ))
    }

    /// Returns the text up to the brace that closes the next object, or up to the end of the body.
    async fn next_text(&mut self) -> Result<Vec<u8>, Status> {
        let mut text = Vec::new();
        let mut scanner = Scanner::default();
        loop {
            let end = self
                .chunk
                .iter()
                .position(|byte| scanner.closes_object(*byte));
            text.extend_from_slice(
                &self
                    .chunk
                    .split_to(end.map_or(self.chunk.len(), |end| end + 1)),
            );
            if text.len() > self.limit {
                return Err(TOO_LARGE.into());
            }
            if end.is_some() {
                return Ok(text);
            }
            let Some(frame) = self.body.frame().await else {
                return Ok(text);
            };
            self.chunk = frame
                .map_err(|error| Status::cancelled(error.to_string()))?
                .into_data()
                .unwrap_or_default();
        }
    }
}

/// The position within JSON text that is read one byte at a time.
#[derive(Default)]
struct Scanner {
    depth: usize,
    is_in_string: bool,
    is_escaped: bool,
}

impl Scanner {
    /// Consumes a byte. Returns `true` if it closes the outermost object.
    fn closes_object(&mut self, byte: u8) -> bool {
        match byte {
            _ if self.is_escaped => self.is_escaped = false,
            b'"' => self.is_in_string = !self.is_in_string,
            _ if self.is_in_string => self.is_escaped = byte == b'\\',
            b'{' => self.depth += 1,
            b'}' if self.depth <= 1 => return true,
            b'}' => self.depth -= 1,
            _ => {}
        }
        false
    }
}
