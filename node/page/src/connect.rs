//! The API for browsers: the Connect protocol (<https://connectrpc.com/docs/protocol>) over the node's own gRPC
//! services. Every method can be called; which ones only read is said in the protos (`idempotency_level`).
//!
//! Supported are single calls with JSON, by POST and for reads by GET, and streamed answers with JSON or Protobuf.

use std::convert::Infallible;
use std::future::ready;
use std::io::Write as _;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::response::Response;
use bytes::{BufMut as _, Bytes, BytesMut};
use flate2::Compression;
use flate2::write::GzEncoder;
use futures::stream::{self, StreamExt as _};
use http::header::{CACHE_CONTROL, CONTENT_ENCODING, CONTENT_TYPE, ETAG, IF_NONE_MATCH};
use http::uri::PathAndQuery;
use http::{HeaderMap, HeaderValue, Method, Request, StatusCode};
use prost_reflect::prost::Message as _;
use prost_reflect::prost_types::method_options::IdempotencyLevel;
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor, MethodDescriptor};
use serde_json::json;
use tonic::client::Grpc;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::{Code, Status};
use tonic_types::StatusExt as _;

use crate::files::{tag, takes_gzip, unchanged};
use crate::login::parameter;
use crate::{BrowserAddress, Session};

/// Largest request; the API's own limits are lower.
const REQUEST_BYTES_MAX: usize = 4 << 20;
/// How long the body of a request may take to arrive.
const REQUEST_WAIT: Duration = Duration::from_secs(60);
/// Shorter answers are not compressed.
const COMPRESSED_FROM: usize = 1_000;
const TIMEOUT: Duration = Duration::from_secs(10);

const JSON: &str = "application/json";
const JSON_STREAM: &str = "application/connect+json";
const PROTO_STREAM: &str = "application/connect+proto";

/// Flags before each message of a stream.
const COMPRESSED: u8 = 1;
const END: u8 = 2;

/// The last frame of a stream, with the error that ended it.
fn end(status: Option<&Status>) -> Bytes {
    let end = status.map_or(json!({}), |status| json!({ "error": error_of(status) }));
    frame(END, end.to_string().as_bytes())
}

/// The node's API.
pub(crate) struct Api {
    pub(crate) router: Router,
    pub(crate) pool: DescriptorPool,
}

impl Api {
    /// Calls a method in the name of `session`.
    pub(crate) async fn call(&self, request: Request<Body>, session: &Session, from: BrowserAddress) -> Response {
        let path = request.uri().path().to_owned();
        let Some(method) = self.method(&path) else {
            return refused(&Status::unimplemented("there is no such method"));
        };
        let reads = method.method_descriptor_proto().options.as_ref().map(|options| options.idempotency_level());
        let reads = reads == Some(IdempotencyLevel::NoSideEffects);
        if !reads && !session.control {
            let text = "this page may only read: open it with `kvarter page open --control`";
            return refused(&Status::permission_denied(text));
        }
        let headers = request.headers().clone();
        let is_get = request.method() == Method::GET;
        if is_get && !reads || !is_get && request.method() != Method::POST {
            return refused(&Status::invalid_argument("call this method by POST"));
        }
        let media = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let format = if media.split(';').next() == Some(PROTO_STREAM) { Format::Proto } else { Format::Json };
        let body = if is_get {
            parameter(request.uri(), "message").unwrap_or_default().into()
        } else {
            match tokio::time::timeout(REQUEST_WAIT, to_bytes(request.into_body(), REQUEST_BYTES_MAX)).await {
                Ok(Ok(body)) => body,
                Ok(Err(_too_long)) => return refused(&Status::resource_exhausted("the request is too long")),
                Err(_elapsed) => return refused(&Status::deadline_exceeded("the request did not arrive in time")),
            }
        };
        let message = if method.is_server_streaming() { body.get(5..).unwrap_or_default() } else { &body };
        let message = match (method.is_server_streaming(), format) {
            (true, Format::Proto) => Ok(Bytes::copy_from_slice(message)),
            (_, Format::Json | Format::Proto) => from_json(method.input(), message),
        };
        let message = match message {
            Ok(message) => message,
            Err(status) if method.is_server_streaming() => {
                return stream_of(format, stream::once(ready(end(Some(&status)))));
            }
            Err(status) => return refused(&status),
        };
        let mut call = call_of(message, session, from);
        if method.is_server_streaming() {
            self.stream(&path, &method, call, format, &headers).await
        } else {
            call.set_timeout(timeout(&headers));
            self.single(&path, &method, call, &headers, is_get).await
        }
    }

