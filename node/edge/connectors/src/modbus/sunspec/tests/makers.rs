//! Devices that deviate from SunSpec, or share a unit id.

use super::*;

fn is_unknown(value: &Json) -> bool {
    value.as_str().is_some_and(|text| text.contains("is unknown"))
}

#[test]
fn solaredge_batteries_do_not_count_as_solar_power() {
    let powers = |batteries| ["solar", "battery"].map(|kind| solaredge(batteries).report(kind)["activePower"].take());
    assert_eq!(powers(&[[9_200.0, -3_000.0, 50.0]]), [0, 3]);
    assert_eq!(powers(&[[0.0, 2_000.0, 50.0], [f32::MIN; 3]]), [5, -2]);
    assert!(powers(&[[9_200.0, f32::MIN, 50.0]]).iter().all(is_unknown));
    assert_eq!(solaredge(&[]).report("solar")["activePower"], 3);
    assert_eq!(solaredge(&[]).discover().count("battery"), 0);

    let two = solaredge(&[[15_000.0, -1_500.0, 80.0], [5_000.0, -500.0, 40.0]]);
    let expected = json!({"activePower": 2, "batteryStatus": "givingEnergy", "capacity": 20, "stateOfCharge": 70});
    assert_eq!(two.report("battery"), expected);
    assert_eq!(two.report("solar"), json!({"activePower": 1, "temperature": 41.5}));
    assert!(two.take("battery", "powerSetpoint", 1.0).unwrap_err().contains("no SunSpec control"));
}

#[test]
fn a_limit_that_may_not_be_in_force_is_unknown() {
    let limit = |maker, watts, percent: i32| {
        let limit = [(3, percent * 100), (7, 1), (21, -2)];
        let device = Device::new(maker, &[(103, 50, &[(12, watts), (13, 0)]), (120, 26, NAMEPLATE), (123, 24, &limit)]);
        device.report("solar")["powerLimit"].take()
    };
    assert!([limit("SMA", 10_000, 0), limit("SMA", 0x8000, 0), limit("Acme", 9_000, 30)].iter().all(is_unknown));
    assert_eq!([limit("SMA", 6_100, 60), limit("Acme", 20, 0)], [60, 0]);
}

#[test]
fn an_inverter_without_power_and_state_sleeps_only_if_sma_made_it() {
    let power = |maker, state| {
        Device::new(maker, &[(103, 50, &[(12, 0x8000), (36, state)])]).report("solar")["activePower"].take()
    };
    assert_eq!(power("SMA", 0xFFFF), 0);
    assert!([power("SMA", 4), power("Smart", 0xFFFF)].iter().all(is_unknown));
}

#[test]
fn each_meter_and_inverter_of_a_unit_is_read() {
    let meter = |watts| Device::new("Acme", &[(203, 105, &[(16, watts), (20, 0)]), (213, 124, &[])]);
    let mut device = Device::new("Acme", &[(103, 50, &[(12, 1_000), (13, 0)])]);
    for next in [meter(800), meter(-300), inverter()] {
        device.words.truncate(device.words.len() - 2);
        device.words.extend(&next.words[2..]);
    }
    let value = |kind, index, name| {
        let (plant, registers) = device.poll_member(kind, index);
        plant.fields(&registers).into_iter().find(|field| field.name == name).unwrap().value.unwrap()
    };
    assert_eq!([1, 2].map(|index| value("electricity_meter", index, "totalActivePower")), [800, -300]);
    assert_eq!([1, 2].map(|index| value("solar", index, "activePower")), [1.0, 4.321]);
    assert!(device.take("solar", "powerLimit", 50.0).is_err(), "only the second inverter has a control");
    assert!(device.discover().model("electricity_meter", 3, &STEERS).unwrap_err().contains("has only 2"));
}

#[test]
fn a_battery_that_is_only_on_the_nameplate_does_not_count_as_solar_power() {
    let mut device = inverter();
    device.set(120, &[(0, 82)]);
    assert!(is_unknown(&device.report("solar")["activePower"]));
}
