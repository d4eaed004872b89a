//! Polls of a simulated API, which has one row for each minute.

use std::collections::VecDeque;
use std::ops::Range;

use kvarter_conventions::time::{DAY, HOUR};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

use super::*;

const START_S: i64 = 1_798_200_000;
const ROWS_PER_DAY: usize = 1_440;
const LIMITS: Limits = Limits {
    every: MINUTE,
    lookback: OVERLAP,
    backfill: HOUR,
    catch_up: Duration::from_hours(30 * 24),
    step: DAY,
    can_shrink: true,
};

/// All times are minutes since the start.
#[derive(Clone, Debug)]
struct Habits {
    /// When the API gives this outcome to each call.
    outages: Vec<(Range<usize>, Outcome)>,
    /// When the devices have sent nothing.
    silences: Vec<Range<usize>>,
    when_empty: Outcome,
    /// The API refuses each window that has a part of this period.
    refused: Range<usize>,
    rows_max: usize,
    when_large: Outcome,
    calls_max: (usize, Duration),
    latency: Duration,
    /// When a backup is taken, and when it is restored.
    restore: Range<usize>,
    seed: u64,
}

const SOUND: Habits = Habits {
    outages: Vec::new(),
    silences: Vec::new(),
    when_empty: Outcome::Empty,
    refused: 0..0,
    rows_max: usize::MAX,
    when_large: Outcome::TooLarge,
    calls_max: (5, Duration::from_secs(3)),
    latency: Duration::ZERO,
    restore: 0..0,
    seed: 1,
};

struct Simulation {
    habits: Habits,
    progress: Progress,
    now: Timestamp,
    calls: VecDeque<Timestamp>,
    call_count: usize,
    is_stored: Vec<bool>,
    /// Whether a row was first stored after a newer one.
    has_late_rows: bool,
    newest: usize,
}

fn at(minute: usize) -> Timestamp {
    Timestamp::from_second(START_S + 60 * i64::try_from(minute).unwrap()).unwrap()
}

fn minute(time: Timestamp) -> usize {
    usize::try_from((time.as_second() - START_S) / 60).unwrap_or(0)
}

fn overlaps(one: &Range<usize>, other: &Range<usize>) -> bool {
    one.start < other.end && other.start < one.end
}

impl Habits {
    fn has_row(&self, minute: usize) -> bool {
        minute > 0 && !self.silences.iter().any(|silence| silence.contains(&minute))
    }

    fn is_sound(&self, period: &Range<usize>) -> bool {
        let troubles = self.outages.iter().map(|(period, _)| period).chain(&self.silences);
        !troubles.chain([&self.refused, &self.restore]).any(|trouble| overlaps(trouble, period))
    }
}

impl Simulation {
    /// Polls for this many days. Asserts all along that new rows are stored while the API is sound.
    fn run(habits: Habits, days: usize) -> Self {
        let mut simulation = Self {
            habits,
            progress: Progress::new(LIMITS, None, at(0)),
            now: at(0),
            calls: VecDeque::new(),
            call_count: 0,
            is_stored: vec![false; (days + 1) * ROWS_PER_DAY],
            has_late_rows: false,
            newest: 0,
        };
        let restore = simulation.habits.restore.clone();
        simulation.run_until(restore.start);
        let backup = (simulation.is_stored.clone(), simulation.progress.position());
        simulation.run_until(restore.end);
        simulation.is_stored = backup.0;
        simulation.progress = Progress::new(LIMITS, Some(backup.1), simulation.now);
        simulation.run_until(days * ROWS_PER_DAY);
        simulation
    }

    fn run_until(&mut self, end: usize) {
        while self.now < at(end) {
            let window = self.progress.next(self.now);
            let outcome = self.call(window);
            self.now += self.habits.latency;
            self.habits.seed = self.habits.seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            self.now += self.progress.record(window, outcome, self.now, self.habits.seed.rotate_left(29));
            let now = minute(self.now);
            let is_current = self.newest + 15 >= now || !self.habits.is_sound(&(now.saturating_sub(30)..now + 1));
            assert!(is_current, "the newest row at {now} is from {}: {:?}", self.newest, self.progress);
        }
    }

    /// The API leaves out the rows at both ends of a window.
    fn call(&mut self, window: Window) -> Outcome {
        self.call_count += 1;
        let habits = &self.habits;
        if let Some((_, outcome)) = habits.outages.iter().find(|(period, _)| period.contains(&minute(self.now))) {
            return *outcome;
        }
        let (calls_max, period) = habits.calls_max;
        self.calls.retain(|call| *call + period > self.now);
        if self.calls.len() >= calls_max {
            return Outcome::RateLimited;
        }
        self.calls.push_back(self.now);
        let minutes = minute(window.since) + 1..minute(window.until) + 1;
        if overlaps(&minutes, &habits.refused) {
            return Outcome::Failed;
        }
        let rows: Vec<_> = minutes.filter(|row| habits.has_row(*row) && at(*row) < window.until).collect();
        if rows.len() > habits.rows_max {
            return habits.when_large;
        }
        for row in &rows {
            self.has_late_rows |= !self.is_stored[*row] && *row < self.newest;
            self.is_stored[*row] = true;
            self.newest = self.newest.max(*row);
        }
        if rows.is_empty() { habits.when_empty } else { Outcome::Rows }
    }

    /// The rows that are not stored, apart from those of the last minutes.
    fn lost_rows(&self) -> Vec<usize> {
        (0..minute(self.now) - 15).filter(|row| self.habits.has_row(*row) && !self.is_stored[*row]).collect()
    }
}

