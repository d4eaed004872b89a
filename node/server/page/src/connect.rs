//! The API over HTTP: the Connect protocol (<https://connectrpc.com/docs/protocol>) over the node's own gRPC services.
//! Every method can be called; which ones only read is declared in the protos (`idempotency_level`).
//!
//! Supported are single calls with JSON, by POST and for reads by GET. The page also gets streamed answers, with JSON or
//! Protobuf.

mod error;
pub(crate) mod json;

use std::future::{pending, ready};
use std::io::Write as _;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::middleware::map_request;
use axum::response::Response;
use bytes::{BufMut as _, Bytes, BytesMut};
use flate2::Compression;
use flate2::write::GzEncoder;
use futures::stream::{self, StreamExt as _};
use http::header::{CACHE_CONTROL, CONTENT_ENCODING, CONTENT_TYPE, ETAG, IF_NONE_MATCH};
use http::request::Parts;
use http::uri::PathAndQuery;
use http::{Extensions, HeaderMap, HeaderValue, Method, Request, StatusCode};
use prost_reflect::prost_types::method_options::IdempotencyLevel;
use prost_reflect::{DescriptorPool, MessageDescriptor, MethodDescriptor};
use serde_json::json;
use tokio::sync::oneshot;
use tonic::Status;
use tonic::client::Grpc;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::metadata::MetadataMap;
use tonic::service::Routes;
use url::form_urlencoded;

pub(crate) use self::error::HttpError;
use self::error::error_of;
use self::json::{Zeros, from_json, to_json};
use crate::files::{tag, takes_gzip, unchanged};
use crate::login::parameter;
use crate::requester::{Proof, Requester};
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

/// Those of the Connect protocol. Only the first is needed.
const GET_PARAMETERS: [&str; 3] = ["message", "encoding", "connect"];

