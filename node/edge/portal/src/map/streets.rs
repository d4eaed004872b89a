//! The town's streets and areas, from its road segments or from a GeoJSON file, and searches in them.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_conventions::{Point, name_part};
use kvarter_kit::text_file;
use kvarter_records::Record;
use kvarter_records::kinds::{self, road_segment};
use serde::Deserialize;
use serde_json::Value as Json;

use super::view::{Bounds, View};
use crate::search::bare_vowels;
use crate::{Listed, Snapshot};

/// A place further than this from a street is not named after it.
const NEAR_M: f64 = 100.0;
const OPENSTREETMAP: &str = "© OpenStreetMap contributors";
const MAIN_ROADS: [&str; 6] = ["HIGHWAY", "MAJOR", "motorway", "trunk", "primary", "secondary"];

/// In the order of drawing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Layer {
    Water,
    Block,
    Park,
    Street,
    MainRoad,
}

pub(crate) struct Feature {
    pub(super) name: String,
    /// The name as searches compare it.
    key: String,
    pub(super) credit: String,
    pub(super) layer: Layer,
    pub(super) lines: Vec<Vec<Point>>,
    pub(super) bounds: Bounds,
}

#[derive(Clone, Default)]
pub(crate) struct Streets(Arc<Vec<Feature>>);

#[derive(Deserialize)]
struct MapFile {
    features: Vec<FileFeature>,
    attribution: Option<String>,
}

/// Converted while the file is read, since JSON values take far more memory.
#[derive(Deserialize)]
#[serde(from = "Json")]
struct FileFeature(Option<Feature>);

impl From<Json> for FileFeature {
    fn from(feature: Json) -> Self {
        let tag = |name: &str| feature["properties"][name].as_str().unwrap_or_default();
        let is_area = feature["geometry"]["type"].as_str().is_some_and(|name| name.ends_with("Polygon"));
        let layer = match (tag("natural"), tag("leisure"), tag("landuse")) {
            _ if !is_area => Layer::of_road(tag("highway")),
            ("water", ..) | (.., "basin" | "reservoir") => Layer::Water,
            ("wood", ..) | (_, "park" | "garden" | "pitch", _) | (.., "grass" | "forest" | "meadow") => Layer::Park,
            _ => Layer::Block,
        };
        Self(Feature::new(if is_area { "" } else { tag("name") }, layer, lines_in(&feature["geometry"]["coordinates"])))
    }
}

impl Layer {
    fn of_road(class: &str) -> Self {
        if MAIN_ROADS.iter().any(|main| class.contains(main)) { Self::MainRoad } else { Self::Street }
    }
}

impl Feature {
    fn new(name: &str, layer: Layer, lines: Vec<Vec<Point>>) -> Option<Self> {
        let bounds = Bounds::of(lines.iter().flatten().copied())?;
        Some(Self { name: name.to_owned(), key: search_key(name), credit: String::new(), layer, lines, bounds })
    }

    /// A point on it, near its middle.
    fn middle(&self) -> Point {
        let line = &self.lines[0];
        Bounds::of([line[(line.len() - 1) / 2], line[line.len() / 2]]).expect("there are two points").centre()
    }
}

impl Listed for Feature {
    type Kind = kinds::RoadSegment;
    const REFRESH: Duration = Duration::from_secs(300);

    fn read(road: &Record<'_, Self::Kind>) -> Option<Self> {
        let layer = Layer::of_road(road.variant(road_segment::ROAD_CLASS));
        let feature = Self::new(road.text(road_segment::ROAD_NAME), layer, lines(road.text(road_segment::LOCATION)))?;
        Some(Self { credit: road.label("credit").to_owned(), ..feature })
    }
}

impl From<Snapshot<Vec<Feature>>> for Streets {
    fn from(snapshot: Snapshot<Vec<Feature>>) -> Self {
        Self(snapshot.value)
    }
}

impl Streets {
    pub(crate) fn read(file: &Path) -> anyhow::Result<Self> {
        Self::parse(&text_file::read(file)?).with_context(|| format!("--map {}", file.display()))
    }

    pub(super) fn parse(text: &str) -> anyhow::Result<Self> {
        let file: MapFile = serde_json::from_str(text).context("it is not a GeoJSON FeatureCollection")?;
        let credit = file.attribution.as_deref().unwrap_or(OPENSTREETMAP);
        let credited = |feature: FileFeature| Some(Feature { credit: credit.to_owned(), ..feature.0? });
        let features: Vec<_> = file.features.into_iter().filter_map(credited).collect();
        ensure!(
            !features.is_empty(),
            "it has no lines or polygons in degrees; `ogr2ogr -t_srs EPSG:4326` converts them"
        );
        Ok(Self(Arc::new(features)))
    }

