//! A device to register, with its place and values as a shard stores them.

use std::collections::BTreeMap;

use kvarter_api::v1;
use kvarter_conventions::{DeviceName, MalformedName};
use kvarter_model::{DeviceSettings, message};

use super::{Invalid, device_settings, value};

pub struct Registration {
    pub name: DeviceName,
    pub kind: String,
    pub location: Option<message::Point>,
    pub labels: BTreeMap<String, String>,
    pub title: Option<String>,
    pub properties: BTreeMap<String, message::Value>,
    pub route: Option<v1::Route>,
    pub settings: DeviceSettings,
}

impl Registration {
    /// The device under `field` of a request. Its shard checks kind, labels, properties and the values of settings.
    pub fn from_public(device: v1::Device, field: &str) -> Result<Self, Invalid> {
        let malformed = |error: MalformedName| Invalid::new(format!("{field}.name"), error.to_string());
        let name = device.name.parse().map_err(malformed)?;
        let place = |point: &v1::Point| value::place_from_public(point, &format!("{field}.location"));
        let location = device.location.as_ref().map(place).transpose()?;
        if let Some(unknown) = device.settings.keys().find(|key| DeviceSettings::version_of_key(key).is_none()) {
            return Err(Invalid::new(format!("{field}.settings"), format!("this map has no setting `{unknown}`")));
        }
        let settings = device_settings::from_public(&device);
        let mut properties = BTreeMap::new();
        for (attribute, given) in device.properties {
            let value = match given.kind {
                Some(_) => value::from_public(Some(given), &format!("{field}.properties[{attribute}]"))?,
                None => message::Value::default(),
            };
            properties.insert(attribute, value);
        }
        let v1::Device { kind, labels, title, route, .. } = device;
        Ok(Self { name, kind, location, labels, title, properties, route, settings })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_map_of_settings_takes_neither_unknown_names_nor_those_with_a_field() {
        for key in ["colour", "expected_interval"] {
            let settings = [(key.to_owned(), v1::Value::default())].into();
            let device = v1::Device { name: DeviceName::in_full("a/meter"), settings, ..v1::Device::default() };
            let refusal = Registration::from_public(device, "device").err().unwrap();
            assert_eq!(refusal.to_string(), format!("device.settings: this map has no setting `{key}`"));
        }
    }
}
