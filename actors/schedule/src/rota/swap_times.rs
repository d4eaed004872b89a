//! When a swap of duty applies: for some hours of certain days, or from one moment to another.

use std::ops::Range;

use jiff::civil::{Date, DateTime};
use jiff::tz::TimeZone;
use kvarter_control::Time;
use kvarter_conventions::time::SECOND_US;
use kvarter_conventions::{Calendar, Point};

use super::{PlannedSwap, Rota, clock_hours, malformed};
use crate::days::Days;
use crate::error::ScheduleError;
use crate::hours::Hours;

const MOMENT: &str = "%Y-%m-%dT%H:%M";

#[derive(Clone, Copy, Debug)]
pub(super) enum SwapTimes {
    Daily(Days, Hours),
    /// The end is exclusive.
    Period(DateTime, DateTime),
}

impl SwapTimes {
    pub(super) fn read(field: &str, swap: &PlannedSwap, rota: &Rota) -> Result<Self, ScheduleError> {
        if swap.days.contains(':') {
            return Self::read_period(swap).map_err(|advice| malformed(field, &swap.days, advice));
        }
        let days = swap.days.parse::<Days>().map_err(|form| malformed(field, &swap.days, form))?;
        if days == Days::Holidays && rota.holidays.is_empty() {
            return Err(malformed(
                field,
                &swap.days,
                "those of this town are not known: see `kvarter calendar --help`",
            ));
        }
        let hours = if swap.hours.is_empty() { Some(rota.duty_day) } else { clock_hours(&swap.hours) };
        let hours = hours.ok_or_else(|| malformed(field, &swap.hours, "write two times, such as 15:00..08:00"))?;
        Ok(Self::Daily(days, hours))
    }

    fn read_period(swap: &PlannedSwap) -> Result<Self, &'static str> {
        let ends = swap.days.split_once("..").and_then(|(begin, end)| moment(begin).zip(moment(end)));
        let (begin, end) = ends.ok_or("write a period such as 2027-01-08T15:00..2027-01-11T08:00")?;
        if end <= begin {
            return Err("it must end after it begins");
        }
        if !swap.hours.is_empty() {
            return Err("this period has its own times: leave out the hours");
        }
        Ok(Self::Period(begin, end))
    }

    /// The `days` and `hours` of its plan.
    pub(super) fn texts(self, duty_day: Hours) -> (String, String) {
        match self {
            Self::Daily(days, hours) if hours == duty_day => (days.to_string(), String::new()),
            Self::Daily(days, hours) => (days.to_string(), hours.to_string()),
            Self::Period(begin, end) => {
                (format!("{}..{}", begin.strftime(MOMENT), end.strftime(MOMENT)), String::new())
            }
        }
    }

    /// The time from the swap's first begin to its last end, or `None` if the swap returns every year.
    pub(super) fn bounds(self, zone: &TimeZone) -> Option<Range<Time>> {
        let dates = match self {
            Self::Daily(Days::Dates(first, last), _) => vec![first, last],
            Self::Daily(Days::Yearly(..) | Days::Holidays, _) => return None,
            Self::Period(..) => Vec::new(),
        };
        let spans = self.spans(&dates, zone, Calendar::NONE);
        Some(spans.first()?.start..spans.last()?.end)
    }

    /// The whole period, or the daily windows that begin on one of the `dates`.
    pub(super) fn spans(self, dates: &[Date], zone: &TimeZone, holidays: &Calendar) -> Vec<Range<Time>> {
        match self {
            Self::Daily(days, hours) => {
                let dates = dates.iter().filter(|date| days.contains(**date, holidays));
                dates.filter_map(|date| hours.on(*date, zone, Point::default())).collect()
            }
            Self::Period(begin, end) => {
                let time = |moment| Time(zone.to_timestamp(moment).unwrap_or(jiff::Timestamp::MAX).as_microsecond());
                let mut span = time(begin)..time(end);
                // The start of summer time has moved the begin past the end. Move the end, too.
                if span.is_empty() {
                    span.end = Time(span.start.0 + end.duration_since(begin).as_secs() * SECOND_US);
                }
                vec![span]
            }
        }
    }
}

/// The year has four digits, so that a date in another order is refused.
fn moment(text: &str) -> Option<DateTime> {
    DateTime::strptime(MOMENT, text).ok().filter(|moment| moment.year() >= 1_000)
}
