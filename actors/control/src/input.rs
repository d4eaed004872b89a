//! An input of a service, as the service's kind declares it.

use std::collections::BTreeMap;

use serde::Deserialize;

/// An attribute that a service reads from all twins of a kind in its scope, or a setting that it must have.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Input {
    pub kind: String,
    pub attribute: String,
    /// A twin without a trusted value is released, and that is a problem of the service.
    #[serde(default)]
    pub required: bool,
    /// The service does not see an older value, seconds. Zero: any age, as for a property.
    #[serde(default)]
    pub age_max_s: u32,
    /// The devices that are released with that twin. `water_pump.tank`: the water pumps whose `tank` names it.
    /// `ev_charger`: all chargers, which are also released if there is no twin of the input's kind.
    #[serde(default)]
    pub releases: Vec<String>,
    /// For an attribute that the service sets: a device is released if it keeps reporting one other value for this
    /// long, seconds. Zero: not checked.
    #[serde(default)]
    pub follows_within_s: u32,
    /// With `follows_within_s`: a device still follows if it rounds the desired value down by less than this.
    #[serde(default)]
    pub rounds_down_by: f64,
    /// Attributes of the same twin that together take its place.
    #[serde(default)]
    pub alternative: Vec<String>,
    /// Whether the input is a required setting of the service itself: a limit on which safety depends, and which has no default. The
    /// twins of the kinds in `releases` depend on it, unless they have the attributes in `alternative`.
    #[serde(default)]
    pub setting: bool,
    /// For a setting: only twins that have all of these attributes depend on it.
    #[serde(default)]
    pub only_with: Vec<String>,
    /// What happens without it, as a sentence.
    pub without: String,
    /// The same in other languages than English.
    #[serde(default)]
    pub without_in: BTreeMap<String, String>,
}
