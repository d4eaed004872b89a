//! How the draw from a tank differs by hour between the level switches and the plan.
//!
//! A tank may feed another one that the service does not see. When that one fills then depends on when the pumps run.

use kvarter_control::{HOUR_S, Time};
use prost::Message;

use crate::rate::DailyRates;

/// The draw under the switches is known after so many hours: a week with a few gaps, so that it has a weekend.
const SWITCHED_MIN_H: f64 = 160.0;

/// The draw under the plan is known after so many hours.
const PLANNED_MIN_H: f64 = 24.0;

/// What was seen of a control is forgotten after so many hours without it: a season.
const AGE_MAX_H: f64 = 91.0 * 24.0;

/// Hourly differences that sum to less than this share of the daily draw may come from weekends and weather. Assumed.
const DIFFERENT_SHARE_MIN: f64 = 0.15;

/// After a longer gap between two levels, what was pumped in it is unknown, hours.
const GAP_MAX_H: f64 = 0.5;

#[derive(Clone, PartialEq, Message)]
pub(super) struct Draw {
    #[prost(message, required, tag = "1")]
    switched: Profile,
    #[prost(message, required, tag = "2")]
    planned: Profile,
    /// In the tank at the last decision.
    #[prost(double, tag = "3")]
    stored_m3: f64,
}

#[derive(Clone, PartialEq, Message)]
struct Profile {
    #[prost(message, required, tag = "1")]
    m3_h: DailyRates,
    #[prost(double, tag = "2")]
    seen_h: f64,
    /// When it was last seen, seconds since 1970.
    #[prost(double, tag = "3")]
    seen_s: f64,
}

/// A tank at a decision.
#[derive(Clone, Copy)]
pub(super) struct Period {
    pub(super) now: Time,
    pub(super) local_hour: i64,
    pub(super) stored_m3: f64,
    /// What its pumps lift, less what the pumps of higher tanks take.
    pub(super) inflow_m3_h: f64,
    pub(super) has_switches: bool,
}

impl Draw {
    pub(super) fn observe(&mut self, period: Period) {
        let now_s = period.now.seconds();
        let risen_m3 = period.stored_m3 - self.stored_m3;
        self.stored_m3 = period.stored_m3;
        for profile in [&mut self.switched, &mut self.planned] {
            if now_s - profile.seen_s > AGE_MAX_H * HOUR_S {
                *profile = Profile::default();
            }
        }
        let profile = if period.has_switches { &mut self.switched } else { &mut self.planned };
        let hours = (now_s - profile.seen_s) / HOUR_S;
        profile.seen_s = now_s;
        if hours > 0.0 && hours < GAP_MAX_H {
            profile.m3_h.observe(period.local_hour, period.inflow_m3_h - risen_m3 / hours, hours);
            profile.seen_h += hours;
        }
    }

    /// How much more the switches would draw in a local hour, at the same daily draw. It is 0 unless that is known.
    pub(super) fn extra_m3_h(&self, hour: i64) -> f64 {
        let [switched_m3, planned_m3] = [&self.switched, &self.planned].map(Profile::daily_m3);
        let is_seen = self.switched.seen_h >= SWITCHED_MIN_H && self.planned.seen_h >= PLANNED_MIN_H;
        if !is_seen || switched_m3 <= 0.0 || planned_m3 <= 0.0 {
            return 0.0;
        }
        let extra_m3_h = |hour| self.switched.m3_h.at(hour) * planned_m3 / switched_m3 - self.planned.m3_h.at(hour);
        let different_m3: f64 = (0..24).map(|hour| extra_m3_h(hour).abs()).sum();
        if different_m3 < DIFFERENT_SHARE_MIN * planned_m3 { 0.0 } else { extra_m3_h(hour) }
    }
}

impl Profile {
    fn daily_m3(&self) -> f64 {
        (0..24).map(|hour| self.m3_h.at(hour)).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// At 3 o'clock, after days with the switches and then with the plan. The switches draw 10 m³/h. The plan draws 20,
    /// but `shift_m3_h` more before noon and as much less after it.
    fn extra_m3_h(switched_days: i32, planned_days: i32, shift_m3_h: f64) -> f64 {
        let mut draw = Draw::default();
        for quarter in 0..96 * (switched_days + planned_days) {
            let has_switches = quarter < 96 * switched_days;
            let planned_m3_h = 20.0 + if quarter % 96 < 48 { shift_m3_h } else { -shift_m3_h };
            draw.observe(Period {
                now: Time(0).plus_seconds(900.0 * f64::from(quarter)),
                local_hour: i64::from(quarter / 4),
                stored_m3: 100.0,
                inflow_m3_h: if has_switches { 10.0 } else { planned_m3_h },
                has_switches,
            });
        }
        draw.extra_m3_h(3)
    }

    #[test]
    fn the_shape_under_the_switches_counts_only_if_it_is_known_recent_and_different() {
        assert!((extra_m3_h(7, 2, 8.0) + 8.0).abs() < 1e-6);
        assert_eq!([extra_m3_h(5, 2, 8.0), extra_m3_h(7, 92, 8.0), extra_m3_h(7, 2, 2.0)], [0.0; 3]);
    }
}
