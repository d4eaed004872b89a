//! Copies the use and the means of each hour from history, which alone can tell them from the readings.
//!
//! A correction changes the hours around its span. New readings change the last hours, and so does the passing of time.
//! The table `series` notes from when on, and a [`Sweep`] reads those hours for all series, as often as the load allows.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{HistoryPeriod, HistoryPoint, ReadHistoryRequest, TwinHistory};
use kvarter_conventions::counter;
use kvarter_kit::time;
use kvarter_model::Summary;
use serde::Serialize;
use tokio::time::Instant;
use tokio_postgres::Transaction;

use super::pending::{self, SpanBatch, SpanCause};
use super::repair::{CHUNK_ROWS, Repair, SeriesExtent};
use super::rows::{self, DeviceKey, PeriodRow, SeriesKey, device_key, json};
use crate::device_histories::DeviceHistories;
use crate::history::hull;
use crate::revision::TICK;
use crate::selection::PublishedKind;
use crate::source::CLOCK_MARGIN;

/// History looks this far for the reading before and after an hour.
const NEIGHBOUR_MAX: SignedDuration = SignedDuration::from_micros(counter::NEIGHBOUR_DISTANCE_MAX_US);
/// A count bears on whether the changes of the day before it and of the next days were use.
const COUNTER_BEFORE: SignedDuration = SignedDuration::from_hours(24);
const COUNTER_AFTER: SignedDuration = SignedDuration::from_micros(counter::MEMORY_US);
/// One call covers at most 100,000 hours.
const AGE_MAX: SignedDuration = SignedDuration::from_hours(99_000);
/// An hour is read for the last time this long after its end, since the node's clock may be behind.
const END_MARGIN: SignedDuration = SignedDuration::from_secs(5);
/// The pause after a sweep is so many times as long as its work took, within these limits.
const PAUSE_FACTOR: u32 = 9;
const PAUSE_MIN: Duration = Duration::from_secs(2);
const PAUSE_MAX: Duration = Duration::from_mins(15);
const SWEEP_SERIES: i64 = 4_000;

const DELETE: &str = "
    DELETE FROM period USING jsonb_to_recordset($1::text::jsonb) AS span (key bigint, number smallint, first timestamptz, after timestamptz)
    WHERE device = key AND attribute = number AND time > first - interval '25 hours' AND time < after AND end_time > first";

/// A day gets the time and the use that its hours leave.
const ADD_DAYS: &str = "
    INSERT INTO period AS old (device, attribute, time, end_time, amount, reading_count, marks)
    SELECT key, number, first, coalesce(hours.time, after), day.amount - coalesce(hours.amount, 0), 0, day.marks
    FROM jsonb_to_recordset($1::text::jsonb) AS day (key bigint, number smallint, first timestamptz, after timestamptz, amount float8, marks text),
        LATERAL (SELECT min(time) AS time, sum(amount) AS amount FROM period
            WHERE device = key AND attribute = number AND time > first AND time < after) AS hours
    ON CONFLICT (device, attribute, time) DO UPDATE SET (end_time, amount, marks) = (excluded.end_time, excluded.amount, excluded.marks)
    WHERE old.end_time > old.time + interval '1 hour'";

/// A series whose earlier hours are open stays as it is.
const SETTLE: &str = "
    WITH new AS (SELECT * FROM jsonb_populate_recordset(NULL::series, $1::text::jsonb))
    INSERT INTO series AS old SELECT * FROM new
    ON CONFLICT (device, attribute) DO UPDATE
    SET open_from = coalesce(excluded.open_from, old.open_from), due_time = excluded.due_time,
        rest_from = coalesce(excluded.rest_from, old.rest_from, excluded.open_from)
    WHERE old.open_from IS NULL OR old.open_from >= $2";

const DUE: &str = "
    SELECT NULL::bigint AS id, series.device, number, attribute.name AS attribute, device.name, device.kind, leave_time,
        device.about_people, open_from AS begin_time, $1::timestamptz AS end_time, 'hours_due' AS cause, 0 AS attempts
    FROM series JOIN device ON key = series.device JOIN attribute ON number = series.attribute
    WHERE (series.device, series.attribute) > ($2, $3) AND due_time <= $1 AND summary <> 'state' AND is_published AND leave_time IS NULL
    ORDER BY series.device, series.attribute LIMIT $4";

