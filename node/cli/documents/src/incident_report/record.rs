//! Reads the records of the operations centre, which are all in the district `city`.

use std::time::Duration;

use anyhow::Context as _;
use kvarter_api::v1::TwinFilter;
use kvarter_api::{Client, DeviceName, DistrictName, TwinSelection};
use kvarter_control::Kind;
use kvarter_control::playbook::Step;
use kvarter_kit::or_empty;
use kvarter_model::CITY;
use kvarter_records::kinds::{Incident, IncidentStep, incident_step};

pub type Record<K> = kvarter_records::Record<'static, K>;

/// `name` is without the district.
pub async fn read<K: Kind>(client: &Client, name: &str) -> anyhow::Result<Option<Record<K>>> {
    let Ok(name) = DeviceName::new(CITY, name) else { return Ok(None) };
    let twin = client.twins_named(&[name], Duration::ZERO).await?.pop();
    Ok(twin.map(Record::<K>::owning).filter(Record::has_its_kind))
}

/// All of a kind, or those that belong to an incident; the oldest first.
pub async fn list<K: Kind>(client: &Client, of: Option<&Record<Incident>>) -> anyhow::Result<Vec<Record<K>>> {
    let refers_to = of.map(|incident| full_name(incident.local_name())).unwrap_or_default();
    let filter = TwinFilter { refers_to, ..TwinFilter::default() };
    let district = Some(DistrictName::from_typed(CITY)?);
    let selection = TwinSelection { district, kind: Some(K::NAME.to_owned()), filter, ..TwinSelection::default() };
    let twins = or_empty(client.twins(selection).collect().await)?;
    Ok(twins.into_iter().map(Record::owning).collect())
}

pub fn short_name<K: Kind>(record: &Record<K>) -> String {
    format!("{CITY}/{}", record.local_name())
}

pub fn action(step: &Record<IncidentStep>) -> anyhow::Result<Step> {
    let action = Step::decode(step.text(incident_step::ACTION));
    action.with_context(|| format!("this version cannot read the step {}", step.local_name()))
}

pub fn full_name(name: &str) -> String {
    format!("districts/{CITY}/devices/{name}")
}
