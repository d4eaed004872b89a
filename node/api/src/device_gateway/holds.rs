//! The desired values of a gateway's devices, and their ends while the cluster is out of reach. Pure.
//!
//! The cluster ends each value itself, and then delivers the next one or a release. Only if that does not arrive in time
//! does the gateway go on with the values that the cluster has sent ahead, and then release the device.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use tokio::time::Instant;

use crate::v1::{DesiredAttribute, DesiredState, Priority};

/// Time after the end of a value in which the cluster sends what follows.
const GRACE: Duration = Duration::from_secs(3);

/// A connection that has lasted this long ends an outage, also if nothing has arrived on it.
const STABLE_AFTER: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(super) struct Holds {
    /// By alias and number of the attribute.
    holds: BTreeMap<(u32, u32), Hold>,
    /// As in [`super::HandBackOptions`].
    outage_max: Option<Duration>,
    /// A moment, and the cluster's time at it. The gateway's own wall clock may be wrong.
    clock: (Instant, SystemTime),
    /// No value ends before this.
    first_end: Option<SystemTime>,
    outage: Option<Outage>,
}

#[derive(Debug)]
struct Hold {
    desired: DesiredAttribute,
    /// The program has not taken it yet.
    is_new: bool,
}

/// A node that is cut off from the others accepts connections and ends them, so a resumed stream proves little.
#[derive(Clone, Copy, Debug)]
struct Outage {
    since: Instant,
    resumed_at: Option<Instant>,
}

impl Holds {
    pub(super) fn new(outage_max: Option<Duration>, now: Instant, wall_clock: SystemTime) -> Self {
        Self { holds: BTreeMap::new(), outage_max, clock: (now, wall_clock), first_end: None, outage: None }
    }

    /// Takes a delivery. The attributes that it leaves out stay as they are.
    pub(super) fn update(&mut self, state: DesiredState, now: Instant) {
        self.reached();
        if let Some(send_time) = time_of(state.send_time) {
            self.clock = (now, send_time);
        }
        let time = self.time(now);
        for mut desired in state.attributes {
            // A new leader can deliver a value before it ends it. That would take a device that is already handed back.
            advance(&mut desired, time, |value| time_of(value.until_time).is_some_and(|end| is_past(end, time)));
            self.first_end = self.first_end.into_iter().chain(time_of(desired.until_time)).min();
            self.holds.insert((state.alias, desired.attribute), Hold { desired, is_new: true });
        }
    }

    /// The values and releases of a device that the program has not taken yet.
    pub(super) fn take(&mut self, alias: u32) -> Vec<DesiredAttribute> {
        let mut taken = Vec::new();
        for (_, hold) in self.holds.range_mut((alias, 0)..=(alias, u32::MAX)).filter(|(_, hold)| hold.is_new) {
            hold.is_new = false;
            taken.push(hold.desired.clone());
        }
        for release in taken.iter().filter(|desired| desired.released) {
            self.holds.remove(&(alias, release.attribute));
        }
        taken
    }

    pub(super) fn forget(&mut self, alias: u32) {
        self.holds.extract_if((alias, 0)..=(alias, u32::MAX), |_, _| true).for_each(drop);
    }

    /// A shard has answered.
    pub(super) fn reached(&mut self) {
        self.outage = None;
    }

    pub(super) fn disconnected(&mut self, now: Instant) {
        let is_stable = |outage: &Outage| outage.resumed_at.is_some_and(|at| now - at >= STABLE_AFTER);
        let since = self.outage.filter(|outage| !is_stable(outage)).map_or(now, |outage| outage.since);
        self.outage = Some(Outage { since, resumed_at: None });
    }

    pub(super) fn resumed(&mut self, now: Instant) {
        if let Some(outage) = &mut self.outage {
            outage.resumed_at = Some(now);
        }
    }

