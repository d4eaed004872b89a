//! Alarm conditions for receivers of alarm notifications, derived from the status records that notifiers keep. A
//! failure to deliver alarms raises an alarm itself.

use kvarter_cluster::Timestamp;
use kvarter_control::kinds::alarm::text;
use kvarter_conventions::addresses::{split_receiver, without_addresses};
use kvarter_conventions::time::SECOND_US;

use crate::kind::Kind;
use crate::message::Condition;
use crate::twins::setting;
use crate::twins::state::TwinRef;
use kvarter_control::Value;

const RECEIVER: &str = "receiver";

/// A receiver of alarm notifications counts as unserved if no notifier has renewed its lease for this long. That is
/// twice the time after which a standby notifier takes over.
const UNSERVED_AFTER_S: i64 = 60;
/// Delay before the alarm that no notifier (a program that sends alarm notifications) serves a receiver. It lets
/// notifiers renew their leases after an outage of the cluster.
const RENEWAL_DELAY_S: u32 = 30;

pub(super) fn is_receiver(kind: &Kind) -> bool {
    kind.name == RECEIVER
}

/// Returns the alarm condition for a receiver whose notifications are not being delivered. Returns `None` if they are,
/// and for records of other kinds.
pub(super) fn undelivered(kind: &Kind, record: TwinRef<'_>, now: Timestamp) -> Option<Condition> {
    if !is_receiver(kind) || setting::is_closed(kind, record) {
        return None;
    }
    let value = |name| setting::value(kind, Some(record), name);
    let text = |name| value(name).and_then(Value::text).unwrap_or_default();
    let Value::Integer(renewed_s) = *value("renewedAt")? else { return None };
    let (rule, cause, lasting_s) = if (now.0 / SECOND_US).saturating_sub(renewed_s) > UNSERVED_AFTER_S {
        let cause = text::no_notifier(record.name());
        ("unserved", cause, RENEWAL_DELAY_S)
    } else if !text("error").is_empty() {
        ("undelivered", without_addresses(text("error")), 0)
    } else {
        return None;
    };
    // No address may enter an alarm. An earlier release has stored it after the name, and the name itself may be one.
    let name = without_addresses(split_receiver(text("receiver")).0);
    let text = text::undelivered(name.as_str(), cause);
    Some(Condition { lasting_s, ..Condition::with_numbers(rule, "high", record.name(), &text) })
}

/// Returns the alarm condition for a receiver whose notifier has found that its selection names an unknown kind,
/// district or label. Such a receiver would otherwise miss its alarms unnoticed.
pub(super) fn unknown_selection(kind: &Kind, record: TwinRef<'_>) -> Option<Condition> {
    if !is_receiver(kind) || setting::is_closed(kind, record) {
        return None;
    }
    let text = |name| setting::value(kind, Some(record), name).and_then(Value::text).unwrap_or_default();
    let problem = text("selectionProblem");
    if problem.is_empty() {
        return None;
    }
    let name = without_addresses(split_receiver(text("receiver")).0);
    let text = text::unknown_selection(name.as_str(), without_addresses(problem));
    Some(Condition::new("unknown_selection", "medium", record.name(), &text))
}
