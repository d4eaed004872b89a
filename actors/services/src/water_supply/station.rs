//! Which of a tank's pumps run: their order, their turns as duty and standby pumps, and the limit on their number.

use std::collections::BTreeMap;

use kvarter_control::kinds::{WaterTank, water_pump, water_supply};
use kvarter_control::{DeviceKey, Scope, Twin};

use super::{Pump, WaterSupply};

/// A running hour that is this old counts a third, hours. So a new pump does not take all turns until it has caught up.
const MEMORY_H: f64 = 7.0 * 24.0;

/// A pump that runs without a break hands over once it has run this much longer than the standby pump, hours.
const LEAD_MAX_H: f64 = 24.0;

/// The recent running hours of a tank's pumps.
type RunningHours = BTreeMap<DeviceKey, f64>;

/// The running hours after so many more hours.
pub(super) fn count_hours(before: &RunningHours, pumps: &[Pump<'_>], elapsed_h: f64) -> RunningHours {
    let kept = (-elapsed_h / MEMORY_H).exp();
    let hours = |pump: Pump<'_>| kept * hours_of(before, pump) + elapsed_h * f64::from(is_running(pump));
    pumps.iter().map(|pump| (pump.key(), hours(*pump))).collect()
}

fn hours_of(hours: &RunningHours, pump: Pump<'_>) -> f64 {
    hours.get(&pump.key()).copied().unwrap_or_default()
}

fn is_on(pump: Pump<'_>) -> bool {
    is_running(pump) || pump.overridden(water_pump::RUNNING) == Some(true)
}

pub(super) struct Station<'a> {
    /// The pumps that are not released, in the order in which they start now.
    pub(super) steered: Vec<Pump<'a>>,
    pub(super) pumps_max: usize,
    released_running: usize,
}

impl<'a> Station<'a> {
    /// `pumps` are sorted by their `startOrder`.
    pub(super) fn new(
        scope: &Scope<'_, WaterSupply>,
        tank: Twin<'_, WaterTank>,
        pumps: &[Pump<'a>],
        hours: &RunningHours,
    ) -> Self {
        let (released, steered): (Vec<Pump<'a>>, Vec<Pump<'a>>) =
            in_starting_order(pumps, hours).into_iter().partition(|pump| scope.is_released(*pump));
        let released_running = released.into_iter().filter(|pump| is_on(*pump)).count();
        Self { steered, pumps_max: pumps_max(scope, tank), released_running }
    }

    /// How many pumps a plan may use.
    pub(super) fn available(&self) -> usize {
        self.steered.len().min(self.pumps_max.saturating_sub(self.released_running))
    }

    /// Whether each steered pump is to run, if so many are wanted. At the limit, a pump starts only after another one has
    /// reported that it has stopped.
    pub(super) fn orders(&self, wanted: usize) -> Vec<bool> {
        let others_on = self.steered.iter().skip(wanted).filter(|pump| is_on(**pump)).count();
        let startable = self.pumps_max.saturating_sub(self.released_running + others_on);
        let mut chosen: Vec<usize> = (0..wanted).collect();
        chosen.sort_by_key(|index| !is_on(self.steered[*index]));
        chosen.truncate(startable);
        (0..self.steered.len()).map(|index| chosen.contains(&index)).collect()
    }
}

/// `pumps` are sorted by their `startOrder`.
pub(super) fn in_starting_order<'a>(pumps: &[Pump<'a>], hours: &RunningHours) -> Vec<Pump<'a>> {
    let rank_h = |pump: &Pump<'_>| hours_of(hours, *pump) - LEAD_MAX_H * f64::from(is_running(*pump));
    let mut pumps = pumps.to_vec();
    for peers in pumps.chunk_by_mut(|one, other| take_turns(*one, *other)) {
        peers.sort_by(|one, other| rank_h(one).total_cmp(&rank_h(other)));
    }
    pumps
}

/// The tank's own, or else the service's setting. Without either, the tank is released.
pub(super) fn pumps_max(scope: &Scope<'_, WaterSupply>, tank: Twin<'_, WaterTank>) -> usize {
    let count = tank.pumps_max().or_else(|| scope.setting(water_supply::PUMPS_MAX));
    count.and_then(|count| usize::try_from(count).ok()).unwrap_or(usize::MAX)
}

pub(super) fn take_turns(one: Pump<'_>, other: Pump<'_>) -> bool {
    one.start_order().is_some() && one.start_order() == other.start_order()
}

pub(super) fn is_running(pump: Pump<'_>) -> bool {
    pump.running() == Some(true)
}

/// As measured, or else the rated flow while the pump runs and does not report that it draws no power.
pub(super) fn flow_m3_h(pump: Pump<'_>) -> Option<f64> {
    pump.flow().or_else(|| {
        let lifts = pump.running()? && pump.active_power() != Some(0.0);
        Some(pump.rated_flow()? * f64::from(lifts))
    })
}
