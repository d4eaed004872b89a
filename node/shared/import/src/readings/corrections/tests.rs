//! Tests deliveries against a small model of history, with the real rule for counters.

use std::collections::BTreeSet;

use kvarter_conventions::counter::{Counter, Source};
use kvarter_conventions::time::HOUR_US;
use kvarter_records::conversion::timestamp;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

/// The rows of one series in the order of the log.
#[derive(Default)]
struct History {
    rows: Vec<HistoryPoint>,
    undone: BTreeSet<String>,
    summarised: Vec<SummarisedSpan>,
    /// The deliveries whose files were written after the next one.
    newer_ids: BTreeSet<String>,
}

impl History {
    /// Reads the rows as history does. Of several rows with one time, it keeps the last correction, or else the first row
    /// that follows no gap.
    fn known(&self) -> Known {
        let mut points = BTreeMap::new();
        for row in self.rows.iter().filter(|row| !self.undone.contains(&row.import_id)) {
            let time_us = microseconds(row.time.unwrap());
            let closes_gap =
                |it: &HistoryPoint| it.after_gap && !it.corrected && !row.after_gap && it.value == row.value;
            if row.corrected || points.get(&time_us).is_none_or(closes_gap) {
                points.insert(time_us, row.clone());
            }
        }
        let mut known = Known::default();
        known.add(points.into_values().collect(), &self.summarised, &self.newer_ids);
        known
    }

    fn store(&mut self, id: &str, readings: Vec<Reading>) {
        self.rows.extend(readings.into_iter().map(|reading| HistoryPoint {
            time: Some(timestamp(reading.time_us)),
            value: Some(reading.value),
            import_id: id.to_owned(),
            uncertain: reading.is_uncertain,
            estimated: reading.is_estimated,
            corrected: reading.replaces,
            after_gap: reading.is_after_gap,
            ..HistoryPoint::default()
        }));
    }

    /// The readings that store the use in the hours from `first_hour` on. A negative number stands for an estimate.
    fn compare_use(&self, id: &str, first_hour: i64, used: &[f64]) -> (Vec<Reading>, Changes) {
        let interval = |(hour, used): (i64, &f64)| IntervalUse {
            start_us: hour * HOUR_US,
            end_us: (hour + 1) * HOUR_US,
            used: used.abs(),
            is_estimated: *used < 0.0,
        };
        let mut counter = summed(&Vec::from_iter((first_hour..).zip(used).map(interval)));
        let mut changes = Changes::default();
        self.known().compare_use(&mut counter, id, &TimeZone::UTC, &mut changes);
        (counter, changes)
    }

    fn deliver_use(&mut self, id: &str, first_hour: i64, used: &[f64]) -> Changes {
        let (readings, changes) = self.compare_use(id, first_hour, used);
        self.store(id, readings);
        changes
    }

    /// Delivers a value for each hour from 0 on. A negative number stands for an estimate.
    fn deliver_values(&mut self, id: &str, values: &[f64]) -> Changes {
        let reading = |(hour, value): (i64, &f64)| Reading {
            is_estimated: *value < 0.0,
            ..Reading::new(hour * HOUR_US, value.abs().into())
        };
        let mut readings = (0..).zip(values).map(reading).collect();
        let mut changes = Changes::default();
        self.known().compare_values(&mut readings, id, &mut changes);
        self.store(id, readings);
        changes
    }

    fn values(&self) -> Vec<f64> {
        self.known().readings.iter().map(KnownReading::count).collect()
    }

    /// The use in each of the first `hours`, which is 0 where it is missing.
    fn use_by_hour(&self, hours: i64) -> Vec<f64> {
        let mut counter = Counter::new(Source::meter("KWH"));
        let mut steps = Vec::new();
        for reading in &self.known().readings {
            if reading.is_after_gap {
                steps.extend(counter.push_after_gap(reading.time_us, reading.count()));
            } else {
                steps.extend(counter.push_stated(reading.time_us, reading.count()));
            }
        }
        steps.extend(counter.pending());
        let of_hour = |hour: i64| {
            let span_us = hour * HOUR_US..(hour + 1) * HOUR_US;
            steps.iter().filter_map(|step| step.amount_in(&span_us)).sum::<f64>().round()
        };
        (0..hours).map(of_hour).collect()
    }
}

fn changes(new: usize, corrected: usize, known: usize) -> Changes {
    Changes { new, corrected, known, ..Changes::default() }
}

#[test]
fn a_corrected_value_replaces_the_earlier_one_until_its_delivery_is_undone() {
    let mut history = History::default();
    assert_eq!(history.deliver_values("first", &[10.0, 12.0]), changes(2, 0, 0));
    assert_eq!(history.deliver_values("second", &[10.0, 13.0, 15.0]), changes(1, 1, 1));
    assert_eq!(history.values(), [10.0, 13.0, 15.0]);
    history.undone.insert("second".to_owned());
    assert_eq!(history.values(), [10.0, 12.0]);
}

#[test]
fn a_correction_stays_as_long_as_any_delivery_has_it() {
    let mut history = History::default();
    history.deliver_values("first", &[10.0]);
    history.deliver_values("second", &[11.0]);
    assert_eq!(history.deliver_values("third", &[11.0]), changes(0, 0, 1));
    history.undone.insert("second".to_owned());
    assert_eq!(history.values(), [11.0]);
}

