//! What lamps on an empty road save in half an hour, by meters and ratings.

use std::time::Duration;

use kvarter_control::kinds::lighting::PreviousControl;
use kvarter_control::kinds::luminaire::{ACTIVE_POWER, DIMMING_LEVEL, POWER_RATING, STATUS, Status};
use kvarter_control::kinds::{Cabinet, ElectricityPrice, TrafficFlowSensor, cabinet, electricity_price};
use kvarter_control::test_harness::{Harness, at};
use kvarter_conventions::time::MINUTE;

use super::*;
use crate::lighting::tests::{add_lamp, level_after, street};

/// The service has set 30 % for its lamp of 80 W.
fn empty_street() -> Harness {
    let mut street = street();
    level_after(&mut street, 0, 0);
    street
}

fn gain_kwh(street: &mut Harness) -> f64 {
    let before = street.gain().amount;
    level_after(street, 30, 0);
    assert_eq!(street.metric(lighting::ENERGY_SAVED), Some(street.gain().amount));
    (1_000.0 * (street.gain().amount - before)).round() / 1_000.0
}

fn meter(street: &mut Harness, level: f64, watts: f64) {
    street.report("lamp", DIMMING_LEVEL, level);
    street.report("lamp", ACTIVE_POWER, watts);
}

#[test]
fn the_gain_is_against_the_previous_control_and_has_its_price_and_co2() {
    let gains = [PreviousControl::Full, PreviousControl::Timer].map(|previous| {
        let mut street = empty_street();
        street.configure(lighting::PREVIOUS_CONTROL, previous);
        street.register::<ElectricityPrice>("market", None);
        street.report("market", electricity_price::PRICE, 200.0);
        street.report("market", electricity_price::CO2_INTENSITY, 100.0);
        street.set("lamp", POWER_RATING, 2_000.0);
        street.report("lamp", DIMMING_LEVEL, 30.0);
        (gain_kwh(&mut street), street.gain().eur, street.gain().co2_kg)
    });
    assert_eq!(gains, [(0.7, Some(0.14), Some(0.07)), (0.2, Some(0.04), Some(0.02))]);
}

#[test]
fn a_meter_takes_priority_over_the_rating_and_its_readings_survive_a_restart() {
    let mut street = empty_street();
    meter(&mut street, 100.0, 60.0);
    street.run_after(MINUTE);
    street.restart();
    meter(&mut street, 30.0, 28.0);
    assert_eq!(gain_kwh(&mut street), 0.016, "half an hour at 32 W less");
}

#[test]
fn unmetered_lamps_use_their_cabinets_meter_and_its_other_load_is_no_gain() {
    let mut street = empty_street();
    add_lamp(&mut street, "next", 20.0);
    street.register::<Cabinet>("cabinet", None);
    for (level, kw) in [(100.0, 0.62), (30.0, 0.56)] {
        street.run_after(MINUTE);
        for lamp in ["lamp", "next"] {
            street.label(lamp, "upstream", "cabinet");
            street.report(lamp, DIMMING_LEVEL, level);
        }
        street.report("cabinet", cabinet::TOTAL_ACTIVE_POWER, kw);
    }
    assert_eq!(gain_kwh(&mut street), 0.03);
}

/// Against a timer at 50 %: eight lamps of 40 W with a minimum of 20 %, and two of 160 W with 40 %. None has a rating.
fn unrated_street() -> Harness {
    let mut street = Harness::new::<Lighting>();
    street.configure(lighting::PREVIOUS_CONTROL, PreviousControl::Timer);
    street.register::<TrafficFlowSensor>("sensor", Some(at(50.0)));
    street.register::<Cabinet>("cabinet", None);
    for (lamp, minimum) in UNRATED.into_iter().zip(MINIMA) {
        street.register::<Luminaire>(lamp, Some(at(0.0)));
        street.label(lamp, "upstream", "cabinet");
        street.set(lamp, luminaire::MINIMUM_LEVEL, minimum);
    }
    street
}

