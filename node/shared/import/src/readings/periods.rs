//! The periods of a day, in files that have a column for each or that number them in their rows.
//!
//! Periods are counted from the start of the day, so a day has an hour less or more when summer time begins or ends.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use csv::StringRecord;
use kvarter_conventions::time::as_usize::{DAY_MINUTES, HOUR_MINUTES};
use kvarter_conventions::time::{DAY_US, HOUR_US};

use super::contents::SAMPLE_CELLS;
use super::values;
use crate::sheet::Sheet;

/// The periods of an hour: hours, half hours and quarters.
const PER_HOUR: [usize; 3] = [1, 2, 4];
/// The hours of a day, with those on which summer time begins and ends.
const DAY_HOURS: [usize; 3] = [23, 24, 25];
const ZONE_ADVICE: &str = "if the file's clock has no summer time, set --time-zone, such as UTC or +01:00";

/// Microseconds since 1970.
#[derive(Clone, Copy)]
pub(super) struct Day {
    pub(super) start_us: i64,
    pub(super) end_us: i64,
    /// When summer time begins or ends, or else the end of the day.
    pub(super) change_us: i64,
}

/// What the headings of a day's columns are.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Labels {
    Starts,
    Ends,
    /// From 1.
    Numbers,
}

pub(super) struct DayColumns {
    pub(super) columns: Vec<usize>,
    pub(super) labels: Labels,
    per_hour: usize,
    /// The position in `columns` of the hour that only the longest day has.
    extra_hour: usize,
    /// No heading follows them, so the longest day may have more cells than the header.
    are_last: bool,
    /// The first column of a second set of periods.
    pub(super) other_set: Option<usize>,
}

/// How a column numbers the periods of each day.
#[derive(Clone, Copy)]
pub(super) enum Numbering {
    /// From 0 to 23, as the clock does.
    Clock,
    FromOne {
        per_hour: usize,
    },
    /// No day of the file has all its numbers, unless it has only `highest` hours.
    Unclear {
        highest: usize,
    },
}

impl Day {
    /// Whether summer time begins on it.
    pub(super) fn is_short(&self) -> bool {
        self.end_us - self.start_us < DAY_US
    }

    fn periods(&self, length_us: i64) -> usize {
        usize::try_from((self.end_us - self.start_us) / length_us).unwrap_or_default()
    }

    /// The period with `index`, which counts from 0.
    pub(super) fn period_us(&self, index: usize, length_us: i64) -> Range<i64> {
        let start_us = self.start_us + length_us * i64::try_from(index).expect("a day has few periods");
        start_us..start_us + length_us
    }
}

fn length_us(per_hour: usize) -> i64 {
    HOUR_US / i64::try_from(per_hour).expect("an hour has few periods")
}

/// The periods of an hour, if a day has `count`.
fn per_hour_of(count: usize) -> Option<usize> {
    PER_HOUR.into_iter().find(|per_hour| DAY_HOURS.iter().any(|hours| hours * per_hour == count))
}

impl DayColumns {
    /// `None` unless the header has a time of day or a number for each period. Fails for times that do not cover a day.
    pub(super) fn find(header: &[String]) -> Result<Option<Self>, String> {
        let clocks = sets(header, clock_minutes);
        let has_clocks = !clocks.is_empty();
        let all = if has_clocks { clocks } else { sets(header, only_number) };
        let Some(first) = all.first() else { return Ok(None) };
        let (columns, labels): (Vec<usize>, Vec<usize>) = first.iter().copied().unzip();
        let read = if has_clocks { read_clocks } else { read_numbers };
        let found = per_hour_of(columns.len()).and_then(|per_hour| Some((per_hour, read(&labels, per_hour)?)));
        let last = columns[columns.len() - 1];
        let Some((per_hour, (labels, extra_hour))) = found else {
            let problem = format!(
                "the {} columns from `{}` to `{}` are not the hours, half hours or quarters of a day from midnight: \
                 save the file with a row for each time",
                columns.len(),
                header[columns[0]],
                header[last]
            );
            return if has_clocks { Err(problem) } else { Ok(None) };
        };
        let are_last = last + 1 == columns[0] + columns.len() && header[last + 1..].iter().all(String::is_empty);
        let other_set = all.get(1).map(|set| set[0].0);
        Ok(Some(Self { columns, labels, per_hour, extra_hour, are_last, other_set }))
    }

    pub(super) fn length_us(&self) -> i64 {
        length_us(self.per_hour)
    }

    /// Whether another column follows each period's, such as one for its quality.
    pub(super) fn are_interleaved(&self) -> bool {
        self.columns.windows(2).all(|pair| pair[1] == pair[0] + 2)
    }

