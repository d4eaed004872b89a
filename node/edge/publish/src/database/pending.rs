//! The queue of spans that have yet to be read from history. It is a table, so it outlasts the publisher.

use std::collections::BTreeMap;
use std::ops::Range;

use jiff::Timestamp;
use kvarter_api::v1::Import;
use kvarter_conventions::time::{DAY_S, EARLIEST_S, HOUR_S};
use kvarter_kit::time;
use serde::Serialize;
use tokio_postgres::{Row, Transaction};

use super::rows::{DeviceKey, json};
use crate::history::hull;
use crate::missed::{COUNTER_LOOKBACK, LOOKBACK, is_changed_since};
use crate::selection::{PublishedKind, PublishedKinds};

/// All times at which there can be readings, up to the year 9000.
pub(super) const ALL_TIME: Range<Timestamp> =
    Timestamp::constant(EARLIEST_S, 0)..Timestamp::constant(221_845_392_000, 0);
/// In place of an attribute's name: all attributes that are not computed.
pub(super) const ALL_MEASURED: &str = "";

/// Why a span is read. That decides which of its rows may be deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum SpanCause {
    /// History may have further or other values. No row is deleted.
    Added,
    /// Values were replaced. Rows that history lacks are deleted, for the times at which it is complete.
    Replaced,
    /// Values were undone or erased. The rows of undone imports and the results of formulas are deleted at any time.
    Withdrawn,
    /// New readings have arrived, or an hour has ended. Such a span is never in the queue.
    HoursDue,
}

#[derive(Debug, PartialEq, Serialize)]
pub(super) struct PendingSpan {
    pub(super) device: DeviceKey,
    pub(super) attribute: String,
    pub(super) begin_time: Timestamp,
    pub(super) end_time: Timestamp,
    pub(super) cause: SpanCause,
    /// Loads wait for all other spans.
    pub(super) is_load: bool,
}

/// A span of all devices of a kind.
#[derive(Debug, PartialEq, Serialize)]
pub(super) struct KindSpan<'a> {
    kind: &'a str,
    attribute: &'a str,
    begin_time: Timestamp,
    end_time: Timestamp,
    cause: SpanCause,
}

/// Spans that are read in one call.
pub(super) struct SpanBatch {
    pub(super) kind: String,
    pub(super) attribute: String,
    pub(super) cause: SpanCause,
    pub(super) devices: BTreeMap<DeviceKey, DeviceSpan>,
}

pub(super) struct DeviceSpan {
    /// The rows of the queue that it stands for.
    pub(super) ids: Vec<i64>,
    pub(super) name: String,
    pub(super) span: Range<Timestamp>,
    /// No later value may be stored.
    pub(super) leave_time: Option<Timestamp>,
    pub(super) about_people: bool,
    pub(super) attempts: i32,
}

impl PendingSpan {
    pub(super) fn new(device: DeviceKey, attribute: &str, span: &Range<Timestamp>, cause: SpanCause) -> Self {
        let (begin_time, end_time) = (span.start.max(ALL_TIME.start), span.end.min(ALL_TIME.end));
        Self { device, attribute: attribute.to_owned(), begin_time, end_time, cause, is_load: false }
    }

    /// The spans that cover `span` of all attributes of a device.
    pub(super) fn of_all<'a>(
        device: DeviceKey,
        kind: &'a PublishedKind,
        span: &'a Range<Timestamp>,
        cause: SpanCause,
    ) -> impl Iterator<Item = Self> {
        let attributes = std::iter::once(ALL_MEASURED).chain(computed(kind));
        attributes.map(move |attribute| Self::new(device, attribute, span, cause))
    }
}

impl<'a> KindSpan<'a> {
    pub(super) fn whole_past(kind: &'a str, attribute: &'a str) -> Self {
        Self::new(kind, attribute, ALL_TIME, SpanCause::Added)
    }

    fn new(kind: &'a str, attribute: &'a str, span: Range<Timestamp>, cause: SpanCause) -> Self {
        Self { kind, attribute, begin_time: span.start, end_time: span.end, cause }
    }

    /// What may have changed in a gap that began at `gap`. After a restore, the database may have the only copy of a
    /// value that Kvarter lacks, so nothing is deleted.
    pub(super) fn of_gap(kinds: &'a PublishedKinds, imports: &[Import], gap: Timestamp, is_restore: bool) -> Vec<Self> {
        let replaced = if is_restore { SpanCause::Added } else { SpanCause::Replaced };
        let mut of_files = BTreeMap::<(&str, SpanCause), Range<Timestamp>>::new();
        for import in imports.iter().filter(|import| is_changed_since(import, gap)) {
            let Some((first, last)) = import.first_time.zip(import.last_time) else { continue };
            let span = time::from_message(first)..time::from_message(last) + crate::revision::TICK;
            let cause = if import.undo_time.is_some() { replaced } else { SpanCause::Added };
            for attribute in &import.attributes {
                let known = of_files.entry((attribute, cause)).or_insert_with(|| span.clone());
                *known = hull(known, &span);
            }
        }
        let mut spans = Vec::new();
        for kind in kinds.values() {
            let since = |lookback| gap - lookback..ALL_TIME.end;
            spans.push(Self::new(&kind.name, ALL_MEASURED, since(LOOKBACK), SpanCause::Added));
            let counters = kind.attributes.keys().filter(|name| kind.is_counter(name));
            spans.extend(counters.map(|name| Self::new(&kind.name, name, since(COUNTER_LOOKBACK), SpanCause::Added)));
            spans.extend(computed(kind).map(|name| Self::new(&kind.name, name, ALL_TIME, replaced)));
            for ((attribute, cause), span) in &of_files {
                let name = kind.attributes.get_key_value(*attribute).map(|(name, _)| name);
                spans.extend(name.map(|name| Self::new(&kind.name, name, span.clone(), *cause)));
            }
        }
        spans
    }
}

