//! Problems of a service: limits that it has reached, stored data that it has lost, and runs that fail. Pure.
//!
//! All of them appear in the attribute `problem` of the service's twin. [`conditions`] turns that attribute into an
//! alarm, which ends when the attribute is empty again.

use std::any::Any;
use std::collections::BTreeMap;

use kvarter_cluster::Timestamp;
use kvarter_control::kinds::alarm::text;
use kvarter_control::{Correction, Mode, Time};
use kvarter_conventions::time::{DAY_US, SECOND_US};
use prost::{DecodeError, Message};

use crate::catalog::is_built_in_service;
use crate::kind::{Attribute, Kind, PROBLEM_BYTES_MAX};
use crate::message::{self, Failure, FailureReason, shard_request::Request};
use crate::twins::setting;
use crate::twins::state::ServiceRecord;
use crate::{ActorState, ActorStatus, Catalog, ShardState, TwinRef};

const FAILED: &str = "service_failed";

/// Delay before the alarm that a service which runs outside the cluster has gone silent. After a cluster outage, such a
/// service needs a few seconds to commit again.
const SILENCE_DELAY_S: u32 = 15;

/// How long a loss of data is reported. A loss is a one-off event, so it is shown for a day to make sure that somebody
/// sees it.
const LOSS_SHOWN_US: i64 = DAY_US;

/// The current problems of a service. They are part of its stored state, so that a leader change neither clears nor
/// repeats an alarm.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Problems {
    /// The ongoing problems that the service reported in its last decision.
    #[prost(string, tag = "1")]
    standing: String,
    /// A message for each loss of data, with the time until which it is reported, in microseconds since 1970.
    #[prost(btree_map = "string, sint64", tag = "2")]
    losses: BTreeMap<String, i64>,
}

impl Problems {
    /// Replaces the ongoing problems with those of the latest decision.
    pub(super) fn set_standing(&mut self, problems: &[String]) {
        self.standing = shortened(problems.join("; "));
    }

    pub(super) fn has_standing(&self) -> bool {
        !self.standing.is_empty()
    }

    /// Adds to the service's ongoing problems, without replacing those that it reported when it last ran.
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

    /// Decodes stored bytes. If that fails, returns the default and records the reset of `what` as a loss.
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
    pub(crate) fn text(&self, now: Timestamp) -> String {
        let losses = self.losses.iter().filter(|(_, until_us)| **until_us > now.0);
        let mut parts: Vec<&str> = losses.map(|(loss, _)| loss.as_str()).collect();
        if !self.standing.is_empty() {
            parts.push(&self.standing);
        }
        shortened(parts.join("; "))
    }
}

/// Builds the request that writes to a service's twin why the service is failing. The service's next successful commit
/// replaces that text.
pub(super) fn failure_report(name: &str, kind: &str, cause: &str) -> Request {
    Request::StepService(Box::new(failed_step(name, kind, cause)))
}

/// Builds a commit (step) for a service that only reports that the service is failing because of `cause`.
pub fn failed_step(name: &str, kind: &str, cause: &str) -> message::StepService {
    let (name, kind) = (name.to_owned(), kind.to_owned());
    let problem = Some(shortened(text::steps_fail(cause)));
    message::StepService { name, kind, problem, has_failed: true, ..Default::default() }
}

/// Whether a request was certainly not applied, and would fail again.
pub(super) fn is_lasting(failure: &Failure) -> bool {
    matches!(failure.reason(), FailureReason::Invalid | FailureReason::Limit | FailureReason::Defect)
}

/// Formats a failed request as the explanation of why a service is failing.
pub(crate) fn failure_cause(failure: &Failure) -> String {
    if failure.field.is_empty() { failure.message.clone() } else { format!("{}: {}", failure.field, failure.message) }
}

/// Formats a panic as the explanation of why a service is failing.
pub(super) fn panic_cause(panic: Box<dyn Any + Send>) -> String {
    format!("its code panicked ({})", crate::twins::decide::panic_text(panic))
}

