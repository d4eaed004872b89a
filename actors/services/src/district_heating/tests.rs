//! A plant that gives 400 kW.

use kvarter_control::Mode;
use kvarter_control::kinds::heat_plant::SUPPLY_SETPOINT;
use kvarter_control::kinds::heat_source::{self, AVAILABLE_POWER, POWER_SETPOINT};
use kvarter_control::kinds::{HeatSource, WorkOrder};
use kvarter_control::test_harness::{Harness, SensorFault};

use super::*;

fn town(meters: &[&str]) -> Harness {
    let mut town = Harness::new::<DistrictHeating>();
    town.configure(district_heating::CUSTOMER_TEMPERATURE, 60.0);
    town.configure(district_heating::SUPPLY_TEMPERATURE_MAX, 95.0);
    town.register::<HeatPlant>("plant", None);
    meters.iter().for_each(|meter| town.register::<HeatMeter>(meter, None));
    town
}

/// Begins a period.
fn report_plant(town: &mut Harness, supply_c: f64) {
    town.advance(DistrictHeating::PERIOD);
    town.report("plant", heat_plant::SUPPLY_TEMPERATURE, supply_c);
    town.report("plant", SUPPLY_SETPOINT, supply_c);
    town.report("plant", heat_plant::RETURN_TEMPERATURE, 40.0);
    town.report("plant", heat_plant::FLOW, 400.0 / WATER_KWH / 40.0);
    town.report("plant", heat_plant::POWER, 400.0);
}

fn report_meter(town: &mut Harness, meter: &str, forward_c: f64, return_c: f64) {
    town.report(meter, heat_meter::FORWARD_TEMPERATURE, forward_c);
    town.report(meter, heat_meter::RETURN_TEMPERATURE, return_c);
}

/// With a dear boiler, and cheap surplus heat of 70 °C.
fn town_with_sources() -> Harness {
    let mut town = town(&[]);
    for (source, cost, maximum_c) in [("boiler", 60.0, 110.0), ("dairy", 5.0, 70.0)] {
        town.register::<HeatSource>(source, None);
        town.set(source, heat_source::COST, cost);
        town.set(source, heat_source::TEMPERATURE_MAX, maximum_c);
    }
    town.report("dairy", AVAILABLE_POWER, 900.0);
    report_plant(&mut town, 80.0);
    town
}

fn setpoints(town: &mut Harness) -> [Option<f64>; 2] {
    town.run();
    ["dairy", "boiler"].map(|source| town.ordered(source, POWER_SETPOINT))
}

#[test]
fn the_supply_falls_to_what_the_coldest_customer_needs_and_rises_when_customers_are_silent() {
    let mut town = town(&["near", "far", "bad"]);
    let mut supply_c = 85.0;
    for _ in 0..100 {
        report_plant(&mut town, supply_c);
        for (meter, loss_k, return_c) in [("near", 1.0, 35.0), ("far", 7.0, 36.0), ("bad", 2.0, 50.0)] {
            report_meter(&mut town, meter, supply_c - loss_k, return_c);
        }
        town.run();
        let next_c = town.ordered("plant", SUPPLY_SETPOINT).unwrap();
        assert!((supply_c - next_c).abs() <= 1.0);
        supply_c = next_c;
    }
    assert!((67.0..69.0).contains(&supply_c), "{supply_c}");
    let reason = town.reason("plant");
    assert!(reason.starts_with("Aims at 6") && reason.ends_with("coldest customer, who must get 60 °C."), "{reason}");
    assert_eq!(town.names::<WorkOrder>(), ["a/cooling-bad"]);
    town.advance(Duration::from_hours(2));
    report_plant(&mut town, supply_c);
    town.run();
    assert_eq!(town.ordered("plant", SUPPLY_SETPOINT), Some(supply_c + 1.0));
    assert!(town.fallback().starts_with("plant runs as in frost"));
    assert!(town.reason("plant").starts_with("Aims at 85 °C by a heat curve for -10 °C"));
}

#[test]
fn surplus_heat_comes_first_as_far_as_it_is_warm_enough_and_the_demand_may_rise_by_half() {
    let mut town = town_with_sources();
    town.report("boiler", AVAILABLE_POWER, 900.0);
    assert_eq!(setpoints(&mut town), [Some(450.0), Some(150.0)]);
    assert!(town.reason("boiler").starts_with("May give 150 kW as number 2 by cost, of a demand of 400 kW"));
}

