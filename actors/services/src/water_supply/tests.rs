//! A tank of 500 m³ with two pumps of 50 m³/h.

mod safety;
mod tariff;

use kvarter_control::kinds::water_pump::{ACTIVE_POWER, FLOW, RUNNING};
use kvarter_control::kinds::water_tank::{self, CAPACITY, LEVEL};
use kvarter_control::kinds::{ElectricityPrice, electricity_price};
use kvarter_control::test_harness::Harness;

use super::*;

const PUMPS: [&str; 2] = ["p1", "p2"];

fn service() -> Harness {
    let mut works = Harness::new::<WaterSupply>();
    works.configure(water_supply::LEVEL_MIN, 50.0);
    works.configure(water_supply::PRESSURE_MIN, 2.0);
    works.configure(water_supply::PUMPS_MAX, 100);
    works
}

fn works(pumps: &[&str]) -> Harness {
    let mut works = service();
    works.register::<WaterTank>("tank", None);
    works.set("tank", CAPACITY, 500.0);
    for pump in pumps {
        works.register::<WaterPump>(pump, None);
        works.label(pump, "tank", "tank");
        works.set(pump, water_pump::START_LEVEL, 75.5);
        works.set(pump, water_pump::STOP_LEVEL, 99.0);
    }
    works
}

fn report_pump(works: &mut Harness, pump: &str, is_running: bool, flow_m3_h: f64) {
    works.report(pump, RUNNING, is_running);
    works.report(pump, FLOW, flow_m3_h);
    works.report(pump, ACTIVE_POWER, flow_m3_h / 5.0);
}

fn orders(works: &Harness) -> [Option<bool>; 2] {
    PUMPS.map(|pump| works.ordered(pump, RUNNING))
}

/// A period in which the pumps follow their orders, except that `p1` may report something else.
fn pass(works: &mut Harness, level: f64, first_pump: Option<(bool, f64)>) -> [Option<bool>; 2] {
    works.advance(WaterSupply::PERIOD);
    for (pump, order) in PUMPS.into_iter().zip(orders(works)) {
        let is_running = order == Some(true);
        report_pump(works, pump, is_running, 50.0 * f64::from(is_running));
    }
    if let Some((is_running, flow_m3_h)) = first_pump {
        report_pump(works, "p1", is_running, flow_m3_h);
    }
    works.report("tank", LEVEL, level);
    works.run();
    orders(works)
}

/// Periods with a use of 20 m³/h. Returns the true level. `sensor` gives the reported one.
fn operate(works: &mut Harness, mut level: f64, periods: usize, sensor: impl Fn(f64) -> f64) -> f64 {
    for _ in 0..periods {
        let running = orders(works).iter().filter(|order| **order == Some(true)).count() as f64;
        level += (50.0 * running - 20.0) / 20.0;
        pass(works, sensor(level), None);
    }
    level
}

#[test]
fn a_tank_is_filled_in_cheap_hours_stays_in_its_band_and_answers_low_pressure() {
    let mut works = works(&["pump"]);
    works.register::<WaterGauge>("end", None);
    works.label("end", "tank", "tank");
    works.register::<ElectricityPrice>("market", None);
    works.set("tank", CAPACITY, 1_000.0);
    works.set("tank", water_tank::LEVEL_MAX, 90.0);
    let price = |hour: i32| if hour % 24 < 8 { 20.0 } else { 90.0 };
    let mut level = 70.0;
    let mut is_running = false;
    for quarter in 1..2 * 96 + 80 {
        let coming: Vec<f64> = (1..24).map(|ahead| price((quarter - 1) / 4 + ahead)).collect();
        works.report("market", electricity_price::COMING_PRICES, &format!("{coming:?}"));
        works.advance(WaterSupply::PERIOD);
        works.report("market", electricity_price::PRICE, price(quarter / 4));
        works.report("tank", LEVEL, level);
        report_pump(&mut works, "pump", is_running, 80.0 * f64::from(is_running));
        works.run();
        is_running = works.ordered("pump", RUNNING) == Some(true);
        level += (80.0 * f64::from(is_running) - 20.0) / 40.0;
        assert!((50.0..91.0).contains(&level), "{level}");
        assert!(!is_running || price(quarter / 4) == 20.0, "it runs in the dear quarter {quarter}");
    }
    works.report("end", water_gauge::PRESSURE, 1.0);
    works.run_after(WaterSupply::PERIOD);
    assert_eq!(works.ordered("pump", RUNNING), Some(true));
    assert_eq!(works.reason("pump"), "Runs at any price, since a gauge reads less than 2 bar.");
}

