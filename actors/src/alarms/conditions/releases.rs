//! Alarm conditions for devices that have not been notified that Kvarter has stopped controlling them.

use kvarter_cluster::Timestamp;
use kvarter_control::Value;
use kvarter_control::kinds::alarm::text;
use kvarter_conventions::time::{DAY_US, MINUTE_US};

use crate::AttributeNumber;
use crate::kind::Kind;
use crate::message::{Condition, HandBack, Release};
use crate::twins::state::TwinRef;

pub(super) const RULE: &str = "not_handed_back";

/// How long a gateway has to confirm a release, the notice that hands a device back to its local control. The release
/// is delivered several times within this time.
const CONFIRMATION_TIMEOUT_US: i64 = 2 * MINUTE_US;

/// How long the alarm lasts if a gateway cannot hand devices back to their local control. The alarm needs a time limit,
/// because such a gateway never sends the confirmation that would end it.
const IMPOSSIBLE_ALARM_US: i64 = DAY_US;

/// Returns the alarm condition for a device that was not handed back to its local control, because its gateway has not
/// confirmed the release notice or cannot pass it on. A gateway that is merely disconnected has its own alarm instead,
/// and gets the notice when it returns.
pub(super) fn not_handed_back(kind: &Kind, twin: TwinRef<'_>, now: Timestamp) -> Option<Condition> {
    let age_us = |release: &Release| now.0.saturating_sub(release.end_us);
    let name = |release: &Release| Some(&kind.attribute(AttributeNumber::from_message(release.attribute)?)?.name);
    let oldest = twin.releases().first()?;
    let text = if twin.hand_back() == HandBack::Impossible {
        let recent = twin.releases().iter().find(|release| age_us(release) < IMPOSSIBLE_ALARM_US)?;
        text::cannot_hand_back(name(recent)?)
    } else if twin.connectivity().0 && age_us(oldest) >= CONFIRMATION_TIMEOUT_US {
        text::release_unconfirmed(name(oldest)?)
    } else {
        return None;
    };
    Some(Condition::of_twin(RULE, "medium", twin, &text))
}

/// Returns the alarm condition for a retired device with a release that its gateway has not confirmed. No other alarm
/// covers such a device, so this one is also raised if the gateway is disconnected.
pub(super) fn of_retired(kind: &Kind, twin: TwinRef<'_>, now: Timestamp) -> Option<Condition> {
    let oldest = twin.releases().first()?;
    if twin.awaits_confirmation() && now.0.saturating_sub(oldest.end_us) < CONFIRMATION_TIMEOUT_US {
        return None;
    }
    let attribute = kind.attribute(AttributeNumber::from_message(oldest.attribute)?)?;
    let value = Value::from_message(oldest.value.as_ref()?)?;
    let text = text::retired_with_order(&attribute.name, value.to_string());
    let mut condition = Condition::of_twin(RULE, "high", twin, &text);
    condition.share_labels(twin);
    Some(condition)
}