#[test]
fn a_boiler_without_available_power_gets_no_order_and_is_named() {
    let mut town = town_with_sources();
    town.report("boiler", heat_source::POWER, 2_000.0);
    assert_eq!(setpoints(&mut town), [Some(450.0), None]);
    assert!(town.fallback().starts_with("boiler: `availablePower` is missing"), "{}", town.fallback());
    assert!(town.problem().starts_with("boiler: `availablePower` is missing"));
}

#[test]
fn a_supply_that_stays_below_its_set_point_frees_all_sources() {
    let mut town = town_with_sources();
    town.report("boiler", AVAILABLE_POWER, 900.0);
    town.run();
    report_plant(&mut town, 80.0);
    town.report("plant", heat_plant::SUPPLY_TEMPERATURE, 70.0);
    assert_eq!(setpoints(&mut town), [Some(900.0); 2]);
    report_plant(&mut town, 80.0);
    town.report("boiler", AVAILABLE_POWER, 900.0);
    assert_eq!(setpoints(&mut town), [Some(900.0); 2], "also when the supply has recovered");
    assert_eq!(town.problem(), "its sources are not limited, since the supply fell below its set point");
}

#[test]
fn bad_installations_without_a_work_order_are_a_problem() {
    let meters: Vec<String> = (0..25).map(|number| format!("meter-{number}")).collect();
    let mut town = town(&meters.iter().map(String::as_str).collect::<Vec<_>>());
    for _ in 0..40 {
        let supply_c = town.ordered("plant", SUPPLY_SETPOINT).unwrap_or(80.0);
        report_plant(&mut town, supply_c);
        for (number, meter) in meters.iter().enumerate() {
            report_meter(&mut town, meter, supply_c - 2.0, if number < 11 { 50.0 } else { 35.0 });
        }
        town.run();
    }
    assert_eq!(town.problem(), "only the worst 10 of 11 bad installations get a work order");
}

#[test]
fn a_plant_meter_that_reads_zero_limits_no_source() {
    let mut town = town_with_sources();
    town.report("boiler", AVAILABLE_POWER, 900.0);
    town.report("plant", heat_plant::FLOW, 0.0);
    town.report("plant", heat_plant::POWER, 0.0);
    assert_eq!(setpoints(&mut town), [Some(900.0); 2]);
    assert_eq!(town.problem(), "its sources are not limited, since the plant's demand is unknown");
}

#[test]
fn without_the_plants_set_point_no_source_is_limited() {
    let mut town = town_with_sources();
    town.report("boiler", AVAILABLE_POWER, 900.0);
    town.inject(HeatPlant::NAME, SUPPLY_SETPOINT.key.name, SensorFault::Stale);
    (0..3).for_each(|_| report_plant(&mut town, 80.0));
    assert_eq!(setpoints(&mut town), [Some(900.0); 2]);
}

#[test]
fn a_source_that_has_tripped_is_named_and_the_next_one_may_take_its_load() {
    let mut town = town_with_sources();
    town.report("boiler", AVAILABLE_POWER, 900.0);
    town.run();
    report_plant(&mut town, 80.0);
    town.report("dairy", heat_source::POWER, 0.0);
    town.report("boiler", heat_source::POWER, 150.0);
    assert_eq!(setpoints(&mut town), [Some(450.0), Some(600.0)]);
    assert!(town.fallback().contains("dairy gives no `power`"), "{}", town.fallback());
}

#[test]
fn days_of_advice_on_a_hot_curve_leave_no_customer_cold_afterwards() {
    let mut town = town(&["far"]);
    town.set_mode(&town.name(), Mode::Advise);
    for period in 0..240 {
        if period == 200 {
            town.set_mode(&town.name(), Mode::Automatic);
        }
        let supply_c = town.ordered("plant", SUPPLY_SETPOINT).unwrap_or(80.0);
        assert!(supply_c - 7.0 >= 60.0, "{supply_c} °C in period {period}");
        report_plant(&mut town, supply_c);
        report_meter(&mut town, "far", supply_c - 7.0, 35.0);
        town.run();
    }
    assert!(town.ordered("plant", SUPPLY_SETPOINT).unwrap() < 69.0);
}

/// Plays periods in which the plant follows its set point, and its sensor shows `reading` of the true supply.
fn play(town: &mut Harness, periods: u32, reading: impl Fn(f64) -> f64) {
    for period in 0..periods {
        let supply_c = town.ordered("plant", SUPPLY_SETPOINT).unwrap_or(80.0);
        report_plant(town, supply_c);
        town.report("plant", heat_plant::SUPPLY_TEMPERATURE, reading(supply_c));
        let noise_k = f64::from(period % 2) / 100.0;
        report_meter(town, "far", supply_c - 7.0 + noise_k, 35.0);
        town.report("boiler", AVAILABLE_POWER, 900.0);
        town.run();
        assert!(supply_c - 7.0 >= 60.0, "{supply_c} °C");
    }
}

