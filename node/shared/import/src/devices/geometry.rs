//! Points, lines and areas in a cell, as WKT, EWKT or GeoJSON.

use std::str::FromStr;

use kvarter_geo::Crs;
use serde::{Deserialize, Serialize};
use wkt::Wkt;
use wkt::types::{Coord, LineString, Polygon};

/// Easting or longitude first. A height is dropped.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "Vec<f64>")]
pub(super) struct Position(pub(super) f64, pub(super) f64);

impl TryFrom<Vec<f64>> for Position {
    type Error = &'static str;

    fn try_from(numbers: Vec<f64>) -> Result<Self, Self::Error> {
        if let [x, y, ..] = numbers[..] { Ok(Self(x, y)) } else { Err("a position has two numbers") }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", content = "coordinates")]
pub(super) enum Geometry {
    Point(Position),
    MultiPoint(Vec<Position>),
    LineString(Vec<Position>),
    MultiLineString(Vec<Vec<Position>>),
    Polygon(Vec<Vec<Position>>),
    MultiPolygon(Vec<Vec<Vec<Position>>>),
}

impl Geometry {
    /// Whether `text` is meant as a geometry, and not as two numbers.
    pub(super) fn is_meant(text: &str) -> bool {
        text.starts_with('{')
            || (text.starts_with(|first: char| first.is_ascii_alphabetic()) && text.ends_with([')', 'Y', 'y']))
    }

    /// The geometry, and the system that EWKT names. An empty point is a `MultiPoint` without positions.
    pub(super) fn parse(text: &str) -> Result<(Self, Option<Crs>), String> {
        if text.starts_with('{') {
            let geometry = serde_json::from_str(text);
            let geometry = geometry.map_err(|error| format!("the geometry is not a point, line or area: {error}"))?;
            return Ok((geometry, None));
        }
        let (crs, text) = match text.split_once(';').and_then(|(start, rest)| Some((start.split_once('=')?, rest))) {
            Some(((_srid, code), rest)) => (Some(Crs::from_str(code).map_err(|error| error.to_string())?), rest),
            None => (None, text),
        };
        let wkt = Wkt::from_str(text).or_else(|error| Wkt::from_str(&with_height(text)).or(Err(error)));
        let wkt = wkt.map_err(|error| format!("`{text:.40}` is not WKT such as POINT (10.21 56.15): {error}"))?;
        Ok((Self::from_wkt(&wkt)?, crs))
    }

    fn from_wkt(wkt: &Wkt<f64>) -> Result<Self, String> {
        let position = |coord: &Coord<f64>| Position(coord.x, coord.y);
        let line = |line: &LineString<f64>| line.coords().iter().map(position).collect::<Vec<_>>();
        let area = |area: &Polygon<f64>| area.rings().iter().map(line).collect::<Vec<_>>();
        Ok(match wkt {
            Wkt::Point(point) => {
                point.coord().map_or(Self::MultiPoint(Vec::new()), |coord| Self::Point(position(coord)))
            }
            Wkt::MultiPoint(points) => {
                Self::MultiPoint(points.points().iter().filter_map(|point| point.coord().map(position)).collect())
            }
            Wkt::LineString(one) => Self::LineString(line(one)),
            Wkt::MultiLineString(lines) => Self::MultiLineString(lines.line_strings().iter().map(line).collect()),
            Wkt::Polygon(one) => Self::Polygon(area(one)),
            Wkt::MultiPolygon(areas) => Self::MultiPolygon(areas.polygons().iter().map(area).collect()),
            Wkt::GeometryCollection(_) => return Err("a collection is not a point, line or area: split it".to_owned()),
        })
    }

    pub(super) fn positions_mut(&mut self) -> Vec<&mut Position> {
        match self {
            Self::Point(position) => vec![position],
            Self::MultiPoint(positions) | Self::LineString(positions) => positions.iter_mut().collect(),
            Self::MultiLineString(lines) | Self::Polygon(lines) => lines.iter_mut().flatten().collect(),
            Self::MultiPolygon(areas) => areas.iter_mut().flatten().flatten().collect(),
        }
    }

    pub(super) fn is_line_or_area(&self) -> bool {
        !matches!(self, Self::Point(_) | Self::MultiPoint(_))
    }

    /// The middle of a line, or of the bounds of an area or of points. Of several lines or areas, the one with the most
    /// positions counts. Positions must be degrees. `None`: it is empty.
    pub(super) fn middle(&self) -> Option<Position> {
        match self {
            Self::Point(position) => Some(*position),
            Self::MultiPoint(positions) => middle_of_bounds(positions),
            Self::LineString(line) => halfway(line),
            Self::MultiLineString(lines) => halfway(lines.iter().max_by_key(|line| line.len())?),
            Self::Polygon(rings) => middle_of_bounds(rings.first()?),
            Self::MultiPolygon(areas) => {
                middle_of_bounds(areas.iter().filter_map(|rings| rings.first()).max_by_key(|ring| ring.len())?)
            }
        }
    }
}

/// PostGIS writes `POINT(1 2 3)` for `POINT Z (1 2 3)`.
fn with_height(text: &str) -> String {
    text.replacen('(', " Z (", 1)
}

fn middle_of_bounds(positions: &[Position]) -> Option<Position> {
    let middle = |axis: fn(&Position) -> f64| {
        let values = positions.iter().map(axis);
        Some(f64::midpoint(values.clone().reduce(f64::min)?, values.reduce(f64::max)?))
    };
    Some(Position(middle(|position| position.0)?, middle(|position| position.1)?))
}

fn halfway(line: &[Position]) -> Option<Position> {
    let east_scale = line.first()?.1.to_radians().cos();
    let length = |ends: &[Position]| ((ends[1].0 - ends[0].0) * east_scale).hypot(ends[1].1 - ends[0].1);
    let mut left = line.windows(2).map(length).sum::<f64>() / 2.0;
    for ends in line.windows(2) {
        if left < length(ends) {
            let share = left / length(ends);
            let between = |start: f64, end: f64| start + (end - start) * share;
            return Some(Position(between(ends[0].0, ends[1].0), between(ends[0].1, ends[1].1)));
        }
        left -= length(ends);
    }
    line.last().copied()
}
