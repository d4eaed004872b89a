//! A device to register, with its place and values as a shard stores them.

use std::collections::BTreeMap;

use kvarter_api::v1;
use kvarter_conventions::{DeviceName, MalformedName};
use kvarter_model::message;

use super::{Invalid, value};

pub struct Registration {
    pub name: DeviceName,
    pub kind: String,
    pub location: Option<message::Point>,
    pub labels: BTreeMap<String, String>,
    pub title: Option<String>,
    pub properties: BTreeMap<String, message::Value>,
    pub route: Option<v1::Route>,
    pub expected_interval_s: Option<u32>,
    pub expected_delay_s: Option<u32>,
    pub silent_hours: Option<String>,
}

impl Registration {
    /// The device under `field` of a request. Its shard checks kind, labels and properties.
    pub fn from_public(device: v1::Device, field: &str) -> Result<Self, Invalid> {
        let malformed = |error: MalformedName| Invalid::new(format!("{field}.name"), error.to_string());
        let name = device.name.parse().map_err(malformed)?;
        let place = |point: &v1::Point| value::place_from_public(point, &format!("{field}.location"));
        let location = device.location.as_ref().map(place).transpose()?;
        let mut properties = BTreeMap::new();
        for (attribute, given) in device.properties {
            let value = match given.kind {
                Some(_) => value::from_public(Some(given), &format!("{field}.properties[{attribute}]"))?,
                None => message::Value::default(),
            };
            properties.insert(attribute, value);
        }
        let v1::Device { kind, labels, title, route, expected_interval_s, expected_delay_s, silent_hours, .. } = device;
        Ok(Self {
            name,
            kind,
            location,
            labels,
            title,
            properties,
            route,
            expected_interval_s,
            expected_delay_s,
            silent_hours,
        })
    }
}
