//! A shard whose time jumps ahead, and is turned back.

use kvarter_conventions::time::{DAY, DAY_US, HOUR_US};

use super::conditions::found;
use super::*;
use crate::twins::state::CommandState;

const YEAR_US: i64 = 365 * DAY_US;

impl Shard {
    /// Simulates a clock jump that the cluster has not confirmed. A new leader then runs the periodic cleanup of
    /// whatever has expired.
    fn jump(&mut self, by_us: i64) {
        self.now.0 += by_us;
        self.commit(|decider| {
            decider.confirmed = Timestamp(NOW_US);
            decider.begin_leadership(NodeId(1));
            decider.sweep(100)
        });
    }

    fn turn_back(&mut self) {
        self.now = Timestamp(NOW_US);
        self.commit(|decider| decider.turn_back(Timestamp(NOW_US)));
        self.sweep_after(Duration::ZERO);
        self.restart();
    }

    fn hold_lamp(&mut self, lamp: u32, hours: u64) {
        let hold = desiring(&format!("a/lamp-{lamp}"), "dimmingLevel", ValueRef::Number(7.0), Priority::Operator);
        self.patch(message::PatchDesired { for_ms: hours * 3_600_000, ..hold });
    }

    fn hours_held(&self, lamp: u32) -> Option<i64> {
        let hold = self.state.device(DeviceNumber(lamp))?.desired_values().iter().find(|desired| desired.is_order())?;
        Some((hold.until_us? - self.now.0) / HOUR_US)
    }

    fn early_ends(&self) -> usize {
        found(self).iter().filter(|(rule, cause, _)| rule == "hold_ended_early" && cause == "a dimmingLevel").count()
    }
}

#[test]
fn turning_back_keeps_the_true_end_of_holds_and_reports_those_that_ended_early() {
    let mut shard = Shard::with_lamps(4);
    shard.hold_lamp(0, 1);
    shard.hold_lamp(1, 8);
    shard.jump(2 * HOUR_US);
    shard.hold_lamp(2, 3);
    shard.hold_lamp(3, 1);
    shard.jump(HOUR_US);
    assert_eq!(shard.early_ends(), 0);
    shard.turn_back();
    assert_eq!([0, 1, 2, 3].map(|lamp| shard.hours_held(lamp)), [None, Some(8), Some(2), None]);
    assert_eq!(shard.early_ends(), 1);
    shard.hold_lamp(0, 1);
    assert_eq!((shard.hours_held(0), shard.early_ends()), (Some(1), 0));
}

#[test]
fn a_hold_ended_by_a_clock_jump_under_a_running_leader_is_reported_at_once() {
    let mut shard = Shard::with_lamps(2);
    shard.hold_lamp(0, 1);
    shard.hold_lamp(1, 2);
    shard.now.0 += 2 * HOUR_US;
    shard.commit(|decider| {
        decider.led_since_us = NOW_US;
        decider.sweep(100)
    });
    assert_eq!((shard.hours_held(1), shard.early_ends()), (None, 1));
}

#[test]
fn a_hold_on_a_record_follows_the_time_like_any_other() {
    let mut shard = Shard::with("work_order", &["a/order"]);
    let hold = desiring("a/order", "status", ValueRef::Text("open"), Priority::Operator);
    let hold = message::PatchDesired { for_ms: 3_600_000, ..hold };
    shard.patch(hold.clone());
    shard.jump(YEAR_US);
    assert_eq!(shard.hours_held(0), None);
    shard.patch(hold);
    shard.turn_back();
    assert_eq!(shard.hours_held(0), Some(1));
}

