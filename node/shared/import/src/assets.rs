//! The twins that a hydraulic model describes, with names and places from its ids and coordinates.

use std::collections::{BTreeMap, HashMap};

use anyhow::Context as _;
use kvarter_api::v1::{self, Device, Point, value};
use kvarter_api::{DeviceName, DistrictName};
use kvarter_conventions::{ID_LABEL, name_part};
use kvarter_geo::Crs;
use kvarter_model::LABEL_VALUE_BYTES_MAX;
use kvarter_records::{Attribute, Change, Kind, named_values, set};
use xxhash_rust::xxh3::xxh3_64;

/// The label with the model's format, by which a later import finds the twins of an earlier one.
pub const SOURCE_LABEL: &str = "source";
/// A name keeps so much of an id when it gets a hash.
const STEM_BYTES_MAX: usize = 50;
/// So many fit into the list of a kind.
const CURVE_POINTS_MAX: usize = 60;

pub struct Assets {
    pub format: &'static str,
    pub district: DistrictName,
    pub crs: Option<Crs>,
    pub devices: Vec<Device>,
    /// What the file has, as sentences.
    pub summary: Vec<String>,
    /// What is left out, changed or doubtful: the ids by the sentence that explains it.
    pub notes: BTreeMap<String, Vec<String>>,
}

pub(super) struct Asset<'a> {
    pub(crate) name: &'a str,
    pub(crate) kind: &'static str,
    pub(crate) id: &'a str,
    pub(super) coordinates: Option<(f64, f64)>,
    /// An empty value removes the property.
    pub(crate) properties: Vec<Change>,
}

impl Assets {
    pub fn new(format: &'static str, district: DistrictName, crs: Option<Crs>) -> Self {
        Self { format, district, crs, devices: Vec::new(), summary: Vec::new(), notes: BTreeMap::new() }
    }

    pub fn note(&mut self, sentence: &str, id: &str) {
        self.notes.entry(sentence.to_owned()).or_default().push(id.to_owned());
    }

    /// Adds an object of the model, with its id as title.
    pub(crate) fn add(&mut self, asset: Asset<'_>) -> anyhow::Result<()> {
        let id = &asset.id[..asset.id.floor_char_boundary(LABEL_VALUE_BYTES_MAX)];
        if id != asset.id {
            self.note("cut to fit title and label", asset.id);
        }
        let labels = [(ID_LABEL, id), (SOURCE_LABEL, self.format)].map(|(key, text)| (key.to_owned(), text.to_owned()));
        let device = Device { title: Some(id.to_owned()), labels: labels.into(), ..self.device(asset)? };
        self.devices.push(device);
        Ok(())
    }

    /// Without title and labels.
    pub(crate) fn device(&mut self, asset: Asset<'_>) -> anyhow::Result<Device> {
        Ok(Device {
            name: DeviceName::new(self.district.district(), asset.name)?.into(),
            kind: asset.kind.to_owned(),
            location: self.place(&asset)?,
            properties: named_values(asset.properties),
            ..Device::default()
        })
    }

    fn place(&mut self, asset: &Asset<'_>) -> anyhow::Result<Option<Point>> {
        let Some(crs) = &self.crs else { return Ok(None) };
        let Some((x, y)) = asset.coordinates else {
            self.note("without a place, since [COORDINATES] lacks their nodes", asset.id);
            return Ok(None);
        };
        let degrees = crs.to_degrees(x, y);
        let (longitude, latitude) = degrees.with_context(|| format!("`{}` has no place: check --crs", asset.id))?;
        Ok(Some(Point { latitude, longitude }))
    }

