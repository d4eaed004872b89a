//! Compares a language with English, which defines the messages and their variables.

use std::collections::{BTreeMap, BTreeSet};

use fluent_bundle::FluentArgs;
use fluent_syntax::ast::{Entry, Resource};
use fluent_syntax::{parser, serializer};

use crate::{Fault, File, Language, Languages};

/// Each message as Fluent writes it, by id. Later files override earlier ones.
fn sources<'a>(files: impl IntoIterator<Item = &'a File>) -> BTreeMap<String, String> {
    let mut sources = BTreeMap::new();
    for file in files.into_iter().filter(|file| file.path.ends_with(".ftl")) {
        let resource = parser::parse_runtime(file.content.as_str()).unwrap_or_else(|(rest, _faults)| rest);
        for entry in resource.body {
            let Entry::Message(message) = &entry else { continue };
            sources.insert(message.id.name.to_owned(), serializer::serialize(&Resource { body: vec![entry] }));
        }
    }
    sources
}

/// The variables of each message, with those of the messages that it refers to.
pub fn variables(files: &[File]) -> BTreeMap<String, BTreeSet<String>> {
    let words: BTreeMap<_, _> = sources(files).into_iter().map(|(id, source)| (id, words_of(&source))).collect();
    let of_message = |own: &BTreeSet<String>| {
        let referred = own.iter().filter_map(|word| words.get(word)).flatten();
        referred.filter_map(|word| word.strip_prefix('$')).map(str::to_owned).collect()
    };
    // A message's words include its own id.
    words.iter().map(|(id, own)| (id.clone(), of_message(own))).collect()
}

fn words_of(source: &str) -> BTreeSet<String> {
    let is_in_name = |sign: char| sign.is_ascii_alphanumeric() || "$-_".contains(sign);
    source.split(|sign| !is_in_name(sign)).filter(|word| word.len() > 1).map(str::to_owned).collect()
}

/// The messages of `language` that are never shown. `built_in` are the program's own languages.
pub fn mismatches(language: Language, built_in: Languages) -> Vec<Fault> {
    let english = variables(built_in.english().files());
    let mut faults = Vec::new();
    for (id, used) in variables(language.files()) {
        let arguments: FluentArgs = english.get(&id).into_iter().flatten().map(|name| (name.as_str(), 1)).collect();
        let cause = match english.get(&id).map(|known| used.difference(known).next()) {
            None => "there is no text with this name".to_owned(),
            Some(Some(unknown)) => format!("the English text has no variable ${unknown}, so it is shown instead"),
            Some(None) if language.own.messages.format(&id, Some(&arguments)).is_some() => continue,
            Some(None) => "it is empty, or refers to a text or function that this language lacks".to_owned(),
        };
        faults.push(Fault { place: format!("{}, {id}", language.code()), cause });
    }
    faults
}

/// The messages of `language` that leave out a variable which English shows. They are used, since that may be meant.
pub fn omissions(language: Language, built_in: Languages) -> Vec<String> {
    let mut omissions = Vec::new();
    for (id, names) in variables(built_in.english().files()) {
        let text = |language: Language, varied: &str, value: u8| {
            let arguments = names.iter().map(|name| (name.as_str(), if name == varied { value } else { 5 })).collect();
            language.lookup(&id, Some(&arguments))
        };
        // 5 to 12 have the same plural in English, so a variable counts if it selects a month, but not if only a plural.
        let shows = |language, name: &str| (6..=12).any(|value| text(language, name, value) != text(language, name, 5));
        for name in &names {
            if language.ids().contains(&id) && shows(built_in.english(), name) && !shows(language, name) {
                omissions.push(format!("{language:?}, {id}: it leaves out ${name}, which the English text shows"));
            }
        }
    }
    omissions
}

/// For each text that `language` or its parent has: whether it differs from the English. `of_kinds` are the keys in `kinds.po`.
pub fn differences(language: Language, built_in: Languages, of_kinds: &BTreeSet<(&str, &str)>) -> Vec<bool> {
    let own = sources(language.layers().flat_map(Language::files));
    let english = sources(built_in.english().files());
    let messages = english.iter().filter_map(|(id, english)| Some(own.get(id)? != english));
    let of_kinds = of_kinds.iter().filter_map(|&(context, english)| {
        Some(language.layers().filter_map(|layer| layer.kind_text(context, english)).last()? != english)
    });
    messages.chain(of_kinds).collect()
}
