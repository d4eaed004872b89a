//! Translates the English texts that the cluster stores, by the codes and arguments that [`Grammar`] finds. Pure.
//!
//! `actors/docs/decisions/texts.md` says why they are stored in English.

mod argument;
mod grammar;
#[cfg(test)]
mod tests;

use std::sync::LazyLock;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::v1::{Attribute, Kind, TextArgument, TextPart};
use kvarter_control::kinds::{Alarm, Operations, Playbook};
use kvarter_control::template::split;
use kvarter_control::{Kind as _, resolve};
use kvarter_languages::{DANISH, Language, text};
use kvarter_model::{CITY, Catalog};

pub use self::grammar::Grammar;
use self::grammar::WITHOUT;
use crate::catalog::Kinds;
use crate::conversion::kind_to_public;
use crate::titles::{Titles, in_words};
use crate::translation::{of_pair, stored_english};

/// The code of a node's complaint in the built-in kind `alarm`, from which nodes word it. Empty if it has none.
pub fn complaint_code(complaint: &str) -> String {
    static KINDS: LazyLock<Kinds> =
        LazyLock::new(|| Kinds::new(Catalog::built_in().kind(Alarm::NAME).map(|kind| kind_to_public(kind))));
    static GRAMMAR: LazyLock<Grammar<'static>> = LazyLock::new(|| Grammar::new(&KINDS));
    match &GRAMMAR.recognise(complaint)[..] {
        [sentence] => sentence.code.clone(),
        _ => String::new(),
    }
}

#[derive(Clone, Copy)]
pub struct Sentences<'a> {
    pub titles: Titles<'a>,
    /// The kind and the name of the twin that the text is about.
    pub kind: Option<&'a Kind>,
    pub source: &'a str,
}

impl<'a> Sentences<'a> {
    /// For a reader that does not look up twins, and shows their names as words.
    pub fn without_twins(language: Language, kinds: &'a Kinds, zone: &'a TimeZone) -> Self {
        Self { titles: Titles { language, kinds, zone: Some(zone), twins: None }, kind: None, source: CITY }
    }

    /// Words that fit no template stay as they are.
    pub fn translate(self, text: &str) -> String {
        self.parts(&Grammar::new(self.titles.kinds).recognise(text))
    }

    fn parts(self, parts: &[TextPart]) -> String {
        let written = |part: &TextPart| {
            let sentence = self.sentence(self.with_one_task(part).as_ref().unwrap_or(part));
            sentence.unwrap_or_else(|| part.text.clone())
        };
        parts.iter().map(written).collect()
    }

    /// The work that a playbook orders, in one language. The service stores it in English and the local language. A
    /// Danish town's own tasks stay whole: in orders of earlier releases, the slash between them may be their author's.
    fn with_one_task(self, part: &TextPart) -> Option<TextPart> {
        let Titles { language, kinds, .. } = self.titles;
        let value = |name: &str| part.arguments.get(name).map_or("", |argument| argument.value.as_str());
        let (english, local) = match (part.kind.as_str(), part.code.as_str()) {
            (Operations::NAME, "ordered") => (value("work"), ""),
            (Operations::NAME, "ordered_in_both") => (value("english"), value("danish")),
            _ => return None,
        };
        let mut examples = kinds.named(Playbook::NAME).into_iter().flat_map(|kind| kind.texts.values());
        if language.all().local_tag() == DANISH && !examples.any(|text| stored_english(&text.title) == Some(english)) {
            return None;
        }
        let work =
            TextArgument { value: of_pair::<Playbook>(language, english, local).to_owned(), ..Default::default() };
        let mut ordered = TextPart { code: "ordered".to_owned(), ..part.clone() };
        ordered.arguments.insert("work".to_owned(), work);
        Some(ordered)
    }

    /// `None`: it has no template, or its translation has other placeholders.
    fn sentence(self, part: &TextPart) -> Option<String> {
        let Titles { language, kinds, .. } = self.titles;
        let kind = kinds.named(&part.kind)?;
        if let Some(index) = part.code.strip_prefix(WITHOUT) {
            let input = kind.inputs.get(index.parse::<usize>().ok()?)?;
            let sentence = language.own_text(&input.without_in).unwrap_or(&input.without);
            return Some(self.with_titles(sentence.trim_end_matches('.')));
        }
        let template = self.with_titles(language.translated(&kind.texts.get(&part.code)?.title)?);
        let attribute = part.arguments.get("attribute").map_or("", |argument| argument.value.as_str());
        let (before, slots) = split(&template);
        let mut sentence = before.to_owned();
        for slot in slots {
            sentence += &self.shown(part.arguments.get(slot.name)?, slot.format, attribute)?;
            sentence += slot.after;
        }
        Some(sentence)
    }

    /// `attribute` is that of the argument's sentence.
    fn shown(self, argument: &TextArgument, format: &str, attribute: &str) -> Option<String> {
        let titles = self.titles;
        let value = argument.value.as_str();
        Some(match format {
            "word" | "detail" | "duration" => value.to_owned(),
            "text" => self.parts(&argument.parts),
            "name" if titles.twins.is_none() => self.list(argument, ", ", in_words),
            // Titles have commas of their own.
            "name" => {
                self.list(argument, "; ", |id| titles.twin(&resolve(id, self.source)).unwrap_or_else(|| id.into()))
            }
            "district" => self.list(argument, "; ", |district| titles.district(district)),
            "attribute" => self.attribute_title(value)?.to_owned(),
            "value" => titles.value(self.kind, attribute, value),
            "kind" => {
                let kinds = argument.names.iter().map(|kind| Some(titles.kind(titles.kinds.named(kind)?)));
                kinds.collect::<Option<Vec<_>>>()?.join(" / ")
            }
            "time" => titles.time(value.parse::<Timestamp>().ok()?.as_second()),
            _ => titles.value(None, "", value),
        })
    }

    fn list(self, argument: &TextArgument, separator: &str, title: impl Fn(&str) -> String) -> String {
        let titles = argument.names.iter().map(|name| title(name)).collect::<Vec<_>>().join(separator);
        match u64::from(argument.omitted_count) {
            0 => titles,
            count => text!(self.titles.language, "title-list-and-more", titles = titles, count = count),
        }
    }

    /// Words between backticks may be attributes.
    fn with_titles(self, template: &str) -> String {
        let mut words = String::new();
        for (index, part) in template.split('`').enumerate() {
            words += if index % 2 == 1 { self.attribute_title(part).unwrap_or(part) } else { part };
        }
        words
    }

    /// Looks in the twin's own kind first, then in those of its inputs. `None`: no kind has the attribute.
    fn attribute_title(self, name: &str) -> Option<&'a str> {
        let all = self.titles.kinds;
        let inputs = self.kind.into_iter().flat_map(|kind| &kind.inputs).filter_map(|input| all.named(&input.kind));
        let kinds = self.kind.into_iter().chain(inputs).chain(all.iter());
        let attribute: &Attribute = kinds.flat_map(|kind| &kind.attributes).find(|known| known.name == name)?;
        Some(self.titles.language.translated(&attribute.title).unwrap_or(&attribute.name))
    }
}
