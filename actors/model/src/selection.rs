//! What a receiver or an on-call rota selects: the alarms and work orders of certain city systems, kinds, districts and
//! labels, or the rest.
//!
//! Deliberately not here: which receivers get an alarm. `kvarter_records::routing` decides that.

use std::collections::BTreeMap;
use std::fmt;

use kvarter_conventions::DistrictName;
use serde::{Deserialize, Serialize};

use crate::{Kind, check_labels, system};

/// Size of a selection as JSON. It has to fit into the record of its receiver.
pub const BYTES_MAX: usize = 2_000;

/// A device must meet every criterion that is given, and meets a list by matching one of its entries. The default
/// selects everything.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Selection {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub systems: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub kinds: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub districts: Vec<String>,
    /// A device needs all of them.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    /// It selects what no other selection does, and has no criteria of its own.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub rest: bool,
}

/// Why a selection cannot be what its author meant.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct SelectionError {
    /// The name of a field of [`Selection`].
    pub field: &'static str,
    pub message: String,
}

impl SelectionError {
    pub fn no_district(district: &str) -> Self {
        let message = format!("there is no district `{district}`: correct the name, or register its devices first");
        Self { field: "districts", message }
    }

    pub fn unused_labels(labels: &BTreeMap<String, String>) -> Self {
        let pairs: Vec<String> = labels.iter().map(|(key, value)| format!("`{key}={value}`")).collect();
        let message = format!("no device has the label {}: correct it, or label a device first", pairs.join(" with "));
        Self { field: "labels", message }
    }
}

impl Selection {
    /// Whether it selects everything.
    pub fn is_empty(&self) -> bool {
        !self.rest && !self.has_criteria()
    }

    fn has_criteria(&self) -> bool {
        !(self.systems.is_empty() && self.kinds.is_empty() && self.districts.is_empty() && self.labels.is_empty())
    }

    pub fn encode(&self) -> String {
        serde_json::to_string(self).expect("it has only texts and a flag")
    }

    /// Checks the selection as far as that is possible without a cluster.
    pub fn check(&self) -> Result<(), SelectionError> {
        let fault = |field: &'static str, message: String| Err(SelectionError { field, message });
        if self.rest && self.has_criteria() {
            let message = "`rest` cannot be combined with systems, kinds, districts or labels: leave one of them out";
            return fault("rest", message.to_owned());
        }
        let systems = system::names();
        if let Some(name) = self.systems.iter().find(|name| !systems.contains(&name.as_str())) {
            return fault("systems", format!("there is no city system `{name}`; there are {}", systems.join(", ")));
        }
        if let Some(name) = self.kinds.iter().find(|name| !Kind::is_name(name)) {
            return fault("kinds", no_kind(name));
        }
        if let Some(error) = self.districts.iter().find_map(|name| DistrictName::new(name).err()) {
            return fault("districts", error.to_string());
        }
        if let Err(message) = check_labels(&self.labels) {
            return fault("labels", message);
        }
        if self.encode().len() > BYTES_MAX {
            return fault("districts", format!("the selection is above {BYTES_MAX} bytes: select by a label instead"));
        }
        Ok(())
    }

    /// Checks its kinds against the cluster's. `declared` has the field `system` of each kind, by the kind's name.
    pub fn check_kinds(&self, declared: &BTreeMap<&str, &str>) -> Result<(), SelectionError> {
        let fault = |message: String| Err(SelectionError { field: "kinds", message });
        for name in &self.kinds {
            let Some(declared) = declared.get(name.as_str()) else { return fault(no_kind(name)) };
            let own = system::of(name, declared);
            if !self.systems.is_empty() && !self.systems.iter().any(|selected| selected == own) {
                return fault(format!(
                    "the kind `{name}` belongs to the system `{own}`, which is not selected: add that system, or \
                     select by kinds alone"
                ));
            }
        }
        Ok(())
    }
}

fn no_kind(name: &str) -> String {
    format!("there is no kind `{name}`: see `kvarter kind list`")
}

/// Describes the selection for people, such as `system water or heat, district harbour`.
impl fmt::Display for Selection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.has_criteria() {
            return f.write_str(if self.rest { "the rest" } else { "everything" });
        }
        let mut parts = Vec::new();
        for (word, names) in [("system", &self.systems), ("kind", &self.kinds), ("district", &self.districts)] {
            if !names.is_empty() {
                parts.push(format!("{word} {}", names.join(" or ")));
            }
        }
        parts.extend(self.labels.iter().map(|(key, value)| format!("label {key}={value}")));
        f.write_str(&parts.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_selection_that_cannot_match_is_refused_with_its_field() {
        let kinds = BTreeMap::from([("pump", ""), ("fountain", "water"), ("luminaire", "")]);
        for (json, field) in [
            (r#"{"systems": ["watter"]}"#, Some("systems")),
            (r#"{"kinds": ["Pump"]}"#, Some("kinds")),
            (r#"{"kinds": ["pumps"]}"#, Some("kinds")),
            (r#"{"systems": ["water"], "kinds": ["luminaire"]}"#, Some("kinds")),
            (r#"{"districts": ["Old Town"]}"#, Some("districts")),
            (r#"{"labels": {"Owner": "port"}}"#, Some("labels")),
            (r#"{"rest": true, "districts": ["quay"]}"#, Some("rest")),
            (r#"{"systems": ["water"], "kinds": ["pump", "fountain"], "districts": ["quay"]}"#, None),
        ] {
            let selection: Selection = serde_json::from_str(json).unwrap();
            let checked = selection.check().and_then(|()| selection.check_kinds(&kinds));
            assert_eq!(checked.err().map(|error| error.field), field, "{json}");
        }
    }
}
