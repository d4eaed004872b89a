//! The days on which a schedule's windows begin: seasons, dates, weekdays and public holidays.

use std::fmt;
use std::str::FromStr;

use jiff::civil::Date;
use kvarter_conventions::{Calendar, CalendarDate, OwnDays};

const HOLIDAYS: &str = "holidays";
const WEEKDAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];
const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
/// It has every day that any year has.
const LEAP_YEAR: i16 = 2028;

const DAYS_FORM: &str = "write MONTH-DAY for each year (06-05 is 5 June; 05-15..09-15), months (may..sep), a date \
                         (2027-06-05, 2027-06-01..2027-06-14), or `holidays`";
const OWN_DAYS_FORM: &str = "write MONTH-DAY for each year (06-05 is 5 June; 12-27..12-31), or a date (2027-06-05, \
                             2027-06-01..2027-06-14)";
const TWO_DIGITS: &str = "write the month and then the day with two digits each: 06-05 is 5 June, and 05-06 is 6 May";
const REVERSED: &str = "its last day is before its first, which would make most of each year a holiday";
const NO_SUCH_DAY: &str = "there is no such day in that month";
const WEEKDAYS_FORM: &str = "write mon, tue, wed, thu, fri, sat or sun, a range such as mon..fri, or `holidays`";

type MonthAndDay = (i8, i8);

/// An entry of `days` or `except`. Ranges include both ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Days {
    /// It may last over the new year.
    Yearly(MonthAndDay, MonthAndDay),
    Dates(Date, Date),
    Holidays,
}

/// An entry of `weekdays`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Weekdays {
    /// Days after Monday. It may last over the weekend.
    Range(usize, usize),
    Holidays,
}

impl Days {
    pub(crate) fn contains(self, date: Date, holidays: &Calendar) -> bool {
        match self {
            Self::Yearly(first, last) => is_in_cycle(first, last, (date.month(), date.day())),
            Self::Dates(first, last) => (first..=last).contains(&date),
            Self::Holidays => holidays.is_holiday(date.year(), date.month(), date.day()),
        }
    }
}

impl Weekdays {
    pub(crate) fn contains(self, date: Date, holidays: &Calendar) -> bool {
        match self {
            Self::Range(first, last) => {
                is_in_cycle(first, last, usize::from(date.weekday().to_monday_zero_offset().unsigned_abs()))
            }
            Self::Holidays => Days::Holidays.contains(date, holidays),
        }
    }
}

/// Reads days of the town's calendar, which are written like those of a schedule: `12-24`, or `2027-06-01..2027-06-14`.
pub fn parse_own_days(text: &str) -> Result<OwnDays, &'static str> {
    let parts = |date: Date| (date.year(), date.month(), date.day());
    match text.parse::<Days>() {
        Ok(Days::Yearly(..)) if compact(text).split(['-', '.']).any(|part| part.len() == 1) => Err(TWO_DIGITS),
        Ok(Days::Yearly(first, last)) if is_reversed(first, last) => Err(REVERSED),
        Ok(Days::Yearly(first, last)) => Ok(OwnDays::Yearly(first, last)),
        Ok(Days::Dates(first, last)) if first.year() > 0 => Ok(OwnDays::Dates(parts(first), parts(last))),
        Ok(_) | Err(DAYS_FORM) => Err(OWN_DAYS_FORM),
        Err(mistake) => Err(mistake),
    }
}

/// Whether a yearly period runs over the new year and on for more than six months, as `12-31..12-27` does.
fn is_reversed(first: MonthAndDay, last: MonthAndDay) -> bool {
    last < first && (last.0 + 6, last.1) > first
}

/// The form in which [`parse_own_days`] reads them.
pub fn own_days_text(days: OwnDays) -> String {
    let text = |(year, month, day): CalendarDate| format!("{year:04}-{month:02}-{day:02}");
    match days {
        OwnDays::Yearly(first, last) => Days::Yearly(first, last).to_string(),
        OwnDays::Dates(first, last) if first == last => text(first),
        OwnDays::Dates(first, last) => format!("{}..{}", text(first), text(last)),
    }
}

fn is_in_cycle<T: Ord + Copy>(first: T, last: T, value: T) -> bool {
    if first <= last { (first..=last).contains(&value) } else { value >= first || value <= last }
}

/// In lower case, without spaces, and with `..` for a dash.
pub(crate) fn compact(text: &str) -> String {
    text.split_whitespace().collect::<String>().to_lowercase().replace('–', "..")
}

impl FromStr for Days {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = compact(text);
        if text == HOLIDAYS {
            return Ok(Self::Holidays);
        }
        let (first, last) = text.split_once("..").unwrap_or((&text, &text));
        let begin = yearly_day(first).or_else(|| month(first).map(|month| (month.month(), 1)));
        let end = yearly_day(last).or_else(|| month(last).map(|month| (month.month(), month.days_in_month())));
        if let Some((begin, end)) = begin.zip(end) {
            return Ok(Self::Yearly(begin, end));
        }
        if is_after_its_month(first) || is_after_its_month(last) {
            return Err(NO_SUCH_DAY);
        }
        let (first, last) = date(first).zip(date(last)).ok_or(DAYS_FORM)?;
        if last < first {
            return Err("its last day is before its first");
        }
        Ok(Self::Dates(first, last))
    }
}