#[test]
fn a_pump_is_not_learnt_from_the_period_in_which_its_switch_has_started_it() {
    let mut works = works(&PUMPS);
    works.set_mode("water-supply", Mode::Advise);
    pass(&mut works, 60.0, None);
    pass(&mut works, 59.5, Some((true, 10.0)));
    assert_ne!(works.learning(), "");
    pass(&mut works, 61.0, Some((true, 50.0)));
    assert_eq!(works.learning(), "");
}

#[test]
fn pumps_start_by_their_order_before_their_names() {
    let mut works = works(&PUMPS);
    works.set("p2", water_pump::START_ORDER, 1);
    assert_eq!(pass(&mut works, 60.0, None), [Some(false), Some(true)]);
    assert_eq!(works.learning(), "has learnt the demand and the first pump of 0 of 1 tanks");
    pass(&mut works, 61.5, None);
    assert_eq!(works.learning(), "");
}

#[test]
fn without_its_level_a_tank_is_left_to_the_switches_of_its_pumps() {
    let mut works = works(&PUMPS);
    operate(&mut works, 70.0, 8, |level| level);
    works.advance(Duration::from_mins(30));
    PUMPS.iter().for_each(|pump| report_pump(&mut works, pump, false, 0.0));
    works.run();
    assert_eq!(orders(&works), [None; 2]);
    assert_eq!(
        works.problem(),
        "tank: `level` is older than 20 min (The tank's pumps follow their own level switches)"
    );
}

#[test]
fn the_next_pump_takes_over_from_one_that_has_tripped_before_anything_is_learnt() {
    let mut works = works(&PUMPS);
    let orders = [60.0, 57.5, 55.0].map(|level| pass(&mut works, level, Some((false, 0.0))));
    assert_eq!(orders[2], [None, Some(true)]);
    assert!(works.problem().starts_with("p1: does not follow the desired `running`"), "{}", works.problem());
}

#[test]
fn the_next_pump_takes_over_from_one_that_runs_without_flow_until_that_lifts_again() {
    let mut works = works(&PUMPS);
    pass(&mut works, 60.0, None);
    pass(&mut works, 59.0, Some((true, 0.0)));
    assert_eq!(pass(&mut works, 58.0, Some((true, 0.0))), [None, Some(true)]);
    assert_eq!(pass(&mut works, 59.5, None)[0], None);
    assert_eq!(works.problem(), "p1 runs without `flow`, and is left to its own switches");
    assert!(pass(&mut works, 62.0, Some((true, 50.0)))[0].is_some());
}

#[test]
fn a_booster_without_flow_is_no_fault() {
    let mut works = works(&PUMPS);
    for level in [30.0, 31.0, 32.0, 33.0] {
        works.advance(WaterSupply::PERIOD);
        report_pump(&mut works, "p1", true, 50.0);
        report_pump(&mut works, "p2", true, 0.0);
        works.report("p2", ACTIVE_POWER, 4.0);
        works.report("tank", LEVEL, level);
        works.run();
    }
    assert_eq!((orders(&works), works.fallback()), ([Some(true); 2], ""));
}

#[test]
fn a_level_that_is_frozen_from_the_start_releases_the_pumps_after_two_hours() {
    for level in [45.0, 95.0] {
        let mut works = works(&PUMPS);
        operate(&mut works, level, 9, |_| level);
        assert_eq!(orders(&works), [None; 2]);
        assert_eq!(works.problem(), "tank has a frozen `level`, so its pumps follow their own switches");
        assert!(pass(&mut works, level + 1.0, None)[0].is_some());
    }
}

