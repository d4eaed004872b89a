//! Basins of 1,000 m³, and a storm pump at a brook.

use kvarter_control::kinds::basin::{MINUTES_LEFT, OPENING, OUTFLOW, VOLUME};
use kvarter_control::kinds::flood_level::CURRENT_LEVEL;
use kvarter_control::kinds::weather;
use kvarter_control::test_harness::{Harness, at};
use kvarter_control::{Mode, Series};
use kvarter_conventions::time::MINUTE;

use super::*;

fn town() -> Harness {
    let mut town = town_without_settings();
    town.configure(flood::WHEN_FULL, WhenFull::Release);
    town.configure(flood::UNLIMITED_OUTFLOW, true);
    town
}

fn town_without_settings() -> Harness {
    let mut town = Harness::new::<Flood>();
    for name in ["east", "west", "low"] {
        town.register::<Basin>(name, None);
        town.set(name, basin::CAPACITY, 1_000.0);
    }
    town.label("east", "downstream", "low");
    town.label("west", "downstream", "low");
    town
}

/// Each basin passes 100 m³/h through a gate that is half open.
fn pass(town: &mut Harness, time: Duration, volumes_m3: &[(&str, f64)]) {
    town.advance(time);
    for (name, volume_m3) in volumes_m3 {
        town.report(name, VOLUME, *volume_m3);
        town.report(name, OUTFLOW, 100.0);
        town.report(name, OPENING, 50.0);
    }
    town.run();
}

fn town_with_pond() -> Harness {
    let mut town = town();
    town.set("low", basin::RETAINED_VOLUME, 500.0);
    town.set("low", basin::CATCHMENT_AREA, 1e4);
    town
}

fn brook() -> Harness {
    let mut brook = Harness::new::<Flood>();
    brook.register::<FloodLevel>("brook", Some(at(0.0)));
    brook.set("brook", flood_level::ALERT_LEVEL, 1.0);
    brook.set("brook", flood_level::DANGER_LEVEL, 1.4);
    brook.register::<Pump>("pump", Some(at(20.0)));
    brook
}

/// The order after ten minutes in which the pump has had this speed.
fn speed_after(brook: &mut Harness, level_m: f64, speed: f64) -> Option<f64> {
    brook.advance(10 * MINUTE);
    brook.report("brook", CURRENT_LEVEL, level_m);
    brook.report("pump", pump::SPEED, speed);
    brook.run();
    brook.ordered("pump", pump::SPEED)
}

#[test]
fn a_gate_keeps_its_limit_holds_water_for_a_fuller_basin_and_opens_before_an_overflow() {
    let mut town = town();
    town.set("east", basin::OUTFLOW_MAX, 80.0);
    let openings = [(500.0, 100.0), (500.0, 800.0), (700.0, 800.0)].map(|(own_m3, below_m3)| {
        pass(&mut town, MINUTE, &[("east", own_m3), ("low", below_m3)]);
        (town.ordered("east", OPENING).unwrap(), town.reason("east"))
    });
    let expected = [
        (39.4, "Holds the outflow at the permitted 80 m³/h, and is about 50 % full."),
        (0.2, "Holds water back, since low below it is fuller, at about 80 %."),
        (100.0, "Releases more than the permitted 80 m³/h, since it would otherwise overflow within 10 minutes."),
    ];
    assert_eq!(openings, expected.map(|(opening, reason)| (opening, reason.to_owned())));
}

#[test]
fn a_small_step_within_a_second_is_no_reason_to_exceed_the_limit() {
    let mut town = town();
    town.set("low", basin::OUTFLOW_MAX, 80.0);
    town.advance(MINUTE);
    town.report("low", VOLUME, 300.5);
    pass(&mut town, Duration::from_secs(1), &[("low", 310.25)]);
    assert_eq!(town.reason("low"), "Holds the outflow at the permitted 80 m³/h, and is about 30 % full.");
}

