//! What stays of a file that expires: for a few series, the rows that give the same summary of each day.
//!
//! These are rows like others, so a search needs no second way to summarise. Reducing them again, alone or with later
//! rows, changes no summary of a day.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;

use parquet::errors::ParquetError;

use crate::backup::push;
use crate::draft::Draft;
use crate::file::Reader;
use crate::row::{Event, Row, Series, Value};
use crate::summary::Aggregation;

/// Sums are kept for ten years after they were stored.
pub const SUMS_DAYS: u64 = 3_660;

/// In the column `who` of a row that stands for several readings. Its value is their mean until the next row.
const MEAN: &str = "mean";

/// How a series that outlives history is summarised.
#[derive(Clone, Debug, PartialEq)]
pub struct Lasting {
    pub aggregation: Aggregation,
    /// Other numbers count in no summary.
    pub range: RangeInclusive<f64>,
}

/// Which sums outlive history.
#[derive(Clone, Copy)]
pub struct Sums<'a> {
    /// `None`: the series ends with history. The empty attribute stands for the retirements of the device.
    pub lasting: &'a dyn Fn(Series<'_>) -> Option<Lasting>,
    /// Gives all times of one local day the same number.
    pub day_of: &'a dyn Fn(i64) -> i64,
}

/// By device and attribute.
pub(crate) type SeriesRows = BTreeMap<(String, String), Vec<Row>>;

impl Sums<'_> {
    /// Adds the rows of a file that count in sums. A file of sums loses none, even if their kind is gone.
    pub(crate) fn collect(self, path: &Path, all: &mut SeriesRows) -> Result<(), ParquetError> {
        let reader = Reader::open(path)?;
        let is_sums = reader.is_sums();
        for group in reader.groups() {
            reader.read(group, None, |device, attribute, mut row| {
                let device = String::from_utf8_lossy(device);
                let attribute = String::from_utf8_lossy(attribute);
                if !is_sums && !self.counts(Series { device: &device, attribute: &attribute }, &row) {
                    return;
                }
                // Pseudonyms end with history.
                if row.event == Event::Retired {
                    row.who = Arc::default();
                }
                all.entry((device.into_owned(), attribute.into_owned())).or_default().push(row);
            })?;
        }
        Ok(())
    }

    /// The content of a file of sums, whose last entry was committed at `committed_us`.
    pub(crate) fn to_file(self, mut all: SeriesRows, committed_us: i64) -> Result<Vec<u8>, ParquetError> {
        for rows in all.values_mut() {
            rows.sort_by_key(|row| row.time_us);
        }
        let mut draft = Draft::after(0);
        draft.is_sums = true;
        draft.reach(1, committed_us);
        for ((device, attribute), rows) in &all {
            let retirements = all.get(&(device.clone(), String::new())).map_or(&[][..], Vec::as_slice);
            let kept = match (self.lasting)(Series { device, attribute }) {
                Some(lasting) if !attribute.is_empty() => self.reduce(rows, retirements, lasting.aggregation),
                _ => rows.clone(),
            };
            for row in &kept {
                push(&mut draft, (device.as_str(), attribute.as_str()), row);
            }
        }
        draft.to_file()
    }

    fn counts(self, series: Series<'_>, row: &Row) -> bool {
        let is_sound_reading = row.event == Event::Reported && row.who.is_empty();
        let is_in_range = |lasting: Lasting| row.value.number().is_none_or(|number| lasting.range.contains(&number));
        (is_sound_reading || row.event == Event::Retired) && (self.lasting)(series).is_some_and(is_in_range)
    }

    /// `readings` and `retirements` are in the order of time.
    fn reduce(self, readings: &[Row], retirements: &[Row], aggregation: Aggregation) -> Vec<Row> {
        let twin = |row: &Row| retirements.partition_point(|retired| retired.time_us <= row.time_us);
        let day = |row: &Row| (self.day_of)(row.time_us);
        let mut kept = Vec::new();
        for of_twin in readings.chunk_by(|one, other| twin(one) == twin(other)) {
            for (index, of_day) in of_twin.chunk_by(|one, other| day(one) == day(other)).enumerate() {
                // A balance counts from its first value, and then needs only the last one of each day.
                if aggregation != Aggregation::Balance || index == 0 {
                    kept.extend(before_last(of_day, aggregation));
                }
                kept.extend(of_day.last().cloned());
            }
        }
        kept
    }
}

/// What the summary of a day needs besides its last reading.
fn before_last(day: &[Row], aggregation: Aggregation) -> Vec<Row> {
    let earlier = &day[..day.len() - 1];
    if aggregation == Aggregation::Mean
        && earlier.len() > 1
        && let Some(mean) = mean(day)
    {
        return vec![Row { value: Value::Number(mean), who: MEAN.into(), ..day[0].clone() }];
    }
    let rises_after = |index: usize| {
        let numbers = day[index].value.number().zip(day[index + 1].value.number());
        numbers.is_some_and(|(before, after)| before <= after)
    };
    let is_needed = |index: usize| match aggregation {
        _ if index == 0 => true,
        Aggregation::Balance => false,
        Aggregation::Counter => !rises_after(index - 1) || !rises_after(index),
        Aggregation::Mean | Aggregation::Decibel | Aggregation::Direction { .. } | Aggregation::State => {
            day[index].value != day[index - 1].value
        }
    };
    (0..earlier.len()).filter(|index| is_needed(*index)).map(|index| day[index].clone()).collect()
}

/// Over the time from the first reading to the last. `None`: there is no such time, or a value is no number.
fn mean(readings: &[Row]) -> Option<f64> {
    let mut integral = 0.0;
    let mut minimum = f64::INFINITY;
    let mut maximum = f64::NEG_INFINITY;
    for pair in readings.windows(2) {
        let number = pair[0].value.number()?;
        integral += number * (pair[1].time_us - pair[0].time_us) as f64;
        minimum = minimum.min(number);
        maximum = maximum.max(number);
    }
    let duration_us = readings.last()?.time_us - readings.first()?.time_us;
    // A rounding error must not take the mean out of the attribute's range.
    (duration_us > 0).then(|| (integral / duration_us as f64).max(minimum).min(maximum))
}

#[cfg(test)]
mod tests;
