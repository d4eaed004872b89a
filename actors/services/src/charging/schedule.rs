//! Plans the quarter hours of the next day on one connection. Car after car takes the cheapest power that is left before
//! its departure. Own solar power costs what it would earn if it were exported.

use kvarter_control::kinds::charging::reason;
use kvarter_control::kinds::ev_charger::PLAN;
use kvarter_control::kinds::{self, EvCharger};
use kvarter_control::{Reason, Scope, Time, Twin};
use kvarter_conventions::time::as_f64::HOUR_S;

use super::Charging;
use super::car::{Car, Postponed, RESERVE_H};
use super::connection::Connection;
use crate::prices::{QUARTER, coming_quarters, export_quarters, quarters};

/// Plans leave up to this share of the connection to cars that have not arrived yet. Chosen with a model of EV2Gym, on
/// its seeds 1 to 12.
const FOR_ARRIVALS: f64 = 0.8;

/// The prices of the quarter hour of now and the following ones, EUR/MWh; empty if they are unknown.
pub(super) struct Prices {
    bought: Vec<f64>,
    exported: Vec<f64>,
}

/// What is left in each quarter hour, from the present one on.
pub(super) struct Schedule {
    quarters: Vec<Quarter>,
    has_prices: bool,
}

struct Quarter {
    begin: Time,
    end: Time,
    price: f64,
    sun_price: f64,
    left_w: f64,
    /// The part of it that solar plants give.
    sun_w: f64,
}

/// Power that a car can have in a quarter hour, at one price.
#[derive(Clone, Copy)]
struct Offer {
    quarter: usize,
    power_w: f64,
    price: f64,
}

impl Prices {
    pub(super) const UNKNOWN: Self = Self { bought: Vec::new(), exported: Vec::new() };

    pub(super) fn read(scope: &Scope<'_, Charging>) -> Self {
        Self { bought: coming_quarters(scope, None), exported: export_quarters(scope, None) }
    }

    pub(super) fn current(&self) -> Option<f64> {
        self.bought.first().copied()
    }

    /// The value of own solar power. It is never dearer than bought power, since cars cannot choose between them.
    pub(super) fn of_sun(&self, quarter: usize) -> Option<f64> {
        Some(self.exported.get(quarter)?.min(*self.bought.get(quarter)?))
    }
}

impl Schedule {
    /// `arriving_w`: what further cars could draw at the free chargers.
    pub(super) fn new(
        scope: &Scope<'_, Charging>,
        connection: &Connection<'_>,
        prices: &Prices,
        arriving_w: f64,
    ) -> Self {
        let quarter = |(index, begin): (usize, Time)| {
            let mut left_w = connection.left_w;
            let mut sun_w = connection.sun_w;
            if index > 0 {
                sun_w = connection.expected_sun_w(scope, begin);
                left_w = connection.left_with(sun_w);
                left_w -= arriving_w.min(FOR_ARRIVALS * left_w);
            }
            Quarter {
                begin,
                end: begin.plus_seconds(QUARTER.as_secs_f64()),
                price: prices.bought.get(index).copied().unwrap_or_default(),
                sun_price: prices.of_sun(index).unwrap_or_default(),
                left_w,
                sun_w,
            }
        };
        Self {
            quarters: quarters(scope.now).enumerate().map(quarter).collect(),
            has_prices: prices.current().is_some(),
        }
    }

    /// Decides on the limit of a car, and takes the power of its plan.
    pub(super) fn plan(&mut self, scope: &mut Scope<'_, Charging>, car: &mut Car<'_>) {
        let departure = car.departure.unwrap_or(scope.now);
        let offers = self.offers(car, departure);
        let mut limits_w = vec![0.0; self.quarters.len()];
        let mut needed_kwh = car.needed_kwh;
        let mut count = 0;
        for offer in &offers {
            if needed_kwh <= 0.0 {
                break;
            }
            let quarter = &mut self.quarters[offer.quarter];
            let limit_w = &mut limits_w[offer.quarter];
            let added_w = car.drawn_w(*limit_w + offer.power_w) - car.drawn_w(*limit_w);
            needed_kwh -= added_w / 1_000.0 * quarter.end.since(quarter.begin.max(scope.now)).as_secs_f64() / HOUR_S;
            *limit_w += offer.power_w;
            quarter.left_w -= offer.power_w;
            quarter.sun_w -= offer.power_w;
            count += 1;
        }
        car.limit_w = limits_w[0];
        let (taken, declined) = offers.split_at(count);
        let declined_now = declined.iter().find(|offer| offer.quarter == 0);
        if let (Some(now), Some(dearest), 0.0) = (declined_now, taken.last(), car.limit_w) {
            let until = self.quarters[dearest.quarter].begin;
            car.postponed = Some(Postponed { until, saving: now.price - dearest.price });
        }
        scope.explain(car.charger, self.reason(car, departure, taken, declined_now));
        let is_dearer = |offer: &Offer| offer.price >= self.quarters[0].price;
        car.wants_power = car.limit_w > 0.0 || needed_kwh > 0.0 || taken.iter().any(is_dearer);
        car.later_limits_w = limits_w.split_off(1);
    }

