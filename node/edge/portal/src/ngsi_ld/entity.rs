//! A published twin as an entity of its kind's Smart Data Model. Pure.

use jiff::Timestamp;
use kvarter_api::v1::{Device, ReportedAttribute, Twin, Value};
use kvarter_kit::ngsi_ld::{DOUBT_SUFFIX, Model, QUALITY_SUFFIX, date_time, geojson};
use serde_json::{Value as Json, json};

use super::request::Request;
use crate::data::doubt_code;

pub(super) struct Entity<'a> {
    pub(super) model: &'a Model,
    pub(super) device: &'a Device,
    /// What each of its data sets has of the twin.
    pub(super) twins: Vec<&'a Twin>,
}

impl Entity<'_> {
    pub(super) fn id(&self) -> String {
        self.model.entity_id(&self.device.name)
    }

    /// `None` unless the attribute is published and its value is good.
    pub(super) fn value(&self, name: &str) -> Option<Json> {
        if let Some(value) = self.property(name).or_else(|| self.reading(name)?.value.as_ref()) {
            return self.model.converted(name, value);
        }
        let is_reported = self.twins.iter().flat_map(|twin| &twin.reported).any(|reading| reading.attribute == name);
        match name {
            // A bus whose position is stale is not at its registered place.
            _ if is_reported => None,
            "name" => {
                let mut titles = self.twins.iter().filter_map(|twin| twin.device.as_ref()?.title.as_deref());
                titles.find(|title| !title.is_empty()).map(Json::from)
            }
            "location" => self.device.location.map(geojson),
            "dateObserved" if self.model.name.ends_with("Observed") => {
                self.readings().filter_map(observed).max().map(date_time)
            }
            _ => self.doubt_property(name),
        }
    }

    /// The value of `NAME_quality` or `NAME_doubt`, if the result `NAME` is uncertain.
    fn doubt_property(&self, name: &str) -> Option<Json> {
        let result = name.strip_suffix(QUALITY_SUFFIX).or_else(|| name.strip_suffix(DOUBT_SUFFIX))?;
        if self.reading(result).is_some() {
            return None;
        }
        let doubt = self.twins.iter().find_map(|twin| doubt_code(twin, result))?;
        Some(if name.ends_with(DOUBT_SUFFIX) { Json::from(doubt) } else { Json::from("uncertain") })
    }

    pub(super) fn json(&self, request: &Request<'_>) -> Json {
        let mut entity = json!({ "id": self.id(), "type": self.model.name });
        let is_wanted = |name: &&str| request.attributes.is_empty() || request.attributes.contains(name);
        for name in self.model.attribute_names().filter(is_wanted) {
            let Some(value) = self.value(name) else { continue };
            entity[name] = if request.is_simplified { value } else { self.normalized(name, &value) };
        }
        request.in_context(entity, &self.model.context)
    }

    fn normalized(&self, name: &str, value: &Json) -> Json {
        let time = if self.property(name).is_none() { self.reading(name).and_then(observed) } else { None };
        self.model.normalized(name, value, time)
    }

    fn property(&self, name: &str) -> Option<&Value> {
        self.twins.iter().find_map(|twin| twin.device.as_ref()?.properties.get(name))
    }

    fn reading(&self, name: &str) -> Option<&ReportedAttribute> {
        self.readings().filter(|reading| reading.attribute == name).max_by_key(|reading| observed(reading))
    }

    fn readings(&self) -> impl Iterator<Item = &ReportedAttribute> {
        self.twins.iter().flat_map(|twin| &twin.reported).filter(|reading| reading.value.is_some())
    }
}

fn observed(reading: &ReportedAttribute) -> Option<Timestamp> {
    reading.observe_time.and_then(|time| Timestamp::new(time.seconds, time.nanos).ok())
}
