//! Gives the results of a formula the form in which history answers for stored attributes. Pure.

use std::ops::Range;

use kvarter_actors::formula::Formula;
use kvarter_actors::{Attribute, Summary, ValueType};
use kvarter_api::v1::{HistoryPoint, HistoryState, StatedUse, TwinHistory, Value};
use kvarter_conventions::counter::Mark;
use kvarter_conventions::time::{HOUR_US, SECOND_US, to_seconds};
use kvarter_formulas::{ResultQuality, Sample};

use crate::api::timestamp;
use crate::history::HistoryQuery;

/// A raw answer continues on a further page after this many results.
pub(super) const PAGE_RESULTS: usize = 10_000;

/// Collects the answer to one query about the attribute of a formula, or about its count of missing members.
pub(crate) struct HistoryBuilder {
    is_count: bool,
    is_amount: bool,
    is_boolean: bool,
    is_hourly: bool,
    stale_after_us: Option<i64>,
    span: Range<i64>,
    /// The single results, until there are more than `singles_max`.
    singles: Vec<Sample>,
    singles_max: usize,
    /// Empty for a raw answer.
    borders_us: Vec<i64>,
    parts: Vec<Part>,
    initial: Option<Sample>,
    uncertain_count: u64,
}

/// The summary of the results between two borders.
#[derive(Clone, Copy, Default)]
struct Part {
    last: Option<Sample>,
    count: u64,
    minimum: f64,
    maximum: f64,
    /// The sum of the values, each multiplied by the seconds for which it holds, and the sum of those seconds.
    area: f64,
    duration_s: f64,
    sum: f64,
    is_incomplete: bool,
    is_estimated: bool,
}

impl HistoryBuilder {
    pub(crate) fn new(formula: &Formula, attribute: &Attribute, query: &HistoryQuery) -> Self {
        let HistoryQuery { from_us, until_us, points_max, is_raw, .. } = *query;
        let count = i128::from(points_max.max(1));
        let border_us =
            |index| i64::try_from(i128::from(from_us) + (i128::from(until_us) - i128::from(from_us)) * index / count);
        let (singles_max, borders_us) = match &query.borders_us[..] {
            _ if is_raw => (PAGE_RESULTS, Vec::new()),
            [] => (if points_max > 1 { points_max as usize } else { 0 }, (0..=count).flat_map(border_us).collect()),
            borders_us => (0, borders_us.to_vec()),
        };
        Self {
            is_count: attribute.number != formula.attribute.number,
            is_amount: attribute.summary() == Summary::Amount,
            is_boolean: attribute.value_type == ValueType::Boolean,
            is_hourly: formula.program.is_hourly,
            stale_after_us: attribute.stale_after_us(),
            span: from_us..until_us,
            singles: Vec::new(),
            singles_max,
            parts: vec![Part::default(); borders_us.len().saturating_sub(1)],
            borders_us,
            initial: None,
            uncertain_count: 0,
        }
    }

    /// The times of the results that the answer needs. An hour's result has the time of its end.
    pub(crate) fn needed_span(&self) -> Range<i64> {
        let shift_us = i64::from(self.is_hourly && !self.is_raw());
        self.span.start.saturating_add(shift_us)..self.span.end.saturating_add(shift_us)
    }

    /// Whether later results would belong to the next page.
    pub(crate) fn is_full(&self) -> bool {
        self.is_raw() && self.singles.len() > self.singles_max
    }

    pub(super) fn is_raw(&self) -> bool {
        self.borders_us.is_empty()
    }

    /// Takes the results of the next `slice`, which begin with the sample that holds at its start.
    pub(crate) fn add(&mut self, slice: &Range<i64>, results: &[Sample]) {
        for (index, result) in results.iter().enumerate() {
            let sample = if self.is_count { count_of(result) } else { *result };
            let is_within = slice.contains(&sample.time_us);
            if sample.time_us < self.span.start && sample.is_result() && !self.is_hourly {
                self.initial = Some(sample);
            }
            if is_within && sample.is_result() {
                self.uncertain_count += u64::from(sample.quality == ResultQuality::Uncertain);
                self.singles.extend((self.singles.len() <= self.singles_max).then_some(sample));
            }
            if !self.is_hourly {
                let until_us = results.get(index + 1).map_or(slice.end, |next| next.time_us);
                self.hold(&sample, sample.time_us.max(slice.start)..until_us, is_within);
            } else if is_within {
                self.add_hour(&sample);
            }
        }
    }

    fn hold(&mut self, sample: &Sample, span: Range<i64>, is_new: bool) {
        let first = self.borders_us.partition_point(|border_us| *border_us <= span.start).saturating_sub(1);
        let parts = self.parts.iter_mut().zip(self.borders_us.array_windows()).skip(first);
        for (part, &[begin_us, end_us]) in parts.take_while(|(_, [begin_us, _])| *begin_us < span.end) {
            let is_observed = is_new && sample.is_reading && begin_us <= sample.time_us;
            if sample.quality <= ResultQuality::Estimated {
                part.add(sample, span.end.min(end_us) - span.start.max(begin_us), is_observed);
            }
        }
    }

