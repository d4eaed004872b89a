//! Computes the days of a schedule's preview: sunrise and sunset, the periods when it is on, and its switching times.
//! This module does no I/O.

use std::ops::Range;

use jiff::Timestamp;
use jiff::civil::Date;
use kvarter_actors::TimeZone;
use kvarter_api::v1::{ScheduleDay, SchedulePreview, ScheduleSpan, ScheduleSwitching};
use kvarter_control::Time;
use kvarter_conventions::time::as_u32::DAY_MINUTES;
use kvarter_conventions::{Calendar, Crossing, Horizon, SolarDay};
use kvarter_schedule::{Document, Place, Switching, Times};
use tonic::Status;

use super::check::Check;
use crate::api::conversion::timestamp;
use crate::api::status;

const DAYS_DEFAULT: u32 = 7;
const DAYS_MAX: u32 = 366;
/// The years in which a preview may start. Within them, date arithmetic cannot overflow.
const YEARS: Range<i16> = 2000..3000;

/// Returns the dates that a preview request asks for, of which there is at least one.
pub(super) fn dates(first_day: &str, days: u32, now: Time, zone: &TimeZone) -> Result<Vec<Date>, Status> {
    let count = status::checked_size("days", days, DAYS_DEFAULT, DAYS_MAX)?;
    let first = if first_day.is_empty() { Some(shown(now, zone).date()) } else { first_day.parse().ok() };
    let Some(first) = first.filter(|date| YEARS.contains(&date.year())) else {
        return Err(status::invalid("first_day", "write a date from the year 2000 on, such as 2027-05-01"));
    };
    Ok(std::iter::successors(Some(first), |date| date.tomorrow().ok()).take(count as usize).collect())
}

/// Builds a preview in which only `days`, `switchings` and `later_switching` are set.
pub(super) fn of(check: &Check, dates: &[Date], zone: &TimeZone) -> SchedulePreview {
    let (Some(times), Some(first), Some(last)) = (&check.times, dates.first(), dates.last()) else {
        return SchedulePreview::default();
    };
    let holidays = times.holidays(zone);
    let point = check.place.and_then(Place::point);
    let daylight = Document { hours: vec!["sunrise..sunset".to_owned()], at: check.place, ..Document::default() };
    let daylight = Times::read(&daylight, Calendar::NONE).ok();
    let day = |date: &Date| {
        let whole = whole_day(*date, zone);
        let sun = point.map(|point| SolarDay::at(whole.start.0.midpoint(whole.end.0), point));
        let time = |crossing: Crossing| crossing.happens.then(|| timestamp(crossing.unix_us));
        ScheduleDay {
            date: date.to_string(),
            holiday: holidays.is_holiday(date.year(), date.month(), date.day()),
            sunrise_time: sun.and_then(|sun| time(sun.rising(Horizon::Visible))),
            sunset_time: sun.and_then(|sun| time(sun.setting(Horizon::Visible))),
            daylight: daylight.as_ref().map(|daylight| spans(daylight, &whole, zone)).unwrap_or_default(),
            windows: spans(times, &whole, zone),
        }
    };
    let end = whole_day(*last, zone).end;
    SchedulePreview {
        days: dates.iter().map(day).collect(),
        switchings: times.switchings(whole_day(*first, zone).start..end, zone).into_iter().map(switching).collect(),
        later_switching: times.next_switching(end, zone).map(switching),
        ..SchedulePreview::default()
    }
}

pub(super) fn switching(Switching { time, is_on }: Switching) -> ScheduleSwitching {
    ScheduleSwitching { time: Some(timestamp(time.0)), on: is_on }
}

fn spans(times: &Times, day: &Range<Time>, zone: &TimeZone) -> Vec<ScheduleSpan> {
    let minute = |time: Time| {
        let clock = shown(time, zone);
        let minute = u32::from(clock.hour().unsigned_abs()) * 60 + u32::from(clock.minute().unsigned_abs());
        if time == day.end { DAY_MINUTES } else { minute }
    };
    let span = |window: Range<Time>| ScheduleSpan {
        begin_time: Some(timestamp(window.start.0)),
        end_time: Some(timestamp(window.end.0)),
        begin_minute: minute(window.start),
        end_minute: minute(window.end),
    };
    times.windows(day.clone(), zone).into_iter().map(span).collect()
}

fn whole_day(date: Date, zone: &TimeZone) -> Range<Time> {
    let midnight = |date: Date| zone.to_timestamp(date.at(0, 0, 0, 0)).expect("its year is checked").as_microsecond();
    Time(midnight(date))..Time(midnight(date.tomorrow().expect("its year is checked")))
}

fn shown(time: Time, zone: &TimeZone) -> jiff::civil::DateTime {
    zone.to_datetime(Timestamp::from_microsecond(time.0).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_over_midnight_is_a_part_of_both_days_and_a_polar_day_has_no_sunset() {
        let zone = TimeZone::get("Europe/Oslo").unwrap();
        let document = Document::parse(r#"{"days": ["05-17", "06-21"], "hours": ["22:00..06:00"]}"#).unwrap();
        let place = Some(Place { latitude: 69.65, longitude: 18.96 });
        let check = Check { times: Times::read(&document, Calendar::NONE).ok(), document, place, ..Check::default() };
        let preview = |first_day| of(&check, &dates(first_day, 2, Time(0), &zone).unwrap(), &zone);
        let minutes =
            |spans: &[ScheduleSpan]| spans.iter().map(|it| (it.begin_minute, it.end_minute)).collect::<Vec<_>>();

        let june = preview("2027-06-21");
        assert_eq!([minutes(&june.days[0].windows), minutes(&june.days[1].windows)], [[(1_320, 1_440)], [(0, 360)]]);
        assert_eq!((minutes(&june.days[0].daylight), june.days[0].sunset_time), (vec![(0, 1_440)], None));
        assert_eq!(june.switchings.len(), 2);
        assert_eq!(june.later_switching.unwrap().time.unwrap().to_string(), "2028-05-17T20:00:00Z");
        assert!(preview("2027-05-17").days[0].holiday && !june.days[0].holiday);
    }
}
