//! Reads and writes the records of the operations centre, which are all in the district `city`.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_api::v1::{
    DesiredValue, Device, PatchDesiredRequest, Priority, RegistrationOutcome, Twin, TwinFilter, Value,
};
use kvarter_api::{Client, DeviceName, DistrictName, TwinSelection};
use kvarter_control::playbook::Step;
use kvarter_conventions::last_part;
use kvarter_kit::value_to_json;
use kvarter_model::CITY;
use serde::de::DeserializeOwned;

pub(super) struct Record(pub(super) Twin);

impl Record {
    /// `name` is without the district.
    pub(super) async fn read(client: &Client, kind: &str, name: &str) -> anyhow::Result<Option<Self>> {
        let Ok(name) = DeviceName::new(CITY, name) else { return Ok(None) };
        let twin = client.twins_named(&[name], Duration::ZERO).await?.pop();
        Ok(twin.filter(|twin| twin.device.as_ref().is_some_and(|device| device.kind == kind)).map(Self))
    }

    /// All of a kind, or those that belong to an incident; the oldest first.
    pub(super) async fn list(client: &Client, kind: &str, incident: Option<&Self>) -> anyhow::Result<Vec<Self>> {
        let filter = TwinFilter {
            refers_to: incident.map(|it| full_name(it.name())).unwrap_or_default(),
            ..TwinFilter::default()
        };
        let district = Some(DistrictName::from_typed(CITY)?);
        let selection = TwinSelection { district, kind: Some(kind.to_owned()), filter, ..TwinSelection::default() };
        match client.twins(selection).collect().await {
            // The district begins with its first record.
            Err(error) if error.is_not_found() => Ok(Vec::new()),
            twins => Ok(twins?.into_iter().map(Self).collect()),
        }
    }

    pub(super) async fn set(&self, client: &Client, attribute: &str, value: Value) -> anyhow::Result<()> {
        let request = PatchDesiredRequest {
            name: full_name(self.name()),
            set: vec![DesiredValue { attribute: attribute.to_owned(), value: Some(value), ..DesiredValue::default() }],
            priority: Priority::Operator.into(),
            ..PatchDesiredRequest::default()
        };
        client.patch_desired(request).await?;
        Ok(())
    }

    pub(super) fn name(&self) -> &str {
        self.0.device.as_ref().map_or("", |device| last_part(&device.name))
    }

    pub(super) fn short_name(&self) -> String {
        format!("{CITY}/{}", self.name())
    }

    /// Empty if it is not set.
    pub(super) fn text(&self, attribute: &str) -> &str {
        self.0.value(attribute).and_then(Value::text).unwrap_or_default()
    }

    #[expect(clippy::cast_possible_truncation, reason = "seconds and counts")]
    pub(super) fn number(&self, attribute: &str) -> Option<i64> {
        Some(self.0.value(attribute)?.number()? as i64)
    }

    pub(super) fn cells<T: DeserializeOwned>(&self, attribute: &str) -> Vec<T> {
        serde_json::from_str(self.text(attribute)).unwrap_or_default()
    }

    /// Who has set the attribute; empty if it is not set.
    pub(super) fn holder(&self, attribute: &str) -> &str {
        self.0.desired.iter().find(|desired| desired.attribute == attribute).map_or("", |desired| &desired.holder)
    }

    pub(super) fn registered_s(&self) -> i64 {
        self.0.register_time.unwrap_or_default().seconds
    }

    pub(super) fn step(&self) -> anyhow::Result<Step> {
        Step::decode(self.text("action")).with_context(|| format!("this version cannot read the step {}", self.name()))
    }

    /// Its attributes, with `name` and `registeredAt`.
    pub(super) fn json(&self) -> serde_json::Value {
        let mut json = serde_json::json!({ "name": self.name(), "registeredAt": self.registered_s() });
        for DesiredValue { attribute, value, .. } in &self.0.desired {
            json[attribute] = match attribute.as_str() {
                "action" | "districts" | "doubted" | "places" => {
                    serde_json::from_str(self.text(attribute)).unwrap_or_default()
                }
                _ => value.as_ref().map(value_to_json).unwrap_or_default(),
            };
        }
        json
    }
}

fn full_name(name: &str) -> String {
    format!("districts/{CITY}/devices/{name}")
}

pub(super) fn new_record<'a>(kind: &str, name: &str, content: impl IntoIterator<Item = (&'a str, Value)>) -> Device {
    let properties = content.into_iter().map(|(attribute, value)| (attribute.to_owned(), value)).collect();
    Device { name: full_name(name), kind: kind.to_owned(), properties, ..Device::default() }
}

/// Returns whether that has changed anything.
pub(super) async fn register(client: &Client, record: Device) -> anyhow::Result<bool> {
    let registration = client.register(vec![record]).await?.pop().context("the cluster's answer is empty")?;
    ensure!(registration.error.is_empty(), "{}", registration.error.replace(char::is_control, " "));
    Ok(registration.outcome() != RegistrationOutcome::Unchanged)
}