/// The first day of `may`, `sep` or `09`. A single digit is refused, since it may mean a day.
fn month(text: &str) -> Option<Date> {
    let is_meant =
        |name: &str, number: i8| (text.len() >= 3 && name.starts_with(text)) || text == format!("{number:02}");
    let (_, number) = MONTHS.into_iter().zip(1..=12).find(|(name, number)| is_meant(name, *number))?;
    Date::new(LEAP_YEAR, number, 1).ok()
}

/// Such as `09-31` or `2027-02-29`.
fn is_after_its_month(text: &str) -> bool {
    let is_day = |text: &str| yearly_day(text).is_some() || date(text).is_some();
    let Some((month, "29" | "30" | "31")) = text.rsplit_once('-') else { return false };
    !is_day(text) && is_day(&format!("{month}-01"))
}

fn yearly_day(text: &str) -> Option<MonthAndDay> {
    let (month, day) = text.split_once('-')?;
    let date = Date::new(LEAP_YEAR, month.parse().ok()?, day.parse().ok()?).ok()?;
    Some((date.month(), date.day()))
}

/// The year has four digits, so that a date in another order is refused.
fn date(text: &str) -> Option<Date> {
    let (year, rest) = text.split_once('-').filter(|(year, _)| year.len() == 4)?;
    let (month, day) = yearly_day(rest)?;
    Date::new(year.parse().ok()?, month, day).ok()
}

impl FromStr for Weekdays {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = compact(text).replace('-', "..");
        if text == HOLIDAYS {
            return Ok(Self::Holidays);
        }
        let weekday = |word: &str| WEEKDAYS.iter().position(|name| word.len() >= 3 && name.starts_with(word));
        let (first, last) = text.split_once("..").unwrap_or((&text, &text));
        let (first, last) = weekday(first).zip(weekday(last)).ok_or(WEEKDAYS_FORM)?;
        Ok(Self::Range(first, last))
    }
}

impl fmt::Display for Days {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let yearly = |(month, day): MonthAndDay| format!("{month:02}-{day:02}");
        match *self {
            Self::Yearly(first, last) => write_range(f, &yearly(first), &yearly(last)),
            Self::Dates(first, last) => write_range(f, &first.to_string(), &last.to_string()),
            Self::Holidays => f.write_str(HOLIDAYS),
        }
    }
}

impl fmt::Display for Weekdays {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Range(first, last) => write_range(f, &WEEKDAYS[first][..3], &WEEKDAYS[last][..3]),
            Self::Holidays => f.write_str(HOLIDAYS),
        }
    }
}

fn write_range(f: &mut fmt::Formatter<'_>, first: &str, last: &str) -> fmt::Result {
    if first == last { f.write_str(first) } else { write!(f, "{first}..{last}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_that_does_not_exist_or_may_be_in_another_order_is_refused() {
        for text in ["", "5", "ma", "13-01", "5/6", "5.6.", "05-06-2027", "05-06-27", "05-01..2027-09-30"] {
            assert_eq!(text.parse::<Days>(), Err(DAYS_FORM), "{text}");
        }
        for text in ["02-30", "05-01..09-31", "2027-02-29"] {
            assert_eq!(text.parse::<Days>(), Err(NO_SUCH_DAY), "{text}");
        }
        assert_eq!("2027-06-02..2027-06-01".parse::<Days>(), Err("its last day is before its first"));
        for text in ["", "s", "mon..", "man", "1"] {
            assert_eq!(text.parse::<Weekdays>(), Err(WEEKDAYS_FORM), "{text}");
        }
    }

    #[test]
    fn the_towns_own_days_are_written_like_those_of_a_schedule() {
        for text in ["06-05", "12-24..01-02", "2027-06-07", "2027-06-07..2027-06-11"] {
            assert_eq!(own_days_text(parse_own_days(text).unwrap()), text);
        }
        for text in ["holidays", "24/12", "0000-12-24"] {
            assert_eq!(parse_own_days(text), Err(OWN_DAYS_FORM), "{text}");
        }
        assert_eq!(parse_own_days("5-6"), Err(TWO_DIGITS));
        for text in ["12-31..12-27", "08-08..06-26"] {
            assert_eq!(parse_own_days(text), Err(REVERSED), "{text}");
        }
        assert_eq!(parse_own_days("02-30"), Err(NO_SUCH_DAY));
    }

    #[test]
    fn a_month_stands_for_all_its_days() {
        for (typed, stored) in
            [("May..Sep", "05-01..09-30"), ("11-15..02", "11-15..02-29"), ("december", "12-01..12-31")]
        {
            assert_eq!(typed.parse::<Days>().unwrap().to_string(), stored);
        }
    }

    #[test]
    fn seasons_and_weekdays_may_wrap() {
        let days = [(12, 30), (12, 31), (1, 1), (1, 2)].map(|(month, day)| jiff::civil::date(2027, month, day));
        let season: Days = "12-31..01-01".parse().unwrap();
        assert_eq!(days.map(|day| season.contains(day, Calendar::NONE)), [false, true, true, false]);
        // Thursday, Friday, Friday and Saturday.
        let weekdays: Weekdays = "sat..thu".parse().unwrap();
        assert_eq!(days.map(|day| weekdays.contains(day, Calendar::NONE)), [true, false, false, true]);
    }
}
