//! Records a city's charging minute by minute: the power and cost of chargers, and whether cars receive the requested
//! energy.
//!
//! It reads the chargers' true state, not their reports.
use std::collections::BTreeSet;

use jiff::Timestamp;
use kvarter_conventions::time::MINUTE;
use kvarter_conventions::time::as_f64::HOUR_S;
use serde::Serialize;

use super::SimulatedCity;
use super::charger::Session;
use super::plan::{District, Ordinal, Plan};
use crate::signal::SimulatedKind;

/// A car that leaves with a smaller share of its requested energy counts as not served.
const ENOUGH: f64 = 0.99;

/// Results for the charging of a district.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct ChargingMetrics {
    pub chargers: u32,
    pub energy_kwh: f64,
    /// At the day-ahead price.
    pub cost_eur: f64,
    /// Maximum total power of all chargers in any minute.
    pub peak_kw: f64,
    /// Number of cars that have left.
    pub cars: u64,
    pub wanted_kwh: f64,
    pub got_kwh: f64,
    /// The same two for the cars whose stay is a quarter of an hour longer than they need.
    pub possible_kwh: f64,
    pub got_of_possible_kwh: f64,
    pub cars_let_down: u64,
}

/// Observes all chargers of some districts at the beginning of each minute of a time span.
#[derive(Clone, Debug)]
pub(crate) struct ChargingAccount {
    /// The next minute to observe.
    next: Timestamp,
    to: Timestamp,
    districts: Vec<(Vec<Watched>, ChargingMetrics)>,
}

#[derive(Clone, Debug)]
struct Watched {
    charger: Ordinal,
    register_kwh: Option<f64>,
    /// The session a minute ago, and its energy by then.
    car: Option<(Session, f64)>,
}

impl ChargingAccount {
    /// Records the charging in `districts` between two moments.
    pub(super) fn new(plan: &Plan, districts: &BTreeSet<District>, (from, to): (Timestamp, Timestamp)) -> Self {
        let kind = SimulatedKind::EvCharger;
        let account = |district: &District| {
            let own = (0..plan.count(kind)).filter(|charger| plan.district(kind, *charger) == *district);
            let chargers: Vec<_> = own.map(|charger| Watched { charger, register_kwh: None, car: None }).collect();
            let count = u32::try_from(chargers.len()).expect("a city has fewer chargers than 2^32");
            (chargers, ChargingMetrics { chargers: count, ..Default::default() })
        };
        Self { next: from, to, districts: districts.iter().map(account).collect() }
    }

    /// Observes the chargers of `city` in every minute before `until`.
    pub(super) fn advance(&mut self, until: Timestamp, city: &mut SimulatedCity) {
        while self.next < until.min(self.to) {
            let price = city.sky(self.next).price;
            for (chargers, metrics) in &mut self.districts {
                let power_w: f64 =
                    chargers.iter_mut().map(|watched| watched.observe(self.next, price, city, metrics)).sum();
                metrics.peak_kw = metrics.peak_kw.max(power_w / 1_000.0);
            }
            self.next += MINUTE;
        }
    }

    pub(super) fn metrics(&self) -> Vec<ChargingMetrics> {
        self.districts.iter().map(|(_, metrics)| *metrics).collect()
    }
}

impl Watched {
    /// Returns the charger's current power in watts.
    fn observe(&mut self, now: Timestamp, price: f64, city: &mut SimulatedCity, metrics: &mut ChargingMetrics) -> f64 {
        let charger = &mut city.chargers[self.charger as usize];
        charger.advance(now);
        let drawn_kwh =
            charger.register_kwh - self.register_kwh.replace(charger.register_kwh).unwrap_or(charger.register_kwh);
        metrics.energy_kwh += drawn_kwh;
        metrics.cost_eur += drawn_kwh / 1_000.0 * price;
        let car = charger.session().map(|session| (session, charger.delivered_kwh));
        if let Some((left, got_kwh)) =
            self.car.filter(|(left, _)| car.is_none_or(|(session, _)| session.day != left.day))
        {
            metrics.cars += 1;
            metrics.wanted_kwh += left.energy_kwh;
            metrics.got_kwh += got_kwh;
            let spare_h = left.leaves.duration_since(left.arrives).as_secs_f64() / HOUR_S
                - 1_000.0 * left.energy_kwh / left.power_w.min(charger.rating_w);
            if spare_h >= 0.25 {
                metrics.possible_kwh += left.energy_kwh;
                metrics.got_of_possible_kwh += got_kwh;
            }
            metrics.cars_let_down += u64::from(got_kwh < ENOUGH * left.energy_kwh);
        }
        self.car = car;
        car.map_or(0.0, |(session, _)| charger.power_w(&session))
    }
}

impl ChargingMetrics {
    /// The sum of both districts; the peak is the higher of the two.
    #[must_use]
    pub fn with(self, other: &Self) -> Self {
        Self {
            chargers: self.chargers + other.chargers,
            energy_kwh: self.energy_kwh + other.energy_kwh,
            cost_eur: self.cost_eur + other.cost_eur,
            peak_kw: self.peak_kw.max(other.peak_kw),
            cars: self.cars + other.cars,
            wanted_kwh: self.wanted_kwh + other.wanted_kwh,
            got_kwh: self.got_kwh + other.got_kwh,
            possible_kwh: self.possible_kwh + other.possible_kwh,
            got_of_possible_kwh: self.got_of_possible_kwh + other.got_of_possible_kwh,
            cars_let_down: self.cars_let_down + other.cars_let_down,
        }
    }
}
