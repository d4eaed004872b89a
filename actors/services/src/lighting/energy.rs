//! Adds up the energy that lamps use, and what the service has saved against the town's previous control.

use kvarter_control::kinds::{Luminaire, lighting, luminaire};
use kvarter_control::{Mode, Scope, Time, Twin, mean};
use kvarter_conventions::time::as_f64::HOUR_S;

use super::power::{Power, reports_defect};
use super::{Light, Lighting, outage};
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
    /// The lamps that must give light now, and those of them that do not.
    due: u32,
    unlit: u32,
    has_silent_lamp: bool,
}

impl Draw {
    pub(super) fn add(
        &mut self,
        scope: &mut Scope<'_, Lighting>,
        lamp: Twin<'_, Luminaire>,
        power: Option<&Power>,
        light: &Light,
    ) {
        let reported = lamp.dimming_level();
        if light.is_dark && !light.is_held_off {
            self.levels.extend(reported);
        }
        let is_overridden = lamp.overridden(luminaire::DIMMING_LEVEL).is_some();
        let is_broken = power.map_or_else(|| reports_defect(lamp), |power| power.is_broken);
        if light.must_be_lit && !is_overridden && !lamp.is_excluded() {
            self.due += 1;
            self.unlit += u32::from(is_broken || outage::is_off_at_night(lamp) || seems_powerless(lamp, scope.now));
        }
        let Some(power) = power else { return };
        // After an outage of the service, a dark lamp still follows its order from the day.
        let stays_dark = light.target > 0.0 && outage::reported_off(lamp).is_some();
        if is_broken || stays_dark {
            self.used_w += power.watts(0.0);
            return;
        }
        self.used_w += power.watts(reported.unwrap_or(light.previous));
        if is_overridden || scope.is_released(lamp) {
            return;
        }
        let caused = if scope.mode() == Mode::Automatic { followed_level(lamp) } else { Some(light.target) };
        let Some(level) = caused else { return };
        let previous = match reported {
            // Advice cannot save what the lamp's own control saves already.
            Some(reported) if scope.mode() != Mode::Automatic => light.previous.min(reported.max(level)),
            _ => light.previous,
        };
        let saved_w = power.watts(previous) - power.watts(level);
        if saved_w <= 0.0 || !outage::is_silent(lamp, scope.now) {
            self.saved_w += saved_w;
        } else if !self.has_silent_lamp {
            self.has_silent_lamp = true;
            scope.remark_on_gain(lamp, lighting::text::SILENT);
        }
    }
}

/// The level that a lamp reports, if that is the one that the service has set.
fn followed_level(lamp: Twin<'_, Luminaire>) -> Option<f64> {
    let ordered = lamp.ordered(luminaire::DIMMING_LEVEL)?;
    lamp.dimming_level().filter(|level| (level - ordered).abs() <= LEVEL_TOLERANCE)
}

/// Silence alone proves nothing, since many lamps report only changes.
fn seems_powerless(lamp: Twin<'_, Luminaire>, now: Time) -> bool {
    let ignores_order = lamp.ordered(luminaire::DIMMING_LEVEL).is_some() && followed_level(lamp).is_none();
    ignores_order && outage::is_silent(lamp, now)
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
        if draw.due > 0 {
            scope.report_unlit(f64::from(draw.unlit) / f64::from(draw.due));
        }
        if let Some(level) = mean(draw.levels.iter().copied()) {
            scope.report(lighting::LIGHT_LEVEL, level);
        }
    }
}

#[cfg(test)]
mod tests;