    /// Ends the credential of `session`.
    pub(crate) async fn log_out(&self, session: &Session, from: BrowserAddress) -> Result<(), Status> {
        let mut call = call_of(Bytes::new(), session, from);
        call.set_timeout(TIMEOUT);
        self.grpc().unary(call, path_of("/kvarter.v1.PageService/LogOut"), AsBytes).await.map(drop)
    }

    fn method(&self, path: &str) -> Option<MethodDescriptor> {
        let (service, method) = path.trim_start_matches('/').split_once('/')?;
        let service = self.pool.get_service_by_name(service)?;
        service.methods().find(|known| known.name() == method && !known.is_client_streaming())
    }

    fn grpc(&self) -> Grpc<Router> {
        Grpc::new(self.router.clone()).max_decoding_message_size(usize::MAX)
    }

    async fn single(
        &self,
        path: &str,
        method: &MethodDescriptor,
        call: tonic::Request<Bytes>,
        headers: &HeaderMap,
        is_get: bool,
    ) -> Response {
        let answer = match self.grpc().unary(call, path_of(path), AsBytes).await {
            Ok(answer) => to_json(&method.output(), answer.into_inner()),
            Err(status) => return refused(&status),
        };
        let tag = tag(&answer);
        if is_get && headers.get(IF_NONE_MATCH) == Some(&tag) {
            return unchanged(&tag);
        }
        let is_compressed = answer.len() >= COMPRESSED_FROM && takes_gzip(headers);
        let body = if is_compressed { compressed(&answer) } else { answer.into() };
        let mut response = crate::answer(StatusCode::OK, JSON, body);
        let headers = response.headers_mut();
        if is_compressed {
            headers.insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        }
        if is_get {
            headers.insert(ETAG, tag);
            headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-cache"));
        }
        response
    }

