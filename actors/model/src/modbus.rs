//! The attributes and alarm rules of devices that the Modbus connector reaches. `modbus.yaml` defines them once, and
//! the built-in kinds of plants and meters get them from there. A town's own kind copies them.

use std::sync::LazyLock;

use crate::Kind;

pub const ADDRESS: &str = "modbusAddress";
pub const UNIT: &str = "modbusUnit";
pub const INDEX: &str = "modbusIndex";
pub const MODEL: &str = "modbusModel";
pub const STATUS: &str = "modbusStatus";
pub const ERROR: &str = "modbusError";
pub const WRITES: &str = "modbusWrites";

/// The built-in kinds that have them.
const KINDS: [&str; 23] = [
    "air_quality",
    "basin",
    "battery",
    "building",
    "cabinet",
    "electricity_meter",
    "ev_charger",
    "flood_level",
    "garage",
    "heat_meter",
    "heat_plant",
    "heat_source",
    "noise",
    "parking_sign",
    "pump",
    "solar",
    "transformer",
    "water_gauge",
    "water_meter",
    "water_pump",
    "water_tank",
    "weather",
    "wind_turbine",
];

/// In the form of a kind, which is in no catalog.
pub fn definition() -> &'static Kind {
    static READ: LazyLock<Kind> =
        LazyLock::new(|| Kind::from_yaml(include_str!("modbus.yaml")).expect("the definition is a valid kind"));
    &READ
}

pub fn is_attribute(name: &str) -> bool {
    [ADDRESS, UNIT, INDEX, MODEL, STATUS, ERROR, WRITES].contains(&name)
}

/// For the name of an alarm rule, or for the whole rule.
pub fn is_rule(rule: &str) -> bool {
    rule.split_whitespace().next().is_some_and(|name| definition().alarm_titles.contains_key(name))
}

/// For the code of one of a kind's texts.
pub fn is_text(code: &str) -> bool {
    definition().texts.contains_key(code)
}

/// Completes a built-in kind as its file has it.
pub(crate) fn added_to(mut kind: Kind) -> Kind {
    if KINDS.contains(&kind.name.as_str()) {
        let shared = definition().clone();
        kind.attributes.extend(shared.attributes);
        kind.alarms.extend(shared.alarms);
        kind.alarm_titles.extend(shared.alarm_titles);
        kind.texts.extend(shared.texts);
    }
    kind
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Catalog;

    #[test]
    fn the_attributes_are_never_published_and_are_no_sign_of_life() {
        let catalog = Catalog::built_in();
        for name in KINDS {
            let kind = catalog.kind(name).expect(name);
            for shared in &definition().attributes {
                let attribute = kind.attribute_named(&shared.name).unwrap();
                assert!(kind.check_open(&attribute.name).is_err(), "{name}.{}", attribute.name);
                assert!(!kind.is_sign_of_life(attribute), "{name}.{}", attribute.name);
            }
        }
    }

    #[test]
    fn a_file_of_an_earlier_release_inherits_the_modbus_attributes_and_rules() {
        let catalog = Catalog::built_in();
        let pump = catalog.kind("pump").unwrap();
        let mut file = Kind::clone(pump);
        file.alarms.retain(|rule| !is_rule(rule));
        assert_eq!(file.inheriting(pump).alarms, file.alarms, "a file of today may remove the rules");
        file.attributes.retain(|attribute| !is_attribute(&attribute.name));
        assert_eq!(file.inheriting(pump).check().unwrap(), **pump);
    }
}
