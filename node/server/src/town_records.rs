//! Creates the records with a new town's title, language and currency, from the node's settings.
//!
//! An existing record is never changed, so operators can edit it. All nodes may try at once, since they write the same
//! values.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_actors::message::{self, DeviceRegistration, FailureReason};
use kvarter_actors::{CITY, CallContext, City, ValueRef};
use kvarter_control::Kind as _;
use kvarter_control::kinds::{self, district, forecast};
use tokio::time::sleep;

use crate::api::ask;
use crate::config::CitySettings;

/// Maximum number of attempts to create a record. A new cluster refuses records until it has leaders and its nodes have
/// agreed on their version.
const ATTEMPTS_MAX: u32 = 600;
const PAUSE: Duration = Duration::from_secs(1);
const DEADLINE: Duration = Duration::from_secs(5);

pub(crate) async fn create_missing(city: City, settings: CitySettings) {
    for record in records(&settings) {
        let mut outcome = create(&city, &record).await;
        for _ in 1..ATTEMPTS_MAX {
            if outcome.is_ok() {
                break;
            }
            sleep(PAUSE).await;
            outcome = create(&city, &record).await;
        }
        if let Err(cause) = outcome {
            tracing::warn!(record = record.name, cause, "a record from the settings in [city] cannot be created");
        }
    }
}

/// Returns the town's records to create, leaving out those for which the settings have no values.
fn records(settings: &CitySettings) -> Vec<DeviceRegistration> {
    let record = |kind: &str, properties: BTreeMap<&str, ValueRef<'_>>| DeviceRegistration {
        name: format!("{CITY}/{kind}"),
        kind: kind.to_owned(),
        properties: properties.into_iter().map(|(name, value)| (name.to_owned(), value.to_message())).collect(),
        ..DeviceRegistration::default()
    };
    let mut records = Vec::new();
    if !settings.title.is_empty() || !settings.language.is_empty() {
        let mut properties = BTreeMap::new();
        if !settings.language.is_empty() {
            properties.insert(district::LANGUAGE.key.name, ValueRef::Text(&settings.language));
        }
        records.push(DeviceRegistration {
            title: Some(settings.title.clone()),
            ..record(kinds::District::NAME, properties)
        });
    }
    if !settings.currency.is_empty() {
        let mut properties = BTreeMap::from([(forecast::CURRENCY.key.name, ValueRef::Text(&settings.currency))]);
        if settings.exchange_rate > 0.0 {
            properties.insert(forecast::EXCHANGE_RATE.key.name, ValueRef::Number(settings.exchange_rate));
        }
        records.push(record(kinds::Forecast::NAME, properties));
    }
    records
}

/// Creates `record` unless it exists. The error is a message for the log.
async fn create(city: &City, record: &DeviceRegistration) -> Result<(), String> {
    let context = || CallContext { deadline: DEADLINE, ..CallContext::default() };
    let shard = city.assign_district(CITY).await.map_err(|failure| failure.message)?;
    let read = message::ReadTwin { name: record.name.clone(), consistency: None };
    match ask::try_ask(city, shard, read, context()).await {
        Ok(read) if read.twin.is_some() => return Ok(()),
        Err(failure) if failure.reason() != FailureReason::NotFound => return Err(failure.message),
        Ok(_) | Err(_) => {}
    }
    let register = message::RegisterDevices { devices: vec![record.clone()], create_only: false, list: None };
    let registered = ask::try_ask(city, shard, register, context()).await.map_err(|failure| failure.message)?;
    let refused = registered.outcomes.into_iter().find(|outcome| !outcome.error.is_empty());
    refused.map_or(Ok(()), |outcome| Err(outcome.error))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{Config, SAMPLE};

    #[test]
    fn a_town_gets_only_the_records_that_its_settings_fill() {
        let defaults = Config::from_text(SAMPLE, "sample", std::iter::empty()).unwrap().city;
        assert!(records(&defaults).is_empty());

        let named = CitySettings { title: "Malmö".to_owned(), ..defaults };
        let [district] = &records(&named)[..] else { panic!("one record") };
        assert_eq!((district.name.as_str(), district.title.as_deref()), ("city/district", Some("Malmö")));
        assert!(district.properties.is_empty());

        let all = CitySettings { language: "sv".to_owned(), currency: "SEK".to_owned(), exchange_rate: 11.0, ..named };
        let [district, forecast] = &records(&all)[..] else { panic!("two records") };
        assert_eq!(district.properties["language"], ValueRef::Text("sv").to_message());
        assert_eq!(forecast.name, "city/forecast");
        assert_eq!(forecast.properties["currency"], ValueRef::Text("SEK").to_message());
        assert_eq!(forecast.properties["exchangeRate"], ValueRef::Number(11.0).to_message());
    }
}
