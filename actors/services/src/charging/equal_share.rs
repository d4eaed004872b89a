//! Gives cars equal power: those that may leave at any time, and planned ones that compete for a full connection. If there
//! is too little for all, they take turns.

use std::cmp::Reverse;

use kvarter_control::kinds::charging::reason;
use kvarter_control::kinds::ev_charger::CHARGING_LIMIT;
use kvarter_control::{Reason, Scope, Time, kinds, mean};
use kvarter_conventions::time::as_f64::HOUR_S;

use super::car::Car;
use super::connection::Connection;
use super::{Charging, THREE_PHASES_MIN_W};

/// A car keeps its turn until a waiting one has got this much less, kWh. Some cars do not wake up after many pauses.
const TURN_KWH: f64 = 1.5;

/// Limits rise in this step, watts: 1 A on one phase. Finer steps would change all limits with each cloud.
const STEP_W: f64 = 230.0;

/// Stations take a current in tenths of an ampere, which is this power on each phase, watts.
const TENTH_AMPERE_W: f64 = 23.0;

/// Claims are rounded to this, kWh, so that the noise of sums does not decide between equal ones.
const CLAIM_STEP_KWH: f64 = 1e-7;

/// Decides on the limits of `cars`, and returns their sum, watts. That is at most `pool_w`.
pub(super) fn divide(scope: &mut Scope<'_, Charging>, cars: &mut [&mut Car<'_>], pool_w: f64) -> f64 {
    count_credit(scope, cars);
    cars.sort_by_cached_key(|car| Reverse(claim(scope, car, car.visit.credit_kwh)));
    give(cars, pool_w)
}

/// The same for cars in the order of their claims.
fn give(cars: &mut [&mut Car<'_>], pool_w: f64) -> f64 {
    let mut given_w = 0.0;
    let mut charging = Vec::new();
    for car in cars.iter_mut() {
        if car.power_min_w <= car.power_max_w.min(pool_w - given_w) {
            car.limit_w = car.power_min_w;
            given_w += car.limit_w;
            charging.push(&mut **car);
        }
    }
    given_w + raise(&mut charging, pool_w - given_w)
}

/// If the plans fill the connection, divides the power of the cars that can wait equally among those that want it now.
///
/// Plans give few cars their highest power. Slow cars and nearly full ones leave much of that unused, and the energy is
/// then bought later at a higher price. Cars take nearly all of a low limit.
pub(super) fn spread(scope: &mut Scope<'_, Charging>, planned: &mut [&mut Car<'_>], connection: &mut Connection<'_>) {
    let mut cars: Vec<_> = planned.iter_mut().map(|car| &mut **car).collect();
    cars.retain(|car| car.wants_power && !car.is_urgent());
    if cars.len() < 2 || connection.left_w >= THREE_PHASES_MIN_W {
        return;
    }
    for car in &mut cars {
        connection.take(-car.limit_w);
        car.limit_w = 0.0;
    }
    // The cars with the least slack come first. An hour of it counts as an hour at the lowest power.
    cars.sort_by_cached_key(|car| Reverse(claim(scope, car, -car.slack_h * THREE_PHASES_MIN_W / 1_000.0)));
    connection.take(give(&mut cars, connection.left_w));
    for car in cars {
        explain(scope, car, reason::shares);
    }
}

/// `charges` gives the reason for a share in kW.
pub(super) fn explain(scope: &mut Scope<'_, Charging>, car: &Car<'_>, charges: fn(f64) -> Reason<kinds::Charging>) {
    scope.explain(car.charger, if car.limit_w > 0.0 { charges(car.limit_w / 1_000.0) } else { reason::turn() });
}

/// The limit that a car has had since the last decision, watts; `None` for a new car. An order counts only once the
/// charger confirms it, unless that never reports its limit.
fn past_limit_w(scope: &Scope<'_, Charging>, car: &Car<'_>) -> Option<f64> {
    if scope.now.since(Time(car.visit.arrived_us)) <= scope.elapsed {
        return None;
    }
    car.charger.charging_limit().or(car.charger.ordered(CHARGING_LIMIT))
}

/// Counts the time since the last decision if cars took turns in it. The mean credit stays 0, which a new car has.
fn count_credit(scope: &Scope<'_, Charging>, cars: &mut [&mut Car<'_>]) {
    let mut present: Vec<_> = cars.iter_mut().filter_map(|car| Some((past_limit_w(scope, car)?, car))).collect();
    if present.iter().any(|(limit_w, _)| *limit_w == 0.0) {
        for (limit_w, car) in &mut present {
            car.visit.credit_kwh -= *limit_w / 1_000.0 * scope.elapsed.as_secs_f64() / HOUR_S;
        }
    }
    let mean_kwh = mean(present.iter().map(|(_, car)| car.visit.credit_kwh)).unwrap_or_default();
    for (_, car) in present {
        car.visit.credit_kwh -= mean_kwh;
    }
}

/// The cars with the highest claims charge.
#[expect(clippy::cast_possible_truncation, reason = "saturates")]
fn claim(scope: &Scope<'_, Charging>, car: &Car<'_>, credit_kwh: f64) -> i64 {
    let has_turn = past_limit_w(scope, car).is_some_and(|limit_w| limit_w > 0.0);
    let claim_kwh = credit_kwh + if has_turn { TURN_KWH } else { 0.0 };
    (claim_kwh / CLAIM_STEP_KWH).round() as i64
}

/// Raises the lowest limits, by at most `left_w` in all. Returns by how much.
fn raise(cars: &mut [&mut Car<'_>], left_w: f64) -> f64 {
    let mut raised_w = 0.0;
    let mut level_w = 0.0_f64;
    while cars.iter().any(|car| level_w < car.power_max_w) {
        level_w += STEP_W;
        for car in cars.iter_mut() {
            let rise_w = (settable_w(car, level_w.min(car.power_max_w)) - car.limit_w).max(0.0);
            if raised_w + rise_w > left_w {
                return raised_w;
            }
            car.limit_w += rise_w;
            raised_w += rise_w;
        }
    }
    raised_w
}

/// Rounded down as a station would, so that the rest can go to other cars.
fn settable_w(car: &Car<'_>, limit_w: f64) -> f64 {
    let phases = if car.power_min_w < THREE_PHASES_MIN_W { 1.0 } else { 3.0 };
    limit_w - limit_w % (phases * TENTH_AMPERE_W)
}