fn steered_town() -> Harness {
    let mut town = town(&["far"]);
    town.register::<HeatSource>("boiler", None);
    play(&mut town, 4, f64::round);
    assert_eq!(town.problem(), "");
    town
}

#[test]
fn the_supply_stays_within_what_the_pipes_may_carry() {
    let mut town = town(&[]);
    town.configure(district_heating::SUPPLY_TEMPERATURE_MAX, 80.0);
    // Without customers or weather, the heat curve asks for 85 °C.
    report_plant(&mut town, 80.0);
    town.run();
    assert_eq!(town.ordered("plant", SUPPLY_SETPOINT), Some(80.0));
}

#[test]
fn a_plant_is_released_once_drifting_meters_show_warmer_water_than_it_has_supplied() {
    for (drift_k_h, is_released) in [(0.0, false), (0.3, true)] {
        let losses_k = [("near", 1.0), ("next", 1.5), ("far", 7.0)];
        let mut town = town(&losses_k.map(|(meter, _)| meter));
        for period in 0..2 * 96 {
            let supply_c = town.ordered("plant", SUPPLY_SETPOINT).unwrap_or(75.0);
            report_plant(&mut town, supply_c);
            let error_k = drift_k_h * f64::from((period - 96).max(0)) / 4.0 + f64::from(period % 2) / 100.0;
            town.report("plant", heat_plant::SUPPLY_TEMPERATURE, supply_c + f64::from(period % 2) / 100.0);
            losses_k
                .iter()
                .for_each(|(meter, loss_k)| report_meter(&mut town, meter, supply_c - loss_k + error_k, 35.0));
            town.run();
            if period >= 96 + 4 * 14 {
                assert_eq!(town.ordered("plant", SUPPLY_SETPOINT).is_none(), is_released, "period {period}");
            }
        }
        assert_eq!(town.problem().contains("is above what it has supplied"), is_released, "{}", town.problem());
    }
}

#[test]
fn a_plant_whose_supply_temperature_jumps_up_is_released_until_it_steps_back() {
    let mut town = steered_town();
    for periods in [1, 40] {
        play(&mut town, periods, |supply_c| supply_c + 20.0);
        assert!(town.problem().contains("plant has a `supplyTemperature` far above"), "{}", town.problem());
        assert_eq!(town.ordered("plant", SUPPLY_SETPOINT), None);
        assert_eq!(town.ordered("boiler", POWER_SETPOINT), Some(900.0));
    }
    play(&mut town, 1, f64::round);
    assert_eq!(town.ordered("plant", SUPPLY_SETPOINT), Some(79.0));
}

#[test]
fn a_supply_temperature_that_jumps_down_does_not_lower_the_supply() {
    let mut town = steered_town();
    let before_c = town.ordered("plant", SUPPLY_SETPOINT);
    play(&mut town, 40, |supply_c| supply_c - 15.0);
    assert_eq!(town.ordered("plant", SUPPLY_SETPOINT), before_c);
    assert!(town.fallback().starts_with("plant lacks readings"), "{}", town.fallback());
}

#[test]
fn a_plant_whose_supply_temperature_does_not_follow_its_set_point_is_released_until_it_changes() {
    let mut town = steered_town();
    for periods in [5, 40] {
        play(&mut town, periods, |_| 77.0);
        assert!(town.problem().contains("plant has a frozen `supplyTemperature`"), "{}", town.problem());
        assert_eq!(town.ordered("plant", SUPPLY_SETPOINT), None);
    }
    for _ in 0..100 {
        play(&mut town, 1, f64::round);
        assert_eq!(town.problem(), "", "a sensor with whole degrees is sound");
    }
}

#[test]
fn a_fine_sensor_is_found_frozen_after_a_small_move_of_the_set_point() {
    let mut town = town(&[]);
    let mut is_named_with = |setpoint_c: f64, reading_c: f64| {
        report_plant(&mut town, setpoint_c);
        town.report("plant", heat_plant::SUPPLY_TEMPERATURE, reading_c);
        town.run();
        town.problem().contains("frozen `supplyTemperature`")
    };
    assert!(!is_named_with(80.0, 80.1) && !is_named_with(80.0, 80.0));
    assert_eq!([80.0; 3].map(|reading_c| is_named_with(81.0, reading_c)), [false, false, true]);
}

