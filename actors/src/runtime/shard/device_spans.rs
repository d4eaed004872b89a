//! Trace spans for the time in which a device actor waits for its device: until a command ends, or until the device
//! reports its desired values.
//!
//! The shard keeps these spans, since it sees the readings and since they must survive an actor's restart. They have no
//! child spans, because a span is only exported when it ends, and is lost if the leader is killed.

use std::collections::BTreeMap;

use kvarter_cluster::Timestamp;
use kvarter_trace::{Span, SpanKind, is_sampled};

use crate::{CommandState, DeviceNumber, ShardState, TwinRef, message};

/// Up to this many open trace spans of desired values are checked for completion after every commit. If there are more,
/// they are checked only on the shard's regular timer, so that they do not slow down commits.
const CHECKED_AT_COMMIT_MAX: usize = 8;

#[derive(Default)]
pub(super) struct DeviceSpans {
    /// The spans of open commands, by device and command id.
    commands: BTreeMap<(DeviceNumber, String), DeviceSpan>,
    /// The span of each device's desired values, with the `traceparent` of the change that set them.
    desired: BTreeMap<DeviceNumber, (String, DeviceSpan)>,
}

struct DeviceSpan {
    span: Span,
    /// The device's name, kept for log messages.
    device: String,
}

impl DeviceSpans {
    /// Starts a span for each of the device's sampled commands and desired values that has none yet.
    pub(super) fn start(&mut self, twin: TwinRef<'_>, now: Timestamp) {
        let device = twin.number();
        for command in twin.open_commands().filter(|command| is_sampled(&command.traceparent)) {
            self.commands.entry((device, command.id.clone())).or_insert_with(|| of_command(twin, command));
        }
        let traceparent = twin.state.desired_traces.of(device, now);
        let is_started = self.desired.get(&device).is_some_and(|(known, _)| known == traceparent);
        if traceparent.is_empty() || is_started || !twin.is_diverging() {
            return;
        }
        if let Some((_, replaced)) = self.desired.insert(device, (traceparent.to_owned(), of_device(twin, traceparent)))
        {
            set_outcome(&replaced, "superseded");
        }
    }

    /// Returns the `traceparent` of a traced change that the device has not reported yet, or an empty string.
    pub(super) fn desired_traceparent(&self, device: DeviceNumber) -> &str {
        self.desired.get(&device).map_or("", |(traceparent, _)| traceparent)
    }

    /// Continues the traces of earlier leaders, also for devices that are not connected.
    pub(super) fn take_over(&mut self, state: &ShardState, now: Timestamp) {
        let commanded = state.commands_due(Timestamp(i64::MAX), now).map(|(device, _)| device);
        for twin in commanded.chain(state.desired_traces.devices()).filter_map(|device| state.device(device)) {
            self.start(twin, now);
        }
        self.all().for_each(|span| span.add_event("leader changed", []));
    }

    /// Ends the span of a command with its final `state`, which is `None` if the device has been retired.
    pub(super) fn end_command(&mut self, device: DeviceNumber, id: String, state: Option<CommandState>) {
        let Some(span) = self.commands.remove(&(device, id)) else { return };
        set_outcome(&span, state.map_or("retired", CommandState::name));
    }

    pub(super) fn is_checked_at_commit(&self) -> bool {
        (1..=CHECKED_AT_COMMIT_MAX).contains(&self.desired.len())
    }

    /// Ends the spans of desired values that the device has reported, or whose trace has expired or been superseded.
    pub(super) fn end_desired(&mut self, state: &ShardState, now: Timestamp) {
        self.desired.retain(|device, (traceparent, span)| {
            let outcome = match state.device(*device) {
                None => "retired",
                Some(twin) if !twin.is_diverging() => "reported",
                Some(_) if state.desired_traces.has_expired(*device, now) => "not_reported",
                Some(_) if state.desired_traces.of(*device, now) != traceparent => "superseded",
                Some(_) => return true,
            };
            set_outcome(span, outcome);
            false
        });
    }

    fn all(&self) -> impl Iterator<Item = &Span> {
        self.commands.values().chain(self.desired.values().map(|(_, span)| span)).map(|waiting| &waiting.span)
    }
}

/// Marks the open spans as failed when the leadership ends. The next leader starts its own spans.
impl Drop for DeviceSpans {
    fn drop(&mut self) {
        self.all().for_each(|span| span.fail("NOT_LEADER"));
    }
}

fn set_outcome(DeviceSpan { span, device }: &DeviceSpan, outcome: &'static str) {
    span.set("kvarter.outcome", outcome);
    if matches!(outcome, "failed" | "expired" | "not_reported") {
        span.fail(outcome);
        let _current = span.enter();
        tracing::info!(%device, outcome, "a device did not follow a traced command or desired value");
    }
}

fn of_command(twin: TwinRef<'_>, command: &message::CommandRecord) -> DeviceSpan {
    let waiting = of_device(twin, &command.traceparent);
    waiting.span.set("kvarter.command.action", &command.action);
    waiting
}

fn of_device(twin: TwinRef<'_>, traceparent: &str) -> DeviceSpan {
    let span = Span::child_of("device actor", SpanKind::Internal, traceparent);
    span.set("kvarter.device", twin.name());
    if twin.open_sessions().next().is_none() {
        span.add_event("no gateway is connected", []);
    }
    DeviceSpan { span, device: twin.name().to_owned() }
}