fn computed(kind: &PublishedKind) -> impl Iterator<Item = &str> {
    kind.attributes.values().filter(|attribute| !attribute.formula.is_empty()).map(|attribute| attribute.name.as_str())
}

pub(super) async fn add(transaction: &Transaction<'_>, spans: &[PendingSpan]) -> anyhow::Result<()> {
    let insert = "INSERT INTO pending (device, attribute, begin_time, end_time, cause, is_load)
        SELECT device, attribute, begin_time, end_time, cause, is_load
        FROM jsonb_populate_recordset(NULL::pending, $1::text::jsonb) WHERE begin_time < end_time ORDER BY attribute";
    if !spans.is_empty() {
        transaction.execute(insert, &[&json(&spans)]).await?;
    }
    Ok(())
}

pub(super) async fn add_for_kinds(transaction: &Transaction<'_>, spans: &[KindSpan<'_>]) -> anyhow::Result<()> {
    let insert = "INSERT INTO pending (device, attribute, begin_time, end_time, cause, is_load)
        SELECT key, attribute, begin_time, end_time, cause, true
        FROM jsonb_to_recordset($1::text::jsonb) AS span (kind text, attribute text, begin_time timestamptz, end_time timestamptz, cause text)
        JOIN device USING (kind) ORDER BY kind, attribute, cause, begin_time, name";
    transaction.execute(insert, &[&json(&spans)]).await?;
    Ok(())
}

/// Has the series withdrawn that still have rows of the imports which were undone since `gap`.
pub(super) async fn add_undone(
    transaction: &Transaction<'_>,
    imports: &[Import],
    gap: Timestamp,
) -> anyhow::Result<()> {
    let insert = "INSERT INTO pending (device, attribute, begin_time, end_time, cause, is_load)
        SELECT device, name, min(time) - interval '1 hour', max(time) + interval '1 microsecond', 'withdrawn', false
        FROM reading JOIN attribute ON number = reading.attribute
        WHERE import_id = $1 AND time BETWEEN $2 AND $3 GROUP BY device, name";
    for import in imports.iter().filter(|import| import.undo_time.is_some() && is_changed_since(import, gap)) {
        let [first, last] = [import.first_time, import.last_time].map(|time| time.map(time::from_message));
        transaction.execute(insert, &[&import.id, &first, &last]).await?;
    }
    Ok(())
}

/// The first `count` spans that are due, which stay in the queue. Those of unknown devices are dropped, since the whole
/// history of a device is loaded when it is stored.
pub(super) async fn first(transaction: &Transaction<'_>, count: usize) -> anyhow::Result<Vec<SpanBatch>> {
    let query = "WITH due AS (SELECT * FROM pending WHERE due_time <= now() ORDER BY is_load, id LIMIT $1),
        unknown AS (DELETE FROM pending USING due WHERE (pending.is_load, pending.id) = (due.is_load, due.id)
            AND NOT EXISTS (SELECT FROM device WHERE key = due.device))
        SELECT due.*, name, kind, leave_time, about_people FROM due JOIN device ON key = due.device ORDER BY is_load, id";
    Ok(in_batches(&transaction.query(query, &[&i64::try_from(count)?]).await?))
}

/// Joins the spans that begin and end at about the same times. The batches are in the order of their first `rows`.
pub(super) fn in_batches(rows: &[Row]) -> Vec<SpanBatch> {
    let mut batches: Vec<SpanBatch> = Vec::new();
    let mut indexes = BTreeMap::new();
    for row in rows {
        let (kind, attribute): (&str, &str) = (row.get("kind"), row.get("attribute"));
        let cause = match row.get("cause") {
            "replaced" => SpanCause::Replaced,
            "withdrawn" => SpanCause::Withdrawn,
            "hours_due" => SpanCause::HoursDue,
            _ => SpanCause::Added,
        };
        let span: Range<Timestamp> = row.get("begin_time")..row.get("end_time");
        let resolution_s = if cause == SpanCause::HoursDue { HOUR_S } else { DAY_S };
        let borders = [span.start, span.end].map(|time| time.as_second() / resolution_s);
        let index = *indexes.entry((kind, attribute, cause, borders)).or_insert_with(|| {
            let (kind, attribute) = (kind.to_owned(), attribute.to_owned());
            batches.push(SpanBatch { kind, attribute, cause, devices: BTreeMap::new() });
            batches.len() - 1
        });
        let device = batches[index].devices.entry(row.get("device")).or_insert_with(|| DeviceSpan {
            ids: Vec::new(),
            name: row.get("name"),
            span: span.clone(),
            leave_time: row.get("leave_time"),
            about_people: row.get("about_people"),
            attempts: row.get("attempts"),
        });
        device.ids.extend(row.get::<_, Option<i64>>("id"));
        device.span = hull(&device.span, &span);
    }
    batches
}

pub(super) async fn remove(transaction: &Transaction<'_>, ids: &[i64]) -> anyhow::Result<()> {
    transaction.execute("DELETE FROM pending WHERE is_load IN (false, true) AND id = ANY ($1)", &[&ids]).await?;
    Ok(())
}

/// The delay doubles with each attempt, from ten seconds to three hours.
pub(super) async fn postpone(transaction: &Transaction<'_>, ids: &[i64]) -> anyhow::Result<()> {
    let update =
        "UPDATE pending SET attempts = attempts + 1, due_time = now() + interval '10 s' * 2 ^ least(attempts, 10)
        WHERE is_load IN (false, true) AND id = ANY ($1)";
    transaction.execute(update, &[&ids]).await?;
    Ok(())
}
