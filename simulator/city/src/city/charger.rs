//! Charging sessions, and the energy that a charger has delivered.
//!
//! Arrivals, energy and duration are drawn from the distributions of 6,878 sessions in Trondheim, 2018 to 2020
//! (Sørensen and others, Data in Brief 2021, CC BY 4.0). Assumed: a charger has a car on three days of four.
use jiff::{SignedDuration, Timestamp};
use kvarter_conventions::time::as_f64::HOUR_S;

use super::fault_profile::milliseconds;
use super::plan::Ordinal;
use super::registers::fitted;
use crate::causes::calendar::{LocalTime, moment_of};
use crate::device::DeviceIndex;
use crate::draw::{Draw, Subject};

/// Share of sessions that have begun by each hour of the day, from 0 to 24 o'clock.
const ARRIVALS: [f64; 25] = [
    0.0, 0.0148, 0.0206, 0.0242, 0.0267, 0.0277, 0.029, 0.0318, 0.0433, 0.0551, 0.0647, 0.0816, 0.1068, 0.1362, 0.1789,
    0.2382, 0.3526, 0.493, 0.5814, 0.6663, 0.7646, 0.8494, 0.9167, 0.9711, 1.0,
];
/// Energy of a session in kWh, by the share of sessions with less.
const ENERGY_KWH: [(f64, f64); 13] = [
    (0.0, 0.01),
    (0.05, 1.59),
    (0.1, 2.76),
    (0.2, 4.45),
    (0.3, 5.94),
    (0.4, 7.34),
    (0.5, 9.05),
    (0.6, 11.6),
    (0.7, 14.49),
    (0.8, 18.21),
    (0.9, 26.07),
    (0.95, 38.14),
    (1.0, 60.0),
];
/// Hours from plug to unplug, limited to a day, which affects one session in fifteen.
const CONNECTED_H: [(f64, f64); 12] = [
    (0.0, 0.05),
    (0.05, 0.61),
    (0.1, 1.16),
    (0.2, 2.22),
    (0.3, 3.42),
    (0.4, 6.09),
    (0.5, 10.03),
    (0.6, 11.92),
    (0.7, 14.22),
    (0.8, 16.51),
    (0.9, 20.82),
    (1.0, 24.0),
];
const SESSION_ON_A_DAY: f64 = 0.75;
/// Maximum power of cars in watts: one phase of 16 A, one of 32 A, three of 16 A. The shares are assumed.
const CAR_W: [(f64, f64); 3] = [(0.3, 3_680.0), (0.65, 7_360.0), (1.0, 11_040.0)];
/// Capacity of a car's battery in kWh; sessions end with a full battery. Assumed.
const BATTERY_KWH: f64 = 62.0;

/// A taxi needs nearly its whole break between two shifts to charge. Assumed.
const TAXI_BREAK: SignedDuration = SignedDuration::from_hours(8);
const TAXI_KWH: f64 = 56.0;
const TAXI_W: f64 = 7_360.0;
/// Every so manyth charger has a taxi, which comes so many hours after that of the charger before.
const CHARGERS_PER_TAXI: u32 = 3;
const TAXI_INTERVAL_H: u32 = 4;

/// A car at a charger.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Session {
    /// The local day of its arrival, in days since 1970-01-01.
    pub(crate) day: i64,
    pub(crate) arrives: Timestamp,
    /// When it leaves on its own.
    pub(crate) leaves: Timestamp,
    /// Requested energy.
    pub(crate) energy_kwh: f64,
    /// Maximum power of the car in watts.
    pub(crate) power_w: f64,
}

/// The state of one charger, carried from report to report.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Charger {
    seed: u64,
    device: DeviceIndex,
    pub(crate) rating_w: f64,
    updated: Timestamp,
    /// Energy delivered in the last session so far.
    pub(crate) delivered_kwh: f64,
    /// Total energy ever delivered.
    pub(crate) register_kwh: f64,
    /// Limit of the power in watts.
    pub(crate) limit_w: f64,
    /// The day whose session a command ended.
    unlocked: Option<i64>,
    /// The local hour at which its taxi comes each day, instead of other cars.
    taxi_hour: Option<u32>,
}

impl Charger {
    /// The charger with this number among those of its kind. Two of three have 11 kW, the others 22 kW. Assumed.
    pub(crate) fn new(seed: u64, device: DeviceIndex, ordinal: Ordinal) -> Self {
        let rating_w = if ordinal.is_multiple_of(3) { 22_000.0 } else { 11_000.0 };
        let (updated, delivered_kwh, register_kwh) = (fitted(), 0.0, 0.0);
        Self {
            seed,
            device,
            rating_w,
            updated,
            delivered_kwh,
            register_kwh,
            limit_w: rating_w,
            unlocked: None,
            taxi_hour: None,
        }
    }

    /// The same charger in a town whose taxis charge around the clock.
    pub(crate) fn with_taxis(self, ordinal: Ordinal) -> Self {
        let hour = ordinal / CHARGERS_PER_TAXI * TAXI_INTERVAL_H % 24;
        Self { taxi_hour: ordinal.is_multiple_of(CHARGERS_PER_TAXI).then_some(hour), ..self }
    }

