//! The daily shifts of vehicles, in the city's time zone.

use kvarter_control::Twin;
use kvarter_control::kinds::{FleetVehicle, fleet_vehicle};
use kvarter_conventions::time::as_f64::HOUR_S;

use crate::clock::LocalClock;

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

impl LocalClock<'_> {
    /// The shift that the properties of a vehicle give it on `day`. One that is off on Sundays is also off on holidays.
    pub(crate) fn fixed_shift(self, vehicle: Twin<'_, FleetVehicle>, day: i64) -> Option<Shift> {
        let begin = vehicle.shift_start()?;
        let weekday = |day: i64| WEEKDAYS[usize::try_from(day.rem_euclid(7)).expect("it is not negative")];
        let weekdays = [day, self.days.pattern_day(day)].map(weekday);
        let days_off = vehicle.cells(fleet_vehicle::DAYS_OFF);
        if days_off.iter().filter_map(serde_json::Value::as_str).any(|day_off| weekdays.contains(&day_off)) {
            return None;
        }
        let end = vehicle.shift_end().filter(|end| *end > begin).unwrap_or(begin + SHIFT_S / HOUR_S).min(24.0);
        Some(Shift { begin_s: self.time_s(day, begin), end_s: self.time_s(day, end) })
    }
}
