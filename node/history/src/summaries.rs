//! What stays of a device's readings: for each hour or day, the few rows that give the same summary. Pure.
//!
//! They are rows like others, so a search summarises them as it does readings, also together with readings that arrive
//! later. Thinning them again, alone or with other rows, changes no summary of a period.

mod counts;

use std::time::Duration;

use kvarter_conventions::counter::Source;
use kvarter_conventions::time::HOUR_US;

use crate::row::{Role, Row, Series, Value};
use crate::summary::{self, Aggregation};
use crate::sums::Lasting;

/// The rows that stand for the readings of a period: their minimum, maximum and mean, and the last one.
const PERIOD_ROWS: usize = 4;
/// No mean spans a longer pause, since a later upload may fill it.
const PAUSE_MAX_US: i64 = 3 * HOUR_US;

/// How a series of a device is summarised, and what keeps its count if it is a counter. `None`: it has no summaries.
pub type Measured = Option<(Lasting, Source)>;

/// Which summaries of devices are kept, and for how long.
#[derive(Clone, Copy)]
pub struct Summaries<'a> {
    /// Whether readings that expire leave any.
    pub are_kept: bool,
    /// Files from a lower revision are written again, without the summaries that are no longer wanted.
    pub revision: u64,
    /// The kind of the device that has this name now, and when it was registered.
    pub registration: &'a dyn Fn(&str) -> Option<(String, i64)>,
    /// Whether no twin of this name has summaries, whatever its kind.
    pub is_excluded: &'a dyn Fn(&str) -> bool,
    /// For a series of a device of this kind. The empty attribute stands for retirements.
    pub measured: &'a dyn Fn(&str, Series<'_>) -> Measured,
    /// Gives all times of one local hour the same number.
    pub hour_of: &'a dyn Fn(i64) -> i64,
    pub hours_age: Duration,
    pub days_age: Duration,
    /// The size of all files with summaries.
    pub bytes: u64,
}

impl Summaries<'_> {
    /// None are made, and none that exist end.
    pub const NONE: Self = Self {
        are_kept: false,
        revision: 0,
        registration: &|_| None,
        is_excluded: &|_| false,
        measured: &|_, _| None,
        hour_of: &|_| 0,
        hours_age: Duration::MAX,
        days_age: Duration::MAX,
        bytes: u64::MAX,
    };
}

/// `readings` are trusted numbers of one twin, in the order of time.
pub(crate) fn thin(
    readings: &[Row],
    aggregation: Aggregation,
    source: Source,
    period_of: &dyn Fn(i64) -> i64,
) -> Vec<Row> {
    let is_joined = |one: &Row, next: &Row| {
        let is_pause = one.role().is_observed() && next.time_us - one.time_us > PAUSE_MAX_US;
        !is_pause && period_of(one.time_us) == period_of(next.time_us)
    };
    let mut kept = Vec::new();
    // An import can be undone, so no row stands for the readings of two.
    for rows in readings.chunk_by(|one, next| one.import() == next.import() && !next.is_after_gap()) {
        if aggregation == Aggregation::Counter {
            kept.extend(counts::thin(rows, source, period_of));
        } else {
            kept.extend(rows.chunk_by(is_joined).flat_map(|rows| of_period(rows, aggregation)));
        }
    }
    kept
}

fn of_period(rows: &[Row], aggregation: Aggregation) -> Vec<Row> {
    let [first, .., last] = rows else { return rows.to_vec() };
    if rows.len() <= PERIOD_ROWS {
        return rows.to_vec();
    }
    let summary = summary::of_readings(rows, aggregation);
    let stand_in = |role: Role, number: f64| Row { value: Value::Number(number), ..first.with_role(role) };
    let mut kept = Vec::new();
    for (role, number) in [(Role::Minimum, summary.minimum), (Role::Maximum, summary.maximum)] {
        if number != summary.mean && Some(number) != last.value.number() {
            kept.push(stand_in(role, number));
        }
    }
    kept.push(stand_in(Role::Mean(summary.count.saturating_sub(last.role().readings())), summary.mean));
    kept.push(last.clone());
    kept
}

#[cfg(test)]
mod tests;
