//! The trace of a command: the variable `TRACEPARENT`, and `--trace`.

use kvarter_kit::{log, random};
use kvarter_trace::{Span, SpanKind, current_context, is_sampled, parse_traceparent};
use opentelemetry::Context;
use opentelemetry::trace::{SpanContext, SpanId, TraceContextExt as _, TraceFlags, TraceId, TraceState};

/// The context of the program that has started this one. W3C Trace Context says to ignore a malformed one.
pub(super) fn inherited() -> Context {
    let variable = std::env::var_os("TRACEPARENT").unwrap_or_default();
    match parse_traceparent(variable.to_string_lossy().trim()) {
        Some(ids) => Context::new().with_remote_span_context(ids),
        None => {
            if !variable.is_empty() {
                log("warning: TRACEPARENT is ignored: write 00-TRACE-SPAN-01, with 32 and 16 lower-case hex digits");
            }
            Context::new()
        }
    }
}

/// Runs a command within a span, if it `is_forced` or the inherited context is sampled.
pub(super) async fn run(
    name: &'static str,
    is_forced: bool,
    command: impl Future<Output = anyhow::Result<()>>,
) -> anyhow::Result<()> {
    let span = if is_forced { force(name) } else { Span::current().child(name, SpanKind::Internal) };
    if is_forced && let Some(ids) = parse_traceparent(&span.traceparent()) {
        log(format_args!("trace {}", ids.trace_id()));
    }
    span.around(command).await.inspect_err(|_| span.fail("failed"))
}

/// A sampled span, in the inherited trace or else in a new one.
fn force(name: &'static str) -> Span {
    let (trace, parent) = match current_context() {
        Some(inherited) => (inherited.trace_id(), inherited.span_id()),
        // A sampled parent without an id makes a sampled root.
        None => (TraceId::from(u128::from(random()) << 64 | u128::from(random())), SpanId::INVALID),
    };
    let parent = SpanContext::new(trace, parent, TraceFlags::SAMPLED, true, TraceState::NONE);
    let span = Span::start(name, SpanKind::Internal, &Context::new().with_remote_span_context(parent));
    if is_sampled(&span.traceparent()) {
        return span;
    }
    // This program records nothing, but the nodes do.
    Span::remote(&format!("00-{trace}-{:016x}-01", random().max(1)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_forced_trace_is_sampled_without_an_exporter_and_keeps_an_inherited_id() {
        assert!(is_sampled(&force("test").traceparent()));

        let ids = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331";
        let unsampled = parse_traceparent(&format!("{ids}-00")).unwrap();
        let _current = Context::new().with_remote_span_context(unsampled).attach();
        assert_eq!(force("test").traceparent(), format!("{ids}-01"));
    }
}
