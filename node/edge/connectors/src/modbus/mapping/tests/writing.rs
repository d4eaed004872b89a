//! Tests what a mapping writes to take control of a device, to feed its watchdog or revert timer, and to return it to
//! local control.

use crate::plant::model::is_near;
use std::time::Duration;

use kvarter_api::v1::Value;

use super::{STATION, checked, file, map, registers, reported};
use crate::modbus::register::Table::{Coil, Holding};
use crate::modbus::register::{Registers, Table, Write};
use crate::plant::model::{Held, Model as _, Timer};

const CONTROL: &str = "down: {control: {coil: 9}}";

/// Flattens writes to triples of table, address on the wire and word, in the order of writing.
fn words(writes: Vec<Write>) -> Vec<(Table, u16, u16)> {
    let mut words = Vec::new();
    for write in writes {
        let addressed = write.words.into_iter().zip(write.first.address..);
        words.extend(addressed.map(|(word, address)| (write.first.table, address, word)));
    }
    words
}

fn taken(text: &str, attribute: &str, value: impl Into<Value>) -> Result<Vec<(Table, u16, u16)>, String> {
    map(text).take(attribute, &value.into(), &Registers::default()).map(words)
}

#[test]
fn a_station_gets_its_setpoint_before_it_leaves_local_control() {
    assert_eq!(taken(STATION, "speed", 42.57).unwrap(), [(Holding, 200, 426), (Holding, 199, 1)]);
    let map = map(STATION);
    assert_eq!(words(map.release("speed", &Held::new(), &Registers::default()).unwrap()), [(Holding, 199, 0)]);
    assert_eq!(map.timer(), Some(Timer { interval: Duration::from_secs(10), timeout: Duration::from_secs(60) }));
    let fed = |beat| words(map.feed(&Held::new(), beat, &Registers::default()));
    assert_eq!([0, 1, 32_767].map(fed), [[(Holding, 209, 1)], [(Holding, 209, 2)], [(Holding, 209, 1)]]);
}

#[test]
fn a_control_switch_that_is_written_first_is_released_last() {
    let speed = "speed: {holding: 40001, down: {holding: 40001, release: 0}}";
    let text = file("pump", speed, "down: {control: {coil: 9, first: true}}");
    assert_eq!(taken(&text, "speed", 50.0).unwrap(), [(Coil, 8, 1), (Holding, 0, 50)]);
    let released = map(&text).release("speed", &Held::new(), &Registers::default());
    assert_eq!(words(released.unwrap()), [(Holding, 0, 0), (Coil, 8, 0)]);
}

#[test]
fn a_value_is_converted_backwards_and_never_wrapped() {
    let setpoint = "powerSetpoint: {holding: 40001, type: i16, unit: W, factor: -10, down: {holding: 40001}}";
    let text = file("battery", setpoint, CONTROL);
    assert_eq!(taken(&text, "powerSetpoint", 2.5).unwrap()[0], (Holding, 0, (-250_i16).cast_unsigned()));
    let refusal = "powerSetpoint: `-400` would be 40000, and the register holds whole numbers from -32768 to 32767";
    assert_eq!(taken(&text, "powerSetpoint", -400.0).unwrap_err(), refusal);
    assert!(taken(STATION, "speed", -1.0).is_err());
    assert_eq!(taken(STATION, "flow", 1.0).unwrap_err(), "the mapping has no `down` for flow");
}

#[test]
fn a_run_coil_is_on_for_each_speed_but_zero() {
    for (speed, [stopped, running]) in [
        ("{down: {coil: 1}}", [0, 1]),
        ("{input: 30001, type: f32, factor: 0.1, down: {coil: 1}}", [0, 1]),
        ("{coil: 1, factor: 100, down: {coil: 1}}", [0, 1]),
        ("{coil: 1, values: {0: 100, 1: 0}, down: {coil: 1}}", [1, 0]),
        ("{discrete: 10001, values: {0: 100, 1: 0}, down: {coil: 1}}", [0, 1]),
    ] {
        let text = file("pump", &format!("flow: {{input: 30009}}, speed: {speed}"), CONTROL);
        assert_eq!(taken(&text, "speed", 0.0).unwrap()[0], (Coil, 0, stopped), "{speed}");
        assert_eq!(taken(&text, "speed", 10.0).unwrap()[0], (Coil, 0, running), "{speed}");
    }
}

