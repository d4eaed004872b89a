//! Readings as batch upserts of NGSI-LD (ETSI GS CIM 009, clause 5.6.8), with the entities that the portal also has.

use std::collections::BTreeMap;

use anyhow::{Context as _, bail};
use kvarter_edge::notify::Webhook;
use kvarter_kit::data_model::term;
use kvarter_kit::ngsi_ld::contexts;
use kvarter_kit::{counted, printable};
use kvarter_outbound::read_body;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use crate::reading::{Novelty, OutgoingReading};

/// The size limit of the broker's answer, which has room for an error about each entity of a request.
const RESULT_BYTES_MAX: usize = 1 << 20;
/// The most bytes of a broker's text that an error message quotes.
const QUOTE_BYTES: usize = 200;
/// With these statuses, the broker has created or updated all entities.
const COMPLETE: [u16; 2] = [201, 204];

/// The answer with status 207.
#[derive(Deserialize)]
struct BatchOperationResult {
    errors: Vec<Json>,
}

/// Lists of entities, to be sent one after the other. No list has an entity twice, since brokers refuse or merge those.
/// Late readings are left out, because an entity has only current values.
pub(super) fn batches(readings: &[&OutgoingReading]) -> Vec<Vec<Json>> {
    let mut updates: BTreeMap<String, Vec<Json>> = BTreeMap::new();
    for reading in readings.iter().filter(|reading| reading.novelty != Novelty::Late) {
        let Some(property) = property(reading) else { continue };
        let model = &reading.kind.model;
        let name = reading.attribute.as_str();
        let id = model.entity_id(&reading.device);
        let own = updates.entry(id.clone()).or_default();
        match own.last_mut() {
            Some(entity) if entity.get(name).is_none() => entity[name] = property,
            _ => {
                own.push(json!({ "id": id, "type": model.name, name: property, "@context": contexts(&model.context) }))
            }
        }
    }
    let mut batches = vec![Vec::new(); updates.values().map(Vec::len).max().unwrap_or(0)];
    for own in updates.into_values() {
        batches.iter_mut().zip(own).for_each(|(batch, entity)| batch.push(entity));
    }
    batches
}

/// The NGSI-LD property for `reading`, or `None` if an entity cannot represent the reading.
fn property(reading: &OutgoingReading) -> Option<Json> {
    let model = &reading.kind.model;
    let name = model.attribute_names().find(|name| *name == reading.attribute)?;
    let mut property = model.normalized(name, &model.converted(name, &reading.value)?, Some(reading.observed));
    property["quality"] = json!({ "type": "Property", "value": reading.quality_name() });
    property["readingId"] = json!({ "type": "Property", "value": reading.id });
    Some(property)
}

/// Fails unless the broker has taken each entity of `body`.
pub(super) async fn upsert(webhook: &Webhook, body: String) -> anyhow::Result<()> {
    let response = webhook.post_text("application/ld+json", body).await?;
    let status = response.status().as_u16();
    if COMPLETE.contains(&status) {
        return Ok(());
    }
    let origin = webhook.origin();
    let body = read_body(response, RESULT_BYTES_MAX).await.with_context(|| origin.clone())?;
    // The parser's error and the broker's details are not quoted, since they may repeat a secret.
    let Ok(BatchOperationResult { errors }) = serde_json::from_slice(&body) else {
        bail!("{origin} answered {status} without the result of a batch: is it an NGSI-LD broker?");
    };
    let Some(first) = errors.first() else { return Ok(()) };
    let entity = printable(first["entityId"].as_str().unwrap_or("?"), QUOTE_BYTES);
    let problem = printable(term(first["error"]["type"].as_str().unwrap_or("?")), QUOTE_BYTES);
    bail!("{origin} has refused {}, such as that of {entity} with {problem}", counted(errors.len(), "update"))
}