#[test]
fn a_basin_that_may_overflow_keeps_its_limit_when_it_is_full() {
    let mut town = town();
    town.configure(flood::WHEN_FULL, WhenFull::Overflow);
    town.set("low", basin::OUTFLOW_MAX, 80.0);
    for volume_m3 in [800.0, 900.0, 1_000.0] {
        pass(&mut town, MINUTE, &[("low", volume_m3)]);
        assert!(town.ordered("low", OPENING).unwrap() < 40.0, "at {volume_m3} m³");
    }
}

#[test]
fn a_gate_above_shallow_water_closes_faster_while_its_outflow_stays_too_high() {
    let mut town = town();
    town.set("low", basin::OUTFLOW_MAX, 90.0);
    let mut opening = 100.0;
    for minute in 0..5 {
        town.advance(MINUTE);
        town.report("low", VOLUME, 60.0 + f64::from(minute) / 10.0);
        town.report("low", OUTFLOW, 100.0);
        town.report("low", OPENING, opening);
        town.run();
        opening = town.ordered("low", OPENING).unwrap();
    }
    assert!(opening < 20.0, "proportional steps would have reached 55 %, and these {opening} %");
}

#[test]
fn the_fuller_basin_gets_the_downstream_capacity_and_a_silent_one_is_handed_back() {
    let mut town = town();
    pass(&mut town, MINUTE, &[("east", 900.0), ("west", 300.0), ("low", 987.0)]);
    assert!(town.ordered("east", OPENING) > Some(80.0));
    assert_eq!(town.ordered("west", OPENING), Some(0.2));
    pass(&mut town, 10 * MINUTE, &[("east", 900.0), ("low", 960.0)]);
    assert_eq!(town.ordered("west", OPENING), None);
    assert_eq!(town.problem(), "west has its gate under local control, since its volume is unknown");
}

#[test]
fn a_pond_is_emptied_before_heavy_rain() {
    let mut town = town_with_pond();
    town.register::<Weather>("sky", None);
    let openings = [2.0, 40.0].map(|rain_mm| {
        town.report("sky", weather::PRECIPITATION_FORECAST, rain_mm);
        pass(&mut town, MINUTE, &[("low", 400.0)]);
        town.ordered("low", OPENING).unwrap()
    });
    assert_eq!(openings, [0.2, 100.0]);
}

#[test]
fn a_district_without_a_weather_station_uses_the_citys_forecast() {
    let mut town = town_with_pond();
    let openings = [2.0, 40.0].map(|rain_mm| {
        town.forecast.precipitation = Series::decode(&format!("[{},{rain_mm}]", town.now.seconds() + 7_200.0));
        pass(&mut town, MINUTE, &[("low", 400.0)]);
        town.ordered("low", OPENING).unwrap()
    });
    assert_eq!(openings, [0.2, 100.0]);
}

#[test]
fn a_basin_without_a_flow_meter_gets_a_warning_from_its_volume_or_its_level() {
    let mut town = town();
    town.set("west", basin::VOLUME_CURVE, "[1,200, 2,1000]");
    for (volume_m3, level_m) in [(100.0, 0.5), (400.0, 1.25), (600.0, 1.5), (800.0, 1.75)] {
        town.advance(MINUTE);
        town.report("east", VOLUME, volume_m3);
        town.report("west", basin::LEVEL, level_m);
        town.report("low", basin::LEVEL, level_m);
        town.run();
    }
    assert_eq!(["east", "west", "low"].map(|name| town.reported(name, MINUTES_LEFT)), [Some(1.0), Some(1.0), None]);
    assert_eq!(town.reason("east"), "The water is at its limit, or reaches it within 5 minutes.");
    assert_eq!(town.fallback(), "low gets no warning, since it has a `level` but no `volumeCurve`");
}

#[test]
fn a_level_just_below_zero_is_an_empty_basin() {
    let mut town = town();
    town.set("west", basin::VOLUME_CURVE, "[0,0, 2,1000]");
    for level_m in [-0.02, -0.01, -0.03] {
        town.advance(MINUTE);
        town.report("west", basin::LEVEL, level_m);
        town.run();
    }
    assert_eq!(town.reported("west", MINUTES_LEFT), Some(999.0));
}

