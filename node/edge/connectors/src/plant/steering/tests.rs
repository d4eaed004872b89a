//! Tests writing desired values over Modbus, against a simple simulated pump that misbehaves in various ways.

use std::time::Duration;

use proptest::prelude::{Just, ProptestConfig, Strategy, any, prop_assert, prop_assert_eq, prop_oneof, proptest};
use proptest::test_runner::RngSeed;

use super::{Answer, Command};
use crate::modbus::test_harness::{Bench, CONTROL, HEARTBEAT, Habit, REMOTE, SETPOINT, WATCHDOG};
use crate::plant::condition::LineStatus;

/// Returns a test harness whose simulated pump follows a service's desired speed of 80 %.
fn held(down: &str) -> Bench {
    let mut bench = Bench::new(down);
    bench.hold(80);
    bench.run(1);
    assert_eq!(bench.obeyed(), Some(80));
    bench
}

fn command(bench: &mut Bench, speed: f64) {
    let values = [("speed".to_owned(), speed.into())].into();
    let command =
        Command { id: "a".to_owned(), values, deadline: bench.now + Duration::from_secs(30), is_emergency: false };
    bench.device.steering.command(command, bench.now);
}

fn results(bench: &Bench) -> Vec<bool> {
    let result = |answer: &Answer| match answer {
        Answer::Completed(_, result) => Some(result.is_ok()),
        Answer::Released(_) => None,
    };
    bench.answers.iter().filter_map(result).collect()
}

#[test]
fn a_hold_is_written_once_and_the_watchdog_is_fed_until_its_release() {
    let mut bench = held(WATCHDOG);
    assert_eq!(bench.writes, [(HEARTBEAT, 1), (SETPOINT, 80), (REMOTE, 1)]);
    bench.hold(80);
    bench.run(600);
    assert_eq!((bench.obeyed(), bench.writes_to(SETPOINT), bench.writes_to(REMOTE)), (Some(80), 1, 1));
    bench.writes.clear();
    bench.release();
    bench.run(600);
    assert_eq!(bench.writes, [(REMOTE, 0)]);
    assert!(bench.is_confirmed());
}

#[test]
fn a_setpoint_is_repeated_outside_of_the_budget_until_its_hold_ends() {
    // The setpoint register may be 0, or may still show an expired desired value. The behaviour must be the same.
    for shown in [0, 80] {
        let mut bench = Bench::new("revert: {timeout_s: 6}, writes_per_day: 1");
        bench.holding[usize::from(SETPOINT)] = shown;
        bench.hold(80);
        for _ in 0..20 {
            bench.run(3);
            assert_eq!(bench.writes.drain(..).next_back(), Some((SETPOINT, 80)));
        }
        bench.release();
        bench.run(3);
        assert!(!bench.is_confirmed(), "the plant's timer still runs");
        bench.run(60);
        assert!(bench.is_confirmed() && bench.writes.is_empty());
    }
}

#[test]
fn a_restarted_connector_writes_nothing_that_the_plant_has_and_releases_only_on_request() {
    let mut bench = Bench::new(CONTROL);
    bench.holding = [1, 80, 0];
    bench.run(60);
    bench.hold(80);
    bench.run(60);
    assert_eq!(bench.writes, []);

    let mut bench = Bench::new(CONTROL);
    bench.holding = [1, 80, 0];
    bench.release();
    bench.run(1);
    assert!(bench.is_confirmed());
}

#[test]
fn a_repeated_release_does_not_disturb_another_controller() {
    let mut bench = held(CONTROL);
    bench.release();
    bench.run(1);
    bench.holding = [1, 30, 0];
    bench.run(60);
    bench.device.steering.release("speed", &80.0.into(), bench.now);
    bench.device.advance(bench.now, bench.day, true);
    assert_eq!(std::mem::take(&mut bench.device.steering.answers).len(), 1);
    bench.run(60);
    assert_eq!(bench.obeyed(), Some(30));
}

