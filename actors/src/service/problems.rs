//! Problems of a service: limits that it has reached, stored data that it has lost, and steps that fail. Pure.
//!
//! All of them appear in the attribute `problem` of the service's twin. [`conditions`] turns that attribute into an
//! alarm, which ends when the attribute is empty again.

use std::any::Any;
use std::collections::BTreeMap;

use kvarter_cluster::Timestamp;
use kvarter_control::kinds::alarm::text;
use kvarter_control::{Correction, Time};
use prost::{DecodeError, Message};

use crate::TwinRef;
use crate::catalog::is_built_in_service;
use crate::kind::{Attribute, Kind, PROBLEM_BYTES_MAX};
use crate::message::{self, Failure, FailureReason, shard_request::Request};

/// A loss is over at once, but is reported for a day, so that somebody sees it.
const LOSS_SHOWN_US: i64 = 24 * 3_600 * 1_000_000;

/// Part of a service's stored state, so that a new leader neither ends nor repeats an alarm.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Problems {
    /// What the last tick has reported.
    #[prost(string, tag = "1")]
    standing: String,
    /// Each loss with the end of its report, microseconds since 1970.
    #[prost(btree_map = "string, sint64", tag = "2")]
    losses: BTreeMap<String, i64>,
}

impl Problems {
    /// Replaces the problems of the previous tick.
    pub(super) fn set_standing(&mut self, problems: &[String]) {
        self.standing = shortened(problems.join("; "));
    }

    pub(super) fn has_standing(&self) -> bool {
        !self.standing.is_empty()
    }

    /// Adds problems that were found between two decisions.
    pub(super) fn add_standing(&mut self, problems: &[String]) {
        let mut all: Vec<String> = problems.iter().filter(|new| !self.standing.contains(*new)).cloned().collect();
        if !self.standing.is_empty() {
            all.push(self.standing.clone());
        }
        self.set_standing(&all);
    }

    pub(super) fn correct_times(&mut self, now: Timestamp) {
        Correction::new(Time(now.0)).limit(&mut self.losses, Time(LOSS_SHOWN_US).seconds());
    }

    pub(super) fn add_loss(&mut self, loss: &str, now: Timestamp) {
        self.losses.retain(|_, until_us| *until_us > now.0);
        self.losses.insert(loss.to_owned(), now.0.saturating_add(LOSS_SHOWN_US));
    }

    /// Decodes stored bytes. If that fails, the result is the default, and the reset of `what` is a loss.
    pub(super) fn decode_or_reset<M: Message + Default>(&mut self, what: &str, bytes: &[u8], now: Timestamp) -> M {
        M::decode(bytes).unwrap_or_else(|error| {
            self.add_reset(what, &error, now);
            M::default()
        })
    }

    pub(super) fn add_reset(&mut self, what: &str, error: &DecodeError, now: Timestamp) {
        self.add_loss(&shortened(text::reset(what, error)), now);
    }

    /// The value of the attribute `problem`; empty without problems.
    pub(super) fn text(&self, now: Timestamp) -> String {
        let losses = self.losses.iter().filter(|(_, until_us)| **until_us > now.0);
        let mut parts: Vec<&str> = losses.map(|(loss, _)| loss.as_str()).collect();
        if !self.standing.is_empty() {
            parts.push(&self.standing);
        }
        shortened(parts.join("; "))
    }
}

/// The request that writes to a service's twin why its steps fail. The next committed step replaces that text.
pub(super) fn failure_report(name: &str, kind: &str, cause: &str) -> Request {
    let (name, kind) = (name.to_owned(), kind.to_owned());
    let problem = Some(shortened(text::steps_fail(cause)));
    Request::StepService(Box::new(message::StepService { name, kind, problem, has_failed: true, ..Default::default() }))
}

/// Whether a request was certainly not applied, and would fail again.
pub(super) fn is_lasting(failure: &Failure) -> bool {
    matches!(failure.reason(), FailureReason::Invalid | FailureReason::Limit | FailureReason::Defect)
}

/// The cause for a [`failure_report`] after a failed request.
pub(super) fn failure_cause(failure: &Failure) -> String {
    if failure.field.is_empty() { failure.message.clone() } else { format!("{}: {}", failure.field, failure.message) }
}

/// The cause for a [`failure_report`] after a panic.
pub(super) fn panic_cause(panic: Box<dyn Any + Send>) -> String {
    format!("its code panicked ({})", crate::decide::panic_text(panic))
}

/// The conditions for alarms about the twin of a service.
pub(crate) fn conditions(kind: &Kind, twin: TwinRef<'_>) -> impl Iterator<Item = message::Condition> + use<> {
    let reported = |attribute: Option<&Attribute>| {
        let text = twin.reported_attribute(attribute?.number)?.value.text()?;
        (!text.is_empty()).then_some(text)
    };
    let condition =
        |rule: &str, severity: &str, text: &str| message::Condition::with_numbers(rule, severity, twin.name(), text);
    let problem = reported(kind.problem_attribute()).map(|text| {
        if text.starts_with(&text::steps_fail("")) {
            condition("service_failed", "high", text)
        } else {
            condition("service_problem", "medium", text)
        }
    });
    // An external program gets its refusals in the response to its step.
    let refused = reported(kind.refused_attribute()).filter(|_| is_built_in_service(&kind.name));
    problem.into_iter().chain(refused.map(|text| condition("service_refused", "medium", text)))
}

/// Cuts a text to the size of the attribute `problem`.
pub(crate) fn shortened(mut text: String) -> String {
    if text.len() > PROBLEM_BYTES_MAX {
        text.truncate(text.floor_char_boundary(PROBLEM_BYTES_MAX - '…'.len_utf8()));
        text.push('…');
    }
    text
}

#[cfg(test)]
mod tests;
