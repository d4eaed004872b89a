//! Says on which days snow can lie on solar panels: in winter, and after frost.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_conventions::Point;
use kvarter_conventions::time::DAY_S;

/// Snow falls and settles up to this air temperature.
pub(super) const FROST_C: f64 = 1.0;

/// Outside winter, snow is gone so many days after the last frost.
const AFTER_FROST_DAYS: i64 = 7;

const NORTHERN_WINTER_MONTHS: [i8; 5] = [11, 12, 1, 2, 3];
const SOUTHERN_WINTER_MONTHS: [i8; 5] = [5, 6, 7, 8, 9];

/// Days are counted from 1970. `frost_day` is the last one with frost. An unknown place counts as northern.
pub(super) fn is_possible(day: i64, frost_day: Option<i64>, place: Option<Point>) -> bool {
    let is_southern = place.is_some_and(|place| place.latitude() < 0.0);
    let winter_months = if is_southern { SOUTHERN_WINTER_MONTHS } else { NORTHERN_WINTER_MONTHS };
    let month = Timestamp::from_second(day * DAY_S).unwrap_or_default().to_zoned_datetime(TimeZone::UTC).month();
    winter_months.contains(&month) || frost_day.is_some_and(|frost_day| day <= frost_day + AFTER_FROST_DAYS)
}
