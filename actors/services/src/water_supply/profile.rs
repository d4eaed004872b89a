//! The power that a tank's pumps were metered to draw under their own switches, by hour of the day.
//!
//! It needs no model of the network, so it also holds for a tank that feeds another one that the service does not see.

use std::collections::BTreeMap;

use kvarter_control::{HOUR_S, Time};
use prost::Message;

use crate::rate::DailyRates;

/// The profile is known after so many hours: a week with a few gaps, so that it has a weekend.
const SEEN_MIN_H: f64 = 160.0;

/// Without flow meters, the model of the tank is poor, so two days with a few gaps are enough, hours.
const UNMETERED_SEEN_MIN_H: f64 = 44.0;

/// It is forgotten after so many hours without the switches: a season.
const AGE_MAX_H: f64 = 91.0 * 24.0;

/// After a longer gap between two decisions, what was pumped in it is unknown, hours.
const GAP_MAX_H: f64 = 0.5;

/// The use is summed over whole days, and the switches take one to settle after the plan, hours.
const DAY_H: f64 = 24.0;

/// The recent use remembers about so many days, since tanks that the service does not see shift it from day to day.
const USE_DAYS: f64 = 7.0;

#[derive(Clone, PartialEq, Message)]
pub(super) struct Profile {
    #[prost(message, required, tag = "1")]
    setup: Setup,
    /// By the pump's name. This and the next two: under the switches.
    #[prost(btree_map = "string, message", tag = "2")]
    powers_kw: BTreeMap<String, DailyRates>,
    /// In the unit of [`Period::supply`], like all uses here.
    #[prost(message, required, tag = "3")]
    switched_use: DailyRates,
    #[prost(double, tag = "4")]
    seen_h: f64,
    /// When it last learnt, seconds since 1970.
    #[prost(double, tag = "5")]
    seen_s: f64,
    /// Hours until the switches have settled.
    #[prost(double, tag = "6")]
    settling_h: f64,
    /// The last decision, seconds since 1970.
    #[prost(double, tag = "7")]
    observed_s: f64,
    /// At that time.
    #[prost(double, tag = "8")]
    stored_m3: f64,
    /// The mean under either control, and its days up to [`USE_DAYS`].
    #[prost(double, tag = "9")]
    recent_use: f64,
    #[prost(double, tag = "10")]
    recent_days: f64,
    /// The sum since the last whole day, and its hours.
    #[prost(double, tag = "11")]
    used: f64,
    #[prost(double, tag = "12")]
    used_h: f64,
}

/// A profile holds only while this stays the same.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Setup {
    #[prost(bool, tag = "1")]
    pub(super) has_flow_meters: bool,
    /// The start and stop level of each pump that has a switch, percent.
    #[prost(double, repeated, tag = "2")]
    pub(super) switch_levels: Vec<f64>,
}

/// The time since a tank's last decision.
pub(super) struct Period<'a> {
    pub(super) end: Time,
    pub(super) local_hour: i64,
    pub(super) has_switches: bool,
    /// By the pump's name.
    pub(super) powers_kw: Vec<(&'a str, f64)>,
    /// What the pumps lift, m³/h. Without flow meters their power, kW, since rated flows can be far from the truth.
    pub(super) supply: f64,
    /// What a cubic metre takes of that supply: 1, or its kWh.
    pub(super) supply_per_m3: f64,
    /// At its end, in the tank and in those that are filled from it.
    pub(super) stored_m3: f64,
}

impl Profile {
    pub(super) fn observe(&mut self, setup: Setup, period: &Period<'_>) {
        let now_s = period.end.seconds();
        if setup != self.setup || now_s - self.seen_s > AGE_MAX_H * HOUR_S {
            *self = Self { setup, seen_s: now_s, ..Self::default() };
        }
        let hours = (now_s - self.observed_s) / HOUR_S;
        let risen_m3 = period.stored_m3 - self.stored_m3;
        self.observed_s = now_s;
        self.stored_m3 = period.stored_m3;
        self.settling_h = if period.has_switches { (self.settling_h - hours).max(0.0) } else { DAY_H };
        if hours <= 0.0 || hours >= GAP_MAX_H {
            return;
        }
        let used = period.supply * hours - risen_m3 * period.supply_per_m3;
        self.add_use(used, hours);
        if self.settling_h > 0.0 {
            return;
        }
        for (pump, power_kw) in &period.powers_kw {
            self.powers_kw.entry((*pump).to_owned()).or_default().observe(period.local_hour, *power_kw, hours);
        }
        self.switched_use.observe(period.local_hour, used / hours, hours);
        self.seen_h += hours;
        self.seen_s = now_s;
    }

    fn add_use(&mut self, used: f64, hours: f64) {
        self.used += used;
        self.used_h += hours;
        if self.used_h >= DAY_H {
            self.recent_days = USE_DAYS.min(self.recent_days + 1.0);
            self.recent_use += (self.used / self.used_h - self.recent_use) / self.recent_days;
            self.used = 0.0;
            self.used_h = 0.0;
        }
    }

    /// What a pump would draw under the switches in a local hour, at the recent use. `None` unless that is known.
    pub(super) fn power_kw(&self, pump: &str, hour: i64) -> Option<f64> {
        let seen_min_h = if self.setup.has_flow_meters { SEEN_MIN_H } else { UNMETERED_SEEN_MIN_H };
        let switched_use = (0..24).map(|hour| self.switched_use.at(hour)).sum::<f64>() / DAY_H;
        if self.seen_h < seen_min_h || switched_use <= 0.0 {
            return None;
        }
        Some(self.powers_kw.get(pump)?.at(hour) * self.recent_use.max(0.0) / switched_use)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// At 15 o'clock, after days with the switches and then with the plan. The switches run the pump after noon. The plan
    /// runs it before noon, for a use that is half as large again.
    fn power_kw(switched_days: i32, planned_days: i32, later_stop_level: f64) -> Option<f64> {
        let mut profile = Profile::default();
        for quarter in 0..96 * (switched_days + planned_days) {
            let has_switches = quarter < 96 * switched_days;
            let runs = has_switches == (quarter % 96 >= 48);
            let supply = f64::from(runs) * if has_switches { 40.0 } else { 60.0 };
            let stop_level = if has_switches { 90.0 } else { later_stop_level };
            let period = Period {
                end: Time(0).plus_seconds(900.0 * f64::from(quarter + 1)),
                local_hour: i64::from(quarter / 4),
                has_switches,
                powers_kw: vec![("pump", supply / 4.0)],
                supply,
                supply_per_m3: 1.0,
                stored_m3: 0.0,
            };
            profile.observe(Setup { has_flow_meters: true, switch_levels: vec![60.0, stop_level] }, &period);
        }
        profile.power_kw("pump", 15).map(f64::round)
    }

    #[test]
    fn the_metered_power_follows_the_use_and_counts_only_if_it_is_known_recent_and_of_the_same_switches() {
        assert_eq!(power_kw(7, 30, 90.0), Some(15.0));
        assert_eq!([power_kw(5, 2, 90.0), power_kw(7, 92, 90.0), power_kw(7, 2, 80.0)], [None; 3]);
    }
}
