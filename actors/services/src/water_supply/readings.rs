//! What the sensors of a tank and its pumps show about the period since the last decision, and which of them have a
//! gap.

use kvarter_control::kinds::{WaterTank, water_pump, water_tank};
use kvarter_control::{Scope, Service as _, Twin};
use kvarter_conventions::time::as_f64::HOUR_S;

use super::tank::Tank;
use super::{Pump, WaterSupply, station};

/// The typical use stands in for missing readings for at most this time, hours.
pub(super) const GAP_MAX_H: f64 = 12.0;

pub(super) struct Readings<'a> {
    /// The pumps that are compared, in the order in which they start.
    pub(super) pumps: Vec<Pump<'a>>,
    /// Those of them whose flow and power are known.
    pub(super) metered: Vec<Pump<'a>>,
    /// Of all pumps without a gap, compared or not.
    pub(super) flow_m3_h: f64,
    /// From the level's observation to the end of the period; `None` if the level is unknown.
    pub(super) level_age_h: Option<f64>,
    pub(super) has_gap: bool,
    /// They are from the end of the period that begins now. A service sees such readings if it is behind, as in a replay.
    pub(super) are_ahead: bool,
}

impl<'a> Readings<'a> {
    /// `pumps` are all that fill the tank. If it `bridges_gaps`, pumps that are released for a gap are still compared.
    pub(super) fn new(
        scope: &Scope<'_, WaterSupply>,
        twin: Twin<'_, WaterTank>,
        tank: &Tank,
        pumps: &[Pump<'a>],
        bridges_gaps: bool,
    ) -> Self {
        let level_observed = if scope.is_released(twin) { None } else { twin.observed(water_tank::LEVEL) };
        let is_in_gap = |pump: Pump<'_>| has_gap(scope, tank, pump);
        let is_bridged = |pump: Pump<'_>| is_in_gap(pump) || (level_observed.is_none() && !tank.lifts_nothing(pump));
        let mut compared = station::in_starting_order(pumps, &tank.running_hours);
        compared.retain(|pump| pump.overridden(water_pump::RUNNING).is_none());
        compared.retain(|pump| !scope.is_released(*pump) || (bridges_gaps && is_bridged(*pump)));
        let without_gaps = |pumps: &[Pump<'a>]| -> Vec<Pump<'a>> {
            pumps.iter().copied().filter(|pump| !(bridges_gaps && is_in_gap(*pump))).collect()
        };
        let newest = pumps.iter().filter_map(|pump| pump.observed(water_pump::RUNNING)).chain(level_observed).max();
        let are_ahead = newest.is_some_and(|newest| newest.since(scope.now) > WaterSupply::PERIOD / 2);
        let end = if are_ahead { scope.now.plus_seconds(WaterSupply::PERIOD.as_secs_f64()) } else { scope.now };
        Self {
            metered: without_gaps(&compared),
            pumps: compared,
            flow_m3_h: tank.lift_of(&without_gaps(pumps)).flow_m3_h,
            level_age_h: level_observed.map(|observed| end.since(observed).as_secs_f64() / HOUR_S),
            has_gap: level_observed.is_none() || pumps.iter().copied().any(is_in_gap),
            are_ahead,
        }
    }

    pub(super) fn is_metered(&self, pump: Pump<'_>) -> bool {
        self.metered.iter().any(|metered| metered.name() == pump.name())
    }
}

/// Whether a pump that has reported lately may now run unseen.
fn has_gap(scope: &Scope<'_, WaterSupply>, tank: &Tank, pump: Pump<'_>) -> bool {
    let is_recent = |observed| scope.now.since(observed).as_secs_f64() < GAP_MAX_H * HOUR_S;
    let is_silent = tank.is_silent(pump) || tank.has_stopped_reporting(pump, scope.now);
    let lacks_value = station::flow_m3_h(pump).is_none() || pump.active_power().is_none();
    (is_silent || lacks_value) && pump.observed(water_pump::RUNNING).is_some_and(is_recent)
}
