//! Converts NGSI-LD entities (ETSI GS CIM 009) to observations, in normalized, concise or simplified form. Pure.
//!
//! No `@context` is fetched: a type or attribute is identified by its term, or by the last part of its IRI. That is
//! enough for the Smart Data Models, from which the built-in kinds take their names.

use jiff::Timestamp;
use kvarter_kit::data_model::{model_of, term};
use serde_json::{Map, Value as Json};

use crate::connector::Kinds;
use crate::mapping::{MESSAGE_ELEMENTS_MAX, read_time};
use crate::observation::{Address, Dating, Field, Message, Observation, Refusal, is_same_name};
use crate::values::{point, shown, text};

pub(super) const UPSERT_PATH: &str = "/ngsi-ld/v1/entityOperations/upsert";

/// The members of an entity that are not readings.
const OWN_MEMBERS: [&str; 7] = ["id", "@id", "type", "@type", "@context", "name", "scope"];
/// The members in which the Smart Data Models give the time for attributes that have no `observedAt`.
const TIME_MEMBERS: [&str; 3] = ["dateObserved", "observationDateTime", "dateObservedTo"];
const ENTITY_ID_BYTES_MAX: usize = 256;

/// Converts NGSI-LD entities to observations, and chooses the device kind from the entity's type.
#[derive(Default)]
pub(super) struct Entities {
    /// Pairs of an entity type and the name of its device kind.
    kinds: Vec<(String, String)>,
    /// The kind given with `--kind`, which is used for all entity types.
    kind: Option<String>,
}

/// Returns whether the text of a recorded message looks like the body of an NGSI-LD upsert.
pub(super) fn has_entities(recording: &str) -> bool {
    let json: Json = serde_json::from_str(recording).unwrap_or_default();
    let first = json.get(0).unwrap_or(&json);
    first["id"].as_str().is_some_and(|id| id.contains(':')) && first.get("type").is_some()
}

impl Entities {
    pub(super) fn new(kinds: &Kinds, kind: Option<&str>) -> Self {
        let own_names = kinds.keys().map(|name| (name.clone(), name.clone()));
        let models = kinds.values().filter_map(|kind| Some((term(model_of(kind)?).to_owned(), kind.name.clone())));
        Self { kinds: own_names.chain(models).collect(), kind: kind.map(str::to_owned) }
    }

    /// Converts a request body to one message per NGSI-LD entity. Each message names the entity's id as the place that
    /// it came from.
    pub(super) fn convert(&self, body: &[u8]) -> Result<Vec<Message>, Refusal> {
        let entities = match serde_json::from_slice(body).map_err(|error| format!("it is not JSON: {error}"))? {
            Json::Array(entities) => entities,
            entity @ Json::Object(_) => vec![entity],
            _ => return Err("it is not an array of entities".to_owned()),
        };
        if !(1..=MESSAGE_ELEMENTS_MAX).contains(&entities.len()) {
            return Err(format!("it has {} entities; 1 to {MESSAGE_ELEMENTS_MAX} are allowed", entities.len()));
        }
        let message = |(index, entity): (usize, &Json)| {
            let id = entity.get("id").or_else(|| entity.get("@id")).and_then(Json::as_str);
            let Some((id, members)) = id.filter(|id| id.len() <= ENTITY_ID_BYTES_MAX).zip(entity.as_object()) else {
                let refusal = format!("an entity needs an `id` of at most {ENTITY_ID_BYTES_MAX} bytes");
                return Message::refused(&format!("entity {}", index + 1), refusal);
            };
            Message {
                origin: id.to_owned(),
                bytes: body.len() / entities.len(),
                observations: vec![self.observe(id, members)],
            }
        };
        Ok(entities.iter().enumerate().map(message).collect())
    }

    fn observe(&self, id: &str, members: &Map<String, Json>) -> Result<Observation, Refusal> {
        let member = |name: &str| members.get(name).map(|attribute| value_of(default_instance(attribute)));
        let attributes = members.iter().filter(|(name, _)| !OWN_MEMBERS.contains(&name.as_str()));
        let types = members.get("type").or_else(|| members.get("@type"));
        let of_type = types.and_then(|types| types.get(0).unwrap_or(types).as_str());
        Ok(Observation {
            address: Address { id: id.to_owned(), parts: Vec::new() },
            dev_eui: None,
            district: None,
            kind: self.kind.clone().or_else(|| self.kind_of(term(of_type?))),
            title: member("name").and_then(text),
            location: member("location").and_then(point),
            time: TIME_MEMBERS.iter().find_map(|name| member(name).filter(|it| !it.is_null())).map(time).transpose()?,
            fields: attributes.map(|(name, attribute)| field(name, default_instance(attribute))).collect(),
            is_uncertain: false,
            is_in_service: false,
            is_revisable: false,
            dating: Dating::Present,
            promises: None,
        })
    }

