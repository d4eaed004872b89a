//! Supports undoing an imported device list after some of its devices were renamed or moved. The recorded changes are
//! translated to the current names, which the node that serves the API call looks up.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_control::message::value::Kind as Content;
use kvarter_control::resolve;
use kvarter_conventions::{DeviceName, district_of_short, last_part};

use super::fields::{Fields, LABEL, PROPERTY};
use crate::message::{DeviceLife, ListChange, ListPart, Value};
use crate::metering::UPSTREAM;
use crate::twins::decide::Decider;
use crate::twins::state::imports::ImportPage;
use crate::{Attribute, DeviceNumber, Kind, TwinRef, ValueRef};

impl Decider<'_> {
    /// Returns the devices whose current names must be looked up before the `changes` of the imported list in `page`
    /// can be undone: changed devices that may have moved, and devices that changed fields refer to. Returns `None` if
    /// there are none. A moved device that the import itself added is left out, because the undo does not retire it.
    pub(super) fn part_to_follow(&self, page: u32, changes: &[ListChange]) -> Option<Box<ListPart>> {
        let mut moved = Vec::new();
        let mut targets = BTreeSet::new();
        for change in changes.iter().filter(|change| change.added_digest.is_empty()) {
            let kind = self.scratch.device(DeviceNumber(change.device)).map(TwinRef::kind);
            if kind.is_none() {
                // Another device may have the name by now, so the name does not tell the kind.
                moved.push(change.clone());
            }
            let may_refer = |field: &str| match kind {
                Some(kind) => self.catalog.kind(kind).is_some_and(|kind| is_reference(kind, field)),
                None => self.catalog.kinds().any(|kind| is_reference(kind, field)),
            };
            for one in change.fields.iter().filter(|one| may_refer(&one.field)) {
                targets.extend(one.before.iter().chain(&one.after).filter_map(|value| target(value, &change.name)));
            }
        }
        if moved.is_empty() && targets.is_empty() {
            return None;
        }
        let began_us = self.scratch.imports.page(page)?.import.began_us;
        Some(Box::new(ListPart { moved, targets: targets.into_iter().collect(), began_us }))
    }

    /// Whether the device of `change`, whose twin is gone, may have moved rather than been retired.
    pub(super) fn may_have_moved(&self, change: &ListChange) -> bool {
        let is_retired = |life: &DeviceLife| life.is_retired && life.was_twin(&change.name, change.device);
        let has_moved_before = |twin: TwinRef<'_>| !twin.former_names().is_empty();
        let has_seen_move = self.scratch.departure(&change.name).is_some()
            || self.scratch.device_named(&change.name).is_some_and(has_moved_before);
        has_seen_move && !self.scratch.bearers(&change.name).lives().iter().any(is_retired)
    }

    /// Whether a device of the imported list `page` has moved, and may now be outside the list's district.
    pub(super) fn may_have_left_district(&self, page: &ImportPage) -> bool {
        let is_gone =
            |device: u32| page.devices.contains(device) && self.scratch.device(DeviceNumber(device)).is_none();
        let mut departures = self.scratch.departures().filter(|it| is_gone(it.device));
        departures.any(|it| it.new_district().is_some() || it.is_pending() || self.scratch.departure(&it.to).is_some())
    }

    /// Updates the fields of `change` that refer to other devices by name, so that they still refer to the same devices
    /// as at the time of the import, even if those were renamed since.
    pub(super) fn follow_references(&self, change: &mut ListChange, new_names: &BTreeMap<String, String>) {
        let Some((twin, kind)) = self.device_with_kind(DeviceNumber(change.device)) else { return };
        let present = Fields::of(twin, kind);
        let owner = twin.name();
        for one in change.fields.iter_mut().filter(|one| is_reference(kind, &one.field)) {
            let current = present.value(&one.field);
            for value in one.before.iter_mut().chain(&mut one.after) {
                let Some(old) = target(value, &change.name) else { continue };
                let new = new_names.get(&old).unwrap_or(&old);
                // A move may have left a reference with the old name, which counts unless another device has taken it.
                let is_outdated = |name: &str| name == old && self.scratch.find(name).is_none();
                let is_same =
                    |other: &Value| target(other, owner).is_some_and(|name| name == *new || is_outdated(&name));
                if let Some(current) = current
                    && is_same(current)
                {
                    value.clone_from(current);
                } else if target(value, owner).as_ref() != Some(new) {
                    let is_beside = district_of_short(new) == district_of_short(owner);
                    *value = ValueRef::Text(if is_beside { last_part(new) } else { new.as_str() }).to_message();
                }
            }
        }
    }
}

fn is_reference(kind: &Kind, field: &str) -> bool {
    let is_declared = |name: &str| kind.attribute_named(name).is_some_and(Attribute::is_reference);
    field.strip_prefix(PROPERTY).is_some_and(is_declared)
        || field.strip_prefix(LABEL).is_some_and(|key| is_declared(key) || key == UPSTREAM)
}

fn target(reference: &Value, owner: &str) -> Option<String> {
    match &reference.kind {
        Some(Content::Text(text)) => DeviceName::from_short(&resolve(text, owner)).ok().map(|name| name.short()),
        _ => None,
    }
}
