//! Upper bounds of a building's meters and ratings, from its size. They are far above what real buildings have, and far
//! below a value in W or Wh in place of kW or kWh, which would multiply the gain by a thousand.

use kvarter_control::Twin;
use kvarter_control::kinds::Building;
use kvarter_control::kinds::building::PEOPLE_CAPACITY;

/// For each place. A care home with 80 m² for each has about a third of these. Assumed.
const HEATING_MAX_KW: f64 = 3.0;
const FANS_MAX_KW: f64 = 0.5;
const YEARLY_HEAT_MAX_KWH: f64 = 50_000.0;

/// Without `peopleCapacity`.
const DEFAULT_PLACES: f64 = 200.0;

/// Few people may work in a large hall.
const PLACES_MIN: f64 = 50.0;

pub(super) fn heating_max_kw(building: Twin<'_, Building>) -> f64 {
    HEATING_MAX_KW * places(building)
}

/// `None` if it is missing or too high.
pub(super) fn fan_rating_kw(building: Twin<'_, Building>) -> Option<f64> {
    building.fan_rating().filter(|rating_kw| *rating_kw <= FANS_MAX_KW * places(building))
}

/// `None` if it is missing or too high.
pub(super) fn yearly_heat_kwh(building: Twin<'_, Building>) -> Option<f64> {
    building.yearly_heat().filter(|heat_kwh| *heat_kwh <= YEARLY_HEAT_MAX_KWH * places(building))
}

fn places(building: Twin<'_, Building>) -> f64 {
    building.number(PEOPLE_CAPACITY).unwrap_or(DEFAULT_PLACES).max(PLACES_MIN)
}
