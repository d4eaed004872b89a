//! The fields that all kinds have, their known headings, and the option `--map`, which assigns a column to a target.

use std::str::FromStr;

use super::{DEV_EUI, EASTINGS, NORTHINGS};
use crate::devices::heading::{Heading, Role, plain};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::devices) enum Field {
    Id,
    Kind,
    District,
    Title,
    /// Also the northing.
    Latitude,
    /// Also the easting.
    Longitude,
    /// Both coordinates in one cell, or a geometry.
    Place,
    Geometry,
    ExpectedInterval,
    ExpectedDelay,
    SilentHours,
}

impl Field {
    /// The known headings of each field by preference, normalised by [`plain`]. The first is the field's name.
    pub(super) const NAMES: [(Self, &[&str]); 11] = [
        (Self::Id, &["id", "device", "deviceid", DEV_EUI, "maalepunkt", "maalepunktsid", "meteringpointid"]),
        (Self::Kind, &["kind"]),
        (Self::District, &["district"]),
        (Self::Title, &["title", "titel", "name", "navn", "betegnelse"]),
        (Self::Latitude, &["latitude", "lat", "breddegrad"]),
        (Self::Longitude, &["longitude", "lon", "lng", "long", "laengdegrad"]),
        (
            Self::Place,
            &["place", "location", "geopoint2d", "geopoint", "coordinates", "position", "wgs84", "koordinater"],
        ),
        (Self::Geometry, &["geometry", "wkt", "wkbgeometry", "geom", "thegeom", "geometri", "geoshape", "geojson"]),
        // A column `interval` may as well be about emptying or maintenance.
        (Self::ExpectedInterval, &["expectedinterval", "reportinginterval", "forventetinterval", "sendeinterval"]),
        (Self::ExpectedDelay, &["expecteddelay", "forventetforsinkelse"]),
        (Self::SilentHours, &["silenthours", "tavsetimer"]),
    ];

    pub(in crate::devices) fn name(self) -> &'static str {
        match self {
            Self::ExpectedInterval => "expected_interval",
            Self::ExpectedDelay => "expected_delay",
            Self::SilentHours => "silent_hours",
            _ => self.names()[0],
        }
    }

    pub(super) fn names(self) -> &'static [&'static str] {
        Self::NAMES.iter().find(|(field, _)| *field == self).map_or(&[], |(_, names)| names)
    }

    pub(super) fn named(name: &str) -> Option<Self> {
        let name = plain(name);
        let field = Self::NAMES.iter().find(|(_, names)| names.contains(&name.as_str())).map(|(field, _)| *field);
        let easting = EASTINGS.contains(&name.as_str()).then_some(Self::Longitude);
        let northing = NORTHINGS.contains(&name.as_str()).then_some(Self::Latitude);
        field.or(easting).or(northing)
    }
}

/// `place=WGS84`, `label:street=Vej` or `binCapacity=Størrelse`: assigns a column to a field, a label or a property.
#[derive(Clone, Debug)]
pub(in crate::devices) struct Mapping {
    pub(in crate::devices) target: Target,
    pub(in crate::devices) column: String,
    /// The unit in `expected_interval[min]=Interval` or `expected_delay[h]=Delay`.
    pub(in crate::devices) time_unit: Option<String>,
}

#[derive(Clone, Debug, PartialEq)]
pub(in crate::devices) enum Target {
    Field(Field),
    Label(String),
    /// With the unit of the column, if the user gives one: `binCapacity[m3]=Size`.
    Property {
        name: String,
        unit: Option<String>,
    },
}

impl FromStr for Mapping {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (target, column) = text.split_once('=').ok_or("write FIELD=COLUMN or PROPERTY=COLUMN, e.g. id=PoleNo")?;
        let heading = Heading::new(target);
        if heading.role.is_none()
            && let Some(field @ (Field::ExpectedInterval | Field::ExpectedDelay)) = Field::named(&heading.name)
        {
            return Ok(Self { target: Target::Field(field), column: column.to_owned(), time_unit: heading.unit });
        }
        let target = match Field::named(target) {
            Some(field) => Target::Field(field),
            None if heading.role == Some(Role::Label) => {
                Target::Label(heading.label_key().ok_or("a label begins with a letter, e.g. label:street=Vej")?)
            }
            None if target.ends_with([']', ')']) => Target::Property { name: heading.name, unit: heading.unit },
            None => Target::Property { name: heading.rest, unit: None },
        };
        Ok(Self { target, column: column.to_owned(), time_unit: None })
    }
}
