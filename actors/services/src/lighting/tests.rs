//! A lamp beside a traffic sensor, a presence sensor, or none.

use std::time::Duration;

use kvarter_control::kinds::luminaire::DIMMING_LEVEL;
use kvarter_control::kinds::presence_sensor::PRESENCE;
use kvarter_control::kinds::traffic_flow_sensor::INTENSITY;
use kvarter_control::kinds::{ElectricityPrice, PresenceSensor, TrafficFlowSensor, electricity_price};
use kvarter_control::test_harness::{Harness, at};
use proptest::prelude::*;

use super::*;

/// At midnight in winter.
fn street() -> Harness {
    let mut street = Harness::new::<Lighting>();
    street.register::<Luminaire>("lamp", Some(at(0.0)));
    street.register::<TrafficFlowSensor>("sensor", Some(at(50.0)));
    street
}

fn level_after(street: &mut Harness, minutes: u64, vehicles: i64) -> Option<f64> {
    street.advance(Duration::from_mins(minutes));
    street.report("sensor", INTENSITY, vehicles);
    street.run();
    street.ordered("lamp", DIMMING_LEVEL)
}

#[test]
fn a_lamp_follows_the_traffic_beside_it_and_is_off_by_day() {
    let mut street = street();
    assert_eq!(level_after(&mut street, 0, 100), Some(100.0));
    assert_eq!(level_after(&mut street, 60, 0), Some(30.0));
    assert_eq!(level_after(&mut street, 11 * 60, 100), Some(0.0));
}

#[test]
fn a_silent_sensor_is_named_and_its_lamp_gets_full_light() {
    let mut street = street();
    assert_eq!(level_after(&mut street, 0, 0), Some(30.0));
    street.run_after(Duration::from_mins(16));
    assert_eq!(street.ordered("lamp", DIMMING_LEVEL), Some(100.0));
    assert_eq!(street.fallback(), "sensor: `intensity` is older than 15 min");
}

#[test]
fn a_lamp_beside_a_sensor_that_has_never_reported_is_not_dimmed_until_it_does() {
    let mut street = street();
    street.register::<TrafficFlowSensor>("sound", Some(at(2_000.0)));
    street.register::<Luminaire>("far", Some(at(1_000.0)));
    street.report("sound", INTENSITY, 0);
    street.run();
    assert_eq!(["lamp", "far"].map(|lamp| street.ordered(lamp, DIMMING_LEVEL)), [Some(100.0), Some(30.0)]);
    assert_eq!(street.fallback(), "sensor has not reported `intensity` yet, so its lamps are not dimmed");
    assert_eq!(street.problem(), "");
    assert_eq!(level_after(&mut street, 5, 0), Some(30.0));
    assert_eq!(street.fallback(), "");
}

#[test]
fn a_loop_that_is_stuck_at_0_dims_no_lamp_and_does_not_enter_the_mean() {
    let mut street = street();
    street.register::<TrafficFlowSensor>("sound", Some(at(2_000.0)));
    street.register::<Luminaire>("far", Some(at(1_000.0)));
    for step in 0..=36 {
        street.report("sound", INTENSITY, 100 - step % 2);
        level_after(&mut street, 5, 0);
    }
    assert_eq!(["lamp", "far"].map(|lamp| street.ordered(lamp, DIMMING_LEVEL)), [Some(100.0); 2]);
    assert_eq!(street.fallback(), "sensor is stuck at `intensity` 0, so its lamps are not dimmed");
    street.report("sound", INTENSITY, 0);
    assert_eq!(level_after(&mut street, 10, 0), Some(100.0), "also when the other road is quiet");
    assert_eq!(level_after(&mut street, 5, 1), Some(40.0), "until it counts again");
}

#[test]
fn a_road_whose_traffic_fades_may_be_empty_all_night() {
    let mut street = street();
    for vehicles in [20, 14, 9, 5, 3, 1, 2, 1].into_iter().chain([0; 72]) {
        level_after(&mut street, 5, vehicles);
    }
    assert_eq!(street.ordered("lamp", DIMMING_LEVEL), Some(30.0));
    assert_eq!(street.fallback(), "");
}

#[test]
fn a_lamp_that_does_not_follow_is_released_and_named() {
    let mut street = street();
    for _ in 0..6 {
        street.report("lamp", DIMMING_LEVEL, 10.0);
        level_after(&mut street, 15, 0);
    }
    street.report("lamp", DIMMING_LEVEL, 10.0);
    assert_eq!(level_after(&mut street, 1, 0), None);
    assert!(street.problem().starts_with("lamp: does not follow the desired `dimmingLevel`"));
}

#[test]
fn the_minimum_that_an_operator_has_set_holds_without_an_echo_from_the_lamp() {
    let mut street = street();
    street.set("lamp", luminaire::MINIMUM_LEVEL, 80.0);
    assert_eq!(level_after(&mut street, 0, 0), Some(80.0));
}

