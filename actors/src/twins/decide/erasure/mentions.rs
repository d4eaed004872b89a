//! Finds a person's name within all the texts of a shard's twins, whatever their kind.
//!
//! Every match is reported. On request, an erasure also removes the matches that are free texts, such as notes. It never
//! removes a text that a program reads back, such as a rota's plan, nor a name: those have commands of their own, which
//! check the change. Titles and labels are in `descriptions`.

use kvarter_control::AttributeKey;
use kvarter_control::kinds::{alarm, charging_token, idea, incident_entry, job, report, work_order};
use kvarter_conventions::last_part;

use super::{Search, Stored, contains_words, named};
use crate::message::ErasedValue;
use crate::twins::decide::receivers::is_of_notifier;
use crate::{Attribute, Catalog, Class, DeviceNumber, Kind, TwinRef, ValueType};

/// The free texts of built-in kinds, apart from those that citizens write.
const FREE_TEXTS: [AttributeKey; 10] = [
    alarm::DESCRIPTION.key,
    alarm::NOTE.key,
    charging_token::ISSUED_TO.key,
    idea::ANSWER.key,
    incident_entry::DETAIL.key,
    incident_entry::PERSON.key,
    job::DESCRIPTION.key,
    report::ANSWER.key,
    report::FORWARDED_TO.key,
    work_order::ASSIGNED_TO.key,
];

/// What answers call the name of a twin. No attribute has such a name.
const NAME: &str = "twin:name";

impl<'a> Search<'a> {
    pub(super) fn find_mentions(&mut self, wanted: &[String], with_mentions: bool) {
        let state = self.state;
        let catalog = self.catalog;
        let has_words = |value: &Stored<'a>| {
            value.kind.attribute(value.desired.attribute).is_some_and(is_text) && contains_words(value.text(), wanted)
        };
        for twin in state.devices(DeviceNumber(0)) {
            for mention in self.values_where(twin, has_words) {
                if with_mentions && is_free_text(&mention) {
                    self.clues.push(mention);
                } else {
                    self.doubtful.push(mention);
                }
            }
            if contains_words(&last_part(twin.name()).replace('-', " "), wanted) {
                self.others.push(named(twin, NAME, twin.name()));
            }
            if let Some(kind) = catalog.kind(twin.kind()) {
                self.others.extend(in_readings(twin, kind, wanted));
            }
        }
    }
}

fn is_text(attribute: &Attribute) -> bool {
    matches!(attribute.value_type, ValueType::Text | ValueType::List) && !attribute.is_reference()
}

/// Whether the value can be removed without changing what a program does. That is taken to hold for the plain texts that
/// a town has added to records.
fn is_free_text(value: &Stored<'_>) -> bool {
    if FREE_TEXTS.into_iter().any(|key| value.is(key)) {
        return !is_of_notifier(value.twin, value.kind, value.desired);
    }
    let Some(attribute) = value.kind.attribute(value.desired.attribute) else { return false };
    let built_in = Catalog::built_in();
    let is_built_in = built_in.kind(&value.kind.name).is_some_and(|it| it.attribute_named(&attribute.name).is_some());
    value.kind.class == Class::Record && attribute.value_type == ValueType::Text && !attribute.property && !is_built_in
}

/// The matches in the texts that were last reported for the twin.
fn in_readings(twin: TwinRef<'_>, kind: &Kind, wanted: &[String]) -> Vec<ErasedValue> {
    let mut found = Vec::new();
    for reported in twin.reported() {
        if let Some(text) = reported.value.text()
            && let Some(attribute) = kind.attribute(reported.attribute)
            && is_text(attribute)
            && contains_words(text, wanted)
        {
            found.push(ErasedValue { is_in_history: true, ..named(twin, &attribute.name, text) });
        }
    }
    found
}
