//! Learns the running times and stands of stretches from what the buses of all lines have done.

use std::collections::BTreeSet;

use kvarter_control::Scope;
use kvarter_control::kinds::public_transport::text;

use super::stretch::Stretch;
use super::timetable::{Journey, Timetable, stretch_key};
use super::{Bus, BusTwins, PHASES_MAX, Phase, PublicTransport, STRETCHES_MAX};

/// A bus that leaves so long after its time was not held.
const HELD_S: i64 = 20;

/// Part of a new running time in the slowness of the whole city, and how strongly that returns to 0.
const SLOWNESS_GAIN: f32 = 0.01;
const SLOWNESS_LOSS: f32 = 0.02;

impl PublicTransport {
    /// Compares what buses have done since the last decision with the baseline.
    pub(super) fn learn(&mut self, scope: &mut Scope<'_, Self>, timetable: &Timetable, twins: &BusTwins<'_>) {
        self.forget_stretches(scope, timetable);
        if self.phases.len() >= PHASES_MAX {
            scope.report_problem(text::too_many_movements(PHASES_MAX));
        }
        for (phase, next) in self.take_phases() {
            if let Some(twin) = twins.get(&phase.bus)
                && let Ok(journey) = timetable.journey(*twin, &phase.did)
            {
                self.learn_from(&journey, phase, next);
            }
        }
    }

    /// A full state forgets the stretches that no timetable has any more.
    fn forget_stretches(&mut self, scope: &mut Scope<'_, Self>, timetable: &Timetable) {
        if self.stretches.len() < STRETCHES_MAX {
            return;
        }
        let used: BTreeSet<u32> = timetable.stretch_keys().collect();
        self.stretches.retain(|key, _| used.contains(key));
        if self.stretches.len() >= STRETCHES_MAX && used.len() > STRETCHES_MAX {
            scope.report_problem(text::too_many_stretches(STRETCHES_MAX, used.len()));
        }
    }

    /// The phases in their order, each with what its bus did next on the same trip.
    fn take_phases(&mut self) -> Vec<(Phase, Bus)> {
        let mut later = self.buses.clone();
        let mut phases = Vec::new();
        for phase in std::mem::take(&mut self.phases).into_iter().rev() {
            let next = later.insert(phase.bus, phase.did);
            if let Some(next) = next.filter(|next| next.trip == phase.did.trip) {
                phases.push((phase, next));
            }
        }
        phases.reverse();
        phases
    }

    fn learn_from(&mut self, journey: &Journey<'_>, Phase { did, until_s, .. }: Phase, next: Bus) {
        let Some(place) = journey.pattern.place(did.stop).filter(|place| *place > 0) else { return };
        let Some(next_place) = journey.pattern.place(next.stop) else { return };
        let key = stretch_key(journey.pattern, place);
        if !self.stretches.contains_key(&key) && self.stretches.len() >= STRETCHES_MAX {
            return;
        }
        let has_arrived = next_place == place && next.is_standing;
        let has_left = next_place == place + 1 && !next.is_standing;
        let lasted_s = until_s.saturating_sub(did.since_s) as f32;
        let mut stretch = self.stretches.get(&key).map_or(Stretch::new(journey, place), |it| Stretch::unpack(*it));
        if !did.is_standing && (has_left || has_arrived) {
            let off = stretch.observe(lasted_s, self.slowness, i64::from(until_s));
            self.slowness += SLOWNESS_GAIN * (off - SLOWNESS_LOSS * self.slowness);
            if has_left {
                stretch.observe_stand(0.0);
            }
        } else if did.is_standing && has_left && i64::from(until_s) > journey.departure_s(place) + HELD_S {
            stretch.observe_stand(lasted_s);
        }
        self.stretches.insert(key, stretch.pack());
    }
}
