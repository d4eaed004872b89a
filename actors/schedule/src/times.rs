//! When a schedule is on by its days and hours. Each answer is computed from the time alone, so there is nothing to
//! catch up with after downtime.

use std::ops::Range;
use std::str::FromStr;

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};
use kvarter_control::Time;
use kvarter_conventions::time::as_f64::DAY_S;
use kvarter_conventions::{Calendar, Country, Point};

use crate::days::{Days, Weekdays};
use crate::document::Document;
use crate::error::{Mistake, ScheduleError, check_count};
use crate::hours::Hours;

/// Entries of `days`, of `weekdays` and of `except`.
pub const DAY_ENTRIES_MAX: usize = 100;
/// Entries of `hours`.
pub const HOURS_MAX: usize = 12;

/// A search for the next switching widens in these steps, days. Two leap days are at most eight years apart.
const SEARCH_DAYS: [f64; 4] = [2.0, 40.0, 400.0, 8.0 * 366.0];

#[derive(Clone, Debug, PartialEq)]
pub struct Times {
    days: Vec<Days>,
    weekdays: Vec<Weekdays>,
    except: Vec<Days>,
    /// The country that the document names.
    country: Option<&'static Country>,
    town: Calendar,
    hours: Vec<Hours>,
    /// Of no meaning if no window uses the sun.
    place: Point,
}

/// The begin or the end of a window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Switching {
    pub time: Time,
    pub is_on: bool,
}

impl Times {
    /// Reads a document whose `holidays` are those of the town's calendar.
    pub fn read(document: &Document, town: &Calendar) -> Result<Self, ScheduleError> {
        let hours = entries("hours", &document.hours, HOURS_MAX)?;
        Ok(Self {
            days: entries("days", &document.days, DAY_ENTRIES_MAX)?,
            weekdays: entries("weekdays", &document.weekdays, DAY_ENTRIES_MAX)?,
            except: entries("except", &document.except, DAY_ENTRIES_MAX)?,
            country: country(document)?,
            town: town.clone(),
            hours: if hours.is_empty() { vec![Hours::ALL_DAY] } else { hours },
            place: place(document)?,
        })
    }

    /// Refuses a document that uses `holidays` and names no country. That is needed where the town's holidays are not
    /// known.
    pub fn require_country(document: &Document) -> Result<(), ScheduleError> {
        if document.uses_holidays() && document.country.is_empty() { Err(unknown_country("")) } else { Ok(()) }
    }

    /// The days for which `holidays` stands: those of the town's calendar, with the country that the document names.
    ///
    /// The country of the town's time zone does not override the calendar, since releases up to 0.2.0 wrote it into
    /// every schedule that named none.
    pub fn holidays(&self, zone: &TimeZone) -> Calendar {
        let mut holidays = self.town.or_of_time_zone(zone.iana_name());
        if self.country.is_some() && self.country != zone.iana_name().and_then(Country::with_time_zone) {
            holidays.country = self.country;
        }
        holidays
    }

    /// Whether the town's calendar replaces the country that the document names, which should then not be shown.
    pub fn is_country_replaced(&self, zone: &TimeZone) -> bool {
        self.country.is_some() && self.holidays(zone).country != self.country
    }

    /// Whether a window is open, and when that next changes, if it does within two days.
    pub fn at(&self, now: Time, zone: &TimeZone) -> (bool, Option<Time>) {
        let horizon = now.plus_seconds(2.0 * DAY_S);
        match self.windows(now..horizon, zone).first() {
            Some(window) if window.start == now => (true, Some(window.end).filter(|end| *end < horizon)),
            later => (false, later.map(|window| window.start)),
        }
    }

    /// The parts of `span` in which it is on, in the order of time. They neither overlap nor touch.
    pub fn windows(&self, span: Range<Time>, zone: &TimeZone) -> Vec<Range<Time>> {
        let holidays = self.holidays(zone);
        let mut windows = Vec::new();
        for date in dates_around(&span, zone).filter(|date| self.counts(*date, &holidays)) {
            let of_date = self.hours.iter().filter_map(|hours| hours.on(date, zone, self.place));
            windows.extend(of_date.map(|window| window.start.max(span.start)..window.end.min(span.end)));
        }
        windows.retain(|window| !window.is_empty());
        windows.sort_by_key(|window| window.start);
        windows.dedup_by(|later, earlier| {
            let is_joined = later.start <= earlier.end;
            if is_joined {
                earlier.end = earlier.end.max(later.end);
            }
            is_joined
        });
        windows
    }

