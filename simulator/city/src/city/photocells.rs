//! Photocells that switch all lamps: a commanded level then applies only while it is dark. A city has none by default.
use jiff::{SignedDuration, Timestamp};

use super::{SimulatedCity, echo};
use crate::causes::Causes;
use crate::signal::{Signal, SimulatedKind, TimedReading};

/// The sky changes once a minute.
const INTERVAL: SignedDuration = SignedDuration::from_mins(1);
/// Lamps report a switch this long after the minute, so that the answer to a command has another observation time.
const DELAY: SignedDuration = SignedDuration::from_secs(1);

#[derive(Clone, Copy, Debug)]
pub(crate) struct Photocells {
    /// When they measure next.
    pub(super) due: Timestamp,
    pub(crate) is_dark: bool,
}

impl SimulatedCity {
    pub(crate) fn is_dark(&mut self, at: Timestamp) -> bool {
        Causes::of(&self.sky(at), &self.course.effect(at, 0.0)).is_dark
    }

    pub(crate) fn fit_photocells(&mut self, start: Timestamp) {
        self.photocells = Some(Photocells { due: start + DELAY, is_dark: self.is_dark(start) });
    }

    /// At dusk and dawn, each lamp saves its energy counter and reports its new state.
    pub(super) fn poll_photocells(&mut self, due: Timestamp, readings: &mut Vec<TimedReading>) {
        let is_dark = self.is_dark(due);
        if self.photocells.is_some_and(|photocells| photocells.is_dark != is_dark) {
            let kind = SimulatedKind::Luminaire;
            let is_reported = |signal: &Signal| self.beats.iter().any(|beat| beat.signals.contains(signal));
            let signals: Vec<Signal> = echo(Signal::LuminaireDimmingLevel).filter(is_reported).collect();
            for ordinal in 0..self.plan.count(kind) {
                if self.is_played(kind, ordinal) {
                    let lamp = self.plan.device(kind, ordinal);
                    self.settle(lamp, due);
                    self.measure(lamp, &signals, (due, due), readings);
                }
            }
        }
        self.photocells = Some(Photocells { due: due + INTERVAL, is_dark });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Argument, DeviceIndex, World};

    #[test]
    fn a_lamp_gives_its_commanded_level_and_counts_its_energy_only_in_the_dark() {
        let noon: Timestamp = "2025-12-21T11:00:00Z".parse().unwrap();
        let midnight = noon + SignedDuration::from_hours(12);
        let (lamp, level) = (DeviceIndex(0), Signal::LuminaireDimmingLevel);
        let mut world = World::of_kind(1, (SimulatedKind::Luminaire, 1), &[level], noon).with_photocells();
        let truth = |world: &mut World, signal, at| world.true_value(lamp, signal, at).unwrap().number().unwrap();
        let mut readings = Vec::new();
        world.follow(lamp, level, &Argument::Number(50.0), noon, &mut readings).unwrap();
        assert_eq!(truth(&mut world, level, noon), 0.0);
        let standby_w = truth(&mut world, Signal::LuminaireActivePower, noon);
        let before_kwh = truth(&mut world, Signal::LuminaireLifetimePowerConsumption, noon);

        world.step(midnight, &mut readings);
        let is_lit = |reading: &&TimedReading| reading.signal == level && reading.value.number() == Some(50.0);
        let dusk = readings.iter().find(is_lit).unwrap().observed;
        assert!(world.is_dark(dusk) && !world.is_dark(dusk - INTERVAL), "{dusk}");
        let light_w = truth(&mut world, Signal::LuminaireActivePower, midnight) - standby_w;
        let dark_h = midnight.duration_since(dusk).as_secs_f64() / 3_600.0;
        let expected_kwh = (12.0 * standby_w + dark_h * light_w) / 1_000.0;
        let used_kwh = truth(&mut world, Signal::LuminaireLifetimePowerConsumption, midnight) - before_kwh;
        assert!((used_kwh - expected_kwh).abs() < 0.02, "{used_kwh} kWh, not {expected_kwh}");
    }
}
