//! Learns the running times and stands of stretches from what the buses of all lines have done.
//!
//! A prediction adds up many stretches, so every second of a trip has to count for one of them, whichever states the
//! reports happen to show. Learning only from runs and stands that were seen from beginning to end loses time at
//! each stop, and makes predictions early.

use std::collections::BTreeSet;
use std::ops::Range;

use kvarter_control::Scope;
use kvarter_control::kinds::public_transport::text;

use super::stretch::{Passage, STAND_MAX_S, STAND_S, Stretch};
use super::timetable::{Journey, Timetable, stretch_key};
use super::{Bus, BusTwins, PHASES_MAX, Phase, PublicTransport, STRETCHES_MAX, is_punctual};

/// A bus that leaves so long after its time was not held.
const HELD_S: i64 = 20;

/// A bus that passes more stops between two reports has left its route, or one of the reports is wrong.
const PASSED_STOPS: usize = 5;
/// A bus counts as slower than expected by at most this time, or by the expected time if that is longer. A change of
/// drivers or a breakdown says nothing about the next bus.
const EXCESS_S: f32 = 120.0;

/// Part of a new running time in the slowness of the whole city, and how strongly that returns to 0.
const SLOWNESS_GAIN: f32 = 0.01;
const SLOWNESS_LOSS: f32 = 0.02;
/// Part of a new stand in the typical stand of the whole city, which thus adapts to a feed within about 20 stops.
const STAND_GAIN: f32 = 0.05;

impl PublicTransport {
    /// Compares what buses have done since the last decision with the baseline.
    pub(super) fn learn(&mut self, scope: &mut Scope<'_, Self>, timetable: &Timetable, twins: &BusTwins<'_>) {
        self.forget_stretches(scope, timetable);
        if self.phases.len() >= PHASES_MAX {
            scope.report_problem_in_any_mode(text::too_many_movements(PHASES_MAX));
        }
        for (phase, next) in self.take_phases() {
            if let Some(twin) = twins.get(&phase.bus)
                && let Ok(journey) = timetable.journey(*twin, &phase.did)
            {
                self.learn_from(&journey, phase, next, is_punctual(*twin));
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
            scope.report_problem_in_any_mode(text::too_many_stretches(STRETCHES_MAX, used.len()));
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

    /// Learns from a phase with which a bus has left a stop, or has reached the last one.
    fn learn_from(&mut self, journey: &Journey<'_>, phase: Phase, next: Bus, is_punctual: bool) {
        let Phase { did, until_s, .. } = phase;
        let Some(place) = journey.pattern.place(did.stop).filter(|place| *place > 0) else { return };
        let Some(next_place) = journey.pattern.place(next.stop) else { return };
        let is_last = place + 1 == journey.pattern.stops.len();
        let has_ended = is_last && next_place == place && did.since_s == did.left_s() && !did.is_standing;
        let passed = place..next_place + usize::from(has_ended);
        if did.is_first_seen || next.is_first_seen || !(1..=PASSED_STOPS).contains(&passed.len()) {
            return;
        }
        let arrived_s = if did.is_standing { did.since_s } else { until_s };
        let ran_s = arrived_s.saturating_sub(did.left_s()) as f32;
        let was_held = is_punctual && did.is_standing && i64::from(until_s) <= journey.departure_s(place) + HELD_S;
        let stood_s = if was_held || has_ended {
            self.stretch(journey, place).stand_s
        } else {
            until_s.saturating_sub(arrived_s) as f32
        };
        self.extra_stand_s += STAND_GAIN * (stood_s.min(STAND_MAX_S) - STAND_S - self.extra_stand_s);
        let passage = Passage { lasted_s: ran_s + stood_s, stood_s, may_have_waited: is_punctual };
        self.observe(journey, passed, passage, until_s.into());
    }

    /// Divides a time among the stretches to the `passed` stops, in proportion to their expected times. The bus was
    /// seen standing only at the first of these stops.
    fn observe(&mut self, journey: &Journey<'_>, passed: Range<usize>, passage: Passage, at_s: i64) {
        let slowness = self.slowness;
        // A timetable in whole minutes has stretches without any time.
        let weight_s = |stretch: Stretch| stretch.expected_s(slowness, at_s).max(1.0);
        let expected_s: f32 = passed.clone().map(|place| weight_s(self.stretch(journey, place))).sum();
        let lasted_s = passage.lasted_s.min(expected_s + expected_s.max(EXCESS_S));
        for place in passed.clone() {
            let key = stretch_key(journey.pattern, place);
            if !self.stretches.contains_key(&key) && self.stretches.len() >= STRETCHES_MAX {
                continue;
            }
            let mut stretch = self.stretch(journey, place);
            let share_s = lasted_s * weight_s(stretch) / expected_s;
            let stood_s = if place == passed.start { passage.stood_s } else { 0.0 };
            let surprise = stretch.observe(Passage { lasted_s: share_s, stood_s, ..passage }, slowness, at_s);
            self.slowness += SLOWNESS_GAIN * (surprise - SLOWNESS_LOSS * self.slowness);
            self.stretches.insert(key, stretch.pack());
        }
    }

    /// The stretch to the stop at `place`, as learnt or else as planned.
    pub(super) fn stretch(&self, journey: &Journey<'_>, place: usize) -> Stretch {
        let known = self.stretches.get(&stretch_key(journey.pattern, place));
        known.map_or_else(
            || Stretch::new(journey, place, STAND_S + self.extra_stand_s),
            |packed| Stretch::unpack(*packed),
        )
    }
}