#[test]
fn what_is_saved_is_against_full_light_from_dusk_to_dawn() {
    let mut street = street();
    street.set("lamp", luminaire::POWER_RATING, 100.0);
    street.report("lamp", DIMMING_LEVEL, 50.0);
    street.run();
    street.run_after(Duration::from_mins(30));
    assert_eq!(street.metric(lighting::ENERGY_SAVED), Some(0.025), "half an hour at half of 100 W");
}

#[test]
fn the_gain_is_against_the_previous_control_and_has_its_price_and_co2() {
    let gains = [PreviousControl::Full, PreviousControl::Timer].map(|previous| {
        let mut street = street();
        street.configure(lighting::PREVIOUS_CONTROL, previous);
        street.register::<ElectricityPrice>("market", None);
        street.report("market", electricity_price::PRICE, 200.0);
        street.report("market", electricity_price::CO2_INTENSITY, 100.0);
        street.set("lamp", luminaire::POWER_RATING, 2_000.0);
        street.report("lamp", DIMMING_LEVEL, 60.0);
        street.run();
        street.run_after(Duration::from_mins(30));
        assert_eq!(street.metric(lighting::ENERGY_SAVED), Some(0.4));
        (street.gain().amount, street.gain().eur, street.gain().co2_kg)
    });
    assert_eq!(gains, [(0.4, Some(0.08), Some(0.04)), (-0.1, Some(-0.02), Some(-0.01))]);
}

#[test]
fn a_lamp_that_a_person_dims_or_that_stays_dark_is_no_gain() {
    let mut street = street();
    street.register::<Luminaire>("dark", Some(at(10.0)));
    street.report("dark", DIMMING_LEVEL, 0.0);
    street.set("lamp", DIMMING_LEVEL, 10.0);
    street.report("lamp", DIMMING_LEVEL, 10.0);
    street.run();
    street.run_after(Duration::from_mins(30));
    assert_eq!(street.gain().amount, 0.0);
    assert!(street.metric(lighting::ENERGY_SAVED) > Some(0.0));
}

#[test]
fn a_lamp_that_stays_lit_by_day_is_no_loss() {
    let mut street = street();
    street.run_after(Duration::from_hours(11));
    street.report("lamp", DIMMING_LEVEL, 100.0);
    street.run_after(Duration::from_mins(30));
    assert_eq!(street.ordered("lamp", DIMMING_LEVEL), Some(0.0));
    assert_eq!(street.gain().amount, 0.0);
}

#[test]
fn advice_counts_what_its_levels_would_have_gained() {
    let mut street = street();
    street.set_mode("lighting", Mode::Advise);
    street.report("lamp", DIMMING_LEVEL, 100.0);
    level_after(&mut street, 0, 0);
    assert_eq!(level_after(&mut street, 30, 0), None);
    assert_eq!([street.gain().amount, street.possible_gain().amount], [0.0, 0.028], "70 % of 80 W");
    assert!(street.reason("lamp").starts_with("Advice only: Dimmed to its minimum of 30 %"));
}

#[test]
fn a_reason_names_the_sensor_and_changes_only_with_the_level() {
    let mut street = street();
    street.register::<Luminaire>("far", Some(at(1_000.0)));
    level_after(&mut street, 0, 100);
    level_after(&mut street, 60, 38);
    assert_eq!(street.reason("lamp"), "60 % light, since the traffic at sensor is 22 to 43 % of its peak.");
    assert!(street.reason("far").starts_with("60 % light, since the traffic in the district is 22 to 43 % of its"));
    level_after(&mut street, 5, 31);
    assert!(street.decisions.derived.is_empty(), "{:?}", street.decisions.derived);
    level_after(&mut street, 60, 1);
    assert_eq!(street.reason("lamp"), "Dimmed to its minimum of 30 %, since there is almost no traffic at sensor.");
    street.run_after(Duration::from_mins(16));
    assert_eq!(street.reason("lamp"), "Full light, since its sensor sensor is silent or stuck.");
    assert!(street.reason("far").ends_with("the traffic in the district is unknown."));
}

#[test]
fn a_lamp_in_an_underpass_is_lit_by_day_which_is_no_loss() {
    let mut street = street();
    street.set("lamp", luminaire::DAYTIME_LEVEL, 80.0);
    assert_eq!(level_after(&mut street, 0, 0), Some(30.0));
    street.report("lamp", DIMMING_LEVEL, 80.0);
    assert_eq!(level_after(&mut street, 12 * 60, 0), Some(80.0));
    assert_eq!(street.reason("lamp"), "80 % light, since it is also lit by day.");
    street.run_after(Duration::from_mins(30));
    assert_eq!(street.gain().amount, 0.0);
}

