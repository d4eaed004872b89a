//! Mappings that are refused, with the line and the key of their mistake.

use super::{STATION, checked, file};

fn assert_refused(text: &str, parts: &[&str]) {
    let refusal = format!("{:#}", checked(text).unwrap_err());
    assert!(parts.iter().all(|part| refusal.contains(part)), "{refusal}\nlacks one of {parts:?}");
}

#[test]
fn a_mistake_in_a_file_names_its_line() {
    for (right, wrong, line, cause) in [
        ("kind: pump", "kind: pumpe", 2, "did you mean `pump`?"),
        ("address_base: 1", "address_base: 2", 4, "write 0, 1, 40000 or 40001"),
        ("word_order: low_first", "", 9, "set `word_order`"),
        ("write_function: 16", "write_function: 5", 6, "write 6 or 16"),
        ("poll_s: 10", "poll_s: 0", 7, "poll_s: it must be from 0.1 to 3600"),
        ("poll_s: 10", "registers_max: 1", 7, "it must be from 2"),
        ("type: f32", "typ: f32", 9, "typ"),
        ("type: f32", "type: long", 9, "`long` is no `type`"),
        ("unit: l/s", "unit: kg", 9, "attributes.flow: `kg` cannot be converted to m³/h"),
        ("unit: l/s", "factor: 0,02", 9, "write 0.02"),
        ("activePower:", "activPower:", 10, "did you mean `activePower`?"),
        ("0x80000000", "0x180000000", 10, "in `missing`"),
        ("2: blocked", "2: jammed", 11, "is not one of ok, runningDry, blocked"),
        ("holding: 201", "input: 201", 12, "only `holding` and `coil` can be written"),
        ("holding: 200", "holding: 201", 14, "holding 201 is also written by `attributes.speed`"),
        ("holding: 210", "holding: 201", 15, "to repeat a setpoint"),
        ("watchdog: {holding: 210, ", "revert: {", 15, "the device's own `timeout_s`"),
        ("take: 1", "take: 70000", 14, "from 0 to 65535"),
        ("every_s: 10", "every_s: 10, timeout_s: 5", 15, "less than `timeout_s`"),
    ] {
        let text = STATION.replace(right, wrong).replace("type: i32", "type: i32, word_order: low_first");
        assert_refused(&text, &[&format!("plants/station.yaml:{line}: "), cause]);
    }
    assert_refused(&STATION.replace("address_base: 1\n", ""), &["address_base: it is missing"]);
}

#[test]
fn a_rule_that_cannot_work_is_refused() {
    for (attributes, cause) in [
        ("speed: {holding: 30001}", "write `input: 30001`"),
        ("speed: {holding: 31}", "they go from 40001 to 465536"),
        ("speed: {holding: 40000}", "they go from 40001 to 465536"),
        ("speed: {holding: 0x1F}", "hexadecimal ones need `address_base` 0 or 1"),
        ("speed: {holding: 465536, type: u32}", "it ends after the last register"),
        ("speed: {holding: 40001, input: 30001}", "exactly one of"),
        ("speed: {holding: 40001, bit: 16}", "no bit from 0 to 15"),
        ("speed: {holding: 40001, factor: 0}", "`factor` must be a number other than 0"),
        ("speed: [{holding: 40001}, {holding: 40002}]", "each rule but the last needs `values`"),
        ("speed: {input: 30001, down: {holding: 40001}}", "there is no way to hand it back"),
        ("flow: {input: 30001, down: {holding: 40001, release: 0}}", "remove its `down`"),
        ("status: {input: 30001}", "such as {0: ok, 1: runningDry, 2: blocked}"),
        ("reason: {input: 30001}", "a service computes that attribute"),
        ("", "it needs one that is read"),
    ] {
        assert_refused(&file("pump", attributes, ""), &["station.yaml:4: attributes", cause]);
    }
}

#[test]
fn keys_without_effect_are_refused() {
    let only_read = file("pump", "speed: {input: 30001}", "down: {control: {coil: 1}}");
    assert_refused(&only_read, &["station.yaml:5: down: no attribute is written"]);
    assert_refused("format: sunspec\nword_order: low_first\n", &["station.yaml:2: word_order: a SunSpec device"]);
}