#[test]
fn rising_water_has_its_time_left_and_starts_the_pump_before_the_alert() {
    let mut brook = brook();
    let seen = [0.2, 0.2, 0.4, 0.6, 0.8].map(|level_m| {
        let speed = speed_after(&mut brook, level_m, 0.0);
        (brook.reported("brook", flood_level::MINUTES_LEFT).unwrap(), speed)
    });
    assert_eq!([seen[1], seen[4]], [(999.0, None), (31.0, Some(100.0))]);
    assert_eq!(brook.reason("brook"), "At its present rise, the water reaches its limit at about 01:20.");
    let reason = "Runs at 100 %, since brook is expected at 1.4 m in half an hour, and its warning level is 1 m.";
    assert_eq!(brook.reason("pump"), reason);
}

#[test]
fn a_level_that_reads_zero_stops_no_pump_and_a_dry_well_is_no_fault() {
    let mut brook = brook();
    assert_eq!(speed_after(&mut brook, 0.0, 100.0), None);
    let problem = "pump is left to its own control, since brook reads an implausible `currentLevel` of 0 m";
    assert_eq!(brook.problem(), problem);
    assert_eq!(speed_after(&mut brook, 0.0, 0.0), None);
    assert_eq!(brook.problem(), "");
}

#[test]
fn a_gauge_that_fails_to_zero_in_a_flood_gives_no_all_clear() {
    let mut brook = brook();
    assert_eq!(speed_after(&mut brook, 2.5, 100.0), Some(100.0));
    for _ in 0..2 {
        assert_eq!(speed_after(&mut brook, 0.0, 0.0), None);
        assert_eq!(brook.reported("brook", flood_level::MINUTES_LEFT), Some(0.0));
    }
    assert_eq!(
        brook.reason("pump"),
        "Follows its own control, since the level at brook is missing, old or implausible."
    );
}

#[test]
fn a_pump_that_rounds_its_speed_follows_its_order_and_one_that_stands_still_does_not() {
    for (speed, order) in [(99.6, Some(100.0)), (0.0, None)] {
        let mut brook = brook();
        let orders = [1.1, 1.2, 1.3, 1.2, 1.3].map(|level_m| speed_after(&mut brook, level_m, speed));
        assert_eq!(orders[4], order);
    }
}

#[test]
fn a_constant_level_leaves_a_pump_free_to_start_by_itself() {
    let mut brook = brook();
    let orders = [0.0; 7].map(|speed| speed_after(&mut brook, 0.3, speed));
    assert_eq!(orders, [None; 7]);
    assert_eq!(brook.problem(), "");
    assert_eq!(speed_after(&mut brook, 0.3, 100.0), None);
    assert!(brook.problem().ends_with("`currentLevel` of 0.3 m"));
}

#[test]
fn a_low_level_never_holds_a_pump_against_its_float_switch() {
    for level_m in [-0.25, 0.01, 0.3] {
        assert_eq!(speed_after(&mut brook(), level_m, 100.0), None, "at {level_m} m");
    }
}

#[test]
fn a_sudden_rise_after_a_dry_hour_is_warned_of_in_time_and_ripples_are_not() {
    let mut town = town();
    for minute in 0..60 {
        pass(&mut town, MINUTE, &[("east", 200.0 + 30.0 * f64::from(minute % 2))]);
        assert!(town.reported("east", MINUTES_LEFT) > Some(60.0));
    }
    for volume_m3 in [400.0, 600.0, 800.0] {
        pass(&mut town, MINUTE, &[("east", volume_m3)]);
    }
    assert_eq!(town.reported("east", MINUTES_LEFT), Some(1.0));
}

