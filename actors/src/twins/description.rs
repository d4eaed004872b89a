//! What a registration states about a device, besides its name and kind.
//!
//! A new setting is a row of [`kvarter_model::DEVICE_SETTINGS`]. Any other field must be added here, to the messages of
//! `twin.proto` that carry a description, and to the public `Device`.

use std::collections::BTreeMap;
use std::sync::Arc;

use kvarter_model::{DeviceSettings, LabelLimits, check_description};

use crate::message;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Description {
    pub location: Option<message::Point>,
    /// Shared by neighbouring twins with the same labels, since a map takes more memory than the rest of a twin.
    pub labels: Arc<BTreeMap<String, String>>,
    pub title: Option<String>,
    pub route: Option<Box<message::Route>>,
    pub settings: DeviceSettings,
    /// The sensor that is installed in the device. Only a sensor exchange changes it.
    pub sensor: Option<Box<message::Sensor>>,
    /// Whether the device is out of service (for example under repair), or is excluded from control by services.
    /// Separate requests change this; a registration never does.
    pub availability: Option<Box<message::Availability>>,
    /// The connector that serves the device. A registration never changes that.
    pub binding: Option<Box<message::ConnectorBinding>>,
    /// The connectors that may bind the device by themselves, or `None` if all may. The shard derives it from the rights
    /// of those who have described the device.
    pub claimants: Option<Box<message::Claimants>>,
}

macro_rules! with_settings {
    ($($Message:ident),+) => {$(
        impl message::$Message {
            pub fn device_settings(&self) -> DeviceSettings {
                DeviceSettings {
                    expected_interval_s: self.expected_interval_s,
                    expected_delay_s: self.expected_delay_s,
                    silent_hours: self.silent_hours.clone(),
                    others: self.settings.clone(),
                }
            }

            pub fn with_device_settings(self, settings: DeviceSettings) -> Self {
                let DeviceSettings { expected_interval_s, expected_delay_s, silent_hours, others } = settings;
                Self { expected_interval_s, expected_delay_s, silent_hours, settings: others, ..self }
            }
        }
    )+};
}

with_settings!(DeviceRegistration, DeviceRegistered, TwinRecord, Twin);

macro_rules! described {
    ($($Message:ident),+) => {$(
        impl message::$Message {
            pub fn description(&self) -> Description {
                Description {
                    location: self.location,
                    labels: self.labels.clone().into(),
                    title: self.title.clone(),
                    route: self.route.clone(),
                    settings: self.device_settings(),
                    sensor: self.sensor.clone(),
                    availability: self.availability.clone(),
                    binding: self.binding.clone(),
                    claimants: self.claimants.clone(),
                }
            }
        }

        /// Creates a message with this description. All its other fields have their defaults.
        impl From<Description> for message::$Message {
            fn from(description: Description) -> Self {
                Self {
                    location: description.location,
                    labels: Arc::unwrap_or_clone(description.labels),
                    title: description.title,
                    route: description.route,
                    sensor: description.sensor,
                    availability: description.availability,
                    binding: description.binding,
                    claimants: description.claimants,
                    ..Self::default()
                }
                .with_device_settings(description.settings)
            }
        }
    )+};
}

described!(DeviceRegistered, TwinRecord, Twin);

impl message::DeviceRegistration {
    pub fn description(&self) -> Description {
        Description {
            location: self.location,
            labels: self.labels.clone().into(),
            title: self.title.clone(),
            route: self.route.clone(),
            settings: self.device_settings(),
            sensor: None,
            availability: None,
            binding: None,
            claimants: None,
        }
    }
}

impl Description {
    /// Checks what a caller sent. The error names the invalid part.
    pub fn check(&self, label_limits: LabelLimits) -> Result<(), String> {
        let route = self.route.as_ref().map(|route| (route.gateway.as_str(), route.address.as_str()));
        check_description(self.location, self.title.as_deref(), route, &BTreeMap::new())?;
        label_limits.check(&self.labels)
    }
}