/// Returns the alarm conditions of a service's twin. If the service has failed, that condition comes first.
pub(crate) fn conditions(
    kind: &Kind,
    twin: TwinRef<'_>,
    now: Timestamp,
) -> impl Iterator<Item = message::Condition> + use<> {
    let reported = |attribute: Option<&Attribute>| {
        let text = twin.reported_attribute(attribute?.number)?.value.text()?;
        (!text.is_empty()).then_some(text)
    };
    let condition =
        |rule: &str, severity: &str, text: &str| message::Condition::with_numbers(rule, severity, twin.name(), text);
    let program = twin.state.service(twin.name()).map(|record| &record.program);
    let problem = reported(kind.problem_attribute()).map(|text| {
        if program.is_some_and(|program| program.failures > 0) {
            condition(FAILED, "high", text)
        } else {
            condition("service_problem", "medium", text)
        }
    });
    let has_reported_failure = problem.as_ref().is_some_and(|problem| problem.rule == FAILED);
    let silence = if has_reported_failure { None } else { silence(kind, twin, now) };
    let refused = reported(kind.refused_attribute());
    silence.into_iter().chain(problem).chain(refused.map(|text| condition("service_refused", "medium", text)))
}

/// Returns the alarm condition `service_failed`, if it applies to this twin of a service.
pub(crate) fn failure(kind: &Kind, twin: TwinRef<'_>, now: Timestamp) -> Option<message::Condition> {
    conditions(kind, twin, now).next().filter(|condition| condition.rule == FAILED)
}

/// Returns the alarm condition for a service that runs outside the cluster and has not committed anything for too long.
/// The severity is lower if the service only gives advice and controls no devices.
fn silence(kind: &Kind, twin: TwinRef<'_>, now: Timestamp) -> Option<message::Condition> {
    let record = twin.state.service(twin.name())?;
    if !record.is_silent(now.0) || is_built_in_service(&kind.name) {
        return None;
    }
    let severity = match setting::mode(kind, Some(twin)) {
        Mode::Off => return None,
        Mode::Advise => "medium",
        Mode::Automatic => "high",
    };
    let text = text::program_stopped(jiff::Timestamp::from_second(record.stepped_us / SECOND_US).ok()?);
    Some(message::Condition {
        lasting_s: SILENCE_DELAY_S,
        ..message::Condition::new(FAILED, severity, twin.name(), &text)
    })
}

/// Returns the statuses of a shard's external services, which are shown in its actor tree.
pub(crate) fn program_statuses(state: &ShardState, catalog: &Catalog, now: Timestamp) -> Vec<ActorStatus> {
    let status = |record: &ServiceRecord| {
        let twin = state.device_named(&record.name).filter(|twin| !catalog.runs_inside(twin.kind()))?;
        let failure = failure(catalog.kind(twin.kind())?, twin, now);
        let state = match &failure {
            Some(_) if record.program.failures > 0 => ActorState::Restarting,
            Some(_) => ActorState::Stopped,
            // A service that has stopped committing but has no failure alarm is switched off. It need not run, so it is
            // not listed.
            None if record.is_silent(now.0) => return None,
            None => ActorState::Running,
        };
        let last_failure = failure.map(|failure| failure.text).unwrap_or_default();
        let restarts = record.program.failures.into();
        Some(ActorStatus { state, restarts, last_failure, ..ActorStatus::running(twin.name()) })
    };
    state.services().filter_map(status).collect()
}

/// Truncates a text to the maximum size of the attribute `problem`.
pub(crate) fn shortened(mut text: String) -> String {
    if text.len() > PROBLEM_BYTES_MAX {
        text.truncate(text.floor_char_boundary(PROBLEM_BYTES_MAX - '…'.len_utf8()));
        text.push('…');
    }
    text
}

#[cfg(test)]
mod tests;
