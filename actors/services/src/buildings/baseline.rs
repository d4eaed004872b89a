//! The town's previous control: fixed heating times and a constant air flow, in the same hours of use. The gain is counted
//! against it, and a trial runs it.

use kvarter_control::Scope;
use kvarter_control::kinds::buildings::{PREVIOUS_AIR_FLOW, PREVIOUS_LEAD, reason};

use super::Buildings;
use super::occupancy::Occupancy;

/// In this time before the closing, rooms may cool as the service lets them, hours.
const EARLY_STOP_H: f64 = 1.0;

pub(super) fn lead_h(scope: &Scope<'_, Buildings>) -> f64 {
    scope.setting(PREVIOUS_LEAD).unwrap_or_default()
}

/// People who come outside the usual hours get no preheating, but [`super::heating::Conditions::setpoint_c`] keeps them warm.
pub(super) fn heats(scope: &Scope<'_, Buildings>, occupancy: Occupancy) -> bool {
    // Fixed times follow the true hours, without the margin of learnt ones.
    let closes_in_h = occupancy.closes_in_h - occupancy.margin_h;
    let has_begun = occupancy.opens_in_h <= (lead_h(scope) - occupancy.margin_h).max(0.0);
    let has_stopped = closes_in_h <= 0.0 || (occupancy.is_used && closes_in_h <= EARLY_STOP_H);
    has_begun && !has_stopped
}

pub(super) fn air_percent(scope: &Scope<'_, Buildings>, is_used: bool) -> f64 {
    if is_used { scope.setting(PREVIOUS_AIR_FLOW).unwrap_or_default() } else { 0.0 }
}

pub(super) fn report(scope: &mut Scope<'_, Buildings>) {
    scope.report_baseline(reason::baseline_fixed_hours(lead_h(scope), air_percent(scope, true)));
}
