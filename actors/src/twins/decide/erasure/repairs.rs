//! Finds the notes of repairs that name a person. Such a note is part of a device's description, and not an attribute.

use super::{Finding, Removal, contains_words, named, words};
use crate::message::{EraseValues, PastErasure};
use crate::{DeviceNumber, ShardState};

/// What answers and past erasures call the note of a repair. No attribute has such a name.
const ATTRIBUTE: &str = "repair:note";
/// What replaces an erased note, since a repair must have one.
pub(super) const ERASED_NOTE: &str = "…";

/// Returns the notes that contain the text of `request`, or that one of its past erasures has removed.
pub(super) fn find(state: &ShardState, request: &EraseValues) -> Vec<Finding> {
    let wanted = words(&request.text);
    let mut found = Vec::new();
    for twin in state.devices(DeviceNumber(0)) {
        let Some(repair) = twin.out_of_service() else { continue };
        let has_erased_it = |past: &PastErasure| {
            past.record == twin.name()
                && repair.noted_us <= past.time_us
                && past.attributes.iter().any(|attribute| attribute == ATTRIBUTE)
        };
        if contains_words(&repair.note, &wanted) || request.past.iter().any(has_erased_it) {
            let value = named(twin, ATTRIBUTE, &repair.note);
            found.push(Finding { value, removal: Removal::RepairNote(twin.number()) });
        }
    }
    found
}