    /// Sets `columns` to those of the day's periods in their order.
    pub(super) fn arrange(&self, row: &StringRecord, day: &Day, columns: &mut Vec<usize>) -> Result<(), String> {
        let usual = 24 * self.per_hour;
        let count = day.periods(self.length_us());
        let cell = |column: &usize| row.get(*column).unwrap_or_default();
        columns.clone_from(&self.columns);
        if count > usual && columns.len() == usual && self.are_last {
            let next = columns[usual - 1] + 1;
            columns.extend(next..next + self.per_hour);
        }
        let given = columns.iter().filter(|column| !cell(column).is_empty()).count();
        if given == 0 {
            columns.truncate(count);
            return Ok(());
        }
        if count <= usual && columns.len() > usual {
            self.remove_hour(row, columns, &[self.extra_hour, usual]);
        }
        if count < usual && columns.len() == usual {
            let skipped = Day { end_us: day.change_us, ..*day }.periods(self.length_us());
            match self.labels {
                Labels::Starts => self.remove_hour(row, columns, &[skipped, count]),
                Labels::Ends => self.remove_hour(row, columns, &[skipped, skipped.saturating_sub(1), count]),
                Labels::Numbers => self.remove_hour(row, columns, &[count, skipped]),
            }
        }
        let extra = columns.iter().skip(self.extra_hour).take(self.per_hour);
        let lacks_extra_hour = count > usual && given == usual && extra.map(cell).all(str::is_empty);
        if columns.len() == count && !lacks_extra_hour {
            return Ok(());
        }
        let problem = format!("it has {given} values for a day with {count} periods");
        Err(if day.end_us - day.start_us == DAY_US { problem } else { format!("{problem}: {ZONE_ADVICE}") })
    }

    /// Removes the columns of an hour that the day lacks. They begin at the first of `positions` that has empty cells, or
    /// else at the first that has zeros.
    fn remove_hour(&self, row: &StringRecord, columns: &mut Vec<usize>, positions: &[usize]) {
        let is_empty = |cell: &str| cell.is_empty() || values::is_missing(cell);
        let is_zero = |cell: &str| is_empty(cell) || cell.bytes().all(|byte| b"0.,".contains(&byte));
        let find = |is_unused: &dyn Fn(&str) -> bool| {
            let is_unused = |hour: &[usize]| hour.iter().all(|column| row.get(*column).is_none_or(is_unused));
            let mut hours = positions.iter().map(|position| *position..position + self.per_hour);
            hours.find(|hour| columns.get(hour.clone()).is_some_and(is_unused))
        };
        if let Some(hour) = find(&is_empty).or_else(|| find(&is_zero)) {
            columns.drain(hour);
        }
    }
}

/// The columns whose headings differ only in their digits, each with its label. A set has at least a day's hours.
fn sets(header: &[String], label: fn(&str) -> Option<usize>) -> Vec<Vec<(usize, usize)>> {
    let mut sets: BTreeMap<String, Vec<(usize, usize)>> = BTreeMap::new();
    for (column, text) in header.iter().enumerate() {
        let Some(label) = label(text) else { continue };
        let letters: String = text.to_lowercase().chars().filter(|sign| sign.is_alphabetic()).collect();
        sets.entry(letters.replace("pm", "am")).or_default().push((column, label));
    }
    let mut sets: Vec<_> = sets.into_values().filter(|set| set.len() >= DAY_HOURS[0]).collect();
    sets.sort_unstable();
    sets
}

/// Returns what the times are, and the position of the hour that they repeat, or else the end of a usual day.
fn read_clocks(minutes: &[usize], per_hour: usize) -> Option<(Labels, usize)> {
    let step = HOUR_MINUTES / per_hour;
    let usual = 24 * per_hour;
    let labels = match minutes[0] {
        0 => Labels::Starts,
        first if first == step => Labels::Ends,
        _ => return None,
    };
    // The minutes by which the clock is put forward before a heading.
    let jump = |position: usize| (minutes[position] + 2 * DAY_MINUTES - minutes[position - 1] - step) % DAY_MINUTES;
    let jumps: Vec<usize> = (1..minutes.len()).filter(|position| jump(*position) != 0).collect();
    match jumps[..] {
        [] => Some((labels, usual)),
        [position] if minutes.len() < usual && jump(position) == HOUR_MINUTES => Some((labels, usual)),
        [position] if minutes.len() > usual && jump(position) == DAY_MINUTES - HOUR_MINUTES => Some((labels, position)),
        _ => None,
    }
}

fn read_numbers(numbers: &[usize], per_hour: usize) -> Option<(Labels, usize)> {
    let labels = match numbers[0] {
        0 => Labels::Starts,
        1 => Labels::Numbers,
        _ => return None,
    };
    numbers.windows(2).all(|pair| pair[1] == pair[0] + 1).then_some((labels, 24 * per_hour))
}

/// The number in a heading such as `7`, `HH07` or `Hour 7 (m3)`.
fn only_number(text: &str) -> Option<usize> {
    let name = text.split(['(', '[']).next()?;
    name.trim_matches(|sign: char| !sign.is_ascii_digit()).parse().ok()
}

