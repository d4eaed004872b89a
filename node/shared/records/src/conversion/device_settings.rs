//! The settings of a device, which the public `Device` has in three fields and a map.

use kvarter_api::v1;
use kvarter_model::DeviceSettings;

use super::value;

/// The settings of `device`, unchecked.
pub fn from_public(device: &v1::Device) -> DeviceSettings {
    let stored = |given: &v1::Value| value::borrowed(given).map(|given| given.to_message()).unwrap_or_default();
    DeviceSettings {
        expected_interval_s: device.expected_interval_s,
        expected_delay_s: device.expected_delay_s,
        silent_hours: device.silent_hours.clone(),
        others: device.settings.iter().map(|(name, given)| (name.clone(), stored(given))).collect(),
    }
}

/// A device that has only these settings.
pub fn to_public(settings: DeviceSettings) -> v1::Device {
    let DeviceSettings { expected_interval_s, expected_delay_s, silent_hours, others } = settings;
    let settings = others.into_iter().map(|(name, stored)| (name, value::to_public(stored))).collect();
    v1::Device { expected_interval_s, expected_delay_s, silent_hours, settings, ..v1::Device::default() }
}
