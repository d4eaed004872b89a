//! The rule for one junction, with made-up lanes.

use std::collections::BTreeSet;

use super::*;

const CARS: Lane = Lane::EMPTY;

/// Its first phase has begun at second 1,000.
fn two_lanes(phases: [&str; 2]) -> Junction {
    let mut junction = Junction::default();
    junction.set_phases(phases.into_iter());
    junction.set_counts(&[0, 0]);
    junction.set_phase(1, 1_000.0);
    junction
}

/// The choice after 10 s in which the two lanes have not changed.
fn phase_after_10_s(seen: &[Lane]) -> Option<u32> {
    let mut junction = two_lanes(["20", "02"]);
    junction.observe(seen, 1_000.0);
    junction.observe(seen, 1_010.0);
    phase_for(&junction, seen)
}

/// At a junction without crossings.
fn phase_for(junction: &Junction, seen: &[Lane]) -> Option<u32> {
    Some(junction.choose(seen, &[], 0.0)?.phase)
}

/// Two lanes with a phase each, seen every 2 s; returns the phases chosen.
fn play(seconds: u32, mut lanes: impl FnMut(u32) -> [Vec<u32>; 2]) -> Vec<u32> {
    let mut junction = two_lanes(["20", "02"]);
    let decide = |second: u32| {
        let seen = lanes(second).map(|arrivals_s| Lane { arrivals_s, ..CARS });
        let now_s = 1_000.0 + f64::from(second);
        junction.observe(&seen, now_s);
        let phase = phase_for(&junction, &seen).unwrap();
        junction.set_phase(phase, now_s);
        phase
    };
    (0..seconds).step_by(2).map(decide).collect()
}

#[test]
fn waiting_cars_get_green_after_the_minimum_green_time() {
    let phases = play(12, |_| [vec![], vec![0, 0, 3]]);
    assert_eq!(phases, [1, 1, 1, 2, 2, 2]);
}

#[test]
fn a_phase_stays_for_cars_that_are_about_to_arrive() {
    assert!(play(30, |_| [vec![1, 2, 3, 4, 5, 6], vec![9]]).iter().all(|phase| *phase == 1));
}

#[test]
fn a_late_bus_is_worth_more_than_some_cars() {
    let cars = Lane { arrivals_s: vec![1, 3, 5, 7], ..CARS };
    let choice = |weight| phase_after_10_s(&[cars.clone(), Lane { arrivals_s: vec![6], weight, ..CARS }]);
    assert_eq!((choice(1.0), choice(10.0)), (Some(1), Some(2)));
}

#[test]
fn bicycles_on_a_main_route_need_not_stop_for_a_few_cars() {
    let cars = || Lane { arrivals_s: vec![4, 6, 8], ..CARS };
    let choice = |stop_s| {
        let group = Lane { arrivals_s: vec![9, 10, 10, 11], stop_s, has_bicycles_alone: true, ..CARS };
        phase_after_10_s(&[cars(), group])
    };
    assert_eq!((choice(0.0), choice(20.0)), (Some(1), Some(2)));
}

#[test]
fn pedestrians_have_time_to_cross() {
    let mut junction = two_lanes(["20", "02"]);
    junction.set_greens_min(&[12.5, 6.0]);
    let seen = [CARS, Lane { arrivals_s: vec![0; 9], ..CARS }];
    let choices = [0.0, 6.0, 12.0, 13.0].map(|second| {
        junction.observe(&seen, 1_000.0 + second);
        phase_for(&junction, &seen)
    });
    assert_eq!(choices, [Some(1), Some(1), Some(1), Some(2)]);
}

#[test]
fn a_phase_change_costs_nothing_for_a_lane_that_stays_green() {
    let mut junction = two_lanes(["20", "22"]);
    let seen = [vec![0; 10], vec![0]].map(|arrivals_s| Lane { arrivals_s, ..CARS });
    junction.observe(&seen, 1_000.0);
    junction.set_counts(&[3, 0]);
    junction.observe(&seen, 1_006.0);
    assert_eq!(phase_for(&junction, &seen), Some(2));
}

#[test]
fn a_side_road_gets_green_in_time_beside_a_busy_road() {
    let phases = play(200, |_| [vec![0; 20], vec![0]]);
    let first = phases.iter().position(|phase| *phase == 2).unwrap();
    assert!(first <= 61, "it was red for {} s", 2 * first);
}

#[test]
fn a_green_whose_cars_cannot_leave_is_given_up() {
    // The counts of lane 1 never rise.
    let phases = play(40, |_| [vec![0; 8], vec![0; 3]]);
    assert!(phases.contains(&2), "{phases:?}");
}

