//! The geo-queries `near` and `within`. A line or a polygon is taken as its corners. Pure.

use std::ops::RangeInclusive;

use kvarter_conventions::Point;
use kvarter_routing::Area;
use serde_json::{Value as Json, json};

use super::Error;
use crate::form::Fields;

/// Each is compared with each entity.
const CORNERS_MAX: usize = 500;

pub(super) enum Relation {
    Near { centre: Point, distance_m: RangeInclusive<f64> },
    Within(Area),
}

impl Relation {
    pub(super) fn parse(fields: &Fields) -> Result<Option<Self>, Error> {
        let invalid = |detail: &str| Error::Invalid(detail.to_owned());
        let (relation, geometry, coordinates) = match ["georel", "geometry", "coordinates"].map(|name| fields.get(name))
        {
            [None, None, None] => return Ok(None),
            [Some(relation), Some(geometry), Some(coordinates)] => (relation, geometry, coordinates),
            _ => return Err(invalid("`georel`, `geometry` and `coordinates` are needed together")),
        };
        if fields.get("geoproperty").is_some_and(|name| name != "location") {
            return Err(invalid("`geoproperty` can only be location"));
        }
        let coordinates: Json = serde_json::from_str(coordinates).unwrap_or_default();
        let points =
            corners(&coordinates).ok_or_else(|| invalid("`coordinates` are [longitude,latitude] in degrees"))?;
        if points.len() > CORNERS_MAX {
            return Err(Error::TooComplex(format!("an area has at most {CORNERS_MAX} corners")));
        }
        if relation == "within" {
            return match Area::from_geojson(&json!({ "type": geometry, "coordinates": coordinates }).to_string()) {
                Some(area) if is_closed(&coordinates) => Ok(Some(Self::Within(area))),
                _ => Err(invalid("`within` needs a Polygon or MultiPolygon whose rings end where they begin")),
            };
        }
        let bound = relation.split_once("==").and_then(|(name, metres)| Some((name, metres.parse::<f64>().ok()?)));
        let distance_m = match bound {
            Some(("near;maxDistance", metres @ 0.0..)) => 0.0..=metres,
            Some(("near;minDistance", metres @ 0.0..)) => metres..=f64::INFINITY,
            _ => return Err(invalid("`georel` is within, near;maxDistance==METRES or near;minDistance==METRES")),
        };
        match (geometry, &points[..]) {
            ("Point", &[centre]) => Ok(Some(Self::Near { centre, distance_m })),
            _ => Err(invalid("`near` needs a Point")),
        }
    }

    pub(super) fn holds(&self, geometry: &Json) -> bool {
        let Some(points) = corners(&geometry["coordinates"]) else { return false };
        match self {
            Self::Near { centre, distance_m } => {
                let nearest = points.into_iter().map(|point| centre.distance_m(point)).reduce(f64::min);
                nearest.is_some_and(|nearest| distance_m.contains(&nearest))
            }
            Self::Within(area) => points.into_iter().all(|point| area.contains(point)),
        }
    }
}

/// At least one, and all on Earth.
fn corners(coordinates: &Json) -> Option<Vec<Point>> {
    if let Some(longitude) = coordinates.get(0)?.as_f64() {
        let point = Point::from_degrees(coordinates[1].as_f64()?, longitude)?;
        return point.is_on_earth().then(|| vec![point]);
    }
    Some(coordinates.as_array()?.iter().map(corners).collect::<Option<Vec<_>>>()?.concat())
}

fn is_closed(rings: &Json) -> bool {
    let Some(items) = rings.as_array() else { return false };
    if rings[0][0].is_number() {
        items.len() >= 4 && corners(&items[0]) == items.last().and_then(corners)
    } else {
        items.iter().all(is_closed)
    }
}
