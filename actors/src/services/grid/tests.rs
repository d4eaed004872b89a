//! A transformer of 100 kW with a battery, a heat pump, a solar plant and a wind turbine.

use super::*;
use crate::service::trial::Trial;

fn city() -> Trial<Grid> {
    Trial::with(&[
        ("station", TRANSFORMER, &[]),
        ("store", BATTERY, &[]),
        ("hall", "building", &[]),
        ("roof", "solar", &[]),
        ("mill", WIND, &[]),
        ("market", MARKET, &[]),
    ])
}

/// What the battery is to give after a minute with this load and charge.
fn minute(city: &mut Trial<Grid>, load_kw: f64, charge: f64, more: &[(&str, &str, f64)]) -> f64 {
    let store = [("store", POWER, 0.0), ("store", "capacity", 100.0), ("store", "stateOfCharge", charge)];
    city.after(1, &[&[("station", POWER, load_kw), ("station", "powerRating", 100.0)], &store[..], more].concat());
    city.wished("store", "powerSetpoint").unwrap()
}

#[test]
fn a_battery_charges_before_dear_hours_and_gives_in_them() {
    let [cheap, dear] = [10.0, 300.0].map(|price| {
        let mut city = city();
        city.say("market", "comingPrices", &format!("{:?}", [100; 23]), city.now);
        city.after(14, &[("market", "price", price)]);
        minute(&mut city, 30.0, 50.0, &[])
    });
    assert!(cheap < -1.0 && dear > 5.0, "{cheap} {dear}");
}

#[test]
fn the_battery_takes_an_overload_until_it_is_empty_and_then_the_heat_pump_gives_way() {
    let (mut city, hall) = (city(), [("hall", "heatPumpPower", 40.0), ("hall", "heatPumpRating", 40.0)]);
    assert!(minute(&mut city, 110.0, 50.0, &hall) >= 20.0);
    assert_eq!(city.wished("hall", "heatPumpLimit"), Some(100.0));
    assert_eq!(minute(&mut city, 110.0, 10.0, &hall), 0.0);
    assert_eq!(city.wished("hall", "heatPumpLimit"), Some(50.0));
    city.restart();
    city.after(10, &hall);
    assert_eq!(city.wished("hall", "heatPumpLimit"), Some(50.0));
    assert!(city.fallback().contains("station is silent"), "{}", city.fallback());
}

#[test]
fn cars_that_cannot_wait_come_before_a_heat_pump_unless_people_are_cold() {
    for (mode, people, limits) in
        [("automatic", 0.0, [22.0, 45.0]), ("automatic", 9.0, [0.0, 100.0]), ("advise", 0.0, [0.0, 100.0])]
    {
        let mut city = city();
        city.step_other("charging", mode, ("urgentPower", 22.0));
        let hall = [
            ("heatPumpPower", 40.0),
            ("heatPumpRating", 40.0),
            ("temperature", 18.0),
            ("temperatureSetpoint", 21.0),
            ("peopleOccupancy", people),
        ];
        minute(&mut city, 90.0, 10.0, &hall.map(|(attribute, value)| ("hall", attribute, value)));
        let wished = [city.wished("charging", "transformerLimit"), city.wished("hall", "heatPumpLimit")];
        assert_eq!(wished, limits.map(Some), "{mode}, {people} people");
    }
}

#[test]
fn the_sun_is_curtailed_only_when_the_battery_is_full() {
    let roof = [("roof", POWER, 150.0), ("roof", "nominalPeakPowerGeneration", 200.0)];
    let limits = [50.0, 90.0].map(|charge| {
        let mut city = city();
        minute(&mut city, -120.0, charge, &roof);
        city.wished("roof", "powerLimit").unwrap()
    });
    assert!(limits[0] >= 75.0 && limits[1] == 60.0, "{limits:?}");
}

#[test]
fn at_night_the_wind_gets_all_that_the_transformer_can_take() {
    let (mut city, peak) = (city(), "nominalPeakPowerGeneration");
    minute(
        &mut city,
        -120.0,
        90.0,
        &[("roof", POWER, 0.0), ("roof", peak, 500.0), ("mill", POWER, 150.0), ("mill", peak, 150.0)],
    );
    assert_eq!(city.wished("mill", "powerLimit"), Some(80.0));
}
