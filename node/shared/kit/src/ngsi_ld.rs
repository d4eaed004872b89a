//! Kinds and their values in NGSI-LD (ETSI GS CIM 009), for the portal and for publishers. Pure.

use jiff::Timestamp;
use kvarter_api::v1::{Attribute, Kind, KindClass, Point, Value, ValueType, value};
use serde_json::{Value as Json, json};

use crate::data_model::{is_fraction_in_model, model_of};
use crate::value_to_json;

pub const CORE_CONTEXT: &str = "https://uri.etsi.org/ngsi-ld/v1/ngsi-ld-core-context-v1.8.jsonld";

/// A property must have a value. So an uncertain result is replaced by two properties, whose names have these endings.
pub const QUALITY_SUFFIX: &str = "_quality";
pub const DOUBT_SUFFIX: &str = "_doubt";

/// A type of entities.
pub struct Model {
    pub name: String,
    pub iri: String,
    pub context: String,
    attributes: Vec<Attribute>,
    /// The names of the properties that replace uncertain results.
    doubt_names: Vec<String>,
}

impl Model {
    /// A kind without a Smart Data Model is a type of its own: `water_tank` is `WaterTank`.
    pub fn of(kind: &Kind) -> Self {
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
    pub fn attribute_names(&self) -> impl Iterator<Item = &str> {
        let own = self.attributes.iter().map(|attribute| attribute.name.as_str());
        let own = own.filter(|name| !matches!(*name, "id" | "type"));
        ["name", "location", "dateObserved"].into_iter().chain(own).chain(self.doubt_names.iter().map(String::as_str))
    }

    /// The id of the entity for the device with this full `name`.
    pub fn entity_id(&self, name: &str) -> String {
        let name = name.strip_prefix("districts/").unwrap_or_default().replacen("/devices/", ":", 1);
        format!("urn:ngsi-ld:{}:{name}", self.name)
    }

    /// The value of the attribute `name` in the model's form. `None` if the kind lacks it, or the value is malformed.
    pub fn converted(&self, name: &str, value: &Value) -> Option<Json> {
        converted(value, self.attribute(name)?)
    }

    /// The property `name` with a [converted](Self::converted) value.
    pub fn normalized(&self, name: &str, value: &Json, observed: Option<Timestamp>) -> Json {
        let of_type = if value.get("coordinates").is_some() { "GeoProperty" } else { "Property" };
        let mut member = json!({ "type": of_type, "value": value });
        let has_unit =
            |attribute: &&Attribute| !attribute.unit.is_empty() && !attribute.time && !is_fraction_in_model(attribute);
        if let Some(attribute) = self.attribute(name).filter(has_unit) {
            member["unitCode"] = json!(attribute.unit);
        }
        if let Some(time) = observed {
            member["observedAt"] = json!(format!("{time:.3}"));
        }
        member
    }

    fn attribute(&self, name: &str) -> Option<&Attribute> {
        self.attributes.iter().find(|attribute| attribute.name == name)
    }
}

/// The member `@context` of a document whose terms are those of `context`.
pub fn contexts(context: &str) -> Json {
    if context == CORE_CONTEXT { json!([context]) } else { json!([context, CORE_CONTEXT]) }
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

pub fn date_time(time: Timestamp) -> Json {
    json!({ "@type": "DateTime", "@value": format!("{time:.3}") })
}

pub fn geojson(point: Point) -> Json {
    json!({ "type": "Point", "coordinates": [point.longitude, point.latitude] })
}
