//! Reads a batch of spans from history, and writes their readings. `hours.rs` then does the same for their hours.
//!
//! The database may keep more than Kvarter does. So a row that history lacks is deleted only if something has replaced or
//! withdrawn it: see [`SpanCause`].

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{Attribute, HistoryPoint, ReadHistoryRequest, TwinHistory};
use kvarter_api::{Client, DeviceName};
use kvarter_kit::{log, quality, time};
use serde::Serialize;
use tokio::time::Instant;
use tokio_postgres::Transaction;

use super::catalog::StoredCatalog;
use super::erasure::{self, ErasedValues};
use super::hours;
use super::pending::{ALL_MEASURED, ALL_TIME, DeviceSpan, SpanBatch, SpanCause};
use super::rows::{self, DeviceKey, ReadingRow, SeriesKey, device_id, device_key, json};
use crate::device_histories::DeviceHistories;
use crate::history::hull;
use crate::revision::TICK;
use crate::selection::PublishedKind;
use crate::source::CLOCK_MARGIN;

/// So many rows are written while the next ones are read.
pub(super) const CHUNK_ROWS: usize = 50_000;

/// Where history is not complete, only the rows of the undone imports in `$2` go, with the hours next to them.
const DELETE: &str = "
    WITH span AS (
        SELECT * FROM jsonb_to_recordset($1::text::jsonb)
            AS span (key bigint, number smallint, begin_time timestamptz, end_time timestamptz, complete_from timestamptz)),
    older AS (
        SELECT key, number, import_id, lag(time, 1, begin_time) OVER series AS first, lead(time, 1, end_time) OVER series AS after
        FROM span JOIN reading ON device = key AND attribute = number AND time >= begin_time AND time < least(end_time, complete_from)
        WHERE cardinality($2::text[]) > 0 WINDOW series AS (PARTITION BY key, number ORDER BY time)),
    hours AS (
        DELETE FROM period USING older WHERE import_id = ANY ($2)
            AND device = key AND attribute = number AND time > first - interval '25 hours' AND time < after AND end_time > first)
    DELETE FROM reading USING span
    WHERE device = key AND attribute = number AND time >= begin_time AND time < end_time
        AND (time >= complete_from OR import_id = ANY ($2))";

/// What the batches of one turn are read and written with.
#[derive(Clone, Copy)]
pub(super) struct Repair<'a> {
    pub(super) transaction: &'a Transaction<'a>,
    pub(super) client: &'a Client,
    pub(super) catalog: &'a StoredCatalog,
    pub(super) undone_imports: &'a [String],
    /// Older readings, and older hours about people, are left out.
    pub(super) kept_from: Timestamp,
    pub(super) now: Timestamp,
}

#[derive(Default)]
pub(super) struct Repaired {
    /// The devices whose spans have been read, or may no longer be.
    pub(super) done: BTreeSet<DeviceKey>,
    /// Those of them whose answer may have been incomplete.
    pub(super) doubted: BTreeSet<DeviceKey>,
    pub(super) row_count: usize,
}

/// What the readings of a series say about the hours that have to be read.
pub(super) struct SeriesExtent {
    pub(super) attribute: String,
    /// The times of the readings, intervals and summaries in the answer.
    pub(super) times: Option<Range<Timestamp>>,
    /// The nearest readings before and after the span.
    pub(super) before: Option<Timestamp>,
    pub(super) after: Option<Timestamp>,
    /// From this time on, a row that history lacks no longer counts.
    pub(super) complete_from: Timestamp,
    /// How long a value holds.
    pub(super) stale_after: SignedDuration,
}

/// Rows of a series that may be deleted: those from `complete_from` on, and those of undone imports.
#[derive(Serialize)]
struct Deletion {
    key: DeviceKey,
    number: i16,
    begin_time: Timestamp,
    end_time: Timestamp,
    complete_from: Timestamp,
}

/// Rows that are written together, in the order of these fields.
#[derive(Default)]
struct Chunk {
    erasures: Vec<ErasedValues>,
    deletions: Vec<Deletion>,
    runs: Vec<Vec<ReadingRow>>,
    row_count: usize,
}

struct ReadingsPass<'a> {
    repair: Repair<'a>,
    batch: &'a SpanBatch,
    histories: DeviceHistories<'a>,
    deadline: Instant,
    extents: BTreeMap<SeriesKey, SeriesExtent>,
    repaired: Repaired,
}