/// One pass over all series whose hours are due.
pub(super) struct Sweep {
    pub(super) due: Instant,
    /// When this sweep began, the database had the readings that were stored before this time.
    readings_until: Option<Timestamp>,
    after: SeriesKey,
    work_time: Duration,
}

#[derive(Serialize)]
struct SeriesSpan {
    key: DeviceKey,
    number: i16,
    first: Timestamp,
    after: Timestamp,
    amount: Option<f64>,
    marks: Option<String>,
}

/// The columns of the table `series` that say when its hours are read again.
#[derive(Default, Serialize)]
struct OpenHours {
    device: DeviceKey,
    attribute: i16,
    open_from: Option<Timestamp>,
    due_time: Option<Timestamp>,
    rest_from: Option<Timestamp>,
}

struct HoursPass<'a> {
    repair: Repair<'a>,
    batch: &'a SpanBatch,
    kind: &'a PublishedKind,
    /// The series that are wanted.
    open: BTreeMap<SeriesKey, OpenHours>,
    /// Up to this time, some use has only summaries by day.
    days_until: Option<Timestamp>,
}

impl Sweep {
    pub(super) fn new(due: Instant) -> Self {
        Self { due, readings_until: None, after: (DeviceKey::MIN, i16::MIN), work_time: Duration::ZERO }
    }

    /// The next series that are due. `readings_until` is the present value of that field.
    pub(super) async fn next(
        &mut self,
        transaction: &Transaction<'_>,
        readings_until: Timestamp,
        now: Timestamp,
    ) -> anyhow::Result<Vec<SpanBatch>> {
        self.readings_until.get_or_insert(readings_until);
        let rows = transaction.query(DUE, &[&now, &self.after.0, &self.after.1, &SWEEP_SERIES]).await?;
        let is_last = rows.len() < usize::try_from(SWEEP_SERIES)?;
        let last = rows.last().filter(|_| !is_last).map(|last| (last.get("device"), last.get("number")));
        self.after = last.unwrap_or((DeviceKey::MAX, i16::MAX));
        Ok(pending::in_batches(&rows))
    }

    /// Notes that the series of [`Self::next`] have taken `work_time`. If they were the last, it returns the time up to which
    /// the hours are complete, and the next sweep is due later.
    pub(super) fn finish(&mut self, work_time: Duration) -> Option<Timestamp> {
        self.work_time += work_time;
        if self.after < (DeviceKey::MAX, i16::MAX) {
            return None;
        }
        let next = Self::new(Instant::now() + (self.work_time * PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX));
        std::mem::replace(self, next).readings_until
    }
}

