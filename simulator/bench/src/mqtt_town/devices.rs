//! A world whose devices speak the connectors' format `json`. Pure.
//!
//! A message to a device has no end time, so the device keeps its last desired values until it gets a release.
use std::collections::HashMap;

use anyhow::{Context as _, bail};
use jiff::Timestamp;
use kvarter_api::DeviceName;
use kvarter_connectors::MqttMessage;
use kvarter_kit::value_to_json;
use kvarter_simulator::{Argument, DeviceIndex, Obedience, Shape, Signal, TimedReading, World};
use serde::Serialize;
use serde_json::{Map, Value as Json};

/// The devices' topics, as `--topic` of the connector.
pub(crate) const TOPIC_PATTERN: &str = "town/{district}/{kind}/{device}";
/// Their topics `set` and `release`.
pub(super) const ORDER_FILTER: &str = "town/+/+/+/+";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct MqttCounts {
    pub(crate) messages_sent: u64,
    pub(crate) readings_sent: u64,
    /// Values on `set` topics that devices adopted.
    pub(crate) commands_executed: u64,
    pub(crate) commands_failed: u64,
    pub(crate) commands_ignored: u64,
}

pub(super) struct Devices {
    pub(super) world: World,
    /// The time up to which the world has been measured.
    pub(super) position: Timestamp,
    pub(super) counts: MqttCounts,
    /// By device.
    topics: Vec<String>,
    by_topic: HashMap<String, DeviceIndex>,
}

impl Devices {
    pub(super) fn new(world: World) -> Self {
        let mut topics = Vec::new();
        for device in world.devices() {
            let name = device.name.parse::<DeviceName>().expect("simulated names are valid").short();
            topics.push(format!("town/{}", name.replace('/', &format!("/{}/", device.kind.name()))));
        }
        let by_topic = topics.iter().cloned().zip((0..).map(DeviceIndex)).collect();
        Self { position: world.start(), world, counts: MqttCounts::default(), topics, by_topic }
    }

    /// Measures what is due up to `until`, but stops once it has `readings_max` readings.
    pub(super) fn advance(&mut self, until: Timestamp, readings_max: usize) -> Vec<MqttMessage> {
        let mut readings = Vec::new();
        while readings.len() < readings_max {
            let Some(due) = self.world.next_due().filter(|due| *due <= until) else {
                self.position = self.position.max(until);
                break;
            };
            self.world.step(due, &mut readings);
            self.position = self.position.max(due);
        }
        self.messages(&readings)
    }

    /// Lets a device follow a message on its topic `set` or `release`. Returns what it then reports.
    pub(super) fn obey(&mut self, message: &MqttMessage) -> Vec<MqttMessage> {
        // Another town may use the same broker.
        let Some((topic, order)) = message.topic.rsplit_once('/') else { return Vec::new() };
        let Some(&device) = self.by_topic.get(topic) else { return Vec::new() };
        let mut readings = Vec::new();
        let outcomes = match serde_json::from_slice::<Map<String, Json>>(&message.payload) {
            Ok(fields) if order == "release" => self.release(device, &fields).err().map(Err).into_iter().collect(),
            Ok(fields) => fields.iter().map(|(name, value)| self.follow(device, name, value, &mut readings)).collect(),
            Err(error) => vec![Err(error.into())],
        };
        for outcome in outcomes {
            match outcome {
                Ok(Obedience::Prompt | Obedience::Slow(_)) => self.counts.commands_executed += 1,
                Ok(Obedience::Ignored) => self.counts.commands_ignored += 1,
                Err(refusal) => {
                    tracing::warn!(topic = message.topic, %refusal, "a device refuses a message");
                    self.counts.commands_failed += 1;
                }
            }
        }
        self.messages(&readings)
    }

    fn release(&mut self, device: DeviceIndex, fields: &Map<String, Json>) -> anyhow::Result<()> {
        for attribute in fields.get("attributes").and_then(Json::as_array).context("it names no attributes")? {
            let signal = self.signal(device, attribute.as_str().unwrap_or_default())?;
            self.world.release(device, signal, self.position);
        }
        Ok(())
    }

    fn signal(&self, device: DeviceIndex, attribute: &str) -> anyhow::Result<Signal> {
        let kind = self.world.kind(device);
        let signal = Signal::ALL.into_iter().find(|signal| signal.kind() == kind && signal.attribute() == attribute);
        signal.with_context(|| format!("it has no attribute {attribute}"))
    }

    fn follow(
        &mut self,
        device: DeviceIndex,
        attribute: &str,
        value: &Json,
        readings: &mut Vec<TimedReading>,
    ) -> anyhow::Result<Obedience> {
        let signal = self.signal(device, attribute)?;
        let wanted = match value {
            Json::Number(number) => Argument::Number(number.as_f64().unwrap_or(f64::NAN)),
            Json::Bool(boolean) => Argument::Boolean(*boolean),
            Json::String(text) => Argument::Text(text.clone()),
            Json::Array(_) => Argument::Text(value.to_string()),
            Json::Null | Json::Object(_) => bail!("{attribute} cannot be {value}"),
        };
        Ok(self.world.follow(device, signal, &wanted, self.position, readings)?)
    }

