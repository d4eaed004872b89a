//! Deletes erased values, whether or not Kvarter still has their period.

use jiff::Timestamp;
use serde::Serialize;
use tokio_postgres::Transaction;

use super::pending::{self, ALL_TIME, PendingSpan, SpanCause};
use super::rows::{DeviceKey, json};
use crate::selection::PublishedKind;

/// This also deletes each period that overlaps the span. None is longer than 25 hours.
const DELETE: &str = "
    WITH erased AS (
        SELECT device AS key, number, begin_time AS first, end_time AS after
        FROM jsonb_to_recordset($1::text::jsonb) AS span (device bigint, kind text, attribute text, begin_time timestamptz, end_time timestamptz)
        JOIN attribute ON attribute.kind = span.kind AND (name = span.attribute OR span.attribute IS NULL)),
    readings AS (DELETE FROM reading USING erased WHERE device = key AND attribute = number AND time >= first AND time < after),
    periods AS (
        DELETE FROM period USING erased
        WHERE device = key AND attribute = number AND time > first - interval '25 hours' AND time < after AND end_time > first)
    UPDATE series SET (time, value, text, quality) = (NULL, NULL, NULL, NULL) FROM erased
    WHERE device = key AND attribute = number AND time >= first AND time < after";

#[derive(Debug, PartialEq, Serialize)]
pub(super) struct ErasedValues {
    device: DeviceKey,
    kind: String,
    /// `None`: all attributes. It need not be published any more.
    attribute: Option<String>,
    begin_time: Timestamp,
    end_time: Timestamp,
}

impl ErasedValues {
    pub(super) fn new(device: DeviceKey, kind: &str, attribute: Option<&str>, [begin, end]: [Timestamp; 2]) -> Self {
        let [begin_time, end_time] = [begin, end].map(|time| time.clamp(ALL_TIME.start, ALL_TIME.end));
        Self { device, kind: kind.to_owned(), attribute: attribute.map(str::to_owned), begin_time, end_time }
    }
}

/// The caller must have the spans read again, for what remains of the hours at their borders.
pub(super) async fn apply(transaction: &Transaction<'_>, erasures: &[ErasedValues]) -> anyhow::Result<()> {
    if !erasures.is_empty() {
        transaction.execute(DELETE, &[&json(&erasures)]).await?;
    }
    Ok(())
}

/// Applies those of the `erasures` that history names for the first time. Their facts may have been lost in a gap.
pub(super) async fn apply_new(
    transaction: &Transaction<'_>,
    kind: &PublishedKind,
    erasures: &[ErasedValues],
) -> anyhow::Result<()> {
    if erasures.is_empty() {
        return Ok(());
    }
    let insert = "INSERT INTO erasure SELECT * FROM jsonb_populate_recordset(NULL::erasure, $1::text::jsonb)
        ON CONFLICT DO NOTHING RETURNING device, begin_time, end_time";
    let mut new = Vec::new();
    let mut spans = Vec::new();
    for row in transaction.query(insert, &[&json(&erasures)]).await? {
        let (device, begin, end) = (row.get("device"), row.get("begin_time"), row.get("end_time"));
        new.push(ErasedValues::new(device, &kind.name, None, [begin, end]));
        spans.extend(PendingSpan::of_all(device, kind, &(begin..end), SpanCause::Withdrawn));
    }
    apply(transaction, &new).await?;
    pending::add(transaction, &spans).await
}