    /// The session that begins on a local day.
    fn session_of(&self, day: i64) -> Option<Session> {
        let mut session = self.planned_on(day)?;
        if let Some(next) = self.planned_on(day + 1) {
            session.leaves = session.leaves.min(next.arrives);
        }
        Some(session)
    }

    /// Like `session_of`, but ignoring the next car.
    fn planned_on(&self, day: i64) -> Option<Session> {
        if let Some(hour) = self.taxi_hour {
            let arrives = moment_of(day, hour.into());
            return Some(Session { day, arrives, leaves: arrives + TAXI_BREAK, energy_kwh: TAXI_KWH, power_w: TAXI_W });
        }
        let mut draw = Draw::new(self.seed, Subject::Day, self.device.0, day);
        if !draw.chance(SESSION_ON_A_DAY) {
            return None;
        }
        let arrivals: [(f64, f64); 25] = std::array::from_fn(|hour| (ARRIVALS[hour], hour as f64));
        let arrives = moment_of(day, draw.of_quantiles(&arrivals));
        let leaves = arrives + milliseconds(draw.of_quantiles(&CONNECTED_H) * HOUR_S);
        let (energy_kwh, car) = (draw.of_quantiles(&ENERGY_KWH), draw.share());
        let power_w = CAR_W.iter().find(|(share, _)| car < *share).map_or(0.0, |(_, power_w)| *power_w);
        Some(Session { day, arrives, leaves, energy_kwh, power_w })
    }

    /// Updates the delivered energy up to `moment`.
    pub(crate) fn advance(&mut self, moment: Timestamp) {
        if moment <= self.updated {
            return;
        }
        let (first, last) = (LocalTime::of(self.updated).day - 1, LocalTime::of(moment).day);
        for day in first..=last {
            let Some(session) = self.session_of(day) else { continue };
            if session.arrives >= self.updated && session.arrives < moment {
                self.delivered_kwh = 0.0;
            }
            let (from, to) = (session.arrives.max(self.updated), session.leaves.min(moment));
            if from < to && self.unlocked != Some(session.day) {
                let hours = to.duration_since(from).as_secs_f64() / HOUR_S;
                let possible = session.power_w.min(self.limit_w) / 1_000.0 * hours;
                let taken = possible.min(session.energy_kwh - self.delivered_kwh).max(0.0);
                self.delivered_kwh += taken;
                self.register_kwh += taken;
            }
        }
        self.updated = moment;
    }

    /// The session at the time of the last update.
    pub(crate) fn session(&self) -> Option<Session> {
        let today = LocalTime::of(self.updated).day;
        let sessions = [today, today - 1].into_iter().filter_map(|day| self.session_of(day));
        let mut here = sessions.filter(|session| session.arrives <= self.updated && self.updated < session.leaves);
        here.next().filter(|session| self.unlocked != Some(session.day))
    }

    /// Current power of `session` in watts.
    pub(crate) fn power_w(&self, session: &Session) -> f64 {
        if self.is_satisfied(session) { 0.0 } else { session.power_w.min(self.limit_w) }
    }

    pub(crate) fn is_satisfied(&self, session: &Session) -> bool {
        self.delivered_kwh >= session.energy_kwh - 1e-6
    }

    /// Percent.
    pub(crate) fn state_of_charge(&self, session: &Session) -> f64 {
        (100.0 - (session.energy_kwh - self.delivered_kwh) / BATTERY_KWH * 100.0).clamp(0.0, 100.0)
    }

    /// Ends the current session.
    pub(crate) fn unlock(&mut self) {
        self.unlocked = self.session().map(|session| session.day).or(self.unlocked);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn at(minute: i64) -> Timestamp {
        fitted() + SignedDuration::from_mins(minute)
    }

    fn charger() -> Charger {
        Charger::new(3, DeviceIndex(4), 1)
    }

    proptest! {
        #[test]
        fn the_charged_energy_does_not_depend_on_the_step_size(steps in prop::collection::vec(1..2_000_i64, 1..40)) {
            let (mut often, mut minute) = (charger(), 0);
            for step in steps {
                minute += step;
                often.advance(at(minute));
            }
            let mut once = charger();
            once.advance(at(minute));
            prop_assert!((often.register_kwh - once.register_kwh).abs() < 1e-6);
            prop_assert!((often.delivered_kwh - once.delivered_kwh).abs() < 1e-6);
        }

        #[test]
        fn a_session_never_gets_more_than_it_wants(limit_w in 0.0..12_000.0_f64, minutes in 1..20_000_i64) {
            let mut charger = charger();
            charger.advance(at(1));
            charger.limit_w = limit_w;
            charger.advance(at(minutes));
            if let Some(session) = charger.session() {
                prop_assert!(charger.delivered_kwh <= session.energy_kwh + 1e-9);
                prop_assert!(charger.power_w(&session) <= limit_w);
            }
        }
    }

    #[test]
    fn an_unlocked_car_is_gone() {
        let mut charger = charger();
        let minute = (0..10_000).find(|minute| {
            charger.advance(at(*minute));
            charger.session().is_some()
        });
        charger.unlock();
        assert!(minute.is_some() && charger.session().is_none());
    }
}