#[test]
fn a_lost_value_is_written_again_only_with_evidence_or_if_it_starts_nothing() {
    for (speed, silence_s, is_written) in
        [(80, 0, false), (80, 18, false), (80, 40, true), (0, 0, false), (0, 18, true)]
    {
        let mut bench = held("control: {holding: 0}, watchdog: {holding: 2, every_s: 5, timeout_s: 30}");
        bench.hold(speed);
        bench.run(100);
        bench.habit = Habit::Dead;
        bench.run(silence_s);
        bench.holding = [0; 3];
        bench.habit = Habit::Normal;
        bench.run(40);
        let expected = if is_written { (Some(speed), LineStatus::Ok) } else { (None, LineStatus::Overridden) };
        assert_eq!((bench.obeyed(), bench.status()), expected, "{speed} after {silence_s} s");
    }
}

#[test]
fn a_clamped_setpoint_is_reported_and_kept_alive_without_being_rewritten() {
    let mut bench = held(WATCHDOG);
    bench.habit = Habit::Clamps(90);
    for speed in [100, 95] {
        bench.hold(speed);
        bench.run(600);
        assert_eq!((bench.obeyed(), bench.status()), (Some(90), LineStatus::Failing));
        assert!(bench.error().starts_with("the plant limits speed"), "{}", bench.error());
    }
    assert_eq!((bench.writes_to(SETPOINT), bench.writes_to(REMOTE)), (3, 1));
}

#[test]
fn a_clamped_setpoint_is_kept_after_a_restart_but_released_if_the_plant_ignores_a_stop() {
    let mut bench = Bench::new(WATCHDOG);
    bench.holding = [1, 90, 0];
    bench.habit = Habit::Clamps(90);
    bench.hold(100);
    bench.run(600);
    assert_eq!((bench.obeyed(), bench.writes_to(SETPOINT), bench.writes_to(REMOTE)), (Some(90), 1, 0));
    bench.habit = Habit::IgnoresSetpoint;
    bench.hold(0);
    bench.run(75);
    assert_eq!(bench.obeyed(), None);
}

#[test]
fn a_plant_that_does_not_take_a_new_value_is_handed_back_instead_of_keeping_the_old_one() {
    for (habit, seconds) in [(Habit::IgnoresSetpoint, 75), (Habit::RefusesSetpoint, 13)] {
        let mut bench = held(WATCHDOG);
        bench.habit = habit;
        bench.hold(0);
        bench.run(seconds);
        assert_eq!((bench.obeyed(), bench.status()), (None, LineStatus::Failing), "{habit:?}");
        bench.run(3_600);
        assert!(bench.writes_to(SETPOINT) < 25, "{habit:?}");
        bench.habit = Habit::Normal;
        bench.run(400);
        assert_eq!((bench.obeyed(), bench.status()), (Some(0), LineStatus::Ok), "{habit:?}");
    }
}

#[test]
fn no_value_is_written_while_the_watchdog_cannot_be_fed() {
    let mut bench = Bench::new(WATCHDOG);
    bench.habit = Habit::RefusesHeartbeat;
    bench.hold(80);
    bench.run(60);
    assert_eq!((bench.writes_to(SETPOINT), bench.status()), (0, LineStatus::Failing));
}

#[test]
fn the_release_of_a_dead_plant_is_confirmed_only_by_its_timer_and_written_when_it_returns() {
    for (down, is_confirmed) in [(WATCHDOG, true), (CONTROL, false)] {
        let mut bench = held(down);
        bench.habit = Habit::Dead;
        bench.release();
        bench.run(20);
        assert!(!bench.is_confirmed());
        bench.run(600);
        assert_eq!(bench.is_confirmed(), is_confirmed);
        bench.habit = Habit::Normal;
        bench.run(15);
        assert!(bench.is_confirmed() && bench.obeyed().is_none());
    }
}

#[test]
fn a_spent_write_budget_releases_the_plant_until_the_next_day_but_does_not_limit_an_operator() {
    let mut bench = held(&format!("{WATCHDOG}, writes_per_day: 3"));
    for (speed, obeyed) in [(70, Some(70)), (60, None)] {
        bench.hold(speed);
        bench.run(10);
        assert_eq!(bench.obeyed(), obeyed);
    }
    assert_eq!(bench.status(), LineStatus::BudgetSpent);
    for (is_persons, obeyed) in [(true, Some(50)), (false, None)] {
        bench.hold_as(50, is_persons);
        bench.run(60);
        assert_eq!(bench.obeyed(), obeyed);
    }
    bench.day += 1;
    bench.run(11);
    assert_eq!((bench.obeyed(), bench.status()), (Some(50), LineStatus::Ok));
}

