//! API messages as JSON for programs: snake case as in the protos, times as RFC 3339, enum values without their prefix.
//!
//! Stable: fields are added, never renamed or removed.

use std::collections::BTreeMap;

use kvarter_api::v1::{
    Argument, Attribute, Bound, Command, CommandKind, CommandState, ConnectorBinding, DesiredValue, Device, FormerName,
    Input, Kind, PendingRelease, Position, Priority, Quality, Title, Twin, ValueType,
};
pub(super) use kvarter_import::value::to_json as value;
use kvarter_model::SettingStorage;
use kvarter_model::same_fields;
use kvarter_records::conversion;
use prost_types::Timestamp;
use serde_json::{Map, Value as Json, json};

/// The named fields of a message under their own names, followed by others.
macro_rules! fields {
    ($message:ident: $($field:ident),+ $(; $($more:tt)+)?) => {
        serde_json::json!({ $(stringify!($field): $message.$field,)+ $($($more)+)? })
    };
}
pub(super) use fields;

/// Own fields, followed by fields of the message; for [`same_fields`].
macro_rules! with_fields {
    ($message:ident; $($name:literal: $value:expr,)* $($field:ident),+) => {
        Json::from_iter([$(($name, json!($value)),)* $((stringify!($field), json!($message.$field))),+])
    };
}

pub(super) fn time(time: Option<&Timestamp>) -> Json {
    time.map_or(Json::Null, |time| Json::String(time.to_string()))
}

pub(super) fn position(position: Option<&Position>) -> Json {
    position.map_or(Json::Null, |position| fields!(position: shard, index, ordinal))
}

pub(super) fn device(device: &Device) -> Json {
    let location = device.location.map(|point| fields!(point: latitude, longitude));
    let properties: Map<_, _> = device.properties.iter().map(|(name, one)| (name.clone(), value(Some(one)))).collect();
    let mut json = fields!(device: name, kind, labels, title; "location": location, "properties": properties);
    for (setting, stored) in conversion::device_settings::from_public(device).iter() {
        let shown = value(Some(&conversion::value::to_public(stored)));
        match setting.storage {
            SettingStorage::Field(field) => json[field] = shown,
            SettingStorage::Map { .. } => json["settings"][setting.name] = shown,
        }
    }
    if let Some(route) = &device.route {
        json["route"] = fields!(route: gateway, address);
    }
    json
}

pub(super) fn twin(twin: &Twin) -> Json {
    let reported = twin.reported.iter().map(|one| {
        let mut report = json!({
            "value": value(one.value.as_ref()),
            "observe_time": time(one.observe_time.as_ref()),
            "quality": quality(one.quality()),
        });
        add_sentences(&mut report, &one.sentences);
        if !one.doubt_sentences.is_empty() {
            report["doubt"] = json!(without(one.doubt().as_str_name(), "DOUBT_"));
            report["doubted_input"] = json!(one.doubted_input);
            report["doubt_sentences"] = json!(one.doubt_sentences);
        }
        (one.attribute.clone(), report)
    });
    let connectivity = twin.connectivity.as_ref();
    let reporting = twin.reporting.map(|one| {
        let source = without(one.source().as_str_name(), "INTERVAL_SOURCE_");
        fields!(one: interval_s, delay_s, delay_allowance_s, silent_after_s, sleeps_at_night, is_in_silent_hours; "source": source)
    });
    let former_name = |former: &FormerName| {
        fields!(former: name;
            "begin_time": time(former.begin_time.as_ref()),
            "end_time": time(former.end_time.as_ref()),
        )
    };
    let sensor = twin
        .sensor
        .as_ref()
        .map(|one| fields!(one: id, former_ids, offsets; "exchange_time": time(one.exchange_time.as_ref())));
    let out_of_service = twin.out_of_service.as_ref().map(|out| {
        fields!(out: note, caller, station;
            "start_time": time(out.start_time.as_ref()),
            "expected_end_time": time(out.expected_end_time.as_ref()),
        )
    });
    fields!(twin: device_id, version, open_commands, exempt_from;
        "out_of_service": out_of_service,
        "reporting": reporting,
        "former_names": twin.former_names.iter().map(former_name).collect::<Vec<_>>(),
        "sensor": sensor,
        "binding": twin.binding.as_deref().map(binding),
        "device": twin.device.as_ref().map(device),
        "reported": reported.collect::<Map<_, _>>(),
        "desired": desired(&twin.desired),
        "wishes": twin.desired.iter().chain(&twin.outranked).map(desired_value).collect::<Vec<_>>(),
        "releases": twin.releases.iter().map(release).collect::<Vec<_>>(),
        "hand_back": connectivity.map(|it| without(it.hand_back().as_str_name(), "HAND_BACK_")),
        "connected": connectivity.is_some_and(|connectivity| connectivity.connected),
        "connectivity_change_time": time(connectivity.and_then(|connectivity| connectivity.change_time.as_ref())),
        "register_time": time(twin.register_time.as_ref()),
        "running": twin.activity.map(|activity| activity.running),
        "step_time": time(twin.activity.as_ref().and_then(|activity| activity.step_time.as_ref())),
    )
}

