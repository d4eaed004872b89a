//! The daily shifts of vehicles, in the city's time zone.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_control::kinds::{FleetVehicle, fleet_vehicle};
use kvarter_control::{DAY_S, HOUR_S, Time, Twin};

/// For vehicles that do not say when their shift ends.
pub(crate) const SHIFT_S: f64 = 8.0 * HOUR_S;
/// 1970 began on a Thursday.
const WEEKDAYS: [&str; 7] = ["thursday", "friday", "saturday", "sunday", "monday", "tuesday", "wednesday"];

/// Seconds since 1970.
#[derive(Clone, Copy)]
pub(crate) struct Shift {
    pub(crate) begin_s: f64,
    pub(crate) end_s: f64,
}

/// Its days are local days since 1970.
#[derive(Clone, Copy)]
pub(crate) struct Calendar<'a>(pub(super) &'a TimeZone);

impl Calendar<'_> {
    pub(crate) fn day(self, at_s: f64) -> i64 {
        (time(at_s + self.offset_s(at_s)).0 / 1_000_000).div_euclid(86_400)
    }

    /// When the clocks show `hour` on `day`.
    pub(crate) fn time_s(self, day: i64, hour: f64) -> f64 {
        let shown_s = day as f64 * DAY_S + hour * HOUR_S;
        shown_s - self.offset_s(shown_s - self.offset_s(shown_s))
    }

    /// What the clocks show at `at_s`.
    pub(crate) fn hour(self, at_s: f64) -> f64 {
        (at_s + self.offset_s(at_s)).rem_euclid(DAY_S) / HOUR_S
    }

    /// The shift that the properties of a vehicle give it on `day`.
    pub(crate) fn fixed_shift(self, vehicle: Twin<'_, FleetVehicle>, day: i64) -> Option<Shift> {
        let begin = vehicle.shift_start()?;
        let weekday = WEEKDAYS[usize::try_from(day.rem_euclid(7)).expect("it is not negative")];
        if vehicle.cells(fleet_vehicle::DAYS_OFF).iter().any(|day_off| day_off.as_str() == Some(weekday)) {
            return None;
        }
        let end = vehicle.shift_end().filter(|end| *end > begin).unwrap_or(begin + SHIFT_S / HOUR_S).min(24.0);
        Some(Shift { begin_s: self.time_s(day, begin), end_s: self.time_s(day, end) })
    }

    fn offset_s(self, at_s: f64) -> f64 {
        Timestamp::from_microsecond(time(at_s).0).map_or(0.0, |at| self.0.to_offset(at).seconds().into())
    }
}

/// For seconds since 1970.
pub(crate) fn time(at_s: f64) -> Time {
    Time::default().plus_seconds(at_s)
}
