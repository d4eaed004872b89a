//! Reads the place of a row, and its line or area.

use csv::StringRecord;
use kvarter_api::v1::Point;
use kvarter_geo::Crs;

use super::columns::{Columns, Field};
use super::geometry::{Geometry, Position};
use super::refusal::Refusal;
use crate::remark::{self, Remark};
use crate::sheet::Numbers;

/// The cluster keeps seven decimals of a degree, about a centimetre.
const STEPS_PER_DEGREE: f64 = 1e7;

/// What lists write for a value that they do not have.
pub(super) fn is_missing(text: &str) -> bool {
    ["", "-", "–", "na", "n/a", "#n/a", "nan", "null", "none"].iter().any(|mark| text.eq_ignore_ascii_case(mark))
}

pub(super) struct PlaceReader<'l> {
    pub(super) columns: &'l Columns,
    pub(super) numbers: &'l Numbers,
    pub(super) crs: &'l Crs,
}

#[derive(Default)]
pub(super) struct Located {
    pub(super) place: Option<Point>,
    /// A line or an area in degrees, and its column.
    pub(super) shape: Option<(usize, Geometry)>,
}

impl PlaceReader<'_> {
    /// A line or an area gives the place only in a list without columns for latitude and longitude.
    pub(super) fn read(&self, row: &StringRecord, wants_shape: bool) -> Result<Located, Refusal> {
        let mut located = Located::default();
        if is_missing(self.columns.cell(row, Field::Place)) {
            located.place = self.pair(row)?;
        }
        for field in [Field::Place, Field::Geometry] {
            let text = self.columns.cell(row, field);
            let Some(column) = self.columns.index(field) else { continue };
            if is_missing(text) || (located.place.is_some() && !wants_shape) {
                continue;
            }
            let geometry = self.geometry(text).map_err(|reason| Refusal::cell(column, reason))?;
            let Some(middle) = geometry.middle() else { continue };
            if !geometry.is_line_or_area() || !self.columns.has(Field::Latitude) {
                located.place.get_or_insert(point(rounded(middle)));
            }
            if geometry.is_line_or_area() {
                located.shape = Some((column, geometry));
            }
        }
        Ok(located)
    }

    fn pair(&self, row: &StringRecord) -> Result<Option<Point>, Refusal> {
        let cell = |field| {
            let text = self.columns.cell(row, field);
            if is_missing(text) { None } else { Some((self.columns.index(field)?, text)) }
        };
        let (x, y) = match (cell(Field::Longitude), cell(Field::Latitude)) {
            (None, None) => return Ok(None),
            (Some(x), Some(y)) => (x, y),
            _ => return Err(Refusal::row(remark::one_coordinate())),
        };
        let northing = self.coordinate(y, "latitude")?;
        let position = Position(self.coordinate(x, "longitude")?, northing);
        let degrees = to_degrees(position, self.crs).map_err(|reason| Refusal::cell(y.0, reason))?;
        Ok(Some(point(degrees)))
    }

    fn coordinate(&self, (column, text): (usize, &str), name: &str) -> Result<f64, Refusal> {
        // Degrees have no separators of thousands.
        if !self.crs.is_projected()
            && let Some(degrees) = decimal(text.trim_end_matches('°'))
        {
            return Ok(degrees);
        }
        let number = self
            .numbers
            .read(column, text)
            .map_err(|error| Refusal::column(column, remark::needs_decimal_mark(error)))?;
        let number =
            number.filter(|number| ["", "m"].contains(&number.rest)).and_then(|number| decimal(&number.digits));
        number.ok_or_else(|| {
            let reason = if self.crs.is_projected() {
                remark::not_plain_number(text).reworded(|english| format!("the {name} {english}"))
            } else {
                remark::not_degrees(text, name)
            };
            Refusal::cell(column, reason)
        })
    }

    /// WKT, GeoJSON or two numbers, converted to degrees.
    pub(super) fn geometry(&self, text: &str) -> Result<Geometry, Remark> {
        let (mut geometry, own_crs) = if Geometry::is_meant(text) {
            Geometry::parse(text).map_err(remark::no_place)?
        } else {
            let (first, second) = halves(text).ok_or_else(|| {
                remark::no_place(format!("`{text:.40}` is not a place: write latitude,longitude in degrees, or WKT"))
            })?;
            let position = if self.crs.is_projected() { Position(first, second) } else { Position(second, first) };
            (Geometry::Point(position), None)
        };
        for position in geometry.positions_mut() {
            *position = to_degrees(*position, own_crs.as_ref().unwrap_or(self.crs))?;
        }
        Ok(geometry)
    }
}

fn to_degrees(Position(x, y): Position, crs: &Crs) -> Result<Position, Remark> {
    let is_degrees = x.abs() <= 180.0 && y.abs() <= 90.0;
    // Lists write 0,0 for an unknown place, in any system. The summary warns of it.
    if x == 0.0 && y == 0.0 {
        return Ok(Position(x, y));
    }
    if crs.is_projected() && is_degrees {
        return Err(remark::needs_crs(format!("{x}, {y} looks like degrees, not like {crs}: use --crs EPSG:4326")));
    }
    if !crs.is_projected() && !is_degrees {
        let (name, value, most) = if y.abs() > 90.0 { ("latitude", y, 90) } else { ("longitude", x, 180) };
        if value.abs() <= 360.0 {
            return Err(if y.abs() > 90.0 { remark::no_latitude(y) } else { remark::no_longitude(x) });
        }
        let next = "name its coordinate system with --crs, such as EPSG:25832 for UTM zone 32";
        return Err(remark::needs_crs(format!("the {name} {value} is not between -{most} and {most}: {next}")));
    }
    let wrong_system = |error| remark::needs_crs(format!("{error}: check --crs, and that x is the easting"));
    let degrees = crs.to_degrees(x, y).map_err(wrong_system)?;
    Ok(rounded(Position(degrees.0, degrees.1)))
}

pub(super) fn rounded(Position(x, y): Position) -> Position {
    let round = |degrees: f64| (degrees * STEPS_PER_DEGREE).round() / STEPS_PER_DEGREE;
    Position(round(x), round(y))
}

fn point(Position(longitude, latitude): Position) -> Point {
    Point { latitude, longitude }
}

fn decimal(text: &str) -> Option<f64> {
    crate::value::parse_number(&text.trim().replace(',', "."))
}

/// The two numbers of `56.15, 10.21` or `(56,15; 10,21)`.
fn halves(text: &str) -> Option<(f64, f64)> {
    let text = text.trim_matches(['(', ')', ' ']);
    // A comma is the separator only if there is no other; otherwise it may be a decimal comma.
    let separator = [";", ", ", " ", ","].into_iter().find(|separator| text.contains(separator))?;
    let (first, second) = text.split_once(separator)?;
    Some((decimal(first)?, decimal(second)?))
}
