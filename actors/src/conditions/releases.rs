//! Conditions for devices that have not been notified that Kvarter has stopped controlling them.

use kvarter_cluster::Timestamp;
use kvarter_control::kinds::alarm::text;
use kvarter_conventions::time::{DAY_US, MINUTE_US};

use crate::AttributeNumber;
use crate::kind::Kind;
use crate::message::{Condition, HandBack, Release};
use crate::state::TwinRef;

/// How long a gateway has to confirm a release. The release is delivered several times within this time.
const CONFIRMATION_TIMEOUT_US: i64 = 2 * MINUTE_US;

/// How long the alarm lasts for a gateway that cannot hand devices back. It needs a time limit, because such a gateway
/// never confirms.
const IMPOSSIBLE_ALARM_US: i64 = DAY_US;

/// The condition of a device with an unconfirmed or undeliverable release. A disconnected gateway causes none: it has
/// its own alarm, and gets the release when it returns.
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