#[test]
fn a_command_succeeds_when_the_plant_has_it_and_its_value_ends_unless_the_cluster_holds_it() {
    let mut bench = Bench::new(CONTROL);
    command(&mut bench, 40.0);
    bench.run(1);
    assert_eq!((results(&bench), bench.obeyed()), (vec![true], Some(40)));
    bench.run(30);
    assert_eq!(bench.obeyed(), None);
}

#[test]
fn a_command_that_fails_or_expires_leaves_the_hold_as_it_is() {
    let mut bench = held(CONTROL);
    bench.writes.clear();
    command(&mut bench, 70_000.0);
    bench.run(1);
    bench.habit = Habit::Dead;
    command(&mut bench, 40.0);
    bench.run(31);
    bench.habit = Habit::Normal;
    bench.run(60);
    assert_eq!((results(&bench), bench.writes.len()), (vec![false], 0));
}

#[test]
fn a_mapping_that_only_reads_shows_a_hold_as_a_failure_and_confirms_its_release() {
    let mut bench = Bench::new("");
    bench.hold(80);
    bench.run(10);
    assert_eq!(bench.status(), LineStatus::Failing);
    bench.habit = Habit::Dead;
    bench.release();
    bench.run(0);
    assert!(bench.is_confirmed() && bench.writes.is_empty());
}

#[test]
fn without_the_lease_it_feeds_and_releases_but_writes_no_new_value() {
    let mut bench = held(WATCHDOG);
    bench.has_lease = false;
    bench.run(600);
    assert_eq!(bench.obeyed(), Some(80));
    bench.hold(50);
    bench.run(1);
    assert_eq!((bench.obeyed(), bench.writes_to(SETPOINT), bench.device.need()), (None, 1, None));
}

#[test]
fn without_the_lease_it_lets_go_of_a_plant_that_a_successor_has_changed() {
    let mut bench = held(CONTROL);
    bench.has_lease = false;
    bench.run(1);
    bench.holding[usize::from(SETPOINT)] = 30;
    bench.release();
    bench.run(60);
    assert_eq!((bench.obeyed(), bench.device.need()), (Some(30), None));
}

#[test]
fn a_stopping_connector_releases_only_expiring_values_on_plants_without_a_timer() {
    for (down, is_endless, obeyed) in [(CONTROL, false, None), (CONTROL, true, Some(80)), (WATCHDOG, false, Some(80))] {
        let mut bench = held(down);
        bench.hold_as(80, is_endless);
        bench.device.steering.stop(bench.now);
        bench.run(1);
        assert_eq!((bench.obeyed(), bench.device.steering.has_left()), (obeyed, true));
    }
}

#[test]
fn a_device_that_leaves_is_handed_back_and_then_not_called() {
    let mut bench = held(WATCHDOG);
    bench.device.steering.leave(bench.now);
    bench.run(1);
    assert_eq!((bench.obeyed(), bench.device.need()), (None, None));
}

#[test]
fn a_release_is_written_once_even_if_polls_already_show_it_or_get_no_answer() {
    for habit in [Habit::Blank, Habit::IgnoresReads] {
        for has_lease in [true, false] {
            let mut bench = held(CONTROL);
            bench.has_lease = has_lease;
            bench.run(1);
            bench.habit = habit;
            bench.release();
            bench.run(4);
            assert_eq!(bench.obeyed(), None, "{habit:?}, {has_lease}");
            bench.run(600);
            assert_eq!(bench.writes_to(REMOTE), 2, "{habit:?}, {has_lease}");
        }
    }
}

#[test]
fn a_restarted_connector_writes_a_pending_release_that_the_poll_shows() {
    let mut bench = Bench::new(CONTROL);
    bench.holding = [1, 80, 0];
    bench.habit = Habit::Blank;
    bench.release();
    bench.run(1);
    assert!(bench.is_confirmed());
}

