//! Recognises dates, and finds whether those of a file have the day or the month first.
//!
//! `03-04-2026` has the day first, unless the file gives reason to doubt that. `03/04/2026` is read only if other dates
//! of the file show their order.

use std::collections::BTreeSet;

use anyhow::bail;

use super::columns::{Columns, Field};
use super::contents::SAMPLE_CELLS;
use super::periods;
use crate::sheet::Sheet;

/// A time has at least as many digits as a spreadsheet's serial number.
const TIME_DIGITS_MIN: usize = 5;
/// A time has at most so many characters for each digit, as `Monday, 1 December 2026` has.
const CHARACTERS_PER_DIGIT: usize = 5;
/// An order counts as shown if one in so many dates fits only that order. Fewer may be typing errors.
const DATES_PER_PROOF: usize = 100;
/// With so many different hours, a file covers whole days.
const WHOLE_DAY_HOURS: usize = 20;
const MONTHS: u8 = 12;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum DateOrder {
    DayFirst,
    MonthFirst,
}

/// A date that ends with its year.
struct YearLast<'t> {
    first: u8,
    second: u8,
    year: &'t str,
    has_slashes: bool,
    /// What follows the year.
    rest: &'t str,
}

/// What the dates of a file show.
#[derive(Default)]
struct Survey {
    example: String,
    has_slashes: bool,
    dates: usize,
    /// Dates that fit only this order.
    day_first: usize,
    month_first: usize,
    firsts: BTreeSet<u8>,
    seconds: BTreeSet<u8>,
    hours: BTreeSet<u8>,
}

/// Whether the cell could be a date or a time in any format. It is quick, since it sees each row.
pub(super) fn may_be_time(cell: &str) -> bool {
    let digits = cell.bytes().filter(u8::is_ascii_digit).count();
    digits >= TIME_DIGITS_MIN && digits * CHARACTERS_PER_DIGIT >= cell.len() && periods::clock_minutes(cell).is_none()
}

/// Whether the cell begins with a date of this century that is written in digits.
pub(super) fn has_date(cell: &str) -> bool {
    let is_year_first =
        cell.starts_with("20") && matches!(cell.as_bytes(), [_, _, _, _, b'-' | b'/' | b'.', _, _, _, ..]);
    (is_year_first && cell.matches(['-', '/', '.']).count() > 1) || YearLast::of(cell).is_some()
}

impl<'t> YearLast<'t> {
    fn of(text: &'t str) -> Option<Self> {
        let (first, rest) = text.split_once(['-', '.', '/'])?;
        let (second, rest) = rest.split_once(['-', '.', '/'])?;
        let (year, rest) = rest.split_at_checked(4)?;
        if !year.bytes().all(|byte| byte.is_ascii_digit()) || rest.starts_with(|next: char| next.is_ascii_digit()) {
            return None;
        }
        let has_slashes = text[first.len()..].starts_with('/');
        Some(Self { first: first.parse().ok()?, second: second.parse().ok()?, year, has_slashes, rest })
    }
}

impl DateOrder {
    /// Returns the order of the dates with slashes if the file shows it, and a sentence about the order. Fails if other
    /// dates seem to have the month first.
    pub(super) fn of(sheet: &Sheet, columns: &Columns) -> anyhow::Result<(Option<Self>, Option<String>)> {
        let survey = Survey::of(sheet, columns)?;
        let example = &survey.example;
        let is_shown = |count: usize| count > 0 && count * DATES_PER_PROOF >= survey.dates;
        let shown = match (is_shown(survey.day_first), is_shown(survey.month_first)) {
            (true, false) => Some(Self::DayFirst),
            (false, true) => Some(Self::MonthFirst),
            _ => None,
        };
        if survey.has_slashes {
            let note = shown.map(|order| {
                let first = if order == Self::DayFirst { "day" } else { "month" };
                format!("the dates show that the {first} comes first; a file that does not show it needs --time-format")
            });
            return Ok((shown, note));
        }
        if survey.dates == 0 || shown == Some(Self::DayFirst) {
            return Ok((None, None));
        }
        // Whole days that are exactly a month apart are more likely days in succession.
        let has_whole_days = columns.day.is_some() || survey.hours.len() >= WHOLE_DAY_HOURS;
        let has_one_day_of_month = survey.firsts.len() == 1 && survey.seconds.len() > 1 && survey.day_first == 0;
        if shown == Some(Self::MonthFirst) || (has_whole_days && has_one_day_of_month) {
            bail!(
                "{sheet}: dates such as `{example}` seem to have the month before the day: give their form with \
                 --time-format, in which %m is the month and %d is the day"
            );
        }
        Ok((None, Some(format!("dates such as `{example}` are read with the day first; otherwise set --time-format"))))
    }

    /// The text with its date as year, month and day, if that date has slashes.
    pub(super) fn rewrite(self, text: &str) -> Option<String> {
        let YearLast { first, second, year, rest, .. } = YearLast::of(text).filter(|date| date.has_slashes)?;
        let (day, month) = if self == Self::DayFirst { (first, second) } else { (second, first) };
        Some(format!("{year}-{month:02}-{day:02}{rest}"))
    }
}

impl Survey {
    fn of(sheet: &Sheet, columns: &Columns) -> anyhow::Result<Self> {
        let mut survey = Self::default();
        let mut rows = sheet.rows()?;
        let mut count = 0;
        while (count < SAMPLE_CELLS || survey.dates > 0)
            && let Some((_, row)) = rows.next()?
        {
            count += 1;
            let time = columns.cell(row, Field::Time);
            let mut cells = [columns.cell(row, Field::Date), time].into_iter();
            if let Some((cell, date)) = cells.find_map(|cell| Some((cell, YearLast::of(cell)?))) {
                survey.add(cell, &date, if cell == time { date.rest } else { time });
            }
        }
        Ok(survey)
    }

    fn add(&mut self, cell: &str, date: &YearLast<'_>, clock: &str) {
        if self.dates == 0 {
            cell.clone_into(&mut self.example);
            self.has_slashes = date.has_slashes;
        }
        self.dates += 1;
        self.day_first += usize::from(date.first > MONTHS && date.second <= MONTHS);
        self.month_first += usize::from(date.second > MONTHS && date.first <= MONTHS);
        self.firsts.insert(date.first);
        self.seconds.insert(date.second);
        let hour = clock.split(|sign: char| !sign.is_ascii_digit()).find(|digits| !digits.is_empty());
        self.hours.extend(hour.and_then(|hour| hour.parse::<u8>().ok()));
    }
}
