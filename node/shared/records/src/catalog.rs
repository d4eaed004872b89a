//! A cluster's kinds as the API returns them, and what follows from them for attributes.

use std::collections::BTreeMap;

use kvarter_api::v1::{Attribute, Kind, KindClass, Value};
use kvarter_control::{AttributeKey, Role};
use kvarter_model::Catalog;

use crate::conversion::kind_to_public;

/// The kinds of a cluster, by name.
#[derive(Default)]
pub struct Kinds(BTreeMap<String, Kind>);

impl Kinds {
    pub fn new(kinds: impl IntoIterator<Item = Kind>) -> Self {
        Self(kinds.into_iter().map(|kind| (kind.name.clone(), kind)).collect())
    }

    pub fn iter(&self) -> impl Iterator<Item = &Kind> {
        self.0.values()
    }

    pub fn named(&self, kind: &str) -> Option<&Kind> {
        self.0.get(kind)
    }

    pub fn attribute(&self, kind: &str, name: &str) -> Option<&Attribute> {
        self.named(kind)?.attributes.iter().find(|attribute| attribute.name == name)
    }

    /// A built-in attribute as the cluster has it, with its titles and columns.
    pub fn stored(&self, key: AttributeKey) -> Option<&Attribute> {
        self.attribute(key.kind, key.name)
    }
}

/// The kinds that are built into the program, in English, for a client that has no cluster.
pub fn built_in() -> Vec<Kind> {
    Catalog::built_in().kinds().map(|kind| kind_to_public(kind)).collect()
}

pub fn role(attribute: &Attribute) -> Role {
    Role::of(attribute.property, !attribute.refers_to.is_empty(), attribute.derived)
}

/// The value that the attribute gets when its last hold ends. `None`: it returns to the device's local control.
pub fn safe_state<'k>(kind: &'k Kind, attribute: &str) -> Option<&'k Value> {
    if kind.safe_after_s == 0 { None } else { kind.safe_state.get(attribute) }
}

/// The attributes through which devices of the kind are steered.
pub fn steered(kind: &Kind) -> impl Iterator<Item = &Attribute> {
    kind.attributes.iter().filter(|it| kind.class() == KindClass::Device && it.writable && !it.property)
}
