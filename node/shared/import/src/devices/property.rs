//! Reads the cell of a property: a number in its unit, a reference, a line or area, or any other value.

use jiff::tz::TimeZone;
use kvarter_api::DeviceName;
use kvarter_api::v1::{Attribute, Value, ValueType};
use kvarter_conventions::{name_part, unit_symbol};
use kvarter_kit::unit;
use serde_json::Value as Json;

use super::geometry::Geometry;
use super::layout::PropertyColumn;
use super::place::{self, PlaceReader, is_missing};
use super::references::ANY_KIND;
use super::refusal::Refusal;
use crate::remark::{self, Remark};
use crate::sheet::{Numbers, is_scientific, rounded};
use crate::value::{self, is_quantity};

/// Spreadsheets keep 15 digits, so numbers that differ by a smaller share are the same.
const DIFFERENCE_MIN: f64 = 1e-14;

pub(super) struct PropertyReader<'l> {
    pub(super) places: &'l PlaceReader<'l>,
    pub(super) zone: &'l TimeZone,
    /// That of the row's device.
    pub(super) district: &'l str,
}

impl PropertyReader<'_> {
    /// `None`: the cell has no value.
    pub(super) fn read(&self, property: &PropertyColumn, cell: &str) -> Result<Option<Value>, Refusal> {
        let attribute = &property.attribute;
        let is_literal = match attribute.r#type() {
            ValueType::Text => !is_reference(attribute) || is_name(cell),
            ValueType::Enum => value::read(attribute, cell, self.zone).is_ok(),
            _ => false,
        };
        if cell.is_empty() || (is_missing(cell) && !is_literal) {
            return Ok(None);
        }
        let value = if is_quantity(attribute) {
            let number = converted(property, cell, self.places.numbers)?;
            value::read(attribute, number.as_deref().unwrap_or(cell), self.zone)
        } else if attribute.r#type() == ValueType::Geometry {
            self.places.geometry(cell).and_then(|geometry| self.shape(attribute, &geometry))
        } else if is_reference(attribute) {
            self.reference(attribute, cell)
        } else if attribute.r#type() == ValueType::Text && is_shortened(cell) {
            Err(remark::shortened(cell))
        } else {
            value::read(attribute, cell, self.zone)
        };
        value.map(Some).map_err(|reason| Refusal::cell(property.column, reason.of_property(&attribute.name)))
    }

    pub(super) fn shape(&self, attribute: &Attribute, geometry: &Geometry) -> Result<Value, Remark> {
        let text = serde_json::to_string(geometry).map_err(|error| error.to_string())?;
        let value = value::read(attribute, &text, self.zone);
        value.map_err(|reason| reason.reworded(|english| format!("{english}: simplify or split the geometry")))
    }

    /// Services work within a district, so only a reference to any kind, such as `upstream`, may leave it.
    fn reference(&self, attribute: &Attribute, cell: &str) -> Result<Value, Remark> {
        // The ids of a list may have slashes, so here `K1/7` means the row with that id.
        let target = DeviceName::from_reference(cell, self.district)
            .or_else(|_ambiguous| DeviceName::new(self.district, &name_part(cell)))
            .map_err(|_empty| remark::not_id(cell))?;
        if target.district() == self.district || attribute.refers_to.iter().any(|kind| kind == ANY_KIND) {
            Ok(target.to_reference(self.district).into())
        } else {
            Err(remark::other_district(cell, self.district))
        }
    }
}

/// Other references, those of records, are stored as they are written.
fn is_reference(attribute: &Attribute) -> bool {
    attribute.property && !attribute.refers_to.is_empty()
}

/// Spreadsheets write the sign of the exponent. Without it, `2.E14` may be a room.
pub(super) fn is_shortened(cell: &str) -> bool {
    cell.contains('+') && is_scientific(cell)
}

fn is_name(text: &str) -> bool {
    name_part(text) == text
}

/// The cell's number in the attribute's unit, with a decimal point. `None`: it is no number, or has another quantity.
fn converted(property: &PropertyColumn, cell: &str, numbers: &Numbers) -> Result<Option<String>, Refusal> {
    let PropertyColumn { column, attribute, unit } = property;
    let symbol = unit_symbol(&attribute.unit);
    // For a number without a unit, what stands in brackets may be a remark.
    let stated = unit.as_deref().filter(|unit| !symbol.is_empty() || unit::is_unit(unit)).unwrap_or(symbol);
    let column_factor = unit::factor(stated, symbol).ok_or_else(|| {
        let expected = if symbol.is_empty() { "has no unit".to_owned() } else { format!("is in {symbol}") };
        Refusal::column(*column, remark::wrong_unit(stated, &attribute.name, expected))
    })?;
    let number =
        numbers.read(*column, cell).map_err(|error| Refusal::column(*column, remark::needs_decimal_mark(error)))?;
    let Some(number) = number else { return Ok(None) };
    let factor = if number.rest.is_empty() { Some(column_factor) } else { unit::factor(number.rest, symbol) };
    Ok(match factor {
        Some(1.0) => Some(number.digits),
        Some(factor) => number.digits.parse().ok().map(|number: f64| format!("{} {symbol}", rounded(number * factor))),
        None => None,
    })
}

/// Whether two values differ only in how they are written, or by what a spreadsheet rounds off. `is_json`: they are
/// lists or geometries.
pub(super) fn is_equivalent(one: &Value, other: &Value, is_json: bool) -> bool {
    let are_near = |one: Option<f64>, other: Option<f64>| {
        one.zip(other).is_some_and(|(one, other)| (one - other).abs() <= one.abs() * DIFFERENCE_MIN)
    };
    let Some((one, other)) = one.text().zip(other.text()).filter(|_| is_json) else {
        return one == other || are_near(one.number(), other.number());
    };
    if let (Ok(one), Ok(other)) = (serde_json::from_str::<Vec<Json>>(one), serde_json::from_str::<Vec<Json>>(other)) {
        let is_same = |(one, other): (&Json, &Json)| one == other || are_near(one.as_f64(), other.as_f64());
        return one.len() == other.len() && one.iter().zip(&other).all(is_same);
    }
    let geometry = |text: &str| {
        let mut geometry: Geometry = serde_json::from_str(text).ok()?;
        geometry.positions_mut().into_iter().for_each(|position| *position = place::rounded(*position));
        Some(geometry)
    };
    geometry(one).is_some_and(|one| Some(one) == geometry(other))
}
