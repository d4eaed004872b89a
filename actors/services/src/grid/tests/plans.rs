//! What the battery plans for, how it reports that, and what it gains.

use kvarter_control::{Series, Tariffs};
use kvarter_conventions::time::MINUTE;
use kvarter_conventions::time::as_f64::HOUR_S;

use super::*;
use crate::grid::battery::{EFFICIENCY, stored_kw};

/// The city a minute before midnight, with a fixed price of 100 EUR/MWh.
fn priced_city() -> Harness {
    let mut city = city();
    city.advance(Duration::from_mins(24 * 60 - 1));
    city.forecast.fixed_price = Some(100.0);
    city
}

/// Runs a battery of 100 kWh that follows its orders through steps of an hour, and returns its charge in percent.
fn follow(city: &mut Harness, mut charge: f64, loads_kw: impl IntoIterator<Item = f64>) -> f64 {
    for load_kw in loads_kw {
        let power_kw = city.in_force("store", POWER_SETPOINT).unwrap_or_default();
        charge += stored_kw(power_kw, EFFICIENCY);
        // A load that never changes would count as frozen.
        let flicker_kw = (city.now.seconds() / HOUR_S).floor() % 2.0 / 1_000.0;
        city.report("station", transformer::ACTIVE_POWER, load_kw + flicker_kw - power_kw);
        city.report("store", battery::ACTIVE_POWER, power_kw);
        city.report("store", battery::STATE_OF_CHARGE, charge);
        city.run();
        city.advance(60 * MINUTE);
    }
    charge
}

/// Hourly loads with a peak in each evening, and a mean of 35 kW.
fn two_days_kw() -> impl Iterator<Item = f64> {
    (0..48).map(|hour| if (17..21).contains(&(hour % 24)) { 85.0 } else { 25.0 })
}

#[test]
fn a_battery_charges_before_the_evening_tariff_and_reports_it() {
    let mut city = priced_city();
    city.forecast.tariffs = Tariffs::decode("[17,200, 21,10]");
    assert!(minute(&mut city, 30.0, 10.0) < Some(0.0));
    let reason = city.reason("store");
    assert!(reason.ends_with("kW at 110 EUR/MWh, to discharge at 17:00 for 300 EUR/MWh."), "{reason}");
    let plan: Vec<f64> = serde_json::from_str(city.reported("store", battery::PLAN).unwrap()).unwrap();
    let discharge = plan.chunks(2).find(|row| row[1] > 0.0).unwrap();
    assert_eq!(discharge[0], city.now.seconds() + 17.0 * HOUR_S);
}

#[test]
fn the_reason_states_the_ordered_power_when_the_load_departs_from_the_plan() {
    for load_kw in [31.0, 60.0, 118.0, 160.0, 0.0] {
        let mut city = priced_city();
        city.forecast.tariffs = Tariffs::decode("[0,-90, 1,200]");
        assert!(minute(&mut city, 30.5, 40.0) < Some(0.0));
        let power_kw = minute(&mut city, load_kw, 40.1).unwrap();
        let verb = if power_kw > 0.0 { "Discharges" } else { "Charges" };
        let expected = format!("{verb} with {} kW", (power_kw.abs() * 10.0).round() / 10.0);
        let reason = city.reason("store");
        assert!(reason.starts_with(&expected) || reason.starts_with("Discharges more"), "{power_kw}: {reason}");
    }
}

#[test]
fn a_battery_waits_for_a_cheap_quarter_of_an_hour() {
    let mut city = priced_city();
    city.configure(grid::PEAK_WEIGHT, 0.0);
    let midnight_s = city.now.seconds() + 60.0;
    let rows = [100.0, 100.0, -50.0, 100.0].into_iter().zip(0..);
    let cells: Vec<f64> = rows.flat_map(|(price, count)| [midnight_s + 900.0 * f64::from(count), price, 0.0]).collect();
    city.report("market", electricity_price::PRICE, 100.0);
    city.report("market", electricity_price::QUARTER_PRICES, &format!("{cells:?}"));
    assert_eq!(minute(&mut city, 30.0, 10.0), Some(0.0));
    assert_eq!(city.reason("store"), "Rests at 100 EUR/MWh, and waits to charge at 00:30 for -50 EUR/MWh.");
    city.advance(29 * MINUTE);
    assert_eq!(minute(&mut city, 31.0, 10.0), Some(-50.0));
}

