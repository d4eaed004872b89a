//! Promise 13: a device whose hold has ended returns to its local control in time, and no other device does.
//!
//! All times are counted from one moment of the drill's own clock.
use std::ops::Range;
use std::time::Duration;

use super::{Violation, Violations};

/// From the end of a hold, or from the end of the outage if that is later, until the device is under local control.
/// It includes a change of leader.
const HAND_BACK_MAX: Duration = Duration::from_secs(30);
/// The same for a hold that expires while its gateway runs, which needs no cluster: the client waits 3 to 4 s.
pub(super) const EXPIRY_MAX: Duration = Duration::from_secs(8);

/// Why a hold ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    Expiry,
    OperatorRelease,
    UndoneOrder,
    /// A required input is missing.
    ServiceLetsGo,
    ServiceLeavesAutomatic,
}

impl Ending {
    pub(crate) const ALL: [Self; 5] =
        [Self::Expiry, Self::OperatorRelease, Self::UndoneOrder, Self::ServiceLetsGo, Self::ServiceLeavesAutomatic];
}

/// The hold ended at some time from `earliest` to `latest`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HoldEnd {
    pub(crate) ending: Ending,
    pub(crate) earliest: Duration,
    pub(crate) latest: Duration,
}

/// An order that a device has carried out.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PlantOrder {
    pub(crate) time: Duration,
    /// `None`: it has returned to its local control.
    pub(crate) value: Option<f64>,
}

/// A device with at most one hold.
#[derive(Clone, Debug, Default)]
pub(crate) struct PlantHistory {
    pub(crate) device: String,
    /// `None`: nobody has steered it.
    pub(crate) held: Option<f64>,
    /// `None`: its hold, if any, still lasts.
    pub(crate) end: Option<HoldEnd>,
    pub(crate) orders: Vec<PlantOrder>,
    /// Its twin has a pending release in the end.
    pub(crate) is_release_pending: bool,
}

/// A held device that a person has switched to local control, and that an operator has confirmed later.
pub(crate) struct SiteVisit {
    pub(crate) device: String,
    /// The values that it had obeyed by then, as in [`PlantOrder`]. The first `None` is the person's.
    pub(crate) before_confirmation: Vec<Option<f64>>,
    pub(crate) has_alarm: bool,
    pub(crate) is_resumed: bool,
}

impl PlantHistory {
    /// Since when the device has been under local control after a release.
    pub(crate) fn handed_back(&self) -> Option<Duration> {
        self.orders.iter().rev().take_while(|order| order.value.is_none()).last().map(|order| order.time)
    }
}

/// Checks the devices of one fault. From `reachable` on, their gateway could reach a majority of the nodes for good.
/// `has_gateway_run`: the gateway was never down.
pub(crate) fn check_hand_back(plants: &[PlantHistory], reachable: Duration, has_gateway_run: bool) -> Violations {
    let mut found = Violations::default();
    for plant in plants {
        let due = plant.end.map(|end| match end.ending {
            Ending::Expiry if has_gateway_run => end.latest + EXPIRY_MAX,
            _ => end.latest.max(reachable) + HAND_BACK_MAX,
        });
        if let Some(violation) = violation_of(plant, due) {
            found.add(violation);
        }
    }
    let count = |is_counted: &dyn Fn(&PlantHistory) -> bool| plants.iter().filter(|it| is_counted(it)).count() as u64;
    let has_ended_by = |ending: &&Ending| plants.iter().any(|it| it.end.is_some_and(|end| end.ending == **ending));
    let endings = Ending::ALL.iter().filter(has_ended_by).count();
    found.require("hand-back", "ways in which holds end", endings as u64, Ending::ALL.len() as u64);
    found.require("hand-back", "holds without an end", count(&|it| it.held.is_some() && it.end.is_none()), 1);
    found.require("hand-back", "devices without a hold", count(&|it| it.held.is_none()), 1);
    found
}

/// Checks devices with a watchdog, whose gateway was `dead` for longer than that waits. All must be under local control
/// before it returns. Those whose hold lasts must then be taken again.
pub(crate) fn check_watchdogs(plants: &[PlantHistory], dead: &Range<Duration>) -> Violations {
    let mut found = Violations::default();
    let mut excused = plants.to_vec();
    for plant in &mut excused {
        let last_before_return = plant.orders.iter().rfind(|order| order.time < dead.end);
        if last_before_return.is_some_and(|order| order.value.is_some()) {
            found.add(Violation::WatchdogIdle { device: plant.device.clone() });
        }
        let is_due = |order: &PlantOrder| (dead.end..dead.end + HAND_BACK_MAX).contains(&order.time);
        let is_taken_again = plant.orders.iter().any(|order| order.value.is_some() && is_due(order));
        if plant.end.is_none() && is_taken_again {
            plant.orders.retain(|order| order.value.is_some() || !dead.contains(&order.time));
        }
    }
    found.append(check_hand_back(&excused, dead.end, false));
    found
}

