//! A street with chargers of 11 kW on a connection of 100 kW.

use std::time::Duration;

use kvarter_control::kinds::electricity_price::PRICE;
use kvarter_control::kinds::ev_charger::{
    ChargingState, DEPARTURE_TIME, ENERGY_NEEDED, LIMIT_EXPIRES, POWER_MIN, POWER_RATING,
};
use kvarter_control::kinds::{ElectricityPrice, Solar, solar};
use kvarter_control::test_harness::{Harness, at};
use kvarter_conventions::time::{HOUR, MINUTE};

use super::*;

/// This many chargers, and their names.
pub(super) fn street(chargers: usize) -> (Harness, Vec<String>) {
    let mut street = Harness::new::<Charging>();
    street.configure(charging::CONNECTION_LIMIT, 100.0);
    street.register::<ElectricityPrice>("market", None);
    let names: Vec<String> = (0..chargers).map(|number| format!("charger-{number}")).collect();
    names.iter().for_each(|name| street.register::<EvCharger>(name, None));
    (street, names)
}

pub(super) fn plug(street: &mut Harness, name: &str, needed_kwh: f64, stays_h: i64) {
    street.report(name, DEPARTURE_TIME, street.now.0 / 1_000_000 + stays_h * 3_600);
    street.report(name, POWER_RATING, 11_000.0);
    street.report(name, ENERGY_NEEDED, needed_kwh);
    street.report(name, CHARGING_STATE, ChargingState::Evconnected);
}

/// Chargers with cars that cannot wait, after the first decision.
pub(super) fn busy_street(chargers: usize) -> (Harness, Vec<String>) {
    let (mut street, names) = street(chargers);
    names.iter().for_each(|name| plug(&mut street, name, 20.0, 4));
    street.report("market", PRICE, 50.0);
    street.run_after(MINUTE);
    (street, names)
}

/// The chargers confirm their limits and draw as much, up to `car_w`.
pub(super) fn obey(street: &mut Harness, names: &[String], car_w: f64) {
    for name in names {
        let limit_w = street.in_force(name, CHARGING_LIMIT).unwrap();
        street.report(name, CHARGING_LIMIT, limit_w);
        street.report(name, POWER_ACTIVE_IMPORT, limit_w.min(car_w));
    }
}

pub(super) fn limits_w(street: &Harness, names: &[String]) -> Vec<f64> {
    names.iter().map(|name| street.in_force(name, CHARGING_LIMIT).unwrap()).collect()
}

pub(super) fn total_w(street: &Harness, names: &[String]) -> f64 {
    limits_w(street, names).iter().sum()
}

#[test]
fn the_demand_is_limited_by_the_connection_but_not_by_the_budget() {
    for (chargers, demand_kw) in [(4, 44.0), (12, 100.0)] {
        let (mut street, _) = busy_street(chargers);
        street.configure(charging::BUDGET, 10.0);
        street.run_after(MINUTE);
        assert_eq!(street.metric(charging::DEMAND), Some(demand_kw), "{chargers} cars");
    }
}

/// For two weeks until midnight, energy is cheap from two to five at night.
fn learn_cheap_nights(street: &mut Harness) {
    for hour in 1..=14 * 24 {
        street.advance(HOUR);
        street.report("market", PRICE, if (2..5).contains(&(hour % 24)) { 20.0 } else { 90.0 });
    }
}

#[test]
fn a_car_that_states_no_need_charges_after_one_that_was_full() {
    let (mut street, names) = busy_street(1);
    street.report(&names[0], ENERGY_NEEDED, 0.0);
    street.report(&names[0], DEPARTURE_TIME, 0);
    street.report(&names[0], CHARGING_STATE, ChargingState::Idle);
    street.run_after(MINUTE);
    street.report(&names[0], CHARGING_STATE, ChargingState::Evconnected);
    street.run_after(MINUTE);
    assert_eq!(limits_w(&street, &names), [10_971.0], "15.9 A");
}

