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
pub use traceparent::{current_context, current_traceparent, is_sampled, parse_traceparent};
