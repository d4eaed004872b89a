//! Alarm conditions for the parts of `kvarter edge`, such as a connector or the portal, derived from their status
//! records: a part runs nowhere, keeps failing, needs a new certificate, has skipped readings, or has a backup that is
//! damaged or not verified.

use kvarter_cluster::Timestamp;
use kvarter_control::kinds::alarm::text;
use kvarter_control::kinds::part;
use kvarter_control::{AttributeKey, Value};
use kvarter_conventions::health::CERTIFICATE_LEFT_MIN_S;
use kvarter_conventions::time::SECOND_US;
use kvarter_model::part::{RECORD_PREFIX, RENEWAL_AGE_MAX_S};

use crate::kind::Kind;
use crate::message::Condition;
use crate::twins::setting;
use crate::twins::state::TwinRef;

/// Delay before a part of `kvarter edge` counts as down. After an outage or a restore of the cluster, a part needs up
/// to 20 s to take its lease again.
const DOWN_DELAY_S: u32 = 30;
/// A failing part of `kvarter edge` raises no alarm if it recovers within this time.
const FAILING_DELAY_S: u32 = 30;
/// A part of `kvarter edge` counts as recovered after this time without a failure. A shorter time would not do, because
/// a part that fails at each start also runs briefly.
const RECOVERY_S: i64 = 60;
/// Delay before an overdue verification raises an alarm. A restore brings back an old deadline, which the backup part
/// corrects soon after it has taken its lease.
const UNVERIFIED_DELAY_S: u32 = 60;
/// A publisher's gap is an alarm for this long, so that it outlasts a weekend.
const GAP_ALARM_S: u64 = 3 * 24 * 3_600;

pub(super) fn is_part(kind: &Kind, record: TwinRef<'_>) -> bool {
    kind.has(part::RENEWED_AT.key) && record.name().starts_with(RECORD_PREFIX)
}

/// Returns the alarm condition for a part of `kvarter edge` that is down or failing. Returns `None` for a part that
/// runs, and for other records.
pub(super) fn condition(kind: &Kind, record: TwinRef<'_>, now: Timestamp) -> Option<Condition> {
    if !is_part(kind, record) || setting::is_closed(kind, record) {
        return None;
    }
    let value = |key: AttributeKey| setting::value(kind, Some(record), key.name);
    let age_s = |key: AttributeKey| match value(key) {
        Some(Value::Integer(time_s)) => Some((now.0 / SECOND_US).saturating_sub(*time_s)),
        _ => None,
    };
    if age_s(part::RENEWED_AT.key).is_none_or(|age_s| age_s > RENEWAL_AGE_MAX_S) {
        let down = Condition::new("part_down", "high", record.name(), text::PART_DOWN);
        return Some(Condition { lasting_s: DOWN_DELAY_S, ..down });
    }
    let is_failing = value(part::STATUS.key).and_then(Value::text) == Some("failing");
    let has_just_failed = age_s(part::FAILED_AT.key).is_some_and(|age_s| age_s < RECOVERY_S);
    if !is_failing && !has_just_failed {
        return None;
    }
    let text = text::part_failing(value(part::LAST_FAILURE.key).and_then(Value::text).unwrap_or_default());
    let failing = Condition::with_numbers("part_failing", "high", record.name(), &text);
    Some(Condition { lasting_s: FAILING_DELAY_S, is_easing: !is_failing, ..failing })
}

/// Returns the alarm condition for a part of `kvarter edge`, such as the portal, whose certificate expires soon or has
/// expired.
pub(super) fn certificate(kind: &Kind, record: TwinRef<'_>, now: Timestamp) -> Option<Condition> {
    if !is_part(kind, record) || setting::is_closed(kind, record) {
        return None;
    }
    let Some(&Value::Integer(end_s @ 1..)) = setting::value(kind, Some(record), part::CERTIFICATE_ENDS_AT.key.name)
    else {
        return None;
    };
    let end = jiff::Timestamp::from_second(end_s).ok()?;
    let text = match end_s - now.0 / SECOND_US {
        ..0 => text::certificate_expired(end),
        0..CERTIFICATE_LEFT_MIN_S => text::certificate_ends(end),
        _ => return None,
    };
    Some(Condition::new("part_certificate", "high", record.name(), &text))
}

/// Returns the alarm condition of a publisher whose target has recently missed readings.
pub(super) fn gap(kind: &Kind, record: TwinRef<'_>, now: Timestamp) -> Option<Condition> {
    if !is_part(kind, record) || setting::is_closed(kind, record) {
        return None;
    }
    let Some(&Value::Integer(gap_s @ 1..)) = setting::value(kind, Some(record), part::GAP_AT.key.name) else {
        return None;
    };
    let is_recent = (now.0 / SECOND_US).abs_diff(gap_s) < GAP_ALARM_S;
    is_recent.then(|| Condition::new("publisher_gap", "high", record.name(), part::text::PUBLISHER_GAP))
}

/// Returns the alarm conditions of the backup part, if the latest backup is damaged or its verification is overdue. A
/// part of an earlier release states no deadline, and so has neither.
pub(super) fn verification(kind: &Kind, record: TwinRef<'_>, now: Timestamp) -> Vec<Condition> {
    let mut conditions = Vec::new();
    if !is_part(kind, record) || setting::is_closed(kind, record) {
        return conditions;
    }
    let value = |key: AttributeKey| setting::value(kind, Some(record), key.name);
    if let Some(&Value::Integer(1..)) = value(part::DAMAGED_OBJECTS.key) {
        conditions.push(Condition::new("backup_damaged", "high", record.name(), text::BACKUP_DAMAGED));
    }
    if let Some(&Value::Integer(deadline_s @ 1..)) = value(part::VERIFICATION_DEADLINE.key)
        && deadline_s < now.0 / SECOND_US
    {
        let cause = value(part::VERIFICATION_FAILURE.key).and_then(Value::text).unwrap_or_default();
        let text = if cause.is_empty() { text::BACKUP_UNVERIFIED.to_owned() } else { text::backup_unreadable(cause) };
        let overdue = Condition::with_numbers("backup_unverified", "high", record.name(), &text);
        conditions.push(Condition { lasting_s: UNVERIFIED_DELAY_S, ..overdue });
    }
    conditions
}
