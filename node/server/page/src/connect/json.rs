//! Converts between encoded messages and their JSON form (<https://protobuf.dev/programming-guides/json>). Pure.

use bytes::Bytes;
use kvarter_conventions::text::decode;
use prost_reflect::prost::Message as _;
use prost_reflect::{
    DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, ReflectMessage as _, SerializeOptions, Value,
};
use serde_json::Value as Json;
use tonic::Status;

pub(crate) const TIMESTAMP: &str = "google.protobuf.Timestamp";
pub(crate) const DURATION: &str = "google.protobuf.Duration";

/// The years 1 to 9999, and 10,000 years: JSON has no form for more.
const TIMESTAMP_RANGE_S: (i64, i64) = (-62_135_596_800, 253_402_300_799);
const DURATION_RANGE_S: (i64, i64) = (-315_576_000_000, 315_576_000_000);
const NANOS_MAX: i32 = 999_999_999;

/// What becomes of a field that is 0, false or empty.
#[derive(Clone, Copy)]
pub(super) enum Zeros {
    /// For the page, which knows that.
    Omitted,
    /// For programs. A field is then absent only if it has no value.
    Written,
}

pub(super) fn from_json(kind: MessageDescriptor, json: &[u8]) -> Result<Bytes, Status> {
    let json = decode(json).map_err(|error| Status::invalid_argument(format!("the request is malformed: {error}")))?;
    let json = if json.is_empty() { "{}" } else { &json };
    let malformed = |error: serde_json::Error| Status::invalid_argument(format!("the request is malformed: {error}"));
    let mut reader = serde_json::Deserializer::from_str(json);
    let message = DynamicMessage::deserialize(kind, &mut reader).map_err(malformed)?;
    reader.end().map_err(malformed)?;
    Ok(message.encode_to_vec().into())
}

pub(super) fn to_json(kind: &MessageDescriptor, message: Bytes, zeros: Zeros) -> Vec<u8> {
    let mut message = DynamicMessage::decode(kind.clone(), message).expect("the API answers with its own messages");
    write(&message, zeros).unwrap_or_else(|_out_of_range| {
        clamp_times(&mut message);
        write(&message, zeros).expect("messages have a JSON form")
    })
}

fn write(message: &DynamicMessage, zeros: Zeros) -> serde_json::Result<Vec<u8>> {
    match zeros {
        Zeros::Omitted => serde_json::to_vec(message),
        Zeros::Written => {
            let options = SerializeOptions::new().skip_default_fields(false);
            let mut json = message.serialize_with_options(serde_json::value::Serializer, &options)?;
            omit_statistics_of_texts(&message.descriptor(), &mut json);
            serde_json::to_vec(&json)
        }
    }
}

/// Whether the field has a meaning only if its message's `value` is a number. It is released without `optional`, so
/// the API sends 0 otherwise.
pub(crate) fn is_statistic(field: &FieldDescriptor) -> bool {
    matches!(field.full_name().strip_prefix("kvarter.v1.HistoryPoint."), Some("minimum" | "mean" | "maximum"))
}

/// `json` is a message of `kind`, or a list of them.
fn omit_statistics_of_texts(kind: &MessageDescriptor, json: &mut Json) {
    match json {
        Json::Array(items) => items.iter_mut().for_each(|item| omit_statistics_of_texts(kind, item)),
        Json::Object(members) => {
            let is_number = members.get("value").is_some_and(|value| value.get("number").is_some());
            for field in kind.fields().filter(|field| !field.is_map()) {
                if is_statistic(&field) && !is_number {
                    members.remove(field.json_name());
                } else if let Kind::Message(inner) = field.kind()
                    && let Some(member) = members.get_mut(field.json_name())
                {
                    omit_statistics_of_texts(&inner, member);
                }
            }
        }
        _ => {}
    }
}

/// Clients of gRPC can store any time, and one such time must not make a whole list unreadable.
fn clamp_times(message: &mut DynamicMessage) {
    let (first_s, last_s) = match message.descriptor().full_name() {
        TIMESTAMP => TIMESTAMP_RANGE_S,
        DURATION => DURATION_RANGE_S,
        _ => return message.fields_mut().for_each(|(_, value)| clamp_times_in(value)),
    };
    if let Some(Value::I64(seconds)) = message.get_field_by_name_mut("seconds") {
        *seconds = (*seconds).clamp(first_s, last_s);
    }
    if let Some(Value::I32(nanos)) = message.get_field_by_name_mut("nanos") {
        *nanos = (*nanos).clamp(-NANOS_MAX, NANOS_MAX);
    }
}

fn clamp_times_in(value: &mut Value) {
    match value {
        Value::Message(message) => clamp_times(message),
        Value::List(values) => values.iter_mut().for_each(clamp_times_in),
        Value::Map(values) => values.values_mut().for_each(clamp_times_in),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::OrderPlan;
    use prost_reflect::DescriptorPool;
    use prost_reflect::prost_types::Duration;

    use super::*;

    #[test]
    fn a_duration_with_more_than_a_second_of_nanoseconds_is_written() {
        let pool = DescriptorPool::decode(kvarter_api::FILE_DESCRIPTOR_SET).unwrap();
        let kind = pool.get_message_by_name("kvarter.v1.OrderPlan").unwrap();
        let plan = OrderPlan { timeout: Some(Duration { seconds: 60, nanos: i32::MAX }), ..OrderPlan::default() };
        assert_eq!(to_json(&kind, plan.encode_to_vec().into(), Zeros::Omitted), br#"{"timeout":"60.999999999s"}"#);
    }
}
