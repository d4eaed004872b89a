//! Lamps that a photocell switches.

use std::time::Duration;

use kvarter_control::Mode;
use kvarter_control::kinds::luminaire::{ACTIVE_POWER, DAYTIME_LEVEL, DIMMING_LEVEL};
use kvarter_control::test_harness::{Harness, at};
use kvarter_conventions::time::MINUTE;

use super::*;
use crate::lighting::tests::{add_lamp, level_after, street};

const WAITING: &str = "Off until its photocell finds it dark.";

/// At 15:00 in winter.
fn afternoon() -> Harness {
    let mut street = street();
    street.configure(lighting::SWITCHING, Switching::Photocell);
    street.advance(Duration::from_hours(15));
    street
}

fn sun_deg(street: &Harness) -> f64 {
    Sun::at(street.now.0).elevation_deg(at(0.0))
}

/// The different levels that are set in two hours on a busy road.
fn levels_at_dusk(mut street: Harness) -> Vec<f64> {
    let mut levels: Vec<_> = (0..120).filter_map(|minute| level_after(&mut street, 1, 100 - minute % 2)).collect();
    levels.dedup();
    levels
}

#[test]
fn a_lamp_with_a_photocell_gets_its_level_for_the_night_at_once_also_in_a_trial() {
    for runs_baseline in [false, true] {
        let mut street = afternoon();
        street.runs_baseline = runs_baseline;
        assert_eq!(levels_at_dusk(street), [0.0, 100.0]);
    }
}

#[test]
fn the_service_still_switches_a_lamp_that_is_lit_by_day() {
    let mut street = afternoon();
    street.set("lamp", DAYTIME_LEVEL, 10.0);
    assert_eq!(levels_at_dusk(street), [10.0, 30.0, 100.0]);
}

#[test]
fn a_lamp_that_waits_for_its_photocell_in_june_gains_nothing_and_is_not_released() {
    let mut street = afternoon();
    street.set_mode("lighting", Mode::Automatic);
    street.advance(Duration::from_hours(167 * 24 + 5));
    let mut waited_minutes = 0;
    while sun_deg(&street) > -3.5 {
        street.report("lamp", DIMMING_LEVEL, 0.0);
        waited_minutes += i32::from(level_after(&mut street, 1, 0) > Some(0.0));
    }
    assert!((20..30).contains(&waited_minutes), "{waited_minutes} minutes");
    assert_eq!(street.ordered("lamp", DIMMING_LEVEL), Some(30.0));
    assert_eq!(street.reason("lamp"), WAITING);
    assert_eq!((street.gain().amount, street.metric(lighting::LIGHT_LEVEL)), (0.0, None));
    street.report("lamp", DIMMING_LEVEL, 30.0);
    level_after(&mut street, 1, 0);
    assert!(street.gain().amount > 0.0);
}

#[test]
fn a_lamp_that_its_photocell_keeps_off_for_a_whole_northern_night_is_not_released() {
    // At 64° north, the sun is at most 3° below the horizon in the middle of June.
    let mut street = Harness::new::<Lighting>();
    add_lamp(&mut street, "lamp", 880_000.0);
    street.configure(lighting::SWITCHING, Switching::Photocell);
    street.set_mode("lighting", Mode::Automatic);
    street.advance(Duration::from_hours(156 * 24 + 20));
    let mut waited_minutes = 0;
    for _ in 0..8 * 60 {
        street.report("lamp", DIMMING_LEVEL, 0.0);
        street.run_after(MINUTE);
        assert!(street.ordered("lamp", DIMMING_LEVEL).is_some(), "released after {waited_minutes} minutes");
        waited_minutes += i32::from(street.reason("lamp") == WAITING);
    }
    assert!(waited_minutes > 90, "{waited_minutes} minutes");
}

#[test]
fn a_lamp_may_report_its_switch_late_but_is_released_if_it_stays_off_at_night() {
    let mut street = afternoon();
    street.set_mode("lighting", Mode::Automatic);
    while sun_deg(&street) > -3.0 {
        street.advance(MINUTE);
    }
    street.report("lamp", DIMMING_LEVEL, 0.0);
    level_after(&mut street, 60, 0);
    assert!(sun_deg(&street) < CIVIL_DEG.start);
    assert_eq!(street.reason("lamp"), WAITING);
    let levels = [0, 1, 2, 3, 4, 5].map(|vehicles| {
        street.report("lamp", DIMMING_LEVEL, 0.0);
        level_after(&mut street, 30, vehicles)
    });
    assert!(levels[0].is_some() && levels[5].is_none(), "{levels:?}");
}

#[test]
fn a_meter_that_shows_the_switch_before_the_level_does_is_not_taken_as_wrong() {
    let mut street = afternoon();
    street.report("lamp", DIMMING_LEVEL, 0.0);
    while sun_deg(&street) > -3.0 {
        street.advance(MINUTE);
    }
    street.report("lamp", ACTIVE_POWER, 80.0);
    level_after(&mut street, 1, 0);
    street.advance(Duration::from_hours(1));
    street.report("lamp", DIMMING_LEVEL, 30.0);
    street.report("lamp", ACTIVE_POWER, 25.0);
    level_after(&mut street, 1, 0);
    assert_eq!(street.fallback(), "");
}
