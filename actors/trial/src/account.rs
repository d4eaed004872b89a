//! The stored sums of one block and of its measured days, from which the analysis works.

use jiff::tz::TimeZone;
use kvarter_control::{Time, mean};
use kvarter_conventions::Point;
use prost::Message;

use crate::{Block, Consumption, Covariate, Marks, Quantity, calendar};

/// As much as a steady load draws in three hours of a day.
const GAPS_SHARE_MAX: f64 = 0.125;

/// A mean over time.
#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct TimeMean {
    #[prost(double, tag = "1")]
    sum: f64,
    #[prost(float, tag = "2")]
    seconds: f32,
}

impl TimeMean {
    pub(crate) fn add(&mut self, value: Option<f64>, seconds: f32) {
        if let Some(value) = value.filter(|value| value.is_finite()) {
            self.sum += value * f64::from(seconds);
            self.seconds += seconds;
        }
    }

    pub(crate) fn plus(self, other: Self) -> Self {
        Self { sum: self.sum + other.sum, seconds: self.seconds + other.seconds }
    }

    /// Rounded to three decimals, so that a constant has the same mean in every block.
    pub(crate) fn mean(self) -> Option<f64> {
        (self.seconds > 0.0).then(|| (self.sum / f64::from(self.seconds) * 1e3).round() / 1e3)
    }
}

/// An amount of each [`Quantity`].
#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct Amounts {
    #[prost(double, optional, tag = "1")]
    pub(crate) energy_kwh: Option<f64>,
    #[prost(double, optional, tag = "2")]
    pub(crate) eur: Option<f64>,
    #[prost(double, optional, tag = "3")]
    pub(crate) co2_kg: Option<f64>,
}

impl Amounts {
    pub(crate) fn of(self, quantity: Quantity) -> Option<f64> {
        match quantity {
            Quantity::Energy => self.energy_kwh,
            Quantity::Money => self.eur,
            Quantity::Co2 => self.co2_kg,
        }
    }

    pub(crate) fn combine(self, other: Self, combine: impl Fn(Option<f64>, Option<f64>) -> Option<f64>) -> Self {
        Self {
            energy_kwh: combine(self.energy_kwh, other.energy_kwh),
            eur: combine(self.eur, other.eur),
            co2_kg: combine(self.co2_kg, other.co2_kg),
        }
    }
}

/// One measured day of a block, from noon to noon.
#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct Day {
    /// Microseconds since 1970.
    #[prost(sint64, tag = "1")]
    end_us: i64,
    /// What the meters have counted. Without energy, they have counted nothing yet.
    #[prost(message, required, tag = "2")]
    metered: Amounts,
    /// A meter's use in a part of it is unknown.
    #[prost(bool, tag = "3")]
    pub(crate) is_lost: bool,
    #[prost(double, tag = "4")]
    working_share: f64,
    #[prost(message, required, tag = "5")]
    pub(crate) heating_k: TimeMean,
    /// EUR/MWh.
    #[prost(message, required, tag = "6")]
    pub(crate) price: TimeMean,
    /// All that meters have counted during gaps that reach into it.
    #[prost(double, tag = "7")]
    pub(crate) in_gaps_kwh: f64,
}

impl Day {
    fn new(begin: Time, zone: &TimeZone) -> Self {
        let end_us = calendar::noon(begin, 1, zone).0;
        Self { end_us, working_share: calendar::working_share(begin, zone), ..Self::default() }
    }

    pub(crate) fn end(&self) -> Time {
        Time(self.end_us)
    }

    pub(crate) fn add(&mut self, consumption: Consumption) {
        let sum = self.counted().unwrap_or(Consumption::ZERO).plus(consumption);
        self.metered = Amounts { energy_kwh: Some(sum.energy_kwh), eur: sum.eur, co2_kg: sum.co2_kg };
    }

    /// Whether too much of its energy may belong to another time. That of one meter among many is not too much, and
    /// neither is that of lamps by day.
    pub(crate) fn rests_on_gaps(&self) -> bool {
        self.in_gaps_kwh > GAPS_SHARE_MAX * self.metered.energy_kwh.unwrap_or(0.0).abs()
    }

    /// `None`: no counter has risen.
    fn counted(&self) -> Option<Consumption> {
        Some(Consumption { energy_kwh: self.metered.energy_kwh?, eur: self.metered.eur, co2_kg: self.metered.co2_kg })
    }
}

/// All sums and means are of the measured days.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Account {
    /// This and the next: microseconds since 1970.
    #[prost(sint64, tag = "1")]
    measured_from_us: i64,
    #[prost(sint64, tag = "2")]
    end_us: i64,
    /// As in [`Marks`].
    #[prost(uint32, tag = "3")]
    marks: u32,
    /// What the service has added to its own counters of gains.
    #[prost(message, required, tag = "5")]
    pub(crate) estimated: Amounts,
    #[prost(double, optional, tag = "7")]
    night_h: Option<f64>,
    /// In the order of the plan.
    #[prost(message, repeated, tag = "10")]
    pub(crate) side_effects: Vec<TimeMean>,
    #[prost(message, repeated, tag = "11")]
    pub(crate) days: Vec<Day>,
}

impl Account {
    pub(crate) fn new(block: &Block, days: u8, zone: &TimeZone, place: Option<Point>) -> Self {
        let day = |index: u8| Day::new(calendar::noon(block.measured_from, index.into(), zone), zone);
        Self {
            measured_from_us: block.measured_from.0,
            end_us: block.end.0,
            days: (0..days).map(day).collect(),
            night_h: place.map(|place| calendar::night_h(block.measured_from, days, zone, place)),
            ..Self::default()
        }
    }

    pub(crate) fn measured_from(&self) -> Time {
        Time(self.measured_from_us)
    }

    pub(crate) fn end(&self) -> Time {
        Time(self.end_us)
    }

    pub(crate) fn marks(&self) -> Marks {
        Marks(self.marks)
    }

    pub(crate) fn mark(&mut self, mark: crate::Mark) {
        self.marks |= mark as u32;
    }

    fn kept_days(&self) -> impl Iterator<Item = &Day> {
        self.days.iter().filter(|day| !day.is_lost)
    }

    /// A lost day counts as the mean of the others. Only whole days stand in, since a control may move use within a day.
    /// `None`: no counter has risen on a day that is kept.
    pub(crate) fn counted(&self) -> Option<Consumption> {
        let sum = self.kept_days().filter_map(Day::counted).reduce(Consumption::plus)?;
        Some(sum.times(self.days.len() as f64 / self.kept_days().count() as f64))
    }

    /// What was counted in the whole block. `None`: the block is left out, or the quantity is unknown.
    pub(crate) fn usable(&self, quantity: Quantity) -> Option<f64> {
        if self.marks().excludes() { None } else { self.counted()?.of(quantity) }
    }

    pub(crate) fn covariate(&self, covariate: Covariate) -> Option<f64> {
        let days = self.kept_days();
        match covariate {
            Covariate::HeatingDegrees => days.map(|day| day.heating_k).reduce(TimeMean::plus)?.mean(),
            Covariate::NightLength => self.night_h,
            Covariate::WorkingDays => mean(days.map(|day| day.working_share)),
            Covariate::Price => days.map(|day| day.price).reduce(TimeMean::plus)?.mean(),
        }
    }
}
