//! Typed values for records, and the requests that carry them.

use jiff::Timestamp;
use kvarter_api::v1::{DesiredValue, Device, PatchDesiredRequest, Priority, Value};
use kvarter_control::{Attribute, Kind, Numeric, Type};

use crate::conversion::value::to_public;

/// An attribute's name and its new value. An empty value clears it.
pub type Change = (&'static str, Value);

pub fn set<K: Kind, T: Type>(attribute: Attribute<K, T>, value: T::Value<'_>) -> Change {
    (attribute.key.name, to_public(T::write(value).to_message()))
}

/// In whole seconds.
pub fn set_time<K: Kind, T: Numeric>(attribute: Attribute<K, T>, time: Timestamp) -> Change {
    (attribute.key.name, time.as_second().into())
}

pub fn clear<K: Kind, T: Type>(attribute: Attribute<K, T>) -> Change {
    (attribute.key.name, Value::default())
}

/// In the form of a device's properties, or of its readings.
pub fn named_values<C: FromIterator<(String, Value)>>(changes: impl IntoIterator<Item = Change>) -> C {
    changes.into_iter().map(|(attribute, value)| (attribute.to_owned(), value)).collect()
}

/// A record to register under its full `name`.
pub fn new_record<K: Kind>(name: &str, content: impl IntoIterator<Item = Change>) -> Device {
    Device { name: name.to_owned(), kind: K::NAME.to_owned(), properties: named_values(content), ..Device::default() }
}

/// Changes the record with this full `name`, with the priority of an operator.
pub fn patch<'a>(name: &str, changes: impl IntoIterator<Item = (&'a str, Value)>) -> PatchDesiredRequest {
    let priority = Priority::Operator.into();
    let mut request = PatchDesiredRequest { name: name.to_owned(), priority, ..Default::default() };
    for (attribute, value) in changes {
        let attribute = attribute.to_owned();
        match value.kind {
            Some(_) => request.set.push(DesiredValue { attribute, value: Some(value), ..DesiredValue::default() }),
            None => request.clear.push(attribute),
        }
    }
    request
}
