//! Writes the records of the operations centre, and shows them as JSON. `node/cli/documents` reads them.

use anyhow::{Context as _, ensure};
use kvarter_api::Client;
use kvarter_api::v1::{DesiredValue, Device, RegistrationOutcome, Value};
use kvarter_control::Kind;
pub(super) use kvarter_documents::incident_report::record::{Record, action, full_name, list, read, short_name};
use kvarter_kit::value_to_json;
use kvarter_records::kinds::{incident, incident_step};
use kvarter_records::{Change, patch};

pub(super) async fn write<K: Kind>(client: &Client, record: &Record<K>, change: Change) -> anyhow::Result<()> {
    client.patch_desired(patch(&full_name(record.local_name()), [change])).await?;
    Ok(())
}

/// Its attributes, with `name` and `registeredAt`.
pub(super) fn json<K: Kind>(record: &Record<K>) -> serde_json::Value {
    let mut json = serde_json::json!({ "name": record.local_name(), "registeredAt": record.registered_s() });
    let holding_json =
        [incident_step::ACTION.key, incident::DISTRICTS.key, incident::DOUBTED.key, incident::PLACES.key];
    for DesiredValue { attribute, value, .. } in &record.desired {
        json[attribute] = if holding_json.iter().any(|key| key.name == attribute.as_str()) {
            serde_json::from_str(value.as_ref().and_then(Value::text).unwrap_or_default()).unwrap_or_default()
        } else {
            value.as_ref().map(value_to_json).unwrap_or_default()
        };
    }
    json
}

/// Returns whether that has changed anything.
pub(super) async fn register(client: &Client, record: Device) -> anyhow::Result<bool> {
    let registration = client.register(vec![record]).await?.pop().context("the cluster's answer is empty")?;
    ensure!(registration.error.is_empty(), "{}", registration.error.replace(char::is_control, " "));
    Ok(registration.outcome() != RegistrationOutcome::Unchanged)
}
