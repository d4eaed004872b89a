//! The forms in which programs export streets give the same network, and bad files are refused with their cause.

use serde_json::{Value, json};

use super::*;

/// Thousandths of a degree from a place in Denmark.
fn at([east, north]: [f64; 2]) -> [f64; 2] {
    [9.5 + east / 1e3, 55.5 + north / 1e3]
}

fn line(properties: &Value, points: &[[f64; 2]]) -> Value {
    let coordinates: Vec<_> = points.iter().copied().map(at).collect();
    json!({"type": "Feature", "properties": properties, "geometry": {"type": "LineString", "coordinates": coordinates}})
}

fn street(points: &[[f64; 2]]) -> Value {
    line(&json!({"highway": "residential"}), points)
}

fn collection(features: &[Value]) -> String {
    json!({"type": "FeatureCollection", "features": features}).to_string()
}

fn read(bytes: impl AsRef<[u8]>, options: &StreetOptions) -> Result<StreetFile, String> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, bytes).unwrap();
    StreetFile::read(file.path(), options).map_err(|error| error.to_string())
}

fn beside(features: &[Value], neighbours: &[StreetSegment]) -> StreetNetwork {
    let file = read(collection(features), &StreetOptions::default()).unwrap();
    file.network(neighbours.iter().map(|segment| &segment.line[..]))
}

fn network(features: &[Value]) -> StreetNetwork {
    beside(features, &[])
}

/// Segments, and how many of them are not connected.
fn shape(features: &[Value]) -> (usize, usize) {
    let network = network(features);
    (network.segments.len(), network.summary.unconnected)
}

const EASTWARD: [[f64; 2]; 3] = [[0.0, 1.0], [1.0, 1.0], [2.0, 1.0]];
const NORTHWARD: [[f64; 2]; 3] = [[1.0, 0.0], [1.0, 1.0], [1.0, 2.0]];

fn straight(points: [[f64; 2]; 3]) -> [[f64; 2]; 2] {
    [points[0], points[2]]
}

