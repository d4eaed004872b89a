//! The fields that an imported list of devices can set on a twin, as one map, so that titles, locations, settings,
//! labels and properties are compared and reverted in the same way.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use kvarter_control::message::value::Kind as Content;
use prost::Message as _;
use ring::digest::{SHA256, digest};

use crate::message::{self, FieldChange};
use crate::{DeviceSetting, DeviceSettings, Kind, TwinRef};

const TITLE: &str = "title";
const PLACE: &str = "place";
pub(super) const LABEL: &str = "label:";
pub(super) const PROPERTY: &str = "property:";
const DIGEST_BYTES: usize = 8;

#[derive(Default)]
pub(super) struct Fields(BTreeMap<String, message::Value>);

impl Fields {
    pub(super) fn of(twin: TwinRef<'_>, kind: &Kind) -> Self {
        let description = twin.description();
        let mut fields = Self::default();
        fields.put(TITLE, description.title.map(Content::Text));
        fields.put(PLACE, description.location.map(Content::Point));
        for (setting, value) in description.settings.iter() {
            fields.put(setting.name, value.kind);
        }
        for (key, text) in twin.labels() {
            fields.put(&format!("{LABEL}{key}"), Some(Content::Text(text.clone())));
        }
        for attribute in kind.attributes.iter().filter(|attribute| attribute.property) {
            if let Some(stated) =
                twin.twin.desired_values.of(attribute.number).iter().find(|desired| desired.is_stated())
            {
                fields.put(&format!("{PROPERTY}{}", attribute.name), stated.value.to_message().kind);
            }
        }
        fields
    }

    fn put(&mut self, field: &str, kind: Option<Content>) {
        if kind.is_some() {
            self.0.insert(field.to_owned(), message::Value { kind });
        }
    }

    pub(super) fn value(&self, field: &str) -> Option<&message::Value> {
        self.0.get(field)
    }

    pub(super) fn changes_since(&self, earlier: &Self) -> Vec<FieldChange> {
        let fields: BTreeSet<&String> = self.0.keys().chain(earlier.0.keys()).collect();
        let changes = fields.into_iter().map(|field| FieldChange {
            field: field.clone(),
            before: earlier.value(field).cloned(),
            after: self.value(field).cloned(),
        });
        changes.filter(|change| change.before != change.after).collect()
    }

    pub(super) fn digest(&self) -> Bytes {
        let all = message::ListChange { fields: self.changes_since(&Self::default()), ..Default::default() };
        Bytes::copy_from_slice(&digest(&SHA256, &all.encode_to_vec()).as_ref()[..DIGEST_BYTES])
    }
}

/// Whether `field` is the title or a label.
pub(in crate::twins::decide) fn is_text_field(field: &str) -> bool {
    field == TITLE || field.starts_with(LABEL)
}

/// Builds the registration that undoes `changes` on `twin`, and leaves its other fields as they are.
pub(super) fn restoring(twin: TwinRef<'_>, changes: &[&FieldChange]) -> message::DeviceRegistration {
    let mut device = message::DeviceRegistration {
        name: twin.name().to_owned(),
        kind: twin.kind().to_owned(),
        location: twin.description().location,
        labels: twin.labels().clone(),
        ..Default::default()
    };
    let mut settings = DeviceSettings::default();
    for change in changes {
        let before = change.before.clone().unwrap_or_default();
        match DeviceSetting::named(&change.field) {
            Some(setting) => settings.set(setting, Some(before)),
            None => restore(&mut device, &change.field, before),
        }
    }
    device.with_device_settings(settings)
}

fn restore(device: &mut message::DeviceRegistration, field: &str, value: message::Value) {
    if let Some(name) = field.strip_prefix(PROPERTY) {
        device.properties.insert(name.to_owned(), value);
    } else if let Some(key) = field.strip_prefix(LABEL) {
        match value.kind {
            Some(Content::Text(text)) => device.labels.insert(key.to_owned(), text),
            _ => device.labels.remove(key),
        };
    } else {
        match (field, value.kind) {
            (TITLE, Some(Content::Text(title))) => device.title = Some(title),
            (TITLE, _) => device.title = Some(String::new()),
            (PLACE, Some(Content::Point(place))) => device.location = Some(place),
            (PLACE, _) => device.location = None,
            _ => {}
        }
    }
}
