//! Tests of mappings: from a file and the contents of registers to values, and back.

mod encoding;
mod mistakes;
mod writing;

use kvarter_kit::value_to_json as to_json;
use serde_json::{Value as Json, json};

use super::*;
use crate::modbus::register::Table::{Coil, Discrete, Holding, Input};
use crate::modbus::register::{Block, Register, Registers, Table};
use crate::observation::Observation;
use crate::plant::commissioning_kinds::built_in_kinds;
use crate::plant::model::Model as _;

const STATION: &str = "\
format: modbus
kind: pump
unit_id: 3
address_base: 1
word_order: low_first
write_function: 16
poll_s: 10
attributes:
  flow: {input: 31, type: f32, unit: l/s}
  activePower: {input: 35, type: i32, unit: W, missing: [0x80000000]}
  status: {input: 41, values: {0: ok, 1: runningDry, 2: blocked}}
  speed: {input: 43, factor: 0.1, round: true, down: {holding: 201}}
down:
  control: {holding: 200, take: 1, release: 0}
  watchdog: {holding: 210, every_s: 10}
";

fn checked(text: &str) -> anyhow::Result<Mapping> {
    let mut mapping = Mapping::parse(Path::new("plants/station.yaml"), text)?;
    mapping.check(&built_in_kinds())?;
    Ok(mapping)
}

fn map(text: &str) -> Arc<RegisterMap> {
    match checked(text).unwrap().layout {
        Layout::Registers(map) => map,
        Layout::SunSpec(_) => panic!("it has no registers"),
    }
}

/// Returns a mapping file with the address base 40001. Its `attributes` are on line 4, followed by `rest`.
fn file(kind: &str, attributes: &str, rest: &str) -> String {
    format!("kind: {kind}\naddress_base: 40001\nword_order: high_first\nattributes: {{{attributes}}}\n{rest}\n")
}

fn block(table: Table, address: u16, count: u16) -> Block {
    Block { first: Register { table, address }, count }
}

/// Builds register contents from triples of table, address on the wire and word.
fn registers(contents: &[(Table, u16, u16)]) -> Registers {
    let mut registers = Registers::default();
    for &(table, address, word) in contents {
        registers.insert(Register { table, address }, &[word]);
    }
    registers
}

fn reported(map: &RegisterMap, contents: &[(Table, u16, u16)]) -> Json {
    let kinds = built_in_kinds();
    let observation = Observation { fields: map.readings(&registers(contents)).fields, ..Observation::default() };
    let fitted = observation.fit(&kinds[&map.kind]);
    fitted.values.iter().map(|it| (it.attribute.name.clone(), to_json(&it.value))).collect()
}

#[test]
fn a_station_is_read_in_the_units_of_its_kind() {
    let mapping = checked(STATION).unwrap();
    assert_eq!((mapping.settings.model.as_str(), mapping.unit_id, mapping.writes()), ("station", 3, true));
    let contents =
        [(Input, 30, 0), (Input, 31, 0x4248), (Input, 34, 15_500), (Input, 35, 0), (Input, 40, 2), (Input, 42, 799)];
    let expected = json!({"flow": 180, "activePower": 15.5, "status": "blocked", "speed": 80});
    assert_eq!(reported(&map(STATION), &contents), expected);
}

#[test]
fn only_adjacent_registers_are_read_together() {
    let inputs = [block(Input, 30, 2), block(Input, 34, 2), block(Input, 40, 1), block(Input, 42, 1)];
    assert_eq!(map(STATION).blocks(), [inputs.as_slice(), &[block(Holding, 199, 2)]].concat());
}

#[test]
fn a_sentinel_and_half_a_value_give_no_reading() {
    let contents = [(Input, 30, 0), (Input, 34, 0), (Input, 35, 0x8000), (Input, 42, 0)];
    assert_eq!(reported(&map(STATION), &contents), json!({"speed": 0}));
}

#[test]
fn the_sentinels_of_a_type_apply_unless_a_rule_has_its_own() {
    let attributes = "speed: {input: 30001, type: INT16}, flow: {input: 30002, type: i16, missing: -1}, \
                      activePower: {input: 30003, type: REAL}";
    let map = map(&file("pump", attributes, "missing: {i16: 0x7FFF, f32: [-9999, 0xFF7FFFFF]}"));
    for [high, low] in [[0xC61C, 0x3C00], [0xFF7F, 0xFFFF], [0x7FC0, 0]] {
        let contents = [(Input, 0, 0x7FFF), (Input, 1, 0x7FFF), (Input, 2, high), (Input, 3, low)];
        assert_eq!(reported(&map, &contents), json!({"flow": 32_767}));
    }
    assert_eq!(reported(&map, &[(Input, 0, 0xFFFF), (Input, 1, 0xFFFF)]), json!({"speed": -1}));
}

