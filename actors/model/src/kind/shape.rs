//! Checks structured texts: lists in JSON, lines and areas in GeoJSON.

use serde::Deserialize;

/// Longitude and latitude, degrees.
type Position = (f64, f64);

/// The geometries of RFC 7946, except for collections.
#[derive(Deserialize)]
#[serde(tag = "type", content = "coordinates")]
enum Geometry {
    Point(Position),
    MultiPoint(Vec<Position>),
    LineString(Vec<Position>),
    MultiLineString(Vec<Vec<Position>>),
    Polygon(Vec<Vec<Position>>),
    MultiPolygon(Vec<Vec<Vec<Position>>>),
}

/// Whether `text` is a list of numbers, texts and booleans.
pub(super) fn is_list(text: &str) -> bool {
    let values: Result<Vec<serde_json::Value>, _> = serde_json::from_str(text);
    values.is_ok_and(|values| values.iter().all(|value| value.is_number() || value.is_string() || value.is_boolean()))
}

/// Whether `text` is a valid geometry on Earth with closed areas.
pub(super) fn is_geometry(text: &str) -> bool {
    match serde_json::from_str(text) {
        Ok(Geometry::Point(position)) => is_on_earth(&position),
        Ok(Geometry::MultiPoint(positions)) => positions.iter().all(is_on_earth),
        Ok(Geometry::LineString(line)) => is_line(&line),
        Ok(Geometry::MultiLineString(lines)) => lines.iter().all(|line| is_line(line)),
        Ok(Geometry::Polygon(rings)) => is_area(&rings),
        Ok(Geometry::MultiPolygon(areas)) => areas.iter().all(|rings| is_area(rings)),
        Err(_) => false,
    }
}

fn is_on_earth((longitude, latitude): &Position) -> bool {
    longitude.abs() <= 180.0 && latitude.abs() <= 90.0
}

fn is_line(line: &[Position]) -> bool {
    line.len() >= 2 && line.iter().all(is_on_earth)
}

fn is_area(rings: &[Vec<Position>]) -> bool {
    !rings.is_empty() && rings.iter().all(|ring| ring.len() >= 4 && ring.first() == ring.last() && is_line(ring))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_hold_plain_values() {
        assert!(is_list("[]") && is_list(r#"[61.5, "bus 5A", true]"#));
        assert!(!["", "1", "{}", "[null]", "[[1]]", "[1] 2"].into_iter().any(is_list));
    }

    #[test]
    fn geometries_are_on_earth_and_areas_closed() {
        let shape = |kind: &str, coordinates: &str| format!(r#"{{"type": "{kind}", "coordinates": {coordinates}}}"#);
        assert!(is_geometry(&shape("LineString", "[[10.20, 56.15], [10.21, 56.16]]")));
        assert!(is_geometry(&shape("Polygon", "[[[10, 56], [11, 56], [11, 57], [10, 56]]]")));
        for (kind, coordinates) in [
            ("LineString", "[[10.20, 56.15]]"),
            ("LineString", "[[56.15, 10.20], [10.20, 156.15]]"),
            ("Polygon", "[[[10, 56], [11, 56], [11, 57], [10, 55]]]"),
            ("Polygon", "[]"),
            ("Circle", "[10, 56]"),
        ] {
            assert!(!is_geometry(&shape(kind, coordinates)), "{kind} {coordinates}");
        }
    }
}
