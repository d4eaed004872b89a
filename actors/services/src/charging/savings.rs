//! Compares each kWh that a car gets with what it would have cost if the car had charged at once, with full power.
//!
//! Energy that a car never gets is no saving, and is not counted.

use std::collections::BTreeMap;

use kvarter_control::kinds::EvCharger;
use kvarter_control::{Gain, HOUR_S, Mode, Scope, Time, Twin};
use prost::Message;

use super::car::Car;
use super::schedule::Prices;
use super::{Charging, Sessions};
use crate::prices::{QUARTER, electricity_saved};

/// Energy that is delayed for longer has no known baseline, and is not counted, hours.
const REMEMBERED_H: f64 = 72.0;

/// Prices that are closer count as equal, EUR/MWh.
const SAME_PRICE: f64 = 0.5;

#[derive(Clone, PartialEq, Message)]
pub(super) struct Savings {
    /// Those in which a present car would have charged, by their beginning in microseconds since 1970.
    #[prost(btree_map = "sint64, message", tag = "1")]
    quarters: BTreeMap<i64, PastQuarter>,
}

/// Prices are EUR/MWh.
#[derive(Clone, Copy, PartialEq, Message)]
struct PastQuarter {
    #[prost(double, tag = "1")]
    price: f64,
    #[prost(double, tag = "2")]
    sun_price: f64,
    #[prost(double, optional, tag = "3")]
    co2_kg_per_kwh: Option<f64>,
    /// Solar energy that cars have not taken.
    #[prost(double, tag = "4")]
    sun_kwh: f64,
    /// The same for the baseline.
    #[prost(double, tag = "5")]
    baseline_sun_kwh: f64,
}

impl Savings {
    /// Returns the gain since the last decision, and adds the energy to the visits. `sun_w`: what the sun has to spare.
    pub(super) fn count(
        &mut self,
        scope: &Scope<'_, Charging>,
        prices: &Prices,
        sun_w: f64,
        sessions: &mut Sessions<'_>,
    ) -> Gain {
        if let Some((price, sun_price)) = prices.current().zip(prices.of_sun(0)) {
            let quarter = self.quarters.entry(scope.now.floor(QUARTER).0).or_default();
            *quarter =
                PastQuarter { price, sun_price, co2_kg_per_kwh: electricity_saved(scope, 1.0).co2_kg, ..*quarter };
        }
        let middle = scope.now.plus_seconds(-scope.elapsed.as_secs_f64() / 2.0);
        if let Some(quarter) = self.at(middle) {
            let sun_kwh = sun_w / 1_000.0 * scope.elapsed.as_secs_f64() / HOUR_S;
            quarter.sun_kwh += sun_kwh;
            quarter.baseline_sun_kwh += sun_kwh;
        }
        let mut gain = Gain::of(0.0);
        let mut delay_max_h = 0.0_f64;
        for charger in scope.all::<EvCharger>() {
            let Some(visit) = sessions.get_mut(charger.name()).and_then(|it| it.visit.as_mut()) else { continue };
            let energy_kwh = charged_kwh(scope, charger);
            visit.energy_kwh += energy_kwh;
            delay_max_h = delay_max_h.max(visit.delay_h);
            if energy_kwh > 0.0 && scope.mode() == Mode::Automatic {
                let undelayed = middle.plus_seconds(-visit.delay_h * HOUR_S);
                gain += self.compare(energy_kwh, middle, undelayed).unwrap_or_default();
            }
        }
        let oldest = begin_before(middle.plus_seconds(-delay_max_h.min(REMEMBERED_H) * HOUR_S));
        self.quarters.retain(|begin_us, _| *begin_us >= oldest.0);
        gain
    }

    /// Where devices report seldom, a quarter hour may have no decision. Then the one before it counts.
    fn at(&mut self, time: Time) -> Option<&mut PastQuarter> {
        self.quarters.range_mut(begin_before(time).0..=time.0).next_back().map(|(_, quarter)| quarter)
    }

    /// `None`: a price is unknown.
    fn compare(&mut self, energy_kwh: f64, charged: Time, undelayed: Time) -> Option<Gain> {
        let real = self.at(charged)?;
        let real_sun = take_share(&mut real.sun_kwh, energy_kwh);
        let real = *real;
        let baseline = self.at(undelayed)?;
        let baseline_sun = take_share(&mut baseline.baseline_sun_kwh, energy_kwh);
        let co2 = baseline.co2_kg_per_kwh.zip(real.co2_kg_per_kwh).map(|(baseline, real)| baseline - real);
        Some(moved(energy_kwh, baseline.price_with(baseline_sun) - real.price_with(real_sun), co2))
    }
}

impl PastQuarter {
    fn price_with(self, sun_share: f64) -> f64 {
        self.price - sun_share * (self.price - self.sun_price)
    }
}

/// What the plan would have gained with the energy that a car has drawn against the advice. Nothing while it steers.
pub(super) fn advised(scope: &Scope<'_, Charging>, car: &Car<'_>) -> Gain {
    let (Some(postponed), Mode::Advise) = (car.postponed, scope.mode()) else { return Gain::of(0.0) };
    let co2_kg = |at: Time| Some(scope.forecast().co2.at(at.seconds())? / 1_000.0);
    let co2 = co2_kg(scope.now).zip(co2_kg(postponed.until)).map(|(now, later)| now - later);
    moved(charged_kwh(scope, car.charger), postponed.saving, co2)
}

/// The beginning of the quarter hour before that of `time`.
fn begin_before(time: Time) -> Time {
    time.floor(QUARTER).plus_seconds(-QUARTER.as_secs_f64())
}

/// Since the last decision.
fn charged_kwh(scope: &Scope<'_, Charging>, charger: Twin<'_, EvCharger>) -> f64 {
    charger.power_active_import().unwrap_or_default() / 1_000.0 * scope.elapsed.as_secs_f64() / HOUR_S
}

/// Takes as much of `energy_kwh` as it can from `sun_kwh`, and returns that share.
fn take_share(sun_kwh: &mut f64, energy_kwh: f64) -> f64 {
    let taken_kwh = sun_kwh.min(energy_kwh);
    *sun_kwh -= taken_kwh;
    taken_kwh / energy_kwh
}

/// The gain of energy that is cheaper by `saving` EUR/MWh, and cleaner by `co2_kg_per_kwh`.
fn moved(energy_kwh: f64, saving: f64, co2_kg_per_kwh: Option<f64>) -> Gain {
    Gain {
        amount: if saving.abs() < SAME_PRICE { 0.0 } else { energy_kwh.copysign(saving) },
        eur: Some(energy_kwh * saving / 1_000.0),
        co2_kg: co2_kg_per_kwh.map(|co2| energy_kwh * co2),
    }
}
