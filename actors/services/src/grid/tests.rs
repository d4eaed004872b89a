//! A transformer of 100 kW with a battery, a heat pump, a solar plant and a wind turbine.

use kvarter_control::Mode;
use kvarter_control::kinds::battery::POWER_SETPOINT;
use kvarter_control::kinds::building::HEAT_PUMP_LIMIT;
use kvarter_control::kinds::{
    Building, Charging, ElectricityPrice, EvCharger, Solar, WindTurbine, battery, building, charging,
    electricity_price, ev_charger, solar, wind_turbine,
};
use kvarter_control::test_harness::Harness;
use kvarter_conventions::time::MINUTE;

use super::*;

mod plans;

fn city() -> Harness {
    let mut city = Harness::new::<Grid>();
    city.register::<Transformer>("station", None);
    city.set("station", transformer::POWER_RATING, 100.0);
    city.register::<kinds::Battery>("store", None);
    city.set("store", battery::CAPACITY, 100.0);
    city.set("store", battery::POWER_RATING, 50.0);
    city.register::<Building>("hall", None);
    city.set("hall", building::HEAT_PUMP_RATING, 40.0);
    city.register::<Solar>("roof", None);
    city.register::<WindTurbine>("mill", None);
    city.register::<ElectricityPrice>("market", None);
    city
}

/// What the battery is to give after a minute in which it has rested, with this load and charge.
fn minute(city: &mut Harness, load_kw: f64, charge: f64) -> Option<f64> {
    city.advance(MINUTE);
    city.report("station", transformer::ACTIVE_POWER, load_kw);
    city.report("store", battery::ACTIVE_POWER, 0.0);
    city.report("store", battery::STATE_OF_CHARGE, charge);
    city.run();
    city.ordered("store", POWER_SETPOINT)
}

fn shine(city: &mut Harness, power_kw: f64, peak_kw: f64) {
    city.set("roof", solar::NOMINAL_PEAK_POWER_GENERATION, peak_kw);
    city.report("roof", solar::ACTIVE_POWER, power_kw);
}

fn blow(city: &mut Harness) {
    city.set("mill", wind_turbine::NOMINAL_PEAK_POWER_GENERATION, 150.0);
    city.report("mill", wind_turbine::ACTIVE_POWER, 150.0);
}

#[test]
fn a_battery_charges_before_expensive_hours_and_discharges_in_them() {
    let [cheap, expensive] = [10.0, 300.0].map(|price| {
        let mut city = city();
        city.report("market", electricity_price::COMING_PRICES, &format!("{:?}", [100; 23]));
        city.report("market", electricity_price::PRICE, price);
        minute(&mut city, 30.0, 50.0).unwrap()
    });
    assert!(cheap < -1.0 && expensive > 5.0, "{cheap} {expensive}");
}

#[test]
fn the_battery_covers_an_overload_until_it_is_empty_and_then_the_heat_pump_is_limited() {
    let mut city = city();
    city.report("hall", building::HEAT_PUMP_POWER, 40.0);
    assert_eq!(minute(&mut city, 110.0, 50.0), Some(20.0));
    assert_eq!(city.ordered("hall", HEAT_PUMP_LIMIT), Some(100.0));
    assert!(city.reason("station").starts_with("The demand is near or above 90 kW"), "{}", city.reason("station"));
    assert_eq!(minute(&mut city, 110.0, 10.0), Some(0.0));
    assert_eq!(city.ordered("hall", HEAT_PUMP_LIMIT), Some(50.0));
    city.restart();
    city.advance(10 * MINUTE);
    city.report("hall", building::HEAT_PUMP_POWER, 40.0);
    city.run();
    assert_eq!(city.ordered("hall", HEAT_PUMP_LIMIT), Some(50.0));
    assert!(city.problem().starts_with("station: `activePower` is older than 5 min"), "{}", city.problem());
}