    pub(crate) fn has_names(&self) -> bool {
        self.0.iter().any(|feature| !feature.name.is_empty())
    }

    pub(crate) fn bounds(&self) -> Option<Bounds> {
        Bounds::of(self.0.iter().flat_map(|feature| [feature.bounds.south_west, feature.bounds.north_east]))
    }

    pub(super) fn within(&self, bounds: Bounds) -> impl Iterator<Item = &Feature> {
        self.0.iter().filter(move |feature| feature.bounds.overlaps(bounds))
    }

    pub(crate) fn name_near(&self, place: Point) -> Option<&str> {
        let view = View::new(place, 4.0 * NEAR_M);
        let named = self.within(view.bounds()).filter(|feature| !feature.name.is_empty());
        let distances =
            named.flat_map(|feature| feature.lines.iter().map(|line| (view.distance_m(line), &*feature.name)));
        let (distance_m, name) = distances.min_by(|one, other| one.0.total_cmp(&other.0))?;
        (distance_m <= NEAR_M).then_some(name)
    }

    /// The streets whose names have `typed` in them, the shortest name first, each with a point on it. Case, spaces, a
    /// house number and all after a comma are ignored.
    pub(crate) fn search(&self, typed: &str) -> Vec<(&str, Point)> {
        let words = typed.split(',').next().unwrap_or_default().split_whitespace();
        let key: String = words.filter(|word| !word.starts_with(char::is_numeric)).map(search_key).collect();
        if key.is_empty() {
            return Vec::new();
        }
        let mut streets = BTreeMap::<_, Vec<&Feature>>::new();
        for feature in self.0.iter().filter(|feature| feature.key.contains(&key)) {
            streets.entry((feature.key.len(), &*feature.name)).or_default().push(feature);
        }
        streets.into_iter().map(|((_, name), parts)| (name, parts[parts.len() / 2].middle())).collect()
    }
}

fn search_key(name: &str) -> String {
    bare_vowels(&name_part(name)).replace('-', "")
}

/// The lines or rings of a GeoJSON geometry. None of them is empty.
fn lines(geometry: &str) -> Vec<Vec<Point>> {
    serde_json::from_str(geometry).map(|geometry: Json| lines_in(&geometry["coordinates"])).unwrap_or_default()
}

fn lines_in(coordinates: &Json) -> Vec<Vec<Point>> {
    let items = coordinates.as_array().into_iter().flatten();
    if !coordinates[0][0].is_number() {
        return items.flat_map(lines_in).collect();
    }
    let point = |position: &Json| {
        Point::from_degrees(position[1].as_f64()?, position[0].as_f64()?).filter(|point| point.is_on_earth())
    };
    items.map(point).collect::<Option<_>>().into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOWN: &str = r#"{"features": [{"geometry": null},
        {"properties": {"name": "Nørre Allé"}, "geometry": {"coordinates": [[10.2, 56.15], [10.22, 56.15]]}},
        {"properties": {"name": "Bøgevej"}, "geometry": {"coordinates": [[[10.21, 56.1505], [10.21, 56.16]]]}}]}"#;

    #[test]
    fn a_street_is_found_as_people_type_it() {
        let streets = Streets::parse(TOWN).unwrap();
        for typed in ["NØRRE ALLE", "norre alle", "noerrealle 12B, 8000 Aarhus C", "allé"] {
            assert_eq!(streets.search(typed), [("Nørre Allé", Point::from_degrees(56.15, 10.21).unwrap())], "{typed}");
        }
        assert_eq!(streets.search("12"), []);
    }

    #[test]
    fn a_place_is_named_after_the_nearest_line_not_the_nearest_corner() {
        let streets = Streets::parse(TOWN).unwrap();
        let name = |latitude| streets.name_near(Point::from_degrees(latitude, 10.21).unwrap());
        assert_eq!([56.1501, 56.1504, 56.148].map(name), [Some("Nørre Allé"), Some("Bøgevej"), None]);
    }

    #[test]
    fn a_file_in_metres_is_refused_with_the_remedy() {
        let error = Streets::parse(&TOWN.replace("56.", "6223000.")).err().unwrap();
        assert!(error.to_string().contains("EPSG:4326"), "{error}");
    }
}
