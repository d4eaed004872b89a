//! A town as a map file: water, piers, blocks, parks and streets, with the tags of OpenStreetMap.
use serde_json::{Value, json};

use super::{RoadClass, Spot, StreetMap};

/// One block in so many is a park, since a small town has little open land.
const BLOCKS_PER_PARK: usize = 11;

impl StreetMap {
    /// A `FeatureCollection` in the order of drawing. Its empty `attribution` says that no source has to be credited.
    pub fn to_geojson(&self) -> String {
        let streets = &self.streets;
        let mut features = Vec::new();
        features.extend(self.area(&streets.sea, &json!({ "natural": "water" })));
        for pier in &streets.piers {
            features.extend(self.area(pier, &json!({ "man_made": "pier", "landuse": "harbour" })));
        }
        let park = json!({ "leisure": "park" });
        let homes = json!({ "landuse": "residential" });
        for (number, block) in (1_usize..).zip(&streets.blocks) {
            features.extend(self.area(block, if number.is_multiple_of(BLOCKS_PER_PARK) { &park } else { &homes }));
        }
        features.extend(streets.open.iter().filter_map(|land| self.area(land, &park)));
        for segment in &streets.network.segments {
            let line = self.positions(streets.network.line(segment).iter());
            let tags = json!({ "highway": highway(segment.class), "name": streets.name_of(segment) });
            features.push(feature(&json!({ "type": "LineString", "coordinates": line }), &tags));
        }
        json!({ "type": "FeatureCollection", "attribution": "", "features": features }).to_string()
    }

    /// `None` for an empty outline.
    fn area(&self, outline: &[Spot], tags: &Value) -> Option<Value> {
        let mut ring = self.positions(outline.iter().chain([outline.first()?]));
        ring.dedup();
        Some(feature(&json!({ "type": "Polygon", "coordinates": [ring] }), tags))
    }

    /// Longitudes and latitudes, to about 10 cm.
    fn positions<'a>(&self, spots: impl Iterator<Item = &'a Spot>) -> Vec<[f64; 2]> {
        let places = spots.map(|spot| self.centre.moved(*spot));
        places.map(|place| [place.longitude, place.latitude].map(|degrees| (degrees * 1e6).round() / 1e6)).collect()
    }
}

fn feature(geometry: &Value, tags: &Value) -> Value {
    json!({ "type": "Feature", "properties": tags, "geometry": geometry })
}

fn highway(class: RoadClass) -> &'static str {
    match class {
        RoadClass::Motorway => "motorway",
        RoadClass::Main => "primary",
        RoadClass::Collector => "tertiary",
        RoadClass::Local => "residential",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::CityOptions;

    #[test]
    fn the_map_of_the_village_has_water_a_harbour_blocks_and_parks() {
        let map = CityOptions { seed: 7, ..CityOptions::default() }.street_map();
        let file: Value = serde_json::from_str(&map.to_geojson()).unwrap();
        let features = file["features"].as_array().unwrap();
        let tags = [("natural", "water"), ("landuse", "harbour"), ("landuse", "residential"), ("leisure", "park")];
        for (key, value) in tags {
            let area = features.iter().find(|feature| feature["properties"][key] == value).expect(value);
            let ring = area["geometry"]["coordinates"][0].as_array().unwrap();
            assert!(ring.len() > 3 && ring.first() == ring.last(), "{area}");
        }
        let streets = features.iter().filter(|feature| feature["properties"]["highway"].is_string());
        assert_eq!(streets.count(), map.lines().count());
    }
}
