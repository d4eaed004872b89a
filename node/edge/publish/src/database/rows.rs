//! Writes many readings, periods and current values at once, and encodes the parameters of other statements.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::pin::pin;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use jiff::Timestamp;
use kvarter_api::v1::{Quality, Value, value};
use kvarter_conventions::DeviceId;
use kvarter_conventions::time::DAY;
use kvarter_kit::time::system_time;
use serde::Serialize;
use tokio_postgres::Transaction;
use tokio_postgres::binary_copy::BinaryCopyInWriter;
use tokio_postgres::types::{ToSql, Type};

/// The bits of a device's id, as the tables have them.
pub(super) type DeviceKey = i64;
/// A device, and the database's number for one of its attributes.
pub(super) type SeriesKey = (DeviceKey, i16);

type Cell<'a> = &'a (dyn ToSql + Sync);

/// A row of a table with the columns `device`, `attribute` and `time`. The client encodes a `SystemTime` faster than a
/// `Timestamp`.
pub(super) trait SeriesRow {
    /// The table `new_TABLE` has the same columns.
    const TABLE: &str;
    const COLUMNS: &[(&str, Type)];
    /// What inserting the rows of `new_TABLE` does if `old` has their key.
    const ON_CONFLICT: &str;

    fn key(&self) -> (SeriesKey, SystemTime);
    fn cells(&self) -> impl AsRef<[Cell<'_>]>;
}

#[derive(Clone)]
pub(super) struct ReadingRow {
    pub(super) series: SeriesKey,
    pub(super) time: SystemTime,
    value: Option<f64>,
    text: Option<String>,
    quality: &'static str,
    /// The feed does not name it, so only rows from history have one.
    pub(super) import_id: Option<String>,
}

/// A reading that has become the current value.
pub(super) struct CurrentRow {
    pub(super) reading: ReadingRow,
    /// A time in the first hour that this value and those before it in the same transaction have changed.
    pub(super) open_from: SystemTime,
}

pub(super) struct PeriodRow {
    pub(super) series: SeriesKey,
    pub(super) time: SystemTime,
    pub(super) end_time: SystemTime,
    pub(super) amount: Option<f64>,
    /// The mean, the minimum and the maximum.
    pub(super) statistics: [Option<f64>; 3],
    pub(super) reading_count: i32,
    pub(super) marks: Option<String>,
}

/// `None` for the empty id of a record or a service.
pub(super) fn device_key(id: &str) -> Option<DeviceKey> {
    Some(DeviceId::to_message(Some(id.parse().ok()?)).cast_signed())
}

pub(super) fn device_id(key: DeviceKey) -> String {
    DeviceId::to_public(key.cast_unsigned())
}

/// Encodes `rows` for a parameter that is written `$1::text::jsonb`. PostgreSQL cannot store the character NUL.
pub(super) fn json(rows: &impl Serialize) -> String {
    let text = serde_json::to_string(rows).expect("its maps have texts as keys");
    if !text.contains(r"\u0000") {
        return text;
    }
    Vec::from_iter(text.split(r"\\").map(|part| part.replace(r"\u0000", r"\ufffd"))).join(r"\\")
}

/// A stale value is good, since the view of current values has its time.
pub(super) fn quality_name(quality: Quality) -> &'static str {
    let is_doubted = matches!(quality, Quality::Uncertain | Quality::OutOfRange);
    kvarter_kit::quality::name(if is_doubted { quality } else { Quality::Good })
}

impl ReadingRow {
    /// Booleans and positions become the texts that history has for them.
    pub(super) fn new(series: SeriesKey, time: Timestamp, value: &Value, quality: &'static str) -> Self {
        let text = match &value.kind {
            Some(value::Kind::Text(text)) => Some(Cow::from(text)),
            Some(value::Kind::Boolean(boolean)) => Some(boolean.to_string().into()),
            Some(value::Kind::Point(point)) => Some(format!("{:.6},{:.6}", point.latitude, point.longitude).into()),
            _ => None,
        };
        let text = text.map(|text| text.replace('\0', "\u{fffd}"));
        Self { series, time: system_time(time), value: value.number(), text, quality, import_id: None }
    }
}

impl CurrentRow {
    /// A reading at the end of an hour belongs to that hour's use.
    pub(super) fn new(reading: ReadingRow) -> Self {
        Self { open_from: reading.time - Duration::from_micros(1), reading }
    }
}

