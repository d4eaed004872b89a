//! Joins a counter that was summed from 0 to the readings that history has, so that no step between them counts as use.

use anyhow::{anyhow, ensure};
use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::Client;
use kvarter_api::v1::{GetTwinHistoryRequest, HistoryPoint};
use kvarter_conventions::counter::HANDOVER_US;
use kvarter_kit::history_pages::{HISTORY_SEARCHES_MAX, HistoryPages};
use kvarter_kit::time;

use super::series::{Reading, Series};
use super::table::Table;
use crate::sheet::rounded;

/// A stored reading may be off by this share of the file's whole use, since exports round each value.
const TOLERANCE: f64 = 0.005;

/// A reading in history.
pub(super) struct Stored {
    pub(super) time_us: i64,
    pub(super) value: f64,
    /// Empty if it is of no import that can be undone.
    pub(super) import_id: String,
    /// A count begins with it, so it need not fit the readings before it.
    pub(super) is_after_gap: bool,
}

/// What history has around the span of a file.
#[derive(Default)]
pub(super) struct Surroundings {
    pub(super) before: Option<Stored>,
    pub(super) within: Vec<Stored>,
    /// The first one at the end of the span, or later.
    pub(super) after: Option<Stored>,
}

/// Raises the summed series of `table` to their start, and notes for each what it is.
pub(super) async fn join_history(client: &Client, table: &mut Table, given: Option<f64>) -> anyhow::Result<()> {
    let count = table.series.iter().filter(|series| series.is_summed).count();
    ensure!(given.is_none() || count == 1, "--start-reading is for one counter, but the file has {count}");
    ensure!(given.is_none_or(|start| start.is_finite() && start >= 0.0), "--start-reading must be 0 or more");
    let summed = table.series.iter_mut().filter(|series| series.is_summed);
    let joined = stream::iter(summed).map(|series| join_one(client, series, given, &table.zone));
    let notes: Vec<String> = joined.buffered(HISTORY_SEARCHES_MAX).try_collect().await?;
    table.counters = notes;
    Ok(())
}

async fn join_one(client: &Client, series: &mut Series, given: Option<f64>, zone: &TimeZone) -> anyhow::Result<String> {
    let surroundings = surroundings(client, series).await?;
    let name = format!("{} of {}", series.attribute, series.device.short());
    let note = join(&mut series.readings, &surroundings, given, zone);
    Ok(format!("{name}: {}", note.map_err(|problem| anyhow!("nothing is imported: {name} {problem}"))?))
}

async fn surroundings(client: &Client, series: &Series) -> anyhow::Result<Surroundings> {
    let start = Timestamp::from_microsecond(series.readings[0].time_us)?;
    let end_us = series.readings[series.readings.len() - 1].time_us;
    let request = GetTwinHistoryRequest {
        name: series.device.to_string(),
        attribute: series.attribute.clone(),
        begin_time: Some(time::to_message(start)),
        end_time: Some(kvarter_records::conversion::timestamp(start.as_microsecond() + 1)),
        ..GetTwinHistoryRequest::default()
    };
    let before = client.twin_history(request).await?.initial.and_then(Stored::of);
    let mut surroundings = Surroundings { before, ..Surroundings::default() };
    let mut pages = HistoryPages::raw(client, &series.device, &series.attribute, start, time::of(client.clock()));
    while surroundings.after.is_none()
        && let Some(page) = pages.next().await?
    {
        for stored in page.points.into_iter().filter_map(Stored::of) {
            if stored.time_us >= end_us {
                surroundings.after = Some(stored);
                break;
            }
            surroundings.within.push(stored);
        }
    }
    Ok(surroundings)
}

impl Stored {
    /// `None` for a value that no summary uses.
    fn of(point: HistoryPoint) -> Option<Self> {
        let value = point.value?.number().filter(|value| *value >= 0.0 && !point.uncertain)?;
        let time_us = time::from_message(point.time?).as_microsecond();
        Some(Self { time_us, value, import_id: point.import_id, is_after_gap: point.after_gap })
    }

