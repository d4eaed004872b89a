//! How kinds relate to the Smart Data Models, for NGSI-LD in both directions.

use kvarter_api::v1::{Attribute, Kind};

/// The model that the kind's `source` names, such as `WasteManagement/WasteContainer`.
pub fn model_of(kind: &Kind) -> Option<&str> {
    kind.source.strip_prefix("Smart Data Models ")?.split(' ').next()
}

/// Whether the kind has a percentage where its model has a number from 0 to 1. Towns' kinds may have this marker too,
/// so its words are part of the released format of kinds.
pub fn is_fraction_in_model(attribute: &Attribute) -> bool {
    attribute.unit == "P1" && attribute.description.contains("a fraction in the source model")
}

/// The last part of an IRI.
pub fn term(name: &str) -> &str {
    name.rsplit(['/', '#', ':']).next().unwrap_or(name)
}