/// Copies the hours on which the spans of the devices in `done` bear. Returns the number of rows.
pub(super) async fn copy(
    repair: Repair<'_>,
    batch: &SpanBatch,
    kind: &PublishedKind,
    extents: &BTreeMap<SeriesKey, SeriesExtent>,
    done: &BTreeSet<DeviceKey>,
) -> anyhow::Result<usize> {
    let mut wanted = BTreeMap::new();
    let mut deletions = Vec::new();
    if batch.cause == SpanCause::HoursDue {
        let number = repair.catalog.number(&kind.name, &batch.attribute);
        let span_of =
            |key: &DeviceKey| Some(((*key, number?), (&batch.attribute, batch.devices[key].span.start..repair.now)));
        wanted.extend(done.iter().filter_map(span_of));
    } else {
        for (series, extent) in extents.iter().filter(|(_, it)| kind.summary(&it.attribute) != Summary::State) {
            let span = &batch.devices[&series.0].span;
            let withdrawn = withdrawn(extent, span, batch.cause);
            deletions.extend(withdrawn.iter().map(|span| SeriesSpan::new(*series, span)));
            // Every deleted hour is read again, since those beside the span may still have values.
            let borders = withdrawn.into_iter().flat_map(|wider| [wider.start, span.start, span.end, wider.end]);
            let borders = borders.filter(|time| (repair.now - AGE_MAX..repair.now + CLOCK_MARGIN).contains(time));
            let times =
                borders.map(|time| time..time).chain(extent.times.clone()).reduce(|one, other| hull(&one, &other));
            let changed = times.map(|times| changed(&times, extent, span, kind.is_counter(&extent.attribute)));
            wanted.extend(changed.map(|changed| (*series, (&extent.attribute, changed))));
        }
    }
    if !deletions.is_empty() {
        repair.transaction.execute(DELETE, &[&json(&deletions)]).await?;
    }
    let Some(span) = wanted.values().map(|(_, span)| span.clone()).reduce(|one, other| hull(&one, &other)) else {
        return Ok(0);
    };
    let begin = span.start.clamp(repair.now - AGE_MAX, repair.now - TICK);
    let reaches_now = span.end >= repair.now;
    let span = begin..span.end.clamp(begin + TICK, repair.now);
    let attributes = Vec::from_iter(BTreeSet::from_iter(wanted.values().map(|(name, _)| (*name).clone())));
    let devices = BTreeSet::from_iter(wanted.keys().map(|(key, _)| *key));
    let histories = |period: HistoryPeriod, span: &Range<Timestamp>| {
        let request =
            ReadHistoryRequest { attributes: attributes.clone(), period: period.into(), ..Default::default() };
        repair.histories(batch, devices.iter().copied(), span, request)
    };
    let open = wanted
        .keys()
        .map(|&(device, attribute)| ((device, attribute), OpenHours { device, attribute, ..OpenHours::default() }));
    let mut pass = HoursPass { repair, batch, kind, open: open.collect(), days_until: None };
    let row_count = Box::pin(pass.copy_hours(histories(HistoryPeriod::Hour, &span))).await?;
    if let Some(until) = pass.days_until.filter(|until| *until > span.start) {
        Box::pin(pass.copy_days(histories(HistoryPeriod::Day, &(span.start..until.min(span.end))))).await?;
    }
    if reaches_now {
        let read_from = wanted.values().map(|(_, span)| span.start).min();
        repair.transaction.execute(SETTLE, &[&json(&Vec::from_iter(pass.open.values())), &read_from]).await?;
    }
    Ok(row_count)
}

/// The times whose hours may have lost all their values through a change of `span`.
fn withdrawn(extent: &SeriesExtent, span: &Range<Timestamp>, cause: SpanCause) -> Option<Range<Timestamp>> {
    let Range { start, end } = match cause {
        SpanCause::Added | SpanCause::HoursDue => return None,
        SpanCause::Replaced => span.clone(),
        SpanCause::Withdrawn => {
            extent.before.unwrap_or(span.start)..extent.after.unwrap_or(span.end + extent.stale_after)
        }
    };
    // History may have only a part of the hour in which it becomes complete.
    Some(start.max(extent.complete_from + SignedDuration::from_hours(1))..end).filter(|span| !span.is_empty())
}

/// The times whose hours a change of `span` may have altered, if it has concerned the values at `times`.
fn changed(
    times: &Range<Timestamp>,
    extent: &SeriesExtent,
    span: &Range<Timestamp>,
    is_counter: bool,
) -> Range<Timestamp> {
    let (before, after) = match extent.after {
        _ if is_counter => (COUNTER_BEFORE, COUNTER_AFTER),
        Some(_) => (TICK, TICK),
        None => (TICK, NEIGHBOUR_MAX),
    };
    times.start - before..times.end.max(span.end) + after
}

impl SeriesSpan {
    fn new((key, number): SeriesKey, span: &Range<Timestamp>) -> Self {
        Self { key, number, first: span.start, after: span.end, amount: None, marks: None }
    }
}

