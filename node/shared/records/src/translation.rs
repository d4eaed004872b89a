//! Adds a node's languages to kinds, which are stored in English, and removes them from a kind that is put.
//!
//! A translation is found by the kind's name and the English text. So a text that an operator has changed has none, and
//! a translation that is stored in the kind wins.

mod slots;
pub mod test_harness;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use kvarter_api::v1::{self, DesiredValue, Priority};
use kvarter_control::Kind as _;
use kvarter_control::kinds::{ReportCategory, report_category};
use kvarter_languages::po::Entry;
use kvarter_languages::{DANISH, Language, Languages, text};
use kvarter_model::{Catalog, Kind, Title};

pub use self::slots::context;
use self::slots::{Slot, slots};
use crate::conversion::kind_to_public;

pub const ENGLISH: &str = "en";
/// The key of the stored English in a title whose English a town has reworded. Clients recognise stored texts by it.
pub const STORED: &str = "en-x-stored";

/// The attributes that end in `Da` hold the local language. Their kind, their title, and the text that replaces it
/// where that language is not Danish.
const LOCAL_TITLES: [(&str, &str, &str); 7] = [
    ("data_set", "Danish title", "title-local-title"),
    ("data_set", "Danish description", "title-local-description"),
    ("incident", "Cause in Danish", "title-local-cause"),
    ("report_category", "Danish title", "title-local-title"),
    ("warning", "Event in Danish", "title-local-event"),
    ("warning", "Headline in Danish", "title-local-headline"),
    ("warning", "Instruction in Danish", "title-local-instruction"),
];

/// The kind as the API shows it.
pub fn shown(kind: &Kind, languages: Languages) -> v1::Kind {
    kind_to_public(&translated(kind, languages))
}

pub fn translated(kind: &Kind, languages: Languages) -> Kind {
    let mut kind = kind.clone();
    for Slot { entry, texts } in slots(&mut kind) {
        add(texts, &entry.context, &entry.english, languages);
    }
    kind
}

/// One title or template of a kind. Its `context` is the kind's name, or else that of its attribute.
pub fn translated_title(title: &Title, context: &str, languages: Languages) -> Title {
    let mut texts = title.clone();
    if let Some(english) = title.get(ENGLISH) {
        add(&mut texts, context, english, languages);
    }
    texts
}

/// The English of a text as the cluster stores it, also if a town has reworded that.
pub(crate) fn stored_english(texts: &Title) -> Option<&str> {
    texts.get(STORED).or(texts.get(ENGLISH)).map(String::as_str)
}

fn translation_of(language: Language, context: &str, english: &str) -> Option<String> {
    match LOCAL_TITLES.into_iter().find(|&(kind, title, _)| kind == context && title == english) {
        Some((_, _, id)) if language.all().local_tag() != DANISH => {
            Some(text!(language, id, language = language.all().local().name()))
        }
        _ => language.kind_text(context, english).map(str::to_owned),
    }
}

fn add(texts: &mut Title, context: &str, english: &str, languages: Languages) {
    for language in languages.iter() {
        let Some(translation) = translation_of(language, context, english) else { continue };
        if language.code() == ENGLISH && texts.get(ENGLISH).is_some_and(|own| own == english) {
            texts.insert(STORED.to_owned(), english.to_owned());
            texts.remove(ENGLISH);
        }
        texts.entry(language.code().to_owned()).or_insert(translation);
    }
}

/// Reverses [`translated`]. A language stays where the `stored` kind has it, since leaving it out would keep the old text.
pub fn untranslated(mut kind: Kind, stored: Option<&Kind>, languages: Languages) -> Kind {
    let mut stored = stored.cloned();
    let stored_slots = stored.as_mut().map(slots).unwrap_or_default();
    for Slot { mut entry, texts } in slots(&mut kind) {
        if let Some(english) = texts.remove(STORED)
            && translation_of(languages.english(), &entry.context, &english).as_ref() == Some(&entry.english)
        {
            texts.insert(ENGLISH.to_owned(), english.clone());
            entry.english = english;
        }
        let before = stored_slots.iter().find(|slot| slot.entry.comment == entry.comment);
        for language in languages.iter() {
            let code = language.code();
            let Some(translation) = translation_of(language, &entry.context, &entry.english) else { continue };
            let is_source = code == ENGLISH && translation == entry.english;
            let is_stored = before.is_some_and(|slot| slot.texts.contains_key(code));
            if !is_source && !is_stored && texts.get(code) == Some(&translation) {
                texts.remove(code);
            }
        }
    }
    kind
}

/// Each text of the built-in kinds once, without a translation.
pub fn built_in_entries() -> Vec<Entry> {
    let mut entries = Vec::new();
    for kind in Catalog::built_in().kinds() {
        entries.extend(slots(&mut Kind::clone(kind)).into_iter().map(|slot| slot.entry));
    }
    let mut seen = BTreeSet::new();
    entries.retain(|entry| seen.insert((entry.context.clone(), entry.english.clone())));
    entries
}

/// A text that a record or a playbook has in English and the local language, for any reader. Other languages have a
/// translation if the English is in `texts` of the kind `K`: that of a built-in category, or of an example playbook.
pub fn of_pair<'a, K: kvarter_control::Kind>(language: Language, english: &'a str, local: &'a str) -> &'a str {
    if english.is_empty() || !local.is_empty() && language.is_local() {
        return local;
    }
    language.chain().find_map(|language| language.kind_text(K::NAME, english)).unwrap_or(english)
}

/// Gives the record of a built-in category its `titleDa`, unless a person has set one. The service writes only English.
pub fn complete_category(twin: &mut v1::Twin, languages: Languages) {
    let Some(title) = local_category_title(twin, languages) else { return };
    match twin.desired.iter_mut().find(|value| value.attribute == title.attribute) {
        // The service of the last release has written it.
        Some(stored) if stored.priority() == Priority::Service => *stored = title,
        Some(_) => {}
        None => twin.desired.push(title),
    }
}

fn local_category_title(twin: &v1::Twin, languages: Languages) -> Option<DesiredValue> {
    if twin.device.as_ref()?.kind != ReportCategory::NAME {
        return None;
    }
    let mut values = twin.desired.iter().chain(&twin.outranked);
    let english = values
        .find(|value| value.attribute == report_category::TITLE_EN.key.name && value.priority() == Priority::Service)?;
    let local = languages.local().kind_text(ReportCategory::NAME, english.value.as_ref()?.text()?)?;
    let attribute = report_category::TITLE_DA.key.name.to_owned();
    Some(DesiredValue { attribute, value: Some(local.into()), ..english.clone() })
}
