//! Explains why a written time is refused, and finds the `--time-format` that would read it. Pure.

use jiff::civil::DateTime;
use jiff::fmt::strtime::{self, BrokenDownTime};
use jiff::{SignedDuration, Timestamp, ZonedDateTime};

use super::dates;

/// Forms of dates that are read only with `--time-format`, the likeliest first.
const DATES: [&str; 16] = [
    "%Y%m%d",
    "%d%m%Y",
    "%d/%m/%Y",
    "%m/%d/%Y",
    "%d-%m-%y",
    "%d.%m.%y",
    "%d/%m/%y",
    "%m/%d/%y",
    "%d. %b %Y",
    "%d. %B %Y",
    "%d %b %Y",
    "%d %B %Y",
    "%d-%b-%Y",
    "%d-%b-%y",
    "%b %d, %Y",
    "%B %d, %Y",
];
const MONTH_FIRST_DATES: [&str; 3] = ["%m-%d-%Y", "%m.%d.%Y", "%m/%d/%Y"];
/// What may follow a date.
const CLOCKS: [&str; 10] =
    ["", " %H:%M", " %H:%M:%S", " %H.%M", " %H.%M.%S", " %I:%M %p", " %I:%M:%S %p", "%H%M", "%H%M%S", "T%H%M%S"];
/// No two time zones are further apart, so no zone explains a time that is further ahead.
const ZONES_APART: SignedDuration = SignedDuration::from_hours(26);

/// For a text that is no time in any of the usual forms.
pub(super) fn explain_unread(text: &str) -> String {
    if text.contains('/') && !text.contains(' ') && dates::has_date(text) {
        return format!(
            "`{text}` does not show whether the day or the month comes first: give its form, as in --time-format \
             '%d/%m/%Y'"
        );
    }
    let advice = match find(text, &DATES) {
        Some((format, local)) => {
            format!("if it means {}, set --time-format '{format}'", local.strftime("%-d %B %Y %H:%M"))
        }
        None if text.contains(char::is_alphabetic) => {
            "give its form with --time-format, in which %b is an English month such as Oct".to_owned()
        }
        None => "give its form, as in --time-format '%d/%m/%Y %H:%M'".to_owned(),
    };
    format!("`{text}` is not a time such as 2026-12-20 18:00: {advice}")
}

/// For a text that is read as a `time` after `now`.
pub(super) fn explain_future(text: &str, time: Timestamp, now: &ZonedDateTime) -> String {
    let advice = match find(text, &MONTH_FIRST_DATES) {
        Some((format, local)) if local <= now.datetime() && local.date() != now.date() => {
            format!("if its month comes before its day, set --time-format '{format}'")
        }
        _ if time.duration_since(now.timestamp()) <= ZONES_APART => {
            "if its time zone is wrong, set --time-zone".to_owned()
        }
        _ => "check its date, and the clock of the device that wrote it".to_owned(),
    };
    format!("`{text}` is in the future; {advice}")
}

/// The first format with one of `dates` that reads `text` as a time of this century, and that time.
fn find(text: &str, dates: &[&str]) -> Option<(String, DateTime)> {
    let fitting = dates.iter().filter(|date| BrokenDownTime::parse_prefix(date, text).is_ok());
    let mut formats = fitting.flat_map(|date| CLOCKS.iter().map(move |clock| format!("{date}{clock}")));
    formats.find_map(|format| {
        let local = strtime::parse(&format, text).and_then(|parts| parts.to_datetime()).ok()?;
        (2000..2100).contains(&local.year()).then_some((format, local))
    })
}
