//! A published twin as an entity of its kind's Smart Data Model. Pure.

use jiff::Timestamp;
use kvarter_api::v1::{Attribute, Device, Kind, KindClass, Point, ReportedAttribute, Twin, Value, ValueType, value};
use kvarter_kit::data_model::{is_fraction_in_model, model_of};
use kvarter_kit::value_to_json;
use serde_json::{Value as Json, json};

use super::request::Request;
use crate::data::doubt_code;

pub(super) const CORE_CONTEXT: &str = "https://uri.etsi.org/ngsi-ld/v1/ngsi-ld-core-context-v1.8.jsonld";

/// A property must have a value. So an uncertain result is replaced by two properties, whose names have these endings.
const QUALITY_SUFFIX: &str = "_quality";
const DOUBT_SUFFIX: &str = "_doubt";

/// A type of entities.
pub(super) struct Model {
    pub(super) name: String,
    pub(super) iri: String,
    pub(super) context: String,
    attributes: Vec<Attribute>,
    /// The names of the properties that replace uncertain results.
    doubt_names: Vec<String>,
}

impl Model {
    /// A kind without a Smart Data Model is a type of its own: `water_tank` is `WaterTank`.
    pub(super) fn of(kind: &Kind) -> Self {
        let attributes = kind.attributes.clone();
        let computed = kind.attributes.iter().filter(|it| it.derived || kind.class() == KindClass::Service);
        let doubt_names: Vec<String> = computed
            .flat_map(|it| [QUALITY_SUFFIX, DOUBT_SUFFIX].map(|suffix| format!("{}{suffix}", it.name)))
            .collect();
        if let Some((subject, name)) = model_of(kind).and_then(|model| model.split_once('/')) {
            let iri = format!("https://smartdatamodels.org/dataModel.{subject}/{name}");
            let context = format!(
                "https://raw.githubusercontent.com/smart-data-models/dataModel.{subject}/master/context.jsonld"
            );
            return Self { name: name.to_owned(), iri, context, attributes, doubt_names };
        }
        let words = kind.name.split('_').filter_map(|word| word.split_at_checked(1));
        let name: String = words.map(|(first, rest)| first.to_uppercase() + rest).collect();
        let iri = format!("https://uri.etsi.org/ngsi-ld/default-context/{name}");
        Self { name, iri, context: CORE_CONTEXT.to_owned(), attributes, doubt_names }
    }

    /// Those that an entity can have. An attribute named `id` or `type` would replace the entity's own.
    pub(super) fn attribute_names(&self) -> impl Iterator<Item = &str> {
        let own = self.attributes.iter().map(|attribute| attribute.name.as_str());
        let own = own.filter(|name| !matches!(*name, "id" | "type"));
        ["name", "location", "dateObserved"].into_iter().chain(own).chain(self.doubt_names.iter().map(String::as_str))
    }

    fn attribute(&self, name: &str) -> Option<&Attribute> {
        self.attributes.iter().find(|attribute| attribute.name == name)
    }
}

pub(super) struct Entity<'a> {
    pub(super) model: &'a Model,
    pub(super) device: &'a Device,
    /// What each of its data sets has of the twin.
    pub(super) twins: Vec<&'a Twin>,
}

impl Entity<'_> {
    pub(super) fn id(&self) -> String {
        let name = self.device.name.strip_prefix("districts/").unwrap_or_default().replacen("/devices/", ":", 1);
        format!("urn:ngsi-ld:{}:{name}", self.model.name)
    }

    /// `None` unless the attribute is published and its value is good.
    pub(super) fn value(&self, name: &str) -> Option<Json> {
        if let Some(value) = self.property(name).or_else(|| self.reading(name)?.value.as_ref()) {
            return converted(value, self.model.attribute(name)?);
        }
        let is_reported = self.twins.iter().flat_map(|twin| &twin.reported).any(|reading| reading.attribute == name);
        match name {
            // A bus whose position is stale is not at its registered place.
            _ if is_reported => None,
            "name" => self.device.title.as_deref().filter(|title| !title.is_empty()).map(Json::from),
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
        let of_type = if value.get("coordinates").is_some() { "GeoProperty" } else { "Property" };
        let mut member = json!({ "type": of_type, "value": value });
        let has_unit =
            |attribute: &&Attribute| !attribute.unit.is_empty() && !attribute.time && !is_fraction_in_model(attribute);
        if let Some(attribute) = self.model.attribute(name).filter(has_unit) {
            member["unitCode"] = json!(attribute.unit);
        }
        if self.property(name).is_none()
            && let Some(time) = self.reading(name).and_then(observed)
        {
            member["observedAt"] = json!(format!("{time:.3}"));
        }
        member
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

fn converted(value: &Value, attribute: &Attribute) -> Option<Json> {
    match value.kind.as_ref()? {
        value::Kind::Point(point) => Some(geojson(*point)),
        value::Kind::Text(text) if matches!(attribute.r#type(), ValueType::List | ValueType::Geometry) => {
            serde_json::from_str(text).ok()
        }
        _ if attribute.time => {
            let since_1970 = jiff::SignedDuration::try_from_secs_f64(value.number()?).ok()?;
            Timestamp::from_duration(since_1970).ok().map(date_time)
        }
        _ if is_fraction_in_model(attribute) => Some(json!(value.number()? / 100.0)),
        _ => Some(value_to_json(value)),
    }
}

fn observed(reading: &ReportedAttribute) -> Option<Timestamp> {
    reading.observe_time.and_then(|time| Timestamp::new(time.seconds, time.nanos).ok())
}

fn date_time(time: Timestamp) -> Json {
    json!({ "@type": "DateTime", "@value": format!("{time:.3}") })
}

fn geojson(point: Point) -> Json {
    json!({ "type": "Point", "coordinates": [point.longitude, point.latitude] })
}
