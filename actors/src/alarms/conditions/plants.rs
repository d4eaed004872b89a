//! The alarm rules of devices that a connector polls by Modbus, OPC UA or BACnet, and which of these devices fail
//! together. [`kvarter_model::fieldbus`] defines the rules.

use kvarter_control::kinds::connector::text;
use kvarter_model::fieldbus;

use super::{holds, releases};
use crate::message::{Condition, ConnectorBinding};
use crate::twins::state::{BACNET, MODBUS, OPC_UA, TwinRef};
use crate::{Kind, Priority};

/// The rules which say that a device does not answer, one for each set of attributes.
const UNREACHABLE_RULES: [&str; 2] = ["modbus_unreachable", "plant_unreachable"];
/// The rules which say that requests to a device keep failing, one for each set of attributes.
const FAILING_RULES: [&str; 2] = ["modbus_failing", "plant_failing"];

/// Returns the alarm conditions that follow from a plant's record: its connector has left something in the plant, or an
/// override on site keeps an emergency value from taking effect.
pub(super) fn of_record(kind: &Kind, twin: TwinRef<'_>) -> Vec<Condition> {
    let mut conditions = Vec::new();
    let Some(record) = twin.plant_record() else { return conditions };
    if !record.left_behind.is_empty() {
        let text = text::left_behind(&record.left_behind);
        conditions.push(Condition::of_twin(releases::RULE, "medium", twin, &text));
    }
    // A limit on changes can stand in for the emergency value, and then has a priority of its own.
    let unmet = twin.diverging().filter(|it| twin.wanted(it).is_some_and(|it| it.priority == Priority::Emergency));
    let mut unmet = unmet.filter_map(|desired| kind.attribute(desired.attribute));
    if let Some(attribute) = unmet.find(|attribute| record.overridden.contains(&attribute.name)) {
        let text = text::emergency_overridden(&attribute.name);
        conditions.push(Condition::of_twin(holds::UNDELIVERED, "high", twin, &text));
    }
    conditions
}

pub(crate) fn is_unreachable(rule: &str) -> bool {
    UNREACHABLE_RULES.contains(&rule)
}

/// Whether `rule` says that the connector can neither read nor steer the device.
pub(super) fn is_unserved(rule: &str) -> bool {
    is_unreachable(rule) || FAILING_RULES.contains(&rule)
}

/// Whether `attribute` is the status of a protocol that the device's connector does not speak. Nothing updates such a
/// status any more, so its alarm would never end.
pub(super) fn is_former_status(attribute: &str, twin: TwinRef<'_>) -> bool {
    let Some(binding) = twin.binding() else { return false };
    if binding.has_tag() {
        attribute == fieldbus::MODBUS.status
    } else {
        binding.protocol == MODBUS && attribute == fieldbus::PLANT.status
    }
}

/// Returns a key that the devices behind one OPC UA server or one BACnet controller share. An OPC UA connector has one
/// server, and a BACnet tag begins with its controller.
pub(super) fn server_of(binding: &ConnectorBinding) -> Option<String> {
    let connector = &binding.connector;
    match binding.protocol.as_str() {
        OPC_UA => Some(format!("{connector} server")),
        BACNET => {
            let controller = binding.address.split('/').next().filter(|controller| !controller.is_empty())?;
            Some(format!("{connector} controller {controller}"))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_set_of_attributes_has_its_rules_here() {
        for (set, definition) in fieldbus::SETS.iter().zip(fieldbus::definitions()) {
            for (status, names) in [("unreachable", UNREACHABLE_RULES), ("failing", FAILING_RULES)] {
                let test = format!("{} = {status}", set.status);
                let rule = definition.alarms.iter().find(|rule| rule.contains(&test)).unwrap();
                assert!(names.contains(&rule.split(' ').next().unwrap()), "{rule}");
            }
        }
    }
}
