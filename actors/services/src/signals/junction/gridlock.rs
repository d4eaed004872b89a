//! The last defence: notices that a junction's queues grow while its greens serve nobody.
//!
//! It does not ask for the cause, which may be a blocked junction, a blocked exit or a fault of the rule itself. A
//! saturated junction is no gridlock: its queues grow too, but each green serves vehicles.

use kvarter_control::{Correction, StoredTimes};
use kvarter_conventions::time::as_f64::HOUR_S;
use prost::Message;

/// Fewer standing vehicles are no queue, and queues must grow by as many. A parked car does neither.
const QUEUE_MIN: u32 = 5;
/// Fewer vehicles are no service: in a gridlock, some still creep over the stop line. One lane serves them in 10 s.
const SERVED_MIN: f64 = 5.0;
/// Queues that are not served for this long are a gridlock, seconds: each movement has had green by then.
const STALLED_MAX_S: f64 = 120.0;
/// The signal keeps its own plan for this long after its queues have moved again, seconds: several cycles.
const OWN_PLAN_S: f64 = 600.0;
/// That time doubles, up to a limit, if the next gridlock follows within this one: the service may be its cause.
const REPEATED_WITHIN_S: f64 = HOUR_S;
const OWN_PLAN_MAX_S: f64 = 4.0 * HOUR_S;

/// What is remembered of the queues of a junction.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Gridlock {
    /// How long the queues have not been served.
    #[prost(double, tag = "1")]
    stalled_s: f64,
    /// Vehicles that have passed in that time.
    #[prost(double, tag = "2")]
    served: f64,
    /// Vehicles that stood before it.
    #[prost(uint32, tag = "3")]
    standing_before: u32,
    /// When the service may take the junction again; 0 before its first gridlock.
    #[prost(double, tag = "4")]
    own_plan_until_s: f64,
    /// The time in its own plan that follows the latest gridlock.
    #[prost(double, tag = "5")]
    own_plan_s: f64,
}

impl StoredTimes for Gridlock {
    fn correct(&mut self, correction: &mut Correction) {
        correction.limit(&mut self.own_plan_until_s, self.own_plan_s);
    }
}

/// All lanes of a junction since the last observation.
#[derive(Clone, Copy)]
pub(super) struct Traffic {
    pub(super) elapsed_s: f64,
    pub(super) served: f64,
    pub(super) standing: u32,
    /// A queue reaches as far as its detectors see, so they cannot see it grow.
    pub(super) has_full_lane: bool,
}

impl Gridlock {
    /// A gridlock begins only while the junction `is_controlled`: a person may have stopped its traffic.
    pub(super) fn observe(&mut self, traffic: Traffic, is_controlled: bool, now_s: f64) {
        let was_locked = self.is_active(now_s);
        self.stalled_s += traffic.elapsed_s;
        self.served += traffic.served;
        let has_queues = traffic.has_full_lane || traffic.standing >= self.standing_before.max(QUEUE_MIN);
        if self.served >= SERVED_MIN || !has_queues || !(is_controlled || was_locked) {
            self.stalled_s = 0.0;
            self.served = 0.0;
            self.standing_before = traffic.standing;
        }
        let has_grown = traffic.has_full_lane || traffic.standing >= self.standing_before.saturating_add(QUEUE_MIN);
        if self.stalled_s < STALLED_MAX_S || !(has_grown || was_locked) {
            return;
        }
        if !was_locked {
            let is_repeated = now_s - self.own_plan_until_s < REPEATED_WITHIN_S;
            let doubled_s = (2.0 * self.own_plan_s).clamp(OWN_PLAN_S, OWN_PLAN_MAX_S);
            self.own_plan_s = if is_repeated { doubled_s } else { OWN_PLAN_S };
        }
        self.own_plan_until_s = now_s + self.own_plan_s;
    }

    /// Whether the signal must run its own plan.
    pub(super) fn is_active(&self, now_s: f64) -> bool {
        now_s < self.own_plan_until_s
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STILL: Traffic = Traffic { elapsed_s: 2.0, served: 0.0, standing: 0, has_full_lane: false };
    const FULL: Traffic = Traffic { standing: 40, has_full_lane: true, ..STILL };
    const SATURATED: Traffic = Traffic { served: 0.2, ..FULL };

    #[derive(Default)]
    struct Watch {
        gridlock: Gridlock,
        now_s: f64,
    }

    impl Watch {
        /// The seconds until a gridlock begins or ends, if it does within five hours.
        fn change_s(&mut self, traffic: impl Fn(u32) -> Traffic) -> Option<u32> {
            let was_locked = self.gridlock.is_active(self.now_s);
            (2..18_000).step_by(2).find(|second| {
                self.now_s += 2.0;
                self.gridlock.observe(traffic(*second), !was_locked, self.now_s);
                self.gridlock.is_active(self.now_s) != was_locked
            })
        }
    }

    #[test]
    fn queues_that_grow_or_fill_a_lane_without_being_served_are_a_gridlock() {
        assert_eq!(Watch::default().change_s(|second| Traffic { standing: 4 + second / 2, ..STILL }), Some(120));
        assert_eq!(Watch::default().change_s(|_| FULL), Some(120));
        assert_eq!(Watch::default().change_s(|_| Traffic { served: 0.05, ..FULL }), Some(120), "some creep on");
    }

    #[test]
    fn saturation_parked_cars_and_a_group_at_night_are_no_gridlock() {
        assert_eq!(Watch::default().change_s(|second| Traffic { standing: second, ..SATURATED }), None);
        assert_eq!(Watch::default().change_s(|second| Traffic { standing: second.min(6), ..STILL }), None);
        let group = |second| Traffic { standing: if second % 900 > 840 { 9 } else { 0 }, ..STILL };
        assert_eq!(Watch::default().change_s(group), None);
    }

    #[test]
    fn queues_at_a_junction_that_somebody_else_controls_are_no_gridlock() {
        let mut gridlock = Gridlock::default();
        gridlock.observe(Traffic { elapsed_s: 200.0, ..FULL }, false, 200.0);
        gridlock.observe(FULL, true, 202.0);
        assert!(!gridlock.is_active(202.0));
    }

    #[test]
    fn the_own_plan_lasts_until_traffic_has_moved_for_a_while_and_longer_each_time() {
        let mut watch = Watch::default();
        let own_plan_min = |watch: &mut Watch| {
            watch.change_s(|_| FULL).unwrap();
            assert_eq!(watch.change_s(|_| FULL), None, "it is still blocked");
            watch.change_s(|_| SATURATED).unwrap() / 60
        };
        let minutes = [(); 7].map(|()| own_plan_min(&mut watch));
        assert_eq!(minutes, [10, 20, 40, 80, 160, 240, 240]);
        assert_eq!(watch.change_s(|_| SATURATED), None);
        assert_eq!(own_plan_min(&mut watch), 10);
    }
}
