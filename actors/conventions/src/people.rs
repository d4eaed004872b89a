//! Whether a device is about people. Roles, summaries, publishers and open data all follow [`is_about_people`].
//!
//! A school's meter and a household's meter have the same kind, so the kind only sets the default. An admin lifts it
//! for single devices with a label. `actors/docs/decisions/personal-data.md` has the reasons.

use std::collections::BTreeMap;

/// The label with which an admin declares that a device is not about people. Its value names a group, by which data
/// sets and publishers select such devices. Only an admin of the whole city can set, change or remove it.
pub const NOT_PERSONAL_LABEL: &str = "not_personal";

/// Whether a device with these `labels` is about people, given whether its kind is.
pub fn is_about_people(is_kind_about_people: bool, labels: &BTreeMap<String, String>) -> bool {
    is_kind_about_people && !labels.contains_key(NOT_PERSONAL_LABEL)
}