#[test]
fn all_cars_together_stay_below_the_limit_and_the_first_to_leave_is_charged_first() {
    let (mut street, names) = street(12);
    (1..).zip(&names).for_each(|(stays_h, name)| plug(&mut street, name, 20.0, stays_h));
    street.report("market", PRICE, 50.0);
    street.run_after(MINUTE);
    let limits_w = limits_w(&street, &names);
    assert_eq!(limits_w, [[11_000.0; 7].as_slice(), &[4_554.0; 5]].concat());
}

#[test]
fn a_car_waits_for_a_cheaper_hour_and_is_ready_when_it_leaves() {
    let (mut street, names) = street(1);
    learn_cheap_nights(&mut street);
    plug(&mut street, &names[0], 7.0, 10);
    let mut limit_after = |hours: u32, price: f64| {
        street.advance(hours * HOUR);
        street.report("market", PRICE, price);
        street.report(&names[0], POWER_ACTIVE_IMPORT, 0.0);
        street.run();
        total_w(&street, &names)
    };
    assert_eq!(limit_after(0, 90.0), 0.0);
    assert_eq!(limit_after(3, 20.0), 11_000.0);
    assert_eq!(limit_after(5, 90.0), 11_000.0, "it leaves in two hours and still needs all");
}

#[test]
fn the_power_of_overridden_chargers_is_not_given_to_others() {
    let (mut street, names) = busy_street(12);
    names[10..].iter().for_each(|name| street.set(name, CHARGING_LIMIT, 11_000.0));
    street.run_after(MINUTE);
    assert_eq!(total_w(&street, &names[..10]), 77_000.0);
}

#[test]
fn cars_that_do_not_report_their_need_are_charged_up_to_the_limit() {
    let (mut street, names) = street(70);
    names.iter().for_each(|name| street.set(name, POWER_MIN, ONE_PHASE_MIN_W));
    names.iter().for_each(|name| street.report(name, CHARGING_STATE, ChargingState::Evconnected));
    street.run_after(MINUTE);
    assert_eq!(limits_w(&street, &names).into_iter().reduce(f64::min), Some(ONE_PHASE_MIN_W));
    assert!((99_000.0..=100_000.0).contains(&total_w(&street, &names)));
}

#[test]
fn power_that_a_car_does_not_draw_goes_to_other_cars() {
    let (mut street, names) = busy_street(12);
    let mut satisfied_cars = |car_w: f64| {
        obey(&mut street, &names, car_w);
        street.run_after(MINUTE);
        limits_w(&street, &names).into_iter().filter(|limit_w| *limit_w >= car_w.max(ONE_PHASE_MIN_W)).count()
    };
    assert_eq!(satisfied_cars(3_680.0), 12);
    assert_eq!(satisfied_cars(500.0), 12, "the batteries are nearly full");
}

#[test]
fn cars_do_not_all_wait_for_the_same_cheap_hours() {
    let (mut street, names) = street(40);
    learn_cheap_nights(&mut street);
    names.iter().for_each(|name| street.report(name, CHARGING_STATE, ChargingState::Idle));
    plug(&mut street, &names[0], 7.0, 14);
    street.run_after(MINUTE);
    assert_eq!(street.ordered(&names[0], CHARGING_LIMIT), Some(0.0));
    names.iter().for_each(|name| plug(&mut street, name, 7.0, 14));
    street.run_after(MINUTE);
    assert_eq!(total_w(&street, &names), 99_981.0);
}

#[test]
fn a_silent_inverter_adds_nothing_to_the_connection_and_is_named() {
    let (mut street, names) = street(10);
    street.configure(charging::CONNECTION_LIMIT, 22.0);
    street.register::<Solar>("pv", None);
    street.advance(12 * HOUR);
    street.report("pv", solar::ACTIVE_POWER, 80.0);
    let mut total_after = |time: Duration| {
        street.advance(time);
        for name in &names {
            street.report(name, CHARGING_STATE, ChargingState::Charging);
            street.report(name, POWER_RATING, 11_000.0);
        }
        street.run();
        total_w(&street, &names)
    };
    assert!((101_000.0..=102_000.0).contains(&total_after(MINUTE)));
    assert!((21_000.0..=22_000.0).contains(&total_after(12 * HOUR)));
    assert!(street.fallback().contains("pv: `activePower` is older than 15 min"), "{}", street.fallback());
}