    /// One message for the readings of a device at one time. A repeated attribute begins another one.
    fn messages(&mut self, readings: &[TimedReading]) -> Vec<MqttMessage> {
        let mut messages = Vec::new();
        for report in readings.chunk_by(|one, next| one.device == next.device && one.observed == next.observed) {
            let topic = &self.topics[report[0].device.as_usize()];
            let mut publish = |mut fields: Map<String, Json>| {
                fields.insert("time".to_owned(), report[0].observed.to_string().into());
                messages.push(MqttMessage { topic: topic.clone(), payload: Json::Object(fields).to_string().into() });
            };
            let mut fields = Map::new();
            for reading in report {
                if fields.contains_key(reading.signal.attribute()) {
                    publish(std::mem::take(&mut fields));
                }
                fields.insert(reading.signal.attribute().to_owned(), field(reading));
            }
            publish(fields);
        }
        self.counts.readings_sent += readings.len() as u64;
        self.counts.messages_sent += messages.len() as u64;
        messages
    }
}

/// The API has lists and geometries as texts, but a message has them as JSON.
fn field(reading: &TimedReading) -> Json {
    let json = value_to_json(&reading.value.clone().encode(reading.signal));
    match (reading.signal.shape(), json.as_str()) {
        (Shape::List | Shape::Geometry, Some(text)) => serde_json::from_str(text).unwrap_or(json),
        _ => json,
    }
}

#[cfg(test)]
mod tests {
    use kvarter_simulator::SimulatedKind;

    use super::*;

    fn lamps() -> Devices {
        let night = "2026-01-15T22:00:00Z".parse().unwrap();
        Devices::new(World::of_kind(1, (SimulatedKind::Luminaire, 2), &[Signal::LuminaireDimmingLevel], night))
    }

    fn set(topic: &str, payload: &str) -> MqttMessage {
        MqttMessage { topic: format!("{topic}/set"), payload: payload.into() }
    }

    #[test]
    fn a_lamp_that_is_dimmed_reports_the_level_on_its_topic_with_the_time_of_the_town() {
        let mut lamps = lamps();
        let topic = lamps.topics[1].clone();
        let ["town", district, "luminaire", lamp] = topic.split('/').collect::<Vec<_>>()[..] else { panic!("{topic}") };
        assert_eq!(lamps.world.device(DeviceIndex(1)).name, format!("districts/{district}/devices/{lamp}"));
        let mut messages = lamps.obey(&set(&topic, r#"{"dimmingLevel": 37}"#));
        messages.extend(lamps.advance("2026-01-15T23:00:00Z".parse().unwrap(), usize::MAX));
        let last = messages.iter().rfind(|message| message.topic == topic).unwrap();
        let last: Json = serde_json::from_slice(&last.payload).unwrap();
        assert_eq!(last["dimmingLevel"], 37);
        assert!(last["time"].as_str().unwrap().starts_with("2026-01-15T2"), "{last}");
        assert_eq!(lamps.counts.commands_executed, 1);
    }

    #[test]
    fn a_lamp_keeps_its_level_until_it_is_released() {
        let mut lamps = lamps();
        let topic = lamps.topics[1].clone();
        let level_at = |lamps: &mut Devices, time: &str| {
            let messages = lamps.advance(time.parse().unwrap(), usize::MAX);
            let last = messages.iter().rfind(|message| message.topic == topic).unwrap();
            serde_json::from_slice::<Json>(&last.payload).unwrap()["dimmingLevel"].clone()
        };
        lamps.obey(&set(&topic, r#"{"dimmingLevel": 37}"#));
        assert_eq!(level_at(&mut lamps, "2026-01-16T01:00:00Z"), 37);
        let payload = r#"{"attributes": ["dimmingLevel"]}"#.into();
        lamps.obey(&MqttMessage { topic: format!("{topic}/release"), payload });
        assert_ne!(level_at(&mut lamps, "2026-01-16T02:00:00Z"), 37);
    }

    #[test]
    fn wrong_messages_are_counted_and_those_for_other_towns_are_not() {
        let mut lamps = lamps();
        let topic = lamps.topics[0].clone();
        for payload in ["on", r#"{"colour": 1}"#, r#"{"dimmingLevel": 101}"#, r#"{"dimmingLevel": null}"#] {
            assert_eq!(lamps.obey(&set(&topic, payload)), [], "{payload}");
        }
        assert_eq!(lamps.obey(&set("town/other/luminaire/lamp", "on")), []);
        assert_eq!(lamps.counts, MqttCounts { commands_failed: 4, ..MqttCounts::default() });
    }
}
