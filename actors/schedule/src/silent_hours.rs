//! The hours in which a device may send nothing, such as `17:00..08:00, sun` for a car park.
//!
//! [`SilentHours`] is the setting as people write it. [`SilentTimes`] applies it to a time zone and a place, and says
//! when a device that has stopped reporting is overdue.

use std::fmt;
use std::ops::Range;
use std::str::FromStr;

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};
use kvarter_conventions::time::DAY_US;
use kvarter_conventions::{Calendar, Point};

use crate::days::Weekdays;
use crate::hours::Hours;

/// Removes the setting, so that the default of the device's kind applies.
const AUTO: &str = "auto";
/// The device is expected at all hours, even if its kind has silent hours.
const NEVER: &str = "never";

const ENTRIES_MAX: usize = 14;
/// Windows are searched for this many days, which is longer than any polar night.
const SEARCHED_DAYS: usize = 400;
/// A device is overdue once it has missed this many whole periods between silent hours, however short those are.
const MISSED_PERIODS: i64 = 3;
/// The Earth turns by one degree in this time.
const DEGREE_S: f64 = 240.0;

/// An inverter that is fed by its panels switches off when they give too little power.
const INVERTER: &str = "sunset-2h..sunrise+2h";
/// Without a place, only the middle of the day is sure to have sun.
const INVERTER_WITHOUT_PLACE: &str = "14:00..11:00";

const FORM: &str = "write hours such as 17:00..08:00 or sunset..sunrise, weekdays such as sat..sun, or both, as in \
                    `mon..fri 18:00..06:00`, with commas between several; or write `auto` or `never`";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SilentHours {
    entries: Vec<SilentWindow>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct SilentWindow {
    /// The days on which the window begins. `None` stands for every day.
    weekdays: Option<Weekdays>,
    hours: Hours,
}

/// Silent hours at a place. All times are microseconds since 1970.
#[derive(Clone, Debug)]
pub struct SilentTimes {
    entries: Vec<SilentWindow>,
    zone: TimeZone,
    place: Point,
}

impl SilentHours {
    /// Checks what a person has typed, and returns the text to store. That is empty if the setting is to be removed.
    pub fn normalise(typed: &str) -> Result<String, String> {
        if typed.trim().is_empty() || typed.trim().eq_ignore_ascii_case(AUTO) {
            return Ok(String::new());
        }
        let hours: Self = typed.parse()?;
        let text = hours.to_string();
        let times = hours.at(TimeZone::UTC, None);
        if times.overdue_at_us(0, 0) > 8 * DAY_US {
            return Err(format!(
                "the silent hours `{text}` leave no time in which the device is expected: shorten them, or take the \
                 device out of service"
            ));
        }
        Ok(text)
    }

    /// The default for solar plants.
    pub fn of_inverter(has_place: bool) -> Self {
        let text = if has_place { INVERTER } else { INVERTER_WITHOUT_PLACE };
        text.parse().expect("the default hours are valid")
    }

    pub fn is_never(&self) -> bool {
        self.entries.is_empty()
    }

    pub fn uses_sun(&self) -> bool {
        self.entries.iter().any(|entry| entry.hours.uses_sun())
    }

    /// Without a place, the sun rises at about 06:00 and sets at about 18:00.
    pub fn at(self, zone: TimeZone, place: Option<Point>) -> SilentTimes {
        let on_equator = || {
            let offset_s = zone.to_offset(Timestamp::UNIX_EPOCH).seconds();
            Point::from_degrees(0.0, f64::from(offset_s) / DEGREE_S)
        };
        let place = place.or_else(on_equator).unwrap_or_default();
        SilentTimes { entries: self.entries, zone, place }
    }
}

impl SilentTimes {
    /// The time after which a device that last reported at `since_us` has been quiet for too long.
    ///
    /// The timeout does not run during silent hours. For example, with `17:00..08:00` and a timeout of 90 minutes, a
    /// last report at 16:30 is overdue at 09:00. So that a daily sensor is still found within days, each whole period
    /// between silent hours uses up at least a third of the timeout. The result is never earlier than without silent
    /// hours.
    pub fn overdue_at_us(&self, since_us: i64, timeout_us: i64) -> i64 {
        let earliest_us = since_us.saturating_add(timeout_us);
        let mut awake_us = since_us;
        let mut left_us = timeout_us;
        for window in self.windows_after(since_us) {
            if awake_us.saturating_add(left_us).max(earliest_us) < window.start {
                break;
            }
            let period_us = window.start - awake_us;
            if period_us > 0 {
                let is_whole = awake_us > since_us;
                let used_us = if is_whole { period_us.max(timeout_us / MISSED_PERIODS) } else { period_us };
                left_us = (left_us - used_us).max(0);
            }
            awake_us = awake_us.max(window.end);
        }
        awake_us.saturating_add(left_us).max(earliest_us)
    }

    /// When the silent hours that contain `time_us` end, or `None` if the device is expected at that time.
    pub fn end_us(&self, time_us: i64) -> Option<i64> {
        Some(self.overdue_at_us(time_us, 0)).filter(|end_us| *end_us > time_us)
    }

    /// Whether any part of `span_us` lies in silent hours.
    pub fn overlaps(&self, span_us: Range<i64>) -> bool {
        self.windows_after(span_us.start).next().is_some_and(|window| window.start < span_us.end)
    }

    /// The windows that end after `time_us`, in the order of their begins. They may overlap.
    fn windows_after(&self, time_us: i64) -> impl Iterator<Item = Range<i64>> {
        let today = Timestamp::from_microsecond(time_us).map(|time| self.zone.to_datetime(time).date());
        // A window ends on the second day after its date at the latest.
        let first = today.and_then(|today| today.checked_sub(2.days())).ok();
        let dates = std::iter::successors(first, |date| date.tomorrow().ok()).take(SEARCHED_DAYS);
        dates.flat_map(move |date| self.windows_on(date)).filter(move |window| window.end > time_us)
    }

    fn windows_on(&self, date: Date) -> Vec<Range<i64>> {
        let entries =
            self.entries.iter().filter(|entry| entry.weekdays.is_none_or(|days| days.contains(date, Calendar::NONE)));
        let windows = entries.filter_map(|entry| entry.hours.on(date, &self.zone, self.place));
        let mut windows: Vec<Range<i64>> = windows.map(|window| window.start.0..window.end.0).collect();
        windows.retain(|window| !window.is_empty());
        windows.sort_by_key(|window| window.start);
        windows
    }
}

impl SilentWindow {
    fn parse(text: &str) -> Option<Self> {
        let weekdays = |text: &str| text.parse::<Weekdays>().ok().filter(|days| matches!(days, Weekdays::Range(..)));
        if let Some(days) = weekdays(text) {
            return Some(Self { weekdays: Some(days), hours: Hours::ALL_DAY });
        }
        if let Ok(hours) = text.parse::<Hours>() {
            return Some(Self { weekdays: None, hours });
        }
        let (days, hours) = text.split_once(' ')?;
        Some(Self { weekdays: Some(weekdays(days)?), hours: hours.parse().ok()? })
    }
}

impl FromStr for SilentHours {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.trim().eq_ignore_ascii_case(NEVER) {
            return Ok(Self { entries: Vec::new() });
        }
        let mut entries = Vec::new();
        for typed in text.split([',', ';']).map(str::trim) {
            if entries.len() == ENTRIES_MAX {
                return Err(format!("silent hours may have at most {ENTRIES_MAX} entries"));
            }
            entries.push(
                SilentWindow::parse(typed)
                    .ok_or_else(|| format!("`{typed:.60}` is not valid as silent hours: {FORM}"))?,
            );
        }
        Ok(Self { entries })
    }
}

