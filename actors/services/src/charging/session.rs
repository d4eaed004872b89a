//! What the readings of a charger show about its car, and about the cars before it.

use kvarter_control::kinds::ev_charger::{CHARGING_LIMIT, CHARGING_STATE, ChargingState, POWER_ACTIVE_IMPORT};
use kvarter_control::{Reading, Time, stored_times};
use prost::Message;

use super::charger::Excess;
use super::ledger::Ledger;
use super::stays::{self, Stay};
use super::{HEADROOM, THREE_PHASES_MIN_W};

/// A car that takes less than this fraction of its limit is not restricted by it. On-board chargers lose up to a tenth,
/// more at low power.
const HELD_BACK: f64 = 0.8;

/// A power below this fraction of the previous one has fallen by more than its noise.
const FALLEN: f64 = 0.95;

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Session {
    /// Highest observed power, watts; 0: unknown.
    #[prost(double, tag = "1")]
    pub(super) power_w: f64,
    /// As the charger has last reported it.
    #[prost(double, tag = "2")]
    limit_w: f64,
    /// Its limit did not restrict it.
    #[prost(bool, tag = "3")]
    pub(super) is_unrestricted: bool,
    #[prost(message, optional, tag = "4")]
    pub(super) excess: Option<Excess>,
    /// When the charger was given power while it was paused and silent, microseconds since 1970.
    #[prost(sint64, optional, tag = "5")]
    pub(super) resumed_us: Option<i64>,
    /// When the charger was given a limit to confirm while it was free and silent, microseconds since 1970.
    #[prost(sint64, optional, tag = "6")]
    pub(super) probed_us: Option<i64>,
    /// For a car that uses only one or two of three phases.
    #[prost(uint32, optional, tag = "7")]
    phases: Option<u32>,
    #[prost(message, optional, tag = "8")]
    pub(super) visit: Option<Visit>,
    /// The stays of earlier cars that named no departure, the oldest first.
    #[prost(message, repeated, tag = "9")]
    pub(super) stays: Vec<Stay>,
    #[prost(message, optional, tag = "10")]
    pub(super) ledger: Option<Ledger>,
    /// What a car that has left since the last decision still needed.
    #[prost(double, optional, tag = "11")]
    pub(super) lacking_kwh: Option<f64>,
}

stored_times!(Session { excess: nested, resumed_us: restart, probed_us: restart, visit: nested, ledger: nested });

/// The time since the present car has arrived.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Visit {
    /// Microseconds since 1970.
    #[prost(sint64, tag = "1")]
    pub(super) arrived_us: i64,
    /// Charged so far.
    #[prost(double, tag = "2")]
    pub(super) energy_kwh: f64,
    // Tag 3 was its delay against charging at full power.
    /// What it has got less than the others while cars took turns.
    #[prost(double, tag = "4")]
    pub(super) credit_kwh: f64,
    // Tag 5 said whether it had its turn.
    #[prost(bool, tag = "6")]
    pub(super) has_named_departure: bool,
    /// As it has stated at the last decision.
    #[prost(double, optional, tag = "7")]
    pub(super) needed_kwh: Option<f64>,
}

stored_times!(Visit { arrived_us: restart });

impl Session {
    pub(super) fn observe(&mut self, reading: &Reading<'_>) {
        match reading.get(CHARGING_STATE) {
            Some(ChargingState::Idle) => self.end(reading.observed),
            Some(_) if self.visit.is_none() => self.visit = Some(Visit::new(reading.observed)),
            _ => {}
        }
        if let Some(limit_w) = reading.get(CHARGING_LIMIT) {
            self.limit_w = limit_w;
        }
        if let Some(power_w) = reading.get(POWER_ACTIVE_IMPORT).filter(|power_w| *power_w > 0.0) {
            self.phases = self.phases_at(power_w);
            let is_held_back = power_w >= HELD_BACK * self.usable() * self.limit_w;
            self.is_unrestricted |= !is_held_back || self.phases.is_some();
            self.power_w = if is_held_back { power_w.max(self.power_w) } else { power_w };
        }
    }

    /// The fraction of its limit that the car can take.
    pub(super) fn usable(&self) -> f64 {
        self.phases.map_or(1.0, |phases| f64::from(phases) / 3.0)
    }

    fn end(&mut self, now: Time) {
        self.power_w = 0.0;
        self.is_unrestricted = false;
        self.phases = None;
        self.ledger = None;
        if let Some(visit) = self.visit {
            self.lacking_kwh = visit.needed_kwh;
        }
        if let Some(visit) = self.visit.take().filter(|visit| !visit.has_named_departure) {
            stays::learn(&mut self.stays, visit, now);
        }
    }

    /// A charger limits the current of each phase, so a car with one phase takes a third of any limit. A slow car may
    /// take a third of a high limit too, but its power does not fall with the limit.
    fn phases_at(&self, power_w: f64) -> Option<u32> {
        let has_fallen = power_w < FALLEN * self.power_w;
        let is_lowest_limit = self.limit_w <= HEADROOM * THREE_PHASES_MIN_W;
        if self.phases.is_none() && !has_fallen && !is_lowest_limit {
            return None;
        }
        let phase_w = self.limit_w / 3.0;
        [1, 2].into_iter().find(|phases| (HELD_BACK..=HEADROOM).contains(&(power_w / phase_w / f64::from(*phases))))
    }
}

impl Visit {
    pub(super) fn new(arrived: Time) -> Self {
        Self { arrived_us: arrived.0, ..Self::default() }
    }
}