#[test]
fn a_battery_leaves_its_plan_for_an_overload_and_reports_it() {
    let mut city = city();
    assert_eq!(minute(&mut city, 60.0, 50.0), Some(0.0));
    assert_eq!(minute(&mut city, 110.0, 50.0), Some(20.0));
    let reason = city.reason("store");
    assert!(reason.ends_with("keep the load of its transformer below 90 kW."), "{reason}");
}

#[test]
fn cars_that_cannot_wait_come_before_a_heat_pump_unless_people_are_cold() {
    let cases =
        [(Mode::Automatic, 0, [22.0, 45.0]), (Mode::Automatic, 9, [0.0, 100.0]), (Mode::Advise, 0, [0.0, 100.0])];
    for (mode, people, limits) in cases {
        let mut city = city();
        city.register::<Charging>("charging", None);
        city.set_mode("charging", mode);
        city.report("charging", charging::URGENT_POWER, 22.0);
        city.report("hall", building::HEAT_PUMP_POWER, 40.0);
        city.report("hall", building::TEMPERATURE, 18.0);
        city.report("hall", building::TEMPERATURE_SETPOINT, 21.0);
        city.report("hall", building::PEOPLE_OCCUPANCY, people);
        minute(&mut city, 90.0, 10.0);
        let ordered = [city.ordered("charging", charging::TRANSFORMER_LIMIT), city.ordered("hall", HEAT_PUMP_LIMIT)];
        assert_eq!(ordered, limits.map(Some), "{mode:?}, {people} people");
    }
}

#[test]
fn the_sun_is_curtailed_only_when_the_battery_is_full() {
    let limits = [50.0, 90.0].map(|charge| {
        let mut city = city();
        shine(&mut city, 150.0, 200.0);
        minute(&mut city, -120.0, charge);
        city.ordered("roof", solar::POWER_LIMIT).unwrap()
    });
    assert!(limits[0] >= 75.0 && limits[1] == 60.0, "{limits:?}");
}

#[test]
fn at_night_the_wind_gets_all_that_the_transformer_can_take() {
    let mut city = city();
    shine(&mut city, 0.0, 500.0);
    blow(&mut city);
    minute(&mut city, -120.0, 90.0);
    assert_eq!(city.ordered("mill", wind_turbine::POWER_LIMIT), Some(80.0));
    assert!(city.reason("mill").starts_with("Limited to 80 % of its peak power"), "{}", city.reason("mill"));
}

#[test]
fn the_old_power_of_a_silent_inverter_takes_no_part_of_a_curtailment() {
    let mut city = city();
    shine(&mut city, 450.0, 500.0);
    city.advance(Duration::from_hours(12));
    blow(&mut city);
    city.report("market", electricity_price::PRICE, 50.0);
    minute(&mut city, -120.0, 90.0);
    assert_eq!(city.ordered("mill", wind_turbine::POWER_LIMIT), Some(80.0));
    assert_eq!(city.ordered("roof", solar::POWER_LIMIT), Some(94.0), "it may still be running");
    assert!(city.fallback().contains("roof: `activePower` is older than 15 min"), "{}", city.fallback());
}

#[test]
fn missing_prices_are_named() {
    let mut city = city();
    minute(&mut city, 30.0, 50.0);
    assert!(city.fallback().starts_with(text::NO_PRICES), "{}", city.fallback());
    city.report("market", electricity_price::PRICE, 50.0);
    city.report("market", electricity_price::CO2_INTENSITY, 100.0);
    minute(&mut city, 31.0, 50.0);
    assert_eq!(city.fallback(), "");
}

#[test]
fn a_battery_that_delivers_no_power_is_left_out_and_the_heat_pump_is_limited() {
    let mut city = city();
    for _ in 0..13 {
        city.report("hall", building::HEAT_PUMP_POWER, 40.0);
        minute(&mut city, 110.0, 50.0);
    }
    assert_eq!(city.ordered("store", POWER_SETPOINT), None);
    assert_eq!(city.ordered("hall", HEAT_PUMP_LIMIT), Some(50.0));
    assert_eq!(city.problem(), "store is left out, since its `activePower` does not follow `powerSetpoint`");
}

