//! Traces where an order (a command or desired values for a device) spends its time: a `queue` span, followed by one
//! span for each request to the device.

use kvarter_trace::{Span, SpanKind};

/// Maximum number of requests to a device that get a span in one trace. A device may be polled for hours before it
/// follows a desired value.
const TRACED_REQUESTS_MAX: u32 = 100;

/// The trace spans of one command, or of one delivery of desired values. For desired values, dropping this ends the
/// delivery span. For a command, the gateway ends that span and sets its error.
#[derive(Default)]
pub(crate) struct OrderTrace {
    queue: Span,
    delivery: Span,
    requests: u32,
}

impl OrderTrace {
    pub(crate) fn new(delivery: Span) -> Self {
        Self { queue: delivery.child("queue", SpanKind::Internal), delivery, requests: 0 }
    }

    pub(crate) fn is_sampled(&self) -> bool {
        self.delivery.is_sampled()
    }

    /// Replaces this trace with `later` if that is sampled, so that the trace follows the latest sampled change of a
    /// device's desired values.
    pub(crate) fn supersede(&mut self, later: Self) {
        if later.is_sampled() {
            self.delivery.set("kvarter.delivery.skipped", "superseded");
            *self = later;
        }
    }

    /// Ends the `queue` span, and returns the span of the delivery.
    pub(crate) fn dequeue(&mut self) -> Span {
        self.queue = Span::default();
        self.delivery.clone()
    }

    /// Ends the `queue` span and starts the span of a request. Keep the returned span until the answer arrives.
    pub(crate) fn request(&mut self, name: &'static str, kind: SpanKind) -> Span {
        let span = self.dequeue().child(name, kind);
        self.requests += 1;
        if self.requests == TRACED_REQUESTS_MAX {
            span.add_event("further requests are not traced", []);
            self.end();
        }
        span
    }

    pub(crate) fn end(&mut self) {
        *self = Self::default();
    }

    /// Runs `report` inside the delivery span, so that its log lines belong to the trace, and then ends the trace with
    /// an error.
    pub(crate) fn refuse(&mut self, error_type: &'static str, report: impl FnOnce()) {
        let _current = self.delivery.enter();
        report();
        self.fail(error_type);
    }

    /// Ends the trace with an error.
    pub(crate) fn fail(&mut self, error_type: &'static str) {
        self.queue.fail(error_type);
        self.delivery.fail(error_type);
        self.end();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trace_survives_unsampled_values_and_ends_at_the_limit_of_requests() {
        let mut trace = OrderTrace::new(Span::remote("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"));
        trace.supersede(OrderTrace::default());
        let traced = (0..1_000).filter(|_| trace.request("modbus read", SpanKind::Client).is_sampled());
        assert_eq!(traced.count(), TRACED_REQUESTS_MAX as usize);
    }
}
