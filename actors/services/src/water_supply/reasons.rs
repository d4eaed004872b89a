//! Explains why a pump runs or rests.

use kvarter_control::kinds::water_supply::{self, reason};
use kvarter_control::{Reason, Scope, kinds};

use super::WaterSupply;
use super::plan::{Cause, PumpPlan, Situation};
use super::station::{Station, take_turns};

pub(super) fn for_running(
    scope: &Scope<'_, WaterSupply>,
    situation: &Situation,
    plan: &PumpPlan,
) -> Reason<kinds::WaterSupply> {
    let band = situation.band;
    match (plan.cause, situation.price_of(0)) {
        (Cause::Emergency, _) => reason::emergency(band.emergency),
        (Cause::LowPressure, _) => reason::low_pressure(scope.setting(water_supply::PRESSURE_MIN).unwrap_or_default()),
        (Cause::Trial, _) => reason::trial(plan.pumps() as f64),
        (_, Some(price)) if price < situation.mean_price() => reason::cheap(price, situation.mean_price()),
        (_, Some(price)) => reason::needed(price, band.minimum),
        (_, None) => reason::runs_without_prices(band.minimum),
    }
}

/// Explains the steered pump with this index.
pub(super) fn for_resting(
    situation: &Situation,
    plan: &PumpPlan,
    station: &Station<'_>,
    index: usize,
) -> Reason<kinds::WaterSupply> {
    if plan.cause == Cause::Full {
        return reason::full(situation.band.high);
    }
    let start = plan.steps.iter().position(|pumps| index < *pumps);
    let duty = station.steered[..index].iter().find(|other| take_turns(**other, station.steered[index]));
    match (start, duty) {
        (Some(0), _) => reason::limited(station.pumps_max as f64),
        (Some(step), _) => match situation.price_of(0).zip(situation.price_of(step)) {
            Some((price, later)) => reason::waits(price, situation.time_of(step), later),
            None => reason::waits_without_prices(situation.time_of(step)),
        },
        (None, Some(duty)) if plan.cause != Cause::Emergency => reason::standby(duty.name()),
        (None, _) if index >= situation.pumps => reason::limited(station.pumps_max as f64),
        (None, _) => reason::not_planned(),
    }
}
