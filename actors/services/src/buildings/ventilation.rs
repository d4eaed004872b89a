//! Demand-controlled ventilation: the air flow follows the CO2, with a minimum for the people who are there.

use kvarter_control::kinds::building::{AIR_FLOW, PEOPLE_CAPACITY, PEOPLE_OCCUPANCY};
use kvarter_control::kinds::buildings::text;
use kvarter_control::kinds::{Building, buildings};
use kvarter_control::{Scope, Twin};

use super::{Buildings, HOLD, baseline, size};
use crate::trim::Trim;

/// The air flow in percent. The target is a reserve below the CO2 limit, and each step above it is a request.
const AIR_TRIM: Trim = Trim { fall: 2.0, rise: 3.0, rise_max: 30.0, range: (0.0, 100.0) };
const RESERVE_PPM: f64 = 80.0;
const REQUEST_PPM: f64 = 25.0;

/// Lowest air flow of a full building, percent, since CO2 shows a crowd too late.
const CROWD_AIR_PERCENT: f64 = 75.0;

/// Share of the places that count as taken if that is unknown.
const DEFAULT_ATTENDANCE: f64 = 0.5;

/// An empty building with more CO2 gets a little air. That costs nearly nothing, and the next day begins fresh.
const STALE_AIR_PPM: f64 = 700.0;
const PURGE_AIR_PERCENT: f64 = 15.0;

/// CO2 of the air that comes in.
pub(super) const OUTDOOR_PPM: f64 = 420.0;

pub(super) fn limit_ppm(scope: &Scope<'_, Buildings>, building: Twin<'_, Building>) -> f64 {
    building.co2_max().or_else(|| scope.setting(buildings::CO2_MAX)).unwrap_or_default()
}

pub(super) fn ventilate(scope: &mut Scope<'_, Buildings>, building: Twin<'_, Building>, is_used: bool) {
    let Some(current) = building.air_flow() else { return };
    let limit_ppm = limit_ppm(scope, building);
    let is_above_limit = building.co2().is_some_and(|co2_ppm| co2_ppm > limit_ppm);
    let percent = match building.co2() {
        // The previous control ignored CO2. Without a reading, only the minimum for the people can keep the limit.
        None if scope.runs_baseline() && is_used => baseline::air_percent(scope, is_used).max(crowd_percent(building)),
        _ if scope.runs_baseline() && !is_above_limit => baseline::air_percent(scope, is_used),
        // Above the limit people are there, whatever the counter or the hours say.
        Some(co2_ppm) if is_used || is_above_limit => {
            let requests = (co2_ppm - limit_ppm + RESERVE_PPM) / REQUEST_PPM;
            AIR_TRIM.step(current, requests).max(crowd_percent(building))
        }
        Some(co2_ppm) if co2_ppm > STALE_AIR_PPM => PURGE_AIR_PERCENT,
        None if is_used => {
            scope.fall_back(building, text::NO_CO2);
            100.0
        }
        _ => 0.0,
    };
    scope.set_for(building, AIR_FLOW, percent.round(), HOLD);
}

/// The air flow at which [`ventilate`] would settle in a building that follows its own control, percent. The CO2 that
/// people add is inversely proportional to the flow.
pub(super) fn settled_percent(
    scope: &Scope<'_, Buildings>,
    building: Twin<'_, Building>,
    is_used: bool,
) -> Option<f64> {
    let current = building.air_flow()?;
    if !is_used {
        return Some(0.0);
    }
    let target_ppm = limit_ppm(scope, building) - RESERVE_PPM;
    let needed = building.co2().map_or(100.0, |ppm| current * (ppm - OUTDOOR_PPM) / (target_ppm - OUTDOOR_PPM));
    Some(needed.clamp(crowd_percent(building), 100.0))
}

/// By the fan laws, the power goes with the cube of `air`, the share of the full flow.
pub(super) fn fans_kw(building: Twin<'_, Building>, air: f64) -> Option<f64> {
    Some(size::fan_rating_kw(building)? * air.powi(3))
}

/// The lowest air flow for the people who are there.
fn crowd_percent(building: Twin<'_, Building>) -> f64 {
    let counts = building.number(PEOPLE_OCCUPANCY).zip(building.number(PEOPLE_CAPACITY));
    let attendance = counts.map_or(DEFAULT_ATTENDANCE, |(people, places)| (people / places.max(1.0)).min(1.0));
    CROWD_AIR_PERCENT * attendance
}
