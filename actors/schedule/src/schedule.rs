//! A schedule whose document is checked against the catalog, and its rank among others.

use std::collections::BTreeMap;

use kvarter_control::{Class, Value};
use kvarter_conventions::district_of_short;
use kvarter_model::version::FORMULAS_VERSION;
use kvarter_model::{Attribute, CITY, Catalog, Kind, TITLE_BYTES_MAX, ValueType};
use serde::Deserialize as _;

use crate::condition::ConditionText;
use crate::document::{DOCUMENT_BYTES_MAX, Document, schedule_name};
use crate::error::{Mistake, ScheduleError, check_count};
use crate::times::Times;

/// Entries of `when`.
pub const CONDITIONS_MAX: usize = 4;

#[derive(Clone, Debug, PartialEq)]
pub struct Schedule {
    /// `{district}/{name}`
    pub name: String,
    pub document: Document,
    pub times: Times,
    /// The values while it is on, by attribute, in the attributes' types.
    pub set: BTreeMap<String, Value>,
    /// The values while it is off, for attributes of `set`.
    pub otherwise: BTreeMap<String, Value>,
}

/// Of several schedules with a value for one attribute of a device, the one with the least rank wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rank<'a> {
    is_off: bool,
    names_no_devices: bool,
    has_no_labels: bool,
    is_of_city: bool,
    name: &'a str,
}

impl Schedule {
    /// Reads the record `{district}/schedule-{name}`, with all checks that need no twins and no clock.
    pub fn read(record: &str, document: &str, catalog: &Catalog) -> Result<Self, String> {
        let name = schedule_name(record).ok_or("the record of a schedule is named DISTRICT/schedule-NAME")?;
        Ok(Self::new(name, Document::parse(document)?, catalog)?)
    }

    /// The same for the schedule `{district}/{name}`. The values of its document get the types of their attributes.
    pub fn new(name: String, mut document: Document, catalog: &Catalog) -> Result<Self, ScheduleError> {
        document.check_selection(district_of_short(&name))?;
        check_count("when", document.when.len(), CONDITIONS_MAX)?;
        let kind = kind(&document.kind, catalog)?;
        let times = Times::read(&document, catalog.calendar())?;
        for (index, text) in document.when.iter().enumerate() {
            let malformed = |problem| Mistake::Malformed.of(format!("when[{index}]"), text, problem);
            if !ConditionText::parse(text).map_err(malformed)?.is_plain() && !catalog.knows(FORMULAS_VERSION) {
                return Err(malformed(catalog.refusal("conditions with several parts", FORMULAS_VERSION)));
            }
        }
        let set = values("set", &document.set, kind)?;
        let otherwise = values("otherwise", &document.otherwise, kind)?;
        if set.is_empty() {
            let message = format!("give a value for the time in which it is on; {}", settable(kind));
            return Err(Mistake::NoValue.of("set", "", message));
        }
        if let Some(attribute) = otherwise.keys().find(|attribute| !set.contains_key(*attribute)) {
            let message =
                format!("`{attribute}` has a value while the schedule is off: give it one while it is on, too");
            return Err(ScheduleError { attribute: attribute.clone(), ..Mistake::NoValue.of("set", "", message) });
        }
        document.set = to_json(&set);
        document.otherwise = to_json(&otherwise);
        check_sizes(&document)?;
        Ok(Self { name, document, times, set, otherwise })
    }

    pub fn district(&self) -> &str {
        district_of_short(&self.name)
    }

    /// `set` beats `else`; then named devices beat labels, which beat a kind; then a district beats the city; then the
    /// first name wins.
    pub fn rank(&self, is_on: bool) -> Rank<'_> {
        let names_no_devices = self.document.devices.is_empty();
        Rank {
            is_off: !is_on,
            names_no_devices,
            has_no_labels: names_no_devices && self.document.labels.is_empty(),
            is_of_city: self.district() == CITY,
            name: &self.name,
        }
    }
}

fn check_sizes(document: &Document) -> Result<(), ScheduleError> {
    if document.title.len() > TITLE_BYTES_MAX {
        return Err(Mistake::TooLong.of("title", "", format!("a title has at most {TITLE_BYTES_MAX} bytes")));
    }
    if document.encode().len() > DOCUMENT_BYTES_MAX {
        let message = format!("a schedule has at most {DOCUMENT_BYTES_MAX} bytes: select its devices by a label");
        return Err(Mistake::TooLong.of("devices", "", message));
    }
    Ok(())
}

fn kind<'a>(name: &str, catalog: &'a Catalog) -> Result<&'a Kind, ScheduleError> {
    if name.is_empty() {
        return Err(Mistake::NoKind.of("kind", "", "name a kind, devices, or a label that a device has"));
    }
    match catalog.current(name) {
        Some(kind) if kind.class == Class::Device => Ok(kind.as_ref()),
        _ => {
            let message = format!("there is no kind of devices `{name}`: `kvarter kind list` shows them");
            Err(Mistake::UnknownKind.of("kind", name, message))
        }
    }
}

fn is_settable(attribute: &Attribute) -> bool {
    attribute.writable && !attribute.property
}

fn settable(kind: &Kind) -> String {
    let names: Vec<_> = kind.attributes.iter().filter(|it| is_settable(it)).map(|it| it.name.as_str()).collect();
    let names = if names.is_empty() { "nothing".to_owned() } else { names.join(", ") };
    format!("of a {}, a schedule can set {names}", kind.name)
}