    async fn stream(
        &self,
        path: &str,
        method: &MethodDescriptor,
        call: tonic::Request<Bytes>,
        format: Format,
        headers: &HeaderMap,
    ) -> Response {
        let messages = match self.grpc().server_streaming(call, path_of(path), AsBytes).await {
            Ok(answer) => answer.into_inner(),
            Err(status) => return stream_of(format, stream::once(ready(end(Some(&status))))),
        };
        let may_compress = headers.get("connect-accept-encoding").is_some_and(|value| value.as_bytes() == b"gzip");
        let output = method.output();
        let frame_of = move |message: Bytes| {
            let message = if format == Format::Json { to_json(&output, message).into() } else { message };
            if may_compress && message.len() >= COMPRESSED_FROM {
                frame(COMPRESSED, &compressed(&message))
            } else {
                frame(0, &message)
            }
        };
        let frames = stream::unfold((Some(messages), frame_of), |(messages, frame_of)| async move {
            let mut messages = messages?;
            Some(match messages.next().await {
                Some(Ok(message)) => (frame_of(message), (Some(messages), frame_of)),
                Some(Err(status)) => (end(Some(&status)), (None, frame_of)),
                None => (end(None), (None, frame_of)),
            })
        });
        stream_of(format, frames)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Format {
    Json,
    Proto,
}

fn call_of(message: Bytes, session: &Session, from: BrowserAddress) -> tonic::Request<Bytes> {
    let mut call = tonic::Request::new(message);
    call.extensions_mut().insert(session.clone());
    call.extensions_mut().insert(from);
    call
}

fn stream_of(format: Format, frames: impl futures::Stream<Item = Bytes> + Send + 'static) -> Response {
    let media = if format == Format::Json { JSON_STREAM } else { PROTO_STREAM };
    let mut response = crate::answer(StatusCode::OK, media, Body::from_stream(frames.map(Ok::<_, Infallible>)));
    response.headers_mut().insert("connect-content-encoding", HeaderValue::from_static("gzip"));
    // Otherwise nginx holds messages back until its buffer is full.
    response.headers_mut().insert("x-accel-buffering", HeaderValue::from_static("no"));
    response
}

fn frame(flags: u8, message: &[u8]) -> Bytes {
    let mut frame = BytesMut::with_capacity(message.len() + 5);
    frame.put_u8(flags);
    frame.put_u32(u32::try_from(message.len()).expect("the API's messages are shorter"));
    frame.put_slice(message);
    frame.freeze()
}

pub(crate) fn compressed(content: &[u8]) -> Bytes {
    let mut encoder = GzEncoder::new(Vec::with_capacity(content.len() / 4), Compression::fast());
    encoder.write_all(content).expect("memory takes all");
    encoder.finish().expect("memory takes all").into()
}

fn path_of(path: &str) -> PathAndQuery {
    PathAndQuery::try_from(path).expect("it was the path of a request")
}

/// How long the browser waits.
fn timeout(headers: &HeaderMap) -> Duration {
    let given = headers.get("connect-timeout-ms").and_then(|value| value.to_str().ok()?.parse().ok());
    given.map_or(TIMEOUT, Duration::from_millis).min(Duration::from_secs(60))
}

fn from_json(kind: MessageDescriptor, json: &[u8]) -> Result<Bytes, Status> {
    let json = if json.is_empty() { b"{}" } else { json };
    let mut reader = serde_json::Deserializer::from_slice(json);
    let message = DynamicMessage::deserialize(kind, &mut reader);
    let message = message.map_err(|error| Status::invalid_argument(format!("the request is malformed: {error}")))?;
    Ok(message.encode_to_vec().into())
}

fn to_json(kind: &MessageDescriptor, message: Bytes) -> Vec<u8> {
    let message = DynamicMessage::decode(kind.clone(), message).expect("the API answers with its own messages");
    serde_json::to_vec(&message).expect("messages have a JSON form")
}

fn error_of(status: &Status) -> serde_json::Value {
    let mut error = json!({ "code": code(status.code()), "message": status.message() });
    if let Some(details) = status.get_details_error_info() {
        error["reason"] = details.reason.into();
    }
    error
}

fn refused(status: &Status) -> Response {
    let http_status = match status.code() {
        Code::InvalidArgument | Code::FailedPrecondition | Code::OutOfRange => StatusCode::BAD_REQUEST,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::AlreadyExists | Code::Aborted => StatusCode::CONFLICT,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
        Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        Code::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
        Code::Ok | Code::Cancelled | Code::Unknown | Code::Internal | Code::DataLoss => {
            StatusCode::INTERNAL_SERVER_ERROR
        }
    };
    crate::answer(http_status, JSON, error_of(status).to_string())
}

fn code(code: Code) -> &'static str {
    match code {
        Code::Ok => "ok",
        Code::Cancelled => "canceled",
        Code::Unknown => "unknown",
        Code::InvalidArgument => "invalid_argument",
        Code::DeadlineExceeded => "deadline_exceeded",
        Code::NotFound => "not_found",
        Code::AlreadyExists => "already_exists",
        Code::PermissionDenied => "permission_denied",
        Code::ResourceExhausted => "resource_exhausted",
        Code::FailedPrecondition => "failed_precondition",
        Code::Aborted => "aborted",
        Code::OutOfRange => "out_of_range",
        Code::Unimplemented => "unimplemented",
        Code::Internal => "internal",
        Code::Unavailable => "unavailable",
        Code::DataLoss => "data_loss",
        Code::Unauthenticated => "unauthenticated",
    }
}

/// Passes encoded messages on.
struct AsBytes;

impl Codec for AsBytes {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for AsBytes {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, message: Bytes, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put(message);
        Ok(())
    }
}

impl Decoder for AsBytes {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        use bytes::Buf as _;
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }
}
