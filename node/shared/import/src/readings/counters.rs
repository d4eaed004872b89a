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

/// What history has around a run of intervals without a gap.
struct Surroundings<'a> {
    before: Option<&'a Stored>,
    within: &'a [Stored],
    /// The first one at the end of the run, or later.
    after: Option<&'a Stored>,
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
    let stored = read_stored(client, series).await?;
    let name = format!("{} of {}", series.attribute, series.device.short());
    let note = join(&mut series.readings, &stored, given, zone);
    Ok(format!("{name}: {}", note.map_err(|problem| anyhow!("nothing is imported: {name} {problem}"))?))
}

/// The readings in the span of a series, and one on each side.
pub(super) async fn read_stored(client: &Client, series: &Series) -> anyhow::Result<Vec<Stored>> {
    let start = Timestamp::from_microsecond(series.readings[0].time_us)?;
    let end_us = series.readings[series.readings.len() - 1].time_us;
    let request = GetTwinHistoryRequest {
        name: series.device.to_string(),
        device_id: series.device_id.clone(),
        attribute: series.attribute.clone(),
        begin_time: Some(time::to_message(start)),
        end_time: Some(kvarter_records::conversion::timestamp(start.as_microsecond() + 1)),
        ..GetTwinHistoryRequest::default()
    };
    let mut all = Vec::from_iter(client.twin_history(request).await?.initial.as_ref().and_then(Stored::of));
    let mut pages = HistoryPages::raw(client, &series.device, &series.attribute, start, time::of(client.clock()))
        .of_bearer(&series.device_id);
    while let Some(page) = pages.next().await? {
        for stored in page.points.iter().filter_map(Stored::of) {
            let is_after = stored.time_us >= end_us;
            all.push(stored);
            if is_after {
                return Ok(all);
            }
        }
    }
    Ok(all)
}

impl Stored {
    /// `None` for a value that no summary uses.
    pub(super) fn of(point: &HistoryPoint) -> Option<Self> {
        let value = point.value.as_ref()?.number().filter(|value| *value >= 0.0 && !point.uncertain)?;
        let time_us = time::from_message(point.time?).as_microsecond();
        Some(Self { time_us, value, import_id: point.import_id.clone(), is_after_gap: point.after_gap })
    }

