//! Lines and areas from GeoJSON (RFC 7946).

use kvarter_conventions::Point;
use serde::Deserialize;

/// Longitudes and latitudes, degrees.
type Ring = Vec<(f64, f64)>;

#[derive(Deserialize)]
#[serde(tag = "type", content = "coordinates")]
enum Geometry {
    LineString(Ring),
    Polygon(Vec<Ring>),
    MultiPolygon(Vec<Vec<Ring>>),
}

/// `None` if the text is no `LineString`.
pub fn line_from_geojson(text: &str) -> Option<Vec<Point>> {
    let Ok(Geometry::LineString(line)) = serde_json::from_str(text) else { return None };
    line.into_iter().map(|(longitude, latitude)| Point::from_degrees(latitude, longitude)).collect()
}

/// Polygons, which may have holes.
#[derive(Clone, Debug, PartialEq)]
pub struct Area(Vec<Vec<Ring>>);

impl Area {
    /// `None` if the text is no `Polygon` or `MultiPolygon`.
    pub fn from_geojson(text: &str) -> Option<Self> {
        match serde_json::from_str(text).ok()? {
            Geometry::Polygon(rings) => Some(Self(vec![rings])),
            Geometry::MultiPolygon(polygons) => Some(Self(polygons)),
            Geometry::LineString(_) => None,
        }
    }

    pub fn contains(&self, point: Point) -> bool {
        let (x, y) = (point.longitude(), point.latitude());
        let is_to_the_east = |edge: &&[(f64, f64)]| {
            let ((x0, y0), (x1, y1)) = (edge[0], edge[1]);
            (y0 > y) != (y1 > y) && x < x0 + (x1 - x0) * (y - y0) / (y1 - y0)
        };
        self.0.iter().any(|rings| rings.iter().flat_map(|ring| ring.windows(2)).filter(is_to_the_east).count() % 2 == 1)
    }

    /// The rectangle with these opposite corners.
    #[cfg(test)]
    pub(crate) fn between(one: Point, other: Point) -> Self {
        let corners = [(one, one), (one, other), (other, other), (other, one), (one, one)];
        Self(vec![vec![corners.map(|(x, y)| (x.longitude(), y.latitude())).into()]])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hole_is_outside_of_its_area() {
        let text = r#"{"type":"Polygon","coordinates":[[[0,0],[9,0],[9,5],[0,5],[0,0]],[[2,2],[4,2],[3,4],[2,2]]]}"#;
        let area = Area::from_geojson(text).unwrap();
        let is_inside = |(x, y)| area.contains(Point::from_degrees(y, x).unwrap());
        assert_eq!([(7.0, 2.0), (3.0, 3.0), (2.0, 7.0), (-1.0, 2.0)].map(is_inside), [true, false, false, false]);
        assert_eq!(line_from_geojson(text), None);
    }
}