#[test]
fn solar_power_that_is_reported_at_night_does_not_count() {
    let (mut street, names) = busy_street(12);
    street.register::<Solar>("pv", Some(at(0.0)));
    street.report("pv", solar::ACTIVE_POWER, 80.0);
    street.run_after(MINUTE);
    assert_eq!(total_w(&street, &names), 99_000.0);
}

#[test]
fn sixty_chargers_at_their_safe_state_fit_their_connection() {
    let (mut street, names) = busy_street(60);
    street.run_after(HOUR);
    assert!(names.iter().all(|name| street.ordered(name, CHARGING_LIMIT).is_none()), "all are silent and released");
    assert_eq!(limits_w(&street, &names), [[4_140.0; 24].as_slice(), &[0.0; 36]].concat());
    assert_eq!(street.metric(charging::PAUSED_WHEN_RELEASED), Some(36));

    names.iter().for_each(|name| street.set(name, POWER_MIN, 1_380.0));
    street.run_after(MINUTE);
    assert_eq!(limits_w(&street, &names), [1_666.0; 60]);
}

#[test]
fn the_safe_state_of_a_charger_that_is_out_of_service_stays_reserved() {
    let (mut street, names) = busy_street(2);
    street.take_out_of_service(&names[1]);
    street.run_after(HOUR);
    street.configure(charging::CONNECTION_LIMIT, 5.0);
    street.run_after(MINUTE);
    assert_eq!(limits_w(&street, &names), [0.0, 4_140.0]);
}

#[test]
fn no_limit_is_below_the_lowest_power_of_its_charger() {
    let (mut street, names) = busy_street(2);
    street.configure(charging::CONNECTION_LIMIT, 14.0);
    street.run_after(MINUTE);
    assert_eq!(limits_w(&street, &names), [11_000.0, 0.0], "a charger of 11 kW has three phases");
    street.set(&names[1], POWER_MIN, ONE_PHASE_MIN_W);
    street.run_after(MINUTE);
    assert_eq!(limits_w(&street, &names), [11_000.0, 3_000.0]);
}

#[test]
fn a_charger_that_confirms_its_limit_but_draws_more_is_subtracted_at_once_and_then_left_out() {
    let (mut street, names) = busy_street(12);
    for minute in 0..10 {
        street.advance(MINUTE);
        obey(&mut street, &names, 11_000.0);
        street.report(&names[11], POWER_ACTIVE_IMPORT, 11_000.0);
        street.run();
        assert!((88_000.0..=89_000.0).contains(&total_w(&street, &names[..11])), "minute {minute}");
    }
    assert_eq!(total_w(&street, &names[..11]), 88_000.0);
    assert!(street.problem().starts_with("charger-11 draws more than its `chargingLimit`"), "{}", street.problem());

    street.report(&names[11], POWER_ACTIVE_IMPORT, 3_680.0);
    street.run_after(MINUTE);
    assert!(street.problem().starts_with("charger-11"), "a slow car proves nothing");
    street.report(&names[11], POWER_ACTIVE_IMPORT, 0.0);
    street.run_after(MINUTE);
    assert_eq!(street.problem(), "", "the next car is steered again");
}

#[test]
fn a_silent_charger_keeps_the_power_that_it_has_confirmed() {
    let (mut street, names) = busy_street(12);
    obey(&mut street, &names, 11_000.0);
    street.advance(HOUR);
    obey(&mut street, &names[1..], 11_000.0);
    street.run();
    assert_eq!(street.in_force(&names[0], CHARGING_LIMIT), Some(4_140.0));
    assert_eq!(total_w(&street, &names[1..]), 88_000.0);
    assert!(street.problem().starts_with("charger-0 has a car"), "{}", street.problem());
}

#[test]
fn a_charger_that_is_silent_between_two_cars_is_no_problem() {
    let (mut street, names) = street(1);
    street.report(&names[0], CHARGING_STATE, ChargingState::Idle);
    street.run_after(HOUR);
    assert_eq!(street.problem(), "");
    plug(&mut street, &names[0], 20.0, 4);
    street.run_after(MINUTE);
    assert_eq!(total_w(&street, &names), 11_000.0);
}

