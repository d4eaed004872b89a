//! Decides which values of a delivery are new, known or corrections, and which readings store them. Pure.
//!
//! A corrected value is simply a reading that replaces the one of its time. The use in an interval is harder, since it
//! is stored as a counter: changing one count would change the use in the next interval too.
//!
//! So a correction of use leaves the counts at both ends of its interval as they are. It adds a count one second before
//! the end, which has the corrected use, and marks the count at the end as following a gap. History counts nothing for
//! that last second. For example, if the counts 100 at 08:00 and 104 at 09:00 should have had a use of 7, the correction
//! adds 107 at 08:59:59. Each correction thus stands alone, and deliveries can be undone in any order.
//!
//! A file that arrives late replaces no value of a file that was written after it. For example, a small correction can
//! overtake its large original on the way to the folder.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use jiff::tz::TimeZone;
use kvarter_api::v1::{HistoryPoint, SummarisedSpan, Value};
use kvarter_conventions::counter::HANDOVER_US;
use kvarter_records::conversion::microseconds;

use super::counters::{self, Stored};
use super::interval_use::{IntervalUse, intervals, summed};
use super::series::Reading;
use super::upload::is_same;
use crate::sheet::rounded;

/// The use in an interval is the difference of two rounded counts, so it is exact only to this share of the count.
const ROUNDING_SHARE: f64 = 1e-11;

const SUMMARISED: &str = "only summaries remain of that time";
const LESS_CERTAIN: &str = "an estimate or an uncertain value does not replace a measured one";
const OVERTAKEN: &str = "a file that was written later has stored other values";
const MISFIT: &str = "the use does not fit the counts that history has within its intervals";

/// What history has of one series, in and around the span of a delivery.
#[derive(Default)]
pub(super) struct Known {
    /// In the order of time.
    readings: Vec<KnownReading>,
    summarised_us: Vec<RangeInclusive<i64>>,
}

struct KnownReading {
    time_us: i64,
    value: Value,
    import_id: String,
    /// Whether its file was written after the one that is being delivered.
    is_newer: bool,
    is_trusted: bool,
    is_estimated: bool,
    is_correction: bool,
    is_after_gap: bool,
}

/// How many values of a file have each outcome.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Changes {
    pub(super) new: usize,
    pub(super) corrected: usize,
    pub(super) known: usize,
    /// The values that history keeps otherwise, by the reason.
    pub(super) stayed: BTreeMap<&'static str, usize>,
}

/// The counts with which history stores the use in an interval.
struct KnownInterval<'a> {
    start: &'a KnownReading,
    /// The count that has the use. It is `end`, or lies a second before it.
    last: &'a KnownReading,
    /// `None` if the delivery that began there is undone.
    end: Option<&'a KnownReading>,
    /// Whether a file that was written after the delivered one has a count after `start`.
    is_newer: bool,
}

impl Changes {
    fn keep(&mut self, reason: &'static str, count: usize) {
        *self.stayed.entry(reason).or_default() += count;
    }

    /// Counts a value that history has as `known`. An interrupted attempt of the delivery `id` may have stored it.
    fn count_equal(&mut self, known: &KnownReading, id: &str) {
        if known.import_id != id {
            self.known += 1;
        } else if known.is_correction {
            self.corrected += 1;
        } else {
            self.new += 1;
        }
    }
}

impl KnownReading {
    fn count(&self) -> f64 {
        self.value.number().unwrap_or(0.0)
    }

    fn is_measured(&self) -> bool {
        self.is_trusted && !self.is_estimated
    }
}

impl Known {
    /// Adds the next page of history. The values of the deliveries `newer_ids` will not be replaced.
    pub(super) fn add(
        &mut self,
        points: Vec<HistoryPoint>,
        summarised: &[SummarisedSpan],
        newer_ids: &BTreeSet<String>,
    ) {
        let reading = |point: HistoryPoint| {
            Some(KnownReading {
                time_us: microseconds(point.time?),
                value: point.value?,
                is_newer: newer_ids.contains(&point.import_id),
                import_id: point.import_id,
                is_trusted: !point.uncertain && !point.out_of_range,
                is_estimated: point.estimated,
                is_correction: point.corrected,
                is_after_gap: point.after_gap,
            })
        };
        self.readings.extend(points.into_iter().filter_map(reading));
        let span = |span: &SummarisedSpan| Some(microseconds(span.first_time?)..=microseconds(span.last_time?));
        self.summarised_us.extend(summarised.iter().filter_map(span));
    }

    /// The readings of a counter that summaries use.
    pub(super) fn counts(&self) -> Vec<Stored> {
        let stored = |known: &KnownReading| Stored {
            time_us: known.time_us,
            value: known.count(),
            import_id: known.import_id.clone(),
            is_after_gap: known.is_after_gap,
        };
        self.readings.iter().filter(|known| known.is_trusted).map(stored).collect()
    }

