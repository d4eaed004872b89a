//! The gain against the true difference from the baseline, and the baseline in a trial.

use kvarter_control::Series;
use kvarter_control::kinds::weather;
use kvarter_control::test_harness::SensorFault;
use kvarter_conventions::time::HOUR;
use kvarter_conventions::time::as_f64::HOUR_S;

use super::*;

#[test]
fn fans_gain_by_the_cube_of_their_flow_and_advice_by_the_flow_that_the_co2_needs() {
    let gains = [Mode::Automatic, Mode::Advise].map(|mode| {
        let mut town = town();
        town.set_mode("buildings", mode);
        town.configure(buildings::PREVIOUS_AIR_FLOW, 100.0);
        town.set("hall", building::FAN_RATING, 10.0);
        town.report("hall", AIR_FLOW, 60.0);
        town.report("hall", PEOPLE_OCCUPANCY, 9);
        town.report("hall", CO2, 1_170.0);
        town.run();
        town.run_after(HOUR / 2);
        [town.gain().amount, town.possible_gain().amount]
    });
    // Half an hour at 60 %. The CO2 would need 90 %.
    assert_eq!(gains, [[3.92, 0.0], [0.0, 1.355]]);
}

/// A hall with 1 kW of loss for each kelvin, and as much again with full ventilation.
struct Hall {
    town: Harness,
    steps: u32,
    indoor_c: f64,
    energy_kwh: f64,
    /// How far the service's time is behind that of the readings.
    behind_s: f64,
}

/// Gets the power and the counter, in kW and kWh.
type Meter = fn(&mut Harness, f64, f64);

const STEPS_IN_HOUR: u32 = 3;
const CAPACITY_KWH_K: f64 = 40.0;
const HEAT_PUMP_KW: f64 = 80.0;

impl Hall {
    fn new() -> Self {
        let mut town = town();
        town.register::<Weather>("mast", None);
        town.set("hall", OPENING_HOURS, WORKING_WEEK);
        town.configure(buildings::PREVIOUS_LEAD, 10.0);
        Self { town, steps: 0, indoor_c: 20.0, energy_kwh: 0.0, behind_s: 0.0 }
    }

    /// Returns the energy of these days.
    fn play(&mut self, days: u32, meter: Meter) -> f64 {
        let before_kwh = self.energy_kwh;
        let step_h = 1.0 / f64::from(STEPS_IN_HOUR);
        for _ in 0..days * 24 * STEPS_IN_HOUR {
            self.steps += 1;
            let outdoor_c = 4.0 * (f64::from(self.steps) / 50.0).sin();
            let efficiency = balance::efficiency(outdoor_c);
            let setpoint_c = self.town.in_force("hall", TEMPERATURE_SETPOINT).unwrap_or(20.0);
            let air_percent = self.town.in_force("hall", AIR_FLOW).unwrap_or(0.0);
            let loss_kw = (1.0 + air_percent / 100.0) * (self.indoor_c - outdoor_c);
            let wanted_kw = loss_kw + CAPACITY_KWH_K * (setpoint_c - self.indoor_c) / step_h;
            let power_kw = (wanted_kw / efficiency).clamp(0.0, HEAT_PUMP_KW);
            self.indoor_c += (power_kw * efficiency - loss_kw) * step_h / CAPACITY_KWH_K;
            self.energy_kwh += power_kw * step_h;
            self.town.advance(HOUR / STEPS_IN_HOUR);
            self.town.report("mast", weather::TEMPERATURE, outdoor_c);
            self.town.report("hall", TEMPERATURE, self.indoor_c);
            self.town.report("hall", TEMPERATURE_SETPOINT, setpoint_c);
            self.town.report("hall", AIR_FLOW, air_percent);
            self.town.report("hall", CO2, 500.0 + f64::from(self.steps % 2));
            meter(&mut self.town, power_kw, self.energy_kwh);
            let now = self.town.now;
            self.town.now = now.plus_seconds(-self.behind_s);
            self.town.run();
            self.town.now = now;
        }
        self.energy_kwh - before_kwh
    }
}