impl SeriesRow for ReadingRow {
    const TABLE: &str = "reading";
    const COLUMNS: &[(&str, Type)] = &[
        ("device", Type::INT8),
        ("attribute", Type::INT2),
        ("time", Type::TIMESTAMPTZ),
        ("value", Type::FLOAT8),
        ("text", Type::TEXT),
        ("quality", Type::TEXT),
        ("import_id", Type::TEXT),
    ];
    const ON_CONFLICT: &str = "(device, attribute, time) DO UPDATE
        SET (value, text, quality, import_id) = (excluded.value, excluded.text, excluded.quality, excluded.import_id)
        WHERE (old.value, old.text, old.quality, old.import_id)
            IS DISTINCT FROM (excluded.value, excluded.text, excluded.quality, coalesce(excluded.import_id, old.import_id))";

    fn key(&self) -> (SeriesKey, SystemTime) {
        (self.series, self.time)
    }

    fn cells(&self) -> impl AsRef<[Cell<'_>]> {
        let Self { series: (device, attribute), time, value, text, quality, import_id } = self;
        [device as Cell<'_>, attribute, time, value, text, quality, import_id]
    }
}

impl SeriesRow for CurrentRow {
    const TABLE: &str = "series";
    const COLUMNS: &[(&str, Type)] = &[
        ("device", Type::INT8),
        ("attribute", Type::INT2),
        ("time", Type::TIMESTAMPTZ),
        ("value", Type::FLOAT8),
        ("text", Type::TEXT),
        ("quality", Type::TEXT),
        ("open_from", Type::TIMESTAMPTZ),
        ("due_time", Type::TIMESTAMPTZ),
    ];
    const ON_CONFLICT: &str = "(device, attribute) DO UPDATE
        SET (time, value, text, quality) = (excluded.time, excluded.value, excluded.text, excluded.quality),
            open_from = least(old.open_from, excluded.open_from,
                CASE WHEN excluded.value IS DISTINCT FROM old.value THEN old.rest_from END),
            due_time = excluded.due_time
        WHERE (old.time, old.value, old.text, old.quality)
            IS DISTINCT FROM (excluded.time, excluded.value, excluded.text, excluded.quality)";

    fn key(&self) -> (SeriesKey, SystemTime) {
        self.reading.key()
    }

    fn cells(&self) -> impl AsRef<[Cell<'_>]> {
        let ReadingRow { series: (device, attribute), time, value, text, quality, .. } = &self.reading;
        [device as Cell<'_>, attribute, time, value, text, quality, &self.open_from, &UNIX_EPOCH]
    }
}

impl SeriesRow for PeriodRow {
    const TABLE: &str = "period";
    const COLUMNS: &[(&str, Type)] = &[
        ("device", Type::INT8),
        ("attribute", Type::INT2),
        ("time", Type::TIMESTAMPTZ),
        ("end_time", Type::TIMESTAMPTZ),
        ("amount", Type::FLOAT8),
        ("mean", Type::FLOAT8),
        ("minimum", Type::FLOAT8),
        ("maximum", Type::FLOAT8),
        ("reading_count", Type::INT4),
        ("marks", Type::TEXT),
    ];
    /// After an expiry or a restore, Kvarter may know less of an hour than it once did. Such an hour stays as it is.
    const ON_CONFLICT: &str = "(device, attribute, time) DO UPDATE
        SET (end_time, amount, mean, minimum, maximum, reading_count, marks) = (excluded.end_time, excluded.amount,
            excluded.mean, excluded.minimum, excluded.maximum, excluded.reading_count, excluded.marks)
        WHERE old IS DISTINCT FROM excluded AND (
            excluded.amount IS NOT NULL AND coalesce(excluded.marks, '') NOT LIKE '%missing%'
            OR excluded.reading_count >= old.reading_count AND (excluded.reading_count > 0 OR old.amount IS NULL))";

    fn key(&self) -> (SeriesKey, SystemTime) {
        (self.series, self.time)
    }

