//! The prices and the CO2 of recent quarter hours, for energy whose reading arrives later.

use std::time::Duration;

use kvarter_control::{Time, stored_times};
use prost::Message;

use crate::{Carrier, Consumption};

/// The period of the day-ahead market.
const QUARTER: Duration = Duration::from_mins(15);

/// The last known price or CO2 stands in for a missing one for this long. It does not depend on the control.
const HOLD_MAX: Duration = Duration::from_hours(24);

/// What energy is worth at one time. Prices are in EUR/MWh.
#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct Rates {
    /// With the city's tariffs.
    #[prost(double, optional, tag = "1")]
    pub(crate) electricity: Option<f64>,
    #[prost(double, optional, tag = "2")]
    pub(crate) heat: Option<f64>,
    #[prost(double, optional, tag = "3")]
    pub(crate) export: Option<f64>,
    /// Grams for a kWh of electricity.
    #[prost(double, optional, tag = "4")]
    pub(crate) co2: Option<f64>,
}

impl Rates {
    fn value(&self, carrier: Carrier, counted_kwh: f64) -> Consumption {
        let (energy_kwh, price, co2) = match carrier {
            Carrier::Electricity => (counted_kwh, self.electricity, self.co2),
            Carrier::Heat => (counted_kwh, self.heat, None),
            Carrier::Export => (-counted_kwh, self.export, self.co2),
        };
        let value = |rate: f64| energy_kwh * rate / 1_000.0;
        Consumption { energy_kwh, eur: price.map(value), co2_kg: co2.map(value) }
    }
}

#[derive(Clone, Copy, PartialEq, Message)]
struct RateChange {
    /// Microseconds since 1970.
    #[prost(sint64, tag = "1")]
    from_us: i64,
    #[prost(message, required, tag = "2")]
    rates: Rates,
}

stored_times!(RateChange { from_us: restart });

#[derive(Clone, PartialEq, Message)]
pub(crate) struct RecentRates {
    /// In the order of time. Each holds until the next.
    #[prost(message, repeated, tag = "1")]
    changes: Vec<RateChange>,
    /// When a price of electricity was last known. This and the next: microseconds since 1970.
    #[prost(sint64, tag = "2")]
    price_known_us: i64,
    #[prost(sint64, tag = "3")]
    co2_known_us: i64,
}

stored_times!(RecentRates { changes: nested, price_known_us: restart, co2_known_us: restart });

impl RecentRates {
    /// The last rates of a quarter hour count for all of it, since a new price arrives a little late.
    pub(crate) fn observe(&mut self, now: Time, rates: Rates) {
        let rates = self.fill_gaps(now, rates);
        let from_us = now.floor(QUARTER).0;
        self.changes.pop_if(|last| last.from_us == from_us);
        if self.changes.last().is_none_or(|last| last.rates != rates) {
            self.changes.push(RateChange { from_us, rates });
        }
    }

    fn fill_gaps(&mut self, now: Time, mut rates: Rates) -> Rates {
        let last = self.changes.last().map(|change| change.rates).unwrap_or_default();
        if rates.electricity.is_some() {
            self.price_known_us = now.0;
        } else if now.since(Time(self.price_known_us)) <= HOLD_MAX {
            rates.electricity = last.electricity;
            rates.export = last.export;
        }
        if rates.co2.is_some() {
            self.co2_known_us = now.0;
        } else if now.since(Time(self.co2_known_us)) <= HOLD_MAX {
            rates.co2 = last.co2;
        }
        rates
    }

    pub(crate) fn forget_before(&mut self, time: Time) {
        let begun = self.changes.partition_point(|change| change.from_us <= time.0);
        self.changes.drain(..begun.saturating_sub(1));
    }

    /// Values energy that was counted evenly between two times.
    pub(crate) fn value(&self, carrier: Carrier, counted_kwh: f64, from: Time, until: Time) -> Consumption {
        let mut sum = Consumption::ZERO;
        let mut rest_until = until;
        let unknown = RateChange { from_us: i64::MIN, rates: Rates::default() };
        for change in self.changes.iter().rev().chain([&unknown]) {
            let begin = Time(change.from_us).max(from);
            if begin < rest_until {
                let share = rest_until.since(begin).div_duration_f64(until.since(from));
                sum = sum.plus(change.rates.value(carrier, share * counted_kwh));
                rest_until = begin;
            }
        }
        sum
    }
}
