//! The values of one device's settings. Only this file translates between the table and the three released fields.

use std::collections::BTreeMap;

use super::{DEVICE_SETTINGS, DeviceSetting, EXPECTED_DELAY, EXPECTED_INTERVAL, SILENT_HOURS, SettingStorage};
use crate::message::{Value, value::Kind as Content};

/// The settings that a device has, or those that a registration changes. In a registration, an empty value removes its
/// setting; the fields have zero or an empty text for that.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DeviceSettings {
    pub expected_interval_s: Option<u32>,
    pub expected_delay_s: Option<u32>,
    pub silent_hours: Option<String>,
    /// The settings without a field, by name.
    pub others: BTreeMap<String, Value>,
}

impl DeviceSettings {
    pub fn value(&self, setting: &DeviceSetting) -> Option<Value> {
        let of_seconds = |seconds: u32| Value { kind: (seconds > 0).then_some(Content::Integer(seconds.into())) };
        let of_text = |text: String| Value { kind: (!text.is_empty()).then_some(Content::Text(text)) };
        match setting.name {
            EXPECTED_INTERVAL => self.expected_interval_s.map(of_seconds),
            EXPECTED_DELAY => self.expected_delay_s.map(of_seconds),
            SILENT_HOURS => self.silent_hours.clone().map(of_text),
            name => self.others.get(name).cloned(),
        }
    }

    /// Replaces what [`Self::value`] returns. The value must have the setting's format, or be empty.
    pub fn set(&mut self, setting: &DeviceSetting, value: Option<Value>) {
        let seconds = |value: Value| match value.kind {
            Some(Content::Integer(seconds)) => u32::try_from(seconds).unwrap_or(u32::MAX),
            _ => 0,
        };
        let text = |value: Value| if let Some(Content::Text(text)) = value.kind { text } else { String::new() };
        match (setting.name, value) {
            (EXPECTED_INTERVAL, value) => self.expected_interval_s = value.map(seconds),
            (EXPECTED_DELAY, value) => self.expected_delay_s = value.map(seconds),
            (SILENT_HOURS, value) => self.silent_hours = value.map(text),
            (name, Some(value)) => _ = self.others.insert(name.to_owned(), value),
            (name, None) => _ = self.others.remove(name),
        }
    }

    /// The settings that have a value, in the order of the table.
    pub fn iter(&self) -> impl Iterator<Item = (&'static DeviceSetting, Value)> {
        DEVICE_SETTINGS.iter().filter_map(|setting| Some((setting, self.value(setting)?)))
    }

    /// The first cluster version with the setting that has this key in the map, or `None` if there is no such setting.
    pub fn version_of_key(key: &str) -> Option<u32> {
        match DeviceSetting::named(key)?.storage {
            SettingStorage::Map { since } => Some(since),
            SettingStorage::Field(_) => None,
        }
    }
}
