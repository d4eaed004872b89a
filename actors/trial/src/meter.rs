//! One counter of a trial: turns its readings into increases, and finds those that cannot be true.

use kvarter_control::kinds::{electricity_meter, heat_meter};
use kvarter_control::{HOUR_S, Time, mean, stored_times};
use prost::{Enumeration, Message};

use crate::account::Metered;

/// A counter has jumped, as after an exchange, if it rises this many times faster than ever before.
const JUMP_FACTOR: f64 = 50.0;

/// Below this it has not jumped: a charger or a pump may have been on standby until now.
const JUMP_MIN_KW: f64 = 500.0;

/// A value at a time.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Sample {
    pub time: Time,
    pub value: f64,
}

/// What a counter counts. It decides the price.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Enumeration)]
#[repr(i32)]
pub enum Carrier {
    Electricity = 0,
    Heat = 1,
    /// Electricity that is given to the grid.
    Export = 2,
}

impl Carrier {
    pub fn of(kind: &str, attribute: &str) -> Self {
        let export = electricity_meter::TOTAL_ACTIVE_ENERGY_EXPORT.key;
        if kind == heat_meter::ENERGY.key.kind {
            Self::Heat
        } else if kind == export.kind && attribute == export.name {
            Self::Export
        } else {
            Self::Electricity
        }
    }
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Meter {
    #[prost(enumeration = "Carrier", tag = "1")]
    pub(crate) carrier: i32,
    /// The time of its last reading, microseconds since 1970; 0: it has none.
    #[prost(sint64, tag = "2")]
    read_us: i64,
    #[prost(double, tag = "3")]
    count_kwh: f64,
    #[prost(double, tag = "4")]
    peak_kw: f64,
    /// The last reading does not follow from the one before it. It may be a single wrong one, so the increase after it
    /// is unknown, too.
    #[prost(bool, tag = "5")]
    is_doubtful: bool,
    /// Its last increase could not be used.
    #[prost(bool, tag = "6")]
    pub(crate) has_lost_day: bool,
    /// From the first day of the first pair that is not closed.
    #[prost(message, repeated, tag = "7")]
    days: Vec<Metered>,
    /// Its share of the use of all meters when it last had a good day, 0 to 1. Zero if it never had one.
    #[prost(double, tag = "8")]
    pub(crate) share: f64,
}

stored_times!(Meter { read_us: restart });

/// The time between two readings.
pub(crate) struct Increase {
    pub(crate) from: Time,
    pub(crate) until: Time,
    /// `None`: it is unknown.
    pub(crate) energy_kwh: Option<f64>,
}

impl Meter {
    pub(crate) fn new(carrier: Carrier) -> Self {
        Self { carrier: carrier.into(), ..Self::default() }
    }

    pub(crate) fn read_until(&self) -> Time {
        Time(self.read_us)
    }

    pub(crate) fn day(&self, index: usize) -> Metered {
        self.days.get(index).copied().unwrap_or_default()
    }

    pub(crate) fn day_mut(&mut self, index: usize) -> &mut Metered {
        self.days.resize(self.days.len().max(index + 1), Metered::default());
        &mut self.days[index]
    }

    pub(crate) fn forget_days(&mut self, count: usize) {
        self.days.drain(..count.min(self.days.len()));
    }

    /// The mean of the good ones among its first `days`.
    pub(crate) fn daily_kwh(&self, days: usize) -> Option<f64> {
        mean((0..days).map(|index| self.day(index)).filter(|day| !day.is_faulty()).map(Metered::magnitude_kwh))
    }

    /// `None`: the reading is not newer than the last one.
    pub(crate) fn on_reading(&mut self, reading: Sample) -> Option<Increase> {
        let from = self.read_until();
        if reading.time <= from {
            return None;
        }
        let is_first = self.read_us == 0;
        let energy_kwh = reading.value - self.count_kwh;
        // Counters rise in steps, so a short time would exaggerate the power.
        let power_kw = energy_kwh / (reading.time.since(from).as_secs_f64() / HOUR_S).max(1.0);
        let limit_kw = if self.peak_kw > 0.0 { JUMP_MIN_KW.max(JUMP_FACTOR * self.peak_kw) } else { f64::MAX };
        let follows = is_first || (0.0..=limit_kw).contains(&power_kw);
        let is_known = follows && !is_first && !self.is_doubtful;
        if is_known {
            self.peak_kw = self.peak_kw.max(power_kw);
        } else if self.is_doubtful && power_kw > limit_kw {
            // The load may really have grown.
            self.peak_kw *= 2.0;
        }
        self.is_doubtful = !follows;
        self.read_us = reading.time.0;
        self.count_kwh = reading.value;
        Some(Increase { from, until: reading.time, energy_kwh: is_known.then_some(energy_kwh) })
    }
}
