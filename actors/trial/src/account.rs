//! The stored sums of one block and of its days, from which the analysis works.

use jiff::tz::TimeZone;
use kvarter_control::Time;
use kvarter_conventions::{Calendar, Point};
use prost::Message;

use crate::{Block, Consumption, Mark, Marks, Quantity, TrialPlan, calendar};

/// As much as a steady load draws in three hours of a day.
const GAPS_SHARE_MAX: f64 = 0.125;

/// A meter has not measured a day if more than this share of its energy is in gaps.
const METER_GAPS_SHARE_MAX: f64 = 0.5;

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

impl From<Consumption> for Amounts {
    fn from(consumption: Consumption) -> Self {
        Self { energy_kwh: Some(consumption.energy_kwh), eur: consumption.eur, co2_kg: consumption.co2_kg }
    }
}

/// What one meter, or several, have counted on a day.
#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct Metered {
    /// Without energy, no counter has risen.
    #[prost(message, required, tag = "1")]
    amounts: Amounts,
    /// The use in a part of the day is unknown.
    #[prost(bool, tag = "2")]
    pub(crate) is_lost: bool,
    /// All that was counted during gaps that reach into the day.
    #[prost(double, tag = "3")]
    pub(crate) in_gaps_kwh: f64,
}

impl Metered {
    pub(crate) fn add(&mut self, consumption: Consumption) {
        self.amounts = self.counted().unwrap_or(Consumption::ZERO).plus(consumption).into();
    }

    pub(crate) fn plus(mut self, other: Self) -> Self {
        if let Some(counted) = other.counted() {
            self.add(counted);
        }
        self.is_lost |= other.is_lost;
        self.in_gaps_kwh += other.in_gaps_kwh;
        self
    }

    /// Whether a single meter has failed to measure the day.
    pub(crate) fn is_faulty(self) -> bool {
        self.is_lost || self.in_gaps_kwh > METER_GAPS_SHARE_MAX * self.magnitude_kwh()
    }

    /// Whether a day with this sum is lost.
    pub(crate) fn is_unusable(self) -> bool {
        self.is_lost || self.in_gaps_kwh > GAPS_SHARE_MAX * self.magnitude_kwh()
    }

    /// Also above zero for exports.
    pub(crate) fn magnitude_kwh(self) -> f64 {
        self.amounts.energy_kwh.unwrap_or(0.0).abs()
    }

    /// `None`: no counter has risen.
    fn counted(self) -> Option<Consumption> {
        Some(Consumption { energy_kwh: self.amounts.energy_kwh?, eur: self.amounts.eur, co2_kg: self.amounts.co2_kg })
    }
}

/// One day of a block, from noon to noon.
#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct Day {
    /// Microseconds since 1970.
    #[prost(sint64, tag = "1")]
    end_us: i64,
    /// The sum of the meters, once its block is closed.
    #[prost(message, required, tag = "2")]
    metered: Metered,
    /// It is not measured, and only shows how the use depends on covariates.
    #[prost(bool, tag = "3")]
    pub(crate) is_settling: bool,
    /// This and the next: whether its afternoon, and its morning, belong to a working day.
    #[prost(bool, tag = "4")]
    pub(crate) begins_working: bool,
    #[prost(bool, tag = "5")]
    pub(crate) ends_working: bool,
    #[prost(double, optional, tag = "6")]
    pub(crate) night_h: Option<f64>,
    #[prost(message, required, tag = "7")]
    pub(crate) heating_k: TimeMean,
    /// W/m².
    #[prost(message, required, tag = "8")]
    pub(crate) sunshine: TimeMean,
    /// EUR/MWh.
    #[prost(message, required, tag = "9")]
    pub(crate) price: TimeMean,
}

impl Day {
    fn new(begin: Time, is_settling: bool, zone: &TimeZone, town: &Calendar, place: Option<Point>) -> Self {
        let end = calendar::noon(begin, 1, zone);
        Self {
            end_us: end.0,
            is_settling,
            begins_working: calendar::is_working_day(begin, zone, town),
            ends_working: calendar::is_working_day(end, zone, town),
            night_h: place.map(|place| calendar::night_h(begin, end, place)),
            ..Self::default()
        }
    }

    pub(crate) fn end(&self) -> Time {
        Time(self.end_us)
    }

    /// Takes the `sum` of some meters, times `scale` for the others. The day is lost if too much of its energy may belong
    /// to another time. That of one meter among many is not too much, and neither is that of lamps by day.
    pub(crate) fn close(&mut self, sum: Metered, scale: f64) {
        self.metered = Metered {
            amounts: sum.counted().map(|counted| counted.times(scale).into()).unwrap_or_default(),
            is_lost: sum.is_unusable(),
            in_gaps_kwh: 0.0,
        };
    }

    /// `None`: the day is lost, or the quantity is unknown.
    pub(crate) fn used(&self, quantity: Quantity) -> Option<f64> {
        if self.metered.is_lost { None } else { self.metered.counted().unwrap_or(Consumption::ZERO).of(quantity) }
    }
}

/// Its estimate and its side effects cover the measured days.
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
    /// In the order of the plan.
    #[prost(message, repeated, tag = "10")]
    pub(crate) side_effects: Vec<TimeMean>,
    #[prost(message, repeated, tag = "11")]
    pub(crate) days: Vec<Day>,
    /// The share of the lamps that failed to light.
    #[prost(message, required, tag = "12")]
    pub(crate) unlit: TimeMean,
}

impl Account {
    pub(crate) fn new(block: &Block, plan: &TrialPlan, zone: &TimeZone, town: &Calendar, place: Option<Point>) -> Self {
        let day = |index: u32| {
            let begin = calendar::noon(block.begin, index.into(), zone);
            Day::new(begin, begin < block.measured_from, zone, town, place)
        };
        Self {
            measured_from_us: block.measured_from.0,
            end_us: block.end.0,
            days: (0..plan.block_days()).map(day).collect(),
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

    pub(crate) fn mark(&mut self, mark: Mark) {
        self.set_mark(mark, true);
    }

    pub(crate) fn set_mark(&mut self, mark: Mark, holds: bool) {
        self.marks = if holds { self.marks | mark as u32 } else { self.marks & !(mark as u32) };
    }

    /// A lost day counts as the mean of the others. Only whole days stand in, since a control may move use within a day.
    /// `None`: no counter has risen on a day that is kept.
    pub(crate) fn counted(&self) -> Option<Consumption> {
        let measured = self.days.iter().filter(|day| !day.is_settling);
        let kept = measured.clone().map(|day| day.metered).filter(|metered| !metered.is_lost);
        let sum = kept.clone().filter_map(Metered::counted).reduce(Consumption::plus)?;
        Some(sum.times(measured.count() as f64 / kept.count() as f64))
    }

    pub(crate) fn usable(&self, quantity: Quantity) -> Option<f64> {
        self.marks().usable(self.counted(), quantity)
    }
}
