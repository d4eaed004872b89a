//! The solar power that chargers can rely on.
//!
//! An inverter is doubted sooner here than by its kind: a false doubt only delays charging, while a frozen value
//! overloads the connection.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_control::kinds::Solar;
use kvarter_control::kinds::charging::text;
use kvarter_control::kinds::solar::{ACTIVE_POWER, POWER_LIMIT};
use kvarter_control::{DeviceKey, Scope, Time, Twin, stored_times};
use kvarter_conventions::Sun;
use prost::Message;

use super::Charging;

/// A power that is repeated for this long does not count. Some gateways repeat the mean of a quarter of an hour.
const UNCHANGED_MAX: Duration = Duration::from_mins(15);

/// From the end of civil twilight on, no panel gives power, degrees. An inverter that then reports more than this many
/// kW has drifted.
const DARK_DEG: f64 = -6.0;
const DARK_MAX_KW: f64 = 0.5;

/// A curtailed plant gives at least this share of its limit.
const AT_LIMIT: f64 = 0.99;

/// The last power that a plant has reported.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Output {
    #[prost(double, tag = "1")]
    power_kw: f64,
    /// When it was first observed, microseconds since 1970.
    #[prost(sint64, tag = "2")]
    since_us: i64,
    /// Whether its last reading in the dark showed power.
    #[prost(bool, tag = "3")]
    has_drifted: bool,
}

stored_times!(Output { since_us: restart });

/// The plants that can be relied on, and what each gives: nothing at night, and at most its peak power. Updates `outputs`.
pub(super) fn powers_kw<'a>(
    scope: &mut Scope<'a, Charging>,
    outputs: &mut BTreeMap<DeviceKey, Output>,
) -> Vec<(Twin<'a, Solar>, f64)> {
    let sun = Sun::at(scope.now.0);
    let previous = std::mem::take(outputs);
    let mut powers_kw = Vec::new();
    for plant in scope.twins::<Solar>() {
        let is_below = |degrees: f64| plant.place().is_some_and(|place| sun.elevation_deg(place) < degrees);
        let has_drifted = match plant.active_power() {
            Some(power_kw) if is_below(DARK_DEG) => power_kw > DARK_MAX_KW,
            _ => previous.get(&plant.key()).is_some_and(|output| output.has_drifted),
        };
        if has_drifted {
            outputs.insert(plant.key(), Output { has_drifted, ..Output::default() });
            scope.fall_back(plant, text::SOLAR_IN_THE_DARK);
            continue;
        }
        let power_kw = plant.active_power().unwrap_or_default();
        if is_below(0.0) || power_kw == 0.0 {
            powers_kw.push((plant, 0.0));
            continue;
        }
        let measured = plant.observed(ACTIVE_POWER).unwrap_or_default();
        let unchanged = previous.get(&plant.key()).filter(|output| output.power_kw == power_kw);
        let since_us = unchanged.map_or(measured.0, |output| output.since_us);
        outputs.insert(plant.key(), Output { power_kw, since_us, has_drifted });
        if measured.since(Time(since_us)) >= UNCHANGED_MAX && !is_curtailed(plant, power_kw) {
            scope.fall_back(plant, text::SOLAR_FROZEN);
            continue;
        }
        powers_kw.push((plant, power_kw.min(plant.nominal_peak_power_generation().unwrap_or(f64::INFINITY))));
    }
    powers_kw
}

/// The power of such a plant is constant, and there is too much of it.
fn is_curtailed(plant: Twin<'_, Solar>, power_kw: f64) -> bool {
    let Some(peak_kw) = plant.nominal_peak_power_generation() else { return false };
    let percent = plant.setting(POWER_LIMIT).unwrap_or(100.0);
    percent < 100.0 && power_kw >= AT_LIMIT * peak_kw * percent / 100.0
}
