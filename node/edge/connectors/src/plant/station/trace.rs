//! Trace spans for a device's commands and desired values. Each trace covers a poll, the writes that follow it, and the
//! polls that show their effect.

use kvarter_kit::time::system_time;
use kvarter_trace::{Span, SpanKind};
use tokio::time::Instant;

use super::Served;
use crate::plant::device::DeviceRequest;
use crate::plant::line::{Failure, RequestError};
use crate::plant::protocol::Protocol;
use crate::plant::uplink::Uplink;

impl<P: Protocol> Served<P> {
    /// Starts a span for `request` in the trace of each command or desired value that is waiting for it, if that trace
    /// is sampled.
    pub(super) fn trace_request(&mut self, request: &DeviceRequest<P::Image>) -> Vec<Span> {
        let name = match request {
            DeviceRequest::Read(_) => P::TERMS.read_span,
            DeviceRequest::Write(_) => P::TERMS.write_span,
        };
        let traces = self.commands.iter_mut().map(|(_, trace)| trace).chain([&mut self.trace]);
        traces.filter(|trace| trace.is_sampled()).map(|trace| trace.request(name, SpanKind::Client)).collect()
    }

    pub(super) fn trace_failure(&mut self, spans: &[Span], error: &RequestError) {
        for span in spans {
            span.fail(error.failure.code());
            if let Some(code) = error.exception {
                span.set_number("kvarter.modbus.exception_code", code);
            }
        }
        // After a refusal or an interruption the connector continues at once, so only other errors fail the
        // trace of the desired values.
        if !matches!(error.failure, Failure::Refused | Failure::Interrupted) {
            self.trace.fail(error.failure.code());
        }
    }

    /// Ends the traces of expired commands. Also ends the trace of the device's desired values once no request
    /// is needed for them any more.
    pub(super) fn end_traces(&mut self, now: Instant, uplink: &Uplink<'_>) {
        for (command, trace) in &mut self.commands {
            if trace.is_sampled() && command.deadline <= system_time(uplink.intake.now()) {
                trace.fail("not_sent");
            }
        }
        let steering = &self.device.steering;
        if !self.trace.is_sampled() || steering.awaits_effect() || steering.due_at().is_some_and(|at| at <= now) {
            return;
        }
        match steering.problem() {
            Some(_) => self.trace.fail("failed"),
            None => self.trace.end(),
        }
    }
}
