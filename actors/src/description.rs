//! What a registration states about a device, besides its name and kind.
//!
//! A new field stands here, in the messages of `twin.proto` that have it, and in the public `Device`.

use std::collections::BTreeMap;
use std::sync::Arc;

use kvarter_conventions::Point;

use crate::message;

/// Labels per device.
pub const LABELS_MAX: usize = 8;
pub const LABEL_KEY_BYTES_MAX: usize = 31;
pub const LABEL_VALUE_BYTES_MAX: usize = 64;
pub const TITLE_BYTES_MAX: usize = 128;
const ROUTE_ADDRESS_BYTES_MAX: usize = 1_024;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Description {
    pub location: Option<message::Point>,
    /// Shared by neighbouring twins with the same labels, since a map takes more memory than the rest of a twin.
    pub labels: Arc<BTreeMap<String, String>>,
    pub title: Option<String>,
    pub route: Option<Box<message::Route>>,
}

macro_rules! described {
    ($($Message:ident),+) => {$(
        impl message::$Message {
            pub fn description(&self) -> Description {
                Description {
                    location: self.location,
                    labels: self.labels.clone().into(),
                    title: self.title.clone(),
                    route: self.route.clone(),
                }
            }
        }

        /// All other fields have their defaults.
        impl From<Description> for message::$Message {
            fn from(Description { location, labels, title, route }: Description) -> Self {
                Self { location, labels: Arc::unwrap_or_clone(labels), title, route, ..Self::default() }
            }
        }
    )+};
}

described!(DeviceRegistration, DeviceRegistered, TwinRecord, Twin);

impl Description {
    /// Checks what a caller sent. The error names the invalid part.
    pub fn check(&self) -> Result<(), String> {
        if self.location.is_some_and(|location| !Point::from(location).is_on_earth()) {
            return Err("the location is not on Earth".to_owned());
        }
        if self.title.as_ref().is_some_and(|title| title.len() > TITLE_BYTES_MAX) {
            return Err(format!("the title is above {TITLE_BYTES_MAX} bytes"));
        }
        if let Some(route) = &self.route
            && (route.gateway.len() > LABEL_VALUE_BYTES_MAX || route.address.len() > ROUTE_ADDRESS_BYTES_MAX)
        {
            return Err(format!(
                "a route's gateway has at most {LABEL_VALUE_BYTES_MAX} bytes, and its address {ROUTE_ADDRESS_BYTES_MAX}"
            ));
        }
        check_labels(&self.labels)
    }
}

/// Checks the labels of a device. The error names the invalid one.
pub fn check_labels(labels: &BTreeMap<String, String>) -> Result<(), String> {
    if labels.len() > LABELS_MAX {
        return Err(format!("{} labels, at most {LABELS_MAX} are allowed", labels.len()));
    }
    for (key, value) in labels {
        let is_key = (1..=LABEL_KEY_BYTES_MAX).contains(&key.len())
            && key.starts_with(|first: char| first.is_ascii_lowercase())
            && key.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_');
        if !is_key {
            return Err(format!("label `{key}` must match [a-z][a-z0-9_]{{0,30}}"));
        }
        if value.len() > LABEL_VALUE_BYTES_MAX {
            return Err(format!("the value of label `{key}` is above {LABEL_VALUE_BYTES_MAX} bytes"));
        }
    }
    Ok(())
}
