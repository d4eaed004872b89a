//! Finds the copies of the label `not_personal` of devices that an admin has declared personal again.
//!
//! The declaration is an erasure, so that it reaches retired devices and outlasts a restore.

use std::collections::BTreeSet;

use kvarter_access::{ORDER_KIND, copied_label, is_about_devices};
use kvarter_conventions::{DeviceId, NOT_PERSONAL_LABEL};

use super::{Finding, Removal, labels, named};
use crate::message::{LabelErased, PastErasure};
use crate::{Catalog, DeviceNumber, ShardState, TwinRef};

pub(super) fn find(state: &ShardState, catalog: &Catalog, past: &[PastErasure]) -> Vec<Finding> {
    let devices = past.iter().filter_map(|past| past.personal_device.as_ref());
    let ids: BTreeSet<u64> = devices.clone().map(|device| device.id).collect();
    if ids.is_empty() {
        return Vec::new();
    }
    let names: BTreeSet<&str> = devices.clone().flat_map(|device| &device.names).map(String::as_str).collect();
    let groups: BTreeSet<&String> = devices.map(|device| &device.group).collect();
    let copy = copied_label(NOT_PERSONAL_LABEL);
    let mut found = Vec::new();
    for twin in state.devices(DeviceNumber(0)) {
        if twin.labels().contains_key(NOT_PERSONAL_LABEL) && ids.contains(&DeviceId::to_message(twin.id())) {
            found.push(removal(twin, NOT_PERSONAL_LABEL));
        } else if let Some(group) = twin.labels().get(&copy) {
            // The record of an order does not list its devices as text, so all orders to the group lose the label.
            if (twin.kind() == ORDER_KIND && groups.contains(group)) || names_one_of(twin, catalog, &names) {
                found.push(removal(twin, &copy));
            }
        }
    }
    let erased = |name: &str, id: u64| {
        labels::finding(LabelErased { name: name.to_owned(), id, key: NOT_PERSONAL_LABEL.to_owned() }, "")
    };
    let retired = state.retired_lives().filter(|it| ids.contains(&it.id) && it.labels.contains_key(NOT_PERSONAL_LABEL));
    found.extend(retired.map(|life| erased(life.last_name(), life.id)));
    let moved = state.departures().filter(|it| names.contains(&*it.from) && it.labels.contains_key(NOT_PERSONAL_LABEL));
    found.extend(moved.map(|departure| erased(&departure.from, 0)));
    found
}

/// Whether `record` is a work order or an alarm that names one of the devices.
fn names_one_of(record: TwinRef<'_>, catalog: &Catalog, names: &BTreeSet<&str>) -> bool {
    let Some(kind) = catalog.kind(record.kind()) else { return false };
    if is_about_devices(&kind.name) {
        // The members of an alarm are a list in JSON, in which each name stands in quotes.
        let texts = record.desired_values().iter().filter_map(|desired| desired.value.text());
        return texts.flat_map(|text| text.split('"')).any(|part| names.contains(part));
    }
    record.target(kind, "device").is_some_and(|device| names.contains(device.as_str()))
}

fn removal(twin: TwinRef<'_>, key: &str) -> Finding {
    Finding {
        value: named(twin, &labels::attribute(key), ""),
        removal: Removal::Description { device: twin.number(), has_title: false, keys: vec![key.to_owned()] },
    }
}
