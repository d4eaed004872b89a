//! The fields that all kinds have, their known headings, and the option `--map`, which assigns a column to a target.

use std::str::FromStr;

use kvarter_model::{DEVICE_SETTINGS, SettingFormat};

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
    /// The setting with this index in [`DEVICE_SETTINGS`].
    Setting(usize),
}

impl Field {
    /// The known headings of each field by preference, normalised by [`plain`]. The first is the field's name.
    const NAMES: [(Self, &[&str]); 8] = [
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
    ];

    /// All fields with their known headings.
    pub(super) fn all() -> impl Iterator<Item = (Self, &'static [&'static str])> {
        let settings = DEVICE_SETTINGS.iter().enumerate();
        Self::NAMES.into_iter().chain(settings.map(|(index, setting)| (Self::Setting(index), setting.headings)))
    }

    /// The names of the settings, for messages.
    pub(in crate::devices) fn setting_names() -> String {
        DEVICE_SETTINGS.iter().map(|setting| setting.name).collect::<Vec<_>>().join(", ")
    }

    pub(in crate::devices) fn name(self) -> &'static str {
        if let Self::Setting(index) = self { DEVICE_SETTINGS[index].name } else { self.names()[0] }
    }

    /// Whether the field is a length of time, so that its heading may have a unit.
    pub(in crate::devices) fn is_time(self) -> bool {
        matches!(self, Self::Setting(index) if matches!(DEVICE_SETTINGS[index].format, SettingFormat::Seconds { .. }))
    }

    pub(super) fn names(self) -> &'static [&'static str] {
        Self::all().find(|(field, _)| *field == self).map_or(&[], |(_, names)| names)
    }

    pub(in crate::devices) fn named(name: &str) -> Option<Self> {
        let name = plain(name);
        let field = Self::all().find(|(_, names)| names.contains(&name.as_str())).map(|(field, _)| field);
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
            && let Some(field) = Field::named(&heading.name).filter(|field| field.is_time())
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