fn values(
    field: &str,
    given: &BTreeMap<String, serde_json::Value>,
    kind: &Kind,
) -> Result<BTreeMap<String, Value>, ScheduleError> {
    let mut values = BTreeMap::new();
    for (name, json) in given {
        let value = value(name, json, kind).map_err(|(mistake, message)| ScheduleError {
            attribute: name.clone(),
            ..mistake.of(format!("{field}[{name}]"), &kind.name, message)
        })?;
        values.insert(name.clone(), value);
    }
    Ok(values)
}

fn value(name: &str, json: &serde_json::Value, kind: &Kind) -> Result<Value, (Mistake, String)> {
    let Some(attribute) = kind.attribute_named(name) else {
        return Err((Mistake::UnknownAttribute, format!("there is no attribute `{name}`; {}", settable(kind))));
    };
    if !is_settable(attribute) {
        let property = "a property, which describes the device: change it with `kvarter twin set`";
        let what = if attribute.property { property } else { "only reported" };
        return Err((Mistake::NotWritable, format!("`{name}` is {what}; {}", settable(kind))));
    }
    let wrong = || (Mistake::WrongValue, format!("`{name}` cannot be {json}: it is {}", expected(attribute)));
    let value = Value::deserialize(json).ok().ok_or_else(wrong)?;
    attribute.check(value.as_ref()).ok().ok_or_else(wrong)?;
    attribute.accept(Some(&value.to_message())).map_err(|message| (Mistake::OutOfRange, message))
}

fn to_json(values: &BTreeMap<String, Value>) -> BTreeMap<String, serde_json::Value> {
    let json = |value: &Value| match value {
        Value::Number(number) => serde_json::Value::from(*number),
        Value::Integer(integer) => serde_json::Value::from(*integer),
        Value::Boolean(boolean) => serde_json::Value::from(*boolean),
        Value::Text(text) => serde_json::Value::from(&**text),
        Value::Point(_) => serde_json::Value::Null,
    };
    values.iter().map(|(name, value)| (name.clone(), json(value))).collect()
}

fn expected(attribute: &Attribute) -> String {
    match attribute.value_type {
        ValueType::Number => "a number".to_owned(),
        ValueType::Integer => "a whole number".to_owned(),
        ValueType::Boolean => "true or false".to_owned(),
        ValueType::Enum => format!("one of {}", attribute.values.join(", ")),
        ValueType::Point => "a place, which a schedule cannot set".to_owned(),
        ValueType::Text | ValueType::List | ValueType::Geometry => {
            format!("a text of its type with at most {} bytes", attribute.text_bytes_max())
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// A pump's schedule with these keys changed.
    fn changed(name: &str, changes: &serde_json::Value) -> Result<Schedule, ScheduleError> {
        let mut document = json!({ "kind": "pump", "set": { "speed": 100 } });
        document.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
        Schedule::new(name.to_owned(), serde_json::from_value(document).unwrap(), &Catalog::built_in())
    }

    #[test]
    fn an_invalid_schedule_is_refused_with_the_field_at_fault() {
        for (changes, mistake, field) in [
            (json!({ "kind": "" }), Mistake::NoKind, "kind"),
            (json!({ "kind": "lighting" }), Mistake::UnknownKind, "kind"),
            (json!({ "devices": ["a", "park/b"] }), Mistake::DeviceExcluded, "devices[1]"),
            (json!({ "devices": ["a_b"] }), Mistake::Malformed, "devices[0]"),
            (json!({ "labels": { "Use": "x" } }), Mistake::Malformed, "labels"),
            (json!({ "except": ["06-05", "31-12"] }), Mistake::Malformed, "except[1]"),
            (json!({ "days": ["holidays"], "country": "US" }), Mistake::UnknownCountry, "country"),
            (json!({ "hours": ["sunset..23:00"] }), Mistake::NoPlace, "at"),
            (json!({ "at": { "latitude": 91, "longitude": 0 } }), Mistake::Malformed, "at"),
            (json!({ "when": ["level > 1"] }), Mistake::Malformed, "when[0]"),
            (json!({ "when": vec!["g.level > 1"; 5] }), Mistake::TooLong, "when"),
            (json!({ "set": {} }), Mistake::NoValue, "set"),
            (json!({ "set": { "sped": 1 } }), Mistake::UnknownAttribute, "set[sped]"),
            (json!({ "set": { "status": "ok" } }), Mistake::NotWritable, "set[status]"),
            (json!({ "kind": "luminaire", "set": { "minimumLevel": 1 } }), Mistake::NotWritable, "set[minimumLevel]"),
            (json!({ "set": { "speed": "fast" } }), Mistake::WrongValue, "set[speed]"),
            (json!({ "else": { "speed": 101 } }), Mistake::OutOfRange, "otherwise[speed]"),
        ] {
            let error = changed("quay/a", &changes).unwrap_err();
            assert_eq!((error.mistake, error.field.as_str()), (mistake, field), "{changes}: {error}");
        }
    }

    #[test]
    fn a_value_gets_the_type_of_its_attribute() {
        let schedule = changed("quay/a", &json!({})).unwrap();
        assert_eq!(schedule.set["speed"], Value::Number(100.0));
        assert_eq!(schedule.document.encode(), r#"{"kind":"pump","set":{"speed":100.0}}"#);
    }

    #[test]
    fn the_schedule_that_is_on_wins_and_then_the_most_specific() {
        let winners_first = [
            ("city/z", json!({ "devices": ["quay/p"] })),
            ("quay/y", json!({ "labels": { "use": "drain" } })),
            ("quay/a", json!({})),
            ("quay/b", json!({})),
            ("city/a", json!({})),
        ];
        let schedules = winners_first.map(|(name, changes)| changed(name, &changes).unwrap());
        let ranks = [true, false].map(|is_on| schedules.each_ref().map(|schedule| schedule.rank(is_on)));
        assert!(ranks.as_flattened().is_sorted(), "{ranks:?}");
    }
}