#[test]
fn a_level_that_freezes_while_all_pumps_run_releases_them_within_half_an_hour() {
    let mut works = works(&PUMPS);
    let level = operate(&mut works, 20.0, 4, |level| level);
    operate(&mut works, level, 2, |_| level);
    assert_eq!(orders(&works), [None; 2]);
}

#[test]
fn a_level_with_a_sudden_offset_releases_the_pumps_until_it_jumps_back() {
    let mut works = works(&PUMPS);
    let level = operate(&mut works, 55.0, 4, |level| level);
    let level = operate(&mut works, level, 6, |level| level + 25.0);
    assert_eq!(orders(&works), [None; 2]);
    assert_eq!(works.problem(), "tank has a `level` that has jumped, so its pumps follow their own switches");
    operate(&mut works, level, 1, |level| level);
    assert_eq!(works.problem(), "");
}

#[test]
fn a_sensor_with_steps_of_two_percent_releases_nothing() {
    let mut works = works(&PUMPS);
    let mut level = 70.0;
    for _ in 0..96 {
        level = operate(&mut works, level, 1, |level| (level / 2.0).floor() * 2.0);
        assert_eq!(works.fallback(), "");
    }
}

#[test]
fn a_tank_near_empty_or_full_wins_over_the_plan() {
    assert_eq!(pass(&mut works(&PUMPS), 30.0, None), [Some(true); 2]);
    let mut works = works(&PUMPS);
    // The level falls so fast that no number of pumps seems enough.
    for level in [88.0, 80.0, 72.0] {
        pass(&mut works, level, None);
    }
    assert_eq!(orders(&works), [Some(true); 2]);
    works.set("tank", water_tank::LEVEL_MAX, 60.0);
    assert_eq!(pass(&mut works, 64.0, None), [Some(false); 2]);
}

#[test]
fn missing_inputs_are_named_until_they_are_supplied() {
    let mut works = service();
    works.register::<WaterTank>("tank", None);
    works.register::<WaterPump>("pump", None);
    let fallback = |works: &mut Harness| {
        works.advance(WaterSupply::PERIOD);
        works.report("tank", LEVEL, 60.0);
        works.report("pump", RUNNING, false);
        works.run();
        works.fallback().to_owned()
    };
    assert_eq!(fallback(&mut works), "pump: `flow` is missing, tank: `capacity` is missing");
    works.set("tank", CAPACITY, 500.0);
    works.report("pump", FLOW, 0.0);
    let unlinked = "tank has no pump: set `tank` of its pumps, pump is not controlled, since its `tank` names no tank";
    assert_eq!(fallback(&mut works), unlinked);
    works.set("pump", water_pump::TANK, "tank");
    works.report("pump", FLOW, 0.0);
    assert_eq!(fallback(&mut works), "");
    assert_eq!(works.ordered("pump", RUNNING), Some(true));
}

/// A period in which only one of the pumps reports. It follows its order.
fn pass_with_only(works: &mut Harness, pump: &str, level: f64) -> [Option<bool>; 2] {
    works.advance(WaterSupply::PERIOD);
    let is_running = works.ordered(pump, RUNNING) == Some(true);
    report_pump(works, pump, is_running, 50.0 * f64::from(is_running));
    works.report("tank", LEVEL, level);
    works.run();
    orders(works)
}

#[test]
fn a_standby_pump_that_reports_only_on_change_is_no_fault_and_runs_in_an_emergency() {
    let mut works = works(&PUMPS);
    works.set("tank", water_tank::LEVEL_MAX, 60.0);
    pass(&mut works, 70.0, None);
    for level in [69.0, 68.0, 67.0] {
        assert_eq!(pass_with_only(&mut works, "p1", level), [Some(false); 2]);
        assert_eq!(works.problem() + works.fallback(), "");
    }
    works.set("tank", water_tank::LEVEL_MAX, 95.0);
    works.set("tank", water_tank::LEVEL_MIN, 80.0);
    assert_eq!(pass_with_only(&mut works, "p1", 66.0), [Some(true); 2]);
}

