//! A lamp beside a traffic sensor, a presence sensor, or none.

use std::time::Duration;

use kvarter_control::kinds::luminaire::DIMMING_LEVEL;
use kvarter_control::kinds::presence_sensor::PRESENCE;
use kvarter_control::kinds::traffic_flow_sensor::INTENSITY;
use kvarter_control::kinds::{PresenceSensor, TrafficFlowSensor, Weather, weather};
use kvarter_control::test_harness::{Harness, at};
use proptest::prelude::*;

use super::*;

pub(super) fn add_lamp(town: &mut Harness, name: &str, north_m: f64) {
    town.register::<Luminaire>(name, Some(at(north_m)));
    town.set(name, luminaire::POWER_RATING, 80.0);
    town.configure(lighting::OTHER_LAMPS_MINIMUM, 30.0);
}

/// At midnight in winter.
pub(super) fn street() -> Harness {
    let mut street = Harness::new::<Lighting>();
    add_lamp(&mut street, "lamp", 0.0);
    street.register::<TrafficFlowSensor>("sensor", Some(at(50.0)));
    street
}

pub(super) fn level_after(street: &mut Harness, minutes: u64, vehicles: i64) -> Option<f64> {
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
fn a_lamp_is_dimmed_only_when_the_town_has_stated_its_minimum() {
    let mut street = Harness::new::<Lighting>();
    street.register::<Luminaire>("lamp", Some(at(0.0)));
    street.register::<TrafficFlowSensor>("sensor", Some(at(50.0)));
    assert_eq!(level_after(&mut street, 0, 0), Some(100.0));
    assert!(street.fallback().contains("`otherLampsMinimum` is missing"), "{}", street.fallback());
    street.configure(lighting::OTHER_LAMPS_MINIMUM, 45.0);
    assert_eq!(level_after(&mut street, 5, 0), Some(45.0));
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
fn a_lamp_beside_a_sensor_that_has_never_reported_follows_the_other_sensors() {
    let mut street = street();
    street.register::<TrafficFlowSensor>("sound", Some(at(2_000.0)));
    let levels = [100, 0].map(|vehicles| {
        street.advance(Duration::from_hours(1));
        street.report("sound", INTENSITY, vehicles);
        street.run();
        street.ordered("lamp", DIMMING_LEVEL)
    });
    assert_eq!(levels, [Some(100.0), Some(30.0)]);
    assert!(street.reason("lamp").ends_with("It has no working sensor nearby."));
    assert!(street.fallback().starts_with("sensor has not reported `intensity` yet"), "{}", street.fallback());
    assert_eq!(street.problem(), "");
    assert_eq!(level_after(&mut street, 5, 0), Some(30.0));
    assert_eq!(street.fallback(), "");
}

#[test]
fn a_loop_that_is_stuck_at_0_dims_no_lamp_and_does_not_enter_the_mean() {
    let mut street = street();
    street.register::<TrafficFlowSensor>("sound", Some(at(2_000.0)));
    add_lamp(&mut street, "far", 1_000.0);
    for step in 0..=36 {
        street.report("sound", INTENSITY, 100 - step % 2);
        level_after(&mut street, 5, 0);
    }
    assert_eq!(["lamp", "far"].map(|lamp| street.ordered(lamp, DIMMING_LEVEL)), [Some(100.0); 2]);
    assert!(street.fallback().starts_with("sensor is stuck at `intensity` 0"), "{}", street.fallback());
    assert_eq!(level_after(&mut street, 20, 0), Some(100.0), "also when the other sensor is silent");
    street.advance(Duration::from_hours(1));
    street.report("sound", INTENSITY, 1);
    assert_eq!(level_after(&mut street, 0, 1), Some(30.0), "until it counts again");
}

/// The levels of the lamps by the sensor, far from any, and by a quiet lane, after each of four hours in which both
/// sensors count nothing. Before that, the sensor has counted `vehicles`.
fn levels_without_counts(vehicles: i64) -> [[f64; 3]; 4] {
    let mut street = street();
    street.register::<TrafficFlowSensor>("lane", Some(at(2_000.0)));
    add_lamp(&mut street, "far", 1_000.0);
    add_lamp(&mut street, "quiet", 2_010.0);
    street.report("lane", INTENSITY, 1);
    level_after(&mut street, 0, vehicles);
    [(); 4].map(|()| {
        for _ in 0..12 {
            street.advance(Duration::from_mins(5));
            street.report("lane", INTENSITY, 0);
            level_after(&mut street, 0, 0);
        }
        ["lamp", "far", "quiet"].map(|lamp| street.ordered(lamp, DIMMING_LEVEL).unwrap())
    })
}

#[test]
fn a_sensor_that_counts_nothing_does_not_stand_in_for_a_stuck_one_and_is_distrusted_after_three_hours() {
    assert_eq!(levels_without_counts(50), [[30.0; 3], [100.0, 100.0, 30.0], [100.0, 100.0, 30.0], [100.0; 3]]);
}

#[test]
fn all_roads_of_a_quiet_district_may_be_empty_for_hours() {
    assert_eq!(levels_without_counts(1), [[30.0; 3]; 4]);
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
fn a_minimum_that_is_a_fraction_does_not_leave_the_street_dark() {
    let mut street = street();
    street.set("lamp", luminaire::MINIMUM_LEVEL, 0.4);
    assert_eq!(level_after(&mut street, 0, 0), Some(30.0));
}

#[test]
fn a_reason_names_the_sensor_and_changes_only_with_the_level() {
    let mut street = street();
    add_lamp(&mut street, "far", 1_000.0);
    level_after(&mut street, 0, 100);
    level_after(&mut street, 60, 38);
    assert_eq!(street.reason("lamp"), "Full light, since there is much traffic at sensor.");
    assert!(street.reason("far").starts_with("Full light, since there is much traffic in the district."));
    level_after(&mut street, 5, 31);
    assert!(street.decisions.derived.is_empty(), "{:?}", street.decisions.derived);
    level_after(&mut street, 60, 1);
    assert_eq!(street.reason("lamp"), "Dimmed to its minimum of 30 %, since there is little traffic at sensor.");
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
    add_lamp(&mut street, "far", 1_000.0);
    street.configure(lighting::WITHOUT_SENSOR, WithoutSensor::Timer);
    level_after(&mut street, 0, 0);
    street.run_after(Duration::from_mins(16));
    assert_eq!(["lamp", "far"].map(|lamp| street.ordered(lamp, DIMMING_LEVEL)), [Some(100.0), Some(50.0)]);
}

/// The street, and far from it a path with a lamp and a presence sensor.
fn street_and_path() -> Harness {
    let mut town = street();
    add_lamp(&mut town, "path", 1_000.0);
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
    add_lamp(&mut street, "beyond", 100.0);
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
fn traffic_that_scatters_around_the_threshold_switches_a_lamp_once() {
    let mut street = street();
    street.configure(lighting::FULL_LIGHT_FROM, 25.0);
    level_after(&mut street, 0, 40);
    assert_eq!(level_after(&mut street, 60, 3), Some(30.0));
    let counts = [6, 14, 7, 13, 12, 7, 14, 6, 12, 8, 13, 7];
    let mut levels = counts.map(|vehicles| level_after(&mut street, 5, vehicles)).to_vec();
    levels.dedup();
    assert_eq!(levels, [Some(30.0), Some(100.0)]);
}

#[test]
fn a_strong_lamp_needs_more_traffic_for_full_light_than_a_weak_one() {
    let mut street = street();
    add_lamp(&mut street, "weak", 10.0);
    street.set("weak", luminaire::POWER_RATING, 20.0);
    level_after(&mut street, 0, 100);
    assert_eq!(level_after(&mut street, 120, 20), Some(30.0));
    assert_eq!(street.ordered("weak", DIMMING_LEVEL), Some(100.0));
    assert_eq!(level_after(&mut street, 120, 61), Some(100.0));
}

#[test]
fn a_lamp_does_not_use_the_sensor_of_another_street() {
    let mut street = street();
    street.label("sensor", "street", "Ring Road");
    street.label("lamp", "street", "Mill Lane");
    level_after(&mut street, 0, 100);
    assert!(street.reason("lamp").ends_with("It has no working sensor nearby."));
}

#[test]
fn a_quiet_lane_counts_less_in_the_mean_of_the_district_than_a_main_road() {
    let mut street = street();
    street.register::<TrafficFlowSensor>("lane", Some(at(2_000.0)));
    add_lamp(&mut street, "far", 1_000.0);
    level_after(&mut street, 0, 200);
    street.advance(Duration::from_hours(2));
    street.report("lane", INTENSITY, 5);
    level_after(&mut street, 0, 2);
    assert_eq!(street.ordered("far", DIMMING_LEVEL), Some(30.0), "the plain mean is 26 % of the peak");
}

#[test]
fn a_busy_road_has_its_minimum_in_the_first_minutes_of_dusk() {
    let mut street = street();
    street.advance(Duration::from_hours(15));
    let mut levels: Vec<_> = (0..120).map(|minute| level_after(&mut street, 1, 100 - minute % 2)).collect();
    levels.dedup();
    assert_eq!(levels, [0.0, 30.0, 100.0].map(Some));
}

/// The sun's elevation when the lamp goes on, degrees. From minute `first` after 15:00, a station reports every ten
/// minutes what `lux` gives for the elevation.
fn on_at_deg(first: i64, lux: impl Fn(f64) -> f64) -> f64 {
    let mut street = street();
    street.register::<Weather>("sky", Some(at(0.0)));
    street.advance(Duration::from_hours(15));
    let mut lit_deg = Vec::new();
    for minute in 0..120 {
        let sun_deg = Sun::at(street.now.0).elevation_deg(at(0.0));
        if minute >= first && minute % 10 == 0 {
            street.report("sky", weather::ILLUMINANCE, lux(sun_deg));
        }
        let is_on = level_after(&mut street, 0, 100 - minute % 2) > Some(0.0);
        assert!(is_on || lit_deg.is_empty(), "it stays on");
        lit_deg.extend(is_on.then_some(sun_deg));
        street.advance(Duration::from_mins(1));
    }
    lit_deg[0]
}

fn clear_sky_lux(sun_deg: f64) -> f64 {
    400.0 * (0.82 * sun_deg.min(5.0)).exp()
}

#[test]
fn a_clear_sky_switches_a_lamp_on_later_but_never_off_again() {
    assert!((-2.5..-2.3).contains(&on_at_deg(0, clear_sky_lux)));
    for first in [60, 70, 80, 90] {
        assert!(on_at_deg(first, clear_sky_lux) > -2.5);
    }
}

#[test]
fn one_reading_that_is_too_bright_does_not_delay_a_lamp() {
    let with_headlights = |sun_deg| clear_sky_lux(sun_deg) * if sun_deg < -1.2 { 1.8 } else { 1.0 };
    assert!(on_at_deg(0, with_headlights) >= on_at_deg(0, clear_sky_lux));
}

#[test]
fn at_dawn_a_lamp_goes_off_soon_after_40_lux_also_under_the_clearest_sky() {
    let mut street = street();
    street.register::<Weather>("sky", Some(at(0.0)));
    street.advance(Duration::from_hours(7));
    for minute in 0..120 {
        let lux = 1.8 * clear_sky_lux(Sun::at(street.now.0).elevation_deg(at(0.0)));
        if minute % 10 == 0 {
            street.report("sky", weather::ILLUMINANCE, lux);
        }
        let is_on = level_after(&mut street, 0, 0) > Some(0.0);
        assert!(if is_on { lux < 46.0 } else { lux > 43.0 }, "{lux} lux");
        street.advance(Duration::from_mins(1));
    }
}

#[test]
fn the_sun_switches_a_lamp_on_if_the_light_sensor_is_covered_or_stuck() {
    for lux in [0.0, 5_000.0] {
        assert!((-1.7..-1.5).contains(&on_at_deg(0, |_| lux)), "{lux}");
    }
    for lux in [50.0, 100.0, 150.0] {
        assert!(on_at_deg(0, |_| lux) > -2.9, "{lux}");
    }
}

#[test]
fn the_previous_control_uses_as_much_energy_at_dusk_as_a_photocell_under_a_clear_sky() {
    for (previous, at_night) in [(PreviousControl::Full, 100.0), (PreviousControl::Timer, 50.0)] {
        let mut street = street();
        street.runs_baseline = true;
        street.configure(lighting::PREVIOUS_CONTROL, previous);
        street.configure(lighting::TIMER_FROM, 12.0);
        street.register::<Weather>("sky", Some(at(0.0)));
        street.advance(Duration::from_hours(15));
        let mut surplus_minutes = 0.0;
        for _ in 0..120 {
            street.advance(Duration::from_mins(1));
            let lux = clear_sky_lux(Sun::at(street.now.0).elevation_deg(at(0.0)));
            street.report("sky", weather::ILLUMINANCE, lux);
            let level = level_after(&mut street, 0, 0).unwrap();
            assert!(lux > 40.0 || level >= 30.0, "{level} % at {lux} lux");
            surplus_minutes += level / at_night - f64::from(u8::from(lux < 35.0));
        }
        assert!(surplus_minutes.abs() < 1.5, "{surplus_minutes} minutes");
    }
}

#[test]
fn a_trial_runs_the_previous_control_above_the_minimum_and_gains_nothing() {
    let mut street = street();
    street.runs_baseline = true;
    assert_eq!(level_after(&mut street, 0, 0), Some(100.0));
    street.configure(lighting::PREVIOUS_CONTROL, PreviousControl::Timer);
    street.configure(lighting::TIMER_LEVEL, 10.0);
    street.report("lamp", DIMMING_LEVEL, 100.0);
    assert_eq!(level_after(&mut street, 5, 100), Some(30.0));
    assert_eq!(street.reason("lamp"), "30 % light, since a trial runs the previous control in this block.");
    assert_eq!(street.metric(lighting::LIGHT_LEVEL), Some(100.0));
    assert_eq!(street.metric(lighting::ENERGY_SAVED), Some(0.0));
}

/// The levels of a lamp with this minimum and power beside one of 80 W, for counts at night after a peak of 100 vehicles.
fn night_levels(minimum: f64, watts: f64, counts: impl Iterator<Item = i64>) -> Vec<f64> {
    let mut street = street();
    add_lamp(&mut street, "next", 20.0);
    street.set("lamp", luminaire::MINIMUM_LEVEL, minimum);
    street.set("lamp", luminaire::POWER_RATING, watts);
    level_after(&mut street, 0, 100);
    counts.map(|vehicles| level_after(&mut street, 15, vehicles).unwrap()).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn a_lamp_is_at_its_minimum_or_full_light_and_more_traffic_per_watt_never_dims_it(
        minimum in 2.0..100.0f64,
        watts in 10.0..200.0f64,
        further_watts in 0.0..200.0f64,
        counts in prop::collection::vec((1..50_i64, 0..40_i64), 1..10),
    ) {
        let less = night_levels(minimum, watts + further_watts, counts.iter().map(|(vehicles, _)| *vehicles));
        let more = night_levels(minimum, watts, counts.iter().map(|(vehicles, further)| vehicles + further));
        for (less, more) in less.into_iter().zip(more) {
            prop_assert!([minimum, 100.0].contains(&less) && [minimum, 100.0].contains(&more), "{less}, {more}");
            prop_assert!(less <= more);
        }
    }
}