fn report_power(town: &mut Harness, power_kw: f64, _energy_kwh: f64) {
    town.report("hall", building::HEAT_PUMP_POWER, power_kw);
}

fn report_counter(town: &mut Harness, _power_kw: f64, energy_kwh: f64) {
    town.report("hall", ENERGY_CONSUMED, energy_kwh);
}

#[test]
fn the_gain_from_either_meter_is_within_a_tenth_of_the_true_saving() {
    let mut fixed = Hall::new();
    fixed.town.runs_baseline = true;
    fixed.play(7, report_power);
    let fixed_kwh = fixed.play(7, report_power);
    assert_eq!(fixed.town.gain().amount, 0.0);
    for meter in [report_power, report_counter] {
        let mut hall = Hall::new();
        hall.play(7, meter);
        let before_kwh = hall.town.gain().amount;
        let true_kwh = fixed_kwh - hall.play(7, meter);
        let gain_kwh = hall.town.gain().amount - before_kwh;
        assert!(true_kwh > 300.0 && (gain_kwh / true_kwh - 1.0).abs() < 0.1, "{gain_kwh} of {true_kwh} kWh");
    }
}

#[test]
fn a_building_without_a_meter_gains_by_its_yearly_heat_or_else_nothing_and_is_named() {
    let mut hall = Hall::new();
    hall.play(2, |_, _, _| {});
    assert_eq!(hall.town.gain().amount, 0.0);
    let fallback = hall.town.fallback();
    assert!(fallback.contains("hall has no `fanRating`") && fallback.contains("or `yearlyHeat`"), "{fallback}");
    hall.town.set("hall", building::YEARLY_HEAT, 86_400.0);
    hall.play(2, |_, _, _| {});
    let gain = hall.town.gain();
    assert!(gain.amount > 0.0 && (gain.eur.unwrap() - 0.08 * gain.amount).abs() < 0.01, "{gain:?}");
}

#[test]
fn without_a_weather_station_heating_gains_by_the_forecast() {
    let gains_kwh = [Some(0.0), None].map(|forecast_c| {
        let mut hall = Hall::new();
        hall.town.inject(Weather::NAME, weather::TEMPERATURE.key.name, SensorFault::Missing);
        let row = |hour: u32| Some([START.seconds() + f64::from(hour) * HOUR_S, forecast_c?]);
        hall.town.forecast.temperatures = Series::new((0..72).filter_map(row).collect());
        hall.play(2, report_power);
        hall.town.gain().amount
    });
    assert!(gains_kwh[0] > 10.0 && gains_kwh[1] == 0.0, "{gains_kwh:?}");
}

#[test]
fn a_meter_in_watts_or_watt_hours_gains_nothing_until_it_is_corrected() {
    let power_w: Meter = |town, power_kw, energy_kwh| report_power(town, 1e3 * power_kw, energy_kwh);
    let counter_wh: Meter = |town, power_kw, energy_kwh| report_counter(town, power_kw, 1e3 * energy_kwh);
    for (meter, attribute) in [(power_w, "heatPumpPower"), (counter_wh, "energyConsumed")] {
        let mut hall = Hall::new();
        hall.play(2, meter);
        assert_eq!(hall.town.gain().amount, 0.0);
        let fallback = hall.town.fallback();
        assert!(fallback.contains(&format!("hall has too high a `{attribute}` for its size")), "{fallback}");
        let energy_kwh = hall.play(2, report_power);
        let gain_kwh = hall.town.gain().amount;
        assert!(gain_kwh != 0.0 && gain_kwh.abs() < energy_kwh / 2.0, "{gain_kwh} of {energy_kwh} kWh");
    }
}