#[test]
fn a_pump_that_used_to_report_at_rest_is_named_when_it_falls_silent() {
    let mut works = works(&PUMPS);
    works.set("tank", water_tank::LEVEL_MAX, 60.0);
    for level in [74.0, 73.0, 72.0, 71.0, 70.0] {
        pass(&mut works, level, None);
    }
    pass_with_only(&mut works, "p1", 69.0);
    assert_eq!(works.fallback(), "");
    assert_eq!(pass_with_only(&mut works, "p1", 68.0), [Some(false); 2]);
    assert_eq!(works.fallback(), "p2 is at rest, and no longer reports its `flow`");
}

#[test]
fn a_silent_pump_that_should_run_is_left_out_until_it_reports() {
    for is_running in [false, true] {
        let mut works = works(&PUMPS);
        pass(&mut works, 60.0, Some((is_running, 50.0 * f64::from(is_running))));
        pass_with_only(&mut works, "p2", 59.0);
        for level in [58.0, 57.0, 56.0] {
            assert_eq!(pass_with_only(&mut works, "p2", level), [None, Some(true)]);
            assert!(works.problem().starts_with("p1"), "{}", works.problem());
        }
        assert!(pass(&mut works, 57.0, None)[0].is_some());
    }
}

#[test]
fn an_offset_that_first_drives_the_level_to_the_end_of_its_range_is_not_trusted_later() {
    for (offset, problem) in [(30.0, "tank has a `level` that has jumped"), (0.0, "")] {
        let mut works = works(&PUMPS);
        works.set("tank", water_tank::LEVEL_MAX, 70.0);
        let level = operate(&mut works, 79.0, 4, |level| level);
        let level = operate(&mut works, level, 8, |_| 110.0);
        operate(&mut works, level, 4, |level| level + offset);
        assert_eq!(works.problem().split(',').next(), Some(problem));
    }
}

#[test]
fn a_tank_does_not_spill_although_its_level_is_five_minutes_old() {
    for mut level in [60.3, 61.3, 62.3, 63.3] {
        let mut works = works(&PUMPS);
        works.register::<ElectricityPrice>("market", None);
        for _ in 0..24 {
            let running = orders(&works).iter().filter(|order| **order == Some(true)).count() as f64;
            level += (50.0 * running - 5.0) / 20.0;
            assert!(level < 100.0, "{level}");
            works.report("market", electricity_price::PRICE, -10.0);
            pass(&mut works, level - (50.0 * running - 5.0) / 60.0, None);
        }
        assert!(level > 90.0, "{level}");
    }
}

#[test]
fn a_trial_leaves_the_pumps_to_their_switches_while_the_tank_keeps_its_minimum() {
    let mut works = works(&PUMPS);
    let level = operate(&mut works, 50.0, 4, |level| level);
    works.runs_baseline = true;
    assert_eq!(pass(&mut works, level, None), [None; 2]);
    assert_eq!(works.reason("p1"), "Follows its own switches, since a trial runs the previous control in this block.");
    let is_steered = [53.0, 51.0, 49.0, 51.0, 53.0].map(|level| pass(&mut works, level, None)[0] == Some(true));
    assert_eq!(is_steered, [false, false, true, true, false]);
    assert_eq!(works.metric(water_supply::RESERVE), Some(3.0));
}

/// The pumps have the same `startOrder` and a `ratedFlow` of 60 m³/h, and only one may run.
fn duty_and_standby() -> Harness {
    let mut works = works(&PUMPS);
    works.set("tank", water_tank::PUMPS_MAX, 1);
    for pump in PUMPS {
        works.set(pump, water_pump::START_ORDER, 1);
        works.set(pump, water_pump::RATED_FLOW, 60.0);
    }
    works
}

/// A period in which the pumps follow their orders, and report only that.
fn pass_without_meters(works: &mut Harness, level: f64) -> [Option<bool>; 2] {
    works.advance(WaterSupply::PERIOD);
    for (pump, order) in PUMPS.into_iter().zip(orders(works)) {
        works.report(pump, RUNNING, order == Some(true));
    }
    works.report("tank", LEVEL, level);
    works.run();
    orders(works)
}

