//! A street segment as a twin of the kind `road_segment`, and back.

use std::collections::BTreeMap;

use kvarter_api::DeviceName;
use kvarter_api::v1::{Device, Point};
use kvarter_geo::streets::{Position, StreetClass, StreetNetwork, StreetSegment, StreetTags, undirected};
use kvarter_records::kinds::road_segment::{self, RoadClass};
use kvarter_records::{named_values, set};
use serde::Deserialize;

pub(super) const KIND: &str = "road_segment";
/// Its value is the `--district` of the import that the segment belongs to.
const IMPORT_LABEL: &str = "streets";
const CREDIT_LABEL: &str = "credit";

/// A position takes at most 25 of the 4,000 bytes that the kind allows for a line.
const POSITIONS_MAX: usize = 150;
/// Further limits of the kind, and of a title.
const SPEED_MAX_KMH: f64 = 130.0;
const LANES_MAX: u32 = 16;
const LENGTH_MAX_KM: f64 = 100.0;
const NAME_BYTES_MAX: usize = 128;

/// Where the segments come from.
#[derive(Clone, Copy)]
pub(super) struct Source<'a> {
    pub(super) import: &'a str,
    pub(super) credit: Option<&'a str>,
}

/// A segment of an earlier import.
pub(super) struct Registered {
    pub(super) name: DeviceName,
    /// The `--district` of that import.
    pub(super) import: String,
    /// At least two positions.
    pub(super) line: Vec<Position>,
}

#[derive(Deserialize)]
struct LineString {
    coordinates: Vec<[f64; 2]>,
}

impl Registered {
    /// `None` for a segment that no import has registered.
    pub(super) fn from_device(device: &Device) -> Option<Self> {
        let import = device.labels.get(IMPORT_LABEL)?.clone();
        let location = device.properties.get(road_segment::LOCATION.key.name)?;
        let LineString { coordinates } = serde_json::from_str(location.text()?).ok()?;
        let line: Vec<_> = coordinates.iter().map(|[x, y]| Position::from_degrees(*x, *y)).collect::<Option<_>>()?;
        (line.len() > 1).then_some(Self { name: device.name.parse().ok()?, import, line })
    }
}

/// Divides segments whose lines are too long for a twin, and drops and counts values that the kind does not allow.
pub(super) fn fit_to_kind(network: &mut StreetNetwork) {
    let StreetNetwork { streets, segments, summary, .. } = network;
    *segments = segments.iter().flat_map(divided).collect();
    for street in streets {
        if let Some(speed_kmh) = street.speed_kmh.take_if(|speed_kmh| *speed_kmh > SPEED_MAX_KMH) {
            summary.ignore(format!("maxspeed={speed_kmh} (above {SPEED_MAX_KMH})"));
        }
        if let Some(lanes) = street.lanes.take_if(|lanes| *lanes > LANES_MAX) {
            summary.ignore(format!("lanes={lanes} (above {LANES_MAX})"));
        }
        if let Some(name) = &mut street.name {
            *name = name.replace(char::is_control, " ");
            if name.len() > NAME_BYTES_MAX {
                name.truncate(name.floor_char_boundary(NAME_BYTES_MAX));
                summary.ignore(format!("the end of a name (above {NAME_BYTES_MAX} bytes)"));
            }
        }
    }
    for _ in segments.iter().filter(|segment| length_km(segment) > LENGTH_MAX_KM) {
        summary.ignore(format!("the length of a segment (above {LENGTH_MAX_KM} km)"));
    }
}

/// The parts do not depend on the direction of the line. That of a two-way segment is the undirected one.
fn divided(segment: &StreetSegment) -> Vec<StreetSegment> {
    let line = undirected(&segment.line);
    let is_reversed = segment.is_one_way && line != segment.line;
    let part = |first: usize| {
        let mut line = line[first..line.len().min(first + POSITIONS_MAX)].to_vec();
        if is_reversed {
            line.reverse();
        }
        StreetSegment { line, ..*segment }
    };
    (0..line.len() - 1).step_by(POSITIONS_MAX - 1).map(part).collect()
}