    /// Ends the values that the cluster has failed to end. Returns the aliases of their devices.
    pub(super) fn expire(&mut self, now: Instant) -> Vec<u32> {
        let time = self.time(now);
        let outage = self.outage.filter(|outage| outage.resumed_at.is_none()).map(|outage| now - outage.since);
        if outage.is_none() && !self.first_end.is_some_and(|end| is_past(end, time)) {
            return Vec::new();
        }
        let persons_outage_max = self.outage_max;
        let is_over = |desired: &DesiredAttribute| match time_of(desired.until_time) {
            Some(end) => is_past(end, time),
            None => outage.zip(outage_max(desired, persons_outage_max)).is_some_and(|(outage, max)| outage >= max),
        };
        let mut aliases = Vec::new();
        for ((alias, _), hold) in &mut self.holds {
            if advance(&mut hold.desired, time, is_over) {
                hold.is_new = true;
                aliases.push(*alias);
            }
        }
        let in_force = self.holds.values().filter(|hold| !hold.desired.released);
        self.first_end = in_force.filter_map(|hold| time_of(hold.desired.until_time)).min();
        aliases
    }

    /// Whether any device has a value in force.
    pub(super) fn has_value(&self) -> bool {
        self.holds.values().any(|hold| !hold.desired.released)
    }

    /// Whether a long outage would end a value.
    pub(super) fn can_end_in_outage(&self) -> bool {
        let can_end = |desired: &DesiredAttribute| {
            !desired.released && (desired.until_time.is_some() || outage_max(desired, self.outage_max).is_some())
        };
        self.holds.values().any(|hold| can_end(&hold.desired))
    }

    fn time(&self, now: Instant) -> SystemTime {
        let (then, time) = self.clock;
        time + (now - then)
    }
}

fn is_past(end: SystemTime, time: SystemTime) -> bool {
    time.duration_since(end).is_ok_and(|late| late >= GRACE)
}

/// Replaces a value that is over by the first following one that is not, or else by its release. Returns whether it was
/// over.
fn advance(desired: &mut DesiredAttribute, time: SystemTime, is_over: impl Fn(&DesiredAttribute) -> bool) -> bool {
    if desired.released || !is_over(desired) {
        return false;
    }
    let mut following = std::mem::take(&mut desired.following).into_iter().filter(|next| !is_over(next));
    if let Some(next) = following.next() {
        *desired = DesiredAttribute { following: following.collect(), ..next };
    } else {
        desired.released = true;
        desired.until_time.get_or_insert(time.into());
    }
    true
}

/// The outage that ends a value without an end. A safe state and a default outlast any.
fn outage_max(desired: &DesiredAttribute, of_persons: Option<Duration>) -> Option<Duration> {
    match desired.priority() {
        Priority::Emergency | Priority::Operator => of_persons,
        _ => Duration::try_from(desired.outage_max?).ok(),
    }
}