impl fmt::Display for SilentHours {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_never() {
            return f.write_str(NEVER);
        }
        let entries: Vec<String> = self.entries.iter().map(SilentWindow::to_string).collect();
        f.write_str(&entries.join(", "))
    }
}

impl fmt::Display for SilentWindow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.weekdays {
            Some(days) if self.hours == Hours::ALL_DAY => write!(f, "{days}"),
            Some(days) => write!(f, "{days} {}", self.hours),
            None => write!(f, "{}", self.hours),
        }
    }
}

#[cfg(test)]
mod tests {
    use kvarter_conventions::time::{HOUR_US, MINUTE_US};

    use super::*;

    const TROMSO: Point = Point { latitude_e7: 696_500_000, longitude_e7: 189_600_000 };

    fn zone() -> TimeZone {
        TimeZone::get("Europe/Copenhagen").unwrap()
    }

    /// When a device that last reported at the local time `since` is overdue.
    fn overdue(hours: SilentHours, since: &str, timeout_us: i64) -> String {
        let since_us = zone().to_timestamp(since.parse().unwrap()).unwrap().as_microsecond();
        let overdue_us = hours.at(zone(), Some(TROMSO)).overdue_at_us(since_us, timeout_us);
        Timestamp::from_microsecond(overdue_us)
            .unwrap()
            .to_zoned_datetime(zone())
            .strftime("%Y-%m-%d %H:%M")
            .to_string()
    }

    #[test]
    fn silent_hours_are_read_as_people_type_them() {
        for (typed, stored) in [
            ("17:00-8:00", "17:00..08:00"),
            ("Mon-Fri 18..6; sat - sun", "mon..fri 18:00..06:00, sat..sun"),
            ("sunset..sunrise", "sunset..sunrise"),
            ("Never", "never"),
            ("auto", ""),
        ] {
            assert_eq!(SilentHours::normalise(typed).as_deref(), Ok(stored));
            assert_eq!(SilentHours::normalise(stored).as_deref(), Ok(stored));
        }
        for typed in ["night", "17:00", "17..25", "holidays", "sun,", "8..8", "mon..sun"] {
            assert!(SilentHours::normalise(typed).is_err(), "{typed}");
        }
        assert!(SilentHours::normalise(&["1..2"; 15].join(",")).unwrap_err().contains("at most 14"));
    }

    #[test]
    fn the_timeout_does_not_run_during_silent_hours() {
        let car_park = |since| overdue("17..8, sun".parse().unwrap(), since, 90 * MINUTE_US);
        assert_eq!(car_park("2026-03-25 10:00"), "2026-03-25 11:30");
        assert_eq!(car_park("2026-03-25 16:30"), "2026-03-26 09:00");
        assert_eq!(car_park("2026-03-26 03:00"), "2026-03-26 09:30");
        assert_eq!(car_park("2026-03-28 16:30"), "2026-03-30 09:00", "summer time begins on that Sunday");
    }

    #[test]
    fn a_daily_sensor_is_overdue_within_days_although_it_is_expected_for_only_an_hour_a_day() {
        assert_eq!(overdue("13..12".parse().unwrap(), "2026-01-01 12:30", 84 * HOUR_US), "2026-01-05 12:00");
    }

    #[test]
    fn an_inverter_is_expected_in_the_polar_day_and_not_in_the_polar_night() {
        let inverter = |since| overdue(SilentHours::of_inverter(true), since, 15 * MINUTE_US);
        assert_eq!(inverter("2026-06-21 21:00"), "2026-06-21 21:15");
        assert!(inverter("2026-06-21 23:30").starts_with("2026-06-22 0"));
        let after_winter = inverter("2026-12-01 12:00");
        assert!(("2027-01-20".."2027-02-05").contains(&after_winter.as_str()), "{after_winter}");
    }
}