#[test]
fn a_counter_that_jumps_once_keeps_its_heat_balance() {
    let gains_kwh = [0.0, 1e6].map(|jump_kwh| {
        let mut hall = Hall::new();
        hall.play(7, report_counter);
        let before_kwh = hall.town.gain().amount;
        hall.energy_kwh += jump_kwh;
        hall.play(1, report_counter);
        hall.town.gain().amount - before_kwh
    });
    assert!((gains_kwh[1] / gains_kwh[0] - 1.0).abs() < 0.05, "{gains_kwh:?}");
}

#[test]
fn false_zeros_of_a_counter_keep_its_heat_balance() {
    let mut hall = Hall::new();
    hall.energy_kwh = 1e5;
    hall.play(2, |town, power_kw, energy_kwh| {
        let is_zero = town.now.seconds() / HOUR_S % 8.0 < 2.0;
        report_counter(town, power_kw, if is_zero { 0.0 } else { energy_kwh });
    });
    assert!(!hall.town.fallback().contains("too high"), "{}", hall.town.fallback());
}

#[test]
fn a_service_that_is_behind_learns_no_heat_balance_from_later_readings() {
    let is_learnt = [0.0, HOUR_S].map(|behind_s| {
        let mut hall = Hall { behind_s, ..Hall::new() };
        hall.play(4, report_power);
        !hall.town.fallback().contains("until its heat balance is learnt")
    });
    assert_eq!(is_learnt, [true, false]);
}

/// Without prices, `fallback` would be too full for the remarks on the gain.
fn report_price(town: &mut Harness, _: f64, _: f64) {
    town.report("market", electricity_price::PRICE, 40.0);
}

#[test]
fn a_silent_counter_is_named_before_the_remarks_on_the_gain() {
    let mut hall = Hall::new();
    hall.town.register::<ElectricityPrice>("market", None);
    hall.town.report("hall", PEOPLE_OCCUPANCY, 9);
    hall.play(1, report_price);
    let fallback = hall.town.fallback();
    let places = ["`peopleOccupancy`", "`fanRating`"].map(|word| fallback.find(word));
    assert!(matches!(places, [Some(fault), Some(remark)] if fault < remark), "{fallback}");
}

#[test]
fn ratings_in_watts_or_watt_hours_gain_nothing() {
    let mut hall = Hall::new();
    hall.town.register::<ElectricityPrice>("market", None);
    hall.town.set("hall", building::FAN_RATING, 3_000.0);
    hall.town.set("hall", building::YEARLY_HEAT, 86_400_000.0);
    hall.play(1, report_price);
    assert_eq!(hall.town.gain().amount, 0.0);
    let fallback = hall.town.fallback();
    assert!(fallback.contains("too high a `fanRating`") && fallback.contains("too high a `yearlyHeat`"), "{fallback}");
}

#[test]
fn without_co2_a_trial_keeps_the_previous_air_flow_unless_the_people_need_more() {
    let flows = [60.0, 10.0].map(|previous_percent| {
        let mut town = town();
        town.runs_baseline = true;
        town.configure(buildings::PREVIOUS_AIR_FLOW, previous_percent);
        town.set("hall", building::PEOPLE_CAPACITY, 100);
        town.report("hall", PEOPLE_OCCUPANCY, 40);
        town.report("hall", AIR_FLOW, previous_percent);
        town.run();
        town.ordered("hall", AIR_FLOW)
    });
    assert_eq!(flows, [Some(60.0), Some(30.0)]);
}

#[test]
fn the_baseline_heats_for_the_same_time_with_learnt_hours_as_with_entered_ones() {
    let mut town = town();
    town.runs_baseline = true;
    for hour in 0..8 * 24 {
        town.now = START.plus_seconds((f64::from(hour) + 0.5) * HOUR_S);
        town.report(
            "hall",
            PEOPLE_OCCUPANCY,
            if (8..16).contains(&(hour % 24)) { 50 + i64::from(hour % 2) } else { 0 },
        );
        town.run();
    }
    let orders = [("03:55", 0), ("04:05", 0), ("14:55", 50), ("15:05", 51), ("16:05", 0)].map(|(hour, people)| {
        town.now = time(&format!("2026-01-13T{hour}+01"));
        town.report("hall", PEOPLE_OCCUPANCY, people);
        town.run();
        town.ordered("hall", TEMPERATURE_SETPOINT).unwrap()
    });
    assert_eq!(orders, [16.0, 20.5, 20.5, 20.2, 16.0]);
}

