//! Reads and writes the records of the operations centre, which are all in the district `city`.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_api::v1::{DesiredValue, Device, RegistrationOutcome, TwinFilter, Value};
use kvarter_api::{Client, DeviceName, DistrictName, TwinSelection};
use kvarter_control::Kind;
use kvarter_control::playbook::Step;
use kvarter_kit::value_to_json;
use kvarter_model::CITY;
use kvarter_records::kinds::{Incident, IncidentStep, incident_step};
use kvarter_records::{Change, patch};

pub(super) type Record<K> = kvarter_records::Record<'static, K>;

/// `name` is without the district.
pub(super) async fn read<K: Kind>(client: &Client, name: &str) -> anyhow::Result<Option<Record<K>>> {
    let Ok(name) = DeviceName::new(CITY, name) else { return Ok(None) };
    let twin = client.twins_named(&[name], Duration::ZERO).await?.pop();
    Ok(twin.map(Record::<K>::owning).filter(Record::has_its_kind))
}

/// All of a kind, or those that belong to an incident; the oldest first.
pub(super) async fn list<K: Kind>(client: &Client, of: Option<&Record<Incident>>) -> anyhow::Result<Vec<Record<K>>> {
    let refers_to = of.map(|incident| full_name(incident.local_name())).unwrap_or_default();
    let filter = TwinFilter { refers_to, ..TwinFilter::default() };
    let district = Some(DistrictName::from_typed(CITY)?);
    let selection = TwinSelection { district, kind: Some(K::NAME.to_owned()), filter, ..TwinSelection::default() };
    match client.twins(selection).collect().await {
        // The district begins with its first record.
        Err(error) if error.is_not_found() => Ok(Vec::new()),
        twins => Ok(twins?.into_iter().map(Record::owning).collect()),
    }
}

pub(super) async fn write<K: Kind>(client: &Client, record: &Record<K>, change: Change) -> anyhow::Result<()> {
    client.patch_desired(patch(&full_name(record.local_name()), [change])).await?;
    Ok(())
}

pub(super) fn short_name<K: Kind>(record: &Record<K>) -> String {
    format!("{CITY}/{}", record.local_name())
}

pub(super) fn action(step: &Record<IncidentStep>) -> anyhow::Result<Step> {
    let action = Step::decode(step.text(incident_step::ACTION));
    action.with_context(|| format!("this version cannot read the step {}", step.local_name()))
}

/// Its attributes, with `name` and `registeredAt`.
pub(super) fn json<K: Kind>(record: &Record<K>) -> serde_json::Value {
    let mut json = serde_json::json!({ "name": record.local_name(), "registeredAt": record.registered_s() });
    for DesiredValue { attribute, value, .. } in &record.desired {
        json[attribute] = match attribute.as_str() {
            "action" | "districts" | "doubted" | "places" => {
                serde_json::from_str(value.as_ref().and_then(Value::text).unwrap_or_default()).unwrap_or_default()
            }
            _ => value.as_ref().map(value_to_json).unwrap_or_default(),
        };
    }
    json
}

pub(super) fn full_name(name: &str) -> String {
    format!("districts/{CITY}/devices/{name}")
}

/// Returns whether that has changed anything.
pub(super) async fn register(client: &Client, record: Device) -> anyhow::Result<bool> {
    let registration = client.register(vec![record]).await?.pop().context("the cluster's answer is empty")?;
    ensure!(registration.error.is_empty(), "{}", registration.error.replace(char::is_control, " "));
    Ok(registration.outcome() != RegistrationOutcome::Unchanged)
}
