//! The properties of a device in the form that tables for analysts have. Pure.

use std::collections::BTreeMap;

use jiff::Timestamp;
use kvarter_api::v1::{Attribute, Twin, ValueType};
use kvarter_conventions::district_of;
use serde_json::Value as Json;

use crate::value_to_json;

/// The values that `twin` has for the properties among `attributes`, by name.
///
/// A reference is `DISTRICT/DEVICE`, a time is written as in RFC 3339, and a list or a geometry is JSON.
pub fn device_properties<'a>(
    twin: &Twin,
    attributes: impl IntoIterator<Item = &'a Attribute>,
) -> BTreeMap<&'a str, Json> {
    let properties = attributes.into_iter().filter(|attribute| attribute.property);
    properties.filter_map(|attribute| Some((attribute.name.as_str(), value_of(twin, attribute)?))).collect()
}

/// The `DISTRICT/DEVICE` that the reference `attribute` of `twin` names. A retired device has its last reference.
pub fn referenced_device(twin: &Twin, attribute: &str) -> Option<String> {
    let device = twin.device.as_ref()?;
    if twin.retire_time.is_some()
        && let Some(last) = twin.earlier_references.iter().rfind(|it| it.attribute == attribute)
    {
        return (!last.target.is_empty()).then(|| kvarter_conventions::short(&last.target));
    }
    let stated = twin.value(attribute).and_then(|value| value.text());
    let target = stated.or(device.labels.get(attribute).map(String::as_str)).filter(|target| !target.is_empty())?;
    Some(if target.contains('/') { target.to_owned() } else { format!("{}/{target}", district_of(&device.name)?) })
}

fn value_of(twin: &Twin, attribute: &Attribute) -> Option<Json> {
    if !attribute.refers_to.is_empty() {
        return referenced_device(twin, &attribute.name).map(Json::from);
    }
    let value = twin.value(&attribute.name)?;
    match attribute.r#type() {
        _ if attribute.time => Some(Timestamp::try_from(value.time()?).ok()?.to_string().into()),
        ValueType::List | ValueType::Geometry => serde_json::from_str(value.text()?).ok(),
        _ => Some(value_to_json(value)),
    }
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::{Device, Value};
    use serde_json::json;

    use super::*;

    #[test]
    fn references_times_and_lists_get_the_form_that_a_query_needs() {
        let property = |name: &str| Attribute { name: name.to_owned(), property: true, ..Attribute::default() };
        let attributes = [
            Attribute { refers_to: vec!["building".to_owned()], ..property("building") },
            Attribute { time: true, ..property("since") },
            Attribute { r#type: ValueType::List.into(), ..property("steps") },
            property("unset"),
        ];
        let device = Device {
            name: "districts/quay/devices/meter".to_owned(),
            labels: [("building".to_owned(), "school".to_owned())].into(),
            properties: [("since".to_owned(), Value::from(60.0)), ("steps".to_owned(), "[1, 2]".to_owned().into())]
                .into(),
            ..Device::default()
        };
        let found = device_properties(&Twin { device: Some(device), ..Twin::default() }, &attributes);
        assert_eq!(
            json!(found),
            json!({ "building": "quay/school", "since": "1970-01-01T00:01:00Z", "steps": [1, 2] })
        );
    }
}
