//! The `traceparent` of W3C Trace Context, in which messages carry their trace. An empty text stands for none.

use opentelemetry::Context;
use opentelemetry::trace::{SpanContext, SpanId, TraceContextExt, TraceFlags, TraceId, TraceState};

/// `None` if `traceparent` is malformed.
pub fn parse_traceparent(traceparent: &str) -> Option<SpanContext> {
    let mut fields = traceparent.split('-');
    let is_hex = |field: &str| field.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
    let mut next = |digits| fields.next().filter(|field| field.len() == digits && is_hex(field));
    let version = next(2)?;
    let trace = TraceId::from_hex(next(32)?).ok()?;
    let span = SpanId::from_hex(next(16)?).ok()?;
    let flags = TraceFlags::new(u8::from_str_radix(next(2)?, 16).ok()?);
    // Only later versions may have further fields.
    if version == "ff" || version == "00" && fields.next().is_some() {
        return None;
    }
    Some(SpanContext::new(trace, span, flags, true, TraceState::NONE)).filter(SpanContext::is_valid)
}

/// Whether `traceparent` is valid, and its trace is being recorded.
pub fn is_sampled(traceparent: &str) -> bool {
    !traceparent.is_empty() && parse_traceparent(traceparent).is_some_and(|context| context.is_sampled())
}

/// The ids of the span that is current in this task, sampled or not.
pub fn current_context() -> Option<SpanContext> {
    Context::map_current(|context| Some(context.span().span_context()).filter(|ids| ids.is_valid()).cloned())
}

/// The same as a `traceparent`.
pub fn current_traceparent() -> String {
    current_context().as_ref().map(format_traceparent).unwrap_or_default()
}

/// Always in version 00.
pub fn format_traceparent(context: &SpanContext) -> String {
    format!("00-{}-{}-{:02x}", context.trace_id(), context.span_id(), context.trace_flags())
}

#[cfg(test)]
mod tests {
    use super::*;

    const IDS: &str = "0af7651916cd43dd8448eb211c80319c-07ad6b7169203331";

    #[test]
    fn a_context_is_written_as_it_was_read() {
        for (flags, sampled) in [("00", false), ("01", true), ("02", false), ("03", true)] {
            let traceparent = format!("00-{IDS}-{flags}");
            assert_eq!(format_traceparent(&parse_traceparent(&traceparent).unwrap()), traceparent);
            assert_eq!(is_sampled(&traceparent), sampled);
        }
    }

    #[test]
    fn only_a_later_version_may_have_further_fields() {
        assert!(is_sampled(&format!("01-{IDS}-01-more")));
        assert!(!is_sampled(&format!("00-{IDS}-01-more")));
    }

    #[test]
    fn malformed_contexts_are_ignored() {
        let zeros = format!("00-{:032}-{:016}-01", 0, 1);
        for bad in ["", "00-1-2-01", &zeros, &format!("ff-{IDS}-01"), &format!("00-{IDS}-01").to_uppercase()] {
            assert_eq!(parse_traceparent(bad), None, "{bad}");
        }
    }
}