#[test]
fn a_command_word_does_not_share_the_type_of_its_setpoint() {
    let speed = "speed: {input: 30001, type: f32, down: [{holding: 40002}, {holding: 40001, values: {0x047E: 0}, \
                 take: 0x047F, release: 0}]}";
    let text = file("pump", speed, "");
    assert_eq!(taken(&text, "speed", 50.0).unwrap(), [(Holding, 1, 0x4248), (Holding, 2, 0), (Holding, 0, 0x047F)]);
    assert_eq!(taken(&text, "speed", 0.0).unwrap()[2], (Holding, 0, 0x047E));
}

#[test]
fn booleans_and_enums_are_written_by_their_numbers() {
    let pump = file("water_pump", "running: {discrete: 10001, down: {holding: 40001}}", CONTROL);
    assert_eq!([false, true].map(|on| taken(&pump, "running", on).unwrap()[0]), [(Holding, 0, 0), (Holding, 0, 1)]);
    let mode = "ventilationMode: {input: 30001, values: {1: Unoccupied, 4: occupied}, down: {holding: 40001}}";
    let building = file("building", mode, CONTROL);
    assert_eq!(taken(&building, "ventilationMode", "unoccupied").unwrap()[0], (Holding, 0, 1));
    let refusal = taken(&building, "ventilationMode", "boost").unwrap_err();
    assert_eq!(refusal, "ventilationMode: the mapping's `values` lack `boost`");
}

#[test]
fn bits_of_one_register_are_written_together_and_keep_the_others() {
    let down = "down: {control: {holding: 40001, bit: 8}, watchdog: {holding: 40001, bit: 15}}";
    let map = map(&file("water_pump", "running: {coil: 1, down: {holding: 40001, bit: 0}}", down));
    let with = |word| registers(&[(Holding, 0, word)]);
    assert_eq!(words(map.take("running", &true.into(), &with(0x00F0)).unwrap()), [(Holding, 0, 0x01F1)]);
    assert_eq!(words(map.feed(&Held::new(), 0, &with(0x01F1))), [(Holding, 0, 0x81F1)]);
    assert_eq!(words(map.feed(&Held::new(), 1, &with(0x81F1))), [(Holding, 0, 0x01F1)]);
    assert_eq!(words(map.release("running", &Held::new(), &with(0x81F1)).unwrap()), [(Holding, 0, 0x80F1)]);
    assert!(map.take("running", &true.into(), &Registers::default()).unwrap_err().contains("was not read"));
}

#[test]
fn a_device_stays_under_remote_control_while_another_attribute_is_held() {
    let attributes = "temperatureSetpoint: {input: 30001, down: {holding: 40001, type: i16, release: 0xFFFF}}, \
                      airFlow: {input: 30002, down: {holding: 40002}}";
    let map = map(&file("building", attributes, CONTROL));
    let released = |attribute, held: &str| {
        map.release(attribute, &Held::from([(held.to_owned(), Value::from(20.0))]), &Registers::default()).map(words)
    };
    assert_eq!(released("temperatureSetpoint", "airFlow").unwrap(), [(Holding, 0, 0xFFFF)]);
    assert!(released("airFlow", "temperatureSetpoint").unwrap_err().contains("temperatureSetpoint is still held"));
    assert_eq!(released("airFlow", "stateOfChargeMin").unwrap(), [(Coil, 8, 0)]);
}