    /// The best first: by price until the car should be ready, and then by time.
    fn offers(&self, car: &Car<'_>, departure: Time) -> Vec<Offer> {
        let ready = departure.plus_seconds(-RESERVE_H * HOUR_S);
        let mut offers = Vec::new();
        for (index, quarter) in self.quarters.iter().take_while(|quarter| quarter.begin < departure).enumerate() {
            let power_w = car.power_max_w.min(quarter.left_w).floor();
            if power_w < car.power_min_w || power_w <= 0.0 {
                continue;
            }
            let mut sunny_w = 0.0;
            if quarter.sun_w > 0.0 && quarter.sun_price < quarter.price {
                // With less sun than its lowest power, the car buys the rest.
                sunny_w = quarter.sun_w.floor().max(car.power_min_w).max(1.0).min(power_w);
                let price = quarter.price - (quarter.sun_w / sunny_w).min(1.0) * (quarter.price - quarter.sun_price);
                offers.push(Offer { quarter: index, power_w: sunny_w, price });
            }
            if sunny_w < power_w {
                offers.push(Offer { quarter: index, power_w: power_w - sunny_w, price: quarter.price });
            }
        }
        let in_time = offers.partition_point(|offer| self.quarters[offer.quarter].end <= ready);
        offers[..in_time].sort_by(|one, other| one.price.total_cmp(&other.price));
        offers
    }

    fn reason(
        &self,
        car: &Car<'_>,
        departure: Time,
        taken: &[Offer],
        declined_now: Option<&Offer>,
    ) -> Reason<kinds::Charging> {
        let power_kw = car.limit_w / 1_000.0;
        let Some(dearest_now) = taken.iter().rfind(|offer| offer.quarter == 0) else {
            let first = taken.iter().min_by_key(|offer| offer.quarter);
            let Some((first, now)) = first.zip(declined_now) else { return reason::connection_full(departure) };
            let reason = if car.visit.has_named_departure { reason::cheaper } else { reason::usually_stays };
            return reason(self.quarters[first.quarter].begin, first.price, now.price, departure);
        };
        if car.is_urgent() {
            reason::urgent(power_kw, departure)
        } else if !self.has_prices {
            reason::at_once(power_kw)
        } else if dearest_now.price < self.quarters[0].price {
            reason::sun(power_kw, self.quarters[0].sun_price)
        } else {
            reason::cheap(power_kw, dearest_now.price, departure)
        }
    }

    /// Only when a quarter hour begins, and when the car starts or stops.
    pub(super) fn publish(&self, scope: &mut Scope<'_, Charging>, car: &Car<'_>) {
        let published: Vec<f64> =
            car.charger.cells(PLAN).iter().take(2).filter_map(serde_json::Value::as_f64).collect();
        if let [begin_s, power_kw] = published[..]
            && begin_s >= self.quarters[0].begin.seconds()
            && (power_kw > 0.0) == (car.limit_w > 0.0)
        {
            return;
        }
        let row = |(quarter, limit_w): (&Quarter, &f64)| (quarter.begin, car.drawn_w(*limit_w) / 1_000.0);
        let limits_w = std::iter::once(&car.limit_w).chain(&car.later_limits_w);
        let end = self.quarters.last().map(|last| (last.end, 0.0));
        scope.publish_plan(car.charger, PLAN, self.quarters.iter().zip(limits_w).map(row).chain(end));
    }
}

/// For a charger that has no planned car.
pub(super) fn withdraw_plan(scope: &mut Scope<'_, Charging>, charger: Twin<'_, EvCharger>) {
    if charger.plan().is_some() {
        scope.publish_plan(charger, PLAN, []);
    }
}
