//! Notices a level sensor that drifts, from the tank's balance of water.
//!
//! What the pumps have lifted, less what meters have seen leave and what the tank has gained, is the unmetered use. Its
//! usual size is learnt for each hour. A drift looks like a lasting change of it, which a cumulative sum detects. The
//! more of the use is metered, the slower a drift can be told from a quiet day.

use kvarter_control::kinds::{WaterGauge, WaterPump, WaterTank, water_gauge, water_pump, water_tank};
use kvarter_control::{Scope, Twin, stored_times};
use kvarter_conventions::time::as_f64::HOUR_S;
use prost::Message;

use super::station::is_running;
use super::tank::{FULL_PERCENT, GAP_MAX_H};
use super::{Pump, WaterSupply};
use crate::rate::{DailyRates, DayHour};

/// The level has drifted once it is this far from what the flows can explain, percent.
const UNEXPLAINED_MAX_PERCENT: f64 = 5.0;

/// Flow meters may be off by this share.
const METER_ERROR: f64 = 0.03;

/// The unmetered use may stay below and above the usual one by these shares. Heat and bursts raise it by much.
const QUIET_SHARE: f64 = 0.15;
const BUSY_SHARE: f64 = 0.5;

/// The use is learnt for this long before it is compared, hours.
const LEARNING_H: f64 = 48.0;

/// The level is trusted again once it has agreed with the flows for this long, hours.
const DISTRUST_H: f64 = 24.0;

#[derive(Clone, PartialEq, Message)]
pub(super) struct Drift {
    #[prost(message, required, tag = "1")]
    unmetered_m3_h: DailyRates,
    /// For how long that was observed, up to [`LEARNING_H`].
    #[prost(double, tag = "2")]
    learnt_h: f64,
    /// The number of meters of what leaves the tank, with which it was learnt.
    #[prost(uint64, tag = "3")]
    outlets: u64,
    #[prost(message, optional, tag = "4")]
    last: Option<Flows>,
    /// How far the level has risen and fallen beyond what the flows can explain, percent.
    #[prost(double, tag = "5")]
    too_high: f64,
    #[prost(double, tag = "6")]
    too_low: f64,
    /// For how much longer the level is not trusted, hours.
    #[prost(double, tag = "7")]
    distrust_h: f64,
}

stored_times!(Drift { last: nested });

/// A level with the measured flows at that time, m³/h.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Flows {
    #[prost(double, tag = "1")]
    level: f64,
    /// Seconds since 1970.
    #[prost(double, tag = "2")]
    observed_s: f64,
    #[prost(double, tag = "3")]
    lifted: f64,
    #[prost(double, tag = "4")]
    drawn: f64,
    /// The numbers of running pumps that fill the tank, and that draw from it.
    #[prost(uint64, tag = "5")]
    filling: u64,
    #[prost(uint64, tag = "6")]
    drawing: u64,
    #[prost(uint64, tag = "7")]
    outlets: u64,
}

stored_times!(Flows { observed_s: forget });

impl Flows {
    /// `None` if a flow is not measured now, or if the tank is so full that it may spill. `pumps` are all that fill it.
    pub(super) fn read(scope: &Scope<'_, WaterSupply>, tank: Twin<'_, WaterTank>, pumps: &[Pump<'_>]) -> Option<Self> {
        let mut higher = scope.all::<WaterPump>();
        higher.retain(|pump| pump.refers_to(water_pump::SOURCE_TANK, tank));
        let mut gauges = scope.all::<WaterGauge>();
        gauges.retain(|it| it.refers_to(water_gauge::TANK, tank) && it.observed(water_gauge::INFLOW).is_some());
        let flow = |pump: &Pump<'_>| if pump.running()? { pump.flow() } else { Some(0.0) };
        let running = |pumps: &[Pump<'_>]| pumps.iter().map(|pump| u64::from(is_running(*pump))).sum();
        let drawn = higher.iter().map(flow).chain(gauges.iter().map(|gauge| gauge.inflow()));
        Some(Self {
            level: tank.level().filter(|level| *level < FULL_PERCENT)?,
            observed_s: tank.observed(water_tank::LEVEL)?.seconds(),
            lifted: pumps.iter().map(flow).sum::<Option<f64>>()?,
            drawn: drawn.sum::<Option<f64>>()?,
            filling: running(pumps),
            drawing: running(&higher),
            outlets: (higher.len() + gauges.len()) as u64,
        })
    }
}

impl Drift {
    pub(super) fn is_found(&self) -> bool {
        self.distrust_h > 0.0
    }

    /// Another sign shows that a drift that was found is still there.
    pub(super) fn prolong(&mut self) {
        if self.is_found() {
            self.distrust_h = DISTRUST_H;
        }
    }

    /// For a level that is frozen or has jumped, which is no drift.
    pub(super) fn start_again(&mut self) {
        self.last = None;
        self.too_high = 0.0;
        self.too_low = 0.0;
    }

    /// Called at each decision, `elapsed_h` after the last one.
    pub(super) fn observe(&mut self, flows: Option<Flows>, capacity_m3: f64, hour: DayHour, elapsed_h: f64) {
        self.distrust_h = (self.distrust_h - elapsed_h).max(0.0);
        let last = self.last;
        self.last = flows;
        let (Some(last), Some(now)) = (last, flows) else { return };
        if now.outlets != self.outlets {
            *self = Self { outlets: now.outlets, distrust_h: self.distrust_h, ..Self::default() };
            return;
        }
        let hours = (now.observed_s - last.observed_s) / HOUR_S;
        if hours <= 0.0 || hours >= GAP_MAX_H {
            return;
        }
        self.learnt_h = (self.learnt_h + hours).min(LEARNING_H);
        // A pump has switched at an unknown time.
        if (now.filling, now.drawing) != (last.filling, last.drawing) {
            return;
        }
        let lifted = f64::midpoint(last.lifted, now.lifted);
        let drawn = f64::midpoint(last.drawn, now.drawn);
        let unmetered = lifted - drawn - (now.level - last.level) / 100.0 * capacity_m3 / hours;
        if self.learnt_h >= LEARNING_H {
            let usual = self.unmetered_m3_h.expected_in(hour);
            let add = |sum: f64, excess: f64, share: f64| {
                let explained = METER_ERROR * (lifted + drawn.abs()) + share * usual.abs();
                (sum + 100.0 * (excess - explained) * hours / capacity_m3).clamp(0.0, UNEXPLAINED_MAX_PERCENT)
            };
            self.too_high = add(self.too_high, usual - unmetered, QUIET_SHARE);
            self.too_low = add(self.too_low, unmetered - usual, BUSY_SHARE);
            if self.too_high.max(self.too_low) >= UNEXPLAINED_MAX_PERCENT {
                self.distrust_h = DISTRUST_H;
            }
        }
        self.unmetered_m3_h.observe_in(hour, unmetered, hours);
    }
}
