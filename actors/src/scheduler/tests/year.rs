//! Runs schedules for a simulated year, with both daylight saving changes and with killed leaders. The switching times
//! are compared with an independent calculation.

use std::collections::BTreeSet;

use kvarter_control::Time;
use kvarter_schedule::Switching;
use kvarter_schedule::test_harness::{ExpectedYear, YEAR};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::test_harness::{QUAY, Town};
use crate::message::shard_request::Request;

const DOWNTIMES_S: [f64; 4] = [3.0, 45.0, 600.0, 6.0 * 3_600.0];

/// On average, a leader is killed once in this many runs of the planners. Most runs are close to a switching time.
const TURNS_PER_KILL: u64 = 16;

#[test]
fn a_year_with_killed_leaders_has_exactly_the_switchings_of_an_independent_calculation() {
    for (seed, expected) in (0..).zip(ExpectedYear::all()) {
        let mut year = Year::new(&expected, seed);
        year.run();
        expected.assert_matches(&year.found);
        assert!(year.kills > 20, "{}: {} kills", expected.name, year.kills);
    }
}

struct Year<'a> {
    expected: &'a ExpectedYear,
    seed: u64,
    town: Town,
    /// The times at which the planners get a turn.
    turns: BTreeSet<Time>,
    /// When the leader was killed, if no new leader has finished planning since.
    down_since: Option<Time>,
    found: Vec<Switching>,
    kills: u32,
}

impl<'a> Year<'a> {
    /// Sets up the year. With an odd seed, the schedule's record and its device are in different shards.
    fn new(expected: &'a ExpectedYear, seed: u64) -> Self {
        let mut town = Town::with(&expected.document.kind);
        town.zone = expected.zone.clone();
        town.now = YEAR.start;
        let record = if seed.is_multiple_of(2) { "quay/schedule-a" } else { "city/schedule-a" };
        town.put(record, &expected.document.encode());
        assert_eq!(town.values, [Some(if expected.is_on_before { 100.0 } else { 0.0 })], "{}", expected.name);

        // Also run the planners just before each expected switching time, so that switching too early is detected.
        let offsets_s: &[f64] = if expected.document.uses_sun() { &[-61.0, -60.0, 0.0, 60.0] } else { &[-1.0, 0.0] };
        let mut turns: BTreeSet<Time> = (YEAR.start.0..YEAR.end.0).step_by(5 * 3_600_000_000).map(Time).collect();
        for switching in &expected.switchings {
            turns.extend(offsets_s.iter().map(|offset_s| switching.time.plus_seconds(*offset_s)));
        }
        Self { expected, seed, town, turns, down_since: None, found: Vec::new(), kills: 0 }
    }

    fn run(&mut self) {
        while let Some(now) = self.turns.pop_first() {
            self.town.now = now;
            let random = xxh3_64_with_seed(&now.0.to_le_bytes(), self.seed);
            if self.down_since.is_none() && random.is_multiple_of(TURNS_PER_KILL) {
                self.kill(random / TURNS_PER_KILL);
            } else {
                self.turn();
            }
        }
    }

    /// Kills the leader. Its last planned changes are either lost, or applied without the planner learning of it.
    fn kill(&mut self, random: u64) {
        let now = self.town.now;
        self.town.deliver_answers(QUAY);
        if let Some(step) = self.town.plan(QUAY)
            && random.is_multiple_of(2)
        {
            self.town.ask(QUAY, Request::StepSchedules(step));
        }
        // Limit the downtime so that it delays at most one switching. If it spanned two, they would cancel out and be
        // missing from the comparison.
        let hidden = self.expected.switchings.get(self.found.len() + 1);
        let latest = hidden.map_or(YEAR.end, |hidden| hidden.time).plus_seconds(-120.0);
        let downtime_s = DOWNTIMES_S[usize::try_from(random / 2 % 4).unwrap()];
        let back = now.plus_seconds(downtime_s).min(latest).max(now.plus_seconds(1.0));
        self.turns = self.turns.split_off(&back);
        self.turns.insert(back);
        self.down_since = Some(now);
        self.kills += 1;
    }

    fn turn(&mut self) {
        let now = self.town.now;
        let down_since = self.down_since.take();
        if down_since.is_some() {
            self.town.fail_over();
            // A new leader may expire values and plan before it has read the city-wide schedules from the other shard.
            self.town.is_split = true;
            self.town.settle();
            self.town.is_split = false;
        }
        self.town.settle();

        let mut values = self.town.values.split_off(1);
        if down_since.is_some_and(|since| now.since(since).as_secs() >= 60) {
            // After a downtime, ignore moments at which the device had no value. The value may have expired in the
            // meantime, as it would in the gateway.
            values.retain(Option::is_some);
        }
        for value in values {
            let is_on = value.unwrap_or_else(|| panic!("{}: released at {now:?}", self.expected.name)) > 0.0;
            // A switching that was due during the downtime counts as on time if it happens once the leader is back.
            let due = self.expected.switchings.get(self.found.len()).map_or(now, |due| due.time);
            self.found.push(Switching { time: due.clamp(down_since.unwrap_or(now), now), is_on });
            self.town.values[0] = value;
        }
    }
}
