//! The times of blocks in the city's time zone, and what the calendar and the sun say about them.

use jiff::civil::{Date, Weekday};
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};
use kvarter_control::Time;
use kvarter_conventions::time::as_f64::HOUR_S;
use kvarter_conventions::{Calendar, Horizon, Point, SolarDay};

use crate::{Block, Marks, TrialPlan};

/// The first local noon after `time`.
pub(crate) fn next_noon(time: Time, zone: &TimeZone) -> Time {
    let today = noon(time, 0, zone);
    if today > time { today } else { noon(time, 1, zone) }
}

/// The local noon that is `days` after the date of `time`.
pub(crate) fn noon(time: Time, days: i64, zone: &TimeZone) -> Time {
    let noon = date(time, zone).saturating_add(days.days()).at(12, 0, 0, 0);
    zone.to_timestamp(noon).map_or(time, |noon| Time(noon.as_microsecond()))
}

fn date(time: Time, zone: &TimeZone) -> Date {
    zone.to_datetime(Timestamp::from_microsecond(time.0).unwrap_or_default()).date()
}

/// All blocks of a trial that begins at the local noon `begin`. None is closed.
pub(crate) fn blocks(plan: &TrialPlan, begin: Time, zone: &TimeZone) -> Vec<Block> {
    let block_days = i64::from(plan.block_days());
    let block = |index: u16| {
        let first_day = i64::from(index) * block_days;
        Block {
            arm: plan.arm(index.into()),
            begin: noon(begin, first_day, zone),
            measured_from: noon(begin, first_day + i64::from(plan.settling_days), zone),
            end: noon(begin, first_day + block_days, zone),
            is_closed: false,
            consumption: None,
            marks: Marks::default(),
            is_left_out: false,
        }
    };
    (0..2 * plan.pairs).map(block).collect()
}

pub(crate) fn is_working_day(time: Time, zone: &TimeZone, town: &Calendar) -> bool {
    let date = date(time, zone);
    let is_holiday = town.or_of_time_zone(zone.iana_name()).is_holiday(date.year(), date.month(), date.day());
    !is_holiday && !matches!(date.weekday(), Weekday::Saturday | Weekday::Sunday)
}

/// The time from sunset to sunrise between two noons, hours.
pub(crate) fn night_h(from: Time, until: Time, place: Point) -> f64 {
    let sunset = Time(SolarDay::at(from.0, place).setting(Horizon::Visible).unix_us);
    let sunrise = Time(SolarDay::at(until.0, place).rising(Horizon::Visible).unix_us);
    sunrise.since(sunset).as_secs_f64() / HOUR_S
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_holiday_of_the_town_is_no_working_day() {
        let zone = TimeZone::get("Europe/Copenhagen").unwrap();
        let monday = Time("2027-06-07T10:00:00Z".parse::<Timestamp>().unwrap().as_microsecond());
        assert!(is_working_day(monday, &zone, Calendar::NONE));
        assert!(!is_working_day(monday, &zone, &Calendar::of_country("DK").with_day(2027, 6, 7)));
    }
}
