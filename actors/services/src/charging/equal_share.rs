//! Cars that may leave at any time charge at once, with equal power. If there is too little for all, they take turns.

use kvarter_control::kinds::charging::reason;
use kvarter_control::{HOUR_S, Scope};

use super::car::Car;
use super::{Charging, schedule};

/// A car keeps its turn until a waiting one has got this much less, kWh. Some cars do not wake up after many pauses.
const TURN_KWH: f64 = 1.5;

/// Limits rise in this step, watts: 1 A on one phase. Finer steps would change all limits with each cloud.
const STEP_W: f64 = 230.0;

/// Decides on the limits of `cars`, and returns their sum, watts. That is at most `pool_w`.
pub(super) fn divide(scope: &mut Scope<'_, Charging>, cars: &mut [&mut Car<'_>], pool_w: f64) -> f64 {
    let claim_kwh = |car: &Car<'_>| car.visit.credit_kwh + if car.visit.has_turn { TURN_KWH } else { 0.0 };
    cars.sort_by(|one, other| claim_kwh(other).total_cmp(&claim_kwh(one)));
    let mut given_w = 0.0;
    for car in cars.iter_mut() {
        car.visit.has_turn = car.power_min_w <= car.power_max_w.min(pool_w - given_w);
        if car.visit.has_turn {
            car.limit_w = car.power_min_w;
            given_w += car.limit_w;
        }
    }
    given_w += raise(cars, pool_w - given_w);
    let takes_turns = cars.iter().any(|car| !car.visit.has_turn);
    let count = cars.len() as f64;
    for car in cars {
        if takes_turns {
            let lacking_kw = (given_w / count - car.limit_w) / 1_000.0;
            car.visit.credit_kwh += lacking_kw * scope.elapsed.as_secs_f64() / HOUR_S;
        }
        let reason = if car.visit.has_turn { reason::unknown_departure(car.limit_w / 1_000.0) } else { reason::turn() };
        scope.explain(car.charger, reason);
        schedule::withdraw_plan(scope, car.charger);
    }
    given_w
}

/// Raises the lowest limits of the cars that have their turn, by at most `left_w` in all. Returns by how much.
fn raise(cars: &mut [&mut Car<'_>], left_w: f64) -> f64 {
    let mut raised_w = 0.0;
    let mut level_w = 0.0_f64;
    while cars.iter().any(|car| car.visit.has_turn && car.limit_w < car.power_max_w.floor()) {
        level_w += STEP_W;
        for car in cars.iter_mut().filter(|car| car.visit.has_turn) {
            let rise_w = (level_w.min(car.power_max_w.floor()) - car.limit_w).max(0.0);
            if raised_w + rise_w > left_w {
                return raised_w;
            }
            car.limit_w += rise_w;
            raised_w += rise_w;
        }
    }
    raised_w
}