pub(super) fn time_of(time: Option<prost_types::Timestamp>) -> Option<SystemTime> {
    SystemTime::try_from(time?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The cluster's time at the start of a test.
    const START_S: i64 = 1_800_000_000;

    struct Gateway {
        holds: Holds,
        start: Instant,
    }

    impl Gateway {
        /// Its clock is decades behind. It has got `desired` and taken it.
        fn with(desired: DesiredAttribute, outage_max_s: Option<u64>) -> Self {
            let start = Instant::now();
            let holds = Holds::new(outage_max_s.map(Duration::from_secs), start, SystemTime::UNIX_EPOCH);
            let mut gateway = Self { holds, start };
            gateway.deliver(desired, 0);
            assert_eq!(gateway.holds.take(0).len(), 1);
            gateway
        }

        fn at(&self, seconds: u32) -> Instant {
            self.start + Duration::from_secs(seconds.into())
        }

        fn deliver(&mut self, desired: DesiredAttribute, seconds: u32) {
            let state = DesiredState { attributes: vec![desired], send_time: time(seconds), ..Default::default() };
            self.holds.update(state, self.at(seconds));
        }

        /// What the device gets at this time: a value, or `None` for a release.
        fn gets(&mut self, seconds: u32) -> Vec<Option<f64>> {
            self.holds.expire(self.at(seconds));
            self.takes()
        }

        fn takes(&mut self) -> Vec<Option<f64>> {
            let value = |desired: DesiredAttribute| if desired.released { None } else { desired.value?.number() };
            self.holds.take(0).into_iter().map(value).collect()
        }
    }

    fn time(seconds: u32) -> Option<prost_types::Timestamp> {
        Some(prost_types::Timestamp { seconds: START_S + i64::from(seconds), nanos: 0 })
    }

    fn value(number: f64, priority: Priority, until_s: Option<u32>) -> DesiredAttribute {
        let until_time = until_s.and_then(time);
        DesiredAttribute { value: Some(number.into()), priority: priority.into(), until_time, ..Default::default() }
    }

    #[test]
    fn a_value_is_released_once_shortly_after_its_end_unless_it_was_renewed() {
        let mut gateway = Gateway::with(value(80.0, Priority::Service, Some(10)), None);
        assert_eq!(gateway.gets(12), []);
        gateway.deliver(value(80.0, Priority::Service, Some(20)), 12);
        assert_eq!(gateway.gets(22), [Some(80.0)]);
        assert_eq!(gateway.gets(23), [None]);
        assert_eq!(gateway.gets(100), []);
    }

    #[test]
    fn an_expired_value_that_a_new_leader_delivers_is_not_applied_again() {
        let below = value(50.0, Priority::Service, Some(60));
        for (following, expected) in [(vec![], None), (vec![below], Some(50.0))] {
            let held = DesiredAttribute { following, ..value(80.0, Priority::Operator, Some(10)) };
            let mut gateway = Gateway::with(held.clone(), None);
            assert_eq!(gateway.gets(13), [expected]);
            gateway.deliver(held, 20);
            assert_eq!(gateway.takes(), [expected]);
        }
    }

    #[test]
    fn lower_priority_values_take_over_in_turn_and_an_operators_endless_one_stays() {
        let following = vec![value(0.0, Priority::Operator, None), value(50.0, Priority::Service, Some(20))];
        let mut gateway =
            Gateway::with(DesiredAttribute { following, ..value(80.0, Priority::Emergency, Some(10)) }, None);
        gateway.holds.disconnected(gateway.at(1));
        assert!(gateway.holds.can_end_in_outage());
        assert_eq!(gateway.gets(13), [Some(0.0)]);
        assert!(!gateway.holds.can_end_in_outage());
        assert_eq!(gateway.gets(1_000_000), []);
    }

    #[test]
    fn an_outage_ends_an_operators_endless_value_only_on_request_and_never_a_safe_state() {
        let following = vec![value(50.0, Priority::Service, Some(20)), value(100.0, Priority::Default, None)];
        let mut gateway =
            Gateway::with(DesiredAttribute { following, ..value(0.0, Priority::Operator, None) }, Some(60));
        assert_eq!(gateway.gets(1_000), []);
        gateway.holds.disconnected(gateway.at(1_000));
        assert_eq!(gateway.gets(1_059), []);
        assert_eq!(gateway.gets(1_060), [Some(100.0)]);
        assert_eq!(gateway.gets(1_000_000), []);
    }

    #[test]
    fn connections_that_do_not_last_do_not_end_an_outage() {
        let outage_max = Some(prost_types::Duration { seconds: 100, nanos: 0 });
        for (connected_s, expected) in [(5, vec![None]), (30, vec![])] {
            let mut gateway =
                Gateway::with(DesiredAttribute { outage_max, ..value(40.0, Priority::Service, None) }, None);
            gateway.holds.disconnected(gateway.at(0));
            gateway.holds.resumed(gateway.at(50));
            gateway.holds.disconnected(gateway.at(50 + connected_s));
            assert_eq!(gateway.gets(100), expected);
        }
    }

    #[test]
    fn a_slow_program_gets_the_latest_state() {
        let mut gateway = Gateway::with(value(10.0, Priority::Operator, None), None);
        gateway.deliver(value(20.0, Priority::Operator, None), 1);
        gateway.deliver(value(30.0, Priority::Operator, None), 2);
        assert_eq!(gateway.gets(2), [Some(30.0)]);
    }
}
