//! Devices that were not told that Kvarter has stopped steering them.

use kvarter_cluster::Timestamp;
use kvarter_control::kinds::alarm::text;
use kvarter_conventions::time::{DAY_US, MINUTE_US};

use crate::AttributeNumber;
use crate::kind::Kind;
use crate::message::{Condition, HandBack, Release};
use crate::state::TwinRef;

/// A release is delivered several times within this time.
const CONFIRMATION_TIMEOUT_US: i64 = 2 * MINUTE_US;

/// A gateway that cannot hand back never confirms, so the alarm ends after this time.
const IMPOSSIBLE_ALARM_US: i64 = DAY_US;

/// A gateway that is not connected has an alarm of its own, and gets the release when it returns.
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
    Some(Condition::of_twin("not_handed_back", "medium", twin, &text))
}
