//! Finds a person's name in the titles and labels of registered twins, and in the copies that lists keep for an undo.
//!
//! Labels that a program reads are only reported, since a device could lose its address or its schedule with them.

use kvarter_control::message::value::Kind as Content;
use kvarter_conventions::district_of_short;
use kvarter_model::labels::is_technical;
use kvarter_schedule::Document;

use super::{Finding, Removal, contains_words, labels, named, words};
use crate::message::{self, EraseValues, ErasedValue, PastErasure, RebasedField};
use crate::twins::decide::lists::is_text_field;
use crate::{Catalog, Class, DesiredValue, DeviceNumber, ShardState, TwinRef, scheduler};

/// What answers and past erasures call the title of a twin. No attribute has such a name.
const TITLE: &str = "twin:title";
/// The labels by which programs find or protect their records.
const RECORD_LABELS: [&str; 7] = ["about_district", "about_kind", "alias", "author", "district", "key_digest", "part"];

/// The texts that contain the words of `request`, or that one of its past erasures has removed.
#[derive(Default)]
pub(super) struct Matches {
    pub(super) removable: Vec<Finding>,
    pub(super) needed: Vec<ErasedValue>,
}

pub(super) fn find(state: &ShardState, catalog: &Catalog, request: &EraseValues) -> Matches {
    let wanted = words(&request.text);
    let mut matches = Matches::default();
    for twin in state.devices(DeviceNumber(0)) {
        let erased = erased_attributes(&request.past, twin.name(), twin.registered_us());
        let title = twin.title().filter(|title| contains_words(title, &wanted) || erased.contains(&TITLE));
        let mut values = Vec::from_iter(title.map(|title| named(twin, TITLE, title)));
        let mut keys = Vec::new();
        for (key, text) in twin.labels() {
            let is_repeated = !erased.is_empty()
                && erased.contains(&labels::attribute(key).as_str())
                && !is_of_earlier_bearer(state, twin, key);
            if !is_repeated && !contains_words(text, &wanted) {
                continue;
            }
            let value = named(twin, &labels::attribute(key), text);
            if is_needed(twin, key) || is_scheduled_by(state, catalog, twin, key) {
                matches.needed.push(value);
            } else {
                values.push(value);
                keys.push(key.clone());
            }
        }
        // A restore may bring back a former name, and must repeat the erasure under that name.
        let is_unused = |name: &str| state.device_named(name).is_none_or(|bearer| bearer.number() == twin.number());
        let former_names = twin.former_names().iter().filter(|former| is_unused(&former.name));
        let renamed = former_names
            .flat_map(|former| values.iter().map(|it| ErasedValue { name: former.name.clone(), ..it.clone() }));
        let renamed: Vec<ErasedValue> = renamed.collect();
        values.extend(renamed);
        // The first removal takes all of them, so that its fact does not repeat the name.
        let removal = || Removal::Description { device: twin.number(), has_title: title.is_some(), keys: keys.clone() };
        matches.removable.extend(values.into_iter().map(|value| Finding { value, removal: removal() }));
    }
    matches.removable.extend(in_lists(state, &wanted, &request.past));
    matches
}

/// What `past` erasures have removed from `record`, if it was stored before them.
fn erased_attributes<'p>(past: &'p [PastErasure], record: &str, stored_us: i64) -> Vec<&'p str> {
    let later = past.iter().filter(|past| past.record == record && stored_us <= past.time_us);
    later.flat_map(|past| &past.attributes).map(String::as_str).collect()
}

/// Whether a past erasure of the label `key` concerned a device that had the name of `twin` before, with another value.
fn is_of_earlier_bearer(state: &ShardState, twin: TwinRef<'_>, key: &str) -> bool {
    let Some(record) = state.name_record(twin.name()) else { return false };
    let retired = record.retired.iter().map(|life| &life.labels);
    let earlier = retired.chain(record.departure.iter().map(|departure| &departure.labels));
    earlier.filter_map(|labels| labels.get(key)).any(|text| Some(text) != twin.labels().get(key))
}

/// Whether the erasure of a label could take the twin out of a schedule, as with a street that is named after a person.
fn is_scheduled_by(state: &ShardState, catalog: &Catalog, twin: TwinRef<'_>, key: &str) -> bool {
    let district = district_of_short(twin.name());
    let selects =
        |document: &Document| document.labels.contains_key(key) && document.selects(district, &twin.identity());
    // The city's schedules may be in another shard, and show only in the values that they hold.
    twin.desired_values().iter().any(DesiredValue::is_of_schedule)
        || scheduler::documents_of(state, catalog, district).iter().any(selects)
}

fn is_needed(twin: TwinRef<'_>, key: &str) -> bool {
    let is_address = twin.binding().is_some_and(|binding| binding.address_label == key);
    is_technical(key) || is_address || (twin.twin.identity.class != Class::Device && RECORD_LABELS.contains(&key))
}

/// An undo treats an erased text like one that was never set, so it neither brings the name back nor fails.
fn in_lists(state: &ShardState, wanted: &[String], past: &[PastErasure]) -> Vec<Finding> {
    let mut found = Vec::new();
    for (page, list) in state.imports.iter() {
        for (index, change) in (0..).zip(list.oldest_changes()) {
            let erased = erased_attributes(past, &change.name, list.import.began_us);
            for mut field in change.fields.into_iter().filter(|it| is_text_field(&it.field)) {
                let mut values = Vec::new();
                for (side, stored) in [("before", &mut field.before), ("after", &mut field.after)] {
                    let Some(message::Value { kind: Some(Content::Text(text)) }) = stored.as_ref() else { continue };
                    let attribute = format!("import:{}:{side}:{}", list.import.id, field.field);
                    if contains_words(text, wanted) || erased.contains(&attribute.as_str()) {
                        let name = change.name.clone();
                        let text = text.clone();
                        values.push(ErasedValue { name, attribute, is_followed: true, text, ..ErasedValue::default() });
                        *stored = None;
                    }
                }
                let removal = || Removal::ListField(RebasedField { page, index, change: Some(field.clone()) });
                found.extend(values.into_iter().map(|value| Finding { value, removal: removal() }));
            }
        }
    }
    found
}