impl Repair<'_> {
    /// Reads at least one device of `batch`, and further ones until `deadline`.
    pub(super) async fn run(self, batch: &SpanBatch, deadline: Instant) -> anyhow::Result<Repaired> {
        let kind = self.catalog.kinds.get(&batch.kind);
        let is_meant =
            |it: &&Attribute| it.name == batch.attribute || batch.attribute == ALL_MEASURED && it.formula.is_empty();
        let attributes = Vec::from_iter(kind.iter().flat_map(|kind| kind.attributes.values()).filter(is_meant));
        let all = || Repaired { done: batch.devices.keys().copied().collect(), ..Repaired::default() };
        let Some(kind) = kind.filter(|_| !attributes.is_empty()) else { return Ok(all()) };
        // The feed has all new readings, but not all results of a formula.
        let (extents, mut repaired) = if batch.cause == SpanCause::HoursDue && attributes[0].formula.is_empty() {
            (BTreeMap::new(), all())
        } else {
            Box::pin(self.copy_readings(batch, kind, &attributes, deadline)).await?
        };
        repaired.row_count += Box::pin(hours::copy(self, batch, kind, &extents, &repaired.done)).await?;
        Ok(repaired)
    }

    /// The histories of `devices`, which must be among those of `batch`.
    pub(super) fn histories(
        &self,
        batch: &SpanBatch,
        devices: impl Iterator<Item = DeviceKey>,
        span: &Range<Timestamp>,
        request: ReadHistoryRequest,
    ) -> DeviceHistories<'_> {
        let [begin_time, end_time] = [span.start, span.end].map(|time| Some(time::to_message(time)));
        let names = devices.map(|key| (device_id(key), DeviceName::in_full(&batch.devices[&key].name)));
        DeviceHistories::new(self.client, ReadHistoryRequest { begin_time, end_time, ..request }, names.collect())
    }

    async fn copy_readings(
        self,
        batch: &SpanBatch,
        kind: &PublishedKind,
        attributes: &[&Attribute],
        deadline: Instant,
    ) -> anyhow::Result<(BTreeMap<SeriesKey, SeriesExtent>, Repaired)> {
        let span = batch.devices.values().map(|device| device.span.clone()).reduce(|one, other| hull(&one, &other));
        let span = span.expect("no batch is empty");
        let span = span.start..span.end.min(self.now + CLOCK_MARGIN).max(span.start + TICK);
        let request = ReadHistoryRequest {
            attributes: attributes.iter().map(|attribute| attribute.name.clone()).collect(),
            with_neighbours: batch.cause != SpanCause::HoursDue,
            ..ReadHistoryRequest::default()
        };
        let histories = self.histories(batch, batch.devices.keys().copied(), &span, request);
        let mut pass = ReadingsPass {
            repair: self,
            batch,
            histories,
            deadline,
            extents: BTreeMap::new(),
            repaired: Repaired::default(),
        };
        let (mut chunk, mut has_more) = pass.read_chunk(kind).await?;
        while has_more {
            let (next, ()) =
                futures::try_join!(Box::pin(pass.read_chunk(kind)), Box::pin(self.write(kind, batch, &chunk)))?;
            (chunk, has_more) = next;
        }
        if batch.cause == SpanCause::Withdrawn {
            // An erasure also takes the intervals of use that reach beyond its span.
            for (series, extent) in &pass.extents {
                let span = &batch.devices[&series.0].span;
                let beyond =
                    [extent.before.map(|before| before + TICK..span.start), extent.after.map(|after| span.end..after)];
                chunk
                    .deletions
                    .extend(beyond.iter().flatten().map(|span| Deletion::new(*series, span, extent.complete_from)));
            }
        }
        self.write(kind, batch, &chunk).await?;
        Ok((pass.extents, pass.repaired))
    }

    async fn write(self, kind: &PublishedKind, batch: &SpanBatch, chunk: &Chunk) -> anyhow::Result<()> {
        erasure::apply_new(self.transaction, kind, &chunk.erasures).await?;
        if !chunk.deletions.is_empty() {
            let undone = if batch.cause == SpanCause::Withdrawn { self.undone_imports } else { &[] };
            self.transaction.execute(DELETE, &[&json(&chunk.deletions), &undone]).await?;
        }
        rows::merge_runs(self.transaction, &chunk.runs).await
    }
}

impl Deletion {
    fn new((key, number): SeriesKey, span: &Range<Timestamp>, complete_from: Timestamp) -> Self {
        Self { key, number, begin_time: span.start, end_time: span.end, complete_from }
    }
}

