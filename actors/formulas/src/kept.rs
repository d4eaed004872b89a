//! The hourly summaries that a released total keeps in history, so that its figures outlive its inputs.
//!
//! One row of history has the hours of a day, as JSON. A changed day gets a new row one microsecond later, and the last row
//! counts. When the rows expire, history keeps the last one of each day, as it does for the sums of services.

use std::collections::BTreeMap;
use std::ops::Range;

use kvarter_actors::ValueType;
use kvarter_actors::formula::Formula;
use kvarter_conventions::time::{DAY_US, HOUR_US, SECOND_US};
use serde::{Deserialize, Serialize};

use crate::sample::{ResultQuality, Sample};
use crate::series::{self, Series};

/// Days begin at 18:00 UTC. That is never midnight in a zone with summer time, so no local day has two rows.
const DAY_BEGIN_US: i64 = 18 * HOUR_US;
/// The rows of one day lie within this time.
const VERSIONS_US: i64 = 60 * SECOND_US;
/// Turns the id of a device into that of its rows, and is stored with them.
const ID_MASK: u64 = 0x6b65_7074_6b65_7074;

/// The results of one hour. Its fields are stored.
#[derive(Clone, Copy, Debug, PartialEq, Deserialize, Serialize)]
pub(crate) struct HourSummary {
    /// The hour's result, or the mean of its good results.
    value: f64,
    quality: ResultQuality,
    missing: u32,
    /// The number of readings and hours of use that it was computed from.
    inputs: u32,
    /// The formula's `text_revision`.
    revision: u64,
    /// Present unless the formula is hourly.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    spread: Option<Spread>,
}

#[derive(Clone, Copy, Debug, PartialEq, Deserialize, Serialize)]
struct Spread {
    minimum: f64,
    maximum: f64,
    /// How long the results were good.
    duration_us: i64,
}

/// What history has of one device's released total, for some days.
#[derive(Debug, Default)]
pub struct KeptHours {
    /// By the begin of the day.
    days: BTreeMap<i64, KeptDay>,
}

#[derive(Debug, Default)]
struct KeptDay {
    /// The time of its last row.
    row_us: Option<i64>,
    /// By the number of the hour within the day.
    hours: BTreeMap<i64, HourSummary>,
    is_changed: bool,
    is_unreadable: bool,
}

impl KeptHours {
    /// The id that the rows of the device `id` have. It is another one, so that erasing the device's readings leaves them.
    pub fn row_id(id: u64) -> u64 {
        id ^ ID_MASK
    }

    /// The times of the rows that have the results within `span`.
    pub fn rows_for(span: &Range<i64>) -> Range<i64> {
        place(span.start).0..place(span.end + HOUR_US).0 + VERSIONS_US
    }

    /// Takes rows in the order of their times. Returns an error if one cannot be read. Its day then has no summaries, and is
    /// never overwritten.
    pub fn add_rows<'a>(&mut self, rows: impl Iterator<Item = (i64, &'a str)>) -> Result<(), serde_json::Error> {
        let by_day: BTreeMap<_, _> = rows.map(|row| (place(row.0 + 1).0, row)).collect();
        let mut outcome = Ok(());
        for (begin_us, (row_us, text)) in by_day {
            let mut day = KeptDay { row_us: Some(row_us), ..KeptDay::default() };
            match serde_json::from_str(text) {
                Ok(hours) => day.hours = hours,
                Err(error) => {
                    day.is_unreadable = true;
                    outcome = Err(error);
                }
            }
            self.days.insert(begin_us, day);
        }
        outcome
    }

    pub(crate) fn hour(&self, end_us: i64) -> Option<HourSummary> {
        let (day, hour) = place(end_us);
        self.days.get(&day)?.hours.get(&hour).copied()
    }

    pub(crate) fn set_hour(&mut self, end_us: i64, summary: Option<HourSummary>) {
        if self.hour(end_us) != summary {
            let (day, hour) = place(end_us);
            let day = self.days.entry(day).or_default();
            day.hours.remove(&hour);
            day.hours.extend(summary.map(|summary| (hour, summary)));
            day.is_changed = true;
        }
    }

    /// The time and the text of a new row for each day that has changed.
    pub(crate) fn changed_rows(&self) -> impl Iterator<Item = (i64, String)> {
        self.days.iter().filter(|(_, day)| day.is_changed && !day.is_unreadable).map(|(begin_us, day)| {
            let text = serde_json::to_string(&day.hours).expect("it has only numbers and names");
            (day.row_us.map_or(*begin_us, |row_us| row_us + 1), text)
        })
    }
}

/// Rounds to 15 digits, which JSON gives back exactly. A day would otherwise differ from its row, and be stored again.
fn storable(value: f64) -> f64 {
    format!("{value:.14e}").parse().unwrap_or(value)
}