    /// Returns the device kind for an entity type. Returns `None` if there is none, or if several kinds share the data
    /// model, as buses and other vehicles do.
    fn kind_of(&self, of_type: &str) -> Option<String> {
        let mut kinds = self.kinds.iter().filter(|(known, _)| is_same_name(known, of_type)).map(|(_, kind)| kind);
        let first = kinds.next()?;
        kinds.all(|other| other == first).then(|| first.clone())
    }
}

fn field(name: &str, attribute: &Json) -> Field {
    let mut field = Field::new(term(name), value_of(attribute).clone());
    field.unit = attribute.get("unitCode").and_then(text);
    match attribute.get("observedAt").map(time).transpose() {
        Ok(time) => field.time = time,
        Err(refusal) => field.value = Err(refusal),
    }
    field
}

/// Parses a time, or the end of an interval. NGSI-LD times are in UTC, and some senders omit the `Z`.
fn time(json: &Json) -> Result<Timestamp, Refusal> {
    let written = || {
        let end = json.as_str()?.rsplit('/').next()?;
        end.parse().or_else(|_no_offset| format!("{end}Z").parse()).ok()
    };
    read_time(json).or_else(written).ok_or_else(|| format!("its time {} cannot be read", shown(json)))
}

/// Picks one instance of an attribute that has several: the one without a `datasetId`, or else the first.
fn default_instance(attribute: &Json) -> &Json {
    let instances = attribute.as_array().filter(|instances| instances.iter().all(|it| it.get("value").is_some()));
    let instances = instances.map(Vec::as_slice).unwrap_or_default();
    instances.iter().find(|it| it.get("datasetId").is_none()).or(instances.first()).unwrap_or(attribute)
}

fn value_of(attribute: &Json) -> &Json {
    let value = attribute.get("value").or_else(|| attribute.get("vocab")).unwrap_or(attribute);
    let value = value.get("@value").unwrap_or(value);
    if value == "urn:ngsi-ld:null" { &Json::Null } else { value }
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::Point;
    use serde_json::json;

    use super::*;
    use crate::test_harness::{fitted, kinds};

    fn convert(entities: &Json) -> Vec<Message> {
        Entities::new(&kinds(), None).convert(entities.to_string().as_bytes()).unwrap()
    }

    #[test]
    fn an_entity_gets_its_kind_by_its_type_and_each_value_its_time() {
        let entity = json!([{
            "id": "urn:ngsi-ld:WasteContainer:7",
            "type": "https://smartdatamodels.org/dataModel.WasteManagement/WasteContainer",
            "location": { "type": "GeoProperty", "value": { "type": "Point", "coordinates": [10.2, 56.15] } },
            "dateObserved": { "type": "Property", "value": { "@type": "DateTime", "@value": "2026-12-25T10:00:00/2026-12-25T11:00:00" } },
            "fillingLevel": [
                { "type": "Property", "value": 0.9, "datasetId": "urn:x:forecast" },
                { "type": "Property", "value": 0.4, "observedAt": "2026-12-25T12:00:00.000Z" },
            ],
            "status": "lidOpen",
            "temperature": { "value": 40, "unitCode": "FAH" },
        }]);
        let observation = convert(&entity).remove(0).observations.remove(0).unwrap();
        assert_eq!(observation.kind.as_deref(), Some("waste_container"));
        assert_eq!(observation.location, Some(Point { latitude: 56.15, longitude: 10.2 }));
        let (values, refusals) = fitted(&observation, "waste_container");
        assert_eq!(values, json!({ "fillingLevel": 0.4, "status": "lidOpen" }));
        assert_eq!(refusals, ["temperature: its unit `°F` cannot be converted to °C"]);
        let kinds = kinds();
        let times: Vec<_> = observation.fit(&kinds["waste_container"]).values.iter().map(|it| it.time).collect();
        assert_eq!(times, ["2026-12-25T12:00:00Z", "2026-12-25T11:00:00Z"].map(|time| time.parse().ok()));
    }

    #[test]
    fn an_entity_without_an_id_does_not_stop_the_others() {
        let messages = convert(&json!([{ "type": "A" }, { "id": "urn:a:1", "type": "A", "b": 1 }]));
        assert!(convert(&json!({ "id": "urn:a:1", "dateObserved": "noon" }))[0].observations[0].is_err());
        assert!(messages[0].observations[0].is_err() && messages[1].observations[0].is_ok());
    }
}
