//! The set points of the next day, found by applying the rule of `heating` to its own model.

use kvarter_control::kinds::Building;
use kvarter_control::kinds::building::PLAN;
use kvarter_control::{Scope, Twin};
use kvarter_conventions::time::as_f64::HOUR_S;

use super::heating::{Conditions, ThermalModel};
use super::occupancy::{Occupancy, Schedule};
use super::{Buildings, Heating};

/// A published plan stays until one of its times is off by more than this, seconds. The noise of a thermometer moves
/// the start by less.
const TIME_TOLERANCE_S: f64 = 1_800.0;

/// Set points are published with one decimal.
const ROUNDING_K: f64 = 0.051;

/// A start is planned to within this time, hours.
const START_PRECISION_H: f64 = 1.0 / 60.0;

/// Each change of the set point in hours from now, beginning with the present one. People who come outside the usual
/// hours are not planned for. With `fixed_lead_h`, it is the plan of the baseline.
pub(super) fn make(
    model: &ThermalModel,
    schedule: &Schedule,
    heating: &Heating,
    fixed_lead_h: Option<f64>,
) -> Vec<(f64, f64)> {
    let Heating { indoor_c, conditions, .. } = *heating;
    let Conditions { comfort_c, setback_c, .. } = conditions;
    let now = schedule.now();
    let is_overtime = now.is_used && now.opens_in_h > 0.0;
    let mut plan = vec![(0.0, setback_c)];
    let mut closed_h = 0.0;
    let mut closed_c = indoor_c;
    for (index, period) in schedule.periods.iter().enumerate() {
        let has_begun = index == 0 && model.is_heated && !is_overtime;
        let pause_h = match fixed_lead_h {
            Some(lead_h) => (period.start - closed_h - lead_h).max(0.0),
            None if has_begun => 0.0,
            None => pause_h(model, closed_c, period.start - closed_h, conditions),
        };
        if pause_h == 0.0 {
            plan.pop();
        }
        plan.push((closed_h + pause_h, comfort_c));
        if period.end.is_finite() {
            plan.push((period.end, setback_c));
        }
        closed_h = period.end;
        closed_c = indoor_c.map(|_| comfort_c);
    }
    plan.dedup_by_key(|(_, setpoint_c)| *setpoint_c);
    plan
}

/// How long a building that opens in so many hours may cool before it must be heated. Found by bisection.
fn pause_h(model: &ThermalModel, indoor_c: Option<f64>, opens_in_h: f64, conditions: Conditions) -> f64 {
    let must_heat = |after_h: f64| {
        let cooled_c = indoor_c.map(|it| model.predict_c(it, conditions.setback_c, conditions.outdoor_c, after_h));
        let occupancy =
            Occupancy { is_used: false, opens_in_h: opens_in_h - after_h, closes_in_h: f64::INFINITY, margin_h: 0.0 };
        model.must_heat(cooled_c, false, occupancy, conditions)
    };
    let mut early_h = 0.0_f64;
    let mut late_h = opens_in_h;
    while late_h - early_h > START_PRECISION_H {
        let middle_h = early_h.midpoint(late_h);
        if must_heat(middle_h) {
            late_h = middle_h;
        } else {
            early_h = middle_h;
        }
    }
    early_h
}

pub(super) fn publish(scope: &mut Scope<'_, Buildings>, building: Twin<'_, Building>, plan: &[(f64, f64)]) {
    let cells: Vec<f64> = building.cells(PLAN).iter().filter_map(serde_json::Value::as_f64).collect();
    let published: &[[f64; 2]] = cells.as_chunks().0;
    let now = scope.now;
    let holds = |([old_s, old_c], (in_h, setpoint_c)): (&[f64; 2], &(f64, f64))| {
        let old_in_s = (old_s - now.seconds()).max(0.0);
        (old_in_s - in_h * HOUR_S).abs() <= TIME_TOLERANCE_S && (old_c - setpoint_c).abs() < ROUNDING_K
    };
    if published.len() != plan.len() || !published.iter().zip(plan).all(holds) {
        let whole_minutes = |in_h: f64| now.plus_seconds((in_h * 60.0).round() * 60.0);
        scope.publish_plan(building, PLAN, plan.iter().map(|(in_h, setpoint_c)| (whole_minutes(*in_h), *setpoint_c)));
    }
}