#[test]
fn a_battery_exports_in_an_expensive_hour_only_if_exports_are_paid() {
    let powers_kw = [0.0, 1.0].map(|share| {
        let mut city = priced_city();
        city.forecast.export_share = share;
        let midnight_s = city.now.seconds() + 60.0;
        let price = |hours: u8| [midnight_s + f64::from(hours) * HOUR_S, if hours == 0 { 900.0 } else { 50.0 }];
        city.forecast.prices = Series::new((0..24).map(price).collect());
        minute(&mut city, 10.0, 90.0).unwrap()
    });
    assert_eq!(powers_kw, [10.0, 50.0]);
}

#[test]
fn a_battery_charges_from_the_grid_before_a_cloudy_day_but_not_before_a_sunny_one() {
    const SUNNY: f64 = 800.0;
    const CLOUDY: f64 = 50.0;
    let radiation = |noon: f64, hour: u8| if (10..15).contains(&(hour % 24)) { noon } else { 0.0 };
    let [before_clouds, before_sun] = [CLOUDY, SUNNY].map(|last_noon| {
        let mut city = priced_city();
        city.advance(MINUTE);
        city.forecast.tariffs = Tariffs::decode("[6,100, 17,300, 22,0]");
        let noons = [SUNNY, CLOUDY, SUNNY, CLOUDY, last_noon];
        let at = |hour: u8| radiation(noons[usize::from(hour / 24)], hour);
        let row = |hour: u8| [city.now.seconds() + f64::from(hour) * HOUR_S, at(hour)];
        city.forecast.solar_radiation = Series::new((0..120).map(row).collect());
        follow(&mut city, 10.0, (0..106).map(|hour| 20.0 - at(hour) / 16.0))
    });
    assert!(before_clouds > 50.0 && before_sun < 20.0, "{before_clouds} {before_sun}");
}

#[test]
fn the_possible_gain_in_advise_mode_equals_the_gain_in_automatic_mode() {
    let [automatic, advising] = [Mode::Automatic, Mode::Advise].map(|mode| {
        let mut city = priced_city();
        city.advance(MINUTE);
        city.set_mode("grid", mode);
        city.forecast.tariffs = Tariffs::decode("[17,200, 21,0]");
        city.forecast.fixed_co2 = Some(100.0);
        follow(&mut city, 10.0, [30.0; 22]);
        city
    });
    // Without sun the baseline rests. The band's 80 kWh cost 8.70 EUR and replace 22.08 EUR, with 13.4 kWh of losses.
    for gain in [automatic.gain(), advising.possible_gain()] {
        assert!((gain.eur.unwrap() - 13.38).abs() < 1.0, "{gain:?}");
        assert!((gain.co2_kg.unwrap() + 1.34).abs() < 0.5, "{gain:?}");
    }
    assert_eq!(advising.gain().eur, None);
}

#[test]
fn in_a_baseline_block_a_battery_follows_its_load_and_the_guard_stays() {
    let mut city = priced_city();
    city.forecast.tariffs = Tariffs::decode("[0,-90, 1,200]");
    city.runs_baseline = true;
    assert_eq!(minute(&mut city, 30.0, 50.0), Some(30.0));
    assert!(city.reason("store").ends_with("a trial runs the previous control in this block."));
    assert_eq!(city.reported("store", battery::PLAN), Some("[]"));
    assert_eq!(minute(&mut city, -20.0, 50.0), Some(-20.0));
    city.report("hall", building::HEAT_PUMP_POWER, 40.0);
    assert_eq!(minute(&mut city, 110.0, 10.0), Some(0.0));
    assert_eq!(city.ordered("hall", HEAT_PUMP_LIMIT), Some(50.0));
}

