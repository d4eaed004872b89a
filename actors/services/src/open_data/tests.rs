//! An attack on the published counts, and the counts of records and of silent devices.

use kvarter_control::kinds::{PresenceSensor, Report, WasteContainer, presence_sensor, waste_container};
use kvarter_control::test_harness::Harness;
use kvarter_conventions::time::{HOUR, SECOND_US};
use serde_json::Value as Json;

use super::*;

const DISTRICTS: [&str; 3] = ["a", "b", "c"];
const SENSORS: u32 = 14;

pub(crate) fn publish(city: &mut Harness, name: &str, kind: &str, attributes: &str, content: Content) {
    city.register::<DataSet>(name, None);
    city.set(name, data_set::STATUS, Status::Published);
    city.set(name, data_set::PUBLISHED_KIND, kind);
    city.set(name, data_set::PUBLISHED_ATTRIBUTES, attributes);
    city.set(name, data_set::CONTENT, content);
    city.set(name, data_set::INTERVAL, 3_600);
}

fn town_with_sensors() -> Harness {
    let mut city = Harness::new::<OpenData>();
    for district in DISTRICTS {
        (0..SENSORS).for_each(|number| city.register::<PresenceSensor>(&format!("{district}/s-{number}"), None));
    }
    publish(&mut city, "data-first", PresenceSensor::NAME, "presence", Content::HourlyCounts);
    city.run();
    city
}

fn report_presence(city: &mut Harness, counts: [u32; 3]) {
    for (district, count) in DISTRICTS.into_iter().zip(counts) {
        for number in 0..SENSORS {
            city.report(&format!("{district}/s-{number}"), presence_sensor::PRESENCE, number < count);
        }
    }
}

/// The period and the cells that a data set shows.
fn table(city: &Harness, set: &str) -> Option<(i64, Json)> {
    let list: Vec<Json> = serde_json::from_str(city.reported(set, data_set::COUNTS)?).unwrap();
    let cells = list[1..].chunks(2).map(|row| (row[0].as_str().unwrap(), row[1].clone()));
    Some((list[0].as_i64().unwrap(), cells.collect()))
}

/// All counts that have this total and would be published as `seen`.
fn explanations(seen: &Json, total: u32) -> Vec<[u32; 3]> {
    let all = (0..=total).flat_map(|a| (0..=total - a).map(move |b| [a, b, total - a - b]));
    let fits = |counts: &[u32; 3]| {
        let cells = DISTRICTS.map(str::to_owned).into_iter().zip(*counts).collect();
        counts.iter().all(|count| *count <= SENSORS) && serde_json::json!(cells::visible(&cells)) == *seen
    };
    all.filter(fits).collect()
}

/// The attacker knows the rule, the number of sensors and each exact total. It reads two data sets all the time, one of
/// which is published anew in each run, while people move and the service restarts.
#[test]
fn no_small_cell_can_be_recovered_from_all_that_is_published() {
    let mut seed = 48_u32;
    let mut random = || {
        seed = seed.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        (seed >> 16) % (SENSORS + 1)
    };
    let mut city = town_with_sensors();
    let mut truth = BTreeMap::new();
    let mut seen = BTreeMap::new();
    for run in 0..900 {
        let second = format!("data-{run}");
        publish(&mut city, &second, PresenceSensor::NAME, "presence", Content::HourlyCounts);
        city.advance(HOUR / 3);
        let counts = [random(), random(), random()];
        report_presence(&mut city, counts);
        truth.entry(city.now.floor(HOUR).0 / SECOND_US).or_insert(counts);
        city.restart();
        city.run();
        for (period, cells) in ["data-first", &second].into_iter().filter_map(|set| table(&city, set)) {
            assert_eq!(*seen.entry(period).or_insert(cells.clone()), cells, "a period has one table");
        }
        city.retire(&second);
    }
    let mut attacked = 0;
    for (period, cells) in &seen {
        let counts = truth[period];
        let total = counts.iter().sum();
        let possible = explanations(cells, total);
        assert!(possible.contains(&counts), "{cells} is not the table of {counts:?}");
        // A total of zero reveals all values by itself.
        for index in (0..3).filter(|index| counts[*index] < 5 && total > 0) {
            attacked += 1;
            assert!(possible.iter().any(|other| other[index] != counts[index]), "{cells} gives away {counts:?}");
        }
    }
    assert!(attacked > 200, "{attacked}");
}

