//! Lamps that give no light although they should, or of which that is unknown. They save nothing.

use std::time::Duration;

use kvarter_control::kinds::Luminaire;
use kvarter_control::kinds::luminaire::{ACTIVE_POWER, DIMMING_LEVEL, POWER_STATE, PowerState};
use kvarter_control::{Time, Twin};
use kvarter_conventions::Sun;

use super::power::{LEVEL_MARGIN, is_since_level};
use super::sky::CIVIL_DEG;

/// A lamp without power keeps its last level in its twin. One that reports each hour may lose a report.
const SILENCE_MAX: Duration = Duration::from_mins(125);

/// When it last reported that it is off. `None`: it is on, or has not reported.
pub(super) fn reported_off(lamp: Twin<'_, Luminaire>) -> Option<Time> {
    if lamp.dimming_level().is_some_and(|level| level <= LEVEL_MARGIN) {
        return lamp.observed(DIMMING_LEVEL);
    }
    let switched = lamp.observed(POWER_STATE);
    let is_off = lamp.last_known(POWER_STATE) == Some(PowerState::Off) && is_since_level(switched, lamp);
    if is_off { switched } else { None }
}

/// A report from twilight proves nothing: the lamp may have gone on since.
pub(super) fn is_off_at_night(lamp: Twin<'_, Luminaire>) -> bool {
    let Some((time, place)) = reported_off(lamp).zip(lamp.place()) else { return false };
    Sun::at(time.0).elevation_deg(place) < CIVIL_DEG.start
}

/// Whether its last report of being off is from before the night, and so recent that the next one may still come.
pub(super) fn may_have_gone_on(lamp: Twin<'_, Luminaire>, now: Time) -> bool {
    let Some((time, place)) = reported_off(lamp).zip(lamp.place()) else { return false };
    now.since(time) <= SILENCE_MAX && Sun::at(time.0).elevation_deg(place) >= CIVIL_DEG.start
}

pub(super) fn is_silent(lamp: Twin<'_, Luminaire>, now: Time) -> bool {
    let latest = lamp.observed(DIMMING_LEVEL).max(lamp.observed(POWER_STATE)).max(lamp.observed(ACTIVE_POWER));
    latest.is_some_and(|latest| now.since(latest) > SILENCE_MAX)
}