impl HoursPass<'_> {
    async fn copy_hours(&mut self, mut histories: DeviceHistories<'_>) -> anyhow::Result<usize> {
        let transaction = self.repair.transaction;
        let mut runs = self.read_chunk(&mut histories).await?;
        let mut row_count = 0;
        while !runs.is_empty() {
            row_count += runs.iter().map(Vec::len).sum::<usize>();
            let write = Box::pin(rows::merge_runs(transaction, &runs));
            (runs, ()) = futures::try_join!(Box::pin(self.read_chunk(&mut histories)), write)?;
        }
        Ok(row_count)
    }

    /// Returns no rows at the end.
    async fn read_chunk(&mut self, histories: &mut DeviceHistories<'_>) -> anyhow::Result<Vec<Vec<PeriodRow>>> {
        let mut runs = Vec::new();
        let mut row_count = 0;
        while row_count < CHUNK_ROWS
            && let Some((id, histories)) = histories.next().await?
        {
            for (attribute, history) in histories {
                let Some(series) = self.wanted(&id, &attribute) else { continue };
                let run = self.rows_of(series, &attribute, &history);
                self.note_open_hours(series, &attribute, &history);
                row_count += run.len();
                runs.extend((!run.is_empty()).then_some(run));
            }
        }
        Ok(runs)
    }

    /// The views have no means by day.
    async fn copy_days(&self, mut histories: DeviceHistories<'_>) -> anyhow::Result<()> {
        while let Some((id, histories)) = histories.next().await? {
            for (attribute, history) in histories {
                let Some(series) = self.wanted(&id, &attribute) else { continue };
                let Some(until) = history.sums_until_time.map(|until| time::system_time(time::from_message(until)))
                else {
                    continue;
                };
                let mut rows = self.rows_of(series, &attribute, &history);
                rows.retain(|row| row.amount.is_some() && row.time <= until);
                let mut days = Vec::new();
                rows::add_partitions(self.repair.transaction, rows.iter()).await?;
                for PeriodRow { time, end_time, amount, marks, .. } in rows {
                    days.push(SeriesSpan {
                        amount,
                        marks,
                        ..SeriesSpan::new(series, &(time.try_into()?..end_time.try_into()?))
                    });
                }
                self.repair.transaction.execute(ADD_DAYS, &[&json(&days)]).await?;
            }
        }
        Ok(())
    }

    fn wanted(&self, id: &str, attribute: &str) -> Option<SeriesKey> {
        let series = (device_key(id)?, self.repair.catalog.number(&self.kind.name, attribute)?);
        self.open.contains_key(&series).then_some(series)
    }

    fn rows_of(&self, series: SeriesKey, attribute: &str, history: &TwinHistory) -> Vec<PeriodRow> {
        let device = &self.batch.devices[&series.0];
        let about_people = device.about_people || self.kind.attributes[attribute].about_people;
        let summary = self.kind.summary(attribute);
        let row_of = |point: &HistoryPoint| {
            let [begin, end] = [point.begin_time?, point.end_time?].map(time::from_message);
            if about_people && begin < self.repair.kept_from || device.leave_time.is_some_and(|left| begin > left) {
                return None;
            }
            Some(PeriodRow {
                series,
                time: time::system_time(begin),
                end_time: time::system_time(end),
                amount: point.increase,
                statistics: summary.statistics([point.mean, point.minimum, point.maximum]),
                reading_count: point.count.try_into().unwrap_or(i32::MAX),
                marks: (!point.marks.is_empty()).then(|| point.marks.join(" ")),
            })
        };
        history.points.iter().filter_map(row_of).collect()
    }

    fn note_open_hours(&mut self, series: SeriesKey, attribute: &str, history: &TwinHistory) {
        let begin_of = |point: &HistoryPoint| point.begin_time.map(time::from_message);
        if [Summary::Counter, Summary::Amount].contains(&self.kind.summary(attribute)) {
            self.days_until = self.days_until.max(history.sums_until_time.map(time::from_message));
        }
        let Some((open, last)) = self.open.get_mut(&series).zip(history.points.last()) else { return };
        open.open_from = begin_of(last);
        open.due_time =
            last.end_time.map(|end| time::from_message(end) + END_MARGIN).filter(|due| *due > self.repair.now);
        open.rest_from = if self.kind.is_counter(attribute) {
            history.points.iter().rfind(|point| point.increase > Some(0.0)).and_then(begin_of).or(open.rest_from)
        } else {
            open.open_from
        };
    }
}
