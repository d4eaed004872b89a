//! Small device kinds (type definitions) for tests of the code that converts messages to readings.

use std::sync::Arc;

use kvarter_api::v1::{Attribute, CommandKind, Kind, ValueType};
use kvarter_kit::value_to_json as to_json;
use serde_json::Value as Json;

use crate::connector::Kinds;
use crate::observation::Observation;

pub(crate) fn attribute(name: &str, of: ValueType) -> Attribute {
    Attribute { name: name.to_owned(), r#type: of.into(), ..Attribute::default() }
}

/// Kinds like the built-in `waste_container` and `luminaire`.
pub(crate) fn kinds() -> Kinds {
    let choice = |name, values: &[&str]| Attribute {
        values: values.iter().map(|value| (*value).to_owned()).collect(),
        ..attribute(name, ValueType::Enum)
    };
    let bin = Kind {
        name: "waste_container".to_owned(),
        source: "Smart Data Models WasteManagement/WasteContainer 0.3.0".to_owned(),
        attributes: vec![
            Attribute { minimum: Some(0.0), maximum: Some(1.0), ..attribute("fillingLevel", ValueType::Number) },
            attribute("batteryLevel", ValueType::Number),
            Attribute { unit: "CEL".to_owned(), ..attribute("temperature", ValueType::Number) },
            Attribute { unit: "KWT".to_owned(), ..attribute("activePower", ValueType::Number) },
            choice("status", &["ok", "lidOpen"]),
            Attribute { derived: true, ..attribute("fillingRate", ValueType::Number) },
        ],
        ..Kind::default()
    };
    let command = |name: &str, argument| CommandKind {
        name: name.to_owned(),
        arguments: vec![attribute(argument, ValueType::Number)],
        ..CommandKind::default()
    };
    let sets = [("level".to_owned(), "dimmingLevel".to_owned())].into();
    let lamp = Kind {
        name: "luminaire".to_owned(),
        attributes: vec![
            Attribute { writable: true, ..attribute("dimmingLevel", ValueType::Number) },
            choice("powerState", &["off", "on"]),
        ],
        commands: vec![CommandKind { sets, ..command("set_level", "level") }, command("blink", "times")],
        ..Kind::default()
    };
    [bin, lamp].map(|kind| (kind.name.clone(), Arc::new(kind))).into()
}

/// Converts `observation` to the attributes of the device kind `kind`. Returns the accepted values as a JSON object,
/// and the reasons why others were refused.
pub(crate) fn fitted(observation: &Observation, kind: &str) -> (Json, Vec<String>) {
    let kinds = kinds();
    let fitted = observation.fit(&kinds[kind]);
    (fitted.values.iter().map(|it| (it.attribute.name.clone(), to_json(&it.value))).collect(), fitted.refusals)
}
