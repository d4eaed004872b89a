//! The spans of deliveries, which begin at their arrival. Only sampled deliveries have one.

use std::collections::BTreeMap;
use std::time::SystemTime;

use kvarter_trace::{Span, SpanKind};

use super::DeviceCommand;
use super::roster::Roster;
use crate::Refusal;
use crate::v1::{CommandDelivery, DesiredState};

/// Why a delivery has no effect, if that is not an error.
pub(super) const SKIPPED: &str = "kvarter.delivery.skipped";

pub(super) fn of_command(command: &CommandDelivery, roster: &Roster) -> Span {
    let span = Span::child_of("execute command", SpanKind::Consumer, &command.traceparent);
    span.set("kvarter.command.action", &command.action);
    describe(&span, command.alias, command.shard, roster);
    span
}

pub(super) fn of_desired(desired: &DesiredState, roster: &Roster) -> Span {
    let span = Span::child_of("apply desired values", SpanKind::Consumer, &desired.traceparent);
    describe(&span, desired.alias, desired.shard, roster);
    span
}

fn describe(span: &Span, alias: u32, shard: u32, roster: &Roster) {
    if span.is_sampled()
        && let Some(member) = roster.member(alias)
    {
        span.set("kvarter.device", member.name.short());
        span.set_number("kvarter.shard", shard);
    }
}

pub(super) fn error_type(refusal: Refusal) -> &'static str {
    match refusal {
        Refusal::StaleEpoch { .. } => "deposed_leader",
        Refusal::PastDeadline | Refusal::NoDeadline => "late",
    }
}

/// The spans of the commands that the program has not answered, with their deadlines, by alias and id.
#[derive(Debug, Default)]
pub(super) struct CommandSpans(BTreeMap<(u32, String), (SystemTime, Span)>);

impl CommandSpans {
    pub(super) fn insert(&mut self, command: &DeviceCommand, span: Span) {
        if span.is_sampled() {
            self.0.insert((command.alias, command.id.clone()), (command.deadline, span));
        }
    }

    pub(super) fn take(&mut self, command: &DeviceCommand) -> Span {
        if self.0.is_empty() {
            return Span::default();
        }
        self.0.remove(&(command.alias, command.id.clone())).map(|(_, span)| span).unwrap_or_default()
    }

    /// Ends those whose deadline `is_over`.
    pub(super) fn abandon(&mut self, is_over: impl Fn(SystemTime) -> bool) {
        for (_, (_, span)) in self.0.extract_if(.., |_, (deadline, _)| is_over(*deadline)) {
            span.fail("unanswered");
        }
    }
}
