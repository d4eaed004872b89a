//! At which elevations of the sun lamps switch: by the district's light sensors, or else as under an overcast sky.
//!
//! A station reports every ten minutes, in which twilight loses more than half of its light. So a reading only says how
//! bright today's sky is, and the sun gives the moment.

use std::ops::Range;

use kvarter_control::kinds::lighting::Switching;
use kvarter_control::kinds::{Luminaire, Weather, lighting, weather};
use kvarter_control::{Scope, Twin};
use kvarter_conventions::Sun;

use super::Lighting;

/// Light sensors of street lights switch at 35 to 70 lux (EN 13201-1 leaves the value to the operator).
const DARK_LUX: f64 = 40.0;

/// Lamps give their minimum up to this, which allows for a sensor's error. At dusk it also allows for a late command.
const DAWN_OFF_LUX: f64 = 50.0;
const DUSK_ON_LUX: f64 = 60.0;

/// Lamps are never on for darkness with the sun above this, degrees. An overcast sky is dark from -1.7°.
pub(super) const OVERCAST_ON_DEG: f64 = -1.5;

/// Without a sensor, lamps stay at their minimum until the sun is below this, degrees. An average sky is dark there.
const UNMEASURED_DARK_DEG: f64 = -2.5;

/// Civil twilight falls from 400 lux at sunset to 3 at -6°: the natural logarithm of that ratio for each degree.
const FADING_PER_DEG: f64 = 0.82;

/// That holds for readings with the sun between these elevations, degrees.
const CIVIL_DEG: Range<f64> = -6.0..0.0;

/// Not even a clear sky gives [`DARK_LUX`] with the sun below this, degrees. Such a sensor is faulty, or a lamp lights it.
const CLEAR_DARK_DEG: f64 = -3.2;

/// The previous control's photocell is assumed to switch at this, lux, and never with the sun above this, degrees.
const PHOTOCELL_LUX: f64 = 30.0;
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
    /// Lamps have photocells, and it is civil twilight, in which these switch.
    pub(super) photocells_may_switch: bool,
}

impl Twilight {
    /// The darkest station counts. A covered one cannot switch lamps on earlier than they are without it.
    pub(super) fn read(scope: &Scope<'_, Lighting>, lamps: &[Twin<'_, Luminaire>]) -> Self {
        let photocells_may_switch = photocells_may_switch(scope, lamps);
        let stations = scope.twins::<Weather>();
        let measured = stations.iter().filter_map(|station| measured_dark_deg(*station));
        let is_dusk = scope.hour_of_week(scope.now) % 24.0 >= 12.0;
        let Some(dark_deg) = measured.reduce(f64::max) else {
            let dark_deg = UNMEASURED_DARK_DEG;
            return Self { on_deg: OVERCAST_ON_DEG, dark_deg, photocell_deg: dark_deg, is_dusk, photocells_may_switch };
        };
        let on_lux = if is_dusk { DUSK_ON_LUX } else { DAWN_OFF_LUX };
        let on_deg = dark_deg + (on_lux / DARK_LUX).ln() / FADING_PER_DEG;
        let photocell_deg = (dark_deg + (PHOTOCELL_LUX / DARK_LUX).ln() / FADING_PER_DEG).min(PHOTOCELL_MAX_DEG);
        Self { on_deg: on_deg.min(OVERCAST_ON_DEG), dark_deg, photocell_deg, is_dusk, photocells_may_switch }
    }

    /// The elevation below which the previous control gives its level `at_night`. A trial runs that control, and must
    /// leave no street dark. So it gives the `minimum` before its photocell would switch, and keeps it until it has
    /// saved that energy again.
    pub(super) fn previous_night_deg(&self, minimum: f64, at_night: f64) -> f64 {
        let delay_deg = (self.on_deg - self.photocell_deg) * minimum / (at_night - minimum).max(f64::EPSILON);
        self.photocell_deg - delay_deg.min(PREVIOUS_DELAY_MAX_DEG)
    }
}

fn photocells_may_switch(scope: &Scope<'_, Lighting>, lamps: &[Twin<'_, Luminaire>]) -> bool {
    let is_twilight = |place| CIVIL_DEG.contains(&Sun::at(scope.now.0).elevation_deg(place));
    scope.setting(lighting::SWITCHING) == Some(Switching::Photocell)
        && lamps.iter().find_map(|lamp| lamp.place()).is_some_and(is_twilight)
}

/// The elevation at which the sky that a station has last seen gives [`DARK_LUX`].
fn measured_dark_deg(station: Twin<'_, Weather>) -> Option<f64> {
    let lux = station.illuminance()?;
    let sun_deg = Sun::at(station.observed(weather::ILLUMINANCE)?.0).elevation_deg(station.place()?);
    let dark_deg = sun_deg - (lux / DARK_LUX).ln() / FADING_PER_DEG;
    (CIVIL_DEG.contains(&sun_deg) && dark_deg >= CLEAR_DARK_DEG).then_some(dark_deg)
}

#[cfg(test)]
mod tests;
