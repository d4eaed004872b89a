//! Sums the use in each interval into a counter, and recognises such use in a file that is taken for a counter's. Pure.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use anyhow::{Context as _, bail, ensure};
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp, Zoned};
use kvarter_conventions::time::HOUR_US;
use kvarter_kit::{counted, time};

use super::series::{Reading, Series};
use crate::sheet::rounded;

/// A reading below this share of the one before has fallen. Meters correct themselves by less.
const FALLEN: f64 = 0.99;
/// With so many rising values, and no falling one, they are probably a counter's.
const RISES_MIN: usize = 10;

/// How often the values of some counters rise and fall.
#[derive(Default)]
pub(super) struct Course {
    rises: usize,
    falls: usize,
}

impl Course {
    /// Each series comes with the number of its meter's exchanges, since each of those explains one fall.
    pub(super) fn of<'a>(all: impl Iterator<Item = (&'a Series, usize)>) -> Self {
        let mut course = Self::default();
        for (series, exchanges) in all {
            // Loggers write a negative number for a missing one.
            let trusted = series.readings.iter().filter(|reading| !reading.is_uncertain);
            let numbers: Vec<f64> = trusted.map(Reading::number).filter(|it| *it >= 0.0).collect();
            course.rises += numbers.windows(2).filter(|pair| pair[1] > pair[0]).count();
            let falls = numbers.windows(2).filter(|pair| pair[1] < pair[0] * FALLEN).count();
            course.falls += if series.is_summed { falls } else { falls.saturating_sub(exchanges) };
        }
        course
    }

    /// Fails for readings that keep falling. Otherwise it returns a warning if the values seem to be of the other sort.
    pub(super) fn check(&self, heading: &str, is_use: bool) -> anyhow::Result<Option<String>> {
        let Self { rises, falls } = *self;
        if is_use {
            let text = format!("`{heading}` only rises: if it has a counter's readings, leave out --per-interval");
            return Ok((falls == 0 && rises >= RISES_MIN).then_some(text));
        }
        let advice = "if each value is the use in an interval, such as an hour, sum them with --per-interval";
        ensure!(
            falls < 2 || 4 * falls < rises + falls,
            "`{heading}` falls {falls} times, but a counter rises: {advice}"
        );
        Ok((falls > 0).then(|| format!("`{heading}` falls {}, as after a reset: {advice}", counted(falls, "time"))))
    }
}

/// What did not become a part of a counter.
#[derive(Default)]
pub(super) struct Omissions {
    /// Times without a value between two intervals.
    pub(super) gaps: usize,
    /// The length of the longest of them, and where it is.
    pub(super) longest_gap: Option<(i64, String)>,
    /// Intervals that have not ended yet.
    pub(super) unfinished: usize,
}

impl Omissions {
    fn add_gap(&mut self, series: &str, gap_us: Range<i64>, zone: &TimeZone) -> anyhow::Result<()> {
        self.gaps += 1;
        let length_us = gap_us.end - gap_us.start;
        if self.longest_gap.as_ref().is_none_or(|(longest_us, _)| length_us > *longest_us) {
            let shown = |time_us| Timestamp::from_microsecond(time_us).map(|it| time::show(it, zone));
            let place = format!("{series} from {} until {}", shown(gap_us.start)?, shown(gap_us.end)?);
            self.longest_gap = Some((length_us, place));
        }
        Ok(())
    }
}

/// Replaces sorted values of use by the readings of a counter that begins at 0: one at each border of an interval.
pub(super) fn sum(series: &mut Series, are_ends: bool, now: &Zoned, omissions: &mut Omissions) -> anyhow::Result<()> {
    let zone = now.time_zone();
    let name = format!("`{}` of {}", series.attribute, series.device.short());
    let times_us: Vec<i64> = series.readings.iter().map(|reading| reading.time_us).collect();
    if let Some(pair) = times_us.windows(2).find(|pair| pair[0] == pair[1]) {
        let time = time::show(Timestamp::from_microsecond(pair[0])?, zone);
        bail!("{name} has two values for {time}, so they cannot be summed: remove one, or set --time-zone");
    }
    let typical_us = typical_length_us(&times_us);
    let mut counter: Vec<Reading> = Vec::with_capacity(times_us.len() + 1);
    let mut total = 0.0;
    for (index, reading) in series.readings.iter().enumerate() {
        let time_us = reading.time_us;
        let neighbour_us = if are_ends { times_us[..index].last() } else { times_us.get(index + 1) }.copied();
        let other_us = match series.ends_us.get(&time_us) {
            Some(end_us) => neighbour_us.map_or(*end_us, |next_us| next_us.min(*end_us)),
            None => {
                let typical_us = typical_us.with_context(|| {
                    format!("{name} has one value, so the length of its interval is unknown: add a column `until`")
                })?;
                let is_adjacent = |neighbour_us: &i64| (neighbour_us - time_us).abs() <= typical_us + typical_us / 2;
                neighbour_us.filter(is_adjacent).map_or_else(|| shifted(time_us, typical_us, are_ends, zone), Ok)?
            }
        };
        let (start_us, end_us) = if are_ends { (other_us, time_us) } else { (time_us, other_us) };
        if end_us > now.timestamp().as_microsecond() {
            omissions.unfinished += 1;
            continue;
        }
        let last_us = counter.last().map(|last| last.time_us);
        if last_us.is_none_or(|last_us| last_us < start_us) {
            if let Some(last_us) = last_us {
                omissions.add_gap(&name, last_us..start_us, zone)?;
            }
            counter.push(Reading { is_after_gap: last_us.is_some(), ..Reading::new(start_us, total.into()) });
        }
        total = rounded(total + reading.number());
        counter.push(Reading::new(end_us, total.into()));
    }
    series.readings = counter;
    Ok(())
}

/// The most frequent time between two rows; the shortest of several.
fn typical_length_us(times_us: &[i64]) -> Option<i64> {
    let mut counts = BTreeMap::<i64, usize>::new();
    times_us.windows(2).for_each(|pair| *counts.entry(pair[1] - pair[0]).or_default() += 1);
    counts.into_iter().max_by_key(|(length_us, count)| (*count, Reverse(*length_us))).map(|(length_us, _)| length_us)
}

/// One interval later or earlier. Days, months and years follow the calendar.
fn shifted(time_us: i64, length_us: i64, is_earlier: bool, zone: &TimeZone) -> anyhow::Result<i64> {
    let span = match (length_us + HOUR_US) / (24 * HOUR_US) {
        0 => Span::new().try_microseconds(length_us)?,
        28..=31 => Span::new().months(1),
        89..=92 => Span::new().months(3),
        365..=366 => Span::new().years(1),
        days => Span::new().try_days(days)?,
    };
    let time = Timestamp::from_microsecond(time_us)?.to_zoned(zone.clone());
    Ok(time.checked_add(if is_earlier { -span } else { span })?.timestamp().as_microsecond())
}