#[test]
fn a_battery_that_charges_against_its_order_counts_as_load() {
    let mut city = city();
    for _ in 0..13 {
        city.advance(MINUTE);
        city.report("station", transformer::ACTIVE_POWER, 110.0);
        city.report("store", battery::ACTIVE_POWER, -30.0);
        city.report("store", battery::STATE_OF_CHARGE, 50.0);
        city.report("hall", building::HEAT_PUMP_POWER, 20.0);
        city.run();
    }
    assert_eq!(city.ordered("hall", HEAT_PUMP_LIMIT), Some(0.0));
}

#[test]
fn a_heat_pump_that_ignores_its_limit_is_left_out_and_tried_again_later() {
    let mut city = city();
    let mut limit_after = |minutes: u32| {
        for count in 0..minutes {
            city.report("hall", building::HEAT_PUMP_POWER, 40.0);
            minute(&mut city, 110.0 + f64::from(count % 2) / 10.0, 10.0);
        }
        city.ordered("hall", HEAT_PUMP_LIMIT)
    };
    assert_eq!([10, 5, 340, 10].map(&mut limit_after), [Some(50.0), None, None, Some(50.0)]);
}

#[test]
fn a_device_that_is_tried_again_stays_a_problem_until_it_follows_or_is_under_repair() {
    let pass = |city: &mut Harness, minutes: u32, load_kw: f64, heat_pump_kw: f64| {
        for count in 0..minutes {
            city.report("hall", building::HEAT_PUMP_POWER, heat_pump_kw);
            minute(city, load_kw + f64::from(count % 2) / 10.0, 10.0);
        }
        city.restart();
        city.problem().contains("hall is left out")
    };
    for is_under_repair in [false, true] {
        let mut city = city();
        assert!(pass(&mut city, 365, 110.0, 40.0));
        assert_eq!(city.ordered("hall", HEAT_PUMP_LIMIT), Some(50.0));
        if is_under_repair {
            city.take_out_of_service("hall");
        }
        assert!(!pass(&mut city, 2, 90.0, 20.0));
    }
    let mut city = city();
    assert!(pass(&mut city, 15, 110.0, 40.0));
    assert!(pass(&mut city, 400, 50.0, 40.0), "without a limit, it shows nothing");
}

#[test]
fn each_transformer_is_guarded_with_the_devices_that_name_it() {
    let mut city = city();
    city.register::<Transformer>("other", None);
    city.set("other", transformer::POWER_RATING, 50.0);
    city.set("store", battery::TRANSFORMER, "station");
    city.set("hall", building::TRANSFORMER, "other");
    city.set("roof", solar::TRANSFORMER, "other");
    city.report("hall", building::HEAT_PUMP_POWER, 40.0);
    city.report("other", transformer::ACTIVE_POWER, 65.0);
    assert_eq!(minute(&mut city, 30.0, 50.0), Some(0.0), "the battery cannot help the other transformer");
    assert_eq!(city.ordered("hall", HEAT_PUMP_LIMIT), Some(50.0));
    assert!(city.problem().starts_with("mill: left out, since `transformer` names none"), "{}", city.problem());

    city.set("mill", wind_turbine::TRANSFORMER, "station");
    city.report("other", transformer::ACTIVE_POWER, 64.0);
    assert!(minute(&mut city, 110.0, 50.0) >= Some(20.0));
    assert_eq!(city.problem(), "");
}

