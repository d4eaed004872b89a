//! Tests that every way to search finds the use that the whole series has, however little of it a search reads.

use std::collections::BTreeSet;
use std::time::Duration;

use kvarter_conventions::counter::{Mark, Source};
use kvarter_conventions::time::{DAY_US, HOUR_US};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use tempfile::TempDir;

use super::*;
use crate::{
    Aggregation, Bounds, Draft, Found, Lasting, ManySeries, Query, Reach, Search, SearchError, SegmentStore, Series,
    Stated, Summaries, Sums, Value, WithdrawnReadings,
};

const METER: Series<'static> = Series { device: "quay/meter", attribute: "energy" };
const QUARTER_US: i64 = HOUR_US / 4;

struct Shard {
    _dir: TempDir,
    store: SegmentStore,
    draft: Draft,
    imports: Vec<Vec<IntervalUse>>,
    undone: WithdrawnReadings,
    only_imports: Option<BTreeSet<String>>,
}

fn intervals(start_us: i64, length_us: i64, amounts: impl IntoIterator<Item = f64>) -> Vec<IntervalUse> {
    let interval = |(index, amount)| {
        let start_us = start_us + index * length_us;
        IntervalUse { start_us, end_us: start_us + length_us, amount, ..IntervalUse::default() }
    };
    (0..).zip(amounts).map(interval).collect()
}

