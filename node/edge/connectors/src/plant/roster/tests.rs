//! Tests which twins the connector assigns a Modbus mapping to, and why it does not serve the others.

use super::*;
use crate::modbus::mapping::Mapping;
use crate::modbus::test_harness::{CONTROL, KINDS, mapping, modbus, pump_at, pump_mapping};

/// Returns for each twin the model that it is assigned, or the reason why it is not served.
fn outcomes(mappings: &[Arc<Mapping>], twins: &[ListedTwin]) -> Vec<String> {
    let protocol = modbus(2);
    let mut assigner = Assigner::new(&protocol, mappings, &KINDS);
    let outcome = |(index, twin): (usize, &ListedTwin)| match assigner
        .assign(&DeviceName::new("storm", &format!("pump-{index}")).unwrap(), twin)
    {
        Ok(assignment) => assignment.mapping.settings().model.clone(),
        Err(Unserved::OtherKind | Unserved::OtherModel(_)) => "left".to_owned(),
        Err(Unserved::Refused(refusal)) => refusal,
    };
    twins.iter().enumerate().map(outcome).collect()
}

#[test]
fn a_device_names_its_model_only_if_several_mappings_have_its_kind() {
    let mappings = ["old", "new"].map(|model| mapping(model, &pump_mapping("")));
    let twins = ["", "New.yaml", "other"].map(|model| ListedTwin { model: model.to_owned(), ..pump_at("a") });
    assert_eq!(outcomes(&mappings, &twins), ["set its `modbusModel` to one of old, new", "new", "left"]);
    assert_eq!(outcomes(&mappings[..1], &twins), ["old", "left", "left"]);
}

#[test]
fn a_bound_device_with_an_unknown_model_is_refused_since_no_other_connector_may_serve_it() {
    let twin = ListedTwin { model: "other".to_owned(), is_bound: true, ..pump_at("a") };
    let found = outcomes(&[mapping("old", &pump_mapping(""))], &[twin]);
    assert_eq!(found, ["its `modbusModel` is `other`, but its connector has only old"]);
}

#[test]
fn of_two_twins_that_would_write_one_register_the_later_is_refused() {
    let other_unit = ListedTwin { properties: [(fieldbus::modbus::UNIT.to_owned(), 2.into())].into(), ..pump_at("a") };
    let found = outcomes(&[mapping("pump", &pump_mapping(CONTROL))], &[pump_at("a"), other_unit, pump_at("A:502")]);
    assert_eq!(found[..2], ["pump", "pump"]);
    assert!(found[2].starts_with("storm/pump-0 writes the same registers"), "{found:?}");
}

#[test]
fn an_address_beyond_the_limit_is_refused() {
    let found = outcomes(&[mapping("pump", &pump_mapping(""))], &["a", "b", "c", "a"].map(pump_at));
    assert_eq!(Vec::from_iter(found.iter().map(|outcome| outcome == "pump")), [true, true, false, true]);
}

#[test]
fn two_pumps_share_a_watchdog_or_a_control_only_if_each_can_be_handed_back_alone() {
    let second = |release: &str, down: &str| {
        let mappings = ["1", "2"].map(|pump| {
            let speed = format!("speed: {{input: {pump}, down: {{holding: 1{pump}{release}}}}}");
            let down = down.replace('N', pump);
            mapping(pump, &format!("kind: pump\naddress_base: 0\nattributes:\n  {speed}\ndown: {{{down}}}\n"))
        });
        outcomes(&mappings, &["1", "2"].map(|model| ListedTwin { model: model.to_owned(), ..pump_at("a") })).remove(1)
    };
    assert_eq!(second("", "control: {holding: 0, bit: N}, watchdog: {holding: 2}"), "2");
    assert_eq!(second(", release: 0xFFFF", "control: {holding: 0}, watchdog: {holding: 2}"), "2");
    for down in [CONTROL, "watchdog: {holding: 2}"] {
        assert!(second("", down).contains("neither could be handed back alone"), "{down}");
    }
    assert!(second(", release: 0xFFFF", "control: {holding: 0, take: N}").contains("writes the same registers"));
}

#[test]
fn an_index_distinguishes_sunspec_devices_and_is_refused_for_others() {
    let mappings = [mapping("sunspec", "format: sunspec\ndown: {}"), mapping("pump", &pump_mapping(""))];
    let twin = |kind: &str, index: Option<f64>| ListedTwin {
        kind: kind.to_owned(),
        properties: index.map(|index| (fieldbus::modbus::INDEX.to_owned(), index.into())).into_iter().collect(),
        ..pump_at("a")
    };
    let found = outcomes(&mappings, &[twin("solar", None), twin("solar", Some(2.0)), twin("pump", Some(2.0))]);
    assert_eq!(found[..2], ["sunspec", "sunspec"]);
    assert!(found[2].contains("only for SunSpec"), "{found:?}");
}