#[test]
fn pumps_without_meters_keep_the_band_and_take_turns_without_running_together() {
    let mut works = duty_and_standby();
    let mut level = 70.0;
    let mut periods = [0, 0];
    for period in 0..2 * 96 {
        let runs = pass_without_meters(&mut works, level).map(|order| order == Some(true));
        assert_ne!(runs, [true; 2]);
        periods = [0, 1].map(|index| periods[index] + i32::from(runs[index]));
        // They lift a sixth less than their rating.
        level += (50.0 * f64::from(runs.contains(&true)) - 20.0) / 20.0;
        assert!((50.0..100.5).contains(&level) && works.problem().is_empty(), "{level} in period {period}");
    }
    assert!(periods.iter().all(|periods| (25..55).contains(periods)), "{periods:?}");
}

#[test]
fn the_true_flow_of_a_pump_with_a_wrong_rating_is_learnt_from_the_level() {
    let mut works = duty_and_standby();
    let mut level = 70.0;
    for _ in 0..2 * 96 {
        let runs = pass_without_meters(&mut works, level).contains(&Some(true));
        level += (100.0 * f64::from(runs) - 20.0) / 20.0;
    }
    // Items follow the state and the service's own twin. The tank is the first field of its item.
    let tank = Tank::decode_length_delimited(&works.stored()[2][1..]).unwrap();
    let learnt_m3_h = [
        tank.lifts(1)[1].flow_m3_h,
        (0..24).map(|hour| tank.expected_use_m3_h(DayHour::of_working_day(hour))).sum::<f64>() / 24.0,
    ];
    assert!((learnt_m3_h[0] - 100.0).abs() < 5.0 && (learnt_m3_h[1] - 20.0).abs() < 2.0, "{learnt_m3_h:?}");
}

#[test]
fn a_pump_that_never_rests_hands_over_after_a_day_and_stops_before_the_other_starts() {
    let mut works = duty_and_standby();
    let mut seen: Vec<_> = (0..110)
        .map(|period| pass_without_meters(&mut works, 30.0 + f64::from(period % 2)).map(Option::unwrap))
        .collect();
    assert_eq!(seen[96], [true, false]);
    seen.dedup();
    assert_eq!(seen, [[true, false], [false, false], [false, true]]);
    assert_eq!(works.reason("p1"), "Off, since at most 1 of the tank's pumps may run together.");
}

#[test]
fn a_pump_that_an_operator_runs_counts_against_the_limit() {
    let mut works = duty_and_standby();
    works.set("p2", RUNNING, true);
    assert_eq!(pass_without_meters(&mut works, 30.0)[0], Some(false));
}

#[test]
fn a_pump_that_is_out_of_service_counts_against_the_limit_while_it_is_kept_running() {
    for is_running in [true, false] {
        let mut works = duty_and_standby();
        works.set("p2", RUNNING, is_running);
        works.take_out_of_service("p2");
        let [p1, p2] = pass_without_meters(&mut works, 30.0);
        assert_eq!((p1 == Some(true), p2), (!is_running, None));
    }
}

#[test]
fn a_tank_that_keeps_falling_under_an_unmetered_duty_pump_is_left_to_the_switches() {
    let mut works = duty_and_standby();
    let orders = [44.0, 42.0, 40.0, 38.0, 41.0, 46.0].map(|level| pass_without_meters(&mut works, level));
    assert_eq!(orders.map(|orders| orders == [None; 2]), [false, false, false, true, true, false]);
}

#[test]
fn the_standby_pump_takes_over_from_an_unmetered_one_that_does_not_answer() {
    let mut works = duty_and_standby();
    pass_without_meters(&mut works, 60.0);
    pass_with_only(&mut works, "p2", 59.0);
    assert_eq!(pass_with_only(&mut works, "p2", 58.0), [None, Some(true)]);
    assert_eq!(works.problem(), "p1 does not answer its order, and is left to its own switches");
}
