//! Simulates the baseline, in which all cars of a connection charge at once with equal shares, and compares the cars'
//! energy with it in each car's `ledger`. Chargers that the service does not steer are not counted.

use kvarter_control::{Gain, Mode, Scope, Time};
use kvarter_conventions::time::as_f64::HOUR_S;
use prost::Message;

use super::car::{Car, limit_max_w};
use super::ledger::{Intake, Portion, moved};
use super::schedule::Prices;
use super::{Charging, Group, Sessions, UNKNOWN_CAR_W, charged_kwh, power_min_w, rating_w};
use crate::prices::{QUARTER, electricity_saved};

/// The baseline has filled a car that lacks less than this, kWh.
const FULL_KWH: f64 = 0.01;

#[derive(Clone, PartialEq, Message)]
pub(super) struct Savings {
    // Tag 1 had the prices of past quarter hours.
    /// Those of the last decision; `None` if no price was known.
    #[prost(message, optional, tag = "2")]
    terms: Option<Terms>,
}

/// Prices are EUR/MWh.
#[derive(Clone, Copy, PartialEq, Message)]
struct Terms {
    /// The beginning of their quarter hour, microseconds since 1970.
    #[prost(sint64, tag = "1")]
    quarter_us: i64,
    #[prost(double, tag = "2")]
    price: f64,
    #[prost(double, tag = "3")]
    sun_price: f64,
    #[prost(double, optional, tag = "4")]
    co2_kg_per_kwh: Option<f64>,
}

/// A car since the last decision.
struct Present<'a> {
    name: &'a str,
    length_h: f64,
    power_kw: f64,
    power_min_kw: f64,
    rating_kw: f64,
    /// The highest limit that it gets.
    limit_max_kw: f64,
    intake: Intake,
    is_full: bool,
    /// The baseline had not filled it yet.
    is_wanting: bool,
}

impl Savings {
    /// Notes the terms that hold until the next decision.
    pub(super) fn remember(&mut self, scope: &Scope<'_, Charging>, prices: &Prices) {
        self.terms = prices.current().zip(prices.of_sun(0)).map(|(price, sun_price)| Terms {
            quarter_us: scope.now.floor(QUARTER).0,
            price,
            sun_price,
            co2_kg_per_kwh: electricity_saved(scope, 1.0).co2_kg,
        });
    }

    /// Returns the gain of a group since the last decision. None of its power is given out yet.
    pub(super) fn count<'a>(
        &self,
        scope: &Scope<'_, Charging>,
        group: &Group<'a>,
        sessions: &mut Sessions<'a>,
    ) -> Gain {
        let mut gain = Gain::of(0.0);
        let cars = present(scope, group, sessions);
        let is_steering = scope.mode() == Mode::Automatic && !scope.runs_baseline();
        let (Some(terms), true) = (self.terms, is_steering) else {
            for car in &cars {
                sessions.entry(car.name).or_default().ledger = None;
            }
            return gain;
        };
        let share_kw = share_kw(&cars, group.connection.left_w / 1_000.0);
        let sun_kw = group.connection.sun_w / 1_000.0;
        let wanting = cars.iter().filter(|car| car.is_wanting);
        let baseline_kw = wanting.map(|car| car.intake.drawn_kw(car.offered_kw(share_kw))).sum();
        let baseline_price = terms.price_with(sun_kw, baseline_kw);
        let real_price = terms.price_with(sun_kw, cars.iter().map(|car| car.power_kw).sum());
        for car in cars {
            let Terms { quarter_us, co2_kg_per_kwh, .. } = terms;
            let portion =
                |power_kw, price| Portion { quarter_us, length_h: car.length_h, power_kw, price, co2_kg_per_kwh };
            let offered = portion(car.offered_kw(share_kw), baseline_price);
            let ledger = sessions.entry(car.name).or_default().ledger.get_or_insert_default();
            gain += ledger.settle(offered, portion(car.power_kw, real_price), car.intake);
            if car.is_full {
                ledger.drop_offers();
            }
        }
        gain
    }
}

