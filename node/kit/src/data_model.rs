//! How kinds relate to the Smart Data Models, for NGSI-LD in both directions.

use kvarter_api::v1::Kind;

/// The model that the kind's `source` names, such as `WasteManagement/WasteContainer`.
pub fn model_of(kind: &Kind) -> Option<&str> {
    kind.source.strip_prefix("Smart Data Models ")?.split(' ').next()
}

/// The last part of an IRI.
pub fn term(name: &str) -> &str {
    name.rsplit(['/', '#', ':']).next().unwrap_or(name)
}