#[test]
fn a_measurement_replaces_an_equal_estimate_but_an_estimate_replaces_no_measurement() {
    let stayed = Changes { stayed: [(LESS_CERTAIN, 1)].into(), ..changes(0, 1, 0) };
    let mut history = History::default();
    history.deliver_values("first", &[-10.0, 12.0]);
    assert_eq!(history.deliver_values("second", &[10.0, -14.0]), stayed);
    assert_eq!(history.values(), [10.0, 12.0]);
    assert!(history.known().readings.iter().all(KnownReading::is_measured));

    let mut history = History::default();
    history.deliver_use("first", 0, &[-3.0, 4.0]);
    assert_eq!(history.deliver_use("second", 0, &[3.0, -9.0]), stayed);
    assert_eq!(history.use_by_hour(2), [3.0, 4.0]);
    assert!(history.known().readings.iter().all(KnownReading::is_measured));
}

#[test]
fn corrected_use_changes_only_its_own_interval() {
    let mut history = History::default();
    history.deliver_use("monday", 0, &[4.0, 4.0]);
    history.deliver_use("tuesday", 2, &[5.0, 5.0]);
    assert_eq!(history.deliver_use("wednesday", 1, &[7.0, 5.0, 5.0, 6.0]), changes(1, 1, 2));
    assert_eq!(history.use_by_hour(5), [4.0, 7.0, 5.0, 5.0, 6.0]);
}

#[test]
fn a_time_with_only_summaries_stays_and_is_counted() {
    let mut history = History::default();
    history.deliver_use("old", 0, &[4.0, 4.0, 4.0]);
    let [first_time, last_time] = [0, 2].map(|hour| Some(timestamp(hour * HOUR_US)));
    history.summarised.push(SummarisedSpan { first_time, last_time, import_id: "old".to_owned() });
    let expected = Changes { stayed: [(SUMMARISED, 2)].into(), ..changes(0, 1, 0) };
    assert_eq!(history.deliver_use("new", 0, &[9.0, 9.0, 9.0]), expected);
    assert_eq!(history.use_by_hour(3), [4.0, 4.0, 9.0]);
}

#[test]
fn a_late_file_adds_values_but_replaces_none_of_a_newer_file() {
    let mut history = History { newer_ids: ["newer".to_owned()].into(), ..History::default() };
    history.deliver_values("newer", &[1.0, 4.0, 9.0]);
    history.deliver_values("older", &[1.0, 4.0, 9.0, 11.0]);
    let expected = Changes { stayed: [(OVERTAKEN, 1)].into(), ..changes(1, 1, 2) };
    assert_eq!(history.deliver_values("late", &[1.0, 5.0, 9.0, 12.0, 15.0]), expected);
    assert_eq!(history.values(), [1.0, 4.0, 9.0, 12.0, 15.0]);
}

#[test]
fn a_late_file_adds_use_but_replaces_none_of_a_newer_file() {
    let mut history = History { newer_ids: ["newer".to_owned()].into(), ..History::default() };
    history.deliver_use("newer", 0, &[4.0, 5.0]);
    let expected = Changes { stayed: [(OVERTAKEN, 1)].into(), ..changes(1, 0, 1) };
    assert_eq!(history.deliver_use("late", 0, &[7.0, 5.0, 3.0]), expected);
    assert_eq!(history.use_by_hour(3), [4.0, 5.0, 3.0]);
}

const HOURS: i64 = 14;

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::with_cases(2_000) })]

    /// Each file has a first hour, the use in its hours, the number of rows that a crashed attempt has stored, and perhaps
    /// the number of a delivery that is undone after it.
    #[test]
    fn each_hour_has_the_use_of_the_last_delivery_that_is_not_undone(
        files in prop::collection::vec(
            (0..8_i64, prop::collection::vec(3..6_u8, 1..6), 0..4_usize, prop::option::weighted(0.3, 0..6_usize)),
            1..7,
        ),
    ) {
        let mut history = History::default();
        for (number, (first_hour, used, stored_before_crash, undo)) in files.iter().enumerate() {
            let id = number.to_string();
            let used: Vec<f64> = used.iter().copied().map(f64::from).collect();
            let (mut attempt, _) = history.compare_use(&id, *first_hour, &used);
            attempt.truncate(*stored_before_crash);
            history.store(&id, attempt);
            prop_assert_eq!(history.deliver_use(&id, *first_hour, &used).stayed, BTreeMap::new());
            history.undone.extend(undo.filter(|undone| *undone <= number).map(|undone| undone.to_string()));

            let mut expected = Vec::from_iter((0..HOURS).map(|_| 0.0));
            for (number, (first_hour, used, ..)) in files[..=number].iter().enumerate() {
                if !history.undone.contains(&number.to_string()) {
                    let hours = expected.iter_mut().skip(usize::try_from(*first_hour).unwrap());
                    hours.zip(used).for_each(|(hour, used)| *hour = f64::from(*used));
                }
            }
            prop_assert_eq!(history.use_by_hour(HOURS), expected);
        }
    }
}
