//! Converts GeoJSON to a table with a row for each feature, one feature at a time.

use std::collections::BTreeMap;
use std::fmt;
use std::io::BufReader;

use anyhow::{Context as _, ensure};
use serde::Deserialize;
use serde::de::{self, DeserializeSeed, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::Value as Json;

use super::columns::FEATURE_ID;
use crate::remark;
use crate::sheet::{Content, Sheet, Spool};

/// The heading of the features' geometries.
pub(super) const GEOMETRY: &str = "geometry";
/// A file with more has data in the names of its properties.
const COLUMNS_MAX: usize = 1_000;

pub(super) fn is_json(start: &[u8]) -> bool {
    let mut text = start.iter().filter(|byte| !byte.is_ascii_whitespace());
    // A heading may begin with a bracket too, but not with these.
    matches!((text.next(), text.next()), (Some(b'{'), Some(b'"' | b'}')) | (Some(b'['), Some(b'{' | b']')))
}

/// Reads a feature collection, a feature, or one of them on each line. Also returns the name in `crs`.
pub(super) fn read(content: &Content) -> anyhow::Result<(Sheet, Option<String>)> {
    content.check_encoding()?;
    let path = content.path().display();
    let mut table =
        Table { spool: Spool::new(content.path())?, header: Vec::new(), columns: BTreeMap::new(), rows: 0, crs: None };
    table.column(GEOMETRY);
    let mut json = serde_json::Deserializer::from_reader(BufReader::new(content.text()));
    while json.end().is_err() {
        de::Deserializer::deserialize_map(&mut json, Document(&mut table))
            .with_context(|| remark::damaged(format!("{path} cannot be read as GeoJSON")))?;
    }
    ensure!(table.rows > 0, remark::empty(format!("{path} has no GeoJSON features")));
    Ok((Sheet::from_spool(table.header, table.spool)?, table.crs))
}

struct Table {
    spool: Spool,
    header: Vec<String>,
    columns: BTreeMap<String, usize>,
    rows: u64,
    crs: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Feature {
    id: Json,
    geometry: Json,
    properties: Option<Properties>,
}

/// In the order of the file, which decides the first column and the first eight labels.
struct Properties(Vec<(String, Json)>);

impl Table {
    fn column(&mut self, name: &str) -> usize {
        if let Some(column) = self.columns.get(name) {
            return *column;
        }
        self.columns.insert(name.to_owned(), self.header.len());
        self.header.push(name.to_owned());
        self.header.len() - 1
    }

    fn add<E: de::Error>(&mut self, feature: Feature) -> Result<(), E> {
        for (name, value) in feature.properties.into_iter().flat_map(|properties| properties.0) {
            self.set(&name, value);
        }
        self.set(GEOMETRY, feature.geometry);
        if !feature.id.is_null() {
            self.set(FEATURE_ID, feature.id);
        }
        if self.header.len() > COLUMNS_MAX {
            return Err(E::custom(format!("its features have more than {COLUMNS_MAX} different properties")));
        }
        self.rows += 1;
        self.spool.end_row(self.rows).map_err(E::custom)
    }

    fn set(&mut self, name: &str, value: Json) {
        let column = self.column(name);
        match value {
            Json::Null => {}
            Json::String(text) => self.spool.verbatim(column, &text),
            // Programs write whole numbers as `17.0` if a column has gaps, also ids.
            Json::Number(number) if number.is_f64() => {
                self.spool.number(column, number.as_f64().unwrap_or_default().to_string())
            }
            other => self.spool.cell(column, other.to_string()),
        }
    }
}

/// An object at the top of the file.
struct Document<'t>(&'t mut Table);

impl<'de> Visitor<'de> for Document<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a FeatureCollection")
    }

    fn visit_map<M: MapAccess<'de>>(self, mut members: M) -> Result<(), M::Error> {
        let mut feature = Feature::default();
        let mut is_feature = false;
        while let Some(name) = members.next_key::<String>()? {
            match name.as_str() {
                "features" => members.next_value_seed(Features(&mut *self.0))?,
                "crs" => self.0.crs = crs_name(&members.next_value()?),
                "type" => is_feature = members.next_value::<Json>()? == "Feature",
                "id" => feature.id = members.next_value()?,
                "geometry" => feature.geometry = members.next_value()?,
                "properties" => feature.properties = members.next_value()?,
                _ => drop(members.next_value::<IgnoredAny>()?),
            }
        }
        if is_feature { self.0.add(feature) } else { Ok(()) }
    }
}

/// Of `{"properties": {"name": "EPSG:25832"}}`, or of the older `{"properties": {"code": 25832}}`.
fn crs_name(crs: &Json) -> Option<String> {
    match (&crs["properties"]["name"], &crs["properties"]["code"], crs) {
        (Json::String(name), ..) | (_, Json::String(name), _) | (.., Json::String(name)) => Some(name.clone()),
        (_, Json::Number(code), _) => Some(code.to_string()),
        (.., Json::Null) => None,
        (.., unknown) => Some(unknown.to_string()),
    }
}

struct Features<'t>(&'t mut Table);

impl<'de> DeserializeSeed<'de> for Features<'_> {
    type Value = ();

    fn deserialize<D: de::Deserializer<'de>>(self, json: D) -> Result<(), D::Error> {
        json.deserialize_seq(self)
    }
}

impl<'de> Visitor<'de> for Features<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of features")
    }

    fn visit_seq<S: SeqAccess<'de>>(self, mut features: S) -> Result<(), S::Error> {
        while let Some(feature) = features.next_element()? {
            self.0.add(feature)?;
        }
        Ok(())
    }
}

impl<'de> Deserialize<'de> for Properties {
    fn deserialize<D: de::Deserializer<'de>>(json: D) -> Result<Self, D::Error> {
        json.deserialize_map(Self(Vec::new()))
    }
}

impl<'de> Visitor<'de> for Properties {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object with properties")
    }

    fn visit_map<M: MapAccess<'de>>(mut self, mut members: M) -> Result<Self, M::Error> {
        while let Some(member) = members.next_entry()? {
            self.0.push(member);
        }
        Ok(self)
    }
}