impl ReadingsPass<'_> {
    /// Returns the next rows, and whether further ones follow.
    async fn read_chunk(&mut self, kind: &PublishedKind) -> anyhow::Result<(Chunk, bool)> {
        let mut chunk = Chunk::default();
        while chunk.row_count < CHUNK_ROWS {
            let Some((id, histories)) = self.histories.next().await? else {
                self.repaired.done.extend(self.batch.devices.keys());
                return Ok((chunk, false));
            };
            let Some(key) = device_key(&id) else { continue };
            let done = &mut self.repaired.done;
            if !done.is_empty() && !done.contains(&key) && Instant::now() >= self.deadline {
                return Ok((chunk, false));
            }
            done.insert(key);
            for (attribute, history) in histories {
                if let Some(number) = self.repair.catalog.number(&kind.name, &attribute) {
                    self.add(&mut chunk, (key, number), &kind.attributes[&attribute], &history);
                }
            }
        }
        Ok((chunk, true))
    }

    fn add(&mut self, chunk: &mut Chunk, series: SeriesKey, attribute: &Attribute, history: &TwinHistory) {
        let DeviceSpan { span, leave_time, .. } = &self.batch.devices[&series.0];
        if let Some(warning) = history.warnings.first() {
            if self.repaired.doubted.is_empty() {
                log(format_args!("warning: the history of a {} may be incomplete: {warning}", self.batch.kind));
            }
            self.repaired.doubted.insert(series.0);
        }
        let extent = self.extents.entry(series).or_insert_with(|| {
            let erased = history.erased_spans.iter().filter_map(|span| Some([span.begin_time?, span.end_time?]));
            let erased =
                erased.map(|span| ErasedValues::new(series.0, &self.batch.kind, None, span.map(time::from_message)));
            chunk.erasures.extend(erased);
            let mut extent = SeriesExtent::new(attribute, history);
            // Results have no import by which an undo could find them.
            if self.batch.cause == SpanCause::Withdrawn && !attribute.formula.is_empty() {
                extent.complete_from = ALL_TIME.start;
            }
            if matches!(self.batch.cause, SpanCause::Withdrawn | SpanCause::Replaced) {
                chunk.deletions.push(Deletion::new(series, span, extent.complete_from));
            }
            extent
        });
        extent.add(history, span);
        let is_kept = |time: Timestamp| time >= self.repair.kept_from && leave_time.is_none_or(|left| time <= left);
        let row_of = |point: &HistoryPoint| {
            let time = Some(time::from_message(point.time?)).filter(|time| is_kept(*time))?;
            let mut row = ReadingRow::new(series, time, point.value.as_ref()?, quality::of_point(point));
            row.import_id = (!point.import_id.is_empty()).then(|| point.import_id.clone());
            Some(row)
        };
        let mut run = Vec::from_iter(history.points.iter().filter_map(row_of));
        run.dedup_by_key(|row| row.time);
        chunk.row_count += run.len();
        self.repaired.row_count += run.len();
        chunk.runs.extend((!run.is_empty()).then_some(run));
    }
}

impl SeriesExtent {
    /// `first` is the first part of the answer, which says what history has lost.
    fn new(attribute: &Attribute, first: &TwinHistory) -> Self {
        let expired = first.expired_until_time.map_or(ALL_TIME.start, |until| time::from_message(until) + TICK);
        Self {
            attribute: attribute.name.clone(),
            times: None,
            before: None,
            after: None,
            complete_from: if first.warnings.is_empty() { expired } else { ALL_TIME.end },
            stale_after: SignedDuration::from_secs(first.stale_after_s.unwrap_or(0).into()),
        }
    }

    fn add(&mut self, history: &TwinHistory, span: &Range<Timestamp>) {
        let times = || history.points.iter().filter_map(|point| point.time).map(time::from_message);
        self.before = times().take_while(|time| *time < span.start).last().or(self.before);
        self.after = self.after.or_else(|| times().rev().take_while(|time| *time >= span.end).last());
        let ends = [history.points.first(), history.points.last()].into_iter().flatten();
        let of_points = ends.flat_map(|point| [point.time, point.stated_use.and_then(|stated| stated.begin_time)]);
        let of_summaries = history.summarised_spans.iter().flat_map(|span| [span.first_time, span.last_time]);
        for time in of_points.chain(of_summaries).flatten().map(time::from_message) {
            self.times = Some(hull(self.times.as_ref().unwrap_or(&(time..time)), &(time..time)));
        }
    }
}