#[test]
fn malformed_readings_keep_the_phase() {
    let mut junction = Junction::default();
    assert_eq!(phase_for(&junction, &[]), None);
    junction.set_phase(3, 0.0);
    junction.set_phases(["x"].into_iter());
    junction.observe(&[Lane { arrivals_s: vec![u32::MAX], ..CARS }], 50.0);
    assert_eq!(phase_for(&junction, &[CARS]), None, "the phase that shows is not described");
    junction.set_phase(1, 0.0);
    assert_eq!(phase_for(&junction, &[CARS]), Some(1));
}

/// The longest red of each lane, seconds, while only the first lane sees cars, and the phases that were shown.
fn play_beside_a_busy_lane(phases: &[&str]) -> (Vec<u32>, BTreeSet<u32>) {
    let count = phases[0].len();
    let mut junction = Junction::default();
    junction.set_phases(phases.iter().copied());
    let mut phase = 1;
    let mut green_from = 0;
    let mut counts = vec![0; count];
    let mut green_until = vec![0; count];
    let mut red_max_s = vec![0; count];
    let mut shown = BTreeSet::new();
    for second in (0..1_200).step_by(2) {
        let is_green = |lane: usize| second >= green_from && phases[phase as usize - 1].as_bytes()[lane] != b'0';
        for lane in 0..count {
            red_max_s[lane] = red_max_s[lane].max(second - green_until[lane]);
            if is_green(lane) {
                green_until[lane] = second;
            }
        }
        counts[0] += u64::from(is_green(0));
        let mut seen = vec![CARS; count];
        seen[0].arrivals_s = vec![0, 2, 4, 6, 8 + second % 3];
        let now_s = 1_000.0 + f64::from(second);
        junction.set_phase(if second >= green_from { phase } else { 0 }, now_s);
        junction.set_counts(&counts);
        junction.observe(&seen, now_s);
        if let Some(next) = phase_for(&junction, &seen).filter(|next| *next != phase) {
            phase = next;
            green_from = second + CHANGE_S;
        }
        shown.insert(phase);
    }
    (red_max_s, shown)
}

#[test]
fn several_lanes_that_see_nothing_all_get_green_within_120_s() {
    let (red_max_s, _) = play_beside_a_busy_lane(&["2000", "0200", "0020", "0002"]);
    assert!(red_max_s[1..].iter().all(|red_s| (80..=120).contains(red_s)), "{red_max_s:?}");
}

#[test]
fn a_phase_is_skipped_if_other_phases_serve_its_movements() {
    let (_, shown) = play_beside_a_busy_lane(&["220", "120", "002"]);
    assert_eq!(shown, BTreeSet::from([1, 3]));
}

#[test]
fn a_lane_that_no_phase_serves_fully_gets_each_of_its_phases() {
    let (_, shown) = play_beside_a_busy_lane(&["21", "01"]);
    assert_eq!(shown, BTreeSet::from([1, 2]));
}

/// The choice after 10 s of green for a main road, with a long queue in the side road. Lane 2 has left turns, and phase 2
/// serves them alone. `passing` has the vehicles that leave that lane every 2 s.
fn choice_beside_left_turns(turning: Lane, passing: u64, mut side_road: Lane) -> Choice {
    let mut junction = Junction::default();
    junction.set_phases(["220", "010", "002"].into_iter());
    junction.set_phase(1, 1_000.0);
    side_road.arrivals_s = vec![0; 14];
    side_road.weight = 10.0;
    let seen = [CARS, turning, side_road];
    for step in 0..6_u32 {
        junction.set_counts(&[0, passing * u64::from(step), 0]);
        junction.observe(&seen, 1_000.0 + 2.0 * f64::from(step));
    }
    junction.choose(&seen, &[], 0.0).unwrap()
}

#[test]
fn a_turning_phase_clears_the_junction_if_its_lane_stands_still_during_green() {
    let standing = || Lane { arrivals_s: vec![0], ..CARS };
    let clearing = Choice { phase: 2, cause: Cause::TurningVehicles { lane: 1 } };
    assert_eq!(choice_beside_left_turns(standing(), 0, CARS), clearing);
    let loops = LoopSight { counted: 0, is_at_line: true, moved: 0.0, is_full: false, travel_s: 7 };
    assert_eq!(choice_beside_left_turns(Lane { loops: Some(loops), ..standing() }, 0, CARS), clearing);
}

#[test]
fn a_turning_phase_is_skipped_if_its_lane_is_empty_or_moves_and_for_an_emergency_vehicle() {
    let standing = || Lane { arrivals_s: vec![0], ..CARS };
    assert_eq!(choice_beside_left_turns(CARS, 0, CARS).phase, 3);
    assert_eq!(choice_beside_left_turns(standing(), 1, CARS).phase, 3);
    assert_eq!(choice_beside_left_turns(standing(), 0, Lane { priority: Priority::Emergency, ..CARS }).phase, 3);
}
