//! `stop_times.txt`, by far the largest file of a feed. Its rows may have any order, so those of the imported trips are
//! all kept until the file ends, in 32 bytes each.

use super::files::{FeedError, Row, whole_number};

pub(super) const TIME: &str = "time such as 25:10:00";

/// A row with one of these belongs to a trip on demand.
const ON_DEMAND_COLUMNS: [&str; 4] =
    ["location_id", "location_group_id", "start_pickup_drop_off_window", "end_pickup_drop_off_window"];

/// Stands for a time that the feed leaves out; an `Option` would take twice the memory.
const UNTIMED: i32 = -1;

/// A row. Trip, stop and head sign are indices into the feed's lists.
pub(super) struct StopTime {
    pub(super) trip: u32,
    pub(super) line: u32,
    pub(super) visit: Visit,
}

/// A stop of a trip.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Visit {
    pub(super) stop: u32,
    pub(super) sequence: u32,
    /// Seconds after midnight in a row; after the trip's first departure in the result of [`visits`].
    pub(super) arrives_s: i32,
    pub(super) leaves_s: i32,
    /// The destination that signs show at this stop.
    pub(super) head_sign: u32,
    pub(super) has_pickup: bool,
    pub(super) has_drop_off: bool,
}

pub(super) fn is_on_demand(row: &Row<'_>) -> bool {
    ON_DEMAND_COLUMNS.into_iter().any(|column| !row.text(column).is_empty())
}

impl Visit {
    pub(super) fn read(row: &Row<'_>, stop: u32, head_sign: u32) -> Result<Self, FeedError> {
        let arrives_s = row.optional("arrival_time", TIME, time)?;
        let leaves_s = row.optional("departure_time", TIME, time)?;
        // 2 and 3 mean that passengers have to ask for it.
        let is_allowed = |column| {
            let kind = row.optional(column, "number from 0 to 3", |text| whole_number(text).filter(|it| *it <= 3))?;
            Ok::<_, FeedError>(kind != Some(1))
        };
        Ok(Self {
            stop,
            sequence: row.parsed("stop_sequence", "whole number", whole_number)?,
            arrives_s: arrives_s.or(leaves_s).unwrap_or(UNTIMED),
            leaves_s: leaves_s.or(arrives_s).unwrap_or(UNTIMED),
            head_sign,
            has_pickup: is_allowed("pickup_type")?,
            has_drop_off: is_allowed("drop_off_type")?,
        })
    }
}

/// The first departure of a trip and its visits, from its rows in the order of their sequence. Times that the feed
/// leaves out are spread evenly between the others. The error is a line and its fault.
pub(super) fn visits(rows: &[StopTime]) -> Result<(i32, Vec<Visit>), (u32, &'static str)> {
    let mut visits: Vec<Visit> = Vec::with_capacity(rows.len());
    for (index, StopTime { line, visit, .. }) in rows.iter().enumerate() {
        let mut visit = *visit;
        let before = visits.last();
        if visit.arrives_s == UNTIMED {
            let next = (1..).zip(&rows[index..]).find(|(_, row)| row.visit.arrives_s != UNTIMED);
            let (Some(before), Some((stretches, next))) = (before, next) else {
                return Err((*line, "the first and the last stop of a trip need a time"));
            };
            visit.arrives_s = before.leaves_s + (next.visit.arrives_s - before.leaves_s).max(0) / stretches;
            visit.leaves_s = visit.arrives_s;
        }
        if before.is_some_and(|before| before.sequence == visit.sequence) {
            return Err((*line, "the trip has this `stop_sequence` twice"));
        }
        if visit.leaves_s < visit.arrives_s || before.is_some_and(|before| visit.arrives_s < before.leaves_s) {
            let cause = "a time is earlier than the one before it; after midnight, write 24:10:00 for 00:10:00";
            return Err((*line, cause));
        }
        visits.push(visit);
    }
    let start_s = visits.first().map_or(0, |first| first.leaves_s);
    for visit in &mut visits {
        visit.arrives_s -= start_s;
        visit.leaves_s -= start_s;
    }
    Ok((start_s, visits))
}

/// Seconds after midnight. Trips after midnight belong to the day before, so there are hours above 23.
pub(super) fn time(text: &str) -> Option<i32> {
    let mut parts = text.split(':').map(|part| part.trim().parse::<u8>().ok().map(i32::from));
    let hours = parts.next()??;
    let minutes = parts.next()??;
    // Spreadsheets drop the seconds.
    let seconds = parts.next().unwrap_or(Some(0))?;
    (minutes < 60 && seconds < 60 && parts.next().is_none()).then_some(hours * 3_600 + minutes * 60 + seconds)
}
