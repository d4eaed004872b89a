//! One signal with a phase for each of two lanes.

use kvarter_control::kinds::traffic_signal::{CONTROL_MODE, FAULT_LEVEL, PHASE_GREEN_MIN, REASON};
use kvarter_control::test_harness::Harness;
use kvarter_conventions::time::as_f64::HOUR_S;

use super::*;
use crate::safety::signals::{Crossing, LOOP_SIGNAL, MAIN, SIDE, SIGNAL};

fn junction() -> Harness {
    let mut town = Harness::new::<Signals>();
    town.register::<TrafficSignal>(SIGNAL, None);
    town.report(SIGNAL, PHASE_LANES, r#"["20", "02"]"#);
    town
}

fn town_with(signal: &'static str) -> (Harness, Crossing) {
    let mut town = Harness::new::<Signals>();
    let crossing = Crossing::new(&mut town, signal);
    (town, crossing)
}

fn report(town: &mut Harness, phase: i64, counts: &str, arrivals: &str) {
    town.report(SIGNAL, CYCLE_PHASE, phase);
    town.report(SIGNAL, LANE_COUNTS, counts);
    town.report(SIGNAL, LANE_ARRIVALS, arrivals);
    town.run();
}

/// The desired phase after some time with these cars. The signal follows it at once.
fn after(town: &mut Harness, seconds: u32, arrivals: &str) -> Option<i64> {
    for _ in 0..seconds / 2 {
        town.advance(Signals::PERIOD);
        let phase = town.ordered(SIGNAL, CYCLE_PHASE).unwrap_or(1);
        report(town, phase, "[0, 0]", arrivals);
    }
    town.ordered(SIGNAL, CYCLE_PHASE)
}

#[test]
fn a_signal_shows_green_to_the_cars_that_stand() {
    let mut town = junction();
    assert_eq!(after(&mut town, 4, r#"["", "0 0 0"]"#), Some(1), "the least green is not over");
    assert_eq!(after(&mut town, 20, r#"["", "0 0 0"]"#), Some(2));
    assert_eq!(town.metric(signals::CARS_WAITING), Some(3));
    assert!(town.reason(SIGNAL).starts_with("Chose phase 2 for the least total delay"), "{}", town.reason(SIGNAL));
    assert_eq!(after(&mut town, 30, r#"["0 0 0", ""]"#), Some(1));
}

#[test]
fn a_time_plan_chosen_by_an_operator_is_not_overridden() {
    let mut town = junction();
    after(&mut town, 4, r#"["", ""]"#);
    town.set(SIGNAL, CURRENT_TIME_PLAN, 2);
    assert_eq!(after(&mut town, 60, r#"["", "0 0 0"]"#), None);
    assert_eq!(town.reason(SIGNAL), "Runs plan 2, which an operator has chosen.");
}

#[test]
fn the_shortest_green_that_an_engineer_has_entered_holds() {
    let mut town = junction();
    town.set(SIGNAL, PHASE_GREEN_MIN, "[20.5, 6]");
    assert_eq!(after(&mut town, 22, r#"["", "0 0 0"]"#), Some(1));
    assert_eq!(after(&mut town, 2, r#"["", "0 0 0"]"#), Some(2));
}

#[test]
fn a_signal_is_steered_only_in_normal_operation() {
    use ControlMode::{Control, Failure, Manual, Standby, Startup, Test};
    let mut town = junction();
    for mode in [Startup, Standby, Test, Manual, Failure] {
        town.report(SIGNAL, CONTROL_MODE, Control);
        assert!(after(&mut town, 2, r#"["", "0"]"#).is_some());
        town.report(SIGNAL, CONTROL_MODE, mode);
        assert_eq!(after(&mut town, 2, r#"["", "0"]"#), None);
        assert_eq!(town.fallback(), format!("north has the `controlMode` {} and is not controlled", mode.name()));
        assert_eq!(town.problem().is_empty(), mode != Failure);
    }
}

#[test]
fn a_signal_with_a_major_fault_is_not_steered() {
    let mut town = junction();
    town.report(SIGNAL, FAULT_LEVEL, FaultLevel::Minor);
    assert!(after(&mut town, 2, r#"["", "0"]"#).is_some());
    town.report(SIGNAL, FAULT_LEVEL, FaultLevel::Major);
    assert_eq!(after(&mut town, 2, r#"["", "0"]"#), None);
    assert_eq!(town.problem(), "north has the `faultLevel` major and is not controlled");
}

#[test]
fn a_signal_without_detectors_is_no_problem() {
    let mut town = junction();
    town.report(SIGNAL, CYCLE_PHASE, 1);
    town.run();
    assert_eq!(town.ordered(SIGNAL, CYCLE_PHASE), None);
    assert_eq!(town.problem() + town.fallback(), "");
}

#[test]
fn an_empty_junction_serves_each_lane_shortly_before_it_returns_to_its_own_plan() {
    let mut town = junction();
    after(&mut town, 270, r#"["", ""]"#);
    let orders: Vec<_> = (0..20).map(|_| after(&mut town, 2, r#"["", ""]"#)).collect();
    assert!(orders.contains(&Some(1)) && orders.contains(&Some(2)), "{orders:?}");
    assert_eq!(orders.last(), Some(&None));
}

#[test]
fn a_side_road_that_has_never_seen_a_vehicle_is_ordered_green_and_named() {
    let mut town = junction();
    let mut first_order_s = None;
    for step in 1..=20 {
        town.advance(Duration::from_secs(8));
        report(&mut town, 1, &format!("[{}, 0]", 2 * step), r#"["3 7", ""]"#);
        if town.ordered(SIGNAL, CYCLE_PHASE) == Some(2) {
            first_order_s.get_or_insert(8 * step);
        }
    }
    assert_eq!(first_order_s, Some(120), "112 s after its first report");
    assert!(town.fallback().contains("north lane 2 has never seen a vehicle"), "{}", town.fallback());
}

#[test]
fn a_side_road_whose_detector_dies_gets_green_for_its_typical_flow() {
    let (mut town, mut crossing) = town_with(SIGNAL);
    crossing.play(&mut town, Duration::from_mins(15));
    crossing.roads[SIDE].is_dead = true;
    crossing.play(&mut town, Duration::from_mins(60));
    let [main, side] = &crossing.roads;
    assert!(side.red_max_s <= 120, "{side:?}");
    assert!(main.queue_max <= 25 && side.queue_max <= 25, "{main:?} {side:?}");
    assert_eq!(town.fallback(), "north lane 2 sees no new vehicles and gets green for its usual flow");
    assert_eq!(town.problem(), "north lane 2: the detector misses its traffic; have it checked");

    crossing.roads[SIDE].is_dead = false;
    crossing.play(&mut town, Duration::from_mins(1));
    assert_eq!(town.problem() + town.fallback(), "");
}

#[test]
fn a_junction_whose_detectors_all_die_runs_its_own_plan() {
    let (mut town, mut crossing) = town_with(SIGNAL);
    crossing.play(&mut town, Duration::from_mins(15));
    crossing.roads[MAIN].is_dead = true;
    crossing.roads[SIDE].is_dead = true;
    crossing.play(&mut town, Duration::from_mins(6));
    assert_eq!(town.ordered(SIGNAL, CYCLE_PHASE), None);
    assert!(town.fallback().contains("north sees no vehicles and runs its own plan"), "{}", town.fallback());
}

#[test]
fn a_detector_that_is_stuck_leaves_the_signal_to_its_own_plan() {
    let mut town = junction();
    assert!(after(&mut town, 280, r#"["", "0"]"#).is_some());
    assert_eq!(after(&mut town, 30, r#"["", "0"]"#), None);
    assert_eq!(town.problem(), "north has vehicles in lane 2 that never move and is not controlled");
}

#[test]
fn a_junction_whose_greens_serve_nobody_runs_its_own_plan_until_its_traffic_has_moved_for_a_while() {
    for name in [SIGNAL, LOOP_SIGNAL] {
        let (mut town, mut crossing) = town_with(name);
        crossing.play(&mut town, Duration::from_mins(1));
        crossing.is_blocked = true;
        crossing.play(&mut town, Duration::from_secs(90));
        assert!(town.ordered(name, CYCLE_PHASE).is_some(), "a short blockage is no gridlock");
        let alarm = format!("{name} {}", text::GRIDLOCK);
        for minutes in [2, 12] {
            crossing.play(&mut town, Duration::from_mins(minutes));
            assert_eq!((town.ordered(name, CYCLE_PHASE), town.problem()), (None, alarm.clone()));
            town.restart();
        }

        crossing.is_blocked = false;
        crossing.play(&mut town, Duration::from_mins(9));
        assert_eq!((town.ordered(name, CYCLE_PHASE), town.problem()), (None, alarm));
        crossing.play(&mut town, Duration::from_mins(2));
        assert!(town.ordered(name, CYCLE_PHASE).is_some());
        assert_eq!(town.problem(), "");
    }
}

#[test]
fn a_saturated_junction_stays_under_control() {
    for name in [SIGNAL, LOOP_SIGNAL] {
        let (mut town, mut crossing) = town_with(name);
        crossing.roads[MAIN].traffic = 90;
        crossing.roads[SIDE].traffic = 60;
        crossing.play(&mut town, Duration::from_mins(10));
        assert!(crossing.roads.iter().any(|road| road.queue_max > 60), "{:?}", crossing.roads);
        assert!(town.ordered(name, CYCLE_PHASE).is_some());
        assert_eq!(town.problem(), "");
    }
}

/// The signal runs its own plan, and reports only its phase.
fn cycle(town: &mut Harness) {
    for phase in [2, 1] {
        town.advance(Duration::from_secs(40));
        town.report(SIGNAL, CYCLE_PHASE, phase);
        town.run();
    }
}

#[test]
fn empty_lanes_that_are_reported_only_on_change_raise_no_alarm_while_the_signal_is_alive() {
    let mut town = junction();
    after(&mut town, 4, r#"["", ""]"#);
    cycle(&mut town);
    assert_eq!(town.problem(), "");
    assert_eq!(town.ordered(SIGNAL, CYCLE_PHASE), None);
    assert!(town.fallback().contains("north reports no traffic and runs its own plan"), "{}", town.fallback());
    town.report(SIGNAL, LANE_ARRIVALS, r#"["", "9"]"#);
    town.run_after(Signals::PERIOD);
    assert_eq!(town.problem(), "", "the first car has not been counted yet");
    after(&mut town, 2, r#"["", ""]"#);
    town.run_after(Duration::from_mins(3));
    assert_eq!(town.problem(), "north has stopped reporting `laneArrivals` and runs its own plan");
}

#[test]
fn a_failed_detector_stays_a_problem_while_the_junction_is_empty() {
    let (mut town, mut crossing) = town_with(SIGNAL);
    crossing.play(&mut town, Duration::from_mins(15));
    crossing.roads[SIDE].is_dead = true;
    crossing.play(&mut town, Duration::from_mins(30));
    crossing.roads[MAIN].traffic = 0;
    crossing.play(&mut town, Duration::from_mins(4));
    cycle(&mut town);
    assert!(town.fallback().contains("north reports no traffic"), "{}", town.fallback());
    assert_eq!(town.problem(), "north lane 2: the detector misses its traffic; have it checked");
}

#[test]
fn lanes_or_counts_that_fall_silent_in_traffic_raise_an_alarm() {
    let mut town = junction();
    after(&mut town, 4, r#"["", "0"]"#);
    cycle(&mut town);
    assert_eq!(town.problem(), "north has stopped reporting `laneArrivals` and runs its own plan");
    cycle(&mut town);
    town.report(SIGNAL, LANE_ARRIVALS, r#"["3", "0"]"#);
    town.run_after(Signals::PERIOD);
    assert_eq!(town.problem(), "north has no current `laneCounts` and is not controlled");
}

#[test]
fn lane_arrivals_are_parsed_with_their_vehicle_types() {
    let lane = |text: &str| lanes(text).remove(0);
    let mixed = lane(r#"["0 b7 x 12 e"]"#);
    assert_eq!((mixed.arrivals_s, mixed.weight), (vec![0, 7, 12], 17.0 / 3.0));
    assert!(!mixed.has_bicycles_alone && lane(r#"["c0 r12"]"#).has_bicycles_alone);
    assert!(lane(r#"["r12"]"#).stop_s > lane(r#"["c12"]"#).stop_s);
    assert!(lane("[5]").arrivals_s.is_empty());
    assert_eq!(lane(r#"["0\t7", 5]"#).arrivals_s, [0, 7]);
    assert!(lanes("no list").is_empty());
}

#[test]
fn loops_give_less_waiting_than_the_own_plan_and_a_gain() {
    let play = |mode| {
        let (mut town, mut crossing) = town_with(LOOP_SIGNAL);
        town.set_mode(&town.name(), mode);
        town.configure(signals::TIME_VALUE, 10.0);
        crossing.play(&mut town, Duration::from_mins(15));
        assert_eq!(town.problem() + town.fallback(), "");
        (town, crossing.roads.iter().map(|road| road.waited_s / HOUR_S).sum::<f64>())
    };
    let (automatic, waited_h) = play(Mode::Automatic);
    let (advising, own_plan_h) = play(Mode::Advise);
    assert!(waited_h < 0.8 * own_plan_h, "{waited_h} {own_plan_h}");
    let gain = automatic.gain();
    assert!(gain.amount > 0.0 && (gain.eur.unwrap() - 10.0 * gain.amount).abs() < 0.01, "{gain:?}");
    assert_eq!(advising.gain().amount, 0.0);
    let share = advising.possible_gain().amount / own_plan_h;
    assert!((share - EXPECTED_SAVING).abs() < 0.05, "{share}");
}

#[test]
fn a_signal_that_is_not_controlled_gains_nothing() {
    let (mut town, mut crossing) = town_with(SIGNAL);
    town.set(SIGNAL, CURRENT_TIME_PLAN, 2);
    crossing.play(&mut town, Duration::from_mins(2));
    assert_ne!(town.metric(signals::TIME_SAVED), Some(0.0));
    assert_eq!(town.gain(), Gain::of(0.0));
}

#[test]
fn a_reason_changes_at_most_every_10_s_also_while_advice_is_not_followed() {
    for mode in [Mode::Automatic, Mode::Advise] {
        let (mut town, mut crossing) = town_with(LOOP_SIGNAL);
        town.set_mode(&town.name(), mode);
        let mut times = Vec::new();
        for _ in 0..150 {
            crossing.play(&mut town, Signals::PERIOD);
            times.push(town.observed(LOOP_SIGNAL, REASON).unwrap());
        }
        times.dedup();
        let are_apart = times[1..].windows(2).all(|pair| pair[1].since(pair[0]).as_secs() >= 10);
        assert!(times.len() > 5 && are_apart, "{times:?}");
    }
}

#[test]
fn a_side_road_whose_loops_die_gets_green_for_its_typical_flow() {
    let (mut town, mut crossing) = town_with(LOOP_SIGNAL);
    crossing.play(&mut town, Duration::from_mins(10));
    crossing.roads[SIDE].is_dead = true;
    crossing.play(&mut town, Duration::from_mins(20));
    let [main, side] = &crossing.roads;
    assert!(side.red_max_s <= 120 && main.queue_max <= 25 && side.queue_max <= 25, "{main:?} {side:?}");
    assert_eq!(town.fallback(), "south lane 2 sees no new vehicles and gets green for its usual flow");
    assert_eq!(town.problem(), "south lane 2: the detector misses its traffic; have it checked");
}

/// The seconds from a report of `calls` until a busy road is ordered to yield to a phase for pedestrians alone.
fn pedestrians_wait_s(town: &mut Harness, calls: &str, arrivals: &str) -> Option<u32> {
    town.report(SIGNAL, PHASE_LANES, r#"["2", "0"]"#);
    town.set(SIGNAL, CROSSING_PHASES, r#"["2"]"#);
    report(town, 1, "[0]", arrivals);
    town.report(SIGNAL, CROSSING_CALLS, calls);
    (1..70).map(|step| 2 * step).find(|second| {
        town.advance(Signals::PERIOD);
        let counted = if arrivals.contains('9') { *second } else { 0 };
        report(town, 1, &format!("[{counted}]"), &arrivals.replace('9', &(9 + second % 3).to_string()));
        town.ordered(SIGNAL, CYCLE_PHASE) == Some(2)
    })
}

const BUSY: &str = r#"["0 0 0 0 0 0 0 0 0 0 2 4 6 9"]"#;

#[test]
fn pedestrians_get_green_at_once_on_an_empty_road_and_in_time_on_a_busy_one() {
    let mut town = junction();
    let wait_s = pedestrians_wait_s(&mut town, "[true]", BUSY).unwrap();
    assert_eq!(wait_s, 30, "their green follows within 10 s");
    assert_eq!(town.reason(SIGNAL), "Chose phase 2 for pedestrians who had waited 30 s at crossing 1.");
    assert_eq!(pedestrians_wait_s(&mut junction(), "[true]", r#"[""]"#), Some(6), "after the minimum green");
}

#[test]
fn a_crossing_whose_button_is_dead_gets_green_within_120_s() {
    let mut town = junction();
    assert_eq!(pedestrians_wait_s(&mut town, "[false]", BUSY), Some(112));
    let reason = "Chose phase 2, since crossing 1 had had red for 112 s and must get green within 120 s.";
    assert_eq!(town.reason(SIGNAL), reason);
}

#[test]
fn an_emergency_vehicle_goes_before_pedestrians_but_not_before_the_longest_red() {
    assert_eq!(pedestrians_wait_s(&mut junction(), "[true]", r#"["0 0 0 0 e3 9"]"#), Some(112));
}

#[test]
fn a_layout_that_does_not_fit_is_named_and_the_signal_is_left_out() {
    let lane = r#"[1, "1", "", 1, 0, 0, 50]"#;
    let cases = [
        (r#"[1, "one", "", 1, 0, 0, 50]"#, "[0, false]", "[]", "needs phases such as \"1 3\" for lane 1"),
        (r#"[1, "1", "", 1, 2, 80, 50]"#, "[0, false]", "[]", "lacks loop 2 of `laneLayout` in `loopStates`"),
        (lane, "[0, false, 7]", "[]", "needs a count and true or false for each loop"),
        (lane, "[0, false]", "[true]", "lacks crossing 1 of `crossingCalls` in `crossingPhases`"),
    ];
    for (layout, states, calls, problem) in cases {
        let mut town = junction();
        town.set(SIGNAL, LANE_LAYOUT, layout);
        town.report(SIGNAL, CYCLE_PHASE, 1);
        town.report(SIGNAL, LOOP_STATES, states);
        town.report(SIGNAL, CROSSING_CALLS, calls);
        town.run();
        assert!(town.problem().contains(problem), "{}", town.problem());
        assert_eq!(town.ordered(SIGNAL, CYCLE_PHASE), None);
    }
}
