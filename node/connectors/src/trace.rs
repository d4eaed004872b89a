//! Where the time of an order goes: the span `queue`, and then one span for each request to its device.

use kvarter_trace::{Span, SpanKind};

/// Requests of one order that get a span. A device may be polled for hours before it follows an order.
const TRACED_REQUESTS_MAX: u32 = 100;

/// Dropping it ends the span of desired values. The gateway ends that of a command, and sets its error.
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

    /// The trace follows the latest sampled change of a device's desired values.
    pub(crate) fn supersede(&mut self, later: Self) {
        if later.is_sampled() {
            self.delivery.set("kvarter.delivery.skipped", "superseded");
            *self = later;
        }
    }

    /// Ends the wait, and returns the span of the delivery.
    pub(crate) fn dequeue(&mut self) -> Span {
        self.queue = Span::default();
        self.delivery.clone()
    }

    /// Ends the wait. Keep the result until the answer arrives.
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

    /// Runs `report` within the span, for its log lines, and ends it with an error.
    pub(crate) fn refuse(&mut self, error_type: &'static str, report: impl FnOnce()) {
        let _current = self.delivery.enter();
        report();
        self.fail(error_type);
    }

    /// Ends it with an error.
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
    fn a_trace_outlasts_unsampled_values_but_not_endless_polls() {
        let mut trace = OrderTrace::new(Span::remote("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"));
        trace.supersede(OrderTrace::default());
        let traced = (0..1_000).filter(|_| trace.request("modbus read", SpanKind::Client).is_sampled());
        assert_eq!(traced.count(), TRACED_REQUESTS_MAX as usize);
    }
}