/// It has no name, speed or lanes if the file has none, so that those which people have set stay.
pub(super) fn device(name: &DeviceName, segment: &StreetSegment, street: &StreetTags, source: Source<'_>) -> Device {
    let [start, end] = segment.ends().map(Position::crossing_number);
    let length_km = length_km(segment);
    let mut properties = vec![
        set(road_segment::LOCATION, &geojson(&segment.line)),
        set(road_segment::START_CROSSING, start),
        set(road_segment::END_CROSSING, end),
        set(road_segment::ONE_WAY, segment.is_one_way),
        set(road_segment::ROAD_CLASS, road_class(street.class)),
    ];
    properties.extend((length_km <= LENGTH_MAX_KM).then(|| set(road_segment::LENGTH, length_km)));
    properties.extend(street.name.as_deref().map(|name| set(road_segment::ROAD_NAME, name)));
    properties.extend(street.speed_kmh.map(|speed_kmh| set(road_segment::MAXIMUM_ALLOWED_SPEED, speed_kmh)));
    properties.extend(street.lanes.map(|lanes| set(road_segment::TOTAL_LANE_NUMBER, i64::from(lanes))));
    let mut labels = BTreeMap::from([(IMPORT_LABEL.to_owned(), source.import.to_owned())]);
    labels.extend(source.credit.map(|credit| (CREDIT_LABEL.to_owned(), credit.to_owned())));
    Device {
        name: name.to_string(),
        kind: KIND.to_owned(),
        location: Some(middle(segment)),
        labels,
        title: street.name.clone(),
        properties: named_values(properties),
        ..Device::default()
    }
}

/// To the metre.
fn length_km(segment: &StreetSegment) -> f64 {
    segment.length_m().round() / 1_000.0
}

fn road_class(class: StreetClass) -> RoadClass {
    match class {
        StreetClass::Motorway => RoadClass::NationalHighway,
        StreetClass::Main => RoadClass::MajorCityRoad,
        StreetClass::Collector => RoadClass::MinorCityRoad,
        StreetClass::Local => RoadClass::OtherPublicRoad,
        StreetClass::Service => RoadClass::ServiceRoad,
    }
}

fn geojson(line: &[Position]) -> String {
    let positions: Vec<_> = line.iter().map(|at| format!("[{},{}]", at.longitude(), at.latitude())).collect();
    format!(r#"{{"type":"LineString","coordinates":[{}]}}"#, positions.join(","))
}

/// The point halfway along the line.
fn middle(segment: &StreetSegment) -> Point {
    let mut left_m = segment.length_m() / 2.0;
    for pair in segment.line.windows(2) {
        let piece_m = pair[0].distance_m(pair[1]);
        if left_m < piece_m {
            let between = |of: fn(Position) -> f64| of(pair[0]) + (of(pair[1]) - of(pair[0])) * left_m / piece_m;
            return Point { latitude: between(Position::latitude), longitude: between(Position::longitude) };
        }
        left_m -= piece_m;
    }
    Point { latitude: segment.line[0].latitude(), longitude: segment.line[0].longitude() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_line_is_divided_into_parts_that_fit_and_keep_their_direction() {
        let at = |index: u32| Position::from_degrees(-170.123_451 - f64::from(index) / 1e4, -44.123_451).unwrap();
        let line: Vec<_> = (0..400).map(at).collect();
        let parts = divided(&StreetSegment { street: 0, line, is_one_way: true });
        let ends: Vec<_> = parts.iter().map(StreetSegment::ends).collect();
        assert_eq!(ends, [[250, 399], [101, 250], [0, 101]].map(|ends| ends.map(at)));
        assert!(parts.iter().all(|part| geojson(&part.line).len() <= 4_000));
    }
}
