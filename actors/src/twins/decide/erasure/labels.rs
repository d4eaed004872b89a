//! Finds the labels that an erasure removes: those of retired devices, those that devices had when they left a name, and
//! the hashes of replaced ones.
//!
//! A shard keeps those labels for ever, and no other request can change them. Removing one gives nobody access to the
//! device's history, since a role's scope can only require labels. The labels of registered devices are in
//! `descriptions`.

use std::collections::BTreeMap;

use super::{Finding, Removal, contains_words, words};
use crate::message::{EarlierLabels, EraseValues, ErasedValue, LabelErased, PastErasure};
use crate::twins::identity::{label_words, word_digest};
use crate::{DeviceNumber, ShardState, TwinRef};

/// Stands for the key of a replaced label, which its hash does not reveal. No label has such a key.
const REPLACED: &str = "(replaced)";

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
    found.extend(among_replaced(state, request));
    found
}

/// The digests of `word` as it is, in lower case, in upper case, and with a capital. They differ for letters such as Ø.
fn spellings(word: &str) -> [u32; 4] {
    let (first, rest) = word.split_at(word.ceil_char_boundary(1));
    let capitalised = first.to_uppercase() + &rest.to_lowercase();
    [word, &word.to_lowercase(), &word.to_uppercase(), &capitalised].map(word_digest)
}

/// A device loses the hashes of all its earlier labels if one of them has the words of the text in a row.
fn among_replaced(state: &ShardState, request: &EraseValues) -> Vec<Finding> {
    let wanted = Vec::from_iter(label_words(&request.text).map(spellings));
    let is_text = |digests: &[u32]| wanted.iter().zip(digests).all(|(word, digest)| word.contains(digest));
    let has_words = |labels: &EarlierLabels| !wanted.is_empty() && labels.digests.windows(wanted.len()).any(is_text);
    let is_found = |name: &str, history: &[EarlierLabels]| {
        let repeats = |past: &&PastErasure| past.record == name && past.attributes.contains(&attribute(REPLACED));
        let erased_us = request.past.iter().filter(repeats).map(|past| past.time_us).max();
        history.iter().any(|it| has_words(it) || Some(it.time_us) <= erased_us)
    };
    let found =
        |name: &str, id| finding(LabelErased { name: name.to_owned(), id, key: REPLACED.to_owned() }, &request.text);
    let retired = state.retired_lives().filter(|life| is_found(life.last_name(), &life.label_history));
    let twins =
        state.devices(DeviceNumber(0)).filter(|twin| is_found(twin.name(), twin.twin.identity.earlier_labels()));
    let in_twin = |twin: TwinRef<'_>| {
        let removal = Removal::Description { device: twin.number(), has_title: false, keys: Vec::new() };
        Finding { removal, ..found(twin.name(), 0) }
    };
    retired.map(|life| found(life.last_name(), life.id)).chain(twins.map(in_twin)).collect()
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
