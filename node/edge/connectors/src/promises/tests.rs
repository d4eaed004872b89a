//! Tests which inputs count as missing, for mappings of one model and of several.

use jiff::Timestamp;

use super::*;
use crate::test_harness::attribute;

const ATTRIBUTES: [&str; 4] = ["pressure", "flow", "batteryLevel", "errorCode"];
const LONG_AFTER: Duration = Duration::from_hours(100);

fn gauge() -> Kind {
    let regular = |name: &str| Attribute { interval_s: 600, ..attribute(name, ValueType::Number) };
    let error_code = attribute("errorCode", ValueType::Text);
    let attributes = vec![regular("pressure"), regular("flow"), regular("batteryLevel"), error_code];
    Kind { name: "gauge".to_owned(), attributes, ..Kind::default() }
}

/// A device that has sent three messages with these attributes, under a mapping that has a rule for every attribute.
fn device(delivered: &[&str], supply: Supply, optional: Option<bool>, start: Instant) -> LastReadings {
    let promises: Promises = ATTRIBUTES.iter().filter_map(|name| Promise::of_rule(name, supply, optional)).collect();
    let mut readings = LastReadings::default();
    for name in delivered {
        readings.place(name, &1.0.into(), Timestamp::UNIX_EPOCH, Timestamp::UNIX_EPOCH);
    }
    (0..MESSAGES_MIN).for_each(|_| readings.expected.count_message(&promises, start));
    readings
}

/// The inputs that would be declared for each of `devices`, joined by spaces. `None` if nothing would be declared.
fn declarations(devices: &[LastReadings], now: Instant) -> Vec<Option<String>> {
    let kind = gauge();
    let name = |index: usize| DeviceName::from_short(&format!("quay/gauge-{index}")).unwrap();
    let names: Vec<DeviceName> = (0..devices.len()).map(name).collect();
    let delivering: Vec<Delivering<'_>> = names.iter().zip(devices).map(|(name, it)| (name, &kind, it)).collect();
    let changes = changes(&delivering, false, now);
    names.iter().map(|name| changes.get(name).map(|missing| missing.join(" "))).collect()
}

fn missing(delivered: &[&[&str]], supply: Supply, optional: Option<bool>, after: Duration) -> Vec<String> {
    let start = Instant::now();
    let devices: Vec<_> = delivered.iter().map(|names| device(names, supply, optional, start)).collect();
    declarations(&devices, start + after).into_iter().map(Option::unwrap_or_default).collect()
}

#[test]
fn a_polled_device_must_deliver_every_register_except_an_auxiliary_one_that_others_have() {
    let delivered: [&[&str]; 3] = [&ATTRIBUTES, &ATTRIBUTES[1..], &["pressure", "flow", "errorCode"]];
    assert_eq!(missing(&delivered, Supply::Polls, None, TIMEOUT_MIN / 2), ["", "", ""]);
    assert_eq!(missing(&delivered, Supply::Polls, None, TIMEOUT_MIN), ["", "pressure", ""]);
    assert_eq!(missing(&delivered, Supply::Polls, Some(false), TIMEOUT_MIN), ["", "pressure", "batteryLevel"]);
    assert_eq!(missing(&delivered, Supply::Polls, Some(true), LONG_AFTER), ["", "", ""]);
}

#[test]
fn a_mapping_for_several_models_blames_only_a_device_that_measures_nothing() {
    let delivered: [&[&str]; 3] = [&["pressure"], &["flow", "batteryLevel"], &["batteryLevel"]];
    assert_eq!(missing(&delivered, Supply::Messages, None, LONG_AFTER), ["", "", "pressure flow"]);
}

#[test]
fn a_regular_attribute_that_no_device_sends_is_missing_and_a_battery_level_gets_two_days() {
    let delivered: [&[&str]; 2] = [&["pressure"], &["pressure"]];
    let after = |time| missing(&delivered, Supply::Messages, None, time);
    assert_eq!(after(Duration::from_mins(29)), ["", ""]);
    assert_eq!(after(Duration::from_mins(30)), ["flow", "flow"]);
    assert_eq!(after(TIMEOUT_FOR_DAILY), ["flow batteryLevel", "flow batteryLevel"]);
}

#[test]
fn a_restarted_connector_keeps_a_declaration_unless_the_rule_has_become_optional() {
    let start = Instant::now();
    for (optional, expected) in [(None, None), (Some(true), Some(String::new()))] {
        let mut readings = device(&ATTRIBUTES[1..], Supply::Polls, optional, start);
        readings.expected.declared = vec!["pressure".to_owned()];
        assert_eq!(declarations(&[readings], start), [expected]);
    }
}
