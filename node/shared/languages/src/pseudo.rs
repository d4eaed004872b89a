//! A language that is generated from English, and has no ASCII letter. A word in plain letters is then not from a catalogue.

use fluent_syntax::ast::{Entry, Expression, Pattern, PatternElement};
use fluent_syntax::{parser, serializer};

use crate::{File, Language, po};

pub const TAG: &str = "en-XA";

const LOWER_CASE: &str = "áƀçðéƒĝĥíĵķĺɱñóþǫŕšţúṽŵẋýž";
const UPPER_CASE: &str = "ÁƁÇÐÉƑĜĤÍĴĶĹṀÑÓÞǪŔŠŢÚṼŴẊÝŽ";

pub fn files(english: Language) -> Vec<File> {
    let generated = |file: &File| {
        let mut resource = parser::parse(file.content.clone()).unwrap_or_else(|(rest, _faults)| rest);
        for entry in &mut resource.body {
            match entry {
                Entry::Message(message) => message.value.iter_mut().for_each(accent_pattern),
                Entry::Term(term) => accent_pattern(&mut term.value),
                _ => {}
            }
        }
        File { path: file.path.replacen("en", TAG, 1), content: serializer::serialize(&resource) }
    };
    english.files().iter().filter(|file| file.path.ends_with(".ftl")).map(generated).collect()
}

/// The translations of the texts of kinds with these contexts and this English.
pub fn kinds_file<'a>(keys: impl IntoIterator<Item = (&'a str, &'a str)>) -> File {
    let entry = |(context, english): (&str, &str)| po::Entry {
        comment: String::new(),
        context: context.to_owned(),
        english: english.to_owned(),
        translation: accented_template(english),
    };
    po::file(TAG, keys.into_iter().map(entry))
}

/// Placeholders and names in backticks stay, and so does the `EUR` after an amount, which becomes the town's currency.
fn accented_template(template: &str) -> String {
    let mut end = None;
    let mut text = String::new();
    for part in template.split_inclusive(['{', '}', '`']) {
        text += &if end.is_some() { part.to_owned() } else { accented(part) };
        end = match (end, part.chars().next_back()) {
            (None, Some('{')) => Some('}'),
            (None, Some('`')) => Some('`'),
            (end, last) if end == last => None,
            (end, _) => end,
        };
    }
    text.replace(&accented("} EUR"), "} EUR")
}

/// Literals such as `{"en-GB"}` stay as they are.
fn accent_pattern(pattern: &mut Pattern<String>) {
    for element in &mut pattern.elements {
        match element {
            PatternElement::TextElement { value } => *value = accented(value),
            PatternElement::Placeable { expression: Expression::Select { variants, .. } } => {
                variants.iter_mut().for_each(|variant| accent_pattern(&mut variant.value));
            }
            PatternElement::Placeable { .. } => {}
        }
    }
}

pub fn accented(text: &str) -> String {
    let letters = || ('a'..='z').zip(LOWER_CASE.chars()).chain(('A'..='Z').zip(UPPER_CASE.chars()));
    text.chars().map(|sign| letters().find(|(plain, _)| *plain == sign).map_or(sign, |(_, other)| other)).collect()
}