#[test]
fn missing_prices_are_named() {
    let (mut street, names) = busy_street(1);
    assert_eq!(street.fallback(), "");
    street.retire("market");
    street.run_after(MINUTE);
    assert!(street.fallback().starts_with(text::NO_PRICES), "{}", street.fallback());
    assert_eq!(total_w(&street, &names), 11_000.0);
}

#[test]
fn the_power_of_a_charger_that_does_not_confirm_a_cut_is_reserved_within_minutes() {
    let (mut street, names) = street(3);
    street.configure(charging::CONNECTION_LIMIT, 22.0);
    plug(&mut street, &names[0], 20.0, 6);
    plug(&mut street, &names[1], 20.0, 4);
    street.report(&names[2], CHARGING_STATE, ChargingState::Idle);
    street.run_after(MINUTE);
    obey(&mut street, &names[..2], 11_000.0);
    plug(&mut street, &names[2], 20.0, 2);
    for minute in 1..30 {
        street.run_after(MINUTE);
        obey(&mut street, &names[1..], 11_000.0);
        assert!(minute < 4 || total_w(&street, &names[1..]) <= 11_000.0, "minute {minute}");
    }
}

#[test]
fn a_frozen_inverter_adds_nothing_to_the_connection_until_its_value_changes() {
    let (mut street, names) = busy_street(4);
    street.configure(charging::CONNECTION_LIMIT, 22.0);
    street.register::<Solar>("pv", None);
    let mut total_with = |solar_kw: f64| {
        street.report("pv", solar::ACTIVE_POWER, solar_kw);
        obey(&mut street, &names, 11_000.0);
        street.run_after(5 * MINUTE);
        (total_w(&street, &names), street.fallback().contains("pv has reported the same `activePower`"))
    };
    let totals = [30.0, 30.0, 30.0, 30.0, 29.0].map(&mut total_with);
    assert_eq!(totals, [(44_000.0, false), (44_000.0, false), (44_000.0, false), (22_000.0, true), (44_000.0, false)]);
}

#[test]
fn a_charger_without_a_rating_gets_its_lowest_power() {
    let (mut street, names) = street(1);
    street.set(&names[0], POWER_MIN, 4_140.0);
    street.report(&names[0], CHARGING_STATE, ChargingState::SuspendedEvse);
    street.run_after(MINUTE);
    assert_eq!(total_w(&street, &names), 4_140.0);
}

#[test]
fn a_small_charger_that_may_have_three_phases_gets_their_lowest_power_or_none() {
    let (mut street, names) = street(70);
    names.iter().for_each(|name| street.set(name, POWER_RATING, 6_900.0));
    names.iter().for_each(|name| street.report(name, CHARGING_STATE, ChargingState::Evconnected));
    street.run_after(MINUTE);
    let limits_w = limits_w(&street, &names);
    assert!(limits_w.iter().all(|limit_w| *limit_w == 0.0 || *limit_w >= THREE_PHASES_MIN_W), "{limits_w:?}");
}

#[test]
fn a_charger_whose_car_has_paused_may_be_silent() {
    let (mut street, names) = busy_street(1);
    street.report(&names[0], CHARGING_STATE, ChargingState::SuspendedEv);
    street.run_after(HOUR);
    assert_eq!(street.problem(), "");
}

#[test]
fn the_safe_state_of_a_silent_paused_charger_is_reserved_before_its_limit_expires() {
    let (mut street, names) = street(2);
    street.configure(charging::CONNECTION_LIMIT, 0.0);
    plug(&mut street, &names[0], 20.0, 4);
    street.report(&names[0], CHARGING_STATE, ChargingState::SuspendedEvse);
    street.report(&names[0], LIMIT_EXPIRES, true);
    street.run_after(MINUTE);
    street.run_after(20 * MINUTE);
    assert!(street.problem().starts_with("charger-0 has a car"), "{}", street.problem());

    street.configure(charging::CONNECTION_LIMIT, 11.0);
    plug(&mut street, &names[1], 50.0, 1);
    street.run_after(MINUTE);
    assert_eq!(total_w(&street, &names[1..]), 11_000.0 - 4_140.0);
}