const UNRATED: [&str; 10] = ["lamp", "b", "c", "d", "e", "f", "g", "h", "main-1", "main-2"];
const MINIMA: [f64; 10] = [20.0, 20.0, 20.0, 20.0, 20.0, 20.0, 20.0, 20.0, 40.0, 40.0];

/// The cabinet also feeds 100 W of other loads.
fn meter_cabinet(street: &mut Harness, levels: [f64; 10], lamps_w: f64) {
    for (lamp, level) in UNRATED.into_iter().zip(levels) {
        street.report(lamp, DIMMING_LEVEL, level);
    }
    street.report("cabinet", cabinet::TOTAL_ACTIVE_POWER, (100.0 + lamps_w) / 1_000.0);
    level_after(street, 1, 0);
}

#[test]
fn lamp_sizes_are_learnt_from_the_cabinet_although_one_lamp_reports_full_light_late() {
    let mut street = unrated_street();
    let mut nearly_full = [100.0; 10];
    nearly_full[1] = 0.0;
    meter_cabinet(&mut street, nearly_full, 640.0);
    meter_cabinet(&mut street, [0.0; 10], 0.0);
    meter_cabinet(&mut street, MINIMA, 192.0);
    street.restart();
    assert_eq!(gain_kwh(&mut street), 0.064, "half an hour at 192 W instead of 320");
}

#[test]
fn unrated_lamps_count_no_gain_and_are_named_until_the_dimming_curve_and_their_shares_are_learnt() {
    let mut without_curve = unrated_street();
    meter_cabinet(&mut without_curve, [100.0; 10], 640.0);
    meter_cabinet(&mut without_curve, MINIMA, 192.0);

    let mut without_shares = unrated_street();
    without_shares.set_mode("lighting", Mode::Advise);
    meter_cabinet(&mut without_shares, [0.0; 10], 0.0);
    meter_cabinet(&mut without_shares, [100.0; 10], 640.0);

    for mut street in [without_curve, without_shares] {
        assert_eq!([gain_kwh(&mut street), street.possible_gain().amount], [0.0, 0.0]);
        assert!(street.fallback().contains("so it counts in no energy"), "{}", street.fallback());
    }
}

#[test]
fn a_lamp_of_unknown_power_counts_nothing_and_is_named() {
    let mut street = street();
    street.register::<Luminaire>("bare", Some(at(10.0)));
    level_after(&mut street, 0, 0);
    street.report("bare", DIMMING_LEVEL, 30.0);
    assert_eq!(gain_kwh(&mut street), 0.0);
    assert!(street.fallback().starts_with("bare has neither"), "{}", street.fallback());
}

#[test]
fn a_lamp_without_a_rating_that_is_dark_at_first_sight_counts_as_unlit() {
    let unlit = [2.0, 40.0].map(|watts| {
        let mut street = empty_street();
        street.register::<Luminaire>("bare", Some(at(10.0)));
        street.report("bare", DIMMING_LEVEL, 100.0);
        street.report("bare", ACTIVE_POWER, watts);
        level_after(&mut street, 1, 0);
        street.decisions.unlit_share
    });
    assert_eq!(unlit, [Some(0.5), Some(0.0)]);
}

#[test]
fn a_meter_that_cannot_be_right_counts_in_no_energy_and_is_named() {
    let faults = [
        ("standby in milliwatts", [(0.0, 2_000.0), (30.0, 28.0)]),
        ("more power for less light", [(100.0, 60.0), (30.0, 90.0)]),
        ("far above the rating", [(100.0, 800.0), (30.0, 280.0)]),
        ("out of range", [(100.0, 60.0), (30.0, 28_000.0)]),
    ];
    for (fault, readings) in faults {
        let mut street = empty_street();
        for (level, watts) in readings {
            meter(&mut street, level, watts);
            street.run_after(MINUTE);
        }
        let used_kwh = street.metric(lighting::ENERGY_USED);
        assert_eq!(gain_kwh(&mut street), 0.0, "{fault}");
        assert_eq!(street.metric(lighting::ENERGY_USED), used_kwh, "{fault}");
        assert!(street.fallback().contains("lamp reports a power that cannot be right"), "{}", street.fallback());
    }
}

