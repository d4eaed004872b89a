//! At which elevations of the sun lamps switch: by the district's light sensors, or else as under an overcast sky.

use kvarter_control::kinds::lighting::Switching;
use kvarter_control::kinds::{Luminaire, Weather, lighting};
use kvarter_control::{Scope, Time, Twin};
use kvarter_conventions::Sun;

use super::sky::{CIVIL_DEG, Sky, above_dark_deg};
use super::{Lighting, outage};

/// At dusk, lamps are switched this early, seconds: the service decides once a minute, and a command may take two.
const LEAD_S: f64 = 180.0;

/// Lamps are never on for darkness with the sun above this, degrees. An overcast sky is dark from -1.7°.
pub(super) const OVERCAST_ON_DEG: f64 = -1.5;

/// Without a sensor, lamps stay at their minimum until the sun is below this, degrees. An average sky is dark there.
const UNMEASURED_DARK_DEG: f64 = -2.5;

/// The previous control's photocell is assumed to switch at this, lux, and never with the sun above this, degrees.
const PHOTOCELL_LUX: f64 = 35.0;
const PHOTOCELL_MAX_DEG: f64 = -1.7;

/// The previous control has its level for the night at most this much later than by its photocell, degrees.
const PREVIOUS_DELAY_MAX_DEG: f64 = 1.5;

pub(super) struct Twilight {
    /// Lamps are on while the sun is below this elevation.
    pub(super) on_deg: f64,
    /// They stay at their minimum until the sun is below this.
    pub(super) dark_deg: f64,
    /// Where the previous control's photocell would switch.
    photocell_deg: f64,
    pub(super) is_dusk: bool,
    has_photocells: bool,
    /// Lamps have photocells, and it is civil twilight, in which these switch.
    pub(super) photocells_may_switch: bool,
}

impl Twilight {
    /// The darkest station counts. A covered one cannot switch lamps on earlier than they are without it.
    pub(super) fn read(scope: &mut Scope<'_, Lighting>, lamps: &[Twin<'_, Luminaire>]) -> Self {
        let place = lamps.iter().find_map(|lamp| lamp.place());
        // Without a location, no lamp is ever off.
        let sun_deg = |at: Time| place.map_or(f64::MIN, |place| Sun::at(at.0).elevation_deg(place));
        let has_photocells = scope.setting(lighting::SWITCHING) == Some(Switching::Photocell);
        let photocells_may_switch = has_photocells && CIVIL_DEG.contains(&sun_deg(scope.now));
        let sinking_deg = sun_deg(scope.now) - sun_deg(scope.now.plus_seconds(LEAD_S));
        let is_dusk = sinking_deg > 0.0;
        let skies = scope.twins::<Weather>().into_iter().filter_map(|station| Sky::read(scope, station));
        let Some(sky) = skies.max_by(|one, other| one.bright_deg().total_cmp(&other.bright_deg())) else {
            let dark_deg = UNMEASURED_DARK_DEG;
            return Self {
                on_deg: OVERCAST_ON_DEG,
                dark_deg,
                photocell_deg: dark_deg,
                is_dusk,
                has_photocells,
                photocells_may_switch,
            };
        };
        let on_deg = (sky.bright_deg() + sinking_deg.max(0.0)).min(OVERCAST_ON_DEG);
        let dark_deg = sky.dark_deg();
        let photocell_deg = (dark_deg + above_dark_deg(PHOTOCELL_LUX)).min(PHOTOCELL_MAX_DEG);
        Self { on_deg, dark_deg, photocell_deg, is_dusk, has_photocells, photocells_may_switch }
    }

    /// Whether a lamp reports level 0 only because of its photocell. That holds throughout civil twilight, which lasts
    /// all night in a northern summer. It also holds afterwards until the lamp's next report is overdue, since many lamps
    /// do not report at once when they are switched.
    pub(super) fn keeps_off(&self, lamp: Twin<'_, Luminaire>, now: Time) -> bool {
        let is_off = lamp.dimming_level().is_some_and(|level| level <= 0.0);
        self.has_photocells && is_off && (self.photocells_may_switch || outage::may_have_gone_on(lamp, now))
    }

    /// The elevation below which the previous control gives its level `at_night`. A trial runs that control, and must
    /// leave no street dark. So it gives the `minimum` before its photocell would switch, and keeps it until it has
    /// saved that energy again.
    pub(super) fn previous_night_deg(&self, minimum: f64, at_night: f64) -> f64 {
        let delay_deg = (self.on_deg - self.photocell_deg) * minimum / (at_night - minimum).max(f64::EPSILON);
        self.photocell_deg - delay_deg.min(PREVIOUS_DELAY_MAX_DEG)
    }
}

#[cfg(test)]
mod tests;
