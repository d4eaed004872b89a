//! Finds the labels that an erasure removes: those of retired devices, and those that devices had when they left a name.
//!
//! A shard keeps those labels for ever, and no other request can change them. Removing one gives nobody access to the
//! device's history, since a role's scope can only require labels. The labels of registered devices are in
//! `descriptions`.

use std::collections::BTreeMap;

use super::{Finding, Removal, contains_words, words};
use crate::ShardState;
use crate::message::{EraseValues, ErasedValue, LabelErased, PastErasure};

/// Returns the labels that contain the text of `request`, or that one of its past erasures has removed.
pub(super) fn find(state: &ShardState, request: &EraseValues) -> Vec<Finding> {
    let wanted = words(&request.text);
    let mut found = Vec::new();
    let mut search = |name: &str, id: u64, labels: &BTreeMap<String, String>, stored_us: i64| {
        let is_later = |past: &&PastErasure| past.record == name && stored_us <= past.time_us;
        let erased: Vec<_> = request.past.iter().filter(is_later).flat_map(|past| &past.attributes).collect();
        for (key, value) in labels {
            if contains_words(value, &wanted) || erased.contains(&&attribute(key)) {
                found.push(finding(LabelErased { name: name.to_owned(), id, key: key.clone() }, value));
            }
        }
    };
    for life in state.retired_lives() {
        search(life.last_name(), life.id, &life.labels, life.retired_us().unwrap_or(0));
    }
    for departure in state.departures().filter(|departure| !departure.is_pending()) {
        search(&departure.from, 0, &departure.labels, departure.time_us);
    }
    found
}

pub(super) fn finding(label: LabelErased, text: &str) -> Finding {
    let value = ErasedValue {
        name: label.name.clone(),
        attribute: attribute(&label.key),
        is_followed: true,
        text: text.to_owned(),
        ..ErasedValue::default()
    };
    Finding { value, removal: Removal::Label(label) }
}

/// What answers and past erasures call the label `key`. No attribute has such a name.
pub(super) fn attribute(key: &str) -> String {
    format!("label:{key}")
}