#[test]
fn a_paused_charger_may_be_silent_until_it_gets_power() {
    let (mut street, names) = street(1);
    street.configure(charging::CONNECTION_LIMIT, 0.0);
    plug(&mut street, &names[0], 20.0, 4);
    street.report(&names[0], CHARGING_STATE, ChargingState::SuspendedEvse);
    street.run_after(MINUTE);
    street.run_after(HOUR);
    assert_eq!(street.problem(), "");

    street.configure(charging::CONNECTION_LIMIT, 22.0);
    for _ in 0..5 {
        street.run_after(MINUTE);
        assert_eq!(total_w(&street, &names), 11_000.0);
    }
    for _ in 0..2 {
        street.run_after(5 * MINUTE);
        assert!(street.problem().starts_with("charger-0 has a car"), "{}", street.problem());
    }
}

#[test]
fn a_charger_may_round_its_limit_down_to_whole_amperes() {
    for (reported_w, follows) in [(4_140.0, true), (3_450.0, false), (4_830.0, false)] {
        let (mut street, names) = busy_street(1);
        street.configure(charging::CONNECTION_LIMIT, 4.5);
        for _ in 0..40 {
            street.report(&names[0], CHARGING_LIMIT, reported_w);
            street.report(&names[0], POWER_ACTIVE_IMPORT, reported_w);
            street.run_after(MINUTE);
        }
        assert_eq!(street.problem().is_empty(), follows, "{reported_w} W: {}", street.problem());
    }
}

#[test]
fn the_constant_power_of_a_curtailed_plant_counts() {
    let (mut street, names) = busy_street(4);
    street.configure(charging::CONNECTION_LIMIT, 22.0);
    street.register::<Solar>("pv", None);
    street.set("pv", solar::NOMINAL_PEAK_POWER_GENERATION, 60.0);
    street.set("pv", solar::POWER_LIMIT, 50.0);
    for _ in 0..6 {
        street.report("pv", solar::ACTIVE_POWER, 30.0);
        obey(&mut street, &names, 11_000.0);
        street.run_after(5 * MINUTE);
    }
    assert_eq!(total_w(&street, &names), 44_000.0);
}

/// A free charger that has confirmed the whole connection of 11 kW, and another one that has none of it.
fn street_with_a_free_charger() -> (Harness, Vec<String>) {
    let (mut street, names) = street(2);
    street.configure(charging::CONNECTION_LIMIT, 11.0);
    street.set(&names[0], POWER_RATING, 11_000.0);
    street.report(&names[0], CHARGING_STATE, ChargingState::Idle);
    street.report(&names[0], CHARGING_LIMIT, 11_000.0);
    (street, names)
}

#[test]
fn a_free_charger_gets_no_more_than_its_safe_state() {
    let (mut street, names) = street_with_a_free_charger();
    street.configure(charging::CONNECTION_LIMIT, 100.0);
    street.run_after(MINUTE);
    assert_eq!(street.ordered(&names[0], CHARGING_LIMIT), Some(4_140.0));
}

#[test]
fn the_limit_of_a_free_charger_that_falls_silent_is_reserved_until_it_confirms_a_pause() {
    let (mut street, names) = street_with_a_free_charger();
    street.advance(30 * MINUTE);
    plug(&mut street, &names[1], 20.0, 4);
    street.run();
    assert_eq!(limits_w(&street, &names), [0.0, 0.0]);

    street.advance(MINUTE);
    street.report(&names[0], CHARGING_LIMIT, 0.0);
    street.run_after(10 * MINUTE);
    assert_eq!(limits_w(&street, &names), [0.0, 11_000.0]);
    assert!(!street.fallback().contains("charger-0"), "{}", street.fallback());
}