    fn is_of_meter(&self) -> bool {
        self.import_id.is_empty()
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

/// Makes `readings` fit those that are `stored`, run by run. Returns a sentence about the result.
pub(super) fn join(
    readings: &mut Vec<Reading>,
    stored: &[Stored],
    mut given: Option<f64>,
    zone: &TimeZone,
) -> Result<String, String> {
    let total = readings[readings.len() - 1].number();
    let mut first_anchor = None;
    let mut runs = runs(&std::mem::take(readings), stored).into_iter().peekable();
    while let Some(mut run) = runs.next() {
        let first = stored.partition_point(|stored| stored.time_us < run[0].time_us);
        let end = stored.partition_point(|stored| stored.time_us < run[run.len() - 1].time_us);
        let own_count =
            readings.last().filter(|last| stored[..first].last().is_none_or(|it| it.time_us < last.time_us));
        let before = if own_count.is_some() { None } else { stored[..first].last() };
        // A reading beyond the next run says nothing about this one.
        let after = stored.get(end).filter(|after| runs.peek().is_none_or(|next| after.time_us <= next[0].time_us));
        let surroundings = Surroundings { before, within: &stored[first..end], after };
        let (start, anchor) = match given.take() {
            Some(start) => (start, None),
            None => surroundings.fit(&mut run, own_count.map_or(0.0, Reading::number)),
        };
        surroundings
            .raise(&mut run, rounded(start.max(0.0)), anchor, total * TOLERANCE)
            .map_err(|it| it.misfit(zone))?;
        first_anchor = first_anchor.or(anchor);
        readings.append(&mut run);
    }
    let origin = first_anchor.map(|anchor| format!(", which fits the reading {} in history", anchor.shown(zone)));
    let [start, end] = [0, readings.len() - 1].map(|index| readings[index].number());
    Ok(format!("{total} in all; the counter goes from {start} to {end}{}", origin.unwrap_or_default()))
}

/// Divides the readings at their own gaps, and where a stored count begins. Each run has at least two, and counts from 0.
fn runs(readings: &[Reading], stored: &[Stored]) -> Vec<Vec<Reading>> {
    let begins_count = |reading: &Reading| {
        let found = stored.binary_search_by_key(&reading.time_us, |stored| stored.time_us);
        found.is_ok_and(|index| stored[index].is_after_gap)
    };
    let mut runs: Vec<Vec<Reading>> = Vec::new();
    let mut base = 0.0;
    for pair in readings.windows(2).filter(|pair| !pair[1].is_after_gap) {
        if runs.is_empty() || pair[0].is_after_gap || begins_count(&pair[0]) {
            base = pair[0].number();
            runs.push(vec![Reading::new(pair[0].time_us, 0.0.into())]);
        }
        let run = runs.last_mut().expect("one has begun");
        let count = Reading::new(pair[1].time_us, rounded(pair[1].number() - base).into());
        run.push(Reading { is_estimated: pair[1].is_estimated, ..count });
    }
    runs
}

impl<'a> Surroundings<'a> {
    /// The reading after the run, unless another count begins with it.
    fn continuation(&self) -> Option<&'a Stored> {
        self.after.filter(|after| !after.is_after_gap)
    }

    /// The count at the start of `run`, and the reading that it follows from. Marks the start if use before it is unknown.
    fn fit(&self, run: &mut [Reading], otherwise: f64) -> (f64, Option<&'a Stored>) {
        run[0].is_after_gap = match (self.within.first(), self.before) {
            // Where another import has the start too, its reading counts until that import is undone.
            (Some(first), before) if !first.is_of_meter() => first.time_us == run[0].time_us || before.is_none(),
            (Some(_), _) => false,
            // A meter's own readings on both sides determine all use between them.
            (None, before) => !(before.is_some_and(Stored::is_of_meter) && self.after.is_some_and(Stored::is_of_meter)),
        };
        let total = run[run.len() - 1].number();
        match (self.within.first(), self.before, self.continuation()) {
            (Some(first), ..) => (first.value - summed_at(run, first.time_us).1, Some(first)),
            (None, Some(before), _) => (before.value, Some(before)),
            (None, None, Some(after)) if after.value >= total => (after.value - total, Some(after)),
            (None, None, _) => (otherwise, None),
        }
    }

    /// Adds `start` to `run`. The error is a reading that contradicts the result.
    fn raise(
        &self,
        run: &mut Vec<Reading>,
        start: f64,
        anchor: Option<&Stored>,
        tolerance: f64,
    ) -> Result<(), &'a Stored> {
        let last = run.len() - 1;
        let (end_us, end) = (run[last].time_us, start + run[last].number());
        let fits = |stored: &&Stored| {
            let (low, _, high) = summed_at(run, stored.time_us);
            (start + low - tolerance..=start + high + tolerance).contains(&stored.value)
        };
        if let Some(stored) = self.within.iter().find(|stored| !fits(stored)) {
            return Err(stored);
        }
        // A later import may have continued one that is undone now. The step up to it would count as use.
        if let Some(after) =
            self.continuation().filter(|after| after.time_us == end_us && after.value > end + tolerance)
        {
            return Err(after);
        }
        let lower = self.continuation().filter(|after| after.value < end - tolerance);
        if let Some(after) = lower {
            // A counter that begins anew is no fault, and neither is the repeat of such an import.
            let is_new_meter = after.value == 0.0 || (after.is_of_meter() && anchor.is_none());
            let is_repeat = self.within.last().is_some_and(|stored| stored.time_us == end_us - HANDOVER_US);
            if !is_new_meter && !is_repeat {
                return Err(after);
            }
        }
        for reading in &mut *run {
            reading.value = rounded(start + reading.number()).into();
        }
        let is_next_count = |after: &Stored| after.time_us == end_us && (after.is_after_gap || lower.is_some());
        if self.after.is_some_and(is_next_count) && run[last - 1].time_us < end_us - HANDOVER_US {
            run[last].time_us -= HANDOVER_US;
        }
        // The run leads up to a later reading, but the time between them was not without use.
        if let Some(after) = anchor.filter(|anchor| anchor.time_us > end_us + HANDOVER_US) {
            run.push(Reading { is_after_gap: true, ..Reading::new(after.time_us - HANDOVER_US, after.value.into()) });
        }
        Ok(())
    }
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
