//! The estimate for two lanes of one approach, with made-up counts.

use serde_json::json;

use super::*;
use crate::signals::layout;

const RED: Option<usize> = None;
const GREEN: Option<usize> = Some(0);

/// Vehicles need 8 s from the advance loops.
struct Approach {
    layout: Vec<LaneLayout>,
    states: [LoopState; 4],
    loops: Loops,
}

impl Approach {
    /// With the stop-line loop and the advance loop of each lane, from 1.
    fn new(first: [u8; 2], second: [u8; 2]) -> Self {
        let cells = json!([1, "1", "", first[0], first[1], 94, 50, 1, "1", "", second[0], second[1], 94, 50]);
        let layout = layout::lanes(cells.as_array().unwrap()).unwrap();
        let states = [LoopState { count: 1_000, is_occupied: false }; 4];
        Self { loops: Loops::new(&layout, &states), layout, states }
    }

    /// In each step of 2 s, the `counting` loops count a vehicle. Returns the vehicles in each lane.
    fn play(&mut self, steps: u32, phase: Option<usize>, counting: &[usize]) -> [usize; 2] {
        for _ in 0..steps {
            for number in counting {
                self.states[number - 1].count += 1;
            }
            self.loops.observe(&self.layout, &self.states, phase, 2.0);
        }
        let lanes = self.loops.lanes(&self.layout);
        [lanes[0].arrivals_s.len(), lanes[1].arrivals_s.len()]
    }
}

#[test]
fn vehicles_approach_from_the_advance_loop_and_leave_at_the_stop_line() {
    let mut approach = Approach::new([1, 2], [3, 4]);
    approach.play(3, RED, &[2]);
    assert_eq!(approach.loops.lanes(&approach.layout)[0].arrivals_s, [2, 4, 6]);
    approach.play(30, RED, &[]);
    assert_eq!(approach.loops.lanes(&approach.layout)[0].arrivals_s, [0, 0, 0]);
    assert_eq!(approach.play(2, GREEN, &[1]), [1, 0]);
    assert_eq!(approach.loops.departures(), [2, 0]);
}

#[test]
fn vehicles_that_do_not_come_during_green_are_forgotten() {
    let mut approach = Approach::new([1, 2], [3, 4]);
    approach.play(3, RED, &[2]);
    assert_eq!(approach.play(10, RED, &[]), [3, 0]);
    assert_eq!(approach.play(2, GREEN, &[]), [0, 0]);
}

#[test]
fn a_vehicle_that_changes_lanes_leaves_the_lane_it_came_from() {
    let mut approach = Approach::new([1, 2], [3, 4]);
    approach.play(3, RED, &[2]);
    approach.play(10, RED, &[]);
    assert_eq!(approach.play(1, GREEN, &[3]), [2, 0]);
}

#[test]
fn a_shared_advance_loop_is_split_like_the_counts_at_the_stop_lines() {
    let mut approach = Approach::new([1, 2], [3, 2]);
    for _ in 0..10 {
        approach.play(3, GREEN, &[1, 2]);
        approach.play(1, GREEN, &[3, 2]);
    }
    approach.play(10, GREEN, &[]);
    assert_eq!(approach.play(8, RED, &[2]), [6, 2]);
}

#[test]
fn a_queue_that_covers_both_loops_fills_the_lane_until_they_seem_stuck() {
    let mut approach = Approach::new([1, 2], [3, 4]);
    approach.states[0].is_occupied = true;
    assert_eq!(approach.play(5, RED, &[]), [1, 0]);
    approach.states[1].is_occupied = true;
    assert_eq!(approach.play(2, RED, &[]), [14, 0]);
    approach.play(300, RED, &[]);
    assert_eq!(approach.play(5, GREEN, &[]), [8, 0], "the queue leaves as the model expects");
    assert_eq!(approach.loops.failed().collect::<Vec<_>>(), [1, 2]);
}

#[test]
fn without_a_working_stop_line_loop_a_queue_leaves_at_the_default_headway() {
    let mut approach = Approach::new([1, 2], [0, 4]);
    approach.play(50, GREEN, &[2]);
    approach.play(10, GREEN, &[]);
    approach.play(10, RED, &[2, 4]);
    approach.play(5, RED, &[]);
    assert_eq!(approach.play(3, GREEN, &[]), [7, 7]);
    assert_eq!(approach.loops.failed().collect::<Vec<_>>(), [1]);
}

#[test]
fn without_a_working_advance_loop_a_queue_grows_with_the_flow_of_the_stop_line() {
    let mut approach = Approach::new([1, 2], [3, 0]);
    for _ in 0..100 {
        approach.play(1, GREEN, &[1, 3]);
        approach.play(4, GREEN, &[]);
    }
    assert_eq!(approach.play(25, RED, &[]), [4, 4], "a vehicle in 10 s, of which the rate slowly fades");
    assert_eq!(approach.loops.failed().collect::<Vec<_>>(), [2]);
}

#[test]
fn a_count_that_begins_again_or_jumps_adds_no_vehicles() {
    let mut approach = Approach::new([1, 2], [3, 4]);
    approach.states[1].count = 0;
    approach.states[3].count = u64::MAX;
    assert_eq!(approach.play(1, RED, &[]), [0, 0]);
    assert_eq!(approach.play(1, RED, &[2]), [1, 0]);
}

#[test]
fn a_failed_loop_outlasts_a_gap_in_the_readings_unless_it_has_counted_meanwhile() {
    let mut approach = Approach::new([1, 2], [3, 4]);
    approach.play(50, GREEN, &[1]);
    approach.loops.resume(&approach.layout, &approach.states);
    assert_eq!(Vec::from_iter(approach.loops.failed()), [2]);
    approach.states[1].count += 100;
    approach.loops.resume(&approach.layout, &approach.states);
    assert_eq!(approach.loops.failed().count(), 0);
}