#[test]
fn values_that_an_operator_holds_count_no_gain() {
    let mut hall = Hall::new();
    hall.town.set("hall", building::FAN_RATING, 10.0);
    hall.town.set("hall", TEMPERATURE_SETPOINT, 12.0);
    hall.town.set("hall", AIR_FLOW, 10.0);
    hall.play(4, report_power);
    assert_eq!(hall.town.gain().amount, 0.0);
}

#[test]
fn a_trial_runs_fixed_times_and_a_constant_air_flow_and_reports_the_comfort() {
    let mut town = town();
    town.set("hall", OPENING_HOURS, WORKING_WEEK);
    town.runs_baseline = true;
    let orders = ["03:55", "04:00", "08:00", "16:00"].map(|hour| {
        town.now = time(&format!("2026-01-05T{hour}+01"));
        town.report("hall", TEMPERATURE, 17.0);
        town.report("hall", AIR_FLOW, town.ordered("hall", AIR_FLOW).unwrap_or(0.0));
        town.run();
        [TEMPERATURE_SETPOINT, AIR_FLOW].map(|attribute| town.ordered("hall", attribute).unwrap())
    });
    assert_eq!(orders, [[16.0, 0.0], [20.5, 0.0], [20.5, 75.0], [16.0, 0.0]]);
    assert!(town.reason("hall").ends_with("since a trial runs the previous control in this block."));
    assert_eq!(
        [buildings::COMFORT_SHARE, buildings::TEMPERATURE_IN_USE].map(|it| town.metric(it)),
        [Some(0.0), Some(17.0)]
    );
    town.now = time("2026-01-05T16:05+01");
    town.report("hall", AIR_FLOW, 0.0);
    town.report("hall", CO2, 1_300.0);
    town.run();
    assert!(town.ordered("hall", AIR_FLOW).unwrap() >= 30.0, "the CO2 limit stays in force");
}

#[test]
fn a_silent_building_stops_gaining() {
    let mut hall = Hall::new();
    hall.play(2, report_power);
    let gains_kwh = [(); 16].map(|()| {
        hall.town.report("mast", weather::TEMPERATURE, 0.0);
        hall.town.run_after(HOUR / 2);
        hall.town.gain().amount
    });
    assert!(gains_kwh[0] != gains_kwh[5] && gains_kwh[5] == gains_kwh[15], "{gains_kwh:?}");
}

#[test]
fn fans_that_stand_still_against_their_order_gain_nothing() {
    let mut town = town();
    town.set("hall", building::FAN_RATING, 10.0);
    town.report("hall", AIR_FLOW, 0.0);
    town.report("hall", PEOPLE_OCCUPANCY, 9);
    town.run();
    town.run_after(HOUR / 2);
    assert_eq!(town.gain().amount, 0.0);
}

#[test]
fn a_building_that_cools_slowly_gets_more_days_to_settle() {
    let days = [30.0, 100.0, 250.0].map(|time_constant_h: f64| {
        let mut town = town();
        town.set("hall", OPENING_HOURS, WORKING_WEEK);
        let mut indoor_c = 20.5_f64;
        for step in 0..5 * 48 {
            town.advance(HOUR / 2);
            town.report("hall", TEMPERATURE, indoor_c + f64::from(step % 2) / 100.0);
            town.run();
            let setpoint_c = town.ordered("hall", TEMPERATURE_SETPOINT).unwrap();
            indoor_c = setpoint_c.clamp(indoor_c * (1.0 - 0.5 / time_constant_h), indoor_c + 0.5);
        }
        town.metric(buildings::SETTLING_DAYS)
    });
    assert_eq!(days, [Some(1), Some(2), Some(3)]);
}
