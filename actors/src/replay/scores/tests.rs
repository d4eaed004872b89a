//! Replays of a car park and a bin, whose naive errors are known.

use std::time::Duration;

use kvarter_conventions::time::as_f64::HOUR_S;

use super::*;
use crate::Catalog;
use crate::replay::{Replay, ReplayTown};
use crate::twins::request::samples;

/// Plays the hourly readings of one device, and returns the score of each horizon by its minutes.
fn scores(kind: &str, readings: &[(u32, &str, ValueRef<'_>)]) -> BTreeMap<u32, ForecastScore> {
    let hour = |count: u32| Time(samples::NOW_US).plus_seconds(f64::from(count) * HOUR_S);
    let names = [kinds::ParkingGuidance::NAME, kinds::BinForecast::NAME];
    let services = kvarter_services::all().into_iter().filter(|service| names.contains(&service.kind)).collect();
    let devices = vec![samples::device("a/one", kind)];
    let town = ReplayTown { catalog: Catalog::built_in(), services, time_zone: TimeZone::UTC, devices };
    let mut replay = Replay::new(town, hour(0), Duration::from_mins(15)).unwrap();
    for (count, attribute, value) in readings {
        let (device, attribute) = replay.find("a/one", attribute).unwrap();
        replay.report(device, attribute, hour(*count), *value).unwrap();
    }
    let mut totals: BTreeMap<u32, ForecastScore> = BTreeMap::new();
    for (part, score) in replay.finish().unwrap().0.scores {
        *totals.entry(part.forecast.minutes_ahead).or_default() += score;
    }
    totals
}

#[test]
fn a_car_park_is_scored_between_its_readings_but_not_across_the_night() {
    // It gains 40 cars an hour, and reports nine times a day.
    let mut readings = vec![(0, "totalSpotNumber", ValueRef::Integer(500))];
    for hour in (0..28 * 24_u32).filter(|hour| hour % 24 < 9) {
        readings.push((hour, "occupiedSpotNumber", ValueRef::Integer(i64::from(100 + hour % 24 * 40))));
    }
    let scores = scores("garage", &readings);
    for (minutes, change) in [(15, 10.0), (30, 20.0), (60, 40.0)] {
        let score = scores[&minutes];
        assert_eq!(score.cases + score.unanswered, 28 * 8);
        let [_, plain, naive] = score.means().unwrap();
        assert!((naive.absolute - change).abs() < 0.01 && (naive.bias - change).abs() < 0.01, "{naive:?}");
        assert!(plain.absolute < change / 4.0, "{plain:?}");
    }
}

#[test]
fn a_bin_is_scored_on_the_days_without_an_emptying() {
    let level = |day: u32| (day * 24, "fillingLevel", ValueRef::Number(f64::from(day % 5) * 0.2));
    let readings: Vec<_> = (0..50).map(level).collect();
    let score = scores("waste_container", &readings)[&(24 * 60)];
    assert_eq!(score.cases + score.unanswered, 40);
    let [service, plain, naive] = score.means().unwrap();
    assert!((naive.bias + 20.0).abs() < 0.01, "{naive:?}");
    assert!(plain.absolute < 0.6, "only its first case is wrong: {plain:?}");
    assert!(service.absolute < 5.0, "{service:?}");
}
