//! Recognises the English texts that the cluster stores by the templates of the kinds, and translates them. Pure.
//!
//! `actors/docs/decisions/texts.md` says why they are stored in English.

use std::collections::BTreeMap;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::DeviceName;
use kvarter_api::v1::{Attribute, Kind};
use kvarter_control::resolve;
use kvarter_languages::{Language, text};
use kvarter_model::CITY;

use crate::catalog::Kinds;
use crate::titles::{Titles, in_words};
use crate::translation::{stored_english, with_one_task};

/// Sentences of a text, sentences within sentences, and commas within one. They bound the work for a text.
const SENTENCES_MAX: usize = 48;
const DEPTH_MAX: usize = 4;
const COMMAS_MAX: usize = 16;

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

    /// Commas and semicolons separate the sentences. Words that fit no template, or follow too many, stay as they are.
    pub fn translate(self, text: &str) -> String {
        let text = with_one_task(self.titles.language, self.titles.kinds, text);
        let mut translated = String::new();
        let mut rest = text.as_str();
        for _ in 0..SENTENCES_MAX {
            if rest.is_empty() {
                break;
            }
            let commas = rest.match_indices([',', ';']).map(|(index, _)| index);
            let mut ends: Vec<_> = commas.filter(|index| rest[index + 1..].starts_with(' ')).take(COMMAS_MAX).collect();
            ends.push(rest.len());
            let longest = ends.iter().rev().find_map(|&end| Some((end, self.sentence(&rest[..end], 0)?)));
            let (end, sentence) = longest.unwrap_or_else(|| (ends[0], rest[..ends[0]].to_owned()));
            let next = rest.len().min(end + ", ".len());
            translated += &sentence;
            translated += &rest[end..next];
            rest = &rest[next..];
        }
        translated + rest
    }

    /// Of the templates that fit all of `text`, that with the most fixed words counts.
    fn sentence(self, text: &str, depth: usize) -> Option<String> {
        if depth > DEPTH_MAX {
            return None;
        }
        let templates = self.titles.kinds.iter().flat_map(|kind| kind.texts.values());
        let fitting = templates.filter_map(|template| {
            let values = values_in(text, stored_english(&template.title)?)?;
            let sentence = self.filled(self.titles.language.translated(&template.title)?, &values, depth)?;
            Some((values.values().map(|value| value.len()).sum::<usize>(), sentence))
        });
        fitting.min().map(|(_, sentence)| sentence).or_else(|| self.consequence(text))
    }

    /// A service's problem quotes the `without` of an input, but not its full stop.
    fn consequence(self, text: &str) -> Option<String> {
        let input = self.kind?.inputs.iter().find(|input| input.without.trim_end_matches('.') == text)?;
        let sentence = self.titles.language.own_text(&input.without_in).unwrap_or(&input.without);
        Some(self.with_titles(sentence.trim_end_matches('.')))
    }

    fn filled(self, template: &str, values: &BTreeMap<&str, &str>, depth: usize) -> Option<String> {
        let attribute = values.get("attribute:attribute").copied().unwrap_or_default();
        let template = self.with_titles(template);
        let mut parts = template.split('{');
        let mut sentence = parts.next()?.to_owned();
        for part in parts {
            let (placeholder, after) = part.split_once('}')?;
            let format = placeholder.split_once(':').map_or("", |(_name, format)| format);
            sentence += &self.shown(values.get(placeholder)?, format, attribute, depth)?;
            sentence += after;
        }
        Some(sentence)
    }

    /// `None`: the value does not have this format. `attribute` is that of its sentence.
    fn shown(self, value: &str, format: &str, attribute: &str, depth: usize) -> Option<String> {
        let titles = self.titles;
        match format {
            "word" | "detail" => Some(value.to_owned()),
            "text" => self.sentence(value, depth + 1).or_else(|| {
                let list: Option<Vec<_>> = items(value).map(|item| self.sentence(item, depth + 1)).collect();
                Some(list?.join(", "))
            }),
            "name" if titles.twins.is_none() => self.list(value, ", ", in_words),
            // Titles have commas of their own.
            "name" => self.list(value, "; ", |id| titles.twin(&resolve(id, self.source)).unwrap_or_else(|| id.into())),
            "district" => self.list(value, "; ", |district| titles.district(district)),
            "attribute" => self.attribute_title(value).map(str::to_owned),
            "value" => (!value.contains(' ')).then(|| titles.value(self.kind, attribute, value)),
            "kind" => {
                let kinds = value.split(" or ").map(|kind| Some(titles.kind(titles.kinds.named(kind)?)));
                Some(kinds.collect::<Option<Vec<_>>>()?.join(" / "))
            }
            "duration" => matches!(value.split_once(' '), Some((_, "s" | "min" | "h"))).then(|| value.to_owned()),
            "time" => Some(titles.time(value.parse::<Timestamp>().ok()?.as_second())),
            _ => value.parse::<f64>().is_ok().then(|| titles.value(None, "", value)),
        }
    }

    /// Names such as `a, quay/b and 7 more`.
    fn list(self, value: &str, separator: &str, title: impl Fn(&str) -> String) -> Option<String> {
        let shortened = value.strip_suffix(" more").and_then(|rest| rest.rsplit_once(" and "));
        let names: Vec<&str> = shortened.map_or(value, |(names, _count)| names).split(", ").collect();
        if !names.iter().all(|name| DeviceName::from_short(&resolve(name, "any/twin")).is_ok()) {
            return None;
        }
        let titles = names.into_iter().map(title).collect::<Vec<_>>().join(separator);
        let Some((_, count)) = shortened else { return Some(titles) };
        let count: u64 = count.parse().ok()?;
        Some(text!(self.titles.language, "title-list-and-more", titles = titles, count = count))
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

/// The items of a list of sentences. A comma within parentheses belongs to its item.
fn items(list: &str) -> impl Iterator<Item = &str> {
    let mut open = 0_usize;
    let is_separator = move |sign| {
        match sign {
            '(' => open += 1,
            ')' => open = open.saturating_sub(1),
            _ => {}
        }
        sign == ',' && open == 0
    };
    list.split(is_separator).map(str::trim_start)
}

/// The values by their placeholders, such as `limit:value`. `None`: the fixed words of `template` do not fit.
fn values_in<'t>(text: &'t str, template: &'t str) -> Option<BTreeMap<&'t str, &'t str>> {
    let mut parts = template.split('{').peekable();
    let mut rest = text.strip_prefix(parts.next()?)?;
    let mut values = BTreeMap::new();
    while let Some(part) = parts.next() {
        let (placeholder, after) = part.split_once('}')?;
        let (value, remainder) = match parts.peek() {
            None => (rest.strip_suffix(after)?, ""),
            // A sentence may contain the words that follow it, and a number cannot.
            Some(next) if placeholder.ends_with(":text") && !next.contains(':') => rest.rsplit_once(after)?,
            Some(_) => rest.split_once(after)?,
        };
        if value.is_empty() {
            return None;
        }
        values.insert(placeholder, value);
        rest = remainder;
    }
    rest.is_empty().then_some(values)
}