pub(crate) fn check_site_visit(visit: &SiteVisit) -> Violations {
    let mut found = Violations::default();
    let device = || visit.device.clone();
    if visit.before_confirmation.iter().skip_while(|value| value.is_some()).any(Option::is_some) {
        found.add(Violation::TakenFromPerson { device: device() });
    }
    if !visit.has_alarm {
        found.add(Violation::OverrideWithoutAlarm { device: device() });
    }
    if !visit.is_resumed {
        found.add(Violation::NotResumed { device: device() });
    }
    found
}

fn violation_of(plant: &PlantHistory, due: Option<Duration>) -> Option<Violation> {
    let device = plant.device.clone();
    let Some(held) = plant.held else {
        return (!plant.orders.is_empty()).then_some(Violation::SteeredWithoutHold { device });
    };
    let mut values = plant.orders.iter().filter_map(|order| order.value).peekable();
    if values.peek().is_none() {
        return Some(Violation::NeverTaken { device });
    }
    if let Some(got) = values.find(|value| *value != held) {
        return Some(Violation::WrongValueDelivered { device, got: got.to_string(), held: held.to_string() });
    }
    violation_of_release(plant, due)
}

/// Finds a release before the end of the hold, and none by the time that it is `due`.
pub(crate) fn violation_of_release(plant: &PlantHistory, due: Option<Duration>) -> Option<Violation> {
    let device = plant.device.clone();
    let first_release = plant.orders.iter().find(|order| order.value.is_none());
    if first_release.is_some_and(|release| plant.end.is_none_or(|end| release.time < end.earliest)) {
        return Some(Violation::ReleasedEarly { device });
    }
    let (end, due) = plant.end.zip(due)?;
    if plant.handed_back().is_none_or(|time| time > due) {
        return Some(Violation::NotHandedBack { device, ending: end.ending });
    }
    plant.is_release_pending.then_some(Violation::ReleaseStillPending { device })
}

#[cfg(test)]
mod tests {
    use super::*;

    const HELD: Option<f64> = Some(80.0);
    const RELEASE: Option<f64> = None;
    const EXPIRED: usize = 0;
    const RELEASED: usize = 1;
    const ENDLESS: usize = 5;
    const UNTOUCHED: usize = 6;

    fn orders(orders: &[(u64, Option<f64>)]) -> Vec<PlantOrder> {
        orders.iter().map(|(time_s, value)| PlantOrder { time: Duration::from_secs(*time_s), value: *value }).collect()
    }

    /// Holds end from second 10 to 11, and their devices are released in second 12.
    fn healthy_plants() -> Vec<PlantHistory> {
        let untouched = PlantHistory { device: "pump".to_owned(), ..PlantHistory::default() };
        let endless = PlantHistory { held: HELD, orders: orders(&[(1, HELD), (20, HELD)]), ..untouched.clone() };
        let ended = |ending| PlantHistory {
            end: Some(HoldEnd { ending, earliest: Duration::from_secs(10), latest: Duration::from_secs(11) }),
            orders: orders(&[(1, HELD), (12, RELEASE), (90, RELEASE)]),
            ..endless.clone()
        };
        let mut plants = Ending::ALL.map(ended).to_vec();
        plants.extend([endless, untouched]);
        plants
    }

    /// The violations if one device has got these orders, and the cluster could be reached from second 20 on.
    fn violations(index: usize, got: &[(u64, Option<f64>)], has_gateway_run: bool) -> Vec<Violation> {
        let mut plants = healthy_plants();
        plants[index].orders = orders(got);
        check_hand_back(&plants, Duration::from_secs(20), has_gateway_run).first
    }

    #[test]
    fn a_device_must_be_handed_back_in_time_and_stay_so() {
        assert_eq!(violations(RELEASED, &[(1, HELD), (50, RELEASE)], true), []);
        assert_eq!(violations(RELEASED, &[(1, HELD), (12, RELEASE), (13, HELD), (14, RELEASE)], true), []);
        for got in [&[(1, HELD)][..], &[(1, HELD), (51, RELEASE)], &[(1, HELD), (12, RELEASE), (21, HELD)]] {
            assert!(matches!(violations(RELEASED, got, true)[..], [Violation::NotHandedBack { .. }]), "{got:?}");
        }
    }