/// The begin of the day and the number of the hour that ends at `end_us`.
fn place(end_us: i64) -> (i64, i64) {
    let within_us = (end_us - 1 - DAY_BEGIN_US).rem_euclid(DAY_US);
    (end_us - 1 - within_us, within_us / HOUR_US)
}

impl HourSummary {
    /// Summarises the hour that ends at `end_us`. `None`: it has no value.
    pub(crate) fn of(results: &[Sample], end_us: i64, formula: &Formula, inputs: u32) -> Option<Self> {
        let revision = formula.document.text_revision;
        if formula.program.is_hourly {
            let result = series::at(results, end_us);
            let Sample { value, quality, missing, .. } = result;
            return result.is_result().then_some(Self {
                value: storable(value),
                quality,
                missing,
                inputs,
                revision,
                spread: None,
            });
        }
        let mut steps = Series::new();
        series::extend_with(&mut steps, results, end_us - HOUR_US..end_us);
        let ends_us = steps.iter().skip(1).map(|next| next.time_us).chain([end_us]);
        let mut spread = Spread { minimum: f64::MAX, maximum: f64::MIN, duration_us: 0 };
        let (mut area, mut missing) = (0.0, 0);
        for (step, until_us) in steps.iter().zip(ends_us).filter(|(step, _)| step.quality <= ResultQuality::Estimated) {
            area += step.value * (until_us - step.time_us) as f64;
            missing = step.missing.max(missing);
            spread.minimum = spread.minimum.min(storable(step.value));
            spread.maximum = spread.maximum.max(storable(step.value));
            spread.duration_us += until_us - step.time_us;
        }
        (spread.duration_us > 0).then(|| {
            let value = storable(area / spread.duration_us as f64).clamp(spread.minimum, spread.maximum);
            Self { value, quality: ResultQuality::Good, missing, inputs, revision, spread: Some(spread) }
        })
    }

    /// Whether it may replace the `kept` summary of an hour that has lost inputs. As many inputs are enough only if they
    /// `are_exact`, which the summaries of expired readings may not be.
    pub(crate) fn outweighs(&self, kept: &Self, are_exact: bool) -> bool {
        let has_more = self.inputs > kept.inputs || self.inputs == kept.inputs && are_exact;
        has_more && self.missing <= kept.missing && self.quality <= kept.quality.max(ResultQuality::Estimated)
    }

    /// The summary after a correction that it cannot follow, since the hour has lost other inputs.
    pub(crate) fn outdated(self) -> Self {
        Self { quality: self.quality.max(ResultQuality::Estimated), ..self }
    }

    /// Samples that have the same summary as the hour that ends at `end_us` had. They count as estimates if `formula` has
    /// been edited since.
    pub(crate) fn samples(&self, end_us: i64, formula: &Formula) -> Series {
        let is_edited = self.revision != formula.document.text_revision;
        let quality = if is_edited { self.quality.max(ResultQuality::Estimated) } else { self.quality };
        let is_boolean = formula.attribute.value_type == ValueType::Boolean;
        let reading = Sample { missing: self.missing, ..Sample::reading(end_us, self.value, quality) };
        let Some(Spread { minimum, maximum, duration_us }) = self.spread else { return vec![reading] };
        #[expect(clippy::cast_possible_truncation, reason = "a share of an hour")]
        let true_us = (self.value * duration_us as f64).round() as i64;
        let steps = if is_boolean {
            vec![(1.0, true_us), (0.0, duration_us - true_us)]
        } else {
            vec![(self.value, 1), (minimum, 1), (maximum, 1), (self.value, duration_us - 3)]
        };
        let mut samples = Series::new();
        let mut time_us = end_us - HOUR_US;
        for (value, length_us) in steps.into_iter().filter(|(_, length_us)| *length_us > 0) {
            samples.push(Sample { time_us, value, is_reading: is_boolean || samples.is_empty(), ..reading });
            time_us += length_us;
        }
        samples.extend((time_us < end_us).then(|| Sample::without_value(time_us, ResultQuality::Missing)));
        samples
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_whose_row_cannot_be_read_is_not_overwritten() {
        let summary =
            HourSummary { value: 1.0, quality: ResultQuality::Good, missing: 0, inputs: 5, revision: 1, spread: None };
        let mut kept = KeptHours::default();
        let rows = [(DAY_BEGIN_US, "{\"0\":"), (DAY_BEGIN_US + DAY_US, "{}")];
        assert!(kept.add_rows(rows.into_iter()).is_err());
        kept.set_hour(DAY_BEGIN_US + HOUR_US, Some(summary));
        kept.set_hour(DAY_BEGIN_US + DAY_US + HOUR_US, Some(summary));
        assert_eq!(Vec::from_iter(kept.changed_rows().map(|(time_us, _)| time_us)), [DAY_BEGIN_US + DAY_US + 1]);
    }
}
