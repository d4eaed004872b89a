//! Adds up the energy that lamps use, and what the service has saved against the town's previous control.

use kvarter_control::kinds::{Luminaire, lighting, luminaire};
use kvarter_control::{HOUR_S, Mode, Scope, Twin, mean};

use super::power::Power;
use super::{Light, Lighting};
use crate::prices::electricity_saved;

/// A lamp follows its desired level if it is off by no more than this, percent. Drivers round to their own steps.
const LEVEL_TOLERANCE: f64 = 3.0;

/// What the lamps of a district draw in one period.
#[derive(Default)]
pub(super) struct Draw {
    used_w: f64,
    /// While the service advises: what its levels would save.
    saved_w: f64,
    /// The levels that lamps report in the dark, percent.
    levels: Vec<f64>,
}

impl Draw {
    pub(super) fn add(
        &mut self,
        scope: &Scope<'_, Lighting>,
        lamp: Twin<'_, Luminaire>,
        power: Option<&Power>,
        light: &Light,
    ) {
        let reported = lamp.dimming_level();
        if light.is_dark && !light.is_held_off {
            self.levels.extend(reported);
        }
        let Some(power) = power else { return };
        if power.is_broken || light.is_held_off {
            self.used_w += power.watts(0.0);
            return;
        }
        self.used_w += power.watts(reported.unwrap_or(light.previous));
        if lamp.overridden(luminaire::DIMMING_LEVEL).is_some() || scope.is_released(lamp) {
            return;
        }
        let caused = if scope.mode() == Mode::Automatic { followed_level(lamp) } else { Some(light.target) };
        if let Some(level) = caused {
            self.saved_w += power.watts(light.previous) - power.watts(level);
        }
    }
}

/// The level that a lamp reports, if that is the one that the service has set.
fn followed_level(lamp: Twin<'_, Luminaire>) -> Option<f64> {
    let ordered = lamp.ordered(luminaire::DIMMING_LEVEL)?;
    lamp.dimming_level().filter(|level| (level - ordered).abs() <= LEVEL_TOLERANCE)
}

impl Lighting {
    pub(super) fn count_energy(&mut self, scope: &mut Scope<'_, Self>, draw: &Draw) {
        let kwh_per_w = scope.elapsed.as_secs_f64() / HOUR_S / 1_000.0;
        let gain = electricity_saved(scope, draw.saved_w * kwh_per_w);
        scope.count_gain(&mut self.gains, gain);
        self.used_kwh += draw.used_w * kwh_per_w;
        self.baseline_kwh = self.used_kwh + self.gains.achieved_amount();
        scope.report(lighting::ENERGY_SAVED, self.gains.achieved_amount());
        scope.report(lighting::ENERGY_USED, self.used_kwh);
        if let Some(level) = mean(draw.levels.iter().copied()) {
            scope.report(lighting::LIGHT_LEVEL, level);
        }
    }
}

#[cfg(test)]
mod tests;
