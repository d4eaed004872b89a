//! A reading on its way out, and its form for MQTT and webhooks. Pure.

use std::sync::Arc;

use jiff::Timestamp;
use kvarter_api::v1::{Fact, Quality, ReportedAttribute, Twin, Value, fact};
use kvarter_conventions::short;
use kvarter_kit::{time, value_to_json};
use serde::Serialize;
use serde_json::Value as Json;
use xxhash_rust::xxh3::xxh3_128;

use crate::message::FORMAT;
use crate::selection::{PublishedKind, PublishedKinds};

#[derive(Clone)]
pub(crate) struct OutgoingReading {
    /// The reading's id, which stays the same when the reading is sent again.
    pub(crate) id: String,
    /// The device's full name at the time of the reading.
    pub(crate) device: String,
    pub(crate) device_id: String,
    pub(crate) kind: Arc<PublishedKind>,
    pub(crate) attribute: String,
    pub(crate) value: Value,
    pub(crate) observed: Timestamp,
    pub(crate) quality: Quality,
    pub(crate) novelty: Novelty,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Novelty {
    /// The value comes from the twin, at the start or after a gap.
    Current,
    /// The reading has become the twin's value.
    New,
    /// The twin has kept a newer value.
    Late,
}

#[derive(Serialize)]
struct ReadingMessage<'a> {
    kvarter: u8,
    id: &'a str,
    r#type: Novelty,
    device: String,
    device_id: &'a str,
    kind: &'a str,
    attribute: &'a str,
    value: Json,
    #[serde(skip_serializing_if = "str::is_empty")]
    unit: &'a str,
    time: String,
    quality: &'static str,
}

impl OutgoingReading {
    /// `None` unless `fact` is a reading that is published. `cluster` distinguishes the feeds of restored towns.
    pub(crate) fn of_fact(fact: Fact, kinds: &PublishedKinds, cluster: &str) -> Option<Self> {
        let Some(fact::Fact::AttributeReported(reported)) = fact.fact else { return None };
        let kind = kinds.get(&fact.kind)?;
        if fact.imported || !kind.attributes.contains_key(&reported.attribute) {
            return None;
        }
        let position = fact.position?;
        let quality = reported.quality();
        Some(Self {
            id: format!("{cluster:.8}-{}-{}-{}", position.shard, position.index, position.ordinal),
            device: fact.device,
            device_id: fact.device_id,
            kind: Arc::clone(kind),
            attribute: reported.attribute,
            value: reported.value?,
            observed: time::from_message(reported.observe_time?),
            quality,
            novelty: if reported.late { Novelty::Late } else { Novelty::New },
        })
    }

    /// The current values of `twin` that are published.
    pub(crate) fn of_twin(twin: &Twin, kinds: &PublishedKinds) -> Vec<Self> {
        let Some(device) = &twin.device else { return Vec::new() };
        let Some(kind) = kinds.get(&device.kind) else { return Vec::new() };
        let current = |reported: &ReportedAttribute| {
            let value = reported.value.clone()?;
            let observed = time::from_message(reported.observe_time?);
            let ReportedAttribute { attribute, quality, .. } = reported;
            let content = format!("{} {attribute} {observed} {quality} {}", device.name, value_to_json(&value));
            Some(Self {
                id: format!("{:032x}", xxh3_128(content.as_bytes())),
                device: device.name.clone(),
                device_id: twin.device_id.clone(),
                kind: Arc::clone(kind),
                attribute: attribute.clone(),
                value,
                observed,
                quality: reported.quality(),
                novelty: Novelty::Current,
            })
        };
        twin.reported.iter().filter(|it| kind.attributes.contains_key(&it.attribute)).filter_map(current).collect()
    }

    /// The name of the reading's quality, such as `good` or `out_of_range`.
    pub(crate) fn quality_name(&self) -> &'static str {
        kvarter_kit::quality::name(self.quality)
    }

    /// A late reading has a topic of its own, so that subscribers who keep a topic's last message keep the newest.
    pub(crate) fn topic(&self, prefix: &str) -> String {
        let suffix = if self.novelty == Novelty::Late { "/late" } else { "" };
        format!("{prefix}/{}/{}{suffix}", short(&self.device), self.attribute)
    }

    pub(crate) fn message(&self) -> String {
        let message = ReadingMessage {
            kvarter: FORMAT,
            id: &self.id,
            r#type: self.novelty,
            device: short(&self.device),
            device_id: &self.device_id,
            kind: &self.kind.name,
            attribute: &self.attribute,
            value: value_to_json(&self.value),
            unit: &self.kind.attributes[&self.attribute].unit,
            time: self.observed.to_string(),
            quality: self.quality_name(),
        };
        serde_json::to_string(&message).expect("it has only texts and JSON")
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::test_harness::{kinds, late, level, reported};

    #[test]
    fn a_message_has_an_id_and_a_quality_and_the_mqtt_connector_recognises_it() {
        let message = level("bin-1", 7).message();
        let expected = json!({
            "kvarter": 1, "id": "c1-1-7-0", "type": "new", "device": "street/bin-1", "device_id": "dev_bin-1",
            "kind": "waste_container", "attribute": "fillingLevel", "value": 7, "time": "1970-01-01T00:00:07Z",
            "quality": "uncertain",
        });
        assert_eq!(serde_json::from_str::<Json>(&message).unwrap(), expected);
        assert!(kvarter_connectors::is_published(message.as_bytes()));
    }

    #[test]
    fn forecasts_and_imported_history_are_no_readings() {
        let is_sent = |fact| OutgoingReading::of_fact(fact, &kinds(), "c1").is_some();
        assert!(is_sent(reported("bin-1", "fillingLevel", 7)));
        assert!(!is_sent(reported("bin-1", "fullAt", 7)));
        assert!(!is_sent(Fact { imported: true, ..reported("bin-1", "fillingLevel", 7) }));
    }

    #[test]
    fn the_renewal_of_a_lease_is_no_reading() {
        let renewal = Some(fact::Fact::DesiredChanged(kvarter_api::v1::DesiredChanged::default()));
        let fact = Fact { fact: renewal, ..reported("bin-1", "fillingLevel", 7) };
        assert!(OutgoingReading::of_fact(fact, &kinds(), "c1").is_none());
    }

    #[test]
    fn a_late_reading_does_not_use_the_topic_of_the_current_value() {
        assert_eq!(level("bin-1", 7).topic("town"), "town/street/bin-1/fillingLevel");
        assert_eq!(late("bin-1", 6).topic("town"), "town/street/bin-1/fillingLevel/late");
    }
}
