//! Tests polling of a pump that is dead, is slow, refuses a block, or follows a hold that the cluster has lost.

use crate::modbus::test_harness::{Bench, CONTROL, Habit, WATCHDOG};
use crate::plant::condition::LineStatus;
use crate::plant::partners::Partners;
use crate::plant::roster::ListedTwin;

#[test]
fn a_dead_unit_shows_as_such_and_gets_single_probes_until_it_answers() {
    let mut bench = Bench::new(CONTROL);
    bench.habit = Habit::Dead;
    bench.run(15);
    assert_eq!(bench.status(), LineStatus::Unreachable);
    assert!(bench.device.need().unwrap().probe.is_some());
    bench.run(600);
    assert!(bench.reads < 55, "{}", bench.reads);
    bench.habit = Habit::Normal;
    bench.run(11);
    assert_eq!((bench.status(), bench.error()), (LineStatus::Ok, String::new()));
}

#[test]
fn only_a_fault_that_lasts_changes_the_status() {
    let mut bench = Bench::new(CONTROL);
    bench.run(10);
    bench.habit = Habit::Dead;
    bench.run(18);
    assert_eq!((bench.device.is_dead(), bench.status()), (true, LineStatus::Ok));
    bench.run(30);
    assert_eq!(bench.status(), LineStatus::Unreachable);
}

#[test]
fn a_stop_is_repeated_after_a_power_cut_that_costs_one_reply() {
    let mut bench = Bench::new(CONTROL);
    bench.hold(0);
    bench.run(100);
    bench.habit = Habit::Dead;
    let reads = bench.reads;
    while bench.reads == reads {
        bench.run(1);
    }
    assert!(!bench.device.is_dead());
    bench.habit = Habit::Normal;
    bench.holding = [0; 3];
    bench.run(30);
    assert_eq!(bench.obeyed(), Some(0));
}

#[test]
fn a_refused_block_is_named_and_the_others_are_reported_and_steered() {
    let mut bench = Bench::new(CONTROL);
    bench.habit = Habit::RefusesInputs;
    bench.hold(80);
    bench.run(10);
    assert_eq!(bench.error(), "input 0: exception 2 (illegal data address)");
    assert_eq!(bench.reported, ["speed"]);
    assert_eq!(bench.obeyed(), Some(80));
}

#[test]
fn a_poll_that_overruns_is_slow_and_still_reported() {
    let mut bench = Bench::new(CONTROL);
    bench.habit = Habit::Slow(6);
    bench.run(30);
    assert_eq!((bench.status(), bench.reported.len()), (LineStatus::Slow, 2));
    bench.habit = Habit::Normal;
    bench.run(30);
    assert_eq!(bench.status(), LineStatus::Ok);
}

/// Returns a pump that is under remote control at the speed 80, although its twin has no hold.
fn with_lost_hold(mut bench: Bench) -> Bench {
    bench.holding = [1, 80, 0];
    bench.device.on_listing(&ListedTwin::default());
    bench
}

#[test]
fn a_lost_hold_is_reported_and_left_in_force_until_an_operator_ends_it() {
    let mut bench = with_lost_hold(Bench::new(CONTROL));
    bench.run(30);
    assert_eq!((bench.status(), bench.writes.len()), (LineStatus::Failing, 0));
    assert!(bench.error().starts_with("speed has no hold, but the plant is switched to remote control"));
    bench.hold(80);
    bench.run(30);
    assert_eq!(bench.status(), LineStatus::Ok);
    bench.release();
    bench.run(30);
    assert_eq!((bench.obeyed(), bench.status(), bench.error()), (None, LineStatus::Ok, String::new()));
}

#[test]
fn a_hold_that_has_not_reached_the_connector_yet_is_not_lost() {
    let mut bench = with_lost_hold(Bench::new(CONTROL));
    bench.device.on_listing(&ListedTwin { held: ["speed".to_owned()].into(), ..ListedTwin::default() });
    bench.run(30);
    assert_eq!(bench.error(), "");
}

#[test]
fn a_switch_that_is_not_read_back_shows_no_lost_hold() {
    let mut bench = with_lost_hold(Bench::new("control: {holding: 0, read_back: false}"));
    bench.run(30);
    assert_eq!(bench.error(), "");
}

#[test]
fn a_lost_hold_that_the_watchdog_ends_is_no_failure() {
    let mut bench = with_lost_hold(Bench::new(WATCHDOG));
    bench.run(20);
    assert_eq!(bench.status(), LineStatus::Ok);
    assert!(bench.error().starts_with("speed has no hold"));
    bench.run(30);
    assert_eq!(bench.error(), "");
}

#[test]
fn a_hold_survives_a_successor_whose_first_heartbeat_repeats_the_last_one() {
    for value in ["counter", "toggle"] {
        let mut bench = Bench::new(&WATCHDOG.replace("every_s", &format!("value: {value}, every_s")));
        bench.holding = [1, 80, 1];
        bench.run(25);
        bench.hold(80);
        for _ in 0..30 {
            bench.run(1);
            assert_eq!(bench.obeyed(), Some(80), "{value}: {:?}", bench.writes);
        }
    }
}

fn pump_with_release(register: u16, down: &str) -> Bench {
    let speed = format!("speed: {{input: 0, down: {{holding: {register}, release: 0}}}}");
    Bench::of(&format!("kind: pump\naddress_base: 0\nattributes:\n  {speed}\n{down}"))
}

#[test]
fn a_register_without_its_release_value_is_reported_without_a_failure() {
    let mut bench = with_lost_hold(pump_with_release(1, ""));
    bench.run(30);
    assert_eq!(bench.status(), LineStatus::Ok);
    assert!(bench.error().starts_with("speed has no hold, but the plant does not show its `release` value"));
}

#[test]
fn the_hold_of_a_partner_explains_a_shared_switch() {
    let [mut bench, mut partner] =
        [2, 1].map(|register| with_lost_hold(pump_with_release(register, &format!("down: {{{CONTROL}}}"))));
    partner.hold(80);
    bench.device.heed(Partners::of([&partner.device]));
    bench.run(30);
    assert_eq!(bench.error(), "");
    bench.device.heed(Partners::of([]));
    bench.run(40);
    assert_eq!(bench.status(), LineStatus::Failing);
}