    fn cells(&self) -> impl AsRef<[Cell<'_>]> {
        let Self { series: (device, attribute), time, end_time, amount, statistics, reading_count, marks } = self;
        let [mean, minimum, maximum] = statistics;
        [device as Cell<'_>, attribute, time, end_time, amount, mean, minimum, maximum, reading_count, marks]
    }
}

/// Stores `rows`, which have distinct keys, in place of those with the same keys. Their partitions must exist.
pub(super) async fn merge<'a, Row: SeriesRow + 'a>(
    transaction: &Transaction<'_>,
    rows: impl Iterator<Item = &'a Row>,
) -> anyhow::Result<()> {
    let mut rows = rows.peekable();
    if rows.peek().is_none() {
        return Ok(());
    }
    let table = Row::TABLE;
    copy(transaction, &format!("new_{table}"), rows).await?;
    let insert = format!(
        "WITH new AS (DELETE FROM new_{table} RETURNING *) INSERT INTO {table} AS old SELECT * FROM new ON CONFLICT {}",
        Row::ON_CONFLICT
    );
    Ok(transaction.batch_execute(&insert).await?)
}

/// Like [`merge`], but several times as fast for times of which the table has no rows yet. Each of `runs` has some rows
/// of one series, in the order of time.
pub(super) async fn merge_runs<Row: SeriesRow>(transaction: &Transaction<'_>, runs: &[Vec<Row>]) -> anyhow::Result<()> {
    let runs = Vec::from_iter(runs.iter().filter(|run| !run.is_empty()));
    if runs.is_empty() {
        return Ok(());
    }
    add_partitions(transaction, runs.iter().copied().flatten()).await?;
    let ((devices, attributes), firsts): ((Vec<_>, Vec<_>), Vec<_>) = runs.iter().map(|run| run[0].key()).collect();
    let lasts = Vec::from_iter(runs.iter().map(|run| run[run.len() - 1].key().1));
    let query = format!(
        "SELECT EXISTS (SELECT FROM {} WHERE device = run.device AND attribute = run.attribute AND time BETWEEN first AND last)
        FROM unnest($1::bigint[], $2::smallint[], $3::timestamptz[], $4::timestamptz[])
            WITH ORDINALITY AS run (device, attribute, first, last) ORDER BY ordinality",
        Row::TABLE
    );
    let answers = transaction.query(&query, &[&devices, &attributes, &firsts, &lasts]).await?;
    let rows = |are_known: bool| {
        let chosen = runs.iter().zip(&answers).filter(move |(_, answer)| answer.get::<_, bool>(0) == are_known);
        chosen.flat_map(|(run, _)| run.iter())
    };
    copy(transaction, Row::TABLE, rows(false)).await?;
    merge(transaction, rows(true)).await
}

pub(super) async fn add_partitions<'a, Row: SeriesRow + 'a>(
    transaction: &Transaction<'_>,
    rows: impl Iterator<Item = &'a Row>,
) -> anyhow::Result<()> {
    let day_of = |row: &Row| row.key().1.duration_since(UNIX_EPOCH).map_or(0, |time| time.as_secs() / DAY.as_secs());
    let mut days = BTreeSet::new();
    let mut last = None;
    days.extend(rows.map(day_of).filter(|day| last.replace(*day) != Some(*day)));
    let times: Vec<SystemTime> =
        days.into_iter().map(|day| UNIX_EPOCH + Duration::from_secs(day * DAY.as_secs())).collect();
    if !times.is_empty() {
        transaction.execute("SELECT add_partitions($1, $2)", &[&Row::TABLE, &times]).await?;
    }
    Ok(())
}

async fn copy<'a, Row: SeriesRow + 'a>(
    transaction: &Transaction<'_>,
    table: &str,
    rows: impl Iterator<Item = &'a Row>,
) -> anyhow::Result<()> {
    let (names, types): (Vec<_>, Vec<_>) = Row::COLUMNS.iter().cloned().collect();
    let sink = transaction.copy_in(&format!("COPY {table} ({}) FROM STDIN BINARY", names.join(", "))).await?;
    let mut writer = pin!(BinaryCopyInWriter::new(sink, &types));
    for row in rows {
        writer.as_mut().write(row.cells().as_ref()).await?;
    }
    writer.finish().await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_nul_is_replaced_but_a_text_that_spells_one_is_not() {
        let encoded = json(&["a\0", r"\u0000", "\\\0"]);
        assert_eq!(serde_json::from_str::<[String; 3]>(&encoded).unwrap(), ["a\u{fffd}", r"\u0000", "\\\u{fffd}"]);
    }
}