fn binding(one: &ConnectorBinding) -> Json {
    fields!(one: connector, client, address, address_parts, address_district, address_label, protocol;
        "next": one.next.as_deref().map(binding),
        "previous": one.previous.iter().map(binding).collect::<Vec<_>>(),
        "plant": one.plant.as_deref().map(plant),
    )
}

/// Leaves out the `notes`, which only the connector understands.
pub(crate) fn plant(one: &kvarter_api::v1::PlantRecord) -> Json {
    fields!(one: identity, other_identity, overridden, left_behind, confirmations)
}

pub(crate) fn restore(one: &kvarter_api::v1::Restore) -> Json {
    fields!(one: holds_orders; "state_time": time(one.state_time.as_ref()), "confirm_time": time(one.confirm_time.as_ref()))
}

fn release(one: &PendingRelease) -> Json {
    fields!(one: attribute; "value": value(one.value.as_ref()), "end_time": time(one.end_time.as_ref()))
}

/// Only reasons have the field.
pub(super) fn add_sentences(object: &mut Json, sentences: &BTreeMap<String, String>) {
    if !sentences.is_empty() {
        object["sentences"] = json!(sentences);
    }
}

pub(super) fn desired(values: &[DesiredValue]) -> Json {
    Json::Object(values.iter().map(|one| (one.attribute.clone(), value(one.value.as_ref()))).collect())
}

/// An entry of a priority array, with its holder and end.
pub(super) fn desired_value(one: &DesiredValue) -> Json {
    fields!(one: attribute, holder, caller, property;
        "value": value(one.value.as_ref()),
        "priority": priority(one.priority()),
        "until_time": time(one.until_time.as_ref()),
        "bound": (one.bound() != Bound::Unspecified).then(|| without(one.bound().as_str_name(), "BOUND_")),
    )
}

pub(super) fn arguments(arguments: &[Argument]) -> Json {
    Json::Object(arguments.iter().map(|one| (one.name.clone(), value(one.value.as_ref()))).collect())
}

pub(super) fn command(command: &Command) -> Json {
    fields!(command: name, action, detail, caller;
        "arguments": arguments(&command.arguments),
        "state": command_state(command.state()),
        "priority": priority(command.priority()),
        "issue_time": time(command.issue_time.as_ref()),
        "deadline": time(command.deadline.as_ref()),
        "state_time": time(command.state_time.as_ref()),
        "position": position(command.position.as_ref()),
        "hold_time": command.hold_time.as_ref().map(ToString::to_string),
        "held_until": time(held_until(command).as_ref()),
    )
}