    fn add_hour(&mut self, sample: &Sample) {
        let index = self.borders_us.partition_point(|border_us| *border_us < sample.time_us).checked_sub(1);
        let Some(part) = index.and_then(|index| self.parts.get_mut(index)) else { return };
        // As with a counter, the sum of a period has all use that is known, and a mark if some is not.
        let is_counted =
            sample.quality <= if self.is_amount { ResultQuality::Uncertain } else { ResultQuality::Estimated };
        if is_counted {
            part.add(sample, HOUR_US, true);
        }
        part.is_estimated |= sample.quality == ResultQuality::Estimated;
        part.is_incomplete |=
            ![ResultQuality::Good, ResultQuality::Estimated, ResultQuality::Absent].contains(&sample.quality);
    }

    /// `remarks` is what the histories of the inputs say beside their points.
    pub(crate) fn finish(mut self, remarks: TwinHistory, device_id: &str) -> TwinHistory {
        let mut next_time = None;
        if self.is_full() {
            next_time = self.singles.pop().map(|next| timestamp(next.time_us));
        }
        let has_singles = self.is_raw() || (1..=self.singles_max).contains(&self.singles.len());
        let points = if has_singles {
            self.singles.iter().map(|sample| self.single(sample, device_id)).collect()
        } else {
            let parts = self.parts.iter().zip(self.borders_us.array_windows());
            parts.filter_map(|(part, borders_us)| self.summary(part, *borders_us, device_id)).collect()
        };
        let stale_after_us = self.stale_after_us.filter(|_| !self.is_amount);
        TwinHistory {
            points,
            next_time,
            initial: self.initial.filter(|it| it.quality == ResultQuality::Good).map(|it| self.single(&it, device_id)),
            uncertain_count: if self.is_raw() || self.is_amount { 0 } else { self.uncertain_count },
            stale_after_s: stale_after_us.and_then(|age_us| u32::try_from(age_us / SECOND_US).ok()),
            ..remarks
        }
    }

    fn value(&self, number: f64) -> Value {
        if self.is_boolean { (number != 0.0).to_string().into() } else { number.into() }
    }

    fn single(&self, sample: &Sample, device_id: &str) -> HistoryPoint {
        let number = if self.is_boolean { 0.0 } else { sample.value };
        let is_partial = self.is_amount && !self.is_raw() && sample.quality == ResultQuality::Uncertain;
        let time = Some(timestamp(sample.time_us));
        let begin_time = if self.is_amount { Some(timestamp(sample.time_us - HOUR_US)) } else { time };
        HistoryPoint {
            time,
            value: Some(self.value(sample.value)),
            minimum: number,
            mean: number,
            maximum: number,
            count: 1,
            begin_time,
            end_time: time,
            increase: self.is_amount.then_some(number),
            stated_use: self.is_amount.then(|| StatedUse { begin_time, amount: number, ..StatedUse::default() }),
            uncertain: sample.quality == ResultQuality::Uncertain,
            marks: Vec::from_iter(is_partial.then(|| Mark::Missing.name().to_owned())),
            estimated: sample.quality == ResultQuality::Estimated,
            device_id: device_id.to_owned(),
            ..HistoryPoint::default()
        }
    }

    fn summary(&self, part: &Part, [begin_us, end_us]: [i64; 2], device_id: &str) -> Option<HistoryPoint> {
        let last = part.last?;
        let mut point = HistoryPoint {
            time: Some(timestamp(last.time_us)),
            value: Some(self.value(last.value)),
            count: part.count,
            begin_time: Some(timestamp(begin_us)),
            end_time: Some(timestamp(end_us)),
            device_id: device_id.to_owned(),
            ..HistoryPoint::default()
        };
        if self.is_boolean {
            let durations_s = [(0.0, part.duration_s - part.area), (1.0, part.area)];
            let state = |(truth, duration_s)| HistoryState { value: Some(self.value(truth)), duration_s };
            point.states = durations_s.into_iter().filter(|(_, duration_s)| *duration_s > 0.0).map(state).collect();
            return Some(point);
        }
        if self.is_amount {
            let marks = [(part.is_incomplete, Mark::Missing), (part.is_estimated, Mark::Estimated)];
            point.marks =
                marks.into_iter().filter(|(is_set, _)| *is_set).map(|(_, mark)| mark.name().to_owned()).collect();
            point.increase = Some(part.sum);
        }
        let mean = (part.area / part.duration_s).max(part.minimum).min(part.maximum);
        Some(HistoryPoint { minimum: part.minimum, mean, maximum: part.maximum, ..point })
    }
}

impl Part {
    fn add(&mut self, sample: &Sample, duration_us: i64, is_observed: bool) {
        let value = sample.value;
        let (minimum, maximum) = if self.last.is_some() { (self.minimum, self.maximum) } else { (value, value) };
        self.minimum = minimum.min(value);
        self.maximum = maximum.max(value);
        self.area += value * to_seconds(duration_us);
        self.duration_s += to_seconds(duration_us);
        self.sum += value;
        self.count += u64::from(is_observed);
        if sample.is_reading || self.last.is_none() {
            self.last = Some(*sample);
        }
    }
}

/// The count of missing members is known also where none is present.
fn count_of(result: &Sample) -> Sample {
    let is_known =
        result.quality <= ResultQuality::Uncertain || result.quality == ResultQuality::Missing && result.is_reading;
    Sample {
        value: result.missing.into(),
        quality: if is_known { ResultQuality::Good } else { result.quality },
        ..*result
    }
}