#[test]
fn no_table_of_four_districts_gives_away_a_small_cell() {
    let base = SENSORS + 1;
    let mut alike: BTreeMap<_, Vec<[u32; 4]>> = BTreeMap::new();
    for number in 1..base.pow(4) {
        let counts = [0, 1, 2, 3].map(|digit| number / base.pow(digit) % base);
        let cells = ["a", "b", "c", "d"].map(str::to_owned).into_iter().zip(counts).collect();
        let known = (counts.iter().sum::<u32>(), format!("{:?}", cells::visible(&cells)));
        alike.entry(known).or_default().push(counts);
    }
    for possible in alike.values() {
        let counts = possible[0];
        for index in (0..4).filter(|index| counts[*index] < 5) {
            assert!(possible.iter().any(|other| other[index] != counts[index]), "{counts:?}");
        }
    }
}

#[test]
fn a_data_set_is_not_fresh_while_most_devices_have_no_good_value() {
    let mut city = Harness::new::<OpenData>();
    let bins = ["a/bin-1", "a/bin-2", "a/bin-3"];
    for bin in bins {
        city.register::<WasteContainer>(bin, None);
    }
    publish(&mut city, "data-bins", WasteContainer::NAME, "fillingLevel", Content::Values);
    city.run();
    city.advance(3 * HOUR);
    for (bin, is_fresh) in [(bins[0], false), (bins[1], true)] {
        city.report(bin, waste_container::FILLING_LEVEL, 0.5);
        city.run_after(OpenData::PERIOD);
        assert_eq!(city.reported("data-bins", data_set::FRESH), Some(is_fresh));
    }
}

#[test]
fn a_large_kind_is_listed_less_often_and_stays_stale_meanwhile() {
    let mut city = town_with_sensors();
    (0..11_000).for_each(|number| city.register::<PresenceSensor>(&format!("d/s-{number}"), None));
    city.advance(3 * HOUR);
    for listed in [0, 1, 0, 1] {
        city.run_after(OpenData::PERIOD);
        assert_eq!(city.service::<OpenData>().further_kinds().len(), listed);
        assert_eq!(city.metric(open_data::STALE_SETS), Some(1));
    }
}

#[test]
fn counts_are_late_and_rounded_and_end_when_the_devices_are_silent() {
    let mut city = town_with_sensors();
    city.advance(HOUR - city.now.since(city.now.floor(HOUR)));
    report_presence(&mut city, [2, 7, 13]);
    city.run();
    city.run_after(Duration::from_mins(14));
    assert_eq!(table(&city, "data-first"), None);
    city.run_after(Duration::from_mins(1));
    assert_eq!(table(&city, "data-first").unwrap().1.to_string(), r#"{"c":10}"#);
    city.run_after(3 * HOUR);
    assert_eq!(city.metric(open_data::STALE_SETS), Some(1));
}

#[test]
fn a_record_counts_on_one_day_only() {
    let mut city = Harness::new::<OpenData>();
    city.advance(25 * HOUR - city.now.since(city.now.floor(24 * HOUR)));
    publish(&mut city, "data-reports", Report::NAME, "", Content::DailyCounts);
    for (day, count, expected) in [(1, 11, r#"{"a":10}"#), (2, 4, "{}"), (3, 5, r#"{"a":5}"#)] {
        (0..count).for_each(|number| city.register::<Report>(&format!("a/report-{day}-{number}"), None));
        (0..24).for_each(|_| city.run_after(HOUR));
        assert_eq!(table(&city, "data-reports").unwrap().1.to_string(), expected);
    }
}

#[test]
fn no_counts_are_published_for_an_unconfirmed_time() {
    let mut city = town_with_sensors();
    let publishes = |city: &mut Harness| {
        report_presence(city, [SENSORS; 3]);
        (0..2).for_each(|_| city.run_after(HOUR / 3));
        table(city, "data-first").is_some()
    };
    city.jump(1_000 * HOUR);
    assert!(!publishes(&mut city));
    city.turn_back(1_000 * HOUR + HOUR / 2);
    assert!(publishes(&mut city));
}
