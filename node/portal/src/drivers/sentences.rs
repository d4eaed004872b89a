//! Writes the English descriptions of services in the visitor's language, by the templates in the `texts` of kinds.

use std::cell::Cell;
use std::cmp::Reverse;

use kvarter_api::v1::{Kind, Priority, Twin};

use crate::{Content as _, Language, in_words};

/// Parts of one text that are tried. A text that needs more stays as it is.
const ATTEMPTS: usize = 300;

#[derive(Default)]
pub(super) struct Description {
    text: String,
    is_by_service: bool,
}

pub(super) struct Templates<'a> {
    language: Language,
    /// In English and in that language, the longest first.
    pairs: Vec<(&'a str, &'a str)>,
    attempts_left: Cell<usize>,
}

impl Description {
    pub(super) fn of(record: &Twin) -> Self {
        let is_by_service =
            record.desired.iter().any(|it| it.attribute == "description" && it.priority() == Priority::Service);
        Self { text: record.text("description").to_owned(), is_by_service }
    }
}

impl<'a> Templates<'a> {
    pub(super) fn of(kinds: impl Iterator<Item = &'a Kind>, language: Language) -> Self {
        let texts = kinds.flat_map(|kind| kind.texts.values());
        let mut pairs: Vec<_> =
            texts.filter_map(|it| Some((&**it.title.get("en")?, &**it.title.get(language.code())?))).collect();
        pairs.sort_by_key(|(english, _)| (Reverse(english.len()), *english));
        Self { language, pairs, attempts_left: Cell::default() }
    }

    /// What people have written, and what no template fits, stays as it is.
    pub(super) fn write(&self, description: &Description) -> String {
        self.attempts_left.set(if description.is_by_service { ATTEMPTS } else { 0 });
        self.list(&description.text).unwrap_or_else(|| description.text.clone())
    }

    /// One sentence, or several with commas or semicolons between them.
    fn list(&self, text: &str) -> Option<String> {
        let several = text.match_indices([',', ';']).find_map(|(index, separator)| {
            let rest = text[index + 1..].strip_prefix(' ')?;
            Some(format!("{}{separator} {}", self.sentence(&text[..index])?, self.list(rest)?))
        });
        several.or_else(|| self.sentence(text))
    }

    fn sentence(&self, text: &str) -> Option<String> {
        self.attempts_left.set(self.attempts_left.get().checked_sub(1)?);
        self.pairs.iter().find_map(|(english, translated)| self.fill(english, text, translated))
    }

    /// If `text` fits the template `english`, puts its values into `translated`.
    fn fill(&self, english: &str, text: &str, translated: &str) -> Option<String> {
        let Some((before, rest)) = english.split_once('{') else {
            return (english == text).then(|| translated.to_owned());
        };
        let text = text.strip_prefix(before)?;
        let (placeholder, rest) = rest.split_once('}')?;
        let format = placeholder.split_once(':').map_or("", |(_, format)| format);
        let with_value_until = |end: usize| {
            let value = self.value(&text[..end], format)?;
            Some(self.fill(rest, &text[end..], translated)?.replace(&format!("{{{placeholder}}}"), &value))
        };
        match rest.split('{').next()? {
            "" => with_value_until(text.len()),
            after => text.match_indices(after).find_map(|(end, _)| with_value_until(end)),
        }
    }

    fn value(&self, text: &str, format: &str) -> Option<String> {
        let is_name = |name: &str| name.chars().all(|sign| sign.is_ascii_alphanumeric() || "-/_".contains(sign));
        match format {
            "text" => self.list(text),
            "word" | "detail" | "time" | "duration" => Some(text.to_owned()),
            "" | "0" | "1" | "2" | "3" => {
                text.parse::<f64>().is_ok().then(|| text.replace('.', self.language.pick(".", ",")))
            }
            _ => text.split(", ").all(is_name).then(|| text.split(", ").map(in_words).collect::<Vec<_>>().join(", ")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_sentences_of_a_service_are_translated_and_other_texts_stay() {
        let pairs = vec![
            ("Worn: {all:text}.", "Slidt: {all:text}."),
            ("{lamp:name} ({finding:text})", "{lamp:name} ({finding:text})"),
            ("dark, draws {watts:1} W", "mørk, bruger {watts:1} W"),
        ];
        let templates = Templates { language: Language::Da, pairs, attempts_left: Cell::default() };
        let write = |text: &str, is_by_service| templates.write(&Description { text: text.to_owned(), is_by_service });
        let stored = "Worn: lamp-1 (dark, draws 0.5 W), a/lamp-2 (dark, draws 2 W).";
        assert_eq!(write(stored, true), "Slidt: Lamp 1 (mørk, bruger 0,5 W), Lamp 2 (mørk, bruger 2 W).");
        assert_eq!(write(stored, false), stored);
        let unknown = "a (b), ".repeat(300);
        assert_eq!(write(&unknown, true), unknown);
    }
}
