//! Five heat meters that report hourly, in a district without a plant or a weather station.

use std::time::Duration;

use kvarter_control::Mode;
use kvarter_control::kinds::heat_meter::{FLOW, FORWARD_TEMPERATURE, RETURN_TEMPERATURE};
use kvarter_control::kinds::work_order::{STATUS, Status};
use kvarter_control::kinds::{HeatMeter, WorkOrder, district_heating};
use kvarter_control::test_harness::Harness;

use super::DistrictHeating;
use crate::delay::test_harness::NightlyFiles;

const METERS: [&str; 5] = ["school", "flats", "shop", "hall", "pool"];

/// Returns of the [`METERS`], °C.
const SOUND: [f64; 5] = [36.0, 35.0, 37.0, 34.0, 36.0];
const BAD_SCHOOL: [f64; 5] = [50.0, 35.0, 37.0, 34.0, 36.0];

fn town() -> Harness {
    let mut town = Harness::new::<DistrictHeating>();
    METERS.iter().for_each(|meter| town.register::<HeatMeter>(meter, None));
    town
}

/// As many meters report as there are returns.
fn play(town: &mut Harness, days: u32, forward_c: f64, returns_c: &[f64]) {
    for hour in 0..days * 24 {
        town.advance(Duration::from_hours(1));
        let noise_k = f64::from(hour % 2) / 10.0;
        for (meter, return_c) in METERS.iter().zip(returns_c) {
            town.report(meter, FORWARD_TEMPERATURE, forward_c + noise_k);
            town.report(meter, RETURN_TEMPERATURE, return_c + noise_k);
        }
        town.run();
    }
}

fn order(town: &Harness) -> Option<Status> {
    town.in_force("a/cooling-school", STATUS)
}

fn town_with_an_order() -> Harness {
    let mut town = town();
    play(&mut town, 2, 70.0, &BAD_SCHOOL);
    assert_eq!(order(&town), Some(Status::Open));
    town
}

#[test]
fn meters_alone_show_poor_cooling_and_its_repair() {
    let mut town = town_with_an_order();
    assert!(town.definition.runs_with.contains(&"heat_meter"));
    assert_eq!(town.names::<WorkOrder>(), ["a/cooling-school"]);
    assert_eq!((town.problem().as_str(), town.fallback()), ("", ""));
    play(&mut town, 3, 70.0, &SOUND);
    assert_eq!(order(&town), Some(Status::Withdrawn));
    assert_eq!(town.metric(district_heating::BAD_INSTALLATIONS), Some(0));
}

#[test]
fn an_order_stays_open_while_the_heat_is_off() {
    let mut town = town_with_an_order();
    play(&mut town, 30, 21.0, &[20.0; 5]);
    assert_eq!(order(&town), Some(Status::Open));
    assert_eq!(town.metric(district_heating::BAD_INSTALLATIONS), Some(1));
}

#[test]
fn an_order_stays_open_while_its_installation_draws_no_water() {
    let mut town = town_with_an_order();
    for _ in 0..5 * 24 {
        town.advance(Duration::from_hours(1));
        METERS.iter().for_each(|meter| town.report(meter, RETURN_TEMPERATURE, 35.0));
        town.report("school", FLOW, 0.0);
        town.run();
    }
    assert_eq!(order(&town), Some(Status::Open));
}

#[test]
fn an_order_stays_open_while_the_other_meters_are_silent() {
    let mut town = town_with_an_order();
    play(&mut town, 10, 70.0, &[45.0]);
    assert_eq!(order(&town), Some(Status::Open));
}

#[test]
fn an_order_stays_open_when_all_neighbours_get_the_same_defect() {
    let mut town = town_with_an_order();
    play(&mut town, 10, 70.0, &[50.0; 5]);
    assert_eq!(order(&town), Some(Status::Open));
}

#[test]
fn known_defects_do_not_hide_the_next_one() {
    let mut town = town_with_an_order();
    play(&mut town, 3, 70.0, &[50.0, 50.0, 37.0, 34.0, 36.0]);
    play(&mut town, 3, 70.0, &[50.0, 50.0, 50.0, 34.0, 36.0]);
    assert_eq!(town.metric(district_heating::BAD_INSTALLATIONS), Some(3));
}

#[test]
fn the_only_customer_that_heats_in_summer_gets_no_order() {
    let mut town = town();
    for hour in 0..5 * 24 {
        town.advance(Duration::from_hours(1));
        for meter in METERS {
            let (forward_c, return_c) = if meter == "pool" { (65.0, 38.0) } else { (22.0, 21.0) };
            town.report(meter, FORWARD_TEMPERATURE, forward_c + f64::from(hour % 2) / 10.0);
            town.report(meter, RETURN_TEMPERATURE, return_c + f64::from(hour % 2) / 10.0);
        }
        town.run();
    }
    assert_eq!(town.names::<WorkOrder>(), [""; 0]);
}

#[test]
fn a_temperature_may_rest_for_three_days_while_the_heat_is_off_and_for_six_hours_while_it_is_on() {
    let trusted_hours = |attribute, value_c: f64| {
        let mut town = town();
        let is_trusted = |_: &u32| {
            town.advance(Duration::from_hours(1));
            town.report("school", attribute, value_c);
            !town.is_uncertain("school", attribute)
        };
        (0..100).take_while(is_trusted).count()
    };
    assert_eq!([21.5, 70.0, 0.0].map(|value_c| trusted_hours(FORWARD_TEMPERATURE, value_c)), [72, 6, 0]);
    assert_eq!([21.5, 40.0, 0.0].map(|value_c| trusted_hours(RETURN_TEMPERATURE, value_c)), [72, 72, 0]);
}