#[test]
fn with_several_transformers_a_heat_pump_takes_power_from_cars_in_small_steps() {
    let limits = [Mode::Automatic, Mode::Advise].map(|mode| {
        let mut city = city();
        city.register::<Transformer>("other", None);
        city.register::<Charging>("charging", None);
        city.set_mode("charging", mode);
        city.register::<EvCharger>("charger", None);
        city.set("charger", ev_charger::TRANSFORMER, "station");
        city.set("hall", building::TRANSFORMER, "station");
        city.report("charger", ev_charger::POWER_ACTIVE_IMPORT, 50_000.0);
        city.report("hall", building::HEAT_PUMP_POWER, 0.0);
        minute(&mut city, 90.0, 10.0);
        assert_eq!(city.ordered("charging", charging::TRANSFORMER_LIMIT), None);
        city.ordered("hall", HEAT_PUMP_LIMIT)
    });
    assert_eq!(limits, [Some(10.0), Some(0.0)]);
}

#[test]
fn a_transformer_whose_readings_are_always_late_counts_as_missing() {
    let mut city = city();
    minute(&mut city, 110.0, 50.0);
    for count in 0..4 {
        city.report("station", transformer::ACTIVE_POWER, 111.0 + f64::from(count));
        city.run_after(2 * MINUTE);
    }
    assert!(city.problem().starts_with("the `activePower` of station is always"), "{}", city.problem());
    assert_eq!(city.ordered("store", POWER_SETPOINT), Some(0.0));
    assert!(minute(&mut city, 110.0, 50.0) >= Some(20.0));
    assert_eq!(city.problem(), "");
}

#[test]
fn a_reading_that_is_ahead_of_the_decision_leaves_no_device_out() {
    let mut city = city();
    let start = city.now;
    city.advance(30 * MINUTE);
    city.report("store", battery::ACTIVE_POWER, 0.0);
    city.now = start;
    city.report("station", transformer::ACTIVE_POWER, 30.0);
    city.run();
    assert_eq!(city.problem(), "");
}

#[test]
fn the_batteries_of_a_transformer_without_a_rating_follow_their_local_control_unless_any_load_is_allowed() {
    let mut city = city();
    city.retire("station");
    city.register::<Transformer>("station", None);
    assert_eq!(minute(&mut city, 50.0, 50.0), None);
    city.configure(grid::UNLIMITED_LOAD, true);
    assert!(minute(&mut city, 51.0, 50.0).is_some());
}

/// Six hours in which homes draw ever more. The transformer's meter drifts by `drift_kw_h`, and a generator without a twin
/// raises its power by `generator_kw_h`. Returns all readings, and the minutes of overload.
fn play_rising_load(drift_kw_h: f64, generator_kw_h: f64) -> (Vec<[f64; 3]>, usize) {
    let mut city = city();
    let mut charge: f64 = 50.0;
    let mut seen = Vec::new();
    let mut overloaded = 0;
    for minutes in 0..360 {
        // Whole steps keep the arithmetic exact, so that the readings of two plays can be compared.
        let hours = f64::from(minutes / 15) / 4.0;
        let battery_kw = city.ordered("store", POWER_SETPOINT).unwrap_or_default().round();
        charge = (charge - battery_kw / 60.0).clamp(0.0, 100.0);
        let load_kw = 70.0 + f64::from(minutes % 2) + (7.0 - generator_kw_h) * hours - battery_kw;
        overloaded += usize::from(load_kw > 100.0);
        let read_kw = load_kw + drift_kw_h * hours;
        city.advance(MINUTE);
        city.report("station", transformer::ACTIVE_POWER, read_kw);
        city.report("store", battery::ACTIVE_POWER, battery_kw);
        city.report("store", battery::STATE_OF_CHARGE, charge);
        city.run();
        seen.push([read_kw, battery_kw, charge]);
    }
    (seen, overloaded)
}

#[test]
fn no_reading_tells_a_transformers_drifting_meter_from_a_generator_without_a_twin() {
    let (drifting, overloaded) = play_rising_load(-5.0, 0.0);
    let (healthy, healthy_overloaded) = play_rising_load(0.0, 5.0);
    assert_eq!(drifting, healthy);
    assert!(overloaded > 0 && healthy_overloaded == 0, "{overloaded} and {healthy_overloaded} minutes");
}
