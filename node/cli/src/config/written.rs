//! The scalars of a YAML document as they were written.
//!
//! A parser that is not told a type guesses one: `NO` and `off` become `false`, and `0042` a number. The type of an
//! attribute is known only later, from its kind.

use std::fmt;

use kvarter_api::v1::{Attribute, Kind, ValueType};
use serde::de::{Deserialize as _, DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value as Json};

/// The document with texts in place of its booleans and numbers.
pub(super) fn read(document: &str) -> anyhow::Result<Json> {
    let guessed: Json = serde_saphyr::from_str(document)?;
    let written = serde_saphyr::with_deserializer_from_str(document, |parser| Shape(&guessed).deserialize(parser));
    // A scalar with a tag such as `!!int` cannot be read as a text.
    Ok(written.unwrap_or(guessed))
}

pub(super) fn takes_text(attributes: &[Attribute], name: &str) -> bool {
    let attribute = attributes.iter().find(|attribute| attribute.name == name);
    attribute.is_some_and(|attribute| matches!(attribute.r#type(), ValueType::Text | ValueType::Enum))
}

/// Replaces each guess in a schedule that stands where a text belongs.
pub(super) fn restore_texts(schedule: &mut Json, written: &Json, kinds: &[Kind]) {
    let kind = kinds.iter().find(|kind| written["kind"] == kind.name);
    let attributes = kind.map_or(&[][..], |kind| &kind.attributes);
    for (key, content) in schedule.as_object_mut().into_iter().flatten() {
        match key.as_str() {
            "at" | "paused" => {}
            "set" | "else" => {
                let values = content.as_object_mut().into_iter().flatten();
                for (name, value) in values.filter(|(name, _)| takes_text(attributes, name)) {
                    value.clone_from(&written[key][name]);
                }
            }
            _ => content.clone_from(&written[key]),
        }
    }
}

/// An earlier reading of the same node, which says whether to ask the parser for a text.
struct Shape<'a>(&'a Json);

impl<'de> DeserializeSeed<'de> for Shape<'_> {
    type Value = Json;

    fn deserialize<D: Deserializer<'de>>(self, parser: D) -> Result<Json, D::Error> {
        match self.0 {
            Json::Bool(_) | Json::Number(_) => String::deserialize(parser).map(Json::String),
            Json::Null | Json::String(_) => Json::deserialize(parser),
            Json::Array(_) | Json::Object(_) => parser.deserialize_any(self),
        }
    }
}

impl<'de> Visitor<'de> for Shape<'_> {
    type Value = Json;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list, or fields with their values")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Json, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = list.next_element_seed(Shape(&self.0[items.len()]))? {
            items.push(item);
        }
        Ok(Json::Array(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Json, A::Error> {
        let mut fields = Map::new();
        while let Some(key) = map.next_key::<String>()? {
            let value = map.next_value_seed(Shape(&self.0[&key]))?;
            fields.insert(key, value);
        }
        Ok(Json::Object(fields))
    }
}
