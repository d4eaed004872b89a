//! Decides for each series which of its rows a file with less than all readings keeps. Pure.

use std::sync::Arc;

use crate::file::Detail;
use crate::row::{Event, Row, Series};
use crate::summaries;
use crate::sums::Sums;

pub(crate) struct Reduction<'a> {
    sums: Sums<'a>,
    /// Of the new file.
    detail: Detail,
    /// The kind of a device that is no longer registered.
    retired_kind: &'a dyn Fn(&str) -> Option<String>,
    /// The last device with retirements, and their times.
    retired: (String, Vec<i64>),
}

impl<'a> Reduction<'a> {
    pub(crate) fn new(sums: Sums<'a>, detail: Detail, retired_kind: &'a dyn Fn(&str) -> Option<String>) -> Self {
        Self { sums, detail, retired_kind, retired: Default::default() }
    }

    /// The rows to keep, in the order of time. `sources` has the rows of each old file. Series must come in the order of
    /// their names, so that a device's retirements come first.
    pub(crate) fn keep(&mut self, series: Series<'_>, sources: &[(Detail, &[Row])]) -> Vec<Row> {
        let select = |is_kept: &dyn Fn(Detail, &Row) -> bool| {
            let mut selected = Vec::new();
            for (detail, rows) in sources {
                selected.extend(rows.iter().filter(|row| is_kept(*detail, row)).cloned());
            }
            selected.sort_by_key(|row| row.time_us);
            selected
        };
        if series.attribute.is_empty() {
            let retirements = select(&|_, row| row.event == Event::Retired);
            self.retired = (series.device.to_owned(), retirements.iter().map(|row| row.time_us).collect());
            let kept = select(&|detail, row| detail == Detail::Sums || self.keeps_retirement(series, row));
            // Pseudonyms end with history.
            return kept.into_iter().map(|row| Row { who: Arc::default(), ..row }).collect();
        }
        if let Some(lasting) = (self.sums.lasting)(series) {
            let rows = select(&|detail, row| detail != Detail::Readings || lasting.trusts(row) && row.who.is_empty());
            return self.of_each_twin(series, &rows, |rows| self.sums.reduce(rows, lasting.aggregation));
        }
        let is_number = |row: &Row| row.event == Event::Reported && row.value.number().is_some();
        if !self.detail.has_summaries() || !sources.iter().any(|(_, rows)| rows.iter().any(is_number)) {
            // A file of sums loses none, even if their kind is gone.
            return select(&|detail, _| detail == Detail::Sums);
        }
        let summaries = self.sums.summaries;
        let Some(kind) = (summaries.kind_of)(series.device).or_else(|| (self.retired_kind)(series.device)) else {
            // That the device is not found is no reason to delete its summaries.
            return select(&|detail, _| detail != Detail::Readings);
        };
        let Some((lasting, source)) = (summaries.measured)(&kind, series) else { return Vec::new() };
        let is_undone = self.sums.undone_imports.of(series.device);
        let rows = select(&|_, row| is_number(row) && lasting.trusts(row) && !is_undone(row));
        let period_of = if self.detail == Detail::Hours { summaries.hour_of } else { self.sums.day_of };
        self.of_each_twin(series, &rows, |rows| summaries::thin(rows.to_vec(), lasting.aggregation, source, period_of))
    }

    fn keeps_retirement(&self, series: Series<'_>, row: &Row) -> bool {
        let is_measured = |kind: &Arc<str>| (self.sums.summaries.measured)(kind, series).is_some();
        let has_summaries = self.detail.has_summaries() && row.value.text().is_some_and(is_measured);
        row.event == Event::Retired && (has_summaries || (self.sums.lasting)(series).is_some())
    }

    /// Nothing is summarised across a retirement.
    fn of_each_twin(&self, series: Series<'_>, rows: &[Row], reduce: impl Fn(&[Row]) -> Vec<Row>) -> Vec<Row> {
        let (device, times_us) = &self.retired;
        let retired_us = if device == series.device { &times_us[..] } else { &[] };
        let twin = |row: &Row| retired_us.partition_point(|time_us| *time_us <= row.time_us);
        rows.chunk_by(|one, other| twin(one) == twin(other)).flat_map(reduce).collect()
    }
}
