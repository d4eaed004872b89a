//! Tests that a service's daily statistics stay the same when its readings expire, also after a crash or a copy from
//! another replica.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_conventions::time::{DAY_US, HOUR_US};
use proptest::prelude::*;
use tempfile::TempDir;

use super::*;
use crate::file::Reader;
use crate::in_order::each_series;
use crate::{Bounds, Draft, Query, Search, SegmentStore};

const SERVICE: &str = "quay/lighting";
const LAMP: &str = "quay/lamp";
const ATTRIBUTES: [(&str, Aggregation); 3] =
    [("gain", Aggregation::Balance), ("energy", Aggregation::Counter), ("share", Aggregation::Mean)];
/// Retention limits with a size of zero, so that all files but the newest expire.
const NO_CAPACITY: Bounds = Bounds { confirmed_us: i64::MAX, age: Duration::MAX, bytes: 0 };

fn lasting(series: Series<'_>) -> Option<Lasting> {
    let known = ATTRIBUTES.into_iter().find(|(name, _)| *name == series.attribute);
    let aggregation = known.map_or(Aggregation::State, |(_, aggregation)| aggregation);
    (series.device == SERVICE).then_some(Lasting { aggregation, range: 0.0..=100.0 })
}

fn prune(store: &mut SegmentStore, bounds: Bounds) {
    store
        .prune(bounds, Sums { lasting: &lasting, day_of: &|time_us| time_us.div_euclid(DAY_US), ..Sums::NONE })
        .unwrap();
}

/// Adds a file with one value per hour for each attribute. A value of `None` retires the service.
fn add(store: &mut SegmentStore, first_hour: i64, values: &[Option<f64>]) {
    let mut draft = Draft::after(store.last());
    for (hour, value) in (first_hour..).zip(values) {
        let time_us = hour * HOUR_US + 1;
        if let Some(number) = value {
            for (attribute, _) in ATTRIBUTES {
                for device in [SERVICE, LAMP] {
                    let series = draft.named_series(device, attribute);
                    draft.push_reading(series, time_us, &Value::Number(*number), false);
                }
            }
        } else {
            let series = draft.named_series(SERVICE, "");
            draft.push(series, Event::Retired, time_us, &Value::Text("lighting".into()), "person-7");
        }
        draft.reach(draft.last() + 1, time_us);
    }
    store.add(&draft).unwrap();
}

/// Creates a store with one of `values` per hour, and a file for every 7 hours.
fn store_with(values: &[Option<f64>]) -> (TempDir, SegmentStore) {
    let dir = tempfile::tempdir().unwrap();
    let mut store = SegmentStore::open(dir.path()).unwrap();
    for (first_hour, values) in (0..).step_by(7).zip(values.chunks(7)) {
        add(&mut store, first_hour, values);
    }
    (dir, store)
}

fn rising(hours: u32) -> Vec<Option<f64>> {
    (0..hours).map(|hour| Some(f64::from(hour))).collect()
}

#[test]
fn a_value_that_is_stored_only_when_it_changes_holds_a_year_later() {
    let (_dir, mut store) = store_with(&rising(20));
    prune(&mut store, NO_CAPACITY);
    let query = Query {
        from_us: 365 * DAY_US,
        until_us: 366 * DAY_US,
        now_us: 400 * DAY_US,
        points_max: 1,
        aggregation: Aggregation::Mean,
        minimum: None,
        maximum: None,
        stale_after_us: None,
    };
    let initial = |has_only_changes: bool| {
        let series = Series { device: SERVICE, attribute: "share" };
        let found = Search::new(&store, Vec::new(), series, &|| false).of_changes(has_only_changes).summarize(query);
        found.unwrap().initial.and_then(|point| point.value.number())
    };
    assert_eq!([initial(false), initial(true)], [None, Some(19.0)]);
}

/// Returns three numbers for each attribute and day: when the day starts, its last value, and its increase. For an
/// attribute without an increase, the third number is the mean.
fn days(store: &SegmentStore) -> Vec<f64> {
    let borders_us: Vec<i64> = (0..=5).map(|day| day * DAY_US).collect();
    let mut statistics = Vec::new();
    for (attribute, aggregation) in ATTRIBUTES {
        let query = Query {
            from_us: 0,
            until_us: 5 * DAY_US,
            now_us: 5 * DAY_US,
            points_max: 1,
            aggregation,
            minimum: Some(0.0),
            maximum: Some(100.0),
            stale_after_us: None,
        };
        let series = Series { device: SERVICE, attribute };
        let found = Search::new(store, Vec::new(), series, &|| false).summarize_periods(query, &borders_us).unwrap();
        for point in found.points {
            let statistic = if aggregation == Aggregation::Mean { point.mean } else { point.increase.unwrap_or(0.0) };
            statistics.extend([point.from_us as f64, point.value.number().unwrap(), statistic]);
        }
    }
    statistics
}

#[test]
fn an_indicator_that_has_become_uncertain_has_no_value_on_later_days_also_after_expiry() {
    let (_dir, mut store) = store_with(&[]);
    let mut draft = Draft::after(0);
    let series = draft.named_series(SERVICE, "share");
    for hour in 0..30 {
        draft.push_reading(series, hour * HOUR_US, &Value::Number(hour as f64), false);
        if hour >= 10 {
            draft.doubt_last_reading();
        }
    }
    draft.reach(1, 30 * HOUR_US);
    store.add(&draft).unwrap();
    let mut empty = Draft::after(1);
    empty.reach(2, 2 * DAY_US);
    store.add(&empty).unwrap();
    assert_same(&days(&store), &[0.0, 9.0, 4.5]);
    prune(&mut store, NO_CAPACITY);
    assert_same(&days(&store), &[0.0, 9.0, 4.5]);
    assert_eq!(stored(&store).values().map(Vec::len).sum::<usize>(), 3);
}

