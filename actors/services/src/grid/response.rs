//! Leaves out devices that confirm their orders while their power does not follow. They then count as base load.
//!
//! Only a new order can show that such a device works again, so it is tried again. It stays a problem until it follows.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_control::kinds::alarm::text::about;
use kvarter_control::kinds::grid::text;
use kvarter_control::kinds::{Battery, Building, Solar, WindTurbine, battery, building, solar, wind_turbine};
use kvarter_control::{Attribute, DeviceKey, Kind, Mode, Scope, Time, Twin};

use super::Grid;
use super::battery::rating_kw;
use crate::names::first_few;

/// A device has this long to follow. Compressors have run times of several minutes.
const RESPONSE_MAX: Duration = Duration::from_mins(10);

/// A device that is left out is tried again after this time. Each failed try may overload the transformer.
const RETRY_AFTER: Duration = Duration::from_hours(6);

/// Share of its rating by which a device may miss its order.
const TOLERANCE: f64 = 0.15;

/// A battery may also miss its order by this share of it, since it reduces its power when it is hot or nearly full.
const DERATING_MAX: f64 = 0.5;

/// How the power of a device fits its order.
#[derive(Clone, Copy, PartialEq)]
enum Response {
    Follows,
    Deviates,
}

struct Check<'s, 'a> {
    scope: &'s mut Scope<'a, Grid>,
    /// Gets the results of this run.
    grid: &'s mut Grid,
    previous_us: BTreeMap<DeviceKey, i64>,
    previous_failed: Vec<DeviceKey>,
    /// The problems of the failed devices that are being tried again.
    on_retry: Vec<String>,
}

pub(super) fn check(grid: &mut Grid, scope: &mut Scope<'_, Grid>) {
    let previous_us = std::mem::take(&mut grid.deviating_since_us);
    let previous_failed = std::mem::take(&mut grid.failed_devices);
    let mut check = Check { scope, grid, previous_us, previous_failed, on_retry: Vec::new() };
    for twin in check.scope.all::<Battery>() {
        check.track(twin, battery::ACTIVE_POWER, battery::POWER_SETPOINT, response_to_setpoint(twin));
    }
    for twin in check.scope.all::<Building>() {
        check.limit(twin, building::HEAT_PUMP_POWER, building::HEAT_PUMP_LIMIT, twin.heat_pump_rating());
    }
    for twin in check.scope.all::<Solar>() {
        check.limit(twin, solar::ACTIVE_POWER, solar::POWER_LIMIT, twin.nominal_peak_power_generation());
    }
    for twin in check.scope.all::<WindTurbine>() {
        check.limit(twin, wind_turbine::ACTIVE_POWER, wind_turbine::POWER_LIMIT, twin.nominal_peak_power_generation());
    }
    if !check.on_retry.is_empty() && check.scope.mode() == Mode::Automatic {
        check.scope.report_problem(first_few(&check.on_retry));
    }
}

/// `None`: that is unknown, also for a set point so low that a dead battery would meet it.
fn response_to_setpoint(twin: Twin<'_, Battery>) -> Option<Response> {
    let ordered_kw = twin.ordered(battery::POWER_SETPOINT)?;
    let tolerance_kw = (TOLERANCE * rating_kw(twin)?).max(DERATING_MAX * ordered_kw.abs());
    if (twin.active_power()? - ordered_kw).abs() > tolerance_kw {
        return Some(Response::Deviates);
    }
    (ordered_kw.abs() > tolerance_kw).then_some(Response::Follows)
}

impl Check<'_, '_> {
    /// For a device whose `limit` is a percentage of its rating.
    fn limit<K: Kind>(
        &mut self,
        twin: Twin<'_, K>,
        power: Attribute<K, f64>,
        limit: Attribute<K, f64>,
        rating_kw: Option<f64>,
    ) {
        let response = || {
            let percent = twin.ordered(limit).filter(|percent| *percent < 100.0)?;
            let allowed_share = percent / 100.0 + TOLERANCE;
            if twin.get(power)? > allowed_share * rating_kw? {
                return Some(Response::Deviates);
            }
            (allowed_share < 1.0).then_some(Response::Follows)
        };
        self.track(twin, power, limit, response());
    }

    fn track<K: Kind>(
        &mut self,
        twin: Twin<'_, K>,
        power: Attribute<K, f64>,
        order: Attribute<K, f64>,
        response: Option<Response>,
    ) {
        if twin.is_excluded() {
            return;
        }
        let key = twin.key();
        let response = if twin.overridden(order).is_some() { None } else { response };
        let cause = || text::not_following(power.key.name, order.key.name);
        if !self.scope.is_released(twin) && self.is_overdue(twin, power, order, response) {
            self.scope.leave_out(twin, &cause());
        } else if response != Some(Response::Follows) && self.previous_failed.contains(&key) {
            self.on_retry.push(about(twin.name(), cause()));
        } else {
            return;
        }
        self.grid.failed_devices.push(key);
    }

    /// Notes since when the device has deviated, and returns whether it is to be left out for that.
    fn is_overdue<K: Kind>(
        &mut self,
        twin: Twin<'_, K>,
        power: Attribute<K, f64>,
        order: Attribute<K, f64>,
        response: Option<Response>,
    ) -> bool {
        let now = self.scope.now;
        // A reading may be ahead of the decision, as after a batch.
        let measured = twin.observed(power).unwrap_or_default();
        let since = self.previous_us.get(&twin.key()).map_or(now.max(measured), |since_us| Time(*since_us));
        // Only a later reading is evidence.
        let is_overdue = measured.since(since) >= RESPONSE_MAX;
        let was_left_out = is_overdue && twin.ordered(order).is_none();
        if now.since(since) >= RETRY_AFTER || !(response == Some(Response::Deviates) || was_left_out) {
            return false;
        }
        self.grid.deviating_since_us.insert(twin.key(), since.0);
        is_overdue
    }
}