#[test]
fn turning_back_does_not_revive_holds_or_commands_that_expired_before_a_sweep() {
    let mut shard = Shard::with_lamps(2);
    shard.hold_lamp(0, 1);
    shard.ask(set_level("a/lamp-1", "before", 1.0, 60_000));
    shard.now.0 += YEAR_US;
    shard.ask(set_level("a/lamp-1", "during", 2.0, 60_000));
    shard.turn_back();
    assert_eq!((shard.hours_held(0), shard.early_ends()), (None, 1));
    let lamp = shard.state.device_named("a/lamp-1").unwrap();
    assert_eq!(lamp.open_commands().count(), 0);
    assert_eq!(lamp.command("during").unwrap().state, CommandState::Expired.to_message());
}

#[test]
fn an_unconfirmed_time_hides_personal_values_and_deletes_nothing() {
    let mut shard = Shard::with_lamps(0);
    let values = [("assignedTo", ValueRef::Text("Anna")), ("status", ValueRef::Text("done"))];
    shard.register([with_properties("a/order", "work_order", &values)]);
    let shown = |shard: &Shard| shard.reader().twin_message(shard.state.device_named("a/order").unwrap()).desired.len();
    shard.jump(10 * YEAR_US);
    assert_eq!((shown(&shard), shard.facts.facts.len()), (1, 1));
    shard.turn_back();
    assert_eq!(shown(&shard), 2);
}

#[test]
fn times_stored_during_a_clock_jump_are_moved_back_with_the_shard_time() {
    let mut shard = Shard::with_lamps(1);
    shard.jump(YEAR_US);
    shard.submit(&[(0, 1, YEAR_US - HOUR_US, ValueRef::Number(1.0))]);
    shard.register([with_properties("a/order", "work_order", &[("status", ValueRef::Text("done"))])]);
    shard.turn_back();
    let reading = shard.state.device_named("a/lamp-0").unwrap().reported().next().unwrap();
    assert_eq!(reading.observed_us, NOW_US - HOUR_US);
    assert_eq!(shard.state.device_named("a/order").unwrap().registered_us(), NOW_US);
    shard.sweep_after(30 * DAY);
    assert!(shard.state.device_named("a/order").is_none() && shard.state.streams().next().is_none());
}

#[test]
fn the_encoding_of_time_correction_facts_is_stable() {
    let records_until_us = [("k".to_owned(), 3)].into();
    let turned =
        fact::Fact::TimeTurnedBack(message::TimeTurnedBack { time_us: 1, names_until_us: 2, records_until_us });
    let bytes = message::Fact { fact: Some(turned), ..Default::default() }.encode_to_vec();
    assert_eq!(bytes, [0x82, 2, 11, 8, 1, 16, 2, 26, 5, 10, 1, b'k', 16, 3]);
    let hold = message::ExpiredHold { attribute: 1, set_us: 2, until_us: 3, ended_us: 4, found_early_us: 5 };
    let bytes = message::DesiredChanged { expired: vec![hold], ..Default::default() }.encode_to_vec();
    assert_eq!(bytes, [58, 10, 8, 1, 16, 2, 24, 3, 32, 4, 40, 5]);
}

#[test]
fn turning_back_keeps_the_order_of_imports_and_leaves_them_alone_before_ids_exist() {
    let began = |shard: &Shard| shard.state.imports.iter().map(|(_, page)| page.import.began_us).collect::<Vec<_>>();
    let wrong = [NOW_US - HOUR_US, NOW_US + 1, NOW_US + 2 * HOUR_US];
    for (has_ids, expected) in [(false, wrong), (true, [NOW_US - HOUR_US, NOW_US - HOUR_US + 1, NOW_US])] {
        let mut shard = Shard::with_lamps(1);
        if has_ids {
            shard.commit(|decider| decider.assign_ids());
        }
        shard.now.0 += 2 * HOUR_US;
        shard.register([device("a/late", "luminaire")]);
        for (number, began_us) in (0..).zip(wrong) {
            shard.state.imports.page_mut(number, shard.index).import.began_us = began_us;
        }
        shard.now = Timestamp(NOW_US);
        shard.commit(|decider| decider.turn_back(Timestamp(NOW_US)));
        assert_eq!(began(&shard), expected);
    }
}