#[cfg(test)]
mod tests {
    use kvarter_languages::Source;
    use kvarter_languages::test_harness::language;
    use kvarter_model::Catalog;

    use super::*;
    use crate::translation::{shown, test_harness};

    #[test]
    fn nested_sentences_are_translated_and_other_texts_stay() {
        let kinds = Kinds::new(["alarm", "maintenance"].map(test_harness::kind));
        let in_danish = |text: &str| Sentences::without_twins(language("da"), &kinds, &TimeZone::UTC).translate(text);
        let stored = "Wearing out or failed: pump-1 (draws 12.5 % more power, 9 days left), \
                      quay/pump-2 (3 extra starts a day, 20 days left) and 4 more.";
        let danish = "Slidt eller defekt: Pump 1 (bruger 12,5 % mere strøm, 9 døgn tilbage), \
                      Pump 2 (3 ekstra starter om dagen, 20 døgn tilbage) og 4 mere.";
        assert_eq!(in_danish(stored), danish);
        let unknown = "a (b), ".repeat(300);
        assert_eq!(in_danish(&unknown), unknown);
    }

    #[test]
    fn a_drivers_sentence_is_recognised_after_a_town_has_reworded_it() {
        let built_in = &[
            (
                "en/kinds.po",
                "msgctxt \"waste\"\nmsgid \"The bin {bin:name} is moved.\"\nmsgstr \"Put {bin:name} back.\"",
            ),
            ("da/kinds.po", "msgctxt \"waste\"\nmsgid \"The bin {bin:name} is moved.\"\nmsgstr \"Hent {bin:name}.\""),
        ];
        let town = Source { built_in, town: None }.load();
        let kinds = Kinds::new([shown(Catalog::built_in().kind("waste").unwrap(), town)]);
        for (tag, expected) in [("en", "Put Bin 7 back."), ("da", "Hent Bin 7.")] {
            let translated = Sentences::without_twins(town.find(tag).unwrap(), &kinds, &TimeZone::UTC)
                .translate("The bin quay/bin-7 is moved.");
            assert_eq!(translated, expected);
        }
    }
}