#[test]
fn a_pond_whose_volume_and_outflow_are_stuck_does_not_keep_its_gate_closed() {
    for (rain_mm, outflow, closed_minutes) in [(2.0, 0.0, 60), (2.0, 1.0, 60), (0.0, 0.0, 24 * 60)] {
        let mut town = town_with_pond();
        town.register::<Weather>("sky", None);
        for minute in 0..closed_minutes + 5 {
            town.advance(MINUTE);
            town.report("sky", weather::PRECIPITATION_FORECAST, rain_mm);
            town.report("low", VOLUME, 400.0);
            town.report("low", OUTFLOW, outflow);
            town.report("low", OPENING, town.ordered("low", OPENING).unwrap_or(50.0));
            town.run();
            assert!(minute >= closed_minutes || town.ordered("low", OPENING) == Some(0.2));
        }
        assert_eq!(town.ordered("low", OPENING), Some(100.0));
        assert!(town.fallback().contains("low retains no water, since its volume may be frozen"));
    }
}

/// Rain of 600 m³/h falls for an hour on a basin that may release 200. Its flow meter is off by this share, upwards and
/// downwards in turn. Returns what exceeds the limit, m³.
fn excess_of_shower(town: &mut Harness, noise: f64) -> f64 {
    town.set("low", basin::OUTFLOW_MAX, 200.0);
    town.set("low", basin::VOLUME_CURVE, "[2,1000]");
    let mut volume_m3: f64 = 0.0;
    let mut excess_m3 = 0.0;
    for minute in 0..240 {
        let opening = town.in_force("low", OPENING).unwrap_or(100.0);
        let outflow = 10.0 * opening * (volume_m3 / 1_000.0).sqrt();
        let inflow = if minute < 60 { 600.0 } else { 0.0 };
        volume_m3 = (volume_m3 + (inflow - outflow) / 60.0).max(0.0);
        excess_m3 += (outflow - 200.0).max(0.0) / 60.0;
        town.advance(MINUTE);
        town.report("low", basin::LEVEL, volume_m3 / 500.0);
        town.report("low", OUTFLOW, outflow * (1.0 + noise * if minute % 2 == 0 { 1.0 } else { -1.0 }));
        town.report("low", OPENING, opening);
        town.run();
    }
    excess_m3
}

#[test]
fn the_gain_is_near_the_true_difference_from_an_open_gate_also_in_advise_mode() {
    let mut advised = town();
    advised.set_mode("flood", Mode::Advise);
    let mut steered = town();
    let avoided_m3 = excess_of_shower(&mut advised, 0.0) - excess_of_shower(&mut steered, 0.0);
    assert!(avoided_m3 > 100.0, "{avoided_m3}");
    for gain in [steered.gain(), advised.possible_gain()] {
        assert!((gain.amount / avoided_m3 - 1.0).abs() < 0.1, "{gain:?} for {avoided_m3}");
    }
}

#[test]
fn the_noise_of_a_flow_meter_does_not_drive_the_outflow_above_its_limit() {
    let [exact_m3, noisy_m3] = [0.0, 0.04].map(|noise| excess_of_shower(&mut town(), noise));
    assert!(noisy_m3 < exact_m3 + 1.0, "{noisy_m3} for {exact_m3}");
}

#[test]
fn a_small_basin_holds_its_limit_until_it_would_be_full_within_half_an_hour() {
    for (volume_m3, opens) in [(100.0, false), (296.0, true)] {
        let mut town = town();
        town.set("low", basin::CAPACITY, 300.0);
        town.set("low", basin::OUTFLOW_MAX, 90.0);
        pass(&mut town, MINUTE, &[("low", volume_m3)]);
        assert_eq!(town.ordered("low", OPENING) == Some(100.0), opens);
    }
}

#[test]
fn a_small_basin_does_not_open_a_gate_that_would_pass_ten_times_its_limit() {
    for (limit, is_drawing_down) in [(90.0, true), (15.0, false)] {
        let mut town = town();
        town.set("low", basin::CAPACITY, 50.0);
        town.set("low", basin::OUTFLOW_MAX, limit);
        pass(&mut town, MINUTE, &[("low", 46.0)]);
        assert_eq!(town.ordered("low", OPENING) == Some(100.0), is_drawing_down, "with a limit of {limit} m³/h");
    }
}