#[test]
fn lamps_without_any_sensor_follow_the_timer_down_to_their_minimum() {
    let mut street = street();
    street.retire("sensor");
    street.run();
    assert!(street.fallback().ends_with("and `withoutSensor` is not `timer`"), "{}", street.fallback());
    street.configure(lighting::WITHOUT_SENSOR, WithoutSensor::Timer);
    street.configure(lighting::TIMER_LEVEL, 10.0);
    street.configure(lighting::TIMER_UNTIL, 5.5);
    let levels = [329, 1, 989, 1].map(|minutes| {
        street.run_after(Duration::from_mins(minutes));
        street.ordered("lamp", DIMMING_LEVEL).unwrap()
    });
    assert_eq!(levels, [30.0, 100.0, 100.0, 30.0], "at 5:29, 5:30, 21:59 and 22:00");
    assert_eq!(street.reason("lamp"), "The timer dims it to 30 % until 05:30 on 6 January. It has no sensor nearby.");
    assert_eq!(street.fallback(), "");
    // The evening before summer time begins.
    street.run_after(Duration::from_hours(82 * 24));
    assert_eq!(street.reason("lamp"), "The timer dims it to 30 % until 05:30 on 29 March. It has no sensor nearby.");
}

#[test]
fn the_timer_does_not_stand_in_for_a_sensor_that_has_failed() {
    let mut street = street();
    street.register::<Luminaire>("far", Some(at(1_000.0)));
    street.configure(lighting::WITHOUT_SENSOR, WithoutSensor::Timer);
    level_after(&mut street, 0, 0);
    street.run_after(Duration::from_mins(16));
    assert_eq!(["lamp", "far"].map(|lamp| street.ordered(lamp, DIMMING_LEVEL)), [Some(100.0), Some(50.0)]);
}

/// The street, and far from it a path with a lamp and a presence sensor.
fn street_and_path() -> Harness {
    let mut town = street();
    town.register::<Luminaire>("path", Some(at(1_000.0)));
    town.register::<PresenceSensor>("radar", Some(at(1_050.0)));
    town
}

fn path_level_after(town: &mut Harness, minutes: u64, is_present: bool) -> f64 {
    town.advance(Duration::from_mins(minutes));
    town.report("radar", PRESENCE, is_present);
    town.run();
    town.ordered("path", DIMMING_LEVEL).unwrap()
}

#[test]
fn a_cyclist_between_two_decisions_gets_full_light_for_the_hold_time() {
    let mut town = street_and_path();
    path_level_after(&mut town, 0, false);
    town.report("sensor", INTENSITY, 100);
    assert_eq!(path_level_after(&mut town, 5, false), 30.0, "whatever the traffic elsewhere");
    assert_eq!(town.reason("path"), "Dimmed to its minimum of 30 %, since radar has detected nobody for 5 minutes.");
    town.report("radar", PRESENCE, true);
    town.report("radar", PRESENCE, false);
    assert_eq!(path_level_after(&mut town, 1, false), 100.0);
    assert_eq!(town.reason("path"), "Full light, since radar has detected somebody in the last 5 minutes.");
    assert_eq!([3, 1].map(|minutes| path_level_after(&mut town, minutes, false)), [100.0, 30.0]);
}

#[test]
fn a_person_lights_an_empty_road_but_only_within_the_range() {
    let mut street = street();
    street.register::<Luminaire>("beyond", Some(at(100.0)));
    street.register::<PresenceSensor>("radar", Some(at(30.0)));
    street.report("radar", PRESENCE, true);
    assert_eq!(level_after(&mut street, 0, 0), Some(100.0));
    assert_eq!(street.ordered("beyond", DIMMING_LEVEL), Some(30.0));
}

#[test]
fn a_presence_sensor_that_sees_nobody_for_a_day_dims_no_lamp_until_it_detects_again() {
    let mut town = street_and_path();
    path_level_after(&mut town, 0, false);
    assert_eq!([23 * 60, 60].map(|minutes| path_level_after(&mut town, minutes, false)), [30.0, 100.0]);
    assert!(town.fallback().contains("radar has had the same `presence` for a day"), "{}", town.fallback());
    path_level_after(&mut town, 1, true);
    path_level_after(&mut town, 1, false);
    assert_eq!(path_level_after(&mut town, 5, false), 30.0);
}

#[test]
fn a_small_fall_is_not_followed() {
    // 30 + 70 * 0.27 = 48.9 requires 50; from 60 a decrease is clear at 46.
    assert_eq!(dark_level(30.0, 0.27, Some(60.0)), 60.0);
    assert_eq!(dark_level(30.0, 0.22, Some(60.0)), 50.0);
    assert_eq!(dark_level(30.0, 0.27, Some(40.0)), 50.0);
}

proptest! {
    #[test]
    fn a_level_in_the_dark_is_safe_and_more_traffic_never_means_less_light(
        minimum in 0.0..100.0f64, one in 0.0..1.0f64, other in 0.0..1.0f64, current in prop::option::of(0.0..100.0f64),
    ) {
        let (less, more) = (one.min(other), one.max(other));
        prop_assert!(dark_level(minimum, less, None) <= dark_level(minimum, more, None));
        let level = dark_level(minimum, less, current);
        prop_assert!((minimum..=100.0).contains(&level), "{level}");
    }
}