#[test]
fn a_status_of_fault_bits_is_ok_only_if_all_of_them_were_read() {
    let status = "status: [{input: 30010, bit: 3, values: {1: runningDry}}, \
                  {input: 30010, bit: 5, values: {1: blocked}}, \
                  {discrete: 10002, values: {1: blocked}, else: ok}]";
    let map = map(&file("pump", status, "missing: {u16: 0xFFFF}"));
    for (word, input, expected) in [(0x01, 0, "ok"), (0x28, 1, "runningDry"), (0x20, 0, "blocked"), (0, 1, "blocked")] {
        assert_eq!(reported(&map, &[(Input, 9, word), (Discrete, 1, input)]), json!({"status": expected}));
    }
    assert_eq!(reported(&map, &[(Discrete, 1, 0)]), json!({}));
    assert_eq!(reported(&map, &[(Input, 9, 0xFFFF), (Discrete, 1, 0)]), json!({}));
}

#[test]
fn a_code_that_the_mapping_lacks_is_refused() {
    let fields = map(STATION).readings(&registers(&[(Input, 40, 7)])).fields;
    assert_eq!(fields[0].value, Err("the mapping's `values` lack 7; add it, or `else`".to_owned()));
}

#[test]
fn addresses_are_read_as_vendors_write_them() {
    for (base, place, expected) in [
        (0, "holding: 0x1F", block(Holding, 31, 1)),
        (0, "input: 30775", block(Input, 30_775, 1)),
        (1, "input: 001Fh", block(Input, 30, 1)),
        (1, "holding: 65536", block(Holding, 65_535, 1)),
        (40_001, "holding: 40001", block(Holding, 0, 1)),
        (40_001, "holding: 412289", block(Holding, 12_288, 1)),
        (40_001, "coil: 00010", block(Coil, 9, 1)),
        (40_001, "coil: 016385", block(Coil, 16_384, 1)),
        (400_001, "discrete: 100002", block(Discrete, 1, 1)),
        (40_000, "holding: 40001", block(Holding, 1, 1)),
    ] {
        let text = format!("kind: pump\r\naddress_base: {base}\r\nattributes:\r\n  speed: {{{place}}}\r\n");
        assert_eq!(map(&text).blocks(), [expected], "{place}");
    }
}

#[test]
fn a_sunspec_mapping_writes_only_if_it_has_a_down_key() {
    assert!(!Mapping::sunspec().writes());
    assert!(!checked("format: SunSpec\n").unwrap().writes());
    for down in ["down:", "down: {}", "down: {revert: {timeout_s: 60}}"] {
        assert!(checked(&format!("format: sunspec\n{down}\n")).unwrap().writes(), "{down}");
    }
}

/// Surveys a device that has only the registers in `contents`, and refuses blocks longer than `count_max`.
fn surveyed(text: &str, contents: &[(Table, u16, u16)], count_max: u16) -> Survey {
    let map = map(text);
    let device = registers(contents);
    let refusal = crate::modbus::line::LineError::Exception(tokio_modbus::ExceptionCode::IllegalDataAddress);
    let reply = |block: Block| device.words(block).filter(|words| words.len() <= usize::from(count_max));
    let replies = map.survey_blocks().into_iter().map(|block| (block, reply(block).ok_or_else(|| refusal.clone())));
    map.survey(Some(&*built_in_kinds()["pump"]), &replies.collect())
}

#[test]
fn a_survey_points_out_the_other_word_order() {
    let text = file("pump", "flow: {input: 30001, type: f32, unit: l/s}", "");
    let survey = surveyed(&text, &[(Input, 0, 0), (Input, 1, 0x4248)], 125);
    assert_eq!(survey.readings, [["flow", "input 30001", "0x0000 0x4248", "2.4e-41", "180 m³/h", "refused"]]);
    let warning = "flow is the float 2.4e-41, which is no measurement. With `word_order: low_first`, it is 180 m³/h";
    assert_eq!(survey.warnings, [warning]);
}

#[test]
fn a_survey_points_out_the_other_address_base() {
    let survey = surveyed(&file("pump", "speed: {holding: 40001}", ""), &[(Holding, 1, 80)], 125);
    assert_eq!(survey.readings, [["speed", "holding 40001", "refused", "refused", "", "80 %"]]);
    assert!(survey.warnings[0].ends_with("With `address_base: 40000`, it is 80 %"), "{:?}", survey.warnings);
}

#[test]
fn a_survey_points_out_a_block_that_is_too_long() {
    let text = file("pump", "speed: {input: 30001}, flow: {input: 30002}", "");
    let survey = surveyed(&text, &[(Input, 0, 80), (Input, 1, 180)], 1);
    assert!(matches!(&survey.warnings[..], [only] if only.contains("`registers_max`")), "{:?}", survey.warnings);
}

#[test]
fn a_survey_shows_what_would_be_written() {
    let survey = surveyed(STATION, &[(Holding, 199, 0), (Holding, 200, 450)], 125);
    let expected = [
        ["speed", "holding 201", "0x01C2", "1000 for 100 %", ""],
        ["control", "holding 200", "0x0000", "1", "0"],
        ["watchdog", "holding 210", "refused", "a counter every 10 s", ""],
    ];
    assert_eq!(survey.writes, expected);
}