    /// Leaves those of the `readings` that the delivery `id` must send, with their marks. It also sends the values that
    /// another import has, so that they outlast the undo of that one.
    pub(super) fn compare_values(&self, readings: &mut Vec<Reading>, id: &str, changes: &mut Changes) {
        readings.retain_mut(|reading| {
            let simultaneous = self.at(reading.time_us);
            let is_measured = !reading.is_estimated && !reading.is_uncertain;
            let confirms_estimate = is_measured && simultaneous.iter().any(|known| known.is_estimated);
            let equal = simultaneous.iter().find(|known| is_same(&reading.value, &known.value));
            if let Some(equal) = equal.filter(|_| !confirms_estimate) {
                changes.count_equal(equal, id);
                reading.is_shared = true;
                reading.is_estimated &= equal.is_estimated;
                reading.replaces = equal.is_correction;
                return !equal.import_id.is_empty() && equal.import_id != id;
            }
            if self.is_summarised(reading.time_us..=reading.time_us) {
                changes.keep(SUMMARISED, 1);
                return false;
            }
            if simultaneous.is_empty() {
                changes.new += 1;
                return true;
            }
            let may_replace =
                is_measured || reading.is_estimated && !simultaneous.iter().any(KnownReading::is_measured);
            if !may_replace {
                changes.keep(LESS_CERTAIN, 1);
                return false;
            }
            if simultaneous.iter().any(|known| known.is_newer) {
                changes.keep(OVERTAKEN, 1);
                return false;
            }
            changes.corrected += 1;
            reading.replaces = true;
            true
        });
    }

    /// Replaces the readings of a `counter` that was summed from 0 by those that the delivery `id` must send.
    pub(super) fn compare_use(&self, counter: &mut Vec<Reading>, id: &str, zone: &TimeZone, changes: &mut Changes) {
        let mut rows = Vec::new();
        let mut unknown = Vec::new();
        for interval in intervals(counter) {
            if self.is_summarised(interval.start_us + 1..=interval.end_us) {
                changes.keep(SUMMARISED, 1);
            } else if let Some(known) = self.interval(interval) {
                known.restate(interval, id, &mut rows, changes);
            } else {
                unknown.push(interval);
            }
        }
        if !unknown.is_empty() {
            let mut added = summed(&unknown);
            if counters::join(&mut added, &self.counts(), None, zone).is_ok() {
                changes.new += unknown.len();
                let fits = |reading: &Reading| self.at(reading.time_us).iter().all(|it| it.value == reading.value);
                rows.extend(added.into_iter().filter(fits));
            } else {
                changes.keep(MISFIT, unknown.len());
            }
        }
        // Where one interval ends and the next one starts, only the end is needed.
        rows.sort_by_key(|row| (row.time_us, row.is_after_gap && !row.replaces));
        rows.dedup_by_key(|row| row.time_us);
        *counter = rows;
    }

    fn at(&self, time_us: i64) -> &[KnownReading] {
        let later = self.since(time_us);
        &later[..later.partition_point(|known| known.time_us == time_us)]
    }

    fn since(&self, time_us: i64) -> &[KnownReading] {
        &self.readings[self.readings.partition_point(|known| known.time_us < time_us)..]
    }

    fn is_summarised(&self, span_us: RangeInclusive<i64>) -> bool {
        let next = self.summarised_us.partition_point(|summary| summary.end() < span_us.start());
        self.summarised_us.get(next).is_some_and(|summary| summary.start() <= span_us.end())
    }

    /// Finds the use that an import or a delivery has stored for exactly this interval.
    fn interval(&self, wanted: IntervalUse) -> Option<KnownInterval<'_>> {
        let start = self.at(wanted.start_us).first()?;
        let last = self.since(wanted.start_us + 1).first()?;
        let mut within = self.since(wanted.start_us + 1).iter().take_while(|known| known.time_us <= wanted.end_us);
        let is_newer = within.any(|known| known.is_newer);
        let found = KnownInterval { start, last, end: self.at(wanted.end_us).first(), is_newer };
        let is_whole = last.time_us == wanted.end_us || last.time_us == wanted.end_us - HANDOVER_US;
        let are_trusted = [start, last].into_iter().chain(found.end).all(|known| known.is_trusted);
        let is_imported_use = !last.is_after_gap && !last.import_id.is_empty();
        let has_room = wanted.end_us - wanted.start_us > HANDOVER_US;
        (is_whole && are_trusted && is_imported_use && has_room).then_some(found)
    }
}

impl KnownInterval<'_> {
    /// Adds the `rows` that store the `delivered` use in place of this one. They are complete without the rows of other
    /// deliveries.
    fn restate(&self, delivered: IntervalUse, id: &str, rows: &mut Vec<Reading>, changes: &mut Changes) {
        let corrected_count = rounded(self.start.count() + delivered.used);
        let differs = (corrected_count - self.last.count()).abs() > ROUNDING_SHARE * corrected_count;
        let is_corrected = if self.last.is_estimated { differs || !delivered.is_estimated } else { differs };
        if is_corrected && delivered.is_estimated && !self.last.is_estimated {
            return changes.keep(LESS_CERTAIN, 1);
        }
        if is_corrected && self.is_newer {
            return changes.keep(OVERTAKEN, 1);
        }
        let copy =
            |known: &KnownReading| Reading { is_shared: true, ..Reading::new(known.time_us, known.value.clone()) };
        rows.push(Reading { is_after_gap: true, ..copy(self.start) });
        if is_corrected {
            changes.corrected += 1;
            let count = Reading::new(delivered.end_us - HANDOVER_US, corrected_count.into());
            rows.push(Reading { is_estimated: delivered.is_estimated, replaces: true, ..count });
        } else {
            changes.count_equal(self.last, id);
            rows.push(Reading {
                is_estimated: self.last.is_estimated,
                replaces: self.last.is_correction,
                ..copy(self.last)
            });
        }
        if let Some(end) = self.end.filter(|end| is_corrected || self.last.time_us < end.time_us) {
            rows.push(Reading { is_after_gap: true, replaces: true, ..copy(end) });
        }
    }
}