fn assert_same(one: &[f64], other: &[f64]) {
    let is_same = one.len() == other.len() && one.iter().zip(other).all(|(one, other)| (one - other).abs() < 1e-6);
    assert!(is_same, "{one:?}\n{other:?}");
}

/// Returns the rows in the store's first file, by device and attribute.
fn stored(store: &SegmentStore) -> BTreeMap<(String, String), Vec<Row>> {
    let mut all = BTreeMap::new();
    let files = [Reader::open(&store.path(&store.names()[0]).unwrap()).unwrap()];
    let note = |series: Series<'_>, rows: &mut [Vec<Row>]| {
        all.insert((series.device.to_owned(), series.attribute.to_owned()), rows.concat());
        Ok(())
    };
    each_series(&files, note).unwrap();
    all
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(12))]

    #[test]
    fn days_have_the_same_sums_after_their_files_have_expired(
        values in proptest::collection::vec(proptest::option::weighted(0.95, 0.0..110.0_f64), 30..100),
    ) {
        let (_dir, mut store) = store_with(&values);
        let before = days(&store);
        prune(&mut store, NO_CAPACITY);
        assert_eq!(store.names().len(), 2);
        assert_same(&days(&store), &before);
    }
}

#[test]
fn sums_have_few_rows_and_contain_no_data_of_devices_or_people() {
    let (_dir, mut store) = store_with(&[rising(72), vec![None], rising(11)].concat());
    prune(&mut store, Bounds { confirmed_us: i64::MAX, age: Duration::from_hours(1), bytes: u64::MAX });
    let all = stored(&store);
    let counts: Vec<_> = all.iter().map(|((_, attribute), rows)| (attribute.as_str(), rows.len())).collect();
    assert_eq!(counts, [("", 1), ("energy", 8), ("gain", 6), ("share", 8)]);
    assert!(all.keys().all(|(device, _)| device == SERVICE));
    assert!(all.values().flatten().all(|row| ["", MEAN].contains(&&*row.who)));
    assert_eq!(store.sums_times_us(), Some(1..=76 * HOUR_US + 1));
    assert_eq!(store.begins_us(), Some(77 * HOUR_US + 1));
}

#[test]
fn a_crash_before_the_merged_files_are_deleted_leaves_each_row_once() {
    let (dir, mut store) = store_with(&rising(50));
    let before = days(&store);
    let read = |name: String| (std::fs::read(dir.path().join(&name)).unwrap(), name);
    let files: Vec<_> = store.names().into_iter().map(read).collect();
    prune(&mut store, NO_CAPACITY);
    for (content, name) in files {
        std::fs::write(dir.path().join(name), content).unwrap();
    }
    let reopened = SegmentStore::open(dir.path()).unwrap();
    assert_eq!(reopened.names(), store.names());
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 2);
    assert_same(&days(&reopened), &before);
}

#[test]
fn a_gap_stays_between_sums_until_another_replica_fills_it() {
    let (_other_dir, mut other) = store_with(&rising(50));
    let (dir, store) = store_with(&rising(50));
    let before = days(&store);
    std::fs::remove_file(dir.path().join(&store.names()[2])).unwrap();
    let mut store = SegmentStore::open(dir.path()).unwrap();
    prune(&mut store, NO_CAPACITY);
    prune(&mut other, NO_CAPACITY);
    assert_eq!((store.names().len(), store.gaps(51).len()), (3, 1));
    for names in store.lacks(&other.names(), 51) {
        for name in &names {
            store.stage(name, &std::fs::read(other.path(name).unwrap()).unwrap()).unwrap();
        }
        store.install(&names).unwrap();
    }
    assert_eq!(store.names(), other.names());
    assert_same(&days(&store), &before);
}

#[test]
fn the_sums_of_a_replayed_past_are_merged_too() {
    let (_dir, mut store) = store_with(&[]);
    for hour in 0..10 {
        let mut draft = Draft::after(store.last());
        let series = draft.named_series(SERVICE, "gain");
        draft.push_reading(series, hour * HOUR_US, &Value::Number(1.0), false);
        draft.reach(draft.last() + 1, 700 * DAY_US + hour);
        store.add(&draft).unwrap();
    }
    prune(&mut store, NO_CAPACITY);
    assert_eq!(store.names().len(), 3, "the first sums, all later ones, and the newest file");
}

#[test]
fn sums_are_deleted_after_ten_years() {
    let (_dir, mut store) = store_with(&[]);
    for year in 0..13 {
        add(&mut store, year * 370 * 24, &rising(2));
        prune(&mut store, NO_CAPACITY);
    }
    assert_eq!(store.sums_times_us().map(|times| times.start() / (370 * DAY_US)), Some(2));
}

#[test]
fn a_clock_that_jumps_by_years_deletes_no_sums() {
    let (_dir, mut store) = store_with(&rising(20));
    add(&mut store, 20 * 366 * 24, &rising(2));
    prune(&mut store, Bounds { confirmed_us: i64::MAX, age: Duration::from_hours(90 * 24), bytes: u64::MAX });
    assert_eq!(store.sums_times_us(), Some(1..=19 * HOUR_US + 1));
}