#[test]
fn a_revert_time_is_written_before_the_value_and_again_with_it() {
    let speed = "speed: {input: 30001, down: {holding: 40001}}";
    let text = file("pump", speed, "down: {revert: {holding: 40005, timeout_s: 90}}");
    let expected = [(Holding, 4, 90), (Holding, 0, 50)];
    assert_eq!(taken(&text, "speed", 50.0).unwrap(), expected);
    let map = map(&text);
    let held = Held::from([("speed".to_owned(), Value::from(50.0))]);
    assert_eq!(words(map.feed(&held, 7, &Registers::default())), expected);
    assert_eq!(map.release("speed", &Held::new(), &Registers::default()), Ok(Vec::new()));
}

const DIRECTION: &str = "{holding: 40001, direction: {positive: 0xBB, negative: 0xAA, zero: 0xCC}}";
const MAGNITUDE: &str = "{holding: 40002, part: magnitude}";

fn battery(targets: &str) -> String {
    file("battery", &format!("powerSetpoint: [{DIRECTION}, {{holding: 40002, unit: W, down: [{targets}]}}]"), CONTROL)
}

#[test]
fn a_signed_power_is_written_and_read_as_a_direction_and_a_magnitude() {
    let text = battery(&format!("{DIRECTION}, {MAGNITUDE}"));
    let map = map(&text);
    for (power_kw, code, watts) in [(2.5, 0xBB, 2_500), (-2.5, 0xAA, 2_500), (0.0, 0xCC, 0)] {
        let written = words(map.take("powerSetpoint", &power_kw.into(), &Registers::default()).unwrap());
        assert_eq!(written, [(Holding, 0, code), (Holding, 1, watts), (Coil, 8, 1)]);
        assert_eq!(reported(&map, &written)["powerSetpoint"], power_kw);
    }
    let with = |code, watts| registers(&[(Holding, 0, code), (Holding, 1, watts)]);
    assert!(map.has_about("powerSetpoint", &(-2.5).into(), &with(0xAA, 2_000), is_near));
    assert!(!map.has_about("powerSetpoint", &(-2.5).into(), &with(0xBB, 2_500), is_near));
    assert_eq!(map.readings(&with(7, 2_500)).fields[0].value, Err("the mapping's `direction` lacks 7".to_owned()));
}

#[test]
fn each_direction_can_have_its_own_register_or_a_state_of_a_coil() {
    let parts = "{holding: 40002, part: positive}, {holding: 40003, part: negative}";
    let text = battery(&format!("{parts}, {{coil: 1, direction: {{positive: 0, negative: 1}}}}"));
    assert_eq!(taken(&text, "powerSetpoint", 2.0).unwrap()[..3], [(Holding, 1, 2_000), (Holding, 2, 0), (Coil, 0, 0)]);
    assert_eq!(taken(&text, "powerSetpoint", -2.0).unwrap()[..3], [(Holding, 1, 0), (Holding, 2, 2_000), (Coil, 0, 1)]);
}

#[test]
fn targets_that_would_lose_the_sign_are_refused() {
    for (targets, cause) in [
        (MAGNITUDE, "needs another target with `direction`"),
        ("{holding: 40002, part: positive}", "one with `part: negative`"),
        ("{holding: 40001, direction: {positive: 1, negative: 1}}", "must differ"),
    ] {
        let refusal = checked(&battery(targets)).unwrap_err().to_string();
        assert!(refusal.contains(cause), "{refusal}");
    }
}

#[test]
fn a_change_of_sign_passes_only_powers_between_the_old_and_the_new_one() {
    let discharging = registers(&[(Holding, 0, 0xBB), (Holding, 1, 5_000), (Holding, 2, 0)]);
    let first_write = |targets: &str, power_kw: f64| {
        words(map(&battery(targets)).take("powerSetpoint", &power_kw.into(), &discharging).unwrap())[0]
    };
    for targets in [format!("{DIRECTION}, {MAGNITUDE}"), format!("{MAGNITUDE}, {DIRECTION}")] {
        assert_eq!(first_write(&targets, -0.1), (Holding, 1, 100));
        assert_eq!(first_write(&targets, -9.0), (Holding, 0, 0xAA));
    }
    let parts = "{holding: 40003, part: negative}, {holding: 40002, part: positive}";
    assert_eq!(first_write(parts, -2.0), (Holding, 1, 0));
}