    /// Those within `span`, in the order of time.
    pub fn switchings(&self, span: Range<Time>, zone: &TimeZone) -> Vec<Switching> {
        // A window that is open before the span does not begin in it.
        let windows = self.windows(Time(span.start.0 - 1)..span.end, zone);
        let edges = |window: &Range<Time>| {
            [Switching { time: window.start, is_on: true }, Switching { time: window.end, is_on: false }]
        };
        windows.iter().flat_map(edges).filter(|switching| span.contains(&switching.time)).collect()
    }

    /// The first one at `from` or within eight years after it.
    pub fn next_switching(&self, from: Time, zone: &TimeZone) -> Option<Switching> {
        if self.is_always_on() {
            return None;
        }
        let first_within = |days: f64| self.switchings(from..from.plus_seconds(days * DAY_S), zone).first().copied();
        SEARCH_DAYS.into_iter().find_map(first_within)
    }

    /// Whether it names no days and no hours.
    pub fn is_always_on(&self) -> bool {
        self.days.is_empty() && self.weekdays.is_empty() && self.except.is_empty() && self.hours == [Hours::ALL_DAY]
    }

    /// Whether windows begin on this day.
    fn counts(&self, date: Date, holidays: &Calendar) -> bool {
        let is_in = |entries: &[Days]| entries.iter().any(|days| days.contains(date, holidays));
        (self.days.is_empty() || is_in(&self.days))
            && (self.weekdays.is_empty() || self.weekdays.iter().any(|days| days.contains(date, holidays)))
            && !is_in(&self.except)
    }
}

/// The dates whose windows can reach into `span`.
pub(crate) fn dates_around(span: &Range<Time>, zone: &TimeZone) -> impl Iterator<Item = Date> {
    let date = |time: Time| zone.to_datetime(Timestamp::from_microsecond(time.0).unwrap_or_default()).date();
    let first = date(span.start).saturating_sub(2.days());
    let last = date(span.end).saturating_add(1.day());
    std::iter::successors(Some(first), |date| date.tomorrow().ok()).take_while(move |date| *date <= last)
}

fn entries<T>(field: &str, texts: &[String], count_max: usize) -> Result<Vec<T>, ScheduleError>
where
    T: FromStr<Err = &'static str>,
{
    check_count(field, texts.len(), count_max)?;
    let entry = |(index, text): (usize, &String)| {
        let malformed =
            |form: &str| Mistake::Malformed.of(format!("{field}[{index}]"), text, format!("`{text}`: {form}"));
        text.parse::<T>().map_err(malformed)
    };
    texts.iter().enumerate().map(entry).collect()
}

fn country(document: &Document) -> Result<Option<&'static Country>, ScheduleError> {
    let code = &document.country;
    let country = Country::with_code(code);
    if country.is_some() || code.is_empty() { Ok(country) } else { Err(unknown_country(code)) }
}

fn unknown_country(code: &str) -> ScheduleError {
    let known: Vec<_> = Country::all().iter().map(|country| country.code).collect();
    let whose = if code.is_empty() { "this town".to_owned() } else { format!("`{code}`") };
    let message = format!(
        "the public holidays of {whose} are not known: enter their dates with `kvarter calendar add`, or name one of \
         these countries: {}",
        known.join(", ")
    );
    Mistake::UnknownCountry.of("country", code, message)
}

fn place(document: &Document) -> Result<Point, ScheduleError> {
    match document.at {
        Some(place) => place.point().ok_or_else(|| {
            let place = format!("{},{}", place.latitude, place.longitude);
            Mistake::Malformed.of("at", &place, format!("{place} is not a latitude and a longitude"))
        }),
        None if document.uses_sun() => {
            let message =
                "the times of the sun need a place, and no device has a location: give a latitude and a longitude";
            Err(Mistake::NoPlace.of("at", "", message))
        }
        None => Ok(Point::default()),
    }
}

#[cfg(test)]
mod tests;