#[test]
fn a_volume_that_stays_at_zero_is_frozen_only_if_more_than_a_trickle_flows_out() {
    for (open_flow_m3_h, is_frozen) in [(0.0, false), (2.0, false), (10.0, true), (100.0, true)] {
        let mut town = town_with_pond();
        town.retire("east");
        town.retire("west");
        town.register::<Weather>("sky", None);
        for minute in 0..90 {
            let opening = town.in_force("low", OPENING).unwrap_or(50.0);
            town.report("sky", weather::PRECIPITATION_FORECAST, 1.0);
            town.report("low", VOLUME, 0.0);
            town.report("low", OUTFLOW, open_flow_m3_h * opening / 100.0 * (1.0 + f64::from(minute) / 90.0));
            town.report("low", OPENING, opening);
            town.run_after(MINUTE);
        }
        assert_eq!(town.fallback().contains("frozen"), is_frozen, "{open_flow_m3_h}: {}", town.fallback());
    }
}

#[test]
fn the_time_to_overflow_stays_good_while_the_level_replaces_the_volume() {
    let mut town = town();
    town.set("east", basin::VOLUME_CURVE, "[2,1000]");
    pass(&mut town, MINUTE, &[("east", 200.0), ("west", 200.0)]);
    town.advance(10 * MINUTE);
    town.report("east", basin::LEVEL, 0.4);
    town.run();
    assert_eq!(["east", "west"].map(|name| town.is_uncertain(name, MINUTES_LEFT)), [false, true]);
    assert!(!town.doubts_metric(flood::WATER_HELD));
}

#[test]
fn the_water_held_is_uncertain_while_no_basin_has_a_usable_volume() {
    let mut town = town();
    pass(&mut town, MINUTE, &[("east", 200.0), ("west", 200.0)]);
    town.advance(10 * MINUTE);
    // The level is trusted, but gives no volume without a curve.
    town.report("east", basin::LEVEL, 0.4);
    town.run();
    assert!(town.doubts_metric(flood::WATER_HELD));
}

#[test]
fn a_gate_is_handed_back_and_not_opened_when_the_level_sensor_fails() {
    let mut town = town();
    town.set("low", basin::OUTFLOW_MAX, 80.0);
    let openings = [150.0, -500.0].map(|volume_m3| {
        pass(&mut town, MINUTE, &[("low", volume_m3)]);
        town.ordered("low", OPENING)
    });
    assert!(matches!(openings, [Some(..50.0), None]), "{openings:?}");
    assert!(town.reason("low").starts_with("The gate follows its local control"), "{}", town.reason("low"));
}

#[test]
fn no_gate_is_steered_until_a_person_has_chosen_what_it_may_let_out_but_each_basin_gets_its_warning() {
    let mut town = town_without_settings();
    town.set("low", basin::OUTFLOW_MAX, 80.0);
    let steered = |town: &mut Harness| {
        pass(town, MINUTE, &[("low", 990.0), ("east", 500.0)]);
        assert!(town.reported("low", MINUTES_LEFT).is_some() && !town.is_uncertain("low", MINUTES_LEFT));
        ["low", "east"].map(|name| town.ordered(name, OPENING).is_some())
    };
    assert_eq!(steered(&mut town), [false, false]);
    town.configure(flood::WHEN_FULL, WhenFull::Overflow);
    assert_eq!(steered(&mut town), [true, false]);
    town.configure(flood::UNLIMITED_OUTFLOW, false);
    assert_eq!((steered(&mut town), town.problem().as_str()), ([true, false], ""));
    town.configure(flood::UNLIMITED_OUTFLOW, true);
    assert_eq!(steered(&mut town), [true, true]);
}
