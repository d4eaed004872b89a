//! Finds twins by the words in their names, titles, labels and text properties.

use crate::{Attribute, Kind, TwinRef, ValueType};

pub(super) struct Search {
    /// The search words, normalised by `folded`.
    words: Vec<String>,
}

impl Search {
    pub(super) fn new(text: &str) -> Self {
        Self { words: text.split_whitespace().map(folded).collect() }
    }

    /// Whether each search word occurs in at least one of the twin's texts.
    pub(super) fn finds(&self, twin: TwinRef<'_>, kind: Option<&Kind>) -> bool {
        if self.words.is_empty() {
            return true;
        }
        let is_searched = |attribute: &&Attribute| attribute.property && attribute.value_type == ValueType::Text;
        let properties = kind.iter().flat_map(|kind| &kind.attributes).filter(is_searched);
        let mut texts = vec![twin.name()];
        texts.extend(twin.title());
        texts.extend(twin.labels().values().map(String::as_str));
        texts.extend(properties.filter_map(|attribute| twin.value(attribute)?.text()));
        let text = folded(&texts.join(" "));
        self.words.iter().all(|word| text.contains(word))
    }
}

/// Converts `text` to lower case, and transliterates letters as in twin names, such as `ø` to `oe`.
fn folded(text: &str) -> String {
    let mut folded = String::with_capacity(text.len());
    for letter in text.chars().flat_map(char::to_lowercase) {
        match letter {
            'æ' | 'ä' => folded.push_str("ae"),
            'ø' | 'ö' => folded.push_str("oe"),
            'å' => folded.push_str("aa"),
            'ü' => folded.push_str("ue"),
            'ß' => folded.push_str("ss"),
            'é' | 'è' => folded.push('e'),
            other => folded.push(other),
        }
    }
    folded
}