    fn shown(&self, zone: &TimeZone) -> String {
        let time = Timestamp::from_microsecond(self.time_us).unwrap_or_default();
        format!("{} at {}", self.value, time::show(time, zone))
    }

    fn misfit(&self, zone: &TimeZone) -> String {
        let advice = match self.import_id.as_str() {
            "" => "check the unit, or import only the time before or after such readings".to_owned(),
            id => format!("undo that import with `kvarter import undo {id}`, and import files in the order of time"),
        };
        format!("does not fit the reading {} in history: {advice}", self.shown(zone))
    }
}

/// Adds the counter's start to `readings`, of which there are at least two. Returns a sentence about the result.
pub(super) fn join(
    readings: &mut [Reading],
    surroundings: &Surroundings,
    given: Option<f64>,
    zone: &TimeZone,
) -> Result<String, String> {
    let Surroundings { before, within, after } = surroundings;
    let last = readings.len() - 1;
    let (end_us, total) = (readings[last].time_us, readings[last].number());
    let tolerance = total * TOLERANCE;
    let continuing = after.as_ref().filter(|after| !after.is_after_gap);
    let (start, anchor) = match (given, within.first(), before, continuing) {
        (Some(start), ..) => (start, None),
        (None, Some(first), ..) => (first.value - summed_at(readings, first.time_us).1, Some(first)),
        (None, None, Some(before), _) => (before.value, Some(before)),
        (None, None, None, Some(after)) if after.value >= total => (after.value - total, Some(after)),
        (None, None, None, _) => (0.0, None),
    };
    let start = rounded(start.max(0.0));
    let fits = |stored: &&Stored| {
        let (low, _, high) = summed_at(readings, stored.time_us);
        (start + low - tolerance..=start + high + tolerance).contains(&stored.value)
    };
    if let Some(stored) = within.iter().find(|stored| !fits(stored)) {
        return Err(stored.misfit(zone));
    }
    // A later import may have continued one that is undone now. The step up to it would count as use.
    let is_step = |after: &&Stored| after.time_us == end_us && after.value > start + total + tolerance;
    if let Some(after) = continuing.filter(is_step) {
        return Err(after.misfit(zone));
    }
    let lower = continuing.filter(|after| after.value < start + total - tolerance);
    if let Some(after) = lower {
        // A counter that begins anew is no fault, and neither is the repeat of such an import.
        let is_new_meter = after.value == 0.0 || (after.import_id.is_empty() && anchor.is_none());
        let is_repeat = within.last().is_some_and(|stored| stored.time_us == end_us - HANDOVER_US);
        if !is_new_meter && !is_repeat {
            return Err(after.misfit(zone));
        }
    }
    let is_next_count = |after: &Stored| after.time_us == end_us && (after.is_after_gap || lower.is_some());
    if after.as_ref().is_some_and(is_next_count) && readings[last - 1].time_us < end_us - HANDOVER_US {
        readings[last].time_us -= HANDOVER_US;
    }
    // A meter's own readings on both sides tell all use between them.
    let is_of_meter = |stored: &Option<Stored>| stored.as_ref().is_some_and(|stored| stored.import_id.is_empty());
    let is_joined = given.is_some() || !within.is_empty() || is_of_meter(before) && is_of_meter(after);
    readings[0].is_after_gap = !is_joined;
    for reading in &mut *readings {
        reading.value = rounded(start + reading.number()).into();
    }
    let origin = anchor.map(|anchor| format!(", which fits the reading {} in history", anchor.shown(zone)));
    let end = readings[last].number();
    Ok(format!("{total} in all; the counter goes from {start} to {end}{}", origin.unwrap_or_default()))
}

/// The use up to a time within the span: at least, if it was steady, and at most.
fn summed_at(readings: &[Reading], time_us: i64) -> (f64, f64, f64) {
    let index = readings.partition_point(|reading| reading.time_us <= time_us).clamp(1, readings.len() - 1);
    let (earlier, later) = (&readings[index - 1], &readings[index]);
    let low = earlier.number();
    let high = if earlier.time_us == time_us { low } else { later.number() };
    let share = (time_us - earlier.time_us) as f64 / (later.time_us - earlier.time_us) as f64;
    (low, low + (high - low) * share, high)
}