#[test]
fn a_customer_whose_water_is_long_on_its_way_keeps_its_reserve_while_the_supply_falls() {
    let mut town = town(&["far"]);
    let mut supplies_c = vec![85.0; 6];
    for period in 0..100 {
        let supply_c = town.ordered("plant", SUPPLY_SETPOINT).unwrap_or(85.0);
        supplies_c.push(supply_c);
        let forward_c = supplies_c[period] - 7.0;
        assert!(forward_c >= 60.25, "{forward_c} °C in period {period}");
        report_plant(&mut town, supply_c);
        if period % 4 == 0 {
            // A meter that repeats one value counts as frozen.
            let noise_k = if period % 8 == 0 { 0.01 } else { 0.0 };
            report_meter(&mut town, "far", forward_c + noise_k, 35.0);
        }
        town.run();
    }
    assert!(town.ordered("plant", SUPPLY_SETPOINT).unwrap() < 69.0);
}

#[test]
fn a_customer_stays_warm_when_a_mild_day_slows_the_water() {
    let mut town = town(&["far"]);
    for period in 0..120 {
        let supply_c = town.ordered("plant", SUPPLY_SETPOINT).unwrap_or(70.0);
        let loss_k = (5.0 + f64::from(period) / 4.0).min(23.0);
        assert!(supply_c - loss_k >= 60.0, "{supply_c} °C in period {period}");
        report_plant(&mut town, supply_c);
        town.report("plant", heat_plant::FLOW, 50.0 / loss_k);
        report_meter(&mut town, "far", supply_c - loss_k + f64::from(period % 2) / 100.0, 35.0);
        town.run();
    }
}

#[test]
fn a_meter_that_loses_a_few_reports_is_not_named() {
    let mut town = town(&["near", "far"]);
    report_meter(&mut town, "far", 61.0, 35.0);
    let mut fallback_after = |hours: u64| {
        town.advance(Duration::from_hours(hours));
        report_plant(&mut town, 68.0);
        report_meter(&mut town, "near", 66.0, 35.0);
        town.run();
        town.fallback().to_owned()
    };
    assert_eq!(fallback_after(4), "");
    assert!(fallback_after(2).starts_with("far: `forwardTemperature` is older"));
}

#[test]
fn one_meter_that_reads_far_too_cold_is_named_and_does_not_raise_the_supply() {
    let customers = [("near", 1.0), ("middle", 3.0), ("next", 5.0), ("far", 7.0)];
    for (faulty, _) in customers {
        let mut town = town(&customers.map(|(meter, _)| meter));
        for period in 0..80 {
            let supply_c = town.ordered("plant", SUPPLY_SETPOINT).unwrap_or(68.0);
            assert!((67.0..69.0).contains(&supply_c), "{faulty}: {supply_c} °C in period {period}");
            report_plant(&mut town, supply_c);
            for (meter, loss_k) in customers {
                let forward_c = if meter == faulty && period >= 20 { 35.0 } else { supply_c - loss_k };
                report_meter(&mut town, meter, forward_c + f64::from(period % 2) / 100.0, 30.0);
            }
            town.run();
        }
        assert!(town.problem().starts_with(&format!("{faulty} is ignored")), "{}", town.problem());
    }
}

#[test]
fn a_customer_whose_water_cools_more_than_is_assumed_gets_its_temperature() {
    let mut town = town(&["far"]);
    let mut supply_c = 80.0;
    for period in 0..48 {
        report_plant(&mut town, supply_c);
        // The plant's sensor reads too low.
        town.report("plant", heat_plant::SUPPLY_TEMPERATURE, supply_c - 3.0);
        report_meter(&mut town, "far", supply_c - 28.0 + f64::from(period % 2) / 100.0, 35.0);
        town.run();
        supply_c = town.ordered("plant", SUPPLY_SETPOINT).unwrap();
    }
    assert!((88.0..89.0).contains(&supply_c), "{supply_c}");
}

#[test]
fn the_supply_stays_while_no_customer_draws_water() {
    let mut town = town(&["far"]);
    report_plant(&mut town, 90.0);
    report_meter(&mut town, "far", 61.0, 35.0);
    town.report("far", heat_meter::FLOW, 0.0);
    town.run();
    assert_eq!(town.ordered("plant", SUPPLY_SETPOINT), Some(90.0));
    assert_eq!(town.reason("plant"), "Keeps 90 °C, since no customer draws heat.");
}