#[test]
fn a_closed_order_stays_closed_and_the_next_defect_gets_its_own() {
    for status in [Status::Done, Status::Dismissed] {
        let mut town = town_with_an_order();
        town.set("cooling-school", STATUS, status);
        play(&mut town, 2, 70.0, &BAD_SCHOOL);
        assert_eq!(town.names::<WorkOrder>(), ["a/cooling-school"]);
        play(&mut town, 4, 70.0, &SOUND);
        play(&mut town, 4, 70.0, &BAD_SCHOOL);
        assert_eq!(town.in_force("cooling-school-again-1", STATUS), Some(Status::Open));
        town.retire("cooling-school");
        town.restart();
        play(&mut town, 4, 70.0, &SOUND);
        assert_eq!(town.in_force("cooling-school-again-1", STATUS), Some(Status::Withdrawn));
    }
}

#[test]
fn a_limit_on_work_orders_is_no_problem_while_the_service_only_advises() {
    let mut town = Harness::new::<DistrictHeating>();
    town.set_mode(&town.name(), Mode::Advise);
    (0..25).for_each(|number| town.register::<HeatMeter>(&format!("meter-{number}"), None));
    for hour in 0..48 {
        town.advance(Duration::from_hours(1));
        for number in 0..25 {
            let return_c = if number < 11 { 60.0 } else { 35.0 };
            town.report(&format!("meter-{number}"), RETURN_TEMPERATURE, return_c + f64::from(hour % 2) / 10.0);
        }
        town.run();
    }
    let limit = "only the worst 10 of 11 bad installations get a work order";
    assert_eq!((town.problem().as_str(), town.fallback()), ("", limit));
    town.set_mode(&town.name(), Mode::Automatic);
    town.run_after(Duration::from_hours(1));
    assert_eq!((town.problem().as_str(), town.fallback()), (limit, ""));
}

#[test]
fn a_dismissed_order_makes_room_for_the_next_worst_installation() {
    let mut town = Harness::new::<DistrictHeating>();
    (0..25).for_each(|number| town.register::<HeatMeter>(&format!("meter-{number}"), None));
    for hour in 0..48 {
        if hour == 47 {
            assert_eq!(town.problem(), "only the worst 10 of 11 bad installations get a work order");
            town.set("cooling-meter-0", STATUS, Status::Dismissed);
        }
        town.advance(Duration::from_hours(1));
        for number in 0..25 {
            let return_c = if number < 11 { 60.0 - f64::from(number) } else { 35.0 };
            town.report(&format!("meter-{number}"), RETURN_TEMPERATURE, return_c);
        }
        town.run();
    }
    assert_eq!(town.in_force("cooling-meter-10", STATUS), Some(Status::Open));
    assert_eq!(town.problem(), "");
}

/// The school cools poorly from day 6 to day 14. All returns change by 20 K each day, and the heat is off in the evening.
fn report_changing_days(town: &mut Harness, index: usize, hour: i64) {
    let day = hour / 24;
    let returns_c = if (6..14).contains(&day) { BAD_SCHOOL } else { SOUND };
    let weather_k = if day % 2 == 0 { 20.0 } else { 0.0 };
    let (forward_c, return_c) = if hour % 24 < 20 { (80.0, returns_c[index] + weather_k) } else { (21.0, 20.0) };
    let noise_k = (hour % 2) as f64 / 10.0;
    town.report(METERS[index], RETURN_TEMPERATURE, return_c + noise_k);
    town.report(METERS[index], FORWARD_TEMPERATURE, forward_c + noise_k);
}

#[test]
fn meters_whose_days_arrive_late_are_compared_with_the_same_hours_of_the_others() {
    let late = [[1; 5], [4; 5], [4, 1, 2, 3, 1], [1, 4, 4, 3, 2]];
    let scenes = late.into_iter().flat_map(|delays| [(delays, true), (delays, false)]);
    for (delays_days, is_live) in scenes.chain([([3, 0, 0, 0, 0], true)]) {
        let mut files = NightlyFiles::new(town(), &delays_days, is_live);
        files.play_until(14, report_changing_days);
        assert_eq!(order(&files.harness), Some(Status::Open), "{delays_days:?}, {is_live}");
        files.play_until(23, report_changing_days);
        assert_eq!(order(&files.harness), Some(Status::Withdrawn), "{delays_days:?}, {is_live}");
        assert_eq!(files.harness.names::<WorkOrder>().len(), 1, "{delays_days:?}, {is_live}");
    }
}

#[test]
fn a_late_meter_that_falls_silent_hides_no_defect_of_another() {
    let mut files = NightlyFiles::new(town(), &[1; 5], true);
    files.play_until(14, |town, index, hour| {
        if METERS[index] != "pool" || hour < 4 * 24 {
            report_changing_days(town, index, hour);
        }
    });
    files.play_until(17, |_, _, _| {});
    assert_eq!(order(&files.harness), Some(Status::Open));
}

#[test]
fn the_first_late_files_count_although_the_service_has_already_decided() {
    let mut town = town();
    let first_us = town.now.0;
    let hour = |hour: i64| kvarter_control::Time(first_us + hour * kvarter_conventions::time::HOUR_US);
    town.now = hour(74);
    town.run();
    for index in 0..METERS.len() {
        for number in 0..72 {
            town.now = hour(number);
            report_changing_days(&mut town, index, 6 * 24 + number);
        }
    }
    town.now = hour(75);
    town.run();
    assert_eq!(order(&town), Some(Status::Open));
}
