//! The spans of nodes, parts and clients. Start at [`Span`].
//!
//! Spans go to OpenTelemetry's global tracer provider. Without one, they only pass their parent's context on. Log
//! events are deliberately not added to spans: a span holds names, numbers and codes, and never a value, a message or
//! the caller's identity.

mod span;
mod traceparent;

pub use opentelemetry::KeyValue;
pub use opentelemetry::trace::SpanKind;
pub use span::Span;
pub use traceparent::{current_context, current_traceparent, format_traceparent, is_sampled, parse_traceparent};

/// The attributes that hold the status of a gRPC call. OpenTelemetry's stable conventions have renamed the first to the
/// second, and existing dashboards know only the first.
pub const STATUS_CODE_ATTRIBUTES: [&str; 2] = ["rpc.response.status_code", "rpc.status_code"];
