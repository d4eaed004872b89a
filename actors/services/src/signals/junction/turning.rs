//! Clears the junction of turning vehicles before crossing traffic gets green.
//!
//! Vehicles that give way to oncoming traffic wait inside the junction, where no detector sees them. A signal's own plan
//! lets them leave in a turning phase, which the queue model mostly skips. Amber and clearance suffice for one or two of
//! them. If there are more, crossing traffic enters before they have left, and all may block each other for good. A lane
//! that stands still during green shows that the space inside is full.

use super::{Cause, HEADWAY_S, Junction, Lane, Phase};

impl Phase {
    /// Whether it serves only a part of what `other` serves, as a turning phase does.
    fn is_part_of(&self, other: &Self) -> bool {
        self.lanes != other.lanes && (0..self.lanes.len()).all(|lane| self.share(lane) <= other.share(lane))
    }
}

impl Junction {
    /// The index of the turning phase that must come between `current` and `wanted`, if any.
    pub(super) fn turning_phase(&self, current: usize, wanted: usize, seen: &[Lane]) -> Option<(usize, Cause)> {
        let lanes = 0..seen.len().min(self.lanes.len());
        let ending = lanes.filter(|lane| self.phases[wanted].share(*lane) == 0.0);
        let mut held = ending.filter(|lane| self.stands_still(*lane, &seen[*lane]));
        held.find_map(|lane| {
            let clears = |phase: &Phase| phase.share(lane) > 0.0 && phase.is_part_of(&self.phases[current]);
            Some((self.phases.iter().position(clears)?, Cause::TurningVehicles { lane }))
        })
    }

    fn stands_still(&self, lane: usize, seen: &Lane) -> bool {
        let known = &self.lanes[lane];
        seen.has_queue() && known.since_passed_s >= HEADWAY_S && known.detector.is_healthy()
    }
}