/// Before each message of a stream: its flags and its length.
const PREFIX_BYTES: usize = 5;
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
    /// Calls the method at the path of `request`. The API's boundary checks `requester`.
    pub(crate) async fn call(&self, request: &Parts, body: Body, requester: &Requester) -> Result<Response, HttpError> {
        let is_token = requester.proof.is_token();
        let method = self.method(request.uri.path()).filter(|method| !is_token || !method.is_server_streaming());
        let method = method.ok_or_else(|| {
            Status::unimplemented("there is no such method, or it is a stream and needs gRPC: see /openapi.json")
        })?;
        let is_get = request.method == Method::GET;
        let is_allowed = if is_get { only_reads(&method) } else { request.method == Method::POST };
        if !is_allowed {
            return Err(HttpError::only(if only_reads(&method) { "GET, POST" } else { "POST" }));
        }
        if !only_reads(&method)
            && let Some(restriction) = requester.proof.restriction()
        {
            return Err(Status::permission_denied(restriction).into());
        }
        if is_token {
            check_form(request)?;
        }
        let body = if is_get { Body::from(parameter(&request.uri, "message").unwrap_or_default()) } else { body };
        if method.is_server_streaming() {
            let framed = read(body).await?;
            Ok(self.stream(request, &method, framed.get(PREFIX_BYTES..).unwrap_or_default(), requester).await)
        } else {
            self.single(request, &method, body, requester).await
        }
    }

    /// The API as `requester` sees it.
    pub(crate) fn routes_for(&self, requester: Requester) -> Routes {
        let mark = move |request: Request<Body>| {
            let (mut head, body) = request.into_parts();
            requester.mark(&mut head.headers, &mut head.extensions);
            ready(Request::from_parts(head, body))
        };
        self.router.clone().layer(map_request(mark)).into()
    }

    /// Ends the credential of `session`.
    pub(crate) async fn log_out(&self, session: &Session, from: BrowserAddress) -> Result<(), Status> {
        let mut call =
            call_of(Bytes::new(), &Requester { proof: Proof::Session(session.clone()), from }, &HeaderMap::new());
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
        request: &Parts,
        method: &MethodDescriptor,
        body: Body,
        requester: &Requester,
    ) -> Result<Response, HttpError> {
        let (headers, is_get) = (&request.headers, request.method == Method::GET);
        let (unreadable_tx, unreadable_rx) = oneshot::channel();
        // The API reads the message only once it knows the caller, so strangers cause no work.
        let mut call = call_of(stream::once(message_in(body, method.input(), unreadable_tx)), requester, headers);
        call.set_timeout(timeout(headers));
        let mut grpc = self.grpc();
        let answer = tokio::select! {
            biased;
            answer = grpc.client_streaming(call, path_of(request.uri.path()), AsBytes) => answer?.into_inner(),
            Ok(error) = unreadable_rx => return Err(error),
        };
        let zeros = if requester.proof.is_token() { Zeros::Written } else { Zeros::Omitted };
        let answer = to_json(&method.output(), answer, zeros);
        let tag = tag(&answer);
        if is_get && headers.get(IF_NONE_MATCH) == Some(&tag) {
            return Ok(unchanged(&tag));
        }
        let is_compressed = answer.len() >= COMPRESSED_FROM && takes_gzip(headers);
        let body = if is_compressed { compressed(&answer) } else { answer.into() };
        let mut response = crate::answer(StatusCode::OK, crate::JSON_ANSWER, body);
        let headers = response.headers_mut();
        if is_compressed {
            headers.insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        }
        if is_get {
            headers.insert(ETAG, tag);
            headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-cache"));
        }
        Ok(response)
    }

    async fn stream(
        &self,
        request: &Parts,
        method: &MethodDescriptor,
        message: &[u8],
        requester: &Requester,
    ) -> Response {
        let headers = &request.headers;
        let format = if media_type(headers) == Some(PROTO_STREAM) { Format::Proto } else { Format::Json };
        let message = match format {
            Format::Proto => Ok(Bytes::copy_from_slice(message)),
            Format::Json => from_json(method.input(), message),
        };
        let path = path_of(request.uri.path());
        let answer = match message {
            Ok(message) => self.grpc().server_streaming(call_of(message, requester, headers), path, AsBytes).await,
            Err(status) => Err(status),
        };
        let messages = match answer {
            Ok(answer) => answer.into_inner(),
            Err(status) => return stream_of(format, stream::once(ready(end(Some(&status))))),
        };
        let may_compress = headers.get("connect-accept-encoding").is_some_and(|value| value.as_bytes() == b"gzip");
        let output = method.output();
        let frame_of = move |message: Bytes| {
            let message =
                if format == Format::Json { to_json(&output, message, Zeros::Omitted).into() } else { message };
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

pub(crate) fn only_reads(method: &MethodDescriptor) -> bool {
    let options = method.method_descriptor_proto().options.as_ref();
    options.is_some_and(|options| options.idempotency_level() == IdempotencyLevel::NoSideEffects)
}

/// Refuses what a program may take for a part of its request, and what would be ignored.
fn check_form(request: &Parts) -> Result<(), HttpError> {
    let is_get = request.method == Method::GET;
    let mut parameters = form_urlencoded::parse(request.uri.query().unwrap_or_default().as_bytes());
    if parameters.any(|(name, _)| !is_get || !GET_PARAMETERS.contains(&name.as_ref())) {
        let text =
            "the address has an unknown parameter: send all fields as JSON, in the body or with GET in `message`";
        return Err(Status::invalid_argument(text).into());
    }
    if !is_get && !media_type(&request.headers).is_some_and(|media| media.eq_ignore_ascii_case(JSON)) {
        let text = "send the header `Content-Type: application/json`, as `curl --json` does";
        return Err(HttpError::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, Status::invalid_argument(text)));
    }
    Ok(())
}

fn media_type(headers: &HeaderMap) -> Option<&str> {
    headers.get(CONTENT_TYPE)?.to_str().ok()?.split(';').next().map(str::trim)
}

/// Never returns after an error: the API would report a call without a message as its own defect.
async fn message_in(body: Body, kind: MessageDescriptor, unreadable_tx: oneshot::Sender<HttpError>) -> Bytes {
    match read(body).await.and_then(|json| from_json(kind, &json).map_err(HttpError::from)) {
        Ok(message) => return message,
        Err(error) => drop(unreadable_tx.send(error)),
    }
    pending().await
}

pub(crate) async fn read(body: Body) -> Result<Bytes, HttpError> {
    match tokio::time::timeout(REQUEST_WAIT, to_bytes(body, REQUEST_BYTES_MAX)).await {
        Ok(Ok(body)) => Ok(body),
        Ok(Err(_too_long)) => {
            let text = format!("the request is longer than {} MiB", REQUEST_BYTES_MAX >> 20);
            Err(HttpError::new(StatusCode::PAYLOAD_TOO_LARGE, Status::resource_exhausted(text)))
        }
        Err(_elapsed) => {
            let text = "the request did not arrive in time";
            Err(HttpError::new(StatusCode::REQUEST_TIMEOUT, Status::deadline_exceeded(text)))
        }
    }
}

/// The call gets only the trace context from the `received` headers.
fn call_of<M>(message: M, requester: &Requester, received: &HeaderMap) -> tonic::Request<M> {
    let (mut headers, mut extensions) = (HeaderMap::new(), Extensions::new());
    for name in ["traceparent", "tracestate"] {
        for value in received.get_all(name) {
            headers.append(name, value.clone());
        }
    }
    requester.mark(&mut headers, &mut extensions);
    tonic::Request::from_parts(MetadataMap::from_headers(headers), extensions, message)
}

fn stream_of(format: Format, frames: impl futures::Stream<Item = Bytes> + Send + 'static) -> Response {
    let media = if format == Format::Json { JSON_STREAM } else { PROTO_STREAM };
    let mut response = crate::answer(StatusCode::OK, media, Body::from_stream(frames.map(Ok::<_, !>)));
    response.headers_mut().insert("connect-content-encoding", HeaderValue::from_static("gzip"));
    // Otherwise nginx holds messages back until its buffer is full.
    response.headers_mut().insert("x-accel-buffering", HeaderValue::from_static("no"));
    response
}

fn frame(flags: u8, message: &[u8]) -> Bytes {
    let mut frame = BytesMut::with_capacity(message.len() + PREFIX_BYTES);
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

/// How long the requester waits.
fn timeout(headers: &HeaderMap) -> Duration {
    let given = headers.get("connect-timeout-ms").and_then(|value| value.to_str().ok()?.parse().ok());
    given.map_or(TIMEOUT, Duration::from_millis).min(Duration::from_secs(60))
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