#[test]
fn a_lamp_counts_again_when_its_meter_is_repaired() {
    let mut street = empty_street();
    for watts in [2_000.0, 60.0] {
        meter(&mut street, 100.0, watts);
        street.run_after(MINUTE);
    }
    meter(&mut street, 30.0, 28.0);
    assert_eq!(gain_kwh(&mut street), 0.016);
}

#[test]
fn a_meter_far_above_the_other_lamps_does_not_change_their_light() {
    let mut street = street();
    street.register::<Luminaire>("odd", Some(at(10.0)));
    street.report("odd", DIMMING_LEVEL, 100.0);
    street.report("odd", ACTIVE_POWER, 2_000.0);
    add_lamp(&mut street, "next", 20.0);
    level_after(&mut street, 0, 100);
    assert_eq!(level_after(&mut street, 120, 10), Some(30.0));
    assert!(street.fallback().contains("odd reports a power that cannot be right"), "{}", street.fallback());
}

#[test]
fn a_lamp_that_is_broken_or_that_a_person_has_set_is_no_gain() {
    let faults: [fn(&mut Harness); 5] = [
        |street| street.report("lamp", luminaire::POWER_STATE, luminaire::PowerState::Off),
        |street| street.report("lamp", STATUS, Status::DefectiveLamp),
        |street| meter(street, 30.0, 2.0),
        |street| street.report("lamp", DIMMING_LEVEL, 0.0),
        |street| street.set("lamp", DIMMING_LEVEL, 30.0),
    ];
    for fault in faults {
        for previous in [PreviousControl::Full, PreviousControl::Timer] {
            let mut street = empty_street();
            street.configure(lighting::PREVIOUS_CONTROL, previous);
            street.report("lamp", DIMMING_LEVEL, 30.0);
            fault(&mut street);
            assert_eq!(gain_kwh(&mut street), 0.0);
        }
    }
}

#[test]
fn the_baseline_names_the_previous_control_with_its_settings() {
    let mut street = empty_street();
    let stored = |street: &Harness| format!("{:?}", street.decisions.metrics["baseline"]);
    assert!(stored(&street).contains("baseline_full"), "{}", stored(&street));
    street.configure(lighting::PREVIOUS_CONTROL, PreviousControl::Timer);
    street.configure(lighting::TIMER_FROM, 22.5);
    street.run_after(MINUTE);
    for part in ["baseline_timer", "50", "22:30", "06:00"] {
        assert!(stored(&street).contains(part), "{}", stored(&street));
    }
}

#[test]
fn a_lamp_that_stays_lit_by_day_is_no_loss() {
    let mut street = street();
    street.run_after(Duration::from_hours(11));
    street.report("lamp", DIMMING_LEVEL, 100.0);
    assert_eq!(gain_kwh(&mut street), 0.0);
    assert_eq!(street.metric(lighting::ENERGY_USED), Some(0.04));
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
    street.report("lamp", DIMMING_LEVEL, 20.0);
    level_after(&mut street, 30, 0);
    assert_eq!(street.possible_gain().amount, 0.028, "it dims itself");
}

#[test]
fn a_lamp_that_stays_off_after_dusk_counts_no_saving() {
    let mut street = street();
    assert_eq!(level_after(&mut street, 15 * 60, 0), Some(0.0));
    street.report("lamp", DIMMING_LEVEL, 0.0);
    for _ in 0..4 {
        assert_eq!(gain_kwh(&mut street), 0.0);
    }
    assert_eq!(street.decisions.unlit_share, Some(0.0), "it may have gone on since its report");
    street.report("lamp", DIMMING_LEVEL, 0.0);
    street.run_after(MINUTE);
    assert_eq!(street.decisions.unlit_share, Some(1.0));
}