#[test]
fn a_silent_free_charger_that_confirms_nothing_is_named_and_is_sent_its_safe_state() {
    for (confirmed_w, safe_w) in [(0.0, 4_140.0), (4_140.0, 4_160.0)] {
        let (mut street, names) = street_with_a_free_charger();
        street.report(&names[0], CHARGING_LIMIT, confirmed_w);
        street.advance(30 * MINUTE);
        plug(&mut street, &names[1], 20.0, 4);
        street.run();
        street.run_after(10 * MINUTE);
        assert_eq!(limits_w(&street, &names), [safe_w, 11_000.0 - safe_w]);
        assert!(street.fallback().contains("charger-0 is silent"), "{}", street.fallback());
    }
}

#[test]
fn a_charger_that_ignores_its_limit_is_named_and_others_get_their_safe_state_until_it_draws_power() {
    let (mut street, names) = street_with_a_free_charger();
    let mut play = |state: ChargingState, power_w: f64, minutes: u32| {
        for _ in 0..minutes {
            street.report(&names[0], CHARGING_STATE, state);
            street.report(&names[0], CHARGING_LIMIT, 11_000.0);
            street.report(&names[0], POWER_ACTIVE_IMPORT, power_w);
            plug(&mut street, &names[1], 20.0, 4);
            street.run_after(MINUTE);
        }
        assert!(street.problem().starts_with("charger-0: does not follow"), "{}", street.problem());
        total_w(&street, &names[1..])
    };
    assert_eq!(play(ChargingState::Idle, 0.0, 35), 4_140.0);
    assert_eq!(play(ChargingState::Evconnected, 0.0, 1), 0.0);
    assert_eq!(play(ChargingState::Charging, 3_680.0, 1), 4_140.0);
    assert_eq!(play(ChargingState::Charging, 11_000.0, 1), 0.0);
}

#[test]
fn a_rating_in_kilowatts_is_a_problem_until_it_is_corrected() {
    let (mut street, names) = busy_street(2);
    street.set(&names[1], POWER_RATING, 11.0);
    street.run_after(MINUTE);
    assert!(street.problem().contains("charger-1 cannot charge"), "{}", street.problem());
    street.set(&names[1], POWER_RATING, 11_000.0);
    street.run_after(MINUTE);
    assert_eq!(street.problem(), "");
}

#[test]
fn without_a_connection_limit_only_the_chargers_of_a_rated_transformer_are_steered() {
    let mut street = Harness::new::<Charging>();
    street.register::<kinds::Transformer>("station", None);
    street.set("station", kinds::transformer::POWER_RATING, 50.0);
    let names = ["fed", "alone", "mistyped"];
    for name in names {
        street.register::<EvCharger>(name, None);
        plug(&mut street, name, 20.0, 1);
    }
    street.set("fed", kinds::ev_charger::TRANSFORMER, "station");
    street.set("mistyped", kinds::ev_charger::TRANSFORMER, "statoin");
    street.run_after(MINUTE);
    assert_eq!(names.map(|name| street.ordered(name, CHARGING_LIMIT).is_some()), [true, false, false]);
    // A limit of 0 kW would have made their safe state 0.
    assert_eq!(["alone", "mistyped"].map(|name| street.in_force(name, CHARGING_LIMIT) == Some(0.0)), [false; 2]);
    assert!(street.problem().starts_with("the setting `connectionLimit` is missing"), "{}", street.problem());
}

#[test]
fn an_inverter_that_reports_power_in_the_dark_counts_for_nothing_until_a_night_without_it() {
    let (mut street, names) = busy_street(1);
    street.configure(charging::CONNECTION_LIMIT, 5.0);
    street.register::<Solar>("roof", Some(at(0.0)));
    let limits_at_noon_w = [2.0, 0.0].map(|dark_kw| {
        for power_kw in [dark_kw, 20.0] {
            street.report("roof", solar::ACTIVE_POWER, power_kw);
            plug(&mut street, &names[0], 20.0, 1);
            obey(&mut street, &names, 11_000.0);
            street.run_after(MINUTE);
            street.advance(12 * HOUR);
        }
        total_w(&street, &names)
    });
    assert!(limits_at_noon_w[0] <= 5_000.0 && limits_at_noon_w[1] > 10_000.0, "{limits_at_noon_w:?}");
}