#[test]
fn a_refused_redundant_write_blocks_neither_the_rest_of_a_release_nor_its_confirmation() {
    let speed = "speed: {input: 0, down: {holding: 1, release: 0}}";
    let down = "control: {holding: 0, first: true}";
    let mut bench = Bench::of(&format!("kind: pump\naddress_base: 0\nattributes:\n  {speed}\ndown: {{{down}}}\n"));
    bench.hold(0);
    bench.run(1);
    bench.habit = Habit::RefusesSetpoint;
    bench.release();
    bench.run(1);
    assert_eq!((bench.obeyed(), bench.is_confirmed()), (None, false));
    bench.run(80);
    assert_eq!((bench.is_confirmed(), bench.status()), (true, LineStatus::Ok));
}

#[test]
fn without_answers_to_reads_the_watchdog_is_fed_until_the_value_is_outdated() {
    let mut bench = held(WATCHDOG);
    bench.habit = Habit::IgnoresReads;
    bench.run(600);
    assert_eq!((bench.obeyed(), bench.status()), (Some(80), LineStatus::Unreachable));
    for speed in [10, 20, 30] {
        bench.hold(speed);
        bench.run(21);
    }
    assert_eq!((bench.obeyed(), bench.writes_to(SETPOINT)), (None, 1));
}

#[derive(Clone, Debug)]
enum Event {
    Hold(u16, bool),
    Release,
    Reboot,
    Behave(Habit),
    Lease(bool),
}

fn event() -> impl Strategy<Value = Event> {
    let habits = vec![
        Habit::Normal,
        Habit::Dead,
        Habit::Mute,
        Habit::Slow(2),
        Habit::Clamps(50),
        Habit::IgnoresSetpoint,
        Habit::RefusesSetpoint,
        Habit::RefusesHeartbeat,
        Habit::RefusesInputs,
        Habit::Blank,
        Habit::IgnoresReads,
    ];
    prop_oneof![
        4 => (0..4_u16, any::<bool>()).prop_map(|(step, is_persons)| Event::Hold(step * 30, is_persons)),
        2 => Just(Event::Release),
        1 => Just(Event::Reboot),
        2 => Just(Event::Behave(Habit::Normal)),
        2 => proptest::sample::select(habits).prop_map(Event::Behave),
        1 => any::<bool>().prop_map(Event::Lease),
    ]
}

const BUDGET: usize = 8;

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, rng_seed: RngSeed::Fixed(67), ..ProptestConfig::default() })]

    #[test]
    fn only_a_hold_is_written_and_fed_within_the_budget_and_each_ends_in_a_release(
        has_watchdog in any::<bool>(),
        events in proptest::collection::vec((event(), 0..40_u64), 1..30),
    ) {
        let down = if has_watchdog { WATCHDOG } else { CONTROL };
        let mut bench = Bench::new(&format!("{down}, writes_per_day: {BUDGET}"));
        let mut holder_is_person = None;
        let mut budgeted = 0;
        for (event, seconds) in events {
            match event {
                Event::Hold(speed, is_persons) => {
                    bench.hold_as(speed, is_persons);
                    holder_is_person = Some(is_persons);
                }
                Event::Release => {
                    bench.release();
                    holder_is_person = None;
                }
                Event::Reboot => bench.holding = [0; 3],
                Event::Behave(habit) => bench.habit = habit,
                Event::Lease(has_lease) => bench.has_lease = has_lease,
            }
            bench.writes.clear();
            bench.run(seconds);
            bench.writes.retain(|write| *write != (REMOTE, 0));
            let values = bench.writes.len() - bench.writes_to(HEARTBEAT);
            prop_assert!(holder_is_person.is_some() || bench.writes.is_empty(), "{:?}", bench.writes);
            prop_assert!(bench.has_lease || values == 0, "{:?}", bench.writes);
            budgeted += if holder_is_person == Some(false) { values } else { 0 };
            prop_assert!(budgeted <= BUDGET);
        }
        bench.habit = Habit::Normal;
        bench.has_lease = true;
        bench.answers.clear();
        bench.release();
        bench.run(330);
        prop_assert_eq!((bench.obeyed(), bench.is_confirmed()), (None, true));
    }
}
