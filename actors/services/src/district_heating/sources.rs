//! Shares the plant's demand among its sources, the cheapest first. A source's set point is the most that it may give.

use kvarter_control::kinds::HeatSource;
use kvarter_control::kinds::district_heating::{reason, text};
use kvarter_control::kinds::heat_source::POWER_SETPOINT;
use kvarter_control::{Scope, Time, Twin};

use super::{DistrictHeating, HOLD, Plant, WATER_KWH};

/// The set points add up to this multiple of the demand, so that it can rise until the next decision.
const HEADROOM: f64 = 1.5;

/// If the supply is this far below its set point, a source gives less than it claims it can, kelvin.
const SHORTFALL_K: f64 = 5.0;

/// No source is then limited for this long, hours.
pub(super) const SHORTFALL_H: f64 = 6.0;

/// The maximum of `powerSetpoint` in its kind.
const SETPOINT_MAX_KW: f64 = 1e6;

struct Demand {
    /// The heat that brings the water from `return_c` to `target_c`.
    power_kw: f64,
    return_c: f64,
    target_c: f64,
}

impl DistrictHeating {
    /// Each source heats the water on from where the cheaper ones have left it, as far as it can.
    pub(super) fn load_sources(&mut self, scope: &mut Scope<'_, Self>, plant: Plant<'_>) {
        let mut sources = scope.twins::<HeatSource>();
        let is_limiting = sources.iter().any(|source| source.ordered(POWER_SETPOINT).is_some());
        if is_limiting && shortfall_k(plant).is_some_and(|shortfall_k| shortfall_k > SHORTFALL_K) {
            self.shortfall_until_us = scope.in_hours(SHORTFALL_H).0;
        }
        let Some(demand) = Demand::of(plant) else {
            return lift_limits(scope, 0.0, text::DEMAND_UNKNOWN);
        };
        if scope.now < Time(self.shortfall_until_us) {
            return lift_limits(scope, HEADROOM * demand.power_kw, text::SUPPLY_FELL);
        }
        let cost = |source: &Twin<'_, HeatSource>| source.cost().unwrap_or(f64::INFINITY);
        sources.sort_by(|one, other| cost(one).total_cmp(&cost(other)));
        let mut loaded_kw = 0.0;
        for (index, source) in sources.iter().copied().enumerate() {
            // A source that is out of service needs no limit, and one whose sensor has failed must not get one.
            let Some(available_kw) = source.available_power().filter(|power| *power > 0.0) else {
                scope.unset(source, POWER_SETPOINT);
                scope.explain(source, reason::unavailable());
                continue;
            };
            let share = source.temperature_max().map_or(1.0, |maximum_c| demand.share_up_to(maximum_c));
            let own_kw = (share * HEADROOM * demand.power_kw - loaded_kw).clamp(0.0, available_kw);
            if has_tripped(source, &sources[index + 1..]) {
                scope.fall_back(source, text::NO_POWER);
            } else {
                loaded_kw += source.overridden(POWER_SETPOINT).unwrap_or(own_kw).min(available_kw);
            }
            scope.set_for(source, POWER_SETPOINT, own_kw.round(), HOLD);
            let rank = (index + 1) as f64;
            let reason = if own_kw.round() > 0.0 {
                reason::merit_order(own_kw, rank, demand.power_kw)
            } else {
                reason::not_needed()
            };
            scope.explain(source, reason);
        }
    }
}

/// Whether it may give heat but gives none, while a dearer source does.
fn has_tripped(source: Twin<'_, HeatSource>, dearer: &[Twin<'_, HeatSource>]) -> bool {
    let allowed_kw = source.overridden(POWER_SETPOINT).or(source.ordered(POWER_SETPOINT));
    allowed_kw > Some(0.0) && source.power() == Some(0.0) && dearer.iter().any(|other| other.power() > Some(0.0))
}

/// Lets each source give all that it can, and at least `least_kw`. Unlike a release, that takes effect at once.
pub(super) fn lift_limits(scope: &mut Scope<'_, DistrictHeating>, least_kw: f64, cause: &str) {
    let sources = scope.twins::<HeatSource>();
    for source in sources.iter().copied() {
        match source.available_power().filter(|power| *power > 0.0) {
            Some(available_kw) => {
                let limit_kw = available_kw.max(least_kw).min(SETPOINT_MAX_KW);
                scope.set_for(source, POWER_SETPOINT, limit_kw.round(), HOLD);
                scope.explain(source, reason::unlimited());
            }
            None => {
                scope.unset(source, POWER_SETPOINT);
                scope.explain(source, reason::unavailable());
            }
        }
    }
    if !sources.is_empty() {
        let text = text::not_limited(cause);
        scope.report_fallback(&text);
        scope.report_problem(text);
    }
}

fn shortfall_k(plant: Plant<'_>) -> Option<f64> {
    Some(plant.supply_setpoint()? - plant.supply_temperature()?)
}

impl Demand {
    /// The higher of what the heat meter and the flow show, so that neither can starve the network alone. `None` if
    /// both read 0, or if a shortfall could not be seen.
    fn of(plant: Plant<'_>) -> Option<Self> {
        let supply_c = plant.supply_temperature()?;
        let return_c = plant.return_temperature()?;
        let target_c = plant.supply_setpoint()?.max(supply_c);
        let by_flow_kw = plant.flow().map(|flow_m3_h| flow_m3_h * WATER_KWH * (target_c - return_c));
        let power_kw = by_flow_kw.into_iter().chain(plant.power()).reduce(f64::max)?;
        (power_kw > 0.0 && return_c < target_c).then_some(Self { power_kw, return_c, target_c })
    }

    /// The share of the demand that heats the water up to a temperature.
    fn share_up_to(&self, temperature_c: f64) -> f64 {
        ((temperature_c - self.return_c) / (self.target_c - self.return_c)).min(1.0)
    }
}
