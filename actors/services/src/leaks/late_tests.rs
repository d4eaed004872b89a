//! Zone meters whose readings arrive in nightly files, beside one that reports each hour.

use std::ops::Range;

use kvarter_control::kinds::water_gauge::INFLOW;
use kvarter_control::kinds::work_order::{DESCRIPTION, STATUS, Status, WATER_LOSS};
use kvarter_control::kinds::{WaterGauge, WorkOrder, leaks};
use kvarter_control::test_harness::Harness;
use kvarter_conventions::time::DAY_H;

use super::Leaks;
use crate::delay::test_harness::NightlyFiles;

const METERS: [&str; 2] = ["live", "late"];

fn town(delay_days: i64) -> NightlyFiles {
    let mut harness = Harness::new::<Leaks>();
    METERS.iter().for_each(|meter| harness.register::<WaterGauge>(meter, None));
    NightlyFiles::new(harness, &[0, delay_days], true)
}

/// Both zones have the same use and the same leak.
fn play_until(town: &mut NightlyFiles, end_day: i64, leak_m3_h: f64, leak_days: &Range<i64>) {
    town.play_until(end_day, |harness, index, hour| {
        let use_m3_h = if hour % DAY_H < 6 { 20.0 } else { 50.0 };
        let noise_m3_h = 0.3 * (hour as f64).powi(2).sin();
        let lost_m3_h = if leak_days.contains(&(hour / DAY_H)) { leak_m3_h } else { 0.0 };
        harness.report(METERS[index], INFLOW, use_m3_h + noise_m3_h + lost_m3_h);
    });
}

fn orders(town: &NightlyFiles, meter: &str) -> Vec<String> {
    town.harness.names::<WorkOrder>().into_iter().filter(|order| order.ends_with(meter)).collect()
}

fn statuses(town: &NightlyFiles, meter: &str) -> Vec<Status> {
    orders(town, meter).iter().map(|order| town.harness.in_force(order, STATUS).unwrap()).collect()
}

#[test]
fn a_late_meter_shows_a_burst_with_its_file_and_delays_no_other_zone() {
    for delay_days in 1..=4 {
        let mut town = town(delay_days);
        play_until(&mut town, 15, 20.0, &(14..24));
        assert_eq!(statuses(&town, "live"), [Status::Open]);
        assert_eq!(statuses(&town, "late"), []);
        play_until(&mut town, 15 + delay_days, 20.0, &(14..24));
        let task = town.harness.in_force(&orders(&town, "late")[0], DESCRIPTION).unwrap();
        assert!(task.contains("flowing through late since 2026-01-18T23:00:00Z"), "{task}");
        play_until(&mut town, 24 + delay_days, 20.0, &(14..24));
        assert_eq!(statuses(&town, "late"), [Status::Open]);
        play_until(&mut town, 27 + delay_days, 20.0, &(14..24));
        assert_eq!(statuses(&town, "late"), [Status::Withdrawn]);
    }
}

#[test]
fn a_late_meter_shows_a_small_steady_leak_in_the_same_hour_as_a_live_one() {
    for delay_days in [1, 4] {
        let mut town = town(delay_days);
        play_until(&mut town, 56, 1.5, &(50..99));
        assert_eq!(town.harness.metric(leaks::DAYS_TO_LEARN), Some(0));
        let expected: Vec<String> = orders(&town, "live").iter().map(|order| order.replace("live", "late")).collect();
        assert_eq!(orders(&town, "late"), expected);
        assert_eq!(statuses(&town, "late").last(), Some(&Status::Open));
    }
}

#[test]
fn the_loss_of_a_small_leak_ends_with_the_first_night_after_its_repair() {
    let mut town = town(1);
    play_until(&mut town, 56, 1.5, &(50..56));
    let order = orders(&town, "live").pop().unwrap();
    assert!(town.harness.in_force(&order, WATER_LOSS).unwrap() > 1.0);
    play_until(&mut town, 57, 1.5, &(50..56));
    let loss_m3_h = town.harness.in_force(&order, WATER_LOSS).unwrap();
    assert!(loss_m3_h < 0.5, "{loss_m3_h} m³/h");
}

#[test]
fn late_readings_from_before_a_repair_cause_no_second_order() {
    let mut town = town(4);
    play_until(&mut town, 20, 20.0, &(14..20));
    let order = orders(&town, "late").remove(0);
    town.harness.set(&order, STATUS, Status::Done);
    play_until(&mut town, 36, 20.0, &(14..20));
    assert_eq!(statuses(&town, "late"), [Status::Done]);
}