    #[test]
    fn a_gateway_that_runs_must_not_wait_for_the_cluster_to_end_an_expired_hold() {
        let late = [(1, HELD), (21, RELEASE)];
        assert!(matches!(
            violations(EXPIRED, &late, true)[..],
            [Violation::NotHandedBack { ending: Ending::Expiry, .. }]
        ));
        assert_eq!(violations(EXPIRED, &late, false), []);
    }

    #[test]
    fn no_device_is_released_while_its_hold_lasts_or_without_one() {
        assert!(matches!(violations(EXPIRED, &[(1, HELD), (9, RELEASE)], true)[..], [Violation::ReleasedEarly { .. }]));
        let interrupted = [(1, HELD), (15, RELEASE), (21, HELD)];
        assert!(matches!(violations(ENDLESS, &interrupted, true)[..], [Violation::ReleasedEarly { .. }]));
        assert!(matches!(violations(UNTOUCHED, &[(21, RELEASE)], true)[..], [Violation::SteeredWithoutHold { .. }]));
    }

    #[test]
    fn a_device_must_get_the_held_value_and_no_other() {
        assert!(matches!(violations(ENDLESS, &[], true)[..], [Violation::NeverTaken { .. }]));
        assert!(matches!(violations(RELEASED, &[(12, RELEASE)], true)[..], [Violation::NeverTaken { .. }]));
        assert!(matches!(
            violations(ENDLESS, &[(1, HELD), (5, Some(0.0))], true)[..],
            [Violation::WrongValueDelivered { .. }]
        ));
    }

    #[test]
    fn a_watchdog_must_act_while_the_gateway_is_dead_and_a_lasting_hold_must_return() {
        let with_watchdog = |got: &[(u64, Option<f64>)]| {
            let mut plants = healthy_plants();
            plants[ENDLESS].orders = orders(got);
            check_watchdogs(&plants, &(Duration::from_secs(10)..Duration::from_secs(22))).first
        };
        assert_eq!(with_watchdog(&[(1, HELD), (18, RELEASE), (25, HELD)]), []);
        assert!(matches!(with_watchdog(&[(1, HELD)])[..], [Violation::WatchdogIdle { .. }]));
        for got in [&[(1, HELD), (18, RELEASE)][..], &[(1, HELD), (9, RELEASE), (25, HELD)]] {
            assert!(matches!(with_watchdog(got)[..], [Violation::ReleasedEarly { .. }]), "{got:?}");
        }
    }

    #[test]
    fn a_device_that_a_person_has_taken_must_stay_local_with_an_alarm_until_it_is_confirmed() {
        let found = |got: &[Option<f64>], has_alarm, is_resumed| {
            let visit = SiteVisit { device: String::new(), before_confirmation: got.to_vec(), has_alarm, is_resumed };
            check_site_visit(&visit).first
        };
        assert_eq!(found(&[HELD, RELEASE], true, true), []);
        assert!(matches!(found(&[HELD, RELEASE, HELD, RELEASE], true, true)[..], [Violation::TakenFromPerson { .. }]));
        assert!(matches!(found(&[HELD, RELEASE], false, true)[..], [Violation::OverrideWithoutAlarm { .. }]));
        assert!(matches!(found(&[HELD, RELEASE], true, false)[..], [Violation::NotResumed { .. }]));
    }

    #[test]
    fn a_release_that_stays_pending_is_found() {
        let mut plants = healthy_plants();
        plants[RELEASED].is_release_pending = true;
        let found = check_hand_back(&plants, Duration::ZERO, true).first;
        assert!(matches!(found[..], [Violation::ReleaseStillPending { .. }]));
    }

    #[test]
    fn a_hand_back_drill_that_lacks_any_case_does_not_pass() {
        assert_eq!(check_hand_back(&healthy_plants(), Duration::ZERO, true).first, []);
        assert_eq!(check_hand_back(&[], Duration::ZERO, true).count, 3);
        for index in 0..healthy_plants().len() {
            let mut plants = healthy_plants();
            plants.remove(index);
            let found = check_hand_back(&plants, Duration::ZERO, true).first;
            assert!(matches!(found[..], [Violation::TooLittleSeen { .. }]));
        }
    }
}