impl Shard {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let store = SegmentStore::open(dir.path()).unwrap();
        Self {
            _dir: dir,
            store,
            draft: Draft::after(0),
            imports: Vec::new(),
            undone: WithdrawnReadings::default(),
            only_imports: None,
        }
    }

    fn import(&mut self, intervals: Vec<IntervalUse>) {
        let number = self.imports.len();
        let series = self.draft.named_series(METER.device, METER.attribute);
        for &IntervalUse { start_us, end_us, amount, is_estimated, .. } in &intervals {
            self.draft.push_reading(series, end_us, &Value::Number((end_us / HOUR_US) as f64), true);
            self.draft.assign_last_reading(&number.to_string());
            self.draft.state_use_of_last_reading(Stated { start_us, amount, revision: number.try_into().unwrap() });
            if is_estimated {
                self.draft.mark_last_reading_as_estimated();
            }
        }
        self.imports.push(intervals);
    }

    /// Adds a count that states no use. `who` has its markers.
    fn count(&mut self, time_us: i64, count: f64, who: &str) {
        let series = self.draft.named_series(METER.device, METER.attribute);
        self.draft.push(series, Event::Reported, time_us, &Value::Number(count), who);
    }

    fn undo(&mut self, number: usize) {
        self.undone.ids.entry("quay".to_owned()).or_default().insert(number.to_string());
        self.imports[number].clear();
    }

    fn write_file(&mut self) {
        let entry = self.store.last() + 1;
        self.draft.reach(entry, 900 * DAY_US + entry.cast_signed());
        self.store.add(&self.draft).unwrap();
        self.draft = Draft::after(entry);
    }

    /// Reduces all rows to hours, or to days. Returns how many remain.
    fn expire(&mut self, to_days: bool) -> usize {
        self.write_file();
        self.write_file();
        let summaries = Summaries {
            are_kept: true,
            registration: &|_| Some(("meter".to_owned(), 0)),
            measured: &|_, _| Some((Lasting { aggregation: Aggregation::Counter, range: 0.0..=1e9 }, Source::Program)),
            hour_of: &|time_us| time_us.div_euclid(HOUR_US),
            hours_age: if to_days { Duration::ZERO } else { Duration::MAX },
            ..Summaries::NONE
        };
        let day_of = &|time_us: i64| time_us.div_euclid(DAY_US);
        let sums = Sums { day_of, summaries, undone_imports: &self.undone, ..Sums::NONE };
        self.store.prune(Bounds { confirmed_us: i64::MAX, age: Duration::ZERO, bytes: u64::MAX }, sums).unwrap();
        let rows = |path| crate::file::Reader::open(path).unwrap().groups().iter().map(|it| it.rows).sum::<usize>();
        self.store.segments.iter().map(|segment| rows(&segment.path)).sum()
    }

    /// The intervals that count, from all imports at once.
    fn truth(&self) -> Vec<IntervalUse> {
        let mut known = Vec::new();
        for stated in &self.imports {
            for group in Vec::from_iter(reconcile(&known, stated)).into_iter().rev() {
                if matches!(group.outcome, Outcome::New | Outcome::Replaces) {
                    known.splice(group.known, stated[group.stated].iter().copied());
                } else if group.outcome == Outcome::Agrees && !stated[group.stated.start].is_estimated {
                    known[group.known].iter_mut().for_each(|interval| interval.is_confirmed = true);
                }
            }
        }
        known
    }

    /// Runs `find` on the series alone, and among many. Both must give the same points.
    fn find(&self, reach: &Reach, find: &dyn Fn(Search<'_>) -> Result<Found, SearchError>) -> Found {
        let find = |_, search: Search<'_>| find(search.counted_by(Source::meter("KWH")));
        let many = ManySeries {
            store: &self.store,
            series: &[METER],
            recent: &[self.draft.find(METER)],
            undone_imports: &self.undone,
            claim: &|_, row| self.only_imports.as_ref().is_none_or(|ids| row.is_kept_by_imports(ids)),
            is_cancelled: &|| false,
        };
        let alone = many.search_alone(0, &find).unwrap();
        let among_many = many.search(reach, &find).unwrap().remove(0);
        assert!(among_many.points.iter().zip(&alone.points).all(|(one, other)| one == other), "{reach:?}");
        assert!(alone.next_us.is_some() || among_many.points.len() == alone.points.len(), "{reach:?}");
        alone
    }

    /// The use in `count` periods, and their marks.
    fn periods(&self, from_us: i64, length_us: i64, count: i64) -> Vec<(f64, BTreeSet<Mark>)> {
        let borders_us: Vec<i64> = (0..=count).map(|index| from_us + index * length_us).collect();
        let query = Query {
            from_us,
            until_us: from_us + count * length_us,
            now_us: 900 * DAY_US,
            points_max: 1,
            aggregation: Aggregation::Counter,
            minimum: None,
            maximum: None,
            stale_after_us: None,
        };
        let found =
            self.find(&Reach::Counters(from_us..query.until_us), &|it| it.summarize_periods(query, &borders_us));
        let of_period = |from_us: &i64| {
            let point = found.points.iter().find(|point| point.from_us == *from_us);
            point.map_or_else(Default::default, |point| (point.increase.unwrap_or(0.0), point.marks.clone()))
        };
        borders_us[..borders_us.len() - 1].iter().map(of_period).collect()
    }

    fn hours(&self, count: i64) -> Vec<f64> {
        self.periods(0, HOUR_US, count).into_iter().map(|(amount, _)| amount).collect()
    }

    fn assert_periods_are_true(&self, from_us: i64, length_us: i64, count: i64, context: &str) {
        let truth = self.truth();
        for (index, (amount, marks)) in (0..).zip(self.periods(from_us, length_us, count)) {
            let period = from_us + index * length_us..from_us + (index + 1) * length_us;
            let shared_us = |it: &IntervalUse| (it.end_us.min(period.end) - it.start_us.max(period.start)).max(0);
            let share = |it: &IntervalUse| it.amount * shared_us(it) as f64 / (it.end_us - it.start_us) as f64;
            let expected: f64 = truth.iter().map(share).sum();
            assert!((amount - expected).abs() < 1e-6, "{context}, {period:?}: {amount} instead of {expected}");
            let is_estimated = truth.iter().any(|it| it.is_estimated && shared_us(it) > 0);
            assert_eq!(marks.contains(&Mark::Estimated), is_estimated, "{context}, {period:?}");
        }
    }

    fn assert_pages_are_true(&self, span: Range<i64>, context: &str) {
        let mut found = Vec::new();
        let mut next_us = Some(span.start);
        while let Some(from_us) = next_us {
            let page = self.find(&Reach::Span(from_us..span.end), &|search| search.page(from_us..span.end));
            found.extend(page.points.iter().map(|point| (point.time_us, point.stated.unwrap().amount)));
            next_us = page.next_us;
        }
        let truth = self.truth().into_iter().filter(|it| span.contains(&it.end_us));
        assert_eq!(found, Vec::from_iter(truth.map(|it| (it.end_us, it.amount))), "{context}, {span:?}");
    }
}

#[test]
fn searches_of_any_span_agree_with_all_imports_that_are_not_undone_also_after_expiry() {
    for seed in 0..10 {
        let mut random = StdRng::seed_from_u64(seed);
        // Every other series has intervals that reach far beyond what a search reads at first.
        let (unit_us, days) = if seed % 2 == 0 { (QUARTER_US, 3) } else { (DAY_US / 2, 144) };
        let mut shard = Shard::new();
        for step in 0..8 {
            let length_us = unit_us * [1, 1, 4, 4, 24, 96].choose(&mut random).unwrap();
            let shift_us = if random.random_bool(0.15) { unit_us } else { 0 };
            let count = (96 * unit_us / length_us) * random.random_range(1..=2);
            let count = if random.random_bool(0.3) { random.random_range(1..=count) } else { count };
            let start_us = random.random_range(0..3) * 96 * unit_us + shift_us;
            let is_plain = random.random();
            let amounts =
                (0..count).map(|_| (if is_plain { length_us / unit_us } else { random.random_range(0..99) }) as f64);
            let mut stated = intervals(start_us, length_us, amounts);
            let is_estimated = random.random_bool(0.3);
            stated.iter_mut().for_each(|interval| interval.is_estimated = is_estimated);
            shard.import(stated);
            if random.random_bool(0.25) {
                shard.undo(random.random_range(0..=step));
            }
            if random.random_bool(0.6) {
                shard.write_file();
            }
            let context = format!("seed {seed}, step {step}");
            let from_us = random.random_range(0..288) * unit_us;
            shard.assert_periods_are_true(from_us, unit_us * 3, random.random_range(1..20), &context);
            shard.assert_pages_are_true(from_us..from_us + random.random_range(1..200) * unit_us, &context);
        }
        for length_us in [HOUR_US, DAY_US] {
            shard.expire(length_us == DAY_US);
            shard.assert_periods_are_true(0, length_us, days * DAY_US / length_us, &format!("seed {seed}, expired"));
            shard.undo(random.random_range(0..8));
            shard.assert_periods_are_true(0, length_us, days * DAY_US / length_us, &format!("seed {seed}, undone"));
        }
    }
}