#[test]
fn a_battery_charges_before_a_recurring_overload_even_if_the_peak_has_no_weight() {
    let mut city = priced_city();
    city.advance(MINUTE);
    city.configure(grid::PEAK_WEIGHT, 0.0);
    let charge = follow(&mut city, 10.0, (0..42).map(|hour| if hour % 24 == 18 { 110.0 } else { 60.0 }));
    assert!(charge > 30.0, "{charge}");
}

#[test]
fn a_battery_that_an_operator_steers_counts_no_gain() {
    let mut city = priced_city();
    city.set("store", POWER_SETPOINT, -10.0);
    follow(&mut city, 10.0, [30.0; 4]);
    assert_eq!((city.gain().amount, city.gain().eur), (0.0, None));
}

#[test]
fn the_gain_is_the_energy_that_is_no_longer_drawn_above_the_mean_load() {
    let mut city = priced_city();
    city.advance(MINUTE);
    let mean_kw: f64 = 35.0;
    let mut charge = 10.0;
    let mut avoided_kwh = 0.0;
    for load_kw in two_days_kw() {
        charge = follow(&mut city, charge, [load_kw]);
        let steered_kw = load_kw - city.in_force("store", POWER_SETPOINT).unwrap();
        // Without sun the baseline rests.
        avoided_kwh += load_kw.max(mean_kw) - steered_kw.max(mean_kw);
    }
    follow(&mut city, charge, [25.0]);
    assert!(avoided_kwh > 30.0, "{avoided_kwh}");
    assert!((city.gain().amount / avoided_kwh - 1.0).abs() < 0.05, "{:?} of {avoided_kwh}", city.gain());
}

#[test]
fn a_new_mean_load_does_not_turn_possible_gain_into_actual_gain() {
    let mut city = priced_city();
    city.advance(MINUTE);
    city.set_mode("grid", Mode::Advise);
    follow(&mut city, 10.0, two_days_kw());
    assert!(city.possible_gain().amount > 30.0, "{:?}", city.possible_gain());
    city.set_mode("grid", Mode::Automatic);
    city.set("store", POWER_SETPOINT, 0.0);
    follow(&mut city, 10.0, [85.0; 24]);
    assert_eq!(city.gain().amount, 0.0);
}

#[test]
fn a_battery_that_falls_short_of_the_order_that_the_baseline_would_give_counts_no_loss() {
    let mut city = priced_city();
    city.forecast.tariffs = Tariffs::decode("[0,800, 1,0]");
    assert_eq!(minute(&mut city, 30.0, 80.0), Some(30.0));
    city.advance(MINUTE);
    city.report("station", transformer::ACTIVE_POWER, 10.0);
    city.report("store", battery::ACTIVE_POWER, 20.0);
    city.report("store", battery::STATE_OF_CHARGE, 79.6);
    city.run();
    assert_eq!((city.gain().amount, city.gain().eur), (0.0, Some(0.0)));
}

#[test]
fn a_battery_that_reports_watts_counts_no_gain_and_is_named() {
    let mut city = priced_city();
    for count in 0..5 {
        city.advance(MINUTE);
        city.report("station", transformer::ACTIVE_POWER, 25.0 + f64::from(count));
        city.report("store", battery::ACTIVE_POWER, 5_000.0);
        city.report("store", battery::STATE_OF_CHARGE, 50.0 - f64::from(count) / 12.0);
        city.run();
    }
    assert_eq!((city.gain().amount, city.gain().eur), (0.0, None));
    assert!(city.fallback().contains(text::CONTRADICTS_CHARGE), "{}", city.fallback());
}
