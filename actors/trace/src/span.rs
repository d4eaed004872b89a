//! A span that does nothing unless its trace is sampled.

use std::borrow::Cow;
use std::fmt::Display;

use opentelemetry::context::{FutureExt, WithContext};
use opentelemetry::trace::{Span as _, SpanBuilder, SpanKind, Status, TraceContextExt, Tracer};
use opentelemetry::{Context, ContextGuard, KeyValue, global};

use crate::traceparent::{self, is_sampled, parse_traceparent};

const SCOPE: &str = "kvarter";

/// A step of a trace, which ends when its last clone is dropped. The default is not sampled.
#[derive(Clone, Debug, Default)]
pub struct Span(Option<Context>);

impl Span {
    /// Work that enters the program. It continues `traceparent` or begins a trace, and the sampler decides.
    pub fn entry(name: impl Into<Cow<'static, str>>, kind: SpanKind, traceparent: &str) -> Self {
        let parent = parse_traceparent(traceparent).map(|ids| Context::new().with_remote_span_context(ids));
        Self::start(name, kind, &parent.unwrap_or_default())
    }

    /// A further step of a sampled trace. It never begins a trace.
    pub fn child_of(name: impl Into<Cow<'static, str>>, kind: SpanKind, traceparent: &str) -> Self {
        if is_sampled(traceparent) { Self::entry(name, kind, traceparent) } else { Self(None) }
    }

    /// A step within this span.
    pub fn child(&self, name: impl Into<Cow<'static, str>>, kind: SpanKind) -> Self {
        self.0.as_ref().map_or(Self(None), |parent| Self::start(name, kind, parent))
    }

    /// Like [`Self::entry`], for a context that a propagator has extracted.
    pub fn start(name: impl Into<Cow<'static, str>>, kind: SpanKind, parent: &Context) -> Self {
        let span = global::tracer(SCOPE).build_with_context(SpanBuilder::from_name(name).with_kind(kind), parent);
        Self(span.span_context().is_sampled().then(|| parent.with_span(span)))
    }

    /// The span that is current in this task.
    pub fn current() -> Self {
        Self(Context::map_current(|context| context.span().span_context().is_sampled().then(|| context.clone())))
    }

    /// Stands for the span that `traceparent` names, as a parent or as the current span. It neither changes nor ends it.
    pub fn remote(traceparent: &str) -> Self {
        if !is_sampled(traceparent) {
            return Self(None);
        }
        Self(parse_traceparent(traceparent).map(|ids| Context::new().with_remote_span_context(ids)))
    }

    pub fn is_sampled(&self) -> bool {
        self.0.is_some()
    }

    /// Empty if the span is not sampled.
    pub fn traceparent(&self) -> String {
        self.0
            .as_ref()
            .map(|context| traceparent::format_traceparent(context.span().span_context()))
            .unwrap_or_default()
    }

    /// Makes this span the parent in a message, if it is sampled.
    pub fn pass_on(&self, traceparent: &mut String) {
        if self.is_sampled() {
            *traceparent = self.traceparent();
        }
    }

    pub fn set(&self, key: &'static str, value: impl Display) {
        if let Some(context) = &self.0 {
            context.span().set_attribute(KeyValue::new(key, value.to_string()));
        }
    }

    pub fn set_number(&self, key: &'static str, value: impl TryInto<i64>) {
        if let Some(context) = &self.0 {
            context.span().set_attribute(KeyValue::new(key, value.try_into().unwrap_or(i64::MAX)));
        }
    }

    pub fn add_event(&self, name: &'static str, attributes: impl IntoIterator<Item = KeyValue>) {
        if let Some(context) = &self.0 {
            context.span().add_event(name, attributes.into_iter().collect());
        }
    }

    /// Refers to a span of another trace, whose children do this span's work too.
    pub fn link(&self, other: &Self) {
        if let (Some(context), Some(other)) = (&self.0, &other.0) {
            context.span().add_link(other.span().span_context().clone(), Vec::new());
        }
    }

    /// Marks the span as failed. `error_type` is a code, since messages can quote values and secrets.
    pub fn fail(&self, error_type: &'static str) {
        if let Some(context) = &self.0 {
            context.span().set_attribute(KeyValue::new("error.type", error_type));
            context.span().set_status(Status::error(""));
        }
    }

    /// Makes the span current while `work` runs, so that its log lines and its calls belong to the trace.
    pub fn around<F: Future>(&self, work: F) -> WithContext<F> {
        work.with_context(self.0.clone().unwrap_or_else(Context::current))
    }

    /// Makes the span current until the guard is dropped, which must happen before the next `await`.
    pub fn enter(&self) -> Option<ContextGuard> {
        self.0.clone().map(Context::attach)
    }
}