#[test]
fn overlapping_nightly_files_and_a_replaced_estimate_expire_to_a_row_for_each_period_and_file() {
    let mut shard = Shard::new();
    shard.import(vec![IntervalUse {
        start_us: 0,
        end_us: DAY_US,
        amount: 7.0,
        is_estimated: true,
        is_confirmed: false,
    }]);
    for day in 0..2 {
        shard.write_file();
        shard.import(intervals(day * DAY_US, QUARTER_US, [1.0; 192]));
    }
    assert_eq!([shard.expire(false), shard.expire(true)], [1 + 2 * 48, 1 + 2 * 2]);
    assert_eq!(shard.periods(0, DAY_US, 3), vec![(96.0, BTreeSet::new()); 3]);
}

#[test]
fn no_estimate_replaces_estimated_hours_while_a_measured_day_agrees_with_them() {
    let estimated = |amounts: [f64; 2]| {
        intervals(0, HOUR_US, amounts).into_iter().map(|it| IntervalUse { is_estimated: true, ..it }).collect()
    };
    let mut shard = Shard::new();
    shard.import(estimated([1.0, 2.0]));
    shard.import(intervals(0, 2 * HOUR_US, [3.0]));
    shard.import(estimated([5.0, 6.0]));
    assert_eq!(shard.periods(0, HOUR_US, 2), [1.0, 2.0].map(|amount| (amount, [Mark::Estimated].into())));
    shard.undo(1);
    assert_eq!(shard.hours(2), [5.0, 6.0]);
}

#[test]
fn a_search_for_some_imports_finds_their_use_even_where_others_have_stated_or_replaced_it() {
    let mut shard = Shard::new();
    shard.count(9 * HOUR_US, 99.0, "");
    for amounts in [[1.0, 2.0, 3.0], [1.0, 4.0, 3.0], [1.0, 4.0, 5.0]] {
        shard.import(intervals(0, HOUR_US, amounts));
    }
    shard.write_file();
    shard.only_imports = Some(["1".to_owned()].into());
    let page = shard.find(&Reach::Span(0..DAY_US), &|search| search.page(0..DAY_US));
    let found = Vec::from_iter(page.points.iter().map(|point| (point.import.as_deref(), point.stated.unwrap().amount)));
    assert_eq!(found, [1.0, 4.0, 3.0].map(|amount| (Some("1"), amount)));
}

#[test]
fn stated_use_replaces_the_counts_with_which_an_earlier_release_has_stored_and_corrected_use() {
    let mut shard = Shard::new();
    shard.count(0, 0.0, "after_gap import:old");
    for (hour, count) in [(1, 4.0), (2, 8.0), (3, 13.0), (4, 15.0)] {
        shard.count(hour * HOUR_US, count, "summed import:old");
    }
    shard.count(2 * HOUR_US - 1_000_000, 11.0, "correction summed import:fix");
    shard.count(2 * HOUR_US, 8.0, "after_gap correction import:fix");
    shard.write_file();
    assert_eq!(shard.hours(4), [4.0, 7.0, 5.0, 2.0]);
    shard.import(intervals(HOUR_US, 2 * HOUR_US, [40.0]));
    assert_eq!(shard.hours(4), [4.0, 20.0, 20.0, 2.0]);
    shard.undo(0);
    assert_eq!(shard.hours(4), [4.0, 7.0, 5.0, 2.0]);
}

#[test]
fn the_counts_of_a_meter_within_an_interval_show_its_use_better() {
    let mut shard = Shard::new();
    for (hour, count) in [(0, 0.0), (1, 2.5), (5, 6.0)] {
        shard.count(hour * HOUR_US, count, "");
    }
    shard.import(intervals(0, 3 * HOUR_US, [3.0]));
    assert_eq!(shard.hours(5), [2.5, 0.25, 0.25, 1.5, 1.5]);
}
