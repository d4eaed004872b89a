//! The limits of what a registration states about a device: place, title, route and labels.

use std::collections::BTreeMap;

use kvarter_conventions::Point;

use crate::message;

/// Devices of a district at most, unless the settings say otherwise.
pub const DISTRICT_DEVICES_DEFAULT: u32 = 20_000;
/// Labels per device.
pub const LABELS_MAX: usize = 8;
pub const LABEL_KEY_BYTES_MAX: usize = 31;
pub const LABEL_VALUE_BYTES_MAX: usize = 64;
pub const TITLE_BYTES_MAX: usize = 128;
const ROUTE_ADDRESS_BYTES_MAX: usize = 1_024;

/// The limits on the labels of one twin.
#[derive(Clone, Copy)]
pub struct LabelLimits {
    count_max: usize,
    key_bytes_max: usize,
}

impl LabelLimits {
    /// For labels that a caller chooses, such as those of a device.
    pub const CHOSEN: Self = Self { count_max: LABELS_MAX, key_bytes_max: LABEL_KEY_BYTES_MAX };
    /// For alarms and bulk commands. They copy the labels of their devices with the prefix `of_`, and add
    /// `about_district` and `about_kind`.
    pub const COPIED: Self = Self { count_max: LABELS_MAX + 2, key_bytes_max: LABEL_KEY_BYTES_MAX + "of_".len() };

    /// Removes the labels that exceed the limits. That gives nobody access, since a scope can only require labels.
    pub fn fit(self, labels: BTreeMap<String, String>) -> BTreeMap<String, String> {
        labels.into_iter().filter(|(key, _)| key.len() <= self.key_bytes_max).take(self.count_max).collect()
    }

    /// The error names the invalid label.
    pub fn check(self, labels: &BTreeMap<String, String>) -> Result<(), String> {
        if labels.len() > self.count_max {
            return Err(format!("{} labels, at most {} are allowed", labels.len(), self.count_max));
        }
        for (key, value) in labels {
            let is_key = (1..=self.key_bytes_max).contains(&key.len())
                && key.starts_with(|first: char| first.is_ascii_lowercase())
                && key.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_');
            if !is_key {
                return Err(format!("label `{key}` must match [a-z][a-z0-9_]{{0,{}}}", self.key_bytes_max - 1));
            }
            if value.len() > LABEL_VALUE_BYTES_MAX {
                return Err(format!("the value of label `{key}` is above {LABEL_VALUE_BYTES_MAX} bytes"));
            }
        }
        Ok(())
    }
}

/// `route` is a gateway and an address. The error names the invalid part.
pub fn check_description(
    location: Option<message::Point>,
    title: Option<&str>,
    route: Option<(&str, &str)>,
    labels: &BTreeMap<String, String>,
) -> Result<(), String> {
    if location.is_some_and(|location| !Point::from(location).is_on_earth()) {
        return Err("the location is not on Earth".to_owned());
    }
    if title.is_some_and(|title| title.len() > TITLE_BYTES_MAX) {
        return Err(format!("the title is above {TITLE_BYTES_MAX} bytes"));
    }
    if let Some((gateway, address)) = route
        && (gateway.len() > LABEL_VALUE_BYTES_MAX || address.len() > ROUTE_ADDRESS_BYTES_MAX)
    {
        return Err(format!(
            "a route's gateway has at most {LABEL_VALUE_BYTES_MAX} bytes, and its address {ROUTE_ADDRESS_BYTES_MAX}"
        ));
    }
    check_labels(labels)
}

/// Checks the labels of a device. The error names the invalid one.
pub fn check_labels(labels: &BTreeMap<String, String>) -> Result<(), String> {
    LabelLimits::CHOSEN.check(labels)
}
