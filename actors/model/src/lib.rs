//! What shards and clients both know of the city: kinds, their catalog, and the limits of twins. Pure.
//!
//! Start at [`Kind`] and [`Catalog`]. Deliberately not here: twins and their state, and the public API. The typed
//! attributes of the built-in kinds are in `kvarter_control::kinds`.

mod attribute_number;
pub mod catalog;
#[cfg(test)]
mod derivation_tests;
mod description;
mod device_settings;
pub mod erasures;
pub mod fieldbus;
pub mod formula;
pub mod interval;
pub mod kind;
pub mod labels;
pub mod metering;
pub mod migration;
pub mod ownership;
pub mod part;
mod playbook;
pub mod selection;
pub mod system;
pub mod town;
pub mod version;

pub use attribute_number::AttributeNumber;
pub use catalog::Catalog;
pub use description::{
    DISTRICT_DEVICES_DEFAULT, LABEL_KEY_BYTES_MAX, LABEL_VALUE_BYTES_MAX, LABELS_MAX, LabelLimits, TITLE_BYTES_MAX,
    check_description, check_labels,
};
pub use device_settings::{DEVICE_SETTINGS, DeviceSetting, DeviceSettings, SettingFormat, SettingStorage};
pub use kind::{
    Attribute, CheckedValue, CommandKind, DocumentError, Kind, KindError, Summary, TEXTS_BYTES_MAX, Title, ValueError,
    ValueType, YamlError,
};
pub use kvarter_control::{Class, Input, Plausibility, TEXT_BYTES_MAX, Value};
pub use playbook::parse_playbook;

/// The district of twins that belong to the whole city.
pub const CITY: &str = "city";

/// The codes that the API gives in place of a stored reason: another value is in force, or the service is off or gone.
pub const REPLACED: &str = "replaced";
pub const INACTIVE: &str = "inactive";

/// Values, and the generated types of `catalog.proto`.
#[allow(clippy::all, reason = "generated code")]
pub mod message {
    pub use kvarter_control::message::{Point, Value, value};

    include!(concat!(env!("OUT_DIR"), "/kvarter.city.v1.rs"));
}
