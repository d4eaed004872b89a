//! The form in which formulas get the history of their inputs.
//!
//! A total reads millions of readings or hours, and needs only their times, numbers and quality. In columns those take a
//! twentieth of the memory of a [`kvarter_api::v1::HistoryPoint`], and no allocation.

use std::ops::RangeInclusive;

use kvarter_actors::formula::text_code;
use kvarter_api::v1::TwinHistory;
use kvarter_conventions::counter::Mark;
use kvarter_history::{Bearing, Point, Value};

/// One series has at most this many packed readings in an answer, which then take less than 9 MiB.
pub(super) const READINGS_MAX: usize = 500_000;

/// The answer for one series.
#[derive(Default)]
pub(crate) struct SeriesHistory {
    pub(crate) history: TwinHistory,
    /// For a packed query, it takes the place of the points of `history`.
    pub(crate) packed: PackedPoints,
}

/// Either readings, or the use of a counter in periods.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct PackedPoints {
    /// The time of each reading, or the end of each period.
    #[prost(sfixed64, repeated, tag = "1")]
    times_us: Vec<i64>,
    /// NaN for a period whose use is unknown.
    #[prost(double, repeated, tag = "2")]
    values: Vec<f64>,
    /// Only for readings.
    #[prost(bool, repeated, tag = "3")]
    is_trusted: Vec<bool>,
    /// Only for periods.
    #[prost(sfixed64, repeated, tag = "4")]
    begins_us: Vec<i64>,
    /// Only for periods: a bit for each of [`Mark::ALL`].
    #[prost(uint32, repeated, tag = "5")]
    marks: Vec<u32>,
    /// Only for periods: the parts of their [`Bearing`].
    #[prost(sfixed64, optional, tag = "6")]
    open_from_us: Option<i64>,
    #[prost(sfixed64, optional, tag = "7")]
    read_until_us: Option<i64>,
    #[prost(sfixed64, optional, tag = "8")]
    revised_from_us: Option<i64>,
    #[prost(sfixed64, optional, tag = "9")]
    revised_until_us: Option<i64>,
}

pub(crate) struct PackedReading {
    pub(crate) time_us: i64,
    /// As [`kvarter_actors::formula::value_code`] gives it.
    pub(crate) value: f64,
    /// Whether it is neither uncertain nor out of range.
    pub(crate) is_trusted: bool,
}

pub(crate) struct PackedPeriod {
    pub(crate) begin_us: i64,
    pub(crate) end_us: i64,
    pub(crate) increase: Option<f64>,
    marks: u32,
}

impl PackedPoints {
    pub(super) fn of_periods(points: &[Point], bearing: Bearing) -> Self {
        let (revised_from_us, revised_until_us) = bearing.revised_us.map(RangeInclusive::into_inner).unzip();
        Self {
            times_us: points.iter().map(|point| point.until_us).collect(),
            values: points.iter().map(|point| point.increase.unwrap_or(f64::NAN)).collect(),
            is_trusted: Vec::new(),
            begins_us: points.iter().map(|point| point.from_us).collect(),
            marks: points.iter().map(|point| point.marks.iter().map(|mark| bit(*mark)).sum()).collect(),
            open_from_us: bearing.open_from_us,
            read_until_us: bearing.read_until_us,
            revised_from_us,
            revised_until_us,
        }
    }

    pub(crate) fn bearing(&self) -> Bearing {
        let revised_us = self.revised_from_us.zip(self.revised_until_us).map(|(from_us, until_us)| from_us..=until_us);
        Bearing { open_from_us: self.open_from_us, read_until_us: self.read_until_us, revised_us }
    }

    /// History stores a truth as a text, so `is_boolean` has to tell them apart.
    pub(super) fn add_reading(&mut self, time_us: i64, value: &Value, is_boolean: bool, is_trusted: bool) {
        self.values.push(match value {
            Value::Number(number) => *number,
            Value::Text(text) if is_boolean => (&**text == "true").into(),
            Value::Text(text) => text_code(text),
            Value::None => return,
        });
        self.times_us.push(time_us);
        self.is_trusted.push(is_trusted);
    }

    pub(crate) fn readings(&self) -> impl Iterator<Item = PackedReading> {
        let columns = self.times_us.iter().zip(&self.values).zip(&self.is_trusted);
        columns.map(|((&time_us, &value), &is_trusted)| PackedReading { time_us, value, is_trusted })
    }

    pub(crate) fn periods(&self) -> impl Iterator<Item = PackedPeriod> {
        let columns = self.begins_us.iter().zip(&self.times_us).zip(self.values.iter().zip(&self.marks));
        columns.map(|((&begin_us, &end_us), (&value, &marks))| PackedPeriod {
            begin_us,
            end_us,
            increase: (!value.is_nan()).then_some(value),
            marks,
        })
    }
}

impl PackedPeriod {
    pub(crate) fn has(&self, mark: Mark) -> bool {
        self.marks & bit(mark) != 0
    }
}

fn bit(mark: Mark) -> u32 {
    1 << mark as u32
}