/// A period of an hour to a week within the first twelve days.
fn period() -> impl Strategy<Value = Range<usize>> {
    let length = prop_oneof![60..300_usize, 300..7 * ROWS_PER_DAY];
    (0..5 * ROWS_PER_DAY, length).prop_map(|(start, length)| start..start + length)
}

prop_compose! {
    fn habits()(
        outages in vec((period(), select(vec![Outcome::Failed, Outcome::NotFound, Outcome::RateLimited])), 0..4),
        silences in vec(period(), 0..3),
        when_empty in select(vec![Outcome::Empty, Outcome::NotFound]),
        rows_max in select(vec![20, 100, 1_000, usize::MAX]),
        when_large in select(vec![Outcome::TooLarge, Outcome::Failed]),
        calls_max in select(vec![(5, 3 * SECOND), (5, MINUTE), (1, 20 * SECOND)]),
        latency_s in 0..10_u32,
        restore in period(),
        seed: u64,
    ) -> Habits {
        let latency = latency_s * SECOND;
        Habits { outages, silences, when_empty, refused: 0..0, rows_max, when_large, calls_max, latency, restore, seed }
    }
}

prop_compose! {
    /// An API that has more rows in five minutes than it returns at once. Its troubles end within the first day.
    fn dense_habits()(mut habits in habits(), rows_max in 1..5_usize) -> Habits {
        let outages = habits.outages.iter_mut().map(|(period, _)| period);
        for period in outages.chain(&mut habits.silences).chain([&mut habits.restore]) {
            *period = period.start / 24..period.end / 24;
        }
        Habits { rows_max, calls_max: SOUND.calls_max, latency: habits.latency / 10, ..habits }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn each_row_is_stored_in_the_end_and_new_rows_do_not_wait_for_a_backlog(
        (habits, days) in prop_oneof![2 => (habits(), Just(14)), 1 => (dense_habits(), Just(1))],
    ) {
        let simulation = Simulation::run(habits, days);
        prop_assert_eq!(simulation.lost_rows().first().copied(), None, "{:?}", simulation.progress);
        prop_assert!(simulation.progress.position() > simulation.now - HOUR, "{:?}", simulation.progress);
    }
}

#[test]
fn a_present_window_that_is_too_large_is_halved_and_the_poll_still_pauses() {
    for when_large in [Outcome::TooLarge, Outcome::Failed] {
        for rows_max in 1..5 {
            let simulation = Simulation::run(Habits { rows_max, when_large, ..SOUND }, 1);
            assert_eq!(simulation.lost_rows(), [0; 0]);
            let calls_per_minute = simulation.call_count / ROWS_PER_DAY;
            assert!(calls_per_minute < 20, "{calls_per_minute} calls for {rows_max} rows and {when_large:?}");
        }
    }
}

#[test]
fn a_backlog_that_is_quickly_fetched_arrives_in_order() {
    let simulation = Simulation::run(Habits { outages: vec![(100..7 * ROWS_PER_DAY, Outcome::Failed)], ..SOUND }, 8);
    assert_eq!(simulation.lost_rows(), [0; 0]);
    assert!(!simulation.has_late_rows);
}

#[test]
fn a_period_that_the_api_refuses_holds_up_no_other_and_stays_missing() {
    let outages = vec![(100..7 * ROWS_PER_DAY, Outcome::Failed)];
    let simulation = Simulation::run(Habits { outages, refused: 100..4_000, ..SOUND }, 9);
    assert!(simulation.lost_rows().iter().all(|row| (90..4_010).contains(row)), "{:?}", simulation.progress);
    assert!(simulation.progress.is_failing() && simulation.progress.position() <= at(105));
}

#[test]
fn only_the_apis_own_404_is_skipped_and_named() {
    let days = 100..3 * ROWS_PER_DAY;
    let proxy = Simulation::run(Habits { outages: vec![(days.clone(), Outcome::NotFound)], ..SOUND }, 4);
    assert_eq!((proxy.lost_rows(), proxy.progress.skipped), (vec![], None));

    let silent = Simulation::run(Habits { silences: vec![days], when_empty: Outcome::NotFound, ..SOUND }, 4);
    let skipped = silent.progress.skipped.unwrap();
    assert!(skipped.since >= at(99) && skipped.until <= at(3 * ROWS_PER_DAY) && skipped.length() >= DAY, "{skipped:?}");
    assert!(!silent.progress.is_failing());
}

#[test]
fn an_outage_is_caught_up_in_steps_that_overlap_as_far_as_the_limit_allows() {
    let now = at(31 * ROWS_PER_DAY);
    let mut progress = Progress::new(LIMITS, Some(at(0)), now);
    assert_eq!(progress.expired_until, Some(at(ROWS_PER_DAY)));
    for day in 1..3 {
        let window = progress.next(now);
        assert_eq!(window, Window { since: at(day * ROWS_PER_DAY - 5), until: at((day + 1) * ROWS_PER_DAY) });
        assert_eq!(progress.record(window, Outcome::Rows, now, 0), SECOND);
        assert_eq!(progress.position(), window.until);
    }
}

#[test]
fn a_position_that_a_wrong_clock_has_put_into_the_future_is_not_trusted() {
    let since = |stored| Progress::new(LIMITS, Some(stored), at(100)).next(at(100)).since;
    assert_eq!(since(at(90)), at(85));
    assert_eq!(since(at(100) + 3 * SECOND), at(95), "clocks may differ by seconds");
    assert_eq!(since(at(500)), at(35));
    assert_eq!(Progress::new(LIMITS, None, at(500)).next(at(100)).since, at(35), "also while the poll runs");
}
