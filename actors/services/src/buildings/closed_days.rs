//! The town's holidays and the buildings' closing days. Days are local, and counted from 1 January 1970.

use std::ops::RangeInclusive;

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use kvarter_control::kinds::Building;
use kvarter_control::kinds::building::OnHolidays;
use kvarter_control::kinds::buildings::{CLOSING_DAYS, PUBLIC_HOLIDAYS, PublicHolidays, text};
use kvarter_control::{Scope, Time, Twin};
use kvarter_conventions::Country;
use kvarter_conventions::time::DAY_S;
use serde_json::Value;

use super::Buildings;

/// The group that every building belongs to.
const ALL: &str = "all";

/// Weekdays are counted from Monday.
const SUNDAY: i64 = 6;
const THURSDAY: i64 = 3;

/// Days from today on which a decision depends: yesterday's hours may last past midnight, and a day may have 23 hours.
pub(super) const KNOWN_DAYS: RangeInclusive<i64> = -1..=2;

pub(super) struct ClosedDays {
    pub(super) today: i64,
    closings: Vec<Closing>,
}

struct Closing {
    days: RangeInclusive<i64>,
    group: String,
}

fn day(scope: &Scope<'_, Buildings>, time: Time) -> i64 {
    scope.local_hour(time).div_euclid(24)
}

pub(super) fn weekday(day: i64) -> i64 {
    (day + THURSDAY).rem_euclid(7)
}

impl ClosedDays {
    /// A row of `closingDays` that makes no sense is a problem.
    pub(super) fn read(scope: &mut Scope<'_, Buildings>) -> Self {
        let list = scope.setting(CLOSING_DAYS).and_then(|list| serde_json::from_str(list).ok());
        let cells: Vec<Value> = list.unwrap_or_default();
        let mut closings = Vec::new();
        for (number, row) in (1..).zip(cells.chunks(3)) {
            match Closing::read(scope, row) {
                Some(closing) => closings.push(closing),
                None => scope.report_problem(text::invalid_closing(number)),
            }
        }
        let today = day(scope, scope.now);
        let town = scope.days();
        let adds_danish = scope.setting(PUBLIC_HOLIDAYS) == Some(PublicHolidays::Denmark);
        let is_holiday = |day: i64| town.is_holiday(day) || (adds_danish && date(day).is_some_and(is_danish_holiday));
        let holidays = KNOWN_DAYS.map(|ahead| today + ahead).filter(|day| is_holiday(*day));
        closings.extend(holidays.map(|day| Closing { days: day..=day, group: ALL.to_owned() }));
        Self { today, closings }
    }

    /// Whether it is a public holiday or a closing day that the building keeps.
    pub(super) fn is_holiday(&self, building: Twin<'_, Building>, day: i64) -> bool {
        let is_own = |group: &str| group == ALL || building.closing_group().is_some_and(|own| normal(own) == group);
        let is_listed = self.closings.iter().any(|closing| closing.days.contains(&day) && is_own(&closing.group));
        is_listed && building.on_holidays() != Some(OnHolidays::AsUsual)
    }

    /// The weekday whose hours the building has on a day; `None` if it is closed. Sunday is the default for holidays, so
    /// that a care home stays warm.
    pub(super) fn hours_of(&self, building: Twin<'_, Building>, day: i64) -> Option<i64> {
        if !self.is_holiday(building, day) {
            return Some(weekday(day));
        }
        (building.on_holidays() != Some(OnHolidays::Closed)).then_some(SUNDAY)
    }
}

impl Closing {
    fn read(scope: &Scope<'_, Buildings>, row: &[Value]) -> Option<Self> {
        let [first, last, group] = row else { return None };
        let day_of = |cell: &Value| Some(day(scope, Time(0).plus_seconds(cell.as_f64()?)));
        let days = day_of(first)?..=day_of(last)?;
        let group = normal(group.as_str()?);
        (!days.is_empty() && !group.is_empty()).then_some(Self { days, group })
    }
}

fn normal(group: &str) -> String {
    group.trim().to_lowercase()
}

fn date(day: i64) -> Option<Date> {
    let midnight = Timestamp::from_second(day * DAY_S).ok()?;
    Some(TimeZone::UTC.to_datetime(midnight).date())
}

fn is_danish_holiday(date: Date) -> bool {
    Country::with_code("DK").is_some_and(|denmark| denmark.is_holiday(date.year(), date.month(), date.day()))
}

#[cfg(test)]
mod tests {
    use jiff::ToSpan as _;

    use super::*;

    #[test]
    fn the_danish_holidays_of_a_leap_year_match_the_almanac() {
        let year = jiff::civil::date(2028, 1, 1).series(1.day()).take(366);
        let holidays = year.filter(|date| is_danish_holiday(*date)).map(|date| date.strftime("%-d/%-m").to_string());
        assert_eq!(holidays.collect::<Vec<_>>().join(" "), "1/1 13/4 14/4 16/4 17/4 25/5 4/6 5/6 25/12 26/12");
    }
}