impl Terms {
    /// The mean price of `drawn_kw`, of which the sun gives up to `sun_kw`.
    fn price_with(self, sun_kw: f64, drawn_kw: f64) -> f64 {
        let sun_share = if sun_kw > 0.0 { sun_kw / drawn_kw.max(sun_kw) } else { 0.0 };
        self.price - sun_share * (self.price - self.sun_price)
    }
}

/// Also the full cars, since the baseline may still be charging them.
fn present<'a>(scope: &Scope<'_, Charging>, group: &Group<'a>, sessions: &Sessions<'a>) -> Vec<Present<'a>> {
    let needing = group.cars.iter().map(|car| (car.charger, car.needed_kwh));
    let full = group.free.iter().map(|(charger, _)| (*charger, 0.0));
    let mut cars = Vec::new();
    for (charger, needed_kwh) in needing.chain(full) {
        let Some(session) = sessions.get(charger.name()) else { continue };
        let Some(visit) = session.visit else { continue };
        let length_h = scope.elapsed.min(scope.now.since(Time(visit.arrived_us))).as_secs_f64() / HOUR_S;
        if length_h <= 0.0 {
            continue;
        }
        let power_max_w = match session.power_w {
            0.0 => rating_w(charger),
            power_w if session.is_unrestricted => power_w,
            power_w => power_w.max(UNKNOWN_CAR_W),
        };
        let intake = Intake { usable: session.usable(), power_max_kw: power_max_w / 1_000.0 };
        let power_kw = charger.power_active_import().unwrap_or_default() / 1_000.0;
        let behind_kwh = session.ledger.as_ref().map_or(0.0, |ledger| ledger.behind_kwh(intake));
        cars.push(Present {
            name: charger.name(),
            length_h,
            power_kw,
            power_min_kw: power_min_w(charger) / 1_000.0,
            limit_max_kw: limit_max_w(charger, session) / 1_000.0,
            rating_kw: rating_w(charger) / 1_000.0,
            intake,
            is_full: needed_kwh == 0.0,
            is_wanting: needed_kwh + power_kw * length_h - behind_kwh > FULL_KWH,
        });
    }
    cars
}

impl Present<'_> {
    /// Its mean limit in the baseline. If cars take turns, a slow one cannot use all of its turn's limit.
    fn offered_kw(&self, share_kw: f64) -> f64 {
        if share_kw >= self.power_min_kw {
            return share_kw.min(self.rating_kw);
        }
        share_kw / self.power_min_kw * self.intake.drawn_kw(self.power_min_kw) / self.intake.usable
    }
}

/// The highest equal share with which the limits of the cars that the baseline still charges keep `limit_kw`.
fn share_kw(cars: &[Present<'_>], limit_kw: f64) -> f64 {
    let mut limits_kw: Vec<f64> = cars.iter().filter(|car| car.is_wanting).map(|car| car.limit_max_kw).collect();
    limits_kw.sort_by(f64::total_cmp);
    let mut left_kw = limit_kw.max(0.0);
    for (index, own_kw) in limits_kw.iter().enumerate() {
        let share_kw = left_kw / (limits_kw.len() - index) as f64;
        if share_kw < *own_kw {
            return share_kw;
        }
        left_kw -= own_kw;
    }
    f64::INFINITY
}

/// What the plan would have gained with the energy that a car has drawn against the advice. Nothing while it steers.
pub(super) fn advised(scope: &Scope<'_, Charging>, car: &Car<'_>) -> Gain {
    let (Some(postponed), Mode::Advise) = (car.postponed, scope.mode()) else { return Gain::of(0.0) };
    let co2_kg = |at: Time| Some(scope.forecast().co2.at(at.seconds())? / 1_000.0);
    let co2 = co2_kg(scope.now).zip(co2_kg(postponed.until)).map(|(now, later)| now - later);
    moved(charged_kwh(scope, car.charger), postponed.saving, co2)
}
