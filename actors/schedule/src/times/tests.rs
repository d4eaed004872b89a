//! Windows, holidays and the sun, against an independent calculation and published tables.

use jiff::civil::date;
use kvarter_conventions::time::as_f64::DAY_S;
use kvarter_conventions::{Horizon, SolarDay};
use serde_json::json;

use super::*;
use crate::test_harness::{ExpectedYear, YEAR};

fn times(document: serde_json::Value) -> Times {
    Times::read(&serde_json::from_value(document).unwrap(), Calendar::NONE).unwrap()
}

fn time(text: &str) -> Time {
    Time(text.parse::<Timestamp>().unwrap().as_microsecond())
}

/// The windows from noon of `day` to the next noon, by the clock.
fn night(document: serde_json::Value, zone: &str, day: Date) -> String {
    let zone = TimeZone::get(zone).unwrap();
    let noon = Time(zone.to_timestamp(day.at(12, 0, 0, 0)).unwrap().as_microsecond());
    let shown =
        |time: Time| zone.to_datetime(Timestamp::from_microsecond(time.0).unwrap()).strftime("%H:%M").to_string();
    let windows = times(document).windows(noon..noon.plus_seconds(DAY_S), &zone);
    windows.iter().map(|window| format!("{}..{}", shown(window.start), shown(window.end))).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_year_has_the_switchings_of_an_independent_calculation() {
    let years = ExpectedYear::all();
    assert_eq!(years.len(), 9);
    for year in years {
        let times = Times::read(&year.document, Calendar::NONE).unwrap();
        year.assert_matches(&times.switchings(YEAR, &year.zone));
        assert_eq!(times.at(Time(YEAR.start.0 - 1), &year.zone).0, year.is_on_before, "{}", year.name);
    }
}

#[test]
fn a_window_includes_its_begin_and_not_its_end() {
    let fountain = times(json!({ "days": ["05-01..09-30"], "hours": ["08:00..22:00"] }));
    let at = |text: &str| fountain.at(time(text), &TimeZone::UTC);
    assert_eq!(at("2027-09-30T07:59:59Z"), (false, Some(time("2027-09-30T08:00Z"))));
    assert_eq!(at("2027-09-30T08:00Z"), (true, Some(time("2027-09-30T22:00Z"))));
    assert_eq!(at("2027-09-30T22:00Z"), (false, None));
    assert_eq!(times(json!({})).at(YEAR.start, &TimeZone::UTC), (true, None));
}

#[test]
fn the_next_switching_is_found_years_ahead() {
    let next = |document| times(document).next_switching(time("2028-03-02T00:00Z"), &TimeZone::UTC);
    assert_eq!(next(json!({ "days": ["02-29"] })), Some(Switching { time: time("2032-02-29T00:00Z"), is_on: true }));
    assert_eq!(next(json!({ "days": ["2027-06-05"] })), None);
    assert_eq!(next(json!({ "weekdays": ["mon..sun"] })), None);
}

#[test]
fn windows_that_touch_or_overlap_are_one() {
    let hours = json!({ "hours": ["22:00..24:00", "00:00..02:00", "01:00..01:30", "03:00..04:00"] });
    assert_eq!(night(hours, "UTC", date(2027, 1, 1)), "22:00..02:00 03:00..04:00");
}

#[test]
fn a_sunset_after_the_end_gives_no_window_and_one_after_midnight_belongs_to_the_evening_before() {
    let reykjavik = |hours: &str| {
        let at = json!({ "latitude": 64.15, "longitude": -21.94 });
        night(json!({ "days": ["06-21"], "hours": [hours], "at": at }), "Atlantic/Reykjavik", date(2027, 6, 21))
    };
    assert_eq!(reykjavik("sunset..23:00"), "");
    assert_eq!(reykjavik("sunset..02:00"), "00:04..02:00");
}

#[test]
fn the_sun_rises_on_its_date_in_a_time_zone_that_is_a_day_ahead_of_it() {
    let at = json!({ "latitude": 1.87, "longitude": -157.43 });
    let document = json!({ "days": ["06-21"], "hours": ["sunrise..07:00"], "at": at });
    assert_eq!(night(document, "Pacific/Kiritimati", date(2027, 6, 20)), "06:24..07:00");
}

#[test]
fn daylight_lasts_through_the_polar_day() {
    let tromso = times(json!({ "hours": ["sunrise..sunset"], "at": { "latitude": 69.65, "longitude": 18.96 } }));
    assert_eq!(tromso.at(time("2027-06-21T00:00Z"), &TimeZone::UTC), (true, None));
    assert_eq!(tromso.at(time("2027-12-21T11:00Z"), &TimeZone::UTC), (false, None));
}

/// Values of the U.S. Naval Observatory's tables for one year (<https://aa.usno.navy.mil/data/RS_OneYear>): "Rise and Set
/// for the Sun" and "Civil Twilight". An empty time: the sun is continuously above or below the horizon.
#[test]
fn the_sun_is_within_two_minutes_of_the_naval_observatorys_tables() {
    use Horizon::{Twilight, Visible};
    for (latitude, longitude, horizon, day, zone, published) in [
        (60.0, 0.0, Visible, "2019-01-01", "Z", ["09:02", "15:05"]),
        (60.0, 0.0, Visible, "2019-03-21", "Z", ["06:00", "18:16"]),
        (60.0, 0.0, Visible, "2019-06-21", "Z", ["02:36", "21:28"]),
        (60.0, 0.0, Visible, "2019-11-03", "Z", ["07:26", "16:00"]),
        (80.0, 0.0, Visible, "2019-02-20", "Z", ["", ""]),
        (80.0, 0.0, Visible, "2019-02-21", "Z", ["11:20", "13:10"]),
        (80.0, 0.0, Visible, "2019-04-12", "Z", ["01:25", "23:02"]),
        (80.0, 0.0, Visible, "2019-04-14", "Z", ["", ""]),
        (80.0, 0.0, Visible, "2019-08-31", "Z", ["01:03", "22:34"]),
        (80.0, 0.0, Visible, "2019-10-21", "Z", ["11:03", "12:23"]),
        (80.0, 0.0, Visible, "2019-10-22", "Z", ["", ""]),
        // Fredonia, Arizona.
        (36.95, -112.52, Visible, "2023-01-15", "-07:00", ["07:42", "17:37"]),
        (36.95, -112.52, Visible, "2023-07-15", "-07:00", ["05:22", "19:49"]),
        // Juneau, Alaska.
        (58.3, -134.42, Twilight, "2027-01-15", "-09:00", ["07:44", "16:31"]),
        (58.3, -134.42, Twilight, "2027-06-15", "-09:00", ["01:34", "22:23"]),
    ] {
        let unix_us = |clock: &str| time(&format!("{day}T{clock}{zone}")).0;
        let sun = SolarDay::at(unix_us("12:00"), Point::from_degrees(latitude, longitude).unwrap());
        for (crossing, clock) in [sun.rising(horizon), sun.setting(horizon)].into_iter().zip(published) {
            assert_eq!(crossing.happens, !clock.is_empty(), "{day}");
            assert!(clock.is_empty() || crossing.unix_us.abs_diff(unix_us(clock)) <= 120_000_000, "{day} {clock}");
        }
    }
}

#[test]
fn the_holidays_of_each_country_match_the_python_package() {
    let mut lines = include_str!("../../fixtures/holidays.txt").lines().skip(1);
    for country in Country::all() {
        for year in 2028..2032 {
            let days = date(year, 1, 1).series(1.day()).take_while(|day| day.year() == year);
            let holidays = days.filter(|day| Days::Holidays.contains(*day, &Calendar::of_country(country.code)));
            let holidays: Vec<_> = holidays.map(|day| day.strftime("%m-%d").to_string()).collect();
            assert_eq!(lines.next().unwrap(), format!("{} {year} {}", country.code, holidays.join(" ")));
        }
    }
}

#[test]
fn holidays_are_those_of_the_towns_calendar_or_else_of_its_time_zone() {
    let zone = TimeZone::get("Europe/Copenhagen").unwrap();
    // Maundy Thursday is a holiday in Denmark and Norway, and Epiphany in Sweden. The third day is the town's own.
    let days = ["2027-03-25T12:00Z", "2027-01-06T12:00Z", "2027-06-07T12:00Z"];
    let are_on = |country: &str, town: &Calendar| {
        let document =
            Document { days: vec!["holidays".to_owned()], country: country.to_owned(), ..Document::default() };
        let times = Times::read(&document, town).unwrap();
        days.map(|day| times.at(time(day), &zone).0)
    };
    let town = Calendar::of_country("SE").with_day(2027, 6, 7);
    assert_eq!(are_on("", Calendar::NONE), [true, false, false]);
    assert_eq!(are_on("", &town), [false, true, true]);
    assert_eq!(are_on("NO", &town), [true, false, true]);
    // Earlier releases stored the country of the time zone without being asked.
    assert_eq!(are_on("DK", Calendar::NONE), [true, false, false]);
    assert_eq!(are_on("DK", &town), [false, true, true]);
}