/// When the values that a command has set are released automatically.
pub(super) fn held_until(command: &Command) -> Option<Timestamp> {
    let (since, hold) = command.state_time.zip(command.hold_time)?;
    let mut until = Timestamp { seconds: since.seconds + hold.seconds, nanos: since.nanos + hold.nanos };
    until.normalize();
    (command.state() == CommandState::Succeeded).then_some(until)
}

pub(super) fn kind(kind: &Kind) -> Json {
    let safe_state: Map<_, _> = kind.safe_state.iter().map(|(name, one)| (name.clone(), value(Some(one)))).collect();
    same_fields!(Kind: with_fields!(kind;
        "attributes": kind.attributes.iter().map(attribute).collect::<Vec<_>>(),
        "commands": kind.commands.iter().map(command_kind).collect::<Vec<_>>(),
        "safe_state": safe_state,
        "alarm_titles": titles(&kind.alarm_titles),
        "reasons": titles(&kind.reasons),
        "texts": titles(&kind.texts),
        "class": without(kind.class().as_str_name(), "KIND_CLASS_"),
        "inputs": kind.inputs.iter().map(input).collect::<Vec<_>>(),
    ))
}

pub(super) fn input(input: &Input) -> Json {
    same_fields!(Input: with_fields!(input;))
}

pub(super) fn command_kind(command: &CommandKind) -> Json {
    let arguments = command.arguments.iter().map(attribute).collect::<Vec<_>>();
    same_fields!(CommandKind: with_fields!(command; "arguments": arguments,))
}

pub(super) fn attribute(attribute: &Attribute) -> Json {
    let value_type = value_type(attribute.r#type());
    same_fields!(Attribute: with_fields!(attribute;
        "number": attribute.number,
        "type": value_type,
        "columns": attribute.columns.iter().map(self::attribute).collect::<Vec<_>>(),
        "value_titles": titles(&attribute.value_titles),
        "plausible": attribute.plausible.as_ref().map(|rule| same_fields!(Plausibility: with_fields!(rule;))),
    ))
}

fn titles(titles: &BTreeMap<String, Title>) -> Json {
    Json::Object(titles.iter().map(|(name, one)| (name.clone(), json!(one.title))).collect())
}

/// `SUCCEEDED` and the like.
pub(super) fn command_state(state: CommandState) -> &'static str {
    without(state.as_str_name(), "COMMAND_STATE_")
}

/// `OPERATOR` and the like.
pub(super) fn priority(priority: Priority) -> &'static str {
    without(priority.as_str_name(), "PRIORITY_")
}

/// `GOOD` and the like.
pub(super) fn quality(quality: Quality) -> &'static str {
    without(quality.as_str_name(), "QUALITY_")
}

/// `NUMBER` and the like.
pub(super) fn value_type(value_type: ValueType) -> &'static str {
    without(value_type.as_str_name(), "VALUE_TYPE_")
}

fn without(name: &'static str, prefix: &str) -> &'static str {
    name.strip_prefix(prefix).unwrap_or(name)
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::{ReportedAttribute, Value};

    use super::*;

    #[test]
    fn a_twin_keeps_types_and_times() {
        let reported = ReportedAttribute {
            attribute: "level".to_owned(),
            value: Some(Value::from(40.0)),
            observe_time: Some(Timestamp { seconds: 0, nanos: 500_000_000 }),
            quality: Quality::OutOfRange.into(),
            ..ReportedAttribute::default()
        };
        let shown = twin(&Twin { reported: vec![reported], version: 3, ..Twin::default() });
        assert_eq!(shown["reported"]["level"]["value"], json!(40.0));
        assert_eq!(shown["reported"]["level"]["observe_time"], "1970-01-01T00:00:00.500Z");
        assert_eq!(shown["reported"]["level"]["quality"], "OUT_OF_RANGE");
        assert_eq!((&shown["version"], &shown["connected"]), (&json!(3), &json!(false)));
    }
}