/// The minutes since midnight of a heading such as `00:30`, `kWh 0.30`, `12:30 AM` or `00:30-01:00`, or of `00-01`.
pub(super) fn clock_minutes(text: &str) -> Option<usize> {
    // A workbook gives a time of day a date around 1900.
    let has_day = text.starts_with("1899-") || text.starts_with("1900-");
    let text = if has_day { text.split_once(' ')?.1 } else { text };
    let text = text.trim_start_matches(|sign: char| !sign.is_ascii_digit());
    let (hour, rest) = split_number(text).filter(|(hour, _)| *hour <= DAY_HOURS[2])?;
    if let Some(end) = rest.trim_start().strip_prefix(['-', '–']) {
        let (end, rest) = split_number(end.trim_start())?;
        return (rest.is_empty() && end % 24 == (hour + 1) % 24).then_some(hour * HOUR_MINUTES);
    }
    let (minute, rest) = split_number(rest.strip_prefix([':', '.'])?).filter(|(minute, _)| *minute < HOUR_MINUTES)?;
    let rest = [":00", ".00", ":59"].iter().find_map(|seconds| rest.strip_prefix(seconds)).unwrap_or(rest);
    if rest.starts_with(['.', ':', '/']) || rest.split(|sign: char| !sign.is_ascii_digit()).any(|it| it.len() > 2) {
        return None;
    }
    let half = rest.trim_start().get(..2).unwrap_or_default();
    let hour = match half.to_ascii_lowercase().as_str() {
        "am" => hour % 12,
        "pm" => hour % 12 + 12,
        _ => hour,
    };
    // Some files end the day at 23:59.
    Some(hour * HOUR_MINUTES + minute + usize::from(minute == HOUR_MINUTES - 1))
}

/// Splits off a number of one or two digits.
fn split_number(text: &str) -> Option<(usize, &str)> {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    if digits > 2 { None } else { Some((text[..digits].parse().ok()?, &text[digits..])) }
}

impl Numbering {
    /// `None` unless most cells of `column` are small whole numbers. The options may say that they are ends, and how long
    /// their periods are.
    pub(super) fn of(
        sheet: &Sheet,
        column: usize,
        are_ends: bool,
        given_us: Option<i64>,
    ) -> anyhow::Result<Option<Self>> {
        let mut counts = [0_usize; 1 << u8::BITS];
        let mut numbers = 0;
        let mut others = 0;
        let mut rows = sheet.rows()?;
        while others < numbers + SAMPLE_CELLS
            && let Some((_, row)) = rows.next()?
        {
            match row.get(column).unwrap_or_default().parse::<u8>() {
                Ok(number) => {
                    counts[usize::from(number)] += 1;
                    numbers += 1;
                }
                Err(_) => others += 1,
            }
        }
        if numbers == 0 || numbers < others {
            return Ok(None);
        }
        // A rare number is a typing error, or belongs to the longest day.
        let most = counts.iter().copied().max().unwrap_or_default();
        let is_usual = |count: &usize| 2 * count >= most;
        let highest = counts.iter().rposition(is_usual).unwrap_or_default();
        let given = PER_HOUR.into_iter().find(|per_hour| Some(length_us(*per_hour)) == given_us);
        let per_hour = given.or(per_hour_of(highest)).or((highest <= DAY_HOURS[2]).then_some(1));
        Ok(Some(match per_hour {
            Some(1) if counts[0] > 0 && counts[0] >= counts[24] && !are_ends => Self::Clock,
            Some(per_hour) if !is_usual(&counts[0]) && (are_ends || highest >= 24) => Self::FromOne { per_hour },
            _ => Self::Unclear { highest },
        }))
    }

    /// Counts `number` from midnight on a short `day` whose `numbers` follow the clock, as 1, 2, 4 … 24 do.
    pub(super) fn without_skipped_hour(
        self,
        number: usize,
        day: &Day,
        numbers: &BTreeSet<usize>,
    ) -> Result<usize, String> {
        let Self::FromOne { per_hour } = self else { return Ok(number) };
        if !numbers.contains(&(24 * per_hour)) {
            return Ok(number);
        }
        let before = Day { end_us: day.change_us, ..*day }.periods(length_us(per_hour));
        // The last period before the change is named after its end, which is either 02:00 or 03:00.
        let candidates = [before + 1, before].map(|first| first..first + per_hour);
        match candidates.into_iter().find(|hour| numbers.range(hour.clone()).next().is_none()) {
            Some(skipped) if skipped.contains(&number) => Err(format!("summer time skips the period {number}")),
            Some(skipped) if number >= skipped.end => Ok(number - per_hour),
            _ => Ok(number),
        }
    }

    /// The period with a number that counts from 1.
    pub(super) fn period_us(self, number: usize, day: &Day) -> Result<Range<i64>, String> {
        let length_us = match self {
            Self::FromOne { per_hour } => length_us(per_hour),
            Self::Unclear { highest } if highest == day.periods(HOUR_US) => HOUR_US,
            Self::Clock | Self::Unclear { .. } => {
                return Err("the numbers do not show whether a day begins with 0 or 1: for 1, set --times-are-ends, \
                    and --interval-length unless they count hours; for hours from 0, end --time-format with ' %H'"
                    .to_owned());
            }
        };
        let count = day.periods(length_us);
        if (1..=count).contains(&number) {
            return Ok(day.period_us(number - 1, length_us));
        }
        let problem = format!("the periods of its day have the numbers 1 to {count}, and not {number}");
        Err(if day.is_short() { format!("{problem}: {ZONE_ADVICE}") } else { problem })
    }
}