#[test]
fn the_tags_of_each_program_are_read() {
    let expected = StreetTags {
        class: StreetClass::Collector,
        name: Some("Bøgevej".to_owned()),
        speed_kmh: Some(48.0),
        lanes: Some(2),
    };
    let tags = json!({"highway": "tertiary", "name": "Bøgevej", "maxspeed": "30 mph", "lanes": "2", "oneway": "yes"});
    for properties in [
        json!({"tags": tags}),
        json!({"other_tags": tags.to_string(), "name": null}),
        json!({"highway": "tertiary_link", "name": "Bøgevej",
            "other_tags": r#""note"=>"\"a\", b's","lanes"=>"2","maxspeed"=>"48","oneway"=>"yes""#}),
        json!({"fclass": "tertiary", "name": "Bøgevej", "maxspeed": 48, "lanes": 2.0, "oneway": "F", "bridge": "F"}),
        json!({"highway": ["footway", "residential", "tertiary"], "name": ["Egevej", "Bøgevej"],
            "maxspeed": ["60", "48"], "lanes": ["3", "2"], "oneway": true, "reversed": true}),
        json!({"highway": "['residential', 'tertiary']", "name": "[\"Sankt Knud's, Vej\", 'Bøgevej']",
            "maxspeed": "48;60", "lanes": "(2:2,3)", "oneway": "True", "ref": "nan"}),
        json!({"C": 2, "VEJNAVN": "Bøgevej", "MAXSPEED": "48 km/h", "LANES": 2, "JUNCTION": "roundabout"}),
        tags,
    ] {
        let network = network(&[line(&properties, &EASTWARD)]);
        assert_eq!(network.streets[0], expected, "{properties}");
        assert!(network.segments[0].is_one_way && network.summary.notes().is_empty(), "{properties}");
    }
}

#[test]
fn a_one_way_segment_leads_in_the_direction_of_its_traffic() {
    for (properties, expected) in [
        (json!({"highway": "primary", "oneway": "-1"}), "west"),
        (json!({"fclass": "primary", "oneway": "T"}), "west"),
        (json!({"fclass": "primary", "oneway": "B"}), "both"),
        (json!({"highway": "motorway"}), "east"),
        (json!({"highway": "motorway", "oneway": "no"}), "both"),
        (json!({"c": 0}), "both"),
    ] {
        let segment = network(&[line(&properties, &EASTWARD)]).segments.remove(0);
        let heading = if segment.line[0] < segment.line[1] { "east" } else { "west" };
        assert_eq!(if segment.is_one_way { heading } else { "both" }, expected, "{properties}");
    }
}

#[test]
fn a_street_and_its_reverse_are_one_segment_that_is_open_in_both_directions() {
    let one_way = json!({"highway": "residential", "oneway": "yes"});
    let bent = [[0.0, 0.0], [1.0, 0.5], [2.0, 0.5], [3.0, 0.0]];
    let mut reverse = bent;
    reverse.reverse();
    for (second, is_one_way) in [(reverse, false), (bent, true)] {
        let network = network(&[line(&one_way, &bent), line(&one_way, &second)]);
        assert_eq!((network.segments.len(), network.summary.duplicates), (1, 1));
        assert_eq!(network.segments[0].is_one_way, is_one_way);
    }
}

#[test]
fn lines_that_cross_are_joined_with_or_without_a_common_position() {
    let [west, east] = straight(EASTWARD);
    let expected = network(&[street(&EASTWARD), street(&NORTHWARD)]).segments;
    assert_eq!(expected.len(), 4);
    for features in [
        vec![street(&[west, east]), street(&straight(NORTHWARD))],
        vec![street(&[west, east]), street(&NORTHWARD)],
        vec![street(&[west, east]), street(&straight(NORTHWARD)), street(&[east, west])],
    ] {
        let network = network(&features);
        assert_eq!(network.segments, expected);
        assert_eq!((network.summary.joined, network.summary.overpasses), (1, 0));
    }
}

#[test]
fn an_end_that_misses_a_line_by_centimetres_is_joined() {
    let with_end = |end| shape(&[street(&straight(EASTWARD)), street(&[[1.0, 0.0], end])]);
    assert_eq!(with_end([1.0, 0.998]), (3, 0));
    assert_eq!(with_end([1.0, 1.002]), (3, 0));
    assert_eq!(with_end([2.002, 1.001]), (2, 0));
    assert_eq!(with_end([1.0, 0.98]), (2, 1), "two metres are a gap");
}

#[test]
fn bridges_and_tunnels_meet_other_streets_only_at_their_ends() {
    for properties in [
        json!({"highway": "primary", "bridge": "viaduct"}),
        json!({"fclass": "primary", "bridge": "F", "tunnel": "T", "layer": 0}),
        json!({"highway": "primary", "other_tags": r#""layer"=>"-2""#}),
    ] {
        assert_eq!(shape(&[street(&EASTWARD), line(&properties, &NORTHWARD)]), (2, 1));
        assert_eq!(shape(&[street(&straight(EASTWARD)), line(&properties, &straight(NORTHWARD))]), (2, 1));
        assert_eq!(shape(&[street(&EASTWARD[..2]), street(&EASTWARD[1..]), line(&properties, &NORTHWARD)]), (3, 1));
        assert_eq!(shape(&[street(&EASTWARD), line(&properties, &NORTHWARD[..2])]), (3, 0));
    }
}

#[test]
fn connected_streets_that_cross_without_a_position_are_a_bridge_without_tags() {
    let ramp = street(&[EASTWARD[2], NORTHWARD[2]]);
    let network = network(&[street(&straight(EASTWARD)), street(&straight(NORTHWARD)), ramp]);
    assert_eq!((network.segments.len(), network.summary.overpasses), (3, 1));
}

#[test]
fn a_file_joins_its_neighbours_and_names_those_that_must_be_cut() {
    let through = [street(&straight(EASTWARD))];
    let side = [street(&NORTHWARD[..2])];
    let second = beside(&side, &network(&through).segments);
    assert_eq!(second.uncut_neighbours, [0].into());
    let first = beside(&through, &second.segments);
    assert_eq!((first.segments.len(), first.uncut_neighbours.len()), (2, 0));
    assert_eq!(first.segments[0].ends()[1], second.segments[0].ends()[1]);

    let rounded_otherwise = beside(&[street(&[[2.001, 1.001], [3.0, 1.0]])], &first.segments);
    assert_eq!(rounded_otherwise.segments[0].ends()[0], first.segments[1].ends()[1]);
    let overlapping = [street(&EASTWARD)];
    assert_eq!(beside(&overlapping, &network(&overlapping).segments).segments.len(), 1);
}

#[test]
fn the_number_of_a_crossing_depends_only_on_its_position() {
    let number = |longitude, latitude| Position::from_degrees(longitude, latitude).unwrap().crossing_number();
    assert_eq!(number(10.2, 56.15), 614_000_010_200_572);
    assert_eq!(number(-70.65, -33.45), 358_000_289_350_220);
    assert_eq!(number(180.0, -16.8), number(-180.0, -16.8));
}

#[test]
fn skipped_features_are_counted_and_options_can_include_them() {
    let point = json!({"properties": {"highway": "crossing"}, "geometry": {"type": "Point", "coordinates": [9, 55]}});
    let text = collection(&[
        line(&json!({"highway": "primary", "maxspeed": "DK:urban"}), &EASTWARD),
        line(&json!({"highway": "service"}), &NORTHWARD),
        line(&Value::Null, &[[5.0, 0.0], [6.0, 0.0]]),
        street(&[[5.0, 0.0], [5.0, 0.0]]),
        point,
    ]);
    let notes = read(&text, &StreetOptions::default()).unwrap().summary.notes();
    let left_out = "features left out: 1 × no class, 1 × no length, 1 × not a line, 1 × service";
    assert_eq!(notes, [left_out, "values ignored: 1 × maxspeed=dk:urban"]);
    let options =
        StreetOptions { included: vec!["service".to_owned()], default_class: Some(StreetClass::Local), crs: None };
    let classes: Vec<_> = read(&text, &options).unwrap().streets.iter().map(|street| street.class).collect();
    assert_eq!(classes, [StreetClass::Main, StreetClass::Service, StreetClass::Local]);
}

#[test]
fn projections_heights_encodings_and_sequences_are_read() {
    // On the central meridian of its zone, UTM has 9 degrees east.
    let feature = r#"{"properties": {"c": 1}, "geometry": {"type": "MultiLineString",
        "coordinates": [[[500000, 6200000, 12.5], [500000, 6200100, 13]]]}}"#;
    let crs = r#"{"type": "name", "properties": {"name": "urn:ogc:def:crs:EPSG::25832"}}"#;
    let named = format!("\u{feff}{{\"features\": [{feature}], \"crs\": {crs}}}");
    let utf_16: Vec<u8> = named.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let utm = StreetOptions { crs: Some("EPSG:25832".parse().unwrap()), ..StreetOptions::default() };
    let sequence = format!("{feature}\n{feature}\n");
    let default = StreetOptions::default();
    for file in [read(named, &default), read(utf_16, &default), read(sequence, &utm)] {
        let segments = file.unwrap().network([]).segments;
        assert_eq!((segments.len(), segments[0].line[0].longitude(), segments[0].length_m().round()), (1, 9.0, 100.0));
    }
}

#[test]
fn a_file_that_cannot_be_used_is_refused_with_its_cause() {
    let with = |coordinates: &str| {
        let geometry = format!(r#"{{"type": "LineString", "coordinates": {coordinates}}}"#);
        format!("{{\"features\": [\n{{\"properties\": {{\"c\": 1}}, \"geometry\": {geometry}}}]}}")
    };
    let good = with("[[10.2, 56.15], [10.21, 56.15]]");
    for (text, cause) in [
        (with("[[56.15, 10.2], [56.15, 10.21]]"), "feature 1: [56.15, 10.2] is latitude before longitude"),
        (with("[[35.6, 139.7], [35.7, 139.7]]"), "is latitude before longitude"),
        (with("[[575000, 6223000], [575100, 6223000]]"), "--crs EPSG:25832"),
        (with("[[10.2, 56.15], [10.21]]"), "not pairs of numbers at line 2"),
        (good.replace("\"c\"", "\"railway\""), "has no streets among 1 features (1 × no class)"),
        (good.replacen('{', r#"{"crs": {"properties": {"name": "EPSG:1"}},"#, 1), "`crs` is not understood"),
        (good.replacen('{', r#"{"crs": {"properties": {"code": 25832}},"#, 1), "seems to be in degrees"),
        (good[..60].to_owned(), "EOF"),
        (r#"{"elements": []}"#.to_owned(), "has no `features`"),
        (String::new(), "has no `features`"),
        ("<osm/>".to_owned(), "line 1 column 1"),
    ] {
        let error = read(text, &StreetOptions::default()).err().unwrap();
        assert!(error.contains(cause), "{error}");
    }
}
