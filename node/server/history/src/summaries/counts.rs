//! Thins out the readings of a counter, so that the counter rule (`kvarter_conventions::counter`) still finds the same
//! consumption and the same anomalies. Pure.
//!
//! The computed consumption is not stored, since it depends on readings before and after the file. Instead, this module
//! keeps every reading that the rule finds doubtful, and the readings of each day with which the rule compares later
//! ones. Only readings within ordinary rises are dropped. That is safe without the earlier files, because a rise that
//! looks ordinary without the counter's past also looks ordinary with it.

use kvarter_conventions::counter::{Counter, Source};
use kvarter_conventions::time::{DAY_US, HOUR_US};

use crate::row::{Role, Row};
use crate::summary::count;

/// If a counter keeps its value for at least this long, the first and the last of those readings are kept. They may
/// later show that the meter was stuck, or that it is not in use all day.
const PAUSE_KEPT_US: i64 = 6 * HOUR_US;

/// Returns those of a counter's `readings` that are needed to compute the same consumption per period. The input must
/// be valid numeric readings, sorted by time.
pub(super) fn thin(readings: &[Row], source: Source, period_of: &dyn Fn(i64) -> i64) -> Vec<Row> {
    let mut is_needed = vec![false; readings.len()];
    keep_borders(readings, period_of, &mut is_needed);
    keep_doubts(readings, source, &mut is_needed);
    keep_largest_rises(readings, &mut is_needed);
    let mut kept = Vec::new();
    let mut omitted = 0;
    for (row, is_needed) in readings.iter().zip(is_needed) {
        let count = row.role().readings();
        if !is_needed {
            omitted += count;
        } else if omitted == 0 {
            kept.push(row.clone());
        } else {
            kept.push(row.with_role(Role::Last(omitted + count)));
            omitted = 0;
        }
    }
    kept
}

/// Keeps the readings on both sides of each period border, since the consumption between them is divided among the two
/// periods. Also keeps the last reading of each day in UTC.
fn keep_borders(readings: &[Row], period_of: &dyn Fn(i64) -> i64, is_needed: &mut [bool]) {
    for (index, pair) in readings.windows(2).enumerate() {
        let differs = |number_of: &dyn Fn(i64) -> i64| number_of(pair[0].time_us) != number_of(pair[1].time_us);
        if differs(period_of) {
            is_needed[index..=index + 1].fill(true);
        } else if differs(&|time_us| time_us.div_euclid(DAY_US)) {
            is_needed[index] = true;
        }
    }
}

/// Marks the meter readings around possible anomalies, such as a reset, as needed. A run of equal readings keeps its
/// first and last reading if the change before or after it was not plainly ordinary consumption. So do the last run,
/// and runs that lasted at least `PAUSE_KEPT_US`. This function marks nothing in other runs.
fn keep_doubts(readings: &[Row], source: Source, is_needed: &mut [bool]) {
    let mut counter = Counter::new(source);
    let mut first = 0;
    let mut previous = 0..0;
    let mut was_settled = false;
    for repeats in readings.chunk_by(|one, other| one.value == other.value) {
        let begin_us = repeats[0].time_us;
        let steps = count(&mut counter, &repeats[0]);
        let is_settled = counter.settled_until_us() == Some(begin_us);
        let is_plain = was_settled && is_settled && steps.iter().all(|step| step.mark.is_none());
        repeats[1..].iter().for_each(|row| drop(count(&mut counter, row)));

        let own = first..first + repeats.len();
        let is_long = repeats[repeats.len() - 1].time_us - begin_us >= PAUSE_KEPT_US;
        if !is_plain {
            keep_ends(&mut is_needed[previous]);
        }
        if !is_plain || is_long || own.end == readings.len() {
            keep_ends(&mut is_needed[own.clone()]);
        }
        first = own.end;
        previous = own;
        was_settled = is_settled;
    }
}

fn keep_ends(is_needed: &mut [bool]) {
    if let [first, .., last] = is_needed {
        *first = true;
        *last = true;
    } else {
        is_needed.fill(true);
    }
}

/// Keeps the two readings of each day's largest rise, since the anomaly detection compares later changes with that
/// rise.
fn keep_largest_rises(readings: &[Row], is_needed: &mut [bool]) {
    let number = |index: usize| readings[index].value.number().unwrap_or(0.0);
    let rise = |index: &usize| number(*index) - number(index - 1);
    let is_candidate = |index: &usize| readings[*index].role() == Role::Reading && rise(index) > 0.0;
    let rises: Vec<usize> = (1..readings.len()).filter(is_candidate).collect();
    let day = |index: &usize| readings[*index].time_us.div_euclid(DAY_US);
    for of_day in rises.chunk_by(|one, other| day(one) == day(other)) {
        // Choose only among the rises that are not kept yet. The day's very largest rise may be an anomaly, which is
        // kept already but may be ignored in later comparisons.
        let would_be_lost = of_day.iter().filter(|index| !is_needed[**index] || !is_needed[**index - 1]);
        if let Some(index) = would_be_lost.max_by(|one, other| rise(one).total_cmp(&rise(other))).copied() {
            is_needed[index - 1..=index].fill(true);
        }
    }
}