#[test]
fn a_silent_lamp_stops_saving_and_is_named() {
    let mut street = empty_street();
    street.report("lamp", DIMMING_LEVEL, 30.0);
    assert_eq!([(); 5].map(|()| gain_kwh(&mut street)), [0.028, 0.028, 0.028, 0.028, 0.0]);
    assert!(street.fallback().contains("lamp has not reported for two hours"), "{}", street.fallback());
    assert_eq!(street.decisions.unlit_share, Some(0.0), "it has had no change to report");
}

#[test]
fn a_silent_lamp_that_ignores_its_order_counts_as_unlit() {
    let mut street = empty_street();
    street.report("lamp", DIMMING_LEVEL, 40.0);
    assert_eq!([(); 5].map(|()| gain_kwh(&mut street)), [0.0; 5]);
    assert_eq!(street.decisions.unlit_share, Some(1.0));
}

#[test]
fn lamps_save_nothing_while_their_cabinet_shows_that_they_are_dark() {
    let mut street = unrated_street();
    meter_cabinet(&mut street, [100.0; 10], 640.0);
    meter_cabinet(&mut street, [0.0; 10], 0.0);
    let gains = [192.0, 0.0, 192.0].map(|lamps_w| {
        meter_cabinet(&mut street, MINIMA, lamps_w);
        gain_kwh(&mut street)
    });
    assert_eq!(gains, [0.064, 0.0, 0.064]);
}

#[test]
fn an_outage_at_full_light_is_not_learnt_as_the_power_of_the_lamps() {
    let mut street = unrated_street();
    for (level, lamps_w) in [(100.0, 640.0), (0.0, 0.0), (100.0, 1.0)] {
        meter_cabinet(&mut street, [level; 10], lamps_w);
    }
    meter_cabinet(&mut street, MINIMA, 192.0);
    assert_eq!(gain_kwh(&mut street), 0.064);
}

#[test]
fn the_gain_has_the_price_that_the_district_has_chosen() {
    use kvarter_control::kinds::{District, district};

    let mut street = empty_street();
    street.forecast.fixed_price = Some(10.0);
    street.register::<District>("district", None);
    for (name, price) in [("first", 100.0), ("second", 200.0)] {
        street.register::<ElectricityPrice>(name, None);
        street.report(name, electricity_price::PRICE, price);
    }
    assert_eq!(paid_eur_mwh(&mut street), 10.0);
    assert!(street.fallback().contains("`kvarter twin set a/district electricityPrice=NAME`"), "{}", street.fallback());
    assert_eq!(street.problem(), "", "the district has the alarm, and not each service");
    street.set("district", district::ELECTRICITY_PRICE, "second");
    assert_eq!(paid_eur_mwh(&mut street), 200.0);
    assert!(!street.fallback().contains("electricityPrice"), "{}", street.fallback());
    street.retire("second");
    assert_eq!(paid_eur_mwh(&mut street), 10.0);
    assert!(street.fallback().contains("is not registered"), "{}", street.fallback());
}

#[test]
fn the_tariffs_of_the_town_are_not_added_to_a_price_that_includes_tariffs() {
    let mut street = empty_street();
    street.forecast.tariffs = kvarter_control::Tariffs::decode("[0,50]");
    street.register::<ElectricityPrice>("market", None);
    street.report("market", electricity_price::PRICE, 200.0);
    assert_eq!(paid_eur_mwh(&mut street), 250.0);
    street.report("market", electricity_price::QUARTER_PRICES, "[0,200,50]");
    assert_eq!(paid_eur_mwh(&mut street), 200.0);
    street.set("market", electricity_price::INCLUDES_TARIFFS, false);
    assert_eq!(paid_eur_mwh(&mut street), 250.0);
}

/// The price at which the next gain is counted, rounded to ten euros.
fn paid_eur_mwh(street: &mut Harness) -> f64 {
    street.set("lamp", POWER_RATING, 2_000.0);
    street.report("lamp", DIMMING_LEVEL, 30.0);
    let before_eur = street.gain().eur.unwrap_or_default();
    let saved_kwh = gain_kwh(street);
    (100.0 * (street.gain().eur.unwrap() - before_eur) / saved_kwh).round() * 10.0
}
