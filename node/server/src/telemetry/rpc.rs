//! Measures and traces each call of the API: `rpc.server.call.duration` and a span, by OpenTelemetry's conventions.
//!
//! A call ends with its response's trailers, so the duration of a stream is its whole lifetime.

use std::collections::HashMap;
use std::time::Instant;

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use axum::response::Response;
use bytes::Bytes;
use http::{HeaderMap, HeaderValue};
use http_body_util::BodyExt;
use hyper::body::Frame;
use opentelemetry::KeyValue;
use opentelemetry::metrics::{Histogram, Meter};
use opentelemetry::propagation::TextMapPropagator;
use opentelemetry::trace::TraceContextExt;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use tonic::{Code, Status};
use tracing::{Instrument, Span};
use tracing_opentelemetry::OpenTelemetrySpanExt;

/// Seconds: the convention's boundaries, and a lower one for calls that stay on the node.
const BOUNDARIES: [f64; 15] = [0.001, 0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1.0, 2.5, 5.0, 7.5, 10.0];

/// The convention's name for a method that the server does not know.
const UNKNOWN_METHOD: &str = "_OTHER";

#[derive(Clone)]
pub(crate) struct CallMeter {
    duration: Histogram<f64>,
}

impl CallMeter {
    pub(super) fn new(meter: &Meter) -> Self {
        let duration = meter
            .f64_histogram("rpc.server.call.duration")
            .with_unit("s")
            .with_description("Duration of a call, or lifetime of a stream")
            .with_boundaries(BOUNDARIES.to_vec())
            .build();
        Self { duration }
    }

    /// Adds measurement to the services of `router`.
    pub(crate) fn around(self, router: Router) -> Router {
        router.layer(from_fn(move |request: Request, next: Next| self.clone().measure(request, next)))
    }

    async fn measure(self, mut request: Request, next: Next) -> Response {
        let method = request.uri().path().trim_start_matches('/').to_owned();
        let span = tracing::info_span!("rpc", otel.name = %method, otel.kind = "server", rpc.system.name = "grpc");
        join_trace(&span, request.headers_mut());
        let began = Instant::now();
        let response = next.run(request).instrument(span.clone()).await;
        let mut call = Answered { duration: self.duration, method, began, span, is_recorded: false };
        // A call that fails before its first message has its status in the headers and no trailers.
        if let Some(status) = Status::from_header_map(response.headers()) {
            call.end(status.code());
        }
        let body = move |frame: Frame<Bytes>| {
            if let Some(trailers) = frame.trailers_ref() {
                call.end(Status::from_header_map(trailers).map_or(Code::Unknown, |status| status.code()));
            }
            frame
        };
        response.map(|answer| Body::new(answer.map_frame(body)))
    }
}

/// Makes `span` a child of the caller's span, and passes it on as the parent in the same header.
fn join_trace(span: &Span, headers: &mut HeaderMap) {
    let propagator = TraceContextPropagator::new();
    let field = |name: &str| Some((name.to_owned(), headers.get(name)?.to_str().ok()?.to_owned()));
    let received: HashMap<String, String> = propagator.fields().filter_map(field).collect();
    let parent = propagator.extract(&received);
    if parent.span().span_context().is_valid() && span.set_parent(parent).is_err() {
        tracing::debug!("spans are not exported");
    }
    let context = span.context();
    if context.span().span_context().is_sampled() {
        let mut passed_on = HashMap::<String, String>::new();
        propagator.inject_context(&context, &mut passed_on);
        headers.extend(HeaderMap::<HeaderValue>::try_from(&passed_on).unwrap_or_default());
    }
}

/// A call in progress. It is recorded once, at its trailers or when the caller disconnects before them.
struct Answered {
    duration: Histogram<f64>,
    method: String,
    began: Instant,
    span: Span,
    is_recorded: bool,
}

impl Answered {
    fn end(&mut self, code: Code) {
        if std::mem::replace(&mut self.is_recorded, true) {
            return;
        }
        self.span.set_attribute("rpc.response.status_code", code_name(code));
        // Callers can invent any number of methods; as labels they would be unbounded.
        let method = if code == Code::Unimplemented { UNKNOWN_METHOD.to_owned() } else { self.method.clone() };
        let attributes = [
            KeyValue::new("rpc.system.name", "grpc"),
            KeyValue::new("rpc.method", method),
            KeyValue::new("rpc.response.status_code", code_name(code)),
        ];
        self.duration.record(self.began.elapsed().as_secs_f64(), &attributes);
    }
}

impl Drop for Answered {
    fn drop(&mut self) {
        self.end(Code::Cancelled);
    }
}

/// The name that gRPC gives to a status code.
fn code_name(code: Code) -> &'static str {
    match code {
        Code::Ok => "OK",
        Code::Cancelled => "CANCELLED",
        Code::Unknown => "UNKNOWN",
        Code::InvalidArgument => "INVALID_ARGUMENT",
        Code::DeadlineExceeded => "DEADLINE_EXCEEDED",
        Code::NotFound => "NOT_FOUND",
        Code::AlreadyExists => "ALREADY_EXISTS",
        Code::PermissionDenied => "PERMISSION_DENIED",
        Code::ResourceExhausted => "RESOURCE_EXHAUSTED",
        Code::FailedPrecondition => "FAILED_PRECONDITION",
        Code::Aborted => "ABORTED",
        Code::OutOfRange => "OUT_OF_RANGE",
        Code::Unimplemented => "UNIMPLEMENTED",
        Code::Internal => "INTERNAL",
        Code::Unavailable => "UNAVAILABLE",
        Code::DataLoss => "DATA_LOSS",
        Code::Unauthenticated => "UNAUTHENTICATED",
    }
}

#[cfg(test)]
mod tests;