    /// The list of a curve's points; of every so many, if it has too many.
    pub(super) fn curve(&mut self, id: &str, points: &[(f64, f64)]) -> String {
        let stride = points.len().div_ceil(CURVE_POINTS_MAX - 1).max(1);
        if stride > 1 {
            self.note("only some points are kept of the long curves of", id);
        }
        let kept = points.iter().enumerate().filter(|(index, _)| index % stride == 0 || index + 1 == points.len());
        let cells: Vec<f64> = kept.flat_map(|(_, &(x, y))| [rounded(x), rounded(y)]).collect();
        serde_json::Value::from(cells).to_string()
    }

    /// Moves numbers into the ranges of their attributes. Models have pipes of no or of enormous size, as placeholders.
    pub fn fit_to(&mut self, kinds: &[v1::Kind]) {
        for device in &mut self.devices {
            let Some(kind) = kinds.iter().find(|kind| kind.name == device.kind) else { continue };
            for attribute in &kind.attributes {
                let given = device.properties.get_mut(&attribute.name).and_then(|value| value.kind.as_mut());
                let Some(value::Kind::Number(number)) = given else { continue };
                let fitted =
                    number.max(attribute.minimum.unwrap_or(f64::MIN)).min(attribute.maximum.unwrap_or(f64::MAX));
                if fitted != *number {
                    *number = fitted;
                    let sentence =
                        format!("`{}` is set to {fitted}, the limit of a {}, for", attribute.name, kind.name);
                    self.notes.entry(sentence).or_default().extend(device.title.clone());
                }
            }
        }
    }
}

/// A name for each pair of a prefix and an id. Ids that would get the same name, or none, get a hash too.
pub(crate) fn names<'a>(ids: impl Iterator<Item = (&'a str, &'a str)>) -> Vec<String> {
    let plain: Vec<_> = ids.map(|(prefix, id)| (name_part(&format!("{prefix}-{id}")), prefix, id)).collect();
    let mut uses = HashMap::<&str, usize>::new();
    plain.iter().for_each(|(name, ..)| *uses.entry(name).or_default() += 1);
    let unique = |(name, prefix, id): &(String, &str, &str)| {
        let is_exact = *name == format!("{prefix}-{id}");
        if is_exact || (uses[name.as_str()] == 1 && name != prefix) {
            return name.clone();
        }
        format!("{name:.STEM_BYTES_MAX$}-{:010x}", xxh3_64(id.as_bytes()) >> 24)
    };
    plain.iter().map(unique).collect()
}

/// `2 pipes, 1 tank`
pub(crate) fn counted(counts: &[(usize, &str)]) -> String {
    let counted = counts.iter().map(|(count, noun)| kvarter_kit::counted(count, noun));
    counted.collect::<Vec<_>>().join(", ")
}

/// Rounded to three decimals.
pub(crate) fn set_rounded<K: Kind>(attribute: Attribute<K, f64>, number: f64) -> Change {
    set(attribute, rounded(number))
}

fn rounded(number: f64) -> f64 {
    // The sum turns -0 into 0.
    (number * 1e3).round() / 1e3 + 0.0
}

#[cfg(test)]
impl Assets {
    /// The properties of a twin as `name=value`, between spaces.
    pub(super) fn shown(&self, name: &str) -> String {
        let device = self.devices.iter().find(|device| device.name.ends_with(&format!("/{name}"))).expect(name);
        let stated = device.properties.iter().filter(|(_, value)| value.kind.is_some());
        let shown = stated.map(|(name, value)| format!("{name}={}", crate::value::display(Some(value))));
        shown.collect::<Vec<_>>().join(" ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_id_gets_a_valid_name_of_its_own() {
        let long = "x".repeat(80);
        let ids = ["p1", "P1", "~@Pump-2", "a_b", "a.b", "水", "管", &long, &format!("{long}y")];
        let names = names(ids.iter().map(|id| ("pipe", *id)));
        assert_eq!([&names[0], &names[2]], ["pipe-p1", "pipe-pump-2"]);
        assert_eq!(names.iter().collect::<std::collections::BTreeSet<_>>().len(), ids.len());
        for name in names {
            DeviceName::new("a", &name).unwrap();
        }
    }
}
