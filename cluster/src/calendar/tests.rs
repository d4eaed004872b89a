//! Tests the time that one node derives from clocks with given errors.

use std::time::Duration;

use super::*;
use crate::clock::{DAY_S, HOUR_S, SECOND_US};

const BEGIN_S: i64 = 1_767_225_600;
const YEAR_S: i64 = 365 * DAY_S;

struct Node {
    state: State,
    at: Instant,
    true_s: i64,
}

impl Node {
    /// A node that starts after the whole cluster was off for `off_s`.
    fn after(off_s: i64) -> Self {
        let at = Instant::now();
        let mut state = State::new(0, None, at);
        state.record = Some(TimeRecord::confirmed_at(BEGIN_S * SECOND_US));
        Self { state, at, true_s: BEGIN_S + off_s }
    }

    /// Runs for `seconds` while the nodes' clocks are off by `errors_s`. Returns how far two times then are from the
    /// true time, in seconds: the cluster's time, and the confirmed time up to which data may be deleted.
    fn run(&mut self, seconds: i64, errors_s: &[i64]) -> (i64, i64) {
        let step_s = if seconds >= HOUR_S { 60 } else { 1 };
        (0..seconds / step_s).for_each(|_| self.step(step_s, errors_s));
        let now_us = self.state.now_us((self.true_s + errors_s[0]) * SECOND_US, self.at);
        (now_us / SECOND_US - self.true_s, self.state.confirmed_us(now_us, self.at) / SECOND_US - self.true_s)
    }

    fn step(&mut self, seconds: i64, errors_s: &[i64]) {
        self.at += Duration::from_secs(seconds.unsigned_abs());
        self.true_s += seconds;
        let clocks_us: Vec<_> = errors_s.iter().map(|error_s| (self.true_s + error_s) * SECOND_US).collect();
        self.state.compare(&clocks_us, self.at);
    }

    fn jump(&self) -> Option<Jump> {
        self.state.record.unwrap().jump()
    }
}

#[test]
fn a_jump_of_one_of_three_clocks_is_ignored() {
    for error_s in [2 * HOUR_S, YEAR_S, -2 * HOUR_S, -50 * YEAR_S] {
        assert_eq!(Node::after(60).run(60, &[error_s, 0, 0]), (0, 0));
        assert_eq!(Node::after(60).run(60, &[0, error_s, 0]), (0, 0));
    }
}

#[test]
fn the_earlier_of_two_clocks_is_followed_unless_it_is_before_the_time_record() {
    assert_eq!(Node::after(60).run(1, &[YEAR_S, 0]), (0, 0), "both clocks have reached that time");
    assert_eq!(Node::after(0).run(DAY_S, &[-HOUR_S, 0]), (0, -DAY_S), "only one has");
    assert_eq!(Node::after(0).run(1, &[YEAR_S, -2]).0, -2);
    assert_eq!(Node::after(0).run(1, &[-20 * HOUR_S, -100]).0, -100);
}

#[test]
fn the_first_record_needs_clocks_that_agree_and_begins_no_later_than_the_stored_data() {
    let begun = |clocks_s: [i64; 2], last_run_us, stored_us| {
        let mut state = State::new(0, last_run_us, Instant::now());
        state.begin_record(&clocks_s.map(|clock_s| clock_s * SECOND_US), stored_us);
        state.record.map(|record| record.confirmed_us / SECOND_US)
    };
    assert_eq!(begun([YEAR_S, DAY_S], Some(YEAR_S * SECOND_US), None), None);
    assert_eq!(begun([DAY_S, DAY_S], Some(YEAR_S * SECOND_US), None), Some(DAY_S));
    assert_eq!(begun([YEAR_S, YEAR_S], None, Some(DAY_S * SECOND_US)), Some(DAY_S));
}

#[test]
fn one_clock_confirms_nothing_unless_the_cluster_has_one_node() {
    let mut node = Node::after(0);
    assert_eq!(node.run(60, &[HOUR_S]), (HOUR_S, -60));
    assert_eq!(node.run(1, &[HOUR_S, 0]), (0, 0), "the second clock counts at once");
    node.state.witnesses_min = 1;
    assert_eq!(node.run(60, &[0]), (0, 0));
}

#[test]
fn a_jump_of_all_clocks_is_followed_only_after_ten_seconds() {
    let mut node = Node::after(0);
    node.run(1, &[0; 3]);
    assert_eq!(node.run(10, &[HOUR_S; 3]), (0, -10));
    assert_eq!(node.run(1, &[HOUR_S; 3]), (HOUR_S, HOUR_S));
    assert_eq!(node.run(11, &[0; 3]), (0, 0));
}

#[test]
fn a_long_pause_is_confirmed_after_three_days_of_running_time() {
    let mut node = Node::after(2 * DAY_S);
    assert_eq!(node.run(3 * DAY_S, &[0; 3]), (0, -5 * DAY_S));
    assert_eq!(node.jump(), Some(Jump::Forward { wait: Duration::from_mins(1) }));
    assert_eq!(node.run(60, &[0; 3]), (0, 0));

    node.step(10 * DAY_S, &[0; 3]);
    assert_eq!(node.run(1, &[0; 3]), (0, -10 * DAY_S - 1), "a stopped process does not run");
}

#[test]
fn a_second_jump_restarts_the_wait_and_a_correction_ends_it() {
    let mut node = Node::after(0);
    node.run(2 * DAY_S, &[10 * DAY_S; 3]);
    assert_eq!(node.run(2 * DAY_S, &[YEAR_S; 3]), (YEAR_S, -4 * DAY_S));
    assert_eq!(node.run(11, &[0; 3]), (0, 0));
    assert_eq!(node.jump(), None);
}

#[test]
fn clocks_that_are_all_far_behind_are_never_followed() {
    let mut node = Node::after(60);
    assert_eq!(node.run(4 * DAY_S, &[-10 * YEAR_S; 3]), (-60, -4 * DAY_S - 60));
    assert_eq!(node.jump(), Some(Jump::Back));
    assert_eq!(node.run(11, &[0; 3]), (0, 0));
}

#[test]
fn the_encoding_of_the_time_record_is_stable() {
    let record = TimeRecord { confirmed_us: 1, earliest_us: 2, jump_us: -3, waited_us: 4 };
    assert_eq!(prost::Message::encode_to_vec(&record), [8, 1, 16, 2, 24, 5, 32, 4]);
}
